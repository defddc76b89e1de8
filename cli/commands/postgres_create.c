/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast postgres create` (docs/design/postgres-admin.md, U50 to U53). */
#include "cli/commands/change.h"
#include "cli/commands/config.h"
#include "cli/commands/postgres.h"
#include "include/ipc/postgres.h"
#include "lib/util/clock.h"
#include "lib/util/confwrite.h"
#include "lib/util/parse.h"

#include <poll.h>
#include <string.h>
#include <sys/random.h>

#define FAILURE_TIMEOUT_US (30 * USEC_PER_SEC)
#define COMMAND_TIMEOUT_US (60 * USEC_PER_SEC)
#define LINE_SIZE	   400
#define UNDO_GUIDE	   "See \"Removing a database from Holdfast\" in the PostgreSQL guide"

struct creation {
	struct postgres_command command;
	const char *user, *read_address;
	char address[128];
	bool strict;
	uint64_t timeout_us; /* Total time in a failed state after which the command gives up. */
	/* Per node: the result of the preflight check, and the state saved for a rollback. */
	json_t *checked[NODES_MAX], *saved[NODES_MAX];
	const char *old_config, *new_config;
	const char *parking_obstacle; /* why the group cannot be parked; "" if it can */
	bool primary_moved;
};

/* ---- Options ---- */

static void choose_nodes(struct postgres_command *command, const json_t *status, const char *list)
{
	struct cli *cli = command->cli;
	_cleanup_free_ char *copy = list ? strdup(list) : NULL;
	const json_t *node;

	if (!field_get_bool(field_find_by_name(status, "nodes", command->self), "can_host"))
		cli_fail_exit(
			cli, CLI_FAILED, "IsWitness",
			"node %s cannot run groups. Run this command on the node that has the data",
			command->self);
	postgres_add_node(command, command->self);
	for (char *rest = copy, *name; (name = strsep(&rest, ","));) {
		node = field_find_by_name(status, "nodes", name);
		if (!field_get_bool(node, "can_host") ||
		    string_array_contains(field_get_array(command->input, "nodes"), name))
			cli_usage_error(
				cli,
				"--standby: '%s' must name a node that can run groups, is not the "
				"primary, and is listed only once",
				name);
		postgres_add_node(command, field_get_string(node, "name"));
	}
	field_each (node, status, "nodes")
		if (!list && field_get_bool(node, "can_host") && !field_get_bool(node, "self"))
			postgres_add_node(command, field_get_string(node, "name"));
	if (command->n_nodes < 2 || command->n_nodes > (list ? POSTGRES_PEERS_MAX + 1 : 2))
		cli_usage_error(
			cli,
			"--standby needs the names of 1 to %d other nodes that can run groups, "
			"such as n2,n3",
			POSTGRES_PEERS_MAX);
}

static void check_address_syntax(struct cli *cli, const char *option, const char *address)
{
	if (!*address || address[strspn(address, "0123456789abcdefABCDEF.:/")])
		cli_usage_error(cli, "--%s needs a floating IP, such as 10.0.0.100/24", option);
}

static void read_options(struct creation *c, const struct cli_args *args)
{
	struct cli *cli = c->command.cli;
	const char *address = cli_option_value(args, "address");
	const char *data = cli_option_value(args, "data-directory");
	_cleanup_free_ char *cwd = data && data[0] != '/' ? get_current_dir_name() : NULL;

	(void)snprintf(c->address, sizeof c->address, "%s", address ? address : "");
	if (!address && cli->interactive) {
		fputs("Floating IP for clients of the database, such as 10.0.0.100/24: ", cli->err);
		fflush(cli->err);
		if (!fgets(c->address, sizeof c->address, cli->in))
			c->address[0] = '\0';
		c->address[strcspn(c->address, " \t\r\n")] = '\0';
	}
	check_address_syntax(cli, "address", c->address);
	c->read_address = cli_option_value(args, "read-only-address");
	if (c->read_address)
		check_address_syntax(cli, "read-only-address", c->read_address);
	c->strict = cli_has_option(args, "strict");
	/*
	 * Do not derive the user from the owner of the data directory. The PostgreSQL user could
	 * redirect that path to another user's directory (U50).
	 */
	c->user = cli_has_option(args, "user") ? cli_option_value(args, "user") : "postgres";
	if (json_object_update_new(c->command.input,
				   json_pack("{s:s, s:[s, s*]}", "user", c->user, "floating_ips",
					     c->address, c->read_address)) < 0 ||
	    (data &&
	     json_object_set_new(c->command.input, "data_directory",
				 cwd ? json_sprintf("%s/%s", cwd, data) : json_string(data)) < 0))
		cli_usage_error(cli, "--user and --data-directory must be valid UTF-8");
}

/* ---- The new configuration ---- */

/* There is no failover_delay, because the failover to a synchronous standby loses no commit. */
static void print_group_settings(const struct creation *c, FILE *out)
{
	const struct postgres_command *command = &c->command;

	for (size_t n = 0; n < command->n_nodes; n++)
		confwrite_print(out, n ? ", \"%s\"" : " nodes = [ \"%s\"", command->nodes[n]);
	confwrite_print(out, " ];");
	if (!*c->parking_obstacle)
		confwrite_print(out, " park_timeout = \"1m\";");
	confwrite_print(out, "\n\t  resources = (\n\t\t");
}

static void print_groups(const struct creation *c, uint32_t id, FILE *out)
{
	const char *name = c->command.name, *file = field_get_string(c->checked[0], "config_file");
	unsigned int port = (unsigned int)field_get_int(c->checked[0], "port");

	confwrite_print(out, "{ name = \"%s\";", name);
	print_group_settings(c, out);
	confwrite_print(out, "{ type = \"postgres\"; name = \"%s\"; data_directory = \"%s\";", name,
			field_get_string(c->checked[0], "data_directory"));
	if (*file)
		confwrite_print(out, " config_file = \"%s\";", file);
	if (port != POSTGRES_DEFAULT_PORT)
		confwrite_print(out, " port = %u;", port);
	if (strcmp(c->user, "postgres") != 0)
		confwrite_print(out, " user = \"%s\";", c->user);
	if (c->strict)
		confwrite_print(out, " synchronous_strict = true;");
	confwrite_print(out, " id = %u; },\n\t\t", id % 1000000000U);
	confwrite_print(
		out,
		"{ type = \"fip\"; name = \"%s-ip\"; address = \"%s\"; depends = \"%s\"; } ); }",
		name, c->address, name);
	if (!c->read_address)
		return;
	confwrite_print(out, ",\n\t{ name = \"%s-ro\"; standby_of = \"%s\";", name, name);
	print_group_settings(c, out);
	confwrite_print(out, "{ type = \"fip\"; name = \"%s-ro-ip\"; address = \"%s\"; } ); }",
			name, c->read_address);
}

static const json_t *add_groups(const struct creation *c)
{
	struct cli trying = cli_copy_nonfatal(c->command.cli);
	_cleanup_free_ char *groups = NULL;
	uint32_t id = 0;
	size_t size;
	FILE *out = getrandom(&id, sizeof id, 0) < 0 ? NULL : open_memstream(&groups, &size);

	if (out)
		print_groups(c, id, out);
	if (!out || fclose(out) != 0)
		cli_fail_exit(c->command.cli, CLI_FAILED, "OutOfMemory", "out of memory");
	trying.json = false;
	return config_edit_with_tool(&trying, "group", "group", groups);
}

static void build_new_config(struct creation *c)
{
	const json_t *reply;

	c->old_config = config_fetch_text(c->command.cli);
	c->parking_obstacle = "";
	reply = add_groups(c);
	c->parking_obstacle =
		field_get_string(json_object_get(reply, "parking_obstacles"), c->command.name);
	if (*c->parking_obstacle) /* park_timeout would only cause a warning. */
		reply = add_groups(c);
	c->new_config = field_get_string(reply, "text");
	if (!*c->new_config)
		postgres_add_problem(&c->command, "the cluster configuration would be invalid");
}

/* ---- Checks and confirmation (U51) ---- */

/*
 * Copies only the named fields, so that one step's untrusted output cannot inject other fields into
 * the next step's input.
 */
static json_t *copy_fields(json_t *to, const json_t *from, const char *const names[])
{
	for (; *names; names++)
		if (json_object_get(from, *names))
			(void)json_object_set(to, *names, json_object_get(from, *names));
	return to;
}

static bool is_node_online(const json_t *status, const char *name)
{
	const json_t *node = field_find_by_name(status, "nodes", name);

	return field_equals(node, "state", "member") && field_equals(node, "mode", "online");
}

static void check_all_nodes(struct creation *c, const json_t *status)
{
	struct postgres_command *command = &c->command;

	for (size_t n = 0; n < command->n_nodes; n++)
		if (!is_node_online(status, command->nodes[n]))
			postgres_add_problem(command, "%s: the node is not online",
					     command->nodes[n]);
	c->checked[0] = postgres_run_step(command, 0, "check-primary", NULL);
	if (!*field_get_string(c->checked[0], "data_directory"))
		postgres_fail_exit(command, "NoData", "nothing was changed");
	(void)copy_fields(command->input, c->checked[0],
			  (const char *[]){"data_directory", "config_file", "port", NULL});
	for (size_t n = 1; n < command->n_nodes; n++)
		c->checked[n] = postgres_run_step(command, n, "check-standby",
						  json_pack("{s:O}", "primary", c->checked[0]));
	build_new_config(c);
	if (postgres_count_problems(command))
		postgres_fail_exit(
			command, "CheckFailed",
			"nothing was changed. Correct these problems, and repeat this command");
}

static void print_plan(const struct creation *c, FILE *out)
{
	const json_t *primary = c->checked[0], *table;

	text_printf(out,
		    "On %s, PostgreSQL %lld will be restarted as the primary.\n"
		    "  data directory  %s\n"
		    "  configuration   %s\n  user            %s\n  floating IP     %s, port %lld\n",
		    c->command.self, field_get_int(primary, "version"),
		    field_get_string(primary, "data_directory"),
		    field_get_string(primary, "effective_config_file"), c->user, c->address,
		    field_get_int(primary, "port"));
	if (c->read_address)
		text_printf(out, "  read-only IP    %s\n", c->read_address);
	for (size_t n = 1; n < c->command.n_nodes; n++)
		text_printf(
			out, "On %s, %s.\n", c->command.nodes[n],
			field_get_bool(c->checked[n], "adopt")
				? "the existing standby will keep its data and will be restarted"
			: field_get_bool(c->checked[n], "empty")
				? "a standby will be created from a base backup"
				: "the data directory will be renamed and replaced by a base "
				  "backup");
	text_printf(out, "Holdfast will then manage these servers, and they will listen on all "
			 "addresses.\n");
	if (*c->parking_obstacle)
		text_printf(out, "A loss of quorum will restart the primary, because %s.\n",
			    c->parking_obstacle);
	if (c->strict)
		text_printf(out,
			    "In strict mode, commits wait until the first standby is ready.\n");
	field_each (table, primary, "unlogged")
		text_printf(out, "%s  %s\n",
			    table_i ? ""
				    : "Every switchover and failover empties these unlogged tables "
				      "and sequences.\n"
				      "To keep a table, first run ALTER TABLE ... SET LOGGED.\n",
			    json_string_value(table));
}

static enum cli_exit print_dry_run(const struct creation *c)
{
	struct cli *cli = c->command.cli;
	json_t *nodes = json_object();

	for (size_t n = 0; n < c->command.n_nodes; n++)
		(void)json_object_set(nodes, c->command.nodes[n], c->checked[n]);
	if (cli->json)
		return cli_print_json(cli,
				      json_pack("{s:s, s:o}", "user", c->user, "nodes", nodes));
	print_plan(c, cli->out);
	text_printf(cli->out, "All checks passed. Nothing was changed.\n");
	return CLI_OK;
}

/* ---- Undoing a failed creation (U52) ---- */

static bool is_config_active(struct cli *cli, const char *expected)
{
	_cleanup_free_ char *text = config_fetch_text(cli);

	return text && expected && strcmp(text, expected) == 0;
}

/*
 * Checks that no standby has been promoted, which would show as a later timeline. Such a standby
 * may have the only copy of some commits.
 */
static void check_primary_is_newest(struct postgres_command *command)
{
	json_int_t timeline =
		field_get_int(postgres_run_step(command, 0, "get-timeline", NULL), "timeline");

	for (size_t n = 1; n < command->n_nodes; n++) {
		const json_t *output = postgres_run_step(command, n, "get-timeline", NULL);

		if (field_get_bool(output, "usable") &&
		    field_get_int(output, "timeline") > timeline)
			postgres_add_problem(
				command,
				"%s: this standby has been promoted and now has newer data than "
				"the original primary",
				command->nodes[n]);
	}
}

static void restore_node(struct creation *c, size_t node)
{
	static const char *const steps[] = {"restore-files", "start-server", "drop-objects"};
	size_t problems = postgres_count_problems(&c->command);
	size_t n = field_get_bool(c->saved[node], "running") ? sizeof steps / sizeof *steps : 1;

	for (size_t i = 0; i < n && postgres_count_problems(&c->command) == problems; i++)
		(void)postgres_run_step(
			&c->command, node, steps[i],
			copy_fields(json_object(), c->saved[node],
				    (const char *[]){"inode", "unit", "log", NULL}));
}

static _Noreturn void undo_creation(struct creation *c)
{
	struct postgres_command *command = &c->command;
	size_t problems = postgres_count_problems(command);

	if (!c->old_config || c->primary_moved || !is_config_active(command->cli, c->new_config))
		postgres_fail_exit(
			command, "Incomplete",
			"the database is not ready yet. Holdfast keeps trying; repeat this "
			"command to watch the progress");
	postgres_print_progress(command, "creation failed; restoring the previous state\n");
	if (config_try_apply_text(command->cli, c->old_config, true) != CLI_OK)
		postgres_fail_exit(command, "Incomplete",
				   "the database is not ready, and could not be removed from the "
				   "configuration. Holdfast keeps trying to start it");
	check_primary_is_newest(command);
	if (postgres_count_problems(command) > problems)
		postgres_fail_exit(command, "UndoFailed",
				   "the servers remain stopped. " UNDO_GUIDE);
	for (size_t n = 0; n < command->n_nodes; n++)
		restore_node(c, n);
	if (postgres_count_problems(command) > problems)
		postgres_fail_exit(command, "UndoFailed",
				   "the previous state is only partly restored. " UNDO_GUIDE);
	postgres_fail_exit(command, "Undone",
			   "the database was not created. The previous state is restored");
}

/* ---- Waiting until the standbys are in sync ---- */

/* Returns true if the status shows a failure, and describes it in `ret`. */
static bool find_failure(const json_t *status, const json_t *database, const json_t *group,
			 char ret[static LINE_SIZE])
{
	const json_t *obstacle = json_array_get(field_get_array(group, "unmet_prerequisites"), 0),
		     *replica;

	if (!database)
		(void)snprintf(ret, LINE_SIZE, "the status of the database is not available");
	else if (obstacle)
		(void)snprintf(ret, LINE_SIZE, "%s: %s", field_get_string(obstacle, "node"),
			       field_get_string(obstacle, "reason"));
	else if (!field_equals(group, "status", "Online") &&
		 !field_equals(group, "status", "Online Pending"))
		(void)snprintf(ret, LINE_SIZE, "group %s has not started",
			       field_get_string(group, "name"));
	field_each (replica, database, "replicas")
		if (*field_get_string(replica, "problem") && !field_get_int(replica, "percent"))
			(void)snprintf(ret, LINE_SIZE, "%s: %s", field_get_string(replica, "node"),
				       field_get_string(replica, "problem"));
		else if (!*ret && (field_equals(replica, "state", "unknown") ||
				   !is_node_online(status, field_get_string(replica, "node"))))
			(void)snprintf(ret, LINE_SIZE, "%s: the replica is not reporting its state",
				       field_get_string(replica, "node"));
	return *ret;
}

static void print_replica_progress(const struct postgres_command *command, const json_t *database,
				   json_int_t shown[static NODES_MAX])
{
	const json_t *replica;

	field_each (replica, database, "replicas") {
		json_int_t percent = field_get_int(replica, "percent");

		if (replica_i >= NODES_MAX || percent <= shown[replica_i])
			continue;
		shown[replica_i] = percent;
		postgres_print_progress(command, "copying to %s: %lld %%\n",
					field_get_string(replica, "node"), percent);
	}
}

/*
 * Asks the cluster to use the local replica as the primary. A refusal may be temporary and is
 * ignored here. If the refusal persists, the group does not start, and the command fails at that
 * point.
 */
static void choose_local_replica(const struct postgres_command *command, const json_t *database)
{
	struct cli quiet = cli_copy_quiet(command->cli);
	const json_t *replica;

	field_each (replica, database, "replicas")
		if (field_equals(replica, "node", command->self) &&
		    field_equals(replica, "state", "stale"))
			json_decref(call_agent(&quiet, "VolumePromote",
					       json_pack("{s:s, s:s, s:b}", "volume", command->name,
							 "node", command->self, "accept_data_loss",
							 true),
					       COMMAND_TIMEOUT_US));
}

/*
 * Waits until all replicas are in sync, and returns the database's status. Returns NULL once the
 * time spent in a failed state adds up to c->timeout_us. Time without a failure is not limited,
 * because a checkpoint, a base backup and a recovery can each take hours.
 */
static json_t *wait_for_database(struct creation *c)
{
	struct postgres_command *command = &c->command;
	struct cli quiet = cli_copy_quiet(command->cli);
	json_int_t shown[NODES_MAX] = {0};
	uint64_t failing_us = 0;

	for (;; (void)poll(NULL, 0, POSTGRES_POLL_MS)) {
		_cleanup_json_ json_t *status = call_get_status(&quiet);
		json_t *database = field_find_by_name(status, "databases", command->name);
		const json_t *group =
			field_find_by_name(status, "groups", field_get_string(database, "group"));
		const char *primary = field_get_string(database, "current");
		char failure[LINE_SIZE] = "";

		if (field_equals(database, "status", "Normal") &&
		    field_equals(group, "status", "Online"))
			return json_incref(database);
		if (!field_get_bool(database, "created"))
			choose_local_replica(command, database);
		c->primary_moved |= *primary && strcmp(primary, command->self) != 0;
		print_replica_progress(command, database, shown);
		if (!find_failure(status, database, group, failure))
			continue;
		failing_us += POSTGRES_POLL_MS * USEC_PER_MSEC;
		if (failing_us >= c->timeout_us) {
			postgres_add_problem(command, "%s", failure);
			return NULL;
		}
	}
}

/* ---- The command ---- */

static void start_creation(struct creation *c)
{
	struct postgres_command *command = &c->command;
	enum cli_exit code;

	for (size_t n = 0; n < command->n_nodes; n++)
		c->saved[n] = postgres_run_step(
			command, n, "save-state",
			json_pack("{s:b}", "adopt", field_get_bool(c->checked[n], "adopt")));
	if (!is_config_active(command->cli, c->old_config))
		postgres_add_problem(command,
				     "the cluster configuration has changed since the checks");
	if (postgres_count_problems(command))
		postgres_fail_exit(command, "CheckFailed", "nothing was changed");
	code = config_try_apply_text(command->cli, c->new_config, false);
	if (code != CLI_OK)
		cli_fail_exit(command->cli, code, "NotApplied",
			      "the configuration was not applied. PostgreSQL was not changed");
	c->new_config = config_fetch_text(command->cli);
	postgres_print_progress(command, "starting the primary and waiting for the standbys\n");
}

static void finish_creation(struct creation *c)
{
	struct postgres_command *command = &c->command;
	json_t *slots = json_array();

	for (size_t n = 1; n < command->n_nodes; n++)
		(void)json_array_extend(slots, json_object_get(c->checked[n], "slots"));
	for (size_t n = 0; n < command->n_nodes; n++)
		(void)postgres_run_step(command, n, "finish-creation",
					json_pack("{s:O}", "slots", slots));
	for (size_t i = 0; i < postgres_count_problems(command); i++)
		text_printf(command->cli->err, "warning: %s\n",
			    json_string_value(json_array_get(command->problems, i)));
}

static enum cli_exit print_result(struct cli *cli, const json_t *database)
{
	const char *primary = field_get_string(database, "current");
	json_t *standbys = json_array();
	const json_t *replica;

	if (cli->json)
		return cli_print_json(cli, json_pack("{s:O}", "database", database));
	field_each (replica, database, "replicas")
		if (!field_equals(replica, "node", primary))
			(void)json_array_append(standbys, json_object_get(replica, "node"));
	text_printf(cli->out, "database %s runs on %s, with %s on ",
		    field_get_string(database, "name"), primary,
		    json_array_size(standbys) > 1 ? "synchronous standbys"
						  : "a synchronous standby");
	text_put_joined(cli->out, standbys, ", ");
	text_printf(cli->out,
		    ".\n"
		    "Add your clients to pg_hba.conf on every node. To try a switchover: holdfast "
		    "group move %s --wait\n",
		    field_get_string(database, "group"));
	return CLI_OK;
}

/*
 * When an interrupted creation is resumed, asks before making this node the primary. The
 * administrator may have repeated the command on a node that does not have the data.
 */
static void confirm_local_data(const struct postgres_command *command)
{
	text_printf(
		command->cli->err,
		"Database %s will use the data on %s. On the other nodes, the data directory is "
		"renamed, and replaced by a base backup.\n",
		command->name, command->self);
	confirm_prompt(command->cli, "--yes", "Use these data");
}

enum cli_exit cli_postgres_create(struct cli *cli, const struct cli_args *args)
{
	struct creation c = {
		.timeout_us = cli_option_duration_us(cli, args, "timeout", FAILURE_TIMEOUT_US)};
	const char *name = args->arg[0] ? args->arg[0] : "db";
	const json_t *status, *database;

	if (cli->host)
		cli_usage_error(cli,
				"run this command on the node that has the data, without --host");
	if (parse_object_name(name) < 0)
		cli_usage_error(cli, "'%s' is not a valid group name", name);
	status = call_get_status(cli);
	c.command = postgres_begin_command(cli, name, status);
	database = field_find_by_name(status, "databases", name);
	if (!database) {
		choose_nodes(&c.command, status, cli_option_value(args, "standby"));
		read_options(&c, args);
		check_all_nodes(&c, status);
		if (cli_has_option(args, "dry-run"))
			return print_dry_run(&c);
		print_plan(&c, cli->err);
		confirm_unless_yes(cli, args, "Create database %s", name);
		start_creation(&c);
	} else if (cli_has_option(args, "dry-run")) {
		cli_fail_exit(cli, CLI_FAILED, "Exists", "database %s exists already", name);
	} else if (!field_get_bool(database, "created") && !cli_has_option(args, "yes")) {
		confirm_local_data(&c.command);
	}
	database = wait_for_database(&c);
	if (!database)
		undo_creation(&c);
	finish_creation(&c);
	return print_result(cli, database);
}
