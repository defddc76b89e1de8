/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The two kinds of listening sockets: TCP on each of our link addresses, and the socket file for
 * local clients. Who is not entitled is sent away here, before it costs anything. */
#include "ctl/channel/internal.h"

#include "util/address.h"

#include <errno.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>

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

#define ACCEPTS_PER_TURN 32

/* ---- other nodes ---- */

/* The node that has this address on this link; NODE_NONE: a stranger. */
static uint8_t find_peer(const struct channel *channel, uint8_t path,
			 const struct sockaddr_storage *address)
{
	const struct channel_settings *s = &channel->settings;

	for (uint8_t n = 0; n < s->n_nodes; n++)
		if (n != s->self && address_equal(address, &s->node[n].link[path]))
			return n;
	return NODE_NONE;
}

/* Strangers are sent away. */
static int accept_node(struct tcp_port *port, int fd, const struct sockaddr_storage *from)
{
	struct channel *channel = (struct channel *)port->carrier;
	uint8_t path = (uint8_t)(port - channel->port);
	struct place about = {.kind = RELAY_ACCEPT, .node = find_peer(channel, path, from)};

	channel_address_text(from, about.address);
	if (about.node != NODE_NONE) {
		relay_limit_begun(port->carrier, &about);
		return relay_start(port->carrier, fd, &about, relay_accept);
	}
	(void)close(fd);
	channel_say(&port->carrier->shared->strangers, LOG_LEVEL_WARNING,
		    "channel: connection of %s refused: it is no other node's address on link %u",
		    about.address, path + 1U);
	return 0;
}

static int open_port(struct channel *channel, uint8_t path)
{
	const struct channel_settings *s = &channel->settings;
	struct tcp_port *port = &channel->port[path];

	*port = (struct tcp_port){.carrier = &channel->carrier,
				  .address = s->node[s->self].link[path],
				  .accepted = accept_node};
	address_set_port(&port->address, s->port);
	(void)snprintf(port->place, sizeof port->place, " (link %u)", path + 1U);
	(void)snprintf(port->harm, sizeof port->harm, "other nodes cannot send commands by link %u",
		       path + 1U);
	return tcp_open(port);
}

/* ---- local clients ---- */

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

static int start_client(struct channel *channel, int fd, const struct ctl_peer *peer)
{
	const struct place about = {.kind = RELAY_DIAL, .node = NODE_NONE, .peer = *peer};

	if (peer->access == CTL_ACCESS_NONE) {
		send_away(fd, "denied", "no right to view");
		return 0;
	}
	if (!client_has_slot(channel, peer)) {
		send_away(fd, "busy", "too many connections of this user to other nodes");
		return 0;
	}
	return relay_start(&channel->carrier, fd, &about, relay_dial);
}

static int accept_client(struct channel *channel)
{
	struct ctl_hurry hurry;
	struct ctl_peer peer;
	int r, fd = accept4(channel->clients.fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

	if (fd < 0)
		return errno == EINTR || errno == ECONNABORTED ? 0 : -errno;
	r = ctl_peer_read(fd, &channel->groups, &peer);
	if (r < 0) {
		(void)close(fd);
		return r;
	}
	hurry = ctl_hurry_begin(peer.uid != 0);
	r = start_client(channel, fd, &peer);
	ctl_hurry_end(&hurry);
	return r;
}

static int on_client(sd_event_source *source, int, uint32_t, void *userdata)
{
	struct channel *channel = userdata;
	int r = 0;

	for (unsigned int i = 0; i < ACCEPTS_PER_TURN && r >= 0; i++)
		r = accept_client(channel);
	if (r >= 0 || r == -EAGAIN)
		return 0;
	log_warning("channel: cannot accept local clients for now: %s", strerror(-r));
	return sd_event_source_set_enabled(source, SD_EVENT_OFF); /* until the retry timer */
}

/* ---- both ---- */

static int on_retry(sd_event_source *source, uint64_t, void *userdata)
{
	struct channel *channel = userdata;

	(void)sd_event_source_set_enabled(channel->clients_io, SD_EVENT_ON);
	if (sd_event_source_set_time_relative(source, CHANNEL_RETRY_US) < 0)
		return -EIO;
	return sd_event_source_set_enabled(source, SD_EVENT_ONESHOT);
}

int listen_start(struct channel *channel)
{
	struct sockaddr_un path;
	int r;

	r = ctl_peer_path(channel->settings.agent_socket, &path);
	if (r >= 0)
		r = ctl_listener_open(&channel->clients, path.sun_path);
	if (r < 0) {
		log_err("channel: cannot listen on " CTL_PEER_SOCKET " beside %s: %s",
			channel->settings.agent_socket, strerror(-r));
		return r;
	}
	r = sd_event_add_io(channel->carrier.event, &channel->clients_io, channel->clients.fd,
			    EPOLLIN, on_client, channel);
	if (r >= 0)
		r = sd_event_add_time_relative(channel->carrier.event, &channel->retry,
					       CLOCK_BOOTTIME, CHANNEL_RETRY_US, 0, on_retry,
					       channel);
	for (uint8_t i = 0; r >= 0 && i < channel->settings.n_links; i++)
		r = open_port(channel, i);
	return r < 0 ? r : 0;
}

void listen_stop(struct channel *channel)
{
	for (uint8_t i = 0; i < LINKS_MAX; i++)
		tcp_close(&channel->port[i]);
	channel->clients_io = sd_event_source_disable_unref(channel->clients_io);
	channel->retry = sd_event_source_disable_unref(channel->retry);
	ctl_listener_close(&channel->clients);
}
