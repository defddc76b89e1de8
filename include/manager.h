/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_MANAGER_H
#define HF_INCLUDE_MANAGER_H

/*
 * What holdfastd and holdfast-manager say to each other (docs/manager.md). Both are of one build,
 * so messages are plain structs, each a datagram of a SOCK_SEQPACKET.
 *
 * The manager's standard input brings first the descriptors of enum manager_memory, and then the
 * questions: a struct asking, followed by the parameters as JSON. With each come a connection of
 * its own, the line, and the connection of the client, if somebody waits for a reply.
 */

#include "include/event.h"
#include "include/site.h"

#define MANAGER_PROGRAM "holdfast-manager"

/* What the manager says there, a byte each. */
enum manager_byte {
	MANAGER_READY = 'r',
	MANAGER_WANTS_BOARD = 'b', /* for its shortcut; board_signs.refreshes tells the answer */
};

enum manager_memory {
	MANAGER_BOARD,	/* struct board */
	MANAGER_CORE,	/* the core begins at MANAGER_CORE_AT */
	MANAGER_EVENTS, /* for event_ring_open() */
	MANAGER_MEMORIES
};
#define MANAGER_CORE_AT 4096

/* Questions wait for their turn in a lane, so that those of one kind hold up no others. */
enum lane {
	LANE_ADMIN,  /* short answers for administrators: `config apply` needs them */
	LANE_SHORT,  /* the same for others */
	LANE_LONG,   /* events, stories, settings */
	LANE_ORDER,  /* until an order knows what it has to do */
	LANE_CHANGE, /* of the configuration, one at a time */
	LANE_STEPS,  /* at the copies of a volume, likewise */
	LANE_ROUND,  /* of what the cluster does by itself */
	LANE_REACH,  /* the ways of commands to the other nodes are tried */
	LANE_ASIDE,  /* waits for the cluster or for its client, without a limit */
	LANE_COUNT_
};

/* A command for the core, and what came of it. */
struct command {
	struct request;
	uint8_t code; /* enum answer_code */
	uint8_t from; /* where its group was */
	bool wait;    /* its client wants to know how it ends */
	bool entered; /* the core has seen it; else holdfastd has refused it at once */
};

struct asking {
	char method[32]; /* "GetStatus"; in lower case: no client calls that */
	uint8_t lane;
	bool own;     /* holdfastd asks, and no client */
	bool more;    /* the client takes many replies */
	bool oneway;  /* he takes none */
	bool admin;   /* he may change the configuration, and so see all of it */
	uint8_t from; /* the node of that user */
	uint32_t uid;
	uint32_t id;		/* of the volume or site that an order of holdfastd is about */
	struct command command; /* of the method "command" */
	uint64_t config_number; /* of the configuration that the command's indexes are of */
};

/* What the process of a question says on its line. The end of the line is the end of the process,
 * and the other way round. */
enum word_kind {
	WORD_TAKEN,   /* it works on the question */
	WORD_BEGINS,  /* bytes of the reply may be with the client from now on */
	WORD_ENDS,    /* that was all of the reply */
	WORD_VERDICT, /* `text` is for `systemctl status`; `number`: not 0 unless all is well */
	WORD_GROWN,   /* the volume `id` has `number` bytes now */
	WORD_REACH,   /* `text`: why commands do not reach the node `id`, or "" */
	WORD_CHECKED, /* the last one: holdfastd is to go on with the call, by `number` or `key` */
	/* holdfastd answers these with a uint64_t, when the board is up to date */
	WORD_LOOK,
	WORD_TURN,	 /* answered when it is its turn in the lane `number` */
	WORD_JOB_BEGINS, /* of kind `job`, about `text` and `id`, to reach `number`; its number */
	WORD_JOB_ENDS,	 /* job `number`; `text`: why it has failed, or "" */
};

struct word {
	uint8_t kind; /* enum word_kind */
	uint8_t job;  /* enum job_kind */
	int32_t pid;
	uint32_t id;
	uint64_t number;
	char text[256];
	struct site_key key;
};

#endif
