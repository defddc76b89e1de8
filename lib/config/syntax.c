/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/config/syntax.h"

#include "include/config_key.h"
#include "lib/util/conftext.h"

#include <libconfig.h>
#include <string.h>

#define LINE_WIDTH 100
#define TAB_WIDTH  8
#define TABS	   "\t\t\t\t\t\t"

/* The planners build the values, and conftext_precheck() limits the nesting of a text. */
/* NOLINTBEGIN(misc-no-recursion) */

/* ---- from a value to text ---- */

static void print_value(const json_t *value, int depth, FILE *out);

/* Entries with names each get a line. Others, such as fencing levels, are short. */
static void print_array(const json_t *array, int depth, FILE *out)
{
	const json_t *first = json_array_get(array, 0);
	bool has_lines = json_object_get(first, "name");

	(void)fputc(json_is_object(first) ? '(' : '[', out);
	for (size_t i = 0; i < json_array_size(array); i++) {
		(void)fprintf(out, "%s%c%.*s", i ? "," : "", has_lines ? '\n' : ' ',
			      has_lines ? depth + 1 : 0, TABS);
		print_value(json_array_get(array, i), depth + has_lines, out);
	}
	(void)fprintf(out, "%c%.*s%c", has_lines ? '\n' : ' ', has_lines ? depth : 0, TABS,
		      json_is_object(first) ? ')' : ']');
}

static void print_object(const json_t *object, int depth, FILE *out)
{
	const size_t margin = (size_t)depth * TAB_WIDTH + 1;
	size_t column = margin;
	const json_t *member;
	const char *key;

	(void)fputc('{', out);
	json_object_foreach ((json_t *)(uintptr_t)object, key, member) {
		_cleanup_free_ char *text = config_syntax_format(member, depth);
		size_t width;

		if (json_is_null(member))
			continue;
		width = strlen("  = ; }") + strlen(key) + strcspn(text ?: "", "\n");
		if (column > margin && (column + width > LINE_WIDTH || strchr(text ?: "", '\n'))) {
			(void)fprintf(out, "\n%.*s ", depth, TABS);
			column = margin;
		}
		/* Without memory, the setting has no value, and the text is invalid. */
		(void)fprintf(out, " %s = %s;", key, text ?: "");
		column += width - strlen(" }");
	}
	(void)fputs(" }", out);
}

static void print_value(const json_t *value, int depth, FILE *out)
{
	if (json_is_object(value))
		print_object(value, depth, out);
	else if (json_is_array(value))
		print_array(value, depth, out);
	else if (json_is_string(value))
		config_print_quoted(json_string_value(value), out);
	else if (json_is_integer(value))
		(void)fprintf(out, "%" JSON_INTEGER_FORMAT, json_integer_value(value));
	else
		(void)fputs(json_is_true(value) ? "true" : "false", out);
}

char *config_syntax_format(const json_t *value, int depth)
{
	_cleanup_free_ char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	if (!out)
		return NULL;
	print_value(value, depth, out);
	return fclose(out) == 0 ? TAKE_PTR(text) : NULL;
}

/* ---- from text to a value ---- */

static json_t *convert_setting(const config_setting_t *setting)
{
	int type = config_setting_type(setting);
	json_t *result;

	if (type == CONFIG_TYPE_STRING)
		return json_string(config_setting_get_string(setting));
	if (type == CONFIG_TYPE_BOOL)
		return json_boolean(config_setting_get_bool(setting));
	if (!config_setting_is_aggregate(setting))
		return json_integer(config_setting_get_int64(setting));
	result = type == CONFIG_TYPE_GROUP ? json_object() : json_array();
	for (int i = 0; result && i < config_setting_length(setting); i++) {
		const config_setting_t *item = config_setting_get_elem(setting, (unsigned int)i);
		json_t *value = convert_setting(item);

		if ((type == CONFIG_TYPE_GROUP
			     ? json_object_set_new(result, config_setting_name(item), value)
			     : json_array_append_new(result, value)) < 0)
			json_decref(TAKE_PTR(result));
	}
	return result;
}

/* NOLINTEND(misc-no-recursion) */

json_t *config_syntax_parse(const char *text, size_t n)
{
	_cleanup_free_ char *setting = NULL;
	struct conftext_problem problem;
	json_t *value = NULL;
	config_t parsed;

	if (asprintf(&setting, "value = %.*s\n", (int)n, text) < 0) {
		setting = NULL;
		return NULL;
	}
	if (conftext_precheck("", setting, strlen(setting), &problem) < 0)
		return NULL;
	conftext_remove_trailing_commas(setting);
	config_init(&parsed);
	if (config_read_string(&parsed, setting))
		value = convert_setting(config_lookup(&parsed, "value"));
	config_destroy(&parsed);
	return value;
}
