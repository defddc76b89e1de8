/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_IPC_QDISK_H
#define HF_IPC_QDISK_H

/*
 * The data that nodes exchange through the quorum disk (docs/design/disk.md). The core decides the
 * contents, holdfast-disk does the I/O, and the daemon connects the two.
 */

#include "include/cluster.h"

#include <stdbool.h>
#include <stdint.h>

/* The disk heartbeat in the slot of one node. All zeros: the node has not written yet. */
struct qdisk_heartbeat {
	uint64_t incarnation; /* incarnation of the daemon that wrote the slot */
	uint64_t number; /* sequence number of this write within the incarnation, starting at 1 */
	/* `claim`, `lock_us` and `renewal` implement the lock on the quorum disk (B5 to B9). */
	uint64_t claim;	  /* the node's bid for the lock, unique among the nodes; 0: none */
	uint64_t lock_us; /* duration of the lock that this write acquires or renews; 0: none */
	uint64_t renewal; /* increases with each write that acquires or renews the lock */
	/*
	 * During an even split, the node creates no view or record with an epoch above this limit
	 * (B12).
	 */
	uint64_t epoch;
	/* The remaining fields repeat the state in the node's network heartbeat (B4). */
	uint64_t installed;  /* epoch of the node's installed view, or 0 */
	node_mask reachable; /* the peers that the node reaches over the network */
	uint8_t mode;	     /* enum node_mode */
	bool empty;	     /* the node has no lease, and all its resources are stopped */
	bool eligible;	     /* nothing prevents the node from running the groups */
};

/*
 * A poison pill, which tells one incarnation of a node to fence itself (B13). All zeros means that
 * there is no request.
 */
struct qdisk_poison_pill {
	uint64_t incarnation; /* the incarnation that must fence itself */
	uint8_t by;	      /* the requesting node */
};

/* The state of the quorum disk as seen by one node. */
enum qdisk_state {
	QDISK_STATE_NONE, /* no quorum disk is configured */
	QDISK_STATE_STARTING,
	QDISK_STATE_OK,
	QDISK_STATE_LOST,	   /* the disk does not respond, or not in time */
	QDISK_STATE_SLOT_CONFLICT, /* another writer uses this node's slot (B3) */
	QDISK_STATE_COUNT_
};

/*
 * ---- Messages between holdfastd and `holdfast-disk quorum` ----
 *
 * They pass over a SOCK_SEQPACKET, which is the program's standard input. Both sides are the same
 * build, on one machine.
 */

/*
 * Requests one I/O cycle (CORE_ACTION_DISK); only one is outstanding at a time. If `state` is set,
 * STATE_SLOT_BYTES from state_encode_slot() follow.
 */
struct qdisk_task {
	uint32_t cycle;
	bool state, write, read_records;
	uint8_t pill_target; /* NODE_NONE: no poison pill */
	struct qdisk_poison_pill pill;
	struct qdisk_heartbeat heartbeat;
	uint64_t timeout_us; /* the configured timeout, which is also written to the disk */
};

enum qdisk_reply_kind {
	/* followed by the stored state of `node`, which is STATE_SLOT_BYTES long */
	QDISK_REPLY_RECORDS,
	QDISK_REPLY_DONE, /* the last reply of a cycle */
};

#define QDISK_TEXT_SIZE 96

struct qdisk_reply {
	uint32_t cycle;
	uint8_t kind; /* enum qdisk_reply_kind */
	uint8_t node;
	int32_t result;		       /* 0, or -errno if the cycle is incomplete */
	char text[QDISK_TEXT_SIZE];    /* describes a failure */
	struct qdisk_poison_pill pill; /* the poison pill addressed to this node, if any */
	struct qdisk_heartbeat heartbeats[NODES_MAX];
};

#endif
