/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the compatibility with other vendors' storage APIs. The requests pass through the whole API
 * server and the helper that implements these APIs. Real clients are tested in
 * tests/rest/test_rest_storage_apis.py.
 */
#include <stdarg.h>

#include "lib/util/file.h"
#include "tests/unit/fake.h"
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

/* ---- a compromised helper ---- */

/*
 * The server opens one connection to the helper for the headers of a request, and one for its body.
 * These lines replace the answers of the real helper on the next connections.
 */
static char helper_lines[2][256];
static size_t next_lines = 2;
static int helper_fd = -1; /* The helper's end of the latest connection. */

__typeof__(file_send_with_fds) __real_file_send_with_fds;

FAKE(int, file_send_with_fds)(int fd, const void *data, size_t n, struct passed_fds fds)
{
	const char *lines;

	if (next_lines == 2)
		return __real_file_send_with_fds(fd, data, n, fds);
	lines = helper_lines[next_lines++];
	cleanup_closep(&helper_fd);
	helper_fd = dup(fds.fd[0]);
	return file_write_all(helper_fd, lines, strlen(lines));
}

/* Lets the helper ask for `right` and make `call`. Returns what the server tells the helper. */
static const char *call_as_helper(const char *right, const char *call)
{
	static const char request[] =
		"GET " BASE "ldevs HTTP/1.1\r\nHost: x\r\n" READER_LOGIN "\r\n";
	static char told[65536];
	int fd = connect_client();
	bool answered;
	size_t n = 0;
	ssize_t got;
	char first;

	(void)snprintf(helper_lines[0], sizeof *helper_lines, "{\"right\":\"%s\"}\n", right);
	(void)snprintf(helper_lines[1], sizeof *helper_lines,
		       "%s\n{\"status\":200,\"type\":\"text/plain\"}\n", call);
	next_lines = 0;
	assert_int_equal(send(fd, request, strlen(request), MSG_NOSIGNAL), strlen(request));
	do { /* Read meanwhile, because the server's many small writes fill the socket. */
		run_until_idle();
		answered = recv(fd, &first, 1, MSG_DONTWAIT) >= 0;
		got = recv(helper_fd, told + n, sizeof told - 1 - n, MSG_DONTWAIT);
		n += got > 0 ? (size_t)got : 0;
	} while (!answered);
	told[n] = '\0';
	(void)close(fd);
	expect_no_leftovers();
	return told;
}

TEST(helper_gets_no_password_and_only_the_permissions_of_its_client)
{
	static const char query[] = "{\"call\":\"Explain\",\"parameters\":{}}",
			  command[] =
				  "{\"call\":\"VolumeDelete\",\"parameters\":{},\"order\":true}";
	const char *told;

	/* The server passes a connection only to a helper that it has started. */
	expect_reply("GET " BASE "ldevs HTTP/1.1\r\nHost: x\r\n" LOGIN "\r\n", "HTTP/1.1 200 ");
	told = call_as_helper("read", query);
	assert_non_null(strstr(told, "accepted"));
	assert_null(strstr(told, "Basic "));
	assert_non_null(strstr(call_as_helper("read", command), "\"kind\":\"right\""));
	assert_non_null(strstr(call_as_helper("none", query), "\"kind\":\"login\""));
}
