/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_POSTGRES_DATA_H
#define HF_POSTGRES_DATA_H

/* The data directory of one copy, and the note beside it that says what it is (rule U20). All of it
 * is done as the server's user. Results are 0 or -errno. */

#include "util/cleanup.h"

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#define DATA_LABEL "a new copy by Holdfast" /* tells it from a backup of people */

enum pgdata_state {
	DATA_FOREIGN, /* no note, or one about other data: they are never removed */
	DATA_COPYING, /* half written */
	DATA_REWOUND, /* by pg_rewind, */
	DATA_COPIED,  /* or pg_basebackup: the server has yet to make it consistent */
	DATA_CONSISTENT,
	DATA_FORKED, /* and has a timeline of its own, which the other copy may not know */
	DATA_AHEAD,  /* and may have acknowledged what the other copy lacks */
	DATA_STATE_COUNT_
};

struct pgdata_record {
	enum pgdata_state state;
	uint32_t id;		/* of the database */
	uint32_t peer;		/* the node that had the other copy, as a checksum */
	uint32_t chosen;	/* it was copied after that command (postgres_clearance.chosen) */
	uint64_t inode, birth_time_s; /* of its control file: what is restored in its place has others */
};

struct pgdata {
	const char *path;
	uint32_t id, peer; /* as in the note; 0: not known yet */
	struct pgdata_record record;
};

/* -EINVAL: it is no note. */
int pgdata_parse_record(const char *text, struct pgdata_record *ret);
/* Reads the note, and holds it against the directory. */
void pgdata_load_state(struct pgdata *data);
/* The data were whole, and have been removed or replaced since. */
bool pgdata_is_replaced(const struct pgdata *data);
/* Names the node of the other copy. If the note names another node, this copy counts as ahead. */
void pgdata_set_peer(struct pgdata *data, const char *peer);
/* Writes the note, which is on disk then. It overwrites the former one, so a full disk takes it. */
_must_check_ int pgdata_save_state(struct pgdata *data, enum pgdata_state state);

/* The major version of PostgreSQL that made them; 0: there are no data. */
unsigned int pgdata_major_version(const struct pgdata *data);
/* What all copies of a database have in common, and no other one; 0: not known. */
uint64_t pgdata_system_identifier(const struct pgdata *data);
/* There is nothing to lose, or no directory. */
bool pgdata_is_empty(const struct pgdata *data);
/* More than initdb makes. */
bool pgdata_has_user_databases(const struct pgdata *data);
/* The newest timeline that the data know of. */
uint32_t pgdata_newest_timeline(const struct pgdata *data);
/* Where `timeline` ends, by the history file of a later one; 0: it is none of its ancestors. */
uint64_t pgdata_find_timeline_end(const char *history, uint32_t timeline);
#define DATA_PARENT 0 /* as `timeline`: the last one in it */

/* Whoever starts a server on these data gets one that writes nothing. */
_must_check_ int pgdata_create_standby_signal(const struct pgdata *data);
/* Gives the data directory another name, which `ret` says. */
_must_check_ int pgdata_rename_aside(const struct pgdata *data, char ret[static PATH_MAX]);
/* Leaves an empty directory, or none. */
_must_check_ int pgdata_remove_contents(const struct pgdata *data);

#endif
