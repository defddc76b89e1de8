/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Refreshes the kernel's neighbour entry for a next hop (rule A21).
 *
 * Holdfast broadcasts the ARP request or neighbour solicitation itself, and the kernel updates its
 * entry from the reply. Deleting the entry would also cause a refresh, but has three drawbacks. It
 * would interrupt client traffic through a router that still forwards but is too busy to answer
 * ARP. Deletion would also have to wait for the kernel's RTNL lock, and would remove a static
 * entry.
 */
#include "lib/net/internal.h"

#include <errno.h>

static int send_next_hop_arp(struct net *net, const struct net_link *link,
			     const struct net_next_hop *hop)
{
	static const uint8_t broadcast[NET_MAC_SIZE] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff};
	uint8_t packet[PACKET_ARP_SIZE];

	packet_build_arp_request(packet, &hop->address, &hop->source, link->mac);
	return sock_send(&net->arp, link->index, broadcast, packet, sizeof packet);
}

static int send_next_hop_solicitation(struct net *net, const struct net_link *link,
				      const struct net_next_hop *hop)
{
	const struct net_address *local = table_find_link_local(&net->table, link->index);
	const struct net_ip *source = &hop->source;
	uint8_t packet[PACKET_ND_SIZE], group[NET_MAC_SIZE];
	size_t size;

	/* The source must belong to the sending interface (RFC 4861, section 7.2.2). */
	if (local && !table_find_address(&net->table, link->index, source))
		source = &local->ip;
	size = packet_build_solicitation(packet, &hop->address, source, link->mac);
	packet_solicited_mac(group, &hop->address);
	return sock_send(&net->nd, link->index, group, packet, size);
}

int net_resolve_next_hop(struct net *net, const struct net_fip_config *destination)
{
	struct net_ip ip = net_ip_from(destination->family, &destination->address);
	const struct net_link *link;
	struct net_next_hop hop;
	int r = netlink_next_hop_get(&net->netlink, &ip, NULL, &hop);

	if (r < 0)
		return r;
	if (hop.source.family == AF_UNSPEC)
		return -EADDRNOTAVAIL;
	link = table_find_link(&net->table, hop.link);
	if (!link || !net_link_is_running(link))
		return -ENETDOWN;
	if (!net_link_uses_arp(link))
		return -EOPNOTSUPP;
	return ip.family == AF_INET ? send_next_hop_arp(net, link, &hop)
				    : send_next_hop_solicitation(net, link, &hop);
}
