/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Value types that refer to other objects by name. All names are known before these values are
 * parsed.
 */
#include "lib/config/internal.h"

#include "include/config_node_names.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <string.h>

/* ---- lists of names, stored as an array of indexes with a count, or as a bit set ---- */

static uint8_t *slot_field_as_bytes(const struct config_slot *slot)
{
	return slot->field;
}

static bool slot_has_bit(const struct config_slot *slot, size_t i)
{
	uint8_t width = slot->key->type->width;

	return width ? config_load_number(slot->field, width) >> i & 1
		     : slot_field_as_bytes(slot)[i / 8] >> i % 8 & 1;
}

static void slot_set_bit(const struct config_slot *slot, size_t i)
{
	uint8_t width = slot->key->type->width;

	if (width)
		config_store_number(slot->field, width,
				    config_load_number(slot->field, width) | UINT64_C(1) << i);
	else
		slot_field_as_bytes(slot)[i / 8] =
			(uint8_t)(slot_field_as_bytes(slot)[i / 8] | 1U << i % 8);
}

static uint8_t *slot_count_field(const struct config_slot *slot)
{
	return slot->key->aux_offset ? config_get_aux_field(slot) : NULL;
}

static bool slot_has_reference(const struct config_slot *slot, size_t index)
{
	const uint8_t *n = slot_count_field(slot), width = slot->key->type->width;

	for (uint8_t i = 0; n && i < *n; i++)
		if (config_load_number(slot_field_as_bytes(slot) + i * width, width) == index)
			return true;
	return !n && slot_has_bit(slot, index);
}

static void slot_add_reference(const struct config_slot *slot, size_t index)
{
	uint8_t *n = slot_count_field(slot), width = slot->key->type->width;

	if (n)
		config_store_number(slot_field_as_bytes(slot) + (*n)++ * width, width, index);
	else
		slot_set_bit(slot, index);
}

static int parse_reference(const struct config_slot *slot, const char *text,
			   struct config_errmsg *errmsg)
{
	enum config_section section = slot->key->type->section;
	const char *section_name = config_section_to_string(section);
	int i = config_match_object(slot->config, section, text);
	const void *found = i < 0 ? NULL : config_get_object(slot->config, section, (size_t)i);

	if (i == -ENOTUNIQ)
		return config_set_errmsg(errmsg, NODE_MATCH_AMBIGUOUS);
	if (!found && section == CONFIG_NODE && config_match_node(slot->config, text) >= 0)
		return slot->key->min < 2 ? 0 /* Silently drop a removed node from the list. */
					  : config_set_errmsg(errmsg, "this node was removed");
	if (!found)
		return config_set_errmsg(errmsg, "there is no such %s", section_name);
	if (found == slot->object)
		return config_set_errmsg(errmsg, "a %s cannot wait for itself", section_name);
	if (section == CONFIG_NODE && ((const struct node_config *)found)->witness)
		return config_set_errmsg(errmsg, "this node is a witness and cannot run resources");
	if (section == CONFIG_RESOURCE && ((const struct resource_config *)found)->group !=
						  ((struct resource_config *)slot->object)->group)
		return config_set_errmsg(errmsg,
					 "this resource is in another group. Only resources of "
					 "the same group are allowed");
	if (slot_has_reference(slot, (size_t)i))
		return config_set_errmsg(errmsg, "listed twice");
	slot_add_reference(slot, (size_t)i);
	return 0;
}

static void print_references(struct config_slot *slot)
{
	const struct config_type *type = slot->key->type;
	const uint8_t *n = slot_count_field(slot);
	const char *name;

	for (uint8_t i = 0; n && i < *n; i++)
		config_put_list_element(
			slot, config_get_object(slot->config, type->section,
						config_load_number(slot_field_as_bytes(slot) +
									   i * type->width,
								   type->width)));
	for (size_t i = 0; !n && (name = config_get_object(slot->config, type->section, i)); i++)
		if (slot_has_bit(slot, i))
			config_put_list_element(slot, name);
}

/* ---- priorities of a group's nodes (rule M10) ---- */

/* Parses one "NODE:PRIORITY" element. */
static int parse_node_priority(const struct config_slot *slot, const char *text,
			       struct config_errmsg *errmsg)
{
	struct group_config *group = slot->object;
	const char *colon = strchr(text, ':');
	char name[NAME_SIZE];
	uint64_t priority;
	int node;

	if (!colon || colon - text >= NAME_SIZE ||
	    parse_u64(colon + 1, 1, PRIORITY_MAX, &priority) < 0)
		return config_set_errmsg(
			errmsg, "must be a node and a number from 1 to %u, such as \"n1:100\"",
			PRIORITY_MAX);
	(void)snprintf(name, sizeof name, "%.*s", (int)(colon - text), text);
	node = config_match_node(slot->config, name);
	if (node == -ENOTUNIQ)
		return config_set_errmsg(errmsg, NODE_MATCH_AMBIGUOUS);
	if (node >= 0 && slot->config->nodes[node].removed)
		return 0; /* Silently drop a removed node, as in the group's node list. */
	if (node < 0)
		return config_set_errmsg(errmsg, "there is no such node");
	if (group->priorities[node])
		return config_set_errmsg(errmsg, "this node is listed twice");
	group->priorities[node] = (uint32_t)priority;
	group->has_priorities = true;
	return 0;
}

static void print_node_priorities(struct config_slot *slot)
{
	const struct group_config *group = slot->object;
	char text[NAME_SIZE + sizeof ":4294967295"];

	for (uint8_t i = 0; i < slot->config->n_nodes; i++) {
		if (!group->priorities[i])
			continue;
		(void)snprintf(text, sizeof text, "%s:%u", slot->config->nodes[i].name,
			       group->priorities[i]);
		config_put_list_element(slot, text);
	}
}

/* ---- target and recovery target of a monitor ---- */

/* Returns the index of the resource or group and stores its kind in *ret, or returns -EINVAL. */
static int find_resource_or_group(const struct config *config, const char *name,
				  enum recovery_target *ret, struct config_errmsg *errmsg)
{
	int resource = config_find_resource(config, name), group = config_find_group(config, name);

	if (resource >= 0 && group >= 0)
		return config_set_errmsg(
			errmsg, "a resource and a group have this name. Rename one of them");
	if (resource < 0 && group < 0 && config_find_node(config, name) >= 0)
		return config_set_errmsg(
			errmsg,
			"this is a node, not a resource or group. To recover the whole node that "
			"reports the error, set recovery = \"node\"");
	if (resource < 0 && group < 0)
		return config_set_errmsg(errmsg,
					 config_find_monitor(config, name) >= 0
						 ? "this is a monitor, not a resource or group"
						 : "there is no such resource or group");
	*ret = resource >= 0 ? RECOVER_RESOURCE : RECOVER_GROUP;
	return resource >= 0 ? resource : group;
}

static int parse_monitor_target(const struct config_slot *slot, const char *text,
				struct config_errmsg *errmsg)
{
	struct monitor_config *monitor = slot->object;
	enum recovery_target kind = RECOVER_NOTHING;
	int i = find_resource_or_group(slot->config, text, &kind, errmsg);

	if (i < 0)
		return i;
	*(kind == RECOVER_RESOURCE ? &monitor->active_resource : &monitor->active_group) =
		(uint16_t)i;
	return 0;
}

static int parse_recovery_target(const struct config_slot *slot, const char *text,
				 struct config_errmsg *errmsg)
{
	struct monitor_config *monitor = slot->object;
	enum recovery_target kind = RECOVER_NOTHING;
	bool node = strcmp(text, "node") == 0, none = strcmp(text, "none") == 0;
	int i = 0;

	if (!node && !none)
		i = find_resource_or_group(slot->config, text, &kind, errmsg);
	else if (config_find_resource(slot->config, text) >= 0 ||
		 config_find_group(slot->config, text) >= 0)
		return config_set_errmsg(errmsg,
					 "this is a reserved word. Rename the resource or group "
					 "with this name");
	else if (node)
		kind = RECOVER_NODE;
	monitor->recovery = (uint8_t)kind;
	monitor->target = (uint16_t)i;
	return i < 0 ? i : 0;
}

/* Parses the floating IP resource that a monitor of type fip checks. */
static int parse_monitored_fip(const struct config_slot *slot, const char *text,
			       struct config_errmsg *errmsg)
{
	int i = config_find_resource(slot->config, text);

	if (i < 0)
		return config_set_errmsg(errmsg, "there is no such resource");
	if (!slot->config->resources[i].fip)
		return config_set_errmsg(errmsg, "this resource is not of type \"fip\"");
	((struct monitor_config *)slot->object)->resource = (uint16_t)i;
	return 0;
}

static const char *resource_name_or_null(const struct config *config, uint16_t i)
{
	return i == UINT16_MAX ? NULL : config->resources[i].name;
}

/*
 * Prints the `target` key of a monitor: the group or resource that must be online for the checks to
 * run. Prints nothing for a monitor that always checks.
 */
static void print_monitor_target(struct config_slot *slot)
{
	const struct monitor_config *monitor = slot->object;

	config_put_text(slot,
			monitor->active_group == UINT16_MAX
				? resource_name_or_null(slot->config, monitor->active_resource)
				: slot->config->groups[monitor->active_group].name);
}

static void print_recovery_target(struct config_slot *slot)
{
	const struct monitor_config *monitor = slot->object;
	const char *text = monitor->recovery == RECOVER_NODE ? "node" : "none";

	if (monitor->recovery == RECOVER_RESOURCE)
		text = slot->config->resources[monitor->target].name;
	else if (monitor->recovery == RECOVER_GROUP)
		text = slot->config->groups[monitor->target].name;
	config_put_text(slot, text);
}

static void print_monitored_fip(struct config_slot *slot)
{
	const struct monitor_config *monitor = slot->object;

	config_put_text(slot, resource_name_or_null(slot->config, monitor->resource));
}

/* ---- devices of a fencing level: "device" or "device:plug" ---- */

static int find_fence_device(const struct config *config, const char *text,
			     struct config_errmsg *errmsg)
{
	size_t n = strcspn(text, ":");

	for (uint8_t i = 0; i < config->fencing.n_devices; i++)
		if (strlen(config->fencing.devices[i].name) == n &&
		    strncmp(config->fencing.devices[i].name, text, n) == 0)
			return i;
	return config_set_errmsg(errmsg, "there is no device \"%.*s\" in fencing.devices",
				 (int)(n < 40 ? n : 40), text);
}

static int parse_fence_device_ref(const struct config_slot *slot, const char *text,
				  struct config_errmsg *errmsg)
{
	struct fence_level_config *level = slot->object;
	struct fence_device_ref *use = &level->devices[level->n_devices];
	int device = find_fence_device(slot->config, text, errmsg);
	const char *plug = strchr(text, ':');

	if (device < 0)
		return device;
	plug = plug ? plug + 1 : NULL;
	if (plug && (!*plug || strlen(plug) > FENCE_PLUG_MAX))
		return config_set_errmsg(errmsg, "the plug after ':' must have 1 to %d bytes",
					 FENCE_PLUG_MAX);
	for (uint8_t i = 0; i < level->n_devices; i++)
		if (level->devices[i].device == device &&
		    strcmp(level->devices[i].plug ? level->devices[i].plug : "",
			   plug ? plug : "") == 0)
			return config_set_errmsg(errmsg, "\"%.60s\" is listed twice", text);
	use->device = (uint8_t)device;
	use->plug = plug ? strdup(plug) : NULL;
	if (plug && !use->plug)
		return -ENOMEM;
	level->n_devices++;
	return 0;
}

static void print_fence_device_refs(struct config_slot *slot)
{
	const struct fence_level_config *level = slot->object;

	for (uint8_t i = 0; i < level->n_devices; i++) {
		const struct fence_device_ref *use = &level->devices[i];
		char text[NAME_SIZE + FENCE_PLUG_MAX + 2];

		(void)snprintf(text, sizeof text, "%s%s%s",
			       slot->config->fencing.devices[use->device].name,
			       use->plug ? ":" : "", use->plug ? use->plug : "");
		config_put_list_element(slot, text);
	}
}

static void free_fence_device_refs(void *field)
{
	struct fence_device_ref *uses = field;

	for (uint8_t i = 0; i < FENCE_LEVEL_DEVICES_MAX; i++)
		free(uses[i].plug);
}

/* ---- types ---- */

#define NAMES(of, w, example)                   \
	STRINGS("a list of names of " example), \
		.section = (of), .width = (w), .parse = parse_reference, .print = print_references

TYPE(members, NAMES(CONFIG_NODE, 1, "nodes, such as [ \"n1\", \"n2\" ]"));
TYPE(groups, NAMES(CONFIG_GROUP, 2, "groups, such as [ \"web\" ]"));
TYPE(depends, NAMES(CONFIG_RESOURCE, 2, "resources, such as [ \"ip\" ]"));
TYPE(node_mask, NAMES(CONFIG_NODE, sizeof(node_mask), "nodes, such as [ \"n1\", \"n2\" ]"));
TYPE(group_bits, NAMES(CONFIG_GROUP, 0, "groups, such as [ \"g1\", \"g2\" ]"));
TYPE(priorities, STRINGS("a list of nodes with priorities, such as [ \"n1:150\", \"n2:100\" ]"),
     .parse = parse_node_priority, .print = print_node_priorities);
TYPE(target, STRING("a name in quotes"), .parse = parse_monitor_target,
     .print = print_monitor_target);
TYPE(recovery, STRING("a name in quotes"), .parse = parse_recovery_target,
     .print = print_recovery_target);
TYPE(watched, STRING("a name in quotes"), .parse = parse_monitored_fip,
     .print = print_monitored_fip);
TYPE(uses, STRINGS("a list of device names, such as [ \"bmc1\" ] or [ \"pdu:3\", \"pdu:4\" ]"),
     .parse = parse_fence_device_ref, .print = print_fence_device_refs,
     .free = free_fence_device_refs);
