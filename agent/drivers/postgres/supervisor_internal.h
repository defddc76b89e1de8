/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_SUPERVISOR_INTERNAL_H
#define HF_AGENT_DRIVERS_POSTGRES_SUPERVISOR_INTERNAL_H

/* The data and functions that the files supervisor*.c share. */

#include "agent/drivers/postgres/fsm.h"
#include "agent/drivers/postgres/guard.h"
#include "agent/drivers/postgres/jobs.h"
#include "agent/drivers/postgres/maintenance.h"
#include "agent/drivers/postgres/senders.h"
#include "agent/drivers/postgres/stall.h"

#define CLIENTS_MAX  4
#define FAST_POLL_US (10 * USEC_PER_MSEC) /* poll interval while a change is expected */
#define SLOW_POLL_US (100 * USEC_PER_MSEC)
/* how long the fast poll interval is used after a change */
#define FAST_POLL_WINDOW_US (3 * USEC_PER_SEC)
#define REPORT_AFTER_US	    (5 * USEC_PER_SEC) /* shorter failures are not reported as a problem */
#define PAUSE_MAX_US	    (60 * USEC_PER_SEC)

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
	struct proc_watch guard;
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
	struct pg_senders senders;
	uint32_t timeline;
	bool has_role; /* The replication role exists, with the present secret. */
	/* deadline for preparing a planned shutdown; zero: none is planned */
	ha_time shutdown_at;
	/* synchronous_standby_names has changed, and waiting commits must be re-evaluated */
	bool wake_commits;
};

static inline bool is_server_running(const struct supervisor *sup)
{
	return sup->server.process.pid > 0;
}

static inline bool is_data_consistent(const struct supervisor *sup)
{
	return sup->data->record.state >= DATA_CONSISTENT;
}

static inline bool is_resync_running(const struct supervisor *sup)
{
	return sup->job.kind == JOB_REWIND || sup->job.kind == JOB_BASEBACKUP;
}

static inline unsigned int get_peers_in_record(const struct postgres_directive *directive)
{
	unsigned int set = 0;

	for (unsigned int i = 0; i < directive->n_peers; i++)
		set |= directive->peers[i].in_record ? 1U << i : 0;
	return set;
}

/* ---- supervisor_actions.c ---- */

/* Records a failure, and logs `errmsg` if it is new. The delay grows while failures last. */
void retry_schedule(struct retry *retry, const char *errmsg);
bool retry_is_due(const struct retry *retry);
/* Whether the failure has lasted long enough to be reported as a problem. */
bool retry_is_persistent(const struct retry *retry);
/* Returns true if `r` is not an error. Otherwise records the failure and schedules a retry. */
bool supervisor_check_write(struct supervisor *sup, int r, const char *target);
/* Writes the state file if it differs. Returns false after a failure, as above. */
bool supervisor_save_data_state(struct supervisor *sup, enum pgdata_state state);
/* Ends the pending request. `failed` is the reason for a failure, or "". */
void supervisor_reply(struct supervisor *sup, const char *failed);
/* Starts a job, unless one is running or a retry is not due yet. */
void supervisor_start_job(struct supervisor *sup, enum pg_job_kind kind);
/*
 * Writes the server's configuration. Synchronous commit is configured on a standby too, so that the
 * server cannot acknowledge commits on its own if it is promoted outside Holdfast.
 */
bool supervisor_write_config(struct supervisor *sup);
/*
 * Begins to stop any server that was started on these data outside Holdfast. Returns true once
 * there is none.
 */
bool supervisor_stop_unmanaged(struct supervisor *sup);
/* Starts the server as a standby, unless it is running or a retry is not due yet. */
void supervisor_start_server(struct supervisor *sup);
/* Kills orphaned backends, which would prevent the next server from starting. */
void supervisor_kill_children(struct supervisor *sup);
void supervisor_describe_exit(const struct supervisor *sup, char ret[static POSTGRES_TEXT_SIZE]);
/* Returns PG_ON_RESYNC_DONE, unless the result of the resync cannot be recorded. */
enum pg_event supervisor_finish_resync(struct supervisor *sup, enum pgdata_state state);
/* Returns the event that results from the action, or PG_ON_NOTHING. */
enum pg_event supervisor_perform(struct supervisor *sup, enum pg_action action);

/* ---- supervisor_events.c ---- */

/*
 * Passes an event to the state machine, and carries out its transition and any that follow from
 * the action. `text` is the event's text (enum pg_event). Returns false if nothing matched.
 */
bool supervisor_raise(struct supervisor *sup, enum pg_event event, const char *text);
/* Like supervisor_raise(), for the events whose text is the server's PID. */
void supervisor_raise_restart(struct supervisor *sup, enum pg_event event);
/* Observes the server and the jobs once, and does the recurring work of the state. */
void supervisor_iterate(struct supervisor *sup);

/* ---- supervisor_report.c ---- */

/*
 * Returns the WAL position to report to holdfastd. After a promotion that failed before its new
 * timeline was used, this is the position before the promotion. The higher timeline would otherwise
 * make this replica appear newer than all others (U28).
 */
struct log_position supervisor_get_position(const struct supervisor *sup);
/* Sends the state of the replica to holdfastd, if it has changed. */
void supervisor_send_report(struct supervisor *sup);

#endif
