/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_UNIT_MONITOR_FIXTURE_H
#define HF_TESTS_UNIT_MONITOR_FIXTURE_H

/*
 * An event loop with the real monitor process, and a log of the results that it reports. Tests fill
 * in the configuration directly.
 */

#include "include/ipc/monitor.h"
#include "tests/unit/test.h"
#include "lib/util/clock.h"

#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* The timeout for all waits. It is long because a loaded machine may be slow. */
#define TEST_TIMEOUT_US (60 * USEC_PER_SEC)
#define REPORTS_MAX	4096

struct seen_report {
	uint16_t monitor;
	uint8_t status;
	char text[EVENT_TEXT_SIZE];
	ha_time at;
};

struct monitor_fixture {
	struct config *config;
	sd_event *event;
	struct proc_jobs *jobs;
	struct monitors *monitors;
	struct seen_report reports[REPORTS_MAX];
	size_t n;
	size_t read; /* Number of reports that tests have consumed. */
	unsigned int deaths;
	uint64_t restart_delay_us;
	char death[EVENT_TEXT_SIZE];
	char directory[64];
};

/* ---- replacement for the worker program ---- */

/*
 * The configurations that the fake worker can use. The real worker receives its configuration as
 * text, but the tests fill in the structures directly. They therefore pass the text "0" or "1",
 * which is an index into this array. The entries must be complete before the job runner is created,
 * because the job runner forks this process.
 */
static const struct config *worker_configs[2];
static volatile pid_t *worker_pid; /* PID of the latest worker, in shared memory. */

static inline int fake_worker_main(int, char **)
{
	char which;

	*worker_pid = getpid();
	return read(STDIN_FILENO, &which, 1) == 1
		       ? monitor_run_event_loop(worker_configs[which == '1'])
		       : 1;
}

static inline struct proc_jobs *create_worker_jobs(sd_event *event, const struct config *config)
{
	const struct proc_fork_server resident = {.argv = {"test-work"},
						  .job_main = fake_worker_main};
	struct proc_jobs *jobs = NULL;

	worker_configs[0] = config;
	worker_pid = mmap(NULL, sizeof *worker_pid, PROT_READ | PROT_WRITE,
			  MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	assert_true(worker_pid != MAP_FAILED);
	assert_int_equal(proc_jobs_new_fork_server(event, 0, &resident, &jobs), 0);
	return jobs;
}

/* ---- fixture ---- */

static inline void on_monitor_result(uint16_t monitor, uint8_t status, const char *text,
				     void *userdata)
{
	struct monitor_fixture *w = userdata;
	struct seen_report *s;

	assert_true(w->n < REPORTS_MAX);
	s = &w->reports[w->n++];
	s->monitor = monitor;
	s->status = status;
	s->at = clock_boottime();
	(void)snprintf(s->text, sizeof s->text, "%s", text);
}

static inline void on_monitors_settled(void *userdata)
{
	(void)userdata;
}

static inline void on_worker_died(const char *text, uint64_t again_us, void *userdata)
{
	struct monitor_fixture *w = userdata;

	w->deaths++;
	w->restart_delay_us = again_us;
	(void)snprintf(w->death, sizeof w->death, "%s", text);
}

static inline int monitor_fixture_setup(void **state)
{
	struct monitor_fixture *w = calloc(1, sizeof *w);

	assert_non_null(w);
	w->config = calloc(1, sizeof *w->config);
	assert_non_null(w->config);
	(void)strcpy(w->directory, "/tmp/hf-monitor-XXXXXX");
	assert_non_null(mkdtemp(w->directory));
	w->config->run_directory = w->directory;
	assert_true(sd_event_new(&w->event) >= 0);
	*state = w;
	return 0;
}

static inline int monitor_fixture_teardown(void **state)
{
	struct monitor_fixture *w = *state;
	char command[128];

	if (!w)
		return 0;
	(void)monitor_free(w->monitors);
	(void)proc_jobs_free(w->jobs);
	sd_event_unref(w->event);
	(void)snprintf(command, sizeof command, "rm -rf %s", w->directory);
	assert_int_equal(system(command), 0);
	free(w->config);
	free(w);
	return 0;
}

/*
 * Adds a monitor with a short interval. The other relevant settings have the same defaults as in a
 * configuration file. The test fills in the rest.
 */
static inline struct monitor_config *add_monitor(struct monitor_fixture *w, enum monitor_type type)
{
	struct monitor_config *m = &w->config->monitors[w->config->n_monitors];

	(void)snprintf(m->name, sizeof m->name, "m%u", w->config->n_monitors++);
	m->type = type;
	m->interval_us = 100 * USEC_PER_MSEC;
	m->timeout_us = 20 * USEC_PER_SEC;
	m->retry_on_timeout = m->recover_on_timeout = true;
	m->resource = UINT16_MAX;
	return m;
}

/* Adds a monitor that runs `script` with /bin/sh. $D is the test's directory. */
static inline struct monitor_config *add_script(struct monitor_fixture *w, const char *script)
{
	struct monitor_config *m = add_monitor(w, MONITOR_SCRIPT);
	static char texts[16][1024];
	static char *vectors[16][4];
	static unsigned int next;
	unsigned int i = next++ % 16;

	(void)snprintf(texts[i], sizeof texts[i], "D=%s; %s", w->directory, script);
	vectors[i][0] = (char *)(uintptr_t) "/bin/sh";
	vectors[i][1] = (char *)(uintptr_t) "-c";
	vectors[i][2] = texts[i];
	m->command = vectors[i];
	return m;
}

static inline void start_monitors_with(struct monitor_fixture *w, const char *text)
{
	const struct monitors_config config = {.event = w->event,
					       .jobs = w->jobs,
					       .config = w->config,
					       .text = text,
					       .on_result = on_monitor_result,
					       .on_batch_end = on_monitors_settled,
					       .on_process_died = on_worker_died,
					       .userdata = w};

	assert_int_equal(monitor_new(&config, &w->monitors), 0);
}

static inline void start_monitors(struct monitor_fixture *w)
{
	w->jobs = create_worker_jobs(w->event, w->config);
	start_monitors_with(w, "0");
}

static inline void enable_all_monitors(struct monitor_fixture *w)
{
	start_monitors(w);
	for (uint16_t i = 0; i < w->config->n_monitors; i++)
		monitor_set_running(w->monitors, i, true, false);
}

/* Runs one iteration of the event loop as the daemon does, waiting for at most `us`. */
static inline void run_loop_once(struct monitor_fixture *w, uint64_t us)
{
	uint64_t left_us = ha_time_since(monitor_deadline(w->monitors), clock_boottime());

	assert_true(sd_event_run(w->event, left_us < us ? left_us : us) >= 0);
	if (ha_time_reached(monitor_deadline(w->monitors), clock_boottime()))
		monitor_run_timers(w->monitors, clock_boottime());
}

static inline void run_loop_for(struct monitor_fixture *w, uint64_t us)
{
	ha_time until = ha_time_add(clock_boottime(), us);

	while (ha_time_before(clock_boottime(), until))
		run_loop_once(w, 10000);
}

/* Waits until a monitor process is running, and returns its PID. */
static inline pid_t await_worker(struct monitor_fixture *w)
{
	ha_time until = ha_time_add(clock_boottime(), TEST_TIMEOUT_US);

	while (*worker_pid == 0 || kill(*worker_pid, 0) < 0) {
		assert_true(ha_time_before(clock_boottime(), until));
		run_loop_once(w, 10000);
	}
	return *worker_pid;
}

/* Waits for the next unconsumed result of this monitor. */
static inline const struct seen_report *await_result(struct monitor_fixture *w, uint16_t monitor)
{
	ha_time until = ha_time_add(clock_boottime(), TEST_TIMEOUT_US);

	for (;;) {
		for (; w->read < w->n; w->read++)
			if (w->reports[w->read].monitor == monitor)
				return &w->reports[w->read++];
		if (!ha_time_before(clock_boottime(), until))
			fail_msg("monitor %u says nothing", monitor);
		run_loop_once(w, 20000);
	}
}

/* Waits until the monitor reports `status`, skipping other results. */
static inline const struct seen_report *await_status(struct monitor_fixture *w, uint16_t monitor,
						     enum monitor_status status)
{
	ha_time until = ha_time_add(clock_boottime(), TEST_TIMEOUT_US);

	while (ha_time_before(clock_boottime(), until)) {
		const struct seen_report *s = await_result(w, monitor);

		if (s->status == status)
			return s;
		print_message("  monitor %u: %u %s\n", monitor, s->status, s->text);
	}
	fail_msg("monitor %u does not become %u", monitor, status);
	return NULL;
}

static inline void expect_healthy(struct monitor_fixture *w, uint16_t monitor)
{
	const struct seen_report *s = await_result(w, monitor);

	if (s->status != MONITOR_NORMAL)
		fail_msg("monitor %u: %u \"%s\"", monitor, s->status, s->text);
}

/* Checks that the next result is an error with exactly this text. */
static inline void expect_error(struct monitor_fixture *w, uint16_t monitor, const char *text)
{
	const struct seen_report *s = await_result(w, monitor);

	if (s->status != MONITOR_ERROR || strcmp(s->text, text) != 0)
		fail_msg("monitor %u: %u \"%s\", not error \"%s\"", monitor, s->status, s->text,
			 text);
}

static inline void write_file(const struct monitor_fixture *w, const char *name, const char *text)
{
	char path[256], temporary[300];
	FILE *file;

	(void)snprintf(path, sizeof path, "%s/%s", w->directory, name);
	(void)snprintf(temporary, sizeof temporary, "%s.new", path);
	file = fopen(temporary, "we");
	assert_non_null(file);
	assert_true(fputs(text, file) >= 0);
	assert_int_equal(fclose(file), 0);
	assert_int_equal(rename(temporary, path), 0);
}

static inline char *fixture_path(const struct monitor_fixture *w, const char *name)
{
	static char path[4][256];
	static unsigned int next;
	char *p = path[next++ % 4];

	(void)snprintf(p, sizeof path[0], "%s/%s", w->directory, name);
	return p;
}

static inline bool file_exists(const struct monitor_fixture *w, const char *name)
{
	return access(fixture_path(w, name), F_OK) == 0;
}

static inline struct monitor_stats fetch_monitor_stats(struct monitor_fixture *w, uint16_t monitor)
{
	struct monitor_stats stats;

	monitor_stats_refresh(w->monitors);
	run_loop_for(w, 200000);
	monitor_get_stats(w->monitors, monitor, &stats);
	return stats;
}

#endif
