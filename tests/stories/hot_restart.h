/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_RESUME_H
#define HF_TEST_STORY_RESUME_H

/* The daemon's part of a hot restart, for the scenarios that test it. */
#include "agent/core/state.h"
#include "tests/unit/core_fixture.h"

#include <errno.h>

/*
 * Lets a new daemon resume the core of a killed one. Returns 0, or -errno if the core cannot be
 * resumed.
 */
static inline int resume(struct world *w, uint8_t i)
{
	struct core_config config = w->config;
	int r;

	config.self = i;
	r = core_resume_after_restart(w->core[i], &config, w->on_disk[i] ? &w->disk[i] : NULL);
	if (r < 0)
		return r;
	w->dead[i] = w->kernels->gone[i] = false;
	w->unwritten[i] = 0;
	memset(w->checks[i], 0, sizeof w->checks[i]);
	memset(w->unanswered[i], 0, sizeof w->unanswered[i]);
	return r;
}

/* As if a majority by the former votes had extended the lease for `us` (J12). */
static inline void extend_by_former_votes(struct world *w, uint8_t i, uint64_t us)
{
	w->core[i]->lease.former.until = ha_time_add(w->now, us);
}

static inline void place_elsewhere(struct world *w, uint8_t i)
{
	w->core[i] = core_move_to_memory(w->core[i], malloc(core_state_size()));
}

#endif
