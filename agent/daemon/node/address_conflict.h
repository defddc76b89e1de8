/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_NODE_ADDRESS_CONFLICT_H
#define HF_AGENT_DAEMON_NODE_ADDRESS_CONFLICT_H

/*
 * Detects conflicts with the configured floating IPs (G24). There is a conflict if another program
 * has assigned such an address on this node, or another host on the network uses it.
 */

#include "agent/daemon/context.h"
#include "agent/daemon/node/bpf.h"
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
	/* per group: when another host last released its address; zero: never */
	ha_time freed_at[GROUPS_MAX];
	unsigned int n_lookups; /* number of host name lookups in the current scan */
};

/* Tells the core which floating IPs are assigned on this node by a program other than Holdfast. */
void conflicts_scan_local(struct address_conflicts *conflicts);
/*
 * Returns true if another host uses the floating IP or its virtual MAC address, or another program
 * has assigned it on this node. With `group_stopped`, a local assignment counts only if it is on an
 * interface such as loopback and makes the kernel answer ARP requests.
 */
bool conflicts_has_duplicate(const struct address_conflicts *conflicts, uint16_t resource,
			     bool group_stopped);
/* Describes the first duplicate of a floating IP of the group. */
void conflicts_describe_group(struct address_conflicts *conflicts, uint16_t group,
			      char ret[static EVENT_TEXT_SIZE]);
/*
 * Probes for other hosts that use the group's floating IPs, and notifies the core once no host
 * does. Probes are sent only if `failed` is true, which means that the group is down after a
 * failure on this node.
 */
void conflicts_probe_failed_group(struct address_conflicts *conflicts, uint16_t group, bool failed);
/*
 * Handles the result of a probe from conflicts_probe_failed_group(). Returns false for any other
 * event.
 */
bool conflicts_on_probe_result(struct address_conflicts *conflicts, const struct core_event *event);
/* Resets the state after a configuration change, because resource indexes have changed. */
void conflicts_reload(struct address_conflicts *conflicts);
/* After a hot restart, keeps the addresses muted that the previous daemon has muted (K17). */
void conflicts_adopt_muted(struct address_conflicts *conflicts);

#endif
