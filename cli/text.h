/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_TEXT_H
#define HF_CLI_TEXT_H

/*
 * Safe printing of untrusted strings. Control characters, invalid UTF-8 and bidirectional marks are
 * escaped, as in \x1b or \u202e, and NULL is printed as "?".
 */

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

/*
 * Like fprintf(), but escapes every %s and counts its width in columns ("%-8s", "%-*s"). It also
 * supports %c and numbers.
 */
void text_printf(FILE *f, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* text_printf_color() is text_printf() in a color, provided that `use` is set. */
enum text_color { TEXT_PLAIN, TEXT_GOOD, TEXT_WARNING, TEXT_BAD, TEXT_BOLD, TEXT_COLOR_COUNT_ };
void text_printf_color(FILE *f, bool use, enum text_color color, const char *format, ...)
	__attribute__((format(printf, 4, 5)));
void text_put_escaped(FILE *f, const char *s);
void text_put_joined(FILE *f, const json_t *names, const char *between);
/* Like text_put_escaped(), but keeps newlines and tabs. */
void text_put_lines(FILE *f, const char *s);
/* Prints at most `max` columns and returns the number printed. */
size_t text_put_truncated(FILE *f, const char *s, size_t max);
/* Like text_put_truncated(), but pads with spaces to `width`. */
void text_put_padded(FILE *f, const char *s, size_t max, size_t width);
/* Returns the number of columns that text_put_escaped() would print. */
size_t text_display_width(const char *s);
void text_put_repeated(FILE *f, char c, size_t n);
/* Returns the largest width of `title` and of the field `key` in all `rows`. */
int text_max_field_width(const json_t *rows, const char *key, const char *title);
/* Wraps `s` between the columns `left` and `right`. The cursor must already be at `left`. */
void text_put_wrapped(FILE *f, const char *s, size_t left, size_t right);

/* These macros format a value into a buffer that lasts until the end of the enclosing block. */
#define TEXT_VALUE_SIZE 48
/* Examples: "300 ms", "1.5 s", "2 h". A negative value gives "0 s". */
#define text_duration(us) text_format_duration((char[TEXT_VALUE_SIZE]){0}, us)
/* "1.5 GiB", "100 GiB" */
#define text_bytes(bytes) text_format_bytes((char[TEXT_VALUE_SIZE]){0}, bytes)
/*
 * Gives "2026-11-24 16:30:01", optionally with ".123". An invalid time gives a right-aligned '-'.
 */
#define text_timestamp(wall_us)	   text_format_timestamp((char[TEXT_VALUE_SIZE]){0}, wall_us, false)
#define text_timestamp_ms(wall_us) text_format_timestamp((char[TEXT_VALUE_SIZE]){0}, wall_us, true)
char *text_format_duration(char *text, int64_t us);
char *text_format_bytes(char *text, int64_t bytes);
char *text_format_timestamp(char *text, int64_t wall_us, bool ms);

#define TEXT_ALL ((size_t)-1)

#endif
