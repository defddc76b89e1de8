/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_PAIR_H
#define HF_PAIR_H

/*
 * How much evidence one of two nodes with an arbiter needs to take a group, and how fast it may
 * collect it (docs/design/protocol.md, rule A5). The core enforces these figures; `config check`
 * derives its predictions from them.
 */

#include <stdint.h>

#define PAIR_ROUNDS_CLEAN    9U	 /* valid probe rounds, if no ping was lost */
#define PAIR_ROUNDS_PER_LOSS 4U	 /* more of them for each lost ping */
#define PAIR_RECENT_PINGS    50U /* regular pings whose loss counts as well */
#define PAIR_ROUNDS_MAX	     32U /* the upper limit, and the number if the peer has just replied */
#define PAIR_ROUNDS_A_GROUP  2U	 /* at least, for groups that the peer is not known to run */
#define PAIR_CLAIM_ROUNDS    3U	 /* a claim sends three probes, and is charged for them */
#define PAIR_ROUND_MIN_US    UINT64_C(40000)
#define PAIR_LOSSY_PERCENT   10U /* beyond twice the peer's loss: a node is lossy (rule A8) */

/* The shortest time between the starts of two probe rounds, in microseconds. */
static inline uint64_t pair_probe_interval_us(uint64_t timeout_us)
{
	return timeout_us / 10 > PAIR_ROUND_MIN_US ? timeout_us / 10 : PAIR_ROUND_MIN_US;
}

#endif
