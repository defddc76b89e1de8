/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Answers of kernels, grants by probe and the lease (docs/kernel.md), in small stories. */
#include "tests/unit/core_stall.h"

/* An answer that waited in the socket while this agent did not run is as good as a fresh one. */
TEST(answer_that_waited)
{
	struct world *w = world_of(2, 0, 2 * USEC_PER_SEC);
	struct core_event e = {.type = CORE_EVENT_PROBE_ANSWER};
	struct probe p;

	run_until(w, 3 * MS, NULL);
	core_probe(w->core[0], 1, w->now, &p);
	e.probe.answer.incarnation = p.incarnation;
	e.probe.answer.stamp = p.stamp;
	e.probe.answer.from = 1;
	w->frozen[0] = true;
	run_until(w, 1000 * MS, NULL);
	w->frozen[0] = false;
	w->seen[EVENT_KERNEL_DOWN] = 0;
	step(w, 0, &e);
	assert_int_equal(peer(w, 0, 1).kernel_paths, 1);
	assert_int_equal(w->seen[EVENT_KERNEL_DOWN], 0);
	assert_in_range(peer(w, 0, 1).kernel_rtt_us, 1000 * MS, 1010 * MS);
	world_free(w);
}

/* ---- answers that do not count (D1) ---- */

static struct core_event answer_of(const struct world *w, uint8_t at, uint8_t from)
{
	struct core_event e = {.type = CORE_EVENT_PROBE_ANSWER};

	e.probe.answer.incarnation = self_of(w, at).incarnation;
	e.probe.answer.stamp = w->now;
	e.probe.answer.from = from;
	e.probe.answer.from_incarnation = peer(w, at, from).incarnation;
	e.probe.answer.grant = true;
	e.probe.answer.lease_us = 40 * MS;
	return e;
}

TEST(answers_that_do_not_count)
{
	for (int what = 0; what < 9; what++) {
		struct world *w = world_of(2, 0, 2 * USEC_PER_SEC);
		struct core_event e;

		isolate(w, 1, true); /* its grants run out */
		w->kernels->n_notes = 0;
		run_until(w, 20 * MS, NULL);
		e = answer_of(w, 0, 1);
		e.probe.answer.incarnation += what == 1;
		e.probe.answer.incarnation -= what == 2;
		e.probe.answer.stamp.us += what == 3 ? USEC_PER_SEC : 0;
		if (what == 4)
			e.probe.answer.stamp.us -= 60 * MS;
		if (what == 5)
			e.probe.answer.from = 0;
		if (what == 6)
			e.probe.answer.from = 7;
		if (what == 7)
			e.probe.link = 1;
		if (what == 8) {
			e.probe.answer.grant = false;
			step(w, 0, &e);
			e.probe.answer.grant = true; /* the same stamp again */
		}
		step(w, 0, &e);
		if (what == 3) { /* and keeps no other one from being heard */
			e.probe.answer.stamp = w->now;
			step(w, 0, &e);
		}
		run_until(w, 30 * MS, NULL);
		/* only these are grants that keep the lease */
		assert_int_equal(self_of(w, 0).lease_valid, what == 0 || what == 3);
		world_free(w);
	}
}

/* Older than the timeout: it brings no path back. */
TEST(old_answers)
{
	struct world *w = world_of(2, 0, 2 * USEC_PER_SEC);
	struct core_event e;

	w->kernels->lose[0][1] = w->kernels->lose[1][0] = true;
	run_until(w, 500 * MS, NULL);
	assert_int_equal(peer(w, 0, 1).kernel_paths, 0);
	for (int old = 1; old >= 0; old--) {
		e = answer_of(w, 0, 1);
		e.probe.answer.stamp.us -= old ? 30 * MS : 29 * MS;
		step(w, 0, &e);
		assert_int_equal(peer(w, 0, 1).kernel_paths, !old);
	}
	world_free(w);
}

/* The newest probe tells, by whatever link its answer came. */
TEST(slower_link)
{
	struct world *w = world_new(2, 0);
	struct core_event e;
	struct probe p;

	w->config.n_links = 2;
	kernel_path(w, 2 * USEC_PER_SEC);
	assert_true(run_until(w, 5 * USEC_PER_SEC, on_0));
	run_until(w, 5 * MS, NULL);
	e = answer_of(w, 1, 0);
	e.probe.answer.lease_epoch = self_of(w, 1).view.epoch;
	e.probe.answer.token = 5;
	step(w, 1, &e);
	e.probe.link = 1;
	e.probe.answer.token = 4;
	e.probe.answer.stamp.us -= MS;
	step(w, 1, &e);
	assert_int_equal(peer(w, 1, 0).kernel_paths, 3);
	core_probe(w->core[1], 0, w->now, &p);
	assert_true(p.grant);
	assert_int_equal(p.token, 5);
	world_free(w);
}

/* Rule L7: what was granted for a stamp of before the lease does not prolong it. */
TEST(grant_of_before_the_lease)
{
	for (int before = 0; before < 2; before++) {
		struct world *w = world_of(2, 0, 2 * USEC_PER_SEC);
		struct core_event e;
		ha_time began;

		w->kernels->lose[0][1] = w->kernels->lose[1][0] = true;
		isolate(w, 1, true);
		run_until(w, 200 * MS, NULL);
		isolate(w, 1, false);
		while (!self_of(w, 0).lease_valid)
			run_until(w, 100, NULL);
		began = w->now;
		run_until(w, 10 * MS, NULL);
		isolate(w, 1, true);
		e = answer_of(w, 0, 1);
		e.probe.answer.lease_us = 200 * MS;
		e.probe.answer.stamp.us = began.us + 5 * MS - (before ? 6 * MS : 0);
		step(w, 0, &e);
		run_until(w, 100 * MS, NULL);
		assert_int_equal(self_of(w, 0).lease_valid, !before);
		world_free(w);
	}
}

/* ---- grants by probe (K6) ---- */

TEST(grants_by_probe)
{
	struct world *w = world_of(3, 0, 2 * USEC_PER_SEC);
	struct core_event e = answer_of(w, 1, 0);
	struct probe p;

	core_probe(w->core[1], 0, w->now, &p);
	assert_true(p.grant);
	assert_false(p.outside);
	assert_int_equal(p.lease_us, 40 * MS);
	assert_int_equal(p.installed, self_of(w, 1).view.epoch);
	assert_int_equal(p.to_incarnation, self_of(w, 0).incarnation);
	/* who holds nothing needs nothing; and a lease of before a view without it gets nothing */
	run_until(w, 1 * MS, NULL);
	e.probe.answer.stamp = w->now;
	e.probe.answer.lease_epoch = 0;
	step(w, 1, &e);
	core_probe(w->core[1], 0, w->now, &p);
	assert_false(p.grant);
	e.probe.answer.stamp.us += 1;
	w->now.us += 1;
	e.probe.answer.lease_epoch = self_of(w, 1).view.epoch;
	e.probe.answer.token = 77;
	step(w, 1, &e);
	core_probe(w->core[1], 0, w->now, &p);
	assert_true(p.grant);
	assert_int_equal(p.token, 77);
	e.probe.answer.stamp.us += 1;
	w->now.us += 1;
	e.probe.answer.from_incarnation++;
	step(w, 1, &e);
	core_probe(w->core[1], 0, w->now, &p);
	assert_false(p.grant);
	world_free(w);
}

/* Rule L8: a lease that dates from before a view without its holder. */
TEST(probe_does_not_grant_to_the_excluded)
{
	struct world *w = world_of(3, 0, 2 * USEC_PER_SEC);
	struct core_event e;
	struct probe p;
	uint64_t before = self_of(w, 1).view.epoch;

	isolate(w, 0, true);
	assert_true(run_until(w, 200 * MS, on_1));
	isolate(w, 0, false);
	run_until(w, USEC_PER_SEC, NULL);
	assert_int_equal(self_of(w, 1).view.members, 7);
	e = answer_of(w, 1, 0);
	for (int old = 0; old < 2; old++) {
		w->now.us++;
		e.probe.answer.stamp = w->now;
		e.probe.answer.lease_epoch = old ? before : self_of(w, 1).view.epoch;
		step(w, 1, &e);
		core_probe(w->core[1], 0, w->now, &p);
		assert_int_equal(p.grant, !old);
	}
	world_free(w);
}

/*
 * Rule L4: what was granted by probe is waited for. Node 0 hears neither beats nor answers, but its
 * kernel is asked on: its beats tell stamps that are long over, and its lease goes on by probes.
 */
TEST(probes_are_waited_for)
{
	struct world *w = world_of(3, 0, 10 * USEC_PER_SEC);
	struct core_event e;
	struct probe p;
	ha_time granted;

	w->frozen[0] = true;
	run_until(w, USEC_PER_SEC, NULL);
	/* the newest token came just now, and is granted just now */
	e = answer_of(w, 2, 0);
	e.probe.answer.grant = false;
	e.probe.answer.lease_epoch = self_of(w, 2).view.epoch;
	e.probe.answer.age_us = USEC_PER_SEC;
	step(w, 2, &e);
	core_probe(w->core[2], 0, w->now, &p);
	assert_true(p.grant);
	granted = w->now;
	w->kernels->gone[0] = true;
	isolate(w, 0, true);
	e.probe.answer.gone = true;
	for (uint8_t i = 1; i < 3; i++) {
		e.probe.answer.stamp = w->now;
		e.probe.answer.stamp.us += i == 2;
		w->now = ha_time_max(w->now, e.probe.answer.stamp);
		e.probe.answer.incarnation = self_of(w, i).incarnation;
		step(w, i, &e);
	}
	assert_true(run_until(w, 200 * MS, on_1));
	assert_in_range(ha_time_since(w->now, granted), 42 * MS, 60 * MS);
	world_free(w);
}

/* ---- the lease (K1, K2, K5, K7) ---- */

static void note_lease(struct core *core, const struct core_event *event, ha_time now,
		       struct core_action ret[], unsigned int *n)
{
	struct core_actions *list = calloc(1, sizeof *list);

	assert_non_null(list);
	core_step(core, event, now, list);
	core_check(core);
	for (size_t k = 0; k < list->n; k++)
		if (list->action[k].type == CORE_ACTION_LEASE)
			ret[(*n)++] = list->action[k];
	free(list);
}

TEST(first_word_is_none)
{
	struct world *w = world_new(3, 0);
	struct core_action said[4];
	struct core *core;
	unsigned int n = 0;

	assert_int_equal(core_new(&w->config, NULL, NULL, w->now, &core), 0);
	note_lease(core, &(struct core_event){.type = CORE_EVENT_TICK}, w->now, said, &n);
	assert_int_equal(n, 1);
	assert_int_equal(said[0].lease.until.us, 0);
	assert_int_equal(said[0].lease.number, 1);
	assert_int_equal(said[0].lease.epoch, 0);
	note_lease(core, &(struct core_event){.type = CORE_EVENT_TICK}, w->now, said, &n);
	assert_int_equal(n, 1);
	core_free(core);
	world_free(w);
}

TEST(lease_numbers)
{
	struct world *w = world_of(3, 0, 10 * USEC_PER_SEC);
	uint64_t first = w->kernels->number[0], installed = w->kernels->node[0].installed;

	assert_int_equal(first, 2);
	assert_int_equal(installed, self_of(w, 0).view.epoch);
	/* another view, the same lease */
	isolate(w, 2, true);
	run_until(w, 300 * MS, NULL);
	assert_int_equal(w->kernels->number[0], first);
	assert_true(w->kernels->node[0].installed > installed);
	assert_int_equal(w->kernels->node[0].lease_epoch, self_of(w, 0).view.epoch);
	isolate(w, 1, true);
	run_until(w, 300 * MS, NULL);
	assert_int_equal(w->kernels->number[0], first + 1);
	assert_int_equal(w->kernels->node[0].lease_epoch, 0);
	assert_int_equal(w->kernels->node[0].installed, 0);
	isolate(w, 1, false);
	run_until(w, 500 * MS, NULL);
	assert_int_equal(w->kernels->number[0], first + 2);
	world_free(w);
}

/* What another lease was granted, or refused, is no news. */
TEST(kernel_of_another_lease)
{
	for (int what = 0; what < 4; what++) {
		struct world *w = world_of(2, 0, 10 * USEC_PER_SEC);
		struct core_event e = {.type = CORE_EVENT_KERNEL};
		bool kept;

		e.kernel.lease = w->kernels->number[0] - (what & 1);
		isolate(w, 1, true);
		run_until(w, 20 * MS, NULL);
		e.kernel.until[1] = ha_time_add(w->now, 60 * MS);
		e.kernel.refused_epoch = what & 2 ? 99 : 0;
		e.kernel.refused_by = 1;
		step(w, 0, &e);
		assert_int_equal(w->seen[EVENT_LEASE_REFUSED], what == 2);
		run_until(w, 50 * MS, NULL);
		kept = self_of(w, 0).lease_valid;
		assert_int_equal(kept, what == 0);
		/* nor is what is told when there is none */
		if (!kept) {
			w->seen[EVENT_LEASE_REFUSED] = 0;
			e.kernel.lease = w->kernels->number[0];
			e.kernel.refused_epoch = 99;
			step(w, 0, &e);
			assert_int_equal(w->seen[EVENT_LEASE_REFUSED], 0);
		}
		world_free(w);
	}
}

/* ---- ratio, configuration ---- */

static void set_ratio(struct world *w, uint16_t ratio, uint64_t us)
{
	struct core_event e = {.type = CORE_EVENT_REQUEST};

	e.request.kind = ratio > 1 ? REQUEST_RATIO_SET : REQUEST_RATIO_RESET;
	e.request.target = NODE_NONE;
	e.request.ratio = ratio;
	e.request.value = us;
	step(w, 0, &e);
	run_until(w, 500 * MS, NULL);
}

TEST(ratio)
{
	struct world *w = world_of(3, 0, 300 * MS);
	struct delegation d, then;

	core_delegation(w->core[1], &d);
	set_ratio(w, 4, 600 * USEC_PER_SEC);
	core_delegation(w->core[1], &then);
	assert_true(then.number > d.number);
	assert_int_equal(then.lease_us, 160 * MS);
	assert_int_equal(w->kernels->node[1].grant_lease_us, 160 * MS);
	w->frozen[0] = true;
	holds_for(w, 0, 1000 * MS);
	assert_int_equal(w->last[EVENT_NODE_STALLED].arg[1], 1200 * MS);
	assert_true(run_until(w, 300 * MS, said_expired));
	world_free(w);
}

/* Rules P4, R5: as long as the kernel may grant the longer lease, the disk says so. */
TEST(longer_leases_are_remembered)
{
	struct world *w = world_of(3, 0, 300 * MS);

	set_ratio(w, 4, 600 * USEC_PER_SEC);
	assert_int_equal(w->disk[1].lease_max_us, 160 * MS);
	w->hold_taken_back[1] = true;
	set_ratio(w, 1, 0);
	run_until(w, 5 * USEC_PER_SEC, NULL);
	assert_int_equal(w->disk[0].lease_max_us, 40 * MS);
	assert_int_equal(w->disk[1].lease_max_us, 160 * MS);
	step(w, 1, &w->taken_back[1]);
	run_until(w, 150 * MS, NULL);
	assert_int_equal(w->disk[1].lease_max_us, 160 * MS);
	run_until(w, 500 * MS, NULL);
	assert_int_equal(w->disk[1].lease_max_us, 40 * MS);
	world_free(w);
}

TEST(reconfigure)
{
	struct world *w = world_of(3, 0, 10 * USEC_PER_SEC);
	struct core *core;
	struct delegation d, then;

	core_delegation(w->core[1], &d);
	w->config.self = 1;
	w->config.groups[0].failback = true;
	assert_int_equal(core_reconfigure(w->core[1], &w->config, &core), 0);
	core_free(w->core[1]);
	w->core[1] = core;
	run_until(w, 300 * MS, NULL);
	core_delegation(w->core[1], &then);
	assert_memory_equal(&d, &then, sizeof d);
	assert_int_equal(peer(w, 1, 0).kernel_paths, 1);
	/* it lasts through a stall */
	w->frozen[0] = true;
	run_until(w, 300 * MS, NULL);
	assert_int_equal(peer(w, 1, 0).state, PEER_STALLED);
	assert_int_equal(core_reconfigure(w->core[1], &w->config, &core), 0);
	core_free(w->core[1]);
	w->core[1] = core;
	run_until(w, 300 * MS, NULL);
	assert_int_equal(peer(w, 1, 0).state, PEER_STALLED);
	holds_for(w, 0, 100 * MS);
	/* without a kernel path: what it may grant is taken back */
	w->config.kernel = false;
	assert_int_equal(core_reconfigure(w->core[1], &w->config, &core), 0);
	core_free(w->core[1]);
	w->core[1] = core;
	run_until(w, 20 * MS, NULL);
	core_delegation(w->core[1], &then);
	assert_true(then.number > d.number);
	assert_int_equal(w->kernels->node[1].peer[0].grant_incarnation, 0);
	world_free(w);
}
