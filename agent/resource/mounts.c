/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Finds shared file systems that a service could still write to after its network traffic has
 * been blocked (docs/design/kernel.md, K18).
 */
#include "agent/resource/mounts.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/*
 * Network and cluster file systems. Any other type is either local, or on a shared disk that a disk
 * resource protects.
 */
static const char *const shared[] = {"nfs",  "nfs4",	 "cifs",   "smb3",     "smbfs", "ceph",
				     "gfs2", "ocfs2",	 "9p",	   "virtiofs", "afs",	"glusterfs",
				     "gpfs", "orangefs", "beegfs", "lustre",   "coda",	"pvfs2"};
/* FUSE file systems that are known to be local. */
static const char *const local[] = {"fuse.lxcfs",    "fuse.portal",	"fuse.gvfsd-fuse",
				    "fuse.snapfuse", "fuse.squashfuse", "fuse.fuse-overlayfs"};

static bool is_type_in_list(const char *type, const char *const *types, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (strcmp(type, types[i]) == 0)
			return true;
	return false;
}

/*
 * Returns whether mount options such as "rw,noatime" allow writing. Pass the per-mount options
 * rather than the superblock options, because a file system can be read-only at one mount point and
 * writable at another.
 */
static bool has_rw_option(const char *options)
{
	return strcmp(options, "rw") == 0 || strncmp(options, "rw,", 3) == 0;
}

/* An unknown FUSE file system counts as shared, unless it emulates a device below /dev. */
static bool is_shared_type(const char *type, const char *where)
{
	if (strcmp(type, "fuse") == 0)
		return strncmp(where, "/dev/", 5) != 0;
	if (strncmp(type, "fuse.", 5) == 0)
		return !is_type_in_list(type, local, sizeof local / sizeof *local);
	return is_type_in_list(type, shared, sizeof shared / sizeof *shared);
}

bool mounts_line_is_shared(char *line, const char **ret_where, const char **ret_type)
{
	char *parts = strstr(line, " - "), *rest = NULL, *field = NULL;
	char *type = NULL;

	if (!parts)
		return false;
	*parts = '\0';
	type = strtok_r(parts + 3, " ", &rest);
	field = strtok_r(line, " ", &rest);
	for (int i = 0; field && i < 4; i++) /* skip ID, parent ID, device and root */
		field = strtok_r(NULL, " ", &rest);
	*ret_where = field;
	field = field ? strtok_r(NULL, " ", &rest) : NULL;
	*ret_type = type;
	return type && field && has_rw_option(field) && is_shared_type(type, *ret_where);
}

bool mounts_find_writable_shared(pid_t process, char ret[static EVENT_TEXT_SIZE])
{
	_cleanup_free_ char *line = NULL;
	const char *where, *type;
	bool found = false;
	size_t size = 0;
	char path[32];
	FILE *lines;

	(void)snprintf(path, sizeof path, "/proc/%d/mountinfo", (int)process);
	lines = fopen(path, "re");
	if (!lines) { /* unless the process has exited, assume that a shared mount is writable */
		found = errno != ENOENT && errno != EINVAL && errno != ESRCH;
		(void)snprintf(ret, EVENT_TEXT_SIZE, "has mounts that cannot be read");
		return found;
	}
	while (!found && getline(&line, &size, lines) > 0)
		found = mounts_line_is_shared(line, &where, &type);
	if (found)
		(void)snprintf(ret, EVENT_TEXT_SIZE, "can write to %.40s (%.12s)", where, type);
	(void)fclose(lines);
	return found;
}
