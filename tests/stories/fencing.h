/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_FENCING_H
#define HF_TEST_STORY_FENCING_H

/* What fencing.words cannot say by itself. */
#include "tests/unit/core_world.h"

/* Orders to switch off, by anybody and for anybody. */
static inline unsigned int shots(const struct world *w)
{
	unsigned int sum = 0;

	for (uint8_t i = 0; i < w->n; i++)
		for (uint8_t target = 0; target < w->n; target++)
			sum += w->offs[i][target];
	return sum;
}

#endif
