/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Agents that are killed, and who goes on with their core (rule K16), in small stories. */
#include "tests/unit/core_stall.h"

#include <errno.h>

/* kill -9: its machine and what it started live on. */
static void kill_agent(struct world *w, uint8_t i)
{
	w->dead[i] = w->kernels->gone[i] = true;
	w->n_rest[i] = 0;
	w->budget[i] = -1;
	w->frozen[i] = false;
}

static int resume(struct world *w, uint8_t i)
{
	struct core_config config = w->config;
	int r;

	config.self = i;
	r = core_resume(w->core[i], &config, w->on_disk[i] ? &w->disk[i] : NULL);
	if (r < 0)
		return r;
	w->dead[i] = w->kernels->gone[i] = false;
	w->unwritten[i] = 0;
	memset(w->checks[i], 0, sizeof w->checks[i]);
	memset(w->unanswered[i], 0, sizeof w->unanswered[i]);
	return 0;
}

/* Whoever it is, for two seconds: the same view and life, and nothing is started or stopped. */
TEST(nobody_notices)
{
	for (uint8_t i = 0; i < 3; i++) {
		struct world *w = world_of(3, 0, 5 * USEC_PER_SEC);
		struct core_self_info before = self_of(w, i), after;
		uint8_t other = i == 0;

		kill_agent(w, i);
		for (int k = 0; k < 4000; k++) {
			run_until(w, 500, NULL);
			assert_true(w->running[0][0] && leased(w, 0));
		}
		assert_int_equal(peer(w, other, i).state, PEER_STALLED);
		assert_int_equal(resume(w, i), 0);
		for (int k = 0; k < 4000; k++) {
			run_until(w, 500, NULL);
			assert_true(w->running[0][0] && leased(w, 0));
		}
		after = self_of(w, i);
		assert_int_equal(after.incarnation, before.incarnation);
		assert_int_equal(after.view.epoch, before.view.epoch);
		assert_int_equal(peer(w, other, i).state, PEER_MEMBER);
		assert_int_equal(w->starts + w->n_stopped, 0);
		assert_int_equal(w->seen[EVENT_NODE_SILENT] + w->seen[EVENT_VIEW_INSTALLED] +
					 w->seen[EVENT_NODE_RESTARTED],
				 0);
		world_free(w);
	}
}

/* Nobody comes: it counts as failed when stall_timeout is over, and not before. */
TEST(nobody_comes)
{
	struct world *w = world_of(3, 0, USEC_PER_SEC);

	kill_agent(w, 0);
	assert_false(run_until(w, 900 * MS, on_1));
	assert_int_equal(w->seen[EVENT_NODE_SILENT], 0);
	assert_true(run_until(w, 300 * MS, on_1));
	assert_int_equal(w->seen[EVENT_NODE_STALL_EXPIRED], 2);
	assert_int_equal(resume(w, 0), 0); /* its agent finds no lease in the kernel and does not */
	run_until(w, 500 * MS, NULL);
	assert_false(w->running[0][0]);
	assert_true(on_1(w));
	world_free(w);
}

/* Whoever ended its lease is not waited for. */
TEST(an_end_without_a_lease)
{
	struct world *w = world_of(3, 0, 10 * USEC_PER_SEC);
	struct kernel_state *s = &w->kernels->node[0];

	kill_agent(w, 0);
	lease_set_word(s, lease_generation(s->word) + 1, 0, 0, 0);
	assert_true(run_until(w, 200 * MS, on_1));
	assert_int_equal(w->seen[EVENT_NODE_STALLED], 0);
	world_free(w);
}

/* What was being started is stopped first, and it is no failure of the resource. */
TEST(killed_during_a_start)
{
	struct world *w = world_of(3, 0, 5 * USEC_PER_SEC);
	struct core_event move = {.type = CORE_EVENT_REQUEST,
				  .request = {.kind = REQUEST_GROUP_MOVE, .target = 1}};

	w->slow_start[1] = 2;
	step(w, 0, &move);
	run_until(w, 200 * MS, NULL);
	assert_true(w->running[1][0]);
	assert_int_not_equal(w->unanswered[1][1], 0);
	kill_agent(w, 1);
	run_until(w, USEC_PER_SEC, NULL);
	w->slow_start[1] = 0;
	w->n_stopped = w->starts = 0;
	assert_int_equal(resume(w, 1), 0);
	run_until(w, 200 * MS, NULL);
	assert_int_equal(w->n_stopped, 1);
	assert_int_equal(w->stopped[0], 1);
	assert_int_equal(w->starts, 1);
	assert_true(on_1(w));
	assert_int_equal(w->seen[EVENT_GROUP_FAILED] + w->seen[EVENT_RESOURCE_START_FAILED], 0);
	world_free(w);
}

/* A write whose end nobody heard is made again, with a higher number. */
TEST(killed_during_a_write)
{
	struct world *w = world_of(3, 0, 5 * USEC_PER_SEC);
	struct core_event stop = {.type = CORE_EVENT_REQUEST,
				  .request = {.kind = REQUEST_GROUP_STOP, .target = NODE_NONE}};
	uint64_t generation;

	w->disk_slow[1] = true;
	step(w, 0, &stop);
	run_until(w, 100 * MS, NULL);
	generation = w->unwritten[1];
	assert_int_not_equal(generation, 0);
	assert_int_not_equal(w->last_answer, ANSWER_ACCEPTED);
	kill_agent(w, 1);
	run_until(w, 300 * MS, NULL);
	w->disk_slow[1] = false;
	assert_int_equal(resume(w, 1), 0);
	run_until(w, 100 * MS, NULL);
	assert_true(w->disk[1].generation > generation);
	world_free(w);
}

/* Before any action of the steps of two beats: what was left of a step is made up for. */
TEST(killed_within_a_step)
{
	for (int budget = 0; budget < 60; budget++) {
		struct world *w = world_of(3, 0, 5 * USEC_PER_SEC);
		struct core_event move = {.type = CORE_EVENT_REQUEST,
					  .request = {.kind = REQUEST_GROUP_MOVE, .target = 1}};
		uint8_t i = (uint8_t)(budget % 2);

		w->budget[i] = budget / 2;
		step(w, 2, &move);
		for (int k = 0; k < 100 && !w->frozen[i]; k++)
			run_until(w, MS, NULL);
		kill_agent(w, i);
		run_until(w, 500 * MS, NULL);
		assert_int_equal(resume(w, i), 0);
		assert_true(run_until(w, USEC_PER_SEC, on_1));
		assert_int_equal(w->seen[EVENT_NODE_SILENT], 0);
		world_free(w);
	}
}

TEST(who_does_not_go_on)
{
	struct world *w = world_of(3, 0, 5 * USEC_PER_SEC);
	struct core_config config = w->config;
	struct durable_state *disk = &w->disk[0], other = *disk;

	config.self = 0;
	kill_agent(w, 0);
	assert_int_equal(core_resume(w->core[0], &config, NULL), -ESTALE);
	other.incarnation++;
	assert_int_equal(core_resume(w->core[0], &config, &other), -ESTALE);
	other = *disk;
	other.epoch_reserve = 0;
	assert_int_equal(core_resume(w->core[0], &config, &other), -ESTALE);
	config.config_hash++;
	assert_int_equal(core_resume(w->core[0], &config, disk), -EINVAL);
	config.config_hash--;
	config.kernel = false;
	assert_int_equal(core_resume(w->core[0], &config, disk), -EINVAL);
	config.kernel = true;
	assert_int_equal(core_resume(w->core[0], &config, disk), 0);
	world_free(w);
}

/* Told to leave, and killed for taking too long: whoever starts it again wants it to take part. */
TEST(who_was_leaving)
{
	struct world *w = world_of(3, 0, 5 * USEC_PER_SEC);

	w->slow[0] = 3;
	step(w, 0, &(struct core_event){.type = CORE_EVENT_LEAVE});
	run_until(w, 100 * MS, NULL);
	kill_agent(w, 0);
	assert_int_equal(resume(w, 0), -ESHUTDOWN);
	world_free(w);
}

/* An order is carried out, whatever happens to the one who does so. */
TEST(an_order_to_leave_stands)
{
	struct world *w = world_of(3, 0, 5 * USEC_PER_SEC);

	w->slow[0] = 3;
	step(w, 1,
	     &(struct core_event){
		     .type = CORE_EVENT_REQUEST,
		     .request = {.kind = REQUEST_NODE_REBOOT, .target = 0, .token = 1}});
	run_until(w, 100 * MS, NULL);
	kill_agent(w, 0);
	assert_int_equal(resume(w, 0), 0);
	w->slow[0] = 0;
	run_until(w, 5 * USEC_PER_SEC, NULL);
	assert_int_equal(w->power[0], FINAL_REBOOT);
	world_free(w);
}

static uint8_t mode_of_0(const struct world *w)
{
	return self_of(w, 0).mode;
}

static bool has_stopped(const struct world *w)
{
	return mode_of_0(w) == NODE_MODE_STOPPED;
}

static bool takes_part(const struct world *w)
{
	return mode_of_0(w) == NODE_MODE_ONLINE && self_of(w, 0).lease_valid;
}

/* Maintenance goes on, though its agent was killed or replaced: until `server start` (O4). */
TEST(who_was_stopped_stays_so)
{
	struct world *w = world_of(3, 0, 5 * USEC_PER_SEC);

	assert_false(self_of(w, 0).told_off);
	request(w, 1, REQUEST_NODE_STOP, 0);
	assert_true(run_until(w, USEC_PER_SEC, has_stopped));
	for (int i = 0; i < 2; i++) {
		assert_true(self_of(w, 0).told_off);
		power_off(w, 0);
		boot(w, 0);
		step(w, 0, &(struct core_event){.type = CORE_EVENT_STAY_STOPPED});
		assert_false(run_until(w, 5 * USEC_PER_SEC, takes_part));
		assert_true(has_stopped(w) && on_1(w));
	}
	request(w, 1, REQUEST_NODE_START, 0);
	assert_true(run_until(w, 5 * USEC_PER_SEC, takes_part));
	assert_false(self_of(w, 0).told_off);
	world_free(w);
}

/* The order to start was accepted for the life that has just ended: it is not lost. */
TEST(started_between_two_lives)
{
	struct world *w = world_of(3, 0, 5 * USEC_PER_SEC);

	request(w, 1, REQUEST_NODE_STOP, 0);
	assert_true(run_until(w, USEC_PER_SEC, has_stopped));
	run_until(w, 100 * MS, NULL);
	power_off(w, 0);
	request(w, 1, REQUEST_NODE_START, 0);
	run_until(w, 200 * MS, NULL);
	boot(w, 0);
	step(w, 0, &(struct core_event){.type = CORE_EVENT_STAY_STOPPED});
	assert_true(run_until(w, 5 * USEC_PER_SEC, takes_part));
	world_free(w);
}

/* It may lie anywhere, and moves as it is. */
TEST(a_place_of_its_own)
{
	struct world *w = world_of(3, 0, 5 * USEC_PER_SEC);
	struct core *core = core_place(w->core[0], malloc(core_size()));

	w->core[0] = core;
	run_until(w, USEC_PER_SEC, NULL);
	assert_true(on_0(w));
	assert_int_equal(w->seen[EVENT_NODE_SILENT] + w->n_stopped, 0);
	world_free(w);
}
