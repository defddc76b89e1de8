/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_QUORUM_DISK_H
#define HF_QUORUM_DISK_H

/*
 * What nodes write down for each other on the quorum disk (docs/disk.md). The core decides what,
 * `disk/` does the reads and writes, and the agent stands between them.
 */

#include "include/cluster.h"

#include <stdbool.h>
#include <stdint.h>

/* The slot of one node. All zeros: it has written nothing yet. */
struct qdisk_heartbeat {
	uint64_t incarnation; /* of the life that wrote it */
	uint64_t number;      /* of this write in that life, from 1 */
	/* the hold (rules B5 to B9) */
	uint64_t claim;	  /* no two nodes use the same; 0: none */
	uint64_t lock_us; /* the hold that this write gives or renews lasts so long; 0: none */
	uint64_t renewal; /* grows with each write that does so */
	uint64_t epoch;	  /* its views and rows by half of the votes are of no newer epoch (B12) */
	/* what it would say on the LAN (rule B4) */
	uint64_t installed; /* epoch of its view; 0: none */
	node_mask reachable;    /* whom it hears there */
	uint8_t mode;	    /* enum node_mode */
	bool empty;	    /* it has no lease, and everything here is stopped */
	bool eligible;	    /* nothing keeps the groups from being served there */
};

/* The place for orders to one node (rule B13): "end that life". All zeros: none. */
struct qdisk_poison_pill {
	uint64_t incarnation; /* the life that is to end */
	uint8_t by;	      /* node */
};

/* How the disk is for a node. */
enum qdisk_state {
	QDISK_STATE_NONE, /* none is configured */
	QDISK_STATE_STARTING,
	QDISK_STATE_OK,
	QDISK_STATE_LOST,  /* it does not answer, or not in time */
	QDISK_STATE_SLOT_CONFLICT, /* somebody else writes to this node's slot (rule B3) */
	QDISK_STATE_COUNT_
};

/*
 * ---- Between the agent and `holdfast-disk quorum`: messages of a SOCK_SEQPACKET, which is the
 * program's standard input. Both are of one build, on one machine. ----
 */

/* To the program: a round (CORE_ACTION_DISK), and with `state` STATE_SLOT_BYTES behind it
 * (include/store.h, state_encode()). One at a time. */
struct qdisk_task {
	uint32_t cycle;
	bool state, write, read_records;
	uint8_t pill_target; /* NODE_NONE: no order */
	struct qdisk_poison_pill pill;
	struct qdisk_heartbeat heartbeat;
	uint64_t timeout_us; /* of the disk at present, which is written down, too */
};

enum qdisk_reply_kind {
	QDISK_REPLY_RECORDS, /* the state of `node`, STATE_SLOT_BYTES, is behind it */
	QDISK_REPLY_DONE, /* the last one of a round */
};

#define QDISK_TEXT_SIZE 96

struct qdisk_reply {
	uint32_t cycle;
	uint8_t kind; /* enum disk_reply_kind */
	uint8_t node;
	int32_t result;		   /* 0, or -errno: not all of the round is done */
	char text[QDISK_TEXT_SIZE]; /* of a failure: what failed, for people */
	struct qdisk_poison_pill pill;   /* to this node */
	struct qdisk_heartbeat heartbeats[NODES_MAX];
};

#endif
