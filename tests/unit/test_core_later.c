/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The later order wins, also over a stop that hangs (rule G17). */
#include "tests/unit/core_monitors.h"

#define MINUTE (60 * SECOND)

/* Resource 1 does not answer when it is told to stop on node 0. */
static struct world *hanging(uint64_t limit_us)
{
	struct world *w = world_of_groups();

	for (uint16_t i = 0; i < 4; i++)
		w->config.resources[i].stop_timeout_us = limit_us;
	start_all(w);
	w->slow[0] = 1U << 1;
	w->n_stopped = 0;
	return w;
}

static uint8_t mode_of(const struct world *w, uint8_t node)
{
	struct core_self_info info;

	core_self_info(w->core[node], w->now, &info);
	return info.mode;
}

static uint64_t incarnation_of(const struct world *w, uint8_t node)
{
	struct core_self_info info;

	core_self_info(w->core[node], w->now, &info);
	return info.incarnation;
}

TEST(node)
{
	struct world *w = hanging(30 * MINUTE);
	uint64_t life = incarnation_of(w, 0);

	assert_int_equal(command(w, 1, REQUEST_NODE_SHUTDOWN, 0, 0), ANSWER_ACCEPTED);
	run_until(w, SECOND, NULL);
	assert_int_equal(mode_of(w, 0), NODE_MODE_STOPPING);
	assert_true(w->running[0][0] && w->running[1][2]); /* the other group has gone on */
	assert_int_equal(command(w, 1, REQUEST_NODE_START, 0, 0), ANSWER_ACCEPTED);
	assert_int_equal(mode_of(w, 0), NODE_MODE_ONLINE);
	assert_int_equal(incarnation_of(w, 0), life);
	assert_int_equal(w->seen[EVENT_NODE_STAYS], 1);
	assert_int_equal(look_group(w, 1, 0).intent.owner, 0);
	assert_int_equal(command(w, 1, REQUEST_NODE_START, 0, 0), ANSWER_NOTHING_TO_DO);
	answer(w, 0, 1, true); /* the stop works after all */
	run_until(w, SECOND, NULL);
	assert_int_equal(mode_of(w, 0), NODE_MODE_ONLINE);
	assert_true(w->running[0][0] && w->running[0][1]);
	assert_int_equal(w->power[0], FINAL_NONE);
	assert_int_equal(w->n_stopped, 3); /* of this group only the one that hung */
	/* and once more: to leave is the later order now */
	w->slow[0] = 0;
	assert_int_equal(command(w, 1, REQUEST_NODE_STOP, 0, 0), ANSWER_ACCEPTED);
	run_until(w, SECOND, NULL);
	assert_int_equal(mode_of(w, 0), NODE_MODE_STOPPED);
	world_free(w);
}

TEST(cluster)
{
	struct world *w = hanging(30 * MINUTE);

	assert_int_equal(command(w, 1, REQUEST_CLUSTER_STOP, NODE_NONE, 0), ANSWER_ACCEPTED);
	run_until(w, SECOND, NULL);
	assert_int_equal(mode_of(w, 0), NODE_MODE_STOPPING);
	assert_int_equal(command(w, 2, REQUEST_CLUSTER_START, NODE_NONE, 0), ANSWER_ACCEPTED);
	run_until(w, SECOND, NULL);
	for (uint8_t i = 0; i < 3; i++)
		assert_int_equal(mode_of(w, i), NODE_MODE_ONLINE);
	assert_true(w->running[0][2] || w->running[1][2] || w->running[2][2]);
	assert_int_equal(look_group(w, 1, 0).intent.owner, 0);
	world_free(w);
}

/* It is waited for until its time limit; then the program is ended. */
TEST(group)
{
	struct world *w = hanging(MINUTE);

	assert_int_equal(command(w, 1, REQUEST_GROUP_STOP, NODE_NONE, 0), ANSWER_ACCEPTED);
	assert_int_equal(command(w, 1, REQUEST_GROUP_START, NODE_NONE, 0), ANSWER_ACCEPTED);
	assert_int_equal(look_group(w, 1, 0).intent.owner, 0);
	w->starts = 0;
	run_until(w, MINUTE / 2, NULL);
	assert_int_equal(w->starts, 0);
	run_until(w, MINUTE / 2 + SECOND, NULL);
	assert_int_equal(look_group(w, 1, 0).state, GROUP_ONLINE);
	assert_int_equal(w->starts, 1);
	assert_int_equal(w->n_stopped, 1); /* nothing else was, nor that a second time */
	assert_true(w->running[0][0]);
	world_free(w);
}

/* A command that names another node, and one that has failed there, wait for the stop. */
TEST(not_back)
{
	struct world *w = hanging(30 * MINUTE);

	assert_int_equal(command(w, 1, REQUEST_GROUP_MOVE, 2, 0), ANSWER_ACCEPTED);
	run_until(w, 2 * MINUTE, NULL);
	assert_int_equal(look_group(w, 1, 0).intent.owner, NODE_NONE);
	answer(w, 0, 1, true);
	run_until(w, SECOND, NULL);
	assert_int_equal(owner(w), 2);
	world_free(w);
}

TEST(failed_stop)
{
	struct world *w = hanging(30 * MINUTE);

	w->slow[0] = 0;
	w->stuck[0] = 1U << 1;
	command(w, 1, REQUEST_GROUP_STOP, NODE_NONE, 0);
	assert_int_equal(look_group(w, 1, 0).state, GROUP_STOP_FAILED);
	assert_int_equal(command(w, 1, REQUEST_GROUP_START, NODE_NONE, 0), ANSWER_ACCEPTED);
	assert_int_equal(look_group(w, 1, 0).state, GROUP_ONLINE);
	/* elsewhere it is as much in the way as before (Q4) */
	command(w, 1, REQUEST_GROUP_MOVE, 2, 0);
	assert_int_equal(look_group(w, 1, 0).state, GROUP_STOP_FAILED);
	assert_false(w->running[2][0]);
	world_free(w);
}

/* Two nodes have not stopped it: nobody is given it back before one of them has. */
TEST(two_have_not_stopped)
{
	struct world *w = hanging(30 * MINUTE);

	w->slow[0] = 0;
	command(w, 0, REQUEST_GROUP_MOVE, 1, 0);
	w->stuck[0] = w->stuck[1] = 1U << 1;
	w->dead[1] = true; /* its agent alone */
	assert_true(run_until(w, SECOND, on_0));
	boot(w, 1);
	run_until(w, SECOND, NULL);
	command(w, 0, REQUEST_GROUP_STOP, NODE_NONE, 0);
	w->starts = 0;
	assert_int_equal(command(w, 0, REQUEST_GROUP_START, NODE_NONE, 0), ANSWER_ACCEPTED);
	run_until(w, SECOND, NULL);
	assert_int_equal(look_group(w, 0, 0).intent.owner, NODE_NONE);
	assert_int_equal(w->starts, 0);
	w->stuck[1] = 0;
	run_until(w, MINUTE, NULL);
	assert_int_equal(look_group(w, 0, 0).intent.owner, 0);
	assert_int_equal(look_group(w, 0, 0).state, GROUP_ONLINE);
	world_free(w);
}

TEST(resource)
{
	struct world *w = hanging(MINUTE);

	assert_int_equal(command(w, 1, REQUEST_RESOURCE_STOP, NODE_NONE, 1), ANSWER_ACCEPTED);
	assert_int_equal(command(w, 1, REQUEST_RESOURCE_START, NODE_NONE, 1), ANSWER_ACCEPTED);
	w->starts = 0;
	run_until(w, MINUTE + SECOND, NULL);
	assert_int_equal(look_group(w, 1, 0).state, GROUP_ONLINE);
	assert_int_equal(w->starts, 1);
	world_free(w);
}
