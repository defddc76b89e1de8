/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Detects lost wake-ups (T4). The core repeats a costly decision only when it is told that an input
 * has changed. If that notice is missing, the decision waits for an unrelated event, which a busy
 * simulation soon provides and a quiet cluster does not.
 *
 * This file therefore repeats all decisions in a copy of the core, at the same instant and without
 * input. It compares the whole state, so that a new field or decision needs no code here.
 */
#include "agent/core/state.h"
#include "lib/util/hash.h"
#include "tests/sim/world.h"

#include <stddef.h>

/* A check costs as much as 20 steps, so only one step in this many is checked by default. */
#define SAMPLING_PERIOD 256

/* Reverts the changes that are no decisions. */
static void ignore_bookkeeping(struct core *copy, const struct core *c)
{
	/* A timer that fires too early causes only an idle step. */
	copy->placement.deadline = ha_time_min(copy->placement.deadline, c->placement.deadline);
	copy->groups.deadline = ha_time_min(copy->groups.deadline, c->groups.deadline);
	/* Only the result of this cache matters. */
	copy->membership.clique_key = c->membership.clique_key;
	/* The end of the current I/O cycle is an input, after which the next one is scheduled. */
	if (c->qdisk.round)
		copy->qdisk.next = c->qdisk.next;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		struct peer *p = &copy->peers[n];

		/* This cache is filled on demand. */
		p->observed_digest = c->peers[n].observed_digest;
		p->observed_digest_stale = c->peers[n].observed_digest_stale;
		/* A sleeping daemon estimates the silence at the start of each step (K21). */
		p->silence_us = c->peers[n].silence_us;
		memcpy(p->link_silence_us, c->peers[n].link_silence_us, sizeof p->link_silence_us);
	}
	copy->todo = c->todo;
}

static size_t find_first_difference(const void *a, const void *b)
{
	size_t offset = 0;

	while (((const char *)a)[offset] == ((const char *)b)[offset])
		offset++;
	return offset;
}

static void report_late_action(struct world *w, const struct node *n, const struct core_action *a)
{
	if (a->type == CORE_ACTION_EVENT)
		world_report_violation(w, "T4", "n%u: an extra pass logs %s", n->id,
				       event_lookup_info(a->event.id)->name);
	else
		world_report_violation(w, "T4", "n%u: an extra pass takes an action of type %d",
				       n->id, (int)a->type);
}

void wakeup_check(struct world *w, const struct node *n)
{
	static const struct core_event tick = {.type = CORE_EVENT_TICK};
	static struct core_actions actions;
	static struct core copy;
	const struct core *c = n->core;
	size_t size = offsetof(struct core, peers) + c->cfg.n_nodes * sizeof c->peers[0];

	if (!w->s->every_step && (hash64_mix(w->s->seed, w->now) >> 32) % SAMPLING_PERIOD)
		return;
	if (ha_time_reached(core_next_deadline(c), c->now))
		return; /* The core has asked for another step at once. */
	memcpy(&copy, c, size);
	core_set_pending(&copy, TODO_PLACE | TODO_GROUPS | TODO_MONITORS);
	core_step(&copy, &tick, c->now, &actions);
	ignore_bookkeeping(&copy, c);
	if (actions.n)
		report_late_action(w, n, &actions.action[0]);
	else if (memcmp(&copy, c, size) != 0)
		world_report_violation(w, "T4",
				       "n%u: an extra pass changes byte %zu of struct core", n->id,
				       find_first_difference(&copy, c));
}
