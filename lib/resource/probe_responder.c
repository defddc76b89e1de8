/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/resource/probe_responder.h"

#include "lib/util/clock.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>

/* The oldest connection makes room for a new one, so idle clients cannot lock a balancer out. */
#define CONNECTIONS_MAX 256
/* The intervals between readings of the lease: the longest, and while only grants extend it. */
#define IDLE_INTERVAL_US    (50 * USEC_PER_MSEC)
#define STALLED_INTERVAL_US (5 * USEC_PER_MSEC)

static const char reply[] = "HTTP/1.1 200 OK\r\n"
			    "Content-Length: 0\r\n"
			    "Cache-Control: no-store\r\n"
			    "Connection: close\r\n\r\n";

/* How much of the empty line that ends a request's header has arrived. */
enum progress { IN_LINE, AT_LINE_START, ANSWERED };

struct responder {
	const struct hb_lease *lease;
	int listener;
	bool listening;
	/* A ring of connections, and then the listener. An unused entry has the descriptor -1. */
	struct pollfd fds[CONNECTIONS_MAX + 1];
	enum progress progress[CONNECTIONS_MAX];
	unsigned int next;
};

int probe_responder_bind(uint16_t port)
{
	const struct sockaddr_in6 any6 = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
	const struct sockaddr_in any4 = {.sin_family = AF_INET, .sin_port = htons(port)};
	const int type = SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, on = 1, off = 0;
	_cleanup_close_ int fd = socket(AF_INET6, type, 0);
	const bool has_ipv6 = fd >= 0;

	if (!has_ipv6)
		fd = socket(AF_INET, type, 0);
	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) < 0 ||
	    (has_ipv6 && setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off) < 0) ||
	    (has_ipv6 ? bind(fd, (const struct sockaddr *)&any6, sizeof any6)
		      : bind(fd, (const struct sockaddr *)&any4, sizeof any4)) < 0)
		return -errno;
	return TAKE_FD(fd);
}

static void close_connection(struct responder *r, unsigned int i)
{
	cleanup_closep(&r->fds[i].fd);
	r->fds[i].fd = -1;
}

/* A TCP check needs only the kernel's handshake, so the socket must not listen without a lease. */
static int follow_lease(struct responder *r)
{
	const bool leased = hb_lease_is_valid(r->lease, clock_boottime());

	if (leased == r->listening)
		return 0;
	if ((leased ? listen(r->listener, SOMAXCONN) : shutdown(r->listener, SHUT_RD)) < 0)
		return -errno;
	r->listening = leased;
	r->fds[CONNECTIONS_MAX].fd = leased ? r->listener : -1;
	for (unsigned int i = 0; i < CONNECTIONS_MAX; i++)
		close_connection(r, i);
	return 0;
}

static void accept_connection(struct responder *r)
{
	int fd = accept4(r->listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

	if (fd < 0)
		return;
	close_connection(r, r->next);
	r->fds[r->next].fd = fd;
	r->progress[r->next] = IN_LINE;
	r->next = (r->next + 1) % CONNECTIONS_MAX;
}

static enum progress scan_request(enum progress progress, const char *data, size_t n)
{
	for (size_t i = 0; i < n && progress != ANSWERED; i++)
		if (data[i] == '\n')
			progress = progress == AT_LINE_START ? ANSWERED : AT_LINE_START;
		else if (data[i] != '\r')
			progress = IN_LINE;
	return progress;
}

/*
 * Returns false if the connection has ended. After the reply, the client closes it: closing with
 * unread data would send a reset, which can discard the reply.
 */
static bool serve_connection(struct responder *r, unsigned int i)
{
	const int fd = r->fds[i].fd;
	char data[4096];
	const ssize_t n = recv(fd, data, sizeof data, 0);

	if (n <= 0)
		return n < 0 && errno == EAGAIN;
	if (r->progress[i] == ANSWERED)
		return true;
	r->progress[i] = scan_request(r->progress[i], data, (size_t)n);
	return r->progress[i] != ANSWERED ||
	       (hb_lease_is_valid(r->lease, clock_boottime()) &&
		send(fd, reply, sizeof reply - 1, MSG_NOSIGNAL) >= 0 && shutdown(fd, SHUT_WR) >= 0);
}

/* A running daemon keeps moving the end of the lease. Beyond it, only the peers' grants count. */
static int get_poll_timeout_ms(const struct responder *r)
{
	const ha_time now = clock_boottime(), expiry = hb_lease_get_daemon_expiry(r->lease);
	ha_time next = ha_time_add(now, IDLE_INTERVAL_US);

	if (r->listening)
		next = ha_time_before(now, expiry) ? ha_time_min(next, expiry)
						   : ha_time_add(now, STALLED_INTERVAL_US);
	return ha_time_poll_timeout_ms(next, now);
}

int probe_responder_run(int listener, const struct hb_lease *lease, int ready_fd)
{
	struct responder r = {.lease = lease, .listener = listener};
	int error;

	for (unsigned int i = 0; i <= CONNECTIONS_MAX; i++)
		r.fds[i] = (struct pollfd){.fd = -1, .events = POLLIN};
	error = follow_lease(&r);
	(void)close(ready_fd);
	for (; error >= 0; error = follow_lease(&r)) {
		if (poll(r.fds, CONNECTIONS_MAX + 1, get_poll_timeout_ms(&r)) <= 0)
			continue;
		for (unsigned int i = 0; i < CONNECTIONS_MAX; i++)
			if (r.fds[i].revents && !serve_connection(&r, i))
				close_connection(&r, i);
		if (r.fds[CONNECTIONS_MAX].revents)
			accept_connection(&r);
	}
	return error;
}
