/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * These are the invariants of Holdfast, as used by all tests, models and simulations:
 *
 * I1  No double owner. Two nodes never serve the same group at the same instant of true
 *     time, even if they are frozen, paused, partitioned or slow, or have a wrong clock. An
 *     address is served while it is configured on a node that has power and whose kernel
 *     sees a valid lease. A process serves from the request to start it until a stop has
 *     succeeded. README.md lists the exceptions.
 * I2  No lost service. Once faults have stopped and a quorum can communicate, every group
 *     that should be online runs exactly once, within a bound derived from the timing
 *     parameters, and keeps running.
 * I3  No needless kill. A healthy, connected member of the installed view keeps its lease,
 *     its groups and its membership, whatever happens to other nodes.
 * I4  Epochs, incarnations and record versions never decrease, even across restarts, in a
 *     node's heartbeats, in its installed views or on its disk. An epoch identifies one view
 *     (V5), and a record version identifies one content (N2).
 * I5  An accepted command is never lost: every later record of its object results from that
 *     command or from a later one.
 * I6  Every automatic action logs an event in the step that decided it.
 *
 * Further checks are "bound" (steps, actions and messages stay within limits), "N4" (a
 * command gets exactly one timely reply, and only one of two conditional commands with the
 * same precondition is accepted), "P" (one state write at a time), "G7" (start and stop
 * order), "G11" (exclusions) and "T4" (no lost wake-ups).
 *
 * This file checks I1, I3 and I6. tests/sim/history.c checks I4 and I5, and
 * tests/sim/recovery.c checks I2.
 */
#include "tests/sim/world.h"

/* ---- I1 ---- */

static node_mask nodes_running_group(const struct world *w, unsigned int group, unsigned int *first)
{
	const struct core_config *c = &w->s->config;
	node_mask mask = 0;

	for (; *first < c->n_resources && c->resources[*first].group == group; ++*first)
		mask |= w->inv.running[*first];
	return mask;
}

static node_mask nodes_serving_group(const struct world *w, unsigned int first, unsigned int end)
{
	node_mask mask = 0;
	unsigned int n;

	for (unsigned int r = first; r < end; r++) {
		node_mask_for_each (n, w->inv.running[r])
			if (sim_resource_is_serving(w, &w->node[n], r))
				mask |= node_bit(n);
	}
	return mask;
}

/* Checks that two groups of an absolute exclusion rule never run on the same node (G11). */
static void check_exclusions(struct world *w, const node_mask runs[GROUPS_MAX])
{
	const struct core_config *c = &w->s->config;

	for (unsigned int i = 0; i < c->n_exclusions; i++) {
		const struct core_exclusion_config *rule = &c->exclusions[i];
		node_mask all = 0;

		for (unsigned int g = 0; rule->absolute && g < c->n_groups; g++) {
			if (!(rule->groups[g / 8] & 1U << g % 8))
				continue;
			if (all & runs[g])
				world_report_violation(w, "G11", "g%u and another run on %#x", g,
						       all & runs[g]);
			all |= runs[g];
		}
	}
}

void invariant_check_single_owner(struct world *w)
{
	node_mask runs[GROUPS_MAX] = {0};
	unsigned int r = 0;

	if (w->s->arbiter) {
		sim_arbiter_check_owners(w);
		return;
	}
	for (unsigned int g = 0; g < w->s->config.n_groups; g++) {
		unsigned int first = r;
		node_mask mask = nodes_running_group(w, g, &r);

		runs[g] = mask;
		if (node_mask_count(mask) < 2)
			continue;
		w->stats.overlaps++;
		mask = nodes_serving_group(w, first, r);
		if (node_mask_count(mask) > 1)
			world_report_violation(w, "I1", "g%u is answered by nodes %#x", g, mask);
	}
	check_exclusions(w, runs);
	if (w->sites)
		sim_sites_check_single_owner(w);
}

/* ---- I3 ---- */

static void end_steady_state(struct world *w)
{
	if (w->steady)
		sim_trace(w, -1, "calm ends");
	w->steady = false;
}

void invariant_count_disruption(struct world *w, int delta)
{
	w->inv.disruptive_faults = (unsigned int)((int)w->inv.disruptive_faults + delta);
	w->inv.disruption_changed_at = w->now;
	if (delta > 0)
		end_steady_state(w);
}

static bool is_node_leaving(const struct world *w, const struct node *n)
{
	struct core_self_info self;

	core_get_self_info(n->core, (ha_time){node_local_time(n, w->now)}, &self);
	return n->leave_requested || self.mode != NODE_MODE_ONLINE || world_is_node_gone(w, n->id);
}

/*
 * Returns whether `n` has been in a view with each voter in `others`. If so, `n` has received the
 * records of those voters (L9).
 */
static bool shared_view_with_all(const struct world *w, const struct node *n, node_mask others)
{
	unsigned int other;

	node_mask_for_each (other, others) {
		struct core_fence_info info;

		core_get_fence_info(n->core, (uint8_t)other, (ha_time){node_local_time(n, w->now)},
				    &info);
		if (!info.was_synced_member && world_node_votes(w, other))
			return false;
	}
	return true;
}

/*
 * Returns whether the nodes in `half` may keep their groups with half of the votes. They may if
 * they have shared a view with the other nodes (L9), or if they reach the arbiter (A3).
 */
static bool can_half_continue(const struct world *w, node_mask half)
{
	unsigned int n;

	if (w->s->arbiter)
		return !w->arbiter.cut_arbiter[0] && !w->arbiter.cut_arbiter[1];
	if (!w->s->config.fence_tie || w->s->takeover_changes)
		return false;
	node_mask_for_each (n, half) {
		if (!shared_view_with_all(w, &w->node[n], (node_bit(w->n_nodes) - 1) & ~half))
			return false;
	}
	return true;
}

/*
 * Decides whether I3 still applies after a node crashes or leaves. The departure must not harm the
 * other nodes if they form a quorum and the view is stable.
 */
void invariant_on_departure(struct world *w, const struct node *n)
{
	node_mask quarantined = recovery_quarantined_nodes(w), staying = 0;
	uint32_t total = 0, remaining = 0;

	for (unsigned int i = 0; i < w->n_nodes; i++) {
		const struct node *other = &w->node[i];
		uint32_t votes = world_node_votes(w, i);

		total += votes;
		if (other != n && other->core && !node_is_stalled(other) &&
		    !is_node_leaving(w, other) && !node_mask_has(quarantined, i)) {
			remaining += votes;
			staying |= node_bit(i);
		}
	}
	bool quorate = !sim_voters_are_reduced(w) &&
		       (remaining * 2 > total ||
			(remaining * 2 == total && can_half_continue(w, staying)));

	w->witnesses.hostile.united = false;
	if (w->now < w->changing_until ||
	    (!quorate && !sim_voters_must_outlast_departure(w, n, staying)))
		end_steady_state(w);
	w->changing_until = w->now + recovery_view_change_bound(w);
}

static void check_steady_state_event(struct world *w, const struct node *n, const struct event *e)
{
	if (e->id != EVENT_LEASE_EXPIRED && e->id != EVENT_LEASE_REFUSED &&
	    e->id != EVENT_NODE_UNREACHABLE)
		return;
	/*
	 * Only members can be unresponsive; a node outside the view sees a stalled peer as
	 * unreachable (K11).
	 */
	if (e->id == EVENT_NODE_UNREACHABLE &&
	    (w->now < w->changing_until || !w->node[e->node].core || !n->view.epoch))
		return;
	if (!is_node_leaving(w, n))
		world_report_violation(w, "I3", "n%u: event %u though nothing is wrong", n->id,
				       e->id);
}

/* ---- I6 ---- */

static bool has_event(const struct core_actions *actions, uint16_t id, unsigned int resource)
{
	for (size_t i = 0; i < actions->n; i++) {
		const struct event *e = &actions->action[i].event;

		if (actions->action[i].type == CORE_ACTION_EVENT && e->id == id &&
		    (resource == UINT16_MAX || e->resource == resource))
			return true;
	}
	return false;
}

static void update_event_stats(struct world *w, const struct event *e)
{
	w->stats.failovers += e->id == EVENT_GROUP_PLACED && e->arg[0] == CAUSE_FAILOVER;
	w->stats.views += e->id == EVENT_VIEW_INSTALLED && e->node == e->origin;
	w->stats.refusals += e->id == EVENT_LEASE_REFUSED;
	w->stats.conflicts += e->id == EVENT_GROUP_CONFLICT;
	w->stats.quarantines += e->id == EVENT_NODE_QUARANTINED;
	w->stats.stalls += e->id == EVENT_NODE_STALLED;
	w->stats.parked += e->id == EVENT_GROUP_PARKED;
	w->stats.resumed += e->id == EVENT_GROUP_UNPARKED;
}

static void check_resource_operation(struct world *w, const struct node *n,
				     const struct core_action *a)
{
	bool start = a->type == CORE_ACTION_RESOURCE_START;
	unsigned int r = a->resource.resource;

	if (!has_event(w->decided, start ? EVENT_RESOURCE_STARTING : EVENT_RESOURCE_STOPPING, r))
		world_report_violation(w, "I6", "n%u %s %s without an event", n->id,
				       start ? "starts" : "stops", w->s->config.resources[r].name);
	if (!start && !is_node_leaving(w, n)) {
		partitions_check_stop(w, n, r);
		sim_arbiter_check_stop(w, n, r);
		sim_qdisk_check_stop(w, n, r);
	}
	/* An urgent stop is legitimate if it retries a stop that failed earlier. */
	if (w->steady && a->resource.urgent && !n->resource[r].stop_failed &&
	    !is_node_leaving(w, n))
		world_report_violation(w, "I3", "n%u gives up %s though nothing is wrong", n->id,
				       w->s->config.resources[r].name);
}

void invariant_check_actions(struct world *w, struct node *n)
{
	for (size_t i = 0; i < w->decided->n; i++) {
		const struct core_action *a = &w->decided->action[i];

		if (a->type == CORE_ACTION_RESOURCE_START || a->type == CORE_ACTION_RESOURCE_STOP)
			check_resource_operation(w, n, a);
		if (a->type == CORE_ACTION_FENCE)
			sim_fence_check_request(w, n, a);
		if (a->type != CORE_ACTION_EVENT)
			continue;
		update_event_stats(w, &a->event);
		if (a->event.id == EVENT_FINAL_ACTION &&
		    (a->event.arg[0] == FINAL_STOP_SERVICE || a->event.arg[0] == FINAL_REBOOT))
			invariant_on_departure(w, n);
		ops_check_logged_event(w, n, &a->event);
		invariant_record_placement(w, n, &a->event);
		sim_resource_on_logged_event(w, n, &a->event);
		sim_voters_on_logged_event(w, &a->event);
		if (a->event.id == EVENT_LEASE_VALID) {
			sim_fence_on_lease_start(n, &a->event);
			sim_fence_restore_storage(w, n);
		}
		if (a->event.id == EVENT_DUPLICATE_NODE)
			world_report_violation(w, "B3", "n%u does not know its own slot", n->id);
		if (a->event.id == EVENT_GROUP_PLACED)
			sim_fence_check_placement(w, n, &a->event);
		if (a->event.id == EVENT_VOLUME_STALE_PROMOTED)
			sim_volume_on_forced_promote(w, &a->event);
		if (w->steady)
			check_steady_state_event(w, n, &a->event);
	}
}

/* ---- after each step ---- */

static void check_installed_view(struct world *w, struct node *n, const struct view *v)
{
	const struct core_config *c = &n->config;
	uint32_t total = 0, votes = 0;
	node_mask removed = n->view.members & ~v->members;
	unsigned int m;

	for (unsigned int i = 0; i < c->n_nodes; i++) {
		total += c->nodes[i].votes;
		votes += node_mask_has(v->members, i) ? c->nodes[i].votes : 0;
	}
	if (!w->s->arbiter)
		sim_fence_on_view_installed(w, n, v);
	if (votes * 2 < total && !sim_voters_are_reduced_on(w, n))
		world_report_violation(w, "I1", "n%u installs view %llu of %#x, which is no quorum",
				       n->id, (unsigned long long)v->epoch, v->members);
	if (!has_event(w->decided, EVENT_VIEW_INSTALLED, UINT16_MAX))
		world_report_violation(w, "I6", "n%u installs a view without an event", n->id);
	invariant_check_view_history(w, n, v);
	if (!w->steady || !n->view.epoch)
		return;
	node_mask_for_each (m, removed) {
		const struct node *other = &w->node[m];

		if (other->core && !is_node_leaving(w, other) &&
		    w->now > other->booted_at + recovery_view_change_bound(w))
			world_report_violation(w, "I3",
					       "n%u is removed from the view though it is well",
					       other->id);
	}
}

void invariant_check_view_change(struct world *w, struct node *n)
{
	struct core_self_info self;

	core_get_self_info(n->core, (ha_time){node_local_time(n, w->now)}, &self);
	if (self.view.epoch == n->view.epoch && self.view.members == n->view.members)
		return;
	partitions_check_view_change(w, n, self.view.members);
	if (self.view.epoch)
		check_installed_view(w, n, &self.view);
	n->view = self.view;
}

void invariant_on_daemon_start(struct world *w, const struct node *n)
{
	(void)n;
	if (w->changing_until < w->now + recovery_view_change_bound(w))
		w->changing_until = w->now + recovery_view_change_bound(w);
}
