/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_LINES_H
#define HF_LIB_UTIL_LINES_H

/* Removes the differences between the text files that the editors of various systems save. */

#include <stddef.h>

/* Returns the text after its UTF-8 byte order mark, if it has one. */
const char *lines_skip_bom(const char *text);

enum lone_cr { LONE_CR_ENDS_LINE, LONE_CR_STAYS };

/*
 * Removes the byte order mark and turns each line end into '\n', in place. `text` has `n` bytes and
 * a NUL. Returns the new length. The bytes that become free are zeroed, so the text may be secret.
 */
size_t lines_normalize(char *text, size_t n, enum lone_cr lone_cr);

#endif
