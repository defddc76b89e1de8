/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Groups that wait for others to start or to stop (rule G13). How long is counted by the
 * coordinator; a new one counts from the start. Nothing waits at the end of a lease: that is
 * decided by the node alone (L3).
 *
 * EVENT_GROUP_WAITING: arg[0] the other group, arg[1] 0 for a start and 1 for a stop, arg[2] how
 * long it may last. EVENT_GROUP_WAIT_TIMEOUT: arg[0] and arg[1] likewise, arg[2] how long it
 * lasted, arg[3] 0: given up, 1: goes on all the same.
 */
#include "core/internal.h"

/* Members where it is online by order, and is to stay. */
static node_mask stable_online_node(const struct core *c, uint16_t group)
{
	uint8_t owner = c->desired.groups[group].owner;

	return node_mask_has(local_hb(c)->installed.members, owner) && colocation_group_stays(c, group) &&
			       c->peers[owner].groups[group].state == GROUP_ONLINE
		       ? node_bit(owner)
		       : 0;
}

/* Nodes where all that the group waits for is online; *ret_missing: the first group that is not. */
static node_mask nodes_with_predecessors_online(const struct core *c, uint16_t group, uint16_t *ret_missing)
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

/* The time of this wait is over, and no command has come since. */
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

/* Why the group cannot be on `nodes`, with those that it waits for; NONE: for another reason. */
static enum group_block block_reason_on_nodes(const struct core *c, uint16_t group, node_mask nodes)
{
	if (placement_nodes_blocked_by(c, group, GROUP_BLOCK_MONITOR_ERROR) & nodes)
		return GROUP_BLOCK_MONITOR_ERROR;
	return placement_nodes_blocked_by(c, group, GROUP_BLOCK_MISSING) & nodes ? GROUP_BLOCK_MISSING
								     : GROUP_BLOCK_NONE;
}

enum group_block ordering_start_block(const struct core *c, uint16_t group, uint16_t *ret_for)
{
	const struct core_group_config *cfg = &c->cfg.groups[group];
	uint16_t missing;

	if (!cfg->n_start_after)
		return GROUP_BLOCK_NONE;
	node_mask nodes = nodes_with_predecessors_online(c, group, &missing);
	/* all are there, but not where this one could go; if it has failed there it says so */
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

static void log_ordering_wait(struct core *c, enum event_id id, uint16_t group, uint16_t other, bool stop)
{
	const struct group *g = &c->groups.entries[group];
	const struct core_group_config *cfg = &c->cfg.groups[group];
	struct event *e = core_log_group(c, id, group, stop ? c->desired.groups[group].owner : NODE_NONE,
				    other, stop);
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

	/* no time limit if it stopped for the others' sake, or they run and it cannot join them */
	if (!c->cfg.groups[group].start_wait_continue &&
	    (c->desired.groups[group].cause == CAUSE_COLOCATION || nodes_with_predecessors_online(c, group, &missing)))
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

/* On its way to stop, by a command or with its node, and not yet there. */
static bool is_group_stopping(const struct core *c, uint16_t group)
{
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members) {
		if (c->peers[n].groups[group].state != GROUP_OFFLINE &&
		    (record_stops_group(&c->desired.groups[group]) || node_is_leaving(c, n)))
			return true;
	}
	return false;
}

bool ordering_all_hosts_leaving(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members) {
		if (c->cfg.nodes[n].hosts && !node_is_leaving(c, n))
			return false;
	}
	return true;
}

/* What its stop is part of, of enum stop_wait. */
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
	/* it can do without them, but if it can be with them, it is */
	return ordering_can_rejoin_leaders(c, group, c->desired.groups[group].owner);
}

void ordering_clear_stop_wait(struct core *c, uint16_t group)
{
	c->groups.entries[group].stop_waiting = c->groups.entries[group].stop_wait_over = false;
}
