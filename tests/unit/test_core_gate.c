/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Monitors that say where groups may be (rule M8). */
#include "tests/unit/core_monitors.h"

/* Group 0 with a gate, and group 1 without; every node has been found well. */
static struct world *gated(bool failback, bool manual)
{
	struct world *w = world_of_groups();
	struct core_monitor_config *m = add_monitor(w);

	m->gate = true;
	m->gated = 0;
	w->config.groups[0].failback = failback;
	w->config.groups[0].failover_manual = manual;
	for (uint8_t i = 0; i < w->n; i++)
		boot(w, i);
	run_until(w, SECOND, NULL);
	return w;
}

static void say(struct world *w, const char *verdicts)
{
	for (uint8_t i = 0; i < w->n; i++)
		if (verdicts[i] != ' ')
			verdict(w, i, 0, verdicts[i] == 'n' ? MONITOR_NORMAL : MONITOR_ERROR);
	run_until(w, SECOND, NULL);
}

TEST(not_before_the_first_check)
{
	struct world *w = gated(false, false);

	assert_int_equal(owner(w), -1);
	assert_true(w->running[0][2]); /* the other group has no gate */
	assert_int_equal(look_group(w, 0, 0).blocked, GROUP_BLOCK_UNCHECKED);
	assert_int_equal(w->seen[EVENT_GROUP_BLOCKED], 0);
	say(w, "en ");
	assert_int_equal(owner(w), 1);
	world_free(w);
}

TEST(goes_and_comes_back)
{
	struct world *w = gated(true, false);

	say(w, "nnn");
	assert_int_equal(owner(w), 0);
	say(w, "e  ");
	assert_int_equal(owner(w), 1);
	assert_int_equal(look_group(w, 0, 0).intent.cause, CAUSE_GATE);
	/* it is not the group's fault: nothing is marked, nothing counted */
	assert_int_equal(look_group(w, 0, 0).intent.failovers, 0);
	assert_int_equal(look_group(w, 0, 0).failed_on, 0);
	assert_int_equal(command(w, 0, REQUEST_GROUP_MOVE, 0, 0), ANSWER_UNFIT);
	say(w, "n  ");
	assert_int_equal(owner(w), 0);
	assert_int_equal(look_group(w, 0, 0).intent.cause, CAUSE_FAILBACK);
	/* paused, it forbids nothing */
	say(w, "e  ");
	assert_int_equal(command(w, 1, REQUEST_MONITOR_SUSPEND, 0, 0), ANSWER_ACCEPTED);
	run_until(w, SECOND, NULL);
	assert_int_equal(owner(w), 0);
	world_free(w);
}

TEST(nowhere)
{
	struct world *w = gated(false, false);

	say(w, "nnn");
	say(w, "eee");
	assert_int_equal(owner(w), -1);
	assert_int_equal(look_group(w, 0, 0).blocked, GROUP_BLOCK_UNFIT);
	say(w, "  n");
	assert_int_equal(owner(w), 2);
	say(w, "n  ");
	assert_int_equal(owner(w), 2); /* failback is manual */
	world_free(w);
}

/* Nobody else is to have it by itself, so it waits for the node where it was. */
TEST(manual_failover)
{
	struct world *w = gated(false, true);

	say(w, "nnn");
	say(w, "e  ");
	assert_int_equal(owner(w), -1);
	assert_int_equal(look_group(w, 0, 0).blocked, GROUP_BLOCK_MANUAL);
	say(w, "n  ");
	assert_int_equal(owner(w), 0);
	say(w, "e  ");
	assert_int_equal(command(w, 1, REQUEST_GROUP_START, NODE_NONE, 0), ANSWER_ACCEPTED);
	run_until(w, SECOND, NULL);
	assert_int_equal(owner(w), 1);
	world_free(w);
}

/* Rule G8: a restart of the whole cluster is more than a failover. */
TEST(manual_and_restart_of_all)
{
	struct world *w = gated(false, true);

	say(w, "nnn");
	say(w, "e  ");
	assert_int_equal(owner(w), -1);
	for (uint8_t i = 0; i < w->n; i++)
		boot(w, i);
	run_until(w, SECOND / 2, NULL);
	say(w, "en ");
	run_until(w, SECOND, NULL);
	assert_int_equal(owner(w), 1);
	world_free(w);
}

/* Rule O1: while the cluster is suspended it stays where it is. */
TEST(suspended)
{
	struct world *w = gated(false, false);

	say(w, "nnn");
	command(w, 0, REQUEST_CLUSTER_SUSPEND, NODE_NONE, 0);
	say(w, "e  ");
	assert_int_equal(owner(w), 0);
	command(w, 0, REQUEST_CLUSTER_RESUME, NODE_NONE, 0);
	run_until(w, SECOND, NULL);
	assert_int_equal(owner(w), 1);
	world_free(w);
}

/* ---- a preference (rule M9) ---- */

/* Group 0 with two monitors that say where it is best. */
static struct world *preferring(bool failback, bool manual)
{
	struct world *w = world_of_groups();

	for (uint8_t i = 0; i < 2; i++) {
		struct core_monitor_config *m = add_monitor(w);

		m->gate = GATE_PREFER;
		m->gated = 0;
	}
	w->config.groups[0].failback = failback;
	w->config.groups[0].failover_manual = manual;
	w->config.groups[0].failover_limit = 3;
	w->config.groups[0].failover_window_us = 30 * SECOND;
	for (uint8_t i = 0; i < w->n; i++)
		boot(w, i);
	run_until(w, SECOND, NULL);
	return w;
}

/* How many of the two fail on each node. */
static void fail_on(struct world *w, const char *numbers)
{
	for (uint8_t i = 0; i < w->n; i++)
		for (uint16_t m = 0; m < 2; m++)
			verdict(w, i, m, numbers[i] - '0' > m ? MONITOR_ERROR : MONITOR_NORMAL);
	run_until(w, SECOND, NULL);
}

TEST(prefers_and_runs_in_any_case)
{
	struct world *w = preferring(false, false);

	assert_int_equal(owner(w), 0); /* before anything was checked */
	fail_on(w, "000");
	fail_on(w, "100");
	assert_int_equal(owner(w), 1);
	assert_int_equal(look_group(w, 0, 0).intent.cause, CAUSE_GATE);
	assert_int_equal(look_group(w, 0, 0).intent.failovers, 1);
	assert_true(w->running[0][2]); /* the other group does not care */
	fail_on(w, "111");	       /* nowhere better: it stays */
	assert_int_equal(owner(w), 1);
	assert_int_equal(look_group(w, 0, 0).intent.failovers, 1);
	fail_on(w, "221");
	assert_int_equal(owner(w), 2);
	fail_on(w, "222");
	assert_int_equal(owner(w), 2);
	world_free(w);
}

/* One that has not checked yet is neither a reason to go there nor to leave. */
TEST(prefers_what_is_known)
{
	struct world *w = preferring(false, false);

	for (uint16_t m = 0; m < 2; m++)
		verdict(w, 1, m, MONITOR_NORMAL);
	run_until(w, SECOND, NULL);
	assert_int_equal(owner(w), 0);
	verdict(w, 1, 0, MONITOR_ERROR);
	run_until(w, SECOND, NULL);
	verdict(w, 0, 1, MONITOR_NORMAL);
	verdict(w, 0, 0, MONITOR_ERROR);
	run_until(w, SECOND, NULL);
	assert_int_equal(owner(w), 0); /* node 2 has said nothing */
	verdict(w, 2, 0, MONITOR_NORMAL);
	verdict(w, 2, 1, MONITOR_NORMAL);
	run_until(w, SECOND, NULL);
	assert_int_equal(owner(w), 2);
	world_free(w);
}

/* Checks that come and go move it as often as its limit says, and then leave it in peace. */
TEST(prefers_no_more_at_the_limit)
{
	struct world *w = preferring(true, false);

	fail_on(w, "000");
	for (uint8_t i = 1; i < 3; i++) {
		fail_on(w, "100");
		assert_int_equal(owner(w), 1);
		assert_int_equal(look_group(w, 0, 0).intent.failovers, i);
		fail_on(w, "000");
		assert_int_equal(owner(w), i < 2 ? 0 : 1); /* back at once, or not for now */
	}
	fail_on(w, "010");
	assert_int_equal(owner(w), 0);
	fail_on(w, "100");
	assert_int_equal(owner(w), 0); /* that would be a fourth one */
	fail_on(w, "000");
	run_until(w, 31 * SECOND, NULL); /* well for long enough */
	assert_int_equal(look_group(w, 0, 0).intent.failovers, 0);
	fail_on(w, "100");
	assert_int_equal(owner(w), 1);
	world_free(w);
}

/* What fails here fails elsewhere too, a little later: it stays. */
TEST(prefers_after_a_while)
{
	struct world *w = world_of_groups();
	struct core_monitor_config *m = add_monitor(w);

	m->gate = GATE_PREFER;
	m->gated = 0;
	m->lag_us = 2 * SECOND;
	start_all(w);
	say(w, "nnn");
	say(w, "e  ");
	assert_int_equal(owner(w), 0);
	say(w, " ee");
	run_until(w, 5 * SECOND, NULL);
	assert_int_equal(owner(w), 0);
	assert_int_equal(look_group(w, 0, 0).intent.failovers, 0);
	say(w, "  n");
	assert_int_equal(owner(w), 0);
	run_until(w, 2 * SECOND, NULL);
	assert_int_equal(owner(w), 2);
	world_free(w);
}

TEST(prefers_by_command_only)
{
	struct world *w = preferring(false, true);

	fail_on(w, "000");
	fail_on(w, "100");
	assert_int_equal(owner(w), 0); /* failover is manual */
	assert_int_equal(command(w, 1, REQUEST_GROUP_MOVE, 1, 0), ANSWER_ACCEPTED);
	assert_int_equal(owner(w), 1);
	assert_int_equal(command(w, 1, REQUEST_GROUP_MOVE, 0, 0), ANSWER_UNFIT);
	world_free(w);
}

/* The node where it is best is lost: it runs where it is not so good. */
TEST(prefers_a_node_that_lives)
{
	struct world *w = preferring(false, false);

	fail_on(w, "012");
	power_off(w, 0);
	run_until(w, 5 * SECOND, NULL);
	assert_int_equal(owner(w), 1);
	world_free(w);
}
