/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the monitors of the local node: processes, user space and disks. */
#include "tests/unit/monitor_fixture.h"

#include <linux/sched.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

static _Noreturn void idle_until_killed(void)
{
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	for (;;)
		(void)pause();
}

/* Forks an idle process that has the given name from the start. */
static pid_t spawn_idle_process(const char *name)
{
	char own_name[16];
	pid_t pid;

	(void)prctl(PR_GET_NAME, own_name);
	(void)prctl(PR_SET_NAME, name);
	pid = fork();
	assert_true(pid >= 0);
	if (pid > 0) {
		(void)prctl(PR_SET_NAME, own_name);
		return pid;
	}
	idle_until_killed();
}

static void kill_and_reap(pid_t pid)
{
	assert_int_equal(kill(pid, SIGKILL), 0);
	assert_int_equal(waitpid(pid, NULL, 0), pid);
}

static void write_pid_file(const struct monitor_fixture *w, const char *name, pid_t pid)
{
	char text[32];

	(void)snprintf(text, sizeof text, "%d\n", (int)pid);
	write_file(w, name, text);
}

TEST(process_exit_is_detected_immediately, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	pid_t first = spawn_idle_process("hf-first"), second = spawn_idle_process("hf-second");
	struct monitor_config *m = add_monitor(w, MONITOR_PID);
	char want[EVENT_TEXT_SIZE];
	const struct seen_report *s;

	m->pid_file = fixture_path(w, "a.pid");
	m->interval_us = 3600 * USEC_PER_SEC; /* an exit is detected without polling */
	write_pid_file(w, "a.pid", first);
	enable_all_monitors(w);
	expect_healthy(w, 0);
	kill_and_reap(first);
	s = await_result(w, 0);
	(void)snprintf(want, sizeof want, "process %d of %.40s is not running", (int)first,
		       m->pid_file);
	assert_int_equal(s->status, MONITOR_ERROR);
	assert_string_equal(s->text, want);
	/* The service restarts and writes a new PID file. */
	write_pid_file(w, "a.pid", second);
	monitor_set_running(w->monitors, 0, false, false);
	monitor_set_running(w->monitors, 0, true, false);
	expect_healthy(w, 0);
	kill_and_reap(second);
	assert_int_equal(await_result(w, 0)->status, MONITOR_ERROR);
}

TEST(invalid_pid_files, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	static const struct {
		const char *name, *content, *fault;
	} files[] = {
		{"none.pid", NULL, ": no such file or directory"},
		{"empty.pid", "", " contains no PID"},
		{"words.pid", "running\n", " contains no PID"},
		{"huge.pid", "99999999999999999999\n", " contains no PID"},
		{"zero.pid", "0\n", " contains no PID"},
	};
	char fifo[128], want[300];

	(void)snprintf(fifo, sizeof fifo, "%s", fixture_path(w, "fifo.pid"));
	assert_int_equal(mkfifo(fifo, 0600), 0);
	for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
		if (files[i].content)
			write_file(w, files[i].name, files[i].content);
		add_monitor(w, MONITOR_PID)->pid_file = strdup(fixture_path(w, files[i].name));
	}
	add_monitor(w, MONITOR_PID)->pid_file = fifo;
	enable_all_monitors(w);
	for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
		w->read = 0;
		(void)snprintf(want, sizeof want, "%s%s", fixture_path(w, files[i].name),
			       files[i].fault);
		expect_error(w, (uint16_t)i, want);
		free(w->config->monitors[i].pid_file);
	}
	w->read = 0;
	(void)snprintf(want, sizeof want, "%s contains no PID", fifo);
	expect_error(w, 5, want);
}

/*
 * Spawns an idle process that reuses the PID of an exited one. Returns -1 if choosing a PID is not
 * permitted. Writing to ns_last_pid instead would make parallel tests reuse their PIDs too.
 */
static pid_t spawn_with_pid(pid_t pid)
{
	struct clone_args args = {
		.exit_signal = SIGCHLD, .set_tid = (uintptr_t)&pid, .set_tid_size = 1};
	pid_t got = (pid_t)syscall(SYS_clone3, &args, sizeof args);

	if (got == 0)
		idle_until_killed();
	return got;
}

/* pytest: root */
TEST(reused_pid_is_detected, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	pid_t first = spawn_idle_process("hf-first"), other;
	char want[300];

	add_monitor(w, MONITOR_PID)->pid_file = fixture_path(w, "a.pid");
	write_pid_file(w, "a.pid", first);
	enable_all_monitors(w);
	expect_healthy(w, 0);
	/*
	 * The process exits while the monitor is stopped. The monitor must therefore detect the
	 * reused PID from its saved state.
	 */
	monitor_set_running(w->monitors, 0, false, false);
	run_loop_for(w, 200000);
	kill_and_reap(first);
	other = spawn_with_pid(first);
	if (other < 0) {
		print_message("no process with a number of our choice, skipped\n");
		skip();
	}
	monitor_set_running(w->monitors, 0, true, false);
	(void)snprintf(want, sizeof want, "process %d of %.40s has exited; its PID was reused",
		       (int)first, fixture_path(w, "a.pid"));
	w->read = w->n;
	expect_error(w, 0, want);
	/* Once the PID file is rewritten, the new process is the one to monitor. */
	write_pid_file(w, "a.pid", other);
	(void)await_status(w, 0, MONITOR_NORMAL);
	kill_and_reap(other);
}

/* pytest: root */
TEST(pid_file_under_run, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	char path[64];
	pid_t pid;
	FILE *file;

	(void)snprintf(path, sizeof path, "/run/hf-test-%d.pid", (int)getpid());
	file = fopen(path, "we");
	if (!file)
		skip();
	pid = spawn_idle_process("hf-run");
	(void)fprintf(file, "%d\n", (int)pid);
	assert_int_equal(fclose(file), 0);
	add_monitor(w, MONITOR_PID)->pid_file = path;
	enable_all_monitors(w);
	expect_healthy(w, 0);
	kill_and_reap(pid);
	(void)await_status(w, 0, MONITOR_ERROR);
	assert_int_equal(unlink(path), 0);
}

TEST(process_is_matched_by_name, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	char name[16], absent[32];
	pid_t a, b;

	(void)snprintf(name, sizeof name, "hf%d(x) y", (int)(getpid() % 100000));
	(void)snprintf(absent, sizeof absent, "hf-%d-none", (int)getpid());
	a = spawn_idle_process(name);
	b = spawn_idle_process(name);
	add_monitor(w, MONITOR_PROCESS)->process = name;
	add_monitor(w, MONITOR_PROCESS)->process = name;
	w->config->monitors[1].minimum = 2;
	add_monitor(w, MONITOR_PROCESS)->process = absent;
	add_monitor(w, MONITOR_PROCESS)->process = (char *)(uintptr_t) "/proc/no/such/program";
	enable_all_monitors(w);
	expect_healthy(w, 0);
	w->read = 0;
	expect_healthy(w, 1);
	w->read = 0;
	(void)snprintf(absent, sizeof absent, "no process hf-%d-", (int)getpid());
	assert_true(strstr(await_status(w, 2, MONITOR_ERROR)->text, absent) != NULL);
	w->read = 0;
	expect_error(w, 3, "no process /proc/no/such/program is running");
	kill_and_reap(b);
	w->read = w->n;
	assert_true(strstr(await_status(w, 1, MONITOR_ERROR)->text, "are running, expected at "
								    "least 2") != NULL);
	/* A zombie does not count as running. */
	w->read = w->n;
	assert_int_equal(kill(a, SIGKILL), 0);
	(void)await_status(w, 0, MONITOR_ERROR);
	assert_int_equal(waitpid(a, NULL, 0), a);
}

TEST(process_is_matched_by_path, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	static char program[256], linked[256];
	char command[512];
	pid_t pid;

	(void)snprintf(program, sizeof program, "%s", fixture_path(w, "own-sleep"));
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
	/* The path contains a symbolic link, like /bin/sleep where /bin is a link. */
	(void)snprintf(linked, sizeof linked, "%s/own-sleep", fixture_path(w, "folder"));
	assert_int_equal(symlink(".", fixture_path(w, "folder")), 0);
	add_monitor(w, MONITOR_PROCESS)->process = linked;
	enable_all_monitors(w);
	(void)await_status(w, 0, MONITOR_NORMAL);
	w->read = 0;
	(void)await_status(w, 1, MONITOR_NORMAL);
	/* The process still matches after an upgrade has replaced its executable. */
	assert_int_equal(unlink(program), 0);
	run_loop_for(w, 400000);
	assert_int_equal(w->reports[w->n - 1].status, MONITOR_NORMAL);
	kill_and_reap(pid);
	(void)await_status(w, 0, MONITOR_ERROR);
}

/* ---- user space and disks ---- */

TEST(userspace_check_needs_run_directory, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	static char renamed[128];

	add_monitor(w, MONITOR_USERSPACE);
	enable_all_monitors(w);
	expect_healthy(w, 0);
	(void)snprintf(renamed, sizeof renamed, "%s.away", w->directory);
	assert_int_equal(rename(w->directory, renamed), 0);
	expect_error(w, 0, "cannot open the run directory: no such file or directory");
	assert_int_equal(rename(renamed, w->directory), 0);
	(void)await_status(w, 0, MONITOR_NORMAL);
	monitor_set_running(w->monitors, 0, false, false);
	run_loop_for(w, 300000);
	assert_false(file_exists(w, "m0.check"));
}

TEST(invalid_watchdog_is_rejected, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	struct monitor_config *m = add_monitor(w, MONITOR_USERSPACE);

	m->watchdog = (char *)(uintptr_t) "/dev/null";
	m = add_monitor(w, MONITOR_USERSPACE);
	m->watchdog = (char *)(uintptr_t) "/dev/no-watchdog-here";
	m = add_monitor(w, MONITOR_USERSPACE);
	m->watchdog = (char *)(uintptr_t) "/dev/null";
	m->interval_us = m->timeout_us = 5 * USEC_PER_SEC;
	enable_all_monitors(w);
	expect_error(w, 0, "/dev/null is not a watchdog");
	w->read = 0;
	expect_error(w, 1, "cannot open /dev/no-watchdog-here: No such file or directory");
	w->read = 0;
	expect_error(w, 2, "a timeout of 5 s is too short: the watchdog needs at least 6 s");
}

TEST(disk_usage_read_and_write_checks, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	struct monitor_config *m;
	char want[300];

	write_file(w, "data", "some bytes");
	write_file(w, "empty", "");
	m = add_monitor(w, MONITOR_DISK); /* monitor 0: usage never reaches the limit */
	m->path = w->directory;
	m->limit_percent = 101;
	m = add_monitor(w, MONITOR_DISK); /* monitor 1: usage always exceeds the limit */
	m->path = w->directory;
	m->limit_percent = 0;
	m = add_monitor(w, MONITOR_DISK); /* monitor 2 reads a file */
	m->method = DISK_READ;
	m->path = fixture_path(w, "data");
	m = add_monitor(w, MONITOR_DISK); /* monitor 3 reads an empty file */
	m->method = DISK_READ;
	m->path = fixture_path(w, "empty");
	m = add_monitor(w, MONITOR_DISK); /* monitor 4 writes in a directory */
	m->method = DISK_WRITE;
	m->path = w->directory;
	/* monitor 5 must never write to an existing file or device */
	m = add_monitor(w, MONITOR_DISK);
	m->method = DISK_WRITE;
	m->path = w->config->monitors[2].path;
	m = add_monitor(w, MONITOR_DISK); /* monitor 6: the path does not exist */
	m->method = DISK_READ;
	m->path = (char *)(uintptr_t) "/nonexistent";
	enable_all_monitors(w);
	for (uint16_t i = 0; i <= 4; i += 2) {
		w->read = 0;
		expect_healthy(w, i);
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
	monitor_set_running(w->monitors, 4, false, false);
	for (int i = 0; i < 200 && file_exists(w, ".holdfast-m4.check"); i++)
		run_loop_for(w, 50000); /* a write check may still be in progress */
	assert_false(file_exists(w, ".holdfast-m4.check"));
}
