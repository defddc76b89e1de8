/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Handles foreign routes, which are routes that Holdfast did not add (rule G36). A foreign route
 * that has a floating IP as its source address must survive the removal of that address. With
 * `source = true`, the subnet route and the default route are also copied, with the floating IP as
 * their source address.
 */
#include "lib/net/internal.h"

#include "lib/util/clock.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <string.h>

/*
 * A scan of the routing table is cached for REUSE_FACTOR times as long as the scan took. Without
 * the cache, a router with a large table would repeat the scan for each of hundreds of removed
 * addresses.
 */
#define REUSE_FACTOR 10

/* ---- routes that name a floating IP as their source ---- */

static unsigned int hash_source_address(const uint8_t address[4])
{
	return (address[3] + 31U * address[2] + 127U * address[1]) % (64 * SOURCE_WORDS);
}

/*
 * Returns whether the message describes a route that Holdfast did not add and that has an IPv4
 * source address. The parsed route is stored in *ret.
 */
static bool is_foreign_route_with_source(const struct nlmsghdr *message,
					 struct net_kernel_route *ret)
{
	return netlink_parse_kernel_route(message, ret) >= 0 && ret->protocol != NET_ROUTE_PROTO &&
	       ret->route.from.family == AF_INET;
}

static int save_route_using_source(const struct nlmsghdr *message, void *arg)
{
	struct saved_routes *saved = arg;
	struct net_kernel_route route;
	struct nlmsghdr **more;
	unsigned int class;

	if (!is_foreign_route_with_source(message, &route))
		return 0;
	class = hash_source_address(route.route.from.bytes);
	saved->sources[class / 64] |= 1ULL << class % 64;
	if (memcmp(route.route.from.bytes, saved->address.bytes, 4) != 0)
		return 0;
	more = reallocarray(saved->list, saved->n + 1, sizeof(struct nlmsghdr *));
	if (!more)
		return -ENOMEM;
	saved->list = more;
	more[saved->n] = malloc(message->nlmsg_len);
	if (!more[saved->n])
		return -ENOMEM;
	memcpy(more[saved->n++], message, message->nlmsg_len);
	return 0;
}

void foreign_routes_save(struct net *net, const struct net_ip *ip, struct saved_routes *ret)
{
	const unsigned int class = hash_source_address(ip->bytes);
	const ha_time began = clock_boottime();

	*ret = (struct saved_routes){.address = *ip};
	/*
	 * Skip the scan for IPv6, where the kernel keeps the routes and only clears their source.
	 * Also skip it if a recent scan found no route with this source address.
	 */
	if (ip->family != AF_INET || (ha_time_before(began, net->route_sources_until) &&
				      !(net->route_sources[class / 64] >> class % 64 & 1)))
		return;
	/*
	 * Cache the result only for a large routing table. A failed scan is ignored: the caller
	 * must remove the address anyway, because having it on two nodes is worse than losing a
	 * route.
	 */
	if (netlink_scan_routes(AF_INET, 0, save_route_using_source, ret) < NETLINK_SCAN_SMALL)
		return;
	memcpy(net->route_sources, ret->sources, sizeof ret->sources);
	net->route_sources_until = ha_time_add(
		clock_boottime(), REUSE_FACTOR * ha_time_since(clock_boottime(), began));
}

static int forget_saved_route_if_present(const struct nlmsghdr *message, void *arg)
{
	const struct saved_routes *saved = arg;

	for (size_t i = 0; i < saved->n; i++)
		if (saved->list[i] && saved->list[i]->nlmsg_len == message->nlmsg_len &&
		    memcmp(saved->list[i] + 1, message + 1, message->nlmsg_len - NLMSG_HDRLEN) == 0)
			free(TAKE_PTR(saved->list[i]));
	return 0;
}

/*
 * Adds a saved route again, without the removed address as its source. A subnet route that the
 * kernel had created gets the node's own address in that subnet as its source. If the node has no
 * such address, the route is not restored. For any other route, the kernel chooses the source.
 */
static void restore_foreign_route(struct net *net, const struct nlmsghdr *message,
				  const struct net_kernel_route *route,
				  const struct net_ip *removed)
{
	const struct net_ip subnet = net_ip_from(AF_INET, route->route.to.bytes);
	const struct net_address *own = NULL;

	if (route->protocol == RTPROT_KERNEL && route->on_link) {
		own = table_find_subnet_address(&net->table, route->link, &subnet);
		if (!own || own->prefix != route->route.to.length ||
		    net_ip_equal(&own->ip, removed))
			return;
	}
	net->routes_restored +=
		netlink_route_copy(&net->netlink, message, own ? &own->ip : NULL) >= 0;
}

void foreign_routes_restore(struct net *net, struct saved_routes *saved)
{
	struct net_kernel_route route;

	/*
	 * Skip the saved routes that still exist. The kernel keeps a route if it is in another
	 * routing table than the interface's, or if the node still has the address with another
	 * prefix length. A failed scan is ignored, because a duplicate route is better than a
	 * missing one.
	 */
	if (saved->n > 0)
		(void)netlink_scan_routes(AF_INET, 0, forget_saved_route_if_present, saved);
	/*
	 * On-link routes come first, because a gateway must be reachable before its route is added.
	 * The kernel inserts each route before equal ones, so adding in reverse preserves their
	 * order.
	 */
	for (int on_link = 1; on_link >= 0; on_link--)
		for (size_t i = saved->n; i-- > 0;)
			if (saved->list[i] &&
			    is_foreign_route_with_source(saved->list[i], &route) &&
			    route.on_link == on_link)
				restore_foreign_route(net, saved->list[i], &route, &saved->address);
	for (size_t i = 0; i < saved->n; i++)
		free(saved->list[i]);
	free(saved->list);
}

/* ---- routes that make a floating IP the source ---- */

struct template_routes {
	const struct fip *fip;
	struct net_kernel_route subnet, default_route; /* Family 0 if there is no such route. */
};

static int choose_template_route(const struct nlmsghdr *message, void *arg)
{
	struct template_routes *templates = arg;
	const struct net_address *address = &templates->fip->address;
	struct net_kernel_route route, *best;
	struct net_ip to;

	if (netlink_parse_kernel_route(message, &route) < 0 || route.protocol == NET_ROUTE_PROTO ||
	    route.route.table != RT_TABLE_MAIN || route.route.to.family != address->ip.family)
		return 0;
	to = net_ip_from(route.route.to.family, route.route.to.bytes);
	if (route.route.to.length == 0)
		best = &templates->default_route;
	else if (route.link == address->link && !route.route.via.family &&
		 route.route.to.length < net_ip_bits(to.family) &&
		 net_ip_same_subnet(&to, &address->ip, route.route.to.length))
		best = &templates->subnet;
	else
		return 0;
	if (!best->route.to.family || route.route.to.length > best->route.to.length ||
	    (route.route.to.length == best->route.to.length &&
	     route.route.metric < best->route.metric))
		*best = route;
	return 0;
}

int foreign_routes_derive_source(const struct fip *f, struct net_route ret[static SOURCE_ROUTES])
{
	struct template_routes templates = {.fip = f};
	const struct net_kernel_route *const all[SOURCE_ROUTES] = {&templates.subnet,
								   &templates.default_route};
	const bool v6 = f->address.ip.family == AF_INET6;
	int r = netlink_scan_routes(f->address.ip.family, RT_TABLE_MAIN, choose_template_route,
				    &templates),
	    n = 0;

	for (size_t i = 0; r >= 0 && i < SOURCE_ROUTES; i++) {
		const struct net_route *model = &all[i]->route;

		/*
		 * The copy must take precedence over the original route. For IPv4, the newer of two
		 * routes with equal metrics wins. For IPv6 the copy needs a lower metric, which is
		 * impossible if the original's is below 2.
		 */
		if (!model->to.family || all[i]->link != f->address.link ||
		    (v6 && model->metric < 2))
			continue;
		ret[n] = *model;
		ret[n].from = (struct net_prefix){0};
		ret[n++].metric -= v6;
	}
	return r < 0 ? r : n;
}
