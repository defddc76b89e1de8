/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_NETNS_H
#define HF_TESTS_NETNS_H

/*
 * A pair of network namespaces for the network tests. The test runs in `here`, which has the
 * interface `left`. The remote host is `there` and has the veth peer `right`, with the MAC address
 * 02:00:00:00:00:02. The namespaces are private to this process and disappear with it. Each test
 * gets a new pair.
 */

#include "include/net.h"
#include "lib/net/netlink.h"
#include "lib/net/packet.h"
#include "tests/unit/support.h"

#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <sched.h>

#define LEFT_MAC  "02:00:00:00:00:01"
#define RIGHT_MAC "02:00:00:00:00:02"

/* Addresses for floating IPs, in the subnets of add_host_addresses(). */
#define V4 "10.0.0.99"
#define V6 "fd00::99"

static const uint8_t left_mac[6] = {2, 0, 0, 0, 0, 1}, right_mac[6] = {2, 0, 0, 0, 0, 2};

#define LOG_SIZE   4096
#define TRACE_SIZE 4096

struct seen_packet {
	ha_time at; /* When the remote host's kernel received the packet. */
	size_t size;
	uint16_t protocol;
	uint8_t source[6];
	bool unicast;
	uint8_t data[128];
};

struct netns_fixture {
	int here, there; /* Namespace descriptors. */
	int sniffer;	 /* Packet socket on `right`. */
	struct net *net;
	struct net_event log[LOG_SIZE]; /* All events so far that concern a floating IP. */
	size_t log_n;
	unsigned int changes; /* Number of NET_EVENT_ADDRESSES_CHANGED events. */
	unsigned int links;   /* Number of NET_EVENT_LINKS_CHANGED events. */
	struct seen_packet trace[TRACE_SIZE];
	size_t trace_n;
};

static inline void enter_netns(int namespace)
{
	assert_int_equal(setns(namespace, CLONE_NEWNET), 0);
}

/* Runs `command` in `namespace` and then returns to the namespace `back`. */
static inline bool succeeds_in(int namespace, int back, const char *command)
{
	bool ok;

	enter_netns(namespace);
	ok = succeeds("%s", command);
	enter_netns(back);
	return ok;
}

/* Runs a shell command on the remote host and asserts that it succeeds. */
#define shell_there(w, ...) \
	assert_true(succeeds_in((w)->there, (w)->here, format_text(__VA_ARGS__)))

static inline int namespace_new(void)
{
	int fd;

	assert_int_equal(unshare(CLONE_NEWNET), 0);
	/* Omit O_CLOEXEC, because the `ip` command must inherit the descriptor. */
	fd = open("/proc/thread-self/ns/net", O_RDONLY);
	assert_true(fd >= 0);
	shell("ip link set lo up");
	/*
	 * Disable duplicate address detection, so that link-local addresses are usable immediately.
	 */
	shell("echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad");
	return fd;
}

static inline int sniffer_open(const char *interface)
{
	struct sockaddr_ll to = {.sll_family = AF_PACKET,
				 .sll_protocol = htons(ETH_P_ALL),
				 .sll_ifindex = (int)if_nametoindex(interface)};
	int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, htons(ETH_P_ALL));
	int one = 1, size = 1 << 23;

	assert_true(fd >= 0 && to.sll_ifindex > 0);
	assert_int_equal(bind(fd, (struct sockaddr *)&to, sizeof(to)), 0);
	assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_TIMESTAMPNS, &one, sizeof(one)), 0);
	/*
	 * SO_RCVBUFFORCE fails in a user namespace. The buffer size is then limited to
	 * net.core.rmem_max.
	 */
	if (setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof(size)) < 0)
		assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &size, sizeof(size)), 0);
	return fd;
}

/* Connects the two hosts with a veth pair and brings both ends up. */
static inline void connect_hosts(struct netns_fixture *w)
{
	shell("ip link add left address " LEFT_MAC " type veth peer name right");
	shell("ip link set right address " RIGHT_MAC " netns /proc/self/fd/%d", w->there);
	shell("ip link set left up");
	shell_there(w, "ip link set right up");
}

/* Creates the hosts. Their interfaces have only IPv6 link-local addresses. */
static inline int netns_setup(void **state)
{
	struct netns_fixture *w = calloc(1, sizeof(*w));

	assert_non_null(w);
	w->there = namespace_new();
	w->here = namespace_new();
	connect_hosts(w);
	enter_netns(w->there);
	w->sniffer = sniffer_open("right");
	enter_netns(w->here);
	WAIT_FOR(succeeds("ip -o link show dev left | grep -q LOWER_UP.*'state UP'"));
	assert_int_equal(net_new(&w->net), 0);
	*state = w;
	return 0;
}

static inline int netns_teardown(void **state)
{
	struct netns_fixture *w = *state;

	if (!w) /* The setup failed. */
		return 0;
	net_free(w->net);
	close(w->sniffer);
	close(w->here);
	close(w->there);
	free(w);
	return 0;
}

/* Gives each host one IPv4 and one IPv6 address. */
static inline void add_host_addresses(struct netns_fixture *w)
{
	shell("ip addr add 10.0.0.1/24 dev left && ip addr add fd00::1/64 dev left nodad");
	shell_there(w, "ip addr add 10.0.0.2/24 dev right &&"
		       "ip addr add fd00::2/64 dev right nodad");
	/* The kernel reports an IPv6 address from a work queue, just before it adds this route. */
	WAIT_FOR(succeeds("ip -6 route show table local fd00::1 | grep -q local"));
}

static inline struct net_fip_config fip_config_for(const char *ip)
{
	struct net_fip_config c = {.family = strchr(ip, ':') ? AF_INET6 : AF_INET};

	assert_int_equal(inet_pton(c.family, ip, &c.address), 1);
	return c;
}

/* Returns the i-th address in 10.0.0.0/16, counting from 10.0.1.0. */
static inline const char *nth_test_address(unsigned int i)
{
	return format_text("10.0.%u.%u", 1 + i / 256, i % 256);
}

static inline const char *with_prefix_length(const char *ip)
{
	return format_text("%s/%d", ip, strchr(ip, ':') ? 64 : 24);
}

/* Adds an address that is usable immediately. */
static inline void add_address(const char *interface, const char *ip)
{
	shell("ip addr add %s dev %s %s", with_prefix_length(ip), interface,
	      strchr(ip, ':') ? "nodad" : "");
}

/*
 * Adds an address to the remote host and waits until that host answers for it. The kernel joins the
 * solicited-node multicast group of an IPv6 address (RFC 4291, 2.7.1) only some time after `ip` has
 * returned.
 */
static inline void add_remote_address(struct netns_fixture *w, const char *ip)
{
	const struct net_fip_config c = fip_config_for(ip);
	const uint8_t *b = c.address.v6.s6_addr;

	enter_netns(w->there);
	add_address("right", ip);
	if (c.family == AF_INET6)
		WAIT_FOR(succeeds("grep -q ff0200000000000000000001ff%02x%02x%02x /proc/net/igmp6",
				  b[13], b[14], b[15]));
	enter_netns(w->here);
}

static inline struct net_ip parse_test_ip(const char *ip)
{
	struct net_fip_config c = fip_config_for(ip);

	return net_ip_from(c.family, &c.address);
}

/* Converts the CLOCK_REALTIME timestamp of a packet to the boot clock, which the tests use. */
static inline ha_time stamp_to_boot(const struct timespec *t)
{
	int64_t stamp = t->tv_sec * 1000000LL + t->tv_nsec / 1000;

	return (ha_time){
		(uint64_t)(stamp - (int64_t)clock_wall_us() + (int64_t)clock_boottime().us)};
}

static inline void capture_packets(struct netns_fixture *w)
{
	for (;;) {
		struct seen_packet *p = &w->trace[w->trace_n];
		struct sockaddr_ll from;
		char control[128];
		struct iovec iov = {p->data, sizeof(p->data)};
		struct msghdr m = {.msg_name = &from,
				   .msg_namelen = sizeof(from),
				   .msg_iov = &iov,
				   .msg_iovlen = 1,
				   .msg_control = control,
				   .msg_controllen = sizeof(control)};
		ssize_t got = recvmsg(w->sniffer, &m, 0);
		struct cmsghdr *c;

		if (got < 0 && errno == ENETDOWN)
			continue;
		if (got < 0)
			return;
		if (from.sll_pkttype == PACKET_OUTGOING || w->trace_n == TRACE_SIZE - 1)
			continue;
		p->size = (size_t)got;
		p->protocol = ntohs(from.sll_protocol);
		p->unicast =
			from.sll_pkttype == PACKET_HOST || from.sll_pkttype == PACKET_OTHERHOST;
		memcpy(p->source, from.sll_addr, sizeof(p->source));
		c = CMSG_FIRSTHDR(&m);
		if (c && c->cmsg_type == SCM_TIMESTAMPNS) {
			struct timespec t;

			memcpy(&t, CMSG_DATA(c), sizeof(t));
			p->at = stamp_to_boot(&t);
		}
		w->trace_n++;
	}
}

/* Adds the addresses of all started floating IPs, as the daemon does after each step. */
static inline void add_started_fips(struct netns_fixture *w)
{
	while (net_add_pending_fips(w->net, clock_boottime())) {
	}
}

static inline void collect_net_events(struct netns_fixture *w)
{
	struct net_event e;

	add_started_fips(w);
	while (net_next_event(w->net, &e) > 0) {
		if (e.type == NET_EVENT_ADDRESSES_CHANGED) {
			w->changes++;
			continue;
		}
		if (e.type == NET_EVENT_LINKS_CHANGED) {
			w->links++;
			continue;
		}
		assert_true(w->log_n < LOG_SIZE);
		w->log[w->log_n++] = e;
	}
}

/* Runs one iteration of the event loop as the daemon does, waiting no longer than `until`. */
static inline void run_net_loop_once(struct netns_fixture *w, ha_time until)
{
	struct pollfd fds[2] = {{.fd = net_fd(w->net), .events = POLLIN},
				{.fd = w->sniffer, .events = POLLIN}};
	ha_time now = clock_boottime(), at = ha_time_min(net_deadline(w->net), until);
	uint64_t us = ha_time_since(at, now);
	struct timespec wait = {.tv_sec = (time_t)(us / USEC_PER_SEC),
				.tv_nsec = (long)(us % USEC_PER_SEC) * 1000};

	assert_true(ppoll(fds, 2, &wait, NULL) >= 0 || errno == EINTR);
	net_dispatch(w->net, clock_boottime());
	collect_net_events(w);
	capture_packets(w);
}

static inline void run_for(struct netns_fixture *w, unsigned int ms)
{
	ha_time until = in_ms(ms);

	collect_net_events(w);
	while (ha_time_before(clock_boottime(), until))
		run_net_loop_once(w, until);
}

/* Returns the `nth` event (counted from 0) of `type` for `fip`, or NULL. */
static inline const struct net_event *find_event(const struct netns_fixture *w, uint16_t fip,
						 enum net_event_type type, unsigned int nth)
{
	for (size_t i = 0; i < w->log_n; i++)
		if (w->log[i].fip == fip && w->log[i].type == type && nth-- == 0)
			return &w->log[i];
	return NULL;
}

static inline void print_log(const struct netns_fixture *w)
{
	static const char *const names[] = {"STARTED",	"FAILED", "ANNOUNCED",	"REPAIRED",
					    "CONFLICT", "ASKED",  "ROUTE_BACK", "ROUTE_MISSING"};

	for (size_t i = 0; i < w->log_n; i++)
		print_message("  fip %u: %s %d %s\n", w->log[i].fip, names[w->log[i].type],
			      w->log[i].error, w->log[i].text);
}

/* Like find_event(), but waits for the event and fails the test on a timeout. */
static inline const struct net_event *await_net_event(struct netns_fixture *w, uint16_t fip,
						      enum net_event_type type, unsigned int nth)
{
	ha_time until = in_ms(WAIT_LIMIT_MS);
	const struct net_event *e;

	collect_net_events(w);
	capture_packets(w);
	while (!(e = find_event(w, fip, type, nth)) && ha_time_before(clock_boottime(), until))
		run_net_loop_once(w, until);
	if (!e) {
		print_log(w);
		fail_msg("no event %d (number %u) of floating IP %u", type, nth, fip);
	}
	return e;
}

/*
 * Returns the `nth` broadcast or multicast packet from `left` that starts with these bytes, or
 * NULL.
 */
static inline const struct seen_packet *find_packet(const struct netns_fixture *w,
						    const uint8_t *data, size_t size,
						    unsigned int nth)
{
	for (size_t i = 0; i < w->trace_n; i++) {
		const struct seen_packet *p = &w->trace[i];

		if (p->size >= size && !memcmp(p->data, data, size) && p->source[5] == 1 &&
		    !p->unicast && nth-- == 0)
			return p;
	}
	return NULL;
}

/*
 * Builds the expected announcement of `ip`. For IPv4, `reply` selects the ARP reply instead of the
 * request.
 */
static inline size_t build_announcement(uint8_t ret[PACKET_ND_SIZE], const char *ip, bool reply)
{
	struct net_ip address = parse_test_ip(ip);

	if (address.family == AF_INET6) {
		packet_build_advertisement(ret, &address, left_mac, false);
		return PACKET_ND_SIZE;
	}
	packet_build_arp(ret, reply ? PACKET_ARP_ANNOUNCE_REPLY : PACKET_ARP_ANNOUNCE_REQUEST,
			 &address, left_mac);
	return PACKET_ARP_SIZE;
}

static inline unsigned int count_announcements(const struct netns_fixture *w, const char *ip)
{
	uint8_t want[PACKET_ND_SIZE];
	size_t size = build_announcement(want, ip, false);
	unsigned int n = 0;

	while (find_packet(w, want, size, n))
		n++;
	return n;
}

static inline const struct seen_packet *await_announcement(struct netns_fixture *w, const char *ip,
							   bool reply, unsigned int nth)
{
	uint8_t want[PACKET_ND_SIZE];
	size_t size = build_announcement(want, ip, reply);

	capture_packets(w);
	UNTIL (find_packet(w, want, size, nth))
		run_net_loop_once(w, in_ms(1000));
	return find_packet(w, want, size, nth);
}

/* ---- kernel state, queried independently of the code under test ---- */

static inline bool interface_has_address(const char *interface, const char *cidr)
{
	return succeeds("ip -o addr show dev %s | grep -qF ' %s '", interface, cidr);
}

/* Returns whether the remote host can open a TCP connection to a listener on `ip`. */
static inline bool accepts_tcp(struct netns_fixture *w, const char *ip)
{
	struct timeval limit = {.tv_sec = 2};
	int listener = listener_at(ip, 7777), client, r;

	enter_netns(w->there);
	client = socket(fip_config_for(ip).family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	enter_netns(w->here);
	assert_int_equal(setsockopt(client, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)), 0);
	r = connect_to(client, ip, 7777);
	close(client);
	close(listener);
	return r == 0;
}

/* Broadcasts an ARP packet, or an IPv6 packet if `n` is PACKET_ND_SIZE. Returns 0 or -errno. */
static inline int send_broadcast(const char *interface, const uint8_t *data, size_t n)
{
	struct sockaddr_ll to = {.sll_family = AF_PACKET,
				 .sll_protocol =
					 htons(n == PACKET_ND_SIZE ? ETH_P_IPV6 : ETH_P_ARP),
				 .sll_ifindex = (int)if_nametoindex(interface),
				 .sll_halen = 6,
				 .sll_addr = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff}};
	int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	int r = sendto(fd, data, n, 0, (struct sockaddr *)&to, sizeof to) < 0 ? -errno : 0;

	close(fd);
	return r;
}

static inline void broadcast_from_remote(struct netns_fixture *w, const uint8_t *data, size_t n)
{
	enter_netns(w->there);
	assert_int_equal(send_broadcast("right", data, n), 0);
	enter_netns(w->here);
}

/* Sends the announcement that the remote host would send when it takes over the address. */
static inline void announce_from_remote(struct netns_fixture *w, const char *text)
{
	struct net_ip ip = parse_test_ip(text);
	uint8_t packet[PACKET_ND_SIZE];

	if (ip.family == AF_INET)
		packet_build_arp(packet, PACKET_ARP_ANNOUNCE_REQUEST, &ip, right_mac);
	else
		packet_build_advertisement(packet, &ip, right_mac, false);
	broadcast_from_remote(w, packet, ip.family == AF_INET ? PACKET_ARP_SIZE : PACKET_ND_SIZE);
}

/* Returns whether network namespaces can be used. If not, prints why the tests are skipped. */
static inline bool netns_allowed(void)
{
	if (geteuid() == 0 && unshare(CLONE_NEWNET) == 0 && succeeds("ip -V >/dev/null 2>&1"))
		return true;
	fprintf(stderr, "SKIPPED: needs root, network namespaces and iproute2\n");
	return false;
}

#endif
