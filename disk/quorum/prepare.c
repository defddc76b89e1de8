/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Formats and wipes a quorum disk (docs/design/disk.md, B14 and B15). All checks are done before
 * the first write, because formatting destroys the previous contents.
 */
#include "disk/quorum/quorum.h"

#include "disk/scsi/stack.h"
#include "lib/util/clock.h"
#include "lib/util/errmsg.h"

#include <blkid/blkid.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libmount/libmount.h>
#include <limits.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <time.h>

#define CHUNK	   (1U << 20)
#define SECTOR	   512
#define POLL_NS	   200000000L
#define TIMEOUT_US (5 * USEC_PER_SEC) /* assumed if the writer has not recorded its timeout */
/*
 * Limit on how long to wait for a heartbeat write before the disk is considered unused. If half of
 * a node's disk timeout is longer, that is the limit instead.
 */
#define WATCH_US	(60 * USEC_PER_SEC)
#define ANNOUNCE_WAIT_S 10

static uint8_t chunk[CHUNK] __attribute__((aligned(QDISK_BLOCK)));

/* ---- is the device in use? ---- */

/* Finds the LVM, RAID or multipath device that has `device` as a member. */
static bool find_holder_device(dev_t device, char ret[static NAME_MAX + 1])
{
	char path[64];
	const struct dirent *entry;
	DIR *holders;

	(void)snprintf(path, sizeof path, "/sys/dev/block/%u:%u/holders", major(device),
		       minor(device));
	holders = opendir(path);
	while (holders && (entry = readdir(holders)) && entry->d_name[0] == '.')
		;
	if (holders && entry)
		(void)snprintf(ret, NAME_MAX + 1, "%s", entry->d_name);
	if (holders)
		(void)closedir(holders);
	return holders && entry;
}

static int report_device_user(struct qdisk_device *disk, dev_t device)
{
	struct libmnt_table *mounts = mnt_new_table_from_file("/proc/self/mountinfo");
	struct libmnt_fs *fs =
		mounts ? mnt_table_find_devno(mounts, device, MNT_ITER_BACKWARD) : NULL;
	char holder[NAME_MAX + 1];
	struct stack stack = {0};

	if (fs)
		(void)qdisk_fail(disk, 0, "%s is mounted on %s", disk->device,
				 mnt_fs_get_target(fs));
	else if (stack_add_device(&stack, disk->device) >= 0 && *stack.lun[0].claimed_by)
		(void)qdisk_fail(disk, 0,
				 "%s is only one path of a multipath map. Use /dev/mapper/%s",
				 disk->device, stack.lun[0].claimed_by);
	else if (find_holder_device(device, holder))
		(void)qdisk_fail(disk, 0, "%s is part of /dev/%s", disk->device, holder);
	else
		(void)qdisk_fail(disk, 0,
				 "%s or one of its partitions is in use by another program, such "
				 "as holdfastd",
				 disk->device);
	mnt_unref_table(mounts);
	return -EBUSY;
}

static int open_device_exclusively(struct qdisk_device *disk, struct stat *ret)
{
	int r;

	disk->fd = -1;
	if (stat(disk->device, ret) < 0)
		return qdisk_fail(disk, -errno, "%s: %s", disk->device, strerror(errno));
	if (!S_ISBLK(ret->st_mode))
		return qdisk_fail(disk, -ENOTBLK, "%s is not a disk or partition", disk->device);
	r = qdisk_open(disk, O_RDWR | O_EXCL);
	return r == -EBUSY ? report_device_user(disk, ret->st_rdev) : r;
}

/*
 * Returns how long to watch the disk in order to notice a node that is writing heartbeats. A
 * running node writes five times per timeout period.
 */
static uint64_t writer_watch_time_us(const struct qdisk_newest slots[NODES_MAX])
{
	uint64_t longest = 0;

	for (unsigned int node = 0; node < NODES_MAX; node++) {
		const struct qdisk_record *record = &slots[node].record;
		uint64_t us = record->timeout_us ? record->timeout_us : TIMEOUT_US;

		if (slots[node].status == QDISK_RECORD_VALID && us > longest)
			longest = us;
	}
	if (longest <= WATCH_US)
		return longest;
	return longest / 2 > WATCH_US ? longest / 2 : WATCH_US;
}

static int reject_if_a_node_is_writing(struct qdisk_device *disk)
{
	const struct timespec pause = {.tv_nsec = POLL_NS};
	struct qdisk_newest before[NODES_MAX], now[NODES_MAX];
	int r = qdisk_read_slots(disk, NODES_MAX, before);
	uint64_t us;
	ha_time until;

	if (r < 0)
		return r;
	us = writer_watch_time_us(before);
	if (us > ANNOUNCE_WAIT_S * USEC_PER_SEC)
		(void)fprintf(stderr, "Waiting %u s to see whether a node writes to %s\n",
			      (unsigned int)(us / USEC_PER_SEC), disk->device);
	until = ha_time_add(clock_boottime(), us);
	while (!ha_time_reached(until, clock_boottime())) {
		(void)nanosleep(&pause, NULL);
		r = qdisk_read_slots(disk, NODES_MAX, now);
		if (r < 0)
			return r;
		for (unsigned int node = 0; node < NODES_MAX; node++)
			if (now[node].record.serial != before[node].record.serial)
				return qdisk_fail(
					disk, -EBUSY,
					"node %s is still writing to %s. Stop the cluster on that "
					"node, or remove quorum_disk from its configuration",
					now[node].record.writer, disk->device);
	}
	return 0;
}

/* ---- does the device contain data? ---- */

static const char *get_blkid_value(blkid_probe probe, const char *name)
{
	const char *value = NULL;

	return blkid_probe_lookup_value(probe, name, &value, NULL) == 0 ? value : NULL;
}

/*
 * Checks a file system or partition signature that libblkid has found. Returns an error if a device
 * with this signature must not be formatted.
 */
static int reject_found_signature(struct qdisk_device *disk, blkid_probe probe, bool force)
{
	const char *table = get_blkid_value(probe, "PTTYPE"),
		   *type = get_blkid_value(probe, "TYPE");
	const char *at = get_blkid_value(probe, "SBMAGIC_OFFSET"),
		   *label = get_blkid_value(probe, "LABEL");

	if (table)
		return qdisk_fail(disk, -EEXIST,
				  "%s has a partition table (%s). Use a partition of it, or remove "
				  "the table: wipefs -a %s",
				  disk->device, table, disk->device);
	if (!force)
		return qdisk_fail(disk, -EEXIST,
				  "%s contains data: %s%s%s. To overwrite it, use --force",
				  disk->device, type ? type : "unnamed signature", label ? " " : "",
				  label ? label : "");
	if (at && strtoull(at, NULL, 10) >= QDISK_BYTES)
		return qdisk_fail(
			disk, -EEXIST,
			"%s contains data (%s) beyond the area that would be overwritten. To "
			"remove it: wipefs -a %s",
			disk->device, type ? type : "unnamed signature", disk->device);
	return 0;
}

static int reject_known_signatures(struct qdisk_device *disk, bool force)
{
	blkid_probe probe = blkid_new_probe_from_filename(disk->device);
	int more = -1, r = 0;

	if (probe && blkid_probe_enable_superblocks(probe, 1) == 0 &&
	    blkid_probe_set_superblocks_flags(probe, BLKID_SUBLKS_TYPE | BLKID_SUBLKS_LABEL |
							     BLKID_SUBLKS_MAGIC) == 0 &&
	    blkid_probe_enable_partitions(probe, 1) == 0)
		while (r >= 0 && (more = blkid_do_probe(probe)) == 0)
			r = reject_found_signature(disk, probe, force);
	blkid_free_probe(probe);
	return r >= 0 && more < 0 ? qdisk_fail(disk, -EIO, "cannot check whether %s contains data",
					       disk->device)
				  : r;
}

/*
 * Returns an error if the area to be overwritten contains anything but zeros and records of an
 * earlier quorum disk. This protects raw database volumes and other data without a signature.
 */
static int reject_unknown_data(struct qdisk_device *disk)
{
	static const uint8_t zeros[SECTOR];

	for (uint64_t at = 0; at < QDISK_BYTES; at += CHUNK) {
		int r = qdisk_read(disk, at, chunk, CHUNK);

		if (r < 0)
			return r;
		for (size_t i = 0; i < CHUNK; i += SECTOR)
			if (memcmp(chunk + i, "HF", 2) != 0 &&
			    memcmp(chunk + i, zeros, SECTOR) != 0)
				return qdisk_fail(disk, -EEXIST,
						  "%s is not empty. To overwrite it, use --force",
						  disk->device);
	}
	return 0;
}

static int reject_if_not_empty(struct qdisk_device *disk, bool force)
{
	int r = qdisk_read_label(disk);

	if (r >= 0 && !force)
		return qdisk_fail(
			disk, -EEXIST,
			"%s is already a quorum disk: %s of cluster %s. To reinitialize it, use "
			"--force",
			disk->device, disk->label.name, disk->label.cluster);
	if (r == -EBADMSG && !force)
		return qdisk_fail(
			disk, -EEXIST,
			"%s has a damaged or incompatible quorum disk label. To reinitialize it, "
			"use --force",
			disk->device);
	if (r >= 0)
		r = reject_if_a_node_is_writing(disk);
	else if (r == -ENOENT || r == -EBADMSG)
		r = 0;
	if (r >= 0)
		r = reject_known_signatures(disk, force);
	return r < 0 || force ? r : reject_unknown_data(disk);
}

/* ---- formatting and wiping ---- */

/*
 * Zeroes the area of the quorum disk and writes its label. The label comes last, so that no node
 * uses a partly initialized disk.
 */
static int zero_area_and_write_label(struct qdisk_device *disk, struct qdisk_label *label)
{
	int r = 0;

	memset(chunk, 0, sizeof chunk);
	for (uint64_t at = 0; r >= 0 && at < QDISK_BYTES; at += CHUNK)
		r = qdisk_write(disk, at, chunk, CHUNK);
	label->bytes = QDISK_BYTES;
	if (r >= 0 && getrandom(&label->id, sizeof label->id, 0) != sizeof label->id)
		r = qdisk_fail(disk, -errno, "cannot generate random numbers: %s", strerror(errno));
	if (r < 0)
		return r;
	qdisk_encode_label(label, chunk);
	r = qdisk_write(disk, 0, chunk, QDISK_BLOCK);
	return r < 0 ? r : qdisk_read_label(disk);
}

int qdisk_format(struct qdisk_device *disk, struct qdisk_label *label, bool force)
{
	struct stat st;
	int r = open_device_exclusively(disk, &st);
	off_t size = r < 0 ? 0 : lseek(disk->fd, 0, SEEK_END);

	if (r >= 0 && size < QDISK_BYTES)
		r = qdisk_fail(
			disk, -ENOSPC,
			"%s is too small: a quorum disk needs %u MiB, but the device has %lld MiB",
			disk->device, QDISK_BYTES >> 20, (long long)size >> 20);
	if (r >= 0)
		r = reject_if_not_empty(disk, force);
	if (r >= 0)
		r = zero_area_and_write_label(disk, label);
	qdisk_close(disk);
	if (r >= 0)
		udev_trigger_device(st.st_rdev);
	return r;
}

int qdisk_wipe_label(struct qdisk_device *disk)
{
	struct stat st;
	int r = open_device_exclusively(disk, &st);

	if (r >= 0)
		r = qdisk_read_label(disk);
	if (r >= 0)
		r = reject_if_a_node_is_writing(disk);
	if (r >= 0 || r == -EBADMSG) /* a damaged label is wiped, too */
		r = qdisk_write(disk, 0, memset(chunk, 0, QDISK_BLOCK), QDISK_BLOCK);
	qdisk_close(disk);
	if (r >= 0)
		udev_trigger_device(st.st_rdev);
	return r;
}
