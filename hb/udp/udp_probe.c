/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Sends probes to the peers' BPF responders over the heartbeat sockets, and receives the replies
 * (docs/design/kernel.md). Only the newest reply for each peer and link is kept until the caller
 * fetches it, so a flood of replayed replies can neither consume memory nor displace the genuine
 * reply.
 */
#include "hb/udp/udp.h"

void hb_udp_queue_probe(struct hb_udp *udp, uint8_t peer, const struct bpf_probe_request *probe,
			ha_time now)
{
	struct hb_probe_route route = {
		.cluster_id = udp->limits.cluster_id, .from = udp->self, .to = peer};

	if (peer >= udp->limits.n_nodes || peer == udp->self || udp->peer[peer].witness ||
	    probe->incarnation == 0)
		return;
	udp_choose_signing_key(udp, now);
	udp->probe_keys.sign = udp->keys.sign;
	for (; route.link < udp->n_links; route.link++) {
		struct udp_path *path = &udp->peer[peer].path[route.link];
		struct udp_link *link = &udp->link[route.link];

		if (link->fd < 0 || path->address_bytes == 0 ||
		    !ha_time_before(path->probed, probe->stamp))
			continue;
		path->probed = probe->stamp;
		probe_loss_record_send(&path->loss, probe->stamp);
		hb_probe_encode(&route, probe, &udp->probe_keys, link->probe[peer]);
		link->probing |= node_bit(peer);
	}
}

enum hb_drop_reason udp_receive_probe_reply(struct hb_udp *udp, uint8_t node,
					    const struct udp_arrival *a)
{
	struct udp_path *path = &udp->peer[node].path[a->link];
	const struct hb_probe_route route = {.cluster_id = udp->limits.cluster_id,
					     .from = udp->self,
					     .to = node,
					     .link = a->link};
	struct bpf_probe_reply reply;
	enum hb_drop_reason reason;

	reason = hb_probe_decode_reply(&(struct hb_datagram){a->data, a->n}, &route,
				       &udp->probe_keys, &reply);
	if (reason != HB_OK)
		return reason;
	/*
	 * Accept only replies to probes that this incarnation sent on this link, and each only
	 * once.
	 */
	if (reply.incarnation != udp->incarnation || ha_time_before(path->probed, reply.stamp) ||
	    !ha_time_before(path->replied, reply.stamp))
		return HB_DROP_REPLAY;
	path->replied = reply.stamp;
	/* The reply was delayed in the network or in our socket, so its content is outdated. */
	if (ha_time_since(a->at, reply.stamp) > udp->timeout_us ||
	    ha_time_since(a->now, a->at) > udp->timeout_us)
		return HB_DROP_STALE;
	path->stats.probe_replies++;
	/*
	 * Reset the loss statistics for a new incarnation of the peer, so that probes sent before
	 * its BPF programs were attached do not count as lost.
	 */
	if (reply.from_incarnation != path->reply.from_incarnation)
		path->loss = (struct probe_loss){0};
	probe_loss_record_reply(&path->loss, reply.stamp, a->now);
	path->reply = reply;
	udp->peer[node].reply_links |= (uint8_t)(1U << a->link);
	return HB_OK;
}

bool udp_next_probe_reply(struct hb_udp *udp, struct hb_udp_message *ret)
{
	for (uint8_t n = 0; n < udp->limits.n_nodes; n++) {
		struct udp_peer *peer = &udp->peer[n];

		if (!peer->reply_links)
			continue;
		ret->link = (uint8_t)__builtin_ctz(peer->reply_links);
		ret->repeated = false;
		ret->decoded.type = HB_MESSAGE_PROBE_REPLY;
		ret->decoded.from = n;
		ret->decoded.probe_reply = peer->path[ret->link].reply;
		peer->reply_links &= (uint8_t)(peer->reply_links - 1);
		return true;
	}
	return false;
}
