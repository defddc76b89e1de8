/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Activates logical volumes that another node may have changed. `lvchange -ay` leaves the table of
 * an active volume unchanged. `lvchange --refresh` reloads the table, but thin pools, snapshots,
 * caches and RAID keep their own metadata in the kernel across a reload. Mappings that were active
 * while another node used the volume are therefore removed. The removal uses dmsetup, because the
 * volume group's metadata may no longer describe the mappings.
 */
#include "disk/fs/logical_volume.h"

#include "disk/scsi/backing.h"
#include "disk/fs/mount.h"
#include "disk/fs/refresh.h"
#include "disk/scsi/sysfs.h"
#include "lib/util/errmsg.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <time.h>

#define DEVICES_FILE "/etc/lvm/devices/system.devices"
/*
 * Number of attempts to find a new LUN. Several are needed, because multipathd creates its map only
 * after udev has finished.
 */
#define NEW_LUN_TRIES 10
#define NEW_LUN_NS    500000000L

static int run_command(const char *const argv[])
{
	return run_system_program((char *const *)(uintptr_t)argv);
}

/*
 * Runs lvchange. The first attempt hides Holdfast's replicated volumes from LVM, because I/O to
 * them may block. If that attempt fails, the command is repeated with all devices visible, in case
 * the volume group is on a replicated volume.
 */
bool lv_run_lvchange(const char *volume, const char *option)
{
	return run_command((const char *[]){"lvchange", option, volume, "--config",
					    lvm_config_argument(), NULL}) == 0 ||
	       run_command((const char *[]){"lvchange", option, volume, NULL}) == 0;
}

static int list_disks(const char *volume, struct disk_list *ret,
		      char errmsg[static DISK_ERRMSG_SIZE])
{
	ret->n = 0;
	return disk_list_add_volume_group(ret, volume, errmsg);
}

/*
 * A missing physical volume may be a partition or a LUN that another node has added. The search
 * begins with the volume group's own disks, and widens only while the volume is missing (E32).
 */
int lv_find_disks(const char *volume, struct disk_list *ret, char errmsg[static DISK_ERRMSG_SIZE])
{
	const struct timespec pause = {.tv_nsec = NEW_LUN_NS};
	char error[DISK_ERRMSG_SIZE], group[LVM_GROUP_SIZE];
	int r = list_disks(volume, ret, error), tries = 0;

	if (r == -EACCES)
		return set_errmsg(errmsg, DISK_ERRMSG_SIZE, r, "%s", error);
	if (r == -ENODEV) {
		r = refresh_sizes_and_partitions(ret, errmsg);
		if (r < 0)
			return r;
		r = list_disks(volume, ret, error);
	}
	if (r < 0) {
		refresh_unused_disks();
		r = list_disks(volume, ret, error);
	}
	if (r < 0 && refresh_scan_for_luns())
		tries = NEW_LUN_TRIES;
	for (int i = 0; r < 0 && i < tries; i++) {
		if (i > 0)
			(void)nanosleep(&pause, NULL);
		r = list_disks(volume, ret, error);
	}
	lvm_volume_group_name(volume, group);
	if (r >= 0 && tries)
		(void)fprintf(stderr, DISK_REASON "found a new LUN of volume group %.48s\n", group);
	if (r >= 0)
		return 0;
	if (r != -ENODEV && r != -EIO)
		return set_errmsg(errmsg, DISK_ERRMSG_SIZE, r, "%s", error);
	return set_errmsg(errmsg, DISK_ERRMSG_SIZE, r, "%.56s; check %s", error,
			  access(DEVICES_FILE, F_OK) == 0 ? "LUN mapping and lvmdevices"
							  : "LUN mapping and multipath -ll");
}

int lv_lock_volume_group(const char *volume, const char *beside)
{
	const char *slash = strrchr(beside, '/');
	char group[LVM_GROUP_SIZE], path[PATH_MAX];
	int fd;

	if (!slash)
		return -1;
	lvm_volume_group_name(volume, group);
	(void)snprintf(path, sizeof path, "%.*s/lvm-%s.lock", (int)(slash - beside), beside, group);
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	while (fd >= 0 && flock(fd, LOCK_EX) < 0 && errno == EINTR)
		;
	return fd;
}

/* ---- mappings ---- */

/* Appends `part` to a device-mapper name, doubling each hyphen as LVM does. */
static void append_escaped_name(char name[static SYSFS_TEXT_SIZE], const char *part)
{
	size_t n = strlen(name);

	for (; *part && n + 3 < SYSFS_TEXT_SIZE; part++) {
		name[n++] = *part;
		if (*part == '-')
			name[n++] = '-';
	}
	name[n] = '\0';
}

/*
 * Builds the device-mapper name of the logical volume `name` in the same volume group as `volume`.
 */
static void format_mapping_name(const char *volume, const char *name,
				char ret[static SYSFS_TEXT_SIZE])
{
	char group[LVM_GROUP_SIZE];

	lvm_volume_group_name(volume, group);
	ret[0] = '\0';
	append_escaped_name(ret, group);
	memcpy(ret + strlen(ret), "-", 2);
	append_escaped_name(ret, name);
}

/*
 * Finds the kernel name of an LVM mapping from its device-mapper name. It searches sysfs, because
 * the links in /dev may be missing or stale.
 */
static bool find_mapping_by_name(const char *wanted, char ret[static DISK_NAME_SIZE])
{
	_cleanup_list_ struct sysfs_list all = sysfs_list_directory("", "");
	char label[SYSFS_TEXT_SIZE];

	for (int i = 0; i < all.n; i++) {
		const char *name = all.entry[i]->d_name;

		if (strcmp(sysfs_display_name(name, label), wanted) == 0 &&
		    sysfs_dm_uuid_has_prefix(name, "LVM-"))
			return snprintf(ret, DISK_NAME_SIZE, "%s", name) < DISK_NAME_SIZE;
	}
	return false;
}

static bool find_volume_mapping(const char *volume, char ret[static DISK_NAME_SIZE])
{
	const char *slash = strrchr(volume, '/'), *name = slash ? slash + 1 : volume;
	char mapping[SYSFS_TEXT_SIZE];

	if (strncmp(volume, "/dev/mapper/", strlen("/dev/mapper/")) == 0)
		return find_mapping_by_name(name, ret);
	format_mapping_name(volume, name, mapping);
	return find_mapping_by_name(mapping, ret);
}

enum layer { LAYER_POOL, LAYER_PVMOVE };

/*
 * Lists the active thin pool or pvmove mappings in the volume's LVM volume group. They can be
 * recognized by name, because LVM reserves "pvmove" and "_tdata".
 */
static void find_pool_or_pvmove_mappings(const char *volume, enum layer kind, struct disk_list *ret)
{
	_cleanup_list_ struct sysfs_list all = sysfs_list_directory("", "");
	char prefix[SYSFS_TEXT_SIZE], label[SYSFS_TEXT_SIZE];

	format_mapping_name(volume, kind == LAYER_PVMOVE ? "pvmove" : "", prefix);
	ret->n = 0;
	for (int i = 0; i < all.n; i++) {
		const char *name = all.entry[i]->d_name;

		if (strncmp(sysfs_display_name(name, label), prefix, strlen(prefix)) != 0 ||
		    label[strlen(prefix)] == '-' || !sysfs_dm_uuid_has_prefix(name, "LVM-"))
			continue;
		if (kind == LAYER_PVMOVE || strstr(label, "_tdata"))
			(void)disk_list_add(ret, name);
	}
}

bool lv_group_has_thin_pool_or_pvmove(const char *volume)
{
	struct disk_list pools, moves;

	find_pool_or_pvmove_mappings(volume, LAYER_POOL, &pools);
	find_pool_or_pvmove_mappings(volume, LAYER_PVMOVE, &moves);
	return pools.n + moves.n > 0;
}

/*
 * Removes a device-mapper mapping and all mappings stacked on top of it. The underlying LVM
 * mappings are added to `rest`.
 */
static int remove_mapping_and_holders(const char *name, struct disk_list *rest,
				      char errmsg[static DISK_ERRMSG_SIZE])
{
	_cleanup_list_ struct sysfs_list above = sysfs_list_directory(name, "holders"),
					 below = sysfs_list_directory(name, "slaves");
	char label[SYSFS_TEXT_SIZE];
	int n = 0;

	if (!*sysfs_read_text(name, "dm/name", label))
		return 0; /* The mapping was already removed together with an underlying mapping. */
	if (!sysfs_dm_uuid_has_prefix(name, "LVM-"))
		return set_errmsg(errmsg, DISK_ERRMSG_SIZE, -EBUSY,
				  "cannot refresh the logical volume: %.40s still uses it", label);
	for (int i = 0; i < above.n; i++) {
		int r = remove_mapping_and_holders(above.entry[i]->d_name, rest, errmsg);

		if (r < 0)
			return r;
		n += r;
	}
	for (int i = 0; i < below.n; i++)
		if (sysfs_dm_uuid_has_prefix(below.entry[i]->d_name, "LVM-"))
			(void)disk_list_add(rest, below.entry[i]->d_name);
	if (run_command((const char *[]){"dmsetup", "remove", "--retry", label, NULL}) != 0)
		return set_errmsg(errmsg, DISK_ERRMSG_SIZE, -EBUSY,
				  "cannot remove the old LVM mapping %.32s: it may still be in use",
				  label);
	return n + 1;
}

/*
 * Removes the mappings in `rest` and all LVM mappings connected to them. A mapping that is in use
 * stays: it belongs to a volume that this node has mounted, so it is up to date.
 */
static int remove_unused_mappings(struct disk_list *rest, char errmsg[static DISK_ERRMSG_SIZE])
{
	char name[DISK_NAME_SIZE];
	int n = 0;

	while (rest->n > 0) {
		int r;

		memcpy(name, rest->name[--rest->n], sizeof name);
		r = !sysfs_dm_uuid_has_prefix(name, "LVM-") || disk_is_in_use(name)
			    ? 0
			    : remove_mapping_and_holders(name, rest, errmsg);
		if (r < 0)
			return r;
		n += r;
	}
	return n;
}

/*
 * Adds the volume's thin pool to `mappings` if the pool is active. It can be active even while the
 * volume is not.
 */
static int add_thin_pool_mapping(const char *volume, struct disk_list *mappings,
				 char errmsg[static DISK_ERRMSG_SIZE])
{
	const char *argv[] = {"lvs",	  "--noheadings",	 "-o", "pool_lv", volume,
			      "--config", lvm_config_argument(), NULL};
	char printed[SYSFS_TEXT_SIZE], data[SYSFS_TEXT_SIZE], mapping[SYSFS_TEXT_SIZE], *pool;
	struct proc_output output = {
		.inherit_stderr = true, .data = printed, .size = sizeof printed - 1};
	const struct proc_program program = {.argv = (char *const *)(uintptr_t)argv};
	char name[DISK_NAME_SIZE];

	if (proc_run_command(&program, &output) != 0) {
		/* try again without hiding replicated volumes, as lv_run_lvchange() does */
		argv[5] = NULL;
		output.n = 0;
		if (proc_run_command(&program, &output) != 0)
			return set_errmsg(errmsg, DISK_ERRMSG_SIZE, -EIO,
					  "cannot find the thin pool of %.48s: lvs failed", volume);
	}
	printed[output.n] = '\0';
	pool = printed + strspn(printed, " ");
	pool[strcspn(pool, " \n")] = '\0';
	(void)snprintf(data, sizeof data, "%.128s_tdata", pool);
	format_mapping_name(volume, data, mapping);
	if (find_mapping_by_name(mapping, name))
		(void)disk_list_add(mappings, name);
	return 0;
}

int lv_remove_mappings(const char *volume, char errmsg[static DISK_ERRMSG_SIZE])
{
	struct disk_list mappings, pools;
	char name[DISK_NAME_SIZE];
	int r;

	find_pool_or_pvmove_mappings(volume, LAYER_PVMOVE, &mappings);
	find_pool_or_pvmove_mappings(volume, LAYER_POOL, &pools);
	r = pools.n > 0 ? add_thin_pool_mapping(volume, &mappings, errmsg) : 0;
	if (find_volume_mapping(volume, name))
		(void)disk_list_add(&mappings, name);
	return r < 0 ? r : remove_unused_mappings(&mappings, errmsg);
}

int lv_remove_thin_pools_and_pvmoves(const char *volume, char errmsg[static DISK_ERRMSG_SIZE])
{
	struct disk_list mappings, pools;

	find_pool_or_pvmove_mappings(volume, LAYER_PVMOVE, &mappings);
	find_pool_or_pvmove_mappings(volume, LAYER_POOL, &pools);
	for (size_t i = 0; i < pools.n; i++)
		(void)disk_list_add(&mappings, pools.name[i]);
	return remove_unused_mappings(&mappings, errmsg);
}

/* ---- activation ---- */

/*
 * Runs lvchange. If that fails, rescans the disks and runs it again, because a table cannot be
 * loaded while a physical volume is missing, or appears smaller on this node than LVM expects.
 */
static int lvchange_with_rescan(const char *volume, const char *option,
				char errmsg[static DISK_ERRMSG_SIZE])
{
	struct disk_list disks;
	int r;

	if (lv_run_lvchange(volume, option))
		return 0;
	r = lv_find_disks(volume, &disks, errmsg);
	if (r >= 0)
		r = refresh_sizes_and_partitions(&disks, errmsg);
	if (r < 0 || lv_run_lvchange(volume, option))
		return r;
	return set_errmsg(errmsg, DISK_ERRMSG_SIZE, -EIO,
			  "cannot %s the logical volume: \"lvchange %s\" failed; see the journal",
			  option[1] == 'a' ? "activate" : "refresh", option);
}

/*
 * Returns whether the volume's mapping is among the devices that existed before the activation.
 * This detects a volume that was renamed on another node and was still active here under its
 * previous name.
 */
static bool was_mapping_active(const struct sysfs_list *before, const char *volume)
{
	char name[DISK_NAME_SIZE];

	if (!find_volume_mapping(volume, name))
		return false;
	for (int i = 0; i < before->n; i++)
		if (strcmp(before->entry[i]->d_name, name) == 0)
			return true;
	return false;
}

int lv_activate(const char *volume, char errmsg[static DISK_ERRMSG_SIZE])
{
	_cleanup_list_ struct sysfs_list before = {0};
	int r = lv_remove_mappings(volume, errmsg);

	if (r < 0)
		return r;
	before = sysfs_list_directory("", "");
	r = lvchange_with_rescan(volume, "-ay", errmsg);
	if (r < 0 || !was_mapping_active(&before, volume))
		return r;
	r = lv_remove_mappings(volume, errmsg);
	return r <= 0 ? r : lvchange_with_rescan(volume, "-ay", errmsg);
}

static bool has_lvm_layer_below(const char *name)
{
	_cleanup_list_ struct sysfs_list below = sysfs_list_directory(name, "slaves");

	for (int i = 0; i < below.n; i++)
		if (sysfs_dm_uuid_has_prefix(below.entry[i]->d_name, "LVM-"))
			return true;
	return false;
}

static int reload_lvs_recursively(const char *name, char errmsg[static DISK_ERRMSG_SIZE])
{
	_cleanup_list_ struct sysfs_list below = sysfs_list_directory(name, "slaves");
	char mapping[SYSFS_TEXT_SIZE], volume[PATH_MAX];
	int r, n = 0;

	if (!*sysfs_read_text(name, "dm/name", mapping))
		/*
		 * The device is not a device-mapper mapping, so there is nothing to reload. It is a
		 * plain disk, or a DRBD device, whose backing volume is not shared.
		 */
		return 0;
	if (sysfs_dm_uuid_has_prefix(name, "LVM-")) {
		(void)snprintf(volume, sizeof volume, "/dev/mapper/%s", mapping);
		/*
		 * A plain logical volume is refreshed in place. Only a layered volume (thin, RAID,
		 * cached) is removed and reactivated. Reactivating is riskier: if the reactivation
		 * fails, the device stays missing, because Holdfast does not activate it at the
		 * next start.
		 */
		r = has_lvm_layer_below(name) ? lv_activate(volume, errmsg)
					      : lvchange_with_rescan(volume, "--refresh", errmsg);
		return r < 0 ? r : 1;
	}
	for (int i = 0; i < below.n; i++) {
		r = reload_lvs_recursively(below.entry[i]->d_name, errmsg);
		if (r < 0)
			return r;
		n += r;
	}
	return n;
}

int lv_reload_backing_volumes(const char *device, char errmsg[static DISK_ERRMSG_SIZE])
{
	char name[DISK_NAME_SIZE];

	return sysfs_kernel_name(device, name) ? reload_lvs_recursively(name, errmsg) : 0;
}
