/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Helpers for scenarios about resources that did not stop completely. */
#ifndef HF_TEST_STORY_INCOMPLETE_STOP_H
#define HF_TEST_STORY_INCOMPLETE_STOP_H

#include "tests/unit/core_fixture.h"

static inline bool must_stop(const struct world *w, uint8_t node, uint16_t resource)
{
	return core_resource_must_stop(w->core[node], resource);
}

static inline node_mask unconfirmed(const struct world *w, uint8_t node, uint16_t resource)
{
	return core_nodes_not_confirmed_stopped(w->core[node], resource);
}

/* Returns the cause in the newest group-stopping event. */
static inline uint64_t stop_cause(const struct world *w)
{
	return w->last[EVENT_GROUP_STOPPING].arg[0];
}

#endif
