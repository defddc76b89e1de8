/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Accepts connections, tells HTTP from HTTPS by the first byte, passes them to libmicrohttpd, and
 * closes slow ones.
 */
#include "rest/gateway.h"
#include "lib/util/clock.h"
#include "lib/util/hash.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>

/* First byte of a TLS connection: the record type "handshake" (RFC 8446, 5.1). */
#define TLS_HANDSHAKE 0x16
#define DRAIN_IDLE_US USEC_PER_SEC
#define CLOSE_WAIT_MS 1000

/* ---- The list of connections ---- */

static void free_connection(struct connection *c)
{
	struct connection **at = &c->gateway->connections;

	while (*at != c)
		at = &(*at)->next;
	*at = c->next;
	c->gateway->n_connections--;
	sd_event_source_disable_unref(c->first_byte);
	free(c);
}

static void close_connection(struct connection *c)
{
	if (!c->passed_to_mhd) {
		(void)close(c->fd);
		free_connection(c);
	} else if (c->started) {
		c->closing = true;
		/* libmicrohttpd notices the shutdown and closes the socket. */
		(void)shutdown(c->fd, SHUT_RDWR);
		c->deadline = HA_TIME_NEVER;
	} else if (!c->closing) {
		/*
		 * listener_on_mhd_notify() closes the connection once libmicrohttpd begins to serve
		 * it.
		 */
		c->closing = true;
		c->deadline = ha_time_add(clock_boottime(), HEAD_US);
	} else {
		/*
		 * libmicrohttpd took the descriptor but never served the connection, so only our
		 * entry is freed.
		 */
		free_connection(c);
	}
}

/* ---- Notifications from libmicrohttpd ---- */

static struct connection *find_pending_mhd_connection(struct gateway *g, int fd)
{
	struct connection *c = g->connections;

	while (c && (!c->passed_to_mhd || c->started || c->fd != fd))
		c = c->next;
	return c;
}

void listener_on_mhd_notify(void *cls, struct MHD_Connection *http, void **context,
			    enum MHD_ConnectionNotificationCode code)
{
	const union MHD_ConnectionInfo *info =
		MHD_get_connection_info(http, MHD_CONNECTION_INFO_CONNECTION_FD);

	gateway_lock();
	if (code == MHD_CONNECTION_NOTIFY_STARTED) {
		struct connection *c =
			info ? find_pending_mhd_connection(cls, info->connect_fd) : NULL;

		if (c)
			c->started = true;
		if (c && c->closing)
			close_connection(c);
		*context = c;
	} else if (*context) {
		free_connection(*context);
	}
	gateway_unlock();
}

/* ---- Connection limits ---- */

/* Counts either the authenticated or the anonymous connections. */
static unsigned int count_connections(const struct gateway *g, bool authenticated)
{
	unsigned int n = 0;

	for (const struct connection *c = g->connections; c; c = c->next)
		n += !c->closing && c->authenticated == authenticated;
	return n;
}

/*
 * Number of hash buckets for counting anonymous connections per client address. Addresses that
 * collide share a counter, which only makes the choice of a connection to evict less fair.
 */
#define SOURCE_BUCKETS 1024
struct source_counts {
	uint16_t n[SOURCE_BUCKETS];
};

static uint16_t *get_client_connection_counter(struct source_counts *counts,
					       const struct sockaddr_storage *address)
{
	struct client_source source = client_source_from_address(address);

	return &counts->n[hash64(HASH64_INIT, source.byte, sizeof source.byte) % SOURCE_BUCKETS];
}

/*
 * Chooses the anonymous connection to evict: the oldest one from the client address with the most
 * connections. A connection that is waiting for its login result is chosen only if no connection is
 * idle. A waiting connection is never evicted in favor of a new connection from the same address.
 */
static struct connection *find_anonymous_to_evict(const struct gateway *g,
						  const struct sockaddr_storage *newcomer)
{
	struct client_source from = client_source_from_address(newcomer);
	struct connection *last = NULL;
	struct source_counts counts = {0};
	unsigned int most = 0;

	for (const struct connection *c = g->connections; c; c = c->next)
		if (!c->authenticated && !c->closing)
			++*get_client_connection_counter(&counts, &c->address);
	/* The list is ordered newest first, so the oldest connection wins a tie. */
	for (struct connection *c = g->connections; c; c = c->next) {
		struct client_source source = client_source_from_address(&c->address);
		unsigned int weight = *get_client_connection_counter(&counts, &c->address) +
				      (c->busy ? 0U : UINT16_MAX);

		if (c->authenticated || c->closing ||
		    (c->busy && client_source_equal(&source, &from)) || weight < most)
			continue;
		most = weight;
		last = c;
	}
	return last;
}

/*
 * Closes one anonymous connection if no slot is free for a new connection. This keeps anonymous
 * clients from locking out other clients.
 */
static void evict_anonymous_if_full(struct gateway *g, const struct sockaddr_storage *newcomer)
{
	struct connection *c;

	if (count_connections(g, false) + count_connections(g, true) <
	    g->config->connections + CONNECTIONS_SPARE)
		return;
	c = find_anonymous_to_evict(g, newcomer);
	if (!c)
		return;
	g->counters.refused++;
	auth_cancel_connection_login(g->auth, c);
	close_connection(c);
}

/*
 * Finds the client address that holds more than half of the slots for authenticated connections,
 * using the Boyer-Moore majority vote. Returns false if there is none.
 */
static bool find_client_holding_most_slots(const struct gateway *g, struct client_source *ret)
{
	unsigned int left = 0, n = 0;

	for (const struct connection *c = g->connections; c; c = c->next) {
		struct client_source source = client_source_from_address(&c->address);

		if (!c->authenticated || c->closing)
			continue;
		if (left == 0)
			*ret = source;
		if (client_source_equal(&source, ret))
			left++;
		else
			left--;
	}
	for (const struct connection *c = g->connections; c; c = c->next) {
		struct client_source source = client_source_from_address(&c->address);

		n += c->authenticated && !c->closing && client_source_equal(&source, ret);
	}
	return 2 * n > g->config->connections;
}

/*
 * Returns an idle connection from the client address that holds more than half of the slots.
 * Returns NULL if there is no such connection, or if `newcomer` comes from the same address.
 */
static struct connection *find_idle_connection_to_evict(const struct gateway *g,
							const struct connection *newcomer)
{
	struct client_source from = client_source_from_address(&newcomer->address), most;
	struct connection *last = NULL;

	if (!find_client_holding_most_slots(g, &most) || client_source_equal(&from, &most))
		return NULL;
	for (struct connection *c = g->connections; c; c = c->next) {
		struct client_source source = client_source_from_address(&c->address);

		if (c->authenticated && !c->closing && !c->busy &&
		    client_source_equal(&source, &most) &&
		    ha_time_before(c->deadline, last ? last->deadline : HA_TIME_NEVER))
			last = c;
	}
	return last;
}

bool connection_claim_authenticated_slot(struct connection *c)
{
	struct gateway *g = c->gateway;
	struct connection *idle;

	if (c->authenticated)
		return true;
	if (count_connections(g, true) >= g->config->connections) {
		idle = find_idle_connection_to_evict(g, c);
		if (!idle) {
			g->counters.refused++;
			return false;
		}
		close_connection(idle);
	}
	c->authenticated = true;
	return true;
}

/* ---- New connections ---- */

static void pass_connection_to_mhd(struct connection *c, unsigned char first)
{
	struct gateway *g = c->gateway;

	c->scheme = first == TLS_HANDSHAKE ? SCHEME_HTTPS : SCHEME_HTTP;
	c->first_byte = sd_event_source_disable_unref(c->first_byte);
	c->passed_to_mhd = true;
	gateway_unlock();
	/*
	 * libmicrohttpd closes the descriptor even on failure. Our entry is then removed at its
	 * deadline.
	 */
	(void)MHD_add_connection(g->http[c->scheme], c->fd, (struct sockaddr *)&c->address,
				 c->address_size);
	gateway_lock();
}

/*
 * Passes the connection to libmicrohttpd once its first byte has arrived, or frees it if the client
 * has disconnected. Returns false if the client has not sent anything yet.
 */
static bool hand_over_if_first_byte_arrived(struct connection *c)
{
	unsigned char first;
	ssize_t n = recv(c->fd, &first, 1, MSG_PEEK | MSG_DONTWAIT);

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return false;
	if (n == 1) {
		pass_connection_to_mhd(c, first);
	} else {
		(void)close(c->fd);
		free_connection(c);
	}
	return true;
}

static int on_first_byte(sd_event_source *, int, uint32_t, void *userdata)
{
	(void)hand_over_if_first_byte_arrived(userdata);
	return 0;
}

static void register_connection(struct gateway *g, int fd, const struct sockaddr_storage *address,
				socklen_t size)
{
	struct connection *c = calloc(1, sizeof *c);

	if (!c) {
		(void)close(fd);
		return;
	}
	*c = (struct connection){.next = g->connections,
				 .gateway = g,
				 .fd = fd,
				 .deadline = ha_time_add(clock_boottime(), HEAD_US),
				 .address = *address,
				 .address_size = size};
	g->connections = c;
	g->n_connections++;
	gateway_arm_timer(g);
	if (hand_over_if_first_byte_arrived(c))
		return;
	if (sd_event_add_io(g->event, &c->first_byte, fd, EPOLLIN, on_first_byte, c) < 0) {
		(void)close(fd);
		free_connection(c);
	}
}

/*
 * Returns whether there is room for another connection. At the limit, waits up to CLOSE_WAIT_MS,
 * but only if some connections are already closing, because the wait blocks the event loop.
 */
static bool wait_for_free_slot(const struct gateway *g)
{
	unsigned int max = g->config->connections + CONNECTIONS_MORE;

	for (int ms = 0; g->n_connections >= max; ms++) {
		if (ms == CLOSE_WAIT_MS ||
		    count_connections(g, false) + count_connections(g, true) >= max)
			return false;
		gateway_unlock();
		(void)poll(NULL, 0, 1);
		gateway_lock();
	}
	return true;
}

static int on_accept(sd_event_source *source, int listen_fd, uint32_t, void *userdata)
{
	struct gateway *g = userdata;
	struct sockaddr_storage address = {0};
	socklen_t size = sizeof address;
	int fd = accept4(listen_fd, (struct sockaddr *)&address, &size,
			 SOCK_NONBLOCK | SOCK_CLOEXEC);

	if (fd < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOBUFS)) {
		gateway_arm_timer(g); /* The timer will resume accepting. */
		return sd_event_source_set_enabled(source, SD_EVENT_OFF);
	}
	if (fd < 0)
		return 0; /* The client has already disconnected. */
	evict_anonymous_if_full(g, &address);
	if (wait_for_free_slot(g)) {
		register_connection(g, fd, &address, size);
		return 0;
	}
	g->counters.refused++;
	(void)close(fd);
	return 0;
}

/* ---- Timeouts ---- */

void connection_set_idle_deadline(struct connection *c)
{
	uint64_t us = c->authenticated ? IDLE_US : HEAD_US;

	/*
	 * During shutdown, keep an idle connection open briefly, so that a request that is already
	 * on its way is still served (with "Connection: close").
	 */
	if (c->gateway->draining)
		us = DRAIN_IDLE_US;
	c->deadline = ha_time_add(clock_boottime(), us);
}

void listener_expire_connections(struct gateway *g, ha_time now)
{
	struct connection *next;

	for (struct connection *c = g->connections; c; c = next) {
		next = c->next;
		if (ha_time_reached(c->deadline, now))
			close_connection(c);
	}
	if (!g->draining)
		for (size_t i = 0; i < REST_PORTS; i++)
			if (g->accept[i])
				(void)sd_event_source_set_enabled(g->accept[i], SD_EVENT_ON);
}

/* ---- Startup and shutdown ---- */

int listener_start_accepting(struct gateway *g)
{
	int r = 0;

	for (size_t i = 0; r >= 0 && i < REST_PORTS; i++)
		if (g->listen_fd[i] >= 0)
			r = sd_event_add_io(g->event, &g->accept[i], g->listen_fd[i], EPOLLIN,
					    on_accept, g);
	return r;
}

void listener_start_draining(struct gateway *g)
{
	for (size_t i = 0; i < REST_PORTS; i++) {
		g->accept[i] = sd_event_source_disable_unref(g->accept[i]);
		if (g->listen_fd[i] >= 0)
			/* During a reload, the port stays open in the other processes. */
			(void)close(g->listen_fd[i]);
	}
	for (struct connection *c = g->connections; c; c = c->next)
		if (!c->busy)
			connection_set_idle_deadline(c);
}
