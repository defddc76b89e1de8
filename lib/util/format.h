/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_FORMAT_H
#define HF_LIB_UTIL_FORMAT_H

#include <stdbool.h>
#include <stdint.h>

/* These macros format a value into a buffer that lasts until the end of the enclosing block. */
#define TEXT_VALUE_SIZE 48
/*
 * Formats a duration given in microseconds, such as "300 ms", "1.5 s" or "2 h". A negative value
 * gives "0 s".
 */
#define text_duration(us) text_format_duration((char[TEXT_VALUE_SIZE]){0}, us)
/* Formats a size, such as "1.5 GiB" or "100 GiB". */
#define text_bytes(bytes) text_format_bytes((char[TEXT_VALUE_SIZE]){0}, bytes)
/*
 * Formats a wall-clock time, such as "2026-11-24 16:30:01". text_timestamp_ms() appends
 * milliseconds. An invalid time gives a right-aligned '-'.
 */
#define text_timestamp(wall_us)	   text_format_timestamp((char[TEXT_VALUE_SIZE]){0}, wall_us, false)
#define text_timestamp_ms(wall_us) text_format_timestamp((char[TEXT_VALUE_SIZE]){0}, wall_us, true)
char *text_format_duration(char *text, int64_t us);
char *text_format_bytes(char *text, int64_t bytes);
char *text_format_timestamp(char *text, int64_t wall_us, bool ms);

#endif
