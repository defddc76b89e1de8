/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_API_CONFIG_TXN_H
#define HF_AGENT_DAEMON_API_CONFIG_TXN_H

/*
 * Changes the configuration of a running daemon (docs/design/operations.md, C1 to C4). The text
 * comes from a client (agent/daemon/api/config_txn.c), or is fetched from a peer by its hash
 * (agent/daemon/api/config_fetch.c). It is validated, saved as `config.pending`, and reported to
 * the core as ready. Once the cluster has agreed on it, agent/daemon/reload.c activates it, and
 * then it is written to the configuration file.
 *
 *   none --prepare, fetch--> saving --on disk--> ready --agreed--> due --activate--> none
 *
 * A failed save and a discarded text return to "none". A text stays "due" for as long as
 * an affected resource is still running.
 */

#include "agent/daemon/api/config_proposal.h"
#include "agent/daemon/api/config_tokens.h"
#include "agent/daemon/context.h"
#include "include/hb.h"

#include <limits.h>

#define CONFIG_TXN_TEXT_MAX   (1024 * 1024)
#define CONFIG_TXN_ERROR_SIZE 200
#define CONFIG_TXN_MAY_STILL_RUN                                                            \
	"the node being removed may still run groups. Stop it, or confirm that it is off: " \
	"holdfast fence confirm NODE"
/* a pending configuration expires after this time unless the cluster agrees on it */
#define CONFIG_TXN_PENDING_US (10 * 60 * USEC_PER_SEC)

enum config_txn_state { CONFIG_TXN_NONE, CONFIG_TXN_SAVING, CONFIG_TXN_READY };

/*
 * Callback that receives the result of saving a configuration. `found` is the output of the
 * worker's "keep" job (include/ipc/worker.h): the problems that it found, or the error.
 */
typedef void (*config_txn_done_fn)(void *userdata, bool ok, const char *found);

/* What this node knows about the witness's copy of the configuration (WT14). */
struct witness_copy_state {
	struct config_version version; /* the version that the witness should have */
	uint64_t incarnation;	       /* the witness's */
	ha_time check_at;	       /* when both are compared with the core's again */
	ha_time ask_at;		       /* when the witness is asked whether it has that version */
	uint64_t pause_us;
};

/* The client that has prepared the configuration `hash` on this node. */
struct config_author {
	uint64_t hash; /* 0: none */
	char name[VARLINK_REQUESTER_SIZE], command[VARLINK_REQUESTER_SIZE];
};

struct config_txn {
	struct daemon_context *ctx;
	struct worker_client *files;
	const struct net *net;			/* the caller sets this after config_txn_new() */
	const struct daemon_watchdog *watchdog; /* likewise */
	struct hb_udp *lan;			/* likewise */
	/* set by agent/daemon/loop.c: local groups would survive a hot restart (K16) */
	bool survives_restart;

	/* The active configuration. */
	char path[PATH_MAX]; /* path of the configuration file */
	char *text;	     /* source text of ctx->config */
	/*
	 * number of applied changes; 0 if this configuration was not installed by `holdfast config
	 * apply`
	 */
	uint64_t generation;
	uint64_t wall_us; /* when the configuration was applied; if unknown, the file's mtime */
	uint64_t generation_max; /* highest generation ever applied here */
	struct token_memory tokens;

	/* Detection of manual edits. */
	struct config_author author;
	char *previous_text; /* the previously active text; NULL: unknown */
	sd_event_source *watch;
	ha_time file_check_at; /* when the file is read again */
	uint64_t file_hash;    /* hash of the file's configuration; 0 if the file has errors */
	bool edited;	       /* the file differs from the active configuration */

	/* The pending configuration. */
	enum config_txn_state state;
	struct config_proposal pending;
	unsigned int n_saving; /* save jobs in progress */
	bool abandoned;	       /* the client has disconnected, so no new commit may begin */
	bool discards_missed;  /* The text may replace a change that this node has missed (C2). */
	ha_time pending_until;
	config_txn_done_fn on_saved;
	void *on_saved_userdata;

	/* State after the cluster has agreed on the pending configuration. */
	bool due;
	uint64_t due_generation, due_hash;
	ha_time due_at; /* time of the next attempt to activate the configuration */

	/* Writing the configuration file. */
	bool install_due, installing;
	bool install_managed; /* replace only the daemon-maintained section */
	ha_time install_at;
	uint64_t install_wall_us;
	bool installed_for_restart; /* the file is ready for the next daemon */
	config_txn_done_fn on_installed;
	void *on_installed_userdata;

	ha_time reexec_at; /* when the daemon restarts with the installed file */

	struct witness_copy_state witness_copy;

	/* Fetching from a peer. */
	bool fetching;
	bool asked_witness;   /* in the last attempt */
	char *unchecked_text; /* from the witness, while the worker validates it */
	uint8_t fetch_from;
	uint64_t fetch_hash, fetch_generation, fetch_pause_us;
	ha_time fetch_at;

	char problem[CONFIG_TXN_ERROR_SIZE]; /* why this node lacks the agreed configuration */
	uint64_t problem_generation;	     /* generation for which `problem` was logged */
};

struct config_txn_params {
	struct daemon_context *ctx;
	struct worker_client *files;
	const char *path; /* path of the configuration file */
};

/*
 * Creates the state for configuration changes. Call this during start-up only, because it does
 * blocking file I/O. Takes ownership of `text`, the source of ctx->config. Returns 0 or -errno.
 */
_must_check_ int config_txn_new(const struct config_txn_params *config, char *text,
				struct config_txn **ret);
struct config_txn *config_txn_free(struct config_txn *txn);
/*
 * Starts watching the configuration file, and reports to the core a configuration that the previous
 * daemon left pending. Call this after the core has been created.
 */
void config_txn_start(struct config_txn *txn);

/*
 * Makes `text` the pending configuration and starts saving it. The text must have passed the
 * worker's "check" job (include/ipc/worker.h). It replaces a pending configuration on which
 * the cluster has not agreed.
 *
 * Returns 0 and calls `on_saved` later. Returns -EINVAL with the reasons in `report`, -EBUSY if
 * another configuration is being saved or has been agreed on, or another -errno.
 */
_must_check_ int config_txn_set_pending(struct config_txn *txn, const char *text,
					struct config_report *report, config_txn_done_fn on_saved,
					void *userdata);
void config_txn_discard(struct config_txn *txn);

/*
 * Handles CORE_ACTION_CONFIG, by which the core reports that the cluster has agreed on a
 * configuration.
 */
void config_txn_on_agreed(struct config_txn *txn, const struct core_action *action);
/* Returns true if the agreed configuration should be activated now. */
_must_check_ bool config_txn_is_due(const struct config_txn *txn, ha_time now);
/*
 * Writes an agreed configuration that needs a hot restart to the configuration file. Returns true
 * once the file has been written and this process may exit.
 */
_must_check_ bool config_txn_prepare_restart(struct config_txn *txn, ha_time now);
/* Completes the change after the pending configuration has become ctx->config. */
void config_txn_complete(struct config_txn *txn, ha_time now);
/* Records that the configuration could not be activated, and schedules a retry. */
void config_txn_retry_later(struct config_txn *txn, ha_time now, const char *errmsg);

ha_time config_txn_deadline(const struct config_txn *txn);
/*
 * Runs the timers that have expired. Returns true if the daemon must now restart with the newly
 * written configuration file.
 */
_must_check_ bool config_txn_run_timers(struct config_txn *txn, ha_time now);

/* Which resources may be removed although they may keep running. */
enum leave_running {
	LEAVE_NOTHING,
	LEAVE_STUCK,	   /* those that have failed to stop */
	LEAVE_HANDED_OVER, /* also the units and addresses of a group in maintenance mode (C4a) */
	LEAVE_AS_AGREED,   /* the same after the commit, which a lost member no longer prevents */
};

/*
 * Returns true if `node` runs no resource that `config` changes or removes (C4). If the result is
 * false, `errmsg` says what must stop first.
 */
_must_check_ bool config_txn_node_can_apply(const struct daemon_context *ctx,
					    const struct config *config, uint8_t node,
					    enum leave_running leave,
					    char errmsg[CONFIG_TXN_ERROR_SIZE]);

/*
 * Shows in the status why a configuration is not applied, and logs an event once per generation and
 * reason.
 */
void config_txn_report_problem(struct config_txn *txn, uint64_t generation, uint64_t hash,
			       const char *errmsg);
/*
 * agent/daemon/api/config_fetch.c: fetches the agreed configuration if it is newer than the local
 * one.
 */
#define CONFIG_FETCH_POLL_US USEC_PER_SEC
void config_fetch_if_outdated(struct config_txn *txn, ha_time now);
/* Ends the wait for the next poll, because the cluster record may name another configuration. */
void config_fetch_check_soon(struct config_txn *txn);
/* Validates and stages the text in a witness's reply, if it is the one that is being fetched. */
void config_fetch_on_witness_reply(struct config_txn *txn, const struct hb_config_reply *reply);

/* agent/daemon/api/config_witness.c: keeps the witness's copy of the configuration current. */
void config_witness_run_timers(struct config_txn *txn, ha_time now);
/* Has the copy checked at once, because the configuration or the cluster keys have changed. */
void config_witness_recheck(struct config_txn *txn);
void config_witness_on_reply(struct config_txn *txn, const struct hb_config_reply *reply,
			     ha_time now);
/* Returns the witness without the cluster key if its heartbeats arrive, or else NODE_NONE. */
uint8_t config_witness_find_reachable(const struct config_txn *txn, ha_time now,
				      struct core_peer_info *ret_info);

/* ---- agent/daemon/api/config_version.c ---- */

/* Adds a configuration that this node runs, or is about to run, to its history. */
void config_version_store(struct config_txn *txn, const char *text, uint64_t generation,
			  uint64_t hash, uint64_t wall_us);

#endif
