/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The process of one connection with another site, which is nobody: one that comes, or one that we
 * open for a talk or for the data of DRBD. */
#include "ctl/site/internal.h"

#include "util/clock.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <string.h>

/* What a connection is for, as its first line says. */
#define SITE_TALK  "talk\n"
#define SITE_PAIR  "pair "  /* and its uuid: with the node that has that volume */
#define SITE_CARRY "carry " /* likewise: data of DRBD */

struct sockaddr_in site_loopback(const struct site_volume *volume, uint16_t port)
{
	return (struct sockaddr_in){.sin_family = AF_INET,
				    .sin_addr.s_addr = htonl(volume->loopback),
				    .sin_port = htons(port)};
}

/* ---- a stranger who proves to be a site may call only what is for other sites ---- */

static int find_key(struct relay *relay, const char *identity, size_t n,
		    uint8_t ret[CHANNEL_SECRET_BYTES])
{
	static char origin[NAME_SIZE]; /* this process has one connection */
	const struct site_settings *settings = &relay->sites->settings;
	bool first;
	int i = link_find(settings, identity, n, ret, &first);

	if (i < 0) {
		(void)snprintf(relay->why, sizeof relay->why,
			       "it has no key of a site that is paired with this cluster");
		return i;
	}
	relay->place->node = (uint8_t)i;
	(void)snprintf(origin, sizeof origin, "%s%u", first ? "first-" : "site-",
		       settings->site[i].id);
	relay->origin = origin;
	return 0;
}

/* As in the channel: of two connections that take the last slot at once neither has it. */
static bool take_slot(const struct relay *relay)
{
	unsigned int n = 0;

	relay->place->state = PLACE_KNOWN;
	for (size_t i = 0; i < CHANNEL_PLACES; i++) {
		const struct place *p = &relay->carrier->shared->place[i];

		n += p->kind == RELAY_ACCEPT && p->state == PLACE_KNOWN && !p->volume &&
		     p->node == relay->place->node;
	}
	return n <= SITE_INBOUND_MAX;
}

/* The pair that a line names behind `word`, of this site; NULL: it is not on this node. */
static const struct site_volume *find_volume(const struct relay *relay, const char *line,
					     const char *word)
{
	const struct site_settings *s = &relay->sites->settings;
	size_t n = strlen(word);

	for (uint8_t i = 0; strncmp(line, word, n) == 0 && i < SITE_VOLUMES_MAX; i++)
		if (s->volume[i].id && s->volume[i].site == relay->place->node &&
		    strcmp(s->volume[i].uuid, line + n) == 0)
			return &s->volume[i];
	return NULL;
}

static void carry_here(struct relay *relay, const struct site_volume *volume)
{
	struct sockaddr_in from = site_loopback(volume, 0),
			   drbd = site_loopback(volume, volume->port);
	int r = relay->near.fd = end_connect(&from, &drbd, sizeof drbd);

	if (r >= 0)
		r = relay_wait(relay, &relay->near, POLLOUT);
	if (r < 0)
		relay_refuse(relay, "agent", "its copy is not ready: %s", strerror(-r));
	else if (relay_send(relay, &relay->far, "ok\n", 3) >= 0)
		carry(relay);
}

/* The first line says what the connection is for. */
static void serve(struct relay *relay)
{
	const struct site_volume *talks, *carries;
	char *line = NULL, origin[NAME_SIZE];

	relay_limit(relay, CHANNEL_LINE_US);
	if (relay_line(relay, &relay->far, '\n', &line) < 0)
		return;
	talks = find_volume(relay, line, SITE_PAIR);
	carries = find_volume(relay, line, SITE_CARRY);
	if (talks) {
		(void)snprintf(origin, sizeof origin, "pair-%u", talks->id);
		relay->origin = origin;
	}
	if (talks || carries)
		relay->place->volume =
			(uint8_t)((talks ? talks : carries) - relay->sites->settings.volume + 1);
	if (carries)
		carry_here(relay, carries);
	else if (!talks && strcmp(line, "talk") != 0)
		relay_refuse(relay, "no-such-node", "the volume is not on this node");
	else if (relay_agent(relay, &relay->near))
		relay_carry(relay);
}

void site_accept(struct relay *relay)
{
	if (tcp_keep_alive(relay->far.fd) < 0)
		return; /* it has gone */
	if (tls_accept(relay, find_key) < 0)
		channel_say(&relay->carrier->shared->strangers, LOG_LEVEL_WARNING,
			    "site: connection of %s refused: %s", relay->place->address,
			    relay->why);
	else if (!take_slot(relay))
		relay_refuse(relay, "busy", "%s has too many connections of this site",
			     relay->carrier->name);
	else
		serve(relay);
}

/* ---- the way to another site: one address after the other ---- */

/* Says what the connection is for. The other side does its part, or says why not. */
static int ask(struct relay *relay, const char *line)
{
	char *answer = NULL;
	ssize_t n = relay_ask(relay, line, &answer);
	int r = n < 0 ? (int)n : line_parse_answer(answer, (size_t)n);

	if (r < 0)
		(void)snprintf(relay->why, sizeof relay->why, "%s",
			       n >= 0 && r == -EREMOTEIO ? answer
							 : "it does not answer as it should");
	return r;
}

/* Connects relay->far. -EKEYREJECTED: the site answers, but does not know our key; -errno. Why is
 * in relay->tried. */
static int reach(struct relay *relay, const struct site_link *site, const char *line)
{
	bool rejected = false;

	for (uint8_t i = 0; i < site->n_addresses; i++) {
		int r = relay_connect(relay, NULL, &site->address[i]);
		char address[CHANNEL_ADDRESS_SIZE];
		struct tls_key key;

		if (r >= 0) {
			link_offer(site, &key);
			r = tls_connect(relay, &key);
			explicit_bzero(key.bytes, sizeof key.bytes);
		}
		if (r >= 0 && ask(relay, line) >= 0)
			return 0;
		rejected |= r == -EKEYREJECTED;
		channel_address_text(&site->address[i], address);
		relay_give_up(relay, address);
	}
	return rejected ? -EKEYREJECTED : -EHOSTUNREACH;
}

void site_carry(struct relay *relay)
{
	const struct site_settings *s = &relay->sites->settings;
	const struct site_volume *volume = &s->volume[relay->place->volume - 1];
	char line[CHANNEL_LINE_MAX];

	(void)snprintf(line, sizeof line, SITE_CARRY "%s\n", volume->uuid);
	if (reach(relay, &s->site[volume->site], line) >= 0)
		carry(relay);
}

/* ---- the talk ---- */

/*
 * What one site tells another one: the agent of this node says what, an agent of the other site
 * answers, and the answer is brought back; again and again, for as long as the connection holds.
 */

/* The reply, also an error of who was asked; NULL: there is none, and why is in relay->why. */
static json_t *call(struct relay *relay, struct end *end, const char *method, json_t *parameters)
{
	json_auto_t *reply = NULL;
	int r;

	relay_limit(relay, CHANNEL_LINE_US);
	r = relay_write(relay, end,
			json_pack("{s:s, s:o}", "method", method, "parameters", parameters));
	if (r >= 0)
		r = relay_read(relay, end, &reply);
	if (json_is_object(reply))
		return TAKE_PTR(reply);
	(void)snprintf(relay->why, sizeof relay->why, "%s",
		       r == -ETIMEDOUT	  ? "it does not answer"
		       : r == -ECONNRESET ? "it closed the connection"
		       : r < 0		  ? strerror(-r)
					  : "it does not speak Varlink");
	return NULL;
}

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
	json_auto_t *order = ask_agent(relay, site, TAKE_PTR(*heard));
	const json_t *parameters = json_object_get(order, "parameters");
	const char *method = json_string_value(json_object_get(parameters, "method"));
	json_int_t wait_ms = json_integer_value(json_object_get(parameters, "wait_ms"));
	ha_time start = clock_boot();
	uint64_t took_us;
	json_t *reply;

	if (!method)
		return false;
	reply = call(relay, &relay->far, method, json_incref(json_object_get(parameters, "say")));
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
	r = reach(relay, site, line);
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
