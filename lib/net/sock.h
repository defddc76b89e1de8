/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_NET_SOCK_H
#define HF_LIB_NET_SOCK_H

/*
 * One packet socket for ARP and one for neighbour discovery, each serving all links of the
 * namespace. Packet sockets are used instead of ICMPv6 sockets because duplicate address detection
 * must send from ::, and because they report the sender's link address. A socket receives nothing
 * before its first sock_listen_for_addresses(), so an unused address family costs nothing.
 */

#include "lib/net/packet.h"

/* An outgoing packet and its destination. */
struct sock_packet {
	int link;
	uint8_t to[NET_MAC_SIZE];
	bool sent;
	uint8_t size;
	uint8_t packet[PACKET_ND_SIZE];
	uint16_t fip; /* The floating IP that it announces. */
};

#define SOCK_BATCH_MAX 64

struct sock {
	int family; /* AF_INET: ARP; AF_INET6: ND */
	int fd;
	bool listening;
	size_t n_queued; /* Packets waiting to be sent as a batch. */
	struct sock_packet queue[SOCK_BATCH_MAX];
};

_must_check_ int sock_open(struct sock *ret, int family);
void sock_close(struct sock *s);
/* From now on receives claims and probes of these addresses only (net_ip_last_32_bits). */
_must_check_ int sock_listen_for_addresses(struct sock *s, const uint32_t *tails, size_t n);
/* Sends without waiting; -EAGAIN or -ENOBUFS if the link's queue is full. */
_must_check_ int sock_send(struct sock *s, int link, const uint8_t dest[NET_MAC_SIZE],
			   const void *packet, size_t size);
/*
 * Like sock_send(), for up to SOCK_BATCH_MAX packets. Needs one system call unless a packet fails.
 * Sets `sent` in each packet.
 */
void sock_send_batch(struct sock *s, struct sock_packet *packets, size_t n);
/*
 * Returns 0 if no packet is pending, otherwise 1. *ret_link is then the link index if *ret_claim is
 * valid, and 0 if the packet was ignored.
 */
_must_check_ int sock_receive_claim(struct sock *s, struct packet_claim *ret_claim, int *ret_link);

#endif
