/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_NET_LOOPBACK_H
#define HF_LIB_NET_LOOPBACK_H

/* Access to the host addresses of the loopback interface, for processes without a struct net. */

#include "lib/net/ip.h"
#include "lib/util/cleanup.h"

/* The kernel gives the loopback interface this index in every network namespace. */
#define LOOPBACK_INDEX 1

/*
 * Lists the /32 and /128 addresses that have a lifetime. A routed floating IP always has one, and
 * an address that an administrator has added does not. Returns their number, or -errno. The caller
 * frees *ret, which is set only on success and may be NULL.
 */
_must_check_ int loopback_list_expiring_addresses(struct net_ip **ret);
/* Removes a /32 or /128 address. Returns 0, -EADDRNOTAVAIL if it is absent, or another -errno. */
_must_check_ int loopback_remove_address(const struct net_ip *ip);
/*
 * Sets the sysctls that keep the loopback addresses of this node out of ARP on all interfaces,
 * unless they do so already. Returns 0 or -errno.
 */
_must_check_ int loopback_hide_from_arp(void);

#endif
