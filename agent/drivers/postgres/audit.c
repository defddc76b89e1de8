/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/postgres/audit.h"

#include "agent/drivers/postgres/query.h"
#include "agent/drivers/postgres/warnings.h"

#include <string.h>

#define INTERVAL_PASSES 5

/*
 * In this query, the alias `f` is each setting's last entry in the administrator's configuration
 * files.
 */
#define SQL_SETTINGS_WITH_FILES                                                         \
	"pg_settings s LEFT JOIN (SELECT DISTINCT ON (1) lower(name) AS key, setting, " \
	"sourcefile FROM pg_show_all_file_settings() "                                  \
	"WHERE sourcefile <> current_setting('config_file') ORDER BY 1, seqno DESC) f " \
	"ON key = lower(s.name) "
#define SQL_SET_FOR_SESSION \
	"s.source IN ('client', 'session', 'global', 'database', 'user', 'database user')"

/*
 * Lists the settings that should be equal on all nodes. A setting is left out if it identifies a
 * node or a role, or if the server computes it.
 */
static const char settings_query[] =
	"SELECT s.name, s.reset_val, current_setting(s.name), "
	"coalesce(f.setting, s.boot_val), " SQL_SET_FOR_SESSION " OR pending_restart OR "
	"(s.source <> 'command line' AND f.sourcefile IS DISTINCT FROM s.sourcefile), vartype = "
	"'string' FROM " SQL_SETTINGS_WITH_FILES
	"WHERE context <> 'internal' AND s.name !~ '^(ssl|ssl_.*_file|(config|hba|ident|"
	"external_pid)_file|data_directory|cluster_name|application_name|client_encoding|"
	"transaction_(isolation|read_only|deferrable)|primary_.*|recovery_(target.*|end_command)|"
	"synchronous_standby_names|synchronized_standby_slots|tcp_.*|max_stack_depth)$' "
	"ORDER BY s.name COLLATE \"C\"";
/*
 * The columns of settings_query. USE_FILE is true if the value in the file must be used, because
 * the active value was set by the session or by Holdfast, or is about to change.
 */
enum { NAME, ACTIVE, ACTIVE_WITH_UNIT, IN_FILE, USE_FILE, IS_STRING };

/* Reads the pg_hba.conf rules for comparison, without comments, spacing or Holdfast's own rules. */
static const char hba_query[] =
	"SELECT line_number, ROW(type, database, user_name, address, netmask, auth_method, "
	"options) FROM pg_hba_file_rules() WHERE user_name IS DISTINCT FROM '{" SERVER_ROLE "}'";
static const char ident_query[] =
	"SELECT line_number, ROW(map_name, sys_name, pg_username) FROM pg_ident_file_mappings()";

static const char durability_query[] =
	"SELECT 'fsync = off: a power loss can corrupt this replica' WHERE "
	"current_setting('fsync') = 'off' "
	"UNION ALL (SELECT format('%s for %s: a failover can lose commits', c, "
	"coalesce(nullif(concat_ws(' in ', 'role ' || rolname, 'database ' || datname), ''), "
	"'all roles')) "
	"FROM pg_db_role_setting LEFT JOIN pg_database d ON d.oid = setdatabase LEFT JOIN "
	"pg_roles r ON r.oid = setrole, unnest(setconfig) c "
	"WHERE NOT pg_is_in_recovery() AND c ~* '^synchronous_commit=(off|false|no|0|local|"
	"remote_write)$' ORDER BY 1)";

static const char restart_query[] =
	"SELECT format('pg_hba.conf has an error in line %s, so PostgreSQL cannot restart', "
	"line_number) FROM pg_hba_file_rules WHERE error IS NOT NULL AND type IS NULL UNION ALL "
	"SELECT format('%s does not exist, so PostgreSQL cannot restart', lower(name)) "
	"FROM pg_file_settings WHERE applied AND name ~* '^ssl_(cert|key|ca)_file$' "
	"AND setting <> '' AND current_setting('ssl') = 'on' "
	"AND (pg_stat_file(setting, true)).size IS NULL UNION ALL "
	"SELECT format('%s is not in effect until a restart. Use: holdfast postgres set', name) "
	"FROM pg_settings WHERE pending_restart AND source <> 'command line' "
	"UNION ALL SELECT format('%s stays at %s although %s is configured. Use: holdfast "
	"postgres set', s.name, s.setting, "
	"coalesce(f.setting, boot_val)) FROM " SQL_SETTINGS_WITH_FILES
	"WHERE source = 'command line' AND s.name ~ '^max_' AND s.setting <> coalesce(f.setting, "
	"boot_val)";

static void warn_with_first_row(enum postgres_warning topic, PGconn *conn, const char *sql)
{
	_cleanup_rows_ PGresult *rows = pg_query_rows(conn, sql, NULL);

	if (rows)
		pg_warning_set(topic, "%s", PQntuples(rows) ? PQgetvalue(rows, 0, 0) : "");
}

/*
 * Describes a setting that differs from the primary's. Free-form values such as commands are left
 * out, because they may contain a password and every user with read access can see warnings.
 */
static void describe_difference(const char *name, const char *ours, const char *theirs,
				bool is_string, char ret[static POSTGRES_TEXT_SIZE])
{
	if (is_string)
		(void)snprintf(ret, POSTGRES_TEXT_SIZE, "%s differs from the primary's", name);
	else
		(void)snprintf(ret, POSTGRES_TEXT_SIZE, "%s is %s, but %s on the primary", name,
			       ours, theirs);
}

/*
 * Compares the local settings with the primary's. A setting that exists on only one server is
 * ignored, because it comes from another minor version or from a preloaded library.
 */
static void compare_settings(PGconn *local, PGconn *primary)
{
	_cleanup_rows_ PGresult *ours = pg_query_rows(local, settings_query, NULL);
	_cleanup_rows_ PGresult *theirs = pg_query_rows(primary, settings_query, NULL);
	char first[POSTGRES_TEXT_SIZE] = "";
	int differences = 0;

	for (int i = 0; i < PQntuples(ours); i++) {
		int k = pg_query_find_row(theirs, PQgetvalue(ours, i, NAME));
		bool use_file = k >= 0 && (*PQgetvalue(ours, i, USE_FILE) == 't' ||
					   *PQgetvalue(theirs, k, USE_FILE) == 't');
		int compared = use_file ? IN_FILE : ACTIVE,
		    shown = use_file ? IN_FILE : ACTIVE_WITH_UNIT;

		if (k >= 0 &&
		    strcmp(PQgetvalue(ours, i, compared), PQgetvalue(theirs, k, compared)) != 0 &&
		    differences++ == 0)
			describe_difference(PQgetvalue(ours, i, NAME), PQgetvalue(ours, i, shown),
					    PQgetvalue(theirs, k, shown),
					    *PQgetvalue(ours, i, IS_STRING) == 't', first);
	}
	if (differences > 1)
		pg_warning_set(PG_WARNING_SETTINGS, "%d settings differ: %s", differences, first);
	else if (ours && theirs)
		pg_warning_set(PG_WARNING_SETTINGS, "%s", first);
}

/* Returns true if both servers have the same rules in the same order. */
static bool compare_rules(PGconn *local, PGconn *primary, const char *file, const char *sql)
{
	_cleanup_rows_ PGresult *ours = pg_query_rows(local, sql, NULL);
	_cleanup_rows_ PGresult *theirs = pg_query_rows(primary, sql, NULL);
	int i = 0;

	if (!ours || !theirs)
		return false;
	while (i < PQntuples(ours) && i < PQntuples(theirs) &&
	       strcmp(PQgetvalue(ours, i, 1), PQgetvalue(theirs, i, 1)) == 0)
		i++;
	if (i < PQntuples(ours))
		pg_warning_set(PG_WARNING_HBA, "%s differs from the primary's, starting at line %s",
			       file, PQgetvalue(ours, i, 0));
	else if (i < PQntuples(theirs))
		pg_warning_set(PG_WARNING_HBA,
			       "%s is missing the rule that the primary has in line %s", file,
			       PQgetvalue(theirs, i, 0));
	return i == PQntuples(ours) && i == PQntuples(theirs);
}

/*
 * Returns whether the standby has paused recovery because a limit such as max_connections is lower
 * than the primary's. PostgreSQL reports this in the same way as a pause requested by an
 * administrator.
 */
static bool is_limit_too_low(const struct maintenance_pass *pass)
{
	struct pg_limits required;

	if (!pg_query_number(pass->local, "SELECT pg_is_wal_replay_paused()::int", NULL))
		return false;
	required = pg_limits_read_required(pass->instance);
	for (size_t i = 0; i < PG_LIMITS; i++)
		if (pg_query_number(pass->local, "SELECT current_setting($1)", pg_limit_names[i]) <
		    required.value[i])
			return true;
	return false;
}

void pg_audit_check_settings(const struct maintenance_pass *pass, bool is_primary)
{
	if (is_primary) {
		pg_warning_clear(PG_WARNING_SETTINGS);
		pg_warning_clear(PG_WARNING_HBA);
	} else if (is_limit_too_low(pass)) {
		pass->flags->limit_too_low = true;
	}
	if ((pass->number + 1) % INTERVAL_PASSES != 0)
		return;
	warn_with_first_row(PG_WARNING_DURABILITY, pass->local, durability_query);
	warn_with_first_row(PG_WARNING_RESTART, pass->local, restart_query);
	if (!pass->primary)
		return;
	compare_settings(pass->local, pass->primary);
	if (compare_rules(pass->local, pass->primary, "pg_hba.conf", hba_query) &&
	    compare_rules(pass->local, pass->primary, "pg_ident.conf", ident_query))
		pg_warning_clear(PG_WARNING_HBA);
}
