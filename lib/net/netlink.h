/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_NET_NETLINK_H
#define HF_LIB_NET_NETLINK_H

/*
 * Routing netlink on top of libnl's sockets and messages. Attributes are encoded here because
 * libnl-route in Debian 12 does not know IFA_PROTO. There are two sockets: one for requests, which
 * the kernel answers immediately, and one for notifications.
 */

#include "include/net.h"
#include "lib/net/table.h"

#include <linux/netlink.h>

struct nl_sock;

#define NETLINK_BATCH_MAX 64

struct netlink {
	struct nl_sock *request;
	struct nl_sock *monitor;
	uint32_t sequence;
	uint8_t *buffer; /* one datagram from the kernel */
};

/*
 * Callback for each message of a reply. A dump first calls it with NULL, which means that earlier
 * results must be discarded; this repeats if the dump restarts. After a negative return value, the
 * rest of the reply is skipped and the request returns that value.
 */
typedef int (*netlink_fn)(const struct nlmsghdr *message, void *arg);

_must_check_ int netlink_open(struct netlink *ret);
/* Like netlink_open(), but without the notification socket. */
_must_check_ int netlink_open_requests(struct netlink *ret);
/* Safe to call on a zero-initialized struct. */
void netlink_close(struct netlink *n);
int netlink_monitor_fd(const struct netlink *n);

/*
 * Adds an address marked with NET_ADDRESS_PROTO. Returns -EEXIST if it exists, unless `replace` is
 * set. An IPv6 address is added without DAD and as deprecated, so that it is never chosen as the
 * source of outgoing connections.
 */
_must_check_ int netlink_address_add(struct netlink *n, const struct net_address *address,
				     bool replace);
/*
 * Adds up to NETLINK_BATCH_MAX new addresses in one request. ret[i] is as for
 * netlink_address_add().
 */
void netlink_address_add_batch(struct netlink *n, const struct net_address *const *addresses,
			       size_t count, int *ret);
/* Returns -EADDRNOTAVAIL or -ENODEV if the address did not exist. */
_must_check_ int netlink_address_delete(struct netlink *n, const struct net_address *address);
/* All addresses of `family` (AF_UNSPEC: both) on `link` (0: all); may report more than that. */
_must_check_ int netlink_dump_addresses(struct netlink *n, int family, int link, netlink_fn fn,
					void *arg);
_must_check_ int netlink_dump_links(struct netlink *n, netlink_fn fn, void *arg);
/* The kernel's neighbour (ARP and ND) table. */
_must_check_ int netlink_neighbour_delete(struct netlink *n, int link, const struct net_ip *ip);
_must_check_ int netlink_dump_neighbours(struct netlink *n, netlink_fn fn, void *arg);
/* Returns -ENODEV if there is no such link. */
_must_check_ int netlink_link_get(struct netlink *n, int index, struct net_link *ret);
/* Sets promote_secondaries of IPv4 on one link. */
_must_check_ int netlink_link_set_promote(struct netlink *n, int index, bool on);

/*
 * Reads one datagram from the notification socket. Returns 1, 0 if none is pending, -ENOBUFS if
 * notifications were lost, or a negative result of `fn`.
 */
_must_check_ int netlink_monitor_read(struct netlink *n, netlink_fn fn, void *arg);

/*
 * Our own routes and rules (NET_ROUTE_PROTO). These functions need a fully specified `route`: the
 * family in `to`, and `from`, `table` and `metric` as the kernel stores them.
 */
/*
 * Adds a route through `link`, or lets the kernel choose if it is 0. Returns -EEXIST if the route
 * exists.
 */
_must_check_ int netlink_route_add(struct netlink *n, const struct net_route *route, int link,
				   int flags);
_must_check_ int netlink_route_delete(struct netlink *n, const struct net_route *route);
/*
 * Dumps our routes or rules with the family and table (0 for all) of `like`. The kernel walks all
 * routes, but returns only ours.
 */
_must_check_ int netlink_dump_routes(struct netlink *n, const struct net_route *like, netlink_fn fn,
				     void *arg);
/* A unicast route of any origin. */
struct net_kernel_route {
	struct net_route route;
	int link; /* 0: `route` does not describe its next hop, as with several gateways */
	uint8_t protocol;
	bool on_link; /* its scope is link or host */
};
/*
 * Calls `fn` for the unicast routes of `family` in `table` (0: all tables), never with NULL. A
 * router may have a million routes, so the scan ends after about NETLINK_SCAN_MAX of them. Returns
 * how many were read, or -errno.
 */
#define NETLINK_SCAN_MAX   10000
#define NETLINK_SCAN_SMALL 200 /* a scan of fewer routes costs no more than any other request */
int netlink_scan_routes(int family, uint32_t table, netlink_fn fn, void *arg);
/*
 * Adds the IPv4 route in `message`, which comes from a scan, with `source` (NULL for none). Returns
 * 0 or -errno.
 */
_must_check_ int netlink_route_copy(struct netlink *n, const struct nlmsghdr *message,
				    const struct net_ip *source);
/*
 * Attaches a filter that drops all route notifications except deletions of our own. A router may
 * have a million routes that change constantly.
 */
_must_check_ int netlink_attach_route_filter(int fd);

/* Where the kernel sends packets for one destination. */
struct net_next_hop {
	int link;
	struct net_ip address; /* the gateway, or the destination itself */
	/* The source address that the kernel chose; AF_UNSPEC if there is none. */
	struct net_ip source;
};
/*
 * Looks up a route without taking the kernel's RTNL lock. `from` gives the source address and the
 * preferred link; if it is NULL, the kernel chooses both. Returns -ENETUNREACH if there is no
 * route.
 */
_must_check_ int netlink_next_hop_get(struct netlink *n, const struct net_ip *destination,
				      const struct net_address *from, struct net_next_hop *ret);
/*
 * Parses the reply to a route lookup. Returns -EBADMSG if it is malformed, or -ENOMSG unless it is
 * a unicast route with a next hop of the same family.
 */
_must_check_ int netlink_parse_next_hop(const struct nlmsghdr *message, struct net_next_hop *ret);

/* Pure parsers. They return -EBADMSG for a malformed message and -ENOMSG for an irrelevant one. */
_must_check_ int netlink_parse_route(const struct nlmsghdr *message, struct net_route *ret);
_must_check_ int netlink_parse_kernel_route(const struct nlmsghdr *message,
					    struct net_kernel_route *ret);
_must_check_ int netlink_parse_address(const struct nlmsghdr *message, struct net_address *ret);
_must_check_ int netlink_parse_link(const struct nlmsghdr *message, struct net_link *ret);
/*
 * Returns the nth alternative name of a link, counted from 0, or NULL. It points into the message.
 */
const char *netlink_parse_alias(const struct nlmsghdr *message, unsigned int nth);
/* Also returns -ENOMSG if the hardware address is not known yet. */
_must_check_ int netlink_parse_neighbour(const struct nlmsghdr *message,
					 struct sockaddr_storage *ret_address,
					 uint8_t ret_mac[NET_MAC_SIZE]);
/* Parses a neighbour entry whose resolution is incomplete. Returns -ENOMSG for other entries. */
_must_check_ int netlink_parse_unresolved(const struct nlmsghdr *message, int *ret_link,
					  struct net_ip *ret_ip);
/* Parses a change of IPv6 forwarding on one link. */
_must_check_ int netlink_parse_forwarding(const struct nlmsghdr *message, int *ret_link,
					  bool *ret_router);

#endif
