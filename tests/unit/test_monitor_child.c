/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests child processes that cannot be killed, as when they hang in the kernel.
 * child_signal_group() is replaced by a version that does nothing while the file "unkillable"
 * exists.
 */
#include "tests/unit/monitor_fixture.h"

#include "agent/helpers/monitor/worker.h"

#include <errno.h>
#include <signal.h>

static char flag_path[128];

int child_signal_group(pid_t pid, int number)
{
	if (access(flag_path, F_OK) == 0)
		return 0;
	if (kill(-pid, number) < 0 && kill(pid, number) < 0)
		return -errno;
	return 0;
}

static unsigned int count_children(struct monitor_fixture *w)
{
	char command[256];
	unsigned int n = 0;
	FILE *pipe;

	(void)snprintf(command, sizeof command, "cat /proc/%d/task/*/children | wc -w",
		       (int)await_worker(w));
	pipe = popen(command, "re");
	assert_non_null(pipe);
	assert_int_equal(fscanf(pipe, "%u", &n), 1);
	(void)pclose(pipe);
	return n;
}

/*
 * A check process that cannot be killed is abandoned and counted. Its monitor starts no further
 * check until the process has exited. Other monitors are not affected.
 */
TEST(unkillable_check_is_abandoned, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	static char *hang[] = {(char *)(uintptr_t) "/bin/sleep", (char *)(uintptr_t) "1000", NULL};
	static char *good[] = {(char *)(uintptr_t) "/bin/true", NULL};
	struct monitor_config *m = add_monitor(w, MONITOR_SCRIPT);
	struct monitor_stats stats;
	const struct seen_report *s;
	int pid = 0;

	m->command = hang;
	m->timeout_us = 100 * USEC_PER_MSEC;
	m = add_monitor(w, MONITOR_SCRIPT);
	m->command = good;
	(void)snprintf(flag_path, sizeof flag_path, "%s/unkillable", w->directory);
	write_file(w, "unkillable", "");
	enable_all_monitors(w);
	s = await_status(w, 0, MONITOR_ERROR);
	assert_string_equal(s->text, "not finished within 100ms");
	/* The next check is due while the monitor still waits for the child to exit. */
	s = await_status(w, 0, MONITOR_ERROR);
	assert_string_equal(s->text, "an earlier check did not finish within 100ms");
	do
		s = await_status(w, 0, MONITOR_ERROR);
	while (sscanf(s->text, "process %d of an earlier check is stuck and cannot be killed",
		      &pid) != 1);
	assert_true(pid > 0 && kill(pid, 0) == 0);
	stats = fetch_monitor_stats(w, 0);
	assert_true(stats.stuck == 1 && stats.timeouts >= 3 && stats.timeouts == stats.failures);
	assert_true(count_children(w) <= 2); /* the stuck child, and possibly one of monitor 1 */
	for (int i = 0; fetch_monitor_stats(w, 1).checks < 5; i++) {
		assert_true(i < 600);
		run_loop_for(w, 100000);
	}
	/* Simulate that the hung disk responds again. */
	assert_int_equal(unlink(flag_path), 0);
	assert_int_equal(kill(pid, SIGKILL), 0);
	do
		s = await_status(w, 0, MONITOR_ERROR);
	while (strcmp(s->text, "not finished within 100ms") != 0);
	assert_true(fetch_monitor_stats(w, 0).stuck == 1);
}

TEST(stuck_check_is_remembered_across_stop, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	static char *hang[] = {(char *)(uintptr_t) "/bin/sleep", (char *)(uintptr_t) "1000", NULL};
	struct monitor_config *m = add_monitor(w, MONITOR_SCRIPT);
	const struct seen_report *s;
	int pid = 0;

	m->command = hang;
	m->timeout_us = 100 * USEC_PER_MSEC;
	(void)snprintf(flag_path, sizeof flag_path, "%s/unkillable", w->directory);
	write_file(w, "unkillable", "");
	enable_all_monitors(w);
	do
		s = await_status(w, 0, MONITOR_ERROR);
	while (sscanf(s->text, "process %d of", &pid) != 1);
	monitor_set_running(w->monitors, 0, false, false);
	run_loop_for(w, 300000);
	monitor_set_running(w->monitors, 0, true, false);
	s = await_status(w, 0, MONITOR_ERROR);
	assert_int_equal(sscanf(s->text, "process %d of", &pid), 1);
	assert_int_equal(kill(pid, SIGKILL), 0);
	assert_int_equal(unlink(flag_path), 0);
}
