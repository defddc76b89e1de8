/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Another configuration of the same nodes, without an end (rule C4): everything is carried over
 * by name, and what has no name in the new one is dropped. Indexes change, so rows of peers
 * count again when they have the new objects too (rule C3).
 */
#include "core/internal.h"

#include <errno.h>
#include <string.h>

/* By the index in the new configuration: the one in the old; UINT16_MAX: it is new. */
struct map {
	uint16_t group[GROUPS_MAX], resource[RESOURCES_MAX], monitor[MONITORS_MAX],
		volume[VOLUMES_MAX];
};

/* Nodes, votes, links and takeover are the same; others need the cluster's agreement (J3). */
static bool same_nodes(const struct core_config *a, const struct core_config *b)
{
	if (a->n_nodes != b->n_nodes || a->self != b->self || a->n_links != b->n_links ||
	    a->takeover != b->takeover || a->arbiter != b->arbiter ||
	    !a->disk_timeout_us != !b->disk_timeout_us)
		return false;
	for (uint8_t n = 0; n < a->n_nodes; n++)
		if (!name_is(a->nodes[n].name, b->nodes[n].name) ||
		    a->nodes[n].votes != b->nodes[n].votes ||
		    a->nodes[n].removed != b->nodes[n].removed ||
		    a->nodes[n].hosts != b->nodes[n].hosts)
			return false;
	return true;
}

/* The resource of the same name, in a group of the same name. */
static uint16_t find_resource(const struct core_config *cfg, const char *name, const char *group)
{
	for (uint16_t i = 0; i < cfg->n_resources; i++)
		if (name_is(cfg->resources[i].name, name) &&
		    name_is(cfg->groups[cfg->resources[i].group].name, group))
			return i;
	return UINT16_MAX;
}

static void make_map(const struct core_config *old, const struct core_config *cfg, struct map *map)
{
	for (uint16_t g = 0; g < cfg->n_groups; g++)
		map->group[g] = restore_find_group(old, cfg->groups[g].name);
	for (uint16_t i = 0; i < cfg->n_resources; i++)
		map->resource[i] = find_resource(old, cfg->resources[i].name,
						 cfg->groups[cfg->resources[i].group].name);
	for (uint16_t m = 0; m < cfg->n_monitors; m++)
		map->monitor[m] = restore_find_monitor(old, cfg->monitors[m].name);
	for (uint16_t v = 0; v < cfg->n_volumes; v++)
		map->volume[v] = restore_find_volume(old, cfg->volumes[v].name, cfg->volumes[v].id);
}

/*
 * A resource that would be lost, or is something else then, must not run: nobody could stop it
 * any more. One that could not be stopped anyway is lost with consent (agent/api/config.c).
 */
static bool loses_something(const struct core *old, const struct core_config *cfg)
{
	for (uint16_t i = 0; i < old->cfg.n_resources; i++) {
		const struct core_resource_config *r = &old->cfg.resources[i];
		uint16_t now = find_resource(cfg, r->name, old->cfg.groups[r->group].name);

		if (now != UINT16_MAX && cfg->resources[now].address == r->address)
			continue;
		if (old->groups.entries[r->group].run || old->groups.resources[i].operation ||
		    (old->groups.resources[i].state != RESOURCE_OFFLINE &&
		     old->groups.resources[i].state != RESOURCE_STOP_FAILED))
			return true;
	}
	return false;
}

/* Rule G12: bits count from the first resource of the group. */
static void carry_stopped(const struct core *old, struct core *c, const struct map *map, uint16_t g)
{
	const struct group *now = &c->groups.entries[g];
	uint16_t then = map->group[g];

	memset(c->desired.groups[g].stopped, 0, sizeof c->desired.groups[g].stopped);
	for (uint16_t k = 0; k < now->n; k++) {
		uint16_t from = map->resource[now->first + k];

		row_set_stop(&c->desired.groups[g], k,
			     from != UINT16_MAX &&
				     row_stops(&old->desired.groups[then],
					       from - old->groups.entries[then].first));
	}
}

/* What was at the old index, to the new one; what is new stays as it is. */
static void carry(void *to, const void *from, size_t size, const uint16_t *map, uint16_t n)
{
	for (uint16_t i = 0; i < n; i++)
		if (map[i] != UINT16_MAX)
			memcpy((char *)to + i * size, (const char *)from + map[i] * size, size);
}

static void carry_groups(const struct core *old, struct core *c, const struct map *map)
{
	const struct core_config *cfg = &c->cfg;

	c->arbiter.probing.round.spoiled = true; /* its target may have another index now */
	carry(c->desired.groups, old->desired.groups, sizeof *c->desired.groups, map->group,
	      cfg->n_groups);
	for (uint16_t g = 0; g < cfg->n_groups; g++) {
		uint16_t first = c->groups.entries[g].first, n = c->groups.entries[g].n;

		if (map->group[g] == UINT16_MAX)
			continue;
		c->groups.entries[g] = old->groups.entries[map->group[g]];
		c->groups.entries[g].failed_by = 0; /* monitors may have other numbers */
		c->groups.entries[g].first = first;
		c->groups.entries[g].n = n;
		carry_stopped(old, c, map, g);
	}
	carry(c->groups.resources, old->groups.resources, sizeof *c->groups.resources,
	      map->resource, cfg->n_resources);
	/* perhaps by another program now: what did not stop is told again at once */
	for (uint16_t i = 0; i < cfg->n_resources; i++)
		if (c->groups.resources[i].state == RESOURCE_STOP_FAILED)
			c->groups.resources[i].deadline = c->now;
	carry(c->desired.monitors, old->desired.monitors, sizeof *c->desired.monitors, map->monitor,
	      cfg->n_monitors);
	carry(c->monitors.entries, old->monitors.entries, sizeof *c->monitors.entries, map->monitor,
	      cfg->n_monitors);
	/* they begin anew; until they say otherwise, what they found is so */
	for (uint16_t m = 0; m < cfg->n_monitors; m++) {
		c->monitors.entries[m].untried |= map->monitor[m] == UINT16_MAX;
		c->monitors.entries[m].run = c->monitors.entries[m].failing =
			c->monitors.entries[m].said = c->monitors.entries[m].due = false;
	}
}

/* What was known of a copy that this node has no more, or has got, is not known of another one. And
 * who has gone from here is not heard any more (rule U17). */
static void carry_copies(const struct core *old, struct core *c, uint16_t was, uint16_t v)
{
	node_mask copies = c->cfg.volumes[v].copies, before = old->cfg.volumes[was].copies;
	struct copy *k = &c->replicas.entries[v];

	if ((copies ^ before) & node_bit(c->self)) {
		*k = (struct copy){.doubt = k->doubt, .clearance.number = k->clearance.number};
		return;
	}
	k->report.connected &= copies;
	k->report.in_sync &= copies;
	k->report.promoted &= copies;
	k->before &= copies;
	k->missing &= copies;
	k->fell &= copies;
}

/* The kernel is told anew, by other indexes. */
static void carry_volumes(const struct core *old, struct core *c, const struct map *map)
{
	uint16_t n = c->cfg.n_volumes;

	carry(c->desired.volumes, old->desired.volumes, sizeof *c->desired.volumes, map->volume, n);
	carry(c->replicas.entries, old->replicas.entries, sizeof *c->replicas.entries, map->volume,
	      n);
	for (uint16_t v = 0; v < n; v++) {
		c->replicas.entries[v].told = false;
		if (map->volume[v] == UINT16_MAX)
			restore_take_out(c, v);
		else
			carry_copies(old, c, map->volume[v], v);
	}
	for (uint16_t v = 0; v < old->cfg.n_volumes; v++) {
		const struct core_volume_config *was = &old->cfg.volumes[v];
		struct volume_row row = {.id = was->id, .intent = old->desired.volumes[v]};

		memcpy(row.name, was->name, NAME_SIZE);
		if (!old->replicas.entries[v].doubt &&
		    restore_find_volume(&c->cfg, was->name, was->id) == UINT16_MAX)
			restore_put_away(c, &row);
	}
}

/* What is new has never run here; what peers say of it is not known yet, and blocks takeovers. */
static void carry_peer(const struct core *old, struct core *c, const struct map *map, uint8_t n)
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
	carry(p->groups, from->groups, sizeof *p->groups, map->group, cfg->n_groups);
	carry(p->resources, from->resources, sizeof *p->resources, map->resource, cfg->n_resources);
	carry(p->monitors, from->monitors, sizeof *p->monitors, map->monitor, cfg->n_monitors);
	carry(p->volumes, from->volumes, sizeof *p->volumes, map->volume, cfg->n_volumes);
	for (uint16_t v = 0; v < cfg->n_volumes; v++)
		if (map->volume[v] != UINT16_MAX &&
		    ((cfg->volumes[v].copies ^ old->cfg.volumes[map->volume[v]].copies) &
		     node_bit(n)))
			p->volumes[v] = (struct volume_actual){.word = p->volumes[v].word};
	p->actual_stale = true;
	p->config_differs = p->verified && p->head.config_hash != cfg->config_hash;
	p->objects_differ = p->verified && p->head.objects_hash != cfg->objects_hash;
	p->config_since = p->objects_differ_since = c->now;
}

/* Commands in hand name objects by index. */
static void carry_requests(const struct core *old, struct core *c, const struct map *map)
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

/* What is counted by index starts as in a new core. */
static void reset_objects(struct core *c)
{
	memset(c->desired.groups, 0, sizeof c->desired.groups);
	memset(c->groups.entries, 0, sizeof c->groups.entries);
	memset(c->groups.resources, 0, sizeof c->groups.resources);
	memset(c->desired.monitors, 0, sizeof c->desired.monitors);
	memset(c->monitors.entries, 0, sizeof c->monitors.entries);
	memset(c->desired.volumes, 0, sizeof c->desired.volumes);
	memset(c->replicas.entries, 0, sizeof c->replicas.entries);
	restore_defaults(c);
	group_init(c, NULL);
}

static void carry_over(const struct core *old, struct core *c, const struct map *map)
{
	core_identify(c);
	reset_objects(c);
	carry_groups(old, c, map);
	carry_volumes(old, c, map);
	team_find(c);
	carry_requests(old, c, map);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		carry_peer(old, c, map, n);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		bool had = old->cfg.nodes[n].n_fence_levels, has = c->cfg.nodes[n].n_fence_levels;

		if (had != has && n != c->self) /* what was checked were other devices */
			c->peers[c->self].fences[n].check =
				has ? FENCE_CHECK_UNKNOWN : FENCE_CHECK_NONE;
	}
	fence_reset_verification(c);
	if (c->reconfig.ready_hash == c->cfg.config_hash)
		operate_config_ready(c, &(struct core_event){0});
	own(c)->intent_digest = intent_digest(c);
	own(c)->durable_digest = c->persist.digest =
		0; /* of these indexes nothing was ever written */
	own(c)->actual_digest = actual_digest(c, &c->peers[c->self]);
	todo(c, TODO_PLACE | TODO_GROUPS | TODO_MONITORS | TODO_PERSIST);
	todo(c, TODO_SEND);
	memset(&c->heartbeat.out, 0, sizeof c->heartbeat.out);
}

int core_regroups(const struct core *c, const struct core_config *config)
{
	int r = same_nodes(&c->cfg, config) ? 0 : regroup_judge(c, config);

	return r > 0 && !place_are_out(c, regroup_removes(c, config)) ? -EADDRINUSE : r;
}

int core_reconfigure(const struct core *old, const struct core_config *config, struct core **ret)
{
	_cleanup_free_ struct core *c = NULL;
	_cleanup_free_ struct map *map = NULL;
	int r = core_config_validate(config);
	bool regroups;

	if (r < 0)
		return r;
	regroups = !same_nodes(&old->cfg, config);
	r = regroups ? core_regroups(old, config) : 0;
	if (r < 0)
		return r;
	/* nothing that runs may be lost, and the others have to know of a change of nodes */
	if (loses_something(old, config) ||
	    (regroups && own(old)->installed.epoch && !old->desired.cluster.regroups))
		return -EBUSY;
	c = malloc(sizeof *c);
	map = calloc(1, sizeof *map);
	if (!c || !map)
		return -ENOMEM;
	make_map(&old->cfg, config, map);
	*c = *old;
	c->cfg = *config;
	if (regroups)
		regroup_carry(old, c);
	carry_over(old, c, map);
	site_reconfigured(c, &old->cfg);
	*ret = TAKE_PTR(c);
	return 0;
}
