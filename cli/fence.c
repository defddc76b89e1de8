/* SPDX-License-Identifier: GPL-3.0-or-later */
/* holdfast fence: what could switch servers off, and doing it by hand. */
#include "cli/call.h"
#include "cli/change.h"
#include "cli/render.h"
#include "cli/text.h"
#include "util/clock.h"

#include <errno.h>
#include <string.h>

#define ORDER_TIMEOUT_US      (300 * USEC_PER_SEC)
#define POWER_TEST_TIMEOUT_US (1200 * USEC_PER_SEC) /* the node has to boot */
#define CONFIRM_OPTION	      "i-checked-that-it-is-off"

/* ---- status ---- */

/* `name` NULL: of all servers; else there is this one. */
static json_t *fence_status(struct cli *cli, const char *name)
{
	json_t *fencing = call_for_state(cli, "FenceStatus");

	if (name && !field_find(fencing, "servers", name))
		cli_fail(cli, CLI_FAILED, "NoSuchServer",
			 "there is no node '%s'. To list them: holdfast server list", name);
	return fencing;
}

/* One that could not be fenced, or is being. */
static bool is_bad(const json_t *row)
{
	return field_is(row, "check", "Error") || *field_string(row, "fault") ||
	       (field_is(row, "check", "Unknown") && field_is(row, "verification", "unverified") &&
		!field_bool(row, "self")) ||
	       field_is(row, "state", "delayed") || field_is(row, "state", "running") ||
	       field_is(row, "state", "failed");
}

static enum cli_exit show_status(struct cli *cli, const struct cli_args *args)
{
	const char *name = args->arg[0];
	const struct render render = {
		.out = cli->out, .color = cli->color, .long_names = cli_has(args, "long")};
	json_t *fencing = fence_status(cli, name);
	enum cli_exit code = CLI_OK;
	const json_t *row;

	if (name) /* of a reply of ours alone */
		(void)json_object_set_new(fencing, "servers",
					  json_pack("[O]", field_find(fencing, "servers", name)));
	field_each (row, fencing, "servers")
		code = is_bad(row) ? CLI_FAILED : code;
	if (cli->json)
		cli_print_json(cli, fencing);
	else
		render_fence(&render, fencing);
	return code;
}

enum cli_exit cli_fence_status(struct cli *cli, const struct cli_args *args)
{
	return watch_show(cli, args, show_status);
}

/* ---- history ---- */

enum cli_exit cli_fence_history(struct cli *cli, const struct cli_args *args)
{
	const struct render render = {
		.out = cli->out, .color = cli->color, .detail = cli_has(args, "detail")};
	json_int_t lines = (json_int_t)cli_number(cli, args, "lines");
	json_t *parameters = json_pack("{s:s*, s:o*}", "server", args->arg[0], "limit",
				       cli_has(args, "lines") ? json_integer(lines) : NULL);
	json_t *reply = call_agent(cli, "FenceHistory", parameters, CALL_TIMEOUT_US);

	if (cli->json)
		return cli_print_json(cli, reply);
	render_fence_history(&render, reply);
	return CLI_OK;
}

/* ---- orders ---- */

static const struct fence_order power_test = {"FencePowerTest", "passed the power-cycle test",
					      "Test by cutting the power of",
					      "switched off and on again"};

/* "n2: level 1: bmc2: off: ok, powered off (0.21 s)" */
static void step_line(struct cli *cli, const char *server, const json_t *step)
{
	FILE *f = cli_progress(cli);
	const char *text = field_string(step, "text");

	text_print(f, "%s: level %lld: %s: %s: %s%s%s (%.2f s)\n", server,
		   field_integer(step, "level"), field_string(step, "device"),
		   field_string(step, "step"), field_bool(step, "ok") ? "ok" : "FAILED",
		   *text ? ", " : "", text, field_number(step, "took_us") / 1e6);
	fflush(f);
}

/* Says how it ended; to programs in a list of their own, if there are several. */
static enum cli_exit order_ended(struct cli *cli, const struct fence_order *order,
				 const char *server, const json_t *reply)
{
	const char *text = field_string(reply, "text");

	if (!field_is(reply, "result", "confirmed") && !field_is(reply, "result", "done")) {
		text_print(cli->err, "holdfast: %s: %s: %s\n", server,
			   field_is(reply, "result", "failed") ? "failed" : "no result",
			   *text ? text : "holdfastd stopped reporting");
		return CLI_FAILED;
	}
	if (!cli->json)
		text_print(cli->out, "%s: %s (%.2f s)\n", server, order->done,
			   field_number(reply, "took_us") / 1e6);
	if (!cli->json && *text && strcmp(order->method, "FenceReset") == 0)
		text_print(cli->out, "%s: %s\n", server, text);
	return CLI_OK;
}

/* Steps as they come. *ret_last (NULL: it came to no result) is the caller's. */
static enum cli_exit order_run(struct cli *cli, const struct cli_args *args, const char *server,
			       json_t **ret_last)
{
	const struct fence_order *order = args->with;
	uint64_t usual_us = order == &power_test ? POWER_TEST_TIMEOUT_US : ORDER_TIMEOUT_US;
	ha_time deadline = ha_time_add(clock_boot(), cli_time(cli, args, "timeout", usual_us));
	json_t *level = order == &power_test && cli_has(args, "level")
				? json_integer((json_int_t)cli_number(cli, args, "level"))
				: NULL;
	_cleanup_client_ struct ctl_client *client = call_connect(cli);
	json_t *last = NULL, *reply = NULL;
	int r;

	if (!client)
		return cli->failure;
	r = ctl_client_call_more(client, order->method,
				 json_pack("{s:s, s:o*}", "server", server, "level", level));
	while (r >= 0 && !*field_string(last, "result")) {
		r = ctl_client_next(client, ha_time_since(deadline, clock_boot()), &reply);
		if (r <= 0)
			break;
		if (field_object(reply, "step"))
			step_line(cli, server, field_object(reply, "step"));
		last = reply;
	}
	if (r == -ETIMEDOUT)
		return cli_trouble(
			cli, CLI_TIMEOUT, "Timeout",
			"node '%s': not finished in time. The command may still be carried out. "
			"Check: holdfast fence history",
			server);
	if (r < 0)
		return call_failed(cli, client, r);
	*ret_last = last;
	return order_ended(cli, order, server, last);
}

static json_t *result_json(const char *server, const json_t *last)
{
	return json_pack("{s:s, s:s, s:s, s:I, s:s}", "server", server, "result",
			 field_string(last, "result"), "power", field_string(last, "power"),
			 "took_us", field_integer(last, "took_us"), "text",
			 field_string(last, "text"));
}

static enum cli_exit order_one(struct cli *cli, const struct cli_args *args)
{
	json_t *last = NULL;
	enum cli_exit code = order_run(cli, args, args->arg[0], &last);

	if (cli->json && last)
		cli_print_json(cli, result_json(args->arg[0], last));
	return code;
}

/* All others that have devices: whoever is asked would not fence itself. */
static enum cli_exit test_all(struct cli *cli, const struct cli_args *args)
{
	json_t *fencing = fence_status(cli, NULL), *results = json_array();
	struct cli trying = cli_trying(cli);
	enum cli_exit code = CLI_OK, one;
	const json_t *row;
	size_t n = 0;

	field_each (row, fencing, "servers") {
		const char *server = field_string(row, "name");
		json_t *last = NULL;

		if (json_array_size(field_array(row, "levels")) == 0 || field_bool(row, "self"))
			continue;
		n++;
		one = order_run(&trying, args, server, &last);
		code = code == CLI_OK ? one : code;
		if (last)
			(void)json_array_append_new(results, result_json(server, last));
	}
	if (n == 0)
		cli_fail(cli, CLI_FAILED, "NoDevice",
			 "no other node has a fencing device in the configuration");
	if (cli->json)
		cli_print_json(cli, json_pack("{s:O}", "tests", results));
	return code;
}

/* ---- off, on, reset, cycle ---- */

static void print_devices(struct cli *cli, const json_t *target)
{
	const json_t *level, *device;

	field_each (level, target, "levels") {
		fputs(level_i > 0 ? ", else " : "  by ", cli->err);
		field_each (device, level, "devices")
			text_print(cli->err, "%s%s", device_i > 0 ? " + " : "",
				   field_string(device, "name"));
	}
	fputs(json_array_size(field_array(target, "levels")) > 0 ? "\n" : "", cli->err);
}

/* What will happen, and the question. */
static void order_confirm(struct cli *cli, const struct cli_args *args)
{
	const struct fence_order *order = args->with;
	const char *server = args->arg[0];
	const json_t *target = field_find(fence_status(cli, server), "servers", server);
	const json_t *status = call_status(cli);

	text_print(cli->err, "  node %s will be %s at once; its programs are not stopped before\n",
		   server, order->power);
	print_devices(cli, target);
	if (field_bool(target, "member"))
		text_print(cli->err, "  To stop it cleanly instead: holdfast server shutdown %s\n",
			   server);
	(void)confirm_groups(cli, status, server, "down");
	confirm(cli, args, "%s node %s", order->verb, server);
}

enum cli_exit cli_fence_order(struct cli *cli, const struct cli_args *args)
{
	const struct fence_order *order = args->with;

	if (order->verb && !cli_has(args, "yes"))
		order_confirm(cli, args);
	return order_one(cli, args);
}

static enum cli_exit test_by_power_cycle(struct cli *cli, const struct cli_args *args)
{
	struct cli_args test = *args;

	if (!args->arg[0])
		cli_fail(cli, CLI_USAGE, "Usage",
			 "--power-cycle needs the name of a standby node: holdfast fence test NODE "
			 "--power-cycle");
	test.with = &power_test;
	if (!cli_has(args, "yes"))
		fputs("  If the devices are wired wrongly, another machine loses its power\n"
		      "  instead, possibly one that runs a service.\n",
		      cli->err);
	return cli_fence_order(cli, &test);
}

enum cli_exit cli_fence_test(struct cli *cli, const struct cli_args *args)
{
	if (cli_has(args, "power-cycle"))
		return test_by_power_cycle(cli, args);
	if (cli_has(args, "level"))
		cli_fail(cli, CLI_USAGE, "Usage", "--level needs --power-cycle");
	return args->arg[0] ? order_one(cli, args) : test_all(cli, args);
}

/* ---- confirm ---- */

static _Noreturn void not_checked(struct cli *cli, const char *server)
{
	text_print(cli->err,
		   "You are about to confirm that %s is off. Nothing will check that. If the node "
		   "runs, its groups\n"
		   "will run twice and destroy their data. Check at the machine itself that:\n"
		   "  - it has no power (look at the machine, its power strip or its hypervisor; "
		   "that it\n"
		   "    does not answer is not enough, since a node that hangs may continue)\n"
		   "  - or it was reset after the cluster lost it, and holdfastd has not started "
		   "since\n"
		   "  - nobody will switch it on without knowing\n"
		   "Commands that it accepted since it lost contact with this node will be lost.\n",
		   server);
	cli_fail(cli, CLI_USAGE, "NotConfirmed",
		 "'fence confirm' needs --" CONFIRM_OPTION
		 ": holdfast fence confirm %s --" CONFIRM_OPTION,
		 server);
}

enum cli_exit cli_fence_confirm(struct cli *cli, const struct cli_args *args)
{
	const char *server = args->arg[0];
	bool alive = field_bool(field_find(fence_status(cli, NULL), "servers", server), "alive");
	const json_t *reply;

	if (alive) /* whoever is about to say that it is off should know what speaks against it */
		text_print(cli->err,
			   "Node %s answers on the network, so it probably has power. For the "
			   "reason why it is missing: holdfast status\n",
			   server);
	if (!cli_has(args, CONFIRM_OPTION))
		not_checked(cli, server);
	if (alive && cli->interactive) /* it may be forged: no more than a question */
		confirm_ask(cli, "--" CONFIRM_OPTION, "Confirm all the same that it is off");
	reply = call_agent(cli, "FenceConfirm", json_pack("{s:s}", "server", server),
			   60 * USEC_PER_SEC);
	text_print(cli->err,
		   "holdfast: commands that %s accepted since it lost contact with this node are "
		   "lost\n",
		   server);
	if (cli->json)
		return cli_print_json(cli, json_pack("{s:s, s:s}", "server", server, "answer",
						     field_string(reply, "answer")));
	text_print(cli->out, "%s: confirmed off by you\n", server);
	return CLI_OK;
}
