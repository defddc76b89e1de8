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
static enum cli_exit run(struct cli *cli, char *a, char *b, char *c, char *option)
{
	char *argv[12] = {(char *)"holdfast", a, b, c, (char *)"--yes", option};
	_cleanup_free_ char *text = NULL;
	int n = option ? 6 : 5;
	enum cli_exit code;
	size_t size = 0;
	FILE *out;

	argv[n++] = (char *)"--socket";
	argv[n++] = (char *)cli->socket;
	if (cli->host) {
		argv[n++] = (char *)"--host";
		argv[n++] = (char *)cli->host;
	}
	if (!cli->json)
		return cli_run(n, argv, cli->in, cli->out, cli->err);
	argv[n++] = (char *)"--json";
	out = open_memstream(&text, &size);
	if (!out)
		return cli_fail(cli, CLI_FAILED, "Error", "%s", strerror(errno));
	code = cli_run(n, argv, cli->in, out, cli->err);
	(void)fclose(out);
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

static enum cli_exit check(struct cli *cli, const json_t *status, const char *name)
{
	const json_t *server = field_find(status, "servers", name);

	if (!server)
		return cli_fail(cli, CLI_FAILED, "NoSuchNode",
				"there is no node %s. To list them: holdfast server list", name);
	if (json_array_size(json_object_get(status, "servers")) < 3)
		return cli_fail(
			cli, CLI_FAILED, "TooFewNodes",
			"without %s only one node would be left, which is no cluster. To put "
			"another machine in its place: holdfast node replace %s",
			name, name);
	if (field_bool(server, "self"))
		return cli_fail(cli, CLI_FAILED, "IsThisNode",
				"%s is the node that is asked. Run this on a node that stays",
				name);
	if (!is_there(server) && !is_out(server) && !field_is(server, "state", "left"))
		return cli_fail(
			cli, CLI_FAILED, "NotConfirmedOff",
			"%s is unreachable, and may still run groups. Start it; or, if it has no "
			"power: holdfast fence confirm %s",
			name, name);
	if (has_too_many_votes(status, server))
		return cli_fail(cli, CLI_FAILED, "TooManyVotes",
				"%s has %lld votes, too many to be removed in one step. First "
				"apply a configuration in which it has one vote less: holdfast "
				"config apply",
				name, (long long)field_integer(server, "votes"));
	return CLI_OK;
}

/* ---- doing it ---- */

/* All know that it runs nothing, and go on without it. */
static enum cli_exit wait_until_out(struct cli *cli, const char *name)
{
	ha_time end = ha_time_add(clock_boot(), PROOF_US);

	do {
		_cleanup_json_ json_t *status = NULL;
		enum cli_exit code = call_status(cli, &status);

		if (code == CLI_OK && !field_find(status, "servers", name))
			return cli_fail(cli, CLI_FAILED, "NoSuchNode",
					"%s was removed by another command meanwhile", name);
		if (code != CLI_OK || is_out(field_find(status, "servers", name)))
			return code;
		(void)poll(NULL, 0, LOOK_MS);
	} while (ha_time_before(clock_boot(), end));
	return cli_fail(
		cli, CLI_TIMEOUT, "NotConfirmedOff",
		"%s has stopped, but it is not confirmed that it runs nothing. Check: holdfast "
		"status",
		name);
}

static enum cli_exit new_text(struct cli *cli, const json_t *answer, int *ret_fd)
{
	*ret_fd = file_in_memory("without", field_string(answer, "text"),
				 strlen(field_string(answer, "text")));
	return *ret_fd < 0 ? cli_fail(cli, CLI_FAILED, "Error", "%s", strerror(-*ret_fd)) : CLI_OK;
}

/* What is left of purged volumes waits for that node, and names it. By number: names are reused. */
static enum cli_exit forget_purged(struct cli *cli, const json_t *answer)
{
	enum cli_exit code = CLI_OK;
	const json_t *id;

	field_each (id, answer, "purged") {
		_cleanup_json_ json_t *reply = NULL;
		json_t *volume = json_sprintf("%" JSON_INTEGER_FORMAT, json_integer_value(id));

		code = call_agent(cli, "VolumeDelete",
				  json_pack("{s:o, s:b}", "volume", volume, "forget", true),
				  FORGET_US, &reply);
		if (code != CLI_OK)
			break;
	}
	return code;
}

static enum cli_exit apply(struct cli *cli, const char *name, int fd)
{
	char path[32];
	enum cli_exit code;

	(void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
	code = run(cli, (char *)"config", (char *)"apply", path, NULL);
	if (code != CLI_OK)
		text_print(
			cli->err,
			"%s is stopped, but not removed. Repeat this command, or start it again: "
			"holdfast server start %s\n",
			name, name);
	return code;
}

enum cli_exit cli_node_remove(struct cli *cli, const struct cli_args *args)
{
	_cleanup_json_ json_t *status = NULL, *answer = NULL;
	_cleanup_close_ int fd = -1;
	const char *name = args->arg[0];
	enum cli_exit code = call_status(cli, &status);
	char question[128];
	bool there;

	if (code == CLI_OK)
		code = check(cli, status, name);
	if (code == CLI_OK)
		code = config_ask_changed(cli, "remove", "node", name, &answer);
	if (code == CLI_OK)
		code = new_text(cli, answer, &fd);
	if (code != CLI_OK)
		return code;
	there = is_there(field_find(status, "servers", name));
	if (!cli_has(args, "yes")) {
		if (there)
			(void)confirm_groups(cli, status, name, "leave");
		(void)snprintf(question, sizeof question, "Remove node %s", name);
		code = confirm_ask(cli, "--yes", question);
	}
	if (code == CLI_OK)
		code = forget_purged(cli, answer);
	if (code == CLI_OK && there)
		code = run(cli, (char *)"server", (char *)"stop", (char *)name, (char *)"--wait");
	if (code == CLI_OK)
		code = wait_until_out(cli, name);
	if (code == CLI_OK)
		code = apply(cli, name, fd);
	if (code != CLI_OK)
		return code;
	if (cli->json)
		return cli_print_json(cli, json_pack("{s:s}", "removed", name));
	text_print(cli->out, "%s was removed\n", name);
	return CLI_OK;
}
