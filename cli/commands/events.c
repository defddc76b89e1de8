/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The command `holdfast events`, which prints or follows the event log. */
#include "cli/call.h"
#include "include/status.h"
#include "cli/text.h"
#include "lib/util/clock.h"
#include "lib/util/time.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#define PAGE	     1000 /* Events per reply, and the number shown by default. */
#define FOLLOW_BACK  10
#define TIMEOUT_US   (30 * USEC_PER_SEC)
#define RECONNECT_MS 100 /* Delay before reconnecting with --follow. */
#define TRIES_MAX    50	 /* Maximum number of reconnection attempts. */
/* Maximum number of nodes, including former ones, whose clock skew is tracked. */
#define ORIGINS_MAX 64
/* A warning is printed if a node's clock differs from the local one by at least this much. */
#define CLOCK_SKEW_US ((int64_t)(2 * USEC_PER_SEC))

static const struct severity {
	const char *name;
	enum text_color color;
} severities[] = {{"info", TEXT_PLAIN},
		  {"notice", TEXT_BOLD},
		  {"warning", TEXT_WARNING},
		  {"error", TEXT_BAD}};

#define SEVERITIES (sizeof(severities) / sizeof(*severities))

struct filter {
	size_t severity; /* Index of the lowest severity to show. */
	uint64_t after, lines;
	bool has_after, has_lines;
	bool all;		 /* Also show intermediate steps and duplicates. */
	json_int_t from_wall_us; /* Older events are not shown; 0 if there is no such limit. */
};

/*
 * Returns the index of a severity in severities[]. An unknown severity from a newer agent ranks
 * above all others, so that it is never filtered out.
 */
static size_t parse_severity(const char *name)
{
	size_t i = 0;

	while (i < SEVERITIES && strcmp(severities[i].name, name) != 0)
		i++;
	return i;
}

static void print_event(struct cli *cli, const json_t *event)
{
	const char *severity = field_get_string(event, "severity");
	size_t level = parse_severity(severity);
	enum text_color color = level < SEVERITIES ? severities[level].color : TEXT_BAD;

	fprintf(cli->out, "%6lld  %s  ", field_get_int(event, "number"),
		text_timestamp_ms(field_get_int(event, "local_wall_us")));
	text_printf_color(cli->out, cli->color, color, "%-7s", severity);
	text_printf(cli->out, "  %-10s  %s\n", field_get_string(event, "origin"),
		    field_get_string(event, "message"));
}

static bool is_too_old(const json_t *event, const struct filter *filter)
{
	return filter->from_wall_us && field_get_int(event, "local_wall_us") < filter->from_wall_us;
}

static json_t *filter_events(const json_t *reply, const struct filter *filter)
{
	json_t *chosen = json_array(), *event;

	field_each (event, reply, "events")
		if (parse_severity(field_get_string(event, "severity")) >= filter->severity &&
		    !is_too_old(event, filter) && (filter->all || !field_get_bool(event, "minor")))
			(void)json_array_append(chosen, event);
	return chosen;
}

/* ---- Sorting by time ---- */

/*
 * An event with its sort key. Sorting is needed because events from a temporarily absent node
 * arrive after newer events from other nodes.
 */
struct timed_event {
	json_t *event;
	/*
	 * Time used for sorting. It is never earlier than that of the same node's previous event.
	 */
	json_int_t wall_us;
	size_t i;
};

/* The time of the latest event seen from one node, and the offset of that node's clock. */
struct origin {
	const char *name;
	json_int_t wall_us;
	int64_t ahead_us; /* How far the node's clock is ahead of ours. */
};

static int compare_event_times(const void *a, const void *b)
{
	const struct timed_event *x = a, *y = b;

	if (x->wall_us != y->wall_us)
		return x->wall_us < y->wall_us ? -1 : 1;
	return x->i < y->i ? -1 : x->i > y->i;
}

static void track_node_clock_skew(struct origin origins[ORIGINS_MAX], struct timed_event *dated)
{
	const char *name = field_get_string(dated->event, "origin");
	size_t i = 0;

	while (i < ORIGINS_MAX && origins[i].name && strcmp(origins[i].name, name) != 0)
		i++;
	if (i == ORIGINS_MAX)
		return;
	if (origins[i].name && origins[i].wall_us > dated->wall_us)
		dated->wall_us = origins[i].wall_us;
	origins[i] = (struct origin){
		.name = name,
		.wall_us = dated->wall_us,
		.ahead_us = time_diff_saturated_us(field_get_int(dated->event, "local_wall_us"),
						   field_get_int(dated->event, "wall_us")),
	};
}

static void warn_about_clock_skew(struct cli *cli, const struct origin origins[ORIGINS_MAX])
{
	for (size_t i = 0; i < ORIGINS_MAX && origins[i].name; i++) {
		int64_t us = origins[i].ahead_us;

		if (us > -CLOCK_SKEW_US && us < CLOCK_SKEW_US)
			continue;
		text_printf(
			cli->err,
			"holdfast: the clock of node %s is %s %s. All times are shown according to "
			"this node's clock\n",
			origins[i].name, text_duration(us < 0 ? time_diff_saturated_us(us, 0) : us),
			us < 0 ? "behind" : "ahead");
	}
}

static void print_events_by_time(struct cli *cli, const json_t *events)
{
	size_t n = json_array_size(events);
	struct timed_event *dated = calloc(n + 1, sizeof *dated);
	struct origin origins[ORIGINS_MAX] = {{0}};

	for (size_t i = 0; dated && i < n; i++) {
		dated[i].event = json_array_get(events, i);
		dated[i].wall_us = field_get_int(dated[i].event, "local_wall_us");
		dated[i].i = i;
		track_node_clock_skew(origins, &dated[i]);
	}
	if (dated)
		qsort(dated, n, sizeof *dated, compare_event_times);
	for (size_t i = 0; i < n; i++)
		print_event(cli, dated ? dated[i].event : json_array_get(events, i));
	free(dated);
	if (fflush(cli->out) == 0)
		warn_about_clock_skew(cli, origins);
}

/* Prints events in order of arrival, or sorted by time if `past` is set. */
static void print_events(struct cli *cli, const json_t *events, bool past)
{
	if (past && !cli->json)
		print_events_by_time(cli, events);
	for (size_t i = 0; i < json_array_size(events); i++) {
		json_t *event = json_array_get(events, i);

		if (cli->json)
			cli_print_json(cli, json_incref(event));
		else if (!past)
			print_event(cli, event);
	}
	if (fflush(cli->out) != 0)
		cli_flush_and_exit(cli, CLI_FAILED); /* The output has been closed. */
}

/* Past events, accumulated from successive replies of the agent. */
struct event_backlog {
	json_t *events;
	uint64_t newest; /* Highest event number seen. */
	bool has_more;	 /* More events exist than were fetched. */
};

static uint64_t get_event_number(const json_t *events, size_t i)
{
	json_int_t number = field_get_int(json_array_get(events, i), "number");

	return number > 0 ? (uint64_t)number : 0;
}

/*
 * Returns the number of the last event in a reply, or the value of `none` if the reply contains no
 * events.
 */
static uint64_t get_last_event_number(const json_t *reply, uint64_t none)
{
	const json_t *events = field_get_array(reply, "events");
	size_t n = json_array_size(events);

	return n ? get_event_number(events, n - 1) : none;
}

static json_t *fetch_event_page(struct cli *cli, const char *from, uint64_t number, uint64_t limit)
{
	json_t *parameters = json_pack("{s:I}", "limit", (json_int_t)(limit < PAGE ? limit : PAGE));

	if (from)
		(void)json_object_set_new(parameters, from, json_integer((json_int_t)number));
	return call_agent(cli, "GetEvents", parameters, TIMEOUT_US);
}

/* Fetches all events after number filter->after, in ascending order. */
static void fetch_events_since(struct cli *cli, const struct filter *filter,
			       struct event_backlog *past)
{
	past->newest = filter->after;
	do {
		_cleanup_json_ json_t *reply = fetch_event_page(cli, "since", past->newest, PAGE);
		_cleanup_json_ json_t *chosen = filter_events(reply, filter);

		(void)json_array_extend(past->events, chosen);
		past->has_more = json_array_size(field_get_array(reply, "events")) > 0 &&
				 field_get_bool(reply, "truncated");
		past->newest = get_last_event_number(reply, past->newest);
	} while (past->has_more);
}

/* Fetches backwards from the newest event until enough have been collected. */
static void fetch_newest_events(struct cli *cli, const struct filter *filter,
				struct event_backlog *past)
{
	/*
	 * With a filter, search the whole log unless --lines limits the output. The log is not
	 * sorted by time: events of a node that was unreachable are appended when it rejoins.
	 */
	bool filtered = filter->severity || filter->from_wall_us;
	uint64_t wanted = filter->has_lines ? filter->lines : filtered ? UINT64_MAX : PAGE;
	uint64_t before = 0;

	do {
		uint64_t left = filtered ? PAGE : wanted - json_array_size(past->events);
		_cleanup_json_ json_t *reply =
			fetch_event_page(cli, before ? "before" : NULL, before, left ? left : 1);
		json_t *chosen = filter_events(reply, filter);

		if (!before)
			past->newest = get_last_event_number(reply, 0);
		before = get_event_number(field_get_array(reply, "events"), 0);
		(void)json_array_extend(chosen, past->events);
		json_decref(past->events);
		past->events = chosen;
		past->has_more = before > 0 && field_get_bool(reply, "truncated");
	} while (past->has_more && json_array_size(past->events) < wanted);
}

/* Prints the past events that match the filter, and returns the highest event number seen. */
static uint64_t print_past_events(struct cli *cli, const struct filter *filter, bool stream)
{
	struct event_backlog past = {.events = json_array()};

	(filter->has_after ? fetch_events_since : fetch_newest_events)(cli, filter, &past);
	while (filter->has_lines && json_array_size(past.events) > filter->lines)
		(void)json_array_remove(past.events, 0);
	if (cli->json && !stream)
		cli_print_json(cli, json_pack("{s:O}", "events", past.events));
	else
		print_events(cli, past.events, true);
	if (past.has_more && !filter->has_lines && !cli->json)
		fprintf(cli->err,
			"holdfast: showing only the last %zu events. To see more: holdfast events "
			"--lines N\n",
			json_array_size(past.events));
	json_decref(past.events);
	return past.newest;
}

/*
 * Prints events after *since for as long as the connection lasts. Returns 0 at the end of the
 * stream, or -errno.
 */
static int stream_new_events(struct cli *cli, struct varlink_client *client,
			     const struct filter *filter, uint64_t *since)
{
	int r = varlink_client_call_more(
		client, "GetEvents",
		json_pack("{s:I, s:b}", "since", (json_int_t)*since, "follow", 1));

	while (r >= 0) {
		_cleanup_json_ json_t *reply = NULL, *chosen = NULL;

		r = varlink_client_next_reply(client, UINT64_MAX, &reply);
		if (r <= 0)
			break;
		*since = get_last_event_number(reply, *since);
		chosen = filter_events(reply, filter);
		print_events(cli, chosen, false);
	}
	return r;
}

/*
 * Prints new events as they occur. If the connection is lost, for example because holdfast-manager
 * restarts, reconnects and resumes after the last event received.
 */
static enum cli_exit follow_events_with_reconnect(struct cli *cli, const struct filter *filter,
						  uint64_t since)
{
	for (unsigned int tries = 0;; tries++) {
		_cleanup_client_ struct varlink_client *client = call_connect_agent(cli);
		uint64_t from = since;
		int r = stream_new_events(cli, client, filter, &since);

		if (r >= 0)
			return CLI_OK;
		if (since != from)
			tries = 0;
		if ((r != -ECONNRESET && r != -EREMOTEIO) || tries >= TRIES_MAX)
			return call_report_error(cli, client, r);
		(void)poll(NULL, 0, RECONNECT_MS);
	}
}

enum cli_exit cli_show_events(struct cli *cli, const struct cli_args *args)
{
	struct filter filter = {.has_after = cli_has_option(args, "after"),
				.has_lines = cli_has_option(args, "lines")};
	const char *severity = cli_option_value(args, "severity");
	bool stream = cli_has_option(args, "follow");
	uint64_t newest;

	filter.after = cli_option_number(cli, args, "after");
	filter.from_wall_us =
		cli_option_wall_us(cli, args, "since", ". For an event number, use --after");
	filter.lines = cli_option_number(cli, args, "lines");
	filter.severity = severity ? parse_severity(severity) : 0;
	if (filter.severity == SEVERITIES)
		cli_usage_error(cli, "--severity: '%s' is not one of info, notice, warning, error",
				severity);
	filter.all = cli->json || cli_has_option(args, "all") || (severity && !filter.severity);
	cli->json_lines = stream;
	if (stream && !filter.has_after && !filter.from_wall_us && !filter.has_lines) {
		filter.has_lines = true;
		filter.lines = FOLLOW_BACK;
	}
	newest = print_past_events(cli, &filter, stream);
	return stream ? follow_events_with_reconnect(cli, &filter, newest) : CLI_OK;
}
