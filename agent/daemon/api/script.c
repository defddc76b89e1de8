/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast script run`: runs a program from the script directory for a client, by name and never
 * by path.
 */
#include "agent/daemon/api/script.h"

#include "agent/daemon/api/internal.h"

#include "lib/util/log.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

const char *script_error_to_string(int code)
{
	switch ((enum script_error)code) {
	case SCRIPT_ERROR_MISSING:
		return "there is no such script in the script directory of that node";
	case SCRIPT_ERROR_UNSAFE:
		return "the script must be a regular file, owned by root and writable only by root";
	case SCRIPT_ERROR_DIRECTORY:
		return "the script directory of that node is writable by users other than root. "
		       "The journal on that node explains how to correct the permissions";
	case SCRIPT_ERROR_LOG:
		return "the log file cannot be opened";
	case SCRIPT_ERROR_EXEC:
		return "cannot be executed";
	default:
		return NULL;
	}
}

/* ---- script exit ---- */

static int shell_exit_code(const struct proc_result *end)
{
	if (end->outcome == PROC_EXITED)
		return end->code;
	return end->outcome == PROC_SIGNALLED ? 128 + end->code : 255;
}

static void on_script_exit(uint32_t job, const struct proc_result *end, void *userdata)
{
	struct api *api = userdata;
	struct script *s = api->scripts;
	int code = shell_exit_code(end);

	while (s->job != job)
		s++;
	if (end->aborted)
		log_warning("script %s timed out and was killed", s->name);
	context_log_event(api->ctx, EVENT_SCRIPT_ENDED, (uint64_t)code, end->elapsed_us, s->name);
	if (s->call && script_error_to_string(code))
		api_reject_call(s->call, "not-run", "script %s: %s", s->name,
				script_error_to_string(code));
	else if (s->call)
		api_reply_or_oom(s->call,
				 json_pack("{s:i, s:b, s:I, s:o}", "exit_code", code, "timed_out",
					   end->aborted, "took_us", (json_int_t)end->elapsed_us,
					   "text", status_string_to_json(end->text)));
	*s = (struct script){0};
}

bool script_drop_call(struct api *api, const struct varlink_call *call)
{
	for (size_t i = 0; i < SCRIPTS_MAX; i++)
		if (api->scripts[i].job && api->scripts[i].call == call) {
			api->scripts[i].call = NULL;
			return true;
		}
	return false;
}

/* ---- starting a script ---- */

struct script_call {
	const char *name, *log;
	uint64_t timeout_s;
	bool by_root;
};

/*
 * Reads the parameters of ScriptRun into `ret`. If one is invalid, rejects the call and returns
 * false.
 */
static bool parse_script_params(struct varlink_call *call, json_t *parameters,
				struct script_call *ret)
{
	const json_t *log = json_object_get(parameters, "log");

	ret->name = json_string_value(json_object_get(parameters, "script"));
	ret->log = json_string_value(log);
	ret->by_root = varlink_call_access(call) == VARLINK_ACCESS_ADMIN;
	if (!api_get_number_param(call, parameters, "timeout_s", SCRIPT_TIMEOUT_S, &ret->timeout_s))
		return false;
	if (!ret->name || !script_name_valid(ret->name))
		varlink_reply_invalid_param(call, "script");
	else if (log && !json_is_null(log) &&
		 (!ret->log || ret->log[0] != '/' || strlen(ret->log) >= PATH_MAX))
		varlink_reply_invalid_param(call, "log");
	else if (ret->timeout_s < 1 || ret->timeout_s > SCRIPT_TIMEOUT_MAX_S)
		varlink_reply_invalid_param(call, "timeout_s");
	else
		return true;
	return false;
}

static int spawn_script(struct api *api, const struct script_call *params, uint64_t limit_us)
{
	const char *log_user = params->by_root ? SCRIPT_LOG_ROOT : SCRIPT_LOG_NOBODY;
	char path[] = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
	char *argv[] = {(char[]){PROC_SELF},
			(char[]){"--script"},
			api->ctx->config->script_directory,
			(char *)params->name,
			params->log ? (char *)log_user : NULL,
			(char *)params->log,
			NULL};
	char *env[] = {path, NULL};
	const struct proc_program program = {
		.name = params->name, .argv = argv, .env = env, .timeout_us = limit_us};

	return proc_job_start(api->ctx->jobs, &program, on_script_exit, api);
}

static struct script *find_free_script_slot(struct api *api, const char *name, bool *ret_same)
{
	struct script *slot = NULL;

	*ret_same = false;
	for (size_t i = 0; i < SCRIPTS_MAX; i++) {
		struct script *s = &api->scripts[i];

		if (!s->job)
			slot = s;
		else if (strcmp(s->name, name) == 0)
			*ret_same = true;
	}
	return slot;
}

void method_script_run(struct varlink_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	char requester[VARLINK_REQUESTER_SIZE];
	struct script_call params;
	struct script *s;
	uint64_t limit_us;
	bool same;
	int r;

	if (!parse_script_params(call, parameters, &params))
		return;
	s = find_free_script_slot(api, params.name, &same);
	if (same || !s) {
		api_reject_call(call, "busy", "script %s: %s", params.name,
				same ? "already running on this node"
				     : "too many scripts are already running");
		return;
	}
	limit_us = params.timeout_s * USEC_PER_SEC;
	r = spawn_script(api, &params, limit_us);
	if (r < 0) {
		api_reject_call(call, "not-run", "script %s: %s", params.name, strerror(-r));
		return;
	}
	*s = (struct script){.job = (uint32_t)r, .call = call};
	(void)snprintf(s->name, sizeof s->name, "%s", params.name);
	context_log_event(api->ctx, EVENT_SCRIPT_STARTED, varlink_call_uid(call), limit_us,
			  s->name);
	context_log_event(api->ctx, EVENT_REQUESTED_BY, 0, 0,
			  varlink_call_format_requester(call, requester));
}
