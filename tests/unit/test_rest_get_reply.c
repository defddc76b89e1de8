/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Compares replies to GET requests byte for byte. They are built from the status of a real daemon
 * (tests/golden/rest/status.json), in which server2 is dead, the group idle is stopped, and the
 * monitor genw1 has failed on server3.
 */
#include "rest/get_reply.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define API "/api/v1/"
#define OK  "{\"result\":{\"code\":0,\"message\":\"\"},"

static json_t *load_status(void)
{
	json_error_t error;
	json_t *status = json_load_file("tests/golden/rest/status.json", 0, &error);

	if (!status)
		fail_msg("line %d: %s", error.line, error.text);
	return status;
}

static struct route find_get_route(const char *path, const char *select, unsigned int version)
{
	struct route_request request = {"GET", path, select, version};
	struct route route;
	struct failure f;

	if (route_resolve_request(&request, &route, &f) < 0)
		fail_msg("%s: %s", path, f.detail);
	return route;
}

static char *dump_and_free(json_t *json)
{
	char *text = json_dumps(json, JSON_COMPACT);

	assert_non_null(text);
	json_decref(json);
	return text;
}

#define NAMES(a, b)	   "[{\"name\":\"" a "\"},{\"name\":\"" b "\"}]"
#define ON(server, status) "{\"name\":\"" server "\",\"status\":\"" status "\"}"
#define FAILOVER1	   "{\"name\":\"failover1\",\"status\":\"Online\",\"current\":\"server1\""
#define FAILOVER2	   "{\"name\":\"failover2\",\"status\":\"Online\",\"current\":\"server3\""
#define IDLE		   "{\"name\":\"idle\",\"status\":\"Offline\",\"current\":\"None\""

#define FIP1                                                         \
	"{\"name\":\"fip1\",\"type\":\"fip\",\"status\":\"Online\"," \
	"\"current\":\"server1\""
#define GENW1                                                                       \
	"{\"name\":\"genw1\",\"type\":\"genw\",\"status\":\"Caution\",\"servers\":" \
	"[" ON("server1", "Normal") "," ON("server3", "Error") "]}"
#define UPTIME(d, h, m, s) \
	",\"uptime\":{\"days\":" #d ",\"hours\":" #h ",\"minutes\":" #m ",\"seconds\":" #s "}}"

static const struct reply {
	const char *path, *select;
	unsigned int version;
	const char *text;
} replies[] = {
	{API "cluster", NULL, 3, OK "\"cluster\":{\"name\":\"cluster\",\"status\":\"Caution\"}}"},
	{API "cluster/toratio", NULL, 2, OK "\"cluster\":{\"toratio\":1}}"},
	{API "servers", NULL, 0,
	 OK "\"servers\":[" ON("server1", "Online") "," ON("server2", "Offline") "," ON(
		 "server3", "Online") "," ON("server4", "Online") "]}"},
	{API "servers/server2", NULL, 3, OK "\"servers\":[" ON("server2", "Offline") "]}"},
	{API "servers/SERVER2.example.org", "name", 3, OK "\"servers\":[{\"name\":\"server2\"}]}"},
	{API "groups", NULL, 0, OK "\"groups\":[" FAILOVER1 "}," FAILOVER2 "}," IDLE "}]}"},
	{API "groups", NULL, 1,
	 OK "\"groups\":[" FAILOVER1 ",\"resources\":" NAMES(
		 "fip1", "script1") "}," FAILOVER2 ",\"resources\":[{\"name\":\"fip2\"}]}," IDLE
				    ",\"resources\":[{\"name\":\"idle1\"}]}]}"},
	{API "groups/failover1", "resources", 1,
	 OK "\"groups\":[{\"resources\":" NAMES("fip1", "script1") "}]}"},
	{API "groups", "name", 3,
	 OK "\"groups\":[{\"name\":\"failover1\"},{\"name\":\"failover2\"},{\"name\":\"idle\"}]}"},
	{API "resources/fip1", NULL, 0, OK "\"resources\":[" FIP1 "}]}"},
	{API "resources/fip1", NULL, 3, OK "\"resources\":[" FIP1 ",\"group\":\"failover1\"}]}"},
	{API "resources/idle1", NULL, 3,
	 OK "\"resources\":[{\"name\":\"idle1\",\"type\":\"exec\",\"status\":\"Offline\","
	    "\"current\":\"None\",\"group\":\"idle\"}]}"},
	{API "monitors/genw1", NULL, 3, OK "\"monitors\":[" GENW1 "]}"},
	/* Only nodes that host groups are listed. server4 is a witness. */
	{API "monitors/fipw1", NULL, 0,
	 OK "\"monitors\":[{\"name\":\"fipw1\",\"type\":\"fipw\",\"status\":\"Normal\",\"servers\":"
	    "[" ON("server1", "Normal") "," ON("server2", "Unknown") "," ON("server3",
									    "Offline") "]}]}"},
	{API "monitors", "name", 3, OK "\"monitors\":" NAMES("fipw1", "genw1") "}"},
	{API "metrics/groups/idle/uptime", NULL, 3,
	 OK "\"groups\":[{\"name\":\"idle\",\"current\":\"None\"" UPTIME(0, 0, 0, 0) "]}"},
	{"/healthz", NULL, 0, OK "\"status\":\"ok\"}"},
};

TEST(reply_bodies)
{
	json_t *status = load_status();

	for (size_t i = 0; i < sizeof replies / sizeof *replies; i++) {
		const struct reply *c = &replies[i];
		struct route route = find_get_route(c->path, c->select, c->version);
		struct failure f = {.kind = FAILURE_NONE};
		json_t *reply = NULL;
		char *text;

		if (rest_build_get_reply(&route, c->version, status, &reply, &f) < 0)
			fail_msg("%s: %s", c->path, f.detail);
		text = dump_and_free(reply);
		assert_string_equal(text, c->text);
		free(text);
	}
	json_decref(status);
}

static char *get_reply_text(const char *path, const json_t *status)
{
	struct route route = find_get_route(path, NULL, 3);
	struct failure f = {.kind = FAILURE_NONE};
	json_t *reply = NULL;

	if (rest_build_get_reply(&route, 3, status, &reply, &f) < 0)
		fail_msg("%s: %s", path, f.detail);
	return dump_and_free(reply);
}

TEST(uptime_format)
{
	static const struct {
		json_int_t us;
		const char *text;
	} cases[] = {
		{999999, UPTIME(0, 0, 0, 0)},	   {86399999999, UPTIME(0, 23, 59, 59)},
		{90061000000, UPTIME(1, 1, 1, 1)}, {34560000000000, UPTIME(400, 0, 0, 0)},
		{-1, UPTIME(0, 0, 0, 0)},
	};
	json_t *status = load_status();
	json_t *group = json_array_get(json_object_get(status, "groups"), 0);

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		char *text;

		assert_int_equal(json_object_set_new(group, "uptime_us", json_integer(cases[i].us)),
				 0);
		text = get_reply_text(API "metrics/groups/failover1/uptime", status);
		assert_non_null(strstr(text, cases[i].text));
		free(text);
	}
	json_decref(status);
}

TEST(last_applied_date_uses_time_zone)
{
	static const struct {
		const char *zone, *date;
	} cases[] = {
		{"JST-9", "2023-07-17T01:19:03+09:00"},
		{"UTC0", "2023-07-16T16:19:03+00:00"},
		{"NST3:30", "2023-07-16T12:49:03-03:30"},
	};
	json_t *status = load_status();

	assert_int_equal(json_object_set_new(status, "config_applied_wall_us",
					     json_integer(1689524343999999)),
			 0);
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		char want[128], *text;

		assert_int_equal(setenv("TZ", cases[i].zone, 1), 0);
		tzset();
		text = get_reply_text(API "metrics/config/last-applied-date", status);
		snprintf(want, sizeof want, OK "\"config\":{\"last-applied-date\":\"%s\"}}",
			 cases[i].date);
		assert_string_equal(text, want);
		free(text);
	}
	json_decref(status);
}

TEST(unknown_objects_are_rejected)
{
	static const struct {
		const char *path, *detail;
	} cases[] = {
		{API "servers/fip1", "there is no node \"fip1\""},
		{API "groups/x", "there is no group \"x\""},
		{API "resources/x", "there is no resource \"x\""},
		{API "monitors/x", "there is no monitor \"x\""},
		{API "metrics/groups/x/uptime", "there is no group \"x\""},
	};
	json_t *status = load_status();

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct route route = find_get_route(cases[i].path, NULL, 3);
		struct failure f = {.kind = FAILURE_NONE};
		json_t *reply = NULL;

		assert_int_equal(rest_build_get_reply(&route, 3, status, &reply, &f), -EINVAL);
		assert_int_equal(f.kind, FAILURE_URL);
		assert_string_equal(f.detail, cases[i].detail);
		assert_null(reply);
	}
	json_decref(status);
}

/*
 * Describes a status in which `key` is missing or has the wrong type. The key belongs to the first
 * object in `array`, or to the top-level object if `array` is NULL.
 */
static const struct missing_field {
	const char *path, *array, *key;
} missing_fields[] = {
	{API "cluster", NULL, "cluster"},
	{API "cluster", NULL, "status"},
	{API "cluster/toratio", NULL, "ratio"},
	{API "metrics/config/last-applied-date", NULL, "config_applied_wall_us"},
	{API "servers", NULL, "nodes"},
	{API "servers", "nodes", "name"},
	{API "servers", "nodes", "status"},
	{API "groups", "groups", "current"},
	{API "groups", "groups", "resources"},
	{API "resources", "resources", "type"},
	{API "resources", "resources", "group"},
	{API "monitors", "monitors", "default_status"},
	{API "monitors", "monitors", "nodes"},
	{API "metrics/groups/uptime", "groups", "uptime_us"},
};

static void assert_status_rejected(const struct missing_field *c, const json_t *status)
{
	struct route route = find_get_route(c->path, NULL, 3);
	struct failure f = {.kind = FAILURE_NONE};
	json_t *reply = NULL;

	if (rest_build_get_reply(&route, 3, status, &reply, &f) != -EINVAL)
		fail_msg("%s without %s: a reply", c->path, c->key);
	assert_int_equal(f.kind, FAILURE_ANALYZING);
	assert_non_null(strstr(f.detail, c->key));
	assert_null(reply);
}

TEST(missing_status_field_is_an_error)
{
	for (size_t i = 0; i < sizeof missing_fields / sizeof *missing_fields; i++) {
		json_t *status = load_status();
		json_t *from =
			missing_fields[i].array
				? json_array_get(json_object_get(status, missing_fields[i].array),
						 0)
				: status;

		assert_int_equal(json_object_set_new(from, missing_fields[i].key, json_true()), 0);
		assert_status_rejected(&missing_fields[i], status);
		assert_int_equal(json_object_del(from, missing_fields[i].key), 0);
		assert_status_rejected(&missing_fields[i], status);
		json_decref(status);
	}
}

TEST(healthz_needs_quorum_and_lease)
{
	static const char *const needs[] = {"quorate", "lease_valid"};
	struct route route = find_get_route("/healthz", NULL, 0);

	for (size_t i = 0; i < 2; i++) {
		struct failure f = {.kind = FAILURE_NONE};
		json_t *status = load_status(), *reply = NULL;

		assert_int_equal(json_object_set_new(status, needs[i], json_false()), 0);
		assert_int_equal(rest_build_get_reply(&route, 0, status, &reply, &f), -EINVAL);
		assert_int_equal(f.kind, FAILURE_PROCESSING);
		assert_null(reply);
		json_decref(status);
	}
}

TEST(blank_reply_bodies)
{
	static const struct reply cases[] = {
		{API "cluster", NULL, 3, "{\"cluster\":{\"name\":\"\",\"status\":\"\"}}"},
		{API "cluster/toratio", NULL, 3, "{\"cluster\":{\"toratio\":0}}"},
		{API "servers/x", NULL, 3, "{\"servers\":[{\"name\":\"\",\"status\":\"\"}]}"},
		{API "servers", "name", 3, "{\"servers\":[{\"name\":\"\"}]}"},
		{API "groups", NULL, 0,
		 "{\"groups\":[{\"name\":\"\",\"status\":\"\",\"current\":\"\"}]}"},
		{API "groups/x", NULL, 1,
		 "{\"groups\":[{\"name\":\"\",\"status\":\"\",\"current\":\"\","
		 "\"resources\":[]}]}"},
		{API "groups", "name", 3, "{\"groups\":[{\"name\":\"\"}]}"},
		{API "groups/x", "resources", 3, "{\"groups\":[{\"resources\":[]}]}"},
		{API "resources", NULL, 0,
		 "{\"resources\":[{\"name\":\"\",\"type\":\"\",\"status\":\"\","
		 "\"current\":\"\"}]}"},
		{API "resources", NULL, 3,
		 "{\"resources\":[{\"name\":\"\",\"type\":\"\",\"status\":\"\",\"current\":\"\","
		 "\"group\":\"\"}]}"},
		{API "monitors", NULL, 3,
		 "{\"monitors\":[{\"name\":\"\",\"type\":\"\",\"status\":\"\",\"servers\":[]}]}"},
		{API "metrics/groups/uptime", NULL, 3, "{}"},
		{API "metrics/config/last-applied-date", NULL, 3, "{}"},
		{API "events", NULL, 3, "{}"},
		{"/healthz", NULL, 3, "{}"},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct route route =
			find_get_route(cases[i].path, cases[i].select, cases[i].version);
		char *text =
			dump_and_free(rest_build_empty_fields_for_error(&route, cases[i].version));

		assert_string_equal(text, cases[i].text);
		free(text);
	}
}
