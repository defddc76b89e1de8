/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the rate-limited log message about dropped heartbeat packets. */
#include "agent/daemon/drop_log.h"
#include "tests/unit/test.h"

#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

TEST(logged_at_once_then_once_a_minute)
{
	uint64_t counts[HB_DROP_REASON_COUNT_] = {0};
	struct drop_log refusals = {0};
	char text[DROP_LOG_TEXT_SIZE];
	ha_time now = {.us = 5 * USEC_PER_SEC};

	assert_false(drop_log_format_if_due(&refusals, counts, now, text));
	counts[HB_DROP_KEY] = 1;
	assert_true(drop_log_format_if_due(&refusals, counts, now, text));
	assert_string_equal(text, "ignored 1 invalid packet on the heartbeat port: 1 key");
	counts[HB_DROP_KEY] += 7;
	counts[HB_DROP_SIZE] = 2;
	now = ha_time_add(now, DROP_LOG_INTERVAL_US - 1);
	assert_false(drop_log_format_if_due(&refusals, counts, now, text));
	now = ha_time_add(now, 1);
	assert_true(drop_log_format_if_due(&refusals, counts, now, text));
	assert_string_equal(text, "ignored 9 invalid packets on the heartbeat port: 2 size 7 key");
	now = ha_time_add(now, DROP_LOG_INTERVAL_US);
	assert_false(drop_log_format_if_due(&refusals, counts, now, text));
	counts[HB_DROP_PROBE] = 100; /* probes from a peer whose BPF programs loaded first */
	assert_false(drop_log_format_if_due(&refusals, counts, now, text));
}

TEST(largest_numbers_fit)
{
	uint64_t counts[HB_DROP_REASON_COUNT_];
	struct drop_log refusals = {0};
	char text[DROP_LOG_TEXT_SIZE];

	for (size_t r = 0; r < HB_DROP_REASON_COUNT_; r++)
		counts[r] = UINT64_MAX / HB_DROP_REASON_COUNT_;
	assert_true(drop_log_format_if_due(&refusals, counts, HA_TIME_ZERO, text));
	assert_true(strlen(text) < sizeof text);
	assert_non_null(strstr(text, hb_drop_reason_to_string(HB_DROP_STALE)));
	assert_null(strstr(text, hb_drop_reason_to_string(HB_DROP_PROBE)));
}
