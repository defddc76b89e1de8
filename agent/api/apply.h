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

#define APPLY_TEXT_MAX (1024 * 1024)
#define APPLY_PROBLEM  200
#define APPLY_MAY_STILL_RUN                                                                 \
	"a node that is removed may still run groups. Stop it, or confirm that it is off: " \
	"holdfast fence confirm NODE"
#define APPLY_PENDING_US (10 * 60 * USEC_PER_SEC) /* kept for so long without an agreement */

enum apply_state { APPLY_NONE, APPLY_KEEPING, APPLY_READY };

/* What came of keeping a text. `found`: see "keep" in files.h. */
typedef void (*apply_kept_fn)(void *userdata, bool ok, const char *found);

struct apply {
	struct host *host;
	struct files *files;
	const struct net *net; /* set by who made it */
	bool lasts;	       /* by loop.c: what runs here would outlive this process (K16) */

	/* in force */
	char path[PATH_MAX]; /* of the configuration file */
	char *text;	     /* of host->config */
	uint64_t generation; /* 0: it was not applied by command */
	uint64_t wall_us;    /* when it was applied; if not by command: when the file was written */
	uint64_t generation_max; /* ever applied here */

	/* changed by hand */
	char *former; /* the text that was in force before; NULL: not known */
	sd_event_source *watch;
	ha_time look_at;    /* when the file is read again */
	uint64_t file_hash; /* of what the file says; 0: it has errors */
	bool edited;	    /* by hand: it says something else than what is in force */

	/* to be applied */
	enum apply_state state;
	struct config *pending;
	char *pending_text;
	char *pending_reasons;	 /* why all have to stop for it, a line each */
	bool pending_restart;	 /* there are such */
	bool pending_successor;	 /* the next process takes it, and goes on (J7) */
	bool pending_removes_us; /* this node is not in it any more (J8) */
	unsigned int keeps;	 /* jobs on their way to the disk */
	bool given_up;		 /* by who brought it: nobody can agree on it now */
	ha_time pending_until;
	apply_kept_fn kept;
	void *kept_userdata;

	/* agreed */
	bool due;
	uint64_t due_generation, due_hash;
	ha_time due_at; /* tried next */

	/* being written to the file */
	bool install_due, installing;
	bool install_managed; /* what people write in the file stays as it is there */
	ha_time install_at;
	uint64_t install_wall_us;
	bool handing_on; /* it is written for a successor */
	apply_kept_fn installed;
	void *installed_userdata;

	ha_time again_at; /* then the agent starts again with what was installed */

	/* being fetched */
	bool fetching;
	uint8_t fetch_from;
	uint64_t fetch_hash, fetch_generation, fetch_pause_us;
	ha_time fetch_at;

	char problem[APPLY_PROBLEM]; /* why this node does not have what the cluster agreed on */
	uint64_t problem_said;	     /* generation of it that an event was written for */
};

struct apply_config {
	struct host *host;
	struct files *files;
	const char *path; /* of the configuration file */
};

/* At the start, when files may be waited for. `text`: of host->config; it is taken over. */
_must_check_ int apply_new(const struct apply_config *config, char *text, struct apply **ret);
struct apply *apply_free(struct apply *apply);
/* The core is there: what was kept from the last run is told. */
void apply_started(struct apply *apply);

/*
 * A text that is to be applied, and has passed "check" of files.h: 0 and apply->pending, being
 * kept; `kept` follows. -EINVAL: `report` says why; -EBUSY: another one is being kept, or is agreed
 * on; -errno. A former one that was only ready is replaced.
 */
_must_check_ int apply_prepare(struct apply *apply, const char *text, struct config_report *report,
			       apply_kept_fn kept, void *userdata);
void apply_forget(struct apply *apply);

/* CORE_ACTION_CONFIG. */
void apply_action(struct apply *apply, const struct core_action *action);
/* True: what the cluster has agreed on can be put in the place of what is in force, now. */
_must_check_ bool apply_is_due(const struct apply *apply, ha_time now);
/*
 * What is due has to be taken by a successor: writes it to the file first. True: it is there, and
 * this process may end.
 */
_must_check_ bool apply_hand_on(struct apply *apply, ha_time now);
/* The change is made: host->config is what was apply->pending. */
void apply_done(struct apply *apply, ha_time now);
/* The configuration could not be installed: it is tried again. */
void apply_failed(struct apply *apply, ha_time now, const char *why);

ha_time apply_deadline(const struct apply *apply);
/* True: the agent is to start again, with what was installed. */
_must_check_ bool apply_dispatch(struct apply *apply, ha_time now);

/*
 * Whether a node can take `config` as far as that changes or removes resources (rule C4).
 * Else `why` says what has to stop first. `leave`: also if a resource is removed that did not stop,
 * which may go on running.
 */
_must_check_ bool apply_can_take(const struct host *host, const struct config *config, uint8_t node,
				 bool leave, char why[APPLY_PROBLEM]);

/* Why a configuration is not applied: in the status, and an event once for each generation and
 * reason. */
void apply_problem(struct apply *apply, uint64_t generation, uint64_t hash, const char *why);
/* fetch.c: fetches what the cluster has agreed on, if it is newer than what is here. */
#define APPLY_LOOK_US USEC_PER_SEC
void apply_look_for_newer(struct apply *apply, ha_time now);

#endif
