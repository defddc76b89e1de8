/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_IPC_MANAGER_H
#define HF_IPC_MANAGER_H

/*
 * The messages between holdfastd and holdfast-manager (docs/design/manager.md). Both are of the
 * same build, so each message is a plain struct in one SOCK_SEQPACKET datagram.
 *
 * On its standard input, the manager first receives the descriptors of enum manager_memory, and
 * then the requests: a struct manager_request, followed by the parameters as JSON. Each request
 * carries its own control socket and, if a client waits for a reply, the client's connection.
 */

#include "include/event.h"
#include "include/ipc/site.h"
#include "include/varlink.h"

#define MANAGER_PROGRAM "holdfast-manager"
/* How often holdfastd has the history updated if there are no events. */
#define MANAGER_HISTORY_US (30 * USEC_PER_SEC)
/* In the state directory. Each update of the history rewrites it. */
#define MANAGER_ALIVE_FILE "history.alive"

/* One-byte messages that the manager sends back on its standard input, which is a socket. */
enum manager_notification {
	MANAGER_READY = 'r',
	/*
	 * Asks holdfastd to refresh the status snapshot, so that the manager can update its cached
	 * status. The counter `refreshes` in struct shm_seqlock changes when the snapshot is ready.
	 */
	MANAGER_WANTS_REFRESH = 'b',
};

enum manager_memory {
	MANAGER_SHM_STATUS, /* struct status_shm */
	MANAGER_SHM_CORE,   /* the core's state, which begins at MANAGER_CORE_OFFSET */
	MANAGER_SHM_EVENTS, /* the event ring, for event_ring_open() */
	MANAGER_SHM_COUNT
};
#define MANAGER_CORE_OFFSET 4096

/* Requests wait in separate queues, so that one class cannot delay the others. */
enum request_queue {
	QUEUE_ADMIN,	     /* short queries from administrators; `config apply` depends on them */
	QUEUE_SHORT,	     /* short queries of other users */
	QUEUE_LONG,	     /* long queries: events, timelines and settings */
	QUEUE_JOB,	     /* the initial queue of jobs and commands */
	QUEUE_CONFIG_CHANGE, /* configuration changes, one at a time */
	QUEUE_VOLUME_STEPS,  /* operations on the replicas of a volume, one job at a time */
	QUEUE_CYCLE,	     /* periodic background tasks */
	QUEUE_PEER_CHECK,    /* checks that commands can be forwarded to each peer */
	QUEUE_HISTORY,	     /* updates of the history files, which may wait for the disk */
	QUEUE_PLAN,	     /* dry runs of operations, which inspect all nodes */
	QUEUE_WAITING,	     /* waiting for the cluster or the client, without a time limit */
	QUEUE_COUNT_
};

/* A command for the core, and its result. */
struct command {
	struct request;
	uint8_t code;	/* enum reply_code */
	uint8_t from;	/* the node on which the affected group ran before the command */
	bool wait;	/* the client waits until the command has completed */
	bool submitted; /* the command reached the core; if false, holdfastd rejected it directly */
};

static inline bool command_begins_maintenance(const struct command *command)
{
	return command->kind == REQUEST_CLUSTER_SUSPEND || command->kind == REQUEST_NODE_SUSPEND ||
	       command->kind == REQUEST_GROUP_SUSPEND;
}

struct manager_request {
	char method[32]; /* such as "GetStatus"; lower-case names are internal */
	uint8_t queue;
	bool internal; /* from holdfastd itself, not from a client */
	bool more;     /* the client accepts multiple replies */
	bool oneway;   /* the client wants no reply */
	bool admin;    /* the client may change the configuration, and thus see all of it */
	uint8_t from;  /* the client's node */
	uint32_t uid;
	char requester[VARLINK_REQUESTER_SIZE]; /* the client, as events name it */
	char typed[VARLINK_REQUESTER_SIZE];	/* see varlink_call_command() */
	uint32_t id;				/* the volume or site of an internal job */
	struct command command; /* the command whose result to report, if `method` is "command" */
	/*
	 * Identifies the version of the configuration to which the object indexes in `command`
	 * refer.
	 */
	uint64_t config_number;
};

/*
 * The messages that a request process sends to holdfastd on its control socket. holdfastd can end
 * the process by closing the socket, and sees the socket close when the process exits.
 */
enum manager_msg_kind {
	MANAGER_MSG_ACCEPTED,	   /* the process is working on the request */
	MANAGER_MSG_EFFECTS_BEGIN, /* from now on, the request must not be retried */
	MANAGER_MSG_REPLY_BEGINS,  /* from now on, the client may have received part of the reply */
	MANAGER_MSG_REPLY_ENDS,	   /* the reply is complete */
	/*
	 * Reports the cluster's health. `text` is for `systemctl status`, and `number` is 0 if the
	 * cluster is healthy.
	 */
	MANAGER_MSG_HEALTH,
	MANAGER_MSG_VOLUME_GROWN, /* volume `id` now has `number` bytes */
	MANAGER_MSG_PEER_CHECK,	  /* `text` says why commands cannot reach node `id`, or is "" */
	/*
	 * The request process has validated the call and exits. holdfastd carries the call out,
	 * with `number` or `key` as its argument.
	 */
	MANAGER_MSG_VALIDATED,
	/*
	 * holdfastd replies to this and the following messages with a uint64_t, after updating the
	 * status snapshot.
	 */
	MANAGER_MSG_REFRESH,
	/* Asks for a place in queue `number`; holdfastd replies when the request may run. */
	MANAGER_MSG_ENTER_QUEUE,
	/*
	 * Announces the start of a job. `job` is its kind, `text` and `id` are the name and ID of
	 * its object, and `number` is its target value. holdfastd replies with the job number.
	 */
	MANAGER_MSG_JOB_BEGINS,
	MANAGER_MSG_JOB_ENDS, /* job `number` has ended; `text` says why it failed, or is "" */
};

struct manager_msg {
	uint8_t kind; /* enum manager_msg_kind */
	uint8_t job;  /* enum job_kind */
	int32_t pid;
	uint32_t id;
	uint64_t number;
	char text[256];
	struct site_key key;
};

#endif
