/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_OCF_PROMOTION_H
#define HF_AGENT_DRIVERS_OCF_PROMOTION_H

/*
 * Compares the instances of a clone by their positions and promotion scores (G76, G77, G85). The
 * core decides which nodes may be promoted at all; this module can only narrow that choice. It does
 * no I/O.
 */

#include "agent/drivers/ocf/attrs.h"
#include "agent/drivers/ocf/position.h"

#define SCORE_PREFIX "master-" /* followed by the resource name */

struct ocf_context {
	const char *resource;
	/* the reply to OcfGetContext (include/ipc/ocf.h); NULL: there was none */
	const json_t *status;
	const json_t *values;
};

/* Returns the epoch of the view, or 0 without a view or a lease. */
json_int_t ocf_view_epoch(const struct ocf_context *ctx);
bool ocf_is_member(const struct ocf_context *ctx, const char *node);
/* Returns the name of the node on which the resource is fully promoted, or "" if there is none. */
const char *ocf_promoted_node(const struct ocf_context *ctx);
bool ocf_is_demoting(const struct ocf_context *ctx, const char *node);
/* Returns the name of the node on which a promotion is in progress, or "". */
const char *ocf_promoting_node(const struct ocf_context *ctx);
/* Returns whether the node runs an instance of the clone, in any role. */
bool ocf_is_instance_active(const struct ocf_context *ctx, const char *node);

/* Returns the core's record of the clone, or NULL if there is none. */
const json_t *ocf_core_record(const struct ocf_context *ctx);
/* Whether the core has removed the node from the in-sync set (G75). False if that is unknown. */
bool ocf_is_behind(const struct ocf_context *ctx, const char *node);
/* Whether the clone was last assigned to the node. */
bool ocf_is_last_owner(const struct ocf_context *ctx, const char *node);
/* Whether the attributes have everything that the core knows to have been published (G72). */
bool ocf_attrs_reach_record(const struct ocf_context *ctx);

/*
 * A recent replication position of the last primary. Every later primary must have all writes up to
 * this position (G83).
 */
struct position_record {
	char node[ATTR_NAME_MAX];
	bool final;    /* The position was read after the demotion, so no write has followed it. */
	bool outdated; /* The primary may have continued for any time without recording. */
	struct position position;
};
/*
 * Reads the position record, or returns false if there is none. A malformed record yields a
 * position that no node can have reached.
 */
bool ocf_get_position_record(const struct ocf_context *ctx, struct position_record *ret);
/* Advances the sequence number if the record changes. */
void ocf_set_position_record(json_t *values, const char *node, bool final, const char *position,
			     json_int_t epoch);
/* Stores `record` again, marked as outdated. */
void ocf_set_outdated_record(json_t *values, const struct position_record *record,
			     json_int_t epoch);

/* What the published position of a node says about its data, from worst to best (G85). */
enum data_evidence {
	DATA_UNREPORTED,
	DATA_STALE,
	DATA_UNRECORDED, /* There is no record to compare with. */
	DATA_PRESUMED,	 /* The positions cannot be compared, but the node was the last primary. */
	DATA_VERIFIED,	 /* The node has reached the recorded position. */
	DATA_COMPLETE	 /* The node has reached the last primary's final position. */
};
enum data_evidence ocf_get_data_evidence(const struct ocf_context *ctx, const char *node);
/* Returns a member that may have the newest data but has not published its position, or NULL. */
const char *ocf_find_unreported_node(const struct ocf_context *ctx);
/* Returns a candidate whose data are newer or better verified than the data on `node`, or NULL. */
const char *ocf_find_newer_candidate(const struct ocf_context *ctx, const char *node);

enum promotability {
	PROMOTABLE,
	UNPROMOTABLE_BANNED,
	UNPROMOTABLE_STOPPED,
	UNPROMOTABLE_RESTORED,
	UNPROMOTABLE_BEHIND,
	UNPROMOTABLE_UNINFORMED, /* The core's record or the attributes may be out of date. */
	UNPROMOTABLE_POSITION,	 /* The node is not known to have reached the recorded position. */
	UNPROMOTABLE_NO_SCORE,
	UNPROMOTABLE_LOW_SCORE
};
/* Returns PROMOTABLE if the node may be promoted, and otherwise the reason why not (G76). */
enum promotability ocf_check_promotability(const struct ocf_context *ctx, const char *node);
bool ocf_has_admin_override(const struct ocf_context *ctx, const char *node);
/*
 * Returns a node that should be promoted instead of `node`, or NULL (G77). `failed` means that
 * `node` was promoted and has failed. If `include_blocked` is set, nodes with an unmet prerequisite
 * count too, because the prerequisite may be met soon.
 */
const char *ocf_find_better_candidate(const struct ocf_context *ctx, const char *node, bool failed,
				      bool include_blocked);

/*
 * Returns a node that can serve the data without `node`, or NULL (G89). For the primary, that is a
 * replica that is in sync and could take over. For a replica, it is the primary, if that answers.
 * Only the status is used.
 */
const char *ocf_find_intact_instance(const struct ocf_context *ctx, const char *node);

#endif
