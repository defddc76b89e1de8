/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Adds the BPF datapath and its faults to a schedule, using a separate random stream: stalls close
 * to the critical durations, daemons that freeze in mid-step, paths that pass only one kind of
 * datagram, and daemons that restart immediately.
 */
#include "tests/sim/schedule.h"

#include <string.h>

#define STALL_STREAM   5
#define OFFLOAD_STREAM 31
#define STEPS_MAX      8

enum actor { A, B, C, COORDINATOR, OWNER, ACTORS };

/*
 * One fault of a pattern. Times are in thousandths of the heartbeat timeout and are randomized. A
 * duration of 0 ends the list.
 */
struct pattern_step {
	uint8_t type; /* enum fault_type */
	uint8_t node, peer, kind;
	uint16_t gap, duration;
};

static const struct pattern_step patterns[][STEPS_MAX] = {
	/*
	 * The lease holder is evicted, and the node that announces the eviction freezes at that
	 * moment. Probes still pass (K9).
	 */
	{{FAULT_CUT_HEARTBEATS, OWNER, A, CUT_AROUND, 1000, 9000},
	 {FAULT_FREEZE_IN_STEP, COORDINATOR, A, INTERRUPT_AT_DELEGATE | INTERRUPT_KEY_ACTIONS, 100,
	  9000}},
	{{FAULT_CUT_HEARTBEATS, OWNER, A, CUT_AROUND, 1000, 9000},
	 {FAULT_CUT_PROBES, C, OWNER, CUT_ONE_WAY, 100, 9000},
	 {FAULT_FREEZE_IN_STEP, A, A, INTERRUPT_AT_DELEGATE | INTERRUPT_KEY_ACTIONS, 100, 9000}},
	{{FAULT_CUT_HEARTBEATS, OWNER, A, CUT_AROUND, 1000, 9000},
	 {FAULT_FREEZE_IN_STEP, A, A, INTERRUPT_AT_DELEGATE | INTERRUPT_MID_ACTION, 100, 5000}},
	/*
	 * The lease holder first receives grants only through probes. Then the grants stop, and no
	 * node can notify the lease holder (K6, K9).
	 */
	{{FAULT_CUT_HEARTBEATS, OWNER, A, CUT_AROUND, 1000, 9000},
	 {FAULT_PARTITION, OWNER, A, CUT_AROUND, 800, 9000}},
	/*
	 * The peers receive no new heartbeats from the owner, so they keep basing their grants on
	 * the same old timestamp (L2).
	 */
	{{FAULT_CUT_OUTBOUND, OWNER, A, 0, 1000, 9000},
	 {FAULT_PARTITION, OWNER, A, CUT_AROUND, 800, 9000}},
	/* Harmless stalls (K7, K8, K11). */
	{{FAULT_FREEZE, OWNER, A, 0, 9000, 3000}},
	{{FAULT_FREEZE, A, A, 0, 9000, 3000},
	 {FAULT_FREEZE, B, A, 0, 7000, 2000},
	 {FAULT_FREEZE, A, A, 0, 5000, 2000},
	 {FAULT_FREEZE, C, A, 0, 5000, 2000},
	 {FAULT_FREEZE, B, A, 0, 5000, 2000},
	 {FAULT_FREEZE, A, A, 0, 5000, 2000},
	 {FAULT_FREEZE, C, A, 0, 5000, 2000}},
	/* The lease holder learns of its eviction only through probes (K4, K5). */
	{{FAULT_CUT_HEARTBEATS, OWNER, A, CUT_AROUND, 1000, 6000},
	 {FAULT_FREEZE, OWNER, A, 0, 300, 3000}},
	{{FAULT_FREEZE, OWNER, A, 0, 1000, 5000},
	 {FAULT_CUT_PROBES, OWNER, A, CUT_AROUND, 100, 2500}},
	{{FAULT_PAUSE, OWNER, A, 0, 1000, 5000},
	 {FAULT_CUT_HEARTBEATS, OWNER, A, CUT_AROUND, 300, 9000}},
	/* All grants stop for a while, but no view can form without the lease holder (K4). */
	{{FAULT_FREEZE, OWNER, A, 0, 1000, 5000},
	 {FAULT_FREEZE, COORDINATOR, A, 0, 10, 5000},
	 {FAULT_CUT_PROBES, A, A, CUT_PARTITION, 100, 2500},
	 {FAULT_FREEZE, C, A, 0, 10, 2500}},
	/*
	 * A stalled node's kernel keeps granting to a lease holder that the other nodes cannot
	 * reach (K8).
	 */
	{{FAULT_FREEZE, A, A, 0, 1000, 6000}, {FAULT_PARTITION, C, C, CUT_AROUND, 500, 6000}},
	{{FAULT_FREEZE_IN_STEP, A, A, INTERRUPT_KEY_ACTIONS | INTERRUPT_MID_ACTION, 1000, 6000},
	 {FAULT_PARTITION, C, C, CUT_AROUND, 500, 6000},
	 {FAULT_CRASH_DAEMON, A, A, 0, 3000, 100}},
	/* A daemon restarts immediately and finds the BPF maps of its predecessor (K10). */
	{{FAULT_CRASH_DAEMON, A, A, 0, 1000, 30},
	 {FAULT_CUT, OWNER, C, 0, 500, 9000},
	 {FAULT_CUT, C, OWNER, 0, 10, 9000},
	 {FAULT_CUT_HEARTBEATS, OWNER, A, CUT_AROUND, 10, 9000},
	 {FAULT_PARTITION, OWNER, A, CUT_AROUND, 700, 9000}},
	{{FAULT_PARTITION, B, B, CUT_AROUND, 1000, 6000},
	 {FAULT_CRASH_DAEMON, A, A, 0, 300, 50},
	 {FAULT_CRASH_DAEMON, OWNER, A, 0, 700, 50}},
	/* A lease holder is evicted and readmitted while it is frozen (K6, L8). */
	{{FAULT_FREEZE, OWNER, B, 0, 1000, 4000},
	 {FAULT_CUT_PROBES, OWNER, B, CUT_OUT_OF, 300, 1300},
	 {FAULT_CRASH_DAEMON, A, A, 0, 1000, 60},
	 {FAULT_PARTITION, C, C, CUT_AROUND, 100, 6000}},
	/* A node is refused its lease and rejoins, and then old grants are replayed (K1, K5). */
	{{FAULT_PARTITION, OWNER, A, CUT_AROUND, 1000, 1500},
	 {FAULT_REPLAY, A, B, 0, 3000, 500},
	 {FAULT_FREEZE, A, A, 0, 100, 3000},
	 {FAULT_REPLAY, A, C, 0, 300, 500}},
};

#define N_PATTERNS (sizeof(patterns) / sizeof(patterns[0]))

static uint64_t jitter_duration(struct rng *rng, uint64_t us)
{
	return us * rng_range(rng, 667, 1333) / 1000;
}

/* Returns a duration close to one of the protocol's timeouts. */
static uint64_t pick_critical_duration(const struct schedule *s, struct rng *rng)
{
	const struct core_config *c = &s->config;
	const uint64_t thresholds[] = {c->timeout_us, c->timeout_us, c->lease_us,
				       c->stall_timeout_us, c->stall_timeout_us + c->lease_us};

	return jitter_duration(
		rng, thresholds[rng_below(rng, sizeof(thresholds) / sizeof(thresholds[0]))]);
}

static void gen_bpf_nodes(struct schedule *s, bool focused, struct rng *rng)
{
	node_mask all = (node_mask)((1ULL << s->config.n_nodes) - 1);
	uint64_t pick = rng_below(rng, 100), t = s->config.timeout_us;

	if (pick < 25 && !focused)
		return;
	s->probes = true;
	s->bpf_nodes = pick < 40 && !focused ? all & (node_mask)rng_next(rng) : all;
	s->config.stall_timeout_us = rng_range_log(rng, t, 16 * t);
}

static void gen_step_interruption(struct fault *f, struct rng *rng)
{
	f->kind = (uint8_t)rng_below(rng, 4);
	if (rng_chance(rng, 500))
		f->kind |= INTERRUPT_KEY_ACTIONS;
	f->value = (uint32_t)(f->kind & INTERRUPT_KEY_ACTIONS ? rng_below(rng, 4)
							      : rng_range_log(rng, 1, 40));
}

/* Replaces the fault with a BPF datapath fault that has the same node and start time. */
static void convert_to_bpf_fault(const struct schedule *s, struct fault *f, struct rng *rng)
{
	uint64_t pick = rng_below(rng, 100);

	if (pick < 40) {
		f->type = FAULT_FREEZE_IN_STEP;
		f->duration_us = pick_critical_duration(s, rng);
		gen_step_interruption(f, rng);
	} else if (pick < 55) {
		f->type = FAULT_OVERLOAD;
		f->value = (uint32_t)rng_range_log(rng, s->config.interval_us, s->config.lease_us);
		f->duration_us = f->value * rng_range(rng, 2, 6);
	} else {
		f->type = pick < 80 ? FAULT_CUT_PROBES : FAULT_CUT_HEARTBEATS;
		f->kind = (uint8_t)rng_below(rng, CUT_SHAPE_COUNT_);
	}
}

static void adapt_fault_for_bpf(const struct schedule *s, struct fault *f, struct rng *rng)
{
	bool stall = f->type == FAULT_FREEZE || f->type == FAULT_PAUSE;
	bool net = f->type >= FAULT_CUT && f->type <= FAULT_DUPLICATE;

	if ((stall || net) && rng_chance(rng, 200))
		convert_to_bpf_fault(s, f, rng);
	else if (stall && rng_chance(rng, 600))
		f->duration_us = pick_critical_duration(s, rng);
	else if (f->type == FAULT_CRASH_DAEMON && rng_chance(rng, 300))
		f->duration_us = rng_range_log(rng, 100, s->config.timeout_us / 2);
}

static void assign_actors(const struct schedule *s, struct rng *rng, uint8_t actors[ACTORS])
{
	uint8_t n = s->config.n_nodes;

	actors[A] = (uint8_t)rng_below(rng, n);
	actors[B] = (uint8_t)((actors[A] + rng_range(rng, 1, n - 1U)) % n);
	actors[C] = actors[B];
	for (unsigned int tries = 0;
	     tries < 8 && (actors[C] == actors[A] || actors[C] == actors[B]); tries++)
		actors[C] = (uint8_t)rng_below(rng, n);
	actors[COORDINATOR] = ROLE_COORDINATOR;
	actors[OWNER] = (uint8_t)(ROLE_OWNER | rng_below(rng, s->config.n_groups));
}

/*
 * Appends a random fault pattern after all other faults. The cluster may already have recovered
 * when the pattern begins.
 */
static void append_fault_pattern(struct schedule *s, struct rng *rng)
{
	const struct pattern_step *steps = patterns[rng_below(rng, N_PATTERNS)];
	uint64_t at = s->faults_end_us, t = s->config.timeout_us;
	uint8_t actors[ACTORS];

	if (s->config.n_nodes < 2)
		return;
	assign_actors(s, rng, actors);
	at += rng_range_log(rng, t / 10, 8 * t);
	for (unsigned int i = 0; i < STEPS_MAX && steps[i].duration && s->n_faults < FAULTS_MAX;
	     i++) {
		struct fault *f = &s->faults[s->n_faults++];

		at += jitter_duration(rng, t * steps[i].gap / 1000);
		*f = (struct fault){.at_us = at,
				    .duration_us =
					    jitter_duration(rng, t * steps[i].duration / 1000),
				    .type = steps[i].type,
				    .node = actors[steps[i].node],
				    .peer = actors[steps[i].peer],
				    .kind = steps[i].kind,
				    .mask = node_bit(actors[A]),
				    .link = LINKS_MAX};
		if (f->type == FAULT_FREEZE_IN_STEP)
			f->value = (uint32_t)rng_below(rng, 4);
	}
	s->faults_end_us = at + rng_range_log(rng, t / 2, 6 * t);
}

void schedule_add_bpf_faults(struct schedule *s, bool focused)
{
	struct rng rng = rng_make(s->seed, STALL_STREAM);

	gen_bpf_nodes(s, focused, &rng);
	if (!s->probes)
		return;
	for (size_t i = 0; i < s->n_faults; i++)
		adapt_fault_for_bpf(s, &s->faults[i], &rng);
	if (s->absent && s->config.takeover == TAKEOVER_LEASE)
		s->absence = (uint8_t)rng_below(&rng, ABSENCE_COUNT_);
	if (focused) {
		s->n_faults = 0;
		s->loss_permille = rng_chance(&rng, 700) ? 0 : s->loss_permille;
		s->faults_end_us = 20 * s->config.timeout_us;
	}
	if (s->config.n_nodes < 8 && (focused || (s->theme != THEME_CALM && rng_chance(&rng, 250))))
		append_fault_pattern(s, &rng);
}

/*
 * Enables heartbeat offload. Most schedules also get low network jitter, because offload does not
 * take effect otherwise.
 */
void schedule_add_offload(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, OFFLOAD_STREAM);
	struct core_config *c = &s->config;

	c->offload_interval_us = c->timeout_us * rng_range(&rng, 1000, 4000) / 1000;
	if (rng_chance(&rng, 800))
		s->delay_jitter_us = s->delay_jitter_us > c->interval_us / 100
					     ? c->interval_us / 100
					     : s->delay_jitter_us;
}
