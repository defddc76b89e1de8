/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Helpers that read the parameters of API calls and send error replies. */
#include "agent/daemon/api/internal.h"

#include "include/config_node_names.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

void api_reject_call(struct varlink_call *call, const char *answer, const char *format, ...)
{
	char message[512];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(message, sizeof message, format, args);
	va_end(args);
	varlink_reply_error(call, "io.holdfast.Agent.Refused",
			    json_pack("{s:s, s:o}", "outcome", answer, "message",
				      status_string_to_json(message)));
}

void api_reply_or_oom(struct varlink_call *call, json_t *parameters)
{
	if (parameters)
		varlink_reply(call, parameters);
	else
		api_reject_call(call, "no-memory",
				"holdfastd ran out of memory while building the reply");
}

bool api_get_number_param(struct varlink_call *call, const json_t *parameters, const char *name,
			  uint64_t default_value, uint64_t *ret)
{
	const json_t *value = json_object_get(parameters, name);
	bool present = value && !json_is_null(value);

	*ret = present ? (uint64_t)json_integer_value(value) : default_value;
	if (!present || (json_is_integer(value) && json_integer_value(value) >= 0))
		return true;
	varlink_reply_invalid_param(call, name);
	return false;
}

bool api_get_flag_param(struct varlink_call *call, const json_t *parameters, const char *name,
			bool *ret)
{
	const json_t *value = json_object_get(parameters, name);

	*ret = json_is_true(value);
	if (!value || json_is_null(value) || json_is_boolean(value))
		return true;
	varlink_reply_invalid_param(call, name);
	return false;
}

void api_reply_no_such_object(struct varlink_call *call, const struct object_type *kind,
			      const char *name)
{
	varlink_reply_error(call, kind->error, json_pack("{s:s}", kind->name, name));
}

int api_get_object_param(const struct config *config, struct varlink_call *call,
			 const json_t *parameters, const char *name)
{
	const struct object_type *kind = object_type_find(name);
	const char *text = json_string_value(json_object_get(parameters, name));
	int r = text ? config_match_object(config, kind->section, text) : -1;

	if (!text)
		varlink_reply_invalid_param(call, name);
	else if (r < 0)
		api_reply_no_such_object(call, kind, text);
	return r < 0 ? -1 : r;
}

bool api_get_node_param(const struct config *config, struct varlink_call *call,
			const json_t *parameters, uint8_t *ret)
{
	const json_t *value = json_object_get(parameters, "node");
	int n = NODE_NONE;

	if (value && !json_is_null(value))
		n = api_get_object_param(config, call, parameters, "node");
	*ret = (uint8_t)n;
	return n >= 0;
}

void command_reply_without_manager(struct varlink_call *call, const struct command *command)
{
	const char *code_name = reply_code_to_string((enum reply_code)command->code);

	if (command->code != REPLY_ACCEPTED && command->code != REPLY_NOTHING_TO_DO)
		api_reject_call(call, code_name,
				"the command returned \"%s\". No details are available because "
				"holdfast-manager is not responding",
				code_name);
	else if (command->wait)
		api_reject_call(call, reply_code_to_string(REPLY_TIMEOUT),
				"the command was accepted, but its result is unknown because "
				"holdfast-manager is not responding");
	else
		api_reply_or_oom(call, json_pack("{s:s}", "outcome", code_name));
}
