/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Refreshes what this node's kernel has cached about shared disks (docs/design/disk-paths.md). */
#include "disk/fs/refresh.h"

#include "disk/scsi/backing.h"
#include "disk/fs/mount.h"
#include "disk/scsi/scsi.h"
#include "disk/scsi/sysfs.h"
#include "lib/util/errmsg.h"

#include <blkid/blkid.h>
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <linux/fs.h>
#include <sys/ioctl.h>

#define SECTORS_PER_MIB 2048

static int run_command(const char *const argv[])
{
	return run_system_program((char *const *)(uintptr_t)argv);
}

/*
 * Waits up to 10 seconds for udev to process its events. A timeout is ignored, because the caller
 * checks for the result that it needs.
 */
static void wait_for_udev(void)
{
	(void)run_command((const char *[]){"udevadm", "settle", "--timeout=10", NULL});
}

/* ---- size ---- */

/* Returns the first of `devices` whose size is not `sectors`, or NULL if there is none. */
static const char *find_size_mismatch(const struct disk_list *devices, uint64_t sectors)
{
	for (size_t i = 0; i < devices->n; i++)
		if (sysfs_read_number(devices->name[i], "size") != sectors)
			return devices->name[i];
	return NULL;
}

static void rescan_scsi_paths(const struct disk_list *paths)
{
	char file[PATH_MAX];

	for (size_t i = 0; i < paths->n; i++) {
		(void)snprintf(file, sizeof file, SYSFS_BLOCK "%s/device/rescan", paths->name[i]);
		(void)sysfs_write(file, "1"); /* the caller compares the sizes afterwards */
	}
}

static int refresh_disk_size(const char *disk, char errmsg[static DISK_ERRMSG_SIZE])
{
	const uint64_t cached = sysfs_read_number(disk, "size");
	char label[SYSFS_TEXT_SIZE];
	struct disk_list paths;
	const char *stale;
	uint64_t actual;

	sysfs_list_running_paths(disk, &paths);
	if (paths.n == 0)
		/*
		 * Skip a disk that is not SCSI or is unreachable. The mount will report an
		 * unreachable disk.
		 */
		return 0;
	(void)sysfs_display_name(disk, label);
	actual = scsi_read_capacity(disk);
	if (actual == 0 || find_size_mismatch(&paths, actual))
		rescan_scsi_paths(&paths);
	if (actual == 0) /* READ CAPACITY failed, but the kernel has other ways to query the size */
		actual = sysfs_read_number(paths.name[0], "size");
	stale = find_size_mismatch(&paths, actual);
	if (stale)
		return set_errmsg(errmsg, DISK_ERRMSG_SIZE, -ESTALE,
				  "%.24s was resized, and rescanning its path %.12s failed", label,
				  stale);
	if (sysfs_read_number(disk, "size") != actual)
		(void)run_command((const char *[]){"multipathd", "resize", "map", label, NULL});
	if (sysfs_read_number(disk, "size") != actual)
		return set_errmsg(errmsg, DISK_ERRMSG_SIZE, -ESTALE,
				  "the LUN's size has changed, and \"multipathd resize map %.28s\" "
				  "failed",
				  label);
	if (actual != cached)
		(void)fprintf(stderr, DISK_REASON "rescanned %.32s: its size is now %llu MiB\n",
			      label, (unsigned long long)(actual / SECTORS_PER_MIB));
	return 0;
}

/* ---- partitions ---- */

/*
 * Drops the device's page cache, which may hold a partition table that another node has since
 * rewritten.
 */
static void drop_page_cache(const char *device)
{
	_cleanup_close_ int fd = open(device, O_RDONLY | O_CLOEXEC);

	if (fd >= 0)
		(void)ioctl(fd, BLKFLSBUF, 0);
}

/*
 * Rereads the partition table of a multipath map, whose partitions are device-mapper mappings.
 * kpartx reloads only the partitions that have changed. kpartx must be given the delimiter used in
 * the existing partition names, or it would rename the partitions.
 */
static int refresh_multipath_partitions(const char *disk, char errmsg[static DISK_ERRMSG_SIZE])
{
	_cleanup_list_ struct sysfs_list holders = sysfs_list_directory(disk, "holders");
	char map[SYSFS_TEXT_SIZE], partition[SYSFS_TEXT_SIZE] = "", device[PATH_MAX];
	const char *argv[] = {"kpartx", "-u", "-s", device, "-p", NULL, NULL};
	const size_t prefix = strlen(sysfs_display_name(disk, map));
	size_t n;

	for (int i = 0; i < holders.n && !*partition; i++)
		if (sysfs_dm_uuid_has_prefix(holders.entry[i]->d_name, "part"))
			(void)sysfs_display_name(holders.entry[i]->d_name, partition);
	if (!*partition)
		return 0;
	for (n = strlen(partition); n > prefix && isdigit((unsigned char)partition[n - 1]); n--)
		partition[n - 1] = '\0';
	if (strncmp(partition, map, prefix) == 0)
		argv[5] = partition + prefix;
	else
		argv[4] = NULL;
	(void)snprintf(device, sizeof device, "/dev/mapper/%s", map);
	drop_page_cache(device);
	if (run_command(argv) != 0)
		return set_errmsg(errmsg, DISK_ERRMSG_SIZE, -ESTALE,
				  "cannot reread the partition table of %.32s: kpartx failed", map);
	return 0;
}

/*
 * Returns whether the kernel has the partition `wanted` of `disk`, with the start and size that the
 * partition table gives. If `wanted` is NULL, returns whether the kernel has any partition of the
 * disk.
 */
static bool kernel_has_partition(const char *disk, blkid_partition wanted)
{
	_cleanup_list_ struct sysfs_list entries = sysfs_list_directory(disk, "");

	for (int i = 0; i < entries.n; i++) {
		const char *name = entries.entry[i]->d_name;
		uint64_t number = sysfs_read_number(name, "partition");

		if (number == 0)
			continue;
		if (!wanted)
			return true;
		if (number == (uint64_t)blkid_partition_get_partno(wanted))
			return sysfs_read_number(name, "start") ==
				       (uint64_t)blkid_partition_get_start(wanted) &&
			       sysfs_read_number(name, "size") ==
				       (uint64_t)blkid_partition_get_size(wanted);
	}
	return false;
}

/*
 * Removes the kernel's partitions that the table lacks or has elsewhere, because the kernel lets no
 * other partition grow over them. One that is in use stays.
 */
static void remove_stale_partitions(const char *disk, const char *device, blkid_partlist table)
{
	_cleanup_list_ struct sysfs_list entries = sysfs_list_directory(disk, "");
	char text[24];

	for (int i = 0; i < entries.n; i++) {
		int number = (int)sysfs_read_number(entries.entry[i]->d_name, "partition");
		blkid_partition current = blkid_partlist_get_partition_by_partno(table, number);

		if (number == 0 || (current && (blkid_partition_is_extended(current) ||
						kernel_has_partition(disk, current))))
			continue;
		(void)snprintf(text, sizeof text, "%d", number);
		(void)run_command(
			(const char *[]){"partx", "--delete", "--nr", text, device, NULL});
	}
}

/*
 * Updates the kernel's partitions of a disk from its partition table. partx is run only for the
 * partitions that differ, because partx deletes and recreates each partition.
 */
static int refresh_kernel_partitions(const char *disk, char errmsg[static DISK_ERRMSG_SIZE])
{
	char device[PATH_MAX], number[16];
	blkid_partlist table;
	blkid_probe probe;
	int r = 0;

	(void)snprintf(device, sizeof device, "/dev/%s", disk);
	drop_page_cache(device);
	probe = blkid_new_probe_from_filename(device);
	table = probe ? blkid_probe_get_partitions(probe) : NULL;
	if (table)
		remove_stale_partitions(disk, device, table);
	for (int i = 0; table && r == 0 && i < blkid_partlist_numof_partitions(table); i++) {
		blkid_partition partition = blkid_partlist_get_partition(table, i);

		if (blkid_partition_is_extended(partition) || kernel_has_partition(disk, partition))
			continue;
		(void)snprintf(number, sizeof number, "%d", blkid_partition_get_partno(partition));
		(void)run_command(
			(const char *[]){"partx", "--update", "--nr", number, device, NULL});
		wait_for_udev();
		if (kernel_has_partition(disk, partition))
			(void)fprintf(stderr, DISK_REASON "reread the partition table of %s\n",
				      disk);
		else
			r = set_errmsg(
				errmsg, DISK_ERRMSG_SIZE, -ESTALE,
				"partition %.4s of %.24s has changed, and partx cannot update it",
				number, disk);
	}
	blkid_free_probe(probe);
	return r;
}

int refresh_sizes_and_partitions(const struct disk_list *disks,
				 char errmsg[static DISK_ERRMSG_SIZE])
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < disks->n; i++) {
		const char *disk = disks->name[i];

		r = refresh_disk_size(disk, errmsg);
		if (r == 0 && disk_is_multipath(disk))
			r = refresh_multipath_partitions(disk, errmsg);
		else if (r == 0 && kernel_has_partition(disk, NULL))
			r = refresh_kernel_partitions(disk, errmsg);
	}
	return r;
}

/* ---- new partitions on other disks, and new LUNs ---- */

static bool has_holder(const char *disk, const char *uuid_prefix)
{
	_cleanup_list_ struct sysfs_list holders = sysfs_list_directory(disk, "holders");

	for (int i = 0; i < holders.n; i++)
		if (sysfs_dm_uuid_has_prefix(holders.entry[i]->d_name, uuid_prefix))
			return true;
	return false;
}

/*
 * Returns whether the block device is a multipath map with a running path, or a whole disk that is
 * not itself a path. Other devices, such as replicated volumes, may block a read.
 */
static bool is_reachable_disk(const char *name)
{
	char path[PATH_MAX], state[SYSFS_TEXT_SIZE];
	struct disk_list paths;

	if (has_holder(name, "mpath-") || sysfs_read_number(name, "size") == 0)
		return false;
	sysfs_list_running_paths(name, &paths);
	if (paths.n > 0)
		return true;
	/* A virtio disk has no state, and a working NVMe controller is "live". */
	return access(sysfs_path("block", name, "device", path), F_OK) == 0 &&
	       (!*sysfs_read_text(name, "device/state", state) || strcmp(state, "live") == 0);
}

static int refresh_unused_disk(const char *disk, char errmsg[static DISK_ERRMSG_SIZE])
{
	char path[PATH_MAX];
	int r = refresh_disk_size(disk, errmsg);

	if (r < 0)
		return r;
	if (!disk_is_multipath(disk))
		return refresh_kernel_partitions(disk, errmsg);
	if (has_holder(disk, "part"))
		return refresh_multipath_partitions(disk, errmsg);
	/*
	 * Leave a map's first partitions to udev, whose rules know how to name them and whether
	 * multipath.conf forbids them (skip_kpartx).
	 */
	(void)snprintf(path, sizeof path, "/dev/%s", disk);
	drop_page_cache(path);
	(void)sysfs_write(sysfs_path("block", disk, "uevent", path), "change");
	return 0;
}

void refresh_unused_disks(void)
{
	_cleanup_list_ struct sysfs_list all = sysfs_list_directory("", "");
	char errmsg[DISK_ERRMSG_SIZE];

	for (int i = 0; i < all.n; i++) {
		const char *name = all.entry[i]->d_name;

		if (is_reachable_disk(name) && !disk_is_in_use(name) &&
		    refresh_unused_disk(name, errmsg) < 0)
			(void)fprintf(stderr, "%s\n", errmsg);
	}
	wait_for_udev();
}

bool refresh_scan_for_luns(void)
{
	_cleanup_list_ struct sysfs_list before = sysfs_list_directory("", ""), after = {0};
	char file[PATH_MAX];
	glob_t hosts;

	if (glob("/sys/class/{iscsi,fc,sas}_host/host*", GLOB_BRACE, NULL, &hosts) != 0)
		return false;
	for (size_t i = 0; i < hosts.gl_pathc; i++) {
		(void)snprintf(file, sizeof file, "/sys/class/scsi_host%s/scan",
			       strrchr(hosts.gl_pathv[i], '/'));
		/* ignore errors: another adapter may reach the LUN */
		(void)sysfs_write(file, "- - -");
	}
	globfree(&hosts);
	wait_for_udev();
	after = sysfs_list_directory("", "");
	return after.n > before.n;
}
