/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast drill` causes a real failover and verifies each step: it checks the cluster, predicts
 * the result, triggers the failover, checks the outcome and restores the previous state. The first
 * failed step ends the drill, but its changes are still undone. If this program is killed, the
 * affected node undoes the fault when the connection closes.
 */
#include "cli/call.h"
#include "cli/commands/change.h"
#include "include/status.h"
#include "cli/text.h"
#include "cli/tool.h"
#include "lib/util/clock.h"

#include <errno.h>
#include <poll.h>
#include <string.h>

#define DRILL_TIMEOUT_US  (300 * USEC_PER_SEC)
#define POLL_MS		  50
#define RECORD_TIMEOUT_US (5 * USEC_PER_SEC)

enum drill_method { DRILL_MOVE, DRILL_MONITOR, DRILL_SERVER, DRILL_MANUAL, DRILL_METHOD_COUNT_ };

/*
 * The ways in which a drill can cause a failover, each with the agent methods that inject and
 * remove the fault.
 */
static const struct {
	const char *name;
	const char *fault; /* The matching option of `simulate`; NULL if no simulation is needed. */
	const char *method, *begun, *undo, *undone;
} drill_methods[DRILL_METHOD_COUNT_] = {
	[DRILL_MOVE] = {"move", NULL, "GroupMove", "the group is moving", NULL, NULL},
	[DRILL_MONITOR] = {"monitor", "fail", "MonitorFail", "the monitor reports an error",
			   "MonitorUnfail", "the injected failure was cleared"},
	[DRILL_SERVER] = {"node", "leave", "NodeStop", "the node is stopping", "NodeStart",
			  "the node is starting"},
	[DRILL_MANUAL] = {"manual", "down", NULL, NULL, NULL, NULL},
};

struct drill {
	struct cli *cli;
	const struct cli_args *args;
	const char *group;
	enum drill_method method;
	/*
	 * Names of the group's original node, its current node, and the predicted failover target.
	 */
	char from[64], to[64], expected[64];
	char monitor[64];
	/*
	 * Connection to the node on which the group ran, or NULL. When it closes, that node removes
	 * the injected fault.
	 */
	struct varlink_client *client;
	uint64_t outage_us;
	uint64_t timeout_us;   /* Time limit for each step of the drill. */
	json_t *before;	       /* Cluster status before the drill. */
	json_int_t last_event; /* The number of the last event before the fault. */
	json_t *steps;
	unsigned int n;
	bool failed;
	/*
	 * Holdfast cannot verify that the group's standby is in sync, so moves must be forced. The
	 * drill runs in this state only with --force.
	 */
	bool unverified;
};

/* ---- Reporting the steps of the drill ---- */

static void report_drill_step(struct drill *d, bool ok, const char *step, const char *detail)
{
	FILE *f = cli_progress_stream(d->cli);

	d->n++;
	d->failed |= !ok;
	fprintf(f, "%2u. ", d->n);
	text_printf_color(f, d->cli->color, ok ? TEXT_GOOD : TEXT_BAD, ok ? "ok    " : "FAILED");
	text_printf(f, "  %s%s%s\n", step, *detail ? ": " : "", detail);
	fflush(f);
	(void)json_array_append_new(
		d->steps, json_pack("{s:s, s:b, s:s}", "step", step, "ok", ok, "detail", detail));
}

static void copy_string(char *to, size_t size, const char *from)
{
	snprintf(to, size, "%s", from);
}

/* ---- Preconditions ---- */

static size_t count_failover_targets(const struct drill *d, const json_t *group)
{
	const json_t *server;
	size_t n = 0;

	field_each (server, d->before, "nodes")
		n += string_array_contains(field_get_array(group, "nodes"),
					   field_get_string(server, "name")) &&
		     !field_equals(server, "name", d->from) &&
		     field_equals(server, "status", "Online") &&
		     json_array_size(field_get_array(server, "critical_in_error")) == 0;
	return n;
}

static bool check_cluster_healthy(struct drill *d)
{
	const json_t *health = field_get_object(d->before, "verdict");
	/* A group without automatic failover does not make the drill any riskier. */
	bool limited = field_get_bool(health, "config_limited");
	bool healthy = field_equals(health, "level", "healthy") || limited ||
		       cli_has_option(d->args, "force");

	report_drill_step(d, healthy, limited ? "nothing has failed" : "the cluster is healthy",
			  field_get_string(health, "text"));
	if (field_equals(d->before, "mode", "maintenance"))
		report_drill_step(
			d, false, "maintenance mode is off",
			"groups do not fail over in maintenance mode. To leave maintenance mode: "
			"holdfast maintenance off");
	if (field_get_int(d->before, "ratio") > 1)
		report_drill_step(
			d, false, "timeouts are as configured",
			"the timeouts are temporarily extended, which would distort the measured "
			"times. To restore them: holdfast timeouts reset");
	return !d->failed;
}

static bool check_group_can_move(struct drill *d)
{
	const json_t *group = field_find_by_name(d->before, "groups", d->group);

	if (!group) {
		report_drill_step(d, false, "the group exists", d->group);
		return false;
	}
	copy_string(d->from, sizeof d->from, field_get_string(group, "current"));
	report_drill_step(d, field_equals(group, "status", "Online"), "the group is online on",
			  d->from);
	if (d->failed)
		return false;
	if (d->args->arg[1] && strcmp(d->args->arg[1], d->from) == 0) {
		report_drill_step(d, false, "the group can move to the given node",
				  "the group is already running on that node");
		return false;
	}
	report_drill_step(d, count_failover_targets(d, group) > 0, "another node can run the group",
			  count_failover_targets(d, group)
				  ? ""
				  : "no other node in the group's node list is available");
	/*
	 * Require an in-sync replica. The coordinator enforces this only for planned moves (G80),
	 * and would treat an injected fault like a real failure.
	 */
	if (field_equals(group, "switchover", "not-in-sync"))
		report_drill_step(d, false, "another replica is in sync",
				  "for details: holdfast status");
	d->unverified = field_equals(group, "switchover", "unverified");
	return !d->failed;
}

/* Finds a monitor whose recovery target is the group or one of its resources. */
static bool find_monitor_that_recovers_group(struct drill *d)
{
	const char *requested = cli_option_value(d->args, "monitor");
	const json_t *m;

	field_each (m, d->before, "monitors") {
		const char *target = field_get_string(m, "recovery");
		const json_t *resource = field_find_by_name(d->before, "resources", target);

		if (d->monitor[0] ||
		    (requested && *requested ? !field_equals(m, "name", requested)
					     : strcmp(target, d->group) != 0 &&
						       !field_equals(resource, "group", d->group)))
			continue;
		copy_string(d->monitor, sizeof d->monitor, field_get_string(m, "name"));
	}
	report_drill_step(
		d, d->monitor[0], "a monitor can recover the group",
		d->monitor[0]
			? d->monitor
			: "no monitor is configured to recover this group or any of its resources");
	return !d->failed;
}

/*
 * Predicts the node to which the group will move, by simulating the fault with the agent's own
 * decision code. A plain move needs no simulation. Returns false if the drill cannot continue.
 */
static bool predict_target_node(struct drill *d)
{
	char target[2 * sizeof d->from];
	const json_t *reply, *group;

	if (!drill_methods[d->method].fault) {
		copy_string(d->expected, sizeof d->expected,
			    d->args->arg[1] ? d->args->arg[1] : "");
		return true;
	}
	snprintf(target, sizeof target, "%s%s%s", d->monitor, *d->monitor ? "@" : "", d->from);
	reply = tool_simulate_fault(d->cli, drill_methods[d->method].fault, target);
	if (!reply) {
		report_drill_step(d, false, "the failover can be simulated", "");
		return false;
	}
	group = field_find_by_name(reply, "groups", d->group);
	if (field_get_bool(group, "unreachable") && !field_equals(group, "after", d->from)) {
		report_drill_step(d, false, "expected node, by simulation",
				  field_get_string(group, "text"));
		return false;
	}
	copy_string(d->expected, sizeof d->expected, field_get_string(group, "after"));
	report_drill_step(d, d->expected[0] && strcmp(d->expected, d->from) != 0,
			  "expected node, by simulation",
			  d->expected[0] ? d->expected : "none: the group would stay down");
	return !d->failed;
}

/* Names the other services of the group, and those of the groups that the same fault interrupts. */
static void report_other_services(struct drill *d)
{
	struct cli quiet = cli_copy_quiet(d->cli);
	const json_t *status = call_get_status_with_services(&quiet, CALL_TIMEOUT_US), *service;
	const char *fault = drill_methods[d->method].fault;
	char target[2 * sizeof d->from], names[512] = "";
	const json_t *prediction;
	size_t n = 0;

	if (fault)
		snprintf(target, sizeof target, "%s%s%s", d->monitor, *d->monitor ? "@" : "",
			 d->from);
	else
		snprintf(target, sizeof target, "%s%s%s", d->group, *d->expected ? "@" : "",
			 d->expected);
	prediction = tool_simulate_fault(&quiet, fault ?: "move", target);
	field_each (service, status, "services") {
		const char *group = field_get_string(service, "group");

		if (strcmp(group, d->group) != 0 &&
		    !*field_get_string(field_find_by_name(prediction, "groups", group), "text"))
			continue;
		snprintf(names + strlen(names), sizeof names - strlen(names), "%s%s",
			 n++ ? ", " : "", field_get_string(service, "name"));
	}
	if (n > 1)
		report_drill_step(d, true, "these services will be interrupted", names);
}

static bool confirm_drill(struct drill *d)
{
	report_other_services(d);
	d->failed |= confirm_unless_yes(
			     d->cli, d->args,
			     "The services of group %s on node %s will be interrupted. Continue",
			     d->group, d->from) != CLI_OK;
	return !d->failed;
}

/* ---- Injecting the fault ---- */

static bool report_agent_reply_as_step(struct drill *d, bool ok, const json_t *reply,
				       const char *step)
{
	report_drill_step(d, ok, step, ok ? field_get_string(reply, "outcome") : "refused");
	return ok;
}

static bool call_and_report_step(struct drill *d, const char *method, json_t *parameters,
				 const char *step)
{
	const json_t *reply = call_agent(d->cli, method, parameters, DRILL_TIMEOUT_US);

	return report_agent_reply_as_step(d, reply != NULL, reply, step);
}

static bool connect_to_source_node(struct drill *d)
{
	char error[VARLINK_HOST_ERROR_SIZE] = "";
	int r = 0;

	if (field_get_bool(field_find_by_name(d->before, "nodes", d->from), "self"))
		d->client = call_connect_agent(d->cli);
	else
		r = varlink_client_connect_host(d->cli->socket, d->from, error, &d->client);
	if (!d->client)
		report_drill_step(d, false, "the node accepts commands",
				  *error ? error : strerror(-r));
	return !d->failed;
}

/*
 * Builds the parameters for the agent calls that inject and remove the fault. Both calls take the
 * same ones.
 */
static json_t *build_fault_parameters(const struct drill *d)
{
	return json_pack("{s:s, s:s*}", "node", d->from, "monitor",
			 d->method == DRILL_MONITOR ? d->monitor : NULL);
}

static json_t *build_move_parameters(const struct drill *d, const char *node)
{
	return json_pack("{s:s, s:s*, s:o*}", "group", d->group, "node", node, "force",
			 d->unverified ? json_true() : NULL);
}

static bool inject_reversible_fault(struct drill *d)
{
	json_t *parameters = build_fault_parameters(d), *reply = NULL;
	int r;

	if (!connect_to_source_node(d))
		return false;
	(void)json_object_set_new(parameters, "while_connected", json_true());
	r = varlink_client_call(d->client, drill_methods[d->method].method, parameters,
				DRILL_TIMEOUT_US, &reply);
	if (r < 0)
		(void)call_report_error(d->cli, d->client, r);
	return report_agent_reply_as_step(d, r >= 0, reply, drill_methods[d->method].begun);
}

static bool trigger_failover(struct drill *d)
{
	if (drill_methods[d->method].undo)
		return inject_reversible_fault(d);
	if (drill_methods[d->method].method)
		return call_and_report_step(d, drill_methods[d->method].method,
					    build_move_parameters(d, d->args->arg[1]),
					    drill_methods[d->method].begun);
	fprintf(d->cli->err,
		"Now cause the failure on %s, for example by cutting its power or its network.\n",
		d->from);
	return true;
}

/* ---- Observing the failover ---- */

static bool is_group_online_elsewhere(struct drill *d, const json_t *status)
{
	const json_t *group = field_find_by_name(status, "groups", d->group);

	if (!field_equals(group, "status", "Online") || field_equals(group, "current", d->from) ||
	    !*field_get_string(group, "current"))
		return false;
	copy_string(d->to, sizeof d->to, field_get_string(group, "current"));
	return true;
}

/* Ends the drill if the cluster has given up a start on a node. A retry there may still succeed. */
static bool has_start_failed(struct drill *d, const json_t *status)
{
	const json_t *failed_on =
		field_get_array(field_find_by_name(status, "groups", d->group), "failed_on");
	struct cli quiet = cli_copy_quiet(d->cli);
	_cleanup_json_ json_t *reply = NULL;
	const json_t *event;

	if (json_array_size(failed_on) > 0)
		reply = call_agent(&quiet, "GetEvents", json_pack("{s:I}", "since", d->last_event),
				   CALL_TIMEOUT_US);
	field_each (event, reply, "events") {
		if (!field_equals(event, "name", "resource-start-failed") ||
		    !field_equals(event, "group", d->group) ||
		    field_equals(event, "origin", d->from) ||
		    !string_array_contains(failed_on, field_get_string(event, "origin")))
			continue;
		report_drill_step(d, false, "the group started on another node",
				  field_get_string(event, "message"));
		return true;
	}
	return false;
}

/*
 * Polls until the group is online on another node, and estimates the outage. The outage starts at
 * the last poll that showed the group online on its old node, or at `requested_at` if no poll did.
 */
static bool wait_for_failover(struct drill *d, ha_time requested_at)
{
	ha_time last_good = requested_at, until = ha_time_add(clock_boottime(), d->timeout_us);

	while (ha_time_before(clock_boottime(), until)) {
		_cleanup_json_ json_t *status = call_get_status(d->cli);

		if (!status) {
			report_drill_step(d, false, "holdfastd answers",
					  "run the drill on another node");
			return false;
		}
		if (has_start_failed(d, status))
			return false;
		if (is_group_online_elsewhere(d, status)) {
			d->outage_us = ha_time_since(clock_boottime(), last_good);
			return true;
		}
		if (field_equals(field_find_by_name(status, "groups", d->group), "status",
				 "Online"))
			last_good = clock_boottime();
		(void)poll(NULL, 0, POLL_MS);
	}
	report_drill_step(d, false, "the group started on another node", "timed out");
	return false;
}

/*
 * Returns the outage that the cluster has recorded for this failover, or 0 if it is not known yet.
 */
static uint64_t query_recorded_outage(const struct drill *d, struct varlink_client *client)
{
	_cleanup_json_ json_t *reply = NULL;
	const json_t *row;

	if (varlink_client_call(client, "GetFailovers", json_object(), CALL_TIMEOUT_US, &reply) < 0)
		return 0;
	field_each (row, reply, "failovers") /* The newest failover is listed first. */
		if (field_equals(row, "group", d->group))
			return field_get_int(row, "started_wall_us") >
					       field_get_int(d->before, "now_wall_us")
				       ? (uint64_t)field_get_int(row, "outage_us")
				       : 0;
	return 0;
}

/*
 * Replaces the outage estimated by polling with the exact value from the event log. Waits up to
 * RECORD_TIMEOUT_US for the other nodes' events to arrive.
 */
static void wait_for_recorded_outage(struct drill *d)
{
	ha_time until = ha_time_add(clock_boottime(), RECORD_TIMEOUT_US);
	_cleanup_client_ struct varlink_client *client = call_connect_agent(d->cli);
	uint64_t outage_us = 0;

	if (!client)
		return;
	while (!(outage_us = query_recorded_outage(d, client)) &&
	       ha_time_before(clock_boottime(), until))
		(void)poll(NULL, 0, POLL_MS);
	d->outage_us = outage_us ?: d->outage_us;
}

/* Checks that the groups which ran on other nodes before the drill still run there. */
static void check_other_groups_unmoved(struct drill *d, const json_t *status)
{
	char detail[256] = "";
	const json_t *was;

	field_each (was, d->before, "groups") {
		const char *name = field_get_string(was, "name");
		const json_t *now = field_find_by_name(status, "groups", name);

		if (strcmp(name, d->group) != 0 && field_equals(was, "status", "Online") &&
		    !field_equals(was, "current", d->from) &&
		    (!field_equals(now, "status", "Online") ||
		     !field_equals(now, "current", field_get_string(was, "current"))))
			snprintf(detail, sizeof detail, "%s was interrupted", name);
	}
	report_drill_step(d, !detail[0], "groups on other nodes kept running", detail);
}

/* Fails the drill if the group is online on a node that clients cannot reach (G16, A23). */
static void check_clients_can_reach_group(struct drill *d, const json_t *status)
{
	const json_t *group = field_find_by_name(status, "groups", d->group);
	const json_t *from = field_find_by_name(d->before, "nodes", d->from);
	const json_t *to = field_find_by_name(status, "nodes", d->to);

	if (field_equals(group, "service", "unreachable") ||
	    (field_equals(from, "arbiter", "good") && field_equals(to, "arbiter", "lost")))
		report_drill_step(d, false, "clients can reach the group",
				  "for details: holdfast status");
}

static void verify_failover_result(struct drill *d)
{
	const json_t *status;
	char detail[128];

	wait_for_recorded_outage(d);
	snprintf(detail, sizeof detail, "on %s after %.3f s", d->to, (double)d->outage_us / 1e6);
	report_drill_step(d, true, "the group is online again", detail);
	if (d->expected[0])
		report_drill_step(d, strcmp(d->expected, d->to) == 0,
				  "the group runs on the expected node", d->expected);
	status = call_get_status(d->cli);
	if (!status)
		return;
	check_clients_can_reach_group(d, status);
	check_other_groups_unmoved(d, status);
}

/* ---- Cleanup ---- */

static bool wait_for_node_online(struct drill *d)
{
	ha_time until = ha_time_add(clock_boottime(), d->timeout_us);

	while (ha_time_before(clock_boottime(), until)) {
		_cleanup_json_ json_t *status = call_get_status(d->cli);

		if (field_equals(field_find_by_name(status, "nodes", d->from), "status",
				 "Online")) {
			report_drill_step(d, true, "the node is online", d->from);
			return true;
		}
		(void)poll(NULL, 0, POLL_MS);
	}
	report_drill_step(d, false, "the node is online", "timed out");
	return false;
}

/*
 * Asks the node to remove the injected fault. A connection error counts as success, because closing
 * the connection also removes the fault.
 */
static void remove_injected_fault(struct drill *d)
{
	_cleanup_json_ json_t *reply = NULL;
	int r;

	if (!d->client)
		return;
	r = varlink_client_call(d->client, drill_methods[d->method].undo, build_fault_parameters(d),
				DRILL_TIMEOUT_US, &reply);
	if (r == -EREMOTEIO)
		(void)call_report_error(d->cli, d->client, r);
	(void)report_agent_reply_as_step(d, r != -EREMOTEIO, reply,
					 drill_methods[d->method].undone);
	d->client = varlink_client_free(d->client);
	if (d->method == DRILL_SERVER)
		(void)wait_for_node_online(d);
}

/*
 * Waits until the former primary has caught up. If it is still behind at the timeout, the cluster
 * will refuse to move the group back.
 */
static void wait_for_replica_in_sync(struct drill *d)
{
	const json_t *before = field_find_by_name(d->before, "groups", d->group);
	ha_time until = ha_time_add(clock_boottime(), d->timeout_us);

	while (json_array_size(field_get_array(before, "standbys_in_sync")) &&
	       ha_time_before(clock_boottime(), until)) {
		_cleanup_json_ json_t *status = call_get_status(d->cli);
		const json_t *group = field_find_by_name(status, "groups", d->group);

		if (!group ||
		    string_array_contains(field_get_array(group, "standbys_in_sync"), d->from))
			return;
		(void)poll(NULL, 0, POLL_MS);
	}
}

static void move_group_back(struct drill *d)
{
	uint64_t outage_us = d->outage_us; /* Preserve the outage of the actual failover. */
	ha_time requested_at = clock_boottime();
	char there[64];

	if (!cli_has_option(d->args, "back"))
		return;
	/* If the administrator caused the fault by hand, wait until the node has been repaired. */
	if (d->method == DRILL_MANUAL && !wait_for_node_online(d))
		return;
	wait_for_replica_in_sync(d);
	if (!call_and_report_step(d, "GroupMove", build_move_parameters(d, d->from),
				  "the group is moving back"))
		return;
	copy_string(there, sizeof there, d->from);
	/*
	 * wait_for_failover() waits for the group to leave d->from, so set it to the current node.
	 */
	copy_string(d->from, sizeof d->from, d->to);
	if (wait_for_failover(d, requested_at))
		report_drill_step(d, strcmp(d->to, there) == 0, "the group is back on", d->to);
	/* The result describes the failover, not the move back. */
	copy_string(d->to, sizeof d->to, d->from);
	copy_string(d->from, sizeof d->from, there);
	d->outage_us = outage_us;
}

/* ---- The command ---- */

static enum drill_method parse_drill_method(struct cli *cli, const char *by)
{
	for (enum drill_method method = DRILL_MOVE; method < DRILL_METHOD_COUNT_; method++)
		if (strcmp(by ? by : "move", drill_methods[method].name) == 0)
			return method;
	cli_usage_error(cli, "--by must be move, monitor, node or manual, not '%s'", by);
}

/*
 * Returns the group's last drill according to the status, which the caller owns. That is a JSON
 * null if there was none, and NULL if the query has failed or the group has no service.
 */
static json_t *query_last_drill(struct cli *cli, const char *group)
{
	_cleanup_json_ json_t *reply = call_agent(
		cli, "GetStatus", json_pack("{s:[s]}", "lists", "services"), CALL_TIMEOUT_US);
	const json_t *service;

	field_each (service, field_get_object(reply, "status"), "services")
		if (field_equals(service, "group", group))
			return json_incref(json_object_get(service, "last_drill"));
	return NULL;
}

/*
 * The status shows a result about a second after it was recorded (docs/design/history.md). Without
 * this wait, the next command would take the result of the previous drill for that of this one.
 */
static void wait_for_result_in_status(struct cli *cli, const char *group, const json_t *previous)
{
	ha_time until = ha_time_add(clock_boottime(), RECORD_TIMEOUT_US);

	while (ha_time_before(clock_boottime(), until)) {
		_cleanup_json_ json_t *shown = query_last_drill(cli, group);

		if (!json_equal(shown, previous))
			return;
		(void)poll(NULL, 0, POLL_MS);
	}
}

/* An older daemon lacks the method, which does not affect the drill. */
static void record_result(const struct drill *d)
{
	struct cli quiet = cli_copy_quiet(d->cli);
	_cleanup_json_ json_t *previous = query_last_drill(&quiet, d->group);
	_cleanup_json_ json_t *reply =
		call_agent(&quiet, "DrillRecord",
			   json_pack("{s:s, s:b, s:I}", "group", d->group, "passed", !d->failed,
				     "outage_us", (json_int_t)d->outage_us),
			   CALL_TIMEOUT_US);

	if (reply && previous)
		wait_for_result_in_status(&quiet, d->group, previous);
}

static json_int_t query_last_event(struct cli *cli)
{
	_cleanup_json_ json_t *reply =
		call_agent(cli, "GetEvents", json_pack("{s:i}", "limit", 1), CALL_TIMEOUT_US);

	return field_get_int(json_array_get(field_get_array(reply, "events"), 0), "number");
}

static void run_drill_steps(struct drill *d)
{
	ha_time requested_at;
	bool has_begun;

	if (!check_cluster_healthy(d) || !check_group_can_move(d) ||
	    (d->method == DRILL_MONITOR && !find_monitor_that_recovers_group(d)) ||
	    !predict_target_node(d) || !confirm_drill(d))
		return;
	d->last_event = query_last_event(d->cli);
	requested_at = clock_boottime();
	has_begun = trigger_failover(d);
	if (has_begun && wait_for_failover(d, requested_at))
		verify_failover_result(d);
	remove_injected_fault(d);
	if (d->to[0] && !d->failed)
		move_group_back(d);
	if (has_begun)
		record_result(d);
}

enum cli_exit cli_failover_drill(struct cli *cli, const struct cli_args *args)
{
	struct drill d = {.cli = cli, .args = args, .group = args->arg[0], .steps = json_array()};
	enum cli_exit code = CLI_OK;

	d.method = parse_drill_method(cli, cli_option_value(args, "by"));
	d.timeout_us = cli_option_duration_us(cli, args, "timeout", DRILL_TIMEOUT_US);
	call_redirect_to_member(cli, cli->err);
	d.before = call_get_status(cli);
	cli->keep_going = true;
	run_drill_steps(&d);
	if (cli->json)
		code = cli_print_json(cli, json_pack("{s:s, s:b, s:s, s:s, s:I, s:O}", "group",
						     d.group, "passed", !d.failed, "from", d.from,
						     "to", d.to, "outage_us",
						     (json_int_t)d.outage_us, "steps", d.steps));
	else
		fprintf(cli->out, "\nThe drill %s.\n", d.failed ? "failed" : "succeeded");
	return d.failed ? CLI_FAILED : code;
}
