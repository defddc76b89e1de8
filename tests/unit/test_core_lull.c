/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Agents that sleep while nothing happens (docs/kernel.md, rules K19 to K22), in small stories. */
#include "tests/unit/core_stall.h"

#define LULL_US (250 * MS)

/* A beat each 10 ms, timeout and lease of 30 ms; node 0 has the group. */
static struct world *world_with(uint8_t n, uint64_t lull_us)
{
	struct world *w = world_new(n, 0);

	w->config.lease_us = w->config.timeout_us;
	w->config.lull_us = lull_us;
	kernel_path(w, 5 * USEC_PER_SEC);
	assert_true(run_until(w, 5 * USEC_PER_SEC, on_0));
	run_until(w, USEC_PER_SEC, NULL);
	memset(w->seen, 0, sizeof w->seen);
	memset(w->sent, 0, sizeof w->sent);
	return w;
}

static node_mask sleepers(const struct world *w)
{
	node_mask mask = 0;

	for (uint8_t i = 0; i < w->n; i++)
		mask |= core_sleeps(w->core[i]) ? node_bit(i) : 0;
	return mask;
}

static unsigned int events(const struct world *w)
{
	unsigned int n = 0;

	for (size_t id = 0; id < sizeof w->seen / sizeof *w->seen; id++)
		n += w->seen[id];
	return n;
}

TEST(nothing_is_said)
{
	struct world *w = world_with(3, LULL_US);

	holds_for(w, 0, 2 * USEC_PER_SEC);
	assert_int_equal(sleepers(w), 6);
	assert_true(leased(w, 1) && leased(w, 2));
	for (uint8_t i = 0; i < 3; i++)
		assert_in_range(w->sent[i], 7, 8);
	assert_int_equal(events(w), 0);
	world_free(w);
}

TEST(pacers)
{
	static const node_mask asleep[] = {[2] = 2, [3] = 6, [4] = 12, [5] = 28, [9] = 0};

	for (uint8_t n = 2; n < 10; n = n == 5 ? 9 : n + 1) {
		struct world *w = world_with(n, LULL_US);

		assert_int_equal(sleepers(w), asleep[n]);
		world_free(w);
	}
}

TEST(the_owner_paces)
{
	struct world *w = world_with(3, LULL_US);

	request(w, 2, REQUEST_GROUP_MOVE, 1);
	assert_true(run_until(w, 10 * MS, on_1));
	run_until(w, USEC_PER_SEC, NULL);
	assert_int_equal(sleepers(w), 5);
	world_free(w);
}

static uint64_t failover_us(uint64_t lull_us, uint64_t phase_us)
{
	struct world *w = world_with(3, lull_us);
	ha_time cut;
	uint64_t us;

	run_until(w, phase_us, NULL);
	isolate(w, 0, true);
	cut = w->now;
	assert_true(run_until(w, USEC_PER_SEC, on_1));
	assert_int_equal(w->seen[EVENT_LEASE_EXPIRED], 1); /* of the owner alone */
	us = ha_time_since(w->now, cut);
	world_free(w);
	return us;
}

TEST(failover_is_as_fast)
{
	uint64_t asleep = 0, awake = 0;

	for (uint64_t phase = 0; phase < 10 * MS; phase += MS) {
		asleep += failover_us(LULL_US, phase);
		awake += failover_us(0, phase);
	}
	assert_in_range(asleep, 0, awake + 10 * MS); /* 1 ms each */
}

/* In each moment of a beat, also before it has read the answers to its probes. */
TEST(stalled_pacer_keeps_all)
{
	for (uint64_t phase = 0; phase < 10 * MS; phase += 190) {
		struct world *w = world_with(3, LULL_US);

		run_until(w, phase, NULL);
		w->frozen[0] = true;
		holds_for(w, 0, 100 * MS);
		assert_int_equal(peer(w, 1, 0).state, PEER_STALLED);
		assert_int_equal(w->seen[EVENT_NODE_SILENT] + w->seen[EVENT_LEASE_EXPIRED], 0);
		world_free(w);
	}
}

/* As on a busy host of virtual machines. Without K22 the sleepers lose their leases. */
TEST(all_stand_still)
{
	for (uint64_t phase = 0; phase < 10 * MS; phase += MS) {
		struct world *w = world_with(3, LULL_US);

		run_until(w, phase, NULL);
		w->now = ha_time_add(w->now, 18 * MS);
		holds_for(w, 0, 100 * MS);
		assert_int_equal(w->seen[EVENT_NODE_SILENT] + w->seen[EVENT_LEASE_EXPIRED], 0);
		world_free(w);
	}
}

/* For so long that leases end: nobody is taken for dead all the same. */
TEST(all_stand_still_for_longer)
{
	for (uint64_t us = 20 * MS; us < 60 * MS; us += 1500) {
		struct world *w = world_with(3, LULL_US);

		w->now = ha_time_add(w->now, us);
		step(w, 1, &(struct core_event){.type = CORE_EVENT_TICK}); /* before the pacer */
		run_until(w, 100 * MS, NULL);
		assert_int_equal(w->seen[EVENT_NODE_SILENT], 0);
		world_free(w);
	}
}

TEST(lost_sleeper_is_found_in_time)
{
	struct world *w = world_with(3, LULL_US);

	isolate(w, 2, true);
	holds_for(w, 0, 45 * MS);
	assert_int_equal(self_of(w, 0).view.members, 3);
	holds_for(w, 0, USEC_PER_SEC);
	assert_int_equal(sleepers(w), 0); /* while somebody is missing */
	world_free(w);
}

TEST(stalled_sleeper_has_all_its_time)
{
	struct world *w = world_with(3, LULL_US);

	run_until(w, 200 * MS, NULL);
	w->frozen[2] = true;
	assert_false(run_until(w, 5 * USEC_PER_SEC - 10 * MS, said_expired));
	assert_int_equal(peer(w, 0, 2).state, PEER_STALLED);
	assert_true(run_until(w, LULL_US + 100 * MS, said_expired));
	world_free(w);
}

TEST(cut_between_sleepers_is_found)
{
	struct world *w = world_with(3, LULL_US);

	w->cut[1][2] = w->cut[2][1] = true;
	holds_for(w, 0, LULL_US + 100 * MS);
	assert_true(w->seen[EVENT_NODE_SILENT] >= 2);
	world_free(w);
}

TEST(without_timers_all_stay_awake)
{
	struct world *w = world_with(3, LULL_US);

	w->kernels->no_timers[2] = true;
	run_until(w, 100 * MS, NULL);
	for (int i = 0; i < 200; i++) {
		holds_for(w, 0, 5 * MS);
		assert_int_equal(sleepers(w), 0);
	}
	assert_int_equal(events(w), 0);
	world_free(w);
}
