/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Services, their settings and availability, and the operations on them with their jobs. The daemon
 * makes every plan and every decision (docs/design/delegation.md).
 */
#include "include/status.h"
#include "rest/gateway.h"
#include "lib/status/availability.h"
#include "lib/util/parse.h"

#include <string.h>

#define QUERY_TIMEOUT_US (25 * USEC_PER_SEC)
/* A plan inspects every node, and may rehearse the start of a service. */
#define PLAN_TIMEOUT_US (300 * USEC_PER_SEC)

/* Takes ownership of `parameters`. `node` is "" for the local node. Returns NULL with *f set. */
static json_t *query_node(struct gateway *g, const char *node, const char *method,
			  json_t *parameters, struct failure *f)
{
	struct operate_call call = {
		.method = method, .parameters = parameters, .timeout_us = QUERY_TIMEOUT_US};
	json_t *reply;

	(void)snprintf(call.server, sizeof call.server, "%s", node);
	reply = rest_query_agent_throttled(g, &call, f);
	json_decref(parameters);
	return reply;
}

/* Returns the name under which query_node() reaches a member, or NULL for any other node. */
static const char *get_member_address(const json_t *status, const json_t *node, const char *local)
{
	const char *name = field_get_string(node, "name");

	if (strcmp(name, local) == 0)
		return "";
	return field_get_bool(status, "quorate") && field_equals(node, "state", "member") ? name
											  : NULL;
}

/* Returns a new reference to the cluster's status, and stores the name of this node. */
static json_t *hold_status(struct request *r, char ret_local[OPERATE_SERVER_SIZE])
{
	json_t *status = json_incref((json_t *)status_cache_get(r->gateway, false, &r->failure));

	(void)snprintf(ret_local, OPERATE_SERVER_SIZE, "%s",
		       field_get_string(r->gateway->status.local.json, "self"));
	return status;
}

/* ---- services ---- */

static void get_services(struct request *r)
{
	json_auto_t *reply = rest_query_cluster_member(r, "GetStatus",
						       json_pack("{s:[s]}", "lists", "services"));
	const json_t *status = field_get_object(reply, "status");
	const json_t *named = field_find_by_name(status, "services", r->route.name);

	if (!reply)
		return;
	if (!*r->route.name)
		r->result =
			json_pack("{s:o}", "services",
				  json_incref(json_object_get(status, "services")) ?: json_array());
	else if (named)
		r->result = json_pack("{s:[O]}", "services", named);
	else
		(void)failure_set(&r->failure, FAILURE_URL, "there is no service \"%s\"",
				  r->route.name);
}

/* The prefix keeps a group or a node of the same name from being meant. */
static json_t *name_settings_object(const struct request *r)
{
	return *r->route.name ? json_sprintf("service:%s", r->route.name) : json_string("cluster");
}

static void get_settings(struct request *r)
{
	r->result = rest_query_cluster_member(
		r, "GetKeys", json_pack("{s:o}", "object", name_settings_object(r)));
	if (r->failure.kind == FAILURE_REFUSED)
		r->failure.kind = strcmp(r->failure.reason, "bad-target") == 0 ? FAILURE_URL
									       : FAILURE_PROCESSING;
}

/* ---- units ---- */

static void add_units_of_node(json_t *by_name, const json_t *reply, const char *node)
{
	const json_t *unit;

	field_each (unit, reply, "units") {
		const char *name = field_get_string(unit, "name");

		if (!json_object_get(by_name, name))
			(void)json_object_set_new(
				by_name, name,
				json_pack("{s:s, s:b, s:[]}", "name", name, "offered",
					  field_get_bool(unit, "offered"), "nodes"));
		(void)json_array_append_new(
			json_object_get(json_object_get(by_name, name), "nodes"),
			json_string(node));
	}
}

static void get_units(struct request *r)
{
	char local[OPERATE_SERVER_SIZE];
	json_auto_t *status = hold_status(r, local), *by_name = json_object();
	json_t *units = json_array(), *absent = json_array(), *unit;
	const json_t *node;
	const char *name;

	field_each (node, status, "nodes") {
		const char *address = get_member_address(status, node, local);
		json_auto_t *reply = NULL;

		if (!field_get_bool(node, "can_host"))
			continue;
		if (address)
			reply = query_node(r->gateway, address, "UnitList", NULL,
					   &(struct failure){0});
		add_units_of_node(by_name, reply, field_get_string(node, "name"));
		if (!reply)
			(void)json_array_append(absent, json_object_get(node, "name"));
	}
	json_object_foreach (by_name, name, unit)
		(void)json_array_append(units, unit);
	r->result = json_pack("{s:o, s:o}", "units", units, "absent_nodes", absent);
}

/* ---- availability ---- */

/* Converts a query parameter in seconds since 1970. Returns false with r->failure. */
static bool add_time_parameter(struct request *r, const char *name, const char *field,
			       json_t *parameters)
{
	const char *text = request_query(r, name);
	uint64_t s;

	if (!text)
		return true;
	if (parse_u64(text, 0, INT64_MAX / USEC_PER_SEC, &s) < 0)
		return failure_set(&r->failure, FAILURE_URL, "\"%s\" must be seconds since 1970",
				   name) >= 0;
	(void)json_object_set_new(parameters, field, json_integer((json_int_t)(s * USEC_PER_SEC)));
	return true;
}

static struct MHD_Response *export_availability(const json_t *reply, bool totals)
{
	char *text = NULL;
	size_t n = 0;
	FILE *out = open_memstream(&text, &n);

	if (!out)
		return NULL;
	if (totals)
		availability_print_csv_totals(out, reply);
	else
		availability_print_csv_interruptions(out, reply);
	if (fclose(out) == 0)
		return http_text_response(text, n, "text/csv; charset=utf-8");
	free(text);
	return NULL;
}

/* The local node answers, because the event numbers are those that `explain` takes here. */
static struct MHD_Response *get_availability(struct request *r)
{
	const char *csv = request_query(r, "csv"), *group = request_query(r, "group");
	json_auto_t *parameters = json_object();

	if (csv && strcmp(csv, "totals") != 0 && strcmp(csv, "interruptions") != 0)
		(void)failure_set(&r->failure, FAILURE_URL,
				  "\"csv\" must be totals or interruptions");
	else if (group && parse_object_name(group) < 0)
		(void)failure_set(&r->failure, FAILURE_URL, "\"group\" is not a valid name");
	if (r->failure.kind != FAILURE_NONE ||
	    !add_time_parameter(r, "since", "since_wall_us", parameters) ||
	    !add_time_parameter(r, "until", "until_wall_us", parameters))
		return NULL;
	(void)json_object_set_new(parameters, "group", json_string(group));
	r->result =
		query_node(r->gateway, "", "GetAvailability", json_incref(parameters), &r->failure);
	return r->result && csv ? export_availability(r->result, strcmp(csv, "totals") == 0) : NULL;
}

/* ---- jobs ---- */

/* "result" is the envelope of every reply, so the command's own result gets another name. */
static void rename_result(json_t *reply)
{
	(void)json_object_set(reply, "details", json_object_get(reply, "result"));
	(void)json_object_del(reply, "result");
}

/* Every node knows the state of a job, but only its own node has the output. */
static void add_output(struct request *r, json_t *job)
{
	char local[OPERATE_SERVER_SIZE];
	json_auto_t *status = hold_status(r, local), *reply = NULL;
	const char *address = get_member_address(
		status, field_find_by_name(status, "nodes", field_get_string(job, "node")), local);

	r->failure = (struct failure){0};
	if (status && address)
		reply = query_node(r->gateway, address, "OperationGet",
				   json_pack("{s:O}", "job", json_object_get(job, "number")),
				   &(struct failure){0});
	rename_result(reply);
	(void)json_object_set(job, "operation", reply);
}

static void get_jobs(struct request *r)
{
	uint64_t number;

	if (!*r->route.name) {
		r->result = rest_query_cluster_member(r, "JobList", json_object());
	} else if (parse_u64(r->route.name, 0, INT64_MAX, &number) < 0) {
		(void)failure_set(&r->failure, FAILURE_URL, "a job is named by its number");
	} else {
		r->result = rest_query_cluster_member(
			r, "JobGet", json_pack("{s:I}", "job", (json_int_t)number));
		if (r->result)
			add_output(r, json_object_get(r->result, "job"));
		else if (r->failure.kind == FAILURE_REFUSED)
			r->failure.kind = FAILURE_URL; /* there is no such job */
	}
}

struct MHD_Response *rest_get_services_or_jobs(struct request *r)
{
	switch ((unsigned int)r->route.endpoint) {
	case ENDPOINT_SERVICES:
		get_services(r);
		return NULL;
	case ENDPOINT_UNITS:
		get_units(r);
		return NULL;
	case ENDPOINT_AVAILABILITY:
		return get_availability(r);
	case ENDPOINT_JOBS:
		get_jobs(r);
		return NULL;
	default:
		get_settings(r);
		return NULL;
	}
}

/* ---- operations ---- */

static void fail_with_error(struct request *r, const json_t *error)
{
	const char *name = field_get_string(error, "name");
	enum failure_kind kind = FAILURE_REFUSED;

	if (strcmp(name, "NeedsRoot") == 0)
		kind = FAILURE_RIGHT;
	else if (strcmp(name, "Usage") == 0 || strcmp(name, "InvalidSetting") == 0 ||
		 strncmp(name, "NoSuch", strlen("NoSuch")) == 0)
		kind = FAILURE_URL;
	(void)failure_set(&r->failure, kind, "%s", field_get_string(error, "message"));
}

/* The body has "dry_run" and "base". All its other members are options. */
static void call_operation(struct request *r, json_t *body)
{
	const char *operation = r->route.operation;
	const json_t *dry_run = json_object_get(body, "dry_run");
	bool plans = json_is_true(dry_run) || strcmp(operation, "service check") == 0;
	char user[AUTH_USER_SIZE];
	struct operate_call call = {.method = plans ? "OperationPlan" : "OperationStart",
				    .user = auth_format_user_name(r, user),
				    .timeout_us = plans ? PLAN_TIMEOUT_US : QUERY_TIMEOUT_US};

	if (dry_run && !json_is_boolean(dry_run)) {
		(void)failure_set(&r->failure, FAILURE_URL, "\"dry_run\" must be true or false");
		return;
	}
	call.parameters = json_pack("{s:s, s:s, s:O*, s:O}", "operation", operation, "object",
				    *r->route.name ? r->route.name : "cluster", "base",
				    json_object_get(body, "base"), "options", body);
	(void)json_object_del(body, "dry_run");
	(void)json_object_del(body, "base");
	r->result = rest_call_agent(r->gateway, &call, &r->failure);
	json_decref(call.parameters);
	rename_result(r->result);
	if (field_get_object(r->result, "error"))
		fail_with_error(r, field_get_object(r->result, "error"));
}

void rest_run_service_operation(struct request *r)
{
	struct gateway *g = r->gateway;
	json_auto_t *body = NULL;

	if (g->n_operations >= REST_OPERATIONS_MAX) {
		(void)failure_set(&r->failure, FAILURE_FULL, "too many operations are in progress");
		return;
	}
	if (operate_parse_body(r->body, r->received, &body, &r->failure) < 0) {
		if (r->failure.kind == FAILURE_NONE)
			(void)failure_set(&r->failure, FAILURE_PROCESSING, "out of memory");
		return;
	}
	g->n_operations++;
	call_operation(r, body);
	g->n_operations--;
}
