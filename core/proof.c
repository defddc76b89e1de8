/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Why an absent node certainly holds nothing (rules Q1 to Q4). */
#include "core/internal.h"

/* When what `b` granted to `a` has run out, by its newest word; it cannot say more than this. */
static ha_time told_clear(const struct core *c, unsigned int b, unsigned int a)
{
	const struct peer *p = &c->peers[b];
	uint32_t clear_us = p->head.peer[a].clear_us;

	if (is_self(c, b))
		return c->peers[a].granted_clear;
	return clear_us == UINT32_MAX ? HA_TIME_NEVER : ha_time_add(p->head_received, clear_us);
}

/* Rule Q1: when the last member's word says that its grants to `a` are over. */
static bool lease_clear_at(const struct core *c, unsigned int a, ha_time *ret_at)
{
	ha_time at = HA_TIME_ZERO;
	unsigned int b;

	if (node_mask_has(c->bpf.delegated, a)) {
		/* our kernel may be granting to it right now, and is about to let go (K9) */
		*ret_at = ha_time_add(c->now, lease_clear_us(c, c->bpf.longest_lease_us));
		return true;
	}
	node_mask_for_each (b, own(c)->installed.members) {
		if (!core_settled(c, b))
			return false;
		at = ha_time_max(at, told_clear(c, b, a));
	}
	*ret_at = at;
	return true;
}

/*
 * Rule Q4: what a member that has heard no life of `a` since its own start may have had to do with
 * before is over, without any lease, only if `a` was off at some time since then.
 */
static bool off_since_start(const struct core *c, unsigned int a, unsigned int b)
{
	ha_time start = c->peers[b].life_since;

	return c->peers[a].fenced_at.us && ha_time_reached(start, c->peers[a].fenced_at);
}

/*
 * Rules Q2, Q3: `incarnation` of `a` is over, and no member can have granted a lease to a later
 * one. A member that has heard none since its own start may have granted before it (rule L5).
 */
static bool over_at(const struct core *c, unsigned int a, uint64_t incarnation, ha_time *ret_at)
{
	const struct peer *absent = &c->peers[a];
	bool needs_off = core_needs_off(c) || !incarnation;
	ha_time at = HA_TIME_ZERO;
	unsigned int b;

	if (node_mask_has(c->bpf.delegated,
			  a)) /* our kernel may be granting to it right now (K9) */
		return false;
	node_mask_for_each (b, own(c)->installed.members) {
		const struct peer *p = &c->peers[b];
		const struct peer_entry *e = &p->head.peer[a];
		/* without an age it was heard before that member's start (rule P6) */
		uint64_t newest = is_self(c, b)		    ? absent->echo_incarnation
				  : e->age_us != UINT32_MAX ? e->incarnation
							    : 0;

		if (!core_settled(c, b) || newest > incarnation)
			return false;
		if (!newest && needs_off && !off_since_start(c, a, b))
			return false;
		at = newest ? at : ha_time_max(at, told_clear(c, b, a));
	}
	*ret_at = at;
	return true;
}

/* Whether that holds now; if it only will, *ret_at becomes not later than then. */
static bool is_over(const struct core *c, unsigned int a, uint64_t incarnation, ha_time *ret_at)
{
	ha_time at;

	if (!over_at(c, a, incarnation, &at))
		return false;
	if (ha_time_reached(at, c->now))
		return true;
	*ret_at = ha_time_min(*ret_at, at);
	return false;
}

/*
 * Rule Q5. By its own word `a` holds nothing, and has no view by which it could begin again. A view
 * that we accepted with it is older than that word: its promise says so.
 */
static bool is_released(const struct core *c, unsigned int a)
{
	const struct peer *p = &c->peers[a];
	const struct vector_head *h = &p->head;

	return p->heard && p->verified && !p->mismatch && h->empty && !h->lease_epoch &&
	       !h->installed.epoch && !h->accepted.members && h->promised >= p->included;
}

/*
 * Rule X13: who may only have been cut off from its storage answers for its addresses until its
 * lease is over.
 */
static bool has_no_lease(const struct core *c, unsigned int a, ha_time *ret_at)
{
	ha_time at;

	if (!c->cfg.nodes[a].storage_levels)
		return true;
	if (!lease_clear_at(c, a, &at))
		return false;
	if (ha_time_reached(at, c->now))
		return true;
	*ret_at = ha_time_min(*ret_at, at);
	return false;
}

void proof_step(struct core *c)
{
	node_mask released = 0;
	unsigned int a;

	node_mask_for_each (a, core_all(c) & ~own(c)->accepted.members & ~node_bit(c->self))
		released |= is_released(c, a) ? node_bit(a) : 0;
	if (released == own(c)->released)
		return;
	own(c)->released = released;
	todo(c, TODO_PLACE | TODO_AGAIN);
}

/* The word of `a` is newer than any view that member `b` has accepted with it. */
static bool is_newer_for(const struct core *c, unsigned int a, unsigned int b)
{
	const struct vector_head *h = &c->peers[b].head;

	if (is_self(c, b))
		return node_mask_has(own(c)->released, a);
	return node_mask_has(h->released, a) || /* it heard it itself; or we did: */
	       (node_mask_has(own(c)->released, a) &&
		c->peers[a].head.promised + h->left_out >= h->accepted.epoch);
}

/* `a` is released for so many members that without them no quorum can have given `a` a lease
 * since. */
static bool released_by_enough(const struct core *c, unsigned int a)
{
	node_mask others = core_all(c);
	unsigned int b;

	node_mask_for_each (b, own(c)->installed.members) {
		if (core_settled(c, b) && is_newer_for(c, a, b))
			others &= ~node_bit(b);
	}
	return !core_majority(c, others) && !(core_half(c, others) && !hold_lasts(c, others));
}

uint64_t place_silence_us(const struct core *c)
{
	uint64_t told = c->peers[core_other(c)].head.lease_us, most = c->lease.longest_us;

	most = most > own(c)->lease_us ? most : own(c)->lease_us;
	return lease_clear_us(c, told > most ? told : most);
}

/* Rule B11. */
static bool lacks_hold(const struct core *c)
{
	return c->cfg.disk_timeout_us && !core_majority(c, own(c)->installed.members) &&
	       !core_half_held(c, own(c)->installed.members);
}

bool place_is_dark(const struct core *c, unsigned int a)
{
	return own(c)->installed.epoch && c->peers[a].kernel.dark == own(c)->installed.epoch &&
	       !core_needs_off(c) && core_same_objects(c, a) && !lacks_hold(c);
}

/* The proof that absent node `a` holds nothing; if there is none yet, when a lease will be. */
enum proof place_proof(const struct core *c, unsigned int a, ha_time *ret_at)
{
	const struct peer *p = &c->peers[a];
	ha_time at = HA_TIME_NEVER;

	*ret_at = HA_TIME_NEVER;
	if (!c->cfg.nodes[a].hosts)
		return PROOF_NEVER_HELD;
	if (lacks_hold(c))
		return PROOF_NOT_CONFIRMED;
	if (p->left_incarnation && is_over(c, a, p->left_incarnation, ret_at))
		return PROOF_LEFT;
	if (released_by_enough(c, a))
		return PROOF_RELEASED;
	if (!p->heard && (p->fenced_incarnation || p->fenced_at.us) &&
	    is_over(c, a, p->fenced_incarnation, ret_at) && has_no_lease(c, a, ret_at))
		return c->cfg.nodes[a].storage_levels ? PROOF_CUT_OFF : PROOF_FENCED;
	if (core_needs_off(c) || !core_settled(c, c->self) || !lease_clear_at(c, a, &at))
		return PROOF_NOT_CONFIRMED;
	/* rule A5: its lease may go on by the arbiter */
	if (c->cfg.arbiter)
		at = c->arbiter.quorate_since.us
			     ? ha_time_max(at, ha_time_add(c->arbiter.quorate_since,
							   place_silence_us(c)))
			     : HA_TIME_NEVER;
	if (ha_time_reached(at, c->now))
		return c->cfg.arbiter ? PROOF_SILENT : PROOF_LEASE;
	*ret_at = ha_time_min(*ret_at, at);
	return PROOF_NOT_CONFIRMED;
}

node_mask place_unproven(const struct core *c)
{
	node_mask mask = 0;
	unsigned int a;
	ha_time at;

	if (!core_needs_off(c))
		return 0;
	node_mask_for_each (a, core_all(c) & ~own(c)->installed.members) {
		if (place_proof(c, a, &at) == PROOF_NOT_CONFIRMED && at.us == UINT64_MAX)
			mask |= node_bit(a);
	}
	return mask;
}

bool place_are_out(const struct core *c, node_mask nodes)
{
	unsigned int n;
	ha_time at;

	node_mask_for_each (n, nodes) {
		if (node_mask_has(own(c)->installed.members, n) ||
		    place_proof(c, n, &at) == PROOF_NOT_CONFIRMED)
			return false;
	}
	return true;
}

bool place_are_off(const struct core *c, node_mask nodes)
{
	unsigned int n;
	ha_time at;

	node_mask_for_each (n, nodes) {
		if (!proof_is_off(place_proof(c, n, &at)))
			return false;
	}
	return true;
}

void fence_is_off(struct core *c, uint8_t target, uint64_t incarnation, ha_time at)
{
	struct peer *p = &c->peers[target];

	/* two facts: lives up to that one are over; it was off at that time */
	if (incarnation <= p->fenced_incarnation && !ha_time_before(p->fenced_at, at))
		return;
	if (incarnation > p->fenced_incarnation)
		p->fenced_incarnation = incarnation;
	p->fenced_at = ha_time_max(p->fenced_at, at);
	todo(c, TODO_PLACE | TODO_AGAIN);
}
