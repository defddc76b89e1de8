/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Replicated volumes (docs/volumes.md): one is in use where its group runs. The work is done by a
 * program of its own (volume/), since disks and DRBD may hang. */
#include "include/disk.h"
#include "include/volume.h"
#include "resource/env.h"
#include "resource/types.h"
#include "util/program.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

/* clang-format off */
static const struct config_key keys[] = {
	{KEY("volume", volume), AT(resource_config, volume), .required = true,
	 .help = "name of the replicated volume: /dev/holdfast/volume/NAME where the group runs"},
	RESOURCE_LIMITS(SECONDS(5), HOURS(24), "1m"),
	{.name = NULL},
};
/* clang-format on */

static void check(const struct config *config, uint16_t index, struct config_report *report)
{
	const struct resource_config *r = &config->resources[index];

	for (uint16_t i = 0; i < index; i++)
		if (config->resources[i].type == r->type &&
		    config->resources[i].volume == r->volume)
			config_error(report, CONFIG_RESOURCE, r,
				     "resource \"%s\" has the same volume",
				     config->resources[i].name);
}

/* Rule U10: whoever has lost it acknowledges no write. */
static bool lets_go(const struct resource_config *)
{
	return true;
}

char **volume_arguments(const struct resource_config *r, const char *action,
			const struct config *config, const struct exec_context *context)
{
	const struct volume_config *volume = &config->volumes[r->volume];
	struct env_builder b = env_begin(NULL);
	char path[PATH_MAX] = VOLUME_PROGRAM;

	if (program_find(VOLUME_PROGRAM, path) < 0)
		b.failed = true;
	env_add(&b, "%s", path);
	env_add(&b, "%s", action);
	env_add(&b, "id=%" PRIu32, volume->id);
	env_add(&b, "name=%s", volume->name);
	env_add(&b, "folder=%s/" VOLUME_FOLDER, config->run_directory);
	if (context && context->alone)
		env_add(&b, "alone=true");
	if (context && context->force)
		env_add(&b, "force=true");
	if (context && context->urgent)
		env_add(&b, "urgent=true");
	return env_end(&b);
}

static int act(const struct resource_order *order, const char *action)
{
	const struct config *config = resources_host(order->resources)->config;

	return resources_run_disk(order,
				  volume_arguments(order->config, action, config, &order->context));
}

static int run(const struct resource_order *order)
{
	return act(order, order->stop ? "stop" : "start");
}

static int look(const struct resource_order *order)
{
	return act(order, "find");
}

const struct resource_type resource_volume = {
	.name = "volume",
	.keys = keys,
	.check = check,
	.lets_go = lets_go,
	.run = run,
	.cannot = {"cannot run " VOLUME_PROGRAM, "cannot run " VOLUME_PROGRAM},
	.kill = resources_end_program,
	.look = look,
	.judge = resources_judge_disk,
	.asked = true,
};
