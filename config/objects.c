/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The objects of a configuration and their keys, as the tables of keys.c describe them. */
#include "config/internal.h"
#include "include/resource.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

const char *config_section_to_string(enum config_section section)
{
	return config_sections[section].word;
}

bool config_section_is_list(enum config_section section)
{
	return config_sections[section].size > 0;
}

static size_t count(const void *within, enum config_section section)
{
	size_t there = config_sections[section].there;

	if (config_section_is_list(section))
		return config_load_number((const char *)within + config_sections[section].count,
					  config_sections[section].width);
	return !there || *(char *const *)((const char *)within + there);
}

void *config_object(const void *within, enum config_section section, size_t i)
{
	char *at = (char *)(uintptr_t)within; /* who has it const does not write */

	return i < count(within, section)
		       ? at + config_sections[section].array + i * config_sections[section].size
		       : NULL;
}

void *config_object_add(void *within, enum config_section section)
{
	size_t n = count(within, section);

	if (!config_section_is_list(section))
		return within;
	config_store_number((char *)within + config_sections[section].count,
			    config_sections[section].width, n + 1);
	return config_object(within, section, n);
}

void config_set_line(enum config_section section, void *object, unsigned int line)
{
	if (config_sections[section].line)
		*(unsigned int *)((char *)object + config_sections[section].line) = line;
}

unsigned int config_line(enum config_section section, const void *object)
{
	return config_sections[section].line
		       ? *(const unsigned int *)((const char *)object +
						 config_sections[section].line)
		       : 0;
}

static int find(const struct config *config, enum config_section section, const char *name)
{
	const char *found;

	for (size_t i = 0; (found = config_object(config, section, i)); i++)
		if (strcmp(found, name) == 0)
			return (int)i;
	return -ENOENT;
}

int config_find(const struct config *config, enum config_section section, const char *name)
{
	int i = find(config, section, name);

	return section == CONFIG_NODE && i >= 0 && config->nodes[i].removed ? -ENOENT : i;
}

/* ---- keys: those of a section, and those of a type ---- */

static const struct config_key *keys_of_type(enum config_section section, const void *object)
{
	const struct resource_config *resource = object;

	if (section == CONFIG_MONITOR)
		return config_monitor_types[((const struct monitor_config *)object)->type].keys;
	return section == CONFIG_RESOURCE && resource->type ? resource->type->keys : NULL;
}

const struct config_key *config_key_next(enum config_section section, const void *object,
					 const struct config_key *key)
{
	const struct config_key *common = config_sections[section].keys, *end = common;

	key = key ? key + 1 : common;
	if (key->name)
		return key;
	while (end->name)
		end++;
	key = key == end ? keys_of_type(section, object) : NULL; /* those of its type come last */
	return key && key->name ? key : NULL;
}

const struct config_key *config_key_find(enum config_section section, const void *object,
					 const char *name)
{
	const struct config_key *key = NULL;

	while ((key = config_key_next(section, object, key)))
		if (strcmp(key->name, name) == 0)
			return key;
	return NULL;
}

void *config_field(const struct config_key *key, void *object)
{
	return (char *)(key->own ? ((struct resource_config *)object)->own : object) + key->offset;
}

const char *config_text_of(const struct resource_config *r, const char *name)
{
	const struct config_key *key = config_key_find(CONFIG_RESOURCE, r, name);

	return key ? *(char **)config_field(key, (void *)(uintptr_t)r) : NULL;
}

struct config_slot config_slot(const struct config *config, enum config_section section,
			       const struct config_key *key, const void *object)
{
	void *at = (void *)(uintptr_t)object; /* slots are for reading and for writing */

	return (struct config_slot){.config = config,
				    .section = section,
				    .key = key,
				    .object = at,
				    .field = config_field(key, at)};
}

unsigned int config_key_line(const struct config *config, const char *name)
{
	const struct config_key *key = config_key_find(CONFIG_CLUSTER, config, name);
	ptrdiff_t i = key - config_sections[CONFIG_CLUSTER].keys;

	assert(key && i < CONFIG_CLUSTER_KEYS_MAX);
	return config->key_line[i];
}

/* ---- the key `type` ---- */

/* NULL: there are fewer. */
static const char *type_name(enum config_section section, size_t i)
{
	if (section == CONFIG_MONITOR)
		return config_monitor_types[i].name;
	return resource_types[i] ? resource_types[i]->name : NULL;
}

static int refuse_type(struct config_why *why, enum config_section section)
{
	char list[sizeof why->text - 32] = "";
	int n = 0;

	for (size_t i = 0; type_name(section, i) && n < (int)sizeof list; i++)
		n += snprintf(list + n, sizeof list - (size_t)n, "%s\"%s\"", n ? ", " : "",
			      type_name(section, i));
	return config_why_set(why, "must be one of %s", list);
}

static int parse_resource_type(const struct config_slot *slot, const char *text,
			       struct config_why *why)
{
	struct resource_config *resource = slot->object;

	for (size_t i = 0; resource_types[i]; i++) {
		if (strcmp(resource_types[i]->name, text) != 0)
			continue;
		resource->own = calloc(1, resource_types[i]->own_size);
		if (!resource->own)
			return -ENOMEM;
		resource->type = resource_types[i];
		resource->fip = resource->type->address ? resource->own : NULL;
		return 0;
	}
	return refuse_type(why, CONFIG_RESOURCE);
}

static void print_resource_type(struct config_slot *slot)
{
	config_put_text(slot, ((const struct resource_config *)slot->object)->type->name);
}

static int parse_monitor_type(const struct config_slot *slot, const char *text,
			      struct config_why *why)
{
	for (enum monitor_type i = 0; i < MONITOR_TYPE_COUNT_; i++)
		if (strcmp(config_monitor_types[i].name, text) == 0) {
			*(enum monitor_type *)slot->field = i;
			return 0;
		}
	return refuse_type(why, CONFIG_MONITOR);
}

static void print_monitor_type(struct config_slot *slot)
{
	config_put_text(slot, config_monitor_type_to_string(*(enum monitor_type *)slot->field));
}

TYPE(resource, STRING("a word in quotes"), .parse = parse_resource_type,
     .print = print_resource_type);
TYPE(monitor, STRING("a word in quotes"), .parse = parse_monitor_type, .print = print_monitor_type);

/* ---- nodes that were removed, and others ---- */

int config_find_place(const struct config *config, const char *name)
{
	return find(config, CONFIG_NODE, name);
}

const struct node_config *config_node(const struct config *config, size_t i)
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

/* ---- the names of objects, for event_format() ---- */

const char *names_node(const struct config *config, uint8_t node)
{
	return node < config->n_nodes ? config->nodes[node].name : NULL;
}

static const char *name_of(void *userdata, enum names_kind kind, uint16_t index)
{
	static const enum config_section sections[] = {
		[NAMED_NODE] = CONFIG_NODE,	    [NAMED_GROUP] = CONFIG_GROUP,
		[NAMED_RESOURCE] = CONFIG_RESOURCE, [NAMED_MONITOR] = CONFIG_MONITOR,
		[NAMED_VOLUME] = CONFIG_VOLUME,
	};
	const struct config *config = userdata;

	if (kind == NAMED_VOLUME && index >= config->n_volumes &&
	    index < config_core_volumes(config))
		return config->resources[config->databases[index - config->n_volumes].resource]
			.name;
	return config_object(config, sections[kind], index); /* begins with its name */
}

struct event_names names_of(const struct config *config)
{
	return (struct event_names){
		.name = name_of, .userdata = (void *)(uintptr_t)config, /* only read */
	};
}
