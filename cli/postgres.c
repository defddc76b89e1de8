/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast postgres create` and `promote` (docs/design/postgres.md). */
#include "cli/call.h"
#include "cli/change.h"
#include "cli/config.h"
#include "cli/text.h"
#include "cli/tool.h"
#include "include/status.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/parse.h"

#include <glob.h>
#include <poll.h>
#include <pwd.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>

#define VERSION_MIN 15
#define POLL_MS	    100
/* The command stops waiting after this much time without progress. */
#define STUCK_US  (60 * USEC_PER_SEC)
#define LINE_SIZE 400

struct postgres_plan {
	const char *name, *self, *standby;
	char data[PATH_MAX], address[128], user[64];
	uint64_t port, version;
};

/* ---- Detecting the local installation ---- */

/*
 * Returns the first number in the file after skipping `lines` lines, or after `key`. Returns 0 if
 * there is none.
 */
static uint64_t read_number_from_file(const char *path, int lines, const char *key)
{
	_cleanup_free_ char *text = NULL;
	const char *at;
	size_t n;

	if (file_load(path, 1 << 20, &text, &n, NULL) < 0 || !text)
		return 0;
	at = key ? strstr(text, key) : text;
	for (int i = 0; at && i < lines; i++)
		at = strchr(at + 1, '\n');
	return at ? strtoull(at + strcspn(at, "0123456789"), NULL, 10) : 0;
}

static void find_data_directory(struct cli *cli, const char *specified, struct postgres_plan *plan)
{
	glob_t found = {0};
	char path[PATH_MAX + 64];
	size_t n = 0;

	(void)glob("/var/lib/{postgresql/*/*,pgsql/data,pgsql/*/data}/PG_VERSION", GLOB_BRACE, NULL,
		   &found);
	for (size_t i = 0; i < found.gl_pathc; i++)
		if (!strstr(found.gl_pathv[i], ".kept-") && n++ == 0)
			(void)snprintf(plan->data, sizeof plan->data, "%.*s",
				       (int)(strrchr(found.gl_pathv[i], '/') - found.gl_pathv[i]),
				       found.gl_pathv[i]);
	globfree(&found);
	if (specified ? !realpath(specified, plan->data) : n == 0)
		cli_fail_exit(cli, CLI_FAILED, "NoData",
			      "%s%s. Install PostgreSQL on both nodes: apt install postgresql",
			      specified ? "there is no directory "
					: "this node has no PostgreSQL data",
			      specified ? specified : "");
	if (!specified && n > 1)
		cli_usage_error(cli,
				"this node has %zu data directories, such as %s. Choose one: "
				"--data-directory",
				n, plan->data);
	(void)snprintf(path, sizeof path, "%s/PG_VERSION", plan->data);
	plan->version = read_number_from_file(path, 0, NULL);
	if (plan->version < VERSION_MIN)
		cli_fail_exit(cli, CLI_FAILED, "NoData",
			      "%s has no data of PostgreSQL %d or newer that this user can read",
			      plan->data, VERSION_MIN);
}

/*
 * Returns the PostgreSQL port. It is read from postmaster.pid if a server is running, and otherwise
 * from postgresql.conf. The default is 5432.
 */
static uint64_t find_server_port(const struct postgres_plan *plan)
{
	char path[PATH_MAX + 64];
	uint64_t port;

	(void)snprintf(path, sizeof path, "%s/postmaster.pid", plan->data);
	port = read_number_from_file(path, 3, NULL);
	(void)snprintf(path, sizeof path, "/etc/postgresql/%u%s/postgresql.conf",
		       (unsigned int)plan->version, strrchr(plan->data, '/'));
	port = port ? port : read_number_from_file(path, 0, "\nport");
	(void)snprintf(path, sizeof path, "%s/postgresql.conf", plan->data);
	port = port ? port : read_number_from_file(path, 0, "\nport");
	return port ? port : 5432;
}

/*
 * If the data directory does not belong to the user "postgres", stores a `user = "NAME";` setting
 * for the resource in plan->user.
 */
static void format_data_owner_setting(struct postgres_plan *plan)
{
	struct stat st;
	const struct passwd *user = stat(plan->data, &st) == 0 ? getpwuid(st.st_uid) : NULL;

	if (user && strcmp(user->pw_name, "postgres") != 0)
		(void)snprintf(plan->user, sizeof plan->user, " user = \"%.32s\";", user->pw_name);
}

static void choose_standby_node(struct cli *cli, const json_t *status, struct postgres_plan *plan)
{
	const char *specified = plan->standby;
	const json_t *server;
	size_t n = 0;

	if (!field_get_bool(field_find_by_name(status, "servers", plan->self), "hosts"))
		cli_fail_exit(cli, CLI_FAILED, "IsWitness",
			      "%s runs no groups. Run this on the node that has the data",
			      plan->self);
	field_each (server, status, "servers") {
		if (!field_get_bool(server, "hosts") || field_get_bool(server, "self") ||
		    (specified && !field_equals(server, "name", specified)))
			continue;
		plan->standby = field_get_string(server, "name");
		n++;
	}
	if (n != 1)
		cli_usage_error(cli,
				"--standby needs the name of another node that can run groups. To "
				"list them: holdfast node list");
}

static void prompt_floating_ip(struct cli *cli, const char *specified, struct postgres_plan *plan)
{
	if (specified)
		(void)snprintf(plan->address, sizeof plan->address, "%s", specified);
	if (!specified && cli->interactive) {
		fputs("Floating IP for clients of the database, such as 10.0.0.100/24: ", cli->err);
		fflush(cli->err);
		if (!fgets(plan->address, sizeof plan->address, cli->in))
			plan->address[0] = '\0';
		plan->address[strcspn(plan->address, " \t\r\n")] = '\0';
	}
	if (!plan->address[0] || plan->address[strspn(plan->address, "0123456789abcdefABCDEF.:/")])
		cli_usage_error(cli, "--address needs the floating IP of the database, such as "
				     "10.0.0.100/24");
}

/* ---- Adding the database group to the configuration ---- */

static char *format_group_config(const struct postgres_plan *plan)
{
	uint32_t id = 0;
	char port[32] = "", *text;

	if (getrandom(&id, sizeof id, 0) < 0)
		return NULL;
	if (plan->port != 5432)
		(void)snprintf(port, sizeof port, " port = %u;", (unsigned int)plan->port);
	if (asprintf(&text,
		     "{ name = \"%1$s\"; nodes = [ \"%2$s\", \"%3$s\" ];\n"
		     "\t  resources = (\n"
		     "\t\t{ type = \"postgres\"; name = \"%1$s\"; "
		     "data_directory = \"%4$s\";%5$s%8$s id = %6$u; },\n"
		     "\t\t{ type = \"fip\"; name = \"%1$s-ip\"; address = \"%7$s\"; depends = "
		     "\"%1$s\"; } ); }",
		     plan->name, plan->self, plan->standby, plan->data, port, id % 1000000000U,
		     plan->address, plan->user) < 0)
		return NULL;
	return text;
}

static void add_database_group(struct cli *cli, const struct cli_args *args, const json_t *status,
			       struct postgres_plan *plan)
{
	_cleanup_free_ char *group = NULL;
	const json_t *reply;

	choose_standby_node(cli, status, plan);
	find_data_directory(cli, cli_option_value(args, "data-directory"), plan);
	prompt_floating_ip(cli, cli_option_value(args, "address"), plan);
	plan->port = find_server_port(plan);
	format_data_owner_setting(plan);
	group = format_group_config(plan);
	if (!group)
		cli_fail_exit(cli, CLI_FAILED, "NoMemory", "out of memory");
	reply = config_edit_with_tool(cli, "group", "group", group);
	if (!cli_has_option(args, "yes"))
		text_printf(
			cli->err,
			"On %s, PostgreSQL %u in %s restarts as the primary. Clients reach it at "
			"%s, port %u.\nOn %s, that directory is renamed, and replaced by a copy.\n"
			"From then on Holdfast starts both servers, and they listen on all "
			"addresses.\n",
			plan->self, (unsigned int)plan->version, plan->data, plan->address,
			(unsigned int)plan->port, plan->standby);
	confirm_unless_yes(cli, args, "Create the pair");
	config_apply_text(cli, field_get_string(reply, "text"));
}

/* ---- Waiting until the standby is ready ---- */

static const json_t *find_replica(const json_t *database, const char *node, bool other)
{
	const json_t *replica;

	field_each (replica, database, "copies")
		if (field_equals(replica, "server", node) != other)
			return replica;
	return NULL;
}

/*
 * Writes a progress line to `ret`. The line names a node that lacks a prerequisite for the group,
 * if there is one, and otherwise describes the state of the database.
 */
static void format_creation_progress(const json_t *status, const json_t *database,
				     const struct postgres_plan *plan, char ret[static LINE_SIZE])
{
	const json_t *group =
		field_find_by_name(status, "groups", field_get_string(database, "group"));
	const json_t *obstacle = json_array_get(json_object_get(group, "obstacles"), 0);
	const json_t *replica = find_replica(database, plan->self, true);

	if (obstacle)
		(void)snprintf(ret, LINE_SIZE,
			       "something is wrong on %s; holdfast status says what",
			       field_get_string(obstacle, "server"));
	else if (field_equals(replica, "state", "copying") && field_get_int(replica, "percent"))
		(void)snprintf(ret, LINE_SIZE, "copying to %s: %d %%",
			       field_get_string(replica, "server"),
			       (int)field_get_int(replica, "percent"));
	else if (field_get_bool(database, "created"))
		(void)snprintf(ret, LINE_SIZE, "%s", field_get_string(database, "message"));
}

static void promote_local_replica(struct cli *cli, const struct postgres_plan *plan)
{
	json_decref(call_agent(cli, "VolumePromote",
			       json_pack("{s:s, s:s, s:b}", "volume", plan->name, "server",
					 plan->self, "accept_data_loss", true),
			       STUCK_US));
}

static enum cli_exit print_creation_result(struct cli *cli, const json_t *database,
					   const struct postgres_plan *plan)
{
	const char *primary = field_get_string(database, "current");

	if (cli->json)
		return cli_print_json(cli, json_pack("{s:O}", "database", database));
	text_printf(cli->out,
		    "database %s runs on %s, with a synchronous standby on %s.\n"
		    "Let clients in by pg_hba.conf, on both nodes. To try a switch: holdfast group "
		    "move %s --wait\n",
		    plan->name, primary,
		    field_get_string(find_replica(database, primary, true), "server"),
		    field_get_string(database, "group"));
	return CLI_OK;
}

static enum cli_exit wait_for_database_ready(struct cli *cli, const struct postgres_plan *plan)
{
	char last_line[LINE_SIZE] = "";
	ha_time since = clock_boottime();

	while (ha_time_since(clock_boottime(), since) < STUCK_US) {
		_cleanup_json_ json_t *status = call_get_status(cli);
		const json_t *database = field_find_by_name(status, "databases", plan->name);
		const json_t *group =
			field_find_by_name(status, "groups", field_get_string(database, "group"));
		char line[LINE_SIZE] = "";

		if (database && !field_get_bool(database, "created") &&
		    field_equals(find_replica(database, plan->self, false), "state", "old"))
			promote_local_replica(cli, plan);
		if (field_equals(database, "status", "Normal") &&
		    field_equals(group, "status", "Online"))
			return print_creation_result(cli, database, plan);
		format_creation_progress(status, database, plan, line);
		if (*line && strcmp(line, last_line) != 0) {
			text_printf(cli_progress_stream(cli), "%s\n", line);
			fflush(cli->out);
			memcpy(last_line, line, sizeof last_line);
			since = clock_boottime();
		}
		/* Copying counts as progress, because one percent can take a long time. */
		if (strncmp(line, "copying", 7) == 0)
			since = clock_boottime();
		(void)poll(NULL, 0, POLL_MS);
	}
	cli_fail_exit(cli, CLI_TIMEOUT, "Timeout",
		      "database %s is not complete yet%s%s. Holdfast keeps trying. To follow it "
		      "again, repeat this command",
		      plan->name, *last_line ? ": " : "", last_line);
}

/*
 * Asks whether the local data should become the database's data, because an administrator who
 * repeats the command may be on the wrong node.
 */
static void confirm_local_data_as_primary(struct cli *cli, const struct postgres_plan *plan)
{
	text_printf(
		cli->err,
		"Database %s will have the data of %s. On the other node, the data directory is "
		"renamed, and replaced by a copy.\n",
		plan->name, plan->self);
	confirm_prompt(cli, "--yes", "Use these data");
}

enum cli_exit cli_postgres_create(struct cli *cli, const struct cli_args *args)
{
	struct postgres_plan plan = {.name = args->arg[0] ? args->arg[0] : "db",
				     .standby = cli_option_value(args, "standby")};
	const json_t *status, *database;

	if (cli->host)
		cli_usage_error(cli, "run this on the node that has the data, without --host");
	if (parse_object_name(plan.name) < 0)
		cli_usage_error(cli, "'%s' cannot be the name of a group", plan.name);
	status = call_get_status(cli);
	plan.self = field_get_string(status, "self");
	database = field_find_by_name(status, "databases", plan.name);
	if (!database)
		add_database_group(cli, args, status, &plan);
	else if (!field_get_bool(database, "created") && !cli_has_option(args, "yes"))
		confirm_local_data_as_primary(cli, &plan);
	return wait_for_database_ready(cli, &plan);
}

enum cli_exit cli_postgres_promote(struct cli *cli, const struct cli_args *args)
{
	if (!field_find_by_name(call_get_status(cli), "databases", args->arg[0]))
		cli_fail_exit(cli, CLI_FAILED, "NoSuchDatabase",
			      "there is no database '%s'. To list them: holdfast postgres list",
			      args->arg[0]);
	return cli_volume_promote_stale_replica(cli, args);
}
