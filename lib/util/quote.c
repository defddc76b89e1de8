/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/util/quote.h"

#include "lib/util/utf8.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MARK_LENGTH (sizeof QUOTE_OPEN - 1)
#define CUT_ENDING  UTF8_TRUNCATION_MARK QUOTE_CLOSE

static bool ends_in_quotation(const char *text)
{
	while ((text = strstr(text, QUOTE_OPEN)))
		if (!(text = strstr(text, QUOTE_CLOSE)))
			return true;
	return false;
}

static void close_cut_quotation(char *text, size_t size)
{
	size_t n = utf8_prefix_length(text, strlen(text), size - sizeof CUT_ENDING);

	text[n] = '\0';
	(void)snprintf(text + n, size - n, "%s",
		       ends_in_quotation(text) ? CUT_ENDING : UTF8_TRUNCATION_MARK);
}

void quote_program_output(char *ret, size_t size, const char *line)
{
	char *body = stpcpy(ret, *line ? QUOTE_OPEN : ""), *mark;
	size_t n = utf8_sanitize(body, size - 2 * MARK_LENGTH, line, strlen(line));

	while ((mark = strstr(body, QUOTE_OPEN) ?: strstr(body, QUOTE_CLOSE)))
		memset(mark, '?', MARK_LENGTH);
	if (line[n])
		close_cut_quotation(ret, size);
	else if (n > 0)
		memcpy(body + n, QUOTE_CLOSE, sizeof QUOTE_CLOSE);
}

void quote_clean_text(char *text, size_t size)
{
	size_t n = strnlen(text, size - 1);

	(void)utf8_sanitize(text, size, text, n);
	utf8_mark_truncation(text, size);
	if (ends_in_quotation(text))
		close_cut_quotation(text, size);
}

static const char *skip_quotation(const char *at, bool json)
{
	while (*at && *at != (json ? '"' : '\n')) {
		if (strncmp(at, QUOTE_CLOSE, MARK_LENGTH) == 0)
			return at + MARK_LENGTH;
		at += json && *at == '\\' && at[1] ? 2 : 1;
	}
	return at;
}

static char *hide_quotations(const char *text, bool json)
{
	size_t size = strlen(text) + 1;
	char *result, *end;
	const char *at;

	for (at = text; (at = strstr(at, QUOTE_OPEN)); at = skip_quotation(at, json))
		size += strlen(QUOTE_HIDDEN);
	end = result = malloc(size);
	if (!result)
		return NULL;
	for (; (at = strstr(text, QUOTE_OPEN)); text = skip_quotation(at, json))
		end = stpcpy(mempcpy(end, text, (size_t)(at - text)), QUOTE_HIDDEN);
	memcpy(end, text, strlen(text) + 1);
	return result;
}

char *quote_hide_in_text(const char *text)
{
	return hide_quotations(text, false);
}

char *quote_hide_in_json(const char *serialized)
{
	return hide_quotations(serialized, true);
}
