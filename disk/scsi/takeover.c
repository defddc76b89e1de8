/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Checks the prerequisites for starting a disk resource on this node, other than a working path to
 * the disk (docs/design/disk-paths.md, E24).
 */
#include "disk/scsi/backing.h"
#include "disk/scsi/multipath_conf.h"
#include "disk/scsi/paths.h"
#include "disk/scsi/scsi.h"
#include "disk/scsi/sysfs.h"

#include "include/proc.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#define MULTIPATHD_PID "/run/multipathd.pid"
#define CONFIG_SIZE    (1024 * 1024)
#define TOOL_LIMIT_US  (20 * USEC_PER_SEC)

/*
 * Tests multipathd's lock on the PID file, so that a file left by a crash is not mistaken for a
 * running daemon.
 */
bool multipathd_is_running(void)
{
	_cleanup_close_ int fd = open(MULTIPATHD_PID, O_RDONLY | O_CLOEXEC);
	struct flock lock = {.l_type = F_RDLCK};

	if (fd < 0)
		return errno != ENOENT;
	return fcntl(fd, F_GETLK, &lock) < 0 || lock.l_type != F_UNLCK;
}

/* Runs a command and returns its output as an allocated string, or NULL if the command fails. */
static char *capture_command_output(const char *const argv[])
{
	_cleanup_free_ char *text = malloc(CONFIG_SIZE);
	struct proc_output output = {.discard_stderr = true, .data = text, .size = CONFIG_SIZE - 1};
	const struct proc_program program = {.argv = (char *const *)(uintptr_t)argv,
					     .timeout_us = TOOL_LIMIT_US};

	if (!text || proc_run_command(&program, &output) != 0)
		return NULL;
	text[output.n] = '\0';
	return TAKE_PTR(text);
}

/*
 * Runs the command `argv`, which prints a multipath configuration, and returns whether
 * "reservation_key file" is missing for one of the disks. Returns false if the configuration cannot
 * be read, so that the group is not banned from this node without evidence.
 */
static bool lacks_reservation_key_file(const char *const argv[], const struct disk_list *disks)
{
	_cleanup_free_ char *config = capture_command_output(argv);

	for (size_t i = 0; config && i < disks->n; i++) {
		struct multipath_settings settings;
		char uuid[SYSFS_TEXT_SIZE];

		if (strncmp(sysfs_read_text(disks->name[i], "dm/uuid", uuid), "mpath-", 6) == 0 &&
		    multipath_conf_parse(config, uuid + strlen("mpath-"), &settings) &&
		    settings.key != MULTIPATH_KEY_FILE)
			return true;
	}
	return false;
}

/*
 * Returns why the multipath disks among `disks` cannot be reserved, or "" if they can. The settings
 * must be right both in the files, which mpathpersist reads, and in the running multipathd, which
 * registers the paths that return (rule E9).
 */
static const char *find_reservation_problem(const struct disk_list *disks)
{
	static const char *const files[] = {"multipath", "-t", NULL};
	static const char *const daemon[] = {"multipathd", "show", "config", "local", NULL};
	char path[PATH_MAX];
	bool any = false;

	for (size_t i = 0; i < disks->n; i++)
		any |= disk_is_multipath(disks->name[i]);
	if (!any)
		return "";
	if (!proc_find_in_path(MULTIPATH_PROGRAM, path))
		return MULTIPATH_PROGRAM " is missing. Install the package multipath-tools";
	if (lacks_reservation_key_file(files, disks))
		return "multipath.conf needs \"reservation_key file\". Then run: multipathd "
		       "reconfigure";
	if (multipathd_is_running() && lacks_reservation_key_file(daemon, disks))
		return "multipathd has not loaded \"reservation_key file\". Run: multipathd "
		       "reconfigure";
	return "";
}

void takeover_check_prerequisites(const char *device, bool lvm, bool reservation,
				  struct takeover_needs *ret)
{
	struct disk_list below = {0};
	char errmsg[DISK_ERRMSG_SIZE] = "";

	*ret = (struct takeover_needs){0};
	if (lvm && disk_list_add_volume_group(&ret->group, device, errmsg) < 0)
		memcpy(ret->lvm_problem, errmsg, sizeof errmsg);
	if (reservation && (lvm || disk_list_add_backing(&below, device, errmsg) >= 0))
		(void)snprintf(ret->problem, sizeof ret->problem, "%s",
			       find_reservation_problem(lvm ? &ret->group : &below));
}
