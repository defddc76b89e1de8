/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the parsers of fence_holdfast_redfish with a BMC's reply body and Location header. Only
 * the power state Off may count as off, accepted links must point to the same BMC, and no text may
 * add a line to the agent's output.
 */
#include "fence/agents/redfish.h"
#include "fence/agents/sensors.h"
#include "lib/util/utf8.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

#define HOST   "bmc:443"
#define SYSTEM "/redfish/v1/Systems/1"

static void check_path_is_local(const char *path)
{
	assert(path[0] == '/' && path[1] != '/' && strlen(path) < REDFISH_PATH_SIZE);
	assert(utf8_is_printable(path) && !strchr(path, ' ') && !strstr(path, "/../"));
}

static void check_error_text(const struct fence_error *error)
{
	assert(strstr(error->text, HOST) && !strchr(error->text, '\n'));
}

static void fuzz_system_resource(const json_t *json)
{
	const json_t *state = json_object_get(json, "PowerState");
	struct redfish_system system;
	struct fence_error error;

	if (redfish_system_parse(json, HOST, SYSTEM, &system, &error) < 0) {
		check_error_text(&error);
		return;
	}
	if (system.state == REDFISH_STATE_OFF)
		assert(json_string_length(state) == 3 &&
		       strcasecmp(json_string_value(state), "Off") == 0);
	if (system.reset[0]) {
		check_path_is_local(system.reset);
		assert(strncmp(system.reset, "/redfish/v1/Systems/2", strlen(SYSTEM)) != 0);
	}
	assert(utf8_is_printable(system.uuid) && utf8_is_printable(system.serial) &&
	       utf8_is_printable(system.name) && utf8_is_printable(system.state_text));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	char path[REDFISH_PATH_SIZE], message[REDFISH_TEXT_SIZE], *body = calloc(1, n + 1);
	struct redfish_headers headers = {0};
	struct fence_faults faults = {0};
	struct fence_error error;
	json_t *json;

	assert(body);
	redfish_collect_header((const char *)data, n, &headers);
	assert(strlen(headers.location) + strlen(headers.token) <= n);
	if (n > 0)
		memcpy(body, data, n);
	if (redfish_link_to_path(HOST, body, path) >= 0) {
		check_path_is_local(path);
		assert(!redfish_is_other_system(path, path));
	}
	json = redfish_parse_body(body, n);
	fuzz_system_resource(json);
	if (redfish_get_only_system(json, HOST, path, &error) < 0) {
		check_error_text(&error);
	} else {
		check_path_is_local(path);
		assert(json_array_size(json_object_get(json, "Members")) == 1);
	}
	redfish_extract_message(json, message);
	assert(utf8_is_printable(message));
	(void)redfish_is_session_limit(json);
	(void)redfish_is_unsupported_value(json);
	(void)redfish_parse_reset_info(json);
	sensors_judge_redfish(json, &faults);
	for (size_t i = 0; i < BMC_CONDITIONS; i++)
		assert(utf8_is_printable(faults.text[i]));
	(void)redfish_task_failed(200, json);
	json_decref(json);
	free(body);
	return 0;
}
