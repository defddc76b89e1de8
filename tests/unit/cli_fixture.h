/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_UNIT_CLI_FIXTURE_H
#define HF_TESTS_UNIT_CLI_FIXTURE_H

/*
 * Runs the whole CLI, except for main(), against a fake daemon: a child process that uses the real
 * Varlink server and returns canned replies.
 */
#include "cli/cli.h"
#include "tests/unit/test.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"

#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>

static char directory[] = "/tmp/test_cli.XXXXXX";
static char path[128];
static pid_t agent;

/* ---- fake daemon ---- */

static json_t *agent_status; /* The reply to GetStatus. */
/* The number of events that the fake daemon has, and the maximum number per reply. */
static const json_int_t agent_events = 25, agent_page = 10;

static inline void get_status(struct varlink_call *call, json_t *parameters, void *userdata)
{
	(void)parameters;
	(void)userdata;
	varlink_reply(call, json_pack("{s:O}", "status", agent_status));
}

static inline void get_config(struct varlink_call *call, json_t *parameters, void *userdata)
{
	(void)parameters;
	(void)userdata;
	varlink_reply(call, json_pack("{s:s}", "text", "a = 1;\n\tb = \"\x1b\";\n"));
}

static inline json_t *make_event(json_int_t number)
{
	static const char *const severities[] = {"info", "notice", "warning", "error", "fatal"};

	json_int_t here_us = 1732400000123456 + number * 1000000;

	/* Two events come from beta, whose clock is an hour ahead, and arrive late. */
	return json_pack("{s:I, s:s, s:s, s:I, s:I, s:s}", "number", number, "origin",
			 number / 2 == 5 ? "beta" : "alpha", "severity", severities[number % 5],
			 "wall_us", here_us + (number / 2 == 5 ? 3600000000 : 0), "local_wall_us",
			 here_us - (number / 2 == 5 ? 7500000 : 0), "message",
			 "something\nhappened");
}

/*
 * Replies with one page of at most `limit` events, which are numbered from 1 to agent_events. A
 * client that follows the log then receives three more events.
 */
static inline void get_events(struct varlink_call *call, json_t *parameters, void *userdata)
{
	json_int_t since = json_integer_value(json_object_get(parameters, "since"));
	json_int_t before = json_integer_value(json_object_get(parameters, "before"));
	json_int_t limit = json_integer_value(json_object_get(parameters, "limit")), end;
	json_t *events = json_array();

	(void)userdata;
	limit = limit < agent_page ? limit : agent_page;
	end = before ? before - 1 : agent_events;
	if (!json_object_get(parameters, "since"))
		since = end > limit ? end - limit : 0;
	else if (end > since + limit && !json_object_get(parameters, "follow"))
		end = since + limit;
	for (json_int_t i = since + 1; i <= end; i++)
		json_array_append_new(events, make_event(i));
	if (!json_is_true(json_object_get(parameters, "follow"))) {
		varlink_reply(call,
			      json_pack("{s:o, s:b}", "events", events, "truncated",
					json_object_get(parameters, "since") ? end < agent_events
									     : since > 0));
		return;
	}
	if (json_array_size(events) > 0)
		(void)varlink_reply_more(call, json_pack("{s:o}", "events", events));
	else
		json_decref(events);
	for (json_int_t i = 1; i < 3; i++)
		(void)varlink_reply_more(
			call, json_pack("{s:[o]}", "events", make_event(agent_events + i)));
	varlink_reply(call, json_pack("{s:[o]}", "events", make_event(agent_events + 3)));
}

static inline void get_failovers(struct varlink_call *call, json_t *parameters, void *userdata)
{
	(void)parameters;
	(void)userdata;
	varlink_reply(call,
		      json_pack("{s:[{s:i, s:I, s:s, s:s}, {s:i, s:I, s:s, s:s}]}", "failovers",
				"number", 90, "started_wall_us", (json_int_t)1732400000000000,
				"group", "web", "title", "group web moved", "number", 7,
				"started_wall_us", (json_int_t)1732300000000000, "group", "db",
				"title", "group db failed over"));
}

static inline void handle_explain(struct varlink_call *call, json_t *parameters, void *userdata)
{
	const char *group = json_string_value(json_object_get(parameters, "group"));
	const json_t *number = json_object_get(parameters, "number");

	(void)userdata;
	if (number && json_integer_value(number) > agent_events) {
		varlink_reply_error(call, "io.holdfast.Agent.NoSuchEvent",
				    json_pack("{s:I}", "number", json_integer_value(number)));
		return;
	}
	varlink_reply(call,
		      json_pack("{s:s, s:[{s:f, s:f, s:s, s:s}, {s:f, s:f, s:s, s:s, s:{s:I}}],"
				" s:[s], s:[s]}",
				"title", group ? group : "the last failover", "steps", "at_ms", 0.0,
				"step_ms", 0.0, "origin", "alpha", "description",
				"last beat of beta", "at_ms", 1234.5678, "step_ms", 1234.5678,
				"origin", "a-long-server-name", "description", "address announced",
				"event", "local_wall_us", 1732400001234567, "evidence",
				"beat 17 of beta", "waits", "waits for beta"));
}

/* Replies with the NoSuch error for the object type `kind`. */
static inline void reply_no_such_object(struct varlink_call *call, const char *kind,
					const char *name)
{
	char error[64];

	snprintf(error, sizeof(error), "io.holdfast.Agent.NoSuch%c%s", kind[0] & ~0x20, kind + 1);
	varlink_reply_error(call, error, json_pack("{s:s}", kind, name));
}

/* Handles a command that changes the cluster. The name of the object selects the outcome. */
static inline void handle_change_command(struct varlink_call *call, json_t *parameters,
					 void *userdata)
{
	static const char *const kinds[] = {"group", "resource", "monitor", "node"};
	const char *kind = NULL, *name = "cluster";
	const char *server = json_string_value(json_object_get(parameters, "node"));
	bool wait = json_is_true(json_object_get(parameters, "wait"));

	(void)userdata;
	for (size_t i = 0; i < 4 && !kind; i++)
		if (json_object_get(parameters, kinds[i]))
			kind = kinds[i];
	if (kind)
		name = json_string_value(json_object_get(parameters, kind));
	if (strcmp(name, "nope") == 0) {
		reply_no_such_object(call, kind, name);
	} else if (strcmp(name, "refused") == 0) {
		varlink_reply_error(call, "io.holdfast.Agent.Refused",
				    json_pack("{s:s, s:s}", "outcome", "no-target", "message",
					      "no server can take group refused"));
	} else if (strcmp(name, "unstored") == 0) {
		varlink_reply_error(call, "io.holdfast.Agent.Refused",
				    json_pack("{s:s, s:s}", "outcome", "store-failed", "message",
					      "group unstored: not confirmed"));
	} else if (strcmp(name, "idle") == 0) {
		varlink_reply(call, json_pack("{s:s, s:s}", "outcome", "nothing-to-do", "progress",
					      "group idle is online on alpha"));
	} else if (strcmp(name, "slow") == 0) {
		if (wait)
			(void)varlink_reply_more(call,
						 json_pack("{s:s, s:s}", "outcome", "accepted",
							   "progress", "stopping"));
	} else if (!wait) {
		varlink_reply(call, json_pack("{s:s, s:s*}", "outcome", "accepted", "on", server));
	} else {
		(void)varlink_reply_more(call, json_pack("{s:s}", "outcome", "accepted"));
		for (int i = 0; i < 2; i++) /* The second progress message repeats the first. */
			(void)varlink_reply_more(call,
						 json_pack("{s:s, s:s}", "outcome", "accepted",
							   "progress", "starting fip1"));
		if (strcmp(name, "unfinished") == 0)
			varlink_reply(call, json_pack("{s:s}", "outcome", "accepted"));
		else
			varlink_reply(call,
				      json_pack("{s:s, s:b, s:b, s:s*}", "outcome", "accepted",
						"done", 1, "failed", strcmp(name, "bad") == 0,
						"progress",
						strcmp(name, "bad") ? NULL : "fip1 is broken"));
	}
}

/*
 * Echoes the parameters, such as the node, the ratio and the duration, in the reply, so that a test
 * can check them.
 */
static inline void echo_parameters(struct varlink_call *call, json_t *parameters, void *userdata)
{
	const char *name = json_string_value(json_object_get(parameters, "monitor"));
	char *text = json_dumps(parameters, JSON_SORT_KEYS | JSON_COMPACT);

	(void)userdata;
	if (name && strcmp(name, "nope") == 0)
		reply_no_such_object(call, "monitor", name);
	else
		varlink_reply(call, json_pack("{s:s}", "outcome", text));
	free(text);
}

static inline void ratio_get(struct varlink_call *call, json_t *parameters, void *userdata)
{
	(void)parameters;
	(void)userdata;
	varlink_reply(call,
		      json_pack("{s:O, s:O, s:O, s:O}", "ratio",
				json_object_get(agent_status, "ratio"), "left_us",
				json_object_get(agent_status, "ratio_left_us"), "timeout_us",
				json_object_get(agent_status, "timeout_in_force_us"), "lease_us",
				json_object_get(agent_status, "lease_in_force_us")));
}

static inline void get_settings(struct varlink_call *call, json_t *parameters, void *userdata)
{
	const char *kind = json_string_value(json_object_get(parameters, "kind"));
	const char *name = json_string_value(json_object_get(parameters, "name"));

	(void)userdata;
	if (strcmp(kind, "monitor") != 0)
		varlink_reply(call, json_pack("{s:[]}", "objects"));
	else
		varlink_reply(call,
			      json_pack("{s:[{s:s, s:s}]}", "objects", "name",
					name ? name : "db-unit", "text",
					"interval = \"10s\";\nnot a setting\nretries = 3;\n"));
}

static inline void reply_file(struct varlink_call *call, const char *name)
{
	char file[128];

	snprintf(file, sizeof(file), "tests/golden/cli/%s.json", name);
	varlink_reply(call, json_load_file(file, 0, NULL));
}

/*
 * Replies with a fence status that shows problems. If the fake daemon's status is healthy, the
 * fence status is healthy too.
 */
static inline void fence_status(struct varlink_call *call, json_t *parameters, void *userdata)
{
	bool healthy = json_array_size(json_object_get(json_object_get(agent_status, "verdict"),
						       "reasons")) == 0;

	(void)parameters;
	(void)userdata;
	reply_file(call, healthy ? "fence-normal" : "fence-orders");
}

static inline void fence_history(struct varlink_call *call, json_t *parameters, void *userdata)
{
	const char *server = json_string_value(json_object_get(parameters, "node"));

	(void)userdata;
	if (server && strcmp(server, "nope") == 0)
		reply_no_such_object(call, "node", server);
	else if (json_object_get(parameters, "limit"))
		varlink_reply(call, json_pack("{s:[]}", "operations"));
	else
		reply_file(call, "fence-history");
}

/* Replies to a fence request. The name of the node selects the outcome. */
static inline void reply_fence_request(struct varlink_call *call, const char *name,
				       const char *result)
{
	if (strcmp(name, "nope") == 0) {
		reply_no_such_object(call, "node", name);
		return;
	}
	if (strcmp(name, "delta") == 0) {
		varlink_reply_error(call, "io.holdfast.Agent.Refused",
				    json_pack("{s:s, s:s}", "outcome", "busy", "message",
					      "server delta is being fenced already"));
		return;
	}
	(void)varlink_reply_more(call, json_pack("{s:{s:i, s:s, s:s, s:b, s:i, s:s}}", "step",
						 "level", 1, "device", "bmc", "step", "off", "ok",
						 1, "took_us", 210000, "text", "ordered \x1b"));
	if (strcmp(name, "zeta") == 0)
		return; /* The request never completes. */
	if (strcmp(name, "epsilon") == 0)
		varlink_reply(call, NULL);
	else if (strcmp(name, "gamma") == 0)
		varlink_reply(call, json_pack("{s:s, s:s, s:i, s:s}", "result", "failed", "power",
					      "on", "took_us", 20000000, "text", "bmc: reads on"));
	else
		varlink_reply(call, json_pack("{s:s, s:s, s:i, s:s}", "result", result, "power",
					      "off", "took_us", 3200000, "text", ""));
}

static inline const char *server_parameter(const json_t *parameters)
{
	return json_string_value(json_object_get(parameters, "node"));
}

static inline void fence_off(struct varlink_call *call, json_t *parameters, void *userdata)
{
	(void)userdata;
	reply_fence_request(call, server_parameter(parameters), "confirmed");
}

static inline void handle_other_fence_action(struct varlink_call *call, json_t *parameters,
					     void *userdata)
{
	(void)userdata;
	reply_fence_request(call, server_parameter(parameters), "done");
}

static inline void fence_confirm(struct varlink_call *call, json_t *parameters, void *userdata)
{
	(void)userdata;
	if (strcmp(server_parameter(parameters), "gamma") == 0)
		varlink_reply_error(call, "io.holdfast.Agent.Refused",
				    json_pack("{s:s, s:s}", "outcome", "target-up", "message",
					      "server gamma: it is heard"));
	else
		varlink_reply(call, json_pack("{s:s}", "outcome", "accepted"));
}

static const struct varlink_method methods[] = {
	{"io.holdfast.Agent.FenceStatus", VARLINK_ACCESS_VIEW, fence_status},
	{"io.holdfast.Agent.FenceHistory", VARLINK_ACCESS_VIEW, fence_history},
	{"io.holdfast.Agent.FenceTest", VARLINK_ACCESS_OPERATE, handle_other_fence_action},
	{"io.holdfast.Agent.FenceOff", VARLINK_ACCESS_OPERATE, fence_off},
	{"io.holdfast.Agent.FenceOn", VARLINK_ACCESS_OPERATE, handle_other_fence_action},
	{"io.holdfast.Agent.FenceReset", VARLINK_ACCESS_OPERATE, handle_other_fence_action},
	{"io.holdfast.Agent.FenceCycle", VARLINK_ACCESS_OPERATE, handle_other_fence_action},
	{"io.holdfast.Agent.FenceConfirm", VARLINK_ACCESS_OPERATE, fence_confirm},
	{"io.holdfast.Agent.GetStatus", VARLINK_ACCESS_VIEW, get_status},
	{"io.holdfast.Agent.GetConfig", VARLINK_ACCESS_VIEW, get_config},
	{"io.holdfast.Agent.GetPrediction", VARLINK_ACCESS_VIEW, get_config},
	{"io.holdfast.Agent.GetSettings", VARLINK_ACCESS_VIEW, get_settings},
	{"io.holdfast.Agent.GetEvents", VARLINK_ACCESS_VIEW, get_events},
	{"io.holdfast.Agent.Explain", VARLINK_ACCESS_VIEW, handle_explain},
	{"io.holdfast.Agent.GetFailovers", VARLINK_ACCESS_VIEW, get_failovers},
	{"io.holdfast.Agent.GroupStart", VARLINK_ACCESS_OPERATE, handle_change_command},
	{"io.holdfast.Agent.GroupStop", VARLINK_ACCESS_OPERATE, handle_change_command},
	{"io.holdfast.Agent.GroupMove", VARLINK_ACCESS_OPERATE, handle_change_command},
	{"io.holdfast.Agent.ResourceStart", VARLINK_ACCESS_OPERATE, handle_change_command},
	{"io.holdfast.Agent.ResourceStop", VARLINK_ACCESS_OPERATE, handle_change_command},
	{"io.holdfast.Agent.NodeStop", VARLINK_ACCESS_OPERATE, handle_change_command},
	{"io.holdfast.Agent.NodeShutdown", VARLINK_ACCESS_OPERATE, handle_change_command},
	{"io.holdfast.Agent.NodeReboot", VARLINK_ACCESS_OPERATE, handle_change_command},
	{"io.holdfast.Agent.ClusterStart", VARLINK_ACCESS_OPERATE, handle_change_command},
	{"io.holdfast.Agent.ClusterStop", VARLINK_ACCESS_OPERATE, handle_change_command},
	{"io.holdfast.Agent.ClusterShutdown", VARLINK_ACCESS_OPERATE, handle_change_command},
	{"io.holdfast.Agent.ClusterReboot", VARLINK_ACCESS_OPERATE, handle_change_command},
	{"io.holdfast.Agent.ClusterMaintenanceOn", VARLINK_ACCESS_OPERATE, handle_change_command},
	{"io.holdfast.Agent.ClusterMaintenanceOff", VARLINK_ACCESS_OPERATE, handle_change_command},
	{"io.holdfast.Agent.MonitorSuspend", VARLINK_ACCESS_OPERATE, echo_parameters},
	{"io.holdfast.Agent.MonitorResume", VARLINK_ACCESS_OPERATE, echo_parameters},
	{"io.holdfast.Agent.MonitorFail", VARLINK_ACCESS_OPERATE, echo_parameters},
	{"io.holdfast.Agent.MonitorUnfail", VARLINK_ACCESS_OPERATE, echo_parameters},
	{"io.holdfast.Agent.RatioSet", VARLINK_ACCESS_OPERATE, echo_parameters},
	{"io.holdfast.Agent.RatioReset", VARLINK_ACCESS_OPERATE, echo_parameters},
	{"io.holdfast.Agent.RatioGet", VARLINK_ACCESS_VIEW, ratio_get},
	/* NodeStart is left out on purpose, to provoke MethodNotImplemented. */
	{NULL, VARLINK_ACCESS_NONE, NULL},
};

/* Writes one byte to `ready` when the server has started. */
static inline void agent_main(const char *status_name, int ready)
{
	const struct varlink_server_config config = {
		.path = path, .group = {NULL, "bin", "daemon"}, .methods = methods};
	struct varlink_server *server;
	sd_event *event;
	char file[128];

	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	snprintf(file, sizeof(file), "tests/golden/cli/%s.json", status_name);
	agent_status = json_load_file(file, 0, NULL);
	if (!agent_status || sd_event_new(&event) < 0 ||
	    varlink_server_new(event, &config, &server) < 0 || write(ready, "", 1) != 1)
		_exit(1);
	_exit(sd_event_loop(event) < 0);
}

static inline void agent_stop(void)
{
	if (agent <= 0)
		return;
	kill(agent, SIGKILL);
	waitpid(agent, NULL, 0);
	agent = 0;
}

/*
 * Returns when the server has started. A successful connection would not show that: the server
 * listens before it removes its lock file, which a kill would then leave in the directory.
 */
static inline void agent_start(const char *status_name)
{
	int ready[2];
	char byte;

	agent_stop();
	assert_int_equal(pipe(ready), 0);
	agent = fork();
	assert_true(agent >= 0);
	if (agent == 0)
		agent_main(status_name, ready[1]);
	close(ready[1]);
	assert_int_equal(read(ready[0], &byte, 1), 1);
	close(ready[0]);
}

/* ---- running the CLI ---- */

struct result {
	enum cli_exit code;
	char *out, *err;
};

static inline struct result run_cli_with_input(FILE *in, const char *line)
{
	struct result result = {0};
	char words[512], *argv[32] = {(char *)"holdfast"}, *save = NULL;
	FILE *out = cli_capture_open(), *err = cli_capture_open();
	int argc = 1;

	assert_true(out && err && strlen(line) < sizeof(words));
	strcpy(words, line);
	for (char *w = strtok_r(words, " ", &save); w; w = strtok_r(NULL, " ", &save))
		argv[argc++] = w;
	result.code = cli_run_command_line_in_child(argv, in, out, err);
	result.out = cli_capture_finish(out);
	result.err = cli_capture_finish(err);
	assert_true(result.out && result.err);
	return result;
}

static inline struct result run_cli(const char *line)
{
	FILE *in = fopen("/dev/null", "r");
	struct result result;

	assert_non_null(in);
	result = run_cli_with_input(in, line);
	fclose(in);
	return result;
}

static inline void result_free(struct result *result)
{
	free(result->out);
	free(result->err);
}

/*
 * Checks the exit code, and that stdout and stderr contain `out` and `err`. NULL means that the
 * stream must be empty.
 */
static inline void expect_cli(const char *line, enum cli_exit code, const char *out,
			      const char *err)
{
	struct result r = run_cli(line);

	if (r.code != code || (out ? !strstr(r.out, out) : *r.out != '\0') ||
	    (err ? !strstr(r.err, err) : *r.err != '\0'))
		fail_msg("holdfast %s: exit %d\nout: %s\nerr: %s\nexpected exit %d out: %s err: %s",
			 line, (int)r.code, r.out, r.err, (int)code, out ? out : "nothing",
			 err ? err : "nothing");
	result_free(&r);
}

static inline json_t *run_cli_json(const char *line, enum cli_exit code)
{
	struct result r = run_cli(line);
	json_t *json = json_loads(r.out, 0, NULL);

	if (!json || r.code != code)
		fail_msg("holdfast %s: exit %d\nout: %s\nerr: %s", line, (int)r.code, r.out, r.err);
	assert_int_equal(json_integer_value(json_object_get(json, "schema")), 1);
	result_free(&r);
	return json;
}

static inline int cli_group_setup(void **state)
{
	(void)state;
	log_set_level(LOG_LEVEL_ERR);
	setenv("TZ", "UTC", 1);
	if (!mkdtemp(directory) || chmod(directory, 0755) < 0)
		return -1;
	snprintf(path, sizeof(path), "%s/agent.sock", directory);
	setenv("HOLDFAST_SOCKET", path, 1);
	return 0;
}

static inline int cli_group_teardown(void **state)
{
	(void)state;
	agent_stop();
	unlink(path);
	return rmdir(directory);
}

#endif
