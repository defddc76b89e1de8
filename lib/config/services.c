/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Derives the services from the groups and resources (docs/design/settings.md). */
#include "include/config_services.h"

#include "include/resource_type.h"
#include "lib/config/internal.h"

#include <ctype.h>
#include <string.h>

/* Returns the length of `name` without `suffix`, or 0 if it has no such end. */
static size_t get_stem_length(const char *name, size_t n, const char *suffix)
{
	size_t k = strlen(suffix);

	return n > k && strncmp(name + n - k, suffix, k) == 0 ? n - k : 0;
}

static bool is_further_unit_of(const struct resource_config *r, const struct resource_config *main)
{
	size_t n = strlen(r->name);
	size_t stem = get_stem_length(main->name, strlen(main->name), SERVICE_MAIN_SUFFIX);

	return stem > 0 && r->group == main->group && r->type->get_unit && main->type->get_unit &&
	       isdigit((unsigned char)r->name[n - 1]) &&
	       get_stem_length(r->name, n - 1, SERVICE_FURTHER_SUFFIX) == stem &&
	       strncmp(r->name, main->name, stem) == 0;
}

static bool is_main_resource(const struct config *config, const struct resource_config *r)
{
	if (!r->type->get_unit)
		return false;
	for (uint16_t i = 0; i < config->n_resources; i++)
		if (config->resources[i].group == r->group &&
		    is_further_unit_of(r, &config->resources[i]))
			return false;
	return true;
}

static unsigned int count_main_resources(const struct config *config, uint16_t group)
{
	unsigned int n = 0;

	for (uint16_t i = 0; i < config->n_resources; i++)
		if (config->resources[i].group == group)
			n += is_main_resource(config, &config->resources[i]);
	return n;
}

static struct config_service describe_unit_service(const struct config *config, uint16_t resource)
{
	const struct resource_config *r = &config->resources[resource];
	struct config_service service = {.group = r->group,
					 .resource = resource,
					 .shares_group =
						 count_main_resources(config, r->group) > 1};
	const char *name = r->name;
	size_t n = get_stem_length(name, strlen(name), SERVICE_MAIN_SUFFIX);

	if (n == 0) {
		name = r->type->get_unit(r);
		n = get_stem_length(name, strlen(name), ".service") ?: strlen(name);
	}
	(void)snprintf(service.name, sizeof service.name, "%.*s", (int)n, name);
	return service;
}

struct config_service config_group_as_service(const struct config *config, uint16_t group)
{
	struct config_service service = {.group = group, .resource = UINT16_MAX};

	(void)snprintf(service.name, sizeof service.name, "%s", config->groups[group].name);
	return service;
}

/* The cursor is an index into the resources, which are sorted by group. */
bool config_next_service(const struct config *config, size_t *cursor, struct config_service *ret)
{
	while (*cursor < config->n_resources) {
		uint16_t i = (uint16_t)(*cursor)++;
		const struct resource_config *r = &config->resources[i];
		bool begins_group = i == 0 || config->resources[i - 1].group != r->group;

		if (is_main_resource(config, r)) {
			*ret = describe_unit_service(config, i);
			return true;
		}
		if (begins_group && !config_group_is_implicit(&config->groups[r->group]) &&
		    count_main_resources(config, r->group) == 0) {
			*ret = config_group_as_service(config, r->group);
			return true;
		}
	}
	return false;
}

bool config_resource_runs_unit(const struct resource_config *r, const char *name)
{
	const char *unit = r->type->get_unit ? r->type->get_unit(r) : NULL;
	size_t n = strlen(name);

	return unit && strncmp(unit, name, n) == 0 &&
	       (!unit[n] || strcmp(unit + n, ".service") == 0);
}

bool config_find_service(const struct config *config, const char *name, struct config_service *ret)
{
	for (size_t cursor = 0; config_next_service(config, &cursor, ret);)
		if (strcmp(ret->name, name) == 0)
			return true;
	for (size_t cursor = 0; config_next_service(config, &cursor, ret);)
		if (ret->resource != UINT16_MAX &&
		    config_resource_runs_unit(&config->resources[ret->resource], name))
			return true;
	return false;
}

bool config_service_has_unit(const struct config *config, const struct config_service *service,
			     uint16_t resource)
{
	return resource == service->resource ||
	       is_further_unit_of(&config->resources[resource],
				  &config->resources[service->resource]);
}

bool config_service_has_resource(const struct config *config, const struct config_service *service,
				 uint16_t resource)
{
	bool is_needed[RESOURCES_MAX] = {};

	if (config->resources[resource].group != service->group)
		return false;
	if (!service->shares_group || config->resources[resource].fip)
		return true;
	/* Each resource follows its dependencies. */
	for (uint16_t i = config->n_resources; i-- > resource;) {
		const struct resource_config *r = &config->resources[i];

		is_needed[i] |= config_service_has_unit(config, service, i);
		for (uint8_t k = 0; is_needed[i] && k < r->n_deps; k++)
			is_needed[r->deps[k]] = true;
	}
	return is_needed[resource];
}

bool config_service_has_monitor(const struct config *config, const struct config_service *service,
				uint16_t monitor)
{
	const struct monitor_config *m = &config->monitors[monitor];
	size_t stem = get_stem_length(m->name, strlen(m->name), SERVICE_CHECK_SUFFIX);

	if (config_get_monitor_group(config, m) != service->group)
		return false;
	if (!service->shares_group)
		return true;
	/* The check of a clone has the group as its target. */
	if (stem == strlen(service->name) && strncmp(m->name, service->name, stem) == 0)
		return true;
	return m->recovery == RECOVER_RESOURCE &&
	       config_service_has_unit(config, service, m->target);
}

const char *config_name_protection(const struct config *config,
				   const struct resource_config *resource)
{
	if (resource_is_plain_clone(resource))
		return "clone";
	if (resource->type->database) /* A former primary cannot acknowledge commits (U21). */
		return "replication";
	if (config_is_group_unenforced(config, resource->group) || config_count_nodes(config) == 1)
		return "none";
	if (config_group_needs_watchdog(config, resource->group))
		return "watchdog";
	if (config_fences_for_group(config, resource->group))
		return "fencing";
	if (resource->isolated && !resource->best_effort_isolation)
		return "isolation";
	return !resource->fip && config_watchdog_enforces(config) ? "watchdog" : "lease";
}
