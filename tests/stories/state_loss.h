/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_FORGET_H
#define HF_TEST_STORY_FORGET_H

/* Backs up and restores a node's durable state. */
#include "tests/unit/core_fixture.h"

static struct durable_state backup;

static inline void back_up(const struct world *w, uint8_t node)
{
	backup = w->disk[node];
}

static inline void restore(struct world *w, uint8_t node)
{
	w->disk[node] = backup;
}

#endif
