/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Keeps the record of a promotable clone, and decides whether an instance may be promoted
 * (docs/design/clones.md, G71 to G78). The record is a volume record, so it is stored, merged and
 * found to be stale by the same rules as the record of a volume or database.
 *
 * A clone's replication position can have many parts, and travels with the attributes of its agent.
 * The primary numbers each state of these attributes. The positions in this file are such numbers.
 */
#include "agent/core/state.h"
#include "include/clone.h"

/* Returns the position that a replica must have verified in order to join the in-sync set. */
static struct log_position get_required_position(const struct core *c, unsigned int v)
{
	struct log_position required = c->replicas.entries[v].required_position;
	/* A node that was absent may return with evidence from before it left. */
	struct log_position view = {.timeline = (uint32_t)local_hb(c)->installed.epoch};

	return log_position_before(required, view) ? view : required;
}

static void require_position(struct core *c, unsigned int v, struct log_position position)
{
	if (log_position_before(c->replicas.entries[v].required_position, position))
		c->replicas.entries[v].required_position = position;
}

/* Whether the primary accepts writes, and the other instances are expected to follow it. */
static bool is_serving(const struct core *c, uint16_t resource)
{
	struct clone_input input;

	core_get_clone_input(c, resource, &input);
	return c->groups.resources[resource].state == RESOURCE_ONLINE && input.should_run &&
	       !input.node_leaving;
}

/* Adds the replicas that have caught up, and removes the nodes without an instance (G75). */
static node_mask follow_instances(struct core *c, unsigned int v, node_mask in_sync)
{
	uint16_t resource = c->cfg.volumes[v].resource;
	unsigned int n;

	node_mask_for_each (n, c->cfg.volumes[v].replica_nodes & ~node_bit(c->self)) {
		const struct peer *p = &c->peers[n];
		bool member = node_mask_has(local_hb(c)->installed.members, n);

		if (member && !records_peer_is_complete(c, n))
			continue;
		if (!member || p->resources[resource].state != RESOURCE_STANDBY) {
			in_sync &= ~node_bit(n);
		} else if (!log_position_before(p->volumes[v].database.position,
						get_required_position(c, v))) {
			/* It may have the attributes only in memory, so publish their number. */
			if (!node_mask_has(in_sync, n))
				(void)database_raise_acknowledged(
					c, v, c->replicas.entries[v].required_position);
			in_sync |= node_bit(n);
		}
	}
	return in_sync;
}

node_mask clone_record_compute_in_sync(struct core *c, unsigned int v)
{
	const struct volume_desired *record = &c->desired.volumes[v];
	const struct replica_report *report = &c->replicas.entries[v].report;
	uint16_t resource = c->cfg.volumes[v].resource;
	node_mask in_sync = c->peers[c->self].volumes[v].in_sync;
	bool serving = is_serving(c, resource);

	if (!is_self(c, record->last_owner) ||
	    c->groups.resources[resource].state == RESOURCE_OFFLINE)
		return 0;
	if (!replicas_is_assigned_locally(c, v) || !(in_sync || serving || report->in_sync))
		return in_sync;
	if (!in_sync) {
		in_sync = record->up_to_date;
		require_position(c, v, record->acknowledged);
	}
	if (report->in_sync) {
		in_sync &= report->in_sync;
		require_position(c, v, report->database.position);
	}
	if (serving)
		in_sync = follow_instances(c, v, in_sync);
	return (in_sync & c->cfg.volumes[v].replica_nodes) | node_bit(c->self);
}

bool clone_record_update_local(struct core *c, unsigned int v)
{
	const struct volume_desired *record = &c->desired.volumes[v];
	struct replica_report *report = &c->replicas.entries[v].report;
	struct volume_observed *observed = &c->peers[c->self].volumes[v];
	const struct volume_observed before = *observed;

	observed->replica_state = node_mask_has(c->cfg.volumes[v].replica_nodes, c->self)
					  ? REPLICA_CONSISTENT
					  : REPLICA_NONE;
	if (is_self(c, record->last_owner) &&
	    database_raise_acknowledged(c, v, report->acknowledged))
		core_set_pending(c, TODO_SEND);
	if (report->database.verified)
		observed->database.position = report->database.position;
	/* The evidence ends with the instance that gave it, and is used only once. */
	if (c->peers[c->self].resources[c->cfg.volumes[v].resource].state != RESOURCE_STANDBY ||
	    node_mask_has(record->up_to_date, c->self))
		observed->database.position = (struct log_position){0};
	*report = (struct replica_report){0};
	return observed->replica_state != before.replica_state ||
	       !database_observed_equal(&observed->database, &before.database);
}

bool clone_record_allows_promotion(const struct core *c, unsigned int v)
{
	return replicas_is_assigned_locally(c, v) && !replicas_record_maybe_stale(c, v) &&
	       node_mask_has(c->desired.volumes[v].up_to_date, c->self);
}

void core_get_clone_record(const struct core *c, uint8_t v, struct log_position position,
			   ha_time now, struct core_clone_record *ret)
{
	const struct volume_desired *record = &c->desired.volumes[v];
	uint16_t group = c->cfg.resources[c->cfg.volumes[v].resource].group;
	struct core_self_info self;

	core_get_self_info(c, now, &self);
	*ret = (struct core_clone_record){
		.desired = *record,
		.required = get_required_position(c, v),
		.maybe_stale = replicas_record_maybe_stale(c, v),
		.committed = self.lease_valid && replicas_record_matches_report(c, v) &&
			     records_survive_view_change(c),
		.may_promote = self.lease_valid && is_self(c, c->desired.groups[group].owner) &&
			       clone_record_allows_promotion(c, v) &&
			       !log_position_before(position, record->acknowledged),
	};
}
