/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Detects a replica of a DRBD volume whose disk was rolled back outside Holdfast
 * (docs/design/volumes.md, U18). DRBD cannot, because it has no position within a data generation.
 *
 * Each replica has a stamp on its own disk, which is a counter that grows while the replica is
 * written. The node publishes a value only after storing it, and all nodes remember the highest
 * value of each replica. A replica whose stamp is lower than that has gone back in time.
 */
#include "agent/core/state.h"

/* Returns the index of the replica on `node` in volume_desired.stamps. */
static unsigned int get_stamp_index(const struct core *c, unsigned int v, unsigned int node)
{
	const struct core_volume_config *cfg = &c->cfg.volumes[v];

	return (node != node_mask_first(cfg->replica_nodes)) != cfg->descending;
}

static uint64_t get_remembered_stamp(const struct core *c, unsigned int v, unsigned int node)
{
	return c->desired.volumes[v].stamps[get_stamp_index(c, v, node)];
}

static bool uses_stamps(const struct core *c, unsigned int v)
{
	return !c->cfg.volumes[v].database && !replicas_is_clone(c, v) &&
	       node_mask_count(c->cfg.volumes[v].replica_nodes) == 2;
}

static bool has_local_replica(const struct core *c, unsigned int v)
{
	return uses_stamps(c, v) && node_mask_has(c->cfg.volumes[v].replica_nodes, c->self);
}

static unsigned int get_other_replica(const struct core *c, unsigned int v, unsigned int node)
{
	return node_mask_first(c->cfg.volumes[v].replica_nodes & ~node_bit(node));
}

/* ---- the cluster's memory (U18a) ---- */

static bool raise_remembered_stamp(struct core *c, unsigned int v, unsigned int index,
				   uint64_t stamp)
{
	if (stamp <= c->desired.volumes[v].stamps[index])
		return false;
	c->desired.volumes[v].stamps[index] = stamp;
	c->replicas.positions_unsaved = true;
	return true;
}

void stamp_merge_record(struct core *c, unsigned int v, const struct volume_desired *record)
{
	for (unsigned int i = 0; i < 2 && uses_stamps(c, v); i++)
		if (raise_remembered_stamp(c, v, i, record->stamps[i]))
			core_set_pending(c, TODO_GROUPS);
}

void stamp_on_peer_record(struct core *c, unsigned int v, unsigned int node,
			  const struct volume_desired *record)
{
	struct local_replica *replica = &c->replicas.entries[v];

	if (!has_local_replica(c, v))
		return;
	if (!node_mask_has(replica->stamps_heard, node) || stamp_is_behind(c, v))
		core_set_pending(c, TODO_GROUPS);
	replica->stamps_heard |= node_bit(node);
	if (node == get_other_replica(c, v, c->self))
		replica->peer_checked_stamp = record->stamps[get_stamp_index(c, v, node)];
}

void stamp_on_witness_snapshot(struct core *c, unsigned int witness)
{
	/* The snapshot has been merged, so the local records have the witness's stamps. */
	for (uint16_t v = 0; v < c->cfg.n_volumes; v++)
		stamp_on_peer_record(c, v, witness, &c->desired.volumes[v]);
}

bool stamp_has_heard_node(const struct core *c, unsigned int node)
{
	for (uint16_t v = 0; v < c->cfg.n_volumes; v++)
		if (has_local_replica(c, v) &&
		    !node_mask_has(c->replicas.entries[v].stamps_heard, node))
			return false;
	return true;
}

/*
 * Stamps are not part of any digest, and a heartbeat may have several parts. An installed view
 * therefore does not prove that the stamps which its members remember have arrived.
 */
static bool has_heard_all_members(const struct core *c, unsigned int v)
{
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members & ~node_bit(c->self))
		if (!node_mask_has(c->replicas.entries[v].stamps_heard, n) &&
		    node_has_same_objects(c, n))
			return false;
	return true;
}

/* ---- the comparison (U18b) ---- */

bool stamp_is_behind(const struct core *c, unsigned int v)
{
	return has_local_replica(c, v) &&
	       c->replicas.entries[v].report.stamp < get_remembered_stamp(c, v, c->self);
}

bool stamp_is_verified(const struct core *c, unsigned int v)
{
	return !stamp_is_behind(c, v) &&
	       (!c->replicas.entries[v].report.stamp || has_heard_all_members(c, v));
}

uint8_t stamp_adjust_replica_state(const struct core *c, unsigned int v)
{
	uint8_t state = c->replicas.entries[v].report.state;

	return stamp_is_behind(c, v) && (replica_is_consistent(state) || state == REPLICA_OUTDATED)
		       ? REPLICA_ROLLED_BACK
		       : state;
}

void stamp_update_local(struct core *c, unsigned int v)
{
	struct local_replica *replica = &c->replicas.entries[v];

	if (!has_local_replica(c, v))
		return;
	/* A node that returns may remember a higher stamp than all others. */
	if (local_hb(c)->installed.epoch)
		replica->stamps_heard &= local_hb(c)->installed.members | local_hb(c)->proposed;
	if (raise_remembered_stamp(c, v, get_stamp_index(c, v, c->self), replica->report.stamp))
		core_set_pending(c, TODO_SEND);
	if (stamp_adjust_replica_state(c, v) == REPLICA_ROLLED_BACK &&
	    c->peers[c->self].volumes[v].replica_state != REPLICA_ROLLED_BACK)
		core_log(c, EVENT_VOLUME_DISK_ROLLBACK, c->self, v);
}

/* ---- repair and override (U18c, U18d) ---- */

/*
 * Returns whether the other replica has every acknowledged write, so that the local one may be
 * overwritten. The other node must have compared its own stamp with the highest one known here,
 * because both disks may have been rolled back.
 */
static bool is_other_replica_intact(const struct core *c, unsigned int v)
{
	const struct volume_desired *record = &c->desired.volumes[v];
	const struct view *view = &local_hb(c)->installed;
	unsigned int other = get_other_replica(c, v, c->self);

	return view->epoch && record->version.epoch == view->epoch &&
	       node_mask_has(record->up_to_date & view->members, other) &&
	       node_has_accepted_view(c, other) && node_has_same_objects(c, other) &&
	       replica_is_consistent(c->peers[other].volumes[v].replica_state) &&
	       has_heard_all_members(c, v) &&
	       c->replicas.entries[v].peer_checked_stamp >= get_remembered_stamp(c, v, other);
}

static enum stamp_action choose_stamp_action(const struct core *c, unsigned int v, bool durable)
{
	const struct volume_desired *record = &c->desired.volumes[v];
	const struct replica_report *report = &c->replicas.entries[v].report;
	bool promoted = node_mask_has(report->promoted, c->self);

	if (!stamp_is_behind(c, v))
		return STAMP_ADVANCE;
	/*
	 * An inconsistent replica, such as a new disk, has nothing to lose. If it is promoted, DRBD
	 * is already filling it from the peer.
	 */
	if (report->state == REPLICA_PARTIAL)
		return promoted ? STAMP_ACCEPT : STAMP_REINITIALIZE;
	if (stamp_adjust_replica_state(c, v) != REPLICA_ROLLED_BACK)
		return STAMP_HOLD;
	/* The stamp cannot be lowered again, so the administrator's choice must not be lost. */
	if (record->force && node_mask_has(record->up_to_date, c->self) && durable &&
	    record->version.epoch == local_hb(c)->installed.epoch)
		return STAMP_ACCEPT;
	/*
	 * This replica may have the only copy of some writes: it may have run alone before the
	 * rollback was noticed, or an administrator may have forced the promotion of its peer. A
	 * record that lists the peer does not rule that out, because a rolled-back state file also
	 * lowers the epoch of the records that were written since (U18c).
	 */
	if (promoted || report->ahead || record->request.number)
		return STAMP_HOLD;
	return is_other_replica_intact(c, v) ? STAMP_REINITIALIZE : STAMP_HOLD;
}

void stamp_fill_directive(const struct core *c, unsigned int v, bool durable,
			  struct replica_directive *directive)
{
	directive->stamp_action = (uint8_t)choose_stamp_action(c, v, durable);
	if (directive->stamp_action != STAMP_ADVANCE)
		directive->required_stamp = get_remembered_stamp(c, v, c->self);
}

void stamp_invalidate_other_replica(struct core *c, unsigned int v, unsigned int chosen)
{
	unsigned int other;

	if (!uses_stamps(c, v))
		return;
	other = get_other_replica(c, v, chosen);
	(void)raise_remembered_stamp(c, v, get_stamp_index(c, v, other),
				     get_remembered_stamp(c, v, other) + STAMP_MARGIN);
}
