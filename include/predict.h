/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_PREDICT_H
#define HF_PREDICT_H

/* What would happen if a node failed or stopped (docs/design/operations.md, G95 and G96). */

#include "include/core.h"

enum node_loss { LOSS_CRASH, LOSS_CLEAN_STOP };

/* Why a group would not serve its clients after the loss of a node. */
enum outage_cause {
	OUTAGE_NONE,
	OUTAGE_NOT_PLACED,    /* The scheduler assigns no node; see `blocked`. */
	OUTAGE_FAILED_BEFORE, /* Only nodes on which it has failed remain (G16b, G20). */
	OUTAGE_FAILED_PROBE,  /* A resource may already run on a member (G22b). */
	OUTAGE_NO_LINK,	      /* The next owner has no link to the clients (G16). */
	/* The scheduler has a node for the group in the remaining cases. */
	OUTAGE_UNCONFIRMED,   /* An absent node cannot be confirmed down (G3). */
	OUTAGE_NO_TIEBREAKER, /* Half of the votes remain, but their tie-breaker does not work. */
	OUTAGE_NO_MAJORITY,
	OUTAGE_CAUSE_COUNT_
};

/* Why a clean stop should be postponed, even if the group would keep running. */
enum stop_risk {
	RISK_NONE,
	RISK_BLOCKED_COMMITS, /* U33 */
	RISK_LAST_REPLICA,    /* U15a */
	RISK_NOT_IN_SYNC,     /* G80 */
	RISK_UNVERIFIED,      /* G80 */
	RISK_IN_TRANSITION,   /* The group is starting or stopping, and may need the node. */
	RISK_MAINTENANCE,     /* O8 */
	RISK_WARNING,	      /* The next owner reports that a start may fail (G16a). */
	RISK_HELD,	      /* The next owner is not ready (G120). */
	RISK_WEAK_ARBITER,    /* The next owner reaches the arbiter less reliably (A22). */
};

struct group_prediction {
	uint8_t node;	    /* the owner afterwards; NODE_NONE if `outage` is set */
	uint8_t outage;	    /* enum outage_cause; OUTAGE_NONE for a group that has no owner now */
	uint8_t risk;	    /* enum stop_risk, for LOSS_CLEAN_STOP only */
	uint8_t blocked;    /* enum group_block; GROUP_BLOCK_NONE if no node is available */
	uint16_t waits_for; /* the group that this group would wait for, or UINT16_MAX */
};

struct prediction {
	uint8_t quorum;	      /* OUTAGE_NONE, OUTAGE_NO_TIEBREAKER or OUTAGE_NO_MAJORITY */
	node_mask slow_nodes; /* other nodes that respond too late to be relied on (L21, K11) */
	struct group_prediction groups[GROUPS_MAX];
};

/* Whether the group's last start on a node has failed, although its mark has expired (G16b). */
static inline bool group_last_start_failed(const struct group_observed *observed)
{
	return observed->halted && !observed->failed_attempt && observed->unmet_prereq != PREREQ_OK;
}

/*
 * Predicts the loss of each member `n` in ret[n], and leaves the other entries unchanged. It copies
 * the core, so it is too slow for the daemon's loop. `scratch` belongs to the caller, and has
 * core_predict_size() bytes that are aligned as by malloc() and need no initial value.
 */
void core_predict(const struct core *core, enum node_loss loss, void *scratch,
		  struct prediction ret[static NODES_MAX]);
size_t core_predict_size(void);

/*
 * Describes `node` as a heartbeat with all records, which point into the core. The header has only
 * what a simulation needs; `released` names the absent nodes that are confirmed down. Returns false
 * if the node is unreachable.
 */
bool core_get_report(const struct core *core, uint8_t node, struct heartbeat *ret);

/* The results of core_get_report() on one member. */
struct cluster_snapshot {
	struct core_config config; /* Gives the meaning of all indexes. `self` is in `up`. */
	node_mask up;		   /* the nodes that have a report */
	struct heartbeat_header headers[NODES_MAX];
	struct heartbeat_records records[NODES_MAX];
};

/*
 * Creates the core of node config->self as it is in the snapshot, with a new lease. Objects are
 * matched by name, so `config` may differ from the snapshot's. Returns -ENOENT if the node has no
 * report. Ownership and other errors are as for core_new().
 */
_must_check_ int core_new_simulated(const struct core_config *config,
				    const struct cluster_snapshot *snapshot, ha_time now,
				    struct core **ret);

#endif
