/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Parameters and secrets: a secret stands in a file of its own, never in the configuration. */
#include "config/internal.h"

#include <errno.h>
#include <string.h>

#define NAME_LEN_MAX  63
#define VALUE_LEN_MAX 1023

/* A part of a name of a parameter tells that its value is a secret; the end of one that it is only
 * where to find it. */
bool config_names_secret(const char *name, size_t n)
{
	static const char *const parts[] = {"passw",	 "passphrase", "passcode", "secret",
					    "community", "token",      "apikey",   "credential"};
	static const char *const ends[] = {"_key", "-key", "_kg", "-kg", "k_g"};
	static const char *const files[] = {"_file", "_script", "_path",
					    "-file", "-script", "-path"};
	char text[CONFIG_TEXT_MAX + 1]; /* also of a whole line */

	(void)snprintf(text, sizeof text, "%.*s", (int)(n < sizeof text ? n : sizeof text - 1),
		       name);
	n = strlen(text);
	for (size_t i = 0; i < sizeof files / sizeof *files; i++)
		if (n > strlen(files[i]) && strcasecmp(text + n - strlen(files[i]), files[i]) == 0)
			return false;
	for (size_t i = 0; i < sizeof ends / sizeof *ends; i++)
		if (n >= strlen(ends[i]) && strcasecmp(text + n - strlen(ends[i]), ends[i]) == 0)
			return true;
	for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
		if (strcasestr(text, parts[i]))
			return true;
	return false;
}

bool config_secret_within(const char *text)
{
	static const char name_chars[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
					 "0123456789_-";
	const char *url = strstr(text, "://");

	for (const char *s = text; (s = strchr(s, '=')); s++) {
		size_t n = 0;

		while (s - n > text && strchr(name_chars, s[-(ptrdiff_t)n - 1]))
			n++;
		if (n > 0 && s[1] && config_names_secret(s - n, n))
			return true;
	}
	/* user:password@host */
	return url && memchr(url + 3, '@', strcspn(url + 3, "/"));
}

/* Of fence agents, which have parameters of ours too and take less. */
static bool is_fence(const struct config_slot *slot)
{
	return slot->key->type == &config_type_fence_parameters ||
	       slot->key->type == &config_type_fence_secrets;
}

/* Length of the name in "name=value", or an error. */
static int parse_parameter_name(const struct config_slot *slot, const char *text,
				struct config_why *why)
{
	/* Said by us in each order. */
	static const char *const ours[] = {"action", "option", "nodename"};
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				      "0123456789_-";
	size_t n = strcspn(text, "=");

	if (n == 0 || n > NAME_LEN_MAX || strspn(text, allowed) != n)
		return config_why_set(
			why,
			"parameter name \"%.*s\" must have 1 to %d of the characters A-Z a-z 0-9 "
			"_ -",
			n < 40 ? (int)n : 40, text, NAME_LEN_MAX);
	for (size_t i = 0; is_fence(slot) && i < sizeof ours / sizeof *ours; i++)
		if (strlen(ours[i]) == n && strncmp(ours[i], text, n) == 0)
			return config_why_set(
				why, "\"%s\" is set by Holdfast. Remove this parameter", ours[i]);
	return (int)n;
}

/* `text` is "name=value". */
static int parse_parameter(const struct config_slot *slot, const char *text, struct config_why *why)
{
	int n = parse_parameter_name(slot, text, why);
	bool named = n >= 0 && config_names_secret(text, (size_t)n);

	if (n < 0)
		return n;
	if (named || config_secret_within(text + n + 1))
		return config_why_set(
			why,
			"\"%.*s\" %s a secret, which must not be in this file. Write the "
			"value into a file that only root can read (mode 0600), and set secrets = "
			"{ %.*s = \"/etc/holdfast/...\"; }",
			n, text, named ? "is" : "has", n, text);
	if (is_fence(slot) && strlen(text + n + 1) > VALUE_LEN_MAX)
		return config_why_set(why, "the value of \"%.*s\" is longer than %d bytes", n, text,
				      VALUE_LEN_MAX);
	return config_add_word(slot, text);
}

static int parse_secret(const struct config_slot *slot, const char *text, struct config_why *why)
{
	int n = parse_parameter_name(slot, text, why);

	if (n < 0)
		return n;
	if (text[n + 1] != '/')
		return config_why_set(
			why,
			"\"%.*s\" must be the full path of a file that only root can read, with "
			"the secret in its first line. The secret itself must not be in this file",
			n, text);
	if (strlen(text + n + 1) > VALUE_LEN_MAX)
		return config_why_set(why, "the path of \"%.*s\" is longer than %d bytes", n, text,
				      VALUE_LEN_MAX);
	return config_add_word(slot, text);
}

/* Resource agents are many, and which of their parameters hold a secret only they know. */
static void print_named(struct config_slot *slot)
{
	char *const *words = *(char *const *const *)slot->field;
	bool hide = slot->hide && slot->key->type == &config_type_parameters;

	if (!words)
		return;
	config_put_plain(slot, "{ ");
	for (size_t i = 0; words[i]; i++) {
		int n = (int)strcspn(words[i], "=");

		config_put_plain(slot, "%.*s = ", n, words[i]);
		config_print_string(hide ? CONFIG_HIDDEN : words[i] + n + 1, slot->out);
		config_put_plain(slot, "; ");
	}
	config_put_plain(slot, "}");
}

/* ---- checks ---- */

static bool names_parameter(char *const *words, const char *word)
{
	size_t n = strcspn(word, "=");

	for (size_t i = 0; words && words[i]; i++)
		if (strncmp(words[i], word, n + 1) == 0)
			return true;
	return false;
}

/* `beside` the secrets stand the parameters. */
static void check_secrets(const struct config_slot *slot, struct config_report *report)
{
	char *const *words = *(char ***)slot->field;

	for (size_t i = 0; words && words[i]; i++)
		if (names_parameter(*(char ***)config_beside(slot), words[i]))
			config_error(
				report, slot->section, slot->object,
				"\"%.*s\" is in both parameters and secrets. Remove one of them",
				(int)strcspn(words[i], "="), words[i]);
}

/* ---- types ---- */

#define NAMED .kinds = KIND_GROUP, .hidden = true, .print = print_named, .free = config_free_words
#define PARAMETERS                                                                          \
	.expect = "parameters by name, such as { ip = \"10.0.0.11\"; username = \"ha\"; }", \
	.parse = parse_parameter, NAMED
#define SECRETS                                                                            \
	.expect = "names of files, such as { password = \"/etc/holdfast/bmc1.secret\"; }", \
	.parse = parse_secret, .check = check_secrets, NAMED

const struct config_type config_type_parameters = {PARAMETERS, .any_text = true};
const struct config_type config_type_fence_parameters = {PARAMETERS};
const struct config_type config_type_secrets = {SECRETS};
const struct config_type config_type_fence_secrets = {SECRETS};
