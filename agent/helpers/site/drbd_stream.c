/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Forwards a DRBD connection to another site over TLS (docs/design/volumes.md, Y3 and Y8). DRBD's
 * output is read at once into a large buffer, so that a briefly slow link does not slow the
 * service. If the buffer fills up, the connection is closed and DRBD tracks the blocks to resync
 * later.
 *
 * The TLS stream consists of frames with a four-byte header of kind and length. Besides data
 * frames, two kinds let the receiver compute the replication lag. A mark frame is sent in order
 * with the data, and says that everything written up to a given time precedes it. A progress frame
 * overtakes the buffered data, and says how many bytes DRBD has produced so far.
 */
#include "agent/helpers/site/internal.h"

#include "lib/util/clock.h"
#include "lib/util/codec.h"

#include <errno.h>
#include <poll.h>
#include <sys/mman.h>

/* Maximum payload of a frame in bytes, about the size of a TLS record. */
#define FRAME_MAX	  16384
#define FRAME_HEADER_SIZE 4
/* Data frames queued at a time; the send queue must also have room for control frames. */
#define FRAMES_MAX  3
#define PROGRESS_US USEC_PER_SEC
/* Maximum number of consecutive reads from DRBD, so that sending is not starved. */
#define READS_MAX 16
/* Once the buffer drains, its memory is released if it has held more than this many bytes. */
#define RETAINED_MAX (1 << 20)

enum frame_kind { FRAME_DATA, FRAME_MARK, FRAME_PROGRESS, FRAME_KIND_COUNT_ };

struct drbd_stream {
	struct relay *relay;
	/*
	 * Outgoing direction: a ring buffer that holds the local DRBD's output from stream offset
	 * `out` to `in`.
	 */
	char *buffer;
	size_t size;
	uint64_t in, out;
	size_t peak; /* Highest fill level since the buffer's memory was last released. */
	struct {
		uint64_t at, wall_us;
		bool pending;
	} mark;
	ha_time progress_at;
	struct relay_queue to_remote;
	/* Incoming direction: frames are queued in relay->remote.in. */
	struct relay_queue to_local;
	uint8_t kind;
	size_t left; /* Payload bytes remaining in the current frame. */
	/* Data bytes received so far, and bytes that the remote DRBD has written. */
	uint64_t received, written;
};

/* ---- Sending ---- */

/*
 * Reads the local DRBD's output into the ring buffer. Returns 1 if more may be available, 0 if not,
 * -ENOBUFS if the buffer is full, or another -errno.
 */
static int read_from_drbd(struct drbd_stream *c)
{
	ssize_t n = 1;

	for (unsigned int i = 0; i < READS_MAX && n > 0 && c->in - c->out < c->size; i++) {
		size_t at = c->in % c->size, space = c->size - (size_t)(c->in - c->out);

		n = endpoint_read(&c->relay->local, c->buffer + at,
				  space < c->size - at ? space : c->size - at);
		if (n > 0)
			c->in += (uint64_t)n;
	}
	if (n == 0)
		return -ECONNRESET;
	if (n == -EAGAIN && c->in != c->mark.at && !c->mark.pending) {
		c->mark.at = c->in;
		c->mark.wall_us = clock_wall_us();
		c->mark.pending = true;
	}
	if (c->in - c->out > c->peak)
		c->peak = (size_t)(c->in - c->out);
	return c->in - c->out == c->size ? -ENOBUFS : n > 0 ? 1 : n == -EAGAIN ? 0 : (int)n;
}

static void queue_frame_header(struct relay_queue *out, enum frame_kind kind, size_t n)
{
	const char header[FRAME_HEADER_SIZE] = {(char)kind, (char)(n >> 16), (char)(n >> 8),
						(char)n};

	relay_queue_append(out, header, sizeof header);
}

static void queue_control_frame(struct relay_queue *out, enum frame_kind kind, uint64_t a,
				uint64_t b)
{
	uint8_t data[16];
	struct codec codec = codec_writer(data, sizeof data);

	codec_u64(&codec, &a);
	codec_u64(&codec, &b);
	queue_frame_header(out, kind, sizeof data);
	relay_queue_append(out, (const char *)data, sizeof data);
}

static void queue_mark_frame(struct drbd_stream *c)
{
	queue_control_frame(&c->to_remote, FRAME_MARK, c->mark.at, c->mark.wall_us);
	c->mark.pending = false;
}

/*
 * Queues a frame that reports the replication lag to the other site. If the buffer is empty, a mark
 * frame tells the other site that it is up to date.
 */
static void queue_progress_frame(struct drbd_stream *c, ha_time now)
{
	c->progress_at = ha_time_add(now, PROGRESS_US);
	if (c->in > c->out) {
		queue_control_frame(&c->to_remote, FRAME_PROGRESS, c->in, 0);
		return;
	}
	c->mark.at = c->in;
	c->mark.wall_us = clock_wall_us();
	queue_mark_frame(c);
}

/*
 * Moves data from the ring buffer into frames for the other site. The send queue is filled only
 * when it is empty, so that control frames never wait behind much data.
 */
static void queue_outgoing_frames(struct drbd_stream *c, ha_time now)
{
	struct relay_queue *out = &c->to_remote;

	if (relay_queue_length(out) > 0)
		return;
	if (ha_time_reached(c->progress_at, now))
		queue_progress_frame(c, now);
	/*
	 * All data that the pending timestamp covers has been sent, so the mark frame can follow.
	 */
	if (c->mark.pending && c->mark.at == c->out)
		queue_mark_frame(c);
	for (unsigned int i = 0; i < FRAMES_MAX && c->in > c->out; i++) {
		size_t at = c->out % c->size, n = (size_t)(c->in - c->out);

		n = n < c->size - at ? n : c->size - at;
		n = n < FRAME_MAX ? n : FRAME_MAX;
		if (c->mark.pending && c->mark.at - c->out < n)
			n = (size_t)(c->mark.at - c->out);
		queue_frame_header(out, FRAME_DATA, n);
		relay_queue_append(out, c->buffer + at, n);
		c->out += n;
		if (c->mark.pending && c->mark.at == c->out)
			queue_mark_frame(c);
	}
	if (c->in == c->out && c->peak > RETAINED_MAX) {
		(void)madvise(c->buffer, c->size, MADV_DONTNEED);
		c->peak = 0;
	}
}

/* ---- Receiving ---- */

static int handle_control_frame(struct drbd_stream *c, const char *data)
{
	struct conn_slot *slot = c->relay->slot;
	struct codec codec = codec_reader(data, 16);
	uint64_t a = 0, b = 0;

	codec_u64(&codec, &a);
	codec_u64(&codec, &b);
	if (a < c->received)
		return -EPROTO;
	if (c->kind == FRAME_MARK)
		slot->stats.complete_us = b;
	c->written = a > c->written ? a : c->written;
	slot->stats.behind = c->written - c->received;
	return 0;
}

/*
 * Extracts DRBD data from the received frames. Returns 1 on progress, 0 if it must wait, or
 * -EPROTO.
 */
static int parse_incoming_frame(struct drbd_stream *c)
{
	struct relay_queue *in = &c->relay->remote.in, *out = &c->to_local;
	const uint8_t *header = (const uint8_t *)in->data + in->start;
	size_t space, n = relay_queue_length(in);
	int r;

	if (c->left == 0) {
		if (n < FRAME_HEADER_SIZE)
			return 0;
		c->kind = header[0];
		c->left = (size_t)header[1] << 16 | (size_t)header[2] << 8 | header[3];
		if (c->kind >= FRAME_KIND_COUNT_ || c->left == 0 || c->left > FRAME_MAX ||
		    (c->kind != FRAME_DATA && c->left != 16))
			return -EPROTO;
		relay_queue_consume(in, FRAME_HEADER_SIZE);
		return 1;
	}
	if (c->kind != FRAME_DATA) {
		/*
		 * handle a control frame only when it is complete and DRBD has received all earlier
		 * data
		 */
		if (n < c->left || relay_queue_length(out) > 0)
			return 0;
		r = handle_control_frame(c, in->data + in->start);
		relay_queue_consume(in, c->left);
		c->left = 0;
		return r < 0 ? r : 1;
	}
	(void)relay_queue_reserve(out, &space);
	n = n < c->left ? n : c->left;
	n = n < space ? n : space;
	if (n == 0)
		return 0;
	relay_queue_append(out, in->data + in->start, n);
	relay_queue_consume(in, n);
	c->left -= n;
	c->received += n;
	return 1;
}

/* ---- Main loop ---- */

/*
 * Moves data in both directions once. Returns 1 on progress, 0 if it would block, or -errno when
 * the connection must end.
 */
static int transfer_data(struct drbd_stream *c)
{
	struct relay *relay = c->relay;
	struct conn_slot *slot = relay->slot;
	int buffered = read_from_drbd(c), sent, got, delivered, r = 1;

	slot->stats.written = c->in;
	slot->stats.queued = c->in - c->out;
	slot->stats.full = buffered == -ENOBUFS;
	if (buffered < 0)
		return buffered;
	queue_outgoing_frames(c, clock_boottime());
	sent = endpoint_flush_queue(&relay->remote, &c->to_remote);
	got = endpoint_fill_queue(&relay->remote);
	while (r > 0)
		r = parse_incoming_frame(c);
	delivered = endpoint_flush_queue(&relay->local, &c->to_local);
	if (r < 0 || sent < 0 || got < 0 || delivered < 0 || relay->remote.eof)
		return -ECONNRESET;
	return buffered || sent || got || delivered;
}

static void wait_for_io(const struct drbd_stream *c)
{
	struct relay *relay = c->relay;
	ha_time now = clock_boottime(), due = c->progress_at;
	size_t space;
	struct pollfd p[] = {{.fd = relay->local.fd, .events = POLLIN}, {.fd = relay->remote.fd}};

	(void)relay_queue_reserve(&relay->remote.in, &space);
	if (relay_queue_length(&c->to_local) > 0)
		p[0].events |= POLLOUT;
	if (space > 0)
		p[1].events |= POLLIN;
	if (relay_queue_length(&c->to_remote) > 0) {
		p[1].events |= POLLOUT;
		/* An overdue progress frame has to wait until the queue is empty. */
		due = ha_time_add(now, PROGRESS_US);
	}
	(void)poll(p, 2, ha_time_poll_timeout_ms(due, now));
}

void site_forward_drbd(struct relay *relay)
{
	struct drbd_stream c = {.relay = relay,
				.size = (size_t)relay->sites->settings.buffer_mib << 20};

	relay->slot->is_drbd = true;
	c.buffer = mmap(NULL, c.size, PROT_READ | PROT_WRITE,
			MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	for (int r = 0; c.buffer != MAP_FAILED && r >= 0;) {
		r = transfer_data(&c);
		if (r == 0)
			wait_for_io(&c);
	}
}
