/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Manages the public device of a volume, which is the device that services use. It is a
 * device-mapper device on top of DRBD (U1). This extra layer gives the volume a stable name, and
 * makes it possible to revoke access from a process that keeps the device open.
 */
#include "disk/volume/stamp.h"
#include "disk/volume/volume.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <time.h>

#define MAPPER	  "/dev/mapper/"
#define SYS_BLOCK "/sys/class/block/"
#define SECTOR	  512
/*
 * Retry interval and number of attempts for a busy device. After the last attempt, the processes
 * that hold the device are terminated. Retries are needed because udev briefly opens each new
 * device.
 */
#define BUSY_PAUSE_NS	20000000L
#define BUSY_TRIES	10
#define SUSPEND_MAX_MS	2000
#define QUIESCE_POLL_MS 10

void dm_device_path(const struct volume *v, char ret[static DM_PATH_SIZE])
{
	(void)snprintf(ret, DM_PATH_SIZE, MAPPER "%s", v->dm_name);
}

bool dm_device_exists(const struct volume *v)
{
	char path[DM_PATH_SIZE];
	struct stat st;

	dm_device_path(v, path);
	return stat(path, &st) == 0;
}

#define LINK_SIZE (sizeof VOLUME_DEVICES + NAME_SIZE)

/* Builds the path of the link by which the configuration refers to the volume's device. */
static void format_public_link_path(const struct volume *v, char ret[static LINK_SIZE])
{
	(void)snprintf(ret, LINK_SIZE, VOLUME_DEVICES "%s", v->name);
}

bool dm_device_is_published(const struct volume *v)
{
	char link[LINK_SIZE];
	struct stat st;

	format_public_link_path(v, link);
	return lstat(link, &st) == 0;
}

static bool create_public_link(struct volume_op *op)
{
	char link[LINK_SIZE], path[DM_PATH_SIZE];

	dm_device_path(op->v, path);
	format_public_link_path(op->v, link);
	for (char *slash = strchr(link + strlen("/dev/"), '/'); slash;
	     slash = strchr(slash + 1, '/')) {
		*slash = '\0';
		/*
		 * Errors are ignored here. Any error except EEXIST is reported later, when the link
		 * cannot be created.
		 */
		(void)mkdir(link, 0755);
		*slash = '/';
	}
	(void)unlink(link);
	return symlink(path, link) == 0 ||
	       volume_op_fail(op, "cannot create %.48s: %.32s", link, strerror(errno));
}

static void remove_public_link(const struct volume *v)
{
	char link[LINK_SIZE];

	format_public_link_path(v, link);
	(void)unlink(link);
}

/*
 * Builds the device-mapper table that maps the volume onto its DRBD device. The size is limited to
 * the size of the DRBD device, which may be smaller while the peer's replica has not been enlarged
 * yet.
 */
static void format_linear_table(const struct volume *v, uint64_t capacity_kib, char ret[static 80])
{
	uint64_t bytes = v->size;

	if (capacity_kib && capacity_kib * 1024 < bytes)
		bytes = capacity_kib * 1024;
	(void)snprintf(ret, 80, "0 %" PRIu64 " linear %s 0", bytes / SECTOR, v->device);
}

/*
 * Returns whether the volume's device-mapper device maps to this DRBD device. Its table has the
 * form "0 SECTORS linear 147:7207 0".
 */
static bool maps_to_this_drbd_device(struct volume_op *op)
{
	char device[16];

	(void)snprintf(device, sizeof device, ":%s ", op->v->minor);
	return volume_op_run_tool(op, TOOL_TIMEOUT_US, ARGV("dmsetup", "table", op->v->dm_name)) ==
		       0 &&
	       strstr(op->output, device);
}

/*
 * Replaces the table of the volume's device-mapper device. Processes that use the device only
 * notice a short pause of their writes.
 */
static bool reload_dm_table(struct volume_op *op, const char *error_prefix, const char *table)
{
	return RUN_TOOL(op, error_prefix, "dmsetup", "load", op->v->dm_name, "--table", table) &&
	       RUN_TOOL(op, error_prefix, "dmsetup", "resume", "--noudevsync", op->v->dm_name);
}

/* Returns whether a sysfs file such as "/sys/class/block/dm-3/dm/name" contains `name`. */
static bool sysfs_name_matches(const char *file, const char *name)
{
	_cleanup_close_ int fd = open(file, O_RDONLY | O_CLOEXEC);
	char text[128] = "";

	if (fd < 0 || read(fd, text, sizeof text - 1) < 0)
		return false;
	text[strcspn(text, "\n")] = '\0';
	return strcmp(text, name) == 0;
}

/*
 * Creates the device's link in /dev/mapper without waiting for udev, which would first probe both
 * this device and the DRBD device.
 */
static bool create_mapper_link(struct volume_op *op)
{
	char path[DM_PATH_SIZE], node[80] = "";
	glob_t found;

	dm_device_path(op->v, path);
	if (dm_device_exists(op->v))
		return true;
	if (glob(SYS_BLOCK "dm-*/dm/name", 0, NULL, &found) == 0)
		for (size_t i = 0; i < found.gl_pathc && !*node; i++)
			if (sysfs_name_matches(found.gl_pathv[i], op->v->dm_name)) {
				const char *name = found.gl_pathv[i] + strlen(SYS_BLOCK);

				(void)snprintf(node, sizeof node, "../%.*s",
					       (int)strcspn(name, "/"), name);
			}
	globfree(&found);
	/* udev may have created the link first */
	if (*node && symlink(node, path) < 0 && errno != EEXIST)
		return volume_op_fail(op, "cannot create %.48s: %.32s", path, strerror(errno));
	return dm_device_exists(op->v) ||
	       volume_op_fail(op, "the device file of the volume is missing");
}

/*
 * Creates the volume's device-mapper device. It does not wait for udev, which can take seconds on a
 * busy machine.
 */
static bool create_dm_device(struct volume_op *op, const char *error_prefix, const char *table)
{
	return RUN_TOOL(op, error_prefix, "dmsetup", "create", op->v->dm_name, "--noudevsync",
			"--table", table) &&
	       create_mapper_link(op);
}

bool dm_device_map(struct volume_op *op, uint64_t capacity_kib)
{
	static const char error_prefix[] = "cannot create its device";
	char table[80];

	format_linear_table(op->v, capacity_kib, table);
	return dm_device_exists(op->v)
		       ? maps_to_this_drbd_device(op) || reload_dm_table(op, error_prefix, table)
		       : create_dm_device(op, error_prefix, table);
}

bool dm_device_map_and_publish(struct volume_op *op, uint64_t capacity_kib)
{
	return dm_device_map(op, capacity_kib) && create_public_link(op);
}

static bool has_full_size(const struct volume *v)
{
	_cleanup_close_ int fd = -1;
	uint64_t bytes = 0;
	char path[DM_PATH_SIZE];

	dm_device_path(v, path);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	return fd >= 0 && ioctl(fd, BLKGETSIZE64, &bytes) == 0 && bytes >= v->size;
}

bool dm_device_grow(struct volume_op *op)
{
	char table[80];

	format_linear_table(op->v, 0, table);
	return !dm_device_exists(op->v) || has_full_size(op->v) ||
	       reload_dm_table(op, "cannot enlarge its device", table);
}

/*
 * Opens and locks the marker file that exists while the volume's writes are suspended. The process
 * that suspended them holds the lock. Returns a descriptor, or -1 if the file cannot be opened or
 * locked.
 */
static int lock_suspend_marker(const struct volume *v, int flags, char ret_path[static PATH_MAX])
{
	int fd;

	(void)snprintf(ret_path, PATH_MAX, "%s/%s.hold", v->directory, v->id);
	fd = open(ret_path, flags | O_RDWR | O_CLOEXEC, 0600);
	if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) < 0)
		(void)close(TAKE_FD(fd));
	return fd;
}

void dm_device_resume_if_left_suspended(struct volume_op *op)
{
	char path[PATH_MAX];
	_cleanup_close_ int fd = lock_suspend_marker(op->v, 0, path);

	if (fd >= 0 && (!dm_device_exists(op->v) || RUN_TOOL(op, "writes remain suspended",
							     "dmsetup", "resume", op->v->dm_name)))
		(void)unlink(path);
}

/*
 * Suspends writes to the volume while snapshots are taken. Prints "held" once writes are suspended.
 * Writes resume when the parent process closes standard input, or after SUSPEND_MAX_MS.
 */
int dm_device_suspend_for_snapshot(struct volume_op *op)
{
	struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
	char path[PATH_MAX];
	_cleanup_close_ int fd = lock_suspend_marker(op->v, O_CREAT, path);
	bool suspended =
		     fd >= 0 &&
		     RUN_TOOL(op, "cannot suspend writes", "dmsetup", "suspend", op->v->dm_name) &&
		     site_flush_writes(op),
	     released = false;

	if (suspended && printf("held\n") > 0 && fflush(stdout) == 0)
		released = poll(&input, 1, SUSPEND_MAX_MS) > 0;
	if (fd >= 0 && !dm_device_exists(op->v)) {
		(void)unlink(path);
		(void)volume_op_fail(op, "the volume was stopped or moved during the operation");
		return DISK_FAILED;
	}
	if (fd < 0 || !RUN_TOOL(op, "writes remain suspended", "dmsetup", "resume", op->v->dm_name))
		return DISK_FAILED;
	(void)unlink(path);
	if (suspended && !released)
		(void)volume_op_fail(op, VOLUME_SUSPENDED_TOO_LONG);
	return released ? 0 : DISK_FAILED;
}

/* Waits until the suspension is complete, or until it only waits for the peer. */
static void wait_until_disk_is_quiet(const struct volume *v, struct proc_watch *suspension)
{
	unsigned int quiet = 0;

	for (int ms = 0; ms < SUSPEND_MAX_MS && suspension->pid > 0 && quiet < 3;
	     ms += QUIESCE_POLL_MS) {
		(void)poll(NULL, 0, QUIESCE_POLL_MS);
		quiet = disk_activity_is_process_asleep(suspension->pid) &&
					!disk_activity_read(v->backing).pending_writes
				? quiet + 1
				: 0;
		proc_watch_process_events(suspension);
	}
}

/*
 * The dmsetup commands do not inherit the volume's lock, so they cannot delay the steps that resume
 * writes (U9c). The suspending one holds the marker's lock, because it may outlive SIGKILL.
 */
bool dm_device_run_quiesced(struct volume_op *op, bool (*act)(struct volume_op *op))
{
	char dmsetup[PATH_MAX], path[PATH_MAX];
	const char *const *argv =
		ARGV(dmsetup, "suspend", "--nolockfs", "--noflush", "--noudevsync", op->v->dm_name);
	struct proc_program program = {.argv = (char *const *)(uintptr_t)argv,
				       .env = environ,
				       .timeout_us = TOOL_TIMEOUT_US,
				       .dies_with_parent = true};
	_cleanup_close_ int marker = proc_find_in_path("dmsetup", dmsetup)
					     ? lock_suspend_marker(op->v, O_CREAT, path)
					     : -1;
	struct proc_watch suspension;
	bool ok;

	if (marker < 0)
		return act(op);
	program.input = marker;
	proc_watch_start(&suspension, &program, NULL);
	wait_until_disk_is_quiet(op->v, &suspension);
	ok = act(op);
	proc_watch_kill(&suspension);
	proc_watch_wait(&suspension);
	argv = ARGV("dmsetup", "resume", "--noudevsync", op->v->dm_name);
	program.argv = (char *const *)(uintptr_t)argv;
	program.input = 0;
	/* After a failure, the marker makes the next query resume the device. */
	if (proc_run_command(&program, NULL) == 0 && suspension.result.outcome != PROC_STUCK)
		(void)unlink(path);
	return ok;
}

/*
 * Cuts off a device that cannot be removed, by giving it an error table and another name. Processes
 * that still have it open get I/O errors from now on, and can never write to the volume after a
 * later start.
 */
static bool make_busy_device_fail_all_io(struct volume_op *op)
{
	static const char error_prefix[] = "cannot remove the busy volume device";
	char name[80];

	(void)snprintf(name, sizeof name, "%s-lost-%d", op->v->dm_name, (int)getpid());
	return RUN_TOOL(op, error_prefix, "dmsetup", "wipe_table", "--noflush", "--nolockfs",
			op->v->dm_name) &&
	       RUN_TOOL(op, error_prefix, "dmsetup", "rename", op->v->dm_name, name);
}

bool dm_device_retry_killing_users(struct volume_op *op, const char *path, bool urgent,
				   bool (*act)(struct volume_op *op))
{
	const struct timespec pause = {.tv_nsec = BUSY_PAUSE_NS};
	struct proc_users users = {.kind = PROC_USERS_OF_DEVICE, .urgent = urgent};
	struct stat st;

	for (int tries = 0; !act(op); tries++) {
		if (stat(path, &st) < 0)
			return false;
		users.device = st.st_rdev;
		if (tries < BUSY_TRIES)
			(void)nanosleep(&pause, NULL);
		else if (!proc_evict_device_users(&users))
			return false;
	}
	if (users.names[0])
		(void)snprintf(op->killed_text, sizeof op->killed_text,
			       "killed %s%s to free the volume", users.names,
			       users.n > 2 ? " and others" : "");
	return true;
}

static bool remove_dm_device(struct volume_op *op)
{
	return !dm_device_exists(op->v) ||
	       RUN_TOOL(op, "cannot remove its device", "dmsetup", "remove", op->v->dm_name);
}

bool dm_device_remove(struct volume_op *op, bool urgent)
{
	char path[DM_PATH_SIZE];

	dm_device_path(op->v, path);
	remove_public_link(op->v);
	/*
	 * Check for the device again after a failure, because a `dmsetup remove` that timed out may
	 * still have completed.
	 */
	return dm_device_retry_killing_users(op, path, urgent, remove_dm_device) ||
	       !dm_device_exists(op->v) || make_busy_device_fail_all_io(op);
}
