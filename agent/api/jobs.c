/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Orders that go on without who gave them (docs/volumes.md, H1). Every node knows them all by their
 * events, and has them on its board. How far each is, the manager finds out (manage/jobs.c). */
#include "agent/api/internal.h"

#include "report/names.h"

#include <stdio.h>
#include <string.h>

static struct job *find(struct board *board, uint64_t number)
{
	for (size_t i = 0; i < board->n_jobs; i++)
		if (board->jobs[i].number == number)
			return &board->jobs[i];
	return NULL;
}

/* ---- what events say ---- */

static void begun(struct board *board, const struct event_record *record)
{
	const struct event *event = &record->event;
	const struct event_names names = names_kept(record);
	const char *from = event_name(&names, NAMED_NODE, event->node);
	struct job *job = board->jobs;

	board->n_jobs += board->n_jobs < JOBS_MAX;
	memmove(job + 1, job, (board->n_jobs - 1) * sizeof *job);
	*job = (struct job){
		.number = record->origin_number * NODES_MAX + event->origin,
		.kind = event->arg[0] < JOB_KIND_COUNT_ ? (uint8_t)event->arg[0] : JOB_NONE,
		.id = (uint32_t)event->arg[1],
		.value = event->arg[2],
		.uid = event->arg[3],
		.life = record->origin_incarnation,
		.began_wall_us = record->here_wall_us,
	};
	memcpy(job->object, event->text, sizeof job->object);
	(void)snprintf(job->from, sizeof job->from, "%s", from ? from : "");
}

static void ended(struct board *board, const struct event_record *record)
{
	struct job *job = find(board, record->event.arg[1]);
	const char *text = record->event.text;
	size_t n = job ? strlen(job->object) : 0;

	if (!job)
		return;
	job->state = record->event.id == EVENT_JOB_DONE ? JOB_SUCCEEDED : JOB_FAILED;
	job->ended_wall_us = record->here_wall_us;
	/* "db: there is no room" */
	if (strncmp(text, job->object, n) == 0 && strncmp(text + n, ": ", 2) == 0)
		text += n + 2;
	(void)snprintf(job->message, sizeof job->message, "%s",
		       job->state == JOB_FAILED ? text : "");
}

/* A volume has grown: jobs that asked for that size, or less, have reached it. */
static void grown(struct api *api, const struct event *event)
{
	const struct config *config = api->host->config;

	for (size_t i = 0; event->arg[0] < config->n_volumes && i < api->board->n_jobs; i++) {
		struct job *job = &api->board->jobs[i];

		job->reached |= job->kind == JOB_VOLUME_MODIFY &&
				job->id == config->volumes[event->arg[0]].id &&
				job->value <= event->arg[1];
	}
}

void jobs_heard(struct api *api, const struct event *event, const struct event_record *record)
{
	if (event->id == EVENT_JOB_BEGUN)
		begun(api->board, record);
	else if (event->id == EVENT_JOB_DONE || event->id == EVENT_JOB_FAILED)
		ended(api->board, record);
	else if (event->id == EVENT_VOLUME_GROWN)
		grown(api, event);
}

/* ---- what the manager says ---- */

static void say(struct host *host, const struct event *event)
{
	host->record(host, event);
	host->publish(host); /* whoever is told of it may ask for it at once */
}

uint64_t jobs_begin(struct api *api, const struct asking *who, const struct word *what)
{
	struct event event = host_event(api->host, EVENT_JOB_BEGUN);
	uint64_t number;
	struct job *job;

	event.node = who->from;
	event.arg[0] = what->job;
	event.arg[1] = what->id;
	event.arg[2] = what->number;
	event.arg[3] = who->uid;
	(void)snprintf(event.text, sizeof event.text, "%.*s", NAME_SIZE, what->text);
	say(api->host, &event);
	number = store_origin_newest(api->store, api->host->self) * NODES_MAX + api->host->self;
	job = find(api->board, number);
	if (job)
		job->in_hand = true;
	return number;
}

void jobs_let_go(struct api *api, uint64_t number)
{
	struct job *job = find(api->board, number);

	if (job)
		job->in_hand = false;
}

void jobs_end(struct api *api, uint64_t number, const char *why)
{
	const struct job *job = find(api->board, number);
	struct event event = host_event(api->host, *why ? EVENT_JOB_FAILED : EVENT_JOB_DONE);
	char text[2 * EVENT_TEXT_SIZE];

	if (!job || job->state != JOB_RUNNING)
		return; /* another process has seen it first */
	event.arg[0] = job->kind;
	event.arg[1] = number;
	(void)snprintf(text, sizeof text, "%.40s%s%.100s", job->object, *why ? ": " : "", why);
	memcpy(event.text, text, strnlen(text, sizeof event.text - 1));
	say(api->host, &event);
}

void jobs_say_grown(struct api *api, uint32_t id, uint64_t bytes)
{
	int volume = config_volume_by_id(api->host->config, id);

	if (volume >= 0)
		host_say(api->host, EVENT_VOLUME_GROWN, (uint64_t)volume, bytes, "");
}
