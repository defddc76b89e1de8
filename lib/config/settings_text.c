/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Converts between values as people type them and the typed values of the editor. */
#include "lib/config/settings.h"

#include "include/config_node_names.h"
#include "lib/config/spelling.h"
#include "lib/config/syntax.h"
#include "lib/util/hostname.h"
#include "lib/util/parse.h"
#include "lib/util/words.h"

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

int settings_check_edit(struct settings_edit *edit, int r)
{
	if (r == -ENOENT)
		return settings_refuse(edit, "its entry was not found in the configuration file. "
					     "Use: holdfast config edit");
	return r < 0 ? settings_refuse(edit, "out of memory") : 0;
}

const char *settings_get_name(struct settings_target target)
{
	/* Each object in a list begins with its name. */
	return config_section_is_list(target.section) ? target.object
						      : config_section_to_string(target.section);
}

struct config_place settings_get_place(const struct settings_edit *edit,
				       struct settings_target target)
{
	const struct resource_config *resource = target.object;

	return (struct config_place){target.section, settings_get_name(target),
				     target.section == CONFIG_RESOURCE
					     ? edit->config->groups[resource->group].name
					     : NULL};
}

int settings_remove(struct settings_edit *edit, struct settings_target target)
{
	return settings_check_edit(
		edit, config_editor_remove(&edit->text, settings_get_place(edit, target)));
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

static enum words_style get_style(const struct config_type *type)
{
	return type == &config_type_command ? WORDS_COMMAND : WORDS_LIST;
}

/* A key such as `parameters` takes a list of NAME=VALUE. */
static int add_word(struct settings_edit *edit, const struct config_key *key, const char *word,
		    json_t *to)
{
	char spelling[CONFIG_SPELLING_SIZE];
	const char *equals = strchr(word, '=');
	_cleanup_free_ char *name = equals ? strndup(word, (size_t)(equals - word)) : NULL;

	if (json_is_array(to)) {
		if (key->type != &config_type_command)
			word = spell_word(edit->config, key->type, word, spelling);
		return settings_check_edit(edit, json_array_append_new(to, json_string(word)));
	}
	if (!name || !settings_is_member_name(name))
		return settings_refuse(edit, "%s has keys of its own. Set one with %s.NAME=VALUE",
				       key->name, key->name);
	return settings_check_edit(edit, json_object_set_new(to, name, json_string(equals + 1)));
}

static int parse_words(struct settings_edit *edit, const struct config_key *key, const char *typed,
		       json_t **ret)
{
	json_auto_t *value = key->type->kinds & KIND_LIST ? json_array() : json_object();
	_cleanup_free_ char *buffer = strdup(typed);
	char *rest = buffer;
	const char *word;
	int r;

	if (!buffer || !value)
		return settings_refuse(edit, "out of memory");
	while ((r = words_take(&rest, get_style(key->type), &word)) > 0)
		if (add_word(edit, key, word, value) < 0)
			return -EINVAL;
	if (r < 0)
		return settings_refuse(edit, "a quotation in the value of %s is not closed",
				       key->name);
	*ret = TAKE_PTR(value);
	return 0;
}

/* Nodes of an older version must be able to read the result, so it has the usual spelling. */
int settings_parse_value(struct settings_edit *edit, const struct config_key *key,
			 const char *typed, json_t **ret)
{
	char spelling[CONFIG_SPELLING_SIZE];
	const char *value = config_spell_value(key->type, typed, spelling);
	unsigned int kinds = key->type->kinds;

	if (kinds & KIND_BOOL && parse_boolean(value) >= 0)
		*ret = json_boolean(parse_boolean(value));
	else if (kinds & KIND_NUMBER && *value && !value[strspn(value, "0123456789")])
		*ret = json_integer(strtoll(value, NULL, 10));
	else if (kinds & (KIND_LIST | KIND_GROUP))
		return parse_words(edit, key, value, ret);
	else if (kinds & KIND_STRING)
		*ret = json_string(value);
	else
		return settings_refuse(edit, "%s must be %s", key->name,
				       kinds & KIND_BOOL ? "true or false" : "a number");
	return *ret ? 0 : settings_refuse(edit, "out of memory");
}

int settings_write_key(struct settings_edit *edit, struct settings_target target,
		       const struct config_key *key, const char *value)
{
	const struct config_place place = settings_get_place(edit, target);
	json_auto_t *parsed = NULL;
	int r = value ? settings_parse_value(edit, key, value, &parsed) : 0;

	if (r < 0)
		return r;
	if (key->alias)
		r = config_editor_set(&edit->text, place, key->alias, NULL);
	if (r >= 0)
		r = config_editor_set(&edit->text, place, key->name, TAKE_PTR(parsed));
	return settings_check_edit(edit, r);
}

bool settings_is_member_name(const char *name)
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				      "0123456789_-";

	return *name && !name[strspn(name, allowed)];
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

static void print_members(const json_t *object, FILE *out)
{
	const json_t *member;
	const char *name;
	size_t n = 0;

	json_object_foreach ((json_t *)(uintptr_t)object, name, member) {
		json_auto_t *word = json_sprintf("%s=%s", name, json_string_value(member) ?: "");

		words_print(out, WORDS_LIST, json_string_value(word) ?: "", n++ == 0);
	}
}

char *settings_format_json(const struct config_type *type, const json_t *value)
{
	_cleanup_free_ char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	if (!out)
		return NULL;
	for (size_t i = 0; i < json_array_size(value); i++)
		words_print(out, get_style(type), json_string_value(json_array_get(value, i)) ?: "",
			    i == 0);
	print_members(value, out);
	if (json_is_string(value))
		(void)fputs(json_string_value(value), out);
	else if (json_is_integer(value) || json_is_boolean(value))
		(void)json_dumpf(value, out, JSON_ENCODE_ANY);
	return fclose(out) == 0 ? TAKE_PTR(text) : NULL;
}

/* The printer knows the defaults and the derived values, which the text lacks. */
char *settings_format_value(const struct config *config, struct settings_target target,
			    const struct config_key *key)
{
	_cleanup_free_ char *printed = NULL;
	size_t size;
	struct config_printer printer = {.config = config, .out = open_memstream(&printed, &size)};
	json_auto_t *value = NULL;

	if (!printer.out)
		return NULL;
	config_print_key(&printer, key, target.object, -1);
	if (fclose(printer.out) != 0)
		return NULL;
	value = config_syntax_parse(printed, size);
	return settings_format_json(key->type, value);
}
