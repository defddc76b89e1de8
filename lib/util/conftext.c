/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Pre-check of configuration text before libconfig parses it. */
#include "lib/util/conftext.h"
#include "lib/util/errmsg.h"

#include <errno.h>
#include <string.h>

#define DEPTH_MAX 16
/* The maximum number of keys in one { } group, which is twice as many as any section defines. */
#define KEYS_MAX 64
/* The maximum number of digits in a number. Any number of this length fits in 31 bits. */
#define DIGITS_MAX 9

#define DIGITS	   "0123456789"
#define NAME_START "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ*"

const char *conftext_token_end(const char *at)
{
	if (*at == '#' || strncmp(at, "//", 2) == 0)
		return at + strcspn(at, "\n");
	if (strncmp(at, "/*", 2) == 0) {
		at = strstr(at + 2, "*/");
		return at ? at + 2 : NULL;
	}
	if (*at == '"') {
		for (at++; *at && *at != '"'; at++)
			at += *at == '\\' && at[1];
		return *at ? at + 1 : NULL;
	}
	if (strchr(NAME_START, *at))
		return at + strspn(at, NAME_START DIGITS "_-");
	return strchr(DIGITS, *at) ? at + strspn(at, NAME_START DIGITS "_.") : at + 1;
}

/* ---- checks ---- */

struct scan {
	const char *text;
	unsigned int depth;
	unsigned int keys[DEPTH_MAX + 1]; /* Number of keys seen at each open nesting level. */
	struct conftext_problem *problem;
};

/*
 * Returns the number of the line of `text` that contains the position `at`, or 0 if `at` is NULL.
 */
static unsigned int line_number_at(const char *text, const char *at)
{
	unsigned int line = at != NULL;

	for (; at && text < at; text++)
		line += *text == '\n';
	return line;
}

#define reject_text(scan, at, ...)                                 \
	((scan)->problem->line = line_number_at((scan)->text, at), \
	 set_errmsg((scan)->problem->errmsg, sizeof(scan)->problem->errmsg, -EINVAL, __VA_ARGS__))

/*
 * Rejects any line that starts with @include. libconfig recognizes the directive only at the start
 * of a line, but does so regardless of the context.
 */
static int reject_includes(struct scan *scan)
{
	for (const char *at = scan->text; *at; at += strcspn(at, "\n")) {
		at += strspn(at, " \t\n");
		if (strncmp(at, "@include", strlen("@include")) == 0)
			return reject_text(
				scan, at,
				"@include is not supported. The whole configuration must be "
				"in one file");
	}
	return 0;
}

/*
 * Rejects a string that is not closed or that contains an escaped NUL. `end` is the end of the
 * token, or NULL if the closing quote is missing.
 */
static int check_string_token(struct scan *scan, const char *at, const char *end)
{
	for (const char *c = at; *c && c != end; c++)
		if (*c == '\\' && c[1] && strncmp(++c, "x00", 3) == 0)
			return reject_text(scan, c, "\\x00 is not allowed in a string");
	return end ? 0 : reject_text(scan, at, "string is not closed: '\"' is missing");
}

static int check_number_token(struct scan *scan, const char *at, size_t n)
{
	if (n > DIGITS_MAX)
		return reject_text(
			scan, at,
			"number %.*s%s is too long: no number here has more than %d digits",
			n > 20 ? 20 : (int)n, at, n > 20 ? "..." : "", DIGITS_MAX);
	if (n > 1 && at[0] == '0' && strchr(DIGITS, at[1]))
		return reject_text(scan, at,
				   "number %.*s must not begin with 0: it could be read as octal",
				   (int)n, at);
	return 0;
}

static int check_token(struct scan *scan, const char *at, const char *end)
{
	if (*at == '"')
		return check_string_token(scan, at, end);
	if (!end)
		return reject_text(scan, at, "comment is not closed: \"*/\" is missing");
	if (strchr(DIGITS, *at))
		return check_number_token(scan, at, (size_t)(end - at));
	if (strchr("{([", *at)) {
		if (scan->depth == DEPTH_MAX)
			return reject_text(scan, at, "brackets are nested more than %d deep",
					   DEPTH_MAX);
		scan->keys[++scan->depth] = 0;
	}
	if (strchr("})]", *at) && scan->depth)
		scan->depth--;
	if (strchr("=:", *at) && ++scan->keys[scan->depth] > KEYS_MAX)
		return reject_text(scan, at,
				   "more than %d keys in one group: is a '}' missing above?",
				   KEYS_MAX);
	return 0;
}

int conftext_precheck(const char *name, const char *text, size_t max,
		      struct conftext_problem *problem)
{
	struct scan scan = {.text = text, .problem = problem};

	if (strnlen(text, max + 1) > max)
		return reject_text(&scan, NULL, "%.100s is larger than %zu bytes", name, max);
	if (strncmp(text, "\xef\xbb\xbf", 3) == 0)
		return reject_text(
			&scan, text,
			"the file begins with a byte order mark. Save it as UTF-8 without one");
	if (reject_includes(&scan) < 0)
		return -EINVAL;
	for (const char *at = text, *end; *at; at = end) {
		end = conftext_token_end(at);
		if (check_token(&scan, at, end) < 0)
			return -EINVAL;
	}
	return 0;
}
