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

#define RETRY_US USEC_PER_SEC	       /* doubles, while a running node cannot be fenced fully */
#define TURN_US	 (200 * USEC_PER_MSEC) /* between two nodes that check a newly heard one */

/* Spread, so that nodes that were started together do not ask one device at once. */
static uint64_t spread(struct fencing *fencing, uint64_t us)
{
	fencing->jitter = fencing->jitter * 1664525U + 1013904223U;
	return us - us / 10 + us / 5 * (fencing->jitter >> 16) / 65536;
}

/* ---- the devices ---- */

static size_t count(const struct config *config)
{
	struct fence_outlet outlets[FENCE_LEVEL_DEVICES_MAX];
	size_t n = 0;

	for (uint8_t t = 0; t < config->n_nodes; t++)
		for (uint8_t l = 0; l < config->nodes[t].n_fence_levels; l++)
			n += config_fence_outlets(config, &config->nodes[t].fence[l], outlets);
	return n;
}

static void carry_over(const struct fencing *fencing, struct fence_device *to)
{
	for (size_t i = 0; i < fencing->n_devices; i++) {
		const struct fence_device *from = &fencing->devices[i];
		uint8_t target = to->target, level = to->level;

		if (strcmp(from->target_name, to->target_name) != 0 ||
		    strcmp(from->device, to->device) != 0 || strcmp(from->plug, to->plug) != 0)
			continue;
		*to = *from;
		to->target = target;
		to->level = level;
		return;
	}
}

static void fill(const struct config *config, const struct fencing *fencing,
		 struct fence_device *devices)
{
	size_t n = 0;

	for (uint8_t t = 0; t < config->n_nodes; t++)
		for (uint8_t l = 0; l < config->nodes[t].n_fence_levels; l++) {
			struct fence_outlet outlets[FENCE_LEVEL_DEVICES_MAX];
			uint8_t n_outlets =
				config_fence_outlets(config, &config->nodes[t].fence[l], outlets);

			for (uint8_t i = 0; i < n_outlets; i++) {
				struct fence_device *d = &devices[n++];

				d->target = t;
				d->level = l;
				(void)snprintf(d->target_name, sizeof d->target_name, "%s",
					       config->nodes[t].name);
				(void)snprintf(d->device, sizeof d->device, "%s",
					       outlets[i].device->name);
				(void)snprintf(d->plug, sizeof d->plug, "%.*s",
					       (int)sizeof d->plug - 1, outlets[i].plug);
				carry_over(fencing, d);
				d->verification = fencing->targets[t].levels[l].evidence.device[i];
			}
		}
}

struct fence_device *fence_device_at(const struct fencing *fencing, uint8_t target, uint8_t level,
				     uint8_t i)
{
	struct fence_device *d = fencing->devices;

	while (d->target != target || d->level != level)
		d++;
	return d + i;
}

int fence_check_rebuild(struct fencing *fencing)
{
	const struct host *host = fencing->host;
	size_t n = count(host->config);
	struct fence_device *devices = calloc(n + 1, sizeof *devices);
	ha_time at = ha_time_add(clock_boot(), spread(fencing, FIRST_US));

	fence_verify_rebuild(fencing);
	if (!devices) { /* without the table nothing can be verified, so nothing is trusted */
		memset(fencing->targets, 0, sizeof fencing->targets);
		fencing->n_devices = 0;
		return -ENOMEM;
	}
	fill(host->config, fencing, devices);
	free(fencing->devices);
	fencing->devices = devices;
	fencing->n_devices = n;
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

static bool is_being_checked(const struct fencing *fencing, uint8_t target)
{
	for (const struct fence_job *job = fencing->jobs; job; job = job->next)
		if (job->kind == FENCE_JOB_CHECK && job->target == target)
			return true;
	return false;
}

/* Nodes take turns, because a BMC has few sessions. */
void fence_check_soon(struct fencing *fencing, uint8_t target)
{
	uint8_t self = fencing->host->self;
	ha_time at = ha_time_add(clock_boot(), (self > target ? self - 1U : self) * TURN_US);

	if (target == self || !fencing->targets[target].n_levels || !fencing->peers[target].heard)
		return;
	fencing->targets[target].retry_us = 0;
	if (is_being_checked(fencing, target))
		fencing->targets[target].check_again = true;
	else
		fencing->check_at[target] = ha_time_min(fencing->check_at[target], at);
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

/* The device's steps in this run: error if one is not ok, or if there is none. */
static void judge_device(const struct fence_job *job, struct fence_device *d)
{
	bool seen = false, ok = true;

	d->took_us = 0;
	d->text[0] = '\0';
	for (unsigned int i = 0; i < job->n_steps; i++) {
		const struct fence_step *s = &job->steps[i];

		if (strcmp(s->device, d->device) != 0 || strcmp(s->plug, d->plug) != 0)
			continue;
		seen = true;
		d->took_us += s->took_us;
		if (ok && (s->text[0] || !s->ok))
			(void)snprintf(d->text, sizeof d->text, "%s", s->text);
		ok = ok && s->ok;
	}
	if (!seen)
		(void)snprintf(d->text, sizeof d->text, "%s", job->end.text);
	d->state =
		seen && ok && (job->end.ok || !job->cut) ? FENCE_DEVICE_NORMAL : FENCE_DEVICE_ERROR;
	d->checked_wall_us = job->wall_us;
}

void fence_check_judge(struct fencing *fencing, const struct fence_job *job)
{
	for (size_t i = 0; i < fencing->n_devices; i++)
		if (fencing->devices[i].target == job->target &&
		    fencing->devices[i].level == job->level)
			judge_device(job, &fencing->devices[i]);
}

/* ERROR if any device of the level is; else UNKNOWN if any has not been checked. */
static enum fence_device_state level_state(const struct fencing *fencing, uint8_t target,
					   uint8_t level)
{
	enum fence_device_state state = FENCE_DEVICE_NORMAL;

	for (size_t i = 0; i < fencing->n_devices; i++) {
		const struct fence_device *d = &fencing->devices[i];

		if (d->target == target && d->level == level && state != FENCE_DEVICE_ERROR &&
		    d->state != FENCE_DEVICE_NORMAL)
			state = d->state;
	}
	return state;
}

/* A level counts if it answers and is trusted. One that may still come to that is not an error. */
static enum fence_check check_of(const struct fencing *fencing, uint8_t target)
{
	enum fence_check check = FENCE_CHECK_ERROR;
	struct core_fence_info info;

	core_fence_info(fencing->host->core, target, clock_boot(), &info);
	for (uint8_t l = 0; l < fencing->targets[target].n_levels; l++) {
		enum fence_verification grade = fence_level_grade(fencing, target, l);
		enum fence_device_state state = level_state(fencing, target, l);

		if (state == FENCE_DEVICE_ERROR || fence_is_faulty(grade))
			continue;
		if (!fence_is_trusted(grade))
			check = FENCE_CHECK_UNKNOWN;
		else if (state == FENCE_DEVICE_UNKNOWN) /* after a hot restart the core remembers */
			return info.here.check;
		else
			return l == 0 ? FENCE_CHECK_NORMAL : FENCE_CHECK_DEGRADED;
	}
	return check;
}

static const char *first_problem(const struct fencing *fencing, uint8_t target,
				 char text[EVENT_TEXT_SIZE])
{
	text[0] = '\0';
	for (size_t i = 0; i < fencing->n_devices; i++) {
		const struct fence_device *d = &fencing->devices[i];

		if (d->target != target || d->state != FENCE_DEVICE_ERROR)
			continue;
		(void)snprintf(text, EVENT_TEXT_SIZE, "%.24s%s%.12s: %.50s", d->device,
			       d->plug[0] ? ":" : "", d->plug, d->text);
		break;
	}
	return text;
}

void fence_check_publish(struct fencing *fencing, uint8_t target)
{
	struct core_event event = {.type = CORE_EVENT_FENCE_CHECK, .fence_check.target = target};
	char text[EVENT_TEXT_SIZE];

	if (target == fencing->host->self || !fencing->host->config->nodes[target].n_fence_levels)
		return;
	event.fence_check.check = (uint8_t)check_of(fencing, target);
	event.fence_check.unverified = fence_unverified_levels(fencing, target);
	event.fence_check.text = first_problem(fencing, target, text);
	fencing->host->post(fencing->host, &event);
}

static uint64_t until_next_check_us(struct fencing *fencing, uint8_t node)
{
	uint64_t interval_us = spread(fencing, fencing->host->config->fencing.check_interval_us);
	struct fence_target *target = &fencing->targets[node];

	if (target->check_again) {
		target->check_again = false;
		return 0;
	}
	if (!fencing->peers[node].heard || (!fence_unverified_levels(fencing, node) &&
					    check_of(fencing, node) == FENCE_CHECK_NORMAL)) {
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
