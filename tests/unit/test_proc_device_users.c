/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests that killing the users of a file system never hits an unrelated process that has reused a
 * PID.
 */
#include "include/proc.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <linux/sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <unistd.h>

#define MAJOR 4000 /* a major device number that no device has */

static pid_t user;     /* a process whose working directory appears to be on that device */
static bool reuse_pid; /* whether that process exits right after it has been found */
static pid_t bystander;

/* Forks an idle process with the given PID, or with any PID if `pid` is 0. */
static pid_t spawn_idler(pid_t pid)
{
	struct clone_args args = {
		.exit_signal = SIGCHLD, .set_tid = (uintptr_t)&pid, .set_tid_size = 1};

	pid = pid ? (pid_t)syscall(SYS_clone3, &args, sizeof args) : fork();
	if (pid == 0) {
		(void)sleep(600);
		_exit(0);
	}
	return pid;
}

/*
 * Sends SIGTERM to the process and returns the signal that ended it. The result is SIGKILL if the
 * code under test had already killed the process.
 */
static int terminate_and_get_signal(pid_t pid)
{
	int status;

	assert_int_equal(kill(pid, SIGTERM), 0);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	return WTERMSIG(status);
}

int statx(int, const char *path, int, unsigned int, struct statx *ret)
{
	char cwd[32];

	(void)snprintf(cwd, sizeof cwd, "/proc/%d/cwd", (int)user);
	if (strcmp(path, cwd) != 0) {
		errno = ENOENT;
		return -1;
	}
	*ret = (struct statx){.stx_dev_major = MAJOR};
	if (reuse_pid) {
		(void)terminate_and_get_signal(user);
		bystander = spawn_idler(user);
		user = 0;
	}
	return 0;
}

static void kill_users(void)
{
	struct proc_users users = {
		.device = makedev(MAJOR, 0), .kind = PROC_USERS_OF_FILES, .urgent = true};

	user = spawn_idler(0);
	assert_true(user > 0);
	assert_true(proc_evict_device_users(&users));
	assert_int_equal(users.n, 1);
}

TEST(user_is_killed)
{
	kill_users();
	assert_int_equal(terminate_and_get_signal(user), SIGKILL);
}

/* pytest: root */
TEST(process_with_reused_pid_is_spared)
{
	reuse_pid = true;
	kill_users();
	if (bystander < 0) /* choosing a PID needs CAP_SYS_ADMIN and clone3() */
		skip();
	assert_int_equal(terminate_and_get_signal(bystander), SIGTERM);
}
