/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/api/jobs.h"

#include "agent/api/order.h"
#include "report/names.h"
#include "util/clock.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define JOBS_MAX     256 /* the newest ones */
#define WAITS_MAX    64
#define LOOK_US	     (200 * USEC_PER_MSEC)
#define LIST_DEFAULT 100
#define WAIT_MAX_US  (600 * USEC_PER_SEC)

struct wait {
	struct ctl_call *call; /* NULL: free */
	uint64_t number;
	ha_time until;
};

struct jobs {
	struct api *api;
	size_t n; /* ever heard of; job i is at i % JOBS_MAX */
	struct job job[JOBS_MAX];
	struct wait waits[WAITS_MAX];
	ha_time look_at;
};

/* What is in the configuration is all that there was to do. */
static enum job_state done_at_once(struct api *, const struct job *, uint8_t *,
				   char[static EVENT_TEXT_SIZE])
{
	return JOB_SUCCEEDED;
}

static const struct {
	const char *method;
	job_look *look; /* NULL: who was asked tells how it ended */
} kinds[JOB_KIND_COUNT_] = {
	[JOB_VOLUME_CREATE] = {"VolumeCreate", volume_job_look},
	[JOB_VOLUME_MODIFY] = {"VolumeModify", volume_job_look},
	[JOB_VOLUME_SNAPSHOT] = {"VolumeSnapshot", NULL},
	[JOB_VOLUME_DELETE] = {"VolumeDelete", volume_job_look},
	[JOB_VOLUME_RESTORE] = {"VolumeRestore", volume_job_look},
	[JOB_VOLUME_HEAL] = {"VolumeHeal", NULL},
	[JOB_SITE_COMPLETE] = {"SiteComplete", done_at_once},
	[JOB_SITE_REMOVE] = {"SiteRemove", done_at_once},
	[JOB_PAIR_COMPLETE] = {"PairComplete", pair_job_look},
	[JOB_PAIR_MODIFY] = {"PairModify", pair_job_look},
	[JOB_PAIR_SWITCH] = {"PairSwitch", pair_job_look},
	[JOB_PAIR_REMOVE] = {"PairRemove", done_at_once},
	[JOB_VOLUME_MOVE] = {"VolumeMove", move_job_look},
};

/* ---- what events say ---- */

static size_t count(const struct jobs *jobs)
{
	return jobs->n < JOBS_MAX ? jobs->n : JOBS_MAX;
}

/* The one that began `i` jobs before the newest. */
static struct job *newest(struct jobs *jobs, size_t i)
{
	return &jobs->job[(jobs->n - 1 - i) % JOBS_MAX];
}

static struct job *find(struct jobs *jobs, uint64_t number)
{
	for (size_t i = 0; i < count(jobs); i++)
		if (newest(jobs, i)->number == number)
			return newest(jobs, i);
	return NULL;
}

static uint64_t number_of(const struct event_record *record)
{
	return record->origin_number * NODES_MAX + record->event.origin;
}

static void begun(struct jobs *jobs, const struct event_record *record)
{
	const struct event *event = &record->event;
	const struct event_names names = names_kept(record);
	const char *from = event_name(&names, NAMED_NODE, event->node);
	struct job *job = &jobs->job[jobs->n++ % JOBS_MAX];

	*job = (struct job){
		.number = number_of(record),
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

static void ended(struct jobs *jobs, const struct event_record *record)
{
	struct job *job = find(jobs, record->event.arg[1]);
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
static void grown(struct jobs *jobs, const struct event *event)
{
	const struct config *config = jobs->api->host->config;

	for (size_t i = 0; event->arg[0] < config->n_volumes && i < count(jobs); i++) {
		struct job *job = newest(jobs, i);

		job->reached |= job->kind == JOB_VOLUME_MODIFY &&
				job->id == config->volumes[event->arg[0]].id &&
				job->value <= event->arg[1];
	}
}

void jobs_heard(struct jobs *jobs, const struct event *event, const struct event_record *record)
{
	if (event->id == EVENT_JOB_BEGUN)
		begun(jobs, record);
	else if (event->id == EVENT_JOB_DONE || event->id == EVENT_JOB_FAILED)
		ended(jobs, record);
	else if (event->id == EVENT_VOLUME_GROWN)
		grown(jobs, event);
}

int jobs_open(struct api *api, struct jobs **ret)
{
	const struct event_record *record = NULL;
	struct jobs *jobs = calloc(1, sizeof *jobs);

	if (!jobs)
		return -ENOMEM;
	*ret = jobs;
	jobs->api = api;
	while ((record = store_event_after(api->store, record ? record->number : 0))) {
		struct event event = names_now(record, api->host->config);

		jobs_heard(jobs, &event, record);
		pairs_heard(api, &event, record);
	}
	for (size_t i = 0; i < count(jobs); i++)
		newest(jobs, i)->past = true;
	return 0;
}

struct jobs *jobs_close(struct jobs *jobs)
{
	free(jobs);
	return NULL;
}

/* ---- begin and end ---- */

uint64_t jobs_begin(struct api *api, const struct order *order)
{
	struct event event = host_event(api->host, EVENT_JOB_BEGUN);
	uint64_t number;

	event.node = order->from;
	event.arg[0] = order->kind;
	event.arg[1] = order->id;
	event.arg[2] = order->value;
	event.arg[3] = order->uid;
	(void)snprintf(event.text, sizeof event.text, "%s", order->object);
	api->host->record(api->host, &event);
	number = store_origin_newest(api->store, api->host->self) * NODES_MAX + api->host->self;
	api->host->publish(api->host); /* whoever is told the number may ask for it at once */
	return number;
}

void jobs_end(struct api *api, uint64_t number, const char *why)
{
	const struct job *job = find(api->jobs, number);
	struct event event = host_event(api->host, why ? EVENT_JOB_FAILED : EVENT_JOB_DONE);

	event.arg[0] = job ? job->kind : JOB_NONE;
	event.arg[1] = number;
	(void)snprintf(event.text, sizeof event.text, "%.40s%s%s", job ? job->object : "",
		       why ? ": " : "", why ? why : "");
	api->host->record(api->host, &event);
	api->host->publish(api->host);
}

/* ---- following ---- */

/* Whoever was asked says how it ended; if he has gone, the coordinator. */
static bool is_ours(const struct jobs *jobs, const struct job *job, ha_time now)
{
	const struct host *host = jobs->api->host;
	uint8_t asked = (uint8_t)(job->number % NODES_MAX);
	struct core_self_info self;

	core_self_info(host->core, now, &self);
	return self.quorate && (asked == host->self || (self.view.coordinator == host->self &&
							!node_mask_has(self.view.members, asked)));
}

/* The agent that had the job in hand does not run any more. Its successor has the same incarnation
 * (rule K16), but does not know what it was doing. */
static bool is_orphan(const struct jobs *jobs, const struct job *job, ha_time now)
{
	uint8_t asked = (uint8_t)(job->number % NODES_MAX);
	struct core_self_info self;

	core_self_info(jobs->api->host->core, now, &self);
	return asked != jobs->api->host->self || job->past || job->life != self.incarnation;
}

static void look(struct jobs *jobs, struct job *job, ha_time now)
{
	char why[EVENT_TEXT_SIZE] = "";
	enum job_state state = JOB_RUNNING;

	if (kinds[job->kind].look) {
		state = kinds[job->kind].look(jobs->api, job, &job->percent, why);
	} else if (is_ours(jobs, job, now) && is_orphan(jobs, job, now)) {
		state = JOB_FAILED;
		(void)snprintf(why, sizeof why, "interrupted, since holdfastd ended there");
	}
	if (state != JOB_RUNNING && is_ours(jobs, job, now))
		jobs_end(jobs->api, job->number, state == JOB_FAILED ? why : NULL);
}

static json_t *job_json(const struct job *job)
{
	static const char *const words[JOB_STATE_COUNT_] = {"running", "succeeded", "failed"};
	char user[NAME_SIZE + 24];

	(void)snprintf(user, sizeof user, "%" PRIu64 "%s%s", job->uid, *job->from ? "@" : "",
		       job->from);
	return status_json(job, .number = job->number, .kind = kinds[job->kind].method,
			   .object = job->object, .id = job->id, .user = user,
			   .state = words[job->state],
			   .percent = job->state == JOB_SUCCEEDED ? 100 : job->percent,
			   .began_wall_us = job->began_wall_us,
			   .ended_wall_us = job->ended_wall_us ? job->ended_wall_us : STATUS_NONE,
			   .error = job->state == JOB_FAILED ? "failed" : NULL,
			   .message = *job->message ? job->message : NULL);
}

static void answer_waits(struct jobs *jobs, ha_time now)
{
	for (size_t i = 0; i < WAITS_MAX; i++) {
		struct wait wait = jobs->waits[i];
		const struct job *job = wait.call ? find(jobs, wait.number) : NULL;

		if (!wait.call ||
		    (job && job->state == JOB_RUNNING && !ha_time_reached(wait.until, now)))
			continue;
		jobs->waits[i] = (struct wait){0};
		if (job)
			ctl_reply_checked(wait.call, json_pack("{s:o}", "job", job_json(job)));
		else
			ctl_reply_error(wait.call, CTL_INTERFACE "NoSuchJob",
					json_pack("{s:I}", "job", (json_int_t)wait.number));
	}
}

void jobs_progress(struct jobs *jobs, ha_time now)
{
	if (!ha_time_reached(jobs->look_at, now))
		return;
	jobs->look_at = ha_time_add(now, LOOK_US);
	for (size_t i = 0; i < count(jobs); i++)
		if (newest(jobs, i)->state == JOB_RUNNING)
			look(jobs, newest(jobs, i), now);
	answer_waits(jobs, now);
}

/* ---- methods ---- */

void ctl_job_get(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	struct jobs *jobs = api->jobs;
	ha_time now = clock_boot();
	uint64_t number, wait_us;

	if (!json_is_integer(json_object_get(parameters, "job"))) {
		ctl_reply_invalid(call, "job");
		return;
	}
	if (!ctl_get_number(call, parameters, "job", 0, &number) ||
	    !ctl_get_number(call, parameters, "wait_us", 0, &wait_us))
		return;
	if (wait_us > WAIT_MAX_US)
		wait_us = WAIT_MAX_US;
	for (size_t i = 0; i < WAITS_MAX; i++) {
		if (jobs->waits[i].call)
			continue;
		jobs->waits[i] = (struct wait){call, number, ha_time_add(now, wait_us)};
		answer_waits(jobs, now);
		return;
	}
	ctl_refuse(call, answer_code_to_string(ANSWER_BUSY),
		   "too many commands wait for a result on this node. Try again later");
}

bool jobs_gone(struct jobs *jobs, const struct ctl_call *call)
{
	for (size_t i = 0; i < WAITS_MAX; i++)
		if (jobs->waits[i].call == call) {
			jobs->waits[i] = (struct wait){0};
			return true;
		}
	return false;
}

void ctl_job_list(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	json_t *list = json_array();
	uint64_t limit;

	if (!ctl_get_number(call, parameters, "limit", LIST_DEFAULT, &limit)) {
		json_decref(list);
		return;
	}
	for (size_t i = 0; i < count(api->jobs) && i < limit; i++)
		(void)json_array_append_new(list, job_json(newest(api->jobs, i)));
	ctl_reply_checked(call, json_pack("{s:o}", "jobs", list));
}
