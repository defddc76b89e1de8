/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Creates a core from a snapshot of a running cluster, so that `holdfast simulate` can ask the real
 * decision code what it would do. No rule is bypassed: this file only sets what the nodes report
 * about themselves.
 */
#include "agent/core/state.h"

#define SIM_INCARNATION 1

static void load_desired_records(struct core *c, const struct core_sim_state *snapshot)
{
	struct record_version version = {.epoch = snapshot->view.epoch, .counter = 1};

	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		c->desired.groups[g] = snapshot->desired_groups[g];
		c->desired.groups[g].version = version;
	}
	for (uint16_t m = 0; m < c->cfg.n_monitors; m++) {
		c->desired.monitors[m] = snapshot->desired_monitors[m];
		if (snapshot->desired_monitors[m].suspended ||
		    snapshot->desired_monitors[m].failing)
			c->desired.monitors[m].version = version;
	}
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		c->desired.nodes[n].standby = node_mask_has(snapshot->standby, n);
		c->desired.nodes[n].maintenance = node_mask_has(snapshot->maintenance, n);
	}
	c->desired.cluster = snapshot->cluster;
	c->desired.cluster.version = version;
	c->desired.version_counter = 1;
	c->desired.recommitted = true;
}

static void load_local_group_states(struct core *c, const struct core_sim_state *snapshot)
{
	for (uint16_t i = 0; i < c->cfg.n_resources; i++)
		c->groups.resources[i].state = snapshot->resource_states[c->self][i];
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		const struct group_observed *a = &snapshot->observed_groups[c->self][g];

		c->groups.entries[g].state = a->state;
		c->groups.entries[g].run = a->state == GROUP_ONLINE || a->state == GROUP_STARTING;
		c->groups.entries[g].failed_attempt = a->failed_attempt;
		c->groups.entries[g].unmet_prereq = a->unmet_prereq;
		c->groups.entries[g].cause = snapshot->desired_groups[g].cause;
	}
}

/* A failing monitor continues its recovery with the step that the real node would take next. */
static void load_failing_monitors(struct core *c, const struct core_sim_state *snapshot)
{
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++) {
		const struct monitor_observed *observed = &snapshot->observed_monitors[c->self][i];
		struct monitor *m = &c->monitors.entries[i];

		if (observed->status != MONITOR_ERROR)
			continue;
		m->result = MONITOR_ERROR;
		m->restarts = observed->restarts;
		m->failovers = observed->failovers;
		m->final = observed->final;
	}
}

static void load_view_and_lease(struct core *c, const struct core_sim_state *snapshot)
{
	if (!node_mask_has(snapshot->view.members, c->self))
		return;
	local_hb(c)->installed = local_hb(c)->accepted = snapshot->view;
	local_hb(c)->proposed = snapshot->view.members;
	c->quorum.synced_peers = snapshot->view.members & ~node_bit(c->self);
	c->membership.installed_at = c->membership.proposed_since = c->now;
	/*
	 * Treat the start like the end of a stall, since no heartbeat has been read yet. In a
	 * two-node cluster, this keeps a node from fencing its healthy peer before their first
	 * contact (X3).
	 */
	c->node.gap_end = c->now;
	c->lease.valid = true;
	c->lease.number++;
	local_hb(c)->lease_epoch = snapshot->view.epoch;
	c->lease.until = ha_time_add(c->now, local_hb(c)->lease_us);
	c->lease.grants_after = HA_TIME_ZERO;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		c->peers[n].member_incarnation =
			node_mask_has(snapshot->view.members, n) ? SIM_INCARNATION : 0;
}

int core_new_from_sim_state(const struct core_config *config, const struct core_sim_state *snapshot,
			    ha_time now, struct core **ret)
{
	struct core *c = NULL;
	int r = core_new(config, NULL, NULL, now, &c);

	if (r < 0)
		return r;
	local_hb(c)->promised = c->membership.highest_epoch = snapshot->view.epoch;
	c->persist.epoch_reserve = snapshot->view.epoch + EPOCH_BLOCK;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		c->peers[n].excluded = 0;
		c->peers[n].grant_expiry = now; /* No grants from an earlier run are outstanding. */
	}
	local_hb(c)->incarnation = c->node.first_incarnation = SIM_INCARNATION;
	c->node.incarnation_stored = local_hb(c)->startup_done = true;
	core_clear_pending(c, TODO_PERSIST);
	local_hb(c)->mode =
		node_mask_has(snapshot->offline, c->self) ? NODE_MODE_STOPPED : NODE_MODE_ONLINE;
	load_desired_records(c, snapshot);
	timeout_ratio_start_countdown(c, snapshot->ratio_left_us);
	c->lease.longest_us = c->persist.lease_max_us =
		c->cfg.lease_us * (snapshot->cluster.ratio > 1 ? snapshot->cluster.ratio : 1);
	timeout_ratio_apply(c);
	load_local_group_states(c, snapshot);
	load_failing_monitors(c, snapshot);
	load_view_and_lease(c, snapshot);
	local_hb(c)->desired_digest = local_hb(c)->durable_digest = c->persist.digest =
		records_desired_digest(c);
	core_set_pending(c, TODO_PLACE | TODO_GROUPS);
	*ret = c;
	return 0;
}
