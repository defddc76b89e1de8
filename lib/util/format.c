/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Durations, sizes and times for people. */
#include "lib/util/format.h"

#include "lib/util/parse.h"

#include <assert.h>
#include <stdio.h>
#include <time.h>

char *text_format_duration(char *text, int64_t us)
{
	static_assert(DURATION_STRLEN <= TEXT_VALUE_SIZE, "it fits");
	return format_time_span(text, us > 0 ? (uint64_t)us : 0);
}

char *text_format_bytes(char *text, int64_t bytes)
{
	static const char *const units[] = {"MiB", "GiB", "TiB"};
	double value = (double)bytes / (1 << 20);
	size_t i = 0;

	for (; i < 2 && value >= 1000; i++)
		value /= 1024;
	snprintf(text, TEXT_VALUE_SIZE, value < 10 ? "%.2g %s" : "%.4g %s", value, units[i]);
	return text;
}

char *text_format_timestamp(char *text, int64_t wall_us, bool ms)
{
	time_t seconds = (time_t)(wall_us / 1000000);
	struct tm tm;
	size_t n = wall_us >= 0 && localtime_r(&seconds, &tm)
			   ? strftime(text, TEXT_VALUE_SIZE, "%Y-%m-%d %H:%M:%S", &tm)
			   : 0;

	if (n == 0)
		snprintf(text, TEXT_VALUE_SIZE, "%*s", ms ? 23 : 19, "-");
	else if (ms)
		snprintf(text + n, TEXT_VALUE_SIZE - n, ".%03d", (int)(wall_us % 1000000 / 1000));
	return text;
}
