/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Volume operations that several nodes execute in sequence: snapshots, and split-brain recovery
 * (docs/design/volumes.md, U13 and U14). Each step is a VolumeStep call to a node's daemon.
 * Consecutive snapshot steps run concurrently.
 */
#include "agent/manager/config_job.h"

#include "include/ipc/volume_steps.h"
#include "lib/util/clock.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define STEP_TIMEOUT_US (30 * USEC_PER_SEC)

struct volume_step *volume_steps_add(struct volume_steps *steps, const char *node,
				     enum volume_command_type what, const char *name)
{
	struct volume_step *step = &steps->list[steps->n++];

	*step = (struct volume_step){.kind = what};
	(void)snprintf(step->node, sizeof step->node, "%s", node);
	(void)snprintf(step->name, sizeof step->name, "%s", name);
	return step;
}

/* ---- executing steps ---- */

struct step_run {
	const char *socket;
	uint32_t id;
	char errmsg[256]; /* message of the first failure; "": none */
	bool writes_suspended;
	struct volume_steps rollback; /* steps that remove the snapshots again */
	json_int_t checked_wall_us;   /* creation time of the last checked snapshot; 0: none */
};

struct running_step {
	const struct volume_step *step;
	struct varlink_client *client; /* NULL: the step is not running */
};

static void record_step_failure(struct step_run *run, const struct running_step *b, int r,
				const char *text)
{
	if (r == -EREMOTEIO && b->client)
		text = field_get_string(varlink_client_error_parameters(b->client), "message");
	if (!*run->errmsg)
		(void)snprintf(run->errmsg, sizeof run->errmsg, "%s: %.200s", b->step->node,
			       *text ? text : strerror(-r));
}

static struct running_step start_remote_step(struct step_run *run, const struct volume_step *step)
{
	char error[VARLINK_HOST_ERROR_SIZE] = "";
	struct running_step b = {.step = step};
	int r = varlink_client_connect_host(run->socket, step->node, error, &b.client);

	if (r >= 0)
		r = varlink_client_call_more(
			b.client, "VolumeStep",
			json_pack("{s:I, s:s, s:b, s:s*}", "volume", (json_int_t)run->id, "step",
				  volume_step_names[step->kind], "force", step->force, "name",
				  *step->name ? step->name : NULL));
	if (r < 0) {
		record_step_failure(run, &b, r, error);
		b.client = varlink_client_free(b.client);
	}
	return b;
}

/*
 * Checks that the snapshot has the same creation time on this step's node as on the previously
 * checked node. Both copies must match, because the volume may be restored from either of them
 * (U14b).
 */
static void compare_snapshot_times(struct step_run *run, const struct running_step *b)
{
	json_int_t before = run->checked_wall_us;
	const json_t *snapshot;
	json_t *reply = NULL;
	int r = varlink_client_call(b->client, "VolumeSnapshots", json_pack("{s:b}", "local", 1),
				    STEP_TIMEOUT_US, &reply);

	if (r < 0)
		record_step_failure(run, b, r, "");
	field_each (snapshot, reply, "snapshots")
		if (field_get_int(snapshot, "id") == run->id &&
		    field_equals(snapshot, "name", b->step->name))
			run->checked_wall_us = field_get_int(snapshot, "created_wall_us");
	if (before && llabs(run->checked_wall_us - before) > VOLUME_SNAPSHOT_APART_US)
		record_step_failure(run, b, -ENOTUNIQ,
				    "the two replicas have different snapshots with this name");
}

/*
 * Waits for the result of a step and records it in `run`. Does nothing if the step is not running.
 */
static void wait_for_step(struct step_run *run, struct running_step *b)
{
	json_t *reply = NULL;
	int r;

	if (!b->client)
		return;
	r = varlink_client_next_reply(b->client, STEP_TIMEOUT_US, &reply);
	if (r < 0)
		record_step_failure(run, b, r, "");
	else if (b->step->kind == VOLUME_CHECK_SNAPSHOT)
		compare_snapshot_times(run, b);
	b->client = varlink_client_free(b->client);
	run->writes_suspended |= r >= 0 && b->step->kind == VOLUME_SUSPEND_IO;
	/*
	 * Unless the node replied with an error, the snapshot may exist and must be removed on
	 * rollback.
	 */
	if (r != -EREMOTEIO && b->step->kind == VOLUME_SNAPSHOT)
		(void)volume_steps_add(&run->rollback, b->step->node, VOLUME_SNAPSHOT_REMOVE,
				       b->step->name);
}

static void execute_steps(struct step_run *run, const struct volume_steps *steps)
{
	struct running_step before = {0}, b; /* `before`: a snapshot step that is still running */

	for (const struct volume_step *step = steps->list; step < steps->list + steps->n; step++) {
		if (step->kind == VOLUME_RESUME_IO)
			wait_for_step(run, &before);
		/*
		 * After a failure the remaining steps are skipped, but suspended writes are always
		 * resumed.
		 */
		if (*run->errmsg && !(step->kind == VOLUME_RESUME_IO && run->writes_suspended) &&
		    !(step->kind == VOLUME_SNAPSHOT && steps->allow_partial))
			continue;
		b = start_remote_step(run, step);
		if (b.client && step->kind == VOLUME_SNAPSHOT && !before.client) {
			before = b;
			continue;
		}
		wait_for_step(run, &b);
		wait_for_step(run, &before);
	}
	wait_for_step(run, &before);
	/*
	 * After a failure, remove the snapshots that were created, because they are inconsistent or
	 * missing on some replicas. They would occupy the name, and an administrator might rely on
	 * them.
	 */
	while (*run->errmsg && !steps->allow_partial && run->rollback.n > 0) {
		b = start_remote_step(run, &run->rollback.list[--run->rollback.n]);
		wait_for_step(run, &b);
	}
}

uint64_t volume_steps_run_job(struct request_context *req, const struct volume_steps *steps,
			      uint8_t kind, struct config_job change)
{
	struct step_run run = {.id = steps->id};
	uint64_t job = agent_conn_begin_job(kind, change.object, change.id, change.value);

	agent_conn_reply_to_client(json_pack("{s:I}", "job", (json_int_t)job));
	agent_conn_enter_queue(QUEUE_VOLUME_STEPS);
	if (steps->check) {
		state_copy_refresh(req);
		steps->check(req, steps->id);
	}
	run.socket = req->config->socket_path;
	execute_steps(&run, steps);
	if (*run.errmsg)
		fail_exit("failed", "%s", run.errmsg);
	return job;
}

/* ---- checks before a replica is created (U1a) ---- */

/* Returns NULL if the node cannot tell, for example because it is absent. */
static json_t *ask_about_storage(const struct request_context *req,
				 const struct volume_config *volume, uint8_t node, uint64_t bytes)
{
	const struct config *config = req->config;
	char error[VARLINK_HOST_ERROR_SIZE] = "";
	struct varlink_client *client = NULL;
	json_t *reply = NULL, *output;

	if (req->health->nodes[node].member &&
	    varlink_client_connect_host(config->socket_path, config->nodes[node].name, error,
					&client) >= 0 &&
	    varlink_client_call(client, "StorageCheck",
				json_pack("{s:s, s:s*, s:I}", "volume_group",
					  config->storage.volume_group, "thin_pool",
					  volume->thin ? config->storage.thin_pool : NULL, "bytes",
					  (json_int_t)bytes),
				STEP_TIMEOUT_US, &reply) < 0)
		reply = NULL;
	output = json_incref(json_object_get(reply, "output"));
	(void)varlink_client_free(client);
	return output;
}

void volume_check_storage(const struct request_context *req, const struct volume_config *volume,
			  const uint8_t nodes[static VOLUME_REPLICAS])
{
	const struct node_config *all = req->config->nodes;
	json_int_t sector[VOLUME_REPLICAS];

	for (size_t i = 0; i < VOLUME_REPLICAS; i++) {
		bool exists = volume->id && memchr(volume->nodes, nodes[i], volume->n_nodes);
		json_auto_t *answer =
			ask_about_storage(req, volume, nodes[i], exists ? 0 : volume->bytes);

		if (json_object_get(answer, "failure") && !exists)
			fail_exit("no-device", "%s: %s", all[nodes[i]].name,
				  field_get_string(answer, "failure"));
		sector[i] = field_get_int(answer, "sector_bytes");
	}
	if (sector[0] && sector[1] && sector[0] != sector[1])
		fail_exit(
			"no-device",
			"the disks of %s have sectors of %d bytes, and those of %s of %d bytes, so "
			"a file system from one node may not mount on the other. Use disks with "
			"the same logical sector size",
			all[nodes[0]].name, (int)sector[0], all[nodes[1]].name, (int)sector[1]);
}

/* ---- snapshots ---- */

/* Builds a snapshot name from `prefix` and the current time. */
static void make_timestamp_name(const char *prefix, char ret[NAME_SIZE])
{
	time_t now = (time_t)(clock_wall_us() / USEC_PER_SEC);
	struct tm tm;
	size_t n = (size_t)snprintf(ret, NAME_SIZE, "%s", prefix);

	if (gmtime_r(&now, &tm))
		(void)strftime(ret + n, NAME_SIZE - n, "%Y%m%d-%H%M%S", &tm);
}

static bool has_snapshot(const struct shm_volume *here, const char *name)
{
	for (size_t i = 0; i < here->n_snapshots; i++)
		if (strcmp(here->snapshots[i].name, name) == 0)
			return true;
	return false;
}

static void check_volume_is_thin(const struct volume_config *volume)
{
	if (!volume->thin)
		fail_exit("not-thin",
			  "volume %s is not thin-provisioned. Snapshots require a volume that "
			  "was created with --thin",
			  volume->name);
}

/*
 * Adds a step for each reachable in-sync replica, or for each reachable replica if the step removes
 * a snapshot.
 */
static void add_step_for_replicas(const struct request_context *req, struct volume_steps *steps,
				  enum volume_command_type kind, const char *name)
{
	const struct health_volume *fact =
		&req->health->volumes[config_find_volume_by_id(req->config, steps->id)];
	unsigned int n;

	node_mask_for_each (n, fact->replicas)
		if (req->health->nodes[n].member &&
		    (kind == VOLUME_SNAPSHOT_REMOVE ||
		     strcmp(health_replica_state_name(req->health, fact, (uint8_t)n), "in-sync") ==
			     0))
			(void)volume_steps_add(steps, req->health->nodes[n].name, kind, name);
}

/* Takes a snapshot of all in-sync replicas while writes are suspended. Returns the job's number. */
static uint64_t snapshot_all_replicas(struct request_context *req, uint8_t i, const char *name)
{
	const struct volume_config *volume = &req->config->volumes[i];
	uint16_t group = req->health->volumes[i].group;
	/*
	 * An automatic snapshot is not retried, so keep it even if it succeeds on only some
	 * replicas.
	 */
	struct volume_steps steps = {.id = volume->id, .allow_partial = req->internal};
	const char *writer = NULL;

	if (group < req->health->n_groups && !volume->target)
		writer = config_node_name(req->config, req->health->groups[group].current);
	if (writer)
		(void)volume_steps_add(&steps, writer, VOLUME_SUSPEND_IO, "");
	add_step_for_replicas(req, &steps, VOLUME_SNAPSHOT, name);
	if (writer)
		(void)volume_steps_add(&steps, writer, VOLUME_RESUME_IO, "");
	return volume_steps_run_job(req, &steps, JOB_VOLUME_SNAPSHOT,
				    config_job_for_volume(volume));
}

/*
 * Takes a snapshot of the data that the other site has sent. Runs at the receiving site of a site
 * replication in the mode SnapshotsOnly, once all data has arrived.
 */
json_t *handle_snapshot_received_data(struct request_context *req)
{
	const char *name = param_required_string(req, "name");
	int i = config_find_volume_by_id(req->config, req->id);

	if (i >= 0 && req->config->volumes[i].thin && !has_snapshot(&req->shm->volumes[i], name) &&
	    req->shm->volumes[i].n_snapshots < VOLUME_SNAPSHOTS_MAX)
		agent_conn_end_job(snapshot_all_replicas(req, (uint8_t)i, name), "");
	return NULL;
}

static json_t *remove_snapshot(struct request_context *req, const struct volume_config *volume,
			       const char *name)
{
	struct volume_steps steps = {.id = volume->id};

	if (volume->back && strcmp(volume->back, name) == 0)
		fail_exit("in-use",
			  "volume %s will be rolled back to snapshot %s when its group starts",
			  volume->name, name);
	add_step_for_replicas(req, &steps, VOLUME_SNAPSHOT_REMOVE, name);
	agent_conn_end_job(volume_steps_run_job(req, &steps, JOB_VOLUME_SNAPSHOT,
						config_job_for_volume(volume)),
			   "");
	return NULL;
}

json_t *handle_volume_snapshot(struct request_context *req)
{
	uint8_t i = (uint8_t)param_required_object(req, "volume", "volume");
	const struct volume_config *volume = &req->config->volumes[i];
	const char *name = param_optional_string(req, "name");
	bool remove = param_optional_flag(req, "delete");
	uint32_t id = volume->id;
	char by_time[NAME_SIZE];

	if (name ? parse_object_name(name) < 0 : remove)
		fail_exit_invalid_param("name");
	check_volume_is_thin(volume);
	if (remove)
		return remove_snapshot(req, volume, name);
	if (name && has_snapshot(&req->shm->volumes[i], name))
		fail_exit("exists", "volume %s already has a snapshot %s", volume->name, name);
	if (req->shm->volumes[i].n_snapshots == VOLUME_SNAPSHOTS_MAX)
		fail_exit("too-long", "volume %s already has %d snapshots. Delete one first",
			  volume->name, VOLUME_SNAPSHOTS_MAX);
	make_timestamp_name("", by_time);
	agent_conn_end_job(snapshot_all_replicas(req, i, name ?: by_time), "");
	pair_replicate_snapshot(req, id, name ?: by_time);
	return NULL;
}

static uint8_t volume_index_or_fail(const struct request_context *req, uint32_t id)
{
	int i = config_find_volume_by_id(req->config, id);

	if (i < 0)
		fail_exit("in-use", "the volume no longer exists");
	return (uint8_t)i;
}

void snapshot_check_can_restore(const struct request_context *req, uint32_t id)
{
	uint8_t index = volume_index_or_fail(req, id);
	const struct volume_config *volume = &req->config->volumes[index];
	const struct health_volume *fact = &req->health->volumes[index];
	const struct health_group *group =
		fact->group < req->health->n_groups ? &req->health->groups[fact->group] : NULL;

	if (volume->deleted_s)
		fail_exit("offline", "volume %s is deleted. First run: holdfast volume restore %s",
			  volume->name, volume->name);
	if (config_find_object(req->config, CONFIG_PAIR, volume->name) >= 0 || volume->target)
		fail_exit("paired",
			  "volume %s is paired with a volume at another site. First run: holdfast "
			  "volume unpair %s",
			  volume->name, volume->name);
	if (group && (group->wanted || group->current != NODE_NONE))
		fail_exit("group-running",
			  "volume %s is in use. First stop its group: holdfast group stop %s",
			  volume->name, group->name);
	if (!fact->up_to_date)
		fail_exit("target-down", "no in-sync replica of volume %s is reachable",
			  volume->name);
	check_volume_is_thin(volume);
}

/*
 * The steps check that the snapshot exists on each replica, and save the volume's current data as
 * another snapshot.
 */
struct volume_steps snapshot_build_restore_steps(const struct request_context *req, uint8_t volume,
						 const char *name)
{
	struct volume_steps steps = {.id = req->config->volumes[volume].id,
				     .check = snapshot_check_can_restore};
	char lost[NAME_SIZE];

	snapshot_check_can_restore(req, steps.id);
	make_timestamp_name("lost-", lost);
	add_step_for_replicas(req, &steps, VOLUME_CHECK_SNAPSHOT, name);
	add_step_for_replicas(req, &steps, VOLUME_SNAPSHOT, lost);
	return steps;
}

/* ---- split-brain recovery ---- */

/*
 * Returns a node that has a replica but is not a member, or NODE_NONE. The replica of such a node
 * stays disconnected (U4).
 */
static uint8_t find_non_member_replica(const struct request_context *req,
				       const struct health_volume *fact)
{
	unsigned int n;

	node_mask_for_each (n, fact->replicas) {
		if (!req->health->nodes[n].member)
			return (uint8_t)n;
	}
	return NODE_NONE;
}

static bool is_split(const struct health_volume *fact)
{
	bool split = false;
	unsigned int n;

	node_mask_for_each (n, fact->replicas)
		split |= fact->on[n].replica_state == REPLICA_SPLIT_BRAIN ||
			 fact->on[n].replica_state == REPLICA_ROLLED_BACK;
	return split;
}

static void check_split_can_be_healed(const struct request_context *req, uint32_t id)
{
	uint8_t index = volume_index_or_fail(req, id),
		keep = (uint8_t)param_required_object(req, "keep", "node");
	const struct volume_config *volume = &req->config->volumes[index];
	const struct health_volume *fact = &req->health->volumes[index];
	const char *name = req->config->nodes[keep].name;
	uint8_t out = find_non_member_replica(req, fact);
	bool split = is_split(fact);
	const struct health_group *group =
		fact->group < req->health->n_groups ? &req->health->groups[fact->group] : NULL;

	if (!node_mask_has(fact->replicas, keep))
		fail_exit("bad-target", "node %s has no replica of volume %s", name, volume->name);
	if (!split && !fact->difference)
		fail_exit("nothing-to-do", "volume %s has no split brain", volume->name);
	if (out != NODE_NONE)
		fail_exit("target-down",
			  "node %s has a replica of volume %s but is not in the cluster. Retry "
			  "when it has rejoined",
			  req->config->nodes[out].name, volume->name);
	if (fact->on[keep].replica_state == REPLICA_ROLLED_BACK)
		fail_exit("data-loss",
			  "the replica of volume %s on %s is marked as rolled back to an earlier "
			  "state. To use it anyway: stop its group, run holdfast volume promote %s "
			  "%s --accept-data-loss, then repeat this command",
			  volume->name, name, volume->name, name);
	if (!node_mask_has(fact->desired.up_to_date, keep))
		fail_exit("in-use",
			  "volume %s is using the replica of another node. To use the replica on "
			  "%s instead, run 'holdfast group stop %s' and 'holdfast volume promote "
			  "%s %s --accept-data-loss', then repeat this command",
			  volume->name, name,
			  fact->group < req->health->n_groups
				  ? req->health->groups[fact->group].name
				  : volume->name,
			  volume->name, name);
	if (!split && group && group->current != NODE_NONE && group->current != keep)
		fail_exit("in-use",
			  "volume %s is using the replica that would be overwritten. First run: "
			  "holdfast group move %s %s",
			  volume->name, group->name, name);
	if (!volume->thin && !param_optional_flag(req, "accept_data_loss"))
		fail_exit("data-loss",
			  "volume %s is not thin-provisioned, so the overwritten data cannot be "
			  "saved in a snapshot. To proceed anyway: --accept-data-loss",
			  volume->name);
}

/*
 * Handles VolumeHeal, which resolves a split brain. The parameter `keep` names the node or the site
 * whose data is kept.
 */
json_t *handle_volume_heal(struct request_context *req)
{
	const struct volume_config *volume = param_required_volume(req);
	const char *keep = param_required_string(req, "keep");
	bool force = param_optional_flag(req, "accept_data_loss");
	bool theirs = config_find_object(req->config, CONFIG_SITE, keep) >= 0;
	struct volume_steps steps = {.id = volume->id, .check = check_split_can_be_healed};
	bool split = is_split(&req->health->volumes[volume - req->config->volumes]);
	char lost[NAME_SIZE];
	uint8_t node;

	if (config_find_node(req->config, keep) < 0 &&
	    (theirs || strcmp(keep, req->config->cluster_name) == 0))
		return pair_resolve_split_brain(req, volume, !theirs);
	node = (uint8_t)param_required_object(req, "keep", "node");
	check_split_can_be_healed(req, volume->id);
	make_timestamp_name("lost-", lost);
	for (uint8_t k = 0; k < volume->n_nodes; k++)
		if (volume->nodes[k] != node)
			volume_steps_add(&steps, req->config->nodes[volume->nodes[k]].name,
					 split ? VOLUME_DISCARD : VOLUME_OVERWRITE, lost)
				->force = force;
	if (split)
		(void)volume_steps_add(&steps, keep, VOLUME_KEEP, "");
	for (uint8_t k = 0; !split && k < volume->n_nodes; k++)
		(void)volume_steps_add(&steps, req->config->nodes[volume->nodes[k]].name,
				       VOLUME_STORE_VERIFICATION, VOLUME_HEALED);
	agent_conn_end_job(
		volume_steps_run_job(req, &steps, JOB_VOLUME_HEAL, config_job_for_volume(volume)),
		"");
	return NULL;
}
