/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Predicts what the loss of a node would do to each group (G95). This file has no placement rules.
 * It runs the scheduler on a copy of the core, and plays the part of the members.
 */
#include "agent/core/state.h"
#include "include/predict.h"

/* A pass starts at least one group or ends a wait, and a colocated group may move again. */
#define PASSES_MAX (8 * GROUPS_MAX)

struct predictor {
	const struct core *real;
	enum node_loss loss;
	node_mask unfenced; /* absent nodes that only fencing can confirm down */
	/* The groups that the failure can move. The scheduler changes no others in `copy`. */
	uint16_t groups[GROUPS_MAX], n_groups;
	struct core copy;
	struct core_actions discarded;
};

/* Removes the waits for a tie-breaker and probes, which delay a failover but do not steer it. */
static void skip_takeover_waits(struct core *c)
{
	c->cfg.disk_timeout_us = 0;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		if (!placement_is_recorded_off(c, n))
			c->peers[n].fenced_incarnation = 0;
	c->cfg.arbiter = false;
}

static void select_affected_groups(struct predictor *f, unsigned int lost)
{
	const struct core *c = f->real;
	bool sets[GROUPS_MAX] = {false}, owns = false;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		uint8_t owner = c->desired.groups[g].owner;

		owns |= owner == lost;
		sets[c->groups.entries[g].colocation_set] |=
			owner == lost || c->cfg.groups[g].standby_of ||
			(owner == NODE_NONE && c->desired.groups[g].target_state == TARGET_ONLINE);
	}
	f->n_groups = 0;
	for (uint16_t g = 0; owns && g < c->cfg.n_groups; g++)
		if (sets[c->groups.entries[g].colocation_set])
			f->groups[f->n_groups++] = g;
}

static void remove_node(struct predictor *f, unsigned int lost)
{
	struct core *c = &f->copy;

	local_hb(c)->installed.members &= ~node_bit(lost);
	c->peers[lost].left_incarnation = f->loss == LOSS_CLEAN_STOP;
	for (uint16_t i = 0; i < f->n_groups; i++) {
		uint16_t g = f->groups[i];
		bool stays_unknown = placement_has_failed_probe(c, g);

		c->groups.entries[g].colocation_damping = (struct flap_damping){0};
		for (uint8_t n = 0; n < c->cfg.n_nodes && !stays_unknown; n++)
			c->peers[n].groups[g].unmanaged = UNMANAGED_NONE;
	}
}

/* Undoes the changes of one prediction. Copying the whole core for each node would be slow. */
static void restore_copy(struct predictor *f)
{
	struct core *c = &f->copy;

	c->now = f->real->now;
	local_hb(c)->installed = local_hb(f->real)->installed;
	memcpy(c->desired.volumes, f->real->desired.volumes,
	       c->cfg.n_volumes * sizeof *c->desired.volumes);
	for (uint16_t i = 0; i < f->n_groups; i++) {
		uint16_t g = f->groups[i];

		c->desired.groups[g] = f->real->desired.groups[g];
		c->groups.entries[g] = f->real->groups.entries[g];
		for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
			c->peers[n].groups[g] = f->real->peers[n].groups[g];
	}
}

/* A start succeeds, unless the last one on that node has failed (G14, G16b). */
static void complete_start(struct core *c, uint16_t group, uint8_t node)
{
	struct group_observed *observed = &c->peers[node].groups[group];
	const struct group *g = &c->groups.entries[group];

	if (!group_last_start_failed(observed)) {
		observed->state = GROUP_ONLINE;
		return;
	}
	observed->failed_attempt = c->desired.groups[group].attempt;
	observed->halted = false;
	for (uint16_t i = g->first; i < g->first + g->n; i++)
		observed->halted |= !c->cfg.resources[i].failovers;
}

/* Whether the other members could confirm that no absent node runs the group (G3, Q4, Q7, A25). */
static bool could_confirm_down(const struct predictor *f, unsigned int lost, uint16_t group)
{
	const struct core *c = f->real;
	uint8_t stuck = placement_find_blocking_absentee(c, group, 0);
	node_mask targets = f->unfenced | (stuck == NODE_NONE ? 0 : node_bit(stuck));
	bool leaks =
		f->loss == LOSS_CRASH && record_get_leak_node(&c->desired.groups[group]) == lost;
	unsigned int n;

	targets |= down_nodes_to_fence_for_group(c, group);
	if ((f->loss == LOSS_CRASH &&
	     (votes_takeover_needs_fencing(c) || c->cfg.groups[group].needs_fencing)) ||
	    ((leaks || placement_stop_failed_on(c, group, lost)) &&
	     !c->cfg.groups[group].needs_watchdog))
		targets |= lost == NODE_NONE ? 0 : node_bit(lost);
	node_mask_for_each (n, targets)
		if (fence_find_working_executor(&f->copy, n) == NODE_NONE)
			return false;
	return f->loss == LOSS_CLEAN_STOP || !arbiter_find_shared_mac(c);
}

/* Runs the scheduler once, and completes its starts and stops. Returns true if anything changed. */
static bool run_pass(struct predictor *f, unsigned int lost)
{
	struct core *c = &f->copy;
	uint8_t before[GROUPS_MAX] = {0};
	bool changed = false;

	for (uint16_t i = 0; i < f->n_groups; i++) {
		before[i] = c->desired.groups[f->groups[i]].owner;
		f->discarded.n = 0;
		core_clear_pending(c, TODO_AGAIN);
		changed |=
			scheduler_update_owner(c, f->groups[i]) || core_is_pending(c, TODO_AGAIN);
	}
	for (uint16_t i = 0; i < f->n_groups; i++) {
		uint16_t g = f->groups[i];
		uint8_t owner = c->desired.groups[g].owner;

		if (owner != before[i] && before[i] != NODE_NONE)
			c->peers[before[i]].groups[g].state = GROUP_OFFLINE;
		/* A group that may still run elsewhere does not start, nor do its dependents. */
		if (owner != before[i] && owner != NODE_NONE && could_confirm_down(f, lost, g))
			complete_start(c, g, owner);
	}
	return changed;
}

/* A node can give up its vote only once the absent nodes are confirmed down (V12, V13). */
static bool could_give_up_vote(const struct predictor *f, node_mask staying)
{
	return f->loss == LOSS_CLEAN_STOP && !f->unfenced && voters_may_reduce_to(f->real, staying);
}

static enum outage_cause predict_quorum(const struct predictor *f, unsigned int lost)
{
	const struct core *c = f->real;
	node_mask staying = node_set_staying_without(c, lost);
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members)
		if (connectivity_lacks_lease(c, n))
			staying &= ~node_bit(n); /* Its own grants arrive too late as well (L21). */
	if (votes_is_majority(c, staying) || could_give_up_vote(f, staying))
		return OUTAGE_NONE;
	if (c->cfg.arbiter ? !staying : !votes_is_decidable_half(c, staying))
		return OUTAGE_NO_MAJORITY;
	node_mask_for_each (n, staying) {
		struct connectivity report = connectivity_get_report(c, n);

		/* After a clean stop, the survivor needs no arbiter (A12). */
		if (report.slow_disk || (c->cfg.arbiter && f->loss == LOSS_CRASH &&
					 report.arbiter == ARBITER_REACH_LOST))
			return OUTAGE_NO_TIEBREAKER;
	}
	return votes_keep_quorum_after_leave(c, staying) ? OUTAGE_NONE : OUTAGE_NO_TIEBREAKER;
}

/* Evaluates a group that the scheduler has moved, or should have moved. */
static enum outage_cause predict_takeover(const struct predictor *f, unsigned int lost,
					  uint16_t group, struct group_prediction *p)
{
	const struct core *c = &f->copy;

	if (p->node != NODE_NONE && p->node != lost && !node_has_failed_group(c, group, p->node)) {
		if (c->peers[p->node].groups[group].unmet_prereq == PREREQ_NO_LINK)
			return OUTAGE_NO_LINK;
		return could_confirm_down(f, lost, group) ? OUTAGE_NONE : OUTAGE_UNCONFIRMED;
	}
	p->blocked = (uint8_t)placement_blocking_reason(c, group, &p->waits_for);
	if (p->waits_for != UINT16_MAX && !could_confirm_down(f, lost, group)) {
		/* The group's own obstacle is the better explanation. */
		p->blocked = GROUP_BLOCK_NONE;
		p->waits_for = UINT16_MAX;
		return OUTAGE_UNCONFIRMED;
	}
	if (!p->blocked && placement_has_failed_probe(c, group))
		return OUTAGE_FAILED_PROBE;
	if ((!p->blocked || p->blocked == GROUP_BLOCK_HALTED) &&
	    node_set_where_group_failed(c, group))
		return OUTAGE_FAILED_BEFORE;
	return OUTAGE_NOT_PLACED;
}

static enum stop_risk find_stop_risk(const struct core *c, unsigned int lost, uint16_t group,
				     uint8_t heir)
{
	struct core_group_info info;

	core_get_group_info(c, group, c->now, &info);
	if (info.current == lost && info.switchover != SWITCHOVER_SAFE)
		return info.switchover == SWITCHOVER_UNVERIFIED ? RISK_UNVERIFIED
								: RISK_NOT_IN_SYNC;
	if (node_mask_has(info.needed_for_commits, lost))
		return RISK_BLOCKED_COMMITS;
	if (node_mask_has(info.last_replica, lost))
		return RISK_LAST_REPLICA;
	if ((info.state == GROUP_STARTING || info.state == GROUP_STOPPING ||
	     info.state == GROUP_PARKED) &&
	    !info.failed)
		return RISK_IN_TRANSITION;
	if (info.blocked == GROUP_BLOCK_OWNER_ABSENT)
		return RISK_IN_TRANSITION;
	if (info.current != lost)
		return RISK_NONE;
	if (info.in_maintenance)
		return RISK_MAINTENANCE;
	if (heir != NODE_NONE && info.holds[heir] && readiness_find_hold(c, group, heir).kind)
		return RISK_HELD;
	if (heir != NODE_NONE && info.unmet_prereq[heir] == PREREQ_WARNING)
		return RISK_WARNING;
	if (heir != NODE_NONE && connectivity_get_report(c, lost).arbiter == ARBITER_REACH_GOOD &&
	    connectivity_get_report(c, heir).arbiter > ARBITER_REACH_GOOD)
		return RISK_WEAK_ARBITER;
	return RISK_NONE;
}

static void predict_node_loss(struct predictor *f, unsigned int lost, struct prediction *ret)
{
	select_affected_groups(f, lost);
	remove_node(f, lost);
	for (unsigned int pass = 0; pass < PASSES_MAX; pass++) {
		f->copy.placement.deadline = HA_TIME_NEVER;
		if (run_pass(f, lost))
			continue;
		if (f->copy.placement.deadline.us == UINT64_MAX)
			break;
		f->copy.now = f->copy.placement.deadline; /* Let the next wait time out (G13). */
	}
	ret->quorum = (uint8_t)predict_quorum(f, lost);
	for (uint16_t g = 0; g < f->real->cfg.n_groups; g++) {
		uint8_t owner = f->real->desired.groups[g].owner;
		struct group_prediction *p = &ret->groups[g];

		*p = (struct group_prediction){.node = f->copy.desired.groups[g].owner,
					       .waits_for = UINT16_MAX};
		if (owner != NODE_NONE && (owner == lost || owner != p->node))
			p->outage = (uint8_t)predict_takeover(f, lost, g, p);
		if (owner != NODE_NONE && !p->outage)
			p->outage = ret->quorum;
		if (p->outage)
			p->node = NODE_NONE;
		if (f->loss == LOSS_CLEAN_STOP)
			p->risk = (uint8_t)find_stop_risk(f->real, lost, g, p->node);
	}
	restore_copy(f);
}

size_t core_predict_size(void)
{
	return sizeof(struct predictor);
}

void core_predict(const struct core *core, enum node_loss loss, void *scratch,
		  struct prediction ret[static NODES_MAX])
{
	struct predictor *f = scratch;
	node_mask slow = 0;
	unsigned int n;

	f->real = core;
	f->loss = loss;
	f->unfenced = down_nodes_needing_fencing(core);
	f->copy = *core;
	f->copy.actions = &f->discarded;
	skip_takeover_waits(&f->copy);
	node_mask_for_each (n, local_hb(core)->installed.members)
		if (core->peers[n].unresponsive || connectivity_get_report(core, n).starved)
			slow |= node_bit(n);
	node_mask_for_each (n, local_hb(core)->installed.members) {
		predict_node_loss(f, n, &ret[n]);
		ret[n].slow_nodes = slow & ~node_bit(n);
	}
}
