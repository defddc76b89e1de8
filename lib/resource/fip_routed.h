/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_FIP_ROUTED_H
#define HF_LIB_RESOURCE_FIP_ROUTED_H

/* The parts of the floating IP driver that concern routed addresses (docs/design/bgp.md). */

#include "include/resource.h"

/*
 * Returns the lifetime, in seconds, of a routed address that the lease filter protects. The kernel
 * then removes the address even if the daemon and the guard have both failed. Returns 0 for an
 * address that is not routed.
 */
uint32_t fip_routed_lifetime_s(const struct config *config, const struct net_fip_config *fip);

/*
 * Warns if this machine may hold a routed address but cannot announce it. Blocks while the routing
 * daemon is queried.
 */
void fip_routed_check_on_machine(const struct config *config, struct config_report *report);

#endif
