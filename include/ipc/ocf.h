/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_IPC_OCF_H
#define HF_IPC_OCF_H

/*
 * The interface between holdfastd and holdfast-ocf, which runs OCF agents as clones
 * (docs/design/clones.md).
 *
 *   holdfast-ocf --step start|stop|promote|demote|tend|tend-stopped AGENT [CHECK [ARGUMENT...]]
 *   holdfast-ocf --keep
 *
 * The steps "tend" and "tend-stopped" reconcile a running and a stopped instance. CHECK is the
 * replication check (G82).
 *
 * --keep merges the attributes on standard input into this node's attributes, and prints
 * them all. Both forms get the variables below. A step also gets the variables of its OCF agent.
 */

#include "include/log_position.h"

#include <jansson.h>

#define OCF_ROLES_PROGRAM "holdfast-ocf"

#define OCF_ENV_RESOURCE "OCF_RESOURCE_INSTANCE"
#define OCF_ENV_STATE	 "HOLDFAST_STATE_DIRECTORY"
#define OCF_ENV_RUN	 "HOLDFAST_RUN_DIRECTORY"
/* The following variables are set only for --step. */
#define OCF_ENV_SOCKET	   "HOLDFAST_SOCKET"
#define OCF_ENV_NODE	   "OCF_RESKEY_CRM_meta_on_node"
#define OCF_ENV_NODES	   "HOLDFAST_NODES" /* the nodes of the group, separated by spaces */
#define OCF_ENV_PROMOTABLE "OCF_RESKEY_CRM_meta_promotable"
#define OCF_ENV_MONITOR	   "HOLDFAST_MONITOR_MS"
#define OCF_ENV_RATIO	   "HOLDFAST_TIMEOUT_RATIO"
/* How long a silent instance is tolerated if it is idle, and if it is working (G89). */
#define OCF_ENV_HANG_TIMEOUT "HOLDFAST_HANG_TIMEOUT_MS"
#define OCF_ENV_BUSY_TIMEOUT "HOLDFAST_BUSY_TIMEOUT_MS"
/*
 * The program, if any, that is run with "before-start", "after-start" or "after-promote" (G88), and
 * with "keep-stopped" or "keep-running" (G90).
 */
#define OCF_ENV_HOOK "HOLDFAST_HOOK"
/* For the last two: the position with which the instance's successor was promoted. */
#define OCF_ENV_SUCCESSOR "HOLDFAST_SUCCESSOR"
/*
 * The reason, if any, that the previous periodic check gave for delaying the instance's start or
 * promotion.
 */
#define OCF_ENV_WAIT_REASON "HOLDFAST_WAITS"

/* Prefix of the line on standard error that gives the reason for a failure. */
#define OCF_REASON "ocf-exit-reason:"

/*
 * The reply to OcfGetContext. It is independent of the status, and has no text for display.
 *
 *   self, group      the names of this node and of the resource's group
 *   epoch            the epoch of the view; 0 without a view or a lease
 *   maintenance      the group or this node is in maintenance mode
 *   checked          the clone has a replication check
 *   members, absent  the members of the view, and the other nodes except the group's owner
 *   nodes            the nodes of the group
 *   available        the members that could be assigned the group once their instance is ready
 *   failed_on        the nodes on which the group has failed
 *   blocked          the nodes with an unmet prerequisite
 *   active           the members that run an instance, in any role
 *   promoting, promoted, demoting
 *                    the node in that state; at most one of these keys is present
 *   record           null unless the clone is promotable, or else struct core_clone_record with
 *                    the keys in_sync, last_owner, acknowledged, required, maybe_stale, forced,
 *                    committed and may_promote, and with unused: it knows of no primary so far
 */

/* The kinds of OcfReport. */
#define OCF_REPORT_PUBLISHED "published" /* The primary has sent this sequence number (G83). */
#define OCF_REPORT_STORED    "stored"	 /* Only the listed nodes have stored it (G71). */
#define OCF_REPORT_VERIFIED  "verified"	 /* This replica is in sync with it (G84). */
#define OCF_REPORT_DISCARDED "discarded" /* The text says what a failover has discarded (G90). */

/* In JSON, the sequence number of a clone's attributes is [epoch, counter]. */
static inline json_t *ocf_sequence_to_json(struct log_position sequence)
{
	return json_pack("[I, I]", (json_int_t)sequence.timeline, (json_int_t)sequence.lsn);
}

/*
 * Reads a sequence number from the field `name`. A missing or malformed number is zero. As in the
 * core, only the lower 32 bits of the epoch count. The others hold a calendar time (X11).
 */
static inline struct log_position ocf_sequence_from_json(const json_t *object, const char *name)
{
	const json_t *pair = json_object_get(object, name);
	json_int_t epoch = json_integer_value(json_array_get(pair, 0)),
		   counter = json_integer_value(json_array_get(pair, 1));

	if (epoch <= 0 || counter < 0)
		return (struct log_position){0};
	return (struct log_position){.timeline = (uint32_t)epoch, .lsn = (uint64_t)counter};
}

/* A permanent attribute of the whole cluster: no primary has been chosen since a restore (BK8). */
#define OCF_ATTR_RESTORED "@restored"
/* The permanent attributes of a restored node. With epoch 0, every real write supersedes them. */
#define OCF_RESTORED_VALUES \
	"{\"era\":0,\"values\":{\"forever//" OCF_ATTR_RESTORED "\":[0,0,\"1\"]}}"

/*
 * The maximum size of one resource's attributes, in bytes. The limit ensures that the attributes
 * fit into one RPC after quoting.
 */
#define OCF_VALUES_MAX (30U * 1024)

/* The exit status of a promotion that has failed without a fault of the agent (G16b). */
#define OCF_PROMOTION_REFUSED 99

/*
 * Exit statuses of a reconciliation, the periodic check and repair of a clone instance (G48). Any
 * other status means that the instance has failed.
 */
enum reconcile_result {
	RECONCILE_READY = 0,
	RECONCILE_NO_PROMOTION = 100,
	RECONCILE_NO_START,	/* neither start nor promotion is allowed */
	RECONCILE_UNKNOWN,	/* inconclusive; the previous result stands */
	RECONCILE_STORAGE_FULL, /* ready, but the instance or a member cannot write (G82, G87) */
	RECONCILE_SILENT,	/* not ready, and reported even for a promoted instance (G89) */
};

#endif
