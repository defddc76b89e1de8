/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The scheduler decides which node runs which group. It runs only on the coordinator, and starts
 * and stops nothing itself. It writes the group's record (struct group_desired), heartbeats carry
 * the record to all nodes, and each node obeys it (agent/core/group/group.c). The record holds the
 * target state, the owner (the only node that may run the group), the target (the preferred next
 * owner) and the cause of the last change.
 *
 * So that a group never runs twice, it changes nodes in two steps (G3). First
 * unassign_group_if_needed() clears the owner, and the old owner stops the group. Then
 * assign_group_to_best_node() makes the best node (agent/core/placement/select_node.c) the owner.
 * That requires that every member knows the record and reports the group OFFLINE, and that every
 * node outside the view is confirmed down (agent/core/quorum/down_confirm.c), for example because
 * its lease has expired, it was fenced, or it stopped cleanly. A requested move needs only the
 * second step, because agent/core/request.c has already cleared the owner and set the target, which
 * is chosen as long as it is eligible.
 *
 * Rule numbers refer to docs/design/protocol.md and docs/design/operations.md.
 * scheduler_place_groups() is the entry point, and works in this order:
 *   1. After a cold start, wait a while for all nodes.
 *   2. Once per view, when all members have the same records, recommit the records in the
 *      view's epoch, because nodes start nothing on older ones.
 *   3. Update the records of replicated volumes, and store the leaks that nodes report.
 *   4. For each group, do the first of these that applies: unassign it; expire its
 *      failures or retry it; set a better node as its target, so that a later pass
 *      unassigns it; assign it to a node, or back to the node that is still stopping it.
 *   5. Record which absent nodes must be fenced before a group can start.
 */
#include "agent/core/state.h"

static void log_down_confirmation(struct core *c, unsigned int a,
				  enum down_confirmation confirmation)
{
	if (node_mask_has(c->placement.down_logged, a))
		return;
	c->placement.down_logged |= node_bit(a);
	core_log(c, EVENT_TAKEOVER_SAFE, (uint8_t)a, confirmation,
		 ha_time_since(c->now, c->membership.installed_at), local_hb(c)->installed.members,
		 c->peers[a].silence_us);
}

/*
 * Logs, once per view, that the BPF filter of absent node `a` has confirmed that it blocks its
 * floating IPs. Groups with only floating IPs need not wait for that node's lease to expire (Q6).
 */
static void log_fips_blocked(struct core *c, unsigned int a)
{
	if (node_mask_has(c->placement.fips_blocked_logged, a) || !down_fips_are_blocked(c, a))
		return;
	c->placement.fips_blocked_logged |= node_bit(a);
	core_log(c, EVENT_TAKEOVER_SAFE, (uint8_t)a, DOWN_FIPS_BLOCKED,
		 ha_time_since(c->now, c->membership.installed_at), node_bit(c->self),
		 c->peers[a].silence_us);
}

static void log_awaiting_confirmation(struct core *c, unsigned int a, ha_time at)
{
	if (node_mask_has(c->placement.wait_logged, a))
		return;
	c->placement.wait_logged |= node_bit(a);
	core_log(c, EVENT_TAKEOVER_WAITING, (uint8_t)a,
		 at.us == UINT64_MAX ? 0 : ha_time_since(at, c->now));
}

/*
 * Returns whether this view is still the newest one that each member has accepted. If a member has
 * accepted a newer view, the newer view is about to be installed and may confirm an absent node
 * down without fencing.
 */
static bool all_members_accepted_view(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members) {
		if (!node_has_accepted_view(c, n))
			return false;
	}
	return true;
}

/*
 * Returns the absent nodes that are not confirmed down, and so may still run groups (G3). Nodes
 * that can be confirmed down only by fencing are also added to *ret_need_fencing (X1).
 */
static node_mask find_unconfirmed_absent_nodes(struct core *c, node_mask *ret_need_fencing)
{
	node_mask absent = votes_all_nodes(c) & ~local_hb(c)->installed.members, unconfirmed = 0;
	unsigned int a;

	node_mask_for_each (a, absent) {
		ha_time at;
		enum down_confirmation confirmation = down_get_confirmation(c, a, &at);

		if (confirmation != DOWN_UNCONFIRMED) {
			log_down_confirmation(c, a, confirmation);
			continue;
		}
		/* A reachable node gets time to stop its groups itself and report them as stopped
		 * (X3a). */
		if (at.us == UINT64_MAX && !ha_time_reached(fence_grace_period_end(c, a), c->now))
			at = fence_grace_period_end(c, a);
		log_fips_blocked(c, a);
		log_awaiting_confirmation(c, a, at);
		c->placement.deadline = ha_time_min(c->placement.deadline, at);
		if (at.us == UINT64_MAX && all_members_accepted_view(c))
			*ret_need_fencing |= node_bit(a);
		unconfirmed |= node_bit(a);
	}
	return unconfirmed;
}

/*
 * Whether groups may be placed yet. After a cold start placement waits for all nodes, for at most
 * `startup_wait`, so that groups start on their preferred nodes (S2). Sets `startup_done` when the
 * wait ends.
 */
static bool check_startup_wait_done(struct core *c)
{
	node_mask accounted_for = local_hb(c)->installed.members;
	ha_time until = ha_time_add(c->node.started_at, core_startup_wait_us(c));

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		const struct peer *p = &c->peers[n];

		if (p->reachable && p->left_incarnation)
			/* The node has stopped cleanly, so waiting for it is pointless. */
			accounted_for |= node_bit(n);
		if (!p->reachable && node_mask_has(c->quorum.admin_confirmed, n))
			/* An administrator has confirmed that the node is off. */
			accounted_for |= node_bit(n);
	}
	if (!local_hb(c)->startup_done &&
	    (!(votes_all_nodes(c) & ~accounted_for) || ha_time_reached(until, c->now))) {
		core_log(c, EVENT_STARTUP_DONE, NODE_NONE, local_hb(c)->installed.members,
			 ha_time_since(c->now, c->node.started_at));
		local_hb(c)->startup_done = c->site.cold_start = true;
		c->placement.cold_start_epoch = local_hb(c)->installed.epoch;
	}
	if (local_hb(c)->startup_done)
		return true;
	if (!c->node.startup_logged) {
		core_log(c, EVENT_STARTUP_WAIT, NODE_NONE, ha_time_since(until, c->now),
			 votes_all_nodes(c) & ~accounted_for);
		c->node.startup_logged = true;
	}
	c->placement.deadline = ha_time_min(c->placement.deadline, until);
	return false;
}

/* What the members report about one group. */
struct group_summary {
	node_mask active; /* members on which the group is starting or online */
	/* members on which the group is not confirmed stopped */
	node_mask not_offline;
	/* members that run a resource of the group that no daemon has started (G22) */
	node_mask unmanaged;
	node_mask probing; /* members that are still probing for unmanaged resources */
};

static struct group_summary summarize_group_reports(const struct core *c, uint16_t group)
{
	struct group_summary s = {0};
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members) {
		uint8_t state = c->peers[n].groups[group].state;
		uint8_t unmanaged = c->peers[n].groups[group].unmanaged;

		if (state == GROUP_STARTING || state == GROUP_ONLINE)
			s.active |= node_bit(n);
		if (state != GROUP_OFFLINE)
			s.not_offline |= node_bit(n);
		if (unmanaged == UNMANAGED_RUNNING)
			s.unmanaged |= node_bit(n);
		if (unmanaged == UNMANAGED_PROBING)
			s.probing |= node_bit(n);
	}
	return s;
}

/*
 * Sets the group's owner in a new version of its record. An `owner` of NODE_NONE unassigns the
 * group.
 */
static void set_group_owner(struct core *c, uint16_t group, uint8_t owner, uint8_t cause)
{
	struct group_desired *record = &c->desired.groups[group];

	leak_before_owner_change(c, group, owner);
	if (record->owner != NODE_NONE)
		c->groups.entries[group].last_owner =
			record->target_state == TARGET_ONLINE ? record->owner : (uint8_t)NODE_NONE;
	if (owner != NODE_NONE) {
		record->paused = false;
		c->groups.entries[group].in_transit = false;
		replicas_assign_to_node(c, group, owner);
	}
	/*
	 * Clear `target`, the preferred next owner, once it has served its purpose: when the group
	 * leaves that node, or is assigned to any node. The exception is an administrator's move,
	 * after which the target stays set to prevent an automatic failback (G9).
	 */
	if (owner != record->owner && !record->paused && !record_awaits_restart(record) &&
	    (owner == NODE_NONE ? record->target == record->owner
				: owner != record->target || cause != CAUSE_ADMIN))
		record->target = NODE_NONE;
	record->version = records_next_version(c);
	record->owner = owner;
	record->cause = cause;
}

static void log_group_placed(struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];
	core_log_group(c, EVENT_GROUP_PLACED, group, record->owner, record->cause,
		       c->groups.entries[group].last_owner, record->version.counter);
}

/*
 * Returns why the owner cannot keep the group, or CAUSE_NONE if it can. For a group without an
 * owner, returns the cause in the record.
 */
static uint8_t reason_owner_cannot_keep_group(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];
	uint8_t owner = record->owner;

	if (owner == NODE_NONE)
		return record->cause;
	if (!node_mask_has(local_hb(c)->installed.members, owner))
		return c->peers[owner].left_incarnation ? CAUSE_LEAVE : CAUSE_FAILOVER;
	if (node_is_leaving(c, owner))
		return CAUSE_LEAVE;
	if (c->desired.nodes[owner].standby)
		return CAUSE_ADMIN;
	if (!site_group_may_start(c, group))
		return CAUSE_SITE;
	if (placement_lacks_disk_lock(c, owner) &&
	    c->peers[owner].groups[group].state == GROUP_OFFLINE)
		return CAUSE_FAILOVER; /* Without the disk lock, the owner gets no lease (B10). */
	if (connectivity_lacks_lease(c, owner) &&
	    c->peers[owner].groups[group].state == GROUP_OFFLINE)
		return CAUSE_FAILOVER; /* The owner's lease grants arrive too late (L21). */
	if (record->version.epoch == local_hb(c)->installed.epoch &&
	    node_has_accepted_view(c, owner) &&
	    c->peers[owner].groups[group].state == GROUP_OFFLINE &&
	    placement_stops_delay_lease(c, owner))
		return CAUSE_START; /* A parked group did not resume, and its stop may hang. */
	if (!node_has_failed_group(c, group, owner) && replicas_unavailable_on(c, group, owner))
		/* The owner lacks the data, which is not a failure of the group (U5). */
		return CAUSE_START;
	if (!node_has_failed_group(c, group, owner))
		return node_mask_has(c->groups.entries[group].banned_on, owner) ? CAUSE_GATE
										: CAUSE_NONE;
	/*
	 * The group has failed on its owner. If a final action halted the group, no other node may
	 * take the group over (G14).
	 */
	if (c->peers[owner].groups[group].halted)
		return CAUSE_NONE;
	/* The loss of a disk does not count as a failure of the group (E23). */
	if (c->peers[owner].groups[group].by_monitor && !c->cfg.groups[group].failover_manual &&
	    c->peers[owner].groups[group].unmet_prereq == PREREQ_MISSING)
		return CAUSE_LINK;
	return c->peers[owner].groups[group].by_monitor ? CAUSE_MONITOR : CAUSE_FAILURE;
}

/*
 * Returns `cause`, or CAUSE_START if the group has manual failover and lost its node before the
 * whole cluster restarted. The group then starts normally, instead of waiting for an administrator
 * (G8).
 */
static uint8_t reset_cause_after_cold_start(const struct core *c, uint16_t group, uint8_t cause)
{
	bool lost = cause == CAUSE_FAILOVER || cause == CAUSE_FAILURE || cause == CAUSE_MONITOR ||
		    cause == CAUSE_GATE;
	bool before = c->desired.groups[group].version.epoch < c->placement.cold_start_epoch;

	return before && lost && c->cfg.groups[group].failover_manual ? (uint8_t)CAUSE_START
								      : cause;
}

/*
 * Rewrites the group's record in the epoch of this view (N3). The group keeps an owner only if a
 * member runs it (G4). A group that runs on no member is placed again by
 * assign_group_to_best_node().
 */
static void recommit_group_record(struct core *c, uint16_t group)
{
	struct group_desired *record = &c->desired.groups[group];
	struct group_summary s = summarize_group_reports(c, group);
	uint8_t last_owner = record->owner;
	uint8_t owner = NODE_NONE, cause = reset_cause_after_cold_start(
					   c, group, reason_owner_cannot_keep_group(c, group));

	/*
	 * A group that must stop keeps its owner only while its stop waits for another group (G13).
	 */
	if (record_stops_group(record)) {
		bool waits = node_mask_has(s.active, record->owner) &&
			     ordering_group_to_stop_first(c, group) != UINT16_MAX;

		set_group_owner(c, group, waits ? record->owner : (uint8_t)NODE_NONE,
				record->cause);
		return;
	}
	/*
	 * If the group runs only on nodes other than its recorded owner, the lowest-numbered of
	 * those nodes becomes the owner. An unassigned group is not adopted in this way, except
	 * with an arbiter, where the record may have been written without that node's knowledge
	 * (A8).
	 */
	if (node_mask_has(s.active, record->owner))
		owner = record->owner;
	else if (s.active && (record->owner != NODE_NONE || c->cfg.arbiter))
		owner = (uint8_t)node_mask_first(s.active);
	/* A restart ends the effect of a move, so the group would restart again to fail back. */
	bool fails_back = c->cfg.groups[group].failback && record->target == last_owner;
	bool restarts = cause == CAUSE_NONE && !fails_back &&
			record->version.epoch >= c->placement.cold_start_epoch;

	if (owner != NODE_NONE)
		cause = record->owner == owner ? record->cause : (uint8_t)CAUSE_CONFLICT;
	else if (cause == CAUSE_NONE)
		cause = CAUSE_START; /* The group was assigned to a member that does not run it. */
	set_group_owner(c, group, owner, cause);
	/*
	 * A group that has only lost its lease has no reason to move (L37). In maintenance mode, an
	 * administrator may start the service again where it ran (G37).
	 */
	if (owner == NODE_NONE && record->target == NODE_NONE &&
	    (restarts || core_in_maintenance_mode(c) || group_has_maintenance_flag(c, group)))
		record->target = last_owner;
}

/* Recommits the record with an owner that may resume the group (L31). Returns false if none may. */
static bool recommit_for_parked_owner(struct core *c, uint16_t group)
{
	struct group_desired *record = &c->desired.groups[group];
	ha_time until = owner_wait_applies(c, group) ? owner_wait_deadline(c, group) : HA_TIME_ZERO;
	bool absent = !node_mask_has(local_hb(c)->installed.members, record->owner);

	/* The successor of a daemon that has died without a lease stops all groups (S1). */
	if (ha_time_reached(until, c->now) ||
	    (absent && c->peers[record->owner].responder.daemon_gone))
		return false;
	record->version = records_next_version(c);
	if (absent)
		core_log_group(c, EVENT_FAILOVER_DELAYED, group, record->owner,
			       ha_time_since(until, c->now));
	return true;
}

/* Clears the owner if it has not resumed the group in time (L34). Returns true if it did so. */
static bool end_owner_wait_if_due(struct core *c, uint16_t group)
{
	ha_time until = owner_wait_deadline(c, group);

	if (ha_time_before(c->now, until)) {
		c->placement.deadline = ha_time_min(c->placement.deadline, until);
		return false;
	}
	recommit_group_record(c, group);
	return true;
}

/*
 * Once per view, rewrites the records of volumes, groups, nodes, the cluster and monitors in the
 * view's epoch.
 */
static void recommit_all_records(struct core *c)
{
	c->desired.recommitted = true;
	/*
	 * In a single-node view, the peer may still run groups, so their records are rewritten one
	 * by one in recommit_under_arbiter_quorum() instead (A7).
	 */
	if (arbiter_in_single_node_view(c))
		return;
	/*
	 * Rewrite the volume records first, because they are needed to assign the volumes of a
	 * group that keeps its owner.
	 */
	(void)replicas_update_records(c);
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (!owner_wait_is_vouched(c, g) || !recommit_for_parked_owner(c, g))
			recommit_group_record(c, g);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		if (c->desired.nodes[n].version.epoch)
			c->desired.nodes[n].version = records_next_version(c);
	cluster_recommit_record(c);
	monitor_recommit_records(c);
	c->placement.cold_start_epoch = 0;
	records_on_desired_change(c);
}

static void log_multiple_owners(struct core *c, uint16_t group, node_mask active)
{
	bool conflict = node_mask_count(active) > 1;

	if (conflict && !c->groups.entries[group].conflict)
		core_log_group(c, EVENT_GROUP_CONFLICT, group, c->desired.groups[group].owner,
			       active);
	c->groups.entries[group].conflict = conflict;
}

/*
 * Notes in the group's record that a final action has stopped the group on its owner, so that no
 * other node starts the group even after the owner has gone (G14). Returns true if the record has
 * changed.
 */
static bool record_group_halt(struct core *c, uint16_t group)
{
	struct group_desired *record = &c->desired.groups[group];

	if (record->failovers == FAILOVERS_HALTED ||
	    !node_has_failed_group(c, group, record->owner) ||
	    !c->peers[record->owner].groups[group].halted)
		return false;
	record->version = records_next_version(c);
	record->failovers = FAILOVERS_HALTED;
	core_log_group(c, EVENT_GROUP_BLOCKED, group, record->owner, GROUP_BLOCK_HALTED);
	return true;
}

/*
 * Returns why the group must leave its owner, or CAUSE_NONE if the group stays. The possible
 * reasons are that the owner cannot keep the group, or that the group should be offline, is being
 * moved, is paused (C7), or is separated from its colocated groups (G21).
 */
static uint8_t reason_to_unassign(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];
	uint8_t cause = record->target_state == TARGET_OFFLINE
				? (uint8_t)CAUSE_ADMIN
				: reason_owner_cannot_keep_group(c, group);

	if (cause != CAUSE_NONE || node_has_failed_group(c, group, record->owner))
		return cause;
	if (colocation_move_is_pending(record) || record->paused)
		return record->cause;
	if (placement_lacks_standby(c, group, record->owner))
		return CAUSE_FOLLOW_STANDBY;
	return ordering_colocation_violated(c, group) ? (uint8_t)CAUSE_COLOCATION
						      : (uint8_t)CAUSE_NONE;
}

/*
 * Clears the group's owner if the group must move or stop, which makes the owner stop it. Also
 * cancels a pause or a move that is no longer needed. Returns true if the record has changed.
 */
static bool unassign_group_if_needed(struct core *c, uint16_t group)
{
	struct group_desired *record = &c->desired.groups[group];
	uint8_t cause, owner = record->owner;
	bool requested, healthy, moving = colocation_move_is_pending(record);

	if (owner == NODE_NONE)
		return false;
	/* The configuration change ended before the group was stopped for it (C7). */
	if (record->paused && !config_pause_is_active(c, group)) {
		record->version = records_next_version(c);
		record->paused = false;
		record->target = record->cause == CAUSE_ADMIN ? record->target : (uint8_t)NODE_NONE;
		return true;
	}
	/* The target is gone or leaving, so cancel the move. */
	if (moving &&
	    (!node_mask_has(local_hb(c)->installed.members, record->target) ||
	     node_is_leaving(c, record->target) || node_is_out_of_service(c, record->target))) {
		record->version = records_next_version(c);
		record->target = NODE_NONE;
		return true;
	}
	cause = reason_to_unassign(c, group);
	if (cause == CAUSE_NONE) {
		ordering_clear_stop_wait(c, group);
		return node_mask_has(local_hb(c)->installed.members, owner) &&
		       record_group_halt(c, group);
	}
	/*
	 * `requested` is true for a stop that was explicitly requested. `healthy` is true if the
	 * group leaves its owner for a reason other than a failure.
	 */
	requested = !moving && (cause == CAUSE_ADMIN || cause == CAUSE_LEAVE ||
				cause == CAUSE_SITE || cause == CAUSE_CONFIG_CHANGE);
	healthy = requested || moving || cause == CAUSE_COLOCATION || cause == CAUSE_GATE ||
		  cause == CAUSE_FOLLOW_STANDBY;
	/*
	 * Maintenance mode allows only requested stops (O1). A healthy group keeps its owner while
	 * it waits for other groups to stop first (G13, G21).
	 */
	if ((!requested && group_in_maintenance_mode(c, group)) ||
	    (healthy && ordering_must_delay_stop(c, group)))
		return false;
	set_group_owner(c, group, NODE_NONE, cause);
	/*
	 * Remember that the group is moving, so that the move completes even if maintenance mode
	 * begins meanwhile (O1).
	 */
	c->groups.entries[group].in_transit = healthy && (!group_in_maintenance_mode(c, group) ||
							  c->desired.nodes[owner].standby);
	/*
	 * With manual failover, the group waits until its location constraint passes again on the
	 * same node (M8).
	 */
	if (cause == CAUSE_GATE && c->cfg.groups[group].failover_manual)
		record->target = owner;
	return true;
}

/*
 * Returns whether `block`, a reason why a group cannot be placed, applies to individual nodes
 * rather than to the group as a whole.
 */
static bool is_per_node_block(enum group_block block)
{
	return block == GROUP_BLOCK_EXCLUDED || block == GROUP_BLOCK_MONITOR_ERROR ||
	       block == GROUP_BLOCK_MISSING || block == GROUP_BLOCK_DATA ||
	       block == GROUP_BLOCK_IN_USE || block == GROUP_BLOCK_STANDBY;
}

/* Logs why the group is not placed, once for each reason and attempt. */
static void log_group_blocked(struct core *c, uint16_t group, enum group_block block)
{
	const struct group_desired *record = &c->desired.groups[group];
	const struct core_group_config *cfg = &c->cfg.groups[group];
	struct group *g = &c->groups.entries[group];

	if (g->block_logged == block && g->block_attempt == record->attempt)
		return;
	g->block_logged = (uint8_t)block;
	g->block_attempt = record->attempt;
	if (block == GROUP_BLOCK_NONE || block == GROUP_BLOCK_WAIT ||
	    block == GROUP_BLOCK_UNCHECKED || block == GROUP_BLOCK_SITE ||
	    block == GROUP_BLOCK_CONFIG_CHANGE)
		return; /* These waits are short, or have events of their own. */
	if (block == GROUP_BLOCK_LIMIT) {
		core_log_group(c, EVENT_GROUP_FAILOVER_LIMIT, group, NODE_NONE, record->failovers,
			       cfg->failover_limit, cfg->failover_window_us);
	}
	core_log_group(c, EVENT_GROUP_BLOCKED, group, NODE_NONE, block,
		       is_per_node_block(block) ? placement_nodes_blocked_by(c, group, block) : 0);
}

static void log_no_eligible_node(struct core *c, uint16_t group)
{
	uint8_t attempt = c->desired.groups[group].attempt;

	if (ordering_all_hosts_leaving(c))
		return; /* The whole cluster is stopping, so the lack of a node is expected. */
	if (c->groups.entries[group].no_target_attempt != attempt)
		core_log_group(c, EVENT_GROUP_NO_TARGET, group, NODE_NONE,
			       node_set_where_group_failed(c, group));
	c->groups.entries[group].no_target_attempt = attempt;
}

/*
 * Whether a member other than `node` runs an unmanaged resource of the group, or any member is
 * still probing for one (G22).
 */
static bool may_run_unmanaged_elsewhere(const struct group_summary *s, uint8_t node)
{
	return s->probing || (s->unmanaged & ~node_bit(node));
}

/*
 * Sets the future owner as the target, so that other members stop their unmanaged resources of the
 * group (G22). Returns true if the record has changed.
 */
static bool announce_next_owner(struct core *c, uint16_t group, uint8_t node)
{
	struct group_desired *record = &c->desired.groups[group];

	/* Members ignore the target while the record says that the group is paused (C7). */
	if (record->target == node && !record->paused)
		return false;
	record->version = records_next_version(c);
	record->target = node;
	record->paused = false;
	return true;
}

/*
 * Assigns a group that is OFFLINE on all members to the best node, or logs why that is not
 * possible. Returns true if any group record has changed, which does not imply that the group was
 * assigned.
 */
static bool assign_group_to_best_node(struct core *c, uint16_t group, const struct group_summary *s)
{
	struct group_desired *record = &c->desired.groups[group];
	uint16_t other;
	enum group_block block = placement_blocking_reason(c, group, &other);
	uint8_t owner = placement_select_node(c, group);

	/*
	 * If the group cannot run on the node of its colocated groups, try to move them all (G21).
	 */
	if (owner == NODE_NONE &&
	    (block == GROUP_BLOCK_NONE || block == GROUP_BLOCK_WAIT ||
	     (is_per_node_block(block) && block != GROUP_BLOCK_EXCLUDED)) &&
	    auto_move_colocation_set(c, group))
		return true;
	log_group_blocked(c, group, block);
	if (is_per_node_block(block) || (block == GROUP_BLOCK_NONE && owner == NODE_NONE))
		/* No node is eligible, so the move is over. */
		c->groups.entries[group].in_transit = false;
	if (block == GROUP_BLOCK_WAIT)
		ordering_track_start_wait(c, group, other);
	if (block != GROUP_BLOCK_NONE)
		return false;
	if (owner == NODE_NONE) {
		log_no_eligible_node(c, group);
		return false;
	}
	if (placement_awaits_last_primary(c, group))
		return false;
	if (may_run_unmanaged_elsewhere(s, owner))
		return !s->probing && announce_next_owner(c, group, owner);
	/*
	 * In a single-node view with an arbiter, the group's floating IPs must first be confirmed
	 * unused (A5, A6).
	 */
	if (!address_probe_allows_start(c, group))
		return false;
	c->groups.entries[group].no_target_attempt = 0;
	c->groups.entries[group].last_primary_due = HA_TIME_ZERO;
	/*
	 * Only failures of the group count towards its failover limit. The loss of a node does not
	 * (G10).
	 */
	if ((record->cause == CAUSE_FAILURE || record->cause == CAUSE_MONITOR) &&
	    record->failovers < FAILOVERS_HALTED - 1)
		record->failovers++;
	set_group_owner(c, group, owner,
			record->cause == CAUSE_NONE ? (uint8_t)CAUSE_START : record->cause);
	log_group_placed(c, group);
	return true;
}

/*
 * Reassigns a gracefully unassigned group to the one member that is still stopping it, if the group
 * should run again. The reassignment is immediate, even if the stop hangs (G17). The reassignment
 * requires that the member is eligible, that no other node is the target, and that nothing blocks a
 * start. Returns true if the group was reassigned.
 */
static bool reassign_to_stopping_node(struct core *c, uint16_t group, const struct group_summary *s)
{
	const struct group_desired *record = &c->desired.groups[group];
	uint8_t node = (uint8_t)node_mask_first(s->not_offline);
	uint16_t other;

	if (node_mask_count(s->not_offline) != 1 ||
	    (record->cause != CAUSE_ADMIN && record->cause != CAUSE_LEAVE &&
	     record->cause != CAUSE_COLOCATION && record->cause != CAUSE_SITE &&
	     record->cause != CAUSE_CONFIG_CHANGE) ||
	    (record->target != NODE_NONE && record->target != node) ||
	    !placement_group_lists_node(c, group, node) || !placement_is_eligible(c, group, node) ||
	    c->peers[node].groups[group].state == GROUP_UNKNOWN ||
	    c->peers[node].groups[group].state == GROUP_PARKED || /* It would resume (L31). */
	    may_run_unmanaged_elsewhere(s, node) || ordering_can_rejoin_leaders(c, group, node) ||
	    placement_blocking_reason(c, group, &other) != GROUP_BLOCK_NONE)
		return false;
	set_group_owner(c, group, node, record->cause);
	log_group_placed(c, group);
	return true;
}

/*
 * In a single-node view with an arbiter, rewrites the group's record in the view's epoch. This is
 * done only if the group runs here, or should run and is confirmed not to run on the peer. Other
 * records stay unchanged, because the peer may still rely on them (A7).
 *
 * Returns false if the scheduler must skip the group for now. In any other kind of view, does
 * nothing and returns true.
 */
static bool recommit_under_arbiter_quorum(struct core *c, uint16_t group, bool *changed)
{
	const struct group_desired *record = &c->desired.groups[group];

	if (!arbiter_in_single_node_view(c) ||
	    record->version.epoch == local_hb(c)->installed.epoch)
		return true;
	if (c->groups.entries[group].state == GROUP_OFFLINE &&
	    ((record->target_state == TARGET_OFFLINE && !record_awaits_restart(record)) ||
	     !address_probe_allows_start(c, group))) {
		c->groups.entries[group].may_run_on = core_pair_peer(c);
		return false;
	}
	recommit_group_record(c, group);
	*changed = true;
	return true;
}

/*
 * Ends ordering waits that no longer apply: the wait to stop if the group has no owner, and the
 * wait to start if the group has an owner.
 */
static void clear_obsolete_waits(struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];

	if (record->owner == NODE_NONE) {
		ordering_clear_stop_wait(c, group);
	} else {
		ordering_clear_start_wait(c, group);
		c->groups.entries[group].block_logged = GROUP_BLOCK_NONE;
	}
}

/*
 * Whether the group needs an owner, has an eligible node and is not blocked. Only such a group
 * justifies fencing (X1). A wait after which the group starts anyway is no block, because its timer
 * does not run until the absent nodes are confirmed down (G13).
 */
static bool is_ready_to_assign(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];
	uint16_t other;

	if (record->target_state != TARGET_ONLINE || record->owner != NODE_NONE)
		return false;
	enum group_block block = placement_blocking_reason(c, group, &other);
	if (block == GROUP_BLOCK_WAIT && c->cfg.groups[group].start_wait_continue)
		return placement_any_eligible(c, group, votes_all_nodes(c));
	return block == GROUP_BLOCK_NONE && placement_select_node(c, group) != NODE_NONE;
}

static node_mask node_bit_or_empty(uint8_t node)
{
	return node == NODE_NONE ? 0 : node_bit(node);
}

/*
 * Makes one pass over all groups. `in_sync` is the result of placement_members_in_sync(). Returns
 * true if a record has changed.
 */
static bool schedule_all_groups(struct core *c, bool in_sync)
{
	node_mask need_fencing = 0, needed = 0,
		  unconfirmed = find_unconfirmed_absent_nodes(c, &need_fencing);
	bool changed = false;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		const struct group_desired *record = &c->desired.groups[g];
		struct group_summary s = summarize_group_reports(c, g);

		if (!recommit_under_arbiter_quorum(c, g, &changed))
			continue;
		log_multiple_owners(c, g, s.active);
		clear_obsolete_waits(c, g);
		c->groups.entries[g].may_run_on =
			placement_find_blocking_absentee(c, g, unconfirmed);
		/*
		 * If only absent nodes keep the group from starting, request fencing of the absent
		 * nodes that cannot be confirmed down by waiting. A node whose lease has expired
		 * must still be fenced if the group failed to stop there, or if the group's disk is
		 * in use there (Q4, G30).
		 */
		if (is_ready_to_assign(c, g))
			needed |=
				need_fencing |
				(unconfirmed ? 0
					     : node_bit_or_empty(c->groups.entries[g].may_run_on));
		/* Waiting for the lease first would gain nothing (Q8). */
		if (c->cfg.groups[g].needs_fencing && all_members_accepted_view(c) &&
		    is_ready_to_assign(c, g))
			needed |= down_nodes_to_fence_for_group(c, g);
		/* The group is free if no absent node may still run it. */
		bool free = c->groups.entries[g].may_run_on == NODE_NONE;
		if (owner_wait_applies(c, g))
			changed |= end_owner_wait_if_due(c, g);
		else if (unassign_group_if_needed(c, g) || restart_complete_if_abandoned(c, g) ||
			 retry_update_group(c, g, s.active) ||
			 (free && in_sync &&
			  (auto_move_to_better_node(c, g) || auto_move_fail_back(c, g))))
			changed = true;
		else if (record->target_state == TARGET_ONLINE && record->owner == NODE_NONE &&
			 free && in_sync &&
			 (s.not_offline ? reassign_to_stopping_node(c, g, &s)
					: assign_group_to_best_node(c, g, &s)))
			changed = true;
	}
	if (needed)
		needed &= ~owner_wait_spared_nodes(c);
	/*
	 * Before this site hands the active role to the other site, every absent node must be
	 * confirmed down too (Z6).
	 */
	c->fencing.needed = needed | (c->desired.cluster.site == SITE_LEAVING ? need_fencing : 0);
	site_update_drained_state(c, !unconfirmed && in_sync && !changed);
	return changed;
}

bool scheduler_update_owner(struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];
	struct group_summary s;

	clear_obsolete_waits(c, group);
	if (record->owner != NODE_NONE)
		return unassign_group_if_needed(c, group);
	s = summarize_group_reports(c, group);
	return record->target_state == TARGET_ONLINE && !s.not_offline &&
	       assign_group_to_best_node(c, group, &s);
}

/*
 * On a node that is not the coordinator, forgets which groups were moving between nodes. Only the
 * coordinator can keep that knowledge current (O1).
 */
static void clear_in_transit_flags(struct core *c)
{
	for (uint16_t g = 0; !is_coordinator(c) && g < c->cfg.n_groups; g++)
		c->groups.entries[g].in_transit = false;
}

void scheduler_place_groups(struct core *c)
{
	if (!core_is_pending(c, TODO_PLACE) && !ha_time_reached(c->placement.deadline, c->now))
		return;
	/*
	 * Re-evaluate the local groups. A group that failed to start or was found running here may
	 * have a better node now (G14, G22).
	 */
	if (c->groups.start_failed || c->groups.has_unmanaged)
		core_set_pending(c, TODO_GROUPS);
	core_clear_pending(c, TODO_PLACE);
	c->placement.deadline = HA_TIME_NEVER;
	/* Only the coordinator continues, and only while it knows of no newer view (N2, A4). */
	if (!is_coordinator(c) || !node_has_accepted_view(c, c->self) ||
	    arbiter_is_view_superseded(c, &local_hb(c)->installed)) {
		c->desired.recommitted = c->desired.recommitted && is_coordinator(c);
		clear_in_transit_flags(c);
		return;
	}
	if (ha_time_before(c->now, config_pause_rollout_end(c)))
		c->placement.deadline = config_pause_rollout_end(c);
	bool in_sync = placement_members_in_sync(c);
	if (!check_startup_wait_done(c))
		return;
	if (!c->desired.recommitted) {
		if (!in_sync || owner_wait_delays_recommit(c))
			return;
		recommit_all_records(c);
	}
	/*
	 * Update the volume records before placing groups, because the reports of a volume's last
	 * owner count only until the volume is reassigned.
	 */
	bool volumes_changed = replicas_update_records(c);
	bool leaks_changed = leak_update_records(c, in_sync);
	if (schedule_all_groups(c, in_sync) || volumes_changed || leaks_changed)
		records_on_desired_change(c);
	cluster_forget_replaced_config(c);
	cluster_release_reboot_locks(c);
	voters_update_record(c);
	/* Complete a change of nodes, votes or `takeover` once all nodes use it (J4, J9). */
	member_change_try_complete(
		c, c->desired.cluster.changes_takeover &&
			   down_all_confirmed_stopped(c, votes_all_nodes(c) &
								 ~local_hb(c)->installed.members));
}
