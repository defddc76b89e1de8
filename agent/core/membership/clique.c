/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Finds the best set of nodes that can all reach each other (V1). The criteria are, in this order:
 * quorum, the most running groups kept, the most votes, the most nodes, the fewest witnesses, the
 * most members of the newest installed view, and the lowest ids. The search is exact (Bron and
 * Kerbosch 1973, with branch and bound). There are at most 32 nodes, and usually all of them reach
 * each other.
 */
#include "agent/core/state.h"

struct clique_search {
	const struct core *c;
	const struct clique_input *in;
	node_mask best;
	uint64_t best_score;
};

/*
 * Returns a score that orders node sets by the criteria at the top of this file. A superset never
 * scores less, which gives the bound for the search. NODES_MAX ensures that each count fits its bit
 * field.
 */
static uint64_t score_node_set(const struct clique_search *s, node_mask mask)
{
	uint64_t groups = 0, hosts = 0, votes;
	unsigned int n;

	/* A witness with many votes could otherwise expel a data node by a false report (WT10). */
	votes = votes_sum(s->c, mask & ~s->c->membership.keyless);
	node_mask_for_each (n, mask) {
		groups += s->in->groups[n];
		hosts += s->c->cfg.nodes[n].hosts;
	}
	return (uint64_t)votes_is_quorate(s->c, mask) << 63 | groups << 48 | votes << 18 |
	       (uint64_t)node_mask_count(mask) << 12 | hosts << 6 |
	       node_mask_count(mask & s->in->preferred);
}

/*
 * Whether `a` contains the lowest id that is in only one of the sets. This is a total order, so all
 * nodes choose the same clique.
 */
static bool has_lower_node_ids(node_mask a, node_mask b)
{
	node_mask differ = a ^ b;

	return differ && node_mask_has(a, node_mask_first(differ));
}

static void update_best_clique(struct clique_search *s, node_mask clique)
{
	uint64_t w = score_node_set(s, clique);

	if (w < s->best_score || (w == s->best_score && !has_lower_node_ids(clique, s->best)))
		return;
	s->best = clique;
	s->best_score = w;
}

/*
 * Searches for the best clique that extends `clique` by nodes from `open`. Every node in `open`
 * must be a neighbour of all nodes in `clique`. The recursion is at most 32 levels deep.
 */
static void extend_clique(struct clique_search *s, node_mask clique, node_mask open)
{
	update_best_clique(s, clique);
	while (open) {
		unsigned int n = node_mask_first(open);

		if (score_node_set(s, clique | open) < s->best_score)
			return;
		extend_clique(s, clique | node_bit(n), open & s->in->edges[n]);
		open &= ~node_bit(n);
	}
}

/* Returns the nodes in `among` that have two-way connectivity with every node in `clique`. */
static node_mask common_neighbours(const struct clique_input *in, node_mask clique, node_mask among)
{
	unsigned int n;

	node_mask_for_each (n, clique)
		among &= in->edges[n];
	return among;
}

bool clique_is_fully_connected(const struct clique_input *in, node_mask set)
{
	unsigned int n;

	node_mask_for_each (n, set) {
		if (set & ~in->edges[n] & ~node_bit(n))
			return false;
	}
	return true;
}

node_mask clique_find_best(const struct core *c, const struct clique_input *in, node_mask base,
			   node_mask candidates)
{
	struct clique_search s = {.c = c, .in = in, .best = base};
	node_mask open = common_neighbours(in, base, candidates & ~base);

	if (clique_is_fully_connected(in, open)) /* the usual case: all nodes reach each other */
		return base | open;
	s.best_score = score_node_set(&s, base);
	extend_clique(&s, base, open);
	return s.best;
}
