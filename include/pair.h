/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_PAIR_H
#define HF_PAIR_H

/*
 * How much evidence a node of a two-node cluster with an arbiter needs before it takes over a
 * group, and how fast it may collect it (docs/design/protocol.md, A5). The evidence consists of
 * rounds of ARP or ND probes, each with a ping to the arbiter. The core enforces these figures, and
 * `config check` derives its predictions from them.
 */

#include <stdint.h>

#define PAIR_ROUNDS_CLEAN    9U	 /* valid probe rounds needed if no ping was lost */
#define PAIR_ROUNDS_PER_LOSS 4U	 /* additional rounds needed for each lost ping */
#define PAIR_RECENT_PINGS    50U /* number of recent periodic pings whose losses count as well */
/*
 * Upper limit on the number of probe rounds required. This many are also required if the peer has
 * just replied.
 */
#define PAIR_ROUNDS_MAX 32U
/* minimum number of probe rounds for each group that the peer is not known to run */
#define PAIR_ROUNDS_A_GROUP 2U
/* a claim sends three probes, and so counts as three rounds for the rate limit */
#define PAIR_CLAIM_ROUNDS 3U
#define PAIR_ROUND_MIN_US UINT64_C(40000)
/*
 * A node counts as lossy if its ping loss is at least twice its peer's plus this percentage (A8).
 */
#define PAIR_LOSSY_PERCENT 10U

/* The shortest time between the starts of two probe rounds, in microseconds. */
static inline uint64_t pair_probe_interval_us(uint64_t timeout_us)
{
	return timeout_us / 10 > PAIR_ROUND_MIN_US ? timeout_us / 10 : PAIR_ROUND_MIN_US;
}

#endif
