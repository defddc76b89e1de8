/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Monitors the paths from this node to its shared disks (docs/design/disk-paths.md). */
#include "agent/daemon/storage/path_monitor.h"

#include "include/resource.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"
#include "lib/util/program.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#define STALE_US (15 * USEC_PER_SEC) /* a report older than this is discarded */

/* ---- the process ---- */

static int on_helper_starting(void *userdata)
{
	(void)userdata;
	return 0;
}

static bool on_path_report(void *userdata)
{
	static char text[DISK_PATHS_REPORT_SIZE + 1];
	struct path_monitor *monitor = userdata;
	ssize_t n = recv(monitor->process.fd, text, sizeof text - 1, MSG_DONTWAIT);

	if (n <= 0)
		return n < 0 && (errno == EAGAIN || errno == EINTR);
	if (!monitor->configured) /* ignore the report, because resource indexes have changed */
		return true;
	text[n] = '\0';
	path_report_parse(text, &monitor->report);
	monitor->current = true;
	monitor->report_at = *monitor->check_at = clock_boottime();
	return true;
}

static void on_helper_exited(void *userdata, uint64_t pause_us, const char *errmsg)
{
	(void)userdata;
	(void)pause_us;
	log_debug("the path monitor for shared disks exited: %s", errmsg);
}

void path_monitor_init(struct path_monitor *monitor, struct daemon_context *ctx, ha_time *check_at)
{
	monitor->ctx = ctx;
	monitor->check_at = check_at;
	monitor->process = (struct supervised_helper){.ctx = ctx,
						      .name = "paths",
						      .pause_first_us = 100 * USEC_PER_MSEC,
						      .pause_max_us = 5 * USEC_PER_SEC,
						      .userdata = monitor,
						      .on_starting = on_helper_starting,
						      .on_message = on_path_report,
						      .on_exited = on_helper_exited,
						      .fd = -1};
}

void path_monitor_destroy(struct path_monitor *monitor)
{
	if (monitor->ctx)
		supervise_close_socket(&monitor->process);
	monitor->argv = exec_env_free(monitor->argv);
}

void path_monitor_reload(struct path_monitor *monitor)
{
	monitor->configured = false;
}

static bool append_disk_argument(char **argv, size_t *n, unsigned int number, const char *flags,
				 const char *device)
{
	if (asprintf(&argv[*n], "%u:%s:%s", number, flags, device) < 0) {
		argv[*n] = NULL;
		return false;
	}
	++*n;
	return true;
}

/*
 * Builds the command line of the helper, with one argument per shared disk. Returns 0 or -ENOMEM.
 * *ret is NULL if this node has no shared disks.
 */
static int build_helper_argv(const struct daemon_context *ctx, char ***ret)
{
	static const char *const flags[2][2] = {{"", "r"}, {"l", "lr"}};
	const struct config *config = ctx->config;
	char **argv = calloc(config->n_resources + 4U, sizeof *argv);
	char program[PATH_MAX] = "";
	struct shared_disk disk;
	size_t n = 2;
	bool ok, is_exposed =
			 false; /* The helper also finds out whether this is a virtual machine. */

	if (program_find_executable(DISK_PROGRAM, program) < 0)
		program[0] = '\0';
	ok = argv && (argv[0] = strdup(program)) && (argv[1] = strdup("paths"));
	for (uint16_t i = 0; ok && i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];
		const struct group_config *group = &config->groups[r->group];

		is_exposed |= memchr(group->nodes, ctx->self, group->n_nodes) &&
			      config_is_disk_exposed(config, r);
		if (memchr(group->nodes, ctx->self, group->n_nodes) && r->type->shared_disk &&
		    r->type->shared_disk(r, &disk))
			ok = append_disk_argument(argv, &n, i, flags[disk.lvm][disk.reservation],
						  disk.device);
	}
	if (ok && config->quorum_disk.device)
		ok = append_disk_argument(argv, &n, STORAGE_QUORUM_TARGET, "",
					  config->quorum_disk.device);
	*ret = ok && (n > 2 || is_exposed) ? argv : exec_env_free(argv);
	return ok ? 0 : -ENOMEM;
}

static bool argv_equal(char *const *a, char *const *b)
{
	for (; a && b && *a && *b; a++, b++)
		if (strcmp(*a, *b) != 0)
			return false;
	return a && b ? *a == *b : a == b;
}

static void reconfigure_helper(struct path_monitor *monitor, ha_time now)
{
	char **argv;

	if (build_helper_argv(monitor->ctx, &argv) < 0)
		return;
	monitor->configured = true;
	if (argv_equal(argv, monitor->argv)) {
		(void)exec_env_free(argv);
		return;
	}
	path_monitor_destroy(monitor);
	monitor->process.argv = monitor->argv = argv;
	memset(&monitor->report, 0, sizeof monitor->report);
	memset(monitor->used_since, 0, sizeof monitor->used_since);
	monitor->current = false;
	monitor->report_at = now;
}

/*
 * Starts the helper when its start is due, and terminates it if it has stopped reporting. Returns
 * true if there has been no report for too long, so that the state of the paths is unknown.
 */
static bool supervise_helper(struct path_monitor *monitor, ha_time now)
{
	bool stale = ha_time_since(now, monitor->report_at) >= STALE_US;

	if (!monitor->argv)
		return false;
	supervise_start_if_due(&monitor->process, now);
	if (stale && ha_time_since(now, monitor->ended_at) >= STALE_US) {
		monitor->ended_at = now;
		monitor->current = false;
		memset(&monitor->report, 0, sizeof monitor->report);
		supervise_terminate_helper(&monitor->process);
	}
	return stale;
}

/* ---- groups ---- */

static bool is_resource_active_here(const struct path_monitor *monitor, uint16_t resource)
{
	return core_get_resource_state(monitor->ctx->core, resource, monitor->ctx->self) !=
	       RESOURCE_OFFLINE;
}

/*
 * Returns whether the resource's disk should be present now. A dependency of the resource may
 * provide the disk, for example by an iSCSI login. The disk of a resource with dependencies is
 * expected only while the resource is active.
 */
static bool is_disk_expected(const struct path_monitor *monitor, uint16_t resource)
{
	return monitor->ctx->config->resources[resource].n_deps == 0 ||
	       is_resource_active_here(monitor, resource);
}

const char *path_monitor_resource_blocker(const struct path_monitor *monitor, uint16_t resource,
					  bool here)
{
	const struct storage_target *target = &monitor->report.targets[resource];

	if (!monitor->configured || !is_disk_expected(monitor, resource))
		return NULL;
	if (here)
		return target->access && is_resource_active_here(monitor, resource)
			       ? target->no_path
			       : NULL;
	if (*target->no_path)
		return target->no_path;
	return target->blocked ? target->problem : NULL;
}

/*
 * Tells the core when a group loses or regains access to its disks, and pauses the group's health
 * checks while access is lost (E21).
 */
static void report_group_storage_access(struct path_monitor *monitor, uint16_t group, ha_time now)
{
	struct core_event event = {.type = CORE_EVENT_STORAGE, .storage = {.group = group}};
	const struct config *config = monitor->ctx->config;
	struct core_group_info info;

	core_get_group_info(monitor->ctx->core, group, now, &info);
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct storage_target *target = &monitor->report.targets[i];
		uint64_t used_us;

		if (config->resources[i].group != group)
			continue;
		if (!is_resource_active_here(monitor, i))
			monitor->used_since[i] = HA_TIME_ZERO;
		else if (!monitor->used_since[i].us)
			monitor->used_since[i] = now;
		if (!target->access || !is_resource_active_here(monitor, i) ||
		    event.storage.access == STORAGE_LOST)
			continue;
		used_us = ha_time_since(now, monitor->used_since[i]);
		event.storage.access = target->access;
		event.storage.silent_us = target->silent_us < used_us ? target->silent_us : used_us;
	}
	if (event.storage.access != info.storage_access)
		monitor->ctx->post_event(monitor->ctx, &event);
	monitor->pause_changed |=
		monitor->paused[group] != (event.storage.access != STORAGE_AVAILABLE);
	monitor->paused[group] = event.storage.access != STORAGE_AVAILABLE;
}

/* ---- events of this node ---- */

static struct disk_paths *find_disk(struct disk_paths *disks, size_t n, uint32_t id)
{
	for (size_t i = 0; i < n; i++)
		if (disks[i].total && disks[i].id == id)
			return &disks[i];
	return NULL;
}

static void log_disk_paths(struct path_monitor *monitor, const struct disk_paths *disk)
{
	struct event event = context_make_event(monitor->ctx, disk->working < disk->total
								      ? EVENT_DISK_PATHS_FAILED
								      : EVENT_DISK_PATHS);

	event.arg[0] = disk->working;
	event.arg[1] = disk->total;
	event.arg[2] = disk->id;
	(void)snprintf(event.text, sizeof event.text, "%s", disk->name);
	monitor->ctx->log_event(monitor->ctx, &event);
}

static void log_changed_disk_paths(struct path_monitor *monitor)
{
	struct disk_paths *now = monitor->report.disks;

	for (size_t i = 0; i < DISK_PATHS_DISKS_MAX && monitor->announced[i].total; i++) {
		struct disk_paths gone = monitor->announced[i];

		gone.working = gone.total = 0;
		if (!find_disk(now, DISK_PATHS_DISKS_MAX, gone.id))
			log_disk_paths(monitor, &gone);
	}
	for (size_t i = 0; i < DISK_PATHS_DISKS_MAX && now[i].total; i++) {
		const struct disk_paths *was =
			find_disk(monitor->announced, DISK_PATHS_DISKS_MAX, now[i].id);

		if (!was || was->working != now[i].working || was->total != now[i].total)
			log_disk_paths(monitor, &now[i]);
	}
	memcpy(monitor->announced, now, sizeof monitor->announced);
}

/* Returns the first problem that is not already shown as an unmet prerequisite of a group. */
static const char *find_unreported_problem(const struct path_monitor *monitor)
{
	for (uint16_t i = 0; i < monitor->ctx->config->n_resources; i++) {
		const struct storage_target *target = &monitor->report.targets[i];
		bool online = core_get_resource_state(monitor->ctx->core, i, monitor->ctx->self) ==
			      RESOURCE_ONLINE;

		if (*target->problem &&
		    (online || monitor->ctx->config->resources[i].n_deps == 0) &&
		    (!target->blocked || is_resource_active_here(monitor, i)))
			return target->problem;
	}
	return monitor->report.targets[STORAGE_QUORUM_TARGET].problem;
}

static void log_storage_problem_change(struct path_monitor *monitor, const char *problem)
{
	if (strcmp(problem, monitor->announced_problem) == 0)
		return;
	context_log_event(monitor->ctx, *problem ? EVENT_STORAGE_PROBLEM : EVENT_STORAGE_RESTORED,
			  0, 0, *problem ? problem : monitor->announced_problem);
	(void)snprintf(monitor->announced_problem, sizeof monitor->announced_problem, "%s",
		       problem);
}

void path_monitor_update(struct path_monitor *monitor, ha_time now)
{
	bool stale;

	if (!monitor->configured)
		reconfigure_helper(monitor, now);
	if (!monitor->configured)
		return;
	stale = supervise_helper(monitor, now);
	/* keep the last known state until the first report arrives */
	if (monitor->argv && !monitor->current && !stale)
		return;
	if (!stale)
		log_changed_disk_paths(monitor);
	if (monitor->report.pausable && !monitor->announced_pausable) {
		monitor->announced_pausable = true;
		context_log_event(monitor->ctx, EVENT_MACHINE_PAUSABLE, 0, 0, "");
	}
	log_storage_problem_change(monitor,
				   stale ? "the paths to its disks are unknown: " DISK_PROGRAM
					   " is not responding"
					 : find_unreported_problem(monitor));
	for (uint16_t g = 0; g < monitor->ctx->config->n_groups; g++)
		report_group_storage_access(monitor, g, now);
}

/*
 * Returns whether `event` clears a node's known disk paths. After each start of the daemon, and
 * after each `node start`, the node announces its paths again.
 */
static bool event_resets_paths(const struct event *event)
{
	return event->id == EVENT_AGENT_STARTED || event->id == EVENT_AGENT_RESUMED;
}

void path_monitor_on_local_event(struct path_monitor *monitor, const struct event *event)
{
	if (!event_resets_paths(event))
		return;
	memset(monitor->announced, 0, sizeof monitor->announced);
	monitor->announced_problem[0] = '\0';
	monitor->announced_pausable = false;
}

/* ---- events of all nodes ---- */

/*
 * Returns an unused entry in the node's list of disks. If the list is full, a disk with `failed`
 * paths gets the entry of a healthy disk. Returns NULL if no entry is available.
 */
static struct disk_paths *find_free_disk_slot(struct node_storage *node, bool failed)
{
	struct disk_paths *healthy = NULL;

	for (struct disk_paths *d = node->disks; d < node->disks + NODE_DISKS_MAX; d++) {
		if (!d->total)
			return d;
		if (d->working == d->total)
			healthy = d;
	}
	return failed ? healthy : NULL;
}

static void apply_disk_paths_event(struct node_storage *node, const struct event *event)
{
	struct disk_paths *disk = find_disk(node->disks, NODE_DISKS_MAX, (uint32_t)event->arg[2]);

	if (!disk)
		disk = find_free_disk_slot(node, event->id == EVENT_DISK_PATHS_FAILED);
	if (!disk)
		return;
	*disk = (struct disk_paths){.id = (uint32_t)event->arg[2],
				    .working = (uint8_t)event->arg[0],
				    .total = (uint8_t)event->arg[1]};
	(void)snprintf(disk->name, sizeof disk->name, "%.*s", DISK_PATHS_NAME_SIZE - 1,
		       event->text);
}

void path_monitor_apply_event(struct path_monitor *monitor, const struct event *event)
{
	struct node_storage *node;

	if (event->origin >= NODES_MAX)
		return;
	node = &monitor->nodes[event->origin];
	if (event_resets_paths(event))
		memset(node, 0, sizeof *node);
	else if (event->id == EVENT_DISK_PATHS || event->id == EVENT_DISK_PATHS_FAILED)
		apply_disk_paths_event(node, event);
	else if (event->id == EVENT_STORAGE_PROBLEM)
		memcpy(node->problem, event->text, sizeof node->problem);
	else if (event->id == EVENT_STORAGE_RESTORED)
		node->problem[0] = '\0';
	else if (event->id == EVENT_MACHINE_PAUSABLE)
		node->pausable = true;
}
