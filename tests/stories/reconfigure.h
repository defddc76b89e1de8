/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Helpers for scenarios about configuration reloads. */
#ifndef HF_TEST_STORY_RECONFIGURE_H
#define HF_TEST_STORY_RECONFIGURE_H

#include "agent/core/calls.h"
#include "tests/unit/core_fixture.h"

#include <errno.h>

#define HASH_OLD 0x100ULL
#define HASH_NEW 0x200ULL

/*
 * Applies the current configuration to the core of `node`. Returns 0, or -errno with the core
 * unchanged.
 */
static inline int try_config(struct world *w, uint8_t node)
{
	struct core *c;

	w->config.self = node;
	int r = core_reconfigure(w->core[node], &w->config, &c);
	if (r < 0)
		return r;
	core_free(w->core[node]);
	w->core[node] = c;
	/* A reload restarts all monitors, regardless of their previous state. */
	memset(w->checks[node], 0, sizeof w->checks[node]);
	memset(w->failing[node], 0, sizeof w->failing[node]);
	core_assert_invariants(c);
	return 0;
}

/* Returns the incarnation of `target` for which `node` would record a fencing. */
static inline uint64_t newest_incarnation(const struct world *w, uint8_t node, uint8_t target)
{
	return node_newest_known_incarnation(w->core[node], target);
}

#endif
