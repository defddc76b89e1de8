/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Builds and parses the ARP (RFC 826, RFC 5227) and neighbour discovery (RFC 4861) messages that
 * floating IPs need.
 */
#include "lib/net/packet.h"
#include "lib/util/codec.h"

#include <errno.h>
#include <linux/if_ether.h>

#define ARP_HARDWARE_ETHERNET 1
#define ARP_PROTOCOL_IPV4     0x0800
#define ARP_REQUEST	      1
#define ARP_REPLY	      2
#define ARP_SENDER_IP_AT      14

#define IPV4_SOURCE_AT	 12
#define IPV6_SOURCE_AT	 8
#define IPV6_HEADER_SIZE 40
#define IPV6_NEXT_ICMP	 58
/*
 * The required hop limit, which proves that no router has forwarded the packet (RFC 4861 section
 * 7.1).
 */
#define ND_HOP_LIMIT	 255
#define ND_SOLICITATION	 135
#define ND_ADVERTISEMENT 136
#define ND_BODY_SIZE	 24 /* The size of the ICMPv6 header, the flags and the target address. */
#define ND_OPTION_UNIT	 8
#define ND_OPTION_SOURCE 1
#define ND_OPTION_TARGET 2
#define ND_FLAG_ROUTER	 0x80000000U
#define ND_FLAG_SOLICIT	 0x40000000U
#define ND_FLAG_OVERRIDE 0x20000000U
#define ND_CHECKSUM_AT	 (IPV6_HEADER_SIZE + 2)

static const uint8_t mac_zero[NET_MAC_SIZE];
static const uint8_t mac_broadcast[NET_MAC_SIZE] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff};
static const uint8_t ip6_any[16];
static const uint8_t ip6_all_nodes[16] = {0xff, 0x02, [15] = 1};
static const uint8_t ip6_solicited[13] = {0xff, 0x02, [11] = 1, 0xff};

/*
 * Builds an ARP packet. PACKET_ARP_QUERY is an ARP probe with the sender's MAC address in the
 * target hardware address field. This marker tells other Holdfast nodes that the sender does not
 * intend to take the IP address. Ordinary hosts ignore the field and reply as usual.
 */
void packet_build_arp(uint8_t ret[PACKET_ARP_SIZE], enum packet_arp_form form,
		      const struct net_ip *ip, const uint8_t mac[NET_MAC_SIZE])
{
	struct codec w = codec_writer(ret, PACKET_ARP_SIZE);
	bool reply = form == PACKET_ARP_ANNOUNCE_REPLY;
	const uint8_t *target = form == PACKET_ARP_QUERY ? mac : reply ? mac_broadcast : mac_zero;

	codec_put_u16(&w, ARP_HARDWARE_ETHERNET);
	codec_put_u16(&w, ARP_PROTOCOL_IPV4);
	codec_put_u8(&w, NET_MAC_SIZE);
	codec_put_u8(&w, 4);
	codec_put_u16(&w, reply ? ARP_REPLY : ARP_REQUEST);
	codec_put_bytes(&w, mac, NET_MAC_SIZE);
	codec_put_bytes(&w, form <= PACKET_ARP_QUERY ? ip6_any : ip->bytes, 4);
	codec_put_bytes(&w, target, NET_MAC_SIZE);
	codec_put_bytes(&w, ip->bytes, 4);
}

void packet_set_arp_target(uint8_t packet[PACKET_ARP_SIZE], const struct net_ip *target)
{
	memcpy(packet + PACKET_ARP_SIZE - 4, target->bytes, 4);
}

void packet_build_arp_request(uint8_t ret[PACKET_ARP_SIZE], const struct net_ip *target,
			      const struct net_ip *source, const uint8_t mac[NET_MAC_SIZE])
{
	packet_build_arp(ret, PACKET_ARP_PROBE, target, mac);
	memcpy(ret + ARP_SENDER_IP_AT, source->bytes, 4);
}

/*
 * Computes the ICMPv6 checksum over the message and its pseudo header. If the packet's checksum
 * field is zero, the result is the value to store there. For a received packet with a correct
 * checksum, the result is 0.
 */
static uint16_t nd_checksum(const uint8_t *packet, size_t size)
{
	uint32_t sum = (uint32_t)(size - IPV6_HEADER_SIZE) + IPV6_NEXT_ICMP;

	/*
	 * Sum the source and destination addresses, which start at offset 8, and then the message.
	 */
	for (size_t i = 8; i < size; i++)
		sum += i & 1 ? packet[i] : (uint32_t)packet[i] << 8;
	while (sum >> 16)
		sum = (sum & 0xffff) + (sum >> 16);
	return (uint16_t)~sum;
}

static void put_ipv6_header(struct codec *w, const uint8_t source[16], const uint8_t dest[16])
{
	size_t payload = codec_bytes_left(w) - IPV6_HEADER_SIZE;

	codec_put_u32(w, 6U << 28);
	codec_put_u16(w, (uint16_t)payload);
	codec_put_u8(w, IPV6_NEXT_ICMP);
	codec_put_u8(w, ND_HOP_LIMIT);
	codec_put_bytes(w, source, 16);
	codec_put_bytes(w, dest, 16);
}

static void put_nd_checksum(uint8_t *packet, size_t size)
{
	uint16_t sum = nd_checksum(packet, size);

	packet[ND_CHECKSUM_AT] = (uint8_t)(sum >> 8);
	packet[ND_CHECKSUM_AT + 1] = (uint8_t)sum;
}

static void put_nd_body(struct codec *w, uint8_t type, uint32_t flags, const struct net_ip *target)
{
	codec_put_u8(w, type);
	codec_put_u8(w, 0);
	codec_put_u16(w, 0); /* checksum, filled in last */
	codec_put_u32(w, flags);
	codec_put_bytes(w, target->bytes, 16);
}

static void put_link_address_option(struct codec *w, uint8_t type, const uint8_t mac[NET_MAC_SIZE])
{
	codec_put_u8(w, type);
	codec_put_u8(w, 1);
	codec_put_bytes(w, mac, NET_MAC_SIZE);
}

size_t packet_build_solicitation(uint8_t ret[PACKET_ND_SIZE], const struct net_ip *target,
				 const struct net_ip *source, const uint8_t mac[NET_MAC_SIZE])
{
	size_t size = source ? PACKET_ND_SIZE : IPV6_HEADER_SIZE + ND_BODY_SIZE;
	struct codec w = codec_writer(ret, size);
	uint8_t group[16];

	memcpy(group, ip6_solicited, sizeof(ip6_solicited));
	memcpy(group + 13, target->bytes + 13, 3);
	put_ipv6_header(&w, source ? source->bytes : ip6_any, group);
	put_nd_body(&w, ND_SOLICITATION, 0, target);
	/* The option must be omitted if the source address is :: (RFC 4861 section 4.3). */
	if (source)
		put_link_address_option(&w, ND_OPTION_SOURCE, mac);
	put_nd_checksum(ret, size);
	return size;
}

void packet_build_advertisement(uint8_t ret[PACKET_ND_SIZE], const struct net_ip *target,
				const uint8_t mac[NET_MAC_SIZE], bool router)
{
	struct codec w = codec_writer(ret, PACKET_ND_SIZE);

	put_ipv6_header(&w, target->bytes, ip6_all_nodes);
	put_nd_body(&w, ND_ADVERTISEMENT, ND_FLAG_OVERRIDE | (router ? ND_FLAG_ROUTER : 0), target);
	put_link_address_option(&w, ND_OPTION_TARGET, mac);
	put_nd_checksum(ret, PACKET_ND_SIZE);
}

void packet_solicited_mac(uint8_t ret[NET_MAC_SIZE], const struct net_ip *target)
{
	static const uint8_t prefix[3] = {0x33, 0x33, 0xff};

	memcpy(ret, prefix, sizeof(prefix));
	memcpy(ret + sizeof(prefix), target->bytes + 13, 3);
}

static bool is_unicast_mac(const uint8_t mac[NET_MAC_SIZE])
{
	return !(mac[0] & 1) && memcmp(mac, mac_zero, NET_MAC_SIZE) != 0;
}

int packet_parse_arp(const uint8_t *data, size_t size, struct packet_claim *ret)
{
	struct codec r = codec_reader(data, size);
	struct packet_claim claim = {.has_mac = true};
	uint8_t sender[4], target[4], target_mac[NET_MAC_SIZE];
	uint16_t op;

	if (codec_get_u16(&r) != ARP_HARDWARE_ETHERNET || codec_get_u16(&r) != ARP_PROTOCOL_IPV4 ||
	    codec_get_u8(&r) != NET_MAC_SIZE || codec_get_u8(&r) != 4)
		return -EBADMSG;
	op = codec_get_u16(&r);
	codec_bytes(&r, claim.mac, NET_MAC_SIZE);
	codec_bytes(&r, sender, 4);
	codec_bytes(&r, target_mac, NET_MAC_SIZE);
	codec_bytes(&r, target, 4);
	if (r.failed || (op != ARP_REQUEST && op != ARP_REPLY) || !is_unicast_mac(claim.mac))
		return -EBADMSG;

	claim.probe = !memcmp(sender, ip6_any, 4);
	if (claim.probe && (op != ARP_REQUEST || !memcmp(target, ip6_any, 4) ||
			    !memcmp(target_mac, claim.mac, NET_MAC_SIZE)))
		return -ENOMSG;
	claim.ip = net_ip_from(AF_INET, claim.probe ? target : sender);
	*ret = claim;
	return 0;
}

/*
 * Looks for a link address option of `type`. Returns -EBADMSG if the option lengths are
 * inconsistent.
 */
static int parse_nd_options(struct codec *r, uint8_t type, struct packet_claim *claim)
{
	while (codec_bytes_left(r) > 0) {
		uint8_t option = codec_get_u8(r);
		size_t length = (size_t)codec_get_u8(r) * ND_OPTION_UNIT;
		struct codec body;

		if (length == 0)
			return -EBADMSG;
		body = codec_slice(r, length - 2);
		if (r->failed)
			return -EBADMSG;
		if (option != type || claim->has_mac || length != ND_OPTION_UNIT)
			continue;
		codec_bytes(&body, claim->mac, NET_MAC_SIZE);
		claim->has_mac = is_unicast_mac(claim->mac);
	}
	return r->failed ? -EBADMSG : 0;
}

static int parse_nd_body(struct codec *r, const uint8_t source[16], const uint8_t dest[16],
			 struct packet_claim *claim)
{
	uint8_t type = codec_get_u8(r), code = codec_get_u8(r), target[16];
	uint32_t flags;
	int result;

	(void)codec_get_u16(r); /* The checksum, which the caller has verified. */
	flags = codec_get_u32(r);
	codec_bytes(r, target, 16);
	if (r->failed || code != 0 || target[0] == 0xff)
		return -EBADMSG;
	claim->ip = net_ip_from(AF_INET6, target);

	if (type == ND_ADVERTISEMENT) {
		if (dest[0] == 0xff && flags & ND_FLAG_SOLICIT)
			return -EBADMSG;
		return parse_nd_options(r, ND_OPTION_TARGET, claim);
	}
	if (type != ND_SOLICITATION)
		return -ENOMSG;
	result = parse_nd_options(r, ND_OPTION_SOURCE, claim);
	if (result < 0)
		return result;
	if (memcmp(source, ip6_any, 16) != 0)
		return -ENOMSG; /* Ordinary address resolution, not a probe. */
	if (claim->has_mac || memcmp(dest, ip6_solicited, sizeof(ip6_solicited)) != 0)
		return -EBADMSG;
	claim->probe = true;
	return 0;
}

int packet_parse_nd(const uint8_t *data, size_t size, struct packet_claim *ret)
{
	struct codec r = codec_reader(data, size), body;
	struct packet_claim claim = {.has_mac = false};
	uint8_t source[16], dest[16], next, hops;
	uint32_t version = codec_get_u32(&r) >> 28;
	size_t length = codec_get_u16(&r);
	int result;

	next = codec_get_u8(&r);
	hops = codec_get_u8(&r);
	codec_bytes(&r, source, 16);
	codec_bytes(&r, dest, 16);
	body = codec_slice(&r, length); /* Any remaining bytes are link-layer padding. */
	if (r.failed || version != 6)
		return -EBADMSG;
	/*
	 * Neighbour discovery messages are expected directly after the IPv6 header, without
	 * extension headers.
	 */
	if (next != IPV6_NEXT_ICMP)
		return -ENOMSG;
	if (hops != ND_HOP_LIMIT || nd_checksum(data, IPV6_HEADER_SIZE + length) != 0)
		return -EBADMSG;

	result = parse_nd_body(&body, source, dest, &claim);
	if (result < 0)
		return result;
	*ret = claim;
	return 0;
}

int packet_parse_source(uint16_t ethertype, const uint8_t *data, size_t size, struct net_ip *ret)
{
	int family = ethertype == ETH_P_IPV6 ? AF_INET6 : AF_INET;
	size_t at = ethertype == ETH_P_IPV6 ? IPV6_SOURCE_AT
		    : ethertype == ETH_P_IP ? IPV4_SOURCE_AT
					    : ARP_SENDER_IP_AT;

	if (ethertype != ETH_P_IPV6 && ethertype != ETH_P_IP && ethertype != ETH_P_ARP)
		return -ENOMSG;
	if (size < at + net_ip_size(family))
		return -EBADMSG;
	if (!memcmp(data + at, ip6_any, net_ip_size(family)))
		return -ENOMSG;
	*ret = net_ip_from(family, data + at);
	return 0;
}
