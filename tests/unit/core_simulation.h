/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_UNIT_CORE_SIMULATION_H
#define HF_TESTS_UNIT_CORE_SIMULATION_H

/*
 * Runs the engine of `holdfast simulate` on the state of a fixture's cluster, so that tests can
 * compare the engine with core_predict() and with the cluster itself (G96).
 */

#include "cli/simulate/simulate.h"
#include "tests/unit/core_fixture.h"
#include "tests/unit/fake.h"

/* The fixture has no configuration file, so the engine gets the cores' configuration from here. */
static const struct core_config *simulated_config;

FAKE(void, config_to_core)(const struct config *config, uint8_t self, struct core_config *ret)
{
	(void)config;
	*ret = *simulated_config;
	ret->self = self;
}

FAKE(bool, config_pings_arbiter)(const struct config *config)
{
	(void)config;
	return simulated_config->arbiter || simulated_config->pings_arbiter;
}

/* Fills in the settings that the engine reads itself. */
static inline void describe_cluster(const struct core_config *from, struct config *ret)
{
	static const struct net_fip_config address;

	assert_int_equal(from->n_monitors, 0);
	memcpy(&ret->timing, from, sizeof(struct core_timing));
	ret->n_nodes = from->n_nodes;
	ret->n_links = from->n_links;
	ret->n_groups = from->n_groups;
	ret->n_resources = from->n_resources;
	for (uint8_t n = 0; n < from->n_nodes; n++)
		memcpy(ret->nodes[n].name, from->nodes[n].name, NAME_SIZE);
	for (uint16_t g = 0; g < from->n_groups; g++)
		memcpy(&ret->groups[g], &from->groups[g], sizeof from->groups[g]);
	for (uint16_t r = 0; r < from->n_resources; r++) {
		memcpy(&ret->resources[r], &from->resources[r], sizeof from->resources[r]);
		ret->resources[r].fip = from->resources[r].address ? &address : NULL;
	}
}

/* Collects the reports that the method GetPrediction would return on the node `asked`. */
static inline void take_snapshot(const struct world *w, uint8_t asked, struct cluster_snapshot *ret)
{
	struct heartbeat report;

	memset(ret, 0, sizeof *ret);
	ret->config = w->config;
	ret->config.self = asked;
	for (uint8_t n = 0; n < w->n; n++) {
		if (!core_get_report(w->core[asked], n, &report))
			continue;
		ret->up |= node_bit(n);
		ret->headers[n] = report.header;
#define COPY_RECORDS(list, count) \
	memcpy(ret->records[n].list, report.list, report.count * sizeof *report.list)
		COPY_RECORDS(desired_groups, n_groups);
		COPY_RECORDS(observed_groups, n_groups);
		COPY_RECORDS(observed_resources, n_resources);
		COPY_RECORDS(desired_nodes, n_nodes);
		COPY_RECORDS(fences, n_fences);
#undef COPY_RECORDS
	}
}

struct simulated_owners {
	uint8_t node[GROUPS_MAX]; /* where clients reach each group, or NODE_NONE */
};

/* Simulates the loss of a node for at most `us`. */
static inline struct simulated_owners simulate_node_loss(const struct world *w, uint8_t asked,
							 enum node_loss loss, uint8_t lost,
							 uint64_t us)
{
	static struct config config;
	static struct cluster_snapshot snapshot;
	const struct simulate_scenario scenario = {
		.times = {.network_us = DELAY_US, .disk_us = 500, .fence_us = 1000},
		.horizon_us = us,
		.down = loss == LOSS_CRASH ? node_bit(lost) : 0,
		.leave = loss == LOSS_CLEAN_STOP ? node_bit(lost) : 0};
	struct simulate_result result;
	struct simulated_owners owners = {0};

	simulated_config = &w->config;
	describe_cluster(&w->config, &config);
	take_snapshot(w, asked, &snapshot);
	assert_int_equal(simulate_run_scenario(&config, &snapshot, &scenario, &result), 0);
	for (uint16_t g = 0; g < config.n_groups; g++)
		owners.node[g] = result.unreachable[g] ? (uint8_t)NODE_NONE : result.after[g];
	free(result.lines);
	return owners;
}

#endif
