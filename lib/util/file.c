/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Whole-file I/O, for processes that may block on a disk, and passing of file descriptors. */
#include "lib/util/file.h"
#include "lib/util/dry_run.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

ssize_t file_read(int fd, char *data, size_t size)
{
	size_t n = 0;

	while (n < size) {
		ssize_t r = read(fd, data + n, size - n);

		if (r < 0 && errno != EINTR)
			return -errno;
		if (r == 0)
			break;
		n += r > 0 ? (size_t)r : 0;
	}
	return (ssize_t)n;
}

int file_read_all(int fd, size_t max, char **ret_text, size_t *ret_n)
{
	_cleanup_free_ char *text = malloc(max + 1);
	ssize_t n = text ? file_read(fd, text, max) : -ENOMEM;

	if (n < 0)
		return (int)n;
	text[n] = '\0';
	*ret_text = TAKE_PTR(text);
	*ret_n = (size_t)n;
	return 0;
}

/*
 * Reads a whole file and closes its descriptor. `file` is the unchecked result of open(), so -1
 * makes the function return -errno.
 */
static int read_and_close(int file, size_t max, char **ret_text, size_t *ret_n, mode_t *ret_mode)
{
	_cleanup_close_ int fd = file;
	struct stat st;

	if (fd < 0 || fstat(fd, &st) < 0)
		return -errno;
	if (ret_mode)
		*ret_mode = st.st_mode;
	return S_ISDIR(st.st_mode) ? -EISDIR : file_read_all(fd, max, ret_text, ret_n);
}

int file_load(const char *path, size_t max, char **ret_text, size_t *ret_n, mode_t *ret_mode)
{
	return read_and_close(open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK), max, ret_text, ret_n,
			      ret_mode);
}

int file_load_input(const char *path, size_t max, char **ret_text, size_t *ret_n, mode_t *ret_mode)
{
	return read_and_close(open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY), max, ret_text, ret_n,
			      ret_mode);
}

bool file_read_line(const char *path, char *ret, size_t size)
{
	_cleanup_close_ int fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t n = fd < 0 ? -1 : read(fd, ret, size - 1);

	if (n <= 0)
		return false;
	ret[n] = '\0';
	ret[strcspn(ret, "\n")] = '\0';
	return true;
}

int file_write_all(int fd, const void *data, size_t n)
{
	const char *at = data;

	while (n > 0) {
		ssize_t r = write(fd, at, n);

		if (r < 0 && errno == EINTR)
			continue;
		if (r < 0)
			return -errno;
		at += r;
		n -= (size_t)r;
	}
	return 0;
}

int file_create_memfd(const char *name, const void *data, size_t n)
{
	_cleanup_close_ int fd = memfd_create(name, MFD_CLOEXEC);
	int r;

	if (fd < 0)
		return -errno;
	r = file_write_all(fd, data, n);
	if (r < 0)
		return r;
	return lseek(fd, 0, SEEK_SET) < 0 ? -errno : TAKE_FD(fd);
}

int file_sync_parent_dir(const char *path)
{
	char dir[PATH_MAX];
	_cleanup_close_ int fd = -1;
	char *slash;

	if (snprintf(dir, sizeof dir, "%s", path) >= (int)sizeof dir)
		return -ENAMETOOLONG;
	slash = strrchr(dir, '/');
	if (slash)
		slash[slash == dir ? 1 : 0] = '\0';
	fd = open(slash ? dir : ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0 || fsync(fd) < 0)
		return -errno;
	return 0;
}

/* ---- atomic replacement ---- */

/* Attributes that the new file inherits from the old file, if there is an old file. */
struct file_attrs {
	mode_t mode;
	uid_t uid;
	gid_t gid;
};

static int write_temp_file(const char *path, const char *text, size_t n,
			   const struct file_attrs *attrs)
{
	_cleanup_close_ int fd = -1;
	int r;

	/* Remove a temporary file that an interrupted earlier write may have left. */
	(void)unlink(path);
	fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0)
		return -errno;
	r = file_write_all(fd, text, n);
	if (r >= 0 && fchown(fd, attrs->uid, attrs->gid) < 0)
		r = -errno;
	if (r >= 0 && fchmod(fd, attrs->mode) < 0)
		r = -errno;
	if (r >= 0 && fsync(fd) < 0)
		r = -errno;
	if (r < 0)
		(void)unlink(path);
	return r;
}

int file_write_atomic(const char *path, const char *text, size_t n, const char *previous)
{
	struct file_attrs attrs = {.mode = 0600, .uid = geteuid(), .gid = getegid()};
	char temp_path[PATH_MAX];
	struct stat st;
	int r;

	if (dry_run_is_active())
		return -EROFS;
	if (snprintf(temp_path, sizeof temp_path, "%s.new", path) >= (int)sizeof temp_path)
		return -ENAMETOOLONG;
	if (stat(path, &st) >= 0)
		attrs = (struct file_attrs){st.st_mode & 07777, st.st_uid, st.st_gid};
	r = write_temp_file(temp_path, text, n, &attrs);
	if (r < 0)
		return r;
	if (previous) {
		(void)unlink(previous);
		if (link(path, previous) < 0 && errno != ENOENT)
			r = -errno;
	}
	if (r >= 0 && rename(temp_path, path) < 0)
		r = -errno;
	if (r < 0) {
		(void)unlink(temp_path);
		return r;
	}
	return file_sync_parent_dir(path);
}

/* Resolves symbolic links, so that the target is replaced and not the link. */
static int resolve_replace_paths(const char *name, char path[PATH_MAX], char previous[PATH_MAX])
{
	if (!realpath(name, path)) {
		if (errno != ENOENT)
			return -errno;
		if (snprintf(path, PATH_MAX, "%s", name) >= PATH_MAX)
			return -ENAMETOOLONG;
	}
	return snprintf(previous, PATH_MAX, "%s.previous", path) >= PATH_MAX ? -ENAMETOOLONG : 0;
}

int file_replace_with_backup(const char *path, const char *text, size_t n)
{
	char real[PATH_MAX], previous[PATH_MAX];
	int r = resolve_replace_paths(path, real, previous);

	return r < 0 ? r : file_write_atomic(real, text, n, previous);
}

/* ---- descriptor passing ---- */

union control {
	struct cmsghdr header;
	char bytes[CMSG_SPACE(sizeof((struct passed_fds *)NULL)->fd)];
};

int file_send_with_fds(int socket, const void *data, size_t n, struct passed_fds fds)
{
	const size_t bytes = fds.n * sizeof *fds.fd;
	union control control = {.bytes = {0}};
	struct iovec part = {(void *)(uintptr_t)data, n};
	const struct msghdr message = {.msg_iov = &part,
				       .msg_iovlen = 1,
				       .msg_control = &control,
				       .msg_controllen = bytes ? CMSG_SPACE(bytes) : 0};

	control.header = (struct cmsghdr){
		.cmsg_len = CMSG_LEN(bytes), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
	memcpy(CMSG_DATA(&control.header), fds.fd, bytes);
	return sendmsg(socket, &message, MSG_NOSIGNAL | MSG_DONTWAIT) < 0 ? -errno : 0;
}

ssize_t file_receive_with_fds(int socket, void *data, size_t size, int flags,
			      struct passed_fds *ret)
{
	union control control;
	struct iovec part = {data, size};
	struct msghdr message = {.msg_iov = &part,
				 .msg_iovlen = 1,
				 .msg_control = &control,
				 .msg_controllen = CMSG_LEN(sizeof ret->fd)};
	ssize_t n = recvmsg(socket, &message, flags | MSG_CMSG_CLOEXEC);
	const struct cmsghdr *cmsg = n > 0 ? CMSG_FIRSTHDR(&message) : NULL;

	ret->n = 0;
	if (cmsg && cmsg->cmsg_level == SOL_SOCKET && cmsg->cmsg_type == SCM_RIGHTS) {
		size_t bytes = cmsg->cmsg_len - CMSG_LEN(0);

		/*
		 * This cannot overflow ret->fd, because the control buffer is sized for the same
		 * number of descriptors.
		 */
		ret->n = (unsigned int)(bytes / sizeof *ret->fd);
		memcpy(ret->fd, CMSG_DATA(cmsg), bytes);
	}
	return n;
}

int file_ensure_stdio_open(void)
{
	int fd;

	do {
		fd = open("/dev/null", O_RDWR);
		if (fd < 0)
			return -errno;
	} while (fd <= STDERR_FILENO);
	return close(fd) < 0 ? -errno : 0;
}
