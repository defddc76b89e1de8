/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_NET_PACKET_H
#define HF_LIB_NET_PACKET_H

/*
 * Builds and parses the ARP (RFC 826, RFC 5227) and neighbour discovery (RFC 4861) messages that
 * floating IPs need. The kernel adds and strips the link-layer header. These functions perform no
 * I/O.
 */

#include "lib/net/ip.h"
#include "lib/util/cleanup.h"

#include <stddef.h>

#define PACKET_ARP_SIZE 28
/* The size of an IPv6 header plus a neighbour solicitation or advertisement with one option. */
#define PACKET_ND_SIZE 72

enum packet_arp_form {
	/* Asks whether a host has the address, and signals that we are about to take it. */
	PACKET_ARP_PROBE,
	PACKET_ARP_QUERY, /* Asks whether a host has the address, with no intent to take it. */
	/* Gratuitous ARP; some hosts accept only one of the two forms. */
	PACKET_ARP_ANNOUNCE_REQUEST,
	PACKET_ARP_ANNOUNCE_REPLY,
};

/*
 * The content of an ARP or neighbour discovery message in which another host says that it has an
 * address, or probes whether the address is free.
 */
struct packet_claim {
	struct net_ip ip;
	/*
	 * True if the sender is probing for the address, false if the sender already has the
	 * address.
	 */
	bool probe;
	/*
	 * Whether the message contained a MAC address. If not, use the source address of the frame.
	 */
	bool has_mac;
	uint8_t mac[NET_MAC_SIZE];
	uint8_t frame_source[NET_MAC_SIZE]; /* Set by sock_receive_claim(), not by the parsers. */
};

void packet_build_arp(uint8_t ret[PACKET_ARP_SIZE], enum packet_arp_form form,
		      const struct net_ip *ip, const uint8_t mac[NET_MAC_SIZE]);
/* Replaces the target IPv4 address of a packet that packet_build_arp() has written. */
void packet_set_arp_target(uint8_t packet[PACKET_ARP_SIZE], const struct net_ip *target);
/* Builds an ordinary ARP request for the hardware address of `target`. */
void packet_build_arp_request(uint8_t ret[PACKET_ARP_SIZE], const struct net_ip *target,
			      const struct net_ip *source, const uint8_t mac[NET_MAC_SIZE]);
/*
 * Builds a neighbour solicitation for `target` and returns its size. If `source` is NULL, the
 * source address is ::, as in duplicate address detection, and the packet is shorter than
 * PACKET_ND_SIZE.
 */
size_t packet_build_solicitation(uint8_t ret[PACKET_ND_SIZE], const struct net_ip *target,
				 const struct net_ip *source, const uint8_t mac[NET_MAC_SIZE]);
/*
 * Builds an unsolicited neighbour advertisement to all nodes, with the Override flag set. `router`
 * says whether this node forwards IPv6 packets.
 */
void packet_build_advertisement(uint8_t ret[PACKET_ND_SIZE], const struct net_ip *target,
				const uint8_t mac[NET_MAC_SIZE], bool router);
/* Computes the MAC address of the solicited-node multicast group for `target`. */
void packet_solicited_mac(uint8_t ret[NET_MAC_SIZE], const struct net_ip *target);

/*
 * These two functions parse a received ARP or neighbour discovery packet. They return -EBADMSG if
 * it is malformed, and -ENOMSG if it neither claims nor probes an address.
 */
_must_check_ int packet_parse_arp(const uint8_t *data, size_t size, struct packet_claim *ret);
_must_check_ int packet_parse_nd(const uint8_t *data, size_t size, struct packet_claim *ret);
/*
 * Reads the source address of an IPv4, IPv6 or ARP packet. `ethertype` is in host byte order.
 * Returns -ENOMSG for other protocols and for the unspecified address, and -EBADMSG if the packet
 * is too short.
 */
_must_check_ int packet_parse_source(uint16_t ethertype, const uint8_t *data, size_t size,
				     struct net_ip *ret);

#endif
