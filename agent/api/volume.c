/* SPDX-License-Identifier: GPL-3.0-or-later */
/* VolumeStep: what the copy here does for an order that several nodes carry out together
 * (manage/steps.c). */
#include "agent/api/internal.h"

#include "include/steps.h"
#include "util/parse.h"

#include <stdio.h>
#include <string.h>

/* -1: there is no such step. */
static int find_step(const char *word)
{
	for (size_t i = 0; i < sizeof step_words / sizeof *step_words; i++)
		if (step_words[i] && strcmp(step_words[i], word) == 0)
			return (int)i;
	return -1;
}

static void on_step(void *userdata, bool good, const char *problem)
{
	struct ctl_call *call = userdata;

	if (good)
		ctl_reply(call, NULL);
	else
		ctl_refuse(call, "failed", "%s", problem);
}

void ctl_volume_step(struct ctl_call *call, json_t *parameters, void *userdata)
{
	const char *name = json_string_value(json_object_get(parameters, "name"));
	const char *path = json_string_value(json_object_get(parameters, "path"));
	struct volume_order order = {0};
	struct api *api = userdata;
	uint64_t id;
	int what = find_step(field_string(parameters, "step")), r;

	if (!ctl_get_number(call, parameters, "volume", 0, &id) ||
	    !ctl_get_flag(call, parameters, "force", &order.force))
		return;
	if (what < 0 || (name && parse_name(name) < 0) ||
	    (path && strlen(path) >= sizeof order.path)) {
		ctl_reply_invalid(call, what < 0		       ? "step"
					: name && parse_name(name) < 0 ? "name"
								       : "path");
		return;
	}
	if (what == VOLUME_SNAPSHOT &&
	    volumes_snapshot(api->volumes, (uint32_t)id, VOLUME_SNAPSHOTS_MAX - 1)) {
		ctl_refuse(call, "too-long", "it has %d snapshots already. Delete one first",
			   VOLUME_SNAPSHOTS_MAX);
		return;
	}
	order.what = (uint8_t)what;
	order.id = (uint32_t)id;
	(void)snprintf(order.name, sizeof order.name, "%s", name ? name : "");
	(void)snprintf(order.path, sizeof order.path, "%s", path ? path : "");
	r = volumes_order(api->volumes, &order, on_step, call);
	if (r < 0)
		ctl_refuse(call, "failed", "%s",
			   *volumes_problem(api->volumes) ? volumes_problem(api->volumes)
							  : strerror(-r));
}
