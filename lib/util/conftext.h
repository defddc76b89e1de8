/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_CONFTEXT_H
#define HF_LIB_UTIL_CONFTEXT_H

/*
 * Checks configuration text before libconfig parses it, and rejects input that the library would
 * mishandle silently or process slowly:
 *
 * - included files, which the configuration hash would not cover;
 * - numbers that would be truncated to 32 bits;
 * - strings that would be cut off at a NUL;
 * - unclosed comments, and comments that hide settings behind a carriage return;
 * - huge groups of keys, whose names libconfig compares pairwise;
 * - unbounded nesting.
 *
 * Syntax checking is left to the library. These functions perform no I/O.
 */

#include "lib/util/cleanup.h"

#include <stdbool.h>
#include <stddef.h>

struct conftext_problem {
	unsigned int line; /* 0 if the problem concerns no particular line. */
	char errmsg[160];
};

/*
 * Converts the `n` bytes of a file, in place, to the text that all nodes store: without a byte
 * order mark, and with '\n' as the line end. Returns the new length.
 */
size_t conftext_normalize(char *text, size_t n);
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
/* Blanks out the comma after the last element of each list, which libconfig 1.5 rejects. */
void conftext_remove_trailing_commas(char *text);
/*
 * Returns the likely cause of a syntax error in this line, or NULL. The result is a static string,
 * so it never reveals a secret in the text.
 */
const char *conftext_diagnose_line(const char *text, unsigned int line);

/*
 * A configuration text has two parts. The administrator writes the first. The daemons write the
 * managed part at its end, and may change it at any time, for example to purge a deleted volume.
 */
#define CONFIG_MANAGED_HEADER \
	"# Holdfast writes what follows. To change it: holdfast volume --help\n"

/* Returns the start of the managed part in `text`, or the end of the text if there is none. */
const char *conftext_find_managed_part(const char *text);
/* Whether two texts are equal outside their managed parts, apart from a final newline. */
bool conftext_admin_parts_equal(const char *a, const char *b);

#endif
