/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_GUARD_H
#define HF_AGENT_DRIVERS_POSTGRES_GUARD_H

/*
 * The death of the supervisor begins an immediate shutdown of its server. The guard is a child
 * process that outlives the supervisor, and limits the duration of that shutdown (U45c).
 */

#include "agent/drivers/postgres/server.h"

/* Starts the guard of a running server, unless it was started already. It exits with the server. */
void pg_guard_start(struct proc_watch *guard, const struct pg_server *server);
/* Kills and reaps the guard, if there is one. Call this when the server has exited. */
void pg_guard_stop(struct proc_watch *guard);

#endif
