/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_FENCING_H
#define HF_TEST_STORY_FENCING_H

/* C helpers for fencing.words. */
#include "tests/unit/core_fixture.h"

/* Returns the total number of power-off requests, from any node and for any target. */
static inline unsigned int shots(const struct world *w)
{
	unsigned int sum = 0;

	for (uint8_t i = 0; i < w->n; i++)
		for (uint8_t target = 0; target < w->n; target++)
			sum += w->offs[i][target];
	return sum;
}

#endif
