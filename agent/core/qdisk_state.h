/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_CORE_QDISK_STATE_H
#define HF_AGENT_CORE_QDISK_STATE_H

/* The part of the core's state (agent/core/state.h) that belongs to the quorum disk. */

#include "include/core.h"

enum qdisk_lock_phase { DISK_IDLE, DISK_CLAIMING, DISK_HOLDING, DISK_CONTESTED };

/* What another node has written to the quorum disk. */
struct qdisk_peer_slot {
	struct qdisk_heartbeat slot; /* the contents of the node's slot at the last read */
	bool read;
	ha_time lock_since; /* time of the first read that showed the current lock fields */
	ha_time written;    /* when a read last showed a change in the slot; ZERO: never */
	/* the node's newest incarnation that has written a lock to its slot */
	uint64_t locked_incarnation;
	/*
	 * When the node began to report a working quorum disk. Its writes should be visible from
	 * then on. ZERO if the node reports no working disk.
	 */
	ha_time expected;
};

/* The quorum disk (docs/design/disk.md). */
struct quorum_disk {
	uint8_t state; /* enum qdisk_state */
	uint8_t phase; /* enum qdisk_lock_phase */
	/* This node has taken over the slot that it wrote before it restarted (B9). */
	bool inherited;
	/*
	 * the sequence number that the previous incarnation left in this node's slot; used until
	 * `inherited` is set
	 */
	uint64_t inherited_number;
	ha_time inherited_number_at; /* when `inherited_number` was first read */
	/* The rating of this node's half: it is not HALF_UNFIT; it is HALF_LOST_CLIENTS. */
	bool can_serve, lost_clients;
	/* IDs of the I/O cycle in progress (0: none) and of the most recent cycle */
	uint32_t round, last_round;
	ha_time sent, next; /* start times of the most recent I/O cycle and of the next one */
	ha_time retry_at;   /* earliest time for the next cycle after a failed one */
	/*
	 * end times of the last successful I/O cycle and of the cycle that preceded the last lock
	 * claim
	 */
	ha_time succeeded_at, claim_read_at;
	/*
	 * This node must not claim the lock before this time, because the disk may have lost the
	 * entry of a lock that another node still holds.
	 */
	ha_time no_claim_until;
	/* A node in the other half has held the disk lock since this node last renewed the lock. */
	bool overtaken;
	uint64_t took_us;
	ha_time unresponsive_at;     /* when the disk was last found unresponsive (L39) */
	ha_time slow_until;	     /* The disk is reported as slow until this time (B7a). */
	struct qdisk_heartbeat slot; /* this node's slot as last written */
	/*
	 * This node's disk lock has ended, but other nodes may still consider it valid until this
	 * time.
	 */
	ha_time stale_lock_until;
	node_mask half; /* the nodes on this side of an even split, or 0 */
	/* when the split began, or a rival node last won the race for the lock */
	ha_time half_since;
	uint8_t yields; /* consecutive races for the lock that a rival node has won */
	/* the nodes that this node's disk lock excludes, or will exclude once it is acquired */
	node_mask against;
	ha_time lock_until; /* when this node's disk lock expires; ZERO: it is not held */
	/*
	 * the highest epoch that this node has reserved on the disk for views with half of the
	 * votes (B12)
	 */
	uint64_t epoch;
	/*
	 * `digest` covers the records that this node has stored on the quorum disk.
	 * `digest_in_flight` covers the records that are being written.
	 */
	uint64_t digest, digest_in_flight;
	/*
	 * `replaces`: the current I/O cycle overwrites this node's records on the quorum disk.
	 * `replaced`: the records have already been overwritten during this incarnation.
	 */
	bool replaces, replaced;
	/*
	 * `writers`: the peers that are updating their slots. `disk_only`: the writers that have
	 * been logged as visible on the quorum disk but unreachable on the network.
	 */
	node_mask writers, disk_only;
	node_mask on_other_disk; /* peers that write to a different disk (B3a) */
	/* for each node, the incarnation for which a poison pill was written (B13) */
	uint64_t poisoned[NODES_MAX];
	/* the incarnation of this node at which a poison pill is aimed */
	uint64_t pill_incarnation;
	ha_time pill_read_at;  /* when the poison pill was first read */
	uint64_t pill_handled; /* the incarnation of this node whose poison pill has been handled */
	struct qdisk_peer_slot seen[NODES_MAX];
};

#endif
