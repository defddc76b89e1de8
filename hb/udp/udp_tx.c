/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Chooses the signing key, and sends encoded datagrams in batches. */
#include "hb/udp/udp.h"

#include <errno.h>
#include <sys/socket.h>

/*
 * When the signing key is chosen, a peer is ignored if nothing has been received from it for this
 * many heartbeat timeouts.
 */
#define KEY_INFO_TIMEOUTS 4
/*
 * Extra time before a silent peer is ignored, if that peer relies on kernel probes (heartbeat
 * offload) and therefore sends heartbeats less often.
 */
#define KEY_INFO_OFFLOAD_US USEC_PER_SEC

/*
 * Chooses the key with which outgoing datagrams are signed. During a key rotation, the file with
 * two keys reaches the nodes one at a time. This node therefore signs with the second (old) key
 * until every reachable peer has shown that it accepts the first (new) one.
 */
void udp_choose_signing_key(struct hb_udp *udp, ha_time now)
{
	udp->keys.sign = 0;
	if (udp->keys.n < 2)
		return;
	for (uint8_t n = 0; n < udp->limits.n_nodes; n++) {
		const struct udp_peer *peer = &udp->peer[n];
		uint64_t us = KEY_INFO_TIMEOUTS * udp->timeout_us +
			      (peer->offload ? KEY_INFO_OFFLOAD_US : 0);

		if (peer->witness)
			continue; /* It has neither key, and must not delay the rotation. */
		if (peer->key_seen_at.us > 0 && !peer->knows_newest_key &&
		    ha_time_since(now, peer->key_seen_at) < us)
			udp->keys.sign = 1;
	}
}

/*
 * The datagrams for one sendmmsg() call. For each datagram, `path` identifies the peer and link
 * whose statistics are updated.
 */
struct outgoing {
	struct mmsghdr messages[2 * NODES_MAX];
	struct udp_path *path[2 * NODES_MAX];
	unsigned int n;
};

static void add_to_send_batch(struct outgoing *all, struct udp_path *path, struct iovec *data)
{
	if (path->address_bytes == 0)
		return;
	all->messages[all->n].msg_hdr = (struct msghdr){.msg_name = &path->address,
							.msg_namelen = path->address_bytes,
							.msg_iov = data,
							.msg_iovlen = 1};
	all->path[all->n++] = path;
}

/*
 * Sends a batch of datagrams and updates the link statistics. Datagrams at index `probes` and above
 * are counted as probes.
 */
static void send_batch(int fd, struct outgoing *all, unsigned int probes)
{
	unsigned int at = 0;
	bool full = false;

	while (at < all->n) {
		int r = -1;

		if (!full)
			r = sendmmsg(fd, all->messages + at, all->n - at, MSG_DONTWAIT);
		for (int i = 0; i < r && at < all->n; i++, at++)
			*(at < probes ? &all->path[at]->stats.sent
				      : &all->path[at]->stats.probes) += 1;
		if (r > 0)
			continue;
		/*
		 * Count the first remaining datagram as failed. If the socket buffer is full, the
		 * rest would fail too, so they are not tried.
		 */
		full = full || errno == EAGAIN;
		all->path[at++]->stats.send_errors++;
	}
}

void udp_send_on_link(struct hb_udp *udp, uint8_t link, size_t n, node_mask to)
{
	struct iovec out = {.iov_base = udp->out, .iov_len = n}, probe[NODES_MAX];
	struct udp_link *l = &udp->link[link];
	struct outgoing all;
	unsigned int node, n_heartbeats;

	all.n = 0;
	node_mask_for_each (node, to)
		add_to_send_batch(&all, &udp->peer[node].path[link], &out);
	n_heartbeats = all.n;
	node_mask_for_each (node, l->probing) {
		probe[node] = (struct iovec){l->probe[node], HB_PROBE_BYTES};
		add_to_send_batch(&all, &udp->peer[node].path[link], &probe[node]);
	}
	l->probing = 0;
	send_batch(l->fd, &all, n_heartbeats);
	for (unsigned int i = 0; i < all.n; i++)
		udp_send_detour(l, &all.path[i]->address, all.messages[i].msg_hdr.msg_iov);
}

void udp_send_on_all_links(struct hb_udp *udp, size_t n, node_mask to)
{
	for (uint8_t k = 0; k < udp->n_links; k++) {
		if (udp->link[k].fd >= 0)
			udp_send_on_link(udp, k, n, to);
	}
}
