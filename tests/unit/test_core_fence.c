/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Stories of rules X1 to X7 (docs/fencing.md): three nodes, takeover = "fence". In all of them no
 * resource ever runs on two nodes that are on (core_world.h, `strict`).
 */
#include "tests/unit/core_fencing.h"

/* X7b: an order that a person ends, by his word or for maintenance, never switches a server on. */
TEST(person_at_work)
{
	static const enum request_kind kinds[] = {REQUEST_FENCE_CONFIRM, REQUEST_CLUSTER_SUSPEND};

	for (size_t i = 0; i < 2; i++) {
		struct world *w = fence_config(3);

		w->config.fence_reboot = true;
		fence_boot(w);
		power_off(w, 0);
		assert_true(run_until(w, 500 * MS, at_work));
		run_until(w, 5 * MS, NULL);
		request(w, 1, kinds[i], i == 0 ? 0 : NODE_NONE);
		run_until(w, 300 * MS, NULL);
		assert_int_equal(w->seen[EVENT_FENCE_CANCELLED], 1);
		assert_int_equal(w->ons[0], 0);
		assert_true(w->dead[0]);
		world_free(w);
	}
}

/* X1, X5, Q2: ordered, confirmed, then taken over; never before. */
TEST(owner_lost)
{
	struct world *w = fence_world(3);
	uint64_t life;

	life = self(w, 0).incarnation;
	power_off(w, 0);
	assert_true(run_until(w, 500 * MS, at_work));
	assert_true(w->fencing[1][0].busy); /* the coordinator itself */
	assert_int_equal(fencing(w, 1, 0).state, FENCE_RUNNING);
	nobody_has_it(w, 49 * MS);
	assert_int_equal(w->seen[EVENT_FENCE_CONFIRMED], 0);
	assert_true(run_until(w, 100 * MS, on_1));
	assert_int_equal(orders(w), 1);
	assert_int_equal(w->seen[EVENT_FENCE_ORDERED], 1);
	assert_int_equal(w->seen[EVENT_FENCE_CONFIRMED], 1);
	assert_int_equal(w->last[EVENT_FENCE_CONFIRMED].arg[2], life);
	assert_int_equal(w->last[EVENT_PROOF].arg[0], PROOF_FENCED);
	run_until(w, 5 * USEC_PER_SEC, NULL);
	assert_int_equal(orders(w), 1); /* once is enough */
	/* X6: the other one knows it too */
	assert_int_equal(fencing(w, 2, 0).off, life);
	world_free(w);
}

/* An owner that hangs goes on as soon as it can: it must be off before. */
TEST(owner_hangs)
{
	struct world *w = fence_world(3);

	w->frozen[0] = true;
	assert_true(run_until(w, 500 * MS, at_work));
	assert_true(run_until(w, 500 * MS, on_1));
	assert_true(w->dead[0]);
	world_free(w);
}

/* X13: what is only cut off from its disks answers for its addresses while its lease lasts. */
TEST(cut_off_from_storage)
{
	struct world *w = fence_config(3);

	w->strict = false;
	w->device_us = MS;
	w->config.fence_tie = false;
	w->config.fence_reboot = true;
	w->config.lease_us = 300 * MS;
	for (uint8_t i = 0; i < 3; i++)
		w->config.nodes[i].storage_levels = 1;
	fence_boot(w);
	w->frozen[0] = true;
	assert_true(run_until(w, 200 * MS, at_work));
	run_until(w, 10 * MS, NULL);
	assert_int_equal(w->seen[EVENT_FENCE_CONFIRMED], 1);
	assert_true(leased(w, 0) && !on_1(w));
	assert_true(run_until(w, 500 * MS, on_1));
	assert_int_equal(w->last[EVENT_PROOF].arg[0], PROOF_CUT_OFF);
	assert_false(leased(w, 0) || w->dead[0]);
	run_until(w, USEC_PER_SEC, NULL);
	assert_int_equal(w->ons[0], 0); /* X14 */
	assert_int_equal(orders(w), 1);

	thaw(w, 0);
	run_until(w, 5 * USEC_PER_SEC, NULL);
	assert_true(on_1(w) && self(w, 0).lease_valid);
	world_free(w);
}

/* Q3: who has left in good order is not fenced. */
TEST(left)
{
	struct world *w = fence_world(3);

	leave(w, 0);
	assert_true(run_until(w, 500 * MS, on_1));
	run_until(w, 3 * USEC_PER_SEC, NULL);
	assert_true(w->dead[0]);
	assert_int_equal(orders(w) + w->seen[EVENT_FENCE_ORDERED], 0);
	world_free(w);
}

/* X1: nothing of it must fail over. */
TEST(held_nothing)
{
	struct world *w = fence_world(3);

	power_off(w, 2);
	no_outage(w, 0, 3 * USEC_PER_SEC);
	assert_int_equal(orders(w) + w->seen[EVENT_FENCE_ORDERED], 0);
	world_free(w);
}

/* G3: what runs is not stopped by a move that would have to wait for somebody to be fenced. */
TEST(move_waits_for_nobody)
{
	struct world *w = fence_world(3);

	power_off(w, 2);
	no_outage(w, 0, USEC_PER_SEC);
	request(w, 0, REQUEST_GROUP_MOVE, 1);
	no_outage(w, 0, USEC_PER_SEC);
	assert_int_equal(w->last_answer, ANSWER_UNPROVEN);
	request(w, 0, REQUEST_FENCE_CONFIRM, 2);
	request(w, 0, REQUEST_GROUP_MOVE, 1);
	assert_true(run_until(w, USEC_PER_SEC, on_1));
	assert_int_equal(orders(w), 0);
	world_free(w);
}

/* O5: a service is not stopped for good; that it waits for a device that works is no reason. */
TEST(stop_waits_for_no_person)
{
	for (int works = 0; works < 2; works++) {
		struct world *w = fence_world(4);

		w->device[3][0] = w->device[3][1] = works ? DEVICE_WORKS : DEVICE_FAILS;
		for (uint8_t i = 0; i < 3 && !works; i++)
			check_says(w, i, 3, FENCE_CHECK_ERROR);
		power_off(w, 3);
		no_outage(w, 0, USEC_PER_SEC);
		request(w, 1, REQUEST_NODE_STOP, 0);
		if (!works) {
			no_outage(w, 0, USEC_PER_SEC);
			assert_int_equal(w->last_answer, ANSWER_UNPROVEN);
			request(w, 0, REQUEST_NODE_STOP, 1); /* it runs nothing */
			no_outage(w, 0, USEC_PER_SEC);
		} else {
			assert_true(run_until(w, 2 * USEC_PER_SEC, on_1));
		}
		assert_int_equal(w->last_answer, ANSWER_ACCEPTED);
		world_free(w);
	}
}

/* X1: nor while nothing is wanted. */
TEST(nothing_wanted)
{
	struct world *w = fence_world(3);

	request(w, 1, REQUEST_GROUP_STOP, NODE_NONE);
	run_until(w, 500 * MS, NULL);
	assert_int_equal(w->last_answer, ANSWER_ACCEPTED);
	power_off(w, 0);
	nobody_has_it(w, 2 * USEC_PER_SEC);
	assert_int_equal(orders(w), 0);
	request(w, 1, REQUEST_GROUP_START, NODE_NONE);
	assert_true(run_until(w, USEC_PER_SEC, on_1));
	world_free(w);
}

/* X5: the coordinator's own check is an error, another member's is not; that one dies at work. */
TEST(executor_dies)
{
	struct world *w = fence_config(3);

	w->config.nodes[1].votes = 3; /* enough alone */
	fence_boot(w);
	w->device_us = 200 * MS;
	check_says(w, 1, 0, FENCE_CHECK_ERROR);
	run_until(w, 100 * MS, NULL);
	power_off(w, 0);
	assert_true(run_until(w, 500 * MS, at_work));
	assert_true(w->fencing[2][0].busy);
	w->device[0][0] = DEVICE_FAILS; /* so that not even its order comes to anything */
	power_off(w, 2);
	w->fencing[2][0].busy = false;
	assert_true(run_until(w, 500 * MS, at_work));
	assert_true(w->fencing[1][0].busy);
	w->device[0][0] = DEVICE_WORKS;
	nobody_has_it(w, 100 * MS);
	assert_true(run_until(w, 300 * MS, on_1));
	assert_int_equal(w->offs[1][0], 1);
	assert_int_equal(w->offs[1][2],
			 1); /* it is absent, so what it may hold is in question too */
	world_free(w);
}

/* X5: who has failed at every level is replaced by somebody who can. */
TEST(executor_is_replaced)
{
	struct world *w = fence_world(3);

	w->unable[1] = true;
	power_off(w, 0);
	assert_true(run_until(w, 2 * USEC_PER_SEC, on_1));
	assert_int_equal(w->offs[1][0], 2);
	assert_int_equal(w->offs[2][0], 1);
	assert_int_equal(w->seen[EVENT_FENCE_EXHAUSTED], 1);
	world_free(w);
}

/* X7: the second level, after each try of the first one. */
TEST(second_level)
{
	static const uint8_t expected[] = {0, 0, 1};
	struct world *w = fence_config(3);

	w->config.fence_retries = 1;
	fence_boot(w);
	w->device[0][0] = DEVICE_FAILS;
	power_off(w, 0);
	assert_true(run_until(w, USEC_PER_SEC, on_1));
	assert_int_equal(w->n_tried, 3);
	assert_memory_equal(w->tried, expected, 3);
	assert_int_equal(w->seen[EVENT_FENCE_FAILED], 2);
	assert_int_equal(w->seen[EVENT_FENCE_EXHAUSTED], 0);
	assert_int_equal(w->last[EVENT_FENCE_CONFIRMED].arg[0], 2);
	world_free(w);
}

/* X7a: off, but nobody has read it. */
TEST(not_read)
{
	struct world *w = fence_world(3);

	w->device[0][0] = w->device[0][1] = DEVICE_UNREAD;
	w->frozen[0] = true;
	nobody_has_it(w, 10 * USEC_PER_SEC);
	assert_true(w->dead[0]);
	assert_int_equal(w->seen[EVENT_FENCE_CONFIRMED], 0);
	world_free(w);
}

/* X7: an error, and again, for ever; nothing is taken over, whatever time passes. */
TEST(every_level_fails)
{
	struct world *w = fence_world(3);
	unsigned int before;

	w->device[0][0] = w->device[0][1] = DEVICE_FAILS;
	power_off(w, 0);
	nobody_has_it(w, 2 * USEC_PER_SEC);
	assert_true(w->seen[EVENT_FENCE_EXHAUSTED] >= 2);
	nobody_has_it(w, 60 * USEC_PER_SEC);
	assert_int_equal(w->last[EVENT_FENCE_EXHAUSTED].arg[2], 5 * USEC_PER_SEC);
	before = orders(w);
	nobody_has_it(w, 60 * USEC_PER_SEC);
	assert_in_range(orders(w) - before, 2 * 60 / 6, 2 * 2 * 60 / 5); /* by one or both */
	w->device[0][1] = DEVICE_WORKS;
	assert_true(run_until(w, 6 * USEC_PER_SEC, on_1));
	world_free(w);
}

/* X7: one that never answers is given up, and counts as failed. */
TEST(no_answer)
{
	struct world *w = fence_world(3);

	w->device[0][0] = DEVICE_SILENT;
	power_off(w, 0);
	nobody_has_it(w, 5 * USEC_PER_SEC);
	assert_true(run_until(w, 15 * USEC_PER_SEC, on_1));
	assert_int_equal(w->cancels[1], 1);
	world_free(w);
}

/* X3: heard again before the device has acted. */
TEST(heard_again)
{
	struct world *w = fence_world(3);

	w->device_us = 300 * MS;
	isolate(w, 0, true);
	assert_true(run_until(w, 500 * MS, at_work));
	run_until(w, 100 * MS, NULL);
	isolate(w, 0, false);
	run_until(w, 5 * USEC_PER_SEC, NULL);
	assert_false(w->dead[0]);
	assert_int_equal(w->cancels[1], 1);
	assert_int_equal(w->seen[EVENT_FENCE_CANCELLED], 1);
	assert_int_equal(w->last[EVENT_FENCE_CANCELLED].arg[0], 0);
	assert_int_equal(w->seen[EVENT_FENCE_CONFIRMED], 0);
	assert_int_equal(fencing(w, 1, 0).state, FENCE_IDLE);
	assert_int_equal(self(w, 1).view.members, 7);
	assert_int_not_equal(owner(w), -1);
	world_free(w);
}

/* X3, Q5: it is heard, though it does not hear: it stops, says so, and need not be switched off. */
TEST(heard_one_way)
{
	struct world *w = fence_world(3);

	w->device_us = 300 * MS;
	isolate(w, 0, true);
	assert_true(run_until(w, 500 * MS, at_work));
	w->cut[0][1] = w->cut[0][2] = false;
	assert_true(run_until(w, USEC_PER_SEC, on_1));
	assert_int_equal(w->last[EVENT_PROOF].arg[0], PROOF_RELEASED);
	run_until(w, 5 * USEC_PER_SEC, NULL);
	assert_false(w->dead[0]);
	assert_int_equal(w->cancels[1], 1);
	assert_int_equal(orders(w), 1);
	world_free(w);
}

/* X3a: it is heard, and its stop hangs: it has its time, and is then switched off. */
TEST(heard_and_hangs)
{
	struct world *w = fence_world(3);

	w->slow[0] = 0xff;
	w->cut[1][0] = w->cut[2][0] = true;
	run_until(w, w->config.resources[0].stop_timeout_us, NULL);
	assert_int_equal(orders(w), 0);
	assert_true(run_until(w, 10 * USEC_PER_SEC, off_0));
	assert_true(run_until(w, USEC_PER_SEC, on_1));
	world_free(w);
}

/* X3: too late for the device; what it says counts, and it is not asked again. */
TEST(late_result)
{
	struct world *w = fence_world(3);

	w->device_us = 300 * MS;
	w->deaf = true;
	isolate(w, 0, true);
	assert_true(run_until(w, 500 * MS, at_work));
	run_until(w, 100 * MS, NULL);
	isolate(w, 0, false);
	assert_true(run_until(w, 300 * MS, off_0));
	assert_true(run_until(w, 200 * MS, on_1));
	assert_int_equal(w->seen[EVENT_FENCE_CANCELLED], 1);
	assert_int_equal(w->seen[EVENT_FENCE_CONFIRMED], 1);
	assert_int_equal(orders(w), 1);
	world_free(w);
}

/* O1: no automatic action. */
TEST(suspended)
{
	struct world *w = fence_world(3);

	request(w, 1, REQUEST_CLUSTER_SUSPEND, NODE_NONE);
	run_until(w, 500 * MS, NULL);
	assert_int_equal(w->last_answer, ANSWER_ACCEPTED);
	power_off(w, 0);
	nobody_has_it(w, 3 * USEC_PER_SEC);
	assert_int_equal(orders(w), 0);
	request(w, 1, REQUEST_CLUSTER_RESUME, NODE_NONE);
	assert_true(run_until(w, USEC_PER_SEC, on_1));
	assert_int_equal(orders(w), 1);
	world_free(w);
}

/* X7b: on again, for which nothing waits; the old owner joins and takes nothing back. */
TEST(reboot)
{
	struct world *w = fence_config(3);

	w->config.fence_reboot = true;
	fence_boot(w);
	w->device_us = 200 * MS;
	power_off(w, 0);
	assert_true(run_until(w, USEC_PER_SEC, on_1));
	assert_true(w->fencing[1][0].busy); /* at switching it on */
	assert_int_equal(w->ons[0], 0);
	no_outage(w, 1, 3 * USEC_PER_SEC);
	assert_int_equal(w->ons[0], 1);
	assert_int_equal(self(w, 1).view.members, 7);
	assert_int_equal(orders(w), 1);
	world_free(w);
}

TEST(off_stays_off)
{
	struct world *w = fence_world(3);

	power_off(w, 0);
	assert_true(run_until(w, USEC_PER_SEC, on_1));
	no_outage(w, 1, 3 * USEC_PER_SEC);
	assert_int_equal(w->ons[0], 0);
	world_free(w);
}

/* A later life is another one: its loss needs a proof of its own. */
TEST(each_life_its_own)
{
	struct world *w = fence_world(3);

	power_off(w, 0);
	assert_true(run_until(w, USEC_PER_SEC, on_1));
	boot(w, 0);
	run_until(w, 2 * USEC_PER_SEC, NULL);
	assert_int_equal(self(w, 1).view.members, 7);
	request(w, 1, REQUEST_GROUP_MOVE, 0);
	assert_true(run_until(w, USEC_PER_SEC, on_0));
	run_until(w, 200 * MS, NULL);
	w->device[0][0] = w->device[0][1] = DEVICE_FAILS;
	w->frozen[0] = true;
	nobody_has_it(w, 3 * USEC_PER_SEC);
	assert_true(orders(w) >= 2);
	world_free(w);
}

static bool on_2(const struct world *w)
{
	return owner(w) == 2;
}

/*
 * X6a: node 0, a witness, knows that the former life of node 2 is off and has not heard of the
 * present one; node 1 has been with that, and has forgotten it. No wait for a lease stands in for a
 * proof.
 */
TEST(forgotten_life)
{
	struct world *w = fence_config(3);
	unsigned int before;

	w->config.fence_tie = w->config.nodes[0].hosts = false;
	w->config.groups[0].n_nodes = 2;
	w->config.groups[0].nodes[0] = 2;
	for (uint8_t i = 0; i < 3; i++)
		boot(w, i);
	assert_true(run_until(w, 5 * USEC_PER_SEC, on_2));
	run_until(w, 200 * MS, NULL);
	power_off(w, 2);
	assert_true(run_until(w, USEC_PER_SEC, on_1));
	run_until(w, 200 * MS, NULL);
	isolate(w, 0, true);
	boot(w, 2);
	run_until(w, 2 * USEC_PER_SEC, NULL);
	assert_int_equal(self(w, 2).view.members, 6);
	request(w, 1, REQUEST_GROUP_MOVE, 2);
	assert_true(run_until(w, USEC_PER_SEC, on_2));
	run_until(w, 200 * MS, NULL);
	before = orders(w);
	w->device[2][0] = w->device[2][1] = DEVICE_FAILS;
	w->frozen[2] = true; /* what it runs goes on */
	isolate(w, 0, false);
	isolate(w, 2, true);
	boot(w, 1);
	run_until(w, 100 * MS, NULL);
	nobody_has_it(w, 5 * USEC_PER_SEC);
	assert_int_equal(self(w, 0).view.members, 3);
	assert_true(orders(w) > before);
	w->device[2][0] = DEVICE_WORKS;
	assert_true(run_until(w, 6 * USEC_PER_SEC, on_1));
	assert_true(w->dead[2]);
	world_free(w);
}

/* X12, Q2: what somebody else has confirmed counts without an order. */
TEST(result_of_another)
{
	struct world *w = fence_world(3);
	struct core_event e = {.type = CORE_EVENT_FENCED};

	e.fenced.node = 0;
	e.fenced.incarnation = self(w, 0).incarnation;
	w->device[0][0] = w->device[0][1] = DEVICE_FAILS;
	power_off(w, 0);
	nobody_has_it(w, USEC_PER_SEC);
	step(w, 2, &e); /* X6: told by its rows */
	assert_true(run_until(w, 200 * MS, on_1));
	world_free(w);
}

/* X1: no device of it: only a person helps, who is not believed while it is heard (X11). */
TEST(person)
{
	struct world *w = fence_config(3);

	w->config.fence_tie = false;
	w->config.nodes[0].n_fence_levels = 0;
	fence_boot(w);
	request(w, 1, REQUEST_FENCE_CONFIRM, 0);
	assert_int_equal(w->last_answer, ANSWER_TARGET_UP);
	request(w, 1, REQUEST_FENCE_CONFIRM, 1);
	assert_int_equal(w->last_answer, ANSWER_BAD_TARGET);
	power_off(w, 0);
	nobody_has_it(w, 5 * USEC_PER_SEC);
	assert_int_equal(orders(w), 0);
	request(w, 2, REQUEST_FENCE_CONFIRM, 0); /* by whom does not matter */
	assert_int_equal(w->last_answer, ANSWER_ACCEPTED);
	assert_true(run_until(w, 200 * MS, on_1));
	assert_int_equal(w->seen[EVENT_FENCE_BY_PERSON], 1);
	assert_true(fencing(w, 2, 0).confirmed_by_person);
	world_free(w);
}
