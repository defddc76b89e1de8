/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/util/words.h"

#include <errno.h>
#include <string.h>

#define HARMLESS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+=:,./@%"

static bool is_one_of(char c, const char *characters)
{
	return c && strchr(characters, c);
}

/* Returns the end of the word, or NULL. *ret_end is the end of its text without the quotes. */
static char *unquote(char *at, const char *separators, char **ret_end)
{
	char *to = at, quote = '\0';

	for (; *at && (quote || !is_one_of(*at, separators)); at++) {
		if (*at == '\\' && quote != '\'' && is_one_of(at[1], quote ? "\"\\$`" : " '\""))
			*to++ = *++at;
		else if (quote ? *at == quote : is_one_of(*at, "'\""))
			quote = quote ? '\0' : *at;
		else
			*to++ = *at;
	}
	*ret_end = to;
	return quote ? NULL : at;
}

int words_take(char **rest, enum words_style style, const char **ret)
{
	const char *separators = style == WORDS_LIST ? "," : " \t\n";
	char *word = *rest + strspn(*rest, style == WORDS_LIST ? ", " : separators), *next, *end;

	if (!*word)
		return 0;
	if (style == WORDS_COMMAND || is_one_of(*word, "'\"")) {
		next = unquote(word, separators, &end);
	} else {
		next = end = word + strcspn(word, separators);
		while (end[-1] == ' ')
			end--;
	}
	if (!next)
		return -EINVAL;
	*rest = next + (*next != '\0');
	*end = '\0';
	*ret = word;
	return 1;
}

static bool needs_quotes(enum words_style style, const char *word)
{
	if (!*word)
		return true;
	if (style == WORDS_COMMAND)
		return word[strspn(word, HARMLESS)];
	return strchr(word, ',') || is_one_of(*word, " '\"") || word[strlen(word) - 1] == ' ';
}

void words_print(FILE *out, enum words_style style, const char *word, bool is_first)
{
	if (!is_first)
		(void)fputc(style == WORDS_LIST ? ',' : ' ', out);
	if (!needs_quotes(style, word)) {
		(void)fputs(word, out);
		return;
	}
	(void)fputc('\'', out);
	for (const char *at = word; *at; at++)
		if (*at == '\'')
			(void)fputs("'\\''", out);
		else
			(void)fputc(*at, out);
	(void)fputc('\'', out);
}
