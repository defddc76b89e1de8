/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the scheduling of checks and the evaluation of their results, on a virtual clock. */
#include "agent/helpers/monitor/plan.h"
#include "tests/unit/test.h"

#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MS USEC_PER_MSEC
#define S  USEC_PER_SEC

static const ha_time start = {1000 * S};

static struct monitor_plan make_plan(struct monitor_plan_config config)
{
	struct monitor_plan plan;

	if (config.interval_us == 0)
		config.interval_us = 10 * S;
	if (config.timeout_us == 0)
		config.timeout_us = 5 * S;
	monitor_plan_init(&plan, &config);
	return plan;
}

static ha_time time_after_start(uint64_t us)
{
	return ha_time_add(start, us);
}

/* ---- status reports ---- */

/*
 * A test case. Each character of `checks` is one check: g good, f failed, t timed out, i
 * impossible. The same position in `reports` is the resulting report: n NORMAL, c CAUTION, e ERROR,
 * or - for none.
 */
struct report_case {
	const char *checks, *reports;
	uint8_t retries;
	bool no_retry_on_timeout, no_recover_on_timeout;
};

static const struct report_case report_cases[] = {
	{"gggg", "n---", 0, false, false},
	{"fff", "eee", 0, false, false},
	{"gffg", "neen", 0, false, false},
	/*
	 * With retries, the first failed check reports CAUTION. ERROR is reported each time the
	 * retries are exhausted.
	 */
	{"gfffgf", "nc-enc", 2, false, false},
	{"ffffffff", "c-e--e--", 2, false, false},
	{"fgfgfg", "cncncn", 1, false, false},
	{"ffgff", "cence", 1, false, false},
	/* A good check resets the retry count, even after an error was reported. */
	{"fffgffgfff", "c-enc-nc-e", 2, false, false},
	/*
	 * A check that cannot run at all, for example because its program is missing, is not
	 * retried.
	 */
	{"iigi", "eene", 2, false, false},
	{"fig", "cen", 2, false, false},
	/* Timeouts count as failures. */
	{"ttt", "c-e", 2, false, false},
	{"ftf", "c-e", 2, false, false},
	/* If timeouts are not retried, a timeout is an immediate error. */
	{"tgft", "ence", 2, true, false},
	{"fft", "c-e", 2, true, false},
	{"ttt", "eee", 3, true, false},
	/* If timeouts trigger no recovery, they yield CAUTION at the end of each retry cycle. */
	{"ttgt", "ccnc", 0, false, true},
	{"tttttt", "c-c--c", 2, false, true},
	{"fft", "c-c", 2, false, true},
	{"ttf", "c-e", 2, false, true},
	/*
	 * A timeout that triggers no recovery neither downgrades an earlier error nor reports it
	 * again.
	 */
	{"ftgf", "e-ne", 0, false, true},
	{"fttf", "e--e", 0, false, true},
	/*
	 * If timeouts cause neither retries nor recovery, a timeout is reported and the next
	 * failure starts a new cycle of retries.
	 */
	{"tfff", "c--e", 2, true, true},
};

static enum monitor_outcome parse_outcome(char c)
{
	return c == 'g'	  ? MONITOR_GOOD
	       : c == 'f' ? MONITOR_FAILED
	       : c == 'i' ? MONITOR_IMPOSSIBLE
			  : MONITOR_TIMED_OUT;
}

static char report_letter(const struct monitor_plan *plan, bool reported)
{
	if (!reported)
		return '-';
	return plan->status == MONITOR_NORMAL	 ? 'n'
	       : plan->status == MONITOR_CAUTION ? 'c'
	       : plan->status == MONITOR_ERROR	 ? 'e'
						 : '?';
}

static void check_reports(const struct monitor_plan_config *config, const char *checks,
			  const char *expected)
{
	struct monitor_plan plan = make_plan(*config);
	char reported[16] = "";

	monitor_plan_start(&plan, true, start);
	for (size_t k = 0; checks[k]; k++) {
		bool is_reported;

		(void)monitor_plan_begin_check(&plan, plan.due);
		is_reported = monitor_plan_end_check(&plan, parse_outcome(checks[k]), plan.started);
		reported[k] = report_letter(&plan, is_reported);
	}
	if (strcmp(reported, expected) != 0)
		fail_msg("%s, %u retries: told %s, not %s", checks, config->retries, reported,
			 expected);
}

TEST(status_reports_for_check_sequences)
{
	for (size_t i = 0; i < sizeof report_cases / sizeof *report_cases; i++) {
		const struct report_case *s = &report_cases[i];
		const struct monitor_plan_config config = {
			.retries = s->retries,
			.retry_on_timeout = !s->no_retry_on_timeout,
			.recover_on_timeout = !s->no_recover_on_timeout};

		check_reports(&config, s->checks, s->reports);
	}
}

/*
 * The status ERROR is cleared after `rise` consecutive successful checks. CAUTION is cleared after
 * one.
 */
TEST(error_clears_after_rise_checks)
{
	const struct monitor_plan_config config = {
		.rise = 3, .retry_on_timeout = true, .recover_on_timeout = true};
	struct monitor_plan_config with_retry = config;

	with_retry.retries = 1;
	check_reports(&config, "gfggfgggf", "ne--e--ne");
	check_reports(&with_retry, "gfgffggg", "ncnce--n");
}

/* Each character is a check, 10 s apart: g good, b failed while busy, f failed while idle. */
static void check_busy_reports(const char *checks, const char *expected)
{
	struct monitor_plan plan = make_plan(
		(struct monitor_plan_config){.retries = 1, .progress_timeout_us = 45 * S});
	char reported[16] = "";

	monitor_plan_start(&plan, true, start);
	for (size_t k = 0; checks[k]; k++) {
		(void)monitor_plan_begin_check(&plan, plan.due);
		plan.busy = checks[k] != 'f';
		reported[k] = report_letter(
			&plan, monitor_plan_end_check(
				       &plan, checks[k] == 'g' ? MONITOR_GOOD : MONITOR_FAILED,
				       plan.started));
	}
	assert_string_equal(reported, expected);
}

TEST(busy_service_is_recovered_only_after_progress_timeout)
{
	check_busy_reports("gbbbbbbb", "nc-----e");
	check_busy_reports("gbff", "nc-e");
	check_busy_reports("gfbfbg", "nc---n");
	/* Each series of failures gets the whole time. */
	check_busy_reports("bbbbgbbbbbg", "c---nc----n");
}

/* `rise` still applies if the monitor was stopped because its target moved away. */
TEST(rise_applies_after_a_stop)
{
	struct monitor_plan plan = make_plan((struct monitor_plan_config){.rise = 2});

	monitor_plan_start(&plan, true, start);
	(void)monitor_plan_begin_check(&plan, plan.due);
	assert_true(monitor_plan_end_check(&plan, MONITOR_FAILED, start));
	monitor_plan_stop(&plan);
	monitor_plan_start(&plan, true, time_after_start(S));
	(void)monitor_plan_begin_check(&plan, plan.due);
	assert_false(monitor_plan_end_check(&plan, MONITOR_GOOD, time_after_start(2 * S)));
	(void)monitor_plan_begin_check(&plan, plan.due);
	assert_true(monitor_plan_end_check(&plan, MONITOR_GOOD, time_after_start(3 * S)));
	assert_int_equal(plan.status, MONITOR_NORMAL);
}

TEST(restart_resets_retry_count)
{
	struct monitor_plan plan =
		make_plan((struct monitor_plan_config){.retries = 1, .retry_on_timeout = true});

	monitor_plan_start(&plan, true, start);
	(void)monitor_plan_begin_check(&plan, plan.due);
	assert_true(monitor_plan_end_check(&plan, MONITOR_FAILED, start));
	(void)monitor_plan_begin_check(&plan, plan.due);
	assert_true(monitor_plan_end_check(&plan, MONITOR_FAILED, start));
	assert_int_equal(plan.status, MONITOR_ERROR);
	monitor_plan_stop(&plan);
	assert_int_equal(plan.status, MONITOR_OFFLINE);
	assert_true(monitor_plan_deadline(&plan).us == UINT64_MAX);
	monitor_plan_start(&plan, true, time_after_start(S));
	(void)monitor_plan_begin_check(&plan, plan.due);
	assert_true(monitor_plan_end_check(&plan, MONITOR_FAILED, time_after_start(2 * S)));
	assert_int_equal(plan.status, MONITOR_CAUTION);
	(void)monitor_plan_begin_check(&plan, plan.due);
	assert_true(monitor_plan_end_check(&plan, MONITOR_GOOD, time_after_start(3 * S)));
	assert_int_equal(plan.status, MONITOR_NORMAL);
}

/* ---- schedule ---- */

TEST(interval_is_from_start_to_start)
{
	struct monitor_plan plan = make_plan((struct monitor_plan_config){0});

	monitor_plan_start(&plan, true, start);
	assert_true(monitor_plan_deadline(&plan).us == start.us);
	assert_true(monitor_plan_begin_check(&plan, start) == 0);
	/* During a check, the deadline is its timeout. */
	assert_true(monitor_plan_deadline(&plan).us == time_after_start(5 * S).us);
	(void)monitor_plan_end_check(&plan, MONITOR_GOOD, time_after_start(3 * S));
	assert_true(monitor_plan_deadline(&plan).us == time_after_start(10 * S).us);
	/* Delays do not accumulate. */
	assert_true(monitor_plan_begin_check(&plan, time_after_start(10 * S + 40 * MS)) == 40 * MS);
	(void)monitor_plan_end_check(&plan, MONITOR_GOOD, time_after_start(11 * S));
	assert_true(monitor_plan_deadline(&plan).us == time_after_start(20 * S).us);
}

TEST(missed_checks_are_not_made_up)
{
	struct monitor_plan plan =
		make_plan((struct monitor_plan_config){.interval_us = S, .timeout_us = 60 * S});

	monitor_plan_start(&plan, true, start);
	(void)monitor_plan_begin_check(&plan, start);
	(void)monitor_plan_end_check(&plan, MONITOR_GOOD, time_after_start(7 * S + 300 * MS));
	assert_true(monitor_plan_deadline(&plan).us == time_after_start(7 * S + 300 * MS).us);
	(void)monitor_plan_begin_check(&plan, time_after_start(7 * S + 300 * MS));
	(void)monitor_plan_end_check(&plan, MONITOR_GOOD, time_after_start(7 * S + 400 * MS));
	/* The next check follows one interval later. The seven missed checks are skipped. */
	assert_true(monitor_plan_deadline(&plan).us == time_after_start(8 * S + 300 * MS).us);
}

/* Runs a check of 10 ms at its due time. Returns true if a status is reported. */
static bool run_due_check(struct monitor_plan *plan, enum monitor_outcome outcome)
{
	(void)monitor_plan_begin_check(plan, plan->due);
	return monitor_plan_end_check(plan, outcome, ha_time_add(plan->started, 10 * MS));
}

/*
 * During the initial wait (first_wait), failures do not count, and a service that is slow to start
 * listening is checked every second.
 */
TEST(failures_of_the_first_wait_do_not_count)
{
	struct monitor_plan plan = make_plan((struct monitor_plan_config){.first_wait_us = 3 * S});

	monitor_plan_start(&plan, true, start);
	assert_false(run_due_check(&plan, MONITOR_FAILED));
	assert_false(run_due_check(&plan, MONITOR_TIMED_OUT));
	assert_true(plan.due.us == time_after_start(2 * S).us);
	assert_true(run_due_check(&plan, MONITOR_GOOD));
	/* After the first success, the normal interval and error handling apply. */
	assert_true(plan.due.us == time_after_start(12 * S).us);
	assert_true(run_due_check(&plan, MONITOR_FAILED));
	assert_int_equal(plan.status, MONITOR_ERROR);
	/* The initial wait applies again after a recovery, and failures count once it is over. */
	monitor_plan_stop(&plan);
	monitor_plan_start(&plan, true, start);
	for (int i = 0; i < 3; i++)
		assert_false(run_due_check(&plan, MONITOR_FAILED));
	assert_true(plan.due.us == time_after_start(3 * S).us);
	assert_true(run_due_check(&plan, MONITOR_FAILED));
	assert_int_equal(plan.status, MONITOR_ERROR);
}

TEST(first_wait_can_be_skipped)
{
	struct monitor_plan plan = make_plan((struct monitor_plan_config){.first_wait_us = 60 * S});

	monitor_plan_start(&plan, false, start);
	assert_true(run_due_check(&plan, MONITOR_FAILED));
}

TEST(ratio_scales_only_the_timeout)
{
	struct monitor_plan plan = make_plan((struct monitor_plan_config){.interval_us = 10 * S});

	monitor_plan_set_timeout_ratio(&plan, 7);
	assert_true(monitor_plan_timeout_us(&plan) == 35 * S);
	monitor_plan_start(&plan, true, start);
	(void)monitor_plan_begin_check(&plan, start);
	assert_true(monitor_plan_deadline(&plan).us == time_after_start(35 * S).us);
	/* A new timeout multiplier also applies to the check in progress. */
	monitor_plan_set_timeout_ratio(&plan, 10000);
	assert_true(monitor_plan_deadline(&plan).us == time_after_start(50000 * S).us);
	(void)monitor_plan_end_check(&plan, MONITOR_GOOD, time_after_start(S));
	assert_true(monitor_plan_deadline(&plan).us == time_after_start(10 * S).us);
	monitor_plan_set_timeout_ratio(&plan, 0);
	assert_true(monitor_plan_timeout_us(&plan) == 5 * S);
	plan.config.timeout_us = UINT64_MAX - 1;
	monitor_plan_set_timeout_ratio(&plan, 3);
	assert_true(monitor_plan_timeout_us(&plan) == UINT64_MAX);
}

TEST(expedited_check_timing)
{
	struct monitor_plan plan = make_plan((struct monitor_plan_config){.slot = 1});

	monitor_plan_schedule_early(&plan, start); /* no effect while stopped */
	assert_true(monitor_plan_deadline(&plan).us == UINT64_MAX);
	monitor_plan_start(&plan, true, time_after_start(2500 * MS));
	/* A request for an early check does not move the first check forward. */
	monitor_plan_schedule_early(&plan, time_after_start(2500 * MS));
	assert_true(monitor_plan_deadline(&plan).us == time_after_start(3 * S).us);
	(void)monitor_plan_begin_check(&plan, time_after_start(3 * S));
	monitor_plan_schedule_early(&plan, time_after_start(3 * S)); /* no effect during a check */
	assert_true(monitor_plan_deadline(&plan).us == time_after_start(8 * S).us);
	(void)monitor_plan_end_check(&plan, MONITOR_GOOD, time_after_start(3 * S + 10 * MS));
	/* Early checks run at most once every 100 ms. */
	monitor_plan_schedule_early(&plan, time_after_start(3 * S + 20 * MS));
	assert_true(monitor_plan_deadline(&plan).us == time_after_start(3 * S + 100 * MS).us);
	(void)monitor_plan_begin_check(&plan, time_after_start(3 * S + 100 * MS));
	(void)monitor_plan_end_check(&plan, MONITOR_GOOD, time_after_start(3 * S + 101 * MS));
	monitor_plan_schedule_early(&plan, time_after_start(5 * S));
	assert_true(monitor_plan_deadline(&plan).us == time_after_start(5 * S).us);
}

/* If 512 monitors start together, about five of them begin in each hundredth of a second. */
TEST(starts_are_spread)
{
	static const unsigned int counts[] = {2, 16, 100, 512};

	for (size_t c = 0; c < sizeof counts / sizeof *counts; c++) {
		unsigned int slots = counts[c] < 100 ? counts[c] : 100;
		unsigned int in[100] = {0}, most = 0;

		for (unsigned int i = 0; i < counts[c]; i++) {
			struct monitor_plan plan = make_plan((struct monitor_plan_config){
				.interval_us = S, .slot = (uint16_t)i});
			uint64_t us;

			monitor_plan_start(&plan, true, start);
			us = ha_time_since(monitor_plan_deadline(&plan), start);
			assert_true(us < S);
			in[us * slots / S]++;
		}
		for (unsigned int k = 0; k < slots; k++)
			most = in[k] > most ? in[k] : most;
		/* No slot has more than twice its fair share, rounded up. */
		assert_true(most <= 2 * ((counts[c] + slots - 1) / slots));
	}
}

TEST(spread_is_a_second_at_most)
{
	for (unsigned int i = 0; i < MONITORS_MAX; i++) {
		struct monitor_plan plan = make_plan(
			(struct monitor_plan_config){.interval_us = 3600 * S, .slot = (uint16_t)i});

		monitor_plan_start(&plan, true, start);
		assert_true(ha_time_since(plan.due, start) < MONITOR_SPREAD_US);
	}
}

/* ---- statistics ---- */

static int compare_u64(const void *a, const void *b)
{
	uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

	return x < y ? -1 : x > y;
}

/* Compares the histogram's p99 with the exact one, for durations from microseconds to an hour. */
TEST(p99_is_close_to_exact_value)
{
	static uint64_t all[5000];
	static struct monitor_durations d;
	struct monitor_stats stats;
	uint64_t seed = 1, exact, sum = 0;

	memset(&d, 0, sizeof d);
	for (size_t i = 0; i < 5000; i++) {
		seed = seed * 6364136223846793005ULL + 1442695040888963407ULL;
		all[i] = (seed >> 33) % (1ULL << (1 + (seed >> 20) % 32));
		sum += all[i];
		monitor_stats_add_check(&d, i % 10 ? MONITOR_GOOD : MONITOR_TIMED_OUT, all[i]);
	}
	monitor_stats_summarize(&d, &stats);
	assert_true(stats.last_us == all[4999]);
	qsort(all, 5000, sizeof *all, compare_u64);
	exact = all[5000 - 5000 / 100 - 1];
	assert_true(stats.p99_us >= exact && stats.p99_us <= exact + exact / 8 + 1);
	assert_true(stats.min_us == all[0] && stats.max_us == all[4999]);
	assert_true(stats.mean_us == sum / 5000);
	assert_true(stats.checks == 5000 && stats.failures == 500 && stats.timeouts == 500);
}

TEST(stats_with_few_samples)
{
	static struct monitor_durations d;
	struct monitor_stats stats;

	memset(&d, 0, sizeof d);
	monitor_stats_summarize(&d, &stats);
	assert_true(stats.checks == 0 && stats.p99_us == 0 && stats.mean_us == 0);
	monitor_stats_add_check(&d, MONITOR_FAILED, 1000000);
	monitor_stats_summarize(&d, &stats);
	assert_true(stats.p99_us == 1000000 && stats.min_us == 1000000);
	assert_true(stats.failures == 1 && stats.timeouts == 0);
	monitor_stats_add_check(&d, MONITOR_GOOD, UINT64_MAX / 4);
	monitor_stats_summarize(&d, &stats);
	assert_true(stats.max_us == UINT64_MAX / 4);
}

/* Old samples decay, so a slow period does not affect the p99 forever. */
TEST(p99_reflects_recent_checks)
{
	static struct monitor_durations d;
	struct monitor_stats stats;

	memset(&d, 0, sizeof d);
	for (int i = 0; i < 5000; i++)
		monitor_stats_add_check(&d, MONITOR_GOOD, 1000000);
	for (int i = 0; i < 200000; i++)
		monitor_stats_add_check(&d, MONITOR_GOOD, 100);
	monitor_stats_summarize(&d, &stats);
	assert_true(stats.p99_us < 120);
	assert_true(stats.max_us == 1000000);
}

TEST(late_checks_are_counted)
{
	static struct monitor_durations d;
	struct monitor_stats stats;

	memset(&d, 0, sizeof d);
	monitor_stats_add_lateness(&d, 40 * MS, 100 * MS);
	monitor_stats_add_lateness(&d, 90 * MS, S);
	assert_true(d.stats.late == 0);
	monitor_stats_add_lateness(&d, 60 * MS, 100 * MS);
	monitor_stats_add_lateness(&d, 110 * MS, S);
	monitor_stats_summarize(&d, &stats);
	assert_true(stats.late == 2 && stats.late_max_us == 110 * MS);
}
