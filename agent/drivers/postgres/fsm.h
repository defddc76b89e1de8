/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_FSM_H
#define HF_AGENT_DRIVERS_POSTGRES_FSM_H

/*
 * The state machine of the supervisor. It does no I/O and reads no clock. The caller reports an
 * event together with the present facts, and receives a row of the transition table. It then logs
 * the row's sentence, performs its action and sends its reply, in that order.
 *
 * The U-numbers are the rules of docs/design/postgres.md, which also has a diagram of the table.
 */

#include <stdbool.h>
#include <stddef.h>

/* fsm.c describes each state. A supervisor begins in PG_STATE_DETACHED. */
enum pg_state {
	PG_STATE_UNCHANGED, /* not a state: the target of a transition that keeps the state */
	PG_STATE_DETACHED,
	PG_STATE_EQUAL,
	PG_STATE_STREAMING,
	PG_STATE_RECONNECTING,
	PG_STATE_AWAITING_RESYNC,
	PG_STATE_RESYNCING,
	PG_STATE_AWAITING_PROMOTION,
	PG_STATE_PROMOTING,
	PG_STATE_ABORTING,
	PG_STATE_PRIMARY,
	PG_STATE_RESTARTING,
	PG_STATE_PREPARING_SHUTDOWN,
	PG_STATE_SHUTTING_DOWN,
	PG_STATE_KILLED_STANDBY,
	PG_STATE_KILLED_PROMOTING,
	PG_STATE_KILLED_PRIMARY,
	PG_STATE_EXITED,
	PG_STATE_COUNT_
};

/* The text in parentheses is the text that the caller supplies for PG_FSM_TEXT. */
enum pg_event {
	PG_ON_NOTHING,
	/* Each iteration, and again after it has changed the state (the reason for a kill). */
	PG_ON_POLL,
	/* Each iteration with a directive, unless the server is stopping (the server's refusal). */
	PG_ON_STEP,
	/* Messages. */
	PG_ON_PROMOTE,	       /* A promote command has arrived. */
	PG_ON_RESTART_PRIMARY, /* New settings need a restart of the primary (PID). */
	PG_ON_RESTART_STANDBY, /* The same for a standby (PID). */
	PG_ON_PRIMARY_CHANGED, /* The directive no longer names the same primary (U28). */
	PG_ON_NEWEST_KNOWN,    /* The cluster knows which replica is the newest (U26). */
	/* The server. */
	PG_ON_EXIT,	     /* The server has exited, and its children are gone (an error text). */
	PG_ON_NO_CONNECTION, /* The server has accepted no connection since its start. */
	PG_ON_HUNG,	     /* The server has stopped answering. */
	PG_ON_LIMIT_RAISED,  /* Replay has paused, because a limit is too low; U55 (PID). */
	PG_ON_STALL,	     /* The stall probe has found a stall; U45 (its description). */
	PG_ON_STALL_ENDED,   /* The stall probe has returned, and the time of U45a has passed. */
	PG_ON_STREAM_ENDED,  /* The standby has replayed all its WAL, and receives no more. */
	PG_ON_LINK_DIED,     /* The link that the standby streams over has failed (U59). */
	PG_ON_REPLAY_STUCK,  /* The standby cannot replay WAL that it has received; U37 (PID). */
	/* The data directory. */
	PG_ON_DATA_REPLACED, /* The data of the running server were removed or replaced. */
	PG_ON_DATA_CHANGED,  /* The data are in another state than when they were compared. */
	PG_ON_DATA_FOREIGN,  /* The data to promote are a database of unknown origin (U20). */
	PG_ON_DATA_UNUSABLE, /* The data to promote are missing or incomplete. */
	PG_ON_WRITE_FAILED,  /* An action could not write the state file (the error). */
	/* Jobs. The first three are the results of a comparison with the peer (U24). */
	PG_ON_FOUND_EQUAL,
	PG_ON_FOUND_BEHIND,
	PG_ON_FOUND_DIVERGED,
	PG_ON_RESYNC_DUE,	/* The caller has nothing to wait for before the resync. */
	PG_ON_RESYNC_DONE,	/* The resync has succeeded, and the state file says so. */
	PG_ON_NO_RESYNC,	/* No resync job is running. */
	PG_ON_PROMOTION_FAILED, /* The promotion job has failed (the error). */
	PG_ON_COUNT_
};

enum pg_action {
	PG_DO_NOTHING,
	PG_DO_STOP,	/* Begin a clean shutdown. */
	PG_DO_STOP_NOW, /* Begin a shutdown without a checkpoint. */
	PG_DO_KILL,	/* Send SIGKILL to the server's processes, without touching the disk. */
	PG_DO_CLEAN_UP, /* Discard what was known about the server that has exited. */
	/* The same, and create standby.signal, so that no server writes to these data (U20). */
	PG_DO_CLEAN_UP_PRIMARY,
	PG_DO_END_STALL,
	PG_DO_STREAM,
	PG_DO_BEGIN_RESYNC, /* May result in PG_ON_RESYNC_DONE. */
	PG_DO_CANCEL_RESYNC,
	PG_DO_DISOWN_DATA,	/* Mark the data as foreign, then PG_DO_STOP_NOW. */
	PG_DO_ACCEPT_PROMOTION, /* Cancel the job and the delays that would hold it up. */
	PG_DO_ADOPT_DATA,	/* May result in PG_ON_WRITE_FAILED. */
	PG_DO_PROMOTE,		/* May result in PG_ON_WRITE_FAILED. */
	PG_DO_BECOME_PRIMARY,
	PG_DO_START_PRIMARY, /* May result in PG_ON_EXIT. */
	PG_DO_PREPARE_SHUTDOWN,
	PG_DO_CANCEL_SHUTDOWN,
};

/* A command of `holdfast-postgres` that has not been answered yet. */
struct pg_request {
	enum { PG_REQUEST_NONE, PG_REQUEST_PROMOTE, PG_REQUEST_DEMOTE, PG_REQUEST_STOP } kind;
	bool force;  /* An administrator has chosen this replica (U12). */
	bool urgent; /* The server must stop at once, for example because the lease has expired. */
};

enum pg_process {
	PG_PROCESS_NONE,
	PG_PROCESS_RUNNING,
	PG_PROCESS_STOPPING,	 /* It was told to shut down cleanly. */
	PG_PROCESS_STOPPING_NOW, /* It was sent SIGQUIT or SIGKILL. */
};

enum pg_exit {
	PG_EXIT_UNEXPECTED,
	PG_EXIT_EXPECTED, /* It was requested, or the next start removes its cause (U55). */
	PG_EXIT_CLEAN,	  /* A requested shutdown has succeeded, and the data are the same. */
};

enum pg_stall_kind {
	STALL_NONE,
	STALL_DISK_HANGS,
	STALL_DISK_FULL,   /* a disk is full, or returns errors for writes */
	STALL_CONNECTIONS, /* a new connection or its first query gets no response */
	STALL_SUSPENDED,   /* a signal has stopped a process that the server needs */
};

/* What the caller has observed. */
struct pg_facts {
	struct pg_request request;
	/* The server. */
	enum pg_process process;
	enum pg_exit last_exit;
	enum pg_stall_kind stall;
	bool answers;	  /* A probe has succeeded since the server started. */
	bool in_recovery; /* The last probe found a standby. */
	bool refuses;	  /* The server is ready, but rejects connections (U23a). */
	/* The replica. */
	bool consistent;   /* according to the state file (U20) */
	bool has_position; /* The end of the WAL was read since the server last streamed (U28). */
	/* The jobs. */
	bool restoring_unlogged; /* The promotion job is running, and has files to restore (U47). */
	bool preparing;		 /* The job of U46 is running, and within its time limit. */
	bool same_choice; /* No administrator has chosen a replica since the comparison (U12). */
	/* The fields of struct postgres_directive that have these names. */
	bool follow, stale, newest_unknown, peer_is_member, strict, in_maintenance;
	/* A standby is in sync and could take over (U45), or could even with a full disk (U45a). */
	bool replaceable, replaceable_if_full;
};

/* A sentence or a reply may contain this once. The caller replaces it with the event's text. */
#define PG_FSM_TEXT "{text}"

enum pg_log_as {
	PG_LOG_INFO,
	PG_LOG_DEBUG,  /* for a transition that may repeat in every iteration */
	PG_LOG_ACTION, /* a notice that also becomes an event of the cluster */
	PG_LOG_ERROR,
};

/* A row of the table. Rows and their strings are static. */
struct pg_transition {
	unsigned int from; /* a set of states, in which bit i stands for state i */
	enum pg_event on;
	/* Sets of conditions: all of `when` must hold, and none of `unless`. fsm.c defines them. */
	unsigned int when, unless;
	enum pg_state to;
	enum pg_action action;
	/* Ends the request: "" for success, or the reason for a failure. NULL: no reply. */
	const char *reply;
	const char *sentence; /* for the log */
	enum pg_log_as log_as;
};

/*
 * Takes the transition that matches, and updates *state. At most one row matches. Returns NULL if
 * none does, which means that the event has no effect.
 */
const struct pg_transition *pg_fsm_handle(enum pg_state *state, enum pg_event event,
					  const struct pg_facts *facts);

/* Whether the server is reported as the primary, and may acknowledge commits. */
bool pg_state_is_primary(enum pg_state state);
/* Whether the server is neither the primary nor on its way to a new timeline. */
bool pg_state_is_standby(enum pg_state state);
/* Whether a stalled server was killed. The caller must not access the disk then (U45). */
bool pg_state_is_killed(enum pg_state state);
/*
 * Returns whether a resync may overwrite the local data (U25). There must be a primary to copy
 * from, and the local data must be inconsistent or recorded as stale by the cluster.
 */
bool pg_fsm_may_overwrite(const struct pg_facts *facts);

/* Return static strings, for the log and the design document. */
const char *pg_state_name(enum pg_state state);
const char *pg_state_describe(enum pg_state state);
/* Returns a row of the table, or NULL after the last one. */
const struct pg_transition *pg_fsm_transition_by_index(size_t index);

#endif
