/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/api/script.h"

#include "agent/api/internal.h"

#include "util/log.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

const char *script_refusal_to_string(int code)
{
	switch ((enum script_refusal)code) {
	case SCRIPT_REFUSAL_MISSING:
		return "there is no such script in the script directory of that node";
	case SCRIPT_REFUSAL_UNSAFE:
		return "it must be a regular file, owned by root and writable only by root";
	case SCRIPT_REFUSAL_FOLDER:
		return "the script directory of that node can be changed by others than root. The "
		       "journal of the node has the command that repairs this";
	case SCRIPT_REFUSAL_LOG:
		return "the log file cannot be opened";
	case SCRIPT_REFUSAL_EXEC:
		return "cannot be executed";
	default:
		return NULL;
	}
}

/* ---- the end ---- */

static int exit_code(const struct proc_end *end)
{
	if (end->how == PROC_EXITED)
		return end->code;
	return end->how == PROC_SIGNALLED ? 128 + end->code : 255;
}

static void script_done(uint32_t job, const struct proc_end *end, void *userdata)
{
	struct api *api = userdata;
	struct script *s = api->scripts;
	int code = exit_code(end);

	while (s->job != job)
		s++;
	if (end->cut)
		log_warning("script %s took too long and was killed", s->name);
	host_say(api->host, EVENT_SCRIPT_ENDED, (uint64_t)code, end->took_us, s->name);
	if (s->call && script_refusal_to_string(code))
		ctl_refuse(s->call, "not-run", "script %s: %s", s->name,
			   script_refusal_to_string(code));
	else if (s->call)
		ctl_reply_checked(s->call,
				  json_pack("{s:i, s:b, s:I, s:o}", "exit_code", code, "timed_out",
					    end->cut, "took_us", (json_int_t)end->took_us, "text",
					    status_text(end->text)));
	*s = (struct script){0};
}

bool scripts_gone(struct api *api, const struct ctl_call *call)
{
	for (size_t i = 0; i < SCRIPTS_MAX; i++)
		if (api->scripts[i].job && api->scripts[i].call == call) {
			api->scripts[i].call = NULL;
			return true;
		}
	return false;
}

/* ---- the beginning ---- */

struct script_call {
	const char *name, *log;
	uint64_t timeout_s;
	bool by_root;
};

/* False: a parameter is invalid, and the call has been answered. */
static bool read_call(struct ctl_call *call, json_t *parameters, struct script_call *ret)
{
	const json_t *log = json_object_get(parameters, "log");

	ret->name = json_string_value(json_object_get(parameters, "script"));
	ret->log = json_string_value(log);
	ret->by_root = ctl_call_access(call) == CTL_ACCESS_ADMIN;
	if (!ctl_get_number(call, parameters, "timeout_s", SCRIPT_TIMEOUT_S, &ret->timeout_s))
		return false;
	if (!ret->name || !script_name_valid(ret->name))
		ctl_reply_invalid(call, "script");
	else if (log && !json_is_null(log) &&
		 (!ret->log || ret->log[0] != '/' || strlen(ret->log) >= PATH_MAX))
		ctl_reply_invalid(call, "log");
	else if (ret->timeout_s < 1 || ret->timeout_s > SCRIPT_TIMEOUT_MAX_S)
		ctl_reply_invalid(call, "timeout_s");
	else
		return true;
	return false;
}

static int start(struct api *api, const struct script_call *asked, uint64_t limit_us)
{
	const char *rights = asked->by_root ? SCRIPT_LOG_ROOT : SCRIPT_LOG_NOBODY;
	char path[] = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
	char *argv[] = {(char[]){PROC_SELF},
			(char[]){"--script"},
			api->host->config->script_directory,
			(char *)asked->name,
			asked->log ? (char *)rights : NULL,
			(char *)asked->log,
			NULL};
	char *env[] = {path, NULL};
	const struct proc_program program = {
		.name = asked->name, .argv = argv, .env = env, .limit_us = limit_us};

	return proc_job_run(api->host->jobs, &program, script_done, api);
}

static struct script *find_place(struct api *api, const char *name, bool *ret_same)
{
	struct script *place = NULL;

	*ret_same = false;
	for (size_t i = 0; i < SCRIPTS_MAX; i++) {
		struct script *s = &api->scripts[i];

		if (!s->job)
			place = s;
		else if (strcmp(s->name, name) == 0)
			*ret_same = true;
	}
	return place;
}

void ctl_script_run(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	struct script_call asked;
	struct script *s;
	uint64_t limit_us;
	bool same;
	int r;

	if (!read_call(call, parameters, &asked))
		return;
	s = find_place(api, asked.name, &same);
	if (same || !s) {
		ctl_refuse(call, "busy", "script %s: %s", asked.name,
			   same ? "already running on this node"
				: "too many scripts are running already");
		return;
	}
	limit_us = asked.timeout_s * USEC_PER_SEC;
	r = start(api, &asked, limit_us);
	if (r < 0) {
		ctl_refuse(call, "not-run", "script %s: %s", asked.name, strerror(-r));
		return;
	}
	*s = (struct script){.job = (uint32_t)r, .call = call};
	(void)snprintf(s->name, sizeof s->name, "%s", asked.name);
	host_say(api->host, EVENT_SCRIPT_STARTED, ctl_call_uid(call), limit_us, s->name);
}
