/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The UDP transport for heartbeats: addresses, sockets, setup, sending and statistics. */
#include "hb/udp/udp.h"

#include "lib/util/address.h"
#include "lib/util/clock.h"
#include "lib/util/codec.h"
#include "lib/util/errmsg.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/icmp.h>
#include <netinet/icmp6.h>
#include <netinet/ip.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* ---- address validation and sockets ---- */

/*
 * The size of each socket's send and receive buffer. It holds the largest heartbeat (about 100
 * datagrams) from several peers at once. A larger buffer would not help after the daemon has
 * stalled, because datagrams older than the heartbeat timeout are discarded.
 */
#define BUFFER_BYTES (1024 * 1024)
/* TC_PRIO_INTERACTIVE, the highest socket priority that needs no privilege. */
#define PRIORITY 6

/*
 * Copies the address and sets its port. Returns the length of the address, or 0 for AF_UNSPEC and
 * unknown families.
 */
static socklen_t set_udp_address(union udp_address *a, const struct sockaddr_storage *from,
				 uint16_t port)
{
	const union udp_address *f = (const union udp_address *)from;

	memset(a, 0, sizeof *a);
	if (from->ss_family == AF_INET) {
		a->v4 = (struct sockaddr_in){
			.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = f->v4.sin_addr};
		return sizeof a->v4;
	}
	if (from->ss_family == AF_INET6) {
		a->v6 = (struct sockaddr_in6){.sin6_family = AF_INET6,
					      .sin6_port = htons(port),
					      .sin6_addr = f->v6.sin6_addr,
					      .sin6_scope_id = f->v6.sin6_scope_id};
		return sizeof a->v6;
	}
	return 0;
}

static bool is_loopback_address(const union udp_address *a)
{
	if (a->any.sa_family == AF_INET)
		return ntohl(a->v4.sin_addr.s_addr) >> 24 == IN_LOOPBACKNET;
	return IN6_IS_ADDR_LOOPBACK(&a->v6.sin6_addr);
}

/*
 * Returns whether the address is unspecified, multicast or broadcast, and so does not identify a
 * single host. A socket bound to such an address could listen on all interfaces.
 */
static bool is_not_host_address(const union udp_address *a)
{
	const struct in6_addr *v6 = &a->v6.sin6_addr;
	uint32_t v4 = ntohl(a->v4.sin_addr.s_addr);

	if (a->any.sa_family == AF_INET)
		return v4 >> 24 == 0 || IN_MULTICAST(v4) || v4 == INADDR_BROADCAST;
	return IN6_IS_ADDR_UNSPECIFIED(v6) || IN6_IS_ADDR_MULTICAST(v6) || IN6_IS_ADDR_V4MAPPED(v6);
}

static int check_link_address(const struct hb_udp_config *config, uint8_t node, uint8_t link,
			      char error[HB_ERROR_SIZE])
{
	char text[INET6_ADDRSTRLEN], own_text[INET6_ADDRSTRLEN];
	union udp_address a, own;

	if (config->address[node][link].ss_family == AF_UNSPEC)
		return 0;
	if (set_udp_address(&a, &config->address[node][link], 0) == 0)
		return set_errmsg(error, HB_ERROR_SIZE, -EINVAL,
				  "link %u of node %u: the address is neither IPv4 nor IPv6", link,
				  node);
	if (is_not_host_address(&a))
		return set_errmsg(error, HB_ERROR_SIZE, -EINVAL,
				  "link %u of node %u: %s is not a unicast address", link, node,
				  address_format(&a, text));
	if (set_udp_address(&own, &config->address[config->self][link], 0) == 0)
		return 0;
	if (a.any.sa_family != own.any.sa_family ||
	    is_loopback_address(&a) != is_loopback_address(&own))
		return set_errmsg(error, HB_ERROR_SIZE, -EINVAL,
				  "link %u: the local address %s cannot reach node %u at %s", link,
				  address_format(&own, own_text), node, address_format(&a, text));
	return 0;
}

/*
 * Checks that no earlier node or link has the same address. Two nodes with the same address could
 * not be told apart, and one node cannot bind the same address twice.
 */
static int check_address_unique(const struct hb_udp_config *config, uint8_t node, uint8_t link,
				char error[HB_ERROR_SIZE])
{
	union udp_address a, b;

	if (set_udp_address(&a, &config->address[node][link], 0) == 0)
		return 0;
	for (uint8_t n = 0; n <= node; n++) {
		uint8_t links = n == node ? link : config->n_links;

		for (uint8_t k = 0; k < links; k++) {
			char text[INET6_ADDRSTRLEN];

			if (set_udp_address(&b, &config->address[n][k], 0) == 0 ||
			    !address_equal(&a, &b))
				continue;
			return set_errmsg(
				error, HB_ERROR_SIZE, -EINVAL,
				"address %s is used twice: by node %u on link %u, and by node %u "
				"on link %u",
				address_format(&a, text), n, k, node, link);
		}
	}
	return 0;
}

/*
 * Validates the transport's configuration. The limits must be in range, and each address must be a
 * unique unicast address, so that no socket listens on all interfaces.
 */
static int check_udp_config(const struct hb_udp_config *config, char error[HB_ERROR_SIZE])
{
	if (config->limits.n_nodes < 1 || config->limits.n_nodes > NODES_MAX ||
	    config->limits.n_groups > GROUPS_MAX || config->limits.n_resources > RESOURCES_MAX ||
	    config->self >= config->limits.n_nodes ||
	    (config->n_links < 1 && config->limits.n_nodes > 1) || config->n_links > LINKS_MAX ||
	    config->timeout_us == 0 || config->port == 0 || config->keys.n < 1 ||
	    config->keys.n > HB_KEYS_MAX)
		return set_errmsg(
			error, HB_ERROR_SIZE, -EINVAL,
			"heartbeat: the port, the timeout, or the number of nodes, links, groups, "
			"resources or keys is out of range");
	for (uint8_t node = 0; node < config->limits.n_nodes; node++) {
		for (uint8_t link = 0; link < config->n_links; link++) {
			int r = check_link_address(config, node, link, error);

			if (r >= 0)
				r = check_address_unique(config, node, link, error);
			if (r < 0)
				return r;
		}
	}
	return 0;
}

struct option {
	int family; /* The address family to which the option applies, or AF_UNSPEC for all. */
	int level, name, value;
};

/*
 * The options that are set on each heartbeat socket. Failures are ignored, because heartbeats work
 * without these options. The order matters, because setting the DSCP also changes the socket
 * priority.
 */
static const struct option SOCKET_OPTIONS[] = {
	{AF_INET, IPPROTO_IP, IP_TOS, DSCP_CS6},
	{AF_INET6, IPPROTO_IPV6, IPV6_TCLASS, DSCP_CS6},
	{AF_UNSPEC, SOL_SOCKET, SO_PRIORITY, PRIORITY},
	/* Ignore "fragmentation needed" messages, which could be forged. */
	{AF_INET, IPPROTO_IP, IP_MTU_DISCOVER, IP_PMTUDISC_OMIT},
	{AF_INET6, IPPROTO_IPV6, IPV6_MTU_DISCOVER, IPV6_PMTUDISC_OMIT},
	{AF_UNSPEC, SOL_SOCKET, SO_RCVBUF, BUFFER_BYTES},
	{AF_UNSPEC, SOL_SOCKET, SO_SNDBUF, BUFFER_BYTES},
	/* These variants can exceed the system's limit on buffer sizes, but need CAP_NET_ADMIN. */
	{AF_UNSPEC, SOL_SOCKET, SO_RCVBUFFORCE, BUFFER_BYTES},
	{AF_UNSPEC, SOL_SOCKET, SO_SNDBUFFORCE, BUFFER_BYTES},
	/*
	 * Receive timestamps show how long a datagram waited in the socket while the daemon was not
	 * scheduled.
	 */
	{AF_UNSPEC, SOL_SOCKET, SO_TIMESTAMPNS, 1},
};

static void set_socket_options(int fd, int family)
{
	for (size_t i = 0; i < sizeof SOCKET_OPTIONS / sizeof *SOCKET_OPTIONS; i++) {
		const struct option *o = &SOCKET_OPTIONS[i];

		if (o->family == AF_UNSPEC || o->family == family)
			(void)setsockopt(fd, o->level, o->name, &o->value, sizeof o->value);
	}
}

/* Opens a UDP socket bound to this node's address on the link. Returns the descriptor or -errno. */
static int open_bound_socket(const struct udp_link *link)
{
	_cleanup_close_ int fd = -1;
	int family = link->address.any.sa_family;
	const int on = 1;

	fd = socket(family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return -errno;
	set_socket_options(fd, family);
	if (family == AF_INET6 && setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on) < 0)
		return -errno;
	/* SO_REUSEADDR is not set, so that a second daemon on this node fails to bind. */
	if (bind(fd, &link->address.any, link->address_bytes) < 0)
		return -errno;
	return TAKE_FD(fd);
}

/*
 * Tries to open the socket of one link. Returns -errno with a message only if the system is out of
 * descriptors or memory. In all other cases, returns 0. If the socket could not be opened, the
 * link's `error` then holds the reason.
 */
static int try_open_link(struct hb_udp *udp, uint8_t link, char error[HB_ERROR_SIZE])
{
	struct udp_link *l = &udp->link[link];
	char text[INET6_ADDRSTRLEN];
	int r = open_bound_socket(l);

	l->error = r < 0 ? r : 0;
	l->fd = r < 0 ? -1 : r;
	if (r >= 0)
		return 0;
	(void)address_format(&l->address, text);
	switch (-r) {
	case EMFILE:
	case ENFILE:
	case ENOMEM:
	case ENOBUFS:
		return set_errmsg(error, HB_ERROR_SIZE,
				  r == -ENFILE	 ? -EMFILE
				  : r == -EMFILE ? r
						 : -ENOMEM,
				  "cannot open a socket on %s (link %u): %s", text, link,
				  strerror(-r));
	default:
		return 0; /* The address is missing or in use; hb_udp_reopen_links() tries again. */
	}
}

/* ---- closed ports ---- */

/*
 * When a peer's heartbeat port is closed or rejected by its firewall, the peer's kernel sends ICMP
 * errors. They are used only for diagnostics, so they are read only occasionally.
 */

#define MESSAGES_MAX 64 /* The maximum number of ICMP messages read from one socket in one call. */

/* ---- parsing ICMP errors ---- */

struct ip_header_fields {
	uint8_t protocol;
	const uint8_t *source, *destination;
};

static void parse_ip_header(struct codec *c, bool v6, struct ip_header_fields *ret)
{
	size_t address = v6 ? 16 : 4, words = codec_get_u8(c) & 15U;

	(void)codec_advance(c, v6 ? 5 : 8);
	ret->protocol = codec_get_u8(c);
	(void)codec_advance(c, v6 ? 1 : 2);
	ret->source = codec_advance(c, address);
	ret->destination = codec_advance(c, address);
	if (!v6 && words > 5)
		(void)codec_advance(c, (words - 5) * 4);
}

static bool is_icmp_prohibited(bool v6, uint8_t code)
{
	if (v6)
		return code == ICMP6_DST_UNREACH_ADMIN;
	return code == ICMP_NET_ANO || code == ICMP_HOST_ANO || code == ICMP_PKT_FILTERED;
}

/*
 * Returns whether an ICMP packet reports that a peer rejects our datagrams. The error must come
 * from the peer itself. Errors from routers are ignored, because they do not show that the peer is
 * running.
 */
bool udp_parse_icmp_rejection(const uint8_t *data, size_t n, const union udp_address *from,
			      struct udp_port_rejection *ret)
{
	struct codec c = codec_reader(data, n);
	bool v6 = from->any.sa_family == AF_INET6;
	const void *source = v6 ? (const void *)&from->v6.sin6_addr : &from->v4.sin_addr;
	uint8_t type, code;
	struct ip_header_fields ip;

	if (!v6)
		parse_ip_header(&c, v6, &ip); /* A raw IPv4 socket includes the IP header. */
	type = codec_get_u8(&c);
	code = codec_get_u8(&c);
	(void)codec_advance(&c, 6);
	/* The ICMP error includes the IP header of the datagram that caused it. */
	parse_ip_header(&c, v6, &ip);
	(void)codec_advance(&c, 2);
	ret->port = codec_get_u16(&c);
	ret->firewall = is_icmp_prohibited(v6, code);
	return !c.failed && type == (v6 ? ICMP6_DST_UNREACH : ICMP_DEST_UNREACH) &&
	       (ret->firewall || code == (v6 ? ICMP6_DST_UNREACH_NOPORT : ICMP_PORT_UNREACH)) &&
	       ip.protocol == IPPROTO_UDP && memcmp(ip.destination, source, v6 ? 16 : 4) == 0;
}

/* ---- sockets ---- */

static int open_icmp_socket(bool v6)
{
	struct icmp_filter only = {.data = ~(1U << ICMP_DEST_UNREACH)};
	struct icmp6_filter only6;
	int fd = socket(v6 ? AF_INET6 : AF_INET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK,
			v6 ? (int)IPPROTO_ICMPV6 : IPPROTO_ICMP);
	int r;

	if (fd < 0)
		return -1;
	ICMP6_FILTER_SETBLOCKALL(&only6);
	ICMP6_FILTER_SETPASS(ICMP6_DST_UNREACH, &only6);
	r = v6 ? setsockopt(fd, IPPROTO_ICMPV6, ICMP6_FILTER, &only6, sizeof only6)
	       : setsockopt(fd, SOL_RAW, ICMP_FILTER, &only, sizeof only);
	if (r >= 0)
		return fd;
	(void)close(fd);
	return -1;
}

static void record_icmp_rejection(struct hb_udp *udp, const union udp_address *host,
				  const struct udp_port_rejection *closed, ha_time now)
{
	for (uint8_t n = 0; n < udp->limits.n_nodes; n++)
		for (uint8_t k = 0; k < udp->n_links; k++) {
			struct udp_path *path = &udp->peer[n].path[k];

			/* The port has the same offset in both address families. */
			if (path->address_bytes == 0 || !address_equal(&path->address, host) ||
			    ntohs(path->address.v4.sin_port) != closed->port)
				continue;
			path->stats.closed_at = now;
			path->stats.firewall = closed->firewall;
		}
}

static void read_icmp_rejections(struct hb_udp *udp, ha_time now)
{
	for (int v6 = 0; v6 < 2; v6++) {
		int *fd = &udp->icmp_fd[v6];

		if (*fd < 0)
			*fd = open_icmp_socket(v6);
		for (int i = 0; *fd >= 0 && i < MESSAGES_MAX; i++) {
			union udp_address from = {0};
			socklen_t size = sizeof from;
			struct udp_port_rejection closed;
			uint8_t data[256];
			ssize_t n =
				recvfrom(*fd, data, sizeof data, MSG_DONTWAIT, &from.any, &size);

			if (n < 0)
				break;
			if (udp_parse_icmp_rejection(data, (size_t)n, &from, &closed))
				record_icmp_rejection(udp, &from, &closed, now);
		}
	}
}

/*
 * Returns the number of datagram buffers to allocate. The number covers the datagrams waiting to be
 * returned to the caller, plus two for each peer. These two buffers retain the peer's latest
 * verified and unverified heartbeats.
 */
static size_t rx_slot_count(const struct hb_limits *limits)
{
	return 64 + (size_t)limits->n_nodes * (4 + 2);
}

static void init_link_addresses(struct hb_udp *udp, const struct hb_udp_config *config)
{
	for (uint8_t k = 0; k < udp->n_links; k++) {
		struct udp_link *l = &udp->link[k];

		l->address_bytes =
			set_udp_address(&l->address, &config->address[udp->self][k], config->port);
		for (uint8_t n = 0; n < udp->limits.n_nodes; n++) {
			struct udp_path *path = &udp->peer[n].path[k];
			uint16_t port = config->witness[n].port ?: config->port;

			if (n != udp->self)
				path->address_bytes = set_udp_address(&path->address,
								      &config->address[n][k], port);
		}
	}
}

static int allocate_rx_slots(struct hb_udp *udp)
{
	size_t n = rx_slot_count(&udp->limits);

	udp->slots = calloc(n, sizeof *udp->slots);
	if (!udp->slots)
		return -ENOMEM;
	for (size_t i = 0; i < n; i++) {
		udp->slots[i].next = udp->free;
		udp->free = &udp->slots[i];
	}
	udp->n_free = (unsigned int)n;
	return 0;
}

static int open_all_links(struct hb_udp *udp, char error[HB_ERROR_SIZE])
{
	for (uint8_t k = 0; k < udp->n_links; k++) {
		int r = 0;

		if (udp->link[k].address_bytes > 0)
			r = try_open_link(udp, k, error);
		if (r < 0)
			return r;
	}
	return 0;
}

static void hb_udp_freep(struct hb_udp **udp)
{
	hb_udp_free(*udp);
}

int hb_udp_new(const struct hb_udp_config *config, struct hb_udp **ret, char error[HB_ERROR_SIZE])
{
	_cleanup_(hb_udp_freep) struct hb_udp *udp = NULL;
	int r = check_udp_config(config, error);

	if (r < 0)
		return r;
	(void)snprintf(error, HB_ERROR_SIZE, "out of memory");
	udp = calloc(1, sizeof *udp + config->limits.n_nodes * sizeof *udp->peer);
	if (!udp)
		return -ENOMEM;
	udp->limits = config->limits;
	udp->self = config->self;
	udp->n_links = config->n_links;
	udp->timeout_us = config->timeout_us;
	udp->late_us = config->timeout_us / 100 * config->late_percent;
	udp->keys = config->keys;
	hb_probe_keys_derive(&udp->keys, &udp->probe_keys);
	/*
	 * A hot restart keeps the incarnation, so event messages need higher sequence numbers than
	 * the previous daemon used. Starting at the current time ensures this
	 * (docs/design/kernel.md, K16).
	 */
	udp->event_sequence = clock_boottime().us;
	for (uint8_t k = 0; k < LINKS_MAX; k++)
		udp->link[k].fd = udp->link[k].detour_fd = -1;
	udp->icmp_fd[0] = udp->icmp_fd[1] = -1;
	for (unsigned int i = 0; i < RX_BATCH; i++)
		udp_reset_rx_buffer(&udp->in, i);
	init_link_addresses(udp, config);
	r = allocate_rx_slots(udp);
	if (r >= 0)
		r = udp_create_witnesses(udp, config);
	if (r >= 0)
		r = open_all_links(udp, error);
	if (r < 0)
		return r;
	*ret = TAKE_PTR(udp);
	return 0;
}

struct hb_udp *hb_udp_free(struct hb_udp *udp)
{
	if (!udp)
		return NULL;
	for (uint8_t k = 0; k < LINKS_MAX; k++) {
		cleanup_closep(&udp->link[k].fd);
		cleanup_closep(&udp->link[k].detour_fd);
	}
	cleanup_closep(&udp->icmp_fd[0]);
	cleanup_closep(&udp->icmp_fd[1]);
	hb_keys_wipe(&udp->keys);
	explicit_bzero(&udp->probe_keys, sizeof udp->probe_keys);
	udp_free_witnesses(udp);
	free(udp->slots);
	free(udp);
	return NULL;
}

unsigned int hb_udp_get_pollfds(const struct hb_udp *udp, struct pollfd ret[LINKS_MAX])
{
	for (uint8_t k = 0; k < udp->n_links; k++)
		ret[k] = (struct pollfd){.fd = udp->link[k].fd, .events = POLLIN};
	return udp->n_links;
}

int hb_udp_reopen_links(struct hb_udp *udp)
{
	char error[HB_ERROR_SIZE];
	int opened = 0;

	read_icmp_rejections(udp, clock_boottime());
	for (uint8_t k = 0; k < udp->n_links; k++) {
		if (udp->link[k].fd >= 0 || udp->link[k].address_bytes == 0)
			continue;
		/* If the socket still cannot be opened, the link statistics show the reason. */
		if (try_open_link(udp, k, error) >= 0 && udp->link[k].fd >= 0)
			opened++;
	}
	return opened;
}

void hb_udp_set_object_limits(struct hb_udp *udp, const struct hb_limits *limits)
{
	udp->limits.n_groups = limits->n_groups;
	udp->limits.n_resources = limits->n_resources;
	udp->limits.n_monitors = limits->n_monitors;
	udp->limits.n_volumes = limits->n_volumes;
	udp->limits.objects_hash = limits->objects_hash;
	/* Reset the send state, because it refers to records by their old indexes. */
	udp->tx = (struct hb_tx_state){};
}

void hb_udp_set_timing(struct hb_udp *udp, uint64_t timeout_us, uint32_t late_percent)
{
	udp->timeout_us = timeout_us;
	udp->late_us = timeout_us / 100 * late_percent;
}

void hb_udp_set_keys(struct hb_udp *udp, const struct hb_keys *keys)
{
	udp->keys = *keys;
	hb_probe_keys_derive(keys, &udp->probe_keys);
	udp_discard_offers(udp); /* They are sealed with the previous keys (WT9). */
	for (uint8_t n = 0; n < udp->limits.n_nodes; n++)
		/*
		 * Assume that the peer lacks the new key until its next heartbeat shows otherwise.
		 */
		udp->peer[n].knows_newest_key = false;
}

void hb_udp_flush_probes(struct hb_udp *udp)
{
	udp_send_on_all_links(udp, 0, 0);
}

void hb_udp_send_heartbeat(struct hb_udp *udp, const struct heartbeat *v, node_mask full,
			   bool periodic, ha_time now)
{
	node_mask all = (node_mask)(((uint64_t)1 << udp->limits.n_nodes) - 1);
	struct hb_tx_targets targets = {.to = all & ~node_bit(udp->self) & ~udp->witnesses,
					.full = full & ~udp->witnesses,
					.periodic = periodic};
	struct hb_cursor *cursor;
	node_mask to;

	udp->incarnation = v->header.incarnation;
	udp->safety_hash = v->header.safety_hash;
	udp_choose_signing_key(udp, now);
	hb_tx_plan_heartbeat(&udp->tx, v, &udp->limits, &targets);
	while ((cursor = hb_tx_next_part(&udp->tx, &to))) {
		size_t n = hb_wire_encode_heartbeat(v, &udp->limits, &udp->keys, cursor, udp->out);

		udp_send_on_all_links(udp, n, to);
	}
	udp_send_witness_heartbeats(udp, &v->header);
}

void hb_udp_send_event_msg(struct hb_udp *udp, uint8_t peer, const void *data, size_t n,
			   ha_time now)
{
	struct hb_event_msg msg = {.from = udp->self,
				   .to = peer,
				   .incarnation = udp->incarnation,
				   .sequence = udp->event_sequence + 1,
				   .data = data,
				   .n = n};
	int r;

	if (peer >= udp->limits.n_nodes || peer == udp->self || udp->peer[peer].witness ||
	    udp->incarnation == 0)
		return;
	/* A peer that has not echoed our incarnation yet would drop the message anyway. */
	msg.to_incarnation = udp->peer[peer].newest.incarnation;
	if (msg.to_incarnation == 0)
		return;
	udp_choose_signing_key(udp, now);
	r = hb_wire_encode_event_msg(&msg, &udp->limits, &udp->keys, udp->out);
	if (r < 0)
		return;
	udp->event_sequence++;
	udp_send_on_all_links(udp, (size_t)r, node_bit(peer));
}

/*
 * Returns whether a link to a peer is currently losing most probes. A result older than the
 * heartbeat timeout is ignored, because an idle node (rule K21) sends no probes that could correct
 * the result.
 */
static bool is_path_lossy(const struct hb_udp *udp, const struct udp_path *path)
{
	return path->loss.lossy && ha_time_since(clock_boottime(), path->probed) < udp->timeout_us;
}

void hb_udp_get_link_stats(const struct hb_udp *udp, uint8_t peer, uint8_t link,
			   struct hb_link_stats *ret)
{
	*ret = (struct hb_link_stats){};
	if (peer >= udp->limits.n_nodes || link >= udp->n_links)
		return;
	*ret = udp->peer[peer].path[link].stats;
	rtt_compute_percentiles(&udp->peer[peer].path[link].rtt, ret);
	ret->lossy = is_path_lossy(udp, &udp->peer[peer].path[link]);
	ret->open = udp->link[link].fd >= 0;
	ret->error = udp->link[link].error;
}

uint64_t hb_udp_get_drop_count(const struct hb_udp *udp, enum hb_drop_reason reason)
{
	return reason < HB_DROP_REASON_COUNT_ ? udp->dropped[reason] : 0;
}
