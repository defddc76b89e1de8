/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast node remove` stops the node, then applies a configuration without it
 * (docs/design/protocol.md, J8).
 */
#include "cli/call.h"
#include "cli/commands/change.h"
#include "cli/commands/config.h"
#include "cli/text.h"
#include "cli/tool.h"
#include "include/status.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"

#include <errno.h>
#include <poll.h>
#include <string.h>

#define DOWN_CONFIRM_US (30 * USEC_PER_SEC)
/*
 * Timeout for removing a purged volume from the configuration. It is long because every node must
 * validate the change.
 */
#define FORGET_US (120 * USEC_PER_SEC)
#define POLL_MS	  100

/* ---- Running other holdfast commands ---- */

/*
 * Runs `holdfast A B C --yes` in a child process, with the same --socket and --host as this
 * command. With --json, the child's output is shown only if it fails.
 */
static enum cli_exit run_subcommand(struct cli *cli, const char *a, const char *b, const char *c,
				    const char *option)
{
	const char *argv[12] = {"holdfast", a, b, c, "--yes", "--socket", cli->socket};
	FILE *out = cli->json ? cli_capture_open() : cli->out;
	_cleanup_free_ char *text = NULL;
	enum cli_exit code;
	int n = 7;

	if (!out)
		return cli_report_error(cli, CLI_FAILED, "Error", "%s", strerror(errno));
	if (cli->host) {
		argv[n++] = "--host";
		argv[n++] = cli->host;
	}
	if (cli->json)
		argv[n++] = "--json";
	argv[n] = option;
	code = cli->run_nested((char **)argv, cli->in, out, cli->err);
	text = cli->json ? cli_capture_finish(out) : NULL;
	if (code != CLI_OK && text)
		fputs(text, cli->out);
	return code;
}

/* ---- Checks ---- */

static bool is_node_reachable_in_status(const json_t *server)
{
	return !field_equals(server, "state", "left") &&
	       !field_equals(server, "state", "unreachable") &&
	       !field_equals(server, "state", "unknown") &&
	       !field_equals(server, "state", "mismatch");
}

static bool is_node_confirmed_down(const json_t *server)
{
	return !is_node_reachable_in_status(server) &&
	       *field_get_string(server, "down_confirmation") &&
	       !field_equals(server, "down_confirmation", "not-confirmed");
}

/*
 * Returns whether the node has too many votes to be removed in one step. Every majority of the
 * configuration with the node must share a voter with every majority of the configuration without
 * the node (J2). The agents also check this condition, but only after the node has been stopped.
 */
static bool has_too_many_votes_to_remove(const json_t *status, const json_t *server)
{
	json_int_t all = field_get_int(status, "votes_total");

	return all / 2 + 1 + (all - field_get_int(server, "votes")) / 2 + 1 <= all;
}

static void check_node_removable(struct cli *cli, const json_t *status, const char *name)
{
	const json_t *server = field_find_by_name(status, "nodes", name);

	if (!server)
		cli_fail_exit(cli, CLI_FAILED, "NoSuchNode",
			      "there is no node %s. To list them: holdfast node list", name);
	if (json_array_size(json_object_get(status, "nodes")) < 3)
		cli_fail_exit(
			cli, CLI_FAILED, "TooFewNodes",
			"cannot remove %s: only one node would be left. To replace it with another "
			"machine: holdfast node replace %s",
			name, name);
	if (field_get_bool(server, "self"))
		cli_fail_exit(cli, CLI_FAILED, "IsThisNode",
			      "%s cannot remove itself. Run this command on another node", name);
	/* The cluster cannot stop a witness, and only an absent node can be removed (J8). */
	if (!status_node_runs_daemon(server) && is_node_reachable_in_status(server))
		cli_fail_exit(cli, CLI_FAILED, "WitnessInUse",
			      "witness %s still serves this cluster. First run on %s: "
			      "holdfast-witness remove %s",
			      name, name, field_get_string(status, "cluster"));
	if (!is_node_reachable_in_status(server) && !is_node_confirmed_down(server) &&
	    !field_equals(server, "state", "left"))
		cli_fail_exit(
			cli, CLI_FAILED, "NotConfirmedOff",
			"%s is unreachable and may still be running groups. Start it, or if it is "
			"powered off, run: holdfast fence confirm %s",
			name, name);
	if (has_too_many_votes_to_remove(status, server))
		cli_fail_exit(
			cli, CLI_FAILED, "TooManyVotes",
			"%s has %lld votes, too many to be removed in one step. First reduce its "
			"votes by one in the configuration, and run: holdfast config apply",
			name, (long long)field_get_int(server, "votes"));
}

/* ---- Removal ---- */

/* Waits until the cluster has confirmed that all groups on the node have stopped. */
static void wait_until_confirmed_down(struct cli *cli, const char *name)
{
	ha_time end = ha_time_add(clock_boottime(), DOWN_CONFIRM_US);

	do {
		_cleanup_json_ json_t *status = call_get_status(cli);

		if (!field_find_by_name(status, "nodes", name))
			cli_fail_exit(cli, CLI_FAILED, "NoSuchNode",
				      "%s was already removed by another command", name);
		if (is_node_confirmed_down(field_find_by_name(status, "nodes", name)))
			return;
		(void)poll(NULL, 0, POLL_MS);
	} while (ha_time_before(clock_boottime(), end));
	cli_fail_exit(cli, CLI_TIMEOUT, "NotConfirmedOff",
		      "%s has stopped, but its groups could not be confirmed as stopped. Check: "
		      "holdfast status",
		      name);
}

/*
 * Removes purged volumes that are still configured only because the departing node has not erased
 * its replica. Their entries would otherwise refer to a node that no longer exists. The volumes are
 * addressed by ID, because a new volume may have reused the name.
 */
static void drop_purged_volumes(struct cli *cli, const json_t *reply)
{
	const json_t *id;

	field_each (id, reply, "purged") {
		json_t *volume = json_sprintf("%" JSON_INTEGER_FORMAT, json_integer_value(id));

		(void)call_agent(cli, "VolumeDelete",
				 json_pack("{s:o, s:b}", "volume", volume, "forget", true),
				 FORGET_US);
	}
}

static void apply_config_without_node(struct cli *cli, const char *name, int fd)
{
	char path[32];
	enum cli_exit code;

	(void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
	code = run_subcommand(cli, "config", "apply", path, NULL);
	if (code == CLI_OK)
		return;
	text_printf(cli->err,
		    "%s is stopped, but not removed. Repeat this command, or start the node again: "
		    "holdfast node start %s\n",
		    name, name);
	cli_flush_and_exit(cli, code);
}

enum cli_exit cli_node_remove(struct cli *cli, const struct cli_args *args)
{
	const char *name = args->arg[0], *text;
	const json_t *status = call_get_status(cli), *reply;
	bool present = is_node_reachable_in_status(field_find_by_name(status, "nodes", name));
	enum cli_exit code;
	int fd;

	check_node_removable(cli, status, name);
	reply = config_edit_with_tool(cli, "remove", "node", name);
	text = field_get_string(reply, "text");
	fd = file_create_memfd("without", text, strlen(text));
	if (fd < 0)
		cli_fail_exit(cli, CLI_FAILED, "Error", "%s", strerror(-fd));
	if (field_get_bool(reply, "needs_manual_mode"))
		confirm_manual_mode(cli, args);
	if (present && !cli_has_option(args, "yes"))
		(void)confirm_print_group_impact(cli, status, name, "leave");
	confirm_unless_yes(cli, args, "Remove node %s", name);
	drop_purged_volumes(cli, reply);
	code = present ? run_subcommand(cli, "node", "stop", name, "--wait") : CLI_OK;
	if (code != CLI_OK)
		return code;
	wait_until_confirmed_down(cli, name);
	apply_config_without_node(cli, name, fd);
	if (cli->json)
		return cli_print_json(cli, json_pack("{s:s}", "removed", name));
	text_printf(cli->out, "%s was removed\n", name);
	return CLI_OK;
}
