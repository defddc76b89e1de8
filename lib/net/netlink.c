/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Routing netlink on top of libnl's sockets and messages. */
#include "lib/net/netlink.h"
#include "include/net.h"

#include <errno.h>
#include <linux/fib_rules.h>
#include <linux/filter.h>
#include <linux/if_addr.h>
#include <linux/ip.h>
#include <linux/neighbour.h>
#include <linux/netconf.h>
#include <linux/rtnetlink.h>
#include <netlink/msg.h>
#include <netlink/netlink.h>
#include <netlink/socket.h>
#include <sys/socket.h>

/*
 * The size of the receive buffer. The kernel sends datagrams of at most 32 KiB; a datagram that
 * does not fit is treated as lost.
 */
#define BUFFER_SIZE	    65536
#define MONITOR_BUFFER_SIZE (1 << 20)
/*
 * How long to wait for the reply to a request. This is only a safeguard, because the kernel queues
 * its reply before the send system call returns.
 */
#define REPLY_TIMEOUT_S 2
/*
 * The maximum number of attempts at a dump. A dump must be repeated if the kernel's table changed
 * while it ran.
 */
#define DUMP_TRIES 8

static void msg_freep(struct nl_msg **msg)
{
	nlmsg_free(*msg);
}
#define _cleanup_msg_ _cleanup_(msg_freep)

static int open_route_socket(struct nl_sock **ret)
{
	struct nl_sock *s = nl_socket_alloc();

	if (!s)
		return -ENOMEM;
	errno = 0;
	if (nl_connect(s, NETLINK_ROUTE) < 0) {
		int r = errno > 0 ? -errno : -EIO;

		nl_socket_free(s);
		return r;
	}
	*ret = s;
	return 0;
}

static int open_request_socket(struct nl_sock **ret)
{
	struct timeval limit = {.tv_sec = REPLY_TIMEOUT_S};
	int one = 1, r, fd;

	r = open_route_socket(ret);
	if (r < 0)
		return r;
	fd = nl_socket_get_fd(*ret);
	if (setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)) < 0)
		return -errno;
	/*
	 * Enable filtered dumps and short error messages. Kernels without these options also work.
	 */
	(void)setsockopt(fd, SOL_NETLINK, NETLINK_GET_STRICT_CHK, &one, sizeof(one));
	(void)setsockopt(fd, SOL_NETLINK, NETLINK_CAP_ACK, &one, sizeof(one));
	return 0;
}

static int open_notification_socket(struct nl_sock **ret)
{
	int size = MONITOR_BUFFER_SIZE, r;

	r = open_route_socket(ret);
	if (r < 0)
		return r;
	/*
	 * Try to enlarge the receive buffer. A failure is harmless, because after an overflow the
	 * state is read again with a full dump.
	 */
	(void)setsockopt(nl_socket_get_fd(*ret), SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof(size));
	if (nl_socket_set_nonblocking(*ret) < 0)
		return -EIO;
	/* Attach the filter before subscribing: there may be very many route notifications. */
	r = netlink_attach_route_filter(nl_socket_get_fd(*ret));
	if (r < 0)
		return r;
	errno = 0;
	if (nl_socket_add_memberships(*ret, RTNLGRP_LINK, RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV6_IFADDR,
				      RTNLGRP_IPV6_NETCONF, RTNLGRP_IPV4_ROUTE, RTNLGRP_IPV6_ROUTE,
				      RTNLGRP_IPV4_RULE, RTNLGRP_IPV6_RULE, RTNLGRP_NONE) < 0)
		return errno > 0 ? -errno : -EIO;
	return 0;
}

static int open_netlink_sockets(bool listen, struct netlink *ret)
{
	struct netlink n = {0};
	int r;

	n.buffer = malloc(BUFFER_SIZE);
	r = n.buffer ? open_request_socket(&n.request) : -ENOMEM;
	if (r >= 0 && listen)
		r = open_notification_socket(&n.monitor);
	if (r < 0) {
		netlink_close(&n);
		return r;
	}
	*ret = n;
	return 0;
}

int netlink_open(struct netlink *ret)
{
	return open_netlink_sockets(true, ret);
}

int netlink_open_requests(struct netlink *ret)
{
	return open_netlink_sockets(false, ret);
}

void netlink_close(struct netlink *n)
{
	nl_socket_free(n->request);
	nl_socket_free(n->monitor);
	free(n->buffer);
	*n = (struct netlink){0};
}

int netlink_monitor_fd(const struct netlink *n)
{
	return nl_socket_get_fd(n->monitor);
}

struct reply_state {
	netlink_fn fn; /* The callback for each message of the reply. May be NULL. */
	void *arg;
	/*
	 * 0, or the first error that occurred. The reply is read to its end even after an error,
	 * because an unfinished dump would block the next dump.
	 */
	int result;
	bool done;
};

static void process_reply_message(struct reply_state *reply, const struct nlmsghdr *h)
{
	int r = 0;

	if (h->nlmsg_flags & NLM_F_DUMP_INTR && reply->result == 0)
		reply->result = -EINTR;
	if (h->nlmsg_type == NLMSG_ERROR || h->nlmsg_type == NLMSG_DONE) {
		reply->done = true;
		if (nlmsg_datalen(h) >= (int)sizeof(r))
			memcpy(&r, nlmsg_data(h), sizeof(r));
		r = r > 0 ? -EBADMSG : r;
	} else if (reply->fn && reply->result == 0) {
		r = reply->fn(h, reply->arg);
	}
	if (r < 0 && reply->result == 0)
		reply->result = r;
}

/* Reads one datagram into the buffer. Returns its size or -errno. */
static int receive_reply_datagram(struct netlink *n)
{
	ssize_t got;

	do
		got = recv(nl_socket_get_fd(n->request), n->buffer, BUFFER_SIZE, MSG_TRUNC);
	while (got < 0 && errno == EINTR);
	if (got < 0)
		return errno == EAGAIN ? -ETIMEDOUT : -errno;
	return got > BUFFER_SIZE ? -EMSGSIZE : (int)got;
}

/* Sends `msg` and processes the complete reply. */
static int netlink_request(struct netlink *n, struct nl_msg *msg, netlink_fn fn, void *arg)
{
	struct reply_state reply = {.fn = fn, .arg = arg};
	struct nlmsghdr *h = nlmsg_hdr(msg);

	h->nlmsg_seq = ++n->sequence;
	h->nlmsg_flags |= NLM_F_REQUEST;
	if (send(nl_socket_get_fd(n->request), h, h->nlmsg_len, 0) < 0)
		return -errno;
	while (!reply.done) {
		int size = receive_reply_datagram(n);

		if (size < 0)
			return size;
		h = (struct nlmsghdr *)n->buffer;
		for (; nlmsg_ok(h, size); h = nlmsg_next(h, &size))
			/*
			 * A message with another sequence number is a late reply to an abandoned
			 * request.
			 */
			if (h->nlmsg_seq == n->sequence)
				process_reply_message(&reply, h);
	}
	return reply.result;
}

static int netlink_dump(struct netlink *n, struct nl_msg *msg, netlink_fn fn, void *arg)
{
	int r = -EINTR;

	for (int i = 0; r == -EINTR && i < DUMP_TRIES; i++) {
		r = fn(NULL, arg);
		if (r >= 0)
			r = netlink_request(n, msg, fn, arg);
	}
	return r;
}

/* Allocates a message with its family-specific header. Returns NULL if out of memory. */
static struct nl_msg *alloc_message(int type, int flags, void *header, size_t size)
{
	_cleanup_msg_ struct nl_msg *msg = nlmsg_alloc_simple(type, flags);

	return msg && nlmsg_append(msg, header, size, NLMSG_ALIGNTO) >= 0 ? TAKE_PTR(msg) : NULL;
}

/*
 * Sends a request whose only reply is an acknowledgement, and frees the message. Returns 0 or
 * -errno, which is -ENOMEM if `msg` is NULL.
 */
static int send_request_and_free(struct netlink *n, struct nl_msg *msg)
{
	int r = msg ? netlink_request(n, msg, NULL, NULL) : -ENOMEM;

	nlmsg_free(msg);
	return r;
}

static int put_attribute(struct nl_msg *msg, int type, const void *bytes, size_t size)
{
	return nla_put(msg, type, (int)size, bytes) < 0 ? -EMSGSIZE : 0;
}

static int put_broadcast_attribute(struct nl_msg *msg, const struct net_address *a)
{
	uint32_t ip, host;

	if (a->ip.family != AF_INET || a->prefix >= 31)
		return 0;
	host = a->prefix ? UINT32_MAX >> a->prefix : UINT32_MAX;
	memcpy(&ip, a->ip.bytes, sizeof(ip));
	ip |= htonl(host);
	return put_attribute(msg, IFA_BROADCAST, &ip, sizeof(ip));
}

/*
 * Builds a request to add or delete an address. It always includes IFA_ADDRESS, because the kernel
 * would otherwise delete the first entry with this address regardless of its prefix length.
 */
static struct nl_msg *build_address_message(int type, int flags, const struct net_address *a)
{
	struct ifaddrmsg body = {.ifa_family = a->ip.family,
				 .ifa_prefixlen = a->prefix,
				 .ifa_flags = a->lifetime_s ? 0 : IFA_F_PERMANENT,
				 .ifa_index = (unsigned int)a->link};
	_cleanup_msg_ struct nl_msg *msg =
		alloc_message(type, flags | NLM_F_ACK, &body, sizeof body);

	if (!msg || put_attribute(msg, IFA_LOCAL, a->ip.bytes, net_ip_size(a->ip.family)) < 0 ||
	    put_attribute(msg, IFA_ADDRESS, a->subnet.bytes, net_ip_size(a->ip.family)) < 0)
		return NULL;
	return TAKE_PTR(msg);
}

static struct nl_msg *build_add_address_message(const struct net_address *a, bool replace)
{
	const int flags = NLM_F_CREATE | (replace ? NLM_F_REPLACE : NLM_F_EXCL);
	_cleanup_msg_ struct nl_msg *msg = build_address_message(RTM_NEWADDR, flags, a);
	const uint32_t valid = a->lifetime_s ? a->lifetime_s : UINT32_MAX;
	/*
	 * A preferred lifetime of 0 marks an IPv6 address as deprecated, so that the kernel never
	 * chooses it as the source of this node's own connections.
	 */
	const uint32_t preferred = a->ip.family == AF_INET6 ? 0 : valid;
	struct ifa_cacheinfo life = {.ifa_valid = valid, .ifa_prefered = preferred};
	uint32_t ifa_flags = (a->lifetime_s ? 0 : IFA_F_PERMANENT) |
			     (a->flags & IFA_F_NOPREFIXROUTE) |
			     (a->ip.family == AF_INET6 ? IFA_F_NODAD : 0);
	uint8_t proto = NET_ADDRESS_PROTO;

	if (!msg || put_broadcast_attribute(msg, a) < 0 ||
	    put_attribute(msg, IFA_PROTO, &proto, sizeof(proto)) < 0 ||
	    put_attribute(msg, IFA_CACHEINFO, &life, sizeof(life)) < 0 ||
	    put_attribute(msg, IFA_FLAGS, &ifa_flags, sizeof(ifa_flags)) < 0)
		return NULL;
	return TAKE_PTR(msg);
}

int netlink_address_add(struct netlink *n, const struct net_address *a, bool replace)
{
	return send_request_and_free(n, build_add_address_message(a, replace));
}

/*
 * Concatenates the requests in the buffer and returns their size. Only the last request asks for an
 * acknowledgement; for the other requests the kernel reports only errors.
 */
static int serialize_add_batch(struct netlink *n, const struct net_address *const *addresses,
			       size_t count)
{
	size_t size = 0;

	for (size_t i = 0; i < count; i++) {
		_cleanup_msg_ struct nl_msg *msg = build_add_address_message(addresses[i], false);
		struct nlmsghdr *h = msg ? nlmsg_hdr(msg) : NULL;

		if (!h || size + NLMSG_ALIGN(h->nlmsg_len) > BUFFER_SIZE)
			return -ENOMEM;
		h->nlmsg_seq = n->sequence + 1 + (uint32_t)i;
		h->nlmsg_flags |= NLM_F_REQUEST;
		if (i + 1 < count)
			h->nlmsg_flags &= (uint16_t)~NLM_F_ACK;
		memcpy(n->buffer + size, h, h->nlmsg_len);
		size += NLMSG_ALIGN(h->nlmsg_len);
	}
	return (int)size;
}

/*
 * Sends the `count` requests that are in the buffer, and stores the result of each in `ret`. The
 * kernel processes all of them before the send system call returns, and replies in order.
 */
static int send_batch_request(struct netlink *n, size_t size, size_t count, int *ret)
{
	const uint32_t first = n->sequence + 1;
	bool done = false;

	n->sequence += (uint32_t)count;
	if (send(nl_socket_get_fd(n->request), n->buffer, size, 0) < 0)
		return -errno;
	while (!done) {
		const struct nlmsghdr *h = (const struct nlmsghdr *)n->buffer;
		int left = receive_reply_datagram(n);

		if (left < 0)
			return left;
		for (; nlmsg_ok(h, left); h = nlmsg_next((struct nlmsghdr *)h, &left)) {
			uint32_t i = h->nlmsg_seq - first;

			if (i >= count || h->nlmsg_type != NLMSG_ERROR ||
			    nlmsg_datalen(h) < (int)sizeof(*ret))
				/*
				 * This is not a result for the current batch; it belongs to an
				 * abandoned request.
				 */
				continue;
			memcpy(&ret[i], nlmsg_data(h), sizeof(*ret));
			done |= i + 1 == count;
		}
	}
	return 0;
}

void netlink_address_add_batch(struct netlink *n, const struct net_address *const *addresses,
			       size_t count, int *ret)
{
	int size = count > 1 ? serialize_add_batch(n, addresses, count) : -EINVAL;

	memset(ret, 0, count * sizeof(*ret));
	if (size >= 0 && send_batch_request(n, (size_t)size, count, ret) >= 0)
		return;
	/*
	 * Fall back to one request per address. Addresses that the failed batch has already added
	 * then return -EEXIST.
	 */
	for (size_t i = 0; i < count; i++)
		ret[i] = netlink_address_add(n, addresses[i], false);
}

int netlink_address_delete(struct netlink *n, const struct net_address *a)
{
	return send_request_and_free(n, build_address_message(RTM_DELADDR, 0, a));
}

int netlink_dump_addresses(struct netlink *n, int family, int link, netlink_fn fn, void *arg)
{
	struct ifaddrmsg body = {.ifa_family = (uint8_t)family, .ifa_index = (unsigned int)link};
	_cleanup_msg_ struct nl_msg *msg =
		alloc_message(RTM_GETADDR, NLM_F_DUMP, &body, sizeof body);

	return msg ? netlink_dump(n, msg, fn, arg) : -ENOMEM;
}

static struct nl_msg *build_link_message(int type, int flags, int index)
{
	struct ifinfomsg body = {.ifi_family = AF_UNSPEC, .ifi_index = index};

	return alloc_message(type, flags, &body, sizeof body);
}

int netlink_dump_links(struct netlink *n, netlink_fn fn, void *arg)
{
	_cleanup_msg_ struct nl_msg *msg = build_link_message(RTM_GETLINK, NLM_F_DUMP, 0);
	uint32_t mask = RTEXT_FILTER_SKIP_STATS;

	if (!msg || put_attribute(msg, IFLA_EXT_MASK, &mask, sizeof(mask)) < 0)
		return -ENOMEM;
	return netlink_dump(n, msg, fn, arg);
}

int netlink_dump_neighbours(struct netlink *n, netlink_fn fn, void *arg)
{
	struct ndmsg body = {.ndm_family = AF_UNSPEC};
	_cleanup_msg_ struct nl_msg *msg =
		alloc_message(RTM_GETNEIGH, NLM_F_DUMP, &body, sizeof body);

	return msg ? netlink_dump(n, msg, fn, arg) : -ENOMEM;
}

int netlink_neighbour_delete(struct netlink *n, int link, const struct net_ip *ip)
{
	struct ndmsg body = {.ndm_family = ip->family, .ndm_ifindex = link};
	_cleanup_msg_ struct nl_msg *msg =
		alloc_message(RTM_DELNEIGH, NLM_F_ACK, &body, sizeof body);

	if (!msg || put_attribute(msg, NDA_DST, ip->bytes, net_ip_size(ip->family)) < 0)
		return -ENOMEM;
	return netlink_request(n, msg, NULL, NULL);
}

int netlink_neighbour_set_state(struct netlink *n, int link, const struct net_ip *ip,
				uint16_t state)
{
	struct ndmsg body = {.ndm_family = ip->family, .ndm_ifindex = link, .ndm_state = state};
	_cleanup_msg_ struct nl_msg *msg =
		alloc_message(RTM_NEWNEIGH, NLM_F_ACK | NLM_F_REPLACE, &body, sizeof body);

	if (!msg || put_attribute(msg, NDA_DST, ip->bytes, net_ip_size(ip->family)) < 0)
		return -ENOMEM;
	return netlink_request(n, msg, NULL, NULL);
}

static int on_next_hop_reply(const struct nlmsghdr *message, void *arg)
{
	return message->nlmsg_type == RTM_NEWROUTE ? netlink_parse_next_hop(message, arg) : 0;
}

int netlink_next_hop_get(struct netlink *n, const struct net_ip *destination,
			 const struct net_address *from, struct net_next_hop *ret)
{
	const size_t size = net_ip_size(destination->family);
	struct rtmsg body = {.rtm_family = destination->family,
			     .rtm_dst_len = net_ip_bits(destination->family),
			     .rtm_src_len = from ? net_ip_bits(destination->family) : 0};
	_cleanup_msg_ struct nl_msg *msg =
		alloc_message(RTM_GETROUTE, NLM_F_ACK, &body, sizeof body);
	int r;

	if (!msg || put_attribute(msg, RTA_DST, destination->bytes, size) < 0)
		return -ENOMEM;
	if (from && (put_attribute(msg, RTA_SRC, from->ip.bytes, size) < 0 ||
		     put_attribute(msg, RTA_OIF, &from->link, sizeof from->link) < 0))
		return -ENOMEM;
	*ret = (struct net_next_hop){0};
	r = netlink_request(n, msg, on_next_hop_reply, ret);
	return r >= 0 && !ret->link ? -ENETUNREACH : r;
}

static int on_link_reply(const struct nlmsghdr *message, void *arg)
{
	return message->nlmsg_type == RTM_NEWLINK ? netlink_parse_link(message, arg) : 0;
}

int netlink_link_get(struct netlink *n, int index, struct net_link *ret)
{
	_cleanup_msg_ struct nl_msg *msg = build_link_message(RTM_GETLINK, NLM_F_ACK, index);
	uint32_t mask = RTEXT_FILTER_SKIP_STATS;
	struct net_link link = {0};
	int r;

	if (!msg || put_attribute(msg, IFLA_EXT_MASK, &mask, sizeof(mask)) < 0)
		return -ENOMEM;
	r = netlink_request(n, msg, on_link_reply, &link);
	if (r < 0)
		return r;
	if (link.index != index)
		return -ENODEV;
	*ret = link;
	return 0;
}

int netlink_link_filter_mac(struct netlink *n, int index, const uint8_t mac[NET_MAC_SIZE], bool add)
{
	struct ndmsg body = {.ndm_family = AF_BRIDGE,
			     .ndm_ifindex = index,
			     .ndm_state = NUD_PERMANENT,
			     .ndm_flags = NTF_SELF};
	_cleanup_msg_ struct nl_msg *msg =
		alloc_message(add ? RTM_NEWNEIGH : RTM_DELNEIGH,
			      NLM_F_ACK | (add ? NLM_F_CREATE : 0), &body, sizeof body);

	if (!msg || put_attribute(msg, NDA_LLADDR, mac, NET_MAC_SIZE) < 0)
		return -ENOMEM;
	return netlink_request(n, msg, NULL, NULL);
}

int netlink_link_set_promote(struct netlink *n, int index, bool on)
{
	_cleanup_msg_ struct nl_msg *msg = build_link_message(RTM_SETLINK, NLM_F_ACK, index);
	struct nlattr *spec = NULL, *family = NULL, *conf = NULL;
	uint32_t value = on;

	if (msg)
		spec = nla_nest_start(msg, IFLA_AF_SPEC);
	if (spec)
		family = nla_nest_start(msg, AF_INET);
	if (family)
		conf = nla_nest_start(msg, IFLA_INET_CONF);
	if (!conf ||
	    put_attribute(msg, IPV4_DEVCONF_PROMOTE_SECONDARIES, &value, sizeof(value)) < 0)
		return -ENOMEM;
	nla_nest_end(msg, conf);
	nla_nest_end(msg, family);
	nla_nest_end(msg, spec);
	return netlink_request(n, msg, NULL, NULL);
}

int netlink_monitor_read(struct netlink *n, netlink_fn fn, void *arg)
{
	struct sockaddr_nl from = {0};
	socklen_t from_size = sizeof(from);
	ssize_t got = recvfrom(nl_socket_get_fd(n->monitor), n->buffer, BUFFER_SIZE, MSG_TRUNC,
			       (struct sockaddr *)&from, &from_size);
	struct nlmsghdr *h = (struct nlmsghdr *)n->buffer;
	int size;

	if (got < 0)
		return errno == EAGAIN || errno == EINTR ? 0 : -errno;
	if (got > BUFFER_SIZE)
		return -ENOBUFS;
	if (from.nl_pid != 0)
		return 1; /* Ignore a datagram that does not come from the kernel. */
	size = (int)got;
	for (; nlmsg_ok(h, size); h = nlmsg_next(h, &size)) {
		int r = fn(h, arg);

		if (r < 0)
			return r;
	}
	return 1;
}

/* ---- routes and routing rules, whose messages share the header and most attributes ---- */

_Static_assert(sizeof(struct rtmsg) == sizeof(struct fib_rule_hdr) &&
		       (int)RTA_DST == (int)FRA_DST && (int)RTA_TABLE == (int)FRA_TABLE &&
		       (int)RTA_PRIORITY == (int)FRA_PRIORITY &&
		       (int)RTN_UNICAST == (int)FR_ACT_TO_TBL,
	       "rules are like routes");

static int put_u32_if_set(struct nl_msg *msg, int type, uint32_t value)
{
	return value ? nla_put(msg, type, sizeof value, &value) : 0;
}

/* Appends the address of a prefix as a netlink attribute, unless the prefix length is 0. */
static int put_prefix_attribute(struct nl_msg *msg, int type, const struct net_prefix *prefix)
{
	return prefix->length ? nla_put(msg, type, (int)net_ip_size(prefix->family), prefix->bytes)
			      : 0;
}

static int put_rule_attributes(struct nl_msg *msg, const struct net_route *r)
{
	const uint8_t proto = NET_ROUTE_PROTO;
	const uint32_t suppress = r->suppress - 1U;
	int k = nla_put(msg, FRA_PROTOCOL, sizeof proto, &proto);

	k |= put_prefix_attribute(msg, FRA_SRC, &r->from);
	k |= put_u32_if_set(msg, FRA_FWMARK, r->mark);
	k |= put_u32_if_set(msg, FRA_FWMASK, r->mark ? r->mark_mask : 0);
	if (r->suppress)
		k |= nla_put(msg, FRA_SUPPRESS_PREFIXLEN, sizeof suppress, &suppress);
	if (r->interface[0])
		k |= nla_put(msg, FRA_IIFNAME, (int)strlen(r->interface) + 1, r->interface);
	return k;
}

static int put_route_attributes(struct nl_msg *msg, const struct net_route *r, int link)
{
	int k = put_prefix_attribute(msg, RTA_PREFSRC, &r->from);
	struct nlattr *metrics;

	k |= put_prefix_attribute(msg, RTA_GATEWAY, &r->via);
	k |= put_u32_if_set(msg, RTA_OIF, (uint32_t)link);
	if (!r->mtu)
		return k;
	metrics = nla_nest_start(msg, RTA_METRICS);
	k |= metrics ? put_u32_if_set(msg, RTAX_MTU, r->mtu) : -1;
	if (metrics)
		nla_nest_end(msg, metrics);
	return k;
}

static struct nl_msg *build_route_message(int type, int flags, const struct net_route *r, int link)
{
	struct rtmsg body = {.rtm_family = r->to.family,
			     .rtm_dst_len = r->to.length,
			     .rtm_src_len = r->rule ? r->from.length : 0,
			     .rtm_protocol = r->rule ? 0 : NET_ROUTE_PROTO,
			     .rtm_scope =
				     r->rule || r->via.family ? RT_SCOPE_UNIVERSE : RT_SCOPE_LINK,
			     .rtm_type = RTN_UNICAST,
			     .rtm_flags = r->onlink ? RTNH_F_ONLINK : 0};
	_cleanup_msg_ struct nl_msg *msg =
		alloc_message(type, flags | NLM_F_ACK, &body, sizeof body);
	int k;

	if (!msg)
		return NULL;
	k = put_prefix_attribute(msg, RTA_DST, &r->to);
	k |= put_u32_if_set(msg, RTA_TABLE, r->table);
	k |= put_u32_if_set(msg, RTA_PRIORITY, r->metric);
	k |= r->rule ? put_rule_attributes(msg, r) : put_route_attributes(msg, r, link);
	return k < 0 ? NULL : TAKE_PTR(msg);
}

int netlink_route_add(struct netlink *n, const struct net_route *route, int link, int flags)
{
	return send_request_and_free(n,
				     build_route_message(route->rule ? RTM_NEWRULE : RTM_NEWROUTE,
							 NLM_F_CREATE | flags, route, link));
}

int netlink_route_delete(struct netlink *n, const struct net_route *route)
{
	return send_request_and_free(
		n, build_route_message(route->rule ? RTM_DELRULE : RTM_DELROUTE, 0, route, 0));
}

int netlink_dump_routes(struct netlink *n, const struct net_route *like, netlink_fn fn, void *arg)
{
	struct rtmsg body = {.rtm_family = like->to.family,
			     .rtm_protocol = like->rule ? 0 : NET_ROUTE_PROTO};
	_cleanup_msg_ struct nl_msg *msg = alloc_message(like->rule ? RTM_GETRULE : RTM_GETROUTE,
							 NLM_F_DUMP, &body, sizeof body);
	int r;

	if (!msg || (!like->rule && put_u32_if_set(msg, RTA_TABLE, like->table) < 0))
		return -ENOMEM;
	r = netlink_dump(n, msg, fn, arg);
	/*
	 * Treat a missing routing table, or a missing address family as with ipv6.disable=1, as an
	 * empty result.
	 */
	return r == -ENOENT || r == -EAFNOSUPPORT ? 0 : r;
}

/*
 * Passes the unicast routes of a table to `fn`, stopping after about NETLINK_SCAN_MAX routes. A
 * temporary socket is used, because a dump that is abandoned midway blocks further dumps on its
 * socket.
 */
int netlink_scan_routes(int family, uint32_t table, netlink_fn fn, void *arg)
{
	struct rtmsg body = {.rtm_family = (uint8_t)family, .rtm_type = RTN_UNICAST};
	_cleanup_msg_ struct nl_msg *msg =
		alloc_message(RTM_GETROUTE, NLM_F_REQUEST | NLM_F_DUMP, &body, sizeof body);
	_cleanup_(netlink_close) struct netlink n = {0};
	struct reply_state reply = {.fn = fn, .arg = arg};
	int r = msg && put_u32_if_set(msg, RTA_TABLE, table) >= 0 ? netlink_open_requests(&n)
								  : -ENOMEM;
	int count = 0;

	if (r < 0)
		return r;
	if (send(nl_socket_get_fd(n.request), nlmsg_hdr(msg), nlmsg_hdr(msg)->nlmsg_len, 0) < 0)
		return -errno;
	while (!reply.done && reply.result == 0 && count < NETLINK_SCAN_MAX) {
		struct nlmsghdr *h = (struct nlmsghdr *)n.buffer;
		int size = receive_reply_datagram(&n);

		if (size < 0)
			return size;
		for (; nlmsg_ok(h, size); h = nlmsg_next(h, &size), count++) {
			/*
			 * Accept an inconsistent dump, because routing tables can change
			 * constantly.
			 */
			h->nlmsg_flags &= (uint16_t)~NLM_F_DUMP_INTR;
			process_reply_message(&reply, h);
		}
	}
	return reply.result < 0 && reply.result != -ENOENT ? reply.result : count;
}

/*
 * Clears state flags such as RTNH_F_LINKDOWN in each next hop of a multipath route. The kernel
 * includes them in a dump but rejects them in a request.
 */
static void clear_nexthop_state_flags(struct nlattr *multipath)
{
	struct rtnexthop *hop = nla_data(multipath);

	for (int left = nla_len(multipath); left >= (int)sizeof *hop && RTNH_OK(hop, left);
	     hop = RTNH_NEXT(hop)) {
		hop->rtnh_flags &= RTNH_F_ONLINK;
		left -= (int)RTNH_ALIGN(hop->rtnh_len);
	}
}

/*
 * Returns whether a route attribute describes the next hop. For a route that uses a nexthop object,
 * the kernel reports these attributes in addition to the object's ID, and a copy of the route must
 * omit them.
 */
static bool is_next_hop_attribute(int type)
{
	return type == RTA_OIF || type == RTA_GATEWAY || type == RTA_VIA || type == RTA_MULTIPATH ||
	       type == RTA_ENCAP || type == RTA_ENCAP_TYPE;
}

int netlink_route_copy(struct netlink *n, const struct nlmsghdr *message,
		       const struct net_ip *source)
{
	const bool object =
		nlmsg_find_attr((struct nlmsghdr *)message, sizeof(struct rtmsg), RTA_NH_ID);
	_cleanup_msg_ struct nl_msg *msg = NULL;
	struct nlattr *attribute;
	struct rtmsg body;
	int left;

	memcpy(&body, nlmsg_data(message), sizeof body);
	body.rtm_flags &= object ? 0 : RTNH_F_ONLINK;
	msg = alloc_message(RTM_NEWROUTE, NLM_F_CREATE | NLM_F_ACK, &body, sizeof body);
	if (!msg || (source && put_attribute(msg, RTA_PREFSRC, source->bytes, 4) < 0))
		return -ENOMEM;
	nlmsg_for_each_attr(attribute, message, sizeof body, left)
	{
		int type = nla_type(attribute);

		if (type != RTA_PREFSRC && !(object && is_next_hop_attribute(type)) &&
		    nla_put(msg, attribute->nla_type, nla_len(attribute), nla_data(attribute)) < 0)
			return -EMSGSIZE;
	}
	attribute = nlmsg_find_attr(nlmsg_hdr(msg), sizeof body, RTA_MULTIPATH);
	if (attribute)
		clear_nexthop_state_flags(attribute);
	return netlink_request(n, msg, NULL, NULL);
}

int netlink_attach_route_filter(int fd)
{
	enum { DROP = 0, ALL = UINT32_MAX };
	/*
	 * htons() is needed because BPF loads values as big-endian, while netlink stores the
	 * message type in host byte order.
	 */
	struct sock_filter code[] = {
		BPF_STMT(BPF_LD | BPF_H | BPF_ABS, offsetof(struct nlmsghdr, nlmsg_type)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, htons(RTM_NEWROUTE), 5, 0),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, htons(RTM_NEWRULE), 4, 0),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, htons(RTM_DELROUTE), 0, 2),
		BPF_STMT(BPF_LD | BPF_B | BPF_ABS,
			 NLMSG_HDRLEN + offsetof(struct rtmsg, rtm_protocol)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, NET_ROUTE_PROTO, 0, 1),
		BPF_STMT(BPF_RET | BPF_K, ALL),
		BPF_STMT(BPF_RET | BPF_K, DROP),
	};
	const struct sock_fprog program = {.len = sizeof code / sizeof *code, .filter = code};

	return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof program) < 0 ? -errno
											  : 0;
}
