/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Keeps the stop of a group from hanging on a multipath device that has lost all its paths
 * (docs/design/disk-paths.md, E14 and E15).
 */
#include "lib/resource/unblock.h"

#include "include/ipc/disk.h"
#include "lib/resource/disk.h"
#include "lib/resource/env.h"
#include "lib/resource/internal.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"
#include "lib/util/program.h"

#include <errno.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

/* delay of the first check; most stops finish sooner, and then no helper is run */
#define FIRST_US    (300 * USEC_PER_MSEC)
#define CYCLE_US    USEC_PER_SEC
#define ACCURACY_US (50 * USEC_PER_MSEC)
/* delay before retrying after multipathd has failed to restore a setting */
#define RETRY_US (10 * USEC_PER_SEC)
#define LIMIT_US (60 * USEC_PER_SEC)

struct task {
	uint32_t job; /* ID of the running holdfast-disk job; 0: none */
	bool restores, failing;
	ha_time retry_at;
};

struct unblock {
	struct resources *resources;
	sd_event_source *timer;
	struct task tasks[RESOURCES_MAX]; /* indexed by resource number */
	struct task removed;		  /* for the disks that are no longer configured */
};

static void schedule_cycle(struct unblock *u, uint64_t us)
{
	if (sd_event_source_get_enabled(u->timer, NULL) > 0)
		return;
	(void)sd_event_source_set_time_relative(u->timer, us);
	(void)sd_event_source_set_enabled(u->timer, SD_EVENT_ONESHOT);
}

static void on_queueing_job_done(uint32_t job, const struct proc_result *end, void *userdata)
{
	struct unblock *u = userdata;

	if (u->removed.job == job) {
		u->removed.job = 0;
		if (!proc_succeeded(end))
			u->removed.retry_at = ha_time_add(clock_boottime(), RETRY_US);
	}
	for (uint16_t number = 0; number < RESOURCES_MAX; number++) {
		struct task *task = &u->tasks[number];
		bool failed = !proc_succeeded(end);

		if (task->job != job)
			continue;
		if (failed && !task->failing)
			resources_log_event(u->resources, number, EVENT_QUEUEING_FAILED, end->text);
		else if (!failed && end->has_reason)
			resources_log_event(u->resources, number,
					    task->restores ? EVENT_QUEUEING_RESTORED
							   : EVENT_QUEUEING_DISABLED,
					    end->text);
		if (failed && task->restores)
			task->retry_at = ha_time_add(clock_boottime(), RETRY_US);
		task->failing = failed;
		task->job = 0;
	}
}

static char **build_requeue_argv(const struct config *config, const char *name)
{
	struct env_builder b = env_builder_init(NULL);
	char path[PATH_MAX] = DISK_PROGRAM;

	if (program_find_executable(DISK_PROGRAM, path) < 0)
		b.failed = true;
	env_add(&b, "%s", path);
	env_add(&b, "requeue");
	env_add(&b, "note=" DISK_MOUNT_RECORD_FORMAT, config->run_directory, name);
	return env_builder_finish(&b);
}

/* Disables the queueing of `disk`. If `disk` is NULL, restores that of the resource `name`. */
static void start_multipath_queueing_job(struct unblock *u, const char *name,
					 const struct resource_config *disk, struct task *task)
{
	const struct resource_context *ctx = resources_get_context(u->resources);
	char **argv = disk ? disk_build_argv(disk, "unblock", ctx->config, NULL)
			   : build_requeue_argv(ctx->config, name);
	/*
	 * The helper runs outside the resource's cgroup, because a stop kills all processes in that
	 * cgroup.
	 */
	const struct proc_program program = {.name = name,
					     .argv = argv,
					     .reason_prefix = DISK_REASON,
					     .reason_on_success = true,
					     .timeout_us = LIMIT_US,
					     .dies_with_parent = true};
	int r = argv ? proc_job_start(ctx->jobs, &program, on_queueing_job_done, u) : -ENOENT;

	(void)exec_env_free(argv);
	if (r < 0 && !task->failing)
		log_warning("cannot run " DISK_PROGRAM " for the queued I/O of %s: %s, retrying",
			    name, strerror(-r));
	task->failing |= r < 0;
	task->job = r < 0 ? 0 : (uint32_t)r;
	task->restores = !disk;
}

static bool must_restore_multipath_queueing(const struct config *config, const char *name)
{
	char path[PATH_MAX];
	struct stat st;

	(void)snprintf(path, sizeof path, DISK_MOUNT_RECORD_FORMAT DISK_QUEUEING_SUFFIX,
		       config->run_directory, name);
	return stat(path, &st) == 0 && st.st_size > 0;
}

/*
 * Returns whether a resource of the group is being stopped or demoted. The caller then keeps
 * polling: while a service's stop hangs, the core may decide to stop the disk too, and this module
 * gets no notification of that decision.
 */
static bool has_stop_in_progress(const struct resources *r, uint16_t group)
{
	for (uint16_t i = 0; i < r->ctx.config->n_resources; i++)
		if (resources_config_at(r, i)->group == group && r->runs[i].operation &&
		    (r->runs[i].stop || r->runs[i].demote))
			return true;
	return false;
}

/*
 * Disables multipath queueing for a disk that the core wants stopped, and restores it otherwise.
 * Returns whether the disk must be checked again.
 */
static bool update_multipath_queueing(struct unblock *u, uint16_t index)
{
	const struct resource_context *ctx = resources_get_context(u->resources);
	const struct resource_config *disk = &ctx->config->resources[index];
	struct task *task = &u->tasks[resources_index_to_number(u->resources, index)];
	struct exec_context context = {0};

	if (disk->type != &resource_disk || disk_is_on_volume(disk->priv))
		return false;
	if (task->job)
		return true;
	ctx->describe(index, &context, ctx->userdata);
	if (!context.must_stop && !must_restore_multipath_queueing(ctx->config, disk->name))
		return has_stop_in_progress(u->resources, disk->group);
	if (context.must_stop || ha_time_reached(task->retry_at, clock_boottime()))
		start_multipath_queueing_job(u, disk->name, context.must_stop ? disk : NULL, task);
	return true;
}

static bool is_configured_disk(const struct config *config, const char *name)
{
	for (uint16_t i = 0; i < config->n_resources; i++)
		if (strcmp(config->resources[i].name, name) == 0)
			return config->resources[i].type == &resource_disk &&
			       !disk_is_on_volume(config->resources[i].priv);
	return false;
}

/*
 * Restores the queueing of a disk that a configuration change has removed or renamed right after
 * its stop. Returns whether there is such a disk.
 */
static bool restore_queueing_of_removed_disk(struct unblock *u)
{
	const struct config *config = resources_get_context(u->resources)->config;
	char pattern[PATH_MAX], name[NAME_SIZE];
	bool found = false;
	glob_t journals;

	(void)snprintf(pattern, sizeof pattern, DISK_MOUNT_RECORD_FORMAT DISK_QUEUEING_SUFFIX,
		       config->run_directory, "*");
	if (glob(pattern, 0, NULL, &journals) != 0)
		return false;
	for (size_t i = 0; !found && i < journals.gl_pathc; i++) {
		const char *at = strchr(strrchr(journals.gl_pathv[i], '/'), '-') + 1;

		(void)snprintf(name, sizeof name, "%.*s", (int)strcspn(at, ":"), at);
		found = !is_configured_disk(config, name) &&
			must_restore_multipath_queueing(config, name);
	}
	globfree(&journals);
	if (found && !u->removed.job && ha_time_reached(u->removed.retry_at, clock_boottime()))
		start_multipath_queueing_job(u, name, NULL, &u->removed);
	return found;
}

static int on_cycle_timer(sd_event_source *, uint64_t, void *userdata)
{
	struct unblock *u = userdata;
	bool again = restore_queueing_of_removed_disk(u);

	for (uint16_t i = 0; i < resources_get_context(u->resources)->config->n_resources; i++)
		again |= update_multipath_queueing(u, i);
	if (again)
		schedule_cycle(u, CYCLE_US);
	return 0;
}

void unblock_schedule_check(void *state)
{
	struct unblock *u = state;
	const struct config *config = resources_get_context(u->resources)->config;

	for (uint16_t i = 0; i < config->n_resources; i++)
		if (config->resources[i].type == &resource_disk) {
			schedule_cycle(u, FIRST_US);
			return;
		}
}

/*
 * Creates the state and schedules a first check, which continues any work that the previous daemon
 * left unfinished.
 */
int unblock_init(struct resources *resources, void **ret_state)
{
	const struct resource_context *ctx = resources_get_context(resources);
	struct unblock *u = calloc(1, sizeof *u);
	int r;

	if (!u)
		return -ENOMEM;
	u->resources = resources;
	r = sd_event_add_time_relative(ctx->event, &u->timer, CLOCK_BOOTTIME, FIRST_US, ACCURACY_US,
				       on_cycle_timer, u);
	if (r >= 0)
		r = sd_event_source_set_priority(u->timer, ctx->priority);
	if (r < 0) {
		unblock_destroy(u);
		return r;
	}
	*ret_state = u;
	return 0;
}

/*
 * Starts a helper that outlives the daemon. The daemon must not wait for multipathd, because the
 * watchdog stays armed in a hot restart. A disk that is still mounted is left to the next daemon.
 */
static void restore_queueing_before_exit(const struct config *config, const char *name)
{
	struct proc_watch helper = {0};
	char record[PATH_MAX], **argv;

	(void)snprintf(record, sizeof record, DISK_MOUNT_RECORD_FORMAT, config->run_directory,
		       name);
	if (!must_restore_multipath_queueing(config, name) || access(record, F_OK) == 0)
		return;
	argv = build_requeue_argv(config, name);
	if (argv)
		proc_watch_start(&helper, &(struct proc_program){.argv = argv}, NULL);
	if (helper.pid <= 0)
		log_warning("cannot restore the multipath queueing of %s. Run: multipathd "
			    "restorequeueing maps",
			    name);
	(void)exec_env_free(argv);
}

void unblock_destroy(void *state)
{
	struct unblock *u = state;
	const struct config *config = resources_get_context(u->resources)->config;

	for (uint16_t i = 0; i < config->n_resources; i++)
		restore_queueing_before_exit(config, config->resources[i].name);
	(void)sd_event_source_disable_unref(u->timer);
	free(u);
}
