/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_HEX_H
#define HF_LIB_UTIL_HEX_H

/* Conversion between bytes and lower-case hexadecimal digits. */

#include "lib/util/cleanup.h"

#include <stddef.h>

/*
 * Writes `n` bytes as a NUL-terminated hexadecimal string. `ret` must have space for 2 * n + 1
 * characters.
 */
void hex_encode(const void *data, size_t n, char *ret);
/* Decodes exactly 2 * n digits into `n` bytes. Returns 0 or -EINVAL. */
_must_check_ int hex_decode(const char *text, size_t n, void *ret);

#endif
