/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The receive path of the UDP transport. A datagram must come from a peer's address on
 * its link, have a valid HMAC and format, and name that peer as its sender. Accepted
 * messages are queued until hb_udp_receive() delivers them to the caller:
 *
 * - A heartbeat that echoes this node's incarnation is "verified". Unless it is a replay
 *   on its link, it is queued if it is the peer's newest, and it replaces the queued
 *   ones if it contains all records. If it has already arrived on another link, the
 *   peer's newest heartbeat is delivered again for this link.
 * - A heartbeat without that echo is "unverified": it was sent before the peer heard
 *   from this node, or recorded before this daemon started. It advances no receive
 *   window. Only each peer's newest is kept, and these are delivered at a limited rate.
 * - An event message must be addressed to this node's incarnation, and is accepted once.
 * - A probe reply is handled in hb/udp/udp_probe.c.
 * - A keyless witness must sign with its own key, which is accepted from no other
 *   address. Its snapshots are handled in hb/udp/udp_witness.c.
 *
 * A datagram that waited in the socket for longer than the heartbeat timeout advances
 * the receive windows but is not delivered. Together with the limit on the datagrams
 * read at once, this absorbs the backlog after a stall without a burst of work.
 */
#include "hb/udp/udp.h"
#include "lib/util/address.h"
#include "lib/util/clock.h"

/* The maximum number of datagrams read from the sockets before any are returned to the caller. */
#define DRAIN_MAX		 1024
#define UNKNOWN_PEER_INTERVAL_US USEC_PER_SEC
/*
 * Reading from the sockets pauses while this many event messages are waiting to be returned to the
 * caller.
 */
#define EVENT_MSGS_MAX 32
/*
 * The rate limit for unverified heartbeats, which are heartbeats that do not echo this node's
 * incarnation. At most this many per peer are returned to the caller within one heartbeat timeout.
 */
#define UNVERIFIED_PER_TIMEOUT 32

static void enqueue_slot(struct udp_queue *q, struct udp_slot *slot)
{
	slot->next = NULL;
	if (q->tail)
		q->tail->next = slot;
	else
		q->head = slot;
	q->tail = slot;
}

static struct udp_slot *dequeue_slot(struct udp_queue *q)
{
	struct udp_slot *slot = q->head;

	if (slot)
		q->head = slot->next;
	if (!q->head)
		q->tail = NULL;
	return slot;
}

static void release_slot(struct hb_udp *udp, struct udp_slot *slot)
{
	if (!slot)
		return;
	slot->next = udp->free;
	udp->free = slot;
	udp->n_free++;
}

/*
 * Copies a received datagram into an unused buffer and returns that buffer. The caller must ensure
 * that an unused buffer is available.
 */
static struct udp_slot *copy_to_new_slot(struct hb_udp *udp, const struct udp_arrival *a)
{
	struct udp_slot *slot = udp->free;

	udp->free = slot->next;
	udp->n_free--;
	slot->n = (uint16_t)a->n;
	slot->link = a->link;
	slot->arrived = a->at;
	slot->key = udp->decoded.key;
	memcpy(slot->data, a->data, a->n);
	return slot;
}

static bool is_arrival_stale(const struct hb_udp *udp, const struct udp_arrival *a)
{
	return ha_time_since(a->now, a->at) > udp->timeout_us;
}

/*
 * Returns whether a heartbeat contains the records of all groups, resources, monitors, volumes and
 * nodes. Such a heartbeat makes earlier ones redundant.
 */
static bool heartbeat_has_all_records(const struct hb_udp *udp, const struct heartbeat *v)
{
	const struct hb_limits *limits = &udp->limits;

	return v->n_groups == limits->n_groups && v->n_resources == limits->n_resources &&
	       v->n_monitors == limits->n_monitors && v->n_volumes == limits->n_volumes &&
	       v->n_nodes == limits->n_nodes;
}

static void drop_pending_parts(struct hb_udp *udp, struct udp_peer *peer)
{
	struct udp_slot *slot;

	while ((slot = dequeue_slot(&peer->pending)))
		release_slot(udp, slot);
}

static bool is_datagram_newer(const struct datagram_id *a, const struct datagram_id *b)
{
	if (a->incarnation != b->incarnation)
		return a->incarnation > b->incarnation;
	return a->sequence > b->sequence;
}

/*
 * Discards the peer's queued unverified heartbeat once a verified heartbeat that is at least as new
 * has arrived. "Verified" means that it echoes this node's incarnation, and so cannot be a
 * recording from before this daemon started.
 */
static void drop_outdated_unverified_heartbeat(struct hb_udp *udp, struct udp_peer *peer,
					       const struct datagram_id *newest)
{
	if (!peer->unverified || is_datagram_newer(&peer->unverified_id, newest))
		return;
	release_slot(udp, peer->unverified);
	peer->unverified = NULL;
}

static void queue_heartbeat_part(struct hb_udp *udp, struct udp_peer *peer,
				 const struct udp_arrival *a)
{
	enqueue_slot(&peer->pending, copy_to_new_slot(udp, a));
	/*
	 * peer->last keeps a copy of the datagram, to be delivered again if a duplicate arrives on
	 * another link. A continuation is unsuitable for that, because it cannot be used without
	 * the first datagram of its heartbeat.
	 */
	if (udp->decoded.continuation)
		return;
	if (!peer->last) {
		peer->last = copy_to_new_slot(udp, a);
		return;
	}
	peer->last->n = (uint16_t)a->n;
	peer->last->key = udp->decoded.key;
	memcpy(peer->last->data, a->data, a->n);
}

static void record_peer_key_and_offload(struct hb_udp *udp, struct udp_peer *peer, ha_time now)
{
	const struct hb_decoded *d = &udp->decoded;

	peer->knows_newest_key = d->newest_key == udp->keys.id[0] || d->key == 0;
	peer->key_seen_at = now;
	if (!d->continuation)
		peer->offload = heartbeat_offload_probers(&d->heartbeat.header) != 0;
}

static void update_arrival_stats(struct hb_udp *udp, struct udp_path *path,
				 const struct udp_arrival *a)
{
	uint64_t gap = ha_time_since(a->at, path->arrived);

	if (path->arrived.us > 0 && udp->late_us > 0 && gap > udp->late_us && !path->offload)
		path->stats.late++;
	if (!udp->decoded.continuation)
		path->offload = heartbeat_offload_probers(&udp->decoded.heartbeat.header) != 0;
	/*
	 * This is the first heartbeat since the link came up, so restart the statistics on gaps
	 * between heartbeats.
	 */
	if (path->arrived.us == 0 || gap >= udp->timeout_us) {
		path->stats.reachable_since = a->at;
		path->stats.gap_us_max = 0;
	} else if (gap > path->stats.gap_us_max) {
		path->stats.gap_us_max = gap;
	}
	path->arrived = path->stats.last_received = ha_time_max(a->at, path->arrived);
	rtt_add_sample(&path->rtt, &udp->decoded.heartbeat.header.peer[udp->self], a->at);
}

/*
 * Handles a heartbeat that has already arrived on another link, and notes that this link works too.
 * A link that lags behind by more than the heartbeat timeout does not count as working.
 */
static void record_duplicate_heartbeat(struct hb_udp *udp, struct udp_peer *peer,
				       const struct udp_arrival *a)
{
	const struct hb_decoded *d = &udp->decoded;

	peer->path[a->link].stats.duplicate++;
	if (!peer->last || is_arrival_stale(udp, a) || d->incarnation != peer->newest.incarnation ||
	    ha_time_since(peer->newest_stamp, d->heartbeat.header.stamp) > udp->timeout_us)
		return;
	peer->repeated |= (uint8_t)(1U << a->link);
}

static struct heartbeat_id get_heartbeat_id(const struct heartbeat_header *header)
{
	return (struct heartbeat_id){header->incarnation, header->sequence, header->stamp};
}

static bool matches_heartbeat_id(const struct heartbeat_header *header,
				 const struct heartbeat_id *id)
{
	return header->incarnation == id->incarnation && header->sequence == id->sequence &&
	       header->stamp.us == id->stamp.us;
}

static void accept_heartbeat_part(struct hb_udp *udp, struct udp_peer *peer,
				  const struct udp_arrival *a, const struct datagram_id *id)
{
	enum rx_order order = rx_classify_datagram(&peer->newest, id);

	update_arrival_stats(udp, &peer->path[a->link], a);
	record_peer_key_and_offload(udp, peer, a->now);
	if (order != RX_NEWER && order != RX_NEW_PART) {
		record_duplicate_heartbeat(udp, peer, a);
		return;
	}
	rx_record_datagram(&peer->newest, id);
	if (!udp->decoded.continuation) {
		peer->received_part0 = get_heartbeat_id(&udp->decoded.heartbeat.header);
		peer->echo = udp->decoded.heartbeat.header.peer[udp->self];
	}
	if (order == RX_NEWER) {
		if (peer->witness || heartbeat_has_all_records(udp, &udp->decoded.heartbeat))
			drop_pending_parts(udp, peer);
		drop_outdated_unverified_heartbeat(udp, peer, id);
		peer->newest_stamp = udp->decoded.heartbeat.header.stamp;
	}
	if (is_arrival_stale(udp, a))
		udp->dropped[HB_DROP_STALE]++;
	else
		queue_heartbeat_part(udp, peer, a);
}

/*
 * Counts a heartbeat that was dropped as outdated. The heartbeat is either a replay, or comes from
 * a peer that was started with an old copy of its state and has not detected that yet (rule P6).
 */
static void count_replay_drop(struct hb_udp *udp, struct udp_peer *peer,
			      const struct udp_arrival *a)
{
	udp->dropped[HB_DROP_REPLAY]++;
	peer->path[a->link].stats.drop_reason = HB_DROP_REPLAY;
	peer->path[a->link].stats.dropped_at = a->at;
}

/*
 * Returns whether the peer is reusing an incarnation number, which happens after a restart from an
 * old state directory. Normally the sequence number and the timestamp rise together. If one value
 * rises while the other falls, the incarnation number was reused. The peer's heartbeats must then
 * be dropped. Our heartbeats keep echoing the peer's previous run, which tells the peer that it has
 * lost its state (rule P6).
 */
static bool peer_reuses_incarnation(const struct udp_peer *peer, const struct datagram_id *id,
				    ha_time stamp)
{
	if (id->incarnation != peer->newest.incarnation || id->sequence == peer->newest.sequence)
		return false;
	return id->sequence < peer->newest.sequence ? ha_time_before(peer->newest_stamp, stamp)
						    : ha_time_before(stamp, peer->newest_stamp);
}

static void receive_verified_heartbeat(struct hb_udp *udp, struct udp_peer *peer,
				       const struct udp_arrival *a, const struct datagram_id *id)
{
	struct udp_path *path = &peer->path[a->link];

	if (peer_reuses_incarnation(peer, id, udp->decoded.heartbeat.header.stamp))
		peer->duplicate_incarnation = id->incarnation;
	if (id->incarnation < peer->newest.incarnation ||
	    id->incarnation == peer->duplicate_incarnation) {
		count_replay_drop(udp, peer, a);
		return;
	}
	switch (link_window_record_datagram(&path->window, id, &path->stats.lost)) {
	case LINK_REPLAY:
		udp->dropped[HB_DROP_REPLAY]++;
		return;
	case LINK_DUPLICATE:
		path->stats.received++;
		path->stats.duplicate++;
		return;
	case LINK_REORDERED:
		path->stats.received++;
		return;
	case LINK_NEW:
	default:
		path->stats.received++;
		/* The limit follows the replay check, so that a recording cannot use it up. */
		if (peer->witness && !udp_admit_witness_heartbeat(peer->witness, a))
			udp->dropped[HB_DROP_RATE]++;
		else
			accept_heartbeat_part(udp, peer, a, id);
	}
}

/*
 * Records in the link statistics that the peer's heartbeat does not echo this node's incarnation.
 * Either the peer does not receive our heartbeats, or its node list differs from ours. A different
 * hash of the safety settings suggests the latter.
 */
static void record_missing_echo(const struct hb_udp *udp, struct hb_link_stats *stats, ha_time at)
{
	stats->no_echo_at = at;
	if (udp->incarnation == 0 || udp->decoded.heartbeat.header.safety_hash == udp->safety_hash)
		return;
	stats->drop_reason = HB_DROP_SENDER;
	stats->dropped_at = at;
}

/*
 * Handles a heartbeat that does not echo this node's incarnation and might therefore be a replay.
 * Only the newest such heartbeat from each peer is kept, so that a replay cannot displace a current
 * heartbeat.
 */
static void receive_unverified_heartbeat(struct hb_udp *udp, struct udp_peer *peer,
					 const struct udp_arrival *a, const struct datagram_id *id)
{
	enum rx_order order = rx_classify_datagram(&peer->newest, id);

	if (order == RX_OLDER || order == RX_DUPLICATE) {
		count_replay_drop(udp, peer, a);
		return;
	}
	peer->path[a->link].stats.received++;
	record_missing_echo(udp, &peer->path[a->link].stats, a->at);
	if (is_arrival_stale(udp, a)) {
		udp->dropped[HB_DROP_STALE]++;
		return;
	}
	record_peer_key_and_offload(udp, peer, a->now);
	if (peer->unverified && !is_datagram_newer(id, &peer->unverified_id))
		return;
	release_slot(udp, peer->unverified);
	peer->unverified = copy_to_new_slot(udp, a);
	peer->unverified_id = *id;
	peer->unverified_arrived = a->at;
}

static void receive_heartbeat(struct hb_udp *udp, struct udp_peer *peer,
			      const struct udp_arrival *a)
{
	struct hb_decoded *d = &udp->decoded;
	const struct datagram_id id = {d->incarnation, d->sequence, d->part};
	struct peer_entry *own = &d->heartbeat.header.peer[udp->self];
	uint64_t echo;

	if (d->continuation && !matches_heartbeat_id(&d->heartbeat.header, &peer->received_part0))
		/*
		 * The first datagram of this heartbeat was lost, so ignore this continuation
		 * datagram. Its records will be sent again.
		 */
		return;
	if (d->continuation)
		*own = peer->echo;
	echo = own->incarnation;
	if (udp->incarnation > 0 && echo == udp->incarnation)
		receive_verified_heartbeat(udp, peer, a, &id);
	else
		receive_unverified_heartbeat(udp, peer, a, &id);
}

static void receive_event_msg(struct hb_udp *udp, struct udp_peer *peer,
			      const struct udp_arrival *a)
{
	const struct hb_decoded *d = &udp->decoded;
	const struct datagram_id id = {.incarnation = d->incarnation, .sequence = d->sequence};
	struct udp_path *path = &peer->path[a->link];

	if (d->event_msg.to != udp->self || d->event_msg.to_incarnation != udp->incarnation ||
	    d->incarnation != peer->newest.incarnation) {
		udp->dropped[HB_DROP_REPLAY]++;
		return;
	}
	switch (event_window_record_message(&peer->event_window, &id)) {
	case RX_OLDER:
		udp->dropped[HB_DROP_REPLAY]++;
		return;
	case RX_DUPLICATE:
		path->stats.received++;
		path->stats.duplicate++;
		return;
	case RX_NEW_PART:
	case RX_NEWER:
	default:
		path->stats.received++;
		enqueue_slot(&udp->event_queue, copy_to_new_slot(udp, a));
	}
}

/* Returns the node that has this address on the link, or NODE_NONE. */
static uint8_t find_node_by_source(const struct hb_udp *udp, uint8_t link,
				   const union udp_address *source)
{
	for (uint8_t n = 0; n < udp->limits.n_nodes; n++) {
		const struct udp_path *path = &udp->peer[n].path[link];

		if (path->address_bytes > 0 && address_equal(&path->address, source))
			return n;
	}
	return NODE_NONE;
}

static enum hb_drop_reason decode_arrival(struct hb_udp *udp, const struct udp_arrival *a,
					  const struct hb_keys *keys)
{
	return hb_wire_decode(&(struct hb_datagram){a->data, a->n}, &udp->limits, keys,
			      &udp->records, &udp->decoded);
}

static bool may_peer_send(const struct udp_peer *peer, const struct hb_decoded *d)
{
	if (peer->witness)
		return udp_may_witness_send(d);
	return d->type == HB_MESSAGE_HEARTBEAT || d->type == HB_MESSAGE_EVENTS;
}

/* Processes a datagram that came from the address of `node`. */
static enum hb_drop_reason receive_peer_message(struct hb_udp *udp, uint8_t node,
						const struct udp_arrival *a)
{
	struct hb_decoded *d = &udp->decoded;
	struct udp_peer *peer = &udp->peer[node];
	const struct hb_keys *keys = peer->witness ? &peer->witness->key : &udp->keys;
	enum hb_drop_reason reason = decode_arrival(udp, a, keys);

	/*
	 * The sender named in the datagram is not the node at this address. It may be our own
	 * datagram, reflected back.
	 */
	if (reason == HB_OK && d->from != node)
		reason = HB_DROP_SENDER;
	if (reason == HB_OK && !may_peer_send(peer, d))
		reason = HB_DROP_FORMAT;
	if (reason != HB_OK) {
		peer->path[a->link].stats.drop_reason = reason;
		peer->path[a->link].stats.dropped_at = a->at;
		return reason;
	}
	if (d->type == HB_MESSAGE_EVENTS)
		receive_event_msg(udp, peer, a);
	else if (d->type == HB_MESSAGE_SNAPSHOT)
		udp_receive_snapshot_chunk(peer->witness, &d->chunk);
	else if (d->type == HB_MESSAGE_CONFIG_REPLY)
		udp_receive_config_chunk(peer->witness, &d->chunk);
	else
		receive_heartbeat(udp, peer, a);
	return HB_OK;
}

/* Decodes a datagram with the cluster keys, or with the key of the witness that it names. */
static enum hb_drop_reason decode_from_any_peer(struct hb_udp *udp, const struct udp_arrival *a)
{
	enum hb_drop_reason reason = decode_arrival(udp, a, &udp->keys);
	unsigned int n;

	node_mask_for_each (n, udp->witnesses) {
		if (reason != HB_DROP_KEY)
			break;
		reason = decode_arrival(udp, a, &udp->peer[n].witness->key);
		/* Reported as a forgery, so that the caller limits the rate of these checks. */
		if (reason == HB_OK && udp->decoded.from != n)
			return HB_DROP_HMAC;
	}
	return reason;
}

/*
 * Drops a datagram from an unknown address. For diagnostics, the function checks whether the sender
 * is a cluster node that is not using its configured address. That check computes an HMAC, so it
 * runs at most once per second.
 */
static enum hb_drop_reason receive_from_unknown_address(struct hb_udp *udp,
							const struct udp_arrival *a,
							const union udp_address *source)
{
	struct hb_link_stats *stats;
	enum hb_drop_reason reason;

	if (!ha_time_reached(udp->unknown_peer_at, a->now))
		return HB_DROP_SENDER;
	reason = decode_from_any_peer(udp, a);
	if (reason == HB_OK || reason == HB_DROP_HMAC)
		udp->unknown_peer_at = ha_time_add(a->now, UNKNOWN_PEER_INTERVAL_US);
	if (reason != HB_OK || udp->decoded.from == udp->self)
		return HB_DROP_SENDER;
	stats = &udp->peer[udp->decoded.from].path[a->link].stats;
	stats->drop_reason = HB_DROP_ADDRESS;
	stats->dropped_at = a->at;
	stats->unexpected_address = source->storage;
	return HB_DROP_ADDRESS;
}

static enum hb_drop_reason dispatch_datagram(struct hb_udp *udp, const struct udp_arrival *a,
					     const union udp_address *source)
{
	uint8_t node = find_node_by_source(udp, a->link, source);

	if (node == NODE_NONE)
		return receive_from_unknown_address(udp, a, source);
	if (!hb_is_probe_datagram(a->data, a->n))
		return receive_peer_message(udp, node, a);
	/* A former full node at a witness's address may still have the cluster key. */
	if (udp->peer[node].witness)
		return HB_DROP_KEY;
	return udp_receive_probe_reply(udp, node, a);
}

/*
 * Returns the time at which the kernel received the datagram, converted to the clock of `now`, but
 * no earlier than `earliest`. The kernel's timestamp uses the wall clock, which may have been
 * adjusted since. Without the lower bound, a forward jump of that clock would make all queued
 * datagrams look older than they are.
 */
static ha_time compute_arrival_time(struct msghdr *message, uint64_t wall_us, ha_time earliest,
				    ha_time now)
{
	struct cmsghdr *c;
	struct timespec t;
	uint64_t at, waited;

	for (c = CMSG_FIRSTHDR(message); c; c = CMSG_NXTHDR(message, c)) {
		if (c->cmsg_level != SOL_SOCKET || c->cmsg_type != SCM_TIMESTAMPNS)
			continue;
		memcpy(&t, CMSG_DATA(c), sizeof t);
		at = (uint64_t)t.tv_sec * USEC_PER_SEC + (uint64_t)t.tv_nsec / 1000;
		waited = wall_us > at ? wall_us - at : 0;
		return ha_time_max((ha_time){now.us > waited ? now.us - waited : 0}, earliest);
	}
	return now;
}

void udp_reset_rx_buffer(struct udp_rx_batch *in, unsigned int i)
{
	in->iov[i] = (struct iovec){in->data[i], sizeof in->data[i]};
	in->message[i].msg_hdr = (struct msghdr){.msg_name = &in->source[i],
						 .msg_namelen = sizeof in->source[i],
						 .msg_iov = &in->iov[i],
						 .msg_iovlen = 1,
						 .msg_control = in->control[i],
						 .msg_controllen = sizeof in->control[i]};
}

/* Reads up to `max` datagrams of one link. Returns their number. */
static unsigned int drain_link_socket(struct hb_udp *udp, uint8_t link, unsigned int max,
				      ha_time now)
{
	struct udp_rx_batch *in = &udp->in;
	int count = recvmmsg(udp->link[link].fd, in->message, max, MSG_DONTWAIT, NULL);
	uint64_t wall_us;

	if (count <= 0)
		return 0;
	wall_us = clock_wall_us();
	for (int i = 0; i < count; i++) {
		struct msghdr *m = &in->message[i].msg_hdr;
		struct udp_arrival a = {
			.data = in->data[i],
			.n = in->message[i].msg_len,
			.link = link,
			.at = compute_arrival_time(m, wall_us, udp->link[link].drained_at, now),
			.now = now};
		enum hb_drop_reason reason = HB_DROP_SIZE;

		if (!(m->msg_flags & MSG_TRUNC))
			reason = dispatch_datagram(udp, &a, &in->source[i]);
		if (reason != HB_OK)
			udp->dropped[reason]++;
		udp_reset_rx_buffer(in, (unsigned int)i);
	}
	return (unsigned int)count;
}

static unsigned int count_queued_event_msgs(const struct hb_udp *udp)
{
	unsigned int n = 0;

	for (const struct udp_slot *s = udp->event_queue.head; s; s = s->next)
		n++;
	return n;
}

/* Reads the links round-robin, so that a flood on one cannot starve the others. */
static void drain_all_sockets(struct hb_udp *udp, ha_time now)
{
	unsigned int left = DRAIN_MAX;
	uint8_t more = 0;

	for (uint8_t k = 0; k < udp->n_links; k++)
		more |= (uint8_t)(udp->link[k].fd >= 0 ? 1U << k : 0);
	while (more && left > 0) {
		uint8_t k = udp->first_link;
		/* A datagram may need two buffers: one in the queue, and one for peer->last. */
		unsigned int max = udp->n_free / 2, n;

		max = max < RX_BATCH ? max : RX_BATCH;
		max = max < left ? max : left;
		if (max == 0 || count_queued_event_msgs(udp) >= EVENT_MSGS_MAX)
			/*
			 * Leave the remaining datagrams in the sockets until the caller has fetched
			 * the queued ones.
			 */
			return;
		udp->first_link = (uint8_t)((k + 1) % udp->n_links);
		if (!(more & 1U << k))
			continue;
		n = drain_link_socket(udp, k, max, now);
		left -= n;
		if (n < max) {
			more &= (uint8_t) ~(1U << k);
			udp->link[k].drained_at = now;
		}
	}
}

/*
 * Dequeues the peer's unverified heartbeat, which is one that does not echo this node's
 * incarnation. Returns NULL if none is queued, if the heartbeat is stale, or if the rate limit has
 * been reached.
 */
static struct udp_slot *dequeue_unverified_heartbeat(struct hb_udp *udp, struct udp_peer *peer,
						     ha_time now)
{
	struct udp_slot *slot = peer->unverified;

	if (!slot || !ha_time_reached(peer->unverified_from, now))
		return NULL;
	peer->unverified = NULL;
	if (ha_time_since(now, peer->unverified_arrived) > udp->timeout_us) {
		release_slot(udp, slot);
		return NULL;
	}
	peer->unverified_from = ha_time_add(now, udp->timeout_us / UNVERIFIED_PER_TIMEOUT);
	return slot;
}

/*
 * Returns the next queued datagram to decode for the caller, or NULL if there is none. Sets
 * ret->link and ret->repeated.
 */
static const struct udp_slot *next_slot_to_deliver(struct hb_udp *udp, ha_time now,
						   struct hb_udp_message *ret)
{
	ret->repeated = false;
	for (uint8_t n = 0; n < udp->limits.n_nodes; n++) {
		struct udp_peer *peer = &udp->peer[n];

		udp->delivered = dequeue_unverified_heartbeat(udp, peer, now)
					 ?: dequeue_slot(&peer->pending);
		if (udp->delivered)
			break;
		if (peer->repeated) {
			ret->link = (uint8_t)__builtin_ctz(peer->repeated);
			ret->repeated = true;
			peer->repeated &= (uint8_t)(peer->repeated - 1);
			return peer->last;
		}
	}
	if (!udp->delivered)
		udp->delivered = dequeue_slot(&udp->event_queue);
	if (udp->delivered)
		ret->link = udp->delivered->link;
	return udp->delivered;
}

/*
 * Fills in the per-peer entries that a continuation datagram omits, using the entries saved from
 * the first datagram of the heartbeat. Returns false if the saved entries belong to another
 * heartbeat.
 */
static bool fill_in_omitted_peer_entries(const struct hb_udp *udp, struct udp_peer *peer,
					 struct hb_decoded *d)
{
	struct heartbeat *v = &d->heartbeat;

	if (d->continuation && !matches_heartbeat_id(&v->header, &peer->delivered_part0))
		return false;
	if (d->continuation) {
		memcpy(v->header.peer, peer->entries, sizeof peer->entries);
		d->continuation = false;
	} else if (v->header.peer[udp->self].incarnation == udp->incarnation) {
		memcpy(peer->entries, v->header.peer, sizeof peer->entries);
		peer->delivered_part0 = get_heartbeat_id(&v->header);
	}
	return true;
}

static bool decode_queued_datagram(struct hb_udp *udp, const struct udp_slot *slot,
				   struct hb_decoded *ret)
{
	/*
	 * Decoding succeeded on arrival, but can fail now if a configuration reload has changed the
	 * groups, resources or other objects.
	 */
	if (wire_decode_authenticated(slot->data, slot->n, &udp->limits, &udp->records, ret) !=
	    HB_OK)
		return false;
	ret->key = slot->key;
	return ret->type != HB_MESSAGE_HEARTBEAT ||
	       fill_in_omitted_peer_entries(udp, &udp->peer[ret->from], ret);
}

int hb_udp_receive(struct hb_udp *udp, ha_time now, struct hb_udp_message *ret)
{
	const struct udp_slot *slot;

	release_slot(udp, udp->delivered);
	udp->delivered = NULL;
	if (!udp->delivering) {
		drain_all_sockets(udp, now);
		udp->delivering = true;
	}
	while ((slot = next_slot_to_deliver(udp, now, ret))) {
		ret->arrived = slot->arrived;
		if (decode_queued_datagram(udp, slot, &ret->decoded))
			return 1;
		release_slot(udp, udp->delivered);
		udp->delivered = NULL;
	}
	/*
	 * Deliver probe replies after heartbeats, because a reply shows whether the daemon that
	 * sent the newest heartbeat is still making progress (rule K11).
	 */
	if (udp_next_probe_reply(udp, ret))
		return 1;
	if (udp_next_snapshot(udp, ret) || udp_next_config_reply(udp, ret))
		return 1;
	udp->delivering = false;
	return 0;
}
