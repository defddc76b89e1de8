/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Volumes of the status. */
#include "agent/api/internal.h"
#include "agent/api/order.h"

#include "include/copies.h"
#include "util/clock.h"

#include <stdio.h>
#include <string.h>

/* ---- why copies do not work ---- */

static bool is_there(const struct config *config, uint32_t id)
{
	for (uint8_t i = 0; i < config->n_databases; i++)
		if (config->databases[i].id == id)
			return true;
	return config_volume_by_id(config, id) >= 0;
}

/* The id of the volume or database whose copy has a problem, or no more; 0: another event. */
static uint32_t id_of(const struct config *config, const struct event *event)
{
	if (event->id == EVENT_VOLUME_PROBLEM || event->id == EVENT_VOLUME_WORKS)
		return event->arg[0] < config->n_volumes ? config->volumes[event->arg[0]].id : 0;
	if (event->id != EVENT_DATABASE_PROBLEM && event->id != EVENT_DATABASE_WORKS)
		return 0;
	for (uint8_t i = 0; i < config->n_databases; i++)
		if (config->databases[i].resource == event->resource)
			return config->databases[i].id;
	return 0;
}

/* A new agent tells the problems of its databases anew, but not that a former one is over. */
static void forget_troubles(struct api *api, uint8_t node)
{
	for (size_t i = 0; i < sizeof api->troubles / sizeof *api->troubles; i++)
		if (api->troubles[i].node == node &&
		    config_volume_by_id(api->host->config, api->troubles[i].id) < 0)
			api->troubles[i].id = 0;
}

void volumes_heard(struct api *api, const struct event *event)
{
	const struct config *config = api->host->config;
	struct volume_trouble *free = NULL;
	uint32_t id = id_of(config, event);

	if (event->id == EVENT_AGENT_STARTED || event->id == EVENT_AGENT_RESUMED)
		forget_troubles(api, event->origin);
	if (!id || event->node >= NODES_MAX)
		return;
	for (size_t i = 0; i < sizeof api->troubles / sizeof *api->troubles; i++) {
		struct volume_trouble *trouble = &api->troubles[i];
		bool same = trouble->id == id && trouble->node == event->node;

		if (same || (!free && !is_there(config, trouble->id)))
			free = trouble;
		if (same)
			break;
	}
	if (!free)
		return;
	*free = (struct volume_trouble){.node = event->node};
	if (event->id == EVENT_VOLUME_WORKS || event->id == EVENT_DATABASE_WORKS)
		return;
	free->id = id;
	memcpy(free->text, event->text, sizeof free->text);
}

/* ---- one volume ---- */

json_t *status_copies(const struct api *api, const uint8_t nodes[static VOLUME_COPIES],
		      const struct verdict_volume *fact)
{
	json_t *copies = json_array();

	for (uint8_t i = 0; i < VOLUME_COPIES; i++) {
		uint8_t node = nodes[i];
		const char *state = verdict_copy(api->facts, fact, node);
		bool copying = strcmp(state, "copying") == 0, lacks = copying || *state == 'o';
		uint64_t lost_s = fact->intent.lost_s;

		(void)json_array_append_new(
			copies,
			status_json(
				copy, .server = api->host->config->nodes[node].name, .state = state,
				.percent = copying ? fact->on[node].percent : STATUS_NONE,
				.left_us = copying && fact->left_us ? fact->left_us : STATUS_NONE,
				.old_since_wall_us =
					lacks && lost_s ? lost_s * USEC_PER_SEC : STATUS_NONE));
	}
	return copies;
}

static json_t *snapshots_json(const struct api *api, uint32_t id)
{
	const struct volume_snapshot *snapshot;
	json_t *snapshots = json_array();

	for (size_t i = 0; (snapshot = volumes_snapshot(api->volumes, id, i)); i++)
		(void)json_array_append_new(snapshots,
					    json_pack("{s:s, s:I}", "name", snapshot->name,
						      "created_wall_us",
						      (json_int_t)snapshot->created_wall_us));
	return snapshots;
}

/* A node whose copy has a trouble, perhaps one that leaves it usable (it cannot grow); -1: none. */
static int find_trouble(const struct verdict_volume *fact)
{
	unsigned int n;

	node_mask_for_each (n, fact->copies)
		if (fact->trouble[n])
			return (int)n;
	return -1;
}

/* What the copy that moves may wait for. */
static void tell_move(const struct config *config, const struct volume_config *volume,
		      char message[VERDICT_TEXT_SIZE])
{
	for (uint8_t i = 0; config_move_of(config, volume) == CONFIG_MOVE_MAKES && i < 2; i++)
		if (strcmp(config->nodes[volume->nodes[i]].name, volume->from) != 0)
			(void)snprintf(
				message, VERDICT_TEXT_SIZE,
				"its copy on %s is to move to %s. That begins when the group "
				"of volume %s runs on %s",
				volume->from, volume->to, volume->name,
				config->nodes[volume->nodes[i]].name);
}

/* Its state in one of the words of holdfast(8), and why it is not Normal. */
static const char *judge(const struct api *api, const struct verdict_volume *fact,
			 char message[VERDICT_TEXT_SIZE])
{
	const struct verdict_facts *facts = api->facts;
	struct verdict verdict = {.level = VERDICT_HEALTHY};
	int troubled = find_trouble(fact);

	message[0] = '\0';
	if (api->host->config->volumes[fact - facts->volumes].purged_s) {
		(void)snprintf(message, VERDICT_TEXT_SIZE,
			       "its data are being removed, on all nodes that have a copy");
		return "Suspend";
	}
	if (fact->deleted) {
		(void)snprintf(message, VERDICT_TEXT_SIZE,
			       "deleted, and kept for 8 hours. To restore it: holdfast volume "
			       "restore %s",
			       fact->name);
		return "Suspend";
	}
	if (!facts->quorate)
		return "Unknown";
	verdict_check_volume(facts, fact, &verdict);
	if (verdict.n_reasons)
		(void)snprintf(message, VERDICT_TEXT_SIZE, "%s", verdict.reasons[0]);
	else if (troubled >= 0)
		(void)snprintf(message, VERDICT_TEXT_SIZE, "the copy on %s: %s",
			       facts->nodes[troubled].name, fact->trouble[troubled]);
	else if (api->host->config->volumes[fact - facts->volumes].target && !fact->pair)
		(void)snprintf(message, VERDICT_TEXT_SIZE,
			       "it is a copy for another site, which does not update it. To use it "
			       "here: holdfast volume unpair %s",
			       fact->name);
	else if (fact->back && fact->group < facts->n_groups)
		(void)snprintf(message, VERDICT_TEXT_SIZE,
			       "it gets the data of snapshot %s when its group starts: holdfast "
			       "group start %s",
			       fact->back, facts->groups[fact->group].name);
	if (!*message)
		tell_move(api->host->config, &api->host->config->volumes[fact - facts->volumes],
			  message);
	if (verdict.level == VERDICT_DOWN)
		return "Error";
	if (fact->group < facts->n_groups && !facts->groups[fact->group].wanted)
		return "Offline";
	return verdict.level == VERDICT_HEALTHY && troubled < 0 &&
			       node_mask_count(fact->complete) == node_mask_count(fact->copies)
		       ? "Normal"
		       : "Caution";
}

static uint64_t wall_us(uint64_t seconds)
{
	return seconds ? seconds * USEC_PER_SEC : STATUS_NONE;
}

json_t *status_volume(struct api *api, size_t index, ha_time)
{
	const struct config *config = api->host->config;
	const struct volume_config *volume = &config->volumes[index];
	const struct verdict_volume *fact = &api->facts->volumes[index];
	const struct verdict_group *group =
		fact->group < config->n_groups ? &api->facts->groups[fact->group] : NULL;
	char message[VERDICT_TEXT_SIZE], device[sizeof VOLUME_DEVICES + NAME_SIZE];
	const char *status = judge(api, fact, message);

	(void)snprintf(device, sizeof device, VOLUME_DEVICES "%s", volume->name);
	return status_json(volume, .name = volume->name, .id = volume->id, .status = status,
			   .message = *message ? message : NULL, .bytes = volume->bytes,
			   .device = device,
			   .current = group ? names_node(config, group->current) : NULL,
			   .group = group ? group->name : "",
			   .copies = status_copies(api, volume->nodes, fact), .thin = volume->thin,
			   .snapshots = snapshots_json(api, volume->id),
			   .created_wall_us = wall_us(volume->created_s),
			   .deleted_wall_us = wall_us(volume->deleted_s),
			   .purged_wall_us = wall_us(volume->purged_s), .target = volume->target,
			   .pair = pair_json(api, (uint8_t)index),
			   .notes = volume->notes ? volume->notes : "");
}

/* ---- VolumeList ---- */

/* With the room on this node, as its copies tell it. */
static void reply_volumes(const struct api *api, struct ctl_call *call, json_t *volumes)
{
	const struct config *config = api->host->config;
	const struct volume_report *report = NULL;
	json_t *reply = json_pack("{s:o, s:I}", "volumes", volumes, "next_id",
				  (json_int_t)order_next_id(config, 0));

	for (uint8_t i = 0; i < config->n_volumes && (!report || !report->pool_bytes); i++)
		report = volumes_report(api->volumes, config->volumes[i].id);
	if (reply && report && report->pool_bytes) {
		(void)json_object_set_new(reply, "pool_bytes",
					  json_integer((json_int_t)report->pool_bytes));
		(void)json_object_set_new(reply, "pool_free_bytes",
					  json_integer((json_int_t)report->pool_free));
	}
	ctl_reply_checked(call, reply);
}

void ctl_volume_list(struct ctl_call *call, json_t *parameters, void *userdata)
{
	const json_t *value = json_object_get(parameters, "volume");
	const char *name = json_string_value(value);
	struct api *api = userdata;
	const struct config *config = api->host->config;
	int only = name ? config_find_volume(config, name) : -1;
	json_t *volumes;

	if (value && !json_is_null(value) && !name) {
		ctl_reply_invalid(call, "volume");
		return;
	}
	if (name && only < 0) {
		ctl_reply_no_such(call, kind_find("volume"), name);
		return;
	}
	facts_collect(api, clock_boot());
	volumes = json_array();
	for (int i = 0; i < config->n_volumes; i++)
		if (!name || i == only)
			(void)json_array_append_new(volumes,
						    status_volume(api, (size_t)i, clock_boot()));
	reply_volumes(api, call, volumes);
}
