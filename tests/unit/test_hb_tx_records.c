/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests which records of a heartbeat are sent to which peers (docs/design/wire.md). */

#include "tests/unit/hb_random.h"
#include "tests/unit/test.h"

static const struct hb_limits LARGE_CLUSTER = {.n_nodes = 32, .n_groups = 50, .n_resources = 50};

#define NEW_NODE      node_bit(9) /* A node that lacks records. */
#define ALL_PEERS     0xfffffffeU /* All nodes except the sender, node 0. */
#define FRAGMENTS_MAX 100

struct tx_fixture {
	struct hb_tx_state tx_state;
	struct heartbeat_records rows;
	struct heartbeat v;
	/* The remaining fields describe the latest heartbeat. */
	unsigned int parts;		 /* Total number of fragments. */
	unsigned int to[2];		 /* Fragments sent to node 1 and to NEW_NODE. */
	node_mask has_group[50];	 /* By group: the nodes that were sent its record. */
	bool seen[2][FRAGMENTS_MAX + 1]; /* Fragment numbers sent to node 1 and to NEW_NODE. */
};

static void record_fragment(struct tx_fixture *s, const struct heartbeat *part, node_mask to,
			    uint16_t number)
{
	s->parts++;
	assert_true(number < FRAGMENTS_MAX);
	for (unsigned int i = 0; i < 2; i++) {
		if (!(to & (i ? NEW_NODE : node_bit(1))))
			continue;
		s->to[i]++;
		/* The receiver would drop a repeated number as a duplicate. */
		assert_false(s->seen[i][number]);
		s->seen[i][number] = true;
	}
	for (unsigned int g = 0; g < part->n_groups; g++)
		s->has_group[part->first_group + g] |= to;
}

static void send_heartbeat(struct tx_fixture *s, node_mask needs_all, bool beat)
{
	static struct heartbeat_records rows;
	static struct heartbeat part;
	struct hb_cursor *cursor;
	node_mask to;

	s->parts = s->to[0] = s->to[1] = 0;
	memset(s->has_group, 0, sizeof s->has_group);
	memset(s->seen, 0, sizeof s->seen);
	s->v.header.sequence++;
	hb_tx_plan_heartbeat(&s->tx_state, &s->v, &LARGE_CLUSTER,
			     &(struct hb_tx_targets){ALL_PEERS, needs_all, beat});
	while ((cursor = hb_tx_next_part(&s->tx_state, &to))) {
		uint8_t body[HB_BODY_MAX];
		uint16_t number = cursor->part;
		size_t n = hb_wire_body_encode(&s->v, &LARGE_CLUSTER, cursor, body, sizeof body);

		assert_true(hb_wire_body_decode(body, n, &LARGE_CLUSTER, &rows, &part));
		record_fragment(s, &part, to, number);
	}
}

static struct tx_fixture *init_sender(void)
{
	static struct tx_fixture s;
	struct rng rng = {1};

	s = (struct tx_fixture){};
	rng_heartbeat(&rng, &LARGE_CLUSTER, false, &s.rows, &s.v);
	s.v.header.node = 0;
	s.v.header.sequence = 1;
	s.v.header.n_replies = 0;
	s.v.header.installed = (struct view){.epoch = 7, .members = 3, .coordinator = 1};
	send_heartbeat(&s, 0, true);
	return &s;
}

static void change_group(struct tx_fixture *s, unsigned int group)
{
	s->rows.observed_groups[group].since.us ^= 1;
	s->v.header.observed_digest++;
}

/* While nothing changes, each heartbeat has one fragment, and all records are sent in rotation. */
TEST(unchanged_records_rotate)
{
	struct tx_fixture *s = init_sender();
	node_mask had[50] = {0};
	unsigned int beats = 0, missing;

	do {
		send_heartbeat(s, 0, true);
		assert_int_equal(s->parts, 1);
		missing = 0;
		for (unsigned int g = 0; g < 50; g++) {
			had[g] |= s->has_group[g];
			missing += had[g] != ALL_PEERS;
		}
		assert_true(++beats < FRAGMENTS_MAX);
	} while (missing);
	assert_true(beats > 10);
}

/*
 * A changed record is sent to all peers immediately, and is repeated in the next few heartbeats.
 * Unchanged records are not sent with it.
 */
TEST(changed_records_are_sent_at_once)
{
	struct tx_fixture *s = init_sender();

	change_group(s, 3);
	change_group(s, 40);
	send_heartbeat(s, 0, false);
	assert_int_equal(s->parts, 2);
	assert_int_equal(s->has_group[3], ALL_PEERS);
	assert_int_equal(s->has_group[40], ALL_PEERS);
	assert_int_equal(s->has_group[20], 0);
	for (unsigned int beat = 0; beat < HB_TX_REPEAT_COUNT; beat++) {
		send_heartbeat(s, 0, true);
		assert_int_equal(s->has_group[3], ALL_PEERS);
		/* The count includes the next fragment in the rotation. */
		assert_int_equal(s->parts, 3);
	}
	send_heartbeat(s, 0, true);
	assert_int_equal(s->parts, 1);
}

/*
 * In a large cluster, a changed record is sent immediately only by the node that wrote it. If every
 * node forwarded the change, the traffic would be quadratic in the number of nodes.
 */
TEST(only_writer_sends_changed_record)
{
	struct tx_fixture *s = init_sender();

	s->rows.desired_groups[3].version = (struct record_version){7, 1};
	s->v.header.desired_digest++;
	send_heartbeat(s, 0, false);
	assert_int_equal(s->parts, 1);
	s->v.header.installed.coordinator = 0;
	s->rows.desired_groups[4].version = (struct record_version){7, 2};
	s->v.header.desired_digest++;
	send_heartbeat(s, 0, false);
	assert_int_equal(s->has_group[4], ALL_PEERS);
}

/* The full set of records is sent only to a node that is missing some, not to the other nodes. */
TEST(only_lagging_node_gets_all_records)
{
	struct tx_fixture *s = init_sender();

	send_heartbeat(s, NEW_NODE, true);
	for (unsigned int g = 0; g < 50; g++)
		assert_true(s->has_group[g] & NEW_NODE);
	assert_true(s->to[1] > 1);
	assert_int_equal(s->to[0], 1);
}

/* In a small cluster everything fits into one datagram. */
TEST(small_cluster_needs_one_datagram)
{
	static struct heartbeat_records rows;
	struct hb_tx_state tx_state = {};
	struct rng rng = {1};
	struct heartbeat v;
	node_mask to;

	rng_heartbeat(&rng, &SMALL_LIMITS, false, &rows, &v);
	v.header.n_replies = 0;
	for (unsigned int i = 0; i < 5; i++) {
		uint8_t body[HB_BODY_MAX];
		unsigned int parts = 0;
		struct hb_cursor *cursor;

		v.header.observed_digest++;
		rows.observed_groups[0].since.us ^= 1;
		hb_tx_plan_heartbeat(&tx_state, &v, &SMALL_LIMITS,
				     &(struct hb_tx_targets){6, i % 2 ? 4 : 0, i % 3});
		for (; (cursor = hb_tx_next_part(&tx_state, &to)); parts++)
			assert_true(
				hb_wire_body_encode(&v, &SMALL_LIMITS, cursor, body, sizeof body));
		assert_int_equal(parts, 1);
		assert_int_equal(to, 6);
	}
}
