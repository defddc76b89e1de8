/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_REPORT_EXPLAIN_INTERNAL_H
#define HF_AGENT_REPORT_EXPLAIN_INTERNAL_H

/* explain.c finds a story and its steps, explain_words.c has the words. Pure. */

#include "report/explain.h"
#include "include/core.h"

/*
 * Brings the boot-time clocks of several nodes onto that of one of them. A clock is that of one
 * life of a node: it may begin anew with the next. This node has noted for each event when it was
 * on its own clock, so two clocks that it has seen in the same life of its own are known to
 * each other, whatever the time of day was anywhere. Pure.
 */

#define EXPLAIN_LIVES_MAX 128

struct explain_life {
	uint8_t origin;
	bool related; /* to the reference; else by the time of day on this node */
	uint64_t incarnation, here_incarnation;
	int64_t near_us;  /* on its own clock, when it was next to the anchor */
	int64_t lag_us;	  /* of it behind the clock of this node, then */
	int64_t shift_us; /* added to an instant of it */
};

struct explain_clock {
	const struct event_record *anchor; /* of the life whose clock counts */
	size_t n;
	struct explain_life lives[EXPLAIN_LIVES_MAX]; /* those next to the anchor first */
};

struct story {
	const struct explain_source *source;
	const struct event_record *anchor; /* GROUP_PLACED, GROUP_BLOCKED; or any event */
	const struct event_record *silent; /* why: the owner was declared failed; may be NULL */
	const struct event_record *cut;	   /* why: clients do not reach the owner; may be NULL */
	const struct event_record *end; /* GROUP_ONLINE, GROUP_FAILED, GROUP_BLOCKED; may be NULL */
	int64_t end_us;			/* on the clock of the anchor, as all these */
	/* Who served clients before the end, and what ended that; NULL: not known */
	const struct event_record *served, *ended;
	int64_t served_us, ended_us;
	/* EVENT_GATEWAY_RECOVERED: the owner's network forwarded only after the end; or NULL */
	const struct event_record *gateway;
	int64_t gateway_us;
	struct explain_clock clock;
	uint16_t group;			    /* UINT16_MAX: all that is in the window */
	uint8_t lost;			    /* the former owner; NODE_NONE */
	uint8_t owner;			    /* the new one; NODE_NONE */
	int64_t next_us;		    /* when the next one begins; INT64_MAX */
	int64_t from_us, to_us;		    /* the window */
	uint8_t monitors[MONITORS_MAX / 8]; /* bit i: monitor i had a part in it */
};

/* ---- explain.c ---- */

/* `anchor` is one of the records. */
void explain_clock_init(const struct explain_source *source, const struct event_record *anchor,
			struct explain_clock *ret);
/* The instant on the anchor's clock; false if nothing relates the two. */
bool explain_clock_at(const struct explain_clock *clock, const struct event_record *record,
		      int64_t *ret_us);
/* When the node that an event says to be silent was heard last. */
static inline int64_t story_last_heartbeat(const struct event *silence)
{
	return silence->arg[0] < silence->at.us ? (int64_t)(silence->at.us - silence->arg[0]) : 0;
}

/* ... and how long after that it failed: before the next one was due. The middle is never wrong by
 * more than half of that time. */
static inline uint64_t story_after_heartbeat(const struct event *silence)
{
	return silence->arg[3] / 2;
}

/* A command that changed nothing. */
bool story_was_refused(const struct story *story, const struct event_record *command);

/* In the order of what the cluster did: each change of its members has a higher epoch, and within
 * one epoch a single node places the groups. */
bool story_newer(const struct event_record *a, const struct event_record *b);
/* Clients reach it again where it has been all the time: the end of that, which this record is, or
 * which it led to. NULL: it is no such thing. */
const struct event_record *story_link_back(const struct explain_source *source,
					   const struct event_record *record);
/* Gave the group to a node. */
bool story_is_placement(const struct event_record *record);

/* A group that no node ran is started again: what took it away. */
enum story_return {
	RETURN_NONE, /* it is no such thing: a first start, or a story of its own kind */
	RETURN_QUORUM,
	RETURN_STOPPED, /* its node was told to leave */
	RETURN_LOST,	/* nobody can tell: all nodes were gone */
};
enum story_return story_returns(const struct explain_source *source,
				const struct event_record *placed);

/* A recovery that restarts something of one group in place. */
bool story_is_restart(const struct event *event);

/* ---- explain_words.c ---- */

/* Whose word of what belongs to the failover of one group. The teller is the node whose clock
 * counts: that of the story's anchor. */
enum story_part {
	PART_OF_MONITOR, /* if it had a part in it */
	PART_OF_GROUP,	 /* told by the group that it is about */
	PART_SEEN,	 /* by the teller */
	PART_SEEN_LOST,	 /* by the teller about the node that lost the group */
	PART_ABOUT_LOST, /* by anybody about that node */
	PART_BY_OWNER,	 /* by the teller, or the node that takes the group */
	PART_BY_BOTH,	 /* by these, or the node that lost it */
	PART_ALWAYS,
};
struct story_event {
	uint16_t id;
	const char *what; /* NULL: as the event is called */
	enum story_part part;
	bool evidence; /* it matters: one of the few lines that tell the story */
};
/* Never NULL. */
const struct story_event *story_event(uint16_t id);

/* What a step is, in a few words. */
void story_what(const struct story *story, const struct event *event,
		char what[EXPLAIN_TEXT_SIZE / 2]);
void story_evidence(const struct story *story, struct explain *x);
void story_title(const struct story *story, struct explain *x);

#endif
