/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_UTIL_CONFTEXT_H
#define HF_UTIL_CONFTEXT_H

/*
 * A look at the text of a configuration before libconfig reads it, for what the library would do
 * silently or slowly: include other files (which no hash would cover), cut numbers to 32 bits, drop
 * the rest of a string behind a NUL, take an unclosed comment for the end, compare every name of a
 * huge group with all others, recurse without bound. This is not a parser: syntax stays the
 * library's affair. Pure.
 */

#include "util/cleanup.h"

#include <stddef.h>

struct conftext_problem {
	unsigned int line; /* 0: of no line */
	char errmsg[160];
};

/* `name` stands in messages; `max`: bytes it may have. -EINVAL: *problem is the first one. */
_must_check_ int conftext_precheck(const char *name, const char *text, size_t max,
				struct conftext_problem *problem);
/* Where the token ends that begins at `at`, which is not the end of the text: a comment, string,
 * name, number, or any one character. NULL: a comment or string is not closed. */
const char *conftext_token_end(const char *at);

#endif
