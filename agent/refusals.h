/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_REFUSALS_H
#define HF_AGENT_REFUSALS_H

/* Refused datagrams in the log: whoever can send to the port can cause them, so at most one line
 * a minute tells how many there were. Pure. */

#include "include/hb.h"
#include "util/time.h"

#define DROP_LOG_INTERVAL_US  (60 * USEC_PER_SEC)
#define DROP_LOG_TEXT_SIZE 448

struct drop_log {
	uint64_t logged[HB_DROP_REASON_COUNT_]; /* all zero: nothing yet */
	ha_time next_at;			  /* no line before */
};

/* `counts`: since the start of the agent, by reason. True, and the line, if one is due. */
bool drop_log_format_if_due(struct drop_log *drop_log, const uint64_t counts[HB_DROP_REASON_COUNT_], ha_time now,
		   char text[DROP_LOG_TEXT_SIZE]);

#endif
