/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_NET_PACKET_H
#define HF_LIB_NET_PACKET_H

/*
 * Builds and parses the ARP (RFC 826, RFC 5227) and neighbour discovery (RFC 4861) messages that
 * floating IPs need. The kernel adds and strips the link-layer header. Pure.
 */

#include "lib/net/ip.h"
#include "lib/util/cleanup.h"

#include <stddef.h>

#define PACKET_ARP_SIZE 28
#define PACKET_ND_SIZE	72 /* IPv6 header, solicitation or advertisement, one option */

enum packet_arp_form {
	PACKET_ARP_PROBE, /* Asks for the owner of an address that we are about to claim. */
	PACKET_ARP_QUERY, /* Asks for the owner without claiming the address. */
	/* Gratuitous ARP; some hosts accept only one of the two forms. */
	PACKET_ARP_ANNOUNCE_REQUEST,
	PACKET_ARP_ANNOUNCE_REPLY,
};

/* A claim of or a probe for an address, received from another host. */
struct packet_claim {
	struct net_ip ip;
	bool probe;   /* True if the host asks whether the address is free, false if it holds it. */
	bool has_mac; /* If false, use the source address of the frame. */
	uint8_t mac[NET_MAC_SIZE];
};

void packet_build_arp(uint8_t ret[PACKET_ARP_SIZE], enum packet_arp_form form,
		      const struct net_ip *ip, const uint8_t mac[NET_MAC_SIZE]);
/* Replaces the target IPv4 address of a packet that packet_build_arp() has written. */
void packet_set_arp_target(uint8_t packet[PACKET_ARP_SIZE], const struct net_ip *target);
/* An ordinary request for the hardware address of `target`. */
void packet_build_arp_request(uint8_t ret[PACKET_ARP_SIZE], const struct net_ip *target,
			      const struct net_ip *source, const uint8_t mac[NET_MAC_SIZE]);
/* Solicitation for `target`; `source` NULL: from ::, as in duplicate address detection. Returns
 * its size, which is smaller than PACKET_ND_SIZE in that case. */
size_t packet_build_solicitation(uint8_t ret[PACKET_ND_SIZE], const struct net_ip *target,
				 const struct net_ip *source, const uint8_t mac[NET_MAC_SIZE]);
/* Unsolicited advertisement to all nodes, with override. `router`: this node forwards IPv6. */
void packet_build_advertisement(uint8_t ret[PACKET_ND_SIZE], const struct net_ip *target,
				const uint8_t mac[NET_MAC_SIZE], bool router);
/* Link address of the multicast group that a solicitation for `target` goes to. */
void packet_solicited_mac(uint8_t ret[NET_MAC_SIZE], const struct net_ip *target);

/*
 * Return -EBADMSG for a malformed packet, and -ENOMSG for one that is neither a claim nor a probe.
 */
_must_check_ int packet_parse_arp(const uint8_t *data, size_t size, struct packet_claim *ret);
_must_check_ int packet_parse_nd(const uint8_t *data, size_t size, struct packet_claim *ret);

#endif
