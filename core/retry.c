/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What time does to failures: they count no more when the group has been online for long enough
 * (rules G6, G10), and a group that failed everywhere is tried again, ever more slowly (G20).
 */
#include "core/internal.h"
#include "util/backoff.h"

#define RETRY_US	(10 * USEC_PER_SEC)
#define RETRY_MOST_US	(300 * USEC_PER_SEC)
#define RETRY_DOUBLINGS 5

/* The wait before the next attempt, after `retries` of them. */
static uint64_t wait_us(unsigned int retries)
{
	return backoff_delay_us(retries, RETRY_US, RETRY_MOST_US);
}

/* The group has been online where it belongs, and only there, for `limit_us` (0: never is). */
static bool online_for(struct core *c, uint16_t group, node_mask active, uint64_t limit_us)
{
	const struct group_intent *row = &c->desired.groups[group];
	const struct group_actual *a;
	ha_time since, at;

	if (row->owner == NODE_NONE || active != node_bit(row->owner) || !limit_us)
		return false;
	a = &c->peers[row->owner].groups[group];
	if (a->state != GROUP_ONLINE)
		return false;
	/* `since` is on the owner's clock: how long ago, then on ours */
	since = is_self(c, row->owner) ? c->now : c->peers[row->owner].head.stamp;
	at = is_self(c, row->owner) ? c->now : c->peers[row->owner].head_received;
	at = ha_time_add(at, limit_us);
	at.us -= ha_time_since(since, a->since) < at.us ? ha_time_since(since, a->since) : at.us;
	if (ha_time_reached(at, c->now))
		return true;
	c->placement.deadline = ha_time_min(c->placement.deadline, at);
	return false;
}

/*
 * Failures of long ago no longer count, once the group has been online elsewhere for a while; until
 * then a group that fails everywhere would wander for ever.
 */
static bool expire_failures(struct core *c, uint16_t group, node_mask active)
{
	struct group_intent *row = &c->desired.groups[group];
	bool marks =
		place_failed_on(c, group) && online_for(c, group, active, c->cfg.failure_expiry_us);
	bool count = row->failovers && row->failovers != FAILOVERS_HALTED &&
		     online_for(c, group, active, c->cfg.groups[group].failover_window_us);

	if (core_suspended(c) || (!marks && !count))
		return false;
	row->version = intent_next_version(c);
	row->attempt = marks ? next_attempt(row->attempt) : row->attempt;
	row->failovers = count ? 0 : row->failovers;
	return true;
}

/* A final action that ends its node would be taken at every round. */
static bool ends_nodes(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->cfg.resources[i].start_final > FINAL_STOP_GROUP)
			return true;
	return false;
}

/* Nothing but time or a command can help. */
static bool has_failed(const struct core *c, uint16_t group)
{
	const struct group_intent *row = &c->desired.groups[group];
	enum group_block block;
	uint16_t other;

	if (row->wanted != WANTED_ONLINE || row->failovers == FAILOVERS_HALTED ||
	    core_suspended(c) || ends_nodes(c, group))
		return false;
	if (row->owner != NODE_NONE)
		return place_gave_up(c, group, row->owner);
	block = place_block(c, group, &other);
	if (block == GROUP_BLOCK_LIMIT)
		return true;
	return (block == GROUP_BLOCK_NONE || block == GROUP_BLOCK_EXCLUDED ||
		block == GROUP_BLOCK_UNFIT || block == GROUP_BLOCK_MISSING ||
		block == GROUP_BLOCK_DATA) &&
	       place_failed_on(c, group) && place_choose(c, group) == NODE_NONE;
}

static bool try_again(struct core *c, uint16_t group)
{
	struct group *g = &c->groups.entries[group];
	struct group_intent *row = &c->desired.groups[group];

	if (!has_failed(c, group)) {
		g->retry_at = HA_TIME_ZERO;
		return false;
	}
	if (!g->retry_at.us) {
		g->retry_at = ha_time_add(c->now, wait_us(g->retries));
		group_say(c, EVENT_GROUP_RETRY_WAIT, group, row->owner, wait_us(g->retries),
			  g->retries);
	}
	if (!ha_time_reached(g->retry_at, c->now)) {
		c->placement.deadline = ha_time_min(c->placement.deadline, g->retry_at);
		return false;
	}
	g->retry_at = HA_TIME_ZERO;
	if (g->retries < RETRY_DOUBLINGS)
		g->retries++;
	row->version = intent_next_version(c);
	row->attempt = next_attempt(row->attempt);
	row->failovers = 0;
	group_say(c, EVENT_GROUP_RETRY, group, row->owner, g->retries);
	return true;
}

bool retry_step(struct core *c, uint16_t group, node_mask active)
{
	struct group *g = &c->groups.entries[group];

	if (g->retries && online_for(c, group, active, wait_us(g->retries - 1U)))
		g->retries = 0;
	return expire_failures(c, group, active) || try_again(c, group);
}
