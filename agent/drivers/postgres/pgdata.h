/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_PGDATA_H
#define HF_AGENT_DRIVERS_POSTGRES_PGDATA_H

/*
 * The data directory of one replica, and the state file next to it that describes its contents
 * (U20). All functions run as the server's user. Unless stated otherwise, they return 0 or -errno.
 */

#include "include/log_position.h"
#include "lib/util/cleanup.h"

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

/* distinguishes our base backups from an administrator's */
#define DATA_LABEL "a new copy by Holdfast"
/* The text of a history file that only occupies its timeline number (U36). */
#define DATA_PLACEHOLDER "# Holdfast skipped this timeline, because the WAL archive had it.\n"

enum pgdata_state {
	/* the state file is missing or describes other data; Holdfast never deletes such data */
	DATA_FOREIGN,
	DATA_COPYING, /* a resync has begun, so the data are incomplete */
	DATA_REWOUND, /* rewound by pg_rewind; not consistent until WAL is replayed */
	DATA_COPIED,  /* copied by pg_basebackup; not consistent until WAL is replayed */
	DATA_CONSISTENT,
	DATA_FORKED, /* consistent, with its own timeline that the peer may not know */
	DATA_AHEAD,  /* consistent, and may have acknowledged commits that the peer lacks */
	DATA_STATE_COUNT_
};

struct pgdata_record {
	enum pgdata_state state;
	uint32_t id;   /* database ID */
	uint32_t peer; /* checksum of the name of the node with the other replica */
	/*
	 * ID of the administrator's forced choice of a primary when these data were copied; 0: none
	 */
	uint32_t chosen;
	/* the last timeline on which these data were the primary; 0: none; UINT32_MAX: unknown */
	uint32_t primary_timeline;
	/* identity of the control file, which changes if a backup is restored */
	uint64_t inode, birth_time_s;
};

struct pgdata {
	const char *path;
	uint32_t id, peer; /* as in the state file; 0: not known yet */
	struct pgdata_record record;
};

/* Parses the text of a state file. Returns -EINVAL if it is malformed. */
int pgdata_parse_record(const char *text, struct pgdata_record *ret);
/* Loads the state file, and validates it against the data directory. */
void pgdata_load_state(struct pgdata *data);
/* Whether data that were consistent have been removed or replaced since. */
bool pgdata_is_replaced(const struct pgdata *data);
/*
 * Sets the node that has the other replica, or NULL if there are several. If the state file names a
 * different node, the state becomes DATA_AHEAD, because the new peer may lack this replica's
 * commits.
 */
void pgdata_set_peer(struct pgdata *data, const char *peer);
/*
 * Writes the state file and syncs it. The file is overwritten in place, so this works on a full
 * disk.
 */
_must_check_ int pgdata_save_state(struct pgdata *data, enum pgdata_state state);

/* Returns the major PostgreSQL version of the data, or 0 if there are no data. */
unsigned int pgdata_major_version(const struct pgdata *data);
/*
 * Returns the system identifier, which all replicas of one database share, or 0 if it is unknown.
 */
uint64_t pgdata_system_identifier(const struct pgdata *data);
/* Whether the directory is empty or missing. */
bool pgdata_is_empty(const struct pgdata *data);
/* Whether there are more databases than initdb creates. */
bool pgdata_has_user_databases(const struct pgdata *data);
/* Whether a backup was restored into the directory, and its recovery has not begun. */
bool pgdata_has_backup_label(const struct pgdata *data);
/* Whether the history file of `timeline` exists and is DATA_PLACEHOLDER. */
bool pgdata_is_placeholder(const struct pgdata *data, uint32_t timeline);
/* Returns the newest timeline that the data directory knows, apart from placeholders. */
uint32_t pgdata_newest_timeline(const struct pgdata *data);
/*
 * Returns the WAL position at which `timeline` ends, according to the history file of a later
 * timeline, or 0 if it is not an ancestor.
 */
uint64_t pgdata_find_timeline_end(const char *history, uint32_t timeline);
/* special value for `timeline` that selects the last entry of the history file */
#define DATA_PARENT 0
/* Returns the last entries of a history file. */
struct log_history pgdata_parse_history(const char *text);

/* Creates standby.signal, so that any server started on these data is read-only. */
_must_check_ int pgdata_create_standby_signal(const struct pgdata *data);
/* Removes standby.signal, for the restart of a primary (U56). */
_must_check_ int pgdata_remove_standby_signal(const struct pgdata *data);
/* Renames the data directory, and returns the new name in `ret`. */
_must_check_ int pgdata_rename_aside(const struct pgdata *data, char ret[static PATH_MAX]);
/* Removes the contents of the data directory. */
_must_check_ int pgdata_remove_contents(const struct pgdata *data);

#endif
