/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Reports the result of a command to its client, after the core has replied
 * (agent/daemon/api/command.c). The entry point is handle_command_result(), near the end. For an
 * accepted command, the reply says whether it is done, has failed or is still running. That is
 * evaluated once, or until completion if the client waits.
 */
#include "agent/manager/command_result.h"
#include "agent/manager/history.h"
#include "agent/manager/maintenance.h"

#include "include/resource_type.h"
#include "lib/status/command.h"
#include "lib/util/parse.h"

#include <stdio.h>
#include <string.h>

/* time to wait for a simultaneous command that may supersede the client's */
#define CONFLICT_WINDOW_US (50 * USEC_PER_MSEC)

/* ---- progress ---- */

/*
 * A command is considered stuck after this time without activity. An automatic retry of a failed
 * start would have begun by then.
 */
#define STUCK_US (3 * USEC_PER_SEC)
/*
 * A command counts as failed once a node has been without quorum, or without a connection, for this
 * long.
 */
#define DISCONNECTED_US (10 * USEC_PER_SEC)

/* Formats the progress message into `text`, and evaluates to `outcome`. */
#define outcome_with_text(text, outcome, ...) \
	((void)snprintf(text, COMMAND_TEXT_SIZE, __VA_ARGS__), (outcome))

static const char *node_name(const struct request_context *req, uint8_t node)
{
	const char *name = config_node_name(req->config, node);

	return name ? name : "no node";
}

static bool is_command_superseded(const struct tracked_command *c, const struct request_id *newest)
{
	return c->code == REPLY_ACCEPTED && newest->number != 0 &&
	       (newest->node != c->id.node || newest->incarnation != c->id.incarnation ||
		newest->number != c->id.number);
}

/* Returns true once the condition `holds` has been true continuously for `us` microseconds. */
static bool condition_held_for(const struct request_context *req, struct tracked_command *c,
			       bool holds, uint64_t us)
{
	if (!holds || c->stuck_since.us == 0)
		c->stuck_since = holds ? req->now : HA_TIME_ZERO;
	return holds && ha_time_since(req->now, c->stuck_since) >= us;
}

static enum command_outcome report_replaced_command(const struct request_context *req,
						    const struct request_id *by, char *text)
{
	return outcome_with_text(text, OUTCOME_REPLACED,
				 "superseded by a later command issued on node %s",
				 node_name(req, by->node));
}

/* ---- progress: groups ---- */

static bool was_resource_stopped_by_admin(const struct request_context *req,
					  const struct tracked_command *c)
{
	return is_resource_stopped_by_admin(req->config, req->core, c->object, req->now);
}

/* Returns true if a later command has set a desired state that contradicts this one. */
static bool is_overruled_by_later_command(const struct request_context *req,
					  const struct tracked_command *c,
					  const struct group_desired *desired)
{
	uint8_t to = desired->target != NODE_NONE ? desired->target : desired->owner;
	bool up = desired->target_state == TARGET_ONLINE;

	if (!is_command_superseded(c, &desired->request))
		return false;
	if (c->kind == REQUEST_GROUP_STOP)
		return up;
	if (c->kind == REQUEST_RESOURCE_STOP)
		return up && !was_resource_stopped_by_admin(req, c);
	if (!up || (c->kind == REQUEST_RESOURCE_START && was_resource_stopped_by_admin(req, c)))
		return true;
	if (c->target == NODE_NONE)
		return c->kind == REQUEST_GROUP_MOVE && to != NODE_NONE && to == c->from;
	return to != NODE_NONE && to != c->target;
}

static bool is_resource_state_pending(enum resource_state state)
{
	return state == RESOURCE_STARTING || state == RESOURCE_STOPPING ||
	       state == RESOURCE_UNKNOWN;
}

/*
 * Returns the name of a resource of the group that failed to start on `node`. Returns NULL if there
 * is no such resource, or if another resource is still starting or stopping there.
 */
static const char *find_failed_start(const struct request_context *req, uint16_t group,
				     uint8_t node)
{
	const char *failed = NULL;

	for (uint16_t i = 0; i < req->config->n_resources && node != NODE_NONE; i++) {
		enum resource_state state;

		if (req->config->resources[i].group != group)
			continue;
		state = core_get_resource_state(req->core, i, node);
		if (is_resource_state_pending(state))
			return NULL;
		if (state == RESOURCE_START_FAILED && !failed)
			failed = req->config->resources[i].name;
	}
	return failed;
}

static void describe_group_state(const struct request_context *req, const struct tracked_command *c,
				 const struct core_group_info *info, char *text)
{
	const char *other = info->waits_for < req->config->n_groups
				    ? req->config->groups[info->waits_for].name
				    : NULL;
	bool placed = info->current != NODE_NONE;
	int n = snprintf(text, COMMAND_TEXT_SIZE, "group %s is %s%s%s",
			 req->config->groups[c->group].name,
			 group_state_to_string((enum group_state)info->state), placed ? " on " : "",
			 placed ? node_name(req, info->current) : "");
	char reason[HEALTH_TEXT_SIZE];

	if (info->blocked != GROUP_BLOCK_NONE)
		(void)snprintf(
			text + n, COMMAND_TEXT_SIZE - (size_t)n, ": %.90s",
			health_format_block_reason((enum group_block)info->blocked, other, reason));
	else if (other)
		(void)snprintf(text + n, COMMAND_TEXT_SIZE - (size_t)n, ": it waits for group %s",
			       other);
}

/*
 * Returns whether this reason for a blocked group (enum group_block) persists until an
 * administrator intervenes.
 */
static bool is_block_permanent(uint8_t block)
{
	return block == GROUP_BLOCK_SUSPENDED || block == GROUP_BLOCK_STANDBY ||
	       block == GROUP_BLOCK_EXCLUDED || block == GROUP_BLOCK_MONITOR_ERROR ||
	       block == GROUP_BLOCK_MISSING || block == GROUP_BLOCK_ADDRESS_IN_USE ||
	       block == GROUP_BLOCK_IN_USE;
}

/*
 * Returns how much longer than usual the group may stay blocked for the reason `block`. A group
 * with clones needs extra time for its instances to start and for their OCF agents to set a
 * promotion score (G48).
 */
static uint64_t clone_start_grace_us(const struct config *config, uint16_t group, uint8_t block)
{
	uint64_t us = 0;

	for (uint16_t i = 0; block == GROUP_BLOCK_MISSING && i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		if (r->group == group && r->everywhere && r->type->has_reconcile &&
		    r->start_timeout_us > us)
			us = r->start_timeout_us;
	}
	return us;
}

/*
 * Returns true if the group makes no progress: a start failed with no retry or failover left, or it
 * is blocked.
 */
static bool is_group_start_stuck(const struct request_context *req, struct tracked_command *c,
				 const struct core_group_info *info, char *text)
{
	const char *resource = find_failed_start(req, c->group, info->current);

	if (group_block_needs_start((enum group_block)info->blocked)) {
		describe_group_state(req, c, info, text);
		return true;
	}
	if (!condition_held_for(req, c, resource || is_block_permanent(info->blocked),
				STUCK_US +
					clone_start_grace_us(req->config, c->group, info->blocked)))
		return false;
	if (resource)
		(void)snprintf(text, COMMAND_TEXT_SIZE, "resource %s did not start on %s", resource,
			       node_name(req, info->current));
	else
		describe_group_state(req, c, info, text);
	return true;
}

static enum command_outcome evaluate_online_group(const struct request_context *req,
						  const struct tracked_command *c,
						  const struct core_group_info *info, char *text)
{
	const char *group = req->config->groups[c->group].name;
	char cause[COMMAND_TEXT_SIZE];

	if (c->target != NODE_NONE && info->current != c->target &&
	    node_mask_has(info->failed_on, c->target))
		return outcome_with_text(
			text, OUTCOME_FAILED, "group %s failed on %s and is online on %s: %s",
			group, node_name(req, c->target), node_name(req, info->current),
			events_describe_failed_start(req->events, group, cause, sizeof cause));
	/*
	 * The group runs on another node and is no longer moving to the requested node. The group
	 * may have started on the requested node and moved away again between two polls (G21).
	 */
	if (c->target != NODE_NONE && info->current != c->target &&
	    info->desired.target != c->target)
		return outcome_with_text(text, OUTCOME_FAILED,
					 "group %s is online on %s, not on %s", group,
					 node_name(req, info->current), node_name(req, c->target));
	if ((c->target == NODE_NONE || info->current == c->target) &&
	    (c->kind != REQUEST_GROUP_MOVE || info->current != c->from ||
	     c->code == REPLY_NOTHING_TO_DO))
		return outcome_with_text(text, OUTCOME_DONE, "group %s is online on %s", group,
					 node_name(req, info->current));
	/*
	 * The move has ended but the group is still on its original node, perhaps because the
	 * target node was lost.
	 */
	if (c->kind == REQUEST_GROUP_MOVE &&
	    (info->failed_on || (c->target == NODE_NONE && info->desired.target == NODE_NONE)))
		return outcome_with_text(
			text, OUTCOME_FAILED,
			"group %s did not start on another node and is online on %s again%s%s",
			group, node_name(req, info->current), info->failed_on ? ": " : "",
			info->failed_on ? events_describe_failed_start(req->events, group, cause,
								       sizeof cause)
					: "");
	describe_group_state(req, c, info, text);
	return OUTCOME_RUNNING;
}

/*
 * During a rollback to a snapshot, the group counts as online with only its volumes. The command
 * cannot wait for the end, which is a change of the configuration.
 */
static void mention_rollback(const struct request_context *req, uint16_t group, char *text)
{
	for (uint8_t v = 0; v < req->config->n_volumes; v++)
		if (req->config->volumes[v].back && req->health->volumes[v].group == group)
			(void)snprintf(text, COMMAND_TEXT_SIZE,
				       "group %s starts its services when volume %s has been "
				       "rolled back. See: holdfast status",
				       req->config->groups[group].name,
				       req->config->volumes[v].name);
}

static enum command_outcome evaluate_group_start(const struct request_context *req,
						 struct tracked_command *c,
						 const struct core_group_info *info, char *text)
{
	const char *group = req->config->groups[c->group].name;

	if (info->state == GROUP_ONLINE && info->desired.target_state == TARGET_ONLINE &&
	    info->current == info->desired.owner) {
		enum command_outcome outcome = evaluate_online_group(req, c, info, text);

		if (outcome == OUTCOME_DONE)
			mention_rollback(req, c->group, text);
		return outcome;
	}
	if (info->failed)
		return outcome_with_text(text, OUTCOME_FAILED,
					 "group %s failed on every available node", group);
	if (info->state == GROUP_STOP_FAILED)
		return outcome_with_text(text, OUTCOME_FAILED, "group %s did not stop on %s", group,
					 node_name(req, info->current));
	if (is_group_start_stuck(req, c, info, text))
		return OUTCOME_FAILED;
	describe_group_state(req, c, info, text);
	return OUTCOME_RUNNING;
}

/* Returns true if a clone instance of the group still has to stop on a member (G40). */
static bool has_standby_instances(const struct request_context *req, uint16_t group)
{
	struct core_self_info self;
	unsigned int n;

	core_get_self_info(req->core, req->now, &self);
	node_mask_for_each (n, self.view.members) {
		for (uint16_t i = 0; i < req->config->n_resources; i++)
			if (req->config->resources[i].group == group &&
			    core_get_resource_state(req->core, i, (uint8_t)n) == RESOURCE_STANDBY)
				return true;
	}
	return false;
}

static enum command_outcome evaluate_group_stop(const struct request_context *req,
						const struct tracked_command *c,
						const struct core_group_info *info, char *text)
{
	describe_group_state(req, c, info, text);
	if (info->state == GROUP_OFFLINE)
		return has_standby_instances(req, c->group) ? OUTCOME_RUNNING : OUTCOME_DONE;
	return info->state == GROUP_STOP_FAILED ? OUTCOME_FAILED : OUTCOME_RUNNING;
}

/* ---- progress: resources ---- */

static enum command_outcome evaluate_resource_start(const struct request_context *req,
						    struct tracked_command *c,
						    const struct core_group_info *info, char *text)
{
	const char *name = req->config->resources[c->object].name;
	uint8_t at = info->current;
	enum resource_state state = at == NODE_NONE
					    ? RESOURCE_OFFLINE
					    : core_get_resource_state(req->core, c->object, at);
	enum command_outcome outcome = OUTCOME_RUNNING;

	if (info->failed) {
		describe_group_state(req, c, info, text);
		return OUTCOME_FAILED;
	}
	if (is_group_start_stuck(req, c, info, text))
		return OUTCOME_FAILED;
	if (state == RESOURCE_ONLINE && (c->target == NODE_NONE || at == c->target))
		outcome = OUTCOME_DONE;
	else if (state == RESOURCE_ONLINE && info->desired.target != c->target)
		outcome = OUTCOME_FAILED; /* the group is no longer moving to the target */
	(void)snprintf(text, COMMAND_TEXT_SIZE, "resource %s is %s%s%s", name,
		       resource_state_to_string(state), at == NODE_NONE ? "" : " on ",
		       at == NODE_NONE ? "" : node_name(req, at));
	return outcome;
}

static enum command_outcome evaluate_resource_stop(const struct request_context *req,
						   const struct tracked_command *c, char *text)
{
	const struct group_config *group = &req->config->groups[c->group];
	const char *name = req->config->resources[c->object].name;
	struct core_self_info self;

	core_get_self_info(req->core, req->now, &self);
	for (uint8_t i = 0; i < group->n_nodes; i++) {
		uint8_t node = group->nodes[i];
		enum resource_state state = core_get_resource_state(req->core, c->object, node);

		if (!node_mask_has(self.view.members, node) || state == RESOURCE_OFFLINE)
			continue;
		(void)snprintf(text, COMMAND_TEXT_SIZE, "resource %s is %s on %s", name,
			       resource_state_to_string(state), node_name(req, node));
		return state == RESOURCE_STOP_FAILED ? OUTCOME_FAILED : OUTCOME_RUNNING;
	}
	return outcome_with_text(text, OUTCOME_DONE, "resource %s is offline", name);
}

/*
 * Evaluates a command that stops a group or a resource. The stop counts as complete only when it is
 * certain that the previous node no longer runs the group, because the client may then access the
 * group's data.
 */
static enum command_outcome evaluate_stop_command(const struct request_context *req,
						  struct tracked_command *c,
						  const struct core_group_info *info, char *text)
{
	enum command_outcome outcome = c->kind == REQUEST_GROUP_STOP
					       ? evaluate_group_stop(req, c, info, text)
					       : evaluate_resource_stop(req, c, text);

	if (outcome != OUTCOME_DONE || c->from == NODE_NONE ||
	    !node_is_unconfirmed_down(req->core, c->from, req->now))
		return outcome;
	return outcome_with_text(
		text,
		condition_held_for(req, c, true, DISCONNECTED_US) ? OUTCOME_FAILED
								  : OUTCOME_RUNNING,
		"group %s may still run on %s, which is unreachable and not confirmed off",
		req->config->groups[c->group].name, node_name(req, c->from));
}

/* Evaluates a group command or a resource command. Both change the desired state of a group. */
static enum command_outcome evaluate_group_command(const struct request_context *req,
						   struct tracked_command *c, char *text)
{
	struct core_self_info self;
	struct core_group_info info;

	core_get_self_info(req->core, req->now, &self);
	if (!self.quorate) {
		bool disconnected = self.mode == NODE_MODE_STOPPED ||
				    condition_held_for(req, c, true, DISCONNECTED_US);

		return outcome_with_text(
			text, disconnected ? OUTCOME_FAILED : OUTCOME_RUNNING,
			disconnected ? "%s has left the cluster and cannot report the result of "
				       "this command"
				     : "waiting: node %s has no quorum",
			node_name(req, req->self));
	}
	core_get_group_info(req->core, c->group, req->now, &info);
	if (is_overruled_by_later_command(req, c, &info.desired))
		return report_replaced_command(req, &info.desired.request, text);
	switch (c->kind) {
	case REQUEST_GROUP_STOP:
	case REQUEST_RESOURCE_STOP:
		return evaluate_stop_command(req, c, &info, text);
	case REQUEST_RESOURCE_START:
		return evaluate_resource_start(req, c, &info, text);
	default:
		return evaluate_group_start(req, c, &info, text);
	}
}

/* ---- progress: nodes ---- */

static bool node_has_left(const struct core_peer_info *info)
{
	return info->state == PEER_LEFT || info->mode == NODE_MODE_STOPPED;
}

/*
 * Returns the name of a group that keeps `node` from leaving because it failed to stop there, or
 * NULL. The resource states are checked, because group states are not available on a node that has
 * left the view.
 */
static const char *find_group_failed_to_stop(const struct request_context *req, uint8_t node)
{
	for (uint16_t i = 0; i < req->config->n_resources; i++)
		if (core_get_resource_state(req->core, i, node) == RESOURCE_STOP_FAILED)
			return req->config->groups[req->config->resources[i].group].name;
	return NULL;
}

static bool is_start_command(const struct tracked_command *c)
{
	return c->kind == REQUEST_NODE_START || c->kind == REQUEST_CLUSTER_START;
}

/* Evaluates a node that has not reached the requested state yet. */
static enum command_outcome evaluate_node_transition(const struct request_context *req,
						     struct tracked_command *c, uint8_t node,
						     char *text)
{
	const char *name = node_name(req, node), *group = NULL;
	struct core_peer_info info;
	bool leaves;

	core_get_peer_info(req->core, node, req->now, &info);
	leaves = info.phase == NODE_MODE_STOPPING || info.phase == NODE_MODE_STOPPED;
	if (is_command_superseded(c, &info.last_request) && leaves == is_start_command(c))
		return report_replaced_command(req, &info.last_request, text);
	if (is_start_command(c) && info.state == PEER_MISMATCH)
		return outcome_with_text(
			text, OUTCOME_FAILED,
			"node %s cannot join: its configuration differs. To compare: holdfast "
			"config diff %s",
			name, name);
	if (!is_start_command(c))
		group = find_group_failed_to_stop(req, node);
	/*
	 * the node is no longer leaving, because its daemon restarted before the stop was complete
	 * (O4)
	 */
	if (condition_held_for(req, c, !is_start_command(c) && !leaves, STUCK_US))
		return outcome_with_text(text, OUTCOME_FAILED,
					 "holdfastd on %s restarted before the stop was complete",
					 name);
	if (!group)
		return OUTCOME_RUNNING;
	return outcome_with_text(text, OUTCOME_FAILED, "group %s did not stop on %s", group, name);
}

static enum command_outcome evaluate_node_command(const struct request_context *req,
						  struct tracked_command *c, char *text)
{
	struct core_peer_info info;

	core_get_peer_info(req->core, c->target, req->now, &info);
	(void)snprintf(text, COMMAND_TEXT_SIZE, "node %s is %s%s", node_name(req, c->target),
		       node_mode_to_string((enum node_mode)info.mode),
		       info.state == PEER_UNREACHABLE || info.state == PEER_UNKNOWN
			       ? ", unreachable"
		       : info.state == PEER_MEMBER ? ""
						   : ", not a member");
	if (request_kind_is_local(c->kind)) /* effective as soon as the core accepts it */
		return OUTCOME_DONE;
	if (is_start_command(c) ? info.state == PEER_MEMBER && info.mode == NODE_MODE_ONLINE
				: node_has_left(&info))
		return OUTCOME_DONE;
	if (info.state == PEER_UNREACHABLE)
		return outcome_with_text(
			text, OUTCOME_FAILED, "node %s became unreachable before it had %s",
			node_name(req, c->target), is_start_command(c) ? "joined" : "stopped");
	return evaluate_node_transition(req, c, c->target, text);
}

/* ---- progress: standby and maintenance mode of a node or group ---- */

/*
 * Evaluates `node standby`. The command is complete when the node runs no group and the groups that
 * were moved are online again. With --force, the command does not wait for a group that has no
 * other eligible node.
 */
static enum command_outcome evaluate_standby(const struct request_context *req,
					     struct tracked_command *c, char *text)
{
	for (uint16_t g = 0; g < req->config->n_groups; g++) {
		struct core_group_info info;
		bool here, stuck;

		core_get_group_info(req->core, g, req->now, &info);
		here = info.current == c->target || info.desired.owner == c->target;
		stuck = info.failed || is_block_permanent(info.blocked) ||
			group_block_needs_start((enum group_block)info.blocked);
		c->awaited[g] |=
			here || (info.desired.cause == CAUSE_ADMIN && info.state != GROUP_ONLINE &&
				 !stuck && info.blocked == GROUP_BLOCK_NONE);
		if (!here && (!c->awaited[g] || info.state == GROUP_ONLINE ||
			      info.desired.target_state != TARGET_ONLINE ||
			      (c->force && (stuck || info.blocked != GROUP_BLOCK_NONE))))
			continue;
		c->group = g;
		if (!here)
			return evaluate_group_start(req, c, &info, text);
		describe_group_state(req, c, &info, text);
		return info.state == GROUP_STOP_FAILED ? OUTCOME_FAILED : OUTCOME_RUNNING;
	}
	if (node_is_unconfirmed_down(req->core, c->target, req->now))
		return outcome_with_text(
			text,
			condition_held_for(req, c, true, DISCONNECTED_US) ? OUTCOME_FAILED
									  : OUTCOME_RUNNING,
			"node %s is in standby, but is unreachable and may still run groups",
			node_name(req, c->target));
	return outcome_with_text(text, OUTCOME_DONE, "node %s is in standby and runs no groups",
				 node_name(req, c->target));
}

/*
 * Reports that maintenance mode has ended for the cluster, a node or a group. If a group is still
 * in maintenance because of another maintenance setting, the message names that setting, so that
 * the administrator does not assume that the group can fail over again.
 */
static enum command_outcome report_maintenance_ended(const struct request_context *req, char *text)
{
	for (uint16_t g = 0; g < req->config->n_groups; g++) {
		struct core_group_info info;

		core_get_group_info(req->core, g, req->now, &info);
		if (info.in_maintenance)
			return outcome_with_text(
				text, OUTCOME_DONE,
				"maintenance mode is off, but group %s remains in maintenance mode "
				"because of a cluster, node or group setting",
				req->config->groups[g].name);
	}
	return outcome_with_text(text, OUTCOME_DONE, "maintenance mode is off");
}

static enum command_outcome evaluate_service_mode_command(const struct request_context *req,
							  struct tracked_command *c, char *text)
{
	struct core_peer_info info;

	if (c->kind == REQUEST_NODE_UNSTANDBY)
		return outcome_with_text(text, OUTCOME_DONE, "standby is off");
	if (c->kind == REQUEST_NODE_SUSPEND || c->kind == REQUEST_GROUP_SUSPEND)
		return outcome_with_text(text, OUTCOME_DONE, "maintenance mode is on");
	if (c->kind != REQUEST_NODE_STANDBY)
		return report_maintenance_ended(req, text);
	core_get_peer_info(req->core, c->target, req->now, &info);
	if (!info.standby)
		return outcome_with_text(text, OUTCOME_REPLACED,
					 "a later command has taken the node out of standby");
	return evaluate_standby(req, c, text);
}

/* ---- progress: the cluster ---- */

static void append_node_name(const struct request_context *req, uint8_t node, char *text)
{
	size_t n = strlen(text);

	(void)snprintf(text + n, COMMAND_TEXT_SIZE - n, "%s%s", text[n - 1] == ' ' ? "" : ", ",
		       node_name(req, node));
}

/*
 * Evaluates a command that starts or stops the cluster. It is complete when all reachable nodes
 * have joined or left, respectively.
 */
static enum command_outcome evaluate_cluster_start_stop(const struct request_context *req,
							struct tracked_command *c, char *text)
{
	bool start = c->kind == REQUEST_CLUSTER_START;
	enum command_outcome outcome = OUTCOME_DONE;
	struct core_peer_info info;
	char reason[COMMAND_TEXT_SIZE];

	(void)snprintf(text, COMMAND_TEXT_SIZE, "waiting for ");
	for (uint8_t n = 0; n < req->config->n_nodes; n++) {
		bool reachable, done;

		core_get_peer_info(req->core, n, req->now, &info);
		reachable = info.state != PEER_UNKNOWN && info.state != PEER_UNREACHABLE;
		done = start ? info.state == PEER_MEMBER && info.mode == NODE_MODE_ONLINE
			     : node_has_left(&info);
		if (done || (!reachable && n != req->self) || !config_runs_daemon(req->config, n))
			continue;
		outcome = evaluate_node_transition(req, c, n, reason);
		if (outcome != OUTCOME_RUNNING) {
			memcpy(text, reason, sizeof reason);
			return outcome;
		}
		append_node_name(req, n, text);
	}
	if (outcome == OUTCOME_DONE)
		(void)snprintf(text, COMMAND_TEXT_SIZE,
			       start ? "all reachable nodes are online"
				     : "all reachable nodes have stopped");
	return outcome;
}

static enum command_outcome evaluate_maintenance_command(const struct request_context *req,
							 const struct tracked_command *c,
							 const struct core_cluster_info *info,
							 char *text)
{
	bool wanted = c->kind == REQUEST_CLUSTER_SUSPEND;
	bool suspended = info->desired.mode == CLUSTER_SUSPENDED;

	if (!wanted && !suspended)
		return report_maintenance_ended(req, text);
	(void)snprintf(text, COMMAND_TEXT_SIZE, "maintenance mode is %s", suspended ? "on" : "off");
	return suspended == wanted ? OUTCOME_DONE : OUTCOME_RUNNING;
}

static enum command_outcome evaluate_ratio_command(const struct tracked_command *c,
						   const struct core_cluster_info *info, char *text)
{
	unsigned int wanted = c->kind == REQUEST_RATIO_SET && c->ratio > 1 ? c->ratio : 1;
	unsigned int ratio = info->desired.ratio > 1 ? info->desired.ratio : 1;
	char left[DURATION_STRLEN];

	if (ratio == 1)
		(void)snprintf(text, COMMAND_TEXT_SIZE,
			       "the timeouts are back to their configured values");
	else
		(void)snprintf(text, COMMAND_TEXT_SIZE, "timeouts are multiplied by %u for %s",
			       ratio, format_time_span(left, info->ratio_left_us));
	return ratio == wanted ? OUTCOME_DONE : OUTCOME_RUNNING;
}

static enum command_outcome evaluate_cluster_command(const struct request_context *req,
						     struct tracked_command *c, char *text)
{
	struct core_cluster_info info;
	enum command_outcome outcome;

	core_get_cluster_info(req->core, req->now, &info);
	if (request_kind_object_type(c->kind) == REQUEST_ON_RATIO)
		outcome = evaluate_ratio_command(c, &info, text);
	else if (request_kind_object_type(c->kind) == REQUEST_ON_MODE)
		outcome = evaluate_maintenance_command(req, c, &info, text);
	else
		return evaluate_cluster_start_stop(req, c, text);
	if (outcome != OUTCOME_RUNNING || !is_command_superseded(c, &info.desired.request))
		return outcome;
	return report_replaced_command(req, &info.desired.request, text);
}

/* ---- progress: monitors ---- */

static node_mask monitor_pending_nodes(const struct tracked_command *c,
				       const struct core_monitor_info *info, node_mask nodes)
{
	node_mask left = 0;
	unsigned int n;

	if (c->kind == REQUEST_MONITOR_FAIL)
		return nodes & ~info->desired.failing;
	if (c->kind == REQUEST_MONITOR_UNFAIL)
		return nodes & info->desired.failing;
	node_mask_for_each (n, nodes) {
		bool suspended = info->on[n].status == MONITOR_SUSPENDED;

		if (info->on[n].status != MONITOR_UNUSED &&
		    suspended != (c->kind == REQUEST_MONITOR_SUSPEND))
			left |= node_bit(n);
	}
	return left;
}

static enum command_outcome evaluate_monitor_command(const struct request_context *req,
						     const struct tracked_command *c, char *text)
{
	const struct monitor_config *config = &req->config->monitors[c->object];
	node_mask nodes = c->target == NODE_NONE ? config->nodes : node_bit(c->target);
	struct core_monitor_info info;
	node_mask pending;
	unsigned int n;

	core_get_monitor_info(req->core, c->object, &info);
	pending = monitor_pending_nodes(c, &info, nodes);
	if (!pending)
		return outcome_with_text(text, OUTCOME_DONE, "done on %s",
					 c->target == NODE_NONE ? "every node"
								: node_name(req, c->target));
	if (is_command_superseded(c, &info.desired.request))
		return report_replaced_command(req, &info.desired.request, text);
	(void)snprintf(text, COMMAND_TEXT_SIZE, "waiting for ");
	node_mask_for_each (n, pending)
		append_node_name(req, (uint8_t)n, text);
	return OUTCOME_RUNNING;
}

/* ---- progress: volumes ---- */

static enum command_outcome evaluate_volume_command(const struct request_context *req,
						    struct tracked_command *c, char *text)
{
	struct core_group_info group = {.current = NODE_NONE};
	struct core_volume_info info;

	core_get_volume_info(req->core, (uint8_t)c->object, &info);
	if (is_command_superseded(c, &info.desired.request))
		return report_replaced_command(req, &info.desired.request, text);
	if (c->group != UINT16_MAX)
		core_get_group_info(req->core, c->group, req->now, &group);
	if (c->group == UINT16_MAX || group.desired.target_state != TARGET_ONLINE ||
	    group.state == GROUP_ONLINE)
		return outcome_with_text(text, OUTCOME_DONE, "the replica on %s is now in use",
					 node_name(req, c->target));
	describe_group_state(req, c, &group, text);
	return is_group_start_stuck(req, c, &group, text) ? OUTCOME_FAILED : OUTCOME_RUNNING;
}

/* ---- progress: sites ---- */

/*
 * Returns the number of groups that run only at the active site and should be online. Stores in
 * *ret_online how many of them are online.
 */
static unsigned int count_site_groups(const struct request_context *req, unsigned int *ret_online)
{
	unsigned int n = 0;

	*ret_online = 0;
	for (uint16_t g = 0; g < req->config->n_groups; g++) {
		struct core_group_info info;

		core_get_group_info(req->core, g, req->now, &info);
		if (!req->config->groups[g].site || info.desired.target_state != TARGET_ONLINE)
			continue;
		n++;
		*ret_online += info.state == GROUP_ONLINE;
	}
	return n;
}

static enum command_outcome evaluate_site_command(const struct request_context *req,
						  struct tracked_command *c, char *text)
{
	bool promote = c->kind == REQUEST_SITE_PROMOTE, undone;
	unsigned int online, n = count_site_groups(req, &online);
	struct core_site_info info;

	core_get_site_info(req->core, req->now, &info);
	(void)snprintf(text, COMMAND_TEXT_SIZE,
		       "this site is %s, the other site is %s; %u of %u groups online",
		       site_role_to_string((enum site_role)info.role),
		       site_role_to_string((enum site_role)info.peer_report.role), online, n);
	if (promote ? info.serves && online == n
		    : info.role == SITE_PASSIVE && info.peer_report.role == SITE_ACTIVE)
		return OUTCOME_DONE;
	undone = promote ? info.role == SITE_PASSIVE && info.peer_report.role == SITE_ACTIVE
			 : info.role == SITE_ACTIVE;
	if (condition_held_for(req, c, undone, DISCONNECTED_US))
		return outcome_with_text(
			text, OUTCOME_FAILED,
			"the switchover was rolled back. For the reason, run at the previously "
			"active site: holdfast events");
	return OUTCOME_RUNNING;
}

enum command_outcome command_evaluate_progress(const struct request_context *req,
					       struct tracked_command *c,
					       char text[COMMAND_TEXT_SIZE])
{
	enum request_object_type type = request_kind_object_type(c->kind);

	if (c->kind == REQUEST_GROUP_CLEAR_LEAK)
		return outcome_with_text(text, OUTCOME_DONE, "no leak is recorded");
	if (request_kind_sets_service_mode(c->kind))
		return evaluate_service_mode_command(req, c, text);
	if (type == REQUEST_ON_GROUP || type == REQUEST_ON_RESOURCE)
		return evaluate_group_command(req, c, text);
	if (type == REQUEST_ON_MONITOR)
		return evaluate_monitor_command(req, c, text);
	if (type == REQUEST_ON_VOLUME)
		return evaluate_volume_command(req, c, text);
	if (type == REQUEST_ON_SITE)
		return evaluate_site_command(req, c, text);
	return type == REQUEST_ON_NODE ? evaluate_node_command(req, c, text)
				       : evaluate_cluster_command(req, c, text);
}

/* ---- the reply ---- */

#define CONFIG_CHANGED_TEXT "the configuration has changed in the meantime. Check: holdfast status"

/* Returns true if the configuration has changed since the command's indexes were resolved. */
static bool has_stale_indexes(const struct request_context *req)
{
	return command_has_config_index(&req->command) &&
	       req->shm->config_number != req->config_number;
}

/* Returns true if the accepted start or move cannot begin yet. */
static bool is_start_blocked(const struct request_context *req, const struct command *c)
{
	return (c->kind == REQUEST_GROUP_START || c->kind == REQUEST_GROUP_MOVE ||
		c->kind == REQUEST_RESOURCE_START) &&
	       req->health->groups[c->group].blocked != GROUP_BLOCK_NONE;
}

/*
 * Builds the reply for a client that does not wait for completion. The reply is "accepted" unless a
 * simultaneous command has replaced the client's command (N4). It includes the current state if
 * there is nothing to do or the command is blocked.
 */
static json_t *build_immediate_reply(struct request_context *req, struct tracked_command *c)
{
	const char *code_name = reply_code_to_string((enum reply_code)c->code);
	char text[COMMAND_TEXT_SIZE] = "";

	if (c->code == REPLY_ACCEPTED) {
		(void)usleep(CONFLICT_WINDOW_US);
		state_copy_refresh(req);
	}
	if (has_stale_indexes(req))
		return json_pack("{s:s}", "outcome", code_name);
	if (command_evaluate_progress(req, c, text) == OUTCOME_REPLACED)
		fail_exit(reply_code_to_string(REPLY_BUSY), "%s: %s",
			  command_object_name(req->config, &req->command), text);
	if (c->code == REPLY_ACCEPTED && !is_start_blocked(req, &req->command))
		text[0] = '\0';
	return json_pack("{s:s, s:o*}", "outcome", code_name, "progress",
			 *text ? status_string_to_json(text) : NULL);
}

static json_t *progress_to_json(const struct command *c, enum command_outcome outcome,
				const char *text)
{
	return json_pack("{s:s, s:o, s:b, s:b}", "outcome",
			 reply_code_to_string((enum reply_code)c->code), "progress",
			 status_string_to_json(text), "done", outcome == OUTCOME_DONE, "failed",
			 outcome >= OUTCOME_FAILED);
}

/*
 * Polls the command's progress until the command has ended, and returns the final reply. If the
 * client accepts multiple replies, it also gets a reply whenever the progress message changes.
 */
static json_t *follow_until_complete(struct request_context *req, struct tracked_command *c)
{
	char text[COMMAND_TEXT_SIZE] = "", last_sent[COMMAND_TEXT_SIZE] = "";

	for (; !has_stale_indexes(req); state_copy_sleep_and_refresh(req)) {
		enum command_outcome outcome = command_evaluate_progress(req, c, text);

		if (outcome != OUTCOME_RUNNING)
			return progress_to_json(&req->command, outcome, text);
		agent_conn_enter_queue(QUEUE_WAITING);
		if (req->more && strcmp(text, last_sent) != 0)
			agent_conn_reply_partial(progress_to_json(&req->command, outcome, text));
		memcpy(last_sent, text, sizeof last_sent);
	}
	return progress_to_json(&req->command, OUTCOME_FAILED, CONFIG_CHANGED_TEXT);
}

json_t *handle_command_result(struct request_context *req)
{
	const struct command *command = &req->command;
	struct tracked_command tracked = {0};

	*(struct command *)&tracked = *command;
	if (command->code == REPLY_ACCEPTED || command->code == REPLY_NOTHING_TO_DO)
		return command->wait ? follow_until_complete(req, &tracked)
				     : build_immediate_reply(req, &tracked);
	if (has_stale_indexes(req))
		fail_exit(reply_code_to_string((enum reply_code)command->code),
			  "command not confirmed, and " CONFIG_CHANGED_TEXT);
	fail_with_rejection_reason(req, command, command_object_name(req->config, command));
}

/* ---- the `idle` flag: reject a command while another operation is in progress ---- */

json_t *handle_idle_check(struct request_context *req)
{
	const struct command *c = &req->command;
	struct manager_msg msg = {0};

	if (has_stale_indexes(req))
		fail_exit(reply_code_to_string(REPLY_BUSY),
			  "the configuration has just changed. Try again");
	if (param_optional_flag(req, "idle") &&
	    command_is_in_progress(req->config, req->core, c, req->now))
		fail_exit(reply_code_to_string(REPLY_BUSY), "%s: another operation is in progress",
			  command_object_name(req->config, c));
	if (command_begins_maintenance(c))
		maintenance_note_command(req);
	/*
	 * Return the revision of the object's last command, so that the core can detect a command
	 * that arrives after this check. A stopped cluster has no such revision.
	 */
	if (c->kind != REQUEST_CLUSTER_START)
		msg.number = core_get_request_revision(req->core, (const struct request *)c);
	agent_conn_return_validated(msg);
}
