/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reads the text of a file and the values of its keys. */
#include "lib/config/read.h"

#include "lib/config/spelling.h"
#include "lib/util/conftext.h"
#include "lib/util/file.h"
#include "lib/util/parse.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#define SHOWN_MAX 60

/* ---- reading a file into a libconfig tree ---- */

static int load_text_file(const char *path, bool wait, char **ret_text, mode_t *ret_mode,
			  struct config_report *report)
{
	_cleanup_free_ char *text = NULL;
	size_t size = 0;
	int r = (wait ? file_load_input : file_load)(path, CONFIG_FILE_MAX + 1, &text, &size,
						     ret_mode);

	if (r < 0) {
		config_report_error(report, 0, "cannot read this file: %s", strerror(-r));
		return r;
	}
	assert(text);
	if (memchr(text, '\0', size)) {
		config_report_error(report, 0,
				    "this is not a text file: it contains a NUL byte. Save it as "
				    "UTF-8");
		return -EINVAL;
	}
	if (size <= CONFIG_FILE_MAX) /* A longer text is incomplete, and must still be refused. */
		(void)conftext_normalize(text, size);
	*ret_text = TAKE_PTR(text);
	return 0;
}

int config_text_load(const char *path, char **ret_text, mode_t *ret_mode,
		     struct config_report *report)
{
	return load_text_file(path, false, ret_text, ret_mode, report);
}

int config_text_load_input(const char *path, char **ret_text, mode_t *ret_mode,
			   struct config_report *report)
{
	return load_text_file(path, true, ret_text, ret_mode, report);
}

/* Returns whether any word in the `n` bytes of `line` is the name of a secret. */
static bool may_contain_secret(const char *line, size_t n)
{
	for (size_t at = 0; at < n;) {
		size_t length = strcspn(line + at, " \t\r\n=:\"'");

		if (redact_classify_name(line + at, length) >= SECRECY_LIKELY)
			return true;
		at += length + 1;
	}
	return false;
}

/*
 * Reports a libconfig syntax error. The message quotes the offending line, unless that line may
 * contain a secret.
 */
static void report_syntax_error(const char *text, const config_t *tree,
				struct config_report *report)
{
	int line = config_error_line(tree);
	const char *cause = conftext_diagnose_line(text, (unsigned int)line);
	size_t n;

	for (int i = 1; i < line && text; i++) {
		text = strchr(text, '\n');
		if (text)
			text++;
	}
	text = text ? text + strspn(text, " \t\r\n") : "";
	n = strcspn(text, "\r\n");
	if (may_contain_secret(text, n)) {
		text = "(a line with a secret, which is not shown)";
		n = strlen(text);
	}
	if (n > SHOWN_MAX)
		n = SHOWN_MAX;
	if (cause)
		config_report_error(report, (unsigned int)line, "%s: %.*s", cause, (int)n, text);
	else
		config_report_error(report, line > 0 ? (unsigned int)line : 0,
				    "%s at or before: %.*s%s", config_error_text(tree), (int)n,
				    text,
				    n ? "" : "the end of the file (is a bracket or ';' missing?)");
	if (n > 0)
		config_report_mark_quotation(report, strlen(cause ?: config_error_text(tree)));
}

int config_read_tree(const char *text, config_t *ret, struct config_report *report)
{
	bool ended = text[0] && text[strlen(text) - 1] == '\n';
	_cleanup_free_ char *lines = NULL;

	/* libconfig treats a comment without a final newline as a syntax error. */
	if (asprintf(&lines, "%s%s", text, ended ? "" : "\n") < 0) {
		lines = NULL;
		config_report_error(report, 0, "out of memory");
		return -EINVAL;
	}
	conftext_remove_trailing_commas(lines);
	config_init(ret);
	if (config_read_string(ret, lines) == CONFIG_TRUE)
		return 0;
	report_syntax_error(text, ret, report);
	config_destroy(ret);
	return -EINVAL;
}

/* ---- values ---- */

static enum config_kind get_setting_kind(const config_setting_t *setting)
{
	switch (config_setting_type(setting)) {
	case CONFIG_TYPE_STRING:
		return KIND_STRING;
	case CONFIG_TYPE_INT:
	case CONFIG_TYPE_INT64:
		return KIND_NUMBER;
	case CONFIG_TYPE_BOOL:
		return KIND_BOOL;
	case CONFIG_TYPE_ARRAY:
	case CONFIG_TYPE_LIST:
		return KIND_LIST;
	default:
		/* Floating-point numbers also end up here; no key accepts them. */
		return KIND_GROUP;
	}
}

/* Formats a shortened form of the value for error messages. */
static void format_setting_value(const config_setting_t *setting, char out[SHOWN_MAX])
{
	switch (config_setting_type(setting)) {
	case CONFIG_TYPE_STRING:
		(void)snprintf(out, SHOWN_MAX, "\"%.50s\"", config_setting_get_string(setting));
		break;
	case CONFIG_TYPE_INT:
	case CONFIG_TYPE_INT64:
		(void)snprintf(out, SHOWN_MAX, "%lld", config_setting_get_int64(setting));
		break;
	case CONFIG_TYPE_FLOAT:
		(void)snprintf(out, SHOWN_MAX, "%g", config_setting_get_float(setting));
		break;
	case CONFIG_TYPE_BOOL:
		(void)snprintf(out, SHOWN_MAX, "%s",
			       config_setting_get_bool(setting) ? "true" : "false");
		break;
	case CONFIG_TYPE_GROUP:
		(void)snprintf(out, SHOWN_MAX, "{ ... }");
		break;
	default:
		(void)snprintf(out, SHOWN_MAX, "[ ... ]");
		break;
	}
}

static int validate_and_parse_text(const struct config_slot *slot, const char *text,
				   struct config_errmsg *errmsg)
{
	const struct config_type *type = slot->key->type;
	char spelling[CONFIG_SPELLING_SIZE];

	if (!config_is_valid_text(text, type->any_text) || strlen(text) > CONFIG_TEXT_MAX)
		return config_set_errmsg(
			errmsg,
			"must be UTF-8 text without control characters, of at most %d bytes",
			CONFIG_TEXT_MAX);
	text = config_spell_value(type, text, spelling);
	if (type->kinds == KIND_BOOL && parse_boolean(text) < 0)
		return config_set_errmsg(errmsg, "must be true or false");
	return type->parse(slot, text, errmsg);
}

static void read_scalar_value(const struct config_slot *slot, const char *label, const char *text,
			      const config_setting_t *setting, struct config_report *report)
{
	struct config_errmsg errmsg = {""};
	char shown[SHOWN_MAX];
	int r = validate_and_parse_text(slot, text, &errmsg);

	if (r == 0)
		return;
	if (!slot->key->type->hidden && !config_contains_secret(text))
		format_setting_value(setting, shown);
	else
		(void)snprintf(shown, sizeof shown, "(not shown)");
	config_report_error(report, config_setting_source_line(setting), "%s: %s = %s: %s", label,
			    slot->key->name, shown, r == -ENOMEM ? "out of memory" : errmsg.text);
	if (slot->key->type == &config_type_url || slot->key->type == &config_type_command)
		config_report_mark_quotation(report, strlen(label) + strlen(": ") +
							     strlen(slot->key->name));
}

int config_check_list_length(const struct config_key *key, const char *label,
			     const config_setting_t *list, struct config_report *report)
{
	int n = config_setting_length(list);

	if ((uint64_t)n != key->min && key->min == key->max)
		config_report_error(report, config_setting_source_line(list),
				    "%s: %s needs %d elements, but has %d", label, key->name,
				    (int)key->min, n);
	else if ((uint64_t)n < key->min || (uint64_t)n > key->max)
		config_report_error(report, config_setting_source_line(list),
				    "%s: %s needs %d to %d elements, but has %d", label, key->name,
				    (int)key->min, (int)key->max, n);
	return (uint64_t)n > key->max ? (int)key->max : n;
}

static void read_list_value(const struct config_slot *slot, const char *label,
			    const config_setting_t *list, struct config_report *report)
{
	int n = config_check_list_length(slot->key, label, list, report);

	for (int i = 0; i < n; i++) {
		const config_setting_t *element = config_setting_get_elem(list, (unsigned int)i);
		char shown[SHOWN_MAX];

		if (get_setting_kind(element) == KIND_STRING) {
			read_scalar_value(slot, label, config_setting_get_string(element), element,
					  report);
			continue;
		}
		format_setting_value(element, shown);
		config_report_error(report, config_setting_source_line(element),
				    "%s: %s contains %s, but must be %s", label, slot->key->name,
				    shown, slot->key->type->expect);
	}
}

/* Reads a group of strings, passing each to the parser as "name=text". */
static void read_name_value_group(const struct config_slot *slot, const char *label,
				  const config_setting_t *group, struct config_report *report)
{
	int n = config_check_list_length(slot->key, label, group, report);

	for (int i = 0; i < n; i++) {
		const config_setting_t *element = config_setting_get_elem(group, (unsigned int)i);
		_cleanup_free_ char *text = NULL;

		if (get_setting_kind(element) != KIND_STRING)
			config_report_error(report, config_setting_source_line(element),
					    "%s: %s: the value of %s must be a string in quotes",
					    label, slot->key->name, config_setting_name(element));
		else if (asprintf(&text, "%s=%s", config_setting_name(element),
				  config_setting_get_string(element)) < 0)
			config_report_error(report, 0, "out of memory");
		else
			read_scalar_value(slot, label, text, element, report);
	}
}

void config_read_value(const struct config_slot *slot, const char *label,
		       const config_setting_t *setting, struct config_report *report)
{
	const struct config_key *key = slot->key;
	enum config_kind kind = get_setting_kind(setting);
	unsigned int kinds = key->type->kinds;
	char shown[SHOWN_MAX];

	if (kinds & (KIND_BOOL | KIND_NUMBER)) /* These may stand in quotes. */
		kinds |= KIND_STRING;
	format_setting_value(setting, shown);
	if ((key->type->hidden || key->type == &config_type_command) && kind == KIND_STRING)
		(void)snprintf(shown, sizeof shown, "(not shown)");
	/*
	 * Reject a value of the wrong kind. A single string may stand for a list of one element,
	 * unless the list needs at least two.
	 */
	if (!(kind & kinds) || (kind == KIND_GROUP && !config_setting_is_group(setting)) ||
	    (kind == KIND_STRING && (key->type->kinds & KIND_LIST) && key->min > 1))
		config_report_error(report, config_setting_source_line(setting),
				    "%s: %s = %s: must be %s", label, key->name, shown,
				    key->type->expect);
	else if (kind == KIND_LIST)
		read_list_value(slot, label, setting, report);
	else if (kind == KIND_GROUP)
		read_name_value_group(slot, label, setting, report);
	else
		read_scalar_value(slot, label,
				  kind == KIND_STRING ? config_setting_get_string(setting) : shown,
				  setting, report);
}

void config_read_default(const struct config_slot *slot, struct config_report *report)
{
	bool list = slot->key->type->kinds & KIND_LIST;
	_cleanup_free_ char *text = strdup(slot->key->default_value);
	char *rest = text, *word;
	struct config_errmsg errmsg;
	int r = text ? 0 : -ENOMEM;

	while (r == 0 && (word = strsep(&rest, list ? " " : "")))
		r = slot->key->type->parse(slot, word, &errmsg);
	assert(r == 0 || r == -ENOMEM); /* The defaults in the tables are always valid. */
	if (r < 0)
		config_report_error(report, 0, "out of memory");
}
