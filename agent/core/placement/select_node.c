/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Selects the best node for a group, or explains why it cannot be placed (G5, G8, G10, G11, G13).
 * These are pure queries on the local state; the coordinator acts on them in
 * agent/core/placement/scheduler.c.
 */
#include "agent/core/state.h"

/*
 * The rank penalty for a node that cannot run the whole colocation set. It outweighs all lesser
 * penalties together.
 */
#define RANK_COLOCATION_PENALTY (UINT64_C(4) * (GROUPS_MAX * (PRIORITY_MAX + UINT16_MAX + 1U) + 1U))
#define RANK_RANGE		(2 * RANK_COLOCATION_PENALTY)

/* Whether the preferences of the colocated group `g` count when `group` is placed (M9, M10). */
static bool shares_preferences(const struct core *c, uint16_t group, uint16_t g)
{
	return g == group || c->desired.groups[g].target_state == TARGET_ONLINE;
}

/*
 * Adds the weights of the preference monitors of the group and its colocation set that fail on
 * `node` (M9). A missing result adds 1, except if `runs` says that the group already runs on
 * `node`. A missing result is no reason to move a group.
 */
static unsigned int count_failed_preferences(const struct core *c, uint16_t group,
					     unsigned int node, bool runs)
{
	unsigned int sum = 0;

	colocation_for_each (g, c, group) {
		if (!shares_preferences(c, group, g))
			continue;
		sum += c->groups.entries[g].failed_preferences[node];
		sum += !runs && node_mask_has(c->groups.entries[g].preference_unchecked, node);
	}
	return sum;
}

bool placement_uses_priorities(const struct core *c, uint16_t group)
{
	colocation_for_each (g, c, group)
		if (c->cfg.groups[g].has_priorities && shares_preferences(c, group, g))
			return true;
	return false;
}

/*
 * Returns by how much the score of `node` falls short of the highest possible score (M10). `runs`
 * has the same meaning as for count_failed_preferences().
 */
static unsigned int score_deficit(const struct core *c, uint16_t group, unsigned int node,
				  bool runs)
{
	unsigned int sum = count_failed_preferences(c, group, node, runs);

	colocation_for_each (g, c, group)
		if (c->cfg.groups[g].has_priorities && shares_preferences(c, group, g))
			sum += PRIORITY_MAX - c->cfg.groups[g].priorities[node];
	return sum;
}

/* A lost arbiter, late grants or suspect hardware make a node a worse choice (A24, L21, G100). */
static uint64_t rank_node_without_monitors(const struct core *c, uint16_t group, unsigned int node)
{
	struct connectivity report = connectivity_get_report(c, node);
	bool suspect = c->peers[node].header.system_disk == SYSTEM_DISK_SUSPECT ||
		       c->peers[node].header.hardware >= HARDWARE_ALARMED;

	return (placement_has_unmet_prereq(c, group, node) || report.starved ? RANK_RANGE : 0U) +
	       (colocation_set_fits_node(c, group, node) ? 0U : RANK_COLOCATION_PENALTY) +
	       (exclusion_discourages_node(c, group, node) ? 2U : 0U) +
	       (report.arbiter == ARBITER_REACH_LOST || suspect ? 1U : 0U);
}

/*
 * Returns how suitable `node` is for the group. A lower rank is better. Within one rank, the order
 * of the group's node list decides. A monitor error shares the lowest bit with a lost arbiter, and
 * with a node that is not ready (G120).
 */
static uint64_t rank_node(const struct core *c, uint16_t group, unsigned int node)
{
	bool is_doubtful = node_has_monitor_error(c, node) || c->groups.entries[group].holds[node];

	return (rank_node_without_monitors(c, group, node) | is_doubtful) +
	       UINT64_C(4) * score_deficit(c, group, node, false);
}

/*
 * Returns whether a resource of the group already runs unmanaged on `node` and clients can reach it
 * there. Such a node is preferred, because the resource is adopted without an interruption (G22).
 */
static bool runs_unmanaged_on(const struct core *c, uint16_t group, unsigned int node)
{
	return c->peers[node].groups[group].unmanaged == UNMANAGED_RUNNING &&
	       !placement_has_unmet_prereq(c, group, node);
}

#define LAST_PRIMARY_WAIT_US (10 * USEC_PER_SEC)

/*
 * If the group is being started after a planned stop, returns the last primary of its database, and
 * otherwise NODE_NONE. Only that node has the contents of unlogged tables (U47).
 */
static uint8_t find_primary_before_stop(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];

	if (record->owner != NODE_NONE || record->target != NODE_NONE ||
	    (record->cause != CAUSE_ADMIN && record->cause != CAUSE_LEAVE &&
	     record->cause != CAUSE_NONE))
		return NODE_NONE;
	for (uint8_t v = 0; v < c->cfg.n_volumes; v++)
		if (c->cfg.volumes[v].database && c->cfg.volumes[v].resource != UINT16_MAX &&
		    c->cfg.resources[c->cfg.volumes[v].resource].group == group)
			return c->desired.volumes[v].last_owner;
	return NODE_NONE;
}

bool placement_awaits_last_primary(struct core *c, uint16_t group)
{
	ha_time *until = &c->groups.entries[group].last_primary_due;
	uint8_t node = find_primary_before_stop(c, group);

	if (node != NODE_NONE && node_mask_has(local_hb(c)->installed.members, node) &&
	    !node_is_leaving(c, node) && replicas_unreported_on(c, group, node)) {
		if (!until->us)
			*until = ha_time_add(c->now, LAST_PRIMARY_WAIT_US);
		if (ha_time_reached(*until, c->now))
			return false;
		c->placement.deadline = ha_time_min(c->placement.deadline, *until);
		return true;
	}
	return false;
}

/*
 * Returns the node on which to start the group, or NODE_NONE. The first choice is the target that a
 * request has named, and the second is the best eligible node in the group's list (G5). After a
 * configuration change, the group's previous node ranks first, unless the group is already running
 * unmanaged on another node (C7).
 */
uint8_t placement_select_node(const struct core *c, uint16_t group)
{
	const struct core_group_config *g = &c->cfg.groups[group];
	const struct group_desired *record = &c->desired.groups[group];
	node_mask nodes = ordering_allowed_nodes(c, group);
	uint64_t best_rank = UINT64_MAX;
	uint8_t best = NODE_NONE;

	for (uint8_t i = 0; i < g->n_nodes; i++) {
		uint8_t n = g->nodes[i];
		/*
		 * After a configuration change, prefer the group's previous node. In any case,
		 * avoid a node to which its running colocated groups would have to move.
		 */
		bool ran = n == record->target && record->cause == CAUSE_CONFIG_CHANGE;
		uint64_t r = (ran ? 0 : rank_node(c, group, n)) +
			     (runs_unmanaged_on(c, group, n) ? 0 : RANK_RANGE) +
			     (colocation_set_stays_elsewhere(c, group, n) ? 2 * RANK_RANGE : 0);

		r = 2 * r + !(ran || n == find_primary_before_stop(c, group));

		if (!node_mask_has(nodes, n) || !placement_is_eligible(c, group, n))
			continue;
		if (n == record->target && !ran)
			return n;
		if (r < best_rank) {
			best_rank = r;
			best = n;
		}
	}
	return best;
}

uint8_t placement_select_among(const struct core *c, uint16_t group, node_mask nodes)
{
	const struct core_group_config *g = &c->cfg.groups[group];
	uint8_t best = NODE_NONE;

	for (uint8_t i = 0; i < g->n_nodes; i++) {
		uint8_t n = g->nodes[i];

		/*
		 * A group without `start_same_node` moves even if its colocated groups cannot run
		 * on the new node. Those groups follow only if they can run there.
		 */
		if (node_mask_has(nodes, n) && placement_any_eligible(c, group, node_bit(n)) &&
		    (!g->start_same_node || colocation_set_fits_node(c, group, n)) &&
		    (best == NODE_NONE || rank_node(c, group, n) < rank_node(c, group, best)))
			best = n;
	}
	return best;
}

/*
 * Returns the best node whose score exceeds that of `owner` by more than the stickiness, or
 * NODE_NONE (M10). A node without complete monitor results has no reliable score, so it is skipped.
 */
static uint8_t find_higher_scoring_node(const struct core *c, uint16_t group, uint8_t owner)
{
	node_mask nodes = local_hb(c)->installed.members, better = 0;
	unsigned int n, stickiness = 0, now = score_deficit(c, group, owner, true);

	colocation_for_each (g, c, group) {
		if (!shares_preferences(c, group, g))
			continue;
		stickiness += c->cfg.groups[g].stickiness;
		nodes &= ~c->groups.entries[g].preference_unchecked;
	}
	node_mask_for_each (n, nodes) {
		if (score_deficit(c, group, n, false) + stickiness < now &&
		    rank_node_without_monitors(c, group, n) == 0)
			better |= node_bit(n);
	}
	return better ? placement_select_among(c, group, better) : (uint8_t)NODE_NONE;
}

uint8_t placement_find_preferred_node(const struct core *c, uint16_t group, uint8_t than)
{
	unsigned int n, now = count_failed_preferences(c, group, than, true);
	node_mask better = 0;

	/* If the monitors do not favour the better node, the move is left to G9 (M10). */
	if (now && placement_uses_priorities(c, group)) {
		n = c->cfg.groups[group].failback ? find_higher_scoring_node(c, group, than)
						  : NODE_NONE;
		return n != NODE_NONE && count_failed_preferences(c, group, n, false) < now
			       ? (uint8_t)n
			       : (uint8_t)NODE_NONE;
	}
	node_mask_for_each (n, now ? local_hb(c)->installed.members & ~node_bit(than) : 0) {
		if (count_failed_preferences(c, group, n, false) < now &&
		    colocation_set_fits_node(c, group, n))
			better |= node_bit(n);
	}
	return better ? placement_select_among(c, group, better) : (uint8_t)NODE_NONE;
}

/*
 * Returns a node that precedes the owner in the group's list and has no rank penalty at all, or
 * NODE_NONE (G9). With priorities, the score replaces the list and the monitor errors (M10).
 */
uint8_t placement_find_failback_node(const struct core *c, uint16_t group)
{
	const struct core_group_config *g = &c->cfg.groups[group];
	const struct group_desired *record = &c->desired.groups[group];
	node_mask nodes = ordering_allowed_nodes(c, group);
	uint16_t other;

	if (ordering_start_block(c, group, &other) != GROUP_BLOCK_NONE)
		return NODE_NONE;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		if (c->peers[n].header.hardware >= HARDWARE_RECOVERED || /* G110 */
		    readiness_find_hold(c, group, n).kind)
			nodes &= ~node_bit(n);
	if (placement_uses_priorities(c, group)) {
		uint8_t n = find_higher_scoring_node(c, group, record->owner);

		/* A move that the monitors ask for must wait for their results to settle (M9). */
		if (n == NODE_NONE || !node_mask_has(nodes, n) ||
		    placement_find_preferred_node(c, group, record->owner) != NODE_NONE ||
		    switchover_check_colocated(c, group, node_bit(n)) != SWITCHOVER_SAFE)
			return NODE_NONE;
		return n;
	}
	for (uint8_t i = 0; i < g->n_nodes && g->nodes[i] != record->owner; i++) {
		uint8_t n = g->nodes[i];

		if (node_mask_has(nodes, n) && placement_is_eligible(c, group, n) &&
		    rank_node(c, group, n) == 0 &&
		    switchover_check_colocated(c, group, node_bit(n)) == SWITCHOVER_SAFE)
			return n;
	}
	return NODE_NONE;
}

/* Whether the group's own failures have used up its failover limit. */
static bool is_blocked_by_failover_limit(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];

	return placement_at_failover_limit(c, group) &&
	       (record->cause == CAUSE_FAILURE || record->cause == CAUSE_MONITOR);
}

static bool needs_manual_failover(const struct core *c, uint16_t group)
{
	uint8_t cause = c->desired.groups[group].cause;

	if (!c->cfg.groups[group].failover_manual)
		return false;
	/*
	 * After a ban by a location constraint, the group may restart only on the node where it ran
	 * (M8).
	 */
	if (cause == CAUSE_GATE)
		return placement_select_node(c, group) != c->desired.groups[group].target;
	return cause == CAUSE_FAILOVER || cause == CAUSE_FAILURE || cause == CAUSE_MONITOR;
}

enum group_block placement_blocking_reason(const struct core *c, uint16_t group, uint16_t *ret_for)
{
	*ret_for = UINT16_MAX;
	if (!site_group_may_be_placed(c, group))
		return GROUP_BLOCK_SITE;
	if (config_pause_is_active(c, group) || config_pause_is_outdated(c, group))
		return GROUP_BLOCK_CONFIG_CHANGE;
	/* Nothing starts automatically in maintenance mode (O1). */
	if (group_in_maintenance_mode(c, group) && !c->groups.entries[group].in_transit)
		return GROUP_BLOCK_SUSPENDED;
	if (c->desired.groups[group].failovers == FAILOVERS_HALTED)
		return GROUP_BLOCK_HALTED;
	if (is_blocked_by_failover_limit(c, group))
		return GROUP_BLOCK_LIMIT;
	if (needs_manual_failover(c, group))
		return GROUP_BLOCK_MANUAL;
	if (placement_disk_in_use_nodes(c, group))
		return GROUP_BLOCK_IN_USE;
	enum group_block block = ordering_start_block(c, group, ret_for);
	if (block != GROUP_BLOCK_NONE || placement_select_node(c, group) != NODE_NONE)
		return block;
	if (placement_awaits_unresponsive(c, group))
		return GROUP_BLOCK_UNRESPONSIVE;
	static const enum group_block left_out[] = {GROUP_BLOCK_UNCHECKED, GROUP_BLOCK_EXCLUDED,
						    GROUP_BLOCK_MONITOR_ERROR, GROUP_BLOCK_MISSING,
						    GROUP_BLOCK_DATA};
	for (size_t i = 0; i < sizeof left_out / sizeof *left_out; i++)
		if (placement_nodes_blocked_by(c, group, left_out[i]))
			return left_out[i];
	/*
	 * Report standby nodes as the reason only if the group has not failed anywhere. A group
	 * that has failed must be reported as failed, so that it is retried.
	 */
	if (!node_set_where_group_failed(c, group) &&
	    placement_nodes_blocked_by(c, group, GROUP_BLOCK_STANDBY))
		return GROUP_BLOCK_STANDBY;
	return GROUP_BLOCK_NONE;
}
