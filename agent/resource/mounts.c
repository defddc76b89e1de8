/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Finds shared file systems that a service could still write to after its network traffic has
 * been blocked (docs/design/kernel.md, K18).
 */
#include "agent/resource/mounts.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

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

/* An unknown FUSE file system counts as shared, unless it emulates a device below /dev. */
static bool is_shared_type(const char *type, const char *where)
{
	if (strcmp(type, "fuse") == 0)
		return strncmp(where, "/dev/", 5) != 0;
	if (strncmp(type, "fuse.", 5) == 0)
		return !is_type_in_list(type, local, sizeof local / sizeof *local);
	return is_type_in_list(type, shared, sizeof shared / sizeof *shared);
}

bool mounts_is_writable_shared(const struct mountinfo_entry *mount)
{
	return mount->writable && is_shared_type(mount->type, mount->target);
}

/* The kernel keeps even root out of another user's private FUSE mount. */
static bool may_access(pid_t process, const struct mountinfo_entry *mount)
{
	char path[32];
	struct stat st;

	(void)snprintf(path, sizeof path, "/proc/%d", (int)process);
	return !mount->private_to || (stat(path, &st) == 0 && st.st_uid == mount->private_to);
}

bool mounts_find_writable_shared(pid_t process, char ret[static EVENT_TEXT_SIZE])
{
	_cleanup_(mountinfo_close) struct mountinfo table = {0};
	const struct mountinfo_entry *mount;
	char path[32];

	(void)snprintf(path, sizeof path, "/proc/%d/mountinfo", (int)process);
	table = mountinfo_open(AT_FDCWD, path);
	while ((mount = mountinfo_next(&table)))
		if (mounts_is_writable_shared(mount) && may_access(process, mount)) {
			(void)snprintf(ret, EVENT_TEXT_SIZE, "can write to %.40s (%.12s)",
				       mount->target, mount->type);
			return true;
		}
	if (!table.error)
		return false;
	/* Unless the process has exited, assume that a shared mount is writable. */
	(void)snprintf(ret, EVENT_TEXT_SIZE, "has mounts that cannot be read");
	return table.error != -ENOENT && table.error != -EINVAL && table.error != -ESRCH;
}
