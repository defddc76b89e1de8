/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Addresses of Varlink sockets, and the opening and closing of listeners. */
#include "include/varlink.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>

/*
 * A listener never replaces the socket file of another running listener. On closing, it removes its
 * own socket file, unless another process has replaced that file.
 */

#define BACKLOG	       64
#define CLOSE_TIMER_NS 1000000

#ifndef SO_PASSRIGHTS
#define SO_PASSRIGHTS 83 /* The value from asm-generic/socket.h in Linux 6.16, for older headers. */
#endif

struct lock {
	int fd; /* The descriptor of the lock file, or -1 if the lock is not held. */
	char path[sizeof(((struct sockaddr_un *)NULL)->sun_path) + 8];
};

/* ---- Protection against descriptors attached by clients ---- */

static void on_close_timer_signal(int)
{
}

struct varlink_close_timer varlink_close_timer_start(bool needed)
{
	const struct sigaction action = {.sa_handler = on_close_timer_signal,
					 .sa_flags = SA_RESTART};
	const struct itimerspec again = {.it_value.tv_nsec = CLOSE_TIMER_NS,
					 .it_interval.tv_nsec = CLOSE_TIMER_NS};
	struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGURG};
	struct varlink_close_timer timer = {.armed = false};

	timer.armed = needed && sigaction(SIGURG, &action, NULL) == 0 &&
		      timer_create(CLOCK_MONOTONIC, &event, &timer.timer) == 0;
	if (timer.armed)
		(void)timer_settime(timer.timer, 0, &again, NULL);
	return timer;
}

void varlink_close_timer_stop(const struct varlink_close_timer *timer)
{
	int error = errno;

	if (timer->armed)
		(void)timer_delete(timer->timer);
	errno = error;
}

/* ---- socket files ---- */

int varlink_make_address(const char *path, struct sockaddr_un *ret)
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

int varlink_proxy_address(const char *path, struct sockaddr_un *ret)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	const char *slash = strrchr(path, '/');
	size_t n = slash ? (size_t)(slash - path) + 1 : 0;

	if (n + sizeof(VARLINK_PEER_SOCKET) > sizeof(address.sun_path))
		return -ENAMETOOLONG;
	memcpy(address.sun_path, path, n);
	memcpy(address.sun_path + n, VARLINK_PEER_SOCKET, sizeof(VARLINK_PEER_SOCKET));
	*ret = address;
	return 0;
}

int varlink_status_address(const char *path, struct sockaddr_un *ret)
{
	char full_path[sizeof ret->sun_path + 1];

	(void)snprintf(full_path, sizeof full_path, "%s" VARLINK_STATUS_SUFFIX, path);
	return varlink_make_address(full_path, ret);
}

/*
 * Takes a lock that serializes the creation of the socket file at `path`. Without the lock, two
 * daemons that start at the same time could both find a stale socket, and the slower daemon would
 * remove the other's new socket. The lock file exists only while it is locked. Its mode is 0600,
 * because any user who can open a file can lock it.
 */
static int lock_socket_path(const char *path, struct lock *ret)
{
	struct stat ours, current;
	_cleanup_close_ int fd = -1;

	(void)snprintf(ret->path, sizeof(ret->path), "%s.lock", path);
	fd = open(ret->path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0)
		return -errno;
	if (flock(fd, LOCK_EX | LOCK_NB) < 0)
		return errno == EWOULDBLOCK ? -EADDRINUSE : -errno;
	/*
	 * Check that the locked file is still the one at this path, because the previous holder may
	 * have removed it after we opened it.
	 */
	if (fstat(fd, &ours) < 0 || stat(ret->path, &current) < 0 || ours.st_ino != current.st_ino)
		return -EADDRINUSE;
	ret->fd = TAKE_FD(fd);
	return 0;
}

static void unlock_socket_path(struct lock *lock)
{
	if (lock->fd < 0)
		return;
	(void)unlink(lock->path);
	(void)close(lock->fd);
}

/* Removes the socket file of a process that has died. */
static int remove_stale_socket(const struct sockaddr_un *address)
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
	/*
	 * Any result other than ECONNREFUSED, such as a full backlog, means that a process is
	 * listening.
	 */
	if (connect(fd, (const struct sockaddr *)address, sizeof(*address)) >= 0 ||
	    errno != ECONNREFUSED)
		return -EADDRINUSE;
	return unlink(address->sun_path) < 0 ? -errno : 0;
}

int varlink_listener_open(struct varlink_listener *listener, const char *path)
{
	_cleanup_close_ int fd = -1;
	_cleanup_(unlock_socket_path) struct lock lock = {.fd = -1};
	struct sockaddr_un address;
	struct stat st;
	int r;

	r = varlink_make_address(path, &address);
	if (r < 0)
		return r;
	r = lock_socket_path(path, &lock);
	if (r < 0)
		return r;
	r = remove_stale_socket(&address);
	if (r < 0)
		return r;
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0)
		return -errno;
	(void)setsockopt(fd, SOL_SOCKET, SO_PASSRIGHTS, &(int){0}, sizeof(int));
	if (bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
		return -errno;
	/* Any user may connect; access is decided by peer credentials. */
	if (chmod(path, 0666) < 0 || lstat(path, &st) < 0 || listen(fd, BACKLOG) < 0) {
		r = -errno;
		(void)unlink(path);
		return r;
	}
	*listener = (struct varlink_listener){
		.fd = TAKE_FD(fd), .address = address, .dev = st.st_dev, .ino = st.st_ino};
	return 0;
}

void varlink_listener_close(struct varlink_listener *listener)
{
	_varlink_close_timer_ struct varlink_close_timer timer =
		varlink_close_timer_start(listener->fd >= 0);
	struct stat st;

	if (listener->fd < 0)
		return;
	if (lstat(listener->address.sun_path, &st) >= 0 && st.st_dev == listener->dev &&
	    st.st_ino == listener->ino)
		(void)unlink(listener->address.sun_path);
	cleanup_closep(&listener->fd);
	listener->fd = -1;
}
