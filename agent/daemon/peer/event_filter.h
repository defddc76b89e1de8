/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_PEER_EVENT_FILTER_H
#define HF_AGENT_DAEMON_PEER_EVENT_FILTER_H

/*
 * In large clusters, excludes from replication the events that report a first contact with a peer.
 * Each node logs one such event per peer, so N nodes that start together would store N * N * N
 * copies in total. Events that follow the loss of a peer are always replicated, because the
 * timeline of a failover needs them.
 */

#include "include/store.h"

#define EVENT_FILTER_NODES 8 /* the filter applies only to clusters with more nodes than this */

struct event_filter {
	uint64_t last[NODES_MAX]; /* number of the last first-contact event about each node */
	/*
	 * nodes for which an event other than a first contact has been logged since this daemon
	 * started
	 */
	node_mask changed;
};

/* Records a local event and its number. */
void event_filter_record(struct event_filter *filter, const struct event *event, uint64_t number);
/*
 * Returns true if this event of the local node must not be replicated. `incarnation` is this node's
 * current incarnation.
 */
bool event_filter_is_local_only(const struct event_filter *filter,
				const struct event_record *record, uint64_t incarnation);

#endif
