/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "include/config_editor.h"

#include "lib/config/internal.h"
#include "lib/config/scan.h"
#include "lib/config/syntax.h"
#include "lib/util/conftext.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <string.h>

/* ---- finding an object ---- */

/* Where the key tables nest a section. The file is nested two deep at most. */
struct nesting {
	enum config_section outer;
	const char *key;
	int depth; /* the indentation of that key */
};

static struct nesting find_nesting(enum config_section section)
{
	for (enum config_section outer = 0; outer < CONFIG_SECTION_COUNT_; outer++)
		for (const struct config_key *key = config_section_keys[outer]; key->name; key++)
			if (!key->type && key->section == section)
				return (struct nesting){outer, key->name, outer != CONFIG_FILE};
	return (struct nesting){.key = ""};
}

/* Returns the value of `key` among `settings` if it begins with `bracket`. Either may be NULL. */
static const char *find_bracket(const char *settings, const char *key, char bracket)
{
	const char *at = settings ? scan_find_setting(settings, key) : "";

	return scan_is_name(at, key) && *scan_find_value(at) == bracket ? scan_find_value(at)
									: NULL;
}

/* Returns the opening brace of an object that is directly among `settings`, or NULL. */
static const char *find_child(const char *settings, enum config_section section, const char *name)
{
	const char *key = find_nesting(section).key, *list;

	if (!config_section_is_list(section))
		return find_bracket(settings, key, '{');
	list = find_bracket(settings, key, '(');
	return list && name ? scan_find_entry(list, name) : NULL;
}

static const char *find_group_of_resource(const char *text, const char *name)
{
	const char *group = find_bracket(text, find_nesting(CONFIG_GROUP).key, '(');

	while (group && (group = scan_next_entry(group)))
		if (find_child(group + 1, CONFIG_RESOURCE, name))
			return group;
	return NULL;
}

/* Returns the beginning of the settings among which the place's section is, or NULL. */
static const char *find_outer_settings(const char *text, struct config_place place)
{
	enum config_section outer = find_nesting(place.section).outer;
	const char *brace;

	if (outer == CONFIG_FILE)
		return text;
	brace = outer == CONFIG_GROUP && !place.group ? find_group_of_resource(text, place.name)
						      : find_child(text, outer, place.group);
	return brace ? brace + 1 : NULL;
}

static const char *find_object(const char *text, struct config_place place)
{
	return find_child(find_outer_settings(text, place), place.section, place.name);
}

json_t *config_editor_get_all(const char *text)
{
	_cleanup_free_ char *braced = NULL;
	int n = asprintf(&braced, "{%s\n}", text);

	if (n < 0)
		braced = NULL;
	return braced ? config_syntax_parse(braced, (size_t)n) : NULL;
}

json_t *config_editor_get(const char *text, struct config_place place, const char *key)
{
	const char *at = find_object(text, place);

	if (at && key) {
		at = scan_find_setting(at + 1, key);
		at = scan_is_name(at, key) ? scan_find_value(at) : NULL;
	}
	return at ? config_syntax_parse(at, (size_t)(scan_skip_value(at) - at)) : NULL;
}

/* ---- changing the text ---- */

/* Replaces the bytes of *text from `begin` up to `end`. */
static int __attribute__((format(printf, 4, 5)))
splice(char **text, const char *begin, const char *end, const char *format, ...)
{
	_cleanup_free_ char *middle = NULL;
	va_list arguments;
	char *result;
	int r;

	va_start(arguments, format);
	r = vasprintf(&middle, format, arguments);
	va_end(arguments);
	if (r < 0)
		middle = NULL;
	if (!middle || asprintf(&result, "%.*s%s%s", (int)(begin - *text), *text, middle, end) < 0)
		return -ENOMEM;
	free(*text);
	*text = result;
	return 0;
}

/* Returns the number of spaces with which the first indented line begins, or 0 for a tab. */
static size_t count_indenting_spaces(const char *text)
{
	assert(text);
	for (const char *at = text; *at; at++)
		if (*at == '\n' && isblank((unsigned char)at[1]))
			return strspn(at + 1, " ");
	return 0;
}

static void indent(FILE *out, int spaces)
{
	(void)fprintf(out, "%*s", spaces, spaces ? " " : "\t");
}

/* Returns the value on a line of its own if `own_line`, and indented as `text` is. */
static char *format_like(const char *text, const json_t *value, int depth, bool own_line)
{
	const int spaces = (int)count_indenting_spaces(text);
	_cleanup_free_ char *tabbed = value ? config_syntax_format(value, depth) : NULL;
	_cleanup_free_ char *result = NULL;
	size_t size;
	FILE *out = tabbed ? open_memstream(&result, &size) : NULL;

	if (!out)
		return NULL;
	if (own_line)
		(void)fputc('\n', out);
	for (int i = 0; own_line && i < depth; i++)
		indent(out, spaces);
	for (const char *at = tabbed; *at; at++)
		if (*at == '\t') /* A tab within a string is escaped. */
			indent(out, spaces);
		else
			(void)fputc(*at, out);
	return fclose(out) == 0 ? TAKE_PTR(result) : NULL;
}

static int cut(char **text, const char *begin, const char *end)
{
	return splice(text, begin, end, "%s", "");
}

static const char *skip_blanks_backwards(const char *text, const char *at)
{
	while (at > text && (at[-1] == ' ' || at[-1] == '\t'))
		at--;
	return at;
}

static bool begins_line(const char *text, const char *at)
{
	at = skip_blanks_backwards(text, at);
	return at == text || at[-1] == '\n';
}

/* Removes the setting's line too, unless that has another setting or a comment. */
static int remove_setting(char **text, const char *at)
{
	const char *end = scan_skip_setting(at);

	end += strspn(end, " \t");
	if (*end != '\n')
		return cut(text, at, end);
	return cut(text, skip_blanks_backwards(*text, at), end + begins_line(*text, at));
}

/*
 * `close` is the end of `settings`. If that brace has its own line, the setting gets a line like
 * that of the first one. At the top level, it goes before the part that Holdfast writes itself.
 */
static int append_setting(char **text, const char *settings, const char *close, const char *key,
			  const char *value)
{
	const char *first = scan_skip_blank(settings), *at;
	const char *indent = skip_blanks_backwards(*text, first);

	if (settings == *text) {
		at = conftext_find_managed_part(*text);
		return splice(text, at, at, "\n%s = %s;\n", key, value);
	}
	if (*close != '}')
		return -ENOENT;
	if (!begins_line(*text, close) || !begins_line(*text, first))
		return splice(text, close, close, "%s%s = %s; ",
			      isspace((unsigned char)close[-1]) ? "" : " ", key, value);
	at = skip_blanks_backwards(*text, close);
	return splice(text, at, at, "%.*s%s = %s;\n", (int)(first - indent), indent, key, value);
}

static int set_among(char **text, const char *settings, const char *key, const json_t *value,
		     int depth)
{
	const char *at = scan_find_setting(settings, key);
	_cleanup_free_ char *printed = NULL;

	if (!value || json_is_null(value))
		return scan_is_name(at, key) ? remove_setting(text, at) : 0;
	printed = format_like(*text, value, depth, false);
	if (!printed)
		return -ENOMEM;
	if (!scan_is_name(at, key))
		return append_setting(text, settings, at, key, printed);
	at = scan_find_value(at);
	return splice(text, at, scan_skip_value(at), "%s", printed);
}

struct nested_key {
	const char *outer, *inner;
};

/* Creates the braces of the outer setting if they are missing. */
static int set_nested(char **text, const char *settings, struct nested_key key, json_t *value,
		      int depth)
{
	const char *brace = find_bracket(settings, key.outer, '{');
	json_auto_t *nested = NULL;

	if (brace)
		return set_among(text, brace + 1, key.inner, value, depth + 1);
	if (!value || json_is_null(value))
		return 0;
	nested = json_pack("{s:O}", key.inner, value);
	return nested ? set_among(text, settings, key.outer, nested, depth) : -ENOMEM;
}

int config_editor_set(char **text, struct config_place place, const char *key, json_t *value)
{
	json_auto_t *owned = value;
	const struct nesting nesting = find_nesting(place.section);
	const char *brace = find_object(*text, place), *dot = strchr(key, '.');
	_cleanup_free_ char *outer = NULL;

	if (!brace && nesting.outer == CONFIG_FILE && !config_section_is_list(place.section))
		return set_nested(text, *text, (struct nested_key){nesting.key, key}, owned, 0);
	if (!brace)
		return -ENOENT;
	if (!dot)
		return set_among(text, brace + 1, key, owned, nesting.depth + 1);
	outer = strndup(key, (size_t)(dot - key));
	return outer ? set_nested(text, brace + 1, (struct nested_key){outer, dot + 1}, owned,
				  nesting.depth + 1)
		     : -ENOMEM;
}

int config_editor_add(char **text, struct config_place place, json_t *keys)
{
	json_auto_t *entries = json_pack("[o]", keys);
	const struct nesting nesting = find_nesting(place.section);
	const char *settings, *list, *end;
	_cleanup_free_ char *printed = NULL;

	place.name = NULL;
	settings = find_outer_settings(*text, place);
	list = find_bracket(settings, nesting.key, '(');
	if (!entries)
		return -ENOMEM;
	if (!settings && !config_section_is_list(nesting.outer))
		return config_editor_set(text, (struct config_place){.section = nesting.outer},
					 nesting.key, TAKE_PTR(entries));
	if (!list)
		return settings ? set_among(text, settings, nesting.key, entries, nesting.depth)
				: -ENOENT;
	end = list + 1;
	for (const char *entry = list; (entry = scan_next_entry(entry));)
		end = scan_skip_value(entry);
	printed = format_like(*text, json_array_get(entries, 0), nesting.depth + 1, true);
	return printed ? splice(text, end, end, "%s%s", end == list + 1 ? "" : ",", printed)
		       : -ENOMEM;
}

int config_editor_replace(char **text, struct config_place place, json_t *keys)
{
	json_auto_t *owned = keys;
	const char *brace = find_object(*text, place);
	_cleanup_free_ char *printed =
		format_like(*text, owned, find_nesting(place.section).depth + 1, false);

	if (!brace)
		return -ENOENT;
	return printed ? splice(text, brace, scan_skip_value(brace), "%s", printed) : -ENOMEM;
}

/* Returns the comma before an entry, or the list's parenthesis if it is the first. */
static const char *find_separator(const char *list, const char *entry)
{
	const char *separator = list;

	for (const char *other = list; (other = scan_next_entry(other)) != entry;)
		separator = scan_skip_blank(scan_skip_value(other));
	return separator;
}

/* One of the commas beside the entry goes with it. The comments between them stay. */
static int remove_entry(char **text, const char *list, const char *entry)
{
	const char *separator = find_separator(list, entry), *end = scan_skip_value(entry);
	const char *begin = skip_blanks_backwards(*text, entry), *next = scan_skip_blank(end);

	/* A line break that ends a comment must stay. */
	if (begin[-1] == '\n' && begin - 2 == separator)
		begin--;
	if (*next == ',')
		return splice(text, begin, next + 1, "%.*s", (int)(next - end), end);
	if (*separator != ',')
		return cut(text, begin, end);
	return splice(text, separator, end, "%.*s", (int)(begin - separator - 1), separator + 1);
}

int config_editor_remove(char **text, struct config_place place)
{
	const char *settings = find_outer_settings(*text, place);
	const char *key = find_nesting(place.section).key;
	const char *brace = find_child(settings, place.section, place.name);

	if (!brace)
		return -ENOENT;
	if (!config_section_is_list(place.section))
		return set_among(text, settings, key, NULL, 0);
	return remove_entry(text, find_bracket(settings, key, '('), brace);
}
