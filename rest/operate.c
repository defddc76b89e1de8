/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Translates a POST request into calls to the agent (CLUSTERPRO API guide, chapters 3.6 to 3.11).
 */
#include "rest/operate.h"

#include "rest/node_name.h"
#include "include/cluster.h"
#include "include/status.h"
#include "lib/util/parse.h"
#include "lib/util/time.h"
#include "lib/util/utf8.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

/* ---- Parsing the POST body, whatever its content type (curl labels JSON as form data) ---- */

static bool is_json_escape(const char *s, size_t n)
{
	if (n < 2 || !strchr("\"\\/bfnrtu", s[1]) || s[1] == '\0')
		return false;
	for (size_t i = 2; s[1] == 'u' && i < 6; i++)
		if (i >= n || !isxdigit((unsigned char)s[i]))
			return false;
	return true;
}

/*
 * Repairs JSON text that contains unescaped Windows paths such as "C:\tmp\script.log", which users
 * copy from the API guide. If any backslash starts an invalid escape, this returns a copy with
 * every backslash doubled. Only \" is left alone, so that strings still end in the same place.
 * Returns NULL if all escapes are valid or if out of memory.
 */
static char *escape_literal_backslashes(const char *text, size_t n, size_t *ret_n)
{
	char *copy = malloc(2 * n + 1);
	bool has_invalid_escape = false;
	size_t k = 0;

	for (size_t i = 0; copy && i < n; i++) {
		copy[k++] = text[i];
		if (text[i] != '\\')
			continue;
		has_invalid_escape |= !is_json_escape(text + i, n - i);
		if (i + 1 < n && text[i + 1] == '"') {
			copy[k++] = text[++i];
			continue;
		}
		copy[k++] = '\\';
		/* Consume both backslashes, so that a following quote is not treated as escaped. */
		if (i + 1 < n && text[i + 1] == '\\') {
			copy[k++] = text[++i];
			copy[k++] = '\\';
		}
	}
	if (copy && has_invalid_escape) {
		*ret_n = k;
		return copy;
	}
	free(copy);
	return NULL;
}

static bool is_blank(const char *text, size_t n)
{
	while (n > 0 && isspace((unsigned char)text[n - 1]))
		n--;
	return n == 0;
}

/* Deeply nested input needs no check here, because jansson limits the nesting depth to 2048. */
int operate_parse_body(const char *text, size_t n, json_t **ret, struct failure *f)
{
	_cleanup_free_ char *literal = NULL;
	json_error_t error = {0}, again;
	json_t *body;
	size_t n_literal;

	if (is_blank(text, n)) {
		*ret = json_object();
		return *ret ? 0 : -ENOMEM;
	}
	body = json_loadb(text, n, JSON_REJECT_DUPLICATES, &error);
	if (!body)
		literal = escape_literal_backslashes(text, n, &n_literal);
	if (literal)
		body = json_loadb(literal, n_literal, JSON_REJECT_DUPLICATES, &again);
	if (!body)
		return failure_set(f, FAILURE_URL,
				   "the request body is not valid JSON: line %d, column %d: %s",
				   error.line, error.column, error.text);
	if (json_is_object(body)) {
		*ret = body;
		return 0;
	}
	json_decref(body);
	return failure_set(f, FAILURE_URL, "the request body is not a JSON object");
}

#define COMMAND_US	(20 * USEC_PER_SEC)
#define SCRIPT_S	180   /* Default script timeout in seconds, according to the API guide. */
#define SCRIPT_MAX_S	86400 /* Longest script timeout that the agent accepts, in seconds. */
#define SCRIPT_GRACE_US (30 * USEC_PER_SEC)
#define RESTART_US	(620 * USEC_PER_SEC) /* The agent waits up to 5 minutes for each step. */
#define FENCING_US	(300 * USEC_PER_SEC)

/* ---- parameters ---- */

struct parameter {
	const char *name;
	json_type type; /* JSON_STRING, JSON_INTEGER, or JSON_TRUE for any boolean. */
	bool needed;
};

static const struct parameter no_parameters[] = {{0}};
static const struct parameter target_required[] = {{"target", JSON_STRING, true}, {0}};
static const struct parameter target_optional[] = {{"target", JSON_STRING, false}, {0}};
static const struct parameter move_parameters[] = {
	{"target", JSON_STRING, false}, {"force", JSON_TRUE, false}, {0}};
static const struct parameter force_optional[] = {{"force", JSON_TRUE, false}, {0}};
static const struct parameter ratio_parameters[] = {
	{"ratio", JSON_INTEGER, true}, {"time", JSON_STRING, false}, {0}};
static const struct parameter script_parameters[] = {{"script", JSON_STRING, true},
						     {"target", JSON_STRING, true},
						     {"timeout", JSON_INTEGER, false},
						     {"logdir", JSON_STRING, false},
						     {0}};

/* Returns a parameter from the request body, or NULL if it is absent or JSON null. */
static const json_t *get_parameter(const json_t *body, const char *name)
{
	const json_t *value = json_object_get(body, name);

	return json_is_null(value) ? NULL : value;
}

static const char *describe_json_type(json_type type)
{
	return type == JSON_STRING ? "a string"
	       : type == JSON_TRUE ? "true or false"
				   : "a whole number without quotes";
}

static int check_parameters(const struct parameter *known, const json_t *body, struct failure *f)
{
	const struct parameter *p;
	const char *key;
	const json_t *value;

	json_object_foreach ((json_t *)body, key, value) {
		for (p = known; p->name && strcmp(p->name, key) != 0; p++)
			;
		if (!p->name)
			return failure_set(f, FAILURE_URL,
					   "this endpoint does not accept the parameter \"%s\"",
					   key);
		if (!json_is_null(value) && json_typeof(value) != p->type &&
		    !(json_is_false(value) && p->type == JSON_TRUE))
			return failure_set(f, FAILURE_URL, "\"%s\" must be %s", key,
					   describe_json_type(p->type));
	}
	for (p = known; p->name; p++)
		if (p->needed && !get_parameter(body, p->name))
			return failure_set(f, FAILURE_URL, "\"%s\" is missing", p->name);
	return 0;
}

/* ---- plans ---- */

struct plan_input {
	const struct operation *operation;
	const struct route *route;
	const json_t *body, *status;
	const char *target; /* Node name from the request's "target" parameter, or NULL. */
	struct failure *f;
};

struct operation {
	const char *method;
	const struct parameter *parameters;
	int (*plan)(const struct plan_input *a, struct operate_plan *plan);
	const char *object; /* Type of the object named in the path, or NULL. */
	bool idle; /* The operation is rejected while another one on the object is in progress. */
};

/*
 * Appends a call to the plan. Takes ownership of `parameters`. Returns -ENOMEM if `parameters` is
 * NULL, which indicates a failed allocation.
 */
static int add_call_to_plan(struct operate_plan *plan, const char *method, json_t *parameters)
{
	struct operate_call *calls =
		parameters ? reallocarray(plan->calls, plan->n + 1, sizeof *calls) : NULL;

	if (!calls) {
		json_decref(parameters);
		return -ENOMEM;
	}
	plan->calls = calls;
	calls[plan->n++] = (struct operate_call){
		.method = method, .parameters = parameters, .timeout_us = COMMAND_US};
	return 0;
}

/*
 * Plans an operation that maps to a single call. The agent itself checks whether the object exists
 * and whether the command is possible now.
 */
static int plan_single_command(const struct plan_input *a, struct operate_plan *plan)
{
	json_t *parameters = json_pack("{s:s*}", "node", a->target);

	if (a->operation->object)
		(void)json_object_set_new(parameters, a->operation->object,
					  json_string(a->route->name));
	if (json_is_true(get_parameter(a->body, "force")))
		(void)json_object_set_new(parameters, "force", json_true());
	if (a->operation->idle)
		(void)json_object_set_new(parameters, "idle", json_true());
	return add_call_to_plan(plan, a->operation->method, parameters);
}

/*
 * Plans a fence command. It runs on the node that received the request, with a long timeout because
 * fence devices may be slow.
 */
static int plan_fence_command(const struct plan_input *a, struct operate_plan *plan)
{
	int r = add_call_to_plan(plan, a->operation->method,
				 json_pack("{s:s}", a->operation->object, a->route->name));

	if (r >= 0)
		plan->calls->timeout_us = FENCING_US;
	return r;
}

static int plan_restart(const struct plan_input *a, struct operate_plan *plan)
{
	int r = plan_single_command(a, plan);

	if (r >= 0)
		plan->calls->timeout_us = RESTART_US;
	return r;
}

static int plan_timeout_ratio(const struct plan_input *a, struct operate_plan *plan)
{
	json_int_t ratio = json_integer_value(get_parameter(a->body, "ratio"));
	const char *time = json_string_value(get_parameter(a->body, "time"));
	size_t digits = time ? strspn(time, "0123456789") : 0;
	uint64_t us;

	if (ratio < 1 || ratio > RATIO_MAX)
		return failure_set(a->f, FAILURE_URL, "\"ratio\" must be 1 to %d", RATIO_MAX);
	if (ratio == 1 && time)
		return failure_set(a->f, FAILURE_URL,
				   "\"time\" cannot be given with ratio 1, which resets the "
				   "timeouts");
	if (ratio == 1)
		return add_call_to_plan(plan, "RatioReset", json_object());
	if (!time)
		return failure_set(a->f, FAILURE_URL,
				   "\"time\" is missing: specify a duration such as 3h");
	if (!digits || !time[digits] || !strchr("mhd", time[digits]) || time[digits + 1] ||
	    parse_duration_us(time, &us) < 0 || us == 0 || us > RATIO_TIME_MAX_US)
		return failure_set(
			a->f, FAILURE_URL,
			"\"time\" must be a whole number followed by m, h or d (such as 3h), "
			"between 1m and 30d");
	return add_call_to_plan(plan, a->operation->method,
				json_pack("{s:I, s:I}", "ratio", ratio, "time_us", (json_int_t)us));
}

/* ---- Starting or stopping all groups on a node ---- */

static bool can_group_start_on(const json_t *group, const char *server)
{
	/* A group that has failed on this node stays assigned to it, and may be retried. */
	if (*field_get_string(group, "current") &&
	    (!field_equals(group, "current", server) || !field_equals(group, "status", "Error")))
		return false;
	return string_array_contains(field_get_array(group, "nodes"), server);
}

static int plan_start_or_stop_of_node_groups(const struct plan_input *a, struct operate_plan *plan)
{
	bool start = a->route->endpoint == ENDPOINT_GROUPS_START;
	const json_t *group;
	int r = 0;

	if (!field_get_array(a->status, "groups"))
		return failure_set(a->f, FAILURE_ANALYZING,
				   "the status reply from holdfastd contains no group list");
	if (!field_find_by_name(a->status, "nodes", a->target))
		return failure_set(a->f, FAILURE_URL, "there is no node \"%s\"", a->target);
	if (!field_get_bool(a->status, "quorate")) {
		(void)failure_set(
			a->f, FAILURE_REFUSED,
			"this node has no quorum, so it cannot determine which groups run on "
			"\"%s\"",
			a->target);
		(void)snprintf(a->f->reason, sizeof a->f->reason, "no-quorum");
		return -EINVAL;
	}
	plan->any = true;
	field_each (group, a->status, "groups") {
		if (r < 0 || (start ? !can_group_start_on(group, a->target)
				    : !field_equals(group, "current", a->target)))
			continue;
		r = add_call_to_plan(plan, a->operation->method,
				     json_pack("{s:s, s:s, s:b}", "group",
					       field_get_string(group, "name"), "node", a->target,
					       "idle", 1));
		if (r >= 0)
			plan->calls[plan->n - 1].already_requested =
				field_equals(group, "target_state", start ? "online" : "offline");
	}
	return r;
}

/* ---- Injected monitor failures ("dummy failures" in the API guide) ---- */

/* Plans the start or end of an injected failure of one monitor. An empty target means all nodes. */
static int plan_test_failure_of_one_monitor(const struct plan_input *a, struct operate_plan *plan)
{
	struct plan_input input = *a;

	if (a->target && !*a->target)
		input.target = NULL;
	return plan_single_command(&input, plan);
}

/* Plans the start or end of an injected failure of all monitors that are configured on the node. */
static int plan_test_failure_of_node_monitors(const struct plan_input *a, struct operate_plan *plan)
{
	const char *name = rest_match_node(a->status, a->route->name);
	const json_t *monitor;
	int r = 0;

	if (!field_find_by_name(a->status, "nodes", name))
		return failure_set(a->f, FAILURE_URL, "there is no node \"%s\"", name);
	plan->any = true;
	field_each (monitor, a->status, "monitors") {
		const json_t *nodes = field_get_array(monitor, "configured_nodes");

		if (r >= 0 && (!nodes || string_array_contains(nodes, name)))
			r = add_call_to_plan(plan, a->operation->method,
					     json_pack("{s:s, s:s}", "monitor",
						       field_get_string(monitor, "name"), "node",
						       name));
	}
	return r;
}

/* ---- scripts ---- */

static bool parse_ip_address(const char *text, struct in6_addr *ret)
{
	/* An IPv4 address is stored in its IPv4-mapped form, ::ffff:a.b.c.d. */
	struct in6_addr v6 = {.s6_addr = {[10] = 0xff, [11] = 0xff}};

	if (inet_pton(AF_INET, text, &v6.s6_addr[12]) != 1 && inet_pton(AF_INET6, text, &v6) != 1)
		return false;
	*ret = v6;
	return true;
}

static bool is_loopback(const struct in6_addr *a)
{
	return IN6_IS_ADDR_LOOPBACK(a) || (IN6_IS_ADDR_V4MAPPED(a) && a->s6_addr[12] == 127);
}

static bool link_has_address(const json_t *link, const char *key, const struct in6_addr *address)
{
	struct in6_addr other;

	return parse_ip_address(field_get_string(link, key), &other) &&
	       memcmp(&other, address, sizeof other) == 0;
}

/*
 * Returns the name of the node that has this heartbeat address, or NULL. The local node's addresses
 * are found in the link entries of its peers.
 */
static const char *find_node_by_address(const json_t *status, const struct in6_addr *address)
{
	const json_t *server, *link;

	field_each (server, status, "nodes")
		field_each (link, server, "links") {
			if (link_has_address(link, "peer_address", address))
				return field_get_string(server, "name");
			if (link_has_address(link, "address", address))
				return field_get_string(status, "self");
		}
	return NULL;
}

/* Determines the node whose agent runs the script. */
static int find_script_node(const struct plan_input *a, char ret[OPERATE_SERVER_SIZE])
{
	const char *target = a->target, *name = target;
	struct in6_addr address;

	if (!field_find_by_name(a->status, "nodes", target)) {
		if (!parse_ip_address(target, &address))
			name = NULL;
		else if (is_loopback(&address))
			name = field_get_string(a->status, "self");
		else if (json_array_size(field_get_array(a->status, "nodes")) > 1)
			name = find_node_by_address(a->status, &address);
		/*
		 * The status of a single-node cluster lists no addresses. In that case pass the
		 * address on unchanged; the TLS proxy resolves it from the configuration.
		 */
	}
	if (!name || strlen(name) >= OPERATE_SERVER_SIZE)
		return failure_set(a->f, FAILURE_URL, "no node has the name or address \"%.64s\"",
				   target);
	(void)snprintf(ret, OPERATE_SERVER_SIZE, "%s",
		       field_equals(a->status, "self", name) ? "" : name);
	return 0;
}

/*
 * Validates the "logdir" parameter and copies it to `ret`. A Windows path such as C:\tmp\script.log
 * from the API guide is mapped to /tmp/script.log.
 */
static int parse_log_path(const struct plan_input *a, char ret[PATH_MAX])
{
	const char *path = json_string_value(get_parameter(a->body, "logdir"));
	bool windows = path && isalpha((unsigned char)*path) && path[1] == ':' &&
		       (path[2] == '\\' || path[2] == '/');
	size_t size, n = 0;

	*ret = '\0';
	if (!path)
		return 0;
	if (windows)
		path += 2;
	else if (*path != '/')
		return failure_set(
			a->f, FAILURE_URL,
			"\"logdir\" must be the full path of a file, such as /tmp/script.log");
	size = strlen(path);
	if (size >= PATH_MAX)
		return failure_set(a->f, FAILURE_URL, "\"logdir\" is too long");
	while (n < size) {
		size_t k = utf8_printable_length(path + n, size - n);

		if (k == 0)
			return failure_set(
				a->f, FAILURE_URL,
				"\"logdir\" contains a control character. In JSON, a backslash "
				"must be written as \\\\");
		memcpy(ret + n, path + n, k);
		if (windows && path[n] == '\\')
			ret[n] = '/';
		n += k;
	}
	ret[n] = '\0';
	return 0;
}

static int plan_script_run(const struct plan_input *a, struct operate_plan *plan)
{
	const json_t *timeout = get_parameter(a->body, "timeout");
	json_int_t timeout_s = timeout ? json_integer_value(timeout) : SCRIPT_S;
	char server[OPERATE_SERVER_SIZE], log[PATH_MAX];
	int r;

	if (timeout_s < 1 || timeout_s > SCRIPT_MAX_S)
		return failure_set(a->f, FAILURE_URL, "\"timeout\" must be 1 to %d seconds",
				   SCRIPT_MAX_S);
	r = find_script_node(a, server);
	if (r >= 0)
		r = parse_log_path(a, log);
	if (r < 0)
		return r;
	r = add_call_to_plan(plan, a->operation->method,
			     json_pack("{s:O, s:I, s:s*}", "script",
				       get_parameter(a->body, "script"), "timeout_s", timeout_s,
				       "log", *log ? log : NULL));
	if (r < 0)
		return r;
	memcpy(plan->calls->server, server, sizeof server);
	plan->calls->timeout_us = (uint64_t)timeout_s * USEC_PER_SEC + SCRIPT_GRACE_US;
	return 0;
}

/* ---- The table of operations ---- */

static const struct operation operations[ENDPOINT_COUNT_] = {
	[ENDPOINT_CLUSTER_START] = {"ClusterStart", no_parameters, plan_single_command, NULL, true},
	[ENDPOINT_CLUSTER_STOP] = {"ClusterStop", no_parameters, plan_single_command, NULL, true},
	[ENDPOINT_CLUSTER_REBOOT] = {"ClusterReboot", no_parameters, plan_single_command, NULL,
				     true},
	[ENDPOINT_CLUSTER_SHUTDOWN] = {"ClusterShutdown", no_parameters, plan_single_command, NULL,
				       true},
	[ENDPOINT_CLUSTER_SUSPEND] = {"ClusterMaintenanceOn", no_parameters, plan_single_command,
				      NULL, false},
	[ENDPOINT_CLUSTER_RESUME] = {"ClusterMaintenanceOff", no_parameters, plan_single_command,
				     NULL, false},
	[ENDPOINT_RATIO_SET] = {"RatioSet", ratio_parameters, plan_timeout_ratio, NULL, false},
	[ENDPOINT_RATIO_RESET] = {"RatioReset", no_parameters, plan_single_command, NULL, false},
	[ENDPOINT_SERVER_START] = {"NodeStart", no_parameters, plan_single_command, "node", true},
	[ENDPOINT_SERVER_STOP] = {"NodeStop", force_optional, plan_single_command, "node", true},
	[ENDPOINT_SERVER_REBOOT] = {"NodeReboot", force_optional, plan_single_command, "node",
				    true},
	[ENDPOINT_SERVER_SHUTDOWN] = {"NodeShutdown", force_optional, plan_single_command, "node",
				      true},
	[ENDPOINT_GROUPS_START] = {"GroupStart", target_required, plan_start_or_stop_of_node_groups,
				   NULL, true},
	[ENDPOINT_GROUPS_STOP] = {"GroupStop", target_required, plan_start_or_stop_of_node_groups,
				  NULL, true},
	[ENDPOINT_GROUP_START] = {"GroupStart", target_required, plan_single_command, "group",
				  true},
	[ENDPOINT_GROUP_STOP] = {"GroupStop", target_optional, plan_single_command, "group", true},
	[ENDPOINT_GROUP_MOVE] = {"GroupMove", move_parameters, plan_single_command, "group", true},
	[ENDPOINT_RESOURCE_START] = {"ResourceStart", target_required, plan_single_command,
				     "resource", true},
	[ENDPOINT_RESOURCE_STOP] = {"ResourceStop", no_parameters, plan_single_command, "resource",
				    true},
	[ENDPOINT_MONITOR_RESUME] = {"MonitorResume", target_required, plan_single_command,
				     "monitor", false},
	[ENDPOINT_MONITOR_SUSPEND] = {"MonitorSuspend", target_required, plan_single_command,
				      "monitor", false},
	[ENDPOINT_MONITOR_FAIL] = {"MonitorFail", target_required, plan_test_failure_of_one_monitor,
				   "monitor", false},
	[ENDPOINT_MONITOR_UNFAIL] = {"MonitorUnfail", target_required,
				     plan_test_failure_of_one_monitor, "monitor", false},
	[ENDPOINT_SERVER_FAIL] = {"MonitorFail", no_parameters, plan_test_failure_of_node_monitors,
				  NULL, false},
	[ENDPOINT_SERVER_UNFAIL] = {"MonitorUnfail", no_parameters,
				    plan_test_failure_of_node_monitors, NULL, false},
	[ENDPOINT_SERVER_STANDBY] = {"NodeStandby", force_optional, plan_single_command, "node",
				     false},
	[ENDPOINT_SERVER_UNSTANDBY] = {"NodeUnstandby", no_parameters, plan_single_command, "node",
				       false},
	[ENDPOINT_SERVER_SUSPEND] = {"NodeMaintenanceOn", no_parameters, plan_single_command,
				     "node", false},
	[ENDPOINT_SERVER_RESUME] = {"NodeMaintenanceOff", no_parameters, plan_single_command,
				    "node", false},
	[ENDPOINT_GROUP_RESTART] = {"GroupRestart", no_parameters, plan_restart, "group", false},
	[ENDPOINT_GROUP_SUSPEND] = {"GroupMaintenanceOn", no_parameters, plan_single_command,
				    "group", false},
	[ENDPOINT_GROUP_RESUME] = {"GroupMaintenanceOff", no_parameters, plan_single_command,
				   "group", false},
	[ENDPOINT_SCRIPT_RUN] = {"ScriptRun", script_parameters, plan_script_run, NULL, false},
	[ENDPOINT_FENCE_TEST] = {"FenceTest", no_parameters, plan_fence_command, "node", false},
	[ENDPOINT_FENCE_OFF] = {"FenceOff", no_parameters, plan_fence_command, "node", false},
	[ENDPOINT_FENCE_CONFIRM] = {"FenceConfirm", no_parameters, plan_fence_command, "node",
				    false},
};

json_t *operate_build_status_query(const struct route *route)
{
	if (operations[route->endpoint].plan == plan_start_or_stop_of_node_groups)
		return json_pack("{s:[s, s]}", "lists", "nodes", "groups");
	if (operations[route->endpoint].plan == plan_test_failure_of_node_monitors)
		return json_pack("{s:[s, s]}", "lists", "nodes", "monitors");
	if (operations[route->endpoint].plan == plan_script_run)
		return json_pack("{s:[s]}", "lists", "nodes");
	return NULL;
}

int operate_build_plan(const struct route *route, const json_t *body, const json_t *status,
		       struct operate_plan *ret, struct failure *f)
{
	struct plan_input input = {
		.operation = &operations[route->endpoint],
		.route = route,
		.body = body,
		.status = status,
		.target = rest_match_node(status, json_string_value(get_parameter(body, "target"))),
		.f = f};
	struct operate_plan plan = {0};
	int r;

	if (!input.operation->plan)
		return failure_set(f, FAILURE_METHOD, "this endpoint does not accept commands");
	r = check_parameters(input.operation->parameters, body, f);
	if (r >= 0)
		r = input.operation->plan(&input, &plan);
	if (r < 0)
		operate_plan_cleanup(&plan);
	else
		*ret = plan;
	return r;
}

void operate_plan_cleanup(struct operate_plan *plan)
{
	for (size_t i = 0; i < plan->n; i++)
		json_decref(plan->calls[i].parameters);
	free(plan->calls);
	*plan = (struct operate_plan){0};
}

/* ---- Translating the agent's errors ---- */

#define AGENT	"io.holdfast.Agent."
#define VARLINK "org.varlink.service."

static int translate_refusal(const json_t *parameters, struct failure *f)
{
	const char *reason = field_get_string(parameters, "outcome");
	const char *message = field_get_string(parameters, "message");

	if (!*reason || !*message)
		return failure_set(f, FAILURE_ANALYZING,
				   "holdfastd refused the command without giving a reason");
	(void)failure_set(f, FAILURE_REFUSED, "%s", message);
	(void)snprintf(f->reason, sizeof f->reason, "%s", reason);
	return -EINVAL;
}

/* Translates the name of an agent method's parameter to the name that the API guide uses. */
static const char *to_api_parameter_name(const char *parameter)
{
	static const char *const names[][2] = {{"node", "target"},
					       {"log", "logdir"},
					       {"timeout_s", "timeout"},
					       {"time_us", "time"}};

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (strcmp(names[i][0], parameter) == 0)
			return names[i][1];
	return parameter;
}

static int translate_permission_error(const json_t *parameters, struct failure *f)
{
	bool view = strcmp(field_get_string(parameters, "needs"), "view") == 0;
	const char *group = field_get_string(parameters, "group");

	return failure_set(
		f, FAILURE_PROCESSING,
		"holdfastd does not accept commands from the API server. Its user must be in the "
		"group \"%s\" (agent.%s_group)",
		*group ? group : "holdfast", view ? "view" : "operate");
}

static const char *describe_pairing_key_error(const char *reason)
{
	static const char *const problems[][2] = {
		{"used", "the pairing key was already used: create a new one"},
		{"expired", "the pairing key is older than 24 hours: create a new one"},
		{"local",
		 "the pairing key was created by this cluster: use it on the other cluster"},
		{"other", "the pairing key is of the wrong type"}};

	for (size_t i = 0; i < sizeof problems / sizeof *problems; i++)
		if (strcmp(problems[i][0], reason) == 0)
			return problems[i][1];
	return "the pairing key is damaged, or was created by another program";
}

/*
 * Translates the agent's errors about volumes, sites and jobs into *f, and returns false for any
 * other error. These errors occur only in the compatibility APIs, which map f->reason to their own
 * error names.
 */
static bool translate_volume_error(const char *varlink_error, const json_t *parameters,
				   struct failure *f)
{
	static const struct {
		const char *error, *reason, *parameter, *before, *behind;
	} errors[] = {
		{AGENT "NoSuchVolume", "no-volume", "volume", "there is no volume ", ""},
		{AGENT "NoSuchSite", "no-site", "site", "there is no site ", ""},
		{AGENT "NoSuchJob", "no-job", "job", "there is no job ", ""},
		{AGENT "AlreadyPaired", "already-paired", "volume", "volume ",
		 " is already paired"},
		{AGENT "TooMany", "too-many", "limit", "there can be no more than ", ""},
	};
	const json_t *value;
	size_t i = 0;

	if (strcmp(varlink_error, AGENT "KeyRefused") == 0) {
		(void)failure_set(
			f, FAILURE_REFUSED, "%s",
			describe_pairing_key_error(field_get_string(parameters, "reason")));
		(void)snprintf(f->reason, sizeof f->reason, "key-refused");
		return true;
	}
	while (i < sizeof errors / sizeof *errors && strcmp(varlink_error, errors[i].error) != 0)
		i++;
	if (i == sizeof errors / sizeof *errors)
		return false;
	value = json_object_get(parameters, errors[i].parameter);
	if (json_is_integer(value))
		(void)failure_set(f, FAILURE_REFUSED, "%s%" JSON_INTEGER_FORMAT "%s",
				  errors[i].before, json_integer_value(value), errors[i].behind);
	else
		(void)failure_set(f, FAILURE_REFUSED, "%s%s%s", errors[i].before,
				  field_get_string(parameters, errors[i].parameter),
				  errors[i].behind);
	(void)snprintf(f->reason, sizeof f->reason, "%s", errors[i].reason);
	return true;
}

int operate_translate_error(const char *varlink_error, const json_t *parameters, struct failure *f)
{
	static const struct {
		const char *error, *parameter, *kind;
	} missing[] = {{AGENT "NoSuchGroup", "group", "group"},
		       {AGENT "NoSuchNode", "node", "node"},
		       {AGENT "NoSuchResource", "resource", "resource"},
		       {AGENT "NoSuchMonitor", "monitor", "monitor"}};

	for (size_t i = 0; i < sizeof missing / sizeof *missing; i++)
		if (strcmp(varlink_error, missing[i].error) == 0)
			return failure_set(f, FAILURE_URL, "there is no %s \"%s\"", missing[i].kind,
					   field_get_string(parameters, missing[i].parameter));
	if (translate_volume_error(varlink_error, parameters, f))
		return -EINVAL;
	if (strcmp(varlink_error, AGENT "NoSuchEvent") == 0)
		return failure_set(f, FAILURE_URL, "there is no event %" JSON_INTEGER_FORMAT,
				   json_integer_value(json_object_get(parameters, "number")));
	if (strcmp(varlink_error, AGENT "Refused") == 0)
		return translate_refusal(parameters, f);
	if (strcmp(varlink_error, AGENT "PermissionDenied") == 0)
		return translate_permission_error(parameters, f);
	if (strcmp(varlink_error, AGENT "Busy") == 0)
		return failure_set(f, FAILURE_SENDING,
				   "the API server has too many connections to holdfastd");
	if (strcmp(varlink_error, VARLINK "InvalidParameter") == 0)
		return failure_set(
			f, FAILURE_URL, "\"%s\" is not valid",
			to_api_parameter_name(field_get_string(parameters, "parameter")));
	(void)failure_set(f, FAILURE_ANALYZING, "holdfastd answered with the error %s",
			  varlink_error);
	if (strncmp(varlink_error, VARLINK "MethodNot", strlen(VARLINK "MethodNot")) == 0)
		(void)snprintf(f->reason, sizeof f->reason, "no-method");
	return -EINVAL;
}

int operate_check_fence_reply(const json_t *reply, struct failure *f)
{
	if (!field_equals(reply, "result", "failed"))
		return 0;
	(void)failure_set(f, FAILURE_REFUSED, "no fencing device confirmed the operation: %s",
			  field_get_string(reply, "text"));
	(void)snprintf(f->reason, sizeof f->reason, "failed");
	return -EINVAL;
}

int operate_check_restart_reply(const json_t *reply, struct failure *f)
{
	if (field_get_bool(reply, "done"))
		return 0;
	(void)failure_set(f, FAILURE_REFUSED, "%s", field_get_string(reply, "progress"));
	(void)snprintf(f->reason, sizeof f->reason, "failed");
	return -EINVAL;
}

int operate_check_script_reply(const json_t *reply, struct failure *f)
{
	const json_t *code = json_object_get(reply, "exit_code");
	bool timed_out = json_is_true(json_object_get(reply, "timed_out"));

	if (!json_is_integer(code))
		return failure_set(f, FAILURE_ANALYZING,
				   "holdfastd did not report the exit code of the script");
	if (json_integer_value(code) == 0 && !timed_out)
		return 0;
	if (timed_out)
		(void)failure_set(f, FAILURE_REFUSED, "the script timed out and was killed");
	else
		(void)failure_set(f, FAILURE_REFUSED,
				  "the script failed: exit code %" JSON_INTEGER_FORMAT,
				  json_integer_value(code));
	(void)snprintf(f->reason, sizeof f->reason, "%s", timed_out ? "timeout" : "failed");
	return -EINVAL;
}
