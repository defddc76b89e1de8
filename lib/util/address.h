/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_ADDRESS_H
#define HF_LIB_UTIL_ADDRESS_H

/*
 * Helpers for IPv4 and IPv6 socket addresses. A `void *` argument points to a sockaddr_in or a
 * sockaddr_in6.
 */

#include "lib/util/cleanup.h"

#include <netinet/in.h>
#include <stdbool.h>

/* Parses a numeric address without a port. Returns 0 or -EINVAL. */
_must_check_ int address_parse(const char *text, struct sockaddr_storage *ret);
/* Formats the address without its port, or as "" if it is neither IPv4 nor IPv6. Returns `ret`. */
const char *address_format(const void *address, char ret[INET6_ADDRSTRLEN]);
/*
 * Like address_format(), but prints an IPv4-mapped address as IPv4. A dual-stack socket reports its
 * IPv4 peers in the mapped form.
 */
void address_format_unmapped(const struct sockaddr_storage *address, char ret[INET6_ADDRSTRLEN]);
/* Returns the address length to pass to bind(), connect() and sendto(). */
socklen_t address_size(const struct sockaddr_storage *address);
void address_set_port(struct sockaddr_storage *address, uint16_t port);
/* Compares two addresses, ignoring their ports. An unset IPv6 scope ID matches any scope. */
bool address_equal(const void *a, const void *b);
/*
 * Returns true if the ports of this kind of master device (IFLA_INFO_SLAVE_KIND) pass all incoming
 * traffic to the master, so that addresses must be added to the master. This holds for bonds and
 * bridges, but not for a VRF.
 */
bool interface_is_port(const char *kind);

#endif
