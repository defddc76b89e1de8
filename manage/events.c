/* SPDX-License-Identifier: GPL-3.0-or-later */
/* GetEvents: what the journal of this node has, and what comes. */
#include "manage/question.h"

#include "report/names.h"

#define LIMIT_DEFAULT 1000
#define LIMIT_MAX     4000 /* of one answer; a client asks again with `since` */
#define PIECE	      256  /* of them in each reply to who follows */
#define MESSAGE_SIZE  512

static json_t *args_json(const struct event *event)
{
	const struct event_info *info = event_info(event->id);
	json_t *args = json_array();

	for (size_t i = 0; i < 4 && info && info->arg[i]; i++)
		(void)json_array_append_new(args, json_integer((json_int_t)event->arg[i]));
	return args;
}

json_t *event_to_json(const struct event_record *record)
{
	const struct event *event = &record->event;
	const struct event_info *info = event_info(event->id);
	const struct event_names names = names_kept(record);
	const char *origin = event_name(&names, NAMED_NODE, event->origin);
	char message[MESSAGE_SIZE];

	(void)event_format(event, &names, message, sizeof message);
	return json_pack(
		"{s:I, s:o, s:i, s:s, s:s, s:I, s:I, s:I, s:I, s:o, s:o, s:o, s:o, s:o, s:o, s:o}",
		"number", (json_int_t)record->number, "origin", status_text(origin ? origin : ""),
		"id", (int)event->id, "name", info ? info->name : "unknown", "severity",
		event_severity_to_string(event_severity(event)), "wall_us",
		(json_int_t)record->wall_us, "here_wall_us", (json_int_t)record->here_wall_us,
		"boot_us", (json_int_t)event->at.us, "epoch", (json_int_t)event->epoch, "node",
		status_text(event_name(&names, NAMED_NODE, event->node)), "group",
		status_text(event_name(&names, NAMED_GROUP, event->group)), "resource",
		status_text(event_name(&names, NAMED_RESOURCE, event->resource)), "monitor",
		status_text(event_name(&names, NAMED_MONITOR, event_monitor(event))), "args",
		args_json(event), "text", status_text(event->text), "message",
		status_text(message));
}

static json_t *copy_events(const struct event_ring *ring, uint64_t at, uint64_t end)
{
	json_t *events = json_array();
	struct event_record record;

	for (; at < end; at++)
		if (event_ring_read(ring, at, &record))
			(void)json_array_append_new(events, event_to_json(&record));
	return events;
}

/* For ever. */
static _Noreturn void follow(const struct event_ring *ring, uint64_t at)
{
	take_turn(LANE_ASIDE);
	for (;;) {
		uint64_t first = event_ring_first(ring), end;

		at = at < first ? first : at;
		event_ring_wait(ring, at);
		end = event_ring_end(ring);
		end = end - at > PIECE ? at + PIECE : end;
		reply_more(json_pack("{s:o}", "events", copy_events(ring, at, end)));
		at = end;
	}
}

/* With `since` the first ones above that, else the newest. */
json_t *answer_events(struct question *q)
{
	const struct event_ring *ring = q->events;
	uint64_t limit = given_number(q, "limit", LIMIT_DEFAULT);
	uint64_t since = given_number(q, "since", UINT64_MAX);
	uint64_t before = given_number(q, "before", UINT64_MAX);
	uint64_t first = event_ring_first(ring), at = first, end = first;
	bool follows = given_flag(q, "follow"), left_out;

	if (follows && (before != UINT64_MAX || !q->more))
		refuse_invalid(q->more ? "before" : "follow");
	if (limit > LIMIT_MAX)
		limit = LIMIT_MAX;
	if (before > 0)
		end = event_ring_above(ring, before - 1);
	if (since != UINT64_MAX)
		at = event_ring_above(ring, since);
	else if (end - first > limit)
		at = end - limit;
	if (follows)
		follow(ring, at);
	left_out = since == UINT64_MAX ? at > first : end > at + limit;
	if (end > at + limit)
		end = at + limit;
	return json_pack("{s:o, s:b}", "events", copy_events(ring, at, end), "left_out", left_out);
}
