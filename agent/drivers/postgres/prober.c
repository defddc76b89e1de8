/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/postgres/prober.h"

#include "lib/util/clock.h"

#include <string.h>

#define REFUSED_US USEC_PER_SEC
/* From "PostgreSQL Error Codes" in the PostgreSQL manual. */
#define SQLSTATE_CRASH_SHUTDOWN "57P02"

/*
 * SQL condition that is true if the standby has requested the rest of an incomplete WAL record and
 * received nothing. Newer PostgreSQL versions report "streaming" even then.
 */
#define SQL_RECEIVER_STARVED \
	"(receive_start_lsn > pg_last_wal_replay_lsn() AND flushed_lsn <= receive_start_lsn)"

/*
 * The query tests for the end of replay before it reads the replay position, so that the position
 * is final.
 */
static const char probe_query[] =
	"SELECT EXISTS (SELECT FROM pg_stat_activity WHERE backend_type = 'startup' "
	"AND wait_event = 'RecoveryRetrieveRetryInterval') "
	"OR EXISTS (SELECT FROM pg_stat_wal_receiver WHERE " SQL_RECEIVER_STARVED "), r, "
	"CASE WHEN r THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END - '0/0', "
	"CASE WHEN r THEN (SELECT greatest(latest_end_lsn, flushed_lsn) FROM pg_stat_wal_receiver "
	"WHERE status = 'streaming' AND NOT " SQL_RECEIVER_STARVED ") "
	"END - '0/0', (SELECT string_agg(coalesce((SELECT max(flush_lsn) - '0/0' "
	"FROM pg_stat_replication WHERE usename = '" SERVER_ROLE "' AND state = 'streaming' "
	"AND application_name = 'holdfast-' || peer), 0)::text, ' ' ORDER BY i) "
	"FROM string_to_table($1, ' ') WITH ORDINALITY p(peer, i)), "
	"current_setting('synchronous_standby_names'), "
	"current_setting('holdfast.standby_names'), "
	"current_setting('synchronous_commit') IN ('on', 'remote_apply'), "
	"CASE WHEN r THEN pg_is_wal_replay_paused() END, "
	"(SELECT min(replay_lsn) - '0/0' FROM pg_stat_replication "
	"WHERE usename = '" SERVER_ROLE "' AND state = 'streaming'), "
	/* Until WAL arrives, the received position is the start of the requested segment. */
	"(SELECT lsn FROM (SELECT pg_last_wal_receive_lsn() - '0/0' AS lsn) l "
	"WHERE lsn % pg_size_bytes(current_setting('wal_segment_size')) <> 0), "
	"(SELECT string_agg(pid || ' ' || coalesce(array_position(string_to_array($1, ' '), "
	"substr(application_name, length('holdfast-') + 1)), 0) || ' ' || "
	"coalesce(host(client_addr), 'local'), ' ' ORDER BY backend_start) "
	"FROM pg_stat_replication WHERE usename = '" SERVER_ROLE "') "
	"FROM pg_is_in_recovery() r";
enum {
	AT_END,
	STANDBY,
	OWN,
	THEIRS,
	STANDBY_LSNS,
	NAMES,
	OUR_NAMES,
	DURABLE,
	PAUSED,
	REPLAYED,
	RECEIVED,
	SENDERS,
	COLUMNS
};

/* These session options override any defaults that the administrator has set for all sessions. */
static const char options[] =
	"-c search_path=pg_catalog -c log_statement=none -c log_min_duration_statement=-1 "
	"-c plan_cache_mode=force_generic_plan -c jit=off -c client_min_messages=warning "
	"-c statement_timeout=0 -c default_transaction_read_only=off "
	"-c default_transaction_isolation=read\\ committed";

static PGconn *connect_locally(const struct pg_instance *instance, bool replication,
			       PGconn *(*start)(const char *const *, const char *const *, int))
{
	static const char *const keys[] = {
		"host",	   "port",	  "dbname", "user", "application_name",
		"options", "replication", NULL};
	char sockets[PATH_MAX], port[8];
	const char *const values[] = {sockets,
				      port,
				      "postgres",
				      instance->user,
				      "holdfast",
				      options,
				      replication ? "database" : "off"};

	(void)snprintf(port, sizeof port, "%u", instance->port);
	return pg_server_find_postmaster(instance, sockets) && sockets[0] ? start(keys, values, 0)
									  : NULL;
}

PGconn *prober_connect(const struct pg_instance *instance,
		       PGconn *(*start)(const char *const *, const char *const *, int))
{
	return connect_locally(instance, false, start);
}

PGconn *prober_connect_for_replication(const struct pg_instance *instance)
{
	return connect_locally(instance, true, PQconnectdbParams);
}

static void on_notice(void *data, const PGresult *notice)
{
	const char *code = PQresultErrorField(notice, PG_DIAG_SQLSTATE);
	struct prober *prober = data;

	prober->crashed |= code && strcmp(code, SQLSTATE_CRASH_SHUTDOWN) == 0;
}

static void close_connection(struct prober *prober)
{
	if (prober->answered)
		(void)PQisBusy(prober->conn); /* This parses the last notice of a lost session. */
	PQfinish(prober->conn);
	prober->conn = NULL;
	prober->answered = prober->prepared = false;
	prober->pending_since = HA_TIME_NEVER;
	prober->wait = (struct pollfd){.fd = -1};
}

static void clear_refusal(struct prober *prober)
{
	prober->refused_since = HA_TIME_ZERO;
	prober->refusal[0] = '\0';
}

/*
 * Records why a ready server rejects connections, so that a promotion can fail with that reason
 * (U23a).
 */
static void record_refusal(struct prober *prober)
{
	const char *text = PQerrorMessage(prober->conn), *fatal = strstr(text, "FATAL:  ");

	text = fatal ? fatal + strlen("FATAL:  ") : text;
	if (!prober->refused_since.us)
		prober->refused_since = clock_boottime();
	if (ha_time_since(clock_boottime(), prober->refused_since) >= REFUSED_US)
		(void)snprintf(prober->refusal, sizeof prober->refusal,
			       "PostgreSQL refuses connections: %.*s", (int)strcspn(text, "\n"),
			       text);
	/* Keep only ASCII, because the encoding is unknown and a character may have been cut. */
	for (char *at = prober->refusal; *at; at++)
		*at = (char)(*at & 0x80 ? '?' : *at);
}

void prober_reset(struct prober *prober)
{
	close_connection(prober);
	clear_refusal(prober);
	prober->crashed = false;
	prober->last = (struct pg_probe){0};
	prober->due = HA_TIME_ZERO;
}

static void set_poll_events(struct prober *prober, short events)
{
	prober->wait = (struct pollfd){.fd = PQsocket(prober->conn), .events = events};
}

static bool send_probe_query(struct prober *prober, const struct postgres_directive *directive)
{
	char names[POSTGRES_PEERS_MAX * NAME_SIZE] = "";
	const char *const values[] = {names};

	for (size_t i = 0, n = 0; i < directive->n_peers; i++)
		n += (size_t)snprintf(names + n, sizeof names - n, "%s%s", i ? " " : "",
				      directive->peers[i].name);
	prober->pending_since = clock_boottime();
	set_poll_events(prober, POLLIN);
	if (prober->prepared)
		return PQsendQueryPrepared(prober->conn, "probe", 1, values, NULL, NULL, 0);
	/*
	 * Prepare the query, because planning it costs more than running it. Prepare it only after
	 * the first reply, so as not to delay that reply.
	 */
	if (prober->answered)
		return PQsendPrepare(prober->conn, "probe", probe_query, 1, NULL);
	return PQsendQueryParams(prober->conn, probe_query, 1, NULL, values, NULL, NULL, 0);
}

static bool begin_probe(struct prober *prober, const struct pg_instance *instance,
			const struct postgres_directive *directive)
{
	if (prober->conn)
		return send_probe_query(prober, directive);
	prober->conn = prober_connect(instance, PQconnectStartParams);
	prober->connecting = true;
	prober->pending_since = clock_boottime();
	set_poll_events(prober, POLLOUT);
	return prober->conn && PQstatus(prober->conn) != CONNECTION_BAD;
}

static bool continue_connecting(struct prober *prober, const struct postgres_directive *directive)
{
	PostgresPollingStatusType status = PQconnectPoll(prober->conn);

	set_poll_events(prober, status == PGRES_POLLING_WRITING ? POLLOUT : POLLIN);
	prober->connecting = status != PGRES_POLLING_OK;
	if (prober->connecting)
		return status != PGRES_POLLING_FAILED;
	(void)PQsetNoticeReceiver(prober->conn, on_notice, prober);
	return send_probe_query(prober, directive);
}

static bool get_bool_column(const PGresult *result, int column)
{
	return *PQgetvalue(result, 0, column) == 't';
}

static void read_standby_columns(const PGresult *result, struct pg_probe *probe)
{
	char *at = PQgetvalue(result, 0, STANDBY_LSNS), *names = PQgetvalue(result, 0, NAMES);

	probe->replayed_lsn = strtoull(PQgetvalue(result, 0, REPLAYED), NULL, 10);
	probe->received_lsn = strtoull(PQgetvalue(result, 0, RECEIVED), NULL, 10);
	probe->overridden = strcmp(names, PQgetvalue(result, 0, OUR_NAMES)) != 0;
	(void)snprintf(probe->standby_names, sizeof probe->standby_names, "%s", names);
	for (size_t i = 0; !probe->standby && i < POSTGRES_PEERS_MAX; i++) {
		uint64_t lsn = probe->standby_lsn[i] = strtoull(at, &at, 10);

		if (lsn && (!probe->peer_lsn || lsn < probe->peer_lsn))
			probe->peer_lsn = lsn;
	}
	at = PQgetvalue(result, 0, SENDERS);
	for (size_t i = 0; *at && i < PROBE_SENDERS_MAX; i++) {
		probe->senders[i].pid = (pid_t)strtol(at, &at, 10);
		probe->senders[i].peer = (unsigned int)(strtol(at, &at, 10) - 1);
		at += strspn(at, " ");
		(void)snprintf(probe->senders[i].address, sizeof probe->senders[i].address, "%.*s",
			       (int)strcspn(at, " "), at);
		at += strcspn(at, " ");
	}
}

static bool read_probe_result(struct prober *prober)
{
	if (!PQconsumeInput(prober->conn))
		return false;
	while (!PQisBusy(prober->conn)) {
		PGresult *result = PQgetResult(prober->conn);

		if (!result) {
			prober->pending_since = HA_TIME_NEVER;
			prober->wait.fd = -1;
			break;
		}
		prober->prepared |= PQresultStatus(result) == PGRES_COMMAND_OK;
		if (PQntuples(result) == 1 && PQnfields(result) == COLUMNS) {
			prober->answered = true;
			prober->last = (struct pg_probe){
				.sent_at = prober->pending_since,
				.standby = get_bool_column(result, STANDBY),
				.at_end = get_bool_column(result, AT_END),
				.paused = get_bool_column(result, PAUSED),
				.durable = get_bool_column(result, DURABLE),
				.local_lsn = strtoull(PQgetvalue(result, 0, OWN), NULL, 10),
				.peer_lsn = strtoull(PQgetvalue(result, 0, THEIRS), NULL, 10)};
			read_standby_columns(result, &prober->last);
		}
		PQclear(result);
	}
	return true;
}

void prober_discard_probe(struct prober *prober)
{
	close_connection(prober);
	memset(prober->last.standby_lsn, 0, sizeof prober->last.standby_lsn);
}

void prober_advance(struct prober *prober, const struct pg_instance *instance,
		    const struct postgres_directive *directive, uint64_t pause_us)
{
	bool idle = prober->pending_since.us == HA_TIME_NEVER.us, ok;

	prober->due = ha_time_min(prober->due, ha_time_add(clock_boottime(), pause_us));
	if (idle ? !ha_time_reached(prober->due, clock_boottime()) : poll(&prober->wait, 1, 0) <= 0)
		return;
	ok = idle		  ? begin_probe(prober, instance, directive)
	     : prober->connecting ? continue_connecting(prober, directive)
				  : read_probe_result(prober);
	if (!prober->connecting)
		clear_refusal(prober);
	else if (!ok && prober->conn && pg_server_is_ready(instance))
		record_refusal(prober);
	if (!ok)
		close_connection(prober);
	prober->due = ha_time_add(clock_boottime(), pause_us);
}
