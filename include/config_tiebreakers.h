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
 * The shortest time between two periodic pings from holdfastd to one arbiter, in any state and with
 * any setting (A20). That is 25 pings a second. The extra pings that accompany address probes (A5)
 * can raise the rate to 34.
 */
#define ARBITER_PING_GAP_US (40 * USEC_PER_MSEC)

enum config_tiebreaker { TIEBREAKER_ARBITER = 1, TIEBREAKER_ETCD = 2, TIEBREAKER_DISK = 4 };
/* Returns a mask of enum config_tiebreaker: the tiebreakers that `to` adds or changes. */
unsigned int config_changed_tiebreakers(const struct config *from, const struct config *to);
/*
 * In a cluster with an arbiter, reports an error for each group whose floating IPs cannot be
 * probed, because they are all on interfaces of this machine that have no neighbours (A5). A daemon
 * still starts with such a configuration.
 */
void config_check_fips_probeable(const struct config *config, struct config_report *report);
/*
 * Pings all arbiters and waits for the replies. With `must_answer`, it is an error if none replies.
 */
void config_ping_arbiters(const struct config *config, bool must_answer,
			  struct config_report *report);

/*
 * Reports an error if `to` changes the LVM volume group so that existing replicas on `node`
 * (NODE_NONE: on any node) would no longer be found.
 */
void config_check_storage_change(const struct config *from, const struct config *to, uint8_t node,
				 struct config_report *report);

#endif
