/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a kernel grants in the name of its agent (docs/kernel.md, K8 to K10), in small stories. */
#include "tests/unit/core_stall.h"

/* One of three is down and one is stalled: its kernel's grants keep the third one's lease. */
TEST(kernel_grants_for_a_stalled_peer)
{
	for (int order = 0; order < 2; order++) {
		struct world *w = world_of(3, 0, 2 * USEC_PER_SEC);

		if (order)
			w->frozen[1] = true;
		run_until(w, 300 * MS, NULL);
		isolate(w, 2, true);
		run_until(w, order ? 0 : 300 * MS, NULL);
		w->frozen[1] = true;
		holds_for(w, 0, 1500 * MS);
		/* it counts as failed, and grants still: nobody else could have a lease */
		holds_for(w, 0, 1500 * MS);
		assert_int_equal(peer(w, 0, 1).state, PEER_SILENT);
		thaw(w, 1);
		run_until(w, 500 * MS, NULL);
		holds_for(w, 0, 500 * MS);
		assert_int_equal(peer(w, 0, 1).state, PEER_MEMBER);
		world_free(w);
	}
}

/* Without a kernel path at the stalled one the lease is over as ever. */
TEST(nobody_grants_without_a_kernel)
{
	struct world *w = world_new(3, 0);

	w->kernels = calloc(1, sizeof *w->kernels);
	assert_non_null(w->kernels);
	for (uint8_t i = 0; i < 3; i++) {
		w->config.kernel = i != 1;
		w->config.stall_timeout_us = 2 * USEC_PER_SEC;
		w->kernels->off[1] = true;
		boot(w, i);
	}
	assert_true(run_until(w, 5 * USEC_PER_SEC, on_0));
	run_until(w, 300 * MS, NULL);
	isolate(w, 2, true);
	run_until(w, 300 * MS, NULL);
	assert_true(holds(w, 0));
	w->frozen[1] = true;
	run_until(w, 60 * MS, NULL);
	assert_false(holds(w, 0));
	world_free(w);
}

TEST(table)
{
	struct world *w = world_of(3, 0, 2 * USEC_PER_SEC);
	struct delegation d, then;

	core_delegation(w->core[1], &d);
	assert_int_equal(d.incarnation[0], self_of(w, 0).incarnation);
	assert_int_equal(d.incarnation[1], 0);
	assert_int_equal(d.incarnation[2], self_of(w, 2).incarnation);
	assert_int_equal(d.lease_us, 40 * MS);
	/* 0 is excluded: it is left out, and later only leases from then on are granted to */
	isolate(w, 0, true);
	run_until(w, 200 * MS, NULL);
	core_delegation(w->core[1], &then);
	assert_true(then.number > d.number);
	assert_int_equal(then.incarnation[0], 0);
	assert_int_equal(w->kernels->node[1].peer[0].grant_incarnation, 0);
	assert_int_equal(then.incarnation[2], d.incarnation[2]);
	isolate(w, 0, false);
	run_until(w, USEC_PER_SEC, NULL);
	core_delegation(w->core[1], &d);
	assert_int_equal(d.incarnation[0], self_of(w, 0).incarnation);
	assert_true(d.excluded[0] > 0 && d.excluded[0] < self_of(w, 1).view.epoch);
	assert_int_equal(w->kernels->node[1].peer[0].grant_excluded, d.excluded[0]);
	world_free(w);
}

/*
 * Beats between node 2, which has the group, and the others are lost, probes are not: its kernel
 * path shows a healthy agent, and the others make a view without it. `how` 1: node 1 hears it all
 * the while, and yet its view is without it; 2: their probes are lost, so that it is not refused.
 * One of them is frozen after `budget` actions, wherever that is, for 300 ms. step() and every
 * probe check that nobody else holds the group while node 2's lease goes on by what the frozen
 * one's kernel grants.
 */
static bool exclude_and_freeze(uint8_t node, int budget, unsigned int how)
{
	struct world *w = world_new(3, 0);
	bool frozen;

	w->config.groups[0].nodes[0] = 2;
	w->config.groups[0].nodes[2] = 0;
	kernel_path(w, 10 * USEC_PER_SEC);
	run_until(w, 3 * USEC_PER_SEC, NULL);
	assert_int_equal(owner(w), 2);
	for (uint8_t i = 0; i < 2; i++)
		w->lose[i][2] = w->lose[2][i] = true;
	w->lose[2][1] = !(how & 1);
	for (uint8_t i = 0; i < 2; i++)
		w->kernels->lose_probes[i][2] = how & 2;
	run_until(w, 25 * MS, NULL);
	w->budget[node] = budget;
	run_until(w, 300 * MS, NULL);
	frozen = w->frozen[node];
	thaw(w, node);
	run_until(w, USEC_PER_SEC, NULL);
	assert_true(owner(w) == 0 || owner(w) == 1);
	world_free(w);
	return frozen;
}

TEST(frozen_between_any_two_actions)
{
	for (uint8_t node = 0; node < 2; node++)
		for (int budget = 0; budget < 60; budget++)
			for (unsigned int how = 0; how < 4; how++)
				assert_true(exclude_and_freeze(node, budget, how));
}

/* The owner itself is frozen between two actions while it takes over, loses, or joins. */
TEST(frozen_owner_between_any_two_actions)
{
	for (int budget = 0; budget < 60; budget++) {
		struct world *w = world_of(3, 0, 100 * MS);

		isolate(w, 0, true);
		w->budget[1] = budget;
		run_until(w, 300 * MS, NULL);
		isolate(w, 0, false);
		run_until(w, 300 * MS, NULL);
		thaw(w, 1);
		run_until(w, 2 * USEC_PER_SEC, NULL);
		assert_int_not_equal(owner(w), -1);
		world_free(w);
	}
}

/* Nothing is proven before the kernel has let go, by the node itself (Q1) or to others (L4). */
TEST(nothing_before_it_is_taken_back)
{
	for (uint8_t node = 1; node < 3; node++) {
		struct world *w = world_of(3, 0, 10 * USEC_PER_SEC);

		w->hold_taken_back[node] = true;
		isolate(w, 0, true);
		run_until(w, 500 * MS, NULL);
		assert_int_equal(self_of(w, 1).view.members, 6);
		assert_int_equal(w->seen[EVENT_PROOF], 0);
		assert_int_equal(owner(w), -1);
		assert_int_equal(peer(w, node, 0).proof, PROOF_NOT_CONFIRMED);
		/* the newest grant in its name was made right now, says the kernel */
		w->taken_back[node].taken_back.granted_at[0] = w->now;
		step(w, node, &w->taken_back[node]);
		run_until(w, 42 * MS, NULL);
		assert_int_equal(w->seen[EVENT_PROOF], 0);
		assert_true(run_until(w, 20 * MS, on_1));
		world_free(w);
	}
}

/* Only the answer to the delegation that left it out, or to a later one, counts. */
TEST(answers_to_old_delegations)
{
	struct world *w = world_of(3, 0, 10 * USEC_PER_SEC);
	struct core_event old = {.type = CORE_EVENT_TAKEN_BACK}, bogus = old;
	struct delegation d;

	core_delegation(w->core[1], &d);
	old.taken_back.number = d.number;
	w->hold_taken_back[1] = true;
	isolate(w, 0, true);
	run_until(w, 300 * MS, NULL);
	core_delegation(w->core[1], &d);
	bogus.taken_back.number = d.number + 1;
	step(w, 1, &old);
	step(w, 1, &bogus);
	run_until(w, 300 * MS, NULL);
	assert_int_equal(owner(w), -1);
	step(w, 1, &w->taken_back[1]);
	assert_true(run_until(w, 10 * MS, on_1));
	world_free(w);
}

/* What others prove, that it was fenced or has left, waits for it too; then at once. */
TEST(fenced_before_it_is_taken_back)
{
	struct world *w = world_of(3, 0, 10 * USEC_PER_SEC);
	struct core_event e = {.type = CORE_EVENT_FENCED};

	w->hold_taken_back[1] = w->hold_taken_back[2] = true;
	e.fenced.incarnation = self_of(w, 0).incarnation;
	isolate(w, 0, true);
	run_until(w, 300 * MS, NULL);
	step(w, 1, &e);
	run_until(w, 300 * MS, NULL);
	assert_int_equal(owner(w), -1);
	step(w, 1, &w->taken_back[1]);
	run_until(w, 0, NULL);
	assert_int_equal(owner(w), 1);
	world_free(w);
}

/* It tells others soon, not just by its next beat. */
TEST(taken_back_is_told_soon)
{
	struct world *w = world_of(3, 0, 10 * USEC_PER_SEC);

	w->hold_taken_back[2] = true;
	isolate(w, 0, true);
	run_until(w, 500 * MS, NULL);
	for (unsigned int sent = w->sent[2]; w->sent[2] == sent;)
		run_until(w, 100, NULL);
	run_until(w, 2 * MS, NULL);
	assert_int_equal(owner(w), -1);
	step(w, 2, &w->taken_back[2]);
	assert_true(run_until(w, 2 * MS, on_1));
	world_free(w);
}

/* A new agent has the maps of the former one, and takes all back before anything (K10, L5). */
TEST(restart_of_an_agent)
{
	struct world *w = world_of(3, 0, 10 * USEC_PER_SEC);
	struct delegation d;

	w->dead[1] = true;
	w->kernels->gone[1] = true;
	assert_int_not_equal(w->kernels->node[1].peer[0].grant_incarnation, 0);
	run_until(w, 10 * MS, NULL);
	boot(w, 1);
	core_delegation(w->core[1], &d);
	assert_int_equal(d.incarnation[0], 0);
	assert_int_equal(w->kernels->node[1].peer[0].grant_incarnation, 0);
	assert_false(lease_valid(&w->kernels->node[1], w->now.us));
	/* the others take back what they let be granted to the former one */
	run_until(w, 15 * MS, NULL);
	core_delegation(w->core[0], &d);
	assert_int_equal(d.incarnation[1], 0);
	assert_int_equal(d.incarnation[2], self_of(w, 2).incarnation);
	run_until(w, USEC_PER_SEC, NULL);
	core_delegation(w->core[1], &d);
	assert_int_equal(d.incarnation[0], self_of(w, 0).incarnation);
	core_delegation(w->core[0], &d);
	assert_int_equal(d.incarnation[1], self_of(w, 1).incarnation);
	assert_true(holds(w, 0));
	assert_int_equal(peer(w, 0, 1).kernel_known, true);
	world_free(w);
}
