/* SPDX-License-Identifier: GPL-3.0-or-later */
/* When nothing else helps: final actions (G14, G15, F1, F2), in small stories. */
#include "tests/unit/core_groups.h"

TEST(final_none)
{
	struct world *w = two_groups(3, 0);

	w->config.resources[1].failovers = 0;
	w->config.resources[1].start_retries = 2;
	w->broken[0] = 1U << 1;
	start_all(w);
	assert_true(w->running[0][0]); /* as far as it came */
	assert_int_equal(place(w, 0), -1);
	assert_true(look(w, 0).failed);
	assert_int_equal(look(w, 0).failed_on, 1);
	assert_int_equal(look(w, 0).current, 0);
	assert_int_equal(w->seen[EVENT_RESOURCE_START_FAILED], 3);
	assert_int_equal(w->seen[EVENT_FINAL_ACTION], 1);
	run_until(w, 5 * SECOND, NULL);
	assert_int_equal(w->seen[EVENT_RESOURCE_START_FAILED], 3);
	/* repaired: an order tries it again where it is */
	w->broken[0] = 0;
	w->n_stopped = 0;
	assert_int_equal(start(w, 0), ANSWER_ACCEPTED);
	assert_int_equal(place(w, 0), 0);
	assert_false(look(w, 0).failed);
	assert_int_equal(w->n_stopped, 1); /* only what had failed */
	world_free(w);
}

TEST(final_none_until_a_node_comes)
{
	struct world *w = two_groups(3, 1);

	w->broken[0] = 1U << 1;
	start_all(w);
	assert_int_equal(place(w, 0), 1);
	w->broken[1] = 1U << 1;
	power_off(w, 0);
	run_until(w, SECOND, NULL);
	lose(w, 1, 1);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), -1);
	assert_true(w->running[1][0]); /* nobody else: it stays as it is */
	w->broken[0] = 0;
	boot(w, 0);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), 0);
	world_free(w);
}

TEST(final_after_failovers)
{
	struct world *w = two_groups(3, 0);

	w->config.resources[1].failovers = 1;
	w->broken[0] = w->broken[1] = 1U << 1;
	start_all(w);
	assert_int_equal(place(w, 0), -1); /* n0, n1, and no further */
	assert_true(look(w, 0).failed);
	assert_int_equal(look(w, 0).current, 1);
	assert_int_equal(look(w, 0).failed_on, 3);
	world_free(w);
}

TEST(final_continue)
{
	struct world *w = two_groups(3, 0);

	w->config.resources[0].failovers = 0;
	w->config.resources[0].start_final = FINAL_CONTINUE;
	w->broken[0] = 1U << 0;
	start_all(w);
	assert_true(!w->running[0][0] && w->running[0][1]);
	assert_int_equal(place(w, 0), 0); /* as if it ran */
	assert_int_equal(state_of(w, 0, 0), RESOURCE_START_FAILED);
	assert_int_equal(command(w, REQUEST_GROUP_MOVE, 1, 0), ANSWER_ACCEPTED);
	assert_int_equal(place(w, 0), 1);
	assert_true(w->running[1][0] && w->running[1][1]);
	world_free(w);
}

TEST(final_stop_group)
{
	struct world *w = two_groups(3, 0);

	w->config.resources[1].failovers = 0;
	w->config.resources[1].start_final = FINAL_STOP_GROUP;
	w->broken[1] = 1U << 1;
	start_all(w);
	assert_int_equal(place(w, 0), 0);
	power_off(w, 0);
	run_until(w, SECOND, NULL);
	assert_int_equal(owner(w), -1);
	assert_false(w->running[1][0]);
	assert_int_equal(look(w, 0).blocked, GROUP_BLOCK_HALTED);
	assert_int_equal(look(w, 0).intent.owner, 1);
	power_off(w, 1); /* what nobody is to have does not come up elsewhere */
	boot(w, 0);
	run_until(w, 2 * SECOND, NULL);
	assert_int_equal(place(w, 0), -1);
	assert_int_equal(look(w, 0).blocked, GROUP_BLOCK_HALTED);
	assert_int_equal(start(w, 0), ANSWER_ACCEPTED);
	assert_int_equal(place(w, 0), 0);
	world_free(w);
}

/* ---- G15, F1, F2 ---- */

TEST(stop_retries)
{
	struct world *w = two_groups(3, 0);

	w->config.resources[1].stop_retries = 2;
	start_all(w);
	w->misses[0] = 2;
	assert_int_equal(command(w, REQUEST_GROUP_MOVE, 1, 0), ANSWER_ACCEPTED);
	assert_int_equal(place(w, 0), 1);
	assert_int_equal(w->seen[EVENT_RESOURCE_STOP_FAILED], 2);
	assert_int_equal(w->seen[EVENT_RESOURCE_RETRY], 2);
	w->misses[1] = 3;
	command(w, REQUEST_GROUP_MOVE, 0, 0);
	assert_int_equal(place(w, 0), -1);
	assert_int_equal(state_of(w, 1, 1), RESOURCE_STOP_FAILED);
	run_until(w, 31 * SECOND, NULL); /* and again after a while */
	assert_int_equal(place(w, 0), 0);
	world_free(w);
}

TEST(stop_failure_shuts_down)
{
	struct world *w = two_groups(3, 0);
	struct core_peer_info info;

	w->config.resources[1].stop_final = FINAL_SHUTDOWN;
	start_all(w);
	w->stuck[0] = 1U << 1;
	command(w, REQUEST_GROUP_MOVE, 1, 0);
	assert_int_equal(w->seen[EVENT_FINAL_ACTION], 1);
	assert_int_equal(w->power[0], FINAL_SHUTDOWN);
	assert_int_equal(place(w, 1), 1); /* in good order: the other group was moved before */
	assert_int_equal(place(w, 0), -1);
	core_peer_info(w->core[1], 0, w->now, &info);
	assert_int_equal(info.mode, NODE_MODE_STOPPING); /* "stopped" would be a lie */
	isolate(w, 0, true);
	w->dead[0] = true;
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), -1); /* no proof yet, by Q4 */
	assert_int_equal(look(w, 0).may_run_on, 0);
	world_free(w);
}

TEST(start_failure_stops_the_service)
{
	struct world *w = two_groups(3, 0);
	struct core_peer_info info;

	w->config.resources[1].failovers = 0;
	w->config.resources[1].start_final = FINAL_STOP_SERVICE;
	start_all(w);
	w->broken[0] = 1U << 1;
	lose(w, 0, 1);
	run_until(w, SECOND, NULL);
	assert_int_equal(place(w, 0), 1);
	assert_int_equal(place(w, 1), 1);
	assert_int_equal(w->power[0], FINAL_NONE);
	core_peer_info(w->core[1], 0, w->now, &info);
	assert_int_equal(info.state, PEER_LEFT);
	w->broken[0] = 0;
	command(w, REQUEST_NODE_START, 0, 0);
	run_until(w, SECOND, NULL);
	core_peer_info(w->core[1], 0, w->now, &info);
	assert_int_equal(info.state, PEER_MEMBER);
	assert_int_equal(info.mode, NODE_MODE_ONLINE);
	world_free(w);
}

TEST(reboot_after_a_good_stop)
{
	struct world *w = two_groups(3, 0);

	w->config.resources[1].failovers = 0;
	w->config.resources[1].start_final = FINAL_REBOOT;
	start_all(w);
	w->broken[0] = 1U << 1;
	lose(w, 0, 1);
	run_until(w, SECOND, NULL);
	assert_int_equal(w->power[0], FINAL_REBOOT);
	assert_false(w->running[0][0] || w->running[0][2]);
	assert_int_equal(place(w, 0), 1);
	assert_int_equal(w->seen[EVENT_NODE_SILENT], 0);
	world_free(w);
}

TEST(strong_action_at_once)
{
	struct world *w = two_groups(3, 0);

	w->config.resources[1].stop_final = FINAL_PANIC;
	start_all(w);
	w->stuck[0] = 1U << 1;
	command(w, REQUEST_GROUP_STOP, NODE_NONE, 0);
	assert_int_equal(w->power[0], FINAL_PANIC);
	assert_int_equal(place(w, 1), 0); /* nothing else was done in its place */
	w->power[0] = FINAL_NONE;
	run_until(w, 31 * SECOND, NULL);	   /* tried again, and failed again */
	assert_int_equal(w->power[0], FINAL_NONE); /* once for each attempt */
	start(w, 0);
	assert_int_equal(w->power[0], FINAL_PANIC);
	world_free(w);
}

TEST(final_action_suppressed)
{
	static const bool alone[] = {false, true};

	for (unsigned int i = 0; i < 2; i++) {
		struct world *w = two_groups(3, 2); /* only one hosts */

		w->config.resources[1].stop_final = FINAL_SHUTDOWN;
		w->config.resources[1].final_alone = alone[i];
		start_all(w);
		w->stuck[0] = 1U << 1;
		command(w, REQUEST_GROUP_STOP, NODE_NONE, 0);
		run_until(w, SECOND, NULL);
		assert_int_equal(w->power[0], alone[i] ? FINAL_SHUTDOWN : FINAL_NONE);
		assert_int_equal(w->seen[EVENT_FINAL_SUPPRESSED], alone[i] ? 0 : 1);
		assert_int_equal(w->running[0][2], !alone[i]); /* the other group goes on */
		world_free(w);
	}
}

/* The other node is well, but would be no quorum. */
TEST(final_action_of_half_a_cluster)
{
	struct world *w = two_groups(2, 0);

	w->config.resources[1].stop_final = FINAL_REBOOT;
	start_all(w);
	w->stuck[0] = 1U << 1;
	command(w, REQUEST_GROUP_STOP, NODE_NONE, 0);
	assert_int_equal(w->power[0], FINAL_NONE);
	assert_int_equal(w->seen[EVENT_FINAL_SUPPRESSED], 1);
	assert_int_equal(place(w, 1), 0);
	world_free(w);
}

TEST(stop_failure_continues)
{
	struct world *w = two_groups(3, 0);

	w->config.resources[1].stop_final = FINAL_CONTINUE;
	start_all(w);
	w->stuck[0] = 1U << 1;
	command(w, REQUEST_GROUP_MOVE, 1, 0);
	assert_false(w->running[0][0]); /* what is below is stopped all the same */
	assert_int_equal(state_of(w, 1, 0), RESOURCE_STOP_FAILED);
	assert_int_equal(place(w, 0), -1); /* but nobody else has it */
	world_free(w);
}
