/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Probes the default gateway to find out whether the announcements of floating IPs have reached the
 * network. Announcements are not acknowledged, and a switch port can have a carrier without
 * forwarding packets. An ARP or ND reply from the gateway proves that the port forwards
 * (docs/design/announcements.md). The result affects only when addresses are announced, never which
 * node owns them.
 */
#include "lib/net/internal.h"

#include <stdio.h>

#define PROBE_US	(500 * USEC_PER_MSEC)
#define UNRESPONSIVE_US (2 * USEC_PER_SEC)
/*
 * How long the result of looking up the gateway is reused, so that addresses that are announced
 * together need only one route lookup.
 */
#define LOOKUP_US USEC_PER_SEC

static bool gateway_matches_fip_interface(const struct gateway *g, const struct fip *f)
{
	return g->link && g->link == f->address.link && g->family == f->address.ip.family;
}

/*
 * Returns the gateway entry for the floating IP's interface and address family. If there is none,
 * reuses the oldest entry that is not being probed. Returns NULL if all entries are busy.
 */
static struct gateway *find_or_allocate_gateway(struct net *net, const struct fip *f)
{
	struct gateway *oldest = NULL;

	for (struct gateway *g = net->gateways; g < net->gateways + NET_GATEWAYS_MAX; g++) {
		if (gateway_matches_fip_interface(g, f))
			return g;
		if (!g->waiting && (!oldest || ha_time_before(g->looked_up, oldest->looked_up)))
			oldest = g;
	}
	if (oldest)
		*oldest = (struct gateway){.link = f->address.link, .family = f->address.ip.family};
	return oldest;
}

static void stop_probing_gateway(struct net *net, struct gateway *g)
{
	net->filters_stale |= g->waiting;
	g->waiting = false;
}

/*
 * Returns the address of the default gateway on the interface of `from`. The family of the result
 * is AF_UNSPEC if there is no gateway.
 */
static struct net_ip find_default_gateway(struct net *net, const struct net_address *from)
{
	/*
	 * These addresses are deprecated or reserved (RFC 7526, RFC 9637), so only a default route
	 * leads to them. A route lookup for such an address finds the default gateway without
	 * dumping a table that may have a million routes.
	 */
	static const uint8_t remote4[4] = {192, 88, 99, 1}, remote6[16] = {0x3f, 0xff, [15] = 1};
	const int family = from->ip.family;
	const struct net_ip remote = net_ip_from(family, family == AF_INET ? remote4 : remote6);
	struct net_next_hop hop;

	if (netlink_next_hop_get(&net->netlink, &remote, from, &hop) < 0 ||
	    hop.link != from->link || net_ip_equal(&hop.address, &remote))
		return (struct net_ip){.family = AF_UNSPEC};
	return hop.address;
}

static struct net_ip ip_of_socket_address(const struct sockaddr_storage *a)
{
	if (a->ss_family == AF_INET)
		return net_ip_from(AF_INET, &((const struct sockaddr_in *)a)->sin_addr);
	return net_ip_from(AF_INET6, &((const struct sockaddr_in6 *)a)->sin6_addr);
}

bool net_find_router(struct net *net, const struct sockaddr_storage *local,
		     const struct sockaddr_storage *remote, struct sockaddr_storage *ret)
{
	const struct net_ip own = ip_of_socket_address(local), far = ip_of_socket_address(remote);
	const struct net_address *from = table_find_on_other_link(&net->table, 0, &own);
	struct net_next_hop hop = {0};

	if (!from)
		return false;
	hop.address = find_default_gateway(net, from);
	if (hop.address.family == AF_UNSPEC &&
	    (far.family != own.family ||
	     netlink_next_hop_get(&net->netlink, &far, NULL, &hop) < 0 || hop.link != from->link))
		return false;
	struct sockaddr_in *v4 = (struct sockaddr_in *)ret;
	struct sockaddr_in6 *v6 = (struct sockaddr_in6 *)ret;

	*ret = (struct sockaddr_storage){.ss_family = hop.address.family};
	if (ret->ss_family == AF_INET6)
		v6->sin6_scope_id = (uint32_t)from->link;
	memcpy(ret->ss_family == AF_INET ? (void *)&v4->sin_addr : &v6->sin6_addr,
	       hop.address.bytes, net_ip_size(ret->ss_family));
	return true;
}

static void refresh_gateway_address(struct net *net, struct gateway *g, const struct fip *f,
				    ha_time now)
{
	const struct net_ip ip = find_default_gateway(net, &f->address);

	g->looked_up = now;
	if (net_ip_equal(&ip, &g->ip))
		return;
	stop_probing_gateway(net, g);
	g->ip = ip;
	g->has_mac = false;
}

void gateway_start_probing(struct net *net, const struct fip *f, ha_time now)
{
	struct gateway *g = find_or_allocate_gateway(net, f);

	if (!g)
		return;
	if (!g->looked_up.us || ha_time_since(now, g->looked_up) >= LOOKUP_US)
		refresh_gateway_address(net, g, f, now);
	if (g->waiting || g->ip.family == AF_UNSPEC)
		return;
	g->waiting = true;
	g->probes = 0;
	net->filters_stale = true;
}

/* Returns a floating IP that is currently assigned to the gateway's interface, or NULL. */
static const struct fip *find_fip_on_gateway_link(const struct net *net, const struct gateway *g)
{
	for (const struct fip *f = net->fips; f < net->fips + net->fips_used; f++)
		if (f->state == FIP_HELD && !f->absent_error && gateway_matches_fip_interface(g, f))
			return f;
	return NULL;
}

/*
 * Returns the source address for probing the gateway. The address should be in the gateway's
 * subnet, because routers ignore ARP requests from other subnets. The floating IP is preferred: the
 * probe then updates the router's ARP entry for it, even if the router ignores gratuitous ARP.
 */
static const struct net_ip *choose_probe_source(const struct net *net, const struct gateway *g,
						const struct fip *f)
{
	const struct net_address *own;

	if (g->family == AF_INET6)
		own = table_find_link_local(&net->table, g->link);
	else if (net_ip_same_subnet(&f->address.ip, &g->ip, f->address.prefix))
		return &f->address.ip;
	else
		own = table_find_subnet_address(&net->table, g->link, &g->ip);
	return own ? &own->ip : &f->address.ip;
}

static void send_gateway_probe(struct net *net, const struct gateway *g,
			       const struct net_link *link, const struct net_ip *sender)
{
	uint8_t packet[PACKET_ND_SIZE], to[NET_MAC_SIZE];
	size_t size = PACKET_ARP_SIZE;

	if (g->family == AF_INET) {
		packet_build_arp(packet, PACKET_ARP_ANNOUNCE_REQUEST, sender, link->mac);
		packet_set_arp_target(packet, &g->ip);
		memset(to, 0xff, sizeof to);
	} else {
		size = packet_build_solicitation(packet, &g->ip, sender, link->mac);
		packet_solicited_mac(to, &g->ip);
	}
	/* A probe that cannot be sent counts as unanswered, and is repeated. */
	(void)!sock_send(g->family == AF_INET ? &net->arp : &net->nd, g->link, to, packet, size);
}

static void probe_gateway(struct net *net, struct gateway *g, ha_time now)
{
	const struct net_link *link = table_find_link(&net->table, g->link);
	const struct fip *f = find_fip_on_gateway_link(net, g);

	if (!f || !link || !net_link_is_running(link)) {
		/*
		 * Probing resumes when the interface comes back and its addresses are announced
		 * again.
		 */
		stop_probing_gateway(net, g);
		return;
	}
	if (ha_time_since(now, g->looked_up) >= 10 * LOOKUP_US) {
		/* The default route may have been corrected in the meantime. */
		refresh_gateway_address(net, g, f, now);
		if (!g->waiting)
			return;
	}
	g->probe_at = ha_time_add(now, PROBE_US);
	if (!net_has_lease(net))
		return;
	if (g->probes++ == 0)
		g->since = now;
	send_gateway_probe(net, g, link, choose_probe_source(net, g, f));
}

void gateway_send_due_probes(struct net *net, ha_time now)
{
	/*
	 * Do not probe while the socket filters are stale, because they would drop the reply. The
	 * next net_dispatch() updates them.
	 */
	if (net->filters_stale)
		return;
	for (struct gateway *g = net->gateways; g < net->gateways + NET_GATEWAYS_MAX; g++)
		if (g->waiting && ha_time_reached(g->probe_at, now))
			probe_gateway(net, g, now);
}

ha_time gateway_deadline(const struct net *net)
{
	ha_time at = HA_TIME_NEVER;

	/*
	 * Set no deadline while the socket filters need updating, because no probe is sent until
	 * then. The update has its own deadline.
	 */
	if (net->filters_stale)
		return at;
	for (const struct gateway *g = net->gateways; g < net->gateways + NET_GATEWAYS_MAX; g++)
		if (g->waiting)
			at = ha_time_min(at, g->probe_at);
	return at;
}

bool gateway_handle_reply(struct net *net, const struct packet_claim *claim, int link, ha_time now)
{
	for (struct gateway *g = net->gateways; g < net->gateways + NET_GATEWAYS_MAX; g++) {
		if (!g->waiting || g->link != link || claim->probe ||
		    !net_ip_equal(&g->ip, &claim->ip))
			continue;
		stop_probing_gateway(net, g);
		g->has_mac = true;
		memcpy(g->mac, claim->mac, sizeof g->mac);
		if (g->probes <= 1)
			return false;
		g->recovered_us = ha_time_since(now, g->since);
		return true;
	}
	return false;
}

size_t gateway_list_address_tails(const struct net *net, int family, uint32_t ret[NET_GATEWAYS_MAX])
{
	size_t n = 0;

	for (const struct gateway *g = net->gateways; g < net->gateways + NET_GATEWAYS_MAX; g++)
		if (g->waiting && g->family == family)
			ret[n++] = net_ip_last_32_bits(&g->ip);
	return n;
}

const uint8_t *gateway_get_mac(const struct net *net, const struct fip *f)
{
	for (const struct gateway *g = net->gateways; g < net->gateways + NET_GATEWAYS_MAX; g++)
		if (gateway_matches_fip_interface(g, f) && g->has_mac)
			return g->mac;
	return NULL;
}

static void fill_gateway_info(const struct net *net, const struct gateway *g,
			      uint64_t unanswered_us, struct net_gateway *ret)
{
	const struct net_link *link = table_find_link(&net->table, g->link);

	*ret = (struct net_gateway){.unanswered_us = unanswered_us};
	(void)net_ip_format(ret->address, &g->ip);
	(void)snprintf(ret->interface, sizeof ret->interface, "%s", link ? link->name : "?");
}

bool net_find_unresponsive_gateway(const struct net *net, ha_time now, struct net_gateway *ret)
{
	for (const struct gateway *g = net->gateways; g < net->gateways + NET_GATEWAYS_MAX; g++) {
		if (!g->waiting || g->probes <= UNRESPONSIVE_US / PROBE_US)
			continue;
		fill_gateway_info(net, g, ha_time_since(now, g->since), ret);
		return true;
	}
	return false;
}

bool net_pop_recovered_gateway(struct net *net, struct net_gateway *ret)
{
	for (struct gateway *g = net->gateways; g < net->gateways + NET_GATEWAYS_MAX; g++) {
		if (!g->recovered_us)
			continue;
		fill_gateway_info(net, g, g->recovered_us, ret);
		g->recovered_us = 0;
		return true;
	}
	return false;
}
