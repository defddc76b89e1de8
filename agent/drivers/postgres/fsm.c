/* SPDX-License-Identifier: GPL-3.0-or-later */
/* After a change of this file, run build/test/test_postgres_fsm --write to update the diagram. */
#include "agent/drivers/postgres/fsm.h"

/* ---- states ---- */

static const struct {
	const char *name, *description;
} states[PG_STATE_COUNT_] = {
	[PG_STATE_DETACHED] = {"detached", "a standby that follows no primary (U28)"},
	[PG_STATE_EQUAL] = {"equal", "a standby that is identical to the other standby (U26)"},
	[PG_STATE_STREAMING] = {"streaming", "a standby that is told to stream from the primary"},
	[PG_STATE_RECONNECTING] = {"reconnecting",
				   "a standby that must be compared before it streams again (U24)"},
	[PG_STATE_AWAITING_RESYNC] = {"awaiting-resync",
				      "the data must be out of use before they are overwritten"},
	[PG_STATE_RESYNCING] = {"resyncing", "pg_rewind or pg_basebackup is running (U25)"},
	[PG_STATE_AWAITING_PROMOTION] = {"awaiting-promotion",
					 "a standby that is promoted as soon as it answers"},
	[PG_STATE_PROMOTING] = {"promoting", "the server is beginning a new timeline (U23)"},
	[PG_STATE_ABORTING] = {"aborting", "the server is stopping during its promotion"},
	[PG_STATE_PRIMARY] = {"primary", "the server accepts writes (U21, U22)"},
	[PG_STATE_RESTARTING] = {"restarting", "the primary is stopping to apply settings (U56)"},
	[PG_STATE_PREPARING_SHUTDOWN] = {"preparing-shutdown",
					 "the primary still serves clients (U46)"},
	[PG_STATE_SHUTTING_DOWN] = {"shutting-down", "the primary is stopping"},
	[PG_STATE_KILLED_STANDBY] = {"killed-standby", "a standby was killed for a stall (U45)"},
	[PG_STATE_KILLED_PROMOTING] = {"killed-promoting",
				       "a server was killed for a stall during its promotion"},
	[PG_STATE_KILLED_PRIMARY] = {"killed-primary", "the primary was killed for a stall"},
	[PG_STATE_EXITED] = {"exited", "the supervisor exits"},
};

#define IN(state) (1U << PG_STATE_##state)

/* Sets of states. */
#define UNCOMPARED    (IN(DETACHED) | IN(RECONNECTING))
#define FOLLOWING     (IN(STREAMING) | IN(RECONNECTING))
#define REPLAYING     (IN(DETACHED) | IN(EQUAL) | FOLLOWING)
#define REPLICATING   (REPLAYING | IN(AWAITING_RESYNC) | IN(RESYNCING))
#define ANY_STANDBY   (REPLICATING | IN(AWAITING_PROMOTION))
#define ANY_PROMOTING (IN(PROMOTING) | IN(ABORTING))
#define SERVING	      (IN(PRIMARY) | IN(PREPARING_SHUTDOWN))
#define ANY_PRIMARY   (SERVING | IN(RESTARTING) | IN(SHUTTING_DOWN))
#define ANY_KILLED    (IN(KILLED_STANDBY) | IN(KILLED_PROMOTING) | IN(KILLED_PRIMARY))

bool pg_state_is_primary(enum pg_state state)
{
	return 1U << state & (ANY_PRIMARY | IN(KILLED_PRIMARY));
}

bool pg_state_is_standby(enum pg_state state)
{
	return 1U << state & (ANY_STANDBY | IN(KILLED_STANDBY) | IN(EXITED));
}

bool pg_state_is_killed(enum pg_state state)
{
	return 1U << state & ANY_KILLED;
}

const char *pg_state_name(enum pg_state state)
{
	return states[state].name;
}

const char *pg_state_describe(enum pg_state state)
{
	return states[state].description;
}

/* ---- conditions ---- */

/* get_conditions() derives each of these from the facts. */
enum condition {
	PROMOTE = 1 << 0,
	MUST_STOP = 1 << 1, /* The request is to demote or to stop. */
	STOP = 1 << 2,
	FORCE = 1 << 3,
	URGENT = 1 << 4,
	HAS_PROCESS = 1 << 5,
	STOPPING = 1 << 6,
	STOPPING_NOW = 1 << 7,
	CLEAN_EXIT = 1 << 8,
	ANSWERS = 1 << 9,
	IN_RECOVERY = 1 << 10,
	REFUSES = 1 << 11,
	CONSISTENT = 1 << 12,
	MAY_PROMOTE = 1 << 13,
	MAY_STILL_PROMOTE = 1 << 14, /* although the server has exited */
	RESTORING_UNLOGGED = 1 << 15,
	PREPARING = 1 << 16,
	FOLLOW = 1 << 17,
	SAME_CHOICE = 1 << 18,
	MAY_OVERWRITE = 1 << 19,
	NEWEST_UNKNOWN = 1 << 20,
	PEER_IS_MEMBER = 1 << 21,
	MAINTENANCE = 1 << 22,
	KILL_HELPS_STANDBY = 1 << 23,
	KILL_HELPS_PRIMARY = 1 << 24,
};

bool pg_fsm_may_overwrite(const struct pg_facts *facts)
{
	return facts->follow && facts->same_choice && (facts->stale || !facts->consistent);
}

static unsigned int set_if(bool holds, enum condition condition)
{
	return holds ? condition : 0;
}

/*
 * Returns for which roles a restart or a failover would end the stall (U45). In strict mode, a
 * primary without a standby might not be promoted again (U33).
 */
static unsigned int get_kill_conditions(const struct pg_facts *f, bool must_stop)
{
	bool replaceable = f->stall == STALL_DISK_FULL ? f->replaceable_if_full : f->replaceable;

	if (!f->stall || !f->process || (f->in_maintenance && !must_stop))
		return 0;
	return set_if(f->stall == STALL_CONNECTIONS || f->stall == STALL_SUSPENDED,
		      KILL_HELPS_STANDBY) |
	       set_if(replaceable || (f->stall == STALL_SUSPENDED && !f->strict),
		      KILL_HELPS_PRIMARY);
}

static unsigned int get_conditions(const struct pg_facts *f)
{
	const struct pg_request *request = &f->request;
	bool must_stop = request->kind == PG_REQUEST_DEMOTE || request->kind == PG_REQUEST_STOP;
	unsigned int set = get_kill_conditions(f, must_stop);

	set |= set_if(request->kind == PG_REQUEST_PROMOTE, PROMOTE);
	set |= set_if(must_stop, MUST_STOP);
	set |= set_if(request->kind == PG_REQUEST_STOP, STOP);
	set |= set_if(request->force, FORCE);
	set |= set_if(request->urgent, URGENT);
	set |= set_if(f->process != PG_PROCESS_NONE, HAS_PROCESS);
	set |= set_if(f->process >= PG_PROCESS_STOPPING, STOPPING);
	set |= set_if(f->process == PG_PROCESS_STOPPING_NOW, STOPPING_NOW);
	set |= set_if(f->last_exit == PG_EXIT_CLEAN, CLEAN_EXIT);
	set |= set_if(f->answers, ANSWERS);
	set |= set_if(f->in_recovery, IN_RECOVERY);
	set |= set_if(f->refuses, REFUSES);
	set |= set_if(f->consistent, CONSISTENT);
	/* The cluster has compared a position, which a restart may have changed (U28, U29). */
	set |= set_if(request->force || f->has_position, MAY_PROMOTE);
	set |= set_if(request->force && f->last_exit != PG_EXIT_UNEXPECTED, MAY_STILL_PROMOTE);
	set |= set_if(f->restoring_unlogged, RESTORING_UNLOGGED);
	set |= set_if(f->preparing, PREPARING);
	set |= set_if(f->follow, FOLLOW);
	set |= set_if(f->same_choice, SAME_CHOICE);
	set |= set_if(pg_fsm_may_overwrite(f), MAY_OVERWRITE);
	set |= set_if(f->newest_unknown, NEWEST_UNKNOWN);
	set |= set_if(f->peer_is_member, PEER_IS_MEMBER);
	set |= set_if(f->in_maintenance, MAINTENANCE);
	return set;
}

/* ---- the table ---- */

#define SUCCESS ""
#define TEXT	PG_FSM_TEXT

/* Texts that several rows share. */
#define BEGINS_STREAMING "streaming from the primary"
#define IS_EQUAL	 "the two standbys are identical"
#define HAS_STOPPED	 "the server is no longer running"
#define IS_HUNG		 "stopping PostgreSQL, which has not answered for 30 s"
#define IS_REPLACED	 "stopping PostgreSQL, because its data was removed or replaced"
#define NOT_IN_SYNC	 "the replica on this node is not in sync"
#define RESTARTS	 "restarting PostgreSQL (PID " TEXT ") "
#define STALL_HAS_ENDED	 "the stall has ended"

/* The order of the rows does not matter, because at most one matches. */
/* clang-format off */
static const struct pg_transition transitions[] = {
	/* Replication (U24, U26, U28). */
	{.from = UNCOMPARED, .on = PG_ON_FOUND_BEHIND, .when = FOLLOW | SAME_CHOICE,
	 .to = PG_STATE_STREAMING, .action = PG_DO_STREAM,
	 .sentence = BEGINS_STREAMING},
	{.from = IN(STREAMING), .on = PG_ON_STREAM_ENDED,
	 .to = PG_STATE_RECONNECTING,
	 .sentence = "the stream from the primary has ended"},
	{.from = IN(STREAMING), .on = PG_ON_LINK_DIED,
	 .to = PG_STATE_RECONNECTING, .log_as = PG_LOG_ACTION,
	 .sentence = "reconnecting to the primary, because the link to " TEXT " is down"},
	{.from = FOLLOWING | IN(AWAITING_RESYNC), .on = PG_ON_PRIMARY_CHANGED,
	 .to = PG_STATE_DETACHED,
	 .sentence = "the standby no longer follows the previous primary"},
	{.from = IN(DETACHED), .on = PG_ON_FOUND_EQUAL,
	 .to = PG_STATE_EQUAL,
	 .sentence = IS_EQUAL},
	{.from = IN(RECONNECTING), .on = PG_ON_FOUND_EQUAL, .when = NEWEST_UNKNOWN,
	 .to = PG_STATE_EQUAL,
	 .sentence = IS_EQUAL},
	{.from = IN(EQUAL), .on = PG_ON_NEWEST_KNOWN,
	 .to = PG_STATE_DETACHED,
	 .sentence = "the cluster knows which replica is the newest"},
	{.from = REPLAYING, .on = PG_ON_STEP, .when = ANSWERS, .unless = IN_RECOVERY,
	 .action = PG_DO_DISOWN_DATA, .log_as = PG_LOG_ERROR,
	 .sentence = "this standby was promoted outside Holdfast; stopping and rebuilding it"},

	/* Resync (U25). */
	{.from = UNCOMPARED, .on = PG_ON_FOUND_DIVERGED, .when = MAY_OVERWRITE,
	 .to = PG_STATE_AWAITING_RESYNC,
	 .sentence = "the replica needs a resync"},
	{.from = IN(AWAITING_RESYNC), .on = PG_ON_STEP, .when = HAS_PROCESS,
	 .action = PG_DO_STOP,
	 .sentence = "stopping the standby for the resync"},
	{.from = IN(AWAITING_RESYNC), .on = PG_ON_RESYNC_DUE,
	 .when = MAY_OVERWRITE, .unless = HAS_PROCESS,
	 .to = PG_STATE_RESYNCING, .action = PG_DO_BEGIN_RESYNC,
	 .sentence = "beginning the resync"},
	{.from = IN(AWAITING_RESYNC), .on = PG_ON_RESYNC_DUE, .unless = MAY_OVERWRITE,
	 .to = PG_STATE_DETACHED,
	 .sentence = "the replica may no longer be overwritten"},
	{.from = IN(RESYNCING), .on = PG_ON_RESYNC_DONE, .when = FOLLOW,
	 .to = PG_STATE_STREAMING, .action = PG_DO_STREAM,
	 .sentence = "the resync has succeeded; " BEGINS_STREAMING},
	{.from = IN(RESYNCING), .on = PG_ON_RESYNC_DONE, .unless = FOLLOW,
	 .to = PG_STATE_DETACHED,
	 .sentence = "the resync has succeeded, but there is no primary to follow"},
	{.from = IN(RESYNCING), .on = PG_ON_NO_RESYNC,
	 .to = PG_STATE_DETACHED,
	 .sentence = "the resync has failed or was cancelled"},
	/* The job may hang without its source. */
	{.from = IN(RESYNCING), .on = PG_ON_STEP, .unless = PEER_IS_MEMBER,
	 .to = PG_STATE_DETACHED, .action = PG_DO_CANCEL_RESYNC,
	 .sentence = "cancelling the resync, because its source has left the cluster"},
	{.from = IN(AWAITING_RESYNC), .on = PG_ON_DATA_CHANGED,
	 .to = PG_STATE_DETACHED,
	 .sentence = "the data have changed since they were compared"},

	/* The promote command (U29). */
	{.from = ANY_STANDBY, .on = PG_ON_PROMOTE, .when = MAY_PROMOTE,
	 .to = PG_STATE_AWAITING_PROMOTION, .action = PG_DO_ACCEPT_PROMOTION,
	 .sentence = "the standby is to be promoted"},
	{.from = ANY_PROMOTING, .on = PG_ON_PROMOTE, .when = MAY_PROMOTE,
	 .sentence = "a promote command has arrived during a promotion"},
	{.from = IN(KILLED_STANDBY) | IN(KILLED_PROMOTING), .on = PG_ON_PROMOTE,
	 .when = MAY_PROMOTE,
	 .action = PG_DO_ACCEPT_PROMOTION,
	 .sentence = "a promote command has arrived"},
	{.from = ANY_STANDBY | ANY_PROMOTING | IN(KILLED_STANDBY) | IN(KILLED_PROMOTING),
	 .on = PG_ON_PROMOTE, .unless = MAY_PROMOTE,
	 .reply = "PostgreSQL has restarted since the WAL positions were compared",
	 .sentence = "refusing the promotion, because the end of the WAL is not known"},
	{.from = SERVING, .on = PG_ON_PROMOTE,
	 .to = PG_STATE_PRIMARY, .action = PG_DO_CANCEL_SHUTDOWN, .reply = SUCCESS,
	 .sentence = "the server stays the primary"},
	{.from = IN(RESTARTING) | IN(SHUTTING_DOWN) | IN(KILLED_PRIMARY), .on = PG_ON_PROMOTE,
	 .action = PG_DO_CANCEL_SHUTDOWN, .reply = "PostgreSQL is shutting down",
	 .sentence = "refusing the promotion, because the primary is stopping"},

	/* Before the promotion (U20, U23a). Foreign data need an administrator's confirmation. */
	{.from = IN(AWAITING_PROMOTION), .on = PG_ON_DATA_FOREIGN, .when = PROMOTE | FORCE,
	 .action = PG_DO_ADOPT_DATA, .log_as = PG_LOG_DEBUG,
	 .sentence = "accepting data of unknown origin as the database"},
	{.from = IN(AWAITING_PROMOTION), .on = PG_ON_DATA_FOREIGN, .when = PROMOTE, .unless = FORCE,
	 .to = PG_STATE_DETACHED, .reply = NOT_IN_SYNC,
	 .sentence = "refusing to promote data of unknown origin"},
	{.from = IN(AWAITING_PROMOTION), .on = PG_ON_DATA_UNUSABLE, .when = PROMOTE,
	 .to = PG_STATE_DETACHED, .reply = NOT_IN_SYNC,
	 .sentence = "refusing to promote data that are missing or incomplete"},
	{.from = IN(AWAITING_PROMOTION), .on = PG_ON_STEP,
	 .when = PROMOTE | REFUSES, .unless = ANSWERS,
	 .to = PG_STATE_DETACHED, .reply = TEXT,
	 .sentence = "giving up the promotion, because the server rejects connections"},
	{.from = IN(AWAITING_PROMOTION), .on = PG_ON_POLL, .unless = PROMOTE,
	 .to = PG_STATE_DETACHED,
	 .sentence = "the promotion was cancelled before it began"},

	/* The promotion (U23). The state file is written first, so its failure undoes nothing. */
	{.from = IN(AWAITING_PROMOTION), .on = PG_ON_STEP, .when = PROMOTE | CONSISTENT | ANSWERS,
	 .to = PG_STATE_PROMOTING, .action = PG_DO_PROMOTE,
	 .sentence = "promoting the standby"},
	{.from = IN(AWAITING_PROMOTION) | IN(PROMOTING), .on = PG_ON_WRITE_FAILED, .when = PROMOTE,
	 .to = PG_STATE_DETACHED, .reply = TEXT,
	 .sentence = "giving up the promotion, because the state file cannot be written"},
	{.from = IN(PROMOTING), .on = PG_ON_STEP,
	 .when = PROMOTE | ANSWERS, .unless = IN_RECOVERY | RESTORING_UNLOGGED,
	 .to = PG_STATE_PRIMARY, .action = PG_DO_BECOME_PRIMARY, .reply = SUCCESS,
	 .sentence = "the server is now the primary"},
	{.from = IN(PROMOTING), .on = PG_ON_STEP, .when = PROMOTE | REFUSES, .unless = ANSWERS,
	 .reply = TEXT,
	 .sentence = "the promotion has failed, because the server rejects connections"},
	/* A demotion or stop must not fail because its shutdown has interrupted the job. */
	{.from = ANY_PROMOTING, .on = PG_ON_PROMOTION_FAILED, .when = PROMOTE,
	 .reply = TEXT,
	 .sentence = "the promotion has failed"},
	{.from = IN(PROMOTING), .on = PG_ON_STEP, .unless = PROMOTE,
	 .to = PG_STATE_ABORTING, .action = PG_DO_STOP_NOW,
	 .sentence = "stopping the server, because its promotion has failed or was cancelled"},

	/*
	 * The demote and stop commands (U46). While a primary shuts down, it keeps reporting the
	 * last known state of its standbys, which remains valid.
	 */
	{.from = IN(PROMOTING), .on = PG_ON_POLL, .when = MUST_STOP,
	 .to = PG_STATE_ABORTING, .action = PG_DO_STOP_NOW,
	 .sentence = "stopping the server during its promotion, as commanded"},
	{.from = IN(PRIMARY), .on = PG_ON_POLL, .when = MUST_STOP, .unless = URGENT,
	 .to = PG_STATE_PREPARING_SHUTDOWN, .action = PG_DO_PREPARE_SHUTDOWN,
	 .sentence = "preparing a planned shutdown of the primary"},
	{.from = IN(PREPARING_SHUTDOWN), .on = PG_ON_POLL,
	 .when = MUST_STOP, .unless = URGENT | PREPARING,
	 .to = PG_STATE_SHUTTING_DOWN, .action = PG_DO_STOP,
	 .sentence = "shutting down the primary"},
	{.from = ANY_PRIMARY, .on = PG_ON_POLL, .when = MUST_STOP | URGENT, .unless = STOPPING_NOW,
	 .to = PG_STATE_SHUTTING_DOWN, .action = PG_DO_STOP_NOW,
	 .sentence = "stopping the primary at once, as commanded"},
	{.from = REPLICATING, .on = PG_ON_POLL, .when = MUST_STOP, .unless = STOP,
	 .reply = SUCCESS,
	 .sentence = "confirming the demotion"},
	{.from = REPLICATING, .on = PG_ON_POLL,
	 .when = MUST_STOP | STOP | HAS_PROCESS, .unless = URGENT | STOPPING,
	 .action = PG_DO_STOP,
	 .sentence = "shutting down the standby"},
	{.from = REPLICATING, .on = PG_ON_POLL,
	 .when = MUST_STOP | STOP | HAS_PROCESS | URGENT, .unless = STOPPING_NOW,
	 .action = PG_DO_STOP_NOW,
	 .sentence = "stopping the standby at once, as commanded"},
	{.from = REPLICATING, .on = PG_ON_POLL, .when = MUST_STOP | STOP, .unless = HAS_PROCESS,
	 .to = PG_STATE_EXITED, .reply = SUCCESS,
	 .sentence = "confirming the stop"},

	/*
	 * Restarts (U37, U55, U56). A request names the role that its sender expects, so that no
	 * restart happens if a failover has changed the role in the meantime.
	 */
	{.from = IN(PRIMARY), .on = PG_ON_RESTART_PRIMARY, .unless = PROMOTE | MUST_STOP,
	 .to = PG_STATE_RESTARTING, .action = PG_DO_STOP, .log_as = PG_LOG_ACTION,
	 .sentence = RESTARTS "to apply new settings"},
	{.from = ANY_STANDBY, .on = PG_ON_RESTART_STANDBY,
	 .when = HAS_PROCESS, .unless = PROMOTE | MUST_STOP | STOPPING,
	 .action = PG_DO_STOP, .log_as = PG_LOG_ACTION,
	 .sentence = RESTARTS "to apply new settings"},
	{.from = ANY_STANDBY, .on = PG_ON_LIMIT_RAISED,
	 .when = HAS_PROCESS, .unless = PROMOTE | MUST_STOP | STOPPING,
	 .action = PG_DO_STOP, .log_as = PG_LOG_ACTION,
	 .sentence = RESTARTS "because a max_* setting was raised on the primary"},
	{.from = ANY_STANDBY, .on = PG_ON_REPLAY_STUCK,
	 .when = HAS_PROCESS, .unless = PROMOTE | MUST_STOP | STOPPING,
	 .action = PG_DO_STOP, .log_as = PG_LOG_ACTION,
	 .sentence = RESTARTS "because the standby cannot replay its WAL"},

	/* The exit of the server. */
	{.from = REPLAYING, .on = PG_ON_EXIT,
	 .to = PG_STATE_DETACHED, .action = PG_DO_CLEAN_UP,
	 .sentence = HAS_STOPPED},
	{.from = IN(AWAITING_RESYNC) | IN(RESYNCING), .on = PG_ON_EXIT,
	 .action = PG_DO_CLEAN_UP,
	 .sentence = HAS_STOPPED},
	{.from = IN(AWAITING_PROMOTION), .on = PG_ON_EXIT, .unless = PROMOTE,
	 .to = PG_STATE_DETACHED, .action = PG_DO_CLEAN_UP,
	 .sentence = HAS_STOPPED},
	{.from = IN(AWAITING_PROMOTION), .on = PG_ON_EXIT, .when = PROMOTE | MAY_STILL_PROMOTE,
	 .action = PG_DO_CLEAN_UP,
	 .sentence = HAS_STOPPED ", and starts again for the forced promotion"},
	{.from = IN(AWAITING_PROMOTION), .on = PG_ON_EXIT,
	 .when = PROMOTE, .unless = MAY_STILL_PROMOTE,
	 .to = PG_STATE_DETACHED, .action = PG_DO_CLEAN_UP, .reply = TEXT,
	 .sentence = "giving up the promotion, because " HAS_STOPPED},
	{.from = ANY_PROMOTING, .on = PG_ON_EXIT, .when = PROMOTE,
	 .to = PG_STATE_DETACHED, .action = PG_DO_CLEAN_UP_PRIMARY, .reply = TEXT,
	 .sentence = "giving up the promotion, because " HAS_STOPPED},
	{.from = ANY_PROMOTING, .on = PG_ON_EXIT, .unless = PROMOTE,
	 .to = PG_STATE_DETACHED, .action = PG_DO_CLEAN_UP_PRIMARY,
	 .sentence = HAS_STOPPED},
	{.from = ANY_PRIMARY, .on = PG_ON_EXIT, .when = MUST_STOP, .unless = STOP,
	 .to = PG_STATE_DETACHED, .action = PG_DO_CLEAN_UP_PRIMARY,
	 .sentence = "the primary has stopped, and becomes a standby"},
	{.from = ANY_PRIMARY, .on = PG_ON_EXIT, .when = MUST_STOP | STOP,
	 .to = PG_STATE_EXITED, .action = PG_DO_CLEAN_UP_PRIMARY, .reply = SUCCESS,
	 .sentence = "the primary has stopped; confirming the stop"},
	/* Only a start as a primary can lower a setting such as max_connections (U56). */
	{.from = IN(RESTARTING), .on = PG_ON_EXIT, .when = CLEAN_EXIT, .unless = MUST_STOP,
	 .to = PG_STATE_PRIMARY, .action = PG_DO_START_PRIMARY,
	 .sentence = "starting the server as the primary again"},
	/* holdfastd learns of a primary's failure from the exit of the supervisor. */
	{.from = IN(RESTARTING), .on = PG_ON_EXIT, .unless = MUST_STOP | CLEAN_EXIT,
	 .to = PG_STATE_EXITED, .action = PG_DO_CLEAN_UP_PRIMARY,
	 .sentence = "the primary has not shut down cleanly for its restart"},
	{.from = SERVING | IN(SHUTTING_DOWN), .on = PG_ON_EXIT, .unless = MUST_STOP,
	 .to = PG_STATE_EXITED, .action = PG_DO_CLEAN_UP_PRIMARY,
	 .sentence = "the primary has exited without a command"},

	/* A server that does not answer. */
	{.from = SERVING, .on = PG_ON_NO_CONNECTION,
	 .to = PG_STATE_SHUTTING_DOWN, .action = PG_DO_STOP_NOW, .log_as = PG_LOG_ACTION,
	 .sentence = "stopping the primary, because it is not accepting connections after a "
		     "restart"},
	{.from = ANY_STANDBY, .on = PG_ON_HUNG, .unless = MAINTENANCE,
	 .action = PG_DO_STOP_NOW, .log_as = PG_LOG_ERROR,
	 .sentence = IS_HUNG},
	{.from = ANY_PROMOTING, .on = PG_ON_HUNG, .unless = MAINTENANCE,
	 .to = PG_STATE_ABORTING, .action = PG_DO_STOP_NOW, .log_as = PG_LOG_ERROR,
	 .sentence = IS_HUNG},
	{.from = SERVING | IN(SHUTTING_DOWN), .on = PG_ON_HUNG, .unless = MAINTENANCE,
	 .to = PG_STATE_SHUTTING_DOWN, .action = PG_DO_STOP_NOW, .log_as = PG_LOG_ERROR,
	 .sentence = IS_HUNG},

	/* A server whose data were replaced would acknowledge writes to deleted files. */
	{.from = ANY_STANDBY, .on = PG_ON_DATA_REPLACED,
	 .action = PG_DO_STOP_NOW, .log_as = PG_LOG_ERROR,
	 .sentence = IS_REPLACED},
	{.from = ANY_PROMOTING, .on = PG_ON_DATA_REPLACED,
	 .to = PG_STATE_ABORTING, .action = PG_DO_STOP_NOW, .log_as = PG_LOG_ERROR,
	 .sentence = IS_REPLACED},
	{.from = SERVING | IN(SHUTTING_DOWN), .on = PG_ON_DATA_REPLACED,
	 .to = PG_STATE_SHUTTING_DOWN, .action = PG_DO_STOP_NOW, .log_as = PG_LOG_ERROR,
	 .sentence = IS_REPLACED},

	/*
	 * Stalls (U45). A demotion succeeds without waiting for the killed processes to exit. They
	 * may be stuck in disk I/O, but after SIGKILL they run no more code.
	 */
	{.from = ANY_STANDBY, .on = PG_ON_STALL, .when = KILL_HELPS_STANDBY,
	 .to = PG_STATE_KILLED_STANDBY, .action = PG_DO_KILL, .log_as = PG_LOG_ACTION,
	 .sentence = "killed the standby, because " TEXT},
	{.from = ANY_PROMOTING, .on = PG_ON_STALL, .when = KILL_HELPS_STANDBY,
	 .to = PG_STATE_KILLED_PROMOTING, .action = PG_DO_KILL, .log_as = PG_LOG_ACTION,
	 .sentence = "killed the standby, because " TEXT},
	{.from = ANY_PRIMARY, .on = PG_ON_STALL, .when = KILL_HELPS_PRIMARY,
	 .to = PG_STATE_KILLED_PRIMARY, .action = PG_DO_KILL, .log_as = PG_LOG_ACTION,
	 .sentence = "killed the primary, because " TEXT},
	{.from = ANY_KILLED, .on = PG_ON_POLL, .when = MUST_STOP, .unless = STOP,
	 .to = PG_STATE_KILLED_STANDBY, .reply = SUCCESS,
	 .sentence = "confirming the demotion of the killed server"},
	{.from = ANY_KILLED, .on = PG_ON_POLL, .when = MUST_STOP | STOP,
	 .to = PG_STATE_EXITED, .reply = SUCCESS,
	 .sentence = "confirming the stop of the killed server"},
	{.from = ANY_KILLED, .on = PG_ON_POLL, .when = PROMOTE, .unless = MUST_STOP,
	 .reply = TEXT,
	 .sentence = "refusing to promote the killed server"},
	{.from = IN(KILLED_STANDBY), .on = PG_ON_STALL_ENDED, .unless = PROMOTE,
	 .to = PG_STATE_DETACHED, .action = PG_DO_END_STALL,
	 .sentence = STALL_HAS_ENDED},
	{.from = IN(KILLED_STANDBY), .on = PG_ON_STALL_ENDED, .when = PROMOTE,
	 .to = PG_STATE_AWAITING_PROMOTION, .action = PG_DO_END_STALL,
	 .sentence = STALL_HAS_ENDED ", and the standby is to be promoted"},
	{.from = IN(KILLED_PROMOTING), .on = PG_ON_STALL_ENDED,
	 .to = PG_STATE_ABORTING, .action = PG_DO_END_STALL,
	 .sentence = STALL_HAS_ENDED},
	{.from = IN(KILLED_PRIMARY), .on = PG_ON_STALL_ENDED,
	 .to = PG_STATE_SHUTTING_DOWN, .action = PG_DO_END_STALL,
	 .sentence = STALL_HAS_ENDED},
};
/* clang-format on */

const struct pg_transition *pg_fsm_transition_by_index(size_t index)
{
	return index < sizeof transitions / sizeof *transitions ? &transitions[index] : NULL;
}

const struct pg_transition *pg_fsm_handle(enum pg_state *state, enum pg_event event,
					  const struct pg_facts *facts)
{
	unsigned int conditions = get_conditions(facts);
	const struct pg_transition *row;

	for (size_t i = 0; (row = pg_fsm_transition_by_index(i)); i++) {
		if (row->on != event || !(row->from & 1U << *state) || row->when & ~conditions ||
		    row->unless & conditions)
			continue;
		if (row->to)
			*state = row->to;
		return row;
	}
	return NULL;
}
