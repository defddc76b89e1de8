/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Moves a replica of a volume to another node (docs/design/volumes.md, U17). The current phase
 * (enum config_move_phase) is stored in the configuration, and the node that finishes a phase
 * writes the next one. The move therefore continues even if a node dies.
 */
#include "agent/manager/config_job.h"

#include "include/config_replicas.h"
#include "lib/util/clock.h"

#include <string.h>

/*
 * If the new replica cannot be created, the job reports the failure after REPORT_FAILURE_US, and
 * the move is abandoned after CREATE_TIMEOUT_US. The failure is reported first, so that a waiting
 * client learns the reason.
 */
#define REPORT_FAILURE_US (5 * USEC_PER_SEC)
#define CREATE_TIMEOUT_US (8 * USEC_PER_SEC)

/* ---- configuration helpers ---- */

/* Returns the index of the node among the volume's replicas, or -1. */
static int replica_position(const struct config *config, const struct volume_config *volume,
			    const char *node)
{
	for (int i = 0; i < volume->n_nodes; i++)
		if (strcmp(config->nodes[volume->nodes[i]].name, node) == 0)
			return i;
	return -1;
}

static bool reverses_current_move(const struct volume_config *volume, const char *from,
				  const char *to)
{
	return volume->from && volume->to && strcmp(volume->from, to) == 0 &&
	       strcmp(volume->to, from) == 0;
}

static void replace_replica_node(struct config *config, struct volume_config *volume,
				 const char *from, const char *to)
{
	int position = replica_position(config, volume, from), node = config_find_node(config, to);

	if (position >= 0 && node >= 0)
		volume->nodes[position] = (uint8_t)node;
}

/* ---- starting a move ---- */

static void edit_start_move(struct config_job *change, struct config *config)
{
	struct volume_config *volume = config_job_get_volume(change, config);
	char *from = config_job_string_param(change, "from");
	char *to = config_job_string_param(change, "to");
	enum config_move_phase phase = config_get_move_phase(config, volume);

	if (change->value && volume->moved_s == change->value)
		return; /* the first attempt has already started the move, but its reply was lost */
	if (volume->deleted_s)
		fail_exit("offline", "volume %s is deleted", volume->name);
	if (reverses_current_move(volume, from, to) && phase == CONFIG_MOVE_CREATING)
		to = NULL; /* just cancel the move, because no replica has been replaced yet */
	else if (reverses_current_move(volume, from, to))
		replace_replica_node(config, volume, from, to);
	else if (phase == CONFIG_MOVE_CREATING || phase == CONFIG_MOVE_SYNCING)
		fail_exit("busy", "a replica of volume %s is already moving from %s to %s",
			  volume->name, volume->from, volume->to);
	else if (replica_position(config, volume, from) < 0 ||
		 replica_position(config, volume, to) >= 0)
		fail_exit("bad-target", "volume %s has no replica on %s, or already has one on %s",
			  volume->name, from, to);
	else if (!change->value && config_find_node(config, to) >= 0)
		volume_check_storage(
			change->req, volume,
			(const uint8_t[]){volume->nodes[!replica_position(config, volume, from)],
					  (uint8_t)config_find_node(config, to)});
	volume->from = from;
	volume->to = to;
	/*
	 * The timestamp moved_s also serves as the ID of the move, so it must differ from the
	 * previous one.
	 */
	change->value = change->wall_s > volume->moved_s ? change->wall_s : volume->moved_s + 1;
	volume->moved_s = change->value;
}

/* ---- phase transitions; each does nothing if another job has changed the phase ---- */

static struct volume_config *find_volume_in_phase(struct config_job *change, struct config *config,
						  enum config_move_phase phase)
{
	struct volume_config *volume = config_job_get_volume(change, config);

	return volume->moved_s == change->value && config_get_move_phase(config, volume) == phase
		       ? volume
		       : NULL;
}

static void edit_begin_sync(struct config_job *change, struct config *config)
{
	struct volume_config *volume = find_volume_in_phase(change, config, CONFIG_MOVE_CREATING);

	if (volume)
		replace_replica_node(config, volume, volume->from, volume->to);
}

static void edit_abort_move(struct config_job *change, struct config *config)
{
	struct volume_config *volume = find_volume_in_phase(change, config, CONFIG_MOVE_CREATING);

	if (!volume)
		return;
	volume->from = volume->to;
	volume->to = NULL;
	volume->moved_s++;
}

static void edit_begin_removal(struct config_job *change, struct config *config)
{
	struct volume_config *volume = find_volume_in_phase(change, config, CONFIG_MOVE_SYNCING);

	if (volume)
		volume->to = NULL;
}

static void edit_finish_move(struct config_job *change, struct config *config)
{
	struct volume_config *volume = config_job_get_volume(change, config);

	if (volume->moved_s == change->value &&
	    (volume->purged_s || config_get_move_phase(config, volume) == CONFIG_MOVE_REMOVING))
		volume->from = volume->to = NULL;
}

/* ---- choosing the next phase ---- */

/*
 * Returns whether the replica on `node` is in sync and the volume's group is online there. Only
 * then may the volume's other replica be removed.
 */
static bool is_replica_active_and_in_sync(const struct request_context *req, uint8_t index,
					  uint8_t node)
{
	const struct health_volume *fact = &req->health->volumes[index];

	return node_mask_has(fact->up_to_date, node) && fact->group < req->health->n_groups &&
	       req->health->groups[fact->group].current == node &&
	       req->health->groups[fact->group].state == GROUP_ONLINE;
}

static uint8_t remaining_replica_node(const struct config *config,
				      const struct volume_config *volume, const char *leaving)
{
	return volume->nodes[replica_position(config, volume, leaving) == 0];
}

static bool is_node_removed(const struct config *config, const char *node)
{
	return config_find_node(config, node) < 0;
}

/* Returns true if the new replica exists and can be synchronized from the remaining one. */
static bool is_new_replica_ready(const struct request_context *req, uint8_t index,
				 const struct volume_report *report)
{
	const struct config *config = req->config;
	const struct volume_config *volume = &config->volumes[index];

	return report->replica_state == REPLICA_PARTIAL && report->bytes >= volume->bytes &&
	       is_replica_active_and_in_sync(req, index,
					     remaining_replica_node(config, volume, volume->from));
}

static config_edit_fn *next_edit_on_target_node(const struct request_context *req, uint8_t index)
{
	const struct volume_config *volume = &req->config->volumes[index];
	const struct health_volume *fact = &req->health->volumes[index];
	const struct volume_report *report = &req->shm->volumes[index].report;

	if (config_get_move_phase(req->config, volume) == CONFIG_MOVE_SYNCING)
		return fact->up_to_date == fact->replicas ? edit_begin_removal : NULL;
	if (is_new_replica_ready(req, index, report))
		return edit_begin_sync;
	return req->shm->volumes[index].create_failed_us >= CREATE_TIMEOUT_US ? edit_abort_move
									      : NULL;
}

config_edit_fn *volume_move_next_edit(const struct request_context *req, uint8_t index)
{
	const struct config *config = req->config;
	const struct volume_config *volume = &config->volumes[index];
	const struct volume_report *report = &req->shm->volumes[index].report;
	const char *self = config->nodes[req->self].name;
	enum config_move_phase move = config_get_move_phase(config, volume);
	bool coordinates = req->health->view.coordinator == req->self;

	if (!volume->from)
		return NULL;
	if (move == CONFIG_MOVE_CREATING && coordinates &&
	    (volume->deleted_s || is_node_removed(config, volume->to)))
		return edit_abort_move;
	if (volume->to && strcmp(volume->to, self) == 0 && !volume->deleted_s)
		return next_edit_on_target_node(req, index);
	if (move != CONFIG_MOVE_REMOVING && !volume->purged_s)
		return NULL;
	return (strcmp(volume->from, self) == 0 && report->replica_state == REPLICA_NONE) ||
			       (coordinates && is_node_removed(config, volume->from))
		       ? edit_finish_move
		       : NULL;
}

/* ---- the method ---- */

/*
 * Returns whether the volume's group may run on `node`. An implicit group may run anywhere, but a
 * group that an administrator has defined has its own list of nodes.
 */
static bool group_can_run_on(const struct config *config, uint16_t group, uint8_t node)
{
	const struct group_config *g = group < config->n_groups ? &config->groups[group] : NULL;

	return !g || config_group_is_implicit(g) || memchr(g->nodes, node, g->n_nodes);
}

static void check_move_can_be_reversed(const struct request_context *req, uint8_t i, uint8_t from)
{
	const struct config *config = req->config;
	const struct volume_config *volume = &config->volumes[i];
	const char *name = config->nodes[from].name;
	uint8_t stays = remaining_replica_node(config, volume, name);

	if (config_get_move_phase(config, volume) != CONFIG_MOVE_SYNCING ||
	    !node_mask_has(req->health->volumes[i].up_to_date, from) ||
	    is_replica_active_and_in_sync(req, i, stays))
		return;
	fail_exit("data-loss",
		  "the replica of volume %s on %s is in sync, and must be kept until the group "
		  "runs on %s",
		  volume->name, name, config->nodes[stays].name);
}

static void check_move_target(const struct request_context *req, uint8_t i, uint8_t to)
{
	const struct config *config = req->config;
	const struct volume_config *volume = &config->volumes[i];
	const char *name = config->nodes[to].name;
	uint16_t group = req->health->volumes[i].group;

	if (config->nodes[to].witness)
		fail_exit("bad-target", "node %s is a witness and cannot store volumes", name);
	if (memchr(volume->nodes, to, volume->n_nodes))
		fail_exit("bad-target", "node %s already has a replica of volume %s", name,
			  volume->name);
	if (!req->health->nodes[to].member)
		fail_exit("target-down", "node %s is not in the cluster", name);
	if (!group_can_run_on(config, group, to))
		fail_exit("bad-target",
			  "group %s uses volume %s and cannot run on %s. First add %s to the "
			  "group's node list in holdfast.conf, then run: holdfast config apply",
			  config->groups[group].name, volume->name, name, name);
}

static void check_move_source(const struct request_context *req, uint8_t i, uint8_t from)
{
	const struct config *config = req->config;
	const struct volume_config *volume = &config->volumes[i];
	const struct health_volume *fact = &req->health->volumes[i];
	const char *name = config->nodes[from].name, *stays, *group;
	int previous = volume->from ? config_find_node(config, volume->from) : -1;

	if (!memchr(volume->nodes, from, volume->n_nodes))
		fail_exit("nothing-to-do", "node %s has no replica of volume %s", name,
			  volume->name);
	stays = config->nodes[remaining_replica_node(config, volume, name)].name;
	group = fact->group < req->health->n_groups ? req->health->groups[fact->group].name : "";
	if (is_replica_active_and_in_sync(req, i, remaining_replica_node(config, volume, name))) {
		if (previous < 0 || !req->health->nodes[previous].member)
			return;
		fail_exit("busy",
			  "a replica of volume %s is already being moved. Check: holdfast "
			  "volume list",
			  volume->name);
	} else if (!node_mask_has(fact->up_to_date, remaining_replica_node(config, volume, name))) {
		fail_exit("data-loss",
			  "the replica of volume %s on %s is not in sync, so the replica on %s "
			  "must be kept. See holdfast volume list",
			  volume->name, stays, name);
	} else {
		fail_exit("in-use",
			  "the new replica is synchronised from %s, so group %s must run there "
			  "during the move: holdfast group %s %s %s",
			  stays, group, req->health->groups[fact->group].wanted ? "move" : "start",
			  group, stays);
	}
}

json_t *handle_volume_move(struct request_context *req)
{
	uint8_t i = (uint8_t)param_required_object(req, "volume", "volume");
	uint8_t from = (uint8_t)param_required_object(req, "from", "node");
	uint8_t to = (uint8_t)param_required_object(req, "to", "node");
	const struct config *config = req->config;

	if (reverses_current_move(&config->volumes[i], config->nodes[from].name,
				  config->nodes[to].name)) {
		check_move_can_be_reversed(req, i, from);
	} else {
		check_move_source(req, i, from);
		check_move_target(req, i, to);
	}
	return config_job_apply_and_track(req, config_job_for_volume(&config->volumes[i]),
					  edit_start_move, JOB_VOLUME_MOVE);
}

/* ---- progress ---- */

struct job_progress volume_move_job_progress(const struct request_context *req,
					     const struct job *job)
{
	int i = config_find_volume_by_id(req->config, job->id), node;
	const struct volume_config *volume = &req->config->volumes[i < 0 ? 0 : i];
	const struct health_volume *fact = &req->health->volumes[i < 0 ? 0 : i];
	enum config_move_phase phase;

	if (i < 0 || volume->deleted_s)
		return job_progress_failed("the volume was deleted in the meantime");
	if (volume->moved_s != job->value)
		return job_progress_failed("the move was cancelled");
	phase = config_get_move_phase(req->config, volume);
	if (phase == CONFIG_MOVE_NONE)
		return job_progress_make(true, 0);
	node = config_find_node(req->config,
				phase == CONFIG_MOVE_REMOVING ? volume->from : volume->to);
	/*
	 * Wait for the removal of the old replica only if its node is a member. An absent node
	 * removes it later.
	 */
	if (phase == CONFIG_MOVE_REMOVING)
		return job_progress_make(node < 0 || !req->health->nodes[node].member, 99);
	if (node < 0)
		return job_progress_make(false, 0);
	if (phase == CONFIG_MOVE_CREATING && fact->problem[node] &&
	    clock_wall_us() >= job->began_wall_us + REPORT_FAILURE_US)
		return job_progress_failed("%s: %s", volume->to, fact->problem[node]);
	/*
	 * DRBD reports a progress of 100 % until the resync begins. The modulo shows that as 0 %.
	 */
	if (phase == CONFIG_MOVE_SYNCING && fact->on[node].replica_state == REPLICA_PARTIAL)
		return job_progress_make(false, fact->on[node].percent % 100U);
	return job_progress_make(false, 0);
}
