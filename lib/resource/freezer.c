/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Keeps the instances of a parked group frozen (docs/design/parking.md, L44). An instance is thawed
 * only on the core's word. If it is stopped without that word, another node may have replaced it,
 * so it gets no chance to act.
 *
 * One job of freeze_job.c runs at a time for each resource. Operations wait for that job, because
 * it would otherwise freeze their programs or kill the next instance.
 */
#include "include/ipc/postgres.h"
#include "lib/resource/footprint.h"
#include "lib/resource/freeze_job.h"
#include "lib/resource/internal.h"
#include "lib/resource/run_marker.h"
#include "lib/util/log.h"

#include <string.h>

#define JOB_TIMEOUT_US (20 * USEC_PER_SEC)

static struct freezer *get_freezer(struct resources *r, uint16_t index)
{
	return &r->freezers[r->runs[index].number];
}

static void set_frozen(struct resources *r, uint16_t index, bool frozen)
{
	const char *name = resources_config_at(r, index)->name;
	int k = run_marker_set_frozen(r->marker_dir_fd, name, frozen);

	get_freezer(r, index)->frozen = frozen;
	if (k < 0)
		log_warning("cannot record whether resource %s is frozen: %s; continuing", name,
			    strerror(-k));
}

/* `problem` is NULL after a success. An instance whose state is in doubt is killed. */
static void record_result(struct resources *r, uint16_t index, const char *problem)
{
	struct freezer *f = get_freezer(r, index);

	if (problem)
		log_warning("cannot control the parked processes of resource %s: %s",
			    resources_config_at(r, index)->name, problem);
	if (problem && f->action != FREEZE_KILL) {
		f->wanted = FREEZE_KILL;
		return;
	}
	if (f->action == FREEZE_KILL && !problem)
		r->ctx.log_event(
			EVENT_STOP_FORCED, index,
			"killed while it was parked, because another node may have replaced it",
			r->ctx.userdata);
	set_frozen(r, index, false);
	if (f->wanted != FREEZE_HOLD)
		f->wanted = FREEZE_NOTHING;
}

static void on_job_done(uint32_t job, const struct proc_result *end, void *userdata)
{
	struct resources *r = userdata;

	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++) {
		struct freezer *f = get_freezer(r, i);

		if (f->job != job)
			continue;
		f->job = 0;
		if (f->action != FREEZE_HOLD || !end->aborted)
			record_result(r, i, proc_succeeded(end) ? NULL : end->text);
		freezer_update(r, i);
	}
	r->ctx.process_events(r->ctx.userdata);
}

/* Returns the number of the job, or -errno. */
static int start_job(struct resources *r, const struct resource_config *config,
		     enum freeze_action action)
{
	static int (*const entries[])(int, char **) = {[FREEZE_HOLD] = freeze_job_hold,
						       [FREEZE_THAW] = freeze_job_thaw,
						       [FREEZE_SEAL] = freeze_job_seal,
						       [FREEZE_KILL] = freeze_job_kill};
	const char *argv[] = {config->type->get_unit ? config->type->get_unit(config) : "",
			      r->ctx.config->run_directory, config->name,
			      config->type == &resource_postgres ? POSTGRES_PROGRAM : "", NULL};
	const struct proc_program program = {.name = "freeze",
					     .argv = (char **)argv,
					     .env = (char *[]){resources_find_bus_variable(), NULL},
					     .entry = entries[action],
					     .reason_prefix = FOOTPRINT_REASON,
					     .timeout_us =
						     action == FREEZE_HOLD ? 0 : JOB_TIMEOUT_US,
					     .dies_with_parent = true};

	return proc_job_start(r->ctx.jobs, &program, on_job_done, r);
}

/* The program of a promotion has its own timeout, so it must be able to finish. */
static bool is_job_due(const struct freezer *f, const struct driver_run *run)
{
	if (f->wanted == FREEZE_HOLD)
		return f->frozen || !(run->operation && run->role_change);
	return f->wanted != FREEZE_NOTHING && f->frozen;
}

void freezer_update(struct resources *r, uint16_t index)
{
	struct freezer *f = get_freezer(r, index);

	if (f->job && f->action == FREEZE_HOLD && f->wanted != FREEZE_HOLD)
		proc_job_abort(r->ctx.jobs, f->job);
	while (!f->job && is_job_due(f, &r->runs[index])) {
		f->action = f->wanted;
		set_frozen(r, index, true);
		int job = start_job(r, resources_config_at(r, index), f->action);

		if (job < 0)
			record_result(r, index, strerror(-job));
		else
			f->job = (uint32_t)job;
	}
	if (f->frozen || !f->waiting.operation)
		return;
	const struct resource_command cmd = f->waiting;

	f->waiting.operation = 0;
	if (cmd.operation == r->runs[index].operation)
		r->on_unfrozen(r, index, &cmd);
}

static void request(struct resources *r, uint16_t index, enum freeze_action action)
{
	get_freezer(r, index)->wanted = action;
	freezer_update(r, index);
}

bool freezer_forbids_continuing(const struct resources *r, uint16_t index)
{
	const struct freezer *f = &r->freezers[r->runs[index].number];

	return f->frozen && f->wanted != FREEZE_THAW;
}

/*
 * A primary database acts only for its clients. Once those are cut off, it can safely write what it
 * holds in memory to its own node's disk.
 */
static void end_instance(struct resources *r, uint16_t index)
{
	struct freezer *f = get_freezer(r, index);

	if (!freezer_forbids_continuing(r, index))
		request(r, index, f->frozen ? FREEZE_THAW : FREEZE_NOTHING);
	else if (f->wanted != FREEZE_KILL)
		request(r, index,
			resource_is_filtered_while_promoted(resources_config_at(r, index))
				? FREEZE_SEAL
				: FREEZE_KILL);
}

bool freezer_defer_operation(struct resources *r, uint16_t index,
			     const struct resource_command *cmd)
{
	struct freezer *f = get_freezer(r, index);

	f->waiting.operation = 0;
	/* Before a start, this ends an instance that a previous daemon has left frozen. */
	if (cmd->stop || f->wanted == FREEZE_NOTHING)
		end_instance(r, index);
	if (f->frozen)
		f->waiting = *cmd;
	return f->frozen;
}

bool freezer_abort_operation(struct resources *r, uint16_t index, uint32_t operation)
{
	struct freezer *f = get_freezer(r, index);
	bool was_waiting = f->waiting.operation == operation;

	if (was_waiting)
		f->waiting.operation = 0;
	if (!(operation & OPERATION_PROBE) && f->frozen)
		end_instance(r, index);
	return was_waiting;
}

/* Whether the lease filter blocks an instance that runs, or is being started. */
static bool is_blocked(struct resources *r, uint16_t index)
{
	const struct resource_config *config = resources_config_at(r, index);
	const struct driver_run *run = &r->runs[index];

	if (run->operation && (run->stop || run->demote))
		return false;
	if (config->everywhere &&
	    (resource_is_plain_clone(config) || !r->clones[run->number].instance.promoted))
		return false;
	return (config->isolated || resources_clone_is_filtered(r, index)) &&
	       run_marker_exists(r->marker_dir_fd, config->name);
}

void resources_freeze_group(struct resources *r, uint16_t group)
{
	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++)
		if (resources_config_at(r, i)->group == group && is_blocked(r, i)) {
			r->lives[r->runs[i].number].resumed = false; /* That lease has ended too. */
			request(r, i, FREEZE_HOLD);
		}
}

void freezer_thaw(struct resources *r, uint16_t index)
{
	enum freeze_action wanted = get_freezer(r, index)->wanted;

	if (wanted != FREEZE_SEAL && wanted != FREEZE_KILL)
		request(r, index, get_freezer(r, index)->frozen ? FREEZE_THAW : FREEZE_NOTHING);
}

void resources_thaw_group(struct resources *r, uint16_t group)
{
	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++)
		if (resources_config_at(r, i)->group == group)
			freezer_thaw(r, i);
}

void freezer_restore_state(struct resources *r)
{
	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++)
		get_freezer(r, i)->frozen =
			run_marker_is_frozen(r->marker_dir_fd, resources_config_at(r, i)->name);
}
