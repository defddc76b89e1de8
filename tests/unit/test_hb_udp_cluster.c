/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests several UDP heartbeat transports that talk to each other: exchange of heartbeats, key
 * rotation, and addresses that appear and disappear.
 */

#include "tests/unit/hb_net.h"

#include <sched.h>

/* A node that, like the core, remembers the latest heartbeat of each peer and echoes it. */
struct node {
	struct hb_udp *lan;
	struct heartbeat v;
	uint64_t last_sequence[NET_NODES]; /* Latest sequence number from each peer. */
};

static struct heartbeat_records rows;
static struct node nodes[NET_NODES];
static unsigned int n_nodes; /* Number of started nodes. */

static void receive_heartbeats(struct node *node)
{
	static struct hb_udp_message m;
	ha_time now = clock_boottime();

	while (hb_udp_receive(node->lan, now, &m) == 1) {
		const struct heartbeat_header *h = &m.decoded.heartbeat.header;
		struct peer_entry *entry = &node->v.header.peer[h->node];

		if (h->incarnation >= entry->incarnation &&
		    h->sequence > node->last_sequence[h->node]) {
			entry->incarnation = h->incarnation;
			entry->stamp = h->stamp;
			node->last_sequence[h->node] = h->sequence;
		}
	}
}

static void start_nodes(struct hb_udp_config config, unsigned int n)
{
	for (n_nodes = 0; n_nodes < n; n_nodes++) {
		struct node *node = &nodes[n_nodes];
		struct rng rng = {n_nodes};

		config.self = (uint8_t)n_nodes;
		*node = (struct node){.lan = net_lan(&config)};
		rng_heartbeat(&rng, &config.limits, false, &rows, &node->v);
		node->v.header.node = config.self;
		node->v.header.incarnation = 10U + config.self;
		node->v.header.sequence = 0;
		memset(node->v.header.peer, 0, NET_NODES * sizeof *node->v.header.peer);
	}
}

static int stop_nodes(void **)
{
	while (n_nodes > 0)
		hb_udp_free(nodes[--n_nodes].lan);
	return 0;
}

static void send_heartbeat(struct node *node)
{
	node->v.header.sequence++;
	node->v.header.stamp = clock_boottime();
	hb_udp_send_heartbeat(node->lan, &node->v, ~(node_mask)0, true, node->v.header.stamp);
}

/* Returns whether every node has received the latest heartbeat of every other node. */
static bool all_heartbeats_received(void)
{
	bool all = true;

	for (unsigned int i = 0; i < n_nodes; i++) {
		receive_heartbeats(&nodes[i]);
		for (unsigned int k = 0; k < n_nodes; k++)
			all &= k == i || nodes[i].last_sequence[k] >= nodes[k].v.header.sequence;
	}
	return all;
}

/*
 * Sends a heartbeat from every node, and returns the time at which to send again. A repetition may
 * be needed, because on a busy machine a heartbeat can be delayed until it is dropped as stale.
 */
static ha_time send_all_heartbeats(void)
{
	for (unsigned int i = 0; i < n_nodes; i++)
		send_heartbeat(&nodes[i]);
	return in_ms(500);
}

static void exchange_heartbeats(int n)
{
	while (n-- > 0) {
		ha_time again = send_all_heartbeats();

		UNTIL (all_heartbeats_received())
			if (ha_time_reached(again, clock_boottime()))
				again = send_all_heartbeats();
	}
}

TEST(heartbeat_exchange_statistics, NULL, stop_nodes)
{
	enum { ROUNDS = 200 };
	struct hb_udp_config config = net_config(0);

	/* A delayed heartbeat must not be dropped as stale. */
	config.timeout_us = 10 * NET_WAIT_US;
	start_nodes(config, NET_NODES);
	exchange_heartbeats(ROUNDS);
	for (uint8_t i = 0; i < NET_NODES; i++) {
		for (uint8_t k = 0; k < NET_NODES; k++) {
			struct hb_link_stats a = lan_stats(nodes[i].lan, k, 0);
			struct hb_link_stats b = lan_stats(nodes[i].lan, k, 1);

			if (i == k)
				continue;
			assert_int_equal(a.sent, nodes[i].v.header.sequence);
			assert_int_equal(b.sent, nodes[i].v.header.sequence);
			assert_int_equal(a.send_errors + b.send_errors, 0);
			assert_true(a.received + b.received > ROUNDS);
			assert_int_equal(a.lost + b.lost, 0);
			/*
			 * Nearly every heartbeat yields an RTT sample, and all traffic stays on
			 * this machine.
			 */
			assert_in_range(a.rtt_us_p50, 1, a.rtt_us_p99);
			assert_in_range(a.rtt_us_max, a.rtt_us_p99, NET_WAIT_US);
		}
		for (enum hb_drop_reason r = HB_OK; r < HB_DROP_REASON_COUNT_; r++)
			assert_int_equal(hb_udp_get_drop_count(nodes[i].lan, r), 0);
	}
	/* Out-of-range arguments yield zeros. */
	assert_int_equal(lan_stats(nodes[0].lan, NET_NODES, 0).sent, 0);
	assert_int_equal(lan_stats(nodes[0].lan, 1, NET_LINKS).sent, 0);
	assert_int_equal(hb_udp_get_drop_count(nodes[0].lan, HB_DROP_REASON_COUNT_), 0);
}

/* Returns the ID of the key with which `from` signs, as observed by `to`. */
static uint32_t signing_key_id(struct node *from, struct node *to, const struct hb_keys *keys)
{
	static struct hb_udp_message m;
	ha_time start = clock_boottime();

	receive_heartbeats(to);
	send_heartbeat(from);
	for (;;) {
		net_wait(to->lan);
		while (hb_udp_receive(to->lan, clock_boottime(), &m) == 1) {
			if (m.decoded.from == from->v.header.node &&
			    m.decoded.sequence == from->v.header.sequence) {
				to->last_sequence[m.decoded.from] = m.decoded.sequence;
				return keys->id[m.decoded.key];
			}
		}
		assert_true(us_since(start) < NET_WAIT_US);
	}
}

/* The new key file reaches the nodes one at a time. No heartbeat may be dropped in the process. */
TEST(key_rotation_drops_nothing, NULL, stop_nodes)
{
	struct hb_keys old = make_test_keys('1', 0), both = make_test_keys('2', '1'),
		       new = make_test_keys('2', 0);
	struct hb_udp_config config = net_config(0);

	config.timeout_us = 10 * NET_WAIT_US; /* No peer may time out on a slow machine. */
	start_nodes(config, NET_NODES);
	exchange_heartbeats(5);
	for (unsigned int done = 0; done < NET_NODES; done++) {
		hb_udp_set_keys(nodes[done].lan, &both);
		exchange_heartbeats(5);
		assert_true(signing_key_id(&nodes[0], &nodes[1], done < 1 ? &old : &both) ==
			    (done < NET_NODES - 1 ? old.id[0] : new.id[0]));
	}
	for (unsigned int done = 0; done < NET_NODES; done++) {
		hb_udp_set_keys(nodes[done].lan, &new);
		exchange_heartbeats(5);
	}
	for (unsigned int i = 0; i < NET_NODES; i++)
		assert_int_equal(hb_udp_get_drop_count(nodes[i].lan, HB_DROP_KEY), 0);
	/* A node that still has only the old key is detected. */
	hb_udp_set_keys(nodes[2].lan, &old);
	send_heartbeat(&nodes[2]);
	net_wait(nodes[0].lan);
	receive_heartbeats(&nodes[0]);
	assert_true(hb_udp_get_drop_count(nodes[0].lan, HB_DROP_KEY) > 0);
}

/* An event message goes to one peer on both links and is delivered once. */
TEST(event_message_is_delivered_once, NULL, stop_nodes)
{
	static struct hb_udp_message m;
	unsigned int blobs = 0;

	start_nodes(net_config(0), 2);
	/* No peer is known yet. */
	hb_udp_send_event_msg(nodes[0].lan, 1, "early", 5, clock_boottime());
	exchange_heartbeats(3);
	receive_heartbeats(&nodes[1]);
	hb_udp_send_event_msg(nodes[0].lan, 1, "hello", 5, clock_boottime());
	hb_udp_send_event_msg(nodes[0].lan, 0, "self", 4, clock_boottime());
	hb_udp_send_event_msg(nodes[0].lan, 9, "nobody", 6, clock_boottime());
	hb_udp_send_event_msg(nodes[0].lan, 1, &m, HB_EVENT_MSG_MAX + 1, clock_boottime());
	send_heartbeat(&nodes[0]);
	while (nodes[1].last_sequence[0] < nodes[0].v.header.sequence) {
		net_wait(nodes[1].lan);
		while (hb_udp_receive(nodes[1].lan, clock_boottime(), &m) == 1) {
			if (m.decoded.type == HB_MESSAGE_HEARTBEAT) {
				nodes[1].last_sequence[0] = m.decoded.sequence;
				continue;
			}
			blobs++;
			assert_int_equal(m.decoded.event_msg.n, 5);
			assert_memory_equal(m.decoded.event_msg.data, "hello", 5);
		}
	}
	assert_int_equal(blobs, 1);
}

TEST(port_in_use_is_retried)
{
	struct hb_udp_config config = net_config(0);
	struct hb_udp *first = net_lan(&config);
	struct hb_udp *second = net_lan(&config);

	assert_false(lan_stats(second, 0, 0).open);
	assert_int_equal(lan_stats(second, 0, 0).error, -EADDRINUSE);
	assert_int_equal(hb_udp_reopen_links(second), 0);
	assert_int_equal(hb_udp_reopen_links(first), 0);
	hb_udp_free(first);
	assert_true(hb_udp_reopen_links(second) > 0);
	assert_true(lan_stats(second, 0, 0).open);
	hb_udp_free(second);
	assert_null(hb_udp_free(NULL));
}

static void check_config_rejected(const struct hb_udp_config *config, const char *message)
{
	char error[HB_ERROR_SIZE] = "";
	struct hb_udp *lan = NULL;

	assert_int_equal(hb_udp_new(config, &lan, error), -EINVAL);
	assert_null(lan);
	assert_has(error, message);
}

TEST(unusable_addresses_are_rejected)
{
	static const struct {
		unsigned int node, link;
		const char *address, *message;
	} cases[] = {
		{0, 0, "0.0.0.0", "link 0 of node 0: 0.0.0.0 is not a unicast address"},
		{0, 1, "::", "link 1 of node 0: :: is not"},
		{1, 0, "224.0.0.1", "224.0.0.1 is not"},
		{1, 1, "ff02::1", "ff02::1 is not"},
		{2, 0, "255.255.255.255", "255.255.255.255 is not"},
		{2, 0, "::ffff:127.0.0.1", "::ffff:127.0.0.1 is not"},
		/*
		 * /etc/hosts may map a node's own name to a loopback address, which other nodes
		 * cannot reach.
		 */
		{1, 0, "10.1.1.1", "cannot reach node"},
		{0, 0, "10.1.1.1", "cannot reach node"},
		{1, 0, "::1", "cannot reach node"},
	};

	EACH (c, cases) {
		struct hb_udp_config config = net_config(0);

		config.address[c->node][c->link] = endpoint(c->address, 0);
		check_config_rejected(&config, c->message);
	}
}

TEST(invalid_config_is_rejected)
{
	struct hb_udp_config c[9];

	EACH (good, c)
		*good = net_config(0);
	c[0].self = NET_NODES;
	c[1].n_links = 0;
	c[2].n_links = LINKS_MAX + 1;
	c[3].timeout_us = 0;
	c[4].port = 0;
	c[5].keys.n = 0;
	c[6].limits.n_nodes = NODES_MAX + 1;
	c[7].address[2][1] = c[7].address[1][1];
	c[8].address[0][1] = c[8].address[0][0];
	for (int i = 0; i < 9; i++)
		check_config_rejected(&c[i], i < 7 ? "out of range" : "is used twice");
}

/* A node without peers needs no address. */
TEST(single_node_needs_no_link)
{
	struct hb_udp_config config = net_config(0);

	config.limits.n_nodes = 1;
	config.n_links = 0;
	hb_udp_free(net_lan(&config));
}

/* ---- in a private network namespace ---- */

static void enter_private_netns(void)
{
	if (unshare(CLONE_NEWNET) < 0)
		skip();
	shell("ip link set lo up");
}

static struct hb_udp_config two_node_config(const char *first, const char *second)
{
	struct hb_udp_config config = net_config(0);

	config.limits.n_nodes = 2;
	config.n_links = 1;
	config.address[0][0] = endpoint(first, 0);
	config.address[1][0] = endpoint(second, 0);
	return config;
}

/* Adds or removes two addresses on the loopback interface. `verb` is "add" or "del". */
static void change_addresses(const char *verb, const char *first, const char *second)
{
	shell("for ip in %s %s; do ip addr %s $ip dev lo %s || exit; done", first, second, verb,
	      strchr(first, ':') ? "nodad" : "");
}

/* The following tests change the network namespace, so they must come last. */
/* pytest: netns */
TEST(exchange_over_ipv6, NULL, stop_nodes)
{
	enter_private_netns();
	change_addresses("add", "fd00:7::1", "fd00:7::2");
	start_nodes(two_node_config("fd00:7::1", "fd00:7::2"), 2);
	exchange_heartbeats(20);
	assert_int_equal(hb_udp_get_drop_count(nodes[0].lan, HB_DROP_SENDER), 0);
}

/* A single node on ::1 must not mistake a datagram from its own address for a peer's. */
/* pytest: netns */
TEST(ipv6_loopback, NULL, stop_nodes)
{
	struct hb_udp_config config = two_node_config("::1", "::1");
	int fd;

	enter_private_netns();
	check_config_rejected(&config, ""); /* Two nodes must not have the same address. */
	config.address[1][0] = (struct sockaddr_storage){};
	start_nodes(config, 1);
	fd = socket_at(SOCK_DGRAM, "::1", 0);
	assert_true(send_datagram_to(fd, "::1", NET_PORT, "x", 1));
	assert_int_equal(net_receive(nodes[0].lan, NULL).fresh[1], 0);
	assert_int_equal(hb_udp_get_drop_count(nodes[0].lan, HB_DROP_SENDER), 1);
	assert_int_equal(close(fd), 0);
}

/* The address is missing when the daemon starts. It then appears, disappears and returns. */
static void check_address_flap(const char *first, const char *second)
{
	uint64_t errors;

	start_nodes(two_node_config(first, second), 2);
	assert_false(lan_stats(nodes[0].lan, 1, 0).open);
	assert_int_equal(lan_stats(nodes[0].lan, 1, 0).error, -EADDRNOTAVAIL);
	send_heartbeat(&nodes[0]); /* Sending without a socket is harmless. */
	assert_int_equal(hb_udp_reopen_links(nodes[0].lan), 0);
	change_addresses("add", first, second);
	assert_int_equal(hb_udp_reopen_links(nodes[0].lan), 1);
	assert_int_equal(hb_udp_reopen_links(nodes[1].lan), 1);
	assert_int_equal(hb_udp_reopen_links(nodes[1].lan), 0);
	exchange_heartbeats(5);
	/*
	 * The kernel may add the route of an IPv6 address slightly later, so some sends may have
	 * failed.
	 */
	errors = lan_stats(nodes[0].lan, 1, 0).send_errors;
	assert_true(lan_stats(nodes[0].lan, 1, 0).sent >= 5);
	change_addresses("del", first, second);
	for (int i = 0; i < 5; i++)
		send_heartbeat(&nodes[0]);
	assert_int_equal(lan_stats(nodes[0].lan, 1, 0).send_errors, errors + 5);
	change_addresses("add", first, second);
	exchange_heartbeats(5);
	stop_nodes(NULL);
}

/* pytest: netns */
TEST(address_may_come_and_go)
{
	enter_private_netns();
	check_address_flap("10.77.0.1", "10.77.0.2");
	check_address_flap("fd00:8::1", "fd00:8::2");
}
