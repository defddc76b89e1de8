/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_PARSE_H
#define HF_LIB_UTIL_PARSE_H

/* Parses and formats the numbers, durations, sizes and names that users enter. */

#include "lib/util/cleanup.h"

#include <stddef.h>
#include <stdint.h>

/*
 * Parses a decimal number. Returns -EINVAL if the string contains anything else, and -ERANGE if the
 * number is outside min..max.
 */
_must_check_ int parse_u64(const char *s, uint64_t min, uint64_t max, uint64_t *ret_value);

/* Returns 1 for true, yes, on or 1, and 0 for false, no, off or 0, in any case; else -EINVAL. */
_must_check_ int parse_boolean(const char *s);

/*
 * Parses a duration such as "500ms", "1.5 sec", "2 Hours" or "1h 30min". The units are us, ms, s,
 * m, h, d, w and y (365 days), or their names. A number has at most three decimals, and only 0 may
 * omit the unit. Returns 0, -EINVAL, or -ERANGE if the duration exceeds 100 years.
 */
_must_check_ int parse_duration_us(const char *s, uint64_t *ret_us);
/* For an invalid duration with two readings, returns a static text with the way out; else NULL. */
const char *parse_explain_ambiguity(const char *s);

#define DURATION_STRLEN 32
/*
 * Formats a duration as the shortest text that parse_duration_us() reads back as exactly the same
 * value. Returns `buf`.
 */
char *format_duration(char buf[DURATION_STRLEN], uint64_t us);
/*
 * Formats a rounded duration for display: "300 ms", "1.5 s", "5 min", "2 h", "3 days". Returns
 * `buf`.
 */
char *format_time_span(char buf[DURATION_STRLEN], uint64_t us);

/*
 * Parses a size with a unit into bytes ("100GiB", "1.5t"). M, G, T, MiB, GiB and TiB are powers of
 * 1024; MB, GB and TB are powers of 1000. Returns 0, -EINVAL, or -ERANGE (over 2^62).
 */
_must_check_ int parse_size(const char *s, uint64_t *ret_bytes);

#define SIZE_STRLEN 32
/*
 * Formats a size, which must be a whole number of MiB, as the shortest text that parse_size() reads
 * back as exactly the same value. Returns `buf`.
 */
char *format_size(char buf[SIZE_STRLEN], uint64_t bytes);

/*
 * Validates the name of a node, group, resource or monitor. It must have 1 to 31 characters, each a
 * letter, a digit, '_', '-' or '.', and must not start with '-' or '.'. Returns 0 or -EINVAL.
 */
_must_check_ int parse_object_name(const char *s);

#endif
