/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postgres/prober.h"

#include "util/clock.h"

#include <string.h>

#define REFUSED_US USEC_PER_SEC

/* The standby has asked for the rest of a record and got none: newer servers wait, "streaming". */
#define IN_VAIN \
	"(receive_start_lsn > pg_last_wal_replay_lsn() AND flushed_lsn <= receive_start_lsn)"

/* The end of the replay is asked for before its position, which is final then. */
static const char question[] =
	"SELECT EXISTS (SELECT FROM pg_stat_activity WHERE backend_type = 'startup' "
	"AND wait_event = 'RecoveryRetrieveRetryInterval') "
	"OR EXISTS (SELECT FROM pg_stat_wal_receiver WHERE " IN_VAIN "), r, "
	"CASE WHEN r THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END - '0/0', "
	"CASE WHEN r THEN (SELECT greatest(latest_end_lsn, flushed_lsn) FROM pg_stat_wal_receiver "
	"WHERE status = 'streaming' AND NOT " IN_VAIN ") "
	"ELSE (SELECT max(flush_lsn) FROM pg_stat_replication "
	"WHERE usename = '" SERVER_ROLE "' AND application_name = 'holdfast-' || $1 "
	"AND state = 'streaming') END - '0/0', "
	"current_setting('synchronous_standby_names') = $2, "
	"current_setting('synchronous_commit') IN ('on', 'remote_apply'), "
	"CASE WHEN r THEN pg_is_wal_replay_paused() END FROM pg_is_in_recovery() r";
enum { AT_END, STANDBY, OWN, THEIRS, WAITS, DURABLE, PAUSED, COLUMNS };

/* These overrule whatever people have set for all sessions. */
static const char options[] =
	"-c search_path=pg_catalog -c log_statement=none -c log_min_duration_statement=-1 "
	"-c statement_timeout=0 -c default_transaction_read_only=off "
	"-c default_transaction_isolation=read\\ committed";

PGconn *prober_connect(const struct place *place,
		       PGconn *(*start)(const char *const *, const char *const *, int))
{
	static const char *const keys[] = {"host",    "port", "dbname", "user", "application_name",
					   "options", NULL};
	char sockets[PATH_MAX], port[8];
	const char *const values[] = {sockets, port, "postgres", place->user, "holdfast", options};

	(void)snprintf(port, sizeof port, "%u", place->port);
	return server_find(place, sockets) && sockets[0] ? start(keys, values, 0) : NULL;
}

static void hang_up(struct prober *prober)
{
	PQfinish(prober->conn);
	prober->conn = NULL;
	prober->open = HA_TIME_NEVER;
	prober->wait = (struct pollfd){.fd = -1};
}

static void forget_refusals(struct prober *prober)
{
	prober->refused = HA_TIME_ZERO;
	prober->refusal[0] = '\0';
}

/* Rule U23a. */
static void note_refusal(struct prober *prober)
{
	const char *text = PQerrorMessage(prober->conn), *fatal = strstr(text, "FATAL:  ");

	text = fatal ? fatal + strlen("FATAL:  ") : text;
	if (!prober->refused.us)
		prober->refused = clock_boot();
	if (ha_time_since(clock_boot(), prober->refused) >= REFUSED_US)
		(void)snprintf(prober->refusal, sizeof prober->refusal,
			       "PostgreSQL takes no connections: %.*s", (int)strcspn(text, "\n"),
			       text);
	for (char *at = prober->refusal; *at; at++) /* of any encoding, and it may be cut */
		*at = (char)(*at & 0x80 ? '?' : *at);
}

void prober_reset(struct prober *prober)
{
	hang_up(prober);
	forget_refusals(prober);
	prober->seen = (struct seen){0};
	prober->due = HA_TIME_ZERO;
}

static void await(struct prober *prober, short events)
{
	prober->wait = (struct pollfd){.fd = PQsocket(prober->conn), .events = events};
}

static bool ask(struct prober *prober, const char *other)
{
	char names[NAME_SIZE + 32];
	const char *const values[] = {other, names};

	server_standby_names(other, names);
	prober->open = clock_boot();
	await(prober, POLLIN);
	return PQsendQueryParams(prober->conn, question, 2, NULL, values, NULL, NULL, 0);
}

static bool begin(struct prober *prober, const struct place *place, const char *other)
{
	if (prober->conn)
		return ask(prober, other);
	prober->conn = prober_connect(place, PQconnectStartParams);
	prober->connects = true;
	prober->open = clock_boot();
	await(prober, POLLOUT);
	return prober->conn && PQstatus(prober->conn) != CONNECTION_BAD;
}

static bool go_on_connecting(struct prober *prober, const char *other)
{
	PostgresPollingStatusType status = PQconnectPoll(prober->conn);

	await(prober, status == PGRES_POLLING_WRITING ? POLLOUT : POLLIN);
	prober->connects = status != PGRES_POLLING_OK;
	return prober->connects ? status != PGRES_POLLING_FAILED : ask(prober, other);
}

static bool is_true(const PGresult *result, int column)
{
	return *PQgetvalue(result, 0, column) == 't';
}

static bool take_answer(struct prober *prober)
{
	if (!PQconsumeInput(prober->conn))
		return false;
	while (!PQisBusy(prober->conn)) {
		PGresult *result = PQgetResult(prober->conn);

		if (!result) {
			prober->open = HA_TIME_NEVER;
			prober->wait.fd = -1;
			break;
		}
		if (PQntuples(result) == 1 && PQnfields(result) == COLUMNS)
			prober->seen = (struct seen){
				.asked = prober->open,
				.standby = is_true(result, STANDBY),
				.at_end = is_true(result, AT_END),
				.paused = is_true(result, PAUSED),
				.waits = is_true(result, WAITS),
				.durable = is_true(result, DURABLE),
				.own = strtoull(PQgetvalue(result, 0, OWN), NULL, 10),
				.theirs = strtoull(PQgetvalue(result, 0, THEIRS), NULL, 10)};
		PQclear(result);
	}
	return true;
}

void prober_serve(struct prober *prober, const struct place *place, const char *other,
		  uint64_t pause_us)
{
	bool idle = prober->open.us == HA_TIME_NEVER.us, good;

	prober->due = ha_time_min(prober->due, ha_time_add(clock_boot(), pause_us));
	if (idle ? !ha_time_reached(prober->due, clock_boot()) : poll(&prober->wait, 1, 0) <= 0)
		return;
	good = idle		  ? begin(prober, place, other)
	       : prober->connects ? go_on_connecting(prober, other)
				  : take_answer(prober);
	if (!prober->connects)
		forget_refusals(prober);
	else if (!good && prober->conn && server_is_ready(place))
		note_refusal(prober);
	if (!good)
		hang_up(prober);
	prober->due = ha_time_add(clock_boot(), pause_us);
}
