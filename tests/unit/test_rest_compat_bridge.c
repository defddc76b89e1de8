/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the compatibility with other vendors' storage APIs. The requests pass through the whole API
 * server and the helper that implements these APIs. Real clients are tested in
 * tests/rest/test_rest_storage_apis.py.
 */
#include <stdarg.h>

#include "tests/unit/rest_fixture.h"
#include "tests/unit/test.h"

#define LOGIN	"Authorization: Basic dXNlcjpwYXNzd29yZA==\r\nConnection: close\r\n"
#define LENGTH	"Content-Length: %zu\r\n\r\n%s"
#define ELEMENT "POST /json-rpc/12.3 HTTP/1.1\r\nHost: x\r\n" LOGIN LENGTH
#define BASE	"/ConfigurationManager/v1/objects/"
#define MANAGER "%s " BASE "%s HTTP/1.1\r\nHost: x\r\n" LOGIN LENGTH

static void expect_reply(const char *request, const char *part)
{
	const char *reply = http_exchange(request);

	if (!strstr(reply, part))
		fail_msg("%s\nhas no %s:\n%s", request, part, reply);
	expect_no_leftovers();
}

TEST(element_json_rpc_api)
{
	static const char *const cases[][2] = {
		{"{\"method\":\"ListVolumes\",\"id\":\"a\"}", "\"id\":\"a\""},
		{"{\"method\":\"ListVolumes\"}", "\"name\":\"UUID-1\""},
		{"{\"method\":\"ListActivePairedVolumes\",\"params\":{\"limit\":1}}",
		 "\"mode\":\"Sync\""},
		{"{\"method\":\"DeleteVolume\",\"params\":{\"volumeID\":99}}",
		 "xVolumeIDDoesNotExist"},
		{"{\"method\":\"DeleteVolume\",\"params\":{\"volumeID\":\"3\"}}", "\"result\":{}"},
		{"[]", "\"code\":500"},
		{"", "xUnknownAPIMethod"},
		{"{\"method\":\"RestoreDeletedVolume\",\"params\":{\"volumeID\":3}}",
		 "xUnknownAPIMethod  method=RestoreDeletedVolume"},
	};
	char request[1024];

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		(void)snprintf(request, sizeof request, ELEMENT, strlen(cases[i][0]), cases[i][0]);
		expect_reply(request, cases[i][1]);
	}
}

TEST(configuration_manager_api)
{
	static const char *const cases[][4] = {
		{"GET", "ldevs?count=1", "", "\"label\":\"UUID-1\""},
		{"GET", "ldevs/99", "", "KART30013-E"},
		{"POST", "ldevs", "{\"poolId\":0,\"byteFormatCapacity\":\"1.5G\"}",
		 "HTTP/1.1 202 "},
		{"POST", "ldevs", "{\"poolId\":0,\"byteFormatCapacity\":\"G\"}", "HTTP/1.1 400 "},
		{"GET", "remote-mirror-copypairs/x,g,x,x,p", "", "\"pvolStatus\":\"PAIR\""},
		{"GET", "remote-mirror-copypairs/g", "", "HTTP/1.1 404 "},
		{"GET", "storages/836000999999/ldevs", "", "KART30070-E"},
		{"GET", "storages/instance", "", "\"model\":\"VSP G800\""},
		{"P", "ldevs", "", "HTTP/1.1 405 "},
	};
	char request[1024];

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		(void)snprintf(request, sizeof request, MANAGER, cases[i][0], cases[i][1],
			       strlen(cases[i][2]), cases[i][2]);
		expect_reply(request, cases[i][3]);
	}
}

int main(void)
{
	start_api_server();
	return tests_run(NULL, NULL);
}

TEST(reader_cannot_change_volumes)
{
	static const char *const cases[][3] = {
		{"POST /json-rpc/12.3", "{\"method\":\"ListVolumes\"}", "UUID-1"},
		{"POST /json-rpc/12.3", "{\"method\":\"DeleteVolume\",\"params\":{\"volumeID\":3}}",
		 "xPermissionDenied"},
		{"GET " BASE "ldevs", "", "HTTP/1.1 200 "},
		{"POST " BASE "ldevs", "{\"poolId\":0,\"blockCapacity\":4096}", "HTTP/1.1 403 "},
		{"DELETE " BASE "ldevs/3", "", "HTTP/1.1 403 "},
	};
	char request[1024];

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		(void)snprintf(
			request, sizeof request,
			"%s HTTP/1.1\r\nHost: x\r\nConnection: close\r\n" READER_LOGIN LENGTH,
			cases[i][0], strlen(cases[i][1]), cases[i][1]);
		expect_reply(request, cases[i][2]);
	}
}
