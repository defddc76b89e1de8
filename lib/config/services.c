/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The services of a configuration (docs/design/settings.md). The key `service` records the owner of
 * a resource or monitor. Only this file infers an owner for an object without that key.
 */
#include "include/config_services.h"

#include "include/resource_type.h"
#include "lib/config/internal.h"

#include <ctype.h>
#include <string.h>

/* ---- objects without a record: `service add` has named them after their service ---- */

/* Returns the length of `name` without `suffix`, or 0 if it has no such end. */
static size_t get_stem_length(const char *name, size_t n, const char *suffix)
{
	size_t k = strlen(suffix);

	return n > k && strncmp(name + n - k, suffix, k) == 0 ? n - k : 0;
}

/* Whether `name` consists of the service's name, the suffix and an optional number. */
static bool is_named_after(const char *name, const char *service, const char *suffix)
{
	size_t n = strlen(name);

	while (n > 0 && isdigit((unsigned char)name[n - 1]))
		n--;
	n = get_stem_length(name, n, suffix);
	return n == strlen(service) && strncmp(name, service, n) == 0;
}

static bool is_named_as_further_unit(const struct resource_config *r,
				     const struct resource_config *main)
{
	size_t n = strlen(r->name);
	size_t stem = get_stem_length(main->name, strlen(main->name), SERVICE_MAIN_SUFFIX);

	return stem > 0 && isdigit((unsigned char)r->name[n - 1]) &&
	       get_stem_length(r->name, n - 1, SERVICE_FURTHER_SUFFIX) == stem &&
	       strncmp(r->name, main->name, stem) == 0;
}

static bool is_named_as_part(const struct resource_config *r, const char *service)
{
	if (r->fip)
		return is_named_after(r->name, service, SERVICE_ADDRESS_SUFFIX);
	return is_named_after(r->name, service, SERVICE_DISK_SUFFIX) ||
	       (r->type == &resource_bind && is_named_after(r->name, service, SERVICE_BIND_SUFFIX));
}

static void infer_name(const struct resource_config *main, char ret[static SERVICE_NAME_SIZE])
{
	const char *name = main->name;
	size_t n = get_stem_length(name, strlen(name), SERVICE_MAIN_SUFFIX);

	if (n == 0) {
		name = main->type->get_unit(main);
		n = get_stem_length(name, strlen(name), ".service") ?: strlen(name);
	}
	(void)snprintf(ret, SERVICE_NAME_SIZE, "%.*s", (int)n, name);
}

/* ---- the services ---- */

/* The main unit has the identity. In a record that was written by hand, it is the first unit. */
static bool is_further_unit_of(const struct resource_config *r, const struct resource_config *main)
{
	if (r == main || r->group != main->group || !r->type->get_unit || !main->type->get_unit)
		return false;
	if (!*r->service)
		return is_named_as_further_unit(r, main);
	if (strcmp(r->service, main->service) != 0)
		return false;
	return !*r->service_id == !*main->service_id ? main < r : *main->service_id != '\0';
}

static bool is_main_resource(const struct config *config, const struct resource_config *r)
{
	if (!r->type->get_unit)
		return false;
	for (uint16_t i = 0; i < config->n_resources; i++)
		if (is_further_unit_of(r, &config->resources[i]))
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

	memcpy(service.id, r->service_id, sizeof service.id);
	if (*r->service)
		memcpy(service.name, r->service, sizeof r->service);
	else
		infer_name(r, service.name);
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

/* A group without units may have kept the name of a service that has been added again. */
bool config_find_service(const struct config *config, const char *name, struct config_service *ret)
{
	for (size_t cursor = 0; config_next_service(config, &cursor, ret);)
		if (ret->resource != UINT16_MAX && strcmp(ret->name, name) == 0)
			return true;
	for (size_t cursor = 0; config_next_service(config, &cursor, ret);)
		if (strcmp(ret->name, name) == 0)
			return true;
	for (size_t cursor = 0; config_next_service(config, &cursor, ret);)
		if (ret->resource != UINT16_MAX &&
		    config_resource_runs_unit(&config->resources[ret->resource], name))
			return true;
	return false;
}

struct config_service config_get_service_of_unit(const struct config *config, uint16_t resource)
{
	struct config_service service;

	for (size_t cursor = 0; config_next_service(config, &cursor, &service);)
		if (service.resource != UINT16_MAX &&
		    config_service_has_unit(config, &service, resource))
			return service;
	return describe_unit_service(config, resource);
}

bool config_service_has_unit(const struct config *config, const struct config_service *service,
			     uint16_t resource)
{
	return resource == service->resource ||
	       is_further_unit_of(&config->resources[resource],
				  &config->resources[service->resource]);
}

bool config_resource_attracts_clients(const struct resource_config *r)
{
	return r->fip || r->type == &resource_probe_port;
}

bool config_service_owns_resource(const struct config *config, const struct config_service *service,
				  uint16_t resource)
{
	const struct resource_config *r = &config->resources[resource];

	if (r->group != service->group)
		return false;
	if (service->resource == UINT16_MAX)
		return true;
	if (r->type->get_unit)
		return config_service_has_unit(config, service, resource);
	/* Such an address would otherwise stay online under the name of the removed service. */
	if (config_resource_attracts_clients(r) && !service->shares_group &&
	    strcmp(config->groups[r->group].name, service->name) == 0)
		return true;
	if (*r->service)
		return strcmp(r->service, service->name) == 0;
	return is_named_as_part(r, service->name);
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

		is_needed[i] |= config_service_owns_resource(config, service, i);
		for (uint8_t k = 0; is_needed[i] && k < r->n_deps; k++)
			is_needed[r->deps[k]] = true;
	}
	return is_needed[resource];
}

bool config_service_owns_monitor(const struct config *config, const struct config_service *service,
				 uint16_t monitor)
{
	const struct monitor_config *m = &config->monitors[monitor];

	if (*m->service)
		return strcmp(m->service, service->name) == 0;
	if (config_get_monitor_group(config, m) != service->group)
		return false;
	/* The check of a clone has the group as its target. */
	if (service->resource == UINT16_MAX ||
	    is_named_after(m->name, service->name, SERVICE_CHECK_SUFFIX) ||
	    is_named_after(m->name, service->name, SERVICE_ALIVE_SUFFIX))
		return true;
	return m->recovery == RECOVER_RESOURCE &&
	       config_service_has_unit(config, service, m->target);
}

bool config_service_has_monitor(const struct config *config, const struct config_service *service,
				uint16_t monitor)
{
	return config_service_owns_monitor(config, service, monitor) ||
	       (!service->shares_group &&
		config_get_monitor_group(config, &config->monitors[monitor]) == service->group);
}

bool config_is_group_of_added_service(const struct config *config, uint16_t group)
{
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		if (r->group == group && r->type->get_unit &&
		    (*r->service_id ||
		     get_stem_length(r->name, strlen(r->name), SERVICE_MAIN_SUFFIX)))
			return true;
	}
	return false;
}

void config_check_services(const struct config *config, struct config_report *report)
{
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		if (*r->service_id && (!*r->service || !r->type->get_unit))
			config_error(report, CONFIG_RESOURCE, r,
				     "service_id needs a systemd resource with the key service");
		for (uint16_t k = 0; *r->service && k < i; k++) {
			const struct resource_config *other = &config->resources[k];

			if (other->group == r->group || strcmp(other->service, r->service) != 0)
				continue;
			config_error(report, CONFIG_RESOURCE, r,
				     "service \"%s\" already has resource \"%s\" in group \"%s\". "
				     "All resources of a service must be in one group",
				     r->service, other->name, config->groups[other->group].name);
			break;
		}
	}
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
