/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests request routing by path, method, API version and query string. */
#include "rest/openapi.h"
#include "rest/route.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define API "/api/v1/"

static const struct valid_request {
	const char *method, *path, *select;
	unsigned int version; /* the first API version that has this endpoint */
	enum endpoint endpoint;
	enum permission right;
	enum select selected;
	const char *name;
} valid_requests[] = {
	{"GET", API "cluster", NULL, 0, ENDPOINT_CLUSTER, PERMISSION_READ, SELECT_ALL, ""},
	{"GET", API "cluster/toratio", NULL, 2, ENDPOINT_RATIO, PERMISSION_READ, SELECT_ALL, ""},
	{"GET", API "servers", NULL, 0, ENDPOINT_SERVERS, PERMISSION_READ, SELECT_ALL, ""},
	{"GET", API "servers", "name", 0, ENDPOINT_SERVERS, PERMISSION_READ, SELECT_NAME, ""},
	{"GET", API "servers/server1", NULL, 0, ENDPOINT_SERVERS, PERMISSION_READ, SELECT_ALL,
	 "server1"},
	{"GET", API "groups/failover1", "resources", 1, ENDPOINT_GROUPS, PERMISSION_READ,
	 SELECT_RESOURCES, "failover1"},
	{"GET", API "groups/failover1", "name", 0, ENDPOINT_GROUPS, PERMISSION_READ, SELECT_NAME,
	 "failover1"},
	{"GET", API "resources/fip1", NULL, 0, ENDPOINT_RESOURCES, PERMISSION_READ, SELECT_ALL,
	 "fip1"},
	{"GET", API "monitors", "name", 0, ENDPOINT_MONITORS, PERMISSION_READ, SELECT_NAME, ""},
	{"GET", API "metrics/groups/uptime", NULL, 3, ENDPOINT_UPTIMES, PERMISSION_READ, SELECT_ALL,
	 ""},
	{"GET", API "metrics/groups/uptime/uptime", NULL, 3, ENDPOINT_UPTIMES, PERMISSION_READ,
	 SELECT_ALL, "uptime"},
	{"GET", API "metrics/config/last-applied-date", NULL, 3, ENDPOINT_APPLIED, PERMISSION_READ,
	 SELECT_ALL, ""},
	{"GET", "/metrics", NULL, 0, ENDPOINT_METRICS, PERMISSION_READ, SELECT_ALL, ""},
	{"GET", "/healthz", NULL, 0, ENDPOINT_HEALTH, PERMISSION_NONE, SELECT_ALL, ""},
	{"GET", "/api/v1/config", NULL, 0, ENDPOINT_CONFIG, PERMISSION_READ, SELECT_ALL, ""},
	{"GET", "/api/v1/report", NULL, 0, ENDPOINT_REPORT, PERMISSION_OPERATE, SELECT_ALL, ""},
	{"GET", "/openapi.json", NULL, 0, ENDPOINT_OPENAPI, PERMISSION_NONE, SELECT_ALL, ""},
	{"GET", "/", NULL, 0, ENDPOINT_PAGE, PERMISSION_NONE, SELECT_ALL, ""},
	{"GET", "/page/main.js", NULL, 0, ENDPOINT_PAGE, PERMISSION_NONE, SELECT_ALL, "main.js"},
	{"POST", API "servers/n1/fence/off", NULL, 0, ENDPOINT_FENCE_OFF, PERMISSION_OPERATE,
	 SELECT_ALL, "n1"},
	{"GET", API "events", NULL, 0, ENDPOINT_EVENTS, PERMISSION_READ, SELECT_ALL, ""},
	{"POST", API "cluster/toratio/set", NULL, 2, ENDPOINT_RATIO_SET, PERMISSION_OPERATE,
	 SELECT_ALL, ""},
	{"POST", API "scripts/run", NULL, 2, ENDPOINT_SCRIPT_RUN, PERMISSION_OPERATE, SELECT_ALL,
	 ""},
	{"POST", API "groups/start", NULL, 0, ENDPOINT_GROUPS_START, PERMISSION_OPERATE, SELECT_ALL,
	 ""},
	{"POST", API "groups/failover1/move", NULL, 0, ENDPOINT_GROUP_MOVE, PERMISSION_OPERATE,
	 SELECT_ALL, "failover1"},
	/* Object names that are also path keywords. */
	{"GET", API "groups/start", NULL, 0, ENDPOINT_GROUPS, PERMISSION_READ, SELECT_ALL, "start"},
	{"POST", API "groups/start/stop", NULL, 0, ENDPOINT_GROUP_STOP, PERMISSION_OPERATE,
	 SELECT_ALL, "start"},
	/* One trailing slash is accepted. */
	{"GET", API "groups/", NULL, 0, ENDPOINT_GROUPS, PERMISSION_READ, SELECT_ALL, ""},
	{"GET", API "groups/failover1/", NULL, 0, ENDPOINT_GROUPS, PERMISSION_READ, SELECT_ALL,
	 "failover1"},
	{"POST", API "cluster/stop/", NULL, 0, ENDPOINT_CLUSTER_STOP, PERMISSION_OPERATE,
	 SELECT_ALL, ""},
	/* The longest valid name. */
	{"GET", API "servers/a234567890123456789012345678901", NULL, 0, ENDPOINT_SERVERS,
	 PERMISSION_READ, SELECT_ALL, "a234567890123456789012345678901"},
};

TEST(valid_requests_are_routed)
{
	for (size_t i = 0; i < sizeof valid_requests / sizeof *valid_requests; i++) {
		const struct valid_request *c = &valid_requests[i];

		for (unsigned int version = 0; version <= API_VERSION_MAX; version++) {
			struct route_request request = {c->method, c->path, c->select, version};
			struct failure f = {.kind = FAILURE_NONE};
			struct route route;
			int r = route_resolve_request(&request, &route, &f);

			if ((r >= 0) != (version >= c->version))
				fail_msg("%s %s in 1.%u: %s", c->method, c->path, version,
					 f.detail);
			if (r < 0) {
				assert_int_equal(f.kind, FAILURE_URL);
				assert_non_null(
					strstr(f.detail, "this request requires version 1."));
				continue;
			}
			if (route.endpoint != c->endpoint || strcmp(route.name, c->name) != 0)
				fail_msg("%s %s: endpoint %d, name \"%s\"", c->method, c->path,
					 (int)route.endpoint, route.name);
			assert_int_equal(route.right, c->right);
			assert_int_equal(route.select, c->selected);
		}
	}
}

static const struct invalid_request {
	const char *method, *path, *select;
	enum failure_kind kind;
	const char *detail;
} invalid_requests[] = {
	{"GET", "/page", NULL, FAILURE_URL, "there is no path \"/page\""},
	{"GET", "/page/../page.css", NULL, FAILURE_URL, "there is no path"},
	{"GET", "", NULL, FAILURE_URL, "there is no path \"\""},
	{"GET", "/api/v1", NULL, FAILURE_URL, "there is no path"},
	{"GET", "/api/v2/cluster", NULL, FAILURE_URL, "there is no path"},
	{"GET", "/api/v1/Cluster", NULL, FAILURE_URL, "there is no path"},
	{"GET", "api/v1/cluster", NULL, FAILURE_URL, "there is no path"},
	{"GET", API "cluster//", NULL, FAILURE_URL, "there is no path"},
	{"GET", API "groups//", NULL, FAILURE_URL, "there is no path"},
	{"GET", API "groups/a/b", NULL, FAILURE_URL, "there is no path"},
	{"GET", API "clusters", NULL, FAILURE_URL, "there is no path"},
	{"GET", API "metrics", NULL, FAILURE_URL, "there is no path"},
	{"GET", API "healthz", NULL, FAILURE_URL, "there is no path"},
	{"POST", API "groups//start", NULL, FAILURE_URL, "there is no path"},
	{"GET", "/\x1b[2J\xff", NULL, FAILURE_URL, "there is no path \"/?[2J?\""},
	{"GET", API "groups/a b", NULL, FAILURE_URL, "\"a b\" is not a valid name"},
	{"GET", API "groups/-a", NULL, FAILURE_URL, "\"-a\" is not a valid name"},
	{"GET", API "servers/a2345678901234567890123456789012", NULL, FAILURE_URL,
	 "is not a valid name"},
	{"POST", API "monitors/../resume", NULL, FAILURE_URL, "\"..\" is not a valid name"},
	{"GET", API "groups", "", FAILURE_URL, "this path has no select="},
	{"GET", API "groups", "names", FAILURE_URL, "this path has no select=names"},
	{"GET", API "groups", "resources", FAILURE_URL, "select=resources needs the name"},
	{"GET", API "servers/a", "resources", FAILURE_URL, "this path has no select=resources"},
	{"GET", API "cluster", "name", FAILURE_URL, "this path has no select=name"},
	{"GET", API "metrics/groups/uptime", "name", FAILURE_URL, "this path has no select=name"},
	{"POST", API "groups/start", "name", FAILURE_URL, "this path has no select=name"},
	{"POST", API "cluster", NULL, FAILURE_METHOD, "this path accepts only GET"},
	{"GET", API "cluster/start", NULL, FAILURE_METHOD, "this path accepts only POST"},
	{"POST", "/metrics", NULL, FAILURE_METHOD, "this path accepts only GET"},
	{"HEAD", API "cluster", NULL, FAILURE_METHOD, "only GET and POST are supported"},
	{"PUT", "/nowhere", NULL, FAILURE_METHOD, "only GET and POST are supported"},
	{"get", API "cluster", NULL, FAILURE_METHOD, "only GET and POST are supported"},
};

TEST(invalid_requests_are_rejected)
{
	for (size_t i = 0; i < sizeof invalid_requests / sizeof *invalid_requests; i++) {
		const struct invalid_request *c = &invalid_requests[i];
		struct route_request request = {c->method, c->path, c->select, API_VERSION_MAX};
		struct failure f = {.kind = FAILURE_NONE};
		struct route route = {.name = "untouched"};

		if (route_resolve_request(&request, &route, &f) >= 0)
			fail_msg("%s %s is found", c->method, c->path);
		if (f.kind != c->kind || !strstr(f.detail, c->detail))
			fail_msg("%s %s: %d, %s", c->method, c->path, (int)f.kind, f.detail);
		assert_string_equal(route.name, "untouched");
	}
}

/*
 * A path that was added in a later API version is reported as not found, whichever HTTP method is
 * used.
 */
TEST(version_is_checked_before_method)
{
	struct route_request request = {"POST", API "cluster/toratio", NULL, 1};
	struct failure f;
	struct route route;

	assert_int_equal(route_resolve_request(&request, &route, &f), -EINVAL);
	assert_int_equal(f.kind, FAILURE_URL);
	assert_string_equal(f.detail,
			    "this request requires version 1.2 of the API, but version 1.1 is "
			    "configured");
}

TEST(allowed_methods)
{
	assert_string_equal(route_allowed_methods(API "cluster", 0), "GET");
	assert_string_equal(route_allowed_methods(API "cluster/stop", 0), "POST");
	assert_string_equal(route_allowed_methods(API "groups/stop", 0), "GET, POST");
	assert_string_equal(route_allowed_methods(API "cluster/toratio/set", 2), "POST");
	assert_null(route_allowed_methods(API "cluster/toratio/set", 1));
	assert_null(route_allowed_methods(API "cluster/toratio", 1));
	assert_null(route_allowed_methods("/nowhere", 3));
}

/* ---- the OpenAPI document ---- */

/* Replaces each placeholder such as "{groupname}" with "x". */
static void fill_path_template(const char *pattern, char path[128])
{
	size_t n = 0;

	for (; *pattern && n < 127; pattern++)
		if (*pattern == '{') {
			path[n++] = 'x';
			pattern = strchr(pattern, '}');
		} else {
			path[n++] = *pattern;
		}
	path[n] = '\0';
}

static enum endpoint check_openapi_operation(const char *pattern, const char *method,
					     const json_t *operation)
{
	const char *since = json_string_value(json_object_get(operation, "x-since"));
	unsigned int minor = since ? (unsigned int)atoi(since + 2) : 0;
	struct route_request request = {.method = strcmp(method, "get") == 0 ? "GET" : "POST"};
	bool open = json_is_array(json_object_get(operation, "security"));
	struct route route;
	struct failure f;
	char path[128];

	fill_path_template(pattern, path);
	request.path = path;
	for (request.version = 0; request.version <= API_VERSION_MAX; request.version++)
		if ((route_resolve_request(&request, &route, &f) >= 0) !=
		    (request.version >= minor))
			fail_msg("%s %s in 1.%u", method, pattern, request.version);
	/* A logout checks its token itself, and needs no permission. */
	if (route.endpoint == ENDPOINT_LOGOUT)
		return route.endpoint;
	assert_int_equal(route.right == PERMISSION_NONE, open);
	if (strcmp(method, "get") != 0)
		assert_true(route.right >= PERMISSION_OPERATE);
	assert_int_equal(*route.name != '\0', strchr(pattern, '{') != NULL);
	return route.endpoint;
}

/* The OpenAPI document describes every endpoint and nothing else. */
TEST(openapi_matches_routes)
{
	json_t *document = json_loads(rest_openapi_json, 0, NULL), *operations, *operation;
	bool seen[ENDPOINT_COUNT_] = {false};
	const char *path, *method;

	assert_non_null(document);
	json_object_foreach (json_object_get(document, "paths"), path, operations)
		json_object_foreach (operations, method, operation)
			seen[check_openapi_operation(path, method, operation)] = true;
	for (int e = 0; e < ENDPOINT_COUNT_; e++)
		if (!seen[e])
			fail_msg("endpoint %d is not described", e);
	json_decref(document);
}
