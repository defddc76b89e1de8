/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Detects resources that were started or mounted on this node outside Holdfast (G22, G30). */
#include "lib/resource/unmanaged.h"

#include "include/core.h"
#include "include/ipc/disk.h"
#include "lib/resource/driver.h"
#include "lib/util/program.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define POLL_CYCLE_US	(60 * USEC_PER_SEC)
#define MIN_POLL_GAP_US USEC_PER_SEC
#define ACCURACY_US	USEC_PER_SEC
#define SETTLE_US	(200 * USEC_PER_MSEC)
#define DOUBLINGS	10

struct unmanaged_scan {
	struct resources *resources;
	sd_event_source *mount_timer, *poll_timer;
	bool watching_mounts;	      /* the job that waits for a change of mounts is running */
	char mounted[PROC_TEXT_SIZE]; /* hash of the mounts at the last change */
	uint16_t next;		      /* index of the next resource to poll */
	uint32_t cycles;
	uint8_t found_running[RESOURCES_MAX]; /* how often each resource was found running */
};

uint8_t unmanaged_probe_result(const struct resource_driver *driver, const struct proc_result *end)
{
	static const uint8_t results[] = {[RESOURCE_PROBE_UNKNOWN] = RESOURCE_RESULT_UNCONFIRMED,
					  [RESOURCE_PROBE_RUNNING] = RESOURCE_RESULT_OK,
					  [RESOURCE_PROBE_STOPPED] = RESOURCE_RESULT_FAILED,
					  [RESOURCE_PROBE_IN_USE] = UNMANAGED_IN_USE};
	uint8_t result;

	/* With an exit status, the process was created but could not execute the program. */
	if (end->outcome == PROC_NOT_RUN && end->code)
		return UNMANAGED_NO_PROBE;
	if (end->outcome != PROC_EXITED || end->aborted)
		return RESOURCE_RESULT_UNCONFIRMED;
	result = driver->evaluate_probe ? results[driver->evaluate_probe(end)]
					: resource_result_from_exit(end);
	/* Such an agent answers "unknown" only if it does not implement the probe. */
	return result == RESOURCE_RESULT_UNCONFIRMED && driver->untrusted_probe ? UNMANAGED_NO_PROBE
										: result;
}

static uint16_t count_resources(const struct unmanaged_scan *scan)
{
	return resources_get_context(scan->resources)->config->n_resources;
}

static const struct resource_config *get_resource_config(const struct unmanaged_scan *scan,
							 uint16_t index)
{
	return &resources_get_context(scan->resources)->config->resources[index];
}

static const struct resource_driver *get_driver(const struct unmanaged_scan *scan, uint16_t index)
{
	return resource_get_driver(resources_get_context(scan->resources),
				   get_resource_config(scan, index));
}

static bool may_run_on_local_node(const struct unmanaged_scan *scan, uint16_t index)
{
	const struct resource_context *ctx = resources_get_context(scan->resources);
	struct exec_context context = {0};

	ctx->describe(index, &context, ctx->userdata);
	return context.priority > 0;
}

static bool probe_if_meaningful_on_this_node(struct unmanaged_scan *scan, uint16_t index)
{
	const struct resource_config *r = get_resource_config(scan, index);

	if (!may_run_on_local_node(scan, index) &&
	    !(get_driver(scan, index)->can_probe_anywhere &&
	      get_driver(scan, index)->can_probe_anywhere(r)))
		return false;
	resources_probe_in_background(scan->resources, index);
	return true;
}

/* ---- when mounts change ---- */

static void start_mount_watcher(struct unmanaged_scan *scan);

static int on_mounts_settled(sd_event_source *, uint64_t, void *userdata)
{
	struct unmanaged_scan *scan = userdata;

	for (uint16_t i = 0; i < count_resources(scan); i++)
		if (get_driver(scan, i)->probe_on_mount_change)
			(void)probe_if_meaningful_on_this_node(scan, i);
	start_mount_watcher(scan);
	return 0;
}

/* Schedules a probe of all disks after a short delay, because mounts change in bursts. */
static void schedule_disk_probes(struct unmanaged_scan *scan)
{
	if (!scan->mount_timer)
		return;
	(void)sd_event_source_set_time_relative(scan->mount_timer, SETTLE_US);
	(void)sd_event_source_set_enabled(scan->mount_timer, SD_EVENT_ONESHOT);
}

static void on_mounts_changed(uint32_t, const struct proc_result *end, void *userdata)
{
	struct unmanaged_scan *scan = userdata;

	scan->watching_mounts = false;
	if (!proc_succeeded(end))
		return; /* the next poll cycle restarts the watcher */
	(void)snprintf(scan->mounted, sizeof scan->mounted, "%s", end->text);
	schedule_disk_probes(scan);
}

static bool has_mount_resources(const struct unmanaged_scan *scan)
{
	for (uint16_t i = 0; i < count_resources(scan); i++)
		if (get_driver(scan, i)->probe_on_mount_change)
			return true;
	return false;
}

/*
 * Starts a helper process that exits when the mount table changes. The daemon cannot wait for mount
 * changes in its event loop. The kernel reports a change to only one poll call, so polling the
 * epoll descriptor would consume the notification before sd-event sees it.
 */
static void start_mount_watcher(struct unmanaged_scan *scan)
{
	const struct resource_context *ctx = resources_get_context(scan->resources);
	char path[PATH_MAX];
	char *const argv[] = {path, (char[]){"changes"}, scan->mounted, NULL};
	const struct proc_program program = {.name = "mounts",
					     .argv = argv,
					     .reason_prefix = DISK_REASON,
					     .reason_on_success = true,
					     .dies_with_parent = true};

	if (scan->watching_mounts || !has_mount_resources(scan) ||
	    program_find_executable(DISK_PROGRAM, path) < 0)
		return;
	scan->watching_mounts = proc_job_start(ctx->jobs, &program, on_mounts_changed, scan) >= 0;
}

/* ---- periodic polling ---- */

/*
 * Returns whether the resource is to be probed in this polling cycle. The interval doubles each
 * time the resource is found running, because an agent that reports "running" on every node would
 * otherwise cause a stop in every cycle.
 */
static bool is_probe_due(const struct unmanaged_scan *scan, uint16_t index)
{
	const struct resource_config *r = get_resource_config(scan, index);

	/* The resource was only assumed to be stopped, so ask when its agent is back (G22b). */
	if (resources_probe_was_not_executed(scan->resources, index))
		return true;
	return get_driver(scan, index)->needs_polling &&
	       get_driver(scan, index)->needs_polling(r) &&
	       scan->cycles % (1U << scan->found_running[index]) == 0;
}

/* Probes one resource at a time, to keep the load low. */
static int on_poll_timer(sd_event_source *source, uint64_t, void *userdata)
{
	struct unmanaged_scan *scan = userdata;
	uint16_t n = count_resources(scan);
	bool probed = false;

	while (!probed && scan->next < n) {
		probed = is_probe_due(scan, scan->next) &&
			 probe_if_meaningful_on_this_node(scan, scan->next);
		scan->next++;
	}
	if (scan->next >= n) {
		scan->next = 0;
		scan->cycles++;
		start_mount_watcher(scan);
	}
	(void)sd_event_source_set_time_relative(source, n && POLL_CYCLE_US / n > MIN_POLL_GAP_US
								? POLL_CYCLE_US / n
								: MIN_POLL_GAP_US);
	(void)sd_event_source_set_enabled(source, SD_EVENT_ONESHOT);
	return 0;
}

bool unmanaged_record_probe(struct unmanaged_scan *scan, uint16_t index, uint8_t result)
{
	if (result == RESOURCE_RESULT_OK && !get_driver(scan, index)->probe_on_mount_change &&
	    scan->found_running[index] < DOUBLINGS)
		scan->found_running[index]++;
	return result != RESOURCE_RESULT_UNCONFIRMED && result != UNMANAGED_NO_PROBE;
}

/* ---- life cycle ---- */

void unmanaged_reload(struct unmanaged_scan *scan)
{
	memset(scan->found_running, 0, sizeof scan->found_running);
	scan->next = 0;
	schedule_disk_probes(scan);
}

static bool has_polled_type(const struct unmanaged_scan *scan)
{
	const struct resource_driver *const *driver =
		resources_get_context(scan->resources)->drivers;

	while (*driver && !(*driver)->needs_polling)
		driver++;
	return *driver;
}

static int create_timers(struct unmanaged_scan *scan)
{
	const struct resource_context *ctx = resources_get_context(scan->resources);
	int r = sd_event_add_time_relative(ctx->event, &scan->mount_timer, CLOCK_BOOTTIME,
					   SETTLE_US, 0, on_mounts_settled, scan);

	if (r >= 0)
		r = sd_event_add_time_relative(ctx->event, &scan->poll_timer, CLOCK_BOOTTIME,
					       POLL_CYCLE_US, ACCURACY_US, on_poll_timer, scan);
	if (r >= 0)
		r = sd_event_source_set_priority(scan->mount_timer, ctx->priority);
	return r >= 0 ? sd_event_source_set_priority(scan->poll_timer, ctx->priority) : r;
}

int unmanaged_scan_new(struct resources *resources, struct unmanaged_scan **ret)
{
	struct unmanaged_scan *scan = calloc(1, sizeof *scan);
	int r;

	if (!scan)
		return -ENOMEM;
	scan->resources = resources;
	(void)snprintf(scan->mounted, sizeof scan->mounted, "unknown");
	r = has_polled_type(scan) ? create_timers(scan) : 0;
	if (r < 0) {
		(void)unmanaged_scan_free(scan);
		return r;
	}
	*ret = scan;
	return 0;
}

struct unmanaged_scan *unmanaged_scan_free(struct unmanaged_scan *scan)
{
	if (!scan)
		return NULL;
	(void)sd_event_source_disable_unref(scan->mount_timer);
	(void)sd_event_source_disable_unref(scan->poll_timer);
	free(scan);
	return NULL;
}
