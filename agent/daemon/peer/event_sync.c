/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Replicates every node's events to all nodes, so that a failed node's events remain available for
 * reconstructing the failover.
 */
#include "agent/daemon/peer/event_sync.h"

#include "lib/util/quote.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define FORMAT_PACKED		2 /* with run-length encoding of zeros */
#define FORMAT_ENCRYPTED	4 /* has a message of FORMAT_PACKED inside; 3 is a fencing report */
#define ENCRYPTION_BYTES	(1 + EVENT_CIPHER_OVERHEAD)
#define RECORDS_HEADER_BYTES	12
#define NUMBER_MAX		(UINT64_MAX / 2)
#define STUCK_PERIODS		3
#define RECORDS_PER_MESSAGE_MAX 16

#define SYNC_MESSAGE_MAX (RECORDS_HEADER_BYTES + RECORDS_PER_MESSAGE_MAX * EVENT_RECORD_BYTES)

enum sync_message_kind { SYNC_GOSSIP = 1, SYNC_RECORDS = 2 };

struct sync_message {
	uint8_t kind; /* enum sync_message_kind */
	uint8_t n;    /* number of entries in `has` or `record` */
	/*
	 * SYNC_GOSSIP: for each originating node, the number of the newest record that the sender
	 * has.
	 */
	uint64_t has[NODES_MAX];
	/*
	 * SYNC_RECORDS: consecutive event records of node `origin`, with ascending numbers above
	 * `after`. The sender knows of no other records between them.
	 */
	uint8_t origin;
	uint64_t after;
	struct event_record record[RECORDS_PER_MESSAGE_MAX];
};

struct sync_peer {
	bool reachable;
	bool has_gossiped;
	bool behind;		  /* the peer may still lack records */
	ha_time sent_at;	  /* when records were last sent */
	unsigned int unconfirmed; /* messages sent since the peer last reported progress */
	/* number of record messages from the peer that have not been acknowledged yet */
	unsigned int unacked_received;
	/* for each originating node, the newest record that the peer has acknowledged */
	uint64_t has[NODES_MAX];
	uint64_t had[NODES_MAX]; /* the value of `has` one gossip period ago */
	/*
	 * for each originating node, the newest record sent; reset to `has` if messages were lost
	 */
	uint64_t sent[NODES_MAX];
	/*
	 * for each originating node, the number of gossip periods in which the peer has been behind
	 * without catching up
	 */
	uint8_t stuck[NODES_MAX];
};

struct event_sync {
	struct event_sync_config config;
	ha_time gossip_at; /* time of the next gossip to all peers */
	ha_time send_at;   /* time of the next batch of records; HA_TIME_NEVER: nothing to send */
	ha_time next_batch_at; /* earliest time of the next batch */
	/*
	 * When to send an extra gossip message to the peers in `reply_to`. Those peers have just
	 * appeared, or have sent many records that need an acknowledgement.
	 */
	ha_time reply_at;
	node_mask reply_to;
	uint32_t gossips;
	uint64_t local_floor; /* the highest event number that any peer has stored for this node */
	/* the node whose events are sent first in the next batch; rotates for fairness */
	uint8_t first;
	struct sync_peer peers[NODES_MAX];
};

int event_sync_new(const struct event_sync_config *config, ha_time now, struct event_sync **ret)
{
	struct event_sync *re;

	if (config->n_nodes == 0 || config->n_nodes > NODES_MAX ||
	    config->message_max > SYNC_MESSAGE_MAX ||
	    config->message_max <
		    2 * (RECORDS_HEADER_BYTES + EVENT_RECORD_BYTES) + ENCRYPTION_BYTES)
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

struct event_sync *event_sync_free(struct event_sync *re)
{
	free(re);
	return NULL;
}

static void schedule_record_batch(struct event_sync *re, ha_time at)
{
	re->send_at = ha_time_min(re->send_at, ha_time_max(at, re->next_batch_at));
}

static void schedule_gossip_reply(struct event_sync *re, uint8_t peer, ha_time at)
{
	re->reply_at = ha_time_min(re->reply_at, at);
	re->reply_to |= node_bit(peer);
}

void event_sync_on_local_event(struct event_sync *re, ha_time now)
{
	for (uint8_t p = 0; p < re->config.n_nodes; p++)
		re->peers[p].behind = re->peers[p].has_gossiped;
	schedule_record_batch(re, ha_time_add(now, EVENT_SYNC_DELAY_US));
}

void event_sync_set_peer_reachable(struct event_sync *re, uint8_t peer, bool reachable)
{
	if (reachable && !re->peers[peer].reachable)
		/* tell the peer which records this node has */
		schedule_gossip_reply(re, peer, HA_TIME_ZERO);
	re->peers[peer].reachable = reachable;
}

/* ---- message encoding ---- */

static void serialize_gossip(struct codec *c, struct sync_message *b)
{
	codec_u8(c, &b->n);
	codec_validate(c, b->n <= NODES_MAX);
	for (uint8_t i = 0; !c->failed && i < b->n; i++) {
		codec_u64(c, &b->has[i]);
		codec_validate(c, b->has[i] <= NUMBER_MAX);
	}
}

static void serialize_records(struct codec *c, struct sync_message *b)
{
	uint64_t last;

	codec_u8(c, &b->origin);
	codec_u64(c, &b->after);
	codec_u8(c, &b->n);
	codec_validate(c, b->n <= RECORDS_PER_MESSAGE_MAX);
	last = b->after;
	for (uint8_t i = 0; !c->failed && i < b->n; i++) {
		codec_event_record(c, &b->record[i]);
		codec_validate(c, b->record[i].event.origin == b->origin &&
					  b->record[i].local_us >= 0 &&
					  b->record[i].origin_number > last &&
					  b->record[i].origin_number <= NUMBER_MAX);
		last = b->record[i].origin_number;
	}
}

static void serialize_sync_message(struct codec *c, struct sync_message *b)
{
	codec_u8(c, &b->kind);
	if (b->kind == SYNC_GOSSIP)
		serialize_gossip(c, b);
	else if (b->kind == SYNC_RECORDS)
		serialize_records(c, b);
	else
		codec_validate(c, false);
	codec_validate(c, codec_bytes_left(c) == 0);
}

/*
 * Compresses data by writing each run of zero bytes as one zero and the run's length. Event records
 * consist mostly of zeros.
 */
static void compress_zero_runs(struct codec *w, const uint8_t *data, size_t n)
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

static void expand_zero_runs(struct codec *w, struct codec *r)
{
	while (codec_bytes_left(r) > 0 && !w->failed && !r->failed) {
		uint8_t byte = codec_get_u8(r);

		if (byte)
			codec_put_u8(w, byte);
		else
			codec_zeros(w, codec_get_u8(r));
	}
}

static size_t packed_record_size(const struct event_record *record)
{
	uint8_t plain[EVENT_RECORD_BYTES], out[2 * EVENT_RECORD_BYTES];
	struct codec p = codec_writer(plain, sizeof plain), w = codec_writer(out, sizeof out);

	codec_event_record(&p, codec_unconst(record));
	compress_zero_runs(&w, plain, sizeof plain);
	return (size_t)(w.at - out);
}

static size_t pack_sync_message(struct sync_message *b, uint8_t out[static SYNC_MESSAGE_MAX])
{
	uint8_t plain[SYNC_MESSAGE_MAX];
	struct codec p = codec_writer(plain, sizeof plain), w = codec_writer(out, SYNC_MESSAGE_MAX);

	serialize_sync_message(&p, b);
	codec_put_u8(&w, FORMAT_PACKED);
	compress_zero_runs(&w, plain, (size_t)(p.at - plain));
	return (size_t)(w.at - out);
}

static void send_sync_message(struct event_sync *re, uint8_t peer, struct sync_message *b)
{
	uint8_t out[SYNC_MESSAGE_MAX];

	re->config.send(re->config.userdata, peer, out, pack_sync_message(b, out));
}

static void send_encrypted_message(struct event_sync *re, uint8_t peer, struct sync_message *b)
{
	uint8_t packed[SYNC_MESSAGE_MAX], out[SYNC_MESSAGE_MAX + ENCRYPTION_BYTES];
	ssize_t n = event_cipher_encrypt(re->config.cipher, packed, pack_sync_message(b, packed),
					 out + 1);

	out[0] = FORMAT_ENCRYPTED;
	if (n >= 0)
		re->config.send(re->config.userdata, peer, out, (size_t)n + 1);
}

static bool quotes_a_program(const struct event_record *record)
{
	return strstr(record->event.text, QUOTE_OPEN);
}

static struct event_record hide_program_output(struct event_record record)
{
	_cleanup_free_ char *text = quote_hide_in_text(record.event.text);

	memset(record.event.text, 0, sizeof record.event.text);
	(void)snprintf(record.event.text, sizeof record.event.text, "%s", text ?: QUOTE_HIDDEN);
	quote_clean_text(record.event.text, sizeof record.event.text);
	return record;
}

/* Returns the space that a record needs in the larger of the messages of send_records(). */
static size_t sent_record_size(const struct event_record *record)
{
	struct event_record hidden;

	if (!quotes_a_program(record))
		return packed_record_size(record);
	hidden = hide_program_output(*record);
	return MAX(packed_record_size(record), packed_record_size(&hidden));
}

/*
 * The output of a program may contain anything, so it travels only encrypted (BK10). The same
 * records follow without it, for a peer of version 0.11.0. Any other peer drops them as duplicates.
 */
static void send_records(struct event_sync *re, uint8_t peer, struct sync_message *b)
{
	bool has_output = false;

	for (uint8_t i = 0; i < b->n; i++)
		has_output |= quotes_a_program(&b->record[i]);
	if (has_output && re->config.cipher)
		send_encrypted_message(re, peer, b);
	for (uint8_t i = 0; i < b->n; i++)
		if (quotes_a_program(&b->record[i]))
			b->record[i] = hide_program_output(b->record[i]);
	send_sync_message(re, peer, b);
}

static bool parse_sync_message(const void *data, size_t n, struct sync_message *ret)
{
	uint8_t plain[SYNC_MESSAGE_MAX] = {0};
	struct codec r = codec_reader(data, n), w = codec_writer(plain, sizeof plain);

	if (codec_get_u8(&r) != FORMAT_PACKED)
		return false;
	expand_zero_runs(&w, &r);
	if (w.failed || r.failed)
		return false;
	r = codec_reader(plain, (size_t)(w.at - plain));
	serialize_sync_message(&r, ret);
	return !r.failed;
}

static bool decrypt_and_parse_message(const struct event_sync *re, const uint8_t *data, size_t n,
				      struct sync_message *ret)
{
	uint8_t packed[SYNC_MESSAGE_MAX];
	ssize_t length;

	if (n == 0 || data[0] != FORMAT_ENCRYPTED)
		return parse_sync_message(data, n, ret);
	if (!re->config.cipher || n > sizeof packed)
		return false;
	length = event_cipher_decrypt(re->config.cipher, data + 1, n - 1, packed);
	return length >= 0 && parse_sync_message(packed, (size_t)length, ret);
}

/* ---- receiving ---- */

/*
 * Arranges for unconfirmed records to be sent again. Does nothing while recently sent records may
 * still be in transit.
 */
static void rewind_after_lost_messages(struct sync_peer *p, ha_time now)
{
	if (ha_time_since(now, p->sent_at) < EVENT_SYNC_CONFIRM_US)
		return;
	memcpy(p->sent, p->has, sizeof p->sent);
	p->unconfirmed = 0;
}

static void receive_gossip(struct event_sync *re, uint8_t peer, const struct sync_message *b,
			   ha_time now)
{
	struct sync_peer *p = &re->peers[peer];

	for (uint8_t origin = 0; origin < re->config.n_nodes; origin++) {
		uint64_t has = origin < b->n ? b->has[origin] : 0;

		if (has > p->has[origin])
			p->unconfirmed = 0;
		p->has[origin] = has;
		if (p->sent[origin] < has)
			p->sent[origin] = has;
	}
	rewind_after_lost_messages(p, now);
	if (p->has[re->config.self] > re->local_floor)
		re->local_floor = p->has[re->config.self];
	p->has_gossiped = true;
	p->behind = true;
	schedule_record_batch(re, now);
}

static void receive_records(struct event_sync *re, uint8_t peer, const struct sync_message *b,
			    ha_time now)
{
	const struct event_sync_storage *storage = &re->config.storage;
	uint64_t newest = storage->newest(re->config.userdata, b->origin);

	/*
	 * Acknowledge early once several messages have arrived, because the sender may be waiting.
	 * For fewer messages, the next regular gossip is soon enough.
	 */
	if (++re->peers[peer].unacked_received >= EVENT_SYNC_BURST)
		schedule_gossip_reply(re, peer, ha_time_add(now, EVENT_SYNC_PACE_US));
	/*
	 * Ignore records whose origin is this node, even after the loss of the local event file,
	 * because event numbers could otherwise be used twice. Also ignore records that follow a
	 * gap. A gap means that an earlier message was lost, which the sender will notice from the
	 * next gossip.
	 */
	if (b->origin == re->config.self || b->after > newest)
		return;
	for (uint8_t i = 0; i < b->n; i++)
		if (b->record[i].origin_number > newest)
			storage->append(re->config.userdata, &b->record[i]);
}

int event_sync_receive(struct event_sync *re, uint8_t peer, const void *data, size_t n, ha_time now)
{
	struct sync_message b = {0};

	if (peer >= re->config.n_nodes || peer == re->config.self)
		return -EBADMSG;
	if (!decrypt_and_parse_message(re, data, n, &b) ||
	    (b.kind == SYNC_RECORDS && b.origin >= re->config.n_nodes))
		return -EBADMSG;
	if (b.kind == SYNC_GOSSIP)
		receive_gossip(re, peer, &b, now);
	else
		receive_records(re, peer, &b, now);
	return 0;
}

/* ---- sending ---- */

static void send_gossip(struct event_sync *re, uint8_t peer)
{
	struct sync_message b = {.kind = SYNC_GOSSIP, .n = re->config.n_nodes};

	re->peers[peer].unacked_received = 0;
	for (uint8_t origin = 0; origin < b.n; origin++)
		b.has[origin] = re->config.storage.newest(re->config.userdata, origin);
	send_sync_message(re, peer, &b);
}

/*
 * Sends one message with records of `origin` that `peer` lacks. Returns false if no record is
 * missing.
 */
static bool send_missing_records(struct event_sync *re, uint8_t peer, uint8_t origin, ha_time now)
{
	const struct event_sync_storage *storage = &re->config.storage;
	uint64_t *sent = &re->peers[peer].sent[origin];
	struct sync_message b = {.kind = SYNC_RECORDS, .origin = origin, .after = *sent};
	/* reserve twice the header size, because packing may enlarge the header */
	size_t space = re->config.message_max - 2 * RECORDS_HEADER_BYTES - ENCRYPTION_BYTES;
	const struct event_record *record;

	while (b.n < RECORDS_PER_MESSAGE_MAX &&
	       (record = storage->next(re->config.userdata, origin, *sent))) {
		size_t bytes;

		b.record[b.n] = *record;
		storage->prepare_copy(re->config.userdata, &b.record[b.n]);
		bytes = sent_record_size(&b.record[b.n]);
		if (bytes > space)
			break;
		space -= bytes;
		*sent = record->origin_number;
		b.n++;
	}
	if (b.n == 0)
		return false;
	re->peers[peer].sent_at = now;
	send_records(re, peer, &b);
	return true;
}

/*
 * Returns whether this node should send the events of `origin` to `peer`. Normally each node sends
 * only its own events. If `origin` is unreachable, or its events are not reaching `peer`, every
 * node that has those events forwards them. The receiver discards duplicates.
 */
static bool should_forward_origin(const struct event_sync *re, const struct sync_peer *peer,
				  uint8_t origin)
{
	return origin == re->config.self || !re->peers[origin].reachable ||
	       peer->stuck[origin] >= STUCK_PERIODS;
}

static bool send_batch_to_peer(struct event_sync *re, uint8_t peer, ha_time now)
{
	struct sync_peer *p = &re->peers[peer];
	unsigned int n_messages = 0;

	for (uint8_t i = 0; i < re->config.n_nodes; i++) {
		uint8_t origin = (uint8_t)((re->first + i) % re->config.n_nodes);

		if (origin == peer || !should_forward_origin(re, p, origin))
			continue;
		while (n_messages < EVENT_SYNC_BURST && p->unconfirmed < EVENT_SYNC_WINDOW &&
		       send_missing_records(re, peer, origin, now)) {
			p->unconfirmed++;
			n_messages++;
		}
		if (p->unconfirmed >= EVENT_SYNC_WINDOW)
			/* the window is full; sending continues after the peer's next gossip */
			return false;
		if (n_messages == EVENT_SYNC_BURST)
			return true;
	}
	return false;
}

static void send_batches_to_peers(struct event_sync *re, ha_time now)
{
	bool more = false;

	for (uint8_t p = 0; p < re->config.n_nodes; p++) {
		struct sync_peer *peer = &re->peers[p];

		if (p == re->config.self || !peer->reachable || !peer->has_gossiped ||
		    !peer->behind)
			continue;
		peer->behind = send_batch_to_peer(re, p, now);
		more = more || peer->behind;
	}
	if (++re->first >= re->config.n_nodes)
		re->first = 0;
	re->send_at = more ? ha_time_add(now, EVENT_SYNC_PACE_US) : HA_TIME_NEVER;
	re->next_batch_at = ha_time_add(now, re->config.n_nodes * EVENT_SYNC_PER_NODE_US);
}

/*
 * Returns the interval between gossip rounds. Every node gossips to every other node, so large
 * clusters gossip less often. Records that arrive in between are confirmed by an early gossip.
 */
static uint64_t gossip_period_us(const struct event_sync *re)
{
	return EVENT_SYNC_GOSSIP_US * (1 + re->config.n_nodes / EVENT_SYNC_GOSSIP_NODES);
}

static void gossip_to_all_peers(struct event_sync *re)
{
	for (uint8_t p = 0; p < re->config.n_nodes; p++) {
		struct sync_peer *peer = &re->peers[p];

		if (p == re->config.self)
			continue;
		if (!peer->reachable && re->gossips % EVENT_SYNC_ABSENT_GOSSIPS != 0)
			continue;
		send_gossip(re, p);
	}
	re->gossips++;
	re->reply_to = 0;
	re->reply_at = HA_TIME_NEVER;
}

static void send_gossip_replies(struct event_sync *re)
{
	unsigned int p;

	node_mask_for_each (p, re->reply_to) {
		if (re->peers[p].reachable)
			send_gossip(re, (uint8_t)p);
	}
	re->reply_to = 0;
	re->reply_at = HA_TIME_NEVER;
}

static void update_stuck_counters(struct event_sync *re, struct sync_peer *peer, ha_time now)
{
	for (uint8_t origin = 0; origin < re->config.n_nodes; origin++) {
		uint64_t newest = re->config.storage.newest(re->config.userdata, origin);

		if (peer->has[origin] >= newest || peer->has[origin] != peer->had[origin])
			peer->stuck[origin] = 0;
		else if (peer->stuck[origin] < STUCK_PERIODS)
			peer->stuck[origin]++;
		peer->had[origin] = peer->has[origin];
	}
	rewind_after_lost_messages(peer, now);
}

uint64_t event_sync_highest_at_peers(const struct event_sync *re)
{
	return re->local_floor;
}

ha_time event_sync_deadline(const struct event_sync *re)
{
	return ha_time_min(re->gossip_at, ha_time_min(re->send_at, re->reply_at));
}

void event_sync_run_timers(struct event_sync *re, ha_time now)
{
	if (ha_time_reached(re->gossip_at, now)) {
		for (uint8_t p = 0; p < re->config.n_nodes; p++)
			update_stuck_counters(re, &re->peers[p], now);
		gossip_to_all_peers(re);
		re->gossip_at = ha_time_add(now, gossip_period_us(re));
	}
	if (ha_time_reached(re->reply_at, now))
		send_gossip_replies(re);
	if (ha_time_reached(re->send_at, now))
		send_batches_to_peers(re, now);
}
