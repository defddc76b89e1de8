/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Lets the instance of a local group outlast the lease (docs/design/parking.md). A contained group
 * is parked, and resumes with the next lease (L30, L33). Any other group stops, but the next lease
 * need not wait for that stop (L36). agent/core/placement/owner_wait.c is the coordinator's part.
 */
#include "agent/core/state.h"

bool parking_may_outlast_lease(const struct core *c, uint16_t group)
{
	const struct core_group_config *cfg = &c->cfg.groups[group];

	if (c->cfg.arbiter)
		return !cfg->site && cfg->park_timeout_us;
	return !cfg->site &&
	       (cfg->park_timeout_us || cfg->failover_delay_us || cfg->needs_watchdog);
}

/* Returns why the instance may not continue under a later lease, whether it runs or stops. */
static enum park_end reason_to_give_up(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];

	if (record_stops_group(record) || local_hb(c)->mode != NODE_MODE_ONLINE)
		return PARK_END_REQUESTED;
	if (record->owner != c->self)
		return PARK_END_UNASSIGNED;
	/* An arbiter cannot tell whether the peer has taken the group meanwhile (L39). */
	if (!c->lease.valid && arbiter_in_single_node_view(c))
		return PARK_END_UNASSIGNED;
	if (!parking_may_outlast_lease(c, group) || c->desired.cluster.changes_members ||
	    c->desired.cluster.changes_takeover ||
	    (c->desired.cluster.config_generation > c->cfg.config_generation &&
	     c->desired.cluster.config_hash != c->cfg.config_hash))
		return PARK_END_CONFIG;
	return c->groups.entries[group].abandoned ? PARK_END_DATA : PARK_END_NONE;
}

/* A leak is found only at the end of a start (K23), so the watchdog must cover the start (K26). */
static bool has_unchecked_start(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->cfg.resources[i].parks_only_checked &&
		    c->groups.resources[i].state == RESOURCE_STARTING)
			return true;
	return false;
}

static bool is_filtered(const struct core *c, uint16_t group)
{
	return (c->cfg.kernel || c->simulated) && !c->groups.entries[group].unfiltered &&
	       !c->desired.groups[group].leak && !leak_get_local(c, group) &&
	       !has_unchecked_start(c, group);
}

/* A service that this daemon has not started yet may run without isolation (G22). */
static bool may_stay_as_it_is(const struct resource *r)
{
	return r->state != RESOURCE_UNKNOWN && r->state != RESOURCE_STOP_FAILED &&
	       r->unmanaged != UNMANAGED_RUNNING && !(r->state == RESOURCE_STARTING && r->adopting);
}

/* Whether the group needs another group on this node, which has begun to stop (G21). */
static bool has_lost_leader(const struct core *c, uint16_t group)
{
	const struct core_group_config *cfg = &c->cfg.groups[group];

	for (uint8_t i = 0; cfg->start_same_node && i < cfg->n_start_after; i++)
		if (!c->groups.entries[cfg->start_after[i]].run)
			return true;
	return false;
}

static bool may_resources_wait(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	for (uint16_t k = 0; k < g->n; k++) {
		const struct resource *r = &c->groups.resources[g->first + k];
		bool stop = r->stop || record_stops_resource(&c->desired.groups[group], k);

		if (stop ? r->state != RESOURCE_OFFLINE : !may_stay_as_it_is(r))
			return false;
		/* With the next lease, this resource would start before the leader. */
		if (!stop && r->state != RESOURCE_ONLINE && has_lost_leader(c, group))
			return false;
	}
	return true;
}

static bool is_record_of_installed_view(const struct core *c, uint16_t group)
{
	return local_hb(c)->installed.epoch &&
	       c->desired.groups[group].version.epoch == local_hb(c)->installed.epoch;
}

static bool is_contained(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	return (group_is_parked(g) || (g->was_parked && is_filtered(c, group))) &&
	       reservation_contains_group(c, group);
}

/* Whether the group is stopping or running, and depends on the watchdog for its end. */
static bool is_exposed(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	return g->state != GROUP_OFFLINE && !group_is_parked(g) && !is_contained(c, group);
}

/* A colocated group may use the volume. Its stop would then hang until the watchdog fires (L38). */
static bool holds_up_colocated_stop(const struct core *c, uint16_t group)
{
	if (local_hb(c)->installed.epoch || !replicas_writes_are_suspended(c, group))
		return false;
	colocation_for_each (g, c, group)
		if (is_exposed(c, g))
			return true;
	return false;
}

enum park_end parking_reason_to_stop(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];
	enum park_end reason = reason_to_give_up(c, group);

	if (reason)
		return reason;
	if (!c->cfg.groups[group].park_timeout_us)
		return PARK_END_CONFIG;
	if (!is_filtered(c, group))
		return PARK_END_UNFILTERED;
	if (!may_resources_wait(c, group))
		return PARK_END_RESOURCE;
	reason = reservation_reason_to_stop(c, group);
	if (reason)
		return reason;
	if (is_record_of_installed_view(c, group) &&
	    replicas_check_assignment(c, group) == REPLICAS_LOST)
		return PARK_END_DATA;
	if (holds_up_colocated_stop(c, group))
		return PARK_END_COLOCATED;
	/* A stop would discard the suspended writes (U7). */
	if (!group_is_parked(g) || replicas_writes_are_suspended(c, group))
		return PARK_END_NONE;
	return ha_time_reached(g->parked_until, c->now) ? PARK_END_TIMEOUT : PARK_END_NONE;
}

void parking_on_lease_end(struct core *c)
{
	/* Otherwise the group may have been adopted without the wait of L32 (L35). */
	bool proven = local_hb(c)->lease_epoch >= c->reconfig.applied_epoch &&
		      local_hb(c)->lease_epoch >= c->membership.unproven_epoch;

	for (uint16_t i = 0; c->lease.valid && i < c->cfg.n_groups; i++) {
		uint64_t timeout_us = c->cfg.groups[i].park_timeout_us;
		struct group *g = &c->groups.entries[i];

		g->outlasts_lease =
			proven && (g->run || g->outlasts_lease) && !reason_to_give_up(c, i);
		if (!g->outlasts_lease || !g->run || parking_reason_to_stop(c, i))
			continue;
		g->parked_until = ha_time_add(c->now, timeout_us);
		g->was_parked = true;
		reservation_reset(c, i);
		core_log_group(c, EVENT_GROUP_PARKED, i, c->self, timeout_us);
	}
}

void parking_track_stop(struct core *c, uint16_t group)
{
	struct group *g = &c->groups.entries[group];

	g->spent = !g->run && (g->spent || g->outlasts_lease) &&
		   c->desired.groups[group].owner == c->self;
	if (g->run)
		return;
	g->outlasts_lease &= g->state == GROUP_STOPPING && !reason_to_give_up(c, group);
	g->was_parked &= g->state == GROUP_STOPPING;
}

/* Only the coordinator knows whether the group may start again, so it must reassign it (L36). */
bool parking_awaits_new_assignment(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	return g->spent && !g->outlasts_lease && c->lease.valid &&
	       parking_may_outlast_lease(c, group) && !arbiter_in_single_node_view(c) &&
	       c->peers[local_hb(c)->installed.coordinator].header.knows_continuity;
}

static bool may_continue_with_lease(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	if (!g->outlasts_lease || !is_record_of_installed_view(c, group))
		return false;
	if (!group_is_parked(g))
		return !g->run && !reason_to_give_up(c, group);
	return !parking_reason_to_stop(c, group) && reservation_allows_resuming(c, group) &&
	       replicas_check_assignment(c, group) == REPLICAS_ASSIGNED;
}

bool parking_allows_new_lease(const struct core *c)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (c->groups.entries[g].state != GROUP_OFFLINE && !may_continue_with_lease(c, g))
			return false;
	return true;
}

static void resume_group(struct core *c, uint16_t group)
{
	struct group *g = &c->groups.entries[group];
	uint64_t parked_us = ha_time_since(c->now, g->since);

	g->parked_until = HA_TIME_ZERO;
	g->outlasts_lease = g->was_parked = false;
	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		struct resource *r = &c->groups.resources[i];

		if (r->state == RESOURCE_STARTING && !r->killed)
			r->deadline = ha_time_add(r->deadline, parked_us);
	}
	core_log_group(c, EVENT_GROUP_UNPARKED, group, c->self, parked_us);
}

void parking_on_lease_start(struct core *c)
{
	for (uint16_t i = 0; i < c->cfg.n_groups; i++) {
		struct group *g = &c->groups.entries[i];

		if (group_is_parked(g))
			resume_group(c, i);
		else if (g->outlasts_lease)
			g->urgent = false; /* No other node waits for this stop any longer. */
	}
}

bool parking_all_offline_or_contained(const struct core *c)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (c->groups.entries[g].state != GROUP_OFFLINE && !is_contained(c, g))
			return false;
	return true;
}

bool parking_awaits_reservation(const struct core *c)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (is_exposed(c, g))
			return false;
	return !parking_all_offline_or_contained(c);
}

/*
 * With an arbiter, a node that hears its peer takes over only after this report (A3). A parked
 * group must not prevent that, and need not, because it resumes only on that node's word (L39).
 */
bool parking_reports_holding_nothing(const struct core *c)
{
	return node_local_holds_nothing(c) ||
	       (c->cfg.arbiter && !c->lease.valid && !node_local_groups_offline(c) &&
		parking_all_offline_or_contained(c));
}

bool parking_is_blocked_without_lease(const struct core *c, uint16_t group)
{
	return c->cfg.groups[group].lease_suffices && c->cfg.kernel &&
	       !c->groups.entries[group].unfiltered && !c->desired.groups[group].leak &&
	       !leak_get_local(c, group);
}

/* Whether this node reports the group as OFFLINE, although its stop hangs (U15c). */
static bool has_released_group(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	if (!g->abandoned || c->lease.valid || !parking_is_blocked_without_lease(c, group))
		return false;
	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->cfg.resources[i].address && c->groups.resources[i].state != RESOURCE_OFFLINE)
			return false;
	return g->state == GROUP_STOPPING || g->state == GROUP_STOP_FAILED;
}

uint8_t parking_reported_state(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	if (has_released_group(c, group))
		return GROUP_OFFLINE;
	if ((g->outlasts_lease && !c->lease.valid) || parking_awaits_new_assignment(c, group))
		return GROUP_PARKED;
	return g->state;
}
