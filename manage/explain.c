/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Explain and GetFailovers: the stories that the events of all nodes tell. */
#include "manage/question.h"

#include "report/explain.h"
#include "report/names.h"
#include "util/clock.h"
#include "util/parse.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

/* ---- one numbering for all events ---- */

/* An index means what it meant when the event happened. Here each name gets one number: its newest
 * index, as far as nothing else has that. "": nothing has this number. */
struct numbering {
	char node[NODES_MAX][NAME_SIZE], group[GROUPS_MAX][NAME_SIZE];
	char resource[RESOURCES_MAX][NAME_SIZE], monitor[MONITORS_MAX][NAME_SIZE];
	char volume[VOLUMES_MAX][NAME_SIZE];
};

struct name_list {
	char (*names)[NAME_SIZE];
	uint16_t max;
};

static struct name_list list_of(struct numbering *numbering, enum names_kind kind)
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

static const char *name_of(void *userdata, enum names_kind kind, uint16_t index)
{
	const struct name_list list = list_of(userdata, kind);

	return index < list.max && list.names[index][0] ? list.names[index] : NULL;
}

/* list.max: there is none. */
static uint16_t find_name(const struct name_list *list, const char *name)
{
	uint16_t i = 0;

	while (i < list->max && strncmp(list->names[i], name, NAME_SIZE - 1) != 0)
		i++;
	return i;
}

static uint16_t number_of(void *userdata, enum names_kind kind, const char *name, uint16_t index)
{
	const struct name_list list = list_of(userdata, kind);
	uint16_t i = index;

	if (i < list.max && strncmp(list.names[i], name, NAME_SIZE - 1) == 0)
		return i;
	i = find_name(&list, name);
	if (i < list.max)
		return i;
	i = index < list.max && !list.names[index][0] ? index : find_name(&list, "");
	if (i < list.max)
		(void)snprintf(list.names[i], NAME_SIZE, "%s", name);
	return i;
}

/* ---- the events ---- */

struct events {
	struct numbering numbering;
	struct event_names names;
	struct explain_source source;
	struct event_record *told, *records;
};

/* All that there are, oldest first. */
static const struct events *events_take(const struct event_ring *ring)
{
	uint64_t at = event_ring_first(ring), end = event_ring_end(ring);
	struct events *e = or_end(calloc(1, sizeof *e));
	size_t n = 0;

	e->told = or_end(calloc(end - at + 1, sizeof *e->told));
	e->records = or_end(calloc(end - at + 1, sizeof *e->records));
	for (; at < end; at++)
		n += event_ring_read(ring, at, &e->told[n]);
	memcpy(e->records, e->told, n * sizeof *e->records);
	for (size_t i = n; i-- > 0;)
		names_translate(&e->records[i], number_of, &e->numbering);
	e->names = (struct event_names){.name = name_of, .userdata = &e->numbering};
	e->source = (struct explain_source){
		.records = e->records, .told = e->told, .n = n, .names = &e->names};
	return e;
}

/* ---- what holds up changes now ---- */

static const char *since(uint64_t wall_us, char time[DURATION_STRLEN])
{
	uint64_t now = clock_wall_us();

	return format_time_span(time, now > wall_us ? now - wall_us : 0);
}

/* What the events tell of an order to fence the node. */
static void add_fencing(const struct events *events, const char *node, json_t *waits)
{
	const struct name_list nodes = {(char(*)[NAME_SIZE])(uintptr_t)events->numbering.node,
					NODES_MAX};
	uint16_t n = find_name(&nodes, node);
	char text[2 * EXPLAIN_TEXT_SIZE], time[DURATION_STRLEN];
	struct explain_fence story;

	if (n >= NODES_MAX)
		return;
	explain_fence(&events->source, (uint8_t)n, &story);
	if (story.since_wall_us) {
		(void)snprintf(text, sizeof text, "fencing of node %s began %s ago", node,
			       since(story.since_wall_us, time));
		(void)json_array_append_new(waits, status_text(text));
	}
	if (story.failed[0]) {
		(void)snprintf(text, sizeof text,
			       "the last attempt to fence node %s failed %s ago: %s", node,
			       since(story.failed_wall_us, time), story.failed);
		(void)json_array_append_new(waits, status_text(text));
	}
}

static json_t *waits_json(const struct question *q, const struct events *events)
{
	json_t *waits = json_array();
	struct verdict verdict;

	verdict_waits(q->facts, &verdict);
	for (size_t i = 0; i < verdict.n_reasons; i++)
		(void)json_array_append_new(waits, status_text(verdict.reasons[i]));
	for (uint8_t n = 0; n < q->facts->n_nodes; n++) {
		const struct verdict_node *node = &q->facts->nodes[n];

		if (node->fence_state != FENCE_IDLE && node->fence_state != FENCE_CONFIRMED)
			add_fencing(events, node->name, waits);
	}
	return waits;
}

/* ---- Explain ---- */

static json_t *ms_json(int64_t us)
{
	return us < 0 ? json_null() : json_real((double)us / 1000);
}

static json_t *steps_json(const struct events *events, const struct explain *story)
{
	json_t *steps = json_array();

	for (size_t i = 0; i < story->n_steps; i++) {
		const struct explain_step *step = &story->steps[i];
		const struct event_record *told = explain_told(&events->source, step->record);
		const struct event_names names = names_kept(told);
		const char *origin = event_name(&names, NAMED_NODE, told->event.origin);
		int64_t before_us = i ? story->steps[i - 1].at_us : 0;

		(void)json_array_append_new(
			steps,
			json_pack("{s:f, s:f, s:o, s:o, s:o}", "at_ms", (double)step->at_us / 1000,
				  "step_ms", (double)(step->at_us - before_us) / 1000, "origin",
				  status_text(origin ? origin : ""), "what",
				  status_text(step->what), "event", event_to_json(told)));
	}
	return steps;
}

static json_t *story_json(const struct events *events, const struct explain *story, json_t *waits)
{
	json_t *evidence = json_array();

	for (size_t i = 0; i < story->n_evidence; i++)
		(void)json_array_append_new(evidence, status_text(story->evidence[i]));
	return json_pack("{s:o, s:o, s:o, s:o, s:o, s:o}", "title", status_text(story->title),
			 "steps", steps_json(events, story), "evidence", evidence, "waits", waits,
			 "down_ms", ms_json(story->down_us), "up_ms", ms_json(story->up_us));
}

/* The story that is asked for: of any group if none is named. */
static struct explain_query make_query(const struct question *q, const struct events *events)
{
	const struct name_list groups = {(char(*)[NAME_SIZE])(uintptr_t)events->numbering.group,
					 GROUPS_MAX};
	const char *name = given_text(q, "group");
	struct explain_query query = {.group = UINT16_MAX, .number = given_number(q, "number", 0)};

	if (name) /* one that no event speaks of has no story */
		query.group = *name ? find_name(&groups, name) : GROUPS_MAX;
	if (query.group == GROUPS_MAX)
		query.group++; /* an index that no event has */
	return query;
}

json_t *answer_explain(struct question *q)
{
	const struct events *events = events_take(q->events);
	const struct explain_query query = make_query(q, events);
	struct explain *story = or_end(calloc(1, sizeof *story));
	int r = explain(&events->source, &query, story);

	if (r == -ENOMEM)
		return NULL;
	if (r < 0 && query.number)
		refuse_as("NoSuchEvent", json_pack("{s:I}", "number", (json_int_t)query.number));
	if (r < 0 && given(q, "group")) /* one that has been removed has a story, too */
		(void)needed_object(q, "group", "group");
	if (r < 0) { /* that is a story, too, and something may wait */
		memset(story, 0, sizeof *story);
		(void)snprintf(story->title, sizeof story->title, "there was no failover yet");
	}
	return story_json(events, story, waits_json(q, events));
}

/* ---- GetFailovers ---- */

static json_t *known_us(int64_t us)
{
	return us < 0 ? json_null() : json_integer(us);
}

json_t *answer_failovers(struct question *q)
{
	struct explain_row *rows = or_end(calloc(EXPLAIN_ROWS_MAX, sizeof *rows));
	size_t n = explain_list(&events_take(q->events)->source, rows);
	json_t *failovers = json_array();

	for (const struct explain_row *row = rows; row < rows + n; row++)
		(void)json_array_append_new(
			failovers,
			json_pack("{s:I, s:o, s:I, s:I, s:o, s:b, s:o, s:o, s:o}", "number",
				  (json_int_t)row->number, "origin", status_text(row->origin),
				  "wall_us", (json_int_t)row->wall_us, "began_wall_us",
				  (json_int_t)row->began_wall_us, "group", status_text(row->group),
				  "planned", row->planned, "took_us", known_us(row->took_us),
				  "outage_us", known_us(row->outage_us), "title",
				  status_text(row->title)));
	return json_pack("{s:o}", "failovers", failovers);
}
