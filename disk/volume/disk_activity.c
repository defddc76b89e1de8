/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tells a hung disk from a slow one by the kernel's statistics of the replica (U15b). */
#include "disk/volume/stamp.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

static bool read_small_file(const char *path, char *text, size_t size)
{
	_cleanup_close_ int fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t n = fd < 0 ? -1 : read(fd, text, size - 1);

	text[n < 0 ? 0 : n] = '\0';
	return n > 0;
}

static bool read_attribute(dev_t device, const char *name, char text[static 512])
{
	char path[64];

	(void)snprintf(path, sizeof path, "/sys/dev/block/%u:%u/%s", major(device), minor(device),
		       name);
	return read_small_file(path, text, 512);
}

struct disk_activity disk_activity_read(const char *path)
{
	struct disk_activity a = {0};
	uint64_t discarded = 0, discard_ms = 0;
	char text[512];
	struct stat st;

	if (stat(path, &st) < 0 || !S_ISBLK(st.st_mode))
		return a;
	if (read_attribute(st.st_rdev, "stat", text))
		/* NOLINTNEXTLINE(cert-err34-c) */
		(void)sscanf(text,
			     "%*s %*s %*s %" SCNu64 " %*s %*s %" SCNu64 " %" SCNu64
			     " %*s %*s %*s %*s %*s %" SCNu64 " %" SCNu64,
			     &a.read_ms, &a.written_sectors, &a.write_ms, &discarded, &discard_ms);
	if (read_attribute(st.st_rdev, "inflight", text))
		/* NOLINTNEXTLINE(cert-err34-c) */
		(void)sscanf(text, "%*s %" SCNu64, &a.pending_writes);
	a.written_sectors += discarded;
	a.write_ms += discard_ms;
	return a;
}

/* The device mapper may count a request when it begins, but adds its time only when it ends. */
bool disk_activity_is_stalled(const struct disk_activity *before, const struct disk_activity *now,
			      bool probe_waits)
{
	return now->write_ms == before->write_ms &&
	       ((before->pending_writes && now->pending_writes) ||
		(probe_waits && now->read_ms == before->read_ms));
}

bool disk_activity_is_process_asleep(pid_t pid)
{
	char path[32], text[512];
	const char *end;

	(void)snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
	end = read_small_file(path, text, sizeof text) ? strrchr(text, ')') : NULL;
	return end && end[1] && (end[2] == 'D' || end[2] == 'S');
}
