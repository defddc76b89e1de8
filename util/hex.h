/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_UTIL_HEX_H
#define HF_UTIL_HEX_H

/* Bytes as hexadecimal digits, in lower case. Pure. */

#include "util/cleanup.h"

#include <stddef.h>

/* `ret` has room for 2 * n + 1. */
void hex_encode(const void *data, size_t n, char *ret);
/* `n` bytes out of just so many digits. -EINVAL. */
_must_check_ int hex_decode(const char *text, size_t n, void *ret);

#endif
