/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Which half of the votes is left with this node, and which of two halves wants the hold on the
 * quorum disk first (docs/disk.md, rule B10a): the one that runs the service now, and could go on.
 */
#include "core/internal.h"

static bool could_serve(const struct core *c, uint16_t group, unsigned int node)
{
	return c->peers[node].head.mode != NODE_MODE_STARTING && /* it has yet to clean up */
	       !place_barred(c, group, node) && !place_unfit(c, group, node) &&
	       !place_failed(c, group, node) && copies_complete(c, group, node) &&
	       c->peers[node].groups[group].state != GROUP_STOP_FAILED;
}

/* A disk that failed just now may work again before the hold ends. */
static node_mask who_writes(const struct core *c)
{
	bool here = c->qdisk.state == DISK_STATE_WORKS || c->qdisk.hold_until.us;

	return c->qdisk.fresh | (here ? node_bit(c->self) : 0);
}

bool half_could_serve(const struct core *c, node_mask nodes)
{
	bool any = false;
	unsigned int n;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		if (c->desired.groups[g].wanted != WANTED_ONLINE)
			continue;
		node_mask_for_each (n, nodes) {
			if (place_listed(c, g, n) && could_serve(c, g, n))
				return true;
		}
		any = true;
	}
	return !any;
}

/* Rule B10: without the hold none of them has a lease. */
bool half_is_fit(const struct core *c, node_mask nodes)
{
	node_mask able = nodes & who_writes(c);

	return able && half_could_serve(c, able);
}

uint8_t half_proposer(const struct core *c, node_mask nodes)
{
	node_mask able = 0;
	unsigned int n;

	node_mask_for_each (n, core_majority(c, nodes) ? 0 : nodes)
		able |= c->peers[n].head.on_disk ? node_bit(n) : 0;
	return (uint8_t)node_mask_first(able ? able : nodes);
}

bool half_goes_first(const struct core *c, node_mask half)
{
	int more = 0;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		const struct group_intent *row = &c->desired.groups[g];

		if (row->wanted == WANTED_ONLINE && row->owner < c->cfg.n_nodes)
			more += node_mask_has(half, row->owner) ? 1 : -1;
	}
	return more > 0 ||
	       (more == 0 && node_mask_has(half, node_mask_first(c->membership.configured)));
}

/* ---- who is late ---- */

/* For how long `n` is silent, or has not heard us: its last echo is older than usual. */
static uint64_t unanswered_us(const struct core *c, unsigned int n)
{
	const struct peer *p = &c->peers[n];
	uint64_t usual_us = 2 * c->cfg.interval_us;
	uint64_t echo_us = p->verified ? ha_time_since(c->now, p->head.peer[c->self].stamp) : 0;

	echo_us = echo_us > usual_us ? echo_us - usual_us : 0;
	return echo_us > p->silence_us ? echo_us : p->silence_us;
}

/* More than one lost beat, and time enough for rounds on the disk before the lease ends. */
static uint64_t late_us(const struct core *c, unsigned int n, bool first)
{
	uint64_t us = c->peers[n].limit_us / 4 * (first ? 2 : 3);
	uint64_t beats_us = (first ? 2 : 3) * c->cfg.interval_us;

	return us > beats_us ? us : beats_us;
}

static node_mask in_time(const struct core *c, bool first)
{
	node_mask mask = own(c)->wanted;
	unsigned int n;

	node_mask_for_each (n, own(c)->wanted & ~node_bit(c->self)) {
		if (unanswered_us(c, n) >= late_us(c, n, first))
			mask &= ~node_bit(n);
	}
	return mask;
}

/* What runs here would be stopped if the lease ended. */
static bool has_to_go_on(const struct core *c)
{
	return c->lease.valid && !mode_holds_nothing(c);
}

static node_mask find(const struct core *c)
{
	node_mask half = own(c)->wanted, first = in_time(c, true), second = in_time(c, false);

	if (core_half(c, half))
		return half;
	if (core_half(c, first) && half_goes_first(c, first) && half_is_fit(c, first))
		return first;
	if (core_half(c, second) && has_to_go_on(c) && half_is_fit(c, second))
		return second;
	return 0;
}

/* Who is cut off loses the others one after the other: who is left must have been heard since. */
static bool is_whole(const struct core *c, node_mask half)
{
	unsigned int n;

	node_mask_for_each (n, half & ~node_bit(c->self)) {
		if (unanswered_us(c, n) > c->cfg.interval_us * 3 / 2)
			return false;
	}
	return true;
}

node_mask half_find(const struct core *c)
{
	node_mask half = find(c);

	return half == c->qdisk.half || is_whole(c, half) ? half : 0;
}

/* ---- when it claims ---- */

ha_time half_listened_at(const struct core *c)
{
	return ha_time_add(c->membership.active_since, own(c)->timeout_us);
}

/* Two that outbid each other wait ever longer, but for the one that goes first. */
static uint64_t yield_us(const struct core *c, bool first)
{
	uint64_t rank =
		c->self - node_mask_first(c->membership.configured) + (first ? 0U : c->cfg.n_nodes);
	uint64_t us = c->qdisk.yields * rank * 2 * c->qdisk.took_us, most = c->cfg.disk_timeout_us;

	return us < most ? us : most;
}

ha_time half_claims_at(const struct core *c)
{
	const struct quorum_disk *d = &c->qdisk;
	bool first = half_goes_first(c, d->half);
	uint64_t wait_us = first || !core_half(c, own(c)->wanted) ? 0 : 2 * c->cfg.interval_us;

	if (!d->fit)
		wait_us = own(c)->timeout_us / 2;
	return ha_time_add(ha_time_max(half_listened_at(c), d->half_since),
			   wait_us + yield_us(c, first));
}

ha_time half_deadline(const struct core *c)
{
	ha_time at = HA_TIME_NEVER;
	unsigned int n;

	node_mask_for_each (n, own(c)->wanted & ~node_bit(c->self)) {
		uint64_t us = unanswered_us(c, n);

		for (int first = 0; first < 2; first++)
			if (us < late_us(c, n, first))
				at = ha_time_min(at,
						 ha_time_add(c->now, late_us(c, n, first) - us));
	}
	return at;
}
