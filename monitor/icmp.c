/* SPDX-License-Identifier: GPL-3.0-or-later */
/* ping: one of some addresses answers ICMP echo. All monitors share a socket for each family. */
#include "monitor/worker.h"
#include "util/echo.h"

#include <errno.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/random.h>
#include <sys/socket.h>

#define PACKETS_MAX 64 /* read in one turn */

struct icmp_socket {
	struct echo_socket echo;
	sd_event_source *source;
	struct icmp *icmp;
};

struct icmp {
	struct worker *worker;
	struct icmp_socket v4, v6;
	uint16_t id;
	uint64_t counter; /* of checks, from somewhere */
};

/* A check: the lowest bits of the cookie are the monitor's index. */
struct ping {
	uint64_t cookie;
};

/* ---- answers ---- */

static void answered(struct icmp *icmp, const struct echo *echo)
{
	uint16_t index = (uint16_t)echo->cookie;
	struct monitor *m;
	const struct ping *ping;

	if (index >= icmp->worker->config->n_monitors)
		return;
	m = &icmp->worker->monitors[index];
	ping = m->check;
	if (m->config->type == MONITOR_PING && ping && ping->cookie == echo->cookie)
		worker_good(m);
}

static int on_packet(sd_event_source *, int, uint32_t, void *userdata)
{
	const struct icmp_socket *s = userdata;
	struct sockaddr_storage from;
	struct echo echo;

	for (int i = 0; i < PACKETS_MAX; i++) {
		int r = echo_answer(&s->echo, &from, &echo);

		if (r == -EAGAIN)
			return 0;
		if (r > 0 && (!s->echo.raw || echo.id == s->icmp->id))
			answered(s->icmp, &echo);
	}
	return 0;
}

/* ---- sockets ---- */

static int open_socket(struct icmp_socket *s)
{
	bool v6 = s->echo.v6;
	int r;

	if (s->echo.fd >= 0)
		return 0;
	r = echo_open(v6, &s->echo);
	if (r < 0)
		return r;
	r = sd_event_add_io(s->icmp->worker->event, &s->source, s->echo.fd, EPOLLIN, on_packet, s);
	if (r >= 0)
		return 0;
	(void)close(s->echo.fd);
	s->echo.fd = -1;
	return r;
}

static struct icmp *get_icmp(struct worker *w)
{
	struct icmp *icmp;

	if (w->icmp)
		return w->icmp;
	icmp = calloc(1, sizeof *icmp);
	if (!icmp)
		return NULL;
	icmp->worker = w;
	icmp->v4 = (struct icmp_socket){.echo.fd = -1, .icmp = icmp};
	icmp->v6 = (struct icmp_socket){.echo = {.fd = -1, .v6 = true}, .icmp = icmp};
	/* Other programs ping too: theirs have other numbers. */
	if (getrandom(&icmp->counter, sizeof icmp->counter, GRND_NONBLOCK) < 0)
		icmp->counter = (uint64_t)getpid() << 32;
	icmp->id = (uint16_t)(icmp->counter >> 48);
	w->icmp = icmp;
	return icmp;
}

/* ---- the check ---- */

static int ping_address(struct icmp *icmp, const char *address, const struct echo *echo)
{
	struct sockaddr_storage to;
	struct icmp_socket *s;
	socklen_t size;
	int r = worker_address(address, NULL, &to, &size);

	if (r < 0)
		return r;
	s = to.ss_family == AF_INET6 ? &icmp->v6 : &icmp->v4;
	r = open_socket(s);
	return r < 0 ? r : echo_ask(&s->echo, &to, echo);
}

static void wait_for(struct monitor *m, size_t n)
{
	const char *first = m->config->addresses[0];

	if (n == 1)
		worker_waits(m, "%.60s: no answer", first);
	else
		worker_waits(m, "%.50s and %zu more: no answer", first, n - 1);
}

static void icmp_begin(struct monitor *m)
{
	struct icmp *icmp = get_icmp(m->worker);
	struct ping *ping = calloc(1, sizeof *ping);
	size_t n = 0, sent = 0;
	struct echo echo;
	int r = 0;

	m->check = ping;
	if (!icmp || !ping) {
		worker_failed(m, "no memory");
		return;
	}
	icmp->counter++;
	ping->cookie = icmp->counter << 16 | m->index;
	echo = (struct echo){
		.id = icmp->id, .sequence = (uint16_t)icmp->counter, .cookie = ping->cookie};
	for (; m->config->addresses[n]; n++) {
		int k = ping_address(icmp, m->config->addresses[n], &echo);

		sent += k >= 0;
		r = k < 0 && r == 0 ? k : r;
	}
	if (sent == 0)
		worker_failed(m, "%.60s: %s", n ? m->config->addresses[0] : "no address",
			      r == -EINVAL ? "not a numeric address" : error_words(-r));
	else
		wait_for(m, n);
}

static void icmp_end(struct monitor *m)
{
	free(m->check);
	m->check = NULL;
}

/* An address fails by not answering: that is no time-out. */
const struct monitor_driver monitor_driver_ping = {
	.begin = icmp_begin, .end = icmp_end, .silence_is_failure = true};
