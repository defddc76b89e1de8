/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Compares core_predict_failovers() with real power cuts, in clusters with random constraints. */
#include "tests/unit/core_fixture.h"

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
}

static struct world *start_random_cluster(void)
{
	struct world *w = world_new((uint8_t)(3 + random_below(2)), 0);

	w->config.n_groups = w->config.n_resources = GROUP_COUNT;
	for (uint16_t g = 0; g < GROUP_COUNT; g++)
		add_random_group(w, g);
	w->config.n_exclusions = (uint8_t)random_below(3);
	for (uint8_t i = 0; i < w->config.n_exclusions; i++) {
		w->config.exclusions[i].absolute = random_below(4);
		w->config.exclusions[i].groups[0] = (uint8_t)random_below(1 << GROUP_COUNT);
	}
	for (uint8_t n = 0; n < w->n; n++)
		boot(w, n);
	(void)run_until(w, SETTLE_US, NULL);
	return w;
}

static void break_random_standby(struct world *w)
{
	struct core_event event = {.type = CORE_EVENT_PREREQ};
	uint8_t node = (uint8_t)random_below(w->n);

	event.prereq.group = (uint16_t)random_below(GROUP_COUNT);
	event.prereq.prereq = PREREQ_MISSING;
	if (owner_of(w, event.prereq.group) != node)
		step(w, node, &event);
	(void)run_until(w, 100 * USEC_PER_MSEC, NULL);
}

TEST(prediction_matches_a_power_cut)
{
	_cleanup_free_ void *scratch = malloc(core_forecast_size());
	unsigned int seen[GROUP_BLOCK_COUNT_] = {0}, wrong = 0;
	unsigned long seeds = strtoul(getenv("SEEDS") ?: "150", NULL, 10);

	for (unsigned int seed = 1; seed <= seeds; seed++) {
		struct core_failover predicted[GROUPS_MAX];
		int before[GROUP_COUNT];

		random_state = seed;
		struct world *w = start_random_cluster();
		uint8_t lost = (uint8_t)random_below(w->n);

		break_random_standby(w);
		/* Any node can predict, including the one that fails. */
		core_predict_failovers(w->core[random_below(w->n)], scratch, predicted);
		for (uint16_t g = 0; g < GROUP_COUNT; g++)
			before[g] = owner_of(w, g);
		power_off(w, lost);
		(void)run_until(w, SETTLE_US, NULL);
		for (uint16_t g = 0; g < GROUP_COUNT; g++) {
			uint8_t after = owner_of(w, g) < 0 ? NODE_NONE : (uint8_t)owner_of(w, g);

			if (before[g] == lost)
				seen[predicted[g].blocked]++;
			if (before[g] == lost ? after == predicted[g].node
					      : before[g] < 0 || after != NODE_NONE)
				continue;
			print_error("seed %u: n%u fails; g%u went from n%d to n%u, not to n%u\n",
				    seed, lost, g, before[g], after, predicted[g].node);
			wrong++;
		}
		world_free(w);
	}
	assert_int_equal(wrong, 0);
	assert_true(seen[GROUP_BLOCK_NONE] && seen[GROUP_BLOCK_EXCLUDED] &&
		    seen[GROUP_BLOCK_WAIT] && seen[GROUP_BLOCK_MANUAL] &&
		    seen[GROUP_BLOCK_MISSING]);
}
