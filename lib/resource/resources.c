/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The type-independent handling of resources: operations, run markers and results.
 *
 * resources_execute_action() receives an action from the core and calls the start_stop() operation
 * of the driver. The driver's result arrives in handle_driver_result(), immediately or later, and
 * is posted to the core.
 */
#include "lib/resource/run_marker.h"
#include "lib/resource/internal.h"
#include "lib/resource/unmanaged.h"
#include "lib/resource/unit_jobs.h"
#include "lib/resource/last_output.h"
#include "lib/config/resource/exec.h"
#include "lib/proc/cgroup.h"
#include "lib/util/clock.h"
#include "lib/util/hash.h"
#include "lib/util/log.h"
#include "lib/util/utf8.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#define PROBE_TIMEOUT_US (20 * USEC_PER_SEC)
#define STOP_POLL_US	 (100 * USEC_PER_MSEC)
#define PROBE_RETRY_US	 USEC_PER_SEC

#define LAST_PROCESS_EXITED  "its last process has exited"
#define TERMINATED_LEFTOVERS "terminated processes that its stop program left running"

const struct resource_context *resources_get_context(const struct resources *r)
{
	return &r->ctx;
}

void *resources_get_driver_state(const struct resources *r, const struct resource_type *type)
{
	return find_driver_state(r, type);
}

uint16_t resources_index_to_number(const struct resources *r, uint16_t index)
{
	return r->runs[index].number;
}

bool *resources_get_orphans(struct resources *r)
{
	return r->orphans;
}

static uint16_t number_to_index(const struct resources *r, uint16_t number)
{
	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++)
		if (r->runs[i].number == number)
			return i;
	return UINT16_MAX; /* a reload has removed the resource */
}

/* ---- an exec service outside its cgroup, which only its status command can see (G37c) ---- */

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

/*
 * Handles the exit of a program if it belongs to a stop that the status command must confirm.
 * Returns false if the caller has to report the result.
 */
static bool exec_status_confirm_stop(struct resources *r, uint16_t index,
				     const struct proc_result *end)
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

/* Returns true if the operation was waiting for that confirmation. The caller then fails it. */
static bool exec_status_abort_stop(struct resources *r, uint16_t index, uint32_t operation)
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

/* Records the result of a poll. Returns why the resource has failed, or NULL if it has not. */
static const char *exec_status_evaluate_poll(struct resources *r, uint16_t index, uint8_t result)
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
	if (ha_time_since(now, history->inconclusive_since) <
	    ha_time_scale(config->stop_timeout_us, r->ratio))
		return NULL;
	return "its status program has given no answer for longer than stop_timeout";
}

/* ---- events for the core ---- */

void resources_post_result(struct resources *r, uint32_t operation, uint8_t result,
			   const char *text)
{
	r->ctx.post(
		&(struct core_event){
			.type = CORE_EVENT_RESOURCE_DONE,
			.resource_done = {.operation = operation, .result = result, .text = text}},
		r->ctx.userdata);
}

void resources_post_lost(struct resources *r, uint16_t index, const char *text)
{
	r->ctx.post(&(struct core_event){.type = CORE_EVENT_RESOURCE_LOST,
					 .resource_lost = {.resource = index, .text = text}},
		    r->ctx.userdata);
}

static void handle_resource_lost(struct resources *r, uint16_t index, const char *text)
{
	if (verify_defer_failure_report(r, index, text) || unit_follow_defer_loss(r, index))
		return;
	if (resources_config_at(r, index)->everywhere)
		clones_on_instance_failed(r, index, text);
	else
		resources_post_lost(r, index, text);
}

static void on_upgrade_job_done(uint32_t job, const struct proc_result *end, void *userdata)
{
	struct resources *r = userdata;
	const char *text;
	uint16_t i = unit_follow_end_wait(r, job, end, &text);

	if (i != UINT16_MAX && end->outcome == PROC_EXITED && end->code == UNIT_JOB_RUNS_AGAIN)
		resources_probe(r, i);
	else if (i != UINT16_MAX)
		resources_post_lost(r, i, text);
	r->ctx.process_events(r->ctx.userdata);
}

void resources_post_found(struct resources *r, uint16_t index, enum unmanaged_state state,
			  const char *text)
{
	r->ctx.post(&(struct core_event){.type = CORE_EVENT_UNMANAGED,
					 .unmanaged = {index, (uint8_t)state, text}},
		    r->ctx.userdata);
}

static uint8_t *get_monitor_trust(struct resources *r, uint16_t index)
{
	return &r->monitor_trust[r->runs[index].number];
}

bool resources_monitor_always_running(const struct resources *r, uint16_t index)
{
	return r->monitor_trust[r->runs[index].number] == MONITOR_ALWAYS_RUNNING;
}

/*
 * Uses a probe result to detect a monitor that never reports "not running", which would hide every
 * crash of its service (G22a). Returns true if the probe was only a test of the monitor, so that
 * the core must not act on it.
 */
static bool update_monitor_trust(struct resources *r, uint16_t index, uint8_t result)
{
	const struct resource_config *config = resources_config_at(r, index);
	uint8_t *trust = get_monitor_trust(r, index);

	if (*trust == MONITOR_UNDER_TEST) {
		*trust = result == RESOURCE_RESULT_OK ? MONITOR_ALWAYS_RUNNING : MONITOR_TRUSTED;
		if (*trust == MONITOR_ALWAYS_RUNNING)
			r->ctx.log_event(EVENT_MONITOR_UNRELIABLE, index, "", r->ctx.userdata);
		return true;
	}
	if (result == RESOURCE_RESULT_FAILED)
		*trust = MONITOR_TRUSTED;
	else if (result == RESOURCE_RESULT_OK && *trust == MONITOR_TRUSTED &&
		 resource_get_driver(&r->ctx, config)->untrusted_probe && !config->everywhere &&
		 !run_marker_exists(r->marker_dir_fd, config->name))
		*trust = MONITOR_SUSPECT;
	return false;
}

static void start_probe(struct resources *r, uint16_t index, bool background);

static void test_monitor_after_stop(struct resources *r, uint16_t index)
{
	if (*get_monitor_trust(r, index) != MONITOR_SUSPECT || r->runs[index].operation)
		return;
	start_probe(r, index, true);
	*get_monitor_trust(r, index) =
		r->runs[index].operation ? MONITOR_UNDER_TEST : MONITOR_TRUSTED;
}

/* The core logs only that a disk is in use, so a change of the remedy is logged here (G30). */
static void remember_finding(struct resources *r, uint16_t index, uint8_t result, const char *text)
{
	uint64_t *finding = &r->findings[r->runs[index].number];
	uint64_t hash = hash64(HASH64_INIT, text ?: "", strlen(text ?: ""));

	if (result == UNMANAGED_IN_USE && *finding && *finding != hash)
		r->ctx.log_event(EVENT_DISK_IN_USE, index, text ?: "", r->ctx.userdata);
	if (result != RESOURCE_RESULT_UNCONFIRMED && result != UNMANAGED_NO_PROBE)
		*finding = result == RESOURCE_RESULT_FAILED ? 0 : hash;
}

static void poll_unwatched(struct resources *r, uint16_t index);

static int on_probe_timer(sd_event_source *, uint64_t, void *userdata)
{
	struct resources *r = userdata;

	r->probe_timer = sd_event_source_disable_unref(r->probe_timer);
	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++)
		if (r->runs[i].polled)
			poll_unwatched(r, i);
		else if (r->runs[i].probe_failed)
			start_probe(r, i, false);
	return 0;
}

static void schedule_probe(struct resources *r, uint16_t index)
{
	if (!r->probe_timer &&
	    (sd_event_add_time_relative(r->ctx.event, &r->probe_timer, CLOCK_BOOTTIME,
					PROBE_RETRY_US, 0, on_probe_timer, r) < 0 ||
	     sd_event_source_set_priority(r->probe_timer, r->ctx.priority) < 0))
		log_err("out of memory; cannot repeat the probe of %s",
			resources_config_at(r, index)->name);
}

/*
 * Handles a resource whose watched processes have exited. An administrator may have restarted it,
 * which only a probe can show. Such a copy runs without the lease filter (G37c).
 */
static void poll_unwatched(struct resources *r, uint16_t index)
{
	const struct resource_config *config = resources_config_at(r, index);

	r->runs[index].polled = resource_has_probe(config) && !config->isolated;
	if (!r->runs[index].polled) {
		handle_resource_lost(r, index, LAST_PROCESS_EXITED);
		return;
	}
	start_probe(r, index, true);
	schedule_probe(r, index);
}

/*
 * Handles a probe that gave no answer although the core is waiting for one. The resource's state
 * stays unknown, and the probe is repeated (G22b). A resource need not hold its group back if the
 * group never runs here, or if it cannot change shared data once another node has taken over.
 */
static void handle_probe_failure(struct resources *r, uint16_t index, const char *text)
{
	const struct resource_config *config = resources_config_at(r, index);
	struct exec_context context = {0};

	r->ctx.describe(index, &context, r->ctx.userdata);
	if (config->type->is_address || !context.priority || resource_is_self_fencing(config)) {
		resources_post_found(r, index, UNMANAGED_NONE, NULL);
		return;
	}
	r->runs[index].probe_failed = true;
	resources_post_found(r, index, UNMANAGED_PROBE_FAILED, text);
	schedule_probe(r, index);
}

/* Returns false if the result must also be handled like that of any other probe. */
static bool handle_poll_result(struct resources *r, uint16_t index, uint8_t result)
{
	const char *failure = exec_status_evaluate_poll(r, index, result);

	r->runs[index].polled = !failure;
	if (failure)
		handle_resource_lost(r, index, failure);
	return result != RESOURCE_RESULT_OK && r->runs[index].background;
}

/*
 * Reports the result of a probe to the core. Only the core knows whether the resource should be
 * running here. "Not running" is therefore posted both as a failure and as UNMANAGED_NONE, and the
 * core ignores the event that does not apply.
 */
static void handle_probe_result(struct resources *r, uint16_t index, uint8_t result,
				const char *text)
{
	bool tested = update_monitor_trust(r, index, result);

	remember_finding(r, index, result, text);
	if (r->runs[index].probe_again) {
		start_probe(r, index, false);
		return;
	}
	if (tested)
		return;
	if (r->runs[index].polled && handle_poll_result(r, index, result))
		return;
	if (result == RESOURCE_RESULT_FAILED)
		handle_resource_lost(r, index, text);
	else if (resources_config_at(r, index)->everywhere)
		clones_on_probe_done(r, index);
	if (resources_config_at(r, index)->everywhere ||
	    (r->runs[index].background && !unmanaged_record_probe(r->unmanaged, index, result)))
		return;
	if (result == RESOURCE_RESULT_UNCONFIRMED) {
		handle_probe_failure(r, index, text);
		return;
	}
	resources_post_found(r, index,
			     result == RESOURCE_RESULT_OK ? UNMANAGED_RUNNING
			     : result == UNMANAGED_IN_USE ? UNMANAGED_DISK_IN_USE
							  : UNMANAGED_NONE,
			     text);
}

void resources_report_lost(struct resources *r, uint16_t number, const char *text)
{
	uint16_t index = number_to_index(r, number);

	if (index != UINT16_MAX)
		handle_resource_lost(r, index, text);
}

void resources_log_event(struct resources *r, uint16_t number, enum event_id id, const char *text)
{
	uint16_t index = number_to_index(r, number);

	if (index != UINT16_MAX)
		r->ctx.log_event(id, index, text, r->ctx.userdata);
}

/* Clears the run marker and the orphan flag after a successful stop. */
static void record_resource_stopped(struct resources *r, uint16_t index)
{
	const struct resource_config *config = resources_config_at(r, index);
	int k = config->type->is_address ? 0 : run_marker_remove(r->marker_dir_fd, config->name);

	if (k < 0) /* a stale marker only causes an unnecessary stop after a crash */
		log_warning("cannot remove the run marker of %s: %s; continuing", config->name,
			    strerror(-k));
	if (r->orphans[index])
		r->ctx.log_event(EVENT_ORPHAN_STOPPED, index, "", r->ctx.userdata);
	r->orphans[index] = false;
	r->findings[r->runs[index].number] = 0;
}

/*
 * Returns the index of the resource with this pending operation, or UINT16_MAX if the operation has
 * been superseded.
 */
static uint16_t find_index_by_operation(const struct resources *r, uint32_t operation)
{
	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++)
		if (r->runs[i].operation == operation)
			return i;
	return UINT16_MAX;
}

/*
 * Returns whether a failed stop can be reported as successful. This is safe for a resource that can
 * no longer change shared data once another node takes over, such as a replicated volume (U10).
 * Clones and disks with a SCSI reservation are excluded (E13).
 */
static bool is_failed_stop_harmless(const struct resources *r, uint16_t index, uint8_t result)
{
	return r->runs[index].stop && result != RESOURCE_RESULT_OK &&
	       !resources_config_at(r, index)->everywhere &&
	       resource_is_self_fencing(resources_config_at(r, index)) &&
	       !resource_uses_reservation(resources_config_at(r, index));
}

static void complete_operation(struct resources *r, uint32_t operation, uint8_t result,
			       const char *text)
{
	uint16_t index = find_index_by_operation(r, operation);
	char left[EVENT_TEXT_SIZE];

	if (index != UINT16_MAX) {
		r->runs[index].operation = 0;
		if (operation & OPERATION_PROBE)
			handle_probe_result(r, index, result, text);
		if (is_failed_stop_harmless(r, index, result)) {
			(void)snprintf(left, sizeof left,
				       "stop incomplete, but failover is safe: %.52s",
				       text ? text : "");
			text = left;
			result = RESOURCE_RESULT_OK;
		}
		if (r->runs[index].stop && result == RESOURCE_RESULT_OK)
			record_resource_stopped(r, index);
	}
	if (!(operation & (OPERATION_PROBE | OPERATION_INSTANCE)))
		resources_post_result(r, operation, result, text);
	else if (operation & OPERATION_INSTANCE && index != UINT16_MAX)
		clones_on_step_done(r, index, result, text);
	if (index != UINT16_MAX && r->runs[index].stop && result == RESOURCE_RESULT_OK)
		test_monitor_after_stop(r, index);
}

/* Completes the operation, unless the driver's result has to be verified first. */
static void handle_driver_result(struct resources *r, uint32_t operation, uint8_t result,
				 const char *text)
{
	uint16_t index = find_index_by_operation(r, operation);
	int k = index == UINT16_MAX ? 0 : verify_driver_result(r, index, result, text);
	char errmsg[EVENT_TEXT_SIZE];

	if (k == 0)
		complete_operation(r, operation, result, text);
	if (k >= 0)
		return;
	(void)snprintf(errmsg, sizeof errmsg, "the %s cannot be verified: %s",
		       r->runs[index].stop || r->runs[index].demote ? "stop" : "start",
		       strerror(-k));
	complete_operation(r, operation, RESOURCE_RESULT_FAILED, errmsg);
}

void resources_report_driver_outcome(struct resources *r, uint16_t number, bool ok,
				     const char *text)
{
	uint16_t index = number_to_index(r, number);

	if (index != UINT16_MAX && r->runs[index].operation)
		handle_driver_result(r, r->runs[index].operation,
				     ok ? RESOURCE_RESULT_OK : RESOURCE_RESULT_FAILED, text);
	else if (index != UINT16_MAX && !ok)
		handle_resource_lost(r, index, text);
}

/* ---- operations ---- */

struct resource_command resources_make_command(struct resources *r, uint16_t index,
					       uint32_t operation)
{
	const struct resource_config *config = resources_config_at(r, index);

	return (struct resource_command){
		.resources = r,
		.config = config,
		.priv = config->priv,
		.state = resources_get_driver_state(r, config->type),
		.operation = operation,
		.number = r->runs[index].number,
		.orphan = r->orphans[index],
		.was_found = r->findings[r->runs[index].number] != 0,
		.pending = r->runs[index].operation == operation,
		.context = {.group = r->ctx.config->groups[config->group].name,
			    .resource = config->name,
			    .ratio = r->ratio},
	};
}

void resources_set_timeout_ratio(struct resources *r, uint16_t ratio)
{
	r->ratio = ratio;
}

static void fail_operation(struct resources *r, uint32_t operation, const char *prefix, int error)
{
	char text[EVENT_TEXT_SIZE];

	(void)snprintf(text, sizeof text, "%s: %s", prefix, strerror(-error));
	handle_driver_result(r, operation, RESOURCE_RESULT_FAILED, text);
}

static void call_driver_start_stop(struct resources *r, struct resource_command *cmd)
{
	const struct resource_driver *driver = resource_get_driver(&r->ctx, cmd->config);
	char filter[PATH_MAX], errmsg[EVENT_TEXT_SIZE] = "", text[EVENT_TEXT_SIZE];
	int k = cmd->config->isolated ? r->ctx.get_lease_filter(filter, errmsg, r->ctx.userdata)
				      : 0;

	if (k < 0 && !cmd->stop && !cmd->config->best_effort_isolation) {
		(void)snprintf(text, sizeof text, "cannot be isolated: %.70s", errmsg);
		handle_driver_result(r, cmd->operation, RESOURCE_RESULT_FAILED, text);
		return;
	}
	cmd->lease_filter = cmd->config->isolated && k >= 0 ? filter : NULL;
	k = driver->start_stop(cmd);
	cmd->lease_filter = NULL;
	if (k < 0)
		fail_operation(r, cmd->operation, driver->error_prefix[cmd->stop], k);
	else if (k == RESOURCE_DONE)
		handle_driver_result(r, cmd->operation, RESOURCE_RESULT_OK, NULL);
}

/* Calls the driver for an operation that has had to wait for a job. */
static void resume_deferred_operation(struct resources *r, uint16_t index,
				      const struct resource_command *saved)
{
	struct resource_command cmd = resources_make_command(r, index, saved->operation);
	struct exec_context context = saved->context;

	context.group = cmd.context.group;
	context.resource = cmd.context.resource;
	cmd.context = context;
	cmd.stop = saved->stop;
	cmd.role_change = saved->role_change;
	cmd.exclusive = saved->exclusive;
	if (!freezer_defer_operation(r, index, &cmd))
		call_driver_start_stop(r, &cmd);
}

static void on_verify_job_done(uint32_t job, const struct proc_result *end, void *userdata)
{
	_cleanup_free_ struct verification *v = NULL;
	struct resources *r = userdata;
	uint16_t index;

	/*
	 * The lease may have expired while this process was stalled. Let the core run first, so
	 * that it can cancel the start before the driver is called.
	 */
	r->ctx.process_events(r->ctx.userdata);
	v = verify_collect_job(r, job, end);
	index = v ? find_index_by_operation(r, v->operation) : UINT16_MAX;
	if (index == UINT16_MAX)
		return;
	if (v->stage == STAGE_BEFORE && !v->aborted)
		resume_deferred_operation(r, index, &v->cmd);
	else
		complete_operation(r, v->operation, v->result, v->text);
	if (v->lost)
		handle_resource_lost(r, index, v->lost_text);
	r->ctx.process_events(r->ctx.userdata);
}

void resources_begin_operation(struct resources *r, struct resource_command *cmd, uint16_t index)
{
	const struct resource_type *type = cmd->config->type;
	const struct driver_run *last = &r->runs[index];
	bool stop = cmd->stop && !cmd->role_change;
	bool retry = last->stop_began.us && run_marker_exists(r->marker_dir_fd, cmd->config->name);
	ha_time stop_began = retry ? last->stop_began : clock_boottime();
	int k = 0;

	if (*get_monitor_trust(r, index) == MONITOR_UNDER_TEST ||
	    (*get_monitor_trust(r, index) == MONITOR_SUSPECT && !cmd->stop))
		*get_monitor_trust(r, index) = MONITOR_TRUSTED;
	/*
	 * End any verification job. This also drops a postponed start without reporting a result,
	 * because the core has replaced that operation.
	 */
	verify_cancel_job(r, cmd->number);
	unit_follow_cancel(r, index);
	if (!cmd->role_change)
		r->lives[cmd->number] = (struct instance_life){
			.running_since = stop ? HA_TIME_NEVER : clock_boottime()};
	r->runs[index] =
		(struct driver_run){.operation = cmd->operation,
				    .watch_job = cmd->role_change ? r->runs[index].watch_job : 0,
				    .stop = stop,
				    .role_change = cmd->role_change,
				    .demote = cmd->stop && cmd->role_change,
				    .urgent = cmd->context.urgent,
				    .began = clock_boottime(),
				    .stop_began = stop ? stop_began : HA_TIME_ZERO,
				    .contained = cmd->stop && last->contained,
				    .number = cmd->number};
	/*
	 * Collect the values for the program's environment. Floating IPs run no program, and
	 * skipping this step speeds up groups with many addresses.
	 */
	if (!type->is_address)
		r->ctx.describe(index, &cmd->context, r->ctx.userdata);
	/*
	 * Create the run marker before a start. Without it, a restarted daemon would not know that
	 * the resource must be stopped.
	 */
	if (!cmd->stop && !cmd->role_change && !type->is_address)
		k = run_marker_create(r->marker_dir_fd, cmd->config->name);
	if (k < 0) {
		fail_operation(r, cmd->operation,
			       "cannot write the resource's marker file in the run directory", k);
		return;
	}
	unit_follow_stop(r, index, cmd->context.hung);
	if (!verify_before_start(r, index, cmd) && !freezer_defer_operation(r, index, cmd))
		call_driver_start_stop(r, cmd);
}

void resources_abort_operation(struct resources *r, uint16_t index, uint32_t operation)
{
	struct resource_command cmd = resources_make_command(r, index, operation);
	const struct resource_driver *driver = resource_get_driver(&r->ctx, cmd.config);

	if (freezer_abort_operation(r, index, operation))
		handle_driver_result(r, operation, RESOURCE_RESULT_TIMEOUT, "it was still frozen");
	else if (exec_status_abort_stop(r, index, operation))
		handle_driver_result(r, operation, RESOURCE_RESULT_TIMEOUT,
				     "its status program has not confirmed the stop");
	else if (!verify_abort_job(r, index, operation) && driver->kill(&cmd) == RESOURCE_DONE)
		handle_driver_result(r, operation, RESOURCE_RESULT_TIMEOUT, driver->timeout_text);
}

void resources_execute_action(struct resources *r, const struct core_action *action)
{
	uint16_t index = action->resource.resource;
	struct resource_command cmd = resources_make_command(r, index, action->resource.operation);

	cmd.stop = action->type == CORE_ACTION_RESOURCE_STOP;
	cmd.exclusive = action->resource.exclusive;
	cmd.context.stop = cmd.stop;
	cmd.context.cause = action->resource.cause;
	cmd.context.urgent = action->resource.urgent;
	cmd.context.standalone = action->resource.standalone;
	cmd.context.force = action->resource.force;
	for (size_t i = 0; action->type != CORE_ACTION_RESOURCE_START && r->ctx.drivers[i]; i++)
		if (r->ctx.drivers[i]->stop_begins)
			r->ctx.drivers[i]->stop_begins(r->states[i]);
	if (cmd.config->everywhere)
		clones_execute_action(r, action);
	else if (action->type != CORE_ACTION_RESOURCE_KILL)
		resources_begin_operation(r, &cmd, index);
	else
		resources_abort_operation(r, index, cmd.operation);
}

void resources_abort_stop(struct resources *r, uint16_t index)
{
	const struct driver_run *run = &r->runs[index];

	if (run->operation && (run->stop || run->role_change))
		resources_abort_operation(r, index, run->operation);
}

void resources_stop_all_fips(struct resources *r)
{
	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++) {
		struct resource_command cmd = resources_make_command(r, i, 0);

		cmd.stop = true;
		if (cmd.config->type->is_address &&
		    resource_get_driver(&r->ctx, cmd.config)->start_stop(&cmd) < 0)
			log_err("cannot remove the floating IP of %s", cmd.config->name);
	}
}

/*
 * Returns whether any resource of the group, other than a floating IP or a plain clone, may be
 * running on this node. `services` is NULL if it is unknown which clone instances are promoted.
 */
static bool group_may_be_running(const struct config *config, uint16_t group, int marker_dir_fd,
				 const struct resources *services)
{
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *resource = &config->resources[i];

		if (resource->group != group || resource->type->is_address ||
		    resource_is_plain_clone(resource))
			continue;
		if (resource->everywhere && services
			    ? services->clones[services->runs[i].number].instance.promoted
			    : run_marker_exists(marker_dir_fd, resource->name))
			return true;
	}
	return false;
}

bool resources_fip_group_may_run(const struct resources *r, int family, const void *ip)
{
	const struct config *config = r->ctx.config;

	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct net_fip_config *fip = config->resources[i].fip;

		if (fip && fip->family == family &&
		    memcmp(&fip->address, ip, family == AF_INET ? 4 : 16) == 0)
			return group_may_be_running(config, config->resources[i].group,
						    r->marker_dir_fd, r);
	}
	return false;
}

bool resources_fip_group_has_orphans(const struct config *config)
{
	_cleanup_close_ int marker_dir_fd = run_marker_open_dir(config->run_directory);

	for (uint16_t i = 0; marker_dir_fd >= 0 && i < config->n_resources; i++)
		if (config->resources[i].fip &&
		    group_may_be_running(config, config->resources[i].group, marker_dir_fd, NULL))
			return true;
	return false;
}

struct marker_search {
	const struct config *config;
	struct leftover_resources *found;
};

static int note_marker(const char *resource, void *userdata)
{
	const struct marker_search *search = userdata;

	search->found->any = true;
	if (config_find_resource(search->config, resource) < 0)
		(void)snprintf(search->found->unknown, NAME_SIZE, "%.*s", NAME_SIZE - 1, resource);
	return 0;
}

int resources_find_leftovers(const struct config *config, struct leftover_resources *ret)
{
	_cleanup_close_ int fd = run_marker_open_dir(config->run_directory);

	*ret = (struct leftover_resources){0};
	if (fd < 0)
		return fd == -ENOENT ? 0 : fd;
	return run_marker_for_each(fd, note_marker, &(struct marker_search){config, ret});
}

/* ---- watching processes ---- */

static bool watches_processes(const struct resources *r, const struct resource_config *config)
{
	const struct resource_driver *driver = resource_get_driver(&r->ctx, config);

	return driver->watches_processes && driver->watches_processes(config);
}

static void start_process_watch(struct resources *r, uint16_t index);

static void on_last_process_exit(uint32_t job, const struct proc_result *end, void *userdata)
{
	struct resources *r = userdata;
	uint16_t i = 0;

	while (i < r->ctx.config->n_resources && r->runs[i].watch_job != job)
		i++;
	if (i == r->ctx.config->n_resources || !watches_processes(r, resources_config_at(r, i)))
		return; /* the resource was stopped, or is no longer watched */
	r->runs[i].watch_job = 0;
	if (end->outcome != PROC_EXITED) { /* the watching job itself has died */
		start_process_watch(r, i);
		return;
	}
	if (end->left_processes) {
		/*
		 * The processes still run, but outside the watched cgroup. Reset the run marker, so
		 * that a restarted daemon does not mistake the empty cgroup for a crash.
		 */
		if (run_marker_create(r->marker_dir_fd, resources_config_at(r, i)->name) < 0)
			log_warning("cannot save the process monitoring state of %s in the run "
				    "directory",
				    resources_config_at(r, i)->name);
		resources_log_event(
			r, r->runs[i].number, EVENT_RESOURCE_CHECK,
			"its processes have moved to another cgroup, for example because su(1) "
			"was used");
		return;
	}
	r->probe_history[r->runs[i].number].inconclusive = false;
	poll_unwatched(r, i);
	r->ctx.process_events(r->ctx.userdata);
}

static void start_process_watch(struct resources *r, uint16_t index)
{
	const char *name = resources_config_at(r, index)->name;
	int k = proc_job_watch_cgroup(r->ctx.jobs, name, on_last_process_exit, r);

	if (k < 0)
		log_warning("cannot watch the processes of %s: %s; continuing", name, strerror(-k));
	r->runs[index].watch_job = k < 0 ? 0 : (uint32_t)k;
}

/*
 * Begins to watch the processes that a successful start program has left running. Returns the text
 * to report with the result of the start.
 */
static const char *watch_started_processes(struct resources *r, uint16_t index,
					   const struct proc_result *end)
{
	const struct resource_config *config = resources_config_at(r, index);
	int k;

	if (!watches_processes(r, config) || proc_jobs_check_cgroups(r->ctx.jobs) < 0)
		return end->text;
	/* The watch of an adopted service ends at once, and polling takes over (G37c). */
	if (!end->left_processes && (!r->findings[r->runs[index].number] || config->isolated))
		return "its processes are not monitored, because the start program left no "
		       "process running";
	k = run_marker_set_processes(r->marker_dir_fd, config->name);
	if (k < 0)
		log_warning("cannot save the process monitoring state of %s in the run directory: "
			    "%s; continuing",
			    config->name, strerror(-k));
	start_process_watch(r, index);
	return "";
}

void resources_resume_process_watch(struct resources *r, uint16_t index)
{
	if (!r->runs[index].watch_job && !r->runs[index].polled &&
	    run_marker_has_processes(r->marker_dir_fd, resources_config_at(r, index)->name))
		start_process_watch(r, index);
}

/* ---- probes ---- */

static bool is_in_doubt(const struct resources *r, uint16_t index)
{
	return r->ctx.is_in_doubt && r->ctx.is_in_doubt(index, r->ctx.userdata);
}

static void start_probe(struct resources *r, uint16_t index, bool background)
{
	uint32_t operation = OPERATION_PROBE | r->runs[index].number;
	struct resource_command cmd = resources_make_command(r, index, operation);
	bool repeated = r->runs[index].probe_failed;
	int k;

	background &= !repeated; /* the core is still waiting for an answer */
	/* A frozen instance would not answer (L44). */
	if (r->freezers[cmd.number].wanted == FREEZE_HOLD && !r->runs[index].probe_again)
		return;
	if (r->runs[index].operation ||
	    (cmd.config->everywhere && (resource_get_driver(&r->ctx, cmd.config)->reconcile ||
					!r->clones[cmd.number].instance.up)))
		/*
		 * No probe is needed for a stopped clone, or if a pending operation or the clone's
		 * periodic check will report the state.
		 */
		return;
	resources_resume_process_watch(r, index);
	if (!resource_has_probe(cmd.config))
		return;
	r->runs[index] =
		(struct driver_run){.operation = operation,
				    .watch_job = r->runs[index].watch_job,
				    .stop_began = r->runs[index].stop_began,
				    .contained = r->runs[index].contained,
				    .unit_job = r->runs[index].stop ? 0 : r->runs[index].unit_job,
				    .wait = r->runs[index].wait,
				    .background = background,
				    .polled = r->runs[index].polled,
				    .number = cmd.number};
	cmd.exclusive = true;
	cmd.context.cause = CAUSE_RESTART;
	r->ctx.describe(index, &cmd.context, r->ctx.userdata);
	if (!background)
		resources_post_found(r, index, UNMANAGED_PROBING, NULL);
	k = resource_get_driver(&r->ctx, cmd.config)->probe(&cmd);
	if (k == 0)
		return;
	if (k < 0 && !repeated)
		log_warning("cannot probe %s: %s", cmd.config->name, strerror(-k));
	r->runs[index].operation = 0;
	if (background)
		return;
	/* ENOENT means that what would run the resource is not installed. */
	if (k == RESOURCE_PROBE_STOPPED || (k == -ENOENT && !is_in_doubt(r, index)))
		resources_post_found(r, index, UNMANAGED_NONE, NULL);
	else
		handle_probe_failure(r, index, strerror(-k));
}

void resources_probe(struct resources *r, uint16_t index)
{
	bool clone = resources_config_at(r, index)->everywhere;

	/* A probe that is under way may have seen an older state, so another one follows. */
	if (!clone && r->runs[index].operation & OPERATION_PROBE)
		r->runs[index].probe_again = true;
	start_probe(r, index, clone);
}

static void count_process(pid_t, void *count)
{
	++*(unsigned int *)count;
}

void resources_check_isolated_processes(struct resources *r, uint16_t index)
{
	const struct resource_config *config = resources_config_at(r, index);
	_cleanup_close_ int cgroup = -1;
	unsigned int count = 0;

	if (!config->isolated || config->everywhere || config->type->get_unit)
		return;
	cgroup = cgroup_open_by_name(r->ctx.config->run_directory, config->name);
	if (cgroup < 0 && cgroup != -ENOENT)
		return;
	if (cgroup >= 0)
		cgroup_for_each_process(cgroup, ".", count_process, &count);
	if (count == 0)
		handle_resource_lost(r, index, "none of its isolated processes is left");
}

void resources_probe_in_background(struct resources *r, uint16_t index)
{
	if (!run_marker_exists(r->marker_dir_fd, resources_config_at(r, index)->name))
		start_probe(r, index, true);
}

void resources_on_external_change(struct resources *r, uint16_t index)
{
	if (!run_marker_exists(r->marker_dir_fd, resources_config_at(r, index)->name))
		resources_probe(r, index);
	else if (resources_config_at(r, index)->isolated)
		verify_recheck_soon(r);
}

/* ---- results ---- */

void resources_report_result(struct resources *r, uint32_t operation, uint8_t result,
			     const char *text)
{
	handle_driver_result(r, operation, result, text);
	r->ctx.process_events(r->ctx.userdata);
}

uint8_t resource_result_from_exit(const struct proc_result *end)
{
	if (end->aborted)
		return RESOURCE_RESULT_TIMEOUT;
	return proc_succeeded(end) ? RESOURCE_RESULT_OK : RESOURCE_RESULT_FAILED;
}

static const char *describe_program_exit(const struct resources *r, uint16_t index,
					 const struct proc_result *end,
					 char buf[static EVENT_TEXT_SIZE])
{
	const struct resource_config *config = resources_config_at(r, index);

	if (proc_succeeded(end) && r->runs[index].stop && end->left_processes)
		return TERMINATED_LEFTOVERS;
	if (end->aborted && end->outcome != PROC_STUCK) {
		(void)snprintf(buf, EVENT_TEXT_SIZE,
			       "its program was aborted. Output: journalctl -t holdfast-%s",
			       config->name);
		return buf;
	}
	return resource_get_driver(&r->ctx, config)->describe_exit
		       ? resource_get_driver(&r->ctx, config)->describe_exit(end, buf)
		       : end->text;
}

static void on_last_output(uint32_t job, const struct proc_result *end, void *userdata)
{
	struct resources *r = userdata;
	char text[EVENT_TEXT_SIZE];

	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++) {
		struct driver_run *run = &r->runs[i];

		if (run->job != job || !run->operation)
			continue;
		run->job = 0;
		utf8_format(text, sizeof text, "exit status %d%s%s", run->exit_status,
			    end->has_reason ? ": " : "", end->has_reason ? end->text : "");
		resources_report_result(r, run->operation, RESOURCE_RESULT_FAILED, text);
		return;
	}
}

/*
 * Returns true if on_last_output() will report the result. A failed stop or demotion is never
 * delayed, because its escalation has a deadline.
 */
static bool look_up_last_output(struct resources *r, uint16_t index, const struct proc_result *end)
{
	const struct resource_config *config = resources_config_at(r, index);
	struct last_output_query query = {.name = config->name, .elapsed_us = end->elapsed_us};
	struct driver_run *run = &r->runs[index];
	int job;

	if (!config->type->output_user || run->stop || run->demote || end->aborted ||
	    end->outcome != PROC_EXITED || end->code == 0)
		return false;
	query.user = config->type->output_user(config);
	query.command = config->type->start_command(config, run->role_change);
	job = last_output_start_job(r->ctx.jobs, &query, on_last_output, r);
	if (job < 0)
		return false;
	run->job = (uint32_t)job;
	run->exit_status = end->code;
	return true;
}

/* A generic error, or the status by which a shell reports that its child was killed. */
static bool is_failure_status(int code)
{
	return code == EXIT_FAILURE || (code > 128 && code <= 128 + SIGSYS);
}

/*
 * Whether a probe that the core is waiting for has left open if the service runs: the agent has
 * hung, was killed, or has reported a generic error, as it does for a service that runs badly. Such
 * a resource is treated as running, so that it is stopped before it starts elsewhere (G22).
 */
static bool leaves_state_unknown(const struct resources *r, uint16_t index,
				 const struct proc_result *end)
{
	const struct resource_config *config = resources_config_at(r, index);

	return resource_get_driver(&r->ctx, config)->untrusted_probe && !config->everywhere &&
	       !r->runs[index].background && !run_marker_exists(r->marker_dir_fd, config->name) &&
	       (end->aborted || end->outcome == PROC_SIGNALLED ||
		(end->outcome == PROC_EXITED && is_failure_status(end->code)));
}

/*
 * Converts the exit of a probe program to a result. A program that cannot work here normally shows
 * that the resource is stopped, but not if an administrator may have started the resource by other
 * means. The exception is software that has never been installed on this node (G37a).
 */
static uint8_t evaluate_probe_exit(struct resources *r, uint16_t index,
				   const struct proc_result *end)
{
	const struct resource_driver *driver =
		resource_get_driver(&r->ctx, resources_config_at(r, index));
	struct probe_history *history = &r->probe_history[r->runs[index].number];
	bool exited = end->outcome == PROC_EXITED && !end->aborted;
	bool unusable =
		exited && driver->is_unusable_status && driver->is_unusable_status(end->code);
	bool never_installed = history->was_unusable && !history->has_answered;

	history->not_executed = end->outcome == PROC_NOT_RUN;
	if ((is_in_doubt(r, index) || r->runs[index].polled) &&
	    (history->not_executed || (unusable && !never_installed)))
		return RESOURCE_RESULT_UNCONFIRMED;
	history->was_unusable |= unusable;
	history->has_answered |= exited && !unusable;
	return unmanaged_probe_result(driver, end);
}

bool resources_probe_was_not_executed(const struct resources *r, uint16_t index)
{
	return r->probe_history[r->runs[index].number].not_executed;
}

static bool is_refused_promotion(const struct resources *r, uint16_t index,
				 const struct proc_result *end)
{
	return r->runs[index].role_change && !r->runs[index].demote &&
	       end->outcome == PROC_EXITED && end->code &&
	       end->code ==
		       resource_get_driver(&r->ctx, resources_config_at(r, index))->refusal_status;
}

/*
 * Handles the exit of a driver's program. The exit is ignored if the program's operation has been
 * superseded.
 */
static void on_program_exit(uint32_t job, const struct proc_result *end, void *userdata)
{
	struct resources *r = userdata;
	uint8_t result = resource_result_from_exit(end);
	char buf[EVENT_TEXT_SIZE];

	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++) {
		const struct driver_run *run = &r->runs[i];
		bool is_probe = run->operation & OPERATION_PROBE;
		bool started = !is_probe && !run->stop && !run->role_change && proc_succeeded(end);
		const char *text;

		if (run->job != job || !run->operation)
			continue;
		r->runs[i].job = 0;
		if ((run->operation & OPERATION_RECONCILE) == OPERATION_RECONCILE) {
			clones_on_reconcile_done(r, i, end, describe_program_exit(r, i, end, buf));
			return;
		}
		if (is_probe && leaves_state_unknown(r, i, end)) {
			resources_report_result(
				r, run->operation, RESOURCE_RESULT_OK,
				"its probe has failed, so it is assumed to be running");
			return;
		}
		if (is_probe)
			result = evaluate_probe_exit(r, i, end);
		else if (is_refused_promotion(r, i, end))
			result = RESOURCE_RESULT_REFUSED;
		else if (exec_status_confirm_stop(r, i, end) || look_up_last_output(r, i, end))
			return;
		text = started ? watch_started_processes(r, i, end)
			       : describe_program_exit(r, i, end, buf);
		resources_report_result(r, run->operation, result, text);
		return;
	}
}

int resources_run_program(const struct resource_command *cmd, struct proc_program *program)
{
	struct resources *r = cmd->resources;
	char part[NAME_SIZE + sizeof "/" PROBE_CGROUP], filter[PATH_MAX + 1];
	int k = proc_jobs_check_cgroups(r->ctx.jobs);

	if (k < 0 && !r->logged_no_cgroups) {
		r->logged_no_cgroups = true;
		resources_log_event(r, cmd->number, EVENT_NO_CGROUPS, strerror(-k));
	}
	/* Without its own cgroup, the filter would be attached to that of holdfastd. */
	if (cmd->lease_filter && k < 0 && !cmd->stop)
		return k;
	if (cmd->lease_filter && k >= 0) {
		(void)snprintf(filter, sizeof filter, "%s%s", cmd->stop ? "-" : "",
			       cmd->lease_filter);
		program->confine = r->ctx.confine;
		program->confine_argument = filter;
	}
	program->name = program->cgroup = cmd->config->name;
	program->kill_remaining = cmd->stop;
	program->tracked = resource_get_driver(&r->ctx, cmd->config)->footprint &&
			   !(cmd->operation & OPERATION_PROBE);
	program->dies_with_parent = true;
	if (cmd->operation & OPERATION_PROBE) {
		/*
		 * A probe needs its own timeout, because the core enforces timeouts only for the
		 * operations that it requests.
		 */
		program->timeout_us = ha_time_scale(PROBE_TIMEOUT_US, r->ratio);
		/* A separate cgroup allows killing a hung probe without killing the service. */
		(void)snprintf(part, sizeof part, "%s/" PROBE_CGROUP, cmd->config->name);
		program->cgroup = part;
	}
	if (cmd->operation & OPERATION_INSTANCE)
		program->timeout_us = resources_instance_timeout_us(cmd);
	if (cmd->role_change) {
		(void)snprintf(part, sizeof part, "%s/" ROLE_CGROUP, cmd->config->name);
		program->cgroup = part;
	}
	k = program->env ? proc_job_start(r->ctx.jobs, program, on_program_exit, r) : -ENOMEM;
	if (k > 0)
		r->runs[number_to_index(r, cmd->number)].job = (uint32_t)k;
	return k < 0 ? k : 0;
}

int resources_kill_program(const struct resource_command *cmd)
{
	struct resources *r = cmd->resources;

	if (cmd->pending)
		proc_job_abort(r->ctx.jobs, r->runs[number_to_index(r, cmd->number)].job);
	return 0;
}

void resources_dispatch_events(struct resources *r)
{
	for (size_t i = 0; r->ctx.drivers[i]; i++)
		if (r->ctx.drivers[i]->dispatch)
			r->ctx.drivers[i]->dispatch(r);
}

/* ---- reload: a resource keeps its state, possibly under another index ---- */

/*
 * Returns the index of the resource in `config` with the same name, type and group name as resource
 * `index` of `other`, or UINT16_MAX.
 */
static uint16_t find_matching_resource(const struct config *config, const struct config *other,
				       uint16_t index)
{
	const struct resource_config *like = &other->resources[index];
	const char *group = other->groups[like->group].name;

	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		if (r->type == like->type && strcmp(r->name, like->name) == 0 &&
		    strcmp(config->groups[r->group].name, group) == 0)
			return i;
	}
	return UINT16_MAX;
}

/* A removed resource that still has a marker was left running on purpose (--leave-running). */
static void forget_removed_resources(struct resources *r, const struct config *config)
{
	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++) {
		const char *name = resources_config_at(r, i)->name;

		if (config_find_resource(config, name) >= 0)
			continue;
		primary_filter_release(r, i);
		if (run_marker_remove(r->marker_dir_fd, name) < 0)
			log_warning("cannot remove the run marker of %s", name);
	}
}

void resources_reload(struct resources *r, const struct config *config)
{
	struct driver_run runs[RESOURCES_MAX] = {{0}};
	bool orphans[RESOURCES_MAX] = {false}, used[RESOURCES_MAX] = {false};
	bool is_new[RESOURCES_MAX] = {false};
	uint16_t next = 0;

	for (size_t i = 0; r->ctx.drivers[i]; i++)
		if (r->ctx.drivers[i]->before_reload)
			r->ctx.drivers[i]->before_reload(r, config);
	for (uint16_t i = 0; i < config->n_resources; i++) {
		uint16_t from = find_matching_resource(r->ctx.config, config, i);

		is_new[i] = from == UINT16_MAX;
		if (is_new[i])
			continue;
		runs[i] = r->runs[from];
		orphans[i] = r->orphans[from];
		used[runs[i].number] = true;
	}
	for (uint16_t i = 0; i < config->n_resources; i++) {
		while (is_new[i] && used[next]) /* a free number always exists */
			next++;
		if (!is_new[i])
			continue;
		r->clones[next] = (struct clone_state){0};
		r->freezers[next] = (struct freezer){0};
		verify_cancel_job(r, next);
		r->monitor_trust[next] = MONITOR_TRUSTED;
		r->findings[next] = 0;
		r->lives[next] = (struct instance_life){.running_since = clock_boottime()};
		r->probe_history[next] = (struct probe_history){0};
		runs[i].number = next++;
	}
	memcpy(r->runs, runs, sizeof r->runs);
	memcpy(r->orphans, orphans, sizeof r->orphans);
	forget_removed_resources(r, config);
	r->ctx.config = config;
	unmanaged_reload(r->unmanaged);
	verify_schedule_rechecks(r);
	for (uint16_t i = 0; i < config->n_resources; i++) {
		struct resource_command cmd = resources_make_command(r, i, 0);

		if (!is_new[i] && resource_get_driver(&r->ctx, cmd.config)->reload)
			resource_get_driver(&r->ctx, cmd.config)->reload(&cmd);
	}
}

/* ---- life cycle ---- */

void resources_find_orphans(struct resources *r)
{
	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++) {
		const struct resource_config *config = resources_config_at(r, i);

		if (config->everywhere) /* for the core, a clone runs only where it is promoted */
			r->orphans[i] = r->clones[r->runs[i].number].instance.promoted;
		else if (!config->type->is_address)
			r->orphans[i] = run_marker_exists(r->marker_dir_fd, config->name);
	}
}

int resources_new(const struct resource_context *ctx, const char *run_directory,
		  struct resources **ret)
{
	struct resources *r = calloc(1, sizeof *r);
	int k;

	if (!r)
		return -ENOMEM;
	r->ctx = *ctx;
	r->package_lock_fd = open(PACKAGE_LOCK, O_RDONLY | O_CLOEXEC);
	r->on_verified = on_verify_job_done;
	r->on_upgraded = on_upgrade_job_done;
	r->on_unfrozen = resume_deferred_operation;
	for (uint16_t i = 0; i < RESOURCES_MAX; i++) {
		r->runs[i].number = i;
		r->lives[i].running_since = clock_boottime();
	}
	k = r->marker_dir_fd = run_marker_open_dir(run_directory);
	if (k >= 0) {
		clones_restore_state(r);
		freezer_restore_state(r);
	}
	for (size_t i = 0; k >= 0 && r->ctx.drivers[i]; i++) {
		assert(i < RESOURCE_DRIVERS_MAX);
		if (r->ctx.drivers[i]->init)
			k = r->ctx.drivers[i]->init(r, &r->states[i]);
	}
	if (k >= 0)
		k = unmanaged_scan_new(r, &r->unmanaged);
	if (k < 0) {
		(void)resources_free(r);
		return k;
	}
	verify_schedule_rechecks(r);
	*ret = r;
	return 0;
}

struct resources *resources_free(struct resources *r)
{
	if (!r)
		return NULL;
	r->unmanaged = unmanaged_scan_free(r->unmanaged);
	(void)sd_event_source_disable_unref(r->probe_timer);
	(void)sd_event_source_disable_unref(r->stop_timer);
	(void)sd_event_source_disable_unref(r->recheck_timer);
	(void)sd_event_source_disable_unref(r->resume_source);
	(void)sd_event_source_disable_unref(r->mount_watch);
	for (uint16_t i = 0; i < RESOURCES_MAX; i++)
		free(r->verifications[i]);
	for (size_t i = 0; r->ctx.drivers[i]; i++)
		if (r->states[i])
			r->ctx.drivers[i]->destroy(r->states[i]);
	cleanup_closep(&r->package_lock_fd);
	if (r->marker_dir_fd >= 0)
		(void)close(r->marker_dir_fd);
	free(r);
	return NULL;
}
