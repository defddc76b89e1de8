/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_NET_NETLINK_H
#define HF_NET_NETLINK_H

/*
 * Route netlink, on libnl's sockets and messages. Attributes are read and written here and not
 * by libnl-route, whose release of Debian 12 does not know IFA_PROTO. Two sockets: one for
 * requests, which the kernel answers at once, and one that listens.
 */

#include "include/net.h"
#include "net/table.h"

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
 * Called with each message of an answer. Before the first one of a dump it is called with NULL:
 * forget what there was. That happens again if the dump has to start over. A negative result is
 * what the request returns, after the rest of the answer was skipped.
 */
typedef int (*netlink_fn)(const struct nlmsghdr *message, void *arg);

_must_check_ int netlink_open(struct netlink *ret);
/* The same without the listening socket. */
_must_check_ int netlink_open_requests(struct netlink *ret);
/* An all-zero `n` is closed. */
void netlink_close(struct netlink *n);
int netlink_monitor_fd(const struct netlink *n);

/* Marked with NET_ADDRESS_PROTO. -EEXIST if it is there, unless `replace`. IPv6: without DAD,
 * and deprecated, so that it never becomes the source of connections to elsewhere. */
_must_check_ int netlink_address_add(struct netlink *n, const struct net_address *address,
				     bool replace);
/* Many at once, none of which may be there; at most NETLINK_TOGETHER. ret[i]: as above. */
void netlink_address_add_batch(struct netlink *n, const struct net_address *const *addresses,
			     size_t count, int *ret);
/* -EADDRNOTAVAIL or -ENODEV: it was not there. */
_must_check_ int netlink_address_delete(struct netlink *n, const struct net_address *address);
/* All addresses of `family` (AF_UNSPEC: both) on `link` (0: all); may report more than that. */
_must_check_ int netlink_dump_addresses(struct netlink *n, int family, int link, netlink_fn fn,
					void *arg);
_must_check_ int netlink_dump_links(struct netlink *n, netlink_fn fn, void *arg);
/* Neighbours: hosts that the kernel has talked to. */
_must_check_ int netlink_neighbour_delete(struct netlink *n, int link, const struct net_ip *ip);
_must_check_ int netlink_dump_neighbours(struct netlink *n, netlink_fn fn, void *arg);
/* -ENODEV */
_must_check_ int netlink_link_get(struct netlink *n, int index, struct net_link *ret);
/* Sets promote_secondaries of IPv4 on one link. */
_must_check_ int netlink_link_set_promote(struct netlink *n, int index, bool on);

/*
 * Reads one datagram of the listening socket. Returns 1, 0 if there was none, -ENOBUFS if some
 * were lost, else what `fn` returned.
 */
_must_check_ int netlink_monitor_read(struct netlink *n, netlink_fn fn, void *arg);

/*
 * Routes and rules of ours (NET_ROUTE_PROTO). Here all of a `route` is given: its
 * family in `to`, and `from`, `table` and `metric` as the kernel has them.
 */
/* Through `link`; 0: the kernel knows. -EEXIST. */
_must_check_ int netlink_route_add(struct netlink *n, const struct net_route *route, int link,
				   int flags);
_must_check_ int netlink_route_delete(struct netlink *n, const struct net_route *route);
/* All routes (or rules) of the family and table (0: all) of `like`. The kernel looks through all
 * that it has, and tells only ours. */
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
/* Adds the IPv4 route of `message`, which a scan has given, with `source` (NULL: none). -errno. */
_must_check_ int netlink_route_copy(struct netlink *n, const struct nlmsghdr *message,
				    const struct net_ip *source);
/* Of all that is said about routes the listening socket only hears that one of ours is gone: a
 * router may have a million, and they change all the time. */
_must_check_ int netlink_attach_route_filter(int fd);

/* Where the kernel sends packets for one destination. */
struct net_next_hop {
	int link;
	struct net_ip address; /* the gateway, or the destination itself */
	struct net_ip source;  /* that the kernel has chosen for the packets; else AF_UNSPEC */
};
/* A lookup in the routing table, which does not take the kernel's RTNL lock. `from`: the
 * packets have this address and prefer its link; NULL: the kernel chooses both. -ENETUNREACH. */
_must_check_ int netlink_next_hop_get(struct netlink *n, const struct net_ip *destination,
				      const struct net_address *from, struct net_next_hop *ret);
/* Parses the reply. -EBADMSG; -ENOMSG: not a unicast route with a next hop of its own family. */
_must_check_ int netlink_parse_next_hop(const struct nlmsghdr *message, struct net_next_hop *ret);

/* Pure. -EBADMSG: broken; -ENOMSG: not about what we look after. */
_must_check_ int netlink_parse_route(const struct nlmsghdr *message, struct net_route *ret);
_must_check_ int netlink_parse_kernel_route(const struct nlmsghdr *message,
					    struct net_kernel_route *ret);
_must_check_ int netlink_parse_address(const struct nlmsghdr *message, struct net_address *ret);
_must_check_ int netlink_parse_link(const struct nlmsghdr *message, struct net_link *ret);
/* The nth alternative name of a link, from 0, good as long as the message. NULL: no more. */
const char *netlink_parse_alias(const struct nlmsghdr *message, unsigned int nth);
/* -ENOMSG also while its hardware address is not known. */
_must_check_ int netlink_parse_neighbour(const struct nlmsghdr *message,
					 struct sockaddr_storage *ret_address,
					 uint8_t ret_mac[NET_MAC_SIZE]);
/* A neighbour that the kernel has asked for, in vain so far. -ENOMSG: it is no such. */
_must_check_ int netlink_parse_unresolved(const struct nlmsghdr *message, int *ret_link,
					  struct net_ip *ret_ip);
/* IPv6 forwarding of one link changed. */
_must_check_ int netlink_parse_forwarding(const struct nlmsghdr *message, int *ret_link,
					  bool *ret_router);

#endif
