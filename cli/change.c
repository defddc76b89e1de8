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
#include <stdarg.h>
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
	const json_t *future = NULL;
	struct cli quiet = cli_quietly(cli);
	const json_t *group;

	if (n && server) /* if that cannot be told, the question is asked all the same */
		future = tool_foresee(&quiet, fault, server);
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
		return cli_trouble(cli, CLI_USAGE, "NotConfirmed",
				   "'%s' was not confirmed. To do this without a terminal: %s",
				   cli->command, option);
	text_print(cli->err, "%s? [y/N] ", question);
	fflush(cli->err);
	if (fgets(line, sizeof(line), cli->in) && (line[0] == 'y' || line[0] == 'Y'))
		return CLI_OK;
	return cli_trouble(cli, CLI_FAILED, "NotConfirmed", "nothing was changed");
}

enum cli_exit confirm(struct cli *cli, const struct cli_args *args, const char *format, ...)
{
	char question[256];
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(question, sizeof question, format, ap);
	va_end(ap);
	return cli_has(args, "yes") ? CLI_OK : confirm_ask(cli, "--yes", question);
}

/* Says what will stop on the server that is named (none: on all of them) and where groups go, and
 * asks. Does not ask where nothing that runs is touched. */
static void confirm_change(struct cli *cli, const struct cli_args *args)
{
	const struct change *change = args->with;
	const char *server = args->arg[0];
	const json_t *status = call_status(cli);

	if (server && !field_find(status, "servers", server))
		return; /* the agent says so */
	if (confirm_groups(cli, status, server, "leave") == 0 && server && !change->power)
		return;
	if (change->power)
		print_machines(cli, status, server, change->power);
	confirm(cli, args, "%s %s%s", change->verb, server ? "node " : "the cluster",
		server ? server : "");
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
	FILE *f = cli_progress(run->cli);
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

		if (run->change->parameter)
			(void)json_object_set_new(json, run->change->parameter,
						  json_string(run->name));
		cli_print_json(run->cli, json);
		return code;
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
	cli_fail(run->cli, CLI_TIMEOUT, "Timeout",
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
	struct run run = {.cli = cli, .change = args->with, .wait = cli_has(args, "wait")};
	uint64_t timeout_us =
		cli_time(cli, args, "timeout", run.wait ? WAIT_TIMEOUT_US : ACCEPT_TIMEOUT_US);

	run.name = run.change->parameter ? args->arg[0] : "";
	run.deadline = ha_time_add(clock_boot(), timeout_us);
	return follow(&run, call_connect(cli), parameters_of(&run, args, more));
}

enum cli_exit cli_change(struct cli *cli, const struct cli_args *args)
{
	const struct change *change = args->with;

	if (is_for_member(change))
		call_member(cli, cli->err);
	if (change->verb && !cli_has(args, "yes"))
		confirm_change(cli, args);
	return change_run(cli, args, NULL);
}

/* ---- toratio: the factor on timeouts that holds for a limited time ---- */

enum cli_exit cli_toratio_set(struct cli *cli, const struct cli_args *args)
{
	const char *word = args->arg[0], *time = args->arg[1];
	uint64_t ratio, us = 0;

	if (parse_u64(word, 1, RATIO_MAX, &ratio) < 0)
		cli_usage(cli, "'%s' is not a ratio from 1 to %d", word, RATIO_MAX);
	if (ratio == 1 && time)
		cli_usage(cli, "ratio 1 restores the timeouts at once and takes no time");
	if (ratio > 1 && !time)
		cli_usage(cli,
			  "a ratio above 1 must end again: say after how long, as in 'toratio set "
			  "%s 2m'",
			  word);
	if (time && (parse_duration_us(time, &us) < 0 || us == 0 || us > RATIO_TIME_MAX_US))
		cli_usage(cli, "'%s' is not a time of up to 30 days: give 2m, 3h or 4d", time);
	return change_run(cli, args,
			  json_pack("{s:I, s:o*}", "ratio", (json_int_t)ratio, "time_us",
				    time ? json_integer((json_int_t)us) : NULL));
}

enum cli_exit cli_toratio_show(struct cli *cli, const struct cli_args *)
{
	json_t *reply;

	call_member(cli, cli->err);
	reply = call_agent(cli, "RatioGet", NULL, CALL_TIMEOUT_US);
	if (cli->json)
		return cli_print_json(cli, reply);
	fprintf(cli->out, "present toratio : %lld\n", field_integer(reply, "ratio"));
	if (field_integer(reply, "left_us") > 0)
		fprintf(cli->out, "time left       : %s\n",
			text_time(field_integer(reply, "left_us")));
	fprintf(cli->out, "timeout         : %g ms\nlease           : %g ms\n",
		field_number(reply, "timeout_us") / 1000, field_number(reply, "lease_us") / 1000);
	return CLI_OK;
}

/* ---- script run: on the node whose holdfastd is asked ---- */

#define SCRIPT_TIMEOUT_US (180 * USEC_PER_SEC)
#define SCRIPT_GRACE_US	  (30 * USEC_PER_SEC) /* for the agent to end it, and to answer */

enum cli_exit cli_script_run(struct cli *cli, const struct cli_args *args)
{
	uint64_t timeout_us = cli_time(cli, args, "timeout", SCRIPT_TIMEOUT_US);
	const char *script = args->arg[0];
	const json_t *reply;
	json_int_t code;
	bool timed_out;

	if (timeout_us < USEC_PER_SEC || timeout_us % USEC_PER_SEC)
		cli_usage(cli, "--timeout needs whole seconds, at least one");
	reply = call_agent(cli, "ScriptRun",
			   json_pack("{s:s, s:I, s:s*}", "script", script, "timeout_s",
				     (json_int_t)(timeout_us / USEC_PER_SEC), "log",
				     cli_value(args, "log")),
			   timeout_us + SCRIPT_GRACE_US);
	timed_out = field_bool(reply, "timed_out");
	code = field_integer(reply, "exit_code");
	if (cli->json)
		cli_print_json(cli, json_pack("{s:s, s:I, s:b, s:I}", "script", script, "exit_code",
					      code, "timed_out", timed_out, "took_us",
					      field_integer(reply, "took_us")));
	else if (timed_out)
		fprintf(cli->err, "holdfast: script %s took too long and was killed\n", script);
	return timed_out ? CLI_TIMEOUT : (enum cli_exit)(code & 0xff);
}
