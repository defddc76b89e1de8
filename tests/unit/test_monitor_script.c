/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the script monitor. */
#include "tests/unit/monitor_fixture.h"

TEST(script_success_is_reported_once, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	struct monitor_stats stats;

	add_script(w, "echo fine; exit 0");
	enable_all_monitors(w);
	expect_healthy(w, 0);
	run_loop_for(w, 500000);
	assert_int_equal(w->n, 1); /* the success is reported only once */
	stats = fetch_monitor_stats(w, 0);
	assert_true(stats.checks >= 2 && stats.failures == 0 && stats.max_us > 0);
	assert_true(stats.min_us <= stats.mean_us && stats.mean_us <= stats.max_us);
	assert_true(stats.p99_us <= stats.max_us && stats.p99_us >= stats.min_us);
}

TEST(script_failures_name_the_cause, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	static char *missing[] = {(char *)(uintptr_t) "/nonexistent/program", NULL};

	add_script(w, "exit 3");
	add_script(w, "echo first; printf 'second: \\033[1m caf\\303\\251\\r\\n\\n'; exit 1");
	add_script(w, "echo dying >&2; kill -9 $$");
	add_monitor(w, MONITOR_SCRIPT)->command = missing;
	w->config->monitors[3].retries = 100; /* a missing program is not retried */
	add_script(w, "printf 'no end of line'; exit 2");
	add_script(w, "exit 0")->user = (char *)(uintptr_t) "no-such-user-hf";
	enable_all_monitors(w);
	expect_error(w, 0, "exit status 3");
	w->read = 0;
	expect_error(w, 1, "exit status 1: ‹second: ?[1m caf\303\251›");
	w->read = 0;
	expect_error(w, 2, "killed by signal 9: ‹dying›");
	w->read = 0;
	expect_error(w, 3, "cannot execute the program: No such file or directory");
	w->read = 0;
	expect_error(w, 4, "exit status 2: ‹no end of line›");
	w->read = 0;
	expect_error(w, 5, "cannot find its user: No such file or directory");
}

/*
 * The whole process group is killed, including processes that ignore SIGTERM. The next check waits
 * until they have exited.
 */
TEST(hung_script_is_killed_with_its_group, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	char command[256];
	const struct seen_report *s;

	add_script(w,
		   "trap '' TERM; echo $$ >>$D/pids; sleep 1000 & echo $! >>$D/pids; wait; wait");
	w->config->monitors[0].timeout_us = 300 * USEC_PER_MSEC;
	add_script(w, "exit 0"); /* this monitor must be unaffected */
	enable_all_monitors(w);
	s = await_status(w, 0, MONITOR_ERROR);
	assert_string_equal(s->text, "not finished within 300ms");
	/* If the script was killed before the next check was due, that check times out too. */
	for (int i = 0; i < 50 && strcmp(s->text, "not finished within 300ms") == 0; i++)
		s = await_status(w, 0, MONITOR_ERROR);
	assert_string_equal(s->text, "an earlier check did not finish within 300ms");
	for (int i = 0; fetch_monitor_stats(w, 1).checks < 3; i++) {
		assert_true(i < 600);
		run_loop_for(w, 100000);
	}
	monitor_set_running(w->monitors, 0, false, false);
	/* Eventually none of the script's processes remains. */
	(void)snprintf(command, sizeof command,
		       "for p in $(cat %s/pids); do kill -0 $p 2>/dev/null && exit 1; done; true",
		       w->directory);
	for (int i = 0; system(command) != 0; i++) {
		assert_true(i < 600);
		run_loop_for(w, 100000);
	}
}

/* A script that is terminated gets a chance to clean up. */
TEST(script_gets_sigterm_first, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;

	add_script(w, "trap 'echo bye >$D/cleaned; exit 0' TERM; sleep 1000 & wait");
	w->config->monitors[0].timeout_us = 500 * USEC_PER_MSEC;
	enable_all_monitors(w);
	(void)await_status(w, 0, MONITOR_ERROR);
	for (int i = 0; !file_exists(w, "cleaned"); i++) {
		assert_true(i < 600);
		run_loop_for(w, 100000);
	}
}

TEST(output_flood_blocks_no_other_check, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	struct monitor_stats stats;

	add_script(w, "exec yes flood")->timeout_us = 2 * USEC_PER_SEC;
	add_script(w, "exec head -c 1000000 /dev/zero"); /* one endless line */
	add_script(w, "exit 0");
	enable_all_monitors(w);
	(void)await_status(w, 0, MONITOR_ERROR);
	w->read = 0;
	expect_healthy(w, 1);
	stats = fetch_monitor_stats(w, 2);
	assert_true(stats.checks >= 5 && stats.failures == 0);
	assert_true(w->deaths == 0);
}

/* A background process of the script is killed and does not delay the check. */
TEST(script_background_child_ends_with_it, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	char command[256];

	add_script(w, "sleep 1000 & echo $! >$D/pid; exit 0")->interval_us = 3600 * USEC_PER_SEC;
	enable_all_monitors(w);
	expect_healthy(w, 0);
	(void)snprintf(command, sizeof command, "! kill -0 $(cat %s/pid) 2>/dev/null",
		       w->directory);
	for (int i = 0; system(command) != 0; i++) {
		assert_true(i < 600);
		run_loop_for(w, 100000);
	}
}

/* pytest: root */
TEST(script_user_and_environment, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;

	add_script(w, "test $(id -un) = nobody && test $USER = nobody &&"
		      "test $HOLDFAST_MONITOR = m0 && test \"$(pwd)\" = / &&"
		      "test \"$(ls /proc/self/fd | wc -l)\" = 4 && read line; test $? = 1")
		->user = (char *)(uintptr_t) "nobody";
	if (geteuid() != 0)
		skip();
	enable_all_monitors(w);
	expect_healthy(w, 0);
}
