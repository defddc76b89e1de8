/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Basic queries about this node and its peers, which all other files of the core use. */
#include "agent/core/state.h"

void core_init_local_header(struct core *c)
{
	struct heartbeat_header *h = local_hb(c);

	h->node = c->self;
	h->n_peers = h->n_replies = c->cfg.n_nodes;
	h->config_hash = c->cfg.config_hash;
	h->safety_hash = c->cfg.safety_hash;
	h->objects_hash = c->cfg.objects_hash;
	c->peers[c->self].verified = true;
}

bool node_is_leaving(const struct core *c, unsigned int node)
{
	const struct node_desired *record = &c->desired.nodes[node];
	uint64_t incarnation = c->peers[node].header.incarnation;
	uint8_t mode = c->peers[node].header.mode;

	return mode == NODE_MODE_STOPPING || mode == NODE_MODE_STOPPED ||
	       (record->version.epoch && record->incarnation == incarnation &&
		record->target_state == TARGET_OFFLINE);
}

/*
 * Returns whether `node` holds the reboot lock. A node holds the lock from its request to leave
 * until it is back online (O6).
 */
bool node_has_reboot_lock(const struct core *c, unsigned int node)
{
	const struct node_desired *record = &c->desired.nodes[node];
	const struct peer *p = &c->peers[node];
	bool back = node_mask_has(local_hb(c)->installed.members, node) && !p->unresponsive &&
		    p->header.mode == NODE_MODE_ONLINE && !node_is_leaving(c, node);

	return record->version.epoch && record->target_state == TARGET_OFFLINE && !back;
}

node_mask node_set_staying_without(const struct core *c, unsigned int node)
{
	node_mask staying = 0;
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members & ~node_bit(node))
		if ((is_self(c, n) || (c->peers[n].reachable && !c->peers[n].mismatch)) &&
		    !node_is_leaving(c, n))
			staying |= node_bit(n);
	return staying;
}

bool node_has_failed_group(const struct core *c, uint16_t group, unsigned int node)
{
	return c->peers[node].groups[group].failed_attempt == c->desired.groups[group].attempt;
}

node_mask node_set_where_group_failed(const struct core *c, uint16_t group)
{
	node_mask mask = 0;
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members)
		mask |= node_has_failed_group(c, group, n) ? node_bit(n) : 0;
	return mask;
}

bool node_gave_up_group_start(const struct core *c, uint16_t group, unsigned int node)
{
	const struct group *g = &c->groups.entries[group];

	if (c->peers[node].groups[group].state != GROUP_STARTING)
		return false;
	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		const struct resource_observed *r = &c->peers[node].resources[i];

		if (r->state == RESOURCE_START_FAILED &&
		    r->failures > c->cfg.resources[i].start_retries)
			return true;
	}
	return false;
}

uint16_t node_find_failed_resource(const struct core *c, uint16_t group, unsigned int node)
{
	const struct group *g = &c->groups.entries[group];

	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->peers[node].resources[i].state != RESOURCE_ONLINE &&
		    c->peers[node].resources[i].failures)
			return i;
	return UINT16_MAX;
}

bool node_serves_group_partly(const struct core *c, uint16_t group, unsigned int node)
{
	const struct group *g = &c->groups.entries[group];
	bool works[RESOURCES_MAX] = {false}, serves = false;

	if (c->peers[node].groups[group].state != GROUP_STARTING)
		return false;
	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		const struct core_resource_config *cfg = &c->cfg.resources[i];

		works[i] = c->peers[node].resources[i].state == RESOURCE_ONLINE;
		for (uint8_t d = 0; d < cfg->n_deps; d++)
			works[i] &= works[cfg->deps[d]];
		if (cfg->address && !works[i])
			return false;
		serves |= works[i] && cfg->purpose == PURPOSE_SERVICE;
	}
	return serves && node_find_failed_resource(c, group, node) != UINT16_MAX;
}

bool node_has_same_objects(const struct core *c, unsigned int node)
{
	return !c->peers[node].mismatch && !c->peers[node].objects_differ;
}

bool node_has_accepted_view(const struct core *c, unsigned int node)
{
	return local_hb(c)->installed.epoch && c->peers[node].verified &&
	       view_equal(&c->peers[node].header.accepted, &local_hb(c)->installed);
}

enum resource_state core_get_resource_state(const struct core *c, uint16_t resource, uint8_t node)
{
	const struct resource *r = &c->groups.resources[resource];

	if (!is_self(c, node))
		return c->peers[node].resources[resource].state;
	if (r->state == RESOURCE_OFFLINE && r->probe_failed)
		return RESOURCE_UNKNOWN;
	return r->state == RESOURCE_OFFLINE && r->standby ? RESOURCE_STANDBY : r->state;
}

node_mask core_get_failed_probes(const struct core *c, uint16_t resource)
{
	uint16_t group = c->cfg.resources[resource].group;
	node_mask found = 0;
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members) {
		if (c->peers[n].groups[group].state == GROUP_OFFLINE &&
		    c->peers[n].resources[resource].state == RESOURCE_UNKNOWN)
			found |= node_bit(n);
	}
	return found;
}

/*
 * Returns how long the granting node must wait until a grant of `lease_us` has certainly expired.
 * The wait starts at the receipt of the heartbeat that the grant answers, and includes clock drift
 * and `lease_margin` (L4).
 */
uint64_t lease_expiry_wait_us(const struct core *c, uint64_t lease_us)
{
	return lease_us + lease_us / 1000000 * c->cfg.drift_ppm +
	       lease_us % 1000000 * c->cfg.drift_ppm / 1000000 + 1 + c->cfg.lease_margin_us;
}

uint64_t lease_exclusion_epoch(const struct core *c, unsigned int node)
{
	/*
	 * With an arbiter, both nodes may run in separate views, so neither excludes the other
	 * (A4).
	 */
	return c->cfg.arbiter ? 0 : c->peers[node].excluded;
}

bool core_group_is_parked(const struct core *c, uint16_t group)
{
	return group_is_parked(&c->groups.entries[group]);
}

bool node_stops_released_group(const struct core *c, uint16_t group, unsigned int node)
{
	const struct group *g = &c->groups.entries[group];

	if (c->peers[node].groups[group].state != GROUP_OFFLINE)
		return false;
	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->peers[node].resources[i].state == RESOURCE_STOPPING ||
		    c->peers[node].resources[i].state == RESOURCE_STOP_FAILED)
			return true;
	return false;
}

bool node_has_active_groups(const struct core *c, unsigned int node)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		uint8_t state = c->peers[node].groups[g].state;

		if (state != GROUP_OFFLINE && state != GROUP_STOP_FAILED)
			return true;
	}
	return false;
}

bool node_local_groups_offline(const struct core *c)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (c->groups.entries[g].state != GROUP_OFFLINE)
			return false;
	return true;
}

/* Whether this node runs no resources and cannot start any until it joins another view (Q5). */
bool node_local_holds_nothing(const struct core *c)
{
	for (uint16_t i = 0; i < c->cfg.n_resources; i++)
		if (c->groups.resources[i].state != RESOURCE_OFFLINE)
			return false;
	return !c->lease.valid && node_local_groups_offline(c);
}

bool node_has_critical_error(const struct core *c, unsigned int node)
{
	return node_mask_has(c->monitors.critical_on, node);
}

bool node_has_monitor_error(const struct core *c, unsigned int node)
{
	return node_mask_has(c->monitors.error_on, node);
}

bool node_has_failed_system_disk(const struct core *c, unsigned int node)
{
	return c->peers[node].header.system_disk == SYSTEM_DISK_FAILED;
}

bool core_may_write_records(const struct core *c)
{
	return is_coordinator(c) && node_has_accepted_view(c, c->self) && c->desired.recommitted &&
	       !arbiter_is_view_superseded(c, &local_hb(c)->installed);
}

bool core_in_maintenance_mode(const struct core *c)
{
	return c->desired.cluster.mode == CLUSTER_SUSPENDED;
}

bool group_has_maintenance_flag(const struct core *c, uint16_t group)
{
	colocation_for_each (g, c, group)
		if (c->desired.groups[g].maintenance)
			return true;
	return false;
}

bool group_in_maintenance_mode(const struct core *c, uint16_t group)
{
	uint8_t owner = c->desired.groups[group].owner;

	return core_in_maintenance_mode(c) || group_has_maintenance_flag(c, group) ||
	       (node_mask_has(local_hb(c)->installed.members, owner) &&
		c->desired.nodes[owner].maintenance);
}

bool node_owns_group_in_maintenance(const struct core *c, unsigned int node)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (c->desired.groups[g].owner == node && group_in_maintenance_mode(c, g))
			return true;
	return false;
}

bool node_is_out_of_service(const struct core *c, unsigned int node)
{
	return c->desired.nodes[node].standby || c->desired.nodes[node].maintenance;
}

bool node_is_draining(const struct core *c, unsigned int node)
{
	return node_is_leaving(c, node) || c->desired.nodes[node].standby;
}

bool core_has_unresponsive_member(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members) {
		if (c->peers[n].unresponsive)
			return true;
	}
	return false;
}

/*
 * Returns the nodes that `n` reports as reachable. A node is left out if `n` and this node disagree
 * on its incarnation, because one of them has then missed a restart.
 */
static node_mask peers_reachable_from(const struct core *c, unsigned int n)
{
	const struct heartbeat_header *h = &c->peers[n].header;
	node_mask mask = 0;
	unsigned int m;

	node_mask_for_each (m, votes_all_nodes(c) & ~node_bit(n)) {
		uint64_t known = c->peers[m].header.incarnation;

		if (h->peer[m].reachable && h->peer[m].incarnation == known)
			mask |= node_bit(m);
	}
	return mask;
}

void view_update_reachability(struct core *c, uint8_t node, bool restarted)
{
	unsigned int n;

	node_mask_for_each (n, restarted ? votes_all_nodes(c) & ~node_bit(c->self) : node_bit(node))
		c->membership.reachable_from[n] = peers_reachable_from(c, n);
}

node_mask view_newest_members(const struct core *c)
{
	struct view newest = local_hb(c)->installed;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		const struct peer *p = &c->peers[n];

		if (p->reachable && !p->mismatch && !is_keyless(c, n) &&
		    p->header.installed.epoch > newest.epoch)
			newest = p->header.installed;
	}
	return newest.members;
}

/* Returns the newest incarnation of `n` that is known from any source, or 0 (X7, X11). */
uint64_t node_newest_known_incarnation(const struct core *c, unsigned int n)
{
	uint64_t newest = c->peers[n].echo_incarnation;

	for (uint8_t b = 0; b < c->cfg.n_nodes; b++) {
		const struct peer *p = &c->peers[b];

		if (b != n && !is_self(c, b) && p->verified &&
		    p->header.peer[n].incarnation > newest)
			newest = p->header.peer[n].incarnation;
	}
	if (c->desired.nodes[n].version.epoch && c->desired.nodes[n].incarnation > newest)
		newest = c->desired.nodes[n].incarnation;
	if (c->qdisk.seen[n].slot.incarnation > newest)
		newest = c->qdisk.seen[n].slot.incarnation;
	return newest;
}
