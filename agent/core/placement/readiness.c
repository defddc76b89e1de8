/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The gate for planned actions: a group that serves is not sent to a node that would serve
 * something else, or nothing (G120). The daemon reports what it knows about each standby.
 */
#include "agent/core/state.h"

void readiness_on_report(struct core *c, const struct core_event *event)
{
	if (event->hold.group >= c->cfg.n_groups || event->hold.node >= c->cfg.n_nodes ||
	    event->hold.kind >= HOLD_COUNT_)
		return;
	c->groups.entries[event->hold.group].holds[event->hold.node] = event->hold.kind;
	core_set_pending(c, TODO_PLACE);
}

/* A group that does not serve has nothing to lose by a move. */
static bool is_serving(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];

	return record->target_state == TARGET_ONLINE &&
	       node_mask_has(local_hb(c)->installed.members, record->owner) &&
	       c->peers[record->owner].groups[group].state == GROUP_ONLINE &&
	       !placement_has_unmet_prereq(c, group, record->owner);
}

struct hold readiness_find_hold(const struct core *c, uint16_t group, uint8_t target)
{
	struct hold worst = {.kind = HOLD_NONE};

	if (target == NODE_NONE || !is_serving(c, group))
		return worst;
	colocation_for_each (g, c, group) {
		uint8_t kind = c->groups.entries[g].holds[target];

		if (kind > worst.kind && c->desired.groups[g].owner != target && is_serving(c, g))
			worst = (struct hold){.kind = kind, .group = g, .node = target};
	}
	return worst;
}
