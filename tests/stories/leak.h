/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Lets the stories about leaks read the feature bits of a peer (O9). */
#ifndef HF_TEST_STORY_LEAK_H
#define HF_TEST_STORY_LEAK_H

#include "agent/core/state.h"
#include "tests/unit/core_fixture.h"

static inline bool has_all_feature_bits(struct world *w, uint8_t node, uint8_t peer)
{
	const uint32_t bits = 1U << 3 | 1U << 4 | 1U << 5 | 1U << 7; /* docs/design/wire.md */

	return (w->core[node]->peers[peer].header.peer[peer].age_us & bits) == bits;
}

#endif
