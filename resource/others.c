/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "resource/others.h"

#include "include/core.h"
#include "include/disk.h"
#include "resource/types.h"
#include "util/program.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ROUND_US    (60 * USEC_PER_SEC)
#define LEAST_US    USEC_PER_SEC
#define ACCURACY_US USEC_PER_SEC
#define SETTLE_US   (200 * USEC_PER_MSEC)
#define DOUBLINGS   10

struct others {
	struct resources *resources;
	sd_event_source *disks, *round;
	bool waits;		      /* for another disk to be mounted */
	char mounted[PROC_TEXT_SIZE]; /* hash of the mounts at the last look */
	uint16_t next;		      /* of the round */
	uint32_t rounds;
	uint8_t stopped[RESOURCES_MAX]; /* how often each resource was found running */
};

uint8_t others_judge(const struct resource_type *type, const struct proc_end *end)
{
	static const uint8_t results[] = {[RESOURCE_UNSURE] = RESOURCE_RESULT_UNCONFIRMED,
					  [RESOURCE_RUNS] = RESOURCE_RESULT_OK,
					  [RESOURCE_GONE] = RESOURCE_RESULT_FAILED,
					  [RESOURCE_IN_USE] = OTHERS_IN_USE};

	/* one that could not be run, or was killed, has not said that it is gone */
	if (end->how != PROC_EXITED)
		return RESOURCE_RESULT_UNCONFIRMED;
	return type->judge ? results[type->judge(end)] : resource_result_of(end);
}

static uint16_t count(const struct others *o)
{
	return resources_host(o->resources)->config->n_resources;
}

static const struct resource_config *config_at(const struct others *o, uint16_t index)
{
	return &resources_host(o->resources)->config->resources[index];
}

static bool is_listed(const struct others *o, uint16_t index)
{
	const struct resource_host *host = resources_host(o->resources);
	struct exec_context context = {0};

	host->describe(index, &context, host->userdata);
	return context.priority > 0;
}

static bool look(struct others *o, uint16_t index)
{
	const struct resource_config *r = config_at(o, index);

	if (!is_listed(o, index) && !(r->type->anywhere && r->type->anywhere(r)))
		return false;
	resources_look_again(o->resources, index);
	return true;
}

/* ---- when mounts change ---- */

static void wait_for_change(struct others *o);

static int on_disks(sd_event_source *, uint64_t, void *userdata)
{
	struct others *o = userdata;

	for (uint16_t i = 0; i < count(o); i++)
		if (config_at(o, i)->type->mounts)
			(void)look(o, i);
	wait_for_change(o);
	return 0;
}

/* Mounts come in swarms. */
static void look_soon(struct others *o)
{
	if (!o->disks)
		return;
	(void)sd_event_source_set_time_relative(o->disks, SETTLE_US);
	(void)sd_event_source_set_enabled(o->disks, SD_EVENT_ONESHOT);
}

static void changed(uint32_t, const struct proc_end *end, void *userdata)
{
	struct others *o = userdata;

	o->waits = false;
	if (!proc_is_good(end))
		return; /* the next round begins anew */
	(void)snprintf(o->mounted, sizeof o->mounted, "%s", end->text);
	look_soon(o);
}

static bool has_disks(const struct others *o)
{
	for (uint16_t i = 0; i < count(o); i++)
		if (config_at(o, i)->type->mounts)
			return true;
	return false;
}

/*
 * A process of its own waits: word of a change of mounts comes only once, to whoever asks first,
 * and that would be the loop of the agent, which cannot tell of whom it is.
 */
static void wait_for_change(struct others *o)
{
	const struct resource_host *host = resources_host(o->resources);
	char path[PATH_MAX];
	char *const argv[] = {path, (char[]){"changes"}, o->mounted, NULL};
	const struct proc_program program = {.name = "mounts",
					     .argv = argv,
					     .mark = DISK_REASON,
					     .says = true,
					     .ends_with_us = true};

	if (o->waits || !has_disks(o) || program_find(DISK_PROGRAM, path) < 0)
		return;
	o->waits = proc_job_run(host->jobs, &program, changed, o) >= 0;
}

/* ---- from time to time ---- */

/*
 * An agent that says on each node that its service runs would have it stopped at every round: it is
 * asked ever more rarely.
 */
static bool is_due(const struct others *o, uint16_t index)
{
	return config_at(o, index)->type->unheard && o->rounds % (1U << o->stopped[index]) == 0;
}

/* One at a time, so that they never make a load. */
static int on_round(sd_event_source *source, uint64_t, void *userdata)
{
	struct others *o = userdata;
	uint16_t n = count(o);
	bool looked = false;

	while (!looked && o->next < n) {
		looked = is_due(o, o->next) && look(o, o->next);
		o->next++;
	}
	if (o->next >= n) {
		o->next = 0;
		o->rounds++;
		wait_for_change(o);
	}
	(void)sd_event_source_set_time_relative(source, n && ROUND_US / n > LEAST_US ? ROUND_US / n
										     : LEAST_US);
	(void)sd_event_source_set_enabled(source, SD_EVENT_ONESHOT);
	return 0;
}

bool others_take(struct others *o, uint16_t index, uint8_t result)
{
	if (result == RESOURCE_RESULT_OK && !config_at(o, index)->type->mounts &&
	    o->stopped[index] < DOUBLINGS)
		o->stopped[index]++;
	return result != RESOURCE_RESULT_UNCONFIRMED;
}

/* ---- life cycle ---- */

void others_reload(struct others *o)
{
	memset(o->stopped, 0, sizeof o->stopped);
	o->next = 0;
	look_soon(o);
}

static bool has_any(const struct others *o)
{
	const struct resource_type *const *type = resources_host(o->resources)->types;

	while (*type && !(*type)->unheard)
		type++;
	return *type;
}

static int begin(struct others *o)
{
	const struct resource_host *host = resources_host(o->resources);
	int r = sd_event_add_time_relative(host->event, &o->disks, CLOCK_BOOTTIME, SETTLE_US, 0,
					   on_disks, o);

	if (r >= 0)
		r = sd_event_add_time_relative(host->event, &o->round, CLOCK_BOOTTIME, ROUND_US,
					       ACCURACY_US, on_round, o);
	if (r >= 0)
		r = sd_event_source_set_priority(o->disks, host->priority);
	return r >= 0 ? sd_event_source_set_priority(o->round, host->priority) : r;
}

int others_new(struct resources *resources, struct others **ret)
{
	struct others *o = calloc(1, sizeof *o);
	int r;

	if (!o)
		return -ENOMEM;
	o->resources = resources;
	(void)snprintf(o->mounted, sizeof o->mounted, "unknown");
	r = has_any(o) ? begin(o) : 0;
	if (r < 0) {
		(void)others_free(o);
		return r;
	}
	*ret = o;
	return 0;
}

struct others *others_free(struct others *o)
{
	if (!o)
		return NULL;
	(void)sd_event_source_disable_unref(o->disks);
	(void)sd_event_source_disable_unref(o->round);
	free(o);
	return NULL;
}
