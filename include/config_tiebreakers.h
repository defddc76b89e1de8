/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CONFIG_TIEBREAKERS_H
#define HF_CONFIG_TIEBREAKERS_H

/*
 * Tiebreakers are the external parties that decide whether a node may run services: an arbiter,
 * etcd or a quorum disk. Each is tested before a configuration that uses it is applied
 * (docs/design/operations.md, C8).
 */

#include "include/config.h"

/*
 * The minimum interval between periodic pings to one arbiter, regardless of state and settings
 * (A20). The interval allows 25 pings per second. Address probes (A5) add further pings, up to a
 * total of 34 per second.
 */
#define ARBITER_PING_GAP_US (40 * USEC_PER_MSEC)

enum config_tiebreaker {
	TIEBREAKER_ARBITER = 1,
	TIEBREAKER_ETCD = 2,
	TIEBREAKER_DISK = 4,
	TIEBREAKER_WATCHDOG = 8, /* It breaks no tie, but is tested at the same time (W7). */
};
/* Returns a mask of enum config_tiebreaker: the tiebreakers that `to` adds or changes. */
unsigned int config_changed_tiebreakers(const struct config *from, const struct config *to);
/*
 * In a cluster with an arbiter, checks that each group's floating IPs can be probed with ARP or
 * neighbour discovery (A5). Reports an error if all floating IPs of a group are on local interfaces
 * that support neither. This error does not keep the daemon from starting.
 */
void config_check_fips_probeable(const struct config *config, struct config_report *report);
/*
 * Pings all arbiters and waits for the replies. With `must_answer`, it is an error if none replies.
 */
void config_ping_arbiters(const struct config *config, bool must_answer,
			  struct config_report *report);

/*
 * Reports an error if `to` changes the LVM volume group while `node` has replicas in the old group,
 * because those replicas would no longer be found. NODE_NONE checks all nodes.
 */
void config_check_storage_change(const struct config *from, const struct config *to, uint8_t node,
				 struct config_report *report);

#endif
