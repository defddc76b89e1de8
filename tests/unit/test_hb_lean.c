/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Parts that leave out what part 0 says of each peer (docs/wire.md, Parts). */

#include "hb/internal.h"
#include "tests/unit/hb_net.h"
#include "tests/unit/test.h"
#include "util/digest.h"

static const struct hb_limits CROWD = {.n_nodes = 32, .n_groups = 50, .n_resources = 50};

static unsigned int count_parts(const struct vector *v, bool lean)
{
	static struct vector_rows rows;
	static struct vector part;
	struct hb_cursor cursor = {};
	unsigned int parts = 0, groups = 0;

	do {
		uint8_t body[HB_BODY_MAX];
		size_t n;

		cursor.lean = lean;
		n = hb_wire_body_encode(v, &CROWD, &cursor, body, sizeof body);
		assert_true(hb_wire_body_decode(body, n, &CROWD, &rows, &part));
		assert_int_equal(wire_is_lean(body, n), lean && parts > 0);
		assert_int_equal(part.head.n_peers, CROWD.n_nodes);
		groups += part.n_groups;
		parts++;
	} while (cursor.part > 0);
	assert_int_equal(groups, CROWD.n_groups);
	return parts;
}

/* With many nodes that is most of a datagram. */
TEST(fewer_parts)
{
	static struct vector_rows rows;
	static struct vector v;
	struct rng rng = {1};

	rng_vector(&rng, &CROWD, false, &rows, &v);
	v.head.n_answers = 0;
	assert_in_range(count_parts(&v, false), 20, 100);
	assert_in_range(count_parts(&v, true), 2, count_parts(&v, false) / 4);
}

/* ---- received ---- */

#define PARTS_MAX 32

static struct hb_limits crowded(void)
{
	struct hb_limits limits = NET_LIMITS;

	limits.n_groups = 128;
	return limits;
}

static unsigned int encode(struct net *net, uint64_t sequence, struct datagram *parts)
{
	struct hb_limits limits = crowded();
	struct hb_cursor cursor = {};
	unsigned int n = 0;

	net_vector(net, 1, sequence);
	net->v.head.peer[2].incarnation = sequence; /* to be found in all parts */
	do {
		assert_true(n < PARTS_MAX);
		cursor.lean = true;
		parts[n].n =
			hb_wire_encode_vector(&net->v, &limits, &net->keys, &cursor, parts[n].data);
		n++;
	} while (cursor.part > 0);
	assert_true(n > 2);
	return n;
}

static int setup(void **state)
{
	struct hb_lan_config config = net_config(0);
	struct rng rng = {4};
	struct net *net;
	int r;

	config.limits = crowded();
	r = net_setup_config(state, &config);
	net = *state;
	if (r >= 0)
		rng_vector(&rng, &config.limits, false, &net->rows, &net->v);
	net->v.head.n_answers = 0;
	return r;
}

/* Each message is whole for the caller. Returns how many there were. */
static unsigned int receive(struct net *net, unsigned int *ret_groups)
{
	static struct hb_lan_message m;
	unsigned int n = 0;

	*ret_groups = 0;
	while (hb_lan_receive(net->lan, clock_boot(), &m) == 1) {
		assert_false(m.decoded.lean);
		assert_int_equal(m.decoded.vector.head.peer[0].incarnation, NET_INC);
		assert_int_equal(m.decoded.vector.head.peer[2].incarnation, m.decoded.sequence);
		*ret_groups += m.repeated ? 0 : m.decoded.vector.n_groups;
		n++;
	}
	return n;
}

TEST(filled_in, setup, net_teardown)
{
	static struct datagram a[PARTS_MAX], b[PARTS_MAX];
	struct net *net = *state;
	unsigned int n = encode(net, 5, a), groups;

	assert_int_equal(encode(net, 6, b), n);
	for (unsigned int i = 0; i < n; i++)
		net_put(net, 1, 0, a[i].data, a[i].n);
	for (unsigned int i = 0; i < n; i++)
		net_put(net, 1, 0, b[i].data, b[i].n);
	net_wait(net->lan);
	assert_int_equal(receive(net, &groups), 2 * n);
	assert_int_equal(groups, 2 * 128);
	/* by another link it is only a sign of life */
	for (unsigned int i = 0; i < n; i++)
		net_put(net, 1, 1, b[i].data, b[i].n);
	net_wait(net->lan);
	assert_int_equal(receive(net, &groups), 1);
	assert_int_equal(groups, 0);
}

/* Without part 0, or with that of another vector, nobody knows what the sender grants. */
TEST(part_0_lost, setup, net_teardown)
{
	static struct datagram a[PARTS_MAX], b[PARTS_MAX];
	struct net *net = *state;
	unsigned int n = encode(net, 5, a), groups;

	(void)encode(net, 6, b);
	for (unsigned int i = 1; i < n; i++)
		net_put(net, 1, 0, a[i].data, a[i].n);
	net_wait(net->lan);
	assert_int_equal(receive(net, &groups), 0);
	net_put(net, 1, 0, a[0].data, a[0].n);
	net_put(net, 1, 0, b[1].data, b[1].n);
	net_wait(net->lan);
	assert_int_equal(receive(net, &groups), 1);
	net_put(net, 1, 0, a[1].data, a[1].n); /* late, but of the vector that was heard */
	net_wait(net->lan);
	assert_int_equal(receive(net, &groups), 1);
}

/* ---- sent ---- */

/* Whether node 0 sends lean parts, by the second datagram of a vector. */
static bool sends_lean(struct net *net, uint64_t sequence)
{
	static struct vector_rows rows;
	static struct hb_decoded d;
	struct hb_limits limits = crowded();
	struct vector own = net->v;
	bool lean = false;
	uint8_t data[HB_DATAGRAM_MAX];
	ssize_t n;

	own.head.node = 0;
	own.head.incarnation = NET_INC;
	own.head.sequence = sequence;
	hb_lan_send(net->lan, &own, ~(node_mask)0, true, clock_boot());
	while ((n = recv(net->fd[1][0], data, sizeof data, MSG_DONTWAIT)) > 0) {
		assert_int_equal(hb_wire_decode(&(struct hb_datagram){data, (size_t)n}, &limits,
						&net->keys, &rows, &d),
				 HB_OK);
		lean |= d.lean;
	}
	return lean;
}

/* Signs it as a version without lean parts does. */
static void make_old(const struct net *net, struct datagram *d)
{
	uint8_t digest[DIGEST_BYTES];

	d->data[5] = WIRE_MINOR_LEAN - 1;
	digest_hmac(net->keys.key[0], HB_KEY_BYTES, d->data, d->n - WIRE_MAC_BYTES, digest);
	memcpy(d->data + d->n - WIRE_MAC_BYTES, digest, WIRE_MAC_BYTES);
}

TEST(old_version, setup, net_teardown)
{
	static struct datagram parts[PARTS_MAX];
	struct net *net = *state;
	unsigned int groups;

	assert_true(sends_lean(net, 10));
	(void)encode(net, 5, parts);
	make_old(net, &parts[0]);
	net_put(net, 1, 0, parts[0].data, parts[0].n);
	net_wait(net->lan);
	assert_int_equal(receive(net, &groups), 1);
	assert_false(sends_lean(net, 11));
	(void)encode(net, 6, parts); /* it was upgraded */
	net_put(net, 1, 0, parts[0].data, parts[0].n);
	net_wait(net->lan);
	assert_int_equal(receive(net, &groups), 1);
	assert_true(sends_lean(net, 12));
}
