/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_PAIR_H
#define HF_PAIR_H

/*
 * Takeover parameters for a two-node cluster with an arbiter (docs/design/protocol.md, A5). Before
 * a node takes over a group, it checks in several rounds that the group's floating IPs are free.
 * Each round consists of an ARP or ND probe and a ping to the arbiter. This file defines the number
 * and rate of the rounds, for the core and for the predictions of `config check`.
 */

#include <stdint.h>

#define PAIR_ROUNDS_CLEAN    9U /* valid probe rounds needed if no ping was lost */
#define PAIR_ROUNDS_PER_LOSS 4U /* additional rounds needed for each lost ping */
/*
 * The number of recent periodic pings that are examined. Lost pings among them increase the number
 * of probe rounds.
 */
#define PAIR_RECENT_PINGS 50U
/*
 * The maximum number of probe rounds. The maximum always applies if the peer has just replied to a
 * probe.
 */
#define PAIR_ROUNDS_MAX 32U
/* minimum number of probe rounds for each group that the peer is not known to run */
#define PAIR_ROUNDS_A_GROUP 2U
/*
 * The probe that precedes taking an address (RFC 5227) sends three packets, so the rate limit
 * counts it as three rounds.
 */
#define PAIR_CLAIM_ROUNDS 3U
#define PAIR_ROUND_MIN_US UINT64_C(40000)
/*
 * A node's network counts as lossy if its ping loss, in percent, is at least 2 * (the peer's loss)
 * + this value (A8).
 */
#define PAIR_LOSSY_PERCENT 10U
/* For this many timeouts after a heartbeat was missed, heartbeats also pass the gateway (A27). */
#define PAIR_DETOUR_TIMEOUTS 100U

/* The shortest time between the starts of two probe rounds, in microseconds. */
static inline uint64_t pair_probe_interval_us(uint64_t timeout_us)
{
	return timeout_us / 10 > PAIR_ROUND_MIN_US ? timeout_us / 10 : PAIR_ROUND_MIN_US;
}

#endif
