/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_STORAGE_PATH_MONITOR_H
#define HF_AGENT_DAEMON_STORAGE_PATH_MONITOR_H

/*
 * Monitors the paths from this node to its shared disks (docs/design/disk-paths.md). `holdfast-disk
 * paths` checks the paths. From its reports, this module derives unmet prerequisites and input for
 * the core. It also publishes the path counts to all nodes as events. Nothing here blocks.
 */

#include "agent/daemon/storage/path_report.h"
#include "agent/daemon/supervise.h"
#include "include/ipc/status_shm.h"

struct path_monitor {
	struct daemon_context *ctx;
	ha_time *check_at; /* this module sets *check_at to request a path_monitor_update() */
	struct supervised_helper process;
	char **argv;	 /* the helper's arguments, allocated; NULL if there are no shared disks */
	bool configured; /* `argv` matches the configuration */
	bool current;	 /* `report` is from the helper process that is running now */
	ha_time report_at; /* time of the last report, or when the process was first started */
	ha_time ended_at;  /* when the process was last terminated for not reporting */
	struct storage_report report;
	/* when each resource became active here; zero if it is offline */
	ha_time used_since[RESOURCES_MAX];

	bool paused[GROUPS_MAX]; /* the group has lost a disk here (rule E21) */
	bool pause_changed;	 /* `paused` has changed; the caller clears this flag */

	/* The paths and the problem that this node has last published in events. */
	struct disk_paths announced[DISK_PATHS_DISKS_MAX];
	char announced_problem[EVENT_TEXT_SIZE];
	bool announced_pausable;

	/* each node's storage state, according to its events */
	struct node_storage nodes[NODES_MAX];
};

/*
 * Initializes `monitor`, which must be zeroed. The structure keeps the pointers `ctx` and
 * `check_at`, but does not own them.
 */
void path_monitor_init(struct path_monitor *monitor, struct daemon_context *ctx, ha_time *check_at);
void path_monitor_destroy(struct path_monitor *monitor);
/* Call this before the configuration changes. */
void path_monitor_reload(struct path_monitor *monitor);
/* Call this at least once per second. Supervises the process and reports changes. */
void path_monitor_update(struct path_monitor *monitor, ha_time now);
/*
 * Returns the storage problem that prevents the resource from starting on this node, or NULL if
 * there is none. If `here` is true, the group already runs on this node, and only a problem that
 * prevents it from continuing is returned. The text is valid until the next report.
 */
const char *path_monitor_resource_blocker(const struct path_monitor *monitor, uint16_t resource,
					  bool here);

/* Call this with each event of this node, so that the paths are announced again after a restart. */
void path_monitor_on_local_event(struct path_monitor *monitor, const struct event *event);
/*
 * Updates the known storage state of the event's origin node. Call this with the events of all
 * nodes, in order.
 */
void path_monitor_apply_event(struct path_monitor *monitor, const struct event *event);

#endif
