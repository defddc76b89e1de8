/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Ordering constraints: groups that wait for other groups to start or stop (G13). The coordinator
 * measures the waits, and a new coordinator restarts them. Nothing waits when a lease ends, because
 * the node then stops its groups by itself (L3).
 *
 * In EVENT_GROUP_WAITING, arg[0] is the other group, arg[1] is 0 for a start and 1 for a stop, and
 * arg[2] is the time limit. In EVENT_GROUP_WAIT_TIMEOUT, arg[0] and arg[1] are the same, arg[2] is
 * the time waited, and arg[3] is 0 if the group gives up and 1 if it proceeds anyway.
 */
#include "agent/core/state.h"

/* Returns the group's owner as a mask if the group is online there and will stay, otherwise 0. */
static node_mask stable_online_node(const struct core *c, uint16_t group)
{
	uint8_t owner = c->desired.groups[group].owner;

	return node_mask_has(local_hb(c)->installed.members, owner) &&
			       colocation_group_stays(c, group) &&
			       c->peers[owner].groups[group].state == GROUP_ONLINE
		       ? node_bit(owner)
		       : 0;
}

/*
 * Returns the nodes on which the group may start because all groups in its `start_after` are
 * online. If there is no such node, sets *ret_missing to the first group in `start_after` that is
 * not online.
 */
static node_mask nodes_with_predecessors_online(const struct core *c, uint16_t group,
						uint16_t *ret_missing)
{
	const struct core_group_config *cfg = &c->cfg.groups[group];
	node_mask nodes = votes_all_nodes(c);

	*ret_missing = UINT16_MAX;
	for (uint8_t i = 0; i < cfg->n_start_after; i++) {
		node_mask on = stable_online_node(c, cfg->start_after[i]);

		nodes &= cfg->start_same_node || !on ? on : nodes;
		if (!nodes) {
			*ret_missing = cfg->start_after[i];
			return 0;
		}
	}
	return nodes;
}

/*
 * Returns whether the group's wait for other groups to start has timed out in its current start
 * attempt.
 */
static bool has_start_wait_expired(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	return g->wait_over && g->wait_attempt == c->desired.groups[group].attempt;
}

node_mask ordering_allowed_nodes(const struct core *c, uint16_t group)
{
	uint16_t missing;

	if (has_start_wait_expired(c, group))
		return c->cfg.groups[group].start_wait_continue ? votes_all_nodes(c) : 0;
	return nodes_with_predecessors_online(c, group, &missing);
}

/*
 * Returns why the group cannot run on `nodes`, where the groups in its `start_after` run. Returns
 * GROUP_BLOCK_NONE if the reason is neither a monitor nor a missing prerequisite.
 */
static enum group_block block_reason_on_nodes(const struct core *c, uint16_t group, node_mask nodes)
{
	if (placement_nodes_blocked_by(c, group, GROUP_BLOCK_MONITOR_ERROR) & nodes)
		return GROUP_BLOCK_MONITOR_ERROR;
	return placement_nodes_blocked_by(c, group, GROUP_BLOCK_MISSING) & nodes
		       ? GROUP_BLOCK_MISSING
		       : GROUP_BLOCK_NONE;
}

enum group_block ordering_start_block(const struct core *c, uint16_t group, uint16_t *ret_for)
{
	const struct core_group_config *cfg = &c->cfg.groups[group];
	uint16_t missing;

	if (!cfg->n_start_after)
		return GROUP_BLOCK_NONE;
	node_mask nodes = nodes_with_predecessors_online(c, group, &missing);
	/*
	 * The group also waits if all groups in `start_after` are online, but on a node where this
	 * group cannot run. If this group has failed on that node, the failure is reported instead.
	 */
	if (nodes && cfg->start_same_node && !placement_any_eligible(c, group, nodes) &&
	    !node_has_failed_group(c, group, node_mask_first(nodes)))
		missing = cfg->start_after[0];
	if (has_start_wait_expired(c, group)) {
		*ret_for = missing;
		return cfg->start_wait_continue ? GROUP_BLOCK_NONE : GROUP_BLOCK_WAIT_FAILED;
	}
	if (missing == UINT16_MAX)
		return GROUP_BLOCK_NONE;
	if (!cfg->start_wait_continue && block_reason_on_nodes(c, group, nodes) != GROUP_BLOCK_NONE)
		return block_reason_on_nodes(c, group, nodes);
	*ret_for = missing;
	return GROUP_BLOCK_WAIT;
}

static void log_ordering_wait(struct core *c, enum event_id id, uint16_t group, uint16_t other,
			      bool stop)
{
	const struct group *g = &c->groups.entries[group];
	const struct core_group_config *cfg = &c->cfg.groups[group];
	struct event *e = core_log_group(
		c, id, group, stop ? c->desired.groups[group].owner : NODE_NONE, other, stop);
	if (id == EVENT_GROUP_WAITING) {
		e->arg[2] = stop ? cfg->stop_wait_us : cfg->start_wait_us;
		return;
	}
	e->arg[2] = ha_time_since(c->now, stop ? g->stop_wait_since : g->wait_since);
	e->arg[3] = stop || cfg->start_wait_continue;
}

void ordering_track_start_wait(struct core *c, uint16_t group, uint16_t other)
{
	struct group *g = &c->groups.entries[group];
	uint16_t missing;
	ha_time until;

	/*
	 * The wait has no time limit in two cases: the group was stopped because of the groups in
	 * its `start_after`, or those groups run on a node where this group cannot run.
	 */
	if (!c->cfg.groups[group].start_wait_continue &&
	    (c->desired.groups[group].cause == CAUSE_COLOCATION ||
	     nodes_with_predecessors_online(c, group, &missing)))
		return;
	if (!g->waiting || g->wait_attempt != c->desired.groups[group].attempt) {
		g->waiting = true;
		g->wait_over = false;
		g->wait_attempt = c->desired.groups[group].attempt;
		g->wait_since = c->now;
		log_ordering_wait(c, EVENT_GROUP_WAITING, group, other, false);
	}
	until = ha_time_add(g->wait_since, c->cfg.groups[group].start_wait_us);
	if (!ha_time_reached(until, c->now)) {
		c->placement.deadline = ha_time_min(c->placement.deadline, until);
		return;
	}
	g->wait_over = true;
	log_ordering_wait(c, EVENT_GROUP_WAIT_TIMEOUT, group, other, false);
	core_set_pending(c, TODO_PLACE | TODO_AGAIN);
}

void ordering_clear_start_wait(struct core *c, uint16_t group)
{
	c->groups.entries[group].waiting = c->groups.entries[group].wait_over = false;
}

/*
 * Whether the group must stop, on request or because its node is leaving, and is not OFFLINE yet.
 */
static bool is_group_stopping(const struct core *c, uint16_t group)
{
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members) {
		if (c->peers[n].groups[group].state != GROUP_OFFLINE &&
		    (record_stops_group(&c->desired.groups[group]) || node_is_draining(c, n)))
			return true;
	}
	return false;
}

bool ordering_all_hosts_leaving(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members) {
		if (c->cfg.nodes[n].hosts && !node_is_draining(c, n))
			return false;
	}
	return true;
}

/* Returns the enum stop_wait that describes why the group stops. */
static uint8_t classify_stop(const struct core *c, uint16_t group)
{
	if (record_stops_group(&c->desired.groups[group]))
		return STOP_WAIT_GROUP;
	return ordering_all_hosts_leaving(c) ? STOP_WAIT_CLUSTER : STOP_WAIT_NODE;
}

static uint16_t find_stopping_predecessor(const struct core *c, uint16_t group)
{
	const struct core_group_config *cfg = &c->cfg.groups[group];

	for (uint8_t i = 0; i < cfg->n_stop_after; i++)
		if (is_group_stopping(c, cfg->stop_after[i]))
			return cfg->stop_after[i];
	return UINT16_MAX;
}

uint16_t ordering_group_to_stop_first(const struct core *c, uint16_t group)
{
	uint8_t owner = c->desired.groups[group].owner;
	uint8_t when = c->cfg.groups[group].stop_wait_when;

	if (!node_mask_has(local_hb(c)->installed.members, owner) ||
	    c->groups.entries[group].stop_wait_over ||
	    c->peers[owner].groups[group].state == GROUP_OFFLINE)
		return UINT16_MAX;
	if (colocation_follower_to_stop(c, group) != UINT16_MAX)
		return colocation_follower_to_stop(c, group);
	return when & classify_stop(c, group) ? find_stopping_predecessor(c, group) : UINT16_MAX;
}

bool ordering_must_delay_stop(struct core *c, uint16_t group)
{
	struct group *g = &c->groups.entries[group];
	uint16_t other = ordering_group_to_stop_first(c, group);
	ha_time until;

	if (other == UINT16_MAX)
		return false;
	if (!g->stop_waiting) {
		g->stop_waiting = true;
		g->stop_wait_since = c->now;
		log_ordering_wait(c, EVENT_GROUP_WAITING, group, other, true);
	}
	until = ha_time_add(g->stop_wait_since, c->cfg.groups[group].stop_wait_us);
	if (!ha_time_reached(until, c->now)) {
		c->placement.deadline = ha_time_min(c->placement.deadline, until);
		return true;
	}
	g->stop_wait_over = true;
	log_ordering_wait(c, EVENT_GROUP_WAIT_TIMEOUT, group, other, true);
	return false;
}

bool ordering_can_rejoin_leaders(const struct core *c, uint16_t group, uint8_t node)
{
	uint16_t missing;

	if (!c->cfg.groups[group].start_same_node)
		return false;
	node_mask nodes = nodes_with_predecessors_online(c, group, &missing);
	return nodes && !node_mask_has(nodes, node) && placement_any_eligible(c, group, nodes);
}

bool ordering_colocation_violated(const struct core *c, uint16_t group)
{
	const struct core_group_config *cfg = &c->cfg.groups[group];

	if (!cfg->start_same_node || !cfg->start_wait_continue)
		return !colocation_group_stays(c, group);
	/*
	 * The group can run without the groups in its `start_after`, but moves to their node
	 * whenever possible.
	 */
	return ordering_can_rejoin_leaders(c, group, c->desired.groups[group].owner);
}

void ordering_clear_stop_wait(struct core *c, uint16_t group)
{
	c->groups.entries[group].stop_waiting = c->groups.entries[group].stop_wait_over = false;
}
