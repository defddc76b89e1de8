/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Reports the result of a command to its client, after the core has replied
 * (agent/daemon/api/command.c). This file changes no state. The entry point is
 * handle_command_result(), near the end. If the command was rejected, the reply says why, and what
 * to do next (part 1, fail_with_rejection_reason()). For an accepted command, the reply says
 * whether the command is done, has failed or is still running (part 2,
 * command_evaluate_progress()). The progress is evaluated once, or until completion if the client
 * waits.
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

static const char *format_object_name(const char *kind, const char *which)
{
	static char name[NAME_SIZE + 24];

	(void)snprintf(name, sizeof name, "%s %s", kind, which);
	return name;
}

/* Returns a phrase such as "group web" or "the cluster". */
static const char *command_object_name(const struct config *config, const struct command *c)
{
	const struct event_names names = config_event_names(config);
	enum request_object_type type = command_object_type(c);

	if (type == REQUEST_ON_GROUP)
		return format_object_name("group", config->groups[c->group].name);
	if (type == REQUEST_ON_RESOURCE)
		return format_object_name("resource", config->resources[c->object].name);
	if (type == REQUEST_ON_MONITOR)
		return format_object_name("monitor", config->monitors[c->object].name);
	if (type == REQUEST_ON_VOLUME)
		return format_object_name(
			c->object < config->n_volumes			      ? "volume"
			: c->object < config->n_volumes + config->n_databases ? "database"
									      : "resource",
			event_resolve_object_name(&names, NAMED_VOLUME, c->object));
	if (type == REQUEST_ON_NODE)
		return format_object_name("node", config->nodes[c->target].name);
	if (type == REQUEST_ON_SITE)
		return "this site";
	return type == REQUEST_ON_RATIO ? "the timeout ratio" : "the cluster";
}

/* ---- 1. reasons for a rejection ---- */

/*
 * The error message for each reply code. `text` follows the name of the command's object. If
 * `after_node` is set, the target node's name and `after_node` are appended.
 */
static const struct {
	const char *text, *after_node;
} rejection_texts[REPLY_CODE_COUNT_] = {
	[REPLY_NO_QUORUM] = {": command refused, this node has no quorum", NULL},
	[REPLY_BAD_TARGET] =
		{": node ",
		 " is not in the group's node list (see its keys nodes and ban), is a witness, or "
		 "lacks the database standby that the group needs"},
	[REPLY_TARGET_DOWN] = {": node ", " is not in the cluster, or is stopping"},
	[REPLY_NO_TARGET] = {": no other node can run it", NULL},
	[REPLY_OFFLINE] = {" is stopped. Use the start command instead", NULL},
	[REPLY_STORE_FAILED] =
		{": not confirmed, because a node cannot write its state directory. The command "
		 "may have taken effect. Check: holdfast status",
		 NULL},
	[REPLY_TIMEOUT] = {": not confirmed in time. The command may still take effect. Check: "
			   "holdfast status",
			   NULL},
	[REPLY_SUSPENDED] = {": refused in maintenance mode. To end it: holdfast maintenance off",
			     NULL},
	[REPLY_EXCLUDED] = {": an exclusion rule prevents the group from running on node ", ""},
	[REPLY_UNMET_PREREQ] = {": cannot run on node ", ""},
	[REPLY_COLOCATION] = {": cannot run on node ", " without its colocated groups"},
	[REPLY_MONITOR_ERROR] = {": a monitor reports an error on node ", ""},
	[REPLY_BAD_VALUE] = {": the timeout ratio must be between 1 and 10000, and the duration "
			     "must not exceed 30 days",
			     NULL},
	[REPLY_NOT_CONFIRMED_DOWN] =
		{": refused, because the group might not be able to start again until an "
		 "unreachable node has been fenced. Identify that node with 'holdfast fence "
		 "status', then run 'holdfast fence off NODE'",
		 NULL},
	[REPLY_STALE_REPLICA] = {": the replica of its data on node ",
				 " is not in sync. Check: holdfast status"},
	[REPLY_OLD_VERSION] = {": refused, because a node runs an older version of Holdfast. "
			       "Upgrade all nodes first",
			       NULL},
	[REPLY_TARGET_UP] = {" is reachable, so it cannot be confirmed as off", NULL},
};

/*
 * Returns the node on which the newest command for the same object was issued, or NULL if unknown.
 */
static const char *find_competing_command_node(const struct request_context *req,
					       const struct command *c)
{
	struct core_cluster_info cluster = {0};
	struct core_monitor_info monitor;
	struct core_volume_info volume;
	struct core_group_info group;
	struct core_peer_info peer;
	struct request_id id = {0};

	if (command_concerns_group(c)) {
		core_get_group_info(req->core, c->group, req->now, &group);
		id = group.desired.request;
	} else if (command_object_type(c) == REQUEST_ON_MONITOR) {
		core_get_monitor_info(req->core, c->object, &monitor);
		id = monitor.desired.request;
	} else if (command_object_type(c) == REQUEST_ON_VOLUME) {
		core_get_volume_info(req->core, (uint8_t)c->object, &volume);
		id = volume.desired.request;
	} else if (command_object_type(c) == REQUEST_ON_NODE) {
		core_get_peer_info(req->core, c->target, req->now, &peer);
		id = peer.last_request;
	} else {
		core_get_cluster_info(req->core, req->now, &cluster);
		id = cluster.desired.request;
	}
	return id.number ? config_node_name(req->config, id.node) : NULL;
}

/*
 * Fails the request if the command needs the reboot lock and another node holds it. Only one node
 * at a time may hold the lock (O6).
 */
static void fail_if_reboot_lock_held(const struct request_context *req, const struct command *c,
				     const char *name)
{
	const struct config *config = req->config;
	struct core_peer_info info;

	for (uint8_t n = 0; c->value == VALUE_REBOOT_LOCK && n < config->n_nodes; n++) {
		core_get_peer_info(req->core, n, req->now, &info);
		if (n != c->target && !config->nodes[n].removed && info.has_reboot_lock)
			fail_exit(
				reply_code_to_string(REPLY_BUSY),
				"%s must not be rebooted yet: node %s was stopped or is rebooting, "
				"and has not returned. If that node is permanently down, release "
				"its reboot lock with 'holdfast may reboot %s --release'",
				name, config->nodes[n].name, config->nodes[n].name);
	}
}

/*
 * Fails the request because it conflicts with a concurrent command for the same object. Only one of
 * two such commands is executed (N4).
 */
static _Noreturn void fail_with_competing_command(const struct request_context *req,
						  const struct command *c, const char *name)
{
	/* If this command never reached the core, the competing command was issued on this node. */
	const char *node = c->submitted ? find_competing_command_node(req, c)
					: config_node_name(req->config, req->self);

	fail_if_reboot_lock_held(req, c, name);
	fail_exit(reply_code_to_string(REPLY_BUSY),
		  "%s: a conflicting command, issued %s%s%sat the same time, was accepted first. "
		  "Repeat this command to override it",
		  name, node ? "on node " : "", node ? node : "", node ? " " : "");
}

/*
 * Fails the request because the target node is unreachable. The administrator has to act on that
 * node directly.
 */
static _Noreturn void fail_with_node_unreachable(const struct command *c, const char *name)
{
	bool start = c->kind == REQUEST_NODE_START;

	fail_exit(reply_code_to_string(REPLY_TARGET_DOWN), "%s is unreachable%s", name,
		  start ? ". If the node is powered on, start holdfastd on it: "
			  "systemctl start holdfast"
			: ", so the command cannot be sent to it");
}

/*
 * Fails the request because the group runs on a node other than the target. Unless the command is a
 * stop, the message suggests moving the group.
 */
static _Noreturn void fail_with_runs_elsewhere(const struct request_context *req,
					       const struct command *c, const char *name)
{
	const struct config *config = req->config;
	const char *group = config->groups[c->group].name, *current;
	const char *target = config_node_name(config, c->target);
	bool moves = c->kind != REQUEST_GROUP_STOP;
	struct core_group_info info;

	core_get_group_info(req->core, c->group, req->now, &info);
	current = config_node_name(config, info.current == c->target ? NODE_NONE : info.current);
	fail_exit(reply_code_to_string(REPLY_RUNS_ELSEWHERE),
		  "%s%sgroup %s runs on %s%s, not on %s%s%s%s%s",
		  command_object_type(c) == REQUEST_ON_GROUP ? "" : name,
		  command_object_type(c) == REQUEST_ON_GROUP ? "" : ": ", group,
		  current ? "node " : "", current ? current : "another node", target,
		  moves ? ". To move it: holdfast group move " : "", moves ? group : "",
		  moves ? " " : "", moves ? target : "");
}

/* Fails a request to stop a node, because the other nodes would lose quorum without it (O5). */
static _Noreturn void fail_with_quorum_needed(const struct request_context *req,
					      const struct command *c, const char *name)
{
	const char *verb = c->kind == REQUEST_NODE_STOP	      ? "stop"
			   : c->kind == REQUEST_NODE_SHUTDOWN ? "shutdown"
							      : "reboot";
	const struct health_input *facts = req->health;
	char names[HEALTH_NAMES_SIZE];
	node_mask away = 0;

	for (uint8_t n = 0; n < facts->n_nodes; n++)
		if (n != c->target && facts->nodes[n].votes && !facts->nodes[n].usable)
			away |= node_bit(n);
	fail_exit(reply_code_to_string(REPLY_NEEDED_FOR_QUORUM),
		  "%s is needed for quorum: without it the other nodes lose quorum and all groups "
		  "stop%s%s%s. To apply the command to all nodes, run: holdfast cluster %s. To "
		  "accept the outage, repeat the command with --force",
		  name, away ? ". Start " : "", health_format_node_names(facts, away, names),
		  away ? " first" : "", verb);
}

static bool may_block_config(const struct health_node *node)
{
	if (node->removed)
		return false;
	return !node->member || (node->config_differs && health_node_runs_daemon(node));
}

/*
 * Explains why the cluster cannot accept a new configuration now (docs/design/protocol.md, J3, J4
 * and J9).
 */
static _Noreturn void fail_with_config_not_ready(const struct request_context *req)
{
	const char *code = reply_code_to_string(REPLY_NOT_READY);
	const struct health_node *node = req->health->nodes, *end = node + req->health->n_nodes;
	struct core_cluster_info info;

	core_get_cluster_info(req->core, req->now, &info);
	if (cluster_has_reduced_voters(&info.desired) && !req->health->manual_mode)
		fail_exit(
			code,
			"configuration: the nodes and votes cannot change until a majority of the "
			"nodes is back. Start or reinstall the absent nodes");
	while (node < end && !may_block_config(node))
		node++;
	if (node == end)
		fail_exit(code,
			  "configuration: a node does not have the new configuration yet. Try "
			  "again");
	if (node->member)
		fail_exit(code,
			  "configuration: %s has a different configuration. To compare: holdfast "
			  "config diff %s",
			  node->name, node->name);
	if (node->keyless)
		fail_exit(code,
			  "configuration: this change requires witness %s, which is not a member. "
			  "Start holdfast-witness there, or replace it: holdfast node replace %s",
			  node->name, node->name);
	if (info.desired.changes_members)
		fail_exit(code,
			  "configuration: the previous change to the nodes, votes or takeover "
			  "setting is not complete on %s. Start that node, or replace it: holdfast "
			  "node replace %s",
			  node->name, node->name);
	fail_exit(code,
		  "configuration: this change requires node %s, which is unreachable. Start it, or "
		  "if it is off, run: holdfast fence confirm %s",
		  node->name, node->name);
}

/*
 * Fails the request if the group's disk is in use outside Holdfast on some node, in which case the
 * group cannot start anywhere (G30).
 */
static void fail_if_disk_in_use(const struct request_context *req, uint16_t group)
{
	for (uint8_t n = 0; n < req->config->n_nodes; n++)
		if (req->health->groups[group].unmet_prereq[n] == PREREQ_DISK_IN_USE)
			fail_exit(reply_code_to_string(REPLY_UNMET_PREREQ),
				  "group %s cannot start on another node: its disk is in use on %s "
				  "outside Holdfast's control. To release it: %s",
				  req->config->groups[group].name, req->config->nodes[n].name,
				  health_input_prereq_message(req, group, n) ?: "umount");
}

static void fail_if_probe_has_failed(const struct request_context *req, uint16_t group)
{
	const struct health_group *g = &req->health->groups[group];

	if (g->unknown_on)
		fail_exit(reply_code_to_string(REPLY_UNMET_PREREQ),
			  "group %s cannot start on another node: it is unknown whether resource "
			  "%s runs on %s. For the reason: holdfast events",
			  g->name, g->unknown,
			  req->config->nodes[__builtin_ctz(g->unknown_on)].name);
}

/*
 * Fails the request with a message that is specific to site commands. Returns normally if there is
 * no such message for the reply code.
 */
static void explain_site_rejection(const struct request_context *req, const struct command *c)
{
	const char *code_name = reply_code_to_string((enum reply_code)c->code);

	if (c->code == REPLY_NOT_READY)
		fail_exit(code_name,
			  "cannot read the active site from etcd, so nothing was changed: %s",
			  *req->shm->etcd.text ? req->shm->etcd.text
					       : "etcd has not responded yet");
	if (c->code == REPLY_TARGET_UP)
		fail_exit(code_name, "the other site is active and unreachable from this site. Run "
				     "'holdfast site demote' at the other site. If that site has "
				     "only just failed, try again in a few seconds");
	if (c->code == REPLY_TARGET_DOWN && c->kind == REQUEST_SITE_DEMOTE)
		fail_exit(code_name, "the other site is unreachable, so it cannot become active");
	if (c->code == REPLY_TARGET_DOWN)
		fail_exit(code_name,
			  "the other site is unreachable. Its latest writes may be missing at this "
			  "site, and if it is still running, both sites could be active. To "
			  "proceed anyway: holdfast site promote --accept-data-loss");
}

/*
 * Fails the request with a message that is specific to volume commands. Returns normally if there
 * is no such message for the reply code.
 */
static void explain_volume_rejection(const struct request_context *req, const struct command *c,
				     const char *name)
{
	const struct health_volume *fact = &req->health->volumes[c->object];
	char since[DURATION_STRLEN];

	if (c->code == REPLY_STALE_REPLICA && !c->submitted &&
	    fact->on[c->target].replica_state == REPLICA_ROLLED_BACK)
		fail_exit("data-loss",
			  "the replica of %s on %s was rolled back to a snapshot, so all later "
			  "writes would be lost. To proceed anyway: --accept-data-loss",
			  name, req->config->nodes[c->target].name);
	if (c->code == REPLY_STALE_REPLICA && !c->submitted)
		fail_exit("data-loss",
			  "the replica of %s on %s %s%s%s: newer writes would be lost. To "
			  "proceed anyway: --accept-data-loss",
			  name, req->config->nodes[c->target].name,
			  fact->maybe_stale ? "may be stale" : "is stale",
			  fact->stale_us ? " for " : "",
			  fact->stale_us ? format_time_span(since, fact->stale_us) : "");
	if (c->code == REPLY_RUNS_ELSEWHERE)
		fail_exit(
			reply_code_to_string(REPLY_RUNS_ELSEWHERE),
			"%s is still in use on another node, or did not stop there. Stop its group "
			"first, or switch that node off. Check: holdfast status",
			name);
}

/*
 * Fails the request with a message that is specific to node commands. Returns normally if there is
 * no such message for the reply code.
 */
static void explain_node_rejection(const struct request_context *req, const struct command *c,
				   const char *name)
{
	if (c->code == REPLY_BAD_TARGET && config_is_keyless(req->config, c->target))
		fail_exit(reply_code_to_string(REPLY_BAD_TARGET),
			  "%s is a witness, which only votes and takes no commands from the "
			  "cluster. Manage the service holdfast-witness on that machine instead",
			  name);
	if (c->code == REPLY_NOT_CONFIRMED_DOWN)
		fail_exit(reply_code_to_string(REPLY_NOT_CONFIRMED_DOWN),
			  "%s was not stopped: the groups could not continue without it, because "
			  "an unreachable node has not been fenced. Identify that node with "
			  "'holdfast fence status', and run 'holdfast fence off NODE'. To accept "
			  "the outage, repeat the command with --force",
			  name);
	if (c->code == REPLY_TARGET_DOWN)
		fail_with_node_unreachable(c, name);
}

/*
 * Explains the rejection of a move or node stop that could lose data or suspend commits, because a
 * group's replicas are not known to be in sync (G80). Fails the request and names that group;
 * returns if there is none.
 */
static void explain_switchover_rejection(const struct request_context *req, const struct command *c,
					 const char *name)
{
	const char *code = reply_code_to_string(REPLY_STALE_REPLICA);
	bool move = c->kind == REQUEST_GROUP_MOVE;
	uint8_t node = move ? req->health->groups[c->group].current : c->target;

	for (uint16_t g = 0; g < req->config->n_groups; g++) {
		const struct health_group *group = &req->health->groups[g];
		node_mask lacking = group->without_slots;

		if (move && c->target != NODE_NONE)
			lacking &= node_bit(c->target);
		if (group->current == node && lacking && (!move || g == c->group))
			fail_exit(code,
				  "%s: refused, because the standby of group %s on node %s has no "
				  "copy of a logical failover slot yet. PostgreSQL copies a slot "
				  "only while its consumer is running. Check: holdfast status",
				  name, group->name,
				  req->health->nodes[node_mask_first(lacking)].name);
	}
	if (move && req->health->groups[c->group].switchover == SWITCHOVER_NOT_IN_SYNC)
		return;
	for (uint16_t g = 0; g < req->config->n_groups; g++) {
		const struct health_group *group = &req->health->groups[g];

		if (c->kind >= REQUEST_NODE_STOP && c->kind <= REQUEST_NODE_REBOOT &&
		    node_mask_has(group->needed_for_commits, node))
			fail_exit(
				code,
				"%s: refused, because group %s would have no standby in sync, and "
				"synchronous_strict would suspend its commits. To accept that, "
				"repeat the command with --force",
				name, group->name);
		if (!move && node_mask_has(group->last_replica, node))
			fail_exit(code,
				  "%s: refused, because node %s has the only working replica of "
				  "group %s. Repair the other replica first (holdfast status), or "
				  "accept the outage with --force",
				  name, req->health->nodes[node].name, group->name);
		if (group->current == node && group->switchover == SWITCHOVER_UNVERIFIED)
			fail_exit(
				code,
				"%s: refused, because the replication of group %s is not verified "
				"and a switchover could lose data. Configure replication_check, or "
				"check the replicas yourself and repeat the command with --force",
				name, group->name);
		if (group->current == node && group->switchover == SWITCHOVER_NOT_IN_SYNC && !move)
			fail_exit(code,
				  "%s: refused, because no other replica of group %s is in sync. "
				  "Wait for a replica to catch up (holdfast status), or accept the "
				  "outage with --force",
				  name, group->name);
	}
}

/* Fails the request if standby or maintenance mode of a node or group explains the rejection. */
static void explain_service_mode_rejection(const struct request_context *req,
					   const struct command *c, const char *name)
{
	const char *code = reply_code_to_string((enum reply_code)c->code);
	const struct health_node *node =
		c->target < req->health->n_nodes ? &req->health->nodes[c->target] : NULL;

	if (c->code == REPLY_TARGET_DOWN && command_concerns_group(c) && node &&
	    (node->standby || node->maintenance))
		fail_exit(code, "%s: node %s is in %s %s", name, node->name,
			  node->standby
				  ? "standby. To end it: holdfast node unstandby"
				  : "maintenance mode. To end it: holdfast maintenance off --node",
			  node->name);
	if (c->code == REPLY_NO_TARGET && c->kind == REQUEST_NODE_SUSPEND)
		fail_exit(code,
			  "%s: a group is moving to this node. Try again when the group is online",
			  name);
	if (c->code == REPLY_NO_TARGET && request_kind_object_type(c->kind) == REQUEST_ON_NODE)
		fail_exit(
			code,
			"%s: no other node can run one of its groups. Check 'holdfast status', or "
			"accept the outage with --force",
			name);
	for (uint16_t g = 0;
	     c->code == REPLY_SUSPENDED && !req->health->suspended && g < req->health->n_groups;
	     g++) {
		const struct health_group *group = &req->health->groups[g];

		if (group->in_maintenance &&
		    (command_concerns_group(c) ? g == c->group : group->owner == c->target))
			fail_exit(code,
				  "%s: refused, because group %s is in maintenance mode. For "
				  "details: holdfast status",
				  name, group->name);
	}
}

static void explain_leak_rejection(const struct request_context *req, const struct command *c,
				   const char *name)
{
	const char *code = reply_code_to_string((enum reply_code)c->code);
	const struct health_group *g = &req->health->groups[c->group];

	if (c->code == REPLY_UNMET_PREREQ)
		fail_exit(
			code,
			"%s: the last check still found a leak: %s. Correct that, and restart the "
			"group or wait 20 s for the next check",
			name, g->leak_text ?: "see 'holdfast events'");
	if (c->code == REPLY_NOT_CONFIRMED_DOWN)
		fail_exit(code,
			  "%s may still run on an absent node. For the next step: holdfast status",
			  name);
}

static void explain_forced_quorum_rejection(const struct request_context *req,
					    const struct command *c)
{
	const char *code = reply_code_to_string((enum reply_code)c->code);
	const char *self = req->config->nodes[req->self].name;

	if (c->code == REPLY_BAD_TARGET && req->health->arbiter)
		fail_exit(code,
			  "quorum cannot be forced in a pair with an arbiter. If the other node is "
			  "powered off, run: holdfast fence confirm NODE");
	if (c->code == REPLY_BAD_TARGET)
		fail_exit(code,
			  "%s is a witness or has no vote. Force quorum on a node that has a vote "
			  "and can run groups",
			  self);
	if (c->code == REPLY_TARGET_DOWN)
		fail_exit(code,
			  "the cluster service is stopped on %s. Start it first: holdfast node "
			  "start %s",
			  self, self);
	if (c->code == REPLY_BUSY)
		fail_exit(code,
			  "%s has only just started, and is still listening for the other nodes. "
			  "Try again",
			  self);
	if (c->code == REPLY_TARGET_UP)
		fail_exit(code,
			  "quorum was not forced, because a node that must be off still answers. "
			  "Start its cluster service, repair its network, or power it off. To "
			  "identify it: holdfast status");
	if (c->code == REPLY_STALE_REPLICA)
		fail_exit("data-loss",
			  "the data on %s may be stale: newer writes would be lost. To proceed "
			  "anyway: --accept-data-loss",
			  self);
}

static _Noreturn void fail_with_rejection_reason(const struct request_context *req,
						 const struct command *c, const char *name)
{
	enum reply_code code = (enum reply_code)c->code;
	const char *text = code < REPLY_CODE_COUNT_ ? rejection_texts[code].text : NULL;
	const char *after_node = text ? rejection_texts[code].after_node : NULL;
	const char *node = config_node_name(req->config, c->target) ?: "(none named)",
		   *reason = NULL;

	if (c->kind == REQUEST_GROUP_CLEAR_LEAK)
		explain_leak_rejection(req, c, name);
	if (c->kind == REQUEST_FORCE_QUORUM)
		explain_forced_quorum_rejection(req, c);
	explain_service_mode_rejection(req, c, name);
	if (command_object_type(c) == REQUEST_ON_SITE)
		explain_site_rejection(req, c);
	if (command_object_type(c) == REQUEST_ON_VOLUME)
		explain_volume_rejection(req, c, name);
	if (command_object_type(c) == REQUEST_ON_NODE)
		explain_node_rejection(req, c, name);
	if (code == REPLY_STALE_REPLICA &&
	    (c->kind == REQUEST_GROUP_MOVE || command_object_type(c) == REQUEST_ON_NODE))
		explain_switchover_rejection(req, c, name);
	if (code == REPLY_UNMET_PREREQ && command_concerns_group(c)) {
		fail_if_disk_in_use(req, c->group);
		fail_if_probe_has_failed(req, c->group);
		reason = health_input_prereq_message(req, c->group, c->target);
		if (c->target < req->health->n_nodes && req->health->nodes[c->target].lacks_lease)
			reason = "its heartbeat latency is too high to hold a lease";
		if (c->target < req->health->n_nodes && req->health->nodes[c->target].failed_disk)
			reason = "its system disk has failed";
	}
	if (code == REPLY_BUSY)
		fail_with_competing_command(req, c, name);
	if (code == REPLY_NOT_READY)
		fail_with_config_not_ready(req);
	if (code == REPLY_RUNS_ELSEWHERE)
		fail_with_runs_elsewhere(req, c, name);
	if (code == REPLY_NEEDED_FOR_QUORUM)
		fail_with_quorum_needed(req, c, name);
	/* this node has no quorum because an administrator has stopped it */
	if (code == REPLY_NO_QUORUM && req->health->self_mode == NODE_MODE_STOPPED)
		text = ": the cluster service is stopped. To start it: holdfast cluster start";
	fail_exit(reply_code_to_string(code), "%s%s%s%s%s%s", name, text ?: ": command refused",
		  after_node ? node : "", after_node ?: "", reason ? ": " : "", reason ?: "");
}

/* ---- 2. progress ---- */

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

/* ---- 2. progress: groups ---- */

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

/* ---- 2. progress: resources ---- */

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

/* ---- 2. progress: nodes ---- */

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

/* ---- 2. progress: standby and maintenance mode of a node or group ---- */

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

/* ---- 2. progress: the cluster ---- */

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

/* ---- 2. progress: monitors ---- */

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

/* ---- 2. progress: volumes ---- */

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

/* ---- 2. progress: sites ---- */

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
