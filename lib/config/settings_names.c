/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Finds the object that a user names. */
#include "lib/config/settings.h"

#include "include/config_node_names.h"
#include "lib/util/distance.h"

#include <string.h>

static const enum config_section named_sections[] = {CONFIG_GROUP, CONFIG_RESOURCE,  CONFIG_MONITOR,
						     CONFIG_NODE,  CONFIG_EXCLUSION, CONFIG_DEVICE};
#define N_NAMED_SECTIONS (sizeof named_sections / sizeof *named_sections)

static struct settings_object make_service_object(const struct config *config,
						  const struct config_service *service)
{
	return (struct settings_object){.is_service = true,
					.service = *service,
					.target = {CONFIG_GROUP, &config->groups[service->group]}};
}

static bool find_in_section(const struct config *config, enum config_section section,
			    const char *name, struct settings_object *ret)
{
	int i = config_find_object(config, section, name);
	struct config_service service;

	if (i < 0)
		return false;
	*ret = (struct settings_object){
		.target = {section, config_get_object(config, section, (size_t)i)}};
	if (section != CONFIG_GROUP)
		return true;
	/* The keys of a group with one service include those of its main resource. */
	for (size_t cursor = 0; config_next_service(config, &cursor, &service);) {
		if (service.group == i && !service.shares_group) {
			*ret = make_service_object(config, &service);
			return true;
		}
	}
	service = config_group_as_service(config, (uint16_t)i);
	*ret = make_service_object(config, &service);
	return true;
}

static void suggest_object(const struct config *config, struct nearest_name *nearest)
{
	struct config_service service;

	nearest_name_offer(nearest, "cluster");
	for (size_t cursor = 0; config_next_service(config, &cursor, &service);)
		nearest_name_offer(nearest, service.name);
	for (size_t s = 0; s < N_NAMED_SECTIONS; s++) {
		const char *name;

		for (size_t i = 0; (name = config_get_object(config, named_sections[s], i)); i++)
			nearest_name_offer(nearest, name);
	}
}

const char *settings_skip_kind(const char *text, const char *kind)
{
	size_t n = strlen(kind);

	return strncmp(text, kind, n) == 0 && text[n] == ':' ? text + n + 1 : NULL;
}

/* A group, its service and its resource often have one name, and that is not ambiguous. */
static bool includes_object(const struct config *config, const struct settings_object *outer,
			    const struct settings_object *inner)
{
	const struct resource_config *resource = inner->target.object;
	const struct monitor_config *monitor = inner->target.object;

	if (!outer->is_service)
		return false;
	if (inner->is_service)
		return inner->service.group == outer->service.group;
	if (inner->target.section == CONFIG_RESOURCE)
		return resource->group == outer->service.group;
	return inner->target.section == CONFIG_MONITOR &&
	       config_get_monitor_group(config, monitor) == outer->service.group;
}

static bool find_further_unit(const struct config *config, const char *name,
			      struct settings_object *ret)
{
	for (uint16_t i = 0; i < config->n_resources; i++) {
		if (!config_resource_runs_unit(&config->resources[i], name))
			continue;
		*ret = (struct settings_object){.target = {CONFIG_RESOURCE, &config->resources[i]}};
		return true;
	}
	return false;
}

static int refuse_unknown_object(const struct config *config, const char *name,
				 struct config_settings_error *error)
{
	static const char any[] = "service, group, resource, monitor or node";
	int n_kind = (int)strspn(name, "abcdefghijklmnopqrstuvwxyz");
	struct nearest_name nearest = {};

	if (name[n_kind] != ':' || strchr(name + n_kind + 1, ':'))
		n_kind = 0;
	nearest.typed = n_kind ? name + n_kind + 1 : name;
	suggest_object(config, &nearest);
	return settings_set_error(error, "NoSuchObject", "there is no %.*s '%.100s'. %s%s%s",
				  n_kind ?: (int)strlen(any), n_kind ? name : any, nearest.typed,
				  *nearest.name ? "Did you mean '"
						: "To list the services: holdfast service list",
				  nearest.name, *nearest.name ? "'?" : "");
}

/* A section that the file lacks is created by its first keys. */
static bool find_section(const struct config *config, const char *name, struct settings_object *ret)
{
	static const enum config_section sections[] = {CONFIG_AGENT, CONFIG_FENCING,
						       CONFIG_QUORUM_DISK, CONFIG_STORAGE,
						       CONFIG_LOCAL_SITE};

	for (size_t i = 0; i < sizeof sections / sizeof *sections; i++) {
		if (strcmp(name, config_section_to_string(sections[i])) != 0)
			continue;
		*ret = (struct settings_object){.target = {sections[i], config}};
		return true;
	}
	return false;
}

static bool find_address(const struct config *config, const char *name, struct settings_object *ret)
{
	int r = config_find_floating_ip(config, name);

	if (r >= 0)
		*ret = (struct settings_object){.target = {CONFIG_RESOURCE, &config->resources[r]}};
	return r >= 0;
}

int settings_find_object(const struct config *config, const char *name, struct settings_object *ret,
			 struct config_settings_error *error)
{
	struct config_service service;
	bool found =
		config_find_service(config, settings_skip_kind(name, "service") ?: name, &service);
	int node;

	if (found)
		*ret = make_service_object(config, &service);
	if (strcmp(name, "cluster") == 0) {
		*ret = (struct settings_object){.target = {CONFIG_CLUSTER, config}};
		return 0;
	}
	for (size_t s = 0; s < N_NAMED_SECTIONS; s++) {
		const char *kind = config_section_to_string(named_sections[s]);
		struct settings_object other;

		if (!find_in_section(config, named_sections[s],
				     settings_skip_kind(name, kind) ?: name, &other))
			continue;
		if (found && !includes_object(config, ret, &other))
			return settings_set_error(
				error, "NoSuchObject",
				"several objects are called '%s'. Name one as %s:%s or %s:%s", name,
				s && !ret->is_service
					? config_section_to_string(ret->target.section)
				: config_find_service(config, name, &service) ? "service"
									      : "group",
				name, kind, name);
		if (!found)
			*ret = other;
		found = true;
	}
	if (found || find_further_unit(config, name, ret))
		return 0;
	node = config_match_node(config, settings_skip_kind(name, "node") ?: name);
	if (node >= 0 && find_in_section(config, CONFIG_NODE, config->nodes[node].name, ret))
		return 0;
	if (find_section(config, name, ret) || find_address(config, name, ret))
		return 0;
	return refuse_unknown_object(config, name, error);
}

uint16_t config_settings_get_group(const struct config *config, const char *object)
{
	struct config_settings_error error;
	struct settings_object found;

	if (settings_find_object(config, object, &found, &error) < 0 || !found.is_service)
		return UINT16_MAX;
	return found.service.group;
}
