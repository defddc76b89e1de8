/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/postgres/adopt.h"

#include "lib/util/file.h"

#include <errno.h>
#include <string.h>

#define PERMISSION_FILE "%s/adopt"

int pg_adopt_set_permitted(const struct pg_instance *instance, bool permitted)
{
	char path[PATH_MAX], pid[16];

	(void)snprintf(pid, sizeof pid, "%d\n", (int)pg_server_find_postmaster(instance, path));
	(void)snprintf(path, sizeof path, PERMISSION_FILE, instance->runtime_dir);
	if (permitted)
		return file_write_atomic(path, pid, strlen(pid), NULL);
	return unlink(path) < 0 && errno != ENOENT ? -errno : 0;
}

bool pg_adopt_is_permitted(const struct pg_instance *instance)
{
	char path[PATH_MAX], permitted[16];
	pid_t pid = pg_server_find_postmaster(instance, path);

	(void)snprintf(path, sizeof path, PERMISSION_FILE, instance->runtime_dir);
	if (!pid || !file_read_line(path, permitted, sizeof permitted) ||
	    strtol(permitted, NULL, 10) != pid)
		return false;
	(void)snprintf(path, sizeof path, "%s/standby.signal", instance->data.path);
	return access(path, F_OK) == 0;
}
