/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Decides which events a listing can omit. */
#include "agent/manager/report/event_summary.h"

#define SEARCH_RECORDS 256 /* How far the log is searched in each direction. */
/* Reports that are further apart than this describe separate occurrences. */
#define SAME_FACT_US (5 * USEC_PER_SEC)
#define FENCING_US   (120 * USEC_PER_SEC) /* Maximum time from a fencing step to its result. */

/* The kinds of events that every node logs for the same occurrence. */
static const struct shared_fact {
	uint16_t id;
	/*
	 * The event that ends the occurrence, so that a later report is not a duplicate; 0: none.
	 */
	uint16_t ended_by;
	/* Reports are duplicates only if their first argument, such as a link number, matches. */
	bool keyed;
} shared_facts[] = {
	{EVENT_NODE_UNREACHABLE, EVENT_NODE_REACHABLE, false},
	{EVENT_NODE_REACHABLE, EVENT_NODE_UNREACHABLE, true},
	{EVENT_NODE_LATE, 0, false},
	{EVENT_NODE_RESTARTED, 0, true},
	{EVENT_NODE_LEAVING, EVENT_NODE_STOP_CANCELLED, true},
	{EVENT_NODE_STOP_CANCELLED, EVENT_NODE_LEAVING, false},
	{EVENT_NODE_LEFT, 0, true},
	{EVENT_NODE_STALLED, EVENT_NODE_RESUMED, false},
	{EVENT_NODE_RESUMED, EVENT_NODE_STALLED, false},
	{EVENT_NODE_STALL_EXPIRED, EVENT_NODE_RESUMED, false},
	{EVENT_NODE_QUARANTINED, EVENT_NODE_RELEASED, false},
	{EVENT_NODE_RELEASED, EVENT_NODE_QUARANTINED, false},
	{EVENT_LINK_DOWN, EVENT_LINK_UP, true},
	{EVENT_LINK_UP, EVENT_LINK_DOWN, true},
	{EVENT_RESPONDER_DOWN, EVENT_RESPONDER_UP, true},
	{EVENT_RESPONDER_UP, EVENT_RESPONDER_DOWN, true},
	{EVENT_DISK_HEARTBEAT_ONLY, EVENT_DISK_HEARTBEAT_LOST, false},
	{EVENT_DISK_HEARTBEAT_LOST, EVENT_DISK_HEARTBEAT_ONLY, false},
	{EVENT_VIEW_INSTALLED, 0, true},
	{EVENT_MAINTENANCE_STARTED, EVENT_MAINTENANCE_ENDED, false},
	{EVENT_MAINTENANCE_ENDED, EVENT_MAINTENANCE_STARTED, false},
};

struct search {
	const struct event_record *record;
	uint64_t position;
	event_reader_fn *reader;
	const void *log;
};

/*
 * Reads the record at `position`. Returns whether it concerns the same node as the event being
 * examined, and was logged at about the same time.
 */
static bool read_related(const struct search *s, uint64_t position, struct event_record *ret)
{
	return s->reader(s->log, position, ret) && ret->event.node == s->record->event.node &&
	       ret->local_wall_us + SAME_FACT_US > s->record->local_wall_us &&
	       s->record->local_wall_us + SAME_FACT_US > ret->local_wall_us;
}

/*
 * The log is in order of arrival, so an event that ended an earlier occurrence can follow the first
 * report of this one. Only its time shows whether it lies between the two reports.
 */
static bool was_reported_by_other_node(const struct search *s, const struct shared_fact *fact)
{
	const struct event *e = &s->record->event;
	uint64_t ended_wall_us = 0;
	struct event_record other;

	for (uint64_t back = 1; back <= SEARCH_RECORDS && back <= s->position; back++) {
		if (!read_related(s, s->position - back, &other))
			continue;
		if (other.event.id == fact->ended_by && other.local_wall_us > ended_wall_us)
			ended_wall_us = other.local_wall_us;
		if (other.event.id == e->id && (!fact->keyed || other.event.arg[0] == e->arg[0]))
			return other.event.origin != e->origin &&
			       (!ended_wall_us || ended_wall_us < other.local_wall_us) &&
			       (e->id != EVENT_VIEW_INSTALLED || other.event.epoch == e->epoch);
	}
	return false;
}

/*
 * Returns whether the node that logged the event being examined also logged the event `id` shortly
 * before or after it.
 */
static bool is_accompanied_by(const struct search *s, uint16_t id)
{
	uint64_t at = s->position > SEARCH_RECORDS ? s->position - SEARCH_RECORDS : 0;
	struct event_record other;

	for (; at <= s->position + SEARCH_RECORDS; at++)
		if (read_related(s, at, &other) && other.event.id == id &&
		    other.event.origin == s->record->event.origin)
			return true;
	return false;
}

static bool is_fencing_result(const struct event *e)
{
	return e->id == EVENT_FENCE_CONFIRMED || e->id == EVENT_FENCE_FAILED ||
	       e->id == EVENT_FENCE_EXHAUSTED || e->id == EVENT_FENCE_CANCELLED ||
	       e->id == EVENT_FENCE_MANUAL_CONFIRM || e->id == EVENT_FENCE_ON;
}

/* Returns the ID of the next result of fencing the record's node, or 0 if there is none yet. */
static uint16_t find_fencing_result(const struct search *s)
{
	struct event_record other;

	for (uint64_t at = s->position + 1; at <= s->position + SEARCH_RECORDS; at++)
		if (s->reader(s->log, at, &other) && is_fencing_result(&other.event) &&
		    other.event.node == s->record->event.node &&
		    other.local_wall_us < s->record->local_wall_us + FENCING_US)
			return other.event.id;
	return 0;
}

static bool is_implied(const struct search *s)
{
	switch (s->record->event.id) {
	case EVENT_NODE_LATE:
	case EVENT_LINK_DOWN:
	case EVENT_RESPONDER_DOWN:
		return is_accompanied_by(s, EVENT_NODE_UNREACHABLE);
	case EVENT_LINK_UP:
	case EVENT_RESPONDER_UP:
		return is_accompanied_by(s, EVENT_NODE_REACHABLE);
	case EVENT_TAKEOVER_WAITING:
		return is_accompanied_by(s, EVENT_TAKEOVER_SAFE) ||
		       find_fencing_result(s) == EVENT_FENCE_CONFIRMED;
	case EVENT_FENCE_REQUESTED:
	case EVENT_FENCE_DELAYED:
	case EVENT_FENCE_STARTED:
		return find_fencing_result(s) == EVENT_FENCE_CONFIRMED;
	case EVENT_VOTES_WAIVED:
	case EVENT_TAKEOVER_SAFE:
		return is_accompanied_by(s, EVENT_FENCE_CONFIRMED);
	case EVENT_FENCE_ON:
		return s->record->event.arg[0] == FENCE_ON_STARTED &&
		       find_fencing_result(s) == EVENT_FENCE_ON;
	default:
		return false;
	}
}

bool event_is_minor(const struct event_record *record, uint64_t position, event_reader_fn *reader,
		    const void *log)
{
	const struct search s = {record, position, reader, log};

	if (event_get_severity(&record->event) == EVENT_INFO || is_implied(&s))
		return true;
	for (size_t i = 0; i < sizeof shared_facts / sizeof *shared_facts; i++)
		if (shared_facts[i].id == record->event.id)
			return was_reported_by_other_node(&s, &shared_facts[i]);
	return false;
}
