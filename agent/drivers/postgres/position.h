/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_POSITION_H
#define HF_AGENT_DRIVERS_POSTGRES_POSITION_H

/*
 * Determines how far the WAL of the local replica reaches, and whether it is intact (U28, U31,
 * U32). These functions block, so only jobs call them.
 */

#include "agent/drivers/postgres/prober.h"

/*
 * Waits until the local standby has stopped receiving WAL and has replayed everything received, and
 * then returns its position. Ends sessions that delay the replay. `conn` must be a replication
 * connection. *ret_complete says whether all received WAL could be replayed. Returns false if a
 * query fails.
 */
bool pg_position_read_final(PGconn *conn, struct log_position *ret, bool *ret_complete);
/* Reads the ancestors of a timeline. A missing file means none. Returns false on other errors. */
bool pg_position_read_history(const struct pgdata *data, uint32_t timeline,
			      struct log_history *ret);
/*
 * Returns whether the local WAL, which ends at `position`, is known to differ from the primary's
 * WAL although both have the same timeline ID.
 */
bool pg_position_is_on_other_branch(PGconn *primary, const struct pgdata *data,
				    struct log_position position);
/* Returns whether WAL that the server needs to reach a consistent state is known to be damaged. */
bool pg_position_is_wal_damaged(const struct pgdata *data);

#endif
