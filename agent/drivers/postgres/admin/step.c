/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/postgres/admin/step.h"

#include "lib/util/file.h"
#include "lib/util/utf8.h"

#include <errno.h>
#include <libgen.h>
#include <stdarg.h>
#include <string.h>

#define FILE_MAX (16 << 20)

char *step_format(const char *format, ...)
{
	char *text;
	va_list args;
	int n;

	va_start(args, format);
	n = vasprintf(&text, format, args);
	va_end(args);
	if (n < 0)
		_exit(EXIT_FAILURE);
	return text;
}

void step_set_output(struct pg_step *step, const char *name, json_t *value)
{
	(void)json_object_set_new(step->output, name, value);
}

void step_append(struct pg_step *step, const char *list, const char *text)
{
	char printable[1024];

	(void)utf8_sanitize(printable, sizeof printable, text, strlen(text));
	if (!json_object_get(step->output, list))
		step_set_output(step, list, json_array());
	if (json_array_append_new(json_object_get(step->output, list), json_string(printable)) < 0)
		_exit(EXIT_FAILURE);
}

/* ---- files ---- */

char *step_read_file(const char *path)
{
	char *text = NULL;
	size_t n;
	int r = file_load(path, FILE_MAX, &text, &n, NULL);

	errno = r < 0 ? -r : n == FILE_MAX ? EFBIG : 0;
	return errno ? NULL : text;
}

bool step_write_file(struct pg_step *step, const char *path, const char *text)
{
	char real[PATH_MAX];
	int r = file_write_atomic(realpath(path, real) ? real : path, text, strlen(text), NULL);

	if (r < 0)
		step_add_problem(step, "cannot write %s: %s", path, strerror(-r));
	return r >= 0;
}

char *step_get_parent(const char *path)
{
	return dirname(step_format("%s", path));
}

char *step_get_data_path(const struct pg_step *step, const char *name)
{
	return step_format("%s/%s", step->instance.data.path, name);
}

char *step_get_config_file(const struct pg_step *step)
{
	char path[PATH_MAX];

	pg_server_find_config_file(&step->instance, path);
	return step_format("%s", path);
}

/* ---- the running server ---- */

pid_t step_find_server(const struct pg_step *step)
{
	char sockets[PATH_MAX];

	return pg_server_find_postmaster(&step->instance, sockets);
}

uint16_t step_get_server_port(const struct pg_step *step)
{
	char *line = step_read_file(step_get_data_path(step, "postmaster.pid"));

	for (int i = 0; i < 3; i++) /* skip the PID, the data directory and the start time */
		(void)strsep(&line, "\n");
	return line && step_find_server(step) ? (uint16_t)strtoul(line, NULL, 10) : 0;
}

/*
 * The connection overrides search_path and role. The owner of a database can set defaults for both,
 * and could otherwise hijack this superuser session.
 */
PGconn *step_try_connect(const struct pg_step *step, const char *database)
{
	static const char *const keys[] = {"host",    "port", "dbname", "user", "connect_timeout",
					   "options", NULL};
	static const char options[] =
		"-c search_path=pg_catalog -c role=none -c synchronous_commit=local -c "
		"statement_timeout=30s -c default_transaction_read_only=off";
	char sockets[PATH_MAX];
	const char *const values[] = {sockets,	step_format("%u", step_get_server_port(step)),
				      database, step->instance.user,
				      "10",	options};

	return pg_server_find_postmaster(&step->instance, sockets) && sockets[0]
		       ? PQconnectdbParams(keys, values, 0)
		       : NULL;
}

static char *get_first_line(const char *text)
{
	return step_format("%.*s", (int)strcspn(text, "\n"), text);
}

PGconn *step_connect(struct pg_step *step)
{
	PGconn *conn = step_try_connect(step, "postgres");

	if (PQstatus(conn) == CONNECTION_OK)
		return conn;
	if (!conn)
		step_add_problem(step, "PostgreSQL is not running, or has no Unix socket");
	else if (PQconnectionNeedsPassword(conn))
		step_add_problem(
			step,
			"PostgreSQL asks for a password. Add \"local postgres %s peer\" at the "
			"top of pg_hba.conf, and reload",
			step->instance.user);
	else
		step_add_problem(step, "%s", get_first_line(PQerrorMessage(conn)));
	PQfinish(conn);
	return NULL;
}

PGresult *step_query(struct pg_step *step, PGconn *conn, const char *sql, const char *parameter)
{
	PGresult *rows =
		PQexecParams(conn, sql, parameter != NULL, NULL, &parameter, NULL, NULL, 0);

	if (PQresultStatus(rows) != PGRES_TUPLES_OK && PQresultStatus(rows) != PGRES_COMMAND_OK)
		step_add_problem(step, "a query failed: %s", get_first_line(PQerrorMessage(conn)));
	return rows;
}

void step_append_rows(struct pg_step *step, const char *list, const PGresult *rows)
{
	for (int i = 0; i < PQntuples(rows); i++)
		step_append(step, list, PQgetvalue(rows, i, 0));
}

/* ---- programs ---- */

/*
 * Joins PostgreSQL's log messages into one line. Each message's prefix is removed up to the
 * severity, which is followed by a colon and two spaces.
 */
static char *join_log_lines(char *lines)
{
	char *text = step_format("%s", "");

	for (const char *line; (line = strsep(&lines, "\n"));) {
		const char *message = strstr(line, ":  ");

		if (*line && !strstr(line, "\" contains errors"))
			text = step_format("%s%s%s", text, *text ? "; " : "",
					   message ? message + 3 : line);
	}
	return text;
}

bool step_run_program(const char *const argv[], char **ret_text)
{
	char text[PATH_MAX];
	struct proc_output output = {.data = text, .size = sizeof text - 1};
	struct proc_result result = proc_run_and_wait(
		&(struct proc_program){.argv = (char **)(uintptr_t)argv, .dies_with_parent = true},
		&output);
	const char *last_line;

	text[output.n - (output.n && text[output.n - 1] == '\n')] = '\0';
	last_line = strrchr(text, '\n');
	if (proc_succeeded(&result)) /* log messages precede the result */
		*ret_text = step_format("%s", last_line ? last_line + 1 : text);
	else
		*ret_text = join_log_lines(*text ? text : result.text);
	return proc_succeeded(&result);
}

struct step_config step_get_config(const struct pg_step *step)
{
	return (struct step_config){.version = pgdata_major_version(&step->instance.data),
				    .file = step_get_config_file(step),
				    .directory = step->instance.data.path};
}

bool step_read_setting(const struct step_config *config, const char *name, char **ret_text)
{
	char program[PATH_MAX];
	const char *const argv[] = {program,
				    "-C",
				    name,
				    "-D",
				    config->directory,
				    step_format("--config_file=%s", config->file),
				    config->force_directory
					    ? step_format("--data_directory=%s", config->directory)
					    : NULL,
				    NULL};

	if (pg_server_find_program(config->version, "postgres", program) >= 0)
		return step_run_program(argv, ret_text);
	*ret_text = step_format("PostgreSQL %u is not installed", config->version);
	return false;
}
