/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_PEER_EVENT_SYNC_H
#define HF_AGENT_DAEMON_PEER_EVENT_SYNC_H

/*
 * Replicates every node's events to all nodes, so that the survivors can reconstruct the timeline
 * of a dead node. Each node periodically gossips the number of the newest event record that it has
 * from each originating node, and nodes with newer records send them. Lost messages are resent
 * after the next gossip. A node that was down gets only the records that the others still have in
 * memory. docs/design/wire.md describes the envelope of a message, and
 * agent/daemon/peer/event_sync.c its content.
 */

#include "agent/daemon/peer/event_cipher.h"
#include "include/store.h"

#include <stdbool.h>

#define EVENT_SYNC_GOSSIP_US USEC_PER_SEC
/* The gossip period grows by EVENT_SYNC_GOSSIP_US for every EVENT_SYNC_GOSSIP_NODES nodes. */
#define EVENT_SYNC_GOSSIP_NODES 16
#define EVENT_SYNC_BURST	4	 /* maximum number of messages to one peer in one batch */
#define EVENT_SYNC_WINDOW	8	 /* maximum number of unconfirmed messages per peer */
#define EVENT_SYNC_PACE_US	20000ULL /* interval between batches while records remain */
/* delay before a new event is sent, so that several fit into one message */
#define EVENT_SYNC_DELAY_US 3000ULL
/* The minimum gap between batches is this time multiplied by the number of nodes. */
#define EVENT_SYNC_PER_NODE_US 8000ULL
/* a message that is unconfirmed for this long counts as lost */
#define EVENT_SYNC_CONFIRM_US	  (100 * USEC_PER_MSEC)
#define EVENT_SYNC_ABSENT_GOSSIPS 8 /* an unreachable peer gets only every 8th gossip */

/*
 * Callbacks that access the event records, which are in the daemon's store or, in a test, in a
 * list.
 */
struct event_sync_storage {
	/*
	 * Returns the highest origin_number among the stored records of `origin`, or 0 if there are
	 * none.
	 */
	uint64_t (*newest)(void *userdata, uint8_t origin);
	/* Returns the record of `origin` with the lowest number above `after`, or NULL. */
	const struct event_record *(*next)(void *userdata, uint8_t origin, uint64_t after);
	/*
	 * Prepares a copy of a record for another node, by setting local_us to the event's age,
	 * which is at least 0.
	 */
	void (*prepare_copy)(void *userdata, struct event_record *copy);
	/*
	 * Stores a record that another node has sent. Its origin_number is higher than the value
	 * that `newest` returns for its origin.
	 */
	void (*append)(void *userdata, const struct event_record *record);
};

struct event_sync_config {
	uint8_t self, n_nodes;
	size_t message_max; /* maximum size of a message in bytes, HB_EVENT_MSG_MAX */
	struct event_sync_storage storage;
	/* Belongs to the caller. If it is NULL, the output of programs does not reach the peers. */
	const struct event_cipher *cipher;
	void (*send)(void *userdata, uint8_t peer, const void *data, size_t n);
	void *userdata; /* passed to all callbacks */
};

struct event_sync;

_must_check_ int event_sync_new(const struct event_sync_config *config, ha_time now,
				struct event_sync **ret);
struct event_sync *event_sync_free(struct event_sync *replicate);

/* Call this after a local event was stored. */
void event_sync_on_local_event(struct event_sync *replicate, ha_time now);
/* Sets whether a peer is reachable. An unreachable peer gets only occasional gossip. */
void event_sync_set_peer_reachable(struct event_sync *replicate, uint8_t peer, bool reachable);
/* Handles a message from `peer`. Returns -EBADMSG, without any effect, if it is malformed. */
_must_check_ int event_sync_receive(struct event_sync *replicate, uint8_t peer, const void *data,
				    size_t n, ha_time now);

/*
 * Returns the highest event number that any peer has stored for this node. After the loss of the
 * local event file, new events must get higher numbers.
 */
uint64_t event_sync_highest_at_peers(const struct event_sync *replicate);

ha_time event_sync_deadline(const struct event_sync *replicate);
void event_sync_run_timers(struct event_sync *replicate, ha_time now);

#endif
