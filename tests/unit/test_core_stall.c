/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Agents that stall while their kernel answers (docs/kernel.md, rule K11), in small stories. */
#include "tests/unit/core_stall.h"

static struct core_group_info group_of(const struct world *w, uint8_t at, uint16_t g)
{
	struct core_group_info info;

	core_group_info(w->core[at], g, w->now, &info);
	return info;
}

static bool said_silent(const struct world *w)
{
	return w->seen[EVENT_NODE_SILENT] != 0;
}

static bool said_stalled(const struct world *w)
{
	return w->seen[EVENT_NODE_STALLED] != 0;
}

TEST(paths)
{
	struct world *w = world_new(3, 0);

	kernel_path(w, 5 * USEC_PER_SEC);
	w->kernels->off[2] = true;
	run_until(w, 3 * USEC_PER_SEC, NULL);
	assert_int_equal(w->seen[EVENT_KERNEL_UP], 4); /* of 0 and 1, at two nodes each */
	assert_int_equal(w->seen[EVENT_KERNEL_DOWN], 0);
	assert_int_equal(peer(w, 0, 1).kernel_paths, 1);
	assert_int_equal(peer(w, 0, 1).kernel_rtt_us, 2 * DELAY_US);
	assert_true(peer(w, 0, 1).kernel_known);
	assert_int_equal(peer(w, 0, 2).kernel_paths, 0);
	assert_false(peer(w, 0, 2).kernel_known);
	/* no answers, and beats as before: told once, nothing else changes */
	w->kernels->lose[0][1] = true;
	run_until(w, USEC_PER_SEC, NULL);
	assert_int_equal(w->seen[EVENT_KERNEL_DOWN], 2); /* probes of 0, answers of 0 */
	assert_int_equal(w->last[EVENT_KERNEL_DOWN].arg[0], 0);
	assert_in_range(w->last[EVENT_KERNEL_DOWN].arg[1], 30 * MS, 40 * MS);
	assert_int_equal(peer(w, 0, 1).state, PEER_MEMBER);
	assert_int_equal(w->seen[EVENT_NODE_SILENT] + w->seen[EVENT_LINK_DOWN], 0);
	w->kernels->lose[0][1] = false;
	run_until(w, USEC_PER_SEC, NULL);
	assert_int_equal(w->seen[EVENT_KERNEL_UP], 6);
	assert_int_equal(w->seen[EVENT_KERNEL_DOWN], 2);
	world_free(w);
}

TEST(stalled_owner_keeps_all)
{
	struct world *w = world_of(3, 0, 10 * USEC_PER_SEC);
	uint64_t epoch = self_of(w, 1).view.epoch;

	w->frozen[0] = true;
	assert_true(run_until(w, 60 * MS, said_stalled));
	assert_int_equal(w->last[EVENT_NODE_STALLED].node, 0);
	assert_in_range(w->last[EVENT_NODE_STALLED].arg[0], 15 * MS, 45 * MS);
	assert_int_equal(w->last[EVENT_NODE_STALLED].arg[1], 10 * USEC_PER_SEC);
	assert_int_equal(w->last[EVENT_NODE_STALLED].arg[2], 1);
	holds_for(w, 0, 5 * USEC_PER_SEC);
	assert_int_equal(w->seen[EVENT_NODE_STALLED], 2);
	assert_int_equal(peer(w, 1, 0).state, PEER_STALLED);
	assert_in_range(peer(w, 1, 0).stalled_us, 5000 * MS, 5100 * MS);
	assert_int_equal(peer(w, 1, 2).stalled_us, 0);
	assert_int_equal(w->seen[EVENT_NODE_SILENT] + w->seen[EVENT_VIEW_ACCEPTED], 0);
	thaw(w, 0);
	run_until(w, 100 * MS, NULL);
	holds_for(w, 0, USEC_PER_SEC);
	assert_int_equal(w->seen[EVENT_LEASE_KEPT], 1);
	assert_in_range(w->last[EVENT_LEASE_KEPT].arg[0], 5000 * MS, 5100 * MS);
	assert_in_range(w->last[EVENT_LEASE_KEPT].arg[1], 4900 * MS, 5100 * MS);
	assert_int_equal(w->last[EVENT_LEASE_KEPT].arg[2], 7 & ~1);
	assert_int_equal(w->seen[EVENT_NODE_RESUMED], 2);
	assert_in_range(w->last[EVENT_NODE_RESUMED].arg[0], 5000 * MS, 5100 * MS);
	assert_int_equal(w->seen[EVENT_LEASE_EXPIRED] + w->seen[EVENT_LEASE_REFUSED], 0);
	assert_int_equal(self_of(w, 0).view.epoch, epoch);
	assert_int_equal(peer(w, 1, 0).state, PEER_MEMBER);
	world_free(w);
}

/* Not just by the next beat or answer. */
TEST(stall_expires_in_time)
{
	for (uint64_t phase = 0; phase < 10 * MS; phase += 1300) {
		struct world *w = world_of(3, 0, 300 * MS);

		run_until(w, phase, NULL);
		w->frozen[0] = true;
		assert_true(run_until(w, USEC_PER_SEC, said_expired));
		assert_in_range(w->last[EVENT_NODE_STALL_EXPIRED].arg[0], 300 * MS, 300 * MS + 10);
		world_free(w);
	}
}

/* At the limit, by the word of its kernel; and while its lease goes on nobody else has one. */
TEST(stall_expires)
{
	struct world *w = world_of(3, 0, 300 * MS);
	ha_time since = w->now;
	uint64_t us;

	w->frozen[0] = true;
	assert_true(run_until(w, USEC_PER_SEC, said_expired));
	us = ha_time_since(w->now, since);
	assert_in_range(us, 285 * MS, 305 * MS);
	assert_in_range(w->last[EVENT_NODE_STALL_EXPIRED].arg[0], 300 * MS, 301 * MS);
	assert_int_equal(w->last[EVENT_NODE_STALL_EXPIRED].arg[1], 300 * MS);
	assert_int_equal(w->seen[EVENT_NODE_SILENT], 1); /* what others look for */
	assert_true(holds(w, 0));
	assert_true(run_until(w, 100 * MS, on_1));
	assert_false(holds(w, 0));
	assert_true(w->running[0][0]); /* its agent knows nothing of it */
	/* it wakes up: the kernel was refused the lease (K5) */
	thaw(w, 0);
	run_until(w, 5 * MS, NULL);
	assert_int_equal(w->seen[EVENT_LEASE_REFUSED], 1);
	assert_int_equal(w->seen[EVENT_LEASE_KEPT], 0);
	assert_false(w->running[0][0]);
	run_until(w, USEC_PER_SEC, NULL);
	assert_int_equal(peer(w, 1, 0).state, PEER_MEMBER);
	assert_true(holds(w, 1));
	world_free(w);
}

/* Nothing but addresses. */
static struct world *world_of_addresses(void)
{
	struct world *w = world_new(3, 0);

	w->config.resources[1].address = true;
	kernel_path(w, 300 * MS);
	assert_true(run_until(w, 5 * USEC_PER_SEC, on_0));
	run_until(w, USEC_PER_SEC, NULL);
	memset(w->seen, 0, sizeof w->seen);
	return w;
}

static bool said_proof(const struct world *w)
{
	return w->seen[EVENT_PROOF] != 0;
}

/* Rule Q6: its kernel says that it answers for nothing, so nobody waits for a lease to run out. */
TEST(dark)
{
	struct world *w = world_of_addresses();
	ha_time since = w->now;

	w->frozen[0] = true;
	w->kernels->gone[0] = true;
	while (holds(w, 0)) {
		since = w->now;
		run_until(w, 10, NULL);
	}
	assert_true(run_until(w, 40 * MS, on_1));
	assert_in_range(ha_time_since(w->now, since), 0, 5 * MS);
	assert_int_equal(w->seen[EVENT_PROOF], 1);
	assert_int_equal(w->last[EVENT_PROOF].arg[0], PROOF_DARK);
	thaw(w, 0);
	run_until(w, USEC_PER_SEC, NULL);
	assert_true(holds(w, 1) && !w->running[0][0]);
	world_free(w);
}

/* What the agent had yet to tell of its lease, when it stopped, changes nothing (K5). */
TEST(dark_before_the_word)
{
	struct world *w = world_of_addresses();
	struct kernel_state *s = &w->kernels->node[0];
	__u64 word = s->word, installed = s->installed;

	w->frozen[0] = true;
	assert_true(run_until(w, USEC_PER_SEC, said_proof));
	lease_set_word(s, lease_generation(word) + 2, w->now.us + USEC_PER_SEC, installed,
		       installed);
	assert_false(holds(w, 0));
	world_free(w);
}

/* Rule Q6 is about addresses that a kernel lets nobody reach, and that have not failed to stop. */
TEST(not_dark)
{
	for (int what = 0; what < 3; what++) {
		struct world *w = world_of_addresses();
		struct core_event e = {.type = CORE_EVENT_OBSTACLE};

		e.obstacle.obstacle = OBSTACLE_LEASE;
		e.obstacle.text = "";
		if (what == 1)
			step(w, 0, &e);
		run_until(w, 50 * MS, NULL);
		w->frozen[0] = true;
		if (what == 2) /* the coordinator does not hear of it */
			w->kernels->lose[0][1] = true;
		while (holds(w, 0))
			run_until(w, 10, NULL);
		assert_int_equal(run_until(w, 20 * MS, on_1), what == 0);
		world_free(w);
	}
}

/* Cut off as well: nobody refuses, and the lease just ends. */
TEST(wakes_with_a_lease_that_lapsed)
{
	struct world *w = world_of(3, 0, 10 * USEC_PER_SEC);

	w->frozen[0] = true;
	run_until(w, 500 * MS, NULL);
	assert_true(holds(w, 0));
	isolate(w, 0, true);
	assert_true(run_until(w, 200 * MS, on_1));
	assert_false(holds(w, 0));
	thaw(w, 0);
	run_until(w, 5 * MS, NULL);
	assert_int_equal(w->seen[EVENT_LEASE_EXPIRED], 1);
	assert_int_equal(w->seen[EVENT_LEASE_REFUSED] + w->seen[EVENT_LEASE_KEPT], 0);
	assert_false(w->running[0][0]);
	world_free(w);
}

static uint64_t time_to_silence(bool kernel, uint64_t phase_us)
{
	struct world *w = world_new(3, 0);
	ha_time since;
	uint64_t us;

	if (kernel)
		kernel_path(w, 10 * USEC_PER_SEC);
	assert_true(run_until(w, 5 * USEC_PER_SEC, on_0));
	run_until(w, USEC_PER_SEC + phase_us, NULL);
	w->seen[EVENT_NODE_SILENT] = w->seen[EVENT_NODE_STALLED] = 0;
	isolate(w, 0, true);
	since = w->now;
	assert_true(run_until(w, 200 * MS, said_silent));
	us = ha_time_since(w->now, since);
	assert_int_equal(w->seen[EVENT_NODE_STALLED], 0);
	world_free(w);
	return us;
}

/* A node that is gone with its kernel is found as fast as without a kernel path. */
TEST(cut_is_found_as_before)
{
	for (uint64_t phase = 0; phase < 10 * MS; phase += 700)
		assert_int_equal(time_to_silence(true, phase), time_to_silence(false, phase));
}

/* Rule K16: by an agent that ended by itself, or by what cleared away after it. */
static void end_lease(struct kernels *k, uint8_t i)
{
	lease_set_word(&k->node[i], lease_generation(k->node[i].word) + 1, 0, 0, 0);
}

/* Its beats alone are lost, or its agent has ended, or another one is there: not stalled. */
TEST(what_is_not_a_stall)
{
	for (int what = 0; what < 4; what++) {
		struct world *w = world_of(3, 0, 10 * USEC_PER_SEC);

		if (what == 0)
			w->lose[0][1] = w->lose[0][2] = true;
		if (what > 0)
			w->dead[0] = true;
		w->kernels->gone[0] = what == 1;
		if (what == 1)
			end_lease(w->kernels, 0);
		if (what == 2)
			w->kernels->node[0].incarnation++;
		w->kernels->off[0] = what == 3;
		assert_true(run_until(w, 45 * MS, said_silent));
		assert_int_equal(w->last[EVENT_NODE_SILENT].node, 0);
		assert_int_equal(w->seen[EVENT_NODE_STALLED], 0);
		/* a kernel that goes on is not a beat */
		run_until(w, 200 * MS, NULL);
		assert_int_equal(peer(w, 1, 0).state, PEER_SILENT);
		world_free(w);
	}
}

/* The kernel of a stalled node falls silent too, or its agent ends. */
TEST(stall_that_ends_badly)
{
	for (int ends = 0; ends < 2; ends++) {
		struct world *w = world_of(3, 0, 10 * USEC_PER_SEC);

		w->frozen[0] = true;
		run_until(w, 500 * MS, NULL);
		assert_int_equal(peer(w, 1, 0).state, PEER_STALLED);
		w->kernels->gone[0] = ends;
		w->kernels->off[0] = !ends;
		if (ends)
			end_lease(w->kernels, 0);
		assert_true(run_until(w, 45 * MS, said_silent));
		assert_int_equal(w->seen[EVENT_NODE_STALL_EXPIRED], 0);
		assert_true(run_until(w, 200 * MS, on_1));
		world_free(w);
	}
}

/* It has left, and said so: that its agent does nothing then is no news. */
TEST(who_left_is_not_stalled)
{
	struct world *w = world_of(2, 0, 10 * USEC_PER_SEC);

	w->force = true;
	request(w, 0, REQUEST_NODE_STOP, 1);
	while (self_of(w, 1).mode != NODE_MODE_STOPPED)
		run_until(w, 100, NULL);
	while (peer(w, 0, 1).mode != NODE_MODE_STOPPED)
		run_until(w, 10, NULL);
	w->frozen[1] = true;
	run_until(w, 300 * MS, NULL);
	assert_int_equal(w->seen[EVENT_NODE_STALLED] + w->seen[EVENT_NODE_SILENT], 0);
	assert_int_equal(peer(w, 0, 1).state, PEER_LEFT);
	world_free(w);
}

/* Another agent of the node is a restart, not the end of a stall. */
TEST(stalled_and_restarted)
{
	struct world *w = world_of(3, 0, 10 * USEC_PER_SEC);

	w->frozen[1] = true;
	run_until(w, 300 * MS, NULL);
	assert_int_equal(peer(w, 0, 1).state, PEER_STALLED);
	boot(w, 1);
	run_until(w, 25 * MS, NULL);
	assert_int_equal(w->seen[EVENT_NODE_RESTARTED], 2);
	assert_int_equal(w->seen[EVENT_NODE_RESUMED], 0);
	holds_for(w, 0, USEC_PER_SEC);
	assert_int_equal(peer(w, 0, 1).state, PEER_MEMBER);
	world_free(w);
}

/* Only a beat makes a silent one heard: not that it stalls as well. */
TEST(silent_and_then_stalled)
{
	struct world *w = world_of(2, 0, 10 * USEC_PER_SEC);

	w->lose[0][1] = true;
	assert_true(run_until(w, 45 * MS, said_silent));
	w->frozen[0] = true;
	run_until(w, 200 * MS, NULL);
	/* its kernel grants on, so that it is still in the view */
	assert_int_equal(self_of(w, 1).view.members, 3);
	assert_int_equal(w->seen[EVENT_NODE_STALLED], 0);
	assert_int_equal(peer(w, 1, 0).state, PEER_SILENT);
	world_free(w);
}

/* Nor does a timeout that grows wake a stalled one. */
TEST(longer_timeout_of_a_stalled_one)
{
	struct world *w = world_of(3, 0, 10 * USEC_PER_SEC);
	struct core *core;

	w->frozen[0] = true;
	assert_true(run_until(w, 60 * MS, said_stalled));
	run_until(w, 0, NULL);
	w->config.self = 1;
	w->config.timeout_us = 300 * MS;
	w->config.lease_us = 400 * MS;
	assert_int_equal(core_reconfigure(w->core[1], &w->config, &core), 0);
	core_free(w->core[1]);
	w->core[1] = core;
	step(w, 1, &(struct core_event){.type = CORE_EVENT_TICK});
	step(w, 1, &(struct core_event){.type = CORE_EVENT_TICK});
	assert_int_equal(peer(w, 1, 0).state, PEER_STALLED);
	assert_int_equal(w->seen[EVENT_NODE_RESUMED], 0);
	world_free(w);
}

/*
 * It goes on now and then, and its beats are lost: for the stall timeout it is taken for one that
 * has yet to be heard, and not for ever.
 */
TEST(stalled_again_and_again)
{
	struct world *w = world_of(3, 0, 300 * MS);

	w->frozen[1] = true;
	run_until(w, 40 * MS, NULL);
	assert_int_equal(peer(w, 0, 1).state, PEER_STALLED);
	for (int k = 0; k < 9; k++) {
		assert_int_equal(peer(w, 0, 1).state, PEER_STALLED);
		w->kernels->node[1].progress++;
		w->kernels->node[1].progress_at = w->now.us - 8 * MS;
		run_until(w, 27 * MS, NULL);
	}
	assert_int_equal(peer(w, 0, 1).state, PEER_STALLED);
	run_until(w, 27 * MS, NULL);
	assert_int_equal(peer(w, 0, 1).state, PEER_SILENT);
	assert_true(said_expired(w));
	world_free(w);
}

/* It goes on for good, and nothing comes of it. */
TEST(stalled_and_then_not_heard)
{
	struct world *w = world_of(3, 0, 10 * USEC_PER_SEC);

	w->frozen[1] = true;
	run_until(w, 500 * MS, NULL);
	w->lose[1][0] = w->lose[1][2] = true;
	thaw(w, 1);
	run_until(w, 20 * MS, NULL);
	assert_int_equal(peer(w, 0, 1).state, PEER_STALLED);
	assert_true(run_until(w, 15 * MS, said_silent));
	assert_int_equal(w->seen[EVENT_NODE_RESUMED], 0);
	world_free(w);
}

/* One that is in no view is not waited for. */
TEST(only_members_are_stalled)
{
	struct world *w = world_new(3, 0);

	kernel_path(w, 60 * USEC_PER_SEC);
	w->lose[2][1] = w->lose[1][2] = true; /* keeps 2 out of the view */
	assert_true(run_until(w, 5 * USEC_PER_SEC, on_0));
	run_until(w, USEC_PER_SEC, NULL);
	assert_int_equal(self_of(w, 0).view.members, 3);
	w->frozen[2] = true;
	run_until(w, 500 * MS, NULL);
	assert_int_equal(w->seen[EVENT_NODE_STALLED], 0);
	assert_int_equal(peer(w, 0, 2).state, PEER_SILENT);
	world_free(w);
}

/* This agent did not run: neither the age nor the silence of others grows by that (D3). */
TEST(own_stall_judges_nobody)
{
	struct world *w = world_of(3, 0, 2 * USEC_PER_SEC);

	w->frozen[0] = true;
	run_until(w, 500 * MS, NULL);
	w->frozen[1] = true;
	run_until(w, 1000 * MS, NULL);
	thaw(w, 1); /* before it hears anything */
	run_until(w, 0, NULL);
	assert_int_equal(peer(w, 1, 0).state, PEER_STALLED);
	run_until(w, 100 * MS, NULL);
	assert_int_equal(w->seen[EVENT_NODE_STALL_EXPIRED] + w->seen[EVENT_NODE_SILENT], 0);
	assert_int_equal(peer(w, 1, 0).state, PEER_STALLED);
	assert_true(holds(w, 0));
	world_free(w);
}

TEST(limits_of_the_stall_timeout)
{
	struct world *w = world_new(2, 0);
	struct core *core;

	w->config.stall_timeout_us = w->config.timeout_us - 1;
	assert_int_equal(core_new(&w->config, NULL, NULL, w->now, &core), -22);
	w->config.stall_timeout_us = UINT64_MAX / 4;
	assert_int_equal(core_new(&w->config, NULL, NULL, w->now, &core), -22);
	w->config.stall_timeout_us = w->config.timeout_us;
	assert_int_equal(core_new(&w->config, NULL, NULL, w->now, &core), 0);
	core_free(core);
	world_free(w);
}

/* With none it counts as failed at once, as before the kernel path. */
TEST(no_stall_timeout)
{
	struct world *w = world_of(3, 0, 0);

	w->frozen[0] = true;
	assert_true(run_until(w, 45 * MS, said_silent));
	assert_int_equal(w->seen[EVENT_NODE_STALLED], 0);
	world_free(w);
}

/* ---- what waits for a stalled one ---- */

/* Who leaves does not wait for the word of one that cannot say it. */
TEST(leaving_while_one_is_stalled)
{
	struct world *w = world_of(3, 0, 60 * USEC_PER_SEC);

	w->frozen[2] = true;
	run_until(w, 200 * MS, NULL);
	step(w, 1, &(struct core_event){.type = CORE_EVENT_LEAVE});
	run_until(w, 30 * MS, NULL);
	assert_true(w->dead[1]);
	world_free(w);
}

/* Rule F2: a stalled one is nobody to leave a group to. */
TEST(final_action_while_one_is_stalled)
{
	for (int stalled = 0; stalled < 2; stalled++) {
		struct world *w = world_new(3, 1);
		struct core_event e = {.type = CORE_EVENT_MONITOR};

		w->config.n_monitors = 1;
		w->config.monitors[0] = (struct core_monitor_config){.nodes = 7,
								     .active_group = UINT16_MAX,
								     .active_resource = UINT16_MAX,
								     .recovery = RECOVER_NODE,
								     .final = FINAL_SHUTDOWN};
		kernel_path(w, 60 * USEC_PER_SEC);
		assert_true(run_until(w, 5 * USEC_PER_SEC, on_0));
		run_until(w, USEC_PER_SEC, NULL);
		w->frozen[1] = stalled;
		run_until(w, 200 * MS, NULL);
		e.monitor.status = MONITOR_ERROR;
		step(w, 0, &e);
		assert_int_equal(w->seen[EVENT_FINAL_SUPPRESSED] != 0, stalled);
		assert_int_equal(w->seen[EVENT_FINAL_ACTION] != 0, !stalled);
		world_free(w);
	}
}

TEST(no_group_goes_to_a_stalled_node)
{
	struct world *w = world_of(3, 0, 2 * USEC_PER_SEC);

	w->frozen[1] = true;
	run_until(w, 200 * MS, NULL);
	/* a command that needs everybody's word waits for it, and the group goes on meanwhile */
	request(w, 0, REQUEST_GROUP_MOVE, NODE_NONE);
	holds_for(w, 0, 200 * MS);
	assert_int_equal(w->last_answer, ANSWER_NONE);
	assert_int_equal(group_of(w, 0, 0).blocked, GROUP_BLOCK_NONE);
	thaw(w, 1);
	run_until(w, 500 * MS, NULL);
	assert_int_equal(w->last_answer, ANSWER_ACCEPTED);
	assert_int_equal(group_of(w, 0, 0).waits_node, NODE_NONE);
	assert_int_equal(owner(w), 1);
	/* so does one that names the stalled node, and meanwhile the group stays where it is */
	w->frozen[0] = true;
	run_until(w, 200 * MS, NULL);
	request(w, 2, REQUEST_GROUP_MOVE, 0);
	run_until(w, 200 * MS, NULL);
	assert_int_equal(w->last_answer, ANSWER_NONE);
	assert_int_equal(owner(w), 1);
	world_free(w);
}

/* A third one that does not respond is no reason to have a service down: it stays meanwhile. */
TEST(orders_wait_for_a_stalled_one)
{
	static const uint8_t orders[][2] = {{REQUEST_GROUP_MOVE, 1}, {REQUEST_NODE_STOP, 0}};

	for (size_t i = 0; i < sizeof orders / sizeof *orders; i++) {
		struct world *w = world_of(3, 0, 600 * MS);

		w->frozen[2] = true;
		run_until(w, 200 * MS, NULL);
		assert_int_equal(peer(w, 0, 2).state, PEER_STALLED);
		request(w, 0, orders[i][0], orders[i][1]);
		holds_for(w, 0, 200 * MS);
		thaw(w, 2);
		assert_true(run_until(w, 500 * MS, on_1));
		assert_int_equal(w->last_answer, ANSWER_ACCEPTED);
		world_free(w);
	}
}

/* The only place left is stalled: that is why. */
TEST(block_of_the_only_place)
{
	struct world *w = world_of(3, 1, 60 * USEC_PER_SEC);

	request(w, 0, REQUEST_GROUP_STOP, NODE_NONE);
	run_until(w, 300 * MS, NULL);
	assert_int_equal(owner(w), -1);
	w->fail_start[0] = true;
	w->frozen[1] = true;
	run_until(w, 200 * MS, NULL);
	request(w, 0, REQUEST_GROUP_START, NODE_NONE);
	run_until(w, 200 * MS, NULL);
	assert_int_equal(group_of(w, 0, 0).blocked, GROUP_BLOCK_STALLED);
	assert_int_equal(group_of(w, 0, 0).waits_node, 1);
	assert_string_equal(group_block_to_string(GROUP_BLOCK_STALLED), "stalled");
	world_free(w);
}

/* A better node is fit again, and another one is stalled: nothing is taken away for that. */
TEST(no_failback_while_one_is_stalled)
{
	struct world *w = world_new(3, 0);

	w->config.groups[0].failback = true;
	kernel_path(w, 60 * USEC_PER_SEC);
	assert_true(run_until(w, 5 * USEC_PER_SEC, on_0));
	run_until(w, USEC_PER_SEC, NULL);
	w->slow_start[1] = 1;
	isolate(w, 0, true);
	run_until(w, 200 * MS, NULL);
	isolate(w, 0, false);
	run_until(w, 300 * MS, NULL);
	assert_int_equal(self_of(w, 1).view.members, 7);
	w->frozen[2] = true;
	run_until(w, 100 * MS, NULL);
	assert_int_equal(peer(w, 1, 2).state, PEER_STALLED);
	answer(w, 1, 0, true);
	assert_true(on_1(w));
	holds_for(w, 1, 2 * USEC_PER_SEC);
	thaw(w, 2);
	assert_true(run_until(w, 500 * MS, on_0));
	world_free(w);
}
