/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests that in-memory event journals converge over a network that loses, duplicates and reorders
 * packets.
 */
#include "agent/daemon/peer/event_sync.h"
#include "lib/store/internal.h"

#include "include/hb.h"
#include "lib/util/quote.h"
#include "tests/unit/test.h"

#include <endian.h>
#include <errno.h>
#include <string.h>

#define N		 4
#define RECORDS_MAX	 4096
#define FLIGHT_MAX	 4096
#define STEP_US		 10000
#define FORMAT_ENCRYPTED 4
#define OUTPUT		 "password-in-the-output"

struct node {
	struct event_sync *re;
	struct cluster_sim *sim;
	uint8_t id;
	bool down;
	struct event_cipher cipher;  /* Without keys, the node is like one of version 0.11.0. */
	size_t n, capacity, dropped; /* models the store's ring as a list with a start index */
	struct event_record records[RECORDS_MAX];
};

struct packet {
	uint8_t from, to;
	size_t n;
	uint8_t data[HB_EVENT_MSG_MAX];
};

struct cluster_sim {
	ha_time now;
	uint64_t random;
	unsigned int loss_percent;
	bool keeps_order;
	uint64_t sent_bytes, sent_messages;
	size_t n_in_flight;
	struct packet *in_flight;
	struct node nodes[N];
};

static unsigned int random_below(struct cluster_sim *w, unsigned int below)
{
	w->random = w->random * 6364136223846793005ULL + 1442695040888963407ULL;
	return (unsigned int)(w->random >> 33) % below;
}

static uint64_t journal_newest(void *userdata, uint8_t origin)
{
	const struct node *node = userdata;
	uint64_t best = 0;

	for (size_t i = 0; i < node->n; i++)
		if (node->records[i].event.origin == origin &&
		    node->records[i].origin_number > best)
			best = node->records[i].origin_number;
	return best;
}

static const struct event_record *journal_next(void *userdata, uint8_t origin, uint64_t after)
{
	const struct node *node = userdata;
	const struct event_record *best = NULL;

	for (size_t i = node->dropped; i < node->n; i++) {
		const struct event_record *r = &node->records[i];

		if (r->event.origin == origin && r->origin_number > after &&
		    (!best || r->origin_number < best->origin_number))
			best = r;
	}
	return best;
}

static void journal_prepare_send(void *userdata, struct event_record *copy)
{
	const struct node *node = userdata;

	copy->local_us = (int64_t)node->sim->now.us - copy->local_us;
}

static void journal_append(void *userdata, const struct event_record *record)
{
	struct node *node = userdata;

	assert_true(node->n < RECORDS_MAX);
	assert_true(record->origin_number > journal_newest(node, record->event.origin));
	node->records[node->n] = *record;
	node->records[node->n].local_us = (int64_t)node->sim->now.us - record->local_us;
	node->records[node->n].number = node->n + 1;
	node->n++;
	if (node->n - node->dropped > node->capacity)
		node->dropped++;
}

static void send_lossy(void *userdata, uint8_t peer, const void *data, size_t n)
{
	struct node *node = userdata;
	struct cluster_sim *w = node->sim;
	struct packet *p;

	assert_true(n <= HB_EVENT_MSG_MAX);
	assert_null(memmem(data, n, OUTPUT, strlen(OUTPUT)));
	w->sent_bytes += n;
	w->sent_messages++;
	if (node->down || random_below(w, 100) < w->loss_percent)
		return;
	assert_true(w->n_in_flight < FLIGHT_MAX);
	p = &w->in_flight[w->n_in_flight++];
	*p = (struct packet){.from = node->id, .to = peer, .n = n};
	memcpy(p->data, data, n);
}

static void start_node(struct cluster_sim *w, uint8_t id, size_t capacity)
{
	struct node *node = &w->nodes[id];
	const struct event_sync_config config = {
		.self = id,
		.n_nodes = N,
		.message_max = HB_EVENT_MSG_MAX,
		.storage = {.newest = journal_newest,
			    .next = journal_next,
			    .prepare_copy = journal_prepare_send,
			    .append = journal_append},
		.cipher = &node->cipher,
		.send = send_lossy,
		.userdata = node,
	};

	node->id = id;
	node->sim = w;
	node->capacity = capacity;
	node->re = event_sync_free(node->re);
	assert_int_equal(event_sync_new(&config, w->now, &node->re), 0);
}

static struct cluster_sim *sim_new(unsigned int loss_percent, size_t capacity)
{
	struct cluster_sim *w = calloc(1, sizeof *w);

	assert_non_null(w);
	w->now = (ha_time){1000000};
	w->random = 42 + loss_percent;
	w->loss_percent = loss_percent;
	w->in_flight = calloc(FLIGHT_MAX, sizeof *w->in_flight);
	assert_non_null(w->in_flight);
	for (uint8_t i = 0; i < N; i++)
		start_node(w, i, capacity);
	for (uint8_t i = 0; i < N; i++)
		for (uint8_t p = 0; p < N; p++)
			if (p != i)
				event_sync_set_peer_reachable(w->nodes[i].re, p, true);
	return w;
}

static void sim_free(struct cluster_sim *w)
{
	for (uint8_t i = 0; i < N; i++)
		event_sync_free(w->nodes[i].re);
	free(w->in_flight);
	free(w);
}

static void emit_event(struct cluster_sim *w, uint8_t id, unsigned int arg)
{
	struct node *node = &w->nodes[id];
	struct event_record r = {
		.event = {.at = w->now,
			  .id = EVENT_NODE_REACHABLE,
			  .group = UINT16_MAX,
			  .resource = UINT16_MAX,
			  .origin = id,
			  .node = NODE_NONE,
			  .arg = {arg}},
		.number = node->n + 1,
		/* As in a real store, the record numbers have gaps. */
		.origin_number = journal_newest(node, id) + 1 + (arg % 7 == 0 ? 1000 : 0),
		.origin_incarnation = 1,
		.wall_us = 1700000000000000 + w->now.us,
	};

	journal_append(node, &r);
	event_sync_on_local_event(node->re, w->now);
}

static void deliver_packets(struct cluster_sim *w)
{
	static struct packet now[FLIGHT_MAX];
	size_t n = w->n_in_flight;

	memcpy(now, w->in_flight, n * sizeof *now);
	w->n_in_flight = 0;
	for (size_t i = 0; i < n; i++) { /* randomly reorder some packets */
		if (w->keeps_order || random_below(w, 20) != 0)
			continue;
		size_t k = random_below(w, (unsigned int)n);
		struct packet p = now[i];

		now[i] = now[k];
		now[k] = p;
	}
	for (size_t i = 0; i < n; i++) {
		struct node *to = &w->nodes[now[i].to];
		unsigned int times = w->loss_percent && random_below(w, 10) == 0 ? 2 : 1;
		bool is_unreadable = now[i].data[0] == FORMAT_ENCRYPTED && to->cipher.n == 0;

		for (unsigned int t = 0; t < times && !to->down; t++)
			assert_int_equal(event_sync_receive(to->re, now[i].from, now[i].data,
							    now[i].n, w->now),
					 is_unreadable ? -EBADMSG : 0);
	}
}

static void run_sim_for(struct cluster_sim *w, uint64_t us)
{
	ha_time end = ha_time_add(w->now, us);

	while (ha_time_before(w->now, end)) {
		w->now = ha_time_add(w->now, STEP_US);
		deliver_packets(w);
		for (uint8_t i = 0; i < N; i++)
			if (!w->nodes[i].down &&
			    ha_time_reached(event_sync_deadline(w->nodes[i].re), w->now))
				event_sync_run_timers(w->nodes[i].re, w->now);
	}
}

static bool journals_match(const struct cluster_sim *w, uint8_t a, uint8_t b)
{
	for (uint8_t origin = 0; origin < N; origin++)
		if (journal_newest((void *)(uintptr_t)&w->nodes[a], origin) !=
		    journal_newest((void *)(uintptr_t)&w->nodes[b], origin))
			return false;
	return true;
}

/*
 * Checks a node's journal. Each record must be present once, in the order in which its origin wrote
 * it, and with its original time. All simulated nodes share one clock.
 */
static void check_journal(const struct node *node)
{
	uint64_t last[N] = {0};

	for (size_t i = 0; i < node->n; i++) {
		const struct event_record *r = &node->records[i];

		assert_true(r->origin_number > last[r->event.origin]);
		last[r->event.origin] = r->origin_number;
		assert_in_range(r->local_us, r->event.at.us, r->event.at.us + (N - 1) * STEP_US);
	}
}

TEST(journals_converge_despite_loss)
{
	static const unsigned int losses[] = {0, 10, 30, 60};

	for (size_t l = 0; l < sizeof losses / sizeof losses[0]; l++) {
		struct cluster_sim *w = sim_new(losses[l], RECORDS_MAX);
		unsigned int seconds = 0;

		for (unsigned int i = 0; i < 200; i++) {
			emit_event(w, (uint8_t)random_below(w, N), i);
			run_sim_for(w, 20000);
		}
		for (; seconds < 300; seconds++) {
			run_sim_for(w, USEC_PER_SEC);
			if (journals_match(w, 0, 1) && journals_match(w, 0, 2) &&
			    journals_match(w, 0, 3))
				break;
		}
		assert_true(seconds < 300);
		for (uint8_t i = 0; i < N; i++) {
			check_journal(&w->nodes[i]);
			assert_int_equal(w->nodes[i].n, 200);
		}
		sim_free(w);
	}
}

/* Event records consist mostly of zeros, so many of them fit into one datagram. */
TEST(records_are_packed_into_few_datagrams)
{
	struct cluster_sim *w = sim_new(0, RECORDS_MAX);

	run_sim_for(w, 3 * USEC_PER_SEC);
	w->sent_messages = 0;
	for (unsigned int i = 0; i < 100; i++)
		emit_event(w, 0, i);
	run_sim_for(w, 500000);
	for (uint8_t i = 0; i < N; i++)
		assert_int_equal(w->nodes[i].n, 100);
	assert_in_range(w->sent_messages, 3 * 7, 3 * 15 + N * N);
	sim_free(w);
}

/*
 * Without packet loss, peers receive a new event within milliseconds, without waiting for the next
 * gossip message.
 */
TEST(new_event_is_sent_immediately)
{
	struct cluster_sim *w = sim_new(0, RECORDS_MAX);

	run_sim_for(w, 3 * USEC_PER_SEC);
	emit_event(w, 2, 1);
	run_sim_for(w, 50000);
	for (uint8_t i = 0; i < N; i++)
		assert_int_equal(w->nodes[i].n, 1);
	sim_free(w);
}

static void set_down(struct cluster_sim *w, uint8_t id, bool down)
{
	w->nodes[id].down = down;
	for (uint8_t i = 0; i < N; i++)
		if (i != id) {
			event_sync_set_peer_reachable(w->nodes[i].re, id, !down);
			event_sync_set_peer_reachable(w->nodes[id].re, i, !down);
		}
}

/* Node 0 sends its events only to node 1 and dies. Node 1 relays them to the others. */
TEST(events_of_dead_node_are_relayed)
{
	struct cluster_sim *w = sim_new(0, RECORDS_MAX);

	set_down(w, 2, true);
	set_down(w, 3, true);
	run_sim_for(w, 2 * USEC_PER_SEC);
	for (unsigned int i = 1; i <= 30; i++)
		emit_event(w, 0, i);
	run_sim_for(w, 4 * USEC_PER_SEC); /* reordered records are resent after the next gossip */
	assert_int_equal(w->nodes[1].n, 30);
	set_down(w, 0, true);
	w->nodes[2].down = w->nodes[3].down = false;
	for (uint8_t i = 1; i < N; i++)
		for (uint8_t p = 1; p < N; p++)
			if (p != i)
				event_sync_set_peer_reachable(w->nodes[i].re, p, true);
	run_sim_for(w, 3 * USEC_PER_SEC);
	assert_int_equal(w->nodes[2].n, 30);
	assert_int_equal(w->nodes[3].n, 30);
	sim_free(w);
}

/* If only the link between two nodes is dead, a third node relays their events. */
TEST(third_node_relays_around_dead_link)
{
	struct cluster_sim *w = sim_new(0, RECORDS_MAX);

	event_sync_set_peer_reachable(w->nodes[0].re, 1, false);
	event_sync_set_peer_reachable(w->nodes[1].re, 0, false);
	run_sim_for(w, 2 * USEC_PER_SEC);
	emit_event(w, 0, 1);
	run_sim_for(w, 8 * USEC_PER_SEC);
	assert_int_equal(w->nodes[1].n, 1);
	sim_free(w);
}

/* After a long absence, a node receives only the records that are still in the ring. */
TEST(late_node_gets_only_retained_events)
{
	struct cluster_sim *w = sim_new(0, 100);

	emit_event(w, 0, 1);
	run_sim_for(w, 2 * USEC_PER_SEC);
	set_down(w, 3, true);
	for (unsigned int i = 2; i < 502; i++)
		emit_event(w, 0, i);
	run_sim_for(w, 2 * USEC_PER_SEC);
	set_down(w, 3, false);
	run_sim_for(w, 5 * USEC_PER_SEC);
	assert_true(journals_match(w, 0, 3));
	check_journal(&w->nodes[3]);
	assert_int_equal(w->nodes[3].n, 101);
	sim_free(w);
}

/* A long backlog is sent in bounded bursts and does not flood the network. */
TEST(backlog_is_sent_in_bounded_bursts)
{
	struct cluster_sim *w = sim_new(0, RECORDS_MAX);
	size_t before;

	set_down(w, 3, true);
	run_sim_for(w, USEC_PER_SEC);
	for (unsigned int i = 1; i <= 1000; i++)
		emit_event(w, 0, i);
	run_sim_for(w, 20 * USEC_PER_SEC);
	set_down(w, 3, false);
	run_sim_for(w, 100000); /* the first gossip */
	before = w->nodes[3].n;
	w->sent_messages = 0;
	run_sim_for(w, 100000);
	assert_true(w->nodes[3].n - before <= 6 * EVENT_SYNC_BURST * 16);
	assert_true(w->nodes[3].n > before);
	run_sim_for(w, 20 * USEC_PER_SEC);
	assert_int_equal(w->nodes[3].n, 1000);
	/* Nothing is sent repeatedly: the total is 250 messages with records, plus the gossip. */
	assert_true(w->sent_messages < 250 + 100 + 21 * N * N * 4);
	sim_free(w);
}

/* An idle cluster sends only gossip. No records are sent to a peer before its first gossip. */
TEST(idle_cluster_sends_only_gossip)
{
	struct cluster_sim *w = sim_new(0, RECORDS_MAX);

	emit_event(w, 0, 1);
	run_sim_for(w, 5 * USEC_PER_SEC);
	w->sent_messages = 0;
	run_sim_for(w, 10 * USEC_PER_SEC);
	assert_in_range(w->sent_messages, 9 * N * (N - 1), 11 * N * (N - 1));
	set_down(w, 3, true);
	w->sent_messages = 0;
	run_sim_for(w, 16 * USEC_PER_SEC);
	/* Three nodes gossip with each other, and occasionally with the unreachable one. */
	assert_in_range(w->sent_messages, 15 * 6, 17 * 6 + 3 * 3 + 3);
	sim_free(w);
}

/* ---- many nodes ---- */

#define LARGE_CLUSTER 32

static void count_message(void *userdata, uint8_t peer, const void *, size_t)
{
	struct node *node = userdata;

	(void)peer;
	node->sim->sent_messages++;
}

/*
 * When many nodes start together, each logs hundreds of events within a second. These are sent in
 * batches, and receiving a message does not trigger a broadcast.
 */
TEST(large_cluster_batches_events)
{
	struct cluster_sim *w = sim_new(0, RECORDS_MAX);
	struct node *node = &w->nodes[0];
	const struct event_sync_config config = {
		.n_nodes = LARGE_CLUSTER,
		.message_max = HB_EVENT_MSG_MAX,
		.storage = {.newest = journal_newest,
			    .next = journal_next,
			    .prepare_copy = journal_prepare_send,
			    .append = journal_append},
		.send = count_message,
		.userdata = node,
	};

	event_sync_free(node->re);
	assert_int_equal(event_sync_new(&config, w->now, &node->re), 0);
	for (unsigned int i = 0; i < 200; i++) {
		if (i % 6 == 0 && i / 6 + 1 < LARGE_CLUSTER)
			event_sync_set_peer_reachable(node->re, (uint8_t)(i / 6 + 1), true);
		/* Each peer reports that it has all records. */
		for (uint8_t p = 1; i % 100 == 50 && p < LARGE_CLUSTER; p++) {
			/* A zero is followed by the length of its run. */
			const uint8_t gossip[] = {2,
						  1,
						  LARGE_CLUSTER,
						  0,
						  7,
						  (uint8_t)journal_newest(node, 0),
						  0,
						  8 * (LARGE_CLUSTER - 1)};

			assert_int_equal(
				event_sync_receive(node->re, p, gossip, sizeof gossip, w->now), 0);
		}
		emit_event(w, 0, i);
		w->now = ha_time_add(w->now, STEP_US);
		if (ha_time_reached(event_sync_deadline(node->re), w->now))
			event_sync_run_timers(node->re, w->now);
	}
	/* The number of messages is only slightly above the minimum needed to carry the records. */
	assert_in_range(w->sent_messages, LARGE_CLUSTER, 22 * LARGE_CLUSTER);
	sim_free(w);
}

TEST(lost_own_events_are_not_fetched_back)
{
	struct cluster_sim *w = sim_new(0, RECORDS_MAX);

	for (unsigned int i = 1; i <= 10; i++)
		emit_event(w, 0, i);
	run_sim_for(w, 2 * USEC_PER_SEC);
	w->nodes[0].n = 0; /* the event file is lost and the daemon restarts */
	start_node(w, 0, RECORDS_MAX);
	for (uint8_t p = 1; p < N; p++)
		event_sync_set_peer_reachable(w->nodes[0].re, p, true);
	run_sim_for(w, 2 * USEC_PER_SEC);
	/* the node does not recover its own events from its peers */
	assert_int_equal(w->nodes[0].n, 0);
	assert_true(event_sync_highest_at_peers(w->nodes[0].re) == journal_newest(&w->nodes[1], 0));
	sim_free(w);
}

TEST(malformed_messages_are_rejected)
{
	struct cluster_sim *w = sim_new(0, RECORDS_MAX);
	struct event_sync *re = w->nodes[1].re;
	uint8_t message[HB_EVENT_MSG_MAX];
	struct packet good = {0};

	run_sim_for(w, 2 * USEC_PER_SEC);
	emit_event(w, 0, 1);
	emit_event(w, 0, 2);
	w->now = ha_time_add(w->now, STEP_US);
	event_sync_run_timers(w->nodes[0].re, w->now);
	for (size_t i = 0; i < w->n_in_flight; i++)
		if (w->in_flight[i].to == 1 && w->in_flight[i].data[1] == 2)
			good = w->in_flight[i];
	/* the message holds both records */
	assert_in_range(good.n, 50, 2 * EVENT_RECORD_BYTES / 2);
	for (size_t n = 0; n < good.n; n++) /* every truncated message is rejected */
		assert_int_equal(event_sync_receive(re, 0, good.data, n, w->now), -EBADMSG);
	for (size_t i = 0; i < good.n; i++) { /* a flipped byte is rejected or harmless */
		memcpy(message, good.data, good.n);
		message[i] ^= 0xff;
		if (event_sync_receive(re, 0, message, good.n, w->now) < 0)
			continue;
		assert_true(w->nodes[1].n <= 2);
		w->nodes[1].n = 0;
	}
	assert_int_equal(event_sync_receive(re, 1, good.data, good.n, w->now), -EBADMSG);
	assert_int_equal(event_sync_receive(re, N, good.data, good.n, w->now), -EBADMSG);
	assert_int_equal(event_sync_receive(re, 0, good.data, good.n, w->now), 0);
	assert_int_equal(w->nodes[1].n, 2);
	sim_free(w);
}

/* ---- work per loop iteration ---- */

static uint64_t ring_newest(void *userdata, uint8_t origin)
{
	return event_memory_origin_newest(userdata, origin);
}

static const struct event_record *ring_next(void *userdata, uint8_t origin, uint64_t after)
{
	return event_memory_origin_next(userdata, origin, after);
}

static void ring_prepare_send(void *userdata, struct event_record *copy)
{
	(void)userdata, (void)copy;
}

static void ring_append(void *userdata, const struct event_record *record)
{
	event_memory_append(userdata, record);
}

static void discard_message(void *userdata, uint8_t peer, const void *data, size_t n)
{
	(void)userdata, (void)peer, (void)data, (void)n;
}

/*
 * Returns the largest number of records scanned in one loop iteration. Only a few records in the
 * ring come from the node in question, and their numbers have gaps, as they do after restarts. The
 * peer reports record numbers that are not in the ring.
 */
static uint64_t max_records_scanned(uint32_t capacity)
{
	const uint8_t gossip[] = {2, 1, 2, 0, 7, 7, 0, 7, 7};
	struct event_memory *memory;
	struct event_sync *re;
	ha_time now = {1000000};
	uint64_t most = 0;

	assert_int_equal(event_memory_new(capacity, &memory), 0);
	for (uint64_t i = 1; i <= 3ULL * capacity; i++) {
		struct event_record record = {
			.event.origin = i % 1000 ? 1 : 0, .number = i, .origin_number = 5000 * i};

		event_memory_append(memory, &record);
	}
	const struct event_sync_config config = {.n_nodes = 2,
						 .message_max = HB_EVENT_MSG_MAX,
						 .storage = {.newest = ring_newest,
							     .next = ring_next,
							     .prepare_copy = ring_prepare_send,
							     .append = ring_append},
						 .send = discard_message,
						 .userdata = memory};

	assert_int_equal(event_sync_new(&config, now, &re), 0);
	event_sync_set_peer_reachable(re, 1, true);
	assert_int_equal(event_sync_receive(re, 1, gossip, sizeof gossip, now), 0);
	for (unsigned int iteration = 0; iteration < 1000; iteration++) {
		uint64_t before = memory->search_steps;

		now = ha_time_add(now, EVENT_SYNC_PACE_US);
		event_sync_run_timers(re, now);
		before = memory->search_steps - before;
		most = before > most ? before : most;
	}
	assert_true(most > 0);
	event_sync_free(re);
	event_memory_free(memory);
	return most;
}

TEST(work_per_iteration_is_bounded)
{
	/* Each record sent costs a binary search of the ring and a scan of one or two blocks. */
	assert_in_range(max_records_scanned(8192), 1, 3000);
	assert_in_range(max_records_scanned(1 << 18), 1, 3000);
}

/* Node 1 has the same key, node 2 is further in a key rotation, and node 3 cannot decrypt. */
TEST(output_of_a_program_travels_only_encrypted)
{
	static const char text[] = "failed: " QUOTE_OPEN OUTPUT QUOTE_CLOSE;
	const struct hb_keys old = {.n = 1, .key = {{1}}}, both = {.n = 2, .key = {{2}, {1}}};
	struct cluster_sim *w = sim_new(0, RECORDS_MAX);

	w->keeps_order = true;
	event_cipher_set_keys(&w->nodes[0].cipher, &old);
	event_cipher_set_keys(&w->nodes[1].cipher, &old);
	event_cipher_set_keys(&w->nodes[2].cipher, &both);
	for (unsigned int i = 0; i < 40; i++) {
		emit_event(w, 0, i);
		strcpy(w->nodes[0].records[i].event.text, text);
	}
	run_sim_for(w, 2 * USEC_PER_SEC);
	for (uint8_t id = 1; id < N; id++) {
		assert_int_equal(w->nodes[id].n, 40);
		for (size_t i = 0; i < 40; i++)
			assert_string_equal(w->nodes[id].records[i].event.text,
					    id < 3 ? text : "failed: " QUOTE_HIDDEN);
	}
	sim_free(w);
}
