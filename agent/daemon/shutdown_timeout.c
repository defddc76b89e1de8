/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Computes how long a node that shuts down may take to stop its groups. */
#include "agent/daemon/shutdown_timeout.h"

#include "include/core.h"
#include "include/proc.h"

#define KILL_START_US (3 * USEC_PER_SEC) /* time needed to kill a start operation that hangs */
/*
 * Time needed to kill a stop operation that hangs, including the service's remaining processes
 * (G19).
 */
#define KILL_STOP_US (PROC_REMAINING_GRACE_US + PROC_KILL_GRACE_US + USEC_PER_SEC)

/*
 * Returns the worst-case time to stop one group. The estimate assumes that the resources stop one
 * after another, and that for each resource a start operation must be aborted first.
 */
static uint64_t group_stop_time_us(const struct config *config, uint16_t group)
{
	uint64_t sum_us = 0;

	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		if (r->group == group)
			sum_us += KILL_START_US +
				  (r->stop_retries + 1ULL) * (r->stop_timeout_us + KILL_STOP_US);
	}
	return sum_us;
}

/* Returns how long `group` waits for other groups before it begins to stop (G13). */
static uint64_t group_stop_wait_us(const struct config *config, uint16_t group,
				   const uint64_t *limits_us)
{
	const struct group_config *g = &config->groups[group];
	uint64_t longest_us = 0;

	if (!g->stop_wait_when)
		return 0;
	for (uint8_t i = 0; i < g->n_stop_after; i++)
		if (limits_us[g->stop_after[i]] > longest_us)
			longest_us = limits_us[g->stop_after[i]];
	return longest_us < g->stop_wait_us ? longest_us : g->stop_wait_us;
}

uint64_t shutdown_timeout_us(const struct config *config, const struct shutdown_group *groups)
{
	uint64_t stop_us[GROUPS_MAX] = {0}, limits_us[GROUPS_MAX] = {0}, longest_us = 0;
	bool changed = true;

	for (uint16_t g = 0; g < config->n_groups; g++)
		if (groups[g].active_anywhere || groups[g].active_here)
			limits_us[g] = stop_us[g] = group_stop_time_us(config, g);
	/*
	 * The stop dependencies have no cycles, so this loop converges after at most one pass per
	 * group.
	 */
	for (uint16_t round = 0; changed && round < config->n_groups; round++) {
		changed = false;
		for (uint16_t g = 0; g < config->n_groups; g++) {
			uint64_t us =
				stop_us[g] ? stop_us[g] + group_stop_wait_us(config, g, limits_us)
					   : 0;

			changed = changed || us != limits_us[g];
			limits_us[g] = us;
		}
	}
	for (uint16_t g = 0; g < config->n_groups; g++)
		if (groups[g].active_here && limits_us[g] > longest_us)
			longest_us = limits_us[g];
	return longest_us;
}
