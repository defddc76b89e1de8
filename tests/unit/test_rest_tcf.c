/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Which of two sites is active, for load balancers: rest/tcf.c in a whole gateway. */
#include <stdarg.h>

#include "tests/unit/rest_gateway.h"
#include "tests/unit/test.h"

#define REQUEST "%s /tcf/%s HTTP/1.1\r\nHost: x\r\nConnection: close\r\n%s\r\n"
#define LOGIN	"Authorization: Basic dXNlcjpwYXNzd29yZA==\r\n"
#define SITES                                                                  \
	"[{\"status\":\"active\",\"name\":\"cluster1\",\"id\":\"cluster_1\"}," \
	"{\"status\":\"passive\",\"name\":\"cluster2\",\"id\":\"cluster_2\"}]"

/* What the agent says from now on, as it does after a change. */
static void say(const char *state, int valid_ms)
{
	json_decref(roles);
	roles = json_pack("{s:s, s:i, s:s, s:o}", "status", state, "valid_ms", valid_ms, "message",
			  "etcd is away", "sites", json_loads(SITES, 0, NULL));
	gateway_enter();
	status_changed(&gateway);
	gateway_leave();
}

static void expect(const char *method, const char *path, const char *headers, const char *parts[2])
{
	char request[512];
	const char *reply;

	(void)snprintf(request, sizeof request, REQUEST, method, path, headers);
	reply = exchange(request);
	for (size_t i = 0; i < 2; i++)
		if (!strstr(reply, parts[i]))
			fail_msg("%s\nhas no %s:\n%s", request, parts[i], reply);
}

TEST(states)
{
	static const struct {
		const char *says;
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
		say(cases[i].says, cases[i].valid_ms);
		expect("GET", "status", "", (const char **)cases[i].shown);
		expect("GET", "is_active", "", (const char **)cases[i].checked);
		expect("HEAD", "is_active?from=lb1", "", (const char *[]){cases[i].checked[0], ""});
		expect("OPTIONS", "is_active", "", (const char **)cases[i].checked);
	}
}

TEST(requests)
{
	static const struct {
		const char *method, *path, *headers, *parts[2];
	} cases[] = {
		{"GET", "clusters", "", {" 200 ", "\r\n\r\n" SITES}},
		{"POST", "demote", "", {" 401 ", "{\"error\":\"the login is not valid\"}"}},
		{"POST", "demote", LOGIN, {" 200 ", "\r\n\r\npassive"}},
		{"POST", "promote", LOGIN, {" 500 ", "{\"error\":\"site \\\"b\\\" is away\"}"}},
		{"POST", "promote?accept_data_loss=true", LOGIN, {" 200 ", "\r\n\r\nactive"}},
		{"POST", "promote?accept=true", LOGIN, {" 400 ", "no parameter"}},
		{"POST", "toggle", LOGIN, {" 500 ", "{\"error\":"}}, /* an agent without it */
		{"GET", "toggle", LOGIN, {" 405 ", "Allow: POST"}},
		{"GE", "status", "", {" 405 ", "Allow: GET, HEAD, OPTIONS"}},
		{"GET", "", "", {" 400 ", "{\"error\":\"there is no path"}},
	};

	say("active", 9000);
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		expect(cases[i].method, cases[i].path, cases[i].headers,
		       (const char **)cases[i].parts);
}

/* Many checks are few questions. */
TEST(often)
{
	ha_time began = clock_boot();
	int before = n_asked;

	say("active", 9000);
	for (int i = 0; i < 50; i++)
		expect("GET", "is_active", "", (const char *[]){" 200 ", ""});
	assert_in_range(n_asked - before, 1,
			2 + ha_time_since(clock_boot(), began) / (250 * USEC_PER_MSEC));
	expect_nothing_left();
}

/* What the agent has said is repeated while it holds, and no longer. */
TEST(silence)
{
	char request[256];
	ha_time asked_at, end;

	say("active", 600);
	expect("GET", "is_active", "", (const char *[]){" 200 ", ""});
	end = ha_time_add(told_at, 600 * USEC_PER_MSEC);
	json_decref(roles);
	roles = NULL;
	(void)snprintf(request, sizeof request, REQUEST, "GET", "is_active", "");
	do {
		asked_at = clock_boot();
	} while (strstr(exchange(request), " 200 ") && !ha_time_reached(end, asked_at));
	assert_non_null(strstr(exchange(request), " 500 "));
}

int main(void)
{
	start_gateway();
	return tests_run(NULL, NULL);
}
