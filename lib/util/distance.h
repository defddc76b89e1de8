/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_DISTANCE_H
#define HF_LIB_UTIL_DISTANCE_H

#include <stddef.h>

/* Levenshtein distance between two short names, used to suggest corrections for typos. */
size_t edit_distance(const char *a, const char *b);

#endif
