/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the built-in health checks of resources, using a fake resource type. */
#include "tests/unit/monitor_fixture.h"

#include "include/resource.h"

#include <errno.h>
#include <signal.h>
#include <sys/resource.h>

/* ---- the fake resource, controlled by flag files in the test directory ---- */

static char directory[64];

static bool flag_file_exists(const char *name)
{
	char path[96];

	(void)snprintf(path, sizeof path, "%s/%s", directory, name);
	return access(path, F_OK) == 0;
}

static int fake_list_checks(const struct resource_config *resource,
			    struct resource_check ret[static RESOURCE_CHECKS_MAX],
			    char errmsg[static EVENT_TEXT_SIZE])
{
	(void)resource;
	if (flag_file_exists("dumb")) {
		(void)snprintf(errmsg, EVENT_TEXT_SIZE, "no metadata");
		return -EIO;
	}
	ret[0] = (struct resource_check){.depth = 0, .interval_s = 1, .timeout_s = 2};
	ret[1] = (struct resource_check){.depth = 10, .interval_s = 2, .timeout_s = 2};
	return 2;
}

static enum resource_probe_result fake_run_check(const struct resource_config *resource,
						 const struct resource_check *check,
						 const struct resource_runner *runner,
						 char text[static EVENT_TEXT_SIZE])
{
	static const char script[] =
		"cd $0; echo $1 >>looks; echo talk; "
		"if [ -e hangs ]; then sleep 60; fi; "
		"if [ -e sick ] || [ $1 = 10 -a -e shallow ]; then echo reason:it is ill >&2; "
		"echo more; exit 7; fi";
	char depth[8], shell[] = "/bin/sh", c[] = "-c";
	char *argv[] = {shell, c, (char *)(uintptr_t)script, directory, depth, NULL};
	struct proc_program program = {.argv = argv};
	struct proc_result end;

	(void)resource;
	(void)snprintf(depth, sizeof depth, "%u", check->depth);
	runner->run(&program, "reason:", &end, text, runner->userdata);
	if (flag_file_exists("unsure"))
		return RESOURCE_PROBE_UNKNOWN;
	return proc_succeeded(&end) ? RESOURCE_PROBE_RUNNING : RESOURCE_PROBE_STOPPED;
}

static const struct resource_type fake_type = {.name = "toy", .has_monitor = true};

/* Replaces the function in agent/helpers/monitor/resource_checks.c. */
const struct resource_monitor_ops *resource_get_monitor_ops(const struct resource_type *)
{
	static const struct resource_monitor_ops watcher = {.list_checks = fake_list_checks,
							    .run_check = fake_run_check};

	return &watcher;
}

/*
 * The index of the health check of resource 1. The only monitor has index 0, and the resources'
 * checks follow it.
 */
#define CHECK 2

static struct monitor_fixture *start_fake_resources(void **state)
{
	struct monitor_fixture *w = *state;

	(void)snprintf(directory, sizeof directory, "%s", w->directory);
	(void)add_monitor(w, MONITOR_DISK);
	w->config->n_resources = 2;
	for (int i = 0; i < 2; i++) {
		(void)snprintf(w->config->resources[i].name, NAME_SIZE, "r%d", i);
		w->config->resources[i].type = &fake_type;
	}
	start_monitors(w);
	assert_int_equal(monitor_index_of_resource(w->config, 1), CHECK);
	return w;
}

static void remove_file(const struct monitor_fixture *w, const char *name)
{
	assert_int_equal(unlink(fixture_path(w, name)), 0);
}

/* ---- tests ---- */

/*
 * A failure that the resource reports counts immediately, with its reason. The resource is checked
 * again after the next start.
 */
TEST(reported_failure_is_an_immediate_error, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = start_fake_resources(state);
	struct monitor_stats stats;

	monitor_set_running(w->monitors, CHECK, true, false);
	expect_healthy(w, CHECK);
	write_file(w, "sick", "");
	expect_error(w, CHECK, "it is ill");
	monitor_set_running(w->monitors, CHECK, false, false);
	remove_file(w, "sick");
	monitor_set_running(w->monitors, CHECK, true, false);
	expect_healthy(w, CHECK);
	stats = fetch_monitor_stats(w, CHECK);
	assert_true(stats.checks >= 3 && stats.last_good_at.us);
	/* The other resource is not running, so it is not checked. */
	assert_int_equal(fetch_monitor_stats(w, CHECK - 1).checks, 0);
}

/* A failure of a deep health check counts as an error only after that check has passed once. */
TEST(deep_check_counts_after_first_success, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = start_fake_resources(state);

	write_file(w, "shallow", "");
	monitor_set_running(w->monitors, CHECK, true, false);
	expect_healthy(w, CHECK);
	assert_string_equal(await_status(w, CHECK, MONITOR_CAUTION)->text, "it is ill");
	expect_healthy(w, CHECK);
	remove_file(w, "shallow");
	monitor_set_running(w->monitors, CHECK, false, false);
	monitor_set_running(w->monitors, CHECK, true, false);
	expect_healthy(w, CHECK);
	run_loop_for(w, 3 * USEC_PER_SEC);
	write_file(w, "shallow", "");
	expect_error(w, CHECK, "it is ill");
}

/* A check that hangs is terminated. The second timeout is an error. */
TEST(second_timeout_is_an_error, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = start_fake_resources(state);

	monitor_set_running(w->monitors, CHECK, true, false);
	expect_healthy(w, CHECK);
	write_file(w, "hangs", "");
	assert_string_equal(await_result(w, CHECK)->text, "no answer within 2s");
	expect_error(w, CHECK, "no answer within 2s");
}

/* An inconclusive check causes no error, and is reported only once. */
TEST(unknown_result_warns_once, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = start_fake_resources(state);

	write_file(w, "dumb", "");
	monitor_set_running(w->monitors, CHECK, true, false);
	assert_string_equal(await_status(w, CHECK, MONITOR_CAUTION)->text, "no metadata");
	assert_string_equal(monitor_get_warning(w->monitors, CHECK), "no metadata");
	remove_file(w, "dumb");
	monitor_set_running(w->monitors, CHECK, false, false);
	assert_null(monitor_get_warning(w->monitors, CHECK));
	monitor_set_running(w->monitors, CHECK, true, false);
	expect_healthy(w, CHECK);
	write_file(w, "unsure", "");
	(void)await_status(w, CHECK, MONITOR_CAUTION);
	run_loop_for(w, 3 * USEC_PER_SEC);
	assert_int_equal(w->read, w->n);
	assert_non_null(monitor_get_warning(w->monitors, CHECK));
	remove_file(w, "unsure");
	expect_healthy(w, CHECK);
	assert_null(monitor_get_warning(w->monitors, CHECK));
}

/* Kills the child processes that are waiting for the next check. */
static void kill_children(pid_t pid)
{
	char path[64];
	FILE *children;
	int child;

	(void)snprintf(path, sizeof path, "/proc/%d/task/%d/children", (int)pid, (int)pid);
	children = fopen(path, "re");
	assert_non_null(children);
	while (fscanf(children, "%d", &child) == 1)
		(void)kill(child, SIGKILL);
	(void)fclose(children);
}

/* A resource does not count as failed when the node cannot create a process to check it. */
TEST(spawn_failure_is_not_a_resource_error, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = start_fake_resources(state);
	struct rlimit before, few;
	pid_t pid = await_worker(w);

	monitor_set_running(w->monitors, CHECK, true, false);
	expect_healthy(w, CHECK);
	assert_int_equal(prlimit(pid, RLIMIT_NOFILE, NULL, &before), 0);
	few = (struct rlimit){.rlim_cur = 3, .rlim_max = before.rlim_max};
	assert_int_equal(prlimit(pid, RLIMIT_NOFILE, &few, NULL), 0);
	kill_children(pid);
	(void)await_status(w, CHECK, MONITOR_CAUTION);
	run_loop_for(w, 4 * USEC_PER_SEC);
	assert_int_equal(w->read, w->n);
	assert_int_equal(prlimit(pid, RLIMIT_NOFILE, &before, NULL), 0);
	expect_healthy(w, CHECK);
}
