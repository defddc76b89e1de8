/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_RESOURCE_POSTGRES_PROBER_H
#define HF_AGENT_RESOURCE_POSTGRES_PROBER_H

/* Polls the state of the local server, without blocking. */

#include "agent/resource/postgres/server.h"

#include <libpq-fe.h>
#include <poll.h>

/* The result of one probe. Positions are WAL offsets in bytes. */
struct pg_probe {
	ha_time sent_at; /* ZERO: no probe has succeeded since the server started */
	bool standby;
	bool at_end;	    /* a standby has replayed all its WAL and receives no more */
	bool paused;	    /* WAL replay is paused */
	bool sync_commit;   /* synchronous_standby_names has our value */
	bool durable;	    /* synchronous_commit waits for the standby's disk */
	uint64_t local_lsn; /* flushed by a primary, or replayed by a standby */
	uint64_t peer_lsn;  /* flushed by the peer while streaming; otherwise 0 */
};

struct prober {
	struct pg_probe last;
	ha_time due;	       /* time of the next probe */
	ha_time pending_since; /* start of the unanswered probe; NEVER: none */
	struct pollfd wait;    /* the descriptor and events to poll for */
	/* Why a ready server has been rejecting all connections for a while; "" if it has not. */
	char refusal[POSTGRES_TEXT_SIZE];
	/* private */
	ha_time refused_since; /* the first rejection; ZERO: none */
	PGconn *conn;
	bool connecting;
};

/* Call this when the server starts or has exited. */
void prober_reset(struct prober *prober);
/* Advances the probe. `pause_us` is the delay between a reply and the next query. */
void prober_advance(struct prober *prober, const struct pg_instance *instance, const char *peer,
		    uint64_t pause_us);
/*
 * Connects to the local server as superuser, using the libpq function `start`. Returns NULL if the
 * server has no socket yet.
 */
PGconn *prober_connect(const struct pg_instance *instance,
		       PGconn *(*start)(const char *const *, const char *const *, int));

#endif
