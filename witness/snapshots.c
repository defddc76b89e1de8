/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Takes the offers of one cluster's data nodes, and answers their fetches (WT3, WT4). */
#include "witness/service.h"

#include <errno.h>

/* New settings need a new core, which costs about as much as this many offers. */
#define NEW_CORE_TOKENS 40

/* ---- offers ---- */

/* Returns the node's entry, or else the one that has been idle for the longest time. */
static struct witness_incoming *choose_entry(struct witness_incoming *entries, uint8_t node)
{
	struct witness_incoming *oldest = &entries[0];

	for (size_t i = 0; i < WITNESS_ASSEMBLIES; i++) {
		struct witness_incoming *entry = &entries[i];

		if (entry->assembly && entry->node == node)
			return entry;
		if (ha_time_before(entry->updated_at, oldest->updated_at))
			oldest = entry;
	}
	return oldest;
}

/* Returns the buffer for a chunk, or NULL. A transfer of one chunk needs no memory of its own. */
static struct witness_assembly *get_assembly(struct witness_cluster *cluster,
					     struct witness_incoming *entries,
					     const struct hb_decoded *decoded)
{
	struct witness_incoming *entry;

	if (decoded->chunk.n == decoded->chunk.size)
		return &cluster->service->scratch->small_offer;
	entry = choose_entry(entries, decoded->from);
	if (!entry->assembly)
		entry->assembly = calloc(1, sizeof *entry->assembly);
	entry->node = decoded->from;
	entry->updated_at = cluster->service->now;
	return entry->assembly;
}

static int take_offer(struct witness_cluster *cluster, const struct witness_assembly *assembly)
{
	_cleanup_free_ uint8_t *copy = NULL;
	struct sealed_snapshot sealed;
	struct snapshot_offer offer;
	uintptr_t old_core = (uintptr_t)cluster->core;
	int r;

	r = witness_decode_offer(assembly->data, assembly->size, &offer, &sealed);
	if (r < 0)
		return r;
	if (!witness_cluster_spend(cluster, BUDGET_OFFERS, 1))
		return 0;
	copy = malloc(sealed.n);
	if (!copy)
		return -ENOMEM;
	memcpy(copy, sealed.data, sealed.n);
	r = core_witness_take_offer(&cluster->core, &offer);
	if (r <= 0)
		return r;
	free(cluster->sealed);
	cluster->sealed = TAKE_PTR(copy);
	cluster->n_sealed = (uint32_t)sealed.n;
	if ((uintptr_t)cluster->core != old_core) {
		witness_cluster_adopt_core(cluster);
		witness_cluster_charge(cluster, BUDGET_OFFERS, NEW_CORE_TOKENS);
	}
	witness_cluster_step(cluster, &(struct core_event){.type = CORE_EVENT_TICK});
	return 0;
}

const struct witness_assembly *witness_snapshots_assemble(struct witness_cluster *cluster,
							  struct witness_incoming *entries,
							  const struct hb_decoded *decoded,
							  const struct witness_route *route)
{
	struct witness_assembly *assembly;

	/* A recording that is sent from elsewhere must not displace the chunks of a real offer. */
	if (!witness_routes_find_path(cluster, decoded->from, route))
		return NULL;
	if (!witness_cluster_spend(cluster, BUDGET_CHUNKS_IN, 1))
		return NULL;
	assembly = get_assembly(cluster, entries, decoded);
	return assembly && witness_assemble_chunk(assembly, &decoded->chunk) ? assembly : NULL;
}

void witness_snapshots_receive_offer(struct witness_cluster *cluster,
				     const struct hb_decoded *decoded,
				     const struct witness_route *route)
{
	const struct witness_assembly *assembly =
		witness_snapshots_assemble(cluster, cluster->offers, decoded, route);
	int r = assembly ? take_offer(cluster, assembly) : 0;

	if (r < 0)
		witness_cluster_log(cluster, LOG_LEVEL_WARNING,
				    "cannot take the records and settings of node %s: %s. Upgrade "
				    "this witness, or let it join the cluster again",
				    cluster->ticket.settings.nodes[decoded->from].name,
				    strerror(-r));
}

/* ---- fetches ---- */

/*
 * Returns how many chunks may be sent. A fetch can be replayed with the address of a victim, so an
 * unknown address gets only a trickle. That suffices for a node that has lost its state (WT12).
 */
static unsigned int spend_reply_budget(struct witness_cluster *cluster, bool is_known_address)
{
	unsigned int needed = witness_count_reply_chunks(cluster->n_sealed), granted = 0;

	if (is_known_address)
		return witness_cluster_spend(cluster, BUDGET_CHUNKS_OUT, needed) ? needed : 0;
	while (granted < needed && witness_cluster_spend(cluster, BUDGET_UNKNOWN_PEERS, 1))
		granted++;
	return granted;
}

void witness_snapshots_send_reply(struct witness_cluster *cluster, const struct witness_path *path,
				  const struct witness_route *route, unsigned int n_chunks)
{
	struct witness_transfer *reply = &cluster->service->scratch->reply;

	reply->n_sent = cluster->n_chunks_sent; /* Continue where the previous reply ended. */
	for (unsigned int i = 0; i < n_chunks; i++) {
		uint8_t datagram[HB_DATAGRAM_MAX];
		size_t n =
			witness_encode_next_chunk(reply, &cluster->limits, &cluster->key, datagram);

		witness_socket_send(witness_routes_get_socket(cluster, path), route, datagram, n);
	}
	cluster->n_chunks_sent = reply->n_sent;
}

void witness_snapshots_answer_fetch(struct witness_cluster *cluster, uint8_t node,
				    const struct witness_route *route)
{
	const struct witness_path *path = witness_routes_find_path(cluster, node, route);
	const struct sealed_snapshot sealed = {.id = core_witness_get_label(cluster->core)->id,
					       .data = cluster->sealed,
					       .n = cluster->n_sealed};
	struct witness_transfer *reply = &cluster->service->scratch->reply;
	unsigned int n_chunks;

	if (sealed.n == 0)
		return;
	n_chunks = spend_reply_budget(cluster, path != NULL);
	if (n_chunks == 0)
		return;
	witness_prepare_reply(cluster->ticket.settings.self, &sealed, reply);
	witness_snapshots_send_reply(cluster, path, route, n_chunks);
}
