/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Interprets the output of a fence agent, and removes secrets from it. */
#include "fence/run/output.h"

#include "lib/util/utf8.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

static const char blank[] = "***";

/*
 * Returns the length of a secret without trailing white space, such as the CR of a Windows file.
 * Agents strip that white space, so a secret would appear in their output without it.
 */
static size_t trimmed_secret_length(const char *secret)
{
	size_t n = strlen(secret);

	while (n > 0 && isspace((unsigned char)secret[n - 1]))
		n--;
	return n;
}

/* Returns the length of the longest secret that begins at `s`, or 0 if there is none. */
static size_t match_secret_at(const struct fence_secrets *secrets, const char *s, size_t n)
{
	size_t longest = 0;

	for (size_t i = 0; i < secrets->n; i++) {
		size_t len = trimmed_secret_length(secrets->value[i]);

		if (len > longest && len <= n && memcmp(s, secrets->value[i], len) == 0)
			longest = len;
	}
	return longest;
}

/* Returns the start of the last line that is not blank, and stores its length in *ret_n. */
static const char *find_last_nonblank_line(const char *data, size_t n, size_t *ret_n)
{
	size_t begin;

	while (n > 0 && isspace((unsigned char)data[n - 1]))
		n--;
	begin = n;
	while (begin > 0 && data[begin - 1] != '\n' && data[begin - 1] != '\r')
		begin--;
	while (begin < n && isspace((unsigned char)data[begin]))
		begin++;
	*ret_n = n - begin;
	return data + begin;
}

void fence_redact_last_line(const char *data, size_t n, const struct fence_secrets *secrets,
			    char *text, size_t size)
{
	size_t used = 0, step;

	data = find_last_nonblank_line(data, n, &n);
	for (size_t i = 0; i < n; i += step) {
		size_t secret = match_secret_at(secrets, data + i, n - i);
		size_t length = utf8_printable_length(data + i, n - i);
		const char *from = secret ? blank : length ? data + i : "?";
		size_t more = secret ? sizeof blank - 1 : length ? length : 1;

		step = secret ? secret : more;
		if (used + more >= size)
			break;
		memcpy(text + used, from, more);
		used += more;
	}
	text[used] = '\0';
}

void fence_output_last_line(const struct proc_output *output, const struct fence_secrets *secrets,
			    char *text, size_t size)
{
	const char *data = output->data, *end = data + output->n;

	if (output->total > output->n) {
		data = memchr(data, '\n', output->n);
		if (!data)
			data = end;
	}
	fence_redact_last_line(data, (size_t)(end - data), secrets, text, size);
}

void fence_output_get_value(const struct proc_output *output, const struct fence_secrets *secrets,
			    const char *key, char *text, size_t size)
{
	size_t length = strlen(key);

	text[0] = '\0';
	for (size_t at = 0, n; at < output->n; at += n + 1) {
		const char *line = output->data + at, *end = memchr(line, '\n', output->n - at);

		n = end ? (size_t)(end - line) : output->n - at;
		if (n > length && memcmp(line, key, length) == 0 && line[length] == '=') {
			fence_redact_last_line(line + length + 1, n - length - 1, secrets, text,
					       size);
			return;
		}
	}
}

static bool is_word_character(const char *data, size_t n, size_t i)
{
	return i < n && (isalnum((unsigned char)data[i]) || data[i] == '_');
}

bool fence_output_consistent_with_off(const struct proc_output *output)
{
	const char *data = output->data;
	size_t n = output->n;

	for (size_t i = 0; i + 3 <= n; i++)
		if (strncasecmp(data + i, "off", 3) == 0 && !is_word_character(data, n, i + 3) &&
		    (i == 0 || !is_word_character(data, n, i - 1)))
			return true;
	return output->total == 0;
}
