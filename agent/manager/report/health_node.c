/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Health checks for nodes: quorum, missing nodes and their causes, and links. */
#include "agent/manager/report/health.h"

#include "lib/util/parse.h"

/* ---- the quorum disk ---- */

static bool is_qdisk_unusable(const struct health_input *input)
{
	return input->disk.state == QDISK_STATE_LOST ||
	       input->disk.state == QDISK_STATE_SLOT_CONFLICT;
}

/*
 * Returns why the quorum disk is unusable, as a clause for use in parentheses, or NULL if it is
 * usable.
 */
const char *health_qdisk_problem(const struct health_input *input)
{
	if (!is_qdisk_unusable(input))
		return NULL;
	if (input->disk.state == QDISK_STATE_SLOT_CONFLICT)
		return "another machine uses this node's name on the disk. Stop that machine, then "
		       "restart holdfastd";
	return *input->disk.problem ? input->disk.problem : "it is not responding";
}

void health_check_qdisk(const struct health_input *input, struct health_report *report)
{
	bool in_use = 2 * input->votes_view == input->votes_total;
	char names[HEALTH_NAMES_SIZE];
	node_mask slow = 0;

	for (uint8_t i = 0; i < input->n_nodes; i++) {
		const struct health_node *n = &input->nodes[i];

		if (i == input->self && is_qdisk_unusable(input))
			health_add_as(report, in_use ? HEALTH_AT_RISK : HEALTH_DEGRADED,
				      PROBLEM_QUORUM_DISK_FAULT, n->name,
				      "this node cannot use the quorum disk (%.95s)%s",
				      health_qdisk_problem(input),
				      in_use ? ", and will stop its groups unless the disk recovers"
					     : ". Groups keep running as long as the nodes can "
					       "reach each other");
		else if (n->off_disk)
			health_add(report, PROBLEM_QUORUM_DISK_FAULT, n->name,
				   "node %s is not writing to the quorum disk: it has lost "
				   "access or is using a copy of the disk\n"
				   "Run on %s: holdfast status",
				   n->name, n->name);
		else if (n->member && n->connectivity.slow_disk)
			slow |= node_bit(i);
	}
	if (slow)
		health_add_as(report, in_use ? HEALTH_AT_RISK : HEALTH_DEGRADED,
			      PROBLEM_QUORUM_DISK_SLOW, "",
			      "the quorum disk responds too slowly on %s: its vote requires I/O "
			      "within half of quorum_disk.timeout\n"
			      "Check the storage, or raise that timeout",
			      health_format_node_names(input, slow, names));
}

/*
 * Explains why this node, which has no quorum, lacks the disk's vote. Returns false if the reason
 * is unknown.
 */
static bool describe_missing_qdisk_vote(const struct health_input *input,
					char text[HEALTH_TEXT_SIZE])
{
	char names[HEALTH_NAMES_SIZE];
	node_mask writing = 0;

	for (uint8_t n = 0; n < input->n_nodes; n++)
		writing |= input->nodes[n].on_disk ? node_bit(n) : 0;
	if (is_qdisk_unusable(input))
		health_format(text,
			      "no quorum: this node can reach neither a majority of the cluster "
			      "nor the quorum disk (%.95s)",
			      health_qdisk_problem(input));
	else if (input->disk.holders & writing)
		health_format(
			text,
			"no quorum: %s has the vote of the quorum disk and is in another "
			"partition\nCheck the network between the nodes",
			health_format_node_names(input, input->disk.holders & writing, names));
	else if (input->disk.holders)
		health_format(text,
			      "no quorum yet: %s had the vote of the quorum disk and may still "
			      "run groups. This node waits until the vote has expired",
			      health_format_node_names(input, input->disk.holders, names));
	else if (input->nodes[input->self].connectivity.slow_disk)
		health_format(text,
			      "no quorum: this node cannot reach a majority of the cluster, and "
			      "the quorum disk responds too slowly to give its vote\n"
			      "Check the storage");
	else
		return false;
	return true;
}

/* ---- fencing ---- */

static const char *get_node_name(const struct health_input *input, uint8_t node)
{
	return node < input->n_nodes ? input->nodes[node].name : "another node";
}

void health_describe_may_still_run(const struct health_input *input, const char *group,
				   uint8_t node, char text[HEALTH_TEXT_SIZE])
{
	const struct health_node *n = &input->nodes[node];
	/* The remedy must not disappear during each further attempt. */
	bool has_no_device =
		(input->takeover_fence || n->lease_expired) &&
		(n->fence_check == FENCE_CHECK_NONE || n->fence_check == FENCE_CHECK_ERROR);

	if (!has_no_device && (n->fence_state == FENCE_DELAYED || n->fence_state == FENCE_RUNNING))
		health_format(text, "group %s is down: node %s may still run it. %s is fencing %s",
			      group, n->name, get_node_name(input, n->fence_executor), n->name);
	else if (has_no_device || n->fence_state == FENCE_FAILED)
		health_format(text,
			      "group %s is down: node %s may still run it and cannot be fenced\n"
			      "Start %s, or make sure it is off and run: holdfast fence confirm "
			      "%s",
			      group, n->name, n->name, n->name);
	else
		health_format(text,
			      "group %s is down: node %s may still run it. Waiting for "
			      "confirmation that it has stopped",
			      group, n->name);
}

/* ---- Fence operations ---- */

void health_check_fence_operation(const struct health_input *input, const struct health_node *n,
				  struct health_report *report)
{
	const char *by = get_node_name(input, n->fence_executor);

	if (n->fence_state == FENCE_DELAYED || n->fence_state == FENCE_RUNNING)
		health_add(report, PROBLEM_FENCING_PENDING, n->name, "%s is fencing node %s", by,
			   n->name);
	else if (n->fence_state == FENCE_FAILED)
		health_add(report, PROBLEM_FENCING_PENDING, n->name,
			   "%s could not fence node %s and will retry. The groups of %s stay "
			   "down until then\nDetails: holdfast fence status",
			   by, n->name, n->name);
}

/* ---- Fence devices ---- */

/* Returns a group whose takeover waits for fencing although the takeover mode is "lease" (Q8). */
static const struct health_group *find_group_needing_fencing(const struct health_input *input)
{
	for (uint16_t g = 0; g < input->n_groups; g++)
		if (input->groups[g].needs_fencing)
			return &input->groups[g];
	return NULL;
}

static bool relies_on_fencing(const struct health_input *input)
{
	return input->takeover_fence || find_group_needing_fencing(input);
}

bool health_is_fenceable(const struct health_node *n)
{
	if (n->fence_fault)
		return n->fence_check == FENCE_CHECK_NORMAL ||
		       n->fence_check == FENCE_CHECK_DEGRADED;
	return !n->fence_pending && n->fence_check != FENCE_CHECK_NONE &&
	       n->fence_check != FENCE_CHECK_ERROR;
}

static void check_fence_devices(const struct health_input *input, const struct health_node *n,
				struct health_report *report)
{
	if (n->fence_survived && n->member)
		health_add_as(report, HEALTH_AT_RISK, PROBLEM_FENCING_FAULT, n->name,
			      "node %s was confirmed as powered off but is still a cluster "
			      "member\n"
			      "If the node is running, reboot it. Until then, it cannot start "
			      "groups and is assumed to be powered off whenever it is unreachable",
			      n->name);
	if (n->fence_on_failure && !n->member)
		health_add(report, PROBLEM_FENCING_FAULT, n->name,
			   "node %s was fenced and could not be powered on again: %.200s", n->name,
			   n->fence_on_failure);
	if (n->fence_race)
		health_add(report, PROBLEM_FENCING_FAULT, n->name, "%.250s", n->fence_race);
	if (n->fence_fault && health_is_fenceable(n))
		health_add(report, PROBLEM_FENCING_FAULT, n->name,
			   "fencing of node %s is degraded: %.200s", n->name, n->fence_fault);
	else if (n->fence_fault)
		health_add(report, PROBLEM_FENCING_UNAVAILABLE, n->name,
			   "node %s cannot be fenced: %.200s", n->name, n->fence_fault);
	else if (n->fence_pending && n->member && relies_on_fencing(input))
		health_add(report, PROBLEM_FENCING_UNAVAILABLE, n->name,
			   "node %s cannot be fenced until its fencing devices are verified\n"
			   "Check: holdfast fence status %s",
			   n->name, n->name);
	else if (n->fence_check == FENCE_CHECK_ERROR)
		health_add(report, PROBLEM_FENCING_UNAVAILABLE, n->name,
			   "no fencing device of node %s responds%s%.200s\n"
			   "Check: holdfast fence status %s",
			   n->name, n->fence_error ? ": " : "", n->fence_error ?: "", n->name);
	else if (n->fence_check == FENCE_CHECK_DEGRADED)
		health_add(report, PROBLEM_FENCING_FAULT, n->name,
			   "fencing of node %s is degraded: its first device is unreachable from "
			   "at least one node\nCheck: holdfast fence status %s",
			   n->name, n->name);
}

static bool has_host_with_one_level(const struct health_input *input)
{
	for (uint8_t n = 0; n < input->n_nodes; n++)
		if (input->nodes[n].hosts && input->nodes[n].n_fence_levels == 1)
			return true;
	return false;
}

/* A BMC loses power together with its node, and silence is no evidence (X7a). */
static void check_cost_of_fencing(const struct health_input *input, struct health_report *report)
{
	const struct health_group *g = find_group_needing_fencing(input);
	const char *remedy = "To avoid that, add a second fencing level, such as a PDU";

	if (!relies_on_fencing(input) || !has_host_with_one_level(input) || !input->n_groups)
		return;
	if (input->could_use_lease)
		remedy = g ? "To avoid that on physical machines: "
			     "holdfast set cluster watchdog=true"
			   : "To avoid that on physical machines: "
			     "holdfast set cluster takeover=lease";
	health_add(report, PROBLEM_FAILOVER_NEEDS_FENCING, "",
		   "%s%s waits for fencing: if a node loses power together with its fencing "
		   "device, you must confirm that it is off\n%s",
		   g ? "the failover of group " : "each failover", g ? g->name : "", remedy);
}

static void check_stopped_node_is_confirmed(const struct health_input *input,
					    const struct health_node *n,
					    struct health_report *report)
{
	if (n->blind_agent && n->hosts && n->member && relies_on_fencing(input))
		health_add(report, PROBLEM_NO_FENCE_DEVICE, n->name,
			   "if node %s is switched off, its groups stay down until you run "
			   "'holdfast fence confirm %s': %.100s also reads off for a machine that "
			   "may still run\n%s",
			   n->name, n->name, n->blind_agent,
			   n->better_agent ?: "Add a fencing level with another agent");
}

void health_check_fencing(const struct health_input *input, struct health_report *report)
{
	for (uint8_t n = 0; n < input->n_nodes; n++) {
		health_check_fence_operation(input, &input->nodes[n], report);
		check_fence_devices(input, &input->nodes[n], report);
		check_stopped_node_is_confirmed(input, &input->nodes[n], report);
	}
	check_cost_of_fencing(input, report);
}

/* ---- Even splits ---- */

/*
 * Reports that this node is waiting for a node that it has never seen. The unseen node is not
 * fenced, because two booting nodes would otherwise fence each other. The unseen node must join, or
 * an administrator must confirm that it is off (X4).
 */
static void check_never_seen_nodes(const struct health_input *input, struct health_report *report)
{
	for (uint8_t i = 0; i < input->n_nodes; i++) {
		const struct health_node *n = &input->nodes[i];

		if (n->votes == 0 || n->shared_view ||
		    (n->state != PEER_UNKNOWN && n->state != PEER_UNREACHABLE))
			continue;
		/* If the node has power, health_check_nodes() reports why it does not join. */
		if (health_node_has_power(n))
			health_add(report, PROBLEM_CLUSTER_BLOCKED, "",
				   "waiting for node %s: no groups start without it", n->name);
		else
			health_add(report, PROBLEM_CLUSTER_BLOCKED, "",
				   "waiting for node %s: it has been unreachable since the local "
				   "holdfastd started, and no groups start without it\n"
				   "Start %s, or if it is off, run: holdfast fence confirm %s",
				   n->name, n->name, n->name);
		health_require_action(report);
		return;
	}
}

static bool is_any_group_wanted(const struct health_input *input)
{
	for (uint16_t g = 0; g < input->n_groups; g++)
		if (input->groups[g].wanted)
			return true;
	return false;
}

void health_check_even_split(const struct health_input *input, struct health_report *report)
{
	for (uint8_t n = 0; input->even_split && input->suspended && n < input->n_nodes; n++)
		if (n != input->self && !input->nodes[n].removed && !input->nodes[n].reachable)
			health_add(report, PROBLEM_CLUSTER_BLOCKED, "",
				   "node %s is unreachable, and is not fenced in maintenance "
				   "mode\nTo continue without it: holdfast fence off %s, and "
				   "then holdfast maintenance off",
				   input->nodes[n].name, input->nodes[n].name);
	if (input->even_split && input->suspended)
		return;
	if (input->even_split && !is_any_group_wanted(input))
		health_add(report, PROBLEM_CLUSTER_BLOCKED, "",
			   "the cluster is split into equal halves. No node is fenced, because "
			   "no group should run");
	else if (input->even_split)
		health_add(report, PROBLEM_CLUSTER_BLOCKED, "",
			   "the cluster is split into equal halves. This half is fencing the "
			   "other half%s",
			   input->lease_by_even_split ? "; the groups in this half keep running"
						      : "");
	else if (input->fence_tie && !input->quorate && input->self_mode == NODE_MODE_ONLINE)
		check_never_seen_nodes(input, report);
}

/* ---- this node ---- */

bool health_node_runs_daemon(const struct health_node *n)
{
	return !n->removed && !n->keyless;
}

bool health_all_nodes_stopped(const struct health_input *input)
{
	for (uint8_t n = 0; n < input->n_nodes; n++)
		if (health_node_runs_daemon(&input->nodes[n]) &&
		    (input->nodes[n].state != PEER_LEFT || !input->nodes[n].reachable))
			return false;
	return true;
}

bool health_is_planned_absence(const struct health_node *n)
{
	if (n->member)
		return n->leaving || n->standby || n->maintenance;
	/* A daemon that has started after the node left knows only the stop command. */
	return n->state == PEER_LEFT || (n->state == PEER_UNKNOWN && n->has_reboot_lock);
}

bool health_node_has_power(const struct health_node *n)
{
	return n->reachable || n->one_way || n->refused != HB_OK || n->closed || n->agent_gone ||
	       n->on_disk;
}

/* Returns whether heartbeats arrive from any other node, including heartbeats that are dropped. */
static bool receives_any_heartbeat(const struct health_input *input)
{
	for (uint8_t n = 0; n < input->n_nodes; n++)
		if (n != input->self && !input->nodes[n].removed &&
		    (input->nodes[n].reachable || input->nodes[n].one_way ||
		     input->nodes[n].refused != HB_OK))
			return true;
	return false;
}

static void describe_no_quorum(const struct health_input *input, char text[HEALTH_TEXT_SIZE])
{
	char names[HEALTH_NAMES_SIZE];
	bool receives = receives_any_heartbeat(input);

	if (input->quorate)
		health_format(text,
			      "this node cannot run groups: its lease has not been renewed by a "
			      "quorum of nodes");
	else if (input->elsewhere)
		health_format(text, "this node is not a member of the cluster; %s %s",
			      health_format_node_names(input, input->elsewhere, names),
			      node_mask_count(input->elsewhere) > 1 ? "have quorum without it"
								    : "has quorum alone");
	else if (input->awaited)
		health_format(text,
			      "this node was stopped cleanly and has since had no contact with "
			      "%s, which may be running the groups\n"
			      "If %s is powered off: holdfast fence confirm %s",
			      input->awaited, input->awaited, input->awaited);
	else if (input->arbiter && !input->arbiter_answers)
		health_format(text,
			      "this node %s arbiter %s, so it runs no groups\n"
			      "Check its network: ping %s",
			      receives
				      ? "cannot form a cluster with the other node and cannot reach"
				      : "can reach neither the other node nor",
			      input->arbiter_silent, input->arbiter_silent);
	else if (describe_missing_qdisk_vote(input, text))
		return;
	else if (input->manual_mode && input->voters && !node_mask_has(input->voters, input->self))
		health_format(
			text,
			"no quorum: %s may still be running the groups, and manual mode never "
			"takes over by itself\nStart %s, or repair the network",
			health_format_node_names(input, input->voters, names), names);
	else if (input->awaits_all_nodes)
		health_format(text,
			      "no quorum: this node has just started, and the other node may have "
			      "replaced it meanwhile\nStart the other node, or repair the network");
	else if (input->voters && !node_mask_has(input->voters, input->self))
		health_format(
			text,
			"no quorum: only the votes of %s count, because the cluster continued "
			"there after the other nodes had left\n"
			"Start %s",
			health_format_node_names(input, input->voters, names), names);
	else if (!receives)
		health_format(text,
			      "no heartbeats arrive from other nodes\nCheck the network and "
			      "firewall of this node (UDP port %u), and start nodes that are down",
			      input->port);
	else
		health_format(text,
			      "no quorum: this node is not in a majority of the cluster (%u of "
			      "%u votes needed) and runs no groups",
			      input->votes_total / 2 + 1, input->votes_total);
}

/* Names the way out if the reachable nodes are too few for any quorum (V17). */
static void check_absent_voters(const struct health_input *input, struct health_report *report)
{
	char names[HEALTH_NAMES_SIZE];
	uint32_t present = 0;
	node_mask absent = 0;

	for (uint8_t n = 0; n < input->n_nodes; n++)
		if (n == input->self || input->nodes[n].reachable)
			present += input->nodes[n].lost_state ? 0 : input->nodes[n].votes;
		else if (!input->nodes[n].removed)
			absent |= node_bit(n);
	/* With an arbiter or fencing as the tie-breaker, `fence confirm` is the way out. */
	if (!absent || input->quorate || input->elsewhere || input->arbiter ||
	    (2 * present > input->votes_total && !input->awaits_all_nodes) ||
	    (input->fence_tie && 2 * present == input->votes_total))
		return;
	health_add(report, PROBLEM_VOTERS_ABSENT, "",
		   "there can be no quorum without %s\n"
		   "If %s powered off and cannot be started, run on %s: holdfast cluster "
		   "force-quorum",
		   health_format_node_names(input, absent, names),
		   node_mask_count(absent) > 1 ? "they are all" : "it is",
		   input->nodes[input->self].hosts ? "this node" : "a node that can run groups");
	health_require_action(report);
}

/* A witness forms no view with a node that has missed a change of the objects (WT8, WT14). */
static void check_missed_config(const struct health_input *input, struct health_report *report)
{
	const struct health_node *witness = NULL;

	for (uint8_t n = 0; n < input->n_nodes; n++) {
		if (n == input->self || !input->nodes[n].reachable)
			continue;
		if (!input->nodes[n].keyless)
			return;
		witness = &input->nodes[n];
	}
	if (!input->missed_config || input->quorate || input->elsewhere || !witness)
		return;
	health_add_as(report, HEALTH_NO_QUORUM, PROBLEM_CONFIG_DIFFERS,
		      input->nodes[input->self].name,
		      "this node has missed a change of the configuration, and witness %s has not "
		      "supplied it\nStart another node. If all are powered off, run "
		      "'systemctl stop holdfast-witness' on %s, and "
		      "on this node: holdfast cluster force-quorum",
		      witness->name, witness->name);
	health_require_action(report);
}

void health_check_quorum(const struct health_input *input, struct health_report *report)
{
	const char *self = input->nodes[input->self].name;
	enum health_level level = input->elsewhere ? HEALTH_MAINTENANCE : HEALTH_NO_QUORUM;
	char text[HEALTH_TEXT_SIZE];

	if (input->quorate && input->lease_valid)
		return;
	if (input->self_mode == NODE_MODE_STOPPING) {
		health_add_as(report, level, PROBLEM_LOCAL_NODE_STOPPED, self,
			      "the cluster service on this node is stopping");
	} else if (health_all_nodes_stopped(input)) {
		health_add_as(report, is_any_group_wanted(input) ? HEALTH_DOWN : level,
			      PROBLEM_CLUSTER_STOPPED, "",
			      "the cluster service is stopped on all nodes\n"
			      "To start it: holdfast cluster start");
	} else if (input->self_mode == NODE_MODE_STOPPED) {
		health_add_as(report, level, PROBLEM_LOCAL_NODE_STOPPED, self,
			      "the cluster service on this node is stopped\n"
			      "To start it: " HEALTH_COMMAND "node start %s",
			      self);
	} else {
		describe_no_quorum(input, text);
		health_add(report, PROBLEM_NO_QUORUM, self, "%s", text);
		if (input->awaited)
			health_require_action(report);
		check_missed_config(input, report);
		check_absent_voters(input, report);
	}
	/* A node that has forgotten its votes must not vote until it has caught up (P7). */
	for (uint8_t n = 0; !input->quorate && n < input->n_nodes; n++)
		if (input->nodes[n].lost_state)
			health_add(report, PROBLEM_NODE_LOST, input->nodes[n].name,
				   "node %s lost its state directory and has no vote until it "
				   "has resynchronized with the other nodes\n"
				   "Start any nodes that are down",
				   input->nodes[n].name);
}

/* ---- Nodes that are not members ---- */

/* Describes why the node's heartbeats are rejected. Returns false if they are not. */
static bool describe_dropped_heartbeats(const struct health_input *input,
					const struct health_node *n, char text[HEALTH_TEXT_SIZE])
{
	const char *self = input->nodes[input->self].name;
	uint8_t refused = n->reachable ? HB_OK : n->refused;
	bool old = refused == HB_DROP_OLD_VERSION;

	if (refused == HB_DROP_KEY || refused == HB_DROP_HMAC)
		/* The advice assumes that the side with quorum has the correct key file. */
		health_format(text,
			      "node %s signs its heartbeats with another key\nCopy %.80s from %s "
			      "to %s, and on that node run: systemctl reload holdfast",
			      n->name, input->key_file, input->quorate ? self : n->name,
			      input->quorate ? n->name : self);
	else if (refused == HB_DROP_CLUSTER)
		health_format(text,
			      "node %s uses a different cluster name\n"
			      "If it belongs to this cluster, correct cluster.name on the node "
			      "where it is wrong, and restart holdfastd there",
			      n->name);
	else if (refused == HB_DROP_VERSION || old)
		health_format(text,
			      "node %s runs %s version of Holdfast, which is incompatible with "
			      "version %s on this node\nUpgrade Holdfast on %s",
			      n->name, old ? "an older" : "a newer", HOLDFAST_VERSION,
			      old ? n->name : self);
	else if (refused == HB_DROP_REPLAY)
		health_format(text,
			      "node %s has an outdated state directory, and will join once it "
			      "receives heartbeats from this node\n"
			      "Check the network and that node's firewall (UDP port %u)",
			      n->name, input->port);
	else if (refused == HB_DROP_ADDRESS)
		health_format(text,
			      "node %s sends its heartbeats from %s, which is not its address in "
			      "this node's configuration\n"
			      "Use the same configuration on both nodes",
			      n->name, n->unexpected_address);
	else if (refused == HB_DROP_SENDER || refused == HB_DROP_FORMAT ||
		 n->state == PEER_MISMATCH)
		/* The heartbeats are signed with our key but do not match our configuration. */
		health_format(text,
			      "nodes %s and %s cannot form a cluster: their configurations have "
			      "different nodes, votes, groups or quorum disks\n"
			      "To compare: holdfast config diff %s",
			      self, n->name, n->name);
	else
		return false;
	return true;
}

/* Returns the members to which the node lacks a connection in at least one direction. */
static node_mask get_unconnected_members(const struct health_input *input, uint8_t node)
{
	node_mask others = 0;

	for (uint8_t m = 0; m < input->n_nodes; m++)
		if (m != node && input->nodes[m].member &&
		    !(node_mask_has(input->nodes[node].receives_from, m) &&
		      node_mask_has(input->nodes[m].receives_from, node)))
			others |= node_bit(m);
	return others;
}

/* Returns true if the reachable nodes, including this one, hold a majority of the votes. */
static bool can_reach_majority(const struct health_input *input)
{
	uint32_t votes = 0;

	for (uint8_t n = 0; n < input->n_nodes; n++)
		votes += input->nodes[n].reachable || n == input->self ? input->nodes[n].votes : 0;
	return 2 * votes > input->votes_total;
}

/*
 * Returns true if a configuration mismatch is the only reason why the node is not in the local view
 * (docs/design/operations.md, C3).
 */
static bool is_excluded_by_config(const struct health_input *input, uint8_t node)
{
	const struct health_node *n = &input->nodes[node];

	if (!n->config_differs || n->member || !n->reachable ||
	    get_unconnected_members(input, node) || input->nodes[input->self].leaving ||
	    (input->elsewhere && !node_mask_has(input->elsewhere, node)))
		return false;
	return input->quorate ? n->state == PEER_ISOLATED
			      : n->state == PEER_REACHABLE && can_reach_majority(input);
}

static void describe_unreachable_node(const struct health_input *input, const struct health_node *n,
				      char text[HEALTH_TEXT_SIZE])
{
	if (n->closed && n->firewall)
		health_format(text,
			      "the firewall of node %s rejects heartbeats\nOpen UDP port %u there",
			      n->name, input->port);
	else if (n->closed && !n->agent_gone)
		health_format(text,
			      "node %s is up, but holdfastd is not listening on port %u\n"
			      "To start it there: systemctl start holdfast",
			      n->name, input->port);
	else if (n->agent_gone)
		health_format(text,
			      "node %s is up, but holdfastd is not running\n"
			      "To start it there: systemctl start holdfast",
			      n->name);
	else if (n->cut_off)
		health_format(text,
			      "node %s is up and writes to the quorum disk, but its heartbeats "
			      "do not arrive\n"
			      "Check the network and that node's firewall (UDP port %u)",
			      n->name, input->port);
	else
		health_format(text, "node %s %s", n->name,
			      n->state == PEER_UNKNOWN
				      ? "has been unreachable since the local holdfastd started"
				      : "is unreachable");
}

/* Returns the members that do not receive the node's heartbeats, unless all or none of them do. */
static node_mask find_members_missing_node(const struct health_input *input, uint8_t node)
{
	node_mask missing = 0;

	for (uint8_t m = 0; m < input->n_nodes; m++)
		if (input->nodes[m].member && !node_mask_has(input->nodes[m].receives_from, node))
			missing |= node_bit(m);
	return missing == input->view.members ? 0 : missing;
}

/*
 * Explains why a keyless witness is not a member, where the advice differs from that for a node.
 * Returns false if it does not differ.
 */
static bool describe_absent_witness(const struct health_input *input, uint8_t node,
				    char text[HEALTH_TEXT_SIZE])
{
	const struct health_node *n = &input->nodes[node];
	node_mask missing = find_members_missing_node(input, node);
	char names[HEALTH_NAMES_SIZE];

	if (n->state == PEER_MISMATCH || (n->reachable && n->config_differs && input->quorate))
		health_format(text,
			      "witness %s has other settings than this node\nIf this lasts, add "
			      "the witness again: holdfast node replace %s",
			      n->name, n->name);
	else if (n->one_way || (n->reachable && !node_mask_has(n->receives_from, input->self)))
		health_format(text,
			      "witness %s is up, but receives no heartbeats from this node\n"
			      "Check the network, and the firewall of %s (UDP port %u)",
			      n->name, n->name, n->witness_port);
	else if (n->state == PEER_LEFT)
		health_format(text,
			      "witness %s has stopped cleanly\n"
			      "To start it there: systemctl start holdfast-witness. If it was "
			      "reinstalled: holdfast node replace %s",
			      n->name, n->name);
	else if (n->reachable && n->state == PEER_QUARANTINED)
		health_format(text,
			      "witness %s is up, but this node does not count its vote for now\n"
			      "For the reason: holdfast events",
			      n->name);
	else if (n->reachable)
		return false;
	else if (n->refused == HB_DROP_KEY || n->refused == HB_DROP_HMAC)
		health_format(text,
			      "witness %s does not sign its heartbeats with its witness_key\n"
			      "If holdfastd still runs there, stop it, and start holdfast-witness",
			      n->name);
	else if (n->refused == HB_DROP_ADDRESS)
		health_format(
			text,
			"witness %s sends its heartbeats from %s, which is not its address "
			"in the configuration\nCheck the routes of %s, and that there is no NAT",
			n->name, n->unexpected_address, n->name);
	else if (n->closed && n->firewall)
		health_format(
			text,
			"the firewall of witness %s rejects heartbeats\nOpen UDP port %u there",
			n->name, n->witness_port);
	else if (n->closed)
		health_format(text,
			      "witness %s is up, but holdfast-witness is not listening on port "
			      "%u\nTo start it there: systemctl start holdfast-witness",
			      n->name, n->witness_port);
	else if (missing)
		health_format(text,
			      "witness %s is up, but its heartbeats do not reach %s\n"
			      "Check the network of %s",
			      n->name, health_format_node_names(input, missing, names), names);
	else
		health_format(
			text,
			"witness %s is unreachable\nCheck that holdfast-witness runs there, and "
			"that UDP port %u is open. If it was reinstalled: holdfast node replace %s",
			n->name, n->witness_port, n->name);
	return true;
}

/* Explains why the node is not a member. Leaves `text` unchanged if another check does that. */
static void describe_non_member(const struct health_input *input, uint8_t node,
				char text[HEALTH_TEXT_SIZE])
{
	const struct health_node *n = &input->nodes[node];
	node_mask unconnected = get_unconnected_members(input, node);
	char names[HEALTH_NAMES_SIZE];

	if (n->keyless && describe_absent_witness(input, node, text))
		return;
	if (describe_dropped_heartbeats(input, n, text))
		return;
	if (n->one_way || (n->reachable && !node_mask_has(n->receives_from, input->self)))
		health_format(text,
			      "node %s is up, but receives no heartbeats from this node\n"
			      "Check the network, and the firewall of %s (UDP port %u)",
			      n->name, n->name, input->port);
	else if (n->state == PEER_LEFT && n->reachable)
		health_format(text,
			      "node %s is stopped\nTo start it: " HEALTH_COMMAND "node start %s",
			      n->name, n->name);
	else if (n->state == PEER_LEFT)
		health_format(text, "node %s has stopped cleanly%s", n->name,
			      n->closed ? "\nTo start it there: systemctl start holdfast" : "");
	else if (n->state == PEER_QUARANTINED && n->reachable)
		health_format(text,
			      "node %s is quarantined because it dropped out repeatedly\n"
			      "To let it rejoin the cluster now: " HEALTH_COMMAND "node start %s",
			      n->name, n->name);
	else if (n->state == PEER_UNRESPONSIVE)
		health_format(text, "node %s is up, but holdfastd is not responding there",
			      n->name);
	else if (n->state != PEER_REACHABLE && n->state != PEER_ISOLATED)
		describe_unreachable_node(input, n, text);
	else if (unconnected)
		health_format(text, "node %s cannot join the cluster: it has no connection to %s",
			      n->name, health_format_node_names(input, unconnected, names));
	else if (input->quorate && !is_excluded_by_config(input, node))
		health_format(text, "node %s is reachable and is joining the cluster", n->name);
}

void health_check_absent_nodes(const struct health_input *input, struct health_report *report)
{
	for (uint8_t i = 0; i < input->n_nodes; i++) {
		const struct health_node *n = &input->nodes[i];
		char text[HEALTH_TEXT_SIZE] = "";

		if (n->member || n->removed || i == input->self)
			continue;
		if (!input->quorate && n->keeps_us_out)
			health_format(text,
				      "node %s has quarantined this node, which dropped out "
				      "repeatedly\nTo rejoin the cluster now, run on %s: "
				      "holdfast node start %s",
				      n->name, n->name, input->nodes[input->self].name);
		else if (input->quorate || input->self_mode != NODE_MODE_STOPPED)
			describe_non_member(input, i, text);
		if (*text)
			health_add(report,
				   health_is_planned_absence(n) ? PROBLEM_NODE_STOPPED
								: PROBLEM_NODE_LOST,
				   n->name, "%s", text);
	}
}

/* ---- members ---- */

void health_check_unresponsive(const struct health_node *n, struct health_report *report)
{
	char time[DURATION_STRLEN];

	if (n->member && n->unresponsive_us)
		health_add(report, PROBLEM_NODE_UNRESPONSIVE, n->name,
			   "holdfastd on %s has not responded for %s, but the node still runs "
			   "its groups. No failover or command is possible until it responds or "
			   "stall_timeout expires",
			   n->name, format_time_span(time, n->unresponsive_us));
}

/*
 * Reports a removed node whose daemon is still running. The removed node cannot report the problem
 * itself, because it receives no heartbeats and has not learned of its removal.
 */
static void check_removed_node_runs(const struct health_node *n, struct health_report *report)
{
	if (n->refused == HB_DROP_ADDRESS)
		health_add(report, PROBLEM_REMOVED_NODE_RUNNING, n->name,
			   "node %s was removed, but holdfastd still runs there (%s)\n"
			   "To stop it, run on %s: systemctl disable --now holdfast",
			   n->name, n->unexpected_address, n->name);
}

static void check_command_port(const struct health_input *input, uint8_t node,
			       struct health_report *report)
{
	const struct health_node *n = &input->nodes[node];

	if (n->member && n->command_error && !n->unresponsive_us && !n->leaving)
		health_add(report, PROBLEM_NODE_UNRESPONSIVE, n->name,
			   "commands cannot be forwarded to node %s: %.220s. Groups are not "
			   "affected. Commands use TCP port %u between the nodes",
			   n->name, n->command_error, input->channel_port);
}

static void check_config_differs(const struct health_input *input, uint8_t node,
				 struct health_report *report)
{
	const struct health_node *n = &input->nodes[node];

	/*
	 * For PEER_MISMATCH, describe_non_member() has already reported the difference. A keyless
	 * witness has no file to compare, and adopts new settings by itself (WT8).
	 */
	if (!n->config_differs || n->state == PEER_MISMATCH || n->keyless)
		return;
	if (!is_excluded_by_config(input, node))
		health_add(report, PROBLEM_CONFIG_DIFFERS, n->name,
			   "node %s uses a different configuration\n"
			   "To compare: holdfast config diff %s",
			   n->name, n->name);
	else if (input->elsewhere)
		health_add_as(report, HEALTH_AT_RISK, PROBLEM_CONFIG_DIFFERS, n->name,
			      "this node cannot join the cluster: its configuration differs from "
			      "that of node %s\nTo compare: holdfast config diff %s. Stop "
			      "holdfastd, install that node's file (holdfast config apply "
			      "--offline FILE), then start holdfastd again",
			      n->name, n->name);
	else if (input->quorate)
		health_add(report, PROBLEM_CONFIG_DIFFERS, n->name,
			   "node %s cannot join the cluster: it uses a different configuration\n"
			   "To compare: holdfast config diff %s. Then, on the node with the "
			   "correct file: holdfast config apply /etc/holdfast/holdfast.conf",
			   n->name, n->name);
	else
		health_add_as(report, HEALTH_AT_RISK, PROBLEM_CONFIG_DIFFERS, n->name,
			      "node %s and this node cannot form a cluster: their configurations "
			      "differ\nTo compare: holdfast config diff %s. Stop holdfastd on "
			      "one node, install the other node's file there (holdfast config "
			      "apply --offline FILE), then start holdfastd again",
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

/* The report of an absent node may be out of date. */
bool health_is_report_current(const struct health_input *input, uint8_t node)
{
	return input->nodes[node].member || node == input->self;
}

bool health_format_network_warning(const struct health_input *input, uint8_t node,
				   enum network_problem kind, char ret[HEALTH_TEXT_SIZE])
{
	const struct health_node *n = &input->nodes[node];

	if (network_problems[kind].degrades || !n->network[kind] ||
	    !health_is_report_current(input, node))
		return false;
	health_format(ret, "node %s: %s. %s", n->name, n->network[kind],
		      network_problems[kind].advice);
	return true;
}

static void check_network_problems(const struct health_input *input, uint8_t node,
				   struct health_report *report)
{
	const struct health_node *n = &input->nodes[node];

	for (enum network_problem kind = 0; kind < NETWORK_PROBLEM_COUNT_; kind++)
		if (network_problems[kind].degrades && n->network[kind] &&
		    health_is_report_current(input, node))
			health_add(report, PROBLEM_NETWORK_FAULT, n->name, "node %s: %s\n%s",
				   n->name, n->network[kind], network_problems[kind].advice);
}

static void check_node_files(const struct health_input *input, uint8_t node,
			     struct health_report *report)
{
	const struct health_node *n = &input->nodes[node];

	/* The other two problems would only be consequences, and their advice would mislead. */
	if (n->failed_disk && (node == input->self || n->reachable)) {
		health_add(report, PROBLEM_SYSTEM_DISK_FAILED, n->name,
			   "the system disk of node %s has failed%s%s\n"
			   "Read the kernel log of %s (dmesg), repair the disk or its file system, "
			   "and reboot the node",
			   n->name, *n->failed_disk ? ": " : "", n->failed_disk, n->name);
		return;
	}
	if (node == input->self ? !input->store_ok : n->member && n->store_failed)
		health_add(report, PROBLEM_STATE_NOT_WRITTEN, n->name,
			   "node %s cannot write its state directory\n"
			   "For details: holdfast events",
			   n->name);
	if (n->reachable && n->restart_problem && *n->restart_problem)
		health_add(report, PROBLEM_RESTART_WOULD_FAIL, n->name,
			   "node %s would not rejoin the cluster after a restart: %s", n->name,
			   n->restart_problem);
}

static void check_node_state(const struct health_input *input, uint8_t node,
			     struct health_report *report)
{
	const struct health_node *n = &input->nodes[node];

	if (n->removed) {
		check_removed_node_runs(n, report);
		return;
	}
	/* A failed node remains a member while the others cannot fence or outvote it. */
	if (n->member && n->state == PEER_UNREACHABLE)
		health_add(report, PROBLEM_NODE_LOST, n->name, "node %s is unreachable", n->name);
	if (n->member && n->leaving)
		health_add(report, PROBLEM_NODE_STOPPED, n->name, "node %s is stopping", n->name);
	if (n->standby)
		health_add(report, PROBLEM_NODE_STANDBY, n->name,
			   "node %s is in standby\n"
			   "To let it run groups again: " HEALTH_COMMAND "node unstandby %s",
			   n->name, n->name);
	if (n->maintenance)
		health_add(report, PROBLEM_NODE_MAINTENANCE, n->name,
			   "node %s is in maintenance mode: its services are not recovered, and "
			   "no groups move to it\nTo end it: " HEALTH_COMMAND
			   "maintenance off --node %s",
			   n->name, n->name);
	health_check_unresponsive(n, report);
	check_config_differs(input, node, report);
	check_command_port(input, node, report);
	check_node_files(input, node, report);
}

/* ---- links ---- */

/* Returns the nodes that `node` cannot reach on this link. */
static node_mask get_peers_with_link_down(const struct health_input *input, uint8_t node,
					  uint8_t link)
{
	node_mask others = 0;

	for (uint8_t m = 0; m < input->n_nodes; m++)
		if (input->nodes[node].links_down[m] & 1U << link)
			others |= node_bit(m);
	return others;
}

/* Two nodes cannot tell whose port on the clients' network has failed, so no group moves (A28). */
static void suggest_move_from_link(const struct health_input *input, uint8_t link, node_mask ends,
				   char text[HEALTH_TEXT_SIZE])
{
	*text = '\0';
	for (uint16_t i = 0; i < input->n_groups && node_mask_count(ends) == 2; i++) {
		const struct health_group *g = &input->groups[i];

		if (g->client_links >> link & 1 && g->state == GROUP_ONLINE &&
		    g->owner < input->n_nodes && node_mask_has(ends, g->owner) &&
		    input->nodes[g->owner].reachable) {
			health_format(text,
				      "\nIf clients cannot reach group %s, run: " HEALTH_COMMAND
				      "group move %s",
				      g->name, g->name);
			return;
		}
	}
}

/*
 * Reports the nodes between which `link` is down. A broken cable or interface is reported once for
 * its node, rather than once for each peer.
 */
static void check_link_down(const struct health_input *input, uint8_t link,
			    struct health_report *report)
{
	char names[HEALTH_NAMES_SIZE], number[] = {(char)('1' + link), '\0'};
	char remedy[HEALTH_TEXT_SIZE];
	node_mask reported = 0;

	for (;;) {
		uint8_t worst = NODE_NONE;
		node_mask most = 0;

		for (uint8_t n = 0; n < input->n_nodes; n++) {
			node_mask lost =
				node_mask_has(reported, n)
					? 0
					: get_peers_with_link_down(input, n, link) & ~reported;

			if (node_mask_count(lost) <= node_mask_count(most))
				continue;
			worst = n;
			most = lost;
		}
		if (worst == NODE_NONE)
			return;
		suggest_move_from_link(input, link, most | node_bit(worst), remedy);
		health_add(report, PROBLEM_LINK_FAULT, number,
			   "link %u between %s and %s is down%s", link + 1U,
			   input->nodes[worst].name, health_format_node_names(input, most, names),
			   remedy);
		reported |= node_bit(worst);
	}
}

/*
 * Reports a link that loses most packets. A few heartbeats are enough to keep such a link up,
 * although it is useless to clients and may fail at any time (D10).
 */
static void check_lossy_link(const struct health_input *input, uint8_t link,
			     struct health_report *report)
{
	char names[HEALTH_NAMES_SIZE], number[] = {(char)('1' + link), '\0'};
	node_mask peers = 0;

	for (uint8_t n = 0; n < input->n_nodes; n++)
		if (input->nodes[n].member && input->nodes[n].links_lossy & 1U << link)
			peers |= node_bit(n);
	peers &= ~get_peers_with_link_down(input, input->self, link);
	if (peers)
		health_add(report, PROBLEM_LINK_FAULT, number,
			   "link %u between %s and %s is losing most packets\n"
			   "Check the cables, the switch ports and their load",
			   link + 1U, input->nodes[input->self].name,
			   health_format_node_names(input, peers, names));
}

void health_check_nodes(const struct health_input *input, struct health_report *report)
{
	for (uint8_t n = 0; n < input->n_nodes; n++)
		check_node_state(input, n, report);
	for (uint8_t link = 0; link < LINKS_MAX; link++) {
		check_link_down(input, link, report);
		check_lossy_link(input, link, report);
	}
	for (uint8_t n = 0; n < input->n_nodes; n++)
		check_network_problems(input, n, report);
}
