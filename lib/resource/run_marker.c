/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Run markers: files that tell a restarted daemon which resources may be running on this node. */
#include "lib/resource/run_marker.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

int run_marker_open_dir(const char *run_directory)
{
	_cleanup_close_ int run = -1;
	int fd;

	run = open(run_directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (run < 0)
		return -errno;
	if (mkdirat(run, RUN_MARKER_DIRECTORY, 0700) < 0 && errno != EEXIST)
		return -errno;
	fd = openat(run, RUN_MARKER_DIRECTORY, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	return fd < 0 ? -errno : fd;
}

int run_marker_create(int fd, const char *resource)
{
	int mark =
		openat(fd, resource, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);

	if (mark < 0)
		return -errno;
	(void)close(mark); /* nothing was written, so an error from close() does not matter */
	return 0;
}

int run_marker_set_processes(int fd, const char *resource)
{
	_cleanup_close_ int mark = openat(fd, resource, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);

	return mark < 0 || write(mark, "p", 1) < 0 ? -errno : 0;
}

bool run_marker_has_processes(int fd, const char *resource)
{
	struct stat st;

	return fstatat(fd, resource, &st, AT_SYMLINK_NOFOLLOW) == 0 && st.st_size > 0;
}

int run_marker_remove(int fd, const char *resource)
{
	if (unlinkat(fd, resource, 0) < 0 && errno != ENOENT)
		return -errno;
	return 0;
}

bool run_marker_exists(int fd, const char *resource)
{
	/* If the lookup fails, assume that the marker exists, which is safe. */
	return faccessat(fd, resource, F_OK, AT_SYMLINK_NOFOLLOW) == 0 || errno != ENOENT;
}

int run_marker_for_each(int fd, int (*visit)(const char *resource, void *userdata), void *userdata)
{
	int copy = openat(fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC), r = 0;
	DIR *directory = copy < 0 ? NULL : fdopendir(copy);
	const struct dirent *entry;

	if (!directory) {
		r = -errno;
		cleanup_closep(&copy);
		return r;
	}
	while (r == 0 && (entry = readdir(directory)))
		if (entry->d_name[0] != '.' && entry->d_name[0] != '@')
			r = visit(entry->d_name, userdata);
	(void)closedir(directory);
	return r;
}

/*
 * Size of the name of the state file of a clone instance. The file is named "@NAME", which cannot
 * collide with a resource name.
 */
#define INSTANCE_SIZE (1 + 256)

static void format_instance_file_name(const char *resource, char ret[static INSTANCE_SIZE])
{
	(void)snprintf(ret, INSTANCE_SIZE, "@%s", resource);
}

int run_marker_save_instance(int fd, const char *resource, uint8_t mark)
{
	char name[INSTANCE_SIZE];
	_cleanup_close_ int file = -1;

	format_instance_file_name(resource, name);
	if (!mark)
		return run_marker_remove(fd, name);
	file = openat(fd, name, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	return file < 0 || pwrite(file, &mark, 1, 0) < 0 ? -errno : 0;
}

uint8_t run_marker_load_instance(int fd, const char *resource)
{
	char name[INSTANCE_SIZE];
	_cleanup_close_ int file = -1;
	uint8_t mark = UINT8_MAX; /* an unreadable file must not be taken to mean "stopped" */

	format_instance_file_name(resource, name);
	file = openat(fd, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
	if (file < 0 && errno == ENOENT)
		return 0;
	return file >= 0 && read(file, &mark, 1) == 1 ? mark : UINT8_MAX;
}

#define FROZEN_PREFIX ".frozen-"

int run_marker_set_frozen(int fd, const char *resource, bool frozen)
{
	char name[sizeof FROZEN_PREFIX + INSTANCE_SIZE];

	(void)snprintf(name, sizeof name, FROZEN_PREFIX "%s", resource);
	return frozen ? run_marker_create(fd, name) : run_marker_remove(fd, name);
}

bool run_marker_is_frozen(int fd, const char *resource)
{
	char name[sizeof FROZEN_PREFIX + INSTANCE_SIZE];

	(void)snprintf(name, sizeof name, FROZEN_PREFIX "%s", resource);
	return run_marker_exists(fd, name);
}
