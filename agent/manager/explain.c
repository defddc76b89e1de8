/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The methods Explain and GetFailovers, which build timelines from the events of all nodes. */
#include "agent/manager/request.h"

#include "agent/manager/report/timeline.h"
#include "lib/status/event_names.h"
#include "lib/util/clock.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

/* ---- a common numbering for all events ---- */

/*
 * Maps each object name to one index that is valid for all events. The indexes stored in an event
 * refer to the configuration that was active when the event was logged, so the same object can have
 * several indexes. An object keeps its most recent index unless another object has taken that
 * index. An empty name marks an unused index.
 */
struct numbering {
	char node[NODES_MAX][NAME_SIZE], group[GROUPS_MAX][NAME_SIZE];
	char resource[RESOURCES_MAX][NAME_SIZE], monitor[MONITORS_MAX][NAME_SIZE];
	char volume[VOLUMES_MAX][NAME_SIZE];
};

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

/* ---- the events ---- */

struct event_history {
	struct numbering numbering;
	struct event_names names;
	struct timeline_source source;
	struct event_record *originals, *records;
};

/* Loads all stored events, oldest first. */
static const struct event_history *load_event_history(const struct event_ring *ring)
{
	uint64_t at = event_ring_first_position(ring), end = event_ring_end_position(ring);
	struct event_history *e = exit_if_null(calloc(1, sizeof *e));
	size_t n = 0;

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

/* ---- current reasons for delays ---- */

static const char *format_time_since(uint64_t wall_us, char time[DURATION_STRLEN])
{
	uint64_t now = clock_wall_us();

	return format_time_span(time, now > wall_us ? now - wall_us : 0);
}

/*
 * Appends messages to `waits` that say when fencing of `node` began and why the last attempt
 * failed.
 */
static void append_fencing_waits(const struct event_history *events, const char *node,
				 json_t *waits)
{
	const struct name_list nodes = {(char(*)[NAME_SIZE])(uintptr_t)events->numbering.node,
					NODES_MAX};
	uint16_t n = find_name_in_list(&nodes, node);
	char text[2 * TIMELINE_TEXT_SIZE], time[DURATION_STRLEN];
	struct timeline_fence_state timeline;

	if (n >= NODES_MAX)
		return;
	timeline_get_fence_state(&events->source, (uint8_t)n, &timeline);
	if (timeline.since_wall_us) {
		(void)snprintf(text, sizeof text, "fencing of node %s began %s ago", node,
			       format_time_since(timeline.since_wall_us, time));
		(void)json_array_append_new(waits, status_string_to_json(text));
	}
	if (timeline.failed[0]) {
		(void)snprintf(text, sizeof text,
			       "the last attempt to fence node %s failed %s ago: %s", node,
			       format_time_since(timeline.failed_wall_us, time), timeline.failed);
		(void)json_array_append_new(waits, status_string_to_json(text));
	}
}

static json_t *current_waits_to_json(const struct request_context *req,
				     const struct event_history *events)
{
	json_t *waits = json_array();
	struct health_report verdict;

	health_evaluate_blockers(req->health, &verdict);
	for (size_t i = 0; i < verdict.n_reasons; i++)
		(void)json_array_append_new(waits, status_string_to_json(verdict.reasons[i]));
	for (uint8_t n = 0; n < req->health->n_nodes; n++) {
		const struct health_node *node = &req->health->nodes[n];

		if (node->fence_state != FENCE_IDLE && node->fence_state != FENCE_CONFIRMED)
			append_fencing_waits(events, node->name, waits);
	}
	return waits;
}

/* ---- Explain ---- */

static json_t *milliseconds_to_json(int64_t us)
{
	return us < 0 ? json_null() : json_real((double)us / 1000);
}

static json_t *timeline_steps_to_json(const struct event_history *events,
				      const struct timeline *timeline)
{
	json_t *steps = json_array();

	for (size_t i = 0; i < timeline->n_steps; i++) {
		const struct timeline_step *step = &timeline->steps[i];
		const struct event_record *original =
			timeline_original_record(&events->source, step->record);
		const struct event_names names = event_names_from_record(original);
		const char *origin =
			event_resolve_object_name(&names, NAMED_NODE, original->event.origin);
		int64_t before_us = i ? timeline->steps[i - 1].at_us : 0;

		(void)json_array_append_new(
			steps,
			json_pack("{s:f, s:f, s:o, s:o, s:o}", "at_ms", (double)step->at_us / 1000,
				  "step_ms", (double)(step->at_us - before_us) / 1000, "origin",
				  status_string_to_json(origin ? origin : ""), "description",
				  status_string_to_json(step->label), "event",
				  event_to_json(original)));
	}
	return steps;
}

static json_t *timeline_to_json(const struct event_history *events, const struct timeline *timeline,
				json_t *waits)
{
	json_t *evidence = json_array();

	for (size_t i = 0; i < timeline->n_evidence; i++)
		(void)json_array_append_new(evidence, status_string_to_json(timeline->evidence[i]));
	return json_pack("{s:o, s:o, s:o, s:o, s:o, s:o, s:b, s:b}", "title",
			 status_string_to_json(timeline->title), "steps",
			 timeline_steps_to_json(events, timeline), "evidence", evidence, "waits",
			 waits, "down_ms", milliseconds_to_json(timeline->down_us), "up_ms",
			 milliseconds_to_json(timeline->up_us), "start_unknown",
			 timeline->start_unknown, "planned", timeline->planned);
}

/*
 * Builds the timeline query from the request's parameters. Without the parameter "group", the query
 * covers all groups.
 */
static struct timeline_query build_explain_query(const struct request_context *req,
						 const struct event_history *events)
{
	const struct name_list groups = {(char(*)[NAME_SIZE])(uintptr_t)events->numbering.group,
					 GROUPS_MAX};
	const char *name = param_optional_string(req, "group");
	struct timeline_query query = {.group = UINT16_MAX,
				       .number = param_optional_number(req, "number", 0)};

	if (name) /* a group that no event mentions has no timeline */
		query.group = *name ? find_name_in_list(&groups, name) : GROUPS_MAX;
	if (query.group == GROUPS_MAX)
		query.group++; /* Use a group index that matches no event. */
	return query;
}

json_t *handle_explain(struct request_context *req)
{
	const struct event_history *events = load_event_history(req->events);
	const struct timeline_query query = build_explain_query(req, events);
	struct timeline *timeline = exit_if_null(calloc(1, sizeof *timeline));
	int r = timeline_build(&events->source, &query, timeline);

	if (r == -ENOMEM)
		return NULL;
	if (r < 0 && query.number)
		fail_exit_with_error("NoSuchEvent",
				     json_pack("{s:I}", "number", (json_int_t)query.number));
	/*
	 * Report an unknown group only if no timeline was found, because a group that has been
	 * removed may still have one.
	 */
	if (r < 0 && param_get(req, "group"))
		(void)param_required_object(req, "group", "group");
	if (r < 0) { /* send an empty timeline, so that the client still sees current delays */
		memset(timeline, 0, sizeof *timeline);
		(void)snprintf(timeline->title, sizeof timeline->title,
			       "no failover has been recorded");
	}
	return timeline_to_json(events, timeline, current_waits_to_json(req, events));
}

/* ---- GetFailovers ---- */

static json_t *duration_or_null_json(int64_t us)
{
	return us < 0 ? json_null() : json_integer(us);
}

json_t *handle_get_failovers(struct request_context *req)
{
	struct timeline_summary *entries =
		exit_if_null(calloc(TIMELINE_SUMMARIES_MAX, sizeof *entries));
	size_t n = timeline_list_recent(&load_event_history(req->events)->source, entries);
	json_t *failovers = json_array();

	for (const struct timeline_summary *entry = entries; entry < entries + n; entry++)
		(void)json_array_append_new(
			failovers,
			json_pack("{s:I, s:o, s:I, s:I, s:o, s:b, s:o, s:o, s:o, s:b}", "number",
				  (json_int_t)entry->number, "origin",
				  status_string_to_json(entry->origin), "wall_us",
				  (json_int_t)entry->wall_us, "started_wall_us",
				  (json_int_t)entry->began_wall_us, "group",
				  status_string_to_json(entry->group), "planned", entry->planned,
				  "took_us", duration_or_null_json(entry->took_us), "outage_us",
				  duration_or_null_json(entry->outage_us), "title",
				  status_string_to_json(entry->title), "start_unknown",
				  entry->start_unknown));
	return json_pack("{s:o}", "failovers", failovers);
}
