/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Checks the additional invariants of a cluster with a quorum disk (docs/design/disk.md):
 *
 * B5   Two nodes never hold the disk lock against each other.
 * B3   No node mistakes its own slot for that of another node.
 * B11  A view with half of the votes never outlives the disk lock of its coordinator, which
 *      assigns groups on the strength of that lock.
 *
 * In schedules in which only links, the disk and whole nodes fail, it also checks:
 *
 * I2   Within a bound after any change (B10c), exactly one node serves each group, provided
 *      that a majority is fully connected, or a half is and one of its nodes reaches the disk.
 * I3   A node that serves all groups continues without interruption if it has the same kind
 *      of quorum before and after the change: a majority, or a half plus the disk (B10a).
 * X10b After the bound of I2, no address is on an unplugged half. This replaces I3 with --reach.
 */
#include "tests/sim/world.h"

#include <string.h>

/* The ways in which a node can have quorum, as bits. */
enum quorum_kind { BY_MAJORITY = 1, BY_DISK = 2 };

/* ---- the disk lock ---- */

/*
 * Returns the nodes that `n` excludes by holding the disk lock. A node that was paused recently is
 * left out of the check: its clock stopped, so it still believes that it holds the lock (L6).
 */
static node_mask lock_excluded_nodes(const struct world *w, const struct node *n)
{
	const struct core *core = n->core ? n->core : n->saved_core;
	uint64_t now = node_local_time(n, w->now);
	struct core_disk_info info;

	if (!core || !n->up || n->paused ||
	    (n->woke_local &&
	     now < n->woke_local + 2 * w->s->config.disk_timeout_us * SIM_RATIO_MAX))
		return 0;
	core_get_disk_info(core, (ha_time){now}, &info);
	return info.locked ? info.against : 0;
}

void sim_qdisk_check_single_holder(struct world *w)
{
	node_mask against[SIM_QDISK_NODES];

	for (unsigned int i = 0; i < w->n_nodes; i++)
		against[i] = lock_excluded_nodes(w, &w->node[i]);
	for (unsigned int i = 0; i < w->n_nodes; i++)
		for (unsigned int j = 0; j < i; j++)
			if (node_mask_has(against[i], j) && node_mask_has(against[j], i))
				world_report_violation(w, "B5", "n%u and n%u have the hold", j, i);
}

void sim_qdisk_check_view_has_lock(struct world *w, const struct node *n)
{
	ha_time now = {node_local_time(n, w->now)};
	struct core_self_info self;
	struct core_cluster_info cluster;
	struct core_disk_info disk;
	uint32_t total = 0, votes = 0;

	core_get_self_info(n->core, now, &self);
	core_get_cluster_info(n->core, now, &cluster);
	for (unsigned int i = 0; i < n->config.n_nodes; i++) {
		total += n->config.nodes[i].votes;
		votes += node_mask_has(self.view.members, i) ? n->config.nodes[i].votes : 0;
	}
	/*
	 * During a membership change, the view may have been a majority under the previous votes.
	 * Such a view lasts until its lease expires (J6).
	 */
	if (!self.view.epoch || self.view.coordinator != n->id || 2 * votes > total ||
	    cluster.desired.changes_members || cluster_has_reduced_voters(&cluster.desired))
		return;
	core_get_disk_info(n->core, now, &disk);
	if (!disk.locked)
		world_report_violation(w, "B11", "n%u has a view of half the votes, and no hold",
				       n->id);
}

/* ---- which nodes can serve ---- */

static bool is_node_active(const struct world *w, unsigned int n)
{
	return w->node[n].core && !node_is_stalled(&w->node[n]) && !w->node[n].leave_requested;
}

static bool is_fully_connected(const struct world *w, node_mask set)
{
	unsigned int n;

	node_mask_for_each (n, set) {
		if (!is_node_active(w, n))
			return false;
		for (unsigned int m = 0; m < w->n_nodes; m++)
			if (n != m && node_mask_has(set, m) && w->net.cut[n][m][0])
				return false;
	}
	return true;
}

static bool any_node_reaches_disk(const struct world *w, node_mask set)
{
	unsigned int n;

	node_mask_for_each (n, set) {
		if (sim_qdisk_is_accessible(w, n))
			return true;
	}
	return false;
}

/*
 * Returns whether the disk works only intermittently for some node. The holder may then lose the
 * disk lock at any time.
 */
static bool is_disk_unreliable(const struct world *w)
{
	for (unsigned int n = 0; n < w->n_nodes; n++)
		if (w->qdisk.helper[n].slow || w->qdisk.helper[n].fails)
			return true;
	return false;
}

/*
 * Returns the kinds of quorum that any connected set of nodes can have. If `required` names a node,
 * only sets with that node are considered.
 */
static uint8_t possible_quorum_kinds(const struct world *w, node_mask required)
{
	node_mask all = (node_mask)((1ULL << w->n_nodes) - 1);
	uint8_t found = 0;

	for (node_mask set = 1; set <= all; set++) {
		unsigned int n = node_mask_count(set);

		if ((required & ~set) || !is_fully_connected(w, set))
			continue;
		found |= 2 * n > w->n_nodes ? BY_MAJORITY : 0;
		found |= 2 * n >= w->n_nodes && any_node_reaches_disk(w, required ? required : set)
				 ? BY_DISK
				 : 0;
	}
	return found;
}

static node_mask serving_nodes(const struct world *w)
{
	node_mask mask = 0;

	for (unsigned int g = 0; g < w->s->config.n_groups; g++)
		mask |= w->inv.running[g]; /* each group has one resource, with the same index */
	return mask;
}

bool sim_qdisk_is_needed(const struct world *w)
{
	node_mask all = (node_mask)((1ULL << w->n_nodes) - 1);

	return w->s->config.disk_timeout_us &&
	       (!is_fully_connected(w, all) || w->now < w->changing_until);
}

void sim_qdisk_on_topology_change(struct world *w)
{
	struct sim_qdisk_checker *k = &w->qdisk.checker;

	if (!w->s->qdisk_checks)
		return;
	if (w->now != k->changed_at) { /* simultaneous changes count as one */
		memcpy(k->previous_kinds, k->quorum_kinds, sizeof(k->previous_kinds));
		k->previously_serving = k->serving;
		k->serving = 0;
		k->changed_at = w->now;
	}
	for (unsigned int n = 0; n < w->n_nodes; n++)
		k->quorum_kinds[n] = possible_quorum_kinds(w, node_bit(n));
}

/* Returns whether a single node served before the last topology change and must keep serving. */
static bool must_owner_continue(const struct world *w)
{
	const struct sim_qdisk_checker *k = &w->qdisk.checker;
	unsigned int n = k->previously_serving ? node_mask_first(k->previously_serving) : 0;

	return !w->s->client_links && node_mask_count(k->previously_serving) == 1 &&
	       (k->previous_kinds[n] & k->quorum_kinds[n]);
}

void sim_qdisk_check_stop(struct world *w, const struct node *n, unsigned int resource)
{
	if (w->s->qdisk_checks && must_owner_continue(w) &&
	    node_mask_has(w->qdisk.checker.previously_serving, n->id))
		world_report_violation(w, "I3", "n%u gives up %s, and can serve as before", n->id,
				       w->s->config.resources[resource].name);
}

static bool any_node_past_startup(const struct world *w)
{
	struct core_self_info self;

	for (unsigned int i = 0; i < w->n_nodes; i++) {
		const struct node *n = &w->node[i];

		if (!n->core)
			continue;
		core_get_self_info(n->core, (ha_time){node_local_time(n, w->now)}, &self);
		if (self.startup_done)
			return true;
	}
	return false;
}

void sim_qdisk_check_service(struct world *w)
{
	struct sim_qdisk_checker *k = &w->qdisk.checker;
	uint64_t since = w->now - k->changed_at;
	uint64_t bound = sim_qdisk_recovery_bound(w->s) + recovery_owner_wait_us(w->s);

	if (!w->s->qdisk_checks || since < bound || !possible_quorum_kinds(w, 0) ||
	    (is_disk_unreliable(w) && !(possible_quorum_kinds(w, 0) & BY_MAJORITY)) ||
	    (!any_node_past_startup(w) && since < bound + w->s->config.startup_wait_us))
		return;
	for (unsigned int g = 0; g < w->s->config.n_groups; g++) {
		node_mask on = w->inv.running[g];
		unsigned int n;

		/* A replaced instance may still be parked behind the filter (L30). */
		node_mask_for_each (n, w->s->isolated ? w->inv.running[g] : 0)
			if (!node_has_valid_lease(w, &w->node[n]))
				on &= ~node_bit(n);
		if (node_mask_count(on) != 1 || !w->node[node_mask_first(on)].resource[g].online)
			world_report_violation(w, "I2",
					       "g%u runs on %#x, %.6f s after the last change", g,
					       on, (double)since / 1e6);
		else if (w->s->config.resources[g].address &&
			 w->node[node_mask_first(on)].client_link_faults)
			world_report_violation(w, "X10b", "g%u runs on %#x, which has no clients",
					       g, on);
		else if (must_owner_continue(w) && on != k->previously_serving)
			world_report_violation(w, "I3", "g%u has moved from %#x to %#x", g,
					       k->previously_serving, on);
	}
	k->serving = serving_nodes(w);
}

/* ---- bounds ---- */

static uint64_t grant_expiry_us(const struct core_config *c, uint64_t us)
{
	return us + us * c->drift_ppm / 1000000 + c->lease_margin_us + 1;
}

uint64_t sim_qdisk_extra_recovery_us(const struct schedule *s)
{
	const struct core_config *c = &s->config;

	/*
	 * The bound allows for the expiry of a dead node's disk lock, for competing claims, and for
	 * one hung or failed I/O cycle followed by a successful one.
	 */
	return grant_expiry_us(c, c->disk_timeout_us) + 3 * c->disk_timeout_us + 4 * c->timeout_us +
	       16 * sim_qdisk_max_cycle_us(s);
}

uint64_t sim_qdisk_recovery_bound(const struct schedule *s)
{
	const struct core_config *c = &s->config;
	uint64_t latency_us = s->delay_us + s->delay_jitter_us + s->step_jitter_us;
	/*
	 * Start with the time to detect the failure, to claim the disk lock, and to run the I/O
	 * cycles of the lower-priority half.
	 */
	uint64_t bound = c->timeout_us + 3 * c->interval_us + 4 * sim_qdisk_max_cycle_us(s);

	/* Add the time until the previous holder's disk lock expires. */
	bound += grant_expiry_us(c, c->disk_timeout_us) + c->disk_timeout_us / 5;
	/* Add the time needed to admit a returning node (V3). */
	bound += 2 * c->timeout_us + 3 * c->interval_us;
	bound += grant_expiry_us(c, c->lease_us) + 8 * latency_us + 4 * s->disk_us;
	bound += 2 * (s->start_us + s->stop_us);
	if (s->fencing) /* add the wait for a node that is stopping, and for its reboot */
		bound += 2 * c->nodes[0].fence_timeout_us[0] + 6 * c->timeout_us +
			 c->resources[0].stop_timeout_us;
	return bound;
}
