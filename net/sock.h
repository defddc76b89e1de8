/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_NET_SOCK_H
#define HF_NET_SOCK_H

/*
 * One packet socket for ARP and one for neighbour discovery, for all links of the namespace.
 * Packet sockets and not ICMPv6 ones, because duplicate address detection sends from :: and
 * because they tell the sender's link address. Neither receives anything before its first
 * sock_listen(), so that a host without floating IPs of a family pays nothing for it.
 */

#include "net/packet.h"

/* One packet for one link address. */
struct sock_packet {
	int link;
	uint8_t to[NET_MAC_SIZE];
	bool sent;
	uint8_t size;
	uint8_t packet[PACKET_ND_SIZE];
	uint16_t fip; /* whom it announces */
};

#define SOCK_BATCH_MAX 64

struct sock {
	int family; /* AF_INET: ARP; AF_INET6: ND */
	int fd;
	bool listening;
	size_t n_queued; /* to be sent together */
	struct sock_packet queue[SOCK_BATCH_MAX];
};

_must_check_ int sock_open(struct sock *ret, int family);
void sock_close(struct sock *s);
/* From now on receives claims and probes of these addresses only (net_ip_tail). */
_must_check_ int sock_listen_for_addresses(struct sock *s, const uint32_t *tails, size_t n);
/* Sends without waiting; -EAGAIN or -ENOBUFS if the link's queue is full. */
_must_check_ int sock_send(struct sock *s, int link, const uint8_t dest[NET_MAC_SIZE],
			   const void *packet, size_t size);
/* As sock_send(), for up to SOCK_TOGETHER letters, with one call if nothing is wrong with any. */
void sock_send_batch(struct sock *s, struct sock_packet *packets, size_t n);
/* 1: something was read; *ret_link is the link if *ret_claim is valid, else 0. 0: nothing is
 * there. */
_must_check_ int sock_receive_claim(struct sock *s, struct packet_claim *ret_claim, int *ret_link);

#endif
