/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/config/scan.h"

#include "lib/util/conftext.h"

#include <ctype.h>
#include <string.h>

/* An unclosed string or comment extends to the end of the text. */
static const char *skip_token(const char *at)
{
	return (*at ? conftext_token_end(at) : NULL) ?: strchr(at, '\0');
}

const char *scan_skip_blank(const char *at)
{
	while (isspace((unsigned char)*at) || *at == '#' || *at == '/')
		at = skip_token(at);
	return at;
}

bool scan_is_name(const char *at, const char *name)
{
	size_t n = strlen(name);

	return strncmp(at, name, n) == 0 && skip_token(at) == at + n;
}

const char *scan_find_value(const char *at)
{
	at = scan_skip_blank(skip_token(at)); /* "=" or ":" */
	return scan_skip_blank(skip_token(at));
}

const char *scan_skip_value(const char *at)
{
	const char *end = at;
	int depth = 0;

	while (*at) {
		bool is_string = *at == '"';

		depth += !!strchr("([{", *at) - !!strchr(")]}", *at);
		end = skip_token(at);
		at = scan_skip_blank(end);
		/* libconfig joins adjacent strings. */
		if (depth <= 0 && !(is_string && *at == '"'))
			break;
	}
	return end;
}

const char *scan_skip_setting(const char *at)
{
	const char *end = scan_skip_value(scan_find_value(at)), *next = scan_skip_blank(end);

	return *next == ';' || *next == ',' ? next + 1 : end;
}

const char *scan_find_setting(const char *at, const char *key)
{
	at = scan_skip_blank(at);
	while (isalpha((unsigned char)*at) && !scan_is_name(at, key))
		at = scan_skip_blank(scan_skip_setting(at));
	return at;
}

const char *scan_next_entry(const char *at)
{
	at = scan_skip_blank(*at == '(' ? at + 1 : scan_skip_value(at));
	if (*at == ',')
		at = scan_skip_blank(at + 1);
	return *at == '{' ? at : NULL;
}

/* A name has no character that needs an escape, but it may be split into several strings. */
static bool is_string_equal(const char *at, const char *text)
{
	if (*at != '"')
		return false;
	for (const char *end; *at == '"'; at = scan_skip_blank(end)) {
		size_t n;

		end = conftext_token_end(at);
		if (!end)
			return false;
		n = (size_t)(end - at) - 2;
		if (strncmp(at + 1, text, n) != 0)
			return false;
		text += n;
	}
	return !*text;
}

const char *scan_find_entry(const char *list, const char *name)
{
	for (const char *entry = list; (entry = scan_next_entry(entry));) {
		const char *setting = scan_find_setting(entry + 1, "name");

		if (scan_is_name(setting, "name") &&
		    is_string_equal(scan_find_value(setting), name))
			return entry;
	}
	return NULL;
}
