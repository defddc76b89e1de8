/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The `process` and `pid` monitors, which inspect /proc. */
#include "agent/helpers/monitor/worker.h"

#include "agent/helpers/monitor/parse.h"
#include "lib/util/clock.h"
#include "lib/util/parse.h"
#include "lib/util/pidfd.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/stat.h>

#define COMM_SIZE     16 /* the kernel's limit on a process name, including the NUL */
#define PROCESSES_MAX (1U << 20)
#define PID_FILE_SIZE 64
/*
 * Maximum age of the cached process list. A monitor with a short interval uses a lower limit: its
 * interval divided by SCAN_AGE_DIVISOR.
 */
#define SCAN_MAX_AGE_US	 USEC_PER_SEC
#define SCAN_AGE_DIVISOR 4

/* ---- /proc ---- */

/* Reads /proc/PID/NAME. Returns its length or -errno. */
static ssize_t read_proc_file(int32_t pid, const char *name, char *ret, size_t size)
{
	_cleanup_close_ int fd = -1;
	char path[32];
	ssize_t n;

	(void)snprintf(path, sizeof path, "/proc/%d/%s", pid, name);
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	n = fd < 0 ? -1 : read(fd, ret, size);
	return n < 0 ? -errno : n;
}

/* Reads and parses /proc/PID/stat. Returns false if there is no such process. */
static bool read_proc_stat(int32_t pid, struct proc_stat *ret)
{
	char text[PROC_STAT_SIZE];
	ssize_t n = read_proc_file(pid, "stat", text, sizeof text);

	return n >= 0 && proc_stat_parse(text, (size_t)n, ret) >= 0;
}

/* Returns whether the process exists and is not a zombie. */
static bool is_process_alive(int32_t pid, struct proc_stat *ret)
{
	return read_proc_stat(pid, ret) && !strchr("ZXx", ret->state);
}

/* Returns the next process ID in the directory /proc, or 0 at its end. */
static int32_t read_next_pid(DIR *proc)
{
	const struct dirent *entry;
	uint64_t pid;

	while ((entry = readdir(proc)))
		if (parse_u64(entry->d_name, 1, INT32_MAX, &pid) >= 0)
			return (int32_t)pid;
	return 0;
}

/* ---- process: enough processes with a given name are running ---- */

/*
 * The cached names of all processes. One scan of /proc serves all monitors that check at about the
 * same time.
 */
static struct {
	ha_time at; /* time of the scan; HA_TIME_ZERO: there is no valid scan */
	size_t n, size;
	char (*names)[COMM_SIZE];
} process_cache;

static bool cache_process_name(const char *name)
{
	if (process_cache.n == process_cache.size) {
		size_t size = process_cache.size ? 2 * process_cache.size : 512;
		void *names = size <= PROCESSES_MAX
				      ? reallocarray(process_cache.names, size, COMM_SIZE)
				      : NULL;

		if (!names)
			return false;
		process_cache.names = names;
		process_cache.size = size;
	}
	(void)snprintf(process_cache.names[process_cache.n++], COMM_SIZE, "%.15s", name);
	return true;
}

static int refresh_process_cache(const struct monitor *m)
{
	uint64_t age_us = ha_time_since(clock_boottime(), process_cache.at);
	struct proc_stat stat;
	bool fits = true;
	DIR *proc;

	if (process_cache.at.us && age_us < SCAN_MAX_AGE_US &&
	    age_us < m->config->interval_us / SCAN_AGE_DIVISOR)
		return 0;
	proc = opendir("/proc");
	if (!proc)
		return -errno;
	process_cache.n = 0;
	for (int32_t pid; fits && (pid = read_next_pid(proc));)
		fits = !is_process_alive(pid, &stat) || cache_process_name(stat.name);
	(void)closedir(proc);
	process_cache.at = fits ? clock_boottime() : HA_TIME_ZERO;
	return fits ? 0 : -ENOMEM;
}

static void evaluate_process_count(struct monitor *m, uint64_t count)
{
	uint32_t minimum = m->config->minimum ? m->config->minimum : 1;

	if (count >= minimum)
		check_succeed(m);
	else if (count == 0)
		check_fail(m, "no process %.60s is running", m->config->process);
	else
		check_fail(m, "%llu %.40s processes are running, expected at least %u",
			   (unsigned long long)count, m->config->process, minimum);
}

static void check_process_by_name(struct monitor *m)
{
	uint64_t count = 0;
	int r = refresh_process_cache(m);

	if (r < 0) {
		check_fail(m, "cannot read /proc: %s", lowercase_strerror(-r));
		return;
	}
	for (size_t i = 0; i < process_cache.n; i++)
		count += strncmp(process_cache.names[i], m->config->process, COMM_SIZE - 1) == 0;
	evaluate_process_count(m, count);
}

/* ---- matching by full path; in a child, because reading a command line may hang ---- */

/* The program to look for. Its path may contain symbolic links, such as /bin on many systems. */
struct program {
	const char *path; /* the program's path as configured */
	/* the path with symbolic links resolved in its directory part only */
	char in_real_dir[PATH_MAX];
	char target[PATH_MAX]; /* the path with all symbolic links resolved */
};

static void resolve_program_path(const char *path, struct program *ret)
{
	const char *name = strrchr(path, '/');
	char directory[PATH_MAX], real[PATH_MAX];

	*ret = (struct program){.path = path};
	(void)snprintf(directory, sizeof directory, "%.*s/", (int)(name - path), path);
	if (!realpath(path, ret->target))
		ret->target[0] = '\0';
	if (!realpath(directory, real) ||
	    snprintf(ret->in_real_dir, sizeof ret->in_real_dir, "%s%s",
		     strcmp(real, "/") == 0 ? "" : real, name) >= (int)sizeof ret->in_real_dir)
		ret->in_real_dir[0] = '\0';
}

static bool has_same_basename(const char *a, const char *b)
{
	const char *in_a = strrchr(a, '/'), *in_b = strrchr(b, '/');

	return strcmp(in_a ? in_a + 1 : a, in_b ? in_b + 1 : b) == 0;
}

static bool process_runs_program(int32_t pid, const struct program *program)
{
	static const char deleted[] = " (deleted)";
	char path[32], file[PATH_MAX + sizeof deleted] = "", called[PATH_MAX];
	ssize_t n;

	(void)snprintf(path, sizeof path, "/proc/%d/exe", pid);
	n = readlink(path, file, sizeof file - 1);
	file[n > 0 ? n : 0] = '\0';
	/* A process still matches if an update has replaced its executable on disk. */
	if (n >= (ssize_t)sizeof deleted && strcmp(file + n - (sizeof deleted - 1), deleted) == 0)
		file[n - (ssize_t)(sizeof deleted - 1)] = '\0';
	if (file[0] &&
	    (strcmp(file, program->path) == 0 || strcmp(file, program->in_real_dir) == 0))
		return true;
	n = read_proc_file(pid, "cmdline", called, sizeof called - 1);
	if (n <= 0)
		return false;
	called[n] = '\0';
	/*
	 * Compare the name under which the process was started, because one executable may
	 * implement several programs.
	 */
	return strcmp(called, program->path) == 0 ||
	       (file[0] && strcmp(file, program->target) == 0 &&
		has_same_basename(called, program->path));
}

static void count_program_processes(const struct monitor *m, struct job_result *ret)
{
	DIR *directory = opendir("/proc");
	struct program program;
	struct proc_stat stat;

	if (!directory) {
		job_failed(ret, "cannot read /proc: %s", lowercase_strerror(errno));
		return;
	}
	resolve_program_path(m->config->process, &program);
	for (int32_t pid; (pid = read_next_pid(directory));)
		ret->value[0] +=
			process_runs_program(pid, &program) && is_process_alive(pid, &stat);
	(void)closedir(directory);
}

static void on_processes_counted(struct monitor *m, const struct job_result *result)
{
	evaluate_process_count(m, result->value[0]);
}

static const struct check_job count_job = {.run = count_program_processes,
					   .done = on_processes_counted,
					   .timeout_text = "not finished"};

static void begin_process_check(struct monitor *m)
{
	if (strchr(m->config->process, '/'))
		child_pool_start_job(m, &count_job);
	else
		check_process_by_name(m);
}

const struct monitor_driver monitor_driver_process = {.begin = begin_process_check};

/* ---- pid: the process named in a PID file is running ---- */

/* The content and identity of a PID file. */
struct pid_file {
	int32_t pid;
	uint64_t inode, changed_ns;
};

/*
 * The process that the PID file refers to. A pidfd reports its exit at once. If the start time of
 * the process changes while the PID file does not, the PID has been reused.
 */
struct watched_process {
	struct pid_file file;
	uint64_t start_ticks;
	sd_event_source *source; /* owns the pidfd; NULL: exited, or not watched */
};

/*
 * Stops watching the process. Its identity is kept, so that reuse of its PID is still detected when
 * the monitor is started again.
 */
static void unwatch_process(struct monitor *m)
{
	struct watched_process *watched = m->priv;

	watched->source = sd_event_source_disable_unref(watched->source);
}

static bool has_process_exited(int pidfd)
{
	struct pollfd p = {.fd = pidfd, .events = POLLIN};

	return poll(&p, 1, 0) != 0;
}

static int on_process_exit(sd_event_source *, int, uint32_t, void *userdata)
{
	struct monitor *m = userdata;

	unwatch_process(m);
	check_schedule_early(m);
	return 0;
}

static bool is_same_pid_file(const struct pid_file *a, const struct pid_file *b)
{
	return a->pid == b->pid && a->inode == b->inode && a->changed_ns == b->changed_ns;
}

/*
 * Begins to watch the process that the PID file names. Returns NULL on success, or the reason why
 * the check fails.
 */
static const char *watch_pid_file_process(struct monitor *m, const struct pid_file *file)
{
	struct watched_process *watched = m->priv;
	_cleanup_close_ int pidfd = pidfd_open(file->pid, 0);
	struct proc_stat stat;
	int r;

	if (pidfd < 0)
		return errno == ESRCH || errno == EINVAL ? "is not running"
							 : lowercase_strerror(errno);
	/*
	 * Test the pidfd after reading /proc. If the process is still running at that point, the
	 * data cannot have come from another process that reused the PID.
	 */
	if (!read_proc_stat(file->pid, &stat) || has_process_exited(pidfd))
		return "is not running";
	if (watched->start_ticks && is_same_pid_file(&watched->file, file) &&
	    watched->start_ticks != stat.start_ticks)
		return "has exited; its PID was reused";
	unwatch_process(m);
	watched->file = *file;
	watched->start_ticks = stat.start_ticks;
	r = sd_event_add_io(m->worker->event, &watched->source, pidfd, EPOLLIN, on_process_exit, m);
	if (r >= 0 && sd_event_source_set_io_fd_own(watched->source, true) >= 0)
		(void)TAKE_FD(pidfd);
	return r < 0 ? lowercase_strerror(-r) : NULL;
}

static void evaluate_pid_file(struct monitor *m, const struct job_result *result)
{
	const struct pid_file *file =
		&(struct pid_file){(int32_t)result->value[0], result->value[1], result->value[2]};
	struct watched_process *watched = m->priv;
	const char *fault = NULL;

	if (watched->source && watched->file.pid == file->pid &&
	    !has_process_exited(sd_event_source_get_io_fd(watched->source)))
		watched->file = *file; /* the file may have been rewritten */
	else
		fault = watch_pid_file_process(m, file);
	if (fault)
		check_fail(m, "process %d of %.40s %s", file->pid, m->config->pid_file, fault);
	else
		check_succeed(m);
}

/* Reads the monitor's PID file. Runs in a child process, because the read may hang. */
static void read_pid_file(const struct monitor *m, struct job_result *ret)
{
	const char *path = m->config->pid_file;
	_cleanup_close_ int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
	char text[PID_FILE_SIZE];
	struct stat st = {0};
	int32_t pid = 0;
	ssize_t n = fd < 0 ? -1 : fstat(fd, &st);

	if (n == 0 && S_ISREG(st.st_mode))
		n = read(fd, text, sizeof text);
	if (n < 0)
		job_failed(ret, "%.50s: %s", path, lowercase_strerror(errno));
	else if (pid_file_parse(text, (size_t)n, &pid) < 0)
		job_failed(ret, "%.60s contains no PID", path);
	ret->value[0] = (uint64_t)pid;
	ret->value[1] = st.st_ino;
	ret->value[2] = (uint64_t)st.st_mtim.tv_sec * 1000000000ULL + (uint64_t)st.st_mtim.tv_nsec;
}

static const struct check_job read_job = {.run = read_pid_file,
					  .done = evaluate_pid_file,
					  .timeout_text = "the pid file could not be read"};

const struct monitor_driver monitor_driver_pid = {
	.priv_size = sizeof(struct watched_process), .job = &read_job, .stop = unwatch_process};
