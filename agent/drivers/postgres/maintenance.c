/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/postgres/maintenance.h"

#include "agent/drivers/postgres/archive.h"
#include "agent/drivers/postgres/audit.h"
#include "agent/drivers/postgres/fallback.h"
#include "agent/drivers/postgres/query.h"
#include "agent/drivers/postgres/slots.h"
#include "agent/drivers/postgres/switchover.h"
#include "agent/drivers/postgres/timeline.h"
#include "agent/drivers/postgres/warnings.h"
#include "lib/util/file.h"
#include "lib/util/hash.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>

/*
 * Number of passes that run at EARLY_INTERVAL_MS after a role change. That interval is short, but
 * long enough not to slow down the switchover.
 */
#define EARLY_PASSES	  3
#define EARLY_INTERVAL_MS 300
#define INTERVAL_MS	  1000
#define LAGGING_PASSES	  5

/* The arguments of the process, which gets its own copy by fork(). */
static struct maintenance_pass pass;
static bool is_primary;

PGconn *pg_maintenance_connect(const struct pg_instance *instance,
			       const char addresses[LINKS_MAX][INET6_ADDRSTRLEN])
{
	static const char *const keys[] = {"dbname", "application_name", "options", NULL};
	static const char options[] = "-c search_path=pg_catalog -c statement_timeout=60s "
				      "-c default_transaction_isolation=read\\ committed";

	for (size_t i = 0; i < LINKS_MAX && addresses[i][0]; i++) {
		char conninfo[PATH_MAX];
		const char *const values[] = {conninfo, "holdfast", options};
		PGconn *conn;

		pg_server_format_conninfo(instance, addresses[i], conninfo, sizeof conninfo);
		conn = PQconnectdbParams(keys, values, 1);
		if (PQstatus(conn) == CONNECTION_OK)
			return conn;
		PQfinish(conn);
	}
	return NULL;
}

/*
 * Returns `conn` if the connection works and the server has the expected role. Otherwise closes the
 * connection and returns NULL.
 */
static PGconn *require_role(PGconn *conn, bool primary)
{
	if (pg_query_number(conn, "SELECT 1 WHERE pg_is_in_recovery() <> $1", primary ? "t" : "f"))
		return conn;
	PQfinish(conn);
	return NULL;
}

static void refresh_connections(void)
{
	/* Do not connect to a server whose data directory is not managed by Holdfast. */
	if (!pass.local && pass.instance->data.record.state != DATA_FOREIGN)
		pass.local = prober_connect(pass.instance, PQconnectdbParams);
	pass.local = require_role(pass.local, is_primary);
	if (!pass.primary && !is_primary && pass.directive->follow)
		pass.primary =
			pg_maintenance_connect(pass.instance, pass.directive->peer_addresses);
	pass.primary = require_role(pass.primary, true);
}

/* Warns if WAL that arrived several passes ago has not been replayed yet. */
static void check_replay_lag(void)
{
	static uint64_t history[LAGGING_PASSES];
	uint64_t *received = &history[pass.number % LAGGING_PASSES];
	/*
	 * If the startup process is waiting for more WAL, replay is not lagging: the unreplayed
	 * bytes are only an incomplete record.
	 */
	uint64_t replayed =
		pg_query_number(pass.local,
				"SELECT pg_last_wal_replay_lsn() - '0/0' FROM pg_stat_activity "
				"WHERE backend_type = 'startup' "
				"AND wait_event IS DISTINCT FROM 'RecoveryWalStream'",
				NULL);

	if (replayed && replayed < *received)
		pg_warning_set(
			PG_WARNING_REPLAY_LAG,
			"WAL replay lags by several seconds. Check this standby for long queries");
	else
		pg_warning_clear(PG_WARNING_REPLAY_LAG);
	*received = pg_query_number(pass.local,
				    "SELECT flushed_lsn - '0/0' FROM pg_stat_wal_receiver", NULL);
}

_Noreturn static int run_maintenance(int, char **)
{
	for (;; pass.number++) {
		(void)poll(NULL, 0, pass.number < EARLY_PASSES ? EARLY_INTERVAL_MS : INTERVAL_MS);
		refresh_connections();
		pg_fallback_check_config(&pass);
		if (is_primary) {
			pg_archive_maintain_primary(&pass);
			pg_slots_maintain_primary(&pass);
		} else {
			pg_switchover_prepare_standby(pass.local, pass.primary);
			pg_archive_maintain_standby(&pass);
			pg_slots_maintain_standby(&pass);
		}
		if (pass.local &&
		    pg_server_override_wal_keep_size(pass.instance, pass.flags->hold_wal) > 0)
			(void)pg_query_run(pass.local, "SELECT pg_reload_conf()", NULL);
		if (pass.local)
			pg_timeline_unqueue_placeholders(&pass.instance->data);
		check_replay_lag();
		pg_audit_check_settings(&pass, is_primary);
	}
}

int pg_maintenance_init(struct pg_maintenance *m)
{
	*m = (struct pg_maintenance){.flags = mmap(NULL, sizeof *m->flags, PROT_READ | PROT_WRITE,
						   MAP_SHARED | MAP_ANONYMOUS, -1, 0)};
	if (m->flags == MAP_FAILED)
		return -errno;
	m->flags->hold_wal = true;
	return 0;
}

void pg_maintenance_stop(struct pg_maintenance *m)
{
	if (m->process.pid <= 0)
		return;
	proc_watch_kill(&m->process);
	proc_watch_wait(&m->process);
}

void pg_maintenance_kill_other_children(const struct pg_maintenance *m)
{
	char path[64];

	(void)snprintf(path, sizeof path, "/proc/self/task/%d/children", (int)getpid());
	for (bool found = true; found;) {
		char line[4096] = "";
		pid_t children[256];
		size_t n = 0;

		(void)file_read_line(path, line, sizeof line);
		for (char *at = line; n < sizeof children / sizeof *children &&
				      (children[n] = (pid_t)strtol(at, &at, 10)) > 0;)
			if (children[n] != m->process.pid)
				proc_kill_tree(children[n++]);
		found = n;
		while (n)
			(void)waitpid(children[--n], NULL, 0);
	}
}

static uint32_t checksum_peers(uint32_t sum, const struct postgres_directive *d)
{
	if (d->follow)
		sum = crc32c(sum, d->peer_addresses, sizeof d->peer_addresses);
	for (const struct postgres_peer *peer = d->peers; peer < d->peers + d->n_peers; peer++) {
		sum = crc32c(sum, peer->name, strlen(peer->name));
		if (peer->member)
			sum = crc32c(sum, peer->addresses, sizeof peer->addresses);
	}
	return sum;
}

void pg_maintenance_update(struct pg_maintenance *m, const struct pg_instance *instance,
			   const struct postgres_directive *directive, bool promoted)
{
	char *argv[] = {(char *)POSTGRES_PROGRAM, NULL};
	bool foreign = instance->data.record.state == DATA_FOREIGN;
	uint32_t arguments = checksum_peers(2U * foreign + promoted, directive);

	if (arguments != m->arguments)
		proc_watch_kill(&m->process);
	m->arguments = arguments;
	if (m->process.pid > 0)
		proc_watch_process_events(&m->process);
	if (m->process.pid > 0)
		return;
	/* The findings of the last process may concern another primary. */
	m->flags->may_sync_slots = false;
	m->flags->has_slots = promoted && pg_slots_may_need_copies(&instance->data);
	pass = (struct maintenance_pass){
		.instance = instance, .directive = directive, .flags = m->flags};
	is_primary = promoted;
	proc_watch_start(&m->process,
			 &(struct proc_program){.name = "pg-maintenance",
						.argv = argv,
						.entry = run_maintenance,
						.dies_with_parent = true},
			 NULL);
}
