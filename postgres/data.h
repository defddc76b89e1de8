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

enum data_state {
	DATA_FOREIGN, /* no note, or one about other data: they are never removed */
	DATA_COPYING, /* half written */
	DATA_REWOUND, /* by pg_rewind, */
	DATA_COPIED,  /* or pg_basebackup: the server has yet to make it consistent */
	DATA_WHOLE,
	DATA_FORKED, /* and has a timeline of its own, which the other copy may not know */
	DATA_AHEAD,  /* and may have acknowledged what the other copy lacks */
	DATA_STATE_COUNT_
};

struct data_note {
	enum data_state state;
	uint32_t id;		/* of the database */
	uint32_t other;		/* the node that had the other copy, as a checksum */
	uint32_t chosen;	/* it was copied after that command (postgres_clearance.chosen) */
	uint64_t inode, born_s; /* of its control file: what is restored in its place has others */
};

struct data {
	const char *path;
	uint32_t id, other; /* as in the note; 0: not known yet */
	struct data_note note;
};

/* -EINVAL: it is no note. */
int data_note_parse(const char *text, struct data_note *ret);
/* Reads the note, and holds it against the directory. */
void data_look(struct data *data);
/* The data were whole, and have been removed or replaced since. */
bool data_is_replaced(const struct data *data);
/* Names the node of the other copy. If the note names another node, this copy counts as ahead. */
void data_meet(struct data *data, const char *other);
/* Writes the note, which is on disk then. It overwrites the former one, so a full disk takes it. */
_must_check_ int data_mark(struct data *data, enum data_state state);

/* The major version of PostgreSQL that made them; 0: there are no data. */
unsigned int data_version(const struct data *data);
/* What all copies of a database have in common, and no other one; 0: not known. */
uint64_t data_identity(const struct data *data);
/* There is nothing to lose, or no directory. */
bool data_is_empty(const struct data *data);
/* More than initdb makes. */
bool data_has_databases(const struct data *data);
/* The newest timeline that the data know of. */
uint32_t data_timeline(const struct data *data);
/* Where `timeline` ends, by the history file of a later one; 0: it is none of its ancestors. */
uint64_t data_history_end(const char *history, uint32_t timeline);
#define DATA_PARENT 0 /* as `timeline`: the last one in it */

/* Whoever starts a server on these data gets one that writes nothing. */
_must_check_ int data_make_standby(const struct data *data);
/* Gives the data directory another name, which `ret` says. */
_must_check_ int data_put_aside(const struct data *data, char ret[static PATH_MAX]);
/* Leaves an empty directory, or none. */
_must_check_ int data_remove(const struct data *data);

#endif
