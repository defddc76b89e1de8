/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests continuation fragments, which omit the peer entries that fragment 0 carries
 * (docs/design/wire.md).
 */

#include "hb/internal.h"
#include "tests/unit/hb_net.h"
#include "tests/unit/test.h"
#include "lib/util/digest.h"

static const struct hb_limits LARGE_CLUSTER = {.n_nodes = 32, .n_groups = 50, .n_resources = 50};

static unsigned int count_fragments(const struct heartbeat *v, bool continuation)
{
	static struct heartbeat_records rows;
	static struct heartbeat part;
	struct hb_cursor cursor = {};
	unsigned int parts = 0, groups = 0;

	do {
		uint8_t body[HB_BODY_MAX];
		size_t n;

		cursor.use_continuation = continuation;
		n = hb_wire_body_encode(v, &LARGE_CLUSTER, &cursor, body, sizeof body);
		assert_true(hb_wire_body_decode(body, n, &LARGE_CLUSTER, &rows, &part));
		assert_int_equal(wire_is_continuation(body, n), continuation && parts > 0);
		assert_int_equal(part.header.n_peers, LARGE_CLUSTER.n_nodes);
		groups += part.n_groups;
		parts++;
	} while (cursor.part > 0);
	assert_int_equal(groups, LARGE_CLUSTER.n_groups);
	return parts;
}

/*
 * Continuation fragments reduce the number of fragments, because in a large cluster the peer
 * entries fill most of a datagram.
 */
TEST(continuations_need_fewer_fragments)
{
	static struct heartbeat_records rows;
	static struct heartbeat v;
	struct rng rng = {1};

	rng_heartbeat(&rng, &LARGE_CLUSTER, false, &rows, &v);
	v.header.n_replies = 0;
	assert_in_range(count_fragments(&v, false), 20, 100);
	assert_in_range(count_fragments(&v, true), 2, count_fragments(&v, false) / 4);
}

/* ---- receiving ---- */

#define FRAGMENTS_MAX 32

static struct hb_limits many_groups_limits(void)
{
	struct hb_limits limits = NET_LIMITS;

	limits.n_groups = 128;
	return limits;
}

static unsigned int encode_fragments(struct net *net, uint64_t sequence, struct datagram *parts)
{
	struct hb_limits limits = many_groups_limits();
	struct hb_cursor cursor = {};
	unsigned int n = 0;

	net_prepare_heartbeat(net, 1, sequence);
	/* Set a marker value that must appear in every received fragment. */
	net->v.header.peer[2].incarnation = sequence;
	do {
		assert_true(n < FRAGMENTS_MAX);
		cursor.use_continuation = true;
		parts[n].n = hb_wire_encode_heartbeat(&net->v, &limits, &net->keys, &cursor,
						      parts[n].data);
		n++;
	} while (cursor.part > 0);
	assert_true(n > 2);
	return n;
}

static int setup(void **state)
{
	struct hb_udp_config config = net_config(0);
	struct rng rng = {4};
	struct net *net;
	int r;

	config.limits = many_groups_limits();
	r = net_setup_config(state, &config);
	net = *state;
	if (r >= 0)
		rng_heartbeat(&rng, &config.limits, false, &net->rows, &net->v);
	net->v.header.n_replies = 0;
	return r;
}

/*
 * Checks that every message reaches the caller with its peer entries filled in. Returns the number
 * of messages.
 */
static unsigned int receive_fragments(struct net *net, unsigned int *ret_groups)
{
	static struct hb_udp_message m;
	unsigned int n = 0;

	*ret_groups = 0;
	while (hb_udp_receive(net->lan, clock_boottime(), &m) == 1) {
		assert_false(m.decoded.continuation);
		assert_int_equal(m.decoded.heartbeat.header.peer[0].incarnation, NET_INC);
		assert_int_equal(m.decoded.heartbeat.header.peer[2].incarnation,
				 m.decoded.sequence);
		*ret_groups += m.repeated ? 0 : m.decoded.heartbeat.n_groups;
		n++;
	}
	return n;
}

TEST(receiver_fills_in_peer_entries, setup, net_teardown)
{
	static struct datagram a[FRAGMENTS_MAX], b[FRAGMENTS_MAX];
	struct net *net = *state;
	unsigned int n = encode_fragments(net, 5, a), groups;

	assert_int_equal(encode_fragments(net, 6, b), n);
	for (unsigned int i = 0; i < n; i++)
		net_send_raw(net, 1, 0, a[i].data, a[i].n);
	for (unsigned int i = 0; i < n; i++)
		net_send_raw(net, 1, 0, b[i].data, b[i].n);
	net_wait(net->lan);
	assert_int_equal(receive_fragments(net, &groups), 2 * n);
	assert_int_equal(groups, 2 * 128);
	/*
	 * When the same fragments arrive on the other link, they count only as evidence that the
	 * link works.
	 */
	for (unsigned int i = 0; i < n; i++)
		net_send_raw(net, 1, 1, b[i].data, b[i].n);
	net_wait(net->lan);
	assert_int_equal(receive_fragments(net, &groups), 1);
	assert_int_equal(groups, 0);
}

/*
 * A continuation is not delivered without fragment 0 of the same heartbeat, because the sender's
 * lease grants would be unknown.
 */
TEST(continuation_needs_first_fragment, setup, net_teardown)
{
	static struct datagram a[FRAGMENTS_MAX], b[FRAGMENTS_MAX];
	struct net *net = *state;
	unsigned int n = encode_fragments(net, 5, a), groups;

	(void)encode_fragments(net, 6, b);
	for (unsigned int i = 1; i < n; i++)
		net_send_raw(net, 1, 0, a[i].data, a[i].n);
	net_wait(net->lan);
	assert_int_equal(receive_fragments(net, &groups), 0);
	net_send_raw(net, 1, 0, a[0].data, a[0].n);
	net_send_raw(net, 1, 0, b[1].data, b[1].n);
	net_wait(net->lan);
	assert_int_equal(receive_fragments(net, &groups), 1);
	/* This fragment is late, but its fragment 0 has arrived. */
	net_send_raw(net, 1, 0, a[1].data, a[1].n);
	net_wait(net->lan);
	assert_int_equal(receive_fragments(net, &groups), 1);
}

/* ---- sending ---- */

/* Lets node 0 send a heartbeat, and returns whether it used continuation fragments. */
static bool sends_continuations(struct net *net, uint64_t sequence)
{
	static struct heartbeat_records rows;
	static struct hb_decoded d;
	struct hb_limits limits = many_groups_limits();
	struct heartbeat own = net->v;
	bool continuation = false;
	uint8_t data[HB_DATAGRAM_MAX];
	ssize_t n;

	own.header.node = 0;
	own.header.incarnation = NET_INC;
	own.header.sequence = sequence;
	hb_udp_send_heartbeat(net->lan, &own, ~(node_mask)0, true, clock_boottime());
	while ((n = recv(net->fd[1][0], data, sizeof data, MSG_DONTWAIT)) > 0) {
		assert_int_equal(hb_wire_decode(&(struct hb_datagram){data, (size_t)n}, &limits,
						&net->keys, &rows, &d),
				 HB_OK);
		continuation |= d.continuation;
	}
	return continuation;
}

TEST(large_heartbeat_is_sent_with_continuations, setup, net_teardown)
{
	assert_true(sends_continuations(*state, 10));
}
