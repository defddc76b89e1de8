/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_TAKEOVER_H
#define HF_TEST_STORY_TAKEOVER_H

/* Wrappers of two core functions, for the scenarios about the takeover mode. */
#include "tests/unit/core_fixture.h"

#include <errno.h>

/* Returns the result of core_check_member_change() on node `i` for the current configuration. */
static inline int check_member_change(struct world *w, uint8_t i)
{
	w->config.self = i;
	return core_check_member_change(w->core[i], &w->config);
}

static inline void check_core(const struct world *w, uint8_t i)
{
	core_assert_invariants(w->core[i]);
}

#endif
