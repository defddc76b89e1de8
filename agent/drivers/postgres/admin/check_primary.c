/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Finds the server that `postgres create` is to replicate, checks it and describes it (U51). */
#include "agent/drivers/postgres/admin/step.h"
#include "lib/util/distribution.h"
#include "lib/util/utf8.h"

#include <errno.h>
#include <ftw.h>
#include <glob.h>
#include <inttypes.h>
#include <string.h>

#define VERSION_MIN	    15
#define DEBIAN_CONFIG	    "/etc/postgresql/"
#define UNLOGGED_LISTED_MAX 100

/* ---- finding the server ---- */

static glob_t find_files(const char *pattern)
{
	glob_t found = {0};

	(void)glob(pattern, GLOB_BRACE, NULL, &found);
	return found;
}

/* Maps each data directory to its Debian configuration file, or to null. */
static json_t *find_installed_servers(void)
{
	glob_t data = find_files("/var/lib/{postgresql/*/*,pgsql/data,pgsql/*/data}/PG_VERSION");
	glob_t files = find_files(DEBIAN_CONFIG "*/*/postgresql.conf");
	json_t *servers = json_object();
	char real[PATH_MAX], *path;

	for (size_t i = 0; i < data.gl_pathc; i++)
		if (!strstr(data.gl_pathv[i], ".kept-") &&
		    realpath(step_get_parent(data.gl_pathv[i]), real))
			(void)json_object_set_new(servers, real, json_null());
	for (size_t i = 0; i < files.gl_pathc; i++) {
		const char *file = files.gl_pathv[i];
		struct step_config config = {
			.version = (unsigned int)strtoul(file + strlen(DEBIAN_CONFIG), NULL, 10),
			.file = file,
			.directory = "/"};

		if (step_read_setting(&config, "data_directory", &path) && realpath(path, real) &&
		    strcmp(real, "/") != 0)
			(void)json_object_set_new(servers, real, json_string(file));
	}
	return servers;
}

/* Returns a JSON object whose keys are the data directories of this user's running servers. */
static json_t *find_running_servers(void)
{
	json_t *processes = step_find_processes("postgres"), *servers = json_object(), *process;
	char path[PATH_MAX], sockets[PATH_MAX];
	size_t i;

	json_array_foreach (processes, i, process)
		if (realpath(step_format("%s/cwd", json_string_value(process)), path) &&
		    pg_server_find_postmaster(&(struct pg_instance){.data.path = path}, sockets))
			(void)json_object_set_new(servers, path, json_null());
	return servers;
}

static bool choose_data_directory(struct pg_step *step)
{
	json_t *installed = find_installed_servers(), *running = find_running_servers();
	json_t *candidates = json_object_size(running) ? running : installed;
	const char *first = json_object_iter_key(json_object_iter(candidates));
	const char *given = step->instance.data.path;
	char real[PATH_MAX];

	if (!given && !first)
		step_add_problem(step,
				 "user %s has no PostgreSQL data. Install PostgreSQL (%s), or use "
				 "--data-directory and --user",
				 step->instance.user,
				 INSTALL_COMMAND("postgresql",
						 "postgresql-server; postgresql-setup --initdb"));
	else if (!given && json_object_size(candidates) > 1)
		step_add_problem(step,
				 "there are %zu data directories, such as %s. Choose one with "
				 "--data-directory",
				 json_object_size(candidates), first);
	else if (!realpath(given ? given : first, real))
		step_add_problem(step, "user %s cannot reach %s: %s", step->instance.user,
				 given ? given : first, strerror(errno));
	else if (!utf8_is_printable(real))
		step_add_problem(step, "the path %s contains unprintable characters", real);
	else {
		step->instance.data.path = step_format("%s", real);
		step->instance.config_file = json_string_value(json_object_get(installed, real));
		return true;
	}
	return false;
}

/* ---- the running server ---- */

static void list_unlogged_tables(struct pg_step *step, PGconn *conn)
{
	const PGresult *databases =
		step_query(step, conn, "SELECT datname, oid FROM pg_database ORDER BY 1", NULL);
	int total = 0;

	for (int i = 0; i < PQntuples(databases); i++) {
		const char *name = PQgetvalue(databases, i, 0);
		const PGresult *tables = NULL;
		PGconn *other;

		if (!find_files(step_format("{base,pg_tblspc/*/*}/%s/*_init",
					    PQgetvalue(databases, i, 1)))
			     .gl_pathc)
			continue;
		other = step_try_connect(step, name);
		if (PQstatus(other) == CONNECTION_OK)
			tables = step_query(
				step, other,
				"SELECT oid::regclass FROM pg_class WHERE relpersistence = 'u' "
				"AND relkind IN ('r', 'S') ORDER BY relname",
				NULL);
		else
			step_append(
				step, "unlogged",
				step_format("tables in database %s, which refuses the connection",
					    name));
		for (int k = 0; k < PQntuples(tables); k++)
			if (++total <= UNLOGGED_LISTED_MAX)
				step_append(step, "unlogged",
					    step_format("%s in database %s",
							PQgetvalue(tables, k, 0), name));
		PQfinish(other);
	}
	if (total > UNLOGGED_LISTED_MAX)
		step_append(step, "unlogged",
			    step_format("and %d more", total - UNLOGGED_LISTED_MAX));
}

static void check_command_line(struct pg_step *step, PGconn *conn, const struct step_config *config)
{
	const PGresult *rows = step_query(
		step, conn, "SELECT name, reset_val FROM pg_settings WHERE source = 'command line'",
		NULL);
	char *configured;

	for (int i = 0; i < PQntuples(rows); i++) {
		const char *name = PQgetvalue(rows, i, 0), *value = PQgetvalue(rows, i, 1);

		if (!step_is_managed_setting(name) &&
		    step_read_setting(config, name, &configured) && strcmp(configured, value) != 0)
			step_add_problem(
				step,
				"%s = %s is set only on the server's command line. Add it to %s",
				name, value, config->file);
	}
}

static void inspect_running_server(struct pg_step *step, PGconn *conn)
{
	static const struct {
		const char *list, *sql;
	} queries[] = {
		{"problems", "SELECT 'role ' || current_user || ' is not a superuser' WHERE "
			     "current_setting('is_superuser') = 'off'"},
		{"problems",
		 "SELECT 'role " SERVER_ROLE
		 " exists, and Holdfast would replace its password. Rename it' FROM pg_roles "
		 "WHERE rolname = '" SERVER_ROLE "' AND (rolsuper OR NOT rolreplication)"},
		{"problems", "SELECT format('pg_hba.conf, line %s: %s', line_number, error) FROM "
			     "pg_hba_file_rules WHERE error IS NOT NULL AND type IS NULL LIMIT 10"},
		{"locales",
		 "SELECT datcollate FROM pg_database UNION SELECT datctype FROM pg_database"},
		{"replication_clients",
		 "SELECT host(client_addr) FROM pg_stat_replication WHERE replay_lsn IS NOT NULL "
		 "AND client_addr IS NOT NULL"},
	};

	for (size_t i = 0; i < sizeof queries / sizeof *queries; i++)
		step_append_rows(step, queries[i].list,
				 step_query(step, conn, queries[i].sql, NULL));
	list_unlogged_tables(step, conn);
}

/* ---- facts about the primary that the checks on the standbys need ---- */

static json_int_t tree_bytes; /* nftw() has no user data */

static int add_file_size(const char *, const struct stat *st, int type, struct FTW *)
{
	tree_bytes += type == FTW_F ? st->st_size : 0;
	return 0;
}

static json_t *measure_tree(const char *path)
{
	tree_bytes = 0;
	(void)nftw(path, add_file_size, 16, FTW_PHYS);
	return json_integer(tree_bytes);
}

static void describe_server(struct pg_step *step, const struct step_config *config)
{
	const struct pgdata *data = &step->instance.data;
	glob_t links = find_files("pg_tblspc/*");
	json_t *tablespaces = json_object();
	char path[PATH_MAX], *libraries;

	for (size_t i = 0; i < links.gl_pathc; i++) {
		char target[PATH_MAX] = "";

		if (readlink(links.gl_pathv[i], target, sizeof target - 1) > 0)
			(void)json_object_set_new(tablespaces, target,
						  measure_tree(step_format("%s/", target)));
	}
	pg_server_find_config_file(&(struct pg_instance){.data = *data}, path);
	if (strcmp(path, config->file) != 0)
		step_set_output(step, "config_file", json_string(config->file));
	if (step_read_setting(config, "shared_preload_libraries", &libraries))
		step_set_output(step, "libraries", json_string(libraries));
	step_set_output(step, "effective_config_file", json_string(config->file));
	step_set_output(step, "data_directory", json_string(data->path));
	step_set_output(step, "port", json_integer(step->instance.port));
	step_set_output(step, "version", json_integer(config->version));
	step_set_output(step, "system_identifier",
			json_sprintf("%" PRIu64, pgdata_system_identifier(data)));
	step_set_output(step, "timeline", json_integer(pgdata_newest_timeline(data)));
	step_set_output(step, "bytes", measure_tree("base"));
	step_set_output(step, "tablespaces", tablespaces);
}

static void check_server(struct pg_step *step, PGconn *conn)
{
	const PGresult *file = conn ? step_query(step, conn, "SHOW config_file", NULL) : NULL;
	struct step_config config;
	char *port;

	if (PQntuples(file))
		step->instance.config_file = PQgetvalue(file, 0, 0);
	config = step_get_config(step);
	step->instance.port = step_get_server_port(step);
	if (!step->instance.port)
		step->instance.port = step_read_setting(&config, "port", &port)
					      ? (uint16_t)strtoul(port, NULL, 10)
					      : POSTGRES_DEFAULT_PORT;
	if (access("standby.signal", F_OK) == 0 || access("recovery.signal", F_OK) == 0)
		step_add_problem(step,
				 "%s is a standby or in recovery. Run this command on the primary",
				 config.directory);
	step_check_node(step, config.version);
	if (step_check_config_files(step, &config))
		step_try_settings(step, NULL);
	if (conn) {
		check_command_line(step, conn, &config);
		inspect_running_server(step, conn);
	} else if (find_files("{base,pg_tblspc/*/*}/*/*_init").gl_pathc) {
		step_append(step, "unlogged", "(start the server to see their names)");
	}
	describe_server(step, &config);
}

void step_check_primary(struct pg_step *step)
{
	const struct pgdata *data = &step->instance.data;
	PGconn *conn;

	if (!choose_data_directory(step))
		return;
	if (chdir(data->path) < 0 || pgdata_major_version(data) < VERSION_MIN) {
		step_add_problem(step,
				 "%s is not a data directory of PostgreSQL %d or later that user "
				 "%s can read",
				 data->path, VERSION_MIN, step->instance.user);
		step_check_directories(step);
		return;
	}
	conn = step_find_server(step) ? step_connect(step) : NULL;
	check_server(step, conn);
	PQfinish(conn);
}
