/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_TAKEOVER_H
#define HF_TEST_STORY_TAKEOVER_H

/* Wrappers of core functions, for the scenarios about the takeover mode. */
#include "agent/core/state.h"
#include "tests/unit/core_fixture.h"

#include <errno.h>

/* Returns the result of core_check_member_change() on node `i` for the current configuration. */
static inline int check_member_change(struct world *w, uint8_t i)
{
	w->config.self = i;
	return core_check_member_change(w->core[i], &w->config);
}

/* Returns how long node `i` still waits for its grants to `peer` to expire (L4). */
static inline uint64_t grant_wait_us(const struct world *w, uint8_t i, uint8_t peer)
{
	return ha_time_since(w->core[i]->peers[peer].grant_expiry, w->now);
}

static inline void check_core(const struct world *w, uint8_t i)
{
	core_assert_invariants(w->core[i]);
}

#endif
