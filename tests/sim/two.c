/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Two nodes with an arbiter: who answers for an address on the segment, who reaches the arbiter,
 * and what must hold in place of I1 and I2 (docs/protocol.md, rules A1 to A9):
 *
 * I1 Never do two nodes that reach each other on the segment answer for an address for longer than
 *    a lease.
 *    Nobody begins to while the other did a moment ago.
 * I3 Who serves alone goes on when heartbeats pass again, unless the other one takes over before
 *    the first of them has come.
 * I2 Never does nobody answer, for longer than `config check` prints, while a node could that
 *    reaches the arbiter.
 *
 * On impaired ports (two_net.c) these bounds in time do not hold. There, a healthy node must keep
 * what it serves, and the other node must never answer for it.
 */
#include "include/pair.h"
#include "tests/sim/world.h"

#include <string.h>

#define CLAIM_PROBES 3

/* In happening_entry.link */
enum ping_stage { PING_DUE, PING_REPLY };
enum probe_stage { PROBE_DUE, PROBE_ARRIVES, CLAIM_ARRIVES, REPLY_ARRIVES };

void two_set_up(struct world *w)
{
	memset(&w->two, 0, sizeof(w->two));
	w->two.lost_since[0] = w->two.lost_since[1] = NEVER;
	for (unsigned int g = 0; g < TWO_GROUPS_DRAWN; g++)
		w->two.both_since[g] = w->two.none_since[g] = NEVER;
	for (uint8_t n = 0; w->s->two && n < TWO; n++)
		world_push(w, w->s->boot_us[n],
			   (struct happening_entry){.type = HAPPENS_ARBITER, .node = n});
}

void two_changed(struct world *w)
{
	memset(w->two.healed, 0, sizeof(w->two.healed));
	w->two.changed_at = w->now;
}

void two_agent_gone(struct world *w, const struct node *n)
{
	if (w->s->two)
		memset(w->two.question[n->id], 0, sizeof(w->two.question[n->id]));
	two_changed(w);
}

bool two_together(const struct world *w)
{
	return w->node[0].core && w->node[1].core && w->now >= w->changing_until;
}

/* ---- the arbiter ---- */

static uint64_t way_us(struct world *w)
{
	return w->s->delay_us + rng_below(&w->net.rng, w->s->delay_jitter_us + 1);
}

static bool is_lost(struct world *w)
{
	return !w->repairing && w->s->loss_permille && rng_chance(&w->net.rng, w->s->loss_permille);
}

/* NEVER: the packet is lost. */
static uint64_t one_way_us(struct world *w, uint8_t from, uint8_t to)
{
	uint64_t us = is_lost(w) ? NEVER : two_transit_us(w, from, to);

	return us == NEVER ? NEVER : us + way_us(w);
}

void two_ping(struct world *w, struct node *n, uint32_t operation)
{
	uint64_t out_us = w->two.cut_arbiter[n->id] ? NEVER : one_way_us(w, n->id, TWO_ARBITER);
	uint64_t back_us = out_us == NEVER ? NEVER : one_way_us(w, TWO_ARBITER, n->id);

	/* as in the agent, an outage does not count as loss */
	w->two.pings_lost[n->id] =
		w->two.cut_arbiter[n->id] ? 0 : w->two.pings_lost[n->id] << 1 | (back_us == NEVER);
	if (back_us != NEVER)
		world_push(w, w->now + out_us + back_us,
			   (struct happening_entry){.type = HAPPENS_ARBITER,
						    .node = n->id,
						    .link = PING_REPLY,
						    .a = operation,
						    .b = node_local(n, w->now)});
}

static uint8_t loss_percent(const struct world *w, uint8_t node)
{
	int lost = __builtin_popcountll(w->two.pings_lost[node] << (64 - PAIR_RECENT_PINGS));

	return (uint8_t)((unsigned int)lost * 100 / PAIR_RECENT_PINGS);
}

static void report_mac(struct world *w, struct node *n)
{
	const struct core_event event = {.type = CORE_EVENT_MACS, .macs = {1, {{2, [5] = n->id}}}};

	if (!w->s->two_macs || w->two.macs_run[n->id] == n->run)
		return;
	w->two.macs_run[n->id] = n->run;
	node_event(w, n, &event);
}

void two_arbiter(struct world *w, struct node *n, const struct happening_entry *e)
{
	const struct core_event reply = {.type = CORE_EVENT_ARBITER,
					 .arbiter = {.asked = {e->b},
						     .operation = e->a,
						     .loss_percent = loss_percent(w, n->id)}};

	if (e->link == PING_REPLY) {
		if (!w->two.cut_arbiter[n->id] && e->b <= node_local(n, w->now))
			node_event(w, n, &reply);
		return;
	}
	if (n->core && !node_stalled(n)) {
		report_mac(w, n);
		two_ping(w, n, 0);
	}
	world_push(w, w->now + w->s->config.interval_us,
		   (struct happening_entry){.type = HAPPENS_ARBITER, .node = n->id});
}

/* ---- who answers ---- */

/* As it is on the wire, without any excuse. */
static bool answers(const struct world *w, const struct node *n, unsigned int group)
{
	return n->resource[group].running && n->up && !n->paused && /* a resource each */
	       (!w->s->config.resources[group].address || service_is_leased(w, n));
}

static bool has_address(const struct world *w, unsigned int group)
{
	return w->s->config.resources[group].address; /* a resource each */
}

static bool connected(const struct world *w)
{
	return !w->two.cut_frames[0][1] && !w->two.cut_frames[1][0];
}

/* ---- questions about addresses ---- */

static void answer(struct world *w, struct node *n, unsigned int group, enum asked_result result)
{
	struct two_question *q = &w->two.question[n->id][group];
	struct core_event event = {.type = CORE_EVENT_ASKED,
				   .asked = {q->operation, (uint8_t)result,
					     result == ASKED_NOBODY ? NULL : "02:00:00:00:00:01"}};

	trace(w, n->id, "asked   for g%u%s: %s", group, q->claim ? ", claims it" : "",
	      result == ASKED_NOBODY	 ? "nobody answers"
	      : result == ASKED_ANSWERED ? "answered"
					 : "claimed by others");
	q->operation = 0;
	node_event(w, n, &event);
}

static void send_frame(struct world *w, uint8_t from, unsigned int group, enum probe_stage stage)
{
	uint8_t to = (uint8_t)(1 - from);
	uint64_t us = w->two.cut_frames[from][to] ? NEVER : one_way_us(w, from, to);

	if (us != NEVER)
		world_push(w, w->now + us,
			   (struct happening_entry){.type = HAPPENS_QUESTION,
						    .node = to,
						    .link = (uint8_t)stage,
						    .a = group});
}

/* Sends the next probe; after the last one, reports what came of them. */
static void go_on(struct world *w, struct node *n, unsigned int group)
{
	struct two_question *q = &w->two.question[n->id][group];
	enum probe_stage stage = q->claim ? CLAIM_ARRIVES : PROBE_ARRIVES;

	if (w->now >= q->ends) {
		answer(w, n, group, q->claimed ? ASKED_CLAIMED : ASKED_NOBODY);
		return;
	}
	if (q->left > 0 && !node_stalled(n)) {
		if (two_broadcast_passes(w))
			send_frame(w, n->id, group, stage);
		if (q->unicast)
			send_frame(w, n->id, group, stage);
	}
	q->left = (uint8_t)(q->left ? q->left - 1 : 0);
	world_push(w, q->ends - (q->ends - q->began) * q->left / CLAIM_PROBES,
		   (struct happening_entry){
			   .type = HAPPENS_QUESTION, .node = n->id, .a = group, .b = q->operation});
}

void two_ask(struct world *w, struct node *n, const struct core_action *action)
{
	uint8_t probes = action->ask.claim ? CLAIM_PROBES : 1;

	/* a newer one about the same group takes the place of one that the core has given up */
	w->two.question[n->id][action->ask.group] =
		(struct two_question){.operation = action->ask.operation,
				      .claim = action->ask.claim,
				      .unicast = action->ask.peer.n > 0,
				      .left = action->ask.listen ? 0 : probes,
				      .began = w->now,
				      .ends = w->now + action->ask.wait_us};
	go_on(w, n, action->ask.group);
}

void two_question(struct world *w, struct node *n, const struct happening_entry *e)
{
	struct two_question *q = &w->two.question[n->id][e->a];

	if (e->link == PROBE_DUE) {
		if (n->core && q->operation == e->b)
			go_on(w, n, e->a);
	} else if (e->link == REPLY_ARRIVES) {
		if (n->core && q->operation)
			answer(w, n, e->a, ASKED_ANSWERED);
	} else {
		q->claimed |= e->link == CLAIM_ARRIVES;
		if (answers(w, n, e->a))
			send_frame(w, n->id, e->a, REPLY_ARRIVES);
	}
}

/* ---- what must hold ---- */

/* With the time that its agent has to act on the end of its lease. */
static uint64_t longest_double(const struct schedule *s)
{
	return s->config.lease_us + s->config.lease_us / 500 + s->config.lease_margin_us;
}

/* Rule A8: the cases in which the only node that knows of a conflict does not act at once. */
static uint64_t a8_wait_us(const struct world *w)
{
	const struct schedule *s = w->s;

	if (!w->net.cut[0][1][0] == !w->net.cut[1][0][0])
		return 0;
	if (loss_percent(w, 0) >= PAIR_LOSSY_PERCENT || loss_percent(w, 1) >= PAIR_LOSSY_PERCENT)
		return PAIR_ROUNDS_MAX * pair_round_us(s->config.timeout_us);
	for (size_t i = 0; i < s->n_faults; i++) /* its heartbeats look like delayed ones */
		if (s->faults[i].type == FAULT_PAUSE && s->faults[i].at_us < w->now)
			return s->config.lease_us + 2 * s->config.interval_us;
	return 0;
}

/* At worst the peer has just replied, and both sets of groups need all rounds. */
uint64_t two_probing_us(const struct schedule *s)
{
	uint64_t rounds = 2 * (PAIR_ROUNDS_MAX + PAIR_CLAIM_ROUNDS) +
			  PAIR_ROUNDS_A_GROUP * s->config.n_groups;

	return s->two ? rounds * pair_round_us(s->config.timeout_us) : 0;
}

uint64_t two_outage(const struct schedule *s)
{
	const struct core_config *c = &s->config;

	return two_probing_us(s) + 2 * c->timeout_us + c->lease_us + c->lease_us / 500 +
	       c->lease_margin_us + 3 * c->interval_us + s->start_us + s->stop_us +
	       8 * (s->delay_us + s->delay_jitter_us);
}

static bool was_stalled(const struct world *w, const struct node *n)
{
	return node_stalled(n) ||
	       (n->stalled_local && node_local(n, w->now) < n->stalled_local + two_outage(w->s));
}

static bool hears_other(const struct world *w, const struct node *n)
{
	struct core_peer_info info;

	if (!n->core || node_stalled(n))
		return false;
	core_peer_info(n->core, (uint8_t)(1 - n->id), (ha_time){node_local(n, w->now)}, &info);
	return info.paths != 0;
}

/* One of the two that answer can know of it (A8). */
static bool can_know(const struct world *w)
{
	return connected(w) || hears_other(w, &w->node[0]) || hears_other(w, &w->node[1]);
}

/* The other one could not know yet that the silence was over: one of them lets go (A8). */
static bool is_just_healed(const struct world *w)
{
	const struct schedule *s = w->s;

	return w->now < w->two.healed_at + s->config.interval_us * 9 / 8 + s->delay_us +
				s->delay_jitter_us + s->step_jitter_us;
}

/* Rule A5: whoever takes an address has heard nothing of it for as long as a lease. */
static void check_taker(struct world *w, unsigned int group, node_mask now)
{
	node_mask before = w->two.answers[group];
	unsigned int taker = before == 1 ? 1 : 0;
	uint64_t seen_at = w->two.seen_at[group][1 - taker];

	w->two.answers[group] = now;
	for (unsigned int n = 0; n < TWO; n++)
		if (connected(w) && node_mask_has(now, n) &&
		    w->now >= w->two.frames_at + w->s->config.interval_us)
			w->two.seen_at[group][n] = w->now;
	if (now == 3 && node_mask_count(before) == 1 && is_just_healed(w))
		w->two.healed[group] = 0;
	if (now != 3 || node_mask_count(before) != 1 || !has_address(w, group) ||
	    w->s->loss_permille || w->s->two_impaired || was_stalled(w, &w->node[0]) ||
	    was_stalled(w, &w->node[1]) || !seen_at)
		return;
	if (w->now < seen_at + w->s->config.lease_us)
		world_violate(w, "I1", "n%u takes g%u, for which n%u answered at %.6f", taker,
			      group, 1 - taker, (double)seen_at / 1e6);
}

/* Who has left in good order leaves the other one without need of an arbiter (A3). */
static bool anybody_leaves(const struct schedule *s)
{
	for (size_t i = 0; i < s->n_faults; i++)
		if (s->faults[i].type == FAULT_LEAVE)
			return true;
	return false;
}

bool two_is_awaited(const struct world *w, const struct node *n)
{
	const struct node *other = &w->node[n->id ? 0 : 1];
	struct core_self_info self;

	if (!w->s->two || !other->core || !anybody_leaves(w->s))
		return false;
	core_self_info(other->core, (ha_time){node_local(other, w->now)}, &self);
	return self.awaits_peer;
}

/* Rule A3: whoever is cut off gives up, and its kernel sees to it. After a clean stop of the other
 * node it may go on, but then that node takes nothing (A12). */
static void check_lost(struct world *w, const struct node *n)
{
	const struct node *other = &w->node[1 - n->id];
	/* the kernel of an agent that does not run goes on granting (K8) */
	bool runs = (other->core && !node_stalled(other)) || (w->s->probes && other->up);
	bool together = runs && !w->net.cut[0][1][0] && !w->net.cut[1][0][0];
	uint64_t *since = &w->two.lost_since[n->id];
	uint64_t bound = longest_double(w->s) + w->s->config.timeout_us +
			 (w->s->probes ? w->s->config.stall_timeout_us : 0);

	if (!w->two.cut_arbiter[n->id] || together)
		*since = NEVER;
	else if (*since == NEVER)
		*since = w->now;
	if (*since == NEVER || w->now < *since + bound || was_stalled(w, n))
		return;
	for (unsigned int g = 0; g < w->s->config.n_groups; g++)
		if (has_address(w, g) && answers(w, n, g) &&
		    (!anybody_leaves(w->s) || answers(w, other, g)))
			world_violate(w, "I1", "n%u answers for g%u, cut off since %.6f", n->id, g,
				      (double)*since / 1e6);
}

/* Rules A5, A8. */
static void check_healthy(struct world *w)
{
	const struct schedule *s = w->s;
	const struct node *n = &w->node[s->healthy], *other = &w->node[1 - s->healthy];

	if (w->now < s->healthy_from_us || w->now >= s->healthy_until_us)
		return;
	for (unsigned int g = 0; g < s->config.n_groups; g++) {
		if (!w->two.keeps && w->two.answers[g] == node_bit(n->id))
			w->two.kept |= UINT64_C(1) << g;
		if (!(w->two.kept >> g & 1))
			continue;
		if (answers(w, other, g))
			world_violate(w, "I1", "n%u takes g%u from a healthy owner", other->id, g);
		else if (!answers(w, n, g))
			world_violate(w, "I3", "n%u is healthy, and gives up g%u", n->id, g);
	}
	w->two.keeps = true;
}

void two_owners(struct world *w)
{
	check_healthy(w);
	check_lost(w, &w->node[0]);
	check_lost(w, &w->node[1]);
	for (unsigned int g = 0; g < w->s->config.n_groups; g++) {
		bool first = answers(w, &w->node[0], g), second = answers(w, &w->node[1], g);
		uint64_t *both = &w->two.both_since[g], *none = &w->two.none_since[g];

		check_taker(w, g, (node_mask)(first | second << 1));
		if (!first || !second || !can_know(w) || !has_address(w, g) || w->s->two_impaired)
			*both = NEVER;
		else if (*both == NEVER)
			*both = w->now;
		if (first || second)
			*none = NEVER;
		else if (*none == NEVER)
			*none = w->now;
		if (*both == NEVER)
			continue;
		w->counts.overlaps++;
		if (w->now - *both > w->counts.longest_double)
			w->counts.longest_double = w->now - *both;
		if (w->now == *both || a8_wait_us(w) > w->two.excused_us[g])
			w->two.excused_us[g] = a8_wait_us(w);
		if (w->now - *both > longest_double(w->s) + w->two.excused_us[g])
			world_violate(w, "I1", "g%u is answered by both nodes since %.6f", g,
				      (double)*both / 1e6);
	}
}

/* Or did, before it stood still: how long is by its own clock. */
static bool is_starting(const struct world *w, const struct node *n)
{
	const struct core_config *c = &w->s->config;
	uint64_t bound = c->startup_wait_us + 2 * c->timeout_us + two_outage(w->s);

	return w->now < n->booted_at + bound || node_local(n, w->now) < n->stalled_local + bound;
}

/*
 * Its agent runs since long ago, and it reaches the arbiter. It leaves to the other one what that
 * is about to take, if it hears it and is not heard.
 */
static bool could_serve(const struct world *w, const struct node *n)
{
	const struct node *other = &w->node[1 - n->id];
	struct core_self_info self;

	if (!n->core || was_stalled(w, n) || w->two.cut_arbiter[n->id] || n->leave_asked ||
	    is_starting(w, n) ||
	    (other->core && is_starting(w, other) && w->net.cut[n->id][other->id][0]))
		return false;
	core_self_info(n->core, (ha_time){node_local(n, w->now)}, &self);
	return self.mode == NODE_MODE_ONLINE && !two_is_awaited(w, other);
}

void two_look(struct world *w)
{
	uint64_t bound = two_outage(w->s);

	if (!w->s->two || w->now < w->two.changed_at + bound || w->s->loss_permille ||
	    w->s->two_impaired)
		return;
	for (unsigned int g = 0; g < w->s->config.n_groups; g++) {
		uint64_t since = w->two.none_since[g];

		/* one that did not stop holds up its group wherever it is heard (G3) */
		if (since == NEVER || w->now < since + bound ||
		    w->node[0].resource[g].stop_failed || w->node[1].resource[g].stop_failed)
			continue;
		if (could_serve(w, &w->node[0]) || could_serve(w, &w->node[1]))
			world_violate(w, "I2", "nobody answers for g%u since %.6f", g,
				      (double)since / 1e6);
	}
}

void two_healed(struct world *w)
{
	bool well = w->s->two && !w->two.cut_arbiter[0] && !w->two.cut_arbiter[1] &&
		    !w->net.cut[0][1][0] && !w->net.cut[1][0][0] && !w->s->loss_permille &&
		    !w->s->two_impaired &&
		    w->now >= w->two.arbiter_at + 2 * w->s->config.timeout_us;

	for (unsigned int n = 0; n < TWO; n++)
		well = well && w->node[n].core && !is_starting(w, &w->node[n]) &&
		       !was_stalled(w, &w->node[n]) && !w->node[n].leave_asked;
	w->two.healed_at = w->now;
	for (unsigned int g = 0; well && g < w->s->config.n_groups; g++)
		w->two.healed[g] = node_mask_count(w->two.answers[g]) == 1 ? w->two.answers[g] : 0;
}

void two_stops(struct world *w, const struct node *n, unsigned int resource)
{
	if (w->s->two && node_mask_has(w->two.healed[resource], n->id)) /* a group each */
		world_violate(w, "I3", "n%u gives up g%u though heartbeats pass again", n->id,
			      resource);
}
