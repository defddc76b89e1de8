/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_CONFTEXT_H
#define HF_LIB_UTIL_CONFTEXT_H

/*
 * Pre-check of configuration text before libconfig parses it. It rejects input that the library
 * would handle silently or slowly: included files (which no hash would cover), numbers that would
 * be truncated to 32 bits, strings that would be cut at a NUL, unclosed comments, huge groups
 * (whose names are compared pairwise) and unbounded nesting. Syntax checking is left to the
 * library. Pure.
 */

#include "lib/util/cleanup.h"

#include <stddef.h>

struct conftext_problem {
	unsigned int line; /* 0 if the problem concerns no particular line. */
	char errmsg[160];
};

/*
 * Checks `text`, which may be at most `max` bytes long. `name` is used in messages. Returns 0, or
 * -EINVAL with the first problem in *problem.
 */
_must_check_ int conftext_precheck(const char *name, const char *text, size_t max,
				   struct conftext_problem *problem);
/*
 * Returns the end of the token that starts at `at`, which must not be the end of the text. A token
 * is a comment, string, name, number or any other single character. Returns NULL for an unclosed
 * comment or string.
 */
const char *conftext_token_end(const char *at);

#endif
