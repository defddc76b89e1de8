/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_PROBER_H
#define HF_AGENT_DRIVERS_POSTGRES_PROBER_H

/* Polls the state of the local server, without blocking. */

#include "agent/drivers/postgres/server.h"

#include <libpq-fe.h>
#include <poll.h>

/* A standby has two WAL senders during a base backup, and may have left others behind. */
#define PROBE_SENDERS_MAX (4 * POSTGRES_PEERS_MAX)

/* The result of one probe. Positions are WAL offsets in bytes. */
struct pg_probe {
	/* when the last successful probe was sent; zero: none since the server started */
	ha_time sent_at;
	bool standby;
	bool at_end;	    /* a standby has replayed all its WAL and receives no more */
	bool paused;	    /* WAL replay is paused */
	bool overridden;    /* ALTER SYSTEM overrides our synchronous_standby_names */
	bool durable;	    /* synchronous_commit waits for the standby's disk */
	uint64_t local_lsn; /* flushed by a primary, or replayed by a standby */
	/* flushed by the primary, or by the slowest streaming standby; 0: nothing is streaming */
	uint64_t peer_lsn;
	uint64_t received_lsn; /* flushed by a standby since its server started; 0: nothing */
	uint64_t replayed_lsn; /* replayed by the slowest streaming standby; 0: unknown */
	uint64_t standby_lsn[POSTGRES_PEERS_MAX]; /* flushed by each peer; 0: it is not streaming */
	char standby_names[STANDBY_NAMES_SIZE];	  /* synchronous_standby_names */
	/* The WAL senders that serve other replicas, oldest first. */
	struct {
		pid_t pid;	   /* 0: the end of the list */
		unsigned int peer; /* index into postgres_directive.peers; UINT_MAX: unknown */
		char address[INET6_ADDRSTRLEN]; /* from which the peer has connected */
	} senders[PROBE_SENDERS_MAX];
};

struct prober {
	struct pg_probe last;
	ha_time due;	       /* time of the next probe */
	ha_time pending_since; /* start of the unanswered probe; NEVER: none */
	struct pollfd wait;    /* the descriptor and events to poll for */
	/* Why the server keeps rejecting connections although it has started; otherwise "". */
	char refusal[POSTGRES_TEXT_SIZE];
	bool crashed; /* The server has ended our session, because another process has crashed. */
	/* The remaining fields are private. */
	ha_time refused_since; /* time of the first rejected connection; zero: none */
	PGconn *conn;
	bool connecting;
	/*
	 * whether the query has been answered, and whether it has been prepared, on this connection
	 */
	bool answered, prepared;
};

/* Call this when the server starts or has exited. */
void prober_reset(struct prober *prober);
/* Drops the probe in progress, and the positions of the standbys, because they will be stale. */
void prober_discard_probe(struct prober *prober);
/* Advances the probe. `pause_us` is the delay between a reply and the next query. */
void prober_advance(struct prober *prober, const struct pg_instance *instance,
		    const struct postgres_directive *directive, uint64_t pause_us);
/*
 * Connects to the local server as superuser, using the libpq function `start`. Returns NULL if the
 * server has no socket yet.
 */
PGconn *prober_connect(const struct pg_instance *instance,
		       PGconn *(*start)(const char *const *, const char *const *, int));

/* Like prober_connect(), but waits, and the connection also accepts replication commands. */
PGconn *prober_connect_for_replication(const struct pg_instance *instance);

#endif
