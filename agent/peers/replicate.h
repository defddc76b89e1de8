/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_PEERS_REPLICATE_H
#define HF_AGENT_PEERS_REPLICATE_H

/*
 * Copies of every node's events on every node, so that the survivors can tell the story of a dead
 * one. Each node gossips, per origin, the newest record that it has; whoever has later ones sends
 * them. What is lost is sent again after the next gossip. An absent node later gets what the
 * others still have in memory, no more. Blob format: docs/wire.md has the envelope, replicate.c
 * the content.
 */

#include "include/store.h"

#include <stdbool.h>

#define EVENT_SYNC_GOSSIP_US	 USEC_PER_SEC
#define EVENT_SYNC_GOSSIP_NODES	 16	  /* so many take a period more */
#define EVENT_SYNC_BURST		 4	  /* blobs to one peer in one turn */
#define EVENT_SYNC_WINDOW	 8	  /* blobs that may be unconfirmed */
#define EVENT_SYNC_PACE_US	 20000ULL /* between turns while something is left to send */
#define EVENT_SYNC_DELAY_US	 3000ULL  /* from a new event to its sending: several go together */
#define EVENT_SYNC_PER_NODE_US	 8000ULL  /* between two turns, for each node there is */
#define EVENT_SYNC_CONFIRM_US	 (100 * USEC_PER_MSEC) /* unconfirmed so long after: lost */
#define EVENT_SYNC_ABSENT_GOSSIPS 8 /* to a silent peer only every 8th gossip is sent */

/* Where the records are: the agent's store, or a list in a test. */
struct event_sync_storage {
	uint64_t (*newest)(void *userdata, uint8_t origin); /* its highest number here; 0: none */
	/* The record of `origin` with the lowest number above `after`; NULL: none. */
	const struct event_record *(*next)(void *userdata, uint8_t origin, uint64_t after);
	/* Makes a copy for another node: here_us is how long ago it was, not below 0. */
	void (*prepare_copy)(void *userdata, struct event_record *copy);
	/* Adds such a copy of another node; its origin_number is above newest(). */
	void (*append)(void *userdata, const struct event_record *record);
};

struct event_sync_config {
	uint8_t self, n_nodes;
	size_t message_max; /* bytes of one blob, HB_BLOB_MAX */
	struct event_sync_storage storage;
	void (*send)(void *userdata, uint8_t peer, const void *data, size_t n);
	void *userdata; /* of all callbacks */
};

struct event_sync;

_must_check_ int event_sync_new(const struct event_sync_config *config, ha_time now,
			       struct event_sync **ret);
struct event_sync *event_sync_free(struct event_sync *replicate);

/* This node has a new event of its own. */
void event_sync_on_local_event(struct event_sync *replicate, ha_time now);
/* A peer is heard, or not any more: nothing is sent to it then but rare gossip. */
void event_sync_set_peer_reachable(struct event_sync *replicate, uint8_t peer, bool reachable);
/* A blob of `peer`. -EBADMSG: malformed, nothing was taken from it. */
_must_check_ int event_sync_receive(struct event_sync *replicate, uint8_t peer, const void *data,
				   size_t n, ha_time now);

/* The highest number of this node's events that a peer has: after a lost event file new ones must
 * be numbered above it. */
uint64_t event_sync_highest_at_peers(const struct event_sync *replicate);

ha_time event_sync_deadline(const struct event_sync *replicate);
void event_sync_run_timers(struct event_sync *replicate, ha_time now);

#endif
