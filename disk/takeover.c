/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a start needs besides a path (docs/storage-paths.md, rule E24). */
#include "disk/below.h"
#include "disk/multipath_conf.h"
#include "disk/paths.h"
#include "disk/scsi.h"
#include "disk/sysfs.h"

#include "include/proc.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#define MULTIPATHD_PID "/run/multipathd.pid"
#define CONFIG_SIZE    (1024 * 1024)
#define TOOL_LIMIT_US  (20 * USEC_PER_SEC)

/* multipathd holds a lock on the file, so one that a crash has left behind does not deceive. */
bool multipathd_is_running(void)
{
	_cleanup_close_ int fd = open(MULTIPATHD_PID, O_RDONLY | O_CLOEXEC);
	struct flock lock = {.l_type = F_RDLCK};

	if (fd < 0)
		return errno != ENOENT;
	return fcntl(fd, F_GETLK, &lock) < 0 || lock.l_type != F_UNLCK;
}

/* Allocated; NULL if the command fails. */
static char *query(const char *const argv[])
{
	_cleanup_free_ char *text = malloc(CONFIG_SIZE);
	struct proc_output output = {.errors_lost = true, .data = text, .size = CONFIG_SIZE - 1};
	const struct proc_program program = {.argv = (char *const *)(uintptr_t)argv,
					     .limit_us = TOOL_LIMIT_US};

	if (!text || proc_run(&program, &output) != 0)
		return NULL;
	text[output.n] = '\0';
	return TAKE_PTR(text);
}

/* A configuration that cannot be read proves nothing, and must not keep a group from this node. */
static bool lacks_key_file(const char *const argv[], const struct reserve_disks *disks)
{
	_cleanup_free_ char *config = query(argv);

	for (size_t i = 0; config && i < disks->n; i++) {
		struct multipath_settings settings;
		char uuid[SYSFS_TEXT_SIZE];

		if (strncmp(sysfs_text(disks->name[i], "dm/uuid", uuid), "mpath-", 6) == 0 &&
		    multipath_conf_parse(config, uuid + strlen("mpath-"), &settings) &&
		    settings.key != MULTIPATH_KEY_FILE)
			return true;
	}
	return false;
}

/* mpathpersist reads the files, and multipathd registers the paths that return (rule E9). */
static const char *find_reservation_problem(const struct reserve_disks *disks)
{
	static const char *const files[] = {"multipath", "-t", NULL};
	static const char *const daemon[] = {"multipathd", "show", "config", "local", NULL};
	char path[PATH_MAX];
	bool any = false;

	for (size_t i = 0; i < disks->n; i++)
		any |= disk_is_multipath(disks->name[i]);
	if (!any)
		return "";
	if (!proc_find(MULTIPATH_PROGRAM, path))
		return MULTIPATH_PROGRAM " is missing. Install the package multipath-tools";
	if (lacks_key_file(files, disks))
		return "multipath.conf needs \"reservation_key file\". Then run: multipathd "
		       "reconfigure";
	if (multipathd_is_running() && lacks_key_file(daemon, disks))
		return "multipathd has not loaded \"reservation_key file\". Run: multipathd "
		       "reconfigure";
	return "";
}

void takeover_inspect(const char *device, bool lvm, bool reservation, struct takeover_needs *ret)
{
	struct reserve_disks below = {0};
	char why[RESERVE_WHY_SIZE] = "";

	*ret = (struct takeover_needs){0};
	if (lvm && reserve_add_group(&ret->group, device, why) < 0)
		memcpy(ret->lvm_problem, why, sizeof why);
	if (reservation && (lvm || reserve_add_disks(&below, device, why) >= 0))
		(void)snprintf(ret->problem, sizeof ret->problem, "%s",
			       find_reservation_problem(lvm ? &ret->group : &below));
}
