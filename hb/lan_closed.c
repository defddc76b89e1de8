/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Hosts that run and take no heartbeats: their kernels say by ICMP that nobody listens on the port,
 * or that a firewall forbids it. Read now and then, since it is for words only.
 */
#include "hb/lan.h"
#include "util/address.h"
#include "util/codec.h"

#include <errno.h>
#include <linux/icmp.h>
#include <netinet/icmp6.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define MESSAGES_MAX 64 /* in one look */
#define IPV6_HEADER  40

/* ---- messages ---- */

struct ip {
	uint8_t protocol;
	const uint8_t *source, *destination;
};

static void get_ip(struct codec *c, bool v6, struct ip *ret)
{
	size_t address = v6 ? 16 : 4, words = codec_get_u8(c) & 15U;

	(void)codec_take(c, v6 ? 5 : 8);
	ret->protocol = codec_get_u8(c);
	(void)codec_take(c, v6 ? 1 : 2);
	ret->source = codec_take(c, address);
	ret->destination = codec_take(c, address);
	if (!v6 && words > 5)
		(void)codec_take(c, (words - 5) * 4);
}

static bool is_prohibited(bool v6, uint8_t code)
{
	if (v6)
		return code == ICMP6_DST_UNREACH_ADMIN;
	return code == ICMP_NET_ANO || code == ICMP_HOST_ANO || code == ICMP_PKT_FILTERED;
}

/* Routers say such things too: only the host itself knows that it runs. */
bool lan_parse_closed(const uint8_t *data, size_t n, const union lan_address *from,
		      struct lan_closed *ret)
{
	struct codec c = codec_reader(data, n);
	bool v6 = from->any.sa_family == AF_INET6;
	const void *source = v6 ? (const void *)&from->v6.sin6_addr : &from->v4.sin_addr;
	uint8_t type, code;
	struct ip ip;

	if (!v6)
		get_ip(&c, v6, &ip); /* a raw socket of IPv4 hands over the IP header */
	type = codec_get_u8(&c);
	code = codec_get_u8(&c);
	(void)codec_take(&c, 6);
	get_ip(&c, v6, &ip); /* of what we sent */
	(void)codec_take(&c, 2);
	ret->port = codec_get_u16(&c);
	ret->firewall = is_prohibited(v6, code);
	return !c.bad && type == (v6 ? ICMP6_DST_UNREACH : ICMP_DEST_UNREACH) &&
	       (ret->firewall || code == (v6 ? ICMP6_DST_UNREACH_NOPORT : ICMP_PORT_UNREACH)) &&
	       ip.protocol == IPPROTO_UDP && memcmp(ip.destination, source, v6 ? 16 : 4) == 0;
}

/* ---- sockets ---- */

static int open_socket(bool v6)
{
	struct icmp_filter only = {.data = ~(1U << ICMP_DEST_UNREACH)};
	struct icmp6_filter only6;
	int fd = socket(v6 ? AF_INET6 : AF_INET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK,
			v6 ? (int)IPPROTO_ICMPV6 : IPPROTO_ICMP);
	int r;

	if (fd < 0)
		return -1;
	ICMP6_FILTER_SETBLOCKALL(&only6);
	ICMP6_FILTER_SETPASS(ICMP6_DST_UNREACH, &only6);
	r = v6 ? setsockopt(fd, IPPROTO_ICMPV6, ICMP6_FILTER, &only6, sizeof only6)
	       : setsockopt(fd, SOL_RAW, ICMP_FILTER, &only, sizeof only);
	if (r >= 0)
		return fd;
	(void)close(fd);
	return -1;
}

static void note_closed(struct hb_lan *lan, const union lan_address *host,
			const struct lan_closed *closed, ha_time now)
{
	for (uint8_t n = 0; n < lan->limits.n_nodes; n++)
		for (uint8_t k = 0; k < lan->n_links; k++) {
			struct lan_path *path = &lan->peer[n].path[k];

			/* the port is at the same place for both families */
			if (path->address_bytes == 0 || !address_equal(&path->address, host) ||
			    ntohs(path->address.v4.sin_port) != closed->port)
				continue;
			path->stats.closed_at = now;
			path->stats.firewall = closed->firewall;
		}
}

void lan_look_closed(struct hb_lan *lan, ha_time now)
{
	for (int v6 = 0; v6 < 2; v6++) {
		int *fd = &lan->icmp_fd[v6];

		if (*fd < 0)
			*fd = open_socket(v6);
		for (int i = 0; *fd >= 0 && i < MESSAGES_MAX; i++) {
			union lan_address from = {0};
			socklen_t size = sizeof from;
			struct lan_closed closed;
			uint8_t data[256];
			ssize_t n =
				recvfrom(*fd, data, sizeof data, MSG_DONTWAIT, &from.any, &size);

			if (n < 0)
				break;
			if (lan_parse_closed(data, (size_t)n, &from, &closed))
				note_closed(lan, &from, &closed, now);
		}
	}
}
