/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/machine/storage.h"

#include "include/resource.h"
#include "util/clock.h"
#include "util/log.h"
#include "util/program.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#define STALE_US (15 * USEC_PER_SEC) /* an older report is discarded */

/* ---- the process ---- */

static int opened(void *userdata)
{
	(void)userdata;
	return 0;
}

static bool spoke(void *userdata)
{
	static char text[DISK_PATHS_REPORT_SIZE + 1];
	struct storage *s = userdata;
	ssize_t n = recv(s->process.fd, text, sizeof text - 1, MSG_DONTWAIT);

	if (n <= 0)
		return n < 0 && (errno == EAGAIN || errno == EINTR);
	if (!s->configured) /* the resources have other numbers now */
		return true;
	text[n] = '\0';
	storage_report_parse(text, &s->report);
	s->current = true;
	s->heard_at = *s->check_at = clock_boot();
	return true;
}

static void ended(void *userdata, uint64_t pause_us, const char *why)
{
	(void)userdata;
	(void)pause_us;
	log_debug("the check of the paths to shared disks has ended: %s", why);
}

void storage_init(struct storage *s, struct host *host, ha_time *check_at)
{
	s->host = host;
	s->check_at = check_at;
	s->process = (struct companion){.host = host,
					.name = "paths",
					.pause_first_us = 100 * USEC_PER_MSEC,
					.pause_max_us = 5 * USEC_PER_SEC,
					.userdata = s,
					.opened = opened,
					.spoke = spoke,
					.ended = ended,
					.fd = -1};
}

void storage_done(struct storage *s)
{
	if (s->host)
		companion_close(&s->process);
	s->argv = exec_env_free(s->argv);
}

void storage_reload(struct storage *s)
{
	s->configured = false;
}

static bool add_argument(char **argv, size_t *n, unsigned int number, const char *flags,
			 const char *device)
{
	if (asprintf(&argv[*n], "%u:%s:%s", number, flags, device) < 0) {
		argv[*n] = NULL;
		return false;
	}
	++*n;
	return true;
}

/* -ENOMEM. *ret is NULL if this node has no shared disks. */
static int make_arguments(const struct host *host, char ***ret)
{
	static const char *const flags[2][2] = {{"", "r"}, {"l", "lr"}};
	const struct config *config = host->config;
	char **argv = calloc(config->n_resources + 4U, sizeof *argv);
	char program[PATH_MAX] = "";
	struct shared_disk disk;
	size_t n = 2;
	bool ok;

	if (program_find(DISK_PROGRAM, program) < 0)
		program[0] = '\0';
	ok = argv && (argv[0] = strdup(program)) && (argv[1] = strdup("paths"));
	for (uint16_t i = 0; ok && i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];
		const struct group_config *group = &config->groups[r->group];

		if (memchr(group->nodes, host->self, group->n_nodes) && r->type->shared_disk &&
		    r->type->shared_disk(r, &disk))
			ok = add_argument(argv, &n, i, flags[disk.lvm][disk.reservation],
					  disk.device);
	}
	if (ok && config->quorum_disk.device)
		ok = add_argument(argv, &n, STORAGE_QUORUM_TARGET, "", config->quorum_disk.device);
	*ret = ok && n > 2 ? argv : exec_env_free(argv);
	return ok ? 0 : -ENOMEM;
}

static bool same_arguments(char *const *a, char *const *b)
{
	for (; a && b && *a && *b; a++, b++)
		if (strcmp(*a, *b) != 0)
			return false;
	return a && b ? *a == *b : a == b;
}

static void configure(struct storage *s, ha_time now)
{
	char **argv;

	if (make_arguments(s->host, &argv) < 0)
		return;
	s->configured = true;
	if (same_arguments(argv, s->argv)) {
		(void)exec_env_free(argv);
		return;
	}
	storage_done(s);
	s->process.argv = s->argv = argv;
	memset(&s->report, 0, sizeof s->report);
	memset(s->used_since, 0, sizeof s->used_since);
	s->current = false;
	s->heard_at = now;
}

/* Returns whether the process has been silent for too long. Nothing is known of the paths then. */
static bool supervise(struct storage *s, ha_time now)
{
	bool stale = ha_time_since(now, s->heard_at) >= STALE_US;

	if (!s->argv)
		return false;
	companion_dispatch(&s->process, now);
	if (stale && ha_time_since(now, s->ended_at) >= STALE_US) {
		s->ended_at = now;
		s->current = false;
		memset(&s->report, 0, sizeof s->report);
		companion_end(&s->process);
	}
	return stale;
}

/* ---- groups ---- */

static bool is_used(const struct storage *s, uint16_t resource)
{
	return core_resource_state(s->host->core, resource, s->host->self) != RESOURCE_OFFLINE;
}

/* A resource that it depends on may provide the disk, for example by an iSCSI login. */
static bool is_expected(const struct storage *s, uint16_t resource)
{
	return s->host->config->resources[resource].n_deps == 0 || is_used(s, resource);
}

const char *storage_obstacle(const struct storage *s, uint16_t resource, bool here)
{
	const struct storage_target *target = &s->report.targets[resource];

	if (!s->configured || !is_expected(s, resource))
		return NULL;
	if (here)
		return target->access && is_used(s, resource) ? target->no_path : NULL;
	if (*target->no_path)
		return target->no_path;
	return target->blocked ? target->problem : NULL;
}

/* Rule E21. */
static void report_group(struct storage *s, uint16_t group, ha_time now)
{
	struct core_event event = {.type = CORE_EVENT_STORAGE, .storage = {.group = group}};
	const struct config *config = s->host->config;
	struct core_group_info info;

	core_group_info(s->host->core, group, now, &info);
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct storage_target *target = &s->report.targets[i];
		uint64_t used_us;

		if (config->resources[i].group != group)
			continue;
		if (!is_used(s, i))
			s->used_since[i] = HA_TIME_ZERO;
		else if (!s->used_since[i].us)
			s->used_since[i] = now;
		if (!target->access || !is_used(s, i) || event.storage.access == STORAGE_LOST)
			continue;
		used_us = ha_time_since(now, s->used_since[i]);
		event.storage.access = target->access;
		event.storage.silent_us = target->silent_us < used_us ? target->silent_us : used_us;
	}
	if (event.storage.access != info.storage_access)
		s->host->post(s->host, &event);
	s->pause_changed |= s->paused[group] != (event.storage.access != STORAGE_AVAILABLE);
	s->paused[group] = event.storage.access != STORAGE_AVAILABLE;
}

/* ---- events of this node ---- */

static struct disk_paths *find_disk(struct disk_paths *disks, size_t n, uint32_t id)
{
	for (size_t i = 0; i < n; i++)
		if (disks[i].total && disks[i].id == id)
			return &disks[i];
	return NULL;
}

static void announce_disk(struct storage *s, const struct disk_paths *disk)
{
	struct event event = host_event(
		s->host, disk->working < disk->total ? EVENT_DISK_PATHS_FAILED : EVENT_DISK_PATHS);

	event.arg[0] = disk->working;
	event.arg[1] = disk->total;
	event.arg[2] = disk->id;
	(void)snprintf(event.text, sizeof event.text, "%s", disk->name);
	s->host->record(s->host, &event);
}

static void announce_disks(struct storage *s)
{
	struct disk_paths *now = s->report.disks;

	for (size_t i = 0; i < DISK_PATHS_DISKS_MAX && s->announced[i].total; i++) {
		struct disk_paths gone = s->announced[i];

		gone.working = gone.total = 0;
		if (!find_disk(now, DISK_PATHS_DISKS_MAX, gone.id))
			announce_disk(s, &gone);
	}
	for (size_t i = 0; i < DISK_PATHS_DISKS_MAX && now[i].total; i++) {
		const struct disk_paths *was =
			find_disk(s->announced, DISK_PATHS_DISKS_MAX, now[i].id);

		if (!was || was->working != now[i].working || was->total != now[i].total)
			announce_disk(s, &now[i]);
	}
	memcpy(s->announced, now, sizeof s->announced);
}

/* The first problem that is not already shown as an obstacle of a group. */
static const char *find_problem(const struct storage *s)
{
	for (uint16_t i = 0; i < s->host->config->n_resources; i++) {
		const struct storage_target *target = &s->report.targets[i];
		bool online =
			core_resource_state(s->host->core, i, s->host->self) == RESOURCE_ONLINE;

		if (*target->problem && (online || s->host->config->resources[i].n_deps == 0) &&
		    (!target->blocked || is_used(s, i)))
			return target->problem;
	}
	return s->report.targets[STORAGE_QUORUM_TARGET].problem;
}

static void announce_problem(struct storage *s, const char *problem)
{
	if (strcmp(problem, s->announced_problem) == 0)
		return;
	host_say(s->host, *problem ? EVENT_STORAGE_PROBLEM : EVENT_STORAGE_RESTORED, 0, 0,
		 *problem ? problem : s->announced_problem);
	(void)snprintf(s->announced_problem, sizeof s->announced_problem, "%s", problem);
}

void storage_check(struct storage *s, ha_time now)
{
	bool stale;

	if (!s->configured)
		configure(s, now);
	if (!s->configured)
		return;
	stale = supervise(s, now);
	if (s->argv && !s->current && !stale) /* until the first report, the last state stands */
		return;
	if (!stale)
		announce_disks(s);
	announce_problem(s, stale ? "the paths to its disks are unknown: " DISK_PROGRAM
				    " does not respond"
				  : find_problem(s));
	for (uint16_t g = 0; g < s->host->config->n_groups; g++)
		report_group(s, g, now);
}

/* Each run of the daemon, and each `server start`, announces the node's paths from the start. */
static bool resets_report(const struct event *event)
{
	return event->id == EVENT_AGENT_STARTED || event->id == EVENT_AGENT_RESUMED;
}

void storage_note_event(struct storage *s, const struct event *event)
{
	if (!resets_report(event))
		return;
	memset(s->announced, 0, sizeof s->announced);
	s->announced_problem[0] = '\0';
}

/* ---- events of all nodes ---- */

/* An unused entry, or for a disk with failed paths the entry of one without. NULL: none is left. */
static struct disk_paths *find_room(struct node_storage *node, bool failed)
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

static void hear_paths(struct node_storage *node, const struct event *event)
{
	struct disk_paths *disk = find_disk(node->disks, NODE_DISKS_MAX, (uint32_t)event->arg[2]);

	if (!disk)
		disk = find_room(node, event->id == EVENT_DISK_PATHS_FAILED);
	if (!disk)
		return;
	*disk = (struct disk_paths){.id = (uint32_t)event->arg[2],
				    .working = (uint8_t)event->arg[0],
				    .total = (uint8_t)event->arg[1]};
	(void)snprintf(disk->name, sizeof disk->name, "%.*s", DISK_PATHS_NAME_SIZE - 1,
		       event->text);
}

void storage_hear_event(struct storage *s, const struct event *event)
{
	struct node_storage *node;

	if (event->origin >= NODES_MAX)
		return;
	node = &s->nodes[event->origin];
	if (resets_report(event))
		memset(node, 0, sizeof *node);
	else if (event->id == EVENT_DISK_PATHS || event->id == EVENT_DISK_PATHS_FAILED)
		hear_paths(node, event);
	else if (event->id == EVENT_STORAGE_PROBLEM)
		memcpy(node->problem, event->text, sizeof node->problem);
	else if (event->id == EVENT_STORAGE_RESTORED)
		node->problem[0] = '\0';
}
