/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the endpoints that tell load balancers which of two sites is active (rest/federation.c),
 * through the whole API server.
 */
#include <stdarg.h>

#include "tests/unit/rest_fixture.h"
#include "tests/unit/test.h"

#define REQUEST "%s /tcf/%s HTTP/1.1\r\nHost: x\r\nConnection: close\r\n%s\r\n"
#define LOGIN	"Authorization: Basic dXNlcjpwYXNzd29yZA==\r\n"
#define SITES                                                                  \
	"[{\"status\":\"active\",\"name\":\"cluster1\",\"id\":\"cluster_1\"}," \
	"{\"status\":\"passive\",\"name\":\"cluster2\",\"id\":\"cluster_2\"}]"

/*
 * Sets the site state that the fake daemon reports, and signals a status change as the daemon
 * would.
 */
static void set_site_state(const char *state, int valid_ms)
{
	json_decref(roles);
	roles = json_pack("{s:s, s:i, s:s, s:o}", "status", state, "valid_ms", valid_ms, "message",
			  "etcd is away", "sites", json_loads(SITES, 0, NULL));
	gateway_lock();
	status_cache_invalidate(&gateway);
	gateway_unlock();
}

static void expect_reply(const char *method, const char *path, const char *headers,
			 const char *parts[2])
{
	char request[512];
	const char *reply;

	(void)snprintf(request, sizeof request, REQUEST, method, path, headers);
	reply = http_exchange(request);
	for (size_t i = 0; i < 2; i++)
		if (!strstr(reply, parts[i]))
			fail_msg("%s\nhas no %s:\n%s", request, parts[i], reply);
}

TEST(site_state_maps_to_http_status)
{
	static const struct {
		const char *site_state;
		int valid_ms;
		const char *shown[2], *checked[2];
	} cases[] = {
		{"active", 9000, {" 200 ", "\r\n\r\nactive"}, {" 200 ", ""}},
		{"passive", 9000, {" 200 ", "\r\n\r\npassive"}, {" 418 ", ""}},
		{"switching", 9000, {" 200 ", "\r\n\r\nswitching"}, {" 418 ", ""}},
		{"unknown", 9000, {" 500 ", "{\"error\":\"etcd is away\"}"}, {" 500 ", "away"}},
		{"active", 0, {" 500 ", "{\"error\":\""}, {" 500 ", "too late"}},
		{"active", -5, {" 500 ", "{\"error\":\""}, {" 500 ", "too late"}},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		set_site_state(cases[i].site_state, cases[i].valid_ms);
		expect_reply("GET", "status", "", (const char **)cases[i].shown);
		expect_reply("GET", "is_active", "", (const char **)cases[i].checked);
		expect_reply("HEAD", "is_active?from=lb1", "",
			     (const char *[]){cases[i].checked[0], ""});
		expect_reply("OPTIONS", "is_active", "", (const char **)cases[i].checked);
	}
}

TEST(federation_requests)
{
	static const struct {
		const char *method, *path, *headers, *parts[2];
	} cases[] = {
		{"GET", "clusters", "", {" 200 ", "\r\n\r\n" SITES}},
		{"POST", "demote", "", {" 401 ", "{\"error\":\"authentication failed\"}"}},
		{"POST", "promote", "", {" 401 ", "error"}},
		{"POST", "toggle", "", {" 401 ", "error"}},
		{"POST", "demote", READER_LOGIN, {" 403 ", "error"}},
		{"POST", "promote", READER_LOGIN, {" 403 ", "error"}},
		{"POST", "toggle", READER_LOGIN, {" 403 ", "error"}},
		{"POST", "demote", LOGIN, {" 200 ", "\r\n\r\npassive"}},
		{"POST", "promote", LOGIN, {" 500 ", "{\"error\":\"site \\\"b\\\" is away\"}"}},
		{"POST", "promote?accept_data_loss=true", LOGIN, {" 200 ", "\r\n\r\nactive"}},
		{"POST", "promote?accept=true", LOGIN, {" 400 ", "does not accept the parameter"}},
		/* The fake daemon lacks this method. */
		{"POST", "toggle", LOGIN, {" 500 ", "{\"error\":"}},
		{"GET", "toggle", LOGIN, {" 405 ", "Allow: POST"}},
		{"GE", "status", "", {" 405 ", "Allow: GET, HEAD, OPTIONS"}},
		{"GET", "", "", {" 400 ", "{\"error\":\"there is no path"}},
	};

	set_site_state("active", 9000);
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		expect_reply(cases[i].method, cases[i].path, cases[i].headers,
			     (const char **)cases[i].parts);
}

/* Many health checks cause only a few queries to the daemon. */
TEST(frequent_checks_are_served_from_cache)
{
	ha_time started_at = clock_boottime();
	int before = n_site_queries;

	set_site_state("active", 9000);
	for (int i = 0; i < 50; i++)
		expect_reply("GET", "is_active", "", (const char *[]){" 200 ", ""});
	assert_in_range(n_site_queries - before, 1,
			2 + ha_time_since(clock_boottime(), started_at) / (250 * USEC_PER_MSEC));
	expect_no_leftovers();
}

/* The API server answers from the daemon's last reply only until that reply expires. */
TEST(cached_state_expires_without_agent)
{
	char request[256];
	ha_time asked_at, end;

	set_site_state("active", 600);
	expect_reply("GET", "is_active", "", (const char *[]){" 200 ", ""});
	end = ha_time_add(role_reported_at, 600 * USEC_PER_MSEC);
	json_decref(roles);
	roles = NULL;
	(void)snprintf(request, sizeof request, REQUEST, "GET", "is_active", "");
	do {
		asked_at = clock_boottime();
	} while (strstr(http_exchange(request), " 200 ") && !ha_time_reached(end, asked_at));
	assert_non_null(strstr(http_exchange(request), " 500 "));
}

int main(void)
{
	start_api_server();
	return tests_run(NULL, NULL);
}
