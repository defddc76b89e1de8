/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/peers/replicate.h"

#include <errno.h>
#include <string.h>

#define BLOB_PLAIN	     1
#define BLOB_PACKED	     2 /* the same, but of a run of zeros only the first and its length */
#define RECORDS_HEAD_BYTES   12
#define NUMBER_MAX	     (UINT64_MAX / 2)
#define STUCK_PERIODS	     3
#define RECORDS_PER_BLOB_MAX 16
#define BLOB_MAX	     (RECORDS_HEAD_BYTES + RECORDS_PER_BLOB_MAX * EVENT_RECORD_BYTES)

enum blob_kind { BLOB_GOSSIP = 1, BLOB_RECORDS = 2 };

struct blob {
	uint8_t kind; /* enum blob_kind */
	uint8_t n;    /* of `has` or `record` */
	/* gossip: the newest number known of each origin */
	uint64_t has[NODES_MAX];
	/* records: of one origin, with ascending numbers above `after`; the sender knows of none in
	 * between */
	uint8_t origin;
	uint64_t after;
	struct event_record record[RECORDS_PER_BLOB_MAX];
};

struct peer {
	bool heard;
	bool known;		  /* it has gossiped */
	bool behind;		  /* something may be left to send */
	bool packs;		  /* its newest blob was packed; an older version takes none */
	ha_time sent_at;	  /* last records */
	unsigned int unconfirmed; /* blobs since it last told of progress */
	unsigned int untold;	  /* blobs of records from it since our last gossip to it */
	uint64_t has[NODES_MAX];  /* by its newest gossip */
	uint64_t had[NODES_MAX];  /* `has` one gossip period ago */
	uint64_t sent[NODES_MAX]; /* at least `has`; falls back to it when blobs were lost */
	uint8_t stuck[NODES_MAX]; /* periods in which it lacked records and got none */
};

struct replicate {
	struct replicate_config config;
	ha_time gossip_at; /* next one to everybody */
	ha_time send_at;   /* next turn of records; HA_TIME_NEVER: nothing to send */
	ha_time turn_at;   /* not before */
	ha_time reply_at;  /* gossip early to these, because much came, or they are new */
	node_mask reply_to;
	uint32_t gossips;
	uint64_t own_floor; /* the highest number of ours that a peer has */
	uint8_t first;	    /* origin that goes first in the next turn, so that none starves */
	struct peer peers[NODES_MAX];
};

int replicate_new(const struct replicate_config *config, ha_time now, struct replicate **ret)
{
	struct replicate *re;

	if (config->n_nodes == 0 || config->n_nodes > NODES_MAX || config->blob_max > BLOB_MAX ||
	    config->blob_max < 2 * (RECORDS_HEAD_BYTES + EVENT_RECORD_BYTES))
		return -EINVAL;
	re = calloc(1, sizeof *re);
	if (!re)
		return -ENOMEM;
	re->config = *config;
	re->gossip_at = now;
	re->send_at = HA_TIME_NEVER;
	re->reply_at = HA_TIME_NEVER;
	*ret = re;
	return 0;
}

struct replicate *replicate_free(struct replicate *re)
{
	free(re);
	return NULL;
}

static void send_soon(struct replicate *re, ha_time at)
{
	re->send_at = ha_time_min(re->send_at, ha_time_max(at, re->turn_at));
}

static void reply_soon(struct replicate *re, uint8_t peer, ha_time at)
{
	re->reply_at = ha_time_min(re->reply_at, at);
	re->reply_to |= node_bit(peer);
}

void replicate_appended(struct replicate *re, ha_time now)
{
	for (uint8_t p = 0; p < re->config.n_nodes; p++)
		re->peers[p].behind = re->peers[p].known;
	send_soon(re, ha_time_add(now, REPLICATE_DELAY_US));
}

void replicate_peer(struct replicate *re, uint8_t peer, bool heard)
{
	if (heard && !re->peers[peer].heard)
		reply_soon(re, peer, HA_TIME_ZERO); /* tell it what we have */
	re->peers[peer].heard = heard;
}

/* ---- blobs ---- */

static void code_gossip(struct codec *c, struct blob *b)
{
	codec_u8(c, &b->n);
	codec_check(c, b->n <= NODES_MAX);
	for (uint8_t i = 0; !c->bad && i < b->n; i++) {
		codec_u64(c, &b->has[i]);
		codec_check(c, b->has[i] <= NUMBER_MAX);
	}
}

static void code_records(struct codec *c, struct blob *b)
{
	uint64_t last;

	codec_u8(c, &b->origin);
	codec_u64(c, &b->after);
	codec_u8(c, &b->n);
	codec_check(c, b->n <= RECORDS_PER_BLOB_MAX);
	last = b->after;
	for (uint8_t i = 0; !c->bad && i < b->n; i++) {
		event_record_code(c, &b->record[i]);
		codec_check(c, b->record[i].event.origin == b->origin &&
				       b->record[i].here_us >= 0 &&
				       b->record[i].origin_number > last &&
				       b->record[i].origin_number <= NUMBER_MAX);
		last = b->record[i].origin_number;
	}
}

static void code_blob(struct codec *c, struct blob *b)
{
	codec_u8(c, &b->kind);
	if (b->kind == BLOB_GOSSIP)
		code_gossip(c, b);
	else if (b->kind == BLOB_RECORDS)
		code_records(c, b);
	else
		codec_check(c, false);
	codec_check(c, codec_left(c) == 0);
}

/* Most of a record is zeros. The length of a run follows its only zero. */
static void pack(struct codec *w, const uint8_t *data, size_t n)
{
	for (size_t i = 0; i < n;) {
		size_t run = 0;

		while (i + run < n && run < UINT8_MAX && data[i + run] == 0)
			run++;
		codec_put_u8(w, data[i]);
		if (run)
			codec_put_u8(w, (uint8_t)run);
		i += run ? run : 1;
	}
}

static void unpack(struct codec *w, struct codec *r)
{
	while (codec_left(r) > 0 && !w->bad && !r->bad) {
		uint8_t byte = codec_get_u8(r);

		if (byte)
			codec_put_u8(w, byte);
		else
			codec_zeros(w, codec_get_u8(r));
	}
}

static size_t packed_bytes(const struct event_record *record)
{
	uint8_t plain[EVENT_RECORD_BYTES], out[2 * EVENT_RECORD_BYTES];
	struct codec p = codec_writer(plain, sizeof plain), w = codec_writer(out, sizeof out);

	event_record_code(&p, codec_source(record));
	pack(&w, plain, sizeof plain);
	return (size_t)(w.at - out);
}

static void send_blob(struct replicate *re, uint8_t peer, struct blob *b, uint8_t format)
{
	uint8_t plain[BLOB_MAX], out[BLOB_MAX];
	struct codec p = codec_writer(plain, sizeof plain), w = codec_writer(out, sizeof out);

	code_blob(&p, b);
	codec_put_u8(&w, format);
	if (format == BLOB_PACKED)
		pack(&w, plain, (size_t)(p.at - plain));
	else
		codec_put_bytes(&w, plain, (size_t)(p.at - plain));
	re->config.send(re->config.userdata, peer, out, (size_t)(w.at - out));
}

static bool read_blob(const void *data, size_t n, struct blob *ret, bool *ret_packed)
{
	uint8_t plain[BLOB_MAX] = {0};
	struct codec r = codec_reader(data, n), w = codec_writer(plain, sizeof plain);
	uint8_t format = codec_get_u8(&r);

	*ret_packed = format == BLOB_PACKED;
	if (*ret_packed) {
		unpack(&w, &r);
		if (w.bad || r.bad)
			return false;
		r = codec_reader(plain, (size_t)(w.at - plain));
	}
	code_blob(&r, ret);
	return !r.bad && (*ret_packed || format == BLOB_PLAIN);
}

/* ---- receiving ---- */

/* What was sent just now may still be on its way; what was sent before was lost. */
static void forget_lost(struct peer *p, ha_time now)
{
	if (ha_time_since(now, p->sent_at) < REPLICATE_CONFIRM_US)
		return;
	memcpy(p->sent, p->has, sizeof p->sent);
	p->unconfirmed = 0;
}

static void receive_gossip(struct replicate *re, uint8_t peer, const struct blob *b, ha_time now)
{
	struct peer *p = &re->peers[peer];

	for (uint8_t origin = 0; origin < re->config.n_nodes; origin++) {
		uint64_t has = origin < b->n ? b->has[origin] : 0;

		if (has > p->has[origin])
			p->unconfirmed = 0;
		p->has[origin] = has;
		if (p->sent[origin] < has)
			p->sent[origin] = has;
	}
	forget_lost(p, now);
	if (p->has[re->config.self] > re->own_floor)
		re->own_floor = p->has[re->config.self];
	p->known = true;
	p->behind = true;
	send_soon(re, now);
}

static void receive_records(struct replicate *re, uint8_t peer, const struct blob *b, ha_time now)
{
	const struct replicate_journal *journal = &re->config.journal;
	uint64_t newest = journal->newest(re->config.userdata, b->origin);

	/* the sender waits for our word; a few blobs are confirmed by the next gossip to all */
	if (++re->peers[peer].untold >= REPLICATE_BURST)
		reply_soon(re, peer, ha_time_add(now, REPLICATE_PACE_US));
	/* Our own story is told by us. What we forgot (a lost event file) is not taken back, or
	 * numbers would be used twice. A gap means that an earlier blob was lost: the sender
	 * learns from our gossip. */
	if (b->origin == re->config.self || b->after > newest)
		return;
	for (uint8_t i = 0; i < b->n; i++)
		if (b->record[i].origin_number > newest)
			journal->append(re->config.userdata, &b->record[i]);
}

int replicate_receive(struct replicate *re, uint8_t peer, const void *data, size_t n, ha_time now)
{
	struct blob b = {0};
	bool packed;

	if (peer >= re->config.n_nodes || peer == re->config.self)
		return -EBADMSG;
	if (!read_blob(data, n, &b, &packed) ||
	    (b.kind == BLOB_RECORDS && b.origin >= re->config.n_nodes))
		return -EBADMSG;
	re->peers[peer].packs = packed;
	if (b.kind == BLOB_GOSSIP)
		receive_gossip(re, peer, &b, now);
	else
		receive_records(re, peer, &b, now);
	return 0;
}

/* ---- sending ---- */

static void send_gossip(struct replicate *re, uint8_t peer)
{
	struct blob b = {.kind = BLOB_GOSSIP, .n = re->config.n_nodes};

	re->peers[peer].untold = 0;
	for (uint8_t origin = 0; origin < b.n; origin++)
		b.has[origin] = re->config.journal.newest(re->config.userdata, origin);
	if (!re->peers[peer].packs)
		send_blob(re, peer, &b, BLOB_PLAIN);
	send_blob(re, peer, &b, BLOB_PACKED); /* so it learns that we take them */
}

/* One blob of the records of `origin` that `peer` lacks. False: it lacks none. */
static bool send_records(struct replicate *re, uint8_t peer, uint8_t origin, ha_time now)
{
	const struct replicate_journal *journal = &re->config.journal;
	uint64_t *sent = &re->peers[peer].sent[origin];
	struct blob b = {.kind = BLOB_RECORDS, .origin = origin, .after = *sent};
	bool packs = re->peers[peer].packs;
	size_t room = re->config.blob_max - 2 * RECORDS_HEAD_BYTES; /* packed it may be longer */
	const struct event_record *record;

	while (b.n < RECORDS_PER_BLOB_MAX &&
	       (record = journal->next(re->config.userdata, origin, *sent))) {
		size_t bytes;

		b.record[b.n] = *record;
		journal->leave(re->config.userdata, &b.record[b.n]);
		bytes = packs ? packed_bytes(&b.record[b.n]) : EVENT_RECORD_BYTES;
		if (bytes > room)
			break;
		room -= bytes;
		*sent = record->origin_number;
		b.n++;
	}
	if (b.n == 0)
		return false;
	re->peers[peer].sent_at = now;
	send_blob(re, peer, &b, packs ? BLOB_PACKED : BLOB_PLAIN);
	return true;
}

/* Each node sends its own story. That of an origin which is silent, or which the peer gets
 * nothing from, is told by everybody who has it; the receiver takes each record once. */
static bool tells(const struct replicate *re, const struct peer *peer, uint8_t origin)
{
	return origin == re->config.self || !re->peers[origin].heard ||
	       peer->stuck[origin] >= STUCK_PERIODS;
}

static bool send_turn(struct replicate *re, uint8_t peer, ha_time now)
{
	struct peer *p = &re->peers[peer];
	unsigned int blobs = 0;

	for (uint8_t i = 0; i < re->config.n_nodes; i++) {
		uint8_t origin = (uint8_t)((re->first + i) % re->config.n_nodes);

		if (origin == peer || !tells(re, p, origin))
			continue;
		while (blobs < REPLICATE_BURST && p->unconfirmed < REPLICATE_WINDOW &&
		       send_records(re, peer, origin, now)) {
			p->unconfirmed++;
			blobs++;
		}
		if (p->unconfirmed >= REPLICATE_WINDOW)
			return false; /* goes on when it says what it has */
		if (blobs == REPLICATE_BURST)
			return true;
	}
	return false;
}

static void dispatch_records(struct replicate *re, ha_time now)
{
	bool more = false;

	for (uint8_t p = 0; p < re->config.n_nodes; p++) {
		struct peer *peer = &re->peers[p];

		if (p == re->config.self || !peer->heard || !peer->known || !peer->behind)
			continue;
		peer->behind = send_turn(re, p, now);
		more = more || peer->behind;
	}
	if (++re->first >= re->config.n_nodes)
		re->first = 0;
	re->send_at = more ? ha_time_add(now, REPLICATE_PACE_US) : HA_TIME_NEVER;
	re->turn_at = ha_time_add(now, re->config.n_nodes * REPLICATE_SHARE_US);
}

/* Each node gossips to each: of many nodes more rarely, since what comes between is confirmed. */
static uint64_t gossip_period_us(const struct replicate *re)
{
	return REPLICATE_GOSSIP_US * (1 + re->config.n_nodes / REPLICATE_GOSSIP_NODES);
}

static void dispatch_gossip(struct replicate *re)
{
	for (uint8_t p = 0; p < re->config.n_nodes; p++) {
		struct peer *peer = &re->peers[p];

		if (p == re->config.self)
			continue;
		if (!peer->heard && re->gossips % REPLICATE_ABSENT_GOSSIPS != 0)
			continue;
		send_gossip(re, p);
	}
	re->gossips++;
	re->reply_to = 0;
	re->reply_at = HA_TIME_NEVER;
}

static void dispatch_replies(struct replicate *re)
{
	unsigned int p;

	node_mask_for_each (p, re->reply_to) {
		if (re->peers[p].heard)
			send_gossip(re, (uint8_t)p);
	}
	re->reply_to = 0;
	re->reply_at = HA_TIME_NEVER;
}

static void end_period(struct replicate *re, struct peer *peer, ha_time now)
{
	for (uint8_t origin = 0; origin < re->config.n_nodes; origin++) {
		uint64_t newest = re->config.journal.newest(re->config.userdata, origin);

		if (peer->has[origin] >= newest || peer->has[origin] != peer->had[origin])
			peer->stuck[origin] = 0;
		else if (peer->stuck[origin] < STUCK_PERIODS)
			peer->stuck[origin]++;
		peer->had[origin] = peer->has[origin];
	}
	forget_lost(peer, now);
}

uint64_t replicate_own_floor(const struct replicate *re)
{
	return re->own_floor;
}

ha_time replicate_deadline(const struct replicate *re)
{
	return ha_time_min(re->gossip_at, ha_time_min(re->send_at, re->reply_at));
}

void replicate_dispatch(struct replicate *re, ha_time now)
{
	if (ha_time_reached(re->gossip_at, now)) {
		for (uint8_t p = 0; p < re->config.n_nodes; p++)
			end_period(re, &re->peers[p], now);
		dispatch_gossip(re);
		re->gossip_at = ha_time_add(now, gossip_period_us(re));
	}
	if (ha_time_reached(re->reply_at, now))
		dispatch_replies(re);
	if (ha_time_reached(re->send_at, now))
		dispatch_records(re, now);
}
