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

#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* ---- waiting ---- */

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
	socklen_t size = address_size(to), n = sizeof(int);
	int error = 0, r;

	relay_limit(relay, CHANNEL_CONNECT_US);
	r = end_connect(&relay->far, (const struct sockaddr *)from, (const struct sockaddr *)to,
			size);
	if (r >= 0)
		r = relay_wait(relay, &relay->far, POLLOUT);
	if (r >= 0 && getsockopt(relay->far.fd, SOL_SOCKET, SO_ERROR, &error, &n) < 0)
		error = errno;
	if (r >= 0)
		r = error ? -error : channel_keep_alive(relay->far.fd);
	if (r < 0)
		(void)snprintf(relay->why, sizeof relay->why, "%s",
			       r == -ETIMEDOUT ? "no answer" : strerror(-r));
	return r;
}

/* ---- bytes ---- */

int relay_fill(struct end *end, struct queue *queue)
{
	size_t room;
	char *to = queue_room(queue, &room);
	ssize_t n;

	if (end->eof || room == 0)
		return 0;
	n = end_read(end, to, room);
	if (n == -EAGAIN)
		return 0;
	if (n < 0)
		return (int)n;
	end->eof = n == 0;
	queue_added(queue, (size_t)n);
	return 1;
}

int relay_flush(struct end *end, struct queue *queue)
{
	ssize_t n;

	if (queue_count(queue) == 0)
		return 0;
	n = end_write(end, queue->data + queue->at, queue_count(queue));
	if (n == -EAGAIN)
		return 0;
	if (n < 0)
		return (int)n;
	queue_drop(queue, (size_t)n);
	return n > 0;
}

ssize_t relay_line(struct relay *relay, struct end *end, struct queue *queue, char mark)
{
	size_t max = mark == '\n' ? CHANNEL_LINE_MAX : CHANNEL_QUEUE_BYTES;
	int r = 1;

	for (;;) {
		const char *start = queue->data + queue->at;
		const char *found = memchr(start, mark, queue_count(queue));
		size_t n = found ? (size_t)(found - start) : queue_count(queue);

		if (n >= max)
			return -EMSGSIZE;
		if (found)
			return (ssize_t)n;
		if (end->eof)
			return -ECONNRESET;
		if (r == 0)
			r = relay_wait(relay, end, POLLIN);
		if (r >= 0)
			r = relay_fill(end, queue);
		if (r < 0)
			return r;
	}
}

int relay_send(struct relay *relay, struct end *end, struct queue *queue)
{
	int r = 0;

	while (r >= 0 && queue_count(queue) > 0) {
		r = relay_flush(end, queue);
		if (r == 0)
			r = relay_wait(relay, end, POLLOUT);
	}
	return r;
}

void relay_refuse(struct relay *relay, const char *word, const char *format, ...)
{
	struct end *asker = relay->place->kind == RELAY_DIAL ? &relay->near : &relay->far;
	char sentence[CHANNEL_LINE_MAX], line[CHANNEL_LINE_MAX];
	struct queue *out = &relay->to_near;
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(sentence, sizeof sentence, format, ap);
	va_end(ap);
	relay->place->state = PLACE_ENDS;
	queue_drop(out, queue_count(out));
	queue_put(out, line, line_write_error(word, sentence, line));
	relay_limit(relay, CHANNEL_LINE_US);
	(void)relay_send(relay, asker, out); /* best effort */
}

/* ---- carrying ---- */

/* Moves bytes one way. What an end does not take any more is dropped, but what it said before is
 * still read. 1: some, 0: none now, -errno: broken. */
static int move(struct end *from, struct queue *queue, struct end *to)
{
	int in = 0, out;

	if (!to->eof && !to->deaf) {
		in = relay_fill(from, queue);
		if (in < 0)
			return in;
	}
	out = relay_flush(to, queue);
	if (out < 0 && to->tls)
		return out;
	if (out < 0) {
		to->deaf = true;
		queue_drop(queue, queue_count(queue));
		return 1;
	}
	return in || out;
}

/* Polls `end` only for what is needed: what is ready and not used would wake us for ever. */
static struct pollfd wanted(const struct end *end, const struct queue *out, const struct queue *in,
			    const struct end *other)
{
	bool reads = !end->eof && !other->eof && !other->deaf;
	struct pollfd p = {.fd = end->fd};

	if (queue_count(out) > 0)
		p.events |= POLLOUT;
	if (reads && queue_count(in) < CHANNEL_QUEUE_BYTES)
		p.events |= POLLIN;
	if (!p.events)
		p.fd = -1; /* one that hung up is always ready */
	return p;
}

void relay_carry(struct relay *relay)
{
	struct end *near = &relay->near, *far = &relay->far;
	struct queue *there = &relay->to_far, *back = &relay->to_near;

	relay_limit(relay, CHANNEL_IDLE_US);
	for (;;) {
		int a = move(near, there, far), b = a < 0 ? a : move(far, back, near);
		struct pollfd p[] = {wanted(near, back, there, far),
				     wanted(far, there, back, near)};
		bool waits = queue_count(there) > 0 || queue_count(back) > 0;

		if (a < 0 || b < 0 || (near->eof && queue_count(there) == 0) ||
		    (far->eof && queue_count(back) == 0) || (near->deaf && far->deaf))
			return;
		if (a || b)
			relay_limit(relay, waits ? CHANNEL_STALL_US : CHANNEL_IDLE_US);
		else if (poll(p, 2, left_ms(relay)) <= 0 && errno != EINTR)
			return;
	}
}

/* ---- the agent of this node ---- */

char *relay_lower(const struct channel_open *open, const char *origin)
{
	const char *access = ctl_access_to_string(open->access);
	json_t *call = json_pack("{s:s, s:{s:s, s:s, s:I}}", "method", "io.holdfast.Agent.Lower",
				 "parameters", "access", access ? access : "none", "origin", origin,
				 "uid", (json_int_t)open->uid);
	char *text = call ? json_dumps(call, JSON_COMPACT) : NULL;

	json_decref(call);
	return text;
}

static int connect_agent(struct relay *relay, struct end *end)
{
	struct sockaddr_un address;
	int r = relay->door ? door_ask(relay) : ctl_address(relay->carrier->agent_socket, &address);

	if (r >= 0 && relay->door)
		end->fd = r;
	else if (r >= 0)
		r = end_connect(end, NULL, (const struct sockaddr *)&address, sizeof address);
	return r;
}

static int put_lower(const struct relay *relay, struct queue *to_agent)
{
	_cleanup_free_ char *text = relay->door ? NULL : relay_lower(&relay->open, relay->origin);

	if (text)
		queue_put(to_agent, text, strlen(text) + 1);
	return text || relay->door ? 0 : -ENOMEM;
}

static bool take_answer(struct relay *relay, struct queue *from_agent, size_t n)
{
	json_t *reply = json_loadb(from_agent->data + from_agent->at, n, 0, NULL);
	const char *error = json_string_value(json_object_get(reply, "error"));
	const char *dot = error ? strrchr(error, '.') : NULL;
	bool ok = json_is_object(reply) && !error;

	queue_drop(from_agent, n + 1);
	if (ok)
		queue_put(from_agent, "ok\n", 3);
	else
		relay_refuse(relay, "agent", "holdfastd on %s refuses the connection: %s",
			     relay->carrier->name, dot ? dot + 1 : "it does not speak Varlink");
	json_decref(reply);
	return ok;
}

bool relay_agent(struct relay *relay, struct end *end)
{
	const char *name = relay->carrier->name;
	struct queue *to = end == &relay->near ? &relay->to_near : &relay->to_far;
	struct queue *from = end == &relay->near ? &relay->to_far : &relay->to_near;
	ssize_t n;
	int r;

	relay_limit(relay, CHANNEL_LINE_US);
	r = connect_agent(relay, end);
	if (r < 0) {
		relay_refuse(relay, "agent", "cannot reach holdfastd on %s: %s", name,
			     strerror(-r));
		return false;
	}
	r = put_lower(relay, to);
	if (r >= 0)
		r = relay_send(relay, end, to);
	n = r < 0 ? r : relay_line(relay, end, from, '\0');
	if (n >= 0)
		return take_answer(relay, from, (size_t)n);
	if (n == -ETIMEDOUT)
		relay_refuse(relay, "timeout", "holdfastd on %s does not answer", name);
	else
		relay_refuse(relay, "agent", "holdfastd on %s closed the connection", name);
	return false;
}
