/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_UTIL_ADDRESS_H
#define HF_UTIL_ADDRESS_H

/* Addresses of sockets, IPv4 or IPv6. A `void *` holds a sockaddr_in or a sockaddr_in6. */

#include "util/cleanup.h"

#include <netinet/in.h>
#include <stdbool.h>

/* A numeric address without a port. -EINVAL. */
_must_check_ int address_parse(const char *text, struct sockaddr_storage *ret);
/* Without its port; "" if it is of neither family. Returns `ret`. */
const char *address_format(const void *address, char ret[INET6_ADDRSTRLEN]);
/* As address_text(), of who has connected: a socket for both families maps IPv4 into IPv6. */
void address_format_unmapped(const struct sockaddr_storage *address, char ret[INET6_ADDRSTRLEN]);
/* For bind(), connect() and sendto(). */
socklen_t address_size(const struct sockaddr_storage *address);
void address_set_port(struct sockaddr_storage *address, uint16_t port);
/* Whether two are of the same host. Ports do not count; an IPv6 scope that is not told is any. */
bool address_equal(const void *a, const void *b);
/*
 * The kind of master that an interface has (IFLA_INFO_SLAVE_KIND) takes all that comes in there:
 * addresses of this node belong on the master. A vrf, say, leaves it to the interface.
 */
bool interface_is_port(const char *kind);

#endif
