/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_UNIT_STEP_FIXTURE_H
#define HF_TESTS_UNIT_STEP_FIXTURE_H

/* For tests of steps that run as root: private mounts, and a child process for each step. */

#include "agent/operations/steps/application.h"
#include "tests/unit/support.h"

#include <sched.h>
#include <sys/mman.h>
#include <sys/mount.h>

/* Covers `directory` with an empty file system, in a mount namespace of this process. */
static inline void cover_directory(const char *directory)
{
	assert_int_equal(unshare(CLONE_NEWNS), 0);
	assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL), 0);
	assert_int_equal(mount("test", directory, "tmpfs", 0, "mode=755"), 0);
}

/*
 * Covers `top`, and makes TOP/test the scratch directory. Every account can write to /tmp, so the
 * steps trust no path below that.
 */
static inline void root_scratch_new(const char *top)
{
	cover_directory(top);
	(void)snprintf(scratch, sizeof scratch, "%s/test", top);
	assert_int_equal(mkdir(scratch, 0755), 0);
}

static inline int root_scratch_remove(void **)
{
	return umount2(in_scratch(".."), MNT_DETACH);
}

#define shell_in_scratch(...) shell("set -e; cd %s; %s", scratch, format_text(__VA_ARGS__))

/* Skips the leak check of a sanitizer, which would blame a child for the memory of its parent. */
static inline void exit_at_once(int status, void *)
{
	(void)fflush(NULL);
	_exit(status);
}

/* Runs `step` in a child, because step_fail() exits. Returns its reply, or NULL after a crash. */
static inline json_t *run_step_in_child(json_t *(*step)(const json_t *input), const json_t *input)
{
	_cleanup_close_ int reply = memfd_create("reply", MFD_CLOEXEC);
	pid_t pid;

	(void)fflush(NULL);
	pid = must_fork();
	if (pid == 0) {
		(void)dup2(reply, STDOUT_FILENO);
		(void)on_exit(exit_at_once, NULL);
		exit(step_reply(step(input)));
	}
	if (wait_exit_code(pid) != 0 || lseek(reply, 0, SEEK_SET) < 0)
		return NULL;
	return json_loadfd(reply, 0, NULL);
}

#endif
