/* SPDX-License-Identifier: GPL-3.0-or-later */
/* One end of a connection, and the queue of what is on its way there. */
#include "ctl/channel/internal.h"

#include <assert.h>
#include <errno.h>
#include <string.h>
#include <sys/socket.h>

int queue_new(struct queue *q)
{
	char *data = malloc(CHANNEL_QUEUE_BYTES);

	if (!data)
		return -ENOMEM;
	*q = (struct queue){.data = data};
	return 0;
}

void queue_free(struct queue *q)
{
	free(q->data);
	*q = (struct queue){0};
}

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

/* ---- ends ---- */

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

ssize_t end_write(struct end *end, const char *buf, size_t n)
{
	ssize_t r;

	if (!end->tls) {
		r = send(end->fd, buf, n, MSG_DONTWAIT | MSG_NOSIGNAL);
		if (r < 0)
			return errno == EINTR ? -EAGAIN : -errno;
		return r;
	}
	/* gnutls keeps what it could not send: it is asked again for that, not given new bytes. */
	if (end->unsent)
		r = gnutls_record_send(end->tls, NULL, 0);
	else
		r = gnutls_record_send(end->tls, buf, n);
	if (r == GNUTLS_E_AGAIN || r == GNUTLS_E_INTERRUPTED) {
		if (!end->unsent)
			end->unsent = n;
		return -EAGAIN;
	}
	if (r < 0)
		return from_gnutls((int)r);
	end->unsent = 0;
	return r;
}

void end_close(struct end *end)
{
	if (end->tls) {
		if (!end->unsent)
			(void)gnutls_bye(end->tls, GNUTLS_SHUT_WR); /* best effort: never waits */
		gnutls_deinit(end->tls);
	}
	cleanup_closep(&end->fd);
	*end = (struct end){.fd = -1};
}

int end_connect(struct end *end, const struct sockaddr *from, const struct sockaddr *to,
		socklen_t size)
{
	_cleanup_close_ int fd =
		socket(to->sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	if (fd < 0)
		return -errno;
	if (to->sa_family != AF_UNIX)
		tcp_keep_small(fd);
	if (from && bind(fd, from, size) < 0)
		return -errno;
	if (connect(fd, to, size) < 0 && errno != EINPROGRESS)
		return errno == EAGAIN ? -EBUSY : -errno; /* a Unix socket whose queue is full */
	end->fd = TAKE_FD(fd);
	return 0;
}
