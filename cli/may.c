/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * may reboot: whether a node can be away now. The coordinator gives the permit (rule O6), to one
 * node at a time; that no service would stop is looked at here, by what `simulate` says.
 */
#include "cli/call.h"
#include "cli/text.h"
#include "cli/tool.h"
#include "include/status.h"
#include "util/clock.h"

#include <errno.h>
#include <stdarg.h>
#include <string.h>
#include <unistd.h>

#define TIMEOUT_US (300 * USEC_PER_SEC)

struct may {
	struct cli *cli;
	const char *node;
	bool has; /* the permit */
	json_t *reasons;
	ha_time deadline;
};

static void __attribute__((format(printf, 2, 3))) because(struct may *m, const char *format, ...)
{
	char text[512];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(text, sizeof text, format, args);
	va_end(args);
	(void)json_array_append_new(m->reasons, status_text(text));
}

/* ---- whether ---- */

/* Another node that was told to stop is not back. */
static void ask_permit(struct may *m, const json_t *status)
{
	const json_t *server;

	field_each (server, status, "servers") {
		const char *name = field_string(server, "name");

		if (strcmp(name, m->node) != 0 && field_bool(server, "permit"))
			because(m,
				"node %s was stopped first and is not back. If it does not come "
				"back: holdfast may reboot %s --release",
				name, name);
	}
}

/* Rule L21: a node with slow heartbeats can neither take groups nor keep other leases alive. */
static void ask_delays(struct may *m, const json_t *status)
{
	const json_t *server;

	field_each (server, status, "servers")
		if (!field_is(server, "name", m->node) &&
		    field_integer(server, "lease_delay_us") > 0)
			because(m, "the heartbeats of node %s are too slow for a lease",
				field_string(server, "name"));
}

/* Whatever is on its way now could need this node. */
static void ask_groups(struct may *m, const json_t *status)
{
	const json_t *group;

	field_each (group, status, "groups")
		if (strstr(field_string(group, "status"), "Pending"))
			because(m, "group %s is starting or stopping", field_string(group, "name"));
}

/* The simulation has a perfect network, so it cannot show a connection that is only poor. */
static void ask_successor(struct may *m, const json_t *status, const json_t *group)
{
	const char *name = field_string(group, "after");
	const json_t *from = field_find(status, "servers", m->node);
	const json_t *to = field_find(status, "servers", name);

	if (field_is(from, "arbiter", "good") &&
	    (field_is(to, "arbiter", "unstable") || field_is(to, "arbiter", "lost")))
		because(m, "group %s would move to %s, which does not reach the arbiter reliably",
			field_string(group, "name"), name);
}

static void ask_future(struct may *m, const json_t *status)
{
	_cleanup_json_ json_t *future = tool_foresee(m->cli, "leave", m->node);
	const json_t *group;

	field_each (group, future, "groups") {
		bool moves = field_is(group, "before", m->node);

		if (*field_string(group, "before") &&
		    (!*field_string(group, "after") || (moves && field_bool(group, "unreachable"))))
			because(m, "%s", field_string(group, "text"));
		else if (moves)
			ask_successor(m, status, group);
	}
}

static void judge(struct may *m)
{
	_cleanup_json_ json_t *status = NULL;
	const json_t *server;

	json_array_clear(m->reasons);
	call_member(m->cli, m->cli->err);
	status = call_status(m->cli);
	server = field_find(status, "servers", m->node);
	if (!server)
		cli_fail(m->cli, CLI_FAILED, "NoSuchServer",
			 "there is no node '%s'. To list them: holdfast server list", m->node);
	m->has = field_bool(server, "permit") && field_is(server, "mode", "stopped");
	if (m->has)
		return;
	if (field_bool(server, "permit")) {
		because(m, "node %s is still stopping, or not well again since it was stopped",
			m->node);
		return;
	}
	ask_permit(m, status);
	ask_delays(m, status);
	if (!field_bool(status, "quorate"))
		because(m, "node %s has no quorum", field_string(status, "self"));
	else if (field_is(status, "mode", "suspended"))
		because(m, "groups do not move in maintenance mode. To end it: holdfast cluster "
			   "resume");
	else
		ask_groups(m, status);
	if (!json_array_size(m->reasons))
		ask_future(m, status);
}

/* ---- taking it ---- */

/* A refusal is a reason: the next try may find it gone. True: it may be carried out. */
static bool order(struct may *m, const char *method, uint64_t wait_us)
{
	_cleanup_client_ struct ctl_client *client = call_connect(m->cli);
	_cleanup_json_ json_t *reply = NULL;
	int r;

	if (!client)
		return false;
	r = ctl_client_call(
		client, method,
		json_pack("{s:s, s:b, s:b}", "server", m->node, "permit", 1, "wait", wait_us > 0),
		wait_us ?: TIMEOUT_US, &reply);
	if (r == -EREMOTEIO && strcmp(ctl_client_error(client), CTL_INTERFACE "Refused") == 0)
		because(m, "%s", field_string(ctl_client_error_parameters(client), "message"));
	else if (r < 0)
		(void)call_failed(m->cli, client, r);
	else if (field_bool(reply, "failed"))
		because(m, "%s", field_string(reply, "progress"));
	return r != -EREMOTEIO;
}

/* Groups that run on no other node yet. */
static size_t count_homeless(const json_t *before, const json_t *now)
{
	const json_t *group;
	size_t n = 0;

	field_each (group, before, "groups")
		n += field_is(group, "status", "Online") &&
		     !field_is(field_find(now, "groups", field_string(group, "name")), "status",
			       "Online");
	return n;
}

/* The groups of a node run elsewhere before its machine goes; where they do not, it comes back. */
static void take(struct may *m)
{
	ha_time now = clock_boot(), until = ha_time_max(ha_time_add(now, TIMEOUT_US), m->deadline);
	struct cli *cli = m->cli;
	_cleanup_json_ json_t *before = call_status(cli);
	bool moved = false, given;

	cli->goes_on = true; /* whatever goes wrong, the node is not left stopped */
	given = order(m, "ServerStop", ha_time_since(until, now));
	while (given && !cli->failure && !json_array_size(m->reasons) && !moved &&
	       !ha_time_reached(until, clock_boot())) {
		_cleanup_json_ json_t *status = NULL;

		call_member(cli, cli->err);
		status = call_status(cli);
		moved = status && count_homeless(before, status) == 0;
		if (!moved)
			(void)usleep(100000);
	}
	if (given && !moved) {
		(void)order(m, "ServerStart", 0);
		cli_fail(cli, CLI_FAILED, "NotMoved",
			 "a group of node %s did not stop, or did not start on another node, so "
			 "the node was started again. For the reason: holdfast status",
			 m->node);
	}
	if (cli->failure)
		cli_end(cli, cli->failure);
	cli->goes_on = false;
	m->has = moved;
}

/* ---- the command ---- */

static enum cli_exit say(struct may *m)
{
	bool may = json_array_size(m->reasons) == 0;

	if (m->cli->json) {
		cli_print_json(m->cli, json_pack("{s:s, s:b, s:b, s:O}", "server", m->node, "may",
						 may, "permit", m->has, "reasons", m->reasons));
		return may ? CLI_OK : CLI_FAILED;
	}
	text_print(m->cli->out,
		   m->has ? "node %s has the permit and may reboot\n"
		   : may  ? "node %s may reboot\n"
			  : "node %s has to stay:\n",
		   m->node);
	for (size_t i = 0; i < json_array_size(m->reasons); i++)
		text_print(m->cli->out, "  %s\n", json_string_value(json_array_get(m->reasons, i)));
	return may ? CLI_OK : CLI_FAILED;
}

/* With --wait until it may. */
static enum cli_exit run(struct may *m, const struct cli_args *args)
{
	for (bool told = false;; told = true) {
		judge(m);
		if (!json_array_size(m->reasons) && cli_has(args, "take") && !m->has)
			take(m);
		if (!json_array_size(m->reasons) || !cli_has(args, "wait") ||
		    ha_time_reached(m->deadline, clock_boot()))
			return say(m);
		if (!told)
			text_print(cli_progress(m->cli), "%s\n",
				   json_string_value(json_array_get(m->reasons, 0)));
		fflush(cli_progress(m->cli));
		(void)sleep(1);
	}
}

enum cli_exit cli_may_reboot(struct cli *cli, const struct cli_args *args)
{
	struct may m = {.cli = cli, .reasons = json_array()};

	m.deadline = ha_time_add(clock_boot(), cli_time(cli, args, "timeout", TIMEOUT_US));
	m.node = args->arg[0] ? args->arg[0] : field_string(call_status(cli), "self");
	if (!cli_has(args, "release"))
		return run(&m, args);
	call_member(cli, cli->err);
	(void)order(&m, "ServerStart", 0);
	if (json_array_size(m.reasons))
		cli_fail(cli, CLI_FAILED, "Refused", "refused: %s",
			 json_string_value(json_array_get(m.reasons, 0)));
	if (cli->json)
		return cli_print_json(cli, json_pack("{s:s, s:b}", "server", m.node, "permit", 0));
	text_print(cli->out, "node %s has no permit any more\n", m.node);
	return CLI_OK;
}
