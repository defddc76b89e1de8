/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/proc/hidden_files.h"

#include "lib/util/cleanup.h"
#include "lib/util/file.h"
#include "lib/util/pidfd.h"

#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <linux/openat2.h>
#include <linux/sockios.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/xattr.h>

#define PATH_SIZE 64
/* From <linux/un.h>, which conflicts with the C library's headers. */
#define SIOCUNIXFILE (SIOCPROTOPRIVATE + 0)

static bool is_unix_socket(pid_t pid, int fd)
{
	char path[PATH_SIZE], target[sizeof "socket:"] = "", protocol[32] = "";

	(void)snprintf(path, sizeof path, "/proc/%d/fd/%d", (int)pid, fd);
	/* The attributes of any other file could be on a file system that hangs. */
	if (readlink(path, target, sizeof target - 1) < 0 || strcmp(target, "socket:") != 0)
		return false;
	return getxattr(path, "system.sockprotoname", protocol, sizeof protocol - 1) > 0 &&
	       strncmp(protocol, "UNIX", strlen("UNIX")) == 0;
}

/*
 * The socket itself is asked, because its address may be relative, removed or in a chroot, and
 * because sock_diag(7) lists only one network namespace.
 */
int proc_open_socket_file(pid_t pid, int fd)
{
	_cleanup_close_ int pidfd = -1, socket = -1;

	if (!is_unix_socket(pid, fd))
		return -1;
	pidfd = pidfd_open(pid, 0);
	if (pidfd < 0)
		return -1;
	socket = (int)syscall(SYS_pidfd_getfd, pidfd, fd, 0);
	/* The process may have replaced it, and this ioctl has other meanings elsewhere. */
	if (socket < 0 || !is_unix_socket(getpid(), socket))
		return -1;
	return ioctl(socket, SIOCUNIXFILE);
}

static int open_in_proc(pid_t tid, const char *name, int flags)
{
	char path[PATH_SIZE];

	(void)snprintf(path, sizeof path, "/proc/%d/%s", (int)tid, name);
	return open(path, flags | O_CLOEXEC);
}

/* Reads the arguments of the call with which the thread is opening a file, if it does so. */
static bool read_open_call(pid_t tid, int *ret_directory, char ret_path[static PATH_MAX])
{
	_cleanup_close_ int memory = -1;
	char path[PATH_SIZE], call[200], *rest;
	unsigned long long address;
	long number;
	ssize_t n;

	(void)snprintf(path, sizeof path, "/proc/%d/syscall", (int)tid);
	if (!file_read_line(path, call, sizeof call))
		return false;
	number = strtol(call, &rest, 10);
	if (number != SYS_openat && number != SYS_openat2)
		return false;
	*ret_directory = (int)strtoull(rest, &rest, 16);
	address = strtoull(rest, NULL, 16);
	memory = open_in_proc(tid, "mem", O_RDONLY);
	if (memory < 0)
		return false;
	n = pread(memory, ret_path, PATH_MAX, (off_t)address);
	return n > 0 && memchr(ret_path, '\0', (size_t)n);
}

/* The process chooses the path, so only the kernel's cache is searched, which cannot hang. */
static int open_cached(int start, const char *path)
{
	struct open_how how = {.flags = O_PATH | O_CLOEXEC, .resolve = RESOLVE_CACHED};

	if (*path == '/')
		how.resolve |= RESOLVE_IN_ROOT;
	return (int)syscall(SYS_openat2, start, path, &how, sizeof how);
}

int proc_open_awaited_file(pid_t tid)
{
	_cleanup_close_ int start = -1;
	char path[PATH_MAX], name[PATH_SIZE / 2] = "cwd";
	int directory, fd;

	if (!read_open_call(tid, &directory, path))
		return -1;
	if (*path == '/')
		(void)snprintf(name, sizeof name, "root");
	else if (directory != AT_FDCWD)
		(void)snprintf(name, sizeof name, "fd/%d", directory);
	start = open_in_proc(tid, name, O_PATH);
	if (start < 0)
		return -1;
	fd = open_cached(start, path);
	if (fd >= 0)
		return fd;
	return open_cached(start, dirname(path));
}
