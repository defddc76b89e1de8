/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Measures the overhead of resource monitoring beyond the cost of the resource agents. 512
 * resources are checked 5,000 times a minute. Each check runs a program that does nothing, with the
 * environment of an OCF agent. The result is the CPU time of the monitor process and of the
 * processes that wait for the agents. BENCH_SECONDS sets the duration (default 30).
 */
#include "tests/unit/monitor_fixture.h"

#include "include/resource.h"
#include "lib/resource/ocf.h"

#define INTERVAL_S	  6
#define CPU_LIMIT_PERCENT 10.0 /* percent of a core */

static char program[] = "/bin/true", verb[] = "monitor";

static int list_fake_checks(const struct resource_config *,
			    struct resource_check ret[static RESOURCE_CHECKS_MAX],
			    char[static EVENT_TEXT_SIZE])
{
	ret[0] = (struct resource_check){.interval_s = INTERVAL_S, .timeout_s = 20};
	return 1;
}

static enum resource_probe_result run_fake_check(const struct resource_config *resource,
						 const struct resource_check *check,
						 const struct resource_runner *runner,
						 char text[static EVENT_TEXT_SIZE])
{
	char **env =
		ocf_env_new(resource, 20 * USEC_PER_SEC, check,
			    exec_env_new(&(struct exec_context){.group = "", .resource = "r"}));
	struct proc_program run = {.argv = (char *[]){program, verb, NULL}, .env = env};
	struct proc_result end;

	runner->run(&run, OCF_REASON, &end, text, runner->userdata);
	(void)exec_env_free(env);
	return proc_succeeded(&end) ? RESOURCE_PROBE_RUNNING : RESOURCE_PROBE_STOPPED;
}

static const struct resource_type fake_type = {.name = "toy", .has_monitor = true};

/* Replaces the function of the same name in agent/helpers/monitor/resource_checks.c. */
const struct resource_monitor_ops *resource_get_monitor_ops(const struct resource_type *)
{
	static const struct resource_monitor_ops watcher = {.list_checks = list_fake_checks,
							    .run_check = run_fake_check};

	return &watcher;
}

struct cpu_usage {
	/* CPU seconds of the monitor process, and of its reaped children */
	double monitor_s, agents_s;
};

static void add_tree_cpu_usage(pid_t pid, struct cpu_usage *spent)
{
	unsigned long user, system, users, systems;
	double tick = 1 / (double)sysconf(_SC_CLK_TCK);
	char path[64], line[1024], *after;
	FILE *f;
	int child;

	(void)snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
	f = fopen(path, "re");
	assert_non_null(f);
	after = fgets(line, sizeof line, f) ? strrchr(line, ')') : NULL;
	(void)fclose(f);
	assert_non_null(after);
	assert_int_equal(sscanf(after + 2, /* NOLINT(cert-err34-c) */
				"%*c %*d %*d %*d %*d %*d %*u %*u %*u %*u %*u %lu %lu %lu %lu",
				&user, &system, &users, &systems),
			 4);
	spent->monitor_s += (double)(user + system) * tick;
	spent->agents_s += (double)(users + systems) * tick;
	(void)snprintf(path, sizeof path, "/proc/%d/task/%d/children", (int)pid, (int)pid);
	f = fopen(path, "re");
	while (f && fscanf(f, "%d", &child) == 1) /* NOLINT(cert-err34-c) */
		add_tree_cpu_usage(child, spent);
	if (f)
		(void)fclose(f);
}

static uint64_t count_checks(struct monitor_fixture *w)
{
	struct monitor_stats stats;
	uint64_t n = 0;

	monitor_stats_refresh(w->monitors);
	run_loop_for(w, 300000);
	for (uint16_t i = 0; i < w->config->n_resources; i++) {
		monitor_get_stats(w->monitors, i, &stats);
		assert_int_equal(stats.failures, 0);
		n += stats.checks;
	}
	return n;
}

static void run_monitor_benchmark(void **state)
{
	struct monitor_fixture *w = *state;
	static char agent[] = "heartbeat:Dummy";
	static struct ocf_priv own = {.agent = agent};
	const char *seconds = getenv("BENCH_SECONDS");
	uint64_t us = (seconds ? strtoull(seconds, NULL, 10) : 30) * USEC_PER_SEC, n;
	struct cpu_usage before = {0}, spent = {0};
	double share;
	ha_time begin;

	w->config->n_resources = RESOURCES_MAX;
	for (uint16_t i = 0; i < RESOURCES_MAX; i++) {
		w->config->resources[i].type = &fake_type;
		w->config->resources[i].priv = &own;
		(void)snprintf(w->config->resources[i].name, NAME_SIZE, "r%u", i);
	}
	start_monitors(w);
	for (uint16_t i = 0; i < RESOURCES_MAX; i++)
		monitor_set_running(w->monitors, i, true, false);
	run_loop_for(w, (INTERVAL_S + 2) * USEC_PER_SEC); /* skip the initial burst of checks */
	n = count_checks(w);
	add_tree_cpu_usage(await_worker(w), &before);
	begin = clock_boottime();
	run_loop_for(w, us);
	us = ha_time_since(clock_boottime(), begin);
	add_tree_cpu_usage(await_worker(w), &spent);
	n = count_checks(w) - n;
	share = 100 * (spent.monitor_s - before.monitor_s) * USEC_PER_SEC / (double)us;
	print_message(
		"%.0f checks a minute: %.1f %% of a core beyond the agents, which take %.1f %%\n",
		(double)n * 60 * USEC_PER_SEC / (double)us, share,
		100 * (spent.agents_s - before.agents_s) * USEC_PER_SEC / (double)us);
	assert_true(share < CPU_LIMIT_PERCENT);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test_setup_teardown(
		run_monitor_benchmark, monitor_fixture_setup, monitor_fixture_teardown)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
