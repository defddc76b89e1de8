/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The table of fence devices, with the result of the last check of each device. The checks
 * themselves are started in agent/daemon/fence/device_check.c.
 */
#include "agent/daemon/fence/internal.h"

#include "lib/util/clock.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

/* delay between one node's device check and the next node's, after a target has become reachable */
#define NODE_STAGGER_US (200 * USEC_PER_MSEC)

/* ---- the table ---- */

static size_t count_fence_devices(const struct config *config)
{
	struct fence_outlet outlets[FENCE_LEVEL_DEVICES_MAX];
	size_t n = 0;

	for (uint8_t t = 0; t < config->n_nodes; t++)
		for (uint8_t l = 0; l < config->nodes[t].n_fence_levels; l++)
			n += config_list_fence_outlets(config, &config->nodes[t].fence[l], outlets);
	return n;
}

static void copy_previous_device_state(const struct fencing *fencing, struct fence_device *to)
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

static void fill_device_table(const struct config *config, const struct fencing *fencing,
			      struct fence_device *devices)
{
	size_t n = 0;

	for (uint8_t t = 0; t < config->n_nodes; t++)
		for (uint8_t l = 0; l < config->nodes[t].n_fence_levels; l++) {
			struct fence_outlet outlets[FENCE_LEVEL_DEVICES_MAX];
			uint8_t n_outlets = config_list_fence_outlets(
				config, &config->nodes[t].fence[l], outlets);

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
				copy_previous_device_state(fencing, d);
				d->verification = fencing->targets[t].levels[l].evidence.device[i];
			}
		}
}

int fence_devices_rebuild(struct fencing *fencing)
{
	const struct config *config = fencing->ctx->config;
	size_t n = count_fence_devices(config);
	struct fence_device *devices = calloc(n + 1, sizeof *devices);

	/* Without the device table, no fencing level can be verified, so none is trusted. */
	if (!devices) {
		memset(fencing->targets, 0, sizeof fencing->targets);
		fencing->n_devices = 0;
		return -ENOMEM;
	}
	fill_device_table(config, fencing, devices);
	free(fencing->devices);
	fencing->devices = devices;
	fencing->n_devices = n;
	return 0;
}

struct fence_device *fence_device_at(const struct fencing *fencing, uint8_t target, uint8_t level,
				     uint8_t i)
{
	struct fence_device *d = fencing->devices;

	while (d->target != target || d->level != level)
		d++;
	return d + i;
}

/* ---- results ---- */

enum fence_verification fence_level_verification(const struct fencing *fencing, uint8_t target,
						 uint8_t level)
{
	return fence_evidence_grade(&fencing->targets[target].levels[level].evidence);
}

uint8_t fence_unverified_levels(const struct fencing *fencing, uint8_t target)
{
	unsigned int mask = 0;

	for (uint8_t l = 0; l < fencing->ctx->config->nodes[target].n_fence_levels; l++)
		if (!fence_verification_is_trusted(fence_level_verification(fencing, target, l)))
			mask |= 1U << l;
	return (uint8_t)mask;
}

/*
 * Sets the state of device `d` from the steps of `job`. The device is in error if one of its steps
 * failed, or if the job has no step for it.
 */
static void evaluate_device_steps(const struct fence_job *job, struct fence_device *d)
{
	const char *missing = NULL;
	bool seen = false, ok = true;

	d->took_us = 0;
	d->text[0] = '\0';
	for (unsigned int i = 0; i < job->n_steps; i++) {
		const struct fence_step *s = &job->steps[i];

		if (strcmp(s->device, d->device) != 0 || strcmp(s->plug, d->plug) != 0)
			continue;
		seen = true;
		d->took_us += s->took_us;
		if (strcmp(s->step, "commands") == 0)
			missing = s->text;
		else if (ok && (s->text[0] || !s->ok))
			(void)snprintf(d->text, sizeof d->text, "%s", s->text);
		ok = ok && s->ok;
	}
	if (ok && missing)
		(void)snprintf(d->text + strlen(d->text), sizeof d->text - strlen(d->text), "; %s",
			       missing);
	if (!seen)
		(void)snprintf(d->text, sizeof d->text, "%s", job->end.text);
	d->state = seen && ok && (job->end.ok || !job->aborted) ? FENCE_DEVICE_NORMAL
								: FENCE_DEVICE_ERROR;
	d->checked_wall_us = job->wall_us;
}

void fence_devices_update_from_job(struct fencing *fencing, const struct fence_job *job)
{
	for (size_t i = 0; i < fencing->n_devices; i++)
		if (fencing->devices[i].target == job->target &&
		    fencing->devices[i].level == job->level)
			evaluate_device_steps(job, &fencing->devices[i]);
}

/*
 * Returns the combined state of the devices of a fencing level: FENCE_DEVICE_ERROR if any device is
 * in error, otherwise FENCE_DEVICE_UNKNOWN if any has not been checked, otherwise
 * FENCE_DEVICE_NORMAL.
 */
static enum fence_device_state level_device_state(const struct fencing *fencing, uint8_t target,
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

/*
 * Returns NORMAL if the first fencing level of `target` is usable, and DEGRADED if only a later one
 * is. A level is usable if its devices respond and have been verified. Without a usable level, the
 * result is UNKNOWN while a level awaits verification, and ERROR otherwise.
 */
enum fence_check fence_check_result(const struct fencing *fencing, uint8_t target)
{
	enum fence_check check = FENCE_CHECK_ERROR;
	struct core_fence_info info;

	core_get_fence_info(fencing->ctx->core, target, clock_boottime(), &info);
	for (uint8_t l = 0; l < fencing->targets[target].n_levels; l++) {
		enum fence_verification grade = fence_level_verification(fencing, target, l);
		enum fence_device_state state = level_device_state(fencing, target, l);

		if (state == FENCE_DEVICE_ERROR || fence_verification_is_faulty(grade))
			continue;
		if (!fence_verification_is_trusted(grade))
			check = FENCE_CHECK_UNKNOWN;
		/*
		 * The devices have not been checked yet. After a hot restart, the core still has
		 * the previous result.
		 */
		else if (state == FENCE_DEVICE_UNKNOWN)
			return info.local.check;
		else
			return l == 0 ? FENCE_CHECK_NORMAL : FENCE_CHECK_DEGRADED;
	}
	return check;
}

static const char *format_first_device_error(const struct fencing *fencing, uint8_t target,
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

void fence_post_check_result(struct fencing *fencing, uint8_t target)
{
	struct core_event event = {.type = CORE_EVENT_FENCE_CHECK, .fence_check.target = target};
	char text[EVENT_TEXT_SIZE];

	if (target == fencing->ctx->self || !fencing->ctx->config->nodes[target].n_fence_levels)
		return;
	event.fence_check.check = (uint8_t)fence_check_result(fencing, target);
	event.fence_check.unverified = fence_unverified_levels(fencing, target);
	event.fence_check.text = format_first_device_error(fencing, target, text);
	fencing->ctx->post_event(fencing->ctx, &event);
}

/* ---- scheduling checks and reports ---- */

static bool is_being_checked(const struct fencing *fencing, uint8_t target)
{
	for (const struct fence_job *job = fencing->jobs; job; job = job->next)
		if (job->kind == FENCE_JOB_CHECK && job->target == target)
			return true;
	return false;
}

/*
 * Schedules a check of the devices of `target` ahead of the periodic one. The nodes stagger their
 * checks, because a BMC allows only a few sessions.
 */
void fence_schedule_early_check(struct fencing *fencing, uint8_t target)
{
	uint8_t self = fencing->ctx->self;
	ha_time at =
		ha_time_add(clock_boottime(), (self > target ? self - 1U : self) * NODE_STAGGER_US);

	if (target == self || !fencing->targets[target].n_levels ||
	    !fencing->peers[target].reachable)
		return;
	fencing->targets[target].retry_us = 0;
	if (is_being_checked(fencing, target))
		fencing->targets[target].check_again = true;
	else
		fencing->check_at[target] = ha_time_min(fencing->check_at[target], at);
}

void fence_schedule_report(struct fencing *fencing)
{
	fencing->share_at = clock_boottime();
	fencing->resend_us = FENCE_RESEND_FIRST_US;
}
