/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reads how full the file systems of resources are (E36). */
#include "agent/helpers/worker/worker.h"

#include "lib/util/mountinfo.h"
#include "lib/util/parse.h"

#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

/* Any access to a network file system can hang, so this reads only the mount table. */
static bool is_local_file_system(const char *path)
{
	_cleanup_(mountinfo_close) struct mountinfo table =
		mountinfo_open(AT_FDCWD, MOUNTINFO_SELF);
	const struct mountinfo_entry *mount;
	char target[PATH_MAX];
	bool is_local = true; /* The path of the configuration may contain links. */

	while ((mount = mountinfo_next(&table)))
		if (strcmp(mountinfo_unescape(mount->target, target), path) == 0)
			is_local = strncmp(mount->source, "/dev/", strlen("/dev/")) == 0;
	return is_local;
}

static bool read_fill_level(const char *path, struct fill_reading *ret)
{
	_cleanup_close_ int fd = -1;
	struct statvfs fs;
	struct statx st;

	if (!is_local_file_system(path))
		return false;
	fd = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0 || statx(fd, "", AT_EMPTY_PATH, 0, &st) < 0 || fstatvfs(fd, &fs) < 0)
		return false;
	/* After an unmount, the path leads to the node's own disk. */
	if (!(st.stx_attributes & STATX_ATTR_MOUNT_ROOT))
		return false;
	if (fs.f_flag & ST_RDONLY || fs.f_blocks == 0 || fs.f_bfree > fs.f_blocks)
		return false;
	ret->available_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
	ret->size_bytes = (uint64_t)(fs.f_blocks - fs.f_bfree) * fs.f_frsize + ret->available_bytes;
	ret->inodes = fs.f_files;
	ret->free_inodes = fs.f_favail;
	return true;
}

void fill_read_all(char *request, FILE *reply)
{
	char *line;

	while ((line = strsep(&request, "\n"))) {
		const char *number = strsep(&line, " ");
		struct fill_reading reading;
		uint64_t resource;

		memset(&reading, 0, sizeof reading);
		if (!line || parse_u64(number, 0, UINT16_MAX, &resource) < 0 ||
		    !read_fill_level(line, &reading))
			continue;
		reading.resource = (uint16_t)resource;
		(void)fwrite(&reading, sizeof reading, 1, reply);
	}
}
