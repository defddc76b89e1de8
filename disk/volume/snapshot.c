/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Mounts a snapshot for reading, and rolls a volume back to a snapshot (U14a). */
#include "disk/volume/volume.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define CHUNK_SIZE (4 << 20)
/*
 * Number of bytes that a rollback compares at a time. Unchanged pieces are not written, so they use
 * no space in the thin pool.
 */
#define UNIT  (64 << 10)
#define ALIGN 4096

/* ---- mounting ---- */

/* Returns whether `path` is an empty directory. A mount would hide any contents. */
static bool is_empty_directory(const char *path)
{
	DIR *directory = opendir(path);
	const struct dirent *entry;
	int n = 0;

	if (!directory)
		return false;
	while ((entry = readdir(directory)))
		n += strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
	(void)closedir(directory);
	return n == 0;
}

/*
 * Returns whether the device holds XFS. Its snapshots need the mount option "nouuid", because XFS
 * refuses to mount a file system whose UUID is already mounted.
 */
static bool is_xfs(const char *device)
{
	_cleanup_close_ int fd = open(device, O_RDONLY | O_CLOEXEC);
	char magic[4];

	return fd >= 0 && pread(fd, magic, sizeof magic, 0) == sizeof magic &&
	       memcmp(magic, "XFSB", sizeof magic) == 0;
}

bool snapshot_mount_readonly(struct volume_op *op, const char *name)
{
	char device[LVM_PATH];
	uint64_t bytes;

	if (!op->path || op->path[0] != '/' || !is_empty_directory(op->path))
		return volume_op_fail(op, "%.80s is not an empty directory on this node",
				      op->path ?: "?");
	return lvm_get_snapshot_size(op, name, &bytes) && lvm_activate_snapshot(op, name, device) &&
	       RUN_TOOL(op, "cannot mount the snapshot", "mount", "-o",
			is_xfs(device) ? "ro,nosuid,nodev,nouuid" : "ro,nosuid,nodev", device,
			op->path);
}

/* ---- rolling back ---- */

/* Reads all `n` bytes. Returns 0 or -errno. */
static int read_chunk(int fd, char *data, size_t n, uint64_t at)
{
	for (size_t done = 0; done < n;) {
		ssize_t r = pread(fd, data + done, n - done, (off_t)(at + done));

		if (r < 0 && errno == EINTR)
			continue;
		if (r <= 0)
			return r < 0 ? -errno : -EIO;
		done += (size_t)r;
	}
	return 0;
}

static int write_changed_blocks(int fd, const char *old, const char *current, size_t n, uint64_t at)
{
	for (size_t i = 0; i < n; i += UNIT) {
		size_t size = n - i < UNIT ? n - i : UNIT;
		ssize_t r;

		if (memcmp(old + i, current + i, size) == 0)
			continue;
		r = pwrite(fd, old + i, size, (off_t)(at + i));
		if (r != (ssize_t)size)
			return r < 0 ? -errno : -EIO;
	}
	return 0;
}

static int copy_changed_blocks(int from, int to, uint64_t bytes)
{
	_cleanup_free_ char *old = aligned_alloc(ALIGN, CHUNK_SIZE),
			    *current = aligned_alloc(ALIGN, CHUNK_SIZE);
	int r = old && current ? 0 : -ENOMEM;

	for (uint64_t at = 0; r >= 0 && at < bytes; at += CHUNK_SIZE) {
		size_t n = bytes - at < CHUNK_SIZE ? (size_t)(bytes - at) : CHUNK_SIZE;

		r = read_chunk(from, old, n, at);
		if (r >= 0)
			r = read_chunk(to, current, n, at);
		if (r >= 0)
			r = write_changed_blocks(to, old, current, n, at);
	}
	return r >= 0 && fsync(to) < 0 ? -errno : r;
}

/* O_DIRECT keeps the copy from evicting the service's data from the page cache. */
static bool write_snapshot_to_volume(struct volume_op *op, const char *from, uint64_t bytes)
{
	_cleanup_close_ int in = volume_open_direct(from, O_RDONLY), out = -1;
	char to[DM_PATH_SIZE];
	int r;

	dm_device_path(op->v, to);
	out = volume_open_direct(to, O_RDWR);
	r = in < 0 || out < 0 ? -errno : copy_changed_blocks(in, out, bytes);
	return r >= 0 ||
	       volume_op_fail(op, "cannot write the data of the snapshot: %s", strerror(-r));
}

/*
 * Rolls the volume back to the snapshot `name`. The data are written through DRBD, so that the
 * other replica receives them like any other write. A second attempt skips the blocks that are
 * already written. At the end, this function creates the link to the volume's device, because the
 * cluster starts the services as soon as the configuration shows the rollback as done.
 */
bool snapshot_roll_back_volume(struct volume_op *op, const char *name)
{
	_cleanup_close_ int lock = site_lock_for_restore(op);
	char from[LVM_PATH];
	uint64_t bytes;
	struct drbd_state d;

	if (lock < 0 || !drbd_query_state_fast(op, &d))
		return false;
	if (d.promoted && strcmp(name, VOLUME_ROLLBACK_NONE) == 0)
		return dm_device_map_and_publish(op, d.size_kib);
	if (!lvm_get_snapshot_size(op, name, &bytes))
		return false;
	if (!d.promoted || !bytes || bytes > op->v->size)
		return volume_op_fail(
			op, d.promoted ? "cannot determine the size of the volume in the snapshot"
				       : "the volume is not in use on this node");
	return lvm_activate_snapshot(op, name, from) && dm_device_map(op, d.size_kib) &&
	       write_snapshot_to_volume(op, from, bytes) &&
	       dm_device_map_and_publish(op, d.size_kib);
}
