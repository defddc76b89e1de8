/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_ARCHIVE_H
#define HF_AGENT_DRIVERS_POSTGRES_ARCHIVE_H

/*
 * Keeps the WAL archive complete when the primary changes (U40, U41). Only the archiver of the
 * current primary archives. Each standby tracks which files that archiver still has to process, and
 * gives them to its own archiver after a promotion.
 */

#include "agent/drivers/postgres/maintenance.h"

/* Returns whether pg_wal contains files that wait to be archived. */
bool pg_archive_has_backlog(const struct pgdata *data);
void pg_archive_maintain_primary(const struct maintenance_pass *pass);
void pg_archive_maintain_standby(const struct maintenance_pass *pass);

/* The contents of the file DATA.archive/backlog. */
struct archive_backlog {
	uint64_t system_identifier;
	/*
	 * The primary's WAL position. All earlier WAL files are archived, except the files in
	 * `names`.
	 */
	uint32_t timeline;
	uint64_t lsn;
	/* This node was the primary on `timeline`, so its archive status files are accurate. */
	bool own;
	const char *names; /* names of the unarchived files, each preceded by a space */
};
/* Returns false if `text` is malformed. `ret->names` points into `text`. */
bool pg_archive_parse_backlog(const char *text, struct archive_backlog *ret);

#endif
