/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tracks the progress of jobs (docs/design/volumes.md, H1): the methods that report it, and the
 * periodic cycle that ends finished jobs. Progress is derived from the cluster's state, so any node
 * can report on a job, even if the node that started it is down.
 */
#include "agent/manager/config_job.h"

#include "lib/util/clock.h"
#include "lib/util/quote.h"
#include "lib/util/utf8.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define LIST_DEFAULT 100
#define WAIT_MAX_US  (600 * USEC_PER_SEC)

/* ---- evaluating progress ---- */

/*
 * Reports a job as done. Used for jobs that are complete as soon as the configuration has changed.
 */
static struct job_progress progress_always_done(const struct request_context *, const struct job *)
{
	return job_progress_make(true, 0);
}

/*
 * Evaluates a job whose steps run in one manager process, such as taking a snapshot. That process
 * records the result before it exits. A job without a result is therefore still running if the
 * process is alive, and was interrupted otherwise.
 */
static struct job_progress progress_of_step_job(const struct request_context *,
						const struct job *job)
{
	return job->process_running
		       ? job_progress_make(false, 0)
		       : job_progress_failed(
				 "the operation was interrupted because its worker process exited");
}

static const struct {
	const char *method;
	job_progress_fn *evaluate;
} job_kinds[JOB_KIND_COUNT_] = {
	[JOB_NONE] = {NULL, progress_of_step_job},
	[JOB_VOLUME_CREATE] = {"VolumeCreate", volume_job_progress},
	[JOB_VOLUME_MODIFY] = {"VolumeModify", volume_job_progress},
	[JOB_VOLUME_SNAPSHOT] = {"VolumeSnapshot", progress_of_step_job},
	[JOB_VOLUME_DELETE] = {"VolumeDelete", volume_job_progress},
	[JOB_VOLUME_RESTORE] = {"VolumeRestore", volume_job_progress},
	[JOB_VOLUME_HEAL] = {"VolumeHeal", progress_of_step_job},
	[JOB_SITE_COMPLETE] = {"SiteComplete", progress_always_done},
	[JOB_SITE_REMOVE] = {"SiteRemove", progress_always_done},
	[JOB_PAIR_COMPLETE] = {"PairComplete", pair_job_progress},
	[JOB_PAIR_MODIFY] = {"PairModify", pair_job_progress},
	[JOB_PAIR_SWITCH] = {"PairSwitch", pair_job_progress},
	[JOB_PAIR_REMOVE] = {"PairRemove", progress_always_done},
	[JOB_VOLUME_MOVE] = {"VolumeMove", volume_move_job_progress},
	[JOB_SERVICE_ADD] = {"service add", operation_job_progress},
	[JOB_SERVICE_REMOVE] = {"service remove", operation_job_progress},
	[JOB_SERVICE_SYNC] = {"service sync", operation_job_progress},
	[JOB_SERVICE_RESTART] = {"service restart", operation_job_progress},
	[JOB_SET] = {"set", operation_job_progress},
	[JOB_GROUP_START] = {"group start", operation_job_progress},
	[JOB_DRILL] = {"drill", operation_job_progress},
	[JOB_VOLUME_RESIZE] = {"volume resize", operation_job_progress},
};

/*
 * Returns whether this node must report the end of `job`. The node that started the job is
 * responsible for that. If that node is not a member, the coordinator takes its place.
 */
static bool is_responsible_for_job(const struct request_context *req, const struct job *job)
{
	const struct view *view = &req->health->view;
	uint8_t origin = (uint8_t)(job->number % NODES_MAX);

	return req->health->quorate &&
	       (origin == req->self ||
		(view->coordinator == req->self && !node_mask_has(view->members, origin)));
}

/* Ends the job if it has succeeded or failed. */
static void end_job_if_finished(struct request_context *req, const struct job *job)
{
	struct config_job change = {.id = job->id};
	struct job_progress progress;

	if (job->state != JOB_RUNNING)
		return;
	/*
	 * Evaluate the job even if another node is responsible for it, because the evaluation logs
	 * an event when a local volume has grown.
	 */
	progress = job_kinds[job->kind].evaluate(req, job);
	if (progress.state == JOB_RUNNING || !is_responsible_for_job(req, job))
		return;
	if (progress.undo && !req->internal)
		/*
		 * Undoing the failed job is left to the periodic cycle, because a query must not
		 * change the configuration.
		 */
		return;
	agent_conn_end_job(job->number, progress.errmsg);
	if (progress.undo)
		config_job_apply(req, &change, progress.undo);
}

/* ---- the methods ---- */

static json_t *job_to_json(const struct request_context *req, const struct job *job)
{
	static const char *const names[JOB_STATE_COUNT_] = {"running", "succeeded", "failed"};
	unsigned int percent =
		job->state == JOB_RUNNING ? job_kinds[job->kind].evaluate(req, job).percent : 0;
	char user[NAME_SIZE + 24];

	(void)snprintf(user, sizeof user, "%" PRIu64 "%s%s", job->uid, *job->from ? "@" : "",
		       job->from);
	return status_json(
		job, .number = job->number, .kind = job_kinds[job->kind].method,
		.object = job->object, .id = job->id, .user = user,
		.requester = *job->requester ? job->requester : NULL, .state = names[job->state],
		.percent = job->state == JOB_SUCCEEDED ? 100 : percent,
		.started_wall_us = job->began_wall_us,
		.ended_wall_us = job->ended_wall_us ? job->ended_wall_us : STATUS_NONE,
		.error = job->state == JOB_FAILED ? "failed" : NULL,
		.message = *job->message ? job->message : NULL,
		.node = config_node_name(req->config, (uint8_t)(job->number % NODES_MAX)));
}

static const struct job *find_job_or_fail(const struct request_context *req, uint64_t number)
{
	for (size_t i = 0; i < req->shm->n_jobs; i++)
		if (req->shm->jobs[i].number == number)
			return &req->shm->jobs[i];
	fail_exit_with_error("NoSuchJob", json_pack("{s:I}", "job", (json_int_t)number));
}

json_t *handle_job_get(struct request_context *req)
{
	uint64_t number = param_optional_number(req, "job", 0),
		 wait_us = param_optional_number(req, "wait_us", 0);
	ha_time until =
		ha_time_add(clock_boottime(), wait_us < WAIT_MAX_US ? wait_us : WAIT_MAX_US);

	if (!param_get(req, "job"))
		fail_exit_invalid_param("job");
	while (find_job_or_fail(req, number)->state == JOB_RUNNING &&
	       ha_time_before(clock_boottime(), until)) {
		agent_conn_enter_queue(QUEUE_WAITING);
		end_job_if_finished(req, find_job_or_fail(req, number));
		state_copy_sleep_and_refresh(req);
	}
	return json_pack("{s:o}", "job", job_to_json(req, find_job_or_fail(req, number)));
}

json_t *handle_job_list(struct request_context *req)
{
	uint64_t limit = param_optional_number(req, "limit", LIST_DEFAULT);
	json_t *list = json_array();

	for (size_t i = 0; i < req->shm->n_jobs && i < limit; i++)
		(void)json_array_append_new(list, job_to_json(req, &req->shm->jobs[i]));
	return json_pack("{s:o}", "jobs", list);
}

/* ---- the periodic cycle ---- */

static void send_health_to_daemon(const struct request_context *req)
{
	struct manager_msg msg = {.kind = MANAGER_MSG_HEALTH};
	_cleanup_free_ char *public = NULL;
	struct health_report verdict;

	health_input_predict_failovers(req);
	health_evaluate(req->health, &verdict);
	json_decref(problems_update_start_times(req, &verdict));
	msg.number = verdict.level > HEALTH_LIMITED;
	/* systemd shows this line to every user. */
	public = exit_if_null(quote_hide_in_text(verdict.text));
	utf8_format(msg.text, sizeof msg.text, "%s", public);
	(void)agent_conn_send(msg);
}

/*
 * Applies the next automatic configuration change for a volume that is being moved or deleted. It
 * makes at most one change, so that the next cycle sees the result.
 */
static void run_next_volume_maintenance(struct request_context *req)
{
	for (uint8_t i = 0; i < req->config->n_volumes; i++) {
		config_edit_fn *edit =
			volume_move_next_edit(req, i) ?: volume_deleted_next_edit(req, i);
		struct config_job change = config_job_for_volume(&req->config->volumes[i]);

		if (!edit)
			continue;
		change.value = req->config->volumes[i].moved_s;
		config_job_apply(req, &change, edit);
		return;
	}
}

/*
 * Runs one cycle of low-priority background work. holdfastd starts a cycle when there may be work
 * (agent/daemon/api/methods.c). A cycle can safely be interrupted at any point.
 */
json_t *handle_periodic_cycle(struct request_context *req)
{
	send_health_to_daemon(req);
	for (size_t i = 0; i < req->shm->n_jobs; i++)
		end_job_if_finished(req, &req->shm->jobs[i]);
	if (req->health->quorate && !req->shm->changing)
		run_next_volume_maintenance(req);
	return NULL;
}
