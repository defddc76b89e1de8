/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The snapshot's label on the witness itself (docs/design/witness.md, WT5). The witness has no
 * groups, so the rules that depend on records read the label instead.
 */
#include "agent/core/state.h"

/* The least time between two writes that save only stamps and WAL positions, as on a data node. */
#define SAVE_INTERVAL_US USEC_PER_SEC

void label_update(struct core *c)
{
	const struct snapshot_label *label = &c->witness.label;

	if (record_version_compare(&label->cluster.version, &c->desired.cluster.version) > 0)
		cluster_merge_record(c, label->id.node, &label->cluster, label->ratio_left_us);
	if (!ha_time_reached(label_next_deadline(c), c->now))
		return;
	c->witness.unsaved = false;
	c->witness.saved_at = c->now;
	core_set_pending(c, TODO_PERSIST);
}

ha_time label_next_deadline(const struct core *c)
{
	return c->witness.unsaved ? ha_time_add(c->witness.saved_at, SAVE_INTERVAL_US)
				  : HA_TIME_NEVER;
}
