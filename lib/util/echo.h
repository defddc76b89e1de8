/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_ECHO_H
#define HF_LIB_UTIL_ECHO_H

/* Sends ICMP echo requests (pings) and receives the replies, for IPv4 and IPv6. */

#include "lib/util/cleanup.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#define ECHO_SIZE 24

struct echo {
	/*
	 * The ICMP identifier. On an unprivileged ping socket, the kernel replaces this value with
	 * an identifier that it chooses.
	 */
	uint16_t id;
	uint16_t sequence;
	/*
	 * A random value that the reply must repeat. Only a host that has received the request can
	 * know it.
	 */
	uint64_t cookie;
	/*
	 * Tells echo_send_request() that the previous request was answered. The function then
	 * passes MSG_CONFIRM, so that the kernel need not verify the neighbour entry of the next
	 * hop.
	 */
	bool confirm;
};
/* Builds an echo request. For IPv6 the kernel adds the checksum. */
void echo_build_request(const struct echo *echo, bool v6, uint8_t ret[ECHO_SIZE]);
/*
 * Parses a reply to one of our requests. Set `ip_header` if the data starts with an IP header, as
 * it does on a raw IPv4 socket. Returns -EBADMSG for any other packet.
 */
_must_check_ int echo_parse_reply(const uint8_t *data, size_t n, bool v6, bool ip_header,
				  struct echo *ret);

/*
 * A socket for pings. It is a raw socket, or an unprivileged ICMP datagram socket if the process
 * may not open a raw one.
 */
struct echo_socket {
	int fd; /* The descriptor, or -1 if the socket is not open. */
	bool raw, v6;
};
/* Opens a non-blocking socket. On failure returns -errno and sets ret->fd to -1. */
_must_check_ int echo_open_socket(bool v6, struct echo_socket *ret);
/* Sends an echo request without blocking. Returns 0 or -errno. */
_must_check_ int echo_send_request(const struct echo_socket *s, const struct sockaddr_storage *to,
				   const struct echo *echo);
/*
 * Reads one packet without blocking. Returns 1 for an echo reply (which may be meant for another
 * process on this machine), 0 for anything else, and -EAGAIN if no packet is pending.
 */
_must_check_ int echo_receive_reply(const struct echo_socket *s, struct sockaddr_storage *ret_from,
				    struct echo *ret);

/*
 * Pings a host up to three times, blocking for at most 1.2 s. Returns true if it replies, and also
 * if this process cannot send pings.
 */
bool echo_is_reachable(const struct sockaddr_storage *to);

/*
 * The minimum percentage of pings that a host must answer to be a reliable arbiter. A host may
 * answer fewer because of rate limits or load.
 */
#define ECHO_GOOD_PERCENT 80
/*
 * Sends 20 pings, one every `every_ms`, and returns the percentage that was answered. Returns 100
 * if this process cannot send pings.
 */
unsigned int echo_measure_reply_rate(const struct sockaddr_storage *to, unsigned int every_ms);

#endif
