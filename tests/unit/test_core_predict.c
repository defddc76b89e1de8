/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: compute */
/*
 * Compares core_predict() and the engine of `holdfast simulate` with real power cuts and clean
 * stops, in clusters with random constraints, tie-breakers and earlier faults.
 */
#include "include/predict.h"
#include "tests/unit/core_simulation.h"

#define GROUP_COUNT 5
#define SETTLE_US   (1500 * USEC_PER_MSEC)

static unsigned int random_state;

static unsigned int random_below(unsigned int n)
{
	return (unsigned int)rand_r(&random_state) % n;
}

static void add_random_group(struct world *w, uint16_t index)
{
	struct core_group_config *g = &w->config.groups[index];
	unsigned int first = random_below(w->n);

	*g = (struct core_group_config){.autostart = true,
					.failover_manual = !random_below(10),
					.n_nodes = (uint8_t)(w->n - random_below(w->n - 1U)),
					.start_wait_us = (100U + 50U * index) * USEC_PER_MSEC,
					.stop_wait_us = USEC_PER_SEC};
	(void)snprintf(g->name, NAME_SIZE, "g%u", index);
	for (uint8_t i = 0; i < g->n_nodes; i++)
		g->nodes[i] = (uint8_t)((first + i) % w->n);
	if (index && random_below(2)) {
		g->start_after[g->n_start_after++] = (uint16_t)random_below(index);
		g->start_same_node = random_below(2);
		g->start_wait_continue = !random_below(4);
	}
	w->config.resources[index] = w->config.resources[0];
	w->config.resources[index].group = index;
	/* Group 0 may fail to start, which is remembered only for services (G16b). */
	w->config.resources[index].address = index != 0;
	(void)snprintf(w->config.resources[index].name, NAME_SIZE, "r%u", index);
}

static void choose_takeover_method(struct world *w)
{
	unsigned int method = random_below(3);

	/* With only three intervals per timeout, the disk lock would come too late (B10a). */
	w->config.timeout_us = 50 * USEC_PER_MSEC;
	w->config.lease_us = 60 * USEC_PER_MSEC;
	if (method == 1)
		w->config.disk_timeout_us = 100 * USEC_PER_MSEC;
	if (method != 2)
		return;
	w->config.takeover = TAKEOVER_FENCE;
	w->config.fence_tie = random_below(4);
	w->config.fence_retry_wait_us = 500 * USEC_PER_MSEC;
	for (uint8_t n = 0; n < w->n; n++) {
		w->config.nodes[n].n_fence_levels = 1;
		w->config.nodes[n].fence_timeout_us[0] = 200 * USEC_PER_MSEC;
		w->device[n][0] = random_below(4) ? DEVICE_WORKS : DEVICE_FAILS;
	}
}

static void check_fence_devices(struct world *w, uint8_t node)
{
	for (uint8_t n = 0; n < w->n && w->config.takeover == TAKEOVER_FENCE; n++) {
		struct core_event event = {.type = CORE_EVENT_FENCE_CHECK, .fence_check.target = n};

		event.fence_check.check =
			w->device[n][0] == DEVICE_WORKS ? FENCE_CHECK_NORMAL : FENCE_CHECK_ERROR;
		step(w, node, &event);
	}
}

static struct world *start_random_cluster(void)
{
	struct world *w = world_new((uint8_t)(2 + random_below(4)), 0);

	w->config.n_groups = w->config.n_resources = GROUP_COUNT;
	for (uint16_t g = 0; g < GROUP_COUNT; g++)
		add_random_group(w, g);
	w->config.n_exclusions = (uint8_t)random_below(3);
	for (uint8_t i = 0; i < w->config.n_exclusions; i++) {
		w->config.exclusions[i].absolute = random_below(4);
		w->config.exclusions[i].groups[0] = (uint8_t)random_below(1 << GROUP_COUNT);
	}
	choose_takeover_method(w);
	if (random_below(2))
		w->config.failure_expiry_us = 500 * USEC_PER_MSEC;
	for (uint8_t n = 0; n < w->n; n++) {
		boot(w, n);
		check_fence_devices(w, n);
	}
	/* Group 0 cannot start on its first node, so it moves on if it can. */
	uint8_t first = w->config.groups[0].nodes[0];
	w->broken[first] = !random_below(3);
	(void)run_until(w, SETTLE_US, NULL);
	if (w->broken[first])
		step(w, first,
		     &(struct core_event){
			     .type = CORE_EVENT_PREREQ,
			     .prereq = {.prereq = PREREQ_WARNING, .last_start_failed = true}});
	return w;
}

static void lose_node(struct world *w, uint8_t node, enum node_loss loss)
{
	if (loss == LOSS_CLEAN_STOP) {
		step(w, node, &(struct core_event){.type = CORE_EVENT_LEAVE});
		(void)run_until(w, 500 * USEC_PER_MSEC, NULL);
	}
	power_off(w, node);
	(void)run_until(w, SETTLE_US, NULL);
}

static void report_unmanaged(struct world *w, uint8_t node, uint16_t resource, uint8_t state)
{
	step(w, node,
	     &(struct core_event){.type = CORE_EVENT_UNMANAGED,
				  .unmanaged = {resource, state, NULL}});
}

static void request(struct world *w, uint8_t node, enum request_kind kind, uint16_t group)
{
	step(w, node,
	     &(struct core_event){
		     .type = CORE_EVENT_REQUEST,
		     .request = {.kind = (uint8_t)kind, .target = node, .group = group}});
}

static void inject_earlier_fault(struct world *w)
{
	uint8_t node = (uint8_t)random_below(w->n);
	uint16_t group = (uint16_t)random_below(GROUP_COUNT);
	unsigned int fault = random_below(8);
	int owner = owner_of(w, group);

	if (fault == 0) {
		lose_node(w, node, random_below(2));
	} else if (fault == 1 || (fault == 7 && w->config.disk_timeout_us)) {
		w->disk_cut[node] = true;
	} else if (fault == 2) {
		report_unmanaged(w, node, group, UNMANAGED_PROBING);
		report_unmanaged(w, node, group, UNMANAGED_PROBE_FAILED);
	} else if (fault == 3 && owner >= 0) {
		step(w, (uint8_t)owner,
		     &(struct core_event){.type = CORE_EVENT_LEAK,
					  .leak = {group, LEAK_PROVEN, "a container"}});
	} else if (fault == 4) {
		request(w, node, REQUEST_NODE_STANDBY, 0);
	} else if (fault == 5 && group && owner != node && w->n > 2) {
		/*
		 * The node keeps its failure mark, although the cause is gone. The survivor of a
		 * pair may lose its lease and thus the mark, on which no prediction counts (G6).
		 */
		w->broken[node] ^= (uint8_t)(1U << group);
		request(w, node, REQUEST_GROUP_MOVE, group);
		(void)run_until(w, 100 * USEC_PER_MSEC, NULL);
		w->broken[node] ^= (uint8_t)(1U << group);
	} else if (owner != node) {
		step(w, node,
		     &(struct core_event){.type = CORE_EVENT_PREREQ,
					  .prereq = {.group = group, .prereq = PREREQ_MISSING}});
	}
	(void)run_until(w, 300 * USEC_PER_MSEC, NULL);
}

static uint8_t choose_running_node(const struct world *w)
{
	uint8_t node = (uint8_t)random_below(w->n);

	return w->dead[node] ? (uint8_t)((node + 1) % w->n) : node;
}

/* After a step, the core of a simulation must report exactly what the real node does (G96). */
static void check_simulated_core(const struct world *w, uint8_t asked, uint8_t node)
{
	static struct cluster_snapshot s;
	static struct core_actions actions;
	struct heartbeat real, copy;
	struct core *core = NULL;

	assert_true(core_get_report(w->core[asked], node, &real));
	s.config = w->config;
	s.config.self = node;
	s.up = real.header.installed.members | node_bit(node);
	s.headers[node] = real.header;
#define COPY(list) memcpy(s.records[node].list, real.list, GROUP_COUNT * sizeof *real.list)
	COPY(desired_groups);
	COPY(observed_groups);
	COPY(observed_resources);
	assert_int_equal(core_new_simulated(&s.config, &s, w->now, &core), 0);
	core_step(core, &(struct core_event){.type = CORE_EVENT_TICK}, w->now, &actions);
	assert_true(core_get_report(core, node, &copy));
	for (uint16_t g = 0; g < GROUP_COUNT; g++) {
		assert_int_equal(copy.observed_groups[g].state, real.observed_groups[g].state);
		assert_int_equal(copy.observed_groups[g].unmanaged,
				 real.observed_groups[g].unmanaged);
		assert_int_equal(copy.observed_resources[g].state,
				 real.observed_resources[g].state);
	}
	(void)core_free(core);
}

static unsigned int seen_blocks[GROUP_BLOCK_COUNT_], seen_outages[OUTAGE_CAUSE_COUNT_];

/* Groups that compete for nodes may move in another order, so only `lost`'s have one heir (G95). */
static bool is_same_outcome(bool ran_on_lost, uint8_t expected, uint8_t actual)
{
	if (ran_on_lost)
		return expected == actual;
	return (expected == NODE_NONE) == (actual == NODE_NONE);
}

/* Returns the number of groups for which the prediction or the simulation was wrong. */
static unsigned int predict_and_lose_node(struct world *w, unsigned int seed)
{
	static struct prediction all[NODES_MAX];
	_cleanup_free_ void *scratch = malloc(core_predict_size());
	/* Any node can predict, including the one that fails. */
	uint8_t lost = choose_running_node(w), asked = choose_running_node(w);
	enum node_loss loss = random_below(2);
	int before[GROUP_COUNT];
	struct simulated_owners simulated;
	unsigned int wrong = 0;

	check_simulated_core(w, asked, choose_running_node(w));
	core_predict(w->core[asked], loss, scratch, all);
	simulated = simulate_node_loss(w, asked, loss, lost, SETTLE_US);
	for (uint16_t g = 0; g < GROUP_COUNT; g++)
		before[g] = owner_of(w, g);
	lose_node(w, lost, loss);
	for (uint16_t g = 0; g < GROUP_COUNT; g++) {
		const struct group_prediction *p = &all[lost].groups[g];
		uint8_t after = owner_of(w, g) < 0 ? NODE_NONE : (uint8_t)owner_of(w, g);

		if (before[g] < 0)
			continue;
		seen_blocks[p->blocked]++;
		seen_outages[p->outage]++;
		if (is_same_outcome(before[g] == lost, p->node, after) &&
		    is_same_outcome(before[g] == lost, simulated.node[g], after))
			continue;
		print_error("seed %u: n%u of %u %s; g%u went from n%d to n%u; simulated n%u, "
			    "predicted n%u (%u, %u)\n",
			    seed, lost, w->n, loss == LOSS_CRASH ? "fails" : "stops", g, before[g],
			    after, simulated.node[g], p->node, p->outage, p->blocked);
		wrong++;
	}
	return wrong;
}

TEST(prediction_matches_the_loss_of_a_node)
{
	unsigned long seeds = strtoul(getenv("SEEDS") ?: "200", NULL, 10);
	unsigned int wrong = 0;

	for (unsigned int seed = 1; seed <= seeds; seed++) {
		random_state = seed;
		struct world *w = start_random_cluster();

		inject_earlier_fault(w);
		wrong += predict_and_lose_node(w, seed);
		world_free(w);
	}
	assert_int_equal(wrong, 0);
	assert_true(seen_blocks[GROUP_BLOCK_EXCLUDED] && seen_blocks[GROUP_BLOCK_WAIT] &&
		    seen_blocks[GROUP_BLOCK_MANUAL] && seen_blocks[GROUP_BLOCK_MISSING]);
	for (unsigned int cause = 0; cause < OUTAGE_CAUSE_COUNT_; cause++)
		assert_true(seen_outages[cause] || cause == OUTAGE_NO_LINK);
}
