/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_NET_SOCK_H
#define HF_LIB_NET_SOCK_H

/*
 * Packet sockets for ARP and neighbour discovery. There is one of each, serving all interfaces of
 * the network namespace. Packet sockets are used instead of ICMPv6 sockets because duplicate
 * address detection must send from the address ::, and because they report the sender's MAC
 * address. A socket receives nothing before the first call of sock_listen_for_addresses(), so an
 * unused address family costs nothing.
 */

#include "lib/net/packet.h"

/* An outgoing packet and its destination. */
struct sock_packet {
	int link;
	uint8_t to[NET_MAC_SIZE];
	bool sent;
	uint8_t size;
	uint8_t packet[PACKET_ND_SIZE];
	uint16_t fip; /* The index of the floating IP that this packet announces. */
};

#define SOCK_BATCH_MAX 64

struct sock {
	int family; /* AF_INET for the ARP socket, AF_INET6 for the neighbour discovery socket. */
	int fd;
	bool listening;
	size_t n_queued; /* Packets waiting to be sent as a batch. */
	struct sock_packet queue[SOCK_BATCH_MAX];
};

_must_check_ int sock_open(struct sock *ret, int family);
void sock_close(struct sock *s);
/*
 * Makes the socket receive only the packets that claim or probe one of `n` addresses. `tails` holds
 * the last 32 bits of each address (net_ip_last_32_bits()).
 */
_must_check_ int sock_listen_for_addresses(struct sock *s, const uint32_t *tails, size_t n);
/*
 * Sends one packet without blocking. Returns -EAGAIN or -ENOBUFS if the interface's queue is full.
 */
_must_check_ int sock_send(struct sock *s, int link, const uint8_t dest[NET_MAC_SIZE],
			   const void *packet, size_t size);
/*
 * Sends up to SOCK_BATCH_MAX packets without blocking, and records in each packet's `sent` field
 * whether it was sent. This takes a single system call unless a packet fails.
 */
void sock_send_batch(struct sock *s, struct sock_packet *packets, size_t n);
/*
 * Reads one packet from the socket. Returns 0 if none is pending, and otherwise 1. If the packet
 * claims or probes an address, *ret_claim describes it and *ret_link is the interface index. If the
 * packet was ignored, *ret_link is 0.
 */
_must_check_ int sock_receive_claim(struct sock *s, struct packet_claim *ret_claim, int *ret_link);

#endif
