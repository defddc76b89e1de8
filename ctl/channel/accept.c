/* SPDX-License-Identifier: GPL-3.0-or-later */
/* From a connection of another node to one with the agent of this node. Nothing of it reaches the
 * agent before the other side has proven that it has the cluster key. */
#include "ctl/channel/internal.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

static void complain(const struct relay *relay, const char *what)
{
	channel_say(&relay->carrier->shared->members, LOG_LEVEL_WARNING,
		    "channel: connection of %s (%s) refused: %s",
		    channel_name(relay->channel, relay->place->node), relay->place->address, what);
}

/* ---- whose key it is ---- */

/* Why an identity is none of ours, in words. It is a stranger's text: nothing of it is shown but
 * the number of a key. */
static void explain_identity(struct relay *relay, const char *identity, size_t size)
{
	static const char prefix[] = "hf1:";
	const size_t n = sizeof prefix - 1;
	char number[9] = "", *end = number;
	unsigned long id = 0;

	if (size >= n + 8 && memcmp(identity, prefix, n) == 0) {
		memcpy(number, identity + n, 8);
		id = strtoul(number, &end, 16);
	}
	if (end != number + 8)
		(void)snprintf(relay->why, sizeof relay->why,
			       "it is not holdfastd, or of another version");
	else if (id == relay->channel->settings.secret[0].id)
		(void)snprintf(relay->why, sizeof relay->why,
			       "it has our key %08lx, but takes itself or us for another node, or "
			       "is of another cluster",
			       id);
	else
		(void)snprintf(relay->why, sizeof relay->why,
			       "it uses the key %08lx, which is not in our key file", id);
}

static int find_key(struct relay *relay, const char *identity, size_t n,
		    uint8_t ret[CHANNEL_SECRET_BYTES])
{
	const struct channel *channel = relay->channel;
	const char *client = channel_name(channel, relay->place->node);
	char ours[CHANNEL_IDENTITY_SIZE];

	for (uint8_t i = 0; i < channel->settings.n_secrets; i++) {
		const struct channel_secret *secret = &channel->settings.secret[i];

		channel_identity(secret, client, channel->carrier.name, ours);
		if (n != strlen(ours) || memcmp(identity, ours, n) != 0)
			continue;
		channel_key_derive(secret, client, channel->carrier.name, ret);
		return 0;
	}
	explain_identity(relay, identity, n);
	return -ENOENT;
}

/* ---- steps ---- */

/* The slot is marked first and counted then: of two that take the last at once neither has it. */
static bool take_slot(const struct relay *relay)
{
	const struct channel_settings *s = &relay->channel->settings;
	uint8_t open[NODES_MAX] = {0};

	relay->place->state = PLACE_KNOWN;
	for (size_t i = 0; i < CHANNEL_PLACES; i++) {
		const struct place *p = &relay->carrier->shared->place[i];

		if (p != relay->place && p->kind == RELAY_ACCEPT && p->state == PLACE_KNOWN)
			open[p->node]++;
	}
	return slots_inbound(open, s->n_nodes, s->self, relay->place->node);
}

/* What is wrong with the line that says for whom it is; NULL: nothing, or nobody is there. */
static const char *read_open(struct relay *relay, ssize_t *ret_n)
{
	struct queue *in = &relay->to_near;
	ssize_t n = relay_line(relay, &relay->far, in, '\n');
	int r = n < 0 ? (int)n : line_parse_open(in->data + in->at, (size_t)n, &relay->open);

	*ret_n = n;
	if (r == -EMSGSIZE)
		return "its line is too long";
	if (r == -EPROTONOSUPPORT)
		return "it speaks another version";
	return n >= 0 && r < 0 ? "its line is not understood" : NULL;
}

void relay_accept(struct relay *relay)
{
	const char *what;
	ssize_t n;

	relay->origin = channel_name(relay->channel, relay->place->node);
	if (channel_keep_alive(relay->far.fd) < 0)
		return; /* it has gone */
	if (tls_accept(relay, find_key) < 0) {
		complain(relay, relay->why);
		return;
	}
	if (!take_slot(relay)) {
		relay_refuse(relay, "busy", "%s has too many connections of %s",
			     relay->carrier->name, relay->origin);
		return;
	}
	relay_limit(relay, CHANNEL_LINE_US);
	what = read_open(relay, &n);
	if (what) {
		complain(relay, what);
		relay_refuse(relay, "protocol", "%s", what);
		return;
	}
	if (n == -ETIMEDOUT)
		complain(relay, "no line came in time");
	if (n < 0)
		return;
	queue_drop(&relay->to_near, (size_t)n + 1);
	if (queue_count(&relay->to_near) > 0)
		relay_refuse(relay, "protocol", "more was sent before the answer");
	else if (relay_agent(relay, &relay->near))
		relay_carry(relay);
}
