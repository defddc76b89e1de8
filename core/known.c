/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What this node knows of itself and of its peers: questions that all others ask. */
#include "core/internal.h"

void core_identify(struct core *c)
{
	struct vector_head *h = own(c);

	h->node = c->self;
	h->n_peers = h->n_answers = c->cfg.n_nodes;
	h->config_hash = c->cfg.config_hash;
	h->safety_hash = c->cfg.safety_hash;
	h->objects_hash = c->cfg.objects_hash;
	c->peers[c->self].verified = true;
}

bool place_leaves(const struct core *c, unsigned int node)
{
	const struct node_intent *row = &c->desired.nodes[node];
	uint64_t incarnation = c->peers[node].head.incarnation;
	uint8_t mode = c->peers[node].head.mode;

	return mode == NODE_MODE_STOPPING || mode == NODE_MODE_STOPPED ||
	       (row->version.epoch && row->incarnation == incarnation &&
		row->wanted == WANTED_OFFLINE);
}

/* Rule O6: it was told to leave, and is not back. */
bool place_has_permit(const struct core *c, unsigned int node)
{
	const struct node_intent *row = &c->desired.nodes[node];
	const struct peer *p = &c->peers[node];
	bool back = node_mask_has(own(c)->installed.members, node) && !p->stalled &&
		    p->head.mode == NODE_MODE_ONLINE && !place_leaves(c, node);

	return row->version.epoch && row->wanted == WANTED_OFFLINE && !back;
}

bool place_failed(const struct core *c, uint16_t group, unsigned int node)
{
	return c->peers[node].groups[group].failed_attempt == c->desired.groups[group].attempt;
}

node_mask place_failed_on(const struct core *c, uint16_t group)
{
	node_mask mask = 0;
	unsigned int n;

	node_mask_for_each (n, own(c)->installed.members)
		mask |= place_failed(c, group, n) ? node_bit(n) : 0;
	return mask;
}

/* Rule G14: a start has failed there for good, and the group stays as it is. */
bool place_gave_up(const struct core *c, uint16_t group, unsigned int node)
{
	const struct group *g = &c->groups.entries[group];

	if (c->peers[node].groups[group].state != GROUP_STARTING)
		return false;
	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		const struct resource_actual *r = &c->peers[node].resources[i];

		if (r->state == RESOURCE_START_FAILED &&
		    r->failures > c->cfg.resources[i].start_retries)
			return true;
	}
	return false;
}

bool core_same_objects(const struct core *c, unsigned int node)
{
	return !c->peers[node].mismatch && !c->peers[node].objects_differ;
}

bool core_settled(const struct core *c, unsigned int node)
{
	return own(c)->installed.epoch && c->peers[node].verified &&
	       view_equal(&c->peers[node].head.accepted, &own(c)->installed);
}

enum resource_state core_resource_state(const struct core *c, uint16_t resource, uint8_t node)
{
	const struct resource *r = &c->groups.resources[resource];

	if (!is_self(c, node))
		return c->peers[node].resources[resource].state;
	return r->state == RESOURCE_OFFLINE && r->standby ? RESOURCE_STANDBY : r->state;
}

/* Rule L4: from the receipt of the newest granted stamp until the grant has surely run out. */
uint64_t lease_clear_us(const struct core *c, uint64_t lease_us)
{
	return lease_us + lease_us / 1000000 * c->cfg.drift_ppm +
	       lease_us % 1000000 * c->cfg.drift_ppm / 1000000 + 1 + c->cfg.lease_margin_us;
}

uint64_t lease_excluded(const struct core *c, unsigned int node)
{
	return c->cfg.arbiter ? 0 : c->peers[node].excluded; /* rule A4 */
}

bool mode_holds_nothing(const struct core *c)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (c->groups.entries[g].state != GROUP_OFFLINE)
			return false;
	return true;
}

/* Rule Q5: nothing here serves anybody, nor will before another view. */
bool mode_is_empty(const struct core *c)
{
	for (uint16_t i = 0; i < c->cfg.n_resources; i++)
		if (c->groups.resources[i].state != RESOURCE_OFFLINE)
			return false;
	return !c->lease.valid && mode_holds_nothing(c);
}

bool monitor_critical_error(const struct core *c, unsigned int node)
{
	return node_mask_has(c->monitors.critical_on, node);
}

bool monitor_any_error(const struct core *c, unsigned int node)
{
	return node_mask_has(c->monitors.error_on, node);
}

bool core_decides(const struct core *c)
{
	return is_coordinator(c) && core_settled(c, c->self) && c->desired.recommitted &&
	       !alone_is_overtaken(c, &own(c)->installed);
}

bool core_suspended(const struct core *c)
{
	return c->desired.cluster.mode == CLUSTER_SUSPENDED;
}

bool core_any_stalled(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, own(c)->installed.members) {
		if (c->peers[n].stalled)
			return true;
	}
	return false;
}

/* Whom node `n` hears, by its newest vector, in the incarnation we know. */
static node_mask hears(const struct core *c, unsigned int n)
{
	const struct vector_head *h = &c->peers[n].head;
	node_mask mask = 0;
	unsigned int m;

	node_mask_for_each (m, core_all(c) & ~node_bit(n)) {
		uint64_t known = c->peers[m].head.incarnation;

		if (h->peer[m].heard && h->peer[m].incarnation == known)
			mask |= node_bit(m);
	}
	return mask;
}

void view_heard(struct core *c, uint8_t node, bool restarted)
{
	unsigned int n;

	node_mask_for_each (n, restarted ? core_all(c) & ~node_bit(c->self) : node_bit(node))
		c->membership.reachable_from[n] = hears(c, n);
}

node_mask view_newest_members(const struct core *c)
{
	struct view newest = own(c)->installed;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		const struct peer *p = &c->peers[n];

		if (p->heard && !p->mismatch && p->head.installed.epoch > newest.epoch)
			newest = p->head.installed;
	}
	return newest.members;
}

/* Rules X7, X11: the newest incarnation that anybody knows of; 0: none. */
uint64_t waive_newest_known(const struct core *c, unsigned int n)
{
	uint64_t newest = c->peers[n].echo_incarnation;

	for (uint8_t b = 0; b < c->cfg.n_nodes; b++) {
		const struct peer *p = &c->peers[b];

		if (b != n && !is_self(c, b) && p->verified && p->head.peer[n].incarnation > newest)
			newest = p->head.peer[n].incarnation;
	}
	if (c->desired.nodes[n].version.epoch && c->desired.nodes[n].incarnation > newest)
		newest = c->desired.nodes[n].incarnation;
	if (c->qdisk.seen[n].beat.incarnation > newest)
		newest = c->qdisk.seen[n].beat.incarnation;
	return newest;
}
