/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests which datagrams the UDP heartbeat transport accepts and which it drops. Plain sockets act
 * as the peers.
 */

#include "tests/unit/hb_net.h"
#include "tests/unit/hb_probe.h"

#define UDP_TEST(what) TEST_WITH(what, struct net *net, net_setup, net_teardown)

#define assert_dropped(why, n) assert_int_equal(hb_udp_get_drop_count(net->lan, HB_DROP_##why), n)

/* Receives everything that was sent, and checks the number of new heartbeats from node 1. */
#define assert_new_heartbeats(n) assert_int_equal(net_receive_all(net).fresh[1], n)

/*
 * Checks that the transport reports nothing from node 1. That includes duplicates, which would
 * count as evidence of a working link.
 */
static void assert_nothing_received(struct net *net)
{
	struct rx_summary h = net_receive_all(net);

	assert_int_equal(h.fresh[1] + h.repeated[1], 0);
}

/*
 * Checks the heartbeats received from node 1: their counts, the mask of their links, and the latest
 * sequence number.
 */
static void assert_received(struct rx_summary h, unsigned int fresh, unsigned int repeated,
			    uint8_t links, uint64_t sequence)
{
	assert_int_equal(h.fresh[1], fresh);
	assert_int_equal(h.repeated[1], repeated);
	assert_int_equal(h.links[1], links);
	assert_int_equal(h.sequence[1], sequence);
}

UDP_TEST(single_heartbeat_is_received)
{
	struct rx_summary none = {};

	assert_false(net_readable(net->lan));
	net_collect(net->lan, clock_boottime(), &none);
	assert_received(none, 0, 0, 0, 0);
	net_send_heartbeat(net, 1, 1, 1);
	assert_received(net_receive(net->lan, NULL), 1, 0, 1, 1);
	assert_false(net_readable(net->lan));
	assert_int_equal(net_stats(net, 1, 0).received, 1);
	assert_true(net_stats(net, 1, 0).last_received.us > 0 && net_stats(net, 1, 0).open);
	assert_int_equal(net_stats(net, 1, 1).received, 0);
}

/*
 * A heartbeat that arrives on both links shows that each of them works, but counts as new only
 * once.
 */
UDP_TEST(second_link_delivers_duplicate)
{
	for (uint64_t sequence = 1; sequence <= 50; sequence++) {
		net_send_heartbeat(net, 1, sequence, 1);
		assert_received(net_receive_all(net), 1, 0, 1, sequence);
		net_send_heartbeat(net, 1, sequence, 2);
		assert_received(net_receive_all(net), 0, 1, 2, sequence);
	}
	assert_int_equal(net_stats(net, 1, 0).duplicate, 0);
	assert_int_equal(net_stats(net, 1, 1).duplicate, 50);
	assert_int_equal(net_stats(net, 1, 1).received, 50);
	assert_dropped(REPLAY, 0);
}

/*
 * One link delivers heartbeats later than the other. The slower link counts as working, but its
 * outdated heartbeats are not passed on.
 */
UDP_TEST(lagging_link_counts_as_alive)
{
	net_send_heartbeat(net, 1, 100, 1);
	net_send_heartbeat(net, 1, 103, 1);
	net_receive_all(net);
	net_send_heartbeat(net, 1, 100, 2);
	assert_received(net_receive_all(net), 0, 1, 2, 103);
	/* Timestamps are 1 ms apart, and the timeout is 200 ms. */
	net_send_heartbeat(net, 1, 500, 1);
	net_receive_all(net);
	net_send_heartbeat(net, 1, 103, 2);
	assert_nothing_received(net);
}

UDP_TEST(replayed_heartbeats_are_dropped)
{
	struct datagram old = net_send_heartbeat(net, 1, 10, 3);
	struct datagram newest = net_send_heartbeat(net, 1, 11, 3);

	assert_int_equal(net_receive_all(net).sequence[1], 11);
	for (unsigned int i = 0; i < 10; i++)
		net_send(net, 1, 3, old);
	assert_nothing_received(net);
	assert_dropped(REPLAY, 20);
	/* A replay of the newest heartbeat must not count as evidence that the link works. */
	for (unsigned int i = 0; i < 10; i++)
		net_send(net, 1, 3, newest);
	assert_nothing_received(net);
	assert_int_equal(net_stats(net, 1, 0).duplicate + net_stats(net, 1, 1).duplicate, 22);
	/* The peer restarts, and then a heartbeat of its previous incarnation arrives. */
	net_prepare_heartbeat(net, 1, 1);
	net->v.header.incarnation++;
	net_send(net, 1, 1, net_datagram(net));
	assert_new_heartbeats(1);
	net_send_heartbeat(net, 1, 12, 3);
	assert_nothing_received(net);
	assert_dropped(REPLAY, 22);
}

/*
 * Every fragment of the largest heartbeat is delivered exactly once, from the link on which it
 * arrives first.
 */
TEST(each_fragment_is_delivered_once, NULL, net_teardown)
{
	struct hb_udp_config config = net_config(0);
	static struct datagram parts[HB_PARTS_MAX];
	struct rng rng = {4};
	struct rx_summary h = {};
	struct net *net;
	unsigned int n;

	config.limits.n_groups = GROUPS_MAX;
	config.limits.n_resources = RESOURCES_MAX;
	net_setup_config(state, &config);
	net = *state;
	rng_heartbeat(&rng, &config.limits, true, &net->rows, &net->v);
	net_prepare_heartbeat(net, 1, 5);
	n = net_encode(net, &config.limits, parts);
	assert_true(n > 3);
	for (unsigned int i = 0; i < n; i++) {
		net_send(net, 1, 1U << i % 2, parts[i]);
		net_send(net, 1, 2U >> i % 2, parts[n - 1 - i]);
	}
	UNTIL (h.fresh[1] >= n)
		net_collect(net->lan, clock_boottime(), &h);
	assert_int_equal(h.fresh[1], n);
	/* Then each heartbeat carries one fragment, in rotation. */
	for (unsigned int i = 0; i < n; i++) {
		net_prepare_heartbeat(net, 1, 6 + i);
		net_encode(net, &config.limits, parts);
		net_send(net, 1, 1, parts[i]);
		h = net_receive(net->lan, NULL);
		assert_int_equal(h.fresh[1], 1);
		assert_int_equal(h.sequence[1], 6 + i);
	}
}

/*
 * After a stall, only the newest of the heartbeats queued on the two links is delivered. Both links
 * count as working.
 */
/* pytest: root */
/* Only CAP_NET_ADMIN allows a receive buffer beyond net.core.rmem_max. */
UDP_TEST(backlog_yields_newest_heartbeat)
{
	/* On a busy machine, the backlog would otherwise become stale before it is read. */
	hb_udp_set_timing(net->lan, 600 * USEC_PER_SEC, 50);
	for (uint64_t sequence = 1; sequence <= 400; sequence++)
		net_send_heartbeat(net, 1, sequence, 3);
	assert_received(net_receive(net->lan, NULL), 1, 1, 3, 400);
	assert_int_equal(net_stats(net, 1, 0).lost + net_stats(net, 1, 1).lost, 0);
	assert_int_equal(net_stats(net, 1, 0).received, 400);
	assert_int_equal(net_stats(net, 1, 0).late, 0);
}

static void wait_past_timeout(void)
{
	ha_time start = clock_boottime();

	WAIT_FOR(us_since(start) > NET_TIMEOUT + 1000);
}

/*
 * A heartbeat that has waited for longer than the timeout is dropped. It must not be accepted as
 * new later either.
 */
UDP_TEST(stale_heartbeats_are_dropped)
{
	struct datagram first = net_send_heartbeat(net, 1, 1, 3);

	net_send_heartbeat(net, 1, 2, 3);
	wait_past_timeout();
	assert_received(net_receive(net->lan, NULL), 0, 0, 0, 0);
	assert_dropped(STALE, 2);
	net_send(net, 1, 1, first);
	assert_nothing_received(net);
	assert_dropped(REPLAY, 1);
	net_send_heartbeat(net, 1, 3, 1);
	assert_new_heartbeats(1);
	assert_int_equal(net_stats(net, 1, 0).lost, 0);
}

static void send_unverified_heartbeat(struct net *net, uint64_t incarnation, uint64_t sequence)
{
	net_prepare_heartbeat(net, 1, sequence);
	net->v.header.incarnation = incarnation;
	/* The heartbeat echoes an earlier incarnation of node 0. */
	net->v.header.peer[0].incarnation = NET_INC - 1;
	net_send(net, 1, 1, net_datagram(net));
}

/*
 * A replayed heartbeat that was recorded before this daemon started must not block the peer's
 * current heartbeats.
 */
UDP_TEST(old_recording_cannot_block_peer)
{
	send_unverified_heartbeat(net, NET_PEER_INC - 2, 100);
	assert_new_heartbeats(1);
	/* A heartbeat from before the peer lost its state, with a higher incarnation. */
	send_unverified_heartbeat(net, NET_PEER_INC + 5, 100);
	net_send_heartbeat(net, 1, 1, 1);
	assert_true(net_receive_all(net).fresh[1] >= 1);
	assert_int_equal(net_stats(net, 1, 0).received, 3);
	assert_int_equal(net_stats(net, 1, 0).lost, 0);
	net_send_heartbeat(net, 1, 2, 1);
	assert_true(net_receive_all(net).fresh[1] >= 1);
	assert_dropped(REPLAY, 0);
	/* An unverified heartbeat that is not newer than the latest verified one is dropped. */
	send_unverified_heartbeat(net, NET_PEER_INC, 2);
	send_unverified_heartbeat(net, NET_PEER_INC - 1, 9999);
	net_receive_all(net);
	assert_dropped(REPLAY, 2);
	assert_int_equal(net_stats(net, 1, 0).drop_reason, HB_DROP_REPLAY);
}

/*
 * Unverified heartbeats, which do not echo the current local incarnation, reach the core at a
 * limited rate. The transport passes on the newest of them, because a replay is always older than
 * the peer's genuine heartbeat.
 */
UDP_TEST(unverified_heartbeats_are_limited)
{
	ha_time start = clock_boottime();
	uint64_t taken_us;
	unsigned int delivered = 0;
	uint64_t sequence = 0;

	for (int i = 0; i < 50; i++) {
		struct rx_summary h;

		send_unverified_heartbeat(net, NET_PEER_INC, 1000 + (unsigned int)i);
		for (unsigned int k = 0; k < 20; k++)
			send_unverified_heartbeat(net, NET_PEER_INC - 1, k);
		h = net_receive_all(net);
		delivered += h.fresh[1];
		if (h.fresh[1])
			assert_true(h.sequence[1] >= 1000 && h.sequence[1] > sequence);
		sequence = h.fresh[1] ? h.sequence[1] : sequence;
	}
	taken_us = us_since(start);
	assert_true(delivered >= 1);
	assert_true(delivered <= 1 + taken_us / (NET_TIMEOUT / 32));
}

/*
 * A datagram is dropped if its source address is unknown, or if the source address does not belong
 * to the node that the datagram names as its sender.
 */
UDP_TEST(wrong_sender_is_dropped)
{
	int unknown_peer = socket_at(SOCK_DGRAM, net_ip(50, 0), NET_PORT);
	struct datagram d;

	for (unsigned int k = 0; k < NET_LINKS; k++) {
		/* Read the heartbeat that node 0 sent in net_setup(). */
		ssize_t n = recv(net->fd[1][k], d.data, sizeof d.data, 0);

		assert_true(n > 0);
		net_send_raw(net, 1, k, d.data, (size_t)n);
	}
	assert_new_heartbeats(0);
	assert_dropped(SENDER, 2);
	net_prepare_heartbeat(net, 1, 1);
	d = net_datagram(net);
	net_send(net, 2, 1, d); /* Node 1's datagram from node 2's address. */
	assert_new_heartbeats(0);
	assert_dropped(SENDER, 3);
	/*
	 * The transport decodes one datagram per second from unknown addresses, so that it can
	 * report a peer that uses a wrong address.
	 */
	for (int i = 0; i < 2; i++)
		assert_true(send_datagram_to(unknown_peer, net_ip(0, 0), NET_PORT, d.data, d.n));
	assert_int_equal(close(unknown_peer), 0);
	assert_new_heartbeats(0);
	assert_dropped(SENDER, 4);
	assert_dropped(ADDRESS, 1);
	assert_int_equal(net_stats(net, 1, 0).drop_reason, HB_DROP_ADDRESS);
	net_send(net, 1, 1, d); /* The datagram itself was valid. */
	assert_new_heartbeats(1);
}

UDP_TEST(drop_reasons_are_counted)
{
	static const uint8_t large[2000] = {0x48, 0x46, 0x68, 0x62};
	struct hb_limits other = NET_LIMITS;
	struct datagram d;

	net_prepare_heartbeat(net, 1, 1);
	d = net_datagram(net);
	net_send_raw(net, 1, 0, large, sizeof large);
	net_send_raw(net, 1, 0, large, 0);
	net_send_raw(net, 1, 0, d.data, d.n - 1);
	net_send_raw(net, 1, 0, "x", 1);
	d.data[d.n - 1] ^= 1;
	net_send_raw(net, 1, 1, d.data, d.n);
	d.data[d.n - 1] ^= 1;
	d.data[0] ^= 1;
	net_send_raw(net, 1, 1, d.data, d.n);
	d.data[0] ^= 1;
	d.data[4] = UINT8_MAX; /* the major version */
	net_send_raw(net, 1, 1, d.data, d.n);
	net->keys = make_test_keys('3', 0);
	net_send(net, 1, 2, net_datagram(net));
	net->keys = make_test_keys('1', 0);
	other.cluster_id++;
	(void)net_encode(net, &other, &d);
	net_send_raw(net, 1, 1, d.data, d.n);
	net->v.header.mode = 77;
	net_send(net, 1, 2, net_datagram(net));
	net->v.header.mode = NODE_MODE_ONLINE;
	assert_nothing_received(net);
	assert_dropped(SIZE, 4);
	assert_dropped(HMAC, 1);
	assert_dropped(MAGIC, 1);
	assert_dropped(CLUSTER, 1);
	assert_dropped(VERSION, 1);
	assert_dropped(KEY, 1);
	assert_dropped(FORMAT, 1);
	assert_int_equal(net_stats(net, 1, 0).received, 0);
	assert_int_equal(net_stats(net, 1, 1).received, 0);
	/*
	 * The latest drop reason is kept, and its time shows whether a valid heartbeat has
	 * followed.
	 */
	assert_int_equal(net_stats(net, 1, 0).drop_reason, HB_DROP_SIZE);
	assert_int_equal(net_stats(net, 1, 1).drop_reason, HB_DROP_FORMAT);
	assert_true(net_stats(net, 1, 1).dropped_at.us > 0);
	assert_int_equal(net_stats(net, 2, 1).drop_reason, HB_OK);
	net_send_heartbeat(net, 1, 1, 3);
	assert_new_heartbeats(1);
	assert_true(ha_time_before(net_stats(net, 1, 1).dropped_at,
				   net_stats(net, 1, 1).last_received));
}

/*
 * A peer's state directory is restored to its contents before the last start, so the peer reuses
 * its last incarnation number. The new daemon must not be mistaken for the old one, even after its
 * sequence numbers have caught up.
 */
UDP_TEST(duplicate_incarnation_is_dropped)
{
	/*
	 * In the first iteration only the peer's daemon restarts. In the second, its machine
	 * reboots.
	 */
	for (unsigned int later = 0; later < 2; later++) {
		uint64_t incarnation = NET_PEER_INC + later;

		for (uint64_t sequence = 1; sequence < 40; sequence++) {
			bool second = sequence >= 20;

			net_prepare_heartbeat(net, 1, second ? sequence - 15 : sequence);
			net->v.header.incarnation = incarnation;
			if (second)
				net->v.header.stamp.us = later ? sequence : 1000000 + sequence;
			net_send(net, 1, 1, net_datagram(net));
			assert_int_equal(net_receive_all(net).fresh[1], !second);
		}
		assert_int_equal(net_stats(net, 1, 0).drop_reason, HB_DROP_REPLAY);
	}
	net_prepare_heartbeat(net, 1, 1);
	net->v.header.incarnation = NET_PEER_INC + 2; /* The peer has detected the reuse. */
	net_send(net, 1, 1, net_datagram(net));
	assert_int_equal(net_receive_all(net).fresh[1], 1);
}

/*
 * The peer's heartbeats arrive but do not echo this node's incarnation. Either the peer does not
 * receive this node's heartbeats, or it mistakes this node for another.
 */
UDP_TEST(peer_that_does_not_receive_us)
{
	net->v.header.safety_hash = 0; /* The same safety hash as the local node's. */
	send_unverified_heartbeat(net, NET_PEER_INC, 1);
	net_receive_all(net);
	assert_true(net_stats(net, 1, 0).no_echo_at.us > 0);
	assert_int_equal(net_stats(net, 1, 0).drop_reason, HB_OK);
	net->v.header.safety_hash = 1;
	send_unverified_heartbeat(net, NET_PEER_INC, 2);
	net_receive_all(net);
	assert_int_equal(net_stats(net, 1, 0).drop_reason, HB_DROP_SENDER);
}

/*
 * One call processes a bounded number of datagrams, so a flood on one link does not starve the
 * other.
 */
UDP_TEST(flood_does_not_starve_other_link)
{
	unsigned int sent = 1500;

	for (unsigned int i = 0; i < sent; i++)
		net_send_raw(net, 1, 0, "flood", 5);
	net_send_heartbeat(net, 1, 1, 2);
	assert_int_equal(net_receive(net->lan, NULL).fresh[1], 1);
	assert_true(hb_udp_get_drop_count(net->lan, HB_DROP_SIZE) <= 1024);
	assert_true(net_readable(net->lan));
	net_receive_all(net);
	assert_dropped(SIZE, sent);
}

static void receive_heartbeat_at(struct net *net, uint64_t sequence, ha_time now)
{
	net_send_heartbeat(net, 1, sequence, 1);
	assert_int_equal(net_receive(net->lan, &now).fresh[1], 1);
}

UDP_TEST(lost_and_late_counters)
{
	ha_time now = {USEC_PER_SEC * 1000};
	static const uint64_t gaps_us[] = {0, 50000, 90000, 150000, 40000};

	for (unsigned int i = 0; i < COUNT(gaps_us); i++) {
		/* A gap is late if it exceeds 100 ms, half the timeout. */
		now = ha_time_add(now, gaps_us[i]);
		receive_heartbeat_at(net, 1 + i * 3, now);
	}
	assert_in_range(net_stats(net, 1, 0).gap_us_max, 149000, 151000);
	now = ha_time_add(now, 500000); /* An outage, which resets the maximum gap. */
	receive_heartbeat_at(net, 16, now);
	assert_int_equal(net_stats(net, 1, 0).late, 2);
	assert_int_equal(net_stats(net, 1, 0).gap_us_max, 0);
	for (unsigned int i = 17; i < 37; i++) {
		receive_heartbeat_at(net, i, now);
	}
	assert_int_equal(net_stats(net, 1, 0).lost, 10);
	assert_int_equal(net_stats(net, 1, 0).received, 26);
}

/* No heartbeat counts as late after the peer has offered heartbeat offload (K20). */
UDP_TEST(offload_gap_is_not_late)
{
	for (unsigned int i = 1; i <= 4; i++) {
		ha_time now = {USEC_PER_SEC * 1000 + i * 250000};

		net_prepare_heartbeat(net, 1, i);
		net->v.header.peer[1].paths = i < 3;
		net_send(net, 1, 1, net_datagram(net));
		assert_int_equal(net_receive(net->lan, &now).fresh[1], 1);
		assert_int_equal(net_stats(net, 1, 0).late, i == 4);
	}
}

/* After a configuration change, the new timeout decides which heartbeats are late. */
UDP_TEST(reload_changes_late_threshold)
{
	struct hb_limits limits = NET_LIMITS;
	ha_time now = {USEC_PER_SEC * 1000};

	hb_udp_set_timing(net->lan, 2 * NET_TIMEOUT, 50);
	for (unsigned int i = 1; i < 4; i++) {
		/* A gap is now late if it exceeds 200 ms. */
		now = ha_time_add(now, i == 3 ? 250000 : 150000);
		receive_heartbeat_at(net, i, now);
	}
	assert_int_equal(net_stats(net, 1, 0).late, 1);
	/* Heartbeats are still accepted from a peer with different objects in its configuration. */
	limits.objects_hash = net->v.header.objects_hash + 1;
	limits.n_groups++;
	hb_udp_set_object_limits(net->lan, &limits);
	receive_heartbeat_at(net, 4, now);
}

static void send_event_message(struct net *net, uint64_t sequence, uint64_t to_incarnation,
			       uint8_t to)
{
	struct hb_event_msg blob = {.from = 1,
				    .to = to,
				    .incarnation = NET_PEER_INC,
				    .to_incarnation = to_incarnation,
				    .sequence = sequence,
				    .data = (const uint8_t *)"event",
				    .n = 5};
	uint8_t datagram[HB_DATAGRAM_MAX];
	int n = hb_wire_encode_event_msg(&blob, &NET_LIMITS, &net->keys, datagram);

	assert_true(n > 0);
	net_send_raw(net, 1, 0, datagram, (size_t)n);
	net_send_raw(net, 1, 1, datagram, (size_t)n);
}

UDP_TEST(event_message_replay_protection)
{
	send_event_message(net, 1, NET_INC, 0); /* The sender's incarnation is not known yet. */
	assert_int_equal(net_receive_all(net).event_messages, 0);
	net_send_heartbeat(net, 1, 1, 3);
	net_receive_all(net);
	/* Send far more messages than the transport can buffer. */
	for (unsigned int i = 0; i < 200; i++)
		send_event_message(net, 2 + i, NET_INC, 0);
	assert_int_equal(net_receive_all(net).event_messages, 200);
	assert_int_equal(net_stats(net, 1, 0).duplicate + net_stats(net, 1, 1).duplicate, 201);
	send_event_message(net, 150, NET_INC, 0);     /* A replay. */
	send_event_message(net, 3, NET_INC, 0);	      /* A replay from before the window. */
	send_event_message(net, 300, NET_INC - 1, 0); /* For an earlier incarnation of this node. */
	send_event_message(net, 301, NET_INC, 2);     /* For another node. */
	assert_int_equal(net_receive_all(net).event_messages, 0);
	assert_dropped(REPLAY, 8);
}

/* ---- probes: node 0 sends them, and a plain socket acts as the peer's BPF responder ---- */

static struct bpf_probe_request make_probe(ha_time now)
{
	return (struct bpf_probe_request){.incarnation = NET_INC,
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

/* Receives the next probe at node 1 on `link`, skipping the heartbeat that the setup sent. */
static void receive_probe_at_peer(struct net *net, unsigned int link, uint8_t data[HB_PROBE_BYTES])
{
	ssize_t n;

	do {
		assert_true(readable(net->fd[1][link], WAIT_LIMIT_MS));
		n = recv(net->fd[1][link], data, HB_PROBE_BYTES, MSG_TRUNC);
	} while (n > 0 && !hb_is_probe_datagram(data, (size_t)n));
	assert_int_equal(n, HB_PROBE_BYTES);
	assert_int_equal(data[PROBE_AT_LINK], link);
	assert_int_equal(data[PROBE_AT_FROM], 0);
	assert_int_equal(data[PROBE_AT_TO], 1);
}

static const struct bpf_probe_reply HEALTHY_REPLY = {.from_incarnation = NET_PEER_INC,
						     .token = 5ULL << 52 | 77,
						     .lease_epoch = 4,
						     .progress = 9,
						     .age_us = 123};

static void send_probe(struct net *net, uint8_t peer, ha_time stamp)
{
	struct bpf_probe_request probe = make_probe(stamp);

	hb_udp_queue_probe(net->lan, peer, &probe, stamp);
	hb_udp_flush_probes(net->lan);
}

/* Probes node 1 with the stamp `now`, and builds its reply for link k in data[k]. */
static void probe_with_stamp(struct net *net, ha_time now, uint8_t data[NET_LINKS][HB_PROBE_BYTES])
{
	struct hb_probe_keys keys = probe_keys(net);

	send_probe(net, 1, now);
	for (unsigned int k = 0; k < NET_LINKS; k++) {
		receive_probe_at_peer(net, k, data[k]);
		assert_int_equal(probe_get(data[k], PROBE_AT_STAMP), now.us);
		probe_make_answer(data[k], &HEALTHY_REPLY, &keys);
	}
}

static void probe_and_build_replies(struct net *net, uint8_t data[NET_LINKS][HB_PROBE_BYTES])
{
	probe_with_stamp(net, clock_boottime(), data);
}

UDP_TEST(probe_replies_are_delivered)
{
	uint8_t data[NET_LINKS][HB_PROBE_BYTES];
	struct rx_summary h;

	for (unsigned int i = 1; i <= 20; i++) {
		probe_and_build_replies(net, data);
		for (unsigned int k = 0; k < NET_LINKS; k++)
			net_send_raw(net, 1, k, data[k], HB_PROBE_BYTES);
		h = net_receive_all(net);
		assert_int_equal(h.answers[1][0], 1);
		assert_int_equal(h.answers[1][1], 1);
		assert_int_equal(h.answers[2][0], 0);
		assert_int_equal(h.answer.progress, 9);
		assert_int_equal(h.answer.age_us, 123);
		assert_int_equal(h.answer.token, HEALTHY_REPLY.token);
		assert_int_equal(h.answer.from_incarnation, NET_PEER_INC);
		assert_int_equal(net_stats(net, 1, 0).probes, i);
		assert_int_equal(net_stats(net, 1, 1).probe_replies, i);
	}
	/* The counter includes only heartbeats, not probes. */
	assert_int_equal(net_stats(net, 1, 0).sent, 1);
	assert_int_equal(net_stats(net, 1, 0).received, 0);
	for (unsigned int r = HB_OK + 1; r < HB_DROP_REASON_COUNT_; r++)
		assert_int_equal(hb_udp_get_drop_count(net->lan, (enum hb_drop_reason)r), 0);
}

/* Sends nine probes that are `gap_us` apart, and answers the last one, on link 0 only. */
static void reply_to_one_of_nine(struct net *net, ha_time first, uint64_t gap_us)
{
	uint8_t data[NET_LINKS][HB_PROBE_BYTES];

	for (unsigned int i = 0; i < 9; i++)
		probe_with_stamp(net, ha_time_add(first, i * gap_us), data);
	net_send_raw(net, 1, 0, data[0], HB_PROBE_BYTES);
	assert_int_equal(net_receive_all(net).answers[1][0], 1);
}

/* Probes that were sent before the peer's kernel first replied do not count as lost (D10). */
UDP_TEST(lossy_link_is_detected)
{
	const uint64_t gap_us = 60 * USEC_PER_SEC;
	ha_time now = clock_boottime();

	hb_udp_set_timing(net->lan, 3600 * USEC_PER_SEC, 80);
	reply_to_one_of_nine(net, now, gap_us);
	assert_false(net_stats(net, 1, 0).lossy);
	reply_to_one_of_nine(net, ha_time_add(now, 9 * gap_us), gap_us);
	assert_true(net_stats(net, 1, 0).lossy);
}

/* Several changes in a row cause a burst of probes, whose replies are still on their way. */
UDP_TEST(slow_link_is_not_lossy)
{
	ha_time now = clock_boottime();

	hb_udp_set_timing(net->lan, 3600 * USEC_PER_SEC, 80);
	reply_to_one_of_nine(net, (ha_time){now.us - USEC_PER_SEC}, USEC_PER_MSEC);
	reply_to_one_of_nine(net, now, USEC_PER_MSEC);
	assert_false(net_stats(net, 1, 0).lossy);
}

/* Of many queued replies, only the newest on each link is delivered. */
UDP_TEST(only_newest_reply_per_link)
{
	uint8_t data[NET_LINKS][HB_PROBE_BYTES];
	uint64_t newest;
	struct rx_summary h;

	for (unsigned int i = 0; i < 200; i++) {
		probe_and_build_replies(net, data);
		net_send_raw(net, 1, 0, data[0], HB_PROBE_BYTES);
	}
	newest = probe_get(data[0], PROBE_AT_STAMP);
	net_send_raw(net, 1, 1, data[1], HB_PROBE_BYTES);
	h = net_receive(net->lan, NULL);
	assert_int_equal(h.answers[1][0], 1);
	assert_int_equal(h.answers[1][1], 1);
	assert_int_equal(h.answer.stamp.us, newest);
}

static void check_reply_dropped(struct net *net, const uint8_t data[HB_PROBE_BYTES],
				unsigned int node, unsigned int link, enum hb_drop_reason refusal)
{
	uint64_t before = hb_udp_get_drop_count(net->lan, refusal);
	struct rx_summary h;

	net_send_raw(net, node, link, data, HB_PROBE_BYTES);
	h = net_receive_all(net);
	for (unsigned int n = 0; n < NET_NODES; n++)
		assert_int_equal(h.answers[n][0] + h.answers[n][1], 0);
	assert_int_equal(hb_udp_get_drop_count(net->lan, refusal), before + 1);
}

static void check_reply_accepted(struct net *net, const uint8_t data[HB_PROBE_BYTES], uint8_t link)
{
	net_send_raw(net, 1, link, data, HB_PROBE_BYTES);
	assert_int_equal(net_receive_all(net).answers[1][link], 1);
}

UDP_TEST(invalid_probe_replies_are_dropped)
{
	uint8_t data[NET_LINKS][HB_PROBE_BYTES], old[NET_LINKS][HB_PROBE_BYTES];
	struct hb_probe_keys keys = probe_keys(net);
	uint8_t bad[HB_PROBE_BYTES];

	probe_and_build_replies(net, old);
	probe_and_build_replies(net, data);
	check_reply_dropped(net, data[0], 2, 0, HB_DROP_SENDER); /* From another node's address. */
	check_reply_dropped(net, data[0], 1, 1, HB_DROP_SENDER); /* On another link. */
	memcpy(bad, data[0], sizeof bad);
	bad[PROBE_AT_MAC] ^= 1;
	check_reply_dropped(net, bad, 1, 0, HB_DROP_HMAC);
	probe_put(bad, PROBE_AT_INCARNATION, NET_INC - 1); /* Probe of an earlier incarnation. */
	probe_sign(bad, &keys);
	check_reply_dropped(net, bad, 1, 0, HB_DROP_REPLAY);
	memcpy(bad, data[0], sizeof bad);
	/* A stamp that this node never sent. */
	probe_put(bad, PROBE_AT_STAMP, probe_get(bad, PROBE_AT_STAMP) + 1);
	probe_sign(bad, &keys);
	check_reply_dropped(net, bad, 1, 0, HB_DROP_REPLAY);
	check_reply_accepted(net, data[0], 0);
	check_reply_dropped(net, data[0], 1, 0, HB_DROP_REPLAY);
	check_reply_dropped(net, old[0], 1, 0, HB_DROP_REPLAY);
	check_reply_accepted(net, data[1], 1); /* Each link has its own replay state. */
}

/* A reply is dropped if it was in transit or queued in the socket for longer than the timeout. */
UDP_TEST(late_probe_replies_are_dropped)
{
	uint8_t data[NET_LINKS][HB_PROBE_BYTES];
	ha_time later;

	probe_and_build_replies(net, data);
	wait_past_timeout();
	check_reply_dropped(net, data[0], 1, 0, HB_DROP_STALE);
	probe_and_build_replies(net, data);
	net_send_raw(net, 1, 0, data[0], HB_PROBE_BYTES);
	later = ha_time_add(clock_boottime(), NET_TIMEOUT + 1);
	assert_int_equal(net_receive(net->lan, &later).answers[1][0], 0);
	assert_dropped(STALE, 2);
}

/*
 * Covers a peer's probe that no BPF program has handled, a reflected probe, two probes in the same
 * microsecond, and probes to invalid nodes.
 */
UDP_TEST(stray_and_invalid_probes)
{
	struct hb_probe_keys keys = probe_keys(net);
	struct hb_probe_route route = {.cluster_id = NET_LIMITS.cluster_id, .from = 1, .to = 0};
	ha_time now = clock_boottime(), next = {now.us + 1};
	struct bpf_probe_request probe = make_probe(now);
	uint8_t data[HB_PROBE_BYTES];

	hb_probe_encode(&route, &probe, &keys, data);
	check_reply_dropped(net, data, 1, 0, HB_DROP_PROBE);
	send_probe(net, 1, now);
	receive_probe_at_peer(net, 0, data);
	check_reply_dropped(net, data, 1, 0, HB_DROP_SENDER);
	send_probe(net, 1, now);
	send_probe(net, 1, (ha_time){now.us - 1});
	assert_int_equal(net_stats(net, 1, 0).probes, 1);
	send_probe(net, 1, next);
	assert_int_equal(net_stats(net, 1, 0).probes, 2);
	send_probe(net, 0, next);
	send_probe(net, NET_NODES, next);
	assert_int_equal(net_stats(net, 2, 0).probes, 0);
}

/*
 * Probes are queued and sent together with the heartbeat, because a separate system call would cost
 * as much as the datagram itself.
 */
UDP_TEST(probes_are_batched_with_heartbeat)
{
	struct heartbeat own = {
		.header = {.incarnation = NET_INC, .n_peers = NET_NODES, .sequence = 2}};
	struct bpf_probe_request probe = make_probe(clock_boottime());
	uint64_t sent = net_stats(net, 1, 0).sent;

	hb_udp_queue_probe(net->lan, 1, &probe, probe.stamp);
	assert_int_equal(net_stats(net, 1, 0).probes, 0);
	hb_udp_send_heartbeat(net->lan, &own, 0, true, probe.stamp);
	assert_int_equal(net_stats(net, 1, 0).probes, 1);
	assert_int_equal(net_stats(net, 1, 0).sent, sent + 1);
	hb_udp_send_heartbeat(net->lan, &own, 0, true, probe.stamp);
	hb_udp_flush_probes(net->lan);
	assert_int_equal(net_stats(net, 1, 0).probes, 1);
}

/*
 * Receives the pending heartbeats. Then checks that a probe is signed with the key `id` and that
 * its reply is accepted.
 */
static void check_signed_with(struct net *net, uint32_t id)
{
	uint8_t data[NET_LINKS][HB_PROBE_BYTES];

	net_receive_all(net);
	probe_and_build_replies(net, data);
	assert_int_equal(probe_get(data[0], PROBE_AT_KEY) >> 32, id);
	check_reply_accepted(net, data[0], 0);
}

/* While a peer has only the old key, probes are signed with the old key too. */
UDP_TEST(probe_key_during_rotation)
{
	struct hb_keys both = make_test_keys('2', '1');

	hb_udp_set_keys(net->lan, &both);
	net_send_heartbeat(net, 1, 1, 1); /* The peer has only the old key. */
	check_signed_with(net, both.id[1]);
	net->keys = both;
	net_send_heartbeat(net, 1, 2, 1);
	net_send_heartbeat(net, 2, 1ULL << 39, 1);
	check_signed_with(net, both.id[0]);
}

/*
 * The transport learns the local incarnation when it sends its first heartbeat. Until then it must
 * drop all probe replies.
 */
UDP_TEST(reply_before_first_send_is_dropped)
{
	struct hb_probe_route route = {.cluster_id = NET_LIMITS.cluster_id, .from = 0, .to = 1};
	struct hb_udp_config config = net_config(0);
	struct hb_probe_keys keys = probe_keys(net);
	struct bpf_probe_request probe = make_probe(clock_boottime());
	uint8_t data[HB_PROBE_BYTES];

	hb_udp_free(net->lan);
	net->lan = net_lan(&config);
	hb_probe_encode(&route, &probe, &keys, data);
	probe_make_answer(data, &(struct bpf_probe_reply){.from_incarnation = 9}, &keys);
	net_send_raw(net, 1, 0, data, sizeof data);
	assert_int_equal(net_receive(net->lan, NULL).answers[1][0], 0);
	assert_dropped(REPLAY, 1);
}
