/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Adds fence devices, and faults that call for fencing, to a schedule. A separate random stream
 * leaves the rest of the schedule unchanged.
 */
#include "tests/sim/schedule.h"

#include <string.h>

#define FENCE_STREAM	  7
#define MISWIRING_STREAM  4900
#define STORAGE_STREAM	  6700
#define STEPS_MAX	  8
#define REPEATED_FAILURES 6

enum actor { A, B, COORDINATOR, OWNER, ACTORS };

/* Which nodes a step of a fault pattern affects. */
enum scope { SCOPE_ONE, SCOPE_HALF, SCOPE_ALL };

/*
 * One fault of a pattern. Times are in thousandths of the heartbeat timeout and are randomized. A
 * duration of 0 ends the list.
 */
struct pattern_step {
	uint8_t type; /* enum fault_type */
	uint8_t node, peer, scope;
	uint16_t gap, duration;
};

static const struct pattern_step patterns[][STEPS_MAX] = {
	/* An even split between healthy nodes (X10). */
	{{FAULT_PARTITION, A, A, SCOPE_HALF, 50000, 40000}},
	{{FAULT_PARTITION, A, A, SCOPE_HALF, 50000, 40000},
	 {FAULT_PARTITION, A, A, SCOPE_HALF, 60000, 40000}},
	/* The partition heals before the device has acted (X3). */
	{{FAULT_PARTITION, A, A, SCOPE_HALF, 15000, 1500}},
	{{FAULT_FLAP, A, A, SCOPE_ONE, 9000, 20000}},
	/* The owner's daemon freezes or its machine is paused, and it resumes late. */
	{{FAULT_FREEZE, OWNER, A, SCOPE_ONE, 9000, 20000}},
	{{FAULT_PAUSE, OWNER, A, SCOPE_ONE, 9000, 20000}},
	{{FAULT_FREEZE, OWNER, A, SCOPE_ONE, 9000, 1800}},
	/*
	 * One node or all nodes lose power. Afterwards a node boots without its peers, or boots
	 * late.
	 */
	{{FAULT_CRASH_NODE, OWNER, A, SCOPE_ONE, 9000, 30000}},
	{{FAULT_BLACKOUT, A, A, SCOPE_ALL, 9000, 4000}},
	{{FAULT_CRASH_NODE, A, A, SCOPE_ONE, 9000, 30000},
	 {FAULT_CRASH_NODE, B, A, SCOPE_ONE, 100, 3000}},
	{{FAULT_CRASH_NODE, A, A, SCOPE_ONE, 9000, 9000},
	 {FAULT_CRASH_NODE, B, A, SCOPE_ONE, 6000, 30000},
	 {FAULT_CONFIRM, B, A, SCOPE_ONE, 9000, 100}},
	/* One side continues alone, accepts commands and crashes. Then the other boots (X4, X9). */
	{{FAULT_PARTITION, A, A, SCOPE_HALF, 9000, 40000},
	 {FAULT_REQUEST, A, A, SCOPE_ONE, 12000, 100},
	 {FAULT_REQUEST, B, A, SCOPE_ONE, 50, 100},
	 {FAULT_CRASH_NODE, A, A, SCOPE_ONE, 3000, 9000},
	 {FAULT_CRASH_NODE, B, A, SCOPE_ONE, 50, 20000},
	 {FAULT_CONFIRM, B, A, SCOPE_ONE, 12000, 100},
	 {FAULT_CONFIRM, A, B, SCOPE_ONE, 50, 100}},
	/* One node leaves gracefully. The other continues and then crashes (X9). */
	{{FAULT_LEAVE, A, A, SCOPE_ONE, 9000, 100},
	 {FAULT_REQUEST, B, B, SCOPE_ONE, 4000, 100},
	 {FAULT_CRASH_NODE, B, A, SCOPE_ONE, 3000, 12000}},
	{{FAULT_REQUEST, B, A, SCOPE_ALL, 9000, 100},
	 {FAULT_REQUEST, B, B, SCOPE_ONE, 5000, 100},
	 {FAULT_CRASH_NODE, B, A, SCOPE_ONE, 3000, 12000},
	 {FAULT_CRASH_DAEMON, A, A, SCOPE_ONE, 2000, 1000}},
	{{FAULT_LEAVE, A, A, SCOPE_ONE, 9000, 100},
	 {FAULT_PARTITION, A, A, SCOPE_HALF, 100, 20000}},
	/* Only the daemon crashes; its resources keep running. */
	{{FAULT_CRASH_DAEMON, OWNER, A, SCOPE_ONE, 9000, 20000}},
	{{FAULT_CRASH_DAEMON, OWNER, A, SCOPE_ONE, 9000, 1200},
	 {FAULT_PARTITION, A, A, SCOPE_HALF, 100, 9000}},
	/* The node that executes the fencing fails, or loses access to the device (X5). */
	{{FAULT_FREEZE, OWNER, A, SCOPE_ONE, 9000, 30000},
	 {FAULT_CRASH_NODE, COORDINATOR, A, SCOPE_ONE, 2500, 9000}},
	{{FAULT_FENCE_DEVICE, OWNER, COORDINATOR, SCOPE_ONE, 9000, 60000},
	 {FAULT_FREEZE, OWNER, A, SCOPE_ONE, 9000, 60000}},
	{{FAULT_FREEZE, OWNER, A, SCOPE_ONE, 9000, 30000},
	 {FAULT_FENCE_DEVICE, OWNER, COORDINATOR, SCOPE_ONE, 1500, 30000},
	 {FAULT_FREEZE, COORDINATOR, A, SCOPE_ONE, 1000, 3000}},
	/* One-way network failures. */
	{{FAULT_CUT_INBOUND, A, A, SCOPE_ONE, 9000, 20000}},
	{{FAULT_CUT_OUTBOUND, A, A, SCOPE_ONE, 9000, 20000}},
	{{FAULT_CUT_HEARTBEATS, A, A, SCOPE_HALF, 9000, 20000}},
	/* A node with a resource that fails to stop is partitioned (Q4). */
	{{FAULT_STOP_FAIL, OWNER, A, SCOPE_ONE, 9000, 30000},
	 {FAULT_REQUEST, B, B, SCOPE_ALL, 100, 100},
	 {FAULT_PARTITION, OWNER, A, SCOPE_ONE, 3000, 30000}},
	/* A fenced node reboots and is partitioned before all nodes know its new incarnation. */
	{{FAULT_PARTITION, A, A, SCOPE_HALF, 9000, 9000},
	 {FAULT_PARTITION, A, A, SCOPE_HALF, 14000, 9000},
	 {FAULT_CRASH_DAEMON, B, A, SCOPE_ONE, 100, 500}},
};

#define N_RACE_PATTERNS 2 /* the first entries of patterns[], which cause a fence race */
#define N_PATTERNS	(sizeof(patterns) / sizeof(patterns[0]))

static uint64_t jitter_duration(struct rng *rng, uint64_t us)
{
	return us * rng_range(rng, 667, 1333) / 1000;
}

/* ---- devices ---- */

static void gen_fence_device(const struct schedule *s, struct rng *rng, struct sim_device *d)
{
	uint64_t t = s->config.timeout_us;

	d->kind = (uint8_t)(rng_chance(rng, 600) ? (uint64_t)DEVICE_OK
						 : rng_below(rng, DEVICE_KIND_COUNT_));
	d->recovers = rng_chance(rng, 700);
	d->action_us = (uint32_t)rng_range_log(rng, t / 50, t);
	d->readback_us = (uint32_t)rng_range_log(rng, t / 50, t / 2);
}

static uint64_t slowest_device_us(const struct sim_level *level)
{
	uint64_t max_us = 0;

	for (unsigned int i = 0; i < level->n_devices; i++) {
		const struct sim_device *d = &level->device[i];
		uint64_t us = ((uint64_t)d->action_us + d->readback_us) * 3 / 2;

		max_us = us > max_us ? us : max_us;
	}
	return max_us;
}

static void gen_fence_levels(struct schedule *s, unsigned int node, struct rng *rng)
{
	struct core_node_config *c = &s->config.nodes[node];

	c->n_fence_levels = (uint8_t)(rng_chance(rng, 650) ? 1 : rng_range(rng, 2, SIM_LEVELS_MAX));
	for (unsigned int l = 0; l < c->n_fence_levels; l++) {
		struct sim_level *level = &s->level[node][l];

		level->n_devices = rng_chance(rng, 700) ? 1 : SIM_LEVEL_DEVICES;
		for (unsigned int d = 0; d < level->n_devices; d++)
			gen_fence_device(s, rng, &level->device[d]);
		c->fence_timeout_us[l] =
			slowest_device_us(level) + rng_range(rng, 1000, 3 * s->config.timeout_us);
	}
	/*
	 * Usually one fence level works once the faults end. Otherwise an administrator has to
	 * help.
	 */
	if (rng_chance(rng, 900)) {
		struct sim_level *level = &s->level[node][rng_below(rng, c->n_fence_levels)];

		for (unsigned int d = 0; d < level->n_devices; d++)
			level->device[d].recovers = true;
	}
	c->fence_delay_us = rng_chance(rng, 850) ? 0 : rng_below(rng, 3 * s->config.timeout_us);
}

static void gen_fence_config(struct schedule *s, struct rng *rng)
{
	struct core_config *c = &s->config;
	uint64_t max_us = 0, t = c->timeout_us;
	bool all = true;

	for (unsigned int i = 0; i < c->n_nodes; i++) {
		if (!c->nodes[i].hosts || (c->n_nodes > 2 && rng_chance(rng, 40)))
			all = all && rng_chance(rng, 700);
		if ((all && !c->nodes[i].keyless) || c->nodes[i].hosts)
			gen_fence_levels(s, i, rng);
		/* every node must vote and be fenceable (X8) */
		all = all && c->nodes[i].votes && c->nodes[i].n_fence_levels;
		max_us = slowest_device_us(&s->level[i][0]) > max_us
				 ? slowest_device_us(&s->level[i][0])
				 : max_us;
	}
	c->fence_tie = all && c->takeover == TAKEOVER_FENCE && rng_chance(rng, 900);
	c->fence_reboot = rng_chance(rng, 700);
	c->fence_retries = (uint8_t)rng_below(rng, 3);
	c->fence_retry_wait_us = rng_range(rng, t, 4 * t);
	c->fence_priority_us = rng_below(rng, t);
	if (rng_chance(rng, 800))
		c->fence_priority_us = max_us + t + t / 2 + rng_below(rng, 2 * t);
	s->fence_check_us = rng_range_log(rng, 2 * t, 20 * t);
	c->fence_grace_us = s->seed % 3 == 0 ? (1 + s->seed % 10) * t : 0;
}

/* ---- the cluster ---- */

static void maybe_equalize_votes(struct schedule *s, bool focused, struct rng *rng)
{
	struct core_config *c = &s->config;

	if (c->takeover != TAKEOVER_FENCE || c->n_nodes % 2 ||
	    !rng_chance(rng, focused ? 900 : 500))
		return;
	for (unsigned int i = 0; i < c->n_nodes; i++)
		c->nodes[i].votes = 1;
}

/* Selects a node that never returns. The remaining nodes may have exactly half of the votes. */
static void gen_absent_node(struct schedule *s, bool focused, struct rng *rng)
{
	const struct core_config *c = &s->config;
	uint32_t total = 0, remaining = 0;
	unsigned int node = (unsigned int)rng_below(rng, c->n_nodes);

	if (s->absent)
		node = node_mask_first(s->absent);
	else if (!rng_chance(rng, focused ? 350 : 100))
		return;
	for (unsigned int i = 0; i < c->n_nodes; i++) {
		total += c->nodes[i].votes;
		remaining += i == node ? 0 : c->nodes[i].votes;
	}
	s->absent = 0;
	if (remaining * 2 > total || (remaining * 2 == total && c->fence_tie))
		s->absent = node_bit(node);
	if (s->absent && c->takeover == TAKEOVER_FENCE)
		s->absence = rng_chance(rng, 500) ? ABSENCE_OFF : ABSENCE_FROZEN;
}

/* ---- faults ---- */

static void assign_actors(const struct schedule *s, struct rng *rng, uint8_t actors[ACTORS])
{
	uint8_t n = s->config.n_nodes;

	actors[A] = (uint8_t)rng_below(rng, n);
	actors[B] = (uint8_t)((actors[A] + rng_range(rng, 1, n - 1U)) % n);
	actors[COORDINATOR] = ROLE_COORDINATOR;
	actors[OWNER] = (uint8_t)(ROLE_OWNER | rng_below(rng, s->config.n_groups));
}

/* Returns half of the nodes, starting at `first`. They have about half of the votes. */
static node_mask half_of_nodes_from(const struct schedule *s, unsigned int first)
{
	node_mask mask = 0;

	for (unsigned int i = 0; i < s->config.n_nodes / 2U || i == 0; i++)
		mask |= node_bit((first + i) % s->config.n_nodes);
	return mask;
}

static void init_fault_from_step(const struct schedule *s, const struct pattern_step *step,
				 const uint8_t actors[], struct rng *rng, struct fault *f)
{
	f->type = step->type;
	f->node = actors[step->node];
	f->peer = actors[step->peer];
	f->link = LINKS_MAX;
	f->duration_us = jitter_duration(rng, s->config.timeout_us * step->duration / 1000);
	f->mask = step->scope == SCOPE_HALF  ? half_of_nodes_from(s, actors[A])
		  : step->scope == SCOPE_ALL ? (node_mask)((1ULL << s->config.n_nodes) - 1)
					     : node_bit(actors[A]);
	if (f->type == FAULT_PARTITION && step->scope == SCOPE_ONE)
		f->kind = CUT_AROUND;
	if (f->type == FAULT_CUT_HEARTBEATS)
		f->kind = CUT_PARTITION;
	if (f->type == FAULT_FLAP)
		f->value = (uint32_t)(s->config.timeout_us * rng_range(rng, 900, 3000) / 1000);
	f->group = (uint16_t)rng_below(rng, s->config.n_groups);
	f->target = f->peer;
	f->retries = 4;
	if (f->type == FAULT_REQUEST)
		f->kind = step->scope == SCOPE_ALL ? REQUEST_NODE_STOP
			  : rng_chance(rng, 500)   ? REQUEST_GROUP_STOP
						   : REQUEST_GROUP_START;
}

/*
 * Appends a random fault pattern after all other faults. The cluster may already have recovered
 * when the pattern begins.
 */
static void append_fault_pattern(struct schedule *s, size_t n_patterns, struct rng *rng)
{
	const struct pattern_step *steps = patterns[rng_below(rng, n_patterns)];
	uint64_t at = s->faults_end_us, t = s->config.timeout_us;
	uint8_t actors[ACTORS];

	if (s->config.n_nodes < 2)
		return;
	assign_actors(s, rng, actors);
	for (unsigned int i = 0; i < STEPS_MAX && steps[i].duration && s->n_faults < FAULTS_MAX;
	     i++) {
		struct fault *f = &s->faults[s->n_faults++];

		at += jitter_duration(rng, t * steps[i].gap / 1000);
		*f = (struct fault){.at_us = at};
		init_fault_from_step(s, &steps[i], actors, rng, f);
		if (f->at_us + f->duration_us > s->faults_end_us && rng_chance(rng, 700))
			s->faults_end_us = f->at_us + f->duration_us;
	}
	if (s->faults_end_us < at)
		s->faults_end_us = at;
	s->faults_end_us += rng_range_log(rng, t / 2, 6 * t);
}

void schedule_add_fence_pattern(struct schedule *s, struct rng *rng)
{
	append_fault_pattern(s, N_PATTERNS, rng);
}

/* Replaces some faults with fencing faults on the same node and at the same time. */
static void maybe_make_fence_fault(const struct schedule *s, struct fault *f, struct rng *rng)
{
	if (f->type == FAULT_REQUEST || !rng_chance(rng, 120))
		return;
	f->type = rng_chance(rng, 500) ? FAULT_FENCE_DEVICE : FAULT_CONFIRM;
	f->peer = (uint8_t)rng_below(rng, s->config.n_nodes);
}

/* Sets up a fair fence race: there is no other fault, and all devices are fast enough (X10). */
static void gen_fence_race(struct schedule *s, struct rng *rng)
{
	struct core_config *c = &s->config;
	uint64_t max_us = 0, t = c->timeout_us;

	for (unsigned int i = 0; i < c->n_nodes; i++) {
		c->nodes[i].fence_delay_us = 0;
		for (unsigned int d = 0; d < s->level[i][0].n_devices; d++)
			s->level[i][0].device[d].kind = DEVICE_OK;
		max_us = slowest_device_us(&s->level[i][0]) > max_us
				 ? slowest_device_us(&s->level[i][0])
				 : max_us;
	}
	c->fence_priority_us = max_us + 2 * t + rng_below(rng, t);
	s->loss_permille = 0;
	s->n_faults = 0;
	s->faults_end_us = 10 * t;
	append_fault_pattern(s, N_RACE_PATTERNS, rng);
}

void schedule_add_fencing(struct schedule *s, bool focused)
{
	struct rng rng = rng_make(s->seed, FENCE_STREAM);
	struct core_config *c = &s->config;

	if (focused)
		c->takeover = rng_chance(&rng, 800) ? TAKEOVER_FENCE : TAKEOVER_LEASE;
	if (s->fenced_groups)
		c->takeover = TAKEOVER_LEASE;
	if (c->n_nodes > SIM_FENCED_NODES ||
	    (!focused && !rng_chance(&rng, c->takeover == TAKEOVER_FENCE ? 600 : 50) &&
	     !s->takeover_changes))
		return;
	s->fencing = true;
	maybe_equalize_votes(s, focused, &rng);
	gen_fence_config(s, &rng);
	gen_absent_node(s, focused, &rng);
	for (size_t i = 0; i < s->n_faults; i++)
		maybe_make_fence_fault(s, &s->faults[i], &rng);
	if (focused && c->fence_tie && rng_chance(&rng, 150)) {
		gen_fence_race(s, &rng);
		return;
	}
	if (focused && rng_chance(&rng, 600)) {
		s->n_faults = 0;
		s->loss_permille = rng_chance(&rng, 700) ? 0 : s->loss_permille;
		s->faults_end_us = 10 * c->timeout_us;
	}
	if (focused || rng_chance(&rng, 250))
		append_fault_pattern(s, N_PATTERNS, &rng);
	if (focused && rng_chance(&rng, 250))
		append_fault_pattern(s, N_PATTERNS, &rng);
}

/* ---- storage fencing ---- */

void schedule_use_storage_fencing(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, STORAGE_STREAM);
	struct core_config *c = &s->config;

	if (!s->fencing || c->takeover != TAKEOVER_FENCE)
		return;
	s->storage_fencing = true;
	c->fence_tie = false; /* X13 */
	s->absent = 0;
	for (unsigned int i = 0; i < c->n_nodes; i++)
		c->nodes[i].storage_levels = (uint8_t)((1U << c->nodes[i].n_fence_levels) - 1);
	/* A confirmation can go stale only if its node returns and fails again. */
	for (unsigned int g = 0; g < c->n_groups; g++)
		c->groups[g].failback = true;
	for (unsigned int i = 0; i < REPEATED_FAILURES && s->n_faults < FAULTS_MAX; i++) {
		struct fault *f = &s->faults[s->n_faults++];
		const struct pattern_step step = {rng_chance(&rng, 500) ? FAULT_FREEZE
									: FAULT_PARTITION,
						  rng_chance(&rng, 700) ? OWNER : A,
						  A,
						  SCOPE_ONE,
						  0,
						  (uint16_t)rng_range(&rng, 1500, 15000)};
		uint8_t actors[ACTORS];

		assign_actors(s, &rng, actors);
		*f = (struct fault){.at_us = s->faults_end_us};
		init_fault_from_step(s, &step, actors, &rng, f);
		s->faults_end_us += rng_range(&rng, f->duration_us / 2, 3 * f->duration_us);
	}
}

/* ---- miswired devices ---- */

void schedule_add_miswired_devices(struct schedule *s, bool enabled)
{
	struct rng rng = rng_make(s->seed, MISWIRING_STREAM);

	if (!enabled || !s->fencing)
		return;
	s->miswired = true;
	s->fence_check_us = rng_range(&rng, s->config.timeout_us, 3 * s->config.timeout_us);
	for (unsigned int i = 0; i < s->config.n_nodes; i++) {
		struct core_node_config *c = &s->config.nodes[i];

		c->unverified_levels = (uint8_t)((1U << c->n_fence_levels) - 1);
		for (unsigned int l = 0; l < c->n_fence_levels; l++) {
			struct sim_level *level = &s->level[i][l];
			struct sim_device *d = &level->device[rng_below(&rng, level->n_devices)];

			if (!rng_chance(&rng, 400))
				continue;
			d->kind = DEVICE_OK;
			d->miswiring =
				rng_chance(&rng, 650) ? MISWIRED_READS_OFF : MISWIRED_OTHER_MACHINE;
		}
	}
}
