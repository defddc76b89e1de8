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

#include <linux/if_addr.h>
#include <linux/netlink.h>
#include <linux/version.h>

#if LINUX_VERSION_CODE < KERNEL_VERSION(5, 18, 0)
#define IFA_PROTO 11 /* The headers of RHEL 9 may lack this enum constant. */
#endif

struct nl_sock;

#define NETLINK_BATCH_MAX 64

struct netlink {
	struct nl_sock *request;
	struct nl_sock *monitor;
	uint32_t sequence;
	uint8_t *buffer; /* The receive buffer, which holds one datagram from the kernel. */
};

/*
 * The callback that receives each message of a reply. A NULL message marks the start or restart of
 * a dump, and tells the callback to discard its earlier results. A negative return value skips the
 * rest of the reply and becomes the result of the request.
 */
typedef int (*netlink_fn)(const struct nlmsghdr *message, void *arg);

_must_check_ int netlink_open(struct netlink *ret);
/* Like netlink_open(), but without the notification socket. */
_must_check_ int netlink_open_requests(struct netlink *ret);
/* Closes the netlink sockets. It is safe to call on a zero-initialized struct. */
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
 * Adds up to NETLINK_BATCH_MAX new addresses in one request. ret[i] receives the result for the
 * i-th address, with the same values that netlink_address_add() returns.
 */
void netlink_address_add_batch(struct netlink *n, const struct net_address *const *addresses,
			       size_t count, int *ret);
/* Deletes an address. Returns -EADDRNOTAVAIL or -ENODEV if the address did not exist. */
_must_check_ int netlink_address_delete(struct netlink *n, const struct net_address *address);
/*
 * Calls `fn` for each address of `family` (AF_UNSPEC for both) on the interface `link` (0 for all).
 * Older kernels do not filter, so `fn` may also see other addresses.
 */
_must_check_ int netlink_dump_addresses(struct netlink *n, int family, int link, netlink_fn fn,
					void *arg);
_must_check_ int netlink_dump_links(struct netlink *n, netlink_fn fn, void *arg);
/*
 * These two functions access the kernel's neighbour (ARP and ND) table. The first deletes an entry,
 * and the second lists all entries.
 */
_must_check_ int netlink_neighbour_delete(struct netlink *n, int link, const struct net_ip *ip);
_must_check_ int netlink_dump_neighbours(struct netlink *n, netlink_fn fn, void *arg);
/* Gives an entry a state without a MAC address, such as NUD_NONE. Returns -ENOENT without one. */
_must_check_ int netlink_neighbour_set_state(struct netlink *n, int link, const struct net_ip *ip,
					     uint16_t state);
/*
 * Asks the kernel for the current state of an interface. Returns -ENODEV if there is no such
 * interface.
 */
_must_check_ int netlink_link_get(struct netlink *n, int index, struct net_link *ret);
/*
 * Adds a MAC address to the unicast filter of an interface, or removes it, like "bridge fdb add MAC
 * dev INTERFACE self". Returns 0 or -errno, which is -EEXIST if the filter already has the address.
 */
_must_check_ int netlink_link_filter_mac(struct netlink *n, int index,
					 const uint8_t mac[NET_MAC_SIZE], bool add);
/* Sets the IPv4 option promote_secondaries on one interface. */
_must_check_ int netlink_link_set_promote(struct netlink *n, int index, bool on);

/*
 * Reads one datagram from the notification socket and calls `fn` for each message in it. Returns 1
 * if a datagram was read, 0 if none is pending, -ENOBUFS if notifications were lost, or a negative
 * result of `fn`.
 */
_must_check_ int netlink_monitor_read(struct netlink *n, netlink_fn fn, void *arg);

/*
 * The following functions handle the routes and routing rules that Holdfast owns, which are marked
 * with NET_ROUTE_PROTO. They need a fully specified `route`: `to` must carry the address family,
 * and `from`, `table` and `metric` must have the values that the kernel stores.
 */
/*
 * Adds a route through the interface `link`. If `link` is 0, the kernel chooses the interface.
 * Returns -EEXIST if the route already exists.
 */
_must_check_ int netlink_route_add(struct netlink *n, const struct net_route *route, int link,
				   int flags);
_must_check_ int netlink_route_delete(struct netlink *n, const struct net_route *route);
/*
 * Calls `fn` for each of Holdfast's routes or rules that has the address family and routing table
 * of `like`. Table 0 selects all tables. This can be slow on a router, because the kernel examines
 * every route to apply the filter.
 */
_must_check_ int netlink_dump_routes(struct netlink *n, const struct net_route *like, netlink_fn fn,
				     void *arg);
/* A unicast route in the kernel's table, whether Holdfast added it or not. */
struct net_kernel_route {
	struct net_route route;
	/*
	 * The outgoing interface, or 0 if `route` cannot represent the next hop, as with multiple
	 * gateways.
	 */
	int link;
	uint8_t protocol;
	bool on_link; /* The route's scope is link or host, so it needs no gateway. */
};
/*
 * Calls `fn` for each unicast route of `family` in `table` (0: all tables). Unlike a dump, a scan
 * does not begin with a NULL message. A router may have a million routes, so the scan stops after
 * about NETLINK_SCAN_MAX. Returns the number of routes read, or -errno.
 */
#define NETLINK_SCAN_MAX 10000
/* A scan of fewer routes than this is as cheap as any other netlink request. */
#define NETLINK_SCAN_SMALL 200
int netlink_scan_routes(int family, uint32_t table, netlink_fn fn, void *arg);
/*
 * Adds a copy of the IPv4 route in `message`, which netlink_scan_routes() has delivered, with
 * `source` as its source address (NULL for none). Returns 0 or -errno.
 */
_must_check_ int netlink_route_copy(struct netlink *n, const struct nlmsghdr *message,
				    const struct net_ip *source);
/*
 * Attaches a socket filter that drops all route notifications except those about the deletion of
 * Holdfast's own routes. On a router, a million constantly changing routes would otherwise flood
 * the socket.
 */
_must_check_ int netlink_attach_route_filter(int fd);

/* Where the kernel sends packets for one destination. */
struct net_next_hop {
	int link;
	/* The gateway's address, or the destination itself if it is directly reachable. */
	struct net_ip address;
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
 * Parses the reply to a route lookup. Returns -EBADMSG if the reply is malformed. Returns -ENOMSG
 * if the route is not a unicast route with a next hop of the same family.
 */
_must_check_ int netlink_parse_next_hop(const struct nlmsghdr *message, struct net_next_hop *ret);

/*
 * The following functions parse one netlink message and have no side effects. They return -EBADMSG
 * for a malformed message and -ENOMSG for an irrelevant one.
 */
_must_check_ int netlink_parse_route(const struct nlmsghdr *message, struct net_route *ret);
_must_check_ int netlink_parse_kernel_route(const struct nlmsghdr *message,
					    struct net_kernel_route *ret);
_must_check_ int netlink_parse_address(const struct nlmsghdr *message, struct net_address *ret);
_must_check_ int netlink_parse_link(const struct nlmsghdr *message, struct net_link *ret);
/*
 * Returns the nth alternative name of a link, counted from 0, or NULL. It points into the message.
 */
const char *netlink_parse_alias(const struct nlmsghdr *message, unsigned int nth);
/*
 * Parses a neighbour entry into its IP address and MAC address. Returns -ENOMSG if the MAC address
 * is not known yet.
 */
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
