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

#define TIMELINE_INCARNATIONS_MAX 128

struct incarnation_clock {
	uint8_t origin;
	bool related; /* to the reference; else by the time of day on this node */
	uint64_t incarnation, local_incarnation;
	int64_t near_us;  /* on its own clock, when it was next to the anchor */
	int64_t lag_us;	  /* of it behind the clock of this node, then */
	int64_t shift_us; /* added to an instant of it */
};

struct timeline_clock {
	const struct event_record *anchor; /* of the life whose clock counts */
	size_t n;
	struct incarnation_clock incarnations[TIMELINE_INCARNATIONS_MAX]; /* those next to the anchor first */
};

struct timeline_context {
	const struct timeline_source *source;
	const struct event_record *anchor; /* GROUP_PLACED, GROUP_BLOCKED; or any event */
	const struct event_record *unreachable; /* why: the owner was declared failed; may be NULL */
	const struct event_record *cut;	   /* why: clients do not reach the owner; may be NULL */
	const struct event_record *end; /* GROUP_ONLINE, GROUP_FAILED, GROUP_BLOCKED; may be NULL */
	int64_t end_us;			/* on the clock of the anchor, as all these */
	/* Who served clients before the end, and what ended that; NULL: not known */
	const struct event_record *served, *ended;
	int64_t served_us, ended_us;
	/* EVENT_GATEWAY_RECOVERED: the owner's network forwarded only after the end; or NULL */
	const struct event_record *gateway;
	int64_t gateway_us;
	struct timeline_clock clock;
	uint16_t group;			    /* UINT16_MAX: all that is in the window */
	uint8_t lost;			    /* the former owner; NODE_NONE */
	uint8_t owner;			    /* the new one; NODE_NONE */
	int64_t next_us;		    /* when the next one begins; INT64_MAX */
	int64_t from_us, to_us;		    /* the window */
	uint8_t monitors[MONITORS_MAX / 8]; /* bit i: monitor i had a part in it */
};

/* ---- explain.c ---- */

/* `anchor` is one of the records. */
void timeline_clock_init(const struct timeline_source *source, const struct event_record *anchor,
			struct timeline_clock *ret);
/* The instant on the anchor's clock; false if nothing relates the two. */
bool timeline_clock_convert(const struct timeline_clock *clock, const struct event_record *record,
		      int64_t *ret_us);
/* When the node that an event says to be silent was heard last. */
static inline int64_t timeline_last_heartbeat_us(const struct event *unreachable)
{
	return unreachable->arg[0] < unreachable->at.us ? (int64_t)(unreachable->at.us - unreachable->arg[0]) : 0;
}

/* ... and how long after that it failed: before the next one was due. The middle is never wrong by
 * more than half of that time. */
static inline uint64_t timeline_failure_offset_us(const struct event *unreachable)
{
	return unreachable->arg[3] / 2;
}

/* A command that changed nothing. */
bool timeline_command_was_rejected(const struct timeline_context *story, const struct event_record *command);

/* In the order of what the cluster did: each change of its members has a higher epoch, and within
 * one epoch a single node places the groups. */
bool timeline_record_is_newer(const struct event_record *a, const struct event_record *b);
/* Clients reach it again where it has been all the time: the end of that, which this record is, or
 * which it led to. NULL: it is no such thing. */
const struct event_record *timeline_find_link_recovery(const struct timeline_source *source,
					   const struct event_record *record);
/* Gave the group to a node. */
bool timeline_is_placement(const struct event_record *record);

/* A group that no node ran is started again: what took it away. */
enum downtime_cause {
	DOWNTIME_NONE, /* it is no such thing: a first start, or a story of its own kind */
	DOWNTIME_QUORUM_LOST,
	DOWNTIME_STOPPED, /* its node was told to leave */
	DOWNTIME_ALL_NODES_LOST,	/* nobody can tell: all nodes were gone */
};
enum downtime_cause timeline_downtime_cause(const struct timeline_source *source,
				const struct event_record *placed);

/* A recovery that restarts something of one group in place. */
bool timeline_is_restart_event(const struct event *event);

/* ---- explain_words.c ---- */

/* Whose word of what belongs to the failover of one group. The teller is the node whose clock
 * counts: that of the story's anchor. */
enum timeline_scope {
	SCOPE_MONITOR, /* if it had a part in it */
	SCOPE_GROUP,	 /* told by the group that it is about */
	SCOPE_ANCHOR,	 /* by the teller */
	SCOPE_ANCHOR_ABOUT_LOST,	 /* by the teller about the node that lost the group */
	SCOPE_ABOUT_LOST, /* by anybody about that node */
	SCOPE_NEW_OWNER,	 /* by the teller, or the node that takes the group */
	SCOPE_BOTH_OWNERS,	 /* by these, or the node that lost it */
	SCOPE_ALWAYS,
};
struct timeline_event_info {
	uint16_t id;
	const char *label; /* NULL: as the event is called */
	enum timeline_scope scope;
	bool evidence; /* it matters: one of the few lines that tell the story */
};
/* Never NULL. */
const struct timeline_event_info *timeline_lookup_event(uint16_t id);

/* What a step is, in a few words. */
void timeline_format_step_label(const struct timeline_context *ctx, const struct event *event,
		char label[TIMELINE_TEXT_SIZE / 2]);
void timeline_build_summary(const struct timeline_context *story, struct timeline *x);
void timeline_format_title(const struct timeline_context *story, struct timeline *x);

#endif
