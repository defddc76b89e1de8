/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Where groups go when their node or they themselves fail (G8 to G11, G20), in small stories. */
#include "tests/unit/core_groups.h"

/* ---- G8 ---- */

TEST(manual_failover)
{
	struct world *w = two_groups(3, 0);

	w->config.groups[0].failover_manual = true;
	start_all(w);
	assert_int_equal(place(w, 0), 0);
	assert_int_equal(place(w, 1), 0);
	power_off(w, 0);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 1), 1);
	assert_int_equal(place(w, 0), -1);
	assert_int_equal(look(w, 0).blocked, GROUP_BLOCK_MANUAL);
	assert_int_equal(w->seen[EVENT_GROUP_BLOCKED], 1);
	boot(w, 0);
	run_until(w, SECOND, NULL); /* nor when its old node is back */
	assert_int_equal(look(w, 0).blocked, GROUP_BLOCK_MANUAL);
	assert_int_equal(start(w, 0), ANSWER_ACCEPTED);
	assert_int_equal(place(w, 0), 0);
	assert_int_equal(look(w, 0).blocked, GROUP_BLOCK_NONE);
	/* leaving in good order is no failure */
	command(w, REQUEST_NODE_STOP, 0, 0);
	assert_int_equal(place(w, 0), 1);
	world_free(w);
}

TEST(manual_failover_after_a_failure)
{
	struct world *w = two_groups(3, 0);

	w->config.groups[0].failover_manual = true;
	start_all(w);
	lose(w, 0, 1);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), -1);
	assert_int_equal(look(w, 0).blocked, GROUP_BLOCK_MANUAL);
	/* a restart of the whole cluster places it */
	for (uint8_t i = 0; i < 3; i++)
		power_off(w, i);
	run_until(w, SECOND, NULL);
	start_all(w);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), 0);
	world_free(w);
}

/* ---- G9 ---- */

TEST(failback)
{
	struct world *w = two_groups(3, 0);

	w->config.groups[0].failback = true;
	start_all(w);
	power_off(w, 0);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), 1);
	boot(w, 0);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), 0);
	assert_int_equal(look(w, 0).intent.cause, CAUSE_FAILBACK);
	assert_int_equal(place(w, 1), 1); /* has not asked for it */
	/* where a command has put it, it stays */
	assert_int_equal(command(w, REQUEST_GROUP_MOVE, 2, 0), ANSWER_ACCEPTED);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), 2);
	power_off(w, 2);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), 0);
	world_free(w);
}

TEST(failback_keeps_away_from_a_failure)
{
	struct world *w = two_groups(3, 0);
	unsigned int starts;

	w->config.groups[0].failback = true;
	w->config.groups[0].failover_limit = 2;
	w->config.groups[0].failover_window_us = 10 * SECOND;
	w->config.failure_expiry_us = 6 * SECOND;
	w->broken[0] = 1U << 1;
	start_all(w);
	assert_int_equal(place(w, 0), 1);
	starts = w->starts;
	run_until(w, 2 * SECOND, NULL);
	assert_int_equal(place(w, 0), 1);
	assert_int_equal(w->starts, starts); /* it does not bounce */
	run_until(w, 5 * SECOND, NULL);	     /* the mark is gone, but not yet the failover */
	assert_int_equal(look(w, 0).failed_on, 0);
	assert_int_equal(w->starts, starts);
	run_until(w, 4 * SECOND, NULL); /* both are forgotten: it is tried once */
	assert_int_equal(place(w, 0), 1);
	assert_int_equal(w->starts, starts + 4);
	run_until(w, 30 * SECOND, NULL); /* and that does not wear out the limit */
	assert_int_equal(place(w, 0), 1);
	world_free(w);
}

/* What is online is not taken away while it could not be given: an absent node lacks its proof. */
TEST(failback_waits_for_proofs)
{
	struct world *w = two_groups(4, 0);
	struct core_event e = {.type = CORE_EVENT_FENCED};

	w->config.takeover = TAKEOVER_FENCE;
	w->config.groups[0].failback = true;
	w->config.nodes[1].votes = 3;
	start_all(w);
	command(w, REQUEST_NODE_STOP, 0, 0);
	assert_int_equal(place(w, 0), 1);
	power_off(w, 3);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), 1);
	command(w, REQUEST_NODE_START, 0, 0);
	run_until(w, 3 * SECOND, NULL);
	assert_int_equal(w->last_answer, ANSWER_ACCEPTED);
	assert_int_equal(place(w, 0), 1);
	e.fenced.node = 3;
	e.fenced.incarnation = life_of(w, 3);
	step(w, 0, &e);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), 0);
	world_free(w);
}

/* ---- G10 ---- */

TEST(failover_limit)
{
	struct world *w = two_groups(3, 0);

	w->config.groups[0].failover_limit = 1;
	w->config.groups[0].failover_window_us = 3 * SECOND;
	start_all(w);
	lose(w, 0, 1);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), 1);
	assert_int_equal(look(w, 0).intent.failovers, 1);
	lose(w, 1, 1);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), -1);
	assert_int_equal(look(w, 0).blocked, GROUP_BLOCK_LIMIT);
	assert_int_equal(w->seen[EVENT_GROUP_FAILOVER_LIMIT], 1);
	assert_int_equal(w->seen[EVENT_GROUP_RETRY_WAIT], 1);
	assert_in_range(look(w, 0).retry_us, 8 * SECOND, 10 * SECOND);
	run_until(w, 7 * SECOND, NULL);
	assert_int_equal(look(w, 0).blocked, GROUP_BLOCK_LIMIT);
	assert_int_equal(start(w, 0), ANSWER_ACCEPTED);
	assert_int_equal(place(w, 0), 0);
	assert_int_equal(look(w, 0).intent.failovers, 0);
	world_free(w);
}

TEST(failover_limit_window)
{
	struct world *w = two_groups(3, 0);

	w->config.groups[0].failover_limit = 1;
	w->config.groups[0].failover_window_us = 10 * SECOND;
	start_all(w);
	lose(w, 0, 1);
	run_until(w, 12 * SECOND, NULL);
	assert_int_equal(look(w, 0).intent.failovers, 0);
	assert_int_equal(place(w, 0), 1);
	power_off(w, 1); /* is not the group's fault */
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), 2);
	assert_int_equal(look(w, 0).intent.failovers, 0);
	world_free(w);
}

/* ---- G20 ---- */

/* Nothing starts anywhere: tried again by itself, ever more slowly, until the cause is gone. */
TEST(tried_again)
{
	struct world *w = two_groups(3, 0);
	uint64_t before, after;

	for (int i = 0; i < 3; i++)
		w->broken[i] = 1U << 1;
	start_all(w);
	run_until(w, SECOND, NULL);
	assert_true(look(w, 0).failed);
	assert_int_equal(w->seen[EVENT_GROUP_RETRY_WAIT], 1);
	before = w->seen[EVENT_RESOURCE_START_FAILED];
	run_until(w, look(w, 0).retry_us - SECOND / 2, NULL);
	assert_int_equal(w->seen[EVENT_RESOURCE_START_FAILED], before);
	run_until(w, 2 * SECOND, NULL); /* a round through all nodes */
	after = w->seen[EVENT_RESOURCE_START_FAILED];
	assert_in_range(after, before + 3, before + 4);
	assert_int_equal(w->last[EVENT_GROUP_RETRY_WAIT].arg[0], 20 * SECOND);
	run_until(w, look(w, 0).retry_us - SECOND / 2, NULL);
	assert_int_equal(w->seen[EVENT_RESOURCE_START_FAILED], after);
	for (int i = 0; i < 3; i++)
		w->broken[i] = 0;
	run_until(w, 3 * SECOND, NULL);
	assert_true(place(w, 0) >= 0 && !look(w, 0).failed);
	assert_int_equal(look(w, 0).retry_us, 0);
	world_free(w);
}

/* It starts well, and ends a second later: neither at full speed through all nodes nor given up. */
TEST(ends_soon_after_each_start)
{
	struct world *w = two_groups(3, 0);
	unsigned int minutes[4], starts;

	start_all(w);
	for (int m = 0; m < 4; m++) {
		starts = w->starts;
		for (int s = 0; s < 60; s++) {
			int at = place(w, 0);

			if (at >= 0)
				lose(w, (uint8_t)at, 1);
			run_until(w, SECOND, NULL);
		}
		minutes[m] = w->starts - starts;
	}
	assert_in_range(minutes[0], 6, 60);
	assert_true(minutes[3] < minutes[0] / 2);
	run_until(w, 300 * SECOND, NULL); /* well again: it counts from the start */
	assert_true(place(w, 0) >= 0);
	for (int s = 0; s < 10 && !look(w, 0).retry_us; s++) {
		if (place(w, 0) >= 0)
			lose(w, (uint8_t)place(w, 0), 1);
		run_until(w, SECOND, NULL);
	}
	assert_int_equal(w->last[EVENT_GROUP_RETRY_WAIT].arg[0], 10 * SECOND);
	world_free(w);
}

/* ---- G11 ---- */

static struct world *excluded(bool absolute, uint8_t n, uint8_t witnesses)
{
	struct world *w = two_groups(n, witnesses);

	w->config.n_exclusions = 1;
	w->config.exclusions[0].absolute = absolute;
	w->config.exclusions[0].groups[0] = 3;
	start_all(w);
	return w;
}

TEST(absolute_exclusion)
{
	struct world *w = excluded(true, 3, 1); /* two nodes and a witness */

	assert_int_equal(place(w, 0), 0);
	assert_int_equal(place(w, 1), 1);
	assert_int_equal(command(w, REQUEST_GROUP_MOVE, 0, 1), ANSWER_EXCLUDED);
	assert_int_equal(command(w, REQUEST_GROUP_MOVE, NODE_NONE, 1), ANSWER_NO_TARGET);
	power_off(w, 1);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), 0);
	assert_int_equal(place(w, 1), -1);
	assert_int_equal(look(w, 1).blocked, GROUP_BLOCK_EXCLUDED);
	assert_int_equal(w->seen[EVENT_GROUP_BLOCKED], 1);
	command(w, REQUEST_GROUP_STOP, NODE_NONE, 0);
	assert_int_equal(place(w, 1), 0); /* the place is free */
	assert_int_equal(start(w, 0), ANSWER_ACCEPTED);
	assert_int_equal(place(w, 0), -1);
	assert_int_equal(look(w, 0).blocked, GROUP_BLOCK_EXCLUDED);
	boot(w, 1);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), 1);
	assert_int_equal(place(w, 1), 0);
	world_free(w);
}

TEST(absolute_exclusion_of_what_does_not_stop)
{
	struct world *w = excluded(true, 3, 0);

	w->stuck[0] = 1U << 0;
	command(w, REQUEST_GROUP_STOP, NODE_NONE, 0); /* may be running on n0 still */
	assert_int_equal(look(w, 0).state, GROUP_STOP_FAILED);
	assert_int_equal(command(w, REQUEST_GROUP_MOVE, 0, 1), ANSWER_EXCLUDED);
	power_off(w, 1);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 1), 2);
	world_free(w);
}

TEST(normal_exclusion)
{
	struct world *w = excluded(false, 3, 1);

	assert_int_equal(place(w, 0), 0);
	assert_int_equal(place(w, 1), 1);
	power_off(w, 1);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), 0);
	assert_int_equal(place(w, 1), 0); /* rather together than not at all */
	world_free(w);
}
