/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the translation of POST bodies into calls to the daemon. The tables write JSON with single
 * instead of double quotes.
 */
#include "rest/operate.h"

#include "tests/unit/test.h"
#include "lib/util/time.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#define TEXT_SIZE 1024

/*
 * Three nodes, of which n1 is local. One group is online locally, one is offline, and one is online
 * on another node.
 */
static const char healthy_status[] =
	"{'self': 'n1', 'quorate': true, 'mode': 'running', 'nodes': ["
	"{'name': 'n1', 'status': 'Online', 'mode': 'online', 'links': []},"
	"{'name': 'n2', 'status': 'Online', 'mode': 'online', 'links': ["
	" {'address': '10.0.0.1', 'peer_address': '10.0.0.2'},"
	" {'address': 'fd00::1', 'peer_address': 'fd00::2'}]},"
	"{'name': 'n3', 'status': 'Online', 'mode': 'online', 'links': ["
	" {'address': '10.0.0.1', 'peer_address': '10.0.0.3'},"
	" {'address': '', 'peer_address': ''}]}],"
	"'groups': ["
	"{'name': 'web', 'status': 'Online', 'target_state': 'online', 'current': 'n1', "
	"'owner': 'n1',"
	" 'nodes': ['n1', 'n2', 'n3'], 'blocked': null, 'waits_for': null},"
	"{'name': 'db', 'status': 'Offline', 'target_state': 'offline', 'current': null, "
	"'owner': null,"
	" 'nodes': ['n2', 'n1'], 'blocked': null, 'waits_for': null},"
	"{'name': 'log', 'status': 'Online', 'target_state': 'online', 'current': 'n2', "
	"'owner': 'n2',"
	" 'nodes': ['n2', 'n3'], 'blocked': null, 'waits_for': null}],"
	"'resources': ["
	"{'name': 'ip', 'group': 'web', 'status': 'Online', 'stopped': false},"
	"{'name': 'app', 'group': 'web', 'status': 'Online', 'stopped': false}],"
	"'monitors': [{'name': 'ipw1', 'status': 'Normal'}]}";

static json_t *parse_json(const char *text)
{
	char copy[4096];
	json_t *json;

	assert_true(strlen(text) < sizeof copy);
	for (size_t i = 0; i <= strlen(text); i++)
		copy[i] = (char)(text[i] == '\'' ? '"' : text[i]);
	json = json_loads(copy, 0, NULL);
	if (!json)
		fail_msg("no JSON: %s", text);
	return json;
}

/* Formats a failure, for example "400 there is no ..." or "409 busy group web: ...". */
static void format_failure(const struct failure *f, char ret[TEXT_SIZE])
{
	(void)snprintf(ret, TEXT_SIZE, "%u%s%s %s", failure_http_status(f), *f->reason ? " " : "",
		       f->reason, f->detail);
}

/*
 * Formats the calls as "GroupStart {'group':'db'}", joined by "; ". A suffix such as "@n2" names
 * the node that is called.
 */
static void format_plan(const struct operate_plan *plan, char ret[TEXT_SIZE])
{
	size_t n = 0;

	ret[0] = '\0';
	for (size_t i = 0; i < plan->n; i++) {
		const struct operate_call *c = &plan->calls[i];
		char *text = json_dumps(c->parameters, JSON_COMPACT | JSON_SORT_KEYS);

		assert_non_null(text);
		n += (size_t)snprintf(ret + n, TEXT_SIZE - n, "%s%s%s%s %s", i ? "; " : "",
				      c->method, *c->server ? "@" : "", c->server, text);
		assert_true(n < TEXT_SIZE);
		free(text);
	}
	for (char *s = ret; *s; s++)
		if (*s == '"')
			*s = '\'';
}

static void plan_and_format(const struct route *route, const json_t *body, const json_t *status,
			    char ret[TEXT_SIZE])
{
	struct operate_plan plan = {0};
	struct failure f = {0};
	int r = operate_build_plan(route, body, status, &plan, &f);

	if (r == 0) {
		assert_int_equal(f.kind, FAILURE_NONE);
		format_plan(&plan, ret);
	} else {
		assert_int_equal(r, -EINVAL);
		assert_null(plan.calls);
		format_failure(&f, ret);
	}
	operate_plan_cleanup(&plan);
}

static void check_plan(enum endpoint endpoint, const char *name, const char *body,
		       const json_t *status, const char *expected)
{
	struct route route = {.endpoint = endpoint, .right = PERMISSION_OPERATE};
	json_t *json = parse_json(body);
	char text[TEXT_SIZE];

	(void)snprintf(route.name, sizeof route.name, "%s", name);
	plan_and_format(&route, json, status, text);
	json_decref(json);
	if (strcmp(text, expected) != 0)
		fail_msg("endpoint %d, \"%s\", %s\n  expected: %s\n  is:       %s", (int)endpoint,
			 name, body, expected, text);
}

/* ---- parameters ---- */

struct plan_case {
	enum endpoint endpoint;
	const char *name, *body, *expected;
};

static void check_plans(const struct plan_case *table, size_t n)
{
	json_t *status = parse_json(healthy_status);

	for (size_t i = 0; i < n; i++)
		check_plan(table[i].endpoint, table[i].name, table[i].body, status,
			   table[i].expected);
	json_decref(status);
}

#define CHECK_PLANS(table) check_plans(table, sizeof(table) / sizeof *(table))

TEST(cluster_and_node_commands)
{
	static const struct plan_case table[] = {
		{ENDPOINT_CLUSTER_START, "", "{}", "ClusterStart {'idle':true}"},
		{ENDPOINT_CLUSTER_STOP, "", "{}", "ClusterStop {'idle':true}"},
		{ENDPOINT_CLUSTER_REBOOT, "", "{}", "ClusterReboot {'idle':true}"},
		{ENDPOINT_CLUSTER_SHUTDOWN, "", "{}", "ClusterShutdown {'idle':true}"},
		{ENDPOINT_CLUSTER_SUSPEND, "", "{}", "ClusterMaintenanceOn {}"},
		{ENDPOINT_CLUSTER_RESUME, "", "{}", "ClusterMaintenanceOff {}"},
		{ENDPOINT_CLUSTER_STOP, "", "{'target': 'n1'}",
		 "400 this endpoint does not accept the parameter \"target\""},
		{ENDPOINT_SERVER_START, "n2", "{}", "NodeStart {'idle':true,'node':'n2'}"},
		{ENDPOINT_SERVER_STOP, "n1", "{}", "NodeStop {'idle':true,'node':'n1'}"},
		{ENDPOINT_SERVER_REBOOT, "n1", "{}", "NodeReboot {'idle':true,'node':'n1'}"},
		{ENDPOINT_SERVER_SHUTDOWN, "n3", "{}", "NodeShutdown {'idle':true,'node':'n3'}"},
		{ENDPOINT_SERVER_STOP, "n1", "{'force': true}",
		 "NodeStop {'force':true,'idle':true,'node':'n1'}"},
		{ENDPOINT_SERVER_REBOOT, "n1", "{'force': false}",
		 "NodeReboot {'idle':true,'node':'n1'}"},
		{ENDPOINT_SERVER_REBOOT, "n1", "{'force': 1}",
		 "400 \"force\" must be true or false"},
		{ENDPOINT_SERVER_START, "n1", "{'force': true}",
		 "400 this endpoint does not accept the parameter \"force\""},
		{ENDPOINT_SERVER_STOP, "n1", "{'x': null}",
		 "400 this endpoint does not accept the parameter \"x\""},
		{ENDPOINT_CLUSTER, "", "{}", "405 this endpoint does not accept commands"},
	};

	CHECK_PLANS(table);
}

#define BAD_TIME                                                                           \
	"400 \"time\" must be a whole number followed by m, h or d (such as 3h), between " \
	"1m and 30d"

TEST(timeout_ratio_parameters)
{
	static const struct plan_case table[] = {
		{ENDPOINT_RATIO_SET, "", "{'ratio': 2, 'time': '3d'}",
		 "RatioSet {'ratio':2,'time_us':259200000000}"},
		{ENDPOINT_RATIO_SET, "", "{'ratio': 10000, 'time': '30d'}",
		 "RatioSet {'ratio':10000,'time_us':2592000000000}"},
		{ENDPOINT_RATIO_SET, "", "{'ratio': 2, 'time': '720h'}",
		 "RatioSet {'ratio':2,'time_us':2592000000000}"},
		{ENDPOINT_RATIO_SET, "", "{'ratio': 2, 'time': '1m'}",
		 "RatioSet {'ratio':2,'time_us':60000000}"},
		{ENDPOINT_RATIO_SET, "", "{'ratio': 1}", "RatioReset {}"},
		{ENDPOINT_RATIO_SET, "", "{'ratio': 1, 'time': null}", "RatioReset {}"},
		{ENDPOINT_RATIO_SET, "", "{'ratio': 1, 'time': '2m'}",
		 "400 \"time\" cannot be given with ratio 1, which resets the timeouts"},
		{ENDPOINT_RATIO_SET, "", "{'time': '2m'}", "400 \"ratio\" is missing"},
		{ENDPOINT_RATIO_SET, "", "{'ratio': 2}",
		 "400 \"time\" is missing: specify a duration such as 3h"},
		{ENDPOINT_RATIO_SET, "", "{'ratio': '2', 'time': '2m'}",
		 "400 \"ratio\" must be a whole number without quotes"},
		{ENDPOINT_RATIO_SET, "", "{'ratio': 2.0, 'time': '2m'}",
		 "400 \"ratio\" must be a whole number without quotes"},
		{ENDPOINT_RATIO_SET, "", "{'ratio': 2, 'time': 2}",
		 "400 \"time\" must be a string"},
		{ENDPOINT_RATIO_SET, "", "{'ratio': 0, 'time': '2m'}",
		 "400 \"ratio\" must be 1 to 10000"},
		{ENDPOINT_RATIO_SET, "", "{'ratio': 10001, 'time': '2m'}",
		 "400 \"ratio\" must be 1 to 10000"},
		{ENDPOINT_RATIO_SET, "", "{'ratio': -4294967294, 'time': '2m'}",
		 "400 \"ratio\" must be 1 to 10000"},
		{ENDPOINT_RATIO_SET, "", "{'ratio': 2, 'time': '0m'}", BAD_TIME},
		{ENDPOINT_RATIO_SET, "", "{'ratio': 2, 'time': '31d'}", BAD_TIME},
		{ENDPOINT_RATIO_SET, "", "{'ratio': 2, 'time': '43201m'}", BAD_TIME},
		{ENDPOINT_RATIO_SET, "", "{'ratio': 2, 'time': '99999999999999999999d'}", BAD_TIME},
		{ENDPOINT_RATIO_SET, "", "{'ratio': 2, 'time': '5s'}", BAD_TIME},
		{ENDPOINT_RATIO_SET, "", "{'ratio': 2, 'time': '500ms'}", BAD_TIME},
		{ENDPOINT_RATIO_SET, "", "{'ratio': 2, 'time': '1.5h'}", BAD_TIME},
		{ENDPOINT_RATIO_SET, "", "{'ratio': 2, 'time': '-1h'}", BAD_TIME},
		{ENDPOINT_RATIO_SET, "", "{'ratio': 2, 'time': '2 m'}", BAD_TIME},
		{ENDPOINT_RATIO_SET, "", "{'ratio': 2, 'time': '2'}", BAD_TIME},
		{ENDPOINT_RATIO_SET, "", "{'ratio': 2, 'time': 'h'}", BAD_TIME},
		{ENDPOINT_RATIO_SET, "", "{'ratio': 2, 'time': ''}", BAD_TIME},
		{ENDPOINT_RATIO_RESET, "", "{}", "RatioReset {}"},
		{ENDPOINT_RATIO_RESET, "", "{'ratio': 1}",
		 "400 this endpoint does not accept the parameter \"ratio\""},
	};

	CHECK_PLANS(table);
}

TEST(group_resource_and_monitor_commands)
{
	static const struct plan_case table[] = {
		{ENDPOINT_GROUP_START, "db", "{'target': 'n1'}",
		 "GroupStart {'group':'db','idle':true,'node':'n1'}"},
		{ENDPOINT_GROUP_START, "db", "{}", "400 \"target\" is missing"},
		{ENDPOINT_GROUP_START, "db", "{'target': null}", "400 \"target\" is missing"},
		{ENDPOINT_GROUP_START, "db", "{'target': 1}", "400 \"target\" must be a string"},
		{ENDPOINT_GROUP_START, "db", "{'target': 'n1', 'force': true}",
		 "400 this endpoint does not accept the parameter \"force\""},
		{ENDPOINT_GROUP_STOP, "web", "{}", "GroupStop {'group':'web','idle':true}"},
		{ENDPOINT_GROUP_STOP, "web", "{'target': null}",
		 "GroupStop {'group':'web','idle':true}"},
		{ENDPOINT_GROUP_STOP, "web", "{'target': 'n2'}",
		 "GroupStop {'group':'web','idle':true,'node':'n2'}"},
		{ENDPOINT_GROUP_MOVE, "web", "{}", "GroupMove {'group':'web','idle':true}"},
		{ENDPOINT_GROUP_MOVE, "web", "{'target': 'n3'}",
		 "GroupMove {'group':'web','idle':true,'node':'n3'}"},
		{ENDPOINT_RESOURCE_START, "ip", "{'target': 'n1'}",
		 "ResourceStart {'idle':true,'node':'n1','resource':'ip'}"},
		{ENDPOINT_RESOURCE_START, "ip", "{}", "400 \"target\" is missing"},
		{ENDPOINT_RESOURCE_STOP, "app", "{}",
		 "ResourceStop {'idle':true,'resource':'app'}"},
		{ENDPOINT_RESOURCE_STOP, "app", "{'target': 'n1'}",
		 "400 this endpoint does not accept the parameter \"target\""},
		{ENDPOINT_MONITOR_SUSPEND, "ipw1", "{'target': 'n1'}",
		 "MonitorSuspend {'monitor':'ipw1','node':'n1'}"},
		{ENDPOINT_MONITOR_RESUME, "ipw1", "{'target': 'n2'}",
		 "MonitorResume {'monitor':'ipw1','node':'n2'}"},
		{ENDPOINT_MONITOR_RESUME, "ipw1", "{}", "400 \"target\" is missing"},
		{ENDPOINT_MONITOR_FAIL, "ipw1", "{'target': 'n1'}",
		 "MonitorFail {'monitor':'ipw1','node':'n1'}"},
		{ENDPOINT_MONITOR_UNFAIL, "ipw1", "{'target': ''}",
		 "MonitorUnfail {'monitor':'ipw1'}"},
	};

	CHECK_PLANS(table);
}

#define BAD_LOG	    "400 \"logdir\" must be the full path of a file, such as /tmp/script.log"
#define NO_RUNNER   "400 no node has the name or address "
#define SCRIPT(...) "{'script': 's', " __VA_ARGS__ "}"

TEST(script_parameters)
{
	static const struct plan_case table[] = {
		{ENDPOINT_SCRIPT_RUN, "", SCRIPT("'target': '10.0.0.2'"),
		 "ScriptRun@n2 {'script':'s','timeout_s':180}"},
		{ENDPOINT_SCRIPT_RUN, "", SCRIPT("'target': 'fd00:0::2'"),
		 "ScriptRun@n2 {'script':'s','timeout_s':180}"},
		{ENDPOINT_SCRIPT_RUN, "", SCRIPT("'target': '::ffff:10.0.0.3', 'timeout': 86400"),
		 "ScriptRun@n3 {'script':'s','timeout_s':86400}"},
		{ENDPOINT_SCRIPT_RUN, "", SCRIPT("'target': '10.0.0.1', 'timeout': null"),
		 "ScriptRun {'script':'s','timeout_s':180}"},
		{ENDPOINT_SCRIPT_RUN, "", SCRIPT("'target': '127.0.0.1'"),
		 "ScriptRun {'script':'s','timeout_s':180}"},
		{ENDPOINT_SCRIPT_RUN, "", SCRIPT("'target': '::1'"),
		 "ScriptRun {'script':'s','timeout_s':180}"},
		{ENDPOINT_SCRIPT_RUN, "", SCRIPT("'target': 'n1'"),
		 "ScriptRun {'script':'s','timeout_s':180}"},
		{ENDPOINT_SCRIPT_RUN, "", SCRIPT("'target': 'n3', 'logdir': '/tmp/a log'"),
		 "ScriptRun@n3 {'log':'/tmp/a log','script':'s','timeout_s':180}"},
		{ENDPOINT_SCRIPT_RUN, "", SCRIPT("'target': 'n1', 'logdir': 'd:/x\\\\y'"),
		 "ScriptRun {'log':'/x/y','script':'s','timeout_s':180}"},
		{ENDPOINT_SCRIPT_RUN, "", SCRIPT("'target': 'n1', 'logdir': '/x\\\\\\\\y'"),
		 "ScriptRun {'log':'/x\\\\\\\\y','script':'s','timeout_s':180}"},
		{ENDPOINT_SCRIPT_RUN, "", SCRIPT("'target': 'n1', 'logdir': 'x.log'"), BAD_LOG},
		{ENDPOINT_SCRIPT_RUN, "", SCRIPT("'target': 'n1', 'logdir': '../x.log'"), BAD_LOG},
		{ENDPOINT_SCRIPT_RUN, "", SCRIPT("'target': 'n1', 'logdir': 'C:x.log'"), BAD_LOG},
		{ENDPOINT_SCRIPT_RUN, "", SCRIPT("'target': 'n1', 'logdir': ''"), BAD_LOG},
		{ENDPOINT_SCRIPT_RUN, "", SCRIPT("'target': 'n1', 'logdir': 'C:\\\\a\\tb'"),
		 "400 \"logdir\" contains a control character. In JSON, a backslash must be "
		 "written as \\\\"},
		{ENDPOINT_SCRIPT_RUN, "", SCRIPT("'target': '10.0.0.4'"), NO_RUNNER "\"10.0.0.4\""},
		{ENDPOINT_SCRIPT_RUN, "", SCRIPT("'target': 'n4'"), NO_RUNNER "\"n4\""},
		{ENDPOINT_SCRIPT_RUN, "", SCRIPT("'target': ''"), NO_RUNNER "\"\""},
		{ENDPOINT_SCRIPT_RUN, "", SCRIPT("'timeout': 1"), "400 \"target\" is missing"},
		{ENDPOINT_SCRIPT_RUN, "", "{'target': 'n1'}", "400 \"script\" is missing"},
		{ENDPOINT_SCRIPT_RUN, "", SCRIPT("'target': 'n1', 'timeout': 0"),
		 "400 \"timeout\" must be 1 to 86400 seconds"},
		{ENDPOINT_SCRIPT_RUN, "", SCRIPT("'target': 'n1', 'timeout': 86401"),
		 "400 \"timeout\" must be 1 to 86400 seconds"},
		{ENDPOINT_SCRIPT_RUN, "", SCRIPT("'target': 'n1', 'timeout': '60'"),
		 "400 \"timeout\" must be a whole number without quotes"},
	};

	CHECK_PLANS(table);
}

/*
 * The status of a single-node cluster lists no addresses, so the node proxy has to resolve a target
 * address.
 */
TEST(script_on_single_node)
{
	json_t *status = parse_json("{'self': 'n1', 'quorate': true, 'mode': 'running', 'nodes': ["
				    "{'name': 'n1', 'links': []}], 'groups': [], 'resources': [],"
				    "'monitors': []}");

	check_plan(ENDPOINT_SCRIPT_RUN, "", SCRIPT("'target': '10.0.0.2'"), status,
		   "ScriptRun@10.0.0.2 {'script':'s','timeout_s':180}");
	check_plan(ENDPOINT_SCRIPT_RUN, "", SCRIPT("'target': '127.0.0.1'"), status,
		   "ScriptRun {'script':'s','timeout_s':180}");
	check_plan(ENDPOINT_SCRIPT_RUN, "", SCRIPT("'target': 'n2'"), status, NO_RUNNER "\"n2\"");
	json_decref(status);
}

TEST(call_timeouts)
{
	static const struct {
		struct route route;
		const char *body;
		uint64_t timeout_us;
	} table[] = {
		{{.endpoint = ENDPOINT_CLUSTER_STOP}, "{}", 20 * USEC_PER_SEC},
		{{.endpoint = ENDPOINT_SCRIPT_RUN}, SCRIPT("'target': 'n1'"), 210 * USEC_PER_SEC},
		{{.endpoint = ENDPOINT_SCRIPT_RUN},
		 SCRIPT("'target': 'n1', 'timeout': 1"),
		 31 * USEC_PER_SEC},
	};
	json_t *status = parse_json(healthy_status);

	for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
		json_t *body = parse_json(table[i].body);
		struct operate_plan plan;
		struct failure f;

		assert_int_equal(operate_build_plan(&table[i].route, body, status, &plan, &f), 0);
		assert_int_equal(plan.n, 1);
		assert_false(plan.any);
		assert_int_equal(plan.calls->timeout_us, table[i].timeout_us);
		operate_plan_cleanup(&plan);
		json_decref(body);
	}
	json_decref(status);
}

/* ---- all groups of a node ---- */

/* Returns the healthy status with `patch` applied to entry `i` of `list`. */
static json_t *make_patched_status(const char *list, size_t i, const char *patch)
{
	json_t *status = parse_json(healthy_status), *json = parse_json(patch);
	json_t *entry = list ? json_array_get(json_object_get(status, list), i) : status;

	assert_int_equal(json_object_update(entry, json), 0);
	json_decref(json);
	return status;
}

struct status_case {
	const char *list;
	size_t index;
	const char *patch;
	struct plan_case plan;
};

static void check_patched(const struct status_case *c)
{
	json_t *status = make_patched_status(c->list, c->index, c->patch);

	check_plan(c->plan.endpoint, c->plan.name, c->plan.body, status, c->plan.expected);
	json_decref(status);
}

static void check_all_patched(const struct status_case *table, size_t n)
{
	for (size_t i = 0; i < n; i++)
		check_patched(&table[i]);
}

#define CHECK_PATCHED(table) check_all_patched(table, sizeof(table) / sizeof *(table))

#define START(target) ENDPOINT_GROUPS_START, "", "{'target': '" target "'}"
#define STOP(target)  ENDPOINT_GROUPS_STOP, "", "{'target': '" target "'}"

#define GROUP_START(group, on) "GroupStart {'group':'" group "','idle':true,'node':'" on "'}"
#define GROUP_STOP(group, on)  "GroupStop {'group':'" group "','idle':true,'node':'" on "'}"

TEST(start_and_stop_all_groups)
{
	static const struct status_case table[] = {
		{"groups", 1, "{}", {START("n1"), GROUP_START("db", "n1")}},
		{"groups", 1, "{}", {START("n3"), ""}},
		{"groups", 1, "{}", {STOP("n1"), GROUP_STOP("web", "n1")}},
		{"groups", 1, "{}", {STOP("n3"), ""}},
		{"groups", 1, "{}", {START("n4"), "400 there is no node \"n4\""}},
		{"groups",
		 0,
		 "{'current': 'n2', 'owner': 'n2'}",
		 {STOP("n2"), GROUP_STOP("web", "n2") "; " GROUP_STOP("log", "n2")}},
		{"groups",
		 0,
		 "{'status': 'Offline', 'current': null, 'owner': null}",
		 {START("n1"), GROUP_START("web", "n1") "; " GROUP_START("db", "n1")}},
		/* A group that has failed on a node is retried only on that node. */
		{"groups",
		 2,
		 "{'status': 'Error'}",
		 {START("n2"), GROUP_START("db", "n2") "; " GROUP_START("log", "n2")}},
		{"groups", 2, "{'status': 'Error'}", {START("n3"), ""}},
		{NULL,
		 0,
		 "{'quorate': false}",
		 {STOP("n1"),
		  "409 no-quorum this node has no quorum, so it cannot determine which groups run "
		  "on \"n1\""}},
		{NULL,
		 0,
		 "{'groups': {}}",
		 {STOP("n1"), "500 the status reply from holdfastd contains no group list"}},
	};
	json_t *status = parse_json(healthy_status), *body = parse_json("{'target': 'n1'}");
	const struct route route = {.endpoint = ENDPOINT_GROUPS_STOP};
	struct operate_plan plan;
	struct failure f;

	CHECK_PATCHED(table);
	assert_int_equal(operate_build_plan(&route, body, status, &plan, &f), 0);
	assert_true(plan.any);
	/*
	 * The group's desired state is still online, so the daemon's reply "busy" must not count as
	 * a success.
	 */
	assert_false(plan.calls[0].already_requested);
	operate_plan_cleanup(&plan);
	assert_int_equal(json_object_set_new(json_array_get(json_object_get(status, "groups"), 0),
					     "target_state", json_string("offline")),
			 0);
	assert_int_equal(operate_build_plan(&route, body, status, &plan, &f), 0);
	assert_true(plan.calls[0].already_requested);
	operate_plan_cleanup(&plan);
	json_decref(body);
	json_decref(status);
}

/*
 * For most commands the API server need not fetch the status first, because the daemon itself
 * checks the named objects and any operations in progress.
 */
TEST(status_lists_needed_by_endpoint)
{
	static const struct {
		enum endpoint endpoint;
		const char *lists;
	} table[] = {
		{ENDPOINT_GROUP_MOVE, NULL},
		{ENDPOINT_CLUSTER_STOP, NULL},
		{ENDPOINT_GROUPS_STOP, "{'lists': ['nodes', 'groups']}"},
		{ENDPOINT_SCRIPT_RUN, "{'lists': ['nodes']}"},
	};

	for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
		const struct route route = {.endpoint = table[i].endpoint};
		json_t *needs = operate_build_status_query(&route);
		json_t *want = table[i].lists ? parse_json(table[i].lists) : NULL;

		if (want)
			assert_true(json_equal(needs, want));
		else
			assert_null(needs);
		json_decref(needs);
		json_decref(want);
	}
}

/* ---- request bodies ---- */

/*
 * Checks the result of parsing a request body. An error text comes from jansson, so only the
 * expected prefix is compared.
 */
static void check_body(const char *body, size_t n, const char *expected)
{
	char *text = NULL, failed[TEXT_SIZE];
	json_t *json = NULL;
	struct failure f = {0};
	int r = operate_parse_body(body, n, &json, &f);

	if (r == 0)
		text = json_dumps(json, JSON_COMPACT | JSON_SORT_KEYS);
	else
		format_failure(&f, failed);
	if (r == 0 ? strcmp(text, expected) != 0 : strncmp(failed, expected, strlen(expected)) != 0)
		fail_msg("%s\n  expected: %s\n  is:       %s", body, expected,
			 r == 0 ? text : failed);
	free(text);
	json_decref(json);
}

#define NO_JSON "400 the request body is not valid JSON: line "

TEST(request_body_parsing)
{
	static const struct {
		const char *body, *expected;
	} table[] = {
		{"", "{}"},
		{" \r\n\t", "{}"},
		{"{}", "{}"},
		{"{ \"target\" : \"server1\" }", "{\"target\":\"server1\"}"},
		{"{\"a\":\"\\u00e9\\n\"}", "{\"a\":\"\u00e9\\n\"}"},
		{"[]", "400 the request body is not a JSON object"},
		{"target=n1", NO_JSON "1, column "},
		{"{\"a\":1,\n\"a\":2}", NO_JSON "2, column "},
		{"{\"a\":1} x", NO_JSON "1, column "},
		{"{\"a\":\"\xff\"}", NO_JSON "1, column "},
		{"{\"a\":\"\\u0000\"}", NO_JSON "1, column "},
	};

	for (size_t i = 0; i < sizeof table / sizeof *table; i++)
		check_body(table[i].body, strlen(table[i].body), table[i].expected);
	check_body("{}\0", 3, NO_JSON "1, column ");
}

TEST(unescaped_backslashes_are_accepted)
{
	static const struct {
		const char *body, *expected;
	} table[] = {
		/*
		 * If one backslash is not a valid escape, all backslashes in the string are
		 * literal. Below, "\\" is one backslash.
		 */
		{"{\"a\":\"C:\\tmp\\script.log\"}", "{\"a\":\"C:\\\\tmp\\\\script.log\"}"},
		{"{\"a\":\"\\\\host\\share\\x\"}", "{\"a\":\"\\\\\\\\host\\\\share\\\\x\"}"},
		{"{\"a\":\"C:\\users\\new\"}", "{\"a\":\"C:\\\\users\\\\new\"}"},
		/* All backslashes are valid escapes. */
		{"{\"a\":\"C:\\\\tmp\\\\x\"}", "{\"a\":\"C:\\\\tmp\\\\x\"}"},
		{"{\"a\":\"C:\\tmp\"}", "{\"a\":\"C:\\tmp\"}"},
		/* The end of a string is still determined by the JSON rules. */
		{"{\"a\":\"x\\\",\\s\",\"b\":1}", "{\"a\":\"x\\\",\\\\s\",\"b\":1}"},
		{"{\"a\":\"\\s\\\\\",\"b\":1}", "{\"a\":\"\\\\s\\\\\\\\\",\"b\":1}"},
		{"{\"a\":\"C:\\s\\\"}", NO_JSON "1, column "},
		{"{\"a\":\\s}", NO_JSON "1, column "},
	};

	for (size_t i = 0; i < sizeof table / sizeof *table; i++)
		check_body(table[i].body, strlen(table[i].body), table[i].expected);
}

/* The example request from the API guide, byte for byte. */
TEST(example_of_guide)
{
	static const char text[] =
		"{ \"script\" : \"script.bat\", \"target\" : \"10.0.0.2\", \"timeout\" : 60, "
		"\"logdir\" : \"C:\\tmp\\script.log\" }";
	const struct route route = {.endpoint = ENDPOINT_SCRIPT_RUN};
	json_t *status = parse_json(healthy_status), *body = NULL;
	char plan[TEXT_SIZE];
	struct failure f;

	assert_int_equal(operate_parse_body(text, strlen(text), &body, &f), 0);
	plan_and_format(&route, body, status, plan);
	assert_string_equal(
		plan,
		"ScriptRun@n2 {'log':'/tmp/script.log','script':'script.bat','timeout_s':60}");
	json_decref(body);
	json_decref(status);
}

TEST(deeply_nested_body_is_rejected)
{
	static char text[OPERATE_BODY_MAX];
	json_t *body = NULL;
	struct failure f;

	memset(text, '[', sizeof text);
	assert_int_equal(operate_parse_body(text, sizeof text, &body, &f), -EINVAL);
	assert_int_equal(f.kind, FAILURE_URL);
	assert_null(body);
}

/* ---- replies from the daemon ---- */

TEST(agent_errors_map_to_http_errors)
{
	static const struct {
		const char *error, *parameters, *expected;
	} table[] = {
		{"io.holdfast.Agent.Refused", "{'outcome': 'no-quorum', 'message': 'group web: x'}",
		 "409 no-quorum group web: x"},
		{"io.holdfast.Agent.Refused", "{'outcome': 'no-quorum'}",
		 "500 holdfastd refused the command without giving a reason"},
		{"io.holdfast.Agent.NoSuchGroup", "{'group': 'web'}",
		 "400 there is no group \"web\""},
		{"io.holdfast.Agent.NoSuchNode", "{'node': 'n4'}", "400 there is no node \"n4\""},
		{"io.holdfast.Agent.NoSuchResource", "{'resource': 'ip'}",
		 "400 there is no resource \"ip\""},
		{"io.holdfast.Agent.NoSuchMonitor", "{'monitor': 'm'}",
		 "400 there is no monitor \"m\""},
		{"io.holdfast.Agent.NoSuchEvent", "{'number': 5}", "400 there is no event 5"},
		{"org.varlink.service.InvalidParameter", "{'parameter': 'script'}",
		 "400 \"script\" is not valid"},
		{"org.varlink.service.InvalidParameter", "{'parameter': 'log'}",
		 "400 \"logdir\" is not valid"},
		{"io.holdfast.Agent.PermissionDenied", "{'needs': 'operate', 'group': 'ops'}",
		 "500 holdfastd does not accept commands from the API server. Its user must be "
		 "in the group \"ops\" (agent.operate_group)"},
		{"io.holdfast.Agent.PermissionDenied", "{'needs': 'view', 'group': 'all'}",
		 "500 holdfastd does not accept commands from the API server. Its user must be "
		 "in the group \"all\" (agent.view_group)"},
		{"io.holdfast.Agent.PermissionDenied", "{'needs': 'operate', 'group': null}",
		 "500 holdfastd does not accept commands from the API server. Its user must be "
		 "in the group \"holdfast\" (agent.operate_group)"},
		{"io.holdfast.Agent.Busy", "{}",
		 "500 the API server has too many connections to holdfastd"},
		{"org.varlink.service.MethodNotFound", "{}",
		 "500 no-method holdfastd answered with the error "
		 "org.varlink.service.MethodNotFound"},
	};

	for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
		json_t *parameters = parse_json(table[i].parameters);
		char text[TEXT_SIZE];
		struct failure f;

		assert_int_equal(operate_translate_error(table[i].error, parameters, &f), -EINVAL);
		format_failure(&f, text);
		assert_string_equal(text, table[i].expected);
		json_decref(parameters);
	}
}

/* Several kinds of failure share the HTTP status 500. */
TEST(agent_errors_map_to_failure_kinds)
{
	struct failure f;

	(void)operate_translate_error("io.holdfast.Agent.Busy", NULL, &f);
	assert_int_equal(f.kind, FAILURE_SENDING);
	(void)operate_translate_error("io.holdfast.Agent.PermissionDenied", NULL, &f);
	assert_int_equal(f.kind, FAILURE_PROCESSING);
	(void)operate_translate_error("", NULL, &f);
	assert_int_equal(f.kind, FAILURE_ANALYZING);
}

TEST(script_results)
{
	static const struct {
		const char *reply, *expected; /* expected is NULL for success */
	} table[] = {
		{"{'exit_code': 0, 'timed_out': false}", NULL},
		{"{'exit_code': 3, 'timed_out': false}",
		 "409 failed the script failed: exit code 3"},
		{"{'exit_code': 137, 'timed_out': true}",
		 "409 timeout the script timed out and was killed"},
		{"{'exit_code': 0, 'timed_out': true}",
		 "409 timeout the script timed out and was killed"},
		{"{'exit_code': '0'}", "500 holdfastd did not report the exit code of the script"},
	};

	for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
		json_t *reply = parse_json(table[i].reply);
		char text[TEXT_SIZE];
		struct failure f;
		int r = operate_check_script_reply(reply, &f);

		assert_int_equal(r, table[i].expected ? -EINVAL : 0);
		if (r < 0) {
			format_failure(&f, text);
			assert_string_equal(text, table[i].expected);
		}
		json_decref(reply);
	}
}

/* For a POST, the message holds the specific reason, because clients show it to the user. */
TEST(result_object_format)
{
	static const struct {
		enum failure_kind kind;
		const char *detail;
		bool post;
		const char *result;
	} cases[] = {
		{FAILURE_NONE, "", true, "{'code': 0, 'message': ''}"},
		{FAILURE_URL, "there is no group", true,
		 "{'code': 400, 'message': 'there is no group'}"},
		{FAILURE_URL, "there is no group", false,
		 "{'code': 400, 'message': 'The requested URL has an error.', 'detail': 'there is "
		 "no group'}"},
		{FAILURE_LOGIN, "", true, "{'code': 401, 'message': 'Authentication failed.'}"},
		{FAILURE_REFUSED, "it is stopped", true,
		 "{'code': 409, 'message': 'it is stopped'}"},
		{FAILURE_REFUSED, "it is stopped", false,
		 "{'code': 409, 'message': 'it is stopped'}"},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct failure f = {.kind = cases[i].kind};
		json_t *result, *expected = parse_json(cases[i].result);

		(void)snprintf(f.detail, sizeof f.detail, "%s", cases[i].detail);
		result = failure_to_result_json(&f, cases[i].post);
		if (!json_equal(result, expected))
			fail_msg("case %zu: %s", i, json_dumps(result, 0));
		json_decref(result);
		json_decref(expected);
	}
}
