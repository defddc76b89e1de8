/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Groups that have stopped for another configuration (rule C7), in small stories. */
#include "tests/unit/core_world.h"

#define SECOND	 1000000ULL
#define HASH_NEW 0xbeefULL

static void tell(struct world *w, uint8_t node, uint64_t hash, bool given_up)
{
	struct core_event e = {.type = CORE_EVENT_CONFIG_READY};

	e.config_ready.hash = hash;
	e.config_ready.given_up = given_up;
	step(w, node, &e);
}

static void tell_all(struct world *w, uint64_t hash, bool given_up)
{
	for (uint8_t i = 0; i < w->n; i++)
		if (!w->dead[i])
			tell(w, i, hash, given_up);
	run_until(w, SECOND / 10, NULL);
}

static uint8_t command(struct world *w, uint8_t at, uint8_t kind, uint8_t target)
{
	request(w, at, kind, target);
	run_until(w, SECOND / 2, NULL);
	return w->last_answer;
}

static uint8_t agree(struct world *w, uint8_t at)
{
	struct core_event e = {.type = CORE_EVENT_REQUEST};

	e.request.kind = REQUEST_CONFIG;
	e.request.target = NODE_NONE;
	e.request.value = HASH_NEW;
	w->last_answer = ANSWER_NONE;
	step(w, at, &e);
	run_until(w, SECOND / 10, NULL);
	return w->last_answer;
}

static void take(struct world *w, uint8_t node)
{
	struct core_config mine = w->config;
	struct core *c;

	mine.self = node;
	mine.config_hash = HASH_NEW;
	assert_int_equal(core_reconfigure(w->core[node], &mine, &c), 0);
	core_free(w->core[node]);
	w->core[node] = c;
}

static struct core_group_info look(const struct world *w, uint8_t by)
{
	struct core_group_info info;

	core_group_info(w->core[by], 0, w->now, &info);
	return info;
}

/* The group runs on n1, not on the first of its list, where a command or a failure has put it. */
static struct world *started(uint8_t n, bool failback)
{
	struct world *w = world_new(n, 0);

	w->config.groups[0].failback = failback;
	for (uint8_t i = 0; i < n; i++)
		boot(w, i);
	run_until(w, 2 * SECOND, NULL);
	assert_int_equal(command(w, 0, REQUEST_GROUP_MOVE, 1), ANSWER_ACCEPTED);
	assert_int_equal(owner(w), 1);
	return w;
}

/* ... and has stopped for a configuration, by an order given to n0. */
static struct world *paused(uint8_t n, bool failback)
{
	struct world *w = started(n, failback);

	tell_all(w, HASH_NEW, false);
	assert_int_equal(command(w, 0, REQUEST_GROUP_PAUSE, NODE_NONE), ANSWER_ACCEPTED);
	run_until(w, 5 * SECOND, NULL);
	assert_int_equal(owner(w), -1);
	assert_int_equal(look(w, 0).blocked, GROUP_BLOCK_CHANGE);
	return w;
}

TEST(given_up)
{
	struct world *w = paused(3, true);

	/* one is enough: that configuration cannot be agreed on any more */
	tell(w, 2, HASH_NEW, true);
	run_until(w, SECOND, on_1);
	assert_int_equal(owner(w), 1);
	run_until(w, 5 * SECOND, NULL); /* where the command had put it, it stays (G9) */
	assert_int_equal(owner(w), 1);
	world_free(w);
}

TEST(applied)
{
	struct world *w = paused(3, false);

	assert_int_equal(agree(w, 0), ANSWER_ACCEPTED);
	for (uint8_t i = 0; i < 3; i++) {
		run_until(w, SECOND, NULL);
		assert_int_equal(owner(w), -1); /* not before all have it */
		take(w, i);
	}
	run_until(w, SECOND, on_1);
	assert_int_equal(owner(w), 1);
	world_free(w);
}

/* Somebody has started it on two nodes meanwhile: one goes on with it, the other one stops it. */
TEST(found_twice)
{
	struct world *w = world_new(3, 0);

	run_until(w, 2 * SECOND, NULL);
	tell_all(w, HASH_NEW, false);
	assert_int_equal(command(w, 0, REQUEST_GROUP_PAUSE, NODE_NONE), ANSWER_ACCEPTED);
	w->n_stopped = 0;
	for (uint8_t i = 1; i < 3; i++)
		step(w, i,
		     &(struct core_event){.type = CORE_EVENT_FOUND,
					  .found = {0, FOUND_RUNNING, "why"}});
	run_until(w, SECOND, NULL);
	assert_int_equal(w->n_stopped, 0); /* nobody knows yet which of them */
	tell(w, 2, HASH_NEW, true);
	run_until(w, 5 * SECOND, NULL);
	assert_int_equal(owner(w), 1);
	assert_int_equal(w->n_stopped, 1);
	world_free(w);
}

/* A node cannot take it: nobody waits for it without end. */
TEST(not_applied)
{
	struct world *w = paused(3, false);

	assert_int_equal(agree(w, 0), ANSWER_ACCEPTED);
	run_until(w, 50 * SECOND, NULL);
	assert_int_equal(owner(w), -1);
	run_until(w, 15 * SECOND, on_1);
	assert_int_equal(owner(w), 1);
	world_free(w);
}

/* Given up in the moment in which it was agreed on: all take it. */
TEST(agreed_all_the_same)
{
	struct world *w = paused(3, false);

	assert_int_equal(agree(w, 0), ANSWER_ACCEPTED);
	tell_all(w, HASH_NEW, true);
	assert_int_equal(owner(w), -1);
	for (uint8_t i = 0; i < 3; i++) {
		assert_true(w->applied[i] > 0);
		take(w, i);
	}
	run_until(w, SECOND, on_1);
	assert_int_equal(owner(w), 1);
	world_free(w);
}

/* The node dies whose agent got the order; then all at once. */
TEST(power_failure)
{
	struct world *w = paused(3, false);

	power_off(w, 0);
	run_until(w, 2 * SECOND, on_1);
	assert_int_equal(owner(w), 1);
	world_free(w);

	w = paused(3, false);
	for (uint8_t i = 0; i < 3; i++)
		power_off(w, i);
	for (uint8_t i = 0; i < 3; i++)
		boot(w, i);
	run_until(w, 5 * SECOND, on_1);
	assert_int_equal(owner(w), 1);
	world_free(w);
}

/* What a person has ordered holds: before, meanwhile and after. */
TEST(a_person_decides)
{
	struct world *w = started(3, false);

	assert_int_equal(command(w, 2, REQUEST_GROUP_PAUSE, NODE_NONE), ANSWER_NOT_READY);
	assert_int_equal(owner(w), 1);
	assert_int_equal(command(w, 2, REQUEST_GROUP_STOP, NODE_NONE), ANSWER_ACCEPTED);
	tell_all(w, HASH_NEW, false);
	assert_int_equal(command(w, 0, REQUEST_GROUP_PAUSE, NODE_NONE), ANSWER_NOTHING_TO_DO);
	tell_all(w, 0, false);
	run_until(w, 5 * SECOND, NULL);
	assert_int_equal(owner(w), -1);
	world_free(w);

	w = paused(3, false);
	assert_int_equal(command(w, 2, REQUEST_GROUP_STOP, NODE_NONE), ANSWER_ACCEPTED);
	tell_all(w, 0, false);
	run_until(w, 5 * SECOND, NULL);
	assert_int_equal(owner(w), -1);
	assert_int_equal(command(w, 2, REQUEST_GROUP_START, NODE_NONE), ANSWER_ACCEPTED);
	assert_int_equal(owner(w), 0);
	world_free(w);

	w = paused(3, false);
	assert_int_equal(command(w, 2, REQUEST_GROUP_START, 2), ANSWER_ACCEPTED);
	assert_int_equal(owner(w), 2);
	world_free(w);
}
