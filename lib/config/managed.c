/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Handles the managed part of the configuration file, which is the part at the end that Holdfast
 * writes itself, and creates the implicit groups for the volumes listed there. Administrators
 * change this part through commands such as `holdfast volume create`.
 */
#include "lib/config/read.h"
#include "include/config_values.h"
#include "lib/util/conftext.h"

#include <string.h>

/* ---- the text of the managed part ---- */

char *config_replace_managed_part(const char *text, const char *from)
{
	const char *theirs = conftext_find_managed_part(from),
		   *ours = conftext_find_managed_part(text);
	size_t n = (size_t)(ours - text);
	bool open = n > 0 && text[n - 1] != '\n';
	char *ret;

	if (!*theirs)
		return strdup(text);
	return asprintf(&ret, "%.*s%s%s", (int)n, text, open ? "\n" : "", theirs) < 0 ? NULL : ret;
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
