/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/util/redact.h"

#include "lib/util/cleanup.h"
#include "lib/util/quote.h"
#include "lib/util/utf8.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#define ALNUM	      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define NAME_CHARS    ALNUM "_-"
#define WORD_END      " \t\r\n"
#define SUBSTRING_MIN 4 /* Shorter secrets are removed only where they are a whole word. */
#define HEX_KEY_MIN   32
#define URL_TOKEN_MIN 20
/* The minimum length of a possible secret. Shorter texts, such as "start", are too common. */
#define CANDIDATE_MIN	8
#define WORD_SEPARATORS WORD_END "'\""
#define PART_SEPARATORS "=&;:@?," WORD_SEPARATORS

/* ---- names ---- */

#define PATTERNS(...) ((const char *const[]){__VA_ARGS__, NULL})

static bool matches_any(const char *name, const char *const *patterns)
{
	for (; *patterns; patterns++)
		if (fnmatch(*patterns, name, FNM_CASEFOLD) == 0)
			return true;
	return false;
}

enum secrecy redact_classify_name(const char *name, size_t n)
{
	char text[256];
	size_t skip = n < sizeof text ? 0 : n - (sizeof text - 1);

	memcpy(text, name + skip, n - skip);
	text[n - skip] = '\0';
	/* These values only say where a secret is stored. */
	if (matches_any(text, PATTERNS("?*[_-]file", "?*[_-]script", "?*[_-]path")))
		return SECRECY_UNKNOWN;
	if (matches_any(text, PATTERNS("*passw*", "*passphrase*", "*passcode*", "*secret*",
				       "*community*", "*token*", "*apikey*", "*credential*",
				       "*[_-]key", "*[_-]kg", "*k_g")))
		return SECRECY_CERTAIN;
	if (matches_any(text, PATTERNS("*pass", "*pwd", "*psk", "*authorization", "*cookie")))
		return SECRECY_LIKELY;
	if (matches_any(text, PATTERNS("ip", "ipaddr", "ipv6addr", "ipport", "port", "plug", "nic",
				       "cidr_netmask", "device", "devices", "directory", "fstype",
				       "node_list", "lanplus", "method", "delay", "power_wait",
				       "*_timeout", "CRM_meta_*")))
		return SECRECY_PUBLIC;
	return SECRECY_UNKNOWN;
}

static bool names_secret(const char *name, size_t n)
{
	return redact_classify_name(name, n) >= SECRECY_LIKELY;
}

/* ---- the set of secrets ---- */

struct redactor {
	bool overflowed;
	size_t used;
	char secrets[1024 * 1024]; /* consecutive strings; unused pages cost no memory */
};

struct redactor *redactor_new(void)
{
	struct redactor *redactor = mmap(NULL, sizeof *redactor, PROT_READ | PROT_WRITE,
					 MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

	if (redactor == MAP_FAILED)
		return NULL;
	(void)madvise(redactor, sizeof *redactor, MADV_DONTDUMP);
	return redactor;
}

void redactor_freep(struct redactor **redactor)
{
	if (!*redactor)
		return;
	explicit_bzero((*redactor)->secrets, (*redactor)->used);
	(void)munmap(*redactor, sizeof **redactor);
	*redactor = NULL;
}

void redactor_stop_sharing(struct redactor *redactor)
{
	if (redactor)
		(void)madvise(redactor, sizeof *redactor, MADV_DONTFORK);
}

void redactor_add_secret(struct redactor *redactor, const char *secret, size_t n)
{
	for (n = strnlen(secret, n); n > 0 && isspace((unsigned char)*secret); n--)
		secret++;
	while (n > 0 && isspace((unsigned char)secret[n - 1]))
		n--;
	if (!redactor || n == 0)
		return;
	if (n >= sizeof redactor->secrets - redactor->used) {
		redactor->overflowed = true;
		return;
	}
	memcpy(redactor->secrets + redactor->used, secret, n);
	redactor->used += n + 1;
}

/* ---- possible secrets in arguments and parameters (BK10) ---- */

static bool is_ip_address(const char *text, size_t n)
{
	char copy[INET6_ADDRSTRLEN + 1];
	struct in6_addr address;

	(void)snprintf(copy, sizeof copy, "%.*s", (int)n, text);
	return inet_pton(strchr(copy, ':') ? AF_INET6 : AF_INET, copy, &address) == 1;
}

/* `labelled`: the text follows a name such as "password". */
static void add_candidate(struct redactor *redactor, const char *text, size_t n, bool labelled)
{
	if (labelled ||
	    (n >= CANDIDATE_MIN && *text != '/' && *text != '-' && !is_ip_address(text, n)))
		redactor_add_secret(redactor, text, n);
}

/* Adds the parts of a word such as "-pSECRET", "user:SECRET@host" or "a=1&key=SECRET". */
static void add_parts_of_word(struct redactor *redactor, const char *word, const char *end)
{
	bool labelled = false;

	if (end - word > 2 && word[0] == '-' && word[1] != '-')
		add_candidate(redactor, word + 2, (size_t)(end - word - 2), false);
	for (const char *part = word; part < end;) {
		size_t n = strcspn(part, PART_SEPARATORS);

		/* A secret may itself contain separators. */
		if (part > word && (part[-1] == '=' || part[-1] == ':'))
			add_candidate(redactor, part, (size_t)(end - part), labelled);
		if (part[n] != '=')
			add_candidate(redactor, part, n, labelled);
		labelled = part[n] == '=' && names_secret(part, n);
		part += n + 1;
	}
}

/* Returns whether the value ends with an option such as --password, which labels the next one. */
static bool add_value(struct redactor *redactor, const char *value, bool labelled)
{
	bool follows_option = false;

	add_candidate(redactor, value, strlen(value), labelled);
	labelled = false;
	for (const char *word = value; *(word += strspn(word, WORD_SEPARATORS));) {
		size_t n = strcspn(word, WORD_SEPARATORS);

		/* Lower-case words are the commands and messages of a script for "sh -c". */
		if (labelled || follows_option || strspn(word, "abcdefghijklmnopqrstuvwxyz;") < n) {
			add_candidate(redactor, word, n, labelled);
			add_parts_of_word(redactor, word, word + n);
		}
		follows_option = *word == '-' || word[n - 1] == '=';
		labelled = follows_option && !memchr(word, '=', n - 1) &&
			   names_secret(word, n - (word[n - 1] == '='));
		word += n;
	}
	return labelled;
}

void redactor_add_parameter(struct redactor *redactor, const char *parameter)
{
	size_t n = strcspn(parameter, "=");
	enum secrecy secrecy = redact_classify_name(parameter, n);

	if (parameter[n] && secrecy != SECRECY_PUBLIC)
		(void)add_value(redactor, parameter + n + 1, secrecy >= SECRECY_LIKELY);
}

void redactor_add_arguments(struct redactor *redactor, char *const *arguments)
{
	for (bool labelled = false; *arguments; arguments++)
		labelled = add_value(redactor, *arguments, labelled);
}

/* ---- filtering ---- */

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

/* Searches all of `text`, but filters only its first `max` bytes into the result. */
static char *filter_beginning(const struct redactor *redactor, const char *text, size_t max)
{
	_cleanup_free_ bool *hidden = calloc(strlen(text) + 1, sizeof *hidden);
	const struct scan s = {text, hidden};
	char *result = NULL;
	size_t n;
	FILE *out = hidden ? open_memstream(&result, &n) : NULL;

	if (!out)
		return NULL;
	if (!redactor || redactor->overflowed)
		hide(&s, text, strlen(text));
	for (size_t i = 0; redactor && i < redactor->used; i += strlen(redactor->secrets + i) + 1)
		hide_known_secret(&s, redactor->secrets + i);
	hide_in_words(&s);
	hide_in_urls(&s);
	hide_private_keys(&s);
	for (size_t i = 0; i < max && text[i]; i++) {
		if (!hidden[i])
			(void)fputc(text[i], out);
		else if (i == 0 || !hidden[i - 1])
			(void)fputs(REDACTED, out);
	}
	if (fclose(out) == 0)
		return result;
	free(result);
	return NULL;
}

char *redactor_filter_text(const struct redactor *redactor, const char *text)
{
	_cleanup_free_ char *public = quote_hide_in_text(text);

	return public ? filter_beginning(redactor, public, strlen(public)) : NULL;
}

void redactor_filter_line(const struct redactor *redactor, const char *line, char *ret, size_t size)
{
	_cleanup_free_ char *filtered = filter_beginning(redactor, line, REDACT_LINE_SIZE / 2);
	const size_t skip = strlen(QUOTE_EXEMPT);

	if (filtered && strncmp(filtered, QUOTE_EXEMPT, skip) == 0)
		(void)utf8_sanitize(ret, size, filtered + skip, strlen(filtered + skip));
	else
		quote_program_output(ret, size, filtered ?: REDACTED);
}
