/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Loads desired records from this node's state file at start-up, and from another node's state on
 * the quorum disk. The configuration may have changed since the records were written, so stored
 * records and the node numbers in them are matched by name (P5).
 */
#include "agent/core/state.h"

#include <string.h>

/* Maps each stored node number to the current one, or to NODE_NONE if the node no longer exists. */
struct node_map {
	uint8_t current[NODES_MAX];
};

static uint8_t remap_node(const struct node_map *map, uint8_t node)
{
	return node < NODES_MAX ? map->current[node] : NODE_NONE;
}

uint8_t restore_find_node(const struct core_config *cfg, const char name[NAME_SIZE])
{
	for (uint8_t n = 0; n < cfg->n_nodes; n++)
		if (object_name_equal(cfg->nodes[n].name, name))
			return n;
	return NODE_NONE;
}

uint16_t restore_find_group(const struct core_config *cfg, const char name[NAME_SIZE])
{
	for (uint16_t g = 0; g < cfg->n_groups; g++)
		if (object_name_equal(cfg->groups[g].name, name))
			return g;
	return UINT16_MAX;
}

uint16_t restore_find_monitor(const struct core_config *cfg, const char name[NAME_SIZE])
{
	for (uint16_t m = 0; m < cfg->n_monitors; m++)
		if (object_name_equal(cfg->monitors[m].name, name))
			return m;
	return UINT16_MAX;
}

uint16_t restore_find_volume(const struct core_config *cfg, const char name[NAME_SIZE], uint32_t id)
{
	for (uint16_t v = 0; v < cfg->n_volumes; v++)
		if (object_name_equal(cfg->volumes[v].name, name) && cfg->volumes[v].id == id)
			return v;
	return UINT16_MAX;
}

/*
 * Keeps the record of a volume that is not configured. If the archive is full, replaces the oldest
 * record.
 */
void restore_archive_volume_record(struct core *c, const struct stored_volume_record *record)
{
	struct stored_volume_record *at = &c->replicas.retired[0];

	for (uint16_t i = 1; c->replicas.n_retired == VOLUMES_MAX && i < VOLUMES_MAX; i++)
		if (record_version_compare(&c->replicas.retired[i].desired.version,
					   &at->desired.version) < 0)
			at = &c->replicas.retired[i];
	if (c->replicas.n_retired < VOLUMES_MAX)
		at = &c->replicas.retired[c->replicas.n_retired++];
	*at = *record;
}

void restore_unarchive_volume_record(struct core *c, uint16_t volume)
{
	const struct core_volume_config *v = &c->cfg.volumes[volume];

	for (uint16_t i = 0; i < c->replicas.n_retired; i++) {
		if (c->replicas.retired[i].id != v->id ||
		    !object_name_equal(c->replicas.retired[i].name, v->name))
			continue;
		c->desired.volumes[volume] = c->replicas.retired[i].desired;
		if (replicas_record_is_placeholder(&c->desired.volumes[volume]))
			c->replicas.entries[volume].maybe_stale_before = UINT64_MAX;
		c->replicas.retired[i] = c->replicas.retired[--c->replicas.n_retired];
		return;
	}
}

static struct request_id remap_request_id(const struct node_map *map, struct request_id id)
{
	const struct request_id none = {.node = NODE_NONE};

	id.node = remap_node(map, id.node);
	return id.node == NODE_NONE ? none : id;
}

/* Returns the index of the group's first resource in the stored state. */
static uint16_t first_stored_resource(const struct durable_state *d, uint16_t group)
{
	uint16_t i = 0;

	while (i < d->n_resources && i < RESOURCES_MAX && d->resource_groups[i] != group)
		i++;
	return i;
}

/*
 * Carries over the bits that mark individually stopped resources. Each resource is matched by name,
 * since its position in the group may have changed (G12).
 */
static void remap_stopped_bits(struct core *c, const struct durable_state *d, uint16_t stored_group,
			       uint16_t group)
{
	const struct group_desired *stored = &d->desired_groups[stored_group];
	struct group_desired *record = &c->desired.groups[group];
	uint16_t first = first_stored_resource(d, stored_group), k = 0;

	record_clear_stop_marks(record);
	for (uint16_t i = 0; i < c->cfg.n_resources; i++) {
		const struct core_resource_config *r = &c->cfg.resources[i];

		if (r->group != group)
			continue;
		for (uint16_t j = first; j < d->n_resources && j < RESOURCES_MAX &&
					 d->resource_groups[j] == stored_group;
		     j++)
			if (object_name_equal(r->name, d->resource_names[j]))
				record_set_stop_mark(record, k,
						     record_get_stop_mark(stored, j - first));
		k++;
	}
}

/*
 * Returns whether the stored version `theirs` is newer than `ours`, and if so marks its epoch as
 * used. A record that no coordinator has written is never newer, because it holds only the defaults
 * of a possibly outdated configuration.
 */
static bool accept_newer_version(struct core *c, const struct record_version *theirs,
				 const struct record_version *ours)
{
	if (record_version_compare(theirs, ours) <= 0)
		return false;
	records_observe_epoch(c, theirs->epoch);
	return true;
}

static void restore_group_records(struct core *c, const struct durable_state *durable,
				  const struct node_map *map)
{
	for (uint16_t i = 0; i < durable->n_groups && i < GROUPS_MAX; i++) {
		uint16_t g = restore_find_group(&c->cfg, durable->group_names[i]);

		if (g == UINT16_MAX || !accept_newer_version(c, &durable->desired_groups[i].version,
							     &c->desired.groups[g].version))
			continue;
		c->desired.groups[g] = durable->desired_groups[i];
		c->desired.groups[g].request = remap_request_id(map, c->desired.groups[g].request);
		c->desired.groups[g].owner = remap_node(map, c->desired.groups[g].owner);
		c->desired.groups[g].target = remap_node(map, c->desired.groups[g].target);
		record_set_leak_node(&c->desired.groups[g],
				     remap_node(map, record_get_leak_node(&c->desired.groups[g])));
		remap_stopped_bits(c, durable, i, g);
	}
}

static node_mask remap_node_mask(const struct node_map *map, node_mask nodes)
{
	node_mask mask = 0;
	unsigned int n;

	node_mask_for_each (n, nodes)
		mask |= map->current[n] == NODE_NONE ? 0 : node_bit(map->current[n]);
	return mask;
}

static void restore_monitor_records(struct core *c, const struct durable_state *durable,
				    const struct node_map *map)
{
	for (uint16_t i = 0; i < durable->n_monitors && i < MONITORS_MAX; i++) {
		uint16_t m = restore_find_monitor(&c->cfg, durable->monitor_names[i]);
		struct monitor_desired *record;

		if (m == UINT16_MAX ||
		    !accept_newer_version(c, &durable->desired_monitors[i].version,
					  &c->desired.monitors[m].version))
			continue;
		record = &c->desired.monitors[m];
		*record = durable->desired_monitors[i];
		record->request = remap_request_id(map, record->request);
		record->suspended = remap_node_mask(map, record->suspended);
		record->failing = remap_node_mask(map, record->failing);
	}
}

static struct stored_volume_record remap_volume_record(const struct node_map *map,
						       struct stored_volume_record record)
{
	record.desired.request = remap_request_id(map, record.desired.request);
	record.desired.up_to_date = remap_node_mask(map, record.desired.up_to_date);
	record.desired.last_owner = remap_node(map, record.desired.last_owner);
	return record;
}

static void restore_volume_records(struct core *c, const struct durable_state *durable,
				   const struct node_map *map)
{
	for (uint16_t i = 0; i < durable->n_volumes && i < VOLUMES_MAX; i++) {
		const struct stored_volume_record record =
			remap_volume_record(map, durable->volumes[i]);
		uint16_t v = restore_find_volume(&c->cfg, record.name, record.id);

		if (v != UINT16_MAX)
			database_merge_record(c, v, &record.desired,
					      accept_newer_version(c, &record.desired.version,
								   &c->desired.volumes[v].version));
	}
}

/*
 * Clears the "possibly stale" mark of each volume that has a stored record. Archives the records of
 * volumes that are no longer configured.
 */
static void mark_stored_volumes_current(struct core *c, const struct durable_state *durable,
					const struct node_map *map)
{
	for (uint16_t i = 0; i < durable->n_volumes && i < VOLUMES_MAX; i++) {
		const struct stored_volume_record record =
			remap_volume_record(map, durable->volumes[i]);
		uint16_t v = restore_find_volume(&c->cfg, record.name, record.id);

		if (v == UINT16_MAX)
			restore_archive_volume_record(c, &record);
		else if (!replicas_record_is_placeholder(&record.desired))
			c->replicas.entries[v].maybe_stale_before = 0;
	}
}

void restore_default_records(struct core *c)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		c->desired.groups[g] = (struct group_desired){
			.target_state = c->cfg.groups[g].autostart ? TARGET_ONLINE : TARGET_OFFLINE,
			.owner = NODE_NONE,
			.target = NODE_NONE,
			.attempt = 1,
			.request.node = NODE_NONE,
		};
	for (uint16_t m = 0; m < c->cfg.n_monitors; m++)
		c->desired.monitors[m].request.node = NODE_NONE;
	/*
	 * All replicas of a new volume count as up to date. The job that creates the volume ensures
	 * that they are identical or marked inconsistent.
	 */
	for (uint16_t v = 0; v < c->cfg.n_volumes; v++)
		c->desired.volumes[v] = (struct volume_desired){
			.up_to_date = c->cfg.volumes[v].replica_nodes,
			.last_owner = NODE_NONE,
			.request.node = NODE_NONE,
		};
}

static void restore_node_records(struct core *c, const struct durable_state *durable,
				 const struct node_map *map)
{
	for (uint8_t i = 0; i < durable->n_nodes && i < NODES_MAX; i++) {
		uint8_t n = map->current[i];

		if (n == NODE_NONE || !accept_newer_version(c, &durable->desired_nodes[i].version,
							    &c->desired.nodes[n].version))
			continue;
		c->desired.nodes[n] = durable->desired_nodes[i];
		c->desired.nodes[n].request =
			remap_request_id(map, durable->desired_nodes[i].request);
	}
}

/*
 * The configuration may have been replaced while the cluster was stopped. If it has lost all nodes
 * of a set of voters, their knowledge is gone too (V10).
 */
static void remap_voters(struct core *c, const struct node_map *map, node_mask *voters)
{
	if (!*voters)
		return;
	*voters = remap_node_mask(map, *voters) & votes_voting_nodes(c);
	c->desired.cluster.may_lack_records |= !*voters;
}

static void restore_all_records(struct core *c, const struct durable_state *durable,
				const struct node_map *map)
{
	restore_group_records(c, durable, map);
	restore_monitor_records(c, durable, map);
	restore_volume_records(c, durable, map);
	restore_node_records(c, durable, map);
	if (!accept_newer_version(c, &durable->cluster.version, &c->desired.cluster.version))
		return;
	c->desired.cluster = durable->cluster;
	c->desired.cluster.request = remap_request_id(map, c->desired.cluster.request);
	remap_voters(c, map, &c->desired.cluster.voters);
	remap_voters(c, map, &c->desired.cluster.next_voters);
	/*
	 * Continue with the remaining time, so that restarts cannot prolong the timeout multiplier
	 * forever (R6).
	 */
	timeout_ratio_start_countdown(c, durable->ratio_left_us);
}

static struct node_map build_node_map(const struct core *c, const struct durable_state *durable)
{
	struct node_map map;

	memset(&map, NODE_NONE, sizeof map);
	for (uint8_t i = 0; i < durable->n_nodes && i < NODES_MAX; i++)
		map.current[i] = restore_find_node(&c->cfg, durable->node_names[i]);
	return map;
}

void restore_merge_records(struct core *c, const struct durable_state *durable)
{
	struct node_map map = build_node_map(c, durable);

	restore_all_records(c, durable, &map);
}

void restore_merge_peer_state(struct core *c, const struct durable_state *durable)
{
	restore_merge_records(c, durable);
	records_on_desired_change(c);
}

void restore_initial_state(struct core *c, const struct durable_state *durable)
{
	struct node_map map;

	restore_default_records(c);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		c->desired.nodes[n] = (struct node_desired){
			.target_state = TARGET_ONLINE,
			.request.node = NODE_NONE,
		};
	c->desired.cluster.request.node = NODE_NONE;
	local_hb(c)->never_joined = true;
	replicas_mark_records_stale(c);
	if (!durable)
		return;
	map = build_node_map(c, durable);
	restore_all_records(c, durable, &map);
	mark_stored_volumes_current(c, durable, &map);
	local_hb(c)->lost_state = durable->lost_state;
	for (uint8_t i = 0; i < durable->n_nodes && i < NODES_MAX; i++) {
		struct peer *p = &c->peers[map.current[i] == NODE_NONE ? 0 : map.current[i]];

		if (map.current[i] == NODE_NONE)
			continue;
		p->last_seen = durable->last_seen[i];
		local_hb(c)->never_joined = local_hb(c)->never_joined && !durable->last_seen[i];
		p->last_seen_stamp = durable->last_seen_stamp[i];
		if (is_self(c, map.current[i]))
			/*
			 * This node's own entry reuses the field to store whether the node has
			 * stopped cleanly (A12).
			 */
			c->arbiter.pair.stop_mark = durable->last_seen_never_joined[i];
		else
			p->never_joined = durable->last_seen_never_joined[i];
	}
}
