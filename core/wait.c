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
static node_mask online_on(const struct core *c, uint16_t group)
{
	uint8_t owner = c->desired.groups[group].owner;

	return node_mask_has(own(c)->installed.members, owner) && team_stays(c, group) &&
			       c->peers[owner].groups[group].state == GROUP_ONLINE
		       ? node_bit(owner)
		       : 0;
}

/* Nodes where all that the group waits for is online; *ret_missing: the first group that is not. */
static node_mask ready_on(const struct core *c, uint16_t group, uint16_t *ret_missing)
{
	const struct core_group_config *cfg = &c->cfg.groups[group];
	node_mask nodes = core_all(c);

	*ret_missing = UINT16_MAX;
	for (uint8_t i = 0; i < cfg->n_start_after; i++) {
		node_mask on = online_on(c, cfg->start_after[i]);

		nodes &= cfg->start_same_node || !on ? on : nodes;
		if (!nodes) {
			*ret_missing = cfg->start_after[i];
			return 0;
		}
	}
	return nodes;
}

/* The time of this wait is over, and no command has come since. */
static bool start_is_over(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	return g->wait_over && g->wait_attempt == c->desired.groups[group].attempt;
}

node_mask wait_nodes(const struct core *c, uint16_t group)
{
	uint16_t missing;

	if (start_is_over(c, group))
		return c->cfg.groups[group].start_wait_continue ? core_all(c) : 0;
	return ready_on(c, group, &missing);
}

/* Why the group cannot be on `nodes`, with those that it waits for; NONE: for another reason. */
static enum group_block kept_from(const struct core *c, uint16_t group, node_mask nodes)
{
	if (place_left_out(c, group, GROUP_BLOCK_UNFIT) & nodes)
		return GROUP_BLOCK_UNFIT;
	return place_left_out(c, group, GROUP_BLOCK_MISSING) & nodes ? GROUP_BLOCK_MISSING
								     : GROUP_BLOCK_NONE;
}

enum group_block wait_block(const struct core *c, uint16_t group, uint16_t *ret_for)
{
	const struct core_group_config *cfg = &c->cfg.groups[group];
	uint16_t missing;

	if (!cfg->n_start_after)
		return GROUP_BLOCK_NONE;
	node_mask nodes = ready_on(c, group, &missing);
	/* all are there, but not where this one could go; if it has failed there it says so */
	if (nodes && cfg->start_same_node && !place_possible(c, group, nodes) &&
	    !place_failed(c, group, node_mask_first(nodes)))
		missing = cfg->start_after[0];
	if (start_is_over(c, group)) {
		*ret_for = missing;
		return cfg->start_wait_continue ? GROUP_BLOCK_NONE : GROUP_BLOCK_WAIT_FAILED;
	}
	if (missing == UINT16_MAX)
		return GROUP_BLOCK_NONE;
	if (!cfg->start_wait_continue && kept_from(c, group, nodes) != GROUP_BLOCK_NONE)
		return kept_from(c, group, nodes);
	*ret_for = missing;
	return GROUP_BLOCK_WAIT;
}

static void say_wait(struct core *c, enum event_id id, uint16_t group, uint16_t other, bool stop)
{
	const struct group *g = &c->groups.entries[group];
	const struct core_group_config *cfg = &c->cfg.groups[group];
	struct event *e = group_say(c, id, group, stop ? c->desired.groups[group].owner : NODE_NONE,
				    other, stop);
	if (id == EVENT_GROUP_WAITING) {
		e->arg[2] = stop ? cfg->stop_wait_us : cfg->start_wait_us;
		return;
	}
	e->arg[2] = ha_time_since(c->now, stop ? g->stop_wait_since : g->wait_since);
	e->arg[3] = stop || cfg->start_wait_continue;
}

void wait_start(struct core *c, uint16_t group, uint16_t other)
{
	struct group *g = &c->groups.entries[group];
	uint16_t missing;
	ha_time until;

	/* no time limit if it stopped for the others' sake, or they run and it cannot join them */
	if (!c->cfg.groups[group].start_wait_continue &&
	    (c->desired.groups[group].cause == CAUSE_TOGETHER || ready_on(c, group, &missing)))
		return;
	if (!g->waiting || g->wait_attempt != c->desired.groups[group].attempt) {
		g->waiting = true;
		g->wait_over = false;
		g->wait_attempt = c->desired.groups[group].attempt;
		g->wait_since = c->now;
		say_wait(c, EVENT_GROUP_WAITING, group, other, false);
	}
	until = ha_time_add(g->wait_since, c->cfg.groups[group].start_wait_us);
	if (!ha_time_reached(until, c->now)) {
		c->placement.deadline = ha_time_min(c->placement.deadline, until);
		return;
	}
	g->wait_over = true;
	say_wait(c, EVENT_GROUP_WAIT_TIMEOUT, group, other, false);
	todo(c, TODO_PLACE | TODO_AGAIN);
}

void wait_clear(struct core *c, uint16_t group)
{
	c->groups.entries[group].waiting = c->groups.entries[group].wait_over = false;
}

/* On its way to stop, by a command or with its node, and not yet there. */
static bool is_stopping(const struct core *c, uint16_t group)
{
	unsigned int n;

	node_mask_for_each (n, own(c)->installed.members) {
		if (c->peers[n].groups[group].state != GROUP_OFFLINE &&
		    (row_stops_group(&c->desired.groups[group]) || place_leaves(c, n)))
			return true;
	}
	return false;
}

bool wait_all_leave(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, own(c)->installed.members) {
		if (c->cfg.nodes[n].hosts && !place_leaves(c, n))
			return false;
	}
	return true;
}

/* What its stop is part of, of enum stop_wait. */
static uint8_t occasion(const struct core *c, uint16_t group)
{
	if (row_stops_group(&c->desired.groups[group]))
		return STOP_WAIT_GROUP;
	return wait_all_leave(c) ? STOP_WAIT_CLUSTER : STOP_WAIT_NODE;
}

static uint16_t stops_after(const struct core *c, uint16_t group)
{
	const struct core_group_config *cfg = &c->cfg.groups[group];

	for (uint8_t i = 0; i < cfg->n_stop_after; i++)
		if (is_stopping(c, cfg->stop_after[i]))
			return cfg->stop_after[i];
	return UINT16_MAX;
}

uint16_t wait_stop_for(const struct core *c, uint16_t group)
{
	uint8_t owner = c->desired.groups[group].owner;
	uint8_t when = c->cfg.groups[group].stop_wait_when;

	if (!node_mask_has(own(c)->installed.members, owner) ||
	    c->groups.entries[group].stop_wait_over ||
	    c->peers[owner].groups[group].state == GROUP_OFFLINE)
		return UINT16_MAX;
	if (team_stops_first(c, group) != UINT16_MAX)
		return team_stops_first(c, group);
	return when & occasion(c, group) ? stops_after(c, group) : UINT16_MAX;
}

bool wait_stop(struct core *c, uint16_t group)
{
	struct group *g = &c->groups.entries[group];
	uint16_t other = wait_stop_for(c, group);
	ha_time until;

	if (other == UINT16_MAX)
		return false;
	if (!g->stop_waiting) {
		g->stop_waiting = true;
		g->stop_wait_since = c->now;
		say_wait(c, EVENT_GROUP_WAITING, group, other, true);
	}
	until = ha_time_add(g->stop_wait_since, c->cfg.groups[group].stop_wait_us);
	if (!ha_time_reached(until, c->now)) {
		c->placement.deadline = ha_time_min(c->placement.deadline, until);
		return true;
	}
	g->stop_wait_over = true;
	say_wait(c, EVENT_GROUP_WAIT_TIMEOUT, group, other, true);
	return false;
}

bool wait_drawn_from(const struct core *c, uint16_t group, uint8_t node)
{
	uint16_t missing;

	if (!c->cfg.groups[group].start_same_node)
		return false;
	node_mask nodes = ready_on(c, group, &missing);
	return nodes && !node_mask_has(nodes, node) && place_possible(c, group, nodes);
}

bool wait_parted(const struct core *c, uint16_t group)
{
	const struct core_group_config *cfg = &c->cfg.groups[group];

	if (!cfg->start_same_node || !cfg->start_wait_continue)
		return !team_stays(c, group);
	/* it can do without them, but if it can be with them, it is */
	return wait_drawn_from(c, group, c->desired.groups[group].owner);
}

void wait_stop_clear(struct core *c, uint16_t group)
{
	c->groups.entries[group].stop_waiting = c->groups.entries[group].stop_wait_over = false;
}
