/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Explain and GetFailovers: the stories that the events of all nodes tell. */
#include "manage/question.h"

#include "include/ctl.h"
#include "include/status.h"
#include "report/explain.h"
#include "report/names.h"
#include "util/clock.h"
#include "util/parse.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define AGENT_US (10 * USEC_PER_SEC)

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

static void events_free(struct events **events)
{
	if (!*events)
		return;
	free((*events)->told);
	free((*events)->records);
	free(*events);
}

/* All that there are, oldest first. */
static int copy_records(const struct event_ring *ring, struct events *e, size_t *ret_n)
{
	uint64_t at = event_ring_first(ring), end = event_ring_end(ring);
	size_t n = 0;

	e->told = calloc(end - at + 1, sizeof *e->told);
	e->records = calloc(end - at + 1, sizeof *e->records);
	if (!e->told || !e->records)
		return -ENOMEM;
	for (; at < end; at++)
		n += event_ring_read(ring, at, &e->told[n]);
	memcpy(e->records, e->told, n * sizeof *e->records);
	*ret_n = n;
	return 0;
}

static int events_take(int fd, struct events **ret)
{
	_cleanup_(events_free) struct events *e = calloc(1, sizeof *e);
	const struct event_ring *ring;
	size_t n;
	int r = e ? event_ring_open(fd, &ring) : -ENOMEM;

	if (r >= 0)
		r = copy_records(ring, e, &n);
	if (r < 0)
		return r;
	for (size_t i = n; i-- > 0;)
		names_translate(&e->records[i], number_of, &e->numbering);
	e->names = (struct event_names){.name = name_of, .userdata = &e->numbering};
	e->source = (struct explain_source){
		.records = e->records, .told = e->told, .n = n, .names = &e->names};
	*ret = TAKE_PTR(e);
	return 0;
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

static void client_free(struct ctl_client **client)
{
	*client = ctl_client_free(*client);
}

/* Asks the agent, which refuses a `group` that there is not. NULL: *ret_refusal is the reply. */
static json_t *ask_waits(const struct question *question, const struct events *events,
			 json_t *group, json_t **ret_refusal)
{
	_cleanup_(client_free) struct ctl_client *client = NULL;
	json_t *reply = NULL, *waits;
	const json_t *node;
	int r = ctl_client_connect(question->agent, &client);

	if (r >= 0)
		r = ctl_client_call(client, "GetWaits", json_pack("{s:O*}", "group", group),
				    AGENT_US, &reply);
	if (r == -EREMOTEIO)
		*ret_refusal = reply_error(ctl_client_error(client),
					   json_deep_copy(ctl_client_error_parameters(client)));
	else if (r < 0)
		*ret_refusal = reply_failed("holdfastd does not answer: %s", strerror(-r));
	if (r < 0)
		return NULL;
	waits = json_incref(json_object_get(reply, "waits"));
	field_each (node, reply, "fencing")
		add_fencing(events, json_string_value(node), waits);
	json_decref(reply);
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

/* The story that is asked for: of any group if `group` is null. */
static struct explain_query make_query(const struct events *events, json_t *group, json_t *number)
{
	const struct name_list groups = {(char(*)[NAME_SIZE])(uintptr_t)events->numbering.group,
					 GROUPS_MAX};
	const char *name = json_string_value(group);
	struct explain_query query = {.group = UINT16_MAX,
				      .number = (uint64_t)json_integer_value(number)};

	if (name) /* one that no event speaks of has no story */
		query.group = *name ? find_name(&groups, name) : GROUPS_MAX;
	if (query.group == GROUPS_MAX)
		query.group++; /* an index that no event has */
	return query;
}

static json_t *tell(const struct question *question, const struct events *events, json_t *group,
		    json_t *number)
{
	const struct explain_query query = make_query(events, group, number);
	_cleanup_free_ struct explain *story = calloc(1, sizeof *story);
	json_t *refusal = NULL, *waits;
	int r = story ? explain(&events->source, &query, story) : -ENOMEM;

	if (r == -ENOMEM)
		return reply_failed("no memory");
	if (r < 0 && query.number)
		return reply_error(CTL_INTERFACE "NoSuchEvent",
				   json_pack("{s:O}", "number", number));
	/* A group that has been removed has a story, too. */
	waits = ask_waits(question, events, r < 0 ? group : NULL, &refusal);
	if (!waits)
		return refusal;
	if (r < 0) { /* that is a story, too, and something may wait */
		memset(story, 0, sizeof *story);
		(void)snprintf(story->title, sizeof story->title, "there was no failover yet");
	}
	return reply_with(story_json(events, story, waits));
}

json_t *answer_explain(struct question *question)
{
	json_t *group = json_object_get(question->parameters, "group");
	json_t *number = json_object_get(question->parameters, "number");
	_cleanup_(events_free) struct events *events = NULL;
	const char *wrong = NULL;
	int r;

	if (group && !json_is_null(group) && !json_is_string(group))
		return reply_invalid("group");
	(void)question_number(question, "number", 0, &wrong);
	if (wrong)
		return reply_invalid(wrong);
	r = events_take(question->events, &events);
	return r < 0 ? reply_unread(r) : tell(question, events, group, number);
}

/* ---- GetFailovers ---- */

static json_t *known_us(int64_t us)
{
	return us < 0 ? json_null() : json_integer(us);
}

json_t *answer_failovers(struct question *question)
{
	_cleanup_(events_free) struct events *events = NULL;
	_cleanup_free_ struct explain_row *rows = calloc(EXPLAIN_ROWS_MAX, sizeof *rows);
	int r = rows ? events_take(question->events, &events) : -ENOMEM;
	json_t *failovers;
	size_t n;

	if (r < 0)
		return reply_unread(r);
	n = explain_list(&events->source, rows);
	failovers = json_array();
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
	return reply_with(json_pack("{s:o}", "failovers", failovers));
}
