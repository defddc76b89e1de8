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
	/* AF_INET: ARP. AF_INET6: neighbour discovery. AF_PACKET: frames from virtual MACs. */
	int family;
	int fd;
	bool listening;
	size_t n_queued; /* Packets waiting to be sent as a batch. */
	struct sock_packet queue[SOCK_BATCH_MAX];
};

_must_check_ int sock_open(struct sock *ret, int family);
void sock_close(struct sock *s);
/*
 * Makes the socket receive only the packets that claim or probe one of `n` addresses. `tails` holds
 * the last 32 bits of each address (net_ip_last_32_bits()). For AF_PACKET, these are MAC addresses,
 * and the socket receives the broadcast and multicast frames that are sent from them.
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
/*
 * Like sock_receive_claim(), for the AF_PACKET socket. Sets only `ip` and `frame_source`, which are
 * the source addresses of the packet.
 */
_must_check_ int sock_receive_source(struct sock *s, struct packet_claim *ret_claim, int *ret_link);
/* Makes an interface receive the frames for a multicast address until the socket is closed. */
_must_check_ int sock_join_multicast(struct sock *s, int link, const uint8_t group[NET_MAC_SIZE]);

#endif
