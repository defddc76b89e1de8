/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests how fence agents run programs, their overall deadline, and their checks that files belong
 * to root. The test's own files must therefore appear to belong to root.
 */
#include "fence/agents/api_internal.h"
#include "fence/agents/deadline.h"

#include "tests/unit/as_root.h"
#include "tests/unit/test.h"
#include "lib/util/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>

static char dir[64];

static const char *write_test_file(const char *name, mode_t mode, const char *text)
{
	static char path[128];
	FILE *f;

	snprintf(path, sizeof path, "%s/%s", dir, name);
	f = fopen(path, "w");
	assert_non_null(f);
	fputs(text, f);
	fclose(f);
	assert_int_equal(chmod(path, mode), 0);
	return path;
}

static int setup(void **state)
{
	(void)state;
	/* The permission check accepts /tmp because it is sticky. */
	strcpy(dir, "/tmp/holdfast-fence-XXXXXX");
	return mkdtemp(dir) ? 0 : -1;
}

static int teardown(void **state)
{
	char command[128];

	(void)state;
	snprintf(command, sizeof command, "rm -rf %s", dir);
	return system(command);
}

/* Runs a program. The `text` of the result describes how it ended. */
static struct proc_result run_program(const char *path, char *out, size_t size, uint64_t us)
{
	struct proc_output output = {
		.inherit_stderr = true, .data = out, .size = size, .max_total = size};
	const struct proc_program program = {.argv = (char *[]){(char *)(uintptr_t)path, NULL},
					     .timeout_us = us};
	struct proc_result end;

	fence_run_program(&program, out ? &output : NULL, &end);
	return end;
}

TEST(output_and_exit_status)
{
	static const struct {
		const char *name, *text, *says;
		mode_t mode;
	} rows[] = {
		{"a", "#!/bin/sh\necho hello; echo no >&2; exit 3\n", "exit status 3", 0700},
		{"b", "#!/bin/sh\nkill -9 $$\n", "killed by signal 9", 0700},
		{"c", "no program\n", "cannot execute the program: Permission denied", 0600},
		/* A background process that keeps the output open must not block the caller. */
		{"d", "#!/bin/sh\nsleep 60 & echo hello\n", "", 0700},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		char out[16] = "";

		assert_string_equal(
			run_program(write_test_file(rows[i].name, rows[i].mode, rows[i].text), out,
				    sizeof out, 10000000)
				.text,
			rows[i].says);
		assert_string_equal(out, strstr(rows[i].text, "hello") ? "hello\n" : "");
	}
}

/* The whole process group is killed: the script and its children. */
TEST(timeout_kills_process_group)
{
	char text[256], out[16], path[128];
	ha_time begin = clock_boottime();
	FILE *f;
	int pid = 0;

	snprintf(path, sizeof path, "%s/pid", dir);
	snprintf(text, sizeof text, "#!/bin/sh\ntrap '' TERM\nsleep 60 & echo $! >%s\nwait\n",
		 path);
	assert_true(run_program(write_test_file("k", 0700, text), out, sizeof out, 700000).aborted);
	assert_true(ha_time_since(clock_boottime(), begin) < 10000000);
	f = fopen(path, "r");
	assert_non_null(f);
	assert_int_equal(fscanf(f, "%d", &pid), 1);
	fclose(f);
	/* Wait until init has reaped the process. */
	for (int i = 0; i < 500 && kill(pid, 0) == 0; i++) {
		char stat_path[64], line[128] = "";

		snprintf(stat_path, sizeof stat_path, "/proc/%d/stat", pid);
		f = fopen(stat_path, "r");
		if (f && fgets(line, sizeof line, f) && strstr(line, ") Z")) {
			fclose(f);
			return;
		}
		if (f)
			fclose(f);
		usleep(10000);
	}
	assert_int_equal(kill(pid, 0), -1);
}

/* Runs `body` in a child process. Returns its exit code and stores its standard error output. */
static int run_in_child(void (*body)(void), char *stderr_text, size_t size)
{
	int ends[2], status;
	ssize_t n;
	pid_t pid;

	assert_int_equal(pipe(ends), 0);
	pid = fork();
	if (pid == 0) {
		dup2(ends[1], STDERR_FILENO);
		body();
		_exit(99);
	}
	close(ends[1]);
	n = read(ends[0], stderr_text, size - 1);
	stderr_text[n > 0 ? n : 0] = '\0';
	close(ends[0]);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_true(WIFEXITED(status));
	return WEXITSTATUS(status);
}

static void hang_past_deadline(void)
{
	fence_deadline_arm("fence_test", 300000);
	for (;;)
		pause();
}

static void hang_after_confirmation(void)
{
	fence_deadline_arm("fence_test", 300000);
	fence_deadline_set_confirmed();
	for (;;)
		pause();
}

static void hang_in_script(void)
{
	fence_deadline_arm("fence_test", 500000);
	(void)run_program(write_test_file("h", 0700, "#!/bin/sh\nsleep 60\n"), NULL, 0, 60000000);
}

TEST(deadline_ends_hanging_agent)
{
	char stderr_text[256];
	ha_time begin = clock_boottime();

	assert_int_equal(run_in_child(hang_past_deadline, stderr_text, sizeof stderr_text),
			 FENCE_EXIT_FAILED);
	assert_string_equal(stderr_text, "fence_test: deadline of 0.3 s reached\n");
	assert_int_equal(run_in_child(hang_after_confirmation, stderr_text, sizeof stderr_text),
			 FENCE_EXIT_OK);
	assert_int_equal(run_in_child(hang_in_script, stderr_text, sizeof stderr_text),
			 FENCE_EXIT_FAILED);
	assert_true(ha_time_since(clock_boottime(), begin) < 20000000);
}

/* pytest: root */
TEST(file_of_another_user_is_rejected)
{
	char real[FENCE_PATH_SIZE];
	struct fence_error error;

	assert_int_equal(chown(write_test_file("s", 0600, "x"), 65534, 65534), 0);
	assert_true(fence_check_path_permissions(write_test_file("s", 0600, "x"), true, real,
						 &error) < 0);
	assert_non_null(strstr(error.text, "does not belong to root"));
	assert_int_equal(unlink(write_test_file("s", 0600, "x")), 0);
}

TEST(path_permission_checks)
{
	char real[FENCE_PATH_SIZE], link_path[128], inner[128], path[160];
	struct fence_error error;

	assert_int_equal(
		fence_check_path_permissions(write_test_file("s", 0600, "x"), true, real, &error),
		0);
	assert_int_equal(
		fence_check_path_permissions(write_test_file("s", 0640, "x"), false, real, &error),
		0);
	assert_true(fence_check_path_permissions(write_test_file("s", 0640, "x"), true, real,
						 &error) < 0);
	assert_non_null(strstr(error.text, "can be read by users other"));
	assert_true(fence_check_path_permissions(write_test_file("s", 0620, "x"), false, real,
						 &error) < 0);
	assert_non_null(strstr(error.text, "can be written by users other"));
	assert_true(fence_check_path_permissions("relative", true, real, &error) < 0);
	assert_true(fence_check_path_permissions(dir, true, real, &error) < 0);
	assert_true(fence_check_path_permissions("/nowhere/at/all", true, real, &error) < 0);
	/*
	 * The target of a symlink is checked, and a directory that other users can write is not
	 * trusted.
	 */
	snprintf(link_path, sizeof link_path, "%s/link", dir);
	assert_int_equal(symlink(write_test_file("t", 0600, "x"), link_path), 0);
	assert_int_equal(fence_check_path_permissions(link_path, true, real, &error), 0);
	assert_non_null(strstr(real, "/t"));
	snprintf(inner, sizeof inner, "%s/inner", dir);
	assert_int_equal(mkdir(inner, 0777), 0);
	assert_int_equal(chmod(inner, 0777), 0);
	write_test_file("inner/u", 0600, "x");
	snprintf(path, sizeof path, "%s/u", inner);
	assert_true(fence_check_path_permissions(path, true, real, &error) < 0);
	assert_non_null(strstr(error.text, "inner can be written by users other"));
}

static const struct fence_param params[] = {
	{.name = "password", .secret = true, .text = "x"},
	{.name = "password_file", .text = "x"},
	{.name = "password_script", .text = "x"},
};
static const struct fence_driver driver = {
	.name = "fence_test", .params = params, .n_params = FENCE_LENGTH(params)};

static const char *load_secret_from(const char *param, const char *path, const char *timeout)
{
	static struct secret_arena arena;
	static struct fence_args args;
	static struct fence_error error;

	secret_arena_close(&arena);
	assert_int_equal(secret_arena_open(&arena, 8192), 0);
	assert_int_equal(fence_args_init(&args, &driver, &error), 0);
	assert_int_equal(fence_args_set(&args, param, path), 0);
	assert_int_equal(fence_args_set(&args, "login_timeout", timeout), 0);
	return fence_secrets_load(&args, &arena, &error) < 0
		       ? error.text
		       : fence_args_get_string(&args, "password");
}

TEST(secrets_from_file_and_script)
{
	char big[700];

	assert_string_equal(
		load_secret_from("password_file", write_test_file("p", 0600, "two words\n"), "5"),
		"two words");
	assert_string_equal(
		load_secret_from("password_file", write_test_file("p", 0600, "bare"), "5"), "bare");
	assert_string_equal(load_secret_from("password_file", write_test_file("p", 0600, ""), "5"),
			    "");
	assert_string_equal(
		load_secret_from("password_file", write_test_file("p", 0600, "a\r\n\r\n"), "5"),
		"a");
	memset(big, 'x', sizeof big - 1);
	big[sizeof big - 1] = '\0';
	assert_non_null(
		strstr(load_secret_from("password_file", write_test_file("p", 0600, big), "5"),
		       "longer than"));
	assert_non_null(
		strstr(load_secret_from("password_file", write_test_file("p", 0644, "x"), "5"),
		       "read by users other"));
	assert_string_equal(load_secret_from("password_script",
					     write_test_file("q", 0700, "#!/bin/sh\necho s3cret\n"),
					     "5"),
			    "s3cret");
	assert_non_null(
		strstr(load_secret_from("password_script",
					write_test_file("q", 0700, "#!/bin/sh\nexit 4\n"), "5"),
		       "exit status 4"));
	assert_non_null(
		strstr(load_secret_from("password_script",
					write_test_file("q", 0700, "#!/bin/sh\nsleep 60\n"), "0.3"),
		       "took longer than 0.3 s"));
	assert_non_null(
		strstr(load_secret_from("password_script",
					write_test_file("q", 0777, "#!/bin/sh\necho x\n"), "5"),
		       "written by users other"));
}

int main(void)
{
	return tests_run(setup, teardown);
}
