/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_NODE_NETWORK_H
#define HF_AGENT_DAEMON_NODE_NETWORK_H

/*
 * Decides when to announce floating IPs again. This module also reports problems with the local
 * network interfaces, as events that all nodes receive (docs/floating-ips.md).
 */

#include "agent/daemon/node/bpf.h"
#include "include/ipc/status_shm.h"
#include "include/store.h"

struct network {
	struct daemon_context *ctx;
	struct net *net;
	const struct bpf_datapath *bpf;
	ha_time reannounced_at; /* time of the last EVENT_FIPS_REANNOUNCED */
	/* the interface on which the address of each heartbeat link was last seen; "": never */
	char link_interfaces[LINKS_MAX][NET_DEVICE_SIZE];
	/* problems that this node has reported in its current incarnation */
	struct network_problems reported;
	/* each node's problems, according to its events */
	struct network_problems nodes[NODES_MAX];
};

/*
 * Initializes `network`, which keeps the pointers but does not own them. From now on, `net`
 * announces floating IPs only while this node has a lease.
 */
void network_init(struct network *network, struct daemon_context *ctx, struct net *net,
		  const struct bpf_datapath *bpf);
/*
 * Announces the floating IPs again if `event` shows that connectivity has returned, which may log
 * another event. Call this with each event of this node, after it has been logged.
 */
void network_on_local_event(struct network *network, const struct event *event);
/*
 * Logs an event for each gateway that answers again after a period of silence. Call this after
 * net_dispatch().
 */
void network_report_gateways(struct network *network);

/*
 * Logs an event for each network problem of this node that has begun, changed or ended. Does no
 * I/O.
 */
void network_check_problems(struct network *network);
/*
 * Updates the known network problems of the event's origin node. Call this with the events of all
 * nodes, in order.
 */
void network_apply_event(struct network *network, const struct event *event);
/* Replays the stored events when the daemon starts. */
void network_replay_events(struct network *network, struct store *store);

#endif
