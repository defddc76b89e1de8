/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Whether a device's parameters are what its agent takes. */
#include "fence/metadata.h"

#include "fence/unit.h"
#include "util/parse.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

struct check {
	const struct fence_metadata *meta;
	const struct fence_device_config *device;
	unsigned int plugs;
	fence_metadata_say_fn say;
	void *userdata;
};

__attribute__((format(printf, 2, 3))) static void say(struct check *check, const char *format, ...)
{
	char text[FENCE_METADATA_WHY];
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(text, sizeof text, format, ap);
	va_end(ap);
	check->say(text, check->userdata);
}

/* Splits "name=value"; the length of the name. */
static size_t name_length(const char *pair)
{
	return strcspn(pair, "=");
}

static bool is_seconds(const char *s)
{
	size_t n = strspn(s, "0123456789.");

	return n > 0 && (s[n] == '\0' || (s[n] == 's' && s[n + 1] == '\0'));
}

static bool is_flag(const char *s)
{
	static const char *const words[] = {"1",   "0",	   "yes",   "no", "on",
					    "off", "true", "false", "y",  "n"};

	for (size_t i = 0; i < sizeof words / sizeof *words; i++)
		if (strcasecmp(s, words[i]) == 0)
			return true;
	return false;
}

static void check_value(struct check *check, const struct fence_meta_param *param,
			const char *value)
{
	const char *s = value;
	uint64_t number;

	switch (param->kind) {
	case FENCE_META_INTEGER:
		s += *s == '-';
		if (parse_u64(s, 0, INT64_MAX, &number) < 0)
			say(check, "%s must be a number, not \"%.60s\"", param->name, value);
		break;
	case FENCE_META_SECOND:
		s += *s == '-';
		if (!is_seconds(s))
			say(check, "%s must be a number of seconds, not \"%.60s\"", param->name,
			    value);
		break;
	case FENCE_META_BOOLEAN:
		if (*value && !is_flag(value))
			say(check, "%s must be 1 or 0, not \"%.60s\"", param->name, value);
		break;
	case FENCE_META_SELECT:
		if (param->n_options > 0 && !fence_metadata_has_option(check->meta, param, value))
			say(check, "%s cannot be \"%.60s\"", param->name, value);
		break;
	case FENCE_META_STRING:
	default:
		break;
	}
}

static void check_pairs(struct check *check, char *const *pairs, bool secret)
{
	for (size_t i = 0; pairs && pairs[i]; i++) {
		const struct fence_meta_param *param;
		char name[FENCE_METADATA_NAME];
		size_t n = name_length(pairs[i]);

		(void)snprintf(name, sizeof name, "%.*s", (int)n, pairs[i]);
		param = n < sizeof name ? fence_metadata_find(check->meta, name) : NULL;
		if (!param)
			say(check, "the fence agent has no parameter %.60s", name);
		else if (!secret)
			check_value(check, param, pairs[i] + n + 1);
	}
}

static bool has_pair(char *const *pairs, const char *name)
{
	for (size_t i = 0; pairs && pairs[i]; i++)
		if (name_length(pairs[i]) == strlen(name) &&
		    strncmp(pairs[i], name, strlen(name)) == 0)
			return true;
	return false;
}

static bool is_given(const struct check *check, const char *name)
{
	if (*name == '\0')
		return false;
	if (has_pair(check->device->parameters, name) || has_pair(check->device->secrets, name))
		return true;
	return check->plugs == 2 && strcmp(name, "plug") == 0;
}

/* Given under its name, its former name, or as NAME_file or NAME_script. */
static bool is_given_somehow(const struct check *check, const struct fence_meta_param *param)
{
	static const char *const ways[] = {"_file", "_script"};
	char other[FENCE_METADATA_NAME + 8];

	if (is_given(check, param->name) || is_given(check, param->obsoletes))
		return true;
	for (size_t i = 0; i < sizeof ways / sizeof *ways; i++) {
		(void)snprintf(other, sizeof other, "%s%s", param->name, ways[i]);
		if (is_given(check, other))
			return true;
	}
	return false;
}

static bool is_ours_to_give(const char *name)
{
	return strcmp(name, "action") == 0 || strcmp(name, "nodename") == 0;
}

static void check_needed(struct check *check)
{
	for (uint16_t i = 0; i < check->meta->n_params; i++) {
		const struct fence_meta_param *param = &check->meta->params[i];

		if (!param->required || param->deprecated || param->has_default ||
		    is_ours_to_give(param->name) || is_given_somehow(check, param))
			continue;
		if (strcmp(param->name, "plug") == 0)
			say(check,
			    "the fence agent needs a plug. Write \"%s:PLUG\" in devices of the "
			    "node",
			    check->device->name);
		else
			say(check, "the fence agent needs the parameter %s", param->name);
	}
}

void fence_metadata_check(const struct fence_metadata *meta,
			  const struct fence_device_config *device, unsigned int plugs,
			  fence_metadata_say_fn say_fn, void *userdata)
{
	struct check check = {.meta = meta,
			      .device = device,
			      .plugs = plugs,
			      .say = say_fn,
			      .userdata = userdata};

	check_pairs(&check, device->parameters, false);
	check_pairs(&check, device->secrets, true);
	check_needed(&check);
	if (!fence_metadata_offers(meta, FENCE_META_OFF))
		say(&check, "the fence agent has no action \"off\" and cannot fence a node");
	if (!fence_metadata_offers(meta, FENCE_META_STATUS) &&
	    fence_unit_kind(device->agent) != FENCE_UNIT_SCRIPT)
		say(&check,
		    "the fence agent has no action \"status\", so a node would never be confirmed "
		    "off");
}
