/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * In large clusters, excludes from replication the events that report a first contact with a peer.
 */
#include "agent/daemon/peer/event_filter.h"

static bool is_peer_state_event(const struct event *event)
{
	return event->id >= EVENT_NODE_REACHABLE && event->id < EVENT_VIEW_PROPOSED &&
	       event->node < NODES_MAX;
}

static bool is_peer_up_event(const struct event *event)
{
	return event->id == EVENT_NODE_REACHABLE || event->id == EVENT_LINK_UP ||
	       event->id == EVENT_RESPONDER_UP;
}

void event_filter_record(struct event_filter *filter, const struct event *event, uint64_t number)
{
	if (!is_peer_state_event(event))
		return;
	if (!is_peer_up_event(event))
		filter->changed |= node_bit(event->node);
	else if (!node_mask_has(filter->changed, event->node))
		filter->last[event->node] = number;
}

bool event_filter_is_local_only(const struct event_filter *filter,
				const struct event_record *record, uint64_t incarnation)
{
	const struct event *event = &record->event;

	return is_peer_state_event(event) && is_peer_up_event(event) &&
	       record->origin_incarnation == incarnation &&
	       record->origin_number <= filter->last[event->node];
}
