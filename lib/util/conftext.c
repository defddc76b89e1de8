/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Inspects configuration text without libconfig. */
#include "lib/util/conftext.h"
#include "lib/util/errmsg.h"
#include "lib/util/lines.h"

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
 * Rejects any line that starts with @include, whatever surrounds it. The start of a line is the
 * only place where libconfig recognizes the directive.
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
	if (n > DIGITS_MAX && memchr(at, '.', n))
		return reject_text(scan, at, "an address must be in double quotes");
	if (n > DIGITS_MAX)
		return reject_text(scan, at,
				   "number %.*s%s is too long: at most %d digits are allowed",
				   n > 20 ? 20 : (int)n, at, n > 20 ? "..." : "", DIGITS_MAX);
	if (n > 1 && at[0] == '0' && strchr(DIGITS, at[1]))
		return reject_text(scan, at,
				   "number %.*s must not begin with 0: it could be read as octal",
				   (int)n, at);
	return 0;
}

/* An editor may show the rest of such a comment as further lines, which libconfig would ignore. */
static int check_line_comment(struct scan *scan, const char *at, const char *end)
{
	const char *cr = memchr(at, '\r', (size_t)(end - at));

	if (cr && memchr(cr, '=', (size_t)(end - cr)))
		return reject_text(scan, at,
				   "this comment ends with a carriage return, which hides the "
				   "settings after it. To fix: sed -i 's/\\r/\\n/g' FILE");
	return 0;
}

static int check_token(struct scan *scan, const char *at, const char *end)
{
	if (*at == '"')
		return check_string_token(scan, at, end);
	if (!end)
		return reject_text(scan, at, "comment is not closed: \"*/\" is missing");
	if (*at == '#' || strncmp(at, "//", 2) == 0)
		return check_line_comment(scan, at, end);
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
				   "more than %d keys in one { } block: a '}' may be missing above",
				   KEYS_MAX);
	return 0;
}

int conftext_precheck(const char *name, const char *text, size_t max,
		      struct conftext_problem *problem)
{
	struct scan scan = {.text = text, .problem = problem};

	if (strnlen(text, max + 1) > max)
		return reject_text(&scan, NULL, "%.100s is larger than %zu bytes", name, max);
	if (lines_skip_bom(text) != text)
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

/* ---- common syntax mistakes ---- */

/* Returns the first token at or after `at` that is neither white space nor a comment. */
static const char *skip_blank(const char *at)
{
	while (at && *at &&
	       (strchr(" \t\r\n#", *at) || (*at == '/' && (at[1] == '/' || at[1] == '*'))))
		at = conftext_token_end(at);
	return at ? at : "";
}

static const char *next_token(const char *at)
{
	return skip_blank(conftext_token_end(at));
}

static bool starts_with_any(const char *token, const char *characters)
{
	return *token && strchr(characters, *token);
}

size_t conftext_normalize(char *text, size_t n)
{
	/*
	 * libconfig reads a carriage return as a blank, and not as the end of a comment. Nodes of
	 * an older version may run such a file, so its meaning changes only if they found it empty.
	 */
	bool seems_empty = !*skip_blank(lines_skip_bom(text));

	return lines_normalize(text, n, seems_empty ? LONE_CR_ENDS_LINE : LONE_CR_STAYS);
}

void conftext_remove_trailing_commas(char *text)
{
	for (const char *at = skip_blank(text), *before = ","; *at;
	     before = at, at = next_token(at))
		if (*at == ',' && !starts_with_any(before, ",([") &&
		    starts_with_any(next_token(at), ")]"))
			text[at - text] = ' ';
}

static const char *diagnose_token(const char *before, const char *at)
{
	bool is_value = starts_with_any(before, "=:[(");
	bool is_word = starts_with_any(at, NAME_START "/") && strncasecmp(at, "true", 4) != 0 &&
		       strncasecmp(at, "false", 5) != 0;

	if (*at == '\'')
		return "strings need double quotes, not single quotes";
	if (strncmp(at, "\u00a0", 2) == 0)
		return "a no-break space, as copied from a web page, must be an ordinary space";
	if ((unsigned char)*at >= 0x80)
		return "non-ASCII character outside a string, such as a typographic quote";
	if (starts_with_any(at, DIGITS) &&
	    starts_with_any(at + strspn(at, DIGITS), NAME_START ".%:"))
		return "a duration, size, percentage or address needs double quotes, such as "
		       "\"500ms\"";
	if (is_word && is_value)
		return starts_with_any(next_token(at), "=")
			       ? "a value or '{' is missing"
			       : "invalid value: a string needs double quotes, and a boolean must "
				 "be true or false";
	if (is_word && !starts_with_any(next_token(at), "=:"))
		return "'=' is missing after the key";
	if (*at == '{' && *before == '}')
		return "a comma is missing between two list entries";
	if (*at == '{' && *before == '[')
		return "a list of { } entries must be enclosed in ( ), not in [ ]";
	if (*before == '}' && *at == ';' && starts_with_any(next_token(at), "{)"))
		return "list entries are separated by commas, not semicolons";
	return NULL;
}

const char *conftext_diagnose_line(const char *text, unsigned int line)
{
	const char *cause = NULL, *counted = text;
	unsigned int current = 1;

	for (const char *at = skip_blank(text), *before = ""; *at && !cause;
	     before = at, at = next_token(at)) {
		for (; counted < at; counted++)
			current += *counted == '\n';
		if (current == line)
			cause = diagnose_token(before, at);
	}
	return cause;
}

/* ---- the managed part ---- */

#define MANAGED_START "managed = {"

const char *conftext_find_managed_part(const char *text)
{
	const char *line = text, *before = text;

	while (strncmp(line, MANAGED_START, strlen(MANAGED_START)) != 0) {
		before = line;
		line += strcspn(line, "\n");
		if (!*line)
			return line;
		line++;
	}
	return strncmp(before, CONFIG_MANAGED_HEADER, strlen(CONFIG_MANAGED_HEADER)) == 0 ? before
											  : line;
}

static size_t admin_part_length(const char *text)
{
	size_t n = (size_t)(conftext_find_managed_part(text) - text);

	return n && text[n - 1] == '\n' ? n - 1 : n;
}

bool conftext_admin_parts_equal(const char *a, const char *b)
{
	size_t n = admin_part_length(a);

	return n == admin_part_length(b) && memcmp(a, b, n) == 0;
}
