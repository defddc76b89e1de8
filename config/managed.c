/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The last part of the file, which agents write: as text, and what follows from it. People change
 * it by commands, such as `holdfast volume create`.
 */
#include "config/read.h"

#include <string.h>

#define BEGIN "managed = {"

/* ---- as text ---- */

/* Where it begins; the end of the text if it has none. */
static const char *find_managed(const char *text)
{
	const char *line = text, *before = text;

	while (strncmp(line, BEGIN, strlen(BEGIN)) != 0) {
		before = line;
		line += strcspn(line, "\n");
		if (!*line)
			return line;
		line++;
	}
	return strncmp(before, CONFIG_MANAGED_HEAD, strlen(CONFIG_MANAGED_HEAD)) == 0 ? before
										      : line;
}

char *config_join(const char *text, const char *from)
{
	const char *theirs = find_managed(from), *ours = find_managed(text);
	size_t n = (size_t)(ours - text);
	bool open = n > 0 && text[n - 1] != '\n';
	char *ret;

	if (!*theirs)
		return strdup(text);
	return asprintf(&ret, "%.*s%s%s", (int)n, text, open ? "\n" : "", theirs) < 0 ? NULL : ret;
}

char *config_print_managed(const struct config *config)
{
	return config_print_by(&(struct config_printer){.config = config, .managed = true},
			       CONFIG_FILE, config);
}

char *config_print_file(const struct config *config)
{
	struct config_printer printer = {.config = config, .file = true};
	_cleanup_free_ char *all = config_print_by(&printer, CONFIG_FILE, config);
	_cleanup_free_ char *managed = config_print_managed(config);

	return all && managed ? config_join(all, managed) : NULL;
}

/* ---- groups that only volumes need ---- */

bool config_group_is_own(const struct group_config *group)
{
	return group->line == 0;
}

static const char *text_of(const config_setting_t *object, const char *key)
{
	const char *text = "";

	(void)config_setting_lookup_string(object, key, &text);
	return text;
}

/* Whether a resource of the file is this volume. */
static bool is_used(const config_setting_t *groups, const char *volume)
{
	for (int g = 0; g < config_setting_length(groups); g++) {
		const config_setting_t *group = config_setting_get_elem(groups, (unsigned int)g);
		const config_setting_t *list = config_setting_get_member(group, "resources");

		for (int i = 0; list && i < config_setting_length(list); i++) {
			const config_setting_t *r = config_setting_get_elem(list, (unsigned int)i);

			if (strcmp(text_of(r, "type"), "volume") == 0 &&
			    strcmp(text_of(r, "volume"), volume) == 0)
				return true;
		}
	}
	return false;
}

static void add_text(config_setting_t *parent, const char *key, const char *text)
{
	config_setting_t *setting =
		text ? config_setting_add(parent, key, CONFIG_TYPE_STRING) : NULL;

	if (setting)
		(void)config_setting_set_string(setting, text);
}

static void add_group(config_setting_t *groups, const config_setting_t *volume)
{
	const char *name = text_of(volume, "name");
	const config_setting_t *nodes = config_setting_get_member(volume, "nodes");
	config_setting_t *group = config_setting_add(groups, NULL, CONFIG_TYPE_GROUP);
	config_setting_t *list = config_setting_add(group, "nodes", CONFIG_TYPE_ARRAY);
	config_setting_t *resources = config_setting_add(group, "resources", CONFIG_TYPE_LIST);
	config_setting_t *resource = config_setting_add(resources, NULL, CONFIG_TYPE_GROUP);

	add_text(group, "name", name);
	for (int i = 0; nodes && i < config_setting_length(nodes); i++)
		add_text(list, NULL, config_setting_get_string_elem(nodes, i));
	add_text(resource, "name", name);
	add_text(resource, "type", "volume");
	add_text(resource, "volume", name);
}

void config_add_own_groups(config_setting_t *root)
{
	const config_setting_t *volumes = config_setting_get_member(root, "volumes");
	config_setting_t *groups = config_setting_get_member(root, "groups");

	if (!volumes)
		return;
	if (!groups)
		groups = config_setting_add(root, "groups", CONFIG_TYPE_LIST);
	if (!groups || config_setting_type(groups) != CONFIG_TYPE_LIST)
		return; /* whoever reads it says what is wrong */
	for (int i = 0; i < config_setting_length(volumes); i++) {
		const config_setting_t *volume = config_setting_get_elem(volumes, (unsigned int)i);

		if (*text_of(volume, "name") && !*text_of(volume, "deleted") &&
		    !is_used(groups, text_of(volume, "name")))
			add_group(groups, volume);
	}
}
