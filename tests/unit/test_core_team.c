/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Groups that share their node (rule G21). */
#include "tests/unit/core_monitors.h"

#define MINUTE (60 * SECOND)

/* Group 1 (resources 2 and 3) follows group 0 (0 and 1). */
static struct world *team(void)
{
	struct world *w = world_of_groups();
	struct core_group_config *g = w->config.groups;

	g[1].n_start_after = 1;
	g[1].start_same_node = true;
	g[1].start_wait_us = MINUTE;
	g[0].stop_wait_us = g[1].stop_wait_us = MINUTE;
	for (uint16_t i = 0; i < 4; i++)
		w->config.resources[i].stop_timeout_us = MINUTE;
	return w;
}

static struct world *started(void)
{
	struct world *w = team();

	start_all(w);
	w->n_stopped = 0;
	return w;
}

/* Where a group is online; -1: nowhere. */
static int place(const struct world *w, uint16_t group)
{
	struct core_self_info self;

	for (uint8_t i = 0; i < w->n; i++) {
		if (w->dead[i])
			continue;
		core_self_info(w->core[i], w->now, &self);
		if (!self.view.epoch || self.view.coordinator != i)
			continue;
		struct core_group_info info = look_group(w, i, group);
		return info.state == GROUP_ONLINE ? info.current : -1;
	}
	return -1;
}

static void assert_both(const struct world *w, int node)
{
	assert_int_equal(place(w, 0), node);
	assert_int_equal(place(w, 1), node);
}

/* Followers first: everything of group 1 before anything of group 0. */
static void assert_order(struct world *w)
{
	assert_int_equal(w->n_stopped, 4);
	assert_true(w->stopped[0] >= 2 && w->stopped[1] >= 2);
	assert_true(w->stopped[2] < 2 && w->stopped[3] < 2);
	w->n_stopped = 0;
}

TEST(moves)
{
	struct world *w = started();

	assert_both(w, 0);
	assert_int_equal(command(w, 1, REQUEST_GROUP_MOVE, 1, 0), ANSWER_ACCEPTED);
	run_until(w, SECOND, NULL);
	assert_both(w, 1);
	assert_order(w);
	/* the one that follows takes the other along */
	assert_int_equal(command(w, 1, REQUEST_GROUP_MOVE, 2, 1), ANSWER_ACCEPTED);
	run_until(w, SECOND, NULL);
	assert_both(w, 2);
	assert_order(w);
	assert_int_equal(command(w, 1, REQUEST_NODE_STOP, 2, 0), ANSWER_ACCEPTED);
	run_until(w, SECOND, NULL);
	assert_both(w, 0);
	assert_order(w);
	world_free(w);
}

/* A rule keeps the two apart: who runs is not moved from node to node for who cannot. */
TEST(kept_apart)
{
	struct world *w = team();

	w->config.n_exclusions = 1;
	w->config.exclusions[0] =
		(struct core_exclusion_config){.absolute = true, .groups = {1 << 0 | 1 << 1}};
	for (uint8_t i = 0; i < w->n; i++)
		boot(w, i);
	run_until(w, 5 * SECOND, NULL);
	assert_int_equal(place(w, 0), 0);
	assert_int_equal(place(w, 1), -1);
	assert_int_equal(w->n_stopped, 0);
	world_free(w);
}

/* A gate that fails wherever the follower runs moves the other one ever more rarely. */
TEST(gate_that_never_stays_well)
{
	struct world *w = team();
	struct core_monitor_config *m = add_monitor(w);
	unsigned int moves = 0;
	int at = 0;

	m->gate = true;
	m->gated = 1;
	for (uint8_t i = 0; i < w->n; i++)
		boot(w, i);
	for (unsigned int s = 0; s < 600; s++) {
		int now = place(w, 0);

		for (uint8_t i = 0; i < w->n; i++)
			verdict(w, i, 0, place(w, 1) == i ? MONITOR_ERROR : MONITOR_NORMAL);
		run_until(w, SECOND, NULL);
		moves += now >= 0 && now != at;
		at = now >= 0 ? now : at;
	}
	assert_in_range(moves, 1, 7);
	world_free(w);
}

TEST(failover_and_failback)
{
	struct world *w = team();

	w->config.groups[0].failback = true;
	start_all(w);
	w->dead[0] = true;
	memset(w->running[0], 0, sizeof w->running[0]);
	run_until(w, SECOND, NULL);
	assert_both(w, 1);
	w->n_stopped = 0;
	boot(w, 0);
	run_until(w, 2 * SECOND, NULL);
	assert_both(w, 0);
	assert_order(w);
	/* where a command has put one of them, all stay */
	command(w, 1, REQUEST_GROUP_MOVE, 1, 1);
	run_until(w, 3 * SECOND, NULL);
	assert_both(w, 1);
	world_free(w);
}

TEST(stop_and_start)
{
	struct world *w = started();

	assert_int_equal(command(w, 1, REQUEST_GROUP_STOP, NODE_NONE, 0), ANSWER_ACCEPTED);
	run_until(w, SECOND, NULL);
	assert_order(w);
	assert_int_equal(look_group(w, 1, 1).blocked, GROUP_BLOCK_WAIT);
	assert_int_equal(look_group(w, 1, 1).waits_for, 0);
	run_until(w, 3 * MINUTE, NULL); /* longer than the wait of a first start */
	assert_int_equal(command(w, 1, REQUEST_GROUP_START, 2, 0), ANSWER_ACCEPTED);
	run_until(w, SECOND, NULL);
	assert_both(w, 2);
	assert_int_equal(command(w, 1, REQUEST_GROUP_STOP, NODE_NONE, 1), ANSWER_ACCEPTED);
	assert_int_equal(place(w, 0), 2); /* it can be without */
	assert_int_equal(command(w, 1, REQUEST_GROUP_START, 0, 1), ANSWER_TOGETHER);
	assert_int_equal(command(w, 1, REQUEST_GROUP_START, NODE_NONE, 1), ANSWER_ACCEPTED);
	run_until(w, SECOND, NULL);
	assert_both(w, 2);
	world_free(w);
}

static void tell_ready(struct world *w, uint64_t hash)
{
	struct core_event e = {.type = CORE_EVENT_CONFIG_READY, .config_ready = {.hash = hash}};

	for (uint8_t i = 0; i < w->n; i++)
		step(w, i, &e);
	run_until(w, SECOND, NULL);
}

/* Rule C7: in the order of any other stop, and back to where they were. */
TEST(pause)
{
	struct world *w = started();

	command(w, 1, REQUEST_GROUP_MOVE, 1, 0);
	run_until(w, SECOND, NULL);
	assert_both(w, 1);
	w->n_stopped = 0;
	tell_ready(w, 0xbeef);
	assert_int_equal(command(w, 0, REQUEST_GROUP_PAUSE, NODE_NONE, 0), ANSWER_ACCEPTED);
	run_until(w, MINUTE, NULL);
	assert_order(w);
	assert_int_equal(look_group(w, 1, 0).blocked, GROUP_BLOCK_CHANGE);
	tell_ready(w, 0);
	assert_both(w, 1);
	/* given up while the stop of the one still waits for the other */
	w->stuck[1] = 1U << 3;
	tell_ready(w, 0xbeef);
	assert_int_equal(command(w, 0, REQUEST_GROUP_PAUSE, NODE_NONE, 0), ANSWER_ACCEPTED);
	run_until(w, SECOND, NULL);
	assert_true(w->running[1][0] && w->running[1][1]);
	w->stuck[1] = 0;
	tell_ready(w, 0);
	run_until(w, MINUTE, NULL);
	assert_both(w, 1);
	world_free(w);
}

TEST(follower_fails)
{
	struct world *w = started();

	w->broken[0] = w->broken[1] = 1U << 2;
	struct core_event e = {.type = CORE_EVENT_RESOURCE_LOST, .resource_lost.resource = 2};
	w->running[0][2] = false;
	step(w, 0, &e);
	run_until(w, 3 * SECOND, NULL);
	assert_both(w, 2); /* by way of 1 */
	/* now there is no other node: the one that is well stays */
	w->broken[2] = 1U << 2;
	w->running[2][2] = false;
	step(w, 2, &e);
	run_until(w, 3 * SECOND, NULL);
	assert_int_equal(place(w, 0), 2);
	assert_int_equal(place(w, 1), -1);
	assert_true(look_group(w, 1, 1).failed);
	/* it is tried again there, without harm to the other */
	w->n_stopped = 0;
	run_until(w, 2 * MINUTE, NULL);
	assert_int_equal(place(w, 0), 2);
	for (unsigned int i = 0; i < w->n_stopped && i < 64; i++)
		assert_true(w->stopped[i] >= 2);
	w->broken[2] = 0;
	run_until(w, 6 * MINUTE, NULL);
	assert_both(w, 2);
	world_free(w);
}

/* Group 0 can be on 1 and 2, group 1 on 0 and 2. */
TEST(common_node)
{
	struct world *w = team();
	struct core_group_config *g = w->config.groups;

	g[0].n_nodes = g[1].n_nodes = 2;
	g[0].nodes[0] = 1;
	g[0].nodes[1] = g[1].nodes[1] = 2;
	g[1].nodes[0] = 0;
	for (uint8_t i = 0; i < w->n; i++)
		boot(w, i);
	run_until(w, 2 * SECOND, NULL);
	assert_both(w, 2); /* although 0 prefers 1 */
	assert_int_equal(command(w, 1, REQUEST_GROUP_MOVE, 1, 0), ANSWER_TOGETHER);
	assert_int_equal(command(w, 1, REQUEST_GROUP_MOVE, NODE_NONE, 0), ANSWER_NO_TARGET);
	w->dead[2] = true;
	memset(w->running[2], 0, sizeof w->running[2]);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), 1); /* better one than none */
	assert_int_equal(place(w, 1), -1);
	boot(w, 2);
	run_until(w, 2 * SECOND, NULL);
	assert_both(w, 2);
	world_free(w);
}

TEST(can_do_without)
{
	struct world *w = team();

	w->config.groups[1].start_wait_continue = true;
	start_all(w);
	command(w, 1, REQUEST_GROUP_STOP, NODE_NONE, 0);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 1), 0);
	command(w, 1, REQUEST_GROUP_START, 1, 0);
	run_until(w, SECOND, NULL);
	assert_both(w, 1);
	world_free(w);
}

/* Rule G17: the follower does not stop, and need not any more. */
TEST(later_order)
{
	struct world *w = started();

	w->slow[0] = 1U << 2;
	assert_int_equal(command(w, 1, REQUEST_GROUP_STOP, NODE_NONE, 0), ANSWER_ACCEPTED);
	assert_int_equal(look_group(w, 1, 1).intent.owner, NODE_NONE);
	assert_int_equal(command(w, 1, REQUEST_GROUP_START, NODE_NONE, 0), ANSWER_ACCEPTED);
	assert_int_equal(place(w, 0), 0);
	assert_int_equal(look_group(w, 1, 1).intent.owner, 0);
	answer(w, 0, 2, true);
	run_until(w, SECOND, NULL);
	assert_both(w, 0);
	assert_int_equal(w->n_stopped, 2); /* nothing of the one that it follows */
	world_free(w);
}

/* ... nor go elsewhere: the one that is followed has not stopped yet, and stays. */
TEST(move_is_taken_back)
{
	struct world *w = started();

	w->slow[0] = 1U << 2;
	assert_int_equal(command(w, 1, REQUEST_GROUP_MOVE, 2, 0), ANSWER_ACCEPTED);
	assert_int_equal(place(w, 0), 0);
	assert_int_equal(command(w, 1, REQUEST_GROUP_MOVE, 0, 0), ANSWER_ACCEPTED);
	assert_int_equal(command(w, 1, REQUEST_GROUP_MOVE, 0, 0), ANSWER_NOTHING_TO_DO);
	answer(w, 0, 2, true);
	run_until(w, SECOND, NULL);
	assert_both(w, 0);
	assert_int_equal(w->n_stopped, 2);
	world_free(w);
}

/* The coordinator is lost while the follower stops. */
TEST(order_outlives_coordinator)
{
	struct world *w = started();

	command(w, 1, REQUEST_GROUP_MOVE, 1, 0);
	run_until(w, SECOND, NULL);
	assert_both(w, 1);
	w->slow[1] = 1U << 2;
	assert_int_equal(command(w, 1, REQUEST_GROUP_MOVE, 2, 0), ANSWER_ACCEPTED);
	assert_int_equal(look_group(w, 1, 0).waits_for, 1);
	assert_true(w->running[1][0]);
	w->dead[0] = true;
	run_until(w, SECOND, NULL);
	answer(w, 1, 2, true);
	run_until(w, SECOND, NULL);
	assert_both(w, 2);
	world_free(w);
}

/* ... or the node where they were to go: then they stay. */
TEST(target_is_lost)
{
	struct world *w = started();

	w->slow[0] = 1U << 2;
	assert_int_equal(command(w, 1, REQUEST_GROUP_MOVE, 2, 0), ANSWER_ACCEPTED);
	w->dead[2] = true;
	run_until(w, SECOND, NULL);
	answer(w, 0, 2, true);
	run_until(w, SECOND, NULL);
	assert_both(w, 0);
	world_free(w);
}

/* Group 2 (resource 3) follows 1, which follows 0. */
TEST(chain)
{
	struct world *w = team();
	struct core_config *c = &w->config;

	c->n_groups = 3;
	c->groups[2] = c->groups[1];
	(void)snprintf(c->groups[2].name, NAME_SIZE, "g2");
	c->groups[2].start_after[0] = 1;
	c->resources[3].group = 2;
	start_all(w);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 2), 0);
	w->n_stopped = 0;
	command(w, 1, REQUEST_GROUP_MOVE, 1, 1);
	run_until(w, SECOND, NULL);
	assert_both(w, 1);
	assert_int_equal(place(w, 2), 1);
	assert_int_equal(w->stopped[0], 3);
	assert_int_equal(w->stopped[1], 2);
	command(w, 1, REQUEST_GROUP_STOP, NODE_NONE, 0);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 2), -1);
	command(w, 1, REQUEST_GROUP_START, NODE_NONE, 0);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 2), place(w, 0));
	world_free(w);
}

/* Rule M8: it was well, so those who follow it stop before it. */
TEST(gate)
{
	struct world *w = team();

	add_monitor(w)->gate = true;
	for (uint8_t i = 0; i < w->n; i++)
		boot(w, i);
	run_until(w, SECOND / 2, NULL);
	for (uint8_t i = 0; i < w->n; i++)
		verdict(w, i, 0, MONITOR_NORMAL);
	run_until(w, 2 * SECOND, NULL);
	assert_both(w, 0);
	w->n_stopped = 0;
	verdict(w, 0, 0, MONITOR_ERROR);
	run_until(w, 2 * SECOND, NULL);
	assert_both(w, 1);
	assert_order(w);
	world_free(w);
}

/* What the one that follows needs is missing for longer than it would wait for the other. */
TEST(follower_misses_something)
{
	struct world *w = started();
	struct core_event e = {.type = CORE_EVENT_OBSTACLE, .obstacle = {.group = 1}};

	command(w, 1, REQUEST_GROUP_STOP, NODE_NONE, 1);
	e.obstacle.obstacle = OBSTACLE_MISSING;
	for (uint8_t i = 0; i < w->n; i++)
		step(w, i, &e);
	command(w, 1, REQUEST_GROUP_START, NODE_NONE, 1);
	run_until(w, 3 * MINUTE, NULL);
	assert_int_equal(place(w, 1), -1);
	assert_int_equal(look_group(w, 0, 1).blocked, GROUP_BLOCK_MISSING);
	e.obstacle.obstacle = OBSTACLE_NONE;
	for (uint8_t i = 0; i < w->n; i++)
		step(w, i, &e);
	run_until(w, 2 * SECOND, NULL);
	assert_both(w, 0);
	world_free(w);
}

/* The gate of the one that follows is shut for longer than it would wait for the other. */
TEST(gate_of_the_follower)
{
	struct world *w = team();
	struct core_monitor_config *m = add_monitor(w);

	m->gate = true;
	m->gated = 1;
	for (uint8_t i = 0; i < w->n; i++)
		boot(w, i);
	run_until(w, SECOND / 2, NULL);
	for (uint8_t i = 0; i < w->n; i++)
		verdict(w, i, 0, MONITOR_NORMAL);
	run_until(w, 2 * SECOND, NULL);
	assert_both(w, 0);
	for (uint8_t i = 0; i < w->n; i++)
		verdict(w, i, 0, MONITOR_ERROR);
	run_until(w, 3 * MINUTE, NULL);
	assert_int_equal(place(w, 0), 0);
	assert_int_equal(place(w, 1), -1);
	assert_int_equal(look_group(w, 0, 1).blocked, GROUP_BLOCK_UNFIT);
	for (uint8_t i = 0; i < w->n; i++)
		verdict(w, i, 0, MONITOR_NORMAL);
	run_until(w, 2 * SECOND, NULL);
	assert_both(w, 0);
	world_free(w);
}
