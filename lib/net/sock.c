/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Packet sockets for ARP and neighbour discovery. There is one of each, serving all interfaces of
 * the network namespace.
 */
#include "lib/net/sock.h"
#include "lib/net/filter.h"

#include <errno.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/pkt_sched.h>
#include <sys/socket.h>

/* The size of the receive buffer, which is larger than any message that packet_parse_nd() needs. */
#define RECEIVE_SIZE 2048

static uint16_t socket_ethertype(const struct sock *s)
{
	return htons(s->family == AF_INET    ? ETH_P_ARP
		     : s->family == AF_INET6 ? ETH_P_IPV6
					     : ETH_P_ALL);
}

static int attach_address_filter(int fd, int family, const uint32_t *tails, size_t n)
{
	struct filter filter;
	struct sock_fprog program;
	int none = 0;

	if (family == AF_PACKET)
		filter_build_source_mac(&filter, tails, n);
	else
		filter_build_arp_nd(&filter, family, tails, n);
	program = (struct sock_fprog){.len = filter.n, .filter = filter.code};
	if (setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program)) >= 0)
		return 0;
	if (errno != ENOMEM || family == AF_PACKET) /* That socket would receive all traffic. */
		return -errno;
	/*
	 * The filter is larger than net.core.optmem_max allows, so run without a filter. Waking up
	 * too often is better than missing packets.
	 */
	(void)setsockopt(fd, SOL_SOCKET, SO_DETACH_FILTER, &none, sizeof(none));
	return 0;
}

int sock_open(struct sock *ret, int family)
{
	_cleanup_close_ int fd = -1;
	int priority = TC_PRIO_CONTROL, yes = 1;

	fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return -errno;
	if (setsockopt(fd, SOL_SOCKET, SO_PRIORITY, &priority, sizeof(priority)) < 0)
		return -errno;
	/* This saves a copy of each outgoing packet. Linux before 4.20 lacks the option. */
	(void)setsockopt(fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, &yes, sizeof(yes));
	*ret = (struct sock){.family = family, .fd = TAKE_FD(fd)};
	return 0;
}

void sock_close(struct sock *s)
{
	if (s->fd >= 0)
		(void)close(s->fd);
	s->fd = -1;
}

int sock_listen_for_addresses(struct sock *s, const uint32_t *tails, size_t n)
{
	struct sockaddr_ll any = {.sll_family = AF_PACKET, .sll_protocol = socket_ethertype(s)};
	int r;

	if (!s->listening && n == 0)
		return 0;
	r = attach_address_filter(s->fd, s->family, tails, n);
	if (r < 0 || s->listening)
		return r;
	if (bind(s->fd, (struct sockaddr *)&any, sizeof(any)) < 0)
		return -errno;
	s->listening = true;
	return 0;
}

static struct sockaddr_ll make_link_sockaddr(const struct sock *s, int link,
					     const uint8_t mac[NET_MAC_SIZE])
{
	struct sockaddr_ll a = {.sll_family = AF_PACKET,
				.sll_protocol = socket_ethertype(s),
				.sll_ifindex = link,
				.sll_halen = NET_MAC_SIZE};

	memcpy(a.sll_addr, mac, NET_MAC_SIZE);
	return a;
}

int sock_send(struct sock *s, int link, const uint8_t dest[NET_MAC_SIZE], const void *packet,
	      size_t size)
{
	struct sockaddr_ll to = make_link_sockaddr(s, link, dest);

	if (sendto(s->fd, packet, size, MSG_DONTWAIT, (struct sockaddr *)&to, sizeof(to)) < 0)
		return -errno;
	return 0;
}

void sock_send_batch(struct sock *s, struct sock_packet *packets, size_t n)
{
	struct sockaddr_ll to[SOCK_BATCH_MAX];
	struct iovec iov[SOCK_BATCH_MAX];
	struct mmsghdr messages[SOCK_BATCH_MAX];

	for (size_t i = 0; i < n; i++) {
		to[i] = make_link_sockaddr(s, packets[i].link, packets[i].to);
		iov[i] = (struct iovec){packets[i].packet, packets[i].size};
		messages[i] = (struct mmsghdr){.msg_hdr = {.msg_name = &to[i],
							   .msg_namelen = sizeof(to[i]),
							   .msg_iov = &iov[i],
							   .msg_iovlen = 1}};
	}
	for (size_t i = 0; i < n;) {
		int sent = sendmmsg(s->fd, messages + i, (unsigned int)(n - i), MSG_DONTWAIT);

		for (int k = 0; k < sent; k++)
			packets[i++].sent = true;
		if (sent <= 0) /* Skip only this packet; the others may use a different link. */
			packets[i++].sent = false;
	}
}

int sock_receive_claim(struct sock *s, struct packet_claim *ret_claim, int *ret_link)
{
	uint8_t buffer[RECEIVE_SIZE];
	struct sockaddr_ll from = {0};
	socklen_t from_size = sizeof(from);
	struct packet_claim claim;
	ssize_t got;
	int r;

	if (!s->listening)
		return 0;
	got = recvfrom(s->fd, buffer, sizeof(buffer), 0, (struct sockaddr *)&from, &from_size);
	if (got < 0 && errno != ENETDOWN && errno != EINTR)
		return 0;
	*ret_link = 0;
	/*
	 * The socket reports ENETDOWN once when an interface goes down. Ignore that, because
	 * netlink reports it too.
	 */
	if (got < 0)
		return 1;
	/*
	 * Ignore our own packets, and packets addressed to other hosts. In promiscuous mode the
	 * socket also sees frames from VLANs that this node is not part of, and a host there may
	 * legitimately use the same address.
	 */
	if (from.sll_pkttype == PACKET_OUTGOING || from.sll_pkttype == PACKET_OTHERHOST)
		return 1;
	if (s->family == AF_INET)
		r = packet_parse_arp(buffer, (size_t)got, &claim);
	else
		r = packet_parse_nd(buffer, (size_t)got, &claim);
	if (r < 0)
		return 1;
	if (!claim.has_mac) {
		if (from.sll_halen != NET_MAC_SIZE)
			return 1;
		memcpy(claim.mac, from.sll_addr, NET_MAC_SIZE);
	}
	memcpy(claim.frame_source, from.sll_addr, NET_MAC_SIZE);
	*ret_claim = claim;
	*ret_link = from.sll_ifindex;
	return 1;
}

int sock_receive_source(struct sock *s, struct packet_claim *ret_claim, int *ret_link)
{
	uint8_t buffer[PACKET_ND_SIZE];
	struct sockaddr_ll from = {0};
	socklen_t from_size = sizeof(from);
	ssize_t got;

	if (!s->listening)
		return 0;
	got = recvfrom(s->fd, buffer, sizeof(buffer), 0, (struct sockaddr *)&from, &from_size);
	if (got < 0 && errno != ENETDOWN && errno != EINTR)
		return 0;
	*ret_link = 0;
	if (got < 0 || from.sll_halen != NET_MAC_SIZE ||
	    packet_parse_source(ntohs(from.sll_protocol), buffer, (size_t)got, &ret_claim->ip) < 0)
		return 1;
	memcpy(ret_claim->frame_source, from.sll_addr, NET_MAC_SIZE);
	*ret_link = from.sll_ifindex;
	return 1;
}

int sock_join_multicast(struct sock *s, int link, const uint8_t group[NET_MAC_SIZE])
{
	struct packet_mreq request = {
		.mr_ifindex = link, .mr_type = PACKET_MR_MULTICAST, .mr_alen = NET_MAC_SIZE};

	memcpy(request.mr_address, group, NET_MAC_SIZE);
	if (setsockopt(s->fd, SOL_PACKET, PACKET_ADD_MEMBERSHIP, &request, sizeof(request)) < 0)
		return -errno;
	return 0;
}
