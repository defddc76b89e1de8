/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Runs the jobs for the reserved disks of a parked group (docs/design/parking.md, L43): the reading
 * that the core has requested, and a flush of the file system after each good reading.
 */
#include "include/ipc/disk.h"
#include "lib/resource/disk.h"
#include "lib/resource/internal.h"
#include "lib/util/log.h"

#include <errno.h>
#include <string.h>

/* The core has its own, shorter limit for a reading. */
#define JOB_TIMEOUT_US (60 * USEC_PER_SEC)

static struct reservation_jobs *get_jobs(struct resources *r, uint16_t index)
{
	return &r->reservations[r->runs[index].number];
}

/* Returns the number of the job, or -errno. */
static int start_job(struct resources *r, uint16_t index, const char *action, proc_done_fn *done)
{
	const struct resource_config *disk = resources_config_at(r, index);
	char **argv = disk_build_argv(disk, action, r->ctx.config, NULL);
	const struct proc_program program = {.name = disk->name,
					     .argv = argv,
					     .reason_prefix = DISK_REASON,
					     .timeout_us = JOB_TIMEOUT_US,
					     .dies_with_parent = true};
	int job = argv ? proc_job_start(r->ctx.jobs, &program, done, r) : -ENOENT;

	(void)exec_env_free(argv);
	return job;
}

static void on_flush_done(uint32_t job, const struct proc_result *, void *userdata)
{
	struct resources *r = userdata;

	for (uint16_t number = 0; number < RESOURCES_MAX; number++)
		if (r->reservations[number].flush == job)
			r->reservations[number].flush = 0;
}

/* A successor can take the disk at any time, and the page cache would then be lost. */
static void flush_file_system(struct resources *r, uint16_t index)
{
	if (get_jobs(r, index)->flush)
		return;
	int job = start_job(r, index, "flush", on_flush_done);

	if (job < 0)
		log_warning("cannot flush the file system of parked resource %s: %s",
			    resources_config_at(r, index)->name, strerror(-job));
	else
		get_jobs(r, index)->flush = (uint32_t)job;
}

/* `problem` is NULL after a good reading. */
static void post_reading(struct resources *r, uint16_t index, const char *problem)
{
	const struct core_event event = {.type = CORE_EVENT_RESERVATION,
					 .reservation = {.resource = index,
							 .held = !problem,
							 .sent_at = get_jobs(r, index)->sent_at,
							 .text = problem}};

	r->ctx.post(&event, r->ctx.userdata);
}

static void on_reading_done(uint32_t job, const struct proc_result *end, void *userdata)
{
	struct resources *r = userdata;

	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++) {
		if (get_jobs(r, i)->reading != job)
			continue;
		get_jobs(r, i)->reading = 0;
		post_reading(r, i, proc_succeeded(end) ? NULL : end->text);
		if (proc_succeeded(end) && resources_config_at(r, i)->type == &resource_disk &&
		    !r->runs[i].operation)
			flush_file_system(r, i);
	}
	r->ctx.process_events(r->ctx.userdata);
}

void resources_read_reservation(struct resources *r, const struct core_action *action)
{
	uint16_t index = action->reservation.resource;
	int job = start_job(r, index, "held", on_reading_done);

	/* This replaces an earlier job that still hangs, whose result is then ignored. */
	get_jobs(r, index)->reading = job < 0 ? 0 : (uint32_t)job;
	get_jobs(r, index)->sent_at = action->reservation.sent_at;
	if (job < 0)
		post_reading(r, index, "cannot run " DISK_PROGRAM " to read the reservation");
}
