/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The channel between nodes (docs/channel.md). A local client names a node; a process dials it, and
 * one there accepts and connects with its agent. Last comes the process that listens for both.
 */
#include "ctl/channel/internal.h"

#include "util/address.h"

#include <errno.h>
#include <string.h>

struct channel {
	struct carrier carrier; /* its ports: those of the links, then the local socket */
	struct channel_settings settings, news;
	struct ctl_groups groups;
	struct ctl_listener clients;
};
_Static_assert(LINKS_MAX < CARRIER_PORTS, "a port for each link, and one more");

static const char *channel_name(const struct channel *channel, uint8_t node)
{
	return node < channel->settings.n_nodes ? channel->settings.node[node].name : "?";
}

/* The node that has this name or address, or -ENOENT. */
static int find_node(const struct channel_settings *s, const char *target)
{
	struct sockaddr_storage address = {0};

	for (uint8_t n = 0; n < s->n_nodes; n++)
		if (strcmp(s->node[n].name, target) == 0)
			return n;
	if (address_parse(target, &address) < 0)
		return -ENOENT;
	for (uint8_t n = 0; n < s->n_nodes; n++)
		for (uint8_t i = 0; i < s->n_links; i++)
			if (address_equal(&s->node[n].link[i], &address))
				return n;
	return -ENOENT;
}

/* ---- from a local client to the node that he names ---- */

/* -EACCES: the node does not take this key. */
static int try_link(struct relay *relay, uint8_t link, const struct channel_secret *secret)
{
	const struct channel_settings *s = &relay->channel->settings;
	const struct channel_node *server = &s->node[relay->place->node];
	/* From our address of the same link: it is how the peer knows us. */
	struct sockaddr_storage from = s->node[s->self].link[link], to = server->link[link];
	struct tls_key key = {.unknown = "it does not accept our key: are the key file and the "
					 "names of the nodes the same on both?"};
	char address[CHANNEL_ADDRESS_SIZE], what[2 * CHANNEL_ADDRESS_SIZE];
	int r;

	address_set_port(&to, s->port);
	address_set_port(&from, 0);
	r = relay_connect(relay, &from, &to);
	if (r >= 0) {
		channel_identity(secret, relay->carrier->name, server->name, key.identity);
		channel_key_derive(secret, relay->carrier->name, server->name, key.bytes);
		r = tls_connect(relay, &key);
		explicit_bzero(key.bytes, sizeof key.bytes);
		if (r >= 0)
			return 0;
		r = r == -ETIMEDOUT ? r : -EACCES;
	}
	channel_address_text(&to, address);
	(void)snprintf(what, sizeof what, "link %u (%s)", link + 1U, address);
	relay_give_up(relay, what);
	return r;
}

/* One address after the other, with each of our keys: while a key is rotated the other side may
 * have only the former one. */
static bool reach_node(struct relay *relay, const char *name)
{
	const struct channel_settings *s = &relay->channel->settings;

	for (uint8_t link = 0; link < s->n_links; link++) {
		int r = -EACCES;

		for (uint8_t i = 0; i < s->n_secrets && r == -EACCES; i++)
			r = try_link(relay, link, &s->secret[i]);
		if (r >= 0)
			return true;
	}
	channel_say(&relay->carrier->shared->locals, LOG_LEVEL_NOTICE,
		    "channel: cannot reach holdfastd on %s: %s", name, relay->tried);
	relay_refuse(relay, "unreachable", "cannot reach holdfastd on %s: %s", name, relay->tried);
	return false;
}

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
	char *line = NULL;
	ssize_t n = relay_line(relay, &relay->near, '\n', &line);

	if (n == -ETIMEDOUT)
		relay_refuse(relay, "protocol", "no line came in time");
	else if (n == -EMSGSIZE)
		relay_refuse(relay, "protocol", "the line is too long");
	else if (n >= 0 && line_parse_target(line, (size_t)n, name) < 0)
		relay_refuse(relay, "protocol", "this is no name or address of a node");
	else if (n >= 0 && queue_count(&relay->near.in) > 0)
		relay_refuse(relay, "protocol", "more was sent before the answer");
	else
		return n >= 0;
	return false;
}

/* Tells the other node for whom the connection is. Its refusal is passed on as it is. */
static void open_far(struct relay *relay, const char *name)
{
	char line[CHANNEL_LINE_MAX], *answer = NULL;
	ssize_t n;
	int r;

	(void)line_write_open(&relay->open, line);
	n = relay_ask(relay, line, &answer);
	r = n < 0 ? (int)n : line_parse_answer(answer, (size_t)n);
	if (r == -ETIMEDOUT) {
		relay_refuse(relay, "timeout", "holdfastd on %s does not answer", name);
	} else if (n < 0) {
		relay_refuse(relay, "unreachable", "%s closed the connection", name);
	} else if (r == -EINVAL) {
		relay_refuse(relay, "protocol", "%s does not answer as it should", name);
	} else if (r < 0) {
		answer[n] = '\n';
		(void)relay_send(relay, &relay->near, answer, (size_t)n + 1);
	} else {
		relay_carry(relay);
	}
}

static void relay_dial(struct relay *relay)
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
	node = find_node(&channel->settings, name);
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
	} else if (reach_node(relay, channel_name(channel, relay->place->node))) {
		open_far(relay, channel_name(channel, relay->place->node));
	}
}

/* ---- from another node to our agent, which hears nothing before the cluster key is proven ---- */

static void complain(const struct relay *relay, const char *what)
{
	channel_say(&relay->carrier->shared->members, LOG_LEVEL_WARNING,
		    "channel: connection of %s (%s) refused: %s",
		    channel_name(relay->channel, relay->place->node), relay->place->address, what);
}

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

/* A node that has less than its kept share always gets one more; beyond it only what the kept
 * shares of all others leave. */
bool slots_inbound(const uint8_t open[NODES_MAX], uint8_t n_nodes, uint8_t self, uint8_t node)
{
	unsigned int taken = 0;

	if (open[node] >= CHANNEL_INBOUND_NODE_MAX)
		return false;
	if (open[node] < CHANNEL_INBOUND_NODE_KEPT)
		return true;
	for (uint8_t n = 0; n < n_nodes; n++) {
		bool other = n != node && n != self;

		taken += other && open[n] < CHANNEL_INBOUND_NODE_KEPT ? CHANNEL_INBOUND_NODE_KEPT
								      : open[n];
	}
	return taken < CHANNEL_INBOUND_MAX;
}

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

/* The line that says for whom the connection is; false: it was refused, or nobody is there. */
static bool read_open(struct relay *relay)
{
	char *line = NULL;
	ssize_t n = relay_line(relay, &relay->far, '\n', &line);
	int r = n < 0 ? (int)n : line_parse_open(line, (size_t)n, &relay->open);
	const char *wrong = r == -EMSGSIZE	    ? "its line is too long"
			    : r == -EPROTONOSUPPORT ? "it speaks another version"
			    : n >= 0 && r < 0	    ? "its line is not understood"
						    : NULL;

	if (wrong) {
		complain(relay, wrong);
		relay_refuse(relay, "protocol", "%s", wrong);
	} else if (n == -ETIMEDOUT) {
		complain(relay, "no line came in time");
	} else if (n >= 0 && queue_count(&relay->far.in) > 0) {
		relay_refuse(relay, "protocol", "more was sent before the answer");
	} else {
		return n >= 0;
	}
	return false;
}

static void relay_accept(struct relay *relay)
{
	relay->origin = channel_name(relay->channel, relay->place->node);
	if (tcp_keep_alive(relay->far.fd) < 0)
		return; /* it has gone */
	if (tls_accept(relay, find_key) < 0) {
		complain(relay, relay->why);
	} else if (!take_slot(relay)) {
		relay_refuse(relay, "busy", "%s has too many connections of %s",
			     relay->carrier->name, relay->origin);
	} else {
		relay_limit(relay, CHANNEL_LINE_US);
		if (read_open(relay) && relay_agent(relay, &relay->near))
			relay_carry(relay);
	}
}

/* ---- who may come in: who is not entitled is sent away before it costs anything ---- */

/* A node is known by its address on this link. */
static int accept_node(struct carrier *carrier, size_t link, int fd,
		       const struct sockaddr_storage *from)
{
	const struct channel_settings *s = &((struct channel *)carrier)->settings;
	struct place about = {.kind = RELAY_ACCEPT};

	channel_address_text(from, about.address);
	for (about.node = 0; about.node < s->n_nodes; about.node++)
		if (about.node != s->self && address_equal(from, &s->node[about.node].link[link])) {
			relay_limit_begun(carrier, &about);
			return relay_start(carrier, fd, &about, relay_accept);
		}
	(void)close(fd);
	channel_say(&carrier->shared->strangers, LOG_LEVEL_WARNING,
		    "channel: connection of %s refused: it is no other node's address on link %zu",
		    about.address, link + 1);
	return 0;
}

bool slots_client(const struct client_counts *counts, const struct ctl_peer *peer)
{
	if (peer->uid == 0)
		return counts->all < CHANNEL_CLIENTS_MAX;
	if (peer->access == CTL_ACCESS_VIEW && counts->readers >= CHANNEL_READERS_MAX)
		return false;
	/* who applies a configuration has one to each node */
	return (counts->same < CHANNEL_CLIENTS_UID_MAX || peer->access == CTL_ACCESS_ADMIN) &&
	       counts->others < CHANNEL_CLIENTS_MAX - CHANNEL_CLIENTS_ROOT;
}

static bool client_has_slot(const struct channel *channel, const struct ctl_peer *peer)
{
	struct client_counts counts = {0};

	for (size_t i = 0; i < CHANNEL_PLACES; i++) {
		const struct place *p = &channel->carrier.shared->place[i];

		if (p->kind != RELAY_DIAL || p->state == PLACE_FREE)
			continue;
		counts.all++;
		counts.others += p->peer.uid != 0;
		counts.same += p->peer.uid == peer->uid;
		counts.readers += p->peer.access == CTL_ACCESS_VIEW;
	}
	return slots_client(&counts, peer);
}

static void send_away(int fd, const char *word, const char *sentence)
{
	char line[CHANNEL_LINE_MAX];
	size_t n = line_write_error(word, sentence, line);

	(void)send(fd, line, n, MSG_DONTWAIT | MSG_NOSIGNAL); /* best effort */
	(void)close(fd);
}

static int accept_client(struct carrier *carrier, size_t, int fd, const struct sockaddr_storage *)
{
	struct channel *channel = (struct channel *)carrier;
	struct place about = {.kind = RELAY_DIAL, .node = NODE_NONE};
	int r = ctl_peer_read(fd, &channel->groups, &about.peer);
	_ctl_hurry_ struct ctl_hurry hurry = ctl_hurry_begin(r < 0 || about.peer.uid != 0);

	if (r < 0)
		(void)close(fd);
	else if (about.peer.access == CTL_ACCESS_NONE)
		send_away(fd, "denied", "no right to view");
	else if (!client_has_slot(channel, &about.peer))
		send_away(fd, "busy", "too many connections of this user to other nodes");
	else
		r = relay_start(carrier, fd, &about, relay_dial);
	return r;
}

/* On the socket file for local clients, and by TCP on each of our link addresses. */
static int listen_all(struct channel *channel)
{
	const struct channel_settings *s = &channel->settings;
	struct sockaddr_un path;
	int r = ctl_peer_path(s->agent_socket, &path);

	if (r >= 0)
		r = ctl_listener_open(&channel->clients, path.sun_path);
	if (r < 0) {
		log_err("channel: cannot listen on " CTL_PEER_SOCKET " beside %s: %s",
			s->agent_socket, strerror(-r));
		return -EIO;
	}
	channel->carrier.port[LINKS_MAX] = (struct port){
		.accepted = accept_client, .address.ss_family = AF_UNIX, .fd = channel->clients.fd};
	for (uint8_t i = 0; i < s->n_links; i++) {
		struct port port = {.accepted = accept_node, .address = s->node[s->self].link[i]};

		address_set_port(&port.address, s->port);
		(void)snprintf(port.place, sizeof port.place, " (link %u)", i + 1U);
		(void)snprintf(port.harm, sizeof port.harm,
			       "other nodes cannot send commands by link %u", i + 1U);
		carrier_listen(&channel->carrier, i, &port);
	}
	return 0;
}

/* ---- the settings, which the agent sends ---- */

static bool settings_valid(const struct channel_settings *s)
{
	bool ok = s->n_nodes > 0 && s->n_nodes <= NODES_MAX && s->self < s->n_nodes &&
		  s->n_links <= LINKS_MAX && s->n_secrets > 0 &&
		  s->n_secrets <= CHANNEL_SECRETS_MAX && is_text(s->cluster, NAME_SIZE) &&
		  is_text(s->agent_socket, CHANNEL_PATH_SIZE);

	for (size_t i = 0; ok && i < CTL_ACCESS_COUNT_; i++)
		ok = is_text(s->group[i], CHANNEL_GROUP_SIZE);
	for (uint8_t n = 0; ok && n < s->n_nodes; n++) {
		ok = is_text(s->node[n].name, NAME_SIZE);
		for (uint8_t i = 0; ok && i < s->n_links; i++)
			ok = s->node[n].link[i].ss_family == AF_INET ||
			     s->node[n].link[i].ss_family == AF_INET6 ||
			     (s->node[n].link[i].ss_family == AF_UNSPEC && n != s->self);
	}
	return ok;
}

/* What listening sockets and open connections are made from. */
static bool same_places(const struct channel_settings *a, const struct channel_settings *b)
{
	return a->self == b->self && a->n_nodes == b->n_nodes && a->n_links == b->n_links &&
	       a->port == b->port && strcmp(a->cluster, b->cluster) == 0 &&
	       strcmp(a->agent_socket, b->agent_socket) == 0 &&
	       memcmp(a->node, b->node, sizeof a->node) == 0;
}

static int take_settings(struct carrier *carrier)
{
	struct channel *channel = (struct channel *)carrier;
	bool first = channel->clients.fd < 0;
	const char *names[CTL_ACCESS_COUNT_];

	if (!settings_valid(&channel->news))
		return -EBADMSG;
	if (!first && !same_places(&channel->settings, &channel->news))
		return -ESTALE;
	channel->settings = channel->news;
	carrier->name = channel_name(channel, channel->settings.self);
	for (size_t i = 0; i < CTL_ACCESS_COUNT_; i++)
		names[i] = channel->settings.group[i];
	ctl_groups_load(&channel->groups, names);
	return first ? listen_all(channel) : 0;
}

int channel_run(int settings_fd)
{
	struct channel channel = {.carrier = {.label = "channel",
					      .agent_socket = channel.settings.agent_socket,
					      .take_news = take_settings,
					      .news = &channel.news,
					      .news_size = sizeof channel.news},
				  .clients.fd = -1};
	int code = carrier_run(&channel.carrier, settings_fd);

	ctl_listener_close(&channel.clients);
	explicit_bzero(&channel.settings, sizeof channel.settings);
	return code;
}
