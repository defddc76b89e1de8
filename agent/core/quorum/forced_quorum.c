/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Makes this node the only voter at an administrator's request (docs/design/voters.md, V17). */
#include "agent/core/state.h"

static node_mask unreachable_nodes(const struct core *c)
{
	return votes_all_nodes(c) & ~local_hb(c)->proposed & ~node_bit(c->self);
}

bool forced_quorum_may_lack_records(const struct core *c)
{
	node_mask intact = local_hb(c)->proposed & ~state_loss_affected_nodes(c);

	return c->desired.cluster.may_lack_records || local_hb(c)->never_joined ||
	       c->cfg.manual_mode || votes_await_all_nodes(c) || votes_has_tie_breaker(c) ||
	       votes_could_be_majority(c, votes_all_nodes(c) & ~intact);
}

/*
 * The in-sync set of a database or clone also names replicas that may lack the last commits (U21,
 * G71), so its record proves less than that of a DRBD volume.
 */
static bool record_proves_local_replica(const struct core *c, uint8_t volume)
{
	node_mask up_to_date = c->desired.volumes[volume].up_to_date;

	if (c->cfg.volumes[volume].database || replicas_is_clone(c, volume))
		return up_to_date == node_bit(c->self);
	return node_mask_has(up_to_date, c->self);
}

enum forced_replica core_judge_forced_replica(const struct core *c, uint8_t volume)
{
	const struct core_volume_config *cfg = &c->cfg.volumes[volume];
	bool has_record = !c->replicas.entries[volume].maybe_stale_before;
	bool certain = has_record && !forced_quorum_may_lack_records(c);

	if (cfg->resource == UINT16_MAX || (certain && replicas_never_assigned(c, volume)))
		return FORCED_REPLICA_NONE;
	if (certain && record_proves_local_replica(c, volume))
		return FORCED_REPLICA_CURRENT;
	if ((cfg->replica_nodes & ~unreachable_nodes(c)) != node_bit(c->self))
		return FORCED_REPLICA_ELSEWHERE;
	if (has_record && !node_mask_has(c->desired.volumes[volume].up_to_date, c->self))
		return FORCED_REPLICA_STALE;
	return FORCED_REPLICA_MAYBE_STALE;
}

static bool may_lose_data(const struct core *c)
{
	for (uint8_t v = 0; v < c->cfg.n_volumes; v++)
		if (core_judge_forced_replica(c, v) >= FORCED_REPLICA_MAYBE_STALE)
			return true;
	return false;
}

/* Returns whether `node` shows any sign of life, even if only in one direction. */
static bool is_evidently_on(const struct core *c, unsigned int node)
{
	const struct peer *p = &c->peers[node];

	return p->reachable || p->responder.paths || node_mask_has(c->qdisk.writers, node) ||
	       (p->echo_incarnation &&
		ha_time_since(c->now, p->echo_received) < local_hb(c)->timeout_us);
}

static bool has_quorum_or_forms_one(const struct core *c)
{
	node_mask present = local_hb(c)->proposed;

	return (c->lease.valid || votes_is_quorate(c, present)) &&
	       state_loss_allows_view(c, present);
}

static uint8_t check_forced_quorum(const struct core *c, const struct request *r)
{
	const struct core_node_config *self = &c->cfg.nodes[c->self];
	unsigned int n;

	if (c->cfg.arbiter || !self->hosts || !self->votes)
		return REPLY_BAD_TARGET;
	if (node_is_leaving(c, c->self))
		return REPLY_TARGET_DOWN;
	if (!local_hb(c)->proposed || !ha_time_reached(split_listening_done_at(c), c->now))
		return REPLY_BUSY;
	if (has_quorum_or_forms_one(c))
		return REPLY_NOTHING_TO_DO;
	node_mask_for_each (n, unreachable_nodes(c))
		if (is_evidently_on(c, n))
			return REPLY_TARGET_UP;
	if (local_hb(c)->store_failed)
		return REPLY_STORE_FAILED;
	if (may_lose_data(c) && !r->force)
		return REPLY_STALE_REPLICA;
	return REPLY_ACCEPTED;
}

uint8_t forced_quorum_handle_request(struct core *c, const struct request *r)
{
	struct cluster_desired *record = &c->desired.cluster;
	uint8_t code = check_forced_quorum(c, r);
	unsigned int n;

	if (code != REPLY_ACCEPTED)
		return code;
	/* An old view would now give this node a lease, although its records may be stale. */
	if (!c->lease.valid)
		lease_terminate(c);
	record->may_lack_records = forced_quorum_may_lack_records(c);
	/* No other node uses this range of epochs, and it is above all that they can have used. */
	c->membership.highest_epoch = split_next_private_epoch(c, r->value);
	/* The upper half of that epoch is the time of the command (X11). */
	state_loss_skip_unknown_incarnations(c, c->membership.highest_epoch >> 32);
	record->voters = record->next_voters = node_bit(c->self);
	record->start_needs_all = c->cfg.manual_mode;
	c->quorum.has_had_view = true;
	record->version = (struct record_version){c->membership.highest_epoch, 1};
	local_hb(c)->lost_state = false;
	local_hb(c)->startup_done = true;
	node_mask_for_each (n, unreachable_nodes(c)) {
		down_record_node_off(c, (uint8_t)n, node_newest_known_incarnation(c, n), c->now);
		c->quorum.admin_confirmed |= node_bit(n);
	}
	records_on_desired_change(c);
	core_log(c, EVENT_QUORUM_FORCED, c->self, unreachable_nodes(c), record->may_lack_records);
	return REPLY_ACCEPTED;
}
