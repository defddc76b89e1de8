/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_MACHINE_NETWORK_H
#define HF_AGENT_MACHINE_NETWORK_H

/* Decides when floating IPs are announced again (docs/networks.md). */

#include "agent/machine/kernel.h"

struct network {
	struct host *host;
	struct net *net;
	const struct kernel_path *kernel;
	ha_time reannounced_at; /* of the last EVENT_FIPS_REANNOUNCED */
};

/* Borrows all arguments. From now on `net` announces only while this node has a lease. */
void network_init(struct network *network, struct host *host, struct net *net,
		  const struct kernel_path *kernel);
/* Called with each event of this node, after it was recorded. May record another event. */
void network_note_event(struct network *network, const struct event *event);
/* Records an event for each gateway that has answered late. Called after net_dispatch(). */
void network_report_gateways(struct network *network);

#endif
