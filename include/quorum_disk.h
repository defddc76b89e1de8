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
struct disk_beat {
	uint64_t incarnation; /* of the life that wrote it */
	uint64_t number;      /* of this write in that life, from 1 */
	/* the hold (rules B5 to B9) */
	uint64_t claim;	  /* no two nodes use the same; 0: none */
	uint64_t hold_us; /* the hold that this write gives or renews lasts so long; 0: none */
	uint64_t renewal; /* grows with each write that does so */
	uint64_t epoch;	  /* its views and rows by half of the votes are of no newer epoch (B12) */
	/* what it would say on the LAN (rule B4) */
	uint64_t installed; /* epoch of its view; 0: none */
	node_mask heard;    /* whom it hears there */
	uint8_t mode;	    /* enum node_mode */
	bool empty;	    /* it has no lease, and everything here is stopped */
	bool fit;	    /* nothing keeps the groups from being served there */
};

/* The place for orders to one node (rule B13): "end that life". All zeros: none. */
struct disk_order {
	uint64_t incarnation; /* the life that is to end */
	uint8_t by;	      /* node */
};

/* How the disk is for a node. */
enum disk_state {
	DISK_STATE_NONE, /* none is configured */
	DISK_STATE_STARTING,
	DISK_STATE_WORKS,
	DISK_STATE_LOST,  /* it does not answer, or not in time */
	DISK_STATE_TAKEN, /* somebody else writes to this node's slot (rule B3) */
	DISK_STATE_COUNT_
};

/*
 * ---- Between the agent and `holdfast-disk quorum`: messages of a SOCK_SEQPACKET, which is the
 * program's standard input. Both are of one build, on one machine. ----
 */

/* To the program: a round (CORE_ACTION_DISK), and with `state` STATE_SLOT_BYTES behind it
 * (include/store.h, state_encode()). One at a time. */
struct disk_task {
	uint32_t round;
	bool state, write, rows;
	uint8_t order_to; /* NODE_NONE: no order */
	struct disk_order order;
	struct disk_beat beat;
	uint64_t timeout_us; /* of the disk at present, which is written down, too */
};

enum disk_reply_kind {
	DISK_REPLY_ROWS, /* the state of `node`, STATE_SLOT_BYTES, is behind it */
	DISK_REPLY_DONE, /* the last one of a round */
};

#define DISK_TEXT_SIZE 96

struct disk_reply {
	uint32_t round;
	uint8_t kind; /* enum disk_reply_kind */
	uint8_t node;
	int32_t result;		   /* 0, or -errno: not all of the round is done */
	char text[DISK_TEXT_SIZE]; /* of a failure: what failed, for people */
	struct disk_order order;   /* to this node */
	struct disk_beat beats[NODES_MAX];
};

#endif
