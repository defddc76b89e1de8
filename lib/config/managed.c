/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Handles the managed part of the configuration file, which is the part at the end that Holdfast
 * writes itself, and creates the implicit groups for the volumes listed there. Administrators
 * change this part through commands such as `holdfast volume create`.
 */
#include "lib/config/read.h"
#include "include/config_values.h"
#include "lib/config/scan.h"
#include "lib/util/conftext.h"

#include <ctype.h>
#include <string.h>

/* ---- the text of the managed part ---- */

static bool is_managed_setting(const char *at)
{
	for (const struct config_key *key = config_section_keys[CONFIG_FILE]; key->name; key++)
		if (key->section >= CONFIG_MANAGED && scan_is_name(at, key->name))
			return true;
	return false;
}

/* Returns the end of a setting, a comment or another token at the top level, with its line end. */
static const char *skip_item(const char *at)
{
	const char *end = isalpha((unsigned char)*at) ? scan_skip_setting(at)
						      : conftext_token_end(at) ?: strchr(at, '\0');
	const char *line_end = end + strspn(end, " \t");

	return *at != '\n' && *line_end == '\n' ? line_end + 1 : end;
}

/* Prints either the items of Holdfast or those of the user, from the managed part on. */
static void print_items(const char *at, bool managed, FILE *out)
{
	bool is_open = false;

	for (const char *end; *at; at = end) {
		end = skip_item(at);
		if (managed !=
		    (is_managed_setting(at) ||
		     strncmp(at, CONFIG_MANAGED_HEADER, strlen(CONFIG_MANAGED_HEADER)) == 0))
			continue;
		(void)fwrite(at, 1, (size_t)(end - at), out);
		is_open = end[-1] != '\n';
	}
	if (is_open && !managed)
		(void)fputc('\n', out);
}

char *config_replace_managed_part(const char *text, const char *from)
{
	const char *theirs = conftext_find_managed_part(from),
		   *ours = conftext_find_managed_part(text);
	_cleanup_free_ char *result = NULL;
	size_t size;
	FILE *out;

	if (!*theirs)
		return strdup(text);
	out = open_memstream(&result, &size);
	if (!out)
		return NULL;
	(void)fprintf(out, "%.*s%s", (int)(ours - text), text,
		      ours > text && ours[-1] != '\n' ? "\n" : "");
	print_items(ours, false, out);
	print_items(theirs, true, out);
	return fclose(out) == 0 ? TAKE_PTR(result) : NULL;
}

/*
 * Text that is stored in a file omits default values. Otherwise it would name every key of this
 * version, and an older version would reject it in a mixed cluster or after a rollback.
 */
char *config_print_managed(const struct config *config)
{
	struct config_printer printer = {
		.config = config, .managed_only = true, .omit_defaults = true};

	return config_print_with_options(&printer, CONFIG_FILE, config);
}

const char *config_token_role_to_string(uint8_t role)
{
	return config_type_token_role.choices[role];
}

char *config_text_without_tokens(const char *text, const struct config *config)
{
	_cleanup_free_ struct config *copy = malloc(sizeof *copy);
	_cleanup_free_ char *managed = NULL;

	if (!copy)
		return NULL;
	memcpy(copy, config, sizeof *copy); /* Strings and lists belong to the original. */
	copy->n_tokens = 0;
	managed = config_print_managed(copy);
	return managed ? config_replace_managed_part(text, managed) : NULL;
}

char *config_print_file(const struct config *config)
{
	struct config_printer printer = {
		.config = config, .omit_implicit = true, .omit_defaults = true};
	_cleanup_free_ char *all = config_print_with_options(&printer, CONFIG_FILE, config);
	_cleanup_free_ char *managed = config_print_managed(config);

	return all && managed ? config_replace_managed_part(all, managed) : NULL;
}

/* ---- implicit groups for volumes ---- */

bool config_group_is_implicit(const struct group_config *group)
{
	return group->line == 0;
}

static const char *lookup_string_or_empty(const config_setting_t *object, const char *key)
{
	const char *text = "";

	(void)config_setting_lookup_string(object, key, &text);
	return text;
}

/* Returns true if the file defines a resource for this volume. */
static bool has_resource_for_volume(const config_setting_t *groups, const char *volume)
{
	for (int g = 0; g < config_setting_length(groups); g++) {
		const config_setting_t *group = config_setting_get_elem(groups, (unsigned int)g);
		const config_setting_t *list = config_setting_get_member(group, "resources");

		for (int i = 0; list && i < config_setting_length(list); i++) {
			const config_setting_t *r = config_setting_get_elem(list, (unsigned int)i);

			if (strcasecmp(lookup_string_or_empty(r, "type"), "volume") == 0 &&
			    strcmp(lookup_string_or_empty(r, "volume"), volume) == 0)
				return true;
		}
	}
	return false;
}

static void add_string_setting(config_setting_t *parent, const char *key, const char *text)
{
	config_setting_t *setting =
		text ? config_setting_add(parent, key, CONFIG_TYPE_STRING) : NULL;

	if (setting)
		(void)config_setting_set_string(setting, text);
}

static void add_implicit_group_for_volume(config_setting_t *groups, const config_setting_t *volume)
{
	const char *name = lookup_string_or_empty(volume, "name");
	const config_setting_t *nodes = config_setting_get_member(volume, "nodes");
	config_setting_t *group = config_setting_add(groups, NULL, CONFIG_TYPE_GROUP);
	config_setting_t *list = config_setting_add(group, "nodes", CONFIG_TYPE_ARRAY);
	config_setting_t *resources = config_setting_add(group, "resources", CONFIG_TYPE_LIST);
	config_setting_t *resource = config_setting_add(resources, NULL, CONFIG_TYPE_GROUP);

	add_string_setting(group, "name", name);
	for (int i = 0; nodes && i < config_setting_length(nodes); i++)
		add_string_setting(list, NULL, config_setting_get_string_elem(nodes, i));
	add_string_setting(resource, "name", name);
	add_string_setting(resource, "type", "volume");
	add_string_setting(resource, "volume", name);
}

void config_add_implicit_groups(config_setting_t *root)
{
	const config_setting_t *volumes = config_setting_get_member(root, "volumes");
	config_setting_t *groups = config_setting_get_member(root, "groups");

	if (!volumes)
		return;
	if (!groups)
		groups = config_setting_add(root, "groups", CONFIG_TYPE_LIST);
	if (!groups || config_setting_type(groups) != CONFIG_TYPE_LIST)
		return; /* `groups` is not a list; the parser reports that error later. */
	for (int i = 0; i < config_setting_length(volumes); i++) {
		const config_setting_t *volume = config_setting_get_elem(volumes, (unsigned int)i);

		if (*lookup_string_or_empty(volume, "name") &&
		    !*lookup_string_or_empty(volume, "deleted") &&
		    !has_resource_for_volume(groups, lookup_string_or_empty(volume, "name")))
			add_implicit_group_for_volume(groups, volume);
	}
}
