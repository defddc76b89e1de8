/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_POSTGRES_PROBER_H
#define HF_POSTGRES_PROBER_H

/* Asks the server of this node how it is, again and again. Never waits. */

#include "postgres/server.h"

#include <libpq-fe.h>
#include <poll.h>

/* One answer. Positions are in the log, in bytes. */
struct pg_probe {
	ha_time sent_at; /* ZERO: nothing was seen since the server was started */
	bool standby;
	bool at_end;	 /* a standby has replayed all that it has, and gets nothing more */
	bool paused;	 /* it replays nothing */
	bool sync_commit;	 /* synchronous_standby_names is ours */
	bool durable;	 /* synchronous_commit waits for the standby's disk */
	uint64_t local_lsn;	 /* on the disk of a primary; replayed by a standby */
	uint64_t peer_lsn; /* on the disk of the other one, while they stream; else 0 */
};

struct prober {
	struct pg_probe last;
	ha_time due;	    /* of the next question */
	ha_time pending_since;	    /* a question has had no answer since then; NEVER: none */
	struct pollfd wait; /* what it waits for */
	/* why a server that is ready has refused each connection for a while; "": it has not */
	char refusal[POSTGRES_TEXT_SIZE];
	/* private */
	ha_time refused_since; /* the first one; ZERO: none */
	PGconn *conn;
	bool connecting;
};

/* For a server that begins, or has ended. */
void prober_reset(struct prober *prober);
/* `pause_us`: from an answer to the next question. */
void prober_advance(struct prober *prober, const struct pg_instance *instance, const char *peer,
		  uint64_t pause_us);
/* As superuser, to the server of this node; `start` is a function of libpq. NULL: it has no socket
 * yet. */
PGconn *prober_connect(const struct pg_instance *instance,
		       PGconn *(*start)(const char *const *, const char *const *, int));

#endif
