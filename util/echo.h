/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_UTIL_ECHO_H
#define HF_UTIL_ECHO_H

/* ICMP echo: questions to addresses, IPv4 and IPv6, and the answers. Packets are pure. */

#include "util/cleanup.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#define ECHO_SIZE 24

struct echo {
	uint16_t id; /* a ping socket has its own */
	uint16_t sequence;
	uint64_t cookie; /* repeated in the answer: what only who was asked can know */
	/* For echo_ask(): the previous request was answered, so the kernel need not verify the
	 * neighbour entry of the next hop (MSG_CONFIRM). */
	bool confirm;
};
/* A request. `v6`: the kernel adds the checksum. */
void echo_build_request(const struct echo *echo, bool v6, uint8_t ret[ECHO_SIZE]);
/* A reply to one of ours. `ip_header`: what raw sockets of IPv4 put before it. -EBADMSG: it is
 * something else. */
_must_check_ int echo_parse_reply(const uint8_t *data, size_t n, bool v6, bool ip_header,
			    struct echo *ret);

/* A raw socket, or without the privilege for that a ping socket. */
struct echo_socket {
	int fd; /* -1: not open */
	bool raw, v6;
};
/* -errno, and ret->fd is -1. */
_must_check_ int echo_open_socket(bool v6, struct echo_socket *ret);
/* Asks without waiting. -errno. */
_must_check_ int echo_send_request(const struct echo_socket *s, const struct sockaddr_storage *to,
			  const struct echo *echo);
/* The next answer to somebody on this machine, without waiting. 1; 0: what was read is none;
 * -EAGAIN: there is nothing more. */
_must_check_ int echo_receive_reply(const struct echo_socket *s, struct sockaddr_storage *ret_from,
			     struct echo *ret);

/* Whether somebody answers: asks three times, and waits up to 1.2 s. True also where nobody can be
 * asked. */
bool echo_is_reachable(const struct sockaddr_storage *to);

/* A host that answers fewer questions is a doubtful arbiter: rate limits, work that comes first. */
#define ECHO_GOOD_PERCENT 80
/* How many of 20 questions it answers, one each `every_ms`, in percent. 100 also where nobody can
 * be asked. */
unsigned int echo_measure_reply_rate(const struct sockaddr_storage *to, unsigned int every_ms);

#endif
