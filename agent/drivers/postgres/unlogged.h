/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_UNLOGGED_H
#define HF_AGENT_DRIVERS_POSTGRES_UNLOGGED_H

/*
 * Preserves unlogged tables across a clean restart of the primary (U47). Every server starts as a
 * standby, and PostgreSQL then deletes their files. Hard links keep the files, and
 * recovery_end_command puts them back before any session can use them.
 */

#include "agent/drivers/postgres/prober.h"

#define UNLOGGED_SCRIPT "restore-unlogged" /* name of the script in the runtime directory */

/* Call this before each start of the server. Returns whether there are saved files. */
bool pg_unlogged_save(const struct pg_instance *instance);
/* Deletes the saved files, because another node has become the primary. */
void pg_unlogged_discard(const struct pg_instance *instance);
/*
 * Call this in the job that promotes the server, before the promotion. Writes UNLOGGED_SCRIPT and
 * returns true if saved files exist and are still valid.
 */
bool pg_unlogged_prepare_restore(const struct pg_instance *instance, PGconn *conn);
/* Waits for the end of the promotion, and rebuilds the indexes that need it. */
void pg_unlogged_finish_restore(const struct pg_instance *instance, PGconn *conn);
/*
 * Call this before stopped data leave the control of Holdfast (U52). If the server has last run as
 * a standby, it is promoted once to restore the saved files, and shut down again. No saved file
 * remains. Blocks, and returns false if unlogged tables could not be restored.
 */
bool pg_unlogged_release(const struct pg_instance *instance);

#endif
