/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LOG_POSITION_H
#define HF_LOG_POSITION_H

/* Positions in the write-ahead log (WAL) of a database, and the sizes of its quorums. */

#include <stdbool.h>
#include <stdint.h>

#define DATABASE_REPLICAS_MAX 5

/* The end of a WAL record. All zeros means that the position is unknown. */
struct log_position {
	uint64_t lsn;	   /* offset in the WAL, in bytes */
	uint32_t timeline; /* Each promotion begins a timeline with a higher number. */
};

/* How many promotions in a row may end before one of them has published a position (U29). */
#define LOG_HISTORY_DEPTH 16

/* Where the most recent ancestors of a timeline end, newest first. Unused entries are zero. */
struct log_history {
	struct log_position ends[LOG_HISTORY_DEPTH];
};

/*
 * Orders positions by timeline, and within a timeline by offset. This says which has more WAL only
 * if both descend from the acknowledged position; see log_position_in_history().
 */
static inline bool log_position_before(struct log_position a, struct log_position b)
{
	return a.timeline != b.timeline ? a.timeline < b.timeline : a.lsn < b.lsn;
}

static inline bool log_position_equal(struct log_position a, struct log_position b)
{
	return a.timeline == b.timeline && a.lsn == b.lsn;
}

/*
 * Returns how far `position`, whose ancestors are `history`, counts towards a history that contains
 * `acknowledged` (U29). A later timeline that does not descend from `acknowledged` counts only up
 * to the point where it left that history, or not at all if that point is unknown.
 */
static inline struct log_position log_position_in_history(struct log_position position,
							  const struct log_history *history,
							  struct log_position acknowledged)
{
	if (!acknowledged.timeline || position.timeline <= acknowledged.timeline)
		return position;
	for (unsigned int i = 0; i < LOG_HISTORY_DEPTH && history->ends[i].timeline; i++)
		if (history->ends[i].timeline <= acknowledged.timeline)
			return log_position_before(history->ends[i], acknowledged)
				       ? history->ends[i]
				       : position;
	return (struct log_position){.timeline = 1};
}

/*
 * Returns the number of replicas that must store a commit before it is acknowledged, which is a
 * majority of `replicas` (U21).
 */
static inline unsigned int database_write_quorum(unsigned int replicas)
{
	return replicas / 2 + 1;
}

/*
 * Returns the number of replicas that must be consulted to be sure that at least one of them
 * belongs to any given write quorum (U29).
 */
static inline unsigned int database_read_quorum(unsigned int replicas)
{
	return replicas + 1 - database_write_quorum(replicas);
}

#endif
