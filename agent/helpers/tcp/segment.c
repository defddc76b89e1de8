/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Builds tickle segments and sends them through raw sockets. */
#include "lib/net/tcp_kernel.h"

#include <errno.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>

#define HOP_LIMIT 64
#define WINDOW	  1024
/*
 * A segment for an unreachable neighbour occupies the send buffer for seconds. The buffer is large,
 * so that a few thousand such segments do not block those for other clients.
 */
#define SEND_BUFFER_BYTES (2 << 20)

static uint32_t sum_words(const void *data, size_t size)
{
	const uint8_t *byte = data;
	uint32_t sum = 0;

	for (size_t i = 0; i < size; i += 2)
		sum += (uint32_t)byte[i] << 8 | byte[i + 1];
	return sum;
}

static struct tcphdr build_tcp_header(const struct tcp_connection *c, uint8_t flags)
{
	size_t skip = IN6_IS_ADDR_V4MAPPED(&c->local) ? 12 : 0;
	struct tcphdr tcp = {.th_sport = c->local_port,
			     .th_dport = c->remote_port,
			     .th_off = sizeof tcp / 4,
			     .th_flags = flags,
			     .th_win = htons(WINDOW)};
	uint32_t sum = sum_words(c->local.s6_addr + skip, 16 - skip) +
		       sum_words(c->remote.s6_addr + skip, 16 - skip) + IPPROTO_TCP +
		       (uint32_t)sizeof tcp + sum_words(&tcp, sizeof tcp);

	while (sum >> 16)
		sum = (sum & 0xffff) + (sum >> 16);
	tcp.th_sum = htons((uint16_t)~sum);
	return tcp;
}

/* A packet, its destination, and the control message that selects its source address. */
struct raw_packet {
	struct iovec header, destination, source;
	int level, type; /* of the control message */
};

static int send_raw_packet(int *fd, int family, const struct raw_packet *p, struct tcphdr tcp)
{
	_Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(struct in6_pktinfo))] = {0};
	struct iovec parts[] = {p->header, {&tcp, sizeof tcp}};
	struct msghdr message = {.msg_name = p->destination.iov_base,
				 .msg_namelen = (socklen_t)p->destination.iov_len,
				 .msg_iov = parts,
				 .msg_iovlen = 2,
				 .msg_control = control,
				 .msg_controllen = CMSG_SPACE(p->source.iov_len)};
	struct cmsghdr *source = (struct cmsghdr *)control;

	if (*fd < 0) {
		/* Unlike a raw socket for IPPROTO_TCP, this one receives no copies of packets. */
		*fd = socket(family, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_RAW);
		if (*fd < 0)
			return -errno;
		(void)setsockopt(*fd, SOL_SOCKET, SO_SNDBUFFORCE, &(int){SEND_BUFFER_BYTES},
				 sizeof(int));
	}
	/* Routing rules for the floating IP apply only if the lookup knows the source address. */
	source->cmsg_len = CMSG_LEN(p->source.iov_len);
	source->cmsg_level = p->level;
	source->cmsg_type = p->type;
	memcpy(control + CMSG_LEN(0), p->source.iov_base, p->source.iov_len);
	return sendmsg(*fd, &message, 0) < 0 ? -errno : 0;
}

static int send_ipv4(const struct tcp_connection *c, struct tcphdr tcp)
{
	static int fd = -1;
	/* The kernel fills in the length, the ID and the checksum. */
	struct iphdr ip = {.version = 4,
			   .ihl = sizeof ip / 4,
			   .ttl = HOP_LIMIT,
			   .protocol = IPPROTO_TCP,
			   .saddr = c->local.s6_addr32[3],
			   .daddr = c->remote.s6_addr32[3]};
	struct sockaddr_in to = {.sin_family = AF_INET, .sin_addr = {ip.daddr}};
	struct in_pktinfo from = {.ipi_spec_dst = {ip.saddr}};
	const struct raw_packet packet = {
		{&ip, sizeof ip}, {&to, sizeof to}, {&from, sizeof from}, IPPROTO_IP, IP_PKTINFO};

	return send_raw_packet(&fd, AF_INET, &packet, tcp);
}

static int send_ipv6(const struct tcp_connection *c, struct tcphdr tcp, unsigned int interface)
{
	static int fd = -1;
	bool link_local = IN6_IS_ADDR_LINKLOCAL(&c->local) || IN6_IS_ADDR_LINKLOCAL(&c->remote);
	struct ip6_hdr ip = {.ip6_src = c->local, .ip6_dst = c->remote};
	struct sockaddr_in6 to = {.sin6_family = AF_INET6, .sin6_addr = c->remote};
	struct in6_pktinfo from = {.ipi6_addr = c->local,
				   .ipi6_ifindex = link_local ? interface : 0};
	const struct raw_packet packet = {{&ip, sizeof ip},
					  {&to, sizeof to},
					  {&from, sizeof from},
					  IPPROTO_IPV6,
					  IPV6_PKTINFO};

	ip.ip6_flow = htonl(6U << 28);
	ip.ip6_plen = htons(sizeof tcp);
	ip.ip6_nxt = IPPROTO_TCP;
	ip.ip6_hlim = HOP_LIMIT;
	return send_raw_packet(&fd, AF_INET6, &packet, tcp);
}

int tcp_kernel_send_tickle(const struct tcp_connection *c, uint8_t flags, unsigned int interface)
{
	struct tcphdr tcp = build_tcp_header(c, flags);

	return IN6_IS_ADDR_V4MAPPED(&c->local) ? send_ipv4(c, tcp) : send_ipv6(c, tcp, interface);
}
