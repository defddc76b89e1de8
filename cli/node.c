/* SPDX-License-Identifier: GPL-3.0-or-later */
/* node remove: the node stops, and the others take a configuration without it (docs/protocol.md,
 * J8). */
#include "cli/call.h"
#include "cli/change.h"
#include "cli/config.h"
#include "cli/text.h"
#include "cli/tool.h"
#include "include/status.h"
#include "util/clock.h"
#include "util/file.h"

#include <errno.h>
#include <poll.h>
#include <string.h>

#define PROOF_US  (30 * USEC_PER_SEC)
#define FORGET_US (120 * USEC_PER_SEC) /* every node checks the configuration */
#define LOOK_MS	  100

/* ---- commands of this program ---- */

/* With our own socket and host. What it prints for programs is left out unless it fails. */
static enum cli_exit run(struct cli *cli, const char *a, const char *b, const char *c,
			 const char *option)
{
	const char *argv[12] = {"holdfast", a, b, c, "--yes", "--socket", cli->socket};
	FILE *out = cli->json ? cli_capture() : cli->out;
	_cleanup_free_ char *text = NULL;
	enum cli_exit code;
	int n = 7;

	if (!out)
		return cli_trouble(cli, CLI_FAILED, "Error", "%s", strerror(errno));
	if (cli->host) {
		argv[n++] = "--host";
		argv[n++] = cli->host;
	}
	if (cli->json)
		argv[n++] = "--json";
	argv[n] = option;
	code = cli_run_apart((char **)argv, cli->in, out, cli->err);
	text = cli->json ? cli_captured(out) : NULL;
	if (code != CLI_OK && text)
		fputs(text, cli->out);
	return code;
}

/* ---- whether it can be removed ---- */

static bool is_there(const json_t *server)
{
	return !field_is(server, "state", "left") && !field_is(server, "state", "silent") &&
	       !field_is(server, "state", "unknown") && !field_is(server, "state", "mismatch");
}

static bool is_out(const json_t *server)
{
	return !is_there(server) && !field_is(server, "proof", "not-confirmed");
}

/* As the agents will judge it when the node has stopped already: every majority with it has a voter
 * in common with every one without it (rule J2). */
static bool has_too_many_votes(const json_t *status, const json_t *server)
{
	json_int_t all = field_integer(status, "votes_total");

	return all / 2 + 1 + (all - field_integer(server, "votes")) / 2 + 1 <= all;
}

static void check(struct cli *cli, const json_t *status, const char *name)
{
	const json_t *server = field_find(status, "servers", name);

	if (!server)
		cli_fail(cli, CLI_FAILED, "NoSuchNode",
			 "there is no node %s. To list them: holdfast server list", name);
	if (json_array_size(json_object_get(status, "servers")) < 3)
		cli_fail(cli, CLI_FAILED, "TooFewNodes",
			 "without %s only one node would be left, which is no cluster. To put "
			 "another machine in its place: holdfast node replace %s",
			 name, name);
	if (field_bool(server, "self"))
		cli_fail(cli, CLI_FAILED, "IsThisNode",
			 "%s is the node that is asked. Run this on a node that stays", name);
	if (!is_there(server) && !is_out(server) && !field_is(server, "state", "left"))
		cli_fail(cli, CLI_FAILED, "NotConfirmedOff",
			 "%s is unreachable, and may still run groups. Start it; or, if it has no "
			 "power: holdfast fence confirm %s",
			 name, name);
	if (has_too_many_votes(status, server))
		cli_fail(cli, CLI_FAILED, "TooManyVotes",
			 "%s has %lld votes, too many to be removed in one step. First "
			 "apply a configuration in which it has one vote less: holdfast "
			 "config apply",
			 name, (long long)field_integer(server, "votes"));
}

/* ---- doing it ---- */

/* All know that it runs nothing, and go on without it. */
static void wait_until_out(struct cli *cli, const char *name)
{
	ha_time end = ha_time_add(clock_boot(), PROOF_US);

	do {
		_cleanup_json_ json_t *status = call_status(cli);

		if (!field_find(status, "servers", name))
			cli_fail(cli, CLI_FAILED, "NoSuchNode",
				 "%s was removed by another command meanwhile", name);
		if (is_out(field_find(status, "servers", name)))
			return;
		(void)poll(NULL, 0, LOOK_MS);
	} while (ha_time_before(clock_boot(), end));
	cli_fail(cli, CLI_TIMEOUT, "NotConfirmedOff",
		 "%s has stopped, but it is not confirmed that it runs nothing. Check: holdfast "
		 "status",
		 name);
}

/* What is left of purged volumes waits for that node, and names it. By number: names are reused. */
static void forget_purged(struct cli *cli, const json_t *answer)
{
	const json_t *id;

	field_each (id, answer, "purged") {
		json_t *volume = json_sprintf("%" JSON_INTEGER_FORMAT, json_integer_value(id));

		(void)call_agent(cli, "VolumeDelete",
				 json_pack("{s:o, s:b}", "volume", volume, "forget", true),
				 FORGET_US);
	}
}

static void apply(struct cli *cli, const char *name, int fd)
{
	char path[32];
	enum cli_exit code;

	(void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
	code = run(cli, "config", "apply", path, NULL);
	if (code == CLI_OK)
		return;
	text_print(
		cli->err,
		"%s is stopped, but not removed. Repeat this command, or start it again: holdfast"
		" server start %s\n",
		name, name);
	cli_end(cli, code);
}

enum cli_exit cli_node_remove(struct cli *cli, const struct cli_args *args)
{
	const char *name = args->arg[0], *text;
	const json_t *status = call_status(cli), *answer;
	bool there = is_there(field_find(status, "servers", name));
	enum cli_exit code;
	int fd;

	check(cli, status, name);
	answer = config_ask_changed(cli, "remove", "node", name);
	text = field_string(answer, "text");
	fd = file_in_memory("without", text, strlen(text));
	if (fd < 0)
		cli_fail(cli, CLI_FAILED, "Error", "%s", strerror(-fd));
	if (there && !cli_has(args, "yes"))
		(void)confirm_groups(cli, status, name, "leave");
	confirm(cli, args, "Remove node %s", name);
	forget_purged(cli, answer);
	code = there ? run(cli, "server", "stop", name, "--wait") : CLI_OK;
	if (code != CLI_OK)
		return code;
	wait_until_out(cli, name);
	apply(cli, name, fd);
	if (cli->json)
		return cli_print_json(cli, json_pack("{s:s}", "removed", name));
	text_print(cli->out, "%s was removed\n", name);
	return CLI_OK;
}
