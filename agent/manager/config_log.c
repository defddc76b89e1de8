/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The methods GetConfigLog and GetConfigVersion: the configurations that this node has run. */
#include "agent/manager/changes.h"

#include "include/config_values.h"
#include "include/config_versions.h"
#include "lib/util/parse.h"

#include <string.h>

static struct config *load_version(const json_t *version)
{
	static struct config_report report;
	_cleanup_free_ char *text = version ? config_versions_read(version) : NULL;
	struct config *config = NULL;

	return text && config_load_validated_text(text, &config, &report) >= 0 ? config : NULL;
}

static json_t *list_differences(const struct request_context *req, const struct config *from,
				const struct config *to)
{
	_cleanup_free_ char *text =
		exit_if_null(req->admin ? config_format_differences(from, to)
					: config_format_public_differences(from, to));
	json_t *lines = json_array();

	for (char *rest = text, *line; (line = strsep(&rest, "\n")) && rest;)
		(void)json_array_append_new(lines, status_string_to_json(line));
	return lines;
}

json_t *handle_get_config_log(struct request_context *req)
{
	json_auto_t *versions = config_versions_list(req->config->state_directory);
	uint64_t limit = param_optional_number(req, "limit", CONFIG_VERSIONS_KEPT);
	size_t i = json_array_size(versions);
	struct config *config = load_version(json_array_get(versions, i - 1));
	json_t *log = json_array();

	/* A quotation mark in the configuration is ordinary text. */
	agent_conn_show_output(true);
	while (i-- > 0 && json_array_size(log) < limit) {
		const json_t *version = json_array_get(versions, i),
			     *older = json_array_get(versions, i - 1);
		struct config *before = load_version(older);

		(void)json_array_append_new(
			log,
			json_pack("{s:I, s:I, s:O?, s:O?, s:O?, s:o?}", "version",
				  field_get_int(version, "generation"), "wall_us",
				  field_get_int(version, "wall_us"), "author",
				  json_object_get(version, "author"), "command",
				  json_object_get(version, "command"), "previous",
				  json_object_get(older, "generation"), "differences",
				  before && config ? list_differences(req, before, config) : NULL));
		(void)config_free(config);
		config = before;
	}
	(void)config_free(config);
	return json_pack("{s:o}", "versions", log);
}

/* A file that was changed while the daemon was stopped has the number of its predecessor. */
json_t *handle_get_config_version(struct request_context *req)
{
	json_auto_t *versions = config_versions_list(req->config->state_directory);
	const char *wanted = param_required_string(req, "version");
	uint64_t number;

	if (parse_u64(wanted, 0, INT64_MAX, &number) < 0)
		number = UINT64_MAX;
	for (size_t i = json_array_size(versions); i-- > 0;) {
		const json_t *version = json_array_get(versions, i);
		_cleanup_free_ char *text = NULL;

		if (!field_equals(version, "hash", wanted) &&
		    (uint64_t)field_get_int(version, "generation") != number)
			continue;
		text = config_versions_read(version);
		if (text)
			return json_pack("{s:o}", "text", status_string_to_json(text));
	}
	fail_exit("no-such-configuration", "this node does not have the requested configuration");
}
