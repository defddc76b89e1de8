/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_NET_RETURN_ROUTE_H
#define HF_LIB_NET_RETURN_ROUTE_H

/*
 * Finds floating IPs that answer remote clients through another interface than their own. A strict
 * reverse-path filter or a firewall then lets only the neighbours be served.
 */

#include "include/net.h"

#define RETURN_ROUTES_MAX 200

/* The arguments are the name of the resource, and then its number of a routing table twice. */
#define RETURN_ROUTE_REMEDY                                                                 \
	"holdfast set resource:%s 'routes=default via GATEWAY table %u' 'rules=table main " \
	"suppress_prefixlength 0,table %u'"

/* A copy of this node's routes, which is read at the first use. It starts as zero. */
struct return_routes {
	struct return_route_table {
		bool is_read, is_complete;
		size_t n;
		struct {
			struct net_prefix to;
			int link;
			bool has_gateway;
		} routes[RETURN_ROUTES_MAX];
	} ipv4, ipv6;
};

/*
 * Returns the index of the address's interface if the node has a default route, but neither the
 * node nor the resource has a route through a gateway on that interface. Otherwise, and if in
 * doubt, returns 0.
 */
int return_route_find_missing(struct return_routes *routes, const struct net_fip_config *fip);

/* Proposes a routing table for an interface. */
static inline unsigned int return_route_choose_table(int link)
{
	return 7400U + (unsigned int)link;
}

#endif
