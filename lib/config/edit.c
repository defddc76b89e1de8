/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Edits the lists in the text of a configuration file, preserving everything
 * else, including comments.
 */
#include "lib/config/internal.h"
#include "lib/util/address.h"
#include "lib/util/conftext.h"
#include "lib/util/confwrite.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

static const char *skip_space_and_comments(const char *at)
{
	while (at && (isspace((unsigned char)*at) || *at == '#' || *at == '/'))
		at = conftext_token_end(at);
	return at ? at : "";
}

static bool token_is_name(const char *at, const char *word)
{
	size_t n = strlen(word);

	return strncmp(at, word, n) == 0 && conftext_token_end(at) == at + n;
}

/*
 * Returns whether the quoted string token from `at` to `end` equals `text`. A token that is
 * concatenated with a following string does not match.
 */
static bool token_is_string(const char *at, const char *end, const char *text)
{
	size_t n = strlen(text);

	return end - at == (ptrdiff_t)n + 2 && strncmp(at + 1, text, n) == 0 &&
	       *skip_space_and_comments(end) != '"';
}

struct entry {
	/*
	 * The start and end of the list entry in the text, including its braces. Both are NULL if
	 * there is no entry.
	 */
	const char *begin, *end;
	const char *comma; /* The comma before the entry, or NULL if it is the first. */
};

struct scan {
	const char *list; /* The name of the list to search, such as "nodes". */
	const char *open; /* The opening bracket of the list. */
	const char *name; /* The name of the entry to find, or NULL to find the last entry. */
	/* The most recently scanned key name. It is reset to "" after the key's string value. */
	const char *last_name;
	int depth;
	bool inside;  /* The scan is inside the list. */
	bool matches; /* The current entry is the one to find. */
	bool closed;  /* The end of the list was found. */
	struct entry current, found;
};

static void scan_punctuation(struct scan *s, const char *at)
{
	if (*at == '(' && s->depth == 0) {
		s->inside = token_is_name(s->last_name, s->list);
		s->open = at;
		s->current.comma = NULL;
	}
	if (*at == ',' && s->depth == 1)
		s->current.comma = at;
	if (*at == '{' && s->depth == 1) {
		s->current.begin = at;
		s->matches = !s->name;
	}
	s->depth +=
		(*at == '(' || *at == '{' || *at == '[') - (*at == ')' || *at == '}' || *at == ']');
	if (s->inside && *at == '}' && s->depth == 1 && s->matches)
		s->found = (struct entry){s->current.begin, at + 1, s->current.comma};
}

static struct scan scan_list_for_entry(const char *text, const char *list, const char *name)
{
	struct scan s = {.list = list, .name = name, .last_name = ""};

	for (const char *at = skip_space_and_comments(text), *end; *at;
	     at = skip_space_and_comments(end)) {
		end = conftext_token_end(at);
		if (end && *at == '"') {
			s.matches |= name && s.inside && s.depth == 2 &&
				     token_is_name(s.last_name, "name") &&
				     token_is_string(at, end, name);
			s.last_name = "";
		} else if (isalnum((unsigned char)*at)) {
			s.last_name = at;
		} else {
			scan_punctuation(&s, at);
			s.closed = s.inside && s.depth == 0;
			if (s.closed)
				break;
		}
	}
	return s;
}

/*
 * Returns the entry of the node `name`, or the last entry if `name` is NULL. The result is empty if
 * there is no such entry, or if the list of nodes is in an included file.
 */
static struct entry find_node_entry(const char *text, const char *name)
{
	struct scan s = scan_list_for_entry(text, "nodes", name);

	return s.closed ? s.found : (struct entry){0};
}

static char *splice_text(const char *text, const char *from, const char *to, const char *entry)
{
	char *ret = NULL;

	return asprintf(&ret, "%.*s%s%s", (int)(from - text), text, entry, to) < 0 ? NULL : ret;
}

char *config_text_add_node(const char *text, const char *name, const char *entry)
{
	struct entry old = find_node_entry(text, name), last = find_node_entry(text, NULL);
	_cleanup_free_ char *more = NULL;

	if (old.end)
		return splice_text(text, old.begin, old.end, entry);
	if (!last.end || asprintf(&more, ",\n\t%s", entry) < 0)
		return NULL;
	return splice_text(text, last.end, last.end, more);
}

char *config_text_remove_node(const char *text, const char *name)
{
	struct entry old = find_node_entry(text, name);
	_cleanup_free_ char *left = confwrite_format("{ name = \"%s\"; removed = true; }", name);

	return old.end && left ? splice_text(text, old.begin, old.end, left) : NULL;
}

/* Prints the address of `to` if the string token is the address of `from` on the same link. */
static bool print_replaced_link(FILE *out, const char *at, const char *end,
				const struct node_config *from, const struct node_config *to)
{
	struct sockaddr_storage address;
	char text[INET6_ADDRSTRLEN];

	(void)snprintf(text, sizeof text, "%.*s", (int)(end - at - 2), at + 1);
	for (uint8_t k = 0; k < from->n_links; k++)
		if (address_parse(text, &address) >= 0 && address_equal(&address, &from->link[k]))
			return fprintf(out, "\"%s\"", address_format(&to->link[k], text)) > 0;
	return false;
}

/* Prints the string token with the name `to` if it is "FROM", or "FROM:PRIORITY". */
static bool print_replaced_name(FILE *out, const char *at, const char *end, const char *from,
				const char *to)
{
	size_t n = strlen(from);

	return strncmp(at + 1, from, n) == 0 && (at[n + 1] == '"' || at[n + 1] == ':') &&
	       fprintf(out, "\"%s%.*s", to, (int)(end - (at + n + 1)), at + n + 1) > 0;
}

char *config_text_replace_node(const char *text, const struct node_config *from,
			       const struct node_config *to)
{
	struct entry entry = find_node_entry(text, from->name);
	const char *key = "", *at = text, *end;
	char *ret = NULL;
	size_t size;
	int depth = 0; /* Deeper keys, such as the parameters of an agent, are not ours. */
	FILE *out = entry.end ? open_memstream(&ret, &size) : NULL;

	if (!out)
		return NULL;
	for (; *at && (end = conftext_token_end(at)); at = end) {
		bool is_value = *at == '"' && depth == 1,
		     inside = at > entry.begin && at < entry.end;
		bool replaced = false;

		depth += (*at == '{') - (*at == '}');
		key = isalpha((unsigned char)*at) ? at : key;
		if (is_value && inside && token_is_name(key, "links"))
			replaced = print_replaced_link(out, at, end, from, to);
		else if (is_value && (token_is_name(key, inside ? "name" : "nodes") ||
				      token_is_name(key, "priorities")))
			replaced = print_replaced_name(out, at, end, from->name, to->name);
		if (!replaced)
			(void)fwrite(at, 1, (size_t)(end - at), out);
	}
	(void)fputs(at, out);
	if (fclose(out) == 0)
		return ret;
	free(ret);
	return NULL;
}

/* Scans a top-level list, or a list in the entry of `group` if that is not NULL. */
static struct scan scan_list_in_group(const char *text, const char *group, const char *list,
				      const char *name)
{
	struct entry outer =
		group ? scan_list_for_entry(text, "groups", group).found : (struct entry){0};
	struct scan s = scan_list_for_entry(!group	? text
					    : outer.end ? outer.begin + 1
							: "",
					    list, name);

	s.closed &= !outer.end || s.open < outer.end;
	return s;
}

char *config_text_add_entry(const char *text, const char *group, const char *list,
			    const char *entry)
{
	struct scan s = scan_list_in_group(text, group, list, NULL);
	_cleanup_free_ char *managed = config_replace_managed_part("", text), *more = NULL;
	const char *at = s.found.end;
	int r;

	if (!managed || (group && !s.closed))
		return NULL;
	if (s.closed) {
		r = asprintf(&more, "%s\n\t%s%s", at ? "," : "", group ? "\t" : "", entry);
		at = at ?: s.open + 1;
	} else {
		/* Create the list before the part of the file that Holdfast writes itself. */
		r = asprintf(&more, "\n%s = (\n\t%s\n);\n", list, entry);
		at = text + strlen(text) - strlen(managed);
	}
	return r < 0 ? NULL : splice_text(text, at, at, more);
}

/* Returns the value of the setting whose name is at `at`. */
static const char *find_value(const char *at)
{
	at = skip_space_and_comments(conftext_token_end(at)); /* "=" or ":" */
	return *at ? skip_space_and_comments(conftext_token_end(at)) : at;
}

/* Returns the end of the last token of the value at `at`. */
static const char *find_value_end(const char *at)
{
	const char *end = at;
	int depth = 0;

	while (*at) {
		bool is_string = *at == '"';

		depth += !!strchr("([{", *at) - !!strchr(")]}", *at);
		end = conftext_token_end(at) ?: strchr(at, '\0');
		at = skip_space_and_comments(end);
		if (!depth && !(is_string && *at == '"'))
			break;
	}
	return end;
}

/* Returns the position after the setting whose name is at `at`, including its terminator. */
static const char *skip_setting(const char *at)
{
	at = skip_space_and_comments(find_value_end(find_value(at)));
	return *at == ';' || *at == ',' ? at + 1 + (at[1] == ' ') : at;
}

/* Returns the setting `key` among those that begin at `at`, or else the end of these settings. */
static const char *find_setting(const char *at, const char *key)
{
	at = skip_space_and_comments(at);
	while (isalpha((unsigned char)*at) && !token_is_name(at, key))
		at = skip_space_and_comments(skip_setting(at));
	return at;
}

/* `open` points to the opening brace of the settings. */
static char *replace_setting(const char *text, const char *open, const char *key,
			     const char *setting)
{
	const char *at = find_setting(open + 1, key);

	if (!*at)
		return NULL;
	return splice_text(text, at, token_is_name(at, key) ? skip_setting(at) : at, setting);
}

char *config_text_replace_key(const char *text, const char *group, const char *resource,
			      const char *key, const char *setting)
{
	struct scan s = resource ? scan_list_in_group(text, group, "resources", resource)
				 : scan_list_for_entry(text, "groups", group);

	return s.closed && s.found.end ? replace_setting(text, s.found.begin, key, setting) : NULL;
}

/* Returns the opening brace of the setting `key` among those that begin at `at`, or NULL. */
static const char *find_braces(const char *at, const char *key)
{
	at = find_setting(at, key);
	if (!token_is_name(at, key))
		return NULL;
	at = find_value(at);
	return *at == '{' ? at : NULL;
}

char *config_text_replace_cluster_key(const char *text, const char *key, const char *setting)
{
	const char *open = find_braces(text, "cluster");

	return open ? replace_setting(text, open, key, setting) : NULL;
}

/* ---- single values ---- */

/* Returns the opening brace of an object, or NULL. */
static const char *find_place(const char *text, const struct config_text_place *place)
{
	static const char *const lists[CONFIG_SECTION_COUNT_] = {[CONFIG_NODE] = "nodes",
								 [CONFIG_GROUP] = "groups",
								 [CONFIG_RESOURCE] = "resources",
								 [CONFIG_EXCLUSION] = "exclusions",
								 [CONFIG_MONITOR] = "monitors"};
	struct scan s;

	if (place->section == CONFIG_CLUSTER)
		return find_braces(text, "cluster");
	if (place->section == CONFIG_FENCING)
		return find_braces(text, "fencing");
	s = scan_list_in_group(text, place->group, lists[place->section], place->name);
	return s.closed ? s.found.begin : NULL;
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
static char *remove_setting(const char *text, const char *at)
{
	const char *end = find_value_end(find_value(at));

	end += strspn(end, " \t");
	if (*end != ';' && *end != ',' && strchr(";,", *skip_space_and_comments(end)))
		end = skip_space_and_comments(end);
	end += *end == ';' || *end == ',';
	end += strspn(end, " \t");
	if (*end != '\n')
		return splice_text(text, at, end, "");
	return splice_text(text, skip_blanks_backwards(text, at), end + begins_line(text, at), "");
}

/* If the closing brace has its own line, the setting gets a line like that of the first one. */
static char *append_setting(const char *text, const char *open, const char *close, const char *key,
			    const char *value)
{
	const char *first = skip_space_and_comments(open + 1);
	const char *indent = skip_blanks_backwards(text, first);
	bool has_own_line = begins_line(text, close) && begins_line(text, first);
	const char *at = has_own_line ? skip_blanks_backwards(text, close) : close;
	_cleanup_free_ char *setting = NULL;
	int r;

	if (has_own_line)
		r = asprintf(&setting, "%.*s%s = %s;\n", (int)(first - indent), indent, key, value);
	else
		r = asprintf(&setting, "%s%s = %s; ", isspace((unsigned char)at[-1]) ? "" : " ",
			     key, value);
	if (r < 0)
		setting = NULL;
	return setting ? splice_text(text, at, at, setting) : NULL;
}

static char *set_key_in_braces(const char *text, const char *open, const char *key,
			       const char *value)
{
	const char *at = find_setting(open + 1, key);

	if (!*at)
		return NULL;
	if (!token_is_name(at, key))
		return value ? append_setting(text, open, at, key, value) : strdup(text);
	if (!value)
		return remove_setting(text, at);
	return splice_text(text, find_value(at), find_value_end(find_value(at)), value);
}

char *config_text_set_key(const char *text, const struct config_text_place *place, const char *key,
			  const char *value)
{
	const char *open = find_place(text, place), *dot = strchr(key, '.'), *inner;
	_cleanup_free_ char *outer = NULL, *braces = NULL;

	if (!open)
		return NULL;
	if (!dot)
		return set_key_in_braces(text, open, key, value);
	outer = strndup(key, (size_t)(dot - key));
	if (!outer)
		return NULL;
	inner = find_braces(open + 1, outer);
	if (inner)
		return set_key_in_braces(text, inner, dot + 1, value);
	if (!value)
		return strdup(text);
	if (asprintf(&braces, "{ %s = %s; }", dot + 1, value) < 0)
		braces = NULL;
	return braces ? set_key_in_braces(text, open, outer, braces) : NULL;
}

/* ---- whole entries ---- */

char *config_text_remove_entry(const char *text, const char *group, const char *list,
			       const char *name)
{
	struct scan s = scan_list_in_group(text, group, list, name);
	const char *begin = s.found.begin, *comma;
	char *ret;

	if (!s.closed || !s.found.end)
		return NULL;
	while (strchr(" \t", begin[-1]))
		begin--;
	/* A line break that ends a comment must stay. */
	if (begin[-1] == '\n' && (begin - 2 == s.found.comma || begin - 2 == s.open))
		begin--;
	ret = splice_text(text, begin, s.found.end, "");
	comma = skip_space_and_comments(s.found.end);
	comma = *comma == ',' ? comma - (s.found.end - begin) : s.found.comma;
	if (ret && comma)
		memmove(ret + (comma - text), ret + (comma - text) + 1,
			strlen(ret + (comma - text)));
	return ret;
}
