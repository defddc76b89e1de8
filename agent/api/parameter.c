/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Parameters of calls, and the refusals that name what is wrong with them. */
#include "agent/api/internal.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

void ctl_refuse(struct ctl_call *call, const char *answer, const char *format, ...)
{
	char message[512];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(message, sizeof message, format, args);
	va_end(args);
	ctl_reply_error(call, "io.holdfast.Agent.Refused",
			json_pack("{s:s, s:o}", "answer", answer, "message", status_text(message)));
}

void ctl_reply_checked(struct ctl_call *call, json_t *parameters)
{
	if (parameters)
		ctl_reply(call, parameters);
	else
		ctl_refuse(call, "no-memory", "holdfastd has no memory for this reply");
}

bool ctl_get_number(struct ctl_call *call, const json_t *parameters, const char *name,
		    uint64_t fallback, uint64_t *ret)
{
	const json_t *value = json_object_get(parameters, name);
	bool given = value && !json_is_null(value);

	*ret = given ? (uint64_t)json_integer_value(value) : fallback;
	if (!given || (json_is_integer(value) && json_integer_value(value) >= 0))
		return true;
	ctl_reply_invalid(call, name);
	return false;
}

bool ctl_get_flag(struct ctl_call *call, const json_t *parameters, const char *name, bool *ret)
{
	const json_t *value = json_object_get(parameters, name);

	*ret = json_is_true(value);
	if (!value || json_is_null(value) || json_is_boolean(value))
		return true;
	ctl_reply_invalid(call, name);
	return false;
}

void ctl_reply_no_such(struct ctl_call *call, const struct kind *kind, const char *name)
{
	ctl_reply_error(call, kind->error, json_pack("{s:s}", kind->name, name));
}

int ctl_get_object(const struct config *config, struct ctl_call *call, const json_t *parameters,
		   const char *name)
{
	const struct kind *kind = kind_find(name);
	const char *text = json_string_value(json_object_get(parameters, name));
	int r = text ? config_find(config, kind->section, text) : -1;

	if (!text)
		ctl_reply_invalid(call, name);
	else if (r < 0)
		ctl_reply_no_such(call, kind, text);
	return r < 0 ? -1 : r;
}

bool ctl_get_place(const struct config *config, struct ctl_call *call, const json_t *parameters,
		   uint8_t *ret)
{
	const json_t *value = json_object_get(parameters, "server");
	int n = NODE_NONE;

	if (value && !json_is_null(value))
		n = ctl_get_object(config, call, parameters, "server");
	*ret = (uint8_t)n;
	return n >= 0;
}

void command_reply_alone(struct ctl_call *call, const struct command *command)
{
	const char *word = answer_code_to_string((enum answer_code)command->code);

	if (command->code != ANSWER_ACCEPTED && command->code != ANSWER_NOTHING_TO_DO)
		ctl_refuse(call, word,
			   "the cluster has answered \"%s\". holdfast-manager, which would explain "
			   "that, does not answer",
			   word);
	else if (command->wait)
		ctl_refuse(
			call, answer_code_to_string(ANSWER_TIMEOUT),
			"the command was accepted, but holdfast-manager, which would tell how it "
			"ends, does not answer");
	else
		ctl_reply_checked(call, json_pack("{s:s}", "answer", word));
}
