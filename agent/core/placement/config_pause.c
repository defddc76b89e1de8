/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Groups that are paused for a configuration change (C7). The client that applies the configuration
 * may die at any moment, so the cluster itself detects the end of the pause, from the staged
 * configuration that each member reports. For the same reason, the cluster completes the restart of
 * a group or resource (G49).
 */
#include "agent/core/state.h"

#define REPORT_HEARTBEATS 3
/*
 * Paused groups resume after this time at the latest, in case a member cannot apply the
 * configuration.
 */
#define APPLY_LIMIT_US 60000000ULL
/* How long a group or resource that has stopped for a restart waits for the start command. */
#define RESTART_WAIT_US (10 * USEC_PER_SEC)

bool config_pause_may_begin(const struct core *c)
{
	uint64_t hash = local_hb(c)->pending_hash;
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members & ~c->membership.keyless) {
		if (c->peers[n].header.pending_hash != hash)
			return false;
	}
	return hash;
}

ha_time config_pause_rollout_end(const struct core *c)
{
	uint64_t hash = member_change_newest_record(c)->config_hash;
	ha_time end = HA_TIME_ZERO;
	unsigned int n;

	if (!hash)
		return HA_TIME_ZERO;
	node_mask_for_each (n, local_hb(c)->installed.members & ~c->membership.keyless) {
		if (c->peers[n].header.pending_hash == hash)
			end = HA_TIME_NEVER;
		else if (!is_self(c, n))
			end = ha_time_max(end, ha_time_add(c->peers[n].config_since,
							   REPORT_HEARTBEATS * c->cfg.interval_us));
	}
	return ha_time_min(end, ha_time_add(c->reconfig.agreed_at, APPLY_LIMIT_US));
}

static bool is_config_being_applied(const struct core *c)
{
	return ha_time_before(c->now, config_pause_rollout_end(c));
}

static bool is_affected_by_staged_config(const struct core *c, uint16_t group)
{
	return c->reconfig.affected_groups[group / 64] >> group % 64 & 1;
}

bool config_pause_is_outdated(const struct core *c, uint16_t group)
{
	return is_affected_by_staged_config(c, group) &&
	       member_change_newest_record(c)->config_hash == c->reconfig.ready_hash &&
	       !cluster_is_config_replaced(c);
}

bool config_pause_stops_group_here(const struct core *c, uint16_t group)
{
	return c->reconfig.blocked && config_pause_is_outdated(c, group) &&
	       !group_in_maintenance_mode(c, group);
}

bool config_pause_holds_maintenance(const struct core *c, uint16_t group)
{
	return is_affected_by_staged_config(c, group) && local_hb(c)->pending_hash;
}

/* Whether the daemon that received the request is still a member, in the same incarnation. */
static bool is_requesting_daemon_member(const struct core *c, const struct request_id *id)
{
	return id->node < c->cfg.n_nodes &&
	       node_mask_has(local_hb(c)->installed.members, id->node) &&
	       c->peers[id->node].header.incarnation == id->incarnation;
}

bool config_pause_is_active(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];

	if (!record->paused)
		return false;
	if (member_change_newest_record(c)->config_hash == local_hb(c)->pending_hash)
		return is_config_being_applied(c);
	return is_config_being_applied(c) ||
	       (config_pause_may_begin(c) && is_requesting_daemon_member(c, &record->request));
}

/* Whether no member is still at work on the stop of the group, including its clone instances. */
static bool has_stop_ended(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members) {
		if (c->peers[n].groups[group].state == GROUP_STOP_FAILED)
			continue;
		for (uint16_t i = g->first; i < g->first + g->n; i++)
			if (c->peers[n].resources[i].state != RESOURCE_OFFLINE)
				return false;
	}
	return true;
}

/*
 * Returns the first resource that waits for the second half of its restart, or UINT16_MAX. None
 * waits as long as a member is still stopping one of them. The start commands come one by one, so
 * none waits either while a member is starting a resource of the group.
 */
static uint16_t find_resource_awaiting_restart(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];
	const struct group *g = &c->groups.entries[group];
	uint16_t found = UINT16_MAX;
	unsigned int n;

	if (!record->restarting || record->target_state != TARGET_ONLINE ||
	    group_in_maintenance_mode(c, group))
		return UINT16_MAX;
	for (uint16_t k = g->n; k-- > 0;) {
		bool marked = record_get_stop_mark(record, k) == STOP_MARK_RESTART;

		node_mask_for_each (n, local_hb(c)->installed.members) {
			uint8_t state = c->peers[n].resources[g->first + k].state;

			if (marked ? state != RESOURCE_OFFLINE : state == RESOURCE_STARTING)
				return UINT16_MAX;
		}
		if (marked)
			found = (uint16_t)(g->first + k);
	}
	return found;
}

/* Whether the start command is overdue, or its node is gone. `waits`: the stop has ended. */
static bool is_restart_abandoned(struct core *c, uint16_t group, bool waits)
{
	ha_time *due = &c->groups.entries[group].restart_due;

	if (!waits) {
		*due = HA_TIME_ZERO;
		return false;
	}
	if (!due->us)
		*due = ha_time_add(c->now, RESTART_WAIT_US);
	/* The configuration may remove the resource, which must stay stopped until then (C4). */
	if (is_config_being_applied(c))
		*due = ha_time_max(*due, ha_time_add(c->now, c->cfg.interval_us));
	else if (!is_requesting_daemon_member(c, &c->desired.groups[group].request) ||
		 ha_time_reached(*due, c->now))
		return true;
	c->placement.deadline = ha_time_min(c->placement.deadline, *due);
	return false;
}

bool restart_complete_if_abandoned(struct core *c, uint16_t group)
{
	struct group_desired *record = &c->desired.groups[group];
	bool whole = record_awaits_restart(record) && has_stop_ended(c, group);
	uint16_t resource = find_resource_awaiting_restart(c, group);

	if (!is_restart_abandoned(c, group, whole || resource != UINT16_MAX))
		return false;
	record->version = records_next_version(c);
	for (uint16_t k = 0; k < c->groups.entries[group].n; k++)
		if (record_get_stop_mark(record, k) == STOP_MARK_RESTART)
			record_set_stop_mark(record, k, STOP_MARK_NONE);
	if (whole) {
		record->target_state = TARGET_ONLINE;
		record->attempt = next_attempt_number(record->attempt);
	}
	core_log_group(c, whole ? EVENT_RESTART_RESUMED : EVENT_RESOURCE_RESTART_RESUMED, group,
		       record->request.node)
		->resource = resource;
	return true;
}
