/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/postgres/slots.h"

#include "agent/drivers/postgres/files.h"
#include "agent/drivers/postgres/query.h"
#include "agent/drivers/postgres/warnings.h"
#include "lib/util/hash.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>
#include <sys/statvfs.h>

#define SLOT_PREFIX "holdfast_"

/*
 * Lists the replication slots. to_jsonb() lets the query read columns that older PostgreSQL
 * versions lack.
 */
static const char slots_query[] =
	"SELECT slot_name, slot_type = 'logical', active, j->>'failover', j->>'synced', "
	"wal_status = 'lost' OR j->>'invalidation_reason' IS NOT NULL, "
	"coalesce(s.xmin, catalog_xmin) IS NOT NULL, restart_lsn, confirmed_flush_lsn, "
	"greatest(0, CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() "
	"ELSE pg_current_wal_lsn() END - restart_lsn) "
	"FROM pg_replication_slots s, to_jsonb(s) j WHERE NOT temporary ORDER BY 1";
enum { NAME, LOGICAL, ACTIVE, FAILOVER, SYNCED, INVALID, HAS_XMIN, RESTART, CONFIRMED, RETAINED };

static bool is_set(const PGresult *slots, int row, int column)
{
	return row >= 0 && *PQgetvalue(slots, row, column) == 't';
}

static bool is_usable_failover_slot(const PGresult *slots, int row)
{
	return is_set(slots, row, FAILOVER) && !is_set(slots, row, INVALID);
}

static bool is_ours(const char *name)
{
	return strncmp(name, SLOT_PREFIX, strlen(SLOT_PREFIX)) == 0;
}

/*
 * Slot names allow fewer characters than node names. If a name has to be altered, a checksum is
 * added to keep it unique.
 */
void pg_slots_format_name(const char *node, char ret[static SLOT_NAME_SIZE])
{
	int n = snprintf(ret, SLOT_NAME_SIZE, SLOT_PREFIX "%.*s", NAME_SIZE, node);

	for (char *at = ret; *at; at++)
		*at = (char)(isalnum((unsigned char)*at) ? tolower((unsigned char)*at) : '_');
	if (strcmp(ret + strlen(SLOT_PREFIX), node) != 0)
		(void)snprintf(ret + n, (size_t)(SLOT_NAME_SIZE - n), "_%08" PRIx32,
			       crc32c(0, node, strlen(node)));
}

/*
 * Any WAL sender that uses the slot is terminated first, because it is left over from a crash of
 * the standby.
 */
bool pg_slots_reserve(PGconn *primary, const char *node)
{
	char name[SLOT_NAME_SIZE], sql[1024];

	pg_slots_format_name(node, name);
	(void)snprintf(
		sql, sizeof sql,
		"SELECT pg_terminate_backend(active_pid, 1000), CASE WHEN wal_status = 'lost' "
		"THEN pg_drop_replication_slot(slot_name) END "
		"FROM pg_get_replication_slots() WHERE slot_name = '%s'; "
		"SELECT pg_create_physical_replication_slot('%s', true) WHERE NOT EXISTS "
		"(SELECT FROM pg_get_replication_slots() WHERE slot_name = '%s')",
		name, name, name);
	return pg_query_run(primary, sql, NULL);
}

pid_t pg_slots_find_sender(PGconn *primary, const char *node)
{
	char name[SLOT_NAME_SIZE], sql[128 + SLOT_NAME_SIZE];

	/* A replication connection accepts no query parameters. */
	pg_slots_format_name(node, name);
	(void)snprintf(sql, sizeof sql,
		       "SELECT active_pid FROM pg_get_replication_slots() WHERE slot_name = '%s'",
		       name);
	return (pid_t)pg_query_number(primary, sql, NULL);
}

/* Drops a slot. If `reason` is not NULL, logs the removal with that reason. */
static void drop_slot(PGconn *conn, const char *name, const char *reason)
{
	if (pg_query_run(conn,
			 "SELECT pg_terminate_backend(active_pid, 1000), "
			 "pg_drop_replication_slot(slot_name) "
			 "FROM pg_replication_slots WHERE slot_name = $1",
			 name) &&
	    reason)
		pg_log_action("dropped replication slot %s: %s", name, reason);
}

/*
 * Returns whether a slot retains so much WAL that it should be dropped: more than max_wal_size, and
 * also more than a quarter of the WAL file system or more than its free space.
 *
 * If the administrator has set max_slot_wal_keep_size, that limit applies instead. Holdfast does
 * not set it, because it would also invalidate the slots of applications.
 */
static bool retains_too_much(const struct maintenance_pass *pass, const PGresult *slots, int row)
{
	const char *text = PQgetvalue(slots, row, RETAINED);
	uint64_t blocks;
	struct statvfs fs;

	if (statvfs(PG_PATH("%s/pg_wal", pass->instance->data.path), &fs) < 0 || !fs.f_frsize)
		return false;
	blocks = strtoull(text, NULL, 10) / fs.f_frsize;
	return (blocks > fs.f_blocks / 4 || blocks > fs.f_bavail) &&
	       pg_query_number(pass->local,
			       "SELECT 1 WHERE current_setting('max_slot_wal_keep_size') = '-1' "
			       "AND $1 > pg_size_bytes(current_setting('max_wal_size'))",
			       text);
}

static bool belongs_to_peer(const struct postgres_directive *directive, const char *slot)
{
	char name[SLOT_NAME_SIZE];

	for (uint8_t i = 0; i < directive->n_peers; i++) {
		pg_slots_format_name(directive->peers[i].name, name);
		if (strcmp(name, slot) == 0)
			return true;
	}
	return false;
}

static void limit_standby_slots(const struct maintenance_pass *pass, const PGresult *slots)
{
	for (int i = 0; i < PQntuples(slots); i++) {
		const char *name = PQgetvalue(slots, i, NAME);

		if (!is_ours(name) || is_set(slots, i, LOGICAL))
			continue;
		if (!belongs_to_peer(pass->directive, name) && !is_set(slots, i, ACTIVE))
			drop_slot(pass->local, name, "its node is not a standby");
		else if (retains_too_much(pass, slots, i))
			drop_slot(pass->local, name, "it retained too much WAL");
	}
}

bool pg_slots_may_need_copies(const struct pgdata *data)
{
	_cleanup_glob_ glob_t slots = {0};

	if (pgdata_major_version(data) < FAILOVER_SLOTS_VERSION)
		return false;
	pg_files_list(&slots, data->path, "/pg_replslot/*");
	for (size_t i = 0; i < slots.gl_pathc; i++)
		if (!is_ours(basename(slots.gl_pathv[i])))
			return true;
	return false;
}

static void record_failover_slots(const struct maintenance_pass *pass, const PGresult *slots)
{
	bool found = false, usable = false;

	for (int i = 0; i < PQntuples(slots); i++) {
		found |= is_set(slots, i, FAILOVER);
		usable |= is_usable_failover_slot(slots, i);
	}
	pass->flags->failover_slots = found;
	pass->flags->has_slots = usable;
}

void pg_slots_maintain_primary(const struct maintenance_pass *pass)
{
	_cleanup_rows_ PGresult *slots = pg_query_rows(pass->local, slots_query, NULL);

	if (!slots)
		return;
	limit_standby_slots(pass, slots);
	record_failover_slots(pass, slots);
	for (int i = 0; i < PQntuples(slots); i++) {
		if (!is_set(slots, i, LOGICAL) || is_set(slots, i, FAILOVER))
			continue;
		pg_warning_set(PG_WARNING_SLOTS, "logical slot %s will not survive a failover: %s",
			       PQgetvalue(slots, i, NAME),
			       PQserverVersion(pass->local) / 10000 < FAILOVER_SLOTS_VERSION
				       ? "this needs PostgreSQL 17"
				       : "set its failover option");
		return;
	}
	pg_warning_clear(PG_WARNING_SLOTS);
}

/*
 * Maintains a replication slot for another node on this standby, so that the WAL that the other
 * node needs is available if this standby is promoted.
 */
static void mirror_peer_slot(PGconn *conn, const char *node, const PGresult *local,
			     const PGresult *remote)
{
	char name[SLOT_NAME_SIZE], sql[512];
	int here, there;

	pg_slots_format_name(node, name);
	here = pg_query_find_row(local, name);
	there = pg_query_find_row(remote, name);
	if (is_set(local, here, ACTIVE))
		return;
	/*
	 * Recreate a slot that is invalid or has an xmin. An xmin left over from this node's time
	 * as the primary would hold back vacuum forever.
	 */
	if (is_set(local, here, INVALID) || is_set(local, here, HAS_XMIN)) {
		drop_slot(conn, name, NULL);
		here = -1;
	}
	if (here < 0)
		(void)pg_query_run(conn,
				   "SELECT pg_create_physical_replication_slot($1, true) "
				   "WHERE (SELECT count(*) FROM pg_replication_slots) < "
				   "current_setting('max_replication_slots')::int",
				   name);
	(void)snprintf(
		sql, sizeof sql,
		"SELECT pg_replication_slot_advance(slot_name, l) FROM pg_replication_slots, "
		"least(nullif($1, '')::pg_lsn, pg_last_wal_replay_lsn()) l "
		"WHERE slot_name = '%s' AND restart_lsn < l",
		name);
	(void)pg_query_run(conn, sql, there < 0 ? "" : PQgetvalue(remote, there, RESTART));
}

/* Returns whether the local slot is a usable failover slot that the primary does not have. */
static bool is_last_copy(const PGresult *local, int row, const PGresult *remote)
{
	return is_usable_failover_slot(local, row) &&
	       !is_usable_failover_slot(remote,
					pg_query_find_row(remote, PQgetvalue(local, row, NAME)));
}

/*
 * Drops the unused application slots on a former primary that have moved to the new primary or
 * retain too much WAL. Returns the name of an unused slot that remains, or NULL.
 */
static const char *drop_leftover_slots(const struct maintenance_pass *pass, const PGresult *local,
				       const PGresult *remote)
{
	const char *remaining = NULL;

	for (int i = 0; i < PQntuples(local); i++) {
		const char *name = PQgetvalue(local, i, NAME);

		if (is_ours(name) || is_set(local, i, ACTIVE) || is_set(local, i, SYNCED))
			continue;
		/*
		 * If the primary has a failover slot with this name, the local slot makes
		 * PostgreSQL's synchronization of all slots fail.
		 */
		if (is_set(remote, pg_query_find_row(remote, name), FAILOVER) &&
		    !is_last_copy(local, i, remote))
			drop_slot(pass->local, name, "it has moved to the new primary");
		else if (retains_too_much(pass, local, i))
			drop_slot(pass->local, name, "it was unused and retained too much WAL");
		else
			remaining = name;
	}
	return remaining;
}

/*
 * Decides whether PostgreSQL may synchronize slots, which drops each copy that the primary lacks.
 * Such a slot may have been lost in a failover, unless this process has seen the primary with it.
 * Returns the name of a last copy that is being kept, or NULL.
 */
static const char *protect_last_copies(const struct maintenance_pass *pass, const PGresult *local,
				       const PGresult *remote)
{
	const char *kept = NULL, *lost = NULL;
	bool blocked = false;

	for (int i = 0; i < PQntuples(local); i++) {
		const char *name = PQgetvalue(local, i, NAME);
		int there = pg_query_find_row(remote, name);

		if (!is_set(local, i, SYNCED)) {
			blocked |= is_set(remote, there, FAILOVER);
			kept = is_last_copy(local, i, remote) ? name : kept;
		} else if (pass->flags->may_sync_slots || is_usable_failover_slot(remote, there)) {
			continue;
		} else if (is_set(local, i, INVALID) || retains_too_much(pass, local, i)) {
			lost = name;
		} else {
			kept = name;
			blocked = true;
		}
	}
	if (lost && !blocked)
		pg_log_action("failover slot %s is lost: its last copy is invalid or retains too "
			      "much WAL",
			      lost);
	pass->flags->may_sync_slots = !blocked;
	return kept;
}

/*
 * Checks the synchronization of logical failover slots. Returns the name of a failover slot that
 * has no usable copy here, or NULL.
 */
static const char *synchronize_failover_slots(const struct maintenance_pass *pass,
					      const PGresult *local, const PGresult *remote)
{
	const char *missing = NULL;
	bool behind = false, needed = false, copied = false;

	for (int i = 0; i < PQntuples(remote); i++) {
		int here = pg_query_find_row(local, PQgetvalue(remote, i, NAME));

		if (!is_usable_failover_slot(remote, i))
			continue;
		needed = true;
		if (!is_set(local, here, SYNCED) || is_set(local, here, INVALID)) {
			missing = PQgetvalue(remote, i, NAME);
			continue;
		}
		copied = true;
		behind |= strcmp(PQgetvalue(local, here, CONFIRMED),
				 PQgetvalue(remote, i, CONFIRMED)) != 0;
	}
	/*
	 * The slots here need feedback to the primary, and only the slot sync worker can drop the
	 * synchronized ones.
	 */
	for (int i = 0; i < PQntuples(local); i++) {
		needed |= is_set(local, i, FAILOVER);
		behind |= is_set(local, i, SYNCED) && is_last_copy(local, i, remote);
	}
	pass->flags->failover_slots = needed;
	pass->flags->has_slots = copied && !missing;
	/* Wake the slot sync worker, which sleeps for up to 30 s after an idle period. */
	if (missing || behind)
		pg_query_wake_process(pass->local, "slotsync worker");
	return missing;
}

void pg_slots_maintain_standby(const struct maintenance_pass *pass)
{
	_cleanup_rows_ PGresult *local = pg_query_rows(pass->local, slots_query, NULL);
	_cleanup_rows_ PGresult *remote = pg_query_rows(pass->primary, slots_query, NULL);
	const char *leftover, *kept, *missing;

	limit_standby_slots(pass, local);
	if (!local || !remote) {
		pass->flags->has_slots = false;
		return;
	}
	for (uint8_t i = 0; i < pass->directive->n_peers; i++)
		mirror_peer_slot(pass->local, pass->directive->peers[i].name, local, remote);
	leftover = drop_leftover_slots(pass, local, remote);
	kept = protect_last_copies(pass, local, remote);
	missing = synchronize_failover_slots(pass, local, remote);
	if (kept)
		pg_warning_set(PG_WARNING_SLOTS,
			       "the primary lacks failover slot %s; see \"Replication slots\" in "
			       "postgresql.md",
			       kept);
	else if (missing)
		pg_warning_set(PG_WARNING_SLOTS,
			       "failover slot %s is not synchronized yet. Is its consumer running?",
			       missing);
	else if (leftover)
		pg_warning_set(
			PG_WARNING_SLOTS,
			"unused replication slot %s retains WAL on this standby. Drop the slot",
			leftover);
	else
		pg_warning_clear(PG_WARNING_SLOTS);
}
