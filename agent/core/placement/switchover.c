/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Decides whether a planned action may take a group away from its node (G80). Volumes, databases
 * and promotable clones differ only in how a replica shows that it is in sync.
 */
#include "agent/core/state.h"

static bool has_clone_with(const struct core *c, uint16_t group, enum clone_replication kind)
{
	const struct group *g = &c->groups.entries[group];

	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->cfg.resources[i].replication == kind)
			return true;
	return false;
}

bool switchover_group_has_replicas(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	for (uint16_t i = g->first; c->cfg.groups[group].n_nodes > 1 && i < g->first + g->n; i++)
		if (c->cfg.resources[i].replication || replicas_resource_is_volume(c, i))
			return true;
	return false;
}

/*
 * Returns whether all replicating clones of the group run as in-sync standbys on `node`. An
 * instance that runs but is not in sync is reported as a missing prerequisite (G48).
 */
static bool are_clones_in_sync(const struct core *c, uint16_t group, unsigned int node)
{
	const struct group *g = &c->groups.entries[group];
	const struct peer *p = &c->peers[node];

	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->cfg.resources[i].replication &&
		    !record_stops_resource(&c->desired.groups[group], i - g->first) &&
		    (p->resources[i].state != RESOURCE_STANDBY ||
		     p->groups[group].unmet_prereq >= PREREQ_MISSING))
			return false;
	return true;
}

node_mask switchover_in_sync_standbys(const struct core *c, uint16_t group)
{
	node_mask in_sync = 0;
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members)
		if (n != c->desired.groups[group].owner &&
		    placement_group_lists_node(c, group, n) && !node_is_leaving(c, n) &&
		    replicas_up_to_date_on(c, group, n) && are_clones_in_sync(c, group, n))
			in_sync |= node_bit(n);
	return in_sync;
}

static bool has_database_space(const struct core *c, uint16_t group, unsigned int node)
{
	for (unsigned int v = 0; v < c->cfg.n_volumes; v++) {
		const struct core_volume_config *cfg = &c->cfg.volumes[v];

		if (cfg->database && cfg->resource != UINT16_MAX &&
		    c->cfg.resources[cfg->resource].group == group &&
		    !c->peers[node].volumes[v].database.has_space)
			return false;
	}
	return true;
}

node_mask switchover_successors_with_space(const struct core *c, uint16_t group)
{
	node_mask nodes = 0;
	unsigned int n;

	if (!switchover_group_has_replicas(c, group) || c->cfg.groups[group].failover_manual ||
	    placement_at_failover_limit(c, group))
		return 0;
	node_mask_for_each (n, switchover_in_sync_standbys(c, group))
		if (has_database_space(c, group, n) &&
		    placement_any_eligible(c, group, node_bit(n)))
			nodes |= node_bit(n);
	return nodes;
}

enum switchover_state switchover_check(const struct core *c, uint16_t group, node_mask targets)
{
	unsigned int n;

	if (!switchover_group_has_replicas(c, group))
		return SWITCHOVER_SAFE;
	if (has_clone_with(c, group, REPLICATION_UNVERIFIED))
		return SWITCHOVER_UNVERIFIED;
	node_mask_for_each (n, local_hb(c)->installed.members)
		if (node_is_out_of_service(c, n))
			targets &= ~node_bit(n);
	targets &= switchover_in_sync_standbys(c, group);
	/* The placement ignores slots, so each node that it may choose needs them (U43). */
	return targets && !(targets & database_standbys_without_slots(c, group))
		       ? SWITCHOVER_SAFE
		       : SWITCHOVER_NOT_IN_SYNC;
}

enum switchover_state switchover_check_colocated(const struct core *c, uint16_t group,
						 node_mask targets)
{
	enum switchover_state worst = SWITCHOVER_SAFE;

	colocation_for_each (g, c, group) {
		uint8_t owner = c->desired.groups[g].owner;
		enum switchover_state state;

		if (owner == NODE_NONE || targets == node_bit(owner))
			continue;
		state = switchover_check(c, g, targets);
		worst = state > worst ? state : worst;
	}
	return worst;
}

node_mask switchover_needed_for_commits(const struct core *c, uint16_t group)
{
	uint8_t owner = c->desired.groups[group].owner;

	for (unsigned int v = 0; v < c->cfg.n_volumes; v++) {
		const struct core_volume_config *cfg = &c->cfg.volumes[v];
		node_mask in_sync;

		if (!cfg->strict || cfg->resource == UINT16_MAX ||
		    c->cfg.resources[cfg->resource].group != group ||
		    c->desired.groups[group].target_state != TARGET_ONLINE)
			continue;
		in_sync = switchover_in_sync_standbys(c, group) | database_reserve_standbys(c, v);
		if (owner != NODE_NONE && !node_is_leaving(c, owner))
			in_sync |= node_bit(owner);
		return node_mask_count(in_sync) == 2 ? in_sync : 0;
	}
	return 0;
}

node_mask switchover_last_replica(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];
	node_mask last = 0;

	for (unsigned int v = 0; record->target_state == TARGET_ONLINE && v < c->cfg.n_volumes;
	     v++) {
		const struct core_volume_config *cfg = &c->cfg.volumes[v];
		node_mask good = 0;
		unsigned int n;

		if (!replicas_is_drbd_volume_of(c, v, group))
			continue;
		node_mask_for_each (n, local_hb(c)->installed.members & cfg->replica_nodes &
					       c->desired.volumes[v].up_to_date)
			good |= replicas_usable_on(c, v, n) ? node_bit(n) : 0;
		if (node_mask_count(good) == 1 && record->owner != NODE_NONE)
			last |= good & ~node_bit(record->owner);
	}
	return last;
}
