/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests locating Holdfast's own programs, and the error for a user who cannot run them. */
#include "lib/util/program.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/*
 * Looks up a program as the user nobody. Like the API server, this process starts as root and then
 * drops its privileges.
 */
static int find_program_as_nobody(void)
{
	char path[PATH_MAX], reason[PROGRAM_REASON_SIZE];
	int r = setuid(65534) < 0 ? -errno : program_find_executable("true", path);

	(void)printf("%d %s\n", r, program_strerror(r, reason));
	return 0;
}

/* pytest: root */
TEST(inaccessible_directory_is_named)
{
	char dir[] = "/tmp/hf-program-XXXXXX", command[PATH_MAX], actual[PATH_MAX] = "",
	     expected[200];
	FILE *f;

	if (getuid() != 0)
		skip();
	assert_non_null(mkdtemp(dir)); /* mode 0700, like root's home directory */
	(void)snprintf(command, sizeof command,
		       "cd %s && mkdir bin && cp /proc/%d/exe bin/test && cp /bin/true bin && "
		       "bin/test stranger",
		       dir, (int)getpid());
	f = popen(command, "r");
	assert_non_null(f);
	assert_non_null(fgets(actual, sizeof actual, f));
	(void)pclose(f);
	(void)snprintf(command, sizeof command, "rm -r %s", dir);
	assert_int_equal(system(command), 0);
	(void)snprintf(expected, sizeof expected,
		       "%d this user is not allowed to access the directory %s\n", -EACCES, dir);
	assert_string_equal(actual, expected);
}

TEST(missing_program)
{
	char path[PATH_MAX], reason[PROGRAM_REASON_SIZE];

	assert_int_equal(program_find_executable("no-such-program", path), -ENOENT);
	assert_string_equal(program_strerror(-ENOENT, reason), "No such file or directory");
}

TEST(lost_exit_status_is_no_success)
{
	char *argv[] = {(char[]){"test_program"}, (char[]){"fail"}, (char[]){"now"}, NULL};
	int r;

	assert_int_equal(program_run_and_wait(argv, STDIN_FILENO, STDOUT_FILENO, -1), 3);
	(void)signal(SIGCHLD, SIG_IGN);
	r = program_run_and_wait(argv, STDIN_FILENO, STDOUT_FILENO, -1);
	(void)signal(SIGCHLD, SIG_DFL);
	assert_int_equal(r, -ECHILD);
}

int main(int argc, char **argv)
{
	if (argc > 1 && strcmp(argv[1], "fail") == 0)
		return 3;
	return argc > 1 ? find_program_as_nobody() : tests_run(NULL, NULL);
}
