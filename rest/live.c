/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Streams status changes and events to all browsers that show the web UI (the viewers). Each viewer
 * has its own thread. Only one of these threads queries the agent at a time, and the others wait
 * for its result.
 */
#include "rest/live.h"

#include "include/status.h"
#include "rest/gateway.h"
#include "lib/util/clock.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

static bool is_constantly_changing_field(const char *key)
{
	static const char *const keys[] = {"now_wall_us",
					   "lease_left_us",
					   "ratio_left_us",
					   "heartbeat_age_us",
					   "stalled_us",
					   "responder_rtt_us",
					   "quarantine_us",
					   "sent",
					   "received",
					   "lost",
					   "late",
					   "duplicate",
					   "send_errors",
					   "rtt_us_p50",
					   "rtt_us_p99",
					   "rtt_us_max",
					   "heartbeat_age_ms",
					   "responder_probes",
					   "responder_replies",
					   "uptime_us",
					   "check_age_us",
					   "available_bytes",
					   "full_in_us",
					   "statistics",
					   "counters",
					   "pings",
					   "replies",
					   "rtt_us",
					   "vote_left_us",
					   "response_age_us",
					   "round_us",
					   "wait_us",
					   "latency_us",
					   "lag_us",
					   "lag_bytes",
					   "left_us",
					   "valid_ms",
					   "since_us",
					   "connected_us",
					   "gap_us_max"};

	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
		if (strcmp(key, keys[i]) == 0)
			return true;
	return false;
}

bool live_status_equal(const json_t *a, const json_t *b)
{
	const char *key;
	json_t *value;

	if (!a || !b || json_typeof(a) != json_typeof(b))
		return a == b;
	if (json_is_array(a)) {
		for (size_t i = 0; i < json_array_size(a); i++)
			if (!live_status_equal(json_array_get(a, i), json_array_get(b, i)))
				return false;
		return json_array_size(a) == json_array_size(b);
	}
	if (!json_is_object(a))
		return json_equal(a, b);
	json_object_foreach ((json_t *)a, key, value)
		if (!is_constantly_changing_field(key) &&
		    !live_status_equal(value, json_object_get(b, key)))
			return false;
	return json_object_size(a) == json_object_size(b);
}

#define POLL_US	    USEC_PER_SEC /* Polling interval while no events arrive. */
#define POLL_MAX_US (2 * USEC_PER_SEC)
/*
 * The polling interval is the agent's response time multiplied by this factor, clamped to
 * POLL_US..POLL_MAX_US. The aim is to use at most 1 % of the agent's time.
 */
#define POLL_FACTOR 100
/* Time to wait for past events in the first polling round. */
#define FIRST_US (50 * USEC_PER_MSEC)
/* Events that arrive within this time are sent as one update. */
#define GATHER_US     (25 * USEC_PER_MSEC)
#define GATHER_ROUNDS 8
#define FRESH_US      (3 * USEC_PER_SEC)
#define SITES_ROUNDS  10
#define LAG_ROUNDS    3
#define EVENTS_SHOWN  100
#define CALL_US	      (5 * USEC_PER_SEC)
/* Timeout for the query for recent failovers. It is longer than the agent's own timeout. */
#define SEARCH_US (25 * USEC_PER_SEC)
/* The pause between two queries for failovers is this multiple of the last query's duration. */
#define SEARCH_FACTOR  20
#define SEARCH_REST_US (5 * USEC_PER_SEC) /* Maximum pause between two queries for failovers. */
#define PAUSE_MS       50
#define BLOCK	       16384

struct viewer {
	struct gateway *gateway;
	struct connection *connection;
	struct request *request;
	char *text; /* Output buffer. The bytes from `at` to `n` have not been sent yet. */
	size_t at, n;
	/* The values of live.round and live.changed when this viewer was last updated. */
	uint64_t round, changed;
	json_int_t event; /* Number of the newest event that this viewer has received. */
};

/* ---- Polling the agent ---- */

static json_t *build_event_subscription_params(const struct live *l)
{
	if (l->event > 0)
		return json_pack("{s:b, s:I}", "follow", 1, "since", l->event);
	return json_pack("{s:b, s:i}", "follow", 1, "limit", EVENTS_SHOWN);
}

static void append_recent_events(struct live *l, const json_t *reply)
{
	json_t *events = json_object_get(reply, "events"), *event;
	size_t i;

	json_array_foreach (events, i, event) {
		l->event = field_get_int(event, "number");
		(void)json_array_append(l->events, event);
		if (json_array_size(l->events) > EVENTS_SHOWN)
			(void)json_array_remove(l->events, 0);
	}
}

/*
 * Returns the agent's next batch of events, or NULL if none arrives within the timeout. Called
 * without the gateway lock, which is safe because only the polling thread uses this connection.
 */
static json_t *read_next_events(struct gateway *g, uint64_t timeout_us)
{
	struct live *l = &g->live;
	struct failure ignored;
	json_t *reply = NULL;
	int r = -EREMOTEIO;

	if (!l->client && rest_connect_agent(g, "", &l->client, &ignored) >= 0 &&
	    varlink_client_call_more(l->client, "GetEvents", build_event_subscription_params(l)) <
		    0)
		l->client = varlink_client_free(l->client);
	if (l->client)
		r = varlink_client_next_reply(l->client, timeout_us, &reply);
	if (r == -EREMOTEIO) /* The agent, or the manager that serves events, is not running. */
		(void)poll(NULL, 0, (int)(timeout_us / USEC_PER_MSEC));
	if (r <= 0 && r != -ETIMEDOUT)
		l->client = varlink_client_free(l->client);
	return reply;
}

static bool wait_for_events(struct gateway *g, uint64_t timeout_us)
{
	json_t *reply;
	bool any;

	gateway_unlock();
	reply = read_next_events(g, timeout_us);
	gateway_lock();
	any = reply != NULL;
	append_recent_events(&g->live, reply);
	json_decref(reply);
	return any;
}

/* Waits at most `timeout_us` for events. Returns false if none arrived. */
static bool wait_for_event_batch(struct gateway *g, uint64_t timeout_us)
{
	if (!wait_for_events(g, timeout_us))
		return false;
	for (int i = 0; i < GATHER_ROUNDS && wait_for_events(g, GATHER_US); i++)
		;
	status_cache_invalidate(g); /* The cached status predates these events. */
	return true;
}

static uint64_t get_poll_interval_us(const struct gateway *g)
{
	uint64_t us = POLL_FACTOR * g->status.local.took_us;

	return us < POLL_US ? POLL_US : us > POLL_MAX_US ? POLL_MAX_US : us;
}

static json_t *query_node(struct gateway *g, const char *node, const char *method)
{
	struct operate_call call = {.method = method, .timeout_us = CALL_US};
	struct failure ignored = {0};

	(void)snprintf(call.server, sizeof call.server, "%s", node);
	return rest_query_agent_throttled(g, &call, &ignored);
}

/* Fetches the list of other sites and their roles. */
static json_t *fetch_site_info(struct gateway *g, const char *node)
{
	json_t *list = query_node(g, node, "SiteList"), *roles = query_node(g, node, "SiteStatus");
	json_t *sites =
		json_pack("{s:O*, s:o*}", "sites", json_object_get(list, "sites"), "roles", roles);

	json_decref(list);
	return sites;
}

/*
 * Builds the update for the viewers: the cluster status, the site information, and the name of the
 * local node in the field "node". The status comes from another node if the local node is not a
 * cluster member but can reach a member.
 */
static json_t *build_ui_status_snapshot(struct gateway *g, bool any_event)
{
	struct live *l = &g->live;
	struct failure failure;
	char source[OPERATE_SERVER_SIZE];
	json_t *snapshot,
		*status = json_incref((json_t *)status_cache_get_for_display(g, source, &failure));
	const char *node = field_get_string(g->status.local.json, "self");

	if (!status)
		return json_pack("{s:o, s:s}", "failure", failure_to_result_json(&failure, true),
				 "node", node);
	if (!l->sites || any_event || l->round % SITES_ROUNDS == 0) {
		json_t *sites = fetch_site_info(g, source);

		json_decref(l->sites);
		l->sites = sites;
	}
	snapshot = json_pack("{s:o, s:s}", "status", status, "node",
			     field_get_string(g->status.local.json, "self"));
	(void)json_object_update(snapshot, l->sites);
	return snapshot;
}

static bool is_snapshot_fresh(const struct live *l)
{
	return l->round && ha_time_since(clock_boottime(), l->at) < FRESH_US;
}

static bool has_replicas(const json_t *status)
{
	return json_array_size(field_get_array(status, "databases")) ||
	       json_array_size(field_get_array(status, "volumes"));
}

static void poll_for_all_viewers(struct gateway *g)
{
	struct live *l = &g->live;
	json_t *snapshot;
	bool any;

	l->polling = true;
	if (!l->events)
		l->events = json_array();
	any = wait_for_event_batch(g, is_snapshot_fresh(l) ? get_poll_interval_us(g) : FIRST_US);
	snapshot = build_ui_status_snapshot(g, any);
	l->round++;
	l->at = clock_boottime();
	/*
	 * live_status_equal() ignores the replication lag, but the web UI shows it. If there are
	 * replicas, force an update every LAG_ROUNDS polls.
	 */
	if (!live_status_equal(snapshot, l->snapshot) ||
	    (l->round % LAG_ROUNDS == 0 && has_replicas(field_get_object(snapshot, "status"))))
		l->changed = l->round;
	json_decref(l->snapshot);
	l->snapshot = snapshot;
	l->polling = false;
	gateway_cond_broadcast();
}

/* ---- Output to a viewer ---- */

/*
 * Returns the latest snapshot as JSON text. The text is regenerated in every polling round, even if
 * nothing relevant has changed, so that new viewers get current times.
 */
static const char *serialize_snapshot(struct live *l)
{
	if (l->written != l->round) {
		free(l->text);
		l->text = json_dumps(l->snapshot, JSON_COMPACT);
		l->written = l->round;
	}
	return l->text ? l->text : "{}";
}

static void write_new_events(const struct live *l, struct viewer *v, FILE *out)
{
	json_t *unseen = json_array(), *event;
	size_t i;

	json_array_foreach (l->events, i, event)
		if (field_get_int(event, "number") > v->event)
			(void)json_array_append(unseen, event);
	v->event = l->event;
	if (json_array_size(unseen) > 0) {
		(void)fputs("data: {\"events\":", out);
		(void)json_dumpf(unseen, out, JSON_COMPACT);
		(void)fputs("}\n\n", out);
	}
	json_decref(unseen);
}

/*
 * Fills the viewer's output buffer with the status changes and events that it has not seen. The
 * output always ends with an SSE comment line, which tells the browser that its state is still
 * current.
 */
static void prepare_viewer_update(struct viewer *v)
{
	struct live *l = &v->gateway->live;
	FILE *out;

	free(TAKE_PTR(v->text));
	v->at = v->n = 0;
	out = open_memstream(&v->text, &v->n);
	if (!out) {
		v->connection->closing = true;
		return;
	}
	if (v->changed != l->changed)
		(void)fprintf(out, "data: %s\n\n", serialize_snapshot(l));
	if (v->event != l->event)
		write_new_events(l, v, out);
	(void)fputs(":\n\n", out);
	v->round = l->round;
	v->changed = l->changed;
	if (fclose(out) != 0) {
		v->n = 0;
		v->connection->closing = true;
	}
}

static bool viewer_has_output_or_must_close(const struct viewer *v)
{
	return v->at < v->n || v->gateway->draining || v->connection->closing ||
	       auth_is_revoked(v->request);
}

/*
 * Supplies the next bytes of the status stream to libmicrohttpd (an MHD_ContentReaderCallback), and
 * blocks until there are some.
 */
static ssize_t supply_status_stream_data(void *cls, uint64_t, char *buffer, size_t max)
{
	struct viewer *v = cls;
	struct gateway *g = v->gateway;
	size_t n;

	gateway_lock();
	v->connection->deadline = HA_TIME_NEVER;
	while (!viewer_has_output_or_must_close(v)) {
		if (v->round != g->live.round && is_snapshot_fresh(&g->live))
			prepare_viewer_update(v);
		else if (g->live.polling)
			gateway_cond_wait();
		else
			poll_for_all_viewers(g);
	}
	gateway_unlock();
	n = v->n - v->at < max ? v->n - v->at : max;
	if (n == 0)
		return (ssize_t)MHD_CONTENT_READER_END_OF_STREAM;
	memcpy(buffer, v->text + v->at, n);
	v->at += n;
	return (ssize_t)n;
}

static void viewer_free(void *cls)
{
	struct viewer *v = cls;

	free(v->text);
	free(v);
}

static struct MHD_Response *start_status_stream(struct request *r)
{
	struct viewer *v = calloc(1, sizeof *v);
	struct MHD_Response *response;

	if (!v)
		return NULL;
	*v = (struct viewer){.gateway = r->gateway, .connection = r->connection, .request = r};
	response = MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, BLOCK,
						     supply_status_stream_data, v, viewer_free);
	if (!response) {
		viewer_free(v);
		return NULL;
	}
	(void)MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, "text/event-stream");
	(void)MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
	(void)MHD_add_response_header(response, MHD_HTTP_HEADER_CONNECTION, "close");
	return response;
}

struct MHD_Response *live_handle_status(struct request *r)
{
	const char *accept = request_header(r, MHD_HTTP_HEADER_ACCEPT);
	json_t *status;

	if (accept && strstr(accept, "text/event-stream"))
		return start_status_stream(r);
	status = (json_t *)status_cache_get(r->gateway, false, &r->failure);
	if (!status && r->gateway->status.local.json) /* No member is reachable. */
		status = (json_t *)status_cache_get(r->gateway, true, &r->failure);
	if (status)
		r->result = json_pack("{s:O}", "status", status);
	return NULL;
}

/* ---- Recent failovers ---- */

/*
 * Fetches the list of recent failovers and caches it for all viewers. The agent scans its whole
 * journal for this, so the list is fetched only once after each new event.
 */
static void refresh_failover_list(struct gateway *g)
{
	struct operate_call call = {.method = "GetFailovers", .timeout_us = SEARCH_US};
	struct failover_cache *s = &g->live.failovers;
	json_int_t event = g->live.event;
	struct agent_reply reply = {0};
	ha_time began = clock_boottime();
	uint64_t rest_us;

	s->in_progress = true;
	reply.json = rest_query_agent_throttled(g, &call, &reply.failure);
	s->in_progress = false;
	rest_us = SEARCH_FACTOR * ha_time_since(clock_boottime(), began);
	json_decref(s->json);
	*(struct agent_reply *)s = reply;
	s->event = event;
	s->requested_at = began;
	s->next_at =
		ha_time_add(clock_boottime(), rest_us < SEARCH_REST_US ? rest_us : SEARCH_REST_US);
	gateway_cond_broadcast();
}

void live_handle_failovers(struct request *r)
{
	struct live *l = &r->gateway->live;
	const struct failover_cache *s = &l->failovers;
	ha_time arrived_at = clock_boottime();

	while (ha_time_before(s->requested_at, arrived_at) &&
	       !(s->json && is_snapshot_fresh(l) && s->event == l->event)) {
		if (s->in_progress)
			gateway_cond_wait();
		else if (!ha_time_reached(s->next_at, clock_boottime()))
			rest_sleep_unlocked(PAUSE_MS);
		else
			refresh_failover_list(r->gateway);
	}
	r->failure = s->failure;
	r->result = json_copy(s->json);
}

void live_cleanup(struct live *l)
{
	json_decref(l->failovers.json);
	l->client = varlink_client_free(l->client);
	json_decref(l->events);
	json_decref(l->sites);
	json_decref(l->snapshot);
	free(l->text);
}
