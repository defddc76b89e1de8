/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_SWITCHOVER_H
#define HF_AGENT_DRIVERS_POSTGRES_SWITCHOVER_H

/*
 * Prepares a planned shutdown of the primary while clients are still being served. This shortens
 * the downtime that clients see (U46). Every step is optional.
 */

#include "lib/util/time.h"

#include <libpq-fe.h>

/* The shutdown begins after this time, even if the preparation is not finished. */
#define SWITCHOVER_PREPARE_US (5 * USEC_PER_SEC)

/* Runs on the primary, as a job. Returns the job's exit status. */
int pg_switchover_prepare_primary(PGconn *conn);
/*
 * The last step of that job: disconnects all WAL receivers except the standbys, because the
 * shutdown would wait for each one to confirm the last record.
 */
int pg_switchover_disconnect_receivers(PGconn *conn);
/*
 * If the primary is preparing a switchover, terminates the standby's queries that block WAL replay.
 * The connections may be NULL.
 */
void pg_switchover_prepare_standby(PGconn *local, PGconn *primary);

#endif
