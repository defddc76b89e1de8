/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Generates schedules for two nodes with an arbiter (--two). The first seeds enumerate all
 * combinations of six cuts: heartbeats and other frames in each direction, and each node's path to
 * the arbiter. They cover each node as the owner, with and without the BPF datapath, and the start
 * of one or both nodes.
 *
 * Later seeds apply several sets of cuts in sequence, together with node faults. Every fourth of
 * them is instead one of the scenarios at the end of this file.
 */
#include "include/pair.h"
#include "tests/sim/world.h"

#include <string.h>

#define CUT_SETS 64
/* One seed for each set of cuts and each owner, with and without the BPF datapath. */
#define SEEDS_WHILE_SERVING (CUT_SETS * 2 * 2)
/* One seed for each set of cuts and each kind of start: node 0, node 1, or both. */
#define SEEDS_AT_STARTUP (CUT_SETS * 3)
#define PHASES_MAX	 6

enum cut_bit {
	HEARTBEATS_01 = 1,
	HEARTBEATS_10 = 2,
	FRAMES_01 = 4,
	FRAMES_10 = 8,
	ARBITER_0 = 16,
	ARBITER_1 = 32,
};
#define HEARTBEATS (HEARTBEATS_01 | HEARTBEATS_10)
#define FRAMES	   (FRAMES_01 | FRAMES_10)
#define ARBITER	   (ARBITER_0 | ARBITER_1)

static const struct {
	uint8_t type, node, peer;
} cut_faults[] = {
	{FAULT_CUT, 0, 1},    {FAULT_CUT, 1, 0},     {FAULT_FRAMES, 0, 1},
	{FAULT_FRAMES, 1, 0}, {FAULT_ARBITER, 0, 0}, {FAULT_ARBITER, 1, 1},
};

static void append_fault(struct schedule *s, struct fault fault)
{
	if (s->n_faults == FAULTS_MAX)
		return;
	fault.link = LINKS_MAX;
	s->faults[s->n_faults++] = fault;
}

static void add_cut_set_faults(struct schedule *s, uint64_t at, unsigned int set, uint64_t for_us)
{
	for (unsigned int i = 0; i < sizeof(cut_faults) / sizeof(cut_faults[0]); i++)
		if (set >> i & 1)
			append_fault(s, (struct fault){.at_us = at,
						       .duration_us = for_us,
						       .type = cut_faults[i].type,
						       .node = cut_faults[i].node,
						       .peer = cut_faults[i].peer});
}

/*
 * Returns a random set of cuts. Most sets correspond to a realistic failure of a cable, a network
 * switch, the gateway or a packet filter.
 */
static unsigned int gen_cut_set(struct rng *rng)
{
	static const uint8_t usual[] = {
		HEARTBEATS | FRAMES | ARBITER_0,
		HEARTBEATS | FRAMES | ARBITER_1,
		HEARTBEATS | FRAMES | ARBITER,
		HEARTBEATS | FRAMES,
		HEARTBEATS,
		ARBITER,
		ARBITER_0,
		ARBITER_1,
		FRAMES,
		HEARTBEATS | ARBITER,
		HEARTBEATS_01 | FRAMES_01,
		HEARTBEATS_10 | FRAMES_10,
		HEARTBEATS_01,
		HEARTBEATS_10,
	};

	return rng_chance(rng, 750) ? usual[rng_below(rng, sizeof(usual))]
				    : (unsigned int)rng_below(rng, CUT_SETS);
}

/* Adds a random fault that affects one node, or both nodes at once. */
static void add_random_node_fault(struct schedule *s, uint64_t at, struct rng *rng)
{
	static const uint8_t types[] = {FAULT_CRASH_NODE, FAULT_CRASH_NODE,    FAULT_CRASH_DAEMON,
					FAULT_FREEZE,	  FAULT_FREEZE,	       FAULT_OVERLOAD,
					FAULT_PAUSE,	  FAULT_KILL,	       FAULT_LEAVE,
					FAULT_BLACKOUT,	  FAULT_FREEZE_IN_STEP};
	uint64_t t = s->config.timeout_us;
	struct fault f = {.at_us = at,
			  .duration_us = rng_range_log(rng, t / 4, 40 * t),
			  .type = types[rng_below(rng, sizeof(types))],
			  .node = (uint8_t)rng_below(rng, PAIR_SIZE),
			  .mask = 3};

	if (f.type == FAULT_KILL && !s->probes)
		f.type = FAULT_CRASH_DAEMON;
	if (f.type == FAULT_OVERLOAD)
		f.value = (uint32_t)rng_range_log(rng, s->config.interval_us, 8 * t);
	if (f.type == FAULT_FREEZE_IN_STEP || f.type == FAULT_KILL)
		f.value = (uint32_t)rng_below(rng, 5);
	append_fault(s, f);
}

/*
 * Returns how long a set of link cuts stays in place. The duration is long enough for the cluster
 * to finish reacting to the cuts.
 */
static uint64_t phase_duration_us(const struct schedule *s)
{
	return 3 * sim_arbiter_max_outage_us(s) / 2 + 4 * s->config.timeout_us + SIM_STRAGGLER_US;
}

static void gen_fault_phases(struct schedule *s, uint64_t at, struct rng *rng)
{
	unsigned int n = (unsigned int)rng_range(rng, 1, PHASES_MAX);

	for (unsigned int p = 0; p < n; p++) {
		bool quick = rng_chance(rng, 300);
		uint64_t t = s->config.timeout_us;
		uint64_t for_us = quick ? rng_range_log(rng, t / 10, 6 * t) : phase_duration_us(s);

		at += rng_below(rng, s->config.interval_us);
		if (rng_chance(rng, 800))
			add_cut_set_faults(s, at, gen_cut_set(rng), for_us);
		for (unsigned int i = (unsigned int)rng_below(rng, 3); i > 0; i--)
			add_random_node_fault(s, at + rng_below(rng, for_us), rng);
		at += rng_chance(rng, 300) ? for_us / 2 : for_us;
		at += rng_chance(rng, 500) ? rng_below(rng, phase_duration_us(s)) : 0;
	}
	s->faults_end_us = at;
}

/*
 * Generates the two nodes and their timing. Short timeouts are excluded, because pings to the
 * arbiter are rate-limited and could not renew a short lease in time.
 */
static void gen_node_pair(struct schedule *s, struct rng *rng)
{
	do
		schedule_init_small_cluster(s, rng);
	while (s->config.timeout_us < 6 * PAIR_ROUND_MIN_US);
	s->exchange_macs = rng_chance(rng, 700);
}

static void gen_arbiter_cluster(struct schedule *s, struct rng *rng)
{
	struct core_config *c = &s->config;

	c->n_groups = (uint16_t)rng_range(rng, 1, ARBITER_GROUPS_USUAL);
	gen_node_pair(s, rng);
	c->lease_us = s->max_lease_us = c->timeout_us * rng_range(rng, 1000, 1700) / 1000;
	schedule_init_small_groups(s, (unsigned int)rng_below(rng, PAIR_SIZE), rng);
	/*
	 * Some groups have no address and so cannot be probed. In a real cluster the administrator
	 * must accept that risk.
	 */
	for (unsigned int g = 1; g < c->n_groups; g++)
		c->resources[g].address = rng_chance(rng, 800);
	s->probes = rng_chance(rng, 600);
	if (rng_chance(rng, 300))
		s->boot_us[rng_below(rng, PAIR_SIZE)] = rng_below(rng, 30 * c->timeout_us);
	s->loss_permille = rng_chance(rng, 700) ? 0 : (uint32_t)rng_range(rng, 1, 20);
	if (rng_chance(rng, 200))
		s->absent = node_bit((unsigned int)rng_below(rng, PAIR_SIZE));
}

static void make_enumerated_schedule(struct schedule *s, uint64_t i, struct rng *rng)
{
	struct core_config *c = &s->config;
	bool while_serving = i < SEEDS_WHILE_SERVING;
	uint64_t first_node = (i - SEEDS_WHILE_SERVING) / CUT_SETS, stable_at;

	c->n_groups = 1;
	gen_node_pair(s, rng);
	schedule_init_small_groups(s, while_serving ? (unsigned int)(i / CUT_SETS % 2) : 0, rng);
	s->probes = while_serving && i / CUT_SETS / 2;
	stable_at = c->startup_wait_us + phase_duration_us(s);
	s->faults_end_us = while_serving ? stable_at + phase_duration_us(s) : stable_at;
	add_cut_set_faults(s, while_serving ? stable_at : 0, i % CUT_SETS, s->faults_end_us);
	/* The other node boots after the faults have ended. */
	if (!while_serving && first_node < PAIR_SIZE)
		s->boot_us[1 - first_node] = s->faults_end_us + c->timeout_us;
}

/* ---- scenarios with a healthy node (schedule.healthy_node) ---- */

static void add_port_impairment(struct schedule *s, struct fault f, struct rng *rng)
{
	uint64_t t = s->config.timeout_us;

	f.kind = (uint8_t)(rng_chance(rng, 500) ? PORT_INBOUND : rng_range(rng, 2, 3));
	f.type = rng_chance(rng, 700)	? FAULT_LOSSY
		 : rng_chance(rng, 500) ? FAULT_LAG
					: FAULT_QUEUE;
	if (f.type == FAULT_LOSSY) {
		f.value = (uint32_t)rng_range(rng, rng_chance(rng, 500) ? 100 : 700, 990);
		f.object = (uint16_t)(rng_chance(rng, 300) ? rng_range_log(rng, 5, 3000) : 0);
	} else if (f.type == FAULT_LAG) {
		f.value = (uint32_t)rng_range_log(rng, t / 20, 4 * t);
	} else {
		f.value = (uint32_t)rng_range_log(rng, t / 100, t / 2);
		f.object = (uint16_t)rng_range_log(rng, 1, 100);
	}
	append_fault(s, f);
}

/*
 * Generates a scenario in which the switch port of the unhealthy node is impaired suddenly and
 * repeatedly. That node may also restart.
 */
static void gen_impaired_port_scenario(struct schedule *s, uint64_t at, struct rng *rng)
{
	uint8_t other = (uint8_t)(1 - s->healthy_node);
	uint64_t t = s->config.timeout_us, begin = at;

	for (uint64_t i = rng_range(rng, 1, 4); i > 0; i--) {
		uint64_t for_us = rng_range_log(rng, 2 * t, 60 * t);

		add_port_impairment(
			s, (struct fault){.at_us = at, .duration_us = for_us, .node = other}, rng);
		if (rng_chance(rng, 200))
			append_fault(s,
				     (struct fault){.at_us = at + rng_below(rng, for_us),
						    .duration_us = rng_range(rng, t, 4 * t),
						    .type = rng_chance(rng, 500) ? FAULT_LEAVE
										 : FAULT_CRASH_NODE,
						    .node = other});
		at += for_us + rng_below(rng, 6 * t);
	}
	if (rng_chance(rng, 300))
		add_cut_set_faults(s, begin, HEARTBEATS, at - begin);
	s->faults_end_us = at;
}

/*
 * Generates a scenario in which heartbeats are filtered and the network switch limits broadcasts. A
 * limit below the combined broadcast rate of both nodes can starve one node. That node then depends
 * on its unicast probes.
 */
static void gen_broadcast_limit_scenario(struct schedule *s, uint64_t at, struct rng *rng)
{
	uint64_t for_us = 25 * s->config.timeout_us;

	add_cut_set_faults(s, at, HEARTBEATS, for_us);
	append_fault(s, (struct fault){.at_us = at,
				       .duration_us = for_us,
				       .type = FAULT_STORM,
				       .value = (uint32_t)rng_range_log(
					       rng, s->exchange_macs ? 1 : 80, 100)});
	s->faults_end_us = at + for_us;
}

/*
 * Generates a scenario in which one node stops gracefully, the healthy node loses its uplink, and
 * the first node boots again.
 */
static void gen_maintenance_scenario(struct schedule *s, uint64_t at, struct rng *rng)
{
	uint8_t other = (uint8_t)(1 - s->healthy_node);
	uint64_t t = s->config.timeout_us, away_us = rng_range(rng, 8 * t, 12 * t);
	uint64_t for_us = away_us + s->config.startup_wait_us + phase_duration_us(s);

	append_fault(s, (struct fault){.at_us = at,
				       .duration_us = away_us,
				       .type = FAULT_LEAVE,
				       .node = other});
	if (rng_chance(rng, 300))
		append_fault(s, (struct fault){.at_us = at,
					       .duration_us = away_us,
					       .type = rng_chance(rng, 500) ? FAULT_DISK_FAIL
									    : FAULT_DISK_SLOW,
					       .value = (uint32_t)rng_range(rng, t, 20 * t),
					       .node = other});
	add_cut_set_faults(s, at + rng_below(rng, away_us),
			   HEARTBEATS | FRAMES | ARBITER_0 << s->healthy_node, for_us);
	s->faults_end_us = at + away_us + for_us;
	/*
	 * Disable the checks of the healthy node. check_isolated_node_stops() covers this scenario.
	 */
	s->healthy_from_us = NEVER;
}

/*
 * Generates a scenario in which one node's switch port holds back its first packets until the
 * healthy node has taken over.
 */
static void gen_delayed_packet_scenario(struct schedule *s, uint64_t at, struct rng *rng)
{
	uint8_t other = (uint8_t)(1 - s->healthy_node);
	uint64_t t = s->config.timeout_us, apart_us = rng_range(rng, 0, 6 * t);
	uint64_t release = at + apart_us + sim_arbiter_max_outage_us(s);

	add_cut_set_faults(s, at, HEARTBEATS, apart_us);
	append_fault(s, (struct fault){.at_us = at + apart_us,
				       .duration_us = sim_arbiter_max_outage_us(s),
				       .type = FAULT_QUEUE,
				       .kind = PORT_OUTBOUND,
				       .node = other,
				       .object = (uint16_t)rng_range(rng, 1, 10)});
	add_cut_set_faults(s, at + apart_us, (HEARTBEATS_01 | FRAMES_01) << s->healthy_node,
			   sim_arbiter_max_outage_us(s));
	add_cut_set_faults(s, release, HEARTBEATS, rng_below(rng, 3 * t));
	s->healthy_from_us = release - t;
	s->faults_end_us = release + 6 * t;
}

/*
 * Generates a scenario in which the switch passes no frames between the nodes, in one direction or
 * in both. The gateway still forwards. The unhealthy node may restart meanwhile.
 */
static void gen_isolated_ports_scenario(struct schedule *s, uint64_t at, struct rng *rng)
{
	static const uint8_t directions[] = {FRAMES, FRAMES, FRAMES_01, FRAMES_10};
	uint64_t t = s->config.timeout_us;
	uint64_t for_us = rng_range_log(rng, 10 * t, 2 * PAIR_DETOUR_TIMEOUTS * t);

	s->isolated_ports = true;
	add_cut_set_faults(s, at, directions[rng_below(rng, sizeof directions)], for_us);
	if (rng_chance(rng, 400))
		append_fault(s, (struct fault){.at_us = at + rng_below(rng, for_us),
					       .duration_us = rng_range_log(rng, t, 30 * t),
					       .type = FAULT_CRASH_NODE,
					       .node = (uint8_t)(1 - s->healthy_node)});
	s->faults_end_us = at + for_us;
}

static void gen_healthy_node_scenario(struct schedule *s, uint64_t number, struct rng *rng)
{
	static void (*const scenarios[])(struct schedule *, uint64_t, struct rng *) = {
		gen_impaired_port_scenario, gen_broadcast_limit_scenario,
		gen_maintenance_scenario,   gen_delayed_packet_scenario,
		gen_impaired_port_scenario, gen_impaired_port_scenario,
		gen_impaired_port_scenario, gen_isolated_ports_scenario};
	struct core_config *c = &s->config;
	uint64_t which = number % (sizeof scenarios / sizeof *scenarios), at;

	c->n_groups = (uint16_t)(scenarios[which] == gen_broadcast_limit_scenario
					 ? rng_range_log(rng, 2, ARBITER_GROUPS_MAX)
					 : rng_range(rng, 1, ARBITER_GROUPS_USUAL));
	gen_node_pair(s, rng);
	if (rng_chance(rng, 500)) { /* the timing that `holdfast setup` writes */
		c->timeout_us = 240 * USEC_PER_MSEC;
		c->interval_us = c->timeout_us / 5;
		c->lease_us = s->max_lease_us = c->timeout_us + c->interval_us;
		c->lease_margin_us = c->lease_us / 20;
		s->delay_jitter_us = USEC_PER_MSEC;
	}
	s->healthy_node = (uint8_t)rng_below(rng, PAIR_SIZE);
	schedule_init_small_groups(s,
				   scenarios[which] == gen_delayed_packet_scenario
					   ? 1U - s->healthy_node
					   : s->healthy_node,
				   rng);
	s->probes = rng_chance(rng, 600);
	s->impaired_ports = scenarios[which] != gen_maintenance_scenario;
	at = s->healthy_from_us = c->startup_wait_us + 4 * c->timeout_us;
	scenarios[which](s, at + rng_below(rng, c->interval_us), rng);
	s->healthy_until_us = s->faults_end_us + 4 * c->timeout_us;
}

void sim_arbiter_gen_schedule(const struct schedule_options *options, struct schedule *s)
{
	struct rng rng = rng_make(options->seed, 5100);
	uint64_t i = options->seed - 1;
	struct core_config *c = &s->config;

	memset(s, 0, sizeof(*s));
	s->seed = options->seed;
	s->theme = THEME_NETWORK;
	s->arbiter = true;
	c->n_nodes = PAIR_SIZE;
	c->takeover = TAKEOVER_LEASE;
	c->arbiter = true;
	if (i < SEEDS_WHILE_SERVING + SEEDS_AT_STARTUP) {
		make_enumerated_schedule(s, i, &rng);
	} else if (i % 4 == 0) {
		gen_healthy_node_scenario(s, i / 4, &rng);
	} else {
		gen_arbiter_cluster(s, &rng);
		gen_fault_phases(s, c->startup_wait_us + phase_duration_us(s), &rng);
	}
	s->probes = s->probes && !options->no_kernel;
	s->bpf_nodes = s->probes ? 3 : 0;
	for (size_t f = 0; f < s->n_faults; f++)
		s->faults[f].dropped = !(options->keep >> f & 1);
}
