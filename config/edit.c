/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The lists of nodes and groups in a file that people have written: all else stays as it is,
 * comments too. */
#include "config/internal.h"
#include "util/conftext.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

/* Behind white space and comments. */
static const char *next_mark(const char *at)
{
	while (at && (isspace((unsigned char)*at) || *at == '#' || *at == '/'))
		at = conftext_behind(at);
	return at ? at : "";
}

static bool is_word(const char *at, const char *word)
{
	size_t n = strlen(word);

	return strncmp(at, word, n) == 0 && conftext_behind(at) == at + n;
}

/* The string from `at` to `end`, if it is not one of several that belong together. */
static bool is_text(const char *at, const char *end, const char *text)
{
	size_t n = strlen(text);

	return end - at == (ptrdiff_t)n + 2 && strncmp(at + 1, text, n) == 0 &&
	       *next_mark(end) != '"';
}

struct entry {
	const char *begin, *end; /* its brackets; NULL: there is none */
};

struct scan {
	const char *list; /* "nodes" or "groups" */
	const char *open; /* its bracket */
	const char *name; /* of the entry; NULL: the last one */
	const char *word; /* the newest one; "" behind its value */
	int depth;
	bool inside; /* the list */
	bool is_it;  /* the entry at hand */
	bool whole;  /* the list has an end */
	struct entry now, found;
};

static void take_mark(struct scan *s, const char *at)
{
	if (*at == '(' && s->depth == 0) {
		s->inside = is_word(s->word, s->list);
		s->open = at;
	}
	if (*at == '{' && s->depth == 1) {
		s->now.begin = at;
		s->is_it = !s->name;
	}
	s->depth +=
		(*at == '(' || *at == '{' || *at == '[') - (*at == ')' || *at == '}' || *at == ']');
	if (s->inside && *at == '}' && s->depth == 1 && s->is_it)
		s->found = (struct entry){s->now.begin, at + 1};
}

static struct scan scan(const char *text, const char *list, const char *name)
{
	struct scan s = {.list = list, .name = name, .word = ""};

	for (const char *at = next_mark(text), *end; *at; at = next_mark(end)) {
		end = conftext_behind(at);
		if (end && *at == '"') {
			s.is_it |= name && s.inside && s.depth == 2 && is_word(s.word, "name") &&
				   is_text(at, end, name);
			s.word = "";
		} else if (isalnum((unsigned char)*at)) {
			s.word = at;
		} else {
			take_mark(&s, at);
			s.whole = s.inside && s.depth == 0;
			if (s.whole)
				break;
		}
	}
	return s;
}

/* None also if the list is in a file that this one includes. */
static struct entry find_node(const char *text, const char *name)
{
	struct scan s = scan(text, "nodes", name);

	return s.whole ? s.found : (struct entry){0};
}

static char *put(const char *text, const char *from, const char *to, const char *entry)
{
	char *ret = NULL;

	return asprintf(&ret, "%.*s%s%s", (int)(from - text), text, entry, to) < 0 ? NULL : ret;
}

char *config_add_node(const char *text, const char *name, const char *entry)
{
	struct entry old = find_node(text, name), last = find_node(text, NULL);
	_cleanup_free_ char *more = NULL;

	if (old.end)
		return put(text, old.begin, old.end, entry);
	if (!last.end || asprintf(&more, ",\n\t%s", entry) < 0)
		return NULL;
	return put(text, last.end, last.end, more);
}

char *config_remove_node(const char *text, const char *name)
{
	struct entry old = find_node(text, name);
	_cleanup_free_ char *left = NULL;

	if (!old.end || asprintf(&left, "{ name = \"%s\"; removed = true; }", name) < 0)
		return NULL;
	return put(text, old.begin, old.end, left);
}

char *config_add_group(const char *text, const char *entry)
{
	struct scan s = scan(text, "groups", NULL);
	_cleanup_free_ char *managed = config_join("", text), *more = NULL;
	const char *at;

	if (!managed)
		return NULL;
	if (s.whole)
		at = s.found.end ? s.found.end : s.open + 1;
	else /* there is no list yet: before what agents write */
		at = text + strlen(text) - strlen(managed);
	if (asprintf(&more, "%s\n\t%s%s",
		     !s.whole	   ? "\ngroups = ("
		     : s.found.end ? ","
				   : "",
		     entry, s.whole ? "" : "\n);\n") < 0)
		return NULL;
	return put(text, at, at, more);
}
