/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Acquires, renews and releases the quorum disk lock (docs/design/disk.md, B4 to B13). An I/O cycle
 * on the disk may take arbitrarily long. The lock goes through these phases:
 *   IDLE      -> CLAIMING    this node writes a claim
 *   CLAIMING  -> HOLDING     no rival has a higher claim
 *   HOLDING   -> HOLDING     the lock is renewed
 *   HOLDING   -> CONTESTED   a rival has a higher claim
 *   CONTESTED -> HOLDING     the rival holds no lock
 *   any phase -> IDLE        the lock is released or lost
 */
#include "agent/core/state.h"

#include <errno.h>

#define YIELDS_MAX 16
/*
 * The number of epochs that this node reserves in its slot on the quorum disk, so that a view with
 * half of the votes normally needs no extra write (B12).
 */
#define EPOCHS_AHEAD 16
/*
 * The lock gives no quorum if a cycle takes half of the lock's duration. The warning begins a
 * little earlier (B7a).
 */
#define SLOW_CYCLE_PERCENT 40

static struct qdisk_heartbeat *get_peer_slot(struct core *c, unsigned int n)
{
	return &c->qdisk.seen[n].slot;
}

/*
 * Starts the next cycle as soon as possible, but not before the retry time if the last cycle
 * failed.
 */
static void expedite_next_cycle(struct core *c)
{
	c->qdisk.next = ha_time_min(c->qdisk.next, ha_time_max(c->now, c->qdisk.retry_at));
}

/*
 * Returns the rivals: the nodes in the other half of the split, which this node's disk lock
 * excludes or would exclude (B5).
 */
static node_mask get_rival_nodes(const struct core *c)
{
	const struct quorum_disk *d = &c->qdisk;

	if (d->phase != DISK_IDLE)
		return d->against;
	return d->half ? votes_all_nodes(c) & ~d->half : 0;
}

/*
 * Returns whether the other half of an even split writes to the quorum disk and could serve, while
 * this half could not. A half that can still run groups yields only to a slot that was written
 * after the split, because the other half may have died or lost its clients too (B10a).
 */
static bool only_other_half_can_serve(const struct core *c)
{
	unsigned int n;

	if (c->qdisk.can_serve && !c->qdisk.lost_clients)
		return false;
	node_mask_for_each (n, get_rival_nodes(c) & c->qdisk.writers) {
		const struct qdisk_heartbeat *b = &c->qdisk.seen[n].slot;

		if (c->qdisk.can_serve && node_mask_has(b->reachable, c->self) &&
		    !node_mask_has(c->qdisk.disk_only, n))
			continue;
		if (b->eligible && b->mode == NODE_MODE_ONLINE && c->cfg.nodes[n].hosts &&
		    votes_is_decidable_half(c, (node_bit(n) | b->reachable) & get_rival_nodes(c)))
			return true;
	}
	return false;
}

/* ---- the disk slots of the nodes in the other half (rivals) ---- */

static ha_time rival_locks_expire_at(const struct core *c)
{
	ha_time at = HA_TIME_ZERO;
	unsigned int n;

	node_mask_for_each (n, get_rival_nodes(c))
		at = ha_time_max(at, qdisk_peer_lock_expiry(c, n));
	return at;
}

static bool rival_has_higher_claim(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, c->qdisk.against) {
		if (c->qdisk.seen[n].slot.claim > c->qdisk.slot.claim)
			return true;
	}
	return false;
}

/*
 * Returns whether a node of the other half has written a lock to the quorum disk since this node
 * read the disk to prepare its own claim.
 */
static bool rival_locked_since_claim(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, c->qdisk.against) {
		if (c->qdisk.seen[n].slot.lock_us &&
		    ha_time_before(c->qdisk.claim_read_at, c->qdisk.seen[n].lock_since))
			return true;
	}
	return false;
}

/* ---- the lock ---- */

/* Whether the installed view or the lease depends on the lock. */
static bool is_lock_needed(const struct core *c)
{
	return local_hb(c)->installed.epoch &&
	       (!votes_is_majority(c, local_hb(c)->installed.members) ||
		ha_time_before(c->lease.quorum_until, c->lease.until));
}

/*
 * Returns whether this node has proposed a view that has no majority. Such a proposal must be
 * dropped when the disk lock ends, or the view could be installed without the lock.
 */
static bool has_even_split_proposal(const struct core *c)
{
	const struct view *v = &local_hb(c)->accepted;

	return v->members && v->coordinator == c->self && !votes_is_majority(c, v->members);
}

/*
 * Returns whether some nodes of this half of the split are gone and this node has no lease, so that
 * the quorum disk lock is of no further use.
 */
static bool has_lost_half_and_lease(const struct core *c)
{
	return !c->qdisk.half && !c->lease.valid &&
	       (local_hb(c)->installed.members & ~local_hb(c)->proposed);
}

/*
 * Returns whether the lock that is recorded in this node's slot on the quorum disk is no longer
 * needed (B10b).
 */
static bool is_recorded_lock_unused(const struct core *c)
{
	return c->lease.valid ? !is_lock_needed(c) : node_local_holds_nothing(c);
}

/*
 * Gives up the quorum disk lock, and ends the lease if it depends on the lock. The lock's entry on
 * the disk is cleared later, by update_lock_state().
 */
static void end_disk_lock(struct core *c)
{
	struct quorum_disk *d = &c->qdisk;
	bool held = d->lock_until.us != 0;

	d->phase = DISK_IDLE;
	d->stale_lock_until = ha_time_add(d->sent, lease_expiry_wait_us(c, d->slot.lock_us));
	d->lock_until = HA_TIME_ZERO;
	d->epoch = 0;
	if (held && (is_lock_needed(c) || has_even_split_proposal(c)))
		lease_terminate(c);
	core_set_pending(c, TODO_AGAIN);
}

/*
 * Logs the loss of the quorum disk lock and gives it up. `reason` is the argument of
 * EVENT_DISK_LOCK_LOST.
 */
static void lose_disk_lock(struct core *c, unsigned int reason)
{
	if (c->qdisk.lock_until.us)
		core_log(c, EVENT_DISK_LOCK_LOST, c->self, reason);
	end_disk_lock(c);
}

static void release_disk_lock(struct core *c)
{
	if (c->qdisk.lock_until.us)
		core_log(c, EVENT_DISK_LOCK_RELEASED, c->self);
	end_disk_lock(c);
}

/* Delays this node's next claim, because another node wants the lock too. */
static void back_off_from_rival(struct core *c)
{
	struct quorum_disk *d = &c->qdisk;

	d->half_since = c->now;
	d->yields = d->yields < YIELDS_MAX ? (uint8_t)(d->yields + 1) : YIELDS_MAX;
}

/*
 * Chooses a new claim (ballot) number for the disk lock that is higher than all claim numbers on
 * the disk and unique to this node, and enters `phase` (B6 step 2, B8).
 */
static void raise_lock_claim(struct core *c, enum qdisk_lock_phase phase)
{
	uint64_t highest = c->qdisk.slot.claim;
	unsigned int n;

	node_mask_for_each (n, votes_all_nodes(c))
		highest =
			get_peer_slot(c, n)->claim > highest ? get_peer_slot(c, n)->claim : highest;
	c->qdisk.slot.claim = (highest / NODES_MAX + 1) * NODES_MAX + c->self;
	c->qdisk.phase = (uint8_t)phase;
	expedite_next_cycle(c);
}

/*
 * Prepares the slot for the next write of the lock. Every write, including a retry, gets a new
 * renewal number, because the lock's duration counts from that write (B6 step 4, B7).
 */
static void prepare_lock_renewal(struct core *c)
{
	struct quorum_disk *d = &c->qdisk;

	if (c->membership.highest_epoch + EPOCHS_AHEAD / 2 > d->slot.epoch)
		d->slot.epoch = c->membership.highest_epoch + EPOCHS_AHEAD;
	/*
	 * The disk lock must last as long as any outstanding lease, including a longer lease that
	 * was granted under an earlier timeout multiplier.
	 */
	d->slot.lock_us = qdisk_lock_duration_us(c);
	if (is_lock_needed(c) && ha_time_since(c->lease.until, c->now) > d->slot.lock_us)
		d->slot.lock_us = ha_time_since(c->lease.until, c->now);
	d->lock_until = ha_time_min(d->lock_until, ha_time_add(c->now, d->slot.lock_us));
	d->slot.renewal++;
}

/*
 * Raises this node's epoch above the epochs reserved on the quorum disk, because the other half of
 * a split may have used them (B12).
 */
static void adopt_slot_epochs(struct core *c)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		records_observe_epoch(c, get_peer_slot(c, n)->epoch);
}

static void on_lock_renewed(struct core *c)
{
	struct quorum_disk *d = &c->qdisk;
	ha_time until = ha_time_add(d->sent, d->slot.lock_us);

	/* The disk I/O took so long that the lock has already expired. */
	if (ha_time_reached(until, c->now)) {
		lose_disk_lock(c, 0);
		return;
	}
	if (!d->lock_until.us)
		core_log(c, EVENT_DISK_LOCK_ACQUIRED, c->self, d->against);
	if (!d->lock_until.us || d->digest != d->digest_in_flight)
		core_set_pending(c, TODO_PLACE);
	d->lock_until = ha_time_max(d->lock_until, until);
	d->epoch = d->slot.epoch;
	d->digest = d->digest_in_flight;
	d->yields = 0;
	core_set_pending(c, TODO_AGAIN);
}

/*
 * Handles a competing claim for the disk lock with a higher number than ours (B8). If this node
 * does not hold the lock yet, it starts over, because the other node may have held the lock
 * meanwhile.
 */
static void contest_rival_claim(struct core *c)
{
	if (ha_time_before(c->now, c->qdisk.lock_until)) {
		raise_lock_claim(c, DISK_CONTESTED);
	} else if (ha_time_reached(rival_locks_expire_at(c), c->now)) {
		c->qdisk.claim_read_at = c->now;
		raise_lock_claim(c, DISK_CLAIMING);
	} else {
		back_off_from_rival(c);
		lose_disk_lock(c, 1);
	}
}

/* Advances the disk lock's state machine after a successful I/O cycle. */
static void advance_lock_phase(struct core *c)
{
	struct quorum_disk *d = &c->qdisk;
	bool above = rival_has_higher_claim(c);

	switch (d->phase) {
	case DISK_IDLE:
		break;
	case DISK_CLAIMING:
		if (above || rival_locked_since_claim(c)) {
			back_off_from_rival(c);
			end_disk_lock(c);
			break;
		}
		adopt_slot_epochs(c);
		d->phase = DISK_HOLDING;
		expedite_next_cycle(c);
		break;
	case DISK_HOLDING:
		if (above)
			contest_rival_claim(c);
		/* Release the lock if only the other half of the split can run the groups. */
		else if (d->half && only_other_half_can_serve(c))
			release_disk_lock(c);
		else
			on_lock_renewed(c);
		break;
	case DISK_CONTESTED:
		if (!ha_time_reached(rival_locks_expire_at(c), c->now)) {
			back_off_from_rival(c);
			lose_disk_lock(c, 1);
		} else if (above) {
			raise_lock_claim(c, DISK_CONTESTED);
		} else {
			d->phase = DISK_HOLDING;
			expedite_next_cycle(c);
		}
		break;
	}
}

/* ---- poison pills: telling a node through the disk to take itself down (B13) ---- */

/* Returns an unreachable node that may still run a group that this view needs, or NODE_NONE. */
static uint8_t choose_poison_pill_target(const struct core *c)
{
	unsigned int n;

	if (!core_may_write_records(c) || core_in_maintenance_mode(c))
		return NODE_NONE;
	node_mask_for_each (n, c->fencing.needed & ~local_hb(c)->installed.members) {
		if (!c->peers[n].reachable &&
		    c->qdisk.seen[n].slot.incarnation > c->qdisk.poisoned[n])
			return (uint8_t)n;
	}
	return NODE_NONE;
}

static void add_poison_pill_to_cycle(struct core *c, struct core_action *round)
{
	uint8_t n = choose_poison_pill_target(c);

	round->disk.command_to = n;
	if (n == NODE_NONE)
		return;
	round->disk.command = (struct qdisk_poison_pill){
		.incarnation = c->qdisk.seen[n].slot.incarnation, .by = c->self};
	c->qdisk.poisoned[n] = round->disk.command.incarnation;
	core_log(c, EVENT_POISON_PILL_SENT, n, round->disk.command.incarnation);
}

/*
 * Returns whether this node must obey a poison pill from `sender`. The pill is ignored if this node
 * has a valid lease or two-way contact with the sender, which shows that this node has not been
 * excluded. The pill is also ignored if this node runs nothing but parked groups (L30).
 */
static bool must_obey_poison_pill(const struct core *c, uint8_t sender)
{
	const struct peer *p = &c->peers[sender];

	return !c->lease.valid && !parking_all_offline_or_contained(c) &&
	       !parking_awaits_reservation(c) &&
	       !(p->reachable && p->header.peer[c->self].reachable);
}

/*
 * Returns whether a poison pill is obsolete because this node has joined a view with the sender
 * since first reading the pill. The check is needed because pills stay on the disk indefinitely.
 */
static bool is_poison_pill_obsolete(struct core *c, const struct qdisk_poison_pill *pill)
{
	struct quorum_disk *d = &c->qdisk;

	if (d->pill_incarnation != pill->incarnation) {
		d->pill_incarnation = pill->incarnation;
		d->pill_read_at = c->now;
	}
	return node_mask_has(local_hb(c)->installed.members, pill->by) &&
	       ha_time_before(d->pill_read_at, c->membership.installed_at);
}

/*
 * Obeys a poison pill by taking the `on_quorum_loss` action. If that action would leave the node
 * running, reboots the node instead.
 */
static void handle_poison_pill(struct core *c, const struct qdisk_poison_pill *pill)
{
	static const struct final_origin no_origin = {UINT16_MAX, UINT16_MAX, UINT16_MAX};
	enum final_action action = c->cfg.quorum_loss;
	bool obsolete;

	if (pill->incarnation != local_hb(c)->incarnation || pill->by >= c->cfg.n_nodes ||
	    is_self(c, pill->by) || c->qdisk.pill_handled == pill->incarnation)
		return;
	obsolete = is_poison_pill_obsolete(c, pill);
	if (!obsolete && !must_obey_poison_pill(c, pill->by))
		return;
	c->qdisk.pill_handled = pill->incarnation;
	if (obsolete)
		return;
	if (action < FINAL_SHUTDOWN || action == FINAL_STOP_RESOURCE || action == FINAL_IO_FENCE)
		action = FINAL_REBOOT;
	core_log(c, EVENT_POISON_PILL_RECEIVED, pill->by, action, pill->incarnation);
	(void)final_action_execute(c, action, true, &no_origin);
}

/* ---- I/O cycles ---- */

static void on_slot_conflict(struct core *c, const struct qdisk_heartbeat *slot)
{
	core_log(c, EVENT_DUPLICATE_NODE, c->self, slot->incarnation);
	lose_disk_lock(c, 1);
	c->qdisk.state = QDISK_STATE_SLOT_CONFLICT;
}

/*
 * Returns whether this node should now overwrite the records that it stored on the quorum disk
 * before it restarted. The stored records are overwritten once, when the node's own records are up
 * to date (B12a).
 */
static bool must_replace_stored_records(const struct core *c)
{
	return !c->qdisk.replaced && state_loss_has_caught_up(c);
}

/*
 * Returns whether this node's view has only half of the votes, and its newest records are not yet
 * on the quorum disk (B12).
 */
static bool must_store_records(const struct core *c)
{
	return c->qdisk.lock_until.us && c->qdisk.digest != c->persist.digest &&
	       local_hb(c)->installed.epoch &&
	       !votes_is_majority(c, local_hb(c)->installed.members);
}

/*
 * Returns whether this node holds the disk lock and has used up the epochs that it reserved on the
 * disk, so that it must reserve more before it can propose a view.
 */
static bool must_reserve_epochs(const struct core *c)
{
	return c->qdisk.lock_until.us && c->qdisk.epoch <= c->membership.highest_epoch;
}

/*
 * Returns whether a node of the other half has stopped and is about to release the disk lock. This
 * node then polls the disk continuously, because it must take the lock before the stopped node's
 * last grant expires (B10b).
 */
static bool rival_is_releasing_lock(const struct core *c)
{
	unsigned int n;

	if (c->qdisk.phase != DISK_IDLE)
		return false;
	node_mask_for_each (n, get_rival_nodes(c)) {
		if (c->peers[n].reachable && c->peers[n].header.mode == NODE_MODE_STOPPED &&
		    !ha_time_reached(qdisk_peer_lock_expiry(c, n), c->now))
			return true;
	}
	return false;
}

static void begin_disk_cycle(struct core *c)
{
	struct quorum_disk *d = &c->qdisk;
	struct qdisk_heartbeat *b = &d->slot;
	struct core_action *a = core_emit_action(c, CORE_ACTION_DISK);

	d->sent = c->now;
	d->next = ha_time_add(c->now, qdisk_cycle_interval_us(c));
	d->round = ++d->last_round ? d->last_round : ++d->last_round;
	a->disk.round = d->round;
	a->disk.command_to = NODE_NONE;
	a->disk.timeout_us = qdisk_lock_duration_us(c);
	a->disk.write = d->inherited;
	if (!d->inherited)
		return;
	add_poison_pill_to_cycle(c, a);
	if (d->phase == DISK_HOLDING)
		prepare_lock_renewal(c);
	b->incarnation = local_hb(c)->incarnation;
	b->number++;
	b->installed = local_hb(c)->installed.epoch;
	b->reachable = 0;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		b->reachable |= c->peers[n].reachable ? node_bit(n) : 0;
	b->mode = local_hb(c)->mode;
	b->empty = node_local_holds_nothing(c);
	b->eligible = d->can_serve && !d->lost_clients;
	a->disk.beat = *b;
	a->disk.read_records = d->phase == DISK_CLAIMING;
	a->disk.state = d->replaces = must_store_records(c) || must_replace_stored_records(c);
	if (a->disk.state)
		d->digest_in_flight = c->persist.digest;
}

static void mark_disk_lost(struct core *c, const char *text)
{
	struct quorum_disk *d = &c->qdisk;

	if (d->state != QDISK_STATE_LOST)
		core_set_event_text(core_log(c, EVENT_QUORUM_DISK_LOST, c->self,
					     d->succeeded_at.us
						     ? ha_time_since(c->now, d->succeeded_at)
						     : UINT64_MAX),
				    text);
	d->state = QDISK_STATE_LOST;
}

/*
 * Abandons the current I/O cycle, whose writes may or may not have reached the disk. The next write
 * is read back before it counts.
 */
static void abandon_disk_cycle(struct core *c)
{
	struct quorum_disk *d = &c->qdisk;

	d->round = 0;
	d->digest_in_flight = d->digest = 0;
	d->retry_at = ha_time_add(d->sent, qdisk_cycle_interval_us(c));
	/* The abandoned I/O cycle may not have written its poison pills, so write them again. */
	memset(d->poisoned, 0, sizeof d->poisoned);
	if (d->phase != DISK_IDLE && !ha_time_before(c->now, d->lock_until))
		end_disk_lock(c);
}

/*
 * Prevents this node from claiming the disk lock for one lock duration. Another node may hold a
 * lock whose entry is missing from the disk, and that lock will have been rewritten or have expired
 * by then (B3b).
 */
static void start_observation_period(struct core *c)
{
	c->qdisk.no_claim_until =
		ha_time_add(c->now, lease_expiry_wait_us(c, qdisk_lock_duration_us(c)));
}

/*
 * Handles a failed I/O cycle. -ESTALE means that the disk has lost our writes, and may therefore
 * have lost other nodes' writes too.
 */
static void on_disk_cycle_failed(struct core *c, const struct core_event *event)
{
	abandon_disk_cycle(c);
	if (event->disk.result != -ESTALE) {
		mark_disk_lost(c, event->disk.text);
		return;
	}
	start_observation_period(c);
	c->qdisk.replaced = false;
	core_log(c, EVENT_QUORUM_DISK_REVERTED, c->self);
}

/* Whether our slot still holds our last write. If not, another machine is using it (B3). */
static bool slot_matches_last_write(const struct core *c, const struct qdisk_heartbeat *slot)
{
	return slot->incarnation == c->qdisk.slot.incarnation &&
	       slot->number == c->qdisk.slot.number;
}

void qdisk_on_cycle_done(struct core *c, const struct core_event *event)
{
	struct quorum_disk *d = &c->qdisk;
	const struct qdisk_heartbeat *slots = event->disk.slots;

	if (!d->round || event->disk.round != d->round)
		return;
	if (event->disk.result < 0) {
		on_disk_cycle_failed(c, event);
		return;
	}
	d->round = 0;
	d->replaced |= d->replaces;
	d->took_us = ha_time_since(c->now, d->sent);
	if (d->took_us >= qdisk_lock_duration_us(c) / 100 * SLOW_CYCLE_PERCENT)
		d->slow_until = ha_time_add(c->now, 2 * c->cfg.disk_timeout_us);
	d->overtaken = false;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		if (!is_self(c, n))
			qdisk_on_peer_slot(c, n, &slots[n]);
	if (d->inherited && !slot_matches_last_write(c, &slots[c->self])) {
		on_slot_conflict(c, &slots[c->self]);
		return;
	}
	if (ha_time_since(c->now, d->succeeded_at) >= qdisk_lock_duration_us(c))
		start_observation_period(c);
	d->succeeded_at = c->now;
	if (!d->inherited) {
		int r = qdisk_inherit_local_slot(c, &slots[c->self]);

		if (r < 0) {
			on_slot_conflict(c, &slots[c->self]);
			return;
		}
		d->inherited = r > 0;
		if (d->inherited)
			expedite_next_cycle(c);
	} else if (d->overtaken) {
		/*
		 * The other half has taken the lock meanwhile, as can happen if this machine was
		 * paused (B7).
		 */
		lose_disk_lock(c, 1);
	} else {
		advance_lock_phase(c);
	}
	handle_poison_pill(c, &event->disk.poison_pill);
	if (d->took_us >= qdisk_lock_duration_us(c))
		return; /* The I/O cycle took too long to count as evidence that the disk works. */
	if (d->state == QDISK_STATE_LOST)
		core_log(c, EVENT_QUORUM_DISK_RECOVERED, c->self);
	d->state = d->inherited ? QDISK_STATE_OK : QDISK_STATE_STARTING;
}

/*
 * Merges the records that the other half has stored on the quorum disk. If the records are from a
 * view without this node, this node's lease ends (L6).
 */
void qdisk_on_peer_records(struct core *c, const struct core_event *event)
{
	restore_merge_peer_state(c, event->disk_records.state);
	if (!local_hb(c)->installed.epoch || records_newest_epoch(c) <= local_hb(c)->promised)
		return;
	lease_end_on_exclusion(c, (uint8_t)node_mask_first(c->qdisk.against),
			       records_newest_epoch(c));
}

void qdisk_after_hot_restart(struct core *c)
{
	if (c->qdisk.round)
		abandon_disk_cycle(c);
	c->qdisk.next = c->now;
}

/* ---- periodic work ---- */

static void set_local_half(struct core *c, node_mask half)
{
	struct quorum_disk *d = &c->qdisk;

	if (half == d->half)
		return;
	if (half && !d->half)
		d->half_since = c->now;
	d->half = half;
	if (!half)
		d->yields = 0;
	/*
	 * Release the lock if the other half has gained a node since the lock was claimed, because
	 * the lock does not exclude that node.
	 */
	if (half && d->phase != DISK_IDLE && (votes_all_nodes(c) & ~half & ~d->against))
		release_disk_lock(c);
	core_set_pending(c, TODO_AGAIN);
}

/*
 * Returns whether a node of the other half uses a different quorum disk, or may do so because its
 * configuration differs (B3a).
 */
static bool rival_may_use_other_disk(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, get_rival_nodes(c) & ~c->qdisk.writers) {
		const struct peer *p = &c->peers[n];

		if (p->header.mode != NODE_MODE_STOPPED &&
		    (node_mask_has(c->qdisk.on_other_disk, n) || (p->reachable && p->mismatch)))
			return true;
	}
	return false;
}

/* Whether this half may claim the lock once its waiting time has passed. */
static bool may_claim_lock(const struct core *c)
{
	const struct quorum_disk *d = &c->qdisk;

	/*
	 * Do not claim the lock if a loss of state prevents this half from forming a view (P7). The
	 * lock would only block the other half.
	 */
	return d->half && state_loss_allows_view(c, d->half) && d->phase == DISK_IDLE &&
	       d->inherited && !d->slot.lock_us && !d->round && !only_other_half_can_serve(c) &&
	       !rival_may_use_other_disk(c);
}

static ha_time earliest_claim_time(const struct core *c)
{
	return ha_time_max(c->qdisk.no_claim_until,
			   ha_time_max(rival_locks_expire_at(c), split_lock_claim_time(c)));
}

/*
 * Claims the quorum disk lock. The half without priority first reads the disk once more, because
 * the other half may have the lock by now.
 */
static void begin_lock_claim(struct core *c)
{
	struct quorum_disk *d = &c->qdisk;

	if (!split_half_has_priority(c, d->half) &&
	    ha_time_before(d->succeeded_at, earliest_claim_time(c))) {
		expedite_next_cycle(c);
		return;
	}
	d->against = get_rival_nodes(c);
	d->claim_read_at = d->succeeded_at;
	raise_lock_claim(c, DISK_CLAIMING);
}

static void update_lock_state(struct core *c)
{
	struct quorum_disk *d = &c->qdisk;

	if (d->lock_until.us && ha_time_reached(d->lock_until, c->now))
		lose_disk_lock(c, 0);
	if (d->phase != DISK_IDLE && !d->half && (!is_lock_needed(c) || has_lost_half_and_lease(c)))
		release_disk_lock(c);
	/* Clear the recorded lock once nothing relies on it or it has expired (B9, B10b). */
	if (d->slot.lock_us && d->phase == DISK_IDLE &&
	    (is_recorded_lock_unused(c) || ha_time_reached(d->stale_lock_until, c->now))) {
		d->slot.lock_us = 0;
		expedite_next_cycle(c);
	}
	if (may_claim_lock(c) && ha_time_reached(earliest_claim_time(c), c->now))
		begin_lock_claim(c);
}

/*
 * Whether to tell the peers that this node's access to the quorum disk works. If disk I/O hangs,
 * the result becomes false before the lock expires (B10).
 */
static bool is_disk_responsive(const struct core *c)
{
	const struct quorum_disk *d = &c->qdisk;

	return d->state == QDISK_STATE_OK &&
	       !(d->round && ha_time_since(c->now, d->sent) >= qdisk_lock_duration_us(c) / 2);
}

static bool uses_quorum_disk(const struct core *c)
{
	return c->cfg.disk_timeout_us && c->node.incarnation_stored &&
	       c->qdisk.state != QDISK_STATE_SLOT_CONFLICT;
}

void qdisk_update_state(struct core *c)
{
	struct quorum_disk *d = &c->qdisk;
	enum half_rating rating;

	if (!uses_quorum_disk(c))
		return;
	set_local_half(c, split_find_local_half(c));
	/*
	 * Bring the next cycle forward if the interval has shrunk, as it does when a timeout
	 * multiplier ends.
	 */
	d->next = ha_time_min(d->next, ha_time_add(c->now, qdisk_cycle_interval_us(c)));
	/*
	 * With a majority in the view, no other half can hold the lock, so cancel any wait before a
	 * claim.
	 */
	if (votes_is_majority(c, local_hb(c)->installed.members))
		d->no_claim_until = c->now;
	qdisk_evaluate_peer_slots(c);
	rating = split_rate_half(c, d->half ? d->half : node_bit(c->self));
	d->can_serve = rating != HALF_UNFIT;
	d->lost_clients = rating == HALF_LOST_CLIENTS;
	update_lock_state(c);
	if (must_store_records(c) || must_reserve_epochs(c) || rival_is_releasing_lock(c))
		expedite_next_cycle(c);
	if (d->round && ha_time_since(c->now, d->sent) >= qdisk_lock_duration_us(c))
		mark_disk_lost(c, "no answer");
	local_hb(c)->qdisk_ok = is_disk_responsive(c);
	if (!local_hb(c)->qdisk_ok)
		d->unresponsive_at = c->now;
}

void qdisk_start_cycle_if_due(struct core *c)
{
	if (uses_quorum_disk(c) && !c->qdisk.round && ha_time_reached(c->qdisk.next, c->now))
		begin_disk_cycle(c);
}

ha_time qdisk_next_deadline(const struct core *c)
{
	const struct quorum_disk *d = &c->qdisk;
	ha_time t = HA_TIME_NEVER;

	if (!uses_quorum_disk(c))
		return t;
	if (d->lock_until.us)
		t = d->lock_until;
	if (!d->round)
		t = ha_time_min(t, d->next);
	else if (d->state != QDISK_STATE_LOST)
		t = ha_time_min(t, ha_time_add(d->sent, qdisk_lock_duration_us(c)));
	if (may_claim_lock(c) && !ha_time_reached(earliest_claim_time(c), c->now))
		t = ha_time_min(t, earliest_claim_time(c));
	if (state_loss_qdisk_wait_until(c).us)
		t = ha_time_min(t, state_loss_qdisk_wait_until(c));
	return ha_time_min(t, split_next_deadline(c));
}
