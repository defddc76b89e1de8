/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Decides which nodes are eligible to run a group, and why the others are not (G5, G11, G16, M8).
 */
#include "agent/core/state.h"

static bool exclusion_includes_group(const struct core_exclusion_config *rule, uint16_t group)
{
	return rule->groups[group / 8] & 1U << group % 8;
}

/* Whether the group is assigned to the node, or may still be running there. */
static bool group_occupies_node(const struct core *c, uint16_t group, unsigned int node)
{
	return c->desired.groups[group].owner == node ||
	       c->peers[node].groups[group].state != GROUP_OFFLINE;
}

static bool violates_exclusion(const struct core *c, uint16_t group, unsigned int node,
			       bool absolute)
{
	for (uint8_t i = 0; i < c->cfg.n_exclusions; i++) {
		const struct core_exclusion_config *rule = &c->cfg.exclusions[i];

		if (rule->absolute != absolute || !exclusion_includes_group(rule, group))
			continue;
		for (uint16_t g = 0; g < c->cfg.n_groups; g++)
			if (g != group && exclusion_includes_group(rule, g) &&
			    group_occupies_node(c, g, node))
				return true;
	}
	return false;
}

bool exclusion_separates_groups(const struct core *c, uint16_t group, uint16_t other)
{
	for (uint8_t i = 0; i < c->cfg.n_exclusions; i++) {
		const struct core_exclusion_config *rule = &c->cfg.exclusions[i];

		if (rule->absolute && exclusion_includes_group(rule, group) &&
		    exclusion_includes_group(rule, other))
			return true;
	}
	return false;
}

bool exclusion_forbids_node(const struct core *c, uint16_t group, unsigned int node)
{
	return violates_exclusion(c, group, node, true);
}

bool exclusion_discourages_node(const struct core *c, uint16_t group, unsigned int node)
{
	return violates_exclusion(c, group, node, false);
}

bool placement_lacks_disk_lock(const struct core *c, unsigned int node)
{
	const struct quorum_disk *d = &c->qdisk;

	if (!c->cfg.disk_timeout_us || votes_is_majority(c, local_hb(c)->installed.members))
		return false;
	return is_self(c, node) ? !d->lock_until.us
				: !node_mask_has(d->writers, node) || !d->seen[node].slot.lock_us;
}

bool placement_stops_delay_lease(const struct core *c, unsigned int node)
{
	for (uint16_t g = 0; !c->peers[node].header.lease_epoch && g < c->cfg.n_groups; g++) {
		uint8_t state = c->peers[node].groups[g].state;

		if ((state != GROUP_OFFLINE &&
		     (state != GROUP_PARKED || c->desired.groups[g].owner != node)) ||
		    node_stops_released_group(c, g, node))
			return true;
	}
	return false;
}

/*
 * Returns whether `node` cannot acquire a lease: it lacks the quorum disk lock, its network is too
 * slow, or it has lost its lease and has not stopped all groups yet (L8).
 */
static bool node_cannot_get_lease(const struct core *c, unsigned int node)
{
	return placement_lacks_disk_lock(c, node) || connectivity_lacks_lease(c, node) ||
	       placement_stops_delay_lease(c, node);
}

bool placement_is_recorded_off(const struct core *c, unsigned int node)
{
	uint64_t incarnation = c->peers[node].header.incarnation;

	/* With an arbiter, any heartbeat ends the confirmation (A13). */
	return !c->cfg.arbiter && incarnation && c->peers[node].fenced_incarnation == incarnation;
}

/*
 * Whether the node could run the group, ignoring monitors, exclusion rules and an unresponsive
 * daemon (K11).
 */
static bool is_available_if_responsive(const struct core *c, uint16_t group, unsigned int node)
{
	return node_mask_has(local_hb(c)->installed.members, node) && c->cfg.nodes[node].hosts &&
	       c->peers[node].header.mode == NODE_MODE_ONLINE && !node_is_leaving(c, node) &&
	       !node_has_failed_group(c, group, node) && !node_cannot_get_lease(c, node) &&
	       !placement_is_recorded_off(c, node) && !node_is_out_of_service(c, node);
}

static bool is_node_available(const struct core *c, uint16_t group, unsigned int node)
{
	return is_available_if_responsive(c, group, node) && !c->peers[node].unresponsive;
}

/* Whether some node in the group's node list is ineligible only because its daemon is
 * unresponsive. */
bool placement_awaits_unresponsive(const struct core *c, uint16_t group)
{
	const struct core_group_config *g = &c->cfg.groups[group];

	for (uint8_t i = 0; i < g->n_nodes; i++)
		if (c->peers[g->nodes[i]].unresponsive &&
		    is_available_if_responsive(c, group, g->nodes[i]))
			return true;
	return false;
}

/* Whether `node` lacks something that the group needs, so that a start would fail there (G16). */
static bool lacks_prerequisite(const struct core *c, uint16_t group, unsigned int node)
{
	return c->peers[node].groups[group].unmet_prereq == PREREQ_MISSING;
}

static bool is_disk_used_externally(const struct core *c, uint16_t group, unsigned int node)
{
	return c->peers[node].groups[group].unmet_prereq == PREREQ_DISK_IN_USE;
}

node_mask placement_disk_in_use_nodes(const struct core *c, uint16_t group)
{
	node_mask mask = 0;
	unsigned int n;

	node_mask_for_each (n, votes_all_nodes(c)) {
		if (is_disk_used_externally(c, group, n) &&
		    (is_self(c, n) || c->peers[n].reachable))
			mask |= node_bit(n);
	}
	return mask;
}

bool placement_has_failed_probe(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];
	bool probing = false;
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members)
		probing |= c->peers[n].groups[group].unmanaged == UNMANAGED_PROBING;
	for (uint16_t i = g->first; probing && i < g->first + g->n; i++)
		if (core_get_failed_probes(c, i))
			return true;
	return false;
}

bool placement_has_unmet_prereq(const struct core *c, uint16_t group, unsigned int node)
{
	return lacks_prerequisite(c, group, node) || placement_disk_in_use_nodes(c, group) ||
	       c->peers[node].groups[group].unmet_prereq == PREREQ_NO_LINK ||
	       node_has_failed_system_disk(c, node);
}

bool placement_group_lists_node(const struct core *c, uint16_t group, unsigned int node)
{
	const struct core_group_config *g = &c->cfg.groups[group];

	for (uint8_t i = 0; i < g->n_nodes; i++)
		if (g->nodes[i] == node)
			return true;
	return false;
}

bool placement_is_banned_by_monitor(const struct core *c, uint16_t group, unsigned int node)
{
	return node_has_critical_error(c, node) ||
	       node_mask_has(c->groups.entries[group].banned_on, node);
}

static bool has_pending_checks(const struct core *c, uint16_t group, unsigned int node)
{
	return node_mask_has(c->groups.entries[group].unchecked, node) ||
	       replicas_unreported_on(c, group, node);
}

static bool can_run_group(const struct core *c, uint16_t group, unsigned int node)
{
	return is_node_available(c, group, node) &&
	       !placement_is_banned_by_monitor(c, group, node) &&
	       !has_pending_checks(c, group, node) && !exclusion_forbids_node(c, group, node) &&
	       !lacks_prerequisite(c, group, node) && !placement_disk_in_use_nodes(c, group) &&
	       replicas_up_to_date_on(c, group, node);
}

bool placement_lacks_standby(const struct core *c, uint16_t group, unsigned int node)
{
	const struct core_group_config *g = &c->cfg.groups[group];
	node_mask available = 0, wanted;

	if (!g->standby_of)
		return false;
	for (uint8_t i = 0; i < g->n_nodes; i++)
		if (can_run_group(c, group, g->nodes[i]))
			available |= node_bit(g->nodes[i]);
	wanted = database_nodes_for_readers(c, group, available);
	return wanted && !node_mask_has(wanted, node);
}

bool placement_is_eligible(const struct core *c, uint16_t group, unsigned int node)
{
	return can_run_group(c, group, node) && !placement_lacks_standby(c, group, node);
}

bool placement_any_eligible(const struct core *c, uint16_t group, node_mask nodes)
{
	const struct core_group_config *g = &c->cfg.groups[group];

	for (uint8_t i = 0; i < g->n_nodes; i++)
		if (node_mask_has(nodes, g->nodes[i]) &&
		    placement_is_eligible(c, group, g->nodes[i]) &&
		    !placement_has_unmet_prereq(c, group, g->nodes[i]))
			return true;
	return false;
}

node_mask placement_nodes_blocked_by(const struct core *c, uint16_t group, enum group_block block)
{
	const struct core_group_config *g = &c->cfg.groups[group];
	node_mask mask = 0;

	if (block == GROUP_BLOCK_IN_USE)
		return placement_disk_in_use_nodes(c, group);
	for (uint8_t i = 0; i < g->n_nodes; i++) {
		uint8_t n = g->nodes[i];
		bool out = block == GROUP_BLOCK_EXCLUDED    ? exclusion_forbids_node(c, group, n)
			   : block == GROUP_BLOCK_MISSING   ? lacks_prerequisite(c, group, n)
			   : block == GROUP_BLOCK_UNCHECKED ? has_pending_checks(c, group, n)
			   : block == GROUP_BLOCK_DATA
				   ? !replicas_up_to_date_on(c, group, n)
				   : placement_is_banned_by_monitor(c, group, n);

		if (block == GROUP_BLOCK_STANDBY
			    ? node_mask_has(local_hb(c)->installed.members, n) &&
				      node_is_out_of_service(c, n)
			    : is_node_available(c, group, n) && out)
			mask |= node_bit(n);
	}
	return mask;
}

bool placement_at_failover_limit(const struct core *c, uint16_t group)
{
	uint8_t limit = c->cfg.groups[group].failover_limit;

	return limit && c->desired.groups[group].failovers >= limit;
}

/*
 * Returns whether the group or one of its resources has failed to stop on `node`. The failed stop
 * of a single resource does not show in the group's state (G12). In a single-node view with an
 * arbiter, floating IPs are exempt, because this node checks by ARP or ND whether the addresses are
 * still in use (A5).
 */
bool placement_stop_failed_on(const struct core *c, uint16_t group, unsigned int node)
{
	const struct group *g = &c->groups.entries[group];
	bool probes_addresses = arbiter_in_single_node_view(c);

	if (c->cfg.groups[group].lease_suffices && node_stops_released_group(c, group, node))
		return false;
	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->peers[node].resources[i].state == RESOURCE_STOP_FAILED &&
		    !(probes_addresses && c->cfg.resources[i].address))
			return true;
	return !probes_addresses && c->peers[node].groups[group].state == GROUP_STOP_FAILED;
}

/*
 * Returns whether the group consists only of floating IPs, and the BPF filter of `node` blocks them
 * all (Q6). A missing filter is reported as an unmet prerequisite. Since a node reports only one
 * unmet prerequisite, any unmet prerequisite makes the result false.
 */
static bool are_group_fips_blocked(const struct core *c, uint16_t group, unsigned int node)
{
	const struct group *g = &c->groups.entries[group];
	const struct group_observed *observed = &c->peers[node].groups[group];

	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (!c->cfg.resources[i].address)
			return false;
	return down_fips_are_blocked(c, node) && observed->state != GROUP_UNKNOWN &&
	       observed->unmet_prereq == PREREQ_OK;
}

/*
 * Whether the watchdog of the absent `node` has reset it by the time that its lease counts as
 * expired. The watchdog is not fed while a group has failed to stop (W2, W3). An unmet prerequisite
 * may hide that the watchdog has failed (W6), and a later heartbeat shows that it did not fire.
 */
static bool was_reset_by_watchdog(const struct core *c, uint16_t group, unsigned int node)
{
	const struct peer *p = &c->peers[node];

	return c->cfg.groups[group].needs_watchdog && placement_group_lists_node(c, group, node) &&
	       p->groups[group].unmet_prereq < PREREQ_LEASE_UNENFORCED && !p->reachable &&
	       ha_time_before(p->header_received, p->grant_expiry);
}

/*
 * Whether the absent `node` has reported a failed stop of the group or an external use of its disk,
 * or may run the group with a leak, and is not known to be off (Q4, Q7, G30).
 */
static bool may_be_stuck_on_absent_node(const struct core *c, uint16_t group, unsigned int node)
{
	enum down_confirmation confirmation;
	ha_time at;

	if (!placement_stop_failed_on(c, group, node) && !is_disk_used_externally(c, group, node) &&
	    record_get_leak_node(&c->desired.groups[group]) != node)
		return false;
	confirmation = down_get_confirmation(c, node, &at);
	return !down_implies_stopped(confirmation) &&
	       !(confirmation == DOWN_LEASE_EXPIRED && was_reset_by_watchdog(c, group, node));
}

uint8_t placement_find_blocking_absentee(const struct core *c, uint16_t group,
					 node_mask unconfirmed)
{
	uint8_t found = NODE_NONE;
	unsigned int a;

	node_mask_for_each (a, unconfirmed)
		found = are_group_fips_blocked(c, group, a) ? found : (uint8_t)a;
	if (found != NODE_NONE)
		return found;
	node_mask outlasting = down_nodes_outlasting_lease(c, group);
	node_mask_for_each (a, votes_all_nodes(c) & ~local_hb(c)->installed.members) {
		if (node_mask_has(outlasting, a) || may_be_stuck_on_absent_node(c, group, a))
			return (uint8_t)a;
	}
	return NODE_NONE;
}

/*
 * Returns whether two heartbeat intervals have passed since member `n` changed its configuration.
 * The member needs that time to report that it is checking whether newly configured resources are
 * already running (G22).
 */
static bool had_time_to_report_unmanaged(struct core *c, unsigned int n)
{
	ha_time at = ha_time_add(c->peers[n].objects_differ_since, 2 * c->cfg.interval_us);

	if (ha_time_reached(at, c->now))
		return true;
	c->placement.deadline = ha_time_min(c->placement.deadline, at);
	return false;
}

bool placement_members_in_sync(struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members) {
		if (!node_has_accepted_view(c, n) || !had_time_to_report_unmanaged(c, n))
			return false;
		if (is_self(c, n))
			continue;
		/* The member's indexes may refer to other groups (C3). */
		if (!node_has_same_objects(c, n))
			return false;
		if (c->peers[n].header.desired_digest != local_hb(c)->desired_digest ||
		    !records_peer_is_complete(c, n))
			return false;
	}
	return true;
}
