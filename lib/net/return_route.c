/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/net/return_route.h"

#include "lib/net/netlink.h"

#include <errno.h>
#include <net/if.h>

static int add_route(const struct nlmsghdr *message, void *userdata)
{
	struct return_route_table *table = userdata;
	struct net_kernel_route found;

	if (netlink_parse_kernel_route(message, &found) < 0)
		return 0;
	/* A node with so many routes, or with several next hops, is a router. */
	if (table->n == RETURN_ROUTES_MAX || !found.link)
		return -E2BIG;
	table->routes[table->n].to = found.route.to;
	table->routes[table->n].link = found.link;
	table->routes[table->n++].has_gateway = found.route.via.family != 0;
	return 0;
}

static int find_link(const struct return_route_table *table, const struct net_fip_config *fip)
{
	const struct net_ip address = net_ip_from(fip->family, &fip->address);

	if (*fip->interface)
		return (int)if_nametoindex(fip->interface);
	for (size_t i = 0; i < table->n; i++) {
		const struct net_ip subnet = net_ip_from(fip->family, table->routes[i].to.bytes);
		uint8_t length = table->routes[i].to.length;

		if (length && !table->routes[i].has_gateway &&
		    net_ip_same_subnet(&address, &subnet, length))
			return table->routes[i].link;
	}
	return 0;
}

int return_route_find_missing(struct return_routes *routes, const struct net_fip_config *fip)
{
	struct return_route_table *table = fip->family == AF_INET ? &routes->ipv4 : &routes->ipv6;
	bool has_default = false;

	if (net_fip_is_on_loopback(fip) || fip->n_routes)
		return 0;
	if (!table->is_read)
		table->is_complete = netlink_scan_routes(fip->family, 0, add_route, table) >= 0;
	table->is_read = true;
	const int link = table->is_complete ? find_link(table, fip) : 0;

	for (size_t i = 0; i < table->n; i++) {
		bool is_default = table->routes[i].to.length == 0;

		if (table->routes[i].link == link && (is_default || table->routes[i].has_gateway))
			return 0;
		has_default |= is_default;
	}
	return has_default ? link : 0;
}
