/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_CONFWRITE_H
#define HF_LIB_UTIL_CONFWRITE_H

/*
 * The writer for all generated configuration text. Root applies that text, but other parties choose
 * some of its strings: the name of a directory, the reply of a BMC, or the label of a disk.
 *
 * Syntax can come only from the format, which supports %u and %s. Each %s must be inside quotation
 * marks, and its argument is escaped. Any other format is a programming error and aborts.
 */

#include <stdio.h>

/* Write errors are left in the stream's error indicator. */
void confwrite_print(FILE *out, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Returns the text, which the caller frees, or NULL if out of memory. */
char *confwrite_format(const char *format, ...) __attribute__((format(printf, 1, 2)));

#endif
