/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Names and timeouts of fence operations, and the parser of their result lines. */
#include "include/fence.h"

#include <errno.h>
#include <jansson.h>
#include <string.h>

#define METADATA_US (15 * USEC_PER_SEC)

static const char *const op_names[FENCE_OP_COUNT_] = {
	[FENCE_OP_OFF] = "off",	    [FENCE_OP_ON] = "on",	[FENCE_OP_RESET] = "reset",
	[FENCE_OP_CYCLE] = "cycle", [FENCE_OP_TEST] = "test",	[FENCE_OP_STATUS] = "status",
	[FENCE_OP_DIAG] = "diag",   [FENCE_OP_CHECK] = "check", [FENCE_OP_SENSORS] = "sensors",
};

static const char *const power_names[] = {
	[FENCE_READ_UNKNOWN] = "unknown",
	[FENCE_READ_ON] = "on",
	[FENCE_READ_OFF] = "off",
};

const char *fence_op_to_string(enum fence_op op)
{
	return op < FENCE_OP_COUNT_ ? op_names[op] : "unknown";
}

int fence_op_from_string(const char *name)
{
	for (int i = 0; i < FENCE_OP_COUNT_; i++)
		if (strcmp(name, op_names[i]) == 0)
			return i;
	return -EINVAL;
}

const char *fence_power_state_to_string(enum fence_power_reading power)
{
	return power <= FENCE_READ_OFF ? power_names[power] : "unknown";
}

uint64_t fence_op_timeout_us(const struct config *config, uint8_t target, uint8_t level,
			     enum fence_op op)
{
	uint64_t us = config_fence_level_timeout_us(config, target, level);
	uint64_t on_us = us > CONFIG_FENCE_POWER_ON_US ? us : CONFIG_FENCE_POWER_ON_US;

	switch (op) {
	/*
	 * These operations read the agent's metadata first. If the device refuses the command, they
	 * need a power-off and a power-on too.
	 */
	case FENCE_OP_RESET:
	case FENCE_OP_CYCLE:
		return METADATA_US + 2 * us + on_us;
	case FENCE_OP_DIAG:
		return METADATA_US + 2 * us;
	case FENCE_OP_ON:
		return config_storage_fence_levels(config, target) & 1U << level ? us : on_us;
	case FENCE_OP_TEST:
		return METADATA_US + 3 * us * FENCE_TEST_TIMEOUT_FACTOR;
	case FENCE_OP_SENSORS: /* The first reading over IPMI fetches the list of sensors. */
	case FENCE_OP_CHECK:   /* runs the three actions monitor, status and identify */
		return 3 * us;
	case FENCE_OP_OFF:
	case FENCE_OP_STATUS:
	case FENCE_OP_COUNT_:
	default:
		return us;
	}
}

bool fence_device_has_sensors(const struct fence_device_config *device)
{
	return config_fence_agent_is(device, "fence_holdfast_ipmi") ||
	       config_fence_agent_is(device, "fence_holdfast_redfish");
}

/* ---- result lines ---- */

/*
 * Copies the string member `key` of a JSON object, and returns false if it is not a string or does
 * not fit. An absent or null member yields "".
 */
static bool read_string_member(const json_t *line, const char *key, char *to, size_t size)
{
	const json_t *value = json_object_get(line, key);
	const char *s = json_string_value(value);

	to[0] = '\0';
	if (!value || json_is_null(value))
		return true;
	if (!s || json_string_length(value) >= size)
		return false;
	memcpy(to, s, json_string_length(value) + 1);
	return true;
}

static bool read_duration_member(const json_t *line, uint64_t *ret_us)
{
	const json_t *value = json_object_get(line, "took_us");

	if (!json_is_integer(value) || json_integer_value(value) < 0)
		return false;
	*ret_us = (uint64_t)json_integer_value(value);
	return true;
}

static int power_from_string(const char *name)
{
	for (unsigned int i = 0; i < sizeof power_names / sizeof *power_names; i++)
		if (strcmp(name, power_names[i]) == 0)
			return (int)i;
	return -EINVAL;
}

static bool parse_optional_step_members(const json_t *line, struct fence_step *step)
{
	json_int_t outlet = json_integer_value(json_object_get(line, "outlet"));
	char state[16], uuid[FENCE_TEXT], serial[FENCE_TEXT];
	int power;

	if (outlet < 0 || outlet >= FENCE_LEVEL_DEVICES_MAX ||
	    !read_string_member(line, "state", state, sizeof state) ||
	    !read_string_member(line, "uuid", uuid, sizeof uuid) ||
	    !read_string_member(line, "serial", serial, sizeof serial))
		return false;
	power = *state ? power_from_string(state) : FENCE_READ_UNKNOWN;
	if (power < 0)
		return false;
	step->outlet = (uint8_t)outlet;
	step->power = (uint8_t)power;
	step->identity = fence_identity_parse(uuid, serial, "");
	return true;
}

static bool parse_step_line(const json_t *line, struct fence_step *step)
{
	step->ok = json_is_true(json_object_get(line, "ok"));
	return read_string_member(line, "device", step->device, sizeof step->device) &&
	       read_string_member(line, "plug", step->plug, sizeof step->plug) &&
	       read_string_member(line, "step", step->step, sizeof step->step) &&
	       read_string_member(line, "text", step->text, sizeof step->text) &&
	       read_duration_member(line, &step->took_us) && step->device[0] && step->step[0] &&
	       parse_optional_step_members(line, step);
}

static bool parse_final_line(const json_t *line, struct fence_line *ret)
{
	struct fence_end *end = &ret->end;
	char result[16], state[16];
	int power;

	if (!read_string_member(line, "result", result, sizeof result) ||
	    !read_string_member(line, "state", state, sizeof state) ||
	    !read_string_member(line, "text", end->text, sizeof end->text) ||
	    !read_duration_member(line, &end->took_us))
		return false;
	ret->is_end = true;
	ret->confirmed = strcmp(result, "confirmed") == 0;
	end->ok = ret->confirmed || strcmp(result, "done") == 0;
	if (!end->ok && strcmp(result, "failed") != 0)
		return false;
	power = power_from_string(state);
	if (power < 0)
		return false;
	end->power = (uint8_t)power;
	return !ret->confirmed || power == FENCE_READ_OFF;
}

int fence_parse_result_line(const char *text, size_t n, struct fence_line *ret)
{
	json_t *line = json_loadb(text, n, JSON_REJECT_DUPLICATES, NULL);
	bool ok = false;

	*ret = (struct fence_line){0};
	if (json_is_object(line))
		ok = json_object_get(line, "result") ? parse_final_line(line, ret)
						     : parse_step_line(line, &ret->step);
	json_decref(line);
	return ok ? 0 : -EBADMSG;
}
