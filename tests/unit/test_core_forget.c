/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Nodes whose disk was replaced, or restored from an old copy (rules P6, P7), in small stories. */
#include "tests/unit/core_world.h"

#define MS 1000ULL

static struct core_self_info self_of(const struct world *w, uint8_t at)
{
	struct core_self_info info;

	core_self_info(w->core[at], w->now, &info);
	return info;
}

static struct world *world_of(uint8_t n)
{
	struct world *w = world_new(n, 0);

	for (uint8_t i = 0; i < n; i++)
		boot(w, i);
	assert_true(run_until(w, 5 * USEC_PER_SEC, on_0));
	run_until(w, USEC_PER_SEC, NULL);
	memset(w->seen, 0, sizeof w->seen);
	return w;
}

static void replace(struct world *w, uint8_t i, const struct durable_state *copy)
{
	power_off(w, i);
	run_until(w, 300 * MS, NULL);
	w->on_disk[i] = copy != NULL;
	if (copy)
		w->disk[i] = *copy;
	boot(w, i);
}

static bool all_in(const struct world *w)
{
	for (uint8_t i = 0; i < w->n; i++)
		if (self_of(w, i).view.members != (1U << w->n) - 1 || w->disk[i].forgetful)
			return false;
	return true;
}

static void restart(struct world *w, uint8_t i)
{
	power_off(w, i);
	run_until(w, 300 * MS, NULL);
	boot(w, i);
	assert_true(run_until(w, 2 * USEC_PER_SEC, all_in));
}

/* Whichever it is, the coordinator too: back by itself, above all that it had promised. */
TEST(new_disk)
{
	for (uint8_t i = 0; i < 3; i++) {
		struct world *w = world_of(3);
		uint64_t lives, reserve;

		restart(w, i); /* so that its former life has a number of its own */
		lives = self_of(w, i).incarnation;
		reserve = w->disk[i].epoch_reserve;
		assert_int_equal(w->seen[EVENT_STATE_LOST], 0);
		replace(w, i, NULL);
		assert_true(run_until(w, 2 * USEC_PER_SEC, all_in));
		assert_true(self_of(w, i).incarnation > lives);
		assert_true(w->disk[i].epoch_reserve > reserve);
		assert_int_equal(w->seen[EVENT_STATE_LOST], 1);
		assert_int_equal(w->last[EVENT_STATE_LOST].arg[0], lives);
		run_until(w, USEC_PER_SEC, NULL);
		assert_int_not_equal(owner(w), -1);
		world_free(w);
	}
}

/* Its number is that of a life before, whose stamps are older than its start. */
TEST(old_copy)
{
	struct world *w = world_of(3);
	struct durable_state copy = w->disk[2];

	restart(w, 2);
	replace(w, 2, &copy);
	assert_true(run_until(w, 2 * USEC_PER_SEC, all_in));
	assert_int_equal(w->seen[EVENT_STATE_LOST], 1);
	world_free(w);
}

/* Others have restarted since, and know from their disks whom they had heard. */
TEST(others_remember)
{
	struct world *w = world_of(3);

	restart(w, 2);
	for (uint8_t i = 0; i < 3; i++)
		power_off(w, i);
	run_until(w, 300 * MS, NULL);
	w->on_disk[2] = false;
	for (uint8_t i = 0; i < 3; i++)
		boot(w, i);
	assert_true(run_until(w, 2 * USEC_PER_SEC, all_in));
	assert_int_equal(w->seen[EVENT_STATE_LOST], 1);
	assert_true(self_of(w, 2).incarnation > 2);
	world_free(w);
}

/* What was accepted by it and by one that is away is not forgotten by it and a third one. */
TEST(does_not_count_yet)
{
	struct world *w = world_of(3);
	struct core_event stop = {.type = CORE_EVENT_REQUEST,
				  .request = {.kind = REQUEST_GROUP_STOP, .target = NODE_NONE}};
	struct core_group_info info;

	restart(w, 1);
	power_off(w, 2);
	run_until(w, 300 * MS, NULL);
	step(w, 0, &stop); /* accepted by 0 and 1 */
	run_until(w, 300 * MS, NULL);
	assert_int_equal(w->last_answer, ANSWER_ACCEPTED);
	power_off(w, 0);
	replace(w, 1, NULL);
	boot(w, 2);
	run_until(w, 5 * USEC_PER_SEC, NULL);
	assert_int_equal(self_of(w, 1).view.epoch, 0);
	assert_int_equal(self_of(w, 2).view.epoch, 0);
	boot(w, 0);
	assert_true(run_until(w, 2 * USEC_PER_SEC, all_in));
	core_group_info(w->core[2], 0, w->now, &info);
	assert_int_equal(info.intent.wanted, WANTED_OFFLINE);
	world_free(w);
}

/* One after the other: each learns from those who are there. */
TEST(two_disks)
{
	struct world *w = world_of(3);

	for (uint8_t i = 0; i < 3; i++)
		restart(w, i);
	for (uint8_t i = 0; i < 3; i++) {
		replace(w, i, NULL);
		assert_true(run_until(w, 2 * USEC_PER_SEC, all_in));
	}
	assert_int_equal(w->seen[EVENT_STATE_LOST], 3);
	world_free(w);
}

/*
 * It has learned the rows from one that never knew it, before it hears those who did: they do not
 * take it for one that remembers.
 */
TEST(learned_from_a_stranger)
{
	struct world *w = world_of(4);

	power_off(w, 3);
	replace(w, 2, NULL); /* it hears nothing of node 3 */
	run_until(w, 2 * USEC_PER_SEC, NULL);
	assert_int_equal(w->seen[EVENT_STATE_LOST], 1);
	for (uint8_t i = 0; i < 3; i++)
		power_off(w, i);
	run_until(w, 300 * MS, NULL);
	w->on_disk[3] = false;
	boot(w, 2);
	boot(w, 3);
	run_until(w, USEC_PER_SEC, NULL);
	assert_int_equal(w->seen[EVENT_STATE_LOST], 1);
	w->cut[0][3] = w->cut[1][3] = true; /* it is heard before it hears */
	boot(w, 0);
	boot(w, 1);
	run_until(w, 50 * MS, NULL);
	w->cut[0][3] = w->cut[1][3] = false;
	assert_true(run_until(w, 5 * USEC_PER_SEC, all_in));
	assert_int_equal(w->seen[EVENT_STATE_LOST], 2);
	world_free(w);
}

static void hear_of_itself(struct world *w, ha_time stamp)
{
	struct vector v = *core_vector(w->core[0], w->now);

	v.head.peer[2] = (struct peer_entry){
		.incarnation = self_of(w, 2).incarnation, .stamp = stamp, .heard = true};
	step(w, 2, &(struct core_event){.type = CORE_EVENT_VECTOR, .vector.vector = &v});
}

/*
 * A life with the same number, on a machine that had run for just as long: who was paused knows
 * only that one, and would never hear this one.
 */
TEST(same_number_and_time)
{
	struct world *w = world_of(3);
	ha_time sent;

	power_off(w, 2);
	isolate(w, 2, true);
	boot(w, 2);
	run_until(w, 300 * MS, NULL);
	sent = core_vector(w->core[2], w->now)->head.stamp;
	run_until(w, 300 * MS, NULL);
	hear_of_itself(w, sent);
	assert_int_equal(w->seen[EVENT_STATE_LOST], 0);
	hear_of_itself(w, ha_time_add(sent, 1));
	assert_int_equal(w->seen[EVENT_STATE_LOST], 1);
	isolate(w, 2, false);
	assert_true(run_until(w, 2 * USEC_PER_SEC, all_in));
	world_free(w);
}
