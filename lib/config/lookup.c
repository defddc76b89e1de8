/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Finds keys in the key tables of sections, resource types and monitor types. Also parses and
 * prints the `type` key of resources and monitors.
 */
#include "lib/config/internal.h"
#include "include/resource_type.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

static const struct config_key *get_type_specific_keys(enum config_section section,
						       const void *object)
{
	const struct resource_config *resource = object;

	if (section == CONFIG_MONITOR)
		return config_monitor_types[((const struct monitor_config *)object)->type].keys;
	return section == CONFIG_RESOURCE && resource->type ? resource->type->keys : NULL;
}

const struct config_key *config_key_next(enum config_section section, const void *object,
					 const struct config_key *key)
{
	const struct config_key *common = config_section_keys[section], *end = common;

	key = key ? key + 1 : common;
	if (key->name)
		return key;
	while (end->name)
		end++;
	/* The type-specific keys follow the common ones. */
	key = key == end ? get_type_specific_keys(section, object) : NULL;
	return key && key->name ? key : NULL;
}

const struct config_key *config_key_find(enum config_section section, const void *object,
					 const char *name)
{
	const struct config_key *key = NULL;

	while ((key = config_key_next(section, object, key)))
		if (strcmp(key->name, name) == 0 || (key->alias && strcmp(key->alias, name) == 0))
			return key;
	return NULL;
}

void *config_get_field(const struct config_key *key, void *object)
{
	return (char *)(key->in_priv ? ((struct resource_config *)object)->priv : object) +
	       key->offset;
}

struct config_slot config_make_slot(const struct config *config, enum config_section section,
				    const struct config_key *key, const void *object)
{
	/* Casts away const, because the same slot structure serves both parsing and printing. */
	void *at = (void *)(uintptr_t)object;

	return (struct config_slot){.config = config,
				    .section = section,
				    .key = key,
				    .object = at,
				    .field = config_get_field(key, at)};
}

unsigned int config_cluster_key_line(const struct config *config, const char *name)
{
	const struct config_key *key = config_key_find(CONFIG_CLUSTER, config, name);
	ptrdiff_t i = key - config_section_keys[CONFIG_CLUSTER];

	assert(key && i < CONFIG_CLUSTER_KEYS_MAX);
	return config->key_line[i];
}

/* ---- the key `type` ---- */

/* Returns the name of the i-th monitor type or resource type, or NULL if `i` is out of range. */
static const char *get_type_name(enum config_section section, size_t i)
{
	if (section == CONFIG_MONITOR)
		return config_monitor_types[i].name;
	return resource_types[i] ? resource_types[i]->name : NULL;
}

static int reject_unknown_type(struct config_errmsg *errmsg, enum config_section section)
{
	char list[sizeof errmsg->text - 32] = "";
	int n = 0;

	for (size_t i = 0; get_type_name(section, i) && n < (int)sizeof list; i++)
		n += snprintf(list + n, sizeof list - (size_t)n, "%s\"%s\"", n ? ", " : "",
			      get_type_name(section, i));
	return config_set_errmsg(errmsg, "must be one of %s", list);
}

static int parse_resource_type(const struct config_slot *slot, const char *text,
			       struct config_errmsg *errmsg)
{
	struct resource_config *resource = slot->object;

	for (size_t i = 0; resource_types[i]; i++) {
		if (strcasecmp(resource_types[i]->name, text) != 0)
			continue;
		resource->priv = calloc(1, resource_types[i]->priv_size);
		if (!resource->priv)
			return -ENOMEM;
		resource->type = resource_types[i];
		resource->fip = resource->type->is_address ? resource->priv : NULL;
		return 0;
	}
	return reject_unknown_type(errmsg, CONFIG_RESOURCE);
}

static void print_resource_type(struct config_slot *slot)
{
	config_put_text(slot, ((const struct resource_config *)slot->object)->type->name);
}

static int parse_monitor_type(const struct config_slot *slot, const char *text,
			      struct config_errmsg *errmsg)
{
	for (enum monitor_type i = 0; i < MONITOR_TYPE_COUNT_; i++)
		if (strcasecmp(config_monitor_types[i].name, text) == 0) {
			*(enum monitor_type *)slot->field = i;
			return 0;
		}
	return reject_unknown_type(errmsg, CONFIG_MONITOR);
}

static void print_monitor_type(struct config_slot *slot)
{
	config_put_text(slot, config_monitor_type_to_string(*(enum monitor_type *)slot->field));
}

TYPE(resource, STRING("a word in quotes"), .parse = parse_resource_type,
     .print = print_resource_type);
TYPE(monitor, STRING("a word in quotes"), .parse = parse_monitor_type, .print = print_monitor_type);
