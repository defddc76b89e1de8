/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Which node runs which group. Only the coordinator of the view (the present members) decides that,
 * and it starts and stops nothing: it writes the group's row (struct group_intent), heartbeats
 * carry the row to all nodes, and each node obeys it (group.c). A row says whether the group is
 * wanted, its owner (the one node that may run it), its target (where it should go next), and the
 * cause of the last change.
 *
 * So that a group never runs twice, it changes nodes in two steps (G3):
 *  - take_away(): the owner becomes nobody, and the former owner stops the group;
 *  - give(): the best node (choose.c) becomes the owner, once every member knows that row and
 *    reports the group OFFLINE, and no absent node (one outside the view) may still run it. That
 *    takes a proof (proof.c): the node's lease has run out, it was fenced, it stopped cleanly...
 *
 * A move by command needs only the second step: request.c has cleared the owner and set the target,
 * which is the best node as long as it can take the group.
 *
 * place_step(), the only entry, goes in this order:
 *  1. After a start of the whole cluster, wait a while for all nodes: is_warm().
 *  2. Once in each view, when all members know the same rows (synced()), write the rows again with
 *     the view's epoch, since nodes start nothing by older ones: reaffirm().
 *  3. Update the rows of replicated volumes (copies.c).
 *  4. For each group do the first of these that applies, in place_groups(): take it away; forget
 *     old failures or try again (retry.c); set a better node as target (move.c), so that a later
 *     pass takes it away; give it to a node, or back to the one that has not stopped it yet.
 *  5. Note the absent nodes for which a group waits until they are fenced (fence.c sees to that).
 *
 * The say_*() functions only log events. Rules in brackets: docs/protocol.md, docs/operations.md.
 */
#include "core/internal.h"

static void log_down_confirmation(struct core *c, unsigned int a, enum down_confirmation confirmation)
{
	if (node_mask_has(c->placement.down_logged, a))
		return;
	c->placement.down_logged |= node_bit(a);
	core_log(c, EVENT_PROOF, (uint8_t)a, confirmation,
		 ha_time_since(c->now, c->membership.installed_at), local_hb(c)->installed.members,
		 c->peers[a].silence_us);
}

/* Dark: the kernel of absent node `a` has said that it answers for no floating IP (Q6). */
static void log_fips_blocked(struct core *c, unsigned int a)
{
	if (node_mask_has(c->placement.fips_blocked_logged, a) || !down_fips_are_blocked(c, a))
		return;
	c->placement.fips_blocked_logged |= node_bit(a);
	core_log(c, EVENT_PROOF, (uint8_t)a, DOWN_FIPS_BLOCKED,
		 ha_time_since(c->now, c->membership.installed_at), node_bit(c->self),
		 c->peers[a].silence_us);
}

static void log_awaiting_confirmation(struct core *c, unsigned int a, ha_time at)
{
	if (node_mask_has(c->placement.wait_logged, a))
		return;
	c->placement.wait_logged |= node_bit(a);
	core_log(c, EVENT_WAITING_FOR_PROOF, (uint8_t)a,
		 at.us == UINT64_MAX ? 0 : ha_time_since(at, c->now));
}

/* No member has accepted another view. If one has, that view is near and may bring a proof. */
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
 * The absent nodes without a proof, which may still run groups (G3). Those of them whose proof will
 * not come by waiting are added to *ret_for_ever: only fencing helps there (X1).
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
		/* a node that is still heard gets time to stop by itself and say so (X3a) */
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
 * After a change of the configuration, member `n` gets two heartbeats to report that it is looking
 * whether new resources run already (G22). True when that time is over.
 */
static bool had_time_to_report_unmanaged(struct core *c, unsigned int n)
{
	ha_time at = ha_time_add(c->peers[n].objects_differ_since, 2 * c->cfg.interval_us);

	if (ha_time_reached(at, c->now))
		return true;
	c->placement.deadline = ha_time_min(c->placement.deadline, at);
	return false;
}

/*
 * The members' reports can be trusted: each member has accepted this view and has the same rows as
 * this node, and all that it reports of its groups has arrived here (N3).
 */
static bool are_members_in_sync(struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members) {
		if (!node_has_accepted_view(c, n) || !had_time_to_report_unmanaged(c, n))
			return false;
		if (is_self(c, n))
			continue;
		if (!node_has_same_objects(c, n)) /* its indexes may mean other groups (C3) */
			return false;
		if (c->peers[n].header.desired_digest != local_hb(c)->desired_digest ||
		    !records_peer_is_complete(c, n))
			return false;
	}
	return true;
}

/*
 * Whether groups may be placed yet. After a start of the whole cluster they wait for all nodes, at
 * most startup_wait, so that they start where they belong (S2). Sets `warm` when the wait ends.
 */
static bool check_startup_wait_done(struct core *c)
{
	node_mask accounted_for = local_hb(c)->installed.members;
	ha_time until = ha_time_add(c->node.started_at, core_startup_wait_us(c));

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		const struct peer *p = &c->peers[n];

		if (p->reachable && p->left_incarnation)
			accounted_for |= node_bit(n); /* it has stopped cleanly: no use waiting for it */
		if (!p->reachable && node_mask_has(c->quorum.admin_confirmed, n))
			accounted_for |= node_bit(n); /* an administrator has confirmed that it is off */
	}
	if (!local_hb(c)->startup_done && (!(votes_all_nodes(c) & ~accounted_for) || ha_time_reached(until, c->now))) {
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

/* What the members report of one group. */
struct group_summary {
	node_mask active;      /* starting or online */
	node_mask not_offline; /* anything but proven stopped */
	node_mask unmanaged;       /* a resource runs that no agent has started (G22) */
	node_mask probing;     /* still looking for such resources */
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

/* Writes a new version of the row; with `owner` NODE_NONE that takes the group away. */
static void set_group_owner(struct core *c, uint16_t group, uint8_t owner, uint8_t cause)
{
	struct group_desired *record = &c->desired.groups[group];

	if (record->owner != NODE_NONE)
		c->groups.entries[group].last_owner =
			record->target_state == TARGET_ONLINE ? record->owner : (uint8_t)NODE_NONE;
	if (owner != NODE_NONE) {
		record->paused = false;
		c->groups.entries[group].in_transit = false;
		replicas_assign_to_node(c, group, owner);
	}
	/* The target outlasts the time without an owner, unless it is the former owner. With a
	 * new owner it is dropped, unless a command named that very node: then it stays, and
	 * prevents a failback (G9). */
	if (owner != record->owner && !record->paused &&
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

/* Why the owner cannot keep the group; CAUSE_NONE: it can. Without an owner: the row's cause. */
static uint8_t owner_loss_cause(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];
	uint8_t owner = record->owner;

	if (owner == NODE_NONE)
		return record->cause;
	if (!node_mask_has(local_hb(c)->installed.members, owner))
		return c->peers[owner].left_incarnation ? CAUSE_LEAVE : CAUSE_FAILOVER;
	if (node_is_leaving(c, owner))
		return CAUSE_LEAVE;
	if (!site_group_may_start(c, group))
		return CAUSE_SITE;
	if (placement_lacks_disk_lock(c, owner) && c->peers[owner].groups[group].state == GROUP_OFFLINE)
		return CAUSE_FAILOVER; /* without the quorum disk it gets no lease (B10) */
	if (connectivity_lacks_lease(c, owner) &&
	    c->peers[owner].groups[group].state == GROUP_OFFLINE)
		return CAUSE_FAILOVER; /* its grants arrive too late (L21) */
	if (!node_has_failed_group(c, group, owner) && replicas_unavailable_on(c, group, owner))
		return CAUSE_START; /* it lacks the data: no failure of the group (U5) */
	if (!node_has_failed_group(c, group, owner))
		return node_mask_has(c->groups.entries[group].banned_on, owner) ? CAUSE_GATE
									   : CAUSE_NONE;
	/* the group has failed there; if a final action halted it, no other node gets it (G14) */
	if (c->peers[owner].groups[group].halted)
		return CAUSE_NONE;
	/* a lost disk is no failure of the group, and does not count as one (E23) */
	if (c->peers[owner].groups[group].by_monitor && !c->cfg.groups[group].failover_manual &&
	    c->peers[owner].groups[group].unmet_prereq == PREREQ_MISSING)
		return CAUSE_LINK;
	return c->peers[owner].groups[group].by_monitor ? CAUSE_MONITOR : CAUSE_FAILURE;
}

/*
 * With manual failover, a group that has lost its node waits for a command. A start of the whole
 * cluster ends that wait, if the row is from before it: the cause becomes an ordinary start (G8).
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
 * Writes the group's row in the epoch of this view (N3). The group has an owner afterwards only if
 * a member runs it (G4); otherwise give() places it anew.
 */
static void recommit_group_record(struct core *c, uint16_t group)
{
	struct group_desired *record = &c->desired.groups[group];
	struct group_summary s = summarize_group_reports(c, group);
	uint8_t owner = NODE_NONE, cause = reset_cause_after_cold_start(c, group, owner_loss_cause(c, group));

	/* to be stopped: the owner stays only while its stop waits for another group (G13) */
	if (record_stops_group(record)) {
		bool waits = node_mask_has(s.active, record->owner) &&
			     ordering_group_to_stop_first(c, group) != UINT16_MAX;

		set_group_owner(c, group, waits ? record->owner : (uint8_t)NODE_NONE, record->cause);
		return;
	}
	/* If only others run it, the lowest of them keeps it. Not if the row has taken it away; but
	 * with an arbiter such a row may have been written without that node (A8). */
	if (node_mask_has(s.active, record->owner))
		owner = record->owner;
	else if (s.active && (record->owner != NODE_NONE || c->cfg.arbiter))
		owner = (uint8_t)node_mask_first(s.active);
	if (owner != NODE_NONE)
		cause = record->owner == owner ? record->cause : (uint8_t)CAUSE_CONFLICT;
	else if (cause == CAUSE_NONE)
		cause = CAUSE_START; /* it was to run on a member that does not run it */
	set_group_owner(c, group, owner, cause);
}

/* Once in each view: the rows of volumes, groups, nodes, cluster and monitors get its epoch. */
static void recommit_all_records(struct core *c)
{
	c->desired.recommitted = true;
	if (arbiter_in_single_node_view(c)) /* then take_in() does it, group by group (A7) */
		return;
	/* first: a group that keeps its owner hands its volumes to it by these rows */
	(void)replicas_update_records(c);
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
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
		core_log_group(c, EVENT_GROUP_CONFLICT, group, c->desired.groups[group].owner, active);
	c->groups.entries[group].conflict = conflict;
}

/*
 * A final action has stopped the group on its owner, and no other node is to start it. Notes that
 * in the row, where it outlives the owner (G14). True if the row has changed.
 */
static bool record_group_halt(struct core *c, uint16_t group)
{
	struct group_desired *record = &c->desired.groups[group];

	if (record->failovers == FAILOVERS_HALTED || !node_has_failed_group(c, group, record->owner) ||
	    !c->peers[record->owner].groups[group].halted)
		return false;
	record->version = records_next_version(c);
	record->failovers = FAILOVERS_HALTED;
	core_log_group(c, EVENT_GROUP_BLOCKED, group, record->owner, GROUP_BLOCK_HALTED);
	return true;
}

/*
 * Why the group is to leave its owner; CAUSE_NONE: it stays. Beyond loss_cause(): it is not wanted,
 * has another node as target, is paused (C7), or is apart from the groups that it follows (G21).
 */
static uint8_t unassign_cause(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];
	uint8_t cause = record->target_state == TARGET_OFFLINE ? (uint8_t)CAUSE_ADMIN : owner_loss_cause(c, group);

	if (cause != CAUSE_NONE || node_has_failed_group(c, group, record->owner))
		return cause;
	if (colocation_move_is_pending(record) || record->paused)
		return record->cause;
	return ordering_colocation_violated(c, group) ? (uint8_t)CAUSE_COLOCATION : (uint8_t)CAUSE_NONE;
}

/*
 * The first step of a move or stop: sets the owner to nobody if the group is to leave it. Also
 * calls off a pause or a move that has lost its reason. True if the row has changed.
 */
static bool unassign_group_if_needed(struct core *c, uint16_t group)
{
	struct group_desired *record = &c->desired.groups[group];
	uint8_t cause, owner = record->owner;
	bool requested, healthy, moving = colocation_move_is_pending(record);

	if (owner == NODE_NONE)
		return false;
	/* the change of the configuration is over before the group was stopped for it (C7) */
	if (record->paused && !config_pause_is_active(c, group)) {
		record->version = records_next_version(c);
		record->paused = false;
		record->target = record->cause == CAUSE_ADMIN ? record->target : (uint8_t)NODE_NONE;
		return true;
	}
	if (moving && (!node_mask_has(local_hb(c)->installed.members, record->target) ||
		     node_is_leaving(c, record->target))) { /* the target is gone or leaves: no move */
		record->version = records_next_version(c);
		record->target = NODE_NONE;
		return true;
	}
	cause = unassign_cause(c, group);
	if (cause == CAUSE_NONE) {
		ordering_clear_stop_wait(c, group);
		return node_mask_has(local_hb(c)->installed.members, owner) && record_group_halt(c, group);
	}
	/* `ordered`: a stop that was asked for; `well`: no failure is why the group goes */
	requested = !moving && (cause == CAUSE_ADMIN || cause == CAUSE_LEAVE || cause == CAUSE_SITE ||
			    cause == CAUSE_CONFIG_CHANGE);
	healthy = requested || moving || cause == CAUSE_COLOCATION || cause == CAUSE_GATE;
	/* Maintenance mode allows only ordered stops (O1). A group that is well keeps its owner
	 * while it waits for other groups to stop first (G13, G21). */
	if ((!requested && core_in_maintenance_mode(c)) || (healthy && ordering_must_delay_stop(c, group)))
		return false;
	set_group_owner(c, group, NODE_NONE, cause);
	/* a group that is on its way is placed even if maintenance mode begins meanwhile (O1) */
	c->groups.entries[group].in_transit = healthy && !core_in_maintenance_mode(c);
	/* with manual failover it waits for the gate (a monitor) to open on this same node (M8) */
	if (cause == CAUSE_GATE && c->cfg.groups[group].failover_manual)
		record->target = owner;
	return true;
}

/* Blocks that come from what is wrong on certain nodes; place_left_out() names those. */
static bool is_per_node_block(enum group_block block)
{
	return block == GROUP_BLOCK_EXCLUDED || block == GROUP_BLOCK_MONITOR_ERROR ||
	       block == GROUP_BLOCK_MISSING || block == GROUP_BLOCK_DATA ||
	       block == GROUP_BLOCK_IN_USE;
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
		return; /* these are short, or have events of their own */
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
		return; /* the whole cluster stops: no node is missed */
	if (c->groups.entries[group].no_target_attempt != attempt)
		core_log_group(c, EVENT_GROUP_NO_TARGET, group, NODE_NONE, node_set_where_group_failed(c, group));
	c->groups.entries[group].no_target_attempt = attempt;
}

/* A member other than `node` runs a resource of the group unasked, or any still looks (G22). */
static bool may_run_unmanaged_elsewhere(const struct group_summary *s, uint8_t node)
{
	return s->probing || (s->unmanaged & ~node_bit(node));
}

/*
 * Names the future owner as target, so that other members stop what they found running of the group
 * (G22). True if the row has changed.
 */
static bool announce_next_owner(struct core *c, uint16_t group, uint8_t node)
{
	struct group_desired *record = &c->desired.groups[group];

	if (record->target == node)
		return false;
	record->version = records_next_version(c);
	record->target = node;
	record->paused = false;
	return true;
}

/*
 * The second step: gives a group that is OFFLINE on all members to the best node, or logs why not.
 * True if a row has changed, which may also be just a target on the way there.
 */
static bool assign_group_to_best_node(struct core *c, uint16_t group, const struct group_summary *s)
{
	struct group_desired *record = &c->desired.groups[group];
	uint16_t other;
	enum group_block block = placement_blocking_reason(c, group, &other);
	uint8_t owner = placement_select_node(c, group);

	/* no node for it beside the groups that it follows: try to move them all (G21) */
	if (owner == NODE_NONE &&
	    (block == GROUP_BLOCK_NONE || block == GROUP_BLOCK_WAIT ||
	     (is_per_node_block(block) && block != GROUP_BLOCK_EXCLUDED)) &&
	    auto_move_colocation_set(c, group))
		return true;
	log_group_blocked(c, group, block);
	if (is_per_node_block(block) || (block == GROUP_BLOCK_NONE && owner == NODE_NONE))
		c->groups.entries[group].in_transit =
			false; /* no node can take it: its move is over */
	if (block == GROUP_BLOCK_WAIT)
		ordering_track_start_wait(c, group, other);
	if (block == GROUP_BLOCK_CONFIG_CHANGE)
		c->placement.deadline =
			ha_time_min(c->placement.deadline, ha_time_add(c->now, c->cfg.interval_us));
	if (block != GROUP_BLOCK_NONE)
		return false;
	if (owner == NODE_NONE) {
		log_no_eligible_node(c, group);
		return false;
	}
	if (may_run_unmanaged_elsewhere(s, owner))
		return !s->probing && announce_next_owner(c, group, owner);
	/* alone with an arbiter: only if nobody answers for its floating IPs (A5, A6) */
	if (!address_probe_allows_start(c, group))
		return false;
	c->groups.entries[group].no_target_attempt = 0;
	/* only failures of the group count towards its failover limit, not lost nodes (G10) */
	if ((record->cause == CAUSE_FAILURE || record->cause == CAUSE_MONITOR) &&
	    record->failovers < FAILOVERS_HALTED - 1)
		record->failovers++;
	set_group_owner(c, group, owner, record->cause == CAUSE_NONE ? (uint8_t)CAUSE_START : record->cause);
	log_group_placed(c, group);
	return true;
}

/*
 * A group that was taken away in good order is wanted again, and just one member has not stopped it
 * yet. That member gets it back at once, even if its stop hangs (G17), provided that it may have
 * the group, no other node is the target, and nothing blocks a start. True if so.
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
	    (record->target != NODE_NONE && record->target != node) || !placement_group_lists_node(c, group, node) ||
	    !placement_is_eligible(c, group, node) ||
	    c->peers[node].groups[group].state == GROUP_UNKNOWN || may_run_unmanaged_elsewhere(s, node) ||
	    ordering_can_rejoin_leaders(c, group, node) || /* those that it follows run elsewhere */
	    placement_blocking_reason(c, group, &other) != GROUP_BLOCK_NONE)
		return false;
	set_group_owner(c, group, node, record->cause);
	log_group_placed(c, group);
	return true;
}

/*
 * Of two nodes with an arbiter, one that is alone reaffirms a row only if the group runs here, or
 * is wanted and proven free: the other node may still go by all other rows (A7). False: leave this
 * group alone for now. In any other view always true.
 */
static bool recommit_under_arbiter_quorum(struct core *c, uint16_t group, bool *changed)
{
	const struct group_desired *record = &c->desired.groups[group];

	if (!arbiter_in_single_node_view(c) || record->version.epoch == local_hb(c)->installed.epoch)
		return true;
	if (c->groups.entries[group].state == GROUP_OFFLINE &&
	    (record->target_state == TARGET_OFFLINE || !address_probe_allows_start(c, group))) {
		c->groups.entries[group].may_run_on = core_pair_peer(c);
		return false;
	}
	recommit_group_record(c, group);
	*changed = true;
	return true;
}

/* A group without an owner no longer waits to stop, one with an owner no longer to start. */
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

/* The group needs an owner, a node could take it and nothing blocks it: worth fencing for (X1). */
static bool is_ready_to_assign(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];
	uint16_t other;

	return record->target_state == TARGET_ONLINE && record->owner == NODE_NONE &&
	       placement_blocking_reason(c, group, &other) == GROUP_BLOCK_NONE &&
	       placement_select_node(c, group) != NODE_NONE;
}

static node_mask node_bit_or_empty(uint8_t node)
{
	return node == NODE_NONE ? 0 : node_bit(node);
}

/* One pass over all groups. `all_told`: synced() holds now. True if a row has changed. */
static bool schedule_all_groups(struct core *c, bool in_sync)
{
	node_mask need_fencing = 0, needed = 0, unconfirmed = find_unconfirmed_absent_nodes(c, &need_fencing);
	bool changed = false;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		const struct group_desired *record = &c->desired.groups[g];
		struct group_summary s = summarize_group_reports(c, g);

		if (!recommit_under_arbiter_quorum(c, g, &changed))
			continue;
		log_multiple_owners(c, g, s.active);
		clear_obsolete_waits(c, g);
		c->groups.entries[g].may_run_on = placement_find_blocking_absentee(c, g, unconfirmed);
		/* To be fenced: who gets no proof by waiting; if all have one, the node where the
		 * group did not stop or its disk is in use (Q4, G30). */
		if (is_ready_to_assign(c, g))
			needed |=
				need_fencing | (unconfirmed ? 0 : node_bit_or_empty(c->groups.entries[g].may_run_on));
		/* free: no absent node may still run it */
		bool free = c->groups.entries[g].may_run_on == NODE_NONE;
		if (unassign_group_if_needed(c, g) || retry_update_group(c, g, s.active) ||
		    (free && in_sync && (auto_move_to_better_node(c, g) || auto_move_fail_back(c, g))))
			changed = true;
		else if (record->target_state == TARGET_ONLINE && record->owner == NODE_NONE && free &&
			 in_sync && (s.not_offline ? reassign_to_stopping_node(c, g, &s) : assign_group_to_best_node(c, g, &s)))
			changed = true;
	}
	/* a site that gives up the active role needs a proof for every absent node, too (Z6) */
	c->fencing.needed = needed | (c->desired.cluster.site == SITE_LEAVING ? need_fencing : 0);
	site_update_drained_state(c, !unconfirmed && in_sync && !changed);
	return changed;
}

/*
 * Only the coordinator knows which groups are on their way to another node (O1). A node that is not
 * the coordinator forgets them: another one decides meanwhile.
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
	/* a group that failed or was found running here may have a better node now (G14, G22) */
	if (c->groups.start_failed || c->groups.has_unmanaged)
		core_set_pending(c, TODO_GROUPS);
	core_clear_pending(c, TODO_PLACE);
	c->placement.deadline = HA_TIME_NEVER;
	/* only the coordinator goes on, and only while it knows of no newer view (N2, A4) */
	if (!is_coordinator(c) || !node_has_accepted_view(c, c->self) ||
	    arbiter_is_view_superseded(c, &local_hb(c)->installed)) {
		c->desired.recommitted = c->desired.recommitted && is_coordinator(c);
		clear_in_transit_flags(c);
		return;
	}
	bool in_sync = are_members_in_sync(c);
	if (!check_startup_wait_done(c))
		return;
	if (!c->desired.recommitted) {
		if (!in_sync)
			return;
		recommit_all_records(c);
	}
	/* volumes first: their last owner's word counts only until another node is given them */
	bool volumes_changed = replicas_update_records(c);
	if (schedule_all_groups(c, in_sync) || volumes_changed)
		records_on_desired_change(c);
	/* ends a change of nodes, votes or takeover once all go by it (J4, J9) */
	member_change_try_complete(c, c->desired.cluster.changes_takeover &&
				  down_all_confirmed_stopped(c, votes_all_nodes(c) & ~local_hb(c)->installed.members));
}
