/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_HB_NET_H
#define HF_TEST_HB_NET_H

/*
 * A small cluster on loopback addresses for tests of the UDP heartbeat transport. Node 0 runs the
 * real transport. Its peers are plain sockets that send datagrams built by the test.
 */

#include "tests/unit/hb_random.h"
#include "tests/unit/support.h"

#define NET_NODES    3
#define NET_LINKS    2
#define NET_PORT     17405
#define NET_INC	     7	    /* Incarnation of node 0. */
#define NET_PEER_INC 1000   /* Incarnation of its peers. */
#define NET_TIMEOUT  200000 /* Heartbeat timeout, in microseconds. */
#define NET_WAIT_US  (10 * USEC_PER_SEC)

static const struct hb_limits NET_LIMITS = {
	.cluster_id = 77, .n_nodes = NET_NODES, .n_groups = 4, .n_resources = 8};

/*
 * Returns the address 127.x.y.z of a node on a link, in a static buffer. x and y are derived from
 * the PID, so that several test runs can share a machine.
 */
static inline const char *net_ip(unsigned int node, unsigned int link)
{
	static char text[INET_ADDRSTRLEN];
	unsigned int pid = (unsigned int)getpid();

	(void)snprintf(text, sizeof text, "127.%hhu.%hhu.%hhu", 1 + pid % 250, 1 + pid / 250 % 250,
		       1 + link * 100 + node);
	return text;
}

static inline struct hb_udp_config net_config(uint8_t self)
{
	struct hb_udp_config c = {.limits = NET_LIMITS,
				  .self = self,
				  .n_links = NET_LINKS,
				  .port = NET_PORT,
				  .timeout_us = NET_TIMEOUT,
				  .late_percent = 50,
				  .keys = make_test_keys('1', 0)};

	for (unsigned int n = 0; n < NET_NODES; n++)
		for (unsigned int k = 0; k < NET_LINKS; k++)
			c.address[n][k] = endpoint(net_ip(n, k), NET_PORT);
	return c;
}

struct net {
	struct hb_udp *lan;
	int fd[NET_NODES][NET_LINKS]; /* Sockets of the peers. */
	struct hb_keys keys;
	struct heartbeat v; /* The peers' heartbeat, which a test may modify freely. */
	struct heartbeat_records rows;
};

/* Prepares a heartbeat of `node` that echoes the incarnation of node 0. */
static inline void net_prepare_heartbeat(struct net *net, uint8_t node, uint64_t sequence)
{
	net->v.header.node = node;
	net->v.header.incarnation = NET_PEER_INC;
	net->v.header.sequence = sequence;
	net->v.header.stamp = (ha_time){sequence * 1000};
	net->v.header.peer[0].incarnation = NET_INC;
	net->v.header.peer[node].paths = 0; /* The peer does not offer heartbeat offload. */
}

static inline struct hb_udp *net_lan(const struct hb_udp_config *config)
{
	char error[HB_ERROR_SIZE] = "";
	struct hb_udp *lan = NULL;

	if (hb_udp_new(config, &lan, error) < 0)
		fail_msg("%s", error);
	return lan;
}

static inline int net_setup_config(void **state, const struct hb_udp_config *config)
{
	static struct net net;
	struct rng rng = {9};
	struct heartbeat local = {
		.header = {.incarnation = NET_INC, .n_peers = NET_NODES, .mode = NODE_MODE_ONLINE}};

	net = (struct net){.keys = config->keys, .lan = net_lan(config)};
	for (unsigned int n = 1; n < NET_NODES; n++)
		for (unsigned int k = 0; k < NET_LINKS; k++)
			net.fd[n][k] = socket_at(SOCK_DGRAM, net_ip(n, k), NET_PORT);
	/* The transport learns the local incarnation from the first heartbeat that it sends. */
	hb_udp_send_heartbeat(net.lan, &local, ~(node_mask)0, true, clock_boottime());
	rng_heartbeat(&rng, &config->limits, false, &net.rows, &net.v);
	net.v.header.n_replies = 0;
	*state = &net;
	return 0;
}

static inline int net_setup(void **state)
{
	struct hb_udp_config config = net_config(0);

	return net_setup_config(state, &config);
}

static inline int net_teardown(void **state)
{
	struct net *net = *state;

	net->lan = hb_udp_free(net->lan);
	for (unsigned int n = 1; n < NET_NODES; n++)
		for (unsigned int k = 0; k < NET_LINKS; k++)
			if (close(net->fd[n][k]) < 0)
				return -1;
	return 0;
}

/* Sends a datagram to node 0 from the address that `node` has on `link`. */
static inline void net_send_raw(struct net *net, unsigned int node, unsigned int link,
				const void *data, size_t n)
{
	assert_true(send_datagram_to(net->fd[node][link], net_ip(0, link), NET_PORT, data, n));
}

struct datagram {
	size_t n;
	uint8_t data[HB_DATAGRAM_MAX];
};

/* Encodes net->v with all records. Returns the number of fragments. */
static inline unsigned int net_encode(struct net *net, const struct hb_limits *limits,
				      struct datagram *parts)
{
	struct hb_cursor cursor = {};
	unsigned int n = 0;

	do {
		parts[n].n = hb_wire_encode_heartbeat(&net->v, limits, &net->keys, &cursor,
						      parts[n].data);
		n++;
	} while (cursor.part > 0);
	return n;
}

/* Encodes net->v, which must fit into one fragment. */
static inline struct datagram net_datagram(struct net *net)
{
	struct datagram d;

	assert_int_equal(net_encode(net, &NET_LIMITS, &d), 1);
	return d;
}

/* Sends the datagram on every link in the bit mask `links`. */
static inline void net_send(struct net *net, uint8_t node, unsigned int links, struct datagram d)
{
	for (unsigned int k = 0; k < NET_LINKS; k++)
		if (links & 1U << k)
			net_send_raw(net, node, k, d.data, d.n);
}

/* Sends the heartbeat of `node` with the given sequence number, and returns the datagram. */
static inline struct datagram net_send_heartbeat(struct net *net, uint8_t node, uint64_t sequence,
						 unsigned int links)
{
	struct datagram d;

	net_prepare_heartbeat(net, node, sequence);
	d = net_datagram(net);
	net_send(net, node, links, d);
	return d;
}

/* Summary of the messages that hb_udp_receive() has returned. */
struct rx_summary {
	unsigned int fresh[NET_NODES], repeated[NET_NODES], event_messages;
	unsigned int answers[NET_NODES][NET_LINKS];
	struct bpf_probe_reply answer; /* The latest probe reply. */
	uint64_t sequence[NET_NODES];  /* Sequence number of the latest heartbeat from each node. */
	uint8_t links[NET_NODES];
};

/* Calls hb_udp_receive() until it has no more messages, and adds them to the summary. */
static inline void net_collect(struct hb_udp *lan, ha_time now, struct rx_summary *h)
{
	static struct hb_udp_message m;
	uint64_t newest[NET_NODES] = {};
	int r;

	while ((r = hb_udp_receive(lan, now, &m)) == 1) {
		uint8_t from = m.decoded.from;

		assert_true(from < NET_NODES);
		if (m.decoded.type == HB_MESSAGE_EVENTS) {
			h->event_messages++;
		} else if (m.decoded.type == HB_MESSAGE_PROBE_REPLY) {
			assert_int_equal(m.decoded.probe_reply.from, from);
			assert_false(m.repeated);
			h->answers[from][m.link]++;
			h->answer = m.decoded.probe_reply;
		} else {
			assert_int_equal(m.decoded.heartbeat.header.node, from);
			assert_true(m.decoded.sequence >= newest[from]);
			h->sequence[from] = newest[from] = m.decoded.sequence;
			h->links[from] |= (uint8_t)(1U << m.link);
			(m.repeated ? h->repeated : h->fresh)[from]++;
		}
	}
	assert_int_equal(r, 0);
}

/* Waits until a datagram is readable. Loopback delivers almost immediately. */
static inline void net_wait(struct hb_udp *lan)
{
	struct pollfd p[LINKS_MAX];

	assert_true(poll(p, hb_udp_get_pollfds(lan, p), NET_WAIT_US / 1000) > 0);
}

static inline bool net_readable(struct hb_udp *lan)
{
	struct pollfd p[LINKS_MAX];

	return poll(p, hb_udp_get_pollfds(lan, p), 0) > 0;
}

/*
 * Waits for datagrams and receives one batch. `at` is the time to pass to the transport, or NULL
 * for the current time.
 */
static inline struct rx_summary net_receive(struct hb_udp *lan, const ha_time *at)
{
	struct rx_summary h = {};

	net_wait(lan);
	net_collect(lan, at ? *at : clock_boottime(), &h);
	return h;
}

static inline struct hb_link_stats lan_stats(struct hb_udp *lan, uint8_t peer, uint8_t link)
{
	struct hb_link_stats s;

	hb_udp_get_link_stats(lan, peer, link, &s);
	return s;
}

static inline struct hb_link_stats net_stats(struct net *net, uint8_t peer, uint8_t link)
{
	return lan_stats(net->lan, peer, link);
}

/*
 * Receives until all datagrams sent so far have been processed. Node 2 sends one more heartbeat on
 * each link to mark the end of those datagrams. Node 2's counts in the result are therefore
 * meaningless.
 */
static inline struct rx_summary net_receive_all(struct net *net)
{
	static uint64_t marker = 1ULL << 40;
	uint64_t before[NET_LINKS];
	struct heartbeat v = net->v;
	struct rx_summary sum = {};

	for (uint8_t k = 0; k < NET_LINKS; k++) {
		before[k] = net_stats(net, 2, k).received;
		net_send_heartbeat(net, 2, ++marker, 1U << k);
	}
	net->v = v;
	UNTIL (net_stats(net, 2, 0).received > before[0] &&
	       net_stats(net, 2, 1).received > before[1]) {
		net_wait(net->lan);
		net_collect(net->lan, clock_boottime(), &sum);
	}
	return sum;
}

#endif
