/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_PEER_EVENT_FILTER_H
#define HF_AGENT_PEER_EVENT_FILTER_H

/*
 * Keeps first-contact events out of event replication in large clusters. Each node logs an event
 * for each peer that it meets, so N nodes that start together would store N * N * N copies. Events
 * after the loss of a peer belong to a failover's timeline and are always replicated.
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
