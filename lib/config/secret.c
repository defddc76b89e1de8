/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Value types for the parameters and secrets of resource agents and fence agents. Such a secret is
 * always stored in its own file, never in the configuration.
 */
#include "lib/config/internal.h"

#include <errno.h>
#include <string.h>

#define NAME_LEN_MAX  63
#define VALUE_LEN_MAX 1023

/*
 * Returns whether the first URL in the text has credentials. In general, a name without a password
 * may be a token. With SSH, it only names the account, and the check goes on to the next URL.
 */
static bool url_has_credentials(const char *text)
{
	for (const char *mark; (mark = strstr(text, "://"));) {
		const char *login = mark + strlen("://");
		const char *end = memrchr(login, '@', strcspn(login, "/"));

		if (!end)
			return false;
		if (mark - text < 3 || strncmp(mark - 3, "ssh", 3) != 0 ||
		    memchr(login, ':', (size_t)(end - login)))
			return true;
		text = end;
	}
	return false;
}

bool config_contains_secret(const char *text)
{
	static const char name_chars[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
					 "0123456789_-";

	for (const char *s = text; (s = strchr(s, '=')); s++) {
		size_t n = 0;

		while (s - n > text && strchr(name_chars, s[-(ptrdiff_t)n - 1]))
			n++;
		if (n > 0 && s[1] && redact_classify_name(s - n, n) == SECRECY_CERTAIN)
			return true;
	}
	return url_has_credentials(text);
}

/*
 * Returns whether the key holds the parameters or secrets of a fence agent. Fence agents have
 * stricter rules for parameters than resource agents: some names are reserved for Holdfast, and the
 * values must be shorter.
 */
static bool is_fence_agent_key(const struct config_slot *slot)
{
	return slot->key->type == &config_type_fence_parameters ||
	       slot->key->type == &config_type_fence_secrets;
}

/* Validates the name in "name=value". Returns its length or -EINVAL. */
static int parse_parameter_name(const struct config_slot *slot, const char *text,
				struct config_errmsg *errmsg)
{
	/*
	 * These parameter names are reserved, because Holdfast passes them to the fence agent with
	 * every action.
	 */
	static const char *const ours[] = {"action", "option", "nodename"};
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				      "0123456789_-";
	size_t n = strcspn(text, "=");

	if (n == 0 || n > NAME_LEN_MAX || strspn(text, allowed) != n)
		return config_set_errmsg(
			errmsg,
			"parameter name \"%.*s\" must have 1 to %d of the characters A-Z a-z 0-9 "
			"_ -",
			n < 40 ? (int)n : 40, text, NAME_LEN_MAX);
	for (size_t i = 0; is_fence_agent_key(slot) && i < sizeof ours / sizeof *ours; i++)
		if (strlen(ours[i]) == n && strncmp(ours[i], text, n) == 0)
			return config_set_errmsg(errmsg,
						 "\"%s\" is set by Holdfast. Remove this parameter",
						 ours[i]);
	return (int)n;
}

/*
 * Validates one agent parameter, given as "name=value", and appends it to the list. Rejects a
 * parameter that appears to contain a secret.
 */
static int parse_parameter(const struct config_slot *slot, const char *text,
			   struct config_errmsg *errmsg)
{
	int n = parse_parameter_name(slot, text, errmsg);
	bool named = n >= 0 && redact_classify_name(text, (size_t)n) == SECRECY_CERTAIN;

	if (n < 0)
		return n;
	if (named || config_contains_secret(text + n + 1))
		return config_set_errmsg(
			errmsg,
			"\"%.*s\" %s a secret, which must not be in this file. Write the "
			"value into a file that only root can read (mode 0600), and set secrets = "
			"{ %.*s = \"/etc/holdfast/...\"; }",
			n, text, named ? "is" : "has", n, text);
	if (is_fence_agent_key(slot) && strlen(text + n + 1) > VALUE_LEN_MAX)
		return config_set_errmsg(errmsg, "the value of \"%.*s\" is longer than %d bytes", n,
					 text, VALUE_LEN_MAX);
	return config_append_string(slot, text);
}

static int parse_secret_path(const struct config_slot *slot, const char *text,
			     struct config_errmsg *errmsg)
{
	int n = parse_parameter_name(slot, text, errmsg);

	if (n < 0)
		return n;
	if (text[n + 1] != '/')
		return config_set_errmsg(
			errmsg,
			"\"%.*s\" must be the full path of a file that only root can read, with "
			"the secret in its first line. The secret itself must not be in this file",
			n, text);
	if (strlen(text + n + 1) > VALUE_LEN_MAX)
		return config_set_errmsg(errmsg, "the path of \"%.*s\" is longer than %d bytes", n,
					 text, VALUE_LEN_MAX);
	return config_append_string(slot, text);
}

/* Prints parameters as { name = "value"; ... }. Viewers see only the harmless ones (BK11). */
static void print_name_value_group(struct config_slot *slot)
{
	char *const *entries = *(char *const *const *)slot->field;
	bool has_values = slot->key->type->parse == parse_parameter; /* rather than file names */

	if (!entries)
		return;
	config_put_unquoted(slot, "{ ");
	for (size_t i = 0; entries[i]; i++) {
		int n = (int)strcspn(entries[i], "=");
		bool hide = slot->hide_secrets && has_values &&
			    redact_classify_name(entries[i], (size_t)n) != SECRECY_PUBLIC;

		config_put_unquoted(slot, "%.*s = ", n, entries[i]);
		config_print_quoted(hide ? REDACTED : entries[i] + n + 1, slot->out);
		config_put_unquoted(slot, "; ");
	}
	config_put_unquoted(slot, "}");
}

/* ---- checks ---- */

static bool has_parameter_named(char *const *entries, const char *entry)
{
	size_t n = strcspn(entry, "=");

	for (size_t i = 0; entries && entries[i]; i++)
		if (strncmp(entries[i], entry, n + 1) == 0)
			return true;
	return false;
}

/*
 * Reports each name that appears in both `secrets` and `parameters`. `slot` refers to the key
 * `secrets`, whose auxiliary field holds `parameters`.
 */
static void check_secrets_not_duplicated(const struct config_slot *slot,
					 struct config_report *report)
{
	char *const *entries = *(char ***)slot->field;

	for (size_t i = 0; entries && entries[i]; i++)
		if (has_parameter_named(*(char ***)config_get_aux_field(slot), entries[i]))
			config_error(
				report, slot->section, slot->object,
				"\"%.*s\" is in both parameters and secrets. Remove one of them",
				(int)strcspn(entries[i], "="), entries[i]);
}

/* ---- types ---- */

#define NAMED                                                                 \
	.kinds = KIND_GROUP, .hidden = true, .print = print_name_value_group, \
	.free = config_free_string_list
#define PARAMETERS                                                                                 \
	.expect = "a set of named parameters, such as { ip = \"10.0.0.11\"; username = \"ha\"; }", \
	.parse = parse_parameter, NAMED
#define SECRETS                                                                                 \
	.expect = "a set of file names, such as { password = \"/etc/holdfast/bmc1.secret\"; }", \
	.parse = parse_secret_path, .check = check_secrets_not_duplicated, NAMED

const struct config_type config_type_parameters = {PARAMETERS, .any_text = true};
const struct config_type config_type_fence_parameters = {PARAMETERS};
const struct config_type config_type_secrets = {SECRETS};
const struct config_type config_type_fence_secrets = {SECRETS};
