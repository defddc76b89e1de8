/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_TEXT_H
#define HF_CLI_TEXT_H

/*
 * Printing of strings that others made, NULL as "?". No control character, no invalid UTF-8 and
 * none of the characters that turn the direction of text reaches the terminal: they are shown as
 * \x1b or \u202e.
 */

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

/* As fprintf(), but so is every %s, with its width in columns ("%-8s", "%-*s"). It knows %c and
 * numbers. */
void text_printf(FILE *f, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* The same in a colour, if `use`. */
enum text_color { TEXT_PLAIN, TEXT_GOOD, TEXT_WARNING, TEXT_BAD, TEXT_BOLD, TEXT_COLOR_COUNT_ };
void text_printf_color(FILE *f, bool use, enum text_color color, const char *format, ...)
	__attribute__((format(printf, 4, 5)));
void text_put_escaped(FILE *f, const char *s);
void text_put_joined(FILE *f, const json_t *names, const char *between);
/* Keeps line ends and tabs. */
void text_put_lines(FILE *f, const char *s);
/* At most `max` characters of it. Returns how many columns were printed. */
size_t text_put_truncated(FILE *f, const char *s, size_t max);
/* As text_put_cut(), filled up with blanks to `width`. */
void text_put_padded(FILE *f, const char *s, size_t max, size_t width);
/* Columns that text_put() needs. */
size_t text_display_width(const char *s);
void text_put_repeated(FILE *f, char c, size_t n);
/* Columns that the widest of `title` and of the members `key` of `rows` needs. */
int text_max_field_width(const json_t *rows, const char *key, const char *title);
/* Words of `s` between columns `left` and `right`; the first line has been begun at `left`. */
void text_put_wrapped(FILE *f, const char *s, size_t left, size_t right);

/* Values in words, which last until the end of the block. */
#define TEXT_VALUE_SIZE 48
/* "300 ms", "1.5 s", "2 h"; less than nothing is "0 s". */
#define text_duration(us) text_format_duration((char[TEXT_VALUE_SIZE]){0}, us)
/* "1.5 GiB", "100 GiB" */
#define text_bytes(bytes) text_format_bytes((char[TEXT_VALUE_SIZE]){0}, bytes)
/* "2026-11-24 16:30:01", and with ".123"; a '-' in its last column: not valid. */
#define text_timestamp(wall_us)    text_format_timestamp((char[TEXT_VALUE_SIZE]){0}, wall_us, false)
#define text_timestamp_ms(wall_us) text_format_timestamp((char[TEXT_VALUE_SIZE]){0}, wall_us, true)
char *text_format_duration(char *text, int64_t us);
char *text_format_bytes(char *text, int64_t bytes);
char *text_format_timestamp(char *text, int64_t wall_us, bool ms);

#define TEXT_ALL ((size_t)-1)

#endif
