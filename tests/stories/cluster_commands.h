/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Helpers for scenarios about administrators' commands. */
#ifndef HF_TEST_STORY_OPERATE_H
#define HF_TEST_STORY_OPERATE_H

#include "tests/unit/core_fixture.h"

/*
 * Returns the revision of the newest command that node `at` knows for the object given by `kind`
 * and `target` (N4).
 */
static inline uint64_t newest(const struct world *w, uint8_t at, uint8_t kind, uint8_t target)
{
	return core_get_request_revision(w->core[at],
					 &(struct request){.kind = kind, .target = target});
}

/*
 * Returns whether the core is in a busy loop. That is assumed if the core asks for an immediate
 * wakeup more than 1000 times in a row.
 */
static inline bool spins(const struct world *w, uint8_t node)
{
	static unsigned int times;

	times = ha_time_reached(core_next_deadline(w->core[node]), w->now) ? times + 1 : 0;
	return times > 1000;
}

#endif
