/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_CLUSTER_H
#define HF_TEST_STORY_CLUSTER_H

/* The default fixture of a scenario: a cluster of cores. */
#include "tests/stories/query.h"

static struct world *w;

/* Replaces the current fixture with a new cluster. */
static inline void begin(uint8_t nodes, uint8_t witnesses)
{
	if (w)
		world_free(w);
	w = world_new(nodes, witnesses);
}

static inline void story_end(bool failed)
{
	if (failed && w)
		print_error("at %.3f ms\n", (double)w->now.us / 1000);
	if (w)
		world_free(w);
	w = NULL;
}

/*
 * Returns whether the condition holds now and at every half millisecond during the next `us`
 * microseconds.
 */
static inline bool lasts(struct world *world, uint64_t us, bool (*is_so)(const struct world *))
{
	for (uint64_t gone = 0; gone < us && is_so(world); gone += 500)
		run_until(world, us - gone < 500 ? us - gone : 500, NULL);
	return is_so(world);
}

#endif
