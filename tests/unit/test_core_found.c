/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What runs though no agent has started it (rule G22). Resource 1 does; 0 is an address. */
#include "tests/unit/core_monitors.h"

#define LONG (10 * SECOND)

static void tell(struct world *w, uint8_t node, enum found_state found)
{
	step(w, node,
	     &(struct core_event){.type = CORE_EVENT_FOUND, .found = {1, (uint8_t)found, "why"}});
}

/* Each node looks, and finds it where `mask` says so. */
static struct world *world_with(node_mask mask)
{
	struct world *w = world_new(3, 0);

	for (uint8_t i = 0; i < 3; i++) {
		tell(w, i, FOUND_LOOKING);
		tell(w, i, node_mask_has(mask, i) ? FOUND_RUNNING : FOUND_NOTHING);
	}
	return w;
}

TEST(only_copy_goes_on)
{
	struct world *w = world_with(1 << 2);

	assert_int_equal(w->seen[EVENT_RESOURCE_FOUND], 1);
	run_until(w, LONG, NULL);
	assert_int_equal(owner(w), 2);
	assert_int_equal(w->n_stopped, 0);
	world_free(w);
}

/* As after a boot of all, with a unit that is enabled: the best node's goes on, the others' go, and
 * only then the group starts. */
TEST(everywhere)
{
	struct world *w = world_with(7);

	w->slow[2] = 1 << 1;
	run_until(w, SECOND / 2, NULL);
	assert_int_equal(w->n_stopped, 2);
	assert_int_equal(w->starts, 0);
	answer(w, 2, 1, true);
	run_until(w, LONG, NULL);
	assert_int_equal(owner(w), 0);
	assert_int_equal(w->n_stopped, 2);
	world_free(w);
}

TEST(nobody_is_given_it_before_all_have_looked)
{
	for (uint8_t last = 0; last < 2; last++) { /* 0: the coordinator itself */
		struct world *w = world_new(3, 0);

		tell(w, last, FOUND_LOOKING);
		run_until(w, LONG, NULL);
		assert_int_equal(w->starts, 0);
		tell(w, last, FOUND_NOTHING);
		run_until(w, SECOND, NULL);
		assert_int_equal(owner(w), 0);
		world_free(w);
	}
}

TEST(by_hand_on_a_standby)
{
	struct world *w = world_with(0);

	run_until(w, LONG, on_0);
	tell(w, 1, FOUND_RUNNING);
	run_until(w, SECOND, NULL);
	assert_int_equal(w->n_stopped, 1);
	assert_int_equal(w->last[EVENT_RESOURCE_OFFLINE].node, 1);
	assert_int_equal(owner(w), 0);
	/* in maintenance mode that is left alone */
	command(w, 0, REQUEST_CLUSTER_SUSPEND, NODE_NONE, 0);
	tell(w, 1, FOUND_RUNNING);
	run_until(w, SECOND, NULL);
	assert_int_equal(w->n_stopped, 1);
	command(w, 0, REQUEST_CLUSTER_RESUME, NODE_NONE, 0);
	run_until(w, SECOND, NULL);
	assert_int_equal(w->n_stopped, 2);
	world_free(w);
}

/* Rule G24: so is a floating IP that somebody has typed, also where the group never runs. */
TEST(address_by_hand)
{
	const struct core_event found = {.type = CORE_EVENT_FOUND,
					 .found = {0, FOUND_RUNNING, "10.0.0.100 is on eth0"}};
	struct world *w = world_new(3, 0);

	w->config.groups[0].n_nodes = 2;
	for (uint8_t i = 0; i < 3; i++)
		boot(w, i);
	run_until(w, LONG, on_0);
	for (uint8_t node = 1; node < 3; node++) {
		step(w, node, &found);
		run_until(w, SECOND, NULL);
		assert_int_equal(w->n_stopped, node);
		assert_int_equal(w->last[EVENT_RESOURCE_OFFLINE].node, node);
	}
	assert_int_equal(w->seen[EVENT_GROUP_OFFLINE], 0);
	assert_int_equal(owner(w), 0);
	world_free(w);
}

/* An order to stop outlives a boot; what somebody starts after it is his business. */
TEST(stopped_group)
{
	struct world *w = world_with(0);

	run_until(w, LONG, on_0);
	command(w, 0, REQUEST_GROUP_STOP, NODE_NONE, 0);
	run_until(w, SECOND, NULL);
	w->n_stopped = 0;
	tell(w, 1, FOUND_LOOKING); /* its unit has changed */
	tell(w, 1, FOUND_RUNNING);
	run_until(w, SECOND, NULL);
	assert_int_equal(w->n_stopped, 0);
	boot(w, 2);
	tell(w, 2, FOUND_LOOKING);
	tell(w, 2, FOUND_RUNNING);
	run_until(w, SECOND, NULL);
	assert_int_equal(w->n_stopped, 1);
	/* started again, it is where it runs */
	command(w, 0, REQUEST_GROUP_START, NODE_NONE, 0);
	run_until(w, SECOND, NULL);
	assert_int_equal(owner(w), 1);
	assert_int_equal(w->n_stopped, 1);
	world_free(w);
}

/* A database that began before its file system was mounted has the wrong data. */
TEST(too_early)
{
	struct world *w = world_new(3, 0);

	w->config.resources[0].address = false;
	for (uint8_t i = 0; i < 3; i++)
		boot(w, i);
	tell(w, 0, FOUND_RUNNING);
	run_until(w, LONG, NULL);
	assert_int_equal(owner(w), 0);
	assert_int_equal(w->n_stopped, 1);
	assert_int_equal(w->starts, 2);
	world_free(w);
}

/* Both ran: neither is stopped, however long the first one takes to be taken over. */
TEST(chain_goes_on)
{
	struct world *w = world_new(3, 0);
	struct core_event disk = {.type = CORE_EVENT_FOUND, .found = {0, FOUND_RUNNING, "why"}};

	w->config.resources[0].address = false;
	w->config.resources[0].start_timeout_us = 3600 * SECOND;
	for (uint8_t i = 0; i < 3; i++)
		boot(w, i);
	w->slow_start[0] = 1U << 0;
	step(w, 0, &disk);
	tell(w, 0, FOUND_RUNNING);
	run_until(w, LONG, NULL);
	assert_int_equal(w->starts, 1);
	w->slow_start[0] = 0;
	answer(w, 0, 0, true);
	run_until(w, LONG, NULL);
	assert_int_equal(owner(w), 0);
	assert_int_equal(w->n_stopped, 0);
	assert_int_equal(w->starts, 2);
	world_free(w);
}

/* All looks begin together, as with a new configuration, and the answers come in any order: also
 * where the coordinator has given the node the group before it heard that the node looks. */
TEST(answers_in_any_order)
{
	struct core_event disk = {.type = CORE_EVENT_FOUND, .found = {0, FOUND_LOOKING, "why"}};
	bool started = false;

	for (uint64_t phase = SECOND / 1000; !started; phase += SECOND / 1000) {
		struct world *w = world_new(3, 0);

		w->config.resources[0].address = false;
		w->config.groups[0].nodes[0] = 2;
		w->config.groups[0].nodes[2] = 0;
		for (uint8_t i = 0; i < 3; i++)
			boot(w, i);
		run_until(w, phase, NULL);
		started = w->starts > 0;
		disk.found.found = FOUND_LOOKING;
		if (!started) {
			step(w, 2, &disk);
			tell(w, 2, FOUND_LOOKING);
			tell(w, 2, FOUND_RUNNING);
			run_until(w, SECOND / 4, NULL);
			disk.found.found = FOUND_RUNNING;
			step(w, 2, &disk);
			run_until(w, LONG, NULL);
			assert_int_equal(owner(w), 2);
			assert_int_equal(w->n_stopped, 0);
			assert_int_equal(w->starts, 2);
		}
		world_free(w);
	}
}

/* Nor does anything else start while that is being stopped: it may still write by path. */
TEST(too_early_and_slow)
{
	struct world *w = world_new(3, 0);

	w->config.resources[0].address = false;
	w->config.resources[1].stop_timeout_us = 3600 * SECOND;
	for (uint8_t i = 0; i < 3; i++)
		boot(w, i);
	w->slow[0] = 1U << 1;
	tell(w, 0, FOUND_RUNNING);
	run_until(w, 120 * SECOND, NULL);
	assert_int_equal(w->n_stopped, 1);
	assert_int_equal(w->starts, 0);
	w->slow[0] = 0;
	answer(w, 0, 1, false); /* it is tried again, and not built upon */
	run_until(w, SECOND, NULL);
	assert_int_equal(w->starts, 0);
	run_until(w, 60 * SECOND, NULL);
	assert_int_equal(w->n_stopped, 2);
	assert_int_equal(owner(w), 0);
	world_free(w);
}

/* Without a quorum nobody knows where it belongs. */
TEST(alone)
{
	struct world *w = world_with(7);

	isolate(w, 1, true);
	run_until(w, LONG, NULL);
	assert_int_equal(owner(w), 0);
	assert_int_equal(w->n_stopped, 1);
	isolate(w, 1, false);
	run_until(w, LONG, NULL);
	assert_int_equal(w->n_stopped, 2);
	assert_int_equal(owner(w), 0);
	world_free(w);
}

/* ---- somebody else uses a disk of it (rule G30) ---- */

static struct core_group_info look_at(const struct world *w, uint8_t at)
{
	struct core_group_info info;

	core_group_info(w->core[at], 0, w->now, &info);
	return info;
}

/* It stays where it runs, goes nowhere else, and starts by itself when that is over. */
TEST(in_use_on_a_standby)
{
	struct world *w = world_with(0);

	run_until(w, LONG, on_0);
	tell(w, 1, FOUND_IN_USE);
	run_until(w, SECOND, NULL);
	assert_int_equal(owner(w), 0);
	assert_int_equal(w->n_stopped, 0);
	assert_int_equal(w->seen[EVENT_DISK_IN_USE], 1);
	assert_int_equal(look_at(w, 2).obstacle[1], OBSTACLE_IN_USE);
	command(w, 0, REQUEST_GROUP_MOVE, 2, 0);
	command(w, 0, REQUEST_GROUP_MOVE, NODE_NONE, 0);
	run_until(w, SECOND, NULL);
	assert_int_equal(owner(w), 0);
	assert_int_equal(w->n_stopped, 0);
	power_off(w, 0);
	run_until(w, LONG, NULL);
	assert_int_equal(owner(w), -1);
	assert_int_equal(look_at(w, 2).blocked, GROUP_BLOCK_IN_USE);
	tell(w, 1, FOUND_LOOKING); /* it counts until the answer */
	run_until(w, SECOND, NULL);
	assert_int_equal(owner(w), -1);
	tell(w, 1, FOUND_NOTHING);
	run_until(w, SECOND, NULL);
	assert_int_equal(owner(w), 1);
	assert_int_equal(w->seen[EVENT_DISK_FREE], 1);
	assert_int_equal(look_at(w, 2).obstacle[1], OBSTACLE_NONE);
	world_free(w);
}

/* Who told so, and is silent since, may go on to write: the end of its lease ends none of that. */
TEST(in_use_on_a_lost_node)
{
	struct world *w = world_new(5, 0);

	for (uint8_t i = 0; i < 5; i++)
		boot(w, i);
	run_until(w, LONG, on_0);
	tell(w, 1, FOUND_IN_USE);
	run_until(w, SECOND, NULL);
	isolate(w, 1, true);
	run_until(w, SECOND, NULL);
	power_off(w, 0);
	run_until(w, LONG, NULL);
	assert_int_equal(look_at(w, 2).may_run_on, 1);
	assert_int_equal(look_at(w, 2).current, NODE_NONE);
	isolate(w, 1, false);
	run_until(w, LONG, NULL);
	assert_int_equal(look_at(w, 2).current, NODE_NONE);
	tell(w, 1, FOUND_NOTHING);
	run_until(w, LONG, NULL);
	assert_int_not_equal(look_at(w, 2).current, NODE_NONE);
	world_free(w);
}
