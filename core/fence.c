/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Having other nodes switched off (docs/fencing.md, rules X1 to X6): who is to be fenced, by whom,
 * and what is told of it. This node's own work is in execute.c.
 */
#include "core/internal.h"

/* Some group is wanted, and this half has the data for it (docs/volumes.md, U5). */
static bool wanted_any(const struct core *c)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (c->desired.groups[g].wanted == WANTED_ONLINE &&
		    copies_complete_in(c, g, own(c)->wanted))
			return true;
	return false;
}

/* ---- rules X1, X2: whom, by the coordinator or the lowest node of a tie ---- */

/* Rules X2, X4: this node speaks for a half whose other half has fallen silent. */
static bool speaks_for_half(const struct core *c)
{
	node_mask others = core_voters(c) & ~own(c)->wanted;
	unsigned int n;

	if (!own(c)->wanted || node_mask_first(own(c)->wanted) != c->self ||
	    !core_tie(c, own(c)->wanted) || core_quorate(c, own(c)->wanted) || !view_agreed(c) ||
	    (others & ~c->quorum.synced_peers))
		return false;
	node_mask_for_each (n, others) {
		const struct peer *p = &c->peers[n];

		/* one that was stopped by command may go on talking */
		if (p->heard && p->left_incarnation != p->head.incarnation)
			return false;
	}
	return own(c)->mode == NODE_MODE_ONLINE && !place_leaves(c, c->self);
}

/* The longest that a group may take to stop which `n` still runs: its resources one by one. */
static uint64_t stop_time_us(const struct core *c, unsigned int n)
{
	uint64_t most = 0;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		uint64_t sum = 0;

		if (c->peers[n].groups[g].state == GROUP_OFFLINE ||
		    c->peers[n].groups[g].state == GROUP_STOP_FAILED)
			continue;
		for (uint16_t i = 0; i < c->groups.entries[g].n; i++)
			sum += c->cfg.resources[c->groups.entries[g].first + i].stop_timeout_us;
		most = sum > most ? sum : most;
	}
	return most;
}

/*
 * Rule X3a: who is heard, and no member, can stop by itself and say so (Q5). By then its lease is
 * over and its resources have had their time.
 */
ha_time fence_patience(const struct core *c, unsigned int n)
{
	const struct peer *p = &c->peers[n];
	uint64_t word_us = 2 * own(c)->timeout_us; /* for what it says to a new view */
	uint64_t us = lease_clear_us(c, own(c)->lease_us) + stop_time_us(c, n);
	ha_time since = ha_time_max(p->outside_since, p->heard_since);

	if (!p->heard)
		return HA_TIME_ZERO;
	return ha_time_add(ha_time_max(ha_time_add(since, us), c->membership.installed_at),
			   word_us);
}

/* Rules X3, X3a: `n` has a fence device, and is silent or has had its time outside the view. */
static bool may_be_fenced(const struct core *c, unsigned int n)
{
	return !is_self(c, n) && c->cfg.nodes[n].n_fence_levels &&
	       (!c->peers[n].heard ||
		(c->peers[n].outside_since.us && ha_time_reached(fence_patience(c, n), c->now)));
}

/* ---- rule X5: by whom ---- */

static uint8_t check_of(const struct core *c, unsigned int by, unsigned int target)
{
	return c->peers[by].fences[target].check;
}

bool fence_is_verified(const struct core *c, unsigned int target, unsigned int level)
{
	return level < FENCE_LEVELS_MAX && !(c->fencing.jobs[target].unverified & 1U << level);
}

void fence_reset_verification(struct core *c)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		c->fencing.jobs[n].unverified = c->cfg.nodes[n].unverified_levels;
}

static bool has_verified_level(const struct core *c, unsigned int target)
{
	return (~c->fencing.jobs[target].unverified &
		((1U << c->cfg.nodes[target].n_fence_levels) - 1)) != 0;
}

static bool has_failed(const struct core *c, unsigned int by, unsigned int target)
{
	uint8_t state =
		is_self(c, by) ? c->fencing.jobs[target].state : c->peers[by].fences[target].state;

	return state == FENCE_FAILED;
}

static bool can_work(const struct core *c, unsigned int n)
{
	return node_mask_has(own(c)->installed.members, n) &&
	       (is_self(c, n) || (c->peers[n].heard && !c->peers[n].stalled));
}

static bool is_good(const struct core *c, unsigned int by, unsigned int target)
{
	uint8_t check = check_of(c, by, target);

	return (check == FENCE_CHECK_NORMAL || check == FENCE_CHECK_DEGRADED) &&
	       !has_failed(c, by, target);
}

/* The lowest member whose devices are well and who has not failed; NODE_NONE. */
static uint8_t good_member(const struct core *c, unsigned int target)
{
	unsigned int n;

	node_mask_for_each (n, own(c)->installed.members) {
		if (can_work(c, n) && is_good(c, n, target))
			return (uint8_t)n;
	}
	return NODE_NONE;
}

static bool is_hopeless(const struct core *c, unsigned int target)
{
	unsigned int n;

	node_mask_for_each (n, own(c)->installed.members) {
		uint8_t check = check_of(c, n, target);

		if (check != FENCE_CHECK_NONE && check != FENCE_CHECK_ERROR &&
		    !has_failed(c, n, target))
			return false;
	}
	return true;
}

bool fence_is_stuck(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, place_unproven(c)) {
		if (is_hopeless(c, n))
			return true;
	}
	return false;
}

static uint8_t choose_executor(const struct core *c, unsigned int target)
{
	const struct fence_row *row = &c->peers[c->self].fences[target];
	uint8_t other = good_member(c, target);

	if (row->by < c->cfg.n_nodes && row->by_epoch == own(c)->installed.epoch &&
	    can_work(c, row->by) && (!has_failed(c, row->by, target) || other == NODE_NONE))
		return row->by;
	if (other != NODE_NONE && !has_verified_level(c, target))
		return other;
	if (check_of(c, c->self, target) != FENCE_CHECK_ERROR && !has_failed(c, c->self, target))
		return c->self;
	return other != NODE_NONE ? other : c->self;
}

static void order(struct core *c, uint8_t target, uint8_t by, enum fence_why why)
{
	struct fence_row *row = &c->peers[c->self].fences[target];
	uint64_t epoch = by == NODE_NONE ? 0 : own(c)->installed.epoch;

	if (row->by == by && row->by_epoch == epoch)
		return;
	row->by = by;
	row->by_epoch = epoch;
	todo(c, TODO_AGAIN);
	if (by != NODE_NONE)
		fence_say_ordered(c, target, by, why);
}

/* As coordinator: orders who fences whom. On other nodes tell_job() fills these rows. */
static void decide(struct core *c)
{
	/* rule J6: a view that is no majority by the next votes is about to end */
	bool lasts = !c->desired.cluster.regroups || core_quorate(c, own(c)->installed.members);
	bool may = lasts && !core_suspended(c);
	unsigned int n;

	if (!core_decides(c))
		return;
	node_mask_for_each (n, core_all(c)) {
		bool needed = may && node_mask_has(c->fencing.needed, n) &&
			      !node_mask_has(own(c)->installed.members, n) && may_be_fenced(c, n);

		order(c, (uint8_t)n, needed ? choose_executor(c, n) : (uint8_t)NODE_NONE,
		      FENCE_WHY_GROUP);
	}
}

/* ---- this node as executor ---- */

/* Who is to fence `target`, by the coordinator's word; NODE_NONE. */
static uint8_t told_by(const struct core *c, unsigned int target)
{
	uint8_t k = own(c)->installed.coordinator;
	const struct fence_row *row;

	if (!own(c)->installed.epoch || node_mask_has(own(c)->installed.members, target))
		return NODE_NONE;
	if (!is_self(c, k) && (!c->peers[k].heard || !core_settled(c, k)))
		return NODE_NONE;
	row = &c->peers[k].fences[target];
	return row->by < c->cfg.n_nodes && row->by_epoch == own(c)->installed.epoch
		       ? row->by
		       : (uint8_t)NODE_NONE;
}

static enum fence_told told_here(const struct core *c, unsigned int target, bool tie)
{
	uint8_t by;

	if (!may_be_fenced(c, target) || core_suspended(c))
		return FENCE_NOT_TOLD;
	by = told_by(c, target);
	/* rule X5: one at a time, also if it has become a tie since */
	if (by != NODE_NONE && (is_self(c, by) || can_work(c, by)))
		return !is_self(c, by) ? FENCE_NOT_TOLD
		       : tie	       ? FENCE_TOLD_BOTH
				       : FENCE_TOLD_BY_VIEW;
	return tie && node_mask_has(core_voters(c) & ~own(c)->wanted & ~c->quorum.discounted,
				    target)
		       ? FENCE_TOLD_BY_TIE
		       : FENCE_NOT_TOLD;
}

void fence_checked(struct core *c, const struct core_event *event)
{
	uint8_t target = event->fence_check.target, check = event->fence_check.check;
	struct fence_row *row;

	if (target >= c->cfg.n_nodes || is_self(c, target) || check >= FENCE_CHECK_COUNT_)
		return;
	execute_set_unverified(c, target, event->fence_check.unverified);
	row = &c->peers[c->self].fences[target];
	if (row->check == check)
		return;
	core_say_text(core_say(c, EVENT_FENCE_CHECK, target, check, row->check),
		      event->fence_check.text);
	row->check = check;
	todo(c, TODO_AGAIN);
}

/* Rule X6: tells for which view's order `target` was confirmed off. A coordinator tells orders. */
static void tell_job(struct core *c, uint8_t target)
{
	struct fence_row *row = &c->peers[c->self].fences[target];
	const struct fence_job *job = &c->fencing.jobs[target];

	if (core_decides(c))
		return;
	row->by = job->state == FENCE_CONFIRMED && job->epoch ? c->self : (uint8_t)NODE_NONE;
	row->by_epoch = row->by == NODE_NONE ? 0 : job->epoch;
}

void fence_step(struct core *c)
{
	bool half = speaks_for_half(c), tie = half && wanted_any(c);

	rouse_step(c, core_decides(c) ? own(c)->installed.members : half ? own(c)->wanted : 0);
	decide(c);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		struct fence_row *row = &c->peers[c->self].fences[n];

		if (!is_self(c, n))
			execute_order(c, n, told_here(c, n, tie));
		/* rule X12: confirmed, and by nobody's order */
		row->state = c->fencing.jobs[n].state == FENCE_IDLE &&
					     node_mask_has(c->quorum.admin_confirmed, n)
				     ? (uint8_t)FENCE_CONFIRMED
				     : c->fencing.jobs[n].state;
		tell_job(c, n);
		row->off = is_self(c, n) ? 0 : c->peers[n].fenced_incarnation;
	}
}

/* Rule X6: `node` tells that `target` is off; since when is known if our view ordered it. */
static void take_off(struct core *c, uint8_t node, uint8_t target)
{
	const struct fence_row *row = &c->peers[node].fences[target];
	bool ours = is_coordinator(c) && row->state == FENCE_CONFIRMED && row->by == node &&
		    row->by_epoch == own(c)->installed.epoch;

	/* others may not know of a life that has wanted the quorum disk since (rule B11) */
	if ((row->off && row->off >= c->qdisk.seen[target].held) || ours)
		fence_is_off(c, target, row->off, ours ? c->membership.installed_at : HA_TIME_ZERO);
}

void fence_heard(struct core *c, uint8_t node, const struct vector *v)
{
	struct peer *p = &c->peers[node];

	for (uint16_t i = 0; i < v->n_fences && v->first_fence + i < c->cfg.n_nodes; i++) {
		uint8_t n = (uint8_t)(v->first_fence + i);

		p->fences[n] = v->fences[i];
		if (!is_self(c, n) && n != node)
			take_off(c, node, n);
	}
}

void core_fence_info(const struct core *c, uint8_t target, ha_time now, struct core_fence_info *ret)
{
	const struct fence_job *job = &c->fencing.jobs[target];
	const struct peer *p = &c->peers[target];
	uint8_t k = own(c)->installed.coordinator;

	*ret = (struct core_fence_info){
		.here = c->peers[c->self].fences[target],
		.executor = NODE_NONE,
		.level = job->level,
		.try_number = job->tries,
		.rounds = job->rounds,
		.off = p->fenced_incarnation,
		.confirmed_by_person = node_mask_has(c->quorum.admin_confirmed, target),
		.waived = node_mask_has(c->quorum.discounted, target),
		.with = node_mask_has(c->quorum.synced_peers, target),
	};
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		ret->check_by[n] = check_of(c, n, target);
	if (own(c)->installed.epoch && !node_mask_has(own(c)->installed.members, target)) {
		const struct fence_row *row = &c->peers[k].fences[target];

		if (row->by_epoch == own(c)->installed.epoch)
			ret->executor = row->by;
	}
	if (job->state != FENCE_IDLE)
		ret->executor = c->self;
	if (job->state == FENCE_DELAYED || job->state == FENCE_FAILED)
		ret->wait_us = ha_time_since(job->due, now);
	ret->state = ret->executor == NODE_NONE || is_self(c, ret->executor)
			     ? job->state
			     : c->peers[ret->executor].fences[target].state;
}
