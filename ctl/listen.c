/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "include/ctl.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>

/* Socket files: created beside nobody else, removed only if they are still ours. */

#define BACKLOG	 64
#define HURRY_NS 1000000

#ifndef SO_PASSRIGHTS
#define SO_PASSRIGHTS 83 /* asm-generic/socket.h of Linux 6.16 */
#endif

struct lock {
	int fd; /* -1: not held */
	char path[sizeof(((struct sockaddr_un *)NULL)->sun_path) + 8];
};

/* ---- descriptors that clients attach ---- */

static void on_hurry(int)
{
}

struct ctl_hurry ctl_hurry_begin(bool needed)
{
	const struct sigaction action = {.sa_handler = on_hurry, .sa_flags = SA_RESTART};
	const struct itimerspec again = {.it_value.tv_nsec = HURRY_NS,
					 .it_interval.tv_nsec = HURRY_NS};
	struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGURG};
	struct ctl_hurry hurry = {.on = false};

	hurry.on = needed && sigaction(SIGURG, &action, NULL) == 0 &&
		   timer_create(CLOCK_MONOTONIC, &event, &hurry.timer) == 0;
	if (hurry.on)
		(void)timer_settime(hurry.timer, 0, &again, NULL);
	return hurry;
}

void ctl_hurry_end(const struct ctl_hurry *hurry)
{
	int error = errno;

	if (hurry->on)
		(void)timer_delete(hurry->timer);
	errno = error;
}

/* ---- socket files ---- */

int ctl_address(const char *path, struct sockaddr_un *ret)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	size_t n = strlen(path);

	if (n == 0)
		return -EINVAL;
	if (n >= sizeof(address.sun_path))
		return -ENAMETOOLONG;
	memcpy(address.sun_path, path, n + 1);
	*ret = address;
	return 0;
}

int ctl_peer_path(const char *path, struct sockaddr_un *ret)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	const char *slash = strrchr(path, '/');
	size_t n = slash ? (size_t)(slash - path) + 1 : 0;

	if (n + sizeof(CTL_PEER_SOCKET) > sizeof(address.sun_path))
		return -ENAMETOOLONG;
	memcpy(address.sun_path, path, n);
	memcpy(address.sun_path + n, CTL_PEER_SOCKET, sizeof(CTL_PEER_SOCKET));
	*ret = address;
	return 0;
}

int ctl_shortcut_path(const char *path, struct sockaddr_un *ret)
{
	char whole[sizeof ret->sun_path + 1];

	(void)snprintf(whole, sizeof whole, "%s" CTL_SHORTCUT, path);
	return ctl_address(whole, ret);
}

/*
 * Against a second agent that starts in the same moment: both could find a dead socket file, and
 * the slower one would remove the other's new one. The file is one that others cannot open, since
 * who can open a file can lock it; it is there only while it is locked.
 */
static int lock_path(const char *path, struct lock *ret)
{
	struct stat ours, there;
	_cleanup_close_ int fd = -1;

	(void)snprintf(ret->path, sizeof(ret->path), "%s.lock", path);
	fd = open(ret->path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0)
		return -errno;
	if (flock(fd, LOCK_EX | LOCK_NB) < 0)
		return errno == EWOULDBLOCK ? -EADDRINUSE : -errno;
	/* Who had it before may have removed it meanwhile. */
	if (fstat(fd, &ours) < 0 || stat(ret->path, &there) < 0 || ours.st_ino != there.st_ino)
		return -EADDRINUSE;
	ret->fd = TAKE_FD(fd);
	return 0;
}

static void unlock(struct lock *lock)
{
	if (lock->fd < 0)
		return;
	(void)unlink(lock->path);
	(void)close(lock->fd);
}

/* Removes the socket file of a process that has died. */
static int remove_dead(const struct sockaddr_un *address)
{
	_cleanup_close_ int fd = -1;
	struct stat st;

	if (lstat(address->sun_path, &st) < 0)
		return errno == ENOENT ? 0 : -errno;
	if (!S_ISSOCK(st.st_mode))
		return -ENOTSOCK;
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0)
		return -errno;
	/* Anything but a clear refusal (a full queue, say) means that somebody is there. */
	if (connect(fd, (const struct sockaddr *)address, sizeof(*address)) >= 0 ||
	    errno != ECONNREFUSED)
		return -EADDRINUSE;
	return unlink(address->sun_path) < 0 ? -errno : 0;
}

int ctl_listener_open(struct ctl_listener *listener, const char *path)
{
	_cleanup_close_ int fd = -1;
	_cleanup_(unlock) struct lock lock = {.fd = -1};
	struct sockaddr_un address;
	struct stat st;
	int r;

	r = ctl_address(path, &address);
	if (r < 0)
		return r;
	r = lock_path(path, &lock);
	if (r < 0)
		return r;
	r = remove_dead(&address);
	if (r < 0)
		return r;
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0)
		return -errno;
	(void)setsockopt(fd, SOL_SOCKET, SO_PASSRIGHTS, &(int){0}, sizeof(int));
	if (bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
		return -errno;
	/* Everybody may knock: who may do what is decided by the peer's credentials. */
	if (chmod(path, 0666) < 0 || lstat(path, &st) < 0 || listen(fd, BACKLOG) < 0) {
		r = -errno;
		(void)unlink(path);
		return r;
	}
	*listener = (struct ctl_listener){
		.fd = TAKE_FD(fd), .address = address, .dev = st.st_dev, .ino = st.st_ino};
	return 0;
}

void ctl_listener_close(struct ctl_listener *listener)
{
	_ctl_hurry_ struct ctl_hurry hurry = ctl_hurry_begin(listener->fd >= 0);
	struct stat st;

	if (listener->fd < 0)
		return;
	if (lstat(listener->address.sun_path, &st) >= 0 && st.st_dev == listener->dev &&
	    st.st_ino == listener->ino)
		(void)unlink(listener->address.sun_path);
	cleanup_closep(&listener->fd);
	listener->fd = -1;
}
