/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The heartbeats of one cluster. This file applies the replay rule of docs/design/wire.md, and
 * learns the address of each data node, which a witness is never told.
 */
#include "witness/service.h"

/* Further routes use the shared socket, so that one cluster cannot take all descriptors. */
#define SOCKETS_PER_CLUSTER 16
/*
 * A route is replaced only after this many intervals of silence. An attacker who copies a heartbeat
 * and delivers the copy first therefore redirects nothing while the originals arrive.
 */
#define ROUTE_HOLD_INTERVALS 2
/* The witness stops sending to an address that has been silent for this long after the timeout. */
#define ROUTE_EXPIRY_US (60 * USEC_PER_SEC)

/* ---- routes ---- */

static void drop_route(struct witness_cluster *cluster, struct witness_path *path)
{
	if (path->has_route && path->fd >= 0) {
		(void)close(path->fd);
		cluster->n_sockets--;
	}
	path->has_route = false;
}

static void set_route(struct witness_cluster *cluster, struct witness_path *path,
		      const struct witness_route *route)
{
	_cleanup_close_ int fd = -1;

	drop_route(cluster, path);
	path->has_route = true;
	path->route = *route;
	path->fd = -1;
	if (cluster->n_sockets >= SOCKETS_PER_CLUSTER)
		return;
	fd = witness_socket_connect(route, cluster->service->port);
	if (fd < 0) {
		witness_cluster_log(cluster, LOG_LEVEL_WARNING,
				    "cannot open a socket for a node, so a flood from other "
				    "addresses can delay its heartbeats: %s",
				    strerror(-fd));
		return;
	}
	if (witness_service_watch(cluster->service, fd) < 0)
		return;
	path->fd = TAKE_FD(fd);
	cluster->n_sockets++;
}

static bool has_route(const struct witness_path *path, const struct witness_route *route)
{
	return path->has_route && witness_route_equal(&path->route, route);
}

/* Notes that a heartbeat which is newer than all others on this link has come by `route`. */
static void learn_route(struct witness_cluster *cluster, struct witness_path *path,
			const struct witness_route *route)
{
	uint64_t hold_us = ROUTE_HOLD_INTERVALS * cluster->ticket.settings.timing.interval_us;
	ha_time now = cluster->service->now;

	if (!has_route(path, route)) {
		if (path->has_route && ha_time_since(now, path->heard_at) <= hold_us)
			return;
		if (!witness_cluster_spend(cluster, BUDGET_NEW_ROUTES, 1))
			return;
		set_route(cluster, path, route);
	}
	path->heard_at = now;
}

const struct witness_path *witness_heartbeats_find_path(const struct witness_cluster *cluster,
							uint8_t node,
							const struct witness_route *route)
{
	if (!cluster->nodes[node])
		return NULL;
	for (uint8_t k = 0; k < LINKS_MAX; k++)
		if (has_route(&cluster->nodes[node]->paths[k], route))
			return &cluster->nodes[node]->paths[k];
	return NULL;
}

int witness_heartbeats_get_socket(const struct witness_cluster *cluster,
				  const struct witness_path *path)
{
	return path && path->fd >= 0 ? path->fd : cluster->service->shared_fd;
}

void witness_heartbeats_expire_routes(struct witness_cluster *cluster)
{
	uint64_t expiry_us = cluster->ticket.settings.timing.timeout_us + ROUTE_EXPIRY_US;

	for (uint8_t n = 0; n < NODES_MAX; n++) {
		for (uint8_t k = 0; cluster->nodes[n] && k < LINKS_MAX; k++) {
			struct witness_path *path = &cluster->nodes[n]->paths[k];

			if (ha_time_since(cluster->service->now, path->heard_at) > expiry_us)
				drop_route(cluster, path);
		}
	}
}

void witness_heartbeats_forget_node(struct witness_cluster *cluster, uint8_t node)
{
	if (!cluster->nodes[node])
		return;
	for (uint8_t k = 0; k < LINKS_MAX; k++)
		drop_route(cluster, &cluster->nodes[node]->paths[k]);
	free(TAKE_PTR(cluster->nodes[node]));
}

/* ---- sending ---- */

static void send_on_link(struct witness_cluster *cluster, uint8_t link)
{
	uint8_t datagram[HB_DATAGRAM_MAX];
	size_t n = 0;

	for (uint8_t node = 0; node < cluster->limits.n_nodes; node++) {
		const struct witness_path *path;

		if (!cluster->nodes[node])
			continue;
		path = &cluster->nodes[node]->paths[link];
		if (!path->has_route || !witness_cluster_spend(cluster, BUDGET_HEARTBEATS_OUT, 1))
			continue;
		if (n == 0)
			n = witness_encode_heartbeat(&cluster->sent, link, &cluster->limits,
						     &cluster->key, datagram);
		witness_socket_send(witness_heartbeats_get_socket(cluster, path), &path->route,
				    datagram, n);
	}
}

void witness_heartbeats_send(struct witness_cluster *cluster)
{
	cluster->sent = core_build_heartbeat(cluster->core, cluster->service->now)->header;
	for (uint8_t link = 0; link < LINKS_MAX; link++)
		send_on_link(cluster, link);
}

/*
 * Answers a heartbeat from an address that is not a route with the newest heartbeat. The sender may
 * be a node that has lost its state, and that learns of the loss only from our echo (P6).
 */
static void answer_unknown_peer(struct witness_cluster *cluster, uint8_t link,
				const struct witness_route *route)
{
	uint8_t datagram[HB_DATAGRAM_MAX];
	size_t n;

	if (cluster->sent.incarnation == 0 ||
	    !witness_cluster_spend(cluster, BUDGET_UNKNOWN_PEERS, 1))
		return;
	n = witness_encode_heartbeat(&cluster->sent, link, &cluster->limits, &cluster->key,
				     datagram);
	witness_socket_send(cluster->service->shared_fd, route, datagram, n);
}

/* ---- receiving ---- */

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
	if (!cluster->nodes[decoded->from])
		cluster->nodes[decoded->from] = calloc(1, sizeof *node);
	node = cluster->nodes[decoded->from];
	if (!node)
		return;
	path = &node->paths[decoded->link];
	order = record_heartbeat(node, decoded, verified);
	/* After a stall, a queued heartbeat would suggest that a node is alive which has died. */
	if (datagram->waited_us > cluster->ticket.settings.timing.timeout_us)
		return;
	if (order == RX_DUPLICATE && has_route(path, &datagram->route))
		path->heard_at = cluster->service->now;
	/* Only new heartbeats are charged, so that a replay cannot exhaust the budget. */
	if (order == RX_NEWER && witness_cluster_spend(cluster, BUDGET_HEARTBEATS_IN, 1)) {
		learn_route(cluster, path, &datagram->route);
		if (verified)
			deliver_verified(cluster, node, decoded);
		else
			deliver_header(cluster, &decoded->heartbeat.header, decoded->link);
	}
	if (!has_route(path, &datagram->route))
		answer_unknown_peer(cluster, decoded->link, &datagram->route);
}
