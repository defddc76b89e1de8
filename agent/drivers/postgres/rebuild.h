/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_REBUILD_H
#define HF_AGENT_DRIVERS_POSTGRES_REBUILD_H

/*
 * Prepares the directories of a replica for pg_rewind or pg_basebackup (U48, U49). A replica
 * consists of the data directory and its external directories: the tablespaces and a separate WAL
 * directory. Unless stated otherwise, the functions return 0 or -errno.
 */

#include "agent/drivers/postgres/prober.h"

/* Records where pg_wal points, so that the location survives the loss of the data directory. */
void pg_rebuild_remember_wal_directory(const struct pgdata *data);
/* Returns whether the WAL has a separate directory, and its path in `ret`. */
bool pg_rebuild_find_wal_directory(const struct pgdata *data, char ret[static PATH_MAX]);
/*
 * Checks that the planned base backup or rewind can succeed without touching unrelated files. If it
 * cannot, returns false with the reason in `errmsg`.
 */
bool pg_rebuild_check(const struct pgdata *data, PGconn *primary, bool base_backup,
		      char errmsg[static POSTGRES_TEXT_SIZE]);
/* Empties all directories that pg_basebackup will fill. */
_must_check_ int pg_rebuild_empty_directories(const struct pgdata *data, PGconn *primary);
/* Removes the list of directories that the base backup was filling. Call this after its success. */
void pg_rebuild_finish(const struct pgdata *data);
/* Copies the WAL of `timeline` from `fork_lsn` on into a directory beside the data directory. */
_must_check_ int pg_rebuild_keep_diverged_wal(const struct pgdata *data, uint32_t timeline,
					      uint64_t fork_lsn);

#endif
