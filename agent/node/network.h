/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_NODE_NETWORK_H
#define HF_AGENT_NODE_NETWORK_H

/* Decides when floating IPs are announced again, and reports problems of this node's interfaces to
 * all nodes, by events (docs/networks.md). */

#include "agent/node/bpf.h"
#include "include/ipc/status_shm.h"
#include "include/store.h"

struct network {
	struct daemon_context *ctx;
	struct net *net;
	const struct bpf_datapath *bpf;
	ha_time reannounced_at; /* of the last EVENT_FIPS_REANNOUNCED */
	/* the interface on which the address of each heartbeat link was last seen; "": never */
	char link_interfaces[LINKS_MAX][NET_DEVICE_SIZE];
	struct network_problems reported;	  /* by this node, in its current incarnation */
	struct network_problems nodes[NODES_MAX]; /* according to the events of all nodes */
};

/* Borrows all arguments. From now on `net` announces only while this node has a lease. */
void network_init(struct network *network, struct daemon_context *ctx, struct net *net,
		  const struct bpf_datapath *bpf);
/* Called with each event of this node, after it was recorded. May record another event. */
void network_on_local_event(struct network *network, const struct event *event);
/* Records an event for each gateway that has answered late. Called after net_dispatch(). */
void network_report_gateways(struct network *network);

/* Records an event for each problem of this node that has begun, changed or ended. No I/O. */
void network_check_problems(struct network *network);
/* Called with the events of all nodes, in their order. */
void network_apply_event(struct network *network, const struct event *event);
/* Replays the stored events when the daemon starts. */
void network_replay_events(struct network *network, struct store *store);

#endif
