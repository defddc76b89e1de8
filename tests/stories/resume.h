/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_RESUME_H
#define HF_TEST_STORY_RESUME_H

/* What an agent does with a core in resume.story. */
#include "tests/unit/core_world.h"

#include <errno.h>

/* A new agent goes on with the core of one that was killed: 0, or why it does not. */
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

static inline void place_elsewhere(struct world *w, uint8_t i)
{
	w->core[i] = core_move_to_memory(w->core[i], malloc(core_state_size()));
}

#endif
