/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Driver for replicated volumes, which are in use on the node that runs their group
 * (docs/design/volumes.md). Disks and DRBD can hang, so holdfast-volume does the work.
 */
#include "include/ipc/disk.h"
#include "include/ipc/volume.h"
#include "lib/resource/env.h"
#include "lib/resource/driver.h"
#include "lib/util/program.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

char **volume_build_argv(const struct resource_config *r, const char *action,
			 const struct config *config, const struct exec_context *context)
{
	const struct volume_config *volume = &config->volumes[r->volume];
	struct env_builder b = env_builder_init(NULL);
	char path[PATH_MAX] = VOLUME_PROGRAM;

	if (program_find_executable(VOLUME_PROGRAM, path) < 0)
		b.failed = true;
	env_add(&b, "%s", path);
	env_add(&b, "%s", action);
	env_add(&b, "id=%" PRIu32, volume->id);
	env_add(&b, "name=%s", volume->name);
	env_add(&b, "directory=%s/" VOLUME_RUN_SUBDIR, config->run_directory);
	if (context && context->standalone)
		env_add(&b, "standalone=true");
	if (context && context->force)
		env_add(&b, "force=true");
	if (context && context->urgent)
		env_add(&b, "urgent=true");
	return env_builder_finish(&b);
}

static int run_volume_action(const struct resource_command *cmd, const char *action)
{
	const struct config *config = resources_get_context(cmd->resources)->config;

	return resources_run_storage_helper(
		cmd, volume_build_argv(cmd->config, action, config, &cmd->context));
}

static int start_stop_volume(const struct resource_command *cmd)
{
	return run_volume_action(cmd, cmd->stop ? "stop" : "start");
}

static int probe_volume(const struct resource_command *cmd)
{
	return run_volume_action(cmd, "find");
}

const struct resource_driver volume_driver = {
	.type = &resource_volume,
	.start_stop = start_stop_volume,
	.error_prefix = {"cannot run " VOLUME_PROGRAM, "cannot run " VOLUME_PROGRAM},
	.kill = resources_kill_program,
	.probe = probe_volume,
	.evaluate_probe = resources_parse_storage_exit,
};
