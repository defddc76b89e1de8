/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The configuration of a core in a trace (docs/trace.md). */
#include "agent/trace/format.h"

#include <string.h>

static void code_name(struct codec *c, char name[NAME_SIZE])
{
	uint8_t n = (uint8_t)strnlen(name, NAME_SIZE - 1);

	codec_u8(c, &n);
	if (n >= NAME_SIZE) {
		c->bad = true;
		n = 0;
	}
	if (c->reads)
		memset(name, 0, NAME_SIZE);
	codec_bytes(c, (uint8_t *)name, n);
}

/* After a count that is over its limit nothing behind it means anything. */
static uint16_t count(struct codec *c, uint16_t n, uint16_t limit)
{
	c->bad = c->bad || n > limit;
	return c->bad ? 0 : n;
}

static void code_list(struct codec *c, uint16_t *list, uint8_t *n, uint8_t limit)
{
	codec_u8(c, n);
	for (uint16_t i = 0; i < count(c, *n, limit); i++)
		codec_u16(c, &list[i]);
}

static void code_head(struct codec *c, struct core_config *config)
{
	codec_u8(c, &config->n_nodes);
	codec_u8(c, &config->self);
	codec_u8(c, &config->n_links);
	codec_u16(c, &config->n_groups);
	codec_u16(c, &config->n_resources);
	codec_u16(c, &config->n_monitors);
	codec_u8(c, &config->n_exclusions);
	codec_u8(c, &config->n_volumes);
	codec_u8(c, &config->takeover);
	codec_bool(c, &config->arbiter);
	codec_bool(c, &config->site);
	codec_bool(c, &config->site_odd);
	(void)count(c, config->n_nodes, NODES_MAX);
	(void)count(c, config->n_groups, GROUPS_MAX);
	(void)count(c, config->n_resources, RESOURCES_MAX);
	(void)count(c, config->n_monitors, MONITORS_MAX);
	(void)count(c, config->n_exclusions, EXCLUSIONS_MAX);
	(void)count(c, config->n_volumes, VOLUMES_MAX);
}

static void code_numbers(struct codec *c, struct core_config *config)
{
	uint64_t *us[] = {
		&config->config_hash,	     &config->safety_hash,	 &config->objects_hash,
		&config->config_generation,  &config->interval_us,	 &config->timeout_us,
		&config->lease_us,	     &config->lease_margin_us,	 &config->startup_wait_us,
		&config->request_timeout_us, &config->flap_window_us,	 &config->quarantine_us,
		&config->quarantine_max_us,  &config->failure_expiry_us, &config->stall_timeout_us,
		&config->disk_timeout_us,    &config->site_lease_us,	 &config->site_margin_us,
		&config->site_failover_us,   &config->site_wait_us,	 &config->lull_us,
	};

	for (size_t i = 0; i < sizeof us / sizeof us[0]; i++)
		codec_u64(c, us[i]);
	codec_u32(c, &config->drift_ppm);
	codec_u32(c, &config->late_percent);
	codec_u32(c, &config->flap_limit);
	codec_bool(c, &config->kernel);
	codec_bool(c, &config->probes);
	codec_bool(c, &config->fence_tie);
	codec_bool(c, &config->fence_reboot);
	codec_u8(c, &config->fence_retries);
	codec_u8(c, &config->quorum_loss);
	codec_u64(c, &config->fence_retry_wait_us);
	codec_u64(c, &config->fence_priority_us);
}

static void code_node(struct codec *c, struct core_node_config *n)
{
	code_name(c, n->name);
	codec_u32(c, &n->votes);
	codec_bool(c, &n->hosts);
	codec_bool(c, &n->removed);
	codec_u64(c, &n->fence_delay_us);
	codec_u8(c, &n->n_fence_levels);
	codec_u8(c, &n->storage_levels);
	for (size_t i = 0; i < count(c, n->n_fence_levels, FENCE_LEVELS_MAX); i++)
		codec_u64(c, &n->fence_timeout_us[i]);
}

static void code_group(struct codec *c, struct core_group_config *g)
{
	code_name(c, g->name);
	codec_bool(c, &g->site);
	codec_bool(c, &g->autostart);
	codec_bool(c, &g->failover_manual);
	codec_bool(c, &g->failback);
	codec_u8(c, &g->failover_limit);
	codec_u64(c, &g->failover_window_us);
	codec_u8(c, &g->n_nodes);
	codec_bytes(c, g->nodes, count(c, g->n_nodes, NODES_MAX));
	code_list(c, g->start_after, &g->n_start_after, GROUP_WAITS_MAX);
	code_list(c, g->stop_after, &g->n_stop_after, GROUP_WAITS_MAX);
	codec_bool(c, &g->start_same_node);
	codec_bool(c, &g->start_wait_continue);
	codec_u8(c, &g->stop_wait_when);
	codec_u64(c, &g->start_wait_us);
	codec_u64(c, &g->stop_wait_us);
}

static void code_resource(struct codec *c, struct core_resource_config *r, bool *leftover)
{
	code_name(c, r->name);
	codec_u16(c, &r->group);
	codec_bool(c, &r->address);
	codec_u8(c, &r->start_retries);
	codec_u8(c, &r->stop_retries);
	codec_u8(c, &r->failovers);
	codec_u8(c, &r->start_final);
	codec_u8(c, &r->stop_final);
	codec_bool(c, &r->final_alone);
	code_list(c, r->deps, &r->n_deps, DEPS_MAX);
	codec_u64(c, &r->start_timeout_us);
	codec_u64(c, &r->stop_timeout_us);
	codec_bool(c, leftover);
}

static void code_monitor(struct codec *c, struct core_monitor_config *m)
{
	code_name(c, m->name);
	codec_u32(c, &m->nodes);
	codec_u16(c, &m->active_group);
	codec_u16(c, &m->active_resource);
	codec_u8(c, &m->recovery);
	codec_u16(c, &m->target);
	codec_u8(c, &m->restarts);
	codec_u8(c, &m->failovers);
	codec_u8(c, &m->final);
	codec_bool(c, &m->final_alone);
	codec_bool(c, &m->critical);
	codec_u8(c, &m->gate);
	codec_u16(c, &m->gated);
	codec_u64(c, &m->lag_us);
	codec_u8(c, &m->scripts);
	codec_u64(c, &m->script_timeout_us);
}

static void code_exclusion(struct codec *c, struct core_exclusion_config *e)
{
	codec_bool(c, &e->absolute);
	codec_bytes(c, e->groups, sizeof e->groups);
}

static void code_volume(struct codec *c, struct core_volume_config *v)
{
	code_name(c, v->name);
	codec_u32(c, &v->copies);
	codec_u16(c, &v->resource);
	codec_bool(c, &v->paired);
	codec_bool(c, &v->database);
	codec_u32(c, &v->id);
}

void trace_code_config(struct codec *c, struct core_config *config, bool *leftovers,
		       struct hb_limits *ret_limits)
{
	code_head(c, config);
	if (c->bad)
		return;
	code_numbers(c, config);
	for (uint8_t i = 0; i < config->n_nodes; i++)
		code_node(c, &config->nodes[i]);
	for (uint16_t i = 0; i < config->n_groups; i++)
		code_group(c, &config->groups[i]);
	for (uint16_t i = 0; i < config->n_resources; i++)
		code_resource(c, &config->resources[i], &leftovers[i]);
	for (uint16_t i = 0; i < config->n_monitors; i++)
		code_monitor(c, &config->monitors[i]);
	for (uint8_t i = 0; i < config->n_exclusions; i++)
		code_exclusion(c, &config->exclusions[i]);
	for (uint8_t i = 0; i < config->n_volumes; i++)
		code_volume(c, &config->volumes[i]);
	*ret_limits = (struct hb_limits){
		.n_nodes = config->n_nodes,
		.n_groups = config->n_groups,
		.n_resources = config->n_resources,
		.n_monitors = config->n_monitors,
		.n_volumes = config->n_volumes,
		.objects_hash = config->objects_hash,
	};
}
