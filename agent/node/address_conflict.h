/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_NODE_ADDRESS_CONFLICT_H
#define HF_AGENT_NODE_ADDRESS_CONFLICT_H

/*
 * Detects duplicates of configured floating IPs: assigned on this node by another program, or used
 * by another host on the network (G24).
 */

#include "agent/daemon/context.h"
#include "agent/node/bpf.h"
#include "include/net.h"
#include "include/resource.h"

struct address_conflicts {
	struct daemon_context *ctx;
	struct net *net;
	struct bpf_datapath *bpf;
	bool muted[RESOURCES_MAX];
	bool reported[RESOURCES_MAX]; /* the core was told that the address is assigned here */
	struct resources *resources;  /* sends the probes for conflicts_probe_failed_group() */
	bool in_use[GROUPS_MAX];
	/* by group, like `in_use`: when the other host released the address; ZERO: never */
	ha_time freed_at[GROUPS_MAX];
	unsigned int n_lookups; /* host name lookups in this scan */
};

/* Reports addresses to the core that are assigned here, but not by Holdfast. */
void conflicts_scan_local(struct address_conflicts *conflicts);
/*
 * Returns true if the floating IP has a duplicate. `group_stopped`: other programs may then assign
 * it on this node.
 */
bool conflicts_has_duplicate(const struct address_conflicts *conflicts, uint16_t resource,
			     bool group_stopped);
/* Describes the first duplicate of a floating IP of the group. */
void conflicts_describe_group(struct address_conflicts *conflicts, uint16_t group,
			      char ret[static EVENT_TEXT_SIZE]);
/*
 * While a group is down after failing here (`failed`), probes for other hosts that use its floating
 * IPs, and tells the core when the last one has gone.
 */
void conflicts_probe_failed_group(struct address_conflicts *conflicts, uint16_t group, bool failed);
/*
 * Handles the result of a probe from conflicts_probe_failed_group(). Returns false for any other
 * event.
 */
bool conflicts_on_probe_result(struct address_conflicts *conflicts, const struct core_event *event);
/* Resets the state after a configuration change, because resource indexes have changed. */
void conflicts_reload(struct address_conflicts *conflicts);

#endif
