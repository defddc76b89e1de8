/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What others have written to the quorum disk (docs/disk.md, rules B3a and B4). */
#include "core/internal.h"

#include <errno.h>

static bool lock_fields_equal(const struct qdisk_heartbeat *a, const struct qdisk_heartbeat *b)
{
	return a->claim == b->claim && a->lock_us == b->lock_us && a->renewal == b->renewal;
}

/* The life of `n` that wrote its slot is over; not if it may only be cut off from storage (X13). */
static bool is_slot_writer_off(const struct core *c, unsigned int n)
{
	const struct peer *p = &c->peers[n];

	return p->fenced_incarnation >= c->qdisk.seen[n].slot.incarnation && !p->reachable &&
	       !c->cfg.nodes[n].storage_levels;
}

ha_time qdisk_peer_lock_expiry(const struct core *c, unsigned int n)
{
	const struct qdisk_heartbeat *b = &c->qdisk.seen[n].slot;

	if (!b->lock_us || is_slot_writer_off(c, n))
		return HA_TIME_ZERO;
	return ha_time_add(c->qdisk.seen[n].lock_since, lease_expiry_wait_us(c, b->lock_us));
}

/*
 * Rules Q2, Q3: that a former life is over proves nothing of one that has wanted the hold since. No
 * member need have heard of it: two halves that have it one after the other have no node in common.
 */
static void invalidate_down_confirmations(struct core *c, unsigned int n, uint64_t incarnation)
{
	struct peer *p = &c->peers[n];

	c->qdisk.seen[n].locked_incarnation = incarnation;
	if (p->left_incarnation < incarnation)
		p->left_incarnation = 0;
	if (p->fenced_incarnation < incarnation) {
		p->fenced_incarnation = 0;
		p->fenced_at = HA_TIME_ZERO;
	}
}

void qdisk_on_peer_slot(struct core *c, unsigned int n, const struct qdisk_heartbeat *slot)
{
	struct qdisk_peer_slot *s = &c->qdisk.seen[n];

	/* rule B3: what is older than what was read before is no news */
	if (slot->incarnation < s->slot.incarnation ||
	    (slot->incarnation == s->slot.incarnation && slot->number < s->slot.number))
		return;
	if (!s->read || !lock_fields_equal(&s->slot, slot)) {
		s->lock_since = c->now;
		core_set_pending(c, TODO_PLACE); /* who can get a lease (rule B10) */
	}
	if (s->read && (s->slot.incarnation != slot->incarnation || s->slot.number != slot->number))
		s->written = c->now;
	if (slot->renewal != s->slot.renewal)
		invalidate_down_confirmations(c, n, slot->incarnation);
	/* Who gets the hold has claimed above its last owner, for epochs above his (B12). Not so
	 * one who tells late what he wanted to write before. */
	c->qdisk.overtaken |= s->read && slot->renewal != s->slot.renewal &&
			      slot->claim > c->qdisk.slot.claim &&
			      slot->epoch > c->qdisk.slot.epoch && c->qdisk.lock_until.us &&
			      node_mask_has(c->qdisk.against, n);
	s->read = true;
	s->slot = *slot;
}

/* This agent did not run, and has not seen what was written meanwhile. */
static bool missed_slot_updates(const struct core *c)
{
	return c->node.gap_end.us == c->now.us && c->node.gap_us >= qdisk_cycle_interval_us(c);
}

/* Rule B3a: `n` says on the LAN that its disk works, and is not seen on ours. A node that has died
 * says nothing any more, though it may count as heard for a while. */
static void detect_different_disk(struct core *c, unsigned int n)
{
	const struct peer *p = &c->peers[n];
	struct qdisk_peer_slot *s = &c->qdisk.seen[n];
	bool expected =
		p->reachable && !p->unresponsive && p->verified && p->header.qdisk_ok && local_hb(c)->qdisk_ok;

	if (!expected || missed_slot_updates(c))
		s->expected = HA_TIME_ZERO;
	else if (!s->expected.us)
		s->expected = c->now;
	if (node_mask_has(c->qdisk.writers, n))
		c->qdisk.on_other_disk &= ~node_bit(n);
	else if (s->expected.us && !node_mask_has(c->qdisk.on_other_disk, n) &&
		 ha_time_since(p->header_received, ha_time_max(s->expected, s->written)) >=
			 2 * qdisk_lock_duration_us(c)) {
		c->qdisk.on_other_disk |= node_bit(n);
		core_log(c, EVENT_DISK_OTHER, (uint8_t)n);
	}
}

/* Rule B4: `n` is silent on the LAN, and has written since; earlier writes may be read late. */
static bool is_visible_only_on_disk(const struct core *c, unsigned int n)
{
	const struct qdisk_peer_slot *s = &c->qdisk.seen[n];
	const struct peer *p = &c->peers[n];
	uint64_t late_us = node_mask_has(c->qdisk.disk_only, n) ? 0 : 2 * qdisk_cycle_interval_us(c);

	return node_mask_has(c->qdisk.writers, n) && !p->reachable && s->slot.mode != NODE_MODE_STOPPED &&
	       ha_time_reached(split_listening_done_at(c), c->now) &&
	       (!p->verified || p->silence_us >= ha_time_since(c->now, s->written) + late_us);
}

void qdisk_evaluate_peer_slots(struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, votes_all_nodes(c) & ~node_bit(c->self)) {
		const struct qdisk_peer_slot *s = &c->qdisk.seen[n];
		bool writing = s->written.us && ha_time_since(c->now, s->written) < qdisk_lock_duration_us(c);
		node_mask bit = node_bit(n);
		bool disk_only;

		if (writing != node_mask_has(c->qdisk.writers, n))
			core_set_pending(c, TODO_PLACE); /* as in beats_see() */
		c->qdisk.writers = writing ? c->qdisk.writers | bit : c->qdisk.writers & ~bit;
		detect_different_disk(c, n);
		disk_only = is_visible_only_on_disk(c, n);
		if (disk_only == node_mask_has(c->qdisk.disk_only, n))
			continue;
		c->qdisk.disk_only ^= bit;
		if (disk_only)
			core_log(c, EVENT_DISK_SEEN, (uint8_t)n);
		else if (!c->peers[n].reachable)
			core_log(c, EVENT_DISK_UNSEEN, (uint8_t)n,
				 ha_time_since(c->now, s->written));
	}
}

/* ---- of this node's last life (rule B9) ---- */

/*
 * Rule B3: a hold that goes on being renewed is that of a living machine, of which this one is a
 * copy. It costs no time, since nothing is claimed while the hold may last.
 */
static int check_previous_lock_ended(struct core *c, const struct qdisk_heartbeat *slot)
{
	struct quorum_disk *d = &c->qdisk;

	if (!slot->lock_us)
		return 1;
	if (d->inherited_number_at.us && slot->number != d->inherited_number)
		return -EBUSY;
	if (!d->inherited_number_at.us)
		d->inherited_number_at = c->now;
	d->inherited_number = slot->number;
	return ha_time_since(c->now, d->inherited_number_at) >= slot->lock_us / 2;
}

int qdisk_inherit_local_slot(struct core *c, const struct qdisk_heartbeat *slot)
{
	struct quorum_disk *d = &c->qdisk;
	int r;

	if (slot->incarnation >= local_hb(c)->incarnation) {
		state_loss_on_unknown_slot(c, slot);
		return 0;
	}
	r = check_previous_lock_ended(c, slot);
	if (r <= 0)
		return r;
	d->slot = *slot;
	d->stale_lock_until = slot->lock_us
				? ha_time_add(c->node.started_at, lease_expiry_wait_us(c, slot->lock_us))
				: HA_TIME_ZERO;
	records_observe_epoch(c, slot->epoch);
	return 1;
}
