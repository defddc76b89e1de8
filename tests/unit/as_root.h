/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_AS_ROOT_H
#define HF_TESTS_AS_ROOT_H

/*
 * The product trusts files that root owns and socket peers that run as root. In a program that
 * includes this header, the files and sockets of the user who started the program are reported as
 * root's, so the product's checks run unchanged without privileges. The functions below replace
 * those of the C library at link time. They change nothing if full root starts the program.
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
 * Returns 0 for the user who started the program, and otherwise `uid`. In a user namespace it also
 * returns 0 for the host's root, which owns /usr and has no user ID there.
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
 * Reports the root of a user namespace with a single user ID as the ordinary user that it really
 * is. The node proxy changes to the user "nobody" if getuid() is 0, which is impossible in such a
 * namespace.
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
