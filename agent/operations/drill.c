/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast drill` causes a real failover, and reports each of its checks. The first failed check
 * ends the drill. It needs no journal, which an operator could not write: an injected fault lasts
 * only as long as the connection that has asked for it.
 */
#include "agent/operations/drill.h"

#include "lib/service/message.h"
#include "lib/util/clock.h"

#include <poll.h>
#include <string.h>

#define DRILL_TIMEOUT_US  (300 * USEC_PER_SEC)
#define RECORD_TIMEOUT_US (5 * USEC_PER_SEC)
#define POLL_MS		  50

enum method { BY_MOVE, BY_MONITOR, BY_NODE, BY_HAND, METHOD_COUNT_ };

/* The ways to cause a failover, with the calls that inject and remove the fault. */
static const struct {
	const char *name;
	const char *fault; /* the matching option of the simulator */
	const char *call, *begun, *undo, *undone;
} methods[METHOD_COUNT_] = {
	[BY_MOVE] = {"move", "move", "GroupMove", "the group is moving", NULL, NULL},
	[BY_MONITOR] = {"monitor", "fail", "MonitorFail", "the monitor reports an error",
			"MonitorUnfail", "the injected failure was cleared"},
	[BY_NODE] = {"node", "leave", "NodeStop", "the node is stopping", "NodeStart",
		     "the node is starting"},
	[BY_HAND] = {"manual", "down", NULL, NULL, NULL, NULL},
};

struct drill {
	struct operation *op; /* Its status is the one before the drill. */
	const char *group;
	const json_t *before; /* the group in that status */
	enum method method;
	const char *from, *to;
	const char *expected;	       /* NULL if any other node will do */
	const char *monitor;	       /* NULL unless the method is BY_MONITOR */
	struct varlink_client *source; /* holds the fault on the node `from` */
	uint64_t outage_us;
	json_int_t last_event; /* the number of the last event before the fault */
	json_t *checks;
	const char *failure; /* the first failed check, or NULL */
};

/* A process runs one operation. */
static struct drill drill;

/* ---- reporting ---- */

/* Returns `ok`. */
static bool report(struct drill *d, bool ok, const char *check, const char *detail)
{
	const char *text = message_format("%s%s%s", check, *detail ? ": " : "", detail);

	(void)json_array_append_new(
		d->checks, json_pack("{s:s, s:b, s:s}", "step", check, "ok", ok, "detail", detail));
	operation_send(d->op, OPERATION_PROGRESS,
		       json_pack("{s:s, s:b}", "text",
				 message_format("%2zu. %-6s  %s", json_array_size(d->checks),
						ok ? "ok" : "FAILED", text),
				 "failed", !ok));
	if (!ok && !d->failure)
		d->failure = text;
	return ok;
}

/* Takes ownership of `reply`, which is NULL if op->failure has the reason. */
static bool report_reply(struct drill *d, json_t *reply, const char *check)
{
	json_auto_t *owned = reply;

	return report(d, owned, check,
		      owned ? field_get_string(owned, "outcome") : operation_get_cause(d->op));
}

static bool report_result(struct drill *d)
{
	d->op->result =
		json_pack("{s:s, s:b, s:s?, s:s, s:s, s:I, s:O}", "group", d->group, "passed",
			  !d->failure, "failure", d->failure, "from", d->from, "to", d->to ?: "",
			  "outage_us", (json_int_t)d->outage_us, "steps", d->checks);
	operation_say(d->op, OPERATION_PLAN, "The drill %s.", d->failure ? "failed" : "succeeded");
	return !d->failure || operation_fail(d->op, OPERATION_FAILED, "", "%s", d->failure);
}

/* ---- the conditions ---- */

static bool check_cluster(struct drill *d)
{
	const json_t *status = d->op->status, *health = field_get_object(status, "verdict");
	/* A group without automatic failover does not make the drill any riskier. */
	bool limited = field_get_bool(health, "config_limited");

	report(d,
	       field_equals(health, "level", "healthy") || limited ||
		       operation_has_option(d->op, "force"),
	       limited ? "nothing has failed" : "the cluster is healthy",
	       field_get_string(health, "text"));
	if (field_equals(status, "mode", "maintenance"))
		report(d, false, "maintenance mode is off",
		       "groups do not fail over in maintenance mode. To leave maintenance mode: "
		       "holdfast maintenance off");
	if (field_get_int(status, "ratio") > 1)
		report(d, false, "timeouts are as configured",
		       "the timeouts are temporarily extended, which would distort the measured "
		       "times. To restore them: holdfast timeouts reset");
	return !d->failure;
}

static bool has_other_node(const struct drill *d)
{
	const json_t *node;

	field_each (node, d->op->status, "nodes")
		if (string_array_contains(field_get_array(d->before, "nodes"),
					  field_get_string(node, "name")) &&
		    !field_equals(node, "name", d->from) &&
		    field_equals(node, "status", "Online") &&
		    !json_array_size(field_get_array(node, "critical_in_error")))
			return true;
	return false;
}

static bool check_group(struct drill *d)
{
	if (!d->before)
		return report(d, false, "the group exists", d->group);
	if (!report(d, field_equals(d->before, "status", "Online"), "the group is online on",
		    d->from))
		return false;
	if (d->expected && strcmp(d->expected, d->from) == 0)
		return report(d, false, "the group can move to the given node",
			      "the group is already running on that node");
	report(d, has_other_node(d), "another node can run the group",
	       has_other_node(d) ? "" : "no other node in the group's node list is available");
	/* The coordinator requires this only of a move (G80), and not after a fault. */
	if (field_equals(d->before, "switchover", "not-in-sync"))
		report(d, false, "another replica is in sync", "for details: holdfast status");
	return !d->failure;
}

static bool recovers_group(const struct drill *d, const json_t *monitor)
{
	const char *target = field_get_string(monitor, "recovery");

	return strcmp(target, d->group) == 0 ||
	       field_equals(field_find_by_name(d->op->status, "resources", target), "group",
			    d->group);
}

static bool choose_monitor(struct drill *d)
{
	const char *wanted = operation_get_option(d->op, "monitor") ?: "";
	const json_t *monitor;

	field_each (monitor, d->op->status, "monitors")
		if (!d->monitor &&
		    (*wanted ? field_equals(monitor, "name", wanted) : recovers_group(d, monitor)))
			d->monitor = field_get_string(monitor, "name");
	return report(d, d->monitor, "a monitor can recover the group",
		      d->monitor
			      ?: "no monitor is configured to recover this group or any of its "
				 "resources");
}

/* ---- the prediction ---- */

static const json_t *simulate(const struct drill *d)
{
	const char *object = d->method == BY_MOVE ? d->group : d->monitor;
	const char *node = d->method == BY_MOVE ? d->expected : d->from;

	return cluster_simulate(d->op, NULL,
				message_format("%s=%s%s%s", methods[d->method].fault, object ?: "",
					       object && node ? "@" : "", node ?: ""));
}

static bool predict_node(struct drill *d, const json_t *prediction)
{
	const json_t *group = field_find_by_name(prediction, "groups", d->group);
	const char *check = "expected node, by simulation";

	d->expected = field_get_string(group, "after");
	if (!prediction)
		return report(d, false, "the failover can be simulated", "");
	if (field_get_bool(group, "unreachable") && strcmp(d->expected, d->from) != 0)
		return report(d, false, check, field_get_string(group, "text"));
	return report(d, *d->expected && strcmp(d->expected, d->from) != 0, check,
		      *d->expected ? d->expected : "none: the group would stay down");
}

/* Returns a new reference to the status with only the services, or NULL. */
static json_t *query_services(const struct drill *d)
{
	json_auto_t *reply =
		cluster_try(d->op, NULL, "GetStatus", json_pack("{s:[s]}", "lists", "services"),
			    OPERATION_CALL_US);

	return json_incref(json_object_get(reply, "status"));
}

/* Names the other services of the group, and those of the groups that the same fault interrupts. */
static void report_services(struct drill *d, const json_t *prediction)
{
	json_auto_t *status = query_services(d), *names = json_array();
	const json_t *service;

	field_each (service, status, "services") {
		const char *group = field_get_string(service, "group");

		if (strcmp(group, d->group) == 0 ||
		    *field_get_string(field_find_by_name(prediction, "groups", group), "text"))
			strings_append(names, field_get_string(service, "name"));
	}
	if (json_array_size(names) > 1)
		report(d, true, "these services will be interrupted", strings_join(names, ", "));
}

/* ---- the fault ---- */

/* Returns the parameter "force", which also passes a standby that is unverified or not ready. */
static json_t *get_force(const struct drill *d)
{
	return operation_has_option(d->op, "force") ||
			       field_equals(d->before, "switchover", "unverified")
		       ? json_true()
		       : NULL;
}

static bool move_group(struct drill *d, const char *node, const char *check)
{
	json_t *parameters = json_pack("{s:s, s:s*, s:o*}", "group", d->group, "node", node,
				       "force", get_force(d));

	return report_reply(d, cluster_call(d->op, NULL, "GroupMove", parameters, DRILL_TIMEOUT_US),
			    check);
}

/* Returns the reply, or NULL with op->failure. */
static json_t *call_source(struct drill *d, bool injects)
{
	json_t *parameters = json_pack("{s:s, s:s*}", "node", d->from, "monitor", d->monitor);
	json_t *reply = NULL;
	int r;

	if (injects)
		(void)json_object_set_new(parameters, "while_connected", json_true());
	if (injects && d->method == BY_NODE && operation_has_option(d->op, "force"))
		(void)json_object_set_new(parameters, "force", json_true());
	r = varlink_client_call(d->source,
				injects ? methods[d->method].call : methods[d->method].undo,
				parameters, DRILL_TIMEOUT_US, &reply);
	if (r < 0)
		(void)cluster_fail_call(d->op, d->source, r);
	return reply;
}

static bool cause_failover(struct drill *d)
{
	const char *begun = methods[d->method].begun;

	if (d->method == BY_MOVE)
		return move_group(d, d->expected, begun);
	if (d->method == BY_HAND) {
		operation_say(
			d->op, OPERATION_NOTICE,
			"Now cause the failure on %s, for example by cutting its power or its "
			"network.",
			d->from);
		return true;
	}
	d->source = cluster_connect(d->op,
				    field_equals(d->op->status, "self", d->from) ? NULL : d->from);
	if (!d->source)
		return report(d, false, "the node accepts commands", operation_get_cause(d->op));
	return report_reply(d, call_source(d, true), begun);
}

/* ---- waiting ---- */

static ha_time get_deadline(const struct drill *d)
{
	return ha_time_add(clock_boottime(), operation_get_timeout_us(d->op, DRILL_TIMEOUT_US));
}

/* Pauses, and returns false at the deadline. An interruption ends the process, and so the fault. */
static bool keep_waiting(const struct drill *d, ha_time deadline)
{
	(void)poll(NULL, 0, POLL_MS);
	if (runner_is_interrupted(d->op))
		operation_exit(d->op);
	return !ha_time_reached(deadline, clock_boottime());
}

/* Returns whether the cluster has given up a start on a node. A retry there may still succeed. */
static bool has_start_failed(struct drill *d, const json_t *group, const char *former)
{
	const json_t *failed_on = field_get_array(group, "failed_on"), *event;
	json_auto_t *reply = NULL;

	if (json_array_size(failed_on) > 0)
		reply = cluster_try(d->op, NULL, "GetEvents",
				    json_pack("{s:I}", "since", d->last_event), OPERATION_CALL_US);
	field_each (event, reply, "events")
		if (field_equals(event, "name", "resource-start-failed") &&
		    field_equals(event, "group", d->group) &&
		    !field_equals(event, "origin", former) &&
		    string_array_contains(failed_on, field_get_string(event, "origin")))
			return !report(d, false, "the group started on another node",
				       field_get_string(event, "message"));
	return false;
}

/*
 * Returns the node on which the group serves after it has left `former`, or NULL. Sets *served_at
 * to the last time at which it was seen to serve on `former`.
 */
static const char *wait_for_new_owner(struct drill *d, const char *former, ha_time *served_at)
{
	const ha_time deadline = get_deadline(d);

	do {
		json_auto_t *status = cluster_get_status(d->op);
		const char *owner = cluster_find_owner(status, d->group) ?: "";

		if (!status) {
			report(d, false, "holdfastd answers", "run the drill on another node");
			return NULL;
		}
		if (has_start_failed(d, field_find_by_name(status, "groups", d->group), former))
			return NULL;
		if (*owner && strcmp(owner, former) != 0)
			return message_format("%s", owner);
		if (*owner)
			*served_at = clock_boottime();
	} while (keep_waiting(d, deadline));
	report(d, false, "the group started on another node", "timed out");
	return NULL;
}

static bool wait_for_former_node(struct drill *d)
{
	const ha_time deadline = get_deadline(d);

	do {
		json_auto_t *status = cluster_get_status(d->op);

		if (field_equals(field_find_by_name(status, "nodes", d->from), "status", "Online"))
			return report(d, true, "the node is online", d->from);
	} while (keep_waiting(d, deadline));
	return report(d, false, "the node is online", "timed out");
}

/* If the former primary is still behind at the deadline, the cluster refuses the move back. */
static void wait_for_former_replica(const struct drill *d)
{
	const ha_time deadline = get_deadline(d);

	while (json_array_size(field_get_array(d->before, "standbys_in_sync"))) {
		json_auto_t *status = cluster_get_status(d->op);
		const json_t *group = field_find_by_name(status, "groups", d->group);

		if (!group ||
		    string_array_contains(field_get_array(group, "standbys_in_sync"), d->from) ||
		    !keep_waiting(d, deadline))
			return;
	}
}

/* ---- the outcome ---- */

/* Returns the exact outage from the nodes' events, or 0 if they do not arrive in time. */
static uint64_t wait_for_recorded_outage(const struct drill *d)
{
	const ha_time deadline = ha_time_add(clock_boottime(), RECORD_TIMEOUT_US);

	do {
		json_auto_t *reply =
			cluster_try(d->op, NULL, "GetFailovers", NULL, OPERATION_CALL_US);
		const json_t *row, *newest = NULL;

		field_each (row, reply, "failovers")
			if (!newest && field_equals(row, "group", d->group))
				newest = row;
		if (field_get_int(newest, "outage_us") &&
		    field_get_int(newest, "started_wall_us") >
			    field_get_int(d->op->status, "now_wall_us"))
			return (uint64_t)field_get_int(newest, "outage_us");
	} while (keep_waiting(d, deadline));
	return 0;
}

static void check_other_groups(struct drill *d, const json_t *status)
{
	const char *detail = "";
	const json_t *group;

	field_each (group, d->op->status, "groups") {
		const char *name = field_get_string(group, "name");
		const char *owner = cluster_find_owner(d->op->status, name);

		if (owner && strcmp(owner, d->from) != 0 &&
		    strcmp(owner, cluster_find_owner(status, name) ?: "(none)") != 0)
			detail = message_format("%s was interrupted", name);
	}
	report(d, !*detail, "groups on other nodes kept running", detail);
}

/* The group may be online on a node that clients cannot reach (G16, A23). */
static void check_reachability(struct drill *d, const json_t *status)
{
	const json_t *from = field_find_by_name(d->op->status, "nodes", d->from);
	const json_t *to = field_find_by_name(status, "nodes", d->to);

	if (field_equals(field_find_by_name(status, "groups", d->group), "service",
			 "unreachable") ||
	    (field_equals(from, "arbiter", "good") && field_equals(to, "arbiter", "lost")))
		report(d, false, "clients can reach the group", "for details: holdfast status");
}

static void verify_failover(struct drill *d, ha_time served_at)
{
	const uint64_t estimate_us = ha_time_since(clock_boottime(), served_at);
	json_auto_t *status = NULL;

	d->outage_us = wait_for_recorded_outage(d) ?: estimate_us;
	report(d, true, "the group is online again",
	       message_format("on %s after %.3f s", d->to, (double)d->outage_us / 1e6));
	if (d->expected)
		report(d, strcmp(d->expected, d->to) == 0, "the group runs on the expected node",
		       d->expected);
	status = cluster_get_status(d->op);
	if (!status)
		return;
	check_reachability(d, status);
	check_other_groups(d, status);
}

/* ---- the way back ---- */

/* Only a refusal is a failure, because a broken connection has removed the fault too. */
static void remove_fault(struct drill *d)
{
	json_t *reply = call_source(d, false);

	if (!reply && !*field_get_string(d->op->failure, "error"))
		reply = json_object();
	(void)report_reply(d, reply, methods[d->method].undone);
	d->source = varlink_client_free(d->source);
	if (d->method == BY_NODE)
		(void)wait_for_former_node(d);
}

static void move_back(struct drill *d)
{
	const char *owner;

	/* The administrator must first repair the node. */
	if (d->method == BY_HAND && !wait_for_former_node(d))
		return;
	wait_for_former_replica(d);
	if (!move_group(d, d->from, "the group is moving back"))
		return;
	owner = wait_for_new_owner(d, d->to, &(ha_time){});
	if (owner)
		report(d, strcmp(owner, d->from) == 0, "the group is back on", owner);
}

/* Returns a new reference, which is JSON null before the first drill, or NULL without a service. */
static json_t *query_last_drill(const struct drill *d)
{
	json_auto_t *status = query_services(d);
	const json_t *service;

	field_each (service, status, "services")
		if (field_equals(service, "group", d->group))
			return json_incref(json_object_get(service, "last_drill"));
	return NULL;
}

/*
 * The status shows the result about a second later (docs/design/history.md). Without the wait, the
 * next command would take the result of the previous drill for that of this one.
 */
static void record_result(const struct drill *d)
{
	const ha_time deadline = ha_time_add(clock_boottime(), RECORD_TIMEOUT_US);
	json_auto_t *previous = query_last_drill(d);
	json_auto_t *reply =
		cluster_try(d->op, NULL, "DrillRecord",
			    json_pack("{s:s, s:b, s:I}", "group", d->group, "passed", !d->failure,
				      "outage_us", (json_int_t)d->outage_us),
			    OPERATION_CALL_US);

	while (reply && previous) {
		json_auto_t *shown = query_last_drill(d);

		if (!json_equal(shown, previous) || !keep_waiting(d, deadline))
			return;
	}
}

static bool run_drill(struct operation *op, const json_t *)
{
	json_auto_t *last = cluster_try(op, NULL, "GetEvents", json_pack("{s:i}", "limit", 1),
					OPERATION_CALL_US);
	ha_time served_at = clock_boottime();
	struct drill *d = &drill;
	bool has_begun;

	d->last_event = field_get_int(json_array_get(field_get_array(last, "events"), 0), "number");
	has_begun = cause_failover(d);
	d->to = has_begun ? wait_for_new_owner(d, d->from, &served_at) : NULL;
	if (d->to)
		verify_failover(d, served_at);
	if (d->source)
		remove_fault(d);
	if (!d->failure && operation_has_option(op, "back"))
		move_back(d);
	if (has_begun)
		record_result(d);
	return report_result(d);
}

const struct step_type step_drill = {.name = "drill", .run = run_drill, .skips_journal = true};

/* ---- the planner ---- */

static enum method parse_method(struct operation *op)
{
	const char *by = operation_get_option(op, "by") ?: "move";

	for (enum method method = BY_MOVE; method < METHOD_COUNT_; method++)
		if (strcmp(by, methods[method].name) == 0)
			return method;
	operation_refuse(op, OPERATION_USAGE, "Usage",
			 "--by must be move, monitor, node or manual, not '%s'", by);
}

static bool prepare(struct drill *d)
{
	const json_t *prediction;

	if (!check_cluster(d) || !check_group(d) || (d->method == BY_MONITOR && !choose_monitor(d)))
		return false;
	prediction = simulate(d);
	if (d->method != BY_MOVE && !predict_node(d, prediction))
		return false;
	report_services(d, prediction);
	return true;
}

void plan_drill(struct operation *op, struct plan *plan)
{
	struct drill *d = &drill;

	*d = (struct drill){.op = op,
			    .group = operation_get_argument(op, 0),
			    .method = parse_method(op),
			    .expected = operation_get_argument(op, 1),
			    .checks = operation_require(json_array())};
	if (!cluster_load_status(op))
		operation_exit(op);
	d->before = field_find_by_name(op->status, "groups", d->group);
	d->from = field_get_string(d->before, "current");
	if (!prepare(d) && !report_result(d))
		operation_exit(op);
	plan->question =
		message_format("The services of group %s on node %s will be interrupted. Continue",
			       d->group, d->from);
	plan_add_step(plan, &step_drill, NULL);
}
