/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Switching on a silent node that has lost its power and is needed (docs/fencing.md, rule X15):
 * without it something that is wanted runs nowhere, say because only it has the newest data.
 */
#include "core/internal.h"
#include "util/backoff.h"

/* By all that is known `node` has the newest data of all volumes of the group. */
static bool may_have_data(const struct core *c, uint16_t group, unsigned int node)
{
	for (unsigned int v = 0; v < c->cfg.n_volumes; v++) {
		const struct core_volume_config *cfg = &c->cfg.volumes[v];

		if (cfg->resource == UINT16_MAX || c->cfg.resources[cfg->resource].group != group)
			continue;
		if (!node_mask_has(cfg->copies, node) ||
		    (!copies_in_doubt(c, v) && !node_mask_has(c->desired.volumes[v].current, node)))
			return false;
	}
	return true;
}

static bool can_serve(const struct core *c, uint16_t group, node_mask nodes)
{
	unsigned int n;

	node_mask_for_each (n, nodes) {
		if (place_listed(c, group, n) && copies_complete(c, group, n))
			return true;
	}
	return false;
}

/* A group that is wanted, and could run on `node` and on none of `here`; UINT16_MAX. */
static uint16_t needed_for(const struct core *c, unsigned int node, node_mask here)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		if (c->desired.groups[g].wanted == WANTED_ONLINE && place_listed(c, g, node) &&
		    site_may_start(c, g) && may_have_data(c, g, node) && !can_serve(c, g, here))
			return g;
	}
	return UINT16_MAX;
}

/* Some member has `node` confirmed off, and not by an order of the cluster: by a person's (X12). */
static bool by_person(const struct core *c, unsigned int node, node_mask here)
{
	unsigned int n;

	node_mask_for_each (n, here & ~node_bit(c->self)) {
		const struct fence_row *row = &c->peers[n].fences[node];

		if (row->state == FENCE_CONFIRMED && row->by == NODE_NONE)
			return true;
	}
	return node_mask_has(c->quorum.admin_confirmed, node);
}

static bool may_be_switched_on(const struct core *c, unsigned int node, node_mask here)
{
	const struct core_node_config *cfg = &c->cfg.nodes[node];

	return !c->peers[node].heard && !c->peers[node].left_incarnation && c->cfg.fence_reboot &&
	       cfg->n_fence_levels && !(cfg->storage_levels & 1) && !by_person(c, node, here);
}

/* The target is being switched off or on. */
static bool is_busy(const struct fence_job *job)
{
	return job->on_operation || (job->state != FENCE_IDLE && job->state != FENCE_CONFIRMED);
}

static void look(struct core *c, uint8_t node, uint16_t group)
{
	struct fence_job *job = &c->fencing.jobs[node];
	uint64_t first_us = c->cfg.fence_retry_wait_us;
	struct core_action *a;

	if (!job->look_at.us) {
		job->look_at = c->now;
		job->look_us = first_us;
		group_say(c, EVENT_NODE_NEEDED, group, node, c->peers[node].silence_us);
	}
	if (!ha_time_reached(job->look_at, c->now))
		return;
	job->look_at = ha_time_add(c->now, job->look_us);
	job->look_us = backoff_delay_us(1, job->look_us, 10 * first_us);
	if (is_busy(job))
		return;
	a = core_act(c, CORE_ACTION_FENCE);
	a->fence.target = node;
	a->fence.level = 0;
	a->fence.order = FENCE_ORDER_LOOK;
}

void rouse_step(struct core *c, node_mask nodes)
{
	node_mask absent = core_all(c) & ~nodes;

	if (!nodes || !own(c)->warm || core_suspended(c))
		absent = 0;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		uint16_t group = node_mask_has(absent, n) && may_be_switched_on(c, n, nodes)
					 ? needed_for(c, n, nodes)
					 : UINT16_MAX;

		if (group == UINT16_MAX)
			c->fencing.jobs[n].look_at = HA_TIME_ZERO;
		else
			look(c, n, group);
	}
}
