/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Stories of rule X15 (docs/fencing.md): a node that has lost its power and is needed is switched
 * on, and one that is off for a reason is not.
 */
#include "tests/unit/core_fencing.h"

/* The group can run on node 0 alone; devices read each other node. */
static struct world *only_there(void)
{
	struct world *w = fence_config(3);

	w->config.fence_reboot = true;
	w->config.groups[0].n_nodes = 1;
	w->config.groups[0].nodes[0] = 0;
	fence_boot(w);
	return w;
}

TEST(has_no_power)
{
	struct world *w = only_there();

	power_off(w, 0);
	assert_true(run_until(w, 5 * USEC_PER_SEC, on_0));
	assert_int_equal(w->looks[0], 1);
	assert_int_equal(w->ons[0], 1);
	assert_int_equal(orders(w), 0); /* nobody was shot for it */
	assert_int_equal(w->seen[EVENT_NODE_NEEDED], 1);
	assert_int_equal(w->last[EVENT_NODE_NEEDED].node, 0);
	world_free(w);
}

/* Its power comes back after an hour. */
TEST(again_and_again)
{
	struct world *w = only_there();

	w->unable[1] = w->unable[2] = true;
	power_off(w, 0);
	run_until(w, 60 * USEC_PER_SEC, NULL);
	assert_in_range(w->looks[0], 10, 20); /* ever more slowly: 0.5 s, 1, 2, 4, 5, 5 ... */
	assert_int_equal(w->seen[EVENT_NODE_NEEDED], 1);
	w->unable[1] = w->unable[2] = false;
	assert_true(run_until(w, 6 * USEC_PER_SEC, on_0));
	world_free(w);
}

/* It is on, and silent: booting, hanging or cut off. Nothing is switched. */
TEST(is_on)
{
	struct world *w = only_there();

	w->frozen[0] = true;
	run_until(w, 5 * USEC_PER_SEC, NULL);
	assert_true(w->looks[0] > 1);
	assert_int_equal(w->ons[0] + orders(w), 0);
	world_free(w);
}

static void stays_off(struct world *w)
{
	run_until(w, 30 * USEC_PER_SEC, NULL);
	assert_true(w->dead[0]);
	assert_int_equal(w->ons[0], 0);
	world_free(w);
}

TEST(left)
{
	struct world *w = only_there();

	leave(w, 0);
	run_until(w, USEC_PER_SEC, NULL);
	assert_int_equal(w->looks[0], 0);
	stays_off(w);
}

/* `fence off` on either node, not only the one that decides. */
TEST(by_a_person)
{
	for (uint8_t by = 1; by <= 2; by++) {
		struct world *w = only_there();
		struct core_event e = {.type = CORE_EVENT_FENCED};

		e.fenced.incarnation = self(w, 0).incarnation;
		e.fenced.since = w->now;
		e.fenced.by_person = true;
		power_off(w, 0);
		step(w, by, &e); /* while its last beats still count */
		run_until(w, 10 * USEC_PER_SEC, NULL);
		assert_int_equal(w->looks[0], 0);
		boot(w, 0);
		assert_true(run_until(w, 5 * USEC_PER_SEC, on_0));
		power_off(w, 0); /* that order is history */
		assert_true(run_until(w, 5 * USEC_PER_SEC, on_0));
		world_free(w);
	}
}

TEST(maintenance)
{
	struct world *w = only_there();

	request(w, 1, REQUEST_CLUSTER_SUSPEND, NODE_NONE);
	run_until(w, USEC_PER_SEC, NULL);
	power_off(w, 0);
	stays_off(w);
}

TEST(left_to_a_person)
{
	struct world *w = fence_config(3); /* action = "off" */

	w->config.groups[0].n_nodes = 1;
	fence_boot(w);
	power_off(w, 0);
	stays_off(w);
}

/* Who could serve is asked first: an ordinary failover. */
TEST(is_not_needed)
{
	struct world *w = fence_world(3);

	power_off(w, 0);
	assert_true(run_until(w, 5 * USEC_PER_SEC, on_1));
	run_until(w, 5 * USEC_PER_SEC, NULL);
	assert_int_equal(w->looks[0] + w->seen[EVENT_NODE_NEEDED], 0);
	world_free(w);
}
