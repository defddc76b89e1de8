/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The traffic with witnesses that lack the cluster key (docs/design/witness.md, WT2). It shares the
 * heartbeat sockets, but is signed with each witness's own key. A witness is not trusted, so the
 * work that it can cause is limited: its heartbeats are accepted at a limited rate, and it can
 * deliver only one snapshot for each fetch.
 */
#include "hb/udp/udp.h"

#include <errno.h>
#include <stdlib.h>

/* On each link, ten times what a witness sends at the shortest heartbeat interval. */
#define HEARTBEAT_SPACING_US USEC_PER_MSEC
#define HEARTBEAT_BURST	     128

/* ---- life cycle ---- */

int udp_create_witnesses(struct hb_udp *udp, const struct hb_udp_config *config)
{
	for (uint8_t n = 0; n < udp->limits.n_nodes; n++) {
		struct udp_witness *witness;

		if (config->witness[n].port == 0)
			continue;
		witness = calloc(1, sizeof *witness);
		if (!witness)
			return -ENOMEM;
		hb_keys_from_bytes(config->witness[n].key, &witness->key);
		udp->peer[n].witness = witness;
		udp->witnesses |= node_bit(n);
	}
	return 0;
}

void udp_free_witnesses(struct hb_udp *udp)
{
	unsigned int n;

	node_mask_for_each (n, udp->witnesses) {
		hb_keys_wipe(&udp->peer[n].witness->key);
		free(udp->peer[n].witness->config_text);
		free(udp->peer[n].witness);
	}
}

/* ---- sending ---- */

void udp_send_witness_heartbeats(struct hb_udp *udp, const struct heartbeat_header *header)
{
	unsigned int n;

	node_mask_for_each (n, udp->witnesses) {
		const struct udp_peer *peer = &udp->peer[n];

		for (uint8_t k = 0; k < udp->n_links; k++) {
			size_t size;

			if (udp->link[k].fd < 0 || peer->path[k].address_bytes == 0)
				continue;
			size = witness_encode_heartbeat(header, k, &udp->limits,
							&peer->witness->key, udp->out);
			udp_send_on_link(udp, k, size, node_bit(n));
		}
	}
}

void udp_send_transfer(struct hb_udp *udp, uint8_t node, struct witness_transfer *transfer)
{
	for (unsigned int left = witness_count_chunks(transfer); left > 0; left--) {
		size_t size = witness_encode_next_chunk(transfer, &udp->limits,
							&udp->peer[node].witness->key, udp->out);

		udp_send_on_all_links(udp, size, node_bit(node));
	}
}

bool hb_udp_repeat_offer(struct hb_udp *udp, uint8_t node)
{
	struct udp_witness *witness = udp->peer[node].witness;

	if (!witness || !witness->has_offer)
		return false;
	udp_send_transfer(udp, node, &witness->offer);
	return true;
}

void hb_udp_send_offer(struct hb_udp *udp, uint8_t node, const struct snapshot_offer *offer,
		       const struct witness_snapshot *snapshot)
{
	struct udp_witness *witness = udp->peer[node].witness;
	size_t size;

	if (!witness)
		return;
	size = witness_seal_snapshot(snapshot, udp->limits.cluster_id, &udp->keys, witness->sealed);
	witness_prepare_offer(udp->self, offer, witness->sealed, size, &witness->offer);
	witness->has_offer = true;
	(void)hb_udp_repeat_offer(udp, node);
}

void udp_discard_offers(struct hb_udp *udp)
{
	unsigned int n;

	node_mask_for_each (n, udp->witnesses)
		udp->peer[n].witness->has_offer = udp->peer[n].witness->has_put = false;
}

void hb_udp_send_fetch(struct hb_udp *udp, uint8_t node)
{
	struct udp_witness *witness = udp->peer[node].witness;
	size_t size;

	if (!witness)
		return;
	/* A complete reply is about to be delivered, and another chunk would overwrite it. */
	if (witness->fetch != FETCH_COMPLETE)
		witness->fetch = FETCH_SENT;
	size = witness_encode_fetch(udp->self, &udp->limits, &witness->key, udp->out);
	udp_send_on_all_links(udp, size, node_bit(node));
}

/* ---- receiving ---- */

bool udp_may_witness_send(const struct hb_decoded *d)
{
	const struct heartbeat *v = &d->heartbeat;

	if (d->type == HB_MESSAGE_SNAPSHOT || d->type == HB_MESSAGE_CONFIG_REPLY)
		return true;
	if (d->type != HB_MESSAGE_HEARTBEAT || d->continuation || d->part != 0)
		return false;
	return v->n_groups == 0 && v->n_resources == 0 && v->n_monitors == 0 && v->n_volumes == 0 &&
	       v->n_nodes == 0;
}

/* This is a token bucket, kept as the time at which the bucket will be full again. */
bool udp_admit_witness_heartbeat(struct udp_witness *witness, const struct udp_arrival *a)
{
	ha_time full_at = ha_time_max(witness->budget_full_at[a->link], a->at);

	if (ha_time_since(full_at, a->at) >= HEARTBEAT_BURST * HEARTBEAT_SPACING_US)
		return false;
	witness->budget_full_at[a->link] = ha_time_add(full_at, HEARTBEAT_SPACING_US);
	return true;
}

void udp_receive_snapshot_chunk(struct udp_witness *witness, const struct hb_chunk *chunk)
{
	/* Further copies of a reply arrive on the other links, so this is not counted as a drop. */
	if (witness->fetch != FETCH_SENT)
		return;
	if (witness_assemble_chunk(&witness->reply, chunk))
		witness->fetch = FETCH_COMPLETE;
}

/* Returns false if the reply is malformed. */
static bool open_reply(const struct hb_udp *udp, struct udp_witness *witness,
		       struct hb_udp_message *ret)
{
	struct sealed_snapshot sealed;
	int r;

	r = witness_decode_reply(witness->reply.data, witness->reply.size, &sealed);
	if (r < 0)
		return false;
	r = witness_unseal_snapshot(&sealed, udp->limits.cluster_id, &udp->keys,
				    &witness->snapshot);
	ret->snapshot_id = sealed.id;
	ret->snapshot = r < 0 ? NULL : &witness->snapshot;
	return true;
}

bool udp_next_snapshot(struct hb_udp *udp, struct hb_udp_message *ret)
{
	unsigned int n;

	node_mask_for_each (n, udp->witnesses) {
		struct udp_witness *witness = udp->peer[n].witness;

		if (witness->fetch != FETCH_COMPLETE)
			continue;
		witness->fetch = FETCH_NONE;
		if (!open_reply(udp, witness, ret)) {
			udp->dropped[HB_DROP_FORMAT]++;
			continue;
		}
		ret->decoded.type = HB_MESSAGE_SNAPSHOT;
		ret->decoded.from = (uint8_t)n;
		ret->link = 0;
		ret->repeated = false;
		return true;
	}
	return false;
}
