/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Hand-written fault sequences that each target one protocol rule. */
#include "tests/sim/pattern.h"

/*
 * The roles in a fault pattern. Each role is assigned to a random node, and to a different node if
 * there are enough nodes.
 */
enum actor { A, B, C, LOWEST };

#define STEPS_MAX 8

/*
 * One fault of a pattern. Times are in thousandths of the heartbeat timeout and are randomized by
 * up to a third.
 */
struct pattern_step {
	uint8_t type; /* enum fault_type */
	uint8_t node, peer;
	uint16_t gap, duration, value;
};

struct pattern {
	uint8_t theme;
	struct pattern_step step[STEPS_MAX]; /* a duration of 0 ends the list */
};

static const struct pattern patterns[] = {
	/* A lease holder is partitioned, and then all other nodes restart at once (L5, P4). */
	{THEME_CRASH, {{FAULT_PARTITION, A, A, 1000, 8000, 0}, {FAULT_BLACKOUT, A, A, 60, 60, 0}}},
	{THEME_CRASH,
	 {{FAULT_PARTITION, A, A, 1000, 8000, 0},
	  {FAULT_CRASH_DAEMON, B, B, 60, 60, 0},
	  {FAULT_CRASH_DAEMON, C, C, 30, 60, 0}}},
	/*
	 * A lease holder is evicted. The evicting node restarts and readmits it without the third
	 * node (L8).
	 */
	{THEME_CRASH,
	 {{FAULT_PARTITION, A, A, 1000, 1400, 0},
	  {FAULT_CRASH_DAEMON, B, B, 1350, 60, 0},
	  {FAULT_PARTITION, C, C, 60, 8000, 0}}},
	/*
	 * A node leaves, returns and runs a group. It is then partitioned from a node that restarts
	 * and receives a replay of its leave announcement (D1, Q3).
	 */
	{THEME_REPLAY,
	 {{FAULT_LEAVE, A, A, 1000, 500, 0},
	  {FAULT_REQUEST, B, A, 5000, 500, 0},
	  {FAULT_PARTITION, A, A, 3000, 8000, 0},
	  {FAULT_CRASH_DAEMON, B, B, 100, 200, 0},
	  {FAULT_REPLAY, B, A, 600, 100, 0},
	  {FAULT_REPLAY, B, A, 800, 100, 0}}},
	/* A group is assigned to a node whose daemon has just frozen (T3). */
	{THEME_STALL, {{FAULT_REQUEST, B, A, 1000, 500, 0}, {FAULT_FREEZE, A, A, 60, 8000, 0}}},
	/* A machine is paused just before it would propose a view, and resumes much later (L6). */
	{THEME_STALL,
	 {{FAULT_CUT_OUTBOUND, LOWEST, A, 1000, 1300, 0}, {FAULT_PAUSE, A, A, 1150, 8000, 0}}},
	/* An assignment from the previous view arrives late (G1). */
	{THEME_NETWORK,
	 {{FAULT_DELAY, A, A, 1000, 3000, 4000},
	  {FAULT_REQUEST, LOWEST, A, 300, 500, 0},
	  {FAULT_CRASH_NODE, LOWEST, A, 300, 8000, 0}}},
	/* Records change while heartbeat fragments are lost (G3, N3). */
	{THEME_COMMAND,
	 {{FAULT_LOSS, A, A, 1000, 6000, 0},
	  {FAULT_REQUEST, B, A, 300, 500, 0},
	  {FAULT_REQUEST, B, C, 400, 500, 0},
	  {FAULT_REQUEST, C, B, 400, 500, 0}}},
};

#define N_PATTERNS (sizeof(patterns) / sizeof(*patterns))

static uint64_t jitter_duration(struct rng *rng, const struct schedule *s, uint64_t thousandths)
{
	return s->config.timeout_us * thousandths / 1000 * rng_range(rng, 667, 1333) / 1000;
}

static void assign_actors(const struct schedule *s, struct rng *rng, uint8_t actors[LOWEST + 1])
{
	uint8_t n = s->config.n_nodes;

	actors[A] = (uint8_t)rng_below(rng, n);
	actors[B] = (uint8_t)((actors[A] + rng_range(rng, 1, n - 1U)) % n);
	actors[C] = actors[B];
	for (unsigned int tries = 0;
	     tries < 8 && (actors[C] == actors[A] || actors[C] == actors[B]); tries++)
		actors[C] = (uint8_t)rng_below(rng, n);
	actors[LOWEST] = 0;
}

static void init_fault_from_step(const struct schedule *s, const struct pattern_step *step,
				 const uint8_t actors[], struct rng *rng, struct fault *f)
{
	node_mask all = (node_mask)((1ULL << s->config.n_nodes) - 1);

	f->type = step->type;
	f->node = actors[step->node];
	f->peer = actors[step->peer];
	f->link = LINKS_MAX;
	f->duration_us = jitter_duration(rng, s, step->duration);
	f->mask = node_bit(f->node);
	if (f->type == FAULT_BLACKOUT)
		f->mask = all & ~f->mask;
	f->value = (uint32_t)jitter_duration(rng, s, step->value);
	if (f->type == FAULT_LOSS)
		f->value = (uint32_t)rng_range(rng, 200, 700);
	f->kind = REQUEST_GROUP_MOVE;
	f->target = f->peer;
	f->group = (uint16_t)rng_below(rng, s->config.n_groups);
	f->retries = 4;
}

uint64_t pattern_append_faults(struct schedule *s, uint64_t at, struct rng *rng)
{
	size_t start = rng_below(rng, N_PATTERNS), which = start;
	uint8_t actors[LOWEST + 1];

	do
		which = (which + 1) % N_PATTERNS;
	while (which != start && patterns[which].theme != s->theme);
	if (patterns[which].theme != s->theme || s->config.n_nodes < 2)
		return at;
	assign_actors(s, rng, actors);
	for (unsigned int i = 0; i < STEPS_MAX && patterns[which].step[i].duration; i++) {
		const struct pattern_step *step = &patterns[which].step[i];

		if (s->n_faults == FAULTS_MAX)
			break;
		at += jitter_duration(rng, s, step->gap);
		s->faults[s->n_faults] = (struct fault){.at_us = at};
		init_fault_from_step(s, step, actors, rng, &s->faults[s->n_faults++]);
	}
	return at;
}
