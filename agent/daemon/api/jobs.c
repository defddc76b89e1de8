/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tracks jobs: operations that continue after their client has disconnected
 * (docs/design/volumes.md, H1). Every node learns of all jobs from their events and lists them in
 * its status snapshot. The manager determines their progress (agent/manager/job_progress.c).
 */
#include "agent/daemon/api/internal.h"

#include "lib/status/event_names.h"
#include "lib/util/log.h"
#include "lib/util/utf8.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static struct job *find_job_by_number(struct status_shm *shm, uint64_t number)
{
	for (size_t i = 0; i < shm->n_jobs; i++)
		if (shm->jobs[i].number == number)
			return &shm->jobs[i];
	return NULL;
}

/* ---- events ---- */

static void record_job_started(struct status_shm *shm, const struct event_record *record)
{
	const struct event *event = &record->event;
	const struct event_names names = event_names_from_record(record);
	const char *from = event_resolve_object_name(&names, NAMED_NODE, event->node);
	struct job *job = shm->jobs;

	shm->n_jobs += shm->n_jobs < JOBS_MAX;
	memmove(job + 1, job, (shm->n_jobs - 1) * sizeof *job);
	*job = (struct job){
		.number = record->origin_number * NODES_MAX + event->origin,
		.kind = event->arg[0] < JOB_KIND_COUNT_ ? (uint8_t)event->arg[0] : JOB_NONE,
		.id = (uint32_t)event->arg[1],
		.value = event->arg[2],
		.uid = event->arg[3],
		.incarnation = record->origin_incarnation,
		.began_wall_us = record->local_wall_us,
	};
	memcpy(job->object, event->text, sizeof job->object);
	(void)snprintf(job->from, sizeof job->from, "%s", from ? from : "");
}

static void record_job_ended(struct status_shm *shm, const struct event_record *record)
{
	struct job *job = find_job_by_number(shm, record->event.arg[1]);
	const char *text = record->event.text;
	size_t n = job ? strlen(job->object) : 0;

	if (!job)
		return;
	job->state = record->event.id == EVENT_JOB_DONE ? JOB_SUCCEEDED : JOB_FAILED;
	job->ended_wall_us = record->local_wall_us;
	/* Strip the object's name from a message like "db: there is no room". */
	if (strncmp(text, job->object, n) == 0 && strncmp(text + n, ": ", 2) == 0)
		text += n + 2;
	if (job->state != JOB_FAILED || !*job->message)
		(void)snprintf(job->message, sizeof job->message, "%s",
			       job->state == JOB_FAILED ? text : "");
}

/*
 * Handles the event that a volume has grown. Every resize job that requested at most the new size
 * has reached its target.
 */
static void mark_resize_jobs_reached(struct api *api, const struct event *event)
{
	const struct config *config = api->ctx->config;

	for (size_t i = 0; event->arg[0] < config->n_volumes && i < api->shm->n_jobs; i++) {
		struct job *job = &api->shm->jobs[i];

		job->reached |= job->kind == JOB_VOLUME_MODIFY &&
				job->id == config->volumes[event->arg[0]].id &&
				job->value <= event->arg[1];
	}
}

static void record_requester(struct status_shm *shm, const struct event *event)
{
	struct job *job = find_job_by_number(shm, event->arg[0]);

	if (job)
		(void)snprintf(job->requester, sizeof job->requester, "%.*s",
			       VARLINK_REQUESTER_SIZE - 1, event->text);
}

void jobs_apply_event(struct api *api, const struct event *event, const struct event_record *record)
{
	if (event->id == EVENT_JOB_STARTED)
		record_job_started(api->shm, record);
	else if (event->id == EVENT_JOB_DONE || event->id == EVENT_JOB_FAILED)
		record_job_ended(api->shm, record);
	else if (event->id == EVENT_REQUESTED_BY)
		record_requester(api->shm, event);
	else if (event->id == EVENT_VOLUME_GROWN)
		mark_resize_jobs_reached(api, event);
}

/* ---- messages from the manager ---- */

static void log_and_publish_event(struct daemon_context *ctx, const struct event *event)
{
	ctx->log_event(ctx, event);
	/* publish now, so that the job is listed before the client learns its number */
	ctx->publish_events(ctx);
}

uint64_t jobs_log_start(struct api *api, const struct manager_request *request,
			const struct manager_msg *msg)
{
	struct event event = context_make_event(api->ctx, EVENT_JOB_STARTED);
	uint64_t number;
	struct job *job;

	event.node = request->from;
	event.arg[0] = msg->job;
	event.arg[1] = msg->id;
	event.arg[2] = msg->number;
	event.arg[3] = request->uid;
	(void)snprintf(event.text, sizeof event.text, "%.*s", NAME_SIZE, msg->text);
	log_and_publish_event(api->ctx, &event);
	number = store_newest_from_origin(api->store, api->ctx->self) * NODES_MAX + api->ctx->self;
	job = find_job_by_number(api->shm, number);
	if (job)
		job->process_running = true;
	if (!request->internal) {
		context_log_event(api->ctx, EVENT_REQUESTED_BY, number, 0, request->requester);
		api->ctx->publish_events(api->ctx);
	}
	return number;
}

void jobs_on_process_exit(struct api *api, uint64_t number)
{
	struct job *job = find_job_by_number(api->shm, number);

	if (job)
		job->process_running = false;
}

void jobs_log_end(struct api *api, uint64_t number, const char *errmsg)
{
	struct job *job = find_job_by_number(api->shm, number);
	struct event event =
		context_make_event(api->ctx, *errmsg ? EVENT_JOB_FAILED : EVENT_JOB_DONE);

	if (!job || job->state != JOB_RUNNING)
		return; /* another process has already ended the job */
	event.arg[0] = job->kind;
	event.arg[1] = number;
	utf8_format(event.text, sizeof event.text, "%.40s%s%s", job->object, *errmsg ? ": " : "",
		    errmsg);
	/* The text of an event has a fixed size, so the job and the log keep the whole cause. */
	utf8_format(job->message, sizeof job->message, "%s", errmsg);
	if (strlen(job->object) + strlen(": ") + strlen(errmsg) >= sizeof event.text)
		log_warning("job %" PRIu64 " has failed: %s", number, job->message);
	log_and_publish_event(api->ctx, &event);
}

void jobs_log_volume_grown(struct api *api, uint32_t id, uint64_t bytes)
{
	int volume = config_find_volume_by_id(api->ctx->config, id);

	if (volume >= 0)
		context_log_event(api->ctx, EVENT_VOLUME_GROWN, (uint64_t)volume, bytes, "");
}
