/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_TEXT_H
#define HF_CLI_TEXT_H

/*
 * Safe printing of untrusted strings. Control characters, invalid UTF-8 and bidirectional marks are
 * escaped, as in \x1b or \u202e, and NULL is printed as "?".
 */

#include "lib/util/format.h"

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

/*
 * Like fprintf(), but escapes every string argument, and measures field widths such as "%-8s" and
 * "%-*s" in terminal columns. Besides %s, only %c and the numeric conversions are supported.
 */
void text_printf(FILE *f, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* text_printf_color() works like text_printf(), and prints in the given color if `use` is true. */
enum text_color { TEXT_PLAIN, TEXT_GOOD, TEXT_WARNING, TEXT_BAD, TEXT_BOLD, TEXT_COLOR_COUNT_ };
void text_printf_color(FILE *f, bool use, enum text_color color, const char *format, ...)
	__attribute__((format(printf, 4, 5)));
void text_put_escaped(FILE *f, const char *s);
void text_put_joined(FILE *f, const json_t *names, const char *between);
/* Like text_put_escaped(), but keeps newlines and tabs. */
void text_put_escaped_multiline(FILE *f, const char *s);
/* Prints at most `max` columns and returns the number printed. */
size_t text_put_truncated(FILE *f, const char *s, size_t max);
/* Like text_put_truncated(), but pads with spaces to `width`. */
void text_put_padded(FILE *f, const char *s, size_t max, size_t width);
/* Returns the number of columns that text_put_escaped() would print. */
size_t text_display_width(const char *s);
void text_put_repeated(FILE *f, char c, size_t n);
/*
 * Returns the width of a table column: the largest display width among `title` and the field `key`
 * of all `rows`.
 */
int text_max_field_width(const json_t *rows, const char *key, const char *title);
/* Wraps `s` between the columns `left` and `right`. The cursor must already be at `left`. */
void text_put_wrapped(FILE *f, const char *s, size_t left, size_t right);

#define TEXT_ALL ((size_t)-1)

#endif
