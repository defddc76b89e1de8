/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The usermode helper that the kernel runs for DRBD (U9). */
#include "disk/volume/drbd_helper.h"

#include "lib/util/cleanup.h"
#include "lib/util/parse.h"
#include "lib/util/program.h"
#include "disk/volume/drbd_events.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>

#define PARAMETER      "/sys/module/drbd/parameters/usermode_helper"
#define PARAMETER_SIZE 80 /* the kernel's limit on the length of the helper's path */
#define PROGRAM	       "holdfast-drbd"
#define MINOR	       "minor-"

/* Exit statuses of fence-peer. */
#define PEER_IS_OUTDATED 4
/* DRBD treats this as a broken helper: I/O stays suspended, and promotion fails */
#define PEER_UNKNOWN 1

/* ---- called by holdfast-volume ---- */

int drbd_helper_install(const char *directory)
{
	char program[PATH_MAX], link[PATH_MAX], now[PARAMETER_SIZE + 1] = "";
	_cleanup_close_ int fd = -1;
	int r = program_find_executable(PROGRAM, program);
	ssize_t n;

	if (r < 0)
		return r;
	if (snprintf(link, sizeof link, "%s/helper", directory) >= PARAMETER_SIZE)
		return -ENAMETOOLONG;
	fd = open(PARAMETER, O_RDWR | O_CLOEXEC);
	n = fd < 0 ? -1 : read(fd, now, sizeof now - 1);
	if (n < 0)
		return -errno;
	now[strcspn(now, "\n")] = '\0';
	if (strcmp(now, link) == 0 && access(link, X_OK) == 0)
		return 0;
	(void)unlink(link); /* replace the link, because an update may have moved the program */
	if (symlink(program, link) < 0 || pwrite(fd, link, strlen(link), 0) < 0)
		return -errno;
	return 1;
}

int drbd_helper_lock_standalone(const char *directory, const char *id)
{
	char path[PATH_MAX];
	_cleanup_close_ int fd = -1;

	(void)snprintf(path, sizeof path, "%s/%s.alone", directory, id);
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) < 0)
		return -errno;
	return TAKE_FD(fd);
}

/* ---- handling the kernel's requests ---- */

/* Returns the ID of the volume with this minor number, or 0 if it is not ours. */
static uint32_t find_volume_by_minor(const char *directory, const char *object, bool *ret_site)
{
	char pattern[PATH_MAX];
	uint64_t minor, id = 0;
	glob_t found;

	if (strncmp(object, MINOR, strlen(MINOR)) != 0 ||
	    parse_u64(object + strlen(MINOR), VOLUME_MINOR_BASE,
		      VOLUME_MINOR_BASE + 2 * VOLUME_PORTS - 1, &minor) < 0)
		return 0;
	*ret_site = minor >= VOLUME_MINOR_BASE + VOLUME_PORTS;
	(void)snprintf(pattern, sizeof pattern, "%s/*.volume", directory);
	if (glob(pattern, 0, NULL, &found) != 0)
		return 0;
	for (size_t i = 0; i < found.gl_pathc; i++) {
		char *name = strrchr(found.gl_pathv[i], '/') + 1;

		name[strcspn(name, ".")] = '\0';
		if (parse_u64(name, 1, UINT32_MAX, &id) >= 0 &&
		    id % VOLUME_PORTS == (minor - VOLUME_MINOR_BASE) % VOLUME_PORTS)
			break;
		id = 0;
	}
	globfree(&found);
	return (uint32_t)id;
}

/*
 * Returns whether another process holds the lock of drbd_helper_lock_standalone(). The lock is held
 * only while that process promotes the replica without its peer.
 */
static bool is_standalone_lock_held(const char *directory, uint32_t id)
{
	char path[PATH_MAX];
	_cleanup_close_ int fd = -1;

	(void)snprintf(path, sizeof path, "%s/%u.alone", directory, id);
	fd = open(path, O_RDWR | O_CLOEXEC);
	return fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) < 0 && errno == EWOULDBLOCK;
}

int drbd_helper_handle_request(const char *directory, const char *request, const char *object,
			       uint32_t *ret_id, bool *ret_site)
{
	*ret_site = false;
	*ret_id = drbd_parse_resource_name(object, ret_site);
	if (!*ret_id)
		*ret_id = find_volume_by_minor(directory, object, ret_site);
	if (!*ret_id)
		return -ENOENT;
	if (strcmp(request, "fence-peer") != 0)
		return 0;
	return !*ret_site && is_standalone_lock_held(directory, *ret_id) ? PEER_IS_OUTDATED
									 : PEER_UNKNOWN;
}
