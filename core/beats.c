/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What others have written to the quorum disk (docs/disk.md, rules B3a and B4). */
#include "core/internal.h"

#include <errno.h>

static bool same_hold(const struct disk_beat *a, const struct disk_beat *b)
{
	return a->claim == b->claim && a->hold_us == b->hold_us && a->renewal == b->renewal;
}

/* The life of `n` that wrote its slot is over; not if it may only be cut off from storage (X13). */
static bool is_off(const struct core *c, unsigned int n)
{
	const struct peer *p = &c->peers[n];

	return p->fenced_incarnation >= c->qdisk.seen[n].beat.incarnation && !p->heard &&
	       !c->cfg.nodes[n].storage_levels;
}

ha_time beats_free_at(const struct core *c, unsigned int n)
{
	const struct disk_beat *b = &c->qdisk.seen[n].beat;

	if (!b->hold_us || is_off(c, n))
		return HA_TIME_ZERO;
	return ha_time_add(c->qdisk.seen[n].hold_since, lease_clear_us(c, b->hold_us));
}

/*
 * Rules Q2, Q3: that a former life is over proves nothing of one that has wanted the hold since. No
 * member need have heard of it: two halves that have it one after the other have no node in common.
 */
static void end_proofs(struct core *c, unsigned int n, uint64_t incarnation)
{
	struct peer *p = &c->peers[n];

	c->qdisk.seen[n].held = incarnation;
	if (p->left_incarnation < incarnation)
		p->left_incarnation = 0;
	if (p->fenced_incarnation < incarnation) {
		p->fenced_incarnation = 0;
		p->fenced_at = HA_TIME_ZERO;
	}
}

void beats_see(struct core *c, unsigned int n, const struct disk_beat *beat)
{
	struct disk_seen *s = &c->qdisk.seen[n];

	/* rule B3: what is older than what was read before is no news */
	if (beat->incarnation < s->beat.incarnation ||
	    (beat->incarnation == s->beat.incarnation && beat->number < s->beat.number))
		return;
	if (!s->read || !same_hold(&s->beat, beat)) {
		s->hold_since = c->now;
		todo(c, TODO_PLACE); /* who can get a lease (rule B10) */
	}
	if (s->read && (s->beat.incarnation != beat->incarnation || s->beat.number != beat->number))
		s->written = c->now;
	if (beat->renewal != s->beat.renewal)
		end_proofs(c, n, beat->incarnation);
	/* Who gets the hold has claimed above its last owner, for epochs above his (B12). Not so
	 * one who tells late what he wanted to write before. */
	c->qdisk.overtaken |= s->read && beat->renewal != s->beat.renewal &&
			      beat->claim > c->qdisk.beat.claim &&
			      beat->epoch > c->qdisk.beat.epoch && c->qdisk.hold_until.us &&
			      node_mask_has(c->qdisk.against, n);
	s->read = true;
	s->beat = *beat;
}

/* This agent did not run, and has not seen what was written meanwhile. */
static bool was_away(const struct core *c)
{
	return c->node.gap_end.us == c->now.us && c->node.gap_us >= hold_interval_us(c);
}

/* Rule B3a: `n` says on the LAN that its disk works, and is not seen on ours. A node that has died
 * says nothing any more, though it may count as heard for a while. */
static void judge_disk(struct core *c, unsigned int n)
{
	const struct peer *p = &c->peers[n];
	struct disk_seen *s = &c->qdisk.seen[n];
	bool expected =
		p->heard && !p->stalled && p->verified && p->head.on_disk && own(c)->on_disk;

	if (!expected || was_away(c))
		s->expected = HA_TIME_ZERO;
	else if (!s->expected.us)
		s->expected = c->now;
	if (node_mask_has(c->qdisk.fresh, n))
		c->qdisk.apart &= ~node_bit(n);
	else if (s->expected.us && !node_mask_has(c->qdisk.apart, n) &&
		 ha_time_since(p->head_received, ha_time_max(s->expected, s->written)) >=
			 2 * hold_length_us(c)) {
		c->qdisk.apart |= node_bit(n);
		core_say(c, EVENT_DISK_OTHER, (uint8_t)n);
	}
}

/* Rule B4: `n` is silent on the LAN, and has written since; earlier writes may be read late. */
static bool is_seen(const struct core *c, unsigned int n)
{
	const struct disk_seen *s = &c->qdisk.seen[n];
	const struct peer *p = &c->peers[n];
	uint64_t late_us = node_mask_has(c->qdisk.shown, n) ? 0 : 2 * hold_interval_us(c);

	return node_mask_has(c->qdisk.fresh, n) && !p->heard && s->beat.mode != NODE_MODE_STOPPED &&
	       ha_time_reached(half_listened_at(c), c->now) &&
	       (!p->verified || p->silence_us >= ha_time_since(c->now, s->written) + late_us);
}

void beats_judge(struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, core_all(c) & ~node_bit(c->self)) {
		const struct disk_seen *s = &c->qdisk.seen[n];
		bool fresh = s->written.us && ha_time_since(c->now, s->written) < hold_length_us(c);
		node_mask bit = node_bit(n);
		bool shown;

		if (fresh != node_mask_has(c->qdisk.fresh, n))
			todo(c, TODO_PLACE); /* as in beats_see() */
		c->qdisk.fresh = fresh ? c->qdisk.fresh | bit : c->qdisk.fresh & ~bit;
		judge_disk(c, n);
		shown = is_seen(c, n);
		if (shown == node_mask_has(c->qdisk.shown, n))
			continue;
		c->qdisk.shown ^= bit;
		if (shown)
			core_say(c, EVENT_DISK_SEEN, (uint8_t)n);
		else if (!c->peers[n].heard)
			core_say(c, EVENT_DISK_UNSEEN, (uint8_t)n,
				 ha_time_since(c->now, s->written));
	}
}

/* ---- of this node's last life (rule B9) ---- */

/*
 * Rule B3: a hold that goes on being renewed is that of a living machine, of which this one is a
 * copy. It costs no time, since nothing is claimed while the hold may last.
 */
static int has_ended(struct core *c, const struct disk_beat *slot)
{
	struct quorum_disk *d = &c->qdisk;

	if (!slot->hold_us)
		return 1;
	if (d->found_at.us && slot->number != d->found)
		return -EBUSY;
	if (!d->found_at.us)
		d->found_at = c->now;
	d->found = slot->number;
	return ha_time_since(c->now, d->found_at) >= slot->hold_us / 2;
}

int beats_inherit(struct core *c, const struct disk_beat *slot)
{
	struct quorum_disk *d = &c->qdisk;
	int r;

	if (slot->incarnation >= own(c)->incarnation) {
		forget_read(c, slot);
		return 0;
	}
	r = has_ended(c, slot);
	if (r <= 0)
		return r;
	d->beat = *slot;
	d->left_until = slot->hold_us
				? ha_time_add(c->node.started_at, lease_clear_us(c, slot->hold_us))
				: HA_TIME_ZERO;
	epoch_heard(c, slot->epoch);
	return 1;
}
