/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_RESOURCE_OCF_PROMOTION_H
#define HF_AGENT_RESOURCE_OCF_PROMOTION_H

/*
 * Pure decisions based on the attributes and the status of holdfastd: whether the attributes are
 * current, and which node may be promoted (G72, G76, G77).
 */

#include "agent/resource/ocf/attrs.h"

#define SCORE_PREFIX "master-" /* followed by the resource name */

struct ocf_context {
	const char *resource;
	const json_t *status; /* from OcfLook; NULL: holdfastd did not reply */
	const json_t *values;
};

/* Returns the epoch of the view, or 0 without a view or a lease. */
json_int_t ocf_view_epoch(const struct ocf_context *s);
bool ocf_is_member(const struct ocf_context *s, const char *node);
const json_t *ocf_group_status(const struct ocf_context *s);
/* Returns the node on which the promotion is complete, or "". */
const char *ocf_promoted_node(const struct ocf_context *s);
bool ocf_is_demoting(const struct ocf_context *s, const char *node);
/* Whether the node runs an instance, in any role. */
bool ocf_is_instance_active(const struct ocf_context *s, const char *node);

/*
 * Whether the merged attributes of all members are current, which means that no view can have
 * written without a member knowing it (G72). `informed` names the members whose own attributes were
 * current at some time. The status may contain "disk_epoch" from OcfExchange.
 */
bool ocf_attrs_are_current(const struct ocf_context *s, const json_t *informed);
/* Whether the attributes were already found to be current in the present view. */
bool ocf_attrs_still_current(const struct ocf_context *s);

enum promotability {
	PROMOTABLE,
	UNPROMOTABLE_BANNED,
	UNPROMOTABLE_STOPPED,
	UNPROMOTABLE_BEHIND,
	UNPROMOTABLE_NO_SCORE,
	UNPROMOTABLE_LOW_SCORE
};
/* Whether the node may be promoted. The attributes must be current (G76). */
enum promotability ocf_check_promotability(const struct ocf_context *s, const char *node);
bool ocf_has_admin_override(const struct ocf_context *s, const char *node);
/*
 * Returns a node that should be promoted instead of `node`, or NULL (G77). `failed`: `node` was
 * promoted and has failed. `include_blocked`: also consider nodes with an unmet prerequisite, which
 * may be about to clear.
 */
const char *ocf_find_better_candidate(const struct ocf_context *s, const char *node, bool failed,
				      bool include_blocked);

#endif
