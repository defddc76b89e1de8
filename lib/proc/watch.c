/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Runs a program as a direct child of the calling process, without the helper process. This is for
 * callers that are allowed to block.
 */
#include "include/proc.h"

#include "lib/proc/program.h"
#include "lib/util/clock.h"
#include "lib/util/pidfd.h"
#include "lib/util/utf8.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>

#define READS_PER_CALL 8
#define READ_BYTES     8192
/*
 * If a program writes this many bytes between two polls, the reader pauses briefly. That throttles
 * a program that floods its output.
 */
#define FLOOD_BYTES    (2 * READ_BYTES)
#define FLOOD_PAUSE_NS (20 * 1000 * 1000)
#define STUCK_US       USEC_PER_SEC /* Time from SIGKILL until the program is considered stuck. */

/* ---- output ---- */

void proc_output_append(struct proc_output *output, const char *data, size_t n)
{
	output->total += n;
	if (output->on_data) {
		output->on_data(data, n, output->userdata);
		return;
	}
	if (n > output->size) {
		data += n - output->size;
		n = output->size;
	}
	if (output->n + n > output->size) {
		size_t drop = output->n + n - output->size;

		memmove(output->data, output->data + drop, output->n - drop);
		output->n -= drop;
	}
	memcpy(output->data + output->n, data, n);
	output->n += n;
}

static void read_program_output(struct proc_watch *watch)
{
	char data[READ_BYTES];

	for (int i = 0; watch->capture && watch->output >= 0 && i < READS_PER_CALL; i++) {
		ssize_t n = read(watch->output, data, sizeof data);

		if (n > 0)
			proc_output_append(watch->capture, data, (size_t)n);
		/* End of file: the program has closed its output, but may still be running. */
		else if (n == 0)
			(void)close(TAKE_FD(watch->output));
		else if (errno != EINTR)
			break;
	}
	explicit_bzero(data, sizeof data); /* The output may contain a secret. */
}

static void find_last_line(const char *text, size_t n, const char *prefix, char *ret, size_t size)
{
	const char *end = text + n;
	size_t skip = strlen(prefix);

	ret[0] = '\0';
	for (const char *line = text; line < end;) {
		const char *next = memchr(line, '\n', (size_t)(end - line));
		size_t length = (size_t)((next ? next : end) - line);

		if (length > skip && strncmp(line, prefix, skip) == 0)
			(void)snprintf(ret, size, "%.*s", (int)(length - skip), line + skip);
		line = next ? next + 1 : end;
	}
}

void proc_find_failure_reason(const char *text, size_t n, const char *prefix,
			      char ret[static PROC_TEXT_SIZE])
{
	find_last_line(text, n, prefix, ret, PROC_TEXT_SIZE);
	(void)utf8_sanitize(ret, PROC_TEXT_SIZE, ret, strlen(ret));
}

void proc_find_redacted_reason(const char *text, size_t n, const char *prefix,
			       const struct redactor *redactor, char ret[static PROC_TEXT_SIZE])
{
	char line[REDACT_LINE_SIZE];

	find_last_line(text, n, prefix, line, sizeof line);
	redactor_filter_line(redactor, line, ret, PROC_TEXT_SIZE);
	explicit_bzero(line, sizeof line);
}

/* ---- start ---- */

static int open_pipe(int *ret_read, int *ret_write)
{
	int fds[2];

	if (pipe2(fds, O_CLOEXEC) < 0)
		return -errno;
	*ret_read = fds[0];
	*ret_write = fds[1];
	return fcntl(fds[0], F_SETFL, O_NONBLOCK) < 0 ? -errno : 0;
}

static pid_t spawn_program(const struct proc_watch *watch, const struct proc_program *program,
			   int output, int failure)
{
	const bool lost = watch->capture && watch->capture->discard_stderr;
	_cleanup_close_ int null_fd = lost ? open("/dev/null", O_WRONLY | O_CLOEXEC) : -1;
	const int out = output < 0 ? STDERR_FILENO : output;
	const int apart = watch->capture && watch->capture->inherit_stderr ? STDERR_FILENO : out;
	const int errors = lost ? null_fd : apart;
	const int fds[3] = {program->input > 0 ? program->input : -1, out, errors};
	pid_t parent = getpid(), pid;

	program_record_private_values(program);
	/*
	 * vfork() avoids copying the address space, which dominates the cost of starting a small
	 * program. It is unsafe if the child must call library functions before exec, for example
	 * to look up a user.
	 */
	if (program->shares_process_group && !program->user && !program->secrets && !program->entry)
		pid = vfork(); /* NOLINT(clang-analyzer-security.insecureAPI.vfork) */
	else
		pid = fork();
	if (pid == 0)
		/* NOLINTNEXTLINE(clang-analyzer-unix.Vfork) */
		program_exec(program, parent, fds, failure);
	return pid < 0 ? -errno : pid;
}

static int setup_and_spawn(struct proc_watch *watch, const struct proc_program *program)
{
	_cleanup_close_ int output = -1, failure = -1;
	int r = open_pipe(&watch->failure_fd, &failure);

	if (r >= 0 && watch->capture)
		r = open_pipe(&watch->output, &output);
	if (r >= 0)
		r = spawn_program(watch, program, output, failure);
	if (r < 0)
		return r;
	watch->pid = r;
	watch->pidfd = pidfd_open(watch->pid, 0);
	return watch->pidfd < 0 ? -errno : 0;
}

static void close_watch(struct proc_watch *watch)
{
	cleanup_closep(&watch->pidfd);
	cleanup_closep(&watch->output);
	cleanup_closep(&watch->failure_fd);
	watch->pidfd = watch->output = watch->failure_fd = -1;
	watch->pid = 0;
	watch->deadline = HA_TIME_NEVER;
	watch->result.elapsed_us = ha_time_since(clock_boottime(), watch->started);
}

void proc_watch_start(struct proc_watch *watch, const struct proc_program *program,
		      struct proc_output *output)
{
	int r;

	*watch = (struct proc_watch){.pidfd = -1,
				     .output = -1,
				     .failure_fd = -1,
				     .started = clock_boottime(),
				     .deadline = HA_TIME_NEVER,
				     .timeout_us = program->timeout_us,
				     .capture = output};
	if (program->timeout_us)
		watch->deadline = ha_time_add(watch->started, program->timeout_us);
	if (output)
		output->n = output->total = 0;
	r = setup_and_spawn(watch, program);
	if (r >= 0)
		return;
	/* Kill the child in case fork() succeeded and only pidfd_open() failed. */
	proc_watch_kill(watch);
	watch->result = (struct proc_result){.outcome = PROC_NOT_RUN};
	(void)snprintf(watch->result.text, sizeof watch->result.text, "cannot create a process: %s",
		       strerror(-r));
	close_watch(watch);
}

/* ---- termination ---- */

void proc_watch_kill(struct proc_watch *watch)
{
	if (watch->pid <= 0)
		return;
	(void)program_signal_group(watch->pid, SIGKILL);
	watch->result.aborted = true;
	watch->deadline = ha_time_add(clock_boottime(), STUCK_US);
}

static void describe_kill_reason(struct proc_watch *watch)
{
	if (watch->output_exceeded)
		(void)snprintf(watch->result.text, sizeof watch->result.text,
			       "killed because of excessive output");
	else
		(void)snprintf(watch->result.text, sizeof watch->result.text,
			       "took longer than %.1f s and was killed",
			       (double)watch->timeout_us / USEC_PER_SEC);
}

/* If the program has exited, collects its result, releases its descriptors and returns true. */
static bool reap_program(struct proc_watch *watch)
{
	siginfo_t si = {0}, reaped;

	if (waitid(P_PID, (id_t)watch->pid, &si, WEXITED | WNOHANG | WNOWAIT) < 0 ||
	    si.si_pid != watch->pid)
		return false;
	read_program_output(watch);
	/*
	 * Kill the process group before reaping the program. While the program is a zombie, its PID
	 * cannot be reused for another process group.
	 */
	(void)kill(-watch->pid, SIGKILL);
	(void)waitid(P_PID, (id_t)watch->pid, &reaped, WEXITED | WNOHANG);
	program_decode_exit(&si, watch->failure_fd, &watch->result);
	if (watch->result.aborted)
		describe_kill_reason(watch);
	close_watch(watch);
	return true;
}

void proc_watch_process_events(struct proc_watch *watch)
{
	bool expired = ha_time_reached(watch->deadline, clock_boottime());

	if (watch->pid <= 0)
		return;
	read_program_output(watch);
	if (reap_program(watch))
		return;
	/* The program has survived SIGKILL, so it is stuck in the kernel. */
	if (watch->result.aborted && expired) {
		watch->result.outcome = PROC_STUCK;
		describe_kill_reason(watch);
		close_watch(watch);
	} else if (!watch->result.aborted) {
		watch->output_exceeded = watch->capture && watch->capture->max_total &&
					 watch->capture->total > watch->capture->max_total;
		if (expired || watch->output_exceeded)
			proc_watch_kill(watch);
	}
}

void proc_watch_wait(struct proc_watch *watch)
{
	const struct timespec pause = {.tv_nsec = FLOOD_PAUSE_NS};

	while (watch->pid > 0) {
		struct pollfd fds[] = {{.fd = watch->pidfd, .events = POLLIN},
				       {.fd = watch->output, .events = POLLIN}};
		uint64_t before = watch->capture ? watch->capture->total : 0;

		(void)poll(fds, 2, ha_time_poll_timeout_ms(watch->deadline, clock_boottime()));
		proc_watch_process_events(watch);
		if (watch->capture && watch->capture->total - before >= FLOOD_BYTES)
			(void)nanosleep(&pause, NULL);
	}
}

void proc_kill_descendants(pid_t pid)
{
	char path[64];
	FILE *children;
	int child;

	(void)snprintf(path, sizeof path, "/proc/%d/task/%d/children", (int)pid, (int)pid);
	children = fopen(path, "re");
	while (children && fscanf(children, "%d", &child) == 1) /* NOLINT(cert-err34-c) */
		proc_kill_tree(child);
	if (children)
		(void)fclose(children);
}

/*
 * Kills a process and all its descendants. It walks the process tree instead of signalling a
 * process group, because a program may have created sessions of its own. Each process is stopped
 * first, so that it cannot fork again or react to the death of its children.
 */
void proc_kill_tree(pid_t pid)
{
	if (pid != getpid())
		(void)kill(pid, SIGSTOP);
	proc_kill_descendants(pid);
	if (pid != getpid())
		(void)kill(pid, SIGKILL);
}

/* ---- running to completion ---- */

struct proc_result proc_run_and_wait(const struct proc_program *program, struct proc_output *output)
{
	struct proc_watch watch;

	proc_watch_start(&watch, program, output);
	proc_watch_wait(&watch);
	return watch.result;
}
