/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_LOCAL_RESTART_H
#define HF_TEST_STORY_LOCAL_RESTART_H

/* Checks whether a group's record on node `at` is byte for byte unchanged. */
#include "tests/stories/query.h"

static struct group_desired noted_row;

static inline void note_row(const struct world *w, uint8_t at, uint16_t group)
{
	noted_row = group_at(w, at, group).desired;
}

static inline bool row_is_as_noted(const struct world *w, uint8_t at, uint16_t group)
{
	struct group_desired row = group_at(w, at, group).desired;

	return memcmp(&row, &noted_row, sizeof row) == 0;
}

#endif
