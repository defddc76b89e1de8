/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Snapshots of volumes: of all copies at one moment, told to whoever asks any node, and written
 * back (docs/volumes.md, U14, U14a).
 */
#include "agent/api/order.h"
#include "agent/api/pair.h"
#include "agent/api/volume_steps.h"

#include "util/clock.h"
#include "util/parse.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static bool has_snapshot(const struct api *api, uint32_t id, const char *name)
{
	const struct volume_snapshot *s;

	for (size_t i = 0; (s = volumes_snapshot(api->volumes, id, i)); i++)
		if (strcmp(s->name, name) == 0)
			return true;
	return false;
}

/* False: the call has been answered. */
static bool is_thin(struct ctl_call *call, const struct volume_config *volume)
{
	if (!volume->thin)
		ctl_refuse(call, "not-thin",
			   "volume %s is not thin, so it cannot have snapshots. They need a volume "
			   "that was created with --thin",
			   volume->name);
	return volume->thin;
}

/* ---- made and removed ---- */

/* A step at each complete copy that can be reached; to remove something, at each copy. */
static void add_to_copies(struct steps *steps, uint8_t volume, enum volume_order_kind what,
			  const char *name)
{
	struct api *api = steps->api;
	const struct verdict_volume *fact = &api->facts->volumes[volume];
	unsigned int n;

	steps->id = api->host->config->volumes[volume].id;
	node_mask_for_each (n, fact->copies)
		if (api->facts->nodes[n].member &&
		    (what == VOLUME_SNAPSHOT_REMOVE ||
		     strcmp(verdict_copy(api->facts, fact, (uint8_t)n), "complete") == 0))
			steps_add(steps, (uint8_t)n, what, name, false);
}

/* Steps for a snapshot of all complete copies, while whoever writes is held. */
static void add_snapshots(struct steps *steps, uint8_t volume, const char *name)
{
	struct api *api = steps->api;
	const struct verdict_volume *fact = &api->facts->volumes[volume];
	uint8_t current = NODE_NONE;

	facts_collect(api, clock_boot());
	steps->id = api->host->config->volumes[volume].id;
	if (fact->group < api->facts->n_groups && !api->host->config->volumes[volume].target)
		current = api->facts->groups[fact->group].current;
	if (current != NODE_NONE)
		steps_add(steps, current, VOLUME_HOLD, "", false);
	add_to_copies(steps, volume, VOLUME_SNAPSHOT, name);
	if (current != NODE_NONE)
		steps_add(steps, current, VOLUME_GO_ON, "", false);
}

void volume_keep(struct api *api, uint8_t volume, const char *name)
{
	const struct volume_config *config = &api->host->config->volumes[volume];
	struct steps steps = {.api = api};

	if (!config->thin || has_snapshot(api, config->id, name) ||
	    volumes_snapshot(api->volumes, config->id, VOLUME_SNAPSHOTS_MAX - 1))
		return;
	add_snapshots(&steps, volume, name);
	steps_begin(&steps, NULL, JOB_VOLUME_SNAPSHOT, config);
}

static void remove_snapshot(struct api *api, struct ctl_call *call, uint8_t index, const char *name)
{
	const struct volume_config *volume = &api->host->config->volumes[index];
	struct steps steps = {.api = api};

	if (volume->back && strcmp(volume->back, name) == 0) {
		ctl_refuse(call, "in-use",
			   "volume %s gets the data of snapshot %s when its group starts",
			   volume->name, name);
		return;
	}
	facts_collect(api, clock_boot());
	add_to_copies(&steps, index, VOLUME_SNAPSHOT_REMOVE, name);
	steps_begin(&steps, call, JOB_VOLUME_SNAPSHOT, volume);
}

void ctl_volume_snapshot(struct ctl_call *call, json_t *parameters, void *userdata)
{
	const char *name = json_string_value(json_object_get(parameters, "name"));
	struct api *api = userdata;
	const struct volume_config *volume;
	struct steps steps = {.api = api};
	int i = steps_get_volume(api, call, parameters);
	char time_name[NAME_SIZE];
	bool remove;

	if (i < 0 || !ctl_get_flag(call, parameters, "delete", &remove))
		return;
	volume = &api->host->config->volumes[i];
	if (name ? parse_name(name) < 0 : remove) {
		ctl_reply_invalid(call, "name");
		return;
	}
	if (!is_thin(call, volume))
		return;
	if (remove) {
		remove_snapshot(api, call, (uint8_t)i, name);
		return;
	}
	if (name && has_snapshot(api, volume->id, name)) {
		ctl_refuse(call, "exists", "volume %s has a snapshot %s already", volume->name,
			   name);
		return;
	}
	if (volumes_snapshot(api->volumes, volume->id, VOLUME_SNAPSHOTS_MAX - 1)) {
		ctl_refuse(call, "too-long", "volume %s has %d snapshots already. Delete one first",
			   volume->name, VOLUME_SNAPSHOTS_MAX);
		return;
	}
	steps_name_by_time("", time_name);
	add_snapshots(&steps, (uint8_t)i, name ? name : time_name);
	steps_begin(&steps, call, JOB_VOLUME_SNAPSHOT, volume);
	pair_refresh(api, volume, name ? name : time_name);
}

/* ---- written back ---- */

static bool can_get_back(const struct api *api, struct ctl_call *call, uint8_t index)
{
	const struct volume_config *volume = &api->host->config->volumes[index];
	const struct verdict_volume *fact = &api->facts->volumes[index];
	const struct verdict_group *group =
		fact->group < api->facts->n_groups ? &api->facts->groups[fact->group] : NULL;

	if (volume->deleted_s)
		ctl_refuse(call, "offline",
			   "volume %s is deleted. First: holdfast volume restore %s", volume->name,
			   volume->name);
	else if (config_find(api->host->config, CONFIG_PAIR, volume->name) >= 0 || volume->target)
		ctl_refuse(call, "paired",
			   "volume %s is paired with one at another site. First: holdfast volume "
			   "unpair %s",
			   volume->name, volume->name);
	else if (group && (group->wanted || group->current != NODE_NONE))
		ctl_refuse(call, "group-running",
			   "volume %s is in use. First stop its group: holdfast group stop %s",
			   volume->name, group->name);
	else if (!fact->complete)
		ctl_refuse(call, "target-down", "no complete copy of volume %s can be reached",
			   volume->name);
	else
		return is_thin(call, volume);
	return false;
}

/* The present data are kept as a snapshot, too. */
void ctl_volume_restore(struct ctl_call *call, json_t *parameters, void *userdata)
{
	const char *name = json_string_value(json_object_get(parameters, "snapshot"));
	struct api *api = userdata;
	struct steps steps = {.api = api, .then = volume_get_back, .parameters = parameters};
	char lost[NAME_SIZE];
	int i;

	if (!name) {
		ctl_volume_order(call, parameters, userdata);
		return;
	}
	i = steps_get_volume(api, call, parameters);
	if (i >= 0 && parse_name(name) < 0)
		ctl_reply_invalid(call, "snapshot");
	else if (i >= 0) {
		facts_collect(api, clock_boot());
		if (!can_get_back(api, call, (uint8_t)i))
			return;
		steps.value = volume_back_value(name);
		steps_name_by_time("lost-", lost);
		add_to_copies(&steps, (uint8_t)i, VOLUME_CHECK, name);
		add_to_copies(&steps, (uint8_t)i, VOLUME_SNAPSHOT, lost);
		steps_begin(&steps, call, JOB_VOLUME_RESTORE, &api->host->config->volumes[i]);
	}
}

/* ---- told ---- */

/* Those of this node; the manager asks all that have copies. */
void ctl_volume_snapshots(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct config *config = api->host->config;
	const struct volume_snapshot *s;
	json_t *list;
	bool own;

	if (!ctl_get_flag(call, parameters, "own", &own))
		return;
	if (!own) {
		ctl_ask_manager(call, parameters, userdata);
		return;
	}
	list = json_array();
	for (uint8_t i = 0; i < config->n_volumes; i++)
		for (size_t k = 0; config->volumes[i].thin && !config->volumes[i].purged_s &&
				   (s = volumes_snapshot(api->volumes, config->volumes[i].id, k));
		     k++)
			(void)json_array_append_new(
				list, json_pack("{s:s, s:I, s:s, s:I, s:I, s:[s]}", "volume",
						config->volumes[i].name, "id", (json_int_t)s->id,
						"name", s->name, "created_wall_us",
						(json_int_t)s->created_wall_us, "bytes",
						(json_int_t)s->bytes, "servers",
						config->nodes[api->host->self].name));
	ctl_reply_checked(call, json_pack("{s:o, s:[]}", "snapshots", list, "missing"));
}
