/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Block I/O on a quorum disk: reads and writes its label, records and slots. */
#include "disk/quorum/quorum.h"

#include "lib/util/errmsg.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <linux/fs.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/sysmacros.h>

/*
 * Maximum number of attempts to read a record if one of its two copies (banks) appears damaged. A
 * write in progress can look like damage.
 */
#define READ_ATTEMPTS 3

static const char *describe_io_error(int r)
{
	switch (-r) {
	case EBADE:
		return "another node has reserved the disk";
	case ENODATA:
		return "a sector is unreadable";
	case EBUSY:
		return "another program uses it";
	case EROFS:
		return "it is read-only";
	default:
		return strerror(-r);
	}
}

static int fail_io(struct qdisk_device *disk, const char *action, int r)
{
	return qdisk_fail(disk, r, "cannot %s %.48s: %s", action, disk->device,
			  describe_io_error(r));
}

int qdisk_open(struct qdisk_device *disk, int flags)
{
	int read_only = 0;

	disk->fd = open(disk->device, flags | O_DIRECT | O_DSYNC | O_CLOEXEC);
	if (disk->fd < 0)
		return fail_io(disk, "open", -errno);
	/* Detect a read-only disk now, rather than at the first write. */
	if ((flags & O_ACCMODE) != O_RDONLY && ioctl(disk->fd, BLKROGET, &read_only) == 0 &&
	    read_only)
		return fail_io(disk, "write to", -EROFS);
	return 0;
}

void qdisk_close(struct qdisk_device *disk)
{
	if (disk->fd >= 0)
		(void)close(disk->fd);
	disk->fd = -1;
}

int qdisk_read(struct qdisk_device *disk, uint64_t at, void *data, size_t n)
{
	ssize_t got = pread(disk->fd, data, n, (off_t)at);

	return got == (ssize_t)n ? 0 : fail_io(disk, "read", got < 0 ? -errno : -EIO);
}

int qdisk_write(struct qdisk_device *disk, uint64_t at, const void *data, size_t n)
{
	ssize_t got = pwrite(disk->fd, data, n, (off_t)at);

	return got == (ssize_t)n ? 0 : fail_io(disk, "write to", got < 0 ? -errno : -EIO);
}

int qdisk_read_label(struct qdisk_device *disk)
{
	off_t size = lseek(disk->fd, 0, SEEK_END);
	int r = qdisk_read(disk, 0, disk->data, QDISK_BLOCK);

	if (r < 0)
		return r;
	r = qdisk_decode_label(disk->data, &disk->label);
	if (r == -ENOENT)
		return qdisk_fail(disk, r,
				  "%.40s is not a quorum disk. To create one: holdfast disk init",
				  disk->device);
	if (r < 0)
		return qdisk_fail(disk, r, "the label of %.48s is damaged", disk->device);
	if (size < 0 || (uint64_t)size < disk->label.bytes)
		return qdisk_fail(
			disk, -ENOSPC,
			"%.48s is smaller than the size recorded in its quorum disk label",
			disk->device);
	return 0;
}

/* ---- reading the two adjacent copies (banks) of a record ---- */

/*
 * Returns where read_bank_pairs() has put the `i`-th bank in the buffer `m->data`. A bank is one of
 * the two on-disk copies of a record.
 */
static uint8_t *get_bank_address_in_buffer(struct qdisk_device *disk, enum qdisk_record_kind kind,
					   unsigned int i)
{
	return disk->data + (qdisk_bank_offset(kind, 0, i) - qdisk_bank_offset(kind, 0, 0));
}

/*
 * Reads both copies (banks) of the records of `n` nodes, starting at `node`. A bank with an
 * unreadable sector is treated as damaged.
 */
static int read_bank_pairs(struct qdisk_device *disk, enum qdisk_record_kind kind,
			   unsigned int node, unsigned int n)
{
	size_t one = qdisk_bank_size(kind);
	uint64_t at = qdisk_bank_offset(kind, node, 0);
	uint64_t end = qdisk_bank_offset(kind, node, 2 * n - 1) + one;
	int r = qdisk_read(disk, at, disk->data, end - at);

	if (r != -ENODATA)
		return r;
	for (unsigned int i = 0; i < 2 * n; i++) {
		r = qdisk_read(disk, qdisk_bank_offset(kind, node, i),
			       get_bank_address_in_buffer(disk, kind, i), one);
		if (r == -ENODATA)
			memset(get_bank_address_in_buffer(disk, kind, i), 0xff, QDISK_BLOCK);
		else if (r < 0)
			return r;
	}
	return 0;
}

/*
 * Selects the newer valid copy (bank) of a record that read_bank_pairs() has read. Returns the
 * number of damaged banks. If there are any, the caller must read again, because a write in
 * progress can look like damage (B2a).
 */
static unsigned int select_newest_bank(struct qdisk_device *disk, enum qdisk_record_kind kind,
				       unsigned int pair, struct qdisk_newest *ret)
{
	unsigned int damaged = 0;

	*ret = (struct qdisk_newest){.status = QDISK_RECORD_EMPTY};
	for (unsigned int i = 0; i < 2; i++) {
		const uint8_t *bytes = get_bank_address_in_buffer(disk, kind, 2 * pair + i);
		struct qdisk_record record;
		enum qdisk_record_status found =
			qdisk_decode_record(disk->label.id, kind, bytes, &record);

		damaged += found == QDISK_RECORD_DAMAGED;
		if (found == QDISK_RECORD_VALID && record.serial > ret->record.serial)
			*ret = (struct qdisk_newest){QDISK_RECORD_VALID, i, bytes,
						     ret->record.serial, record};
		else if (found == QDISK_RECORD_VALID)
			ret->other_serial = record.serial;
	}
	if (damaged)
		ret->other_serial = UINT64_MAX;
	if (damaged == 2)
		ret->status = QDISK_RECORD_DAMAGED;
	return damaged;
}

int qdisk_read_newest_record(struct qdisk_device *disk, enum qdisk_record_kind kind,
			     unsigned int node, struct qdisk_newest *ret)
{
	unsigned int attempts = 0;

	do {
		int r = read_bank_pairs(disk, kind, node, 1);

		if (r < 0)
			return r;
	} while (select_newest_bank(disk, kind, 0, ret) > 0 && ++attempts < READ_ATTEMPTS);
	return 0;
}

int qdisk_read_slots(struct qdisk_device *disk, unsigned int n, struct qdisk_newest ret[NODES_MAX])
{
	int r = read_bank_pairs(disk, QDISK_KIND_SLOT, 0, n);
	node_mask again = 0;
	unsigned int node;

	for (node = 0; r >= 0 && node < n; node++)
		again |= select_newest_bank(disk, QDISK_KIND_SLOT, node, &ret[node]) > 0
				 ? node_bit(node)
				 : 0;
	node_mask_for_each (node, again) {
		r = qdisk_read_newest_record(disk, QDISK_KIND_SLOT, node, &ret[node]);
		if (r < 0)
			break;
	}
	return r;
}

/* ---- udev(7) creates and removes /dev/holdfast/NAME (udev/61-holdfast-disk.rules) ---- */

static void write_change_uevent(const char *path)
{
	_cleanup_close_ int fd = open(path, O_WRONLY | O_CLOEXEC);

	if (fd >= 0 && write(fd, "change", 6) < 0)
		(void)fprintf(stderr, "cannot notify udev of a disk: %s: %m\n", path);
}

void udev_trigger_device(dev_t device)
{
	char path[64];

	(void)snprintf(path, sizeof path, "/sys/dev/block/%u:%u/uevent", major(device),
		       minor(device));
	write_change_uevent(path);
}

void udev_trigger_all_devices(void)
{
	glob_t found;

	if (glob("/sys/class/block/*/uevent", 0, NULL, &found) == 0)
		for (size_t i = 0; i < found.gl_pathc; i++)
			write_change_uevent(found.gl_pathv[i]);
	globfree(&found);
}
