/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Health checks for nodes: quorum, missing nodes and their causes, and links. */
#include "agent/report/health.h"

#include "lib/util/parse.h"

#include <stdio.h>

/* ---- the quorum disk ---- */

static bool is_qdisk_unusable(const struct health_input *f)
{
	return f->disk.state == QDISK_STATE_LOST || f->disk.state == QDISK_STATE_SLOT_CONFLICT;
}

/*
 * Returns why the quorum disk is unusable, as a clause for use in parentheses, or NULL if it is
 * usable.
 */
const char *health_qdisk_problem(const struct health_input *f)
{
	if (!is_qdisk_unusable(f))
		return NULL;
	if (f->disk.state == QDISK_STATE_SLOT_CONFLICT)
		return "another machine uses this node's name on the disk. Stop that machine, then "
		       "restart holdfastd";
	return *f->disk.problem ? f->disk.problem : "it is not responding";
}

/* Returns true if losing one other node would leave `node` with exactly half of the votes. */
static bool would_need_qdisk_vote(const struct health_input *f, uint8_t node)
{
	for (uint8_t n = 0; n < f->n_nodes; n++)
		if (n != node && f->nodes[n].member &&
		    2 * (f->votes_view - f->nodes[n].votes) == f->votes_total)
			return true;
	return false;
}

static bool has_lost_qdisk(const struct health_input *f, uint8_t node)
{
	return node == f->self ? is_qdisk_unusable(f) : f->nodes[node].off_disk;
}

bool health_lacks_qdisk(const struct health_input *f, uint8_t node)
{
	return has_lost_qdisk(f, node) || f->nodes[node].connectivity.slow_disk;
}

static void check_qdisk_latency(const struct health_input *f, struct health_report *v)
{
	char names[HEALTH_NAMES_SIZE];
	node_mask slow = 0;
	bool needed = 2 * f->votes_view == f->votes_total;

	for (uint8_t n = 0; n < f->n_nodes; n++) {
		if (!f->nodes[n].member || !f->nodes[n].connectivity.slow_disk ||
		    has_lost_qdisk(f, n))
			continue;
		slow |= node_bit(n);
		needed |= would_need_qdisk_vote(f, n);
	}
	if (slow)
		health_add_problem(v, needed ? HEALTH_AT_RISK : HEALTH_DEGRADED,
				   "the quorum disk responds too slowly on %s: its vote requires "
				   "I/O within half of quorum_disk.timeout. Check the storage, or "
				   "raise that timeout",
				   health_format_node_names(f, slow, names));
}

static void check_peer_qdisk_writes(const struct health_input *f, struct health_report *v)
{
	for (uint8_t n = 0; n < f->n_nodes; n++) {
		const char *name = f->nodes[n].name;

		if (f->nodes[n].off_disk)
			health_add_problem(
				v, would_need_qdisk_vote(f, n) ? HEALTH_AT_RISK : HEALTH_DEGRADED,
				"node %s is not writing to the quorum disk: it has lost access or "
				"is using a copy of the disk. The node cannot take over if half of "
				"the nodes fail. Run on %s: holdfast status",
				name, name);
	}
}

bool health_check_qdisk(const struct health_input *f, struct health_report *v)
{
	const char *then = ". Groups keep running as long as the nodes can reach each other";
	bool needed = would_need_qdisk_vote(f, f->self);

	check_peer_qdisk_writes(f, v);
	check_qdisk_latency(f, v);
	if (!is_qdisk_unusable(f))
		return false;
	if (2 * f->votes_view == f->votes_total) {
		then = ", and will stop its groups unless the disk recovers immediately";
		needed = true;
	} else if (needed) {
		then = ". Groups keep running, but will stop if another node fails";
	}
	health_add_problem(v, needed ? HEALTH_AT_RISK : HEALTH_DEGRADED,
			   "this node cannot use the quorum disk (%.95s)%s",
			   health_qdisk_problem(f), then);
	return needed;
}

/*
 * Explains why this node, which has no quorum, lacks the disk's vote. Returns false if the reason
 * is unknown.
 */
static bool report_missing_qdisk_vote(const struct health_input *f, struct health_report *v)
{
	char names[HEALTH_NAMES_SIZE];
	node_mask writing = 0;

	for (uint8_t n = 0; n < f->n_nodes; n++)
		writing |= f->nodes[n].on_disk ? node_bit(n) : 0;
	if (is_qdisk_unusable(f))
		health_add_reason(v,
				  "no quorum: this node can reach neither a majority of the "
				  "cluster nor the quorum disk (%.95s)",
				  health_qdisk_problem(f));
	else if (f->disk.holders & writing)
		health_add_reason(v,
				  "no quorum: %s has the vote of the quorum disk and is in another "
				  "partition. Check the network between the nodes",
				  health_format_node_names(f, f->disk.holders & writing, names));
	else if (f->disk.holders)
		health_add_reason(
			v,
			"no quorum yet: %s had the vote of the quorum disk and may still run "
			"groups. This node waits until the vote has expired",
			health_format_node_names(f, f->disk.holders, names));
	else if (f->nodes[f->self].connectivity.slow_disk)
		health_add_reason(v, "no quorum: this node cannot reach a majority of the cluster, "
				     "and the quorum disk responds too slowly to give its vote. "
				     "Check the storage");
	else
		return false;
	return true;
}

/* ---- fencing ---- */

static const char *get_node_name(const struct health_input *f, uint8_t node)
{
	return node < f->n_nodes ? f->nodes[node].name : "another node";
}

void health_report_may_still_run(const struct health_input *f, const char *group, uint8_t node,
				 struct health_report *v)
{
	const struct health_node *n = &f->nodes[node];

	if (n->fence_state == FENCE_DELAYED || n->fence_state == FENCE_RUNNING)
		health_add_reason(v, "group %s is down: node %s may still run it. %s is fencing %s",
				  group, n->name, get_node_name(f, n->fence_executor), n->name);
	else if (n->fence_state == FENCE_FAILED ||
		 (f->takeover_fence && n->fence_check == FENCE_CHECK_NONE))
		health_add_reason(
			v,
			"group %s is down: node %s may still run it and cannot be fenced. Start "
			"%s, or make sure it is off and run: holdfast fence confirm %s",
			group, n->name, n->name, n->name);
	else
		health_add_reason(
			v,
			"group %s is down: node %s may still run it. Waiting for confirmation that "
			"it has stopped",
			group, n->name);
}

/* ---- Fence operations ---- */

void health_check_fence_operation(const struct health_input *f, const struct health_node *n,
				  struct health_report *v)
{
	const char *by = get_node_name(f, n->fence_executor);

	switch ((enum fence_state)n->fence_state) {
	case FENCE_DELAYED:
	case FENCE_RUNNING:
		health_add_problem(v, HEALTH_DEGRADED, "%s is fencing node %s", by, n->name);
		break;
	case FENCE_FAILED:
		health_add_problem(
			v, HEALTH_DEGRADED,
			"%s could not fence node %s and will retry. The groups of %s stay down "
			"until then. Details: holdfast fence status",
			by, n->name, n->name);
		break;
	case FENCE_IDLE:
	case FENCE_CONFIRMED:
	case FENCE_STATE_COUNT_:
	default:
		break;
	}
}

/* ---- Fence devices ---- */

/*
 * Returns a group that would stay down if the node failed and could not be confirmed off, or NULL.
 */
static const struct health_group *find_group_needing_fence(const struct health_input *f,
							   uint8_t node)
{
	for (uint16_t g = 0; f->takeover_fence && g < f->n_groups; g++)
		if (f->groups[g].wanted && f->groups[g].current == node)
			return &f->groups[g];
	return NULL;
}

bool health_is_fenceable(const struct health_node *n)
{
	if (n->fence_fault)
		return n->fence_check == FENCE_CHECK_NORMAL ||
		       n->fence_check == FENCE_CHECK_DEGRADED;
	return !n->fence_pending && n->fence_check != FENCE_CHECK_NONE &&
	       n->fence_check != FENCE_CHECK_ERROR;
}

static void check_fence_devices(const struct health_input *f, uint8_t node, struct health_report *v)
{
	const struct health_node *n = &f->nodes[node];
	const struct health_group *group = find_group_needing_fence(f, node);
	enum health_level lost = n->member && group ? HEALTH_AT_RISK : HEALTH_DEGRADED;

	if (n->fence_survived && n->member)
		health_add_problem(v, HEALTH_AT_RISK,
				   "node %s was confirmed as powered off but is still a cluster "
				   "member. If the node is running, reboot it. Until then, it "
				   "cannot start groups and is assumed to be powered off whenever "
				   "it is unreachable",
				   n->name);
	if (n->fence_on_failure && !n->member)
		health_add_problem(v, HEALTH_DEGRADED,
				   "node %s was fenced and could not be powered on again: %.200s",
				   n->name, n->fence_on_failure);
	if (n->fence_race)
		health_add_problem(v, HEALTH_DEGRADED, "%.250s", n->fence_race);
	if (n->fence_fault && health_is_fenceable(n))
		health_add_problem(v, HEALTH_DEGRADED, "fencing of node %s is degraded: %.200s",
				   n->name, n->fence_fault);
	else if (n->fence_fault)
		health_add_problem(v, lost, "node %s cannot be fenced: %.200s", n->name,
				   n->fence_fault);
	else if (n->fence_pending && n->member && f->takeover_fence)
		health_add_problem(
			v, lost,
			"node %s cannot be fenced until its fencing devices are verified. "
			"Check: holdfast fence status %s",
			n->name, n->name);
	else if (n->fence_check == FENCE_CHECK_NONE && n->member && group)
		health_add_reason(v,
				  "node %s has no fencing device: if it fails, group %s stays down "
				  "until you confirm that the node is off",
				  n->name, group->name);
	else if (n->fence_check == FENCE_CHECK_ERROR && n->member && group)
		health_add_problem(
			v, HEALTH_AT_RISK,
			"no fencing device of node %s responds: if %s fails now, group %s stays "
			"down until %s is back or confirmed off",
			n->name, n->name, group->name, n->name);
	else if (n->fence_check == FENCE_CHECK_ERROR)
		health_add_problem(
			v, HEALTH_DEGRADED,
			"no fencing device of node %s responds. Check: holdfast fence status %s",
			n->name, n->name);
	else if (n->fence_check == FENCE_CHECK_DEGRADED)
		health_add_problem(
			v, HEALTH_DEGRADED,
			"fencing of node %s is degraded: its first device is unreachable from at "
			"least one node. Check: holdfast fence status %s",
			n->name, n->name);
}

void health_check_fencing(const struct health_input *f, struct health_report *v)
{
	for (uint8_t n = 0; n < f->n_nodes; n++) {
		health_check_fence_operation(f, &f->nodes[n], v);
		check_fence_devices(f, n, v);
	}
}

/* ---- Even splits ---- */

/*
 * Reports that this node is waiting for a node that it has never seen. The unseen node is not
 * fenced, because two booting nodes would otherwise fence each other. The unseen node must join, or
 * an administrator must confirm that it is off (X4).
 */
static void check_never_seen_nodes(const struct health_input *f, struct health_report *v)
{
	for (uint8_t i = 0; i < f->n_nodes; i++) {
		const struct health_node *n = &f->nodes[i];

		if (n->votes == 0 || n->shared_view ||
		    (n->state != PEER_UNKNOWN && n->state != PEER_UNREACHABLE))
			continue;
		/* If the node has power, health_check_nodes() reports why it does not join. */
		if (health_node_has_power(n))
			health_add_reason(v, "waiting for node %s: no groups start without it",
					  n->name);
		else
			health_add_reason(
				v,
				"waiting for node %s: it has been unreachable since the local "
				"holdfastd started, and no groups start without it. Start %s, or "
				"if it is off, run: holdfast fence confirm %s",
				n->name, n->name, n->name);
		return;
	}
}

static bool is_any_group_wanted(const struct health_input *f)
{
	for (uint16_t g = 0; g < f->n_groups; g++)
		if (f->groups[g].wanted)
			return true;
	return false;
}

void health_check_even_split(const struct health_input *f, struct health_report *v)
{
	for (uint8_t n = 0; f->even_split && f->suspended && n < f->n_nodes; n++)
		if (n != f->self && !f->nodes[n].removed && !f->nodes[n].reachable)
			health_add_problem(
				v, HEALTH_AT_RISK,
				"node %s is unreachable, and is not fenced in maintenance "
				"mode. To continue without it: holdfast fence off %s, and "
				"then holdfast maintenance off",
				f->nodes[n].name, f->nodes[n].name);
	if (f->even_split && f->suspended)
		return;
	if (f->even_split && !is_any_group_wanted(f))
		health_add_problem(v, HEALTH_AT_RISK,
				   "the cluster is split into equal halves. No node is fenced, "
				   "because no group should run");
	else if (f->even_split)
		health_add_problem(v, HEALTH_AT_RISK,
				   "the cluster is split into equal halves. This half is fencing "
				   "the other half%s",
				   f->lease_by_even_split ? "; the groups in this half keep running"
							  : "");
	else if (f->fence_tie && !f->quorate && f->self_mode == NODE_MODE_ONLINE)
		check_never_seen_nodes(f, v);
}

/* ---- this node ---- */

bool health_all_nodes_stopped(const struct health_input *f)
{
	for (uint8_t n = 0; n < f->n_nodes; n++)
		if (!f->nodes[n].removed &&
		    (f->nodes[n].state != PEER_LEFT || !f->nodes[n].reachable))
			return false;
	return true;
}

bool health_is_planned_absence(const struct health_node *n)
{
	return n->member ? n->leaving || n->standby || n->maintenance : n->state == PEER_LEFT;
}

bool health_node_has_power(const struct health_node *n)
{
	return n->reachable || n->one_way || n->refused != HB_OK || n->closed || n->agent_gone ||
	       n->on_disk;
}

/* Returns whether heartbeats arrive from any other node, including heartbeats that are dropped. */
static bool receives_any_heartbeat(const struct health_input *f)
{
	for (uint8_t n = 0; n < f->n_nodes; n++)
		if (n != f->self && !f->nodes[n].removed &&
		    (f->nodes[n].reachable || f->nodes[n].one_way || f->nodes[n].refused != HB_OK))
			return true;
	return false;
}

static void report_service_stopped(const struct health_input *f, struct health_report *v)
{
	if (f->self_mode == NODE_MODE_STOPPING)
		health_add_reason(v, "the cluster service on this node is stopping");
	else if (health_all_nodes_stopped(f))
		health_add_reason(
			v, "the cluster service is stopped on all nodes. To start it: holdfast "
			   "cluster start");
	else
		health_add_reason(
			v,
			"the cluster service on this node is stopped. To start it: holdfast "
			"node start %s",
			f->nodes[f->self].name);
}

static void report_no_quorum(const struct health_input *f, struct health_report *v)
{
	char names[HEALTH_NAMES_SIZE];
	bool receives = receives_any_heartbeat(f);

	if (f->elsewhere)
		health_add_reason(v, "this node is not a member of the cluster; %s %s",
				  health_format_node_names(f, f->elsewhere, names),
				  node_mask_count(f->elsewhere) > 1 ? "have quorum without it"
								    : "has quorum alone");
	else if (f->awaited)
		health_add_reason(v,
				  "this node was stopped cleanly and has since had no contact with "
				  "%s, which may be running the groups. If %s is powered off: "
				  "holdfast fence confirm %s",
				  f->awaited, f->awaited, f->awaited);
	else if (f->arbiter && !f->arbiter_answers)
		health_add_reason(
			v,
			"this node %s arbiter %s, so it runs no groups. Check its network: "
			"ping %s",
			receives ? "cannot form a cluster with the other node and cannot reach"
				 : "can reach neither the other node nor",
			f->arbiter_silent, f->arbiter_silent);
	else if (report_missing_qdisk_vote(f, v))
		return;
	else if (!receives)
		health_add_reason(
			v,
			"no heartbeats arrive from other nodes. Check the network and firewall of "
			"this node (UDP port %u), and start nodes that are down",
			f->port);
	else
		health_add_reason(
			v,
			"no quorum: this node is not in a majority of the cluster (%u of %u "
			"votes needed) and runs no groups",
			f->votes_total / 2 + 1, f->votes_total);
}

/*
 * Reports nodes that have lost their state directory. Such a node no longer knows how it has voted,
 * so it must not vote until it has caught up (P7).
 */
static void check_state_loss(const struct health_input *f, struct health_report *v)
{
	for (uint8_t n = 0; n < f->n_nodes; n++)
		if (f->nodes[n].lost_state)
			health_add_reason(v,
					  "node %s lost its state directory and has no vote until "
					  "it has resynchronized with the other nodes. Start any "
					  "nodes that are down",
					  f->nodes[n].name);
}

void health_check_quorum(const struct health_input *f, struct health_report *v)
{
	bool stopped = f->self_mode == NODE_MODE_STOPPED || f->self_mode == NODE_MODE_STOPPING;

	if (f->quorate && f->lease_valid)
		return;
	health_raise_level(v, stopped && f->elsewhere ? HEALTH_MAINTENANCE : HEALTH_NO_QUORUM);
	if (stopped)
		report_service_stopped(f, v);
	else if (!f->quorate)
		report_no_quorum(f, v);
	else
		health_add_reason(v, "this node cannot run groups: its lease has not been renewed "
				     "by a quorum of nodes");
	if (!f->quorate)
		check_state_loss(f, v);
}

/* ---- Nodes that are not members ---- */

/*
 * Reports a node that signs its heartbeats with another key. The advice assumes that the side with
 * quorum has the correct key file.
 */
static void report_key_mismatch(const struct health_input *f, const struct health_node *n,
				struct health_report *v)
{
	const char *self = f->nodes[f->self].name;

	health_add_reason(v,
			  "node %s signs its heartbeats with another key. Copy %.80s from %s to "
			  "%s, and on that node run: systemctl reload holdfast",
			  n->name, f->key_file, f->quorate ? self : n->name,
			  f->quorate ? n->name : self);
}

static void report_config_mismatch(const struct health_input *f, const struct health_node *n,
				   struct health_report *v)
{
	health_add_reason(
		v,
		"nodes %s and %s cannot form a cluster: their configurations have different nodes, "
		"votes, groups or quorum disks. To compare: holdfast config diff %s",
		f->nodes[f->self].name, n->name, n->name);
}

static void report_version_mismatch(const struct health_input *f, const struct health_node *n,
				    struct health_report *v)
{
	bool old = n->refused == HB_DROP_OLD_VERSION;

	health_add_reason(
		v,
		"node %s runs %s version of Holdfast, which is incompatible with version %s on "
		"this node. Upgrade Holdfast on %s",
		n->name, old ? "an older" : "a newer", HOLDFAST_VERSION,
		old ? n->name : f->nodes[f->self].name);
}

/* Reports why the node's heartbeats are being dropped. Returns false if none are being dropped. */
static bool report_dropped_heartbeats(const struct health_input *f, const struct health_node *n,
				      struct health_report *v)
{
	if (n->refused == HB_DROP_KEY || n->refused == HB_DROP_HMAC)
		report_key_mismatch(f, n, v);
	else if (n->refused == HB_DROP_CLUSTER)
		health_add_reason(
			v,
			"node %s uses a different cluster name. If it belongs to this cluster, "
			"correct cluster.name on the node where it is wrong, and restart holdfastd "
			"there",
			n->name);
	else if (n->refused == HB_DROP_VERSION || n->refused == HB_DROP_OLD_VERSION)
		report_version_mismatch(f, n, v);
	else if (n->refused == HB_DROP_REPLAY)
		health_add_reason(v,
				  "node %s has an outdated state directory, and will join once it "
				  "receives heartbeats from this node. Check the network and that "
				  "node's firewall (UDP port %u)",
				  n->name, f->port);
	else if (n->refused == HB_DROP_ADDRESS)
		health_add_reason(
			v,
			"node %s sends its heartbeats from %s, which is not its address in this "
			"node's configuration. Use the same configuration on both nodes",
			n->name, n->unexpected_address);
	else if (n->refused == HB_DROP_SENDER || n->refused == HB_DROP_FORMAT)
		/* The heartbeats are signed with our key but do not match our configuration. */
		report_config_mismatch(f, n, v);
	else
		return false;
	return true;
}

/* Returns the members to which the node lacks a connection in at least one direction. */
static node_mask get_unconnected_members(const struct health_input *f, uint8_t node)
{
	node_mask others = 0;

	for (uint8_t m = 0; m < f->n_nodes; m++)
		if (m != node && f->nodes[m].member &&
		    !(node_mask_has(f->nodes[node].receives_from, m) &&
		      node_mask_has(f->nodes[m].receives_from, node)))
			others |= node_bit(m);
	return others;
}

/* Returns true if the reachable nodes, including this one, hold a majority of the votes. */
static bool can_reach_majority(const struct health_input *f)
{
	uint32_t votes = 0;

	for (uint8_t n = 0; n < f->n_nodes; n++)
		votes += f->nodes[n].reachable || n == f->self ? f->nodes[n].votes : 0;
	return 2 * votes > f->votes_total;
}

/*
 * Returns true if a configuration mismatch is the only reason why the node is not in the local view
 * (docs/design/operations.md, C3).
 */
static bool is_excluded_by_config(const struct health_input *f, uint8_t node)
{
	const struct health_node *n = &f->nodes[node];

	if (!n->config_differs || n->member || !n->reachable || get_unconnected_members(f, node) ||
	    f->nodes[f->self].leaving || (f->elsewhere && !node_mask_has(f->elsewhere, node)))
		return false;
	return f->quorate ? n->state == PEER_ISOLATED
			  : n->state == PEER_REACHABLE && can_reach_majority(f);
}

/* Reports a node that is reachable but not a member. */
static void report_isolated_node(const struct health_input *f, uint8_t node,
				 struct health_report *v)
{
	node_mask others = get_unconnected_members(f, node);
	char names[HEALTH_NAMES_SIZE];

	if (others)
		health_add_reason(v, "node %s cannot join the cluster: it has no connection to %s",
				  f->nodes[node].name, health_format_node_names(f, others, names));
	else if (f->quorate && !is_excluded_by_config(f, node))
		health_add_reason(v, "node %s is reachable and is joining the cluster",
				  f->nodes[node].name);
}

static void report_stopped_node(const struct health_node *n, struct health_report *v)
{
	if (n->reachable)
		health_add_reason(v, "node %s is stopped. To start it: holdfast node start %s",
				  n->name, n->name);
	else
		health_add_reason(v, "node %s has stopped cleanly%s", n->name,
				  n->closed ? ". To start it there: systemctl start holdfast" : "");
}

static void report_unreachable_node(const struct health_input *f, const struct health_node *n,
				    struct health_report *v)
{
	if (n->closed && n->firewall)
		health_add_reason(
			v, "the firewall of node %s rejects heartbeats. Open UDP port %u there",
			n->name, f->port);
	else if (n->closed && !n->agent_gone)
		health_add_reason(
			v,
			"node %s is up, but holdfastd is not listening on port %u. To start it "
			"there: systemctl start holdfast",
			n->name, f->port);
	else if (n->agent_gone)
		health_add_reason(v,
				  "node %s is up, but holdfastd is not running. To start it there: "
				  "systemctl start holdfast",
				  n->name);
	else if (n->cut_off)
		health_add_reason(
			v,
			"node %s is up and writes to the quorum disk, but its heartbeats do not "
			"arrive. Check the network and that node's firewall (UDP port %u)",
			n->name, f->port);
	else
		health_add_reason(v, "node %s %s", n->name,
				  n->state == PEER_UNKNOWN
					  ? "has been unreachable since the local holdfastd started"
					  : "is unreachable");
}

/* Explains why the node is not a member, and how to fix that. */
static void report_non_member(const struct health_input *f, uint8_t node, struct health_report *v)
{
	const struct health_node *n = &f->nodes[node];

	if (!n->reachable && report_dropped_heartbeats(f, n, v))
		return;
	if (n->one_way || (n->reachable && !node_mask_has(n->receives_from, f->self))) {
		health_add_reason(
			v,
			"node %s is up, but receives no heartbeats from this node. Check the "
			"network, and the firewall of %s (UDP port %u)",
			n->name, n->name, f->port);
		return;
	}
	switch ((enum peer_state)n->state) {
	case PEER_LEFT:
		report_stopped_node(n, v);
		break;
	case PEER_REACHABLE:
	case PEER_ISOLATED:
		report_isolated_node(f, node, v);
		break;
	case PEER_QUARANTINED:
		if (n->reachable)
			health_add_reason(
				v,
				"node %s is quarantined because it dropped out repeatedly. To let "
				"it rejoin the cluster now: holdfast node start %s",
				n->name, n->name);
		else
			report_unreachable_node(f, n, v);
		break;
	case PEER_MISMATCH:
		report_config_mismatch(f, n, v);
		break;
	case PEER_UNRESPONSIVE:
		health_add_reason(v, "node %s is up, but holdfastd is not responding there",
				  n->name);
		break;
	case PEER_UNKNOWN:
	case PEER_UNREACHABLE:
	case PEER_MEMBER:
	case PEER_STATE_COUNT_:
	default:
		report_unreachable_node(f, n, v);
	}
}

static void check_node_membership(const struct health_input *f, uint8_t node,
				  struct health_report *v)
{
	const struct health_node *n = &f->nodes[node];

	if (n->member || node == f->self)
		return;
	if (f->quorate) {
		health_raise_level(v, health_is_planned_absence(n) ? HEALTH_MAINTENANCE
								   : HEALTH_DEGRADED);
		report_non_member(f, node, v);
	} else if (n->keeps_us_out) {
		health_add_reason(
			v,
			"node %s has quarantined this node, which dropped out repeatedly. To "
			"rejoin the cluster now, run on %s: holdfast node start %s",
			n->name, n->name, f->nodes[f->self].name);
	} else if (f->self_mode != NODE_MODE_STOPPED) {
		report_non_member(f, node, v);
	}
}

void health_check_absent_nodes(const struct health_input *f, struct health_report *v)
{
	for (uint8_t n = 0; n < f->n_nodes; n++)
		if (!f->nodes[n].removed)
			check_node_membership(f, n, v);
}

/* ---- members ---- */

void health_check_unresponsive(const struct health_node *n, struct health_report *v)
{
	char time[DURATION_STRLEN];

	if (n->member && n->unresponsive_us)
		health_add_problem(v, HEALTH_DEGRADED,
				   "holdfastd on %s has not responded for %s, but the node still "
				   "runs its groups. No failover or command is possible until it "
				   "responds or stall_timeout expires",
				   n->name, format_time_span(time, n->unresponsive_us));
}

/*
 * Reports a removed node whose daemon is still running. The removed node cannot report the problem
 * itself, because it receives no heartbeats and has not learned of its removal.
 */
static void check_removed_node_runs(const struct health_node *n, struct health_report *v)
{
	if (n->refused == HB_DROP_ADDRESS)
		health_add_problem(
			v, HEALTH_DEGRADED,
			"node %s was removed, but holdfastd still runs there (%s). To stop it, run "
			"on %s: systemctl disable --now holdfast",
			n->name, n->unexpected_address, n->name);
}

static void check_command_port(const struct health_input *f, uint8_t node, struct health_report *v)
{
	const struct health_node *n = &f->nodes[node];

	if (n->member && n->command_error && !n->unresponsive_us && !n->leaving)
		health_add_problem(
			v, HEALTH_DEGRADED,
			"commands cannot be forwarded to node %s: %.220s. Groups are not "
			"affected. Commands use TCP port %u between the nodes",
			n->name, n->command_error, f->channel_port);
}

static void check_config_differs(const struct health_input *f, uint8_t node,
				 struct health_report *v)
{
	const struct health_node *n = &f->nodes[node];

	/* For PEER_MISMATCH, report_non_member() has already reported the difference. */
	if (!n->config_differs || n->state == PEER_MISMATCH)
		return;
	if (!is_excluded_by_config(f, node))
		health_add_problem(v, HEALTH_DEGRADED,
				   "node %s uses a different configuration. To compare: holdfast "
				   "config diff %s",
				   n->name, n->name);
	else if (f->elsewhere)
		health_add_problem(
			v, HEALTH_AT_RISK,
			"this node cannot join the cluster: its configuration differs from that of "
			"node %s. To compare: holdfast config diff %s. Stop holdfastd, install "
			"that node's file (holdfast config apply --offline FILE), then start "
			"holdfastd again",
			n->name, n->name);
	else if (f->quorate)
		health_add_problem(
			v, HEALTH_DEGRADED,
			"node %s cannot join the cluster: it uses a different configuration. To "
			"compare: holdfast config diff %s. Then, on the node with the correct "
			"file: holdfast config apply /etc/holdfast/holdfast.conf",
			n->name, n->name);
	else
		health_add_problem(
			v, HEALTH_AT_RISK,
			"node %s and this node cannot form a cluster: their configurations differ. "
			"To compare: holdfast config diff %s. Stop holdfastd on one node, install "
			"the other node's file there (holdfast config apply --offline FILE), then "
			"start holdfastd again",
			n->name, n->name);
}

static const struct {
	bool degrades; /* True for a failure, false for a weakness of the network's design. */
	const char *advice;
} network_problems[NETWORK_PROBLEM_COUNT_] = {
	[NETWORK_INTERFACE_DOWN] = {true, "Before you take down the last link of a node, run: "
					  "holdfast node stop"},
	[NETWORK_GATEWAY_SILENT] = {true, "Clients may be unable to reach its floating IPs. Check "
					  "the gateway and the switch port"},
	[NETWORK_BOND_PORT_FAILED] = {true, "Check the cable and the switch port"},
	[NETWORK_BOND_SINGLE_PORT] = {false, "It provides no redundancy"},
	[NETWORK_SHARED_DEVICE] = {false, "Move one of the links to another device for redundancy"},
};

/*
 * Formats the network problem of this `kind` on `node`. Returns false if there is none, or if the
 * node is absent, because its report may then be out of date.
 */
static bool describe_network_problem(const struct health_input *f, uint8_t node,
				     enum network_problem kind, char ret[HEALTH_TEXT_SIZE])
{
	const struct health_node *n = &f->nodes[node];

	if (!n->network[kind] || !(n->member || node == f->self))
		return false;
	(void)snprintf(ret, HEALTH_TEXT_SIZE, "node %s: %s. %s", n->name, n->network[kind],
		       network_problems[kind].advice);
	return true;
}

bool health_format_network_warning(const struct health_input *f, uint8_t node,
				   enum network_problem kind, char ret[HEALTH_TEXT_SIZE])
{
	return !network_problems[kind].degrades && describe_network_problem(f, node, kind, ret);
}

static void check_network_problems(const struct health_input *f, uint8_t node,
				   struct health_report *v)
{
	char text[HEALTH_TEXT_SIZE];

	for (enum network_problem kind = 0; kind < NETWORK_PROBLEM_COUNT_; kind++)
		if (network_problems[kind].degrades &&
		    describe_network_problem(f, node, kind, text))
			health_add_problem(v, HEALTH_DEGRADED, "%s", text);
}

static void check_node_files(const struct health_input *f, uint8_t node, struct health_report *v)
{
	const struct health_node *n = &f->nodes[node];

	if (n->member && n->store_failed && node != f->self)
		health_add_problem(
			v, HEALTH_DEGRADED,
			"node %s cannot write its state directory. For details: holdfast events",
			n->name);
	if (n->reachable && n->restart_problem && *n->restart_problem)
		health_add_problem(v, HEALTH_DEGRADED,
				   "node %s would not rejoin the cluster after a restart: %s",
				   n->name, n->restart_problem);
}

static void check_node_state(const struct health_input *f, uint8_t node, struct health_report *v)
{
	const struct health_node *n = &f->nodes[node];

	if (n->removed) {
		check_removed_node_runs(n, v);
		return;
	}
	if (n->member && n->leaving)
		health_add_problem(v, HEALTH_MAINTENANCE, "node %s is stopping", n->name);
	if (n->standby)
		health_add_problem(
			v, HEALTH_MAINTENANCE,
			"node %s is in standby. To let it run groups again: holdfast node "
			"unstandby %s",
			n->name, n->name);
	if (n->maintenance)
		health_add_problem(
			v, HEALTH_MAINTENANCE,
			"node %s is in maintenance mode: its services are not recovered, and no "
			"groups move to it. To end it: holdfast maintenance off --node %s",
			n->name, n->name);
	health_check_unresponsive(n, v);
	check_config_differs(f, node, v);
	check_command_port(f, node, v);
	check_node_files(f, node, v);
}

/* ---- links ---- */

/* Returns the nodes that `node` cannot reach on this link. */
static node_mask get_peers_with_link_down(const struct health_input *f, uint8_t node, uint8_t link)
{
	node_mask others = 0;

	for (uint8_t m = 0; m < f->n_nodes; m++)
		if (f->nodes[node].links_down[m] & 1U << link)
			others |= node_bit(m);
	return others;
}

/*
 * Reports the nodes between which `link` is down. A broken cable or interface is reported once for
 * its node, rather than once for each peer.
 */
static void check_link_down(const struct health_input *f, uint8_t link, struct health_report *v)
{
	char names[HEALTH_NAMES_SIZE];
	node_mask reported = 0;

	for (;;) {
		uint8_t worst = NODE_NONE;
		node_mask most = 0;

		for (uint8_t n = 0; n < f->n_nodes; n++) {
			node_mask lost = node_mask_has(reported, n)
						 ? 0
						 : get_peers_with_link_down(f, n, link) & ~reported;

			if (node_mask_count(lost) <= node_mask_count(most))
				continue;
			worst = n;
			most = lost;
		}
		if (worst == NODE_NONE)
			return;
		health_add_problem(v, HEALTH_DEGRADED, "link %u between %s and %s is down",
				   link + 1U, f->nodes[worst].name,
				   health_format_node_names(f, most, names));
		reported |= node_bit(worst);
	}
}

/*
 * Reports a link that loses most packets. A few heartbeats are enough to keep such a link up,
 * although it is useless to clients and may fail at any time (D10).
 */
static void check_lossy_link(const struct health_input *f, uint8_t link, struct health_report *v)
{
	char names[HEALTH_NAMES_SIZE];
	node_mask peers = 0;

	for (uint8_t n = 0; n < f->n_nodes; n++)
		if (f->nodes[n].member && f->nodes[n].links_lossy & 1U << link)
			peers |= node_bit(n);
	peers &= ~get_peers_with_link_down(f, f->self, link);
	if (peers)
		health_add_problem(
			v, HEALTH_DEGRADED,
			"link %u between %s and %s is losing most packets. Check the cables, the "
			"switch ports and their load",
			link + 1U, f->nodes[f->self].name,
			health_format_node_names(f, peers, names));
}

void health_check_nodes(const struct health_input *f, struct health_report *v)
{
	for (uint8_t n = 0; n < f->n_nodes; n++)
		check_node_state(f, n, v);
	for (uint8_t link = 0; link < LINKS_MAX; link++) {
		check_link_down(f, link, v);
		check_lossy_link(f, link, v);
	}
	for (uint8_t n = 0; n < f->n_nodes; n++)
		check_network_problems(f, n, v);
}
