/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Rate-limited logging of dropped datagrams. */
#include "agent/daemon/drop_log.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/*
 * Unanswered eBPF probes (HB_DROP_PROBE) are not counted as invalid packets. They only show that
 * this node has no BPF datapath, which is logged separately.
 */
bool drop_log_format_if_due(struct drop_log *drop_log, const uint64_t counts[HB_DROP_REASON_COUNT_],
			    ha_time now, char text[DROP_LOG_TEXT_SIZE])
{
	uint64_t total = 0;
	size_t n;

	for (unsigned int r = HB_OK + 1; r < HB_DROP_REASON_COUNT_; r++)
		total += r == HB_DROP_PROBE ? 0 : counts[r] - drop_log->logged[r];
	if (total == 0 || !ha_time_reached(drop_log->next_at, now))
		return false;
	n = (size_t)snprintf(text, DROP_LOG_TEXT_SIZE,
			     "ignored %" PRIu64 " invalid packet%s on the heartbeat port:", total,
			     total == 1 ? "" : "s");
	for (unsigned int r = HB_OK + 1; r < HB_DROP_REASON_COUNT_; r++) {
		uint64_t more = counts[r] - drop_log->logged[r];

		if (r != HB_DROP_PROBE && more > 0 && n < DROP_LOG_TEXT_SIZE)
			n += (size_t)snprintf(text + n, DROP_LOG_TEXT_SIZE - n, " %" PRIu64 " %s",
					      more,
					      hb_drop_reason_to_string((enum hb_drop_reason)r));
	}
	memcpy(drop_log->logged, counts, sizeof drop_log->logged);
	drop_log->next_at = ha_time_add(now, DROP_LOG_INTERVAL_US);
	return true;
}
