/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The services in the status (docs/design/settings.md). */
#include "agent/manager/request.h"

#include "include/config_key.h"
#include "include/config_services.h"
#include "include/resource_type.h"

static void append_text(json_t *list, const char *text)
{
	(void)json_array_append_new(list, exit_if_null(status_string_to_json(text)));
}

/* Where its data are, in the terms that the administrator knows. */
static void add_data(const struct config *config, uint16_t index, struct status_service *service)
{
	const struct resource_config *r = &config->resources[index];
	const struct volume_config *volume = config_get_resource_volume(config, index);

	if (volume)
		append_text(service->volumes, volume->name);
	if (r->type->database)
		append_text(service->data, r->type->database(r).data_directory);
	if (config_get_mount_point(r))
		append_text(service->data, config_get_mount_point(r));
	if (r->local_data)
		append_text(service->data, "local");
}

static void add_resources(const struct config *config, const struct config_service *from,
			  struct status_service *service)
{
	const struct resource_config *judged = NULL;

	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];
		char address[RESOURCE_DESCRIPTION_SIZE];

		if (!config_service_has_resource(config, from, i))
			continue;
		/* Each resource follows those on which it depends. */
		if (!judged || !r->fip)
			judged = r;
		if (r->fip) {
			r->type->describe(config, r, address);
			append_text(service->addresses, address);
		}
		if (from->resource != UINT16_MAX && config_service_has_unit(config, from, i))
			append_text(service->units, r->type->get_unit(r));
		add_data(config, i, service);
	}
	if (from->resource != UINT16_MAX) {
		judged = &config->resources[from->resource];
		service->resource = judged->name;
		service->unit = judged->type->get_unit(judged);
	}
	service->protection = config_name_protection(config, judged);
}

static void add_monitors(const struct config *config, const struct config_service *from,
			 bool shows_urls, struct status_service *service)
{
	for (uint16_t i = 0; i < config->n_monitors; i++) {
		_cleanup_free_ char *check = NULL;

		if (!config_service_has_monitor(config, from, i))
			continue;
		check = exit_if_null(config_describe_check(&config->monitors[i]));
		append_text(service->monitors, config->monitors[i].name);
		append_text(service->checks, shows_urls && config->monitors[i].url
						     ? config->monitors[i].url
						     : check);
	}
}

/* In a group that serves only in part, each service has the state of its main resource. */
static const char *name_condition(const struct request_context *req,
				  const struct config_service *service)
{
	const struct health_group *group = &req->health->groups[service->group];
	enum group_service state = health_classify_group(req->health, group);

	if (service->resource == UINT16_MAX || group->current == NODE_NONE ||
	    (state != SERVICE_PARTLY && state != SERVICE_PARTLY_FAILED))
		return health_service_name(state);
	if (core_get_resource_state(req->core, service->resource, group->current) ==
	    RESOURCE_ONLINE)
		return health_service_name(service->shares_group ? SERVICE_ONLINE : state);
	return health_service_name(state == SERVICE_PARTLY ? SERVICE_STOPPED : SERVICE_DOWN);
}

static json_t *find_last_interruption(const struct request_context *req,
				      const struct config_service *service)
{
	const json_t *history =
		availability_get_summary(req, req->config->groups[service->group].name);

	if (service->shares_group)
		history = field_find_by_name(history, "services",
					     req->config->resources[service->resource].name);
	return json_incref(json_object_get(history, "last_interruption")) ?: json_null();
}

static json_t *find_last_drill(const struct request_context *req,
			       const struct config_service *service)
{
	const json_t *history =
		availability_get_summary(req, req->config->groups[service->group].name);

	return json_incref(json_object_get(history, "last_drill")) ?: json_null();
}

bool status_shows_urls(const struct request_context *req)
{
	return req->admin &&
	       string_array_contains(json_object_get(req->parameters, "lists"), "check_urls");
}

json_t *status_services_to_json(const struct request_context *req)
{
	const struct config *config = req->config;
	json_t *list = exit_if_null(json_array());
	struct config_service from;

	for (size_t cursor = 0; config_next_service(config, &cursor, &from);) {
		struct status_service service = {
			.name = from.name,
			.id = *from.id ? from.id : NULL,
			.condition = name_condition(req, &from),
			.node = config_node_name(config, req->health->groups[from.group].current),
			.group = config->groups[from.group].name,
			.shares_group = from.shares_group,
			.last_interruption = find_last_interruption(req, &from),
			.last_drill = find_last_drill(req, &from),
			.units = json_array(),
			.addresses = json_array(),
			.data = json_array(),
			.volumes = json_array(),
			.checks = json_array(),
			.monitors = json_array()};

		add_resources(config, &from, &service);
		add_monitors(config, &from, status_shows_urls(req), &service);
		(void)json_array_append_new(
			list, exit_if_null(status_encode_object(fields_of_service, &service)));
	}
	return list;
}
