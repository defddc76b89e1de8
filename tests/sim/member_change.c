/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Simulates online changes of nodes, votes and the takeover mode (J1 to J9). Each new configuration
 * gives a node an extra vote or takes it back, adds a node, removes a node, or switches the
 * takeover mode. A removed node may come back with its old configuration.
 */
#include "tests/sim/world.h"

#include <string.h>

#define MEMBER_CHANGE_STREAM 16
#define REMOVE_STREAM	     17
/*
 * Selects the random stream for takeover mode changes. The value was chosen so that the seeds in
 * mutants/seeds still detect their mutants.
 */
#define TAKEOVER_STREAM	   35
#define LONG_MARGIN_FACTOR 20

/*
 * Chooses whether a node is removed, and which one. A separate random stream leaves the rest of the
 * schedule unchanged.
 */
static void gen_leaving_node(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, REMOVE_STREAM);
	unsigned int n_present = s->config.n_nodes - s->has_spare;

	s->removes_node = n_present > 2 && !s->absent && rng_chance(&rng, 400);
	s->leaving_node = (uint8_t)rng_below(&rng, n_present);
	for (unsigned int i = 0; s->removes_node && i < s->config.n_nodes; i++)
		/* only a node with one vote can be removed in one step (J2) */
		s->config.nodes[i].votes = 1;
}

/*
 * Chooses whether the takeover mode changes (J9). If it does, every configuration has fence
 * devices, although only one of the modes needs them.
 */
static void gen_takeover_changes(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, TAKEOVER_STREAM);

	s->takeover_changes = rng_chance(&rng, 500);
	if (s->takeover_changes)
		s->config.takeover = rng_chance(&rng, 500) ? TAKEOVER_FENCE : TAKEOVER_LEASE;
	if (!s->margins)
		return;
	s->takeover_changes = s->watchdog = true;
	s->config.takeover = TAKEOVER_LEASE;
}

void schedule_limit_takeover_changes(struct schedule *s)
{
	uint32_t total = 0, remaining = 0;

	for (unsigned int i = 0; i < s->config.n_nodes; i++) {
		total += s->config.nodes[i].votes;
		remaining += node_mask_has(s->absent, i) ? 0 : s->config.nodes[i].votes;
	}
	/*
	 * The remaining nodes must be a majority, because with takeover by lease, half of the votes
	 * is not a quorum.
	 */
	s->takeover_changes = s->takeover_changes && s->fencing && remaining * 2 > total;
	if (s->takeover_changes && s->absence == ABSENCE_PROBES_ONLY)
		s->absence = ABSENCE_FROZEN;
	/*
	 * Do not replace disks: the nodes that could reveal the state loss (P6) may still use
	 * another configuration.
	 */
	for (size_t i = 0; s->takeover_changes && i < s->n_faults; i++)
		s->faults[i].dropped |= s->faults[i].type == FAULT_REPLACE_DISK;
}

void schedule_add_member_changes(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, MEMBER_CHANGE_STREAM);
	unsigned int n = (unsigned int)rng_range(&rng, 3, 12);

	s->operations = s->member_changes = true;
	s->config.config_hash = CONFIG_HASH;
	if (!s->config.n_monitors)
		s->config.n_monitors = 1;
	/* With only two nodes, the one that starts alone would have no quorum. */
	s->has_spare = s->config.n_nodes > 2 && !s->absent && rng_chance(&rng, 600);
	for (unsigned int i = 0; s->has_spare && i < s->config.n_nodes; i++)
		/* only a node with one vote can be added in one step (J2) */
		s->config.nodes[i].votes = 1;
	gen_leaving_node(s);
	gen_takeover_changes(s);
	for (unsigned int i = 0; i < n && s->n_faults < FAULTS_MAX; i++)
		s->faults[s->n_faults++] =
			(struct fault){.at_us = rng_below(&rng, s->faults_end_us),
				       .duration_us = s->config.timeout_us,
				       .type = FAULT_CONFIG,
				       .node = (uint8_t)rng_below(&rng, s->config.n_nodes),
				       .link = LINKS_MAX};
}

/* Removes the node from the node lists of all groups and monitors. */
static void remove_node_from_objects(struct core_config *config, unsigned int node)
{
	for (uint16_t g = 0; g < config->n_groups; g++) {
		struct core_group_config *group = &config->groups[g];
		uint8_t n = 0;

		for (uint8_t i = 0; i < group->n_nodes; i++)
			if (group->nodes[i] != node)
				group->nodes[n++] = group->nodes[i];
		group->n_nodes = n;
	}
	for (uint16_t m = 0; m < config->n_monitors; m++)
		config->monitors[m].nodes &= ~node_bit(node);
}

static bool all_nodes_fenceable(const struct core_config *c)
{
	for (unsigned int i = 0; i < c->n_nodes; i++)
		if (!c->nodes[i].removed && (!c->nodes[i].votes || !c->nodes[i].n_fence_levels))
			return false;
	return true;
}

/*
 * Sets the takeover mode and the lease margin. The margin must leave time for the watchdog only if
 * takeover relies on leases (W3).
 */
static void set_takeover_mode(const struct schedule *s, struct core_config *config, bool swapped)
{
	bool fence = (s->config.takeover == TAKEOVER_FENCE) != swapped;

	config->takeover = fence ? TAKEOVER_FENCE : TAKEOVER_LEASE;
	config->fence_tie = fence && !config->disk_timeout_us &&
			    (swapped ? all_nodes_fenceable(config) : s->config.fence_tie);
	config->lease_margin_us = s->config.lease_margin_us / (fence ? 4 : 1);
	if (swapped)
		config->safety_hash += 4 * (NODES_MAX + 1);
}

/*
 * Switches between two margins, each of which covers the watchdog of its own configuration (J11).
 * Every node starts with the shorter one.
 */
static void set_margin(const struct schedule *s, struct core_config *config, bool swapped)
{
	config->lease_margin_us = s->config.lease_margin_us * (swapped ? LONG_MARGIN_FACTOR : 1);
	if (swapped)
		config->safety_hash += 4 * (NODES_MAX + 1);
}

bool sim_may_fence_even_split(const struct world *w)
{
	/* A witness rules that out (WT1), unless it is added or removed. */
	bool has_witness = w->s->witnesses &&
			   !(w->s->has_spare && sim_is_witness(w, w->n_nodes - 1)) &&
			   !(w->s->removes_node && sim_is_witness(w, w->s->leaving_node));

	return (w->s->takeover_changes && !has_witness) || w->s->config.fence_tie;
}

bool sim_may_require_fencing(const struct world *w)
{
	return w->s->takeover_changes || w->s->config.takeover == TAKEOVER_FENCE;
}

void sim_member_apply_variant(const struct world *w, struct core_config *config,
			      const struct config_variant *v)
{
	uint8_t self = config->self;

	config->n_nodes = w->s->config.n_nodes;
	for (unsigned int i = 0; i < w->n_nodes; i++) {
		config->nodes[i].votes = w->s->config.nodes[i].votes + (i + 1 == v->extra_voter);
		config->nodes[i].removed = v->node_removed && i == w->s->leaving_node;
		config->nodes[i].keyless = sim_is_witness(w, i) && !config->nodes[i].removed;
		if (config->nodes[i].removed)
			config->nodes[i].votes = 0;
	}
	memcpy(config->groups, w->s->config.groups, sizeof config->groups);
	memcpy(config->monitors, w->s->config.monitors, sizeof config->monitors);
	config->safety_hash = w->s->config.safety_hash + v->extra_voter;
	if (v->node_removed) {
		remove_node_from_objects(config, w->s->leaving_node);
		config->safety_hash += 2 * (NODES_MAX + 1);
	}
	if (w->s->takeover_changes && w->s->margins)
		set_margin(w->s, config, v->takeover_swapped);
	else if (w->s->takeover_changes)
		set_takeover_mode(w->s, config, v->takeover_swapped);
	if (!w->s->has_spare || v->with_spare || self + 1U == config->n_nodes)
		return;
	config->n_nodes--; /* the spare node has not been added yet */
	remove_node_from_objects(config, config->n_nodes);
	config->safety_hash += NODES_MAX + 1;
}

bool sim_member_is_unused_spare(const struct world *w, const struct node *n)
{
	return w->s->has_spare && !w->spare_added && n->id + 1U == w->n_nodes;
}

bool sim_member_is_unknown_spare(const struct world *w, const struct node *n)
{
	for (unsigned int i = 0; i < n->id; i++)
		if (w->node[i].config.n_nodes > n->id)
			return false;
	return w->s->has_spare && n->id + 1U == w->n_nodes;
}

bool sim_member_is_removed(const struct world *w, unsigned int node)
{
	return w->node_removed && node == w->s->leaving_node;
}

bool sim_member_can_remove_node(const struct world *w)
{
	const struct node *n = &w->node[w->s->leaving_node];
	struct core_self_info self;

	if (!w->s->removes_node || w->node_removed || !n->core)
		return w->s->removes_node && !w->node_removed;
	core_get_self_info(n->core, (ha_time){node_local_time(n, w->now)}, &self);
	return self.mode == NODE_MODE_STOPPED;
}
