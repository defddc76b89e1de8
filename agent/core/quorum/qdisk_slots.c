/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Evaluates the slots that other nodes write on the quorum disk (docs/design/disk.md, B3a and
 * B4). */
#include "agent/core/state.h"

#include <errno.h>

static bool lock_fields_equal(const struct qdisk_heartbeat *a, const struct qdisk_heartbeat *b)
{
	return a->claim == b->claim && a->lock_us == b->lock_us && a->renewal == b->renewal;
}

/*
 * Whether the incarnation of `n` that wrote its slot is confirmed off. Fencing that may only have
 * cut off its storage is not enough (X13).
 */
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
 * Discards the confirmations that node `n` is down if it has restarted since, as shown by the newer
 * `incarnation` that has now taken the disk lock (Q2, Q3). During a split, the disk may be the only
 * evidence of that restart.
 */
static void invalidate_down_confirmations(struct core *c, unsigned int n, uint64_t incarnation)
{
	const struct peer *p = &c->peers[n];

	c->qdisk.seen[n].locked_incarnation = incarnation;
	if (p->left_incarnation < incarnation)
		down_end_confirmation(c, (uint8_t)n, DOWN_RECORD_LEFT);
	if (p->fenced_incarnation < incarnation)
		down_end_confirmation(c, (uint8_t)n, DOWN_RECORD_OFF);
}

void qdisk_on_peer_slot(struct core *c, unsigned int n, const struct qdisk_heartbeat *slot)
{
	struct qdisk_peer_slot *s = &c->qdisk.seen[n];

	/* Ignore a slot that is older than a previously read version of the same slot (B3). */
	if (slot->incarnation < s->slot.incarnation ||
	    (slot->incarnation == s->slot.incarnation && slot->number < s->slot.number))
		return;
	if (!s->read || !lock_fields_equal(&s->slot, slot)) {
		s->lock_since = c->now;
		/* A changed lock affects which nodes can get a lease (B10). */
		core_set_pending(c, TODO_PLACE);
	}
	if (s->read && (s->slot.incarnation != slot->incarnation || s->slot.number != slot->number))
		s->written = c->now;
	if (slot->renewal != s->slot.renewal)
		invalidate_down_confirmations(c, n, slot->incarnation);
	/*
	 * Detect that a node of the other half has taken the lock from this node. Requiring a
	 * higher claim number and a higher epoch than ours rules out a delayed write by an earlier
	 * holder (B12).
	 */
	c->qdisk.overtaken |= s->read && slot->renewal != s->slot.renewal &&
			      slot->claim > c->qdisk.slot.claim &&
			      slot->epoch > c->qdisk.slot.epoch && c->qdisk.lock_until.us &&
			      node_mask_has(c->qdisk.against, n);
	s->read = true;
	s->slot = *slot;
}

/*
 * Returns whether this daemon has just resumed from a stall that made it skip a read of the quorum
 * disk.
 */
static bool missed_slot_updates(const struct core *c)
{
	return c->node.gap_end.us == c->now.us && c->node.gap_us >= qdisk_cycle_interval_us(c);
}

/*
 * Detects that node `n` uses a different quorum disk: its heartbeats report a working disk, but its
 * slot on our disk does not change (B3a). Only the time up to the node's last heartbeat is
 * considered, so that a node that has just died is not reported.
 */
static void detect_different_disk(struct core *c, unsigned int n)
{
	const struct peer *p = &c->peers[n];
	struct qdisk_peer_slot *s = &c->qdisk.seen[n];
	bool expected = p->reachable && !p->unresponsive && p->verified && p->header.qdisk_ok &&
			local_hb(c)->qdisk_ok;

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
		core_log(c, EVENT_QUORUM_DISK_MISMATCH, (uint8_t)n);
	}
}

/*
 * Whether node `n` has written to the quorum disk after becoming unreachable on the network (B4).
 * The margin allows for writes that were made earlier but read late.
 */
static bool is_visible_only_on_disk(const struct core *c, unsigned int n)
{
	const struct qdisk_peer_slot *s = &c->qdisk.seen[n];
	const struct peer *p = &c->peers[n];
	uint64_t late_us =
		node_mask_has(c->qdisk.disk_only, n) ? 0 : 2 * qdisk_cycle_interval_us(c);

	return node_mask_has(c->qdisk.writers, n) && !p->reachable &&
	       s->slot.mode != NODE_MODE_STOPPED &&
	       ha_time_reached(split_listening_done_at(c), c->now) &&
	       (!p->verified || p->silence_us >= ha_time_since(c->now, s->written) + late_us);
}

void qdisk_evaluate_peer_slots(struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, votes_all_nodes(c) & ~node_bit(c->self)) {
		const struct qdisk_peer_slot *s = &c->qdisk.seen[n];
		bool writing = s->written.us &&
			       ha_time_since(c->now, s->written) < qdisk_lock_duration_us(c);
		node_mask bit = node_bit(n);
		bool disk_only;

		if (writing != node_mask_has(c->qdisk.writers, n))
			/* The set of writers affects which nodes can get a lease (B10). */
			core_set_pending(c, TODO_PLACE);
		c->qdisk.writers = writing ? c->qdisk.writers | bit : c->qdisk.writers & ~bit;
		detect_different_disk(c, n);
		disk_only = is_visible_only_on_disk(c, n);
		if (disk_only == node_mask_has(c->qdisk.disk_only, n))
			continue;
		c->qdisk.disk_only ^= bit;
		if (disk_only)
			core_log(c, EVENT_DISK_HEARTBEAT_ONLY, (uint8_t)n);
		else if (!c->peers[n].reachable)
			core_log(c, EVENT_DISK_HEARTBEAT_LOST, (uint8_t)n,
				 ha_time_since(c->now, s->written));
	}
}

/* ---- the slot of this node's previous incarnation (B9) ---- */

/*
 * Checks that a lock found in this node's own slot is a leftover from before the restart, by
 * watching the slot for half of the lock's duration. Returns 1 if there is no lock or the slot has
 * not changed, and 0 if it is too early to tell. Returns -EBUSY if the slot has changed, which
 * means that another machine runs with this node's identity (B3).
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
	d->stale_lock_until = slot->lock_us ? ha_time_add(c->node.started_at,
							  lease_expiry_wait_us(c, slot->lock_us))
					    : HA_TIME_ZERO;
	records_observe_epoch(c, slot->epoch);
	return 1;
}
