/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Edits the lists of nodes and groups in the text of a configuration file, preserving everything
 * else, including comments.
 */
#include "lib/config/internal.h"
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
};

struct scan {
	const char *list; /* The name of the list to search: "nodes" or "groups". */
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
	}
	if (*at == '{' && s->depth == 1) {
		s->current.begin = at;
		s->matches = !s->name;
	}
	s->depth +=
		(*at == '(' || *at == '{' || *at == '[') - (*at == ')' || *at == '}' || *at == ']');
	if (s->inside && *at == '}' && s->depth == 1 && s->matches)
		s->found = (struct entry){s->current.begin, at + 1};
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

char *config_text_add_group(const char *text, const char *entry)
{
	struct scan s = scan_list_for_entry(text, "groups", NULL);
	_cleanup_free_ char *managed = config_replace_managed_part("", text), *more = NULL;
	const char *at;

	if (!managed)
		return NULL;
	if (s.closed)
		at = s.found.end ? s.found.end : s.open + 1;
	/*
	 * There is no list of groups yet, so create one before the part of the file that Holdfast
	 * writes itself.
	 */
	else
		at = text + strlen(text) - strlen(managed);
	if (asprintf(&more, "%s\n\t%s%s",
		     !s.closed	   ? "\ngroups = ("
		     : s.found.end ? ","
				   : "",
		     entry, s.closed ? "" : "\n);\n") < 0)
		return NULL;
	return splice_text(text, at, at, more);
}
