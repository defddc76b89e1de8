/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Checks the parameters of a fence device against the metadata of its agent. */
#include "fence/run/metadata.h"

#include "fence/run/unit.h"
#include "lib/util/parse.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

struct param_check {
	const struct fence_metadata *meta;
	const struct fence_device_config *device;
	unsigned int plugs;
	fence_metadata_report_fn report;
	void *userdata;
};

__attribute__((format(printf, 2, 3))) static void report_param_problem(struct param_check *check,
								       const char *format, ...)
{
	char text[FENCE_METADATA_ERRMSG_SIZE];
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(text, sizeof text, format, ap);
	va_end(ap);
	check->report(text, check->userdata);
}

/* Returns the length of the name in "name=value". */
static size_t pair_name_length(const char *pair)
{
	return strcspn(pair, "=");
}

static bool is_seconds_value(const char *s)
{
	size_t n = strspn(s, "0123456789.");

	return n > 0 && (s[n] == '\0' || (s[n] == 's' && s[n + 1] == '\0'));
}

static bool is_boolean_value(const char *s)
{
	static const char *const words[] = {"1",   "0",	   "yes",   "no", "on",
					    "off", "true", "false", "y",  "n"};

	for (size_t i = 0; i < sizeof words / sizeof *words; i++)
		if (strcasecmp(s, words[i]) == 0)
			return true;
	return false;
}

static void check_parameter_value(struct param_check *check, const struct fence_meta_param *param,
				  const char *value)
{
	const char *s = value;
	uint64_t number;

	switch (param->kind) {
	case FENCE_META_INTEGER:
		s += *s == '-';
		if (parse_u64(s, 0, INT64_MAX, &number) < 0)
			report_param_problem(check, "%s must be a number, not \"%.60s\"",
					     param->name, value);
		break;
	case FENCE_META_SECOND:
		s += *s == '-';
		if (!is_seconds_value(s))
			report_param_problem(check, "%s must be a number of seconds, not \"%.60s\"",
					     param->name, value);
		break;
	case FENCE_META_BOOLEAN:
		if (*value && !is_boolean_value(value))
			report_param_problem(check, "%s must be 1 or 0, not \"%.60s\"", param->name,
					     value);
		break;
	case FENCE_META_SELECT:
		if (param->n_options > 0 && !fence_metadata_has_option(check->meta, param, value))
			report_param_problem(check, "%s cannot be \"%.60s\"", param->name, value);
		break;
	case FENCE_META_STRING:
	default:
		break;
	}
}

static void check_configured_parameters(struct param_check *check, char *const *pairs, bool secret)
{
	for (size_t i = 0; pairs && pairs[i]; i++) {
		const struct fence_meta_param *param;
		char name[FENCE_METADATA_NAME];
		size_t n = pair_name_length(pairs[i]);

		(void)snprintf(name, sizeof name, "%.*s", (int)n, pairs[i]);
		param = n < sizeof name ? fence_metadata_find_param(check->meta, name) : NULL;
		if (!param)
			report_param_problem(check, "the fence agent has no parameter %.60s", name);
		else if (!secret)
			check_parameter_value(check, param, pairs[i] + n + 1);
	}
}

static bool list_has_parameter(char *const *pairs, const char *name)
{
	for (size_t i = 0; pairs && pairs[i]; i++)
		if (pair_name_length(pairs[i]) == strlen(name) &&
		    strncmp(pairs[i], name, strlen(name)) == 0)
			return true;
	return false;
}

static bool is_parameter_set(const struct param_check *check, const char *name)
{
	if (*name == '\0')
		return false;
	if (list_has_parameter(check->device->parameters, name) ||
	    list_has_parameter(check->device->secrets, name))
		return true;
	return check->plugs == 2 && strcmp(name, "plug") == 0;
}

/*
 * Returns whether the parameter is set under its name, under its obsolete name, or as NAME_file or
 * NAME_script.
 */
static bool is_set_under_any_name(const struct param_check *check,
				  const struct fence_meta_param *param)
{
	static const char *const suffixes[] = {"_file", "_script"};
	char other[FENCE_METADATA_NAME + 8];

	if (is_parameter_set(check, param->name) || is_parameter_set(check, param->obsoletes))
		return true;
	for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++) {
		(void)snprintf(other, sizeof other, "%s%s", param->name, suffixes[i]);
		if (is_parameter_set(check, other))
			return true;
	}
	return false;
}

static bool is_supplied_by_holdfast(const char *name)
{
	return strcmp(name, "action") == 0 || strcmp(name, "nodename") == 0;
}

static void check_required_parameters(struct param_check *check)
{
	for (uint16_t i = 0; i < check->meta->n_params; i++) {
		const struct fence_meta_param *param = &check->meta->params[i];

		if (!param->required || param->deprecated || param->has_default ||
		    is_supplied_by_holdfast(param->name) || is_set_under_any_name(check, param))
			continue;
		if (strcmp(param->name, "plug") == 0)
			report_param_problem(
				check,
				"the fence agent needs a plug (outlet or VM name). Write "
				"\"%s:PLUG\" in the node's devices",
				check->device->name);
		else
			report_param_problem(check, "the fence agent needs the parameter %s",
					     param->name);
	}
}

void fence_metadata_check_device(const struct fence_metadata *meta,
				 const struct fence_device_config *device, unsigned int plugs,
				 fence_metadata_report_fn report_fn, void *userdata)
{
	struct param_check check = {.meta = meta,
				    .device = device,
				    .plugs = plugs,
				    .report = report_fn,
				    .userdata = userdata};

	check_configured_parameters(&check, device->parameters, false);
	check_configured_parameters(&check, device->secrets, true);
	check_required_parameters(&check);
	if (!fence_metadata_has_action(meta, FENCE_META_OFF))
		report_param_problem(
			&check, "the fence agent has no action \"off\" and cannot fence a node");
	if (!fence_metadata_has_action(meta, FENCE_META_STATUS) &&
	    fence_unit_classify_agent(device->agent) != FENCE_UNIT_SCRIPT)
		report_param_problem(
			&check,
			"the fence agent has no action \"status\", so a node would never be "
			"confirmed off");
}
