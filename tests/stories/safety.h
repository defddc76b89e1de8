/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_SAFETY_H
#define HF_TEST_STORY_SAFETY_H

/* Inspects and delays heartbeats that are in flight between two nodes. */
#include "tests/unit/core_fixture.h"

/*
 * Returns whether a heartbeat in flight says that its sender runs nothing (Q5), has no view, and
 * has promised an epoch after the first.
 */
static inline bool says_empty(const struct world *w, uint8_t from, uint8_t to)
{
	for (unsigned int k = 0; k < w->n_queue; k++) {
		const struct heartbeat_header *h = &w->queue[k]->vector.header;

		if (w->queue[k]->from == from && w->queue[k]->to == to && h->holds_nothing &&
		    !h->accepted.members && h->promised >= 2)
			return true;
	}
	return false;
}

/*
 * Delays the heartbeats in flight from `from` to `to` by `us` microseconds, as if they waited in a
 * socket.
 */
static inline void delay_vectors(struct world *w, uint8_t from, uint8_t to, uint64_t us)
{
	for (unsigned int k = 0; k < w->n_queue; k++)
		if (w->queue[k]->from == from && w->queue[k]->to == to)
			w->queue[k]->at = ha_time_add(w->now, us);
}

#endif
