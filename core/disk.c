/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * This node and the quorum disk (docs/disk.md, rules B4 to B13). A round may take for ever.
 *
 *   IDLE --claim--> CLAIMING --nobody above--> HOLDING --renewed--> HOLDING --let go--> IDLE
 *                                                 ^  \--somebody claims above--> CONTESTED
 *                                                 \------- he has no hold ----------/
 */
#include "core/internal.h"

#include <errno.h>

#define YIELDS_MAX   16
#define EPOCHS_AHEAD 16 /* of views by half of the votes, which then need no write (rule B12) */

static struct disk_beat *seen(struct core *c, unsigned int n)
{
	return &c->qdisk.seen[n].beat;
}

/* The next round, but not before its time if the last one failed. */
static void hurry(struct core *c)
{
	c->qdisk.next = ha_time_min(c->qdisk.next, ha_time_max(c->now, c->qdisk.retry_at));
}

/* Against whom the hold is, or would be (rule B5). */
static node_mask rivals(const struct core *c)
{
	const struct quorum_disk *d = &c->qdisk;

	if (d->stage != DISK_IDLE)
		return d->against;
	return d->half ? core_all(c) & ~d->half : 0;
}

/* Somebody outside has the other half, writes to the disk, and could serve what nobody can here. */
static bool other_is_better(const struct core *c)
{
	unsigned int n;

	if (c->qdisk.fit)
		return false;
	node_mask_for_each (n, rivals(c) & c->qdisk.fresh) {
		const struct disk_beat *b = &c->qdisk.seen[n].beat;

		if (b->fit && b->mode == NODE_MODE_ONLINE && c->cfg.nodes[n].hosts &&
		    core_half(c, (node_bit(n) | b->heard) & rivals(c)))
			return true;
	}
	return false;
}

/* ---- what others have written ---- */

static ha_time all_free_at(const struct core *c)
{
	ha_time at = HA_TIME_ZERO;
	unsigned int n;

	node_mask_for_each (n, rivals(c))
		at = ha_time_max(at, beats_free_at(c, n));
	return at;
}

/* Somebody outside has a higher claim. */
static bool is_above(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, c->qdisk.against) {
		if (c->qdisk.seen[n].beat.claim > c->qdisk.beat.claim)
			return true;
	}
	return false;
}

/* Somebody outside has written down a hold since the read that this claim began with. */
static bool is_overtaken(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, c->qdisk.against) {
		if (c->qdisk.seen[n].beat.hold_us &&
		    ha_time_before(c->qdisk.looked, c->qdisk.seen[n].hold_since))
			return true;
	}
	return false;
}

/* ---- the hold ---- */

/* A view, or a lease, that only the hold made good. */
static bool is_needed(const struct core *c)
{
	return own(c)->installed.epoch && (!core_majority(c, own(c)->installed.members) ||
					   ha_time_before(c->lease.quorum_until, c->lease.until));
}

/* A view that others have yet to accept: it would be good without a hold, and have an old epoch. */
static bool is_proposed(const struct core *c)
{
	const struct view *v = &own(c)->accepted;

	return v->members && v->coordinator == c->self && !core_majority(c, v->members);
}

/* The rest of a half, of which nothing can come any more. */
static bool is_left_over(const struct core *c)
{
	return !c->qdisk.half && !c->lease.valid && (own(c)->installed.members & ~own(c)->wanted);
}

/* Rule B10b: nothing here goes on by what is written down. */
static bool is_unused(const struct core *c)
{
	return c->lease.valid ? !is_needed(c) : mode_is_empty(c);
}

/* From here on nothing counts on the hold; judge_hold() has its end written down. */
static void end_hold(struct core *c)
{
	struct quorum_disk *d = &c->qdisk;
	bool held = d->hold_until.us != 0;

	d->stage = DISK_IDLE;
	d->left_until = ha_time_add(d->sent, lease_clear_us(c, d->beat.hold_us));
	d->hold_until = HA_TIME_ZERO;
	d->epoch = 0;
	if (held && (is_needed(c) || is_proposed(c)))
		lease_end(c);
	todo(c, TODO_AGAIN);
}

/* `why`: as EVENT_DISK_HOLD_LOST has it. */
static void lose(struct core *c, unsigned int why)
{
	if (c->qdisk.hold_until.us)
		core_say(c, EVENT_DISK_HOLD_LOST, c->self, why);
	end_hold(c);
}

static void let_go(struct core *c)
{
	if (c->qdisk.hold_until.us)
		core_say(c, EVENT_DISK_LET_GO, c->self);
	end_hold(c);
}

/* Another node wants the hold, too: this one waits before it claims again. */
static void yield(struct core *c)
{
	struct quorum_disk *d = &c->qdisk;

	d->half_since = c->now;
	d->yields = d->yields < YIELDS_MAX ? (uint8_t)(d->yields + 1) : YIELDS_MAX;
}

/* Rules B6 (2), B8: a claim above all claims that were read. */
static void claim(struct core *c, enum disk_stage stage)
{
	uint64_t most = c->qdisk.beat.claim;
	unsigned int n;

	node_mask_for_each (n, core_all(c))
		most = seen(c, n)->claim > most ? seen(c, n)->claim : most;
	c->qdisk.beat.claim = (most / NODES_MAX + 1) * NODES_MAX + c->self;
	c->qdisk.stage = (uint8_t)stage;
	hurry(c);
}

/* Rules B6 (4), B7. Each write of the hold, also a retry, has a new number: it counts from now. */
static void write_hold(struct core *c)
{
	struct quorum_disk *d = &c->qdisk;

	if (c->membership.highest_epoch + EPOCHS_AHEAD / 2 > d->beat.epoch)
		d->beat.epoch = c->membership.highest_epoch + EPOCHS_AHEAD;
	/* when a ratio ends, a lease that was given under it goes on */
	d->beat.hold_us = hold_length_us(c);
	if (is_needed(c) && ha_time_since(c->lease.until, c->now) > d->beat.hold_us)
		d->beat.hold_us = ha_time_since(c->lease.until, c->now);
	d->hold_until = ha_time_min(d->hold_until, ha_time_add(c->now, d->beat.hold_us));
	d->beat.renewal++;
}

/* Rule B12: what the others did alone is older than all that follows. */
static void go_above(struct core *c)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		epoch_heard(c, seen(c, n)->epoch);
}

static void renewed(struct core *c)
{
	struct quorum_disk *d = &c->qdisk;
	ha_time until = ha_time_add(d->sent, d->beat.hold_us);

	if (ha_time_reached(until, c->now)) { /* it was too slow */
		lose(c, 0);
		return;
	}
	if (!d->hold_until.us)
		core_say(c, EVENT_DISK_HELD, c->self, d->against);
	if (!d->hold_until.us || d->digest != d->digest_in_flight)
		todo(c, TODO_PLACE);
	d->hold_until = ha_time_max(d->hold_until, until);
	d->epoch = d->beat.epoch;
	d->digest = d->digest_in_flight;
	d->yields = 0;
	todo(c, TODO_AGAIN);
}

/* Rule B8: a higher claim was read. Without the hold yet, begin anew: the rival may have had it. */
static void contest(struct core *c)
{
	if (ha_time_before(c->now, c->qdisk.hold_until)) {
		claim(c, DISK_CONTESTED);
	} else if (ha_time_reached(all_free_at(c), c->now)) {
		c->qdisk.looked = c->now;
		claim(c, DISK_CLAIMING);
	} else {
		yield(c);
		lose(c, 1);
	}
}

/* What a round that succeeded means for the hold. */
static void advance(struct core *c)
{
	struct quorum_disk *d = &c->qdisk;
	bool above = is_above(c);

	switch (d->stage) {
	case DISK_IDLE:
		break;
	case DISK_CLAIMING:
		if (above || is_overtaken(c)) {
			yield(c);
			end_hold(c);
			break;
		}
		go_above(c);
		d->stage = DISK_HOLDING;
		hurry(c);
		break;
	case DISK_HOLDING:
		if (above)
			contest(c);
		else if (d->half && other_is_better(c)) /* only here: not when it has just acted */
			let_go(c);
		else
			renewed(c);
		break;
	case DISK_CONTESTED:
		if (!ha_time_reached(all_free_at(c), c->now)) {
			yield(c);
			lose(c, 1);
		} else if (above) {
			claim(c, DISK_CONTESTED);
		} else {
			d->stage = DISK_HOLDING;
			hurry(c);
		}
		break;
	}
}

/* ---- orders to end, by way of the disk (rule B13) ---- */

/* Who cannot be heard, and holds something that this view needs; NODE_NONE. */
static uint8_t whom_to_end(const struct core *c)
{
	unsigned int n;

	if (!core_decides(c) || core_suspended(c))
		return NODE_NONE;
	node_mask_for_each (n, c->fencing.needed & ~own(c)->installed.members) {
		if (!c->peers[n].heard && c->qdisk.seen[n].beat.incarnation > c->qdisk.ordered[n])
			return (uint8_t)n;
	}
	return NODE_NONE;
}

static void poison_order(struct core *c, struct core_action *round)
{
	uint8_t n = whom_to_end(c);

	round->disk.order_to = n;
	if (n == NODE_NONE)
		return;
	round->disk.order = (struct disk_order){.incarnation = c->qdisk.seen[n].beat.incarnation,
						.by = c->self};
	c->qdisk.ordered[n] = round->disk.order.incarnation;
	core_say(c, EVENT_DISK_ORDERED, n, round->disk.order.incarnation);
}

/* Whoever has a valid lease, or is heard again, has not been left; who runs nothing is in nobody's
 * way. */
static bool has_to_end(const struct core *c, uint8_t by)
{
	const struct peer *p = &c->peers[by];

	return !c->lease.valid && !mode_is_empty(c) && !(p->heard && p->head.peer[c->self].heard);
}

/* The order, which stays on the disk, is void: this node was in a view with its giver since. */
static bool is_settled(struct core *c, const struct disk_order *order)
{
	struct quorum_disk *d = &c->qdisk;

	if (d->told != order->incarnation) {
		d->told = order->incarnation;
		d->told_at = c->now;
	}
	return node_mask_has(own(c)->installed.members, order->by) &&
	       ha_time_before(d->told_at, c->membership.installed_at);
}

/* Obeys an order to end by the action of on_quorum_loss; by a reboot if that is too mild. */
static void poison_obey(struct core *c, const struct disk_order *order)
{
	static const struct final_origin nobody = {UINT16_MAX, UINT16_MAX, UINT16_MAX};
	enum final_action action = c->cfg.quorum_loss;
	bool settled;

	if (order->incarnation != own(c)->incarnation || order->by >= c->cfg.n_nodes ||
	    is_self(c, order->by) || c->qdisk.obeyed == order->incarnation)
		return;
	settled = is_settled(c, order);
	if (!settled && !has_to_end(c, order->by))
		return;
	c->qdisk.obeyed = order->incarnation;
	if (settled)
		return;
	if (action < FINAL_SHUTDOWN || action == FINAL_STOP_RESOURCE || action == FINAL_IO_FENCE)
		action = FINAL_REBOOT;
	core_say(c, EVENT_DISK_ORDER, order->by, action, order->incarnation);
	(void)final_take(c, action, true, &nobody);
}

/* ---- rounds ---- */

static void taken(struct core *c, const struct disk_beat *slot)
{
	core_say(c, EVENT_DISK_NAME_TAKEN, c->self, slot->incarnation);
	lose(c, 1);
	c->qdisk.state = DISK_STATE_TAKEN;
}

/* Rule B12a: the rows that a former life has left on the disk are replaced, once. */
static bool replaces_rows(const struct core *c)
{
	return !c->qdisk.replaced && forget_has_caught_up(c);
}

/* Rule B12: this half decides alone, and its newest rows are not on the quorum disk yet. */
static bool owes_rows(const struct core *c)
{
	return c->qdisk.hold_until.us && c->qdisk.digest != c->persist.digest &&
	       own(c)->installed.epoch && !core_majority(c, own(c)->installed.members);
}

/* The disk does not say yet up to which epoch this node has views. */
static bool owes_epoch(const struct core *c)
{
	return c->qdisk.hold_until.us && c->qdisk.epoch <= c->membership.highest_epoch;
}

/* Rule B10b: who says that it has stopped gives its hold back, and grants no lease any more. */
static bool is_due(const struct core *c)
{
	unsigned int n;

	if (c->qdisk.stage != DISK_IDLE)
		return false;
	node_mask_for_each (n, rivals(c)) {
		if (c->peers[n].heard && c->peers[n].head.mode == NODE_MODE_STOPPED &&
		    !ha_time_reached(beats_free_at(c, n), c->now))
			return true;
	}
	return false;
}

static void begin_round(struct core *c)
{
	struct quorum_disk *d = &c->qdisk;
	struct disk_beat *b = &d->beat;
	struct core_action *a = core_act(c, CORE_ACTION_DISK);

	d->sent = c->now;
	d->next = ha_time_add(c->now, hold_interval_us(c));
	d->round = ++d->last_round ? d->last_round : ++d->last_round;
	a->disk.round = d->round;
	a->disk.order_to = NODE_NONE;
	a->disk.timeout_us = hold_length_us(c);
	a->disk.write = d->inherited;
	if (!d->inherited)
		return;
	poison_order(c, a);
	if (d->stage == DISK_HOLDING)
		write_hold(c);
	b->incarnation = own(c)->incarnation;
	b->number++;
	b->installed = own(c)->installed.epoch;
	b->heard = 0;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		b->heard |= c->peers[n].heard ? node_bit(n) : 0;
	b->mode = own(c)->mode;
	b->empty = mode_is_empty(c);
	b->fit = d->fit;
	a->disk.beat = *b;
	a->disk.rows = d->stage == DISK_CLAIMING;
	a->disk.state = d->replaces = owes_rows(c) || replaces_rows(c);
	if (a->disk.state)
		d->digest_in_flight = c->persist.digest;
}

static void failed(struct core *c, const char *text)
{
	struct quorum_disk *d = &c->qdisk;

	if (d->state != DISK_STATE_LOST)
		core_say_text(
			core_say(c, EVENT_DISK_LOST, c->self,
				 d->answered.us ? ha_time_since(c->now, d->answered) : UINT64_MAX),
			text);
	d->state = DISK_STATE_LOST;
}

/* What the round was to write may have been written: what is written next is read back before it
 * counts. */
static void drop_round(struct core *c)
{
	struct quorum_disk *d = &c->qdisk;

	d->round = 0;
	d->digest_in_flight = d->digest = 0;
	d->retry_at = ha_time_add(d->sent, hold_interval_us(c));
	memset(d->ordered, 0, sizeof d->ordered); /* orders to end may be unwritten, too */
	if (d->stage != DISK_IDLE && !ha_time_before(c->now, d->hold_until))
		end_hold(c);
}

/* Rule B3b: from now on this node reads what others write. */
static void begin_to_read(struct core *c)
{
	c->qdisk.blind_until = ha_time_add(c->now, lease_clear_us(c, hold_length_us(c)));
}

/* -ESTALE: what was written is gone, and so may be what others have written. */
static void round_failed(struct core *c, const struct core_event *event)
{
	drop_round(c);
	if (event->disk.result != -ESTALE) {
		failed(c, event->disk.text);
		return;
	}
	begin_to_read(c);
	c->qdisk.replaced = false;
	core_say(c, EVENT_DISK_OLDER, c->self);
}

/* Rule B3: what is in this node's slot is what it wrote. */
static bool is_ours(const struct core *c, const struct disk_beat *slot)
{
	return slot->incarnation == c->qdisk.beat.incarnation &&
	       slot->number == c->qdisk.beat.number;
}

void disk_done(struct core *c, const struct core_event *event)
{
	struct quorum_disk *d = &c->qdisk;
	const struct disk_beat *beats = event->disk.beats;

	if (!d->round || event->disk.round != d->round)
		return;
	if (event->disk.result < 0) {
		round_failed(c, event);
		return;
	}
	d->round = 0;
	d->replaced |= d->replaces;
	d->took_us = ha_time_since(c->now, d->sent);
	d->overtaken = false;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		if (!is_self(c, n))
			beats_see(c, n, &beats[n]);
	if (d->inherited && !is_ours(c, &beats[c->self])) {
		taken(c, &beats[c->self]);
		return;
	}
	if (ha_time_since(c->now, d->answered) >= hold_length_us(c))
		begin_to_read(c);
	d->answered = c->now;
	if (!d->inherited) {
		int r = beats_inherit(c, &beats[c->self]);

		if (r < 0) {
			taken(c, &beats[c->self]);
			return;
		}
		d->inherited = r > 0;
		if (d->inherited)
			hurry(c);
	} else if (d->overtaken) { /* rule B7: this machine was paused */
		lose(c, 1);
	} else {
		advance(c);
	}
	poison_obey(c, &event->disk.order);
	if (d->took_us >= hold_length_us(c))
		return; /* of no use */
	if (d->state == DISK_STATE_LOST)
		core_say(c, EVENT_DISK_BACK, c->self);
	d->state = d->inherited ? DISK_STATE_WORKS : DISK_STATE_STARTING;
}

/* Rows of a view that a half has had without this node are a refusal (rule L6). */
void disk_rows(struct core *c, const struct core_event *event)
{
	restore_merge(c, event->disk_rows.state);
	if (!own(c)->installed.epoch || rows_newest(c) <= own(c)->promised)
		return;
	lease_refused(c, (uint8_t)node_mask_first(c->qdisk.against), rows_newest(c));
}

void disk_resume(struct core *c)
{
	if (c->qdisk.round)
		drop_round(c);
	c->qdisk.next = c->now;
}

/* ---- each step ---- */

static void set_half(struct core *c, node_mask half)
{
	struct quorum_disk *d = &c->qdisk;

	if (half == d->half)
		return;
	if (half && !d->half)
		d->half_since = c->now;
	d->half = half;
	if (!half)
		d->yields = 0;
	/* against somebody new nothing is held yet */
	if (half && d->stage != DISK_IDLE && (core_all(c) & ~half & ~d->against))
		let_go(c);
	todo(c, TODO_AGAIN);
}

/* Rule B3a: somebody outside has another disk, or may have: its configuration is another one. */
static bool is_apart(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, rivals(c) & ~c->qdisk.fresh) {
		const struct peer *p = &c->peers[n];

		if (p->head.mode != NODE_MODE_STOPPED &&
		    (node_mask_has(c->qdisk.apart, n) || (p->heard && p->mismatch)))
			return true;
	}
	return false;
}

/* Nothing but time stands between this half and a claim. */
static bool may_claim(const struct core *c)
{
	const struct quorum_disk *d = &c->qdisk;

	/* who may not have a view (P7) must not keep others from one */
	return d->half && forget_knows_all(c, d->half) && d->stage == DISK_IDLE && d->inherited &&
	       !d->beat.hold_us && !d->round && !other_is_better(c) && !is_apart(c);
}

static ha_time next_claim(const struct core *c)
{
	return ha_time_max(c->qdisk.blind_until, ha_time_max(all_free_at(c), half_claims_at(c)));
}

/* The half that does not go first reads again before it claims: the other may have the hold. */
static void claim_first(struct core *c)
{
	struct quorum_disk *d = &c->qdisk;

	if (!half_goes_first(c, d->half) && ha_time_before(d->answered, next_claim(c))) {
		hurry(c);
		return;
	}
	d->against = rivals(c);
	d->looked = d->answered;
	claim(c, DISK_CLAIMING);
}

static void judge_hold(struct core *c)
{
	struct quorum_disk *d = &c->qdisk;

	if (d->hold_until.us && ha_time_reached(d->hold_until, c->now))
		lose(c, 0);
	if (d->stage != DISK_IDLE && !d->half && (!is_needed(c) || is_left_over(c)))
		let_go(c);
	/* rules B9, B10b */
	if (d->beat.hold_us && d->stage == DISK_IDLE &&
	    (is_unused(c) || ha_time_reached(d->left_until, c->now))) {
		d->beat.hold_us = 0;
		hurry(c);
	}
	if (may_claim(c) && ha_time_reached(next_claim(c), c->now))
		claim_first(c);
}

/* The disk works, as others are told. A round that hangs is noticed before the hold ends (B10). */
static bool answers(const struct core *c)
{
	const struct quorum_disk *d = &c->qdisk;

	return d->state == DISK_STATE_WORKS &&
	       !(d->round && ha_time_since(c->now, d->sent) >= hold_length_us(c) / 2);
}

static bool takes_part(const struct core *c)
{
	return c->cfg.disk_timeout_us && c->node.incarnation_stored &&
	       c->qdisk.state != DISK_STATE_TAKEN;
}

void disk_step(struct core *c)
{
	struct quorum_disk *d = &c->qdisk;

	if (!takes_part(c))
		return;
	set_half(c, half_find(c));
	d->fit = half_is_fit(c, d->half ? d->half : node_bit(c->self));
	d->next = ha_time_min(d->next,
			      ha_time_add(c->now, hold_interval_us(c))); /* a ratio has ended */
	if (core_majority(c, own(c)->installed.members))		 /* nobody has a hold */
		d->blind_until = c->now;
	beats_judge(c);
	judge_hold(c);
	if (owes_rows(c) || owes_epoch(c) || is_due(c))
		hurry(c);
	if (d->round && ha_time_since(c->now, d->sent) >= hold_length_us(c))
		failed(c, "no answer");
	own(c)->on_disk = answers(c);
}

void disk_send(struct core *c)
{
	if (takes_part(c) && !c->qdisk.round && ha_time_reached(c->qdisk.next, c->now))
		begin_round(c);
}

ha_time disk_deadline(const struct core *c)
{
	const struct quorum_disk *d = &c->qdisk;
	ha_time t = HA_TIME_NEVER;

	if (!takes_part(c))
		return t;
	if (d->hold_until.us)
		t = d->hold_until;
	if (!d->round)
		t = ha_time_min(t, d->next);
	else if (d->state != DISK_STATE_LOST)
		t = ha_time_min(t, ha_time_add(d->sent, hold_length_us(c)));
	if (may_claim(c) && !ha_time_reached(next_claim(c), c->now))
		t = ha_time_min(t, next_claim(c));
	if (forget_waits_until(c).us)
		t = ha_time_min(t, forget_waits_until(c));
	return ha_time_min(t, half_deadline(c));
}
