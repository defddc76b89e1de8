/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Uses sysfs to find the disks that back a file system, and the devices stacked on them. */
#include "disk/scsi/backing.h"

#include "include/lvm.h"
#include "include/proc.h"
#include "lib/util/errmsg.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <time.h>

#define CLASS	 "/sys/class/block/"
#define TRIES	 5
#define PAUSE_NS 50000000L

typedef int each_fn(const char *name, void *userdata);

/*
 * Calls `each` for the entries in a sysfs subdirectory of device `name`. Stops at the first nonzero
 * result, and returns it.
 */
static int for_each_sysfs_entry(const char *name, const char *directory, each_fn *each,
				void *userdata)
{
	char path[PATH_MAX];
	const struct dirent *entry;
	DIR *dir;
	int r = 0;

	(void)snprintf(path, sizeof path, CLASS "%s/%s", name, directory);
	dir = opendir(path);
	while (dir && r == 0 && (entry = readdir(dir)))
		if (entry->d_name[0] != '.')
			r = each(entry->d_name, userdata);
	if (dir)
		(void)closedir(dir);
	return r;
}

static bool has_sysfs_file(const char *name, const char *file)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof path, CLASS "%s/%s", name, file);
	return access(path, F_OK) == 0;
}

/* ---- walking down the stack ---- */

bool disk_list_contains(const struct disk_list *disks, const char *name)
{
	for (size_t i = 0; i < disks->n; i++)
		if (strcmp(disks->name[i], name) == 0)
			return true;
	return false;
}

int disk_list_add(struct disk_list *disks, const char *name)
{
	if (disk_list_contains(disks, name))
		return 0;
	if (disks->n == DISK_LIST_MAX || strlen(name) >= DISK_NAME_SIZE)
		return -E2BIG;
	(void)snprintf(disks->name[disks->n++], DISK_NAME_SIZE, "%s", name);
	return 0;
}

bool disk_is_multipath(const char *name)
{
	_cleanup_close_ int fd = -1;
	char path[PATH_MAX], uuid[8] = "";

	(void)snprintf(path, sizeof path, CLASS "%s/dm/uuid", name);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	return fd >= 0 && read(fd, uuid, sizeof uuid - 1) > 0 && strncmp(uuid, "mpath-", 6) == 0;
}

static int count_entry(const char *name, void *userdata)
{
	(void)name;
	++*(unsigned int *)userdata;
	return 0;
}

unsigned int disk_count_paths(const char *name)
{
	unsigned int n = 0;

	(void)for_each_sysfs_entry(name, "slaves", count_entry, &n);
	return n;
}

struct descent {
	struct disk_list *disks;
	bool any;
};

static int collect_backing_disks(const char *name, void *userdata);

/*
 * Collects the backing disks of the whole device to which a partition belongs. In sysfs, that
 * device is the partition's parent directory.
 */
static int collect_partition_parent(const char *partition, struct descent *above)
{
	char link[PATH_MAX], path[PATH_MAX];

	(void)snprintf(link, sizeof link, CLASS "%s", partition);
	if (!realpath(link, path))
		return -errno;
	*strrchr(path, '/') = '\0';
	return collect_backing_disks(strrchr(path, '/') + 1, above);
}

static int collect_backing_disks(const char *name, void *userdata)
{
	struct descent *above = userdata, here = {.disks = above->disks};
	int r;

	above->any = true;
	if (has_sysfs_file(name, "partition"))
		return collect_partition_parent(name, above);
	r = disk_is_multipath(name)
		    ? 0
		    : for_each_sysfs_entry(name, "slaves", collect_backing_disks, &here);
	return r < 0 || here.any ? r : disk_list_add(above->disks, name);
}

int disk_list_add_backing(struct disk_list *disks, const char *device,
			  char errmsg[static DISK_ERRMSG_SIZE])
{
	struct descent top = {.disks = disks};
	char link[64], path[PATH_MAX];
	struct stat st;
	int r;

	if (stat(device, &st) < 0)
		return set_errmsg(errmsg, DISK_ERRMSG_SIZE, -errno, "%.48s: %.40s", device,
				  strerror(errno));
	(void)snprintf(link, sizeof link, "/sys/dev/block/%u:%u", major(st.st_rdev),
		       minor(st.st_rdev));
	if (!S_ISBLK(st.st_mode) || !realpath(link, path))
		return set_errmsg(errmsg, DISK_ERRMSG_SIZE, -ENOTBLK, "%.64s is not a disk",
				  device);
	r = collect_backing_disks(strrchr(path, '/') + 1, &top);
	return r < 0 ? set_errmsg(errmsg, DISK_ERRMSG_SIZE, r,
				  "cannot find the disks of %.32s: %.24s", device, strerror(-r))
		     : 0;
}

const char *disk_list_find_common(const struct disk_list *a, const struct disk_list *b)
{
	for (size_t i = 0; i < a->n; i++)
		for (size_t k = 0; k < b->n; k++)
			if (strcmp(a->name[i], b->name[k]) == 0)
				return a->name[i];
	return NULL;
}

/* ---- volume groups ---- */

void lvm_volume_group_name(const char *volume, char ret[static LVM_GROUP_SIZE])
{
	char name[LVM_NAME_SIZE];

	lvm_split_path(volume, ret, name);
}

const char *lvm_config_argument(void)
{
	static const char no_hints[] = " devices/hints=\"none\"";
	static char settings[LVM_FILTER_SIZE + sizeof no_hints];

	if (!*settings) {
		lvm_build_filter_config(LVM_HIDE_OURS, settings);
		memcpy(settings + strlen(settings), no_hints, sizeof no_hints);
	}
	return settings;
}

bool lvm_read_system_id(const char *group, uint64_t limit_us, char ret[static LVM_GROUP_SIZE])
{
	const char *argv[] = {"vgs", "--readonly",  "--foreign", "--noheadings",
			      "-o",  "vg_systemid", "--config",	 lvm_config_argument(),
			      group, NULL};
	const struct proc_program program = {.argv = (char *const *)(uintptr_t)argv,
					     .timeout_us = limit_us};
	char printed[2 * LVM_GROUP_SIZE];
	struct proc_output output = {
		.discard_stderr = true, .data = printed, .size = sizeof printed - 1};

	if (proc_run_command(&program, &output) != 0)
		return false;
	printed[output.n] = '\0';
	return sscanf(printed, " %127[A-Za-z0-9._+-]", ret) == 1;
}

int disk_list_add_vg_with_timeout(struct disk_list *disks, const char *volume, uint64_t limit_us,
				  char errmsg[static DISK_ERRMSG_SIZE])
{
	char group[LVM_GROUP_SIZE], found[4096], *rest = found, *device;
	const char *argv[] = {"vgs",	  "--noheadings",	 "-o", "pv_name", group,
			      "--config", lvm_config_argument(), NULL};
	const struct proc_program program = {.argv = (char *const *)(uintptr_t)argv,
					     .timeout_us = limit_us};
	struct proc_output output = {
		.inherit_stderr = true, .data = found, .size = sizeof found - 1};
	bool missing = false;
	int r;

	lvm_volume_group_name(volume, group);
	r = proc_run_command(&program, &output);
	found[output.n] = '\0';
	if (r > 0 && lvm_read_system_id(group, limit_us, found))
		return set_errmsg(errmsg, DISK_ERRMSG_SIZE, -EACCES,
				  "volume group %.20s has another host's LVM system ID. Run: "
				  "holdfast config check",
				  group);
	if (r != 0)
		return set_errmsg(errmsg, DISK_ERRMSG_SIZE, -EIO,
				  "cannot find the volume group %.48s", group);
	while ((device = strsep(&rest, " \t\n"))) {
		missing |= *device && *device != '/'; /* LVM prints "[unknown]" for such a disk */
		r = *device == '/' ? disk_list_add_backing(disks, device, errmsg) : 0;
		if (r < 0)
			return r;
	}
	return missing ? set_errmsg(errmsg, DISK_ERRMSG_SIZE, -ENODEV,
				    "a disk of volume group %.48s is missing", group)
		       : 0;
}

int disk_list_add_volume_group(struct disk_list *disks, const char *volume,
			       char errmsg[static DISK_ERRMSG_SIZE])
{
	return disk_list_add_vg_with_timeout(disks, volume, 0, errmsg);
}

/* ---- walking up the stack ---- */

struct ascent {
	const char *disk;
	bool any;
};

static int is_device_tree_in_use(const char *name, void *userdata);

/*
 * Returns 1 if this entry of a disk's sysfs directory is a partition that is in use. Other entries
 * are skipped.
 */
static int is_partition_in_use(const char *name, void *userdata)
{
	const struct ascent *disk = userdata;

	return strncmp(name, disk->disk, strlen(disk->disk)) == 0 &&
			       has_sysfs_file(name, "partition")
		       ? is_device_tree_in_use(name, userdata)
		       : 0;
}

/*
 * Returns 1 if the device, or any device stacked on it, is opened exclusively, as by a mount. A
 * stacked device that is not open, such as an idle logical volume, writes nothing and does not
 * count.
 */
static int is_device_tree_in_use(const char *name, void *userdata)
{
	struct ascent *below = userdata, here = {.disk = name};
	_cleanup_close_ int fd = -1;
	char path[PATH_MAX];
	int r = for_each_sysfs_entry(name, "holders", is_device_tree_in_use, &here);

	if (below)
		below->any = true;
	if (r == 0 && !has_sysfs_file(name, "partition"))
		r = for_each_sysfs_entry(name, "", is_partition_in_use, &here);
	if (r != 0 || here.any)
		return r;
	(void)snprintf(path, sizeof path, "/dev/%s", name);
	fd = open(path, O_RDONLY | O_EXCL | O_CLOEXEC);
	return fd < 0 && errno == EBUSY;
}

/*
 * Returns whether anything on the disk is in use. A positive result is checked again, because
 * another process that runs the same test opens the disk exclusively for a moment.
 */
bool disk_is_in_use(const char *name)
{
	const struct timespec pause = {.tv_nsec = PAUSE_NS};
	int used = 1;

	for (int i = 0; used && i < TRIES; i++) {
		if (i > 0)
			(void)nanosleep(&pause, NULL);
		used = is_device_tree_in_use(name, NULL);
	}
	return used;
}
