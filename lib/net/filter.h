/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_NET_FILTER_H
#define HF_LIB_NET_FILTER_H

/*
 * Builds classic BPF socket filters that accept only ARP and neighbour discovery messages that
 * claim or probe one of this node's floating IPs. Ordinary traffic, such as clients resolving these
 * addresses, then does not wake the daemon. A filter compares only the last 32 bits of an address,
 * so the receiver must compare the whole address. These functions perform no I/O.
 */

#include "include/net.h"

#include <linux/filter.h>
#include <stddef.h>

#define FILTER_ADDRESSES_MAX (NET_FIPS_MAX + NET_GATEWAYS_MAX)
/*
 * The maximum number of instructions in a filter: one for each address, two for each block of 200
 * addresses, and a fixed overhead.
 */
#define FILTER_SIZE (FILTER_ADDRESSES_MAX + 2 * (FILTER_ADDRESSES_MAX / 200 + 1) + 32)

struct filter {
	struct sock_filter code[FILTER_SIZE];
	unsigned short n;
};

/*
 * Builds a filter for ARP (AF_INET) or for neighbour solicitations and advertisements (AF_INET6).
 * `tails` are the last 32 bits (net_ip_last_32_bits()) of at most FILTER_ADDRESSES_MAX addresses.
 * With no address, the filter rejects everything.
 */
void filter_build_arp_nd(struct filter *ret, int family, const uint32_t *tails, size_t n);

/*
 * Builds a filter for untagged broadcast and multicast frames of any protocol. `tails` are the last
 * 32 bits of at most FILTER_ADDRESSES_MAX source MAC addresses.
 */
void filter_build_source_mac(struct filter *ret, const uint32_t *tails, size_t n);

#endif
