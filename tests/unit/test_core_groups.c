/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Single resources, groups that wait, orders to all (G12, G13, O1, O3), in small stories. */
#include "tests/unit/core_groups.h"

#include <errno.h>

/* ---- G12 ---- */

TEST(resource_stop_and_start)
{
	struct world *w = two_groups(3, 0);

	start_all(w);
	w->n_stopped = 0;
	assert_int_equal(command(w, REQUEST_RESOURCE_STOP, NODE_NONE, 0), ANSWER_ACCEPTED);
	assert_int_equal(w->n_stopped, 2); /* what depends on it goes first */
	assert_int_equal(w->stopped[0], 1);
	assert_int_equal(w->stopped[1], 0);
	assert_int_equal(look(w, 0).intent.stopped[0], 3);
	assert_int_equal(place(w, 0), 0); /* the group goes on with what is left: nothing */
	assert_int_equal(command(w, REQUEST_RESOURCE_STOP, NODE_NONE, 0), ANSWER_NOTHING_TO_DO);
	/* it stays so elsewhere */
	assert_int_equal(command(w, REQUEST_GROUP_MOVE, 1, 0), ANSWER_ACCEPTED);
	assert_int_equal(place(w, 0), 1);
	assert_false(w->running[1][0] || w->running[1][1]);
	/* what it depends on is started with it */
	assert_int_equal(command(w, REQUEST_RESOURCE_START, NODE_NONE, 1), ANSWER_ACCEPTED);
	assert_int_equal(place(w, 0), 1);
	assert_true(w->running[1][0] && w->running[1][1]);
	assert_int_equal(command(w, REQUEST_RESOURCE_START, NODE_NONE, 1), ANSWER_NOTHING_TO_DO);
	/* the one on top alone */
	assert_int_equal(command(w, REQUEST_RESOURCE_STOP, NODE_NONE, 1), ANSWER_ACCEPTED);
	assert_true(w->running[1][0] && !w->running[1][1]);
	assert_int_equal(start(w, 0), ANSWER_ACCEPTED); /* clears all, in place */
	assert_true(w->running[1][0] && w->running[1][1]);
	assert_int_equal(w->seen[EVENT_GROUP_FAILED], 0);
	assert_int_equal(command(w, REQUEST_RESOURCE_STOP, NODE_NONE, 4), ANSWER_BAD_TARGET);
	world_free(w);
}

TEST(resource_start_of_a_stopped_group)
{
	struct world *w = two_groups(3, 0);

	w->config.groups[0].autostart = false;
	start_all(w);
	assert_int_equal(look(w, 0).intent.wanted, WANTED_OFFLINE);
	assert_int_equal(command(w, REQUEST_RESOURCE_STOP, NODE_NONE, 0), ANSWER_NOTHING_TO_DO);
	assert_int_equal(command(w, REQUEST_RESOURCE_START, NODE_NONE, 0), ANSWER_ACCEPTED);
	assert_int_equal(place(w, 0), 0);
	assert_true(w->running[0][0] && !w->running[0][1]);
	assert_int_equal(start(w, 0), ANSWER_ACCEPTED);
	assert_true(w->running[0][0] && w->running[0][1]);
	world_free(w);
}

static uint64_t moved_from(struct world *w, uint8_t kind, uint8_t target)
{
	assert_int_equal(command(w, kind, target, 0), ANSWER_ACCEPTED);
	assert_int_equal(place(w, 0), target);
	assert_int_equal(w->last[EVENT_GROUP_PLACED].group, 0);
	return w->last[EVENT_GROUP_PLACED].arg[1];
}

/* Events name the node that had the group until then. */
TEST(placed_tells_from_where)
{
	struct world *w = two_groups(3, 0);

	start_all(w);
	assert_int_equal(moved_from(w, REQUEST_GROUP_MOVE, 1), 0);
	assert_int_equal(moved_from(w, REQUEST_GROUP_MOVE, 2), 1);
	assert_int_equal(moved_from(w, REQUEST_GROUP_MOVE, 0), 2);
	assert_int_equal(command(w, REQUEST_GROUP_STOP, NODE_NONE, 0), ANSWER_ACCEPTED);
	assert_int_equal(moved_from(w, REQUEST_GROUP_START, 1), NODE_NONE);
	world_free(w);
}

/* Rule G29: who has just had the address need not be asked again whether somebody else has it. */
TEST(handed_over)
{
	struct world *w = two_groups(3, 0);

	start_all(w);
	assert_false(w->proven[0]);
	(void)moved_from(w, REQUEST_GROUP_MOVE, 1);
	assert_true(w->proven[1]);
	(void)moved_from(w, REQUEST_GROUP_MOVE, 2);
	assert_true(w->proven[2]);
	assert_int_equal(command(w, REQUEST_RESOURCE_STOP, NODE_NONE, 1), ANSWER_ACCEPTED);
	assert_int_equal(command(w, REQUEST_RESOURCE_START, NODE_NONE, 1), ANSWER_ACCEPTED);
	assert_true(w->running[2][1]);
	assert_false(w->proven[2]);
	/* nobody was to have it: anybody may have taken it */
	assert_int_equal(command(w, REQUEST_GROUP_STOP, NODE_NONE, 0), ANSWER_ACCEPTED);
	(void)moved_from(w, REQUEST_GROUP_START, 1);
	assert_false(w->proven[1]);
	world_free(w);
}

/* It starts nowhere: that says nothing of other hosts, however often it is tried. */
TEST(not_handed_over)
{
	struct world *w = two_groups(3, 0);

	w->fail_start[0] = true;
	start_all(w);
	assert_int_equal(place(w, 0), 1);
	assert_false(w->proven[1]);
	world_free(w);
}

/* Bits on disk belong to names (rule P5). */
TEST(stopped_resources_by_name)
{
	struct world *w = two_groups(3, 0);
	struct core_config *c = &w->config;

	start_all(w);
	assert_int_equal(command(w, REQUEST_RESOURCE_STOP, NODE_NONE, 3), ANSWER_ACCEPTED);
	for (uint8_t i = 0; i < 3; i++)
		power_off(w, i);
	run_until(w, SECOND, NULL);
	/* the first group is gone, and the second one has one more below */
	c->n_groups = 1;
	c->groups[0] = c->groups[1];
	c->n_resources = 3;
	c->resources[0] = (struct core_resource_config){
		.name = "new", .start_timeout_us = SECOND, .stop_timeout_us = SECOND};
	c->resources[1] = c->resources[2];
	c->resources[2] = c->resources[3];
	c->resources[1].group = c->resources[2].group = 0;
	c->resources[2].deps[0] = 1;
	start_all(w);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), 0);
	assert_int_equal(look(w, 0).intent.stopped[0], 1U << 2);
	assert_true(w->running[0][0] && w->running[0][1] && !w->running[0][2]);
	world_free(w);
}

/* A stop that failed is never followed by a start elsewhere without a proof. */
TEST(resource_that_does_not_stop_blocks)
{
	struct world *w = two_groups(3, 0);
	struct core_event e = {.type = CORE_EVENT_FENCED};
	struct core_group_info info;

	start_all(w);
	w->stuck[0] = 1U << 1;
	assert_int_equal(command(w, REQUEST_RESOURCE_STOP, NODE_NONE, 1), ANSWER_ACCEPTED);
	assert_int_equal(state_of(w, 1, 0), RESOURCE_STOP_FAILED);
	assert_int_equal(place(w, 0), 0); /* the rest of it runs */
	assert_true(w->running[0][0]);
	isolate(w, 0, true);
	run_until(w, 2 * SECOND, NULL);
	assert_int_equal(owner(w), -1);
	core_group_info(w->core[1], 0, w->now, &info);
	assert_int_equal(info.may_run_on, 0);
	core_group_info(w->core[1], 1, w->now, &info);
	assert_int_equal(info.current, 1); /* the other group has its proof by lease */
	power_off(w, 0);
	e.fenced.node = 0;
	e.fenced.incarnation = life_of(w, 0);
	step(w, 1, &e);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), 1);
	world_free(w);
}

/* ---- G13 ---- */

static struct world *waiting(bool go_on)
{
	struct world *w = two_groups(3, 0);

	w->config.groups[0].autostart = false;
	w->config.groups[1].n_start_after = 1; /* group 0 */
	w->config.groups[1].start_wait_us = 10 * SECOND;
	w->config.groups[1].start_wait_continue = go_on;
	return w;
}

TEST(wait_for_another_group)
{
	struct world *w = waiting(false);

	start_all(w);
	assert_int_equal(look(w, 1).blocked, GROUP_BLOCK_WAIT);
	assert_int_equal(look(w, 1).waits_for, 0);
	assert_int_equal(w->seen[EVENT_GROUP_WAITING], 1);
	assert_int_equal(start(w, 0), ANSWER_ACCEPTED);
	assert_int_equal(place(w, 0), 0);
	assert_int_equal(place(w, 1), 0);
	assert_int_equal(look(w, 1).waits_for, UINT16_MAX);
	/* a failover waits too: the first one cannot start any more */
	w->broken[1] = w->broken[2] = 1;
	power_off(w, 0);
	run_until(w, 2 * SECOND, NULL);
	assert_int_equal(look(w, 1).blocked, GROUP_BLOCK_WAIT);
	world_free(w);
}

TEST(wait_cancelled)
{
	struct world *w = waiting(false);

	start_all(w);
	run_until(w, 11 * SECOND, NULL);
	assert_int_equal(look(w, 1).blocked, GROUP_BLOCK_WAIT_FAILED);
	assert_int_equal(look(w, 1).waits_for, 0);
	assert_int_equal(w->seen[EVENT_GROUP_WAIT_TIMEOUT], 1);
	start(w, 0);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 1), -1); /* only a command brings it back */
	assert_int_equal(look(w, 1).blocked, GROUP_BLOCK_WAIT_FAILED);
	assert_int_equal(start(w, 1), ANSWER_ACCEPTED);
	assert_int_equal(place(w, 1), 0);
	world_free(w);
}

TEST(wait_and_continue)
{
	struct world *w = waiting(true);

	start_all(w);
	run_until(w, 8 * SECOND, NULL);
	assert_int_equal(place(w, 1), -1);
	run_until(w, 3 * SECOND, NULL);
	assert_int_equal(place(w, 1), 0);
	assert_int_equal(w->seen[EVENT_GROUP_WAIT_TIMEOUT], 1);
	world_free(w);
}

TEST(wait_on_the_same_node)
{
	struct world *w = two_groups(3, 0);

	w->config.groups[0].n_nodes = 2; /* n1, n2 */
	w->config.groups[0].nodes[0] = 1;
	w->config.groups[0].nodes[1] = 2;
	w->config.groups[1].n_start_after = 1;
	w->config.groups[1].start_same_node = true;
	w->config.groups[1].start_wait_us = 100 * SECOND;
	start_all(w);
	assert_int_equal(place(w, 0), 1);
	assert_int_equal(place(w, 1), 1);
	power_off(w, 1);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), 2);
	assert_int_equal(place(w, 1), 2);
	world_free(w);
}

static struct world *stopping_after(uint8_t when, uint64_t seconds)
{
	struct world *w = two_groups(3, 0);

	w->config.groups[0].n_stop_after = 1; /* group 1 */
	w->config.groups[0].stop_after[0] = 1;
	w->config.groups[0].stop_wait_when = when;
	w->config.groups[0].stop_wait_us = seconds * SECOND;
	start_all(w);
	w->stuck[0] = 1U << 3; /* group 1 takes its time */
	return w;
}

TEST(stop_waits)
{
	struct world *w = stopping_after(STOP_WAIT_GROUP, 60);

	command(w, REQUEST_GROUP_STOP, NODE_NONE, 1);
	assert_int_equal(command(w, REQUEST_GROUP_STOP, NODE_NONE, 0), ANSWER_ACCEPTED);
	assert_int_equal(look(w, 0).intent.wanted, WANTED_OFFLINE);
	assert_int_equal(look(w, 0).waits_for, 1);
	assert_int_equal(place(w, 0), 0); /* it waits */
	w->stuck[0] = 0;
	run_until(w, 31 * SECOND, NULL); /* until the stop is tried again */
	assert_false(w->running[0][2] || w->running[0][3]);
	assert_false(w->running[0][0] || w->running[0][1]);
	world_free(w);
}

TEST(stop_waits_not_for_ever)
{
	struct world *w = stopping_after(STOP_WAIT_GROUP, 10);

	command(w, REQUEST_GROUP_STOP, NODE_NONE, 1);
	command(w, REQUEST_GROUP_STOP, NODE_NONE, 0);
	assert_int_equal(start(w, 0), ANSWER_ACCEPTED); /* a change of mind, in place */
	assert_int_equal(place(w, 0), 0);
	command(w, REQUEST_GROUP_STOP, NODE_NONE, 0);
	run_until(w, 8 * SECOND, NULL);
	assert_int_equal(place(w, 0), 0);
	run_until(w, 3 * SECOND, NULL);
	assert_false(w->running[0][0] || w->running[0][1]);
	assert_int_equal(w->seen[EVENT_GROUP_WAIT_TIMEOUT], 1);
	world_free(w);
}

TEST(stop_does_not_wait)
{
	struct world *w = stopping_after(STOP_WAIT_CLUSTER, 60);

	command(w, REQUEST_GROUP_STOP, NODE_NONE, 1);
	command(w, REQUEST_GROUP_STOP, NODE_NONE, 0); /* is not the occasion */
	assert_false(w->running[0][0] || w->running[0][1]);
	world_free(w);
	w = stopping_after(STOP_WAIT_GROUP, 60);
	command(w, REQUEST_GROUP_STOP, NODE_NONE, 1);
	command(w, REQUEST_GROUP_STOP, NODE_NONE, 0);
	assert_true(w->running[0][0]);
	isolate(w, 0, true);
	run_until(w, SECOND / 5, NULL); /* the end of a lease waits for nothing */
	assert_false(w->running[0][0] || w->running[0][1]);
	world_free(w);
}

TEST(node_stop_waits)
{
	struct world *w = stopping_after(STOP_WAIT_NODE, 60);

	command(w, REQUEST_NODE_STOP, 0, 0);
	assert_int_equal(place(w, 0), 0); /* is still there */
	w->stuck[0] = 0;
	run_until(w, 31 * SECOND, NULL);
	assert_int_equal(place(w, 0), 1);
	assert_int_equal(place(w, 1), 1);
	world_free(w);
}

/* ---- O1, O3 ---- */

/* Not the time since the group came here. */
TEST(time_of_a_restart)
{
	struct world *w = two_groups(3, 0);
	unsigned int before;

	start_all(w);
	run_until(w, 10 * SECOND, NULL);
	before = w->seen[EVENT_GROUP_ONLINE];
	lose(w, 0, 1);
	run_until(w, SECOND, NULL);
	assert_true(w->seen[EVENT_GROUP_ONLINE] > before);
	assert_true(w->last[EVENT_GROUP_ONLINE].arg[1] < SECOND);
	world_free(w);
}

TEST(suspended)
{
	struct world *w = two_groups(3, 0);

	w->config.resources[1].stop_final = FINAL_PANIC;
	w->config.groups[1].failback = true;
	start_all(w);
	assert_int_equal(command(w, REQUEST_CLUSTER_SUSPEND, NODE_NONE, 0), ANSWER_ACCEPTED);
	lose(w, 0, 1);
	run_until(w, 5 * SECOND, NULL);
	assert_int_equal(look(w, 0).current, 0); /* neither moved nor restarted */
	assert_true(w->running[0][0] && !w->running[0][1]);
	assert_int_equal(w->seen[EVENT_GROUP_FAILED], 0);
	assert_int_equal(start(w, 0), ANSWER_SUSPENDED);
	assert_int_equal(command(w, REQUEST_RESOURCE_START, NODE_NONE, 1), ANSWER_SUSPENDED);
	assert_int_equal(command(w, REQUEST_CLUSTER_RESUME, NODE_NONE, 0), ANSWER_ACCEPTED);
	run_until(w, SECOND, NULL);
	assert_true(w->running[0][1]); /* now it is started again, and then fails over */
	lose(w, 0, 1);
	assert_int_equal(place(w, 0), 1);
	command(w, REQUEST_CLUSTER_SUSPEND, NODE_NONE, 0);
	power_off(w, 0);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 1), -1);
	assert_int_equal(look(w, 1).blocked, GROUP_BLOCK_SUSPENDED);
	command(w, REQUEST_CLUSTER_RESUME, NODE_NONE, 0);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 1), 1);
	command(w, REQUEST_CLUSTER_SUSPEND, NODE_NONE, 0);
	boot(w, 0);
	run_until(w, 2 * SECOND, NULL);
	assert_int_equal(place(w, 1), 1); /* no failback either */
	/* safety is not suspended */
	w->stuck[1] = 1U << 1;
	isolate(w, 1, true);
	run_until(w, SECOND, NULL);
	assert_false(w->running[1][2] || w->running[1][3]);
	assert_int_equal(w->power[1], FINAL_NONE); /* but no final action */
	world_free(w);
}

/* The nodes that have nothing to stop do not take the lease away from the one that has. */
TEST(cluster_stop_in_good_order)
{
	struct world *w = two_groups(3, 0);

	for (uint16_t i = 0; i < 4; i++)
		w->config.resources[i].stop_timeout_us = 60 * SECOND;
	w->config.groups[0].n_stop_after = 1; /* group 1 */
	w->config.groups[0].stop_after[0] = 1;
	w->config.groups[0].stop_wait_when = STOP_WAIT_CLUSTER;
	w->config.groups[0].stop_wait_us = 60 * SECOND;
	start_all(w);
	w->slow[0] = 1U << 3;
	assert_int_equal(command(w, REQUEST_CLUSTER_STOP, NODE_NONE, 0), ANSWER_ACCEPTED);
	run_until(w, 3 * SECOND, NULL);
	assert_true(w->running[0][0] && w->running[0][1]); /* waits for the other group */
	assert_int_equal(w->seen[EVENT_AGENT_STOPPED], 0);
	assert_true(ha_time_before(w->now, w->lease[0]));
	w->slow[0] = 0;
	answer(w, 0, 3, true);
	run_until(w, SECOND, NULL);
	assert_false(w->running[0][0] || w->running[0][1] || w->running[0][2]);
	assert_int_equal(w->seen[EVENT_AGENT_STOPPED], 3);
	assert_int_equal(w->seen[EVENT_GROUP_PLACED], 2); /* nothing wandered */
	assert_int_equal(w->seen[EVENT_LEASE_EXPIRED], 0);
	world_free(w);
}

TEST(server_stop_does_not_wait_for_others)
{
	struct world *w = two_groups(3, 0);

	for (uint16_t i = 0; i < 4; i++)
		w->config.resources[i].stop_timeout_us = 60 * SECOND;
	start_all(w);
	w->slow[0] = 1U << 3;
	command(w, REQUEST_NODE_STOP, 0, 0);
	w->force = true;
	command(w, REQUEST_NODE_STOP, 2, 0); /* n1 alone is no quorum: it must wait */
	assert_int_equal(w->seen[EVENT_AGENT_STOPPED], 0);
	w->slow[0] = 0;
	answer(w, 0, 3, true);
	run_until(w, SECOND, NULL);
	assert_int_equal(w->seen[EVENT_AGENT_STOPPED], 2);
	world_free(w);
	w = two_groups(3, 0);
	start_all(w);
	command(w, REQUEST_NODE_STOP, 2, 0);
	assert_int_equal(w->seen[EVENT_AGENT_STOPPED], 1);
	assert_int_equal(place(w, 0), 0);
	world_free(w);
}

TEST(bad_configurations)
{
	struct world *w = two_groups(3, 0);
	struct core_config good = w->config, bad;
	struct core *core;

	bad = good;
	bad.groups[1].n_start_after = 1;
	bad.groups[1].start_after[0] = 2;
	assert_int_equal(core_new(&bad, NULL, NULL, w->now, &core), -EINVAL);
	bad = good;
	bad.groups[0].n_stop_after = GROUP_WAITS_MAX + 1;
	assert_int_equal(core_new(&bad, NULL, NULL, w->now, &core), -EINVAL);
	bad = good;
	bad.groups[0].nodes[1] = 3;
	assert_int_equal(core_new(&bad, NULL, NULL, w->now, &core), -EINVAL);
	bad = good;
	bad.n_exclusions = EXCLUSIONS_MAX + 1;
	assert_int_equal(core_new(&bad, NULL, NULL, w->now, &core), -EINVAL);
	bad = good;
	bad.resources[3].stop_final = FINAL_ACTION_COUNT_;
	assert_int_equal(core_new(&bad, NULL, NULL, w->now, &core), -EINVAL);
	assert_int_equal(core_new(&good, NULL, NULL, w->now, &core), 0);
	core_free(core);
	world_free(w);
}
