/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Which nodes could take a group, and what keeps others from it (rules G5, G11, G16, M8). */
#include "core/internal.h"

static bool is_of(const struct core_exclusion_config *rule, uint16_t group)
{
	return rule->groups[group / 8] & 1U << group % 8;
}

/* The group may use that node, or may still be there. */
static bool stands_on(const struct core *c, uint16_t group, unsigned int node)
{
	return c->desired.groups[group].owner == node ||
	       c->peers[node].groups[group].state != GROUP_OFFLINE;
}

static bool collides(const struct core *c, uint16_t group, unsigned int node, bool absolute)
{
	for (uint8_t i = 0; i < c->cfg.n_exclusions; i++) {
		const struct core_exclusion_config *rule = &c->cfg.exclusions[i];

		if (rule->absolute != absolute || !is_of(rule, group))
			continue;
		for (uint16_t g = 0; g < c->cfg.n_groups; g++)
			if (g != group && is_of(rule, g) && stands_on(c, g, node))
				return true;
	}
	return false;
}

bool exclude_parts(const struct core *c, uint16_t group, uint16_t other)
{
	for (uint8_t i = 0; i < c->cfg.n_exclusions; i++) {
		const struct core_exclusion_config *rule = &c->cfg.exclusions[i];

		if (rule->absolute && is_of(rule, group) && is_of(rule, other))
			return true;
	}
	return false;
}

bool exclude_forbids(const struct core *c, uint16_t group, unsigned int node)
{
	return collides(c, group, node, true);
}

bool exclude_avoids(const struct core *c, uint16_t group, unsigned int node)
{
	return collides(c, group, node, false);
}

bool place_misses_hold(const struct core *c, unsigned int node)
{
	const struct quorum_disk *d = &c->qdisk;

	if (!c->cfg.disk_timeout_us || core_majority(c, own(c)->installed.members))
		return false;
	return is_self(c, node) ? !d->hold_until.us
				: !node_mask_has(d->fresh, node) || !d->seen[node].beat.hold_us;
}

/* The node can get no lease; also since something of its is not proven stopped (rule L8). */
static bool cannot_lease(const struct core *c, unsigned int node)
{
	bool leased = c->peers[node].head.lease_epoch != 0;

	if (place_misses_hold(c, node) || connectivity_lacks_lease(c, node))
		return true;
	for (uint16_t g = 0; !leased && g < c->cfg.n_groups; g++)
		if (c->peers[node].groups[g].state != GROUP_OFFLINE)
			return true;
	return false;
}

bool place_recorded_off(const struct core *c, unsigned int node)
{
	uint64_t incarnation = c->peers[node].head.incarnation;
	unsigned int n;

	/* A pair revokes the record (A13), and a node survives being cut off from storage (X13). */
	if (c->cfg.arbiter || c->cfg.nodes[node].storage_levels || !incarnation)
		return false;
	node_mask_for_each (n, own(c)->installed.members & ~node_bit(node)) {
		if (c->peers[n].fences[node].off == incarnation)
			return true;
	}
	return false;
}

/* A candidate, leaving aside monitors, exclusion rules, and whether its agent stalls (K11). */
static bool able_awake(const struct core *c, uint16_t group, unsigned int node)
{
	return node_mask_has(own(c)->installed.members, node) && c->cfg.nodes[node].hosts &&
	       c->peers[node].head.mode == NODE_MODE_ONLINE && !place_leaves(c, node) &&
	       !place_failed(c, group, node) && !cannot_lease(c, node) &&
	       !place_recorded_off(c, node);
}

static bool able(const struct core *c, uint16_t group, unsigned int node)
{
	return able_awake(c, group, node) && !c->peers[node].stalled;
}

/* A node of the group's list could take it, if that node were not stalled. */
bool place_waits_for_stalled(const struct core *c, uint16_t group)
{
	const struct core_group_config *g = &c->cfg.groups[group];

	for (uint8_t i = 0; i < g->n_nodes; i++)
		if (c->peers[g->nodes[i]].stalled && able_awake(c, group, g->nodes[i]))
			return true;
	return false;
}

/* Rule G16: `node` lacks something that the group needs, so a start would fail there. */
static bool misses(const struct core *c, uint16_t group, unsigned int node)
{
	return c->peers[node].groups[group].obstacle == OBSTACLE_MISSING;
}

static bool is_in_use(const struct core *c, uint16_t group, unsigned int node)
{
	return c->peers[node].groups[group].obstacle == OBSTACLE_IN_USE;
}

node_mask place_in_use(const struct core *c, uint16_t group)
{
	node_mask mask = 0;
	unsigned int n;

	node_mask_for_each (n, core_all(c)) {
		if ((is_self(c, n) || c->peers[n].heard) && is_in_use(c, group, n))
			mask |= node_bit(n);
	}
	return mask;
}

bool place_barred(const struct core *c, uint16_t group, unsigned int node)
{
	return misses(c, group, node) || place_in_use(c, group) ||
	       c->peers[node].groups[group].obstacle == OBSTACLE_LINK;
}

bool place_listed(const struct core *c, uint16_t group, unsigned int node)
{
	const struct core_group_config *g = &c->cfg.groups[group];

	for (uint8_t i = 0; i < g->n_nodes; i++)
		if (g->nodes[i] == node)
			return true;
	return false;
}

bool place_unfit(const struct core *c, uint16_t group, unsigned int node)
{
	return monitor_critical_error(c, node) ||
	       node_mask_has(c->groups.entries[group].shut, node);
}

static bool unchecked(const struct core *c, uint16_t group, unsigned int node)
{
	return node_mask_has(c->groups.entries[group].unchecked, node) ||
	       copies_unknown(c, group, node);
}

bool place_candidate(const struct core *c, uint16_t group, unsigned int node)
{
	return able(c, group, node) && !place_unfit(c, group, node) && !unchecked(c, group, node) &&
	       !exclude_forbids(c, group, node) && !misses(c, group, node) &&
	       !place_in_use(c, group) && copies_complete(c, group, node);
}

bool place_possible(const struct core *c, uint16_t group, node_mask nodes)
{
	const struct core_group_config *g = &c->cfg.groups[group];

	for (uint8_t i = 0; i < g->n_nodes; i++)
		if (node_mask_has(nodes, g->nodes[i]) && place_candidate(c, group, g->nodes[i]) &&
		    !place_barred(c, group, g->nodes[i]))
			return true;
	return false;
}

node_mask place_left_out(const struct core *c, uint16_t group, enum group_block block)
{
	const struct core_group_config *g = &c->cfg.groups[group];
	node_mask mask = 0;

	if (block == GROUP_BLOCK_IN_USE)
		return place_in_use(c, group);
	for (uint8_t i = 0; i < g->n_nodes; i++) {
		uint8_t n = g->nodes[i];
		bool out = block == GROUP_BLOCK_EXCLUDED    ? exclude_forbids(c, group, n)
			   : block == GROUP_BLOCK_MISSING   ? misses(c, group, n)
			   : block == GROUP_BLOCK_UNCHECKED ? unchecked(c, group, n)
			   : block == GROUP_BLOCK_DATA	    ? !copies_complete(c, group, n)
							    : place_unfit(c, group, n);

		if (able(c, group, n) && out)
			mask |= node_bit(n);
	}
	return mask;
}

bool place_worn_out(const struct core *c, uint16_t group)
{
	uint8_t limit = c->cfg.groups[group].failover_limit;

	return limit && c->desired.groups[group].failovers >= limit;
}

/*
 * A resource that was to be stopped alone does not show in the state of its group (G12). Alone,
 * this node asks whether an address is still answered for (A5).
 */
static bool stop_failed_on(const struct core *c, uint16_t group, unsigned int node)
{
	const struct group *g = &c->groups.entries[group];
	bool asks = alone_in_view(c);

	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->peers[node].resources[i].state == RESOURCE_STOP_FAILED &&
		    !(asks && c->cfg.resources[i].address))
			return true;
	return !asks && c->peers[node].groups[group].state == GROUP_STOP_FAILED;
}

/*
 * Rule Q6: the group is nothing but floating IPs, and the kernel of `node` answers for none. Not if
 * the node has told that only its agent enforces the lease, or of an obstacle that may hide that.
 */
static bool is_dark(const struct core *c, uint16_t group, unsigned int node)
{
	const struct group *g = &c->groups.entries[group];
	const struct group_actual *told = &c->peers[node].groups[group];

	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (!c->cfg.resources[i].address)
			return false;
	return place_is_dark(c, node) && told->state != GROUP_UNKNOWN &&
	       told->obstacle == OBSTACLE_NONE;
}

/* Rules Q4, G30: absent `node` has told that the group did not stop there, or that somebody else
 * uses the group's disk, and is not known to be off. */
static bool is_stuck(const struct core *c, uint16_t group, unsigned int node)
{
	ha_time at;

	return (stop_failed_on(c, group, node) || is_in_use(c, group, node)) &&
	       !proof_is_off(place_proof(c, node, &at));
}

uint8_t place_may_run_on(const struct core *c, uint16_t group, node_mask unproven)
{
	uint8_t found = NODE_NONE;
	unsigned int a;

	node_mask_for_each (a, unproven)
		found = is_dark(c, group, a) ? found : (uint8_t)a;
	if (found != NODE_NONE)
		return found;
	node_mask_for_each (a, core_all(c) & ~own(c)->installed.members) {
		if (is_stuck(c, group, a))
			return (uint8_t)a;
	}
	return NODE_NONE;
}
