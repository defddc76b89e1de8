/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What one site tells another one: the agent of this node says what, an agent of the other site
 * answers, and the answer is brought back; again and again, for as long as the connection holds.
 */
#include "ctl/site/internal.h"

#include "util/clock.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

/* ---- one call ---- */

static ssize_t send_call(struct relay *relay, struct end *end, const char *text)
{
	struct queue *out = end == &relay->near ? &relay->to_near : &relay->to_far;
	struct queue *in = end == &relay->near ? &relay->to_far : &relay->to_near;
	int r;

	if (!text || strlen(text) >= CHANNEL_QUEUE_BYTES)
		return text ? -EMSGSIZE : -ENOMEM;
	queue_put(out, text, strlen(text) + 1);
	relay_limit(relay, CHANNEL_LINE_US);
	r = relay_send(relay, end, out);
	return r < 0 ? r : relay_line(relay, end, in, '\0');
}

/* The reply, also an error of who was asked; NULL: there is none, and why is in relay->why. */
static json_t *call(struct relay *relay, struct end *end, const char *method, json_t *parameters)
{
	json_t *message = json_pack("{s:s, s:o}", "method", method, "parameters", parameters);
	struct queue *in = end == &relay->near ? &relay->to_far : &relay->to_near;
	char *text = message ? json_dumps(message, JSON_COMPACT) : NULL;
	ssize_t n = send_call(relay, end, text);
	json_t *reply = NULL;

	json_decref(message);
	free(text);
	if (n >= 0) {
		reply = json_loadb(in->data + in->at, (size_t)n, 0, NULL);
		queue_drop(in, (size_t)n + 1);
	}
	if (json_is_object(reply))
		return reply;
	json_decref(reply);
	(void)snprintf(relay->why, sizeof relay->why, "%s",
		       n == -ETIMEDOUT	  ? "it does not answer"
		       : n == -ECONNRESET ? "it closed the connection"
		       : n < 0		  ? strerror((int)-n)
					  : "it does not speak Varlink");
	return NULL;
}

/* ---- the talk ---- */

/* Waits until it is time to say something again. False: the other one has gone. */
static bool pause_talk(struct relay *relay, json_int_t ms)
{
	struct pollfd ends[] = {{.fd = relay->far.fd, .events = POLLIN},
				{.fd = relay->near.fd, .events = POLLIN}};

	return poll(ends, 2, ms > 0 && ms < 60000 ? (int)ms : 1000) == 0;
}

/* The volume that this talk is about, if it is about a pair of volumes. */
static const struct site_volume *volume_of(const struct relay *relay)
{
	return &relay->sites->settings.volume[relay->place->volume - 1];
}

/* Tells our agent what was heard, and gets what is to be said. Takes over `heard`. */
static json_t *ask_agent(struct relay *relay, const struct site_link *site, json_t *heard)
{
	json_t *reply;

	(void)json_object_set_new(heard, "site", json_integer(site->id));
	if (relay->place->volume)
		(void)json_object_set_new(heard, "volume", json_integer(volume_of(relay)->id));
	reply = call(relay, &relay->near, CTL_INTERFACE "PeerTalk", heard);
	if (json_is_object(json_object_get(json_object_get(reply, "parameters"), "say")))
		return reply;
	json_decref(reply);
	return NULL;
}

/* False: that was all. */
static bool talk(struct relay *relay, const struct site_link *site, json_t **heard)
{
	json_t *order = ask_agent(relay, site, TAKE_PTR(*heard)), *reply;
	const json_t *parameters = json_object_get(order, "parameters");
	const char *method = json_string_value(json_object_get(parameters, "method"));
	json_int_t wait_ms = json_integer_value(json_object_get(parameters, "wait_ms"));
	ha_time start = clock_boot();
	uint64_t took_us;

	if (!method) {
		json_decref(order);
		return false;
	}
	reply = call(relay, &relay->far, method, json_incref(json_object_get(parameters, "say")));
	json_decref(order);
	took_us = ha_time_since(clock_boot(), start);
	*heard = reply ? json_pack("{s:o, s:I}", "heard", reply, "latency_us", (json_int_t)took_us)
		       : json_pack("{s:s}", "error", relay->why);
	return reply && pause_talk(relay, wait_ms);
}

void site_talk(struct relay *relay)
{
	const struct site_link *site = &relay->sites->settings.site[relay->place->node];
	char line[CHANNEL_LINE_MAX] = SITE_TALK;
	json_t *heard;
	int r;

	if (relay->place->volume)
		(void)snprintf(line, sizeof line, SITE_PAIR "%s\n", volume_of(relay)->uuid);
	relay->origin = SITE_TALKS;
	if (!relay_agent(relay, &relay->near))
		return; /* the agent ends, and with it this process */
	queue_drop(&relay->to_far, queue_count(&relay->to_far)); /* "ok": not for the other site */
	r = site_reach(relay, site, line);
	if (r >= 0) {
		heard = json_object();
		while (talk(relay, site, &heard))
			;
		if (!heard)
			return;
	} else {
		heard = json_pack("{s:s, s:b}", "error", relay->tried, "unknown",
				  r == -EKEYREJECTED);
	}
	json_decref(ask_agent(relay, site, heard));
}
