/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "disk/stack.h"

#include "util/file.h"
#include "util/parse.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#define DEPTH_MAX   8
#define SECONDS_MAX 86400 /* longer timeouts, such as multipath's "infinity", count as none */
#define MAP_PREFIX  "mpath-"

/* ---- sysfs ---- */

static void class_path(char ret[static PATH_MAX], const char *root, const char *class,
		       const char *name, const char *file)
{
	(void)snprintf(ret, PATH_MAX, "%.2000s/sys/class/%.32s/%.255s/%.255s", root, class, name,
		       file);
}

/* `ret` is "" if the attribute does not exist. */
static bool read_text(const char *root, const char *class, const char *name, const char *file,
		      char ret[static STACK_TEXT_SIZE])
{
	char path[PATH_MAX];

	class_path(path, root, class, name, file);
	ret[0] = '\0';
	return file_line(path, ret, STACK_TEXT_SIZE);
}

/* Returns 0 if the attribute does not exist, and STACK_FOREVER for "off" and "-1". */
static unsigned int read_seconds(const char *root, const char *class, const char *name,
				 const char *file)
{
	char text[STACK_TEXT_SIZE];
	uint64_t seconds;

	if (!read_text(root, class, name, file, text))
		return 0;
	return parse_u64(text, 0, SECONDS_MAX, &seconds) < 0 ? STACK_FOREVER
							     : (unsigned int)seconds;
}

static DIR *open_list(const char *root, const char *name, const char *list)
{
	char path[PATH_MAX];

	class_path(path, root, "block", name, list);
	return opendir(path);
}

/* Returns the next name, or closes the directory and returns NULL. */
static const char *next_name(DIR *directory)
{
	const struct dirent *entry;

	if (!directory)
		return NULL;
	while ((entry = readdir(directory)))
		if (entry->d_name[0] != '.')
			return entry->d_name;
	(void)closedir(directory);
	return NULL;
}

static bool read_map(const char *root, const char *name, char ret_map[static STACK_TEXT_SIZE],
		     char ret_wwid[static STACK_TEXT_SIZE])
{
	char uuid[STACK_TEXT_SIZE];

	if (!read_text(root, "block", name, "dm/uuid", uuid) ||
	    strncmp(uuid, MAP_PREFIX, strlen(MAP_PREFIX)) != 0)
		return false;
	(void)snprintf(ret_wwid, STACK_TEXT_SIZE, "%s", uuid + strlen(MAP_PREFIX));
	return read_text(root, "block", name, "dm/name", ret_map);
}

/* ---- timeouts of one path ---- */

static unsigned int add_seconds(unsigned int a, unsigned int b)
{
	return a == STACK_FOREVER || b == STACK_FOREVER ? STACK_FOREVER : a + b;
}

/* Finds the ancestor of a SCSI device whose name begins with `prefix`, such as "/session". */
static bool find_ancestor(const char *device, const char *prefix, char ret[static STACK_NAME_SIZE])
{
	const char *at = strstr(device, prefix);

	if (at)
		(void)snprintf(ret, STACK_NAME_SIZE, "%.*s", (int)strcspn(at + 1, "/"), at + 1);
	return at;
}

/* After recv_tmo of silence the initiator sends a NOP-Out, and waits ping_tmo for the answer.
 * Without NOP-Outs only the timeout of a SCSI command reveals the failure. */
static unsigned int iscsi_detect_s(const char *root, const char *session, unsigned int command_s)
{
	char connection[STACK_NAME_SIZE + 16];
	unsigned int idle, ping;

	(void)snprintf(connection, sizeof connection, "connection%s:0",
		       session + strlen("session"));
	idle = read_seconds(root, "iscsi_connection", connection, "recv_tmo");
	ping = read_seconds(root, "iscsi_connection", connection, "ping_tmo");
	if (idle && ping)
		return add_seconds(idle, ping);
	/* The error handler then tries an abort and two resets before it drops the session. */
	command_s =
		add_seconds(command_s, read_seconds(root, "iscsi_session", session, "abort_tmo"));
	command_s = add_seconds(command_s,
				read_seconds(root, "iscsi_session", session, "lu_reset_tmo"));
	return add_seconds(command_s,
			   read_seconds(root, "iscsi_session", session, "tgt_reset_tmo"));
}

static struct stack_stall read_stall(const char *root, const char *name)
{
	unsigned int command_s = read_seconds(root, "block", name, "device/timeout");
	struct stack_stall stall = {.seconds = command_s, .detect_s = command_s};
	char link[PATH_MAX], path[PATH_MAX], ancestor[STACK_NAME_SIZE];
	const char *device;

	(void)snprintf(stall.path, sizeof stall.path, "%.31s", name);
	class_path(link, root, "block", name, "device");
	device = realpath(link, path) ? strstr(path, "/sys/devices/") : NULL;
	if (device && find_ancestor(device, "/session", ancestor)) {
		stall.transport = STACK_ISCSI;
		stall.detect_s = iscsi_detect_s(root, ancestor, command_s);
		stall.seconds = add_seconds(stall.detect_s, read_seconds(root, "iscsi_session",
									 ancestor, "recovery_tmo"));
	} else if (device && find_ancestor(device, "/rport-", ancestor)) {
		/* The fabric reports a lost link at once; the port then blocks I/O. */
		unsigned int fast =
			read_seconds(root, "fc_remote_ports", ancestor, "fast_io_fail_tmo");
		unsigned int loss = read_seconds(root, "fc_remote_ports", ancestor, "dev_loss_tmo");

		stall.transport = STACK_FIBRE_CHANNEL;
		stall.detect_s = 0;
		stall.seconds = fast < loss ? fast : loss;
	}
	return stall;
}

/* ---- LUNs ---- */

static void read_paths(const char *root, struct stack_lun *lun)
{
	DIR *paths = open_list(root, lun->name, "slaves");

	for (const char *name; (name = next_name(paths)); lun->n_paths++) {
		struct stack_stall stall = read_stall(root, name);

		if (stall.seconds >= lun->stall.seconds)
			lun->stall = stall;
	}
}

/* Counts the SAN disks that have the WWID of this one. Local disks are left out, because cheap
 * enclosures and hypervisors give several disks one WWID. */
static unsigned int count_twins(const char *root, const struct stack_lun *lun)
{
	char wwid[STACK_TEXT_SIZE], other[STACK_TEXT_SIZE];
	unsigned int n = 1;
	DIR *all;

	if (lun->stall.transport == STACK_OTHER ||
	    !read_text(root, "block", lun->name, "device/wwid", wwid) || !*wwid)
		return n;
	all = open_list(root, "", "");
	for (const char *name; (name = next_name(all));)
		n += strcmp(name, lun->name) != 0 &&
		     read_text(root, "block", name, "device/wwid", other) &&
		     strcmp(wwid, other) == 0;
	return n;
}

static void read_plain_disk(const char *root, struct stack_lun *lun)
{
	DIR *holders = open_list(root, lun->name, "holders");
	char wwid[STACK_TEXT_SIZE];

	for (const char *name; (name = next_name(holders));)
		(void)read_map(root, name, lun->claimed_by, wwid);
	lun->stall = read_stall(root, lun->name);
	lun->n_paths = count_twins(root, lun);
}

static void add_lun(struct stack *stack, const char *root, const char *name)
{
	struct stack_lun *lun = &stack->lun[stack->n];

	for (size_t i = 0; i < stack->n; i++)
		if (strcmp(stack->lun[i].name, name) == 0)
			return;
	if (stack->n == STACK_LUNS_MAX)
		return;
	stack->n++;
	(void)snprintf(lun->name, sizeof lun->name, "%.31s", name);
	if (read_map(root, name, lun->map, lun->wwid))
		read_paths(root, lun);
	else
		read_plain_disk(root, lun);
}

static void descend(struct stack *stack, const char *root, const char *name, unsigned int depth)
{
	char text[STACK_TEXT_SIZE], link[PATH_MAX], path[PATH_MAX];
	bool has_parts = false;
	DIR *parts = NULL;

	if (depth > DEPTH_MAX)
		return;
	class_path(link, root, "block", name, "..");
	if (read_text(root, "block", name, "partition", text) && realpath(link, path)) {
		descend(stack, root, strrchr(path, '/') + 1, depth + 1);
		return;
	}
	(void)read_text(root, "block", name, "dm/uuid", text);
	stack->has_logical_volume |= strncmp(text, "LVM-", 4) == 0;
	if (strncmp(text, MAP_PREFIX, strlen(MAP_PREFIX)) != 0)
		parts = open_list(root, name, "slaves");
	for (const char *part; (part = next_name(parts)); has_parts = true)
		descend(stack, root, part, depth + 1);
	if (!has_parts)
		add_lun(stack, root, name);
}

int stack_add(struct stack *stack, const char *root, const char *device)
{
	char link[PATH_MAX], path[PATH_MAX];
	struct stat st;

	if (snprintf(link, sizeof link, "%s%s", root, device) >= PATH_MAX)
		return -ENAMETOOLONG;
	if (stat(link, &st) < 0)
		return -errno;
	if (S_ISBLK(st.st_mode))
		(void)snprintf(link, sizeof link, "/sys/dev/block/%u:%u", major(st.st_rdev),
			       minor(st.st_rdev));
	else if (!*root || !S_ISREG(st.st_mode)) /* a test tree has files with the kernel's names */
		return -ENOTBLK;
	if (realpath(link, path)) /* a container may hide sysfs */
		descend(stack, root, strrchr(path, '/') + 1, 0);
	return 0;
}

unsigned int stack_stall_s(const struct stack *stack)
{
	unsigned int longest = 0;

	for (size_t i = 0; i < stack->n; i++)
		if (*stack->lun[i].map && stack->lun[i].stall.seconds > longest)
			longest = stack->lun[i].stall.seconds;
	return longest;
}
