/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_WORDS_H
#define HF_LIB_UTIL_WORDS_H

/* Lists of words in one line, as people type them. Splitting what was printed gives the words. */

#include "lib/util/cleanup.h"

#include <stdbool.h>
#include <stdio.h>

enum words_style {
	/* As in a shell, but nothing is expanded. A backslash escapes only a blank or a quote. */
	WORDS_COMMAND,
	/* With commas. Only a word that begins with a quote is read as in a shell. */
	WORDS_LIST,
};

/*
 * Takes the next word from *rest, which it overwrites. Returns 1, 0 at the end, or -EINVAL if a
 * quotation is not closed.
 */
_must_check_ int words_take(char **rest, enum words_style style, const char **ret);
/* Prints the separator too, unless the word is the first. A shell reads WORDS_COMMAND alike. */
void words_print(FILE *out, enum words_style style, const char *word, bool is_first);

#endif
