/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_API_APPLY_H
#define HF_AGENT_API_APPLY_H

/*
 * Another configuration for an agent that runs (docs/operations.md, C1 to C4). A text comes from a
 * client (config.c), or by its hash from a peer (fetch.c); it is checked, kept on disk as
 * `config.pending` and told to the core as ready. When the cluster has agreed on it, swap.c
 * puts it in the place of the one in force, and then it is written to the configuration file.
 *
 *   none --prepare, fetch--> keeping --on disk--> ready --agreed--> due --swap--> none, installing
 *                               |                   |               | ^
 *                               +---- failed -------+-- forgotten   +-+ something still runs
 */

#include "agent/host.h"

#include <limits.h>

#define CONFIG_TXN_TEXT_MAX (1024 * 1024)
#define CONFIG_TXN_ERROR_SIZE  200
#define CONFIG_TXN_MAY_STILL_RUN                                                                 \
	"a node that is removed may still run groups. Stop it, or confirm that it is off: " \
	"holdfast fence confirm NODE"
#define CONFIG_TXN_PENDING_US (10 * 60 * USEC_PER_SEC) /* kept for so long without an agreement */

enum config_txn_state { CONFIG_TXN_NONE, CONFIG_TXN_SAVING, CONFIG_TXN_READY };

/* What came of keeping a text. `found`: see "keep" in files.h. */
typedef void (*config_txn_done_fn)(void *userdata, bool ok, const char *found);

struct config_txn {
	struct daemon_context *ctx;
	struct worker_client *files;
	const struct net *net; /* set by who made it */
	bool survives_restart;	       /* by loop.c: what runs here would outlive this process (K16) */

	/* in force */
	char path[PATH_MAX]; /* of the configuration file */
	char *text;	     /* of host->config */
	uint64_t generation; /* 0: it was not applied by command */
	uint64_t wall_us;    /* when it was applied; if not by command: when the file was written */
	uint64_t generation_max; /* ever applied here */

	/* changed by hand */
	char *previous_text; /* the text that was in force before; NULL: not known */
	sd_event_source *watch;
	ha_time file_check_at;    /* when the file is read again */
	uint64_t file_hash; /* of what the file says; 0: it has errors */
	bool edited;	    /* by hand: it says something else than what is in force */

	/* to be applied */
	enum config_txn_state state;
	struct config *pending;
	char *pending_text;
	char *pending_reasons;	 /* why all have to stop for it, a line each */
	bool pending_restart;	 /* there are such */
	bool pending_hot_restart;	 /* the next process takes it, and goes on (J7) */
	bool pending_removes_us; /* this node is not in it any more (J8) */
	unsigned int n_saving;	 /* jobs on their way to the disk */
	bool abandoned;		 /* by who brought it: nobody can agree on it now */
	ha_time pending_until;
	config_txn_done_fn on_saved;
	void *on_saved_userdata;

	/* agreed */
	bool due;
	uint64_t due_generation, due_hash;
	ha_time due_at; /* tried next */

	/* being written to the file */
	bool install_due, installing;
	bool install_managed; /* what people write in the file stays as it is there */
	ha_time install_at;
	uint64_t install_wall_us;
	bool installed_for_restart; /* it is written for a successor */
	config_txn_done_fn on_installed;
	void *on_installed_userdata;

	ha_time reexec_at; /* then the agent starts again with what was installed */

	/* being fetched */
	bool fetching;
	uint8_t fetch_from;
	uint64_t fetch_hash, fetch_generation, fetch_pause_us;
	ha_time fetch_at;

	char problem[CONFIG_TXN_ERROR_SIZE]; /* why this node does not have what the cluster agreed on */
	uint64_t problem_generation;	     /* generation of it that an event was written for */
};

struct config_txn_params {
	struct daemon_context *ctx;
	struct worker_client *files;
	const char *path; /* of the configuration file */
};

/* At the start, when files may be waited for. `text`: of host->config; it is taken over. */
_must_check_ int config_txn_new(const struct config_txn_params *config, char *text, struct config_txn **ret);
struct config_txn *config_txn_free(struct config_txn *apply);
/* The core is there: what was kept from the last run is told. */
void config_txn_start(struct config_txn *apply);

/*
 * A text that is to be applied, and has passed "check" of files.h: 0 and apply->pending, being
 * kept; `kept` follows. -EINVAL: `report` says why; -EBUSY: another one is being kept, or is agreed
 * on; -errno. A former one that was only ready is replaced.
 */
_must_check_ int config_txn_set_pending(struct config_txn *apply, const char *text, struct config_report *report,
			       config_txn_done_fn on_saved, void *userdata);
void config_txn_discard(struct config_txn *apply);

/* CORE_ACTION_CONFIG. */
void config_txn_on_agreed(struct config_txn *apply, const struct core_action *action);
/* True: what the cluster has agreed on can be put in the place of what is in force, now. */
_must_check_ bool config_txn_is_due(const struct config_txn *apply, ha_time now);
/*
 * What is due has to be taken by a successor: writes it to the file first. True: it is there, and
 * this process may end.
 */
_must_check_ bool config_txn_prepare_restart(struct config_txn *apply, ha_time now);
/* The change is made: host->config is what was apply->pending. */
void config_txn_complete(struct config_txn *apply, ha_time now);
/* The configuration could not be installed: it is tried again. */
void config_txn_retry_later(struct config_txn *apply, ha_time now, const char *errmsg);

ha_time config_txn_deadline(const struct config_txn *apply);
/* True: the agent is to start again, with what was installed. */
_must_check_ bool config_txn_run_timers(struct config_txn *apply, ha_time now);

/*
 * Whether a node can take `config` as far as that changes or removes resources (rule C4).
 * Else `why` says what has to stop first. `leave`: also if a resource is removed that did not stop,
 * which may go on running.
 */
_must_check_ bool config_txn_node_can_apply(const struct daemon_context *ctx, const struct config *config, uint8_t node,
				 bool leave_running, char errmsg[CONFIG_TXN_ERROR_SIZE]);

/* Why a configuration is not applied: in the status, and an event once for each generation and
 * reason. */
void config_txn_report_problem(struct config_txn *apply, uint64_t generation, uint64_t hash, const char *errmsg);
/* fetch.c: fetches what the cluster has agreed on, if it is newer than what is here. */
#define CONFIG_FETCH_POLL_US USEC_PER_SEC
void config_fetch_if_outdated(struct config_txn *apply, ha_time now);

#endif
