/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Builds the replies to GET requests from the agent's status, in the formats of chapters 3.1 to 3.5
 * and 3.12 of the CLUSTERPRO API guide.
 */
#include "rest/get_reply.h"

#include "include/status.h"
#include "lib/util/time.h"
#include "rest/node_name.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

/* The request being served, and the first required field that the status lacks. */
struct reply_builder {
	const struct route *route;
	unsigned int version;
	const json_t *status;
	const char *missing_field;
};

static void cleanup_json(json_t **json)
{
	json_decref(*json);
}

/* ---- reading the status ---- */

static json_t *require_field(struct reply_builder *builder, const json_t *object, const char *key,
			     json_type type)
{
	json_t *value = json_object_get(object, key);

	if (value && json_typeof(value) == type)
		return value;
	if (!builder->missing_field)
		builder->missing_field = key;
	return NULL;
}

static const char *require_string(struct reply_builder *builder, const json_t *object,
				  const char *key)
{
	const char *value = json_string_value(require_field(builder, object, key, JSON_STRING));

	return value ? value : "";
}

static json_int_t require_integer(struct reply_builder *builder, const json_t *object,
				  const char *key)
{
	return json_integer_value(require_field(builder, object, key, JSON_INTEGER));
}

/*
 * Returns the name of the node that runs the object, or the string "None", which clients expect if
 * it runs nowhere.
 */
static const char *get_running_node_name_or_none(struct reply_builder *builder,
						 const json_t *object)
{
	return json_is_null(json_object_get(object, "current"))
		       ? "None"
		       : require_string(builder, object, "current");
}

/* ---- Replies of the individual endpoints ---- */

static json_t *build_cluster_reply(struct reply_builder *builder, const json_t *status)
{
	const char *state = require_string(builder, status, "status");

	/* This API uses CLUSTERPRO's word for maintenance mode. */
	return json_pack("{s:s, s:s}", "name", require_string(builder, status, "cluster"), "status",
			 strcmp(state, "Maintenance") == 0 ? "Suspend" : state);
}

static json_t *build_timeout_ratio_reply(struct reply_builder *builder, const json_t *status)
{
	return json_pack("{s:I}", "toratio", require_integer(builder, status, "ratio"));
}

static json_t *build_resource_names(struct reply_builder *builder, const json_t *group)
{
	json_t *rows = json_array(), *name;

	(void)require_field(builder, group, "resources", JSON_ARRAY);
	field_each (name, group, "resources") {
		if (!json_is_string(name) && !builder->missing_field)
			builder->missing_field = "resources";
		(void)json_array_append_new(rows, json_pack("{s:O}", "name", name));
	}
	return rows;
}

/* Maps node names to the monitor's status, for the nodes that the status lists explicitly. */
static json_t *map_nodes_to_monitor_status(struct reply_builder *builder, const json_t *monitor)
{
	json_t *by_name = json_object();
	const json_t *on;

	(void)require_field(builder, monitor, "nodes", JSON_ARRAY);
	field_each (on, monitor, "nodes")
		(void)json_object_set(by_name, require_string(builder, on, "node"),
				      require_field(builder, on, "status", JSON_STRING));
	return by_name;
}

/*
 * Builds the object {"name", "status"} for one node. The strings are shared rather than copied,
 * because there may be 512 monitors on 32 nodes.
 */
static json_t *build_node_status_entry(json_t *name, json_t *status)
{
	json_t *row = json_object();

	(void)json_object_set_nocheck(row, "name", name);
	(void)json_object_set_nocheck(row, "status", status);
	return row;
}

/*
 * Lists a monitor's status on each of its nodes. The agent reports a default status in the field
 * "default_status" and lists only the nodes that differ from the default, but clients of this API
 * expect an entry for every node.
 */
static json_t *build_monitor_node_list(struct reply_builder *builder, const json_t *monitor)
{
	_cleanup_(cleanup_json) json_t *by_node = map_nodes_to_monitor_status(builder, monitor);
	json_t *elsewhere = require_field(builder, monitor, "default_status", JSON_STRING);
	bool all = json_is_null(json_object_get(monitor, "configured_nodes"));
	const json_t *nodes = all ? require_field(builder, builder->status, "nodes", JSON_ARRAY)
				  : require_field(builder, monitor, "configured_nodes", JSON_ARRAY);
	json_t *rows = json_array();

	for (size_t i = 0; i < json_array_size(nodes); i++) {
		json_t *name = json_array_get(nodes, i), *status;

		if (all && !json_is_true(json_object_get(name, "can_host")))
			continue;
		if (all)
			name = json_object_get(name, "name");
		if (!json_is_string(name)) {
			builder->missing_field = "configured_nodes";
			break;
		}
		status = json_object_get(by_node, json_string_value(name));
		(void)json_array_append_new(
			rows, build_node_status_entry(name, status ? status : elsewhere));
	}
	return rows;
}

/* Translates a monitor type to its CLUSTERPRO name, which clients of this API expect. */
static const char *to_clusterpro_monitor_type(const char *type)
{
	static const struct {
		const char *ours, *theirs;
	} types[] = {{"fip", "fipw"},	     {"ping", "ipw"},	      {"link", "miiw"},
		     {"script", "genw"},     {"pid", "pidw"},	      {"process", "psw"},
		     {"userspace", "userw"}, {"systemd", "systemdw"}, {"tcp", "tcpw"},
		     {"http", "httpw"},	     {"disk", "diskw"}};

	for (size_t i = 0; i < sizeof types / sizeof *types; i++)
		if (strcmp(types[i].ours, type) == 0)
			return types[i].theirs;
	return type;
}

/* Translates a key of the status to its name in the CLUSTERPRO API, which calls nodes "servers". */
static const char *to_api_key(const char *key)
{
	return strcmp(key, "nodes") == 0 ? "servers" : key;
}

static json_t *build_field_value(struct reply_builder *builder, const struct status_field *field,
				 const json_t *source)
{
	bool monitor = builder->route->endpoint == ENDPOINT_MONITORS;

	if (field->type == STATUS_JSON)
		return monitor ? build_monitor_node_list(builder, source)
			       : build_resource_names(builder, source);
	if (field->none && json_is_null(json_object_get(source, field->name)))
		return json_string(field->none);
	if (monitor && strcmp(field->name, "type") == 0)
		return json_string(
			to_clusterpro_monitor_type(require_string(builder, source, field->name)));
	return json_incref(require_field(builder, source, field->name, JSON_STRING));
}

/*
 * Builds the JSON for one object from those `fields` that exist in the requested API version. Name
 * and type come first, as in the API guide.
 */
static json_t *build_object_fields(struct reply_builder *builder, const struct status_field *fields,
				   const json_t *source)
{
	json_t *row = json_pack("{s:n, s:n}", "name", "type");

	for (const struct status_field *f = fields; f->name; f++)
		if (f->rest && f->rest <= builder->version + 1)
			(void)json_object_set_new(row, to_api_key(f->name),
						  build_field_value(builder, f, source));
	if (json_is_null(json_object_get(row, "type")))
		(void)json_object_del(row, "type");
	return row;
}

static json_t *build_group_uptime(struct reply_builder *builder, const json_t *object)
{
	json_int_t up_us = require_integer(builder, object, "uptime_us");
	json_int_t up = up_us > 0 ? up_us / (json_int_t)USEC_PER_SEC : 0;

	return json_pack("{s:s, s:s, s:{s:I, s:I, s:I, s:I}}", "name",
			 require_string(builder, object, "name"), "current",
			 get_running_node_name_or_none(builder, object), "uptime", "days",
			 up / 86400, "hours", up / 3600 % 24, "minutes", up / 60 % 60, "seconds",
			 up % 60);
}

/*
 * Builds the reply with the time at which the configuration was last applied. It is in local time,
 * as in "2023-07-17T01:19:03+09:00".
 */
static json_t *build_config_applied_date(struct reply_builder *builder, const json_t *status)
{
	const char *key = "config_applied_wall_us";
	time_t seconds = (time_t)(require_integer(builder, status, key) / (json_int_t)USEC_PER_SEC);
	char date[32] = "", offset[8] = "", both[48];
	struct tm tm;

	if (seconds <= 0 || !localtime_r(&seconds, &tm) ||
	    strftime(date, sizeof date, "%Y-%m-%dT%H:%M:%S", &tm) == 0 ||
	    strftime(offset, sizeof offset, "%z", &tm) != strlen("+0900"))
		builder->missing_field = key;
	(void)snprintf(both, sizeof both, "%s%.3s:%s", date, offset, offset + 3);
	return json_pack("{s:s}", "last-applied-date", both);
}

/* ---- Assembling the reply ---- */

static const struct shape {
	const char *key; /* Key in the status, and through to_api_key() in the reply. */
	/* Object type if the reply is an array; NULL if it describes the whole cluster. */
	const char *object;
	json_t *(*value)(struct reply_builder *builder, const json_t *source);
	/* Fields of each object; used if the function pointer `value` is NULL. */
	const struct status_field *fields;
	bool blank; /* If set, an error reply still contains this object, with empty values. */
} shapes[ENDPOINT_COUNT_] = {
	[ENDPOINT_CLUSTER] = {"cluster", NULL, build_cluster_reply, NULL, true},
	[ENDPOINT_RATIO] = {"cluster", NULL, build_timeout_ratio_reply, NULL, true},
	[ENDPOINT_SERVERS] = {"nodes", "node", NULL, fields_of_node, true},
	[ENDPOINT_GROUPS] = {"groups", "group", NULL, fields_of_group, true},
	[ENDPOINT_RESOURCES] = {"resources", "resource", NULL, fields_of_resource, true},
	[ENDPOINT_MONITORS] = {"monitors", "monitor", NULL, fields_of_monitor, true},
	[ENDPOINT_UPTIMES] = {"groups", "group", build_group_uptime, NULL, false},
	[ENDPOINT_APPLIED] = {"config", NULL, build_config_applied_date, NULL, false},
};

static json_t *build_object_with_selected_fields(struct reply_builder *builder,
						 const struct shape *shape, const json_t *source)
{
	if (builder->route->select == SELECT_NAME)
		return json_pack("{s:s}", "name", require_string(builder, source, "name"));
	if (builder->route->select == SELECT_RESOURCES)
		return json_pack("{s:o}", "resources", build_resource_names(builder, source));
	return shape->fields ? build_object_fields(builder, shape->fields, source)
			     : shape->value(builder, source);
}

/*
 * Returns an array of all objects, or only of the one named in the URL. The array is empty if no
 * object has that name.
 */
static json_t *build_object_list(struct reply_builder *builder, const struct shape *shape)
{
	const char *wanted = builder->route->name;
	json_t *array = json_array();
	const json_t *source;

	(void)require_field(builder, builder->status, shape->key, JSON_ARRAY);
	if (strcmp(shape->key, "nodes") == 0)
		wanted = rest_match_node(builder->status, wanted);
	field_each (source, builder->status, shape->key)
		if (!*wanted || strcmp(require_string(builder, source, "name"), wanted) == 0)
			(void)json_array_append_new(
				array, build_object_with_selected_fields(builder, shape, source));
	return array;
}

static json_t *build_reply_body(struct reply_builder *builder, const struct shape *shape)
{
	return shape->object ? build_object_list(builder, shape)
			     : shape->value(builder, builder->status);
}

static json_t *build_success_result(void)
{
	const struct failure none = {.kind = FAILURE_NONE};

	return failure_to_result_json(&none, false);
}

/*
 * Builds the reply to a health check. The check fails if this node has no quorum or no valid lease,
 * because it then cannot run services.
 */
static int build_health_reply(const json_t *status, json_t **ret, struct failure *f)
{
	if (!json_is_true(json_object_get(status, "quorate")))
		return failure_set(f, FAILURE_PROCESSING, "this node has no quorum");
	if (!json_is_true(json_object_get(status, "lease_valid")))
		return failure_set(f, FAILURE_PROCESSING,
				   "this node has no valid lease and cannot run groups");
	*ret = json_pack("{s:o, s:s}", "result", build_success_result(), "status", "ok");
	return *ret ? 0 : -ENOMEM;
}

int rest_build_get_reply(const struct route *route, unsigned int version, const json_t *status,
			 json_t **ret, struct failure *f)
{
	struct reply_builder builder = {.route = route, .version = version, .status = status};
	const struct shape *shape = &shapes[route->endpoint];
	_cleanup_(cleanup_json) json_t *value = NULL;
	json_t *reply;

	if (route->endpoint == ENDPOINT_HEALTH)
		return build_health_reply(status, ret, f);
	value = build_reply_body(&builder, shape);
	if (builder.missing_field)
		return failure_set(f, FAILURE_ANALYZING,
				   "the status reply from holdfastd has no valid field \"%s\"",
				   builder.missing_field);
	if (value && *route->name && json_array_size(value) == 0)
		return failure_set(f, FAILURE_URL, "there is no %s \"%s\"", shape->object,
				   route->name);
	reply = json_pack("{s:o, s:O}", "result", build_success_result(), to_api_key(shape->key),
			  value);
	if (!reply)
		return -ENOMEM;
	*ret = reply;
	return 0;
}

/*
 * An error reply must have the same keys as a successful one, but empty values. To guarantee that,
 * run the normal reply builder on a dummy status with one unnamed object.
 */
json_t *rest_build_empty_fields_for_error(const struct route *route, unsigned int version)
{
	struct route all = *route;
	struct reply_builder builder = {.route = &all, .version = version};
	_cleanup_(cleanup_json) json_t *nothing =
		json_pack("{s:s, s:s, s:s, s:s, s:s, s:[], s:[], s:[], s:s}", "name", "", "type",
			  "", "status", "", "current", "", "group", "", "resources",
			  "configured_nodes", "nodes", "default_status", "");
	_cleanup_(cleanup_json) json_t *status = NULL;
	const struct shape *shape = &shapes[route->endpoint];

	if (!shape->blank)
		return json_object();
	all.name[0] = '\0';
	status = json_pack("{s:s, s:s, s:i}", "cluster", "", "status", "", "ratio", 0);
	if (shape->object)
		(void)json_object_set_new(status, shape->key, json_pack("[O]", nothing));
	builder.status = status;
	return json_pack("{s:o}", to_api_key(shape->key), build_reply_body(&builder, shape));
}
