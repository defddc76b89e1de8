/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Connections: let in, told apart by their first byte, given to the library, cut off when slow. */
#include "rest/gateway.h"
#include "util/clock.h"
#include "util/hash.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#define TLS_HANDSHAKE 0x16 /* RFC 8446, 5.1: the type of a connection's first record */
#define DRAIN_IDLE_US USEC_PER_SEC
#define LEAVE_MS      1000

/* ---- the list ---- */

static void forget(struct connection *c)
{
	struct connection **at = &c->gateway->connections;

	while (*at != c)
		at = &(*at)->next;
	*at = c->next;
	c->gateway->n_connections--;
	sd_event_source_disable_unref(c->first_byte);
	free(c);
}

static void cut(struct connection *c)
{
	if (!c->given) {
		(void)close(c->fd);
		forget(c);
	} else if (c->started) {
		c->leaving = true;
		(void)shutdown(c->fd, SHUT_RDWR); /* the library finds it closed */
		c->deadline = HA_TIME_NEVER;
	} else if (!c->leaving) {
		c->leaving = true; /* as soon as the library begins with it */
		c->deadline = ha_time_add(clock_boot(), HEAD_US);
	} else { /* it could not, and the descriptor is not ours any more */
		forget(c);
	}
}

/* ---- the library's word on them ---- */

static struct connection *find_given(struct gateway *g, int fd)
{
	struct connection *c = g->connections;

	while (c && (!c->given || c->started || c->fd != fd))
		c = c->next;
	return c;
}

void door_connection(void *cls, struct MHD_Connection *http, void **context,
		     enum MHD_ConnectionNotificationCode code)
{
	const union MHD_ConnectionInfo *info =
		MHD_get_connection_info(http, MHD_CONNECTION_INFO_CONNECTION_FD);

	gateway_enter();
	if (code == MHD_CONNECTION_NOTIFY_STARTED) {
		struct connection *c = info ? find_given(cls, info->connect_fd) : NULL;

		if (c)
			c->started = true;
		if (c && c->leaving)
			cut(c);
		*context = c;
	} else if (*context) {
		forget(*context);
	}
	gateway_leave();
}

/* ---- room for all ---- */

/* Strangers have not logged in on their connection. */
static unsigned int count(const struct gateway *g, bool known)
{
	unsigned int n = 0;

	for (const struct connection *c = g->connections; c; c = c->next)
		n += !c->leaving && c->known == known;
	return n;
}

/* Connections of strangers by source. Two sources may share a count: then the one with less may
 * have to give way, too. */
#define CROWDS 1024
struct crowds {
	uint16_t n[CROWDS];
};

static uint16_t *crowd_of(struct crowds *crowds, const struct sockaddr_storage *address)
{
	struct source source = source_of(address);

	return &crowds->n[hash64(HASH64_INIT, source.byte, sizeof source.byte) % CROWDS];
}

/* The stranger who gives way to a newcomer: of the source that has most of them the oldest; one who
 * waits for the answer to his login only if nobody idles, and not to his own source. */
static struct connection *find_stranger(const struct gateway *g,
					const struct sockaddr_storage *newcomer)
{
	struct source from = source_of(newcomer);
	struct connection *last = NULL;
	struct crowds crowds = {0};
	unsigned int most = 0;

	for (const struct connection *c = g->connections; c; c = c->next)
		if (!c->known && !c->leaving)
			++*crowd_of(&crowds, &c->address);
	for (struct connection *c = g->connections; c; c = c->next) { /* the newest first */
		struct source source = source_of(&c->address);
		unsigned int weight = *crowd_of(&crowds, &c->address) + (c->busy ? 0U : UINT16_MAX);

		if (c->known || c->leaving || (c->busy && source_equal(&source, &from)) ||
		    weight < most)
			continue;
		most = weight;
		last = c;
	}
	return last;
}

/* Who has not logged in keeps out nobody: if strangers have all places that those who have logged
 * in leave them, one gives his up. */
static void make_room(struct gateway *g, const struct sockaddr_storage *newcomer)
{
	struct connection *c;

	if (count(g, false) + count(g, true) < g->config->connections + CONNECTIONS_SPARE)
		return;
	c = find_stranger(g, newcomer);
	if (!c)
		return;
	g->counters.refused++;
	identify_give_up(g->identify, c);
	cut(c);
}

/* Who holds more than half of the places: if somebody does, he is left when of any two who differ
 * both are struck out. */
static bool find_majority(const struct gateway *g, struct source *ret)
{
	unsigned int left = 0, n = 0;

	for (const struct connection *c = g->connections; c; c = c->next) {
		struct source source = source_of(&c->address);

		if (!c->known || c->leaving)
			continue;
		if (left == 0)
			*ret = source;
		if (source_equal(&source, ret))
			left++;
		else
			left--;
	}
	for (const struct connection *c = g->connections; c; c = c->next) {
		struct source source = source_of(&c->address);

		n += c->known && !c->leaving && source_equal(&source, ret);
	}
	return 2 * n > g->config->connections;
}

/* An idle connection of the source that has more than half of the places; NULL: none. */
static struct connection *find_idle(const struct gateway *g, const struct connection *newcomer)
{
	struct source from = source_of(&newcomer->address), most;
	struct connection *last = NULL;

	if (!find_majority(g, &most) || source_equal(&from, &most))
		return NULL;
	for (struct connection *c = g->connections; c; c = c->next) {
		struct source source = source_of(&c->address);

		if (c->known && !c->leaving && !c->busy && source_equal(&source, &most) &&
		    ha_time_before(c->deadline, last ? last->deadline : HA_TIME_NEVER))
			last = c;
	}
	return last;
}

bool connection_logged_in(struct connection *c)
{
	struct gateway *g = c->gateway;
	struct connection *idle;

	if (c->known)
		return true;
	if (count(g, true) >= g->config->connections) {
		idle = find_idle(g, c);
		if (!idle) {
			g->counters.refused++;
			return false;
		}
		cut(idle);
	}
	c->known = true;
	return true;
}

/* ---- from the first byte on ---- */

static void give(struct connection *c, unsigned char first)
{
	struct gateway *g = c->gateway;

	c->scheme = first == TLS_HANDSHAKE ? SCHEME_HTTPS : SCHEME_HTTP;
	c->first_byte = sd_event_source_disable_unref(c->first_byte);
	c->given = true;
	gateway_leave();
	/* It closes the descriptor in any case; one that it cannot serve ends at its deadline. */
	(void)MHD_add_connection(g->http[c->scheme], c->fd, (struct sockaddr *)&c->address,
				 c->address_size);
	gateway_enter();
}

/* True: it is dealt with; false: nothing was said yet. */
static bool look(struct connection *c)
{
	unsigned char first;
	ssize_t n = recv(c->fd, &first, 1, MSG_PEEK | MSG_DONTWAIT);

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return false;
	if (n == 1) {
		give(c, first);
	} else {
		(void)close(c->fd);
		forget(c);
	}
	return true;
}

static int on_first_byte(sd_event_source *, int, uint32_t, void *userdata)
{
	(void)look(userdata);
	return 0;
}

static void let_in(struct gateway *g, int fd, const struct sockaddr_storage *address,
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
				 .deadline = ha_time_add(clock_boot(), HEAD_US),
				 .address = *address,
				 .address_size = size};
	g->connections = c;
	g->n_connections++;
	gateway_awake(g);
	if (look(c))
		return;
	if (sd_event_add_io(g->event, &c->first_byte, fd, EPOLLIN, on_first_byte, c) < 0) {
		(void)close(fd);
		forget(c);
	}
}

/* Who was told to leave may take a moment to do so. Others are not waited for: nobody hears what
 * they wait for meanwhile. */
static bool has_place(const struct gateway *g)
{
	unsigned int max = g->config->connections + CONNECTIONS_MORE;

	for (int ms = 0; g->n_connections >= max; ms++) {
		if (ms == LEAVE_MS || count(g, false) + count(g, true) >= max)
			return false;
		gateway_leave();
		(void)poll(NULL, 0, 1);
		gateway_enter();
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
		gateway_awake(g); /* its tick begins to accept again */
		return sd_event_source_set_enabled(source, SD_EVENT_OFF);
	}
	if (fd < 0)
		return 0; /* that one has gone already */
	make_room(g, &address);
	if (has_place(g)) {
		let_in(g, fd, &address, size);
		return 0;
	}
	g->counters.refused++;
	(void)close(fd);
	return 0;
}

/* ---- too slow ---- */

void connection_idle(struct connection *c)
{
	uint64_t us = c->known ? IDLE_US : HEAD_US;

	/* Who sends a request just now is still served, and told that it was the last one. */
	if (c->gateway->draining)
		us = DRAIN_IDLE_US;
	c->deadline = ha_time_add(clock_boot(), us);
}

void door_tick(struct gateway *g, ha_time now)
{
	struct connection *next;

	for (struct connection *c = g->connections; c; c = next) {
		next = c->next;
		if (ha_time_reached(c->deadline, now))
			cut(c);
	}
	if (!g->draining)
		for (size_t i = 0; i < REST_PORTS; i++)
			if (g->accept[i])
				(void)sd_event_source_set_enabled(g->accept[i], SD_EVENT_ON);
}

/* ---- beginning and end ---- */

int door_open(struct gateway *g)
{
	int r = 0;

	for (size_t i = 0; r >= 0 && i < REST_PORTS; i++)
		if (g->listen_fd[i] >= 0)
			r = sd_event_add_io(g->event, &g->accept[i], g->listen_fd[i], EPOLLIN,
					    on_accept, g);
	return r;
}

void door_close(struct gateway *g)
{
	for (size_t i = 0; i < REST_PORTS; i++) {
		g->accept[i] = sd_event_source_disable_unref(g->accept[i]);
		if (g->listen_fd[i] >= 0)
			(void)close(g->listen_fd[i]); /* the last one to do so ends the service */
	}
	for (struct connection *c = g->connections; c; c = c->next)
		if (!c->busy)
			connection_idle(c);
}
