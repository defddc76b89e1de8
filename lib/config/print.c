/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Prints the resolved configuration in the syntax of the file. The configuration hash is computed
 * over this text.
 */
#include "lib/config/change.h"
#include "lib/util/conftext.h"

#include <string.h>

bool config_is_default_value(const struct config_key *key, const char *value)
{
	const char *c = key->default_value;

	for (bool quoted = false; c && *value && (quoted || *value != ';'); value++) {
		if (*value == '"')
			quoted = !quoted;
		else if ((quoted || !strchr("[] ", *value)) && *c++ != *value)
			return false;
	}
	return c && !*c;
}

/*
 * If the "key = value;" line printed at offset `start` shows the key's default value, rewinds the
 * stream to drop that line.
 */
static void discard_output_if_default(const struct config_printer *p, const struct config_key *key,
				      long start)
{
	const char *value;

	if (fflush(p->out) != 0 || ftell(p->out) == start)
		return;
	value = strstr(p->text + start, " = ");
	if (value && config_is_default_value(key, value + strlen(" = ")))
		(void)fseek(p->out, start, SEEK_SET);
}

void config_print_key(const struct config_printer *p, const struct config_key *key,
		      const void *object, int depth)
{
	struct config_slot slot = config_make_slot(p->config, CONFIG_FILE, key, object);
	long start;

	slot.out = p->out;
	slot.depth = depth;
	slot.hide_secrets = p->hide_secrets;
	if (!key->type || (key->local && p->shared_only))
		return;
	start = p->omit_defaults ? ftell(p->out) : 0;
	config_print_field(&slot);
	if (p->omit_defaults)
		discard_output_if_default(p, key, start);
}

static void print_object_keys(const struct config_printer *p, enum config_section section,
			      const void *object, int depth)
{
	const struct config_key *key = NULL;

	while ((key = config_key_next(section, object, key)))
		config_print_key(p, key, object, depth);
}

/* ---- nested objects ---- */

#define TABS "\t\t\t\t"

/* Returns the i-th child of `parent` under `key`, or NULL if there are no more to print. */
static const void *get_child_object(const struct config_printer *p, const struct config_key *key,
				    const void *parent, size_t i)
{
	const struct config *config = p->config;
	const struct resource_config *resource;
	const void *object =
		config_get_object(key->section == CONFIG_LEVEL ? parent : config, key->section, i);

	if (key->section == CONFIG_WATCHDOG && (p->shared_only || !config->agent_watchdog.device))
		return NULL;
	if (key->section == CONFIG_GROUP && p->omit_implicit && object &&
	    config_group_is_implicit(object))
		return NULL; /* Implicit groups come last, so all later groups are implicit too. */
	if (key->section != CONFIG_RESOURCE)
		return object;
	for (size_t k = 0; (resource = config_get_object(config, CONFIG_RESOURCE, k)); k++)
		if (&config->groups[resource->group] == parent && i-- == 0)
			return resource;
	return NULL;
}

/*
 * Prints the objects nested under `key`, as "key = { ... };" or "key = ( { ... }, { ... } );".
 * Prints nothing if there are no such objects.
 */
static void print_child_objects(const struct config_printer *p, const struct config_key *key,
				const void *parent, int depth)
{
	const bool list = config_section_is_list(key->section);
	const void *object = get_child_object(p, key, parent, 0);

	if (!object)
		return;
	(void)fprintf(p->out, "%.*s%s = %s", depth, TABS, key->name, list ? "(\n" : "");
	for (size_t i = 1; object; i++) {
		(void)fprintf(p->out, "%.*s{\n", list ? depth + 1 : 0, TABS);
		print_object_keys(p, key->section, object, depth + list + 1);
		for (const struct config_key *inner = config_section_keys[key->section];
		     inner->name; inner++)
			if (!inner->type)
				print_child_objects(p, inner, object, depth + list + 1);
		object = get_child_object(p, key, parent, i);
		(void)fprintf(p->out, "%.*s}%s\n", depth + list, TABS,
			      object ? ","
			      : list ? ""
				     : ";");
	}
	if (list)
		(void)fprintf(p->out, "%.*s);\n", depth, TABS);
}

/* ---- printing to a string ---- */

char *config_print_with_options(struct config_printer *p, enum config_section section,
				const void *object)
{
	size_t size;

	p->out = open_memstream(&p->text, &size);
	if (!p->out)
		return NULL;
	if (p->managed_only)
		(void)fputs(CONFIG_MANAGED_HEADER, p->out);
	print_object_keys(p, section, object, 0);
	for (const struct config_key *key = config_section_keys[CONFIG_FILE];
	     section == CONFIG_FILE && key->name; key++)
		if (!p->managed_only || key->section >= CONFIG_MANAGED)
			print_child_objects(p, key, p->config, 0);
	if (fclose(p->out) == 0) {
		/*
		 * Terminate the string, because the text of a discarded default value may remain in
		 * the buffer beyond `size`.
		 */
		p->text[size] = '\0';
		return p->text;
	}
	free(p->text);
	return NULL;
}

char *config_print(const struct config *config)
{
	return config_print_with_options(&(struct config_printer){.config = config}, CONFIG_FILE,
					 config);
}
