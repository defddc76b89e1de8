/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_IPC_BGP_H
#define HF_IPC_BGP_H

/*
 * The interface of holdfast-bgp, the helper for routed floating IPs (docs/design/bgp.md).
 *
 *   holdfast-bgp watch RUN_DIRECTORY
 *       Standard input is a SOCK_SEQPACKET socket to the daemon, which sends struct bgp_settings
 *       and receives struct bgp_report. The helper exits when the socket is closed.
 *   holdfast-bgp check 4|6
 *       Prints a line for each problem of the BGP sessions for that IP version, with its remedy.
 *       Exits with 0 if the routing daemons could be examined.
 */

#include "include/event.h"
#include "include/net.h"
#include "lib/net/ip.h"

#include <string.h>

#define BGP_PROGRAM "holdfast-bgp"
/* The helper repeats an unchanged report after this time, to show that it is alive. */
#define BGP_REPORT_INTERVAL_US (2 * USEC_PER_SEC)

struct bgp_addresses {
	uint16_t n;
	struct net_ip list[NET_FIPS_MAX];
};

/*
 * Sent at the start and after each configuration change, together with the descriptor of the lease
 * (include/hb_lease.h).
 */
struct bgp_settings {
	bool realtime;
	struct bgp_addresses routed; /* the routed floating IPs that this node may hold */
};

enum bgp_family { BGP_IPV4, BGP_IPV6, BGP_FAMILY_COUNT_ };

static inline enum bgp_family bgp_family_from_af(int family)
{
	return family == AF_INET ? BGP_IPV4 : BGP_IPV6;
}

struct bgp_report {
	/* Why no session can carry addresses of each family, or "" if a session is established. */
	char problem[BGP_FAMILY_COUNT_][EVENT_TEXT_SIZE];
	/* Addresses that this node holds and that no established session announces. */
	struct bgp_addresses unannounced;
	/* Addresses that a session announces although this node does not hold them. */
	struct bgp_addresses stale;
	/* The sessions work, but the routing daemon does not notice added or removed addresses. */
	bool frozen;
};

#define BGP_FROZEN_TEXT \
	"FRR's zebra daemon is not responding, so routes cannot be announced or withdrawn"

static inline bool bgp_addresses_contain(const struct bgp_addresses *set, const struct net_ip *ip)
{
	for (uint16_t i = 0; i < set->n && i < NET_FIPS_MAX; i++)
		if (net_ip_equal(&set->list[i], ip))
			return true;
	return false;
}

/* Returns whether both lists have the same addresses in the same order. */
static inline bool bgp_addresses_equal(const struct bgp_addresses *a, const struct bgp_addresses *b)
{
	if (a->n != b->n)
		return false;
	for (uint16_t i = 0; i < a->n && i < NET_FIPS_MAX; i++)
		if (!net_ip_equal(&a->list[i], &b->list[i]))
			return false;
	return true;
}

static inline bool bgp_report_equal(const struct bgp_report *a, const struct bgp_report *b)
{
	return memcmp(a->problem, b->problem, sizeof a->problem) == 0 && a->frozen == b->frozen &&
	       bgp_addresses_equal(&a->unannounced, &b->unannounced) &&
	       bgp_addresses_equal(&a->stale, &b->stale);
}

#endif
