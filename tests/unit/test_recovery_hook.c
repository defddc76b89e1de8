/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the code that connects the core and the monitors: pre-recovery hooks and monitor results.
 * The daemon is a minimal fixture, and the tests inspect the events queued for the core.
 */
#include "tests/unit/monitor_fixture.h"

#include "agent/daemon/resource/recovery_hook.h"
#include "tests/unit/context_fixture.h"

struct fixture {
	struct context_fixture w;
	struct config config;
	struct monitors *monitors;
	struct recovery_hooks stages;
	char directory[64];
};

static char *make_shell_script(const struct fixture *f, const char *script)
{
	char *text = NULL;

	assert_true(asprintf(&text, "D=%s; %s", f->directory, script) > 0);
	return text;
}

static char **make_shell_argv(const struct fixture *f, const char *script)
{
	char **argv = calloc(4, sizeof *argv);

	assert_non_null(argv);
	argv[0] = strdup("/bin/sh");
	argv[1] = strdup("-c");
	argv[2] = make_shell_script(f, script);
	return argv;
}

static void free_argv(char **argv)
{
	for (size_t i = 0; argv && argv[i]; i++)
		free(argv[i]);
	free(argv);
}

static struct monitor_config *monitor_config_entry(struct fixture *f)
{
	return &f->config.monitors[0];
}

/* Creates a single-node core with no restarts so far. */
static void make_core(struct daemon_context *host)
{
	struct core_config *c = calloc(1, sizeof *c);

	assert_non_null(c);
	c->n_nodes = c->n_links = 1;
	(void)strcpy(c->nodes[0].name, "a");
	c->nodes[0].votes = 1;
	c->nodes[0].hosts = true;
	c->n_monitors = 1;
	(void)strcpy(c->monitors[0].name, "web");
	c->monitors[0].nodes = 1;
	c->monitors[0].active_group = c->monitors[0].active_resource = UINT16_MAX;
	c->interval_us = 100 * USEC_PER_MSEC;
	c->timeout_us = c->lease_us = USEC_PER_SEC;
	assert_int_equal(core_new(c, NULL, NULL, clock_boottime(), &host->core), 0);
	free(c);
}

static int setup(void **state)
{
	struct fixture *f = calloc(1, sizeof *f);

	assert_non_null(f);
	(void)strcpy(f->directory, "/tmp/hf-stage-XXXXXX");
	assert_non_null(mkdtemp(f->directory));
	f->config.n_monitors = 1;
	f->config.run_directory = f->directory;
	(void)strcpy(monitor_config_entry(f)->name, "web");
	monitor_config_entry(f)->type = MONITOR_SCRIPT;
	monitor_config_entry(f)->interval_us = 100 * USEC_PER_MSEC;
	monitor_config_entry(f)->timeout_us = monitor_config_entry(f)->script_timeout_us =
		20 * USEC_PER_SEC;
	monitor_config_entry(f)->command = make_shell_argv(f, "echo broken; exit 1");
	context_fixture_init(&f->w, &f->config);
	f->stages.ctx = &f->w.host;
	f->w.host.worker = create_worker_jobs(f->w.host.event, &f->config);
	f->w.host.config_text = "0";
	assert_int_equal(recovery_hook_start_monitors(&f->w.host, &f->monitors), 0);
	make_core(&f->w.host);
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;
	char command[128];

	(void)monitor_free(f->monitors);
	(void)proc_jobs_free(f->w.host.worker);
	context_fixture_done(&f->w);
	free_argv(monitor_config_entry(f)->command);
	free_argv(monitor_config_entry(f)->before_restart);
	free_argv(monitor_config_entry(f)->before_failover);
	free_argv(monitor_config_entry(f)->before_final);
	(void)snprintf(command, sizeof command, "rm -rf %s", f->directory);
	assert_int_equal(system(command), 0);
	free(f);
	return 0;
}

/* Runs the event loop as loop.c does, until an event is posted. */
static const struct pending_event *await_event(struct fixture *f)
{
	ha_time until = ha_time_add(clock_boottime(), TEST_TIMEOUT_US);

	while (f->w.queue.n == 0) {
		assert_true(ha_time_before(clock_boottime(), until));
		assert_true(sd_event_run(f->w.host.event, 10000) >= 0);
		monitor_run_timers(f->monitors, clock_boottime());
	}
	f->w.queue.n--;
	return &f->w.queue.items[f->w.queue.head++];
}

static void run_hook(struct fixture *f, uint32_t operation, enum recovery_step stage)
{
	recovery_hook_run(&f->stages, &(struct core_action){.type = CORE_ACTION_SCRIPT,
							    .script = {.operation = operation,
								       .monitor = 0,
								       .step = (uint8_t)stage}});
}

static void expect_done(struct fixture *f, uint32_t operation, bool ok, const char *text)
{
	const struct pending_event *e = await_event(f);

	assert_int_equal(e->event.type, CORE_EVENT_SCRIPT_DONE);
	assert_int_equal(e->event.script_done.operation, operation);
	assert_int_equal(e->event.script_done.ok, ok);
	if (text)
		assert_string_equal(e->text, text);
}

TEST(hooks_get_environment_and_report_result, setup, teardown)
{
	struct fixture *f = *state;

	monitor_config_entry(f)->before_restart =
		make_shell_argv(f, "test $CLP_MONITORNAME-$CLP_ACTION = web-RESTART &&"
				   "test $CLP_RESTARTCOUNT-$CLP_FAILOVERCOUNT = 0-0");
	monitor_config_entry(f)->before_failover =
		make_shell_argv(f, "test $CLP_MONITORNAME-$CLP_ACTION = web-FAILOVER");
	monitor_config_entry(f)->before_final =
		make_shell_argv(f, "test $CLP_ACTION = FINALACTION && exit 7");
	run_hook(f, 1, RECOVERY_RESTART);
	expect_done(f, 1, true, NULL);
	run_hook(f, 2, RECOVERY_FAILOVER);
	expect_done(f, 2, true, NULL);
	run_hook(f, 3, RECOVERY_FINAL);
	expect_done(f, 3, false, "exit status 7");
	assert_int_equal(proc_jobs_count_running(f->w.host.jobs), 0);
}

TEST(slow_hook_is_terminated, setup, teardown)
{
	struct fixture *f = *state;

	monitor_config_entry(f)->script_timeout_us = 200 * USEC_PER_MSEC;
	monitor_config_entry(f)->before_restart = make_shell_argv(f, "exec sleep 1000");
	run_hook(f, OPERATION_MAX, RECOVERY_RESTART);
	expect_done(f, OPERATION_MAX, false, "timed out after 200ms");
}

TEST(concurrent_hooks, setup, teardown)
{
	struct fixture *f = *state;
	uint32_t first;

	monitor_config_entry(f)->before_restart = make_shell_argv(f, "exit 0");
	run_hook(f, 5, RECOVERY_RESTART);
	run_hook(f, 6, RECOVERY_RESTART);
	first = await_event(f)->event.script_done.operation;
	assert_int_equal(await_event(f)->event.script_done.operation, first == 5 ? 6 : 5);
}

TEST(missing_hook_fails, setup, teardown)
{
	struct fixture *f = *state;

	run_hook(f, 9, RECOVERY_RESTART); /* no hook is configured */
	expect_done(f, 9, false, "cannot start a process: No such file or directory");
	monitor_config_entry(f)->before_restart = make_shell_argv(f, "");
	(void)strcpy(monitor_config_entry(f)->before_restart[0], "/bin/xx");
	run_hook(f, 10, RECOVERY_RESTART);
	expect_done(f, 10, false, "cannot execute the program: No such file or directory");
}

TEST(monitor_result_reaches_core, setup, teardown)
{
	struct fixture *f = *state;
	const struct pending_event *e;

	monitor_set_running(f->monitors, 0, true, false);
	e = await_event(f);
	assert_int_equal(e->event.type, CORE_EVENT_MONITOR);
	assert_int_equal(e->event.monitor.monitor, 0);
	assert_int_equal(e->event.monitor.status, MONITOR_ERROR);
	assert_string_equal(e->text, "exit status 1: ‹broken›");
}
