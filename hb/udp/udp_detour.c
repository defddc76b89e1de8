/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Sends datagrams for a neighbour through a router, because isolated switch ports pass nothing
 * directly (docs/design/protocol.md, A27). A raw socket takes the address in sendto() as the next
 * hop and leaves the header as it is, so the routing table need not change.
 */
#include "hb/udp/udp.h"

#include "lib/util/address.h"
#include "lib/util/codec.h"
#include "lib/util/internet_checksum.h"

#include <string.h>

#define IPV4_HEADER 20
#define IPV6_HEADER 40
#define UDP_HEADER  8
#define HOP_LIMIT   64

void hb_udp_set_detour(struct hb_udp *udp, uint8_t link, const struct sockaddr_storage *router)
{
	struct udp_link *l = &udp->link[link];

	l->router.storage = router ? *router : (struct sockaddr_storage){};
	if (router && l->detour_fd < 0)
		l->detour_fd = socket(router->ss_family, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC,
				      IPPROTO_RAW);
}

/* Writes the end of the IP header, and the datagram without its checksum. */
static void put_addresses_and_datagram(struct codec *c, const union udp_address *from,
				       const union udp_address *to, const struct iovec *payload)
{
	bool v6 = from->any.sa_family == AF_INET6;

	codec_put_bytes(c, v6 ? (const void *)&from->v6.sin6_addr : &from->v4.sin_addr,
			v6 ? 16 : 4);
	codec_put_bytes(c, v6 ? (const void *)&to->v6.sin6_addr : &to->v4.sin_addr, v6 ? 16 : 4);
	/* The port has the same offset in both address families. */
	codec_put_u16(c, ntohs(from->v4.sin_port));
	codec_put_u16(c, ntohs(to->v4.sin_port));
	codec_put_u16(c, (uint16_t)(UDP_HEADER + payload->iov_len));
	codec_put_u16(c, 0);
	codec_put_bytes(c, payload->iov_base, payload->iov_len);
}

void udp_send_detour(const struct udp_link *link, const union udp_address *to,
		     const struct iovec *payload)
{
	if (link->router.any.sa_family == AF_UNSPEC || link->detour_fd < 0)
		return;
	uint8_t packet[IPV6_HEADER + UDP_HEADER + HB_DATAGRAM_MAX];
	struct codec c = codec_writer(packet, sizeof packet);
	bool v6 = to->any.sa_family == AF_INET6;
	size_t header = v6 ? IPV6_HEADER : IPV4_HEADER, addresses = v6 ? 32 : 8;
	uint16_t length = (uint16_t)(UDP_HEADER + payload->iov_len);

	if (v6) {
		codec_put_u32(&c, 6U << 28 | DSCP_CS6 << 20);
		codec_put_u16(&c, length);
		codec_put_u16(&c, IPPROTO_UDP << 8 | HOP_LIMIT);
	} else { /* The kernel fills in the length, the ID and the checksum. */
		codec_put_u32(&c, 0x45U << 24 | DSCP_CS6 << 16);
		codec_put_u32(&c, 0);
		codec_put_u32(&c, HOP_LIMIT << 24 | IPPROTO_UDP << 16);
	}
	put_addresses_and_datagram(&c, &link->address, to, payload);
	/* The pseudo-header consists of the addresses, the protocol and the length (RFC 768). */
	uint16_t sum = internet_checksum(packet + header - addresses, addresses + length,
					 IPPROTO_UDP + (uint32_t)length);

	sum = htons(sum ?: UINT16_MAX);
	memcpy(packet + header + UDP_HEADER - sizeof sum, &sum, sizeof sum);
	/* A failure is like a loss, which the protocol tolerates. */
	(void)sendto(link->detour_fd, packet, header + length, MSG_DONTWAIT, &link->router.any,
		     address_size(&link->router.storage));
}
