/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes POST requests to the API server. Byte 0 selects the endpoint (from 'A') and byte 1 the
 * name in the path (from '0'). The body follows, and optionally a NUL and a status that replaces
 * the default one. The result must be either a valid plan of calls to the daemon, or an error with
 * an HTTP status and a message.
 */
#include "rest/operate.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *const names[] = {"", "n1", "n2", "web", "db", "ip", "ipw1"};

static const char default_status_json[] =
	"{'self':'n1','quorate':true,'mode':'running','nodes':["
	"{'name':'n1','status':'Online','mode':'online','links':[]},"
	"{'name':'n2','status':'Online','mode':'online',"
	"'links':[{'address':'10.0.0.1','peer_address':'10.0.0.2'}]}],'groups':["
	"{'name':'web','status':'Online','target_state':'online','current':'n1','owner':'n1',"
	"'nodes':['n1','n2']},"
	"{'name':'db','status':'Offline','target_state':'offline','nodes':['n1','n2']}],"
	"'resources':["
	"{'name':'ip','group':'web','status':'Online','stopped':false}],"
	"'monitors':[{'name':'ipw1'}]}"; /* each ' is replaced with " before parsing */

static json_t *load_default_status(void)
{
	char text[sizeof default_status_json];

	for (size_t i = 0; i < sizeof default_status_json; i++)
		text[i] = (char)(default_status_json[i] == '\'' ? '"' : default_status_json[i]);
	return json_loads(text, 0, NULL);
}

static void check_error_reply(const struct failure *f)
{
	json_t *result = failure_to_result_json(f, true);

	assert(failure_http_status(f) >= 400);
	assert(json_integer_value(json_object_get(result, "code")) != 0);
	assert(*json_string_value(json_object_get(result, "message")));
	json_decref(result);
}

static void check_daemon_call(const struct operate_call *call)
{
	const char *log = json_string_value(json_object_get(call->parameters, "log"));

	assert(call->method && *call->method);
	assert(memchr(call->server, '\0', sizeof call->server));
	assert(json_is_object(call->parameters) && call->timeout_us > 0);
	assert(!log || *log == '/');
	for (; log && *log; log++)
		assert((unsigned char)*log >= ' ');
}

static void check_operation_plan(const struct route *route, const json_t *body,
				 const json_t *status)
{
	struct operate_plan plan = {0};
	struct failure f = {0};
	int r = operate_build_plan(route, body, status, &plan, &f);

	assert(r == 0 || r == -EINVAL);
	if (r < 0) {
		assert(!plan.calls);
		check_error_reply(&f);
	}
	assert(plan.any || plan.n <= 1);
	for (size_t i = 0; i < plan.n; i++)
		check_daemon_call(&plan.calls[i]);
	operate_plan_cleanup(&plan);
	(void)operate_translate_error("io.holdfast.Agent.Refused", body, &f);
	check_error_reply(&f);
	if (operate_check_script_reply(body, &f) < 0)
		check_error_reply(&f);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct route route = {.right = PERMISSION_OPERATE};
	json_t *body = NULL, *status = NULL;
	struct failure f = {0};
	const uint8_t *end;
	size_t n;

	if (size < 2)
		return 0;
	route.endpoint = (enum endpoint)((uint8_t)(data[0] - 'A') % ENDPOINT_COUNT_);
	(void)snprintf(route.name, sizeof route.name, "%s",
		       names[(uint8_t)(data[1] - '0') % (sizeof names / sizeof *names)]);
	end = memchr(data + 2, '\0', size - 2);
	n = end ? (size_t)(end - data) - 2 : size - 2;
	if (operate_parse_body((const char *)data + 2, n, &body, &f) < 0) {
		check_error_reply(&f);
		return 0;
	}
	assert(json_is_object(body));
	status = end ? json_loadb((const char *)end + 1, size - n - 3, 0, NULL)
		     : load_default_status();
	assert(status || end);
	check_operation_plan(&route, body, status);
	json_decref(status);
	json_decref(body);
	return 0;
}
