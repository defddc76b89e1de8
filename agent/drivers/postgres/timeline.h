/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_TIMELINE_H
#define HF_AGENT_DRIVERS_POSTGRES_TIMELINE_H

/*
 * Keeps the cluster's timelines apart from those that other servers have put into the WAL archive
 * (U35, U36). A placeholder is a history file without ancestors. PostgreSQL skips its number in a
 * promotion, and never follows it.
 */

#include "agent/drivers/postgres/pgdata.h"

#include <libpq-fe.h>

/*
 * Called before a promotion: creates a placeholder for each further timeline that the
 * administrator's restore_command finds. Blocks. A failure is logged as an event.
 */
void pg_timeline_skip_archived(const struct pgdata *data, PGconn *local);
/*
 * Called before a start: removes the placeholders that no timeline has followed, because the server
 * would choose the last one as its target and fail. Returns 0 or -errno.
 */
_must_check_ int pg_timeline_remove_unused_placeholders(const struct pgdata *data);
/* Marks the placeholders as archived that a standby with archive_mode = always has queued. */
void pg_timeline_unqueue_placeholders(const struct pgdata *data);

#endif
