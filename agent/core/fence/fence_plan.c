/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Decides which nodes must be fenced and by which executor, and shares the results
 * (docs/design/fencing.md, X1 to X6). agent/core/fence/fence_exec.c runs the jobs of this node.
 */
#include "agent/core/state.h"

/*
 * Returns whether some group should run and this half of an even split has up-to-date data for it
 * (docs/design/volumes.md, U5).
 */
static bool half_has_group_to_run(const struct core *c)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (c->desired.groups[g].target_state == TARGET_ONLINE &&
		    replicas_up_to_date_on_any(c, g, local_hb(c)->proposed))
			return true;
	return false;
}

/* ---- choosing targets, on the coordinator or the lowest node of an even split (X1, X2) ---- */

/*
 * Returns whether this node has the lowest number in its half of an even split, and the other half
 * has become unreachable (X2, X4).
 */
static bool leads_even_split_half(const struct core *c)
{
	node_mask others = votes_voting_nodes(c) & ~local_hb(c)->proposed;
	unsigned int n;

	if (!local_hb(c)->proposed || node_mask_first(local_hb(c)->proposed) != c->self ||
	    !votes_is_fencing_split(c, local_hb(c)->proposed) ||
	    votes_is_quorate(c, local_hb(c)->proposed) || !view_is_agreed_by_all(c) ||
	    (others & ~c->quorum.synced_peers))
		return false;
	node_mask_for_each (n, others) {
		const struct peer *p = &c->peers[n];

		/*
		 * A reachable node rules out a split, unless it has left the cluster: a stopped
		 * cluster service may keep sending heartbeats.
		 */
		if (p->reachable && p->left_incarnation != p->header.incarnation)
			return false;
	}
	return local_hb(c)->mode == NODE_MODE_ONLINE && !node_is_leaving(c, c->self);
}

/*
 * Returns the longest time that a group still running on `n` may need to stop, if its resources
 * stop one after another.
 */
static uint64_t max_group_stop_time_us(const struct core *c, unsigned int n)
{
	uint64_t longest = 0;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		uint64_t sum = 0;

		if (c->peers[n].groups[g].state == GROUP_OFFLINE ||
		    c->peers[n].groups[g].state == GROUP_STOP_FAILED)
			continue;
		for (uint16_t i = 0; i < c->groups.entries[g].n; i++)
			sum += c->cfg.resources[c->groups.entries[g].first + i].stop_timeout_us;
		longest = sum > longest ? sum : longest;
	}
	return longest;
}

/*
 * Returns the time from which `n` may be fenced although it is reachable. A reachable node outside
 * the view can stop its groups itself and report them as stopped (Q5). The node is therefore given
 * time for its lease to expire and its resources to stop (X3a).
 */
ha_time fence_grace_period_end(const struct core *c, unsigned int n)
{
	const struct peer *p = &c->peers[n];
	/*
	 * Allow time for the node to report that it has stopped all groups, and for a new view to
	 * form.
	 */
	uint64_t report_us = 2 * local_hb(c)->timeout_us;
	uint64_t us = lease_expiry_wait_us(c, local_hb(c)->lease_us) + max_group_stop_time_us(c, n);
	ha_time since = ha_time_max(p->outside_since, p->reachable_since);

	if (!p->reachable)
		return HA_TIME_ZERO;
	return ha_time_add(ha_time_max(ha_time_add(since, us), c->membership.installed_at),
			   report_us);
}

/*
 * Whether `n` has a fence device, and is unreachable or has used up its grace period outside the
 * view (X3, X3a).
 */
static bool may_be_fenced(const struct core *c, unsigned int n)
{
	return !is_self(c, n) && c->cfg.nodes[n].n_fence_levels &&
	       (!c->peers[n].reachable || (c->peers[n].outside_since.us &&
					   ha_time_reached(fence_grace_period_end(c, n), c->now)));
}

/* ---- choosing the executor (X5) ---- */

static uint8_t get_device_check(const struct core *c, unsigned int executor, unsigned int target)
{
	return c->peers[executor].fences[target].check;
}

bool fence_level_is_verified(const struct core *c, unsigned int target, unsigned int level)
{
	return level < FENCE_LEVELS_MAX && !(c->fencing.jobs[target].unverified & 1U << level);
}

void fence_reset_verification(struct core *c)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		c->fencing.jobs[n].unverified = c->cfg.nodes[n].unverified_levels;
}

static bool has_verified_level(const struct core *c, unsigned int target)
{
	return (~c->fencing.jobs[target].unverified &
		((1U << c->cfg.nodes[target].n_fence_levels) - 1)) != 0;
}

static bool executor_has_failed(const struct core *c, unsigned int executor, unsigned int target)
{
	uint8_t state = is_self(c, executor) ? c->fencing.jobs[target].state
					     : c->peers[executor].fences[target].state;

	return state == FENCE_FAILED;
}

/* A witness without the cluster key does not count, because it cannot fence (WT1). */
static bool is_responsive_member(const struct core *c, unsigned int n)
{
	return node_mask_has(local_hb(c)->installed.members & ~c->membership.keyless, n) &&
	       (is_self(c, n) || (c->peers[n].reachable && !c->peers[n].unresponsive));
}

static bool is_working_executor(const struct core *c, unsigned int executor, unsigned int target)
{
	uint8_t check = get_device_check(c, executor, target);

	return (check == FENCE_CHECK_NORMAL || check == FENCE_CHECK_DEGRADED) &&
	       !executor_has_failed(c, executor, target);
}

/*
 * Returns the lowest-numbered member that has successfully checked the fence devices of `target`
 * and has not failed to fence `target`, or NODE_NONE.
 */
uint8_t fence_find_working_executor(const struct core *c, unsigned int target)
{
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members) {
		if (is_responsive_member(c, n) && is_working_executor(c, n, target))
			return (uint8_t)n;
	}
	return NODE_NONE;
}

static bool no_member_can_fence(const struct core *c, unsigned int target)
{
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members) {
		uint8_t check = get_device_check(c, n, target);

		if (check != FENCE_CHECK_NONE && check != FENCE_CHECK_ERROR &&
		    !executor_has_failed(c, n, target))
			return false;
	}
	return true;
}

bool fence_has_unfenceable_node(const struct core *c, node_mask nodes)
{
	unsigned int n;

	node_mask_for_each (n, nodes) {
		if (no_member_can_fence(c, n))
			return true;
	}
	return false;
}

static uint8_t choose_executor(const struct core *c, unsigned int target)
{
	const struct fence_target_record *record = &c->peers[c->self].fences[target];
	uint8_t other = fence_find_working_executor(c, target);

	if (record->executor < c->cfg.n_nodes &&
	    record->executor_epoch == local_hb(c)->installed.epoch &&
	    is_responsive_member(c, record->executor) &&
	    (!executor_has_failed(c, record->executor, target) || other == NODE_NONE))
		return record->executor;
	if (other != NODE_NONE && !has_verified_level(c, target))
		return other;
	if (get_device_check(c, c->self, target) != FENCE_CHECK_ERROR &&
	    !executor_has_failed(c, c->self, target))
		return c->self;
	return other != NODE_NONE ? other : c->self;
}

static void set_fence_executor(struct core *c, uint8_t target, uint8_t executor,
			       enum fence_reason reason)
{
	struct fence_target_record *record = &c->peers[c->self].fences[target];
	uint64_t epoch = executor == NODE_NONE ? 0 : local_hb(c)->installed.epoch;

	if (record->executor == executor && record->executor_epoch == epoch)
		return;
	record->executor = executor;
	record->executor_epoch = epoch;
	core_set_pending(c, TODO_AGAIN);
	if (executor != NODE_NONE)
		fence_exec_log_request(c, target, executor, reason);
}

/*
 * On the coordinator, chooses the member that is to fence each target, and publishes that choice in
 * the heartbeats. Does nothing on other nodes.
 */
static void assign_fence_executors(struct core *c)
{
	/*
	 * Do not fence during a membership change that leaves the installed view without quorum,
	 * because that view is about to end (J6).
	 */
	bool lasts = !c->desired.cluster.changes_members ||
		     votes_is_quorate(c, local_hb(c)->installed.members);
	bool may = lasts && !core_in_maintenance_mode(c);
	unsigned int n;

	if (!core_may_write_records(c))
		return;
	node_mask_for_each (n, votes_all_nodes(c)) {
		bool needed = may && node_mask_has(c->fencing.needed, n) &&
			      !node_mask_has(local_hb(c)->installed.members, n) &&
			      may_be_fenced(c, n);

		set_fence_executor(c, (uint8_t)n,
				   needed ? choose_executor(c, n) : (uint8_t)NODE_NONE,
				   FENCE_REASON_GROUP);
	}
}

/* ---- this node as executor ---- */

/* Returns the node that the coordinator has chosen to fence `target`, or NODE_NONE. */
static uint8_t get_assigned_executor(const struct core *c, unsigned int target)
{
	uint8_t coordinator = local_hb(c)->installed.coordinator;
	const struct fence_target_record *record;

	if (!local_hb(c)->installed.epoch || node_mask_has(local_hb(c)->installed.members, target))
		return NODE_NONE;
	if (!is_self(c, coordinator) &&
	    (!c->peers[coordinator].reachable || !node_has_accepted_view(c, coordinator)))
		return NODE_NONE;
	record = &c->peers[coordinator].fences[target];
	return record->executor < c->cfg.n_nodes &&
			       record->executor_epoch == local_hb(c)->installed.epoch
		       ? record->executor
		       : (uint8_t)NODE_NONE;
}

static enum fence_mandate get_local_fence_mandate(const struct core *c, unsigned int target,
						  bool even_split)
{
	uint8_t executor;

	if (!may_be_fenced(c, target) || core_in_maintenance_mode(c))
		return FENCE_MANDATE_NONE;
	executor = get_assigned_executor(c, target);
	/*
	 * If the coordinator has assigned an executor that still responds, only that node fences
	 * the target, even if the cluster has split evenly since (X5).
	 */
	if (executor != NODE_NONE && (is_self(c, executor) || is_responsive_member(c, executor)))
		return !is_self(c, executor) ? FENCE_MANDATE_NONE
		       : even_split	     ? FENCE_MANDATE_BOTH
					     : FENCE_MANDATE_VIEW;
	return even_split && node_mask_has(votes_voting_nodes(c) & ~local_hb(c)->proposed &
						   ~c->quorum.discounted,
					   target)
		       ? FENCE_MANDATE_EVEN_SPLIT
		       : FENCE_MANDATE_NONE;
}

void fence_on_device_check(struct core *c, const struct core_event *event)
{
	uint8_t target = event->fence_check.target, check = event->fence_check.check;
	struct fence_target_record *record;

	if (target >= c->cfg.n_nodes || is_self(c, target) || check >= FENCE_CHECK_COUNT_)
		return;
	fence_exec_set_unverified(c, target, event->fence_check.unverified);
	record = &c->peers[c->self].fences[target];
	if (record->check == check)
		return;
	core_set_event_text(core_log(c, EVENT_FENCE_CHECK, target, check, record->check),
			    event->fence_check.text);
	record->check = check;
	core_set_pending(c, TODO_AGAIN);
}

/*
 * Publishes in the heartbeats that this node has fenced `target`, and in which view (X6). The
 * coordinator skips this, because it uses the same heartbeat fields to assign executors.
 */
static void publish_fence_confirmation(struct core *c, uint8_t target)
{
	struct fence_target_record *record = &c->peers[c->self].fences[target];
	const struct fence_job *job = &c->fencing.jobs[target];

	if (core_may_write_records(c))
		return;
	record->executor =
		job->state == FENCE_CONFIRMED && job->epoch ? c->self : (uint8_t)NODE_NONE;
	record->executor_epoch = record->executor == NODE_NONE ? 0 : job->epoch;
}

void fence_plan_and_execute(struct core *c)
{
	bool half = leads_even_split_half(c), even_split = half && half_has_group_to_run(c);

	power_on_needed_nodes(c, core_may_write_records(c) ? local_hb(c)->installed.members
				 : half			   ? local_hb(c)->proposed
							   : 0);
	assign_fence_executors(c);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		struct fence_target_record *record = &c->peers[c->self].fences[n];

		if (!is_self(c, n))
			fence_exec_update_job(c, n, get_local_fence_mandate(c, n, even_split));
		power_on_after_interrupted_reboot(c, n, get_assigned_executor(c, n) != NODE_NONE);
		/*
		 * FENCE_CONFIRMED without an executor means that an administrator has confirmed the
		 * node off or had it fenced (X12).
		 */
		record->state = c->fencing.jobs[n].state == FENCE_IDLE &&
						node_mask_has(c->quorum.admin_confirmed, n)
					? (uint8_t)FENCE_CONFIRMED
					: c->fencing.jobs[n].state;
		publish_fence_confirmation(c, n);
		record->off_incarnation = is_self(c, n) ? 0 : c->peers[n].fenced_incarnation;
	}
}

/*
 * Applies the report from `node` that `target` is powered off (X6). The report carries no time. If
 * this node requested the fencing in the installed view, the power-off is known to be later than
 * the installation of that view.
 */
static void merge_off_confirmation(struct core *c, uint8_t node, uint8_t target)
{
	const struct fence_target_record *record = &c->peers[node].fences[target];
	bool ours = is_coordinator(c) && record->state == FENCE_CONFIRMED &&
		    record->executor == node &&
		    record->executor_epoch == local_hb(c)->installed.epoch;

	down_record_report(c, node, target, record->off_incarnation, ours);
}

void fence_merge_peer_records(struct core *c, uint8_t node, const struct heartbeat *v)
{
	struct peer *p = &c->peers[node];

	for (uint16_t i = 0; i < v->n_fences && v->first_fence + i < c->cfg.n_nodes; i++) {
		uint8_t n = (uint8_t)(v->first_fence + i);

		p->fences[n] = v->fences[i];
		if (!is_self(c, n) && n != node)
			merge_off_confirmation(c, node, n);
	}
}

void core_get_fence_info(const struct core *c, uint8_t target, ha_time now,
			 struct core_fence_info *ret)
{
	const struct fence_job *job = &c->fencing.jobs[target];
	const struct peer *p = &c->peers[target];
	uint8_t coordinator = local_hb(c)->installed.coordinator;

	*ret = (struct core_fence_info){
		.local = c->peers[c->self].fences[target],
		.executor = NODE_NONE,
		.level = job->level,
		.try_number = job->tries,
		.rounds = job->rounds,
		.off_incarnation = p->fenced_incarnation,
		.confirmed_by_admin = node_mask_has(c->quorum.admin_confirmed, target),
		.votes_discounted = node_mask_has(c->quorum.discounted, target),
		.was_synced_member = node_mask_has(c->quorum.synced_peers, target),
	};
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		ret->check_by[n] = get_device_check(c, n, target);
	if (local_hb(c)->installed.epoch &&
	    !node_mask_has(local_hb(c)->installed.members, target)) {
		const struct fence_target_record *record = &c->peers[coordinator].fences[target];

		if (record->executor_epoch == local_hb(c)->installed.epoch)
			ret->executor = record->executor;
	}
	if (job->state != FENCE_IDLE)
		ret->executor = c->self;
	if (job->state == FENCE_DELAYED || job->state == FENCE_FAILED)
		ret->wait_us = ha_time_since(job->due, now);
	ret->state = ret->executor == NODE_NONE || is_self(c, ret->executor)
			     ? job->state
			     : c->peers[ret->executor].fences[target].state;
}
