/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_MANAGER_REPORT_TIMELINE_H
#define HF_AGENT_MANAGER_REPORT_TIMELINE_H

/*
 * Reconstructs the timeline of a failover from the event records of all nodes, without side
 * effects. Wall clocks do not determine the order. Each node's events keep the order of its
 * journal, and events of different nodes are ordered by epoch, by causality, and by when this node
 * received them.
 */

#include "include/store.h"

#define TIMELINE_STEPS_MAX    96
#define TIMELINE_EVIDENCE_MAX 6 /* Maximum number of lines in the summary. */
#define TIMELINE_TEXT_SIZE    512

struct history;
struct history_entry;

/* The input of a timeline: all available event records, in ascending order of number. */
struct timeline_source {
	/*
	 * The records after event_names_remap_indexes(), so that an index refers to the same object
	 * in all of them.
	 */
	const struct event_record *records;
	/* The same records with their original indexes and names. */
	const struct event_record *originals;
	size_t n;
	const struct event_names *names; /* Names for the indexes in `records`. */
	/* The interruptions that the records contain (history.h), or NULL. */
	const struct history *history;
};

/* Returns the record as its origin node reported it. */
static inline const struct event_record *timeline_original_record(
	const struct timeline_source *source, const struct event_record *record)
{
	return source->originals + (record - source->records);
}

struct timeline_query {
	uint16_t group; /* UINT16_MAX selects any group. */
	/*
	 * Selects the timeline that contains the event with this number; 0 selects the last
	 * failover.
	 */
	uint64_t number;
};

struct timeline_step {
	const struct event_record *record;
	int64_t at_us; /* Time since the first step. */
	char label[TIMELINE_TEXT_SIZE / 2];
};

struct timeline {
	char title[TIMELINE_TEXT_SIZE];
	size_t n_steps;
	struct timeline_step steps[TIMELINE_STEPS_MAX];
	/* Number of summary sentences, which describe the most important steps. */
	size_t n_evidence;
	/* The summary sentences. The extra entry is for a later placement of the group. */
	char evidence[TIMELINE_EVIDENCE_MAX + 1][TIMELINE_TEXT_SIZE];
	/*
	 * Start and end of the outage, relative to the first step. Each is -1 if it did not happen
	 * or is unknown.
	 */
	int64_t down_us, up_us;
	bool start_unknown; /* The outage began at an unknown time before the first step. */
	bool planned;	    /* The interruption was intended rather than caused by a failure. */
};

/*
 * Builds the timeline that `query` selects. Its steps point into source->records. Returns -ENOENT
 * if there is no such event or no failover.
 */
_must_check_ int timeline_build(const struct timeline_source *source,
				const struct timeline_query *query, struct timeline *ret);

#define TIMELINE_SUMMARIES_MAX 100

/* One entry in the list of timelines. */
struct timeline_summary {
	uint64_t number;	/* The record number that selects this timeline in a query. */
	uint64_t wall_us;	/* Together with `origin`, identifies the timeline on all nodes. */
	uint64_t began_wall_us; /* Start of the timeline, by this node's wall clock. */
	int64_t took_us;	/* Time until the group was online; -1 if unknown or never. */
	int64_t outage_us;	/* Duration of the outage; -1 if unknown. */
	bool planned;		/* The interruption was intended rather than caused by a failure. */
	bool start_unknown;	/* The outage began at an unknown time before `began_wall_us`. */
	char origin[NAME_SIZE], group[NAME_SIZE];
	char title[TIMELINE_TEXT_SIZE];
	/* The interruption whose central event this is, or NULL. Points into source->history. */
	const struct history_entry *interruption;
};
/* Lists the latest interruptions and placements, newest first, and returns their number. */
size_t timeline_list_recent(const struct timeline_source *source,
			    struct timeline_summary rows[TIMELINE_SUMMARIES_MAX]);

/* Summarizes an interruption without building its timeline. `number` is 0 if it has none. */
void timeline_summarize_interruption(const struct timeline_source *source,
				     const struct history_entry *entry,
				     struct timeline_summary *ret);

/* An unfinished fence operation. Times are by this node's clock. */
struct timeline_fence_state {
	/* When fencing began; 0 if the events contain no unfinished operation. */
	uint64_t since_wall_us;
	uint64_t failed_wall_us;
	char failed[TIMELINE_TEXT_SIZE]; /* The latest failure, or empty. */
};
void timeline_get_fence_state(const struct timeline_source *source, uint8_t node,
			      struct timeline_fence_state *ret);

#endif
