/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_MANAGER_REPORT_TIMELINE_INTERNAL_H
#define HF_AGENT_MANAGER_REPORT_TIMELINE_INTERNAL_H

/*
 * agent/manager/report/timeline.c selects the events of a timeline, and
 * agent/manager/report/timeline_text.c turns them into text. These functions have no side effects.
 */

#include "agent/manager/report/timeline.h"
#include "include/core.h"

#define SLACK_US ((int64_t)(20 * USEC_PER_MSEC)) /* Tolerance for measured clock offsets. */
/* Time allowed for address announcements after the group has come online. */
#define ANNOUNCE_US ((int64_t)USEC_PER_SEC)

/*
 * Converts the boot-time clocks of several nodes to a common reference clock. Each incarnation of a
 * node is treated as a separate clock, because the node may have rebooted. The local node also
 * timestamps every event on arrival. These timestamps give the offset between any two clocks whose
 * events arrived during the same local incarnation, without relying on a wall clock.
 */

#define TIMELINE_INCARNATIONS_MAX 128

struct incarnation_clock {
	uint8_t origin;
	/*
	 * True if the offset to the reference clock was measured. If false, the offset is estimated
	 * from this node's wall clock.
	 */
	bool related;
	uint64_t incarnation, local_incarnation;
	/*
	 * The timestamp of this incarnation's event that is closest to the timeline's central
	 * event.
	 */
	int64_t near_us;
	int64_t lag_us;	  /* How far this clock was behind this node's clock at `near_us`. */
	int64_t shift_us; /* Offset that converts a time on this clock to the reference clock. */
};

struct timeline_clock {
	/* The timeline's central event. The clock of its origin is the reference clock. */
	const struct event_record *anchor;
	size_t n;
	/* Ordered by how far their events are from the anchor event. */
	struct incarnation_clock incarnations[TIMELINE_INCARNATIONS_MAX];
};

struct timeline_context {
	const struct timeline_source *source;
	/*
	 * The timeline's central event, called the anchor: usually EVENT_GROUP_PLACED or
	 * EVENT_GROUP_BLOCKED.
	 */
	const struct event_record *anchor;
	/* If not NULL, the timeline is about this interruption rather than about a placement. */
	const struct history_entry *interruption;
	/*
	 * The event that declared the previous owner unreachable, if that caused the failover;
	 * otherwise NULL.
	 */
	const struct event_record *unreachable;
	/* The event that reported a lost client link or disk as the cause, or NULL. */
	const struct event_record *cut;
	/*
	 * The event that ends the timeline: EVENT_GROUP_ONLINE, EVENT_GROUP_FAILED or
	 * EVENT_GROUP_BLOCKED. May be NULL.
	 */
	const struct event_record *end;
	int64_t end_us; /* Time of `end`. All times in this struct are on the reference clock. */
	/*
	 * The event with which the group last came online before the outage (`served`), and the one
	 * that began the outage (`ended`). Each is NULL if unknown.
	 */
	const struct event_record *served, *ended;
	int64_t served_us, ended_us;
	bool start_unknown;  /* The group lost its node, and no event dates that loss. */
	int64_t previous_us; /* Time of the group's previous placement, or INT64_MIN. */
	/* The EVENT_MONITOR_ERROR that caused the recovery, or NULL if none or not certain. */
	const struct event_record *failed_check;
	bool started_without_link; /* The new owner had no client link at `end`. */
	/*
	 * If clients could reach the new owner only after `end`, the event that says so: the return
	 * of its client link, or EVENT_GATEWAY_RECOVERED. Otherwise NULL.
	 */
	const struct event_record *reached;
	int64_t reached_us;
	struct timeline_clock clock;
	/* The timeline's group; UINT16_MAX selects all events in the time window. */
	uint16_t group;
	uint8_t lost;		/* The previous owner, or NODE_NONE. */
	uint8_t owner;		/* The new owner, or NODE_NONE. */
	int64_t next_us;	/* Start of the group's next timeline, or INT64_MAX. */
	int64_t from_us, to_us; /* Only events between these times belong to the timeline. */
	uint8_t monitors[MONITORS_MAX / 8]; /* Bit i is set if monitor i was involved. */
};

/* ---- timeline_clock.c ---- */

/*
 * Measures the offsets of all nodes' clocks from the clock of the `anchor` event, which must point
 * into the source's records.
 */
void timeline_clock_init(const struct timeline_source *source, const struct event_record *anchor,
			 struct timeline_clock *ret);
/*
 * Converts the time of `record` to the reference clock. Returns false if the offset of the record's
 * clock is unknown.
 */
bool timeline_clock_convert(const struct timeline_clock *clock, const struct event_record *record,
			    int64_t *ret_us);
/* Returns whether the time of `r` relative to the anchor is independent of the wall clock. */
bool timeline_clock_is_measured(const struct timeline_clock *clock, const struct event_record *r);
/*
 * Returns true if `a` happened after `b`. Placements are totally ordered, because every membership
 * change raises the epoch, and only one node places groups within an epoch.
 */
bool timeline_record_is_newer(const struct event_record *a, const struct event_record *b);

/* ---- timeline_cause.c ---- */

/*
 * Returns the first event `id` between the group's previous placement and the anchor, or NULL. An
 * `origin` of NODE_NONE matches any node.
 */
const struct event_record *timeline_find_since_placement(const struct timeline_context *ctx,
							 uint16_t id, uint8_t origin);
/* Returns whether a final action has stopped or reset the previous owner in that time. */
bool timeline_final_action_stopped_node(const struct timeline_context *ctx);

/* ---- timeline_network.c ---- */

/* Sets `started_without_link`, `reached` and `reached_us`. The end event must be known. */
void timeline_find_network_recovery(struct timeline_context *ctx);
/*
 * Returns whether the link outage that `end` reports lies within a time in which the group was
 * parked. The lease outlasts the link a little, and a routed address returns just after the lease.
 */
bool timeline_is_part_of_parking(const struct timeline_source *source,
				 const struct event_record *end);

/* ---- timeline_interruption.c ---- */

/* Returns the record with this number, or NULL. */
const struct event_record *timeline_find_record(const struct timeline_source *source,
						uint64_t number);
/* Returns the interruption whose central event is `anchor`, or NULL. */
const struct history_entry *timeline_find_interruption(const struct timeline_source *source,
						       const struct event_record *anchor);
/*
 * Returns the central event of the interruption that contains the group event `r`, if no placement
 * describes that interruption. Otherwise returns NULL.
 */
const struct event_record *timeline_find_interruption_anchor(const struct timeline_source *source,
							     const struct event_record *r);
/* Fills in the context and returns true if the anchor is such a central event. */
bool timeline_analyze_interruption(struct timeline_context *ctx);

/* ---- timeline.c ---- */

/*
 * Returns how significant `r` is as the central event of a timeline, from 1 for a group's first
 * start to 4 for a failover. Returns 0 if it cannot be a central event.
 */
int timeline_rank_anchor(const struct timeline_source *source, const struct event_record *r);
/* Builds the timeline around a central event. */
void timeline_build_for_anchor(const struct timeline_source *source,
			       const struct event_record *anchor, struct timeline *ret);

static inline bool timeline_same_incarnation(const struct event_record *a,
					     const struct event_record *b)
{
	return a->event.origin == b->event.origin && a->origin_incarnation == b->origin_incarnation;
}

/* Returns the time of the last heartbeat from the node that the event reports as unreachable. */
static inline int64_t timeline_last_heartbeat_us(const struct event *unreachable)
{
	return unreachable->arg[0] < unreachable->at.us
		       ? (int64_t)(unreachable->at.us - unreachable->arg[0])
		       : 0;
}

/*
 * Estimates how long after its last heartbeat an unreachable node failed. The node failed before
 * the next heartbeat was due, so the midpoint is wrong by at most half a heartbeat interval.
 */
static inline uint64_t timeline_failure_offset_us(const struct event *unreachable)
{
	return unreachable->arg[3] / 2;
}

/* Returns true if the command was not accepted and so changed nothing. */
bool timeline_command_was_rejected(const struct timeline_context *ctx,
				   const struct event_record *command);

/*
 * If `record` marks the start or end of a link outage, returns the event that ends the outage.
 * Otherwise returns NULL. A link outage is a period in which a group stays on its node but clients
 * cannot reach it.
 */
const struct event_record *timeline_find_link_recovery(const struct timeline_source *source,
						       const struct event_record *record);
/* Returns true if the event has this id, and concerns the link to the clients. */
bool timeline_is_client_link_event(const struct event_record *record, uint16_t id);
/* Returns true if the event assigns a group to a node. */
bool timeline_is_placement(const struct event_record *record);

/*
 * For a timeline in which a group starts again after a downtime: why the group was not running on
 * any node.
 */
enum downtime_cause {
	DOWNTIME_NONE, /* Not applicable: a first start, or a different kind of timeline. */
	DOWNTIME_QUORUM_LOST,
	DOWNTIME_STOPPED,    /* The group's node was stopped by a command. */
	DOWNTIME_UNRECORDED, /* No event gives the reason, as after a power cut of all nodes. */
};
enum downtime_cause timeline_downtime_cause(const struct timeline_source *source,
					    const struct event_record *placed);

/* Returns true for a recovery that restarts part of a group on the same node. */
bool timeline_is_restart_event(const struct event *event);

/* ---- timeline_text.c ---- */

/*
 * Determines which occurrences of an event belong in a group's timeline. The anchor node is the
 * node that logged the timeline's central event.
 */
enum timeline_scope {
	SCOPE_MONITOR, /* Included only if the event's monitor was involved in the recovery. */
	SCOPE_GROUP,   /* Included only if the event concerns the group. */
	SCOPE_ANCHOR,  /* Reported by the anchor node. */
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
/* Returns how events with this ID are shown in a timeline. Never returns NULL. */
const struct timeline_event_info *timeline_lookup_event(uint16_t id);

/* Formats a short label for the timeline step that shows `event`. */
void timeline_format_step_label(const struct timeline_context *ctx, const struct event *event,
				char label[TIMELINE_TEXT_SIZE / 2]);
void timeline_build_summary(const struct timeline_context *ctx, struct timeline *timeline);
void timeline_format_title(const struct timeline_context *ctx, struct timeline *timeline);

#endif
