/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The volumes and databases in the status, and the method VolumeList. */
#include "agent/manager/config_job.h"

#include "include/config_replicas.h"

#include <stdio.h>
#include <string.h>

/* Lists the replicas of a volume or database, in the order of its nodes. */
static json_t *replicas_to_json(const struct request_context *req, const uint8_t *nodes,
				const struct health_volume *fact)
{
	json_t *replicas = json_array();

	for (unsigned int i = 0; i < node_mask_count(fact->replicas); i++) {
		uint8_t node = nodes[i];
		const char *state = health_replica_state_name(req->health, fact, node);
		bool syncing = strcmp(state, "syncing") == 0;
		bool stale = syncing || strcmp(state, "stale") == 0;
		uint64_t lost_s = fact->desired.lost_s;
		char position[HEALTH_POSITION_SIZE];

		(void)json_array_append_new(
			replicas,
			status_json(
				replica, .node = req->config->nodes[node].name, .state = state,
				.percent =
					syncing && (fact->database || fact->on[node].percent < 100)
						? fact->on[node].percent
						: STATUS_NONE,
				.left_us = syncing && fact->left_us ? fact->left_us : STATUS_NONE,
				.problem = fact->problem[node],
				.position = health_format_wal_position(
					fact->on[node].database.position, position),
				.stale_since_wall_us =
					stale && lost_s ? lost_s * USEC_PER_SEC : STATUS_NONE));
	}
	return replicas;
}

static json_t *snapshots_to_json(const struct shm_volume *here)
{
	const struct volume_snapshot *snapshot = here->snapshots;
	json_t *snapshots = json_array();

	for (; snapshot < here->snapshots + here->n_snapshots; snapshot++)
		(void)json_array_append_new(snapshots,
					    json_pack("{s:s, s:I}", "name", snapshot->name,
						      "created_wall_us",
						      (json_int_t)snapshot->created_wall_us));
	return snapshots;
}

/*
 * Returns a node whose replica has a problem, or -1. Not every problem makes a replica unusable: a
 * replica that could not be enlarged still works, for example.
 */
static int find_node_with_problem(const struct health_volume *fact)
{
	unsigned int n;

	node_mask_for_each (n, fact->replicas)
		if (fact->problem[n])
			return (int)n;
	return -1;
}

/*
 * If a replica move has not begun synchronizing yet, writes to `message` which condition it is
 * waiting for.
 */
static void describe_pending_move(const struct config *config, const struct volume_config *volume,
				  char message[HEALTH_TEXT_SIZE])
{
	for (uint8_t i = 0; config_get_move_phase(config, volume) == CONFIG_MOVE_CREATING && i < 2;
	     i++)
		if (strcmp(config->nodes[volume->nodes[i]].name, volume->from) != 0)
			(void)snprintf(
				message, HEALTH_TEXT_SIZE,
				"the replica on %s will be moved to %s once the group that uses "
				"volume %s is running on %s",
				volume->from, volume->to, volume->name,
				config->nodes[volume->nodes[i]].name);
}

/* Returns the volume's state as named in holdfast(8). `message` says why it is not Normal. */
static const char *evaluate_volume_status(const struct request_context *req,
					  const struct health_volume *fact,
					  char message[HEALTH_TEXT_SIZE])
{
	const struct health_input *facts = req->health;
	struct health_report verdict = {.level = HEALTH_HEALTHY};
	int troubled = find_node_with_problem(fact);

	message[0] = '\0';
	if (req->config->volumes[fact - facts->volumes].purged_s) {
		(void)snprintf(message, HEALTH_TEXT_SIZE,
			       "the volume's data is being removed from all replicas");
		return "Suspend";
	}
	if (fact->deleted) {
		(void)snprintf(message, HEALTH_TEXT_SIZE,
			       "the volume was deleted; its data is kept for 8 hours. To restore "
			       "it: holdfast volume restore %s",
			       fact->name);
		return "Suspend";
	}
	if (!facts->quorate)
		return "Unknown";
	health_check_volume(facts, fact, &verdict);
	if (verdict.n_reasons)
		(void)snprintf(message, HEALTH_TEXT_SIZE, "%s", verdict.reasons[0]);
	else if (troubled >= 0)
		(void)snprintf(message, HEALTH_TEXT_SIZE, "the replica on %s: %s",
			       facts->nodes[troubled].name, fact->problem[troubled]);
	else if (req->config->volumes[fact - facts->volumes].target && !fact->pair)
		(void)snprintf(message, HEALTH_TEXT_SIZE,
			       "the volume is a replication target that the other site no longer "
			       "updates. To use it at this site: holdfast volume unpair %s",
			       fact->name);
	else if (fact->restore_snapshot && fact->group < facts->n_groups)
		(void)snprintf(message, HEALTH_TEXT_SIZE,
			       "the volume will be rolled back to snapshot %s when its group "
			       "starts. To start the group: holdfast group start %s",
			       fact->restore_snapshot, facts->groups[fact->group].name);
	if (!*message)
		describe_pending_move(req->config, &req->config->volumes[fact - facts->volumes],
				      message);
	if (verdict.level == HEALTH_DOWN)
		return "Error";
	if (fact->group < facts->n_groups && !facts->groups[fact->group].wanted)
		return "Offline";
	return verdict.level == HEALTH_HEALTHY && troubled < 0 &&
			       node_mask_count(fact->up_to_date) == node_mask_count(fact->replicas)
		       ? "Normal"
		       : "Caution";
}

static uint64_t seconds_to_status_time(uint64_t seconds)
{
	return seconds ? seconds * USEC_PER_SEC : STATUS_NONE;
}

json_t *status_volume_to_json(const struct request_context *req, size_t index)
{
	const struct config *config = req->config;
	const struct volume_config *volume = &config->volumes[index];
	const struct health_volume *fact = &req->health->volumes[index];
	const struct health_group *group =
		fact->group < config->n_groups ? &req->health->groups[fact->group] : NULL;
	char message[HEALTH_TEXT_SIZE], device[sizeof VOLUME_DEVICES + NAME_SIZE];
	const char *status = evaluate_volume_status(req, fact, message);

	(void)snprintf(device, sizeof device, VOLUME_DEVICES "%s", volume->name);
	return status_json(
		volume, .name = volume->name, .id = volume->id, .status = status,
		.message = *message ? message : NULL, .bytes = volume->bytes, .device = device,
		.current = group ? config_node_name(config, group->current) : NULL,
		.group = group ? group->name : "",
		.replicas = replicas_to_json(req, volume->nodes, fact), .thin = volume->thin,
		.snapshots = snapshots_to_json(&req->shm->volumes[index]),
		.created_wall_us = seconds_to_status_time(volume->created_s),
		.verified_wall_us =
			seconds_to_status_time(req->shm->volumes[index].report.verified_wall_s),
		.deleted_wall_us = seconds_to_status_time(volume->deleted_s),
		.purged_wall_us = seconds_to_status_time(volume->purged_s),
		.target = volume->target, .pair = pair_status_json_for_volume(req, (uint8_t)index),
		.notes = volume->notes ? volume->notes : "");
}

/*
 * Returns the status of a database. Database replicas are evaluated like volume replicas
 * (docs/design/postgres.md).
 */
json_t *status_database_to_json(const struct request_context *req, size_t index)
{
	const struct config *config = req->config;
	const struct database_config *database = &config->databases[index];
	const struct health_volume *fact =
		&req->health->volumes[config_database_volume_index(config, database)];
	const struct health_group *group = &req->health->groups[fact->group];
	int64_t behind = req->shm->database_behind[index];
	const char *status = "Normal";
	struct health_report verdict = {.level = HEALTH_HEALTHY};

	health_check_volume(req->health, fact, &verdict);
	if (!req->health->quorate)
		status = "Unknown";
	else if (!group->wanted)
		status = "Offline";
	else if (verdict.level == HEALTH_DOWN || group->current == NODE_NONE)
		status = "Error";
	/* The database's group is assigned to a node, but no primary is running on that node. */
	else if (!fact->on[group->current].in_sync)
		status = "Offline";
	else if (verdict.level != HEALTH_HEALTHY ||
		 (fact->up_to_date | health_get_uncounted_replicas(fact)) != fact->replicas)
		status = "Caution";
	return status_json(
		database, .name = fact->name, .status = status,
		.message = verdict.n_reasons ? verdict.reasons[0] : NULL,
		.current = config_node_name(config, group->current), .group = group->name,
		.replicas = replicas_to_json(req, config->groups[fact->group].nodes, fact),
		.lag_bytes = behind >= 0 ? (uint64_t)behind : STATUS_NONE,
		.created = !health_is_new_database(fact));
}

/*
 * Handles VolumeList. The reply includes the size and free space of this node's storage pool, as
 * reported by the local replicas.
 */
json_t *handle_volume_list(struct request_context *req)
{
	const struct volume_config *only =
		param_get(req, "volume") ? param_required_volume(req) : NULL;
	const struct volume_report *report = NULL;
	json_t *volumes = json_array();

	for (uint8_t i = 0; i < req->config->n_volumes; i++) {
		if (!only || only == &req->config->volumes[i])
			(void)json_array_append_new(volumes, status_volume_to_json(req, i));
		if (!report && req->shm->volumes[i].report.pool_bytes)
			report = &req->shm->volumes[i].report;
	}
	return json_pack("{s:o, s:I, s:o*, s:o*}", "volumes", volumes, "next_id",
			 (json_int_t)config_job_peek_next_id(req->config, 0), "pool_bytes",
			 report ? json_integer((json_int_t)report->pool_bytes) : NULL,
			 "pool_free_bytes",
			 report ? json_integer((json_int_t)report->pool_free) : NULL);
}
