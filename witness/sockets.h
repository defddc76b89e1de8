/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_WITNESS_SOCKETS_H
#define HF_WITNESS_SOCKETS_H

/*
 * The UDP sockets of the witness service, which all have the same port. The shared socket receives
 * from unknown addresses. Each known address gets a connected socket, and with it its own receive
 * queue, which a flood from another address cannot fill.
 */

#include "include/hb.h"

#include <netinet/in.h>

union witness_address {
	struct sockaddr any;
	struct sockaddr_in in;
	struct sockaddr_in6 in6;
};

/* The two ends of an exchange. A reply must come from the address to which the peer has sent. */
struct witness_route {
	union witness_address remote;
	union witness_address local; /* without a port */
};

struct witness_datagram {
	struct witness_route route;
	uint64_t waited_us; /* in the socket's queue */
	size_t n;
	uint8_t data[HB_DATAGRAM_MAX];
};

#define WITNESS_RECEIVE_BATCH 16

/*
 * Opens the shared socket on `address`, which includes the port. The IPv6 wildcard also receives
 * IPv4. Returns the descriptor or -errno.
 */
_must_check_ int witness_socket_listen(const struct sockaddr_storage *address);
/* Opens a socket that receives only the datagrams of `route`. Returns it or -errno. */
_must_check_ int witness_socket_connect(const struct witness_route *route, uint16_t port);
/* Makes `epoll_fd` report input on `fd` until that is closed. Returns 0 or -errno. */
_must_check_ int witness_socket_watch(int epoll_fd, int fd);
/* Reads the waiting datagrams of either kind of socket, and returns their number. */
unsigned int witness_socket_receive(int fd, struct witness_datagram ret[WITNESS_RECEIVE_BATCH]);
/* Sends a datagram through either kind of socket. An error counts as a loss in the network. */
void witness_socket_send(int fd, const struct witness_route *route, const uint8_t *data, size_t n);

bool witness_route_equal(const struct witness_route *a, const struct witness_route *b);

#endif
