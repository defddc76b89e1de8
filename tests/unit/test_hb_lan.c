/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the LAN path takes in and what it refuses; bare sockets play the peers. */

#include "tests/unit/hb_net.h"
#include "tests/unit/hb_probe.h"

#define LAN_TEST(what) TEST_WITH(what, struct net *net, net_setup, net_teardown)

#define assert_refused(why, n) assert_int_equal(hb_lan_refused(net->lan, HB_REFUSED_##why), n)

/* Of all that was sent, so many vectors of node 1 are news. */
#define assert_fresh(n) assert_int_equal(net_receive_all(net).fresh[1], n)

/* Nothing of what node 1 has sent is handed out, not even as a sign of life. */
static void assert_unheard(struct net *net)
{
	struct heard h = net_receive_all(net);

	assert_int_equal(h.fresh[1] + h.repeated[1], 0);
}

/* Of node 1, by the mask of `links`, up to `sequence`. */
static void assert_heard(struct heard h, unsigned int fresh, unsigned int repeated, uint8_t links,
			 uint64_t sequence)
{
	assert_int_equal(h.fresh[1], fresh);
	assert_int_equal(h.repeated[1], repeated);
	assert_int_equal(h.links[1], links);
	assert_int_equal(h.sequence[1], sequence);
}

LAN_TEST(one_beat)
{
	struct heard none = {};

	assert_false(net_readable(net->lan));
	net_hear(net->lan, clock_boot(), &none);
	assert_heard(none, 0, 0, 0, 0);
	net_beat(net, 1, 1, 1);
	assert_heard(net_receive(net->lan, NULL), 1, 0, 1, 1);
	assert_false(net_readable(net->lan));
	assert_int_equal(net_stats(net, 1, 0).received, 1);
	assert_true(net_stats(net, 1, 0).last_heard.us > 0 && net_stats(net, 1, 0).open);
	assert_int_equal(net_stats(net, 1, 1).received, 0);
}

/* Every path must show its life, but each vector is news only once. */
LAN_TEST(two_links)
{
	for (uint64_t sequence = 1; sequence <= 50; sequence++) {
		net_beat(net, 1, sequence, 1);
		assert_heard(net_receive_all(net), 1, 0, 1, sequence);
		net_beat(net, 1, sequence, 2);
		assert_heard(net_receive_all(net), 0, 1, 2, sequence);
	}
	assert_int_equal(net_stats(net, 1, 0).duplicate, 0);
	assert_int_equal(net_stats(net, 1, 1).duplicate, 50);
	assert_int_equal(net_stats(net, 1, 1).received, 50);
	assert_refused(REPLAY, 0);
}

/* A slower link lags some beats: it is alive, and what it brings late is never handed out. */
LAN_TEST(lagging_link)
{
	net_beat(net, 1, 100, 1);
	net_beat(net, 1, 103, 1);
	net_receive_all(net);
	net_beat(net, 1, 100, 2);
	assert_heard(net_receive_all(net), 0, 1, 2, 103);
	net_beat(net, 1, 500, 1); /* the stamps are 1 ms apart, the timeout is 200 ms */
	net_receive_all(net);
	net_beat(net, 1, 103, 2);
	assert_unheard(net);
}

LAN_TEST(replay)
{
	struct datagram old = net_beat(net, 1, 10, 3);
	struct datagram newest = net_beat(net, 1, 11, 3);

	assert_int_equal(net_receive_all(net).sequence[1], 11);
	for (unsigned int i = 0; i < 10; i++)
		net_send(net, 1, 3, old);
	assert_unheard(net);
	assert_refused(REPLAY, 20);
	/* the newest one again and again shows no life either */
	for (unsigned int i = 0; i < 10; i++)
		net_send(net, 1, 3, newest);
	assert_unheard(net);
	assert_int_equal(net_stats(net, 1, 0).duplicate + net_stats(net, 1, 1).duplicate, 22);
	/* a restarted peer, and then its former life */
	net_vector(net, 1, 1);
	net->v.head.incarnation++;
	net_send(net, 1, 1, net_datagram(net));
	assert_fresh(1);
	net_beat(net, 1, 12, 3);
	assert_unheard(net);
	assert_refused(REPLAY, 22);
}

/* The largest vector: all of its parts come through, once, by whichever link is first. */
TEST(parts, NULL, net_teardown)
{
	struct hb_lan_config config = net_config(0);
	static struct datagram parts[HB_PARTS_MAX];
	struct rng rng = {4};
	struct heard h = {};
	struct net *net;
	unsigned int n;

	config.limits.n_groups = GROUPS_MAX;
	config.limits.n_resources = RESOURCES_MAX;
	net_setup_config(state, &config);
	net = *state;
	rng_vector(&rng, &config.limits, true, &net->rows, &net->v);
	net_vector(net, 1, 5);
	n = net_encode(net, &config.limits, parts);
	assert_true(n > 3);
	for (unsigned int i = 0; i < n; i++) {
		net_send(net, 1, 1U << i % 2, parts[i]);
		net_send(net, 1, 2U >> i % 2, parts[n - 1 - i]);
	}
	UNTIL (h.fresh[1] >= n)
		net_hear(net->lan, clock_boot(), &h);
	assert_int_equal(h.fresh[1], n);
	/* then one part a beat, in turn */
	for (unsigned int i = 0; i < n; i++) {
		net_vector(net, 1, 6 + i);
		net_encode(net, &config.limits, parts);
		net_send(net, 1, 1, parts[i]);
		h = net_receive(net->lan, NULL);
		assert_int_equal(h.fresh[1], 1);
		assert_int_equal(h.sequence[1], 6 + i);
	}
}

/* After a stall the backlog of both links is one vector, and the sign of life of both. */
/* pytest: root */
/* Only CAP_NET_ADMIN allows a receive buffer beyond net.core.rmem_max. */
LAN_TEST(backlog)
{
	for (uint64_t sequence = 1; sequence <= 400; sequence++)
		net_beat(net, 1, sequence, 3);
	assert_heard(net_receive(net->lan, NULL), 1, 1, 3, 400);
	assert_int_equal(net_stats(net, 1, 0).lost + net_stats(net, 1, 1).lost, 0);
	assert_int_equal(net_stats(net, 1, 0).received, 400);
	assert_int_equal(net_stats(net, 1, 0).late, 0);
}

static void outwait_timeout(void)
{
	ha_time start = clock_boot();

	WAIT_FOR(us_since(start) > NET_TIMEOUT + 1000);
}

/* What waited for longer than the timeout is no news, but it is not new later on either. */
LAN_TEST(stale)
{
	struct datagram first = net_beat(net, 1, 1, 3);

	net_beat(net, 1, 2, 3);
	outwait_timeout();
	assert_heard(net_receive(net->lan, NULL), 0, 0, 0, 0);
	assert_refused(STALE, 2);
	net_send(net, 1, 1, first);
	assert_unheard(net);
	assert_refused(REPLAY, 1);
	net_beat(net, 1, 3, 1);
	assert_fresh(1);
	assert_int_equal(net_stats(net, 1, 0).lost, 0);
}

static void put_unverified(struct net *net, uint64_t incarnation, uint64_t sequence)
{
	net_vector(net, 1, sequence);
	net->v.head.incarnation = incarnation;
	net->v.head.peer[0].incarnation = NET_INC - 1; /* it knows our former life only */
	net_send(net, 1, 1, net_datagram(net));
}

/* Recorded before our start: does not stand in the way of what the peer says now. */
LAN_TEST(unverified)
{
	put_unverified(net, NET_PEER_INC - 2, 100);
	assert_fresh(1);
	put_unverified(net, NET_PEER_INC + 5, 100); /* a peer whose state was lost meanwhile */
	net_beat(net, 1, 1, 1);
	assert_true(net_receive_all(net).fresh[1] >= 1);
	assert_int_equal(net_stats(net, 1, 0).received, 3);
	assert_int_equal(net_stats(net, 1, 0).lost, 0);
	net_beat(net, 1, 2, 1);
	assert_true(net_receive_all(net).fresh[1] >= 1);
	assert_refused(REPLAY, 0);
	/* but what is older than what the peer verifiably said is refused */
	put_unverified(net, NET_PEER_INC, 2);
	put_unverified(net, NET_PEER_INC - 1, 9999);
	net_receive_all(net);
	assert_refused(REPLAY, 2);
	assert_int_equal(net_stats(net, 1, 0).refusal, HB_REFUSED_REPLAY);
}

/* However many of them come, the core sees few; and the newest, which is the peer's own. */
LAN_TEST(unverified_bound)
{
	ha_time start = clock_boot();
	uint64_t taken_us;
	unsigned int handed = 0;
	uint64_t sequence = 0;

	for (int i = 0; i < 50; i++) {
		struct heard h;

		put_unverified(net, NET_PEER_INC, 1000 + (unsigned int)i);
		for (unsigned int k = 0; k < 20; k++)
			put_unverified(net, NET_PEER_INC - 1, k);
		h = net_receive_all(net);
		handed += h.fresh[1];
		if (h.fresh[1])
			assert_true(h.sequence[1] >= 1000 && h.sequence[1] > sequence);
		sequence = h.fresh[1] ? h.sequence[1] : sequence;
	}
	taken_us = us_since(start);
	assert_true(handed >= 1);
	assert_true(handed <= 1 + taken_us / (NET_TIMEOUT / 32));
}

/* Our own datagrams, or another node's, sent to us from a peer's address; strangers. */
LAN_TEST(reflection)
{
	int stranger = socket_at(SOCK_DGRAM, net_ip(50, 0), NET_PORT);
	struct datagram d;

	for (unsigned int k = 0; k < NET_LINKS; k++) {
		ssize_t n = recv(net->fd[1][k], d.data, sizeof d.data, 0); /* of net_setup() */

		assert_true(n > 0);
		net_put(net, 1, k, d.data, (size_t)n);
	}
	assert_fresh(0);
	assert_refused(SENDER, 2);
	net_vector(net, 1, 1);
	d = net_datagram(net);
	net_send(net, 2, 1, d); /* node 1's from node 2's address */
	assert_fresh(0);
	assert_refused(SENDER, 3);
	for (int i = 0; i < 2; i++) /* one a second is looked at, to tell who has another address */
		assert_true(sent_to(stranger, net_ip(0, 0), NET_PORT, d.data, d.n));
	assert_int_equal(close(stranger), 0);
	assert_fresh(0);
	assert_refused(SENDER, 4);
	assert_refused(ADDRESS, 1);
	assert_int_equal(net_stats(net, 1, 0).refusal, HB_REFUSED_ADDRESS);
	net_send(net, 1, 1, d); /* it was good all the same */
	assert_fresh(1);
}

LAN_TEST(refused)
{
	static const uint8_t large[2000] = {0x48, 0x46, 0x68, 0x62};
	struct hb_limits other = NET_LIMITS;
	struct datagram d;

	net_vector(net, 1, 1);
	d = net_datagram(net);
	net_put(net, 1, 0, large, sizeof large);
	net_put(net, 1, 0, large, 0);
	net_put(net, 1, 0, d.data, d.n - 1);
	net_put(net, 1, 0, "x", 1);
	d.data[d.n - 1] ^= 1;
	net_put(net, 1, 1, d.data, d.n);
	d.data[d.n - 1] ^= 1;
	d.data[0] ^= 1;
	net_put(net, 1, 1, d.data, d.n);
	d.data[0] ^= 1;
	d.data[4]++;
	net_put(net, 1, 1, d.data, d.n);
	net->keys = keys_of('3', 0);
	net_send(net, 1, 2, net_datagram(net));
	net->keys = keys_of('1', 0);
	other.cluster_id++;
	(void)net_encode(net, &other, &d);
	net_put(net, 1, 1, d.data, d.n);
	net->v.head.mode = 77;
	net_send(net, 1, 2, net_datagram(net));
	net->v.head.mode = NODE_MODE_ONLINE;
	assert_unheard(net);
	assert_refused(SIZE, 4);
	assert_refused(HMAC, 1);
	assert_refused(MAGIC, 1);
	assert_refused(CLUSTER, 1);
	assert_refused(VERSION, 1);
	assert_refused(KEY, 1);
	assert_refused(FORMAT, 1);
	assert_int_equal(net_stats(net, 1, 0).received, 0);
	assert_int_equal(net_stats(net, 1, 1).received, 0);
	/* the newest of them is remembered until something good comes after it */
	assert_int_equal(net_stats(net, 1, 0).refusal, HB_REFUSED_SIZE);
	assert_int_equal(net_stats(net, 1, 1).refusal, HB_REFUSED_FORMAT);
	assert_true(net_stats(net, 1, 1).refused_at.us > 0);
	assert_int_equal(net_stats(net, 2, 1).refusal, HB_OK);
	net_beat(net, 1, 1, 3);
	assert_fresh(1);
	assert_true(
		ha_time_before(net_stats(net, 1, 1).refused_at, net_stats(net, 1, 1).last_heard));
}

/* A copy of a state directory that is one start old: a second life has the number of the last one,
 * and is not taken for it when its sequence has grown enough. */
LAN_TEST(second_life)
{
	for (unsigned int later = 0; later < 2; later++) { /* on the same boot, or after another */
		uint64_t incarnation = NET_PEER_INC + later;

		for (uint64_t sequence = 1; sequence < 40; sequence++) {
			bool second = sequence >= 20;

			net_vector(net, 1, second ? sequence - 15 : sequence);
			net->v.head.incarnation = incarnation;
			if (second)
				net->v.head.stamp.us = later ? sequence : 1000000 + sequence;
			net_send(net, 1, 1, net_datagram(net));
			assert_int_equal(net_receive_all(net).fresh[1], !second);
		}
		assert_int_equal(net_stats(net, 1, 0).refusal, HB_REFUSED_REPLAY);
	}
	net_vector(net, 1, 1);
	net->v.head.incarnation = NET_PEER_INC + 2; /* it has learned it */
	net_send(net, 1, 1, net_datagram(net));
	assert_int_equal(net_receive_all(net).fresh[1], 1);
}

/* It is heard, and does not know of us; or takes us for somebody else. */
LAN_TEST(unheard)
{
	net->v.head.safety_hash = 0; /* as ours */
	put_unverified(net, NET_PEER_INC, 1);
	net_receive_all(net);
	assert_true(net_stats(net, 1, 0).unheard_at.us > 0);
	assert_int_equal(net_stats(net, 1, 0).refusal, HB_OK);
	net->v.head.safety_hash = 1;
	put_unverified(net, NET_PEER_INC, 2);
	net_receive_all(net);
	assert_int_equal(net_stats(net, 1, 0).refusal, HB_REFUSED_SENDER);
}

/* One call looks at a bounded number, and the peer on the other link gets its share. */
LAN_TEST(flood)
{
	unsigned int sent = 1500;

	for (unsigned int i = 0; i < sent; i++)
		net_put(net, 1, 0, "flood", 5);
	net_beat(net, 1, 1, 2);
	assert_int_equal(net_receive(net->lan, NULL).fresh[1], 1);
	assert_true(hb_lan_refused(net->lan, HB_REFUSED_SIZE) <= 1024);
	assert_true(net_readable(net->lan));
	net_receive_all(net);
	assert_refused(SIZE, sent);
}

static void beat_at(struct net *net, uint64_t sequence, ha_time now)
{
	net_beat(net, 1, sequence, 1);
	assert_int_equal(net_receive(net->lan, &now).fresh[1], 1);
}

LAN_TEST(lost_and_late)
{
	ha_time now = {USEC_PER_SEC * 1000};
	static const uint64_t gaps_us[] = {0, 50000, 90000, 150000, 40000};

	for (unsigned int i = 0; i < COUNT(gaps_us); i++) {
		now = ha_time_add(now, gaps_us[i]); /* late: over 100 ms, half of the timeout */
		beat_at(net, 1 + i * 3, now);
	}
	assert_in_range(net_stats(net, 1, 0).gap_us_max, 149000, 151000);
	now = ha_time_add(now, 500000); /* a loss, after which both are counted anew */
	beat_at(net, 16, now);
	assert_int_equal(net_stats(net, 1, 0).late, 2);
	assert_int_equal(net_stats(net, 1, 0).gap_us_max, 0);
	for (unsigned int i = 17; i < 37; i++) {
		beat_at(net, i, now);
	}
	assert_int_equal(net_stats(net, 1, 0).lost, 10);
	assert_int_equal(net_stats(net, 1, 0).received, 26);
}

/* Rule K20: after the offer of a lull no vector is late. */
LAN_TEST(lull_is_not_late)
{
	for (unsigned int i = 1; i <= 4; i++) {
		ha_time now = {USEC_PER_SEC * 1000 + i * 250000};

		net_vector(net, 1, i);
		net->v.head.peer[1].paths = i < 3;
		net_send(net, 1, 1, net_datagram(net));
		assert_int_equal(net_receive(net->lan, &now).fresh[1], 1);
		assert_int_equal(net_stats(net, 1, 0).late, i == 4);
	}
}

/* Another configuration: what is late by it. */
LAN_TEST(reconfigured)
{
	struct hb_limits limits = NET_LIMITS;
	ha_time now = {USEC_PER_SEC * 1000};

	hb_lan_set_timing(net->lan, 2 * NET_TIMEOUT, 50);
	for (unsigned int i = 1; i < 4; i++) {
		now = ha_time_add(now, i == 3 ? 250000 : 150000); /* late: over 200 ms now */
		beat_at(net, i, now);
	}
	assert_int_equal(net_stats(net, 1, 0).late, 1);
	/* a peer with other objects is heard all the same */
	limits.objects_hash = net->v.head.objects_hash + 1;
	limits.n_groups++;
	hb_lan_set_objects(net->lan, &limits);
	beat_at(net, 4, now);
}

static void put_blob(struct net *net, uint64_t sequence, uint64_t to_incarnation, uint8_t to)
{
	struct hb_blob blob = {.from = 1,
			       .to = to,
			       .incarnation = NET_PEER_INC,
			       .to_incarnation = to_incarnation,
			       .sequence = sequence,
			       .data = (const uint8_t *)"event",
			       .n = 5};
	uint8_t datagram[HB_DATAGRAM_MAX];
	int n = hb_wire_encode_blob(&blob, &NET_LIMITS, &net->keys, datagram);

	assert_true(n > 0);
	net_put(net, 1, 0, datagram, (size_t)n);
	net_put(net, 1, 1, datagram, (size_t)n);
}

LAN_TEST(blobs)
{
	put_blob(net, 1, NET_INC, 0); /* before we know who speaks */
	assert_int_equal(net_receive_all(net).blobs, 0);
	net_beat(net, 1, 1, 3);
	net_receive_all(net);
	for (unsigned int i = 0; i < 200; i++) /* far more than are kept at a time */
		put_blob(net, 2 + i, NET_INC, 0);
	assert_int_equal(net_receive_all(net).blobs, 200);
	assert_int_equal(net_stats(net, 1, 0).duplicate + net_stats(net, 1, 1).duplicate, 201);
	put_blob(net, 150, NET_INC, 0);	    /* recorded */
	put_blob(net, 3, NET_INC, 0);	    /* long ago */
	put_blob(net, 300, NET_INC - 1, 0); /* meant for our former life */
	put_blob(net, 301, NET_INC, 2);	    /* or for another node */
	assert_int_equal(net_receive_all(net).blobs, 0);
	assert_refused(REPLAY, 8);
}

/* ---- the kernel path: node 0 probes, a bare socket plays the kernel of a peer ---- */

static struct probe probe_of(ha_time now)
{
	return (struct probe){.incarnation = NET_INC,
			      .stamp = now,
			      .to_incarnation = NET_PEER_INC,
			      .lease_epoch = 3,
			      .installed = 3};
}

static struct hb_probe_keys probe_keys(const struct net *net)
{
	struct hb_probe_keys keys;

	hb_probe_keys_derive(&net->keys, &keys);
	return keys;
}

/* The next probe that node 1 got by `link`; skips the vector that the set-up sent. */
static void probe_take(struct net *net, unsigned int link, uint8_t data[HB_PROBE_BYTES])
{
	ssize_t n;

	do {
		assert_true(readable(net->fd[1][link], PATIENCE_MS));
		n = recv(net->fd[1][link], data, HB_PROBE_BYTES, MSG_TRUNC);
	} while (n > 0 && !hb_probe_is(data, (size_t)n));
	assert_int_equal(n, HB_PROBE_BYTES);
	assert_int_equal(data[PROBE_AT_LINK], link);
	assert_int_equal(data[PROBE_AT_FROM], 0);
	assert_int_equal(data[PROBE_AT_TO], 1);
}

static const struct probe_answer LIVING = {.from_incarnation = NET_PEER_INC,
					   .token = 5ULL << 52 | 77,
					   .lease_epoch = 4,
					   .progress = 9,
					   .age_us = 123};

static void send_probe(struct net *net, uint8_t peer, ha_time stamp)
{
	struct probe probe = probe_of(stamp);

	hb_lan_add_probe(net->lan, peer, &probe, stamp);
	hb_lan_send_probes(net->lan);
}

/* Probes node 1 now; data[k] is what it answers by link k. */
static void probe_and_answer(struct net *net, uint8_t data[NET_LINKS][HB_PROBE_BYTES])
{
	struct hb_probe_keys keys = probe_keys(net);
	ha_time now = clock_boot();

	send_probe(net, 1, now);
	for (unsigned int k = 0; k < NET_LINKS; k++) {
		probe_take(net, k, data[k]);
		assert_int_equal(probe_get(data[k], PROBE_AT_STAMP), now.us);
		probe_make_answer(data[k], &LIVING, &keys);
	}
}

LAN_TEST(answers)
{
	uint8_t data[NET_LINKS][HB_PROBE_BYTES];
	struct heard h;

	for (unsigned int i = 1; i <= 20; i++) {
		probe_and_answer(net, data);
		for (unsigned int k = 0; k < NET_LINKS; k++)
			net_put(net, 1, k, data[k], HB_PROBE_BYTES);
		h = net_receive_all(net);
		assert_int_equal(h.answers[1][0], 1);
		assert_int_equal(h.answers[1][1], 1);
		assert_int_equal(h.answers[2][0], 0);
		assert_int_equal(h.answer.progress, 9);
		assert_int_equal(h.answer.age_us, 123);
		assert_int_equal(h.answer.token, LIVING.token);
		assert_int_equal(h.answer.from_incarnation, NET_PEER_INC);
		assert_int_equal(net_stats(net, 1, 0).probes, i);
		assert_int_equal(net_stats(net, 1, 1).answers, i);
	}
	assert_int_equal(net_stats(net, 1, 0).sent, 1); /* beats only */
	assert_int_equal(net_stats(net, 1, 0).received, 0);
	for (unsigned int r = HB_OK + 1; r < HB_REFUSAL_COUNT_; r++)
		assert_int_equal(hb_lan_refused(net->lan, (enum hb_refusal)r), 0);
}

/* Sends nine probes and answers the last one, on link 0 only. */
static void answer_one_of_nine(struct net *net)
{
	uint8_t data[NET_LINKS][HB_PROBE_BYTES];

	for (unsigned int i = 0; i < 9; i++)
		probe_and_answer(net, data);
	net_put(net, 1, 0, data[0], HB_PROBE_BYTES);
	assert_int_equal(net_receive_all(net).answers[1][0], 1);
}

/* Rule D10. Probes that were sent before the peer's kernel first answered are no loss. */
LAN_TEST(lossy)
{
	hb_lan_set_timing(net->lan, 3600 * USEC_PER_SEC, 80);
	answer_one_of_nine(net);
	assert_false(net_stats(net, 1, 0).lossy);
	answer_one_of_nine(net);
	assert_true(net_stats(net, 1, 0).lossy);
}

/* Of many that wait, the newest of each link. */
LAN_TEST(answers_bounded)
{
	uint8_t data[NET_LINKS][HB_PROBE_BYTES];
	uint64_t newest;
	struct heard h;

	for (unsigned int i = 0; i < 200; i++) {
		probe_and_answer(net, data);
		net_put(net, 1, 0, data[0], HB_PROBE_BYTES);
	}
	newest = probe_get(data[0], PROBE_AT_STAMP);
	net_put(net, 1, 1, data[1], HB_PROBE_BYTES);
	h = net_receive(net->lan, NULL);
	assert_int_equal(h.answers[1][0], 1);
	assert_int_equal(h.answers[1][1], 1);
	assert_int_equal(h.answer.stamp.us, newest);
}

static void check_answer_refused(struct net *net, const uint8_t data[HB_PROBE_BYTES],
				 unsigned int node, unsigned int link, enum hb_refusal refusal)
{
	uint64_t before = hb_lan_refused(net->lan, refusal);
	struct heard h;

	net_put(net, node, link, data, HB_PROBE_BYTES);
	h = net_receive_all(net);
	for (unsigned int n = 0; n < NET_NODES; n++)
		assert_int_equal(h.answers[n][0] + h.answers[n][1], 0);
	assert_int_equal(hb_lan_refused(net->lan, refusal), before + 1);
}

static void check_answer_taken(struct net *net, const uint8_t data[HB_PROBE_BYTES], uint8_t link)
{
	net_put(net, 1, link, data, HB_PROBE_BYTES);
	assert_int_equal(net_receive_all(net).answers[1][link], 1);
}

LAN_TEST(answers_refused)
{
	uint8_t data[NET_LINKS][HB_PROBE_BYTES], old[NET_LINKS][HB_PROBE_BYTES];
	struct hb_probe_keys keys = probe_keys(net);
	uint8_t bad[HB_PROBE_BYTES];

	probe_and_answer(net, old);
	probe_and_answer(net, data);
	check_answer_refused(net, data[0], 2, 0, HB_REFUSED_SENDER); /* another node's address */
	check_answer_refused(net, data[0], 1, 1, HB_REFUSED_SENDER); /* or link */
	memcpy(bad, data[0], sizeof bad);
	bad[PROBE_AT_MAC] ^= 1;
	check_answer_refused(net, bad, 1, 0, HB_REFUSED_HMAC);
	probe_put(bad, PROBE_AT_INCARNATION, NET_INC - 1); /* our former life asked */
	probe_sign(bad, &keys);
	check_answer_refused(net, bad, 1, 0, HB_REFUSED_REPLAY);
	memcpy(bad, data[0], sizeof bad);
	probe_put(bad, PROBE_AT_STAMP, probe_get(bad, PROBE_AT_STAMP) + 1); /* never sent */
	probe_sign(bad, &keys);
	check_answer_refused(net, bad, 1, 0, HB_REFUSED_REPLAY);
	check_answer_taken(net, data[0], 0);
	check_answer_refused(net, data[0], 1, 0, HB_REFUSED_REPLAY);
	check_answer_refused(net, old[0], 1, 0, HB_REFUSED_REPLAY);
	check_answer_taken(net, data[1], 1); /* the other link knows nothing of that */
}

/* On its way or in our socket for longer than the timeout. */
LAN_TEST(answers_late)
{
	uint8_t data[NET_LINKS][HB_PROBE_BYTES];
	ha_time later;

	probe_and_answer(net, data);
	outwait_timeout();
	check_answer_refused(net, data[0], 1, 0, HB_REFUSED_STALE);
	probe_and_answer(net, data);
	net_put(net, 1, 0, data[0], HB_PROBE_BYTES);
	later = ha_time_add(clock_boot(), NET_TIMEOUT + 1);
	assert_int_equal(net_receive(net->lan, &later).answers[1][0], 0);
	assert_refused(STALE, 2);
}

/* A peer's probe that no kernel took; ours, sent back; two of one microsecond; to nobody. */
LAN_TEST(probes)
{
	struct hb_probe_keys keys = probe_keys(net);
	struct hb_probe_route route = {.cluster_id = NET_LIMITS.cluster_id, .from = 1, .to = 0};
	ha_time now = clock_boot(), next = {now.us + 1};
	struct probe probe = probe_of(now);
	uint8_t data[HB_PROBE_BYTES];

	hb_probe_encode(&route, &probe, &keys, data);
	check_answer_refused(net, data, 1, 0, HB_REFUSED_PROBE);
	send_probe(net, 1, now);
	probe_take(net, 0, data);
	check_answer_refused(net, data, 1, 0, HB_REFUSED_SENDER);
	send_probe(net, 1, now);
	send_probe(net, 1, (ha_time){now.us - 1});
	assert_int_equal(net_stats(net, 1, 0).probes, 1);
	send_probe(net, 1, next);
	assert_int_equal(net_stats(net, 1, 0).probes, 2);
	send_probe(net, 0, next);
	send_probe(net, NET_NODES, next);
	assert_int_equal(net_stats(net, 2, 0).probes, 0);
}

/* A system call for each would cost as much as the datagram. */
LAN_TEST(probes_wait)
{
	struct vector own = {.head = {.incarnation = NET_INC, .n_peers = NET_NODES, .sequence = 2}};
	struct probe probe = probe_of(clock_boot());
	uint64_t sent = net_stats(net, 1, 0).sent;

	hb_lan_add_probe(net->lan, 1, &probe, probe.stamp);
	assert_int_equal(net_stats(net, 1, 0).probes, 0);
	hb_lan_send(net->lan, &own, 0, true, probe.stamp);
	assert_int_equal(net_stats(net, 1, 0).probes, 1);
	assert_int_equal(net_stats(net, 1, 0).sent, sent + 1);
	hb_lan_send(net->lan, &own, 0, true, probe.stamp);
	hb_lan_send_probes(net->lan);
	assert_int_equal(net_stats(net, 1, 0).probes, 1);
}

/* After the beats that were sent, a probe is signed with this key, and its answer is taken. */
static void check_signed_with(struct net *net, uint32_t id)
{
	uint8_t data[NET_LINKS][HB_PROBE_BYTES];

	net_receive_all(net);
	probe_and_answer(net, data);
	assert_int_equal(probe_get(data[0], PROBE_AT_KEY) >> 32, id);
	check_answer_taken(net, data[0], 0);
}

/* While a peer is behind with the keys, probes too are signed with the former one. */
LAN_TEST(probes_rotation)
{
	struct hb_keys both = keys_of('2', '1');

	hb_lan_set_keys(net->lan, &both);
	net_beat(net, 1, 1, 1); /* it has the former one alone */
	check_signed_with(net, both.id[1]);
	net->keys = both;
	net_beat(net, 1, 2, 1);
	net_beat(net, 2, 1ULL << 39, 1);
	check_signed_with(net, both.id[0]);
}

/* Before our incarnation is known nothing can be an answer to it. */
LAN_TEST(answers_unasked)
{
	struct hb_probe_route route = {.cluster_id = NET_LIMITS.cluster_id, .from = 0, .to = 1};
	struct hb_lan_config config = net_config(0);
	struct hb_probe_keys keys = probe_keys(net);
	struct probe probe = probe_of(clock_boot());
	uint8_t data[HB_PROBE_BYTES];

	hb_lan_free(net->lan);
	net->lan = net_lan(&config);
	hb_probe_encode(&route, &probe, &keys, data);
	probe_make_answer(data, &(struct probe_answer){.from_incarnation = 9}, &keys);
	net_put(net, 1, 0, data, sizeof data);
	assert_int_equal(net_receive(net->lan, NULL).answers[1][0], 0);
	assert_refused(REPLAY, 1);
}
