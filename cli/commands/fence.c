/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast fence`: shows the fence devices and runs fence actions manually. */
#include "cli/call.h"
#include "cli/commands/change.h"
#include "cli/render/render.h"
#include "cli/node_name.h"
#include "cli/text.h"
#include "lib/util/clock.h"

#include <errno.h>
#include <string.h>

#define COMMAND_TIMEOUT_US    (300 * USEC_PER_SEC)
#define POWER_TEST_TIMEOUT_US (1200 * USEC_PER_SEC) /* Long enough for the node to boot. */
#define CONFIRM_OPTION	      "i-checked-that-it-is-off"

/* ---- status ---- */

/*
 * Returns the name that the fencing status has for a node, or NULL if `typed` is NULL. Exits with
 * an error if there is no such node.
 */
static const char *require_node(struct cli *cli, const json_t *fencing, const char *typed)
{
	const char *name = cli_match_node(cli, fencing, typed);

	if (name && !field_find_by_name(fencing, "nodes", name))
		cli_fail_exit(cli, CLI_FAILED, "NoSuchNode",
			      "there is no node '%s'. To list them: holdfast node list", name);
	return name;
}

static json_t *fetch_fence_status(struct cli *cli)
{
	return call_read_only_method(cli, "FenceStatus");
}

/* Returns whether the node is being fenced, or fencing it has failed or may not work. */
static bool has_fencing_problem(const json_t *row)
{
	return field_equals(row, "check", "Error") || *field_get_string(row, "fault") ||
	       (field_equals(row, "check", "Unknown") &&
		field_equals(row, "verification", "unverified") && !field_get_bool(row, "self")) ||
	       field_equals(row, "state", "delayed") || field_equals(row, "state", "running") ||
	       field_equals(row, "state", "failed");
}

static enum cli_exit show_fence_status(struct cli *cli, const struct cli_args *args)
{
	const struct render render = {
		.out = cli->out, .color = cli->color, .long_names = cli_has_option(args, "long")};
	json_t *fencing = fetch_fence_status(cli);
	const char *name = require_node(cli, fencing, args->arg[0]);
	enum cli_exit code = CLI_OK;
	const json_t *row;

	/* Reduce the reply to the named node. This function owns the reply and may modify it. */
	if (name)
		(void)json_object_set_new(
			fencing, "nodes",
			json_pack("[O]", field_find_by_name(fencing, "nodes", name)));
	field_each (row, fencing, "nodes")
		code = has_fencing_problem(row) ? CLI_FAILED : code;
	if (cli->json)
		cli_print_json(cli, fencing);
	else
		render_fence_status(&render, fencing);
	return code;
}

enum cli_exit cli_fence_status(struct cli *cli, const struct cli_args *args)
{
	return cli_show_once_or_periodically(cli, args, show_fence_status);
}

/* ---- history ---- */

enum cli_exit cli_fence_history(struct cli *cli, const struct cli_args *args)
{
	const struct render render = {
		.out = cli->out, .color = cli->color, .detail = cli_has_option(args, "detail")};
	json_int_t lines = (json_int_t)cli_option_number(cli, args, "lines");
	json_t *parameters = json_pack("{s:s*, s:o*}", "node", args->arg[0], "limit",
				       cli_has_option(args, "lines") ? json_integer(lines) : NULL);
	json_t *reply = call_agent(cli, "FenceHistory", parameters, CALL_TIMEOUT_US);

	if (cli->json)
		return cli_print_json(cli, reply);
	render_fence_history(&render, reply);
	return CLI_OK;
}

/* ---- Fence commands ---- */

static const struct fence_command power_test = {"FencePowerTest", "passed the power-cycle test",
						"Test by cutting the power of",
						"switched off and on again"};

/* Prints a line such as "n2: level 1: bmc2: off: ok, powered off (0.21 s)". */
static void print_fence_step(struct cli *cli, const char *server, const json_t *step)
{
	FILE *f = cli_progress_stream(cli);
	const char *text = field_get_string(step, "text");

	text_printf(f, "%s: level %lld: %s: %s: %s%s%s (%.2f s)\n", server,
		    field_get_int(step, "level"), field_get_string(step, "device"),
		    field_get_string(step, "step"), field_get_bool(step, "ok") ? "ok" : "FAILED",
		    *text ? ", " : "", text, field_get_double(step, "took_us") / 1e6);
	fflush(f);
}

/*
 * Prints the outcome as text. JSON output is left to the caller, which may combine several results.
 */
static enum cli_exit report_fence_result(struct cli *cli, const struct fence_command *command,
					 const char *server, const json_t *reply)
{
	const char *text = field_get_string(reply, "text");

	if (!field_equals(reply, "result", "confirmed") && !field_equals(reply, "result", "done")) {
		text_printf(cli->err, "holdfast: %s: %s: %s\n", server,
			    field_equals(reply, "result", "failed") ? "failed" : "no result",
			    *text ? text : "holdfastd stopped reporting");
		return CLI_FAILED;
	}
	if (!cli->json)
		text_printf(cli->out, "%s: %s (%.2f s)\n", server, command->done,
			    field_get_double(reply, "took_us") / 1e6);
	if (!cli->json && *text && strcmp(command->method, "FenceReset") == 0)
		text_printf(cli->out, "%s: %s\n", server, text);
	return CLI_OK;
}

/*
 * Runs a fence command against node `server` and prints its steps as they arrive. The last reply is
 * stored in *ret_last and belongs to the caller. *ret_last stays NULL if there was no result.
 */
static enum cli_exit execute_fence_command(struct cli *cli, const struct cli_args *args,
					   const char *server, json_t **ret_last)
{
	const struct fence_command *command = args->userdata;
	uint64_t usual_us = command == &power_test ? POWER_TEST_TIMEOUT_US : COMMAND_TIMEOUT_US;
	ha_time deadline = ha_time_add(clock_boottime(),
				       cli_option_duration_us(cli, args, "timeout", usual_us));
	json_t *level = command == &power_test && cli_has_option(args, "level")
				? json_integer((json_int_t)cli_option_number(cli, args, "level"))
				: NULL;
	_cleanup_client_ struct varlink_client *client = call_connect_agent(cli);
	json_t *last = NULL, *reply = NULL;
	int r;

	if (!client)
		return cli->failure;
	r = varlink_client_call_more(client, command->method,
				     json_pack("{s:s, s:o*}", "node", server, "level", level));
	while (r >= 0 && !*field_get_string(last, "result")) {
		r = varlink_client_next_reply(client, ha_time_since(deadline, clock_boottime()),
					      &reply);
		if (r <= 0)
			break;
		if (field_get_object(reply, "step"))
			print_fence_step(cli, server, field_get_object(reply, "step"));
		last = reply;
	}
	if (r == -ETIMEDOUT)
		return cli_report_error(
			cli, CLI_TIMEOUT, "Timeout",
			"node '%s': the fence operation has not finished in time, but may still "
			"complete. Check: holdfast fence history",
			server);
	if (r < 0)
		return call_report_error(cli, client, r);
	*ret_last = last;
	return report_fence_result(cli, command, server, last);
}

static json_t *fence_result_to_json(const char *server, const json_t *last)
{
	return json_pack("{s:s, s:s, s:s, s:I, s:s}", "node", server, "result",
			 field_get_string(last, "result"), "power", field_get_string(last, "power"),
			 "took_us", field_get_int(last, "took_us"), "text",
			 field_get_string(last, "text"));
}

static enum cli_exit run_fence_command_on_named_node(struct cli *cli, const struct cli_args *args)
{
	json_t *last = NULL;
	enum cli_exit code = execute_fence_command(cli, args, args->arg[0], &last);

	if (cli->json && last)
		cli_print_json(cli, fence_result_to_json(args->arg[0], last));
	return code;
}

/*
 * Tests all other nodes that have fence devices. The queried node is skipped because it never
 * fences itself.
 */
static enum cli_exit test_fence_devices_of_all_nodes(struct cli *cli, const struct cli_args *args)
{
	json_t *fencing = fetch_fence_status(cli), *results = json_array();
	struct cli nonfatal = cli_copy_nonfatal(cli);
	enum cli_exit code = CLI_OK, one;
	const json_t *row;
	size_t n = 0;

	field_each (row, fencing, "nodes") {
		const char *server = field_get_string(row, "name");
		json_t *last = NULL;

		if (json_array_size(field_get_array(row, "levels")) == 0 ||
		    field_get_bool(row, "self"))
			continue;
		n++;
		one = execute_fence_command(&nonfatal, args, server, &last);
		code = code == CLI_OK ? one : code;
		if (last)
			(void)json_array_append_new(results, fence_result_to_json(server, last));
	}
	if (n == 0)
		cli_fail_exit(cli, CLI_FAILED, "NoDevice",
			      "no fence device is configured for any of the other nodes");
	if (cli->json)
		cli_print_json(cli, json_pack("{s:O}", "tests", results));
	return code;
}

/* ---- off, on, reset, cycle ---- */

static void print_fence_devices(struct cli *cli, const json_t *target)
{
	const json_t *level, *device;

	field_each (level, target, "levels") {
		fputs(level_i > 0 ? ", else " : "  by ", cli->err);
		field_each (device, level, "devices")
			text_printf(cli->err, "%s%s", device_i > 0 ? " + " : "",
				    field_get_string(device, "name"));
	}
	fputs(json_array_size(field_get_array(target, "levels")) > 0 ? "\n" : "", cli->err);
}

/* Shows the consequences and asks for confirmation. */
static void confirm_fence_command(struct cli *cli, const struct cli_args *args)
{
	const struct fence_command *command = args->userdata;
	const json_t *fencing = fetch_fence_status(cli);
	const char *server = require_node(cli, fencing, args->arg[0]);
	const json_t *target = field_find_by_name(fencing, "nodes", server);
	const json_t *status = call_get_status(cli);

	text_printf(cli->err, "  node %s will be %s immediately, without stopping its services\n",
		    server, command->power);
	print_fence_devices(cli, target);
	if (field_get_bool(target, "member"))
		text_printf(cli->err, "  To stop it cleanly instead: holdfast node shutdown %s\n",
			    server);
	(void)confirm_print_group_impact(cli, status, server, "down");
	confirm_unless_yes(cli, args, "%s node %s", command->verb, server);
}

enum cli_exit cli_fence_power_command(struct cli *cli, const struct cli_args *args)
{
	const struct fence_command *command = args->userdata;

	if (command->verb && !cli_has_option(args, "yes"))
		confirm_fence_command(cli, args);
	return run_fence_command_on_named_node(cli, args);
}

static enum cli_exit test_fencing_by_power_cycle(struct cli *cli, const struct cli_args *args)
{
	struct cli_args test = *args;

	if (!args->arg[0])
		cli_fail_exit(
			cli, CLI_USAGE, "Usage",
			"--power-cycle needs the name of a node that runs no groups: holdfast "
			"fence test NODE --power-cycle");
	test.userdata = &power_test;
	if (!cli_has_option(args, "yes"))
		fputs("  If the fence devices are miswired, a different machine will lose power,\n"
		      "  possibly one that runs a service.\n",
		      cli->err);
	return cli_fence_power_command(cli, &test);
}

enum cli_exit cli_fence_test(struct cli *cli, const struct cli_args *args)
{
	if (cli_has_option(args, "power-cycle"))
		return test_fencing_by_power_cycle(cli, args);
	if (cli_has_option(args, "level"))
		cli_fail_exit(cli, CLI_USAGE, "Usage", "--level needs --power-cycle");
	return args->arg[0] ? run_fence_command_on_named_node(cli, args)
			    : test_fence_devices_of_all_nodes(cli, args);
}

/* ---- confirm ---- */

static _Noreturn void print_power_off_checklist_and_exit(struct cli *cli, const char *server)
{
	text_printf(
		cli->err,
		"You are about to confirm that %s is off. Holdfast cannot verify this. If the node "
		"is running,\n"
		"its groups will run on two nodes and may destroy their data. Check that:\n"
		"  - it has no power, according to the machine, its PDU or its hypervisor (a node "
		"that\n"
		"    merely does not respond may be hung and can resume),\n"
		"  - or it was reset after the cluster lost it, and holdfastd has not started "
		"since;\n"
		"  - nobody will power it on unexpectedly.\n"
		"Commands that it accepted since it lost contact with this node will be lost.\n",
		server);
	cli_fail_exit(cli, CLI_USAGE, "NotConfirmed",
		      "'fence confirm' needs --" CONFIRM_OPTION
		      ": holdfast fence confirm %s --" CONFIRM_OPTION,
		      server);
}

enum cli_exit cli_fence_confirm_node_off(struct cli *cli, const struct cli_args *args)
{
	const json_t *fencing = fetch_fence_status(cli);
	const char *server = cli_match_node(cli, fencing, args->arg[0]);
	bool alive = field_get_bool(field_find_by_name(fencing, "nodes", server), "alive");
	const json_t *reply;

	if (alive) /* Show the administrator any evidence that the node is still on. */
		text_printf(
			cli->err,
			"Node %s answers on the network, so it is probably powered on. To see why "
			"it is not a member: holdfast status\n",
			server);
	if (!cli_has_option(args, CONFIRM_OPTION))
		print_power_off_checklist_and_exit(cli, server);
	/*
	 * A node that answers on the network is probably on, so prompt again. Do not refuse
	 * outright, or forged packets could block the failover.
	 */
	if (alive && cli->interactive)
		confirm_prompt(cli, "--" CONFIRM_OPTION,
			       "Do you still want to confirm that the node is off");
	reply = call_agent(cli, "FenceConfirm", json_pack("{s:s}", "node", server),
			   60 * USEC_PER_SEC);
	text_printf(
		cli->err,
		"holdfast: any commands that %s accepted after losing contact with this node are "
		"lost\n",
		server);
	_cleanup_json_ json_t *after = call_get_status(cli);
	if (call_status_has_problem(after, "voters-absent"))
		fputs("holdfast: that does not give this node a quorum. To let it serve alone: "
		      "holdfast cluster force-quorum\n",
		      cli->err);
	if (cli->json)
		return cli_print_json(cli, json_pack("{s:s, s:s}", "node", server, "outcome",
						     field_get_string(reply, "outcome")));
	text_printf(cli->out, "%s: manually confirmed off\n", server);
	return CLI_OK;
}
