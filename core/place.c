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

static void say_proof(struct core *c, unsigned int a, enum proof proof)
{
	if (node_mask_has(c->placement.down_logged, a))
		return;
	c->placement.down_logged |= node_bit(a);
	core_say(c, EVENT_PROOF, (uint8_t)a, proof,
		 ha_time_since(c->now, c->membership.installed_at), own(c)->installed.members,
		 c->peers[a].silence_us);
}

/* Dark: the kernel of absent node `a` has said that it answers for no floating IP (Q6). */
static void say_dark(struct core *c, unsigned int a)
{
	if (node_mask_has(c->placement.fips_blocked_logged, a) || !place_is_dark(c, a))
		return;
	c->placement.fips_blocked_logged |= node_bit(a);
	core_say(c, EVENT_PROOF, (uint8_t)a, PROOF_DARK,
		 ha_time_since(c->now, c->membership.installed_at), node_bit(c->self),
		 c->peers[a].silence_us);
}

static void say_wait(struct core *c, unsigned int a, ha_time at)
{
	if (node_mask_has(c->placement.wait_logged, a))
		return;
	c->placement.wait_logged |= node_bit(a);
	core_say(c, EVENT_WAITING_FOR_PROOF, (uint8_t)a,
		 at.us == UINT64_MAX ? 0 : ha_time_since(at, c->now));
}

/* No member has accepted another view. If one has, that view is near and may bring a proof. */
static bool is_whole(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, own(c)->installed.members) {
		if (!core_settled(c, n))
			return false;
	}
	return true;
}

/*
 * The absent nodes without a proof, which may still run groups (G3). Those of them whose proof will
 * not come by waiting are added to *ret_for_ever: only fencing helps there (X1).
 */
static node_mask find_unproven(struct core *c, node_mask *ret_for_ever)
{
	node_mask absent = core_all(c) & ~own(c)->installed.members, unproven = 0;
	unsigned int a;

	node_mask_for_each (a, absent) {
		ha_time at;
		enum proof proof = place_proof(c, a, &at);

		if (proof != PROOF_NOT_CONFIRMED) {
			say_proof(c, a, proof);
			continue;
		}
		/* a node that is still heard gets time to stop by itself and say so (X3a) */
		if (at.us == UINT64_MAX && !ha_time_reached(fence_patience(c, a), c->now))
			at = fence_patience(c, a);
		say_dark(c, a);
		say_wait(c, a, at);
		c->placement.deadline = ha_time_min(c->placement.deadline, at);
		if (at.us == UINT64_MAX && is_whole(c))
			*ret_for_ever |= node_bit(a);
		unproven |= node_bit(a);
	}
	return unproven;
}

/*
 * After a change of the configuration, member `n` gets two heartbeats to report that it is looking
 * whether new resources run already (G22). True when that time is over.
 */
static bool has_looked(struct core *c, unsigned int n)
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
static bool synced(struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, own(c)->installed.members) {
		if (!core_settled(c, n) || !has_looked(c, n))
			return false;
		if (is_self(c, n))
			continue;
		if (!core_same_objects(c, n)) /* its indexes may mean other groups (C3) */
			return false;
		if (c->peers[n].head.intent_digest != own(c)->intent_digest ||
		    !peer_actual_complete(c, n))
			return false;
	}
	return true;
}

/*
 * Whether groups may be placed yet. After a start of the whole cluster they wait for all nodes, at
 * most startup_wait, so that they start where they belong (S2). Sets `warm` when the wait ends.
 */
static bool is_warm(struct core *c)
{
	node_mask here = own(c)->installed.members;
	ha_time until = ha_time_add(c->node.started_at, core_startup_wait_us(c));

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		const struct peer *p = &c->peers[n];

		if (p->heard && p->left_incarnation)
			here |= node_bit(n); /* it has stopped cleanly: no use waiting for it */
		if (!p->heard && node_mask_has(c->quorum.admin_confirmed, n))
			here |= node_bit(n); /* an administrator has confirmed that it is off */
	}
	if (!own(c)->warm && (!(core_all(c) & ~here) || ha_time_reached(until, c->now))) {
		core_say(c, EVENT_STARTUP_DONE, NODE_NONE, own(c)->installed.members,
			 ha_time_since(c->now, c->node.started_at));
		own(c)->warm = c->site.cold = true;
		c->placement.cold_start_epoch = own(c)->installed.epoch;
	}
	if (own(c)->warm)
		return true;
	if (!c->node.startup_logged) {
		core_say(c, EVENT_STARTUP_WAIT, NODE_NONE, ha_time_since(until, c->now),
			 core_all(c) & ~here);
		c->node.startup_logged = true;
	}
	c->placement.deadline = ha_time_min(c->placement.deadline, until);
	return false;
}

/* What the members report of one group. */
struct survey {
	node_mask active;      /* starting or online */
	node_mask not_offline; /* anything but proven stopped */
	node_mask found;       /* a resource runs that no agent has started (G22) */
	node_mask looking;     /* still looking for such resources */
};

static struct survey survey(const struct core *c, uint16_t group)
{
	struct survey s = {0};
	unsigned int n;

	node_mask_for_each (n, own(c)->installed.members) {
		uint8_t state = c->peers[n].groups[group].state;
		uint8_t found = c->peers[n].groups[group].found;

		if (state == GROUP_STARTING || state == GROUP_ONLINE)
			s.active |= node_bit(n);
		if (state != GROUP_OFFLINE)
			s.not_offline |= node_bit(n);
		if (found == FOUND_RUNNING)
			s.found |= node_bit(n);
		if (found == FOUND_LOOKING)
			s.looking |= node_bit(n);
	}
	return s;
}

/* Writes a new version of the row; with `owner` NODE_NONE that takes the group away. */
static void write_owner(struct core *c, uint16_t group, uint8_t owner, uint8_t cause)
{
	struct group_intent *row = &c->desired.groups[group];

	if (row->owner != NODE_NONE)
		c->groups.entries[group].last_owner =
			row->wanted == WANTED_ONLINE ? row->owner : (uint8_t)NODE_NONE;
	if (owner != NODE_NONE) {
		row->paused = false;
		c->groups.entries[group].under_way = false;
		copies_given(c, group, owner);
	}
	/* The target outlasts the time without an owner, unless it is the former owner. With a
	 * new owner it is dropped, unless a command named that very node: then it stays, and
	 * prevents a failback (G9). */
	if (owner != row->owner && !row->paused &&
	    (owner == NODE_NONE ? row->target == row->owner
				: owner != row->target || cause != CAUSE_ADMIN))
		row->target = NODE_NONE;
	row->version = intent_next_version(c);
	row->owner = owner;
	row->cause = cause;
}

static void say_placed(struct core *c, uint16_t group)
{
	const struct group_intent *row = &c->desired.groups[group];
	group_say(c, EVENT_GROUP_PLACED, group, row->owner, row->cause,
		  c->groups.entries[group].last_owner, row->version.counter);
}

/* Why the owner cannot keep the group; CAUSE_NONE: it can. Without an owner: the row's cause. */
static uint8_t loss_cause(const struct core *c, uint16_t group)
{
	const struct group_intent *row = &c->desired.groups[group];
	uint8_t owner = row->owner;

	if (owner == NODE_NONE)
		return row->cause;
	if (!node_mask_has(own(c)->installed.members, owner))
		return c->peers[owner].left_incarnation ? CAUSE_LEAVE : CAUSE_FAILOVER;
	if (place_leaves(c, owner))
		return CAUSE_LEAVE;
	if (!site_may_start(c, group))
		return CAUSE_SITE;
	if (place_misses_hold(c, owner) && c->peers[owner].groups[group].state == GROUP_OFFLINE)
		return CAUSE_FAILOVER; /* without the quorum disk it gets no lease (B10) */
	if (connectivity_lacks_lease(c, owner) &&
	    c->peers[owner].groups[group].state == GROUP_OFFLINE)
		return CAUSE_FAILOVER; /* its grants arrive too late (L21) */
	if (!place_failed(c, group, owner) && copies_lost(c, group, owner))
		return CAUSE_START; /* it lacks the data: no failure of the group (U5) */
	if (!place_failed(c, group, owner))
		return node_mask_has(c->groups.entries[group].shut, owner) ? CAUSE_GATE
									   : CAUSE_NONE;
	/* the group has failed there; if a final action halted it, no other node gets it (G14) */
	if (c->peers[owner].groups[group].halted)
		return CAUSE_NONE;
	/* a lost disk is no failure of the group, and does not count as one (E23) */
	if (c->peers[owner].groups[group].by_monitor && !c->cfg.groups[group].failover_manual &&
	    c->peers[owner].groups[group].obstacle == OBSTACLE_MISSING)
		return CAUSE_LINK;
	return c->peers[owner].groups[group].by_monitor ? CAUSE_MONITOR : CAUSE_FAILURE;
}

/*
 * With manual failover, a group that has lost its node waits for a command. A start of the whole
 * cluster ends that wait, if the row is from before it: the cause becomes an ordinary start (G8).
 */
static uint8_t forgive(const struct core *c, uint16_t group, uint8_t cause)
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
static void reaffirm_group(struct core *c, uint16_t group)
{
	struct group_intent *row = &c->desired.groups[group];
	struct survey s = survey(c, group);
	uint8_t owner = NODE_NONE, cause = forgive(c, group, loss_cause(c, group));

	/* to be stopped: the owner stays only while its stop waits for another group (G13) */
	if (row_stops_group(row)) {
		bool waits = node_mask_has(s.active, row->owner) &&
			     wait_stop_for(c, group) != UINT16_MAX;

		write_owner(c, group, waits ? row->owner : (uint8_t)NODE_NONE, row->cause);
		return;
	}
	/* If only others run it, the lowest of them keeps it. Not if the row has taken it away; but
	 * with an arbiter such a row may have been written without that node (A8). */
	if (node_mask_has(s.active, row->owner))
		owner = row->owner;
	else if (s.active && (row->owner != NODE_NONE || c->cfg.arbiter))
		owner = (uint8_t)node_mask_first(s.active);
	if (owner != NODE_NONE)
		cause = row->owner == owner ? row->cause : (uint8_t)CAUSE_CONFLICT;
	else if (cause == CAUSE_NONE)
		cause = CAUSE_START; /* it was to run on a member that does not run it */
	write_owner(c, group, owner, cause);
}

/* Once in each view: the rows of volumes, groups, nodes, cluster and monitors get its epoch. */
static void reaffirm(struct core *c)
{
	c->desired.recommitted = true;
	if (alone_in_view(c)) /* then take_in() does it, group by group (A7) */
		return;
	/* first: a group that keeps its owner hands its volumes to it by these rows */
	(void)copies_take(c);
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		reaffirm_group(c, g);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		if (c->desired.nodes[n].version.epoch)
			c->desired.nodes[n].version = intent_next_version(c);
	operate_reaffirm(c);
	monitor_reaffirm(c);
	c->placement.cold_start_epoch = 0;
	intent_changed(c);
}

static void say_conflict(struct core *c, uint16_t group, node_mask active)
{
	bool conflict = node_mask_count(active) > 1;

	if (conflict && !c->groups.entries[group].conflict)
		group_say(c, EVENT_GROUP_CONFLICT, group, c->desired.groups[group].owner, active);
	c->groups.entries[group].conflict = conflict;
}

/*
 * A final action has stopped the group on its owner, and no other node is to start it. Notes that
 * in the row, where it outlives the owner (G14). True if the row has changed.
 */
static bool note_halt(struct core *c, uint16_t group)
{
	struct group_intent *row = &c->desired.groups[group];

	if (row->failovers == FAILOVERS_HALTED || !place_failed(c, group, row->owner) ||
	    !c->peers[row->owner].groups[group].halted)
		return false;
	row->version = intent_next_version(c);
	row->failovers = FAILOVERS_HALTED;
	group_say(c, EVENT_GROUP_BLOCKED, group, row->owner, GROUP_BLOCK_HALTED);
	return true;
}

/*
 * Why the group is to leave its owner; CAUSE_NONE: it stays. Beyond loss_cause(): it is not wanted,
 * has another node as target, is paused (C7), or is apart from the groups that it follows (G21).
 */
static uint8_t leave_cause(const struct core *c, uint16_t group)
{
	const struct group_intent *row = &c->desired.groups[group];
	uint8_t cause = row->wanted == WANTED_OFFLINE ? (uint8_t)CAUSE_ADMIN : loss_cause(c, group);

	if (cause != CAUSE_NONE || place_failed(c, group, row->owner))
		return cause;
	if (team_is_sent(row) || row->paused)
		return row->cause;
	return wait_parted(c, group) ? (uint8_t)CAUSE_TOGETHER : (uint8_t)CAUSE_NONE;
}

/*
 * The first step of a move or stop: sets the owner to nobody if the group is to leave it. Also
 * calls off a pause or a move that has lost its reason. True if the row has changed.
 */
static bool take_away(struct core *c, uint16_t group)
{
	struct group_intent *row = &c->desired.groups[group];
	uint8_t cause, owner = row->owner;
	bool ordered, well, sent = team_is_sent(row);

	if (owner == NODE_NONE)
		return false;
	/* the change of the configuration is over before the group was stopped for it (C7) */
	if (row->paused && !pause_lasts(c, group)) {
		row->version = intent_next_version(c);
		row->paused = false;
		row->target = row->cause == CAUSE_ADMIN ? row->target : (uint8_t)NODE_NONE;
		return true;
	}
	if (sent && (!node_mask_has(own(c)->installed.members, row->target) ||
		     place_leaves(c, row->target))) { /* the target is gone or leaves: no move */
		row->version = intent_next_version(c);
		row->target = NODE_NONE;
		return true;
	}
	cause = leave_cause(c, group);
	if (cause == CAUSE_NONE) {
		wait_stop_clear(c, group);
		return node_mask_has(own(c)->installed.members, owner) && note_halt(c, group);
	}
	/* `ordered`: a stop that was asked for; `well`: no failure is why the group goes */
	ordered = !sent && (cause == CAUSE_ADMIN || cause == CAUSE_LEAVE || cause == CAUSE_SITE ||
			    cause == CAUSE_CHANGE);
	well = ordered || sent || cause == CAUSE_TOGETHER || cause == CAUSE_GATE;
	/* Maintenance mode allows only ordered stops (O1). A group that is well keeps its owner
	 * while it waits for other groups to stop first (G13, G21). */
	if ((!ordered && core_suspended(c)) || (well && wait_stop(c, group)))
		return false;
	write_owner(c, group, NODE_NONE, cause);
	/* a group that is on its way is placed even if maintenance mode begins meanwhile (O1) */
	c->groups.entries[group].under_way = well && !core_suspended(c);
	/* with manual failover it waits for the gate (a monitor) to open on this same node (M8) */
	if (cause == CAUSE_GATE && c->cfg.groups[group].failover_manual)
		row->target = owner;
	return true;
}

/* Blocks that come from what is wrong on certain nodes; place_left_out() names those. */
static bool is_left_out(enum group_block block)
{
	return block == GROUP_BLOCK_EXCLUDED || block == GROUP_BLOCK_UNFIT ||
	       block == GROUP_BLOCK_MISSING || block == GROUP_BLOCK_DATA ||
	       block == GROUP_BLOCK_IN_USE;
}

/* Logs why the group is not placed, once for each reason and attempt. */
static void say_block(struct core *c, uint16_t group, enum group_block block)
{
	const struct group_intent *row = &c->desired.groups[group];
	const struct core_group_config *cfg = &c->cfg.groups[group];
	struct group *g = &c->groups.entries[group];

	if (g->block_said == block && g->block_attempt == row->attempt)
		return;
	g->block_said = (uint8_t)block;
	g->block_attempt = row->attempt;
	if (block == GROUP_BLOCK_NONE || block == GROUP_BLOCK_WAIT ||
	    block == GROUP_BLOCK_UNCHECKED || block == GROUP_BLOCK_SITE ||
	    block == GROUP_BLOCK_CHANGE)
		return; /* these are short, or have events of their own */
	if (block == GROUP_BLOCK_LIMIT) {
		group_say(c, EVENT_GROUP_FAILOVER_LIMIT, group, NODE_NONE, row->failovers,
			  cfg->failover_limit, cfg->failover_window_us);
	}
	group_say(c, EVENT_GROUP_BLOCKED, group, NODE_NONE, block,
		  is_left_out(block) ? place_left_out(c, group, block) : 0);
}

static void say_no_target(struct core *c, uint16_t group)
{
	uint8_t attempt = c->desired.groups[group].attempt;

	if (wait_all_leave(c))
		return; /* the whole cluster stops: no node is missed */
	if (c->groups.entries[group].no_target_attempt != attempt)
		group_say(c, EVENT_GROUP_NO_TARGET, group, NODE_NONE, place_failed_on(c, group));
	c->groups.entries[group].no_target_attempt = attempt;
}

/* A member other than `node` runs a resource of the group unasked, or any still looks (G22). */
static bool is_found_beside(const struct survey *s, uint8_t node)
{
	return s->looking || (s->found & ~node_bit(node));
}

/*
 * Names the future owner as target, so that other members stop what they found running of the group
 * (G22). True if the row has changed.
 */
static bool announce(struct core *c, uint16_t group, uint8_t node)
{
	struct group_intent *row = &c->desired.groups[group];

	if (row->target == node)
		return false;
	row->version = intent_next_version(c);
	row->target = node;
	row->paused = false;
	return true;
}

/*
 * The second step: gives a group that is OFFLINE on all members to the best node, or logs why not.
 * True if a row has changed, which may also be just a target on the way there.
 */
static bool give(struct core *c, uint16_t group, const struct survey *s)
{
	struct group_intent *row = &c->desired.groups[group];
	uint16_t other;
	enum group_block block = place_block(c, group, &other);
	uint8_t owner = place_choose(c, group);

	/* no node for it beside the groups that it follows: try to move them all (G21) */
	if (owner == NODE_NONE &&
	    (block == GROUP_BLOCK_NONE || block == GROUP_BLOCK_WAIT ||
	     (is_left_out(block) && block != GROUP_BLOCK_EXCLUDED)) &&
	    move_together(c, group))
		return true;
	say_block(c, group, block);
	if (is_left_out(block) || (block == GROUP_BLOCK_NONE && owner == NODE_NONE))
		c->groups.entries[group].under_way =
			false; /* no node can take it: its move is over */
	if (block == GROUP_BLOCK_WAIT)
		wait_start(c, group, other);
	if (block == GROUP_BLOCK_CHANGE)
		c->placement.deadline =
			ha_time_min(c->placement.deadline, ha_time_add(c->now, c->cfg.interval_us));
	if (block != GROUP_BLOCK_NONE)
		return false;
	if (owner == NODE_NONE) {
		say_no_target(c, group);
		return false;
	}
	if (is_found_beside(s, owner))
		return !s->looking && announce(c, group, owner);
	/* alone with an arbiter: only if nobody answers for its floating IPs (A5, A6) */
	if (!ask_is_free(c, group))
		return false;
	c->groups.entries[group].no_target_attempt = 0;
	/* only failures of the group count towards its failover limit, not lost nodes (G10) */
	if ((row->cause == CAUSE_FAILURE || row->cause == CAUSE_MONITOR) &&
	    row->failovers < FAILOVERS_HALTED - 1)
		row->failovers++;
	write_owner(c, group, owner, row->cause == CAUSE_NONE ? (uint8_t)CAUSE_START : row->cause);
	say_placed(c, group);
	return true;
}

/*
 * A group that was taken away in good order is wanted again, and just one member has not stopped it
 * yet. That member gets it back at once, even if its stop hangs (G17), provided that it may have
 * the group, no other node is the target, and nothing blocks a start. True if so.
 */
static bool give_back(struct core *c, uint16_t group, const struct survey *s)
{
	const struct group_intent *row = &c->desired.groups[group];
	uint8_t node = (uint8_t)node_mask_first(s->not_offline);
	uint16_t other;

	if (node_mask_count(s->not_offline) != 1 ||
	    (row->cause != CAUSE_ADMIN && row->cause != CAUSE_LEAVE &&
	     row->cause != CAUSE_TOGETHER && row->cause != CAUSE_SITE &&
	     row->cause != CAUSE_CHANGE) ||
	    (row->target != NODE_NONE && row->target != node) || !place_listed(c, group, node) ||
	    !place_candidate(c, group, node) ||
	    c->peers[node].groups[group].state == GROUP_UNKNOWN || is_found_beside(s, node) ||
	    wait_drawn_from(c, group, node) || /* those that it follows run elsewhere */
	    place_block(c, group, &other) != GROUP_BLOCK_NONE)
		return false;
	write_owner(c, group, node, row->cause);
	say_placed(c, group);
	return true;
}

/*
 * Of two nodes with an arbiter, one that is alone reaffirms a row only if the group runs here, or
 * is wanted and proven free: the other node may still go by all other rows (A7). False: leave this
 * group alone for now. In any other view always true.
 */
static bool take_in(struct core *c, uint16_t group, bool *changed)
{
	const struct group_intent *row = &c->desired.groups[group];

	if (!alone_in_view(c) || row->version.epoch == own(c)->installed.epoch)
		return true;
	if (c->groups.entries[group].state == GROUP_OFFLINE &&
	    (row->wanted == WANTED_OFFLINE || !ask_is_free(c, group))) {
		c->groups.entries[group].may_run_on = core_other(c);
		return false;
	}
	reaffirm_group(c, group);
	*changed = true;
	return true;
}

/* A group without an owner no longer waits to stop, one with an owner no longer to start. */
static void forget_waits(struct core *c, uint16_t group)
{
	const struct group_intent *row = &c->desired.groups[group];

	if (row->owner == NODE_NONE) {
		wait_stop_clear(c, group);
	} else {
		wait_clear(c, group);
		c->groups.entries[group].block_said = GROUP_BLOCK_NONE;
	}
}

/* The group needs an owner, a node could take it and nothing blocks it: worth fencing for (X1). */
static bool would_give(const struct core *c, uint16_t group)
{
	const struct group_intent *row = &c->desired.groups[group];
	uint16_t other;

	return row->wanted == WANTED_ONLINE && row->owner == NODE_NONE &&
	       place_block(c, group, &other) == GROUP_BLOCK_NONE &&
	       place_choose(c, group) != NODE_NONE;
}

static node_mask bit_of(uint8_t node)
{
	return node == NODE_NONE ? 0 : node_bit(node);
}

/* One pass over all groups. `all_told`: synced() holds now. True if a row has changed. */
static bool place_groups(struct core *c, bool all_told)
{
	node_mask for_ever = 0, needed = 0, unproven = find_unproven(c, &for_ever);
	bool changed = false;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		const struct group_intent *row = &c->desired.groups[g];
		struct survey s = survey(c, g);

		if (!take_in(c, g, &changed))
			continue;
		say_conflict(c, g, s.active);
		forget_waits(c, g);
		c->groups.entries[g].may_run_on = place_may_run_on(c, g, unproven);
		/* To be fenced: who gets no proof by waiting; if all have one, the node where the
		 * group did not stop or its disk is in use (Q4, G30). */
		if (would_give(c, g))
			needed |=
				for_ever | (unproven ? 0 : bit_of(c->groups.entries[g].may_run_on));
		/* free: no absent node may still run it */
		bool free = c->groups.entries[g].may_run_on == NODE_NONE;
		if (take_away(c, g) || retry_step(c, g, s.active) ||
		    (free && all_told && (move_where_reached(c, g) || move_back(c, g))))
			changed = true;
		else if (row->wanted == WANTED_ONLINE && row->owner == NODE_NONE && free &&
			 all_told && (s.not_offline ? give_back(c, g, &s) : give(c, g, &s)))
			changed = true;
	}
	/* a site that gives up the active role needs a proof for every absent node, too (Z6) */
	c->fencing.needed = needed | (c->desired.cluster.site == SITE_LEAVES ? for_ever : 0);
	site_look(c, !unproven && all_told && !changed);
	return changed;
}

/*
 * Only the coordinator knows which groups are on their way to another node (O1). A node that is not
 * the coordinator forgets them: another one decides meanwhile.
 */
static void forget_ways(struct core *c)
{
	for (uint16_t g = 0; !is_coordinator(c) && g < c->cfg.n_groups; g++)
		c->groups.entries[g].under_way = false;
}

void place_step(struct core *c)
{
	if (!todo_is(c, TODO_PLACE) && !ha_time_reached(c->placement.deadline, c->now))
		return;
	/* a group that failed or was found running here may have a better node now (G14, G22) */
	if (c->groups.start_failed || c->groups.has_unmanaged)
		todo(c, TODO_GROUPS);
	todo_done(c, TODO_PLACE);
	c->placement.deadline = HA_TIME_NEVER;
	/* only the coordinator goes on, and only while it knows of no newer view (N2, A4) */
	if (!is_coordinator(c) || !core_settled(c, c->self) ||
	    alone_is_overtaken(c, &own(c)->installed)) {
		c->desired.recommitted = c->desired.recommitted && is_coordinator(c);
		forget_ways(c);
		return;
	}
	bool all_told = synced(c);
	if (!is_warm(c))
		return;
	if (!c->desired.recommitted) {
		if (!all_told)
			return;
		reaffirm(c);
	}
	/* volumes first: their last owner's word counts only until another node is given them */
	bool taken = copies_take(c);
	if (place_groups(c, all_told) || taken)
		intent_changed(c);
	/* ends a change of nodes, votes or takeover once all go by it (J4, J9) */
	regroup_settle(c, c->desired.cluster.fences &&
				  place_are_off(c, core_all(c) & ~own(c)->installed.members));
}
