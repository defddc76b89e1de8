/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Handles GET requests that need their own call to the agent: failover explanations, past events,
 * and live events as server-sent events (SSE; WHATWG HTML, 9.2).
 */
#include "include/status.h"
#include "rest/gateway.h"
#include "lib/util/clock.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#define CALL_TIMEOUT_US (10 * USEC_PER_SEC)
/* After this idle time, an SSE comment line is sent to test the connection. */
#define KEEPALIVE_US (10 * USEC_PER_SEC)
#define RECONNECT_MS 1000
#define BLOCK	     4096
#define NUMBER_MAX   (INT64_MAX / 2)

/* ---- Live events ---- */

struct stream {
	const struct gateway *gateway;
	struct connection *connection;
	struct request *request;
	struct varlink_client *client; /* NULL while reconnecting to the agent. */
	json_t *parameters; /* Parameters for resubscribing after the last event received. */
	char *text;	    /* Output buffer. The bytes from `at` to `n` have not been sent yet. */
	size_t at, n;
	/*
	 * Send only the ID of the first event: it is a past event, fetched just to give the client
	 * a position from which to resume.
	 */
	bool only_new;
	/*
	 * Hangup flags from the latest poll(2) of the client's socket. A client that has closed
	 * only its sending side may still be reading.
	 */
	short closed;
	ha_time sent_at;
};

/*
 * Writes one event in SSE format. No event type is set, so that all events reach a client's default
 * listener. If `only_new` is set, only the ID is written. An ID alone raises no event in the
 * client, but gives it a position from which to resume after a reconnect.
 */
static void write_sse_event(struct stream *s, const json_t *event, FILE *out)
{
	json_t *number = json_object_get(event, "number");

	(void)fprintf(out, "id: %" JSON_INTEGER_FORMAT "\n", json_integer_value(number));
	if (!s->only_new) {
		(void)fputs("data: ", out);
		(void)json_dumpf(event, out, JSON_COMPACT);
		(void)fputs("\n", out);
	}
	(void)fputs("\n", out);
	s->only_new = false;
	(void)json_object_set(s->parameters, "since", number);
}

/*
 * Replaces the output buffer with the text `head` followed by `events`. The previous output must
 * have been sent completely.
 */
static void prepare_stream_output(struct stream *s, const char *head, const json_t *events)
{
	FILE *out;
	json_t *event;

	free(TAKE_PTR(s->text));
	s->at = s->n = 0;
	out = open_memstream(&s->text, &s->n);
	if (out)
		(void)fputs(head, out);
	for (size_t i = 0; out && (event = json_array_get(events, i)); i++)
		write_sse_event(s, event, out);
	if (!out || fclose(out) != 0) {
		s->n = 0;
		/* Out of memory. Close the stream; the client resumes from its last event ID. */
		s->connection->closing = true;
	}
}

/*
 * Connects to the local agent and subscribes to its events. Must be called without the gateway
 * lock.
 */
static int subscribe_to_events(struct stream *s, struct failure *f)
{
	int r = rest_connect_agent(s->gateway, "", &s->client, f);

	if (r >= 0 &&
	    varlink_client_call_more(s->client, "GetEvents", json_copy(s->parameters)) < 0)
		s->client = varlink_client_free(s->client);
	return r;
}

/*
 * Returns whether the hangup flags of the client's socket have changed since the last call. A
 * client that has closed its sending side may still be reading, so the caller tests the connection
 * by sending an SSE comment. If the client is gone, the comment provokes a TCP reset, which
 * libmicrohttpd detects on its next write.
 */
static bool has_client_hangup_state_changed(struct stream *s)
{
	struct pollfd end = {.fd = s->connection->fd, .events = POLLRDHUP};
	short previous = s->closed;

	(void)poll(&end, 1, 0);
	s->closed = end.revents;
	return s->closed != previous;
}

/*
 * Waits briefly for events from the agent and prepares them for sending. If the agent restarts, the
 * HTTP stream stays open while this function reconnects, because a browser gives up permanently if
 * its own attempt to reconnect fails.
 */
static void poll_agent_events(struct stream *s)
{
	struct failure ignored;
	char comment[512] = "";
	json_t *reply = NULL;
	int r = -ETIMEDOUT;

	gateway_unlock();
	if (!s->client) {
		(void)poll(NULL, 0, RECONNECT_MS);
		(void)subscribe_to_events(s, &ignored);
	}
	if (s->client)
		r = varlink_client_next_reply(s->client, TICK_US, &reply);
	gateway_lock();
	/* Pass the agent's error message to the client as an SSE comment, for debugging. */
	if (r == -EREMOTEIO)
		(void)snprintf(
			comment, sizeof comment, ": %s\n\n",
			field_get_string(varlink_client_error_parameters(s->client), "message"));
	if (reply || *comment)
		prepare_stream_output(s, comment, json_object_get(reply, "events"));
	if (!reply && r != -ETIMEDOUT)
		s->client = varlink_client_free(s->client);
	else if (s->at == s->n && (ha_time_since(clock_boottime(), s->sent_at) > KEEPALIVE_US ||
				   has_client_hangup_state_changed(s)))
		prepare_stream_output(s, ":\n\n", NULL);
	json_decref(reply);
}

/*
 * Supplies the next bytes of the event stream to libmicrohttpd (an MHD_ContentReaderCallback), and
 * blocks until there are some. libmicrohttpd holds a lock on the response meanwhile, which is
 * harmless because only this thread uses that response.
 */
static ssize_t supply_event_stream_data(void *cls, uint64_t, char *buffer, size_t max)
{
	struct stream *s = cls;
	size_t n;

	gateway_lock();
	s->connection->deadline = HA_TIME_NEVER;
	while (s->at == s->n && !s->gateway->draining && !s->connection->closing &&
	       !auth_is_revoked(s->request))
		poll_agent_events(s);
	gateway_unlock();
	n = s->n - s->at < max ? s->n - s->at : max;
	if (n == 0)
		return (ssize_t)MHD_CONTENT_READER_END_OF_STREAM;
	memcpy(buffer, s->text + s->at, n);
	s->at += n;
	s->sent_at = clock_boottime();
	return (ssize_t)n;
}

static void stream_free(void *cls)
{
	struct stream *s = cls;

	(void)varlink_client_free(s->client);
	json_decref(s->parameters);
	free(s->text);
	free(s);
}

/*
 * Reserves a slot for an event stream. Returns NULL if all slots are in use or the user has reached
 * the per-user limit.
 */
static struct stream_slot *claim_stream_slot(struct gateway *g, const char *user)
{
	struct stream_slot *free = NULL;
	unsigned int user_streams = 0;

	for (struct stream_slot *p = g->streams; p < g->streams + STREAMS_MAX; p++) {
		if (!p->used)
			free = p;
		else
			user_streams += strcmp(p->user, user) == 0;
	}
	if (!free || user_streams >= STREAMS_PER_USER)
		return NULL;
	free->used = true;
	(void)snprintf(free->user, sizeof free->user, "%s", user);
	return free;
}

static struct MHD_Response *start_event_stream(struct request *r, json_t *parameters)
{
	struct gateway *g = r->gateway;
	struct MHD_Response *response;
	char user[AUTH_USER_SIZE];
	struct stream *s;
	int e;

	r->stream = claim_stream_slot(g, auth_format_user_name(r, user));
	s = r->stream ? calloc(1, sizeof *s) : NULL;
	if (!s) {
		(void)failure_set(&r->failure, FAILURE_FULL,
				  "too many event streams: the limit is %d in total and %d per "
				  "user",
				  STREAMS_MAX, STREAMS_PER_USER);
		return NULL;
	}
	*s = (struct stream){.gateway = g,
			     .connection = r->connection,
			     .request = r,
			     .parameters = json_incref(parameters),
			     .only_new = !json_object_get(parameters, "since") &&
					 !json_object_get(parameters, "limit"),
			     .sent_at = clock_boottime()};
	if (s->only_new)
		(void)json_object_set_new(parameters, "limit", json_integer(1));
	prepare_stream_output(s, "retry: 1000\n\n", NULL);
	gateway_unlock();
	e = subscribe_to_events(s, &r->failure);
	gateway_lock();
	response =
		e < 0 ? NULL
		      : MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, BLOCK,
							  supply_event_stream_data, s, stream_free);
	if (!response) {
		stream_free(s);
		return NULL;
	}
	(void)MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, "text/event-stream");
	(void)MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
	/* Disable keep-alive, because the stream normally ends only when this process exits. */
	(void)MHD_add_response_header(response, MHD_HTTP_HEADER_CONNECTION, "close");
	return response;
}

/* ---- Query parameters ---- */

static void parse_number_parameter(struct request *r, const char *name, const char *text,
				   json_t *parameters)
{
	uint64_t value;

	if (text && parse_u64(text, 0, NUMBER_MAX, &value) < 0)
		(void)failure_set(&r->failure, FAILURE_URL, "%s: \"%s\" is not a number", name,
				  text);
	else if (text)
		(void)json_object_set_new(parameters, name, json_integer((json_int_t)value));
}

/*
 * Copies the URL's query parameters into `parameters` for the call to the agent. `last` is the
 * Last-Event-ID header, which overrides "since". route_accepts_parameter() has already rejected
 * parameters that the endpoint does not accept.
 */
static void parse_query_parameters(struct request *r, const char *last, json_t *parameters)
{
	const char *group = request_query(r, "group");

	/*
	 * Reject a group name that is not valid UTF-8. Silently dropping the name would select all
	 * groups.
	 */
	if (group && json_object_set_new(parameters, "group", json_string(group)) < 0)
		(void)failure_set(&r->failure, FAILURE_URL, "there is no group \"%s\"", group);
	parse_number_parameter(r, "since", last ? last : request_query(r, "since"), parameters);
	parse_number_parameter(r, "limit", request_query(r, "limit"), parameters);
	parse_number_parameter(r, "number", request_query(r, "number"), parameters);
}

struct MHD_Response *rest_get_events_or_explain(struct request *r)
{
	const char *accept = request_header(r, MHD_HTTP_HEADER_ACCEPT);
	const char *last = request_header(r, "Last-Event-ID");
	enum endpoint endpoint = r->route.endpoint;
	bool events = endpoint == ENDPOINT_EVENTS;
	bool follows = events && accept && strstr(accept, "text/event-stream");
	struct operate_call call = {.method = events ? "GetEvents" : "Explain",
				    .parameters = json_object(),
				    .timeout_us = CALL_TIMEOUT_US};
	struct MHD_Response *stream = NULL;

	parse_query_parameters(r, follows ? last : NULL, call.parameters);
	/*
	 * Ask a cluster member for an explanation, unless an event number is given: event numbers
	 * refer to the local journal.
	 */
	if (!events && !json_object_get(call.parameters, "number"))
		status_cache_get_node_to_query(r->gateway, call.server);
	if (follows && r->failure.kind == FAILURE_NONE) {
		(void)json_object_set_new(call.parameters, "follow", json_true());
		stream = start_event_stream(r, call.parameters);
	} else if (r->failure.kind == FAILURE_NONE) {
		r->result = rest_query_agent_throttled(r->gateway, &call, &r->failure);
	}
	json_decref(call.parameters);
	return stream;
}
