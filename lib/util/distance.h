/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_DISTANCE_H
#define HF_LIB_UTIL_DISTANCE_H

#include <stddef.h>

/* Levenshtein distance between two short names, used to suggest corrections for typos. */
size_t edit_distance(const char *a, const char *b);

/* The search for the name that a user has probably meant. Set `typed`, and zero the rest. */
struct nearest_name {
	const char *typed;
	char name[256]; /* the best name so far, or "" if none is similar enough */
	size_t distance;
};
/* A name is similar after a few edits, or if one of the two begins with the other. */
void nearest_name_offer(struct nearest_name *nearest, const char *name);

#endif
