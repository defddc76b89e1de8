/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_UTIL_UTF8_H
#define HF_UTIL_UTF8_H

/* Text from programs and files that is to be shown or put into JSON. Pure. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Length of the character at `s`, of which `n` bytes may be read: 1 to 4, and what it is. 0: there
 * is none, or it is broken or cut. */
size_t utf8_decode_char(const char *s, size_t n, uint32_t *ret_code);

/*
 * Length of the character at `s`, of which `n` bytes may be read: 1 to 4. 0 if there is none that
 * may be shown: a control character, broken or cut UTF-8, or n is 0.
 */
size_t utf8_printable_length(const char *s, size_t n);

/* Copies as much of `n` bytes as fits, with '?' for what may not be shown; no character is cut.
 * Returns the length, without the NUL. */
size_t utf8_sanitize(char *to, size_t size, const char *from, size_t n);

/* How many of `n` bytes are the first part of at most `max`, which does not end within a character;
 * all if there is none. */
size_t utf8_prefix_length(const char *s, size_t n, size_t max);

/* All characters of `s` may be shown. */
bool utf8_is_printable(const char *s);

#endif
