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
struct reach {
	bool lost;
	ha_time since;	  /* it is so; zero: since before this agent looked */
	uint64_t gone_us; /* it was lost for so long until just now */
	uint64_t hold_us; /* back again, it has to last for so long before a group comes for it */
};

struct obstacles {
	struct host *host;
	struct net *net;
	const struct kernel_path *kernel;
	const char *watchdog_error; /* why the watchdog cannot be trusted; "" if it can */
	struct missing missing;
	struct storage storage;
	struct conflicts conflicts;
	bool told;			   /* ours, since groups have their present numbers */
	struct reach reach[RESOURCES_MAX]; /* by resource */
	uint32_t said[GROUPS_MAX]; /* a checksum of what its instances wait for, as it was told */
	ha_time look_at;	   /* again, before the next housekeeping */
	struct obstacle_word words[OBSTACLE_WORDS_MAX];
};

/* Looks at every group that may run here, in memory only, and tells the core what has changed. */
void obstacles_look(struct obstacles *obstacles);
/* Interfaces or their links are others: to be looked at soon. */
void obstacles_changed(struct obstacles *obstacles, ha_time now);

/* What nodes say of theirs comes with their events; at the start, with those that are kept. */
void obstacles_note(struct obstacles *obstacles, const struct event *event);
/* Groups and resources have other numbers now. */
void obstacles_reload(struct obstacles *obstacles);
void obstacles_recall(struct obstacles *obstacles, struct store *store);

#endif
