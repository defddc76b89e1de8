/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The method GetEvents: returns the events stored on this node, and optionally follows new ones. */
#include "agent/manager/request.h"

#include "lib/status/event_names.h"
#include "agent/manager/report/event_summary.h"

#define LIMIT_DEFAULT 1000
#define LIMIT_MAX     4000 /* maximum events per reply; a client gets more with `since` */
#define FOLLOW_BATCH  256  /* events per reply in follow mode */
#define MESSAGE_SIZE  512

/* A client could test its guesses of a secret against the hash of a configuration. */
static bool is_config_hash(const struct event *event, size_t arg)
{
	switch ((unsigned int)event->id) {
	case EVENT_CONFIG_MISMATCH:
	case EVENT_CONFIG_MATCH:
		return true;
	case EVENT_CONFIG_READY:
	case EVENT_CONFIG_AGREED:
	case EVENT_CONFIG_APPLIED:
	case EVENT_CONFIG_FAILED:
	case EVENT_CONFIG_UNWRITTEN:
		return arg == 1;
	case EVENT_REQUEST_RECEIVED:
		return event->arg[0] == REQUEST_CONFIG && arg == 2;
	case EVENT_REQUEST_ANSWERED:
		return event->arg[0] == REQUEST_CONFIG && arg == 3;
	default:
		return false;
	}
}

static json_t *event_args_to_json(const struct event *event)
{
	const struct event_info *info = event_lookup_info(event->id);
	json_t *args = json_array();

	for (size_t i = 0; i < 4 && info && info->arg[i]; i++)
		(void)json_array_append_new(
			args,
			json_integer(is_config_hash(event, i) ? 0 : (json_int_t)event->arg[i]));
	return args;
}

json_t *event_to_json(const struct event_record *record)
{
	const struct event *event = &record->event;
	const struct event_info *info = event_lookup_info(event->id);
	const struct event_names names = event_names_from_record(record);
	const char *origin = event_resolve_object_name(&names, NAMED_NODE, event->origin);
	char message[MESSAGE_SIZE];

	(void)event_format_message(event, &names, message, sizeof message);
	return json_pack(
		"{s:I, s:o, s:i, s:s, s:s, s:I, s:I, s:I, s:I, s:o, s:o, s:o, s:o, s:o, s:o, s:o}",
		"number", (json_int_t)record->number, "origin",
		status_string_to_json(origin ? origin : ""), "id", (int)event->id, "name",
		info ? info->name : "unknown", "severity",
		event_severity_to_string(event_get_severity(event)), "wall_us",
		(json_int_t)record->wall_us, "local_wall_us", (json_int_t)record->local_wall_us,
		"boot_us", (json_int_t)event->at.us, "epoch", (json_int_t)event->epoch, "node",
		status_string_to_json(event_resolve_object_name(&names, NAMED_NODE, event->node)),
		"group",
		status_string_to_json(event_resolve_object_name(&names, NAMED_GROUP, event->group)),
		"resource",
		status_string_to_json(
			event_resolve_object_name(&names, NAMED_RESOURCE, event->resource)),
		"monitor",
		status_string_to_json(event_resolve_object_name(&names, NAMED_MONITOR,
								event_monitor_index(event))),
		"args", event_args_to_json(event), "text", status_string_to_json(event->text),
		"message", status_string_to_json(message));
}

static bool read_ring_record(const void *ring, uint64_t position, struct event_record *ret)
{
	return position >= event_ring_first_position(ring) &&
	       position < event_ring_end_position(ring) && event_ring_read(ring, position, ret);
}

static json_t *event_range_to_json(const struct event_ring *ring, uint64_t at, uint64_t end)
{
	json_t *events = json_array();
	struct event_record record;

	for (; at < end; at++) {
		json_t *event;

		if (!event_ring_read(ring, at, &record))
			continue;
		event = event_to_json(&record);
		if (event_is_minor(&record, at, read_ring_record, ring))
			(void)json_object_set_new(event, "minor", json_true());
		(void)json_array_append_new(events, event);
	}
	return events;
}

static _Noreturn void stream_new_events(const struct event_ring *ring, uint64_t at)
{
	agent_conn_enter_queue(QUEUE_WAITING);
	for (;;) {
		uint64_t first = event_ring_first_position(ring), end;

		at = at < first ? first : at;
		event_ring_wait(ring, at);
		end = event_ring_end_position(ring);
		end = end - at > FOLLOW_BATCH ? at + FOLLOW_BATCH : end;
		agent_conn_reply_partial(
			json_pack("{s:o}", "events", event_range_to_json(ring, at, end)));
		at = end;
	}
}

/*
 * Handles GetEvents. With the parameter `since`, returns the oldest events after that event number;
 * otherwise returns the newest events.
 */
json_t *handle_get_events(struct request_context *req)
{
	const struct event_ring *ring = req->events;
	uint64_t limit = param_optional_number(req, "limit", LIMIT_DEFAULT);
	uint64_t since = param_optional_number(req, "since", UINT64_MAX);
	uint64_t before = param_optional_number(req, "before", UINT64_MAX);
	uint64_t first = event_ring_first_position(ring), at = first, end = first;
	bool follows = param_optional_flag(req, "follow"), left_out;

	if (follows && (before != UINT64_MAX || !req->more))
		fail_exit_invalid_param(req->more ? "before" : "follow");
	if (limit > LIMIT_MAX)
		limit = LIMIT_MAX;
	if (before > 0)
		end = event_ring_find_above(ring, before - 1);
	if (since != UINT64_MAX)
		at = event_ring_find_above(ring, since);
	else if (end - first > limit)
		at = end - limit;
	if (follows)
		stream_new_events(ring, at);
	left_out = since == UINT64_MAX ? at > first : end > at + limit;
	if (end > at + limit)
		end = at + limit;
	return json_pack("{s:o, s:b}", "events", event_range_to_json(ring, at, end), "truncated",
			 left_out);
}
