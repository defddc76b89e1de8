/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_OCF_POSITION_H
#define HF_AGENT_DRIVERS_OCF_POSITION_H

/*
 * The replication position of one instance, as printed by a replication check (G82). The format is
 * described in holdfast-ocf(8). This module does no I/O.
 */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define POSITION_TEXT_SIZE   2048
#define POSITION_STREAM_SIZE 64
#define POSITION_POINTS_MAX  64
#define POSITION_UNKNOWN     "position=unknown"
#define POSITION_NONE	     "position=none"

enum point_kind {
	POINT_CURRENT, /* the position of the instance's last write */
	POINT_HISTORY, /* a position in an earlier stream that the instance's data include */
	POINT_ALIAS    /* like POINT_HISTORY, but nothing has been written since */
};

/* An offset in one stream of writes, such as a GTID or a Redis replication ID with its offset. */
struct position_point {
	enum point_kind kind;
	char stream[POSITION_STREAM_SIZE];
	uint64_t offset;
};

struct position {
	bool unknown; /* The instance has kept its data across a restart, but not its position. */
	bool empty;   /* The instance holds no data. */
	bool link_up; /* The instance receives and applies the writes of another instance. */
	bool writes_failing; /* The instance answers, but cannot store writes. */
	size_t n_points;
	struct position_point points[POSITION_POINTS_MAX];
	char text[POSITION_TEXT_SIZE]; /* the parsed words, on one line */
};

/* Parses the output of a check. Returns false if `text` is NULL or malformed; *ret is then zero. */
bool position_parse(const char *text, struct position *ret);
/*
 * Returns whether position `a` provably includes every write of position `b`. Returns false if
 * either position has no stream offsets.
 */
bool position_contains(const struct position *a, const struct position *b);
/*
 * Returns whether the position has moved backwards, that is, whether `now` has a lower offset than
 * `earlier` in any stream of `earlier`.
 */
bool position_went_back(const struct position *now, const struct position *earlier);
/*
 * Returns whether `now` still has the writes of `earlier`, but names an older one as its last.
 * Such a position says nothing about the writes since `earlier`.
 */
bool position_returned_to_history(const struct position *now, const struct position *earlier);

#endif
