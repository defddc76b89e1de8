/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Commands that change cluster state: they call the agent, follow the progress with --wait, and
 * print the result.
 */
#include "cli/commands/change.h"

#include "cli/call.h"
#include "cli/node_name.h"
#include "cli/text.h"
#include "cli/tool.h"
#include "include/cluster.h"
#include "include/status.h"
#include "lib/util/clock.h"
#include "lib/util/parse.h"
#include "lib/util/time.h"

#include <errno.h>
#include <stdarg.h>
#include <string.h>

/* ---- Preview of the effect of stopping nodes ---- */

static size_t count_running_groups(const json_t *status, const char *server)
{
	const json_t *group;
	size_t n = 0;

	field_each (group, status, "groups")
		n += server ? field_equals(group, "current", server)
			    : !field_equals(group, "current", "");
	return n;
}

size_t confirm_print_group_impact(struct cli *cli, const json_t *status, const char *server,
				  const char *fault)
{
	size_t n = count_running_groups(status, server);
	const json_t *prediction = NULL;
	struct cli quiet = cli_copy_quiet(cli);
	const json_t *group;

	if (n && server) /* If the simulation fails, the prompt is still shown. */
		prediction = tool_simulate_fault(&quiet, fault, server);
	field_each (group, status, "groups") {
		const char *name = field_get_string(group, "name");
		const char *current = field_get_string(group, "current");
		const json_t *row = field_find_by_name(prediction, "groups", name);

		if (!*current)
			continue;
		if (!server)
			text_printf(cli->err, "  group %s will stop\n", name);
		/* The simulation may also predict effects on groups that run on other nodes. */
		else if (*field_get_string(row, "text"))
			text_printf(cli->err, "  %s\n", field_get_string(row, "text"));
		else if (strcmp(current, server) == 0)
			text_printf(cli->err,
				    "  group %s will move, or stop if no other node can run it\n",
				    name);
	}
	return n;
}

static void print_nodes_to_power_off_or_reboot(struct cli *cli, const json_t *status,
					       const char *only, const char *power)
{
	const json_t *server;

	field_each (server, status, "nodes")
		if (status_node_runs_daemon(server) && !field_equals(server, "status", "Offline") &&
		    (!only || field_equals(server, "name", only)))
			text_printf(cli->err, "  node %s will be %s\n",
				    field_get_string(server, "name"), power);
}

enum cli_exit confirm_prompt(struct cli *cli, const char *option, const char *question)
{
	char line[16];

	if (!cli->interactive)
		return cli_report_error(
			cli, CLI_USAGE, "NotConfirmed",
			"'%s' requires confirmation. To run it without a terminal, add %s",
			cli->command, option);
	text_printf(cli->err, "%s? [y/N] ", question);
	fflush(cli->err);
	if (fgets(line, sizeof(line), cli->in) && (line[0] == 'y' || line[0] == 'Y'))
		return CLI_OK;
	return cli_report_error(cli, CLI_FAILED, "NotConfirmed", "nothing was changed");
}

enum cli_exit confirm_unless_yes(struct cli *cli, const struct cli_args *args, const char *format,
				 ...)
{
	char question[256];
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(question, sizeof question, format, ap);
	va_end(ap);
	return cli_has_option(args, "yes") ? CLI_OK : confirm_prompt(cli, "--yes", question);
}

/*
 * Shows which groups will stop or move when the named node stops, or the whole cluster if no node
 * is named, and asks for confirmation. The prompt is skipped for a node that runs no group and is
 * neither powered off nor rebooted.
 */
static void confirm_disruptive_change(struct cli *cli, const struct cli_args *args)
{
	const struct change *change = args->userdata;
	const json_t *status = call_get_status(cli);
	const char *server = cli_match_node(cli, status, args->arg[0]);

	if (server && !field_find_by_name(status, "nodes", server))
		return; /* The agent will report the unknown node. */
	if (server && !status_node_runs_daemon(field_find_by_name(status, "nodes", server)))
		return; /* The agent will refuse the command. */
	if (confirm_print_group_impact(cli, status, server, "leave") == 0 && server &&
	    !change->power)
		return;
	if (change->power)
		print_nodes_to_power_off_or_reboot(cli, status, server, change->power);
	confirm_unless_yes(cli, args, "%s %s%s", change->verb, server ? "node " : "the cluster",
			   server ? server : "");
}

#define ACCEPT_TIMEOUT_US (60 * USEC_PER_SEC)
#define WAIT_TIMEOUT_US	  (300 * USEC_PER_SEC)

struct change_request {
	struct cli *cli;
	const struct change *change;
	/*
	 * Name of the object that the command acts on; empty if it does not act on a single object.
	 */
	const char *name;
	bool wait;
	ha_time began; /* set only for a restart */
	ha_time deadline;
};

/* ---- Printing the result ---- */

static const char *describe_request_result(const char *result)
{
	if (strcmp(result, "accepted") == 0)
		return "accepted by the cluster";
	return strcmp(result, "nothing-to-do") == 0 ? "nothing to do" : result;
}

static void print_progress_line(const struct change_request *req, const char *text)
{
	FILE *f = cli_progress_stream(req->cli);
	char subject[128];

	snprintf(subject, sizeof(subject), "%s%s%s", req->change->kind, *req->name ? " " : "",
		 req->name);
	if (*req->name && strncmp(text, subject, strlen(subject)) == 0 &&
	    text[strlen(subject)] == ' ')
		/* The text already starts with the subject, such as "group web". */
		text_printf(f, "%s\n", text);
	else
		text_printf(f, "%s: %s\n", subject, text);
	fflush(f);
}

/*
 * Prints whether the command was accepted. `now` is the agent's explanation, if any, of why there
 * is nothing to do or why the command has to wait.
 */
static void print_request_result(const struct change_request *req, const char *result,
				 const char *now)
{
	bool nothing = strcmp(result, "nothing-to-do") == 0;
	char text[256];

	(void)snprintf(text, sizeof text, "%s%s%s", nothing ? now : "", nothing && *now ? ": " : "",
		       describe_request_result(result));
	print_progress_line(req, text);
	if (!nothing && *now)
		print_progress_line(req, now);
}

/* Only an administrator may read the journal, so a refusal is not reported. */
static void print_journal_of_failed_unit(const struct change_request *req, const json_t *reply)
{
	const char *unit = field_get_string(reply, "unit");
	struct cli quiet = cli_copy_quiet(req->cli);
	const json_t *journal, *line;

	if (!*unit)
		return;
	quiet.host = field_get_string(reply, "node");
	journal = field_get_object(
		call_agent(&quiet, "UnitStep",
			   json_pack("{s:s, s:s, s:{s:I}}", "unit", unit, "step", "journal",
				     "input", "seconds",
				     (json_int_t)(ha_time_since(clock_boottime(), req->began) /
						  USEC_PER_SEC) +
					     1),
			   CALL_TIMEOUT_US),
		"output");
	if (json_array_size(field_get_array(journal, "lines")))
		text_printf(req->cli->err, "The journal of %s on %s:\n", unit, quiet.host);
	field_each (line, journal, "lines")
		text_printf(req->cli->err, "  %s\n", json_string_value(line));
}

static enum cli_exit print_final_result(const struct change_request *req, const json_t *reply)
{
	const char *result = field_get_string(reply, "outcome"), *command = req->cli->command;
	const char *now = field_get_string(reply, "progress");
	bool nothing = strcmp(result, "nothing-to-do") == 0, bad = field_get_bool(reply, "failed");
	bool done = !req->wait || nothing || field_get_bool(reply, "done");
	enum cli_exit code = !bad && done ? CLI_OK : CLI_FAILED;

	if (req->cli->json) {
		json_t *json = json_pack("{s:s, s:s, s:b, s:b, s:s*}", "command", command,
					 "outcome", result, "done", req->wait && done, "failed",
					 bad, "reason", bad ? now : NULL);

		if (req->change->parameter)
			(void)json_object_set_new(json, req->change->parameter,
						  json_string(req->name));
		cli_print_json(req->cli, json);
		return code;
	}
	if (!req->wait)
		print_request_result(req, result, now);
	else if (done && !bad && !nothing)
		print_progress_line(req, "done");
	if (bad)
		text_printf(req->cli->err, "holdfast: %s failed%s%s\n", command, *now ? ": " : "",
			    *now ? now : ". For details: holdfast events");
	else if (!done)
		fprintf(req->cli->err,
			"holdfast: %s: holdfastd stopped reporting progress before the command "
			"finished\n",
			command);
	print_journal_of_failed_unit(req, reply);
	return code;
}

static enum cli_exit report_call_failure(const struct change_request *req,
					 const struct varlink_client *client, int r)
{
	const char *quote = *req->name ? "'" : "";

	if (r != -ETIMEDOUT)
		return call_report_error(req->cli, client, r);
	cli_fail_exit(req->cli, CLI_TIMEOUT, "Timeout",
		      "%s%s%s%s%s: timed out waiting for %s. The command may still be carried out. "
		      "Check: holdfast status",
		      req->change->kind, *req->name ? " " : "", quote, req->name, quote,
		      req->wait ? "the result" : "a reply");
}

/*
 * Sends the command to the agent and prints the outcome, which is in the last reply. With --wait,
 * also prints progress messages as they arrive.
 */
static enum cli_exit call_and_follow_progress(const struct change_request *req,
					      struct varlink_client *client, json_t *parameters)
{
	_cleanup_json_ json_t *last = NULL;
	const char *last_progress = NULL; /* Points into `last`. */
	int r = varlink_client_call_more(client, req->change->method, parameters);

	while (r >= 0) {
		json_t *reply = NULL;
		const char *progress;

		r = varlink_client_next_reply(
			client, ha_time_since(req->deadline, clock_boottime()), &reply);
		if (r <= 0)
			break;
		progress = field_get_string(reply, "progress");
		if (!*progress && !last_progress)
			progress = describe_request_result(field_get_string(reply, "outcome"));
		if (req->wait && *progress && !field_get_bool(reply, "failed") &&
		    (!last_progress || strcmp(last_progress, progress) != 0))
			print_progress_line(req, progress);
		json_decref(last);
		last = reply;
		last_progress = progress;
		if (!req->wait || field_get_bool(reply, "done") || field_get_bool(reply, "failed"))
			break;
	}
	return r < 0 ? report_call_failure(req, client, r) : print_final_result(req, last);
}

/* ---- Running the command ---- */

static json_t *build_call_parameters(const struct change_request *req, const struct cli_args *args,
				     json_t *more)
{
	json_t *p = more ? more : json_object();
	const char *server = req->change->parameter ? args->arg[1] : NULL;

	for (const struct cli_option *o = args->options; o->name; o++)
		if (strcmp(o->name, "node") == 0 && !server)
			server = cli_option_value(args, "node");
		else if (strcmp(o->name, "force") == 0 && cli_has_option(args, "force"))
			(void)json_object_set_new(p, "force", json_true());
	if (req->change->parameter)
		(void)json_object_set_new(p, req->change->parameter, json_string(req->name));
	if (server)
		(void)json_object_set_new(p, "node", json_string(server));
	if (req->wait)
		(void)json_object_set_new(p, "wait", json_true());
	return p;
}

/*
 * Returns whether to redirect the command to a cluster member when the local node is not a member.
 * Start commands stay local, because they may be needed to make this node rejoin. Manual fence
 * confirmations also stay local, because a node without quorum must receive them directly.
 */
static bool must_send_to_cluster_member(const struct change *change)
{
	return strcmp(change->method, "NodeStart") != 0 &&
	       strcmp(change->method, "ClusterStart") != 0 &&
	       strcmp(change->method, "FenceConfirm") != 0;
}

enum cli_exit change_execute(struct cli *cli, const struct cli_args *args, json_t *more)
{
	struct change_request req = {
		.cli = cli, .change = args->userdata, .wait = cli_has_option(args, "wait")};
	uint64_t timeout_us = cli_option_duration_us(
		cli, args, "timeout", req.wait ? WAIT_TIMEOUT_US : ACCEPT_TIMEOUT_US);

	req.name = req.change->parameter ? args->arg[0] : "";
	req.deadline = ha_time_add(clock_boottime(), timeout_us);
	return call_and_follow_progress(&req, call_connect_agent(cli),
					build_call_parameters(&req, args, more));
}

enum cli_exit cli_run_change_command(struct cli *cli, const struct cli_args *args)
{
	const struct change *change = args->userdata;

	if (must_send_to_cluster_member(change))
		call_redirect_to_member(cli, cli->err);
	if (change->verb && !cli_has_option(args, "yes"))
		confirm_disruptive_change(cli, args);
	return change_execute(cli, args, NULL);
}

/* Runs `holdfast group restart` or `holdfast resource restart`. Both always wait for the result. */
enum cli_exit cli_restart(struct cli *cli, const struct cli_args *args)
{
	uint64_t step_us = cli_option_duration_us(cli, args, "timeout", WAIT_TIMEOUT_US);
	struct change_request req = {
		.cli = cli, .change = args->userdata, .name = args->arg[0], .wait = true};

	call_redirect_to_member(cli, cli->err);
	req.began = clock_boottime();
	req.deadline = ha_time_add(req.began, 2 * step_us + ACCEPT_TIMEOUT_US);
	return call_and_follow_progress(&req, call_connect_agent(cli),
					json_pack("{s:o, s:I}", req.change->parameter,
						  status_string_to_json(req.name), "timeout_us",
						  (json_int_t)step_us));
}

/* ---- `holdfast node standby` and `holdfast maintenance` ---- */

enum cli_exit cli_node_standby(struct cli *cli, const struct cli_args *args)
{
	struct cli_args named = *args;

	if (!named.arg[0])
		named.arg[0] = field_get_string(call_get_status(cli), "self");
	return cli_run_change_command(cli, &named);
}

static json_t *describe_maintenance(struct cli *cli, const struct cli_args *args)
{
	uint64_t us = cli_option_duration_us(cli, args, "for", 0);
	const char *reason = cli_option_value(args, "reason");

	return json_pack("{s:o*, s:o*}", "reason", reason ? status_string_to_json(reason) : NULL,
			 "duration_us", us ? json_integer((json_int_t)us) : NULL);
}

enum cli_exit cli_set_maintenance_mode(struct cli *cli, const struct cli_args *args)
{
	const char *node = cli_option_value(args, "node"), *group = cli_option_value(args, "group");
	char method[32];
	struct change change = {.method = method,
				.kind = node	? "node"
					: group ? "group"
						: "cluster",
				.parameter = node    ? "node"
					     : group ? "group"
						     : NULL};
	struct cli_args scoped = *args;

	if (node && group)
		cli_usage_error(cli, "choose one of --node and --group");
	snprintf(method, sizeof method, "%s%s",
		 node	 ? "Node"
		 : group ? "Group"
			 : "Cluster",
		 (const char *)args->userdata);
	scoped.arg[0] = node ?: group;
	scoped.userdata = &change;
	call_redirect_to_member(cli, cli->err);
	return change_execute(cli, &scoped,
			      strcmp(args->userdata, "MaintenanceOn") == 0
				      ? describe_maintenance(cli, args)
				      : NULL);
}

/* ---- `holdfast timeouts`: a temporary multiplier for all timeouts ---- */

enum cli_exit cli_set_timeout_ratio(struct cli *cli, const struct cli_args *args)
{
	const char *text = args->arg[0], *time = args->arg[1];
	uint64_t ratio, us = 0;

	if (parse_u64(text, 1, RATIO_MAX, &ratio) < 0)
		cli_usage_error(cli, "'%s' is not a ratio from 1 to %d", text, RATIO_MAX);
	if (ratio == 1 && time)
		cli_usage_error(
			cli,
			"a duration cannot be given with ratio 1, which restores the configured "
			"timeouts immediately");
	if (ratio > 1 && !time)
		cli_usage_error(cli, "a ratio above 1 needs a duration, as in 'timeouts set %s 2m'",
				text);
	if (time && (parse_duration_us(time, &us) < 0 || us == 0 || us > RATIO_TIME_MAX_US))
		cli_usage_error(
			cli, "'%s' is not a duration of up to 30 days, such as 2m, 3h or 4d", time);
	return change_execute(cli, args,
			      json_pack("{s:I, s:o*}", "ratio", (json_int_t)ratio, "time_us",
					time ? json_integer((json_int_t)us) : NULL));
}

enum cli_exit cli_show_timeout_ratio(struct cli *cli, const struct cli_args *)
{
	json_t *reply;

	call_redirect_to_member(cli, cli->err);
	reply = call_agent(cli, "RatioGet", NULL, CALL_TIMEOUT_US);
	if (cli->json)
		return cli_print_json(cli, reply);
	fprintf(cli->out, "current ratio   : %lld\n", field_get_int(reply, "ratio"));
	if (field_get_int(reply, "left_us") > 0)
		fprintf(cli->out, "time left       : %s\n",
			text_duration(field_get_int(reply, "left_us")));
	fprintf(cli->out, "timeout         : %g ms\nlease           : %g ms\n",
		field_get_double(reply, "timeout_us") / 1000,
		field_get_double(reply, "lease_us") / 1000);
	return CLI_OK;
}

/* ---- `holdfast script run`: runs a script on the node whose agent is called ---- */

#define SCRIPT_TIMEOUT_US (180 * USEC_PER_SEC)
#define SCRIPT_GRACE_US	  (30 * USEC_PER_SEC) /* Time for the agent to kill the script and reply. */

enum cli_exit cli_script_run(struct cli *cli, const struct cli_args *args)
{
	uint64_t timeout_us = cli_option_duration_us(cli, args, "timeout", SCRIPT_TIMEOUT_US);
	const char *script = args->arg[0];
	const json_t *reply;
	json_int_t code;
	bool timed_out;

	if (timeout_us < USEC_PER_SEC || timeout_us % USEC_PER_SEC)
		cli_usage_error(cli, "--timeout must be a whole number of seconds, at least 1");
	reply = call_agent(cli, "ScriptRun",
			   json_pack("{s:s, s:I, s:s*}", "script", script, "timeout_s",
				     (json_int_t)(timeout_us / USEC_PER_SEC), "log",
				     cli_option_value(args, "log")),
			   timeout_us + SCRIPT_GRACE_US);
	timed_out = field_get_bool(reply, "timed_out");
	code = field_get_int(reply, "exit_code");
	if (cli->json)
		cli_print_json(cli, json_pack("{s:s, s:I, s:b, s:I}", "script", script, "exit_code",
					      code, "timed_out", timed_out, "took_us",
					      field_get_int(reply, "took_us")));
	else if (timed_out)
		fprintf(cli->err, "holdfast: script %s took too long and was killed\n", script);
	return timed_out ? CLI_TIMEOUT : (enum cli_exit)(code & 0xff);
}
