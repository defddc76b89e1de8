/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests programs that the calling process supervises directly, and forked helper processes. */
#include "lib/proc/program.h"
#include "tests/unit/proc_fixture.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>

static void watch_shell(struct proc_watch *watch, const char *script, struct proc_output *output)
{
	/* Only the script that ignores SIGTERM is meant to reach its time limit. */
	const uint64_t limit_ms = strstr(script, "trap") ? 1000 : 30000;
	char *argv[] = {(char[]){"/bin/sh"}, (char[]){"-c"}, (char *)(uintptr_t)script, NULL};
	const struct proc_program program = {
		.argv = argv, .timeout_us = limit_ms * USEC_PER_MSEC, .dies_with_parent = true};

	proc_watch_start(watch, &program, output);
	proc_watch_wait(watch);
	assert_int_equal(watch->pid, 0);
	assert_true(watch->pidfd < 0 && watch->output < 0);
}

TEST(exit_status_and_captured_output)
{
	static const struct {
		const char *script;
		enum proc_outcome how;
		int code;
		bool cut;
		const char *text, *kept;
	} cases[] = {
		{"echo a; echo b >&2", PROC_EXITED, 0, false, "", "a\nb\n"},
		{"echo 0123456789; exit 3", PROC_EXITED, 3, false, "exit status 3", "3456789\n"},
		{"exec >&- 2>&-; exit 4", PROC_EXITED, 4, false, "exit status 4", ""},
		{"kill -9 $$", PROC_SIGNALLED, 9, false, "killed by signal 9", ""},
		{"sleep 1000 & echo x", PROC_EXITED, 0, false, "", "x\n"},
		{"trap '' TERM; sleep 1000", PROC_SIGNALLED, 9, true,
		 "took longer than 1.0 s and was killed", ""},
		{"yes", PROC_SIGNALLED, 9, true, "killed because of excessive output", NULL},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		char data[8];
		struct proc_output output = {
			.data = data, .size = sizeof data, .max_total = 100000};
		struct proc_watch watch;

		watch_shell(&watch, cases[i].script, &output);
		assert_int_equal(watch.result.outcome, cases[i].how);
		assert_int_equal(watch.result.code, cases[i].code);
		assert_int_equal(watch.result.aborted, cases[i].cut);
		assert_string_equal(watch.result.text, cases[i].text);
		if (!cases[i].kept)
			continue;
		assert_int_equal(output.n, strlen(cases[i].kept));
		assert_memory_equal(data, cases[i].kept, output.n);
	}
}

/* A polling process runs several programs at once, and kills one of them explicitly. */
TEST(poll_and_kill_watched_program)
{
	char *argv[] = {(char[]){"/bin/sleep"}, (char[]){"1000"}, NULL};
	const struct proc_program program = {.argv = argv},
				  none = {.argv = (char *[]){(char[]){"/none"}, NULL}};
	struct proc_watch a;
	struct proc_result b;

	proc_watch_start(&a, &program, NULL);
	b = proc_run_and_wait(&none, NULL);
	proc_watch_process_events(&a);
	assert_true(a.pid > 0);
	assert_int_equal(a.deadline.us, HA_TIME_NEVER.us);
	proc_watch_kill(&a);
	proc_watch_wait(&a);
	assert_true(a.result.aborted);
	assert_int_equal(b.outcome, PROC_NOT_RUN);
	assert_string_equal(b.text, "cannot execute the program: No such file or directory");
}

/* Starts a program from a parent process that exits before the child has called exec(). */
static _Noreturn void start_orphaned_program(const struct proc_program *program, int output)
{
	const int fds[3] = {-1, output, STDERR_FILENO};
	pid_t parent = getpid();

	if (fork() != 0)
		_exit(0);
	while (getppid() == parent)
		(void)poll(NULL, 0, 1);
	program_exec(program, parent, fds, open("/dev/null", O_WRONLY | O_CLOEXEC));
}

TEST(program_does_not_start_if_parent_died)
{
	char *argv[] = {(char[]){"/bin/echo"}, (char[]){"ran"}, NULL};
	struct proc_program program = {.argv = argv};

	for (int i = 0; i < 2; i++) {
		char got[8];
		int fds[2];
		pid_t pid;

		program.dies_with_parent = i;
		assert_int_equal(pipe2(fds, O_CLOEXEC), 0);
		pid = fork();
		assert_true(pid >= 0);
		if (pid == 0)
			start_orphaned_program(&program, fds[1]);
		assert_int_equal(close(fds[1]), 0);
		assert_int_equal(waitpid(pid, NULL, 0), pid);
		assert_int_equal(read(fds[0], got, sizeof got), program.dies_with_parent ? 0 : 4);
		assert_int_equal(close(fds[0]), 0);
	}
}

/* ---- forked helper processes ---- */

/* The state that a child observes after proc_reset_attributes(). */
struct child_report {
	mode_t mask;
	bool kept, others;
	char name[16];
};

static void report_child_state(int fd, void *userdata)
{
	const int *fds = userdata;
	struct child_report report = {.kept = fcntl(fds[0], F_GETFD) >= 0,
				      .others = fcntl(fds[1], F_GETFD) >= 0};
	char end;

	report.mask = umask(0);
	(void)prctl(PR_GET_NAME, report.name);
	if (send(fd, &report, sizeof report, 0) < 0)
		_exit(2);
	_exit(recv(fd, &end, 1, 0) == 0 ? 0 : 3); /* waits until the parent closes the socket */
}

TEST(forked_child_is_reset)
{
	int fds[2] = {open("/dev/null", O_RDONLY), open("/dev/null", O_RDONLY)}, fd, status;
	struct pollfd pfd = {.events = POLLIN};
	struct child_report report;
	pid_t pid;

	(void)umask(077);
	pid = proc_fork_helper(&(struct proc_child){.name = "a-child",
						    .run = report_child_state,
						    .userdata = fds,
						    .keep_fds = {fds[0]},
						    .reset_attributes = true,
						    .ignore_signals = true},
			       &fd);
	(void)umask(022);
	assert_true(pid > 0);
	pfd.fd = fd;
	assert_int_equal(poll(&pfd, 1, (int)(TEST_TIMEOUT_US / USEC_PER_MSEC)), 1);
	assert_int_equal(recv(fd, &report, sizeof report, 0), sizeof report);
	assert_string_equal(report.name, "a-child");
	assert_int_equal(report.mask, 022);
	assert_true(report.kept && !report.others);
	assert_int_equal(kill(pid, SIGTERM), 0); /* the child ignores SIGTERM */
	assert_int_equal(close(fd), 0);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_true(WIFEXITED(status) && WEXITSTATUS(status) == 0);
	assert_int_equal(close(fds[0]) + close(fds[1]), 0);
}

/* System programs are looked up in PATH. */
TEST(run_program_from_path)
{
	static const struct {
		const char *argv[4];
		int status;
	} cases[] = {
		{{"true"}, 0},
		{{"sh", "-c", "exit 3"}, 3},
		{{"sh", "-c", "kill -9 $$"}, -EIO},
		{{"sleep", "1000"}, -ETIME},
		{{"no-such-program"}, -ENOENT},
	};
	char path[PATH_MAX];

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		const uint64_t limit_ms = cases[i].status == -ETIME ? 300 : 30000;
		const struct proc_program program = {
			.argv = (char *const *)(uintptr_t)cases[i].argv,
			.timeout_us = limit_ms * USEC_PER_MSEC};

		assert_int_equal(proc_run_command(&program, NULL), cases[i].status);
		assert_int_equal(proc_find_in_path(cases[i].argv[0], path),
				 cases[i].status != -ENOENT);
	}
}

/*
 * A disk that stays busy although no process uses it is held by the kernel itself. The search for
 * its users must then give up.
 */
TEST(device_without_user_processes)
{
	struct proc_users users = {
		.device = makedev(4000, 1), .kind = PROC_USERS_OF_DEVICE, .urgent = true};
	int rounds = 0;

	while (proc_evict_device_users(&users))
		assert_true(++rounds < 100);
	assert_true(users.n == 0 && !users.names[0]);
}
