/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_OCF_ROLES_H
#define HF_INCLUDE_OCF_ROLES_H

/*
 * Between holdfastd and holdfast-ocf, which runs OCF agents on all nodes (docs/roles.md).
 *
 *   holdfast-ocf --step start|stop|promote|demote|tend|tend-stopped AGENT
 *   holdfast-ocf --keep     merges the values of its input into those of this node, and prints all
 *
 * Both have the variables below; a step has those of its agent, too.
 */

#define OCF_ROLES_PROGRAM "holdfast-ocf"

#define OCF_ENV_RESOURCE "OCF_RESOURCE_INSTANCE"
#define OCF_ENV_STATE	 "HOLDFAST_STATE_DIRECTORY"
#define OCF_ENV_RUN	 "HOLDFAST_RUN_DIRECTORY"
/* of a step */
#define OCF_ENV_SOCKET	   "HOLDFAST_SOCKET"
#define OCF_ENV_NODE	   "OCF_RESKEY_CRM_meta_on_node"
#define OCF_ENV_NODES	   "HOLDFAST_NODES" /* of its group, with spaces between them */
#define OCF_ENV_PROMOTABLE "OCF_RESKEY_CRM_meta_promotable"
#define OCF_ENV_MONITOR	   "HOLDFAST_MONITOR_MS"
#define OCF_ENV_WAIT_REASON	   "HOLDFAST_WAITS" /* the reason that the last tending gave */

/* Before the reason of a failure, on standard error. */
#define OCF_REASON "ocf-exit-reason:"

#define OCF_VALUES_MAX (30U * 1024) /* bytes of one resource; quoted, they fit into a call */

/* How tending ends (rule G48). Any other exit status: the instance has failed. */
enum reconcile_result {
	RECONCILE_READY = 0,
	RECONCILE_NO_PROMOTION = 100,
	RECONCILE_NO_START, /* nor promotion */
	RECONCILE_UNKNOWN,	 /* nothing new is known */
};

#endif
