/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Copies the event log, and gives each object one index in all events. */
#include "agent/manager/history.h"

#include "lib/status/event_names.h"

#include <stdio.h>
#include <string.h>

struct name_list {
	char (*names)[NAME_SIZE];
	uint16_t max;
};

static struct name_list name_list_for_kind(struct numbering *numbering, enum event_name_kind kind)
{
	const struct name_list lists[] = {
		[NAMED_NODE] = {numbering->node, NODES_MAX},
		[NAMED_GROUP] = {numbering->group, GROUPS_MAX},
		[NAMED_RESOURCE] = {numbering->resource, RESOURCES_MAX},
		[NAMED_MONITOR] = {numbering->monitor, MONITORS_MAX},
		[NAMED_VOLUME] = {numbering->volume, VOLUMES_MAX},
	};

	return lists[kind];
}

static const char *lookup_name_by_number(void *userdata, enum event_name_kind kind, uint16_t index)
{
	const struct name_list list = name_list_for_kind(userdata, kind);

	return index < list.max && list.names[index][0] ? list.names[index] : NULL;
}

/* Returns the index of `name` in the list, or list->max if it is not there. */
static uint16_t find_name_in_list(const struct name_list *list, const char *name)
{
	uint16_t i = 0;

	while (i < list->max && strncmp(list->names[i], name, NAME_SIZE - 1) != 0)
		i++;
	return i;
}

static uint16_t assign_number_to_name(void *userdata, enum event_name_kind kind, const char *name,
				      uint16_t index)
{
	const struct name_list list = name_list_for_kind(userdata, kind);
	uint16_t i = index;

	if (i < list.max && strncmp(list.names[i], name, NAME_SIZE - 1) == 0)
		return i;
	i = find_name_in_list(&list, name);
	if (i < list.max)
		return i;
	i = index < list.max && !list.names[index][0] ? index : find_name_in_list(&list, "");
	if (i < list.max)
		(void)snprintf(list.names[i], NAME_SIZE, "%s", name);
	return i;
}

uint16_t events_find_object(const struct loaded_events *events, enum event_name_kind kind,
			    const char *name)
{
	const struct name_list list =
		name_list_for_kind((struct numbering *)(uintptr_t)&events->numbering, kind);
	uint16_t i = find_name_in_list(&list, name);

	return *name && i < list.max ? i : UINT16_MAX;
}

struct loaded_events *events_load(const struct event_ring *ring, uint64_t position)
{
	uint64_t at = event_ring_first_position(ring), end = event_ring_end_position(ring);
	struct loaded_events *e = exit_if_null(calloc(1, sizeof *e));
	size_t n = 0;

	if (at < position && position <= end)
		at = position;
	e->originals = exit_if_null(calloc(end - at + 1, sizeof *e->originals));
	e->records = exit_if_null(calloc(end - at + 1, sizeof *e->records));
	for (; at < end; at++)
		n += event_ring_read(ring, at, &e->originals[n]);
	memcpy(e->records, e->originals, n * sizeof *e->records);
	for (size_t i = n; i-- > 0;)
		event_names_remap_indexes(&e->records[i], assign_number_to_name, &e->numbering);
	e->names = (struct event_names){.name = lookup_name_by_number, .userdata = &e->numbering};
	e->source = (struct timeline_source){
		.records = e->records, .originals = e->originals, .n = n, .names = &e->names};
	return e;
}

const char *events_describe_failed_start(const struct event_ring *ring, const char *group,
					 char *ret, size_t size)
{
	const struct loaded_events *events = events_load(ring, 0);
	uint16_t index = events_find_object(events, NAMED_GROUP, group);

	for (size_t i = events->source.n; i-- > 0;) {
		const struct event *event = &events->records[i].event;

		if (event->id == EVENT_RESOURCE_START_FAILED && event->group == index)
			return event_format_message(event, &events->names, ret, size);
	}
	return "";
}
