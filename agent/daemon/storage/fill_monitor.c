/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/daemon/storage/fill_monitor.h"

#include "agent/daemon/storage/fill_trend.h"
#include "agent/daemon/worker_client.h"
#include "include/config_mounts.h"
#include "include/resource_type.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"
#include "lib/util/percent.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define INTERVAL_US	 (10 * USEC_PER_SEC)
#define READING_LIMIT_US (5 * USEC_PER_SEC)
/* Routine changes of the level must not push more important events out of the log. */
#define ROUTINE_INTERVAL_US (1800 * USEC_PER_SEC)
#define ROUTINE_BURST	    10
#define ROUTINE_PERCENT	    5U

struct watched_file_system {
	struct watched_file_system *next;
	char resource[NAME_SIZE]; /* A name outlasts a reload. */

	/* According to the newest event of any node. */
	struct fill_level announced;
	uint64_t serial;
	bool must_repeat; /* A daemon has started, and may have lost that event. */

	/* These are reset when the file system leaves this node. */
	struct fill_level measured;
	struct fill_trend trend;

	ha_time routine_paid_until;
};

static struct watched_file_system *find_file_system(const struct fill_monitor *monitor,
						    uint16_t resource)
{
	struct watched_file_system *fs = monitor->file_systems;

	while (fs && strcmp(fs->resource, monitor->ctx->config->resources[resource].name) != 0)
		fs = fs->next;
	return fs;
}

/* Returns NULL if memory is short. */
static struct watched_file_system *find_or_add_file_system(struct fill_monitor *monitor,
							   uint16_t resource)
{
	struct watched_file_system *fs = find_file_system(monitor, resource);

	if (fs)
		return fs;
	fs = calloc(1, sizeof *fs);
	if (!fs)
		return NULL;
	memcpy(fs->resource, monitor->ctx->config->resources[resource].name, NAME_SIZE);
	fs->next = monitor->file_systems;
	monitor->file_systems = fs;
	return fs;
}

static bool is_online_here(const struct daemon_context *ctx, uint16_t resource)
{
	return core_get_resource_state(ctx->core, resource, ctx->self) == RESOURCE_ONLINE;
}

static unsigned int get_percent(const struct fill_level *level)
{
	return percent_used(level->size_bytes, level->available_bytes);
}

/* ---- events ---- */

static void log_level(struct fill_monitor *monitor, uint16_t resource,
		      struct watched_file_system *fs)
{
	static const enum event_id ids[] = {[FILL_SOUND] = EVENT_FILL_LEVEL,
					    [FILL_LOW_SPACE] = EVENT_SPACE_LOW,
					    [FILL_LOW_INODES] = EVENT_INODES_LOW};
	struct daemon_context *ctx = monitor->ctx;
	struct event event = context_make_event(ctx, ids[fs->measured.state]);

	event.resource = resource;
	event.group = ctx->config->resources[resource].group;
	event.arg[0] = fs->measured.available_bytes;
	event.arg[1] = fs->measured.size_bytes;
	event.arg[2] = fs->measured.full_in_us;
	/*
	 * The events of two owners arrive in any order. The clock orders them if this node has lost
	 * the earlier event, and the increment if its clock is behind.
	 */
	event.arg[3] = MAX(clock_wall_us(), fs->serial + 1);
	(void)snprintf(event.text, sizeof event.text,
		       "%u %% of its space and %u %% of its inodes "
		       "are used",
		       get_percent(&fs->measured),
		       percent_used(fs->measured.inodes, fs->measured.free_inodes));
	fs->must_repeat = false;
	ctx->log_event(ctx, &event);
}

static enum fill_state get_state_of_event(const struct event *event)
{
	if (event->id == EVENT_FILL_LEVEL)
		return FILL_SOUND;
	if (event->id == EVENT_SPACE_LOW)
		return FILL_LOW_SPACE;
	return event->id == EVENT_INODES_LOW ? FILL_LOW_INODES : FILL_UNKNOWN;
}

/* A service that fails because its disk is full may take the mount with it within a second. */
static bool calls_for_reading(const struct config *config, const struct event *event)
{
	if (event->id == EVENT_RESOURCE_ONLINE)
		return event->resource < config->n_resources &&
		       config->resources[event->resource].type == &resource_disk;
	return event->id == EVENT_RESOURCE_START_FAILED || event->id == EVENT_RESOURCE_LOST ||
	       event->id == EVENT_MONITOR_CAUTION || event->id == EVENT_MONITOR_ERROR;
}

void fill_monitor_apply_event(struct fill_monitor *monitor, const struct event *event)
{
	const struct daemon_context *ctx = monitor->ctx;
	enum fill_state state = get_state_of_event(event);
	struct watched_file_system *fs;

	if (event->origin == ctx->self && calls_for_reading(ctx->config, event))
		monitor->read_at = HA_TIME_ZERO;
	if (event->origin != ctx->self && event->id == EVENT_AGENT_STARTED)
		for (fs = monitor->file_systems; fs; fs = fs->next)
			fs->must_repeat = true;
	if (state == FILL_UNKNOWN || event->resource >= ctx->config->n_resources)
		return;
	fs = find_or_add_file_system(monitor, event->resource);
	if (!fs || event->arg[3] <= fs->serial)
		return;
	fs->serial = event->arg[3];
	fs->announced = (struct fill_level){.available_bytes = event->arg[0],
					    .size_bytes = event->arg[1],
					    .full_in_us = event->arg[2],
					    .state = (uint8_t)state};
}

/* ---- readings ---- */

/* Returns whether a change that leaves the state as it is deserves an event now. */
static bool take_routine_event(struct watched_file_system *fs, ha_time now)
{
	unsigned int percent = get_percent(&fs->measured), before = get_percent(&fs->announced);
	unsigned int step = fs->measured.state == FILL_SOUND ? ROUTINE_PERCENT : 1;

	if (MAX(percent, before) - MIN(percent, before) < step &&
	    !fs->measured.full_in_us == !fs->announced.full_in_us)
		return false;
	if (ha_time_since(fs->routine_paid_until, now) >= ROUTINE_BURST * ROUTINE_INTERVAL_US)
		return false;
	fs->routine_paid_until =
		ha_time_add(ha_time_max(fs->routine_paid_until, now), ROUTINE_INTERVAL_US);
	return true;
}

static void record_reading(struct fill_monitor *monitor, const struct fill_reading *reading)
{
	struct watched_file_system *fs = find_or_add_file_system(monitor, reading->resource);
	const ha_time now = clock_boottime();
	uint64_t size_change;

	if (!fs)
		return;
	fs->measured = (struct fill_level){.size_bytes = reading->size_bytes,
					   .available_bytes = reading->available_bytes,
					   .inodes = reading->inodes,
					   .free_inodes = reading->free_inodes};
	fill_trend_judge(&fs->trend, now, fs->announced.state, &fs->measured);
	/* The size varies a little with the metadata and the reserve of some file systems. */
	size_change = MAX(reading->size_bytes, fs->announced.size_bytes) -
		      MIN(reading->size_bytes, fs->announced.size_bytes);
	if (fs->measured.state != fs->announced.state || fs->must_repeat ||
	    size_change > reading->size_bytes / 16 || take_routine_event(fs, now))
		log_level(monitor, reading->resource, fs);
}

static void on_readings_done(void *userdata, bool ok, const char *reply, size_t n)
{
	struct fill_monitor *monitor = userdata;
	struct fill_reading reading;

	monitor->reading = false;
	if (!ok) {
		log_debug("cannot read the fill levels: %s", reply);
		return;
	}
	if (monitor->config_hash != monitor->ctx->config->hash)
		return;
	for (size_t at = 0; at + sizeof reading <= n; at += sizeof reading) {
		memcpy(&reading, reply + at, sizeof reading);
		if (reading.resource < monitor->ctx->config->n_resources)
			record_reading(monitor, &reading);
	}
}

/* Returns the input of the job "fill", which the caller frees, or NULL. */
static char *list_mount_points(const struct daemon_context *ctx)
{
	_cleanup_(config_free_mounts) struct config_mounts *mounts =
		config_collect_mounts(ctx->config);
	char *text = NULL;
	size_t size;
	FILE *out = mounts ? open_memstream(&text, &size) : NULL;

	if (!out)
		return NULL;
	for (uint16_t i = 0; i < ctx->config->n_resources; i++)
		if (mounts->path[i] && ctx->config->resources[i].type != &resource_bind &&
		    is_online_here(ctx, i))
			(void)fprintf(out, "%u %s\n", i, mounts->path[i]);
	if (fclose(out) == 0)
		return text;
	free(text);
	return NULL;
}

static void start_readings(struct fill_monitor *monitor)
{
	_cleanup_free_ char *text = list_mount_points(monitor->ctx);
	const struct worker_job job = {.queue = WORKER_QUEUE_CHECK,
				       .limit_us = READING_LIMIT_US,
				       .args = {"fill"},
				       .text = text,
				       .n = text ? strlen(text) : 0,
				       .done = on_readings_done,
				       .userdata = monitor};

	monitor->config_hash = monitor->ctx->config->hash;
	monitor->reading = job.n && worker_submit_job(monitor->worker, &job) >= 0;
}

/* The trend outlasts a restart on this node, but not the use of the disk by another node. */
static void forget_moved_file_systems(const struct fill_monitor *monitor, ha_time now)
{
	const struct daemon_context *ctx = monitor->ctx;

	for (struct watched_file_system *fs = monitor->file_systems; fs; fs = fs->next) {
		int resource = config_find_resource(ctx->config, fs->resource);
		struct core_group_info info;

		if (resource < 0 || fs->measured.state == FILL_UNKNOWN)
			continue;
		core_get_group_info(ctx->core, ctx->config->resources[resource].group, now, &info);
		if (info.current == ctx->self || info.current == NODE_NONE)
			continue;
		fs->measured = (struct fill_level){0};
		fs->trend = (struct fill_trend){0};
	}
}

void fill_monitor_update(struct fill_monitor *monitor, ha_time now)
{
	if (monitor->reading || !ha_time_reached(monitor->read_at, now))
		return;
	monitor->read_at = ha_time_add(now, INTERVAL_US);
	forget_moved_file_systems(monitor, now);
	start_readings(monitor);
}

/* ---- the list ---- */

void fill_monitor_reload(struct fill_monitor *monitor)
{
	struct watched_file_system **at = &monitor->file_systems, *fs;

	while ((fs = *at)) {
		if (config_find_resource(monitor->ctx->config, fs->resource) >= 0) {
			at = &fs->next;
			continue;
		}
		*at = fs->next;
		free(fs);
	}
	monitor->read_at = HA_TIME_ZERO;
}

void fill_monitor_export(const struct fill_monitor *monitor,
			 struct fill_level ret[static RESOURCES_MAX])
{
	const struct daemon_context *ctx = monitor->ctx;

	memset(ret, 0, ctx->config->n_resources * sizeof *ret);
	for (const struct watched_file_system *fs = monitor->file_systems; fs; fs = fs->next) {
		int resource = config_find_resource(ctx->config, fs->resource);

		if (resource < 0)
			continue;
		ret[resource] = fs->announced;
		if (fs->measured.state != FILL_UNKNOWN && is_online_here(ctx, (uint16_t)resource))
			ret[resource] = fs->measured;
	}
}

void fill_monitor_destroy(struct fill_monitor *monitor)
{
	while (monitor->file_systems) {
		struct watched_file_system *fs = monitor->file_systems;

		monitor->file_systems = fs->next;
		free(fs);
	}
}
