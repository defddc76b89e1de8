/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Access to the system clocks. */
#include "lib/util/clock.h"

#include <time.h>

static uint64_t read_clock_us(clockid_t id)
{
	struct timespec ts = {0};

	(void)clock_gettime(id, &ts); /* This cannot fail for the two clocks that we use. */
	return (uint64_t)ts.tv_sec * USEC_PER_SEC + (uint64_t)ts.tv_nsec / 1000;
}

ha_time clock_boottime(void)
{
	return (ha_time){read_clock_us(CLOCK_BOOTTIME)};
}

uint64_t clock_wall_us(void)
{
	return read_clock_us(CLOCK_REALTIME);
}
