/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Clones: resources that run on all nodes of their group (G40 to G47). agent/core/group/clone.c
 * decides the next step of an instance. This file executes it, one step at a time for each
 * resource.
 */
#include "include/ipc/ocf.h"
#include "lib/resource/run_marker.h"
#include "lib/resource/internal.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"

#include <stdio.h>
#include <string.h>

#define RECONCILE_INTERVAL_US (500 * USEC_PER_MSEC) /* minimum time between periodic checks */

static struct clone_state *get_clone_state(struct resources *r, uint16_t index)
{
	return &r->clones[r->runs[index].number];
}

/*
 * Saves the state of the clone instance in the run directory. This is done before and after every
 * start, stop, promotion and demotion, so that a restarted daemon can continue from that state.
 */
static int save_instance_state(struct resources *r, uint16_t index)
{
	struct clone_state *s = get_clone_state(r, index);
	uint8_t mark = clone_encode_state(&s->instance);
	int k = mark == s->marker
			? 0
			: run_marker_save_instance(r->marker_dir_fd,
						   resources_config_at(r, index)->name, mark);

	if (k >= 0)
		s->marker = mark;
	else
		log_warning(
			"cannot save the state of resource %s in the run directory: %s; continuing",
			resources_config_at(r, index)->name, strerror(-k));
	return k;
}

static void record_result_text(struct clone_state *s, bool ok, const char *text)
{
	(void)snprintf(s->text, sizeof s->text, "%.*s", EVENT_TEXT_SIZE - 1, text ? text : "");
	if (!ok)
		memcpy(s->errmsg, s->text, sizeof s->errmsg);
}

/* ---- executing steps ---- */

static bool is_promotable(const struct resource_config *config)
{
	return config->type->is_promotable && config->type->is_promotable(config);
}

uint64_t resources_instance_timeout_us(const struct resource_command *cmd)
{
	if (!cmd->stop)
		return ha_time_scale(cmd->config->start_timeout_us, cmd->context.ratio);
	/*
	 * A demotion gets only part of the stop timeout, so that there is still time to stop the
	 * instance if the demotion hangs (G43).
	 */
	return cmd->config->stop_timeout_us / (cmd->role_change ? 2 : 1);
}

static void begin_instance_step(struct resources *r, uint16_t index, enum clone_step step)
{
	struct clone_state *s = get_clone_state(r, index);
	struct resource_command cmd =
		resources_make_command(r, index, OPERATION_INSTANCE | r->runs[index].number);

	cmd.role_change = step == CLONE_PROMOTE || step == CLONE_DEMOTE;
	cmd.context.stop = cmd.stop = step == CLONE_STOP || step == CLONE_DEMOTE;
	cmd.context.cause = s->instance.command ? s->cause : (uint8_t)CAUSE_START;
	cmd.context.urgent = s->instance.command && s->urgent;
	cmd.context.standalone = step == CLONE_PROMOTE && s->standalone;
	cmd.context.force = step == CLONE_PROMOTE && s->force;
	/*
	 * Do not promote unless the state has been saved, because a restarted daemon would not know
	 * about the promotion.
	 */
	if (save_instance_state(r, index) < 0 && step == CLONE_PROMOTE)
		clones_on_step_done(r, index, RESOURCE_RESULT_FAILED,
				    "cannot save the resource state in the run directory");
	else if (cmd.role_change && !is_promotable(cmd.config))
		clones_on_step_done(r, index, RESOURCE_RESULT_OK, NULL);
	else
		resources_begin_operation(r, &cmd, index);
}

static void report_operation_result(struct resources *r, uint16_t index, bool ok)
{
	struct clone_state *s = get_clone_state(r, index);
	uint8_t result = ok			 ? RESOURCE_RESULT_OK
			 : s->instance.cancelled ? RESOURCE_RESULT_TIMEOUT
			 : s->refused		 ? RESOURCE_RESULT_REFUSED
						 : RESOURCE_RESULT_FAILED;

	if (ok && !s->instance.promoted)
		r->orphans[index] = false;
	if (!ok && !s->text[0])
		record_result_text(s, false, "the node lost quorum before the promotion");
	resources_post_result(r, s->operation, result, s->text);
}

static void report_instance_state(struct resources *r, uint16_t index)
{
	struct clone_state *s = get_clone_state(r, index);
	bool up = s->instance.up;

	if (s->ready != s->reported_ready && r->ctx.readiness_changed)
		r->ctx.readiness_changed(r->ctx.userdata);
	s->reported_ready = s->ready;
	if (s->reported && s->reported_up == up)
		return;
	resources_post_found(r, index, up ? UNMANAGED_STANDBY : UNMANAGED_NONE, NULL);
	s->reported = true;
	s->reported_up = up;
}

static void reset_reconcile_result(struct clone_state *s)
{
	s->ready = s->may_start = s->storage_full = s->silent = false;
	s->wait_reason[0] = '\0';
}

/*
 * Starts the driver's periodic check and repair (reconciliation) of a clone instance that is
 * running or should be running (G48).
 */
static void start_reconcile_if_due(struct resources *r, uint16_t index,
				   const struct clone_input *input)
{
	struct clone_state *s = get_clone_state(r, index);
	const struct clone_instance *i = &s->instance;
	struct resource_command cmd =
		resources_make_command(r, index, OPERATION_RECONCILE | r->runs[index].number);

	if (!input->should_run && !i->up)
		reset_reconcile_result(s);
	if (!resource_get_driver(&r->ctx, cmd.config)->reconcile || r->runs[index].operation ||
	    i->dirty || !input->lease_valid || input->node_leaving ||
	    r->freezers[cmd.number].frozen || !(input->should_run || i->up) ||
	    !ha_time_reached(s->reconcile_at, clock_boottime()))
		return;
	s->reconcile_at = ha_time_add(clock_boottime(), RECONCILE_INTERVAL_US);
	r->runs[index] = (struct driver_run){.operation = cmd.operation, .number = cmd.number};
	cmd.wait_reason = s->wait_reason;
	r->ctx.describe(index, &cmd.context, r->ctx.userdata);
	if (resource_get_driver(&r->ctx, cmd.config)->reconcile(&cmd, i->up) >= 0)
		return;
	r->runs[index].operation = 0;
	s->ready = false;
	(void)snprintf(s->wait_reason, sizeof s->wait_reason, "cannot run " OCF_ROLES_PROGRAM);
}

/*
 * Kills the periodic check of the clone instance if it is in progress, so that no operation has to
 * wait for it.
 */
static void abort_reconcile(struct resources *r, uint16_t index)
{
	if ((r->runs[index].operation & OPERATION_RECONCILE) == OPERATION_RECONCILE)
		resources_abort_operation(r, index, r->runs[index].operation);
}

static void run_next_instance_steps(struct resources *r, uint16_t index)
{
	struct clone_state *s = get_clone_state(r, index);
	struct clone_input input;
	enum clone_step step;

	primary_filter_update(r, index); /* The next step may hide that the promotion has ended. */
	/* If a probe is in progress, wait for its result first. */
	while (!(r->runs[index].operation & OPERATION_PROBE)) {
		r->ctx.instance(index, &input, r->ctx.userdata);
		input.dependency_down |=
			resource_get_driver(&r->ctx, resources_config_at(r, index))->reconcile &&
			!s->may_start;
		input.replaced |= freezer_forbids_continuing(r, index);
		input.blocked = (s->filter.wanted || freezer_forbids_continuing(r, index)) &&
				!input.lease_valid &&
				!resources_config_at(r, index)->type->database;
		step = clone_next_step(&s->instance, &input, clock_boottime());
		if (step == CLONE_SUCCEEDED || step == CLONE_FAILED)
			report_operation_result(r, index, step == CLONE_SUCCEEDED);
		else if (step != CLONE_NOTHING)
			begin_instance_step(r, index, step);
		else
			break;
	}
	r->ctx.instance(index, &input, r->ctx.userdata);
	primary_filter_update(r, index);
	freezer_update(r, index);
	/* The filter could make the check of a parked instance fail. */
	if (input.node_leaving || (s->filter.wanted && !input.lease_valid))
		abort_reconcile(r, index);
	start_reconcile_if_due(r, index, &input);
	report_instance_state(r, index);
}

/* ---- results ---- */

/*
 * Logs the start or stop of a clone instance. Promotions and demotions are requested by the core,
 * which logs its own events for them.
 */
static void log_instance_step(struct resources *r, uint16_t index, enum clone_step step, bool ok)
{
	const struct clone_state *s = get_clone_state(r, index);
	enum event_id id = !ok			 ? EVENT_INSTANCE_FAILED
			   : step == CLONE_START ? EVENT_INSTANCE_STARTED
						 : EVENT_INSTANCE_STOPPED;

	if (step == CLONE_START || step == CLONE_STOP)
		r->ctx.log_event(id, index, s->text, r->ctx.userdata);
}

void clones_on_step_done(struct resources *r, uint16_t index, uint8_t result, const char *text)
{
	struct clone_state *s = get_clone_state(r, index);
	enum clone_step step = s->instance.in_progress;

	record_result_text(s, result == RESOURCE_RESULT_OK, text);
	s->refused = result == RESOURCE_RESULT_REFUSED;
	s->reconcile_at = HA_TIME_ZERO;
	s->timed_out = false;
	if (step == CLONE_START || step == CLONE_STOP)
		reset_reconcile_result(s);
	if (step == CLONE_DEMOTE) {
		s->ready = s->storage_full = s->silent = false;
		(void)snprintf(s->wait_reason, sizeof s->wait_reason,
			       "the instance was demoted and has not been monitored since");
	}
	clone_on_operation_done(&s->instance, result == RESOURCE_RESULT_OK, clock_boottime());
	(void)save_instance_state(r, index);
	/*
	 * Watch the instance's process. A probe normally sets up the watch, but an instance that a
	 * crashed daemon left promoted is demoted without being probed first.
	 */
	if (step == CLONE_DEMOTE && s->instance.up)
		resources_resume_process_watch(r, index);
	log_instance_step(r, index, step, result == RESOURCE_RESULT_OK);
	run_next_instance_steps(r, index);
}

void clones_on_probe_done(struct resources *r, uint16_t index)
{
	run_next_instance_steps(r, index);
}

void clones_on_instance_failed(struct resources *r, uint16_t index, const char *text)
{
	struct clone_state *s = get_clone_state(r, index);
	bool was_up = s->instance.up,
	     promoted = clone_on_instance_exit(&s->instance, clock_boottime());

	record_result_text(s, false, text);
	(void)save_instance_state(r, index);
	if (promoted)
		resources_post_lost(r, index, s->text);
	else if (was_up)
		r->ctx.log_event(EVENT_INSTANCE_FAILED, index, s->text, r->ctx.userdata);
	run_next_instance_steps(r, index);
}

/*
 * Handles the result of the periodic check of a clone instance. Two consecutive timeouts count as a
 * failure of the instance. A check that was aborted to make way for an operation has no result.
 */
void clones_on_reconcile_done(struct resources *r, uint16_t index, const struct proc_result *end,
			      const char *text)
{
	struct clone_state *s = get_clone_state(r, index);
	int code = end->outcome == PROC_EXITED && !end->aborted ? end->code : RECONCILE_UNKNOWN;
	bool timed_out =
		end->aborted && end->elapsed_us >= resources_config_at(r, index)->start_timeout_us;
	bool known = code == RECONCILE_READY || code == RECONCILE_NO_PROMOTION ||
		     code == RECONCILE_NO_START || code == RECONCILE_STORAGE_FULL ||
		     code == RECONCILE_SILENT;
	bool failed = (timed_out && s->timed_out) || (!known && code != RECONCILE_UNKNOWN);

	r->runs[index].operation = 0;
	s->timed_out = timed_out;
	if (known || failed || timed_out || end->outcome == PROC_NOT_RUN) {
		s->storage_full = code == RECONCILE_STORAGE_FULL;
		s->ready = code == RECONCILE_READY || s->storage_full;
		s->silent = !failed && (code == RECONCILE_SILENT || timed_out);
		s->may_start =
			s->ready || code == RECONCILE_NO_PROMOTION || code == RECONCILE_SILENT;
		(void)snprintf(s->wait_reason, sizeof s->wait_reason, "%s",
			       timed_out ? "the resource agent is not responding" : text);
	}
	/*
	 * Log the problem that the check has found on a promoted instance. For an unpromoted
	 * instance, agent/daemon/node/prereq.c reports the problem as an unmet prerequisite.
	 */
	if (code == RECONCILE_NO_START && s->instance.promoted)
		r->ctx.log_event(EVENT_RESOURCE_CHECK, index, s->wait_reason, r->ctx.userdata);
	if (failed)
		clones_on_instance_failed(r, index, s->wait_reason);
	else
		run_next_instance_steps(r, index);
	r->ctx.process_events(r->ctx.userdata);
}

void clones_execute_action(struct resources *r, const struct core_action *action)
{
	uint16_t index = action->resource.resource;
	struct clone_state *s = get_clone_state(r, index);

	abort_reconcile(r, index);
	if (action->type == CORE_ACTION_RESOURCE_KILL) {
		if (clone_cancel_command(&s->instance) && r->runs[index].operation)
			resources_abort_operation(r, index, r->runs[index].operation);
	} else {
		s->operation = action->resource.operation;
		s->cause = action->resource.cause;
		s->urgent = action->resource.urgent;
		s->standalone = action->resource.standalone;
		s->force = action->resource.force;
		s->refused = false;
		s->text[0] = '\0';
		clone_set_command(&s->instance, action->type == CORE_ACTION_RESOURCE_START
							? CLONE_PROMOTE
							: CLONE_DEMOTE);
	}
	run_next_instance_steps(r, index);
}

void resources_advance_clones(struct resources *r)
{
	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++)
		if (resources_config_at(r, i)->everywhere)
			run_next_instance_steps(r, i);
}

/* ---- queries ---- */

bool resources_have_active_clones(const struct resources *r)
{
	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++)
		if (resources_config_at(r, i)->everywhere &&
		    clone_encode_state(&r->clones[r->runs[i].number].instance))
			return true;
	return false;
}

const char *resources_clone_failure_reason(const struct resources *r, uint16_t index)
{
	const struct clone_state *s = &r->clones[r->runs[index].number];

	if (!resources_config_at(r, index)->everywhere || !clone_keeps_failing(&s->instance))
		return NULL;
	return s->errmsg[0] ? s->errmsg : "reason unknown";
}

const char *resources_clone_wait_reason(const struct resources *r, uint16_t index)
{
	const struct resource_config *config = resources_config_at(r, index);
	const struct clone_state *s = &r->clones[r->runs[index].number];

	if (!config->everywhere || !resource_get_driver(&r->ctx, config)->reconcile ||
	    !is_promotable(config) || (s->ready && s->instance.up))
		return NULL;
	return s->wait_reason[0] ? s->wait_reason : "the instance has not started yet";
}

bool resources_clone_is_silent(const struct resources *r, uint16_t index)
{
	return resources_config_at(r, index)->everywhere && r->clones[r->runs[index].number].silent;
}

const char *resources_clone_storage_warning(const struct resources *r, uint16_t index)
{
	const struct clone_state *s = &r->clones[r->runs[index].number];

	return resources_config_at(r, index)->everywhere && s->storage_full ? s->wait_reason : NULL;
}

void clones_restore_state(struct resources *r)
{
	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++) {
		struct clone_state *s = get_clone_state(r, i);

		if (!resources_config_at(r, i)->everywhere)
			continue;
		s->marker =
			run_marker_load_instance(r->marker_dir_fd, resources_config_at(r, i)->name);
		clone_restore_state(&s->instance, s->marker);
	}
}
