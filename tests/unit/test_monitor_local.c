/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Monitors of what is on this machine: processes, user space, disks. */
#include "monitor_world.h"

#include <signal.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>

/* A process that only waits, under this name from its first moment. */
static pid_t sleeper(const char *name)
{
	char ours[16];
	pid_t pid;

	(void)prctl(PR_GET_NAME, ours);
	(void)prctl(PR_SET_NAME, name);
	pid = fork();
	assert_true(pid >= 0);
	if (pid > 0) {
		(void)prctl(PR_SET_NAME, ours);
		return pid;
	}
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	for (;;)
		(void)pause();
}

static void end_process(pid_t pid)
{
	assert_int_equal(kill(pid, SIGKILL), 0);
	assert_int_equal(waitpid(pid, NULL, 0), pid);
}

static void write_pid(const struct monitor_world *w, const char *name, pid_t pid)
{
	char text[32];

	(void)snprintf(text, sizeof text, "%d\n", (int)pid);
	write_file(w, name, text);
}

TEST(pid, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = *state;
	pid_t first = sleeper("hf-first"), second = sleeper("hf-second");
	struct monitor_config *m = add_monitor(w, MONITOR_PID);
	char want[EVENT_TEXT_SIZE];
	const struct said *s;

	m->pid_file = path_of(w, "a.pid");
	m->interval_us = 3600 * USEC_PER_SEC; /* what follows is noticed without it */
	write_pid(w, "a.pid", first);
	run_all(w);
	expect_good(w, 0);
	end_process(first);
	s = await_verdict(w, 0);
	(void)snprintf(want, sizeof want, "process %d of %.40s is not running", (int)first,
		       m->pid_file);
	assert_int_equal(s->status, MONITOR_ERROR);
	assert_string_equal(s->text, want);
	/* a new service with a new file */
	write_pid(w, "a.pid", second);
	monitor_order(w->monitors, 0, false, false);
	monitor_order(w->monitors, 0, true, false);
	expect_good(w, 0);
	end_process(second);
	assert_int_equal(await_verdict(w, 0)->status, MONITOR_ERROR);
}

TEST(pid_files, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = *state;
	static const struct {
		const char *name, *content, *fault;
	} files[] = {
		{"none.pid", NULL, ": no such file or directory"},
		{"empty.pid", "", " has no process number"},
		{"words.pid", "running\n", " has no process number"},
		{"huge.pid", "99999999999999999999\n", " has no process number"},
		{"zero.pid", "0\n", " has no process number"},
	};
	char fifo[128], want[300];

	(void)snprintf(fifo, sizeof fifo, "%s", path_of(w, "fifo.pid"));
	assert_int_equal(mkfifo(fifo, 0600), 0);
	for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
		if (files[i].content)
			write_file(w, files[i].name, files[i].content);
		add_monitor(w, MONITOR_PID)->pid_file = strdup(path_of(w, files[i].name));
	}
	add_monitor(w, MONITOR_PID)->pid_file = fifo;
	run_all(w);
	for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
		w->read = 0;
		(void)snprintf(want, sizeof want, "%s%s", path_of(w, files[i].name),
			       files[i].fault);
		expect_error(w, (uint16_t)i, want);
		free(w->config->monitors[i].pid_file);
	}
	w->read = 0;
	(void)snprintf(want, sizeof want, "%s has no process number", fifo);
	expect_error(w, 5, want);
}

/* A process with the number of one that has ended, as the kernel gives it in time; -1: not now, or
 * not allowed here. */
static pid_t sleeper_with_number(pid_t pid)
{
	FILE *file = fopen("/proc/sys/kernel/ns_last_pid", "we");
	pid_t got;

	if (!file)
		return -1;
	(void)fprintf(file, "%d", (int)pid - 1);
	if (fclose(file) != 0)
		return -1;
	got = sleeper("hf-other");
	if (got == pid)
		return got;
	end_process(got);
	return -1;
}

/* pytest: root */
TEST(pid_that_was_used_again, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = *state;
	pid_t first = sleeper("hf-first"), other = -1;
	char want[300];

	add_monitor(w, MONITOR_PID)->pid_file = path_of(w, "a.pid");
	write_pid(w, "a.pid", first);
	run_all(w);
	expect_good(w, 0);
	/* stopped meanwhile, so only what it remembers can tell */
	monitor_order(w->monitors, 0, false, false);
	run_world(w, 200000);
	end_process(first);
	for (int i = 0; i < 200 && other < 0; i++)
		other = sleeper_with_number(first);
	if (other < 0) {
		print_message("no process with a number of our choice, skipped\n");
		skip();
	}
	monitor_order(w->monitors, 0, true, false);
	(void)snprintf(want, sizeof want,
		       "process %d of %.40s has ended; another process has its number "
		       "now",
		       (int)first, path_of(w, "a.pid"));
	w->read = w->n;
	expect_error(w, 0, want);
	/* the file says it anew: that one is meant */
	write_pid(w, "a.pid", other);
	(void)await_status(w, 0, MONITOR_NORMAL);
	end_process(other);
}

/* pytest: root */
TEST(pid_file_below_run, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = *state;
	char path[64];
	pid_t pid;
	FILE *file;

	(void)snprintf(path, sizeof path, "/run/hf-test-%d.pid", (int)getpid());
	file = fopen(path, "we");
	if (!file)
		skip();
	pid = sleeper("hf-run");
	(void)fprintf(file, "%d\n", (int)pid);
	assert_int_equal(fclose(file), 0);
	add_monitor(w, MONITOR_PID)->pid_file = path;
	run_all(w);
	expect_good(w, 0);
	end_process(pid);
	(void)await_status(w, 0, MONITOR_ERROR);
	assert_int_equal(unlink(path), 0);
}

TEST(process_names, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = *state;
	char name[16], absent[32];
	pid_t a, b;

	(void)snprintf(name, sizeof name, "hf%d(x) y", (int)(getpid() % 100000));
	(void)snprintf(absent, sizeof absent, "hf-%d-none", (int)getpid());
	a = sleeper(name);
	b = sleeper(name);
	add_monitor(w, MONITOR_PROCESS)->process = name;
	add_monitor(w, MONITOR_PROCESS)->process = name;
	w->config->monitors[1].minimum = 2;
	add_monitor(w, MONITOR_PROCESS)->process = absent;
	add_monitor(w, MONITOR_PROCESS)->process = (char *)(uintptr_t) "/proc/no/such/program";
	run_all(w);
	expect_good(w, 0);
	w->read = 0;
	expect_good(w, 1);
	w->read = 0;
	(void)snprintf(absent, sizeof absent, "no process hf-%d-", (int)getpid());
	assert_true(strstr(await_status(w, 2, MONITOR_ERROR)->text, absent) != NULL);
	w->read = 0;
	expect_error(w, 3, "no process /proc/no/such/program is running");
	end_process(b);
	w->read = w->n;
	assert_true(strstr(await_status(w, 1, MONITOR_ERROR)->text, "are running, at least "
								    "2 should") != NULL);
	/* a zombie does not count */
	w->read = w->n;
	assert_int_equal(kill(a, SIGKILL), 0);
	(void)await_status(w, 0, MONITOR_ERROR);
	assert_int_equal(waitpid(a, NULL, 0), a);
}

TEST(process_paths, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = *state;
	static char program[256], linked[256];
	char command[512];
	pid_t pid;

	(void)snprintf(program, sizeof program, "%s", path_of(w, "own-sleep"));
	(void)snprintf(command, sizeof command, "cp \"$(readlink -f $(command -v sleep))\" %s",
		       program);
	assert_int_equal(system(command), 0);
	pid = fork();
	assert_true(pid >= 0);
	if (pid == 0) {
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
		(void)execl(program, "sleep", "1000", NULL);
		_exit(1);
	}
	add_monitor(w, MONITOR_PROCESS)->process = program;
	/* as /bin/sleep, where /bin is a link */
	(void)snprintf(linked, sizeof linked, "%s/own-sleep", path_of(w, "folder"));
	assert_int_equal(symlink(".", path_of(w, "folder")), 0);
	add_monitor(w, MONITOR_PROCESS)->process = linked;
	run_all(w);
	(void)await_status(w, 0, MONITOR_NORMAL);
	w->read = 0;
	(void)await_status(w, 1, MONITOR_NORMAL);
	/* replaced by an update, it is still that program */
	assert_int_equal(unlink(program), 0);
	run_world(w, 400000);
	assert_int_equal(w->said[w->n - 1].status, MONITOR_NORMAL);
	end_process(pid);
	(void)await_status(w, 0, MONITOR_ERROR);
}

/* ---- user space, disks ---- */

TEST(user_space, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = *state;
	static char away[128];

	add_monitor(w, MONITOR_USERSPACE);
	run_all(w);
	expect_good(w, 0);
	(void)snprintf(away, sizeof away, "%s.away", w->directory);
	assert_int_equal(rename(w->directory, away), 0);
	expect_error(w, 0, "cannot open the run directory: no such file or directory");
	assert_int_equal(rename(away, w->directory), 0);
	(void)await_status(w, 0, MONITOR_NORMAL);
	monitor_order(w->monitors, 0, false, false);
	run_world(w, 300000);
	assert_false(file_exists(w, "m0.check"));
}

TEST(watchdog_is_refused, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = *state;
	struct monitor_config *m = add_monitor(w, MONITOR_USERSPACE);

	m->watchdog = (char *)(uintptr_t) "/dev/null";
	m = add_monitor(w, MONITOR_USERSPACE);
	m->watchdog = (char *)(uintptr_t) "/dev/no-watchdog-here";
	m = add_monitor(w, MONITOR_USERSPACE);
	m->watchdog = (char *)(uintptr_t) "/dev/null";
	m->interval_us = m->timeout_us = 5 * USEC_PER_SEC;
	run_all(w);
	expect_error(w, 0, "/dev/null is not a watchdog");
	w->read = 0;
	expect_error(w, 1, "cannot open /dev/no-watchdog-here: No such file or directory");
	w->read = 0;
	expect_error(w, 2, "a timeout of 5 s is too short for the watchdog: at least 6 s");
}

TEST(disk, monitor_world_setup, monitor_world_teardown)
{
	struct monitor_world *w = *state;
	struct monitor_config *m;
	char want[300];

	write_file(w, "data", "some bytes");
	write_file(w, "empty", "");
	m = add_monitor(w, MONITOR_DISK); /* 0: never over 100% */
	m->path = w->directory;
	m->limit_percent = 101;
	m = add_monitor(w, MONITOR_DISK); /* 1: always over 0% */
	m->path = w->directory;
	m->limit_percent = 0;
	m = add_monitor(w, MONITOR_DISK); /* 2 */
	m->method = DISK_READ;
	m->path = path_of(w, "data");
	m = add_monitor(w, MONITOR_DISK); /* 3 */
	m->method = DISK_READ;
	m->path = path_of(w, "empty");
	m = add_monitor(w, MONITOR_DISK); /* 4 */
	m->method = DISK_WRITE;
	m->path = w->directory;
	m = add_monitor(w, MONITOR_DISK); /* 5: nothing is ever written to a file or device */
	m->method = DISK_WRITE;
	m->path = w->config->monitors[2].path;
	m = add_monitor(w, MONITOR_DISK); /* 6 */
	m->method = DISK_READ;
	m->path = (char *)(uintptr_t) "/nonexistent";
	run_all(w);
	for (uint16_t i = 0; i <= 4; i += 2) {
		w->read = 0;
		expect_good(w, i);
	}
	w->read = 0;
	assert_true(strstr(await_status(w, 1, MONITOR_ERROR)->text, "% used, the limit is 0%"));
	w->read = 0;
	(void)snprintf(want, sizeof want, "%s: empty", w->config->monitors[3].path);
	expect_error(w, 3, want);
	w->read = 0;
	(void)snprintf(want, sizeof want, "%.40s: cannot be opened as a directory: not a directory",
		       w->config->monitors[5].path);
	expect_error(w, 5, want);
	w->read = 0;
	expect_error(w, 6, "/nonexistent: cannot be opened: no such file or directory");
	monitor_order(w->monitors, 4, false, false);
	for (int i = 0; i < 200 && file_exists(w, ".holdfast-m4.check"); i++)
		run_world(w, 50000); /* it may be writing right now */
	assert_false(file_exists(w, ".holdfast-m4.check"));
}
