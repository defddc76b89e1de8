/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The timelines of the interruptions that no placement describes, such as a crash with a local
 * restart, or a stop by command.
 */
#include "agent/manager/report/timeline_internal.h"

#include "agent/manager/report/history.h"

#include <string.h>

const struct event_record *timeline_find_record(const struct timeline_source *source,
						uint64_t number)
{
	size_t low = 0, high = source->n;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (source->records[middle].number < number)
			low = middle + 1;
		else
			high = middle;
	}
	return low < source->n && source->records[low].number == number ? &source->records[low]
									: NULL;
}

/* One event, such as the loss of a node, can begin the interruptions of several groups. */
const struct history_entry *timeline_find_interruption(const struct timeline_source *source,
						       const struct event_record *anchor)
{
	for (size_t i = source->history ? source->history->n_entries : 0; i-- > 0;)
		if (source->history->entries[i].number == (int64_t)anchor->number)
			return &source->history->entries[i];
	return NULL;
}

/* The start that follows a stop is a placement, but it says nothing about the stop. */
static bool needs_own_timeline(const struct timeline_source *source,
			       const struct history_entry *entry, const struct event_record *anchor)
{
	if (entry->kind == HISTORY_STOP || (entry->kind == HISTORY_RESTART && entry->planned))
		return true;
	return !timeline_is_placement(anchor) && !timeline_is_restart_event(&anchor->event) &&
	       anchor->event.id != EVENT_GROUP_UNPARKED &&
	       anchor->event.id != EVENT_GROUP_BLOCKED &&
	       timeline_find_link_recovery(source, anchor) != anchor;
}

const struct event_record *timeline_find_interruption_anchor(const struct timeline_source *source,
							     const struct event_record *r)
{
	const char *group = event_resolve_object_name(source->names, NAMED_GROUP, r->event.group);
	int64_t number = (int64_t)r->number;

	for (size_t i = source->history ? source->history->n_entries : 0; i-- > 0;) {
		const struct history_entry *entry = &source->history->entries[i];
		const struct event_record *anchor;

		if (number != entry->number &&
		    (!group || strcmp(group, entry->group) != 0 || number < entry->first_number ||
		     (entry->end_us && number > entry->last_number)))
			continue;
		anchor = timeline_find_record(source, (uint64_t)entry->number);
		if (anchor)
			return needs_own_timeline(source, entry, anchor) ? anchor : NULL;
	}
	return NULL;
}

static uint16_t find_index(const struct timeline_source *source, enum event_name_kind kind,
			   const char *name, uint16_t max, uint16_t none)
{
	for (uint16_t i = 0; i < max; i++)
		if (strcmp(event_resolve_object_name(source->names, kind, i) ?: " ", name) == 0)
			return i;
	return none;
}

bool timeline_analyze_interruption(struct timeline_context *ctx)
{
	const struct timeline_source *source = ctx->source;
	const struct history_entry *entry = timeline_find_interruption(source, ctx->anchor);
	const struct event_record *first;

	if (!entry || !needs_own_timeline(source, entry, ctx->anchor))
		return false;
	ctx->interruption = entry;
	ctx->group = find_index(source, NAMED_GROUP, entry->group, GROUPS_MAX, UINT16_MAX);
	ctx->lost = (uint8_t)find_index(source, NAMED_NODE, entry->from, NODES_MAX, NODE_NONE);
	ctx->owner = (uint8_t)find_index(source, NAMED_NODE, entry->to, NODES_MAX, NODE_NONE);
	ctx->previous_us = INT64_MAX;
	ctx->next_us = ctx->to_us = INT64_MAX;
	first = timeline_find_record(source, (uint64_t)entry->first_number) ?: ctx->anchor;
	ctx->from_us = (int64_t)ctx->anchor->event.at.us;
	(void)timeline_clock_convert(&ctx->clock, first, &ctx->from_us);
	ctx->ended = first;
	ctx->ended_us = ctx->from_us;
	ctx->end =
		entry->end_us ? timeline_find_record(source, (uint64_t)entry->last_number) : NULL;
	if (ctx->end && timeline_clock_convert(&ctx->clock, ctx->end, &ctx->end_us))
		ctx->to_us = ctx->end_us;
	else
		ctx->end = NULL;
	if (event_monitor_index(&first->event) < MONITORS_MAX) {
		uint64_t monitor = event_monitor_index(&first->event);

		ctx->monitors[monitor / 8] |= (uint8_t)(1U << monitor % 8);
	}
	return true;
}
