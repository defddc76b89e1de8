/* SPDX-License-Identifier: GPL-3.0-or-later */
/* From a connection of a stranger, who has proven to be a site, to one with the agent of this node.
 * There he may call what is for other sites, and nothing else. */
#include "ctl/site/internal.h"

#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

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
	struct sockaddr_in from = site_loopback(volume, 0), drbd = from;
	int r;

	drbd.sin_port = htons(volume->port);
	r = end_connect(&relay->near, (const struct sockaddr *)&from,
			(const struct sockaddr *)&drbd, sizeof drbd);

	if (r >= 0)
		r = relay_wait(relay, &relay->near, POLLOUT);
	if (r < 0) {
		relay_refuse(relay, "agent", "its copy is not ready: %s", strerror(-r));
		return;
	}
	queue_put(&relay->to_far, "ok\n", 3);
	if (relay_send(relay, &relay->far, &relay->to_far) >= 0)
		carry(relay);
}

/* The first line says what the connection is for. */
static void serve(struct relay *relay)
{
	struct queue *in = &relay->to_near;
	const struct site_volume *talks, *carries;
	char line[CHANNEL_LINE_MAX], origin[NAME_SIZE];
	ssize_t n;

	relay_limit(relay, CHANNEL_LINE_US);
	n = relay_line(relay, &relay->far, in, '\n');
	if (n < 0)
		return;
	(void)snprintf(line, sizeof line, "%.*s", (int)n, in->data + in->at);
	queue_drop(in, (size_t)n + 1);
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
	if (channel_keep_alive(relay->far.fd) < 0)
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
