/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_UTF8_H
#define HF_LIB_UTIL_UTF8_H

/* Validates and sanitizes untrusted UTF-8 text before it is displayed or put into JSON. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/*
 * Decodes the character at `s`, reading at most `n` bytes. Returns its length (1 to 4) and stores
 * its code point. Returns 0 if the input is empty, invalid or truncated.
 */
size_t utf8_decode_char(const char *s, size_t n, uint32_t *ret_code);

/*
 * Returns the length (1 to 4) of the printable character at `s`, reading at most `n` bytes. Returns
 * 0 for a control character and for empty, invalid or truncated input.
 */
size_t utf8_printable_length(const char *s, size_t n);

/*
 * Copies as many whole characters of the `n` input bytes as fit, replacing unprintable bytes with
 * '?'. Returns the length of the result without its NUL. `to` may be `from`.
 */
size_t utf8_sanitize(char *to, size_t size, const char *from, size_t n);

/*
 * Returns the length of the longest prefix of at most `max` bytes that ends on a character
 * boundary, or `n` if there is no such prefix.
 */
size_t utf8_prefix_length(const char *s, size_t n, size_t max);

#define UTF8_TRUNCATION_MARK "[...]"
/*
 * If `text` fills its buffer of `size` bytes, and so has probably been truncated, replaces its last
 * characters with UTF8_TRUNCATION_MARK. The buffer must be larger than the mark.
 */
void utf8_mark_truncation(char *text, size_t size);
/* Like snprintf(), followed by utf8_mark_truncation(). */
__attribute__((format(printf, 3, 4))) void utf8_format(char *to, size_t size, const char *format,
						       ...);

/* Returns true if all characters of `s` are printable. */
bool utf8_is_printable(const char *s);

#endif
