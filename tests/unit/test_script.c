/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests which scripts `holdfastd --script` runs, and which it rejects. */
#include "agent/helpers/admin/admin.h"
#include "agent/daemon/api/script.h"
#include "tests/unit/as_root.h"
#include "tests/unit/test.h"

#include <fcntl.h>
#include <grp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

struct fixture {
	char directory[64];
	char path[128];
};

static const char *fixture_path(struct fixture *p, const char *name)
{
	(void)snprintf(p->path, sizeof p->path, "%s/%s", p->directory, name);
	return p->path;
}

static void write_file(struct fixture *p, const char *name, const char *text, mode_t mode)
{
	int fd = open(fixture_path(p, name), O_WRONLY | O_CREAT | O_TRUNC, 0600);

	assert_true(fd >= 0);
	assert_int_equal(write(fd, text, strlen(text)), strlen(text));
	assert_int_equal(fchmod(fd, mode), 0);
	assert_int_equal(close(fd), 0);
}

static int setup(void **state)
{
	struct fixture *p = calloc(1, sizeof *p);

	assert_non_null(p);
	(void)snprintf(p->directory, sizeof p->directory, "/tmp/hf-script-XXXXXX");
	assert_non_null(mkdtemp(p->directory));
	write_file(p, "good", "#!/bin/sh\necho $HOLDFAST_SCRIPT ran\nexit 7\n", 0700);
	write_file(p, "loose", "#!/bin/sh\nexit 0\n", 0775);
	write_file(p, "plain", "#!/bin/sh\nexit 0\n", 0600);
	write_file(p, "given", "#!/bin/sh\nexit 0\n", 0700);
	write_file(p, "ids",
		   "#!/bin/sh\nexec grep -E '^(Uid|Gid|Groups|CapEff):' /proc/self/status\n", 0700);
	assert_int_equal(symlink("good", fixture_path(p, "link")), 0);
	assert_int_equal(mkdir(fixture_path(p, "folder"), 0700), 0);
	*state = p;
	return 0;
}

static int teardown(void **state)
{
	static const char *const names[] = {"good",	 "loose",	"plain",     "given",
					    "link",	 "log",		"pipe",	     "ids",
					    "open/log",	 "open/theirs", "other",     "open/link",
					    "open/pipe", "open/name",	"folder/log"};
	struct fixture *p = *state;

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		(void)unlink(fixture_path(p, names[i]));
	(void)rmdir(fixture_path(p, "folder"));
	(void)rmdir(fixture_path(p, "open"));
	(void)rmdir(p->directory);
	free(p);
	return 0;
}

static int run_script_with_log_user(struct fixture *p, const char *name, const char *log_user,
				    const char *log)
{
	static const gid_t groups[] = {1, 2};
	char *argv[] = {(char *)"--script", p->directory, (char *)name,
			(char *)log_user,   (char *)log,  NULL};
	int status = 0;
	pid_t pid = fork();

	if (pid == 0) {
		/*
		 * Setting the groups needs root, and errors are ignored. The only test that depends
		 * on these groups verifies them.
		 */
		(void)!setgroups(2, groups);
		_exit(script_main(log ? 5 : 3, argv));
	}
	assert_true(pid > 0);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_true(WIFEXITED(status));
	return WEXITSTATUS(status);
}

static int run_script(struct fixture *p, const char *name, const char *log)
{
	return run_script_with_log_user(p, name, log ? SCRIPT_LOG_ROOT : NULL, log);
}

TEST(only_safe_scripts_are_run, setup, teardown)
{
	static const struct {
		const char *name;
		int code;
	} table[] = {
		{"good", 7},
		{"none", SCRIPT_ERROR_MISSING},
		{"loose", SCRIPT_ERROR_UNSAFE},
		{"link", SCRIPT_ERROR_UNSAFE},
		{"folder", SCRIPT_ERROR_UNSAFE},
		{"plain", SCRIPT_ERROR_EXEC},
		{"../good", EX_USAGE},
		{".good", EX_USAGE},
		{"", EX_USAGE},
	};

	for (size_t i = 0; i < sizeof table / sizeof *table; i++)
		assert_int_equal(run_script(*state, table[i].name, NULL), table[i].code);
}

/*
 * A script in a directory that other users can write to is rejected, because any of them could have
 * put it there.
 */
TEST(writable_directory_is_rejected, setup, teardown)
{
	struct fixture *p = *state;

	assert_int_equal(chmod(p->directory, 0777), 0);
	assert_int_equal(run_script(p, "good", NULL), SCRIPT_ERROR_DIRECTORY);
	assert_int_equal(chmod(p->directory, 0755), 0);
	assert_int_equal(run_script(p, "good", NULL), 7);
}

/* pytest: root */
TEST(script_of_other_user_is_rejected, setup, teardown)
{
	struct fixture *p = *state;

	if (geteuid() != 0)
		skip();
	assert_int_equal(chown(fixture_path(p, "given"), 1, 1), 0);
	assert_int_equal(run_script(p, "given", NULL), SCRIPT_ERROR_UNSAFE);
}

TEST(output_is_appended_to_log, setup, teardown)
{
	struct fixture *p = *state;
	char log[128], text[64] = "";
	struct stat st;
	FILE *f;

	(void)snprintf(log, sizeof log, "%s", fixture_path(p, "log"));
	assert_int_equal(run_script(p, "good", log), 7);
	assert_int_equal(run_script(p, "good", log), 7);
	f = fopen(log, "r");
	assert_non_null(f);
	assert_int_equal(fread(text, 1, sizeof text - 1, f), strlen("good ran\ngood ran\n"));
	assert_string_equal(text, "good ran\ngood ran\n");
	assert_int_equal(fclose(f), 0);
	assert_int_equal(stat(log, &st), 0);
	assert_int_equal(st.st_mode & 0777, 0600);
}

/* The log must be a regular file, and not a symbolic link. */
TEST(unsafe_log_is_rejected, setup, teardown)
{
	struct fixture *p = *state;
	char log[128];

	(void)snprintf(log, sizeof log, "%s", fixture_path(p, "link"));
	assert_int_equal(run_script(p, "good", log), SCRIPT_ERROR_LOG);
	assert_int_equal(mkfifo(fixture_path(p, "pipe"), 0600), 0);
	(void)snprintf(log, sizeof log, "%s", fixture_path(p, "pipe"));
	assert_int_equal(run_script(p, "good", log), SCRIPT_ERROR_LOG);
	assert_int_equal(run_script(p, "good", "/nonexistent/log"), SCRIPT_ERROR_LOG);
}

/* ---- log files named by a user other than root ---- */

#define NOBODY 65534

/* Returns a path in a world-writable sticky directory like /tmp, which it creates. */
static const char *public_dir_path(struct fixture *p, const char *name, char ret[128])
{
	(void)mkdir(fixture_path(p, "open"), 0700);
	assert_int_equal(chmod(fixture_path(p, "open"), 01777), 0);
	assert_int_equal(chmod(p->directory, 0755), 0);
	(void)snprintf(ret, 128, "%.63s/open/%s", p->directory, name);
	return ret;
}

static void read_file(const char *path, char *ret, size_t size)
{
	FILE *f = fopen(path, "r");

	assert_non_null(f);
	ret[fread(ret, 1, size - 1, f)] = '\0';
	assert_int_equal(fclose(f), 0);
}

/* The log belongs to the user `nobody`, but the script keeps all of root's privileges. */
/* pytest: root */
TEST(unprivileged_log, setup, teardown)
{
	char log[128], as_root[512], as_nobody[512], twice[1024];
	struct fixture *p = *state;
	struct stat st;

	if (geteuid() != 0)
		skip();
	(void)public_dir_path(p, "log", log);
	assert_int_equal(run_script_with_log_user(p, "ids", SCRIPT_LOG_NOBODY, log), 0);
	read_file(log, as_nobody, sizeof as_nobody);
	assert_int_equal(stat(log, &st), 0);
	assert_int_equal(st.st_uid, NOBODY);
	assert_int_equal(st.st_gid, NOBODY);
	assert_int_equal(st.st_mode & 0777, 0600);
	assert_int_equal(run_script(p, "ids", fixture_path(p, "other")), 0);
	read_file(fixture_path(p, "other"), as_root, sizeof as_root);
	assert_non_null(strstr(as_root, "Groups:\t1 2"));
	assert_string_equal(as_nobody, as_root);
	assert_int_equal(run_script_with_log_user(p, "ids", SCRIPT_LOG_NOBODY, log), 0);
	read_file(log, twice, sizeof twice);
	assert_int_equal(strlen(twice), 2 * strlen(as_root));
}

static void make_bad_logs(struct fixture *p)
{
	char log[128];

	write_file(p, "other", "", 0644);
	assert_int_equal(chown(fixture_path(p, "folder"), 0, 1), 0);
	assert_int_equal(chmod(fixture_path(p, "folder"), 0770), 0);
	(void)public_dir_path(p, "theirs", log);
	write_file(p, "open/theirs", "", 0666);
	assert_int_equal(symlink("theirs", public_dir_path(p, "link", log)), 0);
	assert_int_equal(mkfifo(public_dir_path(p, "pipe", log), 0666), 0);
	write_file(p, "open/log", "", 0600);
	assert_int_equal(chown(public_dir_path(p, "log", log), NOBODY, NOBODY), 0);
	assert_int_equal(link(log, fixture_path(p, "open/name")), 0);
}

/* pytest: root */
TEST(unsafe_unprivileged_log_is_rejected, setup, teardown)
{
	static const char *const names[] = {
		"log",	       /* in a directory owned by root */
		"folder/log",  /* writable by a supplementary group of the daemon */
		"other",       /* a file owned by root */
		"open/theirs", /* owned by root, although world-writable */
		"open/link",   "open/pipe", "open/name", /* open/name has two hard links */
		"open/none/x", "open",
	};
	struct fixture *p = *state;
	struct stat st;
	char log[128];

	if (geteuid() != 0)
		skip();
	make_bad_logs(p);
	for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
		(void)snprintf(log, sizeof log, "%s", fixture_path(p, names[i]));
		if (run_script_with_log_user(p, "good", SCRIPT_LOG_NOBODY, log) != SCRIPT_ERROR_LOG)
			fail_msg("%s was taken", names[i]);
	}
	assert_int_equal(lstat(fixture_path(p, "log"), &st), -1);
	assert_int_equal(stat(fixture_path(p, "open/theirs"), &st), 0);
	assert_int_equal(st.st_size, 0);
	/* An unknown keyword grants no privileges. */
	assert_int_equal(run_script_with_log_user(p, "good", "", public_dir_path(p, "theirs", log)),
			 SCRIPT_ERROR_LOG);
}

/*
 * The /proc files of a process of the user `nobody` belong to that user, but must not be used as a
 * log.
 */
/* pytest: root */
TEST(log_in_proc_is_rejected, setup, teardown)
{
	int ready[2], status;
	char log[64], byte;
	struct stat st;
	pid_t pid;

	if (geteuid() != 0)
		skip();
	assert_int_equal(pipe(ready), 0);
	pid = fork();
	assert_true(pid >= 0);
	if (pid == 0) {
		if (setgroups(0, NULL) < 0 || setresgid(NOBODY, NOBODY, NOBODY) < 0 ||
		    setresuid(NOBODY, NOBODY, NOBODY) < 0 || prctl(PR_SET_DUMPABLE, 1) < 0 ||
		    write(ready[1], "", 1) != 1)
			_exit(1);
		(void)pause();
		_exit(0);
	}
	assert_int_equal(close(ready[1]), 0);
	assert_int_equal(read(ready[0], &byte, 1), 1);
	(void)snprintf(log, sizeof log, "/proc/%d/coredump_filter", (int)pid);
	assert_int_equal(stat(log, &st), 0);
	status = run_script_with_log_user(*state, "good", SCRIPT_LOG_NOBODY, log);
	assert_int_equal(kill(pid, SIGKILL), 0);
	assert_int_equal(waitpid(pid, NULL, 0), pid);
	assert_int_equal(close(ready[0]), 0);
	assert_int_equal(st.st_uid, NOBODY);
	assert_int_equal(status, SCRIPT_ERROR_LOG);
}

TEST(script_name_validation)
{
	char name[SCRIPT_NAME_MAX + 2];

	assert_true(script_name_valid("backup-db.sh"));
	assert_false(script_name_valid("a/b"));
	assert_false(script_name_valid("a b"));
	assert_false(script_name_valid(".."));
	memset(name, 'a', sizeof name);
	name[SCRIPT_NAME_MAX + 1] = '\0';
	assert_false(script_name_valid(name));
	name[SCRIPT_NAME_MAX] = '\0';
	assert_true(script_name_valid(name));
	assert_null(script_error_to_string(0));
	assert_null(script_error_to_string(199));
	assert_null(script_error_to_string(205));
	for (int i = SCRIPT_ERROR_MISSING; i <= SCRIPT_ERROR_DIRECTORY; i++)
		assert_non_null(script_error_to_string(i));
}
