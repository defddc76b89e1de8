/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Helpers for scenarios about the eligibility of nodes. */
#ifndef HF_TEST_STORY_FITNESS_H
#define HF_TEST_STORY_FITNESS_H

#include "tests/unit/core_fixture.h"

/*
 * Returns the name of an unmet prerequisite. It takes the fixture as its first argument only
 * because scenarios require that.
 */
static inline const char *obstacle_name(const struct world *w, enum unmet_prereq obstacle)
{
	(void)w;
	return unmet_prereq_to_string(obstacle);
}

#endif
