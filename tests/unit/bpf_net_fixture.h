/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_UNIT_BPF_NET_FIXTURE_H
#define HF_TESTS_UNIT_BPF_NET_FIXTURE_H

/*
 * Runs the BPF datapath of node 0 in the namespace `here` of tests/unit/netns.h. Nodes 1 and 2 are
 * plain sockets in the namespace `there` and send datagrams built by the test. Link 0 is IPv4 and
 * link 1 is IPv6.
 */

#include "tests/unit/netns.h"
#undef KERNEL_VERSION /* the macro of <linux/version.h> clashes with ours */

#include "hb/loader/bpf_load.h"
#include "tests/unit/hb_probe.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <linux/if_arp.h>
#include <linux/pkt_cls.h>

#define KW_PORT	   17410
#define KW_NODES   3
#define KW_LINKS   2
#define KW_INC	   1000 /* Incarnation of node 0. */
#define KW_PEER	   7	/* Incarnation of its peers. */
#define KW_CLUSTER 77
#define LONG_US	   (600 * USEC_PER_SEC)

struct bpf_net_fixture {
	struct netns_fixture *w;
	struct hb_bpf *kernel;
	struct hb_bpf_config config; /* Used by the next daemon that starts. */
	char error[HB_ERROR_SIZE];
	struct hb_keys hb_keys;
	struct hb_probe_keys keys;
	int ours[KW_LINKS];	      /* The sockets that the local daemon would have. */
	int peer[KW_NODES][KW_LINKS]; /* Sockets of nodes 1 and 2, in the remote namespace. */
	uint64_t stamp;
};

static inline const char *node_link_ip(unsigned int node, unsigned int link)
{
	static const char *const ips[KW_NODES][KW_LINKS] = {
		{"10.0.0.1", "fd00::1"}, {"10.0.0.2", "fd00::2"}, {"10.0.0.3", "fd00::3"}};

	return ips[node][link];
}

static inline int open_node_socket(unsigned int node, unsigned int link)
{
	int fd = socket_at(SOCK_DGRAM, node_link_ip(node, link), KW_PORT), size = 1 << 22;

	assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof size), 0);
	return fd;
}

static inline int try_load_datapath(struct bpf_net_fixture *k)
{
	/* A replaced daemon keeps running, which LeakSanitizer must not report. */
	static struct hb_bpf *replaced[256] __attribute__((used));
	static unsigned int n_replaced;

	if (k->kernel)
		replaced[n_replaced++ % 256] = k->kernel;
	return hb_bpf_new(&k->config, &k->kernel, k->error);
}

static inline int try_attach_datapath(struct bpf_net_fixture *k)
{
	return hb_bpf_attach_all(k->kernel, k->error);
}

/* Loads, attaches and activates the datapath, as a starting daemon does. */
static inline void start_datapath(struct bpf_net_fixture *k, uint64_t incarnation)
{
	if (try_load_datapath(k) < 0 || try_attach_datapath(k) < 0)
		fail_msg("%s", k->error);
	hb_bpf_set_incarnation(k->kernel, incarnation);
}

/* Adds the addresses of all nodes to the interfaces `here` and `there`. */
static inline void add_node_addresses(struct bpf_net_fixture *k, const char *here,
				      const char *there)
{
	shell("ip addr add 10.0.0.1/24 dev %s && ip addr add fd00::1/64 dev %s nodad", here, here);
	shell_there(k->w,
		    "for n in 2 3; do ip addr add 10.0.0.$n/24 dev %s &&"
		    "ip addr add fd00::$n/64 dev %s nodad || exit; done",
		    there, there);
}

static inline void open_local_sockets(struct bpf_net_fixture *k)
{
	for (unsigned int l = 0; l < KW_LINKS; l++)
		k->ours[l] = open_node_socket(0, l);
}

static inline void close_local_sockets(struct bpf_net_fixture *k)
{
	for (unsigned int l = 0; l < KW_LINKS; l++) {
		close(k->ours[l]);
		k->ours[l] = -1;
	}
}

static inline void open_peer_sockets(struct bpf_net_fixture *k)
{
	enter_netns(k->w->there);
	for (unsigned int n = 1; n < KW_NODES; n++)
		for (unsigned int l = 0; l < KW_LINKS; l++)
			k->peer[n][l] = open_node_socket(n, l);
	enter_netns(k->w->here);
}

/* Creates the namespaces and keys, but no addresses. */
static inline int bpf_net_setup_bare(void **state)
{
	static struct bpf_net_fixture world;
	struct bpf_net_fixture *k = *state = &world;
	char text[64];

	*k = (struct bpf_net_fixture){.ours = {-1, -1}, .peer = {{-1, -1}, {-1, -1}, {-1, -1}}};
	k->config = (struct hb_bpf_config){.cluster_id = KW_CLUSTER,
					   .n_nodes = KW_NODES,
					   .n_links = KW_LINKS,
					   .port = KW_PORT,
					   .votes = {1, 1, 1},
					   .keys = &k->hb_keys};
	for (unsigned int n = 0; n < KW_NODES; n++)
		for (unsigned int l = 0; l < KW_LINKS; l++)
			k->config.address[n][l] = endpoint(node_link_ip(n, l), KW_PORT);
	memset(text, '1', sizeof text);
	assert_int_equal(hb_keys_parse(text, sizeof text, &k->hb_keys, k->error), 0);
	hb_probe_keys_derive(&k->hb_keys, &k->keys);
	return netns_setup((void **)&k->w);
}

/* Configures and starts all nodes on the given interfaces. */
static inline void bring_up_nodes(struct bpf_net_fixture *k, const char *here, const char *there)
{
	add_node_addresses(k, here, there);
	open_local_sockets(k);
	open_peer_sockets(k);
	start_datapath(k, KW_INC);
}

static inline int bpf_net_setup(void **state)
{
	bpf_net_setup_bare(state);
	bring_up_nodes(*state, "left", "right");
	return 0;
}

static inline int bpf_net_teardown(void **state)
{
	struct bpf_net_fixture *k = *state;

	if (!k)
		return 0;
	k->kernel = hb_bpf_free(k->kernel);
	close_local_sockets(k);
	for (unsigned int n = 1; n < KW_NODES; n++)
		for (unsigned int l = 0; l < KW_LINKS; l++)
			close(k->peer[n][l]);
	return netns_teardown((void **)&k->w);
}

#define KERNEL_TEST(what) \
	TEST_WITH(what, struct bpf_net_fixture *k, bpf_net_setup, bpf_net_teardown)
#define BARE_TEST(what) \
	TEST_WITH(what, struct bpf_net_fixture *k, bpf_net_setup_bare, bpf_net_teardown)

static inline uint64_t datapath_counter(const struct bpf_net_fixture *k, enum kernel_count counter)
{
	return hb_bpf_read_counter(k->kernel, counter);
}

/* ---- probes ---- */

static inline ha_time next_probe_stamp(struct bpf_net_fixture *k)
{
	uint64_t now = clock_boottime().us;

	k->stamp = now > k->stamp ? now : k->stamp + 1;
	return (ha_time){k->stamp};
}

/*
 * Builds a default probe from node 1 or 2. Further arguments override fields, as in PROBE(k,
 * .outside = true).
 */
#pragma GCC diagnostic ignored "-Woverride-init"
#define PROBE(k, ...)                                              \
	(&(struct bpf_probe_request){.incarnation = KW_PEER,       \
				     .stamp = next_probe_stamp(k), \
				     .lease_epoch = 3,             \
				     .installed = 3,               \
				     .to_incarnation = KW_INC,     \
				     __VA_ARGS__})

/* Sends a probe built by PROBE() from node 1 on link 0, and returns the reply. */
#define PROBE_REPLY(k, ...) probe_and_wait(k, 1, 0, PROBE(k, __VA_ARGS__))

static inline struct hb_probe_route probe_route_from(unsigned int node, unsigned int link)
{
	return (struct hb_probe_route){
		.cluster_id = KW_CLUSTER, .from = (uint8_t)node, .to = 0, .link = (uint8_t)link};
}

/* Encodes the next probe of node 1 for `link`. */
static inline void encode_next_probe(struct bpf_net_fixture *k, unsigned int link,
				     uint8_t ret[HB_PROBE_BYTES])
{
	struct hb_probe_route route = probe_route_from(1, link);

	hb_probe_encode(&route, PROBE(k), &k->keys, ret);
}

static inline void send_raw_from_peer(struct bpf_net_fixture *k, unsigned int node,
				      unsigned int link, const void *data, size_t n)
{
	assert_true(send_datagram_to(k->peer[node][link], node_link_ip(0, link), KW_PORT, data, n));
}

static inline void send_probe_from_peer(struct bpf_net_fixture *k, unsigned int node,
					unsigned int link, const struct bpf_probe_request *probe)
{
	struct hb_probe_route route = probe_route_from(node, link);
	uint8_t data[HB_PROBE_BYTES];

	hb_probe_encode(&route, probe, &k->keys, data);
	send_raw_from_peer(k, node, link, data, sizeof data);
}

/* Receives the next reply to `node` on `link`. Returns false if none arrives within `ms`. */
static inline bool receive_probe_reply(struct bpf_net_fixture *k, unsigned int node,
				       unsigned int link, int ms, struct bpf_probe_reply *ret)
{
	struct hb_probe_route route = probe_route_from(node, link);
	uint8_t data[HB_PROBE_BYTES + 1];
	struct hb_datagram datagram = {data, HB_PROBE_BYTES};
	struct sockaddr_storage from = {};
	socklen_t size = sizeof from;
	int fd = k->peer[node][link];

	if (!readable(fd, ms))
		return false;
	assert_int_equal(recvfrom(fd, data, sizeof data, 0, (void *)&from, &size), HB_PROBE_BYTES);
	assert_memory_equal(&from, &k->config.address[0][link], size);
	assert_int_equal(hb_probe_decode_reply(&datagram, &route, &k->keys, ret), HB_OK);
	return true;
}

/* Sends `probe` and waits for the reply. */
static inline struct bpf_probe_reply probe_and_wait(struct bpf_net_fixture *k, unsigned int node,
						    unsigned int link,
						    const struct bpf_probe_request *probe)
{
	struct bpf_probe_reply answer;

	send_probe_from_peer(k, node, link, probe);
	if (!receive_probe_reply(k, node, link, WAIT_LIMIT_MS, &answer)) {
		for (unsigned int i = 0; k->kernel && hb_bpf_counter_name(i); i++)
			if (datapath_counter(k, i) > 0)
				print_message("  %s %llu\n", hb_bpf_counter_name(i),
					      (unsigned long long)datapath_counter(k, i));
		fail_msg("no answer to node %u by link %u", node, link);
	}
	assert_int_equal(answer.stamp.us, probe->stamp.us);
	assert_int_equal(answer.incarnation, probe->incarnation);
	return answer;
}

static inline void probe_on_both_links(struct bpf_net_fixture *k)
{
	for (unsigned int link = 0; link < KW_LINKS; link++)
		probe_and_wait(k, 1, link, PROBE(k));
}

/*
 * Asserts that the datagrams that node 1 has sent on link 0 got no reply. Sends one more probe and
 * checks that the next reply belongs to that probe. This is sufficient because a veth device
 * preserves packet order.
 */
static inline void assert_no_probe_reply(struct bpf_net_fixture *k)
{
	PROBE_REPLY(k);
	assert_false(readable(k->peer[1][0], 0));
}

/* ---- floating IPs and the lease filter ---- */

/* Reads the lease from the state map, as the daemon does. */
static inline struct hb_bpf_lease read_datapath_lease(struct bpf_net_fixture *k)
{
	struct hb_bpf_lease lease;

	hb_bpf_read_lease(k->kernel, clock_boottime(), &lease);
	return lease;
}

/*
 * Allows the kernel to grant leases of `lease_us` to node 1, provided that the lease of node 1
 * began in epoch `excluded` or later. A `lease_us` of 0 revokes the delegation. Returns the time of
 * the kernel's latest grant.
 */
static inline ha_time delegate_grants(struct bpf_net_fixture *k, uint64_t lease_us,
				      uint64_t excluded)
{
	struct delegation d = {.lease_us = lease_us,
			       .incarnation[1] = lease_us ? KW_PEER : 0,
			       .excluded[1] = excluded};
	ha_time granted_at[NODES_MAX];

	hb_bpf_delegate_grants(k->kernel, &d, granted_at);
	return granted_at[1];
}

static inline int protect_fip(struct hb_bpf *kernel, const char *ip)
{
	return hb_bpf_protect_address(kernel, parse_test_ip(ip).family, parse_test_ip(ip).bytes);
}

/*
 * Adds a floating IP. As in the daemon, the address is added to the lease filter before it is
 * configured.
 */
static inline void add_fip(struct bpf_net_fixture *k, const char *interface, const char *ip)
{
	assert_int_equal(protect_fip(k->kernel, ip), 0);
	add_address(interface, ip);
}

static inline void add_fips(struct bpf_net_fixture *k)
{
	add_fip(k, "left", V4);
	add_fip(k, "left", V6);
}

/*
 * Returns whether a ping from `namespace` is answered. The timeout is long only if a reply is
 * `expected`.
 */
static inline bool ping_succeeds(struct bpf_net_fixture *k, int namespace, const char *ip,
				 bool expected)
{
	return succeeds_in(
		namespace, k->w->here,
		format_text("ping -c 1 -W %s %s >/dev/null 2>&1", expected ? "20" : "0.3", ip));
}

/*
 * Pings `ip` from the remote host. With `cached`, that host already has the MAC address in its
 * neighbour table.
 */
static inline void check_ping(struct bpf_net_fixture *k, const char *ip, bool cached, bool answered)
{
	shell_there(k->w, "ip neigh flush dev right nud all");
	if (cached)
		shell_there(k->w, "ip neigh replace %s lladdr " LEFT_MAC " dev right nud permanent",
			    ip);
	if (ping_succeeds(k, k->w->there, ip, answered) != answered)
		fail_msg("%s, %sknown, is %sanswered", ip, cached ? "" : "un",
			 answered ? "not " : "");
}

/* Checks that neither floating IP answers a ping. */
static inline void check_fips_blocked(struct bpf_net_fixture *k)
{
	for (int cached = 0; cached < 2; cached++) {
		check_ping(k, V4, cached, false);
		check_ping(k, V6, cached, false);
	}
}

static inline void set_lease_duration(struct bpf_net_fixture *k, uint64_t number, uint64_t us)
{
	hb_bpf_set_lease(k->kernel, number, us ? ha_time_add(clock_boottime(), us) : HA_TIME_ZERO,
			 3, 3);
}

static inline void send_announcement(const char *ip)
{
	uint8_t data[PACKET_ND_SIZE];
	int r = send_broadcast("left", data, build_announcement(data, ip, false));

	assert_true(r == 0 || r == -ENOBUFS); /* A packet dropped on egress may yield ENOBUFS. */
}

/* ---- attach points ---- */

/*
 * Returns true if programs attach through tcx, and false if they use tc filters, as on kernels
 * without tcx.
 */
static inline bool uses_tcx(void)
{
	struct hook_state seat;

	return loader_query_tcx_hook(&(struct iface_hook){.index = 1}, 0, &seat) >= 0;
}

/*
 * Detaches the programs as another tool might. `hook_name` is "ingress", "egress", or "clsact" for
 * both.
 */
static inline void detach_externally(const char *interface, const char *hook_name)
{
	struct iface_hook hook = {.index = (int)if_nametoindex(interface)};
	char error[HB_ERROR_SIZE];

	if (!uses_tcx()) {
		shell("tc %s del dev %s %s", strcmp(hook_name, "clsact") == 0 ? "qdisc" : "filter",
		      interface, hook_name);
		return;
	}
	if (strcmp(hook_name, "egress") != 0)
		assert_int_equal(loader_detach_hook(&hook, NULL, error), 0);
	hook.egress = true;
	if (strcmp(hook_name, "ingress") != 0)
		assert_int_equal(loader_detach_hook(&hook, NULL, error), 0);
}

/*
 * Returns the ID of the Holdfast program on that hook of the interface, or 0 if none is attached.
 */
static inline int attached_program_id(const char *interface, bool egress)
{
	return loader_get_hook_program_id(
		&(struct iface_hook){.index = (int)if_nametoindex(interface), .egress = egress});
}

/* Loads a third-party classifier that returns `verdict` for every packet. */
static inline int load_foreign_program(int verdict)
{
	const struct bpf_insn code[] = {
		{.code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = 0, .imm = verdict},
		{.code = BPF_JMP | BPF_EXIT},
	};
	int fd = bpf_prog_load(BPF_PROG_TYPE_SCHED_CLS, "foreign", "GPL", code, 2, NULL);

	assert_true(fd >= 0);
	return fd;
}

/* Attaches a classifier from load_foreign_program() to the interface `left` as a tc filter. */
static inline void attach_foreign_filter(bool egress, uint32_t handle, uint32_t priority,
					 int verdict)
{
	LIBBPF_OPTS(bpf_tc_hook, hook, .ifindex = (int)if_nametoindex("left"),
		    .attach_point = egress ? BPF_TC_EGRESS : BPF_TC_INGRESS);
	LIBBPF_OPTS(bpf_tc_opts, opts, .handle = handle, .priority = priority,
		    .prog_fd = load_foreign_program(verdict));

	shell("tc qdisc show dev left | grep -q clsact || tc qdisc add dev left clsact");
	assert_int_equal(bpf_tc_attach(&hook, &opts), 0);
}

/* Runs all tests with tcx, if the kernel has it, and then again without tcx. */
static inline int run_with_and_without_tcx(void)
{
	int failed = uses_tcx() ? tests_run(NULL, NULL) : 0;

	print_message("without tcx:\n");
	return setenv(KERNEL_NO_TCX, "1", 1) < 0 ? 1 : failed + tests_run(NULL, NULL);
}

static inline bool bpf_tests_allowed(void)
{
	char error[HB_ERROR_SIZE];

	if (!netns_allowed())
		return false;
	if (hb_bpf_detach_all(error) >= 0)
		return true;
	fprintf(stderr, "SKIPPED: %s\n", error);
	return false;
}

/*
 * Announces both floating IPs. Returns the number of these announcements that the remote host
 * received.
 */
static inline unsigned int announce_and_count(struct bpf_net_fixture *k)
{
	unsigned int before = count_announcements(k->w, "10.0.0.1");

	send_announcement(V4);
	send_announcement(V6);
	/* Send a third announcement as an end marker. It arrives after the other two. */
	send_announcement("10.0.0.1");
	(void)await_announcement(k->w, "10.0.0.1", false, before);
	return count_announcements(k->w, V4) + count_announcements(k->w, V6);
}

#endif
