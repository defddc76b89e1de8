/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Removes known secrets, and text that looks like a secret, from a report (BK2). */
#include "lib/collect/internal.h"

#include "include/config_refs.h"
#include "lib/util/utf8.h"

#include <ctype.h>
#include <string.h>

#define ALNUM	      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define NAME_CHARS    ALNUM "_-"
#define WORD_END      " \t\r\n"
#define SUBSTRING_MIN 4 /* Shorter secrets are removed only where they are a whole word. */
#define HEX_KEY_MIN   32
#define URL_TOKEN_MIN 20

/*
 * The state of one redaction pass. The rules only mark bytes, and the text is replaced afterwards,
 * so that overlapping secrets are removed completely.
 */
struct scan {
	const char *text;
	bool *hidden;
};

static void hide(const struct scan *s, const char *from, size_t n)
{
	memset(s->hidden + (from - s->text), true, n);
}

static bool follows_one_of(const struct scan *s, const char *at, const char *characters)
{
	return at > s->text && strchr(characters, at[-1]);
}

/*
 * Only a complete secret matches. If a part of it did, an operator who can get text into the log
 * could guess the secret piece by piece (BK2).
 */
static void hide_known_secret(const struct scan *s, const char *secret)
{
	size_t n = strlen(secret);

	for (const char *at = s->text; (at = strstr(at, secret)); at++)
		if (n >= SUBSTRING_MIN ||
		    (!follows_one_of(s, at, ALNUM) && !isalnum((unsigned char)at[n])))
			hide(s, at, n);
}

static size_t count_words(const char *text)
{
	size_t n = 0;

	for (; *(text += strspn(text, " ")); n++)
		text += strcspn(text, " ");
	return n;
}

/*
 * A truncated text may end in the middle of a secret. Hides its last `words` words, whatever they
 * are.
 */
static void hide_truncated_ends(const struct scan *s, size_t words)
{
	for (const char *mark = s->text; (mark = strstr(mark, UTF8_TRUNCATION_MARK)); mark++) {
		const char *from = mark;

		for (size_t i = 0; i < words; i++) {
			while (follows_one_of(s, from, " "))
				from--;
			while (from > s->text && !follows_one_of(s, from, " \n") &&
			       mark - from < EVENT_TEXT_SIZE)
				from--;
		}
		hide(s, from, (size_t)(mark - from));
	}
}

static bool names_secret(const char *name, size_t n)
{
	static const char *const endings[] = {"pass", "pwd", "psk", "authorization", "cookie"};

	for (size_t i = 0; i < sizeof endings / sizeof *endings; i++) {
		size_t length = strlen(endings[i]);

		if (n >= length && strncasecmp(name + n - length, endings[i], length) == 0)
			return true;
	}
	return config_is_secret_name(name, n);
}

/*
 * Hides a quoted value. If the value is unquoted, hides the text up to any of the characters in
 * `end`.
 */
static void hide_value(const struct scan *s, const char *value, const char *end)
{
	const char *at = value + 1;

	if (*value != '"' && *value != '\'') {
		hide(s, value, strcspn(value, end));
		return;
	}
	while (*at && *at != '\n' && *at != *value)
		at += *at == '\\' && at[1] ? 2 : 1;
	hide(s, value + 1, (size_t)(at - value - 1));
}

/*
 * Hides the value that follows a secret's name, in the forms NAME=VALUE, "NAME": VALUE, --NAME
 * VALUE and SQL's NAME 'VALUE'.
 */
static void hide_named_value(const struct scan *s, const char *name, size_t n)
{
	const char *next = name + n + strspn(name + n, "\\\"'"), *value;

	next += strspn(next, " \t");
	if (*next != '=' && *next != ':') {
		if (((*name == '-' || *next == '\'') && names_secret(name, n)) ||
		    strncmp(name, "Bearer ", strlen("Bearer ")) == 0)
			hide_value(s, next, WORD_END);
		return;
	}
	value = next + 1 + strspn(next + 1, " \t");
	/*
	 * Do not hide the block in "secrets = { ... }", or an error message that follows a file
	 * name and a colon.
	 */
	if (strncmp(value, "{ ", 2) == 0 || (*next == ':' && follows_one_of(s, name, "./")))
		return;
	if (names_secret(name, n))
		hide_value(s, value, *next == '=' && *value != '\\' ? WORD_END : "\n");
}

static void hide_in_words(const struct scan *s)
{
	for (const char *at = s->text; *(at += strcspn(at, NAME_CHARS));) {
		size_t n = strspn(at, NAME_CHARS);

		if (n >= HEX_KEY_MIN && strspn(at, "0123456789abcdefABCDEF") == n &&
		    !follows_one_of(s, at, "/")) /* In a path, this is probably a WWID. */
			hide(s, at, n);
		hide_named_value(s, at, n);
		at += n;
	}
}

/*
 * Hides the parts of URLs that may be secret: credentials, the query string, and long path
 * components such as a webhook token.
 */
static void hide_in_urls(const struct scan *s)
{
	for (const char *at = s->text; (at = strstr(at, "://"));) {
		const char *url = at + strlen("://"), *end = url + strcspn(url, WORD_END "\"");
		const char *login = memrchr(url, '@', (size_t)(end - url));
		const char *query = memchr(url, '?', (size_t)(end - url));

		if (login)
			hide(s, url, (size_t)(login - url));
		if (query)
			hide(s, query + 1, (size_t)(end - query - 1));
		for (at = url; at < end; at++)
			if (strchr("/:", *at) && strspn(at + 1, NAME_CHARS) >= URL_TOKEN_MIN)
				hide(s, at + 1, strspn(at + 1, NAME_CHARS));
	}
}

static void hide_private_keys(const struct scan *s)
{
	static const char marker[] = "PRIVATE KEY-----";

	for (const char *at = s->text; (at = strstr(at, marker));) {
		const char *body = at + strlen(marker), *end = strstr(body, marker);

		at = end ? end + strlen(marker) : body + strlen(body);
		hide(s, body, (size_t)(at - body));
	}
}

char *redactor_filter_text(const struct redactor *redactor, const char *text)
{
	_cleanup_free_ bool *hidden = require_memory(calloc(strlen(text) + 1, sizeof *hidden));
	const struct scan s = {text, hidden};
	char *result = NULL;
	size_t n, words = 1;
	FILE *out = require_memory(open_memstream(&result, &n));

	for (size_t i = 0; i < redactor->n; i++) {
		hide_known_secret(&s, redactor->secrets[i]);
		if (count_words(redactor->secrets[i]) > words)
			words = count_words(redactor->secrets[i]);
	}
	hide_truncated_ends(&s, words);
	hide_in_words(&s);
	hide_in_urls(&s);
	hide_private_keys(&s);
	for (size_t i = 0; text[i]; i++) {
		if (!hidden[i])
			(void)fputc(text[i], out);
		else if (!hidden[i + 1])
			(void)fputs(CONFIG_HIDDEN, out);
	}
	return require_memory(fclose(out) == 0 ? result : NULL);
}

void redactor_filter_json(const struct redactor *redactor, json_t *json)
{
	const char *key;
	json_t *child;
	size_t i;

	if (json_is_string(json)) {
		_cleanup_free_ char *text = redactor_filter_text(redactor, json_string_value(json));

		/*
		 * Removing a binary secret can split a multibyte character. If the result is
		 * invalid UTF-8, hide the whole string.
		 */
		if (json_string_set(json, text) < 0 && json_string_set(json, CONFIG_HIDDEN) < 0)
			(void)require_memory(NULL);
	}
	json_array_foreach (json, i, child) {
		redactor_filter_json(redactor, child);
	}
	json_object_foreach (json, key, child) {
		redactor_filter_json(redactor, child);
	}
}

void redactor_add_secret(struct redactor *redactor, const char *secret, size_t n)
{
	n = strnlen(secret, n);
	if (n == 0)
		return;
	for (size_t i = 0; i < redactor->n; i++)
		if (strncmp(redactor->secrets[i], secret, n) == 0 && !redactor->secrets[i][n])
			return;
	redactor->secrets =
		require_memory(reallocarray(redactor->secrets, redactor->n + 1, sizeof(char *)));
	redactor->secrets[redactor->n++] = require_memory(strndup(secret, n));
}

void redactor_cleanup(struct redactor *redactor)
{
	for (size_t i = 0; i < redactor->n; i++) {
		explicit_bzero(redactor->secrets[i], strlen(redactor->secrets[i]));
		free(redactor->secrets[i]);
	}
	free(redactor->secrets);
	*redactor = (struct redactor){0};
}
