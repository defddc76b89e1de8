/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Generates schedules with a quorum disk (--disk). The first seeds enumerate all sets of cuts
 * between two nodes and from each node to the disk, with each node as the owner and both takeover
 * modes. The cuts occur while the service runs, when one or both nodes start, or together with the
 * loss of a node.
 *
 * Of the remaining seeds, a quarter apply several such faults in sequence to two or four nodes. A
 * quarter keep the cluster split most of the time and add other faults. The rest use all kinds of
 * faults.
 */
#include "tests/sim/world.h"

#include <string.h>

#define TWO_NODES 2
/*
 * The number of combinations of link cuts. Four paths can be cut: the two heartbeat directions, and
 * each node's path to the disk.
 */
#define CUT_SETS       16
#define SEEDS_PER_CASE (CUT_SETS * 2 * 2)
#define PHASES_MAX     6

#define QDISK_STREAM 12

/* The situations in which the enumerated cuts occur. */
enum enumerated_case {
	CASE_RUNNING,
	CASE_BOTH_START,
	CASE_CRASH,
	CASE_LEAVE,
	CASE_ONE_STARTS,
	CASE_COUNT_
};

static void append_fault(struct schedule *s, struct fault fault)
{
	if (s->n_faults == FAULTS_MAX)
		return;
	fault.link = LINKS_MAX;
	s->faults[s->n_faults++] = fault;
}

/* ---- small clusters, in which only links, the disk and whole nodes fail ---- */

/*
 * Generates the timing parameters. The timeouts have the same ratios as in the default
 * configuration, but fewer heartbeats are sent per timeout.
 */
static void gen_qdisk_timing(struct schedule *s, struct rng *rng)
{
	struct core_config *c = &s->config;
	uint64_t t = c->timeout_us;

	c->interval_us = t / 6;
	c->lease_us = s->max_lease_us = t + t / 5;
	c->lease_margin_us = c->lease_us / 20;
	c->startup_wait_us = 3 * t;
	c->flap_limit = 0;
	c->disk_timeout_us = t * rng_range(rng, 1000, 4000) / 1000;
	s->qdisk_io_us = rng_range_log(rng, 20, t / 150 + 21);
	s->delay_jitter_us = rng_range_log(rng, 10, c->interval_us / 20);
}

static uint64_t phase_duration_us(const struct schedule *s)
{
	return 2 * sim_qdisk_recovery_bound(s) + 4 * s->config.timeout_us + SIM_STRAGGLER_US;
}

static void gen_qdisk_cluster(struct schedule *s, unsigned int owner, struct rng *rng)
{
	schedule_init_small_cluster(s, rng);
	gen_qdisk_timing(s, rng);
	schedule_init_small_groups(s, owner, rng);
	s->probes = rng_chance(rng, 400);
	s->qdisk_checks = true;
}

static void add_cut_set_faults(struct schedule *s, uint64_t at, unsigned int set, uint64_t for_us)
{
	for (uint8_t n = 0; n < TWO_NODES; n++)
		if (set >> n & 1)
			append_fault(s, (struct fault){.at_us = at,
						       .duration_us = for_us,
						       .type = FAULT_CUT,
						       .node = n,
						       .peer = (uint8_t)(1 - n)});
	if (set >> 2)
		append_fault(s, (struct fault){.at_us = at,
					       .duration_us = for_us,
					       .type = FAULT_QDISK_CUT,
					       .mask = (node_mask)(set >> 2 & 3)});
}

static void make_enumerated_schedule(struct schedule *s, uint64_t i, struct rng *rng)
{
	enum enumerated_case kind = (enum enumerated_case)(i / SEEDS_PER_CASE);
	unsigned int set = (unsigned int)(i % CUT_SETS), node = (unsigned int)(i / CUT_SETS % 2);
	uint64_t cut_at;

	s->config.n_nodes = TWO_NODES;
	s->config.n_groups = 1;
	gen_qdisk_cluster(s, node, rng);
	cut_at = kind == CASE_BOTH_START || kind == CASE_ONE_STARTS
			 ? 0
			 : s->config.startup_wait_us + phase_duration_us(s);
	s->faults_end_us = cut_at + s->config.startup_wait_us + phase_duration_us(s);
	add_cut_set_faults(s, cut_at, set, s->faults_end_us - cut_at);
	if (kind == CASE_ONE_STARTS) /* one node boots only after the faults have ended */
		s->boot_us[node] = s->faults_end_us + s->config.timeout_us;
	if (kind == CASE_CRASH || kind == CASE_LEAVE)
		append_fault(s, (struct fault){.at_us = cut_at,
					       .duration_us = s->faults_end_us - cut_at,
					       .type = kind == CASE_CRASH ? FAULT_CRASH_NODE
									  : FAULT_LEAVE,
					       .node = (uint8_t)(set & 1)});
}

static void gen_qdisk_fault(const struct schedule *s, uint64_t at, uint64_t for_us, struct rng *rng,
			    struct fault *f)
{
	static const uint8_t types[] = {FAULT_QDISK_CUT, FAULT_QDISK_CUT, FAULT_QDISK_HANG,
					FAULT_QDISK_SLOW, FAULT_QDISK_FAIL};
	node_mask all = (node_mask)((1ULL << s->config.n_nodes) - 1);

	*f = (struct fault){.at_us = at,
			    .duration_us = for_us,
			    .type = types[rng_below(rng, sizeof(types))],
			    .mask = (node_mask)rng_range(rng, 1, all),
			    .value = (uint32_t)rng_range_log(rng, s->qdisk_io_us + 1,
							     2 * s->config.disk_timeout_us)};
	if (rng_chance(rng, 300))
		f->mask = all;
}

/*
 * Splits the cluster in half or isolates one node. Two nodes are sometimes cut in one direction
 * only.
 */
static void add_random_partition(struct schedule *s, uint64_t at, uint64_t for_us, struct rng *rng)
{
	unsigned int n = s->config.n_nodes, first = (unsigned int)rng_below(rng, n);

	if (n == TWO_NODES && rng_chance(rng, 400)) {
		add_cut_set_faults(s, at, 1U << first, for_us);
		return;
	}
	append_fault(s,
		     (struct fault){.at_us = at,
				    .duration_us = for_us,
				    .type = FAULT_PARTITION,
				    .mask = node_bit(first) | (n > TWO_NODES && rng_chance(rng, 700)
								       ? node_bit((first + 1) % n)
								       : 0)});
}

static void gen_fault_phases(struct schedule *s, uint64_t at, struct rng *rng)
{
	unsigned int phases = (unsigned int)rng_range(rng, 1, PHASES_MAX);
	uint64_t t = s->config.timeout_us;

	for (unsigned int p = 0; p < phases; p++) {
		bool quick = rng_chance(rng, 300);
		uint64_t for_us = quick ? rng_range_log(rng, t / 10, 6 * t) : phase_duration_us(s);
		struct fault f;

		at += rng_below(rng, s->config.interval_us);
		if (rng_chance(rng, 600))
			add_random_partition(s, at + rng_below(rng, for_us), for_us, rng);
		if (rng_chance(rng, 500)) {
			gen_qdisk_fault(s, at + rng_below(rng, for_us), for_us, rng, &f);
			append_fault(s, f);
		}
		if (rng_chance(rng, 400))
			append_fault(
				s,
				(struct fault){.at_us = at + rng_below(rng, for_us),
					       .duration_us = rng_range_log(
						       rng, t / 4, 2 * phase_duration_us(s)),
					       .type = rng_chance(rng, 700) ? FAULT_CRASH_NODE
									    : FAULT_LEAVE,
					       .node = (uint8_t)rng_below(rng, s->config.n_nodes)});
		at += rng_chance(rng, 300) ? for_us / 2 : for_us;
		at += rng_chance(rng, 500) ? rng_below(rng, phase_duration_us(s)) : 0;
	}
	s->faults_end_us = at;
}

static void make_phased_schedule(struct schedule *s, struct rng *rng)
{
	s->config.n_nodes = rng_chance(rng, 700) ? TWO_NODES : SIM_QDISK_NODES;
	s->config.n_groups = (uint16_t)rng_range(rng, 1, 2);
	gen_qdisk_cluster(s, (unsigned int)rng_below(rng, s->config.n_nodes), rng);
	gen_fault_phases(s, s->config.startup_wait_us + phase_duration_us(s), rng);
}

/* ---- a small cluster that is split most of the time, with other faults on top ---- */

static void add_random_fault(struct schedule *s, uint64_t at, struct rng *rng)
{
	static const uint8_t types[] = {FAULT_FREEZE,	    FAULT_FREEZE,     FAULT_CRASH_DAEMON,
					FAULT_CRASH_DAEMON, FAULT_CRASH_NODE, FAULT_REQUEST,
					FAULT_REQUEST,	    FAULT_REQUEST,    FAULT_STOP_SLOW};
	uint64_t t = s->config.timeout_us, lock_us = s->config.disk_timeout_us;
	struct fault f;

	if (rng_chance(rng, 500)) {
		gen_qdisk_fault(s, at, rng_range_log(rng, t / 4, 3 * lock_us), rng, &f);
	} else {
		f = (struct fault){.at_us = at,
				   .duration_us = rng_range_log(rng, t / 4, 3 * lock_us),
				   .type = types[rng_below(rng, sizeof(types))],
				   .node = (uint8_t)rng_below(rng, s->config.n_nodes),
				   .value = (uint32_t)t,
				   .target = NODE_NONE,
				   .retries = 4};
		if (f.type == FAULT_REQUEST)
			f.kind = rng_chance(rng, 500) ? REQUEST_GROUP_STOP : REQUEST_GROUP_START;
	}
	append_fault(s, f);
}

static void make_split_stress_schedule(struct schedule *s, struct rng *rng)
{
	struct core_config *c = &s->config;
	uint64_t at;

	c->n_nodes = rng_chance(rng, 800) ? TWO_NODES : SIM_QDISK_NODES;
	c->n_groups = 1;
	gen_qdisk_cluster(s, (unsigned int)rng_below(rng, c->n_nodes), rng);
	s->qdisk_checks = false;
	s->watchdog = rng_chance(rng, 500);
	s->qdisk_io_us = rng_range_log(rng, 20, c->interval_us);
	at = c->startup_wait_us + 4 * c->timeout_us;
	for (uint64_t n = rng_range(rng, 1, 3); n > 0; n--) {
		uint64_t for_us = c->disk_timeout_us * rng_range(rng, 2, 12);

		add_random_partition(s, at, for_us, rng);
		for (uint64_t k = rng_range(rng, 1, 6); k > 0; k--)
			add_random_fault(s, at + rng_below(rng, for_us), rng);
		at += for_us + rng_range_log(rng, c->timeout_us / 4, 6 * c->timeout_us);
	}
	s->faults_end_us = at;
}

/* With --reach: one half is unplugged from the only network, and g1 has no address (X10b). */
static void make_unplugged_schedule(struct schedule *s, struct rng *rng)
{
	struct core_config *c = &s->config;
	struct fault f = {.type = FAULT_PARTITION};
	unsigned int first;

	c->n_nodes = rng_chance(rng, 600) ? TWO_NODES : SIM_QDISK_NODES;
	c->n_groups = 2;
	c->takeover = TAKEOVER_LEASE;
	gen_qdisk_cluster(s, (unsigned int)rng_below(rng, c->n_nodes), rng);
	c->resources[1].address = false;
	s->client_links = true;
	first = (unsigned int)rng_below(rng, c->n_nodes);
	for (unsigned int i = 0; i < c->n_nodes / 2U; i++)
		f.mask |= node_bit((first + i) % c->n_nodes);
	f.at_us = c->startup_wait_us + phase_duration_us(s) + rng_below(rng, c->disk_timeout_us);
	f.duration_us = 2 * phase_duration_us(s);
	append_fault(s, f);
	f.type = FAULT_CLIENT_LINK;
	f.at_us += rng_below(rng, 2 * c->timeout_us);
	append_fault(s, f);
	s->faults_end_us = f.at_us + f.duration_us;
}

bool sim_qdisk_gen_schedule(const struct schedule_options *options, struct schedule *s)
{
	struct rng rng = rng_make(options->seed, 5200);
	uint64_t i = options->seed - 1;
	bool enumerated = i < (uint64_t)SEEDS_PER_CASE * CASE_COUNT_;

	if (!enumerated && i % 2)
		return false;
	memset(s, 0, sizeof(*s));
	s->seed = options->seed;
	s->theme = THEME_NETWORK;
	s->config.takeover = (enumerated ? i / CUT_SETS / 2 % 2 : rng_below(&rng, 2))
				     ? TAKEOVER_FENCE
				     : TAKEOVER_LEASE;
	if (options->client_links)
		make_unplugged_schedule(s, &rng);
	else if (enumerated)
		make_enumerated_schedule(s, i, &rng);
	else if (i % 4)
		make_split_stress_schedule(s, &rng);
	else
		make_phased_schedule(s, &rng);
	s->probes = s->probes && !options->no_kernel;
	s->bpf_nodes = s->probes ? (node_mask)((1ULL << s->config.n_nodes) - 1) : 0;
	for (size_t f = 0; f < s->n_faults; f++)
		s->faults[f].dropped = !(options->keep >> f & 1);
	return true;
}

/* ---- a general schedule for two or four nodes, with a quorum disk added ---- */

static void gen_absent_nodes(struct schedule *s, struct rng *rng)
{
	unsigned int n = s->config.n_nodes, first = (unsigned int)rng_below(rng, n);

	s->absent = 0;
	/*
	 * No node stays absent if the membership changes, because a membership change needs all
	 * nodes (J3).
	 */
	if (s->member_changes || !rng_chance(rng, 250))
		return;
	s->absent = node_bit(first);
	if (n > TWO_NODES && rng_chance(rng, 500))
		s->absent |= node_bit((first + 1) % n);
	if (s->config.takeover == TAKEOVER_FENCE && s->fencing)
		s->absence = rng_chance(rng, 500) ? ABSENCE_OFF : ABSENCE_FROZEN;
}

void schedule_add_qdisk(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, QDISK_STREAM);
	struct core_config *c = &s->config;
	uint64_t t = c->timeout_us;

	c->fence_tie = false;
	for (unsigned int i = 0; i < c->n_nodes; i++)
		c->nodes[i].votes = 1;
	c->disk_timeout_us = t * rng_range(&rng, 1000, 5000) / 1000;
	s->qdisk_io_us = rng_range_log(&rng, 10, c->interval_us / 8 + 11);
	gen_absent_nodes(s, &rng);
	for (uint64_t n = rng_below(&rng, 3); n > 0; n--)
		schedule_add_fence_pattern(s, &rng);
	for (uint64_t n = rng_below(&rng, 5); n > 0; n--) {
		struct fault f;

		gen_qdisk_fault(s, rng_below(&rng, s->faults_end_us),
				rng_range_log(&rng, t / 10, 12 * t), &rng, &f);
		append_fault(s, f);
	}
}
