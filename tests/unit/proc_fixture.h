/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_UNIT_PROC_FIXTURE_H
#define HF_TESTS_UNIT_PROC_FIXTURE_H

/*
 * Fixture for running shell scripts as jobs: an event loop, a job runner, and a directory for the
 * files that the scripts write.
 */
#include "include/proc.h"
#include "tests/unit/test.h"
#include "lib/util/clock.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define TEST_TIMEOUT_US (20 * USEC_PER_SEC)

struct fixture {
	sd_event *event;
	struct proc_jobs *jobs;
	char dir[64];
	unsigned int completions;
	uint32_t job; /* The job that completed last. */
	struct proc_result end;
};

static inline void on_job_done(uint32_t job, const struct proc_result *end, void *userdata)
{
	struct fixture *f = userdata;

	f->completions++;
	f->job = job;
	f->end = *end;
}

static inline int proc_fixture_setup(void **state)
{
	struct fixture *f = calloc(1, sizeof *f);

	assert_non_null(f);
	(void)strcpy(f->dir, "/tmp/hf-exec-XXXXXX");
	assert_non_null(mkdtemp(f->dir));
	assert_int_equal(chmod(f->dir, 0777), 0);
	assert_true(sd_event_new(&f->event) >= 0);
	assert_int_equal(proc_jobs_new(f->event, 0, f->dir, &f->jobs), 0);
	*state = f;
	return 0;
}

static inline int proc_fixture_teardown(void **state)
{
	struct fixture *f = *state;
	char command[128];

	(void)proc_jobs_free(f->jobs);
	sd_event_unref(f->event);
	/* The job helper exits a moment later, and may still create a file at the old path. */
	(void)snprintf(command, sizeof command, "d=%s; mv $d $d~ && rm -rf $d~", f->dir);
	assert_int_equal(system(command), 0);
	free(f);
	return 0;
}

/* Runs the loop until `n` jobs have completed. */
static inline void wait_for_completions(struct fixture *f, unsigned int n)
{
	ha_time end = ha_time_add(clock_boottime(), TEST_TIMEOUT_US);

	while (f->completions < n) {
		assert_true(ha_time_before(clock_boottime(), end));
		assert_true(sd_event_run(f->event, 10000) >= 0);
	}
}

static inline int start_job(struct fixture *f, const struct proc_program *program)
{
	return proc_job_start(f->jobs, program, on_job_done, f);
}

/*
 * Starts a job with the settings in `program` that runs `script` with /bin/sh. In the script, $D is
 * the fixture's directory.
 */
static inline int run_script_with(struct fixture *f, const char *script,
				  struct proc_program program)
{
	char dir[80], *env[] = {dir, (char[]){"PATH=/usr/bin:/bin"}, NULL};
	char *argv[] = {(char[]){"/bin/sh"}, (char[]){"-c"}, (char *)(uintptr_t)script, NULL};

	(void)snprintf(dir, sizeof dir, "D=%s", f->dir);
	program.name = "test";
	program.argv = argv;
	program.env = env;
	return start_job(f, &program);
}

static inline int run_script(struct fixture *f, const char *script)
{
	return run_script_with(f, script, (struct proc_program){});
}

/* Returns the first line, without the newline, of a file that a script wrote. */
static inline const char *read_first_line(const struct fixture *f, const char *name)
{
	static char line[512];
	char path[128];
	FILE *file;

	(void)snprintf(path, sizeof path, "%s/%s", f->dir, name);
	file = fopen(path, "re");
	assert_non_null(file);
	line[0] = '\0';
	if (!fgets(line, sizeof line, file))
		line[0] = '\0';
	(void)fclose(file);
	line[strcspn(line, "\n")] = '\0';
	return line;
}

static inline bool output_exists(const struct fixture *f, const char *name)
{
	char path[128];

	(void)snprintf(path, sizeof path, "%s/%s", f->dir, name);
	return access(path, F_OK) == 0;
}

static inline void wait_for_file(struct fixture *f, const char *name)
{
	ha_time end = ha_time_add(clock_boottime(), TEST_TIMEOUT_US);

	while (!output_exists(f, name)) {
		assert_true(ha_time_before(clock_boottime(), end));
		assert_true(sd_event_run(f->event, 10000) >= 0);
	}
}

static inline bool is_process_alive(pid_t pid)
{
	char path[64], state = 'X';
	FILE *stat;

	(void)snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
	stat = fopen(path, "re");
	if (!stat)
		return false;
	if (fscanf(stat, "%*d %*s %c", &state) != 1)
		state = 'X';
	(void)fclose(stat);
	return state != 'Z' && state != 'X';
}

#endif
