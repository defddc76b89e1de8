/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The ping monitor succeeds if one of its addresses replies to an ICMP echo request. All monitors
 * share one socket for each address family.
 */
#include "agent/helpers/monitor/worker.h"
#include "lib/util/echo.h"

#include <errno.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/random.h>
#include <sys/socket.h>

#define PACKETS_MAX 64 /* maximum number of replies read in one iteration of the event loop */

static struct icmp_socket {
	struct echo_socket echo;
	sd_event_source *source; /* NULL: the socket is not open */
	struct worker *worker;
} v4, v6;

/*
 * The most recent echo request. The upper bits of the cookie are a check counter that starts at a
 * random value, and the lowest 16 bits are the monitor's index. Each monitor stores the cookie of
 * its current check in `priv`.
 */
static struct echo last_request;

static int on_icmp_readable(sd_event_source *, int, uint32_t, void *userdata)
{
	const struct icmp_socket *s = userdata;
	struct sockaddr_storage from;
	struct echo echo;
	int r;

	for (int i = 0;
	     i < PACKETS_MAX && (r = echo_receive_reply(&s->echo, &from, &echo)) != -EAGAIN; i++) {
		struct monitor *m;

		if (r <= 0 || (s->echo.raw && echo.id != last_request.id) ||
		    (uint16_t)echo.cookie >= s->worker->config->n_monitors)
			continue;
		m = &s->worker->monitors[(uint16_t)echo.cookie];
		if (m->config->type == MONITOR_PING && *(const uint64_t *)m->priv == echo.cookie)
			check_succeed(m);
	}
	return 0;
}

static int open_icmp_socket(struct icmp_socket *s, struct worker *w)
{
	int r = echo_open_socket(s == &v6, &s->echo);

	s->worker = w;
	if (r >= 0)
		r = sd_event_add_io(w->event, &s->source, s->echo.fd, EPOLLIN, on_icmp_readable, s);
	if (r < 0)
		cleanup_closep(&s->echo.fd);
	return r;
}

static int send_echo_request(struct worker *w, const char *address)
{
	struct sockaddr_storage to;
	struct icmp_socket *s;
	int r = check_parse_address(address, NULL, &to);

	if (r < 0)
		return r;
	s = to.ss_family == AF_INET6 ? &v6 : &v4;
	r = s->source ? 0 : open_icmp_socket(s, w);
	return r < 0 ? r : echo_send_request(&s->echo, &to, &last_request);
}

static void begin_ping_check(struct monitor *m)
{
	const char *first = m->config->addresses[0];
	size_t n = 0, sent = 0;
	int r = 0;

	/* Start at a random value, to tell our replies from replies meant for other programs. */
	if (!last_request.cookie &&
	    getrandom(&last_request, sizeof last_request, GRND_NONBLOCK) < 0)
		last_request.cookie = (uint64_t)getpid() << 32;
	last_request.confirm = false;
	last_request.sequence++;
	last_request.cookie = ((last_request.cookie >> 16) + 1) << 16 | m->index;
	*(uint64_t *)m->priv = last_request.cookie;
	for (; m->config->addresses[n]; n++) {
		int k = send_echo_request(m->worker, m->config->addresses[n]);

		sent += k >= 0;
		r = k < 0 && r == 0 ? k : r;
	}
	if (sent == 0)
		check_fail(m, "%.60s: %s", n ? first : "no address",
			   r == -EINVAL ? "not a numeric address" : lowercase_strerror(-r));
	else if (n == 1)
		check_set_timeout_text(m, "%.60s: no answer", first);
	else
		check_set_timeout_text(m, "%.50s and %zu more: no answer", first, n - 1);
}

/*
 * The driver of the ping monitor. A missing reply is the normal way for a ping to fail, so it
 * counts as a failure and not as a timeout.
 */
const struct monitor_driver monitor_driver_ping = {
	.priv_size = sizeof(uint64_t), .begin = begin_ping_check, .timeout_is_failure = true};
