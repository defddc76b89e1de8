/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the real monitor process: its commands, its reports and its life cycle. */
#include "tests/unit/monitor_fixture.h"

#include "include/ipc/worker.h"

#include <signal.h>

TEST(error_is_reported_after_each_retry_cycle, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;

	add_script(w, "test -e $D/good")->retries = 2;
	enable_all_monitors(w);
	assert_int_equal(await_result(w, 0)->status, MONITOR_CAUTION);
	expect_error(w, 0, "exit status 1");
	expect_error(w, 0, "exit status 1");
	assert_int_equal(fetch_monitor_stats(w, 0).failures >= 6, 1);
	write_file(w, "good", "");
	(void)await_status(w, 0, MONITOR_NORMAL);
}

TEST(dummy_failure, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;

	add_script(w, "exit 0");
	enable_all_monitors(w);
	expect_healthy(w, 0);
	monitor_set_running(w->monitors, 0, true, true);
	expect_error(w, 0, "test failure");
	monitor_set_running(w->monitors, 0, true, false);
	(void)await_status(w, 0, MONITOR_NORMAL);
}

/* A drill neither restarts a service that is still starting, nor waits out the whole first_wait. */
TEST(dummy_failure_begins_when_the_service_has_started, monitor_fixture_setup,
     monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;

	add_script(w, "test -e $D/good")->first_wait_us = 3600 * USEC_PER_SEC;
	start_monitors(w);
	monitor_set_running(w->monitors, 0, true, true);
	run_loop_for(w, 300000);
	assert_int_equal(w->n, 0);
	write_file(w, "good", "");
	expect_error(w, 0, "test failure");
}

TEST(stopped_monitor_reports_nothing, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	size_t n;

	add_script(w, "exit 1");
	enable_all_monitors(w);
	(void)await_status(w, 0, MONITOR_ERROR);
	monitor_set_running(w->monitors, 0, false, false);
	n = w->n;
	run_loop_for(w, 400000);
	assert_int_equal(w->n, n);
	monitor_set_running(w->monitors, 0, true, false);
	(void)await_status(w, 0, MONITOR_ERROR);
	/* A stop and a start within one loop iteration restart the monitor. */
	monitor_set_running(w->monitors, 0, false, false);
	monitor_set_running(w->monitors, 0, true, false);
	w->read = w->n;
	(void)await_status(w, 0, MONITOR_ERROR);
}

TEST(first_wait_applies_to_each_start, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	ha_time start;

	add_script(w, "exit 1")->first_wait_us = USEC_PER_SEC;
	start_monitors(w);
	start = clock_boottime();
	monitor_set_running(w->monitors, 0, true, false);
	assert_true(ha_time_since(await_status(w, 0, MONITOR_ERROR)->at, start) >= USEC_PER_SEC);
	run_loop_for(w, 300000);
	/* After a stop, the initial wait (first_wait) applies again. */
	monitor_set_running(w->monitors, 0, false, false);
	w->read = w->n;
	start = clock_boottime();
	monitor_set_running(w->monitors, 0, true, false);
	assert_true(ha_time_since(await_status(w, 0, MONITOR_ERROR)->at, start) >= USEC_PER_SEC);
}

TEST(ratio_scales_timeout, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	const struct seen_report *s;

	add_script(w, "sleep 1; exit 0")->timeout_us = 100 * USEC_PER_MSEC;
	start_monitors(w);
	/* set the multiplier before the monitor starts */
	monitor_set_timeout_ratio(w->monitors, 200);
	monitor_set_running(w->monitors, 0, true, false);
	expect_healthy(w, 0);
	monitor_set_timeout_ratio(w->monitors, 1);
	s = await_status(w, 0, MONITOR_ERROR);
	assert_string_equal(s->text, "not finished within 100ms");
}

TEST(timeouts_without_recovery_only_warn, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	struct monitor_config *m = add_script(w, "sleep 1000");
	const struct seen_report *s;

	m->timeout_us = 100 * USEC_PER_MSEC;
	m->recover_on_timeout = false;
	enable_all_monitors(w);
	for (int i = 0; i < 2; i++) {
		s = await_result(w, 0);
		assert_int_equal(s->status, MONITOR_CAUTION);
	}
	assert_true(fetch_monitor_stats(w, 0).timeouts >= 2);
}

/* ---- process life cycle ---- */

static void kill_worker(struct monitor_fixture *w)
{
	pid_t pid = await_worker(w);
	unsigned int deaths = w->deaths;
	ha_time until = ha_time_add(clock_boottime(), TEST_TIMEOUT_US);

	assert_int_equal(kill(pid, SIGKILL), 0);
	while (w->deaths == deaths) {
		assert_true(ha_time_before(clock_boottime(), until));
		run_loop_once(w, 10000);
	}
}

TEST(process_is_restarted, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	pid_t first;

	add_script(w, "test -e $D/good");
	add_script(w, "test ! -e $D/good")->first_wait_us = 3600 * USEC_PER_SEC;
	add_script(w, "touch $D/must-not-run");
	start_monitors(w);
	monitor_set_timeout_ratio(w->monitors, 3);
	monitor_set_running(w->monitors, 0, true, false);
	monitor_set_running(w->monitors, 1, true, false);
	(void)await_status(w, 0, MONITOR_ERROR);
	w->read = 0;
	(void)await_status(w, 1, MONITOR_NORMAL);
	first = await_worker(w);
	kill_worker(w);
	assert_true(strstr(w->death, "the monitor process") == w->death);
	assert_true(w->restart_delay_us == 0);
	write_file(w, "good", "");
	(void)await_status(w, 0, MONITOR_NORMAL);
	assert_true(await_worker(w) != first);
	/*
	 * After the process restarts, a monitor that has passed skips its initial wait, and a
	 * stopped monitor stays stopped.
	 */
	w->read = 0;
	(void)await_status(w, 1, MONITOR_ERROR);
	assert_false(file_exists(w, "must-not-run"));
}

TEST(crash_loop_delays_restart, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;

	add_script(w, "exit 0");
	enable_all_monitors(w);
	expect_healthy(w, 0);
	for (int i = 0; i < 3; i++) {
		kill_worker(w);
		assert_true(w->restart_delay_us == 0);
	}
	kill_worker(w);
	assert_true(w->restart_delay_us >= 10 * USEC_PER_SEC); /* the restart is delayed */
	run_loop_for(w, 500000);
	assert_int_equal(kill(*worker_pid, 0), -1);
	assert_int_equal(w->deaths, 4);
	/* Commands sent during the delay take effect after the restart. */
	monitor_set_running(w->monitors, 0, false, false);
	monitor_set_running(w->monitors, 0, true, true);
	w->read = w->n;
	monitor_run_timers(w->monitors, ha_time_add(clock_boottime(), w->restart_delay_us));
	expect_error(w, 0, "test failure");
}

TEST(hung_process_is_killed, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	pid_t pid;

	add_script(w, "exit 0");
	enable_all_monitors(w);
	expect_healthy(w, 0);
	pid = await_worker(w);
	assert_int_equal(kill(pid, SIGSTOP), 0);
	monitor_stats_refresh(w->monitors);
	monitor_run_timers(w->monitors, ha_time_add(clock_boottime(), 61 * USEC_PER_SEC));
	assert_string_equal(w->death, "the monitor process hung and was killed");
	monitor_run_timers(w->monitors, ha_time_add(clock_boottime(), 62 * USEC_PER_SEC));
	expect_healthy(w, 0);
	for (int i = 0; kill(pid, 0) == 0; i++) {
		assert_true(i < 6000);
		run_loop_once(w, 10000);
	}
	assert_int_equal(w->deaths, 1);
}

/*
 * The monitor process ignores SIGTERM, because a signal to all processes of the service is meant
 * for the daemon. See proc_set_signals_ignored().
 */
TEST(process_ignores_sigterm, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;

	add_script(w, "exit 0");
	enable_all_monitors(w);
	expect_healthy(w, 0);
	assert_int_equal(kill(await_worker(w), SIGTERM), 0);
	monitor_set_running(w->monitors, 0, true, true);
	expect_error(w, 0, "test failure");
	assert_int_equal(w->deaths, 0);
}

/*
 * Starts the monitors with the real holdfast-work, whose monitor_process_main() parses the
 * configuration text.
 */
static void start_with_real_worker(struct monitor_fixture *w, char *abi_hash, uint64_t hash_offset)
{
	static const char text[] =
		"cluster = { name = \"c\"; };\n"
		"nodes = ( { name = \"n1\"; links = [ \"10.0.0.1\" ]; } );\n"
		"monitors = ( { name = \"m\"; type = \"script\"; command = [ \"/bin/true\" ];\n"
		"  recovery = \"none\"; } );\n";
	static struct config_report report;
	const struct proc_fork_server program = {.argv = {WORKER_PROGRAM, abi_hash}};
	struct config *read = NULL;

	assert_int_equal(config_load_text("test", text, &read, &report), 0);
	w->config->n_monitors = read->n_monitors;
	w->config->objects_hash = read->objects_hash + hash_offset;
	(void)config_free(read);
	assert_int_equal(proc_jobs_new_fork_server(w->event, 0, &program, &w->jobs), 0);
	start_monitors_with(w, text);
	monitor_set_running(w->monitors, 0, true, false);
}

static void expect_worker_crash_loop(struct monitor_fixture *w, const char *text)
{
	for (int i = 0; w->restart_delay_us == 0; i++) {
		assert_true(i < 6000);
		run_loop_once(w, 10000);
	}
	assert_non_null(strstr(w->death, text));
	assert_int_equal(w->n, 0);
}

TEST(real_worker_runs_monitor, monitor_fixture_setup, monitor_fixture_teardown)
{
	start_with_real_worker(*state, work_form, 0);
	expect_healthy(*state, 0);
}

TEST(worker_of_other_build_exits, monitor_fixture_setup, monitor_fixture_teardown)
{
	start_with_real_worker(*state, "0.0.1-1", 0);
	expect_worker_crash_loop(*state, "");
}

TEST(worker_exits_on_config_mismatch, monitor_fixture_setup, monitor_fixture_teardown)
{
	start_with_real_worker(*state, work_form, 1);
	expect_worker_crash_loop(*state, "the monitor process exited (exit status 1)");
}

TEST(reconfigure_keeps_monitor_state, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	struct config *first = w->config, *second = calloc(1, sizeof *second);
	pid_t pid;

	assert_non_null(second);
	add_script(w, "exit 0");
	add_script(w, "exit 0");
	/* The new configuration swaps the two monitors and adds a third. */
	second->run_directory = first->run_directory;
	second->monitors[0] = first->monitors[1];
	second->monitors[1] = first->monitors[0];
	second->monitors[2] = first->monitors[0];
	(void)strcpy(second->monitors[2].name, "new");
	second->n_monitors = 3;
	worker_configs[1] = second;
	enable_all_monitors(w);
	monitor_set_running(w->monitors, 0, false, false);
	monitor_set_running(w->monitors, 1, true, true);
	expect_error(w, 1, "test failure");
	pid = await_worker(w);
	assert_int_equal(monitor_reconfigure(w->monitors, second, "1"), 0);
	w->config = second;
	free(first);
	w->read = w->n;
	expect_error(w, 0, "test failure");
	assert_true(await_worker(w) != pid);
	monitor_set_running(w->monitors, 2, true, false);
	expect_healthy(w, 2);
	assert_true(fetch_monitor_stats(w, 1).checks == 0); /* this monitor is stopped */
	assert_int_equal(w->deaths, 0);
	second->n_monitors = 0;
	assert_int_equal(monitor_reconfigure(w->monitors, second, "1"), 0);
	for (int i = 0; proc_jobs_count_running(w->jobs) > 0; i++) {
		assert_true(i < 6000);
		run_loop_once(w, 10000);
	}
	assert_int_equal(w->deaths, 0);
}

/* The monitor process and its running checks exit together with the daemon. */
TEST(process_ends_with_the_agent, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	char command[256];
	pid_t pid;

	add_script(w, "echo $$ >$D/pid; exec sleep 1000");
	enable_all_monitors(w);
	for (int i = 0; !file_exists(w, "pid"); i++) {
		assert_true(i < 600);
		run_loop_for(w, 100000);
	}
	pid = await_worker(w);
	w->monitors = monitor_free(w->monitors);
	for (int i = 0; kill(pid, 0) == 0; i++)
		assert_true(i < 6000 && usleep(10000) == 0);
	(void)snprintf(command, sizeof command, "! kill -0 $(cat %s/pid) 2>/dev/null",
		       w->directory);
	for (int i = 0; system(command) != 0; i++)
		assert_true(i < 600 && usleep(100000) == 0);
}

TEST(process_has_normal_priority_and_few_fds, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	char command[512];

	add_script(w, "exit 0");
	enable_all_monitors(w);
	expect_healthy(w, 0);
	(void)snprintf(command, sizeof command,
		       "p=%d; grep -q '^holdfast-monito' /proc/$p/comm &&"
		       "test $(cut -d' ' -f19 /proc/$p/stat) = 0 &&" /* the nice value */
		       "test $(cut -d' ' -f41 /proc/$p/stat) = 0 &&" /* SCHED_OTHER */
		       "test $(ls /proc/$p/fd | wc -l) -lt 12",
		       (int)await_worker(w));
	assert_int_equal(system(command), 0);
}

TEST(no_monitors_no_process, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	struct monitor_stats stats;

	start_monitors(w);
	assert_int_equal(proc_jobs_count_running(w->jobs), 0);
	assert_true(monitor_deadline(w->monitors).us == UINT64_MAX);
	monitor_set_running(w->monitors, 0, true, false);
	monitor_get_stats(w->monitors, 0, &stats);
	assert_true(stats.checks == 0);
}
