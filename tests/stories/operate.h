/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_OPERATE_H
#define HF_TEST_STORY_OPERATE_H

#include "tests/unit/core_world.h"

/* The newest order that `at` knows of about the same thing as this one (rule N4). */
static inline uint64_t newest(const struct world *w, uint8_t at, uint8_t kind, uint8_t target)
{
	return core_get_request_revision(w->core[at], &(struct request){.kind = kind, .target = target});
}

/* It has something to do at once, again and again. */
static inline bool spins(const struct world *w, uint8_t node)
{
	static unsigned int times;

	times = ha_time_reached(core_next_deadline(w->core[node]), w->now) ? times + 1 : 0;
	return times > 1000;
}

#endif
