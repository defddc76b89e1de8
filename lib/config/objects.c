/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Maps each section of the file to the location of its objects in struct config. */
#include "lib/config/internal.h"
#include "include/config_node_names.h"

#include "include/config.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

/* An object in a list also serves as its name. */
#define BEGINS_WITH_NAME(type) static_assert(offsetof(struct type, name) == 0, #type)
BEGINS_WITH_NAME(node_config);
BEGINS_WITH_NAME(group_config);
BEGINS_WITH_NAME(resource_config);
BEGINS_WITH_NAME(monitor_config);
BEGINS_WITH_NAME(exclusion_config);
BEGINS_WITH_NAME(fence_device_config);

static const struct {
	const char *word;
	/*
	 * The offset of the section's array, the size of one element, the offset of the element
	 * count, and the offset of an object's line number. `size` is 0 for a section that occurs
	 * only once; its keys are stored directly in struct config.
	 */
	size_t array, size, count, line;
	uint8_t width; /* Size of the count field in bytes. */
	/*
	 * The offset of a string field that is non-NULL only if the section is present in the file,
	 * or 0 if the section always counts as present.
	 */
	size_t there;
} layouts[CONFIG_SECTION_COUNT_] = {
#define ONE(w) .word = (w)
#define LIST(w, in, list, n, type)                                                    \
	.word = (w), .array = offsetof(struct in, list), .size = sizeof(struct type), \
	.count = offsetof(struct in, n), .width = sizeof(((struct in *)NULL)->n),     \
	.line = offsetof(struct type, line)
	[CONFIG_FILE] = {ONE("the configuration")},
	[CONFIG_CLUSTER] = {ONE("cluster")},
	[CONFIG_AGENT] = {ONE("agent")},
	[CONFIG_WATCHDOG] = {ONE("watchdog"), .line = offsetof(struct config, agent_watchdog.line)},
	[CONFIG_QUORUM_DISK] = {ONE("quorum_disk"),
				.there = offsetof(struct config, quorum_disk.device),
				.line = offsetof(struct config, quorum_disk.line)},
	[CONFIG_FENCING] = {ONE("fencing"), .line = offsetof(struct config, fencing.line)},
	[CONFIG_DEVICE] = {LIST("device", config, fencing.devices, fencing.n_devices,
				fence_device_config)},
	[CONFIG_NODE] = {LIST("node", config, nodes, n_nodes, node_config)},
	[CONFIG_LEVEL] = {LIST("fence level", node_config, fence, n_fence_levels,
			       fence_level_config)},
	[CONFIG_GROUP] = {LIST("group", config, groups, n_groups, group_config)},
	[CONFIG_RESOURCE] = {LIST("resource", config, resources, n_resources, resource_config)},
	[CONFIG_EXCLUSION] = {LIST("exclusion", config, exclusions, n_exclusions,
				   exclusion_config)},
	[CONFIG_MONITOR] = {LIST("monitor", config, monitors, n_monitors, monitor_config)},
	[CONFIG_STORAGE] = {ONE("storage"), .there = offsetof(struct config, storage.volume_group),
			    .line = offsetof(struct config, storage.line)},
	[CONFIG_LOCAL_SITE] = {ONE("site"), .there = offsetof(struct config, site.address),
			       .line = offsetof(struct config, site.line)},
	[CONFIG_MANAGED] = {ONE("managed"), .there = offsetof(struct config, managed.uuid),
			    .line = offsetof(struct config, managed.line)},
	[CONFIG_VOLUME] = {LIST("volume", config, volumes, n_volumes, volume_config)},
	[CONFIG_SITE] = {LIST("site", config, sites, n_sites, site_config)},
	[CONFIG_PAIR] = {LIST("pair", config, pairs, n_pairs, pair_config)},
	[CONFIG_ACCOUNT] = {LIST("account", config, accounts, n_accounts, account_config)},
	[CONFIG_TOKEN] = {LIST("token", config, tokens, n_tokens, token_config)},
};

void config_store_number(void *field, uint8_t width, uint64_t v)
{
	if (width == 1)
		*(uint8_t *)field = (uint8_t)v;
	else if (width == 2)
		*(uint16_t *)field = (uint16_t)v;
	else if (width == 4)
		*(uint32_t *)field = (uint32_t)v;
	else
		*(uint64_t *)field = v;
}

uint64_t config_load_number(const void *field, uint8_t width)
{
	return width == 1   ? *(const uint8_t *)field
	       : width == 2 ? *(const uint16_t *)field
	       : width == 4 ? *(const uint32_t *)field
			    : *(const uint64_t *)field;
}

const char *config_section_to_string(enum config_section section)
{
	return layouts[section].word;
}

bool config_section_is_list(enum config_section section)
{
	return layouts[section].size > 0;
}

static size_t count_section_objects(const void *parent, enum config_section section)
{
	size_t there = layouts[section].there;

	if (config_section_is_list(section))
		return config_load_number((const char *)parent + layouts[section].count,
					  layouts[section].width);
	return !there || *(char *const *)((const char *)parent + there);
}

void *config_get_object(const void *parent, enum config_section section, size_t i)
{
	/*
	 * Cast away const, as strchr() does, so that one function serves both readers and writers.
	 */
	char *at = (char *)(uintptr_t)parent;

	return i < count_section_objects(parent, section)
		       ? at + layouts[section].array + i * layouts[section].size
		       : NULL;
}

void *config_object_add(void *parent, enum config_section section)
{
	size_t n = count_section_objects(parent, section);

	if (!config_section_is_list(section))
		return parent;
	config_store_number((char *)parent + layouts[section].count, layouts[section].width, n + 1);
	return config_get_object(parent, section, n);
}

void config_set_line(enum config_section section, void *object, unsigned int line)
{
	if (layouts[section].line)
		*(unsigned int *)((char *)object + layouts[section].line) = line;
}

unsigned int config_get_line(enum config_section section, const void *object)
{
	return layouts[section].line
		       ? *(const unsigned int *)((const char *)object + layouts[section].line)
		       : 0;
}

static int find_object_by_name(const struct config *config, enum config_section section,
			       const char *name)
{
	const char *found;

	for (size_t i = 0; (found = config_get_object(config, section, i)); i++)
		if (strcmp(found, name) == 0)
			return (int)i;
	return -ENOENT;
}

int config_find_object(const struct config *config, enum config_section section, const char *name)
{
	int i = find_object_by_name(config, section, name);

	return section == CONFIG_NODE && i >= 0 && config->nodes[i].removed ? -ENOENT : i;
}

/* ---- nodes, some of which may have been removed ---- */

int config_find_node_slot(const struct config *config, const char *name)
{
	return find_object_by_name(config, CONFIG_NODE, name);
}

int config_match_node(const struct config *config, const char *typed)
{
	struct node_match match = {.typed = typed};
	int exact = config_find_node_slot(config, typed);

	if (exact >= 0)
		return exact;
	for (uint8_t n = 0; n < config->n_nodes; n++)
		if (!config->nodes[n].removed)
			node_match_offer(&match, config->nodes[n].name, n);
	if (node_match_get(&match) != -ENOENT)
		return node_match_get(&match);
	for (uint8_t n = 0; n < config->n_nodes; n++)
		node_match_offer(&match, config->nodes[n].name, n);
	return node_match_get(&match);
}

int config_match_object(const struct config *config, enum config_section section, const char *typed)
{
	int n;

	if (section != CONFIG_NODE)
		return config_find_object(config, section, typed);
	n = config_match_node(config, typed);
	return n >= 0 && config->nodes[n].removed ? -ENOENT : n;
}

const struct node_config *config_get_present_node(const struct config *config, size_t i)
{
	for (uint8_t n = 0; n < config->n_nodes; n++)
		if (!config->nodes[n].removed && i-- == 0)
			return &config->nodes[n];
	return NULL;
}

uint8_t config_count_nodes(const struct config *config)
{
	uint8_t count = 0;

	for (uint8_t n = 0; n < config->n_nodes; n++)
		count = (uint8_t)(count + !config->nodes[n].removed);
	return count;
}

/* ---- the names of objects, for event_format_message() ---- */

const char *config_node_name(const struct config *config, uint8_t node)
{
	return node < config->n_nodes ? config->nodes[node].name : NULL;
}

static const char *lookup_object_name(void *userdata, enum event_name_kind kind, uint16_t index)
{
	static const enum config_section sections[] = {
		[NAMED_NODE] = CONFIG_NODE,	    [NAMED_GROUP] = CONFIG_GROUP,
		[NAMED_RESOURCE] = CONFIG_RESOURCE, [NAMED_MONITOR] = CONFIG_MONITOR,
		[NAMED_VOLUME] = CONFIG_VOLUME,
	};
	const struct config *config = userdata;

	if (kind == NAMED_VOLUME && index >= config->n_volumes &&
	    index < config_count_core_volumes(config))
		return config->resources[config_replicated_resource(config, (uint8_t)index)].name;
	/*
	 * The name is the first member of every object, so the object pointer also points to its
	 * name.
	 */
	return config_get_object(config, sections[kind], index);
}

struct event_names config_event_names(const struct config *config)
{
	return (struct event_names){
		/* Casting away const is safe, because the callback only reads the configuration. */
		.name = lookup_object_name,
		.userdata = (void *)(uintptr_t)config,
	};
}

bool config_has_address(const struct config *config, const struct net_fip_config *fip)
{
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct net_fip_config *other = config->resources[i].fip;

		if (other && other->family == fip->family &&
		    memcmp(&other->address.v6, &fip->address.v6, fip->family == AF_INET ? 4 : 16) ==
			    0)
			return true;
	}
	return false;
}
