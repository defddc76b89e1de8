/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The list of timelines. */
#include "agent/manager/report/timeline_internal.h"

#include "agent/manager/report/history.h"

#include <stdio.h>
#include <stdlib.h>

static uint64_t get_start_wall_us(const struct timeline *timeline,
				  const struct event_record *anchor)
{
	/*
	 * Find the step of the anchor event, and subtract its offset. The search goes backwards,
	 * because a synthetic first step ("last client link") may point to the same record.
	 */
	for (size_t i = timeline->n_steps; i-- > 0;)
		if (timeline->steps[i].record == anchor &&
		    (uint64_t)timeline->steps[i].at_us < anchor->local_wall_us)
			return anchor->local_wall_us - (uint64_t)timeline->steps[i].at_us;
	return anchor->local_wall_us;
}

static void copy_object_name(const struct timeline_source *source, enum event_name_kind kind,
			     uint16_t index, char ret[NAME_SIZE])
{
	const char *name = event_resolve_object_name(source->names, kind, index);

	(void)snprintf(ret, NAME_SIZE, "%s", name ? name : "?");
}

static void fill_timeline_summary(const struct timeline_source *source,
				  const struct event_record *anchor,
				  const struct timeline *timeline, struct timeline_summary *row)
{
	bool known = timeline->down_us >= 0 && timeline->up_us >= timeline->down_us;

	*row = (struct timeline_summary){
		.number = anchor->number,
		.wall_us = anchor->wall_us,
		.began_wall_us = get_start_wall_us(timeline, anchor),
		.took_us = timeline->start_unknown ? -1 : timeline->up_us,
		.start_unknown = timeline->start_unknown,
		.outage_us = known ? timeline->up_us - timeline->down_us : -1,
		.planned = timeline->planned,
		.interruption = timeline_find_interruption(source, anchor)};
	copy_object_name(source, NAMED_NODE, anchor->event.origin, row->origin);
	/* The event of a monitor names no group. */
	if (row->interruption)
		(void)snprintf(row->group, sizeof row->group, "%s", row->interruption->group);
	else
		copy_object_name(source, NAMED_GROUP, anchor->event.group, row->group);
	(void)snprintf(row->title, sizeof row->title, "%s", timeline->title);
}

size_t timeline_list_recent(const struct timeline_source *source,
			    struct timeline_summary rows[TIMELINE_SUMMARIES_MAX])
{
	struct timeline *timeline = malloc(sizeof *timeline);
	size_t n = 0;

	for (size_t i = source->n; timeline && i-- > 0 && n < TIMELINE_SUMMARIES_MAX;) {
		const struct event_record *anchor = &source->records[i];

		if (timeline_rank_anchor(source, anchor) < 2)
			continue;
		timeline_build_for_anchor(source, anchor, timeline);
		fill_timeline_summary(source, anchor, timeline, &rows[n++]);
	}
	free(timeline);
	return n;
}

void timeline_summarize_interruption(const struct timeline_source *source,
				     const struct history_entry *entry,
				     struct timeline_summary *ret)
{
	const struct event_record *anchor = timeline_find_record(source, (uint64_t)entry->number);
	int64_t length_us = entry->end_us ? history_length_us(entry, 0) : -1;

	*ret = (struct timeline_summary){.number = anchor ? anchor->number : 0,
					 .wall_us = anchor ? anchor->wall_us : 0,
					 .began_wall_us = (uint64_t)entry->start_us,
					 .took_us = length_us,
					 .outage_us = length_us,
					 .planned = entry->planned,
					 .interruption = entry};
	if (anchor)
		copy_object_name(source, NAMED_NODE, anchor->event.origin, ret->origin);
	(void)snprintf(ret->group, sizeof ret->group, "%s", entry->group);
	history_describe(entry, ret->title);
}
