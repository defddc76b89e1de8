/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_NODE_PREREQ_H
#define HF_AGENT_DAEMON_NODE_PREREQ_H

/*
 * Checks in advance whether this node meets the prerequisites of each group, so that problems are
 * known before a failover (G16).
 */

#include "agent/daemon/node/address_conflict.h"
#include "agent/daemon/node/bgp_client.h"
#include "agent/daemon/node/bpf.h"
#include "agent/daemon/node/failed_start.h"
#include "agent/daemon/node/observer_client.h"
#include "agent/daemon/node/prereq_client.h"
#include "agent/daemon/node/restart_check.h"
#include "agent/daemon/node/standby_check.h"
#include "agent/daemon/node/standby_units.h"
#include "agent/daemon/node/follower_client.h"
#include "agent/daemon/node/hardware_check.h"
#include "agent/daemon/node/system_disk.h"
#include "agent/daemon/storage/fill_monitor.h"
#include "agent/daemon/storage/path_monitor.h"
#include "include/ipc/monitor.h"
#include "include/ipc/status_shm.h"
#include "include/store.h"

/*
 * Tracks whether clients can reach a floating IP on this node. If the address is not assigned here,
 * tracks whether it would be reachable after a failover.
 */
struct fip_reachability {
	bool lost;
	ha_time since;	    /* time of the last change; zero: before this daemon first checked */
	uint64_t outage_us; /* duration of an outage that has just ended */
	/* how long the address must stay reachable before a group may move here */
	uint64_t hold_us;
};

struct prereqs {
	struct daemon_context *ctx;
	struct net *net;
	const struct bpf_datapath *bpf;
	const struct monitors *monitors;
	bool storage_cut_off;	    /* this node has failed to undo its storage fencing (X14) */
	const char *watchdog_error; /* why the watchdog cannot be trusted; "" if it can */
	struct prereq_scan scan;
	struct restart_check restart;
	struct system_disk_check system_disk;
	struct hardware_check hardware;
	struct standby_check standby;
	struct observer_client observer;
	struct follower_client follower;
	struct standby_units standby_units;
	struct failed_starts failed_starts;
	struct path_monitor storage;
	struct fill_monitor fill;
	struct address_conflicts conflicts;
	struct bgp_client *bgp;
	bool reported; /* the results were reported since the last configuration change */
	struct fip_reachability reach[RESOURCES_MAX]; /* indexed by resource */
	/* per group: checksum of the last reported reason, if that reason can change */
	uint32_t wait_checksum[GROUPS_MAX];
	ha_time check_at; /* time of an additional check; the periodic checks run regardless */
	struct prereq_message messages[PREREQ_MESSAGES_MAX];
};

/* Checks every group that may run here, without I/O, and reports changes to the core. */
void prereq_check_all(struct prereqs *prereqs);
/* Schedules a check, because interfaces or their links have changed. */
void prereq_schedule_check(struct prereqs *prereqs, ha_time now);

/*
 * Stores the event's message if the event reports an unmet prerequisite on any node. At start-up,
 * prereq_replay_events() does the same for the stored events.
 */
void prereq_apply_event(struct prereqs *prereqs, const struct event *event);
/* Resets the state for a configuration change, because group and resource indexes change. */
void prereq_reset_for_reload(struct prereqs *prereqs);
void prereq_replay_events(struct prereqs *prereqs, struct store *store);

#endif
