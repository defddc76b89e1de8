/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Finds out whether another machine answers for an address. These calls block. */
#include "include/net.h"

#include "lib/net/sock.h"
#include "lib/util/clock.h"
#include "lib/util/mac.h"

#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netpacket/packet.h>
#include <poll.h>
#include <string.h>

#define QUERIES	      5
#define QUERY_WAIT_US (60 * USEC_PER_MSEC)

static const struct sockaddr_ll *get_ethernet_link(const struct ifaddrs *a)
{
	const struct sockaddr_ll *link = (const void *)a->ifa_addr;

	return link && link->sll_family == AF_PACKET && link->sll_halen == NET_MAC_SIZE ? link
											: NULL;
}

static const char *find_interface_name(const struct ifaddrs *all, struct in_addr address)
{
	for (const struct ifaddrs *a = all; a; a = a->ifa_next) {
		const struct sockaddr_in *in = (const void *)a->ifa_addr;

		if (in && in->sin_family == AF_INET && in->sin_addr.s_addr == address.s_addr)
			return a->ifa_name;
	}
	return NULL;
}

static bool has_mac(const uint8_t mac[NET_MAC_SIZE], const char *text)
{
	char buf[MAC_TEXT_SIZE];

	return strcmp(mac_format(buf, mac), text) == 0;
}

static bool wait_for_reply(struct sock *s, const struct net_ip *ip, const char *mac)
{
	ha_time until = ha_time_add(clock_boottime(), QUERY_WAIT_US);
	struct pollfd readable = {.fd = s->fd, .events = POLLIN};
	struct packet_claim claim;
	int link;

	while (!ha_time_reached(until, clock_boottime())) {
		(void)poll(&readable, 1, ha_time_poll_timeout_ms(until, clock_boottime()));
		if (sock_receive_claim(s, &claim, &link) > 0 && link && !claim.probe &&
		    net_ip_equal(&claim.ip, ip) && (!mac || has_mac(claim.mac, mac)))
			return true;
	}
	return false;
}

/* `source` is used only for IPv6. If `mac` is not NULL, only replies from that address count. */
static int query_address(const struct sockaddr_ll *link, const struct net_ip *ip,
			 const struct net_ip *source, const char *mac)
{
	uint8_t packet[PACKET_ND_SIZE], to[NET_MAC_SIZE] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff};
	uint32_t tail = net_ip_last_32_bits(ip);
	size_t size = PACKET_ARP_SIZE;
	struct sock s;
	int r = sock_open(&s, ip->family);

	if (r < 0)
		return r;
	r = sock_listen_for_addresses(&s, &tail, 1);
	if (ip->family == AF_INET) {
		packet_build_arp(packet, PACKET_ARP_QUERY, ip, link->sll_addr);
	} else {
		size = packet_build_solicitation(packet, ip, source, link->sll_addr);
		packet_solicited_mac(to, ip);
	}
	for (int i = 0; r == 0 && i < QUERIES; i++) {
		r = sock_send(&s, link->sll_ifindex, to, packet, size);
		if (r >= 0)
			r = wait_for_reply(&s, ip, mac);
	}
	sock_close(&s);
	return r;
}

int net_query_neighbour(const char *interface, int family, const void *address)
{
	const struct net_ip ip = net_ip_from(family, address);
	struct net_ip source = {.family = AF_UNSPEC};
	const struct sockaddr_ll *link = NULL;
	struct ifaddrs *all;
	int r = -ENODEV;

	if (getifaddrs(&all) < 0)
		return -errno;
	for (const struct ifaddrs *a = all; a; a = a->ifa_next) {
		const struct sockaddr_in6 *in6 = (const void *)a->ifa_addr;

		if (!in6 || strcmp(a->ifa_name, interface) != 0)
			continue;
		if (!link && !(a->ifa_flags & IFF_NOARP))
			link = get_ethernet_link(a);
		if (in6->sin6_family == AF_INET6 && IN6_IS_ADDR_LINKLOCAL(&in6->sin6_addr))
			source = net_ip_from(AF_INET6, &in6->sin6_addr);
	}
	/* A solicitation without a source address would be taken for a claim of the address. */
	if (link && (family == AF_INET || source.family == AF_INET6))
		r = query_address(link, &ip, &source, NULL);
	freeifaddrs(all);
	return r;
}

int net_find_twin(struct in_addr address, const char *previous_mac,
		  char ret_mac[static MAC_TEXT_SIZE])
{
	const struct net_ip ip = net_ip_from(AF_INET, &address);
	const struct sockaddr_ll *own = NULL;
	bool is_local = !*previous_mac;
	struct ifaddrs *all;
	const char *name;
	int r;

	if (getifaddrs(&all) < 0)
		return -errno;
	name = find_interface_name(all, address);
	for (const struct ifaddrs *a = all; name && a; a = a->ifa_next) {
		const struct sockaddr_ll *link = get_ethernet_link(a);
		size_t n = strcspn(name, ":"); /* An address label is "INTERFACE:LABEL". */

		if (!link)
			continue;
		if (strlen(a->ifa_name) == n && strncmp(a->ifa_name, name, n) == 0)
			own = link;
		is_local |= has_mac(link->sll_addr, previous_mac);
	}
	r = !own ? -ENODEV : is_local ? 0 : query_address(own, &ip, NULL, previous_mac);
	if (own)
		(void)mac_format(ret_mac, own->sll_addr);
	freeifaddrs(all);
	return r;
}
