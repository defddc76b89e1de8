/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * ARP and ND probes of two nodes with an arbiter (rules A5, A6, A8).
 *
 * An unanswered probe proves nothing if this node is losing packets. Evidence is therefore
 * collected in rounds: one probe, followed at once by a control ping to the arbiter. A round is
 * valid only if the ping is answered and the probe is not. Whatever the number of groups, one round
 * is open at a time, so the groups that this node could take are judged in sets (enum probe_set).
 *
 * Separately, and more slowly, a node that is alone probes the addresses that it holds.
 */
#include "core/internal.h"
#include "include/pair.h"

#define NO_GROUP       UINT16_MAX
#define FOREIGN_ROUNDS 3 /* valid ones, after which a third machine counts as gone */

static bool may_run_on(const struct core *c, uint16_t group, uint8_t node)
{
	const struct core_group_config *g = &c->cfg.groups[group];

	for (uint8_t i = 0; i < g->n_nodes; i++)
		if (g->nodes[i] == node)
			return true;
	return false;
}

static bool runs_here(const struct core *c, uint16_t group)
{
	return c->groups.entries[group].run || c->groups.entries[group].state != GROUP_OFFLINE;
}

bool ask_is_free(const struct core *c, uint16_t group)
{
	ha_time at;

	if (!alone_in_view(c))
		return true;
	return place_proof(c, core_other(c), &at) != PROOF_NOT_CONFIRMED &&
	       (c->groups.entries[group].ask.claimed || alone_ignores_replies(c));
}

static bool is_alone(const struct core *c)
{
	return alone_in_view(c) || own(c)->wanted == node_bit(c->self);
}

/*
 * This node probes from the first overdue heartbeat on. It also probes in a view of its own if it
 * hears a peer with other objects, whose rows do not tell what that peer serves (rules A8, C3).
 */
static bool may_probe(const struct core *c)
{
	unsigned int other = core_other(c);

	return !alone_ignores_replies(c) &&
	       (c->arbiter.quorate_since.us ||
		(alone_in_view(c) && c->peers[other].heard && !core_same_objects(c, other)));
}

/* False if replies may have been missed since `at`: the agent stalled or was not alone. */
static bool has_listened_since(const struct core *c, ha_time at)
{
	return may_probe(c) && !ha_time_before(at, c->arbiter.quorate_since) &&
	       !ha_time_before(at, c->node.gap_end);
}

/* ---- the evidence ---- */

static void reset_count(struct core *c, enum probe_set set)
{
	struct probe_count *count = &c->arbiter.probing.count[set];

	count->since = HA_TIME_ZERO;
	count->valid = count->lost = 0;
}

static void reset_counts(struct core *c)
{
	reset_count(c, PROBE_SET_PEER);
	reset_count(c, PROBE_SET_UNKNOWN);
}

static unsigned int rounds_needed(const struct core *c, enum probe_set set)
{
	const struct probe_count *count = &c->arbiter.probing.count[set];
	unsigned int recent = c->connectivity.own.loss_percent * PAIR_RECENT_PINGS / 100;
	unsigned int lost = count->lost > recent ? count->lost : recent;
	unsigned int n = PAIR_ROUNDS_CLEAN + PAIR_ROUNDS_PER_LOSS * lost;
	unsigned int sweep = set == PROBE_SET_UNKNOWN ? PAIR_ROUNDS_A_GROUP * count->addressed : 0;

	if (n > PAIR_ROUNDS_MAX || c->arbiter.probing.peer_alive)
		n = PAIR_ROUNDS_MAX;
	return n > sweep ? n : sweep;
}

/* Rule A5: whether the evidence for `set` is complete at `at`, after `more` further rounds. */
static bool is_proven(const struct core *c, enum probe_set set, unsigned int more, ha_time at)
{
	const struct probe_count *count = &c->arbiter.probing.count[set];

	return count->since.us && count->valid + more >= rounds_needed(c, set) &&
	       ha_time_reached(ha_time_add(count->since, place_silence_us(c)), at);
}

/* The peer has said itself that it holds nothing, so that a claim is enough (rule A6). */
static bool peer_holds_nothing(const struct core *c)
{
	ha_time at;
	enum proof proof = place_proof(c, core_other(c), &at);

	return proof == PROOF_RELEASED || proof == PROOF_NEVER_HELD ||
	       (proof == PROOF_LEFT && alone_peer_has_left(c));
}

/* The evidence for its set applies to this group. */
static bool is_covered(const struct core *c, uint16_t group)
{
	const struct question *q = &c->groups.entries[group].ask;

	return q->set == PROBE_SET_PEER || (q->set == PROBE_SET_UNKNOWN && q->n > 0);
}

/* ---- the sets ---- */

static void note_holder(struct core *c, uint16_t group)
{
	const struct peer *other = &c->peers[core_other(c)];
	struct question *q = &c->groups.entries[group].ask;
	bool reported = other->verified && other->head_received.us == c->now.us &&
			core_same_objects(c, core_other(c));

	if (reported && other->groups[group].state == GROUP_ONLINE)
		q->holder = PROBE_SET_PEER;
	else if (q->holder == PROBE_SET_PEER ? reported : !may_probe(c))
		q->holder = PROBE_SET_NONE;
	if (c->groups.entries[group].run)
		q->holder = PROBE_SET_NONE;
}

static enum probe_set set_of(const struct core *c, uint16_t group)
{
	const struct question *q = &c->groups.entries[group].ask;

	/* A group that failed to stop here needs evidence too before it may continue (rule G17). */
	if (!may_probe(c) || c->groups.entries[group].run ||
	    (runs_here(c, group) && !is_alone(c)) ||
	    c->desired.groups[group].wanted != WANTED_ONLINE || !may_run_on(c, group, c->self))
		return PROBE_SET_NONE;
	if (!alone_has_address(c, group))
		return PROBE_SET_PEER;
	return q->holder == PROBE_SET_NONE ? PROBE_SET_UNKNOWN : (enum probe_set)q->holder;
}

/* Earlier rounds say nothing about a group that has just joined a set. */
static void sort_group(struct core *c, uint16_t group)
{
	struct question *q = &c->groups.entries[group].ask;
	enum probe_set set = set_of(c, group);

	if (set != q->set) {
		q->set = (uint8_t)set;
		q->n = 0;
		q->next = HA_TIME_ZERO;
		q->answered = q->answered && set != PROBE_SET_NONE;
		reset_count(c, set);
	}
	c->arbiter.probing.count[set].members++;
	if (alone_has_address(c, group))
		c->arbiter.probing.count[set].addressed++;
}

static void sort_groups(struct core *c)
{
	for (enum probe_set set = 0; set < PROBE_SET_COUNT_; set++) {
		struct probe_count *count = &c->arbiter.probing.count[set];

		count->members = count->addressed = 0;
		if (!has_listened_since(c, count->since) && count->since.us)
			reset_count(c, set);
	}
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		struct question *q = &c->groups.entries[g].ask;

		q->claimed = false; /* a claim is good only for the step in which it ends */
		q->yields = q->yields && c->groups.entries[g].run;
		q->answered = q->answered && may_probe(c);
		if (q->operation && ha_time_since(c->now, q->sent) >= c->cfg.request_timeout_us)
			q->operation = 0; /* its result was lost */
		note_holder(c, g);
		sort_group(c, g);
	}
	if (!alone_in_view(c) && c->peers[core_other(c)].heard)
		c->arbiter.probing.peer_alive = false;
}

/* ---- starting a round ---- */

static uint64_t round_us(const struct core *c)
{
	return pair_round_us(c->cfg.timeout_us);
}

/* On a slow path the round waits longer, or no control ping would ever return in time. */
static uint64_t wait_us(const struct core *c, bool claim)
{
	uint64_t us = 2 * c->arbiter.probing.rtt_us;

	if (us > c->cfg.timeout_us)
		us = c->cfg.timeout_us;
	if (claim && us < c->cfg.interval_us)
		us = c->cfg.interval_us;
	return us > round_us(c) ? us : round_us(c);
}

static struct core_action *ask(struct core *c, uint16_t group, uint64_t us)
{
	struct question *q = &c->groups.entries[group].ask;
	struct core_action *a = core_act(c, CORE_ACTION_ASK);

	q->operation = operation_next(c);
	q->sent = c->now;
	q->held = c->groups.entries[group].run;
	a->ask.operation = q->operation;
	a->ask.group = group;
	a->ask.wait_us = us;
	a->ask.turn = q->turn;
	/* The rounds may not have reached the one address that the peer still serves (rule A6). */
	a->ask.unicast = !q->held && c->arbiter.probing.round.claim && !peer_holds_nothing(c);
	a->ask.peer = c->peers[core_other(c)].head.macs;
	return a;
}

static bool can_probe(const struct core *c, uint16_t group, enum probe_set set)
{
	const struct question *q = &c->groups.entries[group].ask;

	return q->set == set && !q->operation && ha_time_reached(q->next, c->now) &&
	       alone_has_address(c, group);
}

/* The groups of a set take turns. */
static uint16_t next_target(const struct core *c, enum probe_set set)
{
	for (uint16_t i = 0; i < c->cfg.n_groups; i++) {
		uint16_t g =
			(uint16_t)((c->arbiter.probing.count[set].cursor + i) % c->cfg.n_groups);

		if (can_probe(c, g, set))
			return g;
	}
	return NO_GROUP;
}

/* The peer listens only for the addresses of groups that it may run. */
static uint16_t claim_target(const struct core *c, enum probe_set set)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (can_probe(c, g, set) && may_run_on(c, g, core_other(c)))
			return g;
	return next_target(c, set);
}

static bool is_ready(const struct core *c, enum probe_set set)
{
	const struct probe_count *count = &c->arbiter.probing.count[set];

	return count->members && ha_time_reached(count->next, c->now) &&
	       (!count->addressed || next_target(c, set) != NO_GROUP);
}

static bool would_take(const struct core *c, uint16_t group)
{
	uint16_t waits_for;

	return place_block(c, group, &waits_for) == GROUP_BLOCK_NONE &&
	       place_choose(c, group) == c->self;
}

/* Rule A6: one more valid round would let this node take a group of the set. */
static bool claim_is_due(const struct core *c, enum probe_set set)
{
	ha_time end = ha_time_add(c->now, wait_us(c, true)), at;
	bool free;

	if (!own(c)->warm || !alone_in_view(c) || !is_ready(c, set))
		return false;
	free = peer_holds_nothing(c);
	if (place_proof(c, core_other(c), &at) == PROOF_NOT_CONFIRMED && !ha_time_reached(at, end))
		return false;
	if (!free && !is_proven(c, set, 1, end))
		return false;
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (c->groups.entries[g].ask.set == set && (free || is_covered(c, g)) &&
		    would_take(c, g))
			return true;
	return false;
}

/* The peer's groups come first, because their clients are waiting. */
static enum probe_set next_set(const struct core *c)
{
	bool peer = is_ready(c, PROBE_SET_PEER), unknown = is_ready(c, PROBE_SET_UNKNOWN);
	enum probe_set last = (enum probe_set)c->arbiter.probing.round.set;

	if (is_ready(c, PROBE_SET_FOREIGN) && last != PROBE_SET_FOREIGN)
		return PROBE_SET_FOREIGN;
	if (peer &&
	    (!unknown || last != PROBE_SET_PEER || !is_proven(c, PROBE_SET_PEER, 0, c->now)))
		return PROBE_SET_PEER;
	if (unknown)
		return PROBE_SET_UNKNOWN;
	return is_ready(c, PROBE_SET_FOREIGN) ? PROBE_SET_FOREIGN : PROBE_SET_NONE;
}

/*
 * One address is probed, but the node listens for all that it could take. It thus notices a late
 * reply to an earlier round, an announcement, and a claim for any of them.
 */
static void begin_round(struct core *c, enum probe_set set, bool claim)
{
	struct probe_round *round = &c->arbiter.probing.round;
	uint16_t target = claim ? claim_target(c, set) : next_target(c, set);
	uint64_t us = wait_us(c, claim);

	*round = (struct probe_round){.operation = operation_next(c),
				      .sent = c->now,
				      .ends = ha_time_add(c->now, us),
				      .target = target,
				      .set = (uint8_t)set,
				      .claim = claim};
	c->arbiter.probing.next_round =
		ha_time_add(c->now, (claim ? PAIR_CLAIM_ROUNDS : 1) * round_us(c));
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		struct question *q = &c->groups.entries[g].ask;

		if (q->set == PROBE_SET_NONE || q->operation || g == target)
			continue;
		q->sent = c->now;
		if (alone_has_address(c, g))
			ask(c, g, us)->ask.listen = true;
	}
	/* The probe and the ping leave back to back, so that a burst of loss hits both. */
	if (target != NO_GROUP) {
		ask(c, target, us)->ask.claim = claim;
		c->groups.entries[target].ask.turn++;
		c->arbiter.probing.count[set].cursor = (uint16_t)(target + 1);
	}
	core_act(c, CORE_ACTION_PING)->ping.operation = round->operation;
}

static void step_rounds(struct core *c)
{
	struct probing *p = &c->arbiter.probing;

	if (!p->round.operation && p->count[PROBE_SET_NONE].members == c->cfg.n_groups)
		return;
	if (!p->round.operation && ha_time_reached(p->next_round, c->now)) {
		p->next_round = ha_time_add(c->now, round_us(c));
		if (claim_is_due(c, PROBE_SET_PEER))
			begin_round(c, PROBE_SET_PEER, true);
		else if (claim_is_due(c, PROBE_SET_UNKNOWN))
			begin_round(c, PROBE_SET_UNKNOWN, true);
		else if (next_set(c) != PROBE_SET_NONE)
			begin_round(c, next_set(c), false);
	}
	if (!p->round.operation)
		c->arbiter.probe_deadline = p->next_round;
	else if (ha_time_before(c->now, p->round.ends)) /* later, the last result ends the round */
		c->arbiter.probe_deadline = p->round.ends;
}

static bool is_held(const struct core *c, uint16_t group)
{
	return c->groups.entries[group].run && alone_has_address(c, group);
}

/* Rule A8: each held group at least once in a timeout, but at most at half the rate of rounds. */
static void step_held(struct core *c)
{
	struct probing *p = &c->arbiter.probing;
	bool any = false;
	uint64_t gap_us;

	for (uint16_t g = 0; may_probe(c) && is_alone(c) && g < c->cfg.n_groups; g++)
		any |= is_held(c, g);
	if (!any)
		return;
	gap_us = c->cfg.timeout_us / c->cfg.n_groups;
	if (gap_us < 2 * round_us(c))
		gap_us = 2 * round_us(c);
	if (ha_time_reached(p->next_held, c->now)) {
		p->next_held = ha_time_add(c->now, gap_us);
		do
			p->last_held = (uint16_t)((p->last_held + 1) % c->cfg.n_groups);
		while (!is_held(c, p->last_held));
		if (!c->groups.entries[p->last_held].ask.operation) {
			(void)ask(c, p->last_held, wait_us(c, true));
			c->groups.entries[p->last_held].ask.turn++;
		}
	}
	c->arbiter.probe_deadline = ha_time_min(c->arbiter.probe_deadline, p->next_held);
}

void ask_step(struct core *c)
{
	c->arbiter.probe_deadline = HA_TIME_NEVER;
	if (!c->cfg.arbiter)
		return;
	sort_groups(c);
	step_rounds(c);
	step_held(c);
}

/* ---- replies ---- */

static void note_reply(struct core *c, uint16_t group, const struct core_event *event)
{
	struct question *q = &c->groups.entries[group].ask;
	uint64_t outcome = !runs_here(c, group) ? 0 : q->yields ? 2 : 1;
	bool by_peer =
		event->asked.result == ASKED_ANSWERED && c->peers[core_other(c)].head.macs.n > 0;

	if (!is_alone(c))
		return; /* a heartbeat is late, which is not worth an event */
	memset(q->by, 0, sizeof q->by);
	if (event->asked.text)
		(void)strncpy(q->by, event->asked.text, sizeof q->by - 1);
	if (!q->answered || q->by_peer != by_peer || q->yields)
		core_say_text(
			group_say(c, EVENT_ADDRESS_ANSWERED, group, c->self, outcome, by_peer),
			event->asked.text);
	q->answered = true;
	q->by_peer = by_peer;
}

/* Rule A5: one reply from the peer covers all of its groups. */
static void peer_replied(struct core *c, uint16_t group, const struct core_event *event)
{
	struct probing *p = &c->arbiter.probing;

	if (c->groups.entries[group].ask.holder != PROBE_SET_PEER)
		reset_count(c, PROBE_SET_UNKNOWN);
	c->groups.entries[group].ask.holder = PROBE_SET_PEER;
	reset_count(c, PROBE_SET_PEER);
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (g == group || c->groups.entries[g].ask.set == PROBE_SET_PEER)
			note_reply(c, g, event);
	/* The kernel of a peer whose agent has died still replies until its lease ends. */
	if (!alone_in_view(c) ||
	    ha_time_since(c->now, c->membership.installed_at) < place_silence_us(c))
		return;
	p->peer_alive = true;
	p->count[PROBE_SET_PEER].next = ha_time_add(c->now, c->cfg.timeout_us);
}

static void third_machine_replied(struct core *c, uint16_t group, const struct core_event *event)
{
	c->groups.entries[group].ask.holder = PROBE_SET_FOREIGN;
	c->groups.entries[group].ask.n = 0;
	c->arbiter.probing.count[PROBE_SET_FOREIGN].next = ha_time_add(c->now, c->cfg.timeout_us);
	note_reply(c, group, event);
}

static void take_round_result(struct core *c, uint16_t group, const struct core_event *event)
{
	struct probe_round *round = &c->arbiter.probing.round;
	struct question *q = &c->groups.entries[group].ask;

	switch (event->asked.result) {
	case ASKED_NOBODY:
		break;
	case ASKED_ANSWERED:
		peer_replied(c, group, event);
		round->spoiled = true;
		break;
	case ASKED_FOREIGN:
		third_machine_replied(c, group, event);
		round->spoiled |= group == round->target;
		break;
	case ASKED_CLAIMED:
		if (round->claim && !core_is_second(c))
			break; /* of two simultaneous claims the first node's wins (rule A6) */
		reset_counts(c);
		round->spoiled = true;
		break;
	default: /* No address of the group can be probed now. Other groups get its turns. */
		q->next = ha_time_add(c->now, c->cfg.timeout_us);
		round->spoiled |= group == round->target;
	}
}

/* Rule A8: the second node gives way to the peer, but never to a third machine. */
static void take_held_result(struct core *c, uint16_t group, const struct core_event *event)
{
	struct question *q = &c->groups.entries[group].ask;
	uint8_t result = event->asked.result;
	bool may_be_peer = c->peers[core_other(c)].head.macs.n > 0 || !alone_peer_has_left(c);

	if (result == ASKED_NOBODY)
		q->answered = false;
	if (result != ASKED_ANSWERED && result != ASKED_FOREIGN)
		return;
	q->yields =
		result == ASKED_ANSWERED && may_be_peer && core_is_second(c) && alone_in_view(c);
	c->arbiter.probing.peer_alive |= q->yields;
	note_reply(c, group, event);
}

void ask_answered(struct core *c, const struct core_event *event)
{
	for (uint16_t g = 0; event->asked.operation && g < c->cfg.n_groups; g++) {
		struct question *q = &c->groups.entries[g].ask;

		if (q->operation != event->asked.operation)
			continue;
		q->operation = 0;
		if (!has_listened_since(c, q->sent))
			return;
		if (!q->held)
			take_round_result(c, g, event);
		else if (c->groups.entries[g].run)
			take_held_result(c, g, event);
		if (event->asked.result != ASKED_NOBODY)
			todo(c, TODO_PLACE | TODO_GROUPS);
		return;
	}
}

void ask_arbiter_answered(struct core *c, const struct core_event *event)
{
	if (!ha_time_reached(event->arbiter.asked, c->now))
		return; /* a time in the future is not of this clock */
	alone_arbiter_replied(c, event);
	c->arbiter.probing.rtt_us = ha_time_since(c->now, event->arbiter.asked);
	if (event->arbiter.operation &&
	    event->arbiter.operation == c->arbiter.probing.round.operation)
		c->arbiter.probing.round.echoed = true;
}

/* ---- the end of a round ---- */

static void count_round(struct core *c)
{
	const struct probe_round *round = &c->arbiter.probing.round;
	struct probe_count *count = &c->arbiter.probing.count[round->set];

	if (!count->since.us)
		count->since = round->sent;
	if (!round->echoed) {
		count->lost = (uint16_t)(count->lost + (count->lost < UINT16_MAX));
		return;
	}
	count->valid = (uint16_t)(count->valid + (count->valid < UINT16_MAX));
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		struct question *q = &c->groups.entries[g].ask;

		if (g == round->target && q->n < UINT8_MAX)
			q->n++;
		if (q->set == PROBE_SET_FOREIGN && q->n >= FOREIGN_ROUNDS)
			q->holder = PROBE_SET_NONE;
		else if (q->set == round->set && q->set != PROBE_SET_FOREIGN)
			q->answered = q->answered && count->valid < PAIR_ROUNDS_CLEAN;
	}
}

/* Rule A6. Without an arbiter there is no control ping, and after a clean stop none is needed. */
static void end_claim(struct core *c)
{
	const struct probe_round *round = &c->arbiter.probing.round;
	const struct probe_count *count = &c->arbiter.probing.count[round->set];
	bool free = peer_holds_nothing(c);

	if (!round->echoed && !alone_peer_has_left(c))
		return;
	if (!free && !is_proven(c, (enum probe_set)round->set, 0, c->now))
		return;
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		struct question *q = &c->groups.entries[g].ask;

		if (q->set != round->set || q->holder == PROBE_SET_FOREIGN ||
		    q->sent.us != round->sent.us || !(free || is_covered(c, g)))
			continue;
		q->claimed = true;
		q->answered = false;
	}
	if (!free)
		core_say(c, EVENT_PROBES_UNANSWERED, core_other(c), count->valid, count->lost,
			 ha_time_since(c->now, count->since));
	if (round->set == PROBE_SET_PEER)
		c->arbiter.probing.peer_alive = false;
	todo(c, TODO_PLACE | TODO_GROUPS);
}

void ask_end_round(struct core *c)
{
	struct probe_round *round = &c->arbiter.probing.round;

	if (!round->operation || !ha_time_reached(round->ends, c->now))
		return;
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (c->groups.entries[g].ask.operation && !c->groups.entries[g].ask.held)
			return;
	round->operation = 0;
	if (round->spoiled || !has_listened_since(c, round->sent))
		return;
	count_round(c);
	if (round->claim)
		end_claim(c);
}
