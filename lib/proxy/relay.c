/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Forwards one connection, in a process of its own. Each direction has a bounded queue, and nothing
 * is read while the queue is full, so the slower side sets the pace.
 *
 * When one side closes, the relay exits after forwarding that side's remaining data. A client that
 * expects replies must therefore keep its connection open.
 */
#include "lib/proxy/proxy.h"

#include "lib/util/address.h"
#include "lib/util/clock.h"

#include <assert.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <string.h>

/* ---- queues ---- */

char *relay_queue_reserve(struct relay_queue *q, size_t *ret_space)
{
	if (q->end == PROXY_QUEUE_BYTES && q->start > 0) {
		memmove(q->data, q->data + q->start, relay_queue_length(q));
		q->end -= q->start;
		q->start = 0;
	}
	*ret_space = PROXY_QUEUE_BYTES - q->end;
	return q->data + q->end;
}

void relay_queue_commit(struct relay_queue *q, size_t n)
{
	assert(n <= PROXY_QUEUE_BYTES - q->end);
	q->end += n;
}

void relay_queue_append(struct relay_queue *q, const char *text, size_t n)
{
	size_t space;
	char *to = relay_queue_reserve(q, &space);

	assert(n <= space);
	memcpy(to, text, n);
	relay_queue_commit(q, n);
}

void relay_queue_consume(struct relay_queue *q, size_t n)
{
	assert(n <= relay_queue_length(q));
	q->start += n;
	if (q->start == q->end)
		q->start = q->end = 0;
}

/* ---- sockets ---- */

/*
 * Maximum TCP segment size in bytes, chosen to fit the minimum IPv6 MTU. Small segments avoid MTU
 * black holes, such as a switch without jumbo frame support or a tunnel that silently drops large
 * packets. On such a path, a connection could be established, but long messages would never arrive.
 */
#define SEGMENT 1220

void tcp_limit_segment_size(int fd)
{
	const int segment = SEGMENT;

	(void)!setsockopt(fd, IPPROTO_TCP, TCP_MAXSEG, &segment, sizeof segment);
}

/*
 * Enables TCP keepalives. Without them, a connection to a node behind a network partition would
 * stay open forever.
 */
int tcp_enable_keepalive(int fd)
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

void proxy_format_address(const struct sockaddr_storage *address, char ret[PROXY_ADDRESS_SIZE])
{
	char text[INET6_ADDRSTRLEN];

	(void)snprintf(ret, PROXY_ADDRESS_SIZE,
		       address->ss_family == AF_INET6 ? "[%s]:%u" : "%s:%u",
		       address_format(address, text),
		       ntohs(((const struct sockaddr_in *)address)->sin_port));
}

int endpoint_start_connect(const void *from, const void *to, socklen_t size)
{
	int family = ((const struct sockaddr *)to)->sa_family;
	_cleanup_close_ int fd = socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	if (fd < 0)
		return -errno;
	if (family != AF_UNIX)
		tcp_limit_segment_size(fd);
	if (from && bind(fd, (const struct sockaddr *)from, size) < 0)
		return -errno;
	if (connect(fd, (const struct sockaddr *)to, size) < 0 && errno != EINPROGRESS)
		/* EAGAIN means that a Unix socket's accept queue is full */
		return errno == EAGAIN ? -EBUSY : -errno;
	return TAKE_FD(fd);
}

/* ---- Non-blocking endpoints ---- */

static int gnutls_error_to_errno(int code)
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

ssize_t endpoint_read(struct endpoint *end, char *buf, size_t n)
{
	ssize_t r;

	if (end->tls) {
		r = gnutls_record_recv(end->tls, buf, n);
		return r < 0 ? gnutls_error_to_errno((int)r) : r;
	}
	r = recv(end->fd, buf, n, MSG_DONTWAIT);
	if (r < 0)
		return errno == EINTR ? -EAGAIN : -errno;
	return r;
}

static ssize_t endpoint_write(struct endpoint *end, const char *buf, size_t n)
{
	ssize_t r;

	if (!end->tls) {
		r = send(end->fd, buf, n, MSG_DONTWAIT | MSG_NOSIGNAL);
		return r >= 0 ? r : errno == EINTR ? -EAGAIN : -errno;
	}
	/* gnutls buffers the data that it could not send, so retry without passing new bytes. */
	r = end->unsent ? gnutls_record_send(end->tls, NULL, 0)
			: gnutls_record_send(end->tls, buf, n);
	if (r >= 0 || r == GNUTLS_E_AGAIN || r == GNUTLS_E_INTERRUPTED)
		end->unsent = r < 0;
	return r < 0 ? gnutls_error_to_errno((int)r) : r;
}

int endpoint_fill_queue(struct endpoint *end)
{
	size_t space;
	char *to = relay_queue_reserve(&end->in, &space);
	ssize_t n = end->eof || space == 0 ? -EAGAIN : endpoint_read(end, to, space);

	if (n < 0)
		return n == -EAGAIN ? 0 : (int)n;
	end->eof = n == 0;
	relay_queue_commit(&end->in, (size_t)n);
	return 1;
}

int endpoint_flush_queue(struct endpoint *end, struct relay_queue *queue)
{
	size_t count = relay_queue_length(queue);
	ssize_t n = count ? endpoint_write(end, queue->data + queue->start, count) : 0;

	if (n < 0)
		return n == -EAGAIN ? 0 : (int)n;
	relay_queue_consume(queue, (size_t)n);
	return n > 0;
}

void endpoint_close(struct endpoint *end)
{
	if (end->tls) {
		if (!end->unsent)
			(void)gnutls_bye(end->tls, GNUTLS_SHUT_WR); /* best effort: never waits */
		gnutls_deinit(end->tls);
	}
	cleanup_closep(&end->fd);
	memset(end, 0, offsetof(struct endpoint, in.data));
	end->fd = -1;
}

/* ---- Blocking exchange before forwarding starts ---- */

void relay_set_timeout(struct relay *relay, uint64_t us)
{
	relay->deadline = ha_time_add(clock_boottime(), us);
}

static int ms_until_deadline(const struct relay *relay)
{
	return (int)((ha_time_since(relay->deadline, clock_boottime()) + USEC_PER_MSEC - 1) /
		     USEC_PER_MSEC);
}

int relay_wait_ready(const struct relay *relay, const struct endpoint *end, short events)
{
	struct pollfd p = {.fd = end->fd, .events = events};
	int n = poll(&p, 1, ms_until_deadline(relay));

	if (n == 0)
		return -ETIMEDOUT;
	return n < 0 && errno != EINTR ? -errno : 0;
}

int relay_connect_tcp(struct relay *relay, const struct sockaddr_storage *from,
		      const struct sockaddr_storage *to)
{
	socklen_t n = sizeof(int);
	int error = 0, r;

	relay_set_timeout(relay, PROXY_CONNECT_US);
	r = relay->remote.fd = endpoint_start_connect(from, to, address_size(to));
	if (r >= 0)
		r = relay_wait_ready(relay, &relay->remote, POLLOUT);
	if (r >= 0 && getsockopt(relay->remote.fd, SOL_SOCKET, SO_ERROR, &error, &n) < 0)
		error = errno;
	if (r >= 0)
		r = error ? -error : tcp_enable_keepalive(relay->remote.fd);
	if (r < 0)
		(void)snprintf(relay->errmsg, sizeof relay->errmsg, "%s",
			       r == -ETIMEDOUT ? "no answer" : strerror(-r));
	return r;
}

void relay_record_failed_attempt(struct relay *relay, const char *target)
{
	size_t n = strlen(relay->attempts);

	(void)snprintf(relay->attempts + n, sizeof relay->attempts - n, "%s%s: %s", n ? "; " : "",
		       target, relay->errmsg);
	endpoint_close(&relay->remote);
}

int relay_send_all(struct relay *relay, struct endpoint *end, const char *data, size_t n)
{
	for (size_t done = 0; done < n;) {
		ssize_t sent = endpoint_write(end, data + done, n - done);

		if (sent == -EAGAIN)
			sent = relay_wait_ready(relay, end, POLLOUT);
		if (sent < 0)
			return (int)sent;
		done += (size_t)sent;
	}
	return 0;
}

ssize_t relay_read_line(struct relay *relay, struct endpoint *end, char delimiter, char **ret)
{
	size_t max = delimiter == '\n' ? PROXY_LINE_MAX : PROXY_QUEUE_BYTES;
	int r = 1;

	while (r >= 0) {
		char *start = end->in.data + end->in.start;
		char *found = memchr(start, delimiter, relay_queue_length(&end->in));
		size_t n = found ? (size_t)(found - start) : relay_queue_length(&end->in);

		if (n >= max)
			return -EMSGSIZE;
		if (found) {
			*found = '\0';
			*ret = start;
			relay_queue_consume(&end->in, n + 1);
			return (ssize_t)n;
		}
		if (end->eof)
			return -ECONNRESET;
		if (r == 0)
			r = relay_wait_ready(relay, end, POLLIN);
		if (r >= 0)
			r = endpoint_fill_queue(end);
	}
	return r;
}

ssize_t relay_exchange_line(struct relay *relay, const char *line, char **ret)
{
	int r;

	relay_set_timeout(relay, PROXY_LINE_US + PROXY_LINE_US);
	r = relay_send_all(relay, &relay->remote, line, strlen(line));
	return r < 0 ? r : relay_read_line(relay, &relay->remote, '\n', ret);
}

int relay_send_json(struct relay *relay, struct endpoint *end, json_t *message)
{
	_cleanup_free_ char *text = message ? json_dumps(message, JSON_COMPACT) : NULL;

	json_decref(message);
	if (!text || strlen(text) >= PROXY_QUEUE_BYTES)
		return text ? -EMSGSIZE : -ENOMEM;
	return relay_send_all(relay, end, text, strlen(text) + 1);
}

int relay_receive_json(struct relay *relay, struct endpoint *end, json_t **ret)
{
	char *text = NULL;
	ssize_t n = relay_read_line(relay, end, '\0', &text);

	if (n < 0)
		return (int)n;
	*ret = json_loads(text, 0, NULL);
	return 0;
}

static struct endpoint *get_initiator_endpoint(struct relay *relay)
{
	return relay->slot->kind == RELAY_DIAL ? &relay->local : &relay->remote;
}

void relay_send_error(struct relay *relay, const char *error_id, const char *format, ...)
{
	char message[PROXY_LINE_MAX], line[PROXY_LINE_MAX];
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(message, sizeof message, format, ap);
	va_end(ap);
	relay->slot->state = SLOT_CLOSING;
	relay_set_timeout(relay, PROXY_LINE_US);
	(void)relay_send_all(relay, get_initiator_endpoint(relay), line,
			     line_format_error(error_id, message, line));
}

/* ---- Forwarding ---- */

/*
 * Forwards bytes in one direction. If the destination no longer accepts data, the bytes are
 * discarded, so that forwarding in the other direction can finish. Returns 1 on progress, 0 if the
 * operation would block, or -errno.
 */
static int forward_bytes(struct endpoint *from, struct endpoint *to)
{
	int in = to->eof || to->write_closed ? 0 : endpoint_fill_queue(from), out;

	if (in < 0)
		return in;
	out = endpoint_flush_queue(to, &from->in);
	if (out < 0 && to->tls)
		return out;
	if (out < 0) {
		to->write_closed = true;
		relay_queue_consume(&from->in, relay_queue_length(&from->in));
	}
	return in || out;
}

/*
 * Returns the poll entry for `end`. It requests only events that can be handled now, because any
 * other ready event would make the loop spin.
 */
static struct pollfd make_endpoint_pollfd(const struct endpoint *end, const struct endpoint *other)
{
	bool reads = !end->eof && !other->eof && !other->write_closed;
	struct pollfd p = {.fd = end->fd};

	if (relay_queue_length(&other->in) > 0)
		p.events |= POLLOUT;
	if (reads && relay_queue_length(&end->in) < PROXY_QUEUE_BYTES)
		p.events |= POLLIN;
	if (!p.events)
		/*
		 * Skip the descriptor, because poll() reports a hang-up even if no events are
		 * requested.
		 */
		p.fd = -1;
	return p;
}

void relay_forward_until_closed(struct relay *relay)
{
	struct endpoint *local = &relay->local, *remote = &relay->remote;

	relay_set_timeout(relay, PROXY_STALL_US);
	if (relay_send_all(relay, get_initiator_endpoint(relay), "ok\n", 3) < 0)
		return;
	relay_set_timeout(relay, PROXY_IDLE_US);
	for (;;) {
		int a = forward_bytes(local, remote), b = a < 0 ? a : forward_bytes(remote, local);
		struct pollfd p[] = {make_endpoint_pollfd(local, remote),
				     make_endpoint_pollfd(remote, local)};
		size_t outbound = relay_queue_length(&local->in),
		       inbound = relay_queue_length(&remote->in);

		if (a < 0 || b < 0 || (local->eof && !outbound) || (remote->eof && !inbound) ||
		    (local->write_closed && remote->write_closed))
			return;
		if (a || b)
			relay_set_timeout(relay,
					  outbound || inbound ? PROXY_STALL_US : PROXY_IDLE_US);
		else if (poll(p, 2, ms_until_deadline(relay)) <= 0 && errno != EINTR)
			return;
	}
}
