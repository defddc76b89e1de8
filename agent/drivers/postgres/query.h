/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_QUERY_H
#define HF_AGENT_DRIVERS_POSTGRES_QUERY_H

/* Blocking SQL queries, for the child processes of the supervisor. */

#include "lib/util/cleanup.h"

#include <libpq-fe.h>
#include <stdbool.h>
#include <stdint.h>

static inline void pg_query_clear(PGresult **result)
{
	PQclear(*result);
}
#define _cleanup_rows_ __attribute__((cleanup(pg_query_clear)))

/*
 * Runs one statement, with the optional `parameter` as $1. Returns a result that the caller owns,
 * or NULL if the statement fails or `conn` is NULL. libpq treats a NULL result as an empty result.
 */
PGresult *pg_query_rows(PGconn *conn, const char *sql, const char *parameter);
/* Like pg_query_rows(), but only returns whether the statement has succeeded. */
bool pg_query_run(PGconn *conn, const char *sql, const char *parameter);
/* Like pg_query_rows(), but returns the first value as a number, or 0 if there is none. */
uint64_t pg_query_number(PGconn *conn, const char *sql, const char *parameter);
/* Returns the first row whose first column equals `value`, or -1. */
int pg_query_find_row(const PGresult *rows, const char *value);
/* Interrupts the sleep of the local server's process with the given backend_type. */
void pg_query_wake_process(PGconn *local, const char *backend_type);

#endif
