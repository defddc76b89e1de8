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
enum manager_notification {
	MANAGER_READY = 'r',
	MANAGER_WANTS_REFRESH = 'b', /* for its shortcut; board_signs.refreshes tells the answer */
};

enum manager_memory {
	MANAGER_SHM_STATUS,	/* struct board */
	MANAGER_SHM_CORE,	/* the core begins at MANAGER_CORE_AT */
	MANAGER_SHM_EVENTS, /* for event_ring_open() */
	MANAGER_SHM_COUNT
};
#define MANAGER_CORE_OFFSET 4096

/* Questions wait for their turn in a lane, so that those of one kind hold up no others. */
enum request_queue {
	QUEUE_ADMIN,  /* short answers for administrators: `config apply` needs them */
	QUEUE_SHORT,  /* the same for others */
	QUEUE_LONG,   /* events, stories, settings */
	QUEUE_JOB,  /* until an order knows what it has to do */
	QUEUE_CONFIG_CHANGE, /* of the configuration, one at a time */
	QUEUE_VOLUME_STEPS,  /* at the copies of a volume, likewise */
	QUEUE_CYCLE,  /* of what the cluster does by itself */
	QUEUE_PEER_CHECK,  /* the ways of commands to the other nodes are tried */
	QUEUE_WAITING,  /* waits for the cluster or for its client, without a limit */
	QUEUE_COUNT_
};

/* A command for the core, and what came of it. */
struct command {
	struct request;
	uint8_t code; /* enum answer_code */
	uint8_t from; /* where its group was */
	bool wait;    /* its client wants to know how it ends */
	bool submitted; /* the core has seen it; else holdfastd has refused it at once */
};

struct manager_request {
	char method[32]; /* "GetStatus"; in lower case: no client calls that */
	uint8_t queue;
	bool internal;     /* holdfastd asks, and no client */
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
enum manager_msg_kind {
	MANAGER_MSG_ACCEPTED,   /* it works on the question */
	MANAGER_MSG_REPLY_BEGINS,  /* bytes of the reply may be with the client from now on */
	MANAGER_MSG_REPLY_ENDS,    /* that was all of the reply */
	MANAGER_MSG_HEALTH, /* `text` is for `systemctl status`; `number`: not 0 unless all is well */
	MANAGER_MSG_VOLUME_GROWN,   /* the volume `id` has `number` bytes now */
	MANAGER_MSG_PEER_CHECK,   /* `text`: why commands do not reach the node `id`, or "" */
	MANAGER_MSG_VALIDATED, /* the last one: holdfastd is to go on with the call, by `number` or `key` */
	/* holdfastd answers these with a uint64_t, when the board is up to date */
	MANAGER_MSG_REFRESH,
	MANAGER_MSG_ENTER_QUEUE,	 /* answered when it is its turn in the lane `number` */
	MANAGER_MSG_JOB_BEGINS, /* of kind `job`, about `text` and `id`, to reach `number`; its number */
	MANAGER_MSG_JOB_ENDS,	 /* job `number`; `text`: why it has failed, or "" */
};

struct manager_msg {
	uint8_t kind; /* enum word_kind */
	uint8_t job;  /* enum job_kind */
	int32_t pid;
	uint32_t id;
	uint64_t number;
	char text[256];
	struct site_key key;
};

#endif
