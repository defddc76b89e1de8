/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_STORAGE_FILL_MONITOR_H
#define HF_AGENT_DAEMON_STORAGE_FILL_MONITOR_H

/*
 * Has the worker read how full the file systems of this node's resources are, and publishes the
 * changes as events. Derives the fill levels of the other nodes from such events (E36).
 */

#include "agent/daemon/context.h"
#include "include/ipc/status_shm.h"

struct worker_client;
struct watched_file_system;

struct fill_monitor {
	struct daemon_context *ctx;
	struct worker_client *worker;
	struct watched_file_system *file_systems; /* a list, which the monitor owns */
	ha_time read_at;			  /* when the next reading is due */
	bool reading;
	uint64_t config_hash; /* of the configuration to which that reading refers */
};

/* Call this at least once per second. */
void fill_monitor_update(struct fill_monitor *monitor, ha_time now);
/* Call this with the events of all nodes. */
void fill_monitor_apply_event(struct fill_monitor *monitor, const struct event *event);
/* Call this when ctx->config has changed. */
void fill_monitor_reload(struct fill_monitor *monitor);
/* Stores the last known level of each resource. */
void fill_monitor_export(const struct fill_monitor *monitor,
			 struct fill_level ret[static RESOURCES_MAX]);
void fill_monitor_destroy(struct fill_monitor *monitor);

#endif
