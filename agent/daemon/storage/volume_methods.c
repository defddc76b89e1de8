/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Implements the method VolumeStep, which executes one step of a multi-node volume job on the local
 * replica (agent/manager/volume_steps.c).
 */
#include "agent/daemon/storage/volume_methods.h"

#include "include/ipc/volume_steps.h"
#include "lib/util/parse.h"

#include <stdio.h>
#include <string.h>

/* Returns the enum volume_command_type for the step `name`, or -1 if the name is unknown. */
static int parse_volume_step_name(const char *name)
{
	for (size_t i = 0; i < sizeof volume_step_names / sizeof *volume_step_names; i++)
		if (volume_step_names[i] && strcmp(volume_step_names[i], name) == 0)
			return (int)i;
	return -1;
}

static void on_volume_step_done(void *userdata, bool ok, const char *problem)
{
	struct varlink_call *call = userdata;

	if (ok)
		varlink_reply(call, NULL);
	else
		api_reject_call(call, "failed", "%s", problem);
}

void method_volume_step(struct varlink_call *call, json_t *parameters, void *userdata)
{
	const char *name = json_string_value(json_object_get(parameters, "name"));
	const char *path = json_string_value(json_object_get(parameters, "path"));
	struct volume_command command = {0};
	struct api *api = userdata;
	uint64_t id;
	int step = parse_volume_step_name(field_get_string(parameters, "step")), r;

	if (!api_get_number_param(call, parameters, "volume", 0, &id) ||
	    !api_get_flag_param(call, parameters, "force", &command.force))
		return;
	if (step < 0 || (name && parse_object_name(name) < 0) ||
	    (path && strlen(path) >= sizeof command.path)) {
		varlink_reply_invalid_param(call, step < 0				? "step"
						  : name && parse_object_name(name) < 0 ? "name"
											: "path");
		return;
	}
	if (step == VOLUME_SNAPSHOT &&
	    volumes_get_snapshot(api->volumes, (uint32_t)id, VOLUME_SNAPSHOTS_MAX - 1)) {
		api_reject_call(call, "too-long", "it already has %d snapshots. Delete one first",
				VOLUME_SNAPSHOTS_MAX);
		return;
	}
	command.type = (uint8_t)step;
	command.id = (uint32_t)id;
	(void)snprintf(command.name, sizeof command.name, "%s", name ? name : "");
	(void)snprintf(command.path, sizeof command.path, "%s", path ? path : "");
	r = volumes_send_command(api->volumes, &command, on_volume_step_done, call);
	if (r < 0)
		api_reject_call(call, "failed", "%s",
				*volumes_helper_error(api->volumes)
					? volumes_helper_error(api->volumes)
					: strerror(-r));
}
