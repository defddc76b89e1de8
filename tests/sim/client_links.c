/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Simulates the links over which clients reach a node's floating IPs (G16, G26). A network switch
 * fails for some or all nodes, links flap, and some stay down. The core learns of every change at
 * once. The test is therefore harsher than production, where the daemon first waits for a grace
 * period.
 */
#include "tests/sim/world.h"

#define CLIENT_LINK_STREAM 11

static bool group_has_address(const struct core_config *c, unsigned int group)
{
	for (unsigned int r = 0; r < c->n_resources; r++)
		if (c->resources[r].group == group && c->resources[r].address)
			return true;
	return false;
}

/*
 * Reports the state of the node's client link to its core. It is called after each change, and when
 * a daemon has started.
 */
void client_link_report_state(struct world *w, struct node *n)
{
	struct core_event event = {.type = CORE_EVENT_PREREQ};

	for (uint16_t g = 0; w->s->client_links && n->core && g < w->s->config.n_groups; g++) {
		if (!group_has_address(&w->s->config, g))
			continue;
		event.prereq.group = g;
		event.prereq.prereq = n->client_link_faults ? PREREQ_NO_LINK : PREREQ_OK;
		event.prereq.text = "simulated";
		node_post_event(w, n, &event);
	}
}

void client_link_report_shared_links(struct world *w, struct node *n)
{
	for (uint16_t g = 0; w->s->shared_links && g < n->config.n_groups; g++)
		if (group_has_address(&n->config, g) && !sim_is_witness(w, n->id))
			node_post_event(
				w, n,
				&(struct core_event){.type = CORE_EVENT_CLIENT_LINKS,
						     .client_links = {g, w->s->shared_links}});
}

void client_link_apply_fault(struct world *w, node_mask nodes, int delta)
{
	unsigned int i;

	node_mask_for_each (i, nodes) {
		struct node *n = &w->node[i];
		bool was_down = n->client_link_faults;

		n->client_link_faults = (uint8_t)(n->client_link_faults + delta);
		if (was_down != (n->client_link_faults > 0))
			client_link_report_state(w, n);
	}
}

bool client_link_is_owner_best(const struct world *w, unsigned int group,
			       const struct core_group_info *info, node_mask members)
{
	const struct core_group_config *g = &w->s->config.groups[group];

	if (!w->s->client_links || !group_has_address(&w->s->config, group) ||
	    info->desired.owner >= w->n_nodes || !w->node[info->desired.owner].client_link_faults)
		return true;
	for (unsigned int i = 0; i < g->n_nodes; i++) {
		unsigned int n = g->nodes[i];

		if (node_mask_has(members & ~info->failed_on, n) &&
		    !w->node[n].client_link_faults && w->s->config.nodes[n].hosts)
			return false;
	}
	return true;
}

/*
 * Returns the nodes that a link fault affects. Half of the faults affect all nodes, as if they
 * shared one network switch.
 */
static node_mask gen_affected_nodes(const struct schedule *s, struct rng *rng)
{
	node_mask all = (node_mask)((1ULL << s->config.n_nodes) - 1);

	return rng_chance(rng, 500) ? all : (node_mask)rng_next(rng) & all;
}

void schedule_add_client_link_faults(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, CLIENT_LINK_STREAM);
	unsigned int n = (unsigned int)rng_range(&rng, 1, 6);
	uint64_t t = s->config.timeout_us;

	s->client_links = true;
	s->shared_links = s->config.n_links > 1 && s->seed % 2;
	s->client_link_down = rng_chance(&rng, 500) ? gen_affected_nodes(s, &rng) : 0;
	for (unsigned int i = 0; i < n && s->n_faults < FAULTS_MAX; i++)
		s->faults[s->n_faults++] =
			(struct fault){.at_us = rng_below(&rng, s->faults_end_us),
				       .duration_us = rng_range_log(&rng, t / 50, 8 * t),
				       .type = FAULT_CLIENT_LINK,
				       .link = LINKS_MAX,
				       .mask = gen_affected_nodes(s, &rng)};
}
