/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * GroupRestart and ResourceRestart: a stop command followed by a start command. The manager issues
 * both, because the client may be interrupted in between, or may lose its connection when the
 * floating IP stops. Unlike a restart that a monitor triggers, these commands also restart the
 * instances of a clone on all nodes. If this node fails after the stop, the coordinator performs
 * the start (G49).
 */
#include "agent/manager/request.h"

#include "include/resource_type.h"
#include "lib/status/command.h"
#include "lib/util/clock.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define STEP_TIMEOUT_US	  (300 * USEC_PER_SEC)
#define SETTLE_TIMEOUT_US (10 * USEC_PER_SEC)

struct restart {
	struct request_context *req;
	const char *kind; /* "group" or "resource" */
	const char *name;
	const char *group;   /* the group itself, or the group of the resource */
	uint64_t timeout_us; /* for each command */
	json_t *restarted;   /* for a resource: its name and those of its dependents, as keys */
};

/* The result of one command. */
struct step_result {
	bool done;
	char refusal[32]; /* the outcome of the error Refused; "" if the command was accepted */
	char text[400];	  /* the last progress message, or the reason for the refusal */
	/* the group's newest request when the command was accepted; number 0: unknown */
	struct request_id request;
	const char *unit, *node; /* the systemd unit that has failed, and where; or NULL */
};

static const json_t *read_status(struct request_context *req)
{
	state_copy_refresh(req);
	return field_get_object(exit_if_null(handle_get_status(req)), "status");
}

/* Refreshes the state. Returns zeroes if a new configuration has removed the group. */
static struct core_group_info read_group(const struct restart *r)
{
	struct core_group_info info = {0};
	int group;

	state_copy_refresh(r->req);
	group = config_find_group(r->req->config, r->group);
	if (group >= 0)
		core_get_group_info(r->req->core, (uint16_t)group, r->req->now, &info);
	return info;
}

/* Each step is a request of this node, whose index a new configuration may have changed. */
static bool is_superseded(const struct restart *r, const struct step_result *step,
			  const struct core_group_info *group)
{
	const struct request_id *newest = &group->desired.request;

	return step->request.number && newest->number &&
	       (newest->node != r->req->self || newest->number != step->request.number ||
		newest->incarnation != step->request.incarnation);
}

static struct step_result describe_superseded(const struct restart *r)
{
	struct step_result result = {0};

	(void)snprintf(result.text, sizeof result.text,
		       "the restart of %s %s was superseded by a later command. Check: holdfast "
		       "status",
		       r->kind, r->name);
	return result;
}

/* ---- running the commands ---- */

static void describe_call_error(const struct restart *r, const struct varlink_client *client,
				int error, struct step_result *ret)
{
	const json_t *refused =
		error == -EREMOTEIO ? varlink_client_error_parameters(client) : NULL;
	const char *outcome = field_get_string(refused, "outcome");

	if (*outcome)
		(void)snprintf(ret->text, sizeof ret->text, "%s",
			       field_get_string(refused, "message"));
	else
		(void)snprintf(ret->text, sizeof ret->text, "%s %s: %s. Check: holdfast status",
			       r->kind, r->name,
			       error == -ETIMEDOUT   ? "the restart did not finish in time"
			       : error == -EREMOTEIO ? varlink_client_error(client)
						     : strerror(-error));
	(void)snprintf(ret->refusal, sizeof ret->refusal, "%s",
		       *outcome		     ? outcome
		       : error == -ETIMEDOUT ? "timeout"
					     : "failed");
}

/* Runs one command to completion, and passes its progress on to the client. */
static struct step_result run_step(const struct restart *r, const char *method, const char *name,
				   const char *node)
{
	ha_time deadline = ha_time_add(clock_boottime(), r->timeout_us);
	struct varlink_client *client = NULL;
	struct step_result result = {0};
	int error = varlink_client_connect(r->req->config->socket_path, &client);
	json_t *reply = NULL;

	if (error >= 0)
		error = varlink_client_call_more(
			client, method,
			json_pack("{s:s, s:s*, s:b, s:o*}", r->kind, name, "node", node, "wait",
				  true, "restart", strstr(method, "Stop") ? json_true() : NULL));
	while (error >= 0 &&
	       (error = varlink_client_next_reply(client, ha_time_since(deadline, clock_boottime()),
						  &reply)) > 0) {
		if (!result.request.number)
			result.request = read_group(r).desired.request;
		(void)snprintf(result.text, sizeof result.text, "%s",
			       field_get_string(reply, "progress"));
		result.done = field_get_bool(reply, "done");
		/* The result of the last start is reported only after check_units(). */
		if (r->req->more && *result.text && !field_get_bool(reply, "failed") &&
		    !(result.done && strcmp(method, "GroupStart") == 0))
			agent_conn_report_progress(json_pack("{s:s, s:o}", "outcome", "accepted",
							     "progress",
							     status_string_to_json(result.text)));
	}
	if (error < 0 && !result.done)
		describe_call_error(r, client, error, &result);
	(void)varlink_client_free(client);
	return result;
}

/* Returns whether the cluster has refused a GroupStart because of the node that it names. */
static bool was_node_refused(const struct step_result *start)
{
	static const enum reply_code codes[] = {
		REPLY_BAD_TARGET,   REPLY_TARGET_DOWN, REPLY_EXCLUDED,	     REPLY_MONITOR_ERROR,
		REPLY_UNMET_PREREQ, REPLY_COLOCATION,  REPLY_RUNS_ELSEWHERE, REPLY_STALE_REPLICA};

	for (size_t i = 0; i < sizeof codes / sizeof *codes; i++)
		if (strcmp(start->refusal, reply_code_to_string(codes[i])) == 0)
			return true;
	return false;
}

/*
 * Tries the group's previous node first. The cluster may refuse that node, for example if a clone
 * instance has not started there yet. No other failure leads to a second command, because that
 * command could undo an administrator's stop.
 */
static struct step_result start_group(const struct restart *r, const char *node)
{
	struct step_result result = run_step(r, "GroupStart", r->name, *node ? node : NULL);
	struct core_group_info group;

	if (*node && was_node_refused(&result))
		return run_step(r, "GroupStart", r->name, NULL);
	/* The restart has also succeeded if the group has failed over to another node. */
	group = read_group(r);
	if (!*result.refusal && group.state == GROUP_ONLINE && !is_superseded(r, &result, &group))
		result.done = true;
	return result;
}

/* Starts the group unless a command has followed `stop`. Returns the first failure, if any. */
static struct step_result start_group_again(const struct restart *r, const char *node,
					    struct step_result stop)
{
	struct core_group_info group = read_group(r);
	struct step_result start;

	if (group.desired.target_state != TARGET_OFFLINE)
		return stop;
	if (is_superseded(r, &stop, &group))
		return describe_superseded(r);
	start = start_group(r, node);
	return stop.done ? start : stop;
}

/* Returns whether resource `name` depends directly on a resource that is a key of `set`. */
static bool depends_on_any(const struct config *config, const char *name, const json_t *set)
{
	int i = config_find_resource(config, name);

	for (uint8_t k = 0; i >= 0 && k < config->resources[i].n_deps; k++)
		if (json_object_get(set, config->resources[config->resources[i].deps[k]].name))
			return true;
	return false;
}

static bool is_stopped(const struct request_context *req, int resource)
{
	return is_resource_stopped_by_admin(req->config, req->core, (uint16_t)resource, req->now);
}

/* Whether an administrator's stop has replaced the mark that the restart gave the resource. */
static bool has_lost_restart_mark(const struct restart *r, int resource)
{
	const struct resource_config *resources = r->req->config->resources;
	int bit = 0;

	while (bit < resource && resources[resource - bit - 1].group == resources[resource].group)
		bit++;
	return bit < 64 && !(read_group(r).desired.restarting & 1ULL << bit);
}

static bool has_stopped_dependency(const struct request_context *req, int resource)
{
	const struct resource_config *config = &req->config->resources[resource];

	for (uint8_t k = 0; k < config->n_deps; k++)
		if (is_stopped(req, config->deps[k]))
			return true;
	return false;
}

/*
 * Starts the resource again, together with the dependent resources that were stopped with it. The
 * status lists a resource after its dependencies. ResourceStart also starts the group and the
 * dependencies, so it is not issued if a later command has stopped one of them.
 *
 * Returns the first failure, or else the last result. `result` is the result so far.
 */
static struct step_result start_resources_again(const struct restart *r, const json_t *before,
						struct step_result result)
{
	json_t *affected = r->restarted;
	struct core_group_info group = read_group(r);
	/* Without any mark and without a later command, no administrator has interfered. */
	bool check_marks = group.desired.restarting || is_superseded(r, &result, &group);
	const json_t *resource;

	field_each (resource, before, "resources") {
		const char *name = field_get_string(resource, "name");
		struct step_result start = result;
		bool offline;
		int i;

		if (field_get_bool(resource, "stopped") ||
		    (strcmp(name, r->name) != 0 && !depends_on_any(r->req->config, name, affected)))
			continue;
		(void)json_object_set_new(affected, name, json_true());
		offline = read_group(r).desired.target_state == TARGET_OFFLINE;
		i = config_find_resource(r->req->config, name);
		if (i < 0)
			continue;
		if (offline || has_stopped_dependency(r->req, i) ||
		    (check_marks && is_stopped(r->req, i) && has_lost_restart_mark(r, i)))
			start = describe_superseded(r);
		else if (is_stopped(r->req, i))
			start = run_step(r, "ResourceStart", name, NULL);
		if (result.done)
			result = start;
	}
	return result;
}

/* ---- the check after the start (G49a) ---- */

/* Returns the output of the step "settle", or NULL if the node has not run it. */
static const json_t *watch_unit(const struct restart *r, const char *node, const char *unit)
{
	const struct config *config = r->req->config;
	char errmsg[VARLINK_HOST_ERROR_SIZE];
	struct varlink_client *client = NULL;
	json_t *reply = NULL;
	int error =
		strcmp(node, config_node_name(config, r->req->self)) == 0
			? varlink_client_connect(config->socket_path, &client)
			: varlink_client_connect_host(config->socket_path, node, errmsg, &client);

	if (error >= 0)
		error = varlink_client_call(client, "UnitStep",
					    json_pack("{s:s, s:s}", "unit", unit, "step", "settle"),
					    SETTLE_TIMEOUT_US, &reply);
	(void)varlink_client_free(client);
	reply = error < 0 ? NULL : json_object_get(reply, "output");
	return json_object_get(reply, "exited") ? reply : NULL;
}

/* Returns a copy of the unit's name if the restart has included this resource, or NULL. */
static const char *get_restarted_unit(const struct restart *r, const char *name)
{
	int i = config_find_resource(r->req->config, name);
	const struct resource_config *resource = i < 0 ? NULL : &r->req->config->resources[i];

	if (!resource || !resource->type->get_unit || is_stopped(r->req, i) ||
	    (r->restarted && !json_object_get(r->restarted, name)))
		return NULL;
	return json_string_value(json_string(resource->type->get_unit(resource)));
}

/*
 * Fails the restart if one of its units has exited, and adds systemd's result to a failed restart.
 * The group may have left `previous_node` because of that failure.
 */
static struct step_result check_units(const struct restart *r, const char *previous_node,
				      struct step_result result)
{
	const json_t *status = read_status(r->req), *resource;
	const char *node =
		result.done ? field_get_string(field_find_by_name(status, "groups", r->group),
					       "current")
			    : "";

	node = *node ? node : previous_node;
	field_each (resource, status, "resources") {
		const char *name = field_get_string(resource, "name");
		const char *unit = field_equals(resource, "group", r->group) && *node
					   ? get_restarted_unit(r, name)
					   : NULL;
		const json_t *output = unit ? watch_unit(r, node, unit) : NULL;
		const char *cause = field_get_string(output, "result");

		if (unit && !output && result.done) {
			(void)snprintf(
				result.text, sizeof result.text,
				"%s was started on %s, but that node has not said whether it "
				"keeps running. Check: holdfast status",
				unit, node);
			continue;
		}
		/* A unit may be offline on purpose, for example at a standby site. */
		if (!field_get_bool(output, "exited") ||
		    ((!result.done || field_equals(resource, "status", "Offline")) &&
		     (!*cause || strcmp(cause, "success") == 0)))
			continue;
		if (read_group(r).desired.target_state == TARGET_OFFLINE ||
		    !get_restarted_unit(r, name))
			return result.done ? describe_superseded(r) : result;
		result = (struct step_result){.unit = unit, .node = node};
		(void)snprintf(result.text, sizeof result.text,
			       "%s did not keep running on %s (result: %s). Check: holdfast status",
			       unit, node, *cause ? cause : "unknown");
		break;
	}
	return result;
}

/* ---- checks before the stop ---- */

/*
 * Refuses the restart while a node outside the membership is not confirmed down. The coordinator
 * starts no group in that state (X1), so the group would stop and stay stopped.
 */
static void refuse_unconfirmed_node(const struct restart *r, const json_t *status)
{
	const json_t *members = field_get_array(field_get_object(status, "view"), "members"), *node;

	field_each (node, status, "nodes") {
		const char *name = field_get_string(node, "name");

		if (!string_array_contains(members, name) &&
		    field_equals(node, "down_confirmation", "not-confirmed"))
			fail_exit("not-confirmed-down",
				  "group %s was not stopped: it could not start again until node "
				  "%s is confirmed down. Check: holdfast status",
				  r->name, name);
	}
}

/*
 * Refuses the restart if the resource has a clone instance on a node in maintenance mode. That
 * instance would not be stopped (O8), so the restart would hang with the service down.
 */
static void refuse_clone_in_maintenance(const struct restart *r, const json_t *status,
					const json_t *resource)
{
	const json_t *node;

	field_each (node, status, "nodes") {
		const char *name = field_get_string(node, "name");

		if (field_get_bool(node, "maintenance") &&
		    string_array_contains(field_get_array(resource, "standby"), name))
			fail_exit("maintenance",
				  "%s %s has an instance on node %s, which is in maintenance mode. "
				  "To end maintenance mode: holdfast maintenance off --node %s",
				  r->kind, r->name, name, name);
	}
}

/* Refuses the restart while a probe fails, because the start would have to wait for it (G22b). */
static void refuse_failed_probe(const struct restart *r, const char *resource)
{
	int i = config_find_resource(r->req->config, resource);
	node_mask nodes = i < 0 ? 0 : core_get_failed_probes(r->req->core, (uint16_t)i);

	if (nodes)
		fail_exit(reply_code_to_string(REPLY_UNMET_PREREQ),
			  "%s %s was not stopped: it is unknown whether resource %s runs on %s. "
			  "For the reason: holdfast events",
			  r->kind, r->name, resource,
			  config_node_name(r->req->config, (uint8_t)__builtin_ctz(nodes)));
}

/* ---- the methods ---- */

static json_t *restart_object(struct request_context *req, const char *kind)
{
	struct restart r = {.req = req,
			    .kind = kind,
			    .name = param_required_string(req, kind),
			    .timeout_us =
				    param_optional_number(req, "timeout_us", STEP_TIMEOUT_US)};
	bool whole = strcmp(kind, "group") == 0;
	const json_t *before = read_status(req);
	const json_t *resource = whole ? NULL : field_find_by_name(before, "resources", r.name);
	const json_t *group = field_find_by_name(
		before, "groups", whole ? r.name : field_get_string(resource, "group"));
	struct step_result result;

	if (!group)
		fail_exit_no_such_object(kind, r.name);
	if (r.timeout_us == 0)
		fail_exit_invalid_param("timeout_us");
	if (field_equals(group, "target_state", "offline") || field_get_bool(resource, "stopped"))
		fail_exit("offline", "%s %s is stopped. To start it: holdfast %s start %s", kind,
			  r.name, kind, r.name);
	if (whole && *field_get_string(group, "current") && field_get_bool(before, "quorate"))
		refuse_unconfirmed_node(&r, before);
	field_each (resource, before, "resources")
		if (field_equals(resource, whole ? "group" : "name", r.name))
			refuse_clone_in_maintenance(&r, before, resource);

	r.group = field_get_string(group, "name");
	r.restarted = whole ? NULL : exit_if_null(json_object());
	field_each (resource, before, "resources")
		if (field_equals(resource, "group", r.group))
			refuse_failed_probe(&r, field_get_string(resource, "name"));
	agent_conn_enter_queue(QUEUE_WAITING);
	(void)agent_conn_send((struct manager_msg){.kind = MANAGER_MSG_EFFECTS_BEGIN});
	result = run_step(&r, whole ? "GroupStop" : "ResourceStop", r.name, NULL);
	/*
	 * Issue the start even if the stop has failed, so that the desired state does not remain
	 * "stopped". The exception is a stop that has lost against a simultaneous command (N4).
	 */
	if (strcmp(result.refusal, reply_code_to_string(REPLY_BUSY)) != 0)
		result = whole ? start_group_again(&r, field_get_string(group, "current"), result)
			       : start_resources_again(&r, before, result);
	if (*result.refusal)
		fail_exit(result.refusal, "%s", result.text);
	result = check_units(&r, field_get_string(group, "current"), result);
	return json_pack("{s:s, s:o, s:b, s:b, s:s*, s:s*}", "outcome", "accepted", "progress",
			 status_string_to_json(result.text), "done", result.done, "failed",
			 !result.done, "unit", result.unit, "node", result.node);
}

json_t *handle_group_restart(struct request_context *req)
{
	return restart_object(req, "group");
}

json_t *handle_resource_restart(struct request_context *req)
{
	return restart_object(req, "resource");
}
