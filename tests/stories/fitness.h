/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_FITNESS_H
#define HF_TEST_STORY_FITNESS_H

#include "tests/unit/core_world.h"

/* As a story can call it: with the world first. */
static inline const char *obstacle_name(const struct world *w, enum unmet_prereq obstacle)
{
	(void)w;
	return unmet_prereq_to_string(obstacle);
}

#endif
