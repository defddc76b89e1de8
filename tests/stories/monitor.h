/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_MONITOR_H
#define HF_TEST_STORY_MONITOR_H

/* Helpers for scenarios with the maximum number of monitors. */
#include "tests/unit/core_fixture.h"

/* Repeats the configured monitors until there are MONITORS_MAX. */
static inline void repeat_monitors(struct world *w)
{
	struct core_config *c = &w->config;

	for (unsigned int m = c->n_monitors; m < MONITORS_MAX; m++) {
		c->monitors[m] = c->monitors[m % c->n_monitors];
		(void)snprintf(c->monitors[m].name, NAME_SIZE, "m%u", m);
	}
	c->n_monitors = MONITORS_MAX;
}

static inline void all_monitors_say(struct world *w, uint8_t node, uint8_t status)
{
	for (uint16_t m = 0; m < w->config.n_monitors; m++)
		step(w, node,
		     &(struct core_event){.type = CORE_EVENT_MONITOR,
					  .monitor = {m, status, "no answer"}});
}

/* Returns the number of monitors that are active on `node`. */
static inline unsigned int checking(const struct world *w, uint8_t node)
{
	unsigned int count = 0;

	for (uint16_t m = 0; m < MONITORS_MAX; m++)
		count += w->checks[node][m];
	return count;
}

#endif
