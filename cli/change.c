/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "cli/change.h"

#include "cli/call.h"
#include "cli/text.h"
#include "cli/tool.h"
#include "include/cluster.h"
#include "include/status.h"
#include "util/clock.h"
#include "util/parse.h"
#include "util/time.h"

#include <errno.h>
#include <string.h>

/* ---- what a stop of nodes does to what runs: said before it is done ---- */

static size_t count_running(const json_t *status, const char *server)
{
	const json_t *group;
	size_t n = 0;

	field_each (group, status, "groups")
		n += server ? field_is(group, "current", server) : !field_is(group, "current", "");
	return n;
}

size_t confirm_groups(struct cli *cli, const json_t *status, const char *server, const char *fault)
{
	size_t n = count_running(status, server);
	_cleanup_json_ json_t *future = NULL;
	struct cli quiet = call_quietly(cli);
	const json_t *group;

	if (n && server) /* if that cannot be told, the question is asked all the same */
		(void)!tool_foresee(&quiet, fault, server, &future);
	field_each (group, status, "groups") {
		const char *name = field_string(group, "name");
		const char *current = field_string(group, "current");
		const json_t *row = field_find(future, "groups", name);

		if (!*current)
			continue;
		if (!server)
			text_print(cli->err, "  group %s will stop\n", name);
		else if (*field_string(row, "text")) /* also of one that runs on another node */
			text_print(cli->err, "  %s\n", field_string(row, "text"));
		else if (strcmp(current, server) == 0)
			text_print(cli->err,
				   "  group %s will move, or stop if no other node can run it\n",
				   name);
	}
	return n;
}

static void print_machines(struct cli *cli, const json_t *status, const char *only,
			   const char *power)
{
	const json_t *server;

	field_each (server, status, "servers")
		if (!field_is(server, "status", "Offline") &&
		    (!only || field_is(server, "name", only)))
			text_print(cli->err, "  node %s will be %s\n", field_string(server, "name"),
				   power);
}

enum cli_exit confirm_ask(struct cli *cli, const char *option, const char *question)
{
	char line[16];

	if (!cli->interactive)
		return cli_fail(cli, CLI_USAGE, "NotConfirmed",
				"'%s' was not confirmed. To do this without a terminal: %s",
				cli->command, option);
	text_print(cli->err, "%s? [y/N] ", question);
	fflush(cli->err);
	if (fgets(line, sizeof(line), cli->in) && (line[0] == 'y' || line[0] == 'Y'))
		return CLI_OK;
	return cli_fail(cli, CLI_FAILED, "NotConfirmed", "nothing was changed");
}

/*
 * Says what will stop on the server that is named (none: on all of them) and where groups go, and
 * asks, unless --yes was given. CLI_OK: go on. Does not ask where nothing that runs is touched.
 */
static enum cli_exit confirm_change(struct cli *cli, const struct cli_args *args)
{
	const struct change *change = args->with;
	const char *server = args->arg[0];
	_cleanup_json_ json_t *status = NULL;
	char question[128];
	enum cli_exit code;

	if (cli_has(args, "yes"))
		return CLI_OK;
	code = call_status(cli, &status);
	if (code != CLI_OK)
		return code;
	if (server && !field_find(status, "servers", server))
		return CLI_OK; /* the agent says so */
	if (confirm_groups(cli, status, server, "leave") == 0 && server && !change->power)
		return CLI_OK;
	if (change->power)
		print_machines(cli, status, server, change->power);
	snprintf(question, sizeof(question), "%s %s%s", change->verb,
		 server ? "node " : "the cluster", server ? server : "");
	return confirm_ask(cli, "--yes", question);
}

#define ACCEPT_TIMEOUT_US (60 * USEC_PER_SEC)
#define WAIT_TIMEOUT_US	  (300 * USEC_PER_SEC)

struct run {
	struct cli *cli;
	const struct change *change;
	const char *name; /* "": it is about no single object */
	bool wait;
	ha_time deadline;
};

/* ---- the answer ---- */

static const char *answer_text(const char *answer)
{
	if (strcmp(answer, "accepted") == 0)
		return "accepted by the cluster";
	return strcmp(answer, "nothing-to-do") == 0 ? "nothing to do" : answer;
}

static void progress_line(const struct run *run, const char *text)
{
	FILE *f = run->cli->json ? run->cli->err : run->cli->out;
	char about[128];

	snprintf(about, sizeof(about), "%s%s%s", run->change->kind, *run->name ? " " : "",
		 run->name);
	if (*run->name && strncmp(text, about, strlen(about)) == 0 && text[strlen(about)] == ' ')
		text_print(f, "%s\n", text); /* the sentence begins with "group web" */
	else
		text_print(f, "%s: %s\n", about, text);
	fflush(f);
}

/* With how it is: nothing to do, or what keeps it from beginning. */
static void say_answer(const struct run *run, const char *answer, const char *now)
{
	bool nothing = strcmp(answer, "nothing-to-do") == 0;
	char text[256];

	(void)snprintf(text, sizeof text, "%s%s%s", nothing ? now : "", nothing && *now ? ": " : "",
		       answer_text(answer));
	progress_line(run, text);
	if (!nothing && *now)
		progress_line(run, now);
}

static enum cli_exit finish(const struct run *run, const json_t *reply)
{
	const char *answer = field_string(reply, "answer"), *command = run->cli->command;
	const char *now = field_string(reply, "progress");
	bool nothing = strcmp(answer, "nothing-to-do") == 0, bad = field_bool(reply, "failed");
	bool done = !run->wait || nothing || field_bool(reply, "done");
	enum cli_exit code = !bad && done ? CLI_OK : CLI_FAILED;

	if (run->cli->json) {
		json_t *json = json_pack("{s:s, s:s, s:b, s:b, s:s*}", "command", command, "answer",
					 answer, "done", run->wait && done, "failed", bad, "reason",
					 bad ? now : NULL);
		enum cli_exit written;

		if (run->change->parameter)
			(void)json_object_set_new(json, run->change->parameter,
						  json_string(run->name));
		written = cli_print_json(run->cli, json);
		return written == CLI_OK ? code : written;
	}
	if (!run->wait)
		say_answer(run, answer, now);
	else if (done && !bad && !nothing)
		progress_line(run, "done");
	if (bad)
		text_print(run->cli->err, "holdfast: %s failed%s%s\n", command, *now ? ": " : "",
			   *now ? now : ". For the reason: holdfast events");
	else if (!done)
		fprintf(run->cli->err,
			"holdfast: %s: holdfastd stopped reporting before the command was done\n",
			command);
	return code;
}

static enum cli_exit failed(const struct run *run, const struct ctl_client *client, int r)
{
	const char *quote = *run->name ? "'" : "";

	if (r != -ETIMEDOUT)
		return call_failed(run->cli, client, r);
	return cli_fail(run->cli, CLI_TIMEOUT, "Timeout",
			"%s%s%s%s%s: not %s in time. The command may still be carried out. Check: "
			"holdfast status",
			run->change->kind, *run->name ? " " : "", quote, run->name, quote,
			run->wait ? "finished" : "answered");
}

/* With --wait progress as it comes; the last reply says how it ended. */
static enum cli_exit follow(const struct run *run, struct ctl_client *client, json_t *parameters)
{
	_cleanup_json_ json_t *last = NULL;
	const char *said = NULL; /* in `last` */
	int r = ctl_client_call_more(client, run->change->method, parameters);

	while (r >= 0) {
		json_t *reply = NULL;
		const char *progress;

		r = ctl_client_next(client, ha_time_since(run->deadline, clock_boot()), &reply);
		if (r <= 0)
			break;
		progress = field_string(reply, "progress");
		if (!*progress && !said)
			progress = answer_text(field_string(reply, "answer"));
		if (run->wait && *progress && !field_bool(reply, "failed") &&
		    (!said || strcmp(said, progress) != 0))
			progress_line(run, progress);
		json_decref(last);
		last = reply;
		said = progress;
		if (!run->wait || field_bool(reply, "done") || field_bool(reply, "failed"))
			break;
	}
	return r < 0 ? failed(run, client, r) : finish(run, last);
}

/* ---- the command ---- */

static json_t *parameters_of(const struct run *run, const struct cli_args *args, json_t *more)
{
	json_t *p = more ? more : json_object();
	const char *server = run->change->parameter ? args->arg[1] : NULL;

	for (const struct cli_option *o = args->options; o->name; o++)
		if (strcmp(o->name, "server") == 0 && !server)
			server = cli_value(args, "server");
		else if (strcmp(o->name, "force") == 0 && cli_has(args, "force"))
			(void)json_object_set_new(p, "force", json_true());
	if (run->change->parameter)
		(void)json_object_set_new(p, run->change->parameter, json_string(run->name));
	if (server)
		(void)json_object_set_new(p, "server", json_string(server));
	if (run->wait)
		(void)json_object_set_new(p, "wait", json_true());
	return p;
}

/* A start can be what brings this node back; who confirms that a node is off does it here. */
static bool is_for_member(const struct change *change)
{
	return strcmp(change->method, "ServerStart") != 0 &&
	       strcmp(change->method, "ClusterStart") != 0 &&
	       strcmp(change->method, "FenceConfirm") != 0;
}

enum cli_exit change_run(struct cli *cli, const struct cli_args *args, json_t *more)
{
	_cleanup_client_ struct ctl_client *client = NULL;
	struct run run = {.cli = cli, .change = args->with, .wait = cli_has(args, "wait")};
	uint64_t timeout_us = run.wait ? WAIT_TIMEOUT_US : ACCEPT_TIMEOUT_US;
	enum cli_exit code = cli_time(cli, args, "timeout", &timeout_us);

	run.name = run.change->parameter ? args->arg[0] : "";
	run.deadline = ha_time_add(clock_boot(), timeout_us);
	if (code == CLI_OK)
		code = call_connect(cli, &client);
	if (code == CLI_OK)
		return follow(&run, client, parameters_of(&run, args, more));
	json_decref(more);
	return code;
}

enum cli_exit cli_change(struct cli *cli, const struct cli_args *args)
{
	const struct change *change = args->with;
	enum cli_exit code;

	if (is_for_member(change))
		call_member(cli, cli->err);
	code = change->verb ? confirm_change(cli, args) : CLI_OK;
	return code == CLI_OK ? change_run(cli, args, NULL) : code;
}

/* ---- toratio: the factor on timeouts that holds for a limited time ---- */

static enum cli_exit read_ratio(struct cli *cli, const struct cli_args *args, uint64_t *ret_ratio,
				uint64_t *ret_us)
{
	const char *ratio = args->arg[0], *text = args->arg[1];
	uint64_t us = 0;

	if (parse_u64(ratio, 1, RATIO_MAX, ret_ratio) < 0)
		return cli_usage(cli, "'%s' is not a ratio from 1 to %d", ratio, RATIO_MAX);
	if (*ret_ratio == 1 && text)
		return cli_usage(cli, "ratio 1 restores the timeouts at once and takes no time");
	if (*ret_ratio > 1 && !text)
		return cli_usage(cli,
				 "a ratio above 1 must end again: say after how long, as in "
				 "'toratio set %s 2m'",
				 ratio);
	if (text && (parse_duration_us(text, &us) < 0 || us == 0 || us > RATIO_TIME_MAX_US))
		return cli_usage(cli, "'%s' is not a time of up to 30 days: give 2m, 3h or 4d",
				 text);
	*ret_us = us;
	return CLI_OK;
}

enum cli_exit cli_toratio_set(struct cli *cli, const struct cli_args *args)
{
	uint64_t ratio = 1, us = 0;
	enum cli_exit code = read_ratio(cli, args, &ratio, &us);
	json_t *more;

	if (code != CLI_OK)
		return code;
	more = json_pack("{s:I}", "ratio", (json_int_t)ratio);
	if (us > 0)
		(void)json_object_set_new(more, "time_us", json_integer((json_int_t)us));
	return change_run(cli, args, more);
}

enum cli_exit cli_toratio_show(struct cli *cli, const struct cli_args *)
{
	_cleanup_json_ json_t *reply = NULL;
	json_int_t left_us;
	enum cli_exit code;

	call_member(cli, cli->err);
	code = call_agent(cli, "RatioGet", NULL, CALL_TIMEOUT_US, &reply);
	if (code != CLI_OK)
		return code;
	if (cli->json)
		return cli_print_json(cli, json_incref(reply));
	left_us = field_integer(reply, "left_us");
	fprintf(cli->out, "present toratio : %lld\n", field_integer(reply, "ratio"));
	if (left_us > 0) {
		fputs("time left       : ", cli->out);
		text_put_time(cli->out, left_us);
		fputc('\n', cli->out);
	}
	fprintf(cli->out, "timeout         : %g ms\nlease           : %g ms\n",
		field_number(reply, "timeout_us") / 1000, field_number(reply, "lease_us") / 1000);
	return CLI_OK;
}

/* ---- script run: on the node whose holdfastd is asked ---- */

#define SCRIPT_TIMEOUT_US (180 * USEC_PER_SEC)
#define SCRIPT_GRACE_US	  (30 * USEC_PER_SEC) /* for the agent to end it, and to answer */

static enum cli_exit show(struct cli *cli, const char *script, const json_t *reply)
{
	bool timed_out = field_bool(reply, "timed_out");
	json_int_t code = field_integer(reply, "exit_code");
	enum cli_exit written = CLI_OK;

	if (cli->json)
		written =
			cli_print_json(cli, json_pack("{s:s, s:I, s:b, s:I}", "script", script,
						      "exit_code", code, "timed_out", timed_out,
						      "took_us", field_integer(reply, "took_us")));
	else if (timed_out)
		fprintf(cli->err, "holdfast: script %s took too long and was killed\n", script);
	if (written != CLI_OK)
		return written;
	return timed_out ? CLI_TIMEOUT : (enum cli_exit)(code & 0xff);
}

enum cli_exit cli_script_run(struct cli *cli, const struct cli_args *args)
{
	_cleanup_json_ json_t *reply = NULL;
	uint64_t timeout_us = SCRIPT_TIMEOUT_US;
	enum cli_exit code = cli_time(cli, args, "timeout", &timeout_us);
	json_t *parameters;

	if (code != CLI_OK)
		return code;
	if (timeout_us < USEC_PER_SEC || timeout_us % USEC_PER_SEC)
		return cli_usage(cli, "--timeout needs whole seconds, at least one");
	parameters = json_pack("{s:s, s:I}", "script", args->arg[0], "timeout_s",
			       (json_int_t)(timeout_us / USEC_PER_SEC));
	if (cli_has(args, "log"))
		(void)json_object_set_new(parameters, "log", json_string(cli_value(args, "log")));
	code = call_agent(cli, "ScriptRun", parameters, timeout_us + SCRIPT_GRACE_US, &reply);
	return code == CLI_OK ? show(cli, args->arg[0], reply) : code;
}
