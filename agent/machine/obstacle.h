/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_MACHINE_OBSTACLE_H
#define HF_AGENT_MACHINE_OBSTACLE_H

/* What stands in the way of groups on this node, before they are needed here (rule G16). */

#include "agent/machine/conflict.h"
#include "agent/machine/kernel.h"
#include "agent/machine/missing.h"
#include "agent/machine/storage.h"
#include "include/board.h"
#include "include/store.h"

/* Whether clients reach a floating IP here, or would. */
struct fip_reachability {
	bool lost;
	ha_time since;	  /* it is so; zero: since before this agent looked */
	uint64_t outage_us; /* it was lost for so long until just now */
	uint64_t hold_us; /* back again, it has to last for so long before a group comes for it */
};

struct prereqs {
	struct daemon_context *ctx;
	struct net *net;
	const struct bpf_datapath *bpf;
	const char *watchdog_error; /* why the watchdog cannot be trusted; "" if it can */
	struct prereq_scan scan;
	struct path_monitor storage;
	struct address_conflicts conflicts;
	bool reported;			   /* ours, since groups have their present numbers */
	struct fip_reachability reach[RESOURCES_MAX]; /* by resource */
	uint32_t wait_checksum[GROUPS_MAX]; /* a checksum of what its instances wait for, as it was told */
	ha_time check_at;	   /* again, before the next housekeeping */
	struct prereq_message messages[PREREQ_MESSAGES_MAX];
};

/* Looks at every group that may run here, in memory only, and tells the core what has changed. */
void prereq_check_all(struct prereqs *obstacles);
/* Interfaces or their links are others: to be looked at soon. */
void prereq_schedule_check(struct prereqs *obstacles, ha_time now);

/* What nodes say of theirs comes with their events; at the start, with those that are kept. */
void prereq_apply_event(struct prereqs *obstacles, const struct event *event);
/* Groups and resources have other numbers now. */
void prereq_reset_for_reload(struct prereqs *obstacles);
void prereq_replay_events(struct prereqs *obstacles, struct store *store);

#endif
