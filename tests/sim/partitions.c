/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Generates sets of one-way link cuts between healthy nodes (--cuts), and checks these invariants
 * while the cuts last:
 *
 * I2  If the nodes of some majority all reach each other, one of them serves each group,
 *     within a time bound and without help from an administrator.
 * I3  A view whose members reach each other never loses a member, regardless of the claims
 *     of other nodes.
 * I3  No needless move: as long as a fully connected majority of a view includes the nodes
 *     that serve, they keep serving, regardless of outside nodes and of the cuts ending.
 *
 * The first seeds enumerate all 63 sets of cuts between three nodes, with each node as the
 * owner and both takeover modes. Later seeds apply several sets in sequence to three to
 * five nodes.
 */
#include "tests/sim/world.h"

#include <string.h>

#define THREE_NODE_CUT_SETS 63
#define ENUMERATED_SEEDS    (THREE_NODE_CUT_SETS * 3 * 2)
#define PHASES_MAX	    6
#define FENCE_DEVICE_US	    20000

/* ---- schedule generation ---- */

static void init_small_nodes(struct schedule *s, struct rng *rng)
{
	struct core_config *c = &s->config;

	for (unsigned int i = 0; i < c->n_nodes; i++) {
		struct core_node_config *n = &c->nodes[i];

		*n = (struct core_node_config){.votes = 1, .hosts = true};
		(void)snprintf(n->name, NAME_SIZE, "n%u", i);
		if (c->takeover != TAKEOVER_FENCE)
			continue;
		n->n_fence_levels = 1;
		n->fence_timeout_us[0] = 20 * (uint64_t)FENCE_DEVICE_US;
		s->level[i][0].n_devices = 1;
		s->level[i][0].device[0] = (struct sim_device){.action_us = FENCE_DEVICE_US,
							       .readback_us = FENCE_DEVICE_US / 4,
							       .recovers = true};
	}
	s->fencing = c->takeover == TAKEOVER_FENCE;
	s->fence_check_us = 50 * c->timeout_us;
	c->fence_reboot = true;
	c->fence_retry_wait_us = c->timeout_us;
	for (unsigned int i = 0; i < c->n_nodes; i++)
		s->boot_us[i] = rng_below(rng, c->interval_us);
}

void schedule_init_small_groups(struct schedule *s, unsigned int owner, struct rng *rng)
{
	struct core_config *c = &s->config;

	for (unsigned int g = 0; g < c->n_groups; g++) {
		struct core_group_config *group = &c->groups[g];
		struct core_resource_config *r = &c->resources[g];

		(void)snprintf(group->name, NAME_SIZE, "g%u", g);
		(void)snprintf(r->name, NAME_SIZE, "g%u.r", g);
		group->autostart = true;
		for (unsigned int i = 0; i < c->n_nodes; i++)
			group->nodes[group->n_nodes++] = (uint8_t)((owner + g + i) % c->n_nodes);
		r->group = (uint16_t)g;
		r->address = c->takeover == TAKEOVER_LEASE || rng_chance(rng, 500);
		r->failovers = FAILOVERS_NODES;
		r->start_timeout_us = r->stop_timeout_us = 4 * c->timeout_us;
	}
	c->n_resources = c->n_groups;
	s->start_us = s->stop_us = c->interval_us / 2;
}

static void gen_small_cluster_timing(struct schedule *s, struct rng *rng)
{
	struct core_config *c = &s->config;
	uint64_t t = rng_range_log(rng, 30 * USEC_PER_MSEC, USEC_PER_SEC);

	c->timeout_us = t;
	c->interval_us = t / 3;
	c->lease_us = s->max_lease_us = t + t / 10;
	c->lease_margin_us = t / 10;
	c->drift_ppm = 1000;
	c->late_percent = 60;
	c->n_links = 1;
	c->startup_wait_us = 10 * t;
	c->request_timeout_us = 5 * t;
	c->stall_timeout_us = 3 * t;
	c->flap_limit = (uint32_t)rng_range(rng, 1, 5);
	c->flap_window_us = 600 * t;
	c->quarantine_us = c->quarantine_max_us = 300 * t;
	c->failure_expiry_us = 20 * t;
	s->delay_us = 100;
	s->delay_jitter_us = rng_range_log(rng, 10, c->interval_us / 20);
	s->disk_us = 200;
	s->inbox_size = 100;
	s->quiet_us = 10 * t;
}

void schedule_init_small_cluster(struct schedule *s, struct rng *rng)
{
	gen_small_cluster_timing(s, rng);
	init_small_nodes(s, rng);
}

/*
 * Returns how long a set of link cuts stays in place. The duration is long enough for the cluster
 * to detect the cuts and restore the service.
 */
static uint64_t phase_duration_us(const struct schedule *s)
{
	return 2 * partitions_recovery_bound(s) + 4 * s->config.timeout_us;
}

static void add_cut_set_faults(struct schedule *s, uint64_t at, uint64_t set, uint64_t for_us)
{
	unsigned int bit = 0, n = s->config.n_nodes;

	for (uint8_t from = 0; from < n; from++) {
		for (uint8_t to = 0; to < n; to++) {
			if (from == to || !(set >> bit++ & 1) || s->n_faults == FAULTS_MAX)
				continue;
			s->faults[s->n_faults++] = (struct fault){.at_us = at,
								  .duration_us = for_us,
								  .type = FAULT_CUT,
								  .node = from,
								  .peer = to,
								  .link = LINKS_MAX};
		}
	}
}

/*
 * Returns a random set of cuts. It usually cuts a few directions, and sometimes isolates a node as
 * if its cable were pulled.
 */
static uint64_t gen_cut_set(const struct schedule *s, struct rng *rng)
{
	unsigned int n = s->config.n_nodes, bit = 0, isolated = (unsigned int)rng_below(rng, n);
	bool isolate_node = rng_chance(rng, 400);
	uint64_t set = 0;

	for (unsigned int from = 0; from < n; from++)
		for (unsigned int to = 0; to < n; to++)
			if (from != to && (isolate_node ? from == isolated || to == isolated
							: rng_chance(rng, 250)))
				set |= 1ULL << bit++;
			else
				bit += from != to;
	return set;
}

void partitions_gen_schedule(const struct schedule_options *options, struct schedule *s)
{
	struct rng rng = rng_make(options->seed, 5000);
	uint64_t i = options->seed - 1, at;
	bool enumerated = i < ENUMERATED_SEEDS;
	struct core_config *c = &s->config;

	memset(s, 0, sizeof(*s));
	s->seed = options->seed;
	s->theme = THEME_NETWORK;
	s->partitions = true;
	c->n_nodes = (uint8_t)(enumerated ? 3 : rng_range(&rng, 3, 5));
	c->n_groups = (uint16_t)(enumerated || rng_chance(&rng, 700) ? 1 : 2);
	c->takeover = (enumerated ? i / THREE_NODE_CUT_SETS / 3 : rng_below(&rng, 2))
			      ? TAKEOVER_FENCE
			      : TAKEOVER_LEASE;
	schedule_init_small_cluster(s, &rng);
	schedule_init_small_groups(s,
				   (unsigned int)(enumerated ? i / THREE_NODE_CUT_SETS % 3
							     : rng_below(&rng, c->n_nodes)),
				   &rng);
	s->probes = !options->no_kernel && rng_chance(&rng, 500);
	s->bpf_nodes = s->probes ? (node_mask)((1ULL << c->n_nodes) - 1) : 0;
	at = partitions_recovery_bound(s) + 2 * c->timeout_us;
	for (unsigned int p = 0; p < (enumerated ? 1 : rng_range(&rng, 2, PHASES_MAX)); p++) {
		at += rng_below(&rng, c->interval_us);
		add_cut_set_faults(s, at,
				   enumerated ? 1 + i % THREE_NODE_CUT_SETS : gen_cut_set(s, &rng),
				   phase_duration_us(s));
		at += phase_duration_us(s) + (rng_chance(&rng, 500) ? phase_duration_us(s) : 0);
	}
	s->faults_end_us = at;
	for (size_t f = 0; f < s->n_faults; f++)
		s->faults[f].dropped = !(options->keep >> f & 1);
}

/* ---- invariants ---- */

/* Returns the longest time from a change of the cuts until every group that can run is served. */
uint64_t partitions_recovery_bound(const struct schedule *s)
{
	const struct core_config *c = &s->config;
	uint64_t t = c->timeout_us;
	uint64_t bound = 4 * t + 8 * (s->delay_us + s->delay_jitter_us) + 4 * s->disk_us;

	bound += 2 * (c->lease_us + c->lease_margin_us) + 2 * (s->start_us + s->stop_us);
	if (s->fencing) /* add the wait for a node that is stopping, and for its reboot */
		bound += 4 * (uint64_t)FENCE_DEVICE_US + 6 * t + c->resources[0].stop_timeout_us;
	return bound;
}

static bool is_path_up(const struct world *w, unsigned int from, unsigned int to)
{
	return w->node[from].core && w->node[to].core && !w->net.cut[from][to][0];
}

static node_mask mutually_reachable_peers(const struct world *w, unsigned int n)
{
	node_mask mask = 0;

	for (unsigned int m = 0; m < w->n_nodes; m++)
		if (m != n && is_path_up(w, n, m) && is_path_up(w, m, n))
			mask |= node_bit(m);
	return mask;
}

/* Returns whether some fully connected majority within `among` contains all nodes of `required`. */
static bool has_majority_clique(const struct world *w, node_mask required, node_mask among)
{
	for (node_mask set = 1; set <= among; set++) {
		bool clique = !(required & ~set) && !(set & ~among) &&
			      node_mask_count(set) * 2 > w->n_nodes;
		unsigned int n;

		node_mask_for_each (n, clique ? set : 0)
			clique = clique && !(set & ~node_bit(n) & ~w->partitions.mutual[n]);
		if (clique)
			return true;
	}
	return false;
}

static node_mask serving_nodes(const struct world *w)
{
	node_mask mask = 0;

	for (unsigned int g = 0; g < w->s->config.n_groups; g++)
		mask |= w->inv.running[g]; /* each group has one resource, with the same index */
	return mask;
}

static node_mask all_nodes_mask(const struct world *w)
{
	return (node_mask)((1ULL << w->n_nodes) - 1);
}

/*
 * Returns the nodes that every node in `nodes` has in its view. Any other node would first have to
 * be admitted, which takes longer than a lease.
 */
static node_mask common_view_members(const struct world *w, node_mask nodes)
{
	node_mask mask = all_nodes_mask(w);
	unsigned int n;

	node_mask_for_each (n, nodes)
		mask &= w->node[n].view.members;
	return mask;
}

/*
 * Recomputes which nodes reach each other. Reachability changes with the link cuts, and also when a
 * node is powered off or boots.
 */
static void update_reachability(struct world *w)
{
	struct partition_checker *k = &w->partitions;
	bool was_stable = w->now >= k->changed_at + partitions_recovery_bound(w->s),
	     changed = false;

	for (unsigned int n = 0; n < w->n_nodes; n++) {
		node_mask reachable = mutually_reachable_peers(w, n);

		changed |= reachable != k->mutual[n];
		for (unsigned int m = 0; m < w->n_nodes; m++)
			if (node_mask_has(reachable & ~k->mutual[n], m))
				k->connected_since[n][m] = w->now;
		k->mutual[n] = reachable;
	}
	if (!changed)
		return;
	/* Several cuts at the same instant count as one change. */
	if (w->now != k->changed_at)
		k->serving = was_stable ? serving_nodes(w) : 0;
	k->changed_at = w->now;
	k->must_continue = k->serving &&
			   has_majority_clique(w, k->serving, common_view_members(w, k->serving));
}

void partitions_on_link_change(struct world *w)
{
	if (w->s->partitions)
		update_reachability(w);
}

void partitions_check_stop(struct world *w, const struct node *n, unsigned int resource)
{
	if (!w->s->partitions || !w->partitions.must_continue ||
	    !node_mask_has(w->partitions.serving, n->id))
		return;
	world_report_violation(w, "I3",
			       "n%u gives up %s though a majority with %#x hears each other", n->id,
			       w->s->config.resources[resource].name, w->partitions.serving);
}

/*
 * Without a fully connected majority, a node may still serve if a majority receives its heartbeats
 * (L3).
 */
/*
 * Returns whether the node's view is a fully connected majority and has been so for some time. A
 * recent view may still change for two reasons. A node that was admitted just as a link failed is
 * removed again. And a restarted member, whose vote may be needed, cannot renew leases that began
 * before the new view (L8).
 */
static bool is_view_stable(const struct world *w, const struct node *node)
{
	uint64_t settle_us = 4 * w->s->config.timeout_us;
	node_mask members = node->view.members;
	unsigned int n;

	if (w->now < w->partitions.view_changed_at[node->id] + settle_us)
		return false;

	node_mask_for_each (n, members) {
		for (unsigned int m = 0; m < w->n_nodes; m++)
			if (m != n && node_mask_has(members, m) &&
			    (!node_mask_has(w->partitions.mutual[n], m) ||
			     w->now < w->partitions.connected_since[n][m] + settle_us))
				return false;
	}
	return node_mask_count(members) * 2 > w->n_nodes;
}

void partitions_check_view_change(struct world *w, const struct node *n, node_mask members)
{
	if (!w->s->partitions)
		return;
	update_reachability(w);
	if ((n->view.members & ~members) && is_view_stable(w, n))
		world_report_violation(w, "I3",
				       "n%u leaves the view of %#x for %#x, though it stands",
				       n->id, n->view.members, members);
	w->partitions.view_changed_at[n->id] = w->now;
}

void partitions_check_service(struct world *w)
{
	if (!w->s->partitions)
		return;
	update_reachability(w);
	if (w->now < w->partitions.changed_at + partitions_recovery_bound(w->s) ||
	    !has_majority_clique(w, 0, all_nodes_mask(w)))
		return;
	for (unsigned int g = 0; g < w->s->config.n_groups; g++) {
		node_mask on = w->inv.running[g];

		if (node_mask_count(on) != 1 || !has_majority_clique(w, on, all_nodes_mask(w)) ||
		    !w->node[node_mask_first(on)].resource[g].online)
			world_report_violation(w, "I2",
					       "g%u runs on %#x though a majority hears each other",
					       g, on);
	}
}
