/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tells a client why the core has rejected its command, and what to do next. */
#include "agent/manager/command_result.h"

#include "include/resource_type.h"
#include "lib/status/command.h"
#include "lib/util/parse.h"

#include <stdio.h>
#include <string.h>

static const char *format_object_name(const char *kind, const char *which)
{
	static char name[NAME_SIZE + 24];

	(void)snprintf(name, sizeof name, "%s %s", kind, which);
	return name;
}

const char *command_object_name(const struct config *config, const struct command *c)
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

static _Noreturn void fail_with_hold(const struct request_context *req, const struct command *c)
{
	struct hold hold = core_find_hold(req->core, c->kind, c->group, c->target);

	fail_exit(reply_code_to_string(REPLY_HELD), "%s",
		  hold.kind ? json_string_value(hold_describe(req->health, hold))
			    : "a standby was not ready. Try again");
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

_Noreturn void fail_with_rejection_reason(const struct request_context *req,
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
	if (code == REPLY_HELD)
		fail_with_hold(req, c);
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
