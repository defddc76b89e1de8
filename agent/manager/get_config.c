/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The methods GetConfig, GetSettings and GetKeys: the whole configuration or single objects,
 * including defaults.
 */
#include "agent/manager/request.h"

#include "include/config_settings.h"
#include "lib/config/public_text.h"
#include "lib/status/object_types.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* Prints one object, or the whole configuration if `object` is NULL. */
static json_t *config_text_to_json(const struct request_context *req,
				   const struct object_type *kind, const char *object)
{
	struct config_printer printer = {.config = req->config, .hide_secrets = !req->admin};
	_cleanup_free_ char *text =
		object ? config_print_with_options(&printer, kind->section, object)
		       : config_print_with_options(&printer, CONFIG_FILE, req->config);

	/* A quotation mark in the configuration is ordinary text. */
	agent_conn_show_output(true);
	return text ? status_string_to_json(text) : NULL;
}

json_t *handle_get_config(struct request_context *req)
{
	return json_pack("{s:b, s:o}", "hidden", !req->admin, "text",
			 config_text_to_json(req, NULL, NULL));
}

json_t *handle_get_settings(struct request_context *req)
{
	const char *name = param_optional_string(req, "name"), *object;
	const struct object_type *kind = object_type_find(param_required_string(req, "kind"));
	json_t *objects = json_array();

	if (!kind)
		fail_exit_invalid_param("kind");
	/*
	 * Singleton sections, recognized by having no "not found" error, are not looked up by name.
	 */
	name = kind->error ? name : NULL;
	for (size_t i = 0; (object = config_get_object(req->config, kind->section, i)); i++) {
		/* The struct of each entry of a list begins with its name. */
		const char *own = kind->error ? object : req->config->cluster_name;

		if (!name || strcmp(own, name) == 0)
			(void)json_array_append_new(
				objects, json_pack("{s:s, s:o}", "name", own, "text",
						   config_text_to_json(req, kind, object)));
	}
	if (name && json_array_size(objects) == 0)
		fail_exit_no_such_object(kind->name, name);
	return json_pack("{s:o}", "objects", objects);
}

uint64_t request_get_visible_hash(const struct request_context *req)
{
	return req->admin ? req->config->hash : config_compute_public_hash(req->config);
}

char *request_format_base(const struct request_context *req, char ret[static 17])
{
	struct core_cluster_info cluster;

	/* The generation reveals a change that touches only a secret. */
	core_get_cluster_info(req->core, req->now, &cluster);
	(void)snprintf(ret, 17, "%016" PRIx64,
		       config_compute_public_hash(req->config) ^ cluster.desired.config_generation);
	return ret;
}

json_t *handle_get_keys(struct request_context *req)
{
	struct config_settings_error error;
	json_t *keys = config_settings_describe_delegable(
		req->config, param_required_string(req, "object"), &error);

	if (!keys)
		fail_exit("bad-target", "%s", error.text);
	return json_pack("{s:o, s:o, s:b}", "keys", keys, "base",
			 json_string(request_format_base(req, (char[17]){})), "delegated",
			 req->config->configure_group != NULL);
}
