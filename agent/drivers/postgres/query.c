/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/postgres/query.h"

#include <signal.h>
#include <string.h>

PGresult *pg_query_rows(PGconn *conn, const char *sql, const char *parameter)
{
	PGresult *rows = parameter ? PQexecParams(conn, sql, 1, NULL, &parameter, NULL, NULL, 0)
				   : PQexec(conn, sql);

	if (PQresultStatus(rows) == PGRES_TUPLES_OK || PQresultStatus(rows) == PGRES_COMMAND_OK)
		return rows;
	PQclear(rows);
	return NULL;
}

bool pg_query_run(PGconn *conn, const char *sql, const char *parameter)
{
	_cleanup_rows_ PGresult *rows = pg_query_rows(conn, sql, parameter);

	return rows;
}

uint64_t pg_query_number(PGconn *conn, const char *sql, const char *parameter)
{
	_cleanup_rows_ PGresult *rows = pg_query_rows(conn, sql, parameter);

	return PQntuples(rows) ? strtoull(PQgetvalue(rows, 0, 0), NULL, 10) : 0;
}

int pg_query_find_row(const PGresult *rows, const char *value)
{
	for (int i = 0; i < PQntuples(rows); i++)
		if (strcmp(PQgetvalue(rows, i, 0), value) == 0)
			return i;
	return -1;
}

void pg_query_wake_process(PGconn *local, const char *backend_type)
{
	/*
	 * Filter the rows here, because `local` may be a replication connection, which does not
	 * accept query parameters.
	 */
	_cleanup_rows_ PGresult *rows =
		pg_query_rows(local, "SELECT backend_type, pid FROM pg_stat_activity", NULL);
	int row = pg_query_find_row(rows, backend_type);
	pid_t pid = row < 0 ? 0 : (pid_t)strtol(PQgetvalue(rows, row, 1), NULL, 10);

	if (pid > 0)
		(void)kill(pid, SIGHUP);
}
