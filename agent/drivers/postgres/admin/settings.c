/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The steps of `postgres set` (U54). They edit postgresql.auto.conf directly, because ALTER SYSTEM
 * can neither validate a combination of settings nor revert one that keeps the server from
 * starting.
 */
#include "agent/drivers/postgres/admin/step.h"
#include "agent/drivers/postgres/query.h"
#include "lib/util/clock.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <ftw.h>
#include <signal.h>
#include <string.h>

#define AUTO_CONF  "postgresql.auto.conf"
#define NAME_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_."
#define POLL_MS	   50
#define RELOAD_US  (30 * USEC_PER_SEC)
/* A restart has failed if no server process stays alive for this long. */
#define ABSENT_US   (10 * USEC_PER_SEC)
#define SHUTDOWN_US (90 * USEC_PER_SEC)

bool step_is_managed_setting(const char *name)
{
	static const char *const patterns[] = {"port",
					       "listen_addresses",
					       "hot_standby",
					       "wal_log_hints",
					       "full_page_writes",
					       "restart_after_crash",
					       "recovery_target*",
					       "primary_conninfo",
					       "primary_slot_name",
					       "synchronous_standby_names",
					       "synchronized_standby_slots",
					       "sync_replication_slots",
					       "data_directory",
					       "config_file",
					       "hba_file",
					       "include*",
					       "holdfast.*"};

	for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++)
		if (fnmatch(patterns[i], name, FNM_CASEFOLD) == 0)
			return true;
	return false;
}

/* ---- editing postgresql.auto.conf ---- */

static bool is_changed_line(const char *line, json_t *changes)
{
	const char *start = line + strspn(line, " \t"), *name;
	size_t n = strspn(start, NAME_CHARS);
	json_t *value;

	json_object_foreach (changes, name, value)
		if (strlen(name) == n && strncasecmp(start, name, n) == 0)
			return true;
	return false;
}

static void print_setting(FILE *out, const char *name, const char *value)
{
	(void)fprintf(out, "%s = '", name);
	for (const char *at = value; *at; at++) {
		if (*at == '\'' || *at == '\\')
			(void)fputc(*at, out);
		if (*at == '\n')
			(void)fputs("\\n", out);
		else
			(void)fputc(*at, out);
	}
	(void)fputs("'\n", out);
}

char *step_edit_auto_conf(const char *text, json_t *changes)
{
	char *edited = NULL;
	const char *name;
	json_t *value;
	size_t size;
	FILE *out = open_memstream(&edited, &size);

	if (!out)
		return NULL;
	for (size_t n; *text; text += n + (text[n] == '\n')) {
		n = strcspn(text, "\n");
		if (!is_changed_line(text, changes))
			(void)fprintf(out, "%.*s\n", (int)n, text);
	}
	json_object_foreach (changes, name, value)
		if (json_is_string(value))
			print_setting(out, name, json_string_value(value));
	if (fclose(out) == 0)
		return edited;
	free(edited);
	return NULL;
}

/* Writes the file `from`, with `changes` applied, to the file `to`. */
static bool write_edited_file(struct pg_step *step, const char *from, const char *to,
			      json_t *changes)
{
	const char *text = step_read_file(from);
	_cleanup_free_ char *edited =
		text || errno == ENOENT ? step_edit_auto_conf(text ? text : "", changes) : NULL;

	if (!edited)
		step_add_problem(step, "cannot read %s: %s", from, strerror(errno));
	return edited && step_write_file(step, to, edited);
}

/* ---- the trial start ---- */

static int remove_entry(const char *path, const struct stat *, int, struct FTW *)
{
	return remove(path);
}

/*
 * Links the files of the data directory into the directory for the trial start. The lock file is
 * left out, so that the trial can run while the real server is running.
 */
static bool link_data_files(const struct pg_step *step, const char *directory)
{
	DIR *dir = opendir(step->instance.data.path);
	const struct dirent *entry;
	bool ok = true;

	if (!dir)
		return false;
	while (ok && (entry = readdir(dir)))
		ok = entry->d_name[0] == '.' || fnmatch("postmaster.*", entry->d_name, 0) == 0 ||
		     fnmatch(AUTO_CONF "*", entry->d_name, 0) == 0 ||
		     symlink(step_get_data_path(step, entry->d_name),
			     step_format("%s/%s", directory, entry->d_name)) == 0;
	(void)closedir(dir);
	return ok;
}

static void check_replication_settings(struct pg_step *step, const struct step_config *config)
{
	static const struct {
		const char *name, *pattern, *expected;
	} rules[] = {
		{"wal_level", "@(replica|logical)", "replica or logical"},
		{"synchronous_commit", "@(on|remote_apply)", "on or remote_apply"},
		{"recovery_min_apply_delay", "0", "0"},
		{"unix_socket_directories", "?*", "a directory"},
	};
	static const char *const counts[] = {"max_wal_senders", "max_replication_slots"};
	/* Each peer may be taking a base backup, which uses two connections. */
	size_t needed = 2 * json_array_size(field_get_array(step->input, "peers"));
	char *value;

	for (size_t i = 0; i < sizeof rules / sizeof *rules; i++)
		if (step_read_setting(config, rules[i].name, &value) &&
		    fnmatch(rules[i].pattern, value, FNM_EXTMATCH) != 0)
			step_add_problem(step, "%s is '%s', but Holdfast needs %s", rules[i].name,
					 value, rules[i].expected);
	for (size_t i = 0; i < sizeof counts / sizeof *counts; i++)
		if (step_read_setting(config, counts[i], &value) &&
		    strtoul(value, NULL, 10) < needed)
			step_add_problem(step, "%s is %s, but Holdfast needs at least %zu",
					 counts[i], value, needed);
}

/*
 * Checks that the new settings allow the existing replication slots. The server would not start
 * otherwise, and the trial start does not load the slots.
 */
static void check_existing_slots(struct pg_step *step, const struct step_config *config)
{
	PGconn *conn = step_try_connect(step, "postgres");
	uintmax_t slots = pg_query_number(conn, "SELECT count(*) FROM pg_replication_slots", NULL);
	bool logical =
		pg_query_number(conn, "SELECT count(plugin) FROM pg_replication_slots", NULL);
	char *value;

	PQfinish(conn);
	if (slots && step_read_setting(config, "max_replication_slots", &value) &&
	    strtoul(value, NULL, 10) < slots)
		step_add_problem(step,
				 "max_replication_slots is %s, but %ju replication slots exist",
				 value, slots);
	if (logical && step_read_setting(config, "wal_level", &value) &&
	    strcmp(value, "logical") != 0)
		step_add_problem(step, "wal_level is '%s', but logical replication slots exist",
				 value);
}

static bool is_tls_off(const struct step_config *config)
{
	char *value;

	return step_read_setting(config, "ssl", &value) && strcmp(value, "off") == 0;
}

/*
 * If TLS is off, adds Holdfast's certificate to the trial as the supervisor would add it. The
 * settings in postgresql.auto.conf override those lines.
 */
static void add_tls_settings(struct pg_step *step, struct step_config *config)
{
	char *file = step_format("%s/.tls.conf", config->directory), lines[TLS_SETTINGS_SIZE];

	if (!is_tls_off(config))
		return;
	pg_server_format_tls_settings(&step->instance, lines);
	if (pg_server_create_certificate(&step->instance) < 0)
		step_add_problem(step, "cannot create a certificate with openssl");
	else if (step_write_file(step, file, step_format("include '%s'\n%s", config->file, lines)))
		config->file = file;
	if (config->file == file && is_tls_off(config))
		step_add_problem(step,
				 "replication needs TLS, so " AUTO_CONF " must not set ssl = off");
}

/*
 * Validates the settings by asking PostgreSQL for shared_memory_size. To compute that value, the
 * server checks combinations of settings and loads its libraries and certificates. It exits before
 * it opens any data file for writing.
 */
void step_try_settings(struct pg_step *step, json_t *changes)
{
	struct step_config config = step_get_config(step);
	char *directory = mkdtemp(step_format("%s/trial-XXXXXX", step->instance.runtime_dir)),
	     *error;

	config.directory = directory;
	config.force_directory = true;
	if (!directory || !link_data_files(step, directory)) {
		step_add_problem(step, "cannot prepare a test of the new settings: %s",
				 strerror(errno));
	} else if (write_edited_file(step, step_get_data_path(step, AUTO_CONF),
				     step_format("%s/" AUTO_CONF, directory), changes)) {
		add_tls_settings(step, &config);
		if (!step_read_setting(&config, "shared_memory_size", &error))
			step_add_problem(step, "PostgreSQL would not start: %s", error);
		check_replication_settings(step, &config);
		check_existing_slots(step, &config);
	}
	if (directory)
		(void)nftw(directory, remove_entry, 4, FTW_DEPTH | FTW_PHYS);
}

/* ---- the steps ---- */

static bool check_setting_names(struct pg_step *step, json_t *changes)
{
	const char *name;
	json_t *value;

	json_object_foreach (changes, name, value)
		if (!*name || name[strspn(name, NAME_CHARS)])
			step_add_problem(step, "'%s' is not the name of a setting", name);
		else if (step_is_managed_setting(name))
			step_add_problem(step, "%s is managed by Holdfast", name);
	return !json_array_size(field_get_array(step->output, "problems"));
}

static bool accepts_connections(const struct pg_step *step)
{
	PGconn *conn = step_try_connect(step, "postgres");
	bool connected = PQstatus(conn) == CONNECTION_OK;

	PQfinish(conn);
	return connected;
}

void step_check_settings(struct pg_step *step)
{
	json_t *changes = json_object_get(step->input, "settings"), *previous = json_object(),
	       *value;
	const char *name;
	PGconn *conn;

	step_set_output(step, "previous", previous);
	if (!check_setting_names(step, changes))
		return;
	if (field_get_bool(step->input, "may_be_down") && !accepts_connections(step)) {
		step_set_output(step, "down", json_true());
		step_try_settings(step, changes);
		return;
	}
	conn = step_connect(step);
	if (!conn)
		return;
	step_try_settings(step, changes);
	json_object_foreach (changes, name, value) {
		const PGresult *old = step_query(
			step, conn,
			"SELECT setting FROM pg_file_settings WHERE lower(name) = $1 AND "
			"sourcefile LIKE '%/" AUTO_CONF "' ORDER BY seqno DESC",
			name);
		const PGresult *known = step_query(
			step, conn, "SELECT context FROM pg_settings WHERE lower(name) = $1", name);

		if (json_object_set_new(previous, name,
					PQntuples(old) ? json_string(PQgetvalue(old, 0, 0))
						       : json_null()) < 0)
			step_add_problem(step, "the current value of %s is not valid UTF-8", name);
		if (PQntuples(known) && strcmp(PQgetvalue(known, 0, 0), "postmaster") == 0)
			step_append(step, "need_restart", name);
		if (!PQntuples(known) && json_is_null(value) && !strchr(name, '.'))
			step_add_problem(step, "there is no setting %s", name);
	}
	PQfinish(conn);
}

/*
 * Waits until the server has reloaded its configuration. Each poll opens a new session, which
 * inherits the postmaster's settings and also proves that clients can still log in.
 */
static void wait_for_reload(struct pg_step *step, uint64_t since_wall_us)
{
	ha_time end = ha_time_add(clock_boottime(), RELOAD_US);

	while (ha_time_before(clock_boottime(), end)) {
		PGconn *conn;
		bool done;

		(void)poll(NULL, 0, POLL_MS);
		conn = step_connect(step);
		done = !conn ||
		       PQntuples(step_query(
			       step, conn,
			       "SELECT WHERE extract(epoch FROM pg_conf_load_time()) * 1000000 < "
			       "$1",
			       step_format("%ju", (uintmax_t)since_wall_us))) == 0;
		PQfinish(conn);
		if (done)
			return;
	}
	step_add_problem(step, "PostgreSQL has not reloaded its configuration");
}

void step_write_settings(struct pg_step *step)
{
	json_t *changes = json_object_get(step->input, "settings");
	const char *path = step_get_data_path(step, AUTO_CONF);
	uint64_t written_us;
	pid_t pid;

	if (!check_setting_names(step, changes) || !write_edited_file(step, path, path, changes))
		return;
	written_us = clock_wall_us();
	pid = step_find_server(step);
	if (pid)
		(void)kill(pid, SIGHUP);
	if (field_get_bool(step->input, "verify"))
		wait_for_reload(step, written_us);
}

/*
 * Lists the changed settings that need a restart. These include limits such as max_connections that
 * the supervisor has overridden with a higher value on the command line (U55).
 */
void step_get_pending(struct pg_step *step)
{
	PGconn *conn = step_connect(step);
	const char *name;
	json_t *value;

	json_object_foreach (conn ? json_object_get(step->input, "settings") : NULL, name, value) {
		step_append_rows(
			step, "pending",
			step_query(
				step, conn,
				"SELECT name FROM pg_settings WHERE lower(name) = $1 AND "
				"(pending_restart OR source = 'command line' AND name ~ '^max_')",
				name));
	}
	PQfinish(conn);
}

static bool is_server_in_role(struct pg_step *step, bool primary)
{
	PGconn *conn = step_try_connect(step, "postgres");
	PGresult *rows = PQexec(
		conn, primary ? "SELECT WHERE NOT pg_is_in_recovery()"
			      : "SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming'");
	bool ready = PQntuples(rows) == 1;

	PQclear(rows);
	PQfinish(conn);
	return ready;
}

/*
 * Waits for the server to restart. Recovery can take a long time, so the wait continues as long as
 * the new server process is alive.
 */
static void wait_for_restart(struct pg_step *step, pid_t old, bool primary)
{
	ha_time started_at = clock_boottime(), alive_at = started_at, changed_at = started_at;
	pid_t last = old;

	while (ha_time_since(clock_boottime(), alive_at) < ABSENT_US) {
		pid_t pid = step_find_server(step);
		ha_time now = clock_boottime();

		if (pid && pid != old && is_server_in_role(step, primary))
			return;
		changed_at = pid == last ? changed_at : now;
		last = pid;
		if (pid == old ? ha_time_since(now, started_at) < SHUTDOWN_US
			       : pid && ha_time_since(now, changed_at) >= USEC_PER_SEC &&
					 !(primary && is_server_in_role(step, false)))
			alive_at = now;
		(void)poll(NULL, 0, POLL_MS);
	}
	step_add_problem(step,
			 "PostgreSQL has not restarted. For the reason: journalctl -t holdfast-%s",
			 step->instance.name);
}

void step_restart_server(struct pg_step *step)
{
	bool primary = field_get_bool(step->input, "primary");
	PGconn *conn = step_connect(step);
	pid_t old = step_find_server(step);

	if (!conn)
		return;
	/* Run a checkpoint now to shorten the shutdown checkpoint, during which clients wait. */
	(void)step_query(step, conn, "SET statement_timeout = 0", NULL);
	(void)step_query(step, conn, "CHECKPOINT", NULL);
	PQfinish(conn);
	if (postgres_send_message(step->supervisor, json_pack("{s:s}", "restart",
							      primary ? "primary" : "standby")) < 0)
		step_add_problem(step, "the supervisor of the database is not running");
	else
		wait_for_restart(step, old, primary);
}
