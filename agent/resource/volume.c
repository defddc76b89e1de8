/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Driver for replicated volumes, which are in use on the node that runs their group
 * (docs/design/volumes.md). Disks and DRBD can hang, so holdfast-volume does the work.
 */
#include "include/ipc/disk.h"
#include "include/ipc/volume.h"
#include "agent/resource/env.h"
#include "agent/resource/types.h"
#include "lib/util/program.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

/* clang-format off */
static const struct config_key keys[] = {
	{KEY("volume", volume), AT(resource_config, volume), .required = true,
	 .help = "name of the replicated volume, which appears as /dev/holdfast/volume/NAME on "
		 "the active node"},
	RESOURCE_TIMEOUT_KEYS(SECONDS(5), HOURS(24), "1m"),
	{.name = NULL},
};
/* clang-format on */

static void check_volume_config(const struct config *config, uint16_t index,
				struct config_report *report)
{
	const struct resource_config *r = &config->resources[index];

	for (uint16_t i = 0; i < index; i++)
		if (config->resources[i].type == r->type &&
		    config->resources[i].volume == r->volume)
			config_error(report, CONFIG_RESOURCE, r,
				     "resource \"%s\" has the same volume",
				     config->resources[i].name);
}

/*
 * Always returns true: a node that no longer owns the volume cannot complete a write to it (U10).
 */
static bool is_self_fencing(const struct resource_config *)
{
	return true;
}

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

static void describe_resource(const struct config *config, const struct resource_config *r,
			      char ret[static RESOURCE_DESCRIPTION_SIZE])
{
	(void)snprintf(ret, RESOURCE_DESCRIPTION_SIZE, "/dev/holdfast/volume/%s",
		       config->volumes[r->volume].name);
}

const struct resource_type resource_volume = {
	.name = "volume",
	.describe = describe_resource,
	.keys = keys,
	.check = check_volume_config,
	.is_self_fencing = is_self_fencing,
	.start_stop = start_stop_volume,
	.error_prefix = {"cannot run " VOLUME_PROGRAM, "cannot run " VOLUME_PROGRAM},
	.kill = resources_kill_program,
	.probe = probe_volume,
	.evaluate_probe = resources_parse_storage_exit,
	.has_monitor = true,
};
