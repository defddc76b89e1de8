/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Determines how long I/O to a disk blocks after the disk has disappeared. */
#include "lib/resource/inspect/disk_timeout.h"

#include "lib/util/cleanup.h"
#include "lib/util/file.h"
#include "lib/util/parse.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

/* maximum number of stacked devices; enough for LVM on encryption on multipath */
#define DEPTH_MAX  8
#define SCSI_TRIES 6 /* Linux gives up on a SCSI command after this many timeouts */
#define PATH_SIZE  (PATH_MAX + 64)

/*
 * Reads a number of seconds from a file, where "off" means no limit. Returns false if there is no
 * valid value.
 */
static bool read_timeout_file(const char *path, uint64_t *ret_s)
{
	char text[32];

	if (!file_read_line(path, text, sizeof text))
		return false;
	if (strcmp(text, "off") != 0)
		return parse_u64(text, 0, UINT32_MAX, ret_s) >= 0;
	*ret_s = DISK_TIMEOUT_INFINITE;
	return true;
}

static void record_longest_timeout(struct disk_io_timeout *ret, const char *path,
				   unsigned int tries)
{
	uint64_t s;

	if (!read_timeout_file(path, &s))
		return;
	if (s != DISK_TIMEOUT_INFINITE)
		s *= tries;
	if (s <= ret->longest_s)
		return;
	ret->longest_s = s;
	ret->tries = tries;
	(void)snprintf(ret->setting, sizeof ret->setting, "%s", path);
}

/*
 * Takes the session recovery timeout of an iSCSI disk into account, because I/O also blocks during
 * session recovery. The session name is taken from the device's sysfs path.
 */
static void scan_iscsi_timeout(const char *sys, const char *disk, struct disk_io_timeout *ret)
{
	char link[PATH_SIZE], device[PATH_MAX], path[PATH_SIZE];
	const char *session;

	(void)snprintf(link, sizeof link, "%s/device", disk);
	session = realpath(link, device) ? strstr(device, "/session") : NULL;
	if (!session)
		return;
	(void)snprintf(path, sizeof path, "%s/class/iscsi_session/%.*s/recovery_tmo", sys,
		       (int)strcspn(session + 1, "/"), session + 1);
	record_longest_timeout(ret, path, 1);
}

static void scan_device_timeouts(const char *sys, const char *name, unsigned int depth,
				 struct disk_io_timeout *ret)
{
	char path[PATH_SIZE], disk[PATH_MAX];
	const struct dirent *entry;
	DIR *parts;

	(void)snprintf(path, sizeof path, "%s/class/block/%s", sys, name);
	if (depth > DEPTH_MAX || !realpath(path, disk))
		return;
	(void)snprintf(path, sizeof path, "%s/partition", disk);
	if (access(path, F_OK) == 0)
		*strrchr(disk, '/') = '\0';
	(void)snprintf(path, sizeof path, "%s/device/timeout", disk);
	record_longest_timeout(ret, path, SCSI_TRIES);
	scan_iscsi_timeout(sys, disk, ret);
	(void)snprintf(path, sizeof path, "%s/slaves", disk);
	parts = opendir(path);
	while (parts && (entry = readdir(parts)))
		if (entry->d_name[0] != '.')
			scan_device_timeouts(sys, entry->d_name, depth + 1, ret);
	if (parts)
		(void)closedir(parts);
}

void disk_find_io_timeout(const char *sys, const char *name, struct disk_io_timeout *ret)
{
	*ret = (struct disk_io_timeout){.longest_s = 0};
	scan_device_timeouts(sys, name, 0, ret);
}
