/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Mounts, checks and unmounts a file system that one node at a time may use. */
#include "disk/fs/mount.h"

#include "disk/scsi/backing.h"
#include "disk/fs/holders.h"
#include "disk/fs/logical_volume.h"
#include "disk/scsi/queueing.h"
#include "disk/fs/refresh.h"
#include "disk/scsi/reserved_set.h"
#include "disk/scsi/scsi.h"
#include "disk/scsi/sysfs.h"
#include "lib/util/cleanup.h"
#include "lib/util/ext4.h"
#include "lib/util/file.h"
#include "lib/util/hash.h"
#include "lib/util/mountinfo.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <glob.h>
#include <inttypes.h>
#include <libmount/libmount.h>
#include <linux/fs.h>
#include <linux/openat2.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

/* ---- block devices: whether they are in use, and whether they respond ---- */

#define BLOCK	      4096
#define FREE_TRIES    5
#define FREE_PAUSE_US 50000

/*
 * Opens the device exclusively and drops its cached data. Returns 0, -EBUSY if the device is
 * mounted or is opened exclusively by a container or another program, or another -errno.
 */
static int try_exclusive_open_and_flush(const char *device)
{
	_cleanup_close_ int fd = open(device, O_RDONLY | O_EXCL | O_CLOEXEC);

	if (fd < 0)
		return -errno;
	/*
	 * Drop the cached data, because another node may have written to the device since they were
	 * read.
	 */
	return ioctl(fd, BLKFLSBUF, 0) < 0 ? -errno : 0;
}

/*
 * Like try_exclusive_open_and_flush(), but retries, because another process that runs the same test
 * holds the device for a moment.
 */
static int wait_until_device_free(const char *device)
{
	int r = try_exclusive_open_and_flush(device);

	for (int i = 0; r == -EBUSY && i < FREE_TRIES; i++) {
		(void)usleep(FREE_PAUSE_US);
		r = try_exclusive_open_and_flush(device);
	}
	return r;
}

/* Reads a block, bypassing the page cache. Returns 0 or -errno. */
static int read_first_block(const char *device)
{
	static uint8_t block[BLOCK] __attribute__((aligned(BLOCK)));
	_cleanup_close_ int fd = open(device, O_RDONLY | O_DIRECT | O_CLOEXEC);
	ssize_t n = fd < 0 ? -1 : pread(fd, block, BLOCK, 0);

	return n == BLOCK ? 0 : n < 0 ? -errno : -EIO;
}

/* ---- mount points, including those that another mount hides ---- */

/* Creates the directory and its parents. Returns 0 or -errno. */
static int create_mount_point(const char *path)
{
	char part[PATH_MAX];

	for (size_t i = 1; i <= strlen(path) && i < sizeof part; i++) {
		if (path[i] != '/' && path[i] != '\0')
			continue;
		(void)snprintf(part, sizeof part, "%.*s", (int)i, path);
		if (mkdir(part, 0755) < 0 && errno != EEXIST)
			return -errno;
	}
	return 0;
}

static bool is_on_other_mount(const struct statx *st, int id)
{
	return st->stx_mask & STATX_MNT_ID && st->stx_mnt_id != (uint64_t)id;
}

/* Returns whether the mount with this ID at `path` is covered by another mount. */
static bool is_mount_point_hidden(const char *path, int id)
{
	struct statx st;

	if (statx(AT_FDCWD, path, AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT, STATX_MNT_ID, &st) < 0)
		return errno == ENOENT || errno == ENOTDIR;
	return is_on_other_mount(&st, id);
}

/*
 * Returns whether the file system at `path` has shut down after a failed journal write, which the
 * mount options may not show. On XFS, stat(2) fails.
 */
static bool is_filesystem_shut_down(const char *path)
{
	struct statx st;

	if (statx(AT_FDCWD, path, AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT, STATX_TYPE, &st) < 0)
		return errno == EIO;
	return ext4_has_aborted(path);
}

/* The mount table has no links, but an account can replace a directory above a mount with one. */
static int open_without_links(const char *directory, unsigned int flags)
{
	const struct open_how how = {.flags = flags | O_DIRECTORY | O_CLOEXEC,
				     .resolve = RESOLVE_NO_SYMLINKS};

	return (int)syscall(SYS_openat2, AT_FDCWD, directory, &how, sizeof how);
}

/*
 * Builds a path to a mount point that another mount hides. Returns a descriptor that must stay open
 * while the path is used, or -errno. `around` is the mount point of the parent mount.
 *
 * No ordinary path leads to a directory that is covered by a mount. But a non-recursive clone of
 * the parent mount exposes the directory and yields its file handle, which can be opened without a
 * path.
 */
static int open_hidden_mount_point(const char *around, const char *path, char ret[static PATH_MAX])
{
	_cleanup_close_ int root = open_without_links(around, O_RDONLY), copy = -1;
	const char *name = strrchr(path, '/') + 1;
	size_t n = strcmp(around, "/") == 0 ? 0 : strlen(around);
	_cleanup_free_ struct file_handle *handle = malloc(sizeof *handle + MAX_HANDLE_SZ);
	char directory[PATH_MAX];
	int fd, id;

	if (root < 0 || !handle || strncmp(path, around, n) != 0 || path[n] != '/')
		return -EINVAL;
	copy = (int)syscall(SYS_open_tree, root, "",
			    AT_EMPTY_PATH | OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
	(void)snprintf(directory, sizeof directory, ".%.*s", (int)(name - path - 1 - (ptrdiff_t)n),
		       path + n);
	handle->handle_bytes = MAX_HANDLE_SZ;
	if (copy < 0 || name_to_handle_at(copy, directory, handle, &id, 0) < 0)
		return -errno;
	fd = open_by_handle_at(root, handle, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	(void)snprintf(ret, PATH_MAX, "/proc/self/fd/%d/%.200s", fd, name);
	return fd;
}

/* ---- the mount record, which names the device even after its udev links have gone ---- */

#define RECORD_MAX 8192
#define BOOT_ID	   "/proc/sys/kernel/random/boot_id"

/*
 * The contents of the file that records which device this node has mounted for a resource. The file
 * is valid until the next reboot.
 */
struct mount_record {
	char *text; /* the allocated contents of the file; NULL: there is no valid file */
	const char *device;
	/* this node's identity for SCSI reservations; `fenced` is not recorded */
	struct scsi_pr_node node;
};

/*
 * Returns the kernel's boot ID as an allocated string, which is empty if the kernel provides none.
 */
static char *read_boot_id(void)
{
	char *text = NULL;
	mode_t mode;
	size_t n;

	if (file_load(BOOT_ID, RECORD_MAX, &text, &n, &mode) < 0)
		return strdup("");
	text[strcspn(text, "\n")] = '\0';
	return text;
}

static void mount_record_free(const struct mount_record *record)
{
	free(record->text);
}

static void mount_record_read(const char *path, struct mount_record *ret)
{
	_cleanup_free_ char *boot = read_boot_id();
	const char *written;
	char *rest;
	mode_t mode;
	size_t n;

	*ret = (struct mount_record){0};
	if (!*path || file_load(path, RECORD_MAX, &ret->text, &n, &mode) < 0)
		return;
	rest = ret->text;
	written = strsep(&rest, "\n");
	ret->device = strsep(&rest, "\n");
	ret->node.cluster = strsep(&rest, "\n");
	ret->node.name = strsep(&rest, "\n");
	ret->node.nodes = strsep(&rest, "\n");
	if (ret->node.nodes && boot && strcmp(written, boot) == 0)
		return;
	mount_record_free(ret); /* the file was written before the last reboot */
	*ret = (struct mount_record){0};
}

/*
 * Writes the file that records the mounted device and the identity under which its disks are
 * reserved. Returns 0 or -errno.
 */
static int mount_record_write(const char *path, const char *device, const struct scsi_pr_node *node)
{
	_cleanup_free_ char *boot = read_boot_id(), *text = NULL;
	int n;

	if (!*path)
		return 0;
	n = boot ? asprintf(&text, "%s\n%s\n%s\n%s\n%s\n", boot, device, node->cluster, node->name,
			    node->nodes)
		 : -1;
	if (n < 0) {
		text = NULL; /* asprintf() leaves the pointer undefined on failure */
		return -ENOMEM;
	}
	return file_write_atomic(path, text, (size_t)n, NULL);
}

/* The state of one mount, unmount or check of a file system. */
struct mount_op {
	const struct mount_spec *spec;
	struct libmnt_cache *cache;
	struct libmnt_table *mounts; /* the mount table, as last read */
	char *device;		     /* `spec->device`, resolved; NULL: it does not exist */
	struct mount_record record;
	bool mounted_by_us; /* Holdfast has mounted the device, and has not released it since */
	bool urgent;	    /* kill the processes that use the file system at once */
	/* for a stop: a multipath map has no path, so LVM and SCSI commands would fail or hang */
	bool no_path;
	struct disk_list disks;
	char *errmsg;
};

#define set_errmsg(op, ...) ((void)snprintf((op)->errmsg, MOUNT_ERRMSG_SIZE, __VA_ARGS__))

static void mount_op_free(struct mount_op *op)
{
	mnt_unref_table(op->mounts);
	mnt_unref_cache(op->cache);
	mount_record_free(&op->record);
	free(op->device);
}

static bool is_user_mount(struct libmnt_fs *fs)
{
	return mountinfo_is_user_mount(mnt_fs_get_fstype(fs) ?: "",
				       mnt_fs_get_fs_options(fs) ?: "");
}

/* A user's mount must not pass for a mount of our device. */
static bool replace_sources_of_user_mounts(struct libmnt_table *mounts)
{
	struct libmnt_iter *i = mnt_new_iter(MNT_ITER_FORWARD);
	struct libmnt_fs *fs;
	bool ok = i;

	while (ok && mnt_table_next_fs(mounts, i, &fs) == 0)
		if (is_user_mount(fs))
			ok = mnt_fs_set_source(fs, MOUNTINFO_USER_SOURCE) == 0;
	mnt_free_iter(i);
	return ok;
}

static bool reload_mount_table(struct mount_op *op)
{
	mnt_unref_table(op->mounts);
	op->mounts = mnt_new_table();
	return op->mounts && mnt_table_set_cache(op->mounts, op->cache) == 0 &&
	       mnt_table_parse_file(op->mounts, MOUNTINFO_SELF) == 0 &&
	       replace_sources_of_user_mounts(op->mounts);
}

/*
 * Records the device in the run directory. This is done before mounting, so that a later stop
 * always knows about the mount.
 */
static bool save_mount_record(struct mount_op *op)
{
	int r = mount_record_write(op->spec->record_path, op->device, &op->spec->node);

	if (r < 0)
		set_errmsg(op, "cannot write %.40s: %.32s", op->spec->record_path, strerror(-r));
	return r >= 0;
}

/*
 * Returns whether the device that was recorded at mount time is still in use. If so, that device
 * takes precedence over the configured link or tag. The link or tag may now resolve to another
 * device or to none, because udev removes links when a path fails.
 */
static bool is_recorded_device_in_use(const struct mount_op *op)
{
	const char *device = op->record.device;

	return device && (mnt_table_find_source(op->mounts, device, MNT_ITER_BACKWARD) ||
			  try_exclusive_open_and_flush(device) == -EBUSY);
}

static bool load_mounts_and_device(struct mount_op *op)
{
	const char *found;

	op->cache = mnt_new_cache();
	if (!op->cache || !reload_mount_table(op)) {
		set_errmsg(op, "cannot read the list of mounts");
		return false;
	}
	mount_record_free(&op->record);
	mount_record_read(op->spec->record_path, &op->record);
	op->mounted_by_us = is_recorded_device_in_use(op);
	found = op->mounted_by_us ? op->record.device
				  : mnt_resolve_spec(op->spec->device, op->cache);
	op->device = found ? strdup(found) : NULL;
	return !found || op->device;
}

static bool is_mount_of_our_device(const struct mount_op *op, struct libmnt_fs *fs)
{
	return fs && op->device && mnt_fs_match_source(fs, op->device, op->cache);
}

/* Returns the newest mount of our device at any mount point, or NULL. */
static struct libmnt_fs *find_mount_of_our_device(const struct mount_op *op)
{
	return op->device ? mnt_table_find_source(op->mounts, op->device, MNT_ITER_BACKWARD) : NULL;
}

static struct libmnt_fs *find_mount_at_target(const struct mount_op *op)
{
	return mnt_table_find_target(op->mounts, op->spec->mount_point, MNT_ITER_BACKWARD);
}

/* Returns whether another file system covers our mount point. */
static bool is_our_mount_hidden(const struct mount_op *op)
{
	struct libmnt_fs *existing = find_mount_at_target(op);

	return is_mount_of_our_device(op, existing) &&
	       is_mount_point_hidden(op->spec->mount_point, mnt_fs_get_id(existing));
}

static bool has_mount_option(const char *options, const char *name)
{
	char *value;
	size_t n;

	return options && mnt_optstr_get_option(options, name, &value, &n) == 0;
}

/* ---- the backing disks (docs/design/disk.md, Reservations) ---- */

/*
 * Finds the disks below the device. With `lvm`, finds the disks of the whole volume group instead.
 * The volume group need not be active.
 */
static bool find_backing_disks(struct mount_op *op)
{
	const char *device = op->spec->device;

	op->disks.n = 0;
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): mount_op_free() frees op->device */
	return (op->spec->lvm ? disk_list_add_volume_group(&op->disks, device, op->errmsg)
			      : disk_list_add_backing(&op->disks, op->device, op->errmsg)) >= 0;
}

/*
 * Returns whether one of the file system's disks also holds the quorum disk. That is an error,
 * because such a disk must not be reserved for one node (rule E10).
 */
static bool shares_quorum_disk(struct mount_op *op)
{
	struct disk_list quorum = {0};
	char errmsg[MOUNT_ERRMSG_SIZE];
	const char *same;

	if (!*op->spec->quorum || disk_list_add_backing(&quorum, op->spec->quorum, errmsg) < 0)
		/*
		 * The quorum disk is not attached to this node, so it cannot be one of these disks.
		 */
		return false;
	same = disk_list_find_common(&op->disks, &quorum);
	if (same)
		set_errmsg(op, "cannot reserve %s, because it also holds the quorum disk", same);
	return same;
}

/*
 * Takes the SCSI reservation of the disks for this node, if the resource is configured to use one
 * (rule E3).
 */
static bool reserve_backing_disks(struct mount_op *op)
{
	if (!*op->spec->node.cluster)
		return true;
	/*
	 * Flush the cache before reserving. Stale writes, which the disk still rejects now, would
	 * succeed once this node holds the reservation.
	 */
	if (op->device)
		(void)try_exclusive_open_and_flush(op->device);
	if (op->device && btrfs_is_multi_device(op->device)) {
		set_errmsg(op, "SCSI reservations are not supported for multi-device btrfs. Use "
			       "LVM instead");
		return false;
	}
	return (op->spec->lvm ? lv_find_disks(op->spec->device, &op->disks, op->errmsg) >= 0
			      : find_backing_disks(op)) &&
	       !shares_quorum_disk(op) &&
	       scsi_pr_acquire(&op->disks, &op->spec->node, op->errmsg) == SCSI_PR_OK;
}

static struct reserved_set make_reserved_set(const struct mount_op *op,
					     const struct scsi_pr_node *node)
{
	return (struct reserved_set){.record_path = op->spec->record_path,
				     .device = op->device,
				     .volume = op->spec->lvm ? op->spec->device : NULL,
				     .node = node};
}

/*
 * Checks that the disks of the mount are still reserved for this node (E6). If `update` is set, the
 * reservations are also adjusted to disks that have joined or left the LVM volume group (E34).
 */
static enum scsi_pr_result check_reservations(struct mount_op *op, bool update)
{
	const struct reserved_set set = make_reserved_set(op, &op->record.node);

	if (!op->record.node.cluster || !*op->record.node.cluster)
		return SCSI_PR_OK;
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): mount_op_free() frees op->device */
	return reserved_set_check(&set, update, op->errmsg);
}

static enum scsi_pr_result check_reservations_readonly(struct mount_op *op)
{
	return check_reservations(op, false);
}

/*
 * Releases the SCSI reservations of the disks. The release is skipped while a previous owner may
 * still have queued writes, because unreserved disks would accept those writes (E8).
 */
static void release_backing_disks(struct mount_op *op)
{
	const char *unconfirmed = op->spec->unconfirmed;

	if (!*op->spec->node.cluster || (!op->spec->lvm && !op->device))
		return;
	if (unconfirmed && *unconfirmed)
		set_errmsg(op, "the disk stays reserved, because %.32s may still write to it",
			   unconfirmed);
	else if (op->no_path)
		set_errmsg(op,
			   "the disk reservation was not released, because a multipath map has no "
			   "working path");
	else if (find_backing_disks(op))
		(void)scsi_pr_release(&op->disks, &op->spec->node, op->errmsg);
}

/* ---- start ---- */

static bool is_backed_by_drbd(const char *name)
{
	_cleanup_list_ struct sysfs_list below = sysfs_list_directory(name, "slaves");
	bool found = strncmp(name, "drbd", strlen("drbd")) == 0;

	for (int i = 0; !found && i < below.n; i++)
		found = is_backed_by_drbd(below.entry[i]->d_name);
	return found;
}

static bool is_device_replicated(const char *device)
{
	char name[DISK_NAME_SIZE];

	return sysfs_kernel_name(device, name) && is_backed_by_drbd(name);
}

static bool resolve_device_again(struct mount_op *op)
{
	free(op->device);
	op->device = NULL;
	mnt_unref_cache(
		op->cache); /* drop libmount's cache, which holds the old targets of links */
	if (!load_mounts_and_device(op))
		return false;
	if (op->device && access(op->device, F_OK) == 0)
		return true;
	set_errmsg(op, "there is no device %.64s", op->spec->device);
	return false;
}

/*
 * Reserves the disks of a logical volume and activates it. Old mappings are removed before the
 * reservation, because a thin pool or a RAID volume may write its stale metadata when it is
 * removed. The activation comes after the reservation, because activation may also write to the
 * disks (E31).
 */
static bool prepare_logical_volume(struct mount_op *op)
{
	const char *volume = op->spec->device;
	int dropped = lv_remove_mappings(volume, op->errmsg);

	/* The thin pool cannot be looked up while this node lacks a disk of the group. */
	if (dropped == -EIO && lv_find_disks(volume, &op->disks, op->errmsg) >= 0)
		dropped = lv_remove_mappings(volume, op->errmsg);
	op->disks.n = 0;
	if (dropped > 0)
		(void)fprintf(stderr, DISK_REASON "the logical volume was already active and has "
						  "been reloaded; turn off autoactivation\n");
	return dropped >= 0 && reserve_backing_disks(op) &&
	       refresh_sizes_and_partitions(&op->disks, op->errmsg) >= 0 &&
	       lv_activate(volume, op->errmsg) >= 0 && resolve_device_again(op);
}

/*
 * Reserves the disks of a device that Holdfast does not activate. If the device is a logical
 * volume, its device-mapper table is reloaded twice. The first reload shows which disks to reserve.
 * The second follows the reservation, because the previous owner can change the volume until the
 * disks are reserved (E31).
 */
static bool prepare_device(struct mount_op *op)
{
	int volumes;

	if (!resolve_device_again(op))
		return false;
	volumes = find_mount_of_our_device(op) ? 0
					       : lv_reload_backing_volumes(op->device, op->errmsg);
	if (volumes < 0 || (volumes > 0 && !resolve_device_again(op)) || !reserve_backing_disks(op))
		return false;
	return volumes == 0 || op->disks.n == 0 ||
	       (lv_reload_backing_volumes(op->device, op->errmsg) >= 0 && resolve_device_again(op));
}

/*
 * Refreshes the kernel's view of the disks that the file system will really use, and checks that
 * they accept writes (E30, E33).
 */
static bool verify_backing_disks(struct mount_op *op)
{
	const struct reserved_set set = make_reserved_set(op, &op->spec->node);
	const bool reserved = op->disks.n > 0, refreshed = reserved && op->spec->lvm;
	char ignored[MOUNT_ERRMSG_SIZE] = "", label[SYSFS_TEXT_SIZE];
	struct disk_list below = {0};

	if (disk_list_add_backing(&below, op->device, reserved ? op->errmsg : ignored) < 0)
		return !reserved;
	for (size_t i = 0; reserved && i < below.n; i++)
		if (!disk_list_contains(&op->disks, below.name[i])) {
			set_errmsg(op,
				   "the volume was moved to disk %.32s while starting; try again",
				   sysfs_display_name(below.name[i], label));
			return false;
		}
	/* The list is saved without a reservation too, for mount_fail_queued_io(). */
	if (reserved_set_save(&set, reserved ? &op->disks : &below, op->errmsg) < 0)
		return false;
	if (is_device_replicated(op->device))
		return true; /* the disks below a DRBD device are not shared */
	if (!refreshed && refresh_sizes_and_partitions(&below, op->errmsg) < 0)
		return false;
	for (size_t i = 0; i < below.n && !has_mount_option(op->spec->options, "ro"); i++)
		if (scsi_check_writable(below.name[i], op->errmsg) < 0)
			return false;
	return true;
}

static bool detect_filesystem_type(struct mount_op *op, char **ret)
{
	int ambiguous = 0;

	if (*op->spec->filesystem) {
		*ret = strdup(op->spec->filesystem);
		return *ret != NULL;
	}
	*ret = mnt_get_fstype(op->device, &ambiguous, NULL);
	if (!*ret)
		set_errmsg(op, "%.48s has %s file system", op->device,
			   ambiguous ? "more than one" : "no");
	return *ret != NULL;
}

/*
 * Runs fsck if it is enabled and needed, and returns whether the file system may be mounted. The
 * exit codes 1 (errors repaired) and 2 (which concerns only the root file system) count as success.
 */
static bool run_fsck_if_needed(struct mount_op *op, const char *filesystem)
{
	char program[32];
	char *argv[] = {program, (char[]){"-a"}, op->device, NULL};
	int code;

	if (!op->spec->check || !ext_needs_fsck(op->device))
		return true;
	(void)snprintf(program, sizeof program, "fsck.%.24s", filesystem);
	code = run_system_program(argv);
	if (code == -ENOENT || (code >= 0 && (code & ~3) == 0))
		return true;
	set_errmsg(op, "%.32s needs a manual check: %.24s exited with %d", op->device, program,
		   code);
	return false;
}

static enum mount_result mount_filesystem(struct mount_op *op, const char *filesystem)
{
	const struct mount_spec *v = op->spec;
	struct libmnt_context *context = mnt_new_context();
	char text[MOUNT_ERRMSG_SIZE] = "";
	int r = -ENOMEM;

	if (context && mnt_context_set_source(context, op->device) == 0 &&
	    mnt_context_set_target(context, v->mount_point) == 0 &&
	    mnt_context_set_fstype(context, filesystem) == 0 &&
	    mnt_context_set_options(context, *v->options ? v->options : NULL) == 0 &&
	    /*
	     * Disable libmount's fallback to a read-only mount for a write-protected disk. The
	     * service would otherwise start on a file system that it cannot write to.
	     */
	    mnt_context_enable_rwonly_mount(context, !has_mount_option(v->options, "ro")) == 0) {
		r = mnt_context_mount(context);
		r = mnt_context_get_excode(context, r, text, sizeof text);
	}
	mnt_free_context(context);
	if (r != 0)
		set_errmsg(op, "cannot mount it: %.70s", *text ? text : strerror(ENOMEM));
	return r == 0 ? MOUNT_DONE : MOUNT_FAILED;
}

/*
 * Updates the mount record if the mount table names a different device from the one that was
 * mounted. The kernel may list a btrfs with several devices under any one of them.
 */
static bool record_device_from_mount_table(struct mount_op *op)
{
	struct libmnt_fs *existing = reload_mount_table(op) ? find_mount_at_target(op) : NULL;
	const char *source = existing ? mnt_fs_get_source(existing) : NULL;

	if (!source || is_mount_of_our_device(op, existing))
		return true;
	free(op->device);
	op->device = strdup(source);
	return op->device && save_mount_record(op);
}

/* Returns whether there is a file below `directory`, among its first entries. */
static bool contains_file(const char *directory)
{
	FTS *tree = fts_open((char *[]){(char *)(uintptr_t)directory, NULL},
			     FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR | FTS_XDEV, NULL);
	const FTSENT *entry = NULL;

	for (int i = 0; tree && i < 1000 && (entry = fts_read(tree)) && entry->fts_info != FTS_F;
	     i++)
		continue;
	bool found = entry && entry->fts_info == FTS_F;

	if (tree)
		(void)fts_close(tree);
	return found;
}

/* A file system that has ever had a file was put there on purpose, so it may cover anything. */
static bool is_file_system_unused(const char *mount_point)
{
	struct statx st;

	return statx(AT_FDCWD, mount_point, 0, STATX_BTIME | STATX_MTIME, &st) == 0 &&
	       st.stx_mask & STATX_BTIME && st.stx_mtime.tv_sec <= st.stx_btime.tv_sec &&
	       !contains_file(mount_point);
}

/*
 * Mounts the file system, unless it is new and would hide the data of a service (E35). A refusal is
 * noted on the file system, because the group would otherwise start without its data elsewhere.
 */
static bool mount_without_hiding_files(struct mount_op *op, const char *filesystem)
{
	static const char attribute[] = "trusted.holdfast.hides";
	char self[HOST_NAME_MAX + 1] = "", host[HOST_NAME_MAX + 1] = "";
	const char *mount_point = op->spec->mount_point;
	bool covers_files = contains_file(mount_point);

	if (mount_filesystem(op, filesystem) != MOUNT_DONE)
		return false;
	if (!is_file_system_unused(mount_point))
		return true;
	(void)gethostname(self, sizeof self - 1);
	if (covers_files)
		(void)setxattr(mount_point, attribute, self, strlen(self), 0);
	if (getxattr(mount_point, attribute, host, sizeof host - 1) < 0 && !covers_files)
		return true;
	if (!covers_files && strcmp(host, self) == 0 && removexattr(mount_point, attribute) == 0)
		return true;
	(void)umount2(mount_point, 0);
	set_errmsg(op, "it is empty, and would hide the files in %.24s on %.16s", mount_point,
		   covers_files ? self : host);
	return false;
}

static enum mount_result fsck_and_mount(struct mount_op *op)
{
	_cleanup_free_ char *filesystem = NULL;
	int r = wait_until_device_free(op->device);

	if (r < 0) {
		set_errmsg(op,
			   r == -EBUSY ? "%.40s is in use by another program or container"
				       : "%.40s cannot be opened",
			   op->device);
		return MOUNT_FAILED;
	}
	if (!detect_filesystem_type(op, &filesystem))
		return MOUNT_FAILED;
	if (strcmp(filesystem, "ext4") == 0 &&
	    ext_clear_mmp_if_safe(op->device, op->disks.n ? NULL : op->spec->node.fenced) < 0)
		(void)fprintf(stderr,
			      "%s may be mounted on another node; checking this can take up to a "
			      "minute\n",
			      op->device);
	if (!run_fsck_if_needed(op, filesystem) || !save_mount_record(op) ||
	    !mount_without_hiding_files(op, filesystem))
		return MOUNT_FAILED;
	return record_device_from_mount_table(op) ? MOUNT_DONE : MOUNT_FAILED;
}

static enum mount_result prepare_storage_and_mount(struct mount_op *op)
{
	const struct mount_spec *v = op->spec;
	_cleanup_close_ int lock = v->lvm ? lv_lock_volume_group(v->device, v->record_path) : -1;
	struct libmnt_fs *existing;
	int r;

	if (!(v->lvm ? prepare_logical_volume(op) : prepare_device(op)))
		return MOUNT_FAILED;
	if (lock >= 0 && !lv_group_has_thin_pool_or_pvmove(v->device))
		(void)flock(lock, LOCK_UN); /* unlock early, because fsck may take a long time */
	/*
	 * Resolve the device again, because a partition that was updated may have a new device
	 * number.
	 */
	if (!verify_backing_disks(op) || !resolve_device_again(op))
		return MOUNT_FAILED;
	existing = find_mount_at_target(op);
	if (is_mount_of_our_device(op, existing))
		return save_mount_record(op) ? MOUNT_DONE : MOUNT_FAILED;
	if (existing) {
		set_errmsg(op, "%.32s is already mounted on the mount point",
			   mnt_fs_get_source(existing));
		return MOUNT_FAILED;
	}
	existing = find_mount_of_our_device(op);
	if (existing) {
		set_errmsg(op, "the device is already mounted on %.60s",
			   mnt_fs_get_target(existing));
		return MOUNT_FAILED;
	}
	r = create_mount_point(op->spec->mount_point);
	if (r < 0) {
		set_errmsg(op, "cannot create the mount point: %.48s", strerror(-r));
		return MOUNT_FAILED;
	}
	return fsck_and_mount(op);
}

static bool has_gone_read_only(const struct mount_spec *spec, struct libmnt_fs *fs);

/*
 * Returns whether Holdfast's mount still exists, but the kernel has made its file system read-only
 * or shut it down after I/O errors.
 */
static bool has_mount_failed_with_io_errors(const struct mount_spec *spec)
{
	char ignored[MOUNT_ERRMSG_SIZE];
	_cleanup_(mount_op_free) struct mount_op op = {.spec = spec, .errmsg = ignored};

	return load_mounts_and_device(&op) && op.mounted_by_us &&
	       is_mount_of_our_device(&op, find_mount_at_target(&op)) &&
	       (has_gone_read_only(spec, find_mount_at_target(&op)) ||
		is_filesystem_shut_down(spec->mount_point));
}

/*
 * Returns whether a mount that an earlier stop has left behind is unusable. The mount is unusable
 * if another node has reserved the disk since then (E6), if the mount's I/O was made to fail (E14),
 * or if another mount hides it (G31).
 */
static bool is_stale_mount(const struct mount_spec *spec, char errmsg[static MOUNT_ERRMSG_SIZE])
{
	_cleanup_(mount_op_free) struct mount_op op = {.spec = spec, .errmsg = errmsg};

	return has_mount_failed_with_io_errors(spec) ||
	       (load_mounts_and_device(&op) &&
		((op.mounted_by_us && check_reservations_readonly(&op) == SCSI_PR_TAKEN) ||
		 is_our_mount_hidden(&op)));
}

enum mount_result mount_start(const struct mount_spec *spec, char errmsg[static MOUNT_ERRMSG_SIZE])
{
	_cleanup_(mount_op_free) struct mount_op op = {.spec = spec, .errmsg = errmsg};
	enum mount_result result;

	if (is_stale_mount(spec, errmsg) && mount_stop(spec, errmsg) != MOUNT_DONE &&
	    has_mount_failed_with_io_errors(spec))
		return MOUNT_FAILED;
	/* A stop may have just turned queueing off. The daemon retries if this fails (E15). */
	(void)queueing_restore(spec->record_path, errmsg);
	errmsg[0] = '\0';
	/*
	 * An error is ignored, because the mount record goes into the same directory, and a failure
	 * to write that record is reported.
	 */
	(void)!queueing_create_journal(spec->record_path);
	result = prepare_storage_and_mount(&op);
	/*
	 * Check the reservation again, because a start or stop of another resource on the same disk
	 * may have run concurrently.
	 */
	if (result == MOUNT_DONE && op.disks.n &&
	    scsi_pr_check_held(&op.disks, &spec->node, errmsg) != SCSI_PR_OK)
		return MOUNT_FAILED;
	return result;
}

/* ---- stop ---- */

static void report_killed_users(struct mount_op *op, const struct proc_users *users)
{
	if (users->names[0])
		set_errmsg(op, "killed %.56s%s to allow the unmount", users->names,
			   users->n > 2 ? " and others" : "");
}

/*
 * Returns whether `fs` is a bind mount of an unrelated file system, such as /dev or /proc in a
 * chroot, or a directory from another disk. Processes that use such a file system are not users of
 * the resource's disk.
 */
static bool is_foreign_bind_mount(const struct mount_op *op, struct libmnt_fs *fs)
{
	struct libmnt_iter *i = mnt_new_iter(MNT_ITER_FORWARD);
	struct libmnt_fs *other;
	bool found = false;

	while (i && !found && mnt_table_next_fs(op->mounts, i, &other) == 0)
		found = other != fs && mnt_fs_get_devno(other) == mnt_fs_get_devno(fs);
	mnt_free_iter(i);
	return found && !is_mount_of_our_device(op, fs);
}

/*
 * Builds a path to this mount, even if another mount hides it (G31). Returns a descriptor that must
 * stay open while the path is used, or -errno.
 */
static int open_path_to_mount(const struct mount_op *op, struct libmnt_fs *fs,
			      char ret[static PATH_MAX])
{
	struct libmnt_iter *i = mnt_new_iter(MNT_ITER_FORWARD);
	const char *target = mnt_fs_get_target(fs), *name = basename(target);
	struct libmnt_fs *around;
	int fd = -1;

	while (i && is_mount_point_hidden(target, mnt_fs_get_id(fs)) && fd < 0 &&
	       mnt_table_next_fs(op->mounts, i, &around) == 0)
		if (mnt_fs_get_id(around) == mnt_fs_get_parent_id(fs))
			fd = open_hidden_mount_point(mnt_fs_get_target(around), target, ret);
	mnt_free_iter(i);
	if (fd >= 0)
		return fd;
	(void)snprintf(ret, PATH_MAX, "%.*s", (int)(name - target), target);
	fd = open_without_links(ret, O_PATH);
	if (fd < 0)
		return -errno;
	(void)snprintf(ret, PATH_MAX, "/proc/self/fd/%d/%.255s", fd, name);
	return fd;
}

/*
 * Unmounts `fs`, and terminates the processes that use it. Losing those processes does less harm
 * than exceeding the stop timeout. Returns true once its path no longer leads to the mount.
 */
static bool unmount_killing_users(struct mount_op *op, struct libmnt_fs *fs)
{
	char path[PATH_MAX];
	_cleanup_close_ int fd = open_path_to_mount(op, fs, path);
	const char *target = mnt_fs_get_target(fs);
	/* The kernel does not let root examine a user's FUSE mount, so its users stay unknown. */
	const bool detaches = is_user_mount(fs) || is_foreign_bind_mount(op, fs);
	const int how = UMOUNT_NOFOLLOW | (detaches ? MNT_DETACH : 0);
	struct proc_users users = {.urgent = op->urgent};
	char holder[HOLDER_TEXT_SIZE] = "";
	struct statx st;

	if (fd == -ENOENT)
		return true;
	if (fd < 0) {
		set_errmsg(op, "cannot unmount %.40s: %.32s", target, strerror(-fd));
		return false;
	}
	while (umount2(path, how) < 0) {
		if (errno == EINVAL || errno == ENOENT)
			break; /* another process has unmounted the file system */
		if (errno == EBUSY && statx(AT_FDCWD, path, AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT,
					    STATX_MNT_ID, &st) == 0) {
			dev_t device = makedev(st.stx_dev_major, st.stx_dev_minor);

			/*
			 * If another process has just removed or covered the mount, the path leads
			 * to another file system, whose users must not be killed. The device is
			 * compared as well, because the kernel reuses mount IDs.
			 */
			if (is_on_other_mount(&st, mnt_fs_get_id(fs)) ||
			    (users.device && users.device != device))
				break;
			users.device = device;
			if (device != mnt_fs_get_devno(fs))
				users.superblock = mnt_fs_get_devno(fs);
		} else if (errno == EIO && is_mount_of_our_device(op, fs)) {
			/*
			 * The file system has shut down, so statx() fails; see
			 * is_filesystem_shut_down().
			 */
			users.device = mnt_fs_get_devno(fs);
		} else {
			set_errmsg(op, "cannot unmount %.40s: %.32s", target, strerror(errno));
			return false;
		}
		if (!proc_evict_device_users(&users)) {
			set_errmsg(op, "%.40s is used by %.43s", target,
				   holders_describe(&users, holder));
			return false;
		}
		if (users.includes_init && users.round == 1)
			holders_stop_socket_units(&users, holder);
	}
	if (*holder)
		set_errmsg(op, "stopped %s to allow the unmount", holder);
	report_killed_users(op, &users);
	return true;
}

/*
 * Returns the mount to remove next in order to unmount `top`. Mounts within or on top of `top` come
 * first.
 */
static struct libmnt_fs *find_next_mount_to_remove(const struct mount_op *op, struct libmnt_fs *top)
{
	struct libmnt_iter *i = mnt_new_iter(MNT_ITER_BACKWARD);
	struct libmnt_fs *fs, *found = top;
	size_t n = strlen(mnt_fs_get_target(top));

	while (i && mnt_table_next_fs(op->mounts, i, &fs) == 0) {
		const char *target = mnt_fs_get_target(fs);

		if (strncmp(target, mnt_fs_get_target(top), n) == 0 &&
		    (target[n] == '/' || target[n] == '\0')) {
			found = fs;
			break;
		}
	}
	mnt_free_iter(i);
	return found;
}

/*
 * Removes all mounts of the device, and returns whether that succeeded. A mount that was made
 * outside Holdfast on another mount point is left alone: with a wrong device name, it could be this
 * node's root file system. The stop then fails, because the device is not free.
 */
static bool unmount_all_of_device(struct mount_op *op)
{
	struct libmnt_fs *top, *fs;
	int last = -1;

	while ((top = find_mount_of_our_device(op))) {
		if (!op->mounted_by_us &&
		    !mnt_fs_match_target(top, op->spec->mount_point, op->cache)) {
			set_errmsg(op, "the device is mounted on %.40s, but not by Holdfast",
				   mnt_fs_get_target(top));
			return false;
		}
		fs = find_next_mount_to_remove(op, top);
		/*
		 * If the same mount is still listed after the unmount, its path must have resolved
		 * to a different mount.
		 */
		if (mnt_fs_get_id(fs) == last) {
			set_errmsg(op, "another mount hides %.64s", mnt_fs_get_target(fs));
			return false;
		}
		last = mnt_fs_get_id(fs);
		if (!unmount_killing_users(op, fs) || !reload_mount_table(op))
			return false;
	}
	return true;
}

/*
 * Terminates the processes that keep the device busy after the unmount: containers that have it
 * mounted in their own namespaces, and processes with open files after a lazy unmount. This is done
 * only if Holdfast has mounted the device. Returns false if the device stays busy.
 */
static bool kill_remaining_device_users(struct mount_op *op)
{
	struct proc_users users = {.urgent = op->urgent, .kind = PROC_USERS_OF_MOUNTS};
	struct proc_users lazy = {.urgent = op->urgent, .kind = PROC_USERS_OF_FILES};
	bool has_mounts = op->mounted_by_us, has_files = has_mounts;
	struct stat st;

	if (!op->device || stat(op->device, &st) < 0)
		return true;
	users.device = lazy.device = st.st_rdev;
	while (try_exclusive_open_and_flush(op->device) == -EBUSY) {
		has_mounts = has_mounts && proc_evict_device_users(&users);
		has_files = has_files && proc_evict_device_users(&lazy);
		if (!has_mounts && !has_files) {
			set_errmsg(op, "%.40s is still in use by %s", op->device,
				   op->mounted_by_us ? "the kernel" : "others");
			return false;
		}
		/* An administrator or an automounter may have mounted the device again. */
		if (!reload_mount_table(op) || !unmount_all_of_device(op))
			return false;
	}
	report_killed_users(op, &lazy);
	report_killed_users(op, &users);
	return true;
}

/*
 * Removes the mappings of a thin pool or a pvmove that lvchange has left active, because both write
 * to the disks on their own (rule E31).
 */
static bool remove_thin_pools_and_pvmoves(struct mount_op *op)
{
	_cleanup_close_ int lock = -1;

	if (!lv_group_has_thin_pool_or_pvmove(op->spec->device))
		return true;
	lock = lv_lock_volume_group(op->spec->device, op->spec->record_path);
	return (op->no_path ? lv_remove_thin_pools_and_pvmoves
			    : lv_remove_mappings)(op->spec->device, op->errmsg) >= 0;
}

/*
 * Deactivates the logical volume. If lvchange fails, as it does for a volume that has lost its
 * disk, the mapping is removed directly through the device mapper, because other nodes are waiting
 * for the stop.
 */
static bool deactivate_logical_volume(struct mount_op *op)
{
	if (!op->spec->lvm)
		return true;
	if ((!op->no_path && lv_run_lvchange(op->spec->device, "-an")) || !op->device ||
	    dm_volume_remove(op->device) >= 0)
		return remove_thin_pools_and_pvmoves(op);
	set_errmsg(op, "cannot deactivate the logical volume");
	return false;
}

/*
 * Returns the disks on which this resource can have I/O queued. The list includes all disks of a
 * reserved volume group, because an LVM command writes to every disk of the group, not only to the
 * disks below the file system.
 */
static struct disk_list list_disks_with_possible_io(const struct mount_op *op)
{
	struct disk_list disks = {0};
	char ignored[MOUNT_ERRMSG_SIZE];

	if (op->device && disk_list_add_backing(&disks, op->device, ignored) < 0)
		disks.n = 0;
	if (op->record.node.cluster && *op->record.node.cluster)
		reserved_set_list_saved_disks(op->spec->record_path, &disks);
	return disks;
}

static bool is_blocked_by_pathless_map(const struct mount_op *op)
{
	const struct disk_list disks = list_disks_with_possible_io(op);

	return queueing_would_block_lvm(&disks);
}

/*
 * Fails all I/O that multipath has queued for the resource's disks (rule E14). This is needed even
 * after the unmount, because an unmount does not wait for the writes of an LVM command or of a thin
 * pool.
 */
static bool fail_queued_io(struct mount_op *op)
{
	const struct disk_list disks = list_disks_with_possible_io(op);
	char errmsg[MOUNT_ERRMSG_SIZE];

	if (queueing_disable(op->spec->record_path, &disks, errmsg) >= 0)
		return true;
	set_errmsg(op, "%s", errmsg);
	return false;
}

/*
 * Unmounts the file system and releases its disks. MOUNT_DONE means that this node has no pending
 * write to the disks in any cache or queue (rule E13). This guarantee holds because the kernel
 * releases the device only when all I/O of the file system has completed or failed.
 */
static enum mount_result unmount_and_release(struct mount_op *op)
{
	if (!load_mounts_and_device(op))
		return MOUNT_FAILED;
	/*
	 * If another node has taken the disk's reservation, immediately kill the processes that use
	 * the file system. These processes would read stale data from the cache, and their writes
	 * would be lost.
	 */
	op->urgent = op->spec->urgent || (op->mounted_by_us && !is_blocked_by_pathless_map(op) &&
					  check_reservations_readonly(op) == SCSI_PR_TAKEN);
	if (!unmount_all_of_device(op) || !kill_remaining_device_users(op))
		return MOUNT_FAILED;
	op->no_path = is_blocked_by_pathless_map(op);
	if ((op->no_path && !fail_queued_io(op)) || !deactivate_logical_volume(op))
		return MOUNT_FAILED;
	(void)unlink(op->spec->record_path); /* fails with ENOENT if the device was not mounted */
	release_backing_disks(op);
	/* Queueing stays off until the daemon has stopped the rest of the group (E15). */
	return MOUNT_DONE;
}

enum mount_result mount_fail_queued_io(const struct mount_spec *spec,
				       char errmsg[static MOUNT_ERRMSG_SIZE])
{
	_cleanup_(mount_op_free) struct mount_op op = {.spec = spec, .errmsg = errmsg};
	struct disk_list below;

	errmsg[0] = '\0';
	/*
	 * Read only the mount record. load_mounts_and_device() would open and flush the device,
	 * which could block.
	 */
	mount_record_read(spec->record_path, &op.record);
	if (op.record.device)
		/*
		 * Create the file that records changes to multipath queueing. The file may be
		 * missing, because the start ignores a failure to create it.
		 */
		(void)!queueing_create_journal(spec->record_path);
	else
		/*
		 * After the unmount, the device may be gone while a layer below it, such as a LUKS
		 * mapping, has yet to be closed (E15).
		 */
		reserved_set_list_saved_disks(spec->record_path, &op.disks);
	op.device =
		op.record.device ? strdup(op.record.device) : mnt_resolve_spec(spec->device, NULL);
	below = list_disks_with_possible_io(&op);
	for (size_t i = 0; i < below.n; i++)
		(void)disk_list_add(&op.disks, below.name[i]);
	return queueing_disable(spec->record_path, &op.disks, errmsg) < 0 ? MOUNT_FAILED
									  : MOUNT_DONE;
}

enum mount_result mount_stop(const struct mount_spec *spec, char errmsg[static MOUNT_ERRMSG_SIZE])
{
	_cleanup_(mount_op_free) struct mount_op op = {.spec = spec, .errmsg = errmsg};

	errmsg[0] = '\0';
	return unmount_and_release(&op);
}

/* ---- probes and health checks ---- */

/* Whether the kernel has a file system on the device, in whichever mount namespace. */
static bool has_active_file_system(const char *device)
{
	_cleanup_free_ char *path = realpath(device, NULL);
	char pattern[PATH_MAX];
	glob_t found = {0};
	bool active;

	(void)snprintf(pattern, sizeof pattern, "/sys/fs/{ext4,xfs,f2fs,btrfs/*/devices}/%s",
		       basename(path ?: device));
	active = glob(pattern, GLOB_BRACE, NULL, &found) == 0;
	globfree(&found);
	return active;
}

enum mount_result mount_probe(const struct mount_spec *spec, char errmsg[static MOUNT_ERRMSG_SIZE])
{
	_cleanup_(mount_op_free) struct mount_op op = {.spec = spec, .errmsg = errmsg};
	struct libmnt_fs *fs;

	errmsg[0] = '\0';
	if (!load_mounts_and_device(&op))
		return MOUNT_FAILED;
	fs = find_mount_of_our_device(&op);
	/*
	 * After `umount -l`, or in another mount namespace, our table lacks the file system. The
	 * exclusive open could disturb an administrator's command, so it needs a reason.
	 */
	if (!fs && op.device && (spec->was_in_use || has_active_file_system(op.device)) &&
	    wait_until_device_free(op.device) == -EBUSY) {
		set_errmsg(&op,
			   "end the processes that keep the detached file system open or mounted");
		return MOUNT_IN_USE;
	}
	if (!fs)
		return MOUNT_GONE;
	if (!spec->non_hosting &&
	    (op.mounted_by_us || is_mount_of_our_device(&op, find_mount_at_target(&op))))
		return MOUNT_DONE;
	set_errmsg(&op, "umount %.80s", mnt_fs_get_target(fs));
	return MOUNT_IN_USE;
}

/*
 * Returns whether the file system has become read-only or has shut down, as ext4 and others do
 * after a disk error. Since Linux 6.15 these file systems still show the option "rw" in that state.
 */
static bool has_gone_read_only(const struct mount_spec *spec, struct libmnt_fs *fs)
{
	const char *options = mnt_fs_get_fs_options(fs);

	return has_mount_option(options, "emergency_ro") || has_mount_option(options, "shutdown") ||
	       (has_mount_option(options, "ro") && !has_mount_option(spec->options, "ro"));
}

/* Checks that a block can be read from the device itself, bypassing the page cache. */
static bool check_device_readable(struct mount_op *op)
{
	int r = read_first_block(op->device);

	if (r < 0)
		set_errmsg(op, "%.40s cannot be read: %.32s", op->device, strerror(-r));
	return r >= 0;
}

/* Checks that the file system is mounted, reserved and writable. `update` is as for E34. */
static enum mount_result check_mount(struct mount_op *op, bool update)
{
	const struct mount_spec *spec = op->spec;
	enum scsi_pr_result ours;
	struct libmnt_fs *fs;

	op->errmsg[0] = '\0';
	if (!load_mounts_and_device(op))
		return MOUNT_FAILED;
	fs = find_mount_at_target(op);
	/*
	 * The file system is mounted but its device path is missing. Perhaps udev has only removed
	 * the link.
	 */
	if (fs && (!op->device || access(op->device, F_OK) < 0)) {
		free(op->device);
		op->device = strdup(mnt_fs_get_source(fs));
	}
	if (!fs || !is_mount_of_our_device(op, fs)) {
		set_errmsg(op, "it is not mounted");
		return MOUNT_GONE;
	}
	if (is_our_mount_hidden(op)) {
		set_errmsg(op, "another mount hides it");
		return MOUNT_GONE;
	}
	ours = check_reservations(op, update);
	if (ours != SCSI_PR_OK)
		return ours == SCSI_PR_TAKEN ? MOUNT_GONE : MOUNT_FAILED;
	if (has_gone_read_only(spec, fs)) {
		set_errmsg(op, "the file system has become read-only, possibly after a disk error");
		return MOUNT_GONE;
	}
	if (is_filesystem_shut_down(spec->mount_point)) {
		set_errmsg(op, "the file system has shut down, possibly after a disk error");
		return MOUNT_GONE;
	}
	return MOUNT_DONE;
}

enum mount_result mount_check_health(const struct mount_spec *spec, bool read,
				     char errmsg[static MOUNT_ERRMSG_SIZE])
{
	_cleanup_(mount_op_free) struct mount_op op = {.spec = spec, .errmsg = errmsg};
	enum mount_result r = check_mount(&op, true);

	return r == MOUNT_DONE && read && !check_device_readable(&op) ? MOUNT_GONE : r;
}

enum mount_result mount_check_held(const struct mount_spec *spec,
				   char errmsg[static MOUNT_ERRMSG_SIZE])
{
	_cleanup_(mount_op_free) struct mount_op op = {.spec = spec, .errmsg = errmsg};
	enum mount_result r = check_mount(&op, false);

	if (r != MOUNT_DONE)
		return r;
	if (!op.record.node.cluster || !*op.record.node.cluster) {
		set_errmsg(&op, "its disk was mounted without a reservation");
		return MOUNT_FAILED;
	}
	return disk_list_add_backing(&op.disks, op.device, errmsg) >= 0 &&
			       scsi_pr_check_persistent(&op.disks, errmsg) == SCSI_PR_OK
		       ? MOUNT_DONE
		       : MOUNT_FAILED;
}

enum mount_result mount_flush(const struct mount_spec *spec, char errmsg[static MOUNT_ERRMSG_SIZE])
{
	_cleanup_(mount_op_free) struct mount_op op = {.spec = spec, .errmsg = errmsg};
	_cleanup_close_ int fd = open(spec->mount_point, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd >= 0 && syncfs(fd) == 0)
		return MOUNT_DONE;
	set_errmsg(&op, "cannot flush the file system: %s", strerror(errno));
	return MOUNT_FAILED;
}

enum mount_result mount_test_reservation(const struct mount_spec *spec, bool persistence,
					 char errmsg[static MOUNT_ERRMSG_SIZE])
{
	_cleanup_(mount_op_free) struct mount_op op = {.spec = spec, .errmsg = errmsg};

	errmsg[0] = '\0';
	if (!load_mounts_and_device(&op) || (!spec->lvm && !op.device) ||
	    !find_backing_disks(&op)) {
		errmsg[0] = '\0';
		return MOUNT_GONE;
	}
	enum scsi_pr_result r = persistence ? scsi_pr_test_persistence(&op.disks, errmsg)
					    : scsi_pr_test_support(&op.disks, errmsg);

	return r == SCSI_PR_OK ? MOUNT_DONE : MOUNT_FAILED;
}

/* ---- waiting for a change of mounts ---- */

/* Hashes the lines of the mount table whose source is a device. Returns 0 or -errno. */
static int hash_block_device_mounts(FILE *f, uint64_t *ret)
{
	_cleanup_free_ char *line = NULL;
	size_t size = 0;
	ssize_t n;

	*ret = 0;
	rewind(f);
	while ((n = getline(&line, &size, f)) > 0) {
		const char *end = strstr(line, " - "), *source = end ? strchr(end + 3, ' ') : NULL;

		if (source && strncmp(source, " /dev/", 6) == 0)
			*ret = hash64(*ret, line, (size_t)n);
	}
	return ferror(f) ? -EIO : 0;
}

int mount_wait_for_change(const char *old_hash)
{
	FILE *f = fopen(MOUNTINFO_SELF, "re");
	char now[20] = "";
	uint64_t hash;
	int r = f ? 0 : -errno;

	while (r >= 0) {
		struct pollfd change = {.fd = fileno(f), .events = POLLPRI};

		r = hash_block_device_mounts(f, &hash);
		(void)snprintf(now, sizeof now, "%016" PRIx64, hash);
		if (r < 0 || strcmp(now, old_hash) != 0)
			break;
		if (poll(&change, 1, -1) < 0 &&
		    errno != EINTR) /* poll() also reports changes made since the table was read */
			r = -errno;
	}
	if (f)
		(void)fclose(f);
	if (r >= 0)
		(void)fprintf(stderr, DISK_REASON "%s\n", now);
	return r;
}
