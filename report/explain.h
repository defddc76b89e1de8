/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_REPORT_EXPLAIN_H
#define HF_AGENT_REPORT_EXPLAIN_H

/*
 * Tells a failover as a timeline, from the event records of all nodes: a pure function over them.
 * No wall clock decides what came first: each node's events are in the order of its journal,
 * those of different nodes in that of epochs, of what one did since another had done something,
 * and of when this node saw them.
 */

#include "include/store.h"

#define TIMELINE_STEPS_MAX    96
#define TIMELINE_EVIDENCE_MAX 6 /* the whole story in so many lines */
#define TIMELINE_TEXT_SIZE    256

/* All records there are, in ascending order of number. */
struct timeline_source {
	const struct event_record *records; /* an index means the same in all: names_translate() */
	const struct event_record *originals;    /* the same ones with their own indexes and names */
	size_t n;
	const struct event_names *names; /* of the indexes in `records` */
};

/* A record as it was told by the node that it is of. */
static inline const struct event_record *timeline_original_record(const struct timeline_source *source,
						      const struct event_record *record)
{
	return source->originals + (record - source->records);
}

struct timeline_query {
	uint16_t group;	 /* UINT16_MAX: of any group */
	uint64_t number; /* the story around this record; 0: the last failover */
};

struct timeline_step {
	const struct event_record *record;
	int64_t at_us; /* since the first step */
	char label[TIMELINE_TEXT_SIZE / 2];
};

struct timeline {
	char title[TIMELINE_TEXT_SIZE];
	size_t n_steps;
	struct timeline_step steps[TIMELINE_STEPS_MAX];
	size_t n_evidence; /* the steps that matter, as sentences */
	/* and where the group was given since, if it was */
	char evidence[TIMELINE_EVIDENCE_MAX + 1][TIMELINE_TEXT_SIZE];
	/* Since the first step: from when to when nobody was served; -1: that did not happen, or is
	 * not known. */
	int64_t down_us, up_us;
};

/* -ENOENT: there is no such event, or there was no failover. The steps borrow from `records`. */
_must_check_ int timeline_build(const struct timeline_source *source, const struct timeline_query *query,
			 struct timeline *ret);

#define TIMELINE_SUMMARIES_MAX 100

/* One of many stories. */
struct timeline_summary {
	uint64_t number;	/* of the query that tells it */
	uint64_t wall_us;	/* with `origin` the same on all nodes */
	uint64_t began_wall_us; /* by the clock of this node */
	int64_t took_us;	/* until the group was online; -1: it was not */
	int64_t outage_us;	/* -1: not known */
	bool planned;		/* nothing had failed */
	char origin[NAME_SIZE], group[NAME_SIZE];
	char title[TIMELINE_TEXT_SIZE];
};
/* The newest failovers, moves and restarts in place, the newest first. Returns how many. */
size_t timeline_list_recent(const struct timeline_source *source, struct timeline_summary rows[TIMELINE_SUMMARIES_MAX]);

/* An order to fence a node that has not ended. Times are by the clock of this node. */
struct timeline_fence_state {
	uint64_t since_wall_us; /* 0: the records know of none */
	uint64_t failed_wall_us;
	char failed[TIMELINE_TEXT_SIZE]; /* the newest failure; "" */
};
void timeline_get_fence_state(const struct timeline_source *source, uint8_t node, struct timeline_fence_state *ret);

#endif
