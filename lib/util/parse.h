/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_PARSE_H
#define HF_LIB_UTIL_PARSE_H

/* Parsing of numbers and durations from users. Pure. */

#include "lib/util/cleanup.h"

#include <stddef.h>
#include <stdint.h>

/*
 * Parses a string that consists of a decimal number only. Returns -EINVAL if it does not, and
 * -ERANGE if the number is outside min..max.
 */
_must_check_ int parse_u64(const char *s, uint64_t min, uint64_t max, uint64_t *ret_value);

/*
 * Duration with a mandatory unit: us, ms, s, m, h or d ("500ms", "2 s", "1.5s"); a bare 0 is
 * accepted. At most 3 decimals. -EINVAL (no number or unknown unit), -ERANGE (over 365 days).
 */
_must_check_ int parse_duration_us(const char *s, uint64_t *ret_us);

#define DURATION_STRLEN 32
/* Shortest exact text that parse_duration_us() reads back as the same value. Returns `buf`. */
char *format_duration(char buf[DURATION_STRLEN], uint64_t us);
/*
 * Formats a rounded duration for display: "300 ms", "1.5 s", "5 min", "2 h", "3 days". Returns
 * `buf`.
 */
char *format_time_span(char buf[DURATION_STRLEN], uint64_t us);

/*
 * Parses a size with a unit into bytes ("100GiB", "1.5T"). M, G, T, MiB, GiB and TiB are powers of
 * 1024; MB, GB and TB are powers of 1000. Returns 0, -EINVAL, or -ERANGE (over 2^62).
 */
_must_check_ int parse_size(const char *s, uint64_t *ret_bytes);

#define SIZE_STRLEN 32
/* Shortest exact text that parse_size() reads back as the same value (whole MiB). Returns `buf`. */
char *format_size(char buf[SIZE_STRLEN], uint64_t bytes);

/*
 * A name for a node, group, resource or monitor: 1..31 of A-Z a-z 0-9 _ - . and not starting
 * with '-' or '.'. Returns 0 or -EINVAL.
 */
_must_check_ int parse_object_name(const char *s);

#endif
