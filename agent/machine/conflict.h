/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_MACHINE_CONFLICT_H
#define HF_AGENT_MACHINE_CONFLICT_H

/* Who else has a floating IP of the configuration: something on this node that is no agent, or
 * another host of its network (rule G24). */

#include "agent/host.h"
#include "agent/machine/kernel.h"
#include "include/net.h"
#include "include/resource.h"

struct address_conflicts {
	struct daemon_context *ctx;
	struct net *net;
	struct bpf_datapath *bpf;
	bool muted[RESOURCES_MAX];
	bool reported[RESOURCES_MAX]; /* the core was told that the address is here */
	/* by group: it failed here, and somebody else has a floating IP of it */
	struct resources *resources; /* who ask for it */
	bool in_use[GROUPS_MAX];
	ha_time freed_at[GROUPS_MAX]; /* when the other user had gone; ZERO: never */
	unsigned int n_lookups;	   /* hosts that were looked for, in this look */
};

/* Tells the core of addresses that are here though no agent has put them there. */
void conflicts_scan_local(struct address_conflicts *conflicts);
/* Whether others use a floating IP. `theirs`: its group is stopped, so they may have it here. */
bool conflicts_has_duplicate(const struct address_conflicts *conflicts, uint16_t resource, bool group_stopped);
/* Who has floating IPs of a group, and where. */
void conflicts_describe_group(struct address_conflicts *conflicts, uint16_t group,
		       char ret[static EVENT_TEXT_SIZE]);
/* While a group is down that has failed here: asks who else has its floating IPs, and tells the
 * core when the last one has gone. `failed`: the group is such a one now. */
void conflicts_probe_failed_group(struct address_conflicts *conflicts, uint16_t group, bool failed);
/* Takes the answer to a question of conflicts_await(). False: `event` is none. */
bool conflicts_on_probe_result(struct address_conflicts *conflicts, const struct core_event *event);
/* Resources have other numbers now. */
void conflicts_reload(struct address_conflicts *conflicts);

#endif
