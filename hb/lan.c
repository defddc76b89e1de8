/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The LAN path: its addresses and sockets, its life, sending, and statistics. */
#include "hb/lan.h"

#include "util/address.h"
#include "util/clock.h"
#include "util/codec.h"
#include "util/why.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/icmp.h>
#include <netinet/icmp6.h>
#include <netinet/ip.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* ---- checks of the addresses, and the sockets that are bound to them ---- */

/* What waits in a socket is stale after one timeout, so a large buffer is of no use after a
 * stall; this one takes the largest vector (about 100 datagrams) of several peers at once. */
#define BUFFER_BYTES (1024 * 1024)
#define DSCP_CS6     0xc0 /* network control */
#define PRIORITY     6	  /* TC_PRIO_INTERACTIVE: the highest that needs no privilege */

/* With the port; returns the length, 0 for AF_UNSPEC and unknown families. */
static socklen_t lan_address_set(union lan_address *a, const struct sockaddr_storage *from,
				 uint16_t port)
{
	const union lan_address *f = (const union lan_address *)from;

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

static bool is_loopback(const union lan_address *a)
{
	if (a->any.sa_family == AF_INET)
		return ntohl(a->v4.sin_addr.s_addr) >> 24 == IN_LOOPBACKNET;
	return IN6_IS_ADDR_LOOPBACK(&a->v6.sin6_addr);
}

/* Not one host's address: to bind to it would mean to listen everywhere. */
static bool is_unusable(const union lan_address *a)
{
	const struct in6_addr *v6 = &a->v6.sin6_addr;
	uint32_t v4 = ntohl(a->v4.sin_addr.s_addr);

	if (a->any.sa_family == AF_INET)
		return v4 >> 24 == 0 || IN_MULTICAST(v4) || v4 == INADDR_BROADCAST;
	return IN6_IS_ADDR_UNSPECIFIED(v6) || IN6_IS_ADDR_MULTICAST(v6) || IN6_IS_ADDR_V4MAPPED(v6);
}

static int check_address(const struct hb_lan_config *config, uint8_t node, uint8_t link,
			 char error[HB_ERROR_SIZE])
{
	char text[INET6_ADDRSTRLEN], own_text[INET6_ADDRSTRLEN];
	union lan_address a, own;

	if (config->address[node][link].ss_family == AF_UNSPEC)
		return 0;
	if (lan_address_set(&a, &config->address[node][link], 0) == 0)
		return say_why(error, HB_ERROR_SIZE, -EINVAL,
			       "link %u of node %u: neither IPv4 nor IPv6", link, node);
	if (is_unusable(&a))
		return say_why(error, HB_ERROR_SIZE, -EINVAL,
			       "link %u of node %u: %s is not the address of one host", link, node,
			       address_text(&a, text));
	if (lan_address_set(&own, &config->address[config->self][link], 0) == 0)
		return 0;
	if (a.any.sa_family != own.any.sa_family || is_loopback(&a) != is_loopback(&own))
		return say_why(error, HB_ERROR_SIZE, -EINVAL,
			       "link %u: our address %s and that of node %u, %s, cannot reach "
			       "each other",
			       link, address_text(&own, own_text), node, address_text(&a, text));
	return 0;
}

/* Two nodes with one address could not be told apart; one node with it twice cannot bind it. */
static int check_unique(const struct hb_lan_config *config, uint8_t node, uint8_t link,
			char error[HB_ERROR_SIZE])
{
	union lan_address a, b;

	if (lan_address_set(&a, &config->address[node][link], 0) == 0)
		return 0;
	for (uint8_t n = 0; n <= node; n++) {
		uint8_t links = n == node ? link : config->n_links;

		for (uint8_t k = 0; k < links; k++) {
			char text[INET6_ADDRSTRLEN];

			if (lan_address_set(&b, &config->address[n][k], 0) == 0 ||
			    !address_equal(&a, &b))
				continue;
			return say_why(error, HB_ERROR_SIZE, -EINVAL,
				       "%s is the address of node %u, link %u, and of node %u, "
				       "link %u",
				       address_text(&a, text), n, k, node, link);
		}
	}
	return 0;
}

/* Refuses what would make a socket hear or speak to others than the configured nodes. */
static int lan_check_config(const struct hb_lan_config *config, char error[HB_ERROR_SIZE])
{
	if (config->limits.n_nodes < 1 || config->limits.n_nodes > NODES_MAX ||
	    config->limits.n_groups > GROUPS_MAX || config->limits.n_resources > RESOURCES_MAX ||
	    config->self >= config->limits.n_nodes ||
	    (config->n_links < 1 && config->limits.n_nodes > 1) || config->n_links > LINKS_MAX ||
	    config->timeout_us == 0 || config->port == 0 || config->keys.n < 1 ||
	    config->keys.n > HB_KEYS_MAX)
		return say_why(error, HB_ERROR_SIZE, -EINVAL,
			       "heartbeat: a number of nodes, links, groups, resources or keys, "
			       "the port or the timeout is out of range");
	for (uint8_t node = 0; node < config->limits.n_nodes; node++) {
		for (uint8_t link = 0; link < config->n_links; link++) {
			int r = check_address(config, node, link, error);

			if (r >= 0)
				r = check_unique(config, node, link, error);
			if (r < 0)
				return r;
		}
	}
	return 0;
}

struct option {
	int family; /* AF_UNSPEC: any */
	int level, name, value;
};

/* All of these only help; a system that does not let us is no reason to do without heartbeats.
 * The order counts: a DSCP sets a priority of its own. */
static const struct option OPTIONS[] = {
	{AF_INET, IPPROTO_IP, IP_TOS, DSCP_CS6},
	{AF_INET6, IPPROTO_IPV6, IPV6_TCLASS, DSCP_CS6},
	{AF_UNSPEC, SOL_SOCKET, SO_PRIORITY, PRIORITY},
	/* forged "fragmentation needed" messages must not touch us */
	{AF_INET, IPPROTO_IP, IP_MTU_DISCOVER, IP_PMTUDISC_OMIT},
	{AF_INET6, IPPROTO_IPV6, IPV6_MTU_DISCOVER, IPV6_PMTUDISC_OMIT},
	{AF_UNSPEC, SOL_SOCKET, SO_RCVBUF, BUFFER_BYTES},
	{AF_UNSPEC, SOL_SOCKET, SO_SNDBUF, BUFFER_BYTES},
	/* beyond the system's limit, where CAP_NET_ADMIN lets us */
	{AF_UNSPEC, SOL_SOCKET, SO_RCVBUFFORCE, BUFFER_BYTES},
	{AF_UNSPEC, SOL_SOCKET, SO_SNDBUFFORCE, BUFFER_BYTES},
	/* tells how long a datagram waited while we were not scheduled */
	{AF_UNSPEC, SOL_SOCKET, SO_TIMESTAMPNS, 1},
};

static void set_options(int fd, int family)
{
	for (size_t i = 0; i < sizeof OPTIONS / sizeof *OPTIONS; i++) {
		const struct option *o = &OPTIONS[i];

		if (o->family == AF_UNSPEC || o->family == family)
			(void)setsockopt(fd, o->level, o->name, &o->value, sizeof o->value);
	}
}

/* Returns a bound descriptor. */
static int open_socket(const struct lan_link *link)
{
	_cleanup_close_ int fd = -1;
	int family = link->address.any.sa_family;
	const int on = 1;

	fd = socket(family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return -errno;
	set_options(fd, family);
	if (family == AF_INET6 && setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on) < 0)
		return -errno;
	/* no SO_REUSEADDR: a second agent on this node is to notice it here */
	if (bind(fd, &link->address.any, link->address_bytes) < 0)
		return -errno;
	return TAKE_FD(fd);
}

/* -errno with a sentence if the caller must give up; else 0, and link->fd or link->error is set. */
static int lan_link_open(struct hb_lan *lan, uint8_t link, char error[HB_ERROR_SIZE])
{
	struct lan_link *l = &lan->link[link];
	char text[INET6_ADDRSTRLEN];
	int r = open_socket(l);

	l->error = r < 0 ? r : 0;
	l->fd = r < 0 ? -1 : r;
	if (r >= 0)
		return 0;
	(void)address_text(&l->address, text);
	switch (-r) {
	case EMFILE:
	case ENFILE:
	case ENOMEM:
	case ENOBUFS:
		return say_why(error, HB_ERROR_SIZE,
			       r == -ENFILE   ? -EMFILE
			       : r == -EMFILE ? r
					      : -ENOMEM,
			       "cannot open a socket on %s (link %u): %s", text, link,
			       strerror(-r));
	default:
		return 0; /* not there yet, or held by others: hb_lan_retry() looks again */
	}
}

/* ---- closed ports ---- */

/*
 * Hosts that run and take no heartbeats: their kernels say by ICMP that nobody listens on the port,
 * or that a firewall forbids it. Read now and then, since it is for words only.
 */

#define MESSAGES_MAX 64 /* in one look */

/* ---- messages ---- */

struct ip_head {
	uint8_t protocol;
	const uint8_t *source, *destination;
};

static void get_ip(struct codec *c, bool v6, struct ip_head *ret)
{
	size_t address = v6 ? 16 : 4, words = codec_get_u8(c) & 15U;

	(void)codec_take(c, v6 ? 5 : 8);
	ret->protocol = codec_get_u8(c);
	(void)codec_take(c, v6 ? 1 : 2);
	ret->source = codec_take(c, address);
	ret->destination = codec_take(c, address);
	if (!v6 && words > 5)
		(void)codec_take(c, (words - 5) * 4);
}

static bool is_prohibited(bool v6, uint8_t code)
{
	if (v6)
		return code == ICMP6_DST_UNREACH_ADMIN;
	return code == ICMP_NET_ANO || code == ICMP_HOST_ANO || code == ICMP_PKT_FILTERED;
}

/* Routers say such things too: only the host itself knows that it runs. */
bool lan_parse_closed(const uint8_t *data, size_t n, const union lan_address *from,
		      struct lan_closed *ret)
{
	struct codec c = codec_reader(data, n);
	bool v6 = from->any.sa_family == AF_INET6;
	const void *source = v6 ? (const void *)&from->v6.sin6_addr : &from->v4.sin_addr;
	uint8_t type, code;
	struct ip_head ip;

	if (!v6)
		get_ip(&c, v6, &ip); /* a raw socket of IPv4 hands over the IP header */
	type = codec_get_u8(&c);
	code = codec_get_u8(&c);
	(void)codec_take(&c, 6);
	get_ip(&c, v6, &ip); /* of what we sent */
	(void)codec_take(&c, 2);
	ret->port = codec_get_u16(&c);
	ret->firewall = is_prohibited(v6, code);
	return !c.bad && type == (v6 ? ICMP6_DST_UNREACH : ICMP_DEST_UNREACH) &&
	       (ret->firewall || code == (v6 ? ICMP6_DST_UNREACH_NOPORT : ICMP_PORT_UNREACH)) &&
	       ip.protocol == IPPROTO_UDP && memcmp(ip.destination, source, v6 ? 16 : 4) == 0;
}

/* ---- sockets ---- */

static int open_icmp(bool v6)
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

static void note_closed(struct hb_lan *lan, const union lan_address *host,
			const struct lan_closed *closed, ha_time now)
{
	for (uint8_t n = 0; n < lan->limits.n_nodes; n++)
		for (uint8_t k = 0; k < lan->n_links; k++) {
			struct lan_path *path = &lan->peer[n].path[k];

			/* the port is at the same place for both families */
			if (path->address_bytes == 0 || !address_equal(&path->address, host) ||
			    ntohs(path->address.v4.sin_port) != closed->port)
				continue;
			path->stats.closed_at = now;
			path->stats.firewall = closed->firewall;
		}
}

/* Takes in what kernels of peers say by ICMP. */
static void lan_look_closed(struct hb_lan *lan, ha_time now)
{
	for (int v6 = 0; v6 < 2; v6++) {
		int *fd = &lan->icmp_fd[v6];

		if (*fd < 0)
			*fd = open_icmp(v6);
		for (int i = 0; *fd >= 0 && i < MESSAGES_MAX; i++) {
			union lan_address from = {0};
			socklen_t size = sizeof from;
			struct lan_closed closed;
			uint8_t data[256];
			ssize_t n =
				recvfrom(*fd, data, sizeof data, MSG_DONTWAIT, &from.any, &size);

			if (n < 0)
				break;
			if (lan_parse_closed(data, (size_t)n, &from, &closed))
				note_closed(lan, &from, &closed, now);
		}
	}
}

/* A peer that was silent for so many timeouts has no say in which key we sign with. */
#define KEY_TOLD_TIMEOUTS 4
#define KEY_TOLD_LULL_US  USEC_PER_SEC /* so much longer if the peer has offered a lull */

/* Datagrams that can wait to be handed out, beside one `last` and one `unverified` a peer. */
static size_t slot_count(const struct hb_limits *limits)
{
	return 64 + (size_t)limits->n_nodes * (4 + 2);
}

static void set_paths(struct hb_lan *lan, const struct hb_lan_config *config)
{
	for (uint8_t k = 0; k < lan->n_links; k++) {
		struct lan_link *l = &lan->link[k];

		l->address_bytes =
			lan_address_set(&l->address, &config->address[lan->self][k], config->port);
		for (uint8_t n = 0; n < lan->limits.n_nodes; n++) {
			struct lan_path *path = &lan->peer[n].path[k];

			if (n != lan->self)
				path->address_bytes = lan_address_set(
					&path->address, &config->address[n][k], config->port);
		}
	}
}

static int make_slots(struct hb_lan *lan)
{
	size_t n = slot_count(&lan->limits);

	lan->slots = calloc(n, sizeof *lan->slots);
	if (!lan->slots)
		return -ENOMEM;
	for (size_t i = 0; i < n; i++) {
		lan->slots[i].next = lan->free;
		lan->free = &lan->slots[i];
	}
	lan->n_free = (unsigned int)n;
	return 0;
}

static int open_links(struct hb_lan *lan, char error[HB_ERROR_SIZE])
{
	for (uint8_t k = 0; k < lan->n_links; k++) {
		int r = 0;

		if (lan->link[k].address_bytes > 0)
			r = lan_link_open(lan, k, error);
		if (r < 0)
			return r;
	}
	return 0;
}

static void cleanup_lan(struct hb_lan **lan)
{
	hb_lan_free(*lan);
}

int hb_lan_new(const struct hb_lan_config *config, struct hb_lan **ret, char error[HB_ERROR_SIZE])
{
	_cleanup_(cleanup_lan) struct hb_lan *lan = NULL;
	int r = lan_check_config(config, error);

	if (r < 0)
		return r;
	(void)snprintf(error, HB_ERROR_SIZE, "out of memory");
	lan = calloc(1, sizeof *lan + config->limits.n_nodes * sizeof *lan->peer);
	if (!lan)
		return -ENOMEM;
	lan->limits = config->limits;
	lan->self = config->self;
	lan->n_links = config->n_links;
	lan->timeout_us = config->timeout_us;
	lan->late_us = config->timeout_us / 100 * config->late_percent;
	lan->keys = config->keys;
	hb_probe_keys_derive(&lan->keys, &lan->probe_keys);
	/* a former process of the same incarnation has used lower ones (docs/kernel.md, K16) */
	lan->blob_sequence = clock_boot().us;
	for (uint8_t k = 0; k < LINKS_MAX; k++)
		lan->link[k].fd = -1;
	lan->icmp_fd[0] = lan->icmp_fd[1] = -1;
	for (unsigned int i = 0; i < BATCH; i++)
		lan_inbox_clear(&lan->in, i);
	set_paths(lan, config);
	r = make_slots(lan);
	if (r >= 0)
		r = open_links(lan, error);
	if (r < 0)
		return r;
	*ret = TAKE_PTR(lan);
	return 0;
}

struct hb_lan *hb_lan_free(struct hb_lan *lan)
{
	if (!lan)
		return NULL;
	for (uint8_t k = 0; k < LINKS_MAX; k++)
		cleanup_closep(&lan->link[k].fd);
	cleanup_closep(&lan->icmp_fd[0]);
	cleanup_closep(&lan->icmp_fd[1]);
	hb_keys_wipe(&lan->keys);
	explicit_bzero(&lan->probe_keys, sizeof lan->probe_keys);
	free(lan->slots);
	free(lan);
	return NULL;
}

unsigned int hb_lan_poll(const struct hb_lan *lan, struct pollfd ret[LINKS_MAX])
{
	for (uint8_t k = 0; k < lan->n_links; k++)
		ret[k] = (struct pollfd){.fd = lan->link[k].fd, .events = POLLIN};
	return lan->n_links;
}

int hb_lan_retry(struct hb_lan *lan)
{
	char error[HB_ERROR_SIZE];
	int opened = 0;

	lan_look_closed(lan, clock_boot());
	for (uint8_t k = 0; k < lan->n_links; k++) {
		if (lan->link[k].fd >= 0 || lan->link[k].address_bytes == 0)
			continue;
		/* if it stays closed, the statistics say why */
		if (lan_link_open(lan, k, error) >= 0 && lan->link[k].fd >= 0)
			opened++;
	}
	return opened;
}

void hb_lan_set_objects(struct hb_lan *lan, const struct hb_limits *limits)
{
	lan->limits.n_groups = limits->n_groups;
	lan->limits.n_resources = limits->n_resources;
	lan->limits.n_monitors = limits->n_monitors;
	lan->limits.n_volumes = limits->n_volumes;
	lan->limits.objects_hash = limits->objects_hash;
	lan->teller = (struct hb_teller){}; /* it knows rows by the former indexes */
}

void hb_lan_set_timing(struct hb_lan *lan, uint64_t timeout_us, uint32_t late_percent)
{
	lan->timeout_us = timeout_us;
	lan->late_us = timeout_us / 100 * late_percent;
}

void hb_lan_set_keys(struct hb_lan *lan, const struct hb_keys *keys)
{
	lan->keys = *keys;
	hb_probe_keys_derive(keys, &lan->probe_keys);
	for (uint8_t n = 0; n < lan->limits.n_nodes; n++)
		lan->peer[n].knows_newest_key = false; /* until it says so */
}

/*
 * Rotation without a gap: a file with two keys reaches the nodes one after the other. Until every
 * peer that is heard has shown that it accepts the first key, we sign with the second.
 */
void lan_choose_key(struct hb_lan *lan, ha_time now)
{
	lan->keys.sign = 0;
	if (lan->keys.n < 2)
		return;
	for (uint8_t n = 0; n < lan->limits.n_nodes; n++) {
		const struct lan_peer *peer = &lan->peer[n];
		uint64_t us =
			KEY_TOLD_TIMEOUTS * lan->timeout_us + (peer->lull ? KEY_TOLD_LULL_US : 0);

		if (peer->key_told.us > 0 && !peer->knows_newest_key &&
		    ha_time_since(now, peer->key_told) < us)
			lan->keys.sign = 1;
	}
}

/* What one system call sends, and where each datagram is counted. */
struct outgoing {
	struct mmsghdr messages[2 * NODES_MAX];
	struct lan_path *path[2 * NODES_MAX];
	unsigned int n;
};

static void add(struct outgoing *all, struct lan_path *path, struct iovec *data)
{
	if (path->address_bytes == 0)
		return;
	all->messages[all->n].msg_hdr = (struct msghdr){.msg_name = &path->address,
							.msg_namelen = path->address_bytes,
							.msg_iov = data,
							.msg_iovlen = 1};
	all->path[all->n++] = path;
}

/* Sends all; those from `probes` on are probes. */
static void send_out(int fd, struct outgoing *all, unsigned int probes)
{
	unsigned int at = 0;
	bool full = false;

	while (at < all->n) {
		int r = -1;

		if (!full)
			r = sendmmsg(fd, all->messages + at, all->n - at, MSG_DONTWAIT);
		for (int i = 0; i < r && at < all->n; i++, at++)
			*(at < probes ? &all->path[at]->stats.sent
				      : &all->path[at]->stats.probes) += 1;
		if (r > 0)
			continue;
		/* the first of the rest failed; a full buffer is full for all of them */
		full = full || errno == EAGAIN;
		all->path[at++]->stats.send_errors++;
	}
}

/* Sends lan->out to the nodes of `to` by one link, and the probes that wait. */
static void send_link(struct hb_lan *lan, uint8_t link, size_t n, node_mask to)
{
	struct iovec out = {.iov_base = lan->out, .iov_len = n}, probe[NODES_MAX];
	struct lan_link *l = &lan->link[link];
	struct outgoing all;
	unsigned int node, vectors;

	all.n = 0;
	node_mask_for_each (node, to)
		add(&all, &lan->peer[node].path[link], &out);
	vectors = all.n;
	node_mask_for_each (node, l->probing) {
		probe[node] = (struct iovec){l->probe[node], HB_PROBE_BYTES};
		add(&all, &lan->peer[node].path[link], &probe[node]);
	}
	l->probing = 0;
	send_out(l->fd, &all, vectors);
}

static void send_all(struct hb_lan *lan, size_t n, node_mask to)
{
	for (uint8_t k = 0; k < lan->n_links; k++) {
		if (lan->link[k].fd >= 0)
			send_link(lan, k, n, to);
	}
}

/* A part that is lean means nothing to an older version. */
static bool all_take_lean(const struct hb_lan *lan)
{
	for (uint8_t n = 0; n < lan->limits.n_nodes; n++)
		if (lan->peer[n].minor && lan->peer[n].minor < WIRE_MINOR_LEAN)
			return false;
	return true;
}

void hb_lan_send_probes(struct hb_lan *lan)
{
	send_all(lan, 0, 0);
}

void hb_lan_send(struct hb_lan *lan, const struct vector *v, node_mask whole, bool beat,
		 ha_time now)
{
	node_mask all = (node_mask)(((uint64_t)1 << lan->limits.n_nodes) - 1);
	struct hb_cursor *cursor;
	node_mask to;

	lan->incarnation = v->head.incarnation;
	lan->safety_hash = v->head.safety_hash;
	lan_choose_key(lan, now);
	hb_tell_begin(
		&lan->teller, v, &lan->limits,
		&(struct hb_telling){all & ~node_bit(lan->self), whole, beat, all_take_lean(lan)});
	while ((cursor = hb_tell_next(&lan->teller, &to))) {
		size_t n = hb_wire_encode_vector(v, &lan->limits, &lan->keys, cursor, lan->out);

		send_all(lan, n, to);
	}
}

void hb_lan_send_blob(struct hb_lan *lan, uint8_t peer, const void *data, size_t n, ha_time now)
{
	struct hb_blob blob = {.from = lan->self,
			       .to = peer,
			       .incarnation = lan->incarnation,
			       .sequence = lan->blob_sequence + 1,
			       .data = data,
			       .n = n};
	int r;

	if (peer >= lan->limits.n_nodes || peer == lan->self || lan->incarnation == 0)
		return;
	/* A peer that has not echoed our incarnation yet would refuse it anyway. */
	blob.to_incarnation = lan->peer[peer].newest.incarnation;
	if (blob.to_incarnation == 0)
		return;
	lan_choose_key(lan, now);
	r = hb_wire_encode_blob(&blob, &lan->limits, &lan->keys, lan->out);
	if (r < 0)
		return;
	lan->blob_sequence++;
	send_all(lan, (size_t)r, node_bit(peer));
}

/* An old result does not count: a sleeper (K21) sends no probes that could correct it. */
static bool is_lossy(const struct hb_lan *lan, const struct lan_path *path)
{
	return path->loss.lossy && ha_time_since(clock_boot(), path->probed) < lan->timeout_us;
}

void hb_lan_link_stats(const struct hb_lan *lan, uint8_t peer, uint8_t link,
		       struct hb_link_stats *ret)
{
	*ret = (struct hb_link_stats){};
	if (peer >= lan->limits.n_nodes || link >= lan->n_links)
		return;
	*ret = lan->peer[peer].path[link].stats;
	rtt_percentiles(&lan->peer[peer].path[link].rtt, ret);
	ret->lossy = is_lossy(lan, &lan->peer[peer].path[link]);
	ret->open = lan->link[link].fd >= 0;
	ret->error = lan->link[link].error;
}

uint64_t hb_lan_refused(const struct hb_lan *lan, enum hb_refusal refusal)
{
	return refusal < HB_REFUSAL_COUNT_ ? lan->refused[refusal] : 0;
}
