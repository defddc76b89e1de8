/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The supervisor's effects on the server, its jobs and its files. Nothing here raises an event. */
#include "agent/drivers/postgres/supervisor_internal.h"

#include "agent/drivers/postgres/archive.h"
#include "agent/drivers/postgres/rebuild.h"
#include "agent/drivers/postgres/switchover.h"
#include "agent/drivers/postgres/timeline.h"
#include "agent/drivers/postgres/unlogged.h"
#include "agent/drivers/postgres/warnings.h"
#include "lib/util/clock.h"

#include <signal.h>
#include <string.h>

/* check for damaged WAL if a start takes longer than this */
#define CHECK_WAL_US (2 * USEC_PER_SEC)
/* how long a primary that was killed for a full disk stays down, so that a standby takes over */
#define YIELD_US (10 * USEC_PER_SEC)

/* ---- failures ---- */

void retry_schedule(struct retry *retry, const char *errmsg)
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

bool retry_is_due(const struct retry *retry)
{
	return ha_time_reached(retry->at, clock_boottime());
}

bool retry_is_persistent(const struct retry *retry)
{
	return retry->errmsg[0] && ha_time_since(clock_boottime(), retry->since) >= REPORT_AFTER_US;
}

bool supervisor_check_write(struct supervisor *sup, int r, const char *target)
{
	char errmsg[POSTGRES_TEXT_SIZE];

	if (r >= 0)
		return true;
	(void)snprintf(errmsg, sizeof errmsg, "cannot write %s: %s", target, strerror(-r));
	retry_schedule(&sup->files, errmsg);
	return false;
}

bool supervisor_save_data_state(struct supervisor *sup, enum pgdata_state state)
{
	return (sup->data->record.state == state && sup->data->record.peer == sup->data->peer) ||
	       supervisor_check_write(sup, pgdata_save_state(sup->data, state),
				      "the state file next to its data directory");
}

void supervisor_reply(struct supervisor *sup, const char *failed)
{
	if (sup->command_client >= 0)
		(void)postgres_send_message(sup->clients[sup->command_client],
					    json_pack("{s:s}", "failed", failed));
	sup->command_client = -1;
	sup->request = (struct pg_request){0};
}

/* ---- the server ---- */

void supervisor_start_job(struct supervisor *sup, enum pg_job_kind kind)
{
	if (!sup->job.kind && retry_is_due(&sup->jobs))
		pg_job_start(&sup->job, kind, sup->instance, &sup->directive, &sup->prober.last);
}

bool supervisor_write_config(struct supervisor *sup)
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

	if (!supervisor_check_write(
		    sup,
		    pg_server_write_config(&sup->server, sup->instance, &sup->directive, &settings),
		    "to the run directory"))
		return false;
	if ((!sup->has_admin_files || pg_server_hba_was_edited(&sup->server)) &&
	    retry_is_due(&sup->files))
		sup->has_admin_files = supervisor_check_write(
			sup,
			pg_server_adjust_admin_files(&sup->server, sup->instance, &sup->directive),
			"pg_hba.conf, start.conf or postgresql.auto.conf");
	return true;
}

bool supervisor_stop_unmanaged(struct supervisor *sup)
{
	char sockets[PATH_MAX];

	if (pg_server_find_postmaster(sup->instance, sockets))
		supervisor_start_job(sup, JOB_STOP_UNMANAGED);
	return sup->job.kind != JOB_STOP_UNMANAGED &&
	       !pg_server_find_postmaster(sup->instance, sockets);
}

void supervisor_start_server(struct supervisor *sup)
{
	if (is_server_running(sup) || !retry_is_due(&sup->starts) || !retry_is_due(&sup->files) ||
	    !supervisor_stop_unmanaged(sup))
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
	if (!supervisor_check_write(sup, pgdata_create_standby_signal(sup->data),
				    "to its data directory") ||
	    !supervisor_check_write(sup, pg_timeline_remove_unused_placeholders(sup->data),
				    "to pg_wal") ||
	    !supervisor_check_write(sup,
				    pg_server_override_wal_keep_size(
					    sup->instance, sup->maintenance.flags->hold_wal),
				    "postgresql.auto.conf") ||
	    !supervisor_check_write(sup,
				    sup->certificate_checked ? 0
							     : pg_server_ensure_certificate(
								       &sup->server, sup->instance),
				    "a certificate with openssl") ||
	    !supervisor_write_config(sup))
		return;
	prober_reset(&sup->prober);
	sup->changed_at = clock_boottime();
	if (!sup->check_wal_at.us)
		sup->check_wal_at = ha_time_add(sup->changed_at, CHECK_WAL_US);
	pg_server_start(&sup->server, sup->instance);
	sup->certificate_checked = false;
	if (!is_server_running(sup))
		retry_schedule(&sup->starts, sup->server.process.result.text);
}

void supervisor_kill_children(struct supervisor *sup)
{
	pg_job_cancel(&sup->job);
	pg_job_cancel(&sup->sync_job);
	pg_stall_stop(&sup->stall);
	pg_guard_stop(&sup->guard);
	pg_maintenance_kill_other_children(&sup->maintenance);
}

/* ---- the actions of the table ---- */

/* The server starts as a primary again, instead of as a standby (U56). */
static enum pg_event start_primary(struct supervisor *sup)
{
	if ((sup->data->record.state == DATA_CONSISTENT &&
	     !supervisor_save_data_state(sup, DATA_FORKED)) ||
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

void supervisor_describe_exit(const struct supervisor *sup, char ret[static POSTGRES_TEXT_SIZE])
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
	supervisor_describe_exit(sup, errmsg);
	retry_schedule(&sup->starts, errmsg);
	if (sup->data->record.state == DATA_REWOUND && !answered)
		(void)supervisor_save_data_state(sup,
						 DATA_COPYING); /* fall back to a base backup */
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

enum pg_event supervisor_finish_resync(struct supervisor *sup, enum pgdata_state state)
{
	pg_rebuild_finish(sup->data);
	sup->diverged = sup->start_failed = sup->job.damaged = false;
	sup->stuck_attempts = 0;
	sup->caught_up_at = sup->promoted_at = (struct log_position){0};
	sup->starts = sup->sync_jobs = (struct retry){0};
	if (supervisor_check_write(sup, pgdata_create_standby_signal(sup->data),
				   "to its data directory") &&
	    supervisor_save_data_state(sup, state))
		return PG_ON_RESYNC_DONE;
	return PG_ON_NOTHING;
}

static enum pg_event begin_resync(struct supervisor *sup)
{
	enum sync_action action = sup->comparison;
	char kept[PATH_MAX];

	if (action == SYNC_RENAME_AND_BASEBACKUP) {
		if (!supervisor_check_write(sup, pgdata_rename_aside(sup->data, kept),
					    "next to its data directory")) {
			retry_schedule(&sup->jobs, sup->files.errmsg);
			return PG_ON_NOTHING;
		}
		log_warning("the previous data is kept in %s", kept);
	}
	sup->data->record.chosen = sup->directive.chosen;
	if (action == SYNC_ADOPT) {
		pg_log_action("adopting the existing standby of %s", sup->directive.peer);
		return supervisor_finish_resync(sup, DATA_COPIED);
	}
	if (!supervisor_check_write(sup, pgdata_save_state(sup->data, DATA_COPYING),
				    "the state file next to its data directory"))
		return PG_ON_NOTHING;
	if (action == SYNC_BASEBACKUP && sup->job.stuck)
		pg_log_action("taking a base backup, because the standby cannot replay its WAL");
	log_notice("%s from %s", action == SYNC_REWIND ? "pg_rewind" : "a new copy",
		   sup->directive.peer);
	sup->has_admin_files = false;
	supervisor_start_job(sup, action == SYNC_REWIND ? JOB_REWIND : JOB_BASEBACKUP);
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
	if (supervisor_stop_unmanaged(sup) && !supervisor_save_data_state(sup, DATA_AHEAD))
		return PG_ON_WRITE_FAILED;
	return PG_ON_NOTHING;
}

static enum pg_event begin_promotion(struct supervisor *sup)
{
	sup->promoted_at = supervisor_get_position(sup);
	if (!supervisor_save_data_state(sup, sup->data->record.state == DATA_AHEAD ? DATA_AHEAD
										   : DATA_FORKED))
		return PG_ON_WRITE_FAILED;
	supervisor_start_job(sup, JOB_PROMOTE);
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
	(void)supervisor_write_config(sup);
	pg_job_start(&sup->job, JOB_PREPARE_SHUTDOWN, sup->instance, &sup->directive,
		     &sup->prober.last);
}

enum pg_event supervisor_perform(struct supervisor *sup, enum pg_action action)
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
		(void)supervisor_check_write(sup, pgdata_create_standby_signal(sup->data),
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
		(void)supervisor_save_data_state(sup, DATA_FOREIGN);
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
