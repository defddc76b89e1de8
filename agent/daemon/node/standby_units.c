/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The start barriers (G39c) and the timer stamps (G39d) of a standby. */
#include "agent/daemon/node/standby_units.h"

#include "include/ipc/start_barrier.h"
#include "include/resource_type.h"
#include "lib/resource/run_marker.h"
#include "lib/util/log.h"
#include "lib/util/program.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define STAMP_INTERVAL_US (30 * USEC_PER_SEC)
#define STAMP_TIMEOUT_US  (20 * USEC_PER_SEC)

/* Returns NULL for a clone, and for a resource of another type. */
static const char *get_exclusive_unit(const struct resource_config *r)
{
	return r->type->get_unit && !r->everywhere ? r->type->get_unit(r) : NULL;
}

/* ---- start barriers ---- */

static void format_path(const char *run_directory, const char *unit, char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/" START_BARRIER_DIRECTORY "/%s", run_directory, unit);
}

/* systemd must still be able to restart a unit that runs here, or that is being stopped. */
static bool may_run_here(const struct config *config, const struct resource_config *r)
{
	_cleanup_close_ int markers = run_marker_open_dir(config->run_directory);

	return markers < 0 || run_marker_exists(markers, r->name);
}

static void raise_barrier(struct standby_units *units, const struct config *config, uint16_t index)
{
	const struct resource_config *r = &config->resources[index];
	char path[PATH_MAX];

	if (units->raised[index] || may_run_here(config, r))
		return;
	units->raised[index] = true;
	format_path(config->run_directory, "", path);
	(void)mkdir(path, 0755);
	format_path(config->run_directory, get_exclusive_unit(r), path);
	if (mknod(path, S_IFREG | 0644, 0) < 0 && errno != EEXIST)
		log_warning("cannot create %s: %s; continuing", path, strerror(errno));
}

static void lower_barrier(struct standby_units *units, const struct config *config, uint16_t index)
{
	char path[PATH_MAX];

	if (!units->raised[index])
		return;
	units->raised[index] = false;
	format_path(config->run_directory, get_exclusive_unit(&config->resources[index]), path);
	if (unlink(path) < 0 && errno != ENOENT)
		log_warning("cannot remove %s: %s; continuing", path, strerror(errno));
}

void standby_units_remove_barriers(const char *run_directory)
{
	const struct dirent *entry;
	char path[PATH_MAX];
	DIR *directory;

	format_path(run_directory, "", path);
	directory = opendir(path);
	if (!directory)
		return;
	while ((entry = readdir(directory)))
		(void)unlinkat(dirfd(directory), entry->d_name, 0); /* fails for "." and ".." */
	(void)closedir(directory);
}

void standby_units_lower_all(struct standby_units *units, const struct config *config)
{
	*units = (struct standby_units){.is_current = true};
	standby_units_remove_barriers(config->run_directory);
}

void standby_units_lower_group(struct standby_units *units, const struct config *config,
			       uint16_t group)
{
	if (!units->is_current) /* A daemon that was killed has left its barriers. */
		standby_units_lower_all(units, config);
	for (uint16_t i = 0; i < config->n_resources; i++)
		if (config->resources[i].group == group)
			lower_barrier(units, config, i);
}

/* ---- timers ---- */

/* The next copy, or the one before the timer's start, makes up for a failure. */
static void on_stamp_copied(uint32_t, const struct proc_result *, void *)
{
}

static void copy_stamp(const struct daemon_context *ctx, const char *unit)
{
	char path[PATH_MAX];
	const char *argv[] = {path, "copy-stamp", ctx->config->socket_path, unit, NULL};
	const struct proc_program program = {.name = "timer",
					     .argv = (char **)argv,
					     .timeout_us = STAMP_TIMEOUT_US,
					     .dies_with_parent = true};
	int r = program_find_executable("holdfast-tool", path);

	if (r >= 0)
		r = proc_job_start(ctx->jobs, &program, on_stamp_copied, NULL);
	if (r < 0)
		log_warning("cannot copy the stamp of %s: %s; continuing", unit, strerror(-r));
}

/* ---- the periodic update ---- */

void standby_units_update(struct standby_units *units, const struct daemon_context *ctx,
			  ha_time now)
{
	const struct config *config = ctx->config;
	bool copies_stamps = ha_time_reached(units->stamps_due, now);
	struct core_peer_info self;

	if (!units->is_current)
		standby_units_lower_all(units, config);
	if (copies_stamps)
		units->stamps_due = ha_time_add(now, STAMP_INTERVAL_US);
	core_get_peer_info(ctx->core, ctx->self, now, &self);
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const char *unit = get_exclusive_unit(&config->resources[i]);
		struct core_group_info group;
		bool is_standby;

		if (!unit)
			continue;
		core_get_group_info(ctx->core, config->resources[i].group, now, &group);
		is_standby =
			group.current != ctx->self && group.desired.target_state != TARGET_OFFLINE;
		if (is_standby && !group.in_maintenance && !self.maintenance)
			raise_barrier(units, config, i);
		else
			lower_barrier(units, config, i);
		if (copies_stamps && is_standby && group.state == GROUP_ONLINE &&
		    strcmp(strrchr(unit, '.') ?: "", ".timer") == 0)
			copy_stamp(ctx, unit);
	}
}
