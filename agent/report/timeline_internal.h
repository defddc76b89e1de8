/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_REPORT_TIMELINE_INTERNAL_H
#define HF_AGENT_REPORT_TIMELINE_INTERNAL_H

/*
 * agent/report/timeline.c selects the events of a timeline, and agent/report/timeline_text.c turns
 * them into text. Pure functions.
 */

#include "agent/report/timeline.h"
#include "include/core.h"

/*
 * Converts the boot-time clocks of several nodes to the clock of one of them. Each incarnation of a
 * node has its own clock, which may restart with the next. This node stamps every event with its
 * own clock on arrival. Two clocks that it has observed during one of its own incarnations can
 * therefore be related without using any wall clock.
 */

#define TIMELINE_INCARNATIONS_MAX 128

struct incarnation_clock {
	uint8_t origin;
	/* The clock is related to the reference clock; otherwise this node's wall clock is used. */
	bool related;
	uint64_t incarnation, local_incarnation;
	int64_t near_us;  /* Time of its event nearest to the anchor, on its own clock. */
	int64_t lag_us;	  /* How far it was behind this node's clock at that time. */
	int64_t shift_us; /* Added to its times to convert them to the reference clock. */
};

struct timeline_clock {
	/* The event whose incarnation provides the reference clock. */
	const struct event_record *anchor;
	size_t n;
	/* Ordered by distance from the anchor. */
	struct incarnation_clock incarnations[TIMELINE_INCARNATIONS_MAX];
};

struct timeline_context {
	const struct timeline_source *source;
	/* The central event: usually GROUP_PLACED or GROUP_BLOCKED. */
	const struct event_record *anchor;
	/* Cause: the owner was declared failed. May be NULL. */
	const struct event_record *unreachable;
	const struct event_record *cut; /* Cause: clients cannot reach the owner. May be NULL. */
	/* GROUP_ONLINE, GROUP_FAILED or GROUP_BLOCKED. May be NULL. */
	const struct event_record *end;
	int64_t end_us; /* All times in this struct are on the anchor's clock. */
	/* The events that started and ended the previous period of service; NULL if unknown. */
	const struct event_record *served, *ended;
	int64_t served_us, ended_us;
	/*
	 * EVENT_GATEWAY_RECOVERED if the new owner's network started forwarding only after `end`;
	 * otherwise NULL.
	 */
	const struct event_record *gateway;
	int64_t gateway_us;
	struct timeline_clock clock;
	uint16_t group;			    /* UINT16_MAX selects all events in the window. */
	uint8_t lost;			    /* The previous owner, or NODE_NONE. */
	uint8_t owner;			    /* The new owner, or NODE_NONE. */
	int64_t next_us;		    /* Start of the group's next timeline, or INT64_MAX. */
	int64_t from_us, to_us;		    /* The time window. */
	uint8_t monitors[MONITORS_MAX / 8]; /* Bit i is set if monitor i was involved. */
};

/* ---- timeline.c ---- */

/* `anchor` must point into the source's records. */
void timeline_clock_init(const struct timeline_source *source, const struct event_record *anchor,
			 struct timeline_clock *ret);
/*
 * Converts the record's time to the anchor's clock. Returns false if the clocks cannot be related.
 */
bool timeline_clock_convert(const struct timeline_clock *clock, const struct event_record *record,
			    int64_t *ret_us);
/* Returns the time of the last heartbeat from the node that the event reports as unreachable. */
static inline int64_t timeline_last_heartbeat_us(const struct event *unreachable)
{
	return unreachable->arg[0] < unreachable->at.us
		       ? (int64_t)(unreachable->at.us - unreachable->arg[0])
		       : 0;
}

/*
 * Estimates how long after that heartbeat the node failed. It failed before the next one was due,
 * so the midpoint is off by at most half an interval.
 */
static inline uint64_t timeline_failure_offset_us(const struct event *unreachable)
{
	return unreachable->arg[3] / 2;
}

/* Returns true if the command was not accepted and so changed nothing. */
bool timeline_command_was_rejected(const struct timeline_context *story,
				   const struct event_record *command);

/*
 * Returns true if `a` happened after `b`. Every membership change raises the epoch, and within an
 * epoch a single node places the groups.
 */
bool timeline_record_is_newer(const struct event_record *a, const struct event_record *b);
/*
 * If the record starts or ends a period in which clients could not reach a group that stayed in
 * place, returns the record that ends it. Otherwise returns NULL.
 */
const struct event_record *timeline_find_link_recovery(const struct timeline_source *source,
						       const struct event_record *record);
/* Returns true if the record assigns a group to a node. */
bool timeline_is_placement(const struct event_record *record);

/* The reason why a group that is started again was not running on any node. */
enum downtime_cause {
	DOWNTIME_NONE, /* Not applicable: a first start, or a different kind of timeline. */
	DOWNTIME_QUORUM_LOST,
	DOWNTIME_STOPPED,	 /* Its node was told to leave. */
	DOWNTIME_ALL_NODES_LOST, /* All nodes were down, so no event gives the reason. */
};
enum downtime_cause timeline_downtime_cause(const struct timeline_source *source,
					    const struct event_record *placed);

/* Returns true for a recovery that restarts part of a group on the same node. */
bool timeline_is_restart_event(const struct event *event);

/* ---- timeline_text.c ---- */

/*
 * Determines from which nodes an event belongs in a group's timeline. The anchor node is the origin
 * of the anchor event.
 */
enum timeline_scope {
	SCOPE_MONITOR,		 /* Only if the monitor was involved. */
	SCOPE_GROUP,		 /* Only if the event concerns the group. */
	SCOPE_ANCHOR,		 /* Reported by the anchor node. */
	SCOPE_ANCHOR_ABOUT_LOST, /* Reported by the anchor node about the previous owner. */
	SCOPE_ABOUT_LOST,	 /* Reported by any node about the previous owner. */
	SCOPE_NEW_OWNER,	 /* Reported by the anchor node or the new owner. */
	SCOPE_BOTH_OWNERS, /* Reported by the anchor node, the new owner or the previous owner. */
	SCOPE_ALWAYS,
};
struct timeline_event_info {
	uint16_t id;
	const char *label; /* NULL to use the event's name. */
	enum timeline_scope scope;
	bool evidence; /* The event is important enough for the short summary. */
};
/* Never returns NULL. */
const struct timeline_event_info *timeline_lookup_event(uint16_t id);

/* Formats a short label for a step. */
void timeline_format_step_label(const struct timeline_context *ctx, const struct event *event,
				char label[TIMELINE_TEXT_SIZE / 2]);
void timeline_build_summary(const struct timeline_context *story, struct timeline *x);
void timeline_format_title(const struct timeline_context *story, struct timeline *x);

#endif
