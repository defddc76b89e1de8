/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Applies a new configuration to a running core (C4). The state of each object is carried over by
 * name, and the state of deleted objects is dropped. Because object indexes change, a peer's
 * records are ignored until that peer has applied the new configuration too (C3).
 */
#include "agent/core/state.h"

#include <errno.h>
#include <string.h>

/* A witness that gains or loses the cluster key is replaced like a renamed node (J10). */
static node_mask find_renamed_nodes(const struct core_config *a, const struct core_config *b)
{
	node_mask mask = 0;

	for (uint8_t n = 0; n < a->n_nodes && n < b->n_nodes; n++) {
		const struct core_node_config *from = &a->nodes[n], *to = &b->nodes[n];

		if (!object_name_equal(from->name, to->name) ||
		    (from->keyless != to->keyless && !from->removed && !to->removed))
			mask |= node_bit(n);
	}
	return mask;
}

/*
 * Returns whether the nodes that `next` renames may be replaced: one node at a time, which is off,
 * while all others are members (J10). Once the cluster has agreed, that has been checked.
 */
static bool may_replace_nodes(const struct core *c, const struct core_config *next)
{
	node_mask renamed = find_renamed_nodes(&c->cfg, next);
	node_mask members = local_hb(c)->installed.members;

	if (!renamed || !local_hb(c)->installed.epoch)
		return true;
	if (member_change_newest_record(c)->config_hash == next->config_hash)
		return !(renamed & members);
	return __builtin_popcount(renamed) == 1 && renamed == (votes_all_nodes(c) & ~members) &&
	       down_all_confirmed_stopped(c, renamed);
}

/*
 * Returns whether both configurations have the same nodes, votes, links and `takeover` setting.
 * Changing any of these requires the cluster's agreement (J3). The survivor of a pair replaces its
 * peer without that procedure, since no other node has to switch (J10).
 */
static bool has_same_membership(const struct core *c, const struct core_config *b)
{
	const struct core_config *a = &c->cfg;
	node_mask renamed = find_renamed_nodes(a, b);

	if (renamed && (__builtin_popcount(renamed) > 1 ||
			renamed != (votes_all_nodes(c) & ~node_bit(c->self))))
		return false;
	if (a->n_nodes != b->n_nodes || a->self != b->self || a->n_links != b->n_links ||
	    a->takeover != b->takeover || a->arbiter != b->arbiter ||
	    !a->disk_timeout_us != !b->disk_timeout_us)
		return false;
	for (uint8_t n = 0; n < a->n_nodes; n++)
		if (a->nodes[n].votes != b->nodes[n].votes ||
		    a->nodes[n].removed != b->nodes[n].removed ||
		    a->nodes[n].hosts != b->nodes[n].hosts)
			return false;
	return true;
}

/*
 * Looks up a resource by its name and its group's name. Returns the resource's index, or
 * UINT16_MAX.
 */
static uint16_t find_resource_by_name(const struct core_config *cfg, const char *name,
				      const char *group)
{
	for (uint16_t i = 0; i < cfg->n_resources; i++)
		if (object_name_equal(cfg->resources[i].name, name) &&
		    object_name_equal(cfg->groups[cfg->resources[i].group].name, group))
			return i;
	return UINT16_MAX;
}

void index_map_build(const struct core_config *old, const struct core_config *cfg,
		     struct index_map *map)
{
	for (uint16_t g = 0; g < cfg->n_groups; g++)
		map->group[g] = restore_find_group(old, cfg->groups[g].name);
	for (uint16_t i = 0; i < cfg->n_resources; i++)
		map->resource[i] = find_resource_by_name(old, cfg->resources[i].name,
							 cfg->groups[cfg->resources[i].group].name);
	for (uint16_t m = 0; m < cfg->n_monitors; m++)
		map->monitor[m] = restore_find_monitor(old, cfg->monitors[m].name);
	for (uint16_t v = 0; v < cfg->n_volumes; v++)
		map->volume[v] = restore_find_volume(old, cfg->volumes[v].name, cfg->volumes[v].id);
}

/*
 * Returns whether `cfg` removes a resource that is still running, or changes its kind. Such a
 * resource could no longer be stopped. A resource whose stop has already failed does not count: it
 * is dropped with the administrator's consent (agent/daemon/api/config_txn.c). The same consent
 * hands over the resources of a group in maintenance mode, which no node starts meanwhile (C4a).
 */
static bool would_drop_running_resource(const struct core *old, const struct core_config *cfg)
{
	for (uint16_t i = 0; i < old->cfg.n_resources; i++) {
		const struct core_resource_config *r = &old->cfg.resources[i];
		uint16_t now = find_resource_by_name(cfg, r->name, old->cfg.groups[r->group].name);

		if (now != UINT16_MAX && cfg->resources[now].address == r->address)
			continue;
		if (now == UINT16_MAX && old->desired.groups[r->group].maintenance &&
		    !old->groups.resources[i].operation)
			continue;
		if ((old->groups.entries[r->group].run &&
		     !(old->groups.resources[i].stop &&
		       old->groups.resources[i].state == RESOURCE_OFFLINE)) ||
		    old->groups.resources[i].operation ||
		    (old->groups.resources[i].state != RESOURCE_OFFLINE &&
		     old->groups.resources[i].state != RESOURCE_STOP_FAILED))
			return true;
	}
	return false;
}

bool core_can_hand_over(const struct core *core, uint16_t group)
{
	const struct core_group_config *g = &core->cfg.groups[group];

	/* An absent node would keep the old configuration, and could start a second instance. */
	for (uint8_t i = 0; i < g->n_nodes; i++)
		if (!node_mask_has(core->peers[core->self].header.installed.members, g->nodes[i]))
			return false;
	return core->desired.groups[group].maintenance;
}

/*
 * Renumbers the bits that mark individually stopped resources of group `g`. The bits count from the
 * group's first resource (G12).
 */
static void remap_stopped_bits(const struct core *old, struct core *c, const struct index_map *map,
			       uint16_t g)
{
	const struct group *now = &c->groups.entries[g];
	uint16_t old_group = map->group[g];

	record_clear_stop_marks(&c->desired.groups[g]);
	for (uint16_t i = 0; i < now->n; i++) {
		uint16_t from = map->resource[now->first + i];

		if (from != UINT16_MAX)
			record_set_stop_mark(
				&c->desired.groups[g], i,
				record_get_stop_mark(&old->desired.groups[old_group],
						     from - old->groups.entries[old_group].first));
	}
}

/*
 * Copies each element from its old index to its new one. Elements for new objects are left
 * unchanged.
 */
void remap_array(void *to, const void *from, size_t size, const uint16_t *map, uint16_t n)
{
	for (uint16_t i = 0; i < n; i++)
		if (map[i] != UINT16_MAX)
			memcpy((char *)to + i * size, (const char *)from + map[i] * size, size);
}

static void migrate_group_state(const struct core *old, struct core *c, const struct index_map *map)
{
	const struct core_config *cfg = &c->cfg;

	/* Discard the current round of address probes: the probed resource may have a new index. */
	c->arbiter.probing.round.spoiled = true;
	remap_array(c->desired.groups, old->desired.groups, sizeof *c->desired.groups, map->group,
		    cfg->n_groups);
	for (uint16_t g = 0; g < cfg->n_groups; g++) {
		uint16_t first = c->groups.entries[g].first, n = c->groups.entries[g].n;

		if (map->group[g] == UINT16_MAX)
			continue;
		c->groups.entries[g] = old->groups.entries[map->group[g]];
		c->groups.entries[g].failed_by = 0; /* Monitor indexes may have changed. */
		c->groups.entries[g].released_at = HA_TIME_ZERO; /* So may the addresses (G29). */
		c->groups.entries[g].first = first;
		c->groups.entries[g].n = n;
		remap_stopped_bits(old, c, map, g);
	}
	remap_array(c->groups.resources, old->groups.resources, sizeof *c->groups.resources,
		    map->resource, cfg->n_resources);
	/* The stop program may have changed, so retry failed stops immediately. */
	for (uint16_t i = 0; i < cfg->n_resources; i++)
		if (c->groups.resources[i].state == RESOURCE_STOP_FAILED)
			c->groups.resources[i].deadline = c->now;
	remap_array(c->desired.monitors, old->desired.monitors, sizeof *c->desired.monitors,
		    map->monitor, cfg->n_monitors);
	remap_array(c->monitors.entries, old->monitors.entries, sizeof *c->monitors.entries,
		    map->monitor, cfg->n_monitors);
	/* Monitors are restarted. Their last results remain in force until they report new ones. */
	for (uint16_t m = 0; m < cfg->n_monitors; m++) {
		c->monitors.entries[m].untried |= map->monitor[m] == UINT16_MAX;
		c->monitors.entries[m].run = c->monitors.entries[m].failing =
			c->monitors.entries[m].result_logged = c->monitors.entries[m].recovery_due =
				false;
	}
}

/*
 * Adapts the local replica state of a volume to its new set of nodes. If this node gains or loses
 * its replica, the state is reset. In all other cases, the nodes that no longer have a replica are
 * removed from all masks (U17).
 */
static void migrate_replica_state(const struct core *old, struct core *c, uint16_t was, uint16_t v)
{
	node_mask replica_nodes = c->cfg.volumes[v].replica_nodes,
		  before = old->cfg.volumes[was].replica_nodes;
	struct local_replica *replica = &c->replicas.entries[v];

	if ((replica_nodes ^ before) & node_bit(c->self)) {
		*replica = (struct local_replica){.maybe_stale_before = replica->maybe_stale_before,
						  .directive.number = replica->directive.number};
		return;
	}
	/*
	 * If an in-sync database replica is removed, a commit may no longer be on a majority of the
	 * remaining ones. Discard the in-sync set until it is reported again (U22).
	 */
	if (c->cfg.volumes[v].database && (replica->report.in_sync & ~replica_nodes))
		replica->report.in_sync = 0;
	replica->report.connected &= replica_nodes;
	replica->report.in_sync &= replica_nodes;
	replica->report.promoted &= replica_nodes;
	replica->previous_up_to_date &= replica_nodes;
	replica->missing &= replica_nodes;
	replica->disconnected &= replica_nodes;
}

/*
 * Moves the state of the volumes to their new indexes. Instructions to the volume helper refer to
 * volumes by index, so all instructions are sent again.
 */
static void migrate_volume_state(const struct core *old, struct core *c,
				 const struct index_map *map)
{
	uint16_t n = c->cfg.n_volumes;

	remap_array(c->desired.volumes, old->desired.volumes, sizeof *c->desired.volumes,
		    map->volume, n);
	remap_array(c->replicas.entries, old->replicas.entries, sizeof *c->replicas.entries,
		    map->volume, n);
	for (uint16_t v = 0; v < n; v++) {
		c->replicas.entries[v].directive_sent = false;
		if (map->volume[v] == UINT16_MAX)
			restore_unarchive_volume_record(c, v);
		else
			migrate_replica_state(old, c, map->volume[v], v);
	}
	for (uint16_t v = 0; v < old->cfg.n_volumes; v++) {
		const struct core_volume_config *was = &old->cfg.volumes[v];
		struct stored_volume_record record;

		if (restore_find_volume(&c->cfg, was->name, was->id) == UINT16_MAX &&
		    replicas_export_record(old, v, &record))
			restore_archive_volume_record(c, &record);
	}
}

/*
 * Carries the states that node `n` has reported over to the new indexes. A new object is OFFLINE on
 * this node. On a peer, its state is unknown until the peer reports it, which blocks takeovers.
 */
static void migrate_peer_records(const struct core *old, struct core *c,
				 const struct index_map *map, uint8_t n)
{
	const struct core_config *cfg = &c->cfg;
	const struct peer *from = &old->peers[n];
	struct peer *p = &c->peers[n];

	memset(p->groups, 0, sizeof p->groups);
	memset(p->resources, 0, sizeof p->resources);
	memset(p->monitors, 0, sizeof p->monitors);
	memset(p->volumes, 0, sizeof p->volumes);
	for (uint16_t g = 0; is_self(c, n) && g < cfg->n_groups; g++)
		p->groups[g].state = GROUP_OFFLINE;
	for (uint16_t i = 0; is_self(c, n) && i < cfg->n_resources; i++)
		p->resources[i].state = RESOURCE_OFFLINE;
	remap_array(p->groups, from->groups, sizeof *p->groups, map->group, cfg->n_groups);
	remap_array(p->resources, from->resources, sizeof *p->resources, map->resource,
		    cfg->n_resources);
	remap_array(p->monitors, from->monitors, sizeof *p->monitors, map->monitor,
		    cfg->n_monitors);
	remap_array(p->volumes, from->volumes, sizeof *p->volumes, map->volume, cfg->n_volumes);
	for (uint16_t v = 0; v < cfg->n_volumes; v++)
		if (map->volume[v] != UINT16_MAX &&
		    ((cfg->volumes[v].replica_nodes ^
		      old->cfg.volumes[map->volume[v]].replica_nodes) &
		     node_bit(n)))
			p->volumes[v] =
				(struct volume_observed){.report_seq = p->volumes[v].report_seq};
	p->observed_digest_stale = true;
	if (!is_self(c, n) && p->verified)
		p->mismatch = p->header.safety_hash != cfg->safety_hash;
	p->config_differs = p->verified && p->header.config_hash != cfg->config_hash;
	p->objects_differ = p->verified && p->header.objects_hash != cfg->objects_hash;
	p->config_since = p->objects_differ_since = c->now;
}

/* Updates the object indexes in the queued requests for the new configuration. */
static void remap_queued_requests(const struct core *old, struct core *c,
				  const struct index_map *map)
{
	for (uint32_t q = 0; q < c->requests.n_queued; q++) {
		struct request *r = &c->requests.queue[q].request;
		const struct request *from = &old->requests.queue[q].request;
		bool monitor =
			r->kind >= REQUEST_MONITOR_SUSPEND && r->kind <= REQUEST_MONITOR_UNFAIL;
		bool volume = r->kind == REQUEST_VOLUME_PROMOTE;

		r->group = r->object = UINT16_MAX;
		for (uint16_t g = 0; g < c->cfg.n_groups; g++)
			if (map->group[g] != UINT16_MAX && map->group[g] == from->group)
				r->group = g;
		for (uint16_t v = 0; volume && v < c->cfg.n_volumes; v++)
			if (map->volume[v] != UINT16_MAX && map->volume[v] == from->object)
				r->object = v;
		for (uint16_t i = 0; !monitor && !volume && i < c->cfg.n_resources; i++)
			if (map->resource[i] != UINT16_MAX && map->resource[i] == from->object)
				r->object = i;
		for (uint16_t m = 0; monitor && m < c->cfg.n_monitors; m++)
			if (map->monitor[m] != UINT16_MAX && map->monitor[m] == from->object)
				r->object = m;
	}
}

/* Resets all state that is indexed by object, as in a new core. */
static void reset_indexed_state(struct core *c)
{
	memset(c->desired.groups, 0, sizeof c->desired.groups);
	memset(c->groups.entries, 0, sizeof c->groups.entries);
	memset(c->groups.resources, 0, sizeof c->groups.resources);
	memset(c->desired.monitors, 0, sizeof c->desired.monitors);
	memset(c->monitors.entries, 0, sizeof c->monitors.entries);
	memset(c->desired.volumes, 0, sizeof c->desired.volumes);
	memset(c->replicas.entries, 0, sizeof c->replicas.entries);
	restore_default_records(c);
	group_init_all(c, NULL);
}

static void migrate_core_state(const struct core *old, struct core *c, const struct index_map *map)
{
	core_init_local_header(c);
	votes_load_from_config(c);
	reset_indexed_state(c);
	migrate_group_state(old, c, map);
	migrate_volume_state(old, c, map);
	colocation_compute_sets(c);
	remap_queued_requests(old, c, map);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		migrate_peer_records(old, c, map, n);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		bool had = old->cfg.nodes[n].n_fence_levels, has = c->cfg.nodes[n].n_fence_levels;

		/*
		 * The fence devices have changed, so the result of their last check no longer
		 * applies.
		 */
		if (had != has && n != c->self)
			c->peers[c->self].fences[n].check =
				has ? FENCE_CHECK_UNKNOWN : FENCE_CHECK_NONE;
	}
	fence_reset_verification(c);
	witness_after_reconfigure(c);
	if (c->reconfig.ready_hash == c->cfg.config_hash)
		cluster_on_config_staged(c, &(struct core_event){0});
	local_hb(c)->desired_digest = records_desired_digest(c);
	/* No records have been written to disk with the new indexes yet. */
	local_hb(c)->durable_digest = c->persist.digest = 0;
	local_hb(c)->observed_digest = records_observed_digest(c, &c->peers[c->self]);
	core_set_pending(c, TODO_PLACE | TODO_GROUPS | TODO_MONITORS | TODO_PERSIST);
	core_set_pending(c, TODO_SEND);
	memset(&c->heartbeat.out, 0, sizeof c->heartbeat.out);
}

/*
 * Applies the new wait for a lease to expire to the grants that were already made, because that
 * wait may now have to cover a watchdog (J9, J11).
 */
static void extend_grants(const struct core *old, struct core *c)
{
	ha_time until = ha_time_add(c->now, lease_expiry_wait_us(c, c->lease.longest_us));
	/* The safety hash contains the margin only while the margin covers watchdogs (W3). */
	bool waits_longer = c->cfg.lease_margin_us > old->cfg.lease_margin_us &&
			    c->cfg.safety_hash != old->cfg.safety_hash;

	if (!waits_longer && old->cfg.takeover == c->cfg.takeover)
		return;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		c->peers[n].grant_expiry = ha_time_max(c->peers[n].grant_expiry, until);
}

int core_check_member_change(const struct core *c, const struct core_config *config)
{
	int r = has_same_membership(c, config) ? 0 : member_change_validate(c, config);

	if (!may_replace_nodes(c, config))
		return -EINVAL;
	return r > 0 && !down_allows_removal(c, member_change_removed_nodes(c, config))
		       ? -EADDRINUSE
		       : r;
}

int core_reconfigure(const struct core *old, const struct core_config *config, struct core **ret)
{
	_cleanup_free_ struct core *c = NULL;
	_cleanup_free_ struct index_map *map = NULL;
	int r = core_config_validate(config);
	bool changes_members;

	if (r < 0)
		return r;
	changes_members = !has_same_membership(old, config);
	r = core_check_member_change(old, config);
	if (r < 0)
		return r;
	/*
	 * No running resource may be dropped, and the other members must have agreed to a
	 * membership change.
	 */
	if (would_drop_running_resource(old, config) ||
	    (changes_members && local_hb(old)->installed.epoch &&
	     !old->desired.cluster.changes_members))
		return -EBUSY;
	c = malloc(sizeof *c);
	map = calloc(1, sizeof *map);
	if (!c || !map)
		return -ENOMEM;
	index_map_build(&old->cfg, config, map);
	*c = *old;
	c->cfg = *config;
	c->reconfig.applied_epoch = local_hb(c)->promised;
	if (changes_members)
		member_change_migrate_state(old, c);
	extend_grants(old, c);
	migrate_core_state(old, c, map);
	site_after_reconfigure(c, &old->cfg);
	*ret = TAKE_PTR(c);
	return 0;
}
