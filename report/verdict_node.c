/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The part of the verdict that is about nodes: quorum, who is missing and why, and links. */
#include "report/verdict.h"

#include "util/parse.h"

#include <stdio.h>

/* ---- the quorum disk ---- */

static bool is_lost(const struct verdict_facts *f)
{
	return f->disk.state == DISK_STATE_LOST || f->disk.state == DISK_STATE_TAKEN;
}

/* For the end of a sentence, in brackets. */
const char *verdict_why_no_disk(const struct verdict_facts *f)
{
	if (!is_lost(f))
		return NULL;
	if (f->disk.state == DISK_STATE_TAKEN)
		return "another machine writes to it as this node. Stop that one, then restart "
		       "holdfastd here";
	return *f->disk.problem ? f->disk.problem : "it does not answer";
}

/* The loss of one node leaves `node` with exactly half of the votes. */
static bool is_needed(const struct verdict_facts *f, uint8_t node)
{
	for (uint8_t n = 0; n < f->n_nodes; n++)
		if (n != node && f->nodes[n].member &&
		    2 * (f->votes_view - f->nodes[n].votes) == f->votes_total)
			return true;
	return false;
}

static void check_others(const struct verdict_facts *f, struct verdict *v)
{
	for (uint8_t n = 0; n < f->n_nodes; n++) {
		const char *name = f->nodes[n].name;

		if (f->nodes[n].off_disk)
			verdict_worse(v, is_needed(f, n) ? VERDICT_UNPROTECTED : VERDICT_DEGRADED,
				      "node %s does not write to the quorum disk: it has lost the "
				      "disk, or uses a copy of it, and cannot take over if half of "
				      "the nodes fail. Run on %s: holdfast status",
				      name, name);
	}
}

bool verdict_check_disk(const struct verdict_facts *f, struct verdict *v)
{
	const char *then = ". Groups keep running while the nodes reach each other";
	bool needed = is_needed(f, f->self);

	check_others(f, v);
	if (!is_lost(f))
		return false;
	if (2 * f->votes_view == f->votes_total) {
		then = ", and stops its groups unless the disk answers again at once";
		needed = true;
	} else if (needed) {
		then = ". Groups keep running, but if another node fails now, they stop";
	}
	verdict_worse(v, needed ? VERDICT_UNPROTECTED : VERDICT_DEGRADED,
		      "this node cannot use the quorum disk (%.95s)%s", verdict_why_no_disk(f),
		      then);
	return needed;
}

/* Without a quorum: why the vote of the disk is not here. False: that is not known. */
static bool verdict_add_no_vote(const struct verdict_facts *f, struct verdict *v)
{
	char names[VERDICT_NAMES_SIZE];
	node_mask writing = 0;

	for (uint8_t n = 0; n < f->n_nodes; n++)
		writing |= f->nodes[n].on_disk ? node_bit(n) : 0;
	if (is_lost(f))
		verdict_add(v,
			    "no quorum: this node reaches neither a majority of the cluster nor "
			    "the quorum disk (%.95s)",
			    verdict_why_no_disk(f));
	else if (f->disk.holders & writing)
		verdict_add(v,
			    "no quorum: %s has the vote of the quorum disk and runs without this "
			    "node. Check the network between them",
			    verdict_names(f, f->disk.holders & writing, names));
	else if (f->disk.holders)
		verdict_add(v,
			    "no quorum yet: %s had the vote of the quorum disk and may still run "
			    "groups. This node waits until the vote has expired",
			    verdict_names(f, f->disk.holders, names));
	else
		return false;
	return true;
}

/* ---- fencing ---- */

static const char *name_of(const struct verdict_facts *f, uint8_t node)
{
	return node < f->n_nodes ? f->nodes[node].name : "another node";
}

void verdict_add_may_run(const struct verdict_facts *f, const char *group, uint8_t node,
			 struct verdict *v)
{
	const struct verdict_node *n = &f->nodes[node];

	if (n->fence_state == FENCE_DELAYED || n->fence_state == FENCE_RUNNING)
		verdict_add(v, "group %s is down: node %s may still run it. %s is fencing %s",
			    group, n->name, name_of(f, n->fence_executor), n->name);
	else if (n->fence_state == FENCE_FAILED ||
		 (f->takeover_fence && n->fence_check == FENCE_CHECK_NONE))
		verdict_add(
			v,
			"group %s is down: node %s may still run it and cannot be fenced. Start "
			"%s, or make sure it has no power and run: holdfast fence confirm %s",
			group, n->name, n->name, n->name);
	else
		verdict_add(v,
			    "group %s is down: node %s may still run it. Waiting until that is "
			    "ruled out",
			    group, n->name);
}

/* ---- orders ---- */

void verdict_check_order(const struct verdict_facts *f, const struct verdict_node *n,
			 struct verdict *v)
{
	const char *by = name_of(f, n->fence_executor);

	switch ((enum fence_state)n->fence_state) {
	case FENCE_DELAYED:
	case FENCE_RUNNING:
		verdict_worse(v, VERDICT_DEGRADED, "%s is fencing node %s", by, n->name);
		break;
	case FENCE_FAILED:
		verdict_worse(
			v, VERDICT_DEGRADED,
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

/* ---- checks ---- */

/* A group that would be lost with the node, since nobody could prove that it is off. */
static const struct verdict_group *at_stake(const struct verdict_facts *f, uint8_t node)
{
	for (uint16_t g = 0; f->takeover_fence && g < f->n_groups; g++)
		if (f->groups[g].wanted && f->groups[g].current == node)
			return &f->groups[g];
	return NULL;
}

static void check_devices(const struct verdict_facts *f, uint8_t node, struct verdict *v)
{
	const struct verdict_node *n = &f->nodes[node];
	const struct verdict_group *group = at_stake(f, node);
	enum verdict_level lost = n->member && group ? VERDICT_UNPROTECTED : VERDICT_DEGRADED;
	bool fenceable =
		n->fence_check == FENCE_CHECK_NORMAL || n->fence_check == FENCE_CHECK_DEGRADED;

	if (n->fence_survived && n->member)
		verdict_worse(
			v, VERDICT_UNPROTECTED,
			"node %s was confirmed off but is still a member. If it keeps running, "
			"reboot it: until then it gets no groups, and counts as off whenever it is "
			"unreachable",
			n->name);
	if (n->fence_on_failure && !n->member)
		verdict_worse(v, VERDICT_DEGRADED, "node %s was fenced and is not on again: %.200s",
			      n->name, n->fence_on_failure);
	if (n->fence_fault && fenceable)
		verdict_worse(v, VERDICT_DEGRADED, "fencing of node %s is degraded: %.200s",
			      n->name, n->fence_fault);
	else if (n->fence_fault)
		verdict_worse(v, lost, "node %s cannot be fenced: %.200s", n->name, n->fence_fault);
	else if (n->fence_pending && n->member && f->takeover_fence)
		verdict_worse(v, lost,
			      "node %s cannot be fenced until its fencing devices are verified. "
			      "Check: holdfast fence status %s",
			      n->name, n->name);
	else if (n->fence_check == FENCE_CHECK_ERROR && n->member && group)
		verdict_worse(
			v, VERDICT_UNPROTECTED,
			"no fencing device of node %s responds: if %s fails now, group %s stays "
			"down until %s is back or confirmed off",
			n->name, n->name, group->name, n->name);
	else if (n->fence_check == FENCE_CHECK_ERROR)
		verdict_worse(
			v, VERDICT_DEGRADED,
			"no fencing device of node %s responds. Check: holdfast fence status %s",
			n->name, n->name);
	else if (n->fence_check == FENCE_CHECK_DEGRADED)
		verdict_worse(
			v, VERDICT_DEGRADED,
			"fencing of node %s is degraded: its first device does not respond, or "
			"not to every node. Check: holdfast fence status %s",
			n->name, n->name);
}

void verdict_check_fencing(const struct verdict_facts *f, struct verdict *v)
{
	for (uint8_t n = 0; n < f->n_nodes; n++) {
		verdict_check_order(f, &f->nodes[n], v);
		check_devices(f, n, v);
	}
}

/* ---- ties ---- */

/* Who was never seen is not fenced, or two nodes that boot would do it to each other: it has to
 * come, or a person to confirm that it is off (X4). */
static void check_boot(const struct verdict_facts *f, struct verdict *v)
{
	for (uint8_t i = 0; i < f->n_nodes; i++) {
		const struct verdict_node *n = &f->nodes[i];

		if (n->votes == 0 || n->with ||
		    (n->state != PEER_UNKNOWN && n->state != PEER_SILENT))
			continue;
		if (verdict_is_alive(n)) /* why it does not join is said with the other nodes */
			verdict_add(v, "waiting for node %s: no groups start without it", n->name);
		else
			verdict_add(
				v,
				"waiting for node %s: it has been unreachable since holdfastd "
				"started here, and no groups start without it. Start %s; if it has "
				"no power: holdfast fence confirm %s",
				n->name, n->name, n->name);
		return;
	}
}

void verdict_check_tie(const struct verdict_facts *f, struct verdict *v)
{
	if (f->tie)
		verdict_worse(
			v, VERDICT_UNPROTECTED,
			"the cluster is split into equal halves. This half is fencing the other%s",
			f->lease_by_half ? "; groups that run here keep running" : "");
	else if (f->fence_tie && !f->quorate && f->self_mode == NODE_MODE_ONLINE)
		check_boot(f, v);
}

/* ---- this node ---- */

bool verdict_all_stopped(const struct verdict_facts *f)
{
	for (uint8_t n = 0; n < f->n_nodes; n++)
		if (!f->nodes[n].removed &&
		    (f->nodes[n].state != PEER_LEFT || !f->nodes[n].reached))
			return false;
	return true;
}

bool verdict_is_alive(const struct verdict_node *n)
{
	return n->reached || n->unheard || n->refused != HB_OK || n->closed || n->agent_gone ||
	       n->on_disk;
}

/* Heartbeats of any other node arrive here, be they of use or not. */
static bool hears_anybody(const struct verdict_facts *f)
{
	for (uint8_t n = 0; n < f->n_nodes; n++)
		if (n != f->self && !f->nodes[n].removed &&
		    (f->nodes[n].reached || f->nodes[n].unheard || f->nodes[n].refused != HB_OK))
			return true;
	return false;
}

static void add_stopped(const struct verdict_facts *f, struct verdict *v)
{
	if (f->self_mode == NODE_MODE_STOPPING)
		verdict_add(v, "the cluster service on this node is stopping");
	else if (verdict_all_stopped(f))
		verdict_add(v, "the cluster service is stopped on all nodes. To start it: holdfast "
			       "cluster start");
	else
		verdict_add(v,
			    "the cluster service on this node is stopped. To start it: holdfast "
			    "server start %s",
			    f->nodes[f->self].name);
}

static void add_no_quorum(const struct verdict_facts *f, struct verdict *v)
{
	char names[VERDICT_NAMES_SIZE];
	bool hears = hears_anybody(f);

	if (f->elsewhere)
		verdict_add(v, "this node is not a member of the cluster, which %s %s",
			    verdict_names(f, f->elsewhere, names),
			    node_mask_count(f->elsewhere) > 1 ? "form without it" : "runs alone");
	else if (f->awaited)
		verdict_add(
			v,
			"this node was stopped cleanly and has not heard %s since, which may run "
			"the groups. If %s has no power: holdfast fence confirm %s",
			f->awaited, f->awaited, f->awaited);
	else if (f->arbiter && !f->arbiter_answers)
		verdict_add(v,
			    "this node %s arbiter %s, so it runs no groups. Check its network: "
			    "ping %s",
			    hears ? "forms no cluster with the other node and does not reach"
				  : "reaches neither the other node nor",
			    f->arbiter_silent, f->arbiter_silent);
	else if (verdict_add_no_vote(f, v))
		return;
	else if (!hears)
		verdict_add(v,
			    "no quorum: no heartbeats of other nodes arrive. Check the network and "
			    "firewall of this node (UDP port %u), and start nodes that are down",
			    f->port);
	else
		verdict_add(v,
			    "no quorum: this node is not in a majority of the cluster (%u of %u "
			    "votes needed) and runs no groups",
			    f->votes_total / 2 + 1, f->votes_total);
}

/* Who has lost its state may have promised what it does not know of: it has no vote yet (P7). */
static void check_memory(const struct verdict_facts *f, struct verdict *v)
{
	for (uint8_t n = 0; n < f->n_nodes; n++)
		if (f->nodes[n].forgetful)
			verdict_add(v,
				    "node %s lost its state directory and has no vote until it has "
				    "caught up. Start nodes that are down",
				    f->nodes[n].name);
}

void verdict_check_quorum(const struct verdict_facts *f, struct verdict *v)
{
	if (f->quorate && f->lease_valid)
		return;
	verdict_set_level(v, VERDICT_UNPROTECTED);
	if (f->self_mode == NODE_MODE_STOPPED || f->self_mode == NODE_MODE_STOPPING)
		add_stopped(f, v);
	else if (!f->quorate)
		add_no_quorum(f, v);
	else
		verdict_add(v,
			    "this node may not run groups: too few other nodes confirm that it is "
			    "a member");
	if (!f->quorate)
		check_memory(f, v);
}

/* ---- nodes that are no members ---- */

/* The node that has quorum, or is told of one, has the right file. */
static void add_key(const struct verdict_facts *f, const struct verdict_node *n, struct verdict *v)
{
	const char *self = f->nodes[f->self].name;

	verdict_add(v,
		    "node %s signs its heartbeats with another key. Copy %.80s from %s to %s, then "
		    "run there: systemctl reload holdfast",
		    n->name, f->key_file, f->quorate ? self : n->name, f->quorate ? n->name : self);
}

static void add_mismatch(const struct verdict_facts *f, const struct verdict_node *n,
			 struct verdict *v)
{
	verdict_add(v,
		    "nodes %s and %s form no cluster: their configurations have different nodes, "
		    "votes, groups or quorum disks. To compare: holdfast config diff %s",
		    f->nodes[f->self].name, n->name, n->name);
}

static void add_version(const struct verdict_facts *f, const struct verdict_node *n,
			struct verdict *v)
{
	bool old = n->refused == HB_REFUSED_OLD;

	verdict_add(v,
		    "node %s runs %s version of Holdfast, which does not work with version %s of "
		    "this node. Upgrade Holdfast on %s",
		    n->name, old ? "an older" : "a newer", HOLDFAST_VERSION,
		    old ? n->name : f->nodes[f->self].name);
}

/* The heartbeats of the node arrive, and are of no use. */
static bool add_refused(const struct verdict_facts *f, const struct verdict_node *n,
			struct verdict *v)
{
	if (n->refused == HB_REFUSED_KEY || n->refused == HB_REFUSED_HMAC)
		add_key(f, n, v);
	else if (n->refused == HB_REFUSED_CLUSTER)
		verdict_add(v,
			    "node %s belongs to a cluster of another name. If it should be in "
			    "this one, correct the name on the node where it is wrong (section "
			    "cluster), and restart holdfastd there",
			    n->name);
	else if (n->refused == HB_REFUSED_VERSION || n->refused == HB_REFUSED_OLD)
		add_version(f, n, v);
	else if (n->refused == HB_REFUSED_REPLAY)
		verdict_add(v,
			    "node %s has an old copy of its state directory, and joins when it "
			    "receives heartbeats of this node. Check the network, and its firewall "
			    "(UDP port %u)",
			    n->name, f->port);
	else if (n->refused == HB_REFUSED_ADDRESS)
		verdict_add(v,
			    "node %s sends its heartbeats from %s, which is not its address in the "
			    "configuration of this node. Give both the same configuration",
			    n->name, n->strange_address);
	else if (n->refused == HB_REFUSED_SENDER || n->refused == HB_REFUSED_FORMAT)
		add_mismatch(f, n,
			     v); /* signed with our key, and yet not as our configuration has it */
	else
		return false;
	return true;
}

/* Members with which it has no connection, in one direction at least. */
static node_mask cut_off_from(const struct verdict_facts *f, uint8_t node)
{
	node_mask others = 0;

	for (uint8_t m = 0; m < f->n_nodes; m++)
		if (m != node && f->nodes[m].member &&
		    !(node_mask_has(f->nodes[node].hears, m) &&
		      node_mask_has(f->nodes[m].hears, node)))
			others |= node_bit(m);
	return others;
}

/* The votes of all that can be reached, this node included, are a majority. */
static bool reaches_majority(const struct verdict_facts *f)
{
	uint32_t votes = 0;

	for (uint8_t n = 0; n < f->n_nodes; n++)
		votes += f->nodes[n].reached || n == f->self ? f->nodes[n].votes : 0;
	return 2 * votes > f->votes_total;
}

/* Only its configuration keeps it from being in a view with this node (docs/operations.md, C3). */
static bool is_parted(const struct verdict_facts *f, uint8_t node)
{
	const struct verdict_node *n = &f->nodes[node];

	if (!n->config_differs || n->member || !n->reached || cut_off_from(f, node) ||
	    f->nodes[f->self].leaving || (f->elsewhere && !node_mask_has(f->elsewhere, node)))
		return false;
	return f->quorate ? n->state == PEER_ISOLATED
			  : n->state == PEER_HEARD && reaches_majority(f);
}

/* The node is heard, and is no member. */
static void add_isolated(const struct verdict_facts *f, uint8_t node, struct verdict *v)
{
	node_mask others = cut_off_from(f, node);
	char names[VERDICT_NAMES_SIZE];

	if (others)
		verdict_add(v, "node %s cannot join the cluster: it has no connection to %s",
			    f->nodes[node].name, verdict_names(f, others, names));
	else if (f->quorate && !is_parted(f, node))
		verdict_add(v, "node %s is reachable and is joining the cluster",
			    f->nodes[node].name);
}

static void add_left(const struct verdict_node *n, struct verdict *v)
{
	if (n->reached)
		verdict_add(v, "node %s is stopped. To start it: holdfast server start %s", n->name,
			    n->name);
	else
		verdict_add(v, "node %s has stopped cleanly%s", n->name,
			    n->closed ? ". To start it there: systemctl start holdfast" : "");
}

static void add_silent(const struct verdict_facts *f, const struct verdict_node *n,
		       struct verdict *v)
{
	if (n->closed && n->firewall)
		verdict_add(v, "the firewall of node %s rejects heartbeats. Open UDP port %u there",
			    n->name, f->port);
	else if (n->closed && !n->agent_gone)
		verdict_add(
			v,
			"node %s runs, but holdfastd does not, or it uses another port than %u. "
			"To start it there: systemctl start holdfast",
			n->name, f->port);
	else if (n->agent_gone)
		verdict_add(v,
			    "node %s runs, but holdfastd does not. To start it there: "
			    "systemctl start holdfast",
			    n->name);
	else if (n->cut_off)
		verdict_add(v,
			    "node %s runs, but is cut off: it writes to the quorum disk, and no "
			    "heartbeats arrive. Check the network, and its firewall (UDP port %u)",
			    n->name, f->port);
	else
		verdict_add(v, "node %s %s", n->name,
			    n->state == PEER_UNKNOWN
				    ? "has been unreachable since holdfastd started here"
				    : "is unreachable");
}

/* Why it is no member, and what helps. */
static void add_absent(const struct verdict_facts *f, uint8_t node, struct verdict *v)
{
	const struct verdict_node *n = &f->nodes[node];

	if (!n->reached && add_refused(f, n, v))
		return;
	if (n->unheard || (n->reached && !node_mask_has(n->hears, f->self))) {
		verdict_add(v,
			    "node %s runs, but receives no heartbeats of this node. Check the "
			    "network, and the firewall of %s (UDP port %u)",
			    n->name, n->name, f->port);
		return;
	}
	switch ((enum peer_state)n->state) {
	case PEER_LEFT:
		add_left(n, v);
		break;
	case PEER_HEARD:
	case PEER_ISOLATED:
		add_isolated(f, node, v);
		break;
	case PEER_QUARANTINED:
		if (n->reached)
			verdict_add(
				v,
				"node %s is kept out of the cluster: it was lost repeatedly. To "
				"admit it now: holdfast server start %s",
				n->name, n->name);
		else
			add_silent(f, n, v);
		break;
	case PEER_MISMATCH:
		add_mismatch(f, n, v);
		break;
	case PEER_STALLED:
		verdict_add(v, "node %s runs, but holdfastd is not responding there", n->name);
		break;
	case PEER_UNKNOWN:
	case PEER_SILENT:
	case PEER_MEMBER:
	case PEER_STATE_COUNT_:
	default:
		add_silent(f, n, v);
	}
}

static void check_absent(const struct verdict_facts *f, uint8_t node, struct verdict *v)
{
	const struct verdict_node *n = &f->nodes[node];

	if (n->member || node == f->self)
		return;
	if (f->quorate) {
		verdict_set_level(v, VERDICT_DEGRADED);
		add_absent(f, node, v);
	} else if (n->keeps_us_out) {
		verdict_add(
			v,
			"node %s keeps this node out of the cluster: it was lost repeatedly. To "
			"admit it now, run on %s: holdfast server start %s",
			n->name, n->name, f->nodes[f->self].name);
	} else if (f->self_mode != NODE_MODE_STOPPED) {
		add_absent(f, node, v);
	}
}

/* ---- members ---- */

void verdict_check_stalled(const struct verdict_node *n, struct verdict *v)
{
	char time[DURATION_STRLEN];

	if (n->member && n->stalled_us)
		verdict_worse(
			v, VERDICT_DEGRADED,
			"holdfastd on %s has not responded for %s, but the node still runs its "
			"groups. No failover or command is possible until it responds or "
			"stall_timeout ends",
			n->name, format_time_span(time, n->stalled_us));
}

/* The removed node knows nothing of that, and hears nobody: who sees it has to say so. */
static void check_removed(const struct verdict_node *n, struct verdict *v)
{
	if (n->refused == HB_REFUSED_ADDRESS)
		verdict_worse(
			v, VERDICT_DEGRADED,
			"node %s was removed, but holdfastd still runs there (%s). To end it, "
			"run on %s: systemctl disable --now holdfast",
			n->name, n->strange_address, n->name);
}

static void check_commands(const struct verdict_facts *f, uint8_t node, struct verdict *v)
{
	const struct verdict_node *n = &f->nodes[node];

	if (n->member && n->no_commands && !n->stalled_us && !n->leaving)
		verdict_worse(
			v, VERDICT_DEGRADED,
			"commands do not reach node %s: %s. Groups are not affected. Open TCP "
			"port %u between the nodes",
			n->name, n->no_commands, f->channel_port);
}

static void check_config(const struct verdict_facts *f, uint8_t node, struct verdict *v)
{
	const struct verdict_node *n = &f->nodes[node];

	if (!n->config_differs || n->state == PEER_MISMATCH) /* which has been said */
		return;
	if (!is_parted(f, node))
		verdict_worse(v, VERDICT_DEGRADED,
			      "node %s uses a different configuration. To compare: holdfast "
			      "config diff %s",
			      n->name, n->name);
	else if (f->elsewhere)
		verdict_worse(
			v, VERDICT_UNPROTECTED,
			"this node cannot join the cluster: its configuration differs from "
			"that of node %s. To compare: holdfast config diff %s. Stop holdfastd "
			"here, install that file (holdfast config apply --offline FILE) and "
			"start it",
			n->name, n->name);
	else if (f->quorate)
		verdict_worse(
			v, VERDICT_DEGRADED,
			"node %s cannot join the cluster: it uses a different configuration. "
			"To compare: holdfast config diff %s. Then, on the node with the right "
			"one: holdfast config apply /etc/holdfast/holdfast.conf",
			n->name, n->name);
	else
		verdict_worse(v, VERDICT_UNPROTECTED,
			      "node %s and this node form no cluster: their configurations differ. "
			      "To compare: holdfast config diff %s. Stop holdfastd on one, install "
			      "the file of the other there (holdfast config apply --offline FILE) "
			      "and start it",
			      n->name, n->name);
}

static const struct {
	bool degrades; /* something has failed; else the network was set up that way */
	const char *advice;
} network_problems[NETWORK_PROBLEM_COUNT_] = {
	[NETWORK_INTERFACE_DOWN] = {true, "Before you take down the last link of a node, run: "
					  "holdfast server stop"},
	[NETWORK_GATEWAY_SILENT] = {true, "Clients may not reach the floating IPs there. Check the "
					  "gateway and the switch port"},
	[NETWORK_BOND_PORT_FAILED] = {true, "Check the cable and the switch port"},
	[NETWORK_BOND_SINGLE_PORT] = {false, "It provides no redundancy"},
	[NETWORK_SHARED_DEVICE] = {false, "They fail together. Move one of them to another device"},
};

/* The report of an absent node may be out of date. */
static bool describe_network_problem(const struct verdict_facts *f, uint8_t node,
				     enum network_problem kind, char ret[VERDICT_TEXT_SIZE])
{
	const struct verdict_node *n = &f->nodes[node];

	if (!n->network[kind] || !(n->member || node == f->self))
		return false;
	(void)snprintf(ret, VERDICT_TEXT_SIZE, "node %s: %s. %s", n->name, n->network[kind],
		       network_problems[kind].advice);
	return true;
}

bool verdict_network_warning(const struct verdict_facts *f, uint8_t node, enum network_problem kind,
			     char ret[VERDICT_TEXT_SIZE])
{
	return !network_problems[kind].degrades && describe_network_problem(f, node, kind, ret);
}

static void check_network(const struct verdict_facts *f, uint8_t node, struct verdict *v)
{
	char text[VERDICT_TEXT_SIZE];

	for (enum network_problem kind = 0; kind < NETWORK_PROBLEM_COUNT_; kind++)
		if (network_problems[kind].degrades &&
		    describe_network_problem(f, node, kind, text))
			verdict_worse(v, VERDICT_DEGRADED, "%s", text);
}

static void check_node(const struct verdict_facts *f, uint8_t node, struct verdict *v)
{
	const struct verdict_node *n = &f->nodes[node];

	if (n->removed) {
		check_removed(n, v);
		return;
	}
	check_absent(f, node, v);
	if (n->member && n->leaving)
		verdict_worse(v, VERDICT_DEGRADED, "node %s is stopping", n->name);
	verdict_check_stalled(n, v);
	check_config(f, node, v);
	check_commands(f, node, v);
}

/* ---- links ---- */

/* The nodes to which `node` has lost link `link`. */
static node_mask lost_to(const struct verdict_facts *f, uint8_t node, uint8_t link)
{
	node_mask others = 0;

	for (uint8_t m = 0; m < f->n_nodes; m++)
		if (f->nodes[node].links_down[m] & 1U << link)
			others |= node_bit(m);
	return others;
}

/* A broken cable or interface is one line, not one for each node at the other end. */
static void check_link(const struct verdict_facts *f, uint8_t link, struct verdict *v)
{
	char names[VERDICT_NAMES_SIZE];
	node_mask told = 0;

	for (;;) {
		uint8_t worst = NODE_NONE;
		node_mask most = 0;

		for (uint8_t n = 0; n < f->n_nodes; n++) {
			node_mask lost = node_mask_has(told, n) ? 0 : lost_to(f, n, link) & ~told;

			if (node_mask_count(lost) <= node_mask_count(most))
				continue;
			worst = n;
			most = lost;
		}
		if (worst == NODE_NONE)
			return;
		verdict_worse(v, VERDICT_DEGRADED, "link %u between %s and %s is down", link + 1U,
			      f->nodes[worst].name, verdict_names(f, most, names));
		told |= node_bit(worst);
	}
}

/* A few heartbeats keep a link up that is useless to clients, and may fail at any time (D10). */
static void check_lossy_link(const struct verdict_facts *f, uint8_t link, struct verdict *v)
{
	char names[VERDICT_NAMES_SIZE];
	node_mask peers = 0;

	for (uint8_t n = 0; n < f->n_nodes; n++)
		if (f->nodes[n].member && f->nodes[n].links_lossy & 1U << link)
			peers |= node_bit(n);
	peers &= ~lost_to(f, f->self, link);
	if (peers)
		verdict_worse(v, VERDICT_DEGRADED,
			      "link %u between %s and %s loses most packets. Check the cables, the "
			      "switch ports and their load",
			      link + 1U, f->nodes[f->self].name, verdict_names(f, peers, names));
}

void verdict_check_nodes(const struct verdict_facts *f, struct verdict *v)
{
	for (uint8_t n = 0; n < f->n_nodes; n++)
		check_node(f, n, v);
	for (uint8_t link = 0; link < LINKS_MAX; link++) {
		check_link(f, link, v);
		check_lossy_link(f, link, v);
	}
	for (uint8_t n = 0; n < f->n_nodes; n++)
		check_network(f, n, v);
}
