/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Observes from outside the cluster which nodes reply on a floating IP.
 *
 * probe respond NAME PORT
 *     Replies to every UDP datagram with NAME, from the datagram's destination address.
 * probe watch IF SELF VIP PORT [NAME=MAC ...]
 *     See below.
 * probe still
 *     Prints "MICROSECONDS !N" whenever a CPU has stalled for N microseconds.
 *
 * `watch` sends a request to VIP every millisecond, like an ordinary client; PROBE_PERIOD_US
 * overrides this period. Every 5 ms it also sends a request directly to the MAC address of
 * each listed node, which reveals two owners even if the network forwards to only one.
 *
 * PROBE_ARP selects how the client finds the MAC address of VIP. "router", the default,
 * resolves it once and then learns only from gratuitous ARP, like a router whose cache
 * entries last for hours. "host" uses the kernel's neighbour table. That hides a missed
 * announcement, because the ARP requests that nodes send to answer the direct requests
 * refresh the table.
 *
 * `watch` exits on SIGTERM. Each line of its output is "MICROSECONDS" followed by one of:
 *     NAME   a reply to a client request
 *     =NAME  a reply to a direct request
 *     #N     the client has sent N requests so far and has read all pending replies
 *     !N     the client could not send for N microseconds, because the machine stalled
 *     ~N,M   the next reply was late: the request took N microseconds, the reply M
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_packet.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <netinet/if_ether.h>
#include <netinet/ip.h>
#include <netinet/udp.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define NODES_MAX	   40
#define CLIENT_PERIOD_US   1000
#define NODE_PERIOD_US	   5000
#define STALL_THRESHOLD_US 10000 /* more than any normal real-time scheduling delay */
#define PORT_BASE	   41000
#define CLIENT_PORT	   (PORT_BASE - 1)
#define ARP_RETRY_US	   20000

struct watched_node {
	unsigned char mac[6];
	int reply_fd;
	uint16_t port;
};

static volatile sig_atomic_t terminated;

static void on_sigterm(int signal)
{
	(void)signal;
	terminated = 1;
}

static int64_t now_us(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return t.tv_sec * 1000000LL + t.tv_nsec / 1000;
}

static void die_errno(const char *context)
{
	perror(context);
	exit(1);
}

static int open_udp_socket(const char *address, uint16_t port)
{
	struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(port)};
	int one = 1, fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0)
		die_errno("socket");
	if (inet_pton(AF_INET, address, &at.sin_addr) != 1)
		die_errno(address);
	(void)setsockopt(fd, IPPROTO_IP, IP_PKTINFO, &one, sizeof one);
	if (bind(fd, (struct sockaddr *)&at, sizeof at) < 0)
		die_errno("bind");
	return fd;
}

/* Timestamps of a request and its reply, in microseconds. They follow the name in the reply. */
struct stamp {
	int64_t sent_at, replied_at;
};

/* Replies from the request's destination address. */
static void reply_to_request(int fd, const char *name)
{
	struct stamp stamp = {0};
	struct sockaddr_in from;
	char control[128];
	struct iovec io = {&stamp, sizeof stamp};
	struct msghdr m = {.msg_name = &from,
			   .msg_namelen = sizeof from,
			   .msg_iov = &io,
			   .msg_iovlen = 1,
			   .msg_control = control,
			   .msg_controllen = sizeof control};
	struct cmsghdr *c;

	if (recvmsg(fd, &m, 0) < 0)
		return;
	c = CMSG_FIRSTHDR(&m);
	if (c && c->cmsg_type == IP_PKTINFO) {
		struct in_pktinfo *info = (struct in_pktinfo *)(void *)CMSG_DATA(c);

		info->ipi_spec_dst = info->ipi_addr;
		info->ipi_ifindex = 0;
	}
	struct iovec answer[] = {{(void *)(uintptr_t)name, strlen(name) + 1},
				 {&stamp, sizeof stamp}};

	stamp.replied_at = now_us();
	m.msg_iov = answer;
	m.msg_iovlen = 2;
	m.msg_flags = 0;
	(void)sendmsg(fd, &m, 0); /* errors are ignored: the address may just have been removed */
}

static int run_responder(const char *name, uint16_t port)
{
	struct pollfd p = {.fd = open_udp_socket("0.0.0.0", port), .events = POLLIN};

	while (!terminated)
		if (poll(&p, 1, 1000) > 0)
			reply_to_request(p.fd, name);
	return 0;
}

static uint16_t ip_checksum(const void *data, size_t n)
{
	const uint8_t *p = data;
	uint32_t sum = 0;

	for (size_t i = 0; i < n; i += 2)
		sum += (uint32_t)p[i] << 8 | p[i + 1];
	while (sum >> 16)
		sum = (sum & 0xffff) + (sum >> 16);
	return htons((uint16_t)~sum);
}

struct frame {
	struct ether_header eth;
	struct iphdr ip;
	struct udphdr udp;
	struct stamp stamp;
} __attribute__((packed));

struct probe_target {
	int packet_fd; /* AF_PACKET socket */
	int ifindex;
	unsigned char mac[6];
	struct in_addr self, vip;
	uint16_t port;
};

/* The router's ARP cache entry for the floating IP. */
struct arp_entry {
	int fd; /* receives ARP; -1 if the kernel's neighbour table is used instead */
	bool resolved;
	unsigned char mac[6];
	int64_t next_request_us;
};

/* Sends a request from UDP port `port` to `mac`, bypassing the neighbour table. */
static void send_to_mac(const struct probe_target *q, const unsigned char mac[6], uint16_t port)
{
	struct frame f = {.stamp.sent_at = now_us()};
	struct sockaddr_ll to = {
		.sll_family = AF_PACKET, .sll_ifindex = q->ifindex, .sll_halen = 6};

	memcpy(f.eth.ether_dhost, mac, 6);
	memcpy(f.eth.ether_shost, q->mac, 6);
	memcpy(to.sll_addr, mac, 6);
	f.eth.ether_type = htons(ETHERTYPE_IP);
	f.ip = (struct iphdr){.version = 4,
			      .ihl = 5,
			      .ttl = 64,
			      .protocol = IPPROTO_UDP,
			      .tot_len = htons(sizeof f - sizeof f.eth),
			      .saddr = q->self.s_addr,
			      .daddr = q->vip.s_addr};
	f.ip.check = ip_checksum(&f.ip, sizeof f.ip);
	f.udp = (struct udphdr){.source = htons(port),
				.dest = htons(q->port),
				.len = htons(sizeof f.udp + sizeof f.stamp)};
	(void)sendto(q->packet_fd, &f, sizeof f, 0, (struct sockaddr *)&to, sizeof to);
}

static void arp_open(struct arp_entry *entry, const struct probe_target *q)
{
	const char *mode = getenv("PROBE_ARP");
	struct sockaddr_ll at = {.sll_family = AF_PACKET,
				 .sll_protocol = htons(ETH_P_ARP),
				 .sll_ifindex = q->ifindex};

	*entry = (struct arp_entry){.fd = -1};
	if (mode && strcmp(mode, "host") == 0)
		return;
	entry->fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (entry->fd < 0 || bind(entry->fd, (struct sockaddr *)&at, sizeof at) < 0)
		die_errno("ARP socket");
}

static void arp_request(struct arp_entry *entry, const struct probe_target *q)
{
	struct ether_arp arp = {
		.ea_hdr = {htons(ARPHRD_ETHER), htons(ETHERTYPE_IP), 6, 4, htons(ARPOP_REQUEST)}};
	struct sockaddr_ll to = {.sll_family = AF_PACKET,
				 .sll_protocol = htons(ETH_P_ARP),
				 .sll_ifindex = q->ifindex,
				 .sll_halen = 6,
				 .sll_addr = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff}};

	if (now_us() < entry->next_request_us)
		return;
	entry->next_request_us = now_us() + ARP_RETRY_US;
	memcpy(arp.arp_sha, q->mac, 6);
	memcpy(arp.arp_spa, &q->self, 4);
	memcpy(arp.arp_tpa, &q->vip, 4);
	(void)sendto(entry->fd, &arp, sizeof arp, 0, (struct sockaddr *)&to, sizeof to);
}

/*
 * Processes the received ARP packets. A reply only fills an empty cache entry; an existing entry
 * changes only on an announcement (RFC 5227, section 2.3).
 */
static void arp_receive(struct arp_entry *entry, const struct probe_target *q)
{
	struct ether_arp arp;

	while (recv(entry->fd, &arp, sizeof arp, 0) == sizeof arp) {
		bool is_announcement = memcmp(arp.arp_tpa, &q->vip, 4) == 0;
		bool is_first_reply = !entry->resolved && arp.arp_op == htons(ARPOP_REPLY);

		if (memcmp(arp.arp_spa, &q->vip, 4) == 0 && (is_announcement || is_first_reply)) {
			memcpy(entry->mac, arp.arp_sha, 6);
			entry->resolved = true;
		}
	}
}

static void send_as_client(const struct probe_target *q, struct arp_entry *entry, int client)
{
	struct sockaddr_in to = {
		.sin_family = AF_INET, .sin_port = htons(q->port), .sin_addr = q->vip};
	struct stamp stamp = {.sent_at = now_us()};

	if (entry->fd < 0)
		(void)sendto(client, &stamp, sizeof stamp, 0, (struct sockaddr *)&to, sizeof to);
	else if (entry->resolved)
		send_to_mac(q, entry->mac, CLIENT_PORT);
	else
		arp_request(entry, q);
}

static void print_late_reply(const struct stamp *stamp)
{
	int64_t t = now_us();

	printf("%lld ~%lld,%lld\n", (long long)t, (long long)(stamp->replied_at - stamp->sent_at),
	       (long long)(t - stamp->replied_at));
}

/*
 * Reads and logs the pending replies. A reply is attributed to the node that sent it and not to the
 * node that was asked, because a node that acts as a router forwards a direct request to the owner.
 */
static void read_replies(int fd, bool is_direct)
{
	struct stamp stamp;
	char b[96];
	ssize_t n;

	while ((n = recv(fd, b, sizeof b - 1, 0)) > 0) {
		b[n] = '\0';
		if (!is_direct && strlen(b) + 1 + sizeof stamp == (size_t)n) {
			memcpy(&stamp, b + n - sizeof stamp, sizeof stamp);
			if (now_us() - stamp.sent_at > STALL_THRESHOLD_US)
				print_late_reply(&stamp);
		}
		printf("%lld %s%s\n", (long long)now_us(), is_direct ? "=" : "", b);
	}
}

static void parse_watched_node(struct watched_node *w, char *arg, int index, const char *self)
{
	char *eq = strchr(arg, '=');
	unsigned int m[6];

	if (!eq ||
	    sscanf(eq + 1, "%x:%x:%x:%x:%x:%x", &m[0], &m[1], &m[2], &m[3], &m[4], &m[5]) != 6)
		die_errno(arg);
	for (int i = 0; i < 6; i++)
		w->mac[i] = (unsigned char)m[i];
	w->port = (uint16_t)(PORT_BASE + index);
	w->reply_fd = open_udp_socket(self, w->port);
}

static void open_packet_socket(struct probe_target *q, const char *interface)
{
	struct sockaddr_ll at = {.sll_family = AF_PACKET};
	socklen_t n = sizeof at;

	q->ifindex = (int)if_nametoindex(interface);
	q->packet_fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);
	at.sll_ifindex = q->ifindex;
	if (q->packet_fd < 0 || bind(q->packet_fd, (struct sockaddr *)&at, sizeof at) < 0 ||
	    getsockname(q->packet_fd, (struct sockaddr *)&at, &n) < 0)
		die_errno(interface);
	memcpy(q->mac, at.sll_addr, 6);
}

/*
 * Reads the pending replies and prints the number of requests sent so far. Between two such lines,
 * the log has one reply per request, except for requests that are lost or in flight.
 */
static void print_request_count(uint64_t n_requests, int client)
{
	read_replies(client, false);
	printf("%lld #%llu\n", (long long)now_us(), (unsigned long long)n_requests);
	(void)fflush(stdout);
}

/*
 * Returns the interval between client requests. Tests with many concurrent clients lengthen it with
 * PROBE_PERIOD_US.
 */
static int64_t client_period_us(void)
{
	const char *text = getenv("PROBE_PERIOD_US");
	int us = text ? atoi(text) : 0;

	return us > 0 ? us : CLIENT_PERIOD_US;
}

static void run_probe_loop(const struct probe_target *q, struct watched_node *w, int n, int client)
{
	int64_t next = now_us(), next_nodes = next, flushed = next, period = client_period_us();
	struct pollfd p[NODES_MAX + 2];
	struct arp_entry entry;
	uint64_t n_requests = 0;

	arp_open(&entry, q);
	p[n + 1] = (struct pollfd){.fd = entry.fd, .events = POLLIN};
	for (int i = 0; i <= n; i++)
		p[i] = (struct pollfd){.fd = i < n ? w[i].reply_fd : client, .events = POLLIN};
	while (!terminated) {
		int64_t t = now_us();

		if (t - flushed > 20000) {
			print_request_count(n_requests, client);
			flushed = t;
		}
		if (t - next > STALL_THRESHOLD_US)
			printf("%lld !%lld\n", (long long)t, (long long)(t - next));
		if (t >= next) {
			send_as_client(q, &entry, client);
			n_requests++;
			next = t - next > period ? t + period : next + period;
		}
		for (int i = 0; t >= next_nodes && i < n; i++)
			send_to_mac(q, w[i].mac, w[i].port);
		if (t >= next_nodes)
			next_nodes = t + NODE_PERIOD_US;
		struct timespec wait = {0, next > t ? (next - t) * 1000 : 0};
		if (ppoll(p, (nfds_t)n + 2, &wait, NULL) <= 0)
			continue;
		if (p[n + 1].revents)
			arp_receive(&entry, q);
		for (int i = 0; i <= n; i++)
			if (p[i].revents)
				read_replies(p[i].fd, i < n);
	}
	(void)fflush(stdout);
}

static int run_watcher(int argc, char **argv)
{
	static struct watched_node w[NODES_MAX];
	struct probe_target q = {.port = (uint16_t)atoi(argv[3])};
	int n = 0;

	if (inet_pton(AF_INET, argv[1], &q.self) != 1 || inet_pton(AF_INET, argv[2], &q.vip) != 1)
		die_errno("address");
	for (int i = 4; i < argc && n < NODES_MAX; i++, n++)
		parse_watched_node(&w[n], argv[i], n, argv[1]);
	open_packet_socket(&q, argv[0]);
	run_probe_loop(&q, w, n, open_udp_socket(argv[1], CLIENT_PORT));
	return 0;
}

/* Returns for how long this process has waited for other processes, or 0 if that is unknown. */
static int64_t read_run_delay_us(int schedstat)
{
	char text[96] = "";
	long long ns = 0;

	if (pread(schedstat, text, sizeof text - 1, 0) > 0)
		(void)sscanf(text, "%*s %lld", &ns);
	return ns / 1000;
}

/*
 * Implements `probe still`. It runs one process per CPU, because other load on the host may stall
 * each CPU separately.
 */
static int report_cpu_stalls(void)
{
	long cpus = sysconf(_SC_NPROCESSORS_ONLN);
	int schedstat = -1;
	cpu_set_t one;

	for (int cpu = 0; cpu < cpus; cpu++) {
		CPU_ZERO(&one);
		CPU_SET(cpu, &one);
		if (sched_setaffinity(0, sizeof one, &one) == 0 && (cpu == cpus - 1 || !fork()))
			break;
	}
	(void)prctl(PR_SET_PDEATHSIG, SIGTERM);
	/*
	 * A daemon that spins at real-time priority makes the kernel throttle this process too.
	 * That delay is the product's fault, so it does not count.
	 */
	if (sched_getscheduler(0) == SCHED_FIFO)
		schedstat = open("/proc/self/schedstat", O_RDONLY | O_CLOEXEC);
	while (!terminated) {
		int64_t delay = read_run_delay_us(schedstat);
		int64_t due = now_us() + STALL_THRESHOLD_US, late;

		(void)usleep(STALL_THRESHOLD_US);
		late = now_us() - due;
		late -= read_run_delay_us(schedstat) - delay;
		if (late > STALL_THRESHOLD_US)
			printf("%lld !%lld\n", (long long)now_us(), (long long)late);
		(void)fflush(stdout);
	}
	return 0;
}

int main(int argc, char **argv)
{
	struct sched_param priority = {.sched_priority = 20};

	signal(SIGTERM, on_sigterm);
	signal(SIGINT, on_sigterm);
	/*
	 * Use real-time priority, so that an overload starves the product and not the measurement.
	 */
	if (sched_setscheduler(0, SCHED_FIFO, &priority) < 0 && errno != EPERM)
		perror("probe: no real-time priority");
	(void)mlockall(MCL_CURRENT | MCL_FUTURE);
	if (argc == 4 && strcmp(argv[1], "respond") == 0)
		return run_responder(argv[2], (uint16_t)atoi(argv[3]));
	if (argc >= 6 && strcmp(argv[1], "watch") == 0)
		return run_watcher(argc - 2, argv + 2);
	if (argc == 2 && strcmp(argv[1], "still") == 0)
		return report_cpu_stalls();
	(void)fprintf(stderr, "usage: see the top of probe.c\n");
	return 64;
}
