/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Learns the addresses of data nodes, which a witness is never told, and sends them heartbeats. */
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

struct witness_node_state *witness_routes_ensure_node(struct witness_cluster *cluster, uint8_t node)
{
	if (!cluster->nodes[node])
		cluster->nodes[node] = calloc(1, sizeof *cluster->nodes[node]);
	return cluster->nodes[node];
}

static void drop_route(struct witness_cluster *cluster, struct witness_path *path)
{
	if (path->has_route && path->fd >= 0) {
		(void)close(path->fd);
		cluster->n_sockets--;
	}
	path->has_route = false;
	path->has_saved_route = false;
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
	if (witness_socket_watch(cluster->service->epoll_fd, fd) < 0)
		return;
	path->fd = TAKE_FD(fd);
	cluster->n_sockets++;
}

bool witness_path_has_route(const struct witness_path *path, const struct witness_route *route)
{
	return path->has_route && witness_route_equal(&path->route, route);
}

void witness_routes_learn(struct witness_cluster *cluster, struct witness_path *path,
			  const struct witness_route *route)
{
	uint64_t hold_us = ROUTE_HOLD_INTERVALS * cluster->ticket.settings.timing.interval_us;
	ha_time now = cluster->service->now;

	if (!witness_path_has_route(path, route)) {
		if (path->has_route && ha_time_since(now, path->heard_at) <= hold_us)
			return;
		if (!witness_cluster_spend(cluster, BUDGET_NEW_ROUTES, 1))
			return;
		set_route(cluster, path, route);
	}
	path->heard_at = now;
}

const struct witness_path *witness_routes_find_path(const struct witness_cluster *cluster,
						    uint8_t node, const struct witness_route *route)
{
	if (!cluster->nodes[node])
		return NULL;
	for (uint8_t k = 0; k < LINKS_MAX; k++)
		if (witness_path_has_route(&cluster->nodes[node]->paths[k], route))
			return &cluster->nodes[node]->paths[k];
	return NULL;
}

int witness_routes_get_socket(const struct witness_cluster *cluster,
			      const struct witness_path *path)
{
	return path && path->fd >= 0 ? path->fd : cluster->service->shared_fd;
}

void witness_routes_expire(struct witness_cluster *cluster)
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

void witness_routes_forget_node(struct witness_cluster *cluster, uint8_t node)
{
	if (!cluster->nodes[node])
		return;
	for (uint8_t k = 0; k < LINKS_MAX; k++)
		drop_route(cluster, &cluster->nodes[node]->paths[k]);
	free(TAKE_PTR(cluster->nodes[node]));
}

/* ---- restarts ---- */

static bool has_address(const struct witness_path *path)
{
	return path->has_route || path->has_saved_route;
}

void witness_routes_save(const struct witness_cluster *cluster, struct witness_file *file)
{
	file->n_routes = 0;
	for (uint8_t k = 0; k < LINKS_MAX; k++) {
		for (uint8_t n = 0; n < NODES_MAX; n++) {
			const struct witness_node_state *node = cluster->nodes[n];

			if (!node || !has_address(&node->paths[k]))
				continue;
			if (file->n_routes == WITNESS_SAVED_ROUTES_MAX)
				return;
			file->routes[file->n_routes++] =
				(struct witness_saved_route){n, k, node->paths[k].route};
		}
	}
}

/*
 * A restarted container may have a new MAC address. The nodes or their router would keep sending
 * to the old one for up to a minute, unless the witness sends first.
 */
void witness_routes_restore(struct witness_cluster *cluster, const struct witness_file *file)
{
	for (uint8_t i = 0; i < file->n_routes; i++) {
		const struct witness_saved_route *saved = &file->routes[i];
		struct witness_node_state *node = witness_routes_ensure_node(cluster, saved->node);

		if (!node)
			continue;
		node->paths[saved->link] = (struct witness_path){.has_saved_route = true,
								 .route = saved->route,
								 .fd = -1,
								 .heard_at = cluster->service->now};
	}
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
		if (!has_address(path) || !witness_cluster_spend(cluster, BUDGET_HEARTBEATS_OUT, 1))
			continue;
		if (n == 0)
			n = witness_encode_heartbeat(&cluster->sent, link, &cluster->limits,
						     &cluster->key, datagram);
		witness_socket_send(witness_routes_get_socket(cluster, path), &path->route,
				    datagram, n);
	}
}

void witness_routes_send_heartbeat(struct witness_cluster *cluster)
{
	cluster->sent = core_build_heartbeat(cluster->core, cluster->service->now)->header;
	for (uint8_t link = 0; link < LINKS_MAX; link++)
		send_on_link(cluster, link);
}

void witness_routes_answer_unknown_peer(struct witness_cluster *cluster, uint8_t link,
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
