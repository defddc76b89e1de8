/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The history of fence operations and their durations. */
#include "agent/daemon/fence/internal.h"

#include <stdio.h>
#include <string.h>

static const char *const kind_names[] = {
	[FENCE_JOB_CORE] = "cluster",	     [FENCE_JOB_MANUAL] = "operator",
	[FENCE_JOB_SELF] = "final action",   [FENCE_JOB_CHECK] = "check",
	[FENCE_JOB_POWER_PROBE] = "cluster", [FENCE_JOB_POWER_TEST] = "operator",
};

/* Records how long each device took to power off, including its status readings. */
static void record_power_off_times(struct fencing *fencing, const struct fence_job *job)
{
	for (size_t i = 0; i < fencing->n_devices; i++) {
		struct fence_device *d = &fencing->devices[i];
		uint64_t us = 0;

		if (d->target != job->target || d->level != job->level)
			continue;
		for (unsigned int k = 0; k < job->n_steps; k++)
			if (strcmp(job->steps[k].device, d->device) == 0 &&
			    strcmp(job->steps[k].plug, d->plug) == 0)
				us += job->steps[k].took_us;
		d->last_off_us = us;
		if (us > d->longest_off_us)
			d->longest_off_us = us;
	}
}

/*
 * Records how long the level took, for comparison with the fencing delay (X10). Only a power-cycle
 * test can lower the value, because in other cases the node may have been off already.
 */
static void record_level_off_time(struct fencing *fencing, const struct fence_job *job)
{
	struct fence_level *level = &fencing->targets[job->target].levels[job->level];
	uint64_t seconds = job->end.took_us / USEC_PER_SEC;

	if (seconds <= level->off_s && job->kind != FENCE_JOB_POWER_TEST)
		return;
	level->off_s = seconds < UINT8_MAX ? (uint8_t)seconds : UINT8_MAX;
	fence_verify_on_evidence_change(fencing, job->target, job->level, "");
}

void fence_history_add(struct fencing *fencing, const struct fence_job *job)
{
	struct fence_record *r = &fencing->records[fencing->head];

	if (job->action == FENCE_OP_OFF && job->end.ok && !job->stale) {
		record_power_off_times(fencing, job);
		record_level_off_time(fencing, job);
	}
	free(r->steps);
	*r = (struct fence_record){
		.wall_us = job->wall_us,
		.by = kind_names[job->kind],
		.action = job->action,
		.uid = job->kind == FENCE_JOB_MANUAL || job->kind == FENCE_JOB_POWER_TEST
			       ? job->request.uid
			       : (uid_t)-1,
		.steps = calloc(job->n_steps + 1, sizeof *r->steps),
	};
	(void)snprintf(r->target, sizeof r->target, "%s",
		       config_node_name(fencing->ctx->config, job->target));
	memcpy(r, &job->end, sizeof job->end);
	r->level = job->level;
	if (r->steps) {
		r->n_steps = job->n_steps;
		memcpy(r->steps, job->steps, job->n_steps * sizeof *r->steps);
	}
	fencing->head = (fencing->head + 1) % FENCE_HISTORY_MAX;
	if (fencing->n_records < FENCE_HISTORY_MAX)
		fencing->n_records++;
}

void fence_history_free(struct fencing *fencing)
{
	for (size_t i = 0; i < FENCE_HISTORY_MAX; i++)
		free(fencing->records[i].steps);
}

const struct fence_device *fencing_get_device(const struct fencing *fencing, size_t i)
{
	return i < fencing->n_devices ? &fencing->devices[i] : NULL;
}

const struct fence_record *fencing_get_history_record(const struct fencing *fencing, size_t i)
{
	return i < fencing->n_records
		       ? &fencing->records[(fencing->head + FENCE_HISTORY_MAX - 1 - i) %
					   FENCE_HISTORY_MAX]
		       : NULL;
}

void fence_job_add_step(struct fence_job *job, const struct fence_step *step)
{
	if (job->n_steps == FENCE_JOB_STEPS_MAX) /* the list is full: overwrite the last step */
		job->n_steps--;
	job->steps[job->n_steps++] = *step;
	if (job->request.step)
		job->request.step(step, job->request.userdata);
}
