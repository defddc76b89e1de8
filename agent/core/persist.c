/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Decides what this node writes to its state file, and when (P1 to P4). */
#include "agent/core/state.h"

#include <string.h>

/*
 * Returns the epoch reserve to write: the epoch up to which this node may make promises. The
 * reserve lies well ahead, so that a promise normally needs no disk write (P2).
 */
static uint64_t epoch_reserve_target(const struct core *c)
{
	return c->membership.highest_epoch + EPOCH_BLOCK;
}

/*
 * Returns the digest by which this node tells its peers which records are safely stored. In a view
 * with only half of the votes, the coordinator counts only the records on the quorum disk, where
 * the other half can read them (B12). The result is 0, which holds up a membership change, while
 * the lease still depends on the disk lock (J4) or on former votes (J12). The same applies to a
 * change of the voters (V14).
 */
static uint64_t compute_durable_digest(const struct core *c)
{
	bool half = c->cfg.disk_timeout_us && is_coordinator(c) &&
		    !votes_is_majority(c, local_hb(c)->installed.members);

	if (qdisk_lock_delays_member_change(c) || lease_delays_member_change(c) ||
	    lease_delays_voter_change(c))
		return 0;
	return half ? c->qdisk.digest : c->persist.digest;
}

void persist_start_write_if_needed(struct core *c)
{
	local_hb(c)->durable_digest = compute_durable_digest(c);
	if (c->membership.highest_epoch + EPOCH_BLOCK / 2 > c->persist.epoch_reserve &&
	    c->membership.highest_epoch + EPOCH_BLOCK / 2 > c->persist.reserve_in_flight)
		core_set_pending(c, TODO_PERSIST);
	timeout_lower_max_lease(c);
	if (!core_is_pending(c, TODO_PERSIST) || c->persist.busy ||
	    !ha_time_reached(c->persist.retry_at, c->now))
		return;
	core_clear_pending(c, TODO_PERSIST);
	c->persist.busy = true;
	c->persist.generation_in_flight = ++c->persist.generation;
	c->persist.reserve_in_flight = epoch_reserve_target(c);
	timeout_ratio_on_write_start(c);
	c->persist.digest_in_flight = local_hb(c)->desired_digest;
	c->persist.incarnation_in_flight = local_hb(c)->incarnation;
	c->arbiter.pair.stop_mark_in_flight = c->arbiter.pair.stop_mark;
	c->arbiter.pair.stop_mark_stored &= c->arbiter.pair.stop_mark;
	core_emit_action(c, CORE_ACTION_PERSIST);
}

static void on_state_write_failed(struct core *c, int error)
{
	core_set_pending(c, TODO_PERSIST | TODO_PLACE);
	c->persist.retry_at = ha_time_add(c->now, STORE_RETRY_US);
	c->persist.reserve_in_flight = 0;
	if (!local_hb(c)->store_failed)
		core_log(c, EVENT_STORE_FAILED, c->self, (uint64_t)-error);
	local_hb(c)->store_failed = true;
}

void persist_on_write_done(struct core *c, uint64_t generation, int result)
{
	if (!c->persist.busy || generation != c->persist.generation_in_flight)
		return;
	c->persist.busy = false;
	if (result < 0) {
		on_state_write_failed(c, result);
		return;
	}
	if (local_hb(c)->store_failed)
		core_log(c, EVENT_STORE_RECOVERED, c->self);
	local_hb(c)->store_failed = false;
	c->persist.epoch_reserve = c->persist.reserve_in_flight;
	c->persist.digest = c->persist.digest_in_flight;
	c->arbiter.pair.stop_mark_stored = c->arbiter.pair.stop_mark_in_flight;
	c->persist.lease_max_us = c->persist.lease_max_in_flight;
	if (c->persist.incarnation_in_flight == local_hb(c)->incarnation &&
	    !c->node.incarnation_stored) {
		c->node.incarnation_stored = true;
		c->heartbeat.next_at = c->now;
	}
	core_set_pending(c, TODO_PLACE);
}

void persist_on_system_disk_report(struct core *c, const struct core_event *event)
{
	bool failed = event->system_disk.state == SYSTEM_DISK_FAILED;

	if (event->system_disk.state >= SYSTEM_DISK_COUNT_)
		return;
	if (failed && !node_has_failed_system_disk(c, c->self))
		core_set_event_text(core_log(c, EVENT_SYSTEM_DISK_FAILED, c->self),
				    event->system_disk.text);
	else if (!failed && node_has_failed_system_disk(c, c->self))
		core_log(c, EVENT_SYSTEM_DISK_RECOVERED, c->self);
	local_hb(c)->system_disk = event->system_disk.state;
	core_set_pending(c, TODO_PLACE);
}

static void export_volume_records(const struct core *c, struct durable_state *ret)
{
	for (uint16_t v = 0; v < c->cfg.n_volumes; v++)
		if (replicas_export_record(c, v, &ret->volumes[ret->n_volumes]))
			ret->n_volumes++;
	for (uint16_t i = 0; i < c->replicas.n_retired && ret->n_volumes < VOLUMES_MAX; i++)
		ret->volumes[ret->n_volumes++] = c->replicas.retired[i];
}

void core_get_durable_state(const struct core *c, struct durable_state *ret)
{
	memset(ret, 0, sizeof *ret);
	ret->generation = c->persist.generation_in_flight;
	ret->incarnation = c->persist.incarnation_in_flight;
	ret->epoch_reserve = c->persist.reserve_in_flight;
	ret->lease_max_us = c->persist.lease_max_in_flight;
	ret->lost_state = local_hb(c)->lost_state;
	ret->cluster = c->desired.cluster;
	ret->ratio_left_us = timeout_ratio_remaining_us(c, c->now);
	ret->n_groups = c->cfg.n_groups;
	ret->n_nodes = c->cfg.n_nodes;
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		memcpy(ret->group_names[g], c->cfg.groups[g].name, NAME_SIZE);
	ret->n_resources = c->cfg.n_resources;
	for (uint16_t i = 0; i < c->cfg.n_resources; i++) {
		memcpy(ret->resource_names[i], c->cfg.resources[i].name, NAME_SIZE);
		ret->resource_groups[i] = c->cfg.resources[i].group;
	}
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		memcpy(ret->node_names[n], c->cfg.nodes[n].name, NAME_SIZE);
		ret->last_seen[n] = is_self(c, n) ? 0 : c->peers[n].last_seen;
		ret->last_seen_stamp[n] = c->peers[n].last_seen_stamp;
		ret->last_seen_never_joined[n] = is_self(c, n) ? c->arbiter.pair.stop_mark_in_flight
							       : c->peers[n].never_joined;
	}
	memcpy(ret->desired_groups, c->desired.groups, sizeof c->desired.groups);
	memcpy(ret->desired_nodes, c->desired.nodes, sizeof c->desired.nodes);
	ret->n_monitors = c->cfg.n_monitors;
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++)
		memcpy(ret->monitor_names[i], c->cfg.monitors[i].name, NAME_SIZE);
	memcpy(ret->desired_monitors, c->desired.monitors, sizeof c->desired.monitors);
	export_volume_records(c, ret);
}
