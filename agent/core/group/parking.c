/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Parks the local groups that the kernel blocks when the lease ends, and resumes them with the next
 * lease (docs/design/parking.md, L30 and L33). agent/core/placement/owner_wait.c is the
 * coordinator's part.
 */
#include "agent/core/state.h"

static bool are_resources_settled(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	for (uint16_t k = 0; k < g->n; k++) {
		const struct resource *r = &c->groups.resources[g->first + k];
		bool stop = r->stop || record_stops_resource(&c->desired.groups[group], k);

		if (r->restart || r->state != (stop ? RESOURCE_OFFLINE : RESOURCE_ONLINE))
			return false;
	}
	return true;
}

enum park_end parking_reason_to_stop(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];
	const struct group *g = &c->groups.entries[group];

	if (record_stops_group(record) || local_hb(c)->mode != NODE_MODE_ONLINE)
		return PARK_END_REQUESTED;
	if (record->owner != c->self)
		return PARK_END_UNASSIGNED;
	if (!c->cfg.groups[group].park_timeout_us || c->desired.cluster.changes_members ||
	    c->desired.cluster.changes_takeover ||
	    (c->desired.cluster.config_generation > c->cfg.config_generation &&
	     c->desired.cluster.config_hash != c->cfg.config_hash))
		return PARK_END_CONFIG;
	if (!(c->cfg.kernel || c->simulated) || g->unfiltered || record->leak ||
	    leak_get_local(c, group))
		return PARK_END_UNFILTERED;
	if (!are_resources_settled(c, group))
		return PARK_END_RESOURCE;
	return group_is_parked(g) && ha_time_reached(g->parked_until, c->now) ? PARK_END_TIMEOUT
									      : PARK_END_NONE;
}

void parking_on_lease_end(struct core *c)
{
	/* The group may have been adopted without the wait of L32, before it could be parked. */
	if (!c->lease.valid || local_hb(c)->lease_epoch < c->reconfig.applied_epoch)
		return;
	for (uint16_t i = 0; i < c->cfg.n_groups; i++) {
		uint64_t timeout_us = c->cfg.groups[i].park_timeout_us;
		struct group *g = &c->groups.entries[i];

		if (!g->run || parking_reason_to_stop(c, i))
			continue;
		g->parked_until = ha_time_add(c->now, timeout_us);
		core_log_group(c, EVENT_GROUP_PARKED, i, c->self, timeout_us);
	}
}

static bool may_resume(const struct core *c, uint16_t group)
{
	return group_is_parked(&c->groups.entries[group]) && !parking_reason_to_stop(c, group) &&
	       c->desired.groups[group].version.epoch == local_hb(c)->installed.epoch;
}

bool parking_allows_new_lease(const struct core *c)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (c->groups.entries[g].state != GROUP_OFFLINE && !may_resume(c, g))
			return false;
	return true;
}

void parking_on_lease_start(struct core *c)
{
	for (uint16_t i = 0; i < c->cfg.n_groups; i++) {
		struct group *g = &c->groups.entries[i];

		if (!group_is_parked(g))
			continue;
		g->parked_until = HA_TIME_ZERO;
		core_log_group(c, EVENT_GROUP_UNPARKED, i, c->self,
			       ha_time_since(c->now, g->since));
	}
}

bool parking_is_blocked_without_lease(const struct core *c, uint16_t group)
{
	return c->cfg.groups[group].lease_suffices && c->cfg.kernel &&
	       !c->groups.entries[group].unfiltered && !c->desired.groups[group].leak &&
	       !leak_get_local(c, group);
}

bool parking_has_released_group(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	if (!g->abandoned || c->lease.valid || !parking_is_blocked_without_lease(c, group))
		return false;
	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->cfg.resources[i].address && c->groups.resources[i].state != RESOURCE_OFFLINE)
			return false;
	return g->state == GROUP_STOPPING || g->state == GROUP_STOP_FAILED;
}
