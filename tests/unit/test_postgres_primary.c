/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: compute */
/*
 * Tests the commit rules of a primary (U21, U22, U33) against a model in which the server, its
 * standbys, the supervisor and the cluster act in random order.
 */
#include "agent/drivers/postgres/primary.h"
#include "tests/unit/test.h"

struct model {
	uint64_t rng_state;
	ha_time now;
	struct primary_state p;
	unsigned int n_peers;
	bool strict, faults;
	/*
	 * The state of the simulated server. After a change of the commit rule, sessions see the
	 * new rule first. Commits begin to wait for standbys only when the checkpointer has seen it
	 * too.
	 */
	uint64_t lsn, acknowledged, standby_lsn[STANDBYS_MAX];
	unsigned int streaming, members, out_of_service;
	struct commit_rule rule;
	bool commits_wait;
	struct primary_input query_result, seen;
	/*
	 * The state of the simulated cluster. Bit s of `possible` is set if the cluster's record
	 * may list the set of standbys s as in sync.
	 */
	unsigned int possible, change, stored_change;
};

static unsigned int random_below(struct model *w, unsigned int n)
{
	w->rng_state = w->rng_state * 6364136223846793005ULL + 1442695040888963407ULL;
	return (unsigned int)(w->rng_state >> 33) % n;
}

static unsigned int count_standbys_at(const struct model *w, unsigned int set, uint64_t lsn)
{
	unsigned int n = 0;

	for (unsigned int i = 0; i < w->n_peers; i++)
		n += (set >> i & 1) && w->standby_lsn[i] >= lsn;
	return n;
}

static void probe_server(struct model *w)
{
	w->query_result = (struct primary_input){.probed_at = w->now,
						 .local_lsn = w->lsn,
						 .strict = w->strict,
						 .timeout_us = USEC_PER_SEC};
	for (unsigned int i = 0; i < w->n_peers; i++)
		w->query_result.standby_lsn[i] = w->streaming >> i & 1 ? w->standby_lsn[i] : 0;
}

static void step_server(struct model *w)
{
	unsigned int i = random_below(w, w->n_peers);

	switch (random_below(w, 8)) {
	case 0:
		w->lsn++;
		break;
	case 1:
		w->rule = w->p.rule;
		break;
	case 2:
		if (!random_below(w, 8))
			w->commits_wait = w->rule.acks;
		break;
	case 3:
		w->streaming ^= w->faults && !random_below(w, w->streaming >> i & 1 ? 40 : 10)
					? 1U << i
					: 0;
		w->members ^=
			w->faults && !random_below(w, w->members >> i & 1 ? 60 : 10) ? 1U << i : 0;
		w->out_of_service ^= w->faults && !random_below(w, 60) ? 1U << i : 0;
		break;
	case 4:
		probe_server(w);
		break;
	case 5:
		w->seen = w->query_result;
		break;
	default:
		if (w->streaming >> i & 1)
			w->standby_lsn[i] =
				w->lsn - (random_below(w, 2) && w->lsn > w->standby_lsn[i]);
		break;
	}
	while (w->acknowledged < w->lsn &&
	       (!w->commits_wait ||
		count_standbys_at(w, w->rule.standbys, w->acknowledged + 1) >= w->rule.acks))
		w->acknowledged++;
}

/* Drives the state machine as the supervisor does. */
static void step_supervisor(struct model *w)
{
	const struct primary_state before = w->p;

	if (w->p.has_report && w->stored_change == w->change && !random_below(w, 5))
		primary_set_recorded(&w->p);
	w->seen.members = w->members;
	w->seen.out_of_service = w->out_of_service;
	primary_update_sync_state(&w->p, &w->seen);
	if (primary_needs_sync_confirmation(&w->p) && commit_rule_equal(w->rule, w->p.rule) &&
	    !random_below(w, 5)) {
		w->commits_wait |= w->p.was_asynchronous;
		primary_set_sync_confirmed(&w->p, ha_time_add(w->now, 1));
	}
	if (w->p.has_report != before.has_report || w->p.in_sync != before.in_sync) {
		w->change++;
		w->possible |= 1U << w->p.in_sync;
	}
}

static void check_invariants(const struct model *w)
{
	for (unsigned int set = 0; set < 1U << w->n_peers; set++) {
		unsigned int replicas = count_standbys_at(w, set, 0) + 1;

		if (!(w->possible >> set & 1))
			continue;
		assert_true(2 * (count_standbys_at(w, set, w->acknowledged) + 1) > replicas);
		assert_true(2 * (count_standbys_at(w, set, w->p.acknowledged_lsn) + 1) > replicas);
	}
	assert_true(!w->strict || count_standbys_at(w, ~0U, w->acknowledged) > 0);
}

static void run_model(struct model *w, unsigned int steps)
{
	while (steps--) {
		w->now = ha_time_add(w->now, 1 + random_below(w, 10000));
		step_server(w);
		if (random_below(w, 2))
			step_supervisor(w);
		if (w->p.has_report && !random_below(w, 20)) {
			w->stored_change = w->change;
			w->possible = 1U << w->p.in_sync;
		}
		check_invariants(w);
	}
}

TEST(majority_of_every_record_has_all_commits)
{
	unsigned int changes = 0;

	for (unsigned int seed = 1; seed <= 160; seed++) {
		struct model w = {.rng_state = seed,
				  .now = {1},
				  .n_peers = 1 + seed % STANDBYS_MAX,
				  .strict = seed % 3 == 0,
				  .faults = true,
				  .lsn = 1,
				  .commits_wait = true};
		unsigned int all = (1U << w.n_peers) - 1, in_record = random_below(&w, all + 1);

		primary_init(&w.p, w.n_peers, in_record, w.now);
		w.rule = w.p.rule;
		w.possible = 1U << in_record;
		w.streaming = w.members = all;
		probe_server(&w);
		w.seen = w.query_result;
		run_model(&w, 20000);
		/* Once the faults end, all standbys must be recorded as in sync again. */
		w.faults = false;
		w.streaming = w.members = all;
		run_model(&w, 4000);
		/* Standbys that are out of service count only if there are no others (U38). */
		assert_int_equal(w.p.in_sync, all & ~w.out_of_service ?: all);
		w.out_of_service = 0;
		run_model(&w, 4000);
		assert_int_equal(w.p.in_sync, all);
		assert_int_equal(w.p.rule.acks, (w.n_peers + 1) / 2);
		assert_true(w.p.acknowledged_lsn + 100 > w.lsn && !primary_is_frozen(&w.p));
		changes += w.change;
	}
	assert_true(changes > 3000);
}

static void observe(struct primary_state *p, uint64_t ms, uint64_t local_lsn, uint64_t standby_lsn)
{
	primary_update_sync_state(p, &(struct primary_input){.probed_at = {ms * USEC_PER_MSEC},
							     .local_lsn = local_lsn,
							     .standby_lsn = {standby_lsn},
							     .members = 1,
							     .timeout_us = 3 * USEC_PER_SEC});
}

TEST(silent_standby_is_dropped_after_grace_period)
{
	struct primary_state p;

	primary_init(&p, 1, 1, HA_TIME_ZERO);
	observe(&p, 900, 10, 0); /* The previous primary is still starting. */
	assert_false(p.has_report || primary_is_frozen(&p));
	observe(&p, 2000, 10, 10);
	assert_true(p.has_report && p.in_sync);
	observe(&p, 2200, 11, 0); /* A crashing server can report this as its last state. */
	observe(&p, 4900, 12, 10);
	assert_true(p.in_sync);
	observe(&p, 5300, 12, 10);
	assert_true(!p.in_sync && primary_is_frozen(&p));
	primary_set_recorded(&p);
	observe(&p, 5400, 13, 10);
	assert_false(primary_is_frozen(&p) || p.rule.acks);
}

TEST(standby_may_change_its_link_until_the_deadline)
{
	struct primary_state p;

	primary_init(&p, 1, 1, HA_TIME_ZERO);
	observe(&p, 2000, 10, 10);
	primary_await_reconnection(&p, 0, (ha_time){5 * USEC_PER_SEC});
	observe(&p, 2100, 11, 10); /* The old sender still exists. */
	observe(&p, 4900, 11, 0);
	assert_true(p.in_sync && p.rule.acks);
	observe(&p, 5000, 11, 0);
	assert_false(p.in_sync);
	/* A standby that is lost stays so. */
	primary_await_reconnection(&p, 0, (ha_time){9 * USEC_PER_SEC});
	observe(&p, 5100, 11, 0);
	assert_true(primary_is_frozen(&p));
}

TEST(standby_out_of_service_replaces_the_last_other_one)
{
	struct primary_input in = {.probed_at = {2 * USEC_PER_SEC},
				   .local_lsn = 10,
				   .standby_lsn = {10, 10},
				   .members = 3,
				   .out_of_service = 1,
				   .timeout_us = USEC_PER_SEC};
	struct primary_state p;

	primary_init(&p, 2, 3, HA_TIME_ZERO);
	for (int i = 0; i < 6; i++) {
		primary_update_sync_state(&p, &in);
		assert_int_equal(p.rule.acks, i ? 1 : 2);
		if (primary_needs_sync_confirmation(&p))
			primary_set_sync_confirmed(&p, in.probed_at);
		else
			primary_set_recorded(&p);
		if (i == 2) {
			assert_int_equal(p.rule.standbys, 2);
			in.members = 1;
		}
	}
	assert_true(p.in_sync == 1 && p.rule.standbys == 1);
}

TEST(standby_that_went_back_is_dropped)
{
	struct primary_state p;

	primary_init(&p, 1, 1, HA_TIME_ZERO);
	observe(&p, 100, 50, 50);
	observe(&p, 200, 50, 20);
	observe(&p, 400, 50, 30);
	assert_int_equal(p.in_sync, 0);
}

TEST(position_inside_a_record_is_not_remembered)
{
	struct primary_state p;

	primary_init(&p, 1, 1, HA_TIME_ZERO);
	observe(&p, 100, 8000, 8000);
	observe(&p, 200, 9000, 8192);
	assert_int_equal(p.acknowledged_lsn, 8000);
}

TEST(parked_primary_keeps_its_standby)
{
	struct primary_input in = {.local_lsn = 11,
				   .standby_lsn = {10},
				   .members = 1,
				   .blocked = true,
				   .timeout_us = 3 * USEC_PER_SEC};
	struct primary_state p;

	primary_init(&p, 1, 1, HA_TIME_ZERO);
	observe(&p, 100, 10, 10);
	primary_set_recorded(&p);
	for (unsigned int ms = 200; ms <= 30000; ms += 100) {
		in.probed_at = (ha_time){ms * USEC_PER_MSEC};
		in.standby_lsn[0] = ms < 10000 ? 10 : 0;
		primary_update_sync_state(&p, &in);
	}
	observe(&p, 30900, 11, 0);
	assert_int_equal(p.in_sync, 1);
	observe(&p, 31100, 11, 0); /* The standby has had one second to return. */
	assert_true(!p.in_sync && primary_is_frozen(&p));
}
