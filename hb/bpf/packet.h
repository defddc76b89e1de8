/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_BPF_PACKET_H
#define HF_HB_BPF_PACKET_H

/*
 * Locates and describes the network header of a packet. The first VLAN tag is usually in the
 * packet's metadata, which redirection preserves; up to two further tags are skipped here.
 */

#define PACKET_IPV4 0x0800
#define PACKET_ARP  0x0806
#define PACKET_IPV6 0x86dd
#define PACKET_VLAN 0x8100
#define PACKET_QINQ 0x88a8

#define PACKET_ETHERNET_BYTES 14
#define PACKET_TAG_BYTES      4
#define PACKET_IPV4_BYTES     20
#define PACKET_IPV6_BYTES     40
#define PACKET_UDP_BYTES      8
#define PACKET_ARP_BYTES      28
/*
 * The size of a neighbour discovery message from its ICMPv6 type to the end of its target address.
 */
#define PACKET_ND_BYTES 24

#define PACKET_UDP	 17
#define PACKET_ICMPV6	 58
#define PACKET_SOLICIT	 135
#define PACKET_ADVERTISE 136
#define PACKET_FRAGMENT	 0x1fff /* Mask of the fragment offset. */

#define PACKET_INLINE static inline __attribute__((always_inline))
/*
 * Marks a global BPF function. The verifier checks such a function only once; checking it for each
 * call path would take ten times as long. The verifier knows nothing about the callers, so each
 * pointer argument must point to a whole struct and be checked for NULL.
 */
#define PACKET_GLOBAL __attribute__((noinline))

#if __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__
#define PACKET_BE16(x) ((__u16)(x))
#define PACKET_BE32(x) ((__u32)(x))
#define PACKET_BE64(x) ((__u64)(x))
#else
#define PACKET_BE16(x) __builtin_bswap16(x)
#define PACKET_BE32(x) __builtin_bswap32(x)
#define PACKET_BE64(x) __builtin_bswap64(x)
#endif

struct packet_ipv4 {
	__u8 version_words, tos;
	__u16 bytes;
	__u16 id, fragment;
	__u8 ttl, protocol;
	__u16 sum;
	__u32 source, destination;
};

struct packet_ipv6 {
	__u32 version_flow;
	__u16 bytes; /* Length of the payload after this header. */
	__u8 protocol, hop_limit;
	__u32 source[4], destination[4];
};

struct packet_udp {
	__u16 source, destination;
	__u16 bytes, sum;
};

struct packet_nd {
	__u8 type, code;
	__u16 sum;
	__u32 flags;
	__u32 target[4];
};

/*
 * An ARP packet for IPv4 over Ethernet. The addresses are byte arrays because they are not aligned.
 */
struct packet_arp {
	__u16 link_type, protocol;
	__u8 link_bytes, protocol_bytes;
	__u16 operation;
	__u8 sender_mac[6];
	__u8 sender[4];
	__u8 target_mac[6];
	__u8 target[4];
};

PACKET_INLINE int packet_arp_is_for_ipv4(const struct packet_arp *arp)
{
	return arp->protocol == PACKET_BE16(PACKET_IPV4) &&
	       arp->link_bytes == sizeof(arp->sender_mac) &&
	       arp->protocol_bytes == sizeof(arp->sender);
}

/*
 * A packet under inspection. For devices without a link-layer header, `headers` is a zero-padded
 * copy that starts at the network header. If `headers` is NULL, the headers are read from the
 * packet itself.
 */
struct packet {
	struct __sk_buff *skb;
	__u32 network; /* The offset of the network header within the packet. */
	__u16 type;    /* EtherType of the network header, in host byte order. */
	const char *headers;
};

/*
 * Reads skb->data or skb->data_end again on each use. The BPF verifier would not accept a copy of
 * the pointer that the compiler had cached.
 */
#define PACKET_POINTER(x) ((const char *)(long)*(const volatile __typeof__(x) *)&(x))

/*
 * Returns a pointer to `bytes` bytes at `offset` from the start of the packet, or NULL if the
 * packet is too short. The call invalidates earlier pointers into the packet. If a driver has left
 * the bytes in fragments, they are pulled into the linear part of the skb. Pulling is rare, and the
 * IP stack would pull the bytes next anyway. Request only headers, because the payload is usually
 * in fragments.
 */
PACKET_INLINE const char *packet_pull_bytes(struct __sk_buff *skb, __u32 offset, __u32 bytes)
{
	const char *data = PACKET_POINTER(skb->data) + offset;

	if (data + bytes <= PACKET_POINTER(skb->data_end))
		return data;
	if (skb->len < offset + bytes || bpf_skb_pull_data(skb, offset + bytes) < 0)
		return NULL;
	data = PACKET_POINTER(skb->data) + offset;
	return data + bytes <= PACKET_POINTER(skb->data_end) ? data : NULL;
}

/*
 * Returns a pointer to `bytes` bytes at `offset` from the network header, or NULL if the packet is
 * too short. See packet_pull_bytes().
 */
PACKET_INLINE const void *packet_header_at(const struct packet *p, __u32 offset, __u32 bytes)
{
	return p->headers ? p->headers + offset
			  : packet_pull_bytes(p->skb, p->network + offset, bytes);
}

/* Finds the network header after the Ethernet header. Returns 0 if there is none. */
PACKET_INLINE int packet_parse_ethernet(struct __sk_buff *skb, struct packet *ret)
{
	const char *at = packet_pull_bytes(skb, PACKET_ETHERNET_BYTES - 2, 2);
	__u32 network = PACKET_ETHERNET_BYTES;
	__u16 type;

	if (!at)
		return 0;
	type = PACKET_BE16(*(const __u16 *)at);
	for (int i = 0; i < 2 && (type == PACKET_VLAN || type == PACKET_QINQ); i++) {
		at = packet_pull_bytes(skb, network + 2, 2);
		if (!at)
			return 0;
		type = PACKET_BE16(*(const __u16 *)at);
		network += PACKET_TAG_BYTES;
	}
	ret->skb = skb;
	ret->network = network;
	ret->type = type;
	ret->headers = NULL;
	return 1;
}

#endif
