/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The intent rows that a start begins with, and those that another node has left on the quorum
 * disk. The configuration may have changed since they were written: rows on disk belong to names,
 * and so do the node numbers in them (rule P5).
 */
#include "core/internal.h"

#include <string.h>

/* By the node number of the state on disk: the number now; NODE_NONE if it is gone. */
struct node_map {
	uint8_t now[NODES_MAX];
};

static uint8_t map_node(const struct node_map *map, uint8_t node)
{
	return node < NODES_MAX ? map->now[node] : NODE_NONE;
}

static uint8_t find_node(const struct core *c, const char name[NAME_SIZE])
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		if (name_is(c->cfg.nodes[n].name, name))
			return n;
	return NODE_NONE;
}

uint16_t restore_find_group(const struct core_config *cfg, const char name[NAME_SIZE])
{
	for (uint16_t g = 0; g < cfg->n_groups; g++)
		if (name_is(cfg->groups[g].name, name))
			return g;
	return UINT16_MAX;
}

uint16_t restore_find_monitor(const struct core_config *cfg, const char name[NAME_SIZE])
{
	for (uint16_t m = 0; m < cfg->n_monitors; m++)
		if (name_is(cfg->monitors[m].name, name))
			return m;
	return UINT16_MAX;
}

uint16_t restore_find_volume(const struct core_config *cfg, const char name[NAME_SIZE], uint32_t id)
{
	for (uint16_t v = 0; v < cfg->n_volumes; v++)
		if (name_is(cfg->volumes[v].name, name) && cfg->volumes[v].id == id)
			return v;
	return UINT16_MAX;
}

/* Keeps the row of a volume that is not configured; without room, in the place of the oldest. */
void restore_put_away(struct core *c, const struct volume_row *row)
{
	struct volume_row *at = &c->replicas.retired[0];

	for (uint16_t i = 1; c->replicas.n_retired == VOLUMES_MAX && i < VOLUMES_MAX; i++)
		if (version_compare(&c->replicas.retired[i].intent.version, &at->intent.version) <
		    0)
			at = &c->replicas.retired[i];
	if (c->replicas.n_retired < VOLUMES_MAX)
		at = &c->replicas.retired[c->replicas.n_retired++];
	*at = *row;
}

void restore_take_out(struct core *c, uint16_t volume)
{
	const struct core_volume_config *v = &c->cfg.volumes[volume];

	for (uint16_t i = 0; i < c->replicas.n_retired; i++) {
		if (c->replicas.retired[i].id != v->id ||
		    !name_is(c->replicas.retired[i].name, v->name))
			continue;
		c->desired.volumes[volume] = c->replicas.retired[i].intent;
		c->replicas.retired[i] = c->replicas.retired[--c->replicas.n_retired];
		return;
	}
}

static struct request_id map_request(const struct node_map *map, struct request_id id)
{
	const struct request_id none = {.node = NODE_NONE};

	id.node = map_node(map, id.node);
	return id.node == NODE_NONE ? none : id;
}

/* Where the resources of a group began, in the state on disk. */
static uint16_t first_resource(const struct durable_state *d, uint16_t group)
{
	uint16_t i = 0;

	while (i < d->n_resources && i < RESOURCES_MAX && d->resource_groups[i] != group)
		i++;
	return i;
}

/* Rule G12: bit i of a row meant the resource of that name, wherever it is now. */
static void map_stopped(struct core *c, const struct durable_state *d, uint16_t then, uint16_t now)
{
	struct group_intent *row = &c->desired.groups[now];
	uint16_t first = first_resource(d, then), k = 0;

	memset(row->stopped, 0, sizeof row->stopped);
	for (uint16_t i = 0; i < c->cfg.n_resources; i++) {
		const struct core_resource_config *r = &c->cfg.resources[i];

		if (r->group != now)
			continue;
		for (uint16_t j = first;
		     j < d->n_resources && j < RESOURCES_MAX && d->resource_groups[j] == then; j++)
			if (row_stops(&d->group_intents[then], j - first) &&
			    name_is(r->name, d->resource_names[j]))
				row_set_stop(row, k, true);
		k++;
	}
}

/* Rows of nobody's view are those of the configuration, which may be another one now. */
static bool is_newer(struct core *c, const struct version *theirs, const struct version *ours)
{
	if (version_compare(theirs, ours) <= 0)
		return false;
	epoch_heard(c, theirs->epoch);
	return true;
}

static void restore_groups(struct core *c, const struct durable_state *durable,
			   const struct node_map *map)
{
	for (uint16_t i = 0; i < durable->n_groups && i < GROUPS_MAX; i++) {
		uint16_t g = restore_find_group(&c->cfg, durable->group_names[i]);

		if (g == UINT16_MAX ||
		    !is_newer(c, &durable->group_intents[i].version, &c->desired.groups[g].version))
			continue;
		c->desired.groups[g] = durable->group_intents[i];
		c->desired.groups[g].request = map_request(map, c->desired.groups[g].request);
		c->desired.groups[g].owner = map_node(map, c->desired.groups[g].owner);
		c->desired.groups[g].target = map_node(map, c->desired.groups[g].target);
		map_stopped(c, durable, i, g);
	}
}

static node_mask map_nodes(const struct node_map *map, node_mask nodes)
{
	node_mask mask = 0;
	unsigned int n;

	node_mask_for_each (n, nodes)
		mask |= map->now[n] == NODE_NONE ? 0 : node_bit(map->now[n]);
	return mask;
}

static void restore_monitors(struct core *c, const struct durable_state *durable,
			     const struct node_map *map)
{
	for (uint16_t i = 0; i < durable->n_monitors && i < MONITORS_MAX; i++) {
		uint16_t m = restore_find_monitor(&c->cfg, durable->monitor_names[i]);
		struct monitor_intent *row;

		if (m == UINT16_MAX || !is_newer(c, &durable->monitor_intents[i].version,
						 &c->desired.monitors[m].version))
			continue;
		row = &c->desired.monitors[m];
		*row = durable->monitor_intents[i];
		row->request = map_request(map, row->request);
		row->suspended = map_nodes(map, row->suspended);
		row->failing = map_nodes(map, row->failing);
	}
}

static struct volume_row map_volume(const struct node_map *map, struct volume_row row)
{
	row.intent.request = map_request(map, row.intent.request);
	row.intent.current = map_nodes(map, row.intent.current);
	row.intent.by = map_node(map, row.intent.by);
	return row;
}

static void restore_volumes(struct core *c, const struct durable_state *durable,
			    const struct node_map *map)
{
	for (uint16_t i = 0; i < durable->n_volumes && i < VOLUMES_MAX; i++) {
		const struct volume_row row = map_volume(map, durable->volumes[i]);
		uint16_t v = restore_find_volume(&c->cfg, row.name, row.id);

		if (v != UINT16_MAX &&
		    is_newer(c, &row.intent.version, &c->desired.volumes[v].version))
			c->desired.volumes[v] = row.intent;
	}
}

/* Of which volumes this node has kept a row; one that is not in use keeps it, too. */
static void recall_volumes(struct core *c, const struct durable_state *durable,
			   const struct node_map *map)
{
	for (uint16_t i = 0; i < durable->n_volumes && i < VOLUMES_MAX; i++) {
		const struct volume_row row = map_volume(map, durable->volumes[i]);
		uint16_t v = restore_find_volume(&c->cfg, row.name, row.id);

		if (v == UINT16_MAX)
			restore_put_away(c, &row);
		else
			c->replicas.entries[v].doubt = 0;
	}
}

void restore_defaults(struct core *c)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		c->desired.groups[g] = (struct group_intent){
			.wanted = c->cfg.groups[g].autostart ? WANTED_ONLINE : WANTED_OFFLINE,
			.owner = NODE_NONE,
			.target = NODE_NONE,
			.attempt = 1,
			.request.node = NODE_NONE,
		};
	for (uint16_t m = 0; m < MONITORS_MAX; m++)
		c->desired.monitors[m].request.node = NODE_NONE;
	/* whoever makes a new volume sees to it that its copies are the same, or not whole */
	for (uint16_t v = 0; v < c->cfg.n_volumes; v++)
		c->desired.volumes[v] = (struct volume_intent){
			.current = c->cfg.volumes[v].copies,
			.by = NODE_NONE,
			.request.node = NODE_NONE,
		};
}

static void restore_nodes(struct core *c, const struct durable_state *durable,
			  const struct node_map *map)
{
	for (uint8_t i = 0; i < durable->n_nodes && i < NODES_MAX; i++) {
		uint8_t n = map->now[i];

		if (n == NODE_NONE ||
		    !is_newer(c, &durable->node_intents[i].version, &c->desired.nodes[n].version))
			continue;
		c->desired.nodes[n] = durable->node_intents[i];
		c->desired.nodes[n].request = map_request(map, durable->node_intents[i].request);
	}
}

static void restore_rows(struct core *c, const struct durable_state *durable,
			 const struct node_map *map)
{
	restore_groups(c, durable, map);
	restore_monitors(c, durable, map);
	restore_volumes(c, durable, map);
	restore_nodes(c, durable, map);
	if (!is_newer(c, &durable->cluster.version, &c->desired.cluster.version))
		return;
	c->desired.cluster = durable->cluster;
	c->desired.cluster.request = map_request(map, c->desired.cluster.request);
	ratio_begin(c, durable->ratio_left_us); /* restarts must not make it last for ever (R6) */
}

static struct node_map make_map(const struct core *c, const struct durable_state *durable)
{
	struct node_map map;

	memset(&map, NODE_NONE, sizeof map);
	for (uint8_t i = 0; i < durable->n_nodes && i < NODES_MAX; i++)
		map.now[i] = find_node(c, durable->node_names[i]);
	return map;
}

void restore_merge(struct core *c, const struct durable_state *durable)
{
	struct node_map map = make_map(c, durable);

	restore_rows(c, durable, &map);
	intent_changed(c);
}

void restore_intents(struct core *c, const struct durable_state *durable)
{
	struct node_map map;

	restore_defaults(c);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		c->desired.nodes[n] = (struct node_intent){
			.wanted = WANTED_ONLINE,
			.request.node = NODE_NONE,
		};
	c->desired.cluster.request.node = NODE_NONE;
	own(c)->blank = true;
	copies_forget(c);
	if (!durable)
		return;
	map = make_map(c, durable);
	restore_rows(c, durable, &map);
	recall_volumes(c, durable, &map);
	own(c)->forgetful = durable->forgetful;
	for (uint8_t i = 0; i < durable->n_nodes && i < NODES_MAX; i++) {
		struct peer *p = &c->peers[map.now[i] == NODE_NONE ? 0 : map.now[i]];

		if (map.now[i] == NODE_NONE)
			continue;
		p->known = durable->known[i];
		own(c)->blank = own(c)->blank && !durable->known[i];
		p->known_stamp = durable->known_stamp[i];
		if (is_self(c, map.now[i]))
			c->arbiter.pair.stop_mark = durable->known_blank[i]; /* rule A12 */
		else
			p->blank = durable->known_blank[i];
	}
}
