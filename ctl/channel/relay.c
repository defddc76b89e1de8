/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * One connection that is carried, by a process of its own. Each direction has a bounded queue, and
 * nothing is read while it is full: so the slower side sets the pace.
 *
 * The end of one side ends the relay, once what it had sent is passed on: a client that wants
 * replies keeps its connection open.
 */
#include "ctl/channel/internal.h"

#include "util/address.h"
#include "util/clock.h"

#include <assert.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <string.h>

/* ---- queues ---- */

char *queue_room(struct queue *q, size_t *ret_room)
{
	if (q->end == CHANNEL_QUEUE_BYTES && q->at > 0) {
		memmove(q->data, q->data + q->at, queue_count(q));
		q->end -= q->at;
		q->at = 0;
	}
	*ret_room = CHANNEL_QUEUE_BYTES - q->end;
	return q->data + q->end;
}

void queue_added(struct queue *q, size_t n)
{
	assert(n <= CHANNEL_QUEUE_BYTES - q->end);
	q->end += n;
}

void queue_put(struct queue *q, const char *text, size_t n)
{
	size_t room;
	char *to = queue_room(q, &room);

	assert(n <= room);
	memcpy(to, text, n);
	queue_added(q, n);
}

void queue_drop(struct queue *q, size_t n)
{
	assert(n <= queue_count(q));
	q->at += n;
	if (q->at == q->end)
		q->at = q->end = 0;
}

/* ---- sockets ---- */

/*
 * Segments that fit through any network of IPv6, and so through a switch that does not know the
 * jumbo frames of the nodes, and a tunnel that does not say what it drops: there the connection
 * would be made, and nothing longer than a line ever arrive.
 */
#define SEGMENT 1220

void tcp_keep_small(int fd)
{
	const int segment = SEGMENT;

	(void)!setsockopt(fd, IPPROTO_TCP, TCP_MAXSEG, &segment, sizeof segment);
}

/* A node that was cut off sends nothing, not even an end: its connections must go by themselves. */
int tcp_keep_alive(int fd)
{
	const int on = 1, idle_s = 10, interval_s = 5, count = 3;
	const unsigned int unacknowledged_ms = 20000;

	if (setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on) < 0 ||
	    setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, sizeof idle_s) < 0 ||
	    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval_s, sizeof interval_s) < 0 ||
	    setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &count, sizeof count) < 0 ||
	    setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &unacknowledged_ms,
		       sizeof unacknowledged_ms) < 0 ||
	    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) < 0)
		return -errno;
	return 0;
}

void channel_address_text(const struct sockaddr_storage *address, char ret[CHANNEL_ADDRESS_SIZE])
{
	char text[INET6_ADDRSTRLEN];

	(void)snprintf(ret, CHANNEL_ADDRESS_SIZE,
		       address->ss_family == AF_INET6 ? "[%s]:%u" : "%s:%u",
		       address_text(address, text),
		       ntohs(((const struct sockaddr_in *)address)->sin_port));
}

int end_connect(const void *from, const void *to, socklen_t size)
{
	int family = ((const struct sockaddr *)to)->sa_family;
	_cleanup_close_ int fd = socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	if (fd < 0)
		return -errno;
	if (family != AF_UNIX)
		tcp_keep_small(fd);
	if (from && bind(fd, (const struct sockaddr *)from, size) < 0)
		return -errno;
	if (connect(fd, (const struct sockaddr *)to, size) < 0 && errno != EINPROGRESS)
		return errno == EAGAIN ? -EBUSY : -errno; /* a Unix socket whose queue is full */
	return TAKE_FD(fd);
}

/* ---- ends, which never wait ---- */

/* Why a TLS stream broke, as an errno that says about the same. */
static int from_gnutls(int code)
{
	switch (code) {
	case GNUTLS_E_AGAIN:
	case GNUTLS_E_INTERRUPTED:
	case GNUTLS_E_WARNING_ALERT_RECEIVED:
		return -EAGAIN;
	case GNUTLS_E_PREMATURE_TERMINATION:
	case GNUTLS_E_PULL_ERROR:
	case GNUTLS_E_PUSH_ERROR:
		return -ECONNRESET;
	case GNUTLS_E_MEMORY_ERROR:
		return -ENOMEM;
	default:
		return -EPROTO;
	}
}

ssize_t end_read(struct end *end, char *buf, size_t n)
{
	ssize_t r;

	if (end->tls) {
		r = gnutls_record_recv(end->tls, buf, n);
		return r < 0 ? from_gnutls((int)r) : r;
	}
	r = recv(end->fd, buf, n, MSG_DONTWAIT);
	if (r < 0)
		return errno == EINTR ? -EAGAIN : -errno;
	return r;
}

static ssize_t end_write(struct end *end, const char *buf, size_t n)
{
	ssize_t r;

	if (!end->tls) {
		r = send(end->fd, buf, n, MSG_DONTWAIT | MSG_NOSIGNAL);
		return r >= 0 ? r : errno == EINTR ? -EAGAIN : -errno;
	}
	/* gnutls keeps what it could not send: it is asked again for that, not given new bytes. */
	r = end->unsent ? gnutls_record_send(end->tls, NULL, 0)
			: gnutls_record_send(end->tls, buf, n);
	if (r >= 0 || r == GNUTLS_E_AGAIN || r == GNUTLS_E_INTERRUPTED)
		end->unsent = r < 0;
	return r < 0 ? from_gnutls((int)r) : r;
}

int end_fill(struct end *end)
{
	size_t room;
	char *to = queue_room(&end->in, &room);
	ssize_t n = end->eof || room == 0 ? -EAGAIN : end_read(end, to, room);

	if (n < 0)
		return n == -EAGAIN ? 0 : (int)n;
	end->eof = n == 0;
	queue_added(&end->in, (size_t)n);
	return 1;
}

int end_flush(struct end *end, struct queue *queue)
{
	size_t count = queue_count(queue);
	ssize_t n = count ? end_write(end, queue->data + queue->at, count) : 0;

	if (n < 0)
		return n == -EAGAIN ? 0 : (int)n;
	queue_drop(queue, (size_t)n);
	return n > 0;
}

void end_close(struct end *end)
{
	if (end->tls) {
		if (!end->unsent)
			(void)gnutls_bye(end->tls, GNUTLS_SHUT_WR); /* best effort: never waits */
		gnutls_deinit(end->tls);
	}
	cleanup_closep(&end->fd);
	memset(end, 0, offsetof(struct end, in.data));
	end->fd = -1;
}

/* ---- what is said first, one thing after the other ---- */

void relay_limit(struct relay *relay, uint64_t us)
{
	relay->until = ha_time_add(clock_boot(), us);
}

static int left_ms(const struct relay *relay)
{
	return (int)((ha_time_since(relay->until, clock_boot()) + USEC_PER_MSEC - 1) /
		     USEC_PER_MSEC);
}

int relay_wait(const struct relay *relay, const struct end *end, short events)
{
	struct pollfd p = {.fd = end->fd, .events = events};
	int n = poll(&p, 1, left_ms(relay));

	if (n == 0)
		return -ETIMEDOUT;
	return n < 0 && errno != EINTR ? -errno : 0;
}

int relay_connect(struct relay *relay, const struct sockaddr_storage *from,
		  const struct sockaddr_storage *to)
{
	socklen_t n = sizeof(int);
	int error = 0, r;

	relay_limit(relay, CHANNEL_CONNECT_US);
	r = relay->far.fd = end_connect(from, to, address_size(to));
	if (r >= 0)
		r = relay_wait(relay, &relay->far, POLLOUT);
	if (r >= 0 && getsockopt(relay->far.fd, SOL_SOCKET, SO_ERROR, &error, &n) < 0)
		error = errno;
	if (r >= 0)
		r = error ? -error : tcp_keep_alive(relay->far.fd);
	if (r < 0)
		(void)snprintf(relay->why, sizeof relay->why, "%s",
			       r == -ETIMEDOUT ? "no answer" : strerror(-r));
	return r;
}

void relay_give_up(struct relay *relay, const char *what)
{
	size_t n = strlen(relay->tried);

	(void)snprintf(relay->tried + n, sizeof relay->tried - n, "%s%s: %s", n ? "; " : "", what,
		       relay->why);
	end_close(&relay->far);
}

int relay_send(struct relay *relay, struct end *end, const char *data, size_t n)
{
	for (size_t done = 0; done < n;) {
		ssize_t sent = end_write(end, data + done, n - done);

		if (sent == -EAGAIN)
			sent = relay_wait(relay, end, POLLOUT);
		if (sent < 0)
			return (int)sent;
		done += (size_t)sent;
	}
	return 0;
}

ssize_t relay_line(struct relay *relay, struct end *end, char mark, char **ret)
{
	size_t max = mark == '\n' ? CHANNEL_LINE_MAX : CHANNEL_QUEUE_BYTES;
	int r = 1;

	while (r >= 0) {
		char *start = end->in.data + end->in.at;
		char *found = memchr(start, mark, queue_count(&end->in));
		size_t n = found ? (size_t)(found - start) : queue_count(&end->in);

		if (n >= max)
			return -EMSGSIZE;
		if (found) {
			*found = '\0';
			*ret = start;
			queue_drop(&end->in, n + 1);
			return (ssize_t)n;
		}
		if (end->eof)
			return -ECONNRESET;
		if (r == 0)
			r = relay_wait(relay, end, POLLIN);
		if (r >= 0)
			r = end_fill(end);
	}
	return r;
}

ssize_t relay_ask(struct relay *relay, const char *line, char **ret)
{
	int r;

	relay_limit(relay, CHANNEL_LINE_US + CHANNEL_LINE_US);
	r = relay_send(relay, &relay->far, line, strlen(line));
	return r < 0 ? r : relay_line(relay, &relay->far, '\n', ret);
}

int relay_write(struct relay *relay, struct end *end, json_t *message)
{
	_cleanup_free_ char *text = message ? json_dumps(message, JSON_COMPACT) : NULL;

	json_decref(message);
	if (!text || strlen(text) >= CHANNEL_QUEUE_BYTES)
		return text ? -EMSGSIZE : -ENOMEM;
	return relay_send(relay, end, text, strlen(text) + 1);
}

int relay_read(struct relay *relay, struct end *end, json_t **ret)
{
	char *text = NULL;
	ssize_t n = relay_line(relay, end, '\0', &text);

	if (n < 0)
		return (int)n;
	*ret = json_loads(text, 0, NULL);
	return 0;
}

static struct end *asker(struct relay *relay)
{
	return relay->place->kind == RELAY_DIAL ? &relay->near : &relay->far;
}

void relay_refuse(struct relay *relay, const char *word, const char *format, ...)
{
	char sentence[CHANNEL_LINE_MAX], line[CHANNEL_LINE_MAX];
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(sentence, sizeof sentence, format, ap);
	va_end(ap);
	relay->place->state = PLACE_ENDS;
	relay_limit(relay, CHANNEL_LINE_US);
	(void)relay_send(relay, asker(relay), line, line_write_error(word, sentence, line));
}

/* ---- carrying ---- */

/* Moves bytes one way. What an end does not take any more is dropped, but what it said before is
 * still read. 1: some, 0: none now, -errno: broken. */
static int move(struct end *from, struct end *to)
{
	int in = to->eof || to->deaf ? 0 : end_fill(from), out;

	if (in < 0)
		return in;
	out = end_flush(to, &from->in);
	if (out < 0 && to->tls)
		return out;
	if (out < 0) {
		to->deaf = true;
		queue_drop(&from->in, queue_count(&from->in));
	}
	return in || out;
}

/* Polls `end` only for what is needed: what is ready and not used would wake us for ever. */
static struct pollfd wanted(const struct end *end, const struct end *other)
{
	bool reads = !end->eof && !other->eof && !other->deaf;
	struct pollfd p = {.fd = end->fd};

	if (queue_count(&other->in) > 0)
		p.events |= POLLOUT;
	if (reads && queue_count(&end->in) < CHANNEL_QUEUE_BYTES)
		p.events |= POLLIN;
	if (!p.events)
		p.fd = -1; /* one that hung up is always ready */
	return p;
}

void relay_carry(struct relay *relay)
{
	struct end *near = &relay->near, *far = &relay->far;

	relay_limit(relay, CHANNEL_STALL_US);
	if (relay_send(relay, asker(relay), "ok\n", 3) < 0)
		return;
	relay_limit(relay, CHANNEL_IDLE_US);
	for (;;) {
		int a = move(near, far), b = a < 0 ? a : move(far, near);
		struct pollfd p[] = {wanted(near, far), wanted(far, near)};
		size_t there = queue_count(&near->in), back = queue_count(&far->in);

		if (a < 0 || b < 0 || (near->eof && !there) || (far->eof && !back) ||
		    (near->deaf && far->deaf))
			return;
		if (a || b)
			relay_limit(relay, there || back ? CHANNEL_STALL_US : CHANNEL_IDLE_US);
		else if (poll(p, 2, left_ms(relay)) <= 0 && errno != EINTR)
			return;
	}
}
