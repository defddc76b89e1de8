/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What goes on after an order was accepted: how far jobs are (docs/volumes.md, H1), the methods
 * that tell it, and the round that ends them. All of that follows from the state of the cluster, so
 * any node answers for a job, also when the one that was asked has gone.
 */
#include "manage/order.h"

#include "util/clock.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define LIST_DEFAULT 100
#define WAIT_MAX_US  (600 * USEC_PER_SEC)

/* ---- how far a job is ---- */

/* What is in the configuration is all that there was to do. */
static struct progress done_at_once(const struct question *, const struct job *)
{
	return job_is(true, 0);
}

/* The process that carries out its steps tells how it ended, unless that process has gone. */
static struct progress done_by_steps(const struct question *, const struct job *job)
{
	return job->in_hand ? job_is(false, 0)
			    : job_has_failed("interrupted, since its process has ended");
}

static const struct {
	const char *method;
	job_look *look;
} kinds[JOB_KIND_COUNT_] = {
	[JOB_NONE] = {NULL, done_by_steps},
	[JOB_VOLUME_CREATE] = {"VolumeCreate", volume_job_look},
	[JOB_VOLUME_MODIFY] = {"VolumeModify", volume_job_look},
	[JOB_VOLUME_SNAPSHOT] = {"VolumeSnapshot", done_by_steps},
	[JOB_VOLUME_DELETE] = {"VolumeDelete", volume_job_look},
	[JOB_VOLUME_RESTORE] = {"VolumeRestore", volume_job_look},
	[JOB_VOLUME_HEAL] = {"VolumeHeal", done_by_steps},
	[JOB_SITE_COMPLETE] = {"SiteComplete", done_at_once},
	[JOB_SITE_REMOVE] = {"SiteRemove", done_at_once},
	[JOB_PAIR_COMPLETE] = {"PairComplete", pair_job_look},
	[JOB_PAIR_MODIFY] = {"PairModify", pair_job_look},
	[JOB_PAIR_SWITCH] = {"PairSwitch", pair_job_look},
	[JOB_PAIR_REMOVE] = {"PairRemove", done_at_once},
	[JOB_VOLUME_MOVE] = {"VolumeMove", move_job_look},
};

/* Whoever was asked says how it ended; if he has gone, the coordinator. */
static bool is_ours(const struct question *q, const struct job *job)
{
	const struct view *view = &q->facts->view;
	uint8_t asked = (uint8_t)(job->number % NODES_MAX);

	return q->facts->quorate && (asked == q->self || (view->coordinator == q->self &&
							  !node_mask_has(view->members, asked)));
}

/* Ends the job if it is done, or cannot be. */
static void look_at(struct question *q, const struct job *job)
{
	struct order order = {.id = job->id};
	struct progress progress;

	if (job->state != JOB_RUNNING)
		return;
	progress = kinds[job->kind].look(q, job); /* on each node: it may have something to say */
	if (progress.state == JOB_RUNNING || !is_ours(q, job))
		return;
	if (progress.undo && !q->own)
		return; /* asking changes nothing: that is left to the next round */
	job_end(job->number, progress.why);
	if (progress.undo)
		order_carry_out(q, &order, progress.undo);
}

/* ---- the methods ---- */

static json_t *job_json(const struct question *q, const struct job *job)
{
	static const char *const words[JOB_STATE_COUNT_] = {"running", "succeeded", "failed"};
	unsigned int percent =
		job->state == JOB_RUNNING ? kinds[job->kind].look(q, job).percent : 0;
	char user[NAME_SIZE + 24];

	(void)snprintf(user, sizeof user, "%" PRIu64 "%s%s", job->uid, *job->from ? "@" : "",
		       job->from);
	return status_json(job, .number = job->number, .kind = kinds[job->kind].method,
			   .object = job->object, .id = job->id, .user = user,
			   .state = words[job->state],
			   .percent = job->state == JOB_SUCCEEDED ? 100 : percent,
			   .began_wall_us = job->began_wall_us,
			   .ended_wall_us = job->ended_wall_us ? job->ended_wall_us : STATUS_NONE,
			   .error = job->state == JOB_FAILED ? "failed" : NULL,
			   .message = *job->message ? job->message : NULL);
}

static const struct job *find(const struct question *q, uint64_t number)
{
	for (size_t i = 0; i < q->board->n_jobs; i++)
		if (q->board->jobs[i].number == number)
			return &q->board->jobs[i];
	refuse_as("NoSuchJob", json_pack("{s:I}", "job", (json_int_t)number));
}

json_t *answer_job(struct question *q)
{
	uint64_t number = given_number(q, "job", 0), wait_us = given_number(q, "wait_us", 0);
	ha_time until = ha_time_add(clock_boot(), wait_us < WAIT_MAX_US ? wait_us : WAIT_MAX_US);

	if (!given(q, "job"))
		refuse_invalid("job");
	while (find(q, number)->state == JOB_RUNNING && ha_time_before(clock_boot(), until)) {
		take_turn(LANE_ASIDE);
		look_at(q, find(q, number));
		look_later(q);
	}
	return json_pack("{s:o}", "job", job_json(q, find(q, number)));
}

json_t *answer_job_list(struct question *q)
{
	uint64_t limit = given_number(q, "limit", LIST_DEFAULT);
	json_t *list = json_array();

	for (size_t i = 0; i < q->board->n_jobs && i < limit; i++)
		(void)json_array_append_new(list, job_json(q, &q->board->jobs[i]));
	return json_pack("{s:o}", "jobs", list);
}

/* ---- the round ---- */

static void tell_verdict(const struct question *q)
{
	struct word word = {.kind = WORD_VERDICT};
	struct verdict verdict;

	verdict_judge(q->facts, &verdict);
	word.number = verdict.level;
	memcpy(word.text, verdict.text, sizeof word.text);
	(void)line_say(word);
}

/* One order at most: the next round sees what has come of it. */
static void tend_volumes(struct question *q)
{
	for (uint8_t i = 0; i < q->config->n_volumes; i++) {
		order_edit *edit = volume_next_of_move(q, i) ?: volume_next_of_deleted(q, i);
		struct order order = order_about(&q->config->volumes[i]);

		if (!edit)
			continue;
		order.value = q->config->volumes[i].moved_s;
		order_carry_out(q, &order, edit);
		return;
	}
}

/* What is looked after now and then, and is in no hurry. holdfastd asks for a round when there may
 * be something to do (agent/api/api.c). A round that is interrupted loses nothing. */
json_t *make_round(struct question *q)
{
	tell_verdict(q);
	for (size_t i = 0; i < q->board->n_jobs; i++)
		look_at(q, &q->board->jobs[i]);
	if (q->facts->quorate && !q->board->changing)
		tend_volumes(q);
	return NULL;
}
