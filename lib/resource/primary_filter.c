/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Keeps the lease filter attached to a clone's instance while it is promoted, so that its group can
 * be parked (docs/design/parking.md, L40). The promotion does not wait for the filter. The instance
 * counts as unfiltered until a job of this daemon has seen the filter in force, because an earlier
 * daemon may have promoted it.
 */
#include "lib/resource/confine.h"
#include "lib/resource/footprint.h"
#include "lib/resource/internal.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"

#include <string.h>

#define JOB_TIMEOUT_US (20 * USEC_PER_SEC)
#define REPEAT_US      (20 * USEC_PER_SEC)
#define RETRY_US       (2 * USEC_PER_SEC)

static struct primary_filter *get_filter(struct resources *r, uint16_t index)
{
	return &r->clones[r->runs[index].number].filter;
}

static bool is_supported(const struct resources *r, const struct resource_config *config)
{
	return r->ctx.filter_instance && resource_is_filtered_while_promoted(config);
}

static void set_in_force(struct resources *r, struct primary_filter *filter, bool in_force)
{
	if (filter->in_force == in_force)
		return;
	filter->in_force = in_force;
	if (r->ctx.readiness_changed)
		r->ctx.readiness_changed(r->ctx.userdata);
}

/* `problem` is NULL after a success. */
static void record_result(struct resources *r, uint16_t index, const char *problem)
{
	struct primary_filter *filter = get_filter(r, index);
	const char *name = resources_config_at(r, index)->name;

	if (problem && !filter->failed && filter->wanted)
		log_warning("resource %s cannot be isolated, so its group will not be parked: %s",
			    name, problem);
	else if (problem && !filter->failed)
		log_warning("cannot remove the lease filter from resource %s: %s", name, problem);
	if (problem)
		filter->due = ha_time_add(clock_boottime(), filter->failed ? REPEAT_US : RETRY_US);
	else if (filter->wanted)
		filter->due = ha_time_add(clock_boottime(), REPEAT_US);
	else
		filter->due = HA_TIME_NEVER;
	filter->failed = problem != NULL;
	set_in_force(r, filter, filter->wanted && !problem);
}

static void on_job_done(uint32_t job, const struct proc_result *end, void *userdata)
{
	struct resources *r = userdata;

	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++) {
		struct primary_filter *filter = get_filter(r, i);

		if (filter->job != job)
			continue;
		filter->job = 0;
		if (!filter->job_outdated)
			record_result(r, i, proc_succeeded(end) ? NULL : end->text);
		primary_filter_update(r, i);
	}
	r->ctx.process_events(r->ctx.userdata);
}

/* Returns the number of the job, or -errno. */
static int start_job(struct resources *r, const struct resource_config *config, const char *action,
		     const char *pin)
{
	const char *const argv[] = {action, pin, r->ctx.config->run_directory, config->name, NULL};
	const struct proc_program program = {.name = "verify",
					     .argv = (char *const *)(uintptr_t)argv,
					     .entry = r->ctx.filter_instance,
					     .reason_prefix = FOOTPRINT_REASON,
					     .timeout_us = JOB_TIMEOUT_US,
					     .dies_with_parent = true};

	return proc_job_start(r->ctx.jobs, &program, on_job_done, r);
}

static void apply_filter(struct resources *r, uint16_t index)
{
	const struct resource_config *config = resources_config_at(r, index);
	struct primary_filter *filter = get_filter(r, index);
	char pin[PATH_MAX] = "", errmsg[EVENT_TEXT_SIZE] = "";
	const char *action = CONFINE_DETACH;
	int job;

	if (filter->wanted) {
		if (r->ctx.get_lease_filter(pin, errmsg, r->ctx.userdata) < 0) {
			record_result(r, index, errmsg);
			return;
		}
		/* A way around the filter loses no data if the resource fences itself (U21). */
		action = resource_is_self_fencing(config) ? CONFINE_ATTACH : CONFINE_INSPECT;
	}
	job = start_job(r, config, action, pin);
	if (job < 0) {
		record_result(r, index, strerror(-job));
		return;
	}
	filter->job = (uint32_t)job;
	filter->job_outdated = false;
}

void primary_filter_update(struct resources *r, uint16_t index)
{
	const struct resource_config *config = resources_config_at(r, index);
	struct primary_filter *filter = get_filter(r, index);

	if (!is_supported(r, config))
		return;
	bool wanted = r->clones[r->runs[index].number].instance.promoted &&
		      config_filters_primary(r->ctx.config, config);

	if (wanted != filter->wanted) {
		/* One job runs at a time, so that a late removal cannot undo an attachment. */
		filter->wanted = wanted;
		filter->job_outdated = true;
		filter->failed = false;
		filter->due = HA_TIME_ZERO;
		set_in_force(r, filter, false);
	}
	if (!filter->job && ha_time_reached(filter->due, clock_boottime()))
		apply_filter(r, index);
}

void primary_filter_release(struct resources *r, uint16_t index)
{
	const struct resource_config *config = resources_config_at(r, index);

	if (get_filter(r, index)->wanted && start_job(r, config, CONFINE_DETACH, "") < 0)
		log_warning("cannot remove the lease filter from resource %s", config->name);
}

bool resources_clone_is_filtered(const struct resources *r, uint16_t index)
{
	return r->clones[r->runs[index].number].filter.in_force;
}
