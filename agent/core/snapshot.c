/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Exports what a core knows about each node, and creates the cores of a simulation from that (G96).
 * Records are always copied whole, so a new field in a record needs no code here.
 */
#include "agent/core/state.h"
#include "include/predict.h"

#include <errno.h>

bool core_get_report(const struct core *c, uint8_t node, struct heartbeat *ret)
{
	const struct peer *p = &c->peers[node];
	struct heartbeat_header *h = &ret->header;
	unsigned int n;

	*ret = (struct heartbeat){.header = {.node = node,
					     .n_peers = c->cfg.n_nodes,
					     .objects_hash = c->cfg.objects_hash,
					     .installed = local_hb(c)->installed,
					     .cluster = c->desired.cluster,
					     .ratio_left_us = timeout_ratio_remaining_us(c, c->now),
					     .incarnation = p->header.incarnation,
					     .mode = p->header.mode,
					     .qdisk_ok = p->header.qdisk_ok,
					     .macs = p->header.macs}};
	h->peer[node].age_us = connectivity_pack(connectivity_get_report(c, node));
	/* A simulation applies no configuration, and has no other site. */
	h->cluster.config_generation = h->cluster.config_hash = 0;
	h->cluster.changes_members = h->cluster.changes_takeover = false;
	h->cluster.site = site_lease_is_valid(c) ? SITE_ACTIVE : SITE_PASSIVE;
	node_mask_for_each (n, votes_all_nodes(c))
		h->released |= down_all_confirmed(c, node_bit(n)) ? node_bit(n) : 0;
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (c->desired.groups[g].leak_on) /* The node must not be simulated as off (Q7). */
			h->released &= ~node_bit(record_get_leak_node(&c->desired.groups[g]));
	if (connectivity_lacks_lease(c, node))
		h->mode =
			NODE_MODE_STOPPING; /* It can neither run groups nor grant leases (L21). */
	heartbeat_attach_records(c, node, ret);
	return is_self(c, node) || p->reachable;
}

/* Passes the desired records through the format of the state file, which has their names (P5). */
static int load_desired_records(struct core *c, const struct cluster_snapshot *s)
{
	const struct heartbeat_records *records = &s->records[s->config.self];
	_cleanup_free_ struct durable_state *durable = malloc(sizeof *durable);
	_cleanup_free_ struct core *source = NULL;
	int r = durable ? core_new(&s->config, NULL, NULL, c->now, &source) : -ENOMEM;

	if (r < 0)
		return r;
	memcpy(source->desired.groups, records->desired_groups, sizeof c->desired.groups);
	memcpy(source->desired.nodes, records->desired_nodes, sizeof c->desired.nodes);
	memcpy(source->desired.monitors, records->desired_monitors, sizeof c->desired.monitors);
	memcpy(source->desired.volumes, records->desired_volumes, sizeof c->desired.volumes);
	memset(&source->replicas, 0, sizeof source->replicas); /* Export stale records too. */
	source->desired.cluster = s->headers[s->config.self].cluster;
	core_get_durable_state(source, durable);
	durable->ratio_left_us = s->headers[s->config.self].ratio_left_us;
	restore_merge_peer_state(c, durable);
	return 0;
}

/* An object that is new in the simulated configuration is stopped, and has usable replicas. */
static void load_observed_records(struct core *c, const struct core_config *from,
				  const struct heartbeat_records *records)
{
	struct peer *p = &c->peers[c->self];
	struct index_map map;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		p->groups[g].state = GROUP_OFFLINE;
	for (uint16_t i = 0; i < c->cfg.n_resources; i++)
		p->resources[i].state = RESOURCE_OFFLINE;
	for (uint16_t v = 0; v < c->cfg.n_volumes; v++)
		p->volumes[v].replica_state = REPLICA_CONSISTENT;
	index_map_build(from, &c->cfg, &map);
	remap_array(p->groups, records->observed_groups, sizeof *p->groups, map.group,
		    c->cfg.n_groups);
	remap_array(p->resources, records->observed_resources, sizeof *p->resources, map.resource,
		    c->cfg.n_resources);
	remap_array(p->monitors, records->observed_monitors, sizeof *p->monitors, map.monitor,
		    c->cfg.n_monitors);
	remap_array(p->volumes, records->observed_volumes, sizeof *p->volumes, map.volume,
		    c->cfg.n_volumes);
}

/* A start or stop that is in progress is simulated from its beginning. */
static void resume_group(struct core *c, uint16_t group)
{
	struct group_observed *observed = &c->peers[c->self].groups[group];
	struct group_desired *record = &c->desired.groups[group];
	struct group *g = &c->groups.entries[group];

	record->version = (struct record_version){local_hb(c)->promised, 1};
	g->state = observed->state == GROUP_PARKED ? (uint8_t)GROUP_ONLINE : observed->state;
	g->run = g->state == GROUP_ONLINE || g->state == GROUP_STARTING;
	g->failed_attempt = observed->failed_attempt;
	g->unmet_prereq = observed->unmet_prereq;
	g->cause = record->cause;
	g->last_request = record->request;
	g->tried_attempt = record->attempt;
	if (!placement_has_failed_probe(c, group))
		observed->unmanaged = UNMANAGED_NONE;
	for (uint16_t i = g->first; g->state != GROUP_OFFLINE && i < g->first + g->n; i++) {
		const struct resource_observed *r = &c->peers[c->self].resources[i];

		c->groups.resources[i].failures = r->failures;
		c->groups.resources[i].leak = observed->leak;
		if (r->state != RESOURCE_STARTING && r->state != RESOURCE_STANDBY)
			c->groups.resources[i].state =
				r->state == RESOURCE_STOPPING ? (uint8_t)RESOURCE_ONLINE : r->state;
	}
}

static void resume_local_objects(struct core *c)
{
	const struct peer *p = &c->peers[c->self];

	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		resume_group(c, g);
	/* A monitor continues its recovery with the step that the real node would take next. */
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++) {
		struct monitor *m = &c->monitors.entries[i];

		if (p->monitors[i].status == MONITOR_ERROR)
			m->result = MONITOR_ERROR;
		m->restarts = p->monitors[i].restarts;
		m->failovers = p->monitors[i].failovers;
		m->final = p->monitors[i].final;
	}
	for (uint16_t v = 0; v < c->cfg.n_volumes; v++) {
		c->cfg.volumes[v].paired &= c->desired.cluster.site != SITE_ACTIVE;
		if (p->volumes[v].maybe_stale == MAYBE_STALE_NO)
			c->replicas.entries[v].maybe_stale_before = 0;
	}
}

/* Loads what node `self` of the snapshot knows about the others. Returns the renumbered view. */
static struct view load_peers(struct core *c, const struct cluster_snapshot *s, uint8_t self)
{
	const struct heartbeat_header *cluster = &s->headers[s->config.self];
	struct view view = {cluster->installed.epoch, 0, NODE_NONE};

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		uint8_t old = restore_find_node(&s->config, c->cfg.nodes[n].name);
		uint8_t check = old == NODE_NONE ? 0 : s->records[self].fences[old].check;
		bool fails = check == FENCE_CHECK_UNKNOWN || check == FENCE_CHECK_ERROR;

		c->peers[n].grant_expiry = c->now; /* No earlier grants are outstanding. */
		c->fencing.jobs[n].unverified = fails ? UINT8_MAX : 0;
		if (c->cfg.nodes[c->self].keyless)
			c->peers[c->self].fences[n].check = FENCE_CHECK_NONE;
		if (c->peers[c->self].fences[n].check != FENCE_CHECK_NONE)
			c->peers[c->self].fences[n].check = check ?: FENCE_CHECK_NORMAL;
		/*
		 * No node boots in a simulation. With the present time, the confirmation would be
		 * older than the first heartbeats of the members, and would not count (Q4).
		 */
		if (node_mask_has(cluster->released & ~s->up, old))
			down_record_node_off(c, n, 1, HA_TIME_NEVER);
		if (!node_mask_has(cluster->installed.members & s->up, old))
			continue;
		c->peers[n].member_incarnation = s->headers[old].incarnation;
		if (!view.members || old == cluster->installed.coordinator)
			view.coordinator = n;
		view.members |= node_bit(n);
	}
	return view;
}

/* A node outside the view stays outside, as if its cluster service were stopped. */
static void join_view(struct core *c, struct view view)
{
	local_hb(c)->promised = c->membership.highest_epoch = view.epoch;
	c->persist.epoch_reserve = view.epoch + EPOCH_BLOCK;
	c->node.incarnation_stored = local_hb(c)->startup_done = true;
	/* New versions and request IDs must differ from those in the loaded records. */
	c->desired.version_counter = c->requests.last_number = UINT32_MAX / 2;
	c->lease.longest_us = c->persist.lease_max_us =
		c->cfg.lease_us * (c->desired.cluster.ratio ?: 1);
	timeout_ratio_apply(c);
	local_hb(c)->mode = NODE_MODE_STOPPED;
	if (!node_mask_has(view.members, c->self))
		return;
	local_hb(c)->mode = NODE_MODE_ONLINE;
	local_hb(c)->installed = local_hb(c)->accepted = view;
	c->quorum.has_had_view = true;
	local_hb(c)->proposed = view.members;
	c->quorum.synced_peers = votes_all_nodes(c) & ~node_bit(c->self);
	c->membership.installed_at = c->membership.proposed_since = c->now;
	/*
	 * Treat the start like the end of a stall, since no heartbeat has been read yet. In a
	 * two-node cluster, this keeps a node from fencing its healthy peer before their first
	 * contact (X3).
	 */
	c->node.gap_end = c->now;
	c->lease.valid = true;
	c->lease.number++;
	local_hb(c)->lease_epoch = view.epoch;
	c->lease.until = ha_time_add(c->now, local_hb(c)->lease_us);
	c->lease.grants_after = HA_TIME_ZERO;
}

int core_new_simulated(const struct core_config *config, const struct cluster_snapshot *s,
		       ha_time now, struct core **ret)
{
	_cleanup_free_ struct core *c = NULL;
	int r = core_new(config, NULL, NULL, now, &c);

	if (r >= 0)
		r = load_desired_records(c, s);
	if (r < 0)
		return r;
	uint8_t self = restore_find_node(&s->config, config->nodes[config->self].name);
	if (!node_mask_has(s->up, self))
		return -ENOENT;
	c->simulated = true;
	/* A simulated witness is honest and has the records, so it needs no snapshots. */
	c->membership.keyless = 0;
	c->cfg.offload_interval_us = c->cfg.site_lease_us = 0;
	c->node.leave_requested = s->headers[self].mode == NODE_MODE_STOPPING;
	local_hb(c)->incarnation = c->node.first_incarnation = s->headers[self].incarnation;
	local_hb(c)->macs = s->headers[self].macs;
	join_view(c, load_peers(c, s, self));
	load_observed_records(c, &s->config, &s->records[self]);
	resume_local_objects(c);
	local_hb(c)->desired_digest = local_hb(c)->durable_digest = c->persist.digest =
		records_desired_digest(c);
	core_clear_pending(c, TODO_PERSIST);
	*ret = TAKE_PTR(c);
	return 0;
}
