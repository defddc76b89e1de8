/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A quorum disk is made, and unmade (docs/disk.md, rules B14 and B15). Everything is looked at
 * before anything is written: what was on the disk is lost. */
#include "disk/quorum.h"

#include "disk/stack.h"
#include "util/clock.h"
#include "util/why.h"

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
#define LOOK_NS	   200000000L
#define TIMEOUT_US (5 * USEC_PER_SEC)  /* of a disk whose writer has not said it */
#define WATCH_US   (60 * USEC_PER_SEC) /* for a writer, unless it may write less often */
#define TOLD_S	   10

static uint8_t chunk[CHUNK] __attribute__((aligned(AREA_BLOCK)));

/* ---- who uses it ---- */

/* The device of LVM, RAID or multipath that this one is a part of. */
static bool find_holder(dev_t device, char ret[static NAME_MAX + 1])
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

static int say_who(struct medium *m, dev_t device)
{
	struct libmnt_table *mounts = mnt_new_table_from_file("/proc/self/mountinfo");
	struct libmnt_fs *fs =
		mounts ? mnt_table_find_devno(mounts, device, MNT_ITER_BACKWARD) : NULL;
	char holder[NAME_MAX + 1];
	struct stack stack = {0};

	if (fs)
		(void)medium_fail(m, 0, "%s is mounted on %s", m->device, mnt_fs_get_target(fs));
	else if (stack_add(&stack, m->device) >= 0 && *stack.lun[0].claimed_by)
		(void)medium_fail(m, 0,
				  "%s is only one path of a multipath map. Use /dev/mapper/%s",
				  m->device, stack.lun[0].claimed_by);
	else if (find_holder(device, holder))
		(void)medium_fail(m, 0, "%s is a part of /dev/%s", m->device, holder);
	else
		(void)medium_fail(m, 0,
				  "%s is in use by another program, such as holdfastd, or one of "
				  "its partitions is",
				  m->device);
	mnt_unref_table(mounts);
	return -EBUSY;
}

/* Opens the device for us alone. */
static int open_device(struct medium *m, struct stat *ret)
{
	int r;

	m->fd = -1;
	if (stat(m->device, ret) < 0)
		return medium_fail(m, -errno, "%s: %s", m->device, strerror(errno));
	if (!S_ISBLK(ret->st_mode))
		return medium_fail(m, -ENOTBLK, "%s is no disk or partition", m->device);
	r = medium_open(m, O_RDWR | O_EXCL);
	return r == -EBUSY ? say_who(m, ret->st_rdev) : r;
}

/* How long to watch the slots for a writer: a node that runs writes five times in each timeout. */
static uint64_t watch_us(const struct newest slots[NODES_MAX])
{
	uint64_t longest = 0;

	for (unsigned int node = 0; node < NODES_MAX; node++) {
		const struct area_record *record = &slots[node].record;
		uint64_t us = record->timeout_us ? record->timeout_us : TIMEOUT_US;

		if (slots[node].found == AREA_WHOLE && us > longest)
			longest = us;
	}
	if (longest <= WATCH_US)
		return longest;
	return longest / 2 > WATCH_US ? longest / 2 : WATCH_US;
}

static int refuse_writer(struct medium *m)
{
	const struct timespec pause = {.tv_nsec = LOOK_NS};
	struct newest before[NODES_MAX], now[NODES_MAX];
	int r = medium_slots(m, NODES_MAX, before);
	uint64_t us;
	ha_time until;

	if (r < 0)
		return r;
	us = watch_us(before);
	if (us > TOLD_S * USEC_PER_SEC)
		(void)fprintf(stderr, "Waiting %u s to see whether a node writes to %s\n",
			      (unsigned int)(us / USEC_PER_SEC), m->device);
	until = ha_time_add(clock_boot(), us);
	while (!ha_time_reached(until, clock_boot())) {
		(void)nanosleep(&pause, NULL);
		r = medium_slots(m, NODES_MAX, now);
		if (r < 0)
			return r;
		for (unsigned int node = 0; node < NODES_MAX; node++)
			if (now[node].record.serial != before[node].record.serial)
				return medium_fail(
					m, -EBUSY,
					"node %s writes to %s. Stop the cluster there, or "
					"remove quorum_disk from its configuration",
					now[node].record.writer, m->device);
	}
	return 0;
}

/* ---- what is on it ---- */

static const char *value_of(blkid_probe probe, const char *name)
{
	const char *value = NULL;

	return blkid_probe_lookup_value(probe, name, &value, NULL) == 0 ? value : NULL;
}

/* One thing that libblkid knows. */
static int judge(struct medium *m, blkid_probe probe, bool force)
{
	const char *table = value_of(probe, "PTTYPE"), *type = value_of(probe, "TYPE");
	const char *at = value_of(probe, "SBMAGIC_OFFSET"), *label = value_of(probe, "LABEL");

	if (table)
		return medium_fail(
			m, -EEXIST,
			"%s has a partition table (%s). Use a partition of it, or remove "
			"the table: wipefs -a %s",
			m->device, table, m->device);
	if (!force)
		return medium_fail(m, -EEXIST, "%s contains data: %s%s%s. To overwrite it: --force",
				   m->device, type ? type : "of a known kind", label ? " " : "",
				   label ? label : "");
	if (at && strtoull(at, NULL, 10) >= AREA_BYTES)
		return medium_fail(
			m, -EEXIST,
			"%s contains data (%s) behind what would be overwritten. To remove "
			"it: wipefs -a %s",
			m->device, type ? type : "of a known kind", m->device);
	return 0;
}

static int refuse_known(struct medium *m, bool force)
{
	blkid_probe probe = blkid_new_probe_from_filename(m->device);
	int more = -1, r = 0;

	if (probe && blkid_probe_enable_superblocks(probe, 1) == 0 &&
	    blkid_probe_set_superblocks_flags(probe, BLKID_SUBLKS_TYPE | BLKID_SUBLKS_LABEL |
							     BLKID_SUBLKS_MAGIC) == 0 &&
	    blkid_probe_enable_partitions(probe, 1) == 0)
		while (r >= 0 && (more = blkid_do_probe(probe)) == 0)
			r = judge(m, probe, force);
	blkid_free_probe(probe);
	return r >= 0 && more < 0 ? medium_fail(m, -EIO, "cannot look for data on %s", m->device)
				  : r;
}

/* Raw volumes of databases and others have no signature. What a quorum disk was before may stay. */
static int refuse_unknown(struct medium *m)
{
	static const uint8_t zeros[SECTOR];

	for (uint64_t at = 0; at < AREA_BYTES; at += CHUNK) {
		int r = medium_read(m, at, chunk, CHUNK);

		if (r < 0)
			return r;
		for (size_t i = 0; i < CHUNK; i += SECTOR)
			if (memcmp(chunk + i, "HF", 2) != 0 &&
			    memcmp(chunk + i, zeros, SECTOR) != 0)
				return medium_fail(m, -EEXIST,
						   "%s is not empty. To overwrite it: --force",
						   m->device);
	}
	return 0;
}

static int refuse_data(struct medium *m, bool force)
{
	int r = medium_look(m);

	if (r >= 0 && !force)
		return medium_fail(
			m, -EEXIST,
			"%s is already a quorum disk: %s of cluster %s. To make it anew: "
			"--force",
			m->device, m->label.name, m->label.cluster);
	if (r == -EBADMSG && !force)
		return medium_fail(m, -EEXIST,
				   "%s has the label of a quorum disk, damaged or of another "
				   "version. To make it anew: --force",
				   m->device);
	if (r >= 0)
		r = refuse_writer(m);
	else if (r == -ENOENT || r == -EBADMSG)
		r = 0;
	if (r >= 0)
		r = refuse_known(m, force);
	return r < 0 || force ? r : refuse_unknown(m);
}

/* ---- changes ---- */

/* The label comes last: without it nothing of this is used. */
static int write_all(struct medium *m, struct area_label *label)
{
	int r = 0;

	memset(chunk, 0, sizeof chunk);
	for (uint64_t at = 0; r >= 0 && at < AREA_BYTES; at += CHUNK)
		r = medium_write(m, at, chunk, CHUNK);
	label->bytes = AREA_BYTES;
	if (r >= 0 && getrandom(&label->id, sizeof label->id, 0) != sizeof label->id)
		r = medium_fail(m, -errno, "there are no random numbers: %s", strerror(errno));
	if (r < 0)
		return r;
	area_encode_label(label, chunk);
	r = medium_write(m, 0, chunk, AREA_BLOCK);
	return r < 0 ? r : medium_look(m);
}

int prepare_init(struct medium *m, struct area_label *label, bool force)
{
	struct stat st;
	int r = open_device(m, &st);
	off_t size = r < 0 ? 0 : lseek(m->fd, 0, SEEK_END);

	if (r >= 0 && size < AREA_BYTES)
		r = medium_fail(m, -ENOSPC,
				"%s is too small: a quorum disk needs %u MiB, it has %lld",
				m->device, AREA_BYTES >> 20, (long long)size >> 20);
	if (r >= 0)
		r = refuse_data(m, force);
	if (r >= 0)
		r = write_all(m, label);
	medium_close(m);
	if (r >= 0)
		udev_look_at(st.st_rdev);
	return r;
}

int prepare_wipe(struct medium *m)
{
	struct stat st;
	int r = open_device(m, &st);

	if (r >= 0)
		r = medium_look(m);
	if (r >= 0)
		r = refuse_writer(m);
	if (r >= 0 || r == -EBADMSG) /* a damaged label is wiped, too */
		r = medium_write(m, 0, memset(chunk, 0, AREA_BLOCK), AREA_BLOCK);
	medium_close(m);
	if (r >= 0)
		udev_look_at(st.st_rdev);
	return r;
}
