/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The methods Explain and GetFailovers, which build timelines from the events of all nodes. */
#include "agent/manager/history.h"

#include "lib/status/event_names.h"
#include "lib/util/clock.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

static const struct loaded_events *load_events_with_history(const struct request_context *req)
{
	const struct history *history = history_load(req);
	struct loaded_events *events = events_load(req->events, 0);

	events->source.history = history;
	return events;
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
static void append_fencing_waits(const struct loaded_events *events, const char *node,
				 json_t *waits)
{
	uint16_t n = events_find_object(events, NAMED_NODE, node);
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
				     const struct loaded_events *events)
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

static json_t *timeline_steps_to_json(const struct loaded_events *events,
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

static json_t *timeline_to_json(const struct loaded_events *events, const struct timeline *timeline,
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
						 const struct loaded_events *events)
{
	const char *name = param_optional_string(req, "group");
	struct timeline_query query = {.group = UINT16_MAX,
				       .number = param_optional_number(req, "number", 0)};

	if (name)
		query.group = events_find_object(events, NAMED_GROUP, name);
	if (name && query.group == UINT16_MAX)
		query.group = GROUPS_MAX + 1; /* Use a group index that matches no event. */
	return query;
}

json_t *handle_explain(struct request_context *req)
{
	const struct loaded_events *events = load_events_with_history(req);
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

static json_t *summary_to_json(const struct request_context *req,
			       const struct timeline_summary *row)
{
	return json_pack(
		"{s:I, s:o, s:I, s:I, s:o, s:b, s:o, s:o, s:o, s:b, s:o}", "number",
		(json_int_t)row->number, "origin", status_string_to_json(row->origin), "wall_us",
		(json_int_t)row->wall_us, "started_wall_us", (json_int_t)row->began_wall_us,
		"group", status_string_to_json(row->group), "planned", row->planned, "took_us",
		duration_or_null_json(row->took_us), "outage_us",
		duration_or_null_json(row->outage_us), "title", status_string_to_json(row->title),
		"start_unknown", row->start_unknown, "interruption",
		row->interruption ? interruption_to_json(req, row->interruption) : json_null());
}

/* Inserts the row before the first one that began earlier. */
static void insert_by_time(json_t *rows, json_t *row)
{
	size_t i = json_array_size(rows);

	while (i > 0 && field_get_int(json_array_get(rows, i - 1), "started_wall_us") <=
				field_get_int(row, "started_wall_us"))
		i--;
	(void)json_array_insert_new(rows, i, row);
}

/* Adds a row for each interruption that has none, with the number 0 if its events are gone. */
static void add_older_interruptions(const struct request_context *req,
				    const struct timeline_source *source,
				    const struct timeline_summary *rows, size_t n, json_t *list)
{
	for (size_t i = source->history->n_entries; i-- > 0;) {
		const struct history_entry *entry = &source->history->entries[i];
		struct timeline_summary row;
		size_t k = 0;

		while (k < n && rows[k].interruption != entry)
			k++;
		if (k < n || history_is_blind_spot(entry))
			continue;
		timeline_summarize_interruption(source, entry, &row);
		insert_by_time(list, summary_to_json(req, &row));
	}
}

json_t *handle_get_failovers(struct request_context *req)
{
	struct timeline_summary *rows = exit_if_null(calloc(TIMELINE_SUMMARIES_MAX, sizeof *rows));
	const struct timeline_source *source = &load_events_with_history(req)->source;
	size_t n = timeline_list_recent(source, rows);
	json_t *failovers = json_array();

	for (size_t i = 0; i < n; i++)
		(void)json_array_append_new(failovers, summary_to_json(req, &rows[i]));
	if (param_optional_flag(req, "all"))
		add_older_interruptions(req, source, rows, n, failovers);
	return json_pack("{s:o}", "failovers", failovers);
}
