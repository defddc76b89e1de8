/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Automatic moves of running groups: to a better node, back to a preferred node, or together with
 * colocated groups (G9, G16, G21, M9). The coordinator sets the target in the record, as it does
 * for a request (agent/core/request.c), and agent/core/placement/scheduler.c then unassigns the
 * group gracefully.
 */
#include "agent/core/state.h"
#include "include/predict.h"

#define DAMPING_FIRST_US  (10 * USEC_PER_SEC)
#define DAMPING_DOUBLINGS 13 /* The longest wait is about a day. */
#define DAMPING_RESET_US  (3600 * USEC_PER_SEC)
/* A disk that has failed only once is attached again within this time, and the group stays. */
#define DEAD_DISK_MOVE_US (15 * USEC_PER_SEC)

static bool damping_allows_move(struct core *c, struct flap_damping *d)
{
	uint64_t wait_us = DAMPING_FIRST_US << d->doublings;

	if (!d->at.us)
		return true;
	if (ha_time_since(c->now, d->at) >= DAMPING_RESET_US + 4 * wait_us)
		d->doublings = 0;
	if (ha_time_since(c->now, d->at) >= wait_us)
		return true;
	c->placement.deadline = ha_time_min(c->placement.deadline, ha_time_add(d->at, wait_us));
	return false;
}

static void damping_record_move(const struct core *c, struct flap_damping *d)
{
	d->doublings = (uint8_t)(d->doublings + (d->doublings < DAMPING_DOUBLINGS));
	d->at = c->now;
}

/*
 * Whether the group runs on its owner and nowhere else, so that it could be reassigned immediately.
 * On a failed system disk, a start or restart may never end, so the move does not wait for it.
 */
static bool is_group_movable(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];
	unsigned int n;

	if (core_has_unresponsive_member(c) || group_in_maintenance_mode(c, group) ||
	    record->target_state != TARGET_ONLINE || record->owner == NODE_NONE ||
	    colocation_move_is_pending(record))
		return false;
	if (c->peers[record->owner].groups[group].state != GROUP_ONLINE &&
	    (!node_has_failed_system_disk(c, record->owner) ||
	     node_has_failed_group(c, group, record->owner)))
		return false;
	node_mask_for_each (n, local_hb(c)->installed.members & ~node_bit(record->owner)) {
		if (c->peers[n].groups[group].state != GROUP_OFFLINE ||
		    c->peers[n].groups[group].unmanaged != UNMANAGED_NONE)
			return false;
	}
	return true;
}

/*
 * Returns whether the group's failover count rules out a failback (G9). Normally any nonzero count
 * rules it out. If a monitor caused the move, the monitor may have recovered since, so a failback
 * is allowed unless the group is within one failover of its limit. That last failover is reserved
 * for a real failure.
 */
static bool failovers_prevent_failback(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];
	uint8_t limit = c->cfg.groups[group].failover_limit;
	bool monitored = record->cause == CAUSE_GATE || record->cause == CAUSE_MONITOR;

	return record->failovers && !(monitored && (!limit || record->failovers + 1 < limit));
}

/*
 * Returns whether all assigned groups of the colocation set of `group` may be moved automatically
 * now. `failback` selects the conditions for a failback instead of the conditions for a failover.
 */
static bool is_colocation_set_movable(const struct core *c, uint16_t group, bool failback)
{
	colocation_for_each (g, c, group) {
		const struct group_desired *record = &c->desired.groups[g];

		/*
		 * A group without an owner blocks only a failback, and only if it is still waiting
		 * to be started automatically.
		 */
		if (record->owner == NODE_NONE) {
			if (failback && record->target_state == TARGET_ONLINE &&
			    !c->cfg.groups[g].failover_manual)
				return false;
			continue;
		}
		if (!is_group_movable(c, g) ||
		    (failback &&
		     (record->target == record->owner || failovers_prevent_failback(c, g))) ||
		    (!failback && c->cfg.groups[g].failover_manual))
			return false;
	}
	return true;
}

/*
 * Returns how long to delay a move away from `node` after a preference monitor has failed there.
 * The same monitor may be about to fail on the other nodes too, which would make the move
 * pointless.
 */
static uint64_t preference_settle_time_us(const struct core *c, unsigned int node)
{
	uint64_t longest = 0;

	for (uint16_t i = 0; i < c->cfg.n_monitors; i++)
		if (c->cfg.monitors[i].gate == LOCATION_PREFERRED &&
		    c->peers[node].monitors[i].status == MONITOR_ERROR &&
		    c->cfg.monitors[i].lag_us > longest)
			longest = c->cfg.monitors[i].lag_us;
	return longest;
}

/*
 * Moves the group to a node that its monitors prefer (M9). The move counts as a failover, so that
 * flapping checks cannot move the group forever. At the limit, the group stays where it is. A group
 * with priorities always follows its scores, so its moves are neither counted nor limited (M10).
 */
static bool move_to_preferred_node(struct core *c, uint16_t group)
{
	struct group_desired *record = &c->desired.groups[group];
	struct group *g = &c->groups.entries[group];
	uint8_t target = placement_find_preferred_node(c, group, record->owner);
	bool counted = target != NODE_NONE && !placement_uses_priorities(c, group);
	ha_time at;

	if (target == NODE_NONE || (counted && placement_at_failover_limit(c, group)) ||
	    switchover_check_colocated(c, group, node_bit(target)) != SWITCHOVER_SAFE) {
		g->worse_since = HA_TIME_ZERO;
		return false;
	}
	if (!g->worse_since.us)
		g->worse_since = c->now;
	at = ha_time_add(g->worse_since, preference_settle_time_us(c, record->owner));
	if (!ha_time_reached(at, c->now)) {
		c->placement.deadline = ha_time_min(c->placement.deadline, at);
		return false;
	}
	g->worse_since = HA_TIME_ZERO;
	if (!request_set_group_target(c, group, target, CAUSE_GATE))
		return false;
	if (counted && record->failovers < FAILOVERS_HALTED - 1)
		record->failovers++;
	return true;
}

/* Moves the group from an owner whose watchdog has failed its check to a protected node (W6). */
static bool move_to_working_watchdog(struct core *c, uint16_t group)
{
	uint8_t owner = c->desired.groups[group].owner, target;
	node_mask protected_nodes = 0;
	unsigned int n;

	if (!c->cfg.groups[group].needs_watchdog ||
	    c->peers[owner].groups[group].unmet_prereq != PREREQ_LEASE_UNENFORCED)
		return false;
	node_mask_for_each (n, local_hb(c)->installed.members) {
		if (c->peers[n].groups[group].unmet_prereq <= PREREQ_WARNING)
			protected_nodes |= node_bit(n);
	}
	target = placement_select_among(c, group, protected_nodes);
	return target != NODE_NONE &&
	       switchover_check_colocated(c, group, node_bit(target)) == SWITCHOVER_SAFE &&
	       request_set_group_target(c, group, target, CAUSE_GATE);
}

/* Returns a volume whose record does not name the group's owner, or n_volumes. */
static unsigned int find_volume_without_owner_replica(const struct core *c, uint16_t group)
{
	unsigned int v = 0;

	while (v < c->cfg.n_volumes &&
	       (!replicas_is_drbd_volume_of(c, v, group) ||
		node_mask_has(c->desired.volumes[v].up_to_date, c->desired.groups[group].owner)))
		v++;
	return v;
}

/* DRBD uses the other replica for a dead disk, but the group then depends on both nodes (U15a). */
static bool move_to_good_replica(struct core *c, uint16_t group)
{
	unsigned int v = find_volume_without_owner_replica(c, group);
	uint8_t owner = c->desired.groups[group].owner, target;
	ha_time *since = &c->groups.entries[group].diskless_since, at;

	if (v == c->cfg.n_volumes) {
		*since = HA_TIME_ZERO;
		return false;
	}
	if (!since->us)
		*since = c->now;
	/* `since` may be from an earlier run of the group. */
	at = ha_time_max(ha_time_add(*since, DEAD_DISK_MOVE_US),
			 retry_online_deadline(c, group, DEAD_DISK_MOVE_US));
	if (!ha_time_reached(at, c->now)) {
		c->placement.deadline = ha_time_min(c->placement.deadline, at);
		return false;
	}
	target = placement_select_among(c, group, ~node_bit(owner));
	if (c->peers[owner].volumes[v].replica_state != REPLICA_FAILED || target == NODE_NONE ||
	    switchover_check_colocated(c, group, node_bit(target)) != SWITCHOVER_SAFE ||
	    !request_set_group_target(c, group, target, CAUSE_LINK))
		return false;
	*since = HA_TIME_ZERO;
	core_log_group(c, EVENT_VOLUME_DISK_DEAD, group, owner, v, target);
	return true;
}

/*
 * Returns whether the nodes with working disks can store a volume's record. The next owner could
 * otherwise not write without the old one, and the move would end the service (U4).
 */
static bool can_store_replica_records(const struct core *c, uint16_t group)
{
	node_mask storing = 0;
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members)
		if (!c->peers[n].header.store_failed &&
		    c->peers[n].header.system_disk < SYSTEM_DISK_SUSPECT)
			storing |= node_bit(n);
	colocation_for_each (g, c, group)
		if (switchover_group_has_replicas(c, g))
			return records_survive_on(c, storing);
	return true;
}

/* The disks of all nodes may be on the same storage, so an unknown one is no target (G100). */
static bool move_to_sound_system_disk(struct core *c, uint16_t group)
{
	uint8_t owner = c->desired.groups[group].owner, target;
	node_mask sound = 0;
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members)
		if (c->peers[n].header.system_disk == SYSTEM_DISK_SOUND &&
		    switchover_check_colocated(c, group, node_bit(n)) == SWITCHOVER_SAFE)
			sound |= node_bit(n);
	target = placement_select_among(c, group, sound);
	if (target == NODE_NONE || !can_store_replica_records(c, group) ||
	    !request_set_group_target(c, group, target, CAUSE_LINK))
		return false;
	core_log_group(c, EVENT_SYSTEM_DISK_MOVE, group, owner, target);
	return true;
}

void auto_move_on_hardware_report(struct core *c, uint8_t state)
{
	if (state == HARDWARE_ABSENT || state >= HARDWARE_COUNT_)
		return;
	local_hb(c)->hardware = state;
	core_set_pending(c, TODO_PLACE);
}

/* All nodes may be in the same overheated room, so an unknown one is no target (G110). */
static bool move_from_failing_hardware(struct core *c, uint16_t group)
{
	uint8_t owner = c->desired.groups[group].owner, target;
	node_mask sound = 0;
	unsigned int n;

	if (c->peers[owner].header.hardware != HARDWARE_FAILING)
		return false;
	node_mask_for_each (n, local_hb(c)->installed.members) {
		uint8_t state = c->peers[n].header.hardware;

		/* The owner still serves, so a start that may fail is not worth the risk. */
		if ((state == HARDWARE_SOUND || state == HARDWARE_RECOVERED) &&
		    !group_last_start_failed(&c->peers[n].groups[group]) &&
		    switchover_check_colocated(c, group, node_bit(n)) == SWITCHOVER_SAFE)
			sound |= node_bit(n);
	}
	target = placement_select_among(c, group, sound);
	if (target == NODE_NONE || !request_set_group_target(c, group, target, CAUSE_GATE))
		return false;
	core_log_group(c, EVENT_HARDWARE_MOVE, group, owner, target);
	return true;
}

/*
 * Starts a move in these cases: clients cannot reach the group and another node is certainly better
 * (G16), the owner's system disk, hardware, replica or watchdog has failed, or the group's monitors
 * prefer another node. Returns true if a move was started.
 */
bool auto_move_to_better_node(struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];
	uint8_t target;
	uint16_t other;

	if (!is_group_movable(c, group) || !is_colocation_set_movable(c, group, false) ||
	    ordering_start_block(c, group, &other) != GROUP_BLOCK_NONE) {
		c->groups.entries[group].worse_since = HA_TIME_ZERO;
		return false;
	}
	if (node_has_failed_system_disk(c, record->owner) && move_to_sound_system_disk(c, group))
		return true;
	if (c->peers[record->owner].groups[group].state != GROUP_ONLINE)
		return false;
	if (c->peers[record->owner].groups[group].unmet_prereq != PREREQ_NO_LINK)
		return move_from_failing_hardware(c, group) || move_to_good_replica(c, group) ||
		       move_to_working_watchdog(c, group) || move_to_preferred_node(c, group);
	target = placement_select_among(c, group, ~node_bit(record->owner));
	return target != NODE_NONE && request_set_group_target(c, group, target, CAUSE_LINK);
}

/*
 * Moves the group back to a preferred node. Returns true if a move was started. A group with a
 * nonzero failover count is not moved, so that a broken preferred node cannot use up the group's
 * failover limit (G9, G10). Repeated failbacks to a node with a flapping link are subject to a
 * growing backoff.
 */
bool auto_move_fail_back(struct core *c, uint16_t group)
{
	struct group *g = &c->groups.entries[group];
	struct flap_damping *damping = &g->failback_damping;
	bool link = c->desired.groups[group].cause == CAUSE_LINK;
	ha_time stable_at = ha_time_add(c->membership.installed_at, c->cfg.timeout_us);
	uint8_t target = NODE_NONE;

	if (c->cfg.groups[group].failback && is_group_movable(c, group) &&
	    is_colocation_set_movable(c, group, true))
		target = placement_find_failback_node(c, group);
	if (target == NODE_NONE) {
		g->failback_since = HA_TIME_ZERO;
		return false;
	}
	/* Before the current view, the target may have been absent or another node coordinator. */
	if (target != g->failback_node ||
	    ha_time_before(g->failback_since, c->membership.installed_at))
		g->failback_since = c->now;
	g->failback_node = target;
	stable_at = ha_time_max(
		stable_at, ha_time_add(g->failback_since, c->cfg.groups[group].failback_delay_us));
	if (!ha_time_reached(stable_at, c->now)) {
		c->placement.deadline = ha_time_min(c->placement.deadline, stable_at);
		return false;
	}
	if (link && !damping_allows_move(c, damping))
		return false;
	if (link)
		damping_record_move(c, damping);
	g->failback_since = HA_TIME_ZERO;
	return request_set_group_target(c, group, target, CAUSE_FAILBACK);
}

/*
 * Moves a whole colocation set because `group` cannot run on the set's current node (G21). A
 * location constraint or an unmet prerequisite may ban the group from the next node too, so
 * repeated moves are subject to a growing backoff. Moves after failed starts need no backoff,
 * because a node on which the start has failed is not chosen again.
 */
bool auto_move_colocation_set(struct core *c, uint16_t group)
{
	const struct core_group_config *cfg = &c->cfg.groups[group];
	struct flap_damping *damping = &c->groups.entries[group].colocation_damping;
	bool failed = node_set_where_group_failed(c, group);
	uint8_t target;

	/* The group has already failed on every node, so do not move the other groups again. */
	if (c->groups.entries[group].retries)
		return false;
	for (uint8_t i = 0; i < cfg->n_start_after; i++)
		if (c->desired.groups[cfg->start_after[i]].owner == NODE_NONE)
			/*
			 * The group is still waiting for another group of its colocation set to be
			 * assigned.
			 */
			return false;
	if (!cfg->start_same_node || !is_colocation_set_movable(c, group, false))
		return false;
	target = placement_select_among(c, group, votes_all_nodes(c));
	if (target == NODE_NONE || !(failed || damping_allows_move(c, damping)) ||
	    !request_set_group_target(c, group, target, CAUSE_COLOCATION))
		return false;
	if (!failed)
		damping_record_move(c, damping);
	return true;
}
