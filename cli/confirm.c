/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a stop of servers does to what runs: said before it is done. */
#include "cli/call.h"
#include "cli/change.h"
#include "cli/text.h"
#include "cli/tool.h"
#include "include/status.h"

#include <string.h>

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

enum cli_exit confirm_change(struct cli *cli, const struct cli_args *args)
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
