/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_AS_ROOT_H
#define HF_TESTS_AS_ROOT_H

/*
 * The product trusts files that root owns and socket peers that run as root. In a program that
 * includes this header, the files and sockets of the user who started the program are reported as
 * root's, so the product's checks run unchanged without privileges. The functions below replace
 * those of the C library at link time. They have no effect if the program runs as the host's real
 * root user.
 */

#include <fcntl.h>
#include <stdbool.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define UNMAPPED_UID 65534

static bool in_single_user_namespace(void)
{
	char mode[4] = "";
	int fd = open("/proc/self/setgroups", O_RDONLY | O_CLOEXEC);

	if (fd >= 0) {
		(void)!read(fd, mode, sizeof mode);
		(void)close(fd);
	}
	return memcmp(mode, "deny", sizeof mode) == 0;
}

/*
 * Maps the user who started the program to user ID 0, and returns other IDs unchanged. In a user
 * namespace, the host's root is also mapped to 0, because it owns /usr but has no user ID in the
 * namespace.
 */
static uid_t map_uid_to_root(uid_t uid)
{
	if (uid == getauxval(AT_EUID) || (uid == UNMAPPED_UID && in_single_user_namespace()))
		return 0;
	return uid;
}

/*
 * The following replacements can be left out with AS_ROOT_SOCKETS_ONLY, for programs whose code
 * compares the owner of a file with geteuid().
 */
#ifndef AS_ROOT_SOCKETS_ONLY
static int stat_as_root(int directory, const char *path, struct stat *st, int flags)
{
	int r = fstatat(directory, path, st, flags);

	if (r == 0)
		st->st_uid = map_uid_to_root(st->st_uid);
	return r;
}

int stat(const char *path, struct stat *st)
{
	return stat_as_root(AT_FDCWD, path, st, 0);
}

int fstat(int fd, struct stat *st)
{
	return stat_as_root(fd, "", st, AT_EMPTY_PATH);
}
#endif

/*
 * Returns an unprivileged user ID if the program runs as root of a user namespace that maps only
 * one user. If getuid() returned 0, the node proxy would try to switch to the user "nobody", who
 * does not exist in such a namespace.
 */
uid_t getuid(void)
{
	return in_single_user_namespace() ? UNMAPPED_UID : (uid_t)getauxval(AT_UID);
}

int getsockopt(int fd, int level, int name, void *value, socklen_t *size)
{
	int r = (int)syscall(SYS_getsockopt, fd, level, name, value, size);
	struct ucred *peer = value;

	if (r == 0 && level == SOL_SOCKET && name == SO_PEERCRED)
		peer->uid = map_uid_to_root(peer->uid);
	return r;
}

#endif
