/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast postgres set` and `reset` (docs/design/postgres-admin.md, U54). */
#include "cli/commands/change.h"
#include "cli/commands/postgres.h"
#include "lib/util/clock.h"

#include <ctype.h>
#include <poll.h>
#include <string.h>

#define SYNC_TIMEOUT_US (600 * USEC_PER_SEC)
/*
 * Lowering a limit such as max_connections on a standby may take several attempts, because the
 * standby must first replay the primary's change.
 */
#define LOWERING_ATTEMPTS 3

struct setting_change {
	struct postgres_command command;
	json_t *settings; /* Maps each name to its value, or to null for a reset. */
	json_t *previous[NODES_MAX];
	json_t *restarted; /* Names of the restarted nodes, in order. */
	uint64_t timeout_us;
	/* Whether the command may continue if a server is down, and whether one is (U54). */
	bool may_be_down, is_down;
};

static json_t *parse_settings(struct cli *cli, const struct cli_args *args, bool reset)
{
	json_t *settings = json_object();

	for (size_t i = 0; i < CLI_ARGS_MAX && args->arg[i]; i++) {
		const char *text = args->arg[i];
		size_t n = strcspn(text, "=");
		char name[128] = "";

		for (size_t k = 0; k < n && n < sizeof name; k++)
			name[k] = (char)tolower((unsigned char)text[k]);
		if (!*name || (text[n] == '=') == reset ||
		    json_object_set_new(settings, name,
					reset ? json_null() : json_string(text + n + 1)) < 0)
			cli_usage_error(cli, "'%s' is not %s", text,
					reset ? "the name of a setting" : "of the form NAME=VALUE");
	}
	return settings;
}

static const json_t *choose_database(struct cli *cli, const json_t *status, const char *name)
{
	const json_t *databases = field_get_array(status, "databases");

	if (!name && json_array_size(databases) > 1)
		cli_usage_error(cli, "there are several databases. Choose one with --database");
	if (!name && !json_array_size(databases))
		cli_fail_exit(cli, CLI_FAILED, "NoSuchDatabase",
			      "there is no database. To create one: holdfast postgres create");
	return name ? postgres_require_database(cli, status, name) : json_array_get(databases, 0);
}

static json_t *run_settings_step(struct setting_change *change, size_t node, const char *step)
{
	return postgres_run_step(&change->command, node, step,
				 json_pack("{s:O, s:b, s:b, s:b}", "settings", change->settings,
					   "verify", !change->is_down, "primary", node == 0,
					   "may_be_down", change->may_be_down));
}

/* Validates the settings on all nodes. Returns true if any of the settings needs a restart. */
static bool check_all_nodes(struct setting_change *change)
{
	bool restart = false;

	for (size_t n = 0; n < change->command.n_nodes; n++) {
		const json_t *output = run_settings_step(change, n, "check-settings");

		change->previous[n] = json_object_get(output, "previous");
		change->is_down |= field_get_bool(output, "down");
		restart |= json_array_size(field_get_array(output, "need_restart")) > 0;
	}
	if (postgres_count_problems(&change->command))
		postgres_fail_exit(&change->command, "CheckFailed", "nothing was changed");
	return restart;
}

static void revert_and_exit_on_problem(struct setting_change *change)
{
	struct postgres_command *command = &change->command;
	size_t problems = postgres_count_problems(command);

	if (!problems)
		return;
	if (change->is_down) /* The previous values of a server that is down are unknown. */
		postgres_fail_exit(command, "Incomplete",
				   "not all nodes have stored the change. Repeat this command");
	for (size_t n = 0; n < command->n_nodes; n++)
		(void)postgres_run_step(command, n, "write-settings",
					json_pack("{s:O?}", "settings", change->previous[n]));
	if (postgres_count_problems(command) > problems)
		postgres_fail_exit(
			command, "Incomplete",
			"the change failed and could not be reverted on all nodes. Repeat the "
			"command when all nodes are available");
	postgres_fail_exit(
		command, "Reverted",
		json_array_size(change->restarted)
			? "the change was reverted in the files of all nodes. Servers that have "
			  "restarted keep the new values until their next restart"
			: "the change was reverted on all nodes");
}

/* Waits until all replicas are in sync. On failure, records a problem and returns false. */
static bool wait_until_in_sync(struct setting_change *change)
{
	struct postgres_command *command = &change->command;
	ha_time end = ha_time_add(clock_boottime(), change->timeout_us);
	struct cli quiet = cli_copy_quiet(command->cli);

	do {
		_cleanup_json_ json_t *status = call_get_status(&quiet);
		const json_t *database = field_find_by_name(status, "databases", command->name);
		const char *primary = field_get_string(database, "current");

		if (*primary && strcmp(primary, command->nodes[0]) != 0) {
			postgres_add_problem(command, "%s has become the primary during the change",
					     primary);
			return false;
		}
		if (field_equals(database, "status", "Normal"))
			return true;
		(void)poll(NULL, 0, POSTGRES_POLL_MS);
	} while (ha_time_before(clock_boottime(), end));
	postgres_add_problem(command, "timed out after %s waiting for the replicas to be in sync",
			     text_duration((int64_t)change->timeout_us));
	return false;
}

static bool is_restart_pending(struct setting_change *change, size_t node)
{
	return !postgres_count_problems(&change->command) &&
	       json_array_size(field_get_array(run_settings_step(change, node, "get-pending"),
					       "pending")) > 0;
}

static void restart_server(struct setting_change *change, size_t node)
{
	struct postgres_command *command = &change->command;

	if (!wait_until_in_sync(change))
		return;
	postgres_print_progress(command, "restarting the %s on %s\n", node ? "standby" : "primary",
				command->nodes[node]);
	(void)run_settings_step(change, node, "restart-server");
	if (!postgres_count_problems(command))
		(void)json_array_append_new(change->restarted, json_string(command->nodes[node]));
}

/*
 * Performs a rolling restart, standbys first. PostgreSQL requires limits such as max_connections to
 * be at least as high on a standby as on the primary. With this order, a value that prevents
 * startup is also caught before it affects the primary. When a limit is lowered, the standbys are
 * restarted again after the primary (U55).
 */
static void restart_all_servers(struct setting_change *change)
{
	struct postgres_command *command = &change->command;

	for (size_t n = command->n_nodes; n-- > 0;)
		if (is_restart_pending(change, n))
			restart_server(change, n);
	revert_and_exit_on_problem(change);
	for (size_t n = 0; n < command->n_nodes; n++)
		for (int attempt = 0; is_restart_pending(change, n); attempt++)
			if (n && attempt < LOWERING_ATTEMPTS)
				restart_server(change, n);
			else
				postgres_add_problem(command,
						     "%s: the server still uses the old value",
						     command->nodes[n]);
	if (postgres_count_problems(command) || !wait_until_in_sync(change))
		postgres_fail_exit(command, "Incomplete",
				   "all nodes have stored the change, but the rolling restart is "
				   "incomplete. Repeat this command");
}

static enum cli_exit change_settings(struct cli *cli, const struct cli_args *args, bool reset)
{
	struct setting_change change = {
		.settings = parse_settings(cli, args, reset),
		.restarted = json_array(),
		.timeout_us = cli_option_duration_us(cli, args, "timeout", SYNC_TIMEOUT_US)};
	struct postgres_command *command = &change.command;
	const json_t *status = call_get_status(cli), *replica;
	const json_t *database = choose_database(cli, status, cli_option_value(args, "database"));
	const char *primary = field_get_string(database, "current");
	bool restart, deferred;

	*command = postgres_begin_command(cli, field_get_string(database, "name"), status);
	change.may_be_down = reset || !*primary || field_equals(database, "status", "Error");
	if (*primary)
		postgres_add_node(command, primary);
	field_each (replica, database, "replicas")
		if (!field_equals(replica, "node", primary))
			postgres_add_node(command, field_get_string(replica, "node"));
	restart = check_all_nodes(&change);
	deferred = change.is_down || !*primary || (restart && cli_has_option(args, "no-restart"));
	if (restart && !deferred)
		confirm_unless_yes(cli, args,
				   "Restart the standbys of %s, and then its primary on %s",
				   command->name, primary);
	for (size_t n = command->n_nodes; n-- > 0;) {
		(void)run_settings_step(&change, n, "write-settings");
		revert_and_exit_on_problem(&change);
	}
	if (restart && !deferred)
		restart_all_servers(&change);
	if (cli->json)
		return cli_print_json(cli,
				      json_pack("{s:s, s:O, s:O, s:b}", "database", command->name,
						"settings", change.settings, "restarted",
						change.restarted, "restart_deferred", deferred));
	text_printf(cli->out, "database %s: the change is %s on all %zu nodes%s\n", command->name,
		    deferred ? "stored" : "in effect", command->n_nodes,
		    change.is_down || !*primary
			    ? ". To make sure that it is in effect, repeat this command when all "
			      "servers run"
		    : deferred
			    ? ". To restart the servers, repeat this command without --no-restart"
			    : "");
	return CLI_OK;
}

enum cli_exit cli_postgres_set(struct cli *cli, const struct cli_args *args)
{
	return change_settings(cli, args, false);
}

enum cli_exit cli_postgres_reset(struct cli *cli, const struct cli_args *args)
{
	return change_settings(cli, args, true);
}
