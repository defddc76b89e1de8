/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_CLOCK_H
#define HF_LIB_UTIL_CLOCK_H

/*
 * Access to the system clocks. No other module reads a clock. Code that must be deterministic, such
 * as the core state machine and the codecs, must not include this header.
 */

#include "lib/util/time.h"

/* Returns CLOCK_BOOTTIME, which never jumps and keeps counting while the machine is suspended. */
ha_time clock_boottime(void);

/* Returns CLOCK_REALTIME in microseconds since 1970. Use it for display only. */
uint64_t clock_wall_us(void);

#endif
