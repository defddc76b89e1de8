/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Maps method, path and query to an endpoint. */
#include "rest/route.h"

#include "lib/util/parse.h"
#include "lib/util/unit_name.h"

#include <string.h>

#define API "/api/v1/"

/* The table of API paths. A '*' in a path stands for the name of an object. */
static const struct endpoint_row {
	enum endpoint endpoint;
	const char *method, *path;
	/* Minor API version that introduced the path; 0 for Holdfast's own extensions. */
	unsigned int since;
	enum permission right;
} routes[] = {
	{ENDPOINT_CLUSTER, "GET", API "cluster", 0, PERMISSION_READ},
	{ENDPOINT_RATIO, "GET", API "cluster/toratio", 2, PERMISSION_READ},
	{ENDPOINT_SERVERS, "GET", API "servers", 0, PERMISSION_READ},
	{ENDPOINT_SERVERS, "GET", API "servers/*", 0, PERMISSION_READ},
	{ENDPOINT_GROUPS, "GET", API "groups", 0, PERMISSION_READ},
	{ENDPOINT_GROUPS, "GET", API "groups/*", 0, PERMISSION_READ},
	{ENDPOINT_RESOURCES, "GET", API "resources", 0, PERMISSION_READ},
	{ENDPOINT_RESOURCES, "GET", API "resources/*", 0, PERMISSION_READ},
	{ENDPOINT_MONITORS, "GET", API "monitors", 0, PERMISSION_READ},
	{ENDPOINT_MONITORS, "GET", API "monitors/*", 0, PERMISSION_READ},
	{ENDPOINT_UPTIMES, "GET", API "metrics/groups/uptime", 3, PERMISSION_READ},
	{ENDPOINT_UPTIMES, "GET", API "metrics/groups/*/uptime", 3, PERMISSION_READ},
	{ENDPOINT_APPLIED, "GET", API "metrics/config/last-applied-date", 3, PERMISSION_READ},
	{ENDPOINT_EVENTS, "GET", API "events", 0, PERMISSION_READ},
	{ENDPOINT_EXPLAIN, "GET", API "explain", 0, PERMISSION_READ},
	{ENDPOINT_FAILOVERS, "GET", API "failovers", 0, PERMISSION_READ},
	{ENDPOINT_STATUS, "GET", API "status", 0, PERMISSION_READ},
	{ENDPOINT_SIMULATE, "GET", API "simulate", 0, PERMISSION_READ},
	{ENDPOINT_CONFIG, "GET", API "config", 0, PERMISSION_READ},
	{ENDPOINT_REPORT, "GET", API "report", 0, PERMISSION_OPERATE},
	{ENDPOINT_LOGIN, "GET", API "login", 0, PERMISSION_READ},
	{ENDPOINT_SERVICES, "GET", API "services", 0, PERMISSION_READ},
	{ENDPOINT_SERVICES, "GET", API "services/*", 0, PERMISSION_READ},
	{ENDPOINT_SERVICE_SETTINGS, "GET", API "services/*/settings", 0, PERMISSION_READ},
	{ENDPOINT_CLUSTER_SETTINGS, "GET", API "cluster/settings", 0, PERMISSION_READ},
	{ENDPOINT_UNITS, "GET", API "units", 0, PERMISSION_OPERATE},
	{ENDPOINT_AVAILABILITY, "GET", API "availability", 0, PERMISSION_READ},
	{ENDPOINT_JOBS, "GET", API "jobs", 0, PERMISSION_READ},
	{ENDPOINT_JOBS, "GET", API "jobs/*", 0, PERMISSION_READ},
	{ENDPOINT_METRICS, "GET", "/metrics", 0, PERMISSION_READ},
	{ENDPOINT_HEALTH, "GET", "/healthz", 0, PERMISSION_NONE},
	{ENDPOINT_OPENAPI, "GET", "/openapi.json", 0, PERMISSION_NONE},
	{ENDPOINT_PAGE, "GET", "/", 0, PERMISSION_NONE},
	{ENDPOINT_PAGE, "GET", "/page/*", 0, PERMISSION_NONE},

	{ENDPOINT_LOGOUT, "POST", API "logout", 0, PERMISSION_NONE},
	{ENDPOINT_CLUSTER_START, "POST", API "cluster/start", 0, PERMISSION_OPERATE},
	{ENDPOINT_CLUSTER_STOP, "POST", API "cluster/stop", 0, PERMISSION_OPERATE},
	{ENDPOINT_CLUSTER_REBOOT, "POST", API "cluster/reboot", 0, PERMISSION_OPERATE},
	{ENDPOINT_CLUSTER_SHUTDOWN, "POST", API "cluster/shutdown", 0, PERMISSION_OPERATE},
	{ENDPOINT_CLUSTER_SUSPEND, "POST", API "cluster/suspend", 0, PERMISSION_OPERATE},
	{ENDPOINT_CLUSTER_RESUME, "POST", API "cluster/resume", 0, PERMISSION_OPERATE},
	{ENDPOINT_RATIO_SET, "POST", API "cluster/toratio/set", 2, PERMISSION_OPERATE},
	{ENDPOINT_RATIO_RESET, "POST", API "cluster/toratio/reset", 2, PERMISSION_OPERATE},
	{ENDPOINT_SERVER_START, "POST", API "servers/*/start", 0, PERMISSION_OPERATE},
	{ENDPOINT_SERVER_STOP, "POST", API "servers/*/stop", 0, PERMISSION_OPERATE},
	{ENDPOINT_SERVER_REBOOT, "POST", API "servers/*/reboot", 0, PERMISSION_OPERATE},
	{ENDPOINT_SERVER_SHUTDOWN, "POST", API "servers/*/shutdown", 0, PERMISSION_OPERATE},
	{ENDPOINT_GROUPS_START, "POST", API "groups/start", 0, PERMISSION_OPERATE},
	{ENDPOINT_GROUPS_STOP, "POST", API "groups/stop", 0, PERMISSION_OPERATE},
	{ENDPOINT_GROUP_START, "POST", API "groups/*/start", 0, PERMISSION_OPERATE},
	{ENDPOINT_GROUP_STOP, "POST", API "groups/*/stop", 0, PERMISSION_OPERATE},
	{ENDPOINT_GROUP_MOVE, "POST", API "groups/*/move", 0, PERMISSION_OPERATE},
	{ENDPOINT_RESOURCE_START, "POST", API "resources/*/start", 0, PERMISSION_OPERATE},
	{ENDPOINT_RESOURCE_STOP, "POST", API "resources/*/stop", 0, PERMISSION_OPERATE},
	{ENDPOINT_MONITOR_RESUME, "POST", API "monitors/*/resume", 0, PERMISSION_OPERATE},
	{ENDPOINT_MONITOR_SUSPEND, "POST", API "monitors/*/suspend", 0, PERMISSION_OPERATE},
	{ENDPOINT_MONITOR_FAIL, "POST", API "monitors/*/dummy-failure/start", 3,
	 PERMISSION_OPERATE},
	{ENDPOINT_MONITOR_UNFAIL, "POST", API "monitors/*/dummy-failure/stop", 3,
	 PERMISSION_OPERATE},
	{ENDPOINT_SERVER_FAIL, "POST", API "servers/*/dummy-failure/start", 3, PERMISSION_OPERATE},
	{ENDPOINT_SERVER_UNFAIL, "POST", API "servers/*/dummy-failure/stop", 3, PERMISSION_OPERATE},
	{ENDPOINT_SERVER_STANDBY, "POST", API "servers/*/standby", 0, PERMISSION_OPERATE},
	{ENDPOINT_SERVER_UNSTANDBY, "POST", API "servers/*/unstandby", 0, PERMISSION_OPERATE},
	{ENDPOINT_SERVER_SUSPEND, "POST", API "servers/*/suspend", 0, PERMISSION_OPERATE},
	{ENDPOINT_SERVER_RESUME, "POST", API "servers/*/resume", 0, PERMISSION_OPERATE},
	{ENDPOINT_GROUP_RESTART, "POST", API "groups/*/restart", 0, PERMISSION_OPERATE},
	{ENDPOINT_GROUP_SUSPEND, "POST", API "groups/*/suspend", 0, PERMISSION_OPERATE},
	{ENDPOINT_GROUP_RESUME, "POST", API "groups/*/resume", 0, PERMISSION_OPERATE},
	{ENDPOINT_SCRIPT_RUN, "POST", API "scripts/run", 2, PERMISSION_OPERATE},
	{ENDPOINT_FENCE_TEST, "POST", API "servers/*/fence/test", 0, PERMISSION_OPERATE},
	{ENDPOINT_FENCE_OFF, "POST", API "servers/*/fence/off", 0, PERMISSION_OPERATE},
	{ENDPOINT_FENCE_CONFIRM, "POST", API "servers/*/fence/confirm", 0, PERMISSION_OPERATE},
};

/* The operations of docs/design/delegation.md. The daemon checks them again. */
static const struct operation_row {
	struct endpoint_row row;
	const char *operation;
} operations[] = {
#define OPERATION(path, right)                                              \
	{                                                                   \
		ENDPOINT_OPERATION, "POST", API path, 0, PERMISSION_##right \
	}
	{OPERATION("services/*/add", CONFIGURE), "service add"},
	{OPERATION("services/*/remove", CONFIGURE), "service remove"},
	{OPERATION("services/*/check", CONFIGURE), "service check"},
	{OPERATION("services/*/sync", CONFIGURE), "service sync"},
	{OPERATION("services/*/set", CONFIGURE), "set"},
	{OPERATION("cluster/set", CONFIGURE), "set"},
	{OPERATION("services/*/restart", OPERATE), "service restart"},
	{OPERATION("services/*/start", OPERATE), "group start"},
	{OPERATION("services/*/drill", OPERATE), "drill"},
	{OPERATION("volumes/*/resize", OPERATE), "volume resize"},
};

/*
 * One trailing slash in `path` is accepted, for compatibility with the products whose APIs are
 * emulated.
 */
bool route_path_matches(const char *pattern, const char *path, struct route_part *ret_name)
{
	for (; *pattern; pattern++) {
		if (*pattern != '*') {
			if (*pattern != *path++)
				return false;
			continue;
		}
		*ret_name = (struct route_part){path, strcspn(path, "/")};
		if (ret_name->n == 0)
			return false;
		path += ret_name->n;
	}
	return !*path || strcmp(path, "/") == 0;
}

static bool row_matches(const struct endpoint_row *row, const char *method, const char *path,
			struct route_part *ret_name)
{
	*ret_name = (struct route_part){"", 0};
	return strcmp(row->method, method) == 0 && route_path_matches(row->path, path, ret_name);
}

/* Returns the table entry for this method and path, or NULL. At most one entry can match. */
static const struct endpoint_row *find_route_entry(const char *method, const char *path,
						   struct route_part *ret_name)
{
	for (size_t i = 0; i < sizeof routes / sizeof *routes; i++)
		if (row_matches(&routes[i], method, path, ret_name))
			return &routes[i];
	for (size_t i = 0; i < sizeof operations / sizeof *operations; i++)
		if (row_matches(&operations[i].row, method, path, ret_name))
			return &operations[i].row;
	return NULL;
}

static const char *find_operation(const struct endpoint_row *row)
{
	for (size_t i = 0; i < sizeof operations / sizeof *operations; i++)
		if (row == &operations[i].row)
			return operations[i].operation;
	return NULL;
}

static bool is_valid_name(enum endpoint endpoint, const char *name)
{
	char unit[UNIT_NAME_SIZE];

	if (endpoint >= ENDPOINT_SERVICES && endpoint <= ENDPOINT_OPERATION)
		return unit_name_complete(name, unit);
	return parse_object_name(name) >= 0;
}

static int reject_newer_api_feature(struct failure *f, unsigned int since, unsigned int version)
{
	return failure_set(
		f, FAILURE_URL,
		"this request requires version 1.%u of the API, but version 1.%u is configured",
		since, version);
}

static int parse_route_object_name(const struct route_part *part, struct route *route,
				   struct failure *f)
{
	if (part->n < sizeof route->name) {
		memcpy(route->name, part->text, part->n);
		route->name[part->n] = '\0';
		if (part->n == 0 || is_valid_name(route->endpoint, route->name))
			return 0;
	}
	return failure_set(f, FAILURE_URL, "\"%.*s\" is not a valid name", (int)part->n,
			   part->text);
}

/*
 * Parses the "select" query parameter. The API guide allows select=name only for lists, but it is
 * accepted for a single object too.
 */
static int parse_select_parameter(const struct route_request *request, struct route *route,
				  struct failure *f)
{
	bool objects = route->endpoint >= ENDPOINT_SERVERS && route->endpoint <= ENDPOINT_MONITORS;
	const char *select = request->select;

	route->select = SELECT_ALL;
	if (!select)
		return 0;
	if (objects && strcmp(select, "name") == 0) {
		route->select = SELECT_NAME;
		return 0;
	}
	if (route->endpoint != ENDPOINT_GROUPS || strcmp(select, "resources") != 0)
		return failure_set(f, FAILURE_URL, "this path has no select=%s", select);
	if (!*route->name)
		return failure_set(f, FAILURE_URL, "select=resources needs the name of a group");
	if (request->version < 1)
		return reject_newer_api_feature(f, 1, request->version);
	route->select = SELECT_RESOURCES;
	return 0;
}

int route_resolve_request(const struct route_request *request, struct route *ret, struct failure *f)
{
	bool post = strcmp(request->method, "POST") == 0;
	const struct endpoint_row *row, *known;
	struct route route;
	struct route_part name;
	int r;

	if (!post && strcmp(request->method, "GET") != 0)
		return failure_set(f, FAILURE_METHOD, "only GET and POST are supported");
	known = row = find_route_entry(request->method, request->path, &name);
	if (!row)
		known = find_route_entry(post ? "GET" : "POST", request->path, &name);
	if (!known)
		return failure_set(f, FAILURE_URL, "there is no path \"%s\"", request->path);
	if (known->since > request->version)
		return reject_newer_api_feature(f, known->since, request->version);
	if (!row)
		return failure_set(f, FAILURE_METHOD, "this path accepts only %s", known->method);
	route = (struct route){
		.endpoint = row->endpoint, .right = row->right, .operation = find_operation(row)};
	r = parse_route_object_name(&name, &route, f);
	if (r >= 0)
		r = parse_select_parameter(request, &route, f);
	if (r >= 0)
		*ret = route;
	return r;
}

bool route_accepts_parameter(enum endpoint endpoint, const char *parameter)
{
	static const struct {
		enum endpoint first, last;
		const char *parameter;
	} known[] = {
		{ENDPOINT_SERVERS, ENDPOINT_MONITORS, "select"},
		{ENDPOINT_EVENTS, ENDPOINT_EVENTS, "since"},
		{ENDPOINT_EVENTS, ENDPOINT_EVENTS, "limit"},
		{ENDPOINT_EXPLAIN, ENDPOINT_EXPLAIN, "group"},
		{ENDPOINT_EXPLAIN, ENDPOINT_EXPLAIN, "number"},
		{ENDPOINT_AVAILABILITY, ENDPOINT_AVAILABILITY, "group"},
		{ENDPOINT_AVAILABILITY, ENDPOINT_AVAILABILITY, "since"},
		{ENDPOINT_AVAILABILITY, ENDPOINT_AVAILABILITY, "until"},
		{ENDPOINT_AVAILABILITY, ENDPOINT_AVAILABILITY, "csv"},
		{ENDPOINT_SIMULATE, ENDPOINT_SIMULATE, "down"},
		{ENDPOINT_SIMULATE, ENDPOINT_SIMULATE, "leave"},
		{ENDPOINT_SIMULATE, ENDPOINT_SIMULATE, "cut"},
		{ENDPOINT_SIMULATE, ENDPOINT_SIMULATE, "fail"},
		{ENDPOINT_SIMULATE, ENDPOINT_SIMULATE, "move"},
		{ENDPOINT_SIMULATE, ENDPOINT_SIMULATE, "start"},
		{ENDPOINT_SIMULATE, ENDPOINT_SIMULATE, "stop"},
	};

	for (size_t i = 0; i < sizeof known / sizeof *known; i++)
		if (endpoint >= known[i].first && endpoint <= known[i].last &&
		    strcmp(parameter, known[i].parameter) == 0)
			return true;
	return false;
}

const char *route_allowed_methods(const char *path, unsigned int version)
{
	struct route_part name;
	const struct endpoint_row *get = find_route_entry("GET", path, &name);
	const struct endpoint_row *post = find_route_entry("POST", path, &name);

	if (get && get->since > version)
		get = NULL;
	if (post && post->since > version)
		post = NULL;
	if (get && post)
		return "GET, POST";
	return get ? "GET" : post ? "POST" : NULL;
}

bool route_method_in_list(const char *methods, const char *method)
{
	size_t n = strcspn(methods, " ");

	if (strlen(method) == n && strncmp(methods, method, n) == 0)
		return true;
	return methods[n] && route_method_in_list(methods + n + 1, method);
}
