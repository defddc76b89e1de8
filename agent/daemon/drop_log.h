/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_DROP_LOG_H
#define HF_AGENT_DAEMON_DROP_LOG_H

/*
 * Rate-limited logging of dropped datagrams. Any host that can reach the port can send invalid
 * datagrams, so at most one line per minute reports their number. This module only formats the line
 * and does no I/O.
 */

#include "include/hb.h"
#include "lib/util/time.h"

#define DROP_LOG_INTERVAL_US (60 * USEC_PER_SEC)
#define DROP_LOG_TEXT_SIZE   448

struct drop_log {
	uint64_t logged[HB_DROP_REASON_COUNT_]; /* drop counters at the time of the last log line */
	ha_time next_at;			/* earliest time of the next line */
};

/*
 * Returns true and fills `text` if a log line is due. `counts` are the totals since the daemon
 * started, by reason.
 */
bool drop_log_format_if_due(struct drop_log *drop_log, const uint64_t counts[HB_DROP_REASON_COUNT_],
			    ha_time now, char text[DROP_LOG_TEXT_SIZE]);

#endif
