/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Applies the replay rule of docs/design/wire.md to the heartbeats of one cluster. */
#include "witness/service.h"

/* A witness takes records only from offers, and no commands at all (WT1, WT2). */
static void deliver_header(struct witness_cluster *cluster, const struct heartbeat_header *header,
			   uint8_t link)
{
	struct heartbeat bare = {.header = *header};
	const struct core_event event = {.type = CORE_EVENT_HEARTBEAT,
					 .heartbeat = {.heartbeat = &bare, .link = link}};

	bare.header.request = (struct request){};
	bare.header.n_replies = 0;
	witness_cluster_step(cluster, &event);
}

static bool is_verified(const struct witness_cluster *cluster,
			const struct heartbeat_header *header)
{
	uint8_t self = cluster->ticket.settings.self;

	return cluster->sent.incarnation > 0 && self < header->n_peers &&
	       header->peer[self].incarnation == cluster->sent.incarnation;
}

/* The stamp and the sequence number of one run of a daemon rise together (P6). */
static bool reuses_incarnation(const struct heartbeat_header *newest,
			       const struct heartbeat_header *header)
{
	if (header->incarnation != newest->incarnation || header->sequence == newest->sequence)
		return false;
	if (header->sequence < newest->sequence)
		return ha_time_before(newest->stamp, header->stamp);
	return ha_time_before(header->stamp, newest->stamp);
}

static bool is_newer(const struct heartbeat_header *a, const struct heartbeat_header *b)
{
	if (a->incarnation != b->incarnation)
		return a->incarnation > b->incarnation;
	return a->sequence > b->sequence;
}

/* Classifies a heartbeat for its link, and records it if it is new there. */
static enum rx_order record_heartbeat(struct witness_node_state *node,
				      const struct hb_decoded *decoded, bool verified)
{
	const struct heartbeat_header *header = &decoded->heartbeat.header;
	const struct datagram_id id = {header->incarnation, header->sequence, 0};
	struct witness_path *path = &node->paths[decoded->link];
	/* An unverified heartbeat may be a recording, so it must not shut out verified ones. */
	struct rx_position *position = verified ? &path->verified : &path->unverified;
	enum rx_order order;

	if (verified && reuses_incarnation(&node->newest, header))
		node->reused_incarnation = header->incarnation;
	if (header->incarnation < node->newest.incarnation ||
	    header->incarnation == node->reused_incarnation)
		return RX_OLDER;
	if (!verified && !is_newer(header, &node->newest))
		return RX_OLDER;
	order = rx_classify_datagram(position, &id);
	if (order == RX_NEWER)
		rx_record_datagram(position, &id);
	return order;
}

/*
 * The core gets the node's newest heartbeat even if this link lags behind another one, because it
 * must learn that this link works too.
 */
static void deliver_verified(struct witness_cluster *cluster, struct witness_node_state *node,
			     const struct hb_decoded *decoded)
{
	const struct heartbeat_header *header = &decoded->heartbeat.header;

	if (is_newer(header, &node->newest)) {
		node->newest = *header;
		node->heard_at = cluster->service->now;
	}
	if (ha_time_since(node->newest.stamp, header->stamp) <=
	    cluster->ticket.settings.timing.timeout_us)
		deliver_header(cluster, &node->newest, decoded->link);
}

void witness_heartbeats_receive(struct witness_cluster *cluster, const struct hb_decoded *decoded,
				const struct witness_datagram *datagram)
{
	bool verified = is_verified(cluster, &decoded->heartbeat.header);
	struct witness_node_state *node;
	struct witness_path *path;
	enum rx_order order;

	if (decoded->part != 0)
		return;
	node = witness_routes_ensure_node(cluster, decoded->from);
	if (!node)
		return;
	path = &node->paths[decoded->link];
	order = record_heartbeat(node, decoded, verified);
	/* After a stall, a queued heartbeat would suggest that a node is alive which has died. */
	if (datagram->waited_us > cluster->ticket.settings.timing.timeout_us)
		return;
	if (order == RX_DUPLICATE && witness_path_has_route(path, &datagram->route))
		path->heard_at = cluster->service->now;
	/* Only new heartbeats are charged, so that a replay cannot exhaust the budget. */
	if (order == RX_NEWER && witness_cluster_spend(cluster, BUDGET_HEARTBEATS_IN, 1)) {
		witness_routes_learn(cluster, path, &datagram->route);
		if (verified)
			deliver_verified(cluster, node, decoded);
		else
			deliver_header(cluster, &decoded->heartbeat.header, decoded->link);
	}
	if (!witness_path_has_route(path, &datagram->route))
		witness_routes_answer_unknown_peer(cluster, decoded->link, &datagram->route);
}
