/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_TAKEOVER_H
#define HF_TEST_STORY_TAKEOVER_H

/* Two calls of the core for takeover.story. */
#include "tests/unit/core_world.h"

#include <errno.h>

/* What core_regroups() says at node `i` of what is configured now. */
static inline int regroups(struct world *w, uint8_t i)
{
	w->config.self = i;
	return core_check_member_change(w->core[i], &w->config);
}

static inline void check_core(const struct world *w, uint8_t i)
{
	core_assert_invariants(w->core[i]);
}

#endif
