/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Volume jobs: how each one changes the configuration, and when it is complete. */
#include "agent/manager/config_job.h"

#include "lib/util/clock.h"
#include "lib/util/hash.h"
#include "lib/util/parse.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define RETENTION_S (8 * 3600) /* how long a deleted volume is kept before it is purged */
/*
 * highest volume ID that a client may choose; the Hitachi-compatible REST API uses volume IDs as
 * LDEV IDs, which end here
 */
#define ID_WANTED_MAX 65279
/* a resize or snapshot restore fails if its configuration change is not applied within this time */
#define RESIZE_TIMEOUT_US (180 * USEC_PER_SEC)
/* If a problem is reported while a volume is being created, the job fails after this time. */
#define CREATE_TIMEOUT_US (5 * USEC_PER_SEC)

static uint64_t wall_clock_seconds(void)
{
	return clock_wall_us() / USEC_PER_SEC;
}

/*
 * Returns the parameter `bytes`, rounded up to a multiple of VOLUME_BYTES_UNIT, or 0 if it is
 * absent.
 */
static uint64_t get_size_param(const struct request_context *req)
{
	json_int_t bytes = json_integer_value(param_get(req, "bytes"));

	if (param_get(req, "bytes") && (bytes <= 0 || bytes > (json_int_t)VOLUME_BYTES_MAX))
		fail_exit("bad-value", "the volume size must be between 4 MiB and 1024 TiB");
	return ((uint64_t)bytes + VOLUME_BYTES_UNIT - 1) / VOLUME_BYTES_UNIT * VOLUME_BYTES_UNIT;
}

static void check_not_deleted(const struct volume_config *volume)
{
	if (volume->deleted_s)
		fail_exit("offline", "volume %s is deleted", volume->name);
}

/* ---- create ---- */

static void check_new_volume_name(const struct config *config, const char *name)
{
	uint64_t number;
	int i = config_find_object(config, CONFIG_VOLUME, name);

	if (parse_object_name(name) < 0 || parse_u64(name, 0, UINT64_MAX, &number) >= 0)
		fail_exit("bad-value",
			  "a volume name must have 1 to %d of the characters A-Z a-z 0-9 _ - . "
			  "and must not be a number",
			  NAME_SIZE - 1);
	if (i >= 0 && !config->volumes[i].purged_s)
		fail_exit("exists", "volume %s already exists%s%s", name,
			  config->volumes[i].deleted_s
				  ? ". It was deleted, but its data is still kept. To erase the "
				    "data: holdfast volume delete --purge "
				  : "",
			  config->volumes[i].deleted_s ? name : "");
	if (config_find_group(config, name) >= 0 || config_find_resource(config, name) >= 0)
		fail_exit("exists",
			  "a group or resource named %s already exists. Choose another name", name);
}

static void choose_replica_nodes(struct config_job *change, const struct config *config,
				 struct volume_config *volume)
{
	const json_t *names = param_get(change->req, "nodes");
	const char *name;

	for (uint8_t n = 0; !names && n < config->n_nodes && volume->n_nodes < VOLUME_REPLICAS; n++)
		if (!config->nodes[n].witness)
			volume->nodes[volume->n_nodes++] = n;
	for (size_t i = 0; (name = json_string_value(json_array_get(names, i))); i++) {
		int n = config_find_node(config, name);

		if (n < 0 || config->nodes[n].witness || i >= VOLUME_REPLICAS ||
		    memchr(volume->nodes, n, volume->n_nodes))
			fail_exit("bad-target",
				  "a volume needs two nodes that can run groups; %.40s %s", name,
				  n < 0 ? "is not a node"
					: "is a witness or is listed twice, or more than two nodes "
					  "were specified");
		volume->nodes[volume->n_nodes++] = (uint8_t)n;
	}
	if (volume->n_nodes < VOLUME_REPLICAS)
		fail_exit("no-target", "a volume needs two nodes that can run groups");
}

/* Returns true if this job's first attempt created the volume, but its reply was lost. */
static bool is_already_created(const struct config_job *change, const struct config *config)
{
	for (uint8_t i = 0; change->id && i < config->n_volumes; i++)
		if (config->volumes[i].id == change->id &&
		    config->volumes[i].created_s == change->wall_s)
			return strcmp(config->volumes[i].name, change->object) == 0;
	return false;
}

/* Gives the new volume the ID that the client has chosen, or else the next free ID. */
static void assign_volume_id(struct config_job *change, struct config *config,
			     struct volume_config *volume)
{
	json_int_t wanted = json_integer_value(param_get(change->req, "id"));
	uint32_t next = config_job_peek_next_id(config, 0);

	if (!param_get(change->req, "id")) {
		volume->id = config_job_allocate_id(config);
		return;
	}
	if (wanted <= 0 || wanted > ID_WANTED_MAX ||
	    config_job_peek_next_id(config, (uint32_t)wanted) != wanted)
		fail_exit("bad-value",
			  "this volume ID is in use or was used before. The next free ID is "
			  "%" PRIu32,
			  next);
	volume->id = config->managed.last_id = (uint32_t)wanted;
}

/*
 * Renames a purged volume that is called `name`, so that the name can be reused. A purged volume
 * stays in the configuration until all nodes have removed their replicas, which can take
 * arbitrarily long.
 */
static void rename_purged_volume(struct config *config, const char *name)
{
	int i = config_find_object(config, CONFIG_VOLUME, name);

	if (i >= 0)
		(void)snprintf(config->volumes[i].name, sizeof config->volumes[i].name,
			       "purged-%" PRIu32, config->volumes[i].id);
}

static void edit_create_volume(struct config_job *change, struct config *config)
{
	const char *name = field_get_string(change->req->parameters, "name");
	struct volume_config *volume = &config->volumes[config->n_volumes];

	if (is_already_created(change, config))
		return;
	check_new_volume_name(config, name);
	if (config_has_arbiter(config))
		fail_exit(
			"no-device",
			"an arbiter alone cannot prevent split brain on a volume. Add a third "
			"node with 'holdfast node add'; a small machine is sufficient, and no "
			"downtime is required. For fencing, a quorum disk or the manual mode, see "
			"holdfast-two-nodes(7)");
	if (!config->storage.volume_group)
		fail_exit("no-device",
			  "the cluster has no storage for volumes. Specify an LVM volume group "
			  "that exists on its nodes: holdfast volume create %s SIZE "
			  "--volume-group VG",
			  name);
	if (config->n_volumes == VOLUMES_MAX)
		fail_exit("too-long", "a cluster can have at most %d volumes", VOLUMES_MAX);
	*volume = (struct volume_config){.line = 1,
					 .thin = json_is_true(param_get(change->req, "thin")),
					 .created_s = change->wall_s};
	(void)snprintf(volume->name, sizeof volume->name, "%s", name);
	change->value = volume->bytes = get_size_param(change->req);
	if (!volume->bytes)
		fail_exit("bad-value", "the size is missing");
	choose_replica_nodes(change, config, volume);
	if (!change->id)
		volume_check_storage(change->req, volume, volume->nodes);
	config_job_set_notes(change, &volume->notes);
	assign_volume_id(change, config, volume);
	change->id = volume->id;
	memcpy(change->object, volume->name, NAME_SIZE);
	rename_purged_volume(config, volume->name);
	config->n_volumes++;
}

json_t *handle_volume_create(struct request_context *req)
{
	return config_job_apply_and_track(req, (struct config_job){0}, edit_create_volume,
					  JOB_VOLUME_CREATE);
}

/* ---- modify ---- */

/*
 * Fails the request if the volume is replicated to another site, because that site depends on the
 * properties that the job would change.
 */
static void fail_if_volume_paired(const struct config *config, const struct volume_config *volume,
				  const char *hint)
{
	if (config_find_object(config, CONFIG_PAIR, volume->name) >= 0)
		fail_exit("paired", "volume %s is paired with a volume at another site. %s",
			  volume->name, hint);
}

static void edit_modify_volume(struct config_job *change, struct config *config)
{
	const json_t *target = param_get(change->req, "target");
	struct volume_config *volume = config_job_get_volume(change, config);
	char now[SIZE_STRLEN];

	config_job_set_notes(change, &volume->notes);
	check_not_deleted(volume);
	if (change->value && change->value < volume->bytes)
		fail_exit("too-small", "volume %s is already %s in size and cannot shrink",
			  volume->name, format_size(now, volume->bytes));
	if (change->value)
		volume->bytes = change->value;
	if (!target || volume->target == json_is_true(target))
		return;
	fail_if_volume_paired(config, volume,
			      "To use it at the other site: holdfast volume switch");
	if (volume->target)
		volume->back = (char *)VOLUME_ROLLBACK_NONE;
	volume->target = !volume->target;
}

/*
 * Handles VolumeModify. Before a volume grows, all its nodes are asked whether they have enough
 * space.
 */
json_t *handle_volume_modify(struct request_context *req)
{
	const struct volume_config *volume = param_required_volume(req);
	struct config_job change = config_job_for_volume(volume);
	struct volume_steps steps = {.id = volume->id};
	char bytes[24];

	change.value = get_size_param(req);
	pair_check_remote_size(req, volume, param_optional_number(req, "bytes", 0));
	if (volume->deleted_s || change.value <= volume->bytes)
		return config_job_apply_and_track(req, change, edit_modify_volume,
						  JOB_VOLUME_MODIFY);
	(void)snprintf(bytes, sizeof bytes, "%" PRIu64, change.value);
	for (uint8_t i = 0; i < volume->n_nodes; i++)
		(void)volume_steps_add(&steps, req->config->nodes[volume->nodes[i]].name,
				       VOLUME_CHECK_SPACE, bytes);
	(void)volume_steps_run_job(req, &steps, JOB_VOLUME_MODIFY, change);
	config_job_apply(req, &change, edit_modify_volume);
	return NULL;
}

/* ---- delete ---- */

/*
 * Fails the request if a resource that an administrator has defined uses the volume. Only the
 * administrator may remove that resource.
 */
static void check_volume_unused(const struct config *config, const struct volume_config *volume)
{
	uint16_t i = config_get_volume_resource(config, (uint8_t)(volume - config->volumes));
	const struct resource_config *resource = i == UINT16_MAX ? NULL : &config->resources[i];

	if (resource && !config_group_is_implicit(&config->groups[resource->group]))
		fail_exit("in-use",
			  "volume %s is used by resource %s of group %s. Remove that resource "
			  "first",
			  volume->name, resource->name, config->groups[resource->group].name);
}

static void edit_delete_volume(struct config_job *change, struct config *config)
{
	struct volume_config *volume = config_job_get_volume(change, config);

	check_volume_unused(config, volume);
	fail_if_volume_paired(config, volume, "First run: holdfast volume unpair");
	change->value = json_is_true(param_get(change->req, "purge"));
	if (!volume->deleted_s)
		volume->deleted_s = wall_clock_seconds();
	if (change->value && !volume->purged_s)
		volume->purged_s = wall_clock_seconds();
}

static void edit_remove_purged_volume(struct config_job *change, struct config *config)
{
	struct volume_config *volume = config_job_get_volume(change, config);

	if (!volume->purged_s)
		fail_exit("in-use", "volume %s is not purged", volume->name);
	CONFIG_LIST_REMOVE(config->volumes, config->n_volumes, volume);
}

/*
 * Returns true if no member has a replica of the volume any more. If `all` is true, every node of
 * the volume must also be a member, so that its state is known.
 */
static bool are_replicas_removed(const struct request_context *req, uint8_t volume, bool all)
{
	const struct health_volume *fact = &req->health->volumes[volume];
	unsigned int n;

	node_mask_for_each (n, fact->replicas)
		if (req->health->nodes[n].member ? fact->on[n].replica_state != REPLICA_NONE : all)
			return false;
	return true;
}

/*
 * Handles VolumeDelete. With the parameter "forget", a purged volume is dropped from the
 * configuration even if absent nodes still have replicas. This allows those nodes to be removed
 * from the cluster. Members must have removed their replicas first, because the replicas of a
 * dropped volume are never cleaned up.
 */
json_t *handle_volume_delete(struct request_context *req)
{
	const struct volume_config *volume = param_required_volume(req);
	int from = volume->from ? config_find_node(req->config, volume->from) : -1;
	bool forgets = json_is_true(param_get(req, "forget"));

	if (forgets && volume->purged_s &&
	    (!are_replicas_removed(req, (uint8_t)(volume - req->config->volumes), false) ||
	     (from >= 0 && req->health->nodes[from].member)))
		fail_exit("busy",
			  "the data of volume %s is still being removed. Repeat this command "
			  "later. Details: holdfast volume list",
			  volume->name);
	return config_job_apply_and_track(req, config_job_for_volume(volume),
					  forgets ? edit_remove_purged_volume : edit_delete_volume,
					  JOB_VOLUME_DELETE);
}

static bool is_retention_expired(const struct volume_config *volume)
{
	return volume->deleted_s && !volume->purged_s &&
	       volume->deleted_s + RETENTION_S < wall_clock_seconds();
}

/* Purges a volume whose retention has expired, unless it was restored meanwhile. */
static void edit_purge_expired_volume(struct config_job *change, struct config *config)
{
	struct volume_config *volume = config_job_get_volume(change, config);

	if (is_retention_expired(volume))
		volume->purged_s = wall_clock_seconds();
}

/*
 * Only the coordinator purges and removes deleted volumes. The coordinator must itself have
 * observed the deleted volume for the whole retention period, so that a wrong wall clock cannot
 * cause data to be removed too early.
 */
config_edit_fn *volume_deleted_next_edit(const struct request_context *req, uint8_t i)
{
	const struct volume_config *volume = &req->config->volumes[i];

	if (req->health->view.coordinator != req->self)
		return NULL;
	if (volume->purged_s && !volume->from && are_replicas_removed(req, i, true))
		return edit_remove_purged_volume;
	return is_retention_expired(volume) &&
			       req->shm->volumes[i].deleted_us >= RETENTION_S * USEC_PER_SEC
		       ? edit_purge_expired_volume
		       : NULL;
}

/* ---- restoring a deleted volume, or a snapshot (U14a) ---- */

static void edit_undelete_volume(struct config_job *change, struct config *config)
{
	struct volume_config *volume = config_job_get_volume(change, config);

	if (volume->purged_s)
		fail_exit("offline", "the data of volume %s has already been removed",
			  volume->name);
	volume->deleted_s = 0;
}

/*
 * Schedules the restore of a snapshot. No data is written until the volume's group starts, so
 * another snapshot can be chosen until then.
 */
static void edit_request_snapshot_restore(struct config_job *change, struct config *config)
{
	struct volume_config *volume = config_job_get_volume(change, config);

	if (!volume->back || !field_equals(change->req->parameters, "snapshot", volume->back))
		snapshot_check_can_restore(change->req, change->id);
	volume->back = config_job_string_param(change, "snapshot");
}

void volume_edit_snapshot_restored(struct config_job *change, struct config *config)
{
	struct volume_config *volume = config_job_get_volume(change, config);

	if (volume->back && field_equals(change->req->parameters, "snapshot", volume->back))
		volume->back = NULL;
}

/*
 * Returns a nonzero hash of the snapshot's name. It is stored in job.value to identify the job that
 * restores this snapshot.
 */
static uint64_t restore_job_value(const char *snapshot)
{
	return 1 + (uint64_t)crc32c(0, snapshot, strlen(snapshot));
}

json_t *handle_volume_restore(struct request_context *req)
{
	const struct volume_config *volume = param_required_volume(req);
	const char *snapshot = param_optional_string(req, "snapshot");
	struct config_job change = config_job_for_volume(volume);
	struct volume_steps steps;

	if (!snapshot)
		return config_job_apply_and_track(req, change, edit_undelete_volume,
						  JOB_VOLUME_RESTORE);
	if (parse_object_name(snapshot) < 0)
		fail_exit_invalid_param("snapshot");
	steps = snapshot_build_restore_steps(req, (uint8_t)(volume - req->config->volumes),
					     snapshot);
	change.value = restore_job_value(snapshot);
	(void)volume_steps_run_job(req, &steps, JOB_VOLUME_RESTORE, change);
	config_job_apply(req, &change, edit_request_snapshot_restore);
	return NULL;
}

/* ---- progress ---- */

/* Returns a node that cannot create its replica, or NODE_NONE. */
static uint8_t find_creation_problem(const struct health_volume *fact)
{
	unsigned int n;

	node_mask_for_each (n, fact->replicas)
		if (fact->problem[n] && fact->on[n].replica_state <= REPLICA_NONE)
			return (uint8_t)n;
	return NODE_NONE;
}

/*
 * Deletes a volume whose creation failed and that was never used. The deletion can be undone like
 * any other.
 */
static void edit_undo_create(struct config_job *change, struct config *config)
{
	struct volume_config *volume = config_job_get_volume(change, config);

	if (!volume->deleted_s)
		volume->deleted_s = wall_clock_seconds();
}

/*
 * Returns the progress of a job that creates a volume. A volume that cannot be created is deleted
 * again (H2), but only if it was never used, and only by the daemon incarnation that started the
 * job.
 */
static struct job_progress evaluate_create_job(const struct request_context *req,
					       const struct job *job, uint8_t i)
{
	const struct health_input *facts = req->health;
	const struct health_volume *fact = &facts->volumes[i];
	bool started_here =
		job->number % NODES_MAX == req->self && job->incarnation == facts->incarnation;
	uint8_t troubled = find_creation_problem(fact);
	unsigned int n, complete = 0;
	bool online;

	if (troubled != NODE_NONE && fact->never_used && started_here &&
	    clock_wall_us() > job->began_wall_us + CREATE_TIMEOUT_US) {
		struct job_progress failed = job_progress_failed(
			"%s: %s", facts->nodes[troubled].name, fact->problem[troubled]);

		failed.undo = edit_undo_create;
		return failed;
	}
	node_mask_for_each (n, fact->replicas)
		complete +=
			strcmp(health_replica_state_name(facts, fact, (uint8_t)n), "in-sync") == 0;
	online = fact->group >= facts->n_groups || !facts->groups[fact->group].wanted ||
		 facts->suspended || facts->groups[fact->group].state == GROUP_ONLINE;
	return job_progress_make(complete == node_mask_count(fact->replicas) && online,
				 health_get_creation_percent(fact) % 100 * 4 / 5 ?: complete * 40);
}

/*
 * Tells holdfastd that the volume has reached the job's target size. This is needed if the daemon
 * was killed before it logged the growth, or if the volume already had that size.
 */
static void report_volume_grown(const struct job *job, const struct volume_report *report)
{
	if (report->bytes >= job->value && (report->promoted || !report->peer_promoted))
		(void)agent_conn_send((struct manager_msg){
			.kind = MANAGER_MSG_VOLUME_GROWN, .id = job->id, .number = report->bytes});
}

static bool is_restore_scheduled(const struct volume_config *volume, const struct job *job)
{
	return job->kind == JOB_VOLUME_RESTORE && volume->back &&
	       restore_job_value(volume->back) == job->value;
}

struct job_progress volume_job_progress(const struct request_context *req, const struct job *job)
{
	int i = config_find_volume_by_id(req->config, job->id);

	if (i < 0)
		return job->kind == JOB_VOLUME_DELETE
			       ? job_progress_make(true, 0)
			       : job_progress_failed("the volume was deleted in the meantime");
	if (job->kind == JOB_VOLUME_CREATE)
		return evaluate_create_job(req, job, (uint8_t)i);
	if (job->kind == JOB_VOLUME_DELETE)
		return job_progress_make(!job->value || are_replicas_removed(req, (uint8_t)i, true),
					 0);
	if (!job->value || job->reached || is_restore_scheduled(&req->config->volumes[i], job))
		return job_progress_make(true, 0);
	if ((job->kind == JOB_VOLUME_RESTORE || req->config->volumes[i].bytes < job->value) &&
	    clock_wall_us() > job->began_wall_us + RESIZE_TIMEOUT_US)
		return job_progress_failed("the nodes rejected the configuration change");
	if (job->kind == JOB_VOLUME_MODIFY && req->internal)
		report_volume_grown(job, &req->shm->volumes[i].report);
	return job_progress_make(false, 0);
}
