/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Groups that the coordinator moves although they run, and without a command: to a better node,
 * back, or with their team (rules G9, G16, G21, M9). Their rows are told the target as by a command
 * (request.c); place.c takes them away, in good order.
 */
#include "core/internal.h"

#define DAMPER_US	 (10 * USEC_PER_SEC)
#define DAMPER_DOUBLINGS 13 /* then once a day */
#define DAMPER_CALM_US	 (3600 * USEC_PER_SEC)

static bool damper_allows(struct core *c, struct damper *d)
{
	uint64_t wait_us = DAMPER_US << d->doublings;

	if (!d->at.us)
		return true;
	if (ha_time_since(c->now, d->at) >= DAMPER_CALM_US + 4 * wait_us)
		d->doublings = 0;
	if (ha_time_since(c->now, d->at) >= wait_us)
		return true;
	c->placement.deadline = ha_time_min(c->placement.deadline, ha_time_add(d->at, wait_us));
	return false;
}

static void damper_note(const struct core *c, struct damper *d)
{
	d->doublings = (uint8_t)(d->doublings + (d->doublings < DAMPER_DOUBLINGS));
	d->at = c->now;
}

/* The group runs where it belongs, and only there: it could be given to another node at once. */
static bool can_go(const struct core *c, uint16_t group)
{
	const struct group_intent *row = &c->desired.groups[group];
	unsigned int n;

	if (core_any_stalled(c) || core_suspended(c) || row->wanted != WANTED_ONLINE ||
	    row->owner == NODE_NONE || team_is_sent(row) ||
	    c->peers[row->owner].groups[group].state != GROUP_ONLINE)
		return false;
	node_mask_for_each (n, own(c)->installed.members & ~node_bit(row->owner)) {
		if (c->peers[n].groups[group].state != GROUP_OFFLINE ||
		    c->peers[n].groups[group].found != FOUND_NOTHING)
			return false;
	}
	return true;
}

/*
 * Rule G9: counted failovers keep a group from going back. Those for a monitor, which may be well
 * again, do so only when one more would be the last: that one may be needed.
 */
static bool is_counted(const struct core *c, uint16_t group)
{
	const struct group_intent *row = &c->desired.groups[group];
	uint8_t limit = c->cfg.groups[group].failover_limit;
	bool monitored = row->cause == CAUSE_GATE || row->cause == CAUSE_MONITOR;

	return row->failovers && !(monitored && (!limit || row->failovers + 1 < limit));
}

/* can_go() for all of the group's team that have a node; `back`: by failback. */
static bool team_can_go(const struct core *c, uint16_t group, bool back)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		const struct group_intent *row = &c->desired.groups[g];

		if (!team_has(c, group, g))
			continue;
		if (row->owner == NODE_NONE) { /* it is about to follow, or has failed */
			if (back && row->wanted == WANTED_ONLINE &&
			    !c->cfg.groups[g].failover_manual)
				return false;
			continue;
		}
		if (!can_go(c, g) || (back && (row->target == row->owner || is_counted(c, g))) ||
		    (!back && c->cfg.groups[g].failover_manual))
			return false;
	}
	return true;
}

/* How long a move waits: a monitor that fails on `node` may be about to fail elsewhere, too. */
static uint64_t lag_us(const struct core *c, unsigned int node)
{
	uint64_t longest = 0;

	for (uint16_t i = 0; i < c->cfg.n_monitors; i++)
		if (c->cfg.monitors[i].gate == GATE_PREFER &&
		    c->peers[node].monitors[i].status == MONITOR_ERROR &&
		    c->cfg.monitors[i].lag_us > longest)
			longest = c->cfg.monitors[i].lag_us;
	return longest;
}

/*
 * Moves the group to a node that its monitors prefer (M9). That counts as a failover, so that
 * checks which come and go do not move it for ever; at the limit it stays where it is.
 */
static bool move_where_preferred(struct core *c, uint16_t group)
{
	struct group_intent *row = &c->desired.groups[group];
	struct group *g = &c->groups.entries[group];
	uint8_t target = place_preferred(c, group, row->owner);
	ha_time at;

	if (target == NODE_NONE || place_worn_out(c, group)) {
		g->worse_since = HA_TIME_ZERO;
		return false;
	}
	if (!g->worse_since.us)
		g->worse_since = c->now;
	at = ha_time_add(g->worse_since, lag_us(c, row->owner));
	if (!ha_time_reached(at, c->now)) {
		c->placement.deadline = ha_time_min(c->placement.deadline, at);
		return false;
	}
	g->worse_since = HA_TIME_ZERO;
	if (!command_set_target(c, group, target, CAUSE_GATE))
		return false;
	row->failovers = (uint8_t)(row->failovers + (row->failovers < FAILOVERS_HALTED - 1));
	return true;
}

/* Rule G16: a group that no client reaches moves, if another node is sure to be better. One that is
 * reached may move to a node that its monitors prefer. */
bool move_where_reached(struct core *c, uint16_t group)
{
	const struct group_intent *row = &c->desired.groups[group];
	uint8_t target;
	uint16_t other;

	if (!can_go(c, group) || !team_can_go(c, group, false) ||
	    wait_block(c, group, &other) != GROUP_BLOCK_NONE) {
		c->groups.entries[group].worse_since = HA_TIME_ZERO;
		return false;
	}
	if (c->peers[row->owner].groups[group].obstacle != OBSTACLE_LINK)
		return move_where_preferred(c, group);
	target = place_other(c, group, ~node_bit(row->owner));
	return target != NODE_NONE && command_set_target(c, group, target, CAUSE_LINK);
}

/*
 * Failback (G9). Never while failovers are counted: a better node that is broken must not wear out
 * the limit (G10). To a node whose link comes and goes, ever more rarely.
 */
bool move_back(struct core *c, uint16_t group)
{
	struct damper *returns = &c->groups.entries[group].returns;
	bool link = c->desired.groups[group].cause == CAUSE_LINK;
	ha_time settled = ha_time_add(c->membership.installed_at, c->cfg.timeout_us);
	uint8_t target;

	if (!c->cfg.groups[group].failback || !can_go(c, group) || !team_can_go(c, group, true))
		return false;
	target = place_better(c, group);
	if (target == NODE_NONE)
		return false;
	if (!ha_time_reached(settled, c->now)) {
		c->placement.deadline = ha_time_min(c->placement.deadline, settled);
		return false;
	}
	if (link && !damper_allows(c, returns))
		return false;
	if (link)
		damper_note(c, returns);
	return command_set_target(c, group, target, CAUSE_FAILBACK);
}

/*
 * The group cannot run beside those that it follows, so all move (G21). A gate or an obstacle may
 * keep it from the next node, too: then they move ever more rarely. Failed starts end by their
 * marks.
 */
bool move_together(struct core *c, uint16_t group)
{
	const struct core_group_config *cfg = &c->cfg.groups[group];
	struct damper *pulls = &c->groups.entries[group].pulls;
	bool failed = place_failed_on(c, group);
	uint8_t target;

	if (c->groups.entries[group]
		    .retries) /* it has failed everywhere: once is enough for the others */
		return false;
	for (uint8_t i = 0; i < cfg->n_start_after; i++)
		if (c->desired.groups[cfg->start_after[i]].owner == NODE_NONE)
			return false; /* it is waited for */
	if (!cfg->start_same_node || !team_can_go(c, group, false))
		return false;
	target = place_other(c, group, core_all(c));
	if (target == NODE_NONE || !(failed || damper_allows(c, pulls)) ||
	    !command_set_target(c, group, target, CAUSE_TOGETHER))
		return false;
	if (!failed)
		damper_note(c, pulls);
	return true;
}
