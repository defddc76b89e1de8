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
	char node[64];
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

/* Whatever is on its way now could need this node. */
static void ask_groups(struct may *m, const json_t *status)
{
	const json_t *group;

	field_each (group, status, "groups")
		if (strstr(field_string(group, "status"), "Pending"))
			because(m, "group %s is starting or stopping", field_string(group, "name"));
}

static enum cli_exit ask_future(struct may *m)
{
	_cleanup_json_ json_t *future = NULL;
	enum cli_exit code = tool_foresee(m->cli, "leave", m->node, &future);
	const json_t *group;

	field_each (group, future, "groups")
		if (*field_string(group, "before") && !*field_string(group, "after"))
			because(m, "%s", field_string(group, "text"));
	return code;
}

static enum cli_exit judge(struct may *m)
{
	_cleanup_json_ json_t *status = NULL;
	const json_t *server;
	enum cli_exit code;

	json_array_clear(m->reasons);
	call_member(m->cli, m->cli->err);
	code = call_status(m->cli, &status);
	if (code != CLI_OK)
		return code;
	server = field_find(status, "servers", m->node);
	if (!server)
		return cli_fail(m->cli, CLI_FAILED, "NoSuchServer",
				"there is no node '%s'. To list them: holdfast server list",
				m->node);
	m->has = field_bool(server, "permit") && field_is(server, "mode", "stopped");
	if (m->has)
		return CLI_OK;
	if (field_bool(server, "permit")) {
		because(m, "node %s is still stopping, or not well again since it was stopped",
			m->node);
		return CLI_OK;
	}
	ask_permit(m, status);
	if (!field_bool(status, "quorate"))
		because(m, "node %s has no quorum", field_string(status, "self"));
	else if (field_is(status, "mode", "suspended"))
		because(m, "groups do not move in maintenance mode. To end it: holdfast cluster "
			   "resume");
	else
		ask_groups(m, status);
	return json_array_size(m->reasons) ? CLI_OK : ask_future(m);
}

/* ---- taking it ---- */

static void progress(const struct may *m, const char *text)
{
	FILE *f = m->cli->json ? m->cli->err : m->cli->out;

	text_print(f, "%s\n", text);
	fflush(f);
}

/* A refusal is a reason: the next try may find it gone. `ret_given`: it may be carried out. */
static enum cli_exit order(struct may *m, const char *method, uint64_t wait_us, bool *ret_given)
{
	_cleanup_client_ struct ctl_client *client = NULL;
	_cleanup_json_ json_t *reply = NULL;
	enum cli_exit code = call_connect(m->cli, &client);
	int r;

	*ret_given = false;
	if (code != CLI_OK)
		return code;
	r = ctl_client_call(
		client, method,
		json_pack("{s:s, s:b, s:b}", "server", m->node, "permit", 1, "wait", wait_us > 0),
		wait_us ?: TIMEOUT_US, &reply);
	*ret_given = r != -EREMOTEIO;
	if (r == -EREMOTEIO && strcmp(ctl_client_error(client), CTL_INTERFACE "Refused") == 0)
		because(m, "%s", field_string(ctl_client_error_parameters(client), "message"));
	else if (r < 0)
		return call_failed(m->cli, client, r);
	else if (field_bool(reply, "failed"))
		because(m, "%s", field_string(reply, "progress"));
	return CLI_OK;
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
static enum cli_exit take(struct may *m)
{
	_cleanup_json_ json_t *before = NULL;
	ha_time now = clock_boot(), until = ha_time_add(now, TIMEOUT_US);
	enum cli_exit code = call_status(m->cli, &before);
	bool moved = false, given = false;

	until = ha_time_max(until, m->deadline);
	if (code == CLI_OK)
		code = order(m, "ServerStop", ha_time_since(until, now), &given);
	if (!given)
		return code;
	while (code == CLI_OK && !json_array_size(m->reasons) && !moved &&
	       !ha_time_reached(until, clock_boot())) {
		_cleanup_json_ json_t *status = NULL;

		call_member(m->cli, m->cli->err);
		code = call_status(m->cli, &status);
		moved = code == CLI_OK && count_homeless(before, status) == 0;
		if (!moved)
			(void)usleep(100000);
	}
	if (moved)
		return CLI_OK;
	(void)order(m, "ServerStart", 0, &given);
	return cli_fail(m->cli, CLI_FAILED, "NotMoved",
			"a group of node %s did not stop, or did not start on another node, so the "
			"node was started again. For the reason: holdfast status",
			m->node);
}

/* ---- the command ---- */

static enum cli_exit say(struct may *m, bool may)
{
	if (m->cli->json) {
		enum cli_exit code = cli_print_json(
			m->cli, json_pack("{s:s, s:b, s:b, s:O}", "server", m->node, "may", may,
					  "permit", m->has, "reasons", m->reasons));

		return code == CLI_OK && !may ? CLI_FAILED : code;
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

/* With --wait until it may. What goes wrong meanwhile has been said. */
static enum cli_exit run(struct may *m, const struct cli_args *args)
{
	bool waits = cli_has(args, "wait"), told = false, may;
	enum cli_exit code;

	for (;;) {
		code = judge(m);
		may = code == CLI_OK && json_array_size(m->reasons) == 0;
		if (may && cli_has(args, "take") && !m->has) {
			code = take(m);
			may = json_array_size(m->reasons) == 0;
			m->has = code == CLI_OK && may;
		}
		if (!waits || may || code != CLI_OK)
			break;
		if (ha_time_reached(m->deadline, clock_boot()))
			break;
		if (!told)
			progress(m, json_string_value(json_array_get(m->reasons, 0)));
		told = true;
		(void)sleep(1);
	}
	return code == CLI_OK ? say(m, may) : code;
}

/* Without a name the node that is asked. */
static enum cli_exit find_node(struct may *m, const char *name)
{
	_cleanup_json_ json_t *status = NULL;
	enum cli_exit code = name ? CLI_OK : call_status(m->cli, &status);

	(void)snprintf(m->node, sizeof m->node, "%s", name ? name : field_string(status, "self"));
	return code;
}

enum cli_exit cli_may_reboot(struct cli *cli, const struct cli_args *args)
{
	_cleanup_json_ json_t *reasons = json_array();
	struct may m = {.cli = cli, .reasons = reasons};
	uint64_t timeout_us = TIMEOUT_US;
	bool given;
	enum cli_exit code = cli_time(cli, args, "timeout", &timeout_us);

	m.deadline = ha_time_add(clock_boot(), timeout_us);
	if (code == CLI_OK)
		code = find_node(&m, args->arg[0]);
	if (code != CLI_OK || !cli_has(args, "release"))
		return code == CLI_OK ? run(&m, args) : code;
	call_member(cli, cli->err);
	code = order(&m, "ServerStart", 0, &given);
	if (code == CLI_OK && json_array_size(reasons))
		return cli_fail(cli, CLI_FAILED, "Refused", "refused: %s",
				json_string_value(json_array_get(reasons, 0)));
	if (code == CLI_OK && !cli->json)
		text_print(cli->out, "node %s has no permit any more\n", m.node);
	return code == CLI_OK && cli->json
		       ? cli_print_json(cli, json_pack("{s:s, s:b}", "server", m.node, "permit", 0))
		       : code;
}
