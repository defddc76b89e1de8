/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests running real processes: their results, output floods, and the environment they inherit. */
#include "tests/unit/as_root.h"
#include "tests/unit/proc_fixture.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>

TEST(exit_statuses, proc_fixture_setup, proc_fixture_teardown)
{
	static const struct {
		const char *script;
		enum proc_outcome how;
		int code;
		const char *text;
	} cases[] = {
		{"exit 0", PROC_EXITED, 0, ""},
		{"exit 3", PROC_EXITED, 3, "exit status 3"},
		{"kill -9 $$", PROC_SIGNALLED, 9, "killed by signal 9"},
		{"exit 127", PROC_EXITED, 127, "exit status 127"},
	};
	struct fixture *f = *state;

	for (uint32_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		int job = run_script(f, cases[i].script);

		assert_true(job > 0);
		wait_for_completions(f, i + 1);
		assert_int_equal(f->job, job);
		assert_int_equal(f->end.outcome, cases[i].how);
		assert_int_equal(f->end.code, cases[i].code);
		assert_false(f->end.aborted);
		assert_string_equal(f->end.text, cases[i].text);
	}
	assert_int_equal(proc_jobs_count_running(f->jobs), 0);
}

TEST(cannot_execute, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;
	char *env[] = {NULL}, path[128];
	char *argv[] = {path, NULL};
	struct proc_program program = {.name = "x", .argv = argv, .env = env};
	FILE *file;

	(void)snprintf(path, sizeof path, "%s/none", f->dir);
	assert_true(start_job(f, &program) > 0);
	wait_for_completions(f, 1);
	assert_false(proc_succeeded(&f->end) || f->end.aborted);
	assert_string_equal(f->end.text, "cannot execute the program: No such file or directory");
	(void)snprintf(path, sizeof path, "%s/plain", f->dir);
	file = fopen(path, "we");
	assert_non_null(file);
	(void)fclose(file);
	assert_true(start_job(f, &program) > 0);
	wait_for_completions(f, 2);
	assert_string_equal(f->end.text, "cannot execute the program: Permission denied");
	program.user = "no-such-user-hf";
	assert_true(start_job(f, &program) > 0);
	wait_for_completions(f, 3);
	assert_false(proc_succeeded(&f->end) || f->end.aborted);
	assert_memory_equal(f->end.text, "cannot find its user: ", 22);
}

/* A start command that leaves a daemon running has succeeded, and the daemon survives. */
TEST(daemon_survives, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;
	pid_t daemon;

	assert_true(run_script(f, "sleep 1000 & echo $! >$D/pid") > 0);
	wait_for_completions(f, 1);
	assert_true(proc_succeeded(&f->end));
	daemon = atoi(read_first_line(f, "pid"));
	assert_true(is_process_alive(daemon));
	assert_int_equal(kill(daemon, SIGKILL), 0);
}

/*
 * A program's output never passes through the daemon, so even a flood of output cannot block the
 * daemon or fill its memory.
 */
TEST(output_flood, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;
	int saved = dup(STDERR_FILENO), null = open("/dev/null", O_WRONLY);

	assert_true(saved >= 0 && null >= 0);
	assert_true(dup2(null, STDERR_FILENO) >= 0);
	assert_true(run_script(f, "head -c 50000000 /dev/zero | tr '\\0' x; exit 5") > 0);
	wait_for_completions(f, 1);
	assert_true(dup2(saved, STDERR_FILENO) >= 0);
	(void)close(saved);
	(void)close(null);
	assert_string_equal(f->end.text, "exit status 5");
}

/*
 * A program gets its own session, only descriptors 0 to 2, default signal handling, no blocked
 * signals, / as its working directory, and the default umask.
 */
TEST(inherits_nothing, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;
	int leak = open("/dev/null", O_RDONLY); /* without O_CLOEXEC on purpose */
	int sid;

	assert_true(leak >= 0);
	(void)umask(077);
	(void)signal(SIGPIPE, SIG_IGN);
	assert_true(
		run_script(f,
			   "ls /proc/self/fd | tr '\\n' ' ' >$D/fds; pwd >$D/cwd; umask >$D/umask;"
			   "sed -n 's/^SigBlk:\\t//p' /proc/self/status >$D/blocked;"
			   "sed -n 's/^SigIgn:\\t//p' /proc/self/status >$D/ignored;"
			   "ps -o sid= -p $$ | tr -d ' ' >$D/sid; echo $$ >$D/pid;"
			   "read x; echo $? >$D/stdin; exit 0") > 0);
	wait_for_completions(f, 1);
	(void)close(leak);
	(void)umask(022);
	assert_string_equal(read_first_line(f, "cwd"), "/");
	assert_string_equal(read_first_line(f, "umask"), "0022");
	/* Descriptor 3 is the directory that ls reads. */
	assert_string_equal(read_first_line(f, "fds"), "0 1 2 3 ");
	assert_string_equal(read_first_line(f, "blocked"), "0000000000000000");
	/*
	 * Signals 32 and 33 are excluded: glibc reserves them, and make passes them on as ignored.
	 */
	assert_int_equal(strtoull(read_first_line(f, "ignored"), NULL, 16) & ~0x180000000ULL, 0);
	assert_string_equal(read_first_line(f, "stdin"), "1");
	sid = atoi(read_first_line(f, "sid")); /* 0 if ps is not installed */
	assert_true(sid == 0 || sid == atoi(read_first_line(f, "pid")));
}

/* Gives root a supplementary group, which a program could wrongly keep. */
static int setup_with_group(void **state)
{
	(void)setgroups(1, (gid_t[]){0});
	return proc_fixture_setup(state);
}

/* pytest: root */
TEST(runs_as_given_user, setup_with_group, proc_fixture_teardown)
{
	struct fixture *f = *state;

	if (geteuid() != 0)
		skip();
	assert_true(run_script_with(f, "id -un >$D/user; id -G >$D/groups",
				    (struct proc_program){.user = "nobody"}) > 0);
	wait_for_completions(f, 1);
	assert_true(proc_succeeded(&f->end));
	assert_string_equal(read_first_line(f, "user"), "nobody");
	assert_string_not_equal(read_first_line(f, "groups"), "0");
	assert_null(strstr(read_first_line(f, "groups"), " 0"));
}

/* The new process reads the secret files, but only if no other user can read them. */
TEST(secrets_need_private_file, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;
	char file[128], secret[160], *secrets[] = {secret, NULL};
	const struct proc_program program = {.secrets = secrets};
	FILE *out;

	(void)snprintf(file, sizeof file, "%s/secret", f->dir);
	(void)snprintf(secret, sizeof secret, "PW=%s", file);
	out = fopen(file, "we");
	assert_non_null(out);
	(void)fputs("two words\nand more\n", out);
	assert_int_equal(fclose(out), 0);
	/* Other users must not be able to replace the file. */
	assert_int_equal(chmod(f->dir, 0755), 0);
	assert_int_equal(chmod(file, 0644), 0);
	assert_true(run_script_with(f, "echo \"$PW\" >$D/told", program) > 0);
	wait_for_completions(f, 1);
	assert_false(proc_succeeded(&f->end) || f->end.aborted);
	assert_non_null(strstr(f->end.text, "cannot read the secret files"));
	assert_false(output_exists(f, "told"));
	assert_int_equal(chmod(file, 0600), 0);
	assert_true(run_script_with(f, "echo \"$PW\" >$D/told", program) > 0);
	wait_for_completions(f, 2);
	assert_true(proc_succeeded(&f->end));
	assert_string_equal(read_first_line(f, "told"), "two words");
}

/*
 * The failure reason that a program prints is reported, and a background process that the program
 * leaves behind can keep writing.
 */
TEST(failure_reason_is_read_from_stderr, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;
	const struct proc_program program = {.reason_prefix = "reason:"};

	assert_true(run_script_with(
			    f,
			    "echo noise >&2; echo reason:first >&2;"
			    "echo 'reason:no such table' >&2; (i=0; while [ $i -lt 5000 ]; do "
			    "echo a line that is as long as many are that daemons write, and so on "
			    ">&2; i=$((i+1)); done 2>&1; touch $D/alive) </dev/null >/dev/null & "
			    "exit 6",
			    program) > 0);
	wait_for_completions(f, 1);
	assert_int_equal(f->end.code, 6);
	assert_true(f->end.has_reason);
	assert_string_equal(f->end.text, "no such table");
	wait_for_file(f, "alive");
	proc_find_failure_reason("a\nreason:b\nreason:c", 19, "reason:", f->end.text);
	assert_string_equal(f->end.text, "c");
	proc_find_redacted_reason("reason:c", 8, "reason:", NULL, f->end.text);
	assert_string_equal(f->end.text, "‹" REDACTED "›");
	/* A successful program reports no reason. */
	assert_true(run_script_with(f, "echo reason:none >&2", program) > 0);
	wait_for_completions(f, 2);
	assert_true(proc_succeeded(&f->end) && !f->end.has_reason);
	assert_string_equal(f->end.text, "");
	/*
	 * Output in append mode (which gawk leaves enabled) is captured, and endless output is cut
	 * off.
	 */
	assert_true(run_script_with(f,
				    "echo reason:appended >>/dev/stderr; "
				    "while printf '%9999s\\n' . >&2; do :; done; exit 1",
				    program) > 0);
	wait_for_completions(f, 3);
	assert_string_equal(f->end.text, "appended");
}

TEST(many_at_once, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;

	for (uint32_t i = 1; i <= 60; i++)
		assert_true(run_script(f, i % 2 ? "exit 0" : "sleep 1000") > 0);
	wait_for_completions(f, 30);
	assert_int_equal(proc_jobs_count_running(f->jobs), 30);
	for (uint32_t i = 2; i <= 60; i += 2)
		proc_job_abort(f->jobs, i);
	wait_for_completions(f, 60);
	assert_int_equal(proc_jobs_count_running(f->jobs), 0);
}

TEST(oversized_arguments_are_rejected, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;
	char *big = malloc(200000);

	assert_non_null(big);
	memset(big, 'x', 199999);
	big[199999] = '\0';
	assert_int_equal(run_script(f, big), -E2BIG);
	free(big);
	assert_true(run_script(f, "exit 0") > 0);
	wait_for_completions(f, 1);
	assert_true(proc_succeeded(&f->end));
}

/* A passed descriptor becomes the program's standard input, and stays open in the caller. */
TEST(stdin_from_descriptor, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;
	int fds[2];

	assert_int_equal(pipe2(fds, O_CLOEXEC), 0);
	assert_int_equal(write(fds[1], "hello\n", 6), 6);
	assert_int_equal(close(fds[1]), 0);
	assert_true(run_script_with(f, "read a && test \"$a\" = hello && ! read b",
				    (struct proc_program){.input = fds[0]}) > 0);
	assert_true(fcntl(fds[0], F_GETFD) >= 0);
	wait_for_completions(f, 1);
	assert_string_equal(f->end.text, "");
	assert_true(proc_succeeded(&f->end));
	assert_int_equal(close(fds[0]), 0);
	/* The next program gets no input. */
	assert_true(run_script(f, "! read a") > 0);
	wait_for_completions(f, 2);
	assert_true(proc_succeeded(&f->end));
}

/*
 * Standard output can be redirected to a descriptor, whether or not standard input is redirected
 * too. Standard error is not sent to that descriptor.
 */
TEST(stdout_to_descriptor, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;
	static const char *const expected[] = {"done\n", "hello\ndone\n"};

	for (int i = 0; i < 2; i++) {
		char got[64] = "";
		int in[2], out[2];

		assert_int_equal(pipe2(in, O_CLOEXEC), 0);
		assert_int_equal(pipe2(out, O_CLOEXEC), 0);
		assert_int_equal(write(in[1], "hello\n", 6), 6);
		assert_int_equal(close(in[1]), 0);
		assert_true(run_script_with(f, "cat; echo done; echo no >&2",
					    (struct proc_program){.input = i ? in[0] : 0,
								  .output = out[1]}) > 0);
		assert_int_equal(close(out[1]), 0);
		wait_for_completions(f, (unsigned int)i + 1);
		assert_true(proc_succeeded(&f->end));
		assert_int_equal(read(out[0], got, sizeof got - 1), strlen(expected[i]));
		assert_string_equal(got, expected[i]);
		assert_int_equal(read(out[0], got, sizeof got - 1), 0); /* EOF: no writer is left */
		assert_int_equal(close(out[0]), 0);
		assert_int_equal(close(in[0]), 0);
	}
}

/*
 * A worker function that runs in the fork server instead of a program. Like a program, the worker
 * must inherit no state from the daemon, and the daemon must be able to terminate it.
 */
static int fake_worker_main(int argc, char **argv)
{
	char line[64] = "";
	ssize_t n = read(STDIN_FILENO, line, sizeof line - 1);
	bool has_inherited = getenv("HF_TEST_OURS") || fcntl(STDERR_FILENO + 1, F_GETFD) >= 0 ||
			     getsid(0) != getpid() || !getenv("PATH");

	if (argc == 2 && strcmp(argv[1], "hang") == 0)
		(void)pause();
	return n == 4 && strcmp(line, "text") == 0 && argc == 3 && !argv[3] && !has_inherited ? 7
											      : 1;
}

static void use_fork_server(struct fixture *f, const struct proc_fork_server *server)
{
	(void)proc_jobs_free(f->jobs);
	assert_int_equal(proc_jobs_new_fork_server(f->event, 0, server, &f->jobs), 0);
}

TEST(missing_fork_server_fails_jobs, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;
	const struct proc_program job = {.name = "x", .argv = (char *[]){"x", NULL}};

	use_fork_server(f, &(struct proc_fork_server){.argv = {"no-such"}});
	for (unsigned int i = 1; i <= 2; i++) {
		assert_true(start_job(f, &job) > 0);
		wait_for_completions(f, i);
		assert_int_equal(f->end.outcome, PROC_NOT_RUN);
		assert_string_equal(f->end.text, "cannot run no-such: No such file or directory");
	}
}

TEST(fork_server_runs_jobs, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;
	char *argv[] = {(char[]){"x"}, (char[]){"one"}, (char[]){"two"}, NULL};
	struct proc_program program = {.name = "x", .argv = argv};
	int in[2];

	assert_int_equal(setenv("HF_TEST_OURS", "1", 1), 0);
	use_fork_server(f, &(struct proc_fork_server){.argv = {"x"}, .job_main = fake_worker_main});
	assert_int_equal(pipe2(in, O_CLOEXEC), 0);
	assert_int_equal(write(in[1], "text", 4), 4);
	program.input = in[0];
	assert_true(start_job(f, &program) > 0);
	wait_for_completions(f, 1);
	assert_int_equal(f->end.outcome, PROC_EXITED);
	assert_int_equal(f->end.code, 7);
	assert_string_equal(f->end.text, "exit status 7");
	argv[1] = (char[]){"hang"};
	argv[2] = NULL;
	program.input = 0;
	program.timeout_us = 10000;
	assert_true(start_job(f, &program) > 0);
	wait_for_completions(f, 2);
	assert_true(f->end.aborted);
	assert_int_equal(f->end.outcome, PROC_SIGNALLED);
	assert_int_equal(close(in[0]) | close(in[1]), 0);
}
