/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "tests/sim/world.h"

/*
 * Checks I2: once faults have stopped, the cluster recovers within a bound derived from its timing
 * parameters. Some situations need an administrator, such as a resource that cannot be stopped, a
 * group that has failed on every node, or a node stopped by a command. This file simulates that
 * administrator, who may act a limited number of times. The bound counts from the last such action.
 */

static ha_time local_now(const struct world *w, const struct node *n)
{
	return (ha_time){node_local_time(n, w->now)};
}

node_mask recovery_quarantined_nodes(const struct world *w)
{
	struct core_peer_info info;
	node_mask mask = 0;

	for (uint8_t i = 0; i < w->n_nodes; i++) {
		const struct node *n = &w->node[i];

		for (uint8_t p = 0; n->core && p < w->n_nodes; p++) {
			if (p == i || sim_member_is_removed(w, p) || world_is_node_gone(w, i))
				continue;
			core_get_peer_info(n->core, p, local_now(w, n), &info);
			mask |= info.quarantine_us ? node_bit(p) : 0;
		}
	}
	return mask;
}

struct cluster_survey {
	node_mask running;	    /* nodes whose daemon runs */
	node_mask expected_members; /* the running nodes that should be in the view */
	struct view view;
	const struct node *coordinator;
};

static bool all_nodes_share_view(struct world *w, struct cluster_survey *s, char *reason,
				 size_t size)
{
	for (uint8_t i = 0; i < w->n_nodes; i++) {
		const struct node *n = &w->node[i];
		struct core_self_info self;

		if (!node_mask_has(s->running, i))
			continue;
		core_get_self_info(n->core, local_now(w, n), &self);
		if (self.mode != NODE_MODE_ONLINE) {
			(void)snprintf(reason, size, "n%u: mode %s", i,
				       node_mode_to_string(self.mode));
			return false;
		}
		if (!node_mask_has(s->expected_members, i))
			continue;
		/* A hostile witness may join and leave at any time. */
		if (w->s->hostile_witness)
			self.view.members &= ~w->s->witnesses;
		if (!s->view.epoch)
			s->view = self.view;
		if ((self.view.epoch != s->view.epoch && !w->s->hostile_witness) ||
		    !self.view.epoch || !self.lease_valid ||
		    (n->bpf.enabled && !sim_bpf_has_lease(w, n)) ||
		    (s->expected_members & ~self.view.members) ||
		    (self.view.members & ~s->running)) {
			(void)snprintf(reason, size,
				       "n%u: view %llu of %#x, lease %d, in its kernel %d", i,
				       (unsigned long long)self.view.epoch, self.view.members,
				       self.lease_valid, sim_bpf_has_lease(w, n));
			return false;
		}
	}
	if (!s->view.epoch || s->view.coordinator >= w->n_nodes) {
		(void)snprintf(reason, size, "no view");
		return false;
	}
	s->coordinator = &w->node[s->view.coordinator];
	return true;
}

static bool is_group_placeable(const struct world *w, const struct cluster_survey *s,
			       unsigned int group)
{
	const struct core_group_config *g = &w->s->config.groups[group];

	for (unsigned int i = 0; i < g->n_nodes; i++)
		if (node_mask_has(s->expected_members, g->nodes[i]) &&
		    w->s->config.nodes[g->nodes[i]].hosts)
			return true;
	return false;
}

/*
 * Returns whether a resource should run on the group's owner. There are two exceptions: the
 * resource was stopped individually (G12), or it has failed and its final action lets the rest of
 * the group continue (G14).
 */
static bool should_resource_run(const struct world *w, const struct core_group_info *info,
				unsigned int r)
{
	const struct core_config *c = &w->s->config;
	unsigned int bit = 0;

	while (bit < r && c->resources[r - bit - 1].group == c->resources[r].group)
		bit++;
	return !(info->desired.stopped[bit / 8] & 1U << bit % 8) &&
	       c->resources[r].start_final != FINAL_CONTINUE;
}

/*
 * Returns whether the group is legitimately unplaced, because of a placement rule or a dependency
 * that is down.
 */
static bool is_blocked_by_rule(const struct core_group_info *info)
{
	return info->blocked == GROUP_BLOCK_EXCLUDED || info->blocked == GROUP_BLOCK_WAIT ||
	       info->blocked == GROUP_BLOCK_WAIT_FAILED || info->blocked == GROUP_BLOCK_SITE;
}

/*
 * Returns whether the group needs a start command, either because it has failed or because it is
 * never placed automatically.
 */
static bool needs_manual_start(const struct core_group_info *info)
{
	return info->failed || info->blocked == GROUP_BLOCK_MANUAL ||
	       info->blocked == GROUP_BLOCK_LIMIT || info->blocked == GROUP_BLOCK_HALTED;
}

/*
 * Returns whether the group runs on the same node as all groups with which it is colocated (G21).
 */
static bool is_colocation_satisfied(const struct world *w, const struct cluster_survey *s,
				    unsigned int group, uint8_t owner)
{
	const struct core_group_config *g = &w->s->config.groups[group];
	struct core_group_info info;

	for (unsigned int i = 0;
	     g->start_same_node && !g->start_wait_continue && i < g->n_start_after; i++) {
		core_get_group_info(s->coordinator->core, g->start_after[i],
				    local_now(w, s->coordinator), &info);
		if (info.desired.owner != owner || info.state != GROUP_ONLINE)
			return false;
	}
	return true;
}

/*
 * Returns whether the group has an unmanaged resource on some node. Such a resource must eventually
 * be stopped or adopted, unless it was started by hand on the owner after a stop command (G22).
 */
static bool has_unmanaged_resource(const struct world *w, const struct cluster_survey *s,
				   unsigned int group, const struct core_group_info *info)
{
	unsigned int n;

	node_mask_for_each (n, s->expected_members) {
		for (unsigned int r = 0; r < w->s->config.n_resources; r++)
			if (w->s->config.resources[r].group == group &&
			    w->node[n].resource[r].unmanaged &&
			    (!w->s->by_hand || n != info->desired.owner ||
			     should_resource_run(w, info, r)))
				return true;
	}
	return false;
}

static bool is_group_recovered(struct world *w, const struct cluster_survey *s, unsigned int group,
			       char *reason, size_t size)
{
	const struct core_config *c = &w->s->config;
	struct core_group_info info;
	node_mask any = 0, due = 0;
	bool all = true;

	core_get_group_info(s->coordinator->core, (uint16_t)group, local_now(w, s->coordinator),
			    &info);
	for (unsigned int r = 0; r < s->coordinator->config.n_resources; r++) {
		if (c->resources[r].group != group)
			continue;
		if (core_get_failed_probes(s->coordinator->core, (uint16_t)r)) {
			(void)snprintf(reason, size, "%s is still unknown", c->resources[r].name);
			return false;
		}
		any |= w->inv.running[r];
		for (unsigned int i = 0; i < w->n_nodes; i++)
			if (i == info.desired.owner && should_resource_run(w, &info, r)) {
				due = node_bit(i);
				all = all && w->node[i].resource[r].online;
			}
	}
	any &= ~w->lost; /* resources on lost nodes no longer serve; I1 checks that */
	if (info.desired.owner != NODE_NONE && has_unmanaged_resource(w, s, group, &info)) {
		(void)snprintf(reason, size, "g%u also runs where nobody has started it", group);
		return false;
	}
	if (info.desired.target_state == TARGET_OFFLINE || !is_group_placeable(w, s, group) ||
	    is_blocked_by_rule(&info) ||
	    (sim_volume_blocks_group(w, group, &info, s->expected_members) && !w->faults_over) ||
	    (needs_manual_start(&info) && !w->faults_over)) {
		(void)snprintf(reason, size, "g%u should be offline, runs on %#x", group, any);
		/*
		 * A group that has failed permanently may remain on the node where it failed (G14).
		 */
		return info.failed && info.desired.owner < w->n_nodes
			       ? (any & ~node_bit(info.desired.owner)) == 0
			       : any == 0;
	}
	if (!client_link_is_owner_best(w, group, &info, s->expected_members)) {
		(void)snprintf(reason, size, "g%u: clients would reach it on another node than %u",
			       group, info.desired.owner);
		return false;
	}
	if (!ops_is_owner_preferred(w, group, &info, s->expected_members)) {
		(void)snprintf(reason, size, "g%u: another node is preferable to %u", group,
			       info.desired.owner);
		return false;
	}
	(void)snprintf(reason, size,
		       "g%u: owner %u, runs on %#x, all online %d, %s, may run on %u%s, "
		       "not started: %s",
		       group, info.desired.owner, any, all, group_state_to_string(info.state),
		       info.may_run_on, info.failed ? ", failed" : "",
		       group_block_to_string(info.blocked));
	return info.desired.owner < w->n_nodes && (any & ~node_bit(info.desired.owner)) == 0 &&
	       (any & due) == due && all && info.state == GROUP_ONLINE &&
	       is_colocation_satisfied(w, s, group, info.desired.owner);
}

/*
 * Returns whether the nodes in `mask` have exactly half of the votes. In such an even split, a side
 * with no group to run neither fences nor installs a view (X2).
 */
static bool has_half_of_votes(const struct world *w, node_mask mask)
{
	uint32_t total = 0, votes = 0;

	for (unsigned int i = 0; i < w->n_nodes; i++) {
		total += world_node_votes(w, i);
		votes += node_mask_has(mask, i) ? world_node_votes(w, i) : 0;
	}
	return votes * 2 == total;
}

static bool is_idle_even_split(const struct world *w)
{
	struct core_self_info self;
	struct core_group_info info;
	bool any = false;

	for (unsigned int i = 0; sim_may_fence_even_split(w) && i < w->n_nodes; i++) {
		const struct node *n = &w->node[i];

		if (!n->core || world_is_node_gone(w, i) || sim_is_witness(w, i))
			continue;
		core_get_self_info(n->core, local_now(w, n), &self);
		if (!(self.even_split ||
		      (!self.view.epoch && has_half_of_votes(w, self.proposed))) ||
		    self.mode != NODE_MODE_ONLINE)
			return false;
		for (uint16_t g = 0; g < w->s->config.n_groups; g++) {
			core_get_group_info(n->core, g, local_now(w, n), &info);
			if (info.desired.target_state == TARGET_ONLINE)
				return false;
		}
		any = true;
	}
	return any;
}

bool recovery_is_complete(struct world *w, char *reason, size_t size)
{
	struct cluster_survey s = {.view.coordinator = NODE_NONE};
	node_mask quarantined = recovery_quarantined_nodes(w);

	for (unsigned int i = 0; i < w->n_nodes; i++) {
		if (!w->node[i].core || world_is_node_gone(w, i))
			continue;
		s.running |= node_bit(i);
		s.expected_members |= node_mask_has(quarantined, i) ? 0 : node_bit(i);
	}
	if (is_idle_even_split(w))
		return true;
	if (!all_nodes_share_view(w, &s, reason, size))
		return false;
	for (unsigned int g = 0; g < w->s->config.n_groups; g++)
		if (!is_group_recovered(w, &s, g, reason, size))
			return false;
	if (!quarantined && sim_voters_await_restoration(w)) {
		(void)snprintf(reason, size, "all nodes are back, but not all of them vote");
		return false;
	}
	return true;
}

/* ---- the bound ---- */

static uint64_t group_restart_bound(const struct schedule *s)
{
	const struct core_config *c = &s->config;
	uint64_t longest = 0;

	for (unsigned int g = 0; g < c->n_groups; g++) {
		uint64_t n = 0;

		for (unsigned int r = 0; r < c->n_resources; r++)
			n += c->resources[r].group == g;
		longest = n > longest ? n : longest;
	}
	return longest * (s->start_us + s->stop_us);
}

static bool schedule_has_fault(const struct schedule *s, enum fault_type type)
{
	for (size_t i = 0; i < s->n_faults; i++)
		if (s->faults[i].type == type && !s->faults[i].dropped)
			return true;
	return false;
}

/*
 * Returns the time that group rules can add to a recovery. In the worst case, the waits for start
 * and stop ordering time out one after another, groups are displaced by other groups, and groups
 * fail back.
 */
static uint64_t group_rules_bound(const struct schedule *s)
{
	const struct core_config *c = &s->config;
	uint64_t bound = 2 * c->timeout_us + 4 * group_restart_bound(s);

	for (unsigned int g = 0; g < c->n_groups; g++)
		bound += c->groups[g].start_wait_us + c->groups[g].stop_wait_us;
	return bound;
}

/*
 * The longest wait for an owner that may resume a group (L34). It lasts for park_timeout if no
 * other node has the data.
 */
static uint64_t owner_wait_bound(const struct core_config *c)
{
	uint64_t longest = 0;

	for (uint16_t i = 0; i < c->n_groups; i++) {
		const struct core_group_config *g = &c->groups[i];
		uint64_t wait_us = i < c->n_volumes && g->park_timeout_us ? g->park_timeout_us
									  : g->failover_delay_us;
		uint64_t us = wait_us + c->stall_timeout_us + SIM_STRAGGLER_US;

		if ((g->park_timeout_us || g->failover_delay_us || g->needs_watchdog) &&
		    us > longest)
			longest = us;
	}
	return longest;
}

uint64_t recovery_owner_wait_us(const struct schedule *s)
{
	uint64_t us = owner_wait_bound(&s->config);
	bool waits_for_half = us != 0;

	for (size_t i = 0; i < s->n_faults; i++)
		waits_for_half |=
			!s->faults[i].dropped && (s->faults[i].type == FAULT_ARBITER ||
						  (s->faults[i].type >= FAULT_QDISK_HANG &&
						   s->faults[i].type <= FAULT_QDISK_CUT));
	if (waits_for_half && (s->config.arbiter || s->config.disk_timeout_us))
		us += SIM_STRAGGLER_US;
	return us;
}

/*
 * Returns the time from the end of the faults within which the cluster must recover. It is the sum
 * of:
 *
 * - failure detection and the expiry of a lost node's lease;
 * - the start-up wait and any running quarantine;
 * - at most three views (for departures, returns and a late node), each with a
 *   stabilization timeout and three round trips;
 * - the operations in progress, plus one stop and start of the resources.
 */
static uint64_t compute_recovery_bound(const struct world *w, bool fencing)
{
	const struct schedule *s = w->s;
	const struct core_config *c = &s->config;
	uint64_t exchange =
		2 * (s->delay_us + s->delay_jitter_us) + c->interval_us + 2 * s->disk_us;
	uint64_t bound = 4 * c->timeout_us + 9 * exchange + c->startup_wait_us;

	bound += s->max_lease_us + s->max_lease_us * c->drift_ppm / 1000000 + c->lease_margin_us;
	/*
	 * A daemon that was stalled when the faults ended can delay a record, a view or a command.
	 */
	bound += s->bpf_nodes ? c->stall_timeout_us : 0;
	bound += 2 * group_restart_bound(s);
	for (size_t i = 0; i < s->n_faults; i++) {
		const struct fault *f = &s->faults[i];
		bool slow = f->type == FAULT_START_SLOW || f->type == FAULT_STOP_SLOW ||
			    f->type == FAULT_DISK_SLOW || f->type == FAULT_DELAY ||
			    f->type == FAULT_QDISK_SLOW;

		bound += slow && !f->dropped ? f->value : 0;
	}
	if (schedule_has_fault(s, FAULT_DISK_FAIL))
		bound += USEC_PER_SEC;
	if (schedule_has_fault(s, FAULT_HANG) || schedule_has_fault(s, FAULT_START_SLOW) ||
	    schedule_has_fault(s, FAULT_STOP_SLOW))
		bound += c->resources[0].start_timeout_us + c->resources[0].stop_timeout_us;
	bound += recovery_owner_wait_us(w->s);
	if (s->unfiltered)
		bound += s->max_lease_us + sim_unfiltered_address_life_us(s->max_lease_us);
	if (s->failing) /* a failed stop is repeated every 30 s (G15) */
		bound += 30 * USEC_PER_SEC;
	if (fencing)
		bound += sim_fence_recovery_bound(s);
	if (c->disk_timeout_us)
		bound += sim_qdisk_extra_recovery_us(s);
	if (s->group_rules)
		bound += group_rules_bound(s);
	bound += sim_volume_recovery_bound(s) + sim_arbiter_max_probing_us(s);
	if (s->clones) /* a node is ineligible for a second after its instance failed (G44) */
		bound += USEC_PER_SEC + 2 * group_restart_bound(s);
	if (s->client_links || s->system_disks) /* allow for a move to a better node */
		bound += 2 * group_restart_bound(s) + 6 * exchange;
	if (w->stats.voters_reduced || w->stats.quorums_forced) /* two steps restore them (V12) */
		bound += 4 * exchange;
	bound += w->quarantine_seen ? c->quarantine_max_us : 0;
	if (s->hostile_witness) /* It can delay a view, and then a command (WT13). */
		bound += 2 * (5 * c->timeout_us + 3 * USEC_PER_SEC);
	else
		bound += w->witnesses.longest_penalty_us;
	bound += w->retry_us ? w->retry_us + 2 * group_restart_bound(s) : 0;
	if (s->operations) /* a timeout multiplier may be in force; nodes return one by one */
		bound = SIM_RATIO_MAX * bound + c->request_timeout_us + 12 * c->timeout_us;
	return bound;
}

uint64_t recovery_bound(const struct world *w)
{
	return compute_recovery_bound(w, w->s->fencing);
}

/* Returns how long views may keep changing after a node has joined or left. */
uint64_t recovery_view_change_bound(const struct world *w)
{
	return compute_recovery_bound(w, false);
}

/* ---- the administrator's actions ---- */

static bool has_failed_stop(const struct node *n)
{
	for (uint16_t r = 0; r < n->config.n_resources; r++)
		if (core_get_resource_state(n->core, r, n->id) == RESOURCE_STOP_FAILED)
			return true;
	return false;
}

static void record_admin_action(struct world *w, unsigned int node)
{
	if (w->s->partitions || w->s->qdisk_checks)
		world_report_violation(w, "I2", "a person is needed (n%u)", node);
	w->repair_at = w->now;
	w->next_repair = w->now + 2 * w->s->config.timeout_us;
	if (++w->n_repairs > 8U + 6U * w->n_nodes + 6U * w->s->config.n_groups)
		world_report_violation(w, "I2", "repairs do not end (n%u)", node);
}

/* Returns whether the cluster is waiting for a confirmation that this node is off. */
static bool is_down_confirmation_awaited(const struct world *w, const struct node *n)
{
	uint8_t id = world_find_coordinator(w);
	struct core_group_info info;

	if (sim_arbiter_is_awaited(w, n))
		return true;
	for (uint16_t g = 0; id < w->n_nodes && w->node[id].core && g < w->s->config.n_groups;
	     g++) {
		core_get_group_info(w->node[id].core, g, local_now(w, &w->node[id]), &info);
		if (info.may_run_on == n->id)
			return true;
	}
	return false;
}

static void send_manual_confirmation(struct world *w, struct node *n, const struct node *dead)
{
	struct core_fence_info info;

	core_get_fence_info(n->core, dead->id, local_now(w, n), &info);
	/*
	 * Repeat the confirmation only if a node has started since the last one, because that node
	 * has missed it (Q4).
	 */
	if (info.confirmed_by_admin &&
	    (n->id != world_find_coordinator(w) || !is_down_confirmation_awaited(w, dead)))
		return;
	sim_fence_admin_confirm(w, n, dead);
	record_admin_action(w, dead->id);
}

static void confirm_off_on_all_nodes(struct world *w, const struct node *dead)
{
	uint64_t incarnation = w->inv.history[dead->id].incarnation;

	for (uint8_t i = 0; i < w->n_nodes; i++) {
		struct core_peer_info info;
		const struct node *n = &w->node[i];

		if (!n->core || n == dead || sim_member_is_removed(w, i) || sim_is_witness(w, i))
			continue;
		core_get_peer_info(n->core, dead->id, local_now(w, n), &info);
		if (w->s->fencing)
			send_manual_confirmation(w, &w->node[i], dead);
		else if (info.down_confirmation != DOWN_FENCED)
			world_schedule_event(
				w, w->now,
				(struct sim_event){.type = SIM_EVENT_FENCED,
						   .node = i,
						   .a = dead->id,
						   .b = incarnation ? incarnation : 1});
	}
}

/*
 * Returns whether an administrator must fence the node. That is the case if no fence device works
 * or the cluster is in maintenance mode. It is also the case in an even split if the leader of the
 * surviving half has not been in a view with the node since the leader started (X11).
 */
static bool needs_manual_fencing(const struct world *w, const struct node *dead)
{
	uint32_t total = 0, present = 0;
	const struct node *lowest = NULL;
	struct core_fence_info info;

	if (!w->s->fencing || !sim_fence_is_possible(w, dead->id))
		return true;
	for (unsigned int i = 0; i < w->n_nodes; i++) {
		const struct node *n = &w->node[i];

		total += world_node_votes(w, i);
		if (n == dead || !n->core || world_is_node_gone(w, i))
			continue;
		present += world_node_votes(w, i);
		if (!lowest && !sim_is_witness(w, i))
			lowest = n;
	}
	if (!lowest || lowest->suspended)
		return true;
	core_get_fence_info(lowest->core, dead->id, local_now(w, lowest), &info);
	return sim_may_fence_even_split(w) && present * 2 == total &&
	       (!info.was_synced_member || sim_volume_prevents_fencing(w, lowest, dead));
}

static bool is_blocked_on_manual_fencing(const struct world *w, const struct node *n)
{
	if (!w->s->fencing)
		return is_down_confirmation_awaited(w, n);
	return needs_manual_fencing(w, n) &&
	       (is_down_confirmation_awaited(w, n) || sim_may_fence_even_split(w));
}

/*
 * Returns whether the node `dead` has reported a failed stop. Such a resource may keep running,
 * regardless of leases and the arbiter (G17).
 */
static bool has_reported_failed_stop(const struct world *w, const struct node *dead)
{
	uint8_t id = world_find_coordinator(w);

	for (uint16_t r = 0; id < w->n_nodes && w->node[id].core && r < dead->config.n_resources;
	     r++)
		if (core_get_resource_state(w->node[id].core, r, dead->id) == RESOURCE_STOP_FAILED)
			return true;
	return false;
}

static void repair_node(struct world *w, struct node *n)
{
	struct core_self_info self;

	if (sim_member_is_removed(w, n->id) || sim_member_is_unused_spare(w, n) ||
	    sim_is_hostile(w, n->id))
		return;
	if (world_is_node_gone(w, n->id)) {
		if (is_blocked_on_manual_fencing(w, n)) { /* the administrator cuts its power */
			w->lost &= ~node_bit(n->id);
			invariant_on_departure(w, n);
			node_crash(w, n, false);
			record_admin_action(w, n->id);
		}
		return;
	}
	if (!n->core) {
		if (!n->up &&
		    (!w->s->arbiter || has_reported_failed_stop(w, n) ||
		     sim_arbiter_is_awaited(w, n)) &&
		    (sim_may_require_fencing(w) || is_down_confirmation_awaited(w, n)) &&
		    needs_manual_fencing(w, n))
			confirm_off_on_all_nodes(w, n);
		return;
	}
	core_get_self_info(n->core, local_now(w, n), &self);
	if (has_failed_stop(n) && !w->s->failing) {
		sim_trace(w, n->id, "reboot: a resource cannot be stopped");
		invariant_on_departure(w, n);
		node_crash(w, n, false);
		node_boot(w, n);
		record_admin_action(w, n->id);
	} else if (self.mode == NODE_MODE_STOPPED && !n->leave_requested && !w->s->qdisk_checks) {
		const struct sim_command start = {
			.node = n->id, .kind = REQUEST_NODE_START, .target = n->id};

		command_issue(w, &start);
		record_admin_action(w, n->id);
	}
}

/* Whether G20 promises a new attempt. A start command would then hide a missing retry. */
static bool is_retry_promised(const struct world *w, uint16_t group,
			      const struct core_group_info *info)
{
	const struct core_config *c = &w->s->config;

	for (unsigned int r = 0; r < c->n_resources; r++)
		if (c->resources[r].group == group &&
		    c->resources[r].start_final > FINAL_STOP_GROUP)
			return false;
	return info->blocked == GROUP_BLOCK_NONE || info->blocked == GROUP_BLOCK_LIMIT;
}

static void repair_group(struct world *w, uint16_t group)
{
	uint8_t id = world_find_coordinator(w);
	const struct node *n;
	struct core_group_info info;

	if (id >= w->n_nodes || !w->node[id].core)
		return;
	n = &w->node[id];
	core_get_group_info(n->core, group, local_now(w, n), &info);
	if (sim_volume_admin_repair(w, group, &info)) {
		record_admin_action(w, id);
		return;
	}
	if (info.retry_us > w->retry_us) /* the group is retried automatically (G20) */
		w->retry_us = info.retry_us;
	if (needs_manual_start(&info) && !info.retry_us && !is_retry_promised(w, group, &info)) {
		const struct sim_command start = {.node = id,
						  .kind = REQUEST_GROUP_START,
						  .target = NODE_NONE,
						  .group = group};

		command_issue(w, &start);
		record_admin_action(w, id);
	}
}

/*
 * Boots the nodes that were meant to stay off. A node without peers may keep restarting too quickly
 * to accept a command. It stabilizes once a peer is up.
 */
static void boot_absent_nodes(struct world *w)
{
	unsigned int i;

	node_mask_for_each (i, w->s->absence == ABSENCE_OFF ? w->s->absent : 0)
		node_boot(w, &w->node[i]);
}

/* Lets the administrator undo a command that is still in force. Returns true if there was one. */
static bool undo_active_commands(struct world *w)
{
	if (!w->s->operations || !ops_admin_repair(w))
		return false;
	record_admin_action(w, 0);
	return true;
}

static void run_admin_repairs(struct world *w)
{
	if (w->now < w->next_repair)
		return;
	if (w->n_repairs == 8)
		boot_absent_nodes(w);
	if (sim_voters_admin_repair(w))
		record_admin_action(w, 0);
	/* Sometimes repair the nodes first, because no command is accepted without a quorum. */
	unsigned int before = w->n_repairs;
	bool first = before % 4 == 3;
	if (!first && undo_active_commands(w))
		return;
	for (unsigned int i = 0; i < w->n_nodes && !w->violated; i++)
		repair_node(w, &w->node[i]);
	for (uint16_t g = 0; g < w->s->config.n_groups && !w->violated; g++)
		repair_group(w, g);
	if (first && w->n_repairs == before)
		(void)undo_active_commands(w);
}

/* ---- periodic checks of the whole cluster ---- */

static void check_command_timeouts(struct world *w)
{
	const struct core_config *c = &w->s->config;

	for (size_t i = 0; i < w->n_commands; i++) {
		const struct sim_command *t = &w->command[i];
		const struct node *n = &w->node[t->node];
		uint64_t waited;

		if (!t->awaiting_reply || !n->core || node_is_stalled(n) ||
		    n->stalled_local >= t->issued_local)
			continue;
		waited = node_local_time(n, w->now) - t->issued_local;
		if (waited > 17 * c->request_timeout_us + c->stall_timeout_us)
			world_report_violation(w, "N4",
					       "n%u has not answered command %zu for %llu us",
					       n->id, i, (unsigned long long)waited);
	}
}

/*
 * Tracks whether the cluster has recovered within the bound. The recovered state must last for a
 * while, because some damage may not have been detected yet.
 */
static void track_recovery_progress(struct world *w, bool done, const char *reason)
{
	uint64_t bound = recovery_bound(w);
	double fraction;

	if (!done) {
		w->done_since = NEVER;
		if (w->now - w->repair_at > bound)
			world_report_violation(w, "I2", "not recovered within %.6f s: %s",
					       (double)bound / 1e6, reason);
		run_admin_repairs(w);
		return;
	}
	if (w->done_since == NEVER)
		w->done_since = w->now;
	if (w->now - w->done_since < 2 * w->s->config.timeout_us)
		return;
	if (sim_voters_bring_nodes_back(w)) {
		w->repair_at = w->now;
		w->done_since = NEVER;
		return;
	}
	fraction = (double)(w->done_since - w->repair_at) / (double)bound;
	w->recovered = true;
	w->ends_at = w->now + w->s->quiet_us;
	if (fraction > w->stats.worst_recovery) {
		w->stats.worst_recovery = fraction;
		w->stats.worst_seed = w->s->seed;
	}
	sim_trace(w, -1, "recovered after %.6f s, %.2f of the bound",
		  (double)(w->done_since - w->repair_at) / 1e6, fraction);
}

/*
 * Returns how long a cluster that has already recovered may be unhealthy again. Such a relapse has
 * three legitimate causes. A node whose quarantine ends joins late, which may take one view change.
 * In an even split, a restarted node does not renew older leases, which then expire (L8). A node
 * that failed to write the agreed configuration retries after a second, and uses the previous
 * configuration until then.
 */
static uint64_t tolerated_relapse_us(const struct world *w)
{
	uint64_t store = schedule_has_fault(w->s, FAULT_DISK_FAIL) ? USEC_PER_SEC : 0;
	/* A timeout multiplier may still be in force. */
	uint64_t ratio = w->s->operations ? SIM_RATIO_MAX : 1;

	return w->s->config.disk_timeout_us ? recovery_view_change_bound(w)
					    : 4 * ratio * w->s->config.timeout_us + store;
}

/*
 * Returns whether the administrator must act again because a node has returned late. A group that
 * had no eligible node could now run on that node. However, the group needs a command if its newest
 * data is on an absent node, or if it is never placed automatically.
 */
static bool needs_admin_again(const struct world *w)
{
	uint8_t id = world_find_coordinator(w);
	node_mask present = 0;
	struct core_group_info info;

	if (id >= w->n_nodes || !w->node[id].core)
		return false;
	for (unsigned int i = 0; i < w->n_nodes; i++)
		present |= w->node[i].core && !world_is_node_gone(w, i) ? node_bit(i) : 0;
	for (uint16_t g = 0; g < w->s->config.n_groups; g++) {
		core_get_group_info(w->node[id].core, g, local_now(w, &w->node[id]), &info);
		if (sim_volume_is_data_absent(w, g, &info, present) ||
		    info.blocked == GROUP_BLOCK_MANUAL)
			return true;
	}
	return false;
}

/* A command can wait behind a slow disk, and take effect after the faults have ended. */
static bool has_queued_command(const struct world *w)
{
	for (size_t i = 0; i < w->n_commands; i++) {
		const struct node *n = &w->node[w->command[i].node];

		if (w->command[i].awaiting_reply && n->core && w->command[i].run_id == n->run_id &&
		    !world_is_node_gone(w, n->id))
			return true;
	}
	return false;
}

static void check_recovery(struct world *w)
{
	char reason[200] = "";
	bool done = recovery_is_complete(w, reason, sizeof(reason));

	if (done && w->s->operations && ops_find_undo_command(w, &(struct sim_command){0})) {
		(void)snprintf(reason, sizeof(reason), "a command is still in force");
		done = false;
	}
	if (done && sim_hostile_awaits_command(w)) {
		(void)snprintf(reason, sizeof(reason), "no command is accepted");
		done = false;
	}
	w->quarantine_seen = w->quarantine_seen || recovery_quarantined_nodes(w);
	if (!w->recovered) {
		if (done && has_queued_command(w)) {
			(void)snprintf(reason, sizeof(reason), "a command has no reply");
			done = false;
		}
		track_recovery_progress(w, done, reason);
		return;
	}
	if (done)
		w->broken_at = NEVER;
	else if (w->broken_at == NEVER)
		w->broken_at = w->now;
	if (!done && w->now > w->broken_at + tolerated_relapse_us(w)) {
		if (needs_admin_again(w)) {
			w->recovered = false;
			w->repair_at = w->now;
			w->done_since = w->ends_at = NEVER;
			return;
		}
		world_report_violation(w, "I2", "recovered, and again not: %s", reason);
	}
	if (!done) /* extend the run until the outcome is clear */
		w->ends_at = w->now + w->s->quiet_us;
}

static bool is_cluster_undisturbed(const struct world *w)
{
	return !w->sites && w->inv.disruptive_faults == 0 && w->now >= w->changing_until &&
	       w->now >= w->inv.disruption_changed_at + 3 * w->s->config.timeout_us &&
	       (w->faults_over || w->s->loss_permille == 0);
}

void recovery_periodic_check(struct world *w)
{
	const struct core_config *c = &w->s->config;
	char reason[200];

	if (!w->faults_over && w->now >= w->s->faults_end_us) {
		sim_trace(w, -1, "FAULTS END");
		w->faults_over = true; /* this also ends the background packet loss */
		w->inv.disruption_changed_at = w->now;
		w->repair_at = w->now;
		w->broken_at = w->done_since = NEVER;
		fault_end_all(w);
	}
	check_command_timeouts(w);
	ops_fetch_missing_configs(w);
	partitions_check_service(w);
	sim_arbiter_check_service(w);
	sim_qdisk_check_service(w);
	sim_voters_replace_owner(w);
	if (w->on_check)
		w->on_check(w);
	if (w->faults_over)
		check_recovery(w);
	if (!w->steady && is_cluster_undisturbed(w) &&
	    recovery_is_complete(w, reason, sizeof(reason))) {
		w->steady = true;
		sim_trace(w, -1, "calm");
	}
	world_schedule_event(w, w->now + (w->faults_over ? c->interval_us : c->timeout_us / 2),
			     (struct sim_event){.type = SIM_EVENT_CHECK});
}
