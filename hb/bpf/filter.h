/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_BPF_FILTER_H
#define HF_HB_BPF_FILTER_H

/*
 * The lease filter (docs/design/kernel.md, rules K3, K12 and K17). While this node has no valid
 * lease, the filter drops packets to or from the floating IPs. It also always drops ARP and
 * neighbour discovery packets for a muted address, which is an address that this node must not
 * answer for. A bitmap of address hashes lets nearly all other packets pass after only two loads
 * and a test.
 */

#include "hb/bpf/lease.h"
#include "hb/bpf/packet.h"

struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, 512);
	__type(key, __u8[16]); /* An IPv6 address, or an IPv4 address in the form ::ffff:a.b.c.d. */
	__type(value, __u32);  /* enum kernel_address_rule */
} hf_addresses SEC(".maps");

enum filter_direction {
	FILTER_IN, /* Incoming: checks packets sent to an address, and ARP or ND requests for it. */
	/* Outgoing: checks packets sent from an address, and ARP or ND announcements of it. */
	FILTER_OUT,
};

PACKET_INLINE __u64 filter_now_us(void)
{
	return bpf_ktime_get_boot_ns() / 1000;
}

/*
 * Returns whether packets to or from an address must be dropped, which is the case for a floating
 * IP while this node has no valid lease. `a` to `d` are the four 32-bit words of the address. The
 * function is not inlined, because most packets never reach it.
 */
PACKET_GLOBAL int filter_is_address_blocked(const struct kernel_state *s, __u32 a, __u32 b, __u32 c,
					    __u32 d);
PACKET_GLOBAL int filter_is_address_blocked(const struct kernel_state *s, __u32 a, __u32 b, __u32 c,
					    __u32 d)
{
	__u32 key[4] = {a, b, c, d};
	/* A missing state map counts as having no lease. */
	int valid = s && lease_is_valid_at(s, filter_now_us());
	const __u32 *rule = valid ? NULL : bpf_map_lookup_elem(&hf_addresses, key);

	return rule && *rule == KERNEL_ADDRESS_LEASED;
}

/*
 * Returns whether ARP and neighbour discovery packets for an address must be dropped. They are
 * dropped for a floating IP while there is no valid lease, and always for a muted address. Other
 * packets of a muted address are not filtered, because this node may be routing them (rule K17).
 */
PACKET_GLOBAL int filter_is_arp_nd_blocked(const struct kernel_state *s, __u32 a, __u32 b, __u32 c,
					   __u32 d);
PACKET_GLOBAL int filter_is_arp_nd_blocked(const struct kernel_state *s, __u32 a, __u32 b, __u32 c,
					   __u32 d)
{
	__u32 key[4] = {a, b, c, d}, min_rule = KERNEL_ADDRESS_LEASED;
	const __u32 *rule;

	if (s && lease_is_valid_at(s, filter_now_us())) {
		if (!(LEASE_READ(s->features) & KERNEL_FEATURE_MUTED))
			return 0;
		min_rule = KERNEL_ADDRESS_MUTED;
	}
	rule = bpf_map_lookup_elem(&hf_addresses, key);
	return rule && *rule >= min_rule;
}

PACKET_INLINE int filter_may_match_address(const struct kernel_state *s, __u32 tail)
{
	__u32 class = kernel_hint_class(tail);

	return LEASE_READ(s->hint[class / 64 % KERNEL_HINT_WORDS]) >> class % 64 & 1;
}

PACKET_INLINE int filter_blocks_v4_address(const struct kernel_state *s, __u32 address)
{
	return filter_may_match_address(s, address) &&
	       filter_is_address_blocked(s, 0, 0, PACKET_BE32(0xffff), address);
}

PACKET_INLINE int filter_blocks_v6_address(const struct kernel_state *s, const __u32 address[4])
{
	__u32 a = address[0], b = address[1], c = address[2], d = address[3];

	return filter_may_match_address(s, d) && filter_is_address_blocked(s, a, b, c, d);
}

PACKET_INLINE int filter_blocks_arp_for(const struct kernel_state *s, __u32 address)
{
	return filter_may_match_address(s, address) &&
	       filter_is_arp_nd_blocked(s, 0, 0, PACKET_BE32(0xffff), address);
}

PACKET_INLINE int filter_blocks_nd_for(const struct kernel_state *s, const __u32 address[4])
{
	__u32 a = address[0], b = address[1], c = address[2], d = address[3];

	return filter_may_match_address(s, d) && filter_is_arp_nd_blocked(s, a, b, c, d);
}

PACKET_INLINE int filter_drops_ipv4(const struct kernel_state *s, enum filter_direction direction,
				    const struct packet *p)
{
	const struct packet_ipv4 *ip = packet_header_at(p, 0, PACKET_IPV4_BYTES);

	return ip &&
	       filter_blocks_v4_address(s, direction == FILTER_IN ? ip->destination : ip->source);
}

PACKET_INLINE int filter_drops_ipv6(const struct kernel_state *s, enum filter_direction direction,
				    const struct packet *p)
{
	const struct packet_ipv6 *ip = packet_header_at(p, 0, PACKET_IPV6_BYTES);
	const struct packet_nd *nd;
	__u8 protocol;

	if (!ip)
		return 0;
	protocol = ip->protocol;
	if (filter_blocks_v6_address(s, direction == FILTER_IN ? ip->destination : ip->source))
		return 1;
	if (protocol != PACKET_ICMPV6)
		return 0;
	nd = packet_header_at(p, PACKET_IPV6_BYTES, PACKET_ND_BYTES);
	return nd && nd->type == (direction == FILTER_IN ? PACKET_SOLICIT : PACKET_ADVERTISE) &&
	       filter_blocks_nd_for(s, nd->target);
}

PACKET_INLINE int filter_drops_arp(const struct kernel_state *s, enum filter_direction direction,
				   const struct packet *p)
{
	const struct packet_arp *arp = packet_header_at(p, 0, PACKET_ARP_BYTES);
	__u32 address, sender;

	if (!arp || !packet_arp_is_for_ipv4(arp))
		return 0;
	__builtin_memcpy(&sender, arp->sender, sizeof(sender));
	__builtin_memcpy(&address, direction == FILTER_IN ? arp->target : arp->sender,
			 sizeof(address));
	/*
	 * Let an incoming gratuitous ARP (sender equals target) pass. It is another node's
	 * announcement rather than a request, and must reach any hosts that are bridged through
	 * this node.
	 */
	return (direction == FILTER_OUT || address != sender) && filter_blocks_arp_for(s, address);
}

PACKET_INLINE int filter_drops_packet(const struct kernel_state *s, enum filter_direction direction,
				      const struct packet *p)
{
	if (p->type == PACKET_IPV4)
		return filter_drops_ipv4(s, direction, p);
	if (p->type == PACKET_IPV6)
		return filter_drops_ipv6(s, direction, p);
	return p->type == PACKET_ARP && filter_drops_arp(s, direction, p);
}

#endif
