/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_OCF_JUDGE_H
#define HF_OCF_JUDGE_H

/* What follows from the values and the status of holdfastd (rules G72, G76, G77). Pure. */

#include "ocf/values.h"

#define SCORE_PREFIX "master-" /* before the name of the resource */

struct ocf_context {
	const char *resource;
	const json_t *status; /* from OcfLook; NULL: holdfastd does not answer */
	const json_t *values;
};

/* 0: there is no view, or no lease. */
json_int_t ocf_view_epoch(const struct ocf_context *s);
bool ocf_is_member(const struct ocf_context *s, const char *node);
const json_t *ocf_group_status(const struct ocf_context *s);
/* Where the promotion is complete; "": nowhere. */
const char *ocf_promoted_node(const struct ocf_context *s);
bool ocf_is_demoting(const struct ocf_context *s, const char *node);
/* Its instance runs, in whatever role. */
bool ocf_is_instance_active(const struct ocf_context *s, const char *node);

/* Rule G72, of the merged values of all members. `knowing`: the names of those whose own had been
 * current at some time. The status may have "disk_epoch" of OcfExchange. */
bool ocf_attrs_are_current(const struct ocf_context *s, const json_t *informed);
/* They were found to be so in this very view. */
bool ocf_attrs_still_current(const struct ocf_context *s);

enum promotability { PROMOTABLE, UNPROMOTABLE_BANNED, UNPROMOTABLE_STOPPED, UNPROMOTABLE_BEHIND, UNPROMOTABLE_NO_SCORE, UNPROMOTABLE_LOW_SCORE };
/* Rule G76, of current values. */
enum promotability ocf_check_promotability(const struct ocf_context *s, const char *node);
bool ocf_has_admin_override(const struct ocf_context *s, const char *node);
/* Rule G77: another one that is to be promoted rather than `node`; NULL: none. `fell`: it was
 * promoted, and has failed. `patient`: also one that has an obstacle, which may be about to go. */
const char *ocf_find_better_candidate(const struct ocf_context *s, const char *node, bool failed, bool include_blocked);

#endif
