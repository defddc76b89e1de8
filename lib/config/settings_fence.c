/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The key `fence` of a node and the key `nodes` of a fence device, which both stand for levels. */
#include "lib/config/settings.h"

#include "include/config_node_names.h"

#include <string.h>

/* Takes ownership of `levels`, which has an array of uses such as "pdu:3" for each level. */
static int write_levels(struct settings_edit *edit, const struct node_config *node, json_t *levels)
{
	json_auto_t *owned = levels, *entries = json_array();
	const json_t *uses;
	size_t i;

	json_array_foreach (owned, i, uses)
		(void)json_array_append_new(entries, json_pack("{s:O}", "devices", uses));
	return settings_check_edit(
		edit,
		config_editor_set(&edit->text, (struct config_place){CONFIG_NODE, node->name, NULL},
				  "fence", json_array_size(entries) ? TAKE_PTR(entries) : NULL));
}

/* `name` is that of a device or of a node. */
static json_t *format_use(const char *name, const char *plug)
{
	return json_sprintf("%s%s%s", name, plug ? ":" : "", plug ?: "");
}

/* Makes `text` the only word of the list, and takes ownership of it. */
static void keep_text(json_t *text, struct settings_list *ret)
{
	ret->buffer = strdup(json_string_value(text) ?: "");
	if (ret->buffer && *ret->buffer)
		settings_list_add(ret, ret->buffer);
	json_decref(text);
}

/* Takes ownership of both. `text` may be NULL. */
static json_t *append_use(json_t *text, const char *separator, json_t *use)
{
	json_auto_t *before = text, *added = use;

	return json_sprintf("%s%s%s", json_string_value(before) ?: "", before ? separator : "",
			    json_string_value(added) ?: "");
}

/* ---- the levels of a node ---- */

static void get_levels(const struct config *config, const struct settings_object *object,
		       struct settings_list *ret)
{
	const struct node_config *node = object->target.object;
	json_t *text = NULL;

	for (uint8_t l = 0; l < node->n_fence_levels; l++)
		for (uint8_t i = 0; i < node->fence[l].n_devices; i++) {
			const struct fence_device_ref *use = &node->fence[l].devices[i];

			text = append_use(
				text, i ? "+" : ",",
				format_use(config->fencing.devices[use->device].name, use->plug));
		}
	keep_text(text, ret);
}

static int set_levels(struct settings_edit *edit, const char *value)
{
	_cleanup_list_ struct settings_list typed = {};
	json_auto_t *levels = json_array();
	int r = settings_list_parse(edit, value, ",", &typed);

	for (size_t l = 0; r >= 0 && l < typed.n; l++) {
		_cleanup_list_ struct settings_list uses = {};
		json_t *level = json_array();

		r = settings_list_parse(edit, typed.words[l], "+ ", &uses);
		for (size_t i = 0; i < uses.n; i++)
			(void)json_array_append_new(level, json_string(uses.words[i]));
		(void)json_array_append_new(levels, level);
	}
	return r < 0 ? r : write_levels(edit, edit->object.target.object, TAKE_PTR(levels));
}

const struct settings_shortcut settings_levels_key = {
	.name = "fence",
	.section = CONFIG_NODE,
	.expects = "levels with commas, and the devices of a level with +",
	.help = "The levels of fence devices, in order, such as bmc1,pdu1:3+pdu2:3.",
	.set = set_levels,
	.get = get_levels};

/* ---- the nodes of a device ---- */

static int rename_in_node(struct settings_edit *edit, const struct node_config *node,
			  const char *name)
{
	json_auto_t *levels = json_array();
	bool is_used = false;

	for (uint8_t l = 0; l < node->n_fence_levels; l++) {
		json_t *level = json_array();

		for (uint8_t i = 0; i < node->fence[l].n_devices; i++) {
			const struct fence_device_ref *use = &node->fence[l].devices[i];
			const struct fence_device_config *device =
				&edit->config->fencing.devices[use->device];
			bool is_renamed = device == edit->object.target.object;

			(void)json_array_append_new(
				level, format_use(is_renamed ? name : device->name, use->plug));
			is_used |= is_renamed;
		}
		(void)json_array_append_new(levels, level);
	}
	return is_used ? write_levels(edit, node, TAKE_PTR(levels)) : 0;
}

int settings_rename_in_levels(struct settings_edit *edit, const char *name)
{
	int r = 0;

	for (uint8_t n = 0; r >= 0 && n < edit->config->n_nodes; n++)
		r = rename_in_node(edit, &edit->config->nodes[n], name);
	return r;
}

static void get_nodes(const struct config *config, const struct settings_object *object,
		      struct settings_list *ret)
{
	json_t *text = NULL;

	for (const struct node_config *n = config->nodes; n < config->nodes + config->n_nodes; n++)
		for (uint8_t l = 0; l < n->n_fence_levels; l++)
			for (uint8_t i = 0; i < n->fence[l].n_devices; i++)
				if (&config->fencing.devices[n->fence[l].devices[i].device] ==
				    object->target.object)
					text = append_use(
						text, ",",
						format_use(n->name, n->fence[l].devices[i].plug));
	keep_text(text, ret);
}

/* Returns the index of the node in "NODE" or "NODE:PLUG", or a negative number. */
static int find_node(const struct config *config, const char *word)
{
	_cleanup_free_ char *name = strndup(word, strcspn(word, ":"));

	return name ? config_match_node(config, name) : -1;
}

/*
 * Puts `wanted` in place of the device's uses on one node, or appends it as a new level. Without
 * the device, a level with further ones could no longer cut all power, and so goes as a whole.
 */
static int replace_uses(struct settings_edit *edit, const struct node_config *node, json_t *wanted)
{
	json_auto_t *levels = json_array();
	bool is_used = false;

	for (uint8_t l = 0; l < node->n_fence_levels; l++) {
		json_auto_t *level = json_array();
		bool has_device = false;

		for (uint8_t i = 0; i < node->fence[l].n_devices; i++) {
			const struct fence_device_ref *use = &node->fence[l].devices[i];
			const struct fence_device_config *device =
				&edit->config->fencing.devices[use->device];

			if (device != edit->object.target.object)
				(void)json_array_append_new(level,
							    format_use(device->name, use->plug));
			else if (!has_device)
				(void)json_array_extend(level, wanted);
			has_device |= device == edit->object.target.object;
		}
		if (!has_device || json_array_size(wanted) > 0)
			(void)json_array_append(levels, level);
		is_used |= has_device;
	}
	if (!is_used && json_array_size(wanted) == 0)
		return 0;
	if (!is_used)
		(void)json_array_append(levels, wanted);
	return write_levels(edit, node, TAKE_PTR(levels));
}

static int set_nodes(struct settings_edit *edit, const char *value)
{
	_cleanup_list_ struct settings_list typed = {};
	int r = settings_list_parse(edit, value, ", ", &typed);

	for (size_t i = 0; r >= 0 && i < typed.n; i++)
		if (find_node(edit->config, typed.words[i]) < 0)
			r = settings_refuse(edit, "there is no node '%.*s'",
					    (int)strcspn(typed.words[i], ":"), typed.words[i]);
	for (uint8_t n = 0; r >= 0 && n < edit->config->n_nodes; n++) {
		json_auto_t *wanted = json_array();

		for (size_t i = 0; i < typed.n; i++) {
			const char *colon = strchr(typed.words[i], ':');

			if (find_node(edit->config, typed.words[i]) == n)
				(void)json_array_append_new(
					wanted, format_use(settings_get_name(edit->object.target),
							   colon ? colon + 1 : NULL));
		}
		r = replace_uses(edit, &edit->config->nodes[n], wanted);
	}
	return r;
}

const struct settings_shortcut settings_fenced_nodes_key = {
	.name = "nodes",
	.section = CONFIG_DEVICE,
	.expects = "NODE or NODE:PLUG, with commas",
	.help = "The nodes that it fences, with their outlets or guests, such as n1:3,n2:4.",
	.set = set_nodes,
	.get = get_nodes};

bool config_settings_is_device_key(const char *name)
{
	static const struct fence_device_config blank;

	return config_key_find(CONFIG_DEVICE, &blank, name) ||
	       strcmp(name, settings_fenced_nodes_key.name) == 0;
}
