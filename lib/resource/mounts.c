/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Finds shared file systems that a service could still write to after its network traffic has
 * been blocked, and makes them read-only for it (docs/design/kernel.md, K18 and K24).
 */
#include "lib/resource/mounts.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/mount.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <systemd/sd-login.h>

#define REMOUNT_TIMEOUT_S 2 /* The lookup of a mount point may wait for its server. */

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

/* An error counts as "yes". */
static bool is_same_namespace(int fd, const char *path)
{
	struct stat a, b;

	return fstat(fd, &a) < 0 || stat(path, &b) < 0 || a.st_ino == b.st_ino;
}

/* Whether a process of another unit is in the namespace `mounts`. An error counts as "yes". */
static bool has_other_users(int mounts, pid_t process)
{
	_cleanup_free_ char *unit = NULL;
	const struct dirent *entry;
	struct stat ours, theirs;
	bool found = false;
	DIR *all;

	if (fstat(mounts, &ours) < 0 || sd_pid_get_unit(process, &unit) < 0)
		return true;
	all = opendir("/proc");
	if (!all)
		return true;
	while (!found && (entry = readdir(all))) {
		pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
		_cleanup_free_ char *other = NULL;
		char path[32];

		(void)snprintf(path, sizeof path, "/proc/%d/ns/mnt", (int)pid);
		found = stat(path, &theirs) == 0 && theirs.st_ino == ours.st_ino &&
			sd_pid_get_unit(pid, &other) != -ESRCH &&
			(!other || strcmp(unit, other) != 0);
	}
	(void)closedir(all);
	return found;
}

/* Runs in a child process, because it enters the namespace. */
static bool remount_in_namespace(int mounts, int root, const struct mountinfo_entry *mount)
{
	struct mount_attr attributes = {.attr_set = MOUNT_ATTR_RDONLY};
	_cleanup_close_ int fd = -1;
	char path[PATH_MAX];
	struct statx st;

	(void)alarm(REMOUNT_TIMEOUT_S);
	if (setns(mounts, CLONE_NEWNS) < 0 || fchdir(root) < 0 || chroot(".") < 0)
		return false;
	fd = open(mountinfo_unescape(mount->target, path), O_PATH | O_NOFOLLOW | O_CLOEXEC);
	/* Another file system may cover the mount point, or a user may have replaced the path. */
	return fd >= 0 && statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, 0, &st) == 0 &&
	       makedev(st.stx_dev_major, st.stx_dev_minor) == mount->device &&
	       syscall(SYS_mount_setattr, fd, "", AT_EMPTY_PATH, &attributes, sizeof attributes) ==
		       0;
}

/*
 * Returns true if the mount is now read-only in the namespace of the process, which must belong to
 * its unit alone. The kernel refuses while a file is open for writing there.
 */
static bool make_read_only(pid_t process, const struct mountinfo_entry *mount)
{
	_cleanup_close_ int mounts = -1, root = -1;
	char path[32];
	pid_t child;
	int status;

	(void)snprintf(path, sizeof path, "/proc/%d/ns/mnt", (int)process);
	mounts = open(path, O_RDONLY | O_CLOEXEC);
	(void)snprintf(path, sizeof path, "/proc/%d/root", (int)process);
	root = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (mounts < 0 || root < 0 || is_same_namespace(mounts, "/proc/1/ns/mnt") ||
	    has_other_users(mounts, process) || strcmp(mount->target, "/") == 0)
		return false;
	child = fork();
	if (child == 0)
		_exit(remount_in_namespace(mounts, root, mount) ? EXIT_SUCCESS : EXIT_FAILURE);
	return child > 0 && waitpid(child, &status, 0) == child && status == 0;
}

/* Decides by the names of the files, because inspecting them could block on their server. */
static bool writes_below(pid_t process, const struct mountinfo_entry *mount)
{
	char path[32], point[PATH_MAX], file[PATH_MAX];
	size_t n = strlen(mountinfo_unescape(mount->target, point));
	const struct dirent *entry;
	bool found = false;
	struct stat link;
	DIR *fds;

	(void)snprintf(path, sizeof path, "/proc/%d/fd", (int)process);
	fds = opendir(path);
	if (!fds)
		return false;
	while (!found && (entry = readdir(fds)))
		found = readlinkat(dirfd(fds), entry->d_name, file, sizeof file) > (ssize_t)n &&
			memcmp(file, point, n) == 0 && file[n] == '/' &&
			fstatat(dirfd(fds), entry->d_name, &link, AT_SYMLINK_NOFOLLOW) == 0 &&
			link.st_mode & S_IWUSR;
	(void)closedir(fds);
	return found;
}

static bool is_leak(pid_t process, enum share_policy policy, const struct mountinfo_entry *mount)
{
	if (!mounts_is_writable_shared(mount) || !may_access(process, mount))
		return false;
	if (policy == SHARES_WRITTEN)
		return writes_below(process, mount);
	return policy == SHARES_VISIBLE || !make_read_only(process, mount);
}

bool mounts_find_writable_shared(pid_t process, enum share_policy policy,
				 char ret[static EVENT_TEXT_SIZE])
{
	_cleanup_(mountinfo_close) struct mountinfo table = {0};
	const struct mountinfo_entry *mount;
	char path[32];

	(void)snprintf(path, sizeof path, "/proc/%d/mountinfo", (int)process);
	table = mountinfo_open(AT_FDCWD, path);
	while ((mount = mountinfo_next(&table)))
		if (is_leak(process, policy, mount)) {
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
