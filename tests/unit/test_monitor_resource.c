/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The own checks of resources: a toy type, whose program does what the test says. */
#include "tests/unit/monitor_world.h"

#include "include/resource.h"

#include <errno.h>
#include <signal.h>
#include <sys/resource.h>

/* ---- the toy: files in the directory say how it is ---- */

static char directory[64];

static bool is_there(const char *name)
{
	char path[96];

	(void)snprintf(path, sizeof path, "%s/%s", directory, name);
	return access(path, F_OK) == 0;
}

static int toy_looks(const struct resource_config *resource,
		     struct resource_look ret[static RESOURCE_LOOKS_MAX],
		     char why[static EVENT_TEXT_SIZE])
{
	(void)resource;
	if (is_there("dumb")) {
		(void)snprintf(why, EVENT_TEXT_SIZE, "no metadata");
		return -EIO;
	}
	ret[0] = (struct resource_look){.depth = 0, .interval_s = 1, .timeout_s = 2};
	ret[1] = (struct resource_look){.depth = 10, .interval_s = 2, .timeout_s = 2};
	return 2;
}

static enum resource_found toy_look(const struct resource_config *resource,
				    const struct resource_look *look,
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
	struct proc_end end;

	(void)resource;
	(void)snprintf(depth, sizeof depth, "%u", look->depth);
	runner->run(&program, "reason:", &end, text, runner->userdata);
	if (is_there("unsure"))
		return RESOURCE_UNSURE;
	return proc_is_good(&end) ? RESOURCE_RUNS : RESOURCE_GONE;
}

static const struct resource_type toy = {.name = "toy", .asked = true};

/* In the place of resource/looks.c. */
const struct resource_watcher *resource_watcher(const struct resource_type *)
{
	static const struct resource_watcher watcher = {toy_looks, toy_look};

	return &watcher;
}

/* Resource 1 of 2, beside a monitor: so it is check 2. */
#define CHECK 2

static struct monitor_world *toy_world(void **state)
{
	struct monitor_world *w = *state;

	(void)snprintf(directory, sizeof directory, "%s", w->directory);
	(void)add_monitor(w, MONITOR_DISK);
	w->config->n_resources = 2;
	for (int i = 0; i < 2; i++) {
		(void)snprintf(w->config->resources[i].name, NAME_SIZE, "r%d", i);
		w->config->resources[i].type = &toy;
	}
	start_monitors(w);
	assert_int_equal(monitor_of_resource(w->config, 1), CHECK);
	return w;
}

static void remove_file(const struct monitor_world *w, const char *name)
{
	assert_int_equal(unlink(path_of(w, name)), 0);
}

/* ---- stories ---- */

/* Its own word counts at once, with its reason; after the next start it is asked anew. */
TEST(it_says_that_it_is_gone, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = toy_world(state);
	struct monitor_stats stats;

	monitor_order(w->monitors, CHECK, true, false);
	expect_good(w, CHECK);
	write_file(w, "sick", "");
	expect_error(w, CHECK, "it is ill");
	monitor_order(w->monitors, CHECK, false, false);
	remove_file(w, "sick");
	monitor_order(w->monitors, CHECK, true, false);
	expect_good(w, CHECK);
	stats = stats_of(w, CHECK);
	assert_true(stats.checks >= 3 && stats.good.us);
	assert_int_equal(stats_of(w, CHECK - 1).checks, 0); /* the other one does not run */
}

/* A deeper look that was never good is left out; one that was good counts. */
TEST(depths, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = toy_world(state);

	write_file(w, "shallow", "");
	monitor_order(w->monitors, CHECK, true, false);
	expect_good(w, CHECK);
	assert_string_equal(await_status(w, CHECK, MONITOR_CAUTION)->text, "it is ill");
	expect_good(w, CHECK);
	remove_file(w, "shallow");
	monitor_order(w->monitors, CHECK, false, false);
	monitor_order(w->monitors, CHECK, true, false);
	expect_good(w, CHECK);
	run_world(w, 3 * USEC_PER_SEC);
	write_file(w, "shallow", "");
	expect_error(w, CHECK, "it is ill");
}

/* One that hangs is ended, and counts the second time. */
TEST(it_hangs, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = toy_world(state);

	monitor_order(w->monitors, CHECK, true, false);
	expect_good(w, CHECK);
	write_file(w, "hangs", "");
	assert_string_equal(await_verdict(w, CHECK)->text, "no answer within 2s");
	expect_error(w, CHECK, "no answer within 2s");
}

/* Who does not know leaves all as it is, and says so once. */
TEST(nobody_knows, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = toy_world(state);

	write_file(w, "dumb", "");
	monitor_order(w->monitors, CHECK, true, false);
	assert_string_equal(await_status(w, CHECK, MONITOR_CAUTION)->text, "no metadata");
	remove_file(w, "dumb");
	monitor_order(w->monitors, CHECK, false, false);
	monitor_order(w->monitors, CHECK, true, false);
	expect_good(w, CHECK);
	write_file(w, "unsure", "");
	(void)await_status(w, CHECK, MONITOR_CAUTION);
	run_world(w, 3 * USEC_PER_SEC);
	assert_int_equal(w->read, w->n);
	remove_file(w, "unsure");
	expect_good(w, CHECK);
}

/* Those that wait for the next check. */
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

/* Nor is it gone because this node can create no process to ask. */
TEST(nobody_can_ask, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = toy_world(state);
	struct rlimit before, few;
	pid_t pid = await_worker(w);

	monitor_order(w->monitors, CHECK, true, false);
	expect_good(w, CHECK);
	assert_int_equal(prlimit(pid, RLIMIT_NOFILE, NULL, &before), 0);
	few = (struct rlimit){.rlim_cur = 3, .rlim_max = before.rlim_max};
	assert_int_equal(prlimit(pid, RLIMIT_NOFILE, &few, NULL), 0);
	kill_children(pid);
	(void)await_status(w, CHECK, MONITOR_CAUTION);
	run_world(w, 4 * USEC_PER_SEC);
	assert_int_equal(w->read, w->n);
	assert_int_equal(prlimit(pid, RLIMIT_NOFILE, &before, NULL), 0);
	expect_good(w, CHECK);
}
