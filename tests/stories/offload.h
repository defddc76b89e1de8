/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_OFFLOAD_H
#define HF_TEST_STORY_OFFLOAD_H

/* Counters for the scenarios about heartbeat offload. */
#include "tests/unit/core_fixture.h"

static inline node_mask idle_nodes(const struct world *w)
{
	node_mask mask = 0;

	for (uint8_t i = 0; i < w->n; i++)
		mask |= core_is_offload_idle(w->core[i]) ? node_bit(i) : 0;
	return mask;
}

/* Returns the number of logged events of all kinds. */
static inline unsigned int events(const struct world *w)
{
	unsigned int n = 0;

	for (size_t id = 0; id < sizeof w->seen / sizeof *w->seen; id++)
		n += w->seen[id];
	return n;
}

#endif
