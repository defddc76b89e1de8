/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_SENDERS_H
#define HF_AGENT_DRIVERS_POSTGRES_SENDERS_H

/*
 * Ends the WAL senders that would keep a standby from streaming or the primary from stopping
 * (U45b). It uses signals, because a stopping server accepts no SQL. Nothing here blocks.
 */

#include "agent/drivers/postgres/prober.h"

/* Zero-initialize this. The fields are private. */
struct pg_senders {
	struct watched_sender {
		pid_t pid;
		uint64_t switches; /* the number of context switches at `ran_at` */
		ha_time ran_at;	   /* when the process was last known not to be suspended */
		bool ended;
	} watched[PROBE_SENDERS_MAX];
};

/* Call this several times a second while the server is the primary. `last` lists its senders. */
void pg_senders_check(struct pg_senders *senders, const struct pg_server *server,
		      const struct pg_probe *last, const struct postgres_directive *directive);

#endif
