/* SPDX-License-Identifier: GPL-3.0-or-later */
/* ICMP echo requests and replies for IPv4 and IPv6. */
#include "lib/util/echo.h"

#include "lib/util/address.h"
#include "lib/util/codec.h"
#include "lib/util/internet_checksum.h"

#include <errno.h>
#include <linux/icmp.h>
#include <netinet/icmp6.h>
#include <netinet/in.h>
#include <string.h>

/* ---- packets ---- */

#define ECHO_REQUEST	8
#define ECHO_REPLY	0
#define ECHO_REQUEST_V6 128
#define ECHO_REPLY_V6	129
#define ECHO_MAGIC	0x686f6c6466617374ULL
#define PROTOCOL_ICMP	1

static void encode_echo_packet(const struct echo *echo, uint8_t type, uint16_t sum,
			       uint8_t ret[ECHO_SIZE])
{
	struct codec w = codec_writer(ret, ECHO_SIZE);

	codec_put_u8(&w, type);
	codec_put_u8(&w, 0);
	codec_put_u16(&w, sum);
	codec_put_u16(&w, echo->id);
	codec_put_u16(&w, echo->sequence);
	codec_put_u64(&w, ECHO_MAGIC);
	codec_put_u64(&w, echo->cookie);
}

void echo_build_request(const struct echo *echo, bool v6, uint8_t ret[ECHO_SIZE])
{
	encode_echo_packet(echo, v6 ? ECHO_REQUEST_V6 : ECHO_REQUEST, 0, ret);
	if (!v6)
		encode_echo_packet(echo, ECHO_REQUEST, internet_checksum(ret, ECHO_SIZE, 0), ret);
}

/* Returns the size of the IPv4 header in bytes, or 0 if this is not a valid ICMP packet. */
static size_t ip_header_size(const uint8_t *data, size_t n)
{
	size_t size;

	if (n < 20 || data[0] >> 4 != 4 || data[9] != PROTOCOL_ICMP)
		return 0;
	size = (size_t)(data[0] & 15) * 4;
	return size >= 20 && size <= n ? size : 0;
}

int echo_parse_reply(const uint8_t *data, size_t n, bool v6, bool ip_header, struct echo *ret)
{
	struct codec r;
	struct echo echo = {0};
	uint8_t type, code;
	size_t skip = 0;

	if (ip_header) {
		skip = ip_header_size(data, n);
		if (skip == 0)
			return -EBADMSG;
	}
	if (n - skip < ECHO_SIZE || (!v6 && internet_checksum(data + skip, n - skip, 0) != 0))
		return -EBADMSG;
	r = codec_reader(data + skip, n - skip);
	type = codec_get_u8(&r);
	code = codec_get_u8(&r);
	(void)codec_get_u16(&r);
	echo.id = codec_get_u16(&r);
	echo.sequence = codec_get_u16(&r);
	if (type != (v6 ? ECHO_REPLY_V6 : ECHO_REPLY) || code != 0 ||
	    codec_get_u64(&r) != ECHO_MAGIC)
		return -EBADMSG;
	echo.cookie = codec_get_u64(&r);
	*ret = echo;
	return 0;
}

/* ---- sockets ---- */

/*
 * Restricts a raw socket to echo replies. Without a filter, it would receive every ICMP packet that
 * reaches the machine.
 */
static int set_reply_filter(const struct echo_socket *s)
{
	struct icmp_filter v4 = {.data = ~(1U << ICMP_ECHOREPLY)};
	struct icmp6_filter v6;

	if (!s->v6)
		return setsockopt(s->fd, SOL_RAW, ICMP_FILTER, &v4, sizeof v4) < 0 ? -errno : 0;
	ICMP6_FILTER_SETBLOCKALL(&v6);
	ICMP6_FILTER_SETPASS(ICMP6_ECHO_REPLY, &v6);
	return setsockopt(s->fd, IPPROTO_ICMPV6, ICMP6_FILTER, &v6, sizeof v6) < 0 ? -errno : 0;
}

int echo_open_socket(bool v6, struct echo_socket *ret)
{
	int family = v6 ? AF_INET6 : AF_INET, protocol = v6 ? (int)IPPROTO_ICMPV6 : IPPROTO_ICMP;
	const int flags = SOCK_CLOEXEC | SOCK_NONBLOCK;
	int r = 0;

	*ret = (struct echo_socket){.raw = true, .v6 = v6};
	ret->fd = socket(family, SOCK_RAW | flags, protocol);
	if (ret->fd < 0 && (errno == EPERM || errno == EACCES)) {
		ret->raw = false;
		ret->fd = socket(family, SOCK_DGRAM | flags, protocol);
	}
	if (ret->fd < 0)
		return -errno;
	if (ret->raw)
		r = set_reply_filter(ret);
	if (r < 0) {
		(void)close(ret->fd);
		ret->fd = -1;
	}
	return r;
}

int echo_send_request(const struct echo_socket *s, const struct sockaddr_storage *to,
		      const struct echo *echo)
{
	int flags = MSG_DONTWAIT | (echo->confirm ? MSG_CONFIRM : 0);
	socklen_t size = address_size(to);
	uint8_t packet[ECHO_SIZE];

	echo_build_request(echo, s->v6, packet);
	if (sendto(s->fd, packet, sizeof packet, flags, (const struct sockaddr *)to, size) < 0)
		return -errno;
	return 0;
}

int echo_receive_reply(const struct echo_socket *s, struct sockaddr_storage *ret_from,
		       struct echo *ret)
{
	socklen_t size = sizeof *ret_from;
	uint8_t data[256];
	ssize_t n = recvfrom(s->fd, data, sizeof data, MSG_DONTWAIT, (struct sockaddr *)ret_from,
			     &size);

	if (n < 0 && errno == EAGAIN)
		return -EAGAIN;
	/*
	 * Other receive errors are caused by an earlier ping. These errors are ignored, and the
	 * earlier ping counts as unanswered.
	 */
	return n >= 0 && echo_parse_reply(data, (size_t)n, s->v6, s->raw && !s->v6, ret) >= 0;
}
