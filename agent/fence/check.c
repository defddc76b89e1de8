/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Periodic checks of the devices of all other nodes: one level at a time, and none while an order
 * is carried out. Nothing is switched, but for this node's own way to its storage. */
#include "agent/fence/internal.h"

#include "util/clock.h"
#include "util/log.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define FIRST_US (2 * USEC_PER_SEC)    /* after the start, or another configuration */
#define APART_US (500 * USEC_PER_MSEC) /* first ones of two targets */
#define AGAIN_US (5 * USEC_PER_SEC)    /* after one that could not begin, or was ended */

#define RETRY_US USEC_PER_SEC /* doubles, while a running node cannot be fenced fully */

/* Spread, so that nodes that were started together do not ask one device at once. */
static uint64_t spread(struct fencing *fencing, uint64_t us)
{
	fencing->jitter = fencing->jitter * 1664525U + 1013904223U;
	return us - us / 10 + us / 5 * (fencing->jitter >> 16) / 65536;
}

int fence_check_rebuild(struct fencing *fencing)
{
	const struct host *host = fencing->host;
	ha_time at = ha_time_add(clock_boot(), spread(fencing, FIRST_US));

	fence_verify_rebuild(fencing);
	if (fence_devices_rebuild(fencing) < 0)
		return -ENOMEM;
	for (uint8_t t = 0; t < NODES_MAX; t++) {
		bool checked = t < host->config->n_nodes && t != host->self &&
			       host->config->nodes[t].n_fence_levels > 0 &&
			       host->config->fencing.check_interval_us > 0;

		fencing->check_at[t] = checked ? at : HA_TIME_NEVER;
		if (checked)
			at = ha_time_add(at, APART_US);
	}
	return 0;
}

/* ---- running ---- */

static void start(struct fencing *fencing, uint8_t target, uint8_t level, ha_time now)
{
	const bool own = target == fencing->host->self;
	const struct fence_job job = {.kind = FENCE_JOB_CHECK,
				      .verb = own ? FENCE_VERB_ON : FENCE_VERB_CHECK,
				      .target = target,
				      .level = level};
	int r = fence_job_start(fencing, &job);

	fencing->check_at[target] = r < 0 ? ha_time_add(now, AGAIN_US) : HA_TIME_NEVER;
	if (r < 0)
		log_warning("cannot check fencing devices: %s", strerror(-r));
}

void fencing_peers_changed(struct fencing *fencing)
{
	fencing->peers_at = clock_boot();
}

/* A node that has restarted is checked at once: it may have been recabled while it was down. */
static void look_at_peer(struct fencing *fencing, uint8_t node, ha_time now)
{
	struct fence_target *target = &fencing->targets[node];
	struct fence_peer *peer = &fencing->peers[node];
	struct core_peer_info info;
	bool was_heard = peer->heard, restarted;

	peer->heard = fence_peer_is_heard(fencing, node, &info);
	restarted = info.incarnation != peer->incarnation;
	if (peer->heard)
		fence_verify_survival(fencing, node, now);
	if (!peer->heard || (was_heard && !restarted))
		return;
	if (restarted) {
		peer->incarnation = info.incarnation;
		peer->heard_at = now;
		peer->acknowledged = 0;
	}
	if (restarted || fence_unverified_levels(fencing, node))
		fence_check_soon(fencing, node);
	fence_share_changed(fencing);
	fencing->on_at[node] = HA_TIME_ZERO;
	target->on_failure[0] = '\0';
	memset(target->first_off, 0, sizeof target->first_off);
}

/* What goes on also while a process runs. */
static void dispatch_verification(struct fencing *fencing, ha_time now)
{
	if (ha_time_reached(fencing->peers_at, now)) {
		fencing->peers_at = HA_TIME_NEVER;
		for (uint8_t n = 0; n < fencing->host->config->n_nodes; n++)
			if (n != fencing->host->self)
				look_at_peer(fencing, n, now);
	}
	if (ha_time_reached(fencing->settle_at, now))
		fence_job_settle(fencing, now);
	if (ha_time_reached(fencing->power_test.due, now))
		fence_power_test_dispatch(fencing, now);
	if (ha_time_reached(fencing->share_at, now))
		fence_share_send(fencing, now);
	if (ha_time_reached(fencing->save_at, now))
		fence_verify_save(fencing);
}

void fencing_dispatch(struct fencing *fencing, ha_time now)
{
	dispatch_verification(fencing, now);
	if (fencing->jobs)
		return; /* its end is followed by another look */
	for (uint8_t t = 0; t < fencing->host->config->n_nodes; t++) {
		if (fencing->look_at[t].us && ha_time_reached(fencing->look_at[t], now))
			fence_look_again(fencing, t);
		else if (fencing->on_at[t].us && ha_time_reached(fencing->on_at[t], now))
			fence_switch_on(fencing, t);
		if (fencing->jobs)
			return;
	}
	for (uint8_t t = 0; t < fencing->host->config->n_nodes; t++)
		if (ha_time_reached(fencing->check_at[t], now)) {
			start(fencing, t, 0, now);
			return;
		}
}

ha_time fencing_deadline(const struct fencing *fencing)
{
	ha_time at = ha_time_min(fencing->peers_at, fencing->settle_at);

	at = ha_time_min(ha_time_min(at, fencing->share_at), fencing->save_at);
	at = ha_time_min(at, fencing->power_test.due);
	for (uint8_t t = 0; !fencing->jobs && t < fencing->host->config->n_nodes; t++) {
		at = ha_time_min(at, fencing->check_at[t]);
		if (fencing->on_at[t].us)
			at = ha_time_min(at, fencing->on_at[t]);
		if (fencing->look_at[t].us)
			at = ha_time_min(at, fencing->look_at[t]);
	}
	return at;
}

void fence_check_stop(struct fencing *fencing)
{
	for (struct fence_job *job = fencing->jobs; job; job = job->next)
		if (job->kind == FENCE_JOB_CHECK) {
			job->stale = true;
			proc_job_end(fencing->host->jobs, job->number);
		}
}

/* ---- results ---- */

static uint64_t until_next_check_us(struct fencing *fencing, uint8_t node)
{
	uint64_t interval_us = spread(fencing, fencing->host->config->fencing.check_interval_us);
	struct fence_target *target = &fencing->targets[node];

	if (target->check_again) {
		target->check_again = false;
		return 0;
	}
	if (!fencing->peers[node].heard ||
	    (!fence_unverified_levels(fencing, node) &&
	     fence_check_result(fencing, node) == FENCE_CHECK_NORMAL)) {
		target->retry_us = 0;
		return interval_us;
	}
	if (target->retry_us < interval_us)
		target->retry_us = target->retry_us ? 2 * target->retry_us : RETRY_US;
	return target->retry_us < interval_us ? target->retry_us : interval_us;
}

void fencing_returned(struct fencing *fencing)
{
	const struct host *host = fencing->host;

	if (config_storage_levels(host->config, host->self))
		fencing->check_at[host->self] = clock_boot();
}

/* Rule X14: only the first failure is said, and its end. */
static void tell_storage(struct fencing *fencing, const struct fence_job *job)
{
	struct event event = host_event(fencing->host, EVENT_FENCE_ON);
	bool news = fencing->cut_off == job->end.ok;

	fencing->cut_off = !job->end.ok;
	event.node = job->target;
	event.arg[0] = job->end.ok ? STORAGE_BACK : STORAGE_NOT_BACK;
	event.arg[1] = job->level + 1U;
	(void)snprintf(event.text, sizeof event.text, "%.95s", job->end.text);
	if (news)
		fencing->host->record(fencing->host, &event);
}

void fence_check_ended(struct fencing *fencing, struct fence_job *job)
{
	ha_time now = clock_boot();
	bool own = job->target == fencing->host->self;

	if (job->stale) { /* it was ended for something else: no result */
		if (job->target < fencing->host->config->n_nodes &&
		    fencing->check_at[job->target].us == HA_TIME_NEVER.us &&
		    fencing->host->config->nodes[job->target].n_fence_levels > 0)
			fencing->check_at[job->target] = ha_time_add(
				now, fencing->targets[job->target].check_again ? 0 : AGAIN_US);
		return;
	}
	if (own && !job->end.ok) {
		tell_storage(fencing, job);
		fencing->check_at[job->target] = ha_time_add(now, AGAIN_US);
		return;
	}
	if (!own)
		fence_check_judge(fencing, job);
	if (job->level + 1 < fencing->host->config->nodes[job->target].n_fence_levels &&
	    !fence_job_find_order(fencing)) {
		start(fencing, job->target, (uint8_t)(job->level + 1), now);
		return;
	}
	if (own) {
		tell_storage(fencing, job);
		return;
	}
	fencing->check_at[job->target] =
		ha_time_add(now, until_next_check_us(fencing, job->target));
	fence_check_publish(fencing, job->target);
}
