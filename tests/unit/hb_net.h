/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_HB_NET_H
#define HF_TEST_HB_NET_H

/*
 * A small cluster on loopback addresses for the tests of the LAN path: node 0 has a real hb_lan,
 * its peers are bare sockets that send what the test makes.
 */

#include "tests/unit/hb_vector.h"
#include "tests/unit/support.h"

#define NET_NODES    3
#define NET_LINKS    2
#define NET_PORT     17405
#define NET_INC	     7	    /* incarnation of node 0 */
#define NET_PEER_INC 1000   /* of its peers */
#define NET_TIMEOUT  200000 /* us */
#define NET_WAIT_US  (10 * USEC_PER_SEC)

static const struct hb_limits NET_LIMITS = {
	.cluster_id = 77, .n_nodes = NET_NODES, .n_groups = 4, .n_resources = 8};

/* 127.x.y.z, with x and y from our pid: several runs share a machine. Valid until the next call. */
static inline const char *net_ip(unsigned int node, unsigned int link)
{
	static char text[INET_ADDRSTRLEN];
	unsigned int pid = (unsigned int)getpid();

	(void)snprintf(text, sizeof text, "127.%hhu.%hhu.%hhu", 1 + pid % 250, 1 + pid / 250 % 250,
		       1 + link * 100 + node);
	return text;
}

static inline struct hb_lan_config net_config(uint8_t self)
{
	struct hb_lan_config c = {.limits = NET_LIMITS,
				  .self = self,
				  .n_links = NET_LINKS,
				  .port = NET_PORT,
				  .timeout_us = NET_TIMEOUT,
				  .late_percent = 50,
				  .keys = keys_of('1', 0)};

	for (unsigned int n = 0; n < NET_NODES; n++)
		for (unsigned int k = 0; k < NET_LINKS; k++)
			c.address[n][k] = endpoint(net_ip(n, k), NET_PORT);
	return c;
}

struct net {
	struct hb_lan *lan;
	int fd[NET_NODES][NET_LINKS]; /* of the peers */
	struct hb_keys keys;
	struct vector v; /* of the peers; a test changes what it likes */
	struct vector_rows rows;
};

/* A vector of `node` that echoes the incarnation of node 0. */
static inline void net_vector(struct net *net, uint8_t node, uint64_t sequence)
{
	net->v.head.node = node;
	net->v.head.incarnation = NET_PEER_INC;
	net->v.head.sequence = sequence;
	net->v.head.stamp = (ha_time){sequence * 1000};
	net->v.head.peer[0].incarnation = NET_INC;
	net->v.head.peer[node].paths = 0; /* it offers no lull */
}

static inline struct hb_lan *net_lan(const struct hb_lan_config *config)
{
	char error[HB_ERROR_SIZE] = "";
	struct hb_lan *lan = NULL;

	if (hb_lan_new(config, &lan, error) < 0)
		fail_msg("%s", error);
	return lan;
}

static inline int net_setup_config(void **state, const struct hb_lan_config *config)
{
	static struct net net;
	struct rng rng = {9};
	struct vector own = {
		.head = {.incarnation = NET_INC, .n_peers = NET_NODES, .mode = NODE_MODE_ONLINE}};

	net = (struct net){.keys = config->keys, .lan = net_lan(config)};
	for (unsigned int n = 1; n < NET_NODES; n++)
		for (unsigned int k = 0; k < NET_LINKS; k++)
			net.fd[n][k] = socket_at(SOCK_DGRAM, net_ip(n, k), NET_PORT);
	/* its first sending makes our incarnation known */
	hb_lan_send(net.lan, &own, ~(node_mask)0, true, clock_boot());
	rng_vector(&rng, &config->limits, false, &net.rows, &net.v);
	net.v.head.n_answers = 0;
	*state = &net;
	return 0;
}

static inline int net_setup(void **state)
{
	struct hb_lan_config config = net_config(0);

	return net_setup_config(state, &config);
}

static inline int net_teardown(void **state)
{
	struct net *net = *state;

	net->lan = hb_lan_free(net->lan);
	for (unsigned int n = 1; n < NET_NODES; n++)
		for (unsigned int k = 0; k < NET_LINKS; k++)
			if (close(net->fd[n][k]) < 0)
				return -1;
	return 0;
}

/* From node's address of a link to node 0. */
static inline void net_put(struct net *net, unsigned int node, unsigned int link, const void *data,
			   size_t n)
{
	assert_true(sent_to(net->fd[node][link], net_ip(0, link), NET_PORT, data, n));
}

struct datagram {
	size_t n;
	uint8_t data[HB_DATAGRAM_MAX];
};

/* Encodes net->v whole. Returns the number of parts. */
static inline unsigned int net_encode(struct net *net, const struct hb_limits *limits,
				      struct datagram *parts)
{
	struct hb_cursor cursor = {};
	unsigned int n = 0;

	do {
		parts[n].n =
			hb_wire_encode_vector(&net->v, limits, &net->keys, &cursor, parts[n].data);
		n++;
	} while (cursor.part > 0);
	return n;
}

/* net->v, which is of one part. */
static inline struct datagram net_datagram(struct net *net)
{
	struct datagram d;

	assert_int_equal(net_encode(net, &NET_LIMITS, &d), 1);
	return d;
}

/* By the links of the mask `links`. */
static inline void net_send(struct net *net, uint8_t node, unsigned int links, struct datagram d)
{
	for (unsigned int k = 0; k < NET_LINKS; k++)
		if (links & 1U << k)
			net_put(net, node, k, d.data, d.n);
}

/* Sends vector `sequence` of `node`, and returns it. */
static inline struct datagram net_beat(struct net *net, uint8_t node, uint64_t sequence,
				       unsigned int links)
{
	struct datagram d;

	net_vector(net, node, sequence);
	d = net_datagram(net);
	net_send(net, node, links, d);
	return d;
}

/* What hb_lan_receive() has handed out. */
struct heard {
	unsigned int fresh[NET_NODES], repeated[NET_NODES], blobs;
	unsigned int answers[NET_NODES][NET_LINKS];
	struct probe_answer answer;   /* the last one */
	uint64_t sequence[NET_NODES]; /* of the last one */
	uint8_t links[NET_NODES];
};

/* Adds what one round of hb_lan_receive() hands out. */
static inline void net_hear(struct hb_lan *lan, ha_time now, struct heard *h)
{
	static struct hb_lan_message m;
	uint64_t newest[NET_NODES] = {};
	int r;

	while ((r = hb_lan_receive(lan, now, &m)) == 1) {
		uint8_t from = m.decoded.from;

		assert_true(from < NET_NODES);
		if (m.decoded.type == HB_MESSAGE_BLOB) {
			h->blobs++;
		} else if (m.decoded.type == HB_MESSAGE_ANSWER) {
			assert_int_equal(m.decoded.answer.from, from);
			assert_false(m.repeated);
			h->answers[from][m.link]++;
			h->answer = m.decoded.answer;
		} else {
			assert_int_equal(m.decoded.vector.head.node, from);
			assert_true(m.decoded.sequence >= newest[from]);
			h->sequence[from] = newest[from] = m.decoded.sequence;
			h->links[from] |= (uint8_t)(1U << m.link);
			(m.repeated ? h->repeated : h->fresh)[from]++;
		}
	}
	assert_int_equal(r, 0);
}

/* Waits until datagrams are there. Loopback delivers at once, or nearly so. */
static inline void net_wait(struct hb_lan *lan)
{
	struct pollfd p[LINKS_MAX];

	assert_true(poll(p, hb_lan_poll(lan, p), NET_WAIT_US / 1000) > 0);
}

static inline bool net_readable(struct hb_lan *lan)
{
	struct pollfd p[LINKS_MAX];

	return poll(p, hb_lan_poll(lan, p), 0) > 0;
}

/* One round, once datagrams are there; `at`: its time, NULL: the present. */
static inline struct heard net_receive(struct hb_lan *lan, const ha_time *at)
{
	struct heard h = {};

	net_wait(lan);
	net_hear(lan, at ? *at : clock_boot(), &h);
	return h;
}

static inline struct hb_link_stats lan_stats(struct hb_lan *lan, uint8_t peer, uint8_t link)
{
	struct hb_link_stats s;

	hb_lan_link_stats(lan, peer, link, &s);
	return s;
}

static inline struct hb_link_stats net_stats(struct net *net, uint8_t peer, uint8_t link)
{
	return lan_stats(net->lan, peer, link);
}

/*
 * Receives until all that was sent before has been looked at: node 2 sends a mark by each link,
 * behind all the rest in its socket. Node 2's part of the result is thus of no interest.
 */
static inline struct heard net_receive_all(struct net *net)
{
	static uint64_t mark = 1ULL << 40;
	uint64_t before[NET_LINKS];
	struct vector v = net->v;
	struct heard sum = {};

	for (uint8_t k = 0; k < NET_LINKS; k++) {
		before[k] = net_stats(net, 2, k).received;
		net_beat(net, 2, ++mark, 1U << k);
	}
	net->v = v;
	UNTIL (net_stats(net, 2, 0).received > before[0] &&
	       net_stats(net, 2, 1).received > before[1]) {
		net_wait(net->lan);
		net_hear(net->lan, clock_boot(), &sum);
	}
	return sum;
}

#endif
