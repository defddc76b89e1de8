/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The supervisor of one PostgreSQL server. Each iteration observes the server, its jobs and its
 * clients, and raises events. The table in fsm.c decides what follows from an event. The supervisor
 * never waits for the network or the server; jobs do that.
 */
#include "agent/resource/postgres/supervisor.h"

#include "agent/resource/postgres/archive.h"
#include "agent/resource/postgres/fsm.h"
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
#define SENTENCE_SIZE	(2 * POSTGRES_TEXT_SIZE) /* a sentence of the table, with its text */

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
	enum pg_state state; /* Only pg_fsm_handle() changes this. */
	struct pg_instance *instance;
	struct pgdata *data;
	struct pg_server server;
	unsigned int version; /* the major version of the data at the last start */
	enum pg_exit last_exit;
	struct prober prober;
	struct pg_job job;
	/*
	 * runs in parallel with `job`; examines the local WAL and applies synchronous replication
	 * changes
	 */
	struct pg_job sync_job;
	struct pg_maintenance maintenance;
	struct pg_stall stall;
	enum pg_stall_kind found_stall; /* the last result of pg_stall_check() */
	/* why the server was killed; set until the blocked probe returns, and `stalled_until` */
	enum pg_stall_kind killed_for;
	ha_time stalled_until;
	bool has_unlogged;  /* The files of unlogged tables were saved (U47). */
	ha_time changed_at; /* when the role of this server or its peer last changed */

	int listener, clients[CLIENTS_MAX];
	int daemon_client, command_client; /* indexes into `clients`; -1: none */
	struct pg_request request;
	struct postgres_directive directive;
	struct postgres_report report;
	bool has_directive;
	bool reported;	      /* holdfastd has received `report`. */
	bool has_admin_files; /* pg_hba.conf and the other files are adjusted to the directive. */

	struct retry starts, jobs, sync_jobs, files;
	enum pg_job_kind failed_job; /* the job whose error is in `jobs` */
	bool certificate_checked;    /* The next start need not check the TLS settings again. */
	/* Standby only. */
	ha_time demoted_at;
	char source[INET6_ADDRSTRLEN]; /* the address to stream from in PG_STATE_STREAMING */
	/* when the standby was last told to stream, or seen streaming */
	ha_time streamed_at;
	ha_time no_stream_at;	     /* when the standby was last seen not streaming */
	enum sync_action comparison; /* the result of the last comparison with the primary */
	/* the last comparison with the primary showed that a resync is needed */
	bool diverged;
	bool start_failed;    /* the server has exited by itself, and has not answered since */
	ha_time check_wal_at; /* when to look for damaged WAL if the server has not answered */
	/* the end of the standby's WAL while it follows no primary (U28) */
	struct log_position position;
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
	bool has_role; /* The replication role exists, with the present secret. */
	/* deadline for preparing a planned shutdown; zero: none is planned */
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
static bool check_write_result(struct supervisor *sup, int r, const char *target)
{
	char errmsg[POSTGRES_TEXT_SIZE];

	if (r >= 0)
		return true;
	(void)snprintf(errmsg, sizeof errmsg, "cannot write %s: %s", target, strerror(-r));
	schedule_retry(&sup->files, errmsg);
	return false;
}

static bool save_data_state(struct supervisor *sup, enum pgdata_state state)
{
	return (sup->data->record.state == state && sup->data->record.peer == sup->data->peer) ||
	       check_write_result(sup, pgdata_save_state(sup->data, state),
				  "the state file next to its data directory");
}

static void reply_to_command(struct supervisor *sup, const char *failed)
{
	if (sup->command_client >= 0)
		(void)postgres_send_message(sup->clients[sup->command_client],
					    json_pack("{s:s}", "failed", failed));
	sup->command_client = -1;
	sup->request = (struct pg_request){0};
}

/* ---- the server ---- */

static bool is_server_running(const struct supervisor *sup)
{
	return sup->server.process.pid > 0;
}

static bool is_data_consistent(const struct supervisor *sup)
{
	return sup->data->record.state >= DATA_CONSISTENT;
}

static void start_job_if_idle(struct supervisor *sup, enum pg_job_kind kind)
{
	if (!sup->job.kind && retry_is_due(&sup->jobs))
		pg_job_start(&sup->job, kind, sup->instance, &sup->directive, &sup->prober.last);
}

static void start_sync_job_if_idle(struct supervisor *sup, enum pg_job_kind kind)
{
	if (!sup->sync_job.kind && retry_is_due(&sup->sync_jobs))
		pg_job_start(&sup->sync_job, kind, sup->instance, &sup->directive,
			     &sup->prober.last);
}

/*
 * Writes the server's configuration. Synchronous commit is configured on a standby too, so that the
 * server cannot acknowledge commits on its own if it is promoted outside Holdfast.
 */
static bool write_server_config(struct supervisor *sup)
{
	bool primary = pg_state_is_primary(sup->state);
	const struct server_settings settings = {
		.version = sup->version,
		.rule = primary ? sup->primary.rule : commit_rule_for_all(sup->directive.n_peers),
		.source = sup->state == PG_STATE_STREAMING ? sup->source : NULL,
		.use_slot = sup->job.result->has_slot,
		.failover_slots = sup->maintenance.flags->failover_slots,
		.may_sync_slots = sup->maintenance.flags->may_sync_slots,
		.promoted = primary,
		.just_demoted =
			pg_state_is_standby(sup->state) &&
			ha_time_since(clock_boottime(), sup->demoted_at) < FAST_POLL_WINDOW_US,
		.hold_wal = sup->maintenance.flags->hold_wal,
		.pause_archiving = sup->state == PG_STATE_PREPARING_SHUTDOWN &&
				   sup->directive.stays_online && sup->primary.in_sync,
		.restore_unlogged = sup->has_unlogged};

	if (!check_write_result(
		    sup,
		    pg_server_write_config(&sup->server, sup->instance, &sup->directive, &settings),
		    "to the run directory"))
		return false;
	if ((!sup->has_admin_files || pg_server_hba_was_edited(&sup->server)) &&
	    retry_is_due(&sup->files))
		sup->has_admin_files = check_write_result(
			sup,
			pg_server_adjust_admin_files(&sup->server, sup->instance, &sup->directive),
			"pg_hba.conf, start.conf or postgresql.auto.conf");
	return true;
}

/*
 * Begins to stop any server that was started on these data outside Holdfast. Returns true once
 * there is none.
 */
static bool ensure_no_unmanaged_server(struct supervisor *sup)
{
	char sockets[PATH_MAX];

	if (pg_server_find_postmaster(sup->instance, sockets))
		start_job_if_idle(sup, JOB_STOP_UNMANAGED);
	return sup->job.kind != JOB_STOP_UNMANAGED &&
	       !pg_server_find_postmaster(sup->instance, sockets);
}

static void start_server_if_due(struct supervisor *sup)
{
	if (is_server_running(sup) || !retry_is_due(&sup->starts) || !retry_is_due(&sup->files) ||
	    !ensure_no_unmanaged_server(sup))
		return;
	pgdata_load_state(sup->data); /* an administrator may have replaced the data */
	if (sup->data->record.state < DATA_REWOUND)
		return;
	if (!sup->start_failed) {
		sup->maintenance.flags->hold_wal = pg_archive_has_backlog(sup->data);
		sup->maintenance.flags->failover_slots = false;
	}
	sup->version = pgdata_major_version(sup->data);
	sup->has_unlogged = pg_unlogged_save(sup->instance);
	pg_rebuild_remember_wal_directory(sup->data);
	if (!check_write_result(sup, pgdata_create_standby_signal(sup->data),
				"to its data directory") ||
	    !check_write_result(sup, pg_timeline_remove_unused_placeholders(sup->data),
				"to pg_wal") ||
	    !check_write_result(sup,
				pg_server_override_wal_keep_size(sup->instance,
								 sup->maintenance.flags->hold_wal),
				"postgresql.auto.conf") ||
	    !check_write_result(sup,
				sup->certificate_checked
					? 0
					: pg_server_ensure_certificate(&sup->server, sup->instance),
				"a certificate with openssl") ||
	    !write_server_config(sup))
		return;
	prober_reset(&sup->prober);
	sup->changed_at = clock_boottime();
	if (!sup->check_wal_at.us)
		sup->check_wal_at = ha_time_add(sup->changed_at, CHECK_WAL_US);
	pg_server_start(&sup->server, sup->instance);
	sup->certificate_checked = false;
	if (!is_server_running(sup))
		schedule_retry(&sup->starts, sup->server.process.result.text);
}

/* Kills orphaned backends, which would prevent the next server from starting. */
static void kill_remaining_children(struct supervisor *sup)
{
	pg_job_cancel(&sup->job);
	pg_job_cancel(&sup->sync_job);
	pg_stall_stop(&sup->stall);
	pg_maintenance_kill_other_children(&sup->maintenance);
}

/*
 * Returns the WAL position to report to holdfastd. After a promotion that failed before its new
 * timeline was used, this is the position before the promotion. The higher timeline would otherwise
 * make this replica appear newer than all others (U28).
 */
static struct log_position get_reported_position(const struct supervisor *sup)
{
	bool unused = sup->data->record.state == DATA_FORKED && sup->promoted_at.timeline &&
		      log_position_before(sup->promoted_at, sup->position);

	return unused ? sup->promoted_at : sup->position;
}

static unsigned int get_peers_in_record(const struct postgres_directive *directive)
{
	unsigned int set = 0;

	for (unsigned int i = 0; i < directive->n_peers; i++)
		set |= directive->peers[i].in_record ? 1U << i : 0;
	return set;
}

/* ---- actions ---- */

/* The server starts as a primary again, instead of as a standby (U56). */
static enum pg_event start_primary(struct supervisor *sup)
{
	if ((sup->data->record.state == DATA_CONSISTENT && !save_data_state(sup, DATA_FORKED)) ||
	    pgdata_remove_standby_signal(sup->data) < 0)
		return PG_ON_EXIT;
	prober_reset(&sup->prober);
	sup->changed_at = clock_boottime();
	sup->server.overrides = (struct pg_limits){0};
	pg_server_start(&sup->server, sup->instance);
	if (is_server_running(sup))
		return PG_ON_NOTHING;
	sup->last_exit = PG_EXIT_UNEXPECTED;
	return PG_ON_EXIT;
}

static void describe_exit(const struct supervisor *sup, char ret[static POSTGRES_TEXT_SIZE])
{
	(void)snprintf(ret, POSTGRES_TEXT_SIZE, "PostgreSQL exited. See: journalctl -t holdfast-%s",
		       sup->instance->name);
}

static void clean_up_after_exit(struct supervisor *sup)
{
	bool expected = sup->last_exit != PG_EXIT_UNEXPECTED,
	     answered = sup->prober.last.sent_at.us;
	char errmsg[POSTGRES_TEXT_SIZE];

	prober_reset(&sup->prober);
	sup->position = sup->caught_up_at = (struct log_position){0};
	sup->certificate_checked &= sup->shutdown_at.us != 0;
	if (sup->shutdown_at.us)
		sup->demoted_at = clock_boottime();
	sup->shutdown_at = HA_TIME_ZERO;
	sup->start_failed = !expected && !answered;
	if (expected)
		return;
	describe_exit(sup, errmsg);
	schedule_retry(&sup->starts, errmsg);
	if (sup->data->record.state == DATA_REWOUND && !answered)
		(void)save_data_state(sup, DATA_COPYING); /* fall back to a base backup */
}

static void kill_stalled_server(struct supervisor *sup)
{
	proc_kill_tree(sup->server.process.pid);
	sup->server.signal = SIGKILL;
	sup->killed_for = sup->found_stall;
	sup->stalled_until =
		ha_time_add(clock_boottime(), sup->killed_for == STALL_DISK_FULL ? YIELD_US : 0);
}

static void begin_streaming(struct supervisor *sup)
{
	(void)snprintf(sup->source, sizeof sup->source, "%s", sup->job.result->address);
	sup->streamed_at = clock_boottime();
	if (sup->has_unlogged)
		pg_unlogged_discard(sup->instance);
	sup->has_unlogged = false;
	pg_job_cancel(&sup->sync_job);
	/* A streaming standby does not read its position, so no success would clear a failure. */
	sup->sync_jobs = (struct retry){0};
	sup->position = (struct log_position){0};
	if (!sup->caught_up_at.timeline)
		sup->caught_up_at = sup->job.result->position;
}

/* Returns PG_ON_RESYNC_DONE, unless the result of the resync cannot be recorded. */
static enum pg_event finish_resync(struct supervisor *sup, enum pgdata_state state)
{
	pg_rebuild_finish(sup->data);
	sup->diverged = sup->start_failed = sup->job.damaged = false;
	sup->stuck_attempts = 0;
	sup->caught_up_at = sup->promoted_at = (struct log_position){0};
	sup->starts = sup->sync_jobs = (struct retry){0};
	if (check_write_result(sup, pgdata_create_standby_signal(sup->data),
			       "to its data directory") &&
	    save_data_state(sup, state))
		return PG_ON_RESYNC_DONE;
	return PG_ON_NOTHING;
}

static enum pg_event begin_resync(struct supervisor *sup)
{
	enum sync_action action = sup->comparison;
	char kept[PATH_MAX];

	if (action == SYNC_RENAME_AND_BASEBACKUP) {
		if (!check_write_result(sup, pgdata_rename_aside(sup->data, kept),
					"next to its data directory")) {
			schedule_retry(&sup->jobs, sup->files.errmsg);
			return PG_ON_NOTHING;
		}
		log_warning("the previous data is kept in %s", kept);
	}
	sup->data->record.chosen = sup->directive.chosen;
	if (action == SYNC_ADOPT) {
		pg_log_action("adopting the existing standby of %s", sup->directive.peer);
		return finish_resync(sup, DATA_COPIED);
	}
	if (!check_write_result(sup, pgdata_save_state(sup->data, DATA_COPYING),
				"the state file next to its data directory"))
		return PG_ON_NOTHING;
	if (action == SYNC_BASEBACKUP && sup->job.stuck)
		pg_log_action("taking a base backup, because the standby cannot replay its WAL");
	log_notice("%s from %s", action == SYNC_REWIND ? "pg_rewind" : "a new copy",
		   sup->directive.peer);
	sup->has_admin_files = false;
	start_job_if_idle(sup, action == SYNC_REWIND ? JOB_REWIND : JOB_BASEBACKUP);
	return PG_ON_NOTHING;
}

static void accept_promotion(struct supervisor *sup)
{
	if (is_data_consistent(sup) || sup->request.force)
		pg_job_cancel(&sup->job);
	sup->jobs = (struct retry){0};
	sup->starts.at = HA_TIME_ZERO;
}

static enum pg_event adopt_foreign_data(struct supervisor *sup)
{
	if (ensure_no_unmanaged_server(sup) && !save_data_state(sup, DATA_AHEAD))
		return PG_ON_WRITE_FAILED;
	return PG_ON_NOTHING;
}

static enum pg_event begin_promotion(struct supervisor *sup)
{
	sup->promoted_at = get_reported_position(sup);
	if (!save_data_state(sup, sup->data->record.state == DATA_AHEAD ? DATA_AHEAD : DATA_FORKED))
		return PG_ON_WRITE_FAILED;
	start_job_if_idle(sup, JOB_PROMOTE);
	return PG_ON_NOTHING;
}

static void become_primary(struct supervisor *sup)
{
	sup->has_unlogged = false;
	sup->changed_at = clock_boottime();
	sup->has_role = false;
	sup->position = (struct log_position){0};
	pg_job_cancel(&sup->sync_job);
	/*
	 * These fields are saved with the next change of the state file, which happens before any
	 * standby is reported as in sync.
	 */
	sup->data->record.primary_timeline = sup->timeline = pgdata_newest_timeline(sup->data);
	sup->data->record.chosen = sup->directive.chosen;
	primary_init(&sup->primary, sup->directive.n_peers, get_peers_in_record(&sup->directive),
		     sup->prober.last.sent_at);
}

/* The primary keeps serving clients while a job prepares its shutdown (U46). */
static void prepare_shutdown(struct supervisor *sup)
{
	sup->shutdown_at = ha_time_add(clock_boottime(), SWITCHOVER_PREPARE_US);
	pg_job_cancel(&sup->job);
	sup->certificate_checked = pg_server_ensure_certificate(&sup->server, sup->instance) >= 0;
	(void)write_server_config(sup);
	pg_job_start(&sup->job, JOB_PREPARE_SHUTDOWN, sup->instance, &sup->directive,
		     &sup->prober.last);
}

/* Returns the event that results from the action, or PG_ON_NOTHING. */
static enum pg_event perform_action(struct supervisor *sup, enum pg_action action)
{
	switch (action) {
	case PG_DO_NOTHING:
		break;
	case PG_DO_STOP:
	case PG_DO_STOP_NOW:
		pg_server_stop(&sup->server, action == PG_DO_STOP_NOW);
		break;
	case PG_DO_KILL:
		kill_stalled_server(sup);
		break;
	case PG_DO_CLEAN_UP:
		clean_up_after_exit(sup);
		break;
	case PG_DO_CLEAN_UP_PRIMARY:
		(void)check_write_result(sup, pgdata_create_standby_signal(sup->data),
					 "to its data directory");
		clean_up_after_exit(sup);
		break;
	case PG_DO_END_STALL:
		sup->killed_for = STALL_NONE;
		break;
	case PG_DO_STREAM:
		begin_streaming(sup);
		break;
	case PG_DO_BEGIN_RESYNC:
		return begin_resync(sup);
	case PG_DO_CANCEL_RESYNC:
		pg_job_cancel(&sup->job);
		break;
	case PG_DO_DISOWN_DATA:
		(void)save_data_state(sup, DATA_FOREIGN);
		pg_server_stop(&sup->server, true);
		break;
	case PG_DO_ACCEPT_PROMOTION:
		accept_promotion(sup);
		break;
	case PG_DO_ADOPT_DATA:
		return adopt_foreign_data(sup);
	case PG_DO_PROMOTE:
		return begin_promotion(sup);
	case PG_DO_BECOME_PRIMARY:
		become_primary(sup);
		break;
	case PG_DO_START_PRIMARY:
		return start_primary(sup);
	case PG_DO_PREPARE_SHUTDOWN:
		prepare_shutdown(sup);
		break;
	case PG_DO_CANCEL_SHUTDOWN:
		sup->shutdown_at = HA_TIME_ZERO;
		break;
	}
	return PG_ON_NOTHING;
}

/* ---- facts and events ---- */

/*
 * Returns whether a standby could take over from this server, if that is the primary. A full disk
 * needs more certainty, because the primary still serves reads, and a restart in place may fail.
 */
static bool is_replaceable(const struct supervisor *sup, bool needs_space)
{
	for (unsigned int i = 0; i < sup->directive.n_peers; i++) {
		const struct postgres_peer *peer = &sup->directive.peers[i];

		if (sup->primary.in_sync & 1U << i && peer->member && !peer->out_of_service &&
		    (!needs_space || (peer->is_successor && sup->prober.last.standby_lsn[i])))
			return sup->primary.has_report;
	}
	return false;
}

static enum pg_process get_process_state(const struct supervisor *sup)
{
	if (!is_server_running(sup))
		return PG_PROCESS_NONE;
	if (!sup->server.signal)
		return PG_PROCESS_RUNNING;
	return sup->server.signal == SIGINT ? PG_PROCESS_STOPPING : PG_PROCESS_STOPPING_NOW;
}

/* This must not access the disk, because it also runs during a stall (U45). */
static struct pg_facts gather_facts(const struct supervisor *sup)
{
	const struct postgres_directive *d = &sup->directive;

	return (struct pg_facts){.request = sup->request,
				 .process = get_process_state(sup),
				 .last_exit = sup->last_exit,
				 .stall = sup->found_stall,
				 .answers = sup->prober.last.sent_at.us,
				 .in_recovery = sup->prober.last.standby,
				 .refuses = sup->prober.refusal[0],
				 .consistent = is_data_consistent(sup),
				 .has_position = sup->position.timeline,
				 .restoring_unlogged =
					 sup->has_unlogged && sup->job.kind == JOB_PROMOTE,
				 .preparing = sup->job.kind == JOB_PREPARE_SHUTDOWN &&
					      ha_time_before(clock_boottime(), sup->shutdown_at),
				 .same_choice = d->chosen == sup->job.result->chosen,
				 .follow = d->follow,
				 .stale = d->stale,
				 .newest_unknown = d->newest_unknown,
				 .peer_is_member = d->peer_is_member,
				 .strict = d->strict,
				 .in_maintenance = d->in_maintenance,
				 .replaceable = is_replaceable(sup, false),
				 .replaceable_if_full = is_replaceable(sup, true)};
}

static void insert_text(const char *pattern, const char *text, char ret[static SENTENCE_SIZE])
{
	const char *mark = strstr(pattern, PG_FSM_TEXT);

	if (mark)
		(void)snprintf(ret, SENTENCE_SIZE, "%.*s%s%s", (int)(mark - pattern), pattern, text,
			       mark + strlen(PG_FSM_TEXT));
	else
		(void)snprintf(ret, SENTENCE_SIZE, "%s", pattern);
}

static void log_transition(const struct pg_transition *row, enum pg_state from, const char *text)
{
	static const enum log_level levels[] = {[PG_LOG_INFO] = LOG_LEVEL_INFO,
						[PG_LOG_DEBUG] = LOG_LEVEL_DEBUG,
						[PG_LOG_ACTION] = LOG_LEVEL_NOTICE,
						[PG_LOG_ERROR] = LOG_LEVEL_ERR};
	char sentence[SENTENCE_SIZE];

	insert_text(row->sentence, text, sentence);
	if (row->to && row->to != from)
		log_at_level(levels[row->log_as], "%s (%s -> %s)", sentence, pg_state_name(from),
			     pg_state_name(row->to));
	else
		log_at_level(levels[row->log_as], "%s", sentence);
	if (row->log_as == PG_LOG_ACTION)
		pg_warning_set(PG_LAST_ACTION, "%s", sentence);
}

/*
 * Passes an event to the state machine, and carries out its transition and any that follow from
 * the action. `text` is the event's text (enum pg_event). Returns false if nothing matched.
 */
static bool raise_event(struct supervisor *sup, enum pg_event event, const char *text)
{
	bool handled = false;

	while (event) {
		const struct pg_facts facts = gather_facts(sup);
		const enum pg_state from = sup->state;
		const struct pg_transition *row = pg_fsm_handle(&sup->state, event, &facts);
		char reply[SENTENCE_SIZE];

		if (!row)
			break;
		handled = true;
		log_transition(row, from, text);
		event = perform_action(sup, row->action);
		if (row->reply) {
			insert_text(row->reply, text, reply);
			reply_to_command(sup, reply);
		}
		if (event == PG_ON_WRITE_FAILED)
			text = sup->files.errmsg;
	}
	return handled;
}

static void raise_restart_event(struct supervisor *sup, enum pg_event event)
{
	char pid[16];

	(void)snprintf(pid, sizeof pid, "%d", (int)sup->server.process.pid);
	raise_event(sup, event, pid);
}

/* ---- observing the server ---- */

static enum pg_exit classify_exit(struct supervisor *sup)
{
	if (sup->server.signal == SIGINT && proc_succeeded(&sup->server.process.result) &&
	    !pgdata_is_replaced(sup->data))
		return PG_EXIT_CLEAN;
	/*
	 * A standby exits if a limit such as max_connections is lower than the primary's. That is
	 * not a failure, because the next start raises the limit (U55).
	 */
	if (sup->server.signal ||
	    (pg_state_is_standby(sup->state) &&
	     pg_limits_update_overrides(&sup->server.overrides, sup->instance)))
		return PG_EXIT_EXPECTED;
	return PG_EXIT_UNEXPECTED;
}

static void on_server_exit(struct supervisor *sup)
{
	char errmsg[POSTGRES_TEXT_SIZE];

	kill_remaining_children(sup);
	sup->last_exit = classify_exit(sup);
	describe_exit(sup, errmsg);
	raise_event(sup, PG_ON_EXIT, errmsg);
}

static void poll_server(struct supervisor *sup)
{
	const struct pg_probe *probe = &sup->prober.last;
	ha_time now = clock_boottime();
	bool poll_fast =
		sup->request.kind || ha_time_since(now, sup->changed_at) < FAST_POLL_WINDOW_US;

	if (pg_server_poll_exit(&sup->server))
		on_server_exit(sup);
	if (get_process_state(sup) != PG_PROCESS_RUNNING)
		return;
	if (!probe->sent_at.us &&
	    (sup->prober.refusal[0] || ha_time_since(now, sup->changed_at) >= HUNG_SERVER_US))
		raise_event(sup, PG_ON_NO_CONNECTION, "");
	if (atomic_exchange(&sup->maintenance.flags->limit_too_low, false) && probe->paused)
		raise_restart_event(sup, PG_ON_LIMIT_RAISED);
	if (pgdata_is_replaced(sup->data)) {
		pgdata_load_state(sup->data);
		raise_event(sup, PG_ON_DATA_REPLACED, "");
		return;
	}
	prober_advance(&sup->prober, sup->instance, &sup->directive,
		       poll_fast ? FAST_POLL_US : SLOW_POLL_US);
	if (!probe->sent_at.us)
		return;
	sup->start_failed = sup->job.damaged = false;
	sup->check_wal_at = HA_TIME_ZERO;
	if (ha_time_since(now, sup->changed_at) >= REPORT_AFTER_US)
		sup->starts = (struct retry){0};
	if (ha_time_since(now, sup->prober.pending_since) >= HUNG_SERVER_US)
		raise_event(sup, PG_ON_HUNG, "");
}

/* ---- standby (U23 to U25) ---- */

static void on_position_read(struct supervisor *sup)
{
	const struct pg_job_result *result = sup->sync_job.result;

	sup->position = result->position;
	sup->verified = result->complete && sup->caught_up_at.timeline &&
			!log_position_before(sup->position, sup->caught_up_at);
}

/*
 * Examines the WAL of a standby that follows no primary: finds where it ends (U28) or, if the
 * server does not come up, whether it is damaged (U32). Returns true while the caller must wait for
 * the result before comparing the replica with the primary.
 */
static bool examine_local_wal(struct supervisor *sup)
{
	if (!is_data_consistent(sup) || sup->position.timeline || sup->job.damaged)
		return false;
	if (sup->prober.last.sent_at.us) {
		if (sup->sync_job.kind == JOB_CHECK_WAL)
			pg_job_cancel(&sup->sync_job);
		(void)check_write_result(sup,
					 pg_server_clean_auto_conf(&sup->server, sup->instance),
					 "postgresql.auto.conf");
		if (write_server_config(sup))
			start_sync_job_if_idle(sup, JOB_READ_POSITION);
	} else if (sup->check_wal_at.us && ha_time_reached(sup->check_wal_at, clock_boottime())) {
		start_sync_job_if_idle(sup, JOB_CHECK_WAL);
	}
	return is_server_running(sup);
}

static void on_compare_done(struct supervisor *sup)
{
	enum sync_action action = sup->job.result->action;

	/*
	 * Do not stream until the local server answers. The server may be failing to start because
	 * its WAL is damaged (U32).
	 */
	if (action == SYNC_STREAM && is_data_consistent(sup) && !sup->prober.last.sent_at.us)
		action = SYNC_UNDECIDED;
	sup->comparison = action;
	sup->diverged = action > SYNC_STREAM;
	if (action == SYNC_EQUAL)
		raise_event(sup, PG_ON_FOUND_EQUAL, "");
	else if (action == SYNC_STREAM)
		raise_event(sup, PG_ON_FOUND_BEHIND, "");
	else if (sup->diverged && raise_event(sup, PG_ON_FOUND_DIVERGED, ""))
		return; /* A delay before the next job would hold up the resync. */
	schedule_retry(&sup->jobs, action == SYNC_STREAM ? sup->jobs.errmsg : "");
}

static void await_resync(struct supervisor *sup)
{
	const struct pg_facts facts = gather_facts(sup);
	enum pgdata_state state = sup->data->record.state;

	raise_event(sup, PG_ON_STEP, "");
	if (pg_fsm_may_overwrite(&facts) &&
	    (is_server_running(sup) || sup->maintenance.flags->hold_wal ||
	     !ensure_no_unmanaged_server(sup) || !retry_is_due(&sup->jobs)))
		return;
	pgdata_load_state(sup->data);
	raise_event(sup, sup->data->record.state == state ? PG_ON_RESYNC_DUE : PG_ON_DATA_CHANGED,
		    "");
}

/*
 * Counts an attempt to stream that has failed. If WAL has arrived that cannot be replayed, the
 * server is restarted, which makes it fetch that WAL again (U37).
 */
static void count_failed_stream(struct supervisor *sup)
{
	const struct pg_probe *probe = &sup->prober.last;

	if (probe->local_lsn != sup->stuck_lsn)
		sup->stuck_attempts = 0;
	sup->stuck_lsn = probe->local_lsn;
	if (probe->received_lsn > probe->local_lsn && !sup->directive.in_maintenance &&
	    ++sup->stuck_attempts == REPLAY_ATTEMPTS)
		raise_restart_event(sup, PG_ON_REPLAY_STUCK);
}

/*
 * Checks that the standby is still streaming. When the stream ends, the replicas are compared again
 * before it resumes, because the primary may have other data by then.
 */
static void check_wal_stream(struct supervisor *sup)
{
	const struct pg_probe *probe = &sup->prober.last;

	if (!probe->peer_lsn) {
		sup->no_stream_at = clock_boottime();
	} else if (ha_time_before(sup->streamed_at, probe->sent_at) &&
		   ha_time_since(probe->sent_at, sup->no_stream_at) >= STEADY_US) {
		sup->streamed_at = probe->sent_at;
		sup->jobs = (struct retry){0};
		sup->job.starved = false;
	}
	if (!sup->directive.follow) {
		sup->diverged = false;
		raise_event(sup, PG_ON_PRIMARY_CHANGED, "");
	}
	if (sup->state != PG_STATE_STREAMING || !probe->at_end || probe->peer_lsn ||
	    ha_time_since(probe->sent_at, sup->streamed_at) <
		    (sup->jobs.since.us ? STREAM_US : SLOW_POLL_US))
		return;
	raise_event(sup, PG_ON_STREAM_ENDED, "");
	sup->job.starved = ha_time_since(probe->sent_at, sup->streamed_at) >= STREAM_US;
	if (sup->job.starved)
		count_failed_stream(sup);
	schedule_retry(&sup->jobs,
		       "the standby is not receiving WAL from the primary. See the standby's "
		       "journal");
}

static void compare_if_due(struct supervisor *sup)
{
	if (sup->job.kind || !retry_is_due(&sup->jobs) ||
	    !(sup->directive.follow || sup->directive.newest_unknown))
		return;
	if (!is_server_running(sup))
		pgdata_load_state(sup->data);
	sup->job.position = sup->position;
	sup->job.stuck = sup->stuck_attempts >= 2 * REPLAY_ATTEMPTS &&
			 sup->prober.last.local_lsn == sup->stuck_lsn;
	start_job_if_idle(sup, JOB_COMPARE);
}

static void advance_standby(struct supervisor *sup)
{
	if (raise_event(sup, PG_ON_STEP, ""))
		return;
	if (sup->data->record.state >= DATA_REWOUND)
		start_server_if_due(sup);
	/* PostgreSQL accepts connections only after it has reached a consistent state. */
	if (sup->prober.last.sent_at.us && !is_data_consistent(sup))
		(void)save_data_state(sup, DATA_CONSISTENT);
	check_wal_stream(sup);
	if (!sup->directive.newest_unknown)
		raise_event(sup, PG_ON_NEWEST_KNOWN, "");
	if ((sup->state == PG_STATE_DETACHED || sup->state == PG_STATE_EQUAL) &&
	    examine_local_wal(sup))
		return;
	if (sup->state == PG_STATE_DETACHED || sup->state == PG_STATE_RECONNECTING)
		compare_if_due(sup);
}

/* ---- primary (U21, U22) ---- */

static unsigned int get_member_peers(const struct postgres_directive *directive)
{
	unsigned int set = 0;

	for (unsigned int i = 0; i < directive->n_peers; i++)
		set |= directive->peers[i].member ? 1U << i : 0;
	return set;
}

static void await_promotion(struct supervisor *sup)
{
	if (!is_data_consistent(sup)) {
		bool foreign =
			sup->data->record.state == DATA_FOREIGN && pgdata_major_version(sup->data);

		raise_event(sup, foreign ? PG_ON_DATA_FOREIGN : PG_ON_DATA_UNUSABLE, "");
		return;
	}
	start_server_if_due(sup);
	raise_event(sup, PG_ON_STEP, sup->prober.refusal);
	if (sup->state == PG_STATE_PROMOTING) /* The server may have left recovery already. */
		raise_event(sup, PG_ON_STEP, sup->prober.refusal);
}

static void update_commit_rule(struct supervisor *sup)
{
	const struct pg_probe *probe = &sup->prober.last;
	const struct commit_rule before = sup->primary.rule;
	struct primary_input input = {.probed_at = probe->sent_at,
				      .local_lsn = probe->local_lsn,
				      .overridden = probe->overridden || !probe->durable,
				      .strict = sup->directive.strict,
				      .members = get_member_peers(&sup->directive),
				      .timeout_us = sup->directive.timeout_ms * USEC_PER_MSEC};

	for (unsigned int i = 0; i < sup->directive.n_peers; i++) {
		input.standby_lsn[i] = probe->standby_lsn[i];
		input.unusable |= sup->directive.peers[i].unusable ? 1U << i : 0;
		input.out_of_service |= sup->directive.peers[i].out_of_service ? 1U << i : 0;
	}
	primary_update_sync_state(&sup->primary, &input);
	if (input.overridden || !commit_rule_equal(before, sup->primary.rule))
		pg_job_cancel(&sup->sync_job);
	if (commit_rule_equal(before, sup->primary.rule))
		return;
	sup->changed_at = clock_boottime();
	sup->wake_commits = before.acks && sup->primary.rule.acks;
}

/* Returns whether the last probe saw the present commit rule in the server's settings. */
static bool is_commit_rule_loaded(const struct supervisor *sup)
{
	char names[STANDBY_NAMES_SIZE];

	pg_server_format_standby_names(&sup->directive, sup->primary.rule, names);
	return strcmp(names, sup->prober.last.standby_names) == 0;
}

static void advance_primary(struct supervisor *sup)
{
	const struct primary_state *p = &sup->primary;

	if (!sup->prober.last.sent_at.us) {
		primary_await_standbys(&sup->primary, clock_boottime());
		return;
	}
	update_commit_rule(sup);
	if (p->has_report)
		sup->promoted_at = (struct log_position){0}; /* The new timeline is in use (U28). */
	if (!is_commit_rule_loaded(sup) &&
	    ha_time_since(clock_boottime(), sup->changed_at) >= REPORT_AFTER_US) {
		sup->has_admin_files = false; /* ALTER SYSTEM may have overridden our setting */
		sup->changed_at = clock_boottime();
	}
	if (check_write_result(sup, pgdata_create_standby_signal(sup->data),
			       "to its data directory") &&
	    p->has_report && p->in_sync)
		(void)save_data_state(sup, DATA_CONSISTENT);
	/*
	 * Create or update the replication role. A former standby already has the role, so it waits
	 * briefly and leaves the CPU to the standbys that are connecting.
	 */
	if (!sup->has_role &&
	    (!sup->verified || ha_time_since(clock_boottime(), sup->changed_at) >= STEADY_US))
		start_job_if_idle(sup, JOB_CREATE_ROLE);
	else if (is_commit_rule_loaded(sup) && sup->wake_commits)
		start_sync_job_if_idle(sup, JOB_WAKE_COMMITS);
	else if (is_commit_rule_loaded(sup) && primary_needs_sync_confirmation(p))
		start_sync_job_if_idle(sup,
				       p->was_asynchronous ? JOB_CONFIRM_SYNC : JOB_CONFIRM_RULE);
}

/* ---- one iteration ---- */

static void on_job_ended(struct supervisor *sup, enum pg_job_kind kind, bool ok)
{
	/*
	 * Clear the job's earlier error, which would otherwise be reported throughout a long base
	 * backup or recovery.
	 */
	if (ok && kind == sup->failed_job) {
		sup->jobs.errmsg[0] = '\0';
		sup->failed_job = JOB_NONE;
	}
	if (!ok) {
		schedule_retry(&sup->jobs, sup->job.result->errmsg);
		sup->failed_job = kind;
		if (kind == JOB_PROMOTE)
			raise_event(sup, PG_ON_PROMOTION_FAILED, sup->job.result->errmsg);
		return;
	}
	if (kind == JOB_COMPARE)
		on_compare_done(sup);
	else if (kind == JOB_REWIND || kind == JOB_BASEBACKUP)
		raise_event(sup,
			    finish_resync(sup, kind == JOB_REWIND ? DATA_REWOUND : DATA_COPIED),
			    "");
	else
		sup->jobs = (struct retry){0};
	sup->has_role |= kind == JOB_CREATE_ROLE;
}

static void poll_sync_job(struct supervisor *sup)
{
	bool ok = false;
	enum pg_job_kind kind = pg_job_poll(&sup->sync_job, &ok);

	if (!kind)
		return;
	if (kind == JOB_CHECK_WAL) {
		sup->job.damaged = ok && !sup->prober.last.sent_at.us;
		sup->check_wal_at = ha_time_add(clock_boottime(), PAUSE_MAX_US);
		return;
	}
	sup->wake_commits &= kind != JOB_WAKE_COMMITS;
	if (!ok && kind != JOB_WAKE_COMMITS) {
		schedule_retry(&sup->sync_jobs, sup->sync_job.result->errmsg);
		return;
	}
	sup->sync_jobs = (struct retry){0};
	if (kind == JOB_READ_POSITION)
		on_position_read(sup);
	else if (kind != JOB_WAKE_COMMITS)
		primary_set_sync_confirmed(&sup->primary, clock_boottime());
}

/* One command can take several transitions, for example from a promotion to a stop. */
static void poll_request(struct supervisor *sup)
{
	enum pg_state before;

	do {
		before = sup->state;
		raise_event(sup, PG_ON_POLL, pg_stall_describe(sup->killed_for));
	} while (sup->state != before);
}

/*
 * Looks for a stall (U45). Returns true if the caller must skip this iteration, because accessing
 * the disk could block the supervisor too.
 */
static bool handle_stall(struct supervisor *sup)
{
	sup->found_stall = pg_stall_check(&sup->stall, sup->server.process.pid, &sup->prober.last,
					  sup->directive.timeout_ms * USEC_PER_MSEC);
	if (!sup->stall.waited_us && ha_time_reached(sup->stalled_until, clock_boottime()))
		raise_event(sup, PG_ON_STALL_ENDED, "");
	if (sup->found_stall)
		raise_event(sup, PG_ON_STALL, pg_stall_describe(sup->found_stall));
	if (!pg_state_is_killed(sup->state))
		return pg_state_is_primary(sup->state) && is_replaceable(sup, false) &&
		       sup->server.signal && sup->stall.waited_us >= USEC_PER_SEC;
	poll_request(sup);
	return true;
}

static bool is_resync_running(const struct supervisor *sup)
{
	return sup->job.kind == JOB_REWIND || sup->job.kind == JOB_BASEBACKUP;
}

/* Does the recurring work of the present state. */
static void advance_state(struct supervisor *sup)
{
	switch (sup->state) {
	case PG_STATE_DETACHED:
	case PG_STATE_EQUAL:
	case PG_STATE_STREAMING:
	case PG_STATE_RECONNECTING:
		advance_standby(sup);
		break;
	case PG_STATE_AWAITING_RESYNC:
		await_resync(sup);
		break;
	case PG_STATE_AWAITING_PROMOTION:
		await_promotion(sup);
		break;
	case PG_STATE_PRIMARY:
	case PG_STATE_PREPARING_SHUTDOWN:
		advance_primary(sup);
		break;
	case PG_STATE_RESYNCING:
	case PG_STATE_PROMOTING:
		raise_event(sup, PG_ON_STEP, sup->prober.refusal);
		break;
	/* These wait for the exit of the server, or for the end of its stall. */
	case PG_STATE_ABORTING:
	case PG_STATE_RESTARTING:
	case PG_STATE_SHUTTING_DOWN:
	case PG_STATE_KILLED_STANDBY:
	case PG_STATE_KILLED_PROMOTING:
	case PG_STATE_KILLED_PRIMARY:
	case PG_STATE_EXITED:
	case PG_STATE_UNCHANGED:
	case PG_STATE_COUNT_:
		break;
	}
}

static void run_iteration(struct supervisor *sup)
{
	enum pg_job_kind ended;
	bool ok = false;

	if (sup->files.since.us && ha_time_since(clock_boottime(), sup->files.at) > REPORT_AFTER_US)
		sup->files = (struct retry){0};
	if (handle_stall(sup))
		return;
	poll_server(sup);
	poll_sync_job(sup);
	ended = pg_job_poll(&sup->job, &ok);
	if (ended)
		on_job_ended(sup, ended, ok);
	if (!is_resync_running(sup))
		raise_event(sup, PG_ON_NO_RESYNC, "");
	poll_request(sup);
	if (sup->state == PG_STATE_EXITED || !sup->has_directive ||
	    get_process_state(sup) >= PG_PROCESS_STOPPING)
		return;
	advance_state(sup);
	if (is_server_running(sup))
		(void)write_server_config(sup);
	pg_maintenance_update(&sup->maintenance, sup->instance, &sup->directive,
			      pg_state_is_primary(sup->state));
	if (is_server_running(sup))
		pg_stall_start(&sup->stall, sup->instance);
}

/* ---- reports to holdfastd ---- */

static uint8_t get_replica_state(const struct supervisor *sup)
{
	if (sup->data->record.state == DATA_FOREIGN)
		return pgdata_major_version(sup->data) ? REPLICA_OUTDATED : REPLICA_NONE;
	if (!is_data_consistent(sup))
		return REPLICA_PARTIAL;
	if (sup->killed_for && pg_state_is_standby(sup->state))
		return REPLICA_FAILED;
	if (!pg_state_is_standby(sup->state) || sup->position.timeline)
		return REPLICA_CONSISTENT;
	/*
	 * Report a failure if this replica cannot determine its position, so that the other
	 * replicas stop waiting for that position.
	 */
	if (sup->prober.last.sent_at.us
		    ? is_failure_persistent(&sup->sync_jobs)
		    : sup->start_failed || sup->job.damaged || sup->prober.refusal[0] ||
			      is_failure_persistent(&sup->starts) ||
			      is_failure_persistent(&sup->files))
		return REPLICA_FAILED;
	return REPLICA_CONSISTENT;
}

static const char *get_problem_text(const struct supervisor *sup)
{
	const struct retry *const retries[] = {&sup->files, &sup->starts, &sup->jobs,
					       &sup->sync_jobs};
	const struct pg_probe *probe = &sup->prober.last;

	if (sup->job.damaged && is_data_consistent(sup))
		return "PostgreSQL cannot start, because its WAL is damaged";
	for (size_t i = 0; i < sizeof retries / sizeof(struct retry *); i++)
		if (is_failure_persistent(retries[i]) &&
		    !(retries[i] == &sup->starts && probe->sent_at.us))
			return retries[i]->errmsg;
	if (sup->prober.refusal[0])
		return sup->prober.refusal;
	if (probe->sent_at.us && !probe->durable)
		return "commits are not configured to wait for a standby. "
		       "Set synchronous_commit = on";
	return probe->paused ? "WAL replay is paused" : "";
}

/*
 * Adds to the report the nodes whose replicas the cluster should record as in sync. Standbys are
 * listed only after the local state file has been set to DATA_CONSISTENT (U20).
 */
static void report_in_sync_replicas(const struct supervisor *sup, struct postgres_report *r)
{
	const struct primary_state *p = &sup->primary;
	enum pgdata_state state = sup->data->record.state;
	size_t n;

	if (sup->state == PG_STATE_EQUAL && !sup->request.kind)
		memcpy(r->in_sync, sup->directive.peer, NAME_SIZE);
	if (!pg_state_is_primary(sup->state) || !p->has_report || !is_data_consistent(sup) ||
	    (p->in_sync && state != DATA_CONSISTENT))
		return;
	n = (size_t)snprintf(r->in_sync, sizeof r->in_sync, "%s", sup->instance->node);
	for (unsigned int i = 0; i < sup->directive.n_peers; i++)
		if (p->in_sync & 1U << i)
			n += (size_t)snprintf(r->in_sync + n, sizeof r->in_sync - n, " %s",
					      sup->directive.peers[i].name);
	if (p->acknowledged_lsn && state != DATA_FORKED)
		r->acknowledged = (struct log_position){.lsn = p->acknowledged_lsn,
							.timeline = sup->timeline};
}

static struct database_observed describe_replica(const struct supervisor *sup)
{
	const struct pg_probe *probe = &sup->prober.last;

	return (struct database_observed){.position = get_reported_position(sup),
					  .verified = sup->position.timeline && sup->verified,
					  .primary = pg_state_is_primary(sup->state),
					  .diverged = sup->diverged,
					  .has_slots = sup->maintenance.flags->has_slots,
					  .has_space = sup->stall.has_space,
					  .readable = probe->sent_at.us && !probe->paused &&
						      !sup->server.signal};
}

static void send_report_if_changed(struct supervisor *sup)
{
	const struct pg_probe *probe = &sup->prober.last;
	const struct postgres_report *last = &sup->report;
	bool promoted = pg_state_is_primary(sup->state),
	     ahead = sup->data->record.state == DATA_AHEAD;
	uint64_t first = promoted ? probe->local_lsn : probe->peer_lsn,
		 second = !promoted		? probe->local_lsn
			  : probe->replayed_lsn ? probe->replayed_lsn
						: probe->peer_lsn;
	struct postgres_report r = {.replica_state = get_replica_state(sup),
				    .percent = pg_job_percent_done(&sup->job),
				    .applied = sup->directive.number,
				    .database = describe_replica(sup),
				    .frozen = promoted && primary_is_frozen(&sup->primary),
				    .ahead = ahead,
				    .stalled = sup->state == PG_STATE_KILLED_PRIMARY,
				    .behind_bytes = !probe->peer_lsn ? -1
						    : first > second ? (int64_t)(first - second)
								     : 0};
	bool changed;

	report_in_sync_replicas(sup, &r);
	changed = promoted != last->database.primary || strcmp(r.in_sync, last->in_sync) != 0 ||
		  r.frozen != last->frozen || r.ahead != last->ahead;
	r.change = last->change + changed;
	for (const char *at = get_problem_text(sup), *start = at; *at; at++)
		r.problem[at - start] = (char)(*at & 0x80 ? '?' : *at);
	pg_warnings_fill_report(&r);
	if (sup->reported && !changed && r.stalled == last->stalled && r.applied == last->applied &&
	    database_observed_equal(&r.database, &last->database) &&
	    log_position_equal(r.acknowledged, last->acknowledged) &&
	    r.replica_state == last->replica_state && r.percent == last->percent &&
	    r.behind_bytes == last->behind_bytes && strcmp(r.problem, last->problem) == 0 &&
	    memcmp(r.warnings, last->warnings, sizeof r.warnings) == 0)
		return;
	sup->report = r;
	sup->reported =
		sup->daemon_client >= 0 && postgres_send_message(sup->clients[sup->daemon_client],
								 postgres_report_to_json(&r)) >= 0;
}

/* ---- messages from holdfastd and holdfast-postgres ---- */

static void apply_peer_list(struct supervisor *sup, const struct postgres_directive *last)
{
	const struct postgres_directive *d = &sup->directive;
	bool changed = false;

	for (size_t i = 0; i < POSTGRES_PEERS_MAX; i++) {
		changed |= strcmp(last->peers[i].name, d->peers[i].name) != 0;
		if (memcmp(last->peers[i].addresses, d->peers[i].addresses,
			   sizeof d->peers[i].addresses) != 0)
			sup->has_admin_files = false;
	}
	if (!changed)
		return;
	pgdata_set_peer(sup->data, d->n_peers == 1 ? d->peers[0].name : NULL);
	if (pg_state_is_standby(sup->state))
		return;
	/* Discard the last probe, because its positions are indexed by the old peer list. */
	prober_reset(&sup->prober);
	sup->changed_at = clock_boottime(); /* restarts the timeout for the server's first reply */
	pg_job_cancel(&sup->sync_job);
	primary_reset_standbys(&sup->primary, d->n_peers, get_peers_in_record(d), clock_boottime());
}

/*
 * Stops streaming from the previous primary, and discards any comparison with it. If `other_node`
 * is true, a running rewind or base backup is cancelled too.
 */
static void forget_primary(struct supervisor *sup, bool other_node)
{
	raise_event(sup, PG_ON_PRIMARY_CHANGED, "");
	if (sup->job.kind == JOB_COMPARE || (other_node && is_resync_running(sup)))
		pg_job_cancel(&sup->job);
}

/*
 * Stores new instructions from holdfastd, such as the list of peers and the primary to follow, and
 * resets the state that depends on the changed fields.
 */
static void apply_directive(struct supervisor *sup, const struct postgres_directive *directive)
{
	const struct postgres_directive last = sup->directive;
	bool secret_changed = strcmp(last.secret, directive->secret) != 0;
	bool peer_changed = strcmp(last.peer, directive->peer) != 0;

	sup->directive = *directive;
	sup->has_directive = true;
	if (secret_changed &&
	    check_write_result(sup, pg_server_write_passfile(sup->instance, directive),
			       "to the run directory"))
		sup->has_role = false;
	if (memcmp(last.local_addresses, directive->local_addresses, sizeof last.local_addresses) !=
	    0)
		sup->has_admin_files = false;
	if (peer_changed || (last.follow && !directive->follow) ||
	    (directive->chosen && directive->chosen != last.chosen))
		forget_primary(sup, peer_changed);
	apply_peer_list(sup, &last);
	if (last.follow != directive->follow || last.peer_is_member != directive->peer_is_member ||
	    last.stale != directive->stale) {
		sup->changed_at = clock_boottime();
		sup->jobs = (struct retry){0};
	}
}

/*
 * Lets commits stop waiting for lost standbys, once the cluster has recorded the new set of in-sync
 * replicas (U4). If no standby remains, DATA_AHEAD is saved first, so that even after a crash this
 * replica is known to have commits that the others lack.
 */
static void apply_recorded_report(struct supervisor *sup)
{
	if (pg_state_is_primary(sup->state) && !sup->server.signal && sup->directive.recorded &&
	    sup->directive.change == sup->report.change && sup->report.in_sync[0] &&
	    sup->primary.has_report && (sup->primary.in_sync || save_data_state(sup, DATA_AHEAD))) {
		primary_set_recorded(&sup->primary);
		sup->directive.recorded = false;
	}
}

static void accept_command(struct supervisor *sup, int client, const json_t *json)
{
	const char *name = json_string_value(json_object_get(json, "order"));

	reply_to_command(sup, "superseded by another command");
	sup->command_client = client;
	sup->request = (struct pg_request){.kind = strcmp(name, "promote") == 0 ? PG_REQUEST_PROMOTE
						   : strcmp(name, "demote") == 0 ? PG_REQUEST_DEMOTE
										 : PG_REQUEST_STOP,
					   .force = json_is_true(json_object_get(json, "force")),
					   .urgent = json_is_true(json_object_get(json, "urgent"))};
	if (sup->request.kind == PG_REQUEST_PROMOTE)
		raise_event(sup, PG_ON_PROMOTE, "");
}

/*
 * Closes a client's connection. If the client was holdfastd, the server keeps its role and any
 * current replication, but no new stream or resync starts until holdfastd reconnects.
 */
static void drop_client(struct supervisor *sup, int client)
{
	(void)close(TAKE_FD(sup->clients[client]));
	if (client == sup->daemon_client) {
		sup->daemon_client = -1;
		sup->directive.stale = sup->directive.newest_unknown = sup->directive.recorded =
			false;
		sup->directive.follow &= sup->state == PG_STATE_STREAMING;
	}
	if (client == sup->command_client) {
		sup->command_client = -1;
		if (sup->request.kind == PG_REQUEST_PROMOTE)
			sup->request = (struct pg_request){0};
	}
}

static void read_client_messages(struct supervisor *sup, int client)
{
	struct postgres_directive directive;
	json_t *json;
	int r;

	while ((r = postgres_receive_message(sup->clients[client], &json)) >= 0) {
		const char *restart = json_string_value(json_object_get(json, "restart"));

		if (restart) {
			raise_restart_event(sup, strcmp(restart, "primary") == 0
							 ? PG_ON_RESTART_PRIMARY
							 : PG_ON_RESTART_STANDBY);
		} else if (json_is_string(json_object_get(json, "order"))) {
			accept_command(sup, client, json);
		} else if (postgres_directive_from_json(json, &directive) >= 0) {
			sup->reported &= sup->daemon_client == client;
			sup->daemon_client = client;
			apply_directive(sup, &directive);
		}
		json_decref(json);
	}
	if (r != -EAGAIN)
		drop_client(sup, client);
}

static void wait_and_serve_clients(struct supervisor *sup)
{
	bool busy = sup->request.kind || sup->state == PG_STATE_AWAITING_RESYNC ||
		    ha_time_since(clock_boottime(), sup->changed_at) < FAST_POLL_WINDOW_US;
	bool stalled = pg_state_is_killed(sup->state) ||
		       (sup->server.signal && sup->stall.waited_us >= USEC_PER_SEC);
	struct pollfd fds[CLIENTS_MAX + 6] = {
		[CLIENTS_MAX] = {.fd = sup->listener, .events = POLLIN},
		{.fd = is_server_running(sup) ? sup->server.process.pidfd : -1, .events = POLLIN},
		{.fd = sup->job.process.pidfd, .events = POLLIN},
		{.fd = sup->job.process.output, .events = POLLIN},
		sup->prober.wait,
		{.fd = sup->sync_job.process.pidfd, .events = POLLIN}};

	if (sup->server.signal)
		fds[CLIENTS_MAX + 4].fd = -1;
	/*
	 * During a stall, poll only the sockets. Exited children are not reaped then, so their
	 * descriptors would make this loop spin.
	 */
	for (size_t i = CLIENTS_MAX + 1; stalled && i < sizeof fds / sizeof *fds; i++)
		fds[i].fd = -1;
	for (int i = 0; i < CLIENTS_MAX; i++)
		fds[i] = (struct pollfd){.fd = sup->clients[i], .events = POLLIN};
	(void)poll(fds, sizeof fds / sizeof *fds,
		   (int)((busy ? FAST_POLL_US : SLOW_POLL_US) / USEC_PER_MSEC));
	for (int i = 0; i < CLIENTS_MAX; i++) {
		if (sup->clients[i] < 0 && fds[CLIENTS_MAX].revents)
			sup->clients[i] = accept4(sup->listener, NULL, NULL, SOCK_CLOEXEC);
		if (sup->clients[i] >= 0)
			read_client_messages(sup, i);
	}
}

int pg_supervisor_main(struct pg_instance *instance, int listener)
{
	struct supervisor sup = {.state = PG_STATE_DETACHED,
				 .instance = instance,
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

	if (pg_job_init(&sup.job) < 0 || pg_job_init(&sup.sync_job) < 0 || pg_warnings_init() < 0 ||
	    pg_maintenance_init(&sup.maintenance) < 0 || pg_stall_init(&sup.stall) < 0 ||
	    prctl(PR_SET_CHILD_SUBREAPER, 1) < 0)
		return EXIT_FAILURE;
	prober_reset(&sup.prober);
	pgdata_load_state(sup.data);
	while (sup.state != PG_STATE_EXITED) {
		wait_and_serve_clients(&sup);
		apply_recorded_report(&sup);
		run_iteration(&sup);
		if (sup.has_directive)
			send_report_if_changed(&sup);
	}
	kill_remaining_children(&sup);
	pg_maintenance_stop(&sup.maintenance);
	free(sup.server.settings);
	return EXIT_SUCCESS;
}
