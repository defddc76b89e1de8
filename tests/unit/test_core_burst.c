/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Nothing fails, but the network carries nothing for a moment (`detection_time` 250 ms). */
#include "tests/unit/core_stall.h"

#define BURST  (175 * MS)
#define PHASES 17 /* of a beat, in which the burst begins */

static struct world *world_at(uint64_t interval_us)
{
	struct world *w = world_new(3, 0);

	w->config.interval_us = interval_us;
	w->config.timeout_us = 250 * MS;
	w->config.lease_us = 300 * MS;
	w->config.lease_margin_us = 15 * MS;
	kernel_path(w, 5 * USEC_PER_SEC);
	for (uint8_t i = 1; i < w->n; i++) { /* nobody starts with another one */
		run_until(w, 17 * MS, NULL);
		boot(w, i);
	}
	assert_true(run_until(w, 5 * USEC_PER_SEC, on_0));
	run_until(w, USEC_PER_SEC, NULL);
	memset(w->seen, 0, sizeof w->seen);
	return w;
}

static struct world *usual_world(void)
{
	return world_at(50 * MS);
}

/* Of `nodes`, as bits, nothing is heard, and they hear nothing. */
static void lose(struct world *w, unsigned int nodes, uint64_t us)
{
	for (uint8_t i = 0; i < w->n; i++)
		if (nodes & 1U << i)
			isolate(w, i, true);
	for (ha_time end = ha_time_add(w->now, us); ha_time_before(w->now, end);)
		run_until(w, 500, NULL);
	for (uint8_t i = 0; i < w->n; i++)
		isolate(w, i, false);
}

/* While the agents of `frozen` stand still. */
static void expect_no_failover(unsigned int nodes, unsigned int frozen)
{
	for (uint64_t phase = 0; phase < PHASES; phase++) {
		struct world *w = usual_world();

		run_until(w, phase * 50 * MS / PHASES, NULL);
		for (uint8_t i = 0; i < w->n; i++)
			w->frozen[i] = frozen & 1U << i;
		for (int again = 0; again < 3; again++) {
			lose(w, nodes, BURST);
			holds_for(w, 0, 150 * MS);
		}
		for (uint8_t i = 0; i < w->n; i++)
			if (frozen & 1U << i)
				thaw(w, i);
		holds_for(w, 0, USEC_PER_SEC);
		assert_int_equal(w->seen[EVENT_NODE_SILENT] + w->seen[EVENT_VIEW_ACCEPTED], 0);
		assert_int_equal(w->seen[EVENT_LEASE_EXPIRED], 0);
		world_free(w);
	}
}

TEST(burst)
{
	for (unsigned int nodes = 1; nodes < 8; nodes++)
		expect_no_failover(nodes, 0);
}

/* Their kernels have to be asked again soon, or their leases run out (K6). */
TEST(burst_while_agents_stand_still)
{
	for (unsigned int nodes = 1; nodes < 8; nodes++)
		for (unsigned int frozen = 1; frozen < 7; frozen++)
			expect_no_failover(nodes, frozen);
}

/* n1 stands still twice, each time for less than `stall_timeout`. In between the owner does. */
TEST(two_stalls_are_not_added_up)
{
	struct world *w = usual_world();

	w->frozen[1] = true;
	holds_for(w, 0, 3000 * MS);
	w->frozen[0] = true;
	holds_for(w, 0, 700 * MS);
	thaw(w, 1);
	holds_for(w, 0, 1000 * MS);
	w->frozen[1] = true;
	holds_for(w, 0, 500 * MS);
	thaw(w, 0);
	holds_for(w, 0, 3000 * MS);
	thaw(w, 1);
	holds_for(w, 0, USEC_PER_SEC);
	assert_int_equal(w->seen[EVENT_NODE_SILENT] + w->seen[EVENT_VIEW_ACCEPTED], 0);
	world_free(w);
}

/* One wake-up does for both, and the rate stays. */
TEST(members_beat_after_the_coordinator)
{
	struct world *w = usual_world();
	unsigned int before[3];

	memcpy(before, w->sent, sizeof before);
	for (int beats = 0; beats < 100; beats++) {
		for (unsigned int sent = w->sent[0]; w->sent[0] == sent;)
			run_until(w, 50, NULL);
		run_until(w, 2 * DELAY_US, NULL);
		assert_int_equal(w->sent[0] - before[0], w->sent[1] - before[1]);
		assert_int_equal(w->sent[0] - before[0], w->sent[2] - before[2]);
	}
	assert_int_equal(w->sent[0] - before[0], 100);
	/* without it each one goes on by itself */
	w->frozen[0] = true;
	run_until(w, 10 * 50 * MS, NULL);
	memcpy(before, w->sent, sizeof before);
	run_until(w, 100 * 50 * MS, NULL);
	assert_in_range(w->sent[1] - before[1], 85, 110);
	world_free(w);
}

/* Rule D9. Heartbeats take half of what the line carries, and for a moment it stands still. */
TEST(a_queue_drains)
{
	for (uint64_t us = 40 * MS; us <= 1000 * MS; us += 40 * MS) {
		struct world *w = world_at(us % (80 * MS) ? 25 * MS : 50 * MS);

		w->datagram_us = 1250;
		holds_for(w, 0, USEC_PER_SEC);
		w->line_free = ha_time_add(w->now, us);
		run_until(w, 10 * USEC_PER_SEC, NULL);
		assert_in_range(ha_time_since(w->line_free, w->now), 0, 50 * MS);
		memset(w->seen, 0, sizeof w->seen);
		run_until(w, USEC_PER_SEC, NULL);
		assert_true(leased(w, 0) && leased(w, 1) && leased(w, 2));
		assert_int_equal(w->seen[EVENT_LEASE_EXPIRED] + w->seen[EVENT_KERNEL_DOWN], 0);
		world_free(w);
	}
}

/* It is no queue: each beat asks the kernels, so that the loss of a few does no harm. */
TEST(a_long_line)
{
	struct world *w = world_at(25 * MS);

	w->line_us = 110 * MS;
	run_until(w, 30 * USEC_PER_SEC, NULL);
	memset(w->seen, 0, sizeof w->seen);
	for (int i = 0; i < PHASES; i++) {
		w->kernels->lose_probes[0][1] = true;
		run_until(w, 75 * MS, NULL);
		w->kernels->lose_probes[0][1] = false;
		run_until(w, 507 * MS, NULL);
	}
	assert_int_equal(w->seen[EVENT_KERNEL_DOWN], 0);
	world_free(w);
}
