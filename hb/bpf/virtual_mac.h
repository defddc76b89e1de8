/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_BPF_VIRTUAL_MAC_H
#define HF_HB_BPF_VIRTUAL_MAC_H

/*
 * Virtual MAC addresses of floating IPs (docs/design/virtual-mac.md). No interface has such an
 * address. It exists on the network only through these functions, and only while the lease is
 * valid.
 */

#include "hb/bpf/filter.h"

#define VIRTUAL_MAC_BYTES      6
#define VIRTUAL_MAC_VLAN_ID    0xfff
#define VIRTUAL_MAC_ND_OPTION  (PACKET_IPV6_BYTES + PACKET_ND_BYTES)
#define VIRTUAL_MAC_ND_SUM     (PACKET_IPV6_BYTES + offsetof(struct packet_nd, sum))
#define VIRTUAL_MAC_SOURCE_LLA 1 /* the option "source link-layer address" of RFC 4861 */
#define VIRTUAL_MAC_TARGET_LLA 2

struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, 1024);
	__type(key, __u8[16]); /* a key of hf_addresses, or from kernel_virtual_mac_key() */
	__type(value, struct kernel_virtual_mac);
} hf_virtual_macs SEC(".maps");

/* Passes a frame for one of this interface's virtual MAC addresses to the IP stack. */
PACKET_GLOBAL int virtual_mac_receive(const struct kernel_state *s, struct __sk_buff *skb,
				      __u32 network);
PACKET_GLOBAL int virtual_mac_receive(const struct kernel_state *s, struct __sk_buff *skb,
				      __u32 network)
{
	struct kernel_virtual_mac wanted = {.link = skb->ifindex};
	__u8 key[16] __attribute__((aligned(4)));

	/* A tagged frame belongs to another network, where another node may have the same MAC. */
	if (!s || network != PACKET_ETHERNET_BYTES ||
	    (skb->vlan_present && skb->vlan_tci & VIRTUAL_MAC_VLAN_ID) ||
	    bpf_skb_load_bytes(skb, 0, wanted.mac, VIRTUAL_MAC_BYTES) < 0)
		return 0;
	kernel_virtual_mac_key(&wanted, key);
	if (bpf_map_lookup_elem(&hf_virtual_macs, key) && lease_is_valid_at(s, filter_now_us()))
		(void)bpf_skb_change_type(skb, PACKET_HOST);
	return 0;
}

/* Returns the virtual MAC address of an IP address on the packet's interface, or NULL. */
PACKET_INLINE const __u16 *virtual_mac_find(struct __sk_buff *skb, const __u32 address[4])
{
	const struct kernel_virtual_mac *entry = bpf_map_lookup_elem(&hf_virtual_macs, address);

	return entry && entry->link == skb->ifindex ? (const __u16 *)(const void *)entry->mac
						    : NULL;
}

PACKET_INLINE void virtual_mac_set_source(struct __sk_buff *skb, const __u16 *mac)
{
	(void)bpf_skb_store_bytes(skb, VIRTUAL_MAC_BYTES, mac, VIRTUAL_MAC_BYTES, 0);
}

/*
 * Puts the virtual MAC address into the ARP or ND field at offset `at`, and corrects the checksum
 * at `sum_at` unless that is 0. The frame keeps the interface's own source address, which tells the
 * other nodes who has replied (A8). Only an announcement of the daemon already has the virtual
 * address in that field, and it is sent from that address for the switches to learn.
 */
PACKET_INLINE void virtual_mac_advertise(struct __sk_buff *skb, const __u16 *mac, __u32 at,
					 __u32 sum_at)
{
	__u16 old[3], sum = 0;
	__u32 total;

	if (bpf_skb_load_bytes(skb, at, old, sizeof old) < 0 ||
	    (sum_at && bpf_skb_load_bytes(skb, sum_at, &sum, sizeof sum) < 0))
		return;
	if (old[0] == mac[0] && old[1] == mac[1] && old[2] == mac[2]) {
		virtual_mac_set_source(skb, mac);
		return;
	}
	if (bpf_skb_store_bytes(skb, at, mac, VIRTUAL_MAC_BYTES, 0) < 0 || !sum_at)
		return;
	/* RFC 1624. The kernel never offloads the checksum of an ND message. */
	total = (__u16)~sum;
	for (int i = 0; i < 3; i++)
		total += (__u32)(__u16)~old[i] + mac[i];
	total = (total & 0xffff) + (total >> 16);
	sum = (__u16) ~(total + (total >> 16));
	(void)bpf_skb_store_bytes(skb, sum_at, &sum, sizeof sum, 0);
}

PACKET_INLINE void virtual_mac_send_ipv6(struct __sk_buff *skb)
{
	const __u32 at = PACKET_ETHERNET_BYTES;
	struct packet_nd nd = {};
	struct packet_ipv6 ip;
	const __u16 *mac;
	__u8 option[2];

	if (bpf_skb_load_bytes(skb, at, &ip, sizeof ip) < 0)
		return;
	if (ip.protocol == PACKET_ICMPV6)
		(void)bpf_skb_load_bytes(skb, at + PACKET_IPV6_BYTES, &nd, sizeof nd);
	if (nd.type == PACKET_ADVERTISE)
		__builtin_memcpy(ip.source, nd.target, sizeof ip.source);
	/* A multicast address is no floating IP, but could equal a key of a MAC address. */
	mac = *(const __u8 *)ip.source == 0xff ? NULL : virtual_mac_find(skb, ip.source);
	if (!mac)
		return;
	if (nd.type != PACKET_SOLICIT && nd.type != PACKET_ADVERTISE)
		virtual_mac_set_source(skb, mac);
	/* Linux and the daemon put the link-layer address option first. */
	else if (bpf_skb_load_bytes(skb, at + VIRTUAL_MAC_ND_OPTION, option, sizeof option) == 0 &&
		 (option[0] == VIRTUAL_MAC_SOURCE_LLA || option[0] == VIRTUAL_MAC_TARGET_LLA))
		virtual_mac_advertise(skb, mac, at + VIRTUAL_MAC_ND_OPTION + sizeof option,
				      at + VIRTUAL_MAC_ND_SUM);
}

/* The lease filter passes a malformed packet without checking the lease. */
PACKET_INLINE int virtual_mac_is_valid_ipv4_or_arp(struct __sk_buff *skb, __u32 type)
{
	struct packet_arp arp;

	if (type == PACKET_IPV4)
		return skb->len >= PACKET_ETHERNET_BYTES + PACKET_IPV4_BYTES;
	return type == PACKET_ARP &&
	       bpf_skb_load_bytes(skb, PACKET_ETHERNET_BYTES, &arp, sizeof arp) == 0 &&
	       packet_arp_is_for_ipv4(&arp);
}

/*
 * Rewrites an outgoing frame of a floating IP. The frame must have passed the lease filter, and its
 * EtherType `type` must follow the addresses directly.
 */
PACKET_GLOBAL int virtual_mac_send(struct __sk_buff *skb, __u32 type);
PACKET_GLOBAL int virtual_mac_send(struct __sk_buff *skb, __u32 type)
{
	const __u32 at = PACKET_ETHERNET_BYTES;
	const __u32 source = type == PACKET_ARP ? offsetof(struct packet_arp, sender)
						: offsetof(struct packet_ipv4, source);
	__u32 address[4] = {0, 0, PACKET_BE32(0xffff), 0};
	const __u16 *mac;

	if (type == PACKET_IPV6)
		virtual_mac_send_ipv6(skb);
	if (!virtual_mac_is_valid_ipv4_or_arp(skb, type) ||
	    bpf_skb_load_bytes(skb, at + source, &address[3], sizeof address[3]) < 0)
		return 0;
	mac = virtual_mac_find(skb, address);
	if (mac && type == PACKET_ARP)
		virtual_mac_advertise(skb, mac, at + offsetof(struct packet_arp, sender_mac), 0);
	else if (mac)
		virtual_mac_set_source(skb, mac);
	return 0;
}

#endif
