/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Executes fence requests. The core requests one fencing level at a time and chooses the next level
 * itself. For manual requests and self-fencing, this module tries the levels in order. A request
 * from the core preempts a manual request.
 */
#include "agent/daemon/fence/fence.h"

#include "agent/daemon/fence/internal.h"
#include "include/fence_agents.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"
#include "lib/util/errmsg.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

/* delay before powering on a node that was found to be off */
#define POWER_ON_DELAY_US (3 * USEC_PER_SEC)
/* minimum interval between power readings of a node whose heartbeats are repeatedly late */
#define EARLY_PROBE_INTERVAL_US (10 * USEC_PER_SEC)
/* interval between power readings while fencing is delayed */
#define PROBE_INTERVAL_US USEC_PER_SEC
/* delay after a failed power-on; doubles each time */
#define POWER_ON_RETRY_US (5 * USEC_PER_SEC)
#define POWER_ON_ATTEMPTS 6
/* a device is assumed to hold a queued command for at most this multiple of its timeout */
#define DRAIN_TIMEOUTS 3

int fencing_new(struct daemon_context *ctx, struct fencing **ret)
{
	struct fencing *fencing = calloc(1, sizeof *fencing);
	int r;

	if (!fencing)
		return -ENOMEM;
	fencing->ctx = ctx;
	fencing->job_ended = fence_dispatch_job_result;
	fencing->peers_at = fencing->settle_at = fencing->power_test.due = HA_TIME_NEVER;
	fencing->share_at = fencing->save_at = HA_TIME_NEVER;
	fencing->jitter = (uint32_t)getpid() * 2654435761U + ctx->self;
	r = fence_check_reschedule_all(fencing);
	if (r < 0) {
		(void)fencing_free(fencing);
		return r;
	}
	*ret = fencing;
	return 0;
}

struct fencing *fencing_free(struct fencing *fencing)
{
	if (!fencing)
		return NULL;
	while (fencing->jobs)
		fence_job_free(fencing, fencing->jobs);
	fence_history_free(fencing);
	free(fencing->devices);
	free(fencing);
	return NULL;
}

/*
 * Reports the verification state of all fencing levels to the core and the peers again. This is
 * needed because the core trusts no level after it has started or its configuration has changed.
 */
static void republish_verification(struct fencing *fencing)
{
	for (uint8_t n = 0; n < fencing->ctx->config->n_nodes; n++)
		fence_post_check_result(fencing, n);
	for (uint8_t n = 0; n < fencing->ctx->config->n_nodes; n++) {
		fence_share_apply_peer_tests(fencing, n);
		if (fence_unverified_levels(fencing, n))
			fence_schedule_early_check(fencing, n);
	}
	fencing_peers_changed(fencing);
	fence_schedule_report(fencing);
	fencing->save_at = clock_boottime();
}

void fencing_start(struct fencing *fencing, struct hb_udp *lan, struct worker_client *files)
{
	fencing->lan = lan;
	fencing->files = files;
	fence_verify_load(fencing);
	for (uint8_t n = 0; n < NODES_MAX; n++)
		for (uint8_t l = 0; l < fencing->targets[n].n_levels; l++) {
			const struct fence_evidence *evidence =
				&fencing->targets[n].levels[l].evidence;

			for (uint8_t i = 0; i < evidence->n_devices; i++)
				fence_device_at(fencing, n, l, i)->verification =
					evidence->device[i];
		}
	republish_verification(fencing);
}

void fencing_reload(struct fencing *fencing)
{
	int r;

	for (struct fence_job *job = fencing->jobs; job; job = job->next) {
		job->stale = true;
		if (job->kind == FENCE_JOB_CHECK)
			proc_job_abort(fencing->ctx->jobs, job->number);
	}
	memset(fencing->early, 0, sizeof fencing->early);
	r = fence_check_reschedule_all(fencing);
	if (r < 0)
		log_warning("cannot check the fencing devices: %s", strerror(-r));
	republish_verification(fencing);
}

static uint64_t get_target_incarnation(const struct daemon_context *ctx, uint8_t target)
{
	struct core_peer_info info;

	if (target == ctx->self)
		return 0;
	core_get_peer_info(ctx->core, target, clock_boottime(), &info);
	return info.incarnation;
}

/* ---- powering on again (X7b) ---- */

static void schedule_power_on(struct fencing *fencing, uint8_t target, uint8_t level, uint64_t us)
{
	fencing->targets[target].on_level = level;
	fencing->on_at[target] =
		ha_time_max(ha_time_add(clock_boottime(), us), fencing->targets[target].drained_at);
}

void fence_record_power_on_failure(struct fencing *fencing, uint8_t node, uint8_t level,
				   const char *text)
{
	struct fence_target *target = &fencing->targets[node];
	struct core_peer_info info;

	if (fence_peer_is_reachable(fencing, node, &info))
		return;
	(void)snprintf(target->on_failure, sizeof target->on_failure, "%s",
		       *text ? text : "no answer");
	if (target->on_tries + 1 < POWER_ON_ATTEMPTS)
		schedule_power_on(fencing, node, level, POWER_ON_RETRY_US << target->on_tries++);
}

static void handle_power_on_result(struct fencing *fencing, const struct fence_job *job)
{
	if (job->end.ok)
		fencing->targets[job->target].on_failure[0] = '\0';
	else if (!job->stale)
		fence_record_power_on_failure(fencing, job->target, job->level, job->end.text);
}

/*
 * Computes `drained_at`, before which the node must not be powered on again. If power-off was sent
 * more than once, a slow device may still have the last command queued, and would execute it while
 * the node boots. That command is assumed to take as long as the first one did.
 */
static void compute_queue_drain_time(struct fencing *fencing, uint8_t node, uint8_t level,
				     ha_time last_command)
{
	uint64_t max_us =
		DRAIN_TIMEOUTS * config_fence_level_timeout_us(fencing->ctx->config, node, level);
	struct fence_target *target = &fencing->targets[node];
	uint64_t us = ha_time_since(clock_boottime(), target->first_off[level]);

	target->on_tries = 0;
	target->drained_at = HA_TIME_ZERO;
	if (target->first_off[level].us)
		target->drained_at =
			ha_time_add(last_command, (us < max_us ? us : max_us) + POWER_ON_DELAY_US);
	memset(target->first_off, 0, sizeof target->first_off);
}

static void handle_power_off_result(struct fencing *fencing, const struct fence_job *job)
{
	ha_time *first = &fencing->targets[job->target].first_off[job->level];

	fencing->on_at[job->target] = HA_TIME_ZERO;
	if (job->end.ok && !job->stale)
		fence_verify_record_off(fencing, job->target, job->level, job->incarnation);
	if (job->end.ok)
		compute_queue_drain_time(fencing, job->target, job->level, job->started);
	else if (!first->us)
		*first = job->started;
}

/* ---- requests of the core ---- */

void fence_post_result_to_core(struct daemon_context *ctx, uint32_t operation, uint8_t result,
			       const char *text)
{
	ctx->post_event(ctx, &(struct core_event){.type = CORE_EVENT_FENCE_DONE,
						  .fence_done = {.operation = operation,
								 .result = result,
								 .text = text}});
}

static void finish_core_request(struct fencing *fencing, const struct fence_job *job,
				uint8_t result)
{
	if (job->end.ok)
		result = RESOURCE_RESULT_OK;
	else if (result != RESOURCE_RESULT_TIMEOUT)
		result = RESOURCE_RESULT_FAILED;
	fence_post_result_to_core(fencing->ctx, job->core_operation, result, job->end.text);
	if (job->action == FENCE_OP_OFF)
		handle_power_off_result(fencing, job);
	else
		handle_power_on_result(fencing, job);
	fence_history_add(fencing, job);
}

/*
 * An administrator's power-off that only waits for the kernel's silence (X29) is not preempted,
 * because the node would then be powered on again (X12). The request is answered after it.
 */
static bool defer_to_manual_off(struct fencing *fencing, const struct fence_job *request)
{
	struct fence_job *manual = fence_job_find_by_target(fencing, request->target);

	if (!manual || manual->kind != FENCE_JOB_MANUAL || manual->action != FENCE_OP_OFF ||
	    !manual->finished.us || manual->stale)
		return false;
	manual->core_operation = request->core_operation;
	return true;
}

static void start_core_request(struct fencing *fencing, const struct core_action *action)
{
	static const char postponed[] =
		"postponed, because the device may still have a power-off command queued";
	const struct fence_job job = {
		.kind = FENCE_JOB_CORE,
		.core_operation = action->fence.operation,
		.action = action->fence.command == FENCE_COMMAND_ON ? FENCE_OP_ON : FENCE_OP_OFF,
		.target = action->fence.target,
		.level = action->fence.level,
		.incarnation = get_target_incarnation(fencing->ctx, action->fence.target),
	};
	char text[FENCE_TEXT];
	int r;

	if (job.action == FENCE_OP_ON &&
	    ha_time_before(clock_boottime(), fencing->targets[job.target].drained_at)) {
		schedule_power_on(fencing, job.target, job.level, 0);
		(void)snprintf(fencing->targets[job.target].on_failure, FENCE_TEXT, "%s",
			       postponed);
		fence_post_result_to_core(fencing->ctx, job.core_operation, RESOURCE_RESULT_FAILED,
					  postponed);
		return;
	}
	if (job.action == FENCE_OP_OFF && defer_to_manual_off(fencing, &job))
		return;
	fence_check_abort_all(fencing);
	fencing->on_at[job.target] = HA_TIME_ZERO;
	for (struct fence_job *other = fencing->jobs; other; other = other->next)
		if ((other->kind == FENCE_JOB_MANUAL || other->kind == FENCE_JOB_POWER_PROBE) &&
		    other->target == job.target) {
			other->stale = true;
			proc_job_abort(fencing->ctx->jobs, other->number);
		}
	r = fence_job_start(fencing, &job);
	if (r >= 0)
		return;
	(void)snprintf(text, sizeof text, "cannot start a process: %s", strerror(-r));
	fence_post_result_to_core(fencing->ctx, action->fence.operation, RESOURCE_RESULT_FAILED,
				  text);
}

void fencing_execute_action(struct fencing *fencing, const struct core_action *action)
{
	if (fence_power_test_defer_action(fencing, action))
		return;
	if (action->type == CORE_ACTION_FENCE) {
		if (action->fence.command == FENCE_COMMAND_ON_IF_OFF)
			fencing_on_fence_delayed(fencing, action->fence.target);
		else
			start_core_request(fencing, action);
		return;
	}
	for (struct fence_job *job = fencing->jobs; job; job = job->next)
		if (job->kind == FENCE_JOB_CORE && job->core_operation == action->fence.operation)
			proc_job_abort(fencing->ctx->jobs, job->number);
}

/* ---- manual requests ---- */

static void log_manual_request(struct daemon_context *ctx, const struct fence_job *job,
			       enum fence_command_phase phase, const struct fence_end *end)
{
	struct event event = context_make_event(ctx, EVENT_FENCE_COMMAND);

	if (job->action > FENCE_OP_TEST || (job->action == FENCE_OP_TEST && phase == COMMAND_BEGUN))
		return;
	event.node = job->target;
	event.arg[0] = job->action;
	event.arg[1] = phase;
	event.arg[2] = end ? end->took_us : 0;
	if (end)
		(void)snprintf(event.text, sizeof event.text, "%.95s", end->text);
	else
		(void)snprintf(event.text, sizeof event.text, "by %s", job->request.requester);
	ctx->log_event(ctx, &event);
}

static bool action_queries_all_levels(enum fence_op action)
{
	return action == FENCE_OP_TEST || action == FENCE_OP_STATUS;
}

/*
 * Combines the power readings of two fencing levels. The result is "off" only if neither reads "on"
 * and at least one reads "off".
 */
static uint8_t combine_power_readings(uint8_t a, uint8_t b)
{
	if (a == FENCE_READ_ON || b == FENCE_READ_ON)
		return FENCE_READ_ON;
	return a == FENCE_READ_OFF || b == FENCE_READ_OFF ? FENCE_READ_OFF : FENCE_READ_UNKNOWN;
}

/*
 * Returns whether a manual request may use this fencing level to cut the target's power. A level
 * that is known to be faulty is never used, and an unverified one only if no level is trusted
 * (X16).
 */
static bool may_use_level_for_off(const struct fencing *fencing, uint8_t target, uint8_t level)
{
	enum fence_verification grade = fence_level_verification(fencing, target, level);
	unsigned int all = (1U << fencing->ctx->config->nodes[target].n_fence_levels) - 1;

	return fence_verification_is_trusted(grade) ||
	       (grade == FENCE_UNVERIFIED && fence_unverified_levels(fencing, target) == all);
}

/*
 * Returns the first fencing level, starting at `level`, that the request may use. Returns the
 * number of levels if there is none.
 */
static uint8_t first_usable_level(const struct fencing *fencing, const struct fence_job *job,
				  uint8_t level)
{
	bool cuts = job->kind == FENCE_JOB_MANUAL && job->action != FENCE_OP_ON &&
		    !action_queries_all_levels(job->action);

	while (cuts && level < fencing->ctx->config->nodes[job->target].n_fence_levels &&
	       !may_use_level_for_off(fencing, job->target, level))
		level++;
	return level;
}

/*
 * Starts a job for the next fencing level if the request needs one. Returns false if the request
 * ends with the current level.
 */
static bool start_next_level(struct fencing *fencing, struct fence_job *job)
{
	struct fence_job next = {
		.kind = job->kind,
		.action = job->action,
		.target = job->target,
		.level = first_usable_level(fencing, job, (uint8_t)(job->level + 1)),
		.request = job->request,
		.began = job->began,
		.incarnation = job->incarnation,
		.all_ok = job->all_ok,
		.power = job->power,
	};

	if (job->stale || (job->end.ok && !action_queries_all_levels(job->action)) ||
	    next.level >= fencing->ctx->config->nodes[job->target].n_fence_levels)
		return false;
	memcpy(next.failure, job->failure, sizeof next.failure);
	return fence_job_start(fencing, &next) >= 0;
}

static void finish_manual_request(struct fencing *fencing, struct fence_job *job)
{
	struct fence_end *end = &job->end;

	if (action_queries_all_levels(job->action)) {
		end->ok = job->all_ok;
		end->power = job->power;
		if (job->failure[0])
			memcpy(end->text, job->failure, sizeof end->text);
	}
	end->took_us = ha_time_since(clock_boottime(), job->began);
	if (job->kind == FENCE_JOB_MANUAL)
		log_manual_request(fencing->ctx, job,
				   !end->ok			 ? COMMAND_FAILED
				   : job->action == FENCE_OP_OFF ? COMMAND_CONFIRMED
								 : COMMAND_DONE,
				   end);
	if (job->request.end)
		job->request.end(end, job->request.userdata);
}

/*
 * Tells the core that the target's first fencing level reported it as off at some time after
 * `since`.
 */
static void post_node_fenced(struct daemon_context *ctx, uint8_t target, uint64_t incarnation,
			     ha_time since)
{
	const struct core_event event = {.type = CORE_EVENT_FENCED,
					 .fenced = {target, incarnation, since}};

	ctx->post_event(ctx, &event);
}

/*
 * Reports a successful manual power-off to the core. The node is not powered on again after a
 * manual request (X12). If the fencing level is not trusted, its result does not confirm that the
 * node is off, and the request fails.
 */
static void confirm_manual_power_off(struct fencing *fencing, struct fence_job *job)
{
	const struct core_event event = {
		.type = CORE_EVENT_FENCED,
		.fenced = {job->target, job->incarnation, job->began, true, job->level}};

	fencing->on_at[job->target] = HA_TIME_ZERO;
	if (!job->stale && fence_verification_is_trusted(
				   fence_level_verification(fencing, job->target, job->level))) {
		fencing->ctx->post_event(fencing->ctx, &event);
		fence_verify_record_off(fencing, job->target, job->level, job->incarnation);
		return;
	}
	job->end.ok = false;
	job->end.power = FENCE_READ_UNKNOWN;
	(void)snprintf(job->end.text, sizeof job->end.text,
		       "the fencing devices report power off, but they are not verified. Check the "
		       "machine, then run: holdfast fence confirm %s",
		       config_node_name(fencing->ctx->config, job->target));
}

static void handle_manual_level_result(struct fencing *fencing, struct fence_job *job)
{
	if (job->kind == FENCE_JOB_MANUAL && job->action == FENCE_OP_OFF && job->end.ok)
		confirm_manual_power_off(fencing, job);
	if (job->core_operation)
		fence_post_result_to_core(fencing->ctx, job->core_operation, RESOURCE_RESULT_FAILED,
					  "an administrator's power-off came first");
	if (job->action == FENCE_OP_ON && job->end.ok)
		handle_power_on_result(fencing, job);
	/* update the device status, so that it agrees with the test's result */
	if (job->action == FENCE_OP_TEST && !job->stale) {
		fence_devices_update_from_job(fencing, job);
		fence_schedule_early_check(fencing, job->target);
	}
	if (job->all_ok && !job->end.ok)
		memcpy(job->failure, job->end.text, sizeof job->failure);
	job->all_ok = job->all_ok && job->end.ok;
	job->power = combine_power_readings(job->power, job->end.power);
	if (!action_queries_all_levels(job->action))
		fence_history_add(fencing, job);
	if (!start_next_level(fencing, job))
		finish_manual_request(fencing, job);
}

#define fail_with(why, error, ...) set_errmsg(why, FENCE_ERRMSG_SIZE, -(error), __VA_ARGS__)

static int start_first_level(struct fencing *fencing, struct fence_job *job,
			     char errmsg[FENCE_ERRMSG_SIZE])
{
	ha_time now = clock_boottime();
	int r;

	job->began = now;
	job->all_ok = true;
	job->incarnation = get_target_incarnation(fencing->ctx, job->target);
	fence_check_abort_all(fencing);
	r = fence_job_start(fencing, job);
	return r < 0 ? fail_with(errmsg, -r, "cannot start a process: %s", strerror(-r)) : 0;
}

int fencing_start_manual_request(struct fencing *fencing,
				 const struct fence_manual_request *request,
				 char errmsg[FENCE_ERRMSG_SIZE])
{
	const char *name = config_node_name(fencing->ctx->config, request->target);
	struct fence_job job = {.kind = FENCE_JOB_MANUAL,
				.action = request->action,
				.target = request->target,
				.request = *request};
	int r;

	if (!name || request->action >= FENCE_OP_DIAG)
		return fail_with(errmsg, EINVAL, "unknown node or fencing action");
	if (request->target == fencing->ctx->self &&
	    (!action_queries_all_levels(request->action) || request->power_test))
		return fail_with(
			errmsg, EINVAL,
			"%s is this node. Run the command on another node, or use 'holdfast "
			"node shutdown' or 'reboot'",
			name);
	if (fencing->ctx->config->nodes[request->target].n_fence_levels == 0)
		return fail_with(errmsg, ENODEV, "no fencing device is configured for %s", name);
	if (fence_job_find_by_target(fencing, request->target) ||
	    fence_power_test_is_cutting(fencing, request->target))
		return fail_with(errmsg, EBUSY, "%s is already being fenced or checked", name);
	if (request->power_test)
		return fence_power_test_begin(fencing, request, errmsg);
	job.level = first_usable_level(fencing, &job, 0);
	if (job.level == fencing->ctx->config->nodes[request->target].n_fence_levels)
		return fail_with(
			errmsg, ENODEV,
			"the fencing devices of %s are not trusted, because they could switch off "
			"another machine. Check: holdfast fence status %s",
			name, name);
	r = start_first_level(fencing, &job, errmsg);
	if (r >= 0)
		log_manual_request(fencing->ctx, &job, COMMAND_BEGUN, NULL);
	return r;
}

static bool clear_request_callbacks(struct fence_manual_request *request, const void *userdata)
{
	if (request->userdata != userdata)
		return false;
	request->step = NULL;
	request->end = NULL;
	request->userdata = NULL;
	return true;
}

bool fencing_detach_client(struct fencing *fencing, const void *userdata)
{
	bool found = clear_request_callbacks(&fencing->power_test.request, userdata);

	for (struct fence_job *job = fencing->jobs; job; job = job->next)
		if (job->kind != FENCE_JOB_SELF && clear_request_callbacks(&job->request, userdata))
			found = true;
	return found;
}

int fencing_fence_local_node(struct fencing *fencing, enum fence_op action,
			     void (*done)(const struct fence_end *end, void *userdata),
			     void *userdata)
{
	const struct daemon_context *ctx = fencing->ctx;
	struct fence_job job = {.kind = FENCE_JOB_SELF,
				.action = action,
				.target = ctx->self,
				.request = {.end = done, .userdata = userdata}};
	char errmsg[FENCE_ERRMSG_SIZE];

	if (ctx->config->nodes[ctx->self].n_fence_levels == 0)
		return -ENODEV;
	return start_first_level(fencing, &job, errmsg);
}

/* ---- power probes during a fence delay (X10a) ---- */

static void start_probe_or_power_on_job(struct fencing *fencing, uint8_t target,
					enum fence_op action, bool early)
{
	const struct fence_job job = {
		.kind = FENCE_JOB_POWER_PROBE,
		.action = action,
		.target = target,
		.level = action == FENCE_OP_ON ? fencing->targets[target].on_level : 0,
		.early = early,
		.began = clock_boottime(),
		.incarnation = get_target_incarnation(fencing->ctx, target)};
	int r;

	fence_check_abort_all(fencing);
	r = fence_job_start(fencing, &job);
	if (r < 0)
		log_warning("cannot start a process: %s", strerror(-r));
}

/* Returns whether a device of the level may read "off" for a machine that can resume (X26). */
static bool has_ambiguous_device(const struct config *config,
				 const struct fence_level_config *level)
{
	for (uint8_t i = 0; i < level->n_devices; i++)
		if (fence_agent_off_means(&config->fencing.devices[level->devices[i].device],
					  FENCE_OFF_AMBIGUOUS))
			return true;
	return false;
}

static bool can_probe_power(const struct fencing *fencing, uint8_t target)
{
	const struct config *config = fencing->ctx->config;

	return config->nodes[target].n_fence_levels &&
	       !(config_storage_fence_levels(config, target) & 1) &&
	       !has_ambiguous_device(config, &config->nodes[target].fence[0]) &&
	       fence_verification_is_trusted(fence_level_verification(fencing, target, 0)) &&
	       !fence_power_test_is_cutting(fencing, target);
}

/*
 * Reports to the core that the target was found to be off already. The target is powered on again
 * as after fencing (X7b), but with a delay, because the failover needs this node's CPUs now.
 */
static void confirm_target_found_off(struct fencing *fencing, uint8_t target, uint64_t incarnation,
				     ha_time since)
{
	post_node_fenced(fencing->ctx, target, incarnation, since);
	fence_verify_record_off(fencing, target, 0, incarnation);
	if (fencing->ctx->config->fencing.off)
		return;
	if (!fencing->targets[target].on_failure[0])
		fencing->targets[target].on_tries = 0;
	schedule_power_on(fencing, target, 0, POWER_ON_DELAY_US);
}

void fencing_on_peer_late(struct fencing *fencing, uint8_t target)
{
	struct fence_early *early = &fencing->early[target];
	ha_time now = clock_boottime();

	if (!config_fencing_breaks_tie(fencing->ctx->config) || !can_probe_power(fencing, target) ||
	    fence_job_find_by_target(fencing, target) ||
	    (early->began.us && ha_time_since(now, early->began) < EARLY_PROBE_INTERVAL_US))
		return;
	*early = (struct fence_early){.began = now};
	start_probe_or_power_on_job(fencing, target, FENCE_OP_STATUS, true);
}

/*
 * Returns whether a power reading that was taken before fencing was requested shows that the target
 * is off. The reading counts only if it began after the target's last heartbeat, and after the last
 * probe that its kernel has answered (X29).
 */
static bool early_probe_found_off(const struct fencing *fencing, uint8_t target)
{
	const struct fence_early *early = &fencing->early[target];
	ha_time now = clock_boottime();
	struct core_peer_info info;

	core_get_peer_info(fencing->ctx->core, target, now, &info);
	return early->off && info.incarnation == early->incarnation &&
	       ha_time_since(now, early->began) <= info.silence_us &&
	       ha_time_before(info.kernel_alive_at, early->began);
}

void fencing_on_fence_delayed(struct fencing *fencing, uint8_t target)
{
	struct fence_job *job = fence_job_find_by_target(fencing, target);
	struct fence_early *early = &fencing->early[target];

	if (!can_probe_power(fencing, target))
		return;
	if (job) {
		job->early = false; /* a probe is already running; act on its result when it ends */
	} else if (early_probe_found_off(fencing, target)) {
		/* use the reading only once, because the node may be on again later */
		early->off = false;
		confirm_target_found_off(fencing, target, early->incarnation, early->began);
	} else {
		start_probe_or_power_on_job(fencing, target, FENCE_OP_STATUS, false);
	}
}

static void log_power_on_event(struct fencing *fencing, uint8_t target, uint8_t level, int phase,
			       const char *text)
{
	struct event event = context_make_event(fencing->ctx, EVENT_FENCE_ON);

	event.node = target;
	event.arg[0] = (uint64_t)phase;
	event.arg[1] = level + 1U;
	(void)snprintf(event.text, sizeof event.text, "%.95s", text);
	fencing->ctx->log_event(fencing->ctx, &event);
}

/*
 * Returns whether the target may be powered on now. Powering on is not allowed in maintenance mode,
 * after an administrator has confirmed that it is off, or while it is being fenced again.
 */
static bool may_power_on(const struct fencing *fencing, uint8_t target, uint8_t level)
{
	const struct daemon_context *ctx = fencing->ctx;
	struct core_cluster_info cluster;
	struct core_fence_info info;

	core_get_cluster_info(ctx->core, clock_boottime(), &cluster);
	core_get_fence_info(ctx->core, target, clock_boottime(), &info);
	return level < ctx->config->nodes[target].n_fence_levels &&
	       !(config_storage_fence_levels(ctx->config, target) & 1U << level) &&
	       cluster.desired.mode != CLUSTER_SUSPENDED && !info.confirmed_by_admin &&
	       info.state != FENCE_RUNNING;
}

void fence_power_on_target(struct fencing *fencing, uint8_t target)
{
	uint8_t level = fencing->targets[target].on_level;

	fencing->on_at[target] = HA_TIME_ZERO;
	if (!may_power_on(fencing, target, level))
		return;
	log_power_on_event(fencing, target, level, FENCE_ON_STARTED, "");
	start_probe_or_power_on_job(fencing, target, FENCE_OP_ON, false);
}

static bool is_fencing_delayed(const struct fencing *fencing, uint8_t target)
{
	struct core_fence_info info;

	core_get_fence_info(fencing->ctx->core, target, clock_boottime(), &info);
	return info.state == FENCE_DELAYED;
}

void fence_repeat_power_probe(struct fencing *fencing, uint8_t target)
{
	fencing->probe_at[target] = HA_TIME_ZERO;
	if (can_probe_power(fencing, target) && is_fencing_delayed(fencing, target))
		start_probe_or_power_on_job(fencing, target, FENCE_OP_STATUS, false);
}

static void handle_probe_job_result(struct fencing *fencing, const struct fence_job *job)
{
	bool off = job->end.ok && job->end.power == FENCE_READ_OFF;

	if (job->stale)
		return;
	if (job->action == FENCE_OP_ON)
		handle_power_on_result(fencing, job);
	if (job->action != FENCE_OP_STATUS)
		log_power_on_event(fencing, job->target, job->level,
				   job->end.ok ? FENCE_ON_SUCCEEDED : FENCE_ON_FAILED,
				   job->end.text);
	else if (off && job->early)
		fencing->early[job->target] =
			(struct fence_early){job->began, job->incarnation, true};
	else if (off)
		confirm_target_found_off(fencing, job->target, job->incarnation, job->began);
	/*
	 * read the power again later, because the target may have lost power just after this
	 * reading
	 */
	else if (is_fencing_delayed(fencing, job->target))
		fencing->probe_at[job->target] = ha_time_add(clock_boottime(), PROBE_INTERVAL_US);
}

/* ---- job results ---- */

void fence_dispatch_job_result(struct fencing *fencing, struct fence_job *job, uint8_t result)
{
	switch (job->kind) {
	case FENCE_JOB_CORE:
		finish_core_request(fencing, job, result);
		break;
	case FENCE_JOB_CHECK:
		fence_check_on_job_end(fencing, job);
		break;
	case FENCE_JOB_POWER_PROBE:
		handle_probe_job_result(fencing, job);
		break;
	case FENCE_JOB_POWER_TEST:
		fence_power_test_job_ended(fencing, job);
		break;
	case FENCE_JOB_MANUAL:
	case FENCE_JOB_SELF:
	default:
		handle_manual_level_result(fencing, job);
		break;
	}
}
