/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The supervisor of one PostgreSQL server. Each iteration observes the current state and takes the
 * next step towards the desired one. It never waits for the network or the server; jobs do that.
 *
 *   no usable data --copy--> standby --promote--> promoting --> primary
 *         ^                  |  ^  ^                               |
 *         +---rewind, copy---+  |  +------ demote (a restart) -----+
 *                               +-- restarted after it has exited
 */
#include "agent/resource/postgres/supervisor.h"

#include "agent/resource/postgres/archive.h"
#include "agent/resource/postgres/jobs.h"
#include "agent/resource/postgres/primary.h"
#include "agent/resource/postgres/rebuild.h"
#include "agent/resource/postgres/stall.h"
#include "agent/resource/postgres/switchover.h"
#include "agent/resource/postgres/timeline.h"
#include "agent/resource/postgres/unlogged.h"
#include "agent/resource/postgres/warnings.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>

#define CLIENTS_MAX  4
#define FAST_POLL_US (10 * USEC_PER_MSEC) /* poll interval while a change is expected */
#define SLOW_POLL_US (100 * USEC_PER_MSEC)
/* how long the fast poll interval is used after a change */
#define FAST_POLL_WINDOW_US (3 * USEC_PER_SEC)
/* a server that does not reply for this long is hung */
#define HUNG_SERVER_US (30 * USEC_PER_SEC)
#define STREAM_US      (3 * USEC_PER_SEC) /* time allowed for a standby to begin streaming */
/* how long a stream must last to count as established; a rejected one also appears briefly */
#define STEADY_US	(300 * USEC_PER_MSEC)
#define REPORT_AFTER_US (5 * USEC_PER_SEC) /* shorter failures are not reported as a problem */
#define PAUSE_MAX_US	(60 * USEC_PER_SEC)
/* check for damaged WAL if a start takes longer than this */
#define CHECK_WAL_US (2 * USEC_PER_SEC)
/* how long a primary that was killed for a full disk stays down, so that a standby takes over */
#define YIELD_US (10 * USEC_PER_SEC)
/* Attempts to stream that end at the same position, before a standby is restarted or rebuilt. */
#define REPLAY_ATTEMPTS 2

enum supervisor_command { COMMAND_NONE, COMMAND_PROMOTE, COMMAND_DEMOTE, COMMAND_STOP };
enum role { ROLE_STANDBY, ROLE_PROMOTING, ROLE_PRIMARY };

/* Backoff state of an action that is being retried. */
struct retry {
	/*
	 * `at` is the time of the next attempt. `since` is the time of the first failure (zero:
	 * none).
	 */
	ha_time at, since;
	char errmsg[POSTGRES_TEXT_SIZE];
};

/* A process has only one instance, so the fields are ordered by topic rather than by size. */
/* NOLINTNEXTLINE(clang-analyzer-optin.performance.Padding) */
struct supervisor {
	struct pg_instance *instance;
	struct pgdata *data;
	struct pg_server server;
	unsigned int version; /* the major version of the data at the last start */
	bool restarting;      /* the server is shutting down in order to apply settings */
	struct prober prober;
	struct pg_job job;
	/*
	 * runs in parallel with `job`; examines the local WAL and applies synchronous replication
	 * changes
	 */
	struct pg_job sync_job;
	struct pg_maintenance maintenance;
	struct pg_stall stall;
	/* why the server was killed; set until the blocked probe returns, and `stalled_until` */
	enum pg_stall_kind stalled;
	ha_time stalled_until;
	bool has_unlogged; /* The files of unlogged tables were saved (U47). */
	enum role role;
	bool exiting;
	ha_time changed_at; /* when the role of this server or its peer last changed */

	int listener, clients[CLIENTS_MAX];
	int daemon_client, command_client; /* indexes into `clients`; -1: none */
	struct postgres_directive directive;
	struct postgres_report report;
	bool has_directive, reported, prepared;
	enum supervisor_command command;
	bool force, urgent; /* flags of the command */

	struct retry starts, jobs, sync_jobs, files;
	enum pg_job_kind failed_job; /* the job whose error is in `jobs` */
	bool certificate_checked;    /* The next start need not check the TLS settings again. */
	/* Standby only. */
	ha_time demoted_at;
	char source[INET6_ADDRSTRLEN]; /* address that the standby streams from; "": none */
	/* when the standby was last told to stream, or seen streaming */
	ha_time streamed_at;
	ha_time no_stream_at;	 /* when the standby was last seen not streaming */
	enum sync_action repair; /* the resync to perform once the server has exited */
	bool replicas_equal;	 /* the peer is a standby too, and neither is ahead */
	/* the last comparison with the primary showed that a resync is needed */
	bool diverged;
	bool start_failed; /* the server has exited by itself, and has not answered since */
	/* the standby has streamed from the present primary since the server started */
	bool following;
	ha_time check_wal_at; /* when to look for damaged WAL if the server has not answered */
	/* the end of the standby's WAL while it follows no primary (U28) */
	struct log_position position;
	struct log_history history; /* the ancestors of `position` */
	struct log_position
		caught_up_at; /* the primary's position when this server first streamed */
	struct log_position promoted_at; /* this replica's position before its last promotion */
	/* where replay has ended although more WAL had arrived, and how often in a row (U37) */
	uint64_t stuck_lsn;
	unsigned int stuck_attempts;
	bool verified; /* `position` includes all WAL that this replica has ever confirmed */
	/* Primary only. */
	struct primary_state primary;
	uint32_t timeline;
	bool has_role;
	/* deadline for preparing a planned shutdown; zero: no preparation has begun */
	ha_time shutdown_at;
	/* synchronous_standby_names has changed, and waiting commits must be re-evaluated */
	bool wake_commits;
};

/* ---- failures ---- */

static void schedule_retry(struct retry *retry, const char *errmsg)
{
	ha_time now = clock_boottime();
	uint64_t pause_us;

	if (!retry->since.us)
		retry->since = now;
	pause_us = FAST_POLL_US + ha_time_since(now, retry->since) / 4;
	retry->at = ha_time_add(now, pause_us < PAUSE_MAX_US ? pause_us : PAUSE_MAX_US);
	if (*errmsg && strcmp(retry->errmsg, errmsg) != 0)
		log_warning("%s", errmsg);
	(void)snprintf(retry->errmsg, sizeof retry->errmsg, "%s", errmsg);
}

static bool retry_is_due(const struct retry *retry)
{
	return ha_time_reached(retry->at, clock_boottime());
}

static bool is_failure_persistent(const struct retry *retry)
{
	return retry->errmsg[0] && ha_time_since(clock_boottime(), retry->since) >= REPORT_AFTER_US;
}

/* Returns true if `r` is not an error. Otherwise records the failure and schedules a retry. */
static bool check_write_result(struct supervisor *k, int r, const char *target)
{
	char errmsg[POSTGRES_TEXT_SIZE];

	if (r >= 0)
		return true;
	(void)snprintf(errmsg, sizeof errmsg, "cannot write %s: %s", target, strerror(-r));
	schedule_retry(&k->files, errmsg);
	return false;
}

static bool save_data_state(struct supervisor *k, enum pgdata_state state)
{
	return (k->data->record.state == state && k->data->record.peer == k->data->peer) ||
	       check_write_result(k, pgdata_save_state(k->data, state),
				  "the state file next to its data directory");
}

static void reply_to_command(struct supervisor *k, const char *failed)
{
	if (k->command_client >= 0)
		(void)postgres_send_message(k->clients[k->command_client],
					    json_pack("{s:s}", "failed", failed));
	k->command_client = -1;
	k->command = COMMAND_NONE;
}

/* ---- the server ---- */

static bool is_server_running(const struct supervisor *k)
{
	return k->server.process.pid > 0;
}

static bool is_data_consistent(const struct supervisor *k)
{
	return k->data->record.state >= DATA_CONSISTENT;
}

static void start_job_if_idle(struct supervisor *k, enum pg_job_kind kind)
{
	if (!k->job.kind && retry_is_due(&k->jobs))
		pg_job_start(&k->job, kind, k->instance, &k->directive, &k->prober.last);
}

static void start_sync_job_if_idle(struct supervisor *k, enum pg_job_kind kind)
{
	if (!k->sync_job.kind && retry_is_due(&k->sync_jobs))
		pg_job_start(&k->sync_job, kind, k->instance, &k->directive, &k->prober.last);
}

/*
 * Writes the server's configuration. Synchronous commit is configured on a standby too, so that the
 * server cannot acknowledge commits on its own if it is promoted outside Holdfast.
 */
static bool write_server_config(struct supervisor *k)
{
	const struct server_settings settings = {
		.version = k->version,
		.rule = k->role == ROLE_PRIMARY ? k->primary.rule
						: commit_rule_for_all(k->directive.n_peers),
		.source = k->source[0] ? k->source : NULL,
		.use_slot = k->job.result->has_slot,
		.failover_slots = k->maintenance.flags->failover_slots,
		.may_sync_slots = k->maintenance.flags->may_sync_slots,
		.promoted = k->role == ROLE_PRIMARY,
		.just_demoted =
			k->role == ROLE_STANDBY &&
			ha_time_since(clock_boottime(), k->demoted_at) < FAST_POLL_WINDOW_US,
		.hold_wal = k->maintenance.flags->hold_wal,
		.pause_archiving =
			k->shutdown_at.us && k->directive.stays_online && k->primary.in_sync,
		.restore_unlogged = k->has_unlogged};

	if (!check_write_result(
		    k, pg_server_write_config(&k->server, k->instance, &k->directive, &settings),
		    "to the run directory"))
		return false;
	if ((!k->prepared || pg_server_hba_was_edited(&k->server)) && retry_is_due(&k->files))
		k->prepared = check_write_result(
			k, pg_server_adjust_admin_files(&k->server, k->instance, &k->directive),
			"pg_hba.conf, start.conf or postgresql.auto.conf");
	return true;
}

/*
 * Begins to stop any server that was started on these data outside Holdfast. Returns true once
 * there is none.
 */
static bool ensure_no_unmanaged_server(struct supervisor *k)
{
	char sockets[PATH_MAX];

	if (pg_server_find_postmaster(k->instance, sockets))
		start_job_if_idle(k, JOB_STOP_UNMANAGED);
	return k->job.kind != JOB_STOP_UNMANAGED &&
	       !pg_server_find_postmaster(k->instance, sockets);
}

static void start_server_if_due(struct supervisor *k)
{
	if (is_server_running(k) || !retry_is_due(&k->starts) || !retry_is_due(&k->files) ||
	    !ensure_no_unmanaged_server(k))
		return;
	pgdata_load_state(k->data); /* an administrator may have replaced the data */
	if (k->data->record.state < DATA_REWOUND)
		return;
	if (!k->start_failed) {
		k->maintenance.flags->hold_wal = pg_archive_has_backlog(k->data);
		k->maintenance.flags->failover_slots = false;
	}
	k->version = pgdata_major_version(k->data);
	k->has_unlogged = pg_unlogged_save(k->instance);
	pg_rebuild_remember_wal_directory(k->data);
	if (!check_write_result(k, pgdata_create_standby_signal(k->data),
				"to its data directory") ||
	    !check_write_result(k, pg_timeline_remove_unused_placeholders(k->data), "to pg_wal") ||
	    !check_write_result(
		    k,
		    pg_server_override_wal_keep_size(k->instance, k->maintenance.flags->hold_wal),
		    "postgresql.auto.conf") ||
	    !check_write_result(k,
				k->certificate_checked
					? 0
					: pg_server_ensure_certificate(&k->server, k->instance),
				"a certificate with openssl") ||
	    !write_server_config(k))
		return;
	prober_reset(&k->prober);
	k->changed_at = clock_boottime();
	if (!k->check_wal_at.us)
		k->check_wal_at = ha_time_add(k->changed_at, CHECK_WAL_US);
	pg_server_start(&k->server, k->instance);
	k->certificate_checked = false;
	if (!is_server_running(k))
		schedule_retry(&k->starts, k->server.process.result.text);
}

/* Kills orphaned backends, which would prevent the next server from starting. */
static void kill_remaining_children(struct supervisor *k)
{
	pg_job_cancel(&k->job);
	pg_job_cancel(&k->sync_job);
	pg_stall_stop(&k->stall);
	pg_maintenance_kill_other_children(&k->maintenance);
}

/*
 * Begins a restart of the server. `primary` is the role that the requester expects, so that no
 * restart happens if a failover has changed the role in the meantime.
 */
static void begin_restart(struct supervisor *k, bool primary, const char *reason)
{
	if (k->role != (primary ? ROLE_PRIMARY : ROLE_STANDBY) || k->command ||
	    !is_server_running(k) || k->server.signal)
		return;
	pg_log_action("restarting PostgreSQL (PID %d) %s", (int)k->server.process.pid, reason);
	k->restarting = true;
	pg_server_stop(&k->server, false);
}

/*
 * Completes a restart that begin_restart() requested for a primary. The server starts as a primary
 * again, instead of as a standby, because only then can a setting such as max_connections be
 * lowered (U56). Returns false if the server was not restarted, for example after an unclean
 * shutdown.
 */
static bool restart_primary_in_place(struct supervisor *k)
{
	bool requested = k->restarting;

	k->restarting = false;
	if (!requested || k->role != ROLE_PRIMARY || k->command || k->server.signal != SIGINT ||
	    !proc_succeeded(&k->server.process.result) || pgdata_is_replaced(k->data))
		return false;
	kill_remaining_children(k);
	if ((k->data->record.state == DATA_CONSISTENT && !save_data_state(k, DATA_FORKED)) ||
	    pgdata_remove_standby_signal(k->data) < 0)
		return false;
	prober_reset(&k->prober);
	k->changed_at = clock_boottime();
	k->server.overrides = (struct pg_limits){0};
	pg_server_start(&k->server, k->instance);
	return is_server_running(k);
}

static void on_server_exit(struct supervisor *k)
{
	bool requested = k->server.signal, answered = k->prober.last.sent_at.us;
	char errmsg[POSTGRES_TEXT_SIZE];

	kill_remaining_children(k);
	/*
	 * A standby exits if a limit such as max_connections is lower than the primary's. That is
	 * not a failure, because the next start raises the limit (U55).
	 */
	if (!requested && k->role == ROLE_STANDBY)
		requested = pg_limits_update_overrides(&k->server.overrides, k->instance);
	prober_reset(&k->prober);
	k->source[0] = '\0';
	k->replicas_equal = false;
	k->position = k->caught_up_at = (struct log_position){0};
	k->following = false;
	k->certificate_checked &= k->shutdown_at.us != 0;
	if (k->shutdown_at.us)
		k->demoted_at = clock_boottime();
	k->shutdown_at = HA_TIME_ZERO;
	k->start_failed = !requested && !answered;
	if (k->role != ROLE_STANDBY)
		(void)check_write_result(k, pgdata_create_standby_signal(k->data),
					 "to its data directory");
	/* holdfastd learns of a primary's failure from the exit of the supervisor. */
	k->exiting |= k->role == ROLE_PRIMARY && k->command != COMMAND_DEMOTE;
	(void)snprintf(errmsg, sizeof errmsg, "PostgreSQL exited. See: journalctl -t holdfast-%s",
		       k->instance->name);
	if (k->command == COMMAND_PROMOTE && (!requested || !k->force || k->role == ROLE_PROMOTING))
		reply_to_command(k, errmsg);
	k->role = ROLE_STANDBY;
	if (requested)
		return;
	schedule_retry(&k->starts, errmsg);
	if (k->data->record.state == DATA_REWOUND && !answered)
		(void)save_data_state(k, DATA_COPYING); /* fall back to a base backup */
}

static void poll_server(struct supervisor *k)
{
	ha_time now = clock_boottime();
	bool poll_fast = k->command || ha_time_since(now, k->changed_at) < FAST_POLL_WINDOW_US;

	if (pg_server_poll_exit(&k->server) && !restart_primary_in_place(k))
		on_server_exit(k);
	if (!is_server_running(k) || k->server.signal)
		return;
	if (k->role == ROLE_PRIMARY && !k->prober.last.sent_at.us &&
	    (k->prober.refusal[0] || ha_time_since(now, k->changed_at) >= HUNG_SERVER_US)) {
		pg_log_action(
			"stopping the primary, because it is not accepting connections after a "
			"restart");
		pg_server_stop(&k->server, true);
	}
	if (atomic_exchange(&k->maintenance.flags->limit_too_low, false) && k->prober.last.paused)
		begin_restart(k, false, "because a max_* setting was raised on the primary");
	/*
	 * If the data directory was replaced, the server must not keep running: it would
	 * acknowledge writes to deleted files.
	 */
	if (pgdata_is_replaced(k->data)) {
		log_err("stopping PostgreSQL, because its data was removed or replaced");
		pgdata_load_state(k->data);
		pg_server_stop(&k->server, true);
		return;
	}
	prober_advance(&k->prober, k->instance, &k->directive,
		       poll_fast ? FAST_POLL_US : SLOW_POLL_US);
	if (k->prober.last.sent_at.us) {
		k->start_failed = k->job.damaged = false;
		k->check_wal_at = HA_TIME_ZERO;
	}
	if (k->prober.last.sent_at.us && ha_time_since(now, k->changed_at) >= REPORT_AFTER_US)
		k->starts = (struct retry){0};
	if (k->prober.last.sent_at.us && !k->directive.in_maintenance &&
	    ha_time_since(now, k->prober.pending_since) >= HUNG_SERVER_US) {
		log_err("stopping PostgreSQL, which has not answered for 30 s");
		pg_server_stop(&k->server, true);
	}
}

/* ---- standby (U23 to U25) ---- */

static void set_stream_source(struct supervisor *k, const char *address)
{
	(void)snprintf(k->source, sizeof k->source, "%s", address);
	k->streamed_at = clock_boottime();
	k->following = true;
	if (k->has_unlogged)
		pg_unlogged_discard(k->instance);
	k->has_unlogged = false;
	pg_job_cancel(&k->sync_job);
	/* A streaming standby does not read its position, so no success would clear a failure. */
	k->sync_jobs = (struct retry){0};
	k->position = (struct log_position){0};
	if (!k->caught_up_at.timeline)
		k->caught_up_at = k->job.result->position;
}

static void on_position_read(struct supervisor *k)
{
	const struct pg_job_result *result = k->sync_job.result;

	k->position = result->position;
	k->history = result->history;
	k->verified = result->complete && k->caught_up_at.timeline &&
		      !log_position_before(k->position, k->caught_up_at);
}

/*
 * Examines the WAL of a standby that is not streaming: finds where it ends (U28) or, if the server
 * does not come up, whether it is damaged (U32). Returns true while the caller must wait for the
 * result before comparing the replica with the primary.
 */
static bool examine_local_wal(struct supervisor *k)
{
	if (!is_data_consistent(k) || k->following || k->position.timeline || k->job.damaged)
		return false;
	if (k->prober.last.sent_at.us) {
		if (k->sync_job.kind == JOB_CHECK_WAL)
			pg_job_cancel(&k->sync_job);
		(void)check_write_result(k, pg_server_clean_auto_conf(&k->server, k->instance),
					 "postgresql.auto.conf");
		if (write_server_config(k))
			start_sync_job_if_idle(k, JOB_READ_POSITION);
	} else if (k->check_wal_at.us && ha_time_reached(k->check_wal_at, clock_boottime())) {
		start_sync_job_if_idle(k, JOB_CHECK_WAL);
	}
	return is_server_running(k);
}

/*
 * Returns whether a resync may overwrite the local data (U25). There must be a primary to copy
 * from, and the local data must be inconsistent or recorded as stale by the cluster.
 */
static bool may_overwrite_replica(const struct supervisor *k)
{
	return k->directive.follow && k->directive.chosen == k->job.result->chosen &&
	       (k->directive.stale || !is_data_consistent(k));
}

static void on_compare_done(struct supervisor *k)
{
	enum sync_action action = k->job.result->action;

	/*
	 * Do not stream until the local server answers. The server may be failing to start because
	 * its WAL is damaged (U32).
	 */
	if (action == SYNC_STREAM && is_data_consistent(k) && !k->prober.last.sent_at.us)
		action = SYNC_UNDECIDED;
	k->replicas_equal = action == SYNC_EQUAL;
	k->diverged = action > SYNC_STREAM;
	if (action == SYNC_STREAM && k->directive.follow &&
	    k->directive.chosen == k->job.result->chosen)
		set_stream_source(k, k->job.result->address);
	else if (action > SYNC_STREAM && may_overwrite_replica(k))
		k->repair = action;
	if (!k->repair)
		schedule_retry(&k->jobs, action == SYNC_STREAM ? k->jobs.errmsg : "");
}

static void on_resync_done(struct supervisor *k, enum pg_job_kind kind)
{
	pg_rebuild_finish(k->data);
	k->diverged = k->start_failed = k->job.damaged = false;
	k->stuck_attempts = 0;
	k->caught_up_at = k->promoted_at = (struct log_position){0};
	if (check_write_result(k, pgdata_create_standby_signal(k->data), "to its data directory") &&
	    save_data_state(k, kind == JOB_REWIND ? DATA_REWOUND : DATA_COPIED) &&
	    k->directive.follow)
		set_stream_source(k, k->job.result->address);
	k->starts = k->sync_jobs = (struct retry){0};
}

static void start_resync(struct supervisor *k)
{
	enum sync_action action = k->repair;
	enum pgdata_state state = k->data->record.state;
	char kept[PATH_MAX];

	pg_server_stop(&k->server, false);
	if (may_overwrite_replica(k) && (is_server_running(k) || k->maintenance.flags->hold_wal ||
					 !ensure_no_unmanaged_server(k) || !retry_is_due(&k->jobs)))
		return;
	k->repair = SYNC_UNDECIDED;
	pgdata_load_state(k->data);
	if (!may_overwrite_replica(k) || k->data->record.state != state)
		return;
	if (action == SYNC_RENAME_AND_BASEBACKUP) {
		if (!check_write_result(k, pgdata_rename_aside(k->data, kept),
					"next to its data directory")) {
			schedule_retry(&k->jobs, k->files.errmsg);
			return;
		}
		log_warning("the previous data is kept in %s", kept);
	}
	k->data->record.chosen = k->directive.chosen;
	if (action == SYNC_ADOPT) {
		pg_log_action("adopting the existing standby of %s", k->directive.peer);
		on_resync_done(k, JOB_NONE);
		return;
	}
	if (!check_write_result(k, pgdata_save_state(k->data, DATA_COPYING),
				"the state file next to its data directory"))
		return;
	if (action == SYNC_BASEBACKUP && k->job.stuck)
		pg_log_action("taking a base backup, because the standby cannot replay its WAL");
	log_notice("%s from %s", action == SYNC_REWIND ? "pg_rewind" : "a new copy",
		   k->directive.peer);
	k->prepared = false;
	start_job_if_idle(k, action == SYNC_REWIND ? JOB_REWIND : JOB_BASEBACKUP);
}

/*
 * Counts an attempt to stream that has failed. If WAL has arrived that cannot be replayed, the
 * server is restarted, which makes it fetch that WAL again (U37).
 */
static void count_failed_stream(struct supervisor *k)
{
	const struct pg_probe *probe = &k->prober.last;

	if (probe->local_lsn != k->stuck_lsn)
		k->stuck_attempts = 0;
	k->stuck_lsn = probe->local_lsn;
	if (probe->received_lsn > probe->local_lsn && !k->directive.in_maintenance &&
	    ++k->stuck_attempts == REPLAY_ATTEMPTS)
		begin_restart(k, false, "because the standby cannot replay its WAL");
}

/*
 * Checks that the standby is still streaming. When the stream ends, the replicas are compared again
 * before it resumes, because the primary may have other data by then.
 */
static void check_wal_stream(struct supervisor *k)
{
	const struct pg_probe *probe = &k->prober.last;

	if (!probe->peer_lsn) {
		k->no_stream_at = clock_boottime();
	} else if (ha_time_before(k->streamed_at, probe->sent_at) &&
		   ha_time_since(probe->sent_at, k->no_stream_at) >= STEADY_US) {
		k->streamed_at = probe->sent_at;
		k->jobs = (struct retry){0};
		k->job.starved = false;
	}
	if (!k->directive.follow) {
		k->source[0] = '\0';
		k->following = k->diverged = false;
	}
	if (!k->source[0] || !probe->at_end || probe->peer_lsn ||
	    ha_time_since(probe->sent_at, k->streamed_at) <
		    (k->jobs.since.us ? STREAM_US : SLOW_POLL_US))
		return;
	k->source[0] = '\0';
	k->job.starved = ha_time_since(probe->sent_at, k->streamed_at) >= STREAM_US;
	if (k->job.starved)
		count_failed_stream(k);
	schedule_retry(&k->jobs,
		       "the standby is not receiving WAL from the primary. See the standby's "
		       "journal");
}

static void advance_standby(struct supervisor *k)
{
	const struct pg_probe *probe = &k->prober.last;

	if (k->repair) {
		start_resync(k);
		return;
	}
	if (k->job.kind == JOB_REWIND || k->job.kind == JOB_BASEBACKUP) {
		if (!k->directive.peer_is_member)
			pg_job_cancel(&k->job); /* the source node has left, so the job may hang */
		return;
	}
	if (probe->sent_at.us && !probe->standby) {
		log_err("this standby was promoted outside Holdfast; stopping and rebuilding it");
		(void)save_data_state(k, DATA_FOREIGN);
		pg_server_stop(&k->server, true);
		return;
	}
	if (k->data->record.state >= DATA_REWOUND)
		start_server_if_due(k);
	/* PostgreSQL accepts connections only after it has reached a consistent state. */
	if (probe->sent_at.us && !is_data_consistent(k))
		(void)save_data_state(k, DATA_CONSISTENT);
	check_wal_stream(k);
	k->replicas_equal &= k->directive.newest_unknown;
	if (examine_local_wal(k) || k->job.kind || k->source[0] || k->replicas_equal ||
	    !retry_is_due(&k->jobs) || !(k->directive.follow || k->directive.newest_unknown))
		return;
	if (!is_server_running(k))
		pgdata_load_state(k->data);
	k->job.position = k->position;
	k->job.stuck = k->stuck_attempts >= 2 * REPLAY_ATTEMPTS && probe->local_lsn == k->stuck_lsn;
	start_job_if_idle(k, JOB_COMPARE);
}

/* ---- primary (U21, U22) ---- */

/*
 * Accepts data of unknown origin as the database. This needs the administrator's confirmation
 * (`force`).
 */
static void adopt_foreign_data(struct supervisor *k)
{
	if (k->data->record.state != DATA_FOREIGN || !k->force || !pgdata_major_version(k->data))
		reply_to_command(k, "the replica on this node is not in sync");
	else if (ensure_no_unmanaged_server(k) && !save_data_state(k, DATA_AHEAD))
		reply_to_command(k, k->files.errmsg);
}

/*
 * Returns the WAL position to report to holdfastd. After a promotion that failed before its new
 * timeline was used, this is the position before the promotion. The higher timeline would otherwise
 * make this replica appear newer than all others (U28).
 */
static struct log_position get_reported_position(const struct supervisor *k)
{
	bool unused = k->data->record.state == DATA_FORKED && k->promoted_at.timeline &&
		      log_position_before(k->promoted_at, k->position);

	return unused ? k->promoted_at : k->position;
}

static unsigned int get_peers_in_record(const struct postgres_directive *directive)
{
	unsigned int set = 0;

	for (unsigned int i = 0; i < directive->n_peers; i++)
		set |= directive->peers[i].in_record ? 1U << i : 0;
	return set;
}

static unsigned int get_member_peers(const struct postgres_directive *directive)
{
	unsigned int set = 0;

	for (unsigned int i = 0; i < directive->n_peers; i++)
		set |= directive->peers[i].member ? 1U << i : 0;
	return set;
}

static void advance_promotion(struct supervisor *k)
{
	const struct pg_probe *probe = &k->prober.last;
	bool ahead = k->data->record.state == DATA_AHEAD;

	if (!is_data_consistent(k)) {
		adopt_foreign_data(k);
		return;
	}
	start_server_if_due(k);
	if (!probe->sent_at.us) {
		if (k->prober.refusal[0]) /* the server is ready but rejects connections (U23a) */
			reply_to_command(k, k->prober.refusal);
		return;
	}
	if (k->role == ROLE_STANDBY) {
		k->promoted_at = get_reported_position(k);
		if (!save_data_state(k, ahead ? DATA_AHEAD : DATA_FORKED)) {
			reply_to_command(k, k->files.errmsg);
			return;
		}
		k->role = ROLE_PROMOTING;
		start_job_if_idle(k, JOB_PROMOTE);
	}
	if (probe->standby || (k->has_unlogged && k->job.kind == JOB_PROMOTE))
		return;
	k->has_unlogged = false;
	k->role = ROLE_PRIMARY;
	k->changed_at = clock_boottime();
	k->has_role = false;
	k->position = (struct log_position){0};
	pg_job_cancel(&k->sync_job);
	/*
	 * These fields are saved with the next change of the state file, which happens before any
	 * standby is reported as in sync.
	 */
	k->data->record.primary_timeline = k->timeline = pgdata_newest_timeline(k->data);
	k->data->record.chosen = k->directive.chosen;
	primary_init(&k->primary, k->directive.n_peers, get_peers_in_record(&k->directive),
		     probe->sent_at);
	reply_to_command(k, "");
}

static void update_commit_rule(struct supervisor *k)
{
	const struct pg_probe *probe = &k->prober.last;
	const struct commit_rule before = k->primary.rule;
	struct primary_input input = {.probed_at = probe->sent_at,
				      .local_lsn = probe->local_lsn,
				      .overridden = probe->overridden || !probe->durable,
				      .strict = k->directive.strict,
				      .members = get_member_peers(&k->directive),
				      .timeout_us = k->directive.timeout_ms * USEC_PER_MSEC};

	for (unsigned int i = 0; i < k->directive.n_peers; i++) {
		input.standby_lsn[i] = probe->standby_lsn[i];
		input.unusable |= k->directive.peers[i].unusable ? 1U << i : 0;
		input.out_of_service |= k->directive.peers[i].out_of_service ? 1U << i : 0;
	}
	primary_update_sync_state(&k->primary, &input);
	if (input.overridden || !commit_rule_equal(before, k->primary.rule))
		pg_job_cancel(&k->sync_job);
	if (commit_rule_equal(before, k->primary.rule))
		return;
	k->changed_at = clock_boottime();
	k->wake_commits = before.acks && k->primary.rule.acks;
}

/* Returns whether the last probe saw the present commit rule in the server's settings. */
static bool is_commit_rule_loaded(const struct supervisor *k)
{
	char names[STANDBY_NAMES_SIZE];

	pg_server_format_standby_names(&k->directive, k->primary.rule, names);
	return strcmp(names, k->prober.last.standby_names) == 0;
}

static void advance_primary(struct supervisor *k)
{
	const struct primary_state *p = &k->primary;

	if (!k->prober.last.sent_at.us) {
		primary_await_standbys(&k->primary, clock_boottime());
		return;
	}
	update_commit_rule(k);
	if (p->has_report)
		k->promoted_at = (struct log_position){0}; /* The new timeline is in use (U28). */
	if (!is_commit_rule_loaded(k) &&
	    ha_time_since(clock_boottime(), k->changed_at) >= REPORT_AFTER_US) {
		k->prepared = false; /* ALTER SYSTEM may have overridden our setting */
		k->changed_at = clock_boottime();
	}
	if (check_write_result(k, pgdata_create_standby_signal(k->data), "to its data directory") &&
	    p->has_report && p->in_sync)
		(void)save_data_state(k, DATA_CONSISTENT);
	/*
	 * Create or update the replication role. A former standby already has the role, so it waits
	 * briefly and leaves the CPU to the standbys that are connecting.
	 */
	if (!k->has_role &&
	    (!k->verified || ha_time_since(clock_boottime(), k->changed_at) >= STEADY_US))
		start_job_if_idle(k, JOB_CREATE_ROLE);
	else if (is_commit_rule_loaded(k) && k->wake_commits)
		start_sync_job_if_idle(k, JOB_WAKE_COMMITS);
	else if (is_commit_rule_loaded(k) && primary_needs_sync_confirmation(p))
		start_sync_job_if_idle(k,
				       p->was_asynchronous ? JOB_CONFIRM_SYNC : JOB_CONFIRM_RULE);
}

/* ---- one iteration ---- */

static void on_job_ended(struct supervisor *k, enum pg_job_kind kind, bool ok)
{
	/*
	 * Clear the job's earlier error, which would otherwise be reported throughout a long base
	 * backup or recovery.
	 */
	if (ok && kind == k->failed_job) {
		k->jobs.errmsg[0] = '\0';
		k->failed_job = JOB_NONE;
	}
	if (!ok) {
		schedule_retry(&k->jobs, k->job.result->errmsg);
		k->failed_job = kind;
		if (kind == JOB_PROMOTE && k->role == ROLE_PROMOTING)
			reply_to_command(k, k->job.result->errmsg);
		return;
	}
	if (kind == JOB_COMPARE)
		on_compare_done(k);
	else if (kind == JOB_REWIND || kind == JOB_BASEBACKUP)
		on_resync_done(k, kind);
	else
		k->jobs = (struct retry){0};
	k->has_role |= kind == JOB_CREATE_ROLE;
}

static void poll_sync_job(struct supervisor *k)
{
	bool ok = false;
	enum pg_job_kind kind = pg_job_poll(&k->sync_job, &ok);

	if (!kind)
		return;
	if (kind == JOB_CHECK_WAL) {
		k->job.damaged = ok && !k->prober.last.sent_at.us;
		k->check_wal_at = ha_time_add(clock_boottime(), PAUSE_MAX_US);
		return;
	}
	k->wake_commits &= kind != JOB_WAKE_COMMITS;
	if (!ok && kind != JOB_WAKE_COMMITS) {
		schedule_retry(&k->sync_jobs, k->sync_job.result->errmsg);
		return;
	}
	k->sync_jobs = (struct retry){0};
	if (kind == JOB_READ_POSITION)
		on_position_read(k);
	else if (kind != JOB_WAKE_COMMITS)
		primary_set_sync_confirmed(&k->primary, clock_boottime());
}

/* Returns true while the primary keeps serving clients, to prepare a planned shutdown (U46). */
static bool prepare_shutdown(struct supervisor *k)
{
	if (k->role != ROLE_PRIMARY || k->urgent || k->server.signal)
		return false;
	if (!k->shutdown_at.us) {
		k->shutdown_at = ha_time_add(clock_boottime(), SWITCHOVER_PREPARE_US);
		pg_job_cancel(&k->job);
		k->certificate_checked = pg_server_ensure_certificate(&k->server, k->instance) >= 0;
		(void)write_server_config(k);
		pg_job_start(&k->job, JOB_PREPARE_SHUTDOWN, k->instance, &k->directive,
			     &k->prober.last);
	}
	return k->job.kind == JOB_PREPARE_SHUTDOWN &&
	       ha_time_before(clock_boottime(), k->shutdown_at);
}

/*
 * Takes the next step of a demotion or stop. While a primary shuts down, it keeps reporting the
 * last known state of its standbys, which remains valid.
 */
static void advance_demote_or_stop(struct supervisor *k)
{
	bool stays = k->command == COMMAND_DEMOTE && k->role == ROLE_STANDBY;

	if (!stays && !prepare_shutdown(k))
		pg_server_stop(&k->server, k->urgent || k->role == ROLE_PROMOTING);
	if (!stays && is_server_running(k))
		return;
	k->exiting |= k->command == COMMAND_STOP;
	reply_to_command(k, "");
}

/*
 * Returns whether this server is the primary, and a standby could take over from it. A full disk
 * needs more certainty, because the primary still serves reads, and a restart in place may fail.
 */
static bool is_replaceable(const struct supervisor *k, bool needs_space)
{
	for (unsigned int i = 0; i < k->directive.n_peers; i++) {
		const struct postgres_peer *peer = &k->directive.peers[i];

		if (k->primary.in_sync & 1U << i && peer->member && !peer->out_of_service &&
		    (!needs_space || (peer->is_successor && k->prober.last.standby_lsn[i])))
			return k->role == ROLE_PRIMARY && k->primary.has_report;
	}
	return false;
}

/*
 * Returns whether a restart or a failover would end the stall. In strict mode, a primary without a
 * standby might not be promoted again (U33).
 */
static bool should_kill_server(const struct supervisor *k, enum pg_stall_kind kind)
{
	bool must_stop = k->command == COMMAND_DEMOTE || k->command == COMMAND_STOP;

	if (!kind || !is_server_running(k) || (k->directive.in_maintenance && !must_stop))
		return false;
	if (k->role != ROLE_PRIMARY)
		return kind == STALL_CONNECTIONS || kind == STALL_SUSPENDED;
	return is_replaceable(k, kind == STALL_DISK_FULL) ||
	       (kind == STALL_SUSPENDED && !k->directive.strict);
}

/*
 * Kills a stalled server if that helps (U45). Returns true if the caller must skip this iteration,
 * because accessing the disk could block the supervisor too.
 *
 * A demotion succeeds without waiting for the killed processes to exit. They may be stuck in disk
 * I/O, but after SIGKILL they run no more code.
 */
static bool handle_stall(struct supervisor *k)
{
	enum pg_stall_kind kind = pg_stall_check(&k->stall, k->server.process.pid, &k->prober.last,
						 k->directive.timeout_ms * USEC_PER_MSEC);

	if (!k->stall.waited_us && ha_time_reached(k->stalled_until, clock_boottime()))
		k->stalled = STALL_NONE;
	if (!k->stalled && should_kill_server(k, kind)) {
		pg_log_action("killed the %s, because %s",
			      k->role == ROLE_PRIMARY ? "primary" : "standby",
			      pg_stall_describe(kind));
		proc_kill_tree(k->server.process.pid);
		k->server.signal = SIGKILL;
		k->stalled = kind;
		k->stalled_until =
			ha_time_add(clock_boottime(), kind == STALL_DISK_FULL ? YIELD_US : 0);
	}
	if (!k->stalled)
		return is_replaceable(k, false) && k->server.signal &&
		       k->stall.waited_us >= USEC_PER_SEC;
	if (k->command == COMMAND_DEMOTE || k->command == COMMAND_STOP)
		k->role = ROLE_STANDBY;
	k->exiting |= k->command == COMMAND_STOP;
	reply_to_command(k, k->command == COMMAND_PROMOTE ? pg_stall_describe(k->stalled) : "");
	return true;
}

static void advance_state_machine(struct supervisor *k)
{
	enum pg_job_kind ended;
	bool ok = false;

	if (k->files.since.us && ha_time_since(clock_boottime(), k->files.at) > REPORT_AFTER_US)
		k->files = (struct retry){0};
	if (handle_stall(k))
		return;
	poll_server(k);
	poll_sync_job(k);
	ended = pg_job_poll(&k->job, &ok);
	if (ended)
		on_job_ended(k, ended, ok);
	if (k->command == COMMAND_DEMOTE || k->command == COMMAND_STOP)
		advance_demote_or_stop(k);
	if (k->exiting || !k->has_directive || (is_server_running(k) && k->server.signal))
		return;
	if (k->role == ROLE_PRIMARY)
		advance_primary(k);
	else if (k->command == COMMAND_PROMOTE)
		advance_promotion(k);
	else if (k->role == ROLE_PROMOTING) /* the promotion was cancelled */
		pg_server_stop(&k->server, true);
	else
		advance_standby(k);
	if (is_server_running(k))
		(void)write_server_config(k);
	pg_maintenance_update(&k->maintenance, k->instance, &k->directive, k->role == ROLE_PRIMARY);
	if (is_server_running(k))
		pg_stall_start(&k->stall, k->instance);
}

/* ---- reports to holdfastd ---- */

static uint8_t get_replica_state(const struct supervisor *k)
{
	if (k->data->record.state == DATA_FOREIGN)
		return pgdata_major_version(k->data) ? REPLICA_OUTDATED : REPLICA_NONE;
	if (!is_data_consistent(k))
		return REPLICA_PARTIAL;
	if (k->stalled && k->role == ROLE_STANDBY)
		return REPLICA_FAILED;
	if (k->role != ROLE_STANDBY || k->position.timeline)
		return REPLICA_CONSISTENT;
	/*
	 * Report a failure if this replica cannot determine its position, so that the other
	 * replicas stop waiting for that position.
	 */
	if (k->prober.last.sent_at.us
		    ? is_failure_persistent(&k->sync_jobs)
		    : k->start_failed || k->job.damaged || k->prober.refusal[0] ||
			      is_failure_persistent(&k->starts) || is_failure_persistent(&k->files))
		return REPLICA_FAILED;
	return REPLICA_CONSISTENT;
}

static const char *get_problem_text(const struct supervisor *k)
{
	const struct retry *const retries[] = {&k->files, &k->starts, &k->jobs, &k->sync_jobs};
	const struct pg_probe *probe = &k->prober.last;

	if (k->job.damaged && is_data_consistent(k))
		return "PostgreSQL cannot start, because its WAL is damaged";
	for (size_t i = 0; i < sizeof retries / sizeof(struct retry *); i++)
		if (is_failure_persistent(retries[i]) &&
		    !(retries[i] == &k->starts && probe->sent_at.us))
			return retries[i]->errmsg;
	if (k->prober.refusal[0])
		return k->prober.refusal;
	if (probe->sent_at.us && !probe->durable)
		return "commits are not configured to wait for a standby. "
		       "Set synchronous_commit = on";
	return probe->paused ? "WAL replay is paused" : "";
}

/*
 * Adds to the report the nodes whose replicas the cluster should record as in sync. Standbys are
 * listed only after the local state file has been set to DATA_CONSISTENT (U20).
 */
static void report_in_sync_replicas(const struct supervisor *k, struct postgres_report *r)
{
	const struct primary_state *p = &k->primary;
	enum pgdata_state state = k->data->record.state;
	size_t n;

	if (k->role != ROLE_PRIMARY && k->replicas_equal && !k->command)
		memcpy(r->in_sync, k->directive.peer, NAME_SIZE);
	if (k->role != ROLE_PRIMARY || !p->has_report || !is_data_consistent(k) ||
	    (p->in_sync && state != DATA_CONSISTENT))
		return;
	n = (size_t)snprintf(r->in_sync, sizeof r->in_sync, "%s", k->instance->node);
	for (unsigned int i = 0; i < k->directive.n_peers; i++)
		if (p->in_sync & 1U << i)
			n += (size_t)snprintf(r->in_sync + n, sizeof r->in_sync - n, " %s",
					      k->directive.peers[i].name);
	if (p->acknowledged_lsn && state != DATA_FORKED)
		r->acknowledged =
			(struct log_position){.lsn = p->acknowledged_lsn, .timeline = k->timeline};
}

static struct database_observed describe_replica(const struct supervisor *k)
{
	const struct pg_probe *probe = &k->prober.last;

	return (struct database_observed){.position = get_reported_position(k),
					  .verified = k->position.timeline && k->verified,
					  .primary = k->role == ROLE_PRIMARY,
					  .diverged = k->diverged,
					  .has_slots = k->maintenance.flags->has_slots,
					  .has_space = k->stall.has_space,
					  .readable = probe->sent_at.us && !probe->paused &&
						      !k->server.signal};
}

static void send_report_if_changed(struct supervisor *k)
{
	const struct pg_probe *probe = &k->prober.last;
	const struct postgres_report *last = &k->report;
	bool promoted = k->role == ROLE_PRIMARY, ahead = k->data->record.state == DATA_AHEAD;
	uint64_t first = promoted ? probe->local_lsn : probe->peer_lsn,
		 second = !promoted		? probe->local_lsn
			  : probe->replayed_lsn ? probe->replayed_lsn
						: probe->peer_lsn;
	struct postgres_report r = {.replica_state = get_replica_state(k),
				    .percent = pg_job_percent_done(&k->job),
				    .applied = k->directive.number,
				    .database = describe_replica(k),
				    .history = k->history,
				    .frozen = promoted && primary_is_frozen(&k->primary),
				    .ahead = ahead,
				    .stalled = promoted && k->stalled,
				    .behind_bytes = !probe->peer_lsn ? -1
						    : first > second ? (int64_t)(first - second)
								     : 0};
	bool changed;

	report_in_sync_replicas(k, &r);
	changed = promoted != last->database.primary || strcmp(r.in_sync, last->in_sync) != 0 ||
		  r.frozen != last->frozen || r.ahead != last->ahead;
	r.change = last->change + changed;
	for (const char *at = get_problem_text(k), *start = at; *at; at++)
		r.problem[at - start] = (char)(*at & 0x80 ? '?' : *at);
	pg_warnings_fill_report(&r);
	if (k->reported && !changed && r.stalled == last->stalled && r.applied == last->applied &&
	    database_observed_equal(&r.database, &last->database) &&
	    log_position_equal(r.acknowledged, last->acknowledged) &&
	    r.replica_state == last->replica_state && r.percent == last->percent &&
	    r.behind_bytes == last->behind_bytes && strcmp(r.problem, last->problem) == 0 &&
	    memcmp(r.warnings, last->warnings, sizeof r.warnings) == 0)
		return;
	k->report = r;
	k->reported =
		k->daemon_client >= 0 && postgres_send_message(k->clients[k->daemon_client],
							       postgres_report_to_json(&r)) >= 0;
}

/* ---- messages from holdfastd and holdfast-postgres ---- */

static void apply_peer_list(struct supervisor *k, const struct postgres_directive *last)
{
	const struct postgres_directive *d = &k->directive;
	bool changed = false;

	for (size_t i = 0; i < POSTGRES_PEERS_MAX; i++) {
		changed |= strcmp(last->peers[i].name, d->peers[i].name) != 0;
		if (memcmp(last->peers[i].addresses, d->peers[i].addresses,
			   sizeof d->peers[i].addresses) != 0)
			k->prepared = false;
	}
	if (!changed)
		return;
	pgdata_set_peer(k->data, d->n_peers == 1 ? d->peers[0].name : NULL);
	if (k->role == ROLE_STANDBY)
		return;
	/* Discard the last probe, because its positions are indexed by the old peer list. */
	prober_reset(&k->prober);
	k->changed_at = clock_boottime(); /* restarts the timeout for the server's first reply */
	pg_job_cancel(&k->sync_job);
	primary_reset_standbys(&k->primary, d->n_peers, get_peers_in_record(d), clock_boottime());
}

/*
 * Stops streaming from the previous primary, and discards any comparison with it. If `other_node`
 * is true, a running rewind or base backup is cancelled too.
 */
static void forget_primary(struct supervisor *k, bool other_node)
{
	k->source[0] = '\0';
	k->following = false;
	k->repair = SYNC_UNDECIDED;
	if (k->job.kind == JOB_COMPARE ||
	    (other_node && (k->job.kind == JOB_REWIND || k->job.kind == JOB_BASEBACKUP)))
		pg_job_cancel(&k->job);
}

/*
 * Stores new instructions from holdfastd, such as the list of peers and the primary to follow, and
 * resets the state that depends on the changed fields.
 */
static void apply_directive(struct supervisor *k, const struct postgres_directive *directive)
{
	const struct postgres_directive last = k->directive;
	bool secret_changed = strcmp(last.secret, directive->secret) != 0;
	bool peer_changed = strcmp(last.peer, directive->peer) != 0;

	k->directive = *directive;
	k->has_directive = true;
	if (secret_changed &&
	    check_write_result(k, pg_server_write_passfile(k->instance, directive),
			       "to the run directory"))
		k->has_role = false;
	if (memcmp(last.local_addresses, directive->local_addresses, sizeof last.local_addresses) !=
	    0)
		k->prepared = false;
	if (peer_changed || (last.follow && !directive->follow) ||
	    (directive->chosen && directive->chosen != last.chosen))
		forget_primary(k, peer_changed);
	apply_peer_list(k, &last);
	if (last.follow != directive->follow || last.peer_is_member != directive->peer_is_member ||
	    last.stale != directive->stale) {
		k->changed_at = clock_boottime();
		k->jobs = (struct retry){0};
	}
}

/*
 * Lets commits stop waiting for lost standbys, once the cluster has recorded the new set of in-sync
 * replicas (U4). If no standby remains, DATA_AHEAD is saved first, so that even after a crash this
 * replica is known to have commits that the others lack.
 */
static void apply_recorded_report(struct supervisor *k)
{
	if (k->role == ROLE_PRIMARY && !k->server.signal && k->directive.recorded &&
	    k->directive.change == k->report.change && k->report.in_sync[0] &&
	    k->primary.has_report && (k->primary.in_sync || save_data_state(k, DATA_AHEAD))) {
		primary_set_recorded(&k->primary);
		k->directive.recorded = false;
	}
}

static void accept_command(struct supervisor *k, int client, const json_t *json)
{
	const char *name = json_string_value(json_object_get(json, "order"));

	reply_to_command(k, "superseded by another command");
	k->command_client = client;
	k->command = strcmp(name, "promote") == 0  ? COMMAND_PROMOTE
		     : strcmp(name, "demote") == 0 ? COMMAND_DEMOTE
						   : COMMAND_STOP;
	k->force = json_is_true(json_object_get(json, "force"));
	k->urgent = json_is_true(json_object_get(json, "urgent"));
	if (k->command != COMMAND_PROMOTE)
		return;
	if (k->role == ROLE_PRIMARY) {
		k->shutdown_at = HA_TIME_ZERO;
		reply_to_command(k, k->server.signal ? "PostgreSQL is shutting down" : "");
		return;
	}
	if (!k->force && !k->position.timeline) {
		reply_to_command(k,
				 "PostgreSQL has restarted since the WAL positions were compared");
		return;
	}
	if (is_data_consistent(k) || k->force)
		pg_job_cancel(&k->job);
	k->repair = SYNC_UNDECIDED;
	k->source[0] = '\0';
	k->replicas_equal = false;
	k->jobs = (struct retry){0};
	k->starts.at = HA_TIME_ZERO;
}

/*
 * Closes a client's connection. If the client was holdfastd, the server keeps its role and any
 * current replication, but no new stream or resync starts until holdfastd reconnects.
 */
static void drop_client(struct supervisor *k, int client)
{
	(void)close(TAKE_FD(k->clients[client]));
	if (client == k->daemon_client) {
		k->daemon_client = -1;
		k->directive.stale = k->directive.newest_unknown = k->directive.recorded = false;
		k->directive.follow &= k->source[0] != '\0';
	}
	if (client == k->command_client) {
		k->command_client = -1;
		k->command = k->command == COMMAND_PROMOTE ? COMMAND_NONE : k->command;
	}
}

static void read_client_messages(struct supervisor *k, int client)
{
	struct postgres_directive directive;
	json_t *json;
	int r;

	while ((r = postgres_receive_message(k->clients[client], &json)) >= 0) {
		const char *restart = json_string_value(json_object_get(json, "restart"));

		if (restart) {
			begin_restart(k, strcmp(restart, "primary") == 0, "to apply new settings");
		} else if (json_is_string(json_object_get(json, "order"))) {
			accept_command(k, client, json);
		} else if (postgres_directive_from_json(json, &directive) >= 0) {
			k->reported &= k->daemon_client == client;
			k->daemon_client = client;
			apply_directive(k, &directive);
		}
		json_decref(json);
	}
	if (r != -EAGAIN)
		drop_client(k, client);
}

static void wait_and_serve_clients(struct supervisor *k)
{
	bool busy = k->command || k->repair ||
		    ha_time_since(clock_boottime(), k->changed_at) < FAST_POLL_WINDOW_US;
	bool stalled = k->stalled || (k->server.signal && k->stall.waited_us >= USEC_PER_SEC);
	struct pollfd fds[CLIENTS_MAX + 6] = {
		[CLIENTS_MAX] = {.fd = k->listener, .events = POLLIN},
		{.fd = is_server_running(k) ? k->server.process.pidfd : -1, .events = POLLIN},
		{.fd = k->job.process.pidfd, .events = POLLIN},
		{.fd = k->job.process.output, .events = POLLIN},
		k->prober.wait,
		{.fd = k->sync_job.process.pidfd, .events = POLLIN}};

	if (k->server.signal)
		fds[CLIENTS_MAX + 4].fd = -1;
	/*
	 * During a stall, poll only the sockets. Exited children are not reaped then, so their
	 * descriptors would make this loop spin.
	 */
	for (size_t i = CLIENTS_MAX + 1; stalled && i < sizeof fds / sizeof *fds; i++)
		fds[i].fd = -1;
	for (int i = 0; i < CLIENTS_MAX; i++)
		fds[i] = (struct pollfd){.fd = k->clients[i], .events = POLLIN};
	(void)poll(fds, sizeof fds / sizeof *fds,
		   (int)((busy ? FAST_POLL_US : SLOW_POLL_US) / USEC_PER_MSEC));
	for (int i = 0; i < CLIENTS_MAX; i++) {
		if (k->clients[i] < 0 && fds[CLIENTS_MAX].revents)
			k->clients[i] = accept4(k->listener, NULL, NULL, SOCK_CLOEXEC);
		if (k->clients[i] >= 0)
			read_client_messages(k, i);
	}
}

int pg_supervisor_main(struct pg_instance *instance, int listener)
{
	struct supervisor k = {.instance = instance,
			       .data = &instance->data,
			       .listener = listener,
			       .clients = {-1, -1, -1, -1},
			       .daemon_client = -1,
			       .command_client = -1,
			       /*
			        * Seed the report counter from the clock, so that an acknowledgement
			        * meant for a previous supervisor cannot match it.
			        */
			       .report.change = (uint32_t)(clock_boottime().us / USEC_PER_MSEC)};

	if (pg_job_init(&k.job) < 0 || pg_job_init(&k.sync_job) < 0 || pg_warnings_init() < 0 ||
	    pg_maintenance_init(&k.maintenance) < 0 || pg_stall_init(&k.stall) < 0 ||
	    prctl(PR_SET_CHILD_SUBREAPER, 1) < 0)
		return EXIT_FAILURE;
	prober_reset(&k.prober);
	pgdata_load_state(k.data);
	while (!k.exiting) {
		wait_and_serve_clients(&k);
		apply_recorded_report(&k);
		advance_state_machine(&k);
		if (k.has_directive)
			send_report_if_changed(&k);
	}
	kill_remaining_children(&k);
	pg_maintenance_stop(&k.maintenance);
	free(k.server.settings);
	return EXIT_SUCCESS;
}
