/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Follows an exec service through its status command. A service that was started by hand runs
 * outside the cgroup of its resource, so an empty cgroup does not show that it has ended (G37c).
 */
#include "agent/resource/internal.h"
#include "agent/resource/unmanaged.h"
#include "lib/config/resource/exec.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"

#define STOP_POLL_US (100 * USEC_PER_MSEC)

static void run_status(struct resources *r, uint16_t index);

static int on_stop_timer(sd_event_source *, uint64_t, void *userdata)
{
	struct resources *r = userdata;

	r->stop_timer = sd_event_source_disable_unref(r->stop_timer);
	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++)
		if (r->runs[i].confirming && !r->runs[i].job)
			run_status(r, i);
	return 0;
}

static void schedule_status(struct resources *r)
{
	if (!r->stop_timer &&
	    (sd_event_add_time_relative(r->ctx.event, &r->stop_timer, CLOCK_BOOTTIME, STOP_POLL_US,
					USEC_PER_MSEC, on_stop_timer, r) < 0 ||
	     sd_event_source_set_priority(r->stop_timer, r->ctx.priority) < 0))
		log_err("out of memory; cannot repeat a status command, so a stop will time out");
}

static void complete_stop(struct resources *r, uint16_t index)
{
	struct driver_run *run = &r->runs[index];

	run->confirming = false;
	resources_report_result(r, run->operation, RESOURCE_RESULT_OK,
				run->left_processes ? TERMINATED_LEFTOVERS : "");
}

static void run_status(struct resources *r, uint16_t index)
{
	struct resource_command cmd =
		resources_make_command(r, index, OPERATION_PROBE | r->runs[index].number);

	cmd.context.cause = CAUSE_RESTART;
	r->ctx.describe(index, &cmd.context, r->ctx.userdata);
	/* A reload may have removed the command, which confirms nothing. */
	if (!resource_has_probe(cmd.config) ||
	    resource_get_driver(&r->ctx, cmd.config)->probe(&cmd) < 0)
		schedule_status(r);
}

/*
 * A missing status command is normal on a node that lacks the software or its disk, but it says
 * nothing about a service that was seen running.
 */
static bool shows_stopped(const struct resources *r, uint16_t index, const struct proc_result *end)
{
	const struct resource_driver *driver =
		resource_get_driver(&r->ctx, resources_config_at(r, index));
	uint8_t result = unmanaged_probe_result(driver, end);

	if (result == UNMANAGED_NO_PROBE ||
	    (result == RESOURCE_RESULT_FAILED && driver->is_unusable_status(end->code)))
		return !r->runs[index].outlived_stop && !r->findings[r->runs[index].number];
	return result == RESOURCE_RESULT_FAILED;
}

bool exec_status_confirm_stop(struct resources *r, uint16_t index, const struct proc_result *end)
{
	const struct resource_config *config = resources_config_at(r, index);
	struct driver_run *run = &r->runs[index];

	if (run->confirming) {
		run->outlived_stop |= proc_succeeded(end);
		if (shows_stopped(r, index, end))
			complete_stop(r, index);
		else
			schedule_status(r);
		return true;
	}
	if (!run->stop || resource_result_from_exit(end) != RESOURCE_RESULT_OK ||
	    config->type != &resource_exec || !resource_has_probe(config))
		return false;
	run->confirming = true;
	run->left_processes = end->left_processes;
	run_status(r, index);
	return true;
}

bool exec_status_abort_stop(struct resources *r, uint16_t index, uint32_t operation)
{
	struct driver_run *run = &r->runs[index];

	if (!run->confirming || run->operation != operation)
		return false;
	if (run->job)
		proc_job_abort(r->ctx.jobs, run->job);
	run->job = 0;
	run->confirming = false;
	return true;
}

const char *exec_status_evaluate_poll(struct resources *r, uint16_t index, uint8_t result)
{
	const struct resource_config *config = resources_config_at(r, index);
	struct probe_history *history = &r->probe_history[r->runs[index].number];
	ha_time now = clock_boottime();

	if (result == RESOURCE_RESULT_OK || result == RESOURCE_RESULT_FAILED) {
		history->inconclusive = false;
		return result == RESOURCE_RESULT_OK ? NULL : LAST_PROCESS_EXITED;
	}
	if (!history->inconclusive) {
		history->inconclusive = true;
		history->inconclusive_since = now;
		log_warning("the status program of %s gave no answer; repeating it", config->name);
	}
	if (ha_time_since(now, history->inconclusive_since) < config->stop_timeout_us)
		return NULL;
	return "its status program has given no answer for longer than stop_timeout";
}
