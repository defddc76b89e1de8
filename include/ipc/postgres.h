/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_IPC_POSTGRES_H
#define HF_IPC_POSTGRES_H

/*
 * The interface between holdfastd, the postgres resource driver and `holdfast-postgres`, which runs
 * PostgreSQL with synchronous standbys (docs/design/postgres.md). The core treats the database like
 * a volume: it decides which replica is used, and when writes may continue without the others.
 *
 * On each node of the group, a supervisor process runs the server. The supervisor keeps running
 * while holdfastd is restarted or upgraded, so their versions may differ. The structs below are
 * therefore sent as JSON objects, over a SOCK_SEQPACKET socket.
 */

#include "include/cluster.h"

#include <jansson.h>
#include <netinet/in.h>

#define POSTGRES_PROGRAM      "holdfast-postgres"
#define POSTGRES_DEFAULT_PORT 5432
/* The time limit of the method DatabaseStep, which may include a checkpoint and a recovery. */
#define POSTGRES_STEP_TIMEOUT_US (1800 * USEC_PER_SEC)
/*
 * The supervisors' directory, below the run directory. For each database it contains the socket
 * NAME.sock, for root only, and a directory NAME owned by the server's user.
 */
#define POSTGRES_DIRECTORY    "postgres"
#define POSTGRES_MESSAGE_SIZE 8192
#define POSTGRES_TEXT_SIZE    96 /* Size of a problem text; the same as that of an event's text. */
#define POSTGRES_SECRET_SIZE  33
#define POSTGRES_PEERS_MAX    (DATABASE_REPLICAS_MAX - 1)

/* Another node that has a replica of the database. */
struct postgres_peer {
	char name[NAME_SIZE];
	char addresses[LINKS_MAX][INET6_ADDRSTRLEN]; /* Unused entries are "". */
	bool member;				     /* The node is a member of the cluster. */
	/* The cluster's record lists this peer's replica as in sync. */
	bool in_record;
	bool unusable;	     /* The peer's replica must be repaired before it can stream. */
	bool out_of_service; /* The node is in standby or maintenance mode, and takes no groups. */
	bool is_successor;   /* A failover could choose this peer, and it has disk space. */
	/* Bit k: heartbeats pass on another link, but not on that of addresses[k] (U59). */
	uint8_t dead_links;
};

/* Returns whether `address` is that of the peer on one of `links`, a set like `dead_links`. */
bool postgres_is_on_links(const struct postgres_peer *peer, const char *address, uint8_t links);

/*
 * An instruction that says what the local replica may do now. holdfastd sends it after connecting,
 * and after each change.
 */
struct postgres_directive {
	/* All other replicas, sorted by node ID. */
	struct postgres_peer peers[POSTGRES_PEERS_MAX];
	uint8_t n_peers;
	bool stays_online;   /* The group should run, so another primary will follow a demotion. */
	bool strict;	     /* Commits always need a standby. */
	bool in_maintenance; /* Maintenance mode applies, so a stalled server is not killed. */
	bool blocked; /* The lease filter blocks a primary, so no standby can stream (L41). */
	bool clients_cut_off; /* Clients cannot reach the group on this node (G16). */
	char peer[NAME_SIZE]; /* the peer to follow, if `follow` is set; otherwise any peer */
	/* The addresses of the peer, best first, and of this node. Unused entries are "". */
	char peer_addresses[LINKS_MAX][INET6_ADDRSTRLEN],
		local_addresses[LINKS_MAX][INET6_ADDRSTRLEN];
	/* The secret, in hexadecimal, with which the replicas authenticate to each other. */
	char secret[POSTGRES_SECRET_SIZE];
	uint32_t timeout_ms; /* how long writes wait for a hung standby */
	uint16_t ratio;	     /* the timeout ratio, which also applies to `timeout_ms` */
	bool peer_is_member; /* the peer is a member of the cluster */
	bool follow; /* The peer is the primary, and the replica may stream from it (U28). */
	bool stale;  /* the cluster does not list this replica as up to date (U3) */
	/*
	 * If an administrator has forced the choice of a replica, the number of that request (U12);
	 * otherwise 0.
	 */
	uint32_t chosen;
	bool newest_unknown; /* the cluster does not know which replica is the newest (U11) */
	/*
	 * Sequence number of this instruction. The supervisor acknowledges it in
	 * postgres_report.applied.
	 */
	uint32_t number;
	/*
	 * The cluster has saved the list of in-sync replicas from the report that `change`
	 * identifies (U4).
	 */
	bool recorded;
	uint32_t change;
};

/*
 * The topics of warnings: conditions that an administrator should correct, but that affect no
 * decision. A replica has at most one warning per topic. Events carry these numbers, so add new
 * topics at the end.
 */
enum postgres_warning {
	PG_LAST_ACTION,	    /* not a warning: the latest automatic action, which is only logged */
	PG_WARNING_ARCHIVE, /* WAL cannot be archived at present */
	PG_WARNING_ARCHIVE_GAP,	 /* WAL was lost before it was archived */
	PG_WARNING_CONFIG_ERROR, /* a configuration file is invalid */
	PG_WARNING_SLOTS, /* a replication slot would not survive a failover, or is left over */
	PG_WARNING_REPLAY_LAG, /* the standby's replay is delayed */
	PG_WARNING_SETTINGS,   /* settings differ between the nodes */
	PG_WARNING_HBA,	       /* pg_hba.conf differs between the nodes */
	PG_WARNING_DURABILITY, /* a setting weakens durability */
	PG_WARNING_RESTART,    /* a setting waits for a restart */
	PG_WARNING_STALL,      /* the server or its disk does not work */
	PG_WARNING_SPACE,      /* a disk is nearly full */
	PG_WARNING_COUNT_
};

/*
 * The state of the local replica. The supervisor sends it after the first postgres_directive, and
 * after each change.
 */
struct postgres_report {
	uint8_t replica_state; /* enum replica_state */
	uint8_t percent;       /* progress of a resync; otherwise 0 */
	uint32_t applied;      /* sequence number of the last postgres_directive that was applied */
	struct database_observed database;
	struct log_history history; /* the ancestors of `database.position` */
	/* The WAL position that a write quorum has stored. Only a primary reports it (U30). */
	struct log_position acknowledged;
	/* A counter that changes whenever the role, `in_sync`, `frozen` or `ahead` changes. */
	uint32_t change;
	/*
	 * The nodes whose replicas the cluster should record as in sync, separated by spaces (U22,
	 * U26). It is "" if there is nothing to report.
	 */
	char in_sync[DATABASE_REPLICAS_MAX * NAME_SIZE];
	bool frozen;  /* commits are blocked */
	bool ahead;   /* this replica may have acknowledged commits that the other lacks */
	bool stalled; /* The primary was killed, although its processes may still exist (U45). */
	int64_t behind_bytes;		  /* WAL that a standby has yet to replay; -1: unknown */
	char problem[POSTGRES_TEXT_SIZE]; /* a problem to show to the administrator; "": none */
	char warnings[PG_WARNING_COUNT_][POSTGRES_TEXT_SIZE]; /* by topic; "": none */
};

static inline uint64_t postgres_standby_timeout_us(const struct postgres_directive *d)
{
	return ha_time_scale(d->timeout_ms * USEC_PER_MSEC, d->ratio);
}

/*
 * Implemented in lib/ipc/postgres.c. The encoders return a new object, or NULL if
 * memory is short. The decoders return -EINVAL for an invalid message.
 */
json_t *postgres_directive_to_json(const struct postgres_directive *d);
int postgres_directive_from_json(const json_t *json, struct postgres_directive *ret);
json_t *postgres_report_to_json(const struct postgres_report *report);
int postgres_report_from_json(const json_t *json, struct postgres_report *ret);

/* Sends a message without blocking, and takes ownership of `json`. Returns -errno on failure. */
int postgres_send_message(int fd, json_t *json);
/*
 * Receives one message, which the caller owns. Returns -EAGAIN if no message is available yet, or
 * another -errno if the connection has failed.
 */
int postgres_receive_message(int fd, json_t **ret);
/* Connects to the supervisor of this database. Returns a non-blocking descriptor or -errno. */
int postgres_connect_supervisor(const char *run_directory, const char *name);
/*
 * Creates the listening socket of the supervisor, replacing the socket of a previous supervisor.
 * Returns a descriptor or -errno.
 */
int postgres_listen_for_agent(const char *run_directory, const char *name);

#endif
