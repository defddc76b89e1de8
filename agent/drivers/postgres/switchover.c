/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/postgres/switchover.h"

#include "agent/drivers/postgres/query.h"
#include "agent/drivers/postgres/server.h"
#include "agent/drivers/postgres/warnings.h"
#include "lib/util/clock.h"

#include <poll.h>

/* The application_name by which the standbys detect that the primary is preparing a switchover. */
#define APPLICATION "holdfast switchover"
#define CATCH_UP_US (3 * USEC_PER_SEC)
#define POLL_MS	    10

/*
 * Waits until the standbys have replayed the present WAL, and no archive_command is running. An
 * idle standby reports its replay position only once a second, so a small lag is accepted.
 */
static void wait_for_replay_and_archiver(PGconn *conn)
{
	_cleanup_rows_ PGresult *lsn =
		pg_query_rows(conn, "SELECT pg_current_wal_flush_lsn()", NULL);
	ha_time end = ha_time_add(clock_boottime(), CATCH_UP_US);

	while (lsn && ha_time_before(clock_boottime(), end) &&
	       pg_query_number(conn,
			       "SELECT 1 FROM pg_stat_replication WHERE usename = '" SERVER_ROLE
			       "' "
			       "AND sync_state <> 'async' AND replay_lsn + 8192 < $1 UNION ALL "
			       "SELECT 1 FROM pg_stat_activity WHERE backend_type = 'archiver' "
			       "AND wait_event IS DISTINCT FROM 'ArchiverMain'",
			       PQgetvalue(lsn, 0, 0)))
		(void)poll(NULL, 0, POLL_MS);
}

int pg_switchover_prepare_primary(PGconn *conn)
{
	(void)pg_query_run(conn, "SET application_name = '" APPLICATION "'", NULL);
	(void)pg_query_run(conn, "CHECKPOINT", NULL);
	wait_for_replay_and_archiver(conn);
	/*
	 * Switch to an empty WAL segment, because each standby streams the current segment again
	 * from its beginning after the promotion.
	 */
	(void)pg_query_run(conn, "SELECT pg_switch_wal()", NULL);
	/* The second checkpoint writes the pages that were changed in the meantime. */
	(void)pg_query_run(conn, "CHECKPOINT", NULL);
	return pg_switchover_disconnect_receivers(conn);
}

int pg_switchover_disconnect_receivers(PGconn *conn)
{
	(void)pg_query_run(conn,
			   "SELECT pg_terminate_backend(pid) FROM pg_stat_replication "
			   "WHERE usename <> '" SERVER_ROLE "' "
			   "OR application_name = 'pg_basebackup'",
			   NULL);
	return EXIT_SUCCESS;
}

void pg_switchover_prepare_standby(PGconn *local, PGconn *primary)
{
	if (pg_query_number(primary,
			    "SELECT 1 FROM pg_stat_activity JOIN pg_roles r ON r.oid = usesysid "
			    "WHERE rolsuper AND application_name = $1",
			    APPLICATION) &&
	    pg_query_number(local,
			    "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity "
			    "WHERE backend_type = 'client backend' "
			    "AND application_name <> 'holdfast' "
			    "AND xact_start < now() - interval '0.5 s' "
			    "AND pg_last_wal_replay_lsn() < pg_last_wal_receive_lsn()",
			    NULL))
		pg_log_action(
			"terminated long-running queries that could delay WAL replay during a "
			"switchover");
}
