/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The storage stack below a block device, as sysfs describes it. */
#include "disk/scsi/stack.h"

#include "lib/util/parse.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#define DEPTH_MAX   8
#define SECONDS_MAX 86400 /* a longer timeout, such as multipath's "infinity", counts as no limit */
#define MAP_PREFIX  "mpath-"

/* ---- timeouts of one path ---- */

/*
 * Reads a timeout in seconds from a sysfs attribute. Returns 0 if the attribute does not exist, and
 * STACK_FOREVER for "off" and "-1".
 */
static unsigned int read_sysfs_seconds(const char *class, const char *name, const char *file)
{
	char text[SYSFS_TEXT_SIZE];
	uint64_t seconds;

	if (!*sysfs_class_text(class, name, file, text))
		return 0;
	return parse_u64(text, 0, SECONDS_MAX, &seconds) < 0 ? STACK_FOREVER
							     : (unsigned int)seconds;
}

static unsigned int add_seconds_saturating(unsigned int a, unsigned int b)
{
	return a == STACK_FOREVER || b == STACK_FOREVER ? STACK_FOREVER : a + b;
}

/* Finds the ancestor of a SCSI device whose name begins with `prefix`, such as "/session". */
static bool find_sysfs_ancestor(const char *device, const char *prefix,
				char ret[static STACK_NAME_SIZE])
{
	const char *at = strstr(device, prefix);

	if (at)
		(void)snprintf(ret, STACK_NAME_SIZE, "%.*s", (int)strcspn(at + 1, "/"), at + 1);
	return at;
}

/*
 * Returns how many seconds the iSCSI initiator needs to detect that a path has failed. After
 * recv_tmo of silence it sends a NOP-Out, and waits ping_tmo for the answer. If NOP-Outs are off,
 * only the timeout of a SCSI command reveals the failure.
 */
static unsigned int iscsi_failure_detect_s(const char *session, unsigned int command_s)
{
	char connection[STACK_NAME_SIZE + 16];
	unsigned int idle, ping;

	(void)snprintf(connection, sizeof connection, "connection%s:0",
		       session + strlen("session"));
	idle = read_sysfs_seconds("iscsi_connection", connection, "recv_tmo");
	ping = read_sysfs_seconds("iscsi_connection", connection, "ping_tmo");
	if (idle && ping)
		return add_seconds_saturating(idle, ping);
	/*
	 * After the command has timed out, the SCSI error handler tries an abort and two resets
	 * before it drops the session.
	 */
	command_s = add_seconds_saturating(
		command_s, read_sysfs_seconds("iscsi_session", session, "abort_tmo"));
	command_s = add_seconds_saturating(
		command_s, read_sysfs_seconds("iscsi_session", session, "lu_reset_tmo"));
	return add_seconds_saturating(
		command_s, read_sysfs_seconds("iscsi_session", session, "tgt_reset_tmo"));
}

static struct stack_stall read_path_stall(const char *name)
{
	unsigned int command_s = read_sysfs_seconds("block", name, "device/timeout");
	struct stack_stall stall = {.seconds = command_s, .detect_s = command_s};
	char link[PATH_MAX], path[PATH_MAX], ancestor[STACK_NAME_SIZE];
	const char *device;

	(void)snprintf(stall.path, sizeof stall.path, "%.31s", name);
	(void)sysfs_path("block", name, "device", link);
	device = realpath(link, path) ? strstr(path, "/sys/devices/") : NULL;
	if (device && find_sysfs_ancestor(device, "/session", ancestor)) {
		stall.transport = STACK_ISCSI;
		stall.detect_s = iscsi_failure_detect_s(ancestor, command_s);
		stall.seconds = add_seconds_saturating(
			stall.detect_s,
			read_sysfs_seconds("iscsi_session", ancestor, "recovery_tmo"));
	} else if (device && find_sysfs_ancestor(device, "/rport-", ancestor)) {
		/*
		 * Fibre Channel reports a lost link at once. The remote port then blocks I/O until
		 * its timeout expires.
		 */
		unsigned int fast =
			read_sysfs_seconds("fc_remote_ports", ancestor, "fast_io_fail_tmo");
		unsigned int loss = read_sysfs_seconds("fc_remote_ports", ancestor, "dev_loss_tmo");

		stall.transport = STACK_FIBRE_CHANNEL;
		stall.detect_s = 0;
		stall.seconds = fast < loss ? fast : loss;
	}
	return stall;
}

/* ---- LUNs ---- */

static void read_multipath_identity(struct stack_lun *lun)
{
	_cleanup_list_ struct sysfs_list paths = sysfs_list_directory(lun->name, "slaves");
	char uuid[SYSFS_TEXT_SIZE];

	(void)sysfs_display_name(lun->name, lun->map);
	if (*sysfs_read_text(lun->name, "dm/uuid", uuid))
		(void)snprintf(lun->wwid, sizeof lun->wwid, "%s", uuid + strlen(MAP_PREFIX));
	lun->n_paths = (unsigned int)paths.n;
	for (int i = 0; i < paths.n; i++) {
		struct stack_stall stall = read_path_stall(paths.entry[i]->d_name);

		if (stall.seconds >= lun->stall.seconds)
			lun->stall = stall;
	}
}

/*
 * Counts the SAN disks that have the same WWID as this disk. Local disks are left out, because
 * cheap enclosures and hypervisors give several disks one WWID.
 */
static unsigned int count_disks_with_same_wwid(const struct stack_lun *lun)
{
	_cleanup_list_ struct sysfs_list all = sysfs_list_directory("", "");
	char wwid[SYSFS_TEXT_SIZE], other[SYSFS_TEXT_SIZE];
	unsigned int n = 1;

	if (lun->stall.transport == STACK_OTHER ||
	    !*sysfs_read_text(lun->name, "device/wwid", wwid))
		return n;
	for (int i = 0; i < all.n; i++)
		n += strcmp(all.entry[i]->d_name, lun->name) != 0 &&
		     strcmp(sysfs_read_text(all.entry[i]->d_name, "device/wwid", other), wwid) == 0;
	return n;
}

static void read_plain_disk(struct stack_lun *lun)
{
	_cleanup_list_ struct sysfs_list holders = sysfs_list_directory(lun->name, "holders");

	for (int i = 0; i < holders.n; i++)
		if (sysfs_dm_uuid_has_prefix(holders.entry[i]->d_name, MAP_PREFIX))
			(void)sysfs_display_name(holders.entry[i]->d_name, lun->claimed_by);
	lun->stall = read_path_stall(lun->name);
	lun->n_paths = count_disks_with_same_wwid(lun);
}

static void add_lun(struct stack *stack, const char *name)
{
	struct stack_lun *lun = &stack->lun[stack->n];

	for (size_t i = 0; i < stack->n; i++)
		if (strcmp(stack->lun[i].name, name) == 0)
			return;
	if (stack->n == STACK_LUNS_MAX)
		return;
	stack->n++;
	(void)snprintf(lun->name, sizeof lun->name, "%.31s", name);
	if (sysfs_dm_uuid_has_prefix(name, MAP_PREFIX))
		read_multipath_identity(lun);
	else
		read_plain_disk(lun);
}

static void collect_luns_below(struct stack *stack, const char *name, unsigned int depth)
{
	_cleanup_list_ struct sysfs_list parts = sysfs_list_directory(name, "slaves");
	char link[PATH_MAX], path[PATH_MAX];

	if (depth > DEPTH_MAX)
		return;
	if (sysfs_read_number(name, "partition") &&
	    realpath(sysfs_path("block", name, "..", link), path)) {
		collect_luns_below(stack, strrchr(path, '/') + 1, depth + 1);
		return;
	}
	stack->has_logical_volume |= sysfs_dm_uuid_has_prefix(name, "LVM-");
	if (parts.n == 0 || sysfs_dm_uuid_has_prefix(name, MAP_PREFIX)) {
		add_lun(stack, name);
		return;
	}
	for (int i = 0; i < parts.n; i++)
		collect_luns_below(stack, parts.entry[i]->d_name, depth + 1);
}

int stack_add_device(struct stack *stack, const char *device)
{
	char link[PATH_MAX], path[PATH_MAX];
	struct stat st;

	if (snprintf(link, sizeof link, "%s%s", sysfs_root, device) >= PATH_MAX)
		return -ENAMETOOLONG;
	if (stat(link, &st) < 0)
		return -errno;
	if (S_ISBLK(st.st_mode))
		(void)snprintf(link, sizeof link, "/sys/dev/block/%u:%u", major(st.st_rdev),
			       minor(st.st_rdev));
	/* in a fake tree for tests, regular files stand for devices */
	else if (!*sysfs_root || !S_ISREG(st.st_mode))
		return -ENOTBLK;
	if (realpath(link, path)) /* a container may hide sysfs */
		collect_luns_below(stack, strrchr(path, '/') + 1, 0);
	return 0;
}

unsigned int stack_max_stall_s(const struct stack *stack)
{
	unsigned int longest = 0;

	for (size_t i = 0; i < stack->n; i++)
		if (*stack->lun[i].map && stack->lun[i].stall.seconds > longest)
			longest = stack->lun[i].stall.seconds;
	return longest;
}
