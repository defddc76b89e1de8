/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Checks that the fencing delays keep two halves from powering each other off (X10). */
#include "lib/config/internal.h"

#include <stdio.h>
#include <sys/param.h>

/* A busy node starts its fence agent late. One second less would mean "auto" (X43). */
#define ADVISED_MIN_S 6U

static uint64_t abs_difference(uint64_t a, uint64_t b)
{
	return a > b ? a - b : b - a;
}

uint64_t config_min_fence_delay_gap(const struct config *config, uint8_t a, uint8_t b)
{
	uint64_t da = config->nodes[a].fence_delay_us, db = config->nodes[b].fence_delay_us;
	uint64_t x = abs_difference(da + config->fencing.priority_us, db);
	uint64_t y = abs_difference(db + config->fencing.priority_us, da);

	return x < y ? x : y;
}

unsigned int config_advise_priority_delay_s(const struct config *config, unsigned int off_s)
{
	uint64_t least_us = UINT64_MAX, most_us = 0;

	if (!config_fencing_breaks_tie(config) || !config_is_even_split_possible(config))
		return 0;
	for (const struct node_config *n = config->nodes; n < config->nodes + config->n_nodes;
	     n++) {
		least_us = n->removed ? least_us : MIN(least_us, n->fence_delay_us);
		most_us = n->removed ? most_us : MAX(most_us, n->fence_delay_us);
	}
	/* Half as much again, because the time that a device takes varies. */
	return MAX((off_s + 1) * 3 / 2, ADVISED_MIN_S) +
	       (unsigned int)((most_us - least_us + USEC_PER_SEC - 1) / USEC_PER_SEC);
}

bool config_explain_fence_race(const struct config *config, uint8_t target, unsigned int off_s,
			       char *ret, size_t size)
{
	uint64_t gap_us = UINT64_MAX;

	if (!off_s || !config_fencing_breaks_tie(config) || !config_is_even_split_possible(config))
		return false;
	for (uint8_t n = 0; n < config->n_nodes; n++)
		if (n != target && !config->nodes[n].removed)
			gap_us = MIN(gap_us, config_min_fence_delay_gap(config, target, n));
	if (off_s * USEC_PER_SEC < gap_us)
		return false;
	(void)snprintf(ret, size,
		       "node %s took more than %u s to power off, so a network split can power off "
		       "both halves of the cluster. Set priority_delay to at least \"%us\"",
		       config->nodes[target].name, off_s,
		       config_advise_priority_delay_s(config, off_s));
	return true;
}
