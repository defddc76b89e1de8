/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Converts values between the form of the command line and the syntax of the file. */
#include "lib/config/settings.h"

#include "include/config_node_names.h"
#include "lib/config/spelling.h"
#include "lib/util/conftext.h"
#include "lib/util/hostname.h"
#include "lib/util/parse.h"

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <string.h>

int settings_set_error(struct config_settings_error *error, const char *name, const char *format,
		       ...)
{
	va_list arguments;

	error->name = name;
	va_start(arguments, format);
	(void)vsnprintf(error->text, sizeof error->text, format, arguments);
	va_end(arguments);
	return -EINVAL;
}

int settings_take_text(struct settings_edit *edit, char *text)
{
	if (!text)
		return settings_refuse(edit, "its entry was not found in the configuration file. "
					     "Use: holdfast config edit");
	free(edit->text);
	edit->text = text;
	return 0;
}

const char *settings_get_name(struct settings_target target)
{
	if (target.section == CONFIG_FENCING)
		return "fencing";
	/* Each object in a list begins with its name. */
	return target.section == CONFIG_CLUSTER ? "cluster" : target.object;
}

/* ---- lists ---- */

bool settings_list_has(const struct settings_list *list, const char *word)
{
	for (size_t i = 0; i < list->n; i++)
		if (strcmp(list->words[i], word) == 0)
			return true;
	return false;
}

void settings_list_add(struct settings_list *list, const char *word)
{
	if (list->n < GROUPS_MAX && !settings_list_has(list, word))
		list->words[list->n++] = word;
}

int settings_list_parse(struct settings_edit *edit, const char *text, const char *separators,
			struct settings_list *ret)
{
	char *rest;

	*ret = (struct settings_list){.buffer = strdup(text ?: "")};
	if (!ret->buffer)
		return settings_refuse(edit, "out of memory");
	for (const char *word = strtok_r(ret->buffer, separators, &rest); word;
	     word = strtok_r(NULL, separators, &rest)) {
		if (ret->n == GROUPS_MAX)
			return settings_refuse(edit, "a list may have at most %d words",
					       GROUPS_MAX);
		ret->words[ret->n++] = word;
	}
	return 0;
}

char *settings_list_join(const struct settings_list *list)
{
	_cleanup_free_ char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	if (!out)
		return NULL;
	for (size_t i = 0; i < list->n; i++)
		(void)fprintf(out, "%s%s", i ? "," : "", list->words[i]);
	return fclose(out) == 0 ? TAKE_PTR(text) : NULL;
}

int settings_list_write(struct settings_edit *edit, struct settings_target target, const char *key,
			const struct settings_list *list)
{
	_cleanup_free_ char *text = settings_list_join(list);

	if (!text)
		return settings_refuse(edit, "out of memory");
	return settings_write(edit, target, key, list->n ? text : NULL);
}

void settings_list_done(struct settings_list *list)
{
	free(TAKE_PTR(list->buffer));
}

/* ---- from the command line to the file ---- */

/* Like config_spell_value(), and a node gets the name that the configuration has for it. */
static const char *spell_word(const struct config *config, const struct config_type *type,
			      const char *word, char buffer[static CONFIG_SPELLING_SIZE])
{
	char name[HOSTNAME_SIZE];
	size_t n = type == &config_type_priorities ? strcspn(word, ":") : strlen(word);
	int node;

	if (type->section != CONFIG_NODE && type != &config_type_priorities)
		return config_spell_value(type, word, buffer);
	(void)snprintf(name, sizeof name, "%.*s", (int)n, word);
	node = config_match_node(config, name);
	if (node < 0 || snprintf(buffer, CONFIG_SPELLING_SIZE, "%s%s", config->nodes[node].name,
				 word + n) >= CONFIG_SPELLING_SIZE)
		return word;
	return buffer;
}

static int print_list(struct settings_edit *edit, const struct config_key *key, const char *value,
		      FILE *out)
{
	_cleanup_list_ struct settings_list list = {};
	int r = settings_list_parse(edit, value, key->type == &config_type_command ? " " : ",",
				    &list);

	if (r < 0)
		return r;
	(void)fputc('[', out);
	for (size_t i = 0; i < list.n; i++) {
		const char *word = list.words[i] + strspn(list.words[i], " ");
		char spelling[CONFIG_SPELLING_SIZE];

		(void)fputs(i ? ", " : " ", out);
		config_print_quoted(spell_word(edit->config, key->type, word, spelling), out);
	}
	(void)fputs(" ]", out);
	return 0;
}

/* Nodes of an older version must be able to read the result, so it has the usual spelling. */
static int print_value(struct settings_edit *edit, const struct config_key *key, const char *typed,
		       FILE *out)
{
	char spelling[CONFIG_SPELLING_SIZE];
	const char *value = config_spell_value(key->type, typed, spelling);
	unsigned int kinds = key->type->kinds;
	bool is_number = *value && !value[strspn(value, "0123456789")];

	if ((kinds & KIND_BOOL && parse_boolean(value) >= 0) || (kinds & KIND_NUMBER && is_number))
		(void)fputs(value, out);
	else if (kinds & KIND_LIST)
		return print_list(edit, key, value, out);
	else if (kinds & KIND_STRING)
		config_print_quoted(value, out);
	else if (kinds & KIND_GROUP)
		return settings_refuse(edit, "%s has keys of its own. Set one with %s.NAME=VALUE",
				       key->name, key->name);
	else
		return settings_refuse(edit, "%s must be %s", key->name,
				       kinds & KIND_BOOL ? "true or false" : "a number");
	return 0;
}

static int write_text(struct settings_edit *edit, struct settings_target target, const char *key,
		      const char *value)
{
	struct config_text_place place = {.section = target.section,
					  .name = settings_get_name(target)};

	if (target.section == CONFIG_RESOURCE) {
		const struct resource_config *resource = target.object;

		place.group = edit->config->groups[resource->group].name;
	}
	return settings_take_text(edit, config_text_set_key(edit->text, &place, key, value));
}

int settings_write_key(struct settings_edit *edit, struct settings_target target,
		       const struct config_key *key, const char *value)
{
	_cleanup_free_ char *text = NULL;
	size_t size;
	FILE *out;
	int r;

	if (key->alias) {
		r = write_text(edit, target, key->alias, NULL);
		if (r < 0)
			return r;
	}
	if (!value)
		return write_text(edit, target, key->name, NULL);
	out = open_memstream(&text, &size);
	if (!out)
		return settings_refuse(edit, "out of memory");
	r = print_value(edit, key, value, out);
	if (fclose(out) != 0)
		return settings_refuse(edit, "out of memory");
	return r < 0 ? r : write_text(edit, target, key->name, text);
}

int settings_write(struct settings_edit *edit, struct settings_target target, const char *key,
		   const char *value)
{
	const char *dot = strchr(key, '.');
	struct config_key member = {.name = key, .type = &config_type_text};

	/* The members of a key such as `parameters` are strings. */
	return settings_write_key(
		edit, target, dot ? &member : config_key_find(target.section, target.object, key),
		value);
}

/* ---- from the file to the command line ---- */

/* Prints the strings and other values in `text`, without their quotes and brackets. */
static void print_plain(const char *text, char separator, FILE *out)
{
	for (const char *at = text, *end; *at && (end = conftext_token_end(at)); at = end) {
		if (*at == '"')
			(void)fwrite(at + 1, 1, (size_t)(end - at - 2), out);
		else if (*at == ',' || (*at == ';' && strchr(end, '=')))
			(void)fputc(separator, out);
		else if (!isspace((unsigned char)*at) && !strchr("[]{}();", *at))
			(void)fwrite(at, 1, (size_t)(end - at), out);
	}
}

char *settings_format_value(const struct config *config, struct settings_target target,
			    const struct config_key *key)
{
	_cleanup_free_ char *printed = NULL, *plain = NULL;
	size_t size;
	struct config_printer printer = {.config = config, .out = open_memstream(&printed, &size)};
	FILE *out;

	if (!printer.out)
		return NULL;
	config_print_key(&printer, key, target.object, -1);
	if (fclose(printer.out) != 0)
		return NULL;
	out = open_memstream(&plain, &size);
	if (!out)
		return NULL;
	print_plain(printed, key->type == &config_type_command ? ' ' : ',', out);
	return fclose(out) == 0 ? TAKE_PTR(plain) : NULL;
}
