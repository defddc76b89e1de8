/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Expires a group's failures once it has been online for long enough (G6, G10), and retries a group
 * that has failed everywhere, with exponential backoff (G20).
 */
#include "agent/core/state.h"
#include "lib/util/backoff.h"

#define RETRY_MAX_US	(300 * USEC_PER_SEC)
#define RETRY_DOUBLINGS 5

/* Returns the wait before the next attempt, after `retries` earlier ones. */
static uint64_t retry_backoff_us(unsigned int retries)
{
	return backoff_delay_us(retries, START_RETRY_US, RETRY_MAX_US);
}

ha_time retry_online_deadline(const struct core *c, uint16_t group, uint64_t uptime_us)
{
	uint8_t owner = c->desired.groups[group].owner;
	const struct peer *p = &c->peers[owner];
	/*
	 * The owner reports on its own clock when the group came online. Compute the group's uptime
	 * at one of its heartbeats, and from that the local time at which the uptime reaches
	 * the limit.
	 */
	uint64_t up_us =
		ha_time_since(is_self(c, owner) ? c->now : p->news_stamp, p->groups[group].since);
	ha_time at = is_self(c, owner) ? c->now : p->news_received;

	if (!at.us)
		return HA_TIME_NEVER;
	at = ha_time_add(at, uptime_us);
	at.us -= up_us < at.us ? up_us : at.us;
	return at;
}

/*
 * Whether the group has been online on its owner, and nowhere else, for `limit_us`. Always false if
 * the limit is 0.
 */
static bool has_been_online_for(struct core *c, uint16_t group, node_mask active, uint64_t limit_us)
{
	const struct group_desired *record = &c->desired.groups[group];
	ha_time at;

	if (record->owner == NODE_NONE || active != node_bit(record->owner) || !limit_us ||
	    c->peers[record->owner].groups[group].state != GROUP_ONLINE)
		return false;
	at = retry_online_deadline(c, group, limit_us);
	if (ha_time_reached(at, c->now))
		return true;
	c->placement.deadline = ha_time_min(c->placement.deadline, at);
	return false;
}

/*
 * Returns how long the group must be online before the nodes on which it failed become eligible
 * again. There is no wait if waiting would leave the group with no in-sync standby to fail over to
 * (G81), provided that a failover limit prevents endless moves. The wait does apply if the group
 * would immediately fail back to the node on which a monitor failed.
 */
static uint64_t failure_expiry_us(const struct core *c, uint16_t group)
{
	const struct core_group_config *cfg = &c->cfg.groups[group];
	node_mask standbys = switchover_in_sync_standbys(c, group);

	if (!switchover_group_has_replicas(c, group) || !cfg->failover_limit ||
	    (cfg->failback && c->desired.groups[group].cause == CAUSE_MONITOR) ||
	    !(standbys & node_set_where_group_failed(c, group)) ||
	    placement_any_eligible(c, group, standbys))
		return c->cfg.failure_expiry_us;
	return c->cfg.failure_expiry_us ? 1 : 0;
}

/*
 * Clears the group's failure marks and failover count once the group has been online for long
 * enough. Returns true if they were cleared. Without that wait, a group that fails on every node
 * would move around forever.
 */
static bool expire_group_failures(struct core *c, uint16_t group, node_mask active)
{
	struct group_desired *record = &c->desired.groups[group];
	bool marks = node_set_where_group_failed(c, group) &&
		     has_been_online_for(c, group, active, failure_expiry_us(c, group));
	bool count = record->failovers && record->failovers != FAILOVERS_HALTED &&
		     has_been_online_for(c, group, active, c->cfg.groups[group].failover_window_us);

	if (group_in_maintenance_mode(c, group) || (!marks && !count))
		return false;
	record->version = records_next_version(c);
	record->attempt = marks ? next_attempt_number(record->attempt) : record->attempt;
	record->failovers = count ? 0 : record->failovers;
	return true;
}

/*
 * Returns whether a failed start of one of the group's resources triggers a final action that is
 * more drastic than stopping the group. Such a group is not retried, because each retry would take
 * a node down.
 */
static bool has_node_level_final_action(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->cfg.resources[i].start_final > FINAL_STOP_GROUP)
			return true;
	return false;
}

/* Whether the group has failed and will stay stopped until a later retry or a request starts it. */
static bool group_needs_retry(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];
	enum group_block block;
	uint16_t other;

	if (record->target_state != TARGET_ONLINE || record->failovers == FAILOVERS_HALTED ||
	    group_in_maintenance_mode(c, group) || has_node_level_final_action(c, group))
		return false;
	if (record->owner != NODE_NONE)
		return node_gave_up_group_start(c, group, record->owner);
	block = placement_blocking_reason(c, group, &other);
	if (block == GROUP_BLOCK_LIMIT)
		return true;
	return (block == GROUP_BLOCK_NONE || block == GROUP_BLOCK_EXCLUDED ||
		block == GROUP_BLOCK_MONITOR_ERROR || block == GROUP_BLOCK_MISSING ||
		block == GROUP_BLOCK_DATA) &&
	       node_set_where_group_failed(c, group) &&
	       placement_select_node(c, group) == NODE_NONE;
}

static bool retry_group_when_due(struct core *c, uint16_t group)
{
	struct group *g = &c->groups.entries[group];
	struct group_desired *record = &c->desired.groups[group];

	if (!group_needs_retry(c, group)) {
		g->retry_at = HA_TIME_ZERO;
		return false;
	}
	if (!g->retry_at.us) {
		/* An owner that has not seen the new attempt still reports the previous failure. */
		if (record->owner != NODE_NONE &&
		    c->peers[record->owner].header.desired_digest != local_hb(c)->desired_digest)
			return false;
		g->retry_at = ha_time_add(c->now, retry_backoff_us(g->retries));
		core_log_group(c, EVENT_GROUP_RETRY_WAIT, group, record->owner,
			       retry_backoff_us(g->retries), g->retries);
	}
	if (!ha_time_reached(g->retry_at, c->now)) {
		c->placement.deadline = ha_time_min(c->placement.deadline, g->retry_at);
		return false;
	}
	g->retry_at = HA_TIME_ZERO;
	if (g->retries < RETRY_DOUBLINGS)
		g->retries++;
	record->version = records_next_version(c);
	record->attempt = next_attempt_number(record->attempt);
	record->failovers = 0;
	core_log_group(c, EVENT_GROUP_RETRY, group, record->owner, g->retries);
	return true;
}

bool retry_update_group(struct core *c, uint16_t group, node_mask active)
{
	struct group *g = &c->groups.entries[group];

	if (g->retries && has_been_online_for(c, group, active, retry_backoff_us(g->retries - 1U)))
		g->retries = 0;
	return expire_group_failures(c, group, active) || retry_group_when_due(c, group);
}
