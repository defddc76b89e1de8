/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The daemon's side of the jobs in unit_jobs.c (G97, G98), unsent.c (G99a) and confine.c (K25). */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/resource/footprint.h"
#include "lib/resource/internal.h"
#include "lib/resource/run_marker.h"
#include "lib/resource/systemd.h"
#include "lib/resource/unit_jobs.h"
#include "lib/resource/unsent.h"
#include "lib/util/log.h"

#define UPGRADE_MAX_US	      (600 * USEC_PER_SEC)
#define REQUESTED_STOP_MAX_US (300 * USEC_PER_SEC)
#define JUDGE_TIMEOUT_US      (20 * USEC_PER_SEC)
#define DROP_TIMEOUT_US	      (20 * USEC_PER_SEC)
#define RESUME_TIMEOUT_US     (20 * USEC_PER_SEC)

static void start_unit_job(struct resources *r, uint16_t index, int (*entry)(int, char **),
			   uint64_t timeout_us, proc_done_fn *done)
{
	const struct resource_config *config = resources_config_at(r, index);
	const char *argv[] = {config->type->get_unit(config), NULL};
	const struct proc_program program = {.name = config->name,
					     .argv = (char **)argv,
					     .env = (char *[]){(char *)"PATH=/usr/bin:/bin",
							       resources_find_bus_variable(), NULL},
					     .entry = entry,
					     .timeout_us = timeout_us,
					     .dies_with_parent = true};
	int job = proc_job_start(r->ctx.jobs, &program, done, r);

	/* Without the job, the unit's timeout ends a stop, and an upgrade counts as a failure. */
	r->runs[index].unit_job = job < 0 ? 0 : (uint32_t)job;
}

/* Returns the index of the job's resource, or UINT16_MAX if the job was cancelled. */
static uint16_t collect_unit_job(struct resources *r, uint32_t job)
{
	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++)
		if (r->runs[i].unit_job == job) {
			r->runs[i].unit_job = 0;
			return i;
		}
	return UINT16_MAX;
}

static bool has_exited_with(const struct proc_result *end, enum unit_job_exit code)
{
	return end->outcome == PROC_EXITED && end->code == (int)code;
}

void unit_follow_cancel(struct resources *r, uint16_t index)
{
	if (r->runs[index].unit_job)
		proc_job_abort(r->ctx.jobs, r->runs[index].unit_job);
}

static void on_stop_job_done(uint32_t job, const struct proc_result *end, void *userdata)
{
	struct resources *r = userdata;
	uint16_t i = collect_unit_job(r, job);

	if (i != UINT16_MAX && has_exited_with(end, UNIT_JOB_KILLED_SERVICE))
		r->ctx.log_event(
			EVENT_STOP_FORCED, i,
			"killed, because its check timed out and its stop made no progress",
			r->ctx.userdata);
	if (i == UINT16_MAX || !has_exited_with(end, UNIT_JOB_KILLED_COMMAND))
		return;
	r->ctx.log_event(
		EVENT_STOP_FORCED, i,
		"its stop command made no progress without the network, so it gets a signal",
		r->ctx.userdata);
	if (r->runs[i].operation) /* The unit may have several stop commands. */
		unit_follow_stop(r, i, false);
}

void unit_follow_stop(struct resources *r, uint16_t index, bool hung)
{
	const struct resource_config *config = resources_config_at(r, index);

	if (config->type->get_unit && r->runs[index].stop &&
	    (hung || (config->isolated && r->runs[index].urgent)))
		start_unit_job(r, index, hung ? unit_job_stop_hung : unit_job_stop_blocked,
			       config->stop_timeout_us, on_stop_job_done);
}

static void on_unresolved_dropped(uint32_t, const struct proc_result *end, void *)
{
	if (!proc_succeeded(end))
		log_warning("cannot drop the queued packets of isolated resources: %s", end->text);
}

/* Starts a job that drops the packets which isolated resources have already queued (G99a). */
static void drop_unresolved(struct resources *r)
{
	const struct proc_program program = {.name = "unsent",
					     .argv = (char *[]){(char *)"unsent", NULL},
					     .entry = unsent_drop_unresolved_main,
					     .timeout_us = DROP_TIMEOUT_US};
	bool needed = false;
	int k;

	for (uint16_t i = 0; !needed && i < r->ctx.config->n_resources; i++)
		needed = resources_config_at(r, i)->isolated &&
			 run_marker_exists(r->marker_dir_fd, resources_config_at(r, i)->name);
	k = needed ? proc_job_start(r->ctx.jobs, &program, on_unresolved_dropped, NULL) : 0;
	if (k < 0)
		log_warning("cannot drop the queued packets of isolated resources: %s",
			    strerror(-k));
}

void resources_on_lease_lost(struct resources *r)
{
	drop_unresolved(r);
	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++) {
		struct driver_run *run = &r->runs[i];

		if (!resources_config_at(r, i)->isolated || !run->operation || !run->stop ||
		    run->unit_job)
			continue;
		run->urgent = true;
		unit_follow_stop(r, i, false);
	}
}

static void on_connections_resumed(uint32_t, const struct proc_result *end, void *)
{
	if (!proc_succeeded(end))
		log_warning("cannot unblock the connections that a parked resource has closed: %s",
			    end->text);
}

static int start_resume_job(struct resources *r, const struct resource_config *config,
			    ha_time running_since)
{
	char filter[PATH_MAX], errmsg[EVENT_TEXT_SIZE], generation[24], since[24];
	const char *argv[] = {filter,
			      config->type->get_unit ? config->type->get_unit(config) : "",
			      r->ctx.config->run_directory,
			      config->name,
			      generation,
			      since,
			      NULL};
	const struct proc_program program = {.name = "resume",
					     .argv = (char **)argv,
					     .env = (char *[]){resources_find_bus_variable(), NULL},
					     .entry = r->ctx.resume_connections,
					     .reason_prefix = FOOTPRINT_REASON,
					     .timeout_us = RESUME_TIMEOUT_US};
	int k = r->ctx.get_lease_filter(filter, errmsg, r->ctx.userdata);

	if (k < 0)
		return k;
	(void)snprintf(generation, sizeof generation, "%" PRIu64,
		       r->ctx.get_lease_generation(r->ctx.userdata));
	(void)snprintf(since, sizeof since, "%" PRIu64, running_since.us);
	return proc_job_start(r->ctx.jobs, &program, on_connections_resumed, NULL);
}

/* An instance that has begun to stop meanwhile does not belong to the present lease. */
static int on_resume_due(sd_event_source *, void *userdata)
{
	struct resources *r = userdata;

	r->resume_source = sd_event_source_disable_unref(r->resume_source);
	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++) {
		const struct resource_config *config = resources_config_at(r, i);
		struct instance_life *life = &r->lives[r->runs[i].number];
		int k = life->resumed ? start_resume_job(r, config, life->running_since) : 0;

		if (life->resumed)
			freezer_thaw(r, i);
		life->resumed = false;
		if (k < 0)
			log_warning("cannot unblock the connections that resource %s has closed "
				    "while it was parked: %s",
				    config->name, strerror(-k));
	}
	return 0;
}

/* The jobs are deferred, because the kernel gets the new lease only after this event. */
void resources_on_group_resumed(struct resources *r, uint16_t group)
{
	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++) {
		const struct resource_config *config = resources_config_at(r, i);

		if (config->group != group)
			continue;
		if ((config->isolated || resources_clone_is_filtered(r, i)) &&
		    run_marker_exists(r->marker_dir_fd, config->name))
			r->lives[r->runs[i].number].resumed = true;
		else
			freezer_thaw(r, i);
	}
	if (!r->resume_source &&
	    (sd_event_add_defer(r->ctx.event, &r->resume_source, on_resume_due, r) < 0 ||
	     sd_event_source_set_priority(r->resume_source, r->ctx.priority) < 0))
		log_err("out of memory; cannot unblock the closed connections of a parked group");
}

static void post_upgrade_phase(struct resources *r, uint16_t index, enum upgrade_phase phase)
{
	r->ctx.post(&(struct core_event){.type = CORE_EVENT_UPGRADE,
					 .upgrade = {index, (uint8_t)phase}},
		    r->ctx.userdata);
}

static bool is_waiting(const struct driver_run *run)
{
	return run->unit_job && !run->stop;
}

/* Returns false if the job could not start, so that the stop counts as a failure. */
static bool honour_stop(struct resources *r, uint16_t index)
{
	r->runs[index].wait = WAIT_FOR_ADMINISTRATOR;
	start_unit_job(r, index, unit_job_await_start, REQUESTED_STOP_MAX_US, r->on_upgraded);
	if (r->runs[index].unit_job)
		post_upgrade_phase(r, index, UPGRADE_STOP_REQUESTED);
	return r->runs[index].unit_job;
}

static const char *describe_end_of_stop(const struct proc_result *end)
{
	if (end->aborted)
		return "five minutes have passed, so Holdfast starts it";
	return has_exited_with(end, UNIT_JOB_RUNS_AGAIN) ? "it was started again"
							 : "it has not started";
}

uint16_t unit_follow_end_wait(struct resources *r, uint32_t job, const struct proc_result *end,
			      const char **ret_text)
{
	uint16_t i = collect_unit_job(r, job);
	bool needs_start = has_exited_with(end, UNIT_JOB_NEEDS_START);

	*ret_text = "it stopped while a package manager was running";
	if (i == UINT16_MAX || (has_exited_with(end, UNIT_JOB_STOP_REQUESTED) && honour_stop(r, i)))
		return UINT16_MAX;
	bool lost = r->runs[i].lost_in_upgrade;

	if (r->runs[i].wait == WAIT_FOR_CAUSE)
		*ret_text =
			has_exited_with(end, UNIT_JOB_LOST_DEPENDENCY)
				? "systemd has stopped it, because a unit that it needs has ended"
				: "it was stopped, and has not started again";
	if (r->runs[i].wait == WAIT_FOR_ADMINISTRATOR) {
		*ret_text = "it was stopped with systemctl, and has not started again";
		needs_start = end->aborted;
		r->ctx.log_event(EVENT_UNIT_STOP_ENDED, i, describe_end_of_stop(end),
				 r->ctx.userdata);
	}
	r->runs[i].lost_in_upgrade = false;
	post_upgrade_phase(r, i, needs_start ? UPGRADE_NEEDS_START : UPGRADE_NONE);
	return lost || needs_start ? i : UINT16_MAX;
}

bool resources_is_upgrading(const struct resources *r, uint16_t index)
{
	return is_waiting(&r->runs[index]) && r->runs[index].wait == WAIT_FOR_UPGRADE;
}

bool resources_honours_stop(const struct resources *r, uint16_t index)
{
	return is_waiting(&r->runs[index]) && r->runs[index].wait == WAIT_FOR_ADMINISTRATOR;
}

/* Maintenance mode leaves the unit alone anyway, and its end must start the unit at once. */
static void find_cause_of_stop(struct resources *r, uint16_t index)
{
	struct exec_context context = {0};

	r->ctx.describe(index, &context, r->ctx.userdata);
	if (context.in_maintenance || r->runs[index].unit_job)
		return;
	r->runs[index].wait = WAIT_FOR_CAUSE;
	start_unit_job(r, index, unit_job_judge_stop, JUDGE_TIMEOUT_US, r->on_upgraded);
}

static void await_upgrade(struct resources *r, uint16_t index, bool by_itself)
{
	struct driver_run *run = &r->runs[index];
	uint32_t previous = run->unit_job;

	/* A job is replaced if the unit has run and ended again between two of its polls. */
	if (previous && (run->wait != WAIT_FOR_UPGRADE || run->ended_by_itself || !by_itself))
		return;
	start_unit_job(r, index, by_itself ? unit_job_await_own_upgrade : unit_job_await_upgrade,
		       UPGRADE_MAX_US, r->on_upgraded);
	if (!run->unit_job) {
		run->unit_job = previous;
		return;
	}
	run->wait = WAIT_FOR_UPGRADE;
	run->ended_by_itself = by_itself;
	if (previous)
		proc_job_abort(r->ctx.jobs, previous);
	else
		post_upgrade_phase(r, index, UPGRADE_RUNNING);
}

void resources_on_unit_interrupted(struct resources *r, uint16_t index)
{
	const struct resource_config *config = resources_config_at(r, index);
	const struct driver_run *run = &r->runs[index];

	/* The address of a clone is better moved to an instance that runs. */
	if (!config->type->get_unit || config->everywhere || run->stop ||
	    (run->operation && !(run->operation & OPERATION_PROBE)) ||
	    !run_marker_exists(r->marker_dir_fd, config->name))
		return;
	struct systemd *systemd = find_driver_state(r, config->type);
	bool had_stop_job = systemd && systemd_take_stop_job(systemd, run->number);

	if (unit_package_manager_runs(r->package_lock_fd))
		await_upgrade(r, index,
			      systemd && systemd_unit_ended_by_itself(systemd, run->number));
	else if (had_stop_job)
		find_cause_of_stop(r, index);
}

bool unit_follow_defer_loss(struct resources *r, uint16_t index)
{
	resources_on_unit_interrupted(r, index);
	r->runs[index].lost_in_upgrade = is_waiting(&r->runs[index]);
	return r->runs[index].lost_in_upgrade;
}
