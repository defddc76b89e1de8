/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reads the parameters of a request. An invalid one fails the request. */
#include "agent/manager/request.h"

#include "include/config_node_names.h"
#include "lib/status/object_types.h"

const json_t *param_get(const struct request_context *req, const char *name)
{
	const json_t *value = json_object_get(req->parameters, name);

	return json_is_null(value) ? NULL : value;
}

const char *param_optional_string(const struct request_context *req, const char *name)
{
	return param_get(req, name) ? param_required_string(req, name) : NULL;
}

const char *param_required_string(const struct request_context *req, const char *name)
{
	const char *text = json_string_value(param_get(req, name));

	if (!text)
		fail_exit_invalid_param(name);
	return text;
}

uint64_t param_optional_number(const struct request_context *req, const char *name,
			       uint64_t default_value)
{
	const json_t *value = param_get(req, name);

	if (value && (!json_is_integer(value) || json_integer_value(value) < 0))
		fail_exit_invalid_param(name);
	return value ? (uint64_t)json_integer_value(value) : default_value;
}

bool param_optional_flag(const struct request_context *req, const char *name)
{
	const json_t *value = param_get(req, name);

	if (value && !json_is_boolean(value))
		fail_exit_invalid_param(name);
	return json_is_true(value);
}

uint16_t param_required_object(const struct request_context *req, const char *name,
			       const char *kind)
{
	enum config_section section = object_type_find(kind)->section;
	const char *text = param_required_string(req, name);
	/* a volume can be specified by name or by ID */
	int i = section == CONFIG_VOLUME ? config_find_volume(req->config, text)
					 : config_match_object(req->config, section, text);

	if (i < 0)
		fail_exit_no_such_object(kind, text);
	return (uint16_t)i;
}

const struct volume_config *param_required_volume(const struct request_context *req)
{
	return &req->config->volumes[param_required_object(req, "volume", "volume")];
}
