/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The monitor process for real: what it is ordered, what it says, how it lives and ends. */
#include "monitor_world.h"

#include "agent/work.h"

#include <signal.h>

TEST(retries_and_further_rounds, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = *state;

	add_script(w, "test -e $D/good")->retries = 2;
	run_all(w);
	assert_int_equal(await_verdict(w, 0)->status, MONITOR_CAUTION);
	expect_error(w, 0, "exit status 1");
	expect_error(w, 0, "exit status 1");
	assert_int_equal(stats_of(w, 0).failures >= 6, 1);
	write_file(w, "good", "");
	(void)await_status(w, 0, MONITOR_NORMAL);
}

TEST(dummy_failure, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = *state;

	add_script(w, "exit 0");
	run_all(w);
	expect_good(w, 0);
	monitor_order(w->monitors, 0, true, true);
	expect_error(w, 0, "test failure");
	monitor_order(w->monitors, 0, true, false);
	(void)await_status(w, 0, MONITOR_NORMAL);
}

TEST(stopped_monitor_says_nothing, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = *state;
	size_t n;

	add_script(w, "exit 1");
	run_all(w);
	(void)await_status(w, 0, MONITOR_ERROR);
	monitor_order(w->monitors, 0, false, false);
	n = w->n;
	run_world(w, 400000);
	assert_int_equal(w->n, n);
	monitor_order(w->monitors, 0, true, false);
	(void)await_status(w, 0, MONITOR_ERROR);
	/* stopped and run within one turn of the loop: begins anew */
	monitor_order(w->monitors, 0, false, false);
	monitor_order(w->monitors, 0, true, false);
	w->read = w->n;
	(void)await_status(w, 0, MONITOR_ERROR);
}

TEST(first_wait, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = *state;
	ha_time start;

	add_script(w, "exit 1")->first_wait_us = USEC_PER_SEC;
	start_monitors(w);
	start = clock_boot();
	monitor_order(w->monitors, 0, true, false);
	assert_true(ha_time_since(await_status(w, 0, MONITOR_ERROR)->at, start) >= USEC_PER_SEC);
	run_world(w, 300000);
	/* again after it was stopped, for it begins anew */
	monitor_order(w->monitors, 0, false, false);
	w->read = w->n;
	start = clock_boot();
	monitor_order(w->monitors, 0, true, false);
	assert_true(ha_time_since(await_status(w, 0, MONITOR_ERROR)->at, start) >= USEC_PER_SEC);
}

TEST(ratio, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = *state;
	const struct said *s;

	add_script(w, "sleep 1; exit 0")->timeout_us = 100 * USEC_PER_MSEC;
	start_monitors(w);
	monitor_ratio(w->monitors, 200); /* told before it runs */
	monitor_order(w->monitors, 0, true, false);
	expect_good(w, 0);
	monitor_ratio(w->monitors, 1);
	s = await_status(w, 0, MONITOR_ERROR);
	assert_string_equal(s->text, "not finished within 100ms");
}

TEST(timeouts_that_are_not_recovered_from, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = *state;
	struct monitor_config *m = add_script(w, "sleep 1000");
	const struct said *s;

	m->timeout_us = 100 * USEC_PER_MSEC;
	m->recover_on_timeout = false;
	run_all(w);
	for (int i = 0; i < 2; i++) {
		s = await_verdict(w, 0);
		assert_int_equal(s->status, MONITOR_CAUTION);
	}
	assert_true(stats_of(w, 0).timeouts >= 2);
}

/* ---- the process ---- */

static void kill_worker(struct monitor_world *w)
{
	pid_t pid = await_worker(w);
	unsigned int deaths = w->deaths;
	ha_time until = ha_time_add(clock_boot(), PATIENCE_US);

	assert_int_equal(kill(pid, SIGKILL), 0);
	while (w->deaths == deaths) {
		assert_true(ha_time_before(clock_boot(), until));
		world_turn(w, 10000);
	}
}

TEST(process_is_started_again, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = *state;
	pid_t first;

	add_script(w, "test -e $D/good");
	add_script(w, "exit 1")->first_wait_us = 3600 * USEC_PER_SEC;
	add_script(w, "touch $D/must-not-run");
	start_monitors(w);
	monitor_ratio(w->monitors, 3);
	monitor_order(w->monitors, 0, true, false);
	monitor_order(w->monitors, 1, true, false);
	(void)await_status(w, 0, MONITOR_ERROR);
	first = await_worker(w);
	kill_worker(w);
	assert_true(strstr(w->death, "the monitor process") == w->death);
	assert_true(w->again_us == 0);
	write_file(w, "good", "");
	(void)await_status(w, 0, MONITOR_NORMAL);
	assert_true(await_worker(w) != first);
	/* no first wait again, it was running; what did not run still does not */
	w->read = 0;
	(void)await_status(w, 1, MONITOR_ERROR);
	assert_false(file_exists(w, "must-not-run"));
}

TEST(process_that_dies_again_and_again, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = *state;

	add_script(w, "exit 0");
	run_all(w);
	expect_good(w, 0);
	for (int i = 0; i < 3; i++) {
		kill_worker(w);
		assert_true(w->again_us == 0);
	}
	kill_worker(w);
	assert_true(w->again_us >= 10 * USEC_PER_SEC); /* reported, not looped */
	run_world(w, 500000);
	assert_int_equal(kill(*world_worker, 0), -1);
	assert_int_equal(w->deaths, 4);
	/* orders of that time are not lost, and time goes on */
	monitor_order(w->monitors, 0, false, false);
	monitor_order(w->monitors, 0, true, true);
	w->read = w->n;
	monitor_dispatch(w->monitors, ha_time_add(clock_boot(), w->again_us));
	expect_error(w, 0, "test failure");
}

TEST(process_that_hangs, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = *state;
	pid_t pid;

	add_script(w, "exit 0");
	run_all(w);
	expect_good(w, 0);
	pid = await_worker(w);
	assert_int_equal(kill(pid, SIGSTOP), 0);
	monitor_stats_refresh(w->monitors);
	monitor_dispatch(w->monitors, ha_time_add(clock_boot(), 61 * USEC_PER_SEC));
	assert_string_equal(w->death, "the monitor process hung and was killed");
	monitor_dispatch(w->monitors, ha_time_add(clock_boot(), 62 * USEC_PER_SEC));
	expect_good(w, 0);
	for (int i = 0; kill(pid, 0) == 0; i++) {
		assert_true(i < 6000);
		world_turn(w, 10000);
	}
	assert_int_equal(w->deaths, 1);
}

/* proc_set_deaf(): what is sent to all processes of the service is for the agent. */
TEST(process_is_deaf, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = *state;

	add_script(w, "exit 0");
	run_all(w);
	expect_good(w, 0);
	assert_int_equal(kill(await_worker(w), SIGTERM), 0);
	monitor_order(w->monitors, 0, true, true);
	expect_error(w, 0, "test failure");
	assert_int_equal(w->deaths, 0);
}

/* With the real holdfast-work, whose monitor_main() reads the text. */
static void begin_with_program(struct monitor_world *w, char *form, uint64_t wrong)
{
	static const char text[] =
		"cluster = { name = \"c\"; };\n"
		"nodes = ( { name = \"n1\"; links = [ \"10.0.0.1\" ]; } );\n"
		"monitors = ( { name = \"m\"; type = \"script\"; command = [ \"/bin/true\" ];\n"
		"  recovery = \"none\"; } );\n";
	static struct config_report report;
	const struct proc_resident program = {.argv = {WORK_PROGRAM, form}};
	struct config *read = NULL;

	assert_int_equal(config_load_text("test", text, &read, &report), 0);
	w->config->n_monitors = read->n_monitors;
	w->config->objects_hash = read->objects_hash + wrong;
	(void)config_free(read);
	assert_int_equal(proc_jobs_new_resident(w->event, 0, &program, &w->jobs), 0);
	start_with(w, text);
	monitor_order(w->monitors, 0, true, false);
}

static void expect_only_deaths(struct monitor_world *w, const char *text)
{
	for (int i = 0; w->again_us == 0; i++) {
		assert_true(i < 6000);
		world_turn(w, 10000);
	}
	assert_non_null(strstr(w->death, text));
	assert_int_equal(w->n, 0);
}

TEST(program, monitor_world_setup, monitor_world_teardown)
{
	begin_with_program(*state, work_form, 0);
	expect_good(*state, 0);
}

TEST(program_of_another_build, monitor_world_setup, monitor_world_teardown)
{
	begin_with_program(*state, "0.0.1-1", 0);
	expect_only_deaths(*state, "");
}

TEST(program_that_reads_other_monitors, monitor_world_setup, monitor_world_teardown)
{
	begin_with_program(*state, work_form, 1);
	expect_only_deaths(*state, "the monitor process has ended (exit status 1)");
}

TEST(another_configuration, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = *state;
	struct config *first = w->config, *second = calloc(1, sizeof *second);
	pid_t pid;

	assert_non_null(second);
	add_script(w, "exit 0");
	add_script(w, "exit 0");
	/* in other places, and one of them new */
	second->run_directory = first->run_directory;
	second->monitors[0] = first->monitors[1];
	second->monitors[1] = first->monitors[0];
	second->monitors[2] = first->monitors[0];
	(void)strcpy(second->monitors[2].name, "new");
	second->n_monitors = 3;
	world_configs[1] = second;
	run_all(w);
	monitor_order(w->monitors, 0, false, false);
	monitor_order(w->monitors, 1, true, true);
	expect_error(w, 1, "test failure");
	pid = await_worker(w);
	assert_int_equal(monitor_reconfigure(w->monitors, second, "1"), 0);
	w->config = second;
	free(first);
	w->read = w->n;
	expect_error(w, 0, "test failure");
	assert_true(await_worker(w) != pid);
	monitor_order(w->monitors, 2, true, false);
	expect_good(w, 2);
	assert_true(stats_of(w, 1).checks == 0); /* that one is stopped */
	assert_int_equal(w->deaths, 0);
	second->n_monitors = 0;
	assert_int_equal(monitor_reconfigure(w->monitors, second, "1"), 0);
	for (int i = 0; proc_jobs_running(w->jobs) > 0; i++) {
		assert_true(i < 6000);
		world_turn(w, 10000);
	}
	assert_int_equal(w->deaths, 0);
}

/* It ends with the agent, and with it what it was running. */
TEST(process_ends_with_the_agent, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = *state;
	char command[256];
	pid_t pid;

	add_script(w, "echo $$ >$D/pid; exec sleep 1000");
	run_all(w);
	for (int i = 0; !file_exists(w, "pid"); i++) {
		assert_true(i < 600);
		run_world(w, 100000);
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

TEST(process_is_small_and_plain, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = *state;
	char command[512];

	add_script(w, "exit 0");
	run_all(w);
	expect_good(w, 0);
	(void)snprintf(command, sizeof command,
		       "p=%d; grep -q '^holdfast-monito' /proc/$p/comm &&"
		       "test $(cut -d' ' -f19 /proc/$p/stat) = 0 &&" /* nice */
		       "test $(cut -d' ' -f41 /proc/$p/stat) = 0 &&" /* SCHED_OTHER */
		       "test $(ls /proc/$p/fd | wc -l) -lt 12",
		       (int)await_worker(w));
	assert_int_equal(system(command), 0);
}

TEST(no_monitors_no_process, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = *state;
	struct monitor_stats stats;

	start_monitors(w);
	assert_int_equal(proc_jobs_running(w->jobs), 0);
	assert_true(monitor_deadline(w->monitors).us == UINT64_MAX);
	monitor_order(w->monitors, 0, true, false);
	monitor_stats(w->monitors, 0, &stats);
	assert_true(stats.checks == 0);
}
