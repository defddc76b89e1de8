/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Observes the server and its jobs, and passes what has happened to the state machine. The table in
 * fsm.c decides what follows from an event.
 */
#include "agent/drivers/postgres/supervisor_internal.h"

#include "agent/drivers/postgres/warnings.h"
#include "lib/util/clock.h"

#include <signal.h>
#include <string.h>

/* a server that does not reply for this long is hung */
#define HUNG_SERVER_US (30 * USEC_PER_SEC)
#define STREAM_US      (3 * USEC_PER_SEC) /* time allowed for a standby to begin streaming */
/* how long a stream must last to count as established; a rejected one also appears briefly */
#define STEADY_US (300 * USEC_PER_MSEC)
/* Attempts to stream that end at the same position, before a standby is restarted or rebuilt. */
#define REPLAY_ATTEMPTS 2
#define SENTENCE_SIZE	(2 * POSTGRES_TEXT_SIZE) /* a sentence of the table, with its text */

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

	return (struct pg_facts){
		.request = sup->request,
		.process = get_process_state(sup),
		.last_exit = sup->last_exit,
		.stall = sup->found_stall,
		.answers = sup->prober.last.sent_at.us,
		.in_recovery = sup->prober.last.standby,
		.refuses = sup->prober.refusal[0],
		.consistent = is_data_consistent(sup),
		.has_position = sup->position.timeline,
		.restoring_unlogged = sup->has_unlogged && sup->job.kind == JOB_PROMOTE,
		.preparing = sup->job.kind == JOB_PREPARE_SHUTDOWN && !d->blocked &&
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

bool supervisor_raise(struct supervisor *sup, enum pg_event event, const char *text)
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
		event = supervisor_perform(sup, row->action);
		if (row->reply) {
			insert_text(row->reply, text, reply);
			supervisor_reply(sup, reply);
		}
		if (event == PG_ON_WRITE_FAILED)
			text = sup->files.errmsg;
	}
	return handled;
}

void supervisor_raise_restart(struct supervisor *sup, enum pg_event event)
{
	char pid[16];

	(void)snprintf(pid, sizeof pid, "%d", (int)sup->server.process.pid);
	supervisor_raise(sup, event, pid);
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

	supervisor_kill_children(sup);
	sup->last_exit = classify_exit(sup);
	supervisor_describe_exit(sup, errmsg);
	supervisor_raise(sup, PG_ON_EXIT, errmsg);
}

static void limit_exit_time(struct supervisor *sup)
{
	bool quitting = sup->prober.crashed || sup->server.signal == SIGQUIT;

	if (quitting && is_server_running(sup) && pg_server_kill_slow_children(&sup->server))
		pg_log_action("killed the processes that delayed the exit of PostgreSQL (PID %d)%s",
			      (int)sup->server.process.pid,
			      sup->prober.crashed ? " after a crash" : "");
}

static void poll_server(struct supervisor *sup)
{
	const struct pg_probe *probe = &sup->prober.last;
	ha_time now = clock_boottime();
	bool poll_fast =
		sup->request.kind || ha_time_since(now, sup->changed_at) < FAST_POLL_WINDOW_US;
	uint64_t hung_us = ha_time_scale(HUNG_SERVER_US, sup->directive.ratio);

	if (pg_server_poll_exit(&sup->server))
		on_server_exit(sup);
	limit_exit_time(sup);
	if (pg_state_is_primary(sup->state) && is_server_running(sup))
		pg_senders_check(&sup->senders, &sup->server, probe, &sup->directive);
	if (get_process_state(sup) != PG_PROCESS_RUNNING)
		return;
	if (!probe->sent_at.us &&
	    (sup->prober.refusal[0] || ha_time_since(now, sup->changed_at) >= hung_us))
		supervisor_raise(sup, PG_ON_NO_CONNECTION, "");
	if (atomic_exchange(&sup->maintenance.flags->limit_too_low, false) && probe->paused)
		supervisor_raise_restart(sup, PG_ON_LIMIT_RAISED);
	if (pgdata_is_replaced(sup->data)) {
		pgdata_load_state(sup->data);
		supervisor_raise(sup, PG_ON_DATA_REPLACED, "");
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
	if (ha_time_since(now, sup->prober.pending_since) >= hung_us)
		supervisor_raise(sup, PG_ON_HUNG, "");
}

/* ---- standby (U23 to U25) ---- */

static void on_position_read(struct supervisor *sup)
{
	const struct pg_job_result *result = sup->sync_job.result;

	sup->position = result->position;
	sup->history = result->history;
	sup->verified = result->complete && sup->caught_up_at.timeline &&
			!log_position_before(sup->position, sup->caught_up_at);
}

static void start_sync_job_if_idle(struct supervisor *sup, enum pg_job_kind kind)
{
	if (!sup->sync_job.kind && retry_is_due(&sup->sync_jobs))
		pg_job_start(&sup->sync_job, kind, sup->instance, &sup->directive,
			     &sup->prober.last);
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
		(void)supervisor_check_write(sup,
					     pg_server_clean_auto_conf(&sup->server, sup->instance),
					     "postgresql.auto.conf");
		if (supervisor_write_config(sup))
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
		supervisor_raise(sup, PG_ON_FOUND_EQUAL, "");
	else if (action == SYNC_STREAM)
		supervisor_raise(sup, PG_ON_FOUND_BEHIND, "");
	else if (sup->diverged && supervisor_raise(sup, PG_ON_FOUND_DIVERGED, ""))
		return; /* A delay before the next job would hold up the resync. */
	retry_schedule(&sup->jobs, action == SYNC_STREAM ? sup->jobs.errmsg : "");
}

static void await_resync(struct supervisor *sup)
{
	const struct pg_facts facts = gather_facts(sup);
	enum pgdata_state state = sup->data->record.state;

	supervisor_raise(sup, PG_ON_STEP, "");
	if (pg_fsm_may_overwrite(&facts) &&
	    (is_server_running(sup) || sup->maintenance.flags->hold_wal ||
	     !supervisor_stop_unmanaged(sup) || !retry_is_due(&sup->jobs)))
		return;
	pgdata_load_state(sup->data);
	supervisor_raise(
		sup, sup->data->record.state == state ? PG_ON_RESYNC_DUE : PG_ON_DATA_CHANGED, "");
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
		supervisor_raise_restart(sup, PG_ON_REPLAY_STUCK);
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
		supervisor_raise(sup, PG_ON_PRIMARY_CHANGED, "");
	}
	if (sup->state != PG_STATE_STREAMING || !probe->at_end || probe->peer_lsn ||
	    ha_time_since(probe->sent_at, sup->streamed_at) <
		    (sup->jobs.since.us ? STREAM_US : SLOW_POLL_US))
		return;
	supervisor_raise(sup, PG_ON_STREAM_ENDED, "");
	sup->job.starved = ha_time_since(probe->sent_at, sup->streamed_at) >=
			   ha_time_scale(STREAM_US, sup->directive.ratio);
	if (sup->job.starved)
		count_failed_stream(sup);
	retry_schedule(&sup->jobs,
		       "the standby is not receiving WAL from the primary. See the journals of "
		       "both nodes");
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
	supervisor_start_job(sup, JOB_COMPARE);
}

static void advance_standby(struct supervisor *sup)
{
	if (supervisor_raise(sup, PG_ON_STEP, ""))
		return;
	if (sup->data->record.state >= DATA_REWOUND)
		supervisor_start_server(sup);
	/* PostgreSQL accepts connections only after it has reached a consistent state. */
	if (sup->prober.last.sent_at.us && !is_data_consistent(sup))
		(void)supervisor_save_data_state(sup, DATA_CONSISTENT);
	check_wal_stream(sup);
	if (!sup->directive.newest_unknown)
		supervisor_raise(sup, PG_ON_NEWEST_KNOWN, "");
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

		supervisor_raise(sup, foreign ? PG_ON_DATA_FOREIGN : PG_ON_DATA_UNUSABLE, "");
		return;
	}
	supervisor_start_server(sup);
	supervisor_raise(sup, PG_ON_STEP, sup->prober.refusal);
	if (sup->state == PG_STATE_PROMOTING) /* The server may have left recovery already. */
		supervisor_raise(sup, PG_ON_STEP, sup->prober.refusal);
}

static void update_commit_rule(struct supervisor *sup)
{
	const struct pg_probe *probe = &sup->prober.last;
	const struct commit_rule before = sup->primary.rule;
	struct primary_input input = {.probed_at = probe->sent_at,
				      .local_lsn = probe->local_lsn,
				      .overridden = probe->overridden || !probe->durable,
				      .strict = sup->directive.strict,
				      .blocked = sup->directive.blocked,
				      .members = get_member_peers(&sup->directive),
				      .timeout_us = postgres_standby_timeout_us(&sup->directive)};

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
	if (supervisor_check_write(sup, pgdata_create_standby_signal(sup->data),
				   "to its data directory") &&
	    p->has_report && p->in_sync)
		(void)supervisor_save_data_state(sup, DATA_CONSISTENT);
	/*
	 * Create or update the replication role. A former standby already has the role, so it waits
	 * briefly and leaves the CPU to the standbys that are connecting.
	 */
	if (!sup->has_role &&
	    (!sup->verified || ha_time_since(clock_boottime(), sup->changed_at) >= STEADY_US))
		supervisor_start_job(sup, JOB_CREATE_ROLE);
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
		retry_schedule(&sup->jobs, sup->job.result->errmsg);
		sup->failed_job = kind;
		if (kind == JOB_PROMOTE)
			supervisor_raise(sup, PG_ON_PROMOTION_FAILED, sup->job.result->errmsg);
		return;
	}
	if (kind == JOB_COMPARE)
		on_compare_done(sup);
	else if (kind == JOB_REWIND || kind == JOB_BASEBACKUP)
		supervisor_raise(sup,
				 supervisor_finish_resync(sup, kind == JOB_REWIND ? DATA_REWOUND
										  : DATA_COPIED),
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
		retry_schedule(&sup->sync_jobs, sup->sync_job.result->errmsg);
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
		supervisor_raise(sup, PG_ON_POLL, pg_stall_describe(sup->killed_for));
	} while (sup->state != before);
}

/*
 * Looks for a stall (U45). Returns true if the caller must skip this iteration, because accessing
 * the disk could block the supervisor too.
 */
static bool handle_stall(struct supervisor *sup)
{
	sup->found_stall = pg_stall_check(&sup->stall, sup->server.process.pid, &sup->prober.last,
					  &sup->directive);
	if (!sup->stall.waited_us && ha_time_reached(sup->stalled_until, clock_boottime()))
		supervisor_raise(sup, PG_ON_STALL_ENDED, "");
	if (sup->found_stall)
		supervisor_raise(sup, PG_ON_STALL, pg_stall_describe(sup->found_stall));
	if (pg_state_is_killed(sup->state)) {
		poll_request(sup);
		return true;
	}
	if (!pg_state_is_primary(sup->state) || !is_replaceable(sup, false) ||
	    !sup->server.signal || sup->stall.waited_us < USEC_PER_SEC)
		return false;
	/* A stopping server accepts no connections, which looks like a stall (U45c). */
	pg_server_escalate(&sup->server);
	limit_exit_time(sup);
	return true;
}

static bool is_parked(const struct supervisor *sup)
{
	return sup->directive.blocked && sup->state == PG_STATE_PRIMARY && !sup->request.kind;
}

/* A parked primary is frozen, so its silence says nothing about it or its standbys (L44). */
static void wait_while_parked(struct supervisor *sup)
{
	sup->stall.waited_us = 0;
	prober_discard_probe(&sup->prober);
	primary_await_standbys(&sup->primary, clock_boottime());
	if (pg_server_poll_exit(&sup->server))
		on_server_exit(sup);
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
		supervisor_raise(sup, PG_ON_STEP, sup->prober.refusal);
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

void supervisor_iterate(struct supervisor *sup)
{
	enum pg_job_kind ended;
	bool ok = false;

	if (sup->files.since.us && ha_time_since(clock_boottime(), sup->files.at) > REPORT_AFTER_US)
		sup->files = (struct retry){0};
	if (is_parked(sup))
		wait_while_parked(sup);
	else if (handle_stall(sup))
		return;
	else
		poll_server(sup);
	poll_sync_job(sup);
	ended = pg_job_poll(&sup->job, &ok);
	if (ended)
		on_job_ended(sup, ended, ok);
	if (!is_resync_running(sup))
		supervisor_raise(sup, PG_ON_NO_RESYNC, "");
	poll_request(sup);
	if (sup->state == PG_STATE_EXITED || !sup->has_directive || is_parked(sup) ||
	    get_process_state(sup) >= PG_PROCESS_STOPPING)
		return;
	advance_state(sup);
	if (is_server_running(sup))
		(void)supervisor_write_config(sup);
	pg_maintenance_update(&sup->maintenance, sup->instance, &sup->directive,
			      pg_state_is_primary(sup->state));
	if (!is_server_running(sup))
		return;
	pg_stall_start(&sup->stall, sup->instance);
	pg_guard_start(&sup->guard, &sup->server);
}
