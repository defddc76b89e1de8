/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The status as it changes, with the events, for everybody who looks at a page. However many these
 * are, the agent is asked once: by the thread of one of them, while the others wait.
 */
#include "rest/live.h"

#include "include/status.h"
#include "rest/gateway.h"
#include "util/clock.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

static bool is_restless(const char *key)
{
	static const char *const keys[] = {
		"now_wall_us",	 "lease_left_us", "ratio_left_us", "silence_us",     "stalled_us",
		"kernel_rtt_us", "quarantine_us", "sent",	   "received",	     "lost",
		"late",		 "duplicate",	  "send_errors",   "rtt_us_p50",     "rtt_us_p99",
		"rtt_us_max",	 "last_heard_ms", "kernel_probes", "kernel_answers", "uptime_us",
		"found_us",	 "statistics",	  "counters",	   "asked",	     "answered",
		"rtt_us",	 "vote_left_us",  "answered_us",   "round_us",	     "wait_us",
		"latency_us",	 "behind_us",	  "behind_bytes",  "left_us",	     "valid_ms",
		"since_us",	 "heard_us",	  "gap_us_max"};

	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
		if (strcmp(key, keys[i]) == 0)
			return true;
	return false;
}

bool live_same(const json_t *a, const json_t *b)
{
	const char *key;
	json_t *value;

	if (!a || !b || json_typeof(a) != json_typeof(b))
		return a == b;
	if (json_is_array(a)) {
		for (size_t i = 0; i < json_array_size(a); i++)
			if (!live_same(json_array_get(a, i), json_array_get(b, i)))
				return false;
		return json_array_size(a) == json_array_size(b);
	}
	if (!json_is_object(a))
		return json_equal(a, b);
	json_object_foreach ((json_t *)a, key, value)
		if (!is_restless(key) && !live_same(value, json_object_get(b, key)))
			return false;
	return json_object_size(a) == json_object_size(b);
}

#define ROUND_US       USEC_PER_SEC /* while nothing happens */
#define ROUND_MAX_US   (2 * USEC_PER_SEC)
#define ROUND_FACTOR   100 /* times as long as the agent took: 1 % of a processor */
#define FIRST_US       (50 * USEC_PER_MSEC) /* for the events that there are */
#define GATHER_US      (25 * USEC_PER_MSEC) /* what happens together is told together */
#define GATHER_ROUNDS  8
#define FRESH_US       (3 * USEC_PER_SEC)
#define SITES_ROUNDS   10
#define END_US	       (600 * USEC_PER_SEC) /* who comes back is asked for his right again */
#define EVENTS_SHOWN   100
#define CALL_US	       (5 * USEC_PER_SEC)
#define SEARCH_US      (25 * USEC_PER_SEC) /* more than the agent allows itself */
#define SEARCH_FACTOR  20		   /* of the time that a search took, between two */
#define SEARCH_REST_US (5 * USEC_PER_SEC)  /* at most */
#define PAUSE_MS       50
#define BLOCK	       16384

struct viewer {
	struct gateway *gateway;
	struct connection *connection;
	char *text; /* to be sent: text[at..n) */
	size_t at, n;
	uint64_t round, changed; /* of what he has */
	json_int_t event;	 /* the newest one that he has */
	ha_time until;
};

/* ---- what the agent says ---- */

static json_t *follow_parameters(const struct live *l)
{
	if (l->event > 0)
		return json_pack("{s:b, s:I}", "follow", 1, "since", l->event);
	return json_pack("{s:b, s:i}", "follow", 1, "limit", EVENTS_SHOWN);
}

static void add_events(struct live *l, const json_t *reply)
{
	json_t *events = json_object_get(reply, "events"), *event;
	size_t i;

	json_array_foreach (events, i, event) {
		l->event = field_integer(event, "number");
		(void)json_array_append(l->events, event);
		if (json_array_size(l->events) > EVENTS_SHOWN)
			(void)json_array_remove(l->events, 0);
	}
}

/* Without the lock: nobody else has the client. */
static json_t *next_events(struct gateway *g, uint64_t timeout_us)
{
	struct live *l = &g->live;
	struct failure ignored;
	json_t *reply = NULL;
	int r = -EREMOTEIO;

	if (!l->client && ask_connect(g, "", &l->client, &ignored) >= 0 &&
	    ctl_client_call_more(l->client, "GetEvents", follow_parameters(l)) < 0)
		l->client = ctl_client_free(l->client);
	if (l->client)
		r = ctl_client_next(l->client, timeout_us, &reply);
	if (r == -EREMOTEIO) /* there is no agent, or no manager that knows of events */
		(void)poll(NULL, 0, (int)(timeout_us / USEC_PER_MSEC));
	if (r <= 0 && r != -ETIMEDOUT)
		l->client = ctl_client_free(l->client);
	return reply;
}

static bool hear(struct gateway *g, uint64_t timeout_us)
{
	json_t *reply;
	bool any;

	gateway_leave();
	reply = next_events(g, timeout_us);
	gateway_enter();
	any = reply != NULL;
	add_events(&g->live, reply);
	json_decref(reply);
	return any;
}

/* Waits for events, so long at most. False: there were none. */
static bool hear_all(struct gateway *g, uint64_t timeout_us)
{
	if (!hear(g, timeout_us))
		return false;
	for (int i = 0; i < GATHER_ROUNDS && hear(g, GATHER_US); i++)
		;
	status_changed(g); /* what was asked for before does not know of them */
	return true;
}

static uint64_t round_us(const struct gateway *g)
{
	uint64_t us = ROUND_FACTOR * g->status.here.took_us;

	return us < ROUND_US ? ROUND_US : us > ROUND_MAX_US ? ROUND_MAX_US : us;
}

static json_t *ask_member(struct gateway *g, const char *method)
{
	struct operate_call call = {.method = method, .timeout_us = CALL_US};
	struct failure ignored = {0};

	status_member(g, call.server);
	return ask_question(g, &call, &ignored);
}

/* Which other sites there are, and which one is active. */
static json_t *ask_sites(struct gateway *g)
{
	json_t *list = ask_member(g, "SiteList"), *roles = ask_member(g, "SiteStatus");
	json_t *sites =
		json_pack("{s:O*, s:o*}", "sites", json_object_get(list, "sites"), "roles", roles);

	json_decref(list);
	return sites;
}

/* `node`: whose gateway this is; the status may be that of another node, if this one is in no
 * cluster. */
static json_t *picture(struct gateway *g, bool any_event)
{
	struct live *l = &g->live;
	struct failure failure;
	json_t *seen, *status = json_incref((json_t *)status_get(g, false, &failure));
	const char *node = field_string(g->status.here.json, "self");

	if (!status)
		return json_pack("{s:o, s:s}", "failure", failure_result(&failure, true), "node",
				 node);
	if (!l->sites || any_event || l->round % SITES_ROUNDS == 0) {
		json_t *sites = ask_sites(g);

		json_decref(l->sites);
		l->sites = sites;
	}
	seen = json_pack("{s:o, s:s}", "status", status, "node",
			 field_string(g->status.here.json, "self"));
	(void)json_object_update(seen, l->sites);
	return seen;
}

static bool is_fresh(const struct live *l)
{
	return l->round && ha_time_since(clock_boot(), l->at) < FRESH_US;
}

/* One turn of whoever does it for all. */
static void look(struct gateway *g)
{
	struct live *l = &g->live;
	json_t *seen;
	bool any;

	l->looking = true;
	if (!l->events)
		l->events = json_array();
	any = hear_all(g, is_fresh(l) ? round_us(g) : FIRST_US);
	seen = picture(g, any);
	l->round++;
	l->at = clock_boot();
	if (!live_same(seen, l->seen))
		l->changed = l->round;
	json_decref(l->seen);
	l->seen = seen;
	l->looking = false;
	gateway_tell();
}

/* ---- what a viewer gets ---- */

/* What was seen last. Who comes later gets it with the times of now. */
static const char *picture_text(struct live *l)
{
	if (l->written != l->round) {
		free(l->text);
		l->text = json_dumps(l->seen, JSON_COMPACT);
		l->written = l->round;
	}
	return l->text ? l->text : "{}";
}

static void write_events(const struct live *l, struct viewer *v, FILE *out)
{
	json_t *news = json_array(), *event;
	size_t i;

	json_array_foreach (l->events, i, event)
		if (field_integer(event, "number") > v->event)
			(void)json_array_append(news, event);
	v->event = l->event;
	if (json_array_size(news) > 0) {
		(void)fputs("data: {\"events\":", out);
		(void)json_dumpf(news, out, JSON_COMPACT);
		(void)fputs("}\n\n", out);
	}
	json_decref(news);
}

/* If there is no news, that there is none: what he has is how it is. */
static void write_round(struct viewer *v)
{
	struct live *l = &v->gateway->live;
	FILE *out;

	free(TAKE_PTR(v->text));
	v->at = v->n = 0;
	out = open_memstream(&v->text, &v->n);
	if (!out) {
		v->connection->leaving = true;
		return;
	}
	if (v->changed != l->changed)
		(void)fprintf(out, "data: %s\n\n", picture_text(l));
	if (v->event != l->event)
		write_events(l, v, out);
	(void)fputs(":\n\n", out);
	v->round = l->round;
	v->changed = l->changed;
	if (fclose(out) != 0) {
		v->n = 0;
		v->connection->leaving = true;
	}
}

static bool has_more(const struct viewer *v)
{
	return v->at < v->n || v->gateway->draining || v->connection->leaving ||
	       ha_time_reached(v->until, clock_boot());
}

/* MHD_ContentReaderCallback. */
static ssize_t read_view(void *cls, uint64_t, char *buffer, size_t max)
{
	struct viewer *v = cls;
	struct gateway *g = v->gateway;
	size_t n;

	gateway_enter();
	v->connection->deadline = HA_TIME_NEVER;
	while (!has_more(v)) {
		if (v->round != g->live.round && is_fresh(&g->live))
			write_round(v);
		else if (g->live.looking)
			gateway_wait();
		else
			look(g);
	}
	gateway_leave();
	n = v->n - v->at < max ? v->n - v->at : max;
	if (n == 0)
		return MHD_CONTENT_READER_END_OF_STREAM;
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

static struct MHD_Response *follow(struct request *r)
{
	struct viewer *v = calloc(1, sizeof *v);
	struct MHD_Response *response;

	if (!v)
		return NULL;
	*v = (struct viewer){.gateway = r->gateway,
			     .connection = r->connection,
			     .until = ha_time_add(clock_boot(), END_US)};
	response = MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, BLOCK, read_view, v,
						     viewer_free);
	if (!response) {
		viewer_free(v);
		return NULL;
	}
	(void)MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, "text/event-stream");
	(void)MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
	(void)MHD_add_response_header(response, MHD_HTTP_HEADER_CONNECTION, "close");
	return response;
}

struct MHD_Response *live_begin(struct request *r)
{
	const char *accept = request_header(r, MHD_HTTP_HEADER_ACCEPT);
	json_t *status;

	if (accept && strstr(accept, "text/event-stream"))
		return follow(r);
	status = (json_t *)status_get(r->gateway, false, &r->failure);
	if (status)
		r->result = json_pack("{s:O}", "status", status);
	return NULL;
}

/* ---- the newest failovers ---- */

/* The agent looks through its whole journal for them: once after an event, for all pages. */
static void search(struct gateway *g)
{
	struct operate_call call = {.method = "GetFailovers", .timeout_us = SEARCH_US};
	struct search *s = &g->live.search;
	json_int_t event = g->live.event;
	struct answer answer = {0};
	ha_time began = clock_boot();
	uint64_t rest_us;

	s->asking = true;
	answer.json = ask_question(g, &call, &answer.failure);
	s->asking = false;
	rest_us = SEARCH_FACTOR * ha_time_since(clock_boot(), began);
	json_decref(s->json);
	*(struct answer *)s = answer;
	s->event = event;
	s->asked_at = began;
	s->next_at = ha_time_add(clock_boot(), rest_us < SEARCH_REST_US ? rest_us : SEARCH_REST_US);
	gateway_tell();
}

void live_failovers(struct request *r)
{
	struct live *l = &r->gateway->live;
	const struct search *s = &l->search;
	ha_time came = clock_boot();

	while (ha_time_before(s->asked_at, came) &&
	       !(s->json && is_fresh(l) && s->event == l->event)) {
		if (s->asking)
			gateway_wait();
		else if (!ha_time_reached(s->next_at, clock_boot()))
			order_pause(PAUSE_MS);
		else
			search(r->gateway);
	}
	r->failure = s->failure;
	r->result = json_copy(s->json);
}

void live_done(struct live *l)
{
	json_decref(l->search.json);
	l->client = ctl_client_free(l->client);
	json_decref(l->events);
	json_decref(l->sites);
	json_decref(l->seen);
	free(l->text);
}
