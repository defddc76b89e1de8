/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys that rename: `service` of a service, and `name` of a monitor or a fence device. */
#include "lib/config/settings.h"

#include "include/resource_type.h"
#include "lib/util/parse.h"

#include <string.h>

int settings_check_new_name(struct settings_edit *edit, enum config_section section,
			    const char *name)
{
	if (!name || parse_object_name(name) < 0)
		return settings_refuse(edit,
				       "a name must have 1 to %d letters, digits, '_', '-' or '.'",
				       NAME_SIZE - 1);
	if (config_find_object(edit->config, section, name) >= 0)
		return settings_set_error(edit->error, "Exists",
					  "%s %s exists already. To change it: holdfast set %s:%s",
					  config_section_to_string(section), name,
					  config_section_to_string(section), name);
	return 0;
}

/* ---- a service, whose name is in the record of each of its parts ---- */

static void get_record(const struct config *config, const struct settings_object *object,
		       struct settings_list *ret)
{
	uint16_t unit = object->service.resource;

	if (unit != UINT16_MAX && *config->resources[unit].service)
		settings_list_add(ret, config->resources[unit].service);
}

/* A part that kept the old name would belong to no service. */
static int set_record(struct settings_edit *edit, const char *name)
{
	const struct config_service *service = &edit->object.service;
	const struct config *config = edit->config;
	const struct resource_config *unit;
	struct config_service other;
	int r = 0;

	if (service->resource == UINT16_MAX)
		return settings_refuse(edit, "%s has no systemd unit, and so no record",
				       service->name);
	if (name && config_find_service(config, name, &other) &&
	    other.resource != service->resource)
		return settings_refuse(edit, "there is another service %s", name);
	unit = &config->resources[service->resource];
	(void)snprintf(edit->renamed, sizeof edit->renamed, "service:%s",
		       unit->type->get_unit(unit));
	for (uint16_t i = 0; r >= 0 && i < config->n_resources; i++) {
		const struct settings_target part = {CONFIG_RESOURCE, &config->resources[i]};

		if (!config_service_owns_resource(config, service, i))
			continue;
		r = settings_write(edit, part, "service", name);
		if (r >= 0 && !name)
			r = settings_write(edit, part, "service_id", NULL);
	}
	for (uint16_t i = 0; r >= 0 && i < config->n_monitors; i++)
		if (config_service_owns_monitor(config, service, i))
			r = settings_write(
				edit,
				(struct settings_target){CONFIG_MONITOR, &config->monitors[i]},
				"service", name);
	return r;
}

const struct settings_shortcut settings_record_key = {
	.name = "service",
	.section = CONFIG_GROUP,
	.expects = "a name",
	.help = "The name of the service, which each of its parts records.",
	.needs_root = true,
	.set = set_record,
	.get = get_record};

/* ---- a monitor or a fence device ---- */

static void get_name(const struct config *, const struct settings_object *object,
		     struct settings_list *ret)
{
	settings_list_add(ret, settings_get_name(object->target));
}

static int set_name(struct settings_edit *edit, const char *name)
{
	const struct settings_target target = edit->object.target;
	int r;

	if (name && strcmp(name, settings_get_name(target)) == 0)
		return 0;
	r = settings_check_new_name(edit, target.section, name);
	if (r >= 0 && target.section == CONFIG_DEVICE)
		r = settings_rename_in_levels(edit, name);
	if (r < 0)
		return r;
	(void)snprintf(edit->renamed, sizeof edit->renamed, "%s:%s",
		       config_section_to_string(target.section), name);
	return settings_write(edit, target, "name", name);
}

#define NAME_KEY(of)                                                                              \
	{                                                                                         \
		.name = "name", .section = of, .expects = "a name",                               \
		.help = "The name by which commands and events refer to it.", .needs_root = true, \
		.set = set_name, .get = get_name                                                  \
	}
const struct settings_shortcut settings_monitor_name_key = NAME_KEY(CONFIG_MONITOR);
const struct settings_shortcut settings_device_name_key = NAME_KEY(CONFIG_DEVICE);
