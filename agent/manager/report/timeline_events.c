/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Recognizes the events from which all kinds of timeline begin. */
#include "agent/manager/report/timeline_internal.h"

bool timeline_is_restart_event(const struct event *e)
{
	return e->id == EVENT_MONITOR_RESTART && e->group != UINT16_MAX;
}

bool timeline_is_placement(const struct event_record *r)
{
	return r->event.id == EVENT_GROUP_PLACED && r->event.node != NODE_NONE;
}

bool timeline_is_client_link_event(const struct event_record *r, uint16_t id)
{
	return r->event.id == id && r->event.arg[0] == PREREQ_NO_LINK;
}

const struct event_record *timeline_find_link_recovery(const struct timeline_source *source,
						       const struct event_record *record)
{
	bool end = timeline_is_client_link_event(record, EVENT_PREREQUISITE_MET);

	if (end)
		return record->event.arg[1] ? record : NULL;
	if (!timeline_is_client_link_event(record, EVENT_PREREQUISITE_UNMET))
		return NULL;
	for (size_t i = 0; i < source->n; i++) {
		const struct event_record *r = &source->records[i];

		if (r->event.group == record->event.group &&
		    r->event.origin == record->event.origin &&
		    r->origin_incarnation == record->origin_incarnation &&
		    r->origin_number > record->origin_number &&
		    (r->event.id == EVENT_PREREQUISITE_MET || r->event.id == EVENT_GROUP_STOPPING))
			return timeline_is_client_link_event(r, EVENT_PREREQUISITE_MET) &&
					       r->event.arg[1]
				       ? r
				       : NULL;
	}
	return NULL;
}
