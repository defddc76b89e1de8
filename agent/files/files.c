/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/files/files.h"

#include "agent/host.h"
#include "agent/once.h"
#include "include/config_take.h"
#include "util/file.h"
#include "util/log.h"
#include "util/parse.h"
#include "util/program.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sysexits.h>

#define JOBS_MAX   8 /* of one lane */
#define ANSWER_MAX (1024 * 1024 + 4096)
#define CHECK_US   (30 * USEC_PER_SEC)

struct waiting {
	char *args[FILES_ARGS_MAX + 1];
	uint64_t limit_us;
	int memory;
	void (*done)(void *userdata, bool ok, const char *answer, size_t n);
	void *userdata;
};

struct lane {
	struct files *files;
	struct waiting job[JOBS_MAX]; /* the first one runs */
	unsigned int n;
	uint32_t running; /* 0: none */
};

struct files {
	struct host *host;
	struct lane lane[FILES_LANES_];
};

int files_new(struct host *host, struct files **ret)
{
	*ret = calloc(1, sizeof **ret);
	if (!*ret)
		return -ENOMEM;
	(*ret)->host = host;
	for (int i = 0; i < FILES_LANES_; i++)
		(*ret)->lane[i].files = *ret;
	return 0;
}

static void waiting_free(struct waiting *job)
{
	for (char **arg = job->args; *arg; arg++)
		free(*arg);
	if (job->memory > 0)
		(void)close(job->memory);
	*job = (struct waiting){0};
}

struct files *files_free(struct files *files)
{
	if (!files)
		return NULL;
	for (int i = 0; i < FILES_LANES_; i++)
		for (unsigned int k = 0; k < files->lane[i].n; k++)
			waiting_free(&files->lane[i].job[k]);
	free(files);
	return NULL;
}

/* ---- starting ---- */

static void job_done(uint32_t job, const struct proc_end *end, void *userdata);

static int run(struct lane *lane)
{
	char *argv[FILES_ARGS_MAX + 2] = {(char[]){"files"}};
	struct files *files = lane->files;
	const struct waiting *first = &lane->job[0];
	struct proc_program program = {
		.name = "files", .argv = argv, .input = first->memory, .limit_us = first->limit_us};
	int r;

	for (size_t i = 0; first->args[i]; i++)
		argv[1 + i] = first->args[i];
	r = proc_job_run(files->host->work, &program, job_done, files);
	if (r >= 0)
		lane->running = (uint32_t)r;
	return r;
}

/* Takes the first one out and tells what came of it. */
static void finish(struct lane *lane, bool ok, const char *answer, size_t n)
{
	struct waiting job = lane->job[0];

	lane->n--;
	memmove(lane->job, lane->job + 1, lane->n * sizeof *lane->job);
	lane->job[lane->n] = (struct waiting){0};
	job.done(job.userdata, ok, answer, n);
	waiting_free(&job);
}

static void start_next(struct lane *lane)
{
	while (lane->n > 0 && !lane->running) {
		int r = run(lane);

		if (r < 0)
			finish(lane, false, strerror(-r), strlen(strerror(-r)));
	}
}

static int copy_job(const struct files_job *from, struct waiting *to)
{
	int r;

	for (size_t i = 0; from->args[i]; i++) {
		to->args[i] = strdup(from->args[i]);
		if (!to->args[i])
			return -ENOMEM;
	}
	r = file_in_memory("holdfast-config", from->text, from->n);
	if (r < 0)
		return r;
	to->memory = r;
	to->limit_us = from->limit_us;
	to->done = from->done;
	to->userdata = from->userdata;
	return 0;
}

int files_run(struct files *files, const struct files_job *job)
{
	struct lane *lane = &files->lane[job->lane];
	struct waiting waiting = {0};
	int r;

	if (lane->n == JOBS_MAX)
		return -EBUSY;
	r = copy_job(job, &waiting);
	if (r >= 0) {
		lane->job[lane->n++] = waiting;
		if (lane->running || lane->n > 1)
			return 0;
		r = run(lane);
		if (r >= 0)
			return 0;
		lane->n--;
		waiting = lane->job[lane->n];
		lane->job[lane->n] = (struct waiting){0};
	}
	waiting_free(&waiting);
	return r;
}

/* ---- ends ---- */

static void lane_ended(struct lane *lane, const struct proc_end *end)
{
	const char *text = end->cut ? "it took too long" : end->text;
	_cleanup_free_ char *answer = NULL;
	bool ok = proc_is_good(end);
	int memory = lane->job[0].memory;
	size_t n = 0;

	if (lseek(memory, 0, SEEK_SET) < 0 || file_read_all(memory, ANSWER_MAX, &answer, &n) < 0)
		finish(lane, false, "no memory", 9);
	else if (ok || (n > 0 && end->how == PROC_EXITED && !end->cut))
		finish(lane, ok, answer, n); /* a failed one wrote down why */
	else
		finish(lane, false, text, strlen(text));
}

static void job_done(uint32_t job, const struct proc_end *end, void *userdata)
{
	struct files *files = userdata;

	for (int i = 0; i < FILES_LANES_; i++) {
		struct lane *lane = &files->lane[i];

		if (lane->running != job)
			continue;
		lane->running = 0;
		lane_ended(lane, end);
		start_next(lane);
		files->host->turn(files->host);
		return;
	}
}

/* ---- at the start ---- */

int files_check_now(const char *name, const char *text, struct config_report *report)
{
	char path[PATH_MAX], lines[2 * sizeof *report] = "";
	_cleanup_close_ int input = file_in_memory("holdfast-config", text, strlen(text));
	const struct proc_program program = {
		.argv = (char *[]){path, (char[]){"--check"}, (char *)(uintptr_t)name, NULL},
		.input = input,
		.limit_us = CHECK_US,
		.ends_with_us = true};
	struct proc_output output = {.errors_apart = true, .data = lines, .size = sizeof lines - 1};
	struct proc_watch check;
	int r = input < 0 ? input : program_find(ONCE_PROGRAM, path);

	if (r >= 0) {
		proc_watch_start(&check, &program, &output);
		proc_watch_wait(&check);
		if (proc_is_good(&check.end))
			return 0;
		config_report_add_lines(report, lines);
		if (check.end.how == PROC_EXITED && check.end.code == EX_CONFIG)
			return -EINVAL;
	}
	log_err("cannot run " ONCE_PROGRAM " to check %s: %s. Install Holdfast again", name,
		r < 0 ? strerror(-r) : check.end.text);
	return -ENOEXEC;
}

/* ---- config.applied ---- */

int files_parse_hash(const char *text, uint64_t *ret)
{
	uint64_t hash = 0;

	if (strlen(text) != 16 || text[strspn(text, "0123456789abcdef")] != '\0')
		return -EINVAL;
	for (; *text; text++)
		hash = hash << 4 | (uint64_t)(*text <= '9' ? *text - '0' : *text - 'a' + 10);
	*ret = hash;
	return 0;
}

/* The word behind `key` on the next line. */
static int take_line(const char **text, const char *key, char *ret, size_t size)
{
	size_t n = strcspn(*text, "\n"), k = strlen(key);

	if ((*text)[n] != '\n' || n <= k || strncmp(*text, key, k) != 0 || (*text)[k] != ' ' ||
	    n - k - 1 >= size)
		return -EBADMSG;
	memcpy(ret, *text + k + 1, n - k - 1);
	ret[n - k - 1] = '\0';
	*text += n + 1;
	return 0;
}

int files_parse_applied(const char *text, struct config_applied *ret)
{
	char generation[24], hash[24], wall[24];
	struct config_applied applied;

	if (take_line(&text, "generation", generation, sizeof generation) < 0 ||
	    take_line(&text, "hash", hash, sizeof hash) < 0 ||
	    take_line(&text, "wall_us", wall, sizeof wall) < 0 || *text ||
	    parse_u64(generation, 0, EPOCH_MAX, &applied.generation) < 0 ||
	    files_parse_hash(hash, &applied.hash) < 0 ||
	    parse_u64(wall, 0, UINT64_MAX, &applied.wall_us) < 0)
		return -EBADMSG;
	*ret = applied;
	return 0;
}

int files_read_applied(const char *directory, struct config_applied *ret)
{
	char path[PATH_MAX], text[256];
	_cleanup_close_ int fd = -1;
	ssize_t n;

	if (snprintf(path, sizeof path, "%s/" CONFIG_APPLIED, directory) >= PATH_MAX)
		return -ENAMETOOLONG;
	fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	n = read(fd, text, sizeof text - 1);
	if (n < 0)
		return -errno;
	text[n] = '\0';
	return files_parse_applied(text, ret);
}
