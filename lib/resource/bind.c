/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Driver for bind mounts of a disk's directories (docs/design/applications.md). The lookup of the
 * source can hang with the disk, so holdfast-disk does the work. A standby is not polled, because
 * the probe of the disk finds any mount of its device.
 */
#include "include/ipc/disk.h"
#include "lib/resource/disk.h"
#include "lib/resource/driver.h"
#include "lib/resource/env.h"
#include "lib/util/program.h"

char **bind_build_argv(const struct resource_config *r, const char *action,
		       const struct config *config)
{
	const struct bind_priv *priv = r->priv;
	const char *top = disk_get_mount_point(bind_find_disk(config, r));
	struct env_builder b = env_builder_init(NULL);
	char path[PATH_MAX] = DISK_PROGRAM;

	if (program_find_executable(DISK_PROGRAM, path) < 0)
		b.failed = true;
	env_add(&b, "%s", path);
	env_add(&b, "bind");
	env_add(&b, "%s", action);
	env_add(&b, "disk=%s", top);
	env_add(&b, "source=%s", priv->source + strlen(top));
	env_add(&b, "mount_point=%s", priv->mount_point);
	return env_builder_finish(&b);
}

static int run_bind_action(const struct resource_command *cmd, const char *action)
{
	const struct config *config = resources_get_context(cmd->resources)->config;

	return resources_run_storage_helper(cmd, bind_build_argv(cmd->config, action, config));
}

static int start_stop_bind(const struct resource_command *cmd)
{
	return run_bind_action(cmd, cmd->stop ? "stop" : "start");
}

static int probe_bind(const struct resource_command *cmd)
{
	return run_bind_action(cmd, "find");
}

const struct resource_driver bind_driver = {
	.type = &resource_bind,
	.start_stop = start_stop_bind,
	.error_prefix = {"cannot run " DISK_PROGRAM, "cannot run " DISK_PROGRAM},
	.kill = resources_kill_program,
	.probe = probe_bind,
	.evaluate_probe = resources_parse_storage_exit,
};
