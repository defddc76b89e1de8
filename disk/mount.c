/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "disk/mount.h"

#include "disk/below.h"
#include "disk/logical_volume.h"
#include "disk/queueing.h"
#include "disk/refresh.h"
#include "disk/reserved_set.h"
#include "disk/scsi.h"
#include "disk/sysfs.h"
#include "util/cleanup.h"
#include "util/file.h"
#include "util/hash.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libmount/libmount.h>
#include <linux/fs.h>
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
#include <unistd.h>

/* ---- a block device: whether anybody uses it, and whether it answers ---- */

#define BLOCK	      4096
#define FREE_TRIES    5
#define FREE_PAUSE_US 50000

/* -EBUSY: it is mounted, or a container or another program has opened it for itself alone. */
static int device_in_use(const char *device)
{
	_cleanup_close_ int fd = open(device, O_RDONLY | O_EXCL | O_CLOEXEC);

	if (fd < 0)
		return -errno;
	/* what this node remembers of it may be older than what another one wrote */
	return ioctl(fd, BLKFLSBUF, 0) < 0 ? -errno : 0;
}

/* As device_in_use(): who only looks whether it is in use has it for a moment. */
static int device_wait(const char *device)
{
	int r = device_in_use(device);

	for (int i = 0; r == -EBUSY && i < FREE_TRIES; i++) {
		(void)usleep(FREE_PAUSE_US);
		r = device_in_use(device);
	}
	return r;
}

/* A block, past the page cache. -errno */
static int device_read(const char *device)
{
	static uint8_t block[BLOCK] __attribute__((aligned(BLOCK)));
	_cleanup_close_ int fd = open(device, O_RDONLY | O_DIRECT | O_CLOEXEC);
	ssize_t n = fd < 0 ? -1 : pread(fd, block, BLOCK, 0);

	return n == BLOCK ? 0 : n < 0 ? -errno : -EIO;
}

/* ---- mount points: made, and reached also when another mount hides what is mounted there ---- */

/* With the folders above it. -errno */
static int point_make(const char *path)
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

/* Mount `id`, which is mounted there, is below another one. */
static bool point_is_hidden(const char *path, int id)
{
	struct statx st;

	if (statx(AT_FDCWD, path, AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT, STATX_MNT_ID, &st) < 0)
		return errno == ENOENT || errno == ENOTDIR;
	return st.stx_mask & STATX_MNT_ID && st.stx_mnt_id != (uint64_t)id;
}

/* XFS shuts down after a failed log write. The mount options stay, but stat(2) fails. */
static bool point_is_shut_down(const char *path)
{
	struct statx st;

	return statx(AT_FDCWD, path, AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT, STATX_TYPE, &st) < 0 &&
	       errno == EIO;
}

/*
 * A path to a hidden mount point, for as long as the returned descriptor is open. `around`: the
 * mount point of the mount within which it lies. -errno. No path leads to a folder below a mount.
 * But a copy of the mount that the folder is on, without what is mounted within, shows it and tells
 * its handle; and a handle is opened without a path.
 */
static int point_reach(const char *around, const char *path, char ret[static PATH_MAX])
{
	_cleanup_close_ int root = open(around, O_RDONLY | O_DIRECTORY | O_CLOEXEC), copy = -1;
	const char *name = strrchr(path, '/') + 1;
	size_t n = strcmp(around, "/") == 0 ? 0 : strlen(around);
	_cleanup_free_ struct file_handle *handle = malloc(sizeof *handle + MAX_HANDLE_SZ);
	char folder[PATH_MAX];
	int fd, id;

	if (root < 0 || !handle || strncmp(path, around, n) != 0 || path[n] != '/')
		return -EINVAL;
	copy = (int)syscall(SYS_open_tree, root, "",
			    AT_EMPTY_PATH | OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
	(void)snprintf(folder, sizeof folder, ".%.*s", (int)(name - path - 1 - (ptrdiff_t)n),
		       path + n);
	handle->handle_bytes = MAX_HANDLE_SZ;
	if (copy < 0 || name_to_handle_at(copy, folder, handle, &id, 0) < 0)
		return -errno;
	fd = open_by_handle_at(root, handle, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	(void)snprintf(ret, PATH_MAX, "/proc/self/fd/%d/%.200s", fd, name);
	return fd;
}

/* ---- a file in the run directory, which tells of a mount what its device no longer may ---- */

#define NOTE_MAX 8192
#define BOOT_ID	 "/proc/sys/kernel/random/boot_id"

/* What this node has mounted, until it reboots. */
struct note {
	char *text; /* allocated; NULL: there is none */
	const char *device;
	struct reserve_node node; /* as in struct mount, without `off` */
};

/* Allocated, "" if this kernel does not tell. */
static char *read_boot(void)
{
	char *text = NULL;
	mode_t mode;
	size_t n;

	if (file_load(BOOT_ID, NOTE_MAX, &text, &n, &mode) < 0)
		return strdup("");
	text[strcspn(text, "\n")] = '\0';
	return text;
}

static void note_free(const struct note *note)
{
	free(note->text);
}

static void note_read(const char *path, struct note *ret)
{
	_cleanup_free_ char *boot = read_boot();
	const char *written;
	char *rest;
	mode_t mode;
	size_t n;

	*ret = (struct note){0};
	if (!*path || file_load(path, NOTE_MAX, &ret->text, &n, &mode) < 0)
		return;
	rest = ret->text;
	written = strsep(&rest, "\n");
	ret->device = strsep(&rest, "\n");
	ret->node.cluster = strsep(&rest, "\n");
	ret->node.name = strsep(&rest, "\n");
	ret->node.nodes = strsep(&rest, "\n");
	if (ret->node.nodes && boot && strcmp(written, boot) == 0)
		return;
	note_free(ret); /* a reboot has ended what it tells of */
	*ret = (struct note){0};
}

/* -errno */
static int note_write(const char *path, const char *device, const struct reserve_node *node)
{
	_cleanup_free_ char *boot = read_boot(), *text = NULL;
	int n;

	if (!*path)
		return 0;
	n = boot ? asprintf(&text, "%s\n%s\n%s\n%s\n%s\n", boot, device, node->cluster, node->name,
			    node->nodes)
		 : -1;
	if (n < 0) {
		text = NULL; /* not defined after a failure */
		return -ENOMEM;
	}
	return file_put(path, text, (size_t)n, NULL);
}

/* What a call works with. */
struct work {
	const struct mount *wanted;
	struct libmnt_cache *cache;
	struct libmnt_table *mounts; /* as of the last look */
	char *device;		     /* that `wanted->device` stands for; NULL: there is none */
	struct note note;
	bool noted;    /* we have mounted it, and not freed it since */
	bool urgent;   /* whoever uses it is killed at once */
	bool stranded; /* stop: a map has no path, so LVM and SCSI commands would fail or hang */
	struct reserve_disks disks;
	char *why;
};

#define say(w, ...) ((void)snprintf((w)->why, MOUNT_WHY_SIZE, __VA_ARGS__))

static void done(struct work *w)
{
	mnt_unref_table(w->mounts);
	mnt_unref_cache(w->cache);
	note_free(&w->note);
	free(w->device);
}

static bool look_at_mounts(struct work *w)
{
	mnt_unref_table(w->mounts);
	w->mounts = mnt_new_table();
	return w->mounts && mnt_table_set_cache(w->mounts, w->cache) == 0 &&
	       mnt_table_parse_file(w->mounts, "/proc/self/mountinfo") == 0;
}

/* The note is written before the mount: else a stop might not know of that mount. */
static bool write_note(struct work *w)
{
	int r = note_write(w->wanted->note, w->device, &w->wanted->node);

	if (r < 0)
		say(w, "cannot write %.40s: %.32s", w->wanted->note, strerror(-r));
	return r >= 0;
}

/* While it is mounted a link to the disk, or what a tag stands for, may lead elsewhere or nowhere:
 * udev takes links away when a path to the disk fails. Then only the note tells what is written to,
 * if somebody still has that device. */
static bool is_noted(const struct work *w)
{
	const char *device = w->note.device;

	return device && (mnt_table_find_source(w->mounts, device, MNT_ITER_BACKWARD) ||
			  device_in_use(device) == -EBUSY);
}

static bool begin(struct work *w)
{
	const char *found;

	w->cache = mnt_new_cache();
	if (!w->cache || !look_at_mounts(w)) {
		say(w, "cannot read the list of mounts");
		return false;
	}
	note_free(&w->note);
	note_read(w->wanted->note, &w->note);
	w->noted = is_noted(w);
	found = w->noted ? w->note.device : mnt_resolve_spec(w->wanted->device, w->cache);
	w->device = found ? strdup(found) : NULL;
	return !found || w->device;
}

static bool is_ours(const struct work *w, struct libmnt_fs *fs)
{
	return fs && w->device && mnt_fs_match_source(fs, w->device, w->cache);
}

/* The newest mount of our device, wherever; NULL: there is none. */
static struct libmnt_fs *any_of_ours(const struct work *w)
{
	return w->device ? mnt_table_find_source(w->mounts, w->device, MNT_ITER_BACKWARD) : NULL;
}

static struct libmnt_fs *at_mount_point(const struct work *w)
{
	return mnt_table_find_target(w->mounts, w->wanted->mount_point, MNT_ITER_BACKWARD);
}

/* Whoever uses its mount point meets another file system. */
static bool is_hidden(const struct work *w)
{
	struct libmnt_fs *there = at_mount_point(w);

	return is_ours(w, there) && point_is_hidden(w->wanted->mount_point, mnt_fs_get_id(there));
}

static bool has_option(const char *options, const char *name)
{
	char *value;
	size_t n;

	return options && mnt_optstr_get_option(options, name, &value, &n) == 0;
}

/* ---- the disks below (docs/disk.md, Reservations) ---- */

/* The disks below the device; with `lvm` those of its volume group, which need not be active. */
static bool find_disks(struct work *w)
{
	const char *device = w->wanted->device;

	w->disks.n = 0;
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): done() frees w->device */
	return (w->wanted->lvm ? reserve_add_group(&w->disks, device, w->why)
			       : reserve_add_disks(&w->disks, w->device, w->why)) >= 0;
}

/* The quorum disk must not be on a disk that is reserved for one node (rule E10). */
static bool has_quorum_disk(struct work *w)
{
	struct reserve_disks quorum = {0};
	char why[MOUNT_WHY_SIZE];
	const char *same;

	if (!*w->wanted->quorum || reserve_add_disks(&quorum, w->wanted->quorum, why) < 0)
		return false; /* it is not here, so it is no part of this one */
	same = disks_find_same(&w->disks, &quorum);
	if (same)
		say(w, "the quorum disk is on the same disk (%s), and all nodes write to that",
		    same);
	return same;
}

/* Reserves the disks for this node, if the resource wants that (rule E3). */
static bool take_disks(struct work *w)
{
	if (!*w->wanted->node.cluster)
		return true;
	if (w->device) /* what could not be written is not to be written later */
		(void)device_in_use(w->device);
	if (w->device && btrfs_has_parts(w->device)) {
		say(w, "btrfs has several devices, and reservation needs to know all. Use LVM");
		return false;
	}
	return (w->wanted->lvm ? lv_find_disks(w->wanted->device, &w->disks, w->why) >= 0
			       : find_disks(w)) &&
	       !has_quorum_disk(w) &&
	       reserve_take(&w->disks, &w->wanted->node, w->why) == RESERVE_DONE;
}

static struct reserved_set reserved_set(const struct work *w, const struct reserve_node *node)
{
	return (struct reserved_set){.note = w->wanted->note,
				     .device = w->device,
				     .volume = w->wanted->lvm ? w->wanted->device : NULL,
				     .node = node};
}

/* Whether the disks of what is mounted are still reserved for this node (rule E6). With `update`
 * the reservations follow changes of the volume group (rule E34). */
static enum reserve_result check_reservations(struct work *w, bool update)
{
	const struct reserved_set set = reserved_set(w, &w->note.node);

	if (!w->note.node.cluster || !*w->note.node.cluster)
		return RESERVE_DONE;
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): done() frees w->device */
	return reserved_set_look(&set, update, w->why);
}

static enum reserve_result look_at_disks(struct work *w)
{
	return check_reservations(w, false);
}

/* Rule E8: without a reservation the disk would accept what a former owner still has queued. */
static void leave_disks(struct work *w)
{
	const char *unconfirmed = w->wanted->unconfirmed;

	if (!*w->wanted->node.cluster || (!w->wanted->lvm && !w->device))
		return;
	if (unconfirmed && *unconfirmed)
		say(w, "its reservation is kept, because %.32s may still write to it", unconfirmed);
	else if (w->stranded)
		say(w, "its reservation is left to the next owner: a multipath map has no path");
	else if (find_disks(w))
		(void)reserve_leave(&w->disks, &w->wanted->node, w->why);
}

/* ---- start ---- */

static bool stands_on_drbd(const char *name)
{
	_cleanup_list_ struct sysfs_list below = sysfs_list(name, "slaves");
	bool found = strncmp(name, "drbd", strlen("drbd")) == 0;

	for (int i = 0; !found && i < below.n; i++)
		found = stands_on_drbd(below.entry[i]->d_name);
	return found;
}

static bool is_replicated(const char *device)
{
	char name[RESERVE_NAME_SIZE];

	return sysfs_name_of(device, name) && stands_on_drbd(name);
}

static bool find_device(struct work *w)
{
	free(w->device);
	w->device = NULL;
	mnt_unref_cache(w->cache); /* it remembers where links led */
	if (!begin(w))
		return false;
	if (w->device && access(w->device, F_OK) == 0)
		return true;
	say(w, "there is no device %.64s", w->wanted->device);
	return false;
}

/* Rule E31. Old mappings are removed before the disks are taken, because a thin pool or a RAID
 * volume may write its stale metadata when it is removed. Activation may write, too. */
static bool prepare_logical_volume(struct work *w)
{
	const char *volume = w->wanted->device;
	int dropped = lv_drop(volume, w->why);

	/* The thin pool cannot be looked up while this node lacks a disk of the group. */
	if (dropped == -EIO && lv_find_disks(volume, &w->disks, w->why) >= 0)
		dropped = lv_drop(volume, w->why);
	w->disks.n = 0;
	if (dropped > 0)
		(void)fprintf(stderr, DISK_REASON "the logical volume was already active and has "
						  "been reloaded; turn off autoactivation\n");
	return dropped >= 0 && take_disks(w) && refresh_disks(&w->disks, w->why) >= 0 &&
	       lv_activate(volume, w->why) >= 0 && find_device(w);
}

/* Rule E31. The device may be a logical volume although Holdfast does not activate it. Only its
 * current table tells which disks to take, and their former owner can change it until then. */
static bool prepare_device(struct work *w)
{
	int volumes;

	if (!find_device(w))
		return false;
	volumes = any_of_ours(w) ? 0 : lv_reload_below(w->device, w->why);
	if (volumes < 0 || (volumes > 0 && !find_device(w)) || !take_disks(w))
		return false;
	return volumes == 0 || w->disks.n == 0 ||
	       (lv_reload_below(w->device, w->why) >= 0 && find_device(w));
}

/* Rules E30 and E33, for the disks that the file system will really use. */
static bool verify_disks(struct work *w)
{
	const struct reserved_set set = reserved_set(w, &w->wanted->node);
	const bool reserved = w->disks.n > 0, refreshed = reserved && w->wanted->lvm;
	char ignored[MOUNT_WHY_SIZE] = "", label[SYSFS_TEXT_SIZE];
	struct reserve_disks below = {0};

	if (reserve_add_disks(&below, w->device, reserved ? w->why : ignored) < 0)
		return !reserved;
	for (size_t i = 0; reserved && i < below.n; i++)
		if (!disks_have(&w->disks, below.name[i])) {
			say(w, "the volume moved to %.32s during the start; start it again",
			    sysfs_label(below.name[i], label));
			return false;
		}
	if (reserved && reserved_set_save(&set, &w->disks, w->why) < 0)
		return false;
	if (is_replicated(w->device))
		return true; /* the disks below are local */
	if (!refreshed && refresh_disks(&below, w->why) < 0)
		return false;
	for (size_t i = 0; i < below.n && !has_option(w->wanted->options, "ro"); i++)
		if (scsi_check_writes(below.name[i], w->why) < 0)
			return false;
	return true;
}

static bool find_filesystem(struct work *w, char **ret)
{
	int ambiguous = 0;

	if (*w->wanted->filesystem) {
		*ret = strdup(w->wanted->filesystem);
		return *ret != NULL;
	}
	*ret = mnt_get_fstype(w->device, &ambiguous, NULL);
	if (!*ret)
		say(w, "%.48s has %s file system", w->device, ambiguous ? "more than one" : "no");
	return *ret != NULL;
}

/* fsck(8): 1 is "mended", 2 is for the file system of the running machine. */
static bool check(struct work *w, const char *filesystem)
{
	char program[32];
	char *argv[] = {program, (char[]){"-a"}, w->device, NULL};
	int code;

	if (!w->wanted->check || !ext_needs_check(w->device))
		return true;
	(void)snprintf(program, sizeof program, "fsck.%.24s", filesystem);
	code = run_program(argv);
	if (code == -ENOENT || (code >= 0 && (code & ~3) == 0))
		return true;
	say(w, "%.32s needs a check by hand: %.24s ended with %d", w->device, program, code);
	return false;
}

static enum mount_result mount_it(struct work *w, const char *filesystem)
{
	const struct mount *v = w->wanted;
	struct libmnt_context *context = mnt_new_context();
	char text[MOUNT_WHY_SIZE] = "";
	int r = -ENOMEM;

	if (context && mnt_context_set_source(context, w->device) == 0 &&
	    mnt_context_set_target(context, v->mount_point) == 0 &&
	    mnt_context_set_fstype(context, filesystem) == 0 &&
	    mnt_context_set_options(context, *v->options ? v->options : NULL) == 0 &&
	    /* else libmount mounts a write-protected disk read-only, and the service would begin */
	    mnt_context_enable_rwonly_mount(context, !has_option(v->options, "ro")) == 0) {
		r = mnt_context_mount(context);
		r = mnt_context_get_excode(context, r, text, sizeof text);
	}
	mnt_free_context(context);
	if (r != 0)
		say(w, "cannot mount it: %.70s", *text ? text : strerror(ENOMEM));
	return r == 0 ? MOUNT_DONE : MOUNT_FAILED;
}

/* btrfs with several devices: the kernel calls it by one of them. */
static bool note_its_name(struct work *w)
{
	struct libmnt_fs *there = look_at_mounts(w) ? at_mount_point(w) : NULL;
	const char *source = there ? mnt_fs_get_source(there) : NULL;

	if (!source || is_ours(w, there))
		return true;
	free(w->device);
	w->device = strdup(source);
	return w->device && write_note(w);
}

static enum mount_result prepare_and_mount(struct work *w)
{
	_cleanup_free_ char *filesystem = NULL;
	int r = device_wait(w->device);

	if (r < 0) {
		say(w,
		    r == -EBUSY ? "%.40s is in use by another program or container"
				: "%.40s cannot be opened",
		    w->device);
		return MOUNT_FAILED;
	}
	if (!find_filesystem(w, &filesystem))
		return MOUNT_FAILED;
	if (strcmp(filesystem, "ext4") == 0 &&
	    ext_release(w->device, w->disks.n ? NULL : w->wanted->node.off) < 0)
		(void)fprintf(stderr,
			      "%s may be mounted elsewhere: mounting takes up to a minute\n",
			      w->device);
	if (!check(w, filesystem) || !write_note(w) || mount_it(w, filesystem) != MOUNT_DONE)
		return MOUNT_FAILED;
	return note_its_name(w) ? MOUNT_DONE : MOUNT_FAILED;
}

static enum mount_result start(struct work *w)
{
	const struct mount *v = w->wanted;
	_cleanup_close_ int lock = v->lvm ? lv_lock(v->device, v->note) : -1;
	struct libmnt_fs *there;
	int r;

	if (!(v->lvm ? prepare_logical_volume(w) : prepare_device(w)))
		return MOUNT_FAILED;
	if (lock >= 0 && !lv_group_has_shared_layer(v->device))
		(void)flock(lock, LOCK_UN); /* fsck may take long */
	/* a partition that was updated may have another device number */
	if (!verify_disks(w) || !find_device(w))
		return MOUNT_FAILED;
	there = at_mount_point(w);
	if (is_ours(w, there))
		return write_note(w) ? MOUNT_DONE : MOUNT_FAILED;
	if (there) {
		say(w, "%.32s is already mounted on it", mnt_fs_get_source(there));
		return MOUNT_FAILED;
	}
	there = any_of_ours(w);
	if (there) {
		say(w, "it is already mounted on %.64s", mnt_fs_get_target(there));
		return MOUNT_FAILED;
	}
	r = point_make(w->wanted->mount_point);
	if (r < 0) {
		say(w, "cannot make its mount point: %.48s", strerror(-r));
		return MOUNT_FAILED;
	}
	return prepare_and_mount(w);
}

static bool was_given_up(const struct mount *wanted, struct libmnt_fs *fs);

/* Our mount is still there, and the kernel has given its file system up after I/O errors. */
static bool has_failed(const struct mount *wanted)
{
	char ignored[MOUNT_WHY_SIZE];
	_cleanup_(done) struct work w = {.wanted = wanted, .why = ignored};

	return begin(&w) && w.noted && is_ours(&w, at_mount_point(&w)) &&
	       (was_given_up(wanted, at_mount_point(&w)) ||
		point_is_shut_down(wanted->mount_point));
}

/* A mount that is of no use: an earlier stop has left it, and others have had the disk since (E6)
 * or its I/O was failed (E14); or another mount hides it (G31). */
static bool is_dead(const struct mount *wanted, char why[static MOUNT_WHY_SIZE])
{
	_cleanup_(done) struct work w = {.wanted = wanted, .why = why};

	return has_failed(wanted) ||
	       (begin(&w) && ((w.noted && look_at_disks(&w) == RESERVE_TAKEN) || is_hidden(&w)));
}

enum mount_result mount_start(const struct mount *wanted, char why[static MOUNT_WHY_SIZE])
{
	_cleanup_(done) struct work w = {.wanted = wanted, .why = why};
	enum mount_result result;

	if (is_dead(wanted, why) && mount_stop(wanted, why) != MOUNT_DONE && has_failed(wanted))
		return MOUNT_FAILED;
	why[0] = '\0';
	/* If this fails, so does writing the note, which reports it. */
	(void)!queueing_begin(wanted->note);
	result = start(&w);
	/* another start or stop on the same disk may have met this one */
	if (result == MOUNT_DONE && w.disks.n &&
	    reserve_look(&w.disks, &wanted->node, why) != RESERVE_DONE)
		return MOUNT_FAILED;
	return result;
}

/* ---- stop ---- */

static void tell_ended(struct work *w, const struct proc_users *users)
{
	if (users->names[0])
		say(w, "ended %.56s%s, which still used it", users->names,
		    users->n > 2 ? " and others" : "");
}

/* Another file system than ours that is mounted elsewhere, too: /dev or /proc of a chroot, or a
 * folder from another disk. Who uses that has nothing to do with ours. */
static bool is_lent(const struct work *w, struct libmnt_fs *fs)
{
	struct libmnt_iter *i = mnt_new_iter(MNT_ITER_FORWARD);
	struct libmnt_fs *other;
	bool found = false;

	while (i && !found && mnt_table_next_fs(w->mounts, i, &other) == 0)
		found = other != fs && mnt_fs_get_devno(other) == mnt_fs_get_devno(fs);
	mnt_free_iter(i);
	return found && !is_ours(w, fs);
}

/* Rule G31: a path to this mount, also if another mount hides it. */
static const char *find_path(const struct work *w, struct libmnt_fs *fs, char buf[static PATH_MAX],
			     int *ret_fd)
{
	struct libmnt_iter *i = mnt_new_iter(MNT_ITER_FORWARD);
	const char *target = mnt_fs_get_target(fs);
	struct libmnt_fs *around;

	while (i && point_is_hidden(target, mnt_fs_get_id(fs)) && *ret_fd < 0 &&
	       mnt_table_next_fs(w->mounts, i, &around) == 0)
		if (mnt_fs_get_id(around) == mnt_fs_get_parent_id(fs))
			*ret_fd = point_reach(mnt_fs_get_target(around), target, buf);
	mnt_free_iter(i);
	return *ret_fd < 0 ? target : buf;
}

/* Whoever uses it is ended: there is a time limit for all of this, and a file system that stays
 * mounted is worse. True: it is not mounted there any more. */
static bool unmount(struct work *w, struct libmnt_fs *fs)
{
	char path[PATH_MAX];
	_cleanup_close_ int fd = -1;
	const char *target = find_path(w, fs, path, &fd);
	const int how = UMOUNT_NOFOLLOW | (is_lent(w, fs) ? MNT_DETACH : 0);
	struct proc_users users = {.urgent = w->urgent};
	struct statx st;

	while (umount2(target, how) < 0) {
		if (errno == EINVAL || errno == ENOENT)
			break; /* somebody else has done it */
		if (errno == EBUSY && statx(AT_FDCWD, target, AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT,
					    STATX_TYPE, &st) == 0) {
			/* it has just gone: this is the folder below, which all may use */
			if (st.stx_attributes_mask & ~st.stx_attributes & STATX_ATTR_MOUNT_ROOT)
				break;
			users.device = makedev(st.stx_dev_major, st.stx_dev_minor);
		} else if (errno == EIO && is_ours(w, fs)) { /* see point_is_shut_down() */
			users.device = mnt_fs_get_devno(fs);
		} else {
			say(w, "cannot unmount %.40s: %.32s", target, strerror(errno));
			return false;
		}
		if (!proc_users_press(&users)) {
			say(w, "%.40s is used by the kernel (NFS, a loop device, swap)", target);
			return false;
		}
	}
	tell_ended(w, &users);
	return true;
}

/* Containers may still have the device mounted, each in a namespace of its own; after a lazy
 * unmount, processes may still have files open. If we have not mounted it, it is theirs, and nobody
 * is ended for it. */
static bool free_device(struct work *w)
{
	struct proc_users users = {.urgent = w->urgent, .of = PROC_USERS_OF_MOUNTS};
	struct proc_users lazy = {.urgent = w->urgent, .of = PROC_USERS_OF_FILES};
	bool has_mounts = w->noted, has_files = has_mounts;
	struct stat st;

	if (!w->device || stat(w->device, &st) < 0)
		return true;
	users.device = lazy.device = st.st_rdev;
	while (device_in_use(w->device) == -EBUSY) {
		has_mounts = has_mounts && proc_users_press(&users);
		has_files = has_files && proc_users_press(&lazy);
		if (!has_mounts && !has_files) {
			say(w, "%.40s is still in use by %s", w->device,
			    w->noted ? "the kernel" : "others");
			return false;
		}
	}
	tell_ended(w, &lazy);
	tell_ended(w, &users);
	return true;
}

/* What is mounted within it, or over it, first. */
static struct libmnt_fs *next_to_unmount(const struct work *w, struct libmnt_fs *top)
{
	struct libmnt_iter *i = mnt_new_iter(MNT_ITER_BACKWARD);
	struct libmnt_fs *fs, *found = top;
	size_t n = strlen(mnt_fs_get_target(top));

	while (i && mnt_table_next_fs(w->mounts, i, &fs) == 0) {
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

/* What others have mounted elsewhere is left to them, be it the root of this node that a wrong name
 * leads to. But it is not free either. */
static bool unmount_all(struct work *w)
{
	struct libmnt_fs *top, *fs;
	int last = -1;

	while ((top = any_of_ours(w))) {
		if (!w->noted && !mnt_fs_match_target(top, w->wanted->mount_point, w->cache)) {
			say(w, "it is mounted on %.40s, but not by Holdfast",
			    mnt_fs_get_target(top));
			return false;
		}
		fs = next_to_unmount(w, top);
		if (mnt_fs_get_id(fs) == last) { /* its path leads elsewhere */
			say(w, "another mount hides %.64s", mnt_fs_get_target(fs));
			return false;
		}
		last = mnt_fs_get_id(fs);
		if (!unmount(w, fs) || !look_at_mounts(w))
			return false;
	}
	return true;
}

/* Rule E31: lvchange can leave a thin pool or a pvmove active, and both write on their own. */
static bool drop_shared_layers(struct work *w)
{
	_cleanup_close_ int lock = -1;

	if (!lv_group_has_shared_layer(w->wanted->device))
		return true;
	lock = lv_lock(w->wanted->device, w->wanted->note);
	return (w->stranded ? lv_drop_layers : lv_drop)(w->wanted->device, w->why) >= 0;
}

/* LVM does not find a volume that has lost its disk, and other nodes wait for this one. */
static bool deactivate(struct work *w)
{
	if (!w->wanted->lvm)
		return true;
	if ((!w->stranded && lv_change(w->wanted->device, "-an")) || !w->device ||
	    dm_volume_remove(w->device) >= 0)
		return drop_shared_layers(w);
	say(w, "cannot deactivate the logical volume");
	return false;
}

/* The disks on which this resource can have I/O queued. An LVM command writes to all disks of a
 * reserved volume group, not only to those below the file system. */
static struct reserve_disks disks_in_use(const struct work *w)
{
	struct reserve_disks disks = {0};
	char ignored[MOUNT_WHY_SIZE];

	if (w->device && reserve_add_disks(&disks, w->device, ignored) < 0)
		disks.n = 0;
	if (w->note.node.cluster && *w->note.node.cluster)
		reserved_set_add_to(w->wanted->note, &disks);
	return disks;
}

static bool is_stranded(const struct work *w)
{
	const struct reserve_disks disks = disks_in_use(w);

	return queueing_is_in_the_way(&disks);
}

/* Rule E14. The unmount does not wait for the writes of an LVM command, or of a thin pool. */
static bool fail_queued_io(struct work *w)
{
	const struct reserve_disks disks = disks_in_use(w);
	char why[MOUNT_WHY_SIZE];

	if (queueing_disable(w->wanted->note, &disks, why) >= 0)
		return true;
	say(w, "%s", why);
	return false;
}

/* Rule E13: MOUNT_DONE means that this node has no write left for the disk, in any cache or queue.
 * The kernel releases the device only when all I/O of the file system has completed or failed. */
static enum mount_result stop(struct work *w)
{
	char ignored[MOUNT_WHY_SIZE];

	if (!begin(w))
		return MOUNT_FAILED;
	/* if the disk was taken, its users read from memory, and what they write goes nowhere */
	w->urgent = w->wanted->urgent ||
		    (w->noted && !is_stranded(w) && look_at_disks(w) == RESERVE_TAKEN);
	if (!unmount_all(w) || !free_device(w))
		return MOUNT_FAILED;
	w->stranded = is_stranded(w);
	if ((w->stranded && !fail_queued_io(w)) || !deactivate(w))
		return MOUNT_FAILED;
	(void)unlink(w->wanted->note); /* -ENOENT: it was not mounted */
	leave_disks(w);
	/* The daemon may exit right after this stop. If it stays, it retries after a failure. */
	(void)queueing_restore(w->wanted->note, true, ignored);
	return MOUNT_DONE;
}

enum mount_result mount_unblock(const struct mount *wanted, char why[static MOUNT_WHY_SIZE])
{
	_cleanup_(done) struct work w = {.wanted = wanted, .why = why};

	why[0] = '\0';
	note_read(wanted->note, &w.note); /* not begin(), which opens and flushes the device */
	if (w.note.device)
		(void)!queueing_begin(wanted->note); /* an older version may have mounted it */
	w.device = w.note.device ? strdup(w.note.device) : mnt_resolve_spec(wanted->device, NULL);
	w.disks = disks_in_use(&w);
	return queueing_disable(wanted->note, &w.disks, why) < 0 ? MOUNT_FAILED : MOUNT_DONE;
}

enum mount_result mount_stop(const struct mount *wanted, char why[static MOUNT_WHY_SIZE])
{
	_cleanup_(done) struct work w = {.wanted = wanted, .why = why};

	why[0] = '\0';
	return stop(&w);
}

/* ---- look ---- */

enum mount_result mount_find(const struct mount *wanted, char why[static MOUNT_WHY_SIZE])
{
	_cleanup_(done) struct work w = {.wanted = wanted, .why = why};
	struct libmnt_fs *fs;

	why[0] = '\0';
	if (!begin(&w))
		return MOUNT_FAILED;
	fs = any_of_ours(&w);
	if (!fs)
		return MOUNT_GONE;
	if (!wanted->guest && (w.noted || is_ours(&w, at_mount_point(&w))))
		return MOUNT_DONE;
	say(&w, "umount %.80s", mnt_fs_get_target(fs));
	return MOUNT_IN_USE;
}

/* ext4 and others go read-only when the disk errs. Since Linux 6.15 they go on to call it "rw". */
static bool was_given_up(const struct mount *wanted, struct libmnt_fs *fs)
{
	const char *options = mnt_fs_get_fs_options(fs);

	return has_option(options, "emergency_ro") || has_option(options, "shutdown") ||
	       (has_option(options, "ro") && !has_option(wanted->options, "ro"));
}

/* The device answers, and not from memory. */
static bool can_be_read(struct work *w)
{
	int r = device_read(w->device);

	if (r < 0)
		say(w, "%.40s cannot be read: %.32s", w->device, strerror(-r));
	return r >= 0;
}

enum mount_result mount_look(const struct mount *wanted, bool read, char why[static MOUNT_WHY_SIZE])
{
	_cleanup_(done) struct work w = {.wanted = wanted, .why = why};
	enum reserve_result ours;
	struct libmnt_fs *fs;

	why[0] = '\0';
	if (!begin(&w))
		return MOUNT_FAILED;
	fs = at_mount_point(&w);
	if (fs && (!w.device || access(w.device, F_OK) < 0)) { /* only its link may have gone */
		free(w.device);
		w.device = strdup(mnt_fs_get_source(fs));
	}
	if (!fs || !is_ours(&w, fs)) {
		say(&w, "it is not mounted");
		return MOUNT_GONE;
	}
	if (is_hidden(&w)) {
		say(&w, "another mount hides it");
		return MOUNT_GONE;
	}
	ours = check_reservations(&w, true);
	if (ours != RESERVE_DONE)
		return ours == RESERVE_TAKEN ? MOUNT_GONE : MOUNT_FAILED;
	if (was_given_up(wanted, fs)) {
		say(&w, "it has become read-only, as after an error of the disk");
		return MOUNT_GONE;
	}
	if (point_is_shut_down(wanted->mount_point)) {
		say(&w, "the file system has shut down, as after an error of the disk");
		return MOUNT_GONE;
	}
	return read && !can_be_read(&w) ? MOUNT_GONE : MOUNT_DONE;
}

enum mount_result mount_test(const struct mount *wanted, char why[static MOUNT_WHY_SIZE])
{
	_cleanup_(done) struct work w = {.wanted = wanted, .why = why};

	why[0] = '\0';
	if (!begin(&w) || (!wanted->lvm && !w.device) || !find_disks(&w)) {
		why[0] = '\0';
		return MOUNT_GONE;
	}
	return reserve_test(&w.disks, why) == RESERVE_DONE ? MOUNT_DONE : MOUNT_FAILED;
}

/* ---- until other disks are mounted on this node than before ---- */

#define MOUNTS "/proc/self/mountinfo"

/* A hash of the lines that name a device as their source. -errno */
static int read_mounts(FILE *f, uint64_t *ret)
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

int changes_wait(const char *former)
{
	FILE *f = fopen(MOUNTS, "re");
	char now[20] = "";
	uint64_t hash;
	int r = f ? 0 : -errno;

	while (r >= 0) {
		struct pollfd change = {.fd = fileno(f), .events = POLLPRI};

		r = read_mounts(f, &hash);
		(void)snprintf(now, sizeof now, "%016" PRIx64, hash);
		if (r < 0 || strcmp(now, former) != 0)
			break;
		if (poll(&change, 1, -1) < 0 &&
		    errno != EINTR) /* also what came since it was read */
			r = -errno;
	}
	if (f)
		(void)fclose(f);
	if (r >= 0)
		(void)fprintf(stderr, DISK_REASON "%s\n", now);
	return r;
}
