/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Powers on an unreachable node that has lost power and is needed (docs/design/fencing.md, X15). A
 * node is needed if a group can run nowhere else, for example because only that node has the newest
 * data. Also completes a reboot whose executor was lost (X7c).
 */
#include "agent/core/state.h"
#include "lib/util/backoff.h"

/* Whether `node` may have the newest data of all volumes of the group, as far as is known. */
static bool may_have_newest_data(const struct core *c, uint16_t group, unsigned int node)
{
	for (unsigned int v = 0; v < c->cfg.n_volumes; v++) {
		const struct core_volume_config *cfg = &c->cfg.volumes[v];

		if (cfg->resource == UINT16_MAX || c->cfg.resources[cfg->resource].group != group)
			continue;
		if (!node_mask_has(cfg->replica_nodes, node) ||
		    (!replicas_record_maybe_stale(c, v) &&
		     !node_mask_has(c->desired.volumes[v].up_to_date, node)))
			return false;
	}
	return true;
}

static bool any_node_can_run_group(const struct core *c, uint16_t group, node_mask nodes)
{
	unsigned int n;

	node_mask_for_each (n, nodes) {
		if (placement_group_lists_node(c, group, n) && !node_is_out_of_service(c, n) &&
		    replicas_up_to_date_on(c, group, n))
			return true;
	}
	return false;
}

/*
 * Returns a group that should be online and can run on `node`, but not on any node in `present`.
 * Returns UINT16_MAX if there is no such group.
 */
static uint16_t find_group_needing_node(const struct core *c, unsigned int node, node_mask present)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		if (c->desired.groups[g].target_state == TARGET_ONLINE &&
		    !group_has_maintenance_flag(c, g) && placement_group_lists_node(c, g, node) &&
		    site_group_may_start(c, g) && may_have_newest_data(c, g, node) &&
		    !any_node_can_run_group(c, g, present))
			return g;
	}
	return UINT16_MAX;
}

/*
 * Whether a member reports `node` as confirmed off by an administrator and not by the cluster
 * (X12).
 */
static bool was_powered_off_by_admin(const struct core *c, unsigned int node, node_mask present)
{
	unsigned int n;

	node_mask_for_each (n, present & ~node_bit(c->self)) {
		const struct fence_target_record *record = &c->peers[n].fences[node];

		if (record->state == FENCE_CONFIRMED && record->executor == NODE_NONE)
			return true;
	}
	return node_mask_has(c->quorum.admin_confirmed, node);
}

static bool may_power_on_node(const struct core *c, unsigned int node, node_mask present)
{
	const struct core_node_config *cfg = &c->cfg.nodes[node];

	return !c->peers[node].reachable && !c->peers[node].left_incarnation &&
	       c->cfg.fence_reboot && cfg->n_fence_levels && !(cfg->storage_levels & 1) &&
	       !was_powered_off_by_admin(c, node, present) && !node_is_out_of_service(c, node);
}

/* Whether the target is being powered off or on. */
static bool is_fence_job_busy(const struct fence_job *job)
{
	return job->on_operation || (job->state != FENCE_IDLE && job->state != FENCE_CONFIRMED);
}

static void power_on_if_off(struct core *c, uint8_t node)
{
	struct core_action *a = core_emit_action(c, CORE_ACTION_FENCE);

	a->fence.target = node;
	a->fence.level = 0;
	a->fence.command = FENCE_COMMAND_ON_IF_OFF;
}

static void power_on_if_off_when_due(struct core *c, uint8_t node, uint16_t group)
{
	struct fence_job *job = &c->fencing.jobs[node];
	uint64_t first_us = c->cfg.fence_retry_wait_us;

	if (!job->power_check_at.us) {
		job->power_check_at = c->now;
		job->power_check_interval_us = first_us;
		core_log_group(c, EVENT_NODE_NEEDED, group, node, c->peers[node].silence_us);
	}
	if (!ha_time_reached(job->power_check_at, c->now))
		return;
	job->power_check_at = ha_time_add(c->now, job->power_check_interval_us);
	job->power_check_interval_us =
		backoff_delay_us(1, job->power_check_interval_us, 10 * first_us);
	if (is_fence_job_busy(job))
		return;
	power_on_if_off(c, node);
}

void power_on_needed_nodes(struct core *c, node_mask nodes)
{
	node_mask absent = votes_all_nodes(c) & ~nodes;

	if (!nodes || !local_hb(c)->startup_done || core_in_maintenance_mode(c))
		absent = 0;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		uint16_t group = node_mask_has(absent, n) && may_power_on_node(c, n, nodes)
					 ? find_group_needing_node(c, n, nodes)
					 : UINT16_MAX;

		if (group == UINT16_MAX)
			c->fencing.jobs[n].power_check_at = HA_TIME_ZERO;
		else
			power_on_if_off_when_due(c, n, group);
	}
}

void power_on_after_interrupted_reboot(struct core *c, uint8_t target, bool requested)
{
	struct fence_job *job = &c->fencing.jobs[target];
	uint64_t wait_us = c->cfg.nodes[target].fence_timeout_us[0] + local_hb(c)->timeout_us;
	node_mask present = local_hb(c)->proposed;

	if (requested || (job->request_settles_at.us && is_fence_job_busy(job)))
		job->request_settles_at = ha_time_add(c->now, wait_us);
	if (!job->request_settles_at.us || !ha_time_reached(job->request_settles_at, c->now))
		return;
	/* Read only once: a node without quorum does not learn of later administrator commands. */
	job->request_settles_at = HA_TIME_ZERO;
	if (!present || votes_is_quorate(c, present) || core_in_maintenance_mode(c) ||
	    !may_power_on_node(c, target, votes_all_nodes(c)))
		return;
	core_log(c, EVENT_FENCE_INTERRUPTED, target, c->peers[target].silence_us);
	power_on_if_off(c, target);
}
