/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_API_CONFIG_PROPOSAL_H
#define HF_AGENT_DAEMON_API_CONFIG_PROPOSAL_H

/*
 * Evaluates a new configuration on this node (C4, J7 to J9). A real change and a dry run share
 * these functions, so they only read the daemon's state (C11).
 */

#include "agent/daemon/context.h"
#include "agent/daemon/worker_client.h"

#include <jansson.h>

#define CONFIG_CHECK_TIMEOUT_US (30 * USEC_PER_SEC)

struct config_txn;

struct config_proposal {
	struct config *config;
	char *text;	  /* with this node's local settings */
	char *reasons;	  /* why the change requires a cluster stop, one reason per line */
	bool restart;	  /* the change requires a cluster stop */
	bool hot_restart; /* the change requires a hot restart (J7) */
	bool removes_us;  /* the change removes this node (J8) */
};

/*
 * Parses a text that has passed the worker's "check" job, and checks it against this node. Returns
 * 0, -EINVAL with the reasons in `report`, or -ENOMEM. After a success, the caller frees *ret.
 */
_must_check_ int config_proposal_load(const struct config_txn *txn, const char *text,
				      struct config_report *report, struct config_proposal *ret);
void config_proposal_free(struct config_proposal *p);
/*
 * Starts the checks that may block. `job` has the callback, and the arguments "try" or "keep
 * DIRECTORY". Returns the result of worker_submit_job(), or -ENOMEM.
 */
_must_check_ int config_proposal_submit(const struct config_txn *txn,
					const struct config_proposal *p, struct worker_job job);
/* Adds a warning if the local file has manual edits that the proposal would overwrite (C9). */
void config_proposal_warn_of_edits(const struct config_txn *txn, const struct config_proposal *p,
				   struct config_report *report);

/* Whether the cluster has agreed on `config`, and this node has yet to apply it. */
bool config_proposal_is_agreed(const struct daemon_context *ctx, const struct config *config);

/* Return a new reply of ConfigPrepare for a valid or an invalid text, or NULL if out of memory. */
json_t *config_proposal_to_json(const struct config_txn *txn, const struct config_proposal *p,
				const struct config_report *report);
json_t *config_proposal_errors_to_json(const struct config_report *report);
/* Adds the worker's findings to such a reply. On an error, clears "hash" and returns false. */
bool config_proposal_add_problems(json_t *prepared, const char *found);

#endif
