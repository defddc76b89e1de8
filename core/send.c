/* SPDX-License-Identifier: GPL-3.0-or-later */
/* When the vector is sent (each interval, and soon after a change), and who gets all of its rows.
 * What it says is in vector.c. */
#include "core/internal.h"
#include "util/hash.h"

#define LOOKS_A_BEAT 5 /* at what waits, while nothing happens */
#define ASKS_A_BEAT  4 /* while one is missing */
#define ASK_GAP_MIN  (5 * USEC_PER_MSEC)
#define BEATS_MANY   5 /* to a timeout; of fewer each one is sent in its own time */

/* Rule D9: something of ours waits in a queue, and nobody is heard without one. */
static bool is_congested(const struct core *c)
{
	bool queued = false;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		if (!is_self(c, n) && c->peers[n].heard && !kernel_queued(c, n))
			return false;
		queued |= kernel_queued(c, n);
	}
	return queued;
}

/* Changes are not sent closer together than this: a storm of them must not become one of ours. */
static uint64_t min_gap_us(const struct core *c)
{
	uint64_t gap = c->cfg.interval_us / 10;

	if (is_congested(c))
		return c->cfg.interval_us;
	return gap > USEC_PER_MSEC ? USEC_PER_MSEC : gap;
}

static uint64_t hash_view(uint64_t h, const struct view *v)
{
	return hash64_mix(hash64_mix(hash64_mix(h, v->epoch), v->members), v->coordinator);
}

/*
 * Of many nodes that start together each hears one after the other. A view with more nodes mostly
 * waits for a timeout (V3), so the next beat is soon enough to tell of them.
 */
static bool nobody_waits(const struct core *c)
{
	return c->cfg.n_nodes > CROWD && !(own(c)->installed.members & ~own(c)->wanted);
}

/* Over what peers act on, so that any change of it is sent soon. */
static uint64_t state_hash(const struct core *c)
{
	uint64_t h = hash_view(hash_view(HASH64_INIT, &own(c)->accepted), &own(c)->installed);
	bool later = nobody_waits(c);

	h = hash64_mix(hash64_mix(h, own(c)->promised),
		       later ? 0 : (uint64_t)own(c)->wanted << 1 | own(c)->agreed);
	h = hash64_mix(hash64_mix(h, own(c)->mode), own(c)->incarnation);
	h = hash64_mix(hash64_mix(h, own(c)->intent_digest), own(c)->durable_digest);
	h = hash64_mix(hash64_mix(h, own(c)->actual_digest), detect_quarantined_here(c));
	h = hash64_mix(hash64_mix(h, own(c)->warm),
		       (uint64_t)own(c)->forgetful << 1 | own(c)->store_failed);
	h = hash64_mix(hash64_mix(h, own(c)->lease_epoch),
		       (uint64_t)own(c)->released << 1 | mode_is_empty(c));
	h = hash64_mix(h, c->requests.n_queued ? c->requests.queue[0].request.id.number : 0);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		const struct fence_row *f = &c->peers[c->self].fences[n];

		h = hash64_mix(hash64_mix(h, f->off), f->by_epoch);
		h = hash64_mix(h, (uint64_t)f->by << 16 | (uint64_t)f->state << 8 | f->check);
		h = hash64_mix(h,
			       later ? 0 : c->peers[n].echo_incarnation << 1 | c->peers[n].heard);
		h = hash64_mix(h, own(c)->answers[n].id.number);
		h = hash64_mix(h, own(c)->answers[n].code);
	}
	return h;
}

/* Changes when what `n` knows of our rows begins anew, or some may have been lost. */
static uint64_t acquaintance(const struct core *c, unsigned int n)
{
	const struct peer *p = &c->peers[n];
	uint64_t h = hash64_mix(hash64_mix(HASH64_INIT, own(c)->incarnation), c->cfg.objects_hash);

	return hash64_mix(h, p->echo_incarnation << 1 | core_same_objects(c, (uint8_t)n));
}

/* Rule N3: he who makes a view waits until all in it know the same rows. */
static bool rows_are_apart(const struct core *c, unsigned int n)
{
	const struct view *v = &own(c)->accepted;

	return (is_self(c, v->coordinator) ? node_mask_has(v->members, n) : n == v->coordinator) &&
	       c->peers[n].head.intent_digest != own(c)->intent_digest;
}

/* `n` is to be sent all rows: at once in a new view; else while they differ, ever more rarely. */
static bool is_behind(struct core *c, unsigned int n, bool beat)
{
	struct peer *p = &c->peers[n];

	if (!rows_are_apart(c, n)) {
		p->rows_apart = 0;
		return false;
	}
	if (c->heartbeat.sent_epoch != own(c)->accepted.epoch)
		return true;
	if (beat && p->rows_apart < 1U << 7)
		p->rows_apart++;
	return beat && p->rows_apart > 1 && !(p->rows_apart & (p->rows_apart - 1));
}

/* Who may lack rows is sent all of them; others get those that change (hb/wire_tell.c). */
static node_mask who_lacks_rows(struct core *c, bool beat)
{
	node_mask lack = 0;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		struct peer *p = &c->peers[n];
		uint64_t known = p->heard ? acquaintance(c, n) : 0;

		if (is_self(c, n))
			continue;
		if (known != p->acquaintance)
			p->whole_due = known ? WHOLE_TIMES : 0;
		p->acquaintance = known;
		if (p->whole_due == WHOLE_TIMES || (beat && p->whole_due)) {
			p->whole_due--;
			lack |= node_bit(n);
		}
		if (p->heard && is_behind(c, n, beat))
			lack |= node_bit(n);
	}
	c->heartbeat.sent_epoch = own(c)->accepted.epoch;
	return lack;
}

/* Few nodes, and many beats to a timeout: only then rules D6 and D7 apply. */
static bool has_many_beats(const struct core *c)
{
	return c->cfg.n_nodes <= CROWD && c->cfg.timeout_us >= BEATS_MANY * c->cfg.interval_us;
}

/* Until a beat of this member counts as missing here, or as it tells one of ours there. */
static uint64_t beat_left(const struct core *c, const struct peer *p)
{
	uint64_t late = c->cfg.interval_us + c->cfg.interval_us / 4;

	if (p->head.peer[c->self].age_us >= late || p->silence_us >= late)
		return 0;
	return late - p->silence_us;
}

/*
 * Rule D6: what is missing is asked for again and again, so that a burst of loss costs little more
 * than itself. So is the kernel of a stalled one: by that alone its lease goes on.
 */
static ha_time again_at(const struct core *c, bool *ret_stalled)
{
	uint64_t gap = c->cfg.interval_us / ASKS_A_BEAT, left = UINT64_MAX;
	unsigned int n;

	*ret_stalled = true;
	node_mask_for_each (n, own(c)->installed.members & ~node_bit(c->self)) {
		const struct peer *p = &c->peers[n];
		bool waits = !p->heard || kernel_queued(c, n);
		uint64_t us = waits ? UINT64_MAX : p->stalled ? 0 : beat_left(c, p);

		*ret_stalled &= p->stalled || us > 0;
		left = us < left ? us : left;
	}
	if (left == UINT64_MAX || !has_many_beats(c))
		return HA_TIME_NEVER;
	gap = gap > ASK_GAP_MIN ? gap : ASK_GAP_MIN;
	return ha_time_max(ha_time_add(c->now, left),
			   ha_time_add(c->heartbeat.last_attempt_at, gap));
}

/*
 * The others beat right after the coordinator: each wakes up once for both, and he, who mostly runs
 * the groups, is granted what he has just sent.
 */
static bool follows(const struct core *c)
{
	uint8_t first = own(c)->installed.coordinator;

	return has_many_beats(c) && own(c)->installed.epoch && !is_self(c, first) &&
	       !c->offload.on && c->peers[first].heard && !c->peers[first].stalled;
}

static bool is_called(const struct core *c)
{
	return follows(c) &&
	       c->peers[own(c)->installed.coordinator].head_received.us == c->now.us &&
	       ha_time_since(c->heartbeat.next_at, c->now) < c->cfg.interval_us / 2;
}

static void plan_beat(struct core *c, bool called)
{
	uint64_t interval = c->cfg.interval_us;

	/* the phase is kept; beats that a stall swallowed are not made up for */
	c->heartbeat.next_at = ha_time_add(called ? c->now : c->heartbeat.next_at, interval);
	if (ha_time_reached(c->heartbeat.next_at, c->now))
		c->heartbeat.next_at = ha_time_add(c->now, interval);
	if (follows(c)) /* his next one comes first, if it comes */
		c->heartbeat.next_at = ha_time_add(c->heartbeat.next_at, interval / 8);
}

static void send(struct core *c, bool beat, bool called)
{
	struct core_action *action = core_act(c, CORE_ACTION_SEND);
	action->send.whole = who_lacks_rows(c, beat);
	action->send.beat = beat;
	todo_done(c, TODO_SEND);
	c->heartbeat.last_sent_at = c->now;
	if (beat)
		plan_beat(c, called);
}

static bool has_news(const struct core *c)
{
	return todo_is(c, TODO_SEND) &&
	       ha_time_since(c->now, c->heartbeat.last_sent_at) >= min_gap_us(c);
}

/* Rule K20: pacers beat by probes. Vectors are rare, and follow that of the first pacer. */
static void send_in_lull(struct core *c)
{
	unsigned int first = node_mask_first(c->offload.pacers);
	uint64_t silent_us = ha_time_since(c->now, c->heartbeat.last_sent_at);
	bool beat = lull_paces(c) && ha_time_reached(c->heartbeat.next_at, c->now);
	bool called = !is_self(c, first) && c->peers[first].head_received.us == c->now.us &&
		      silent_us >= c->cfg.lull_us / 2;

	if (called || has_news(c) || (beat && is_self(c, first) && silent_us >= c->cfg.lull_us)) {
		send(c, beat || called, called);
	} else if (beat) {
		core_act(c, CORE_ACTION_PROBE)->send.beat = true;
		plan_beat(c, false);
	}
}

static void send_awake(struct core *c)
{
	bool called = is_called(c), soon = has_news(c), stalled;
	bool beat = called || ha_time_reached(c->heartbeat.next_at, c->now);
	bool again = ha_time_reached(again_at(c, &stalled), c->now);

	if (beat || soon || again)
		c->heartbeat.last_attempt_at = c->now;
	if (beat || soon || (again && !stalled))
		send(c, beat, called);
	else if (again || c->offload.grants_due)
		(void)core_act(c, CORE_ACTION_PROBE);
	c->offload.grants_due = false;
}

void send_step(struct core *c)
{
	uint64_t hash;

	if (!c->node.incarnation_stored)
		return;
	hash = state_hash(c);
	if (hash != c->heartbeat.sent_hash) {
		c->heartbeat.sent_hash = hash;
		c->heartbeat.changed_at = c->now;
		todo(c, TODO_SEND);
	}
	lull_step(c);
	if (c->offload.on)
		send_in_lull(c);
	else
		send_awake(c);
}

/* Of many nodes that start together each is heard by each, and until they agree on a view nobody
 * has anything to lose. */
static bool is_nowhere(const struct core *c)
{
	return !own(c)->installed.epoch && !own(c)->accepted.members && !c->lease.valid;
}

/* Whoever is late is listened to: he is judged soon. */
bool core_is_calm(const struct core *c, ha_time now, ha_time *ret_look)
{
	uint64_t interval = c->cfg.interval_us;
	unsigned int n;

	*ret_look = ha_time_add(now, interval / LOOKS_A_BEAT);
	if (c->cfg.n_nodes > CROWD && is_nowhere(c))
		return true;
	/* a command may follow at once what others say of a configuration that is ready */
	if (c->cfg.n_nodes <= CROWD || !c->lease.valid || c->requests.n_queued ||
	    own(c)->pending_hash || todo_is(c, TODO_SEND) ||
	    own(c)->wanted != own(c)->installed.members ||
	    ha_time_since(now, c->heartbeat.changed_at) < 2 * interval)
		return false;
	node_mask_for_each (n, own(c)->installed.members & ~node_bit(c->self)) {
		if (c->peers[n].silence_us > interval + interval / 2)
			return false;
	}
	return true;
}

ha_time send_deadline(const struct core *c)
{
	bool stalled;
	ha_time t = c->offload.on ? lull_deadline(c) : again_at(c, &stalled);

	if (!c->node.incarnation_stored)
		return HA_TIME_NEVER;
	if (!core_sleeps(c))
		t = ha_time_min(t, c->heartbeat.next_at);
	if (todo_is(c, TODO_SEND))
		t = ha_time_min(t, ha_time_add(c->heartbeat.last_sent_at, min_gap_us(c)));
	return t;
}
