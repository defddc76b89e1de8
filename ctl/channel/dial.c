/* SPDX-License-Identifier: GPL-3.0-or-later */
/* From the line of a local client to a connection with the agent of the node that it names: one
 * address after the other, with each of our keys. */
#include "ctl/channel/internal.h"
#include "util/address.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

/* ---- addresses ---- */

/* From our address of the same link: it is how the peer knows us. */
static int connect_link(struct relay *relay, char address[CHANNEL_ADDRESS_SIZE])
{
	const struct channel_settings *s = &relay->channel->settings;
	struct sockaddr_storage from = s->node[s->self].link[relay->path];
	struct sockaddr_storage to = s->node[relay->place->node].link[relay->path];

	address_set_port(&to, s->port);
	address_set_port(&from, 0);
	channel_address_text(&to, address);
	return relay_connect(relay, &from, &to);
}

static int shake_hands(struct relay *relay)
{
	const struct channel_secret *secret = &relay->channel->settings.secret[relay->secret];
	const char *server = channel_name(relay->channel, relay->place->node);
	struct tls_key key = {.unknown = "it does not accept our key: are the key file and the "
					 "names of the nodes the same on both?"};
	int r;

	channel_identity(secret, relay->carrier->name, server, key.identity);
	channel_key_derive(secret, relay->carrier->name, server, key.bytes);
	r = tls_connect(relay, &key);
	explicit_bzero(key.bytes, sizeof key.bytes);
	return r;
}

/* -EACCES: it does not take this key. */
static int try_link(struct relay *relay)
{
	char address[CHANNEL_ADDRESS_SIZE];
	size_t n = strlen(relay->tried);
	int r = connect_link(relay, address);

	if (r >= 0) {
		r = shake_hands(relay);
		r = r < 0 && r != -ETIMEDOUT ? -EACCES : r;
	}
	if (r >= 0)
		return 0;
	(void)snprintf(relay->tried + n, sizeof relay->tried - n, "%slink %u (%s): %s",
		       n ? "; " : "", relay->path + 1U, address, relay->why);
	end_close(&relay->far);
	return r;
}

/* While a key is rotated the other side may have only the former one. */
static bool reach_node(struct relay *relay)
{
	const struct channel_settings *s = &relay->channel->settings;
	const char *name = channel_name(relay->channel, relay->place->node);
	int r = 0;

	for (relay->path = 0; relay->path < s->n_links; relay->path++) {
		for (relay->secret = 0; relay->secret < s->n_secrets; relay->secret++) {
			r = try_link(relay);
			if (r >= 0)
				return true;
			if (r != -EACCES)
				break;
		}
	}
	channel_say(&relay->carrier->shared->locals, LOG_LEVEL_NOTICE,
		    "channel: cannot reach holdfastd on %s: %s", name, relay->tried);
	relay_refuse(relay, "unreachable", "cannot reach holdfastd on %s: %s", name, relay->tried);
	return false;
}

/* ---- steps ---- */

/* The other side lets in only so many of this node. */
static bool readers_have_all(const struct relay *relay)
{
	unsigned int n = 0;

	for (size_t i = 0; i < CHANNEL_PLACES; i++) {
		const struct place *p = &relay->carrier->shared->place[i];

		n += p != relay->place && p->state == PLACE_BEGINS && p->kind == RELAY_DIAL &&
		     p->node == relay->place->node && p->peer.access == CTL_ACCESS_VIEW;
	}
	return relay->open.access == CTL_ACCESS_VIEW && n >= CHANNEL_READERS_NODE_MAX;
}

/* The name that the client says; false: it was refused, or has gone. */
static bool read_name(struct relay *relay, char name[CHANNEL_TARGET_SIZE])
{
	struct queue *in = &relay->to_far;
	ssize_t n = relay_line(relay, &relay->near, in, '\n');

	if (n == -ETIMEDOUT)
		relay_refuse(relay, "protocol", "no line came in time");
	else if (n == -EMSGSIZE)
		relay_refuse(relay, "protocol", "the line is too long");
	if (n < 0)
		return false;
	if (line_parse_target(in->data + in->at, (size_t)n, name) < 0) {
		relay_refuse(relay, "protocol", "this is no name or address of a node");
		return false;
	}
	queue_drop(in, (size_t)n + 1);
	if (queue_count(in) == 0)
		return true;
	relay_refuse(relay, "protocol", "more was sent before the answer");
	return false;
}

/* Tells the other node for whom the connection is. Its answer is passed on as it is. */
static void open_far(struct relay *relay)
{
	const char *name = channel_name(relay->channel, relay->place->node);
	struct queue *in = &relay->to_near;
	char line[CHANNEL_LINE_MAX];
	ssize_t n;
	int r;

	queue_put(&relay->to_far, line, line_write_open(&relay->open, line));
	relay_limit(relay, CHANNEL_LINE_US + CHANNEL_LINE_US);
	r = relay_send(relay, &relay->far, &relay->to_far);
	n = r < 0 ? r : relay_line(relay, &relay->far, in, '\n');
	r = n < 0 ? (int)n : line_parse_answer(in->data + in->at, (size_t)n);
	if (r == -ETIMEDOUT)
		relay_refuse(relay, "timeout", "holdfastd on %s does not answer", name);
	else if (n < 0)
		relay_refuse(relay, "unreachable", "%s closed the connection", name);
	else if (r == -EINVAL)
		relay_refuse(relay, "protocol", "%s does not answer as it should", name);
	else if (r < 0)
		(void)relay_send(relay, &relay->near, in);
	else
		relay_carry(relay);
}

void relay_dial(struct relay *relay)
{
	const struct channel *channel = relay->channel;
	const struct ctl_peer *peer = &relay->place->peer;
	char name[CHANNEL_TARGET_SIZE];
	int node;

	relay->open = (struct channel_open){.access = peer->access, .uid = peer->uid};
	relay->origin = relay->carrier->name;
	relay_limit(relay, CHANNEL_LINE_US);
	if (!read_name(relay, name))
		return;
	node = channel_find(channel, name);
	if (node < 0) {
		relay_refuse(relay, "no-such-node",
			     "there is no node with the name or address '%s'", name);
		return;
	}
	relay->place->node = (uint8_t)node;
	if (node == channel->settings.self) {
		if (relay_agent(relay, &relay->far))
			relay_carry(relay);
	} else if (readers_have_all(relay)) {
		relay_refuse(relay, "busy", "too many connections to %s by users who may only read",
			     name);
	} else if (reach_node(relay)) {
		open_far(relay);
	}
}
