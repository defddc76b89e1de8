/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_PROC_WORLD_H
#define HF_TESTS_PROC_WORLD_H

/* A loop with jobs, a directory for what they leave, and shell scripts that run as jobs. */
#include "include/proc.h"
#include "tests/unit/test.h"
#include "util/clock.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PATIENCE_US (20 * USEC_PER_SEC)

struct fixture {
	sd_event *event;
	struct proc_jobs *jobs;
	char dir[64];
	unsigned int answers;
	uint32_t job; /* of the last answer */
	struct proc_end end;
};

static inline void done(uint32_t job, const struct proc_end *end, void *userdata)
{
	struct fixture *f = userdata;

	f->answers++;
	f->job = job;
	f->end = *end;
}

static inline int setup(void **state)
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

static inline int teardown(void **state)
{
	struct fixture *f = *state;
	char command[128];

	(void)proc_jobs_free(f->jobs);
	sd_event_unref(f->event);
	(void)snprintf(command, sizeof command, "rm -rf %s", f->dir);
	assert_int_equal(system(command), 0);
	free(f);
	return 0;
}

/* Runs the loop until `n` answers were given. */
static inline void wait_answers(struct fixture *f, unsigned int n)
{
	ha_time end = ha_time_add(clock_boot(), PATIENCE_US);

	while (f->answers < n) {
		assert_true(ha_time_before(clock_boot(), end));
		assert_true(sd_event_run(f->event, 10000) >= 0);
	}
}

static inline int start(struct fixture *f, const struct proc_program *program)
{
	return proc_job_run(f->jobs, program, done, f);
}

/* `program` with a script for /bin/sh, where $D is the directory. */
static inline int run_with(struct fixture *f, const char *script, struct proc_program program)
{
	char dir[80], *env[] = {dir, (char[]){"PATH=/usr/bin:/bin"}, NULL};
	char *argv[] = {(char[]){"/bin/sh"}, (char[]){"-c"}, (char *)(uintptr_t)script, NULL};

	(void)snprintf(dir, sizeof dir, "D=%s", f->dir);
	program.name = "test";
	program.argv = argv;
	program.env = env;
	return start(f, &program);
}

static inline int run(struct fixture *f, const char *script)
{
	return run_with(f, script, (struct proc_program){});
}

/* First line of a file that a script wrote, without its end. */
static inline const char *content(const struct fixture *f, const char *name)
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

static inline bool exists(const struct fixture *f, const char *name)
{
	char path[128];

	(void)snprintf(path, sizeof path, "%s/%s", f->dir, name);
	return access(path, F_OK) == 0;
}

static inline void wait_file(struct fixture *f, const char *name)
{
	ha_time end = ha_time_add(clock_boot(), PATIENCE_US);

	while (!exists(f, name)) {
		assert_true(ha_time_before(clock_boot(), end));
		assert_true(sd_event_run(f->event, 10000) >= 0);
	}
}

static inline bool alive(pid_t pid)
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
