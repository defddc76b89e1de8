/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the GET handlers of the API server. The input is a client's "METHOD PATH [SELECT]", a
 * newline, and arbitrary JSON as the daemon's status. Every path must yield a reply or an error
 * with a reason, and the metrics must keep their line format.
 */
#include "rest/metrics.h"
#include "rest/get_reply.h"

#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_get_reply(const struct route *route, unsigned int version, const json_t *status)
{
	struct failure f = {.kind = FAILURE_NONE};
	json_t *reply = NULL;

	if (rest_build_get_reply(route, version, status, &reply, &f) < 0)
		assert(f.kind != FAILURE_NONE && *f.detail);
	else
		assert(json_object_size(reply) == 2);
	json_decref(reply);
}

/* Runs every status GET, both for all objects and for a single one. */
static void check_all_get_replies(const json_t *status)
{
	for (enum endpoint e = ENDPOINT_CLUSTER; e <= ENDPOINT_HEALTH; e++) {
		struct route route = {.endpoint = e};

		if (e == ENDPOINT_METRICS)
			continue;
		check_get_reply(&route, API_VERSION_MAX, status);
		strcpy(route.name, "a");
		if (e >= ENDPOINT_SERVERS && e <= ENDPOINT_UPTIMES)
			check_get_reply(&route, 0, status);
	}
}

static void check_metrics_output(const json_t *status)
{
	const struct metrics_gateway gateway = {.connections = 1};
	char *text = NULL;
	size_t n = 0;

	assert(metrics_format_prometheus(status, &gateway, &text, &n) == 0);
	assert(n > 0 && text[n - 1] == '\n');
	for (const char *line = text; *line; line = strchr(line, '\n') + 1)
		assert(strncmp(line, "holdfast_", 9) == 0 || strncmp(line, "# ", 2) == 0);
	free(text);
}

static void route_request_line(char *line, const json_t *status)
{
	struct route_request request = {.method = strsep(&line, " ")};
	struct failure f = {.kind = FAILURE_NONE};
	struct route route;

	request.path = line ? strsep(&line, " ") : "";
	request.select = line;
	for (request.version = 0; request.version <= API_VERSION_MAX; request.version++) {
		if (route_resolve_request(&request, &route, &f) < 0) {
			assert(f.kind == FAILURE_URL || f.kind == FAILURE_METHOD);
			continue;
		}
		assert(route_allowed_methods(request.path, request.version));
		json_decref(rest_build_empty_fields_for_error(&route, request.version));
		if (route.endpoint <= ENDPOINT_HEALTH && route.endpoint != ENDPOINT_METRICS)
			check_get_reply(&route, request.version, status);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const uint8_t *end = size ? memchr(data, '\n', size) : NULL;
	size_t n = end ? (size_t)(end - data) : size;
	char *line = strndup((const char *)data, n);
	json_t *status = NULL;

	assert(line);
	if (end)
		status = json_loadb((const char *)end + 1, size - n - 1, 0, NULL);
	route_request_line(line, status);
	check_all_get_replies(status);
	check_metrics_output(status);
	json_decref(status);
	free(line);
	return 0;
}
