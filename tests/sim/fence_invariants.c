/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Checks the fencing rules against the simulator's ground truth:
 *
 * Q    With takeover = fence, and for a group that needs fencing (Q8), no group is placed while
 *      a node outside the view may run it:
 *      that is, while the node's incarnation has installed a view, runs a resource or has a
 *      lease, and has not been reported as fenced or departed. The exception is a node whose
 *      lease comes from a newer view that the coordinator does not know yet; the down
 *      confirmations of that view ensure I1.
 * X3   No node is fenced that was reachable within the timeout, unless it has been outside
 *      the view for longer than a lease (X3a). An operation is cancelled when its target
 *      becomes reachable. A member of the installed view is fenced only in an even split.
 * X4   In an even split, the executor or its coordinator (X5) must have shared an installed
 *      view with the target during its current incarnation.
 * X5   Two undisturbed nodes of the same view never fence the same target concurrently.
 * X9   A view with half of the votes is installed only if no other node is still in an
 *      incarnation that has installed a view.
 * X10  If two healthy halves are partitioned, the devices are faster than the priority
 *      delay, and the cluster is not in maintenance mode, exactly one half survives.
 */
#include "tests/sim/world.h"

#include <string.h>

static void query_self_info(const struct world *w, const struct node *n, struct core_self_info *ret)
{
	core_get_self_info(n->core, (ha_time){node_local_time(n, w->now)}, ret);
}

/*
 * Returns whether the nodes in `mask` have exactly half of the votes in the current configuration
 * of `n`.
 */
static bool has_half_of_votes(const struct node *n, node_mask mask)
{
	uint32_t total = 0, votes = 0;

	for (unsigned int i = 0; i < n->config.n_nodes; i++) {
		total += n->config.nodes[i].votes;
		votes += node_mask_has(mask, i) ? n->config.nodes[i].votes : 0;
	}
	return votes * 2 == total;
}

/*
 * Returns the node's fencing state, after resetting it if the incarnation has changed. A stopped
 * daemon that is started again has a new incarnation, which has not yet shared a view with any
 * node.
 */
static struct sim_fencer *fencer_for_incarnation(struct node *n, uint64_t incarnation)
{
	struct sim_fencer *f = &n->fencer;

	if (f->incarnation != incarnation) {
		f->incarnation = incarnation;
		f->shared_view_with = 0;
	}
	return f;
}

void sim_fence_record_down(struct world *w, unsigned int node, uint64_t incarnation)
{
	if (incarnation > w->fencing.confirmed_down[node])
		w->fencing.confirmed_down[node] = incarnation;
}

/* Records a heartbeat that counts as a sign of life (D1, D2, D4), before the core processes it. */
void sim_fence_on_heartbeat(struct world *w, struct node *n, const struct heartbeat_header *header)
{
	struct core_self_info self;

	query_self_info(w, n, &self);
	if (header->peer[n->id].incarnation == self.incarnation &&
	    header->incarnation == n->seen_incarnation[header->node] &&
	    header->sequence == n->seen_sequence[header->node] && header->mode != NODE_MODE_STOPPED)
		n->fencer.last_heartbeat_at[header->node] = node_local_time(n, w->now);
}

void sim_fence_on_daemon_start(struct node *n)
{
	struct sim_fencer reset = {0};

	memcpy(reset.device_cuts, n->fencer.device_cuts, sizeof(reset.device_cuts));
	/*
	 * Keep the epoch of the last lease, because orphaned resources were started under that
	 * lease.
	 */
	reset.lease_epoch = n->fencer.lease_epoch;
	n->fencer = reset;
}

/*
 * Records an administrator's confirmation that `target` is off. The administrator thereby accepts
 * the loss of commands that only the other half of the cluster knows, so I5 is no longer checked
 * for those commands (X11).
 */
void sim_fence_on_admin_confirm(struct world *w, struct node *n, uint8_t target)
{
	struct core_self_info self;

	query_self_info(w, n, &self);
	sim_fence_record_down(w, target, w->inv.history[target].incarnation);
	if (node_mask_has(fencer_for_incarnation(n, self.incarnation)->shared_view_with, target))
		return;
	invariant_forget_accepted_commands(w);
}

void sim_fence_on_confirm_accepted(struct world *w, struct node *n, uint8_t target)
{
	struct core_self_info self;

	query_self_info(w, n, &self);
	fencer_for_incarnation(n, self.incarnation)->shared_view_with |= node_bit(target);
	w->stats.confirms++;
}

/* ---- fence requests ---- */

static bool is_clearly_reachable(const struct world *w, const struct node *n, uint8_t peer)
{
	uint64_t at = n->fencer.last_heartbeat_at[peer], now = node_local_time(n, w->now);

	return at && now < at + n->config.timeout_us - 2 * n->config.interval_us;
}

static bool is_long_excluded(const struct world *w, const struct node *n, uint8_t target)
{
	uint64_t at = n->fencer.excluded_at[target];

	return at && node_local_time(n, w->now) > at + n->config.lease_us + n->config.timeout_us;
}

static bool is_node_undisturbed(const struct world *w, const struct node *n)
{
	return !w->s->loss_permille && !w->net.loss_permille && !w->net.delay_us &&
	       !node_is_stalled(n) &&
	       node_local_time(n, w->now) > n->stalled_local + 4 * n->config.timeout_us;
}

static void check_single_executor(struct world *w, const struct node *n, uint8_t target,
				  uint64_t epoch)
{
	uint64_t t = w->s->config.timeout_us;

	for (unsigned int i = 0; i < FENCE_OPS_MAX; i++) {
		const struct sim_fence_op *o = &w->fencing.ops[i];
		const struct node *other = &w->node[o->executor];

		if (!o->used || o->ended || o->cancelled || o->action != FENCE_COMMAND_OFF ||
		    o->target != target || o->executor == n->id || o->epoch != epoch ||
		    w->now < o->started_at + t)
			continue;
		if (other->core && other->view.epoch == epoch && is_node_undisturbed(w, n) &&
		    is_node_undisturbed(w, other) && is_clearly_reachable(w, n, o->executor) &&
		    is_clearly_reachable(w, other, n->id))
			world_report_violation(w, "X5", "n%u and n%u switch n%u off in view %llu",
					       n->id, o->executor, target,
					       (unsigned long long)epoch);
	}
}

static bool has_fence_started_event(const struct world *w, uint8_t target)
{
	for (size_t i = 0; i < w->decided->n; i++) {
		const struct core_action *a = &w->decided->action[i];

		if (a->type == CORE_ACTION_EVENT && a->event.id == EVENT_FENCE_STARTED &&
		    a->event.node == target)
			return true;
	}
	return false;
}

bool sim_fence_is_reachable(const struct world *w, const struct node *n, uint8_t target)
{
	uint64_t at = n->fencer.last_heartbeat_at[target];

	return at && node_local_time(n, w->now) < at + n->config.timeout_us;
}

static bool is_cancelled_in_step(const struct world *w, uint32_t operation)
{
	for (size_t i = 0; i < w->decided->n; i++) {
		const struct core_action *a = &w->decided->action[i];

		if (a->type == CORE_ACTION_FENCE_CANCEL && a->fence.operation == operation)
			return true;
	}
	return false;
}

static bool shared_view_with_target(const struct world *w, struct node *n,
				    const struct core_self_info *self, uint8_t target)
{
	uint8_t by = self->view.epoch ? self->view.coordinator : n->id;

	return node_mask_has(fencer_for_incarnation(n, self->incarnation)->shared_view_with,
			     target) ||
	       (by != n->id && by < w->n_nodes &&
		node_mask_has(w->node[by].fencer.shared_view_with, target));
}

void sim_fence_check_request(struct world *w, struct node *n, const struct core_action *a)
{
	uint8_t target = a->fence.target;
	struct core_self_info self;
	bool member, even_split;

	if (a->fence.command != FENCE_COMMAND_OFF || target >= w->n_nodes)
		return;
	query_self_info(w, n, &self);
	member = self.view.epoch && node_mask_has(self.view.members, target);
	even_split = member || !self.view.epoch ||
		     (has_half_of_votes(n, self.view.members) && !w->s->config.disk_timeout_us &&
		      !self.voters);
	if (!has_fence_started_event(w, target))
		world_report_violation(w, "I6", "n%u orders n%u off without an event", n->id,
				       target);
	if (is_clearly_reachable(w, n, target) && !is_long_excluded(w, n, target))
		world_report_violation(w, "X3", "n%u orders n%u off, which it hears", n->id,
				       target);
	if (is_cancelled_in_step(w, a->fence.operation))
		/*
		 * Skip the check, because the state that led to the request has already changed
		 * within this step.
		 */
		return;
	if (even_split && !sim_may_fence_even_split(w))
		world_report_violation(w, "X3", "n%u orders n%u off, view %llu of %#x", n->id,
				       target, (unsigned long long)self.view.epoch,
				       self.view.members);
	if (even_split && !shared_view_with_target(w, n, &self, target))
		world_report_violation(w, "X4",
				       "n%u orders n%u off, with which it never was in a view",
				       n->id, target);
	check_single_executor(w, n, target, self.view.epoch);
	sim_volume_check_fencing(w, n);
}

/*
 * Checks that a fence operation is cancelled in the same step in which its target becomes reachable
 * (X3).
 */
void sim_fence_check_cancellation(struct world *w, struct node *n)
{
	for (unsigned int i = 0; w->fencing.last_serial && i < FENCE_OPS_MAX; i++) {
		const struct sim_fence_op *o = &w->fencing.ops[i];

		if (!o->used || o->ended || o->cancelled || o->executor != n->id ||
		    o->action != FENCE_COMMAND_OFF || o->run_id != n->run_id)
			continue;
		if (is_clearly_reachable(w, n, o->target) && !o->target_reachable &&
		    n->fencer.last_heartbeat_at[o->target] > node_local_time(n, o->started_at) &&
		    !is_cancelled_in_step(w, o->operation))
			world_report_violation(w, "X3", "n%u goes on with n%u, which it hears",
					       n->id, o->target);
	}
}

/* ---- views and placements ---- */

/*
 * Checks that the two sides of an even split never both have a view in which they may run groups
 * (X9).
 */
static void check_even_split_view(struct world *w, const struct node *n, const struct view *v)
{
	w->stats.even_split_views++;
	if (w->s->config.disk_timeout_us) /* the disk lock excludes the other side (B5) */
		return;
	if (!sim_may_fence_even_split(w))
		world_report_violation(w, "X9", "n%u installs view %llu of half of the votes",
				       n->id, (unsigned long long)v->epoch);
	for (unsigned int i = 0; i < w->n_nodes; i++) {
		const struct node *other = &w->node[i];
		struct core_self_info info;

		if (node_mask_has(v->members, i) || !other->core || !world_node_votes(w, i))
			continue;
		query_self_info(w, other, &info);
		if (info.mode != NODE_MODE_STOPPED &&
		    info.incarnation == w->fencing.last_in_view[i] &&
		    info.incarnation > w->fencing.confirmed_down[i])
			world_report_violation(w, "X9",
					       "n%u installs view %llu of %#x, but n%u lives on",
					       n->id, (unsigned long long)v->epoch, v->members, i);
		else if (info.incarnation == w->fencing.last_in_view[i] && info.lease_valid)
			world_report_violation(w, "X9",
					       "n%u installs view %llu of %#x, n%u has a lease",
					       n->id, (unsigned long long)v->epoch, v->members, i);
	}
}

void sim_fence_on_view_installed(struct world *w, struct node *n, const struct view *v)
{
	struct core_self_info self;

	query_self_info(w, n, &self);
	fencer_for_incarnation(n, self.incarnation)->shared_view_with |=
		v->members & ~node_bit(n->id);
	w->fencing.last_in_view[n->id] = self.incarnation;
	for (unsigned int i = 0; i < w->n_nodes; i++)
		if (node_mask_has(v->members, i))
			n->fencer.excluded_at[i] = 0;
		else if (!n->fencer.excluded_at[i])
			n->fencer.excluded_at[i] = node_local_time(n, w->now);
	if (has_half_of_votes(n, v->members) && !sim_voters_are_reduced_on(w, n))
		check_even_split_view(w, n, v);
}

/*
 * Records the epoch in which the node's lease began. A lease begins only when all resources are
 * OFFLINE, so every resource that runs from now on was started in this view or later (L8).
 */
void sim_fence_on_lease_start(struct node *n, const struct event *e)
{
	n->fencer.lease_epoch = e->epoch;
}

/* Returns whether no resource runs on the node and none could start (Q5). */
static bool is_node_idle_without_lease(struct world *w, const struct node *n)
{
	struct core_self_info self;

	for (unsigned int r = 0; r < w->s->config.n_resources; r++)
		if (node_mask_has(w->inv.running[r], n->id))
			return false;
	if (!n->core)
		return true;
	query_self_info(w, n, &self);
	return !self.lease_valid;
}

void sim_fence_check_placement(struct world *w, const struct node *n, const struct event *e)
{
	struct core_self_info self;

	if (e->node >= w->n_nodes ||
	    (!sim_may_require_fencing(w) && !n->config.groups[e->group].needs_fencing))
		return;
	query_self_info(w, n, &self);
	if (self.view.epoch != e->epoch) /* the view was lost in the same step */
		self.view = n->view;
	for (unsigned int i = 0; i < w->n_nodes; i++)
		if ((n->config.takeover == TAKEOVER_FENCE ||
		     w->node[i].config.takeover == TAKEOVER_FENCE ||
		     n->config.groups[e->group].needs_fencing) &&
		    !node_mask_has(self.view.members, i) && w->s->config.nodes[i].hosts &&
		    w->fencing.last_in_view[i] > w->fencing.confirmed_down[i] &&
		    !is_node_idle_without_lease(w, &w->node[i]) &&
		    w->node[i].fencer.lease_epoch <= e->epoch)
			world_report_violation(w, "Q",
					       "n%u gives g%u to n%u, though n%u may hold it",
					       n->id, e->group, e->node, i);
}

/* ---- fence races (X10) ---- */

static uint64_t fence_latency_us(const struct schedule *s, unsigned int target)
{
	uint64_t max_us = 0;

	for (unsigned int d = 0; d < s->level[target][0].n_devices; d++) {
		const struct sim_device *device = &s->level[target][0].device[d];
		uint64_t us = (uint64_t)device->action_us * 3 / 2 + device->readback_us * 3 / 2;

		if (device->kind != DEVICE_OK)
			return NEVER;
		max_us = us > max_us ? us : max_us;
	}
	return max_us;
}

static uint64_t race_margin_us(const struct schedule *s)
{
	return 3 * s->config.interval_us + 4 * (s->delay_us + s->delay_jitter_us) +
	       4 * s->step_jitter_us +
	       (s->config.fence_grace_us + s->config.fence_priority_us) / 100;
}

static bool any_group_online(const struct world *w)
{
	uint8_t id = world_find_coordinator(w);
	struct core_group_info info;

	for (uint16_t g = 0; id < w->n_nodes && w->node[id].core && g < w->s->config.n_groups;
	     g++) {
		core_get_group_info(w->node[id].core, g,
				    (ha_time){node_local_time(&w->node[id], w->now)}, &info);
		if (info.desired.target_state == TARGET_ONLINE && info.state == GROUP_ONLINE)
			return true;
	}
	return false;
}

static bool is_fair_race(const struct world *w, const struct fault *f)
{
	const struct schedule *s = w->s;

	if (!s->fencing || s->miswired || !s->config.fence_tie || s->takeover_changes ||
	    !w->steady || f->type != FAULT_PARTITION || f->link != LINKS_MAX ||
	    !has_half_of_votes(&w->node[0], f->mask) || !any_group_online(w) || s->loss_permille ||
	    w->now < w->changing_until)
		return false;
	for (unsigned int i = 0; i < w->n_nodes; i++) {
		uint64_t us = fence_latency_us(s, i);

		if (!w->node[i].core || w->node[i].suspended || s->config.nodes[i].fence_delay_us ||
		    us == NEVER || us + race_margin_us(s) >= s->config.fence_priority_us ||
		    !s->config.nodes[i].votes)
			return false;
		for (unsigned int k = 0; k < w->n_nodes; k++)
			if (w->node[i].fencer.device_cuts[k])
				return false;
	}
	for (uint32_t i = 0; i < s->n_faults; i++)
		if (w->active[i].in_effect && &w->active[i].fault != f)
			return false;
	return true;
}

/*
 * Starts to track a fence race if this fault causes one that is_fair_race() accepts. Call this for
 * every fault, because a further fault during a race may change the outcome.
 */
void sim_fence_begin_race(struct world *w, const struct fault *f)
{
	w->fencing.race_is_fair = !w->fencing.race && is_fair_race(w, f);
	if (!w->fencing.race_is_fair)
		return;
	w->fencing.race = true;
	w->fencing.race_started_at = w->now;
	w->fencing.race_victims = 0;
	w->fencing.race_partition = f->mask;
	sim_trace(w, -1, "duel    of %#x and the others", f->mask);
}

static uint64_t race_duration_us(const struct schedule *s)
{
	uint64_t longest = 0;

	for (unsigned int i = 0; i < s->config.n_nodes; i++)
		longest = fence_latency_us(s, i) > longest ? fence_latency_us(s, i) : longest;
	return 4 * s->config.timeout_us + s->config.fence_grace_us + s->config.fence_priority_us +
	       longest + 2 * s->config.stall_timeout_us;
}

void sim_fence_end_race(struct world *w)
{
	struct sim_fence_state *f = &w->fencing;

	if (f->race && f->race_is_fair && w->now > f->race_started_at + race_duration_us(w->s)) {
		w->stats.fence_races++;
		if (!f->race_victims)
			world_report_violation(w, "X10", "two halves, and both live on");
	}
	f->race = false;
}

void sim_fence_on_node_fenced(struct world *w, const struct node *victim)
{
	struct sim_fence_state *f = &w->fencing;

	if (f->race && f->race_is_fair) {
		f->race_victims |= node_bit(victim->id);
		if ((f->race_victims & f->race_partition) && (f->race_victims & ~f->race_partition))
			world_report_violation(w, "X10", "both halves are switched off: %#x",
					       f->race_victims);
	}
	if (!w->faults_over)
		return;
	/*
	 * A fence operation that began before the faults ended restarts the recovery period, but
	 * only a limited number of times.
	 */
	if (++f->late_fence_count > 4U * w->n_nodes)
		world_report_violation(w, "I2", "n%u is switched off again and again", victim->id);
	w->repair_at = w->now;
	w->done_since = NEVER;
	w->recovered = false;
	w->ends_at = NEVER;
}
