/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfastd --script`: what is run, and what is not. */
#include "agent/api/script.h"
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

struct place {
	char directory[64];
	char path[128];
};

static const char *in(struct place *p, const char *name)
{
	(void)snprintf(p->path, sizeof p->path, "%s/%s", p->directory, name);
	return p->path;
}

static void write_file(struct place *p, const char *name, const char *text, mode_t mode)
{
	int fd = open(in(p, name), O_WRONLY | O_CREAT | O_TRUNC, 0600);

	assert_true(fd >= 0);
	assert_int_equal(write(fd, text, strlen(text)), strlen(text));
	assert_int_equal(fchmod(fd, mode), 0);
	assert_int_equal(close(fd), 0);
}

static int set_up(void **state)
{
	struct place *p = calloc(1, sizeof *p);

	assert_non_null(p);
	(void)snprintf(p->directory, sizeof p->directory, "/tmp/hf-script-XXXXXX");
	assert_non_null(mkdtemp(p->directory));
	write_file(p, "good", "#!/bin/sh\necho $HOLDFAST_SCRIPT ran\nexit 7\n", 0700);
	write_file(p, "loose", "#!/bin/sh\nexit 0\n", 0775);
	write_file(p, "plain", "#!/bin/sh\nexit 0\n", 0600);
	write_file(p, "given", "#!/bin/sh\nexit 0\n", 0700);
	write_file(p, "ids",
		   "#!/bin/sh\nexec grep -E '^(Uid|Gid|Groups|CapEff):' /proc/self/status\n", 0700);
	assert_int_equal(symlink("good", in(p, "link")), 0);
	assert_int_equal(mkdir(in(p, "folder"), 0700), 0);
	*state = p;
	return 0;
}

static int tear_down(void **state)
{
	static const char *const names[] = {
		"good", "loose",    "plain",	   "given", "link",	 "log",	      "pipe",
		"ids",	"open/log", "open/theirs", "other", "open/link", "open/pipe", "open/name"};
	struct place *p = *state;

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		(void)unlink(in(p, names[i]));
	(void)rmdir(in(p, "folder"));
	(void)rmdir(in(p, "open"));
	(void)rmdir(p->directory);
	free(p);
	return 0;
}

static int run_with(struct place *p, const char *name, const char *rights, const char *log)
{
	static const gid_t groups[] = {1, 2};
	char *argv[] = {(char *)"--script", p->directory, (char *)name,
			(char *)rights,	    (char *)log,  NULL};
	int status = 0;
	pid_t pid = fork();

	if (pid == 0) {
		/* Needs root. log_of_nobody, which depends on these groups, verifies them. */
		(void)!setgroups(2, groups);
		_exit(script_main(log ? 5 : 3, argv));
	}
	assert_true(pid > 0);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_true(WIFEXITED(status));
	return WEXITSTATUS(status);
}

static int run(struct place *p, const char *name, const char *log)
{
	return run_with(p, name, log ? SCRIPT_LOG_ROOT : NULL, log);
}

TEST(what_is_run, set_up, tear_down)
{
	static const struct {
		const char *name;
		int code;
	} table[] = {
		{"good", 7},
		{"none", SCRIPT_REFUSAL_MISSING},
		{"loose", SCRIPT_REFUSAL_UNSAFE},
		{"link", SCRIPT_REFUSAL_UNSAFE},
		{"folder", SCRIPT_REFUSAL_UNSAFE},
		{"plain", SCRIPT_REFUSAL_EXEC},
		{"../good", EX_USAGE},
		{".good", EX_USAGE},
		{"", EX_USAGE},
	};

	for (size_t i = 0; i < sizeof table / sizeof *table; i++)
		assert_int_equal(run(*state, table[i].name, NULL), table[i].code);
}

/* Who can change the folder can put any script there. */
TEST(loose_folder, set_up, tear_down)
{
	struct place *p = *state;

	assert_int_equal(chmod(p->directory, 0777), 0);
	assert_int_equal(run(p, "good", NULL), SCRIPT_REFUSAL_FOLDER);
	assert_int_equal(chmod(p->directory, 0755), 0);
	assert_int_equal(run(p, "good", NULL), 7);
}

/* pytest: root */
TEST(of_somebody_else, set_up, tear_down)
{
	struct place *p = *state;

	if (geteuid() != 0)
		skip();
	assert_int_equal(chown(in(p, "given"), 1, 1), 0);
	assert_int_equal(run(p, "given", NULL), SCRIPT_REFUSAL_UNSAFE);
}

TEST(log, set_up, tear_down)
{
	struct place *p = *state;
	char log[128], text[64] = "";
	struct stat st;
	FILE *f;

	(void)snprintf(log, sizeof log, "%s", in(p, "log"));
	assert_int_equal(run(p, "good", log), 7);
	assert_int_equal(run(p, "good", log), 7);
	f = fopen(log, "r");
	assert_non_null(f);
	assert_int_equal(fread(text, 1, sizeof text - 1, f), strlen("good ran\ngood ran\n"));
	assert_string_equal(text, "good ran\ngood ran\n");
	assert_int_equal(fclose(f), 0);
	assert_int_equal(stat(log, &st), 0);
	assert_int_equal(st.st_mode & 0777, 0600);
}

/* Neither through a link nor into something that is no file. */
TEST(bad_log, set_up, tear_down)
{
	struct place *p = *state;
	char log[128];

	(void)snprintf(log, sizeof log, "%s", in(p, "link"));
	assert_int_equal(run(p, "good", log), SCRIPT_REFUSAL_LOG);
	assert_int_equal(mkfifo(in(p, "pipe"), 0600), 0);
	(void)snprintf(log, sizeof log, "%s", in(p, "pipe"));
	assert_int_equal(run(p, "good", log), SCRIPT_REFUSAL_LOG);
	assert_int_equal(run(p, "good", "/nonexistent/log"), SCRIPT_REFUSAL_LOG);
}

/* ---- logs that somebody names who is not root ---- */

#define NOBODY 65534

/* A folder in which anybody may make files, like /tmp. */
static const char *in_open(struct place *p, const char *name, char ret[128])
{
	(void)mkdir(in(p, "open"), 0700);
	assert_int_equal(chmod(in(p, "open"), 01777), 0);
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

/* The file is of nobody, and the script as much root as without it. */
/* pytest: root */
TEST(log_of_nobody, set_up, tear_down)
{
	char log[128], own[512], theirs[512], twice[1024];
	struct place *p = *state;
	struct stat st;

	if (geteuid() != 0)
		skip();
	(void)in_open(p, "log", log);
	assert_int_equal(run_with(p, "ids", SCRIPT_LOG_NOBODY, log), 0);
	read_file(log, theirs, sizeof theirs);
	assert_int_equal(stat(log, &st), 0);
	assert_int_equal(st.st_uid, NOBODY);
	assert_int_equal(st.st_gid, NOBODY);
	assert_int_equal(st.st_mode & 0777, 0600);
	assert_int_equal(run(p, "ids", in(p, "other")), 0);
	read_file(in(p, "other"), own, sizeof own);
	assert_non_null(strstr(own, "Groups:\t1 2"));
	assert_string_equal(theirs, own);
	assert_int_equal(run_with(p, "ids", SCRIPT_LOG_NOBODY, log), 0);
	read_file(log, twice, sizeof twice);
	assert_int_equal(strlen(twice), 2 * strlen(own));
}

static void make_bad_logs(struct place *p)
{
	char log[128];

	write_file(p, "other", "", 0644);
	(void)in_open(p, "theirs", log);
	write_file(p, "open/theirs", "", 0666);
	assert_int_equal(symlink("theirs", in_open(p, "link", log)), 0);
	assert_int_equal(mkfifo(in_open(p, "pipe", log), 0666), 0);
	write_file(p, "open/log", "", 0600);
	assert_int_equal(chown(in_open(p, "log", log), NOBODY, NOBODY), 0);
	assert_int_equal(link(log, in(p, "open/name")), 0);
}

/* pytest: root */
TEST(bad_log_of_nobody, set_up, tear_down)
{
	static const char *const names[] = {
		"log",					 /* its folder is root's */
		"other",				 /* a file of root */
		"open/theirs",				 /* one that anybody may write, too */
		"open/link",   "open/pipe", "open/name", /* has two names */
		"open/none/x", "open",
	};
	struct place *p = *state;
	struct stat st;
	char log[128];

	if (geteuid() != 0)
		skip();
	make_bad_logs(p);
	for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
		(void)snprintf(log, sizeof log, "%s", in(p, names[i]));
		if (run_with(p, "good", SCRIPT_LOG_NOBODY, log) != SCRIPT_REFUSAL_LOG)
			fail_msg("%s was taken", names[i]);
	}
	assert_int_equal(lstat(in(p, "log"), &st), -1);
	assert_int_equal(stat(in(p, "open/theirs"), &st), 0);
	assert_int_equal(st.st_size, 0);
	/* a word that is not known is no right */
	assert_int_equal(run_with(p, "good", "", in_open(p, "theirs", log)), SCRIPT_REFUSAL_LOG);
}

/* What it says of a process of nobody is a file of nobody, and no place for a log. */
/* pytest: root */
TEST(log_in_proc, set_up, tear_down)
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
	status = run_with(*state, "good", SCRIPT_LOG_NOBODY, log);
	assert_int_equal(kill(pid, SIGKILL), 0);
	assert_int_equal(waitpid(pid, NULL, 0), pid);
	assert_int_equal(close(ready[0]), 0);
	assert_int_equal(st.st_uid, NOBODY);
	assert_int_equal(status, SCRIPT_REFUSAL_LOG);
}

TEST(names)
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
	assert_null(script_refusal_to_string(0));
	assert_null(script_refusal_to_string(199));
	assert_null(script_refusal_to_string(205));
	for (int i = SCRIPT_REFUSAL_MISSING; i <= SCRIPT_REFUSAL_FOLDER; i++)
		assert_non_null(script_refusal_to_string(i));
}
