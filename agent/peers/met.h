/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_PEERS_MET_H
#define HF_AGENT_PEERS_MET_H

/*
 * That a node has met the others is an event on each of them, and each is told of each: of N nodes
 * that start together N times N times N copies. Of many nodes each keeps these to itself. What
 * comes after a loss is part of a story, and is told.
 */

#include "include/store.h"

#define EVENT_FILTER_NODES 8 /* of more than so many */

struct event_filter {
	uint64_t last[NODES_MAX]; /* number of the last such event about this node */
	node_mask changed;	  /* more than that has happened to them since this start */
};

/* An event of this node, and the number that it gets. */
void event_filter_record(struct event_filter *filter, const struct event *event, uint64_t number);
/* Whether this event of ours is not copied to others. `incarnation`: of this node. */
bool event_filter_is_local_only(const struct event_filter *filter, const struct event_record *record, uint64_t incarnation);

#endif
