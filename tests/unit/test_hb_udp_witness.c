/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the UDP transport with a witness that lacks the cluster key (WT2). Node 1 is the witness,
 * and node 2 is an ordinary peer.
 */

#include "include/witness_wire.h"
#include "tests/unit/hb_net.h"

#define WITNESS 1

static struct hb_keys witness_key;

static int setup(void **state)
{
	struct hb_udp_config config = net_config(0);

	config.witness[WITNESS].port = NET_PORT;
	memset(config.witness[WITNESS].key, 'w', HB_KEY_BYTES);
	hb_keys_from_bytes(config.witness[WITNESS].key, &witness_key);
	return net_setup_config(state, &config);
}

#define WITNESS_TEST(what) TEST_WITH(what, struct net *net, setup, net_teardown)

#define assert_dropped(why, n) assert_int_equal(hb_udp_get_drop_count(net->lan, HB_DROP_##why), n)

/* Encodes a heartbeat without records that names `node` as its sender. */
static struct datagram make_heartbeat(struct net *net, uint8_t node, uint64_t sequence,
				      const struct hb_keys *keys)
{
	struct datagram d;

	net_prepare_heartbeat(net, node, sequence);
	d.n = witness_encode_heartbeat(&net->v.header, 0, &NET_LIMITS, keys, d.data);
	return d;
}

/* Waits for the next datagram to `node` on link 0, which must be signed with `keys`. */
static const struct hb_decoded *read_at_peer(struct net *net, uint8_t node,
					     const struct hb_keys *keys)
{
	static struct heartbeat_records records;
	static struct hb_decoded decoded;
	static uint8_t data[HB_DATAGRAM_MAX];
	struct pollfd ready = {.fd = net->fd[node][0], .events = POLLIN};
	ssize_t n;

	assert_int_equal(poll(&ready, 1, NET_WAIT_US / 1000), 1);
	n = recv(ready.fd, data, sizeof data, 0);
	assert_true(n > 0);
	assert_int_equal(hb_wire_decode(&(struct hb_datagram){data, (size_t)n}, &NET_LIMITS, keys,
					&records, &decoded),
			 HB_OK);
	return &decoded;
}

WITNESS_TEST(witness_receives_only_headers)
{
	const struct bpf_probe_request probe = {.incarnation = NET_INC, .stamp = clock_boottime()};
	const struct hb_decoded *d;

	(void)read_at_peer(net, WITNESS, &witness_key); /* the heartbeat of the setup */
	net_send(net, WITNESS, 1, make_heartbeat(net, WITNESS, 1, &witness_key));
	assert_int_equal(net_receive_all(net).fresh[WITNESS], 1);
	hb_udp_send_event_msg(net->lan, WITNESS, "event", 5, clock_boottime());
	hb_udp_queue_probe(net->lan, WITNESS, &probe, clock_boottime());
	hb_udp_flush_probes(net->lan);
	net_prepare_heartbeat(net, 0, 2);
	assert_true(net->v.n_groups + net->v.n_resources > 0);
	hb_udp_send_heartbeat(net->lan, &net->v, ~(node_mask)0, true, clock_boottime());
	d = read_at_peer(net, WITNESS, &witness_key);
	assert_int_equal(d->type, HB_MESSAGE_HEARTBEAT);
	assert_int_equal(d->sequence, 2);
	assert_int_equal(d->heartbeat.n_groups + d->heartbeat.n_resources, 0);
}

WITNESS_TEST(cluster_key_is_refused_from_the_witness)
{
	net_send(net, WITNESS, 1, make_heartbeat(net, WITNESS, 1, &net->keys));
	assert_int_equal(net_receive_all(net).fresh[WITNESS], 0);
	assert_dropped(KEY, 1);
}

WITNESS_TEST(witness_key_is_refused_for_other_senders)
{
	struct datagram forged = make_heartbeat(net, 2, 1, &witness_key);

	net_send(net, 2, 1, forged);
	net_send(net, WITNESS, 1, forged);
	(void)net_receive_all(net);
	assert_dropped(KEY, 1);
	assert_dropped(SENDER, 1);
}

WITNESS_TEST(records_and_events_from_the_witness_are_dropped)
{
	const struct hb_event_msg msg = {.from = WITNESS,
					 .incarnation = NET_PEER_INC,
					 .to_incarnation = NET_INC,
					 .sequence = 1};
	struct rx_summary got;
	struct datagram d;

	net_send(net, WITNESS, 1, make_heartbeat(net, WITNESS, 1, &witness_key));
	(void)net_receive_all(net);
	net_prepare_heartbeat(net, WITNESS, 2);
	d.n = hb_wire_encode_heartbeat(&net->v, &NET_LIMITS, &witness_key, &(struct hb_cursor){},
				       d.data);
	net_send(net, WITNESS, 1, d);
	d.n = (size_t)hb_wire_encode_event_msg(&msg, &NET_LIMITS, &witness_key, d.data);
	net_send(net, WITNESS, 1, d);
	got = net_receive_all(net);
	assert_int_equal(got.fresh[WITNESS] + got.event_messages, 0);
	assert_dropped(FORMAT, 2);
}

WITNESS_TEST(witness_does_not_delay_key_rotation)
{
	const struct hb_keys both = make_test_keys('2', '1'), newest = make_test_keys('2', 0);

	(void)read_at_peer(net, 2, &net->keys); /* the heartbeat of the setup */
	net_send(net, WITNESS, 1, make_heartbeat(net, WITNESS, 1, &witness_key));
	assert_int_equal(net_receive(net->lan, NULL).fresh[WITNESS], 1);
	hb_udp_set_keys(net->lan, &both);
	net_prepare_heartbeat(net, 0, 2);
	hb_udp_send_heartbeat(net->lan, &net->v, 0, true, clock_boottime());
	(void)read_at_peer(net, 2, &newest);
}

WITNESS_TEST(flood_of_heartbeats_is_limited)
{
	const ha_time start = clock_boottime();
	unsigned int delivered = 0;
	uint64_t sequence = 0;

	UNTIL (hb_udp_get_drop_count(net->lan, HB_DROP_RATE) >= 1000) {
		for (int i = 0; i < 4; i++)
			net_send(net, WITNESS, 1,
				 make_heartbeat(net, WITNESS, ++sequence, &witness_key));
		delivered += net_receive(net->lan, NULL).fresh[WITNESS];
	}
	assert_in_range(delivered, 1, 130 + ha_time_since(clock_boottime(), start) / USEC_PER_MSEC);
}

/* Sends the witness's reply, and then a heartbeat. Returns the snapshot message, or NULL. */
static const struct hb_udp_message *send_reply(struct net *net, const struct hb_keys *sealed_with)
{
	static const struct witness_snapshot snapshot = {
		.id = {.incarnation = 3, .number = 4, .node = 2}, .state = {.generation = 1}};
	static uint8_t data[WITNESS_SEALED_MAX];
	static struct witness_transfer reply;
	static struct hb_udp_message message, found;
	static uint64_t sequence;
	struct sealed_snapshot sealed = {.id = snapshot.id, .data = data};
	bool has_snapshot = false, has_heartbeat = false;
	struct datagram d;

	sealed.n = witness_seal_snapshot(&snapshot, NET_LIMITS.cluster_id, sealed_with, data);
	witness_prepare_reply(WITNESS, &sealed, &reply);
	for (unsigned int i = 0; i < witness_count_chunks(&reply); i++) {
		d.n = witness_encode_next_chunk(&reply, &NET_LIMITS, &witness_key, d.data);
		net_send(net, WITNESS, 1, d);
	}
	net_send(net, WITNESS, 1, make_heartbeat(net, WITNESS, ++sequence, &witness_key));
	UNTIL (has_heartbeat) {
		net_wait(net->lan);
		while (hb_udp_receive(net->lan, clock_boottime(), &message) > 0) {
			has_heartbeat |= message.decoded.type == HB_MESSAGE_HEARTBEAT;
			if (message.decoded.type != HB_MESSAGE_SNAPSHOT)
				continue;
			has_snapshot = true;
			found = message;
		}
	}
	return has_snapshot ? &found : NULL;
}

WITNESS_TEST(each_fetch_admits_one_snapshot)
{
	const struct hb_udp_message *m;

	assert_null(send_reply(net, &net->keys));
	hb_udp_send_fetch(net->lan, WITNESS);
	m = send_reply(net, &net->keys);
	assert_non_null(m);
	assert_non_null(m->snapshot);
	assert_null(send_reply(net, &net->keys));
}

WITNESS_TEST(witness_key_seals_no_snapshot)
{
	const struct hb_udp_message *m;

	hb_udp_send_fetch(net->lan, WITNESS);
	m = send_reply(net, &witness_key);
	assert_non_null(m);
	assert_int_equal(m->snapshot_id.number, 4);
	assert_null(m->snapshot);
}

WITNESS_TEST(offer_is_not_repeated_with_old_seals)
{
	static const struct witness_snapshot snapshot = {.id = {.incarnation = 3, .number = 4}};
	const struct snapshot_offer offer = {.settings = {.n_nodes = NET_NODES}};
	const struct hb_keys both = make_test_keys('2', '1');

	(void)read_at_peer(net, WITNESS, &witness_key); /* the heartbeat of the setup */
	assert_false(hb_udp_repeat_offer(net->lan, WITNESS));
	hb_udp_send_offer(net->lan, WITNESS, &offer, &snapshot);
	assert_int_equal(read_at_peer(net, WITNESS, &witness_key)->type, HB_MESSAGE_OFFER);
	assert_true(hb_udp_repeat_offer(net->lan, WITNESS));
	hb_udp_set_keys(net->lan, &both);
	assert_false(hb_udp_repeat_offer(net->lan, WITNESS));
}
