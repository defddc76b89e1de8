/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Periodic checks of the fence devices of all other nodes, one fencing level at a time and never
 * during a fence request. The checks do not change any power state. Their only side effect is to
 * restore this node's own storage access.
 */
#include "agent/daemon/fence/internal.h"

#include "lib/util/clock.h"
#include "lib/util/log.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

/* delay of the first check after start-up or a reload */
#define FIRST_CHECK_US (2 * USEC_PER_SEC)
/* interval between the first checks of two targets */
#define TARGET_STAGGER_US (500 * USEC_PER_MSEC)
/* delay after a check that could not start or was aborted */
#define RESTART_CHECK_US (5 * USEC_PER_SEC)

/*
 * initial retry delay while a running node's devices are failing or unverified; doubles each time
 */
#define RETRY_US USEC_PER_SEC

/* Adds jitter, so that nodes that started together do not query a device at the same time. */
static uint64_t add_jitter(struct fencing *fencing, uint64_t us)
{
	fencing->jitter = fencing->jitter * 1664525U + 1013904223U;
	return us - us / 10 + us / 5 * (fencing->jitter >> 16) / 65536;
}

int fence_check_reschedule_all(struct fencing *fencing)
{
	const struct daemon_context *ctx = fencing->ctx;
	ha_time at = ha_time_add(clock_boottime(), add_jitter(fencing, FIRST_CHECK_US));

	fence_verify_rebuild(fencing);
	if (fence_devices_rebuild(fencing) < 0)
		return -ENOMEM;
	for (uint8_t t = 0; t < NODES_MAX; t++) {
		bool checked = t < ctx->config->n_nodes && t != ctx->self &&
			       ctx->config->nodes[t].n_fence_levels > 0 &&
			       ctx->config->fencing.check_interval_us > 0;

		fencing->check_at[t] = checked ? at : HA_TIME_NEVER;
		if (t == ctx->self && fencing_is_storage_cut_off(fencing))
			fencing->check_at[t] = at;
		if (checked)
			at = ha_time_add(at, TARGET_STAGGER_US);
	}
	return 0;
}

/* ---- running checks ---- */

static void start_device_check(struct fencing *fencing, uint8_t target, uint8_t level, ha_time now)
{
	const bool is_self = target == fencing->ctx->self;
	const struct fence_job job = {.kind = FENCE_JOB_CHECK,
				      .action = is_self ? FENCE_OP_ON : FENCE_OP_CHECK,
				      .target = target,
				      .level = level};
	int r;

	/* Without a lease, this node may just have been fenced, and must not undo that (X14). */
	if (is_self && ha_time_reached(*fencing->lease_until, now)) {
		fencing->check_at[target] = ha_time_add(now, RESTART_CHECK_US);
		return;
	}
	r = fence_job_start(fencing, &job);
	fencing->check_at[target] = r < 0 ? ha_time_add(now, RESTART_CHECK_US) : HA_TIME_NEVER;
	if (r < 0)
		log_warning("cannot check fencing devices: %s", strerror(-r));
}

void fencing_peers_changed(struct fencing *fencing)
{
	fencing->peers_at = clock_boottime();
}

/*
 * Updates the fencing state of a peer that may have become reachable or restarted. The devices of a
 * restarted node are checked at once, because it may have been recabled while it was down.
 */
static void update_peer_state(struct fencing *fencing, uint8_t node, ha_time now)
{
	struct fence_target *target = &fencing->targets[node];
	struct fence_peer *peer = &fencing->peers[node];
	struct core_peer_info info;
	bool was_reachable = peer->reachable, restarted;

	peer->reachable = fence_peer_is_reachable(fencing, node, &info);
	restarted = info.incarnation != peer->incarnation;
	if (peer->reachable)
		fence_verify_check_survival(fencing, node, now);
	if (!peer->reachable || (was_reachable && !restarted))
		return;
	if (restarted) {
		peer->incarnation = info.incarnation;
		peer->first_seen_at = now;
		peer->acknowledged = 0;
	}
	if (restarted || fence_unverified_levels(fencing, node))
		fence_schedule_early_check(fencing, node);
	fence_schedule_report(fencing);
	fencing->on_at[node] = HA_TIME_ZERO;
	target->on_failure[0] = '\0';
	memset(target->first_off, 0, sizeof target->first_off);
}

/* Runs the timers for device verification. Unlike the others, they do not wait for jobs to end. */
static void run_verification_timers(struct fencing *fencing, ha_time now)
{
	if (ha_time_reached(fencing->peers_at, now)) {
		fencing->peers_at = HA_TIME_NEVER;
		for (uint8_t n = 0; n < fencing->ctx->config->n_nodes; n++)
			if (n != fencing->ctx->self && !config_is_keyless(fencing->ctx->config, n))
				update_peer_state(fencing, n, now);
	}
	if (ha_time_reached(fencing->settle_at, now))
		fence_job_complete_finished(fencing, now);
	if (ha_time_reached(fencing->power_test.due, now))
		fence_power_test_advance(fencing, now);
	if (ha_time_reached(fencing->share_at, now))
		fence_share_send_reports(fencing, now);
	if (ha_time_reached(fencing->save_at, now))
		fence_verify_save(fencing);
}

void fencing_run_timers(struct fencing *fencing, ha_time now)
{
	run_verification_timers(fencing, now);
	if (fencing->jobs)
		return; /* the remaining timers run once all jobs have ended */
	for (uint8_t t = 0; t < fencing->ctx->config->n_nodes; t++) {
		if (fencing->probe_at[t].us && ha_time_reached(fencing->probe_at[t], now))
			fence_repeat_power_probe(fencing, t);
		else if (fencing->on_at[t].us && ha_time_reached(fencing->on_at[t], now))
			fence_power_on_target(fencing, t);
		if (fencing->jobs)
			return;
	}
	for (uint8_t t = 0; t < fencing->ctx->config->n_nodes; t++)
		if (ha_time_reached(fencing->check_at[t], now)) {
			start_device_check(fencing, t, 0, now);
			return;
		}
}

ha_time fencing_deadline(const struct fencing *fencing)
{
	ha_time at = ha_time_min(fencing->peers_at, fencing->settle_at);

	at = ha_time_min(ha_time_min(at, fencing->share_at), fencing->save_at);
	at = ha_time_min(at, fencing->power_test.due);
	for (uint8_t t = 0; !fencing->jobs && t < fencing->ctx->config->n_nodes; t++) {
		at = ha_time_min(at, fencing->check_at[t]);
		if (fencing->on_at[t].us)
			at = ha_time_min(at, fencing->on_at[t]);
		if (fencing->probe_at[t].us)
			at = ha_time_min(at, fencing->probe_at[t]);
	}
	return at;
}

void fence_check_abort_all(struct fencing *fencing)
{
	for (struct fence_job *job = fencing->jobs; job; job = job->next)
		if (job->kind == FENCE_JOB_CHECK) {
			job->stale = true;
			proc_job_abort(fencing->ctx->jobs, job->number);
		}
}

/* ---- results ---- */

static uint64_t next_check_delay_us(struct fencing *fencing, uint8_t node)
{
	uint64_t interval_us = add_jitter(fencing, fencing->ctx->config->fencing.check_interval_us);
	struct fence_target *target = &fencing->targets[node];

	if (target->check_again) {
		target->check_again = false;
		return 0;
	}
	if (!fencing->peers[node].reachable ||
	    (!fence_unverified_levels(fencing, node) &&
	     fence_check_result(fencing, node) == FENCE_CHECK_NORMAL)) {
		target->retry_us = 0;
		return interval_us;
	}
	if (target->retry_us < interval_us)
		target->retry_us = target->retry_us ? 2 * target->retry_us : RETRY_US;
	return target->retry_us < interval_us ? target->retry_us : interval_us;
}

void fencing_on_lease_regained(struct fencing *fencing, const ha_time *lease_until)
{
	const struct daemon_context *ctx = fencing->ctx;

	fencing->lease_until = lease_until;
	if (config_storage_fence_levels(ctx->config, ctx->self))
		fencing->check_at[ctx->self] = clock_boottime();
}

bool fencing_is_storage_cut_off(const struct fencing *fencing)
{
	return fencing->storage_cut_off &&
	       config_storage_fence_levels(fencing->ctx->config, fencing->ctx->self);
}

/*
 * Logs the result of restoring this node's storage access. Only the first failure and the next
 * success are logged (X14).
 */
static void log_storage_access_change(struct fencing *fencing, const struct fence_job *job)
{
	struct event event = context_make_event(fencing->ctx, EVENT_FENCE_ON);
	bool changed = fencing->storage_cut_off == job->end.ok;

	fencing->storage_cut_off = !job->end.ok;
	event.node = job->target;
	event.arg[0] = job->end.ok ? FENCE_ON_STORAGE_RESTORED : FENCE_ON_STORAGE_FAILED;
	event.arg[1] = job->level + 1U;
	(void)snprintf(event.text, sizeof event.text, "%.95s", job->end.text);
	if (changed)
		fencing->ctx->log_event(fencing->ctx, &event);
}

void fence_check_on_job_end(struct fencing *fencing, struct fence_job *job)
{
	ha_time now = clock_boottime();
	bool is_self = job->target == fencing->ctx->self;

	if (job->stale) { /* aborted, so there is no result */
		if (job->target < fencing->ctx->config->n_nodes &&
		    fencing->check_at[job->target].us == HA_TIME_NEVER.us &&
		    fencing->ctx->config->nodes[job->target].n_fence_levels > 0)
			fencing->check_at[job->target] = ha_time_add(
				now,
				fencing->targets[job->target].check_again ? 0 : RESTART_CHECK_US);
		return;
	}
	if (is_self && !job->end.ok) {
		log_storage_access_change(fencing, job);
		fencing->check_at[job->target] = ha_time_add(now, RESTART_CHECK_US);
		return;
	}
	if (!is_self)
		fence_devices_update_from_job(fencing, job);
	if (job->level + 1 < fencing->ctx->config->nodes[job->target].n_fence_levels &&
	    !fence_job_any_non_check(fencing)) {
		start_device_check(fencing, job->target, (uint8_t)(job->level + 1), now);
		return;
	}
	if (is_self) {
		log_storage_access_change(fencing, job);
		return;
	}
	fencing->check_at[job->target] =
		ha_time_add(now, next_check_delay_us(fencing, job->target));
	fence_post_check_result(fencing, job->target);
}
