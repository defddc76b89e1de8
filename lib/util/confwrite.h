/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_CONFWRITE_H
#define HF_LIB_UTIL_CONFWRITE_H

/*
 * Writes generated configuration text safely. The configuration is applied as root, but may contain
 * untrusted strings, such as a directory name, a BMC's reply or a disk label.
 *
 * Arguments are escaped, so that they cannot inject configuration syntax. The format string
 * supports only %u and %s, and each %s must be inside quotation marks. Any other format is a
 * programming error and aborts.
 */

#include <stdio.h>

/* Writes formatted configuration text to `out`. Use ferror() to detect write errors. */
void confwrite_print(FILE *out, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
