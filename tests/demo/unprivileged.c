// SPDX-License-Identifier: GPL-3.0-or-later
/*
 * Preloaded into holdfastd when an ordinary user runs the demo without a user namespace. holdfastd
 * refuses files that do not belong to root, so this library makes the user appear as root and the
 * user's files as owned by root.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static int stat_as_root(int directory, const char *path, struct stat *st, int flags)
{
	int r = fstatat(directory, path, st, flags);

	if (r == 0 && st->st_uid == getuid())
		st->st_uid = 0;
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

uid_t geteuid(void)
{
	return 0;
}

/*
 * Maps root back to the real user. When holdfastd replaces a file, it gives the new file the owner
 * that stat() reported for the original.
 */
int fchown(int fd, uid_t uid, gid_t gid)
{
	return fchownat(fd, "", uid == 0 ? getuid() : uid, gid, AT_EMPTY_PATH);
}

/*
 * Reports the user as root in the credentials of a socket's peer, because only root may change the
 * configuration or relay a command from another node.
 */
int getsockopt(int fd, int level, int name, void *value, socklen_t *length)
{
	int r = (int)syscall(SYS_getsockopt, fd, level, name, value, length);
	struct ucred *peer = value;

	if (r == 0 && level == SOL_SOCKET && name == SO_PEERCRED && peer->uid == getuid())
		peer->uid = 0;
	return r;
}

/*
 * Preloads this library into executed programs too. holdfastd clears the environment of
 * holdfast-channel, which also checks the user IDs of its clients.
 */
int execve(const char *path, char *const argv[], char *const env[])
{
	const char *library = getenv("LD_PRELOAD");
	char preload[512];

	if (!library || !strstr(path, "/holdfast-channel"))
		return (int)syscall(SYS_execve, path, argv, env);
	(void)snprintf(preload, sizeof preload, "LD_PRELOAD=%s", library);
	return (int)syscall(SYS_execve, path, argv, (char *[]){preload, NULL});
}

/*
 * Replaces packet sockets, which need CAP_NET_RAW, with AF_INET sockets. holdfastd opens them even
 * if it has no floating IP.
 */
int socket(int domain, int type, int protocol)
{
	return (int)syscall(SYS_socket, domain == AF_PACKET ? AF_INET : domain, type, protocol);
}

/* Ignores SO_PRIORITY, because the highest packet priority needs a capability. */
int setsockopt(int fd, int level, int name, const void *value, socklen_t length)
{
	if (level == SOL_SOCKET && name == SO_PRIORITY)
		return 0;
	return (int)syscall(SYS_setsockopt, fd, level, name, value, length);
}
