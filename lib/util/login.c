/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/util/login.h"

#include "lib/util/cleanup.h"
#include "lib/util/parse.h"
#include "lib/util/utf8.h"

#include <fcntl.h>
#include <poll.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>

/* Returns the kernel's audit login ID, which sudo and su do not change, or 0 if it is unset. */
static uid_t read_login_uid(pid_t pid)
{
	char path[40], text[16] = "";
	_cleanup_close_ int fd = -1;
	uint64_t uid;

	(void)snprintf(path, sizeof path, "/proc/%d/loginuid", (int)pid);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0 || read(fd, text, sizeof text - 1) <= 0 ||
	    parse_u64(text, 0, UINT32_MAX - 1, &uid) < 0)
		return 0;
	return (uid_t)uid;
}

uid_t login_find_uid(pid_t pid, uid_t uid)
{
	/* A process without a login ID may choose any, so only that of root is believed. */
	if (uid != 0)
		return uid;
	uid = read_login_uid(pid);
	/* If the daemon was started by hand, its helpers have inherited its login ID. */
	return uid != 0 && uid != read_login_uid(getpid()) ? uid : 0;
}

int login_write_name(uid_t uid, int fd)
{
	const struct passwd *account = getpwuid(uid);

	return account && dprintf(fd, "%s", account->pw_name) > 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

void login_read_name(uid_t uid, int fd, char ret[static LOGIN_SIZE])
{
	ssize_t n = fd < 0 ? 0 : read(fd, ret, LOGIN_SIZE);

	/* A truncated name could be that of another account. */
	if (n > 0 && n < LOGIN_SIZE)
		(void)utf8_sanitize(ret, LOGIN_SIZE, ret, (size_t)n);
	else
		(void)snprintf(ret, LOGIN_SIZE, "user %u", (unsigned int)uid);
}

void login_look_up_name(uid_t uid, char ret[static LOGIN_SIZE])
{
	int fds[2] = {-1, -1};
	pid_t pid = pipe2(fds, O_CLOEXEC | O_NONBLOCK) < 0 ? -1 : fork();

	if (pid == 0)
		_exit(login_write_name(uid, fds[1]));
	cleanup_closep(&fds[1]);
	if (pid > 0) {
		/* The pipe closes when the child exits. A child that hangs is left to init. */
		if (poll(&(struct pollfd){.fd = fds[0]}, 1, LOGIN_TIMEOUT_MS) > 0)
			(void)waitpid(pid, NULL, 0);
		else
			(void)kill(pid, SIGKILL);
	}
	login_read_name(uid, fds[0], ret);
	cleanup_closep(&fds[0]);
}
