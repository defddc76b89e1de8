/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A snapshot can be read, and a volume can get its data back (rule U14a). */
#include "volume/volume.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define PART  (4 << 20)
#define UNIT  (64 << 10) /* is written if it differs: what does not takes no room in the pool */
#define ALIGN 4096

/* ---- read ---- */

/* A mount would hide what is in the folder. */
static bool is_empty_folder(const char *path)
{
	DIR *folder = opendir(path);
	const struct dirent *entry;
	int n = 0;

	if (!folder)
		return false;
	while ((entry = readdir(folder)))
		n += strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
	(void)closedir(folder);
	return n == 0;
}

/* XFS refuses a file system that has the identity of another one, which is mounted. */
static bool is_xfs(const char *device)
{
	_cleanup_close_ int fd = open(device, O_RDONLY | O_CLOEXEC);
	char magic[4];

	return fd >= 0 && pread(fd, magic, sizeof magic, 0) == sizeof magic &&
	       memcmp(magic, "XFSB", sizeof magic) == 0;
}

bool snapshot_mount(struct work *w, const char *name)
{
	char device[LVM_PATH];
	uint64_t bytes;

	if (!w->path || w->path[0] != '/' || !is_empty_folder(w->path))
		return work_fail(w, "%.80s is no empty folder of this node", w->path ?: "?");
	return lvm_snapshot_size(w, name, &bytes) && lvm_open_snapshot(w, name, device) &&
	       DO(w, "cannot mount the snapshot", "mount", "-o",
		  is_xfs(device) ? "ro,nosuid,nodev,nouuid" : "ro,nosuid,nodev", device, w->path);
}

/* ---- written back ---- */

/* Past the page cache, so as not to push the service's data out of it. A file system in memory has
 * no O_DIRECT. */
static int open_disk(const char *path, int flags)
{
	int fd = open(path, flags | O_CLOEXEC | O_DIRECT);

	return fd < 0 && errno == EINVAL ? open(path, flags | O_CLOEXEC) : fd;
}

/* Reads all `n` bytes: 0, or -errno. */
static int read_part(int fd, char *data, size_t n, uint64_t at)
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

static int write_differences(int fd, const char *old, const char *now, size_t n, uint64_t at)
{
	for (size_t i = 0; i < n; i += UNIT) {
		size_t size = n - i < UNIT ? n - i : UNIT;
		ssize_t r;

		if (memcmp(old + i, now + i, size) == 0)
			continue;
		r = pwrite(fd, old + i, size, (off_t)(at + i));
		if (r != (ssize_t)size)
			return r < 0 ? -errno : -EIO;
	}
	return 0;
}

static int copy(int from, int to, uint64_t bytes)
{
	_cleanup_free_ char *old = aligned_alloc(ALIGN, PART), *now = aligned_alloc(ALIGN, PART);
	int r = old && now ? 0 : -ENOMEM;

	for (uint64_t at = 0; r >= 0 && at < bytes; at += PART) {
		size_t n = bytes - at < PART ? (size_t)(bytes - at) : PART;

		r = read_part(from, old, n, at);
		if (r >= 0)
			r = read_part(to, now, n, at);
		if (r >= 0)
			r = write_differences(to, old, now, n, at);
	}
	return r >= 0 && fsync(to) < 0 ? -errno : r;
}

static bool write_all(struct work *w, const char *from, uint64_t bytes)
{
	_cleanup_close_ int in = open_disk(from, O_RDONLY), out = -1;
	char to[TOP_SIZE];
	int r;

	top_path(w->v, to);
	out = open_disk(to, O_RDWR);
	r = in < 0 || out < 0 ? -errno : copy(in, out, bytes);
	return r >= 0 || work_fail(w, "cannot write the data of the snapshot: %s", strerror(-r));
}

/* Writes through DRBD, so the other copy gets the data as it gets any write. A second attempt skips
 * what is written already. The device gets its public name here, at the end: the cluster starts its
 * users as soon as the configuration says that the data are back. */
bool snapshot_write_back(struct work *w, const char *name)
{
	_cleanup_close_ int lock = site_lock(w);
	char from[LVM_PATH];
	uint64_t bytes;
	struct drbd d;

	if (lock < 0 || !drbd_glance(w, &d))
		return false;
	if (d.promoted && strcmp(name, VOLUME_BACK_NOW) == 0)
		return top_make(w, d.size_kib);
	if (!lvm_snapshot_size(w, name, &bytes))
		return false;
	if (!d.promoted || !bytes || bytes > w->v->size)
		return work_fail(w, d.promoted ? "it is not known how large it was"
					       : "it is not in use here");
	return lvm_open_snapshot(w, name, from) && top_prepare(w, d.size_kib) &&
	       write_all(w, from, bytes) && top_make(w, d.size_kib);
}
