/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DECIDERS_H
#define HF_DECIDERS_H

/*
 * What decides outside of the nodes whether one of them may serve: an arbiter, etcd, a quorum disk.
 * None of it is put in force untried (docs/operations.md, C8).
 */

#include "include/config.h"

/*
 * Rule A20: the shortest time between two pings from holdfastd to one arbiter, in any state and
 * with any setting. That is 25 pings a second. Control pings (rule A5) can raise that to 34.
 */
#define ARBITER_PING_GAP_US (40 * USEC_PER_MSEC)

enum config_tiebreaker { TIEBREAKER_ARBITER = 1, TIEBREAKER_ETCD = 2, TIEBREAKER_DISK = 4 };
/* As bits of enum config_decider: those that are new or changed in `to`. */
unsigned int config_changed_tiebreakers(const struct config *from, const struct config *to);
/* With an arbiter: an error for each group whose floating IPs are all on interfaces of this machine
 * that have no neighbours (rule A5). A daemon still starts with such a configuration. */
void config_check_fips_probeable(const struct config *config, struct config_report *report);
/* Asks all arbiters, and waits for them. `must_answer`: one of them, or it is an error. */
void config_ping_arbiters(const struct config *config, bool must_answer,
			 struct config_report *report);

/* What must not change with a configuration: on `node` (NODE_NONE: on any) copies of volumes stay
 * where `to` looks for them. */
void config_check_storage_change(const struct config *from, const struct config *to, uint8_t node,
			  struct config_report *report);

#endif
