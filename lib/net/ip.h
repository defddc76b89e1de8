/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_NET_IP_H
#define HF_LIB_NET_IP_H

/*
 * A type for an IPv4 or IPv6 address in network byte order, with helper functions that perform no
 * I/O.
 */

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

/*
 * The buffer size for an address in text form: at most eight groups of four digits.
 * INET6_ADDRSTRLEN is larger because it allows for six full groups followed by a dotted IPv4
 * address, which inet_ntop() never produces.
 */
#define NET_IP_STRLEN  40
#define NET_MAC_SIZE   6
#define NET_MAC_STRLEN 18

struct net_ip {
	uint8_t family; /* AF_INET uses the first 4 bytes, AF_INET6 all 16; 0 means no address. */
	uint8_t bytes[16];
};

static inline size_t net_ip_size(int family)
{
	return family == AF_INET ? 4 : 16;
}

static inline uint8_t net_ip_bits(int family)
{
	return family == AF_INET ? 32 : 128;
}

static inline struct net_ip net_ip_from(int family, const void *bytes)
{
	struct net_ip ip = {.family = (uint8_t)family};

	memcpy(ip.bytes, bytes, net_ip_size(family));
	return ip;
}

static inline bool net_ip_equal(const struct net_ip *a, const struct net_ip *b)
{
	/*
	 * Constant sizes let the compiler inline memcmp(), which matters with hundreds of
	 * addresses.
	 */
	return a->family == b->family && (a->family == AF_INET ? !memcmp(a->bytes, b->bytes, 4)
							       : !memcmp(a->bytes, b->bytes, 16));
}

/* Returns the last 32 bits, which the socket filters use to match addresses. */
uint32_t net_ip_last_32_bits(const struct net_ip *ip);
/* Returns true if the first `prefix` bits of both addresses are equal. */
bool net_ip_same_subnet(const struct net_ip *a, const struct net_ip *b, uint8_t prefix);
bool net_ip_is_link_local(const struct net_ip *ip);
/*
 * Returns whether the address can belong to a host and thus be a floating IP. Loopback, multicast,
 * broadcast and unspecified addresses cannot.
 */
bool net_ip_is_host(const struct net_ip *ip);
/* These two functions write an IP address or a MAC address to `buf` as text, and return `buf`. */
char *net_ip_format(char buf[NET_IP_STRLEN], const struct net_ip *ip);
char *net_mac_format(char buf[NET_MAC_STRLEN], const uint8_t mac[NET_MAC_SIZE]);

#endif
