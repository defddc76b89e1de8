/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A connection of DRBD, carried through TLS to another site (docs/volumes.md, Y3 and Y8). What DRBD
 * writes is taken at once, so that a slow moment of the link does not slow the service. It waits in
 * a large buffer; when that is full the connection ends, and DRBD notes from then on what it has to
 * copy later.
 *
 * Within TLS there are frames: four bytes with kind and length, then data of DRBD, or what tells
 * how far behind the other side is. A mark goes through the buffer like the data: it has the time
 * at which DRBD had handed over everything. News do not wait in it.
 */
#include "ctl/site/internal.h"

#include "util/clock.h"
#include "util/codec.h"

#include <errno.h>
#include <poll.h>
#include <sys/mman.h>

#define FRAME_MAX  16384 /* bytes of data; with its head about a record of TLS */
#define HEAD	   4
#define FRAMES_MAX 3 /* in a queue, with what else there is */
#define NEWS_US	   USEC_PER_SEC
#define READS_MAX  16	     /* before something is sent */
#define KEPT_MAX   (1 << 20) /* bytes of memory that stay ours though nothing waits */

enum frame_kind { FRAME_DATA, FRAME_MARK, FRAME_NEWS, FRAME_KIND_COUNT_ };

struct carry {
	struct relay *relay;
	/* to the other site: bytes out..in of what DRBD has written here wait in the buffer */
	char *buffer;
	size_t size;
	uint64_t in, out;
	size_t used; /* the most that has waited since its memory was given back */
	struct {
		uint64_t at, wall_us;
		bool waits;
	} mark;
	ha_time news_at;
	struct queue to_far;
	/* from there: frames wait in relay->far.in */
	struct queue to_near;
	uint8_t kind;
	size_t left;		 /* of the data of a frame that has begun */
	uint64_t taken, written; /* bytes for DRBD here: read from the link, and there in all */
};

/* ---- out ---- */

/* Takes what DRBD has. -ENOBUFS: there is no room for more. */
static int take(struct carry *c)
{
	ssize_t n = 1;

	for (unsigned int i = 0; i < READS_MAX && n > 0 && c->in - c->out < c->size; i++) {
		size_t at = c->in % c->size, room = c->size - (size_t)(c->in - c->out);

		n = end_read(&c->relay->near, c->buffer + at,
			     room < c->size - at ? room : c->size - at);
		if (n > 0)
			c->in += (uint64_t)n;
	}
	if (n == 0)
		return -ECONNRESET;
	if (n == -EAGAIN && c->in != c->mark.at && !c->mark.waits) {
		c->mark.at = c->in;
		c->mark.wall_us = clock_wall_us();
		c->mark.waits = true;
	}
	if (c->in - c->out > c->used)
		c->used = (size_t)(c->in - c->out);
	return c->in - c->out == c->size ? -ENOBUFS : n > 0 ? 1 : n == -EAGAIN ? 0 : (int)n;
}

static void put_head(struct queue *out, enum frame_kind kind, size_t n)
{
	const char head[HEAD] = {(char)kind, (char)(n >> 16), (char)(n >> 8), (char)n};

	queue_put(out, head, sizeof head);
}

static void put_numbers(struct queue *out, enum frame_kind kind, uint64_t a, uint64_t b)
{
	uint8_t data[16];
	struct codec codec = codec_writer(data, sizeof data);

	codec_u64(&codec, &a);
	codec_u64(&codec, &b);
	put_head(out, kind, sizeof data);
	queue_put(out, (const char *)data, sizeof data);
}

static void put_mark(struct carry *c)
{
	put_numbers(&c->to_far, FRAME_MARK, c->mark.at, c->mark.wall_us);
	c->mark.waits = false;
}

/* Tells the other side how far behind it is; if nothing waits, by a mark: not at all. */
static void put_news(struct carry *c, ha_time now)
{
	c->news_at = ha_time_add(now, NEWS_US);
	if (c->in > c->out) {
		put_numbers(&c->to_far, FRAME_NEWS, c->in, 0);
		return;
	}
	c->mark.at = c->in;
	c->mark.wall_us = clock_wall_us();
	put_mark(c);
}

/* Only into an empty queue, so that nothing waits long behind what is in it. */
static void put_frames(struct carry *c, ha_time now)
{
	struct queue *out = &c->to_far;

	if (queue_count(out) > 0)
		return;
	if (ha_time_reached(c->news_at, now))
		put_news(c, now);
	if (c->mark.waits && c->mark.at == c->out) /* all data before it have gone already */
		put_mark(c);
	for (unsigned int i = 0; i < FRAMES_MAX && c->in > c->out; i++) {
		size_t at = c->out % c->size, n = (size_t)(c->in - c->out);

		n = n < c->size - at ? n : c->size - at;
		n = n < FRAME_MAX ? n : FRAME_MAX;
		if (c->mark.waits && c->mark.at - c->out < n)
			n = (size_t)(c->mark.at - c->out);
		put_head(out, FRAME_DATA, n);
		queue_put(out, c->buffer + at, n);
		c->out += n;
		if (c->mark.waits && c->mark.at == c->out)
			put_mark(c);
	}
	if (c->in == c->out && c->used > KEPT_MAX) {
		(void)madvise(c->buffer, c->size, MADV_DONTNEED);
		c->used = 0;
	}
}

/* ---- in ---- */

static int read_numbers(struct carry *c, const char *data)
{
	struct place *place = c->relay->place;
	struct codec codec = codec_reader(data, 16);
	uint64_t a = 0, b = 0;

	codec_u64(&codec, &a);
	codec_u64(&codec, &b);
	if (a < c->taken)
		return -EPROTO;
	if (c->kind == FRAME_MARK)
		place->carried.complete_us = b;
	c->written = a > c->written ? a : c->written;
	place->carried.behind = c->written - c->taken;
	return 0;
}

/* From frames to what DRBD gets. 1: some; 0: none now; -EPROTO. */
static int unpack(struct carry *c)
{
	struct queue *in = &c->relay->far.in, *out = &c->to_near;
	const uint8_t *head = (const uint8_t *)in->data + in->at;
	size_t room, n = queue_count(in);
	int r;

	if (c->left == 0) {
		if (n < HEAD)
			return 0;
		c->kind = head[0];
		c->left = (size_t)head[1] << 16 | (size_t)head[2] << 8 | head[3];
		if (c->kind >= FRAME_KIND_COUNT_ || c->left == 0 || c->left > FRAME_MAX ||
		    (c->kind != FRAME_DATA && c->left != 16))
			return -EPROTO;
		queue_drop(in, HEAD);
		return 1;
	}
	if (c->kind != FRAME_DATA) {
		if (n < c->left || queue_count(out) > 0) /* DRBD gets all earlier data first */
			return 0;
		r = read_numbers(c, in->data + in->at);
		queue_drop(in, c->left);
		c->left = 0;
		return r < 0 ? r : 1;
	}
	(void)queue_room(out, &room);
	n = n < c->left ? n : c->left;
	n = n < room ? n : room;
	if (n == 0)
		return 0;
	queue_put(out, in->data + in->at, n);
	queue_drop(in, n);
	c->left -= n;
	c->taken += n;
	return 1;
}

/* ---- both ---- */

/* 1: something has moved; 0: nothing can now; -errno: it is over. */
static int move(struct carry *c)
{
	struct relay *relay = c->relay;
	struct place *place = relay->place;
	int taken = take(c), sent, got, given, r = 1;

	place->carried.written = c->in;
	place->carried.waiting = c->in - c->out;
	place->carried.full = taken == -ENOBUFS;
	if (taken < 0)
		return taken;
	put_frames(c, clock_boot());
	sent = end_flush(&relay->far, &c->to_far);
	got = end_fill(&relay->far);
	while (r > 0)
		r = unpack(c);
	given = end_flush(&relay->near, &c->to_near);
	if (r < 0 || sent < 0 || got < 0 || given < 0 || relay->far.eof)
		return -ECONNRESET;
	return taken || sent || got || given;
}

static void wait_for_more(const struct carry *c)
{
	struct relay *relay = c->relay;
	size_t room;
	struct pollfd p[] = {{.fd = relay->near.fd, .events = POLLIN}, {.fd = relay->far.fd}};

	(void)queue_room(&relay->far.in, &room);
	if (queue_count(&c->to_near) > 0)
		p[0].events |= POLLOUT;
	if (room > 0)
		p[1].events |= POLLIN;
	if (queue_count(&c->to_far) > 0)
		p[1].events |= POLLOUT;
	(void)poll(p, 2, ha_time_poll_ms(c->news_at, clock_boot()));
}

void carry(struct relay *relay)
{
	struct carry c = {.relay = relay, .size = (size_t)relay->sites->settings.buffer_mib << 20};

	relay->place->carries = true;
	c.buffer = mmap(NULL, c.size, PROT_READ | PROT_WRITE,
			MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	for (int r = 0; c.buffer != MAP_FAILED && r >= 0;) {
		r = move(&c);
		if (r == 0)
			wait_for_more(&c);
	}
}
