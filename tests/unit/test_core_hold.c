/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The hold on the quorum disk: what the simulator's schedules (--disk) do not look at. Services on
 * both nodes, a disk that fails at once, halves of which one node has no disk.
 */
#include "tests/unit/core_world.h"

#define HOLD_US 100000

static struct world *start(uint8_t n)
{
	struct world *w = world_new(n, 0);

	w->config.disk_timeout_us = HOLD_US;
	w->config.interval_us = 5000;
	for (uint8_t i = 0; i < n; i++)
		boot(w, i);
	return w;
}

static void part(struct world *w, node_mask half, bool cut)
{
	for (uint8_t i = 0; i < w->n; i++)
		for (uint8_t k = 0; k < w->n; k++)
			if (node_mask_has(half, i) != node_mask_has(half, k))
				w->cut[i][k] = cut;
}

static bool both_run(const struct world *w)
{
	return w->running[0][0] && w->running[1][1];
}

/* Rule B10a: the half that does not go first has services, too; they outlive the other one. */
TEST(both_serve)
{
	struct world *w = world_new(2, 0);
	struct core_config *c = &w->config;

	c->disk_timeout_us = HOLD_US;
	c->interval_us = 5000;
	c->groups[1] = c->groups[0];
	(void)snprintf(c->groups[1].name, NAME_SIZE, "g1");
	c->groups[1].nodes[0] = 1;
	c->groups[1].nodes[1] = 0;
	c->n_groups = 2;
	c->resources[1] = c->resources[0];
	c->resources[1].group = 1;
	for (uint8_t i = 0; i < 2; i++)
		boot(w, i);
	assert_true(run_until(w, 2000000, both_run));
	run_until(w, 300000, NULL);
	power_off(w, 0);
	for (unsigned int ms = 0; ms < 500; ms++) {
		run_until(w, 1000, NULL);
		assert_true(w->running[1][1] && leased(w, 1));
	}
	assert_true(w->running[1][0]);
	world_free(w);
}

/* It is asked again when the next round is due, whatever this node waits for. */
TEST(fails_at_once)
{
	struct world *w = start(2);
	uint32_t before;

	assert_true(run_until(w, 2000000, on_0));
	run_until(w, 300000, NULL);
	w->round_us = 1;
	w->disk_cut[0] = w->disk_cut[1] = true;
	part(w, 1, true);
	before = w->round[0].action.disk.round;
	run_until(w, 1000000, NULL);
	assert_int_equal(owner(w), -1);
	assert_true(w->round[0].action.disk.round - before <= 1000000 / (HOLD_US / 5) + 5);
	world_free(w);
}

/* Rule B10: each member of a half needs the hold; who cannot have it gives up what it runs, to the
 * other one of its half. */
TEST(half_without_disk)
{
	struct world *w = start(4);

	assert_true(run_until(w, 2000000, on_0));
	run_until(w, 300000, NULL);
	w->disk_cut[0] = true;
	run_until(w, 300000, NULL);
	assert_int_equal(owner(w), 0);
	part(w, 3, true);
	run_until(w, 1000000, NULL);
	assert_int_equal(owner(w), 1);
	part(w, 3, false);
	run_until(w, 1000000, NULL);
	assert_true(owner(w) >= 0);
	world_free(w);
}

/* Rule B13: who runs nothing is in nobody's way, and is not made to restart. */
TEST(idle_is_spared)
{
	struct world *w = start(2);
	struct core_self_info self;

	assert_true(run_until(w, 2000000, on_0));
	part(w, 1, true);
	run_until(w, 300000, NULL);
	core_self_info(w->core[1], w->now, &self);
	assert_false(self.lease_valid);
	w->order[1] = (struct disk_order){.incarnation = self.incarnation, .by = 0};
	run_until(w, 300000, NULL);
	assert_int_equal(w->seen[EVENT_DISK_ORDER], 0);
	assert_int_equal(w->power[1], FINAL_NONE);
	world_free(w);
}
