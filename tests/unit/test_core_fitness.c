/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Nodes that are not fit for a group: monitors (G5) and obstacles (G16), in small stories. */
#include "tests/unit/core_groups.h"

static void add_monitor(struct world *w, bool critical, node_mask nodes)
{
	struct core_monitor_config *m = &w->config.monitors[w->config.n_monitors++];

	*m = (struct core_monitor_config){
		.nodes = nodes,
		.active_group = UINT16_MAX,
		.active_resource = UINT16_MAX,
		.recovery = RECOVER_NOTHING,
		.critical = critical,
	};
	(void)snprintf(m->name, NAME_SIZE, "m%u", w->config.n_monitors - 1);
}

static void verdict(struct world *w, uint8_t node, uint16_t monitor, enum monitor_status status)
{
	struct core_event e = {.type = CORE_EVENT_MONITOR};

	e.monitor.monitor = monitor;
	e.monitor.status = (uint8_t)status;
	step(w, node, &e);
	run_until(w, SECOND / 2, NULL);
}

TEST(unfit_node)
{
	struct world *w = two_groups(3, 1);

	add_monitor(w, true, 3);
	start_all(w);
	assert_int_equal(place(w, 0), 0);
	verdict(w, 1, 0, MONITOR_ERROR);
	assert_int_equal(command(w, REQUEST_GROUP_MOVE, 1, 0), ANSWER_UNFIT);
	assert_int_equal(command(w, REQUEST_GROUP_MOVE, NODE_NONE, 0), ANSWER_NO_TARGET);
	power_off(w, 0);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), -1);
	assert_int_equal(look(w, 0).blocked, GROUP_BLOCK_UNFIT);
	verdict(w, 1, 0, MONITOR_NORMAL);
	assert_int_equal(place(w, 0), 1);
	world_free(w);
}

/* ---- obstacles (rule G16) ---- */

static void obstacle(struct world *w, uint8_t node, enum group_obstacle what)
{
	struct core_event e = {
		.type = CORE_EVENT_OBSTACLE,
		.obstacle = {.group = 0, .obstacle = (uint8_t)what, .text = "no eth7"}};

	step(w, node, &e);
	run_until(w, SECOND / 2, NULL);
}

/* A node on which something is missing is no spare node, and that is known before it is one. */
TEST(something_is_missing)
{
	struct world *w = two_groups(4, 1);

	start_all(w);
	assert_int_equal(place(w, 0), 0);
	obstacle(w, 1, OBSTACLE_MISSING);
	assert_int_equal(look(w, 0).obstacle[1], OBSTACLE_MISSING);
	assert_int_equal(look(w, 1).obstacle[1], OBSTACLE_NONE);
	assert_string_equal(group_obstacle_to_string(OBSTACLE_MISSING), "missing");
	assert_int_equal(command(w, REQUEST_GROUP_MOVE, 1, 0), ANSWER_OBSTACLE);
	assert_int_equal(command(w, REQUEST_GROUP_MOVE, NODE_NONE, 0), ANSWER_ACCEPTED);
	assert_int_equal(place(w, 0), 2);
	assert_int_equal(command(w, REQUEST_GROUP_MOVE, 0, 0), ANSWER_ACCEPTED);
	power_off(w, 0);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), 2);
	assert_int_equal(place(w, 1), 1);
	world_free(w);
}

/* Rule G24: any node may have the address, also one where the group never runs. */
TEST(conflict_elsewhere)
{
	struct world *w = two_groups(3, 1);
	struct core_group_info info;

	w->config.groups[0].n_nodes = 2;
	start_all(w);
	obstacle(w, 2, OBSTACLE_CONFLICT);
	assert_int_equal(look(w, 0).obstacle[2], OBSTACLE_CONFLICT);
	core_group_info(w->core[2], 0, w->now, &info);
	assert_int_equal(info.obstacle[2], OBSTACLE_CONFLICT);
	assert_int_equal(place(w, 0), 0);
	world_free(w);
}

/* Rule G24: its address was somebody else's. The first node that finds it free takes it, long
 * before the next attempt (G20). */
TEST(failed_and_free)
{
	struct world *w = two_groups(3, 1);

	memset(w->fail_start, true, sizeof w->fail_start);
	start_all(w);
	run_until(w, SECOND, NULL);
	assert_int_equal(look(w, 0).failed_on & 3, 3);
	memset(w->fail_start, false, sizeof w->fail_start);
	obstacle(w, 1, OBSTACLE_NONE);
	assert_int_equal(place(w, 0), 1);
	world_free(w);
}

/* Where it is missing everywhere, the group waits, and starts as soon as it is there. */
TEST(missing_everywhere)
{
	struct world *w = two_groups(3, 1);

	start_all(w);
	obstacle(w, 1, OBSTACLE_MISSING);
	power_off(w, 0);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), -1);
	assert_int_equal(look(w, 0).blocked, GROUP_BLOCK_MISSING);
	assert_int_equal(look(w, 0).failed_on, 0);
	obstacle(w, 1, OBSTACLE_NONE);
	assert_int_equal(place(w, 0), 1);
	world_free(w);
}

/* Nobody reaches it any more: it goes where it is reached, and only then. */
TEST(no_link_leads_there)
{
	struct world *w = two_groups(3, 0);

	start_all(w);
	assert_int_equal(place(w, 0), 0);
	obstacle(w, 1, OBSTACLE_LINK);
	obstacle(w, 2, OBSTACLE_LINK);
	obstacle(w, 0, OBSTACLE_LINK); /* the switch of all of them */
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), 0);
	assert_int_equal(look(w, 0).intent.failovers, 0);
	obstacle(w, 2, OBSTACLE_NONE);
	assert_int_equal(place(w, 0), 2);
	assert_int_equal(place(w, 1), 0);
	assert_int_equal(look(w, 0).intent.cause, CAUSE_LINK);
	assert_int_equal(look(w, 0).failed_on, 0);
	assert_int_equal(look(w, 0).intent.failovers, 0);
	assert_int_equal(command(w, REQUEST_GROUP_MOVE, 0, 0), ANSWER_OBSTACLE);
	power_off(w, 2); /* better there than nowhere */
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), 0);
	world_free(w);
}

/* It comes back with the link, but ever more rarely to one that comes and goes. */
TEST(link_returns)
{
	struct world *w = two_groups(3, 0);

	w->config.groups[0].failback = true;
	w->config.groups[0].failover_limit = 1;
	start_all(w);
	for (int i = 0; i < 3; i++) {
		obstacle(w, 0, OBSTACLE_LINK);
		run_until(w, SECOND, NULL);
		assert_int_equal(place(w, 0), 1);
		obstacle(w, 0, OBSTACLE_NONE);
		run_until(w, SECOND, NULL);
		assert_int_equal(place(w, 0), i > 0);
		run_until(w, (unsigned int)i * 20 * SECOND, NULL);
		assert_int_equal(place(w, 0), 0);
	}
	world_free(w);
}

/* A link that is lost every five minutes: that is rare, and for ever. */
TEST(link_lost_now_and_then)
{
	struct world *w = two_groups(3, 0);
	int returns = 0;

	w->config.groups[0].failback = true;
	start_all(w);
	for (int i = 0; i < 10; i++) {
		obstacle(w, 0, OBSTACLE_LINK);
		run_until(w, SECOND, NULL);
		obstacle(w, 0, OBSTACLE_NONE);
		run_until(w, 300 * SECOND, NULL);
		returns += place(w, 0) == 0;
	}
	assert_in_range(returns, 1, 8);
	world_free(w);
}

/* Who may not be given to another node is not taken away. */
TEST(no_link_but_manual)
{
	struct world *w = two_groups(3, 0);

	w->config.groups[0].failover_manual = true;
	start_all(w);
	obstacle(w, 0, OBSTACLE_LINK);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), 0);
	obstacle(w, 0, OBSTACLE_LEASE); /* a risk, no reason to go */
	assert_int_equal(command(w, REQUEST_GROUP_MOVE, 1, 0), ANSWER_ACCEPTED);
	assert_int_equal(command(w, REQUEST_GROUP_MOVE, 0, 0), ANSWER_ACCEPTED);
	assert_int_equal(place(w, 0), 0);
	world_free(w);
}

TEST(node_with_an_error_comes_last)
{
	struct world *w = two_groups(3, 0);

	add_monitor(w, false, 7);
	w->config.groups[0].failback = true;
	start_all(w);
	verdict(w, 1, 0, MONITOR_ERROR);
	power_off(w, 0);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), 2);
	assert_int_equal(place(w, 1), 2);
	verdict(w, 2, 0, MONITOR_ERROR); /* what runs is left alone */
	assert_int_equal(place(w, 1), 2);
	verdict(w, 1, 0, MONITOR_NORMAL);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), 1); /* that of the failback attribute moves */
	assert_int_equal(place(w, 1), 2);
	power_off(w, 1);
	boot(w, 0);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), 0);
	world_free(w);
}

TEST(monitor_stops_a_resource)
{
	struct world *w = two_groups(3, 0);

	add_monitor(w, false, 7);
	w->config.monitors[0].recovery = RECOVER_RESOURCE;
	w->config.monitors[0].target = 1;
	w->config.monitors[0].final = FINAL_STOP_RESOURCE;
	start_all(w);
	verdict(w, 0, 0, MONITOR_ERROR);
	assert_true(w->running[0][0] && !w->running[0][1]);
	assert_int_equal(place(w, 0), 0);
	run_until(w, 5 * SECOND, NULL);
	assert_false(w->running[0][1]);
	/* until the next order, or start elsewhere */
	assert_int_equal(command(w, REQUEST_GROUP_MOVE, 1, 0), ANSWER_ACCEPTED);
	assert_true(w->running[1][0] && w->running[1][1]);
	world_free(w);
}

/* A failover by a monitor counts against the limit, and its cause is known everywhere (G10). */
TEST(monitor_fails_over)
{
	struct world *w = two_groups(3, 0);

	add_monitor(w, false, 7);
	w->config.monitors[0].recovery = RECOVER_GROUP;
	w->config.monitors[0].failovers = FAILOVERS_NODES;
	w->config.groups[0].failover_limit = 1;
	w->config.groups[0].failover_window_us = 100 * SECOND;
	start_all(w);
	verdict(w, 0, 0, MONITOR_ERROR);
	assert_int_equal(place(w, 0), 1);
	assert_int_equal(look(w, 0).intent.cause, CAUSE_MONITOR);
	assert_int_equal(look(w, 0).intent.failovers, 1);
	assert_int_equal(place(w, 1), 0);
	verdict(w, 1, 0, MONITOR_ERROR); /* what runs is not stopped to be blocked then */
	assert_int_equal(place(w, 0), 1);
	assert_int_equal(look(w, 0).intent.failovers, 1);
	world_free(w);
}
