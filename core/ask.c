/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Who answers for floating IPs (rules A5, A6, A8): a node that is alone asks for those which it
 * could take, and for those that it has.
 */
#include "core/internal.h"

#define QUESTIONS_LEAST 3 /* that nobody answered, the claim included */

static bool in_list(const struct core *c, uint16_t group)
{
	const struct core_group_config *g = &c->cfg.groups[group];

	for (uint8_t i = 0; i < g->n_nodes; i++)
		if (g->nodes[i] == c->self)
			return true;
	return false;
}

static bool runs_here(const struct core *c, uint16_t group)
{
	return c->groups[group].run || c->groups[group].state != GROUP_OFFLINE;
}

/* A node that is alone needs a proof for the other, and nobody may answer for the group (A5). */
bool ask_is_free(const struct core *c, uint16_t group)
{
	ha_time at;

	if (!alone_in_view(c))
		return true;
	return place_proof(c, core_other(c), &at) != PROOF_NOT_CONFIRMED &&
	       (c->groups[group].ask.claimed || !alone_has_address(c, group));
}

/* ---- asking ---- */

/* The group would be taken if nobody answers once more: the next question is the claim (A6). */
static bool is_due(const struct core *c, uint16_t group)
{
	const struct question *q = &c->groups[group].ask;
	ha_time end = ha_time_add(c->now, c->cfg.interval_us), at;
	uint16_t waits_for;

	/* what did not stop here may go on, too (rule G17) */
	if (c->groups[group].run || !own(c)->warm || !alone_in_view(c) ||
	    place_block(c, group, &waits_for) != GROUP_BLOCK_NONE ||
	    place_choose(c, group) != c->self)
		return false;
	enum proof proof = place_proof(c, core_other(c), &at);
	if (proof != PROOF_NOT_CONFIRMED && proof != PROOF_SILENT)
		return true; /* the other node says, or has said, that it holds nothing */
	return (proof == PROOF_SILENT || ha_time_reached(at, end)) && q->since.us &&
	       q->n + 1 >= QUESTIONS_LEAST &&
	       ha_time_reached(ha_time_add(q->since, place_silence_us(c)), end);
}

/* The next question; one that would still be open when the claim is due gives way to that. */
static ha_time next_at(const struct core *c, uint16_t group)
{
	const struct question *q = &c->groups[group].ask;
	uint64_t interval = c->cfg.interval_us;
	ha_time next = ha_time_add(c->now, interval);
	ha_time claim = ha_time_add(q->since, place_silence_us(c) - interval);

	if (runs_here(c, group) || q->answered)
		return ha_time_add(c->now, c->cfg.timeout_us);
	if (q->since.us && ha_time_before(next, claim) &&
	    ha_time_before(claim, ha_time_add(next, interval)))
		return claim;
	return next;
}

static void ask(struct core *c, uint16_t group)
{
	struct question *q = &c->groups[group].ask;

	q->claim = is_due(c, group);
	q->operation = operation_next(c);
	q->sent = c->now;
	q->next = next_at(c, group);
	struct core_action *a = core_act(c, CORE_ACTION_ASK);
	a->ask.operation = q->operation;
	a->ask.group = group;
	a->ask.claim = q->claim;
	a->ask.wait_us = c->cfg.interval_us;
}

static bool is_alone(const struct core *c)
{
	return alone_in_view(c) || own(c)->wanted == node_bit(c->self);
}

static void begin_anew(struct question *q)
{
	q->since = HA_TIME_ZERO;
	q->n = 0;
	q->claimed = false;
}

/*
 * This node asks while it is alone; also in a view of its own if it hears the other node with other
 * objects, whose rows do not tell what that node serves (rules A8, C3).
 */
static bool may_ask(const struct core *c)
{
	unsigned int other = core_other(c);

	return c->alone_since.us ||
	       (alone_in_view(c) && c->peers[other].heard && !core_same_objects(c, other));
}

/* For a group to take: from an overdue heartbeat on; for one that runs here: once alone. */
static bool may_ask_for(const struct core *c, uint16_t group)
{
	return may_ask(c) && (is_alone(c) || !runs_here(c, group));
}

static void ask_group(struct core *c, uint16_t group)
{
	struct question *q = &c->groups[group].ask;
	bool asks = may_ask_for(c, group) && c->intents[group].wanted == WANTED_ONLINE &&
		    alone_has_address(c, group) && in_list(c, group);

	q->claimed = false; /* a claim is good only for the step that heard it */
	if (!asks) {
		begin_anew(q);
		q->answered = false;
		return;
	}
	if (q->operation && ha_time_since(c->now, q->sent) >= c->cfg.request_timeout_us)
		q->operation = 0; /* nobody carries it out any more */
	if (!q->operation && ha_time_reached(q->next, c->now))
		ask(c, group);
	if (!q->operation)
		c->ask_deadline = ha_time_min(c->ask_deadline, q->next);
}

/* At the end of a step, when all that follows from the last answers is done. */
void ask_step(struct core *c)
{
	c->ask_deadline = HA_TIME_NEVER;
	for (uint16_t g = 0; c->cfg.arbiter && g < c->cfg.n_groups; g++)
		ask_group(c, g);
}

/* ---- answers ---- */

static void say_answered(struct core *c, uint16_t group, const char *text)
{
	struct question *q = &c->groups[group].ask;
	uint64_t what = !runs_here(c, group) ? 0 : core_is_second(c) ? 2 : 1;

	memset(q->by, 0, sizeof q->by);
	if (text)
		(void)strncpy(q->by, text, sizeof q->by - 1);
	if (!q->answered)
		core_say_text(group_say(c, EVENT_ADDRESS_ANSWERED, group, c->self, what), text);
}

static void nobody_answered(struct core *c, uint16_t group)
{
	struct question *q = &c->groups[group].ask;

	if (!q->since.us)
		q->since = q->sent;
	q->n = (uint8_t)(q->n + (q->n < UINT8_MAX));
	q->answered = false;
	q->claimed = q->claim;
}

/* The node that answers for one group may run all of ours, too: ask for them at once (rule A8). */
static void ask_for_held(struct core *c)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (runs_here(c, g) && !c->groups[g].ask.answered)
			c->groups[g].ask.next = c->now;
}

void ask_answered(struct core *c, const struct core_event *event)
{
	uint8_t result = event->asked.result;
	uint16_t group = 0;

	while (group < c->cfg.n_groups &&
	       (!event->asked.operation ||
		c->groups[group].ask.operation != event->asked.operation))
		group++;
	if (group == c->cfg.n_groups)
		return;
	struct question *q = &c->groups[group].ask;
	q->operation = 0;
	/* of two that claim at once the first in rank goes on (rule A6) */
	if (result == ASKED_CLAIMED && !core_is_second(c))
		result = ASKED_NOBODY;
	/* answers may have been missed while this agent did not run, or was not alone */
	if (!may_ask(c) || ha_time_before(q->sent, c->alone_since) ||
	    ha_time_before(q->sent, c->gap_end)) {
		begin_anew(q);
		return;
	}
	if (result == ASKED_NOBODY)
		nobody_answered(c, group);
	else
		begin_anew(q);
	if (result == ASKED_ANSWERED && is_alone(c)) {
		say_answered(c, group, event->asked.text);
		q->answered = true;
		ask_for_held(c);
	}
	todo(c, TODO_PLACE | TODO_GROUPS);
}

void ask_arbiter_answered(struct core *c, const struct core_event *event)
{
	/* one from the future is not of this clock */
	if (ha_time_reached(event->arbiter.asked, c->now))
		c->arbiter_asked = ha_time_max(c->arbiter_asked, event->arbiter.asked);
}
