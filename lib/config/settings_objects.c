/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Adds and removes whole objects. The key tables say which keys a new one can have. */
#include "lib/config/settings.h"

#include "include/resource_type.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <string.h>

/* ---- adding ---- */

/* The keys of an object depend only on its section and its type, so a blank one shows them. */
union blank_object {
	struct resource_config resource;
	struct monitor_config monitor;
	struct group_config group;
	struct fence_device_config device;
};

static const char *find_assignment(const struct config_settings_change *change, const char *key)
{
	for (size_t i = 0; i < change->n; i++)
		if (strcmp(change->assignments[i].key, key) == 0)
			return change->assignments[i].value;
	return NULL;
}

/* Returns a blank object, which lasts until the next call. The error lists the known types. */
static struct settings_target make_blank(const struct config *config, enum config_section section,
					 const char *type, struct config_errmsg *errmsg)
{
	static union blank_object blank;
	const struct settings_target target = {section, &blank};
	const struct config_key *key;

	memset(&blank, 0, sizeof blank);
	key = settings_find_key(target, "type");
	if (key) {
		const struct config_slot slot = config_make_slot(config, section, key, &blank);

		if (key->type->parse(&slot, type ?: "", errmsg) >= 0 && section == CONFIG_RESOURCE)
			free(TAKE_PTR(blank.resource.priv));
	}
	return target;
}

/* Returns the name after the prefix of an object that can be added, or NULL. */
static const char *find_new_section(const char *object, enum config_section *ret)
{
	static const enum config_section sections[] = {CONFIG_GROUP, CONFIG_RESOURCE,
						       CONFIG_MONITOR, CONFIG_DEVICE};
	const char *name = NULL;

	for (size_t i = 0; !name && i < sizeof sections / sizeof *sections; i++) {
		*ret = sections[i];
		name = settings_skip_kind(object, config_section_to_string(sections[i]));
	}
	return name;
}

static json_t *list_types(enum config_section section)
{
	json_t *names = json_array();
	struct config_keys table;

	for (size_t i = 0; config_get_key_table(i, &table); i++)
		if (table.section == section && table.type)
			(void)json_array_append_new(names, json_string(table.type));
	return names;
}

json_t *config_settings_describe_new(const struct config *config, const char *object,
				     const char *type)
{
	struct config_errmsg errmsg = {};
	struct settings_target blank;
	enum config_section section;
	json_t *keys;

	if (settings_skip_kind(object, "link"))
		return settings_describe_link(config, "1", &(struct config_settings_error){});
	if (!find_new_section(object, &section))
		return json_array();
	blank = make_blank(config, section, type, &errmsg);
	if (*errmsg.text)
		return json_pack("[{s:s, s:s, s:o}]", "key", "type", "help",
				 "What kind of object it is.", "choices", list_types(section));
	keys = section == CONFIG_DEVICE
		       ? json_pack("[{s:s, s:s}]", "key", settings_fenced_nodes_key.name, "help",
				   settings_fenced_nodes_key.help)
		       : json_array();
	for (const struct config_key *key = NULL;
	     (key = config_key_next(section, blank.object, key));)
		if (key->type && strcmp(key->name, "name") != 0 && strcmp(key->name, "type") != 0)
			(void)json_array_append_new(keys, settings_describe_key(key, key->name));
	return keys;
}

static int add_key(struct settings_edit *edit, const struct config_assignment *a, json_t *keys)
{
	const struct config_key *key = settings_find_key(edit->object.target, a->key);
	const char *dot = strchr(a->key, '.');
	json_t *value = NULL;
	int r;

	if (!key || strcmp(key->name, "name") == 0 || key->type->secret)
		return settings_refuse_unknown_key(edit, strchr(edit->change->object, ':') + 1,
						   a->key);
	if (dot && !json_object_get(keys, key->name))
		(void)json_object_set_new(keys, key->name, json_object());
	if (dot)
		return settings_check_edit(edit,
					   json_object_set_new(json_object_get(keys, key->name),
							       dot + 1, json_string(a->value)));
	r = settings_parse_value(edit, key, a->value, &value);
	return r < 0 ? r : settings_check_edit(edit, json_object_set_new(keys, key->name, value));
}

static int find_group(struct settings_edit *edit, struct config_place *place,
		      struct config_service *ret_owner)
{
	struct settings_object owner;
	int r = settings_find_object(edit->config, edit->change->owner ?: "", &owner, edit->error);

	if (r >= 0 && !owner.is_service)
		r = settings_refuse(edit, "%s is no service or group", edit->change->owner);
	if (r >= 0) {
		place->group = settings_get_name(owner.target);
		*ret_owner = owner.service;
	}
	return r;
}

int settings_add_object(struct settings_edit *edit, const struct config_settings_change *change)
{
	struct config_place place = {};
	const char *name = find_new_section(change->object, &place.section);
	const char *type = find_assignment(change, "type");
	struct config_errmsg errmsg = {};
	struct config_service owner = {};
	json_auto_t *keys = NULL;
	int r = 0;

	if (settings_check_new_name(edit, place.section, name) < 0 ||
	    (place.section == CONFIG_RESOURCE && find_group(edit, &place, &owner) < 0))
		return -EINVAL;
	edit->object = (struct settings_object){
		.target = make_blank(edit->config, place.section, type, &errmsg)};
	if (*errmsg.text)
		return settings_refuse(edit, "%s: %s", type ? "type" : "type=TYPE is missing",
				       errmsg.text);
	keys = json_pack("{s:s*, s:s}", "type",
			 settings_find_key(edit->object.target, "type") ? type : NULL, "name",
			 name);
	for (size_t i = 0; r >= 0 && i < change->n; i++) {
		const struct config_assignment *a = &change->assignments[i];

		if (a->value && !settings_find_shortcut(&edit->object, a->key) &&
		    !(json_object_get(keys, "type") && strcmp(a->key, "type") == 0))
			r = add_key(edit, a, keys);
	}
	/* A further unit is a service of its own, unless the administrator says otherwise. */
	if (!json_object_get(keys, "unit"))
		(void)json_object_update_missing_new(
			keys, json_pack("{s:s*}", "service", config_service_get_record(&owner)));
	return r < 0 ? r
		     : settings_check_edit(edit,
					   config_editor_add(&edit->text, place, TAKE_PTR(keys)));
}

/* ---- removing ---- */

/* Its units have files on every node, which keep them from being started by hand. */
static int check_is_no_service(struct settings_edit *edit)
{
	const struct config *config = edit->config;
	const void *object = edit->object.target.object;
	struct config_service service;

	for (size_t cursor = 0; config_next_service(config, &cursor, &service);)
		if (service.resource != UINT16_MAX &&
		    (object == &config->resources[service.resource] ||
		     object == &config->groups[service.group]))
			return settings_refuse(
				edit, "%s runs the service %s. Use: holdfast service remove %s",
				settings_get_name(edit->object.target), service.name, service.name);
	return 0;
}

static bool is_used_by(const struct config *config, const struct monitor_config *monitor,
		       const struct group_config *group)
{
	uint16_t g = config_get_monitor_group(config, monitor);

	return g < config->n_groups && &config->groups[g] == group;
}

int settings_remove_object(struct settings_edit *edit)
{
	const struct settings_target target = edit->object.target;
	const struct config *config = edit->config;
	int r = check_is_no_service(edit);

	if (r >= 0 && target.section == CONFIG_DEVICE)
		r = settings_fenced_nodes_key.set(edit, NULL);
	/* The checks of a group are a part of it, although the file lists them elsewhere. */
	for (uint16_t m = 0; r >= 0 && target.section == CONFIG_GROUP && m < config->n_monitors;
	     m++)
		if (is_used_by(config, &config->monitors[m], target.object))
			r = settings_remove(edit, (struct settings_target){CONFIG_MONITOR,
									   &config->monitors[m]});
	return r < 0 ? r : settings_remove(edit, target);
}
