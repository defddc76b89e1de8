/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Checks that the fencing delays keep two halves from powering each other off (X10). */
#include "lib/config/internal.h"

#include <stdio.h>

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

bool config_explain_fence_race(const struct config *config, uint8_t target, unsigned int off_s,
			       char *ret, size_t size)
{
	uint64_t gap_us = UINT64_MAX, spread_us = 0;

	if (!off_s || !config_fencing_breaks_tie(config) || !config_is_even_split_possible(config))
		return false;
	for (uint8_t n = 0; n < config->n_nodes; n++) {
		uint64_t gap = config_min_fence_delay_gap(config, target, n);
		uint64_t spread = abs_difference(config->nodes[target].fence_delay_us,
						 config->nodes[n].fence_delay_us);

		if (n == target || config->nodes[n].removed)
			continue;
		gap_us = gap < gap_us ? gap : gap_us;
		spread_us = spread > spread_us ? spread : spread_us;
	}
	if (off_s * USEC_PER_SEC < gap_us)
		return false;
	/* Advise half as much again, because the time that a device takes varies. */
	(void)snprintf(ret, size,
		       "node %s took more than %u s to power off, so a network split can power off "
		       "both halves of the cluster. Set priority_delay to at least \"%us\"",
		       config->nodes[target].name, off_s,
		       (off_s + 1) * 3 / 2 +
			       (unsigned int)((spread_us + USEC_PER_SEC - 1) / USEC_PER_SEC));
	return true;
}
