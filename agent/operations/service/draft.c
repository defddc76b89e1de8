/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the drafts of an addition and of a removal share. */
#include "agent/operations/service/draft.h"

#include "include/resource_type.h"

#include <ctype.h>
#include <string.h>

static void choose_stem(struct drafting *d, const char *name, size_t n)
{
	memset(d->stem, 0, sizeof d->stem);
	for (size_t i = 0; i < n && i < sizeof d->stem - 1; i++)
		d->stem[i] = isalnum((unsigned char)name[i]) || name[i] == '_' ? name[i] : '-';
}

bool draft_begin(struct drafting *d, struct operation *op, const struct draft_request *request)
{
	const char *name = request->name;

	*d = (struct drafting){
		.op = op, .in = *request, .config = cluster_parse(op, request->text)};
	choose_stem(d, name, (size_t)((strrchr(name, '.') ?: strchr(name, '\0')) - name));
	draft_restart(d);
	return d->config;
}

void draft_restart(struct drafting *d)
{
	d->text = operation_require(strdup(d->in.text));
}

void draft_set(struct drafting *d, struct config_place place, const char *key, json_t *value)
{
	if (d->text && config_editor_set(&d->text, place, key, value) < 0)
		d->text = NULL;
}

void draft_add(struct drafting *d, struct config_place place, json_t *keys)
{
	if (d->text && config_editor_add(&d->text, place, operation_require(keys)) < 0)
		d->text = NULL;
}

void draft_remove(struct drafting *d, struct config_place place)
{
	if (d->text && config_editor_remove(&d->text, place) < 0)
		d->text = NULL;
}

const struct config *draft_parse(struct drafting *d)
{
	const struct config *config = d->text ? cluster_parse(d->op, d->text) : NULL;

	if (!config)
		(void)draft_refuse(d, "NotChanged", "%s",
				   d->text ? operation_get_cause(d->op)
					   : "the service's entries were not found in the file");
	return config;
}

const struct resource_config *draft_find_unit(const struct config *config, const char *unit)
{
	each_resource (r, config)
		if (r->type->get_unit && strcmp(r->type->get_unit(r), unit) == 0)
			return r;
	return NULL;
}

struct config_service draft_adopt_service(struct drafting *d, const struct resource_config *unit)
{
	const struct config_service service =
		config_get_service_of_unit(d->config, (uint16_t)(unit - d->config->resources));
	const char *recorded = d->config->resources[service.resource].service;

	choose_stem(d, service.name, strlen(service.name));
	d->owner = *recorded ? recorded : NULL;
	return service;
}

json_t *draft_list_nodes(const struct config *config, uint16_t group)
{
	json_t *nodes = message_keep(json_array());

	for (uint8_t i = 0; i < config->groups[group].n_nodes; i++)
		strings_append(nodes, config->nodes[config->groups[group].nodes[i]].name);
	return nodes;
}
