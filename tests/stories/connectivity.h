/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Helpers for scenarios with arbiter pings and congested ports. */
#ifndef HF_TEST_STORY_CONNECTIVITY_H
#define HF_TEST_STORY_CONNECTIVITY_H

#include "tests/unit/core_fixture.h"

#define PING_US 40000

/*
 * Lets time pass while each node pings the arbiter. Like heartbeats, the replies are delayed by the
 * queue of the node's port.
 */
static inline void run_with_pings(struct world *w, uint64_t us)
{
	for (uint64_t t = 0; t < us; t += PING_US) {
		for (uint8_t n = 0; n < w->n; n++) {
			struct core_event reply = {
				.type = CORE_EVENT_ARBITER,
				.arbiter = {{w->now.us - w->queue_us[n]}, w->ping_loss[n]}};

			if (!w->dead[n] && !w->frozen[n] && w->ping_loss[n] < 100)
				step(w, n, &reply);
			(void)run_until(w, PING_US / w->n, NULL);
		}
	}
}

/*
 * Increases the queueing delay of `node` to `us` microseconds. The delay grows slowly enough that
 * no peer sees a heartbeat timeout.
 */
static inline void fill_queue(struct world *w, uint8_t node, uint64_t us)
{
	while (w->queue_us[node] < us) {
		w->queue_us[node] += PING_US / 2;
		run_with_pings(w, PING_US);
	}
}

#endif
