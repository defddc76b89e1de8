/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Detects an even split, and decides which half claims the quorum disk lock first
 * (docs/design/disk.md, B10a). Priority goes to the half that currently runs the services and is
 * able to keep running them.
 */
#include "agent/core/state.h"

static bool node_could_run_group(const struct core *c, uint16_t group, unsigned int node)
{
	/* A starting node must first stop the resources that its previous daemon left running. */
	return c->peers[node].header.mode != NODE_MODE_STARTING &&
	       !placement_has_unmet_prereq(c, group, node) &&
	       !placement_is_banned_by_monitor(c, group, node) &&
	       !node_has_failed_group(c, group, node) && replicas_up_to_date_on(c, group, node) &&
	       c->peers[node].groups[group].state != GROUP_STOP_FAILED;
}

/*
 * Returns the nodes that write to the quorum disk. This node also counts while it holds the lock,
 * because a disk that has just failed may recover before the lock expires.
 */
static node_mask get_disk_writers(const struct core *c)
{
	bool here = c->qdisk.state == QDISK_STATE_OK || c->qdisk.lock_until.us;

	return c->qdisk.writers | (here ? node_bit(c->self) : 0);
}

/* Also true if no group should be online. */
static bool could_run_any_group(const struct core *c, node_mask nodes)
{
	bool any = false;
	unsigned int n;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		if (c->desired.groups[g].target_state != TARGET_ONLINE)
			continue;
		node_mask_for_each (n, nodes) {
			if (placement_group_lists_node(c, g, n) && node_could_run_group(c, g, n))
				return true;
		}
		any = true;
	}
	return !any;
}

/*
 * Returns whether a lost client link keeps the `usable` nodes from serving a group that a node
 * outside `half` could serve, according to its last report.
 */
static bool has_lost_clients(const struct core *c, uint16_t g, node_mask half, node_mask usable)
{
	const struct core_group_config *group = &c->cfg.groups[g];
	bool lost = false, here = false, there = false;

	for (uint8_t i = 0; i < group->n_nodes; i++) {
		uint8_t n = group->nodes[i];

		if (!node_mask_has(half, n)) {
			there |= node_could_run_group(c, g, n);
			continue;
		}
		here |= node_mask_has(usable, n) && node_could_run_group(c, g, n);
		lost |= c->peers[n].groups[g].unmet_prereq == PREREQ_NO_LINK;
	}
	return c->desired.groups[g].target_state == TARGET_ONLINE && lost && !here && there;
}

static bool is_group_replicated(const struct core *c, uint16_t group)
{
	for (unsigned int v = 0; v < c->cfg.n_volumes; v++) {
		uint16_t resource = c->cfg.volumes[v].resource;

		if (resource != UINT16_MAX && c->cfg.resources[resource].group == group)
			return true;
	}
	return false;
}

enum half_rating split_rate_half(const struct core *c, node_mask half)
{
	/* A node without access to the quorum disk gets no lease (B10). */
	node_mask usable = c->cfg.disk_timeout_us ? half & get_disk_writers(c) : half;
	enum half_rating rating = HALF_SERVES;

	if (!usable || !could_run_any_group(c, usable))
		return HALF_UNFIT;
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		if (!has_lost_clients(c, g, half, usable))
			continue;
		/* By continuing even briefly, this half would make the other replica stale. */
		if (is_group_replicated(c, g))
			return HALF_UNFIT;
		rating = HALF_LOST_CLIENTS;
	}
	return rating;
}

uint8_t split_choose_proposer(const struct core *c, node_mask nodes)
{
	node_mask writers = 0;
	unsigned int n;

	/* A witness without the cluster key never coordinates (WT1). */
	if (c->membership.keyless && nodes != c->membership.keyless)
		return (uint8_t)node_mask_first(nodes & ~c->membership.keyless);
	node_mask_for_each (n, votes_is_majority(c, nodes) ? 0 : nodes)
		writers |= c->peers[n].header.qdisk_ok ? node_bit(n) : 0;
	return (uint8_t)node_mask_first(writers ? writers : nodes);
}

bool split_half_has_priority(const struct core *c, node_mask half)
{
	int more = 0;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		const struct group_desired *record = &c->desired.groups[g];

		if (record->target_state == TARGET_ONLINE && record->owner < c->cfg.n_nodes)
			more += node_mask_has(half, record->owner) ? 1 : -1;
	}
	return more > 0 ||
	       (more == 0 && node_mask_has(half, node_mask_first(c->membership.configured)));
}

/* ---- late peers ---- */

/*
 * Returns how long two-way contact with node `n` has been interrupted. This is the larger of two
 * values: the time since the node's last heartbeat, and the excess age of the timestamp that the
 * node echoes.
 */
static uint64_t time_without_echo_us(const struct core *c, unsigned int n)
{
	const struct peer *p = &c->peers[n];
	uint64_t usual_us = 2 * c->cfg.interval_us;
	uint64_t echo_us = p->verified ? ha_time_since(c->now, p->header.peer[c->self].stamp) : 0;

	echo_us = echo_us > usual_us ? echo_us - usual_us : 0;
	return echo_us > p->silence_us ? echo_us : p->silence_us;
}

/*
 * Returns how long peer `n` may be silent before an even split is suspected. `first` selects a
 * shorter threshold, for the half with priority. Both thresholds tolerate one lost heartbeat and
 * leave time to claim the disk lock before the lease expires.
 */
static uint64_t late_threshold_us(const struct core *c, unsigned int n, bool first)
{
	uint64_t us = c->peers[n].limit_us / 4 * (first ? 2 : 3);
	uint64_t beats_us = (first ? 2 : 3) * c->cfg.interval_us;

	return us > beats_us ? us : beats_us;
}

static node_mask get_nodes_that_are_not_late(const struct core *c, bool first)
{
	node_mask mask = local_hb(c)->proposed;
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->proposed & ~node_bit(c->self)) {
		if (time_without_echo_us(c, n) >= late_threshold_us(c, n, first))
			mask &= ~node_bit(n);
	}
	return mask;
}

/* Returns whether this node holds a lease and runs at least one group. */
static bool runs_groups_under_lease(const struct core *c)
{
	return c->lease.valid && !node_local_groups_offline(c);
}

static node_mask find_candidate_half(const struct core *c)
{
	node_mask half = local_hb(c)->proposed, first = get_nodes_that_are_not_late(c, true),
		  second = get_nodes_that_are_not_late(c, false);

	if (votes_is_decidable_half(c, half))
		return half;
	if (votes_is_decidable_half(c, first) && split_half_has_priority(c, first) &&
	    split_rate_half(c, first) != HALF_UNFIT)
		return first;
	if (votes_is_decidable_half(c, second) && runs_groups_under_lease(c) &&
	    split_rate_half(c, second) != HALF_UNFIT)
		return second;
	return 0;
}

/*
 * Returns whether heartbeats have arrived recently from all peers in `half`. On an isolated node,
 * the peers time out one after another. Without this check, the node would briefly mistake its
 * isolation for an even split.
 */
static bool is_half_fully_reachable(const struct core *c, node_mask half)
{
	unsigned int n;

	node_mask_for_each (n, half & ~node_bit(c->self)) {
		if (time_without_echo_us(c, n) > c->cfg.interval_us * 3 / 2)
			return false;
	}
	return true;
}

node_mask split_find_local_half(const struct core *c)
{
	node_mask half = find_candidate_half(c);

	return half == c->qdisk.half || is_half_fully_reachable(c, half) ? half : 0;
}

/* ---- when to claim the lock ---- */

ha_time split_listening_done_at(const struct core *c)
{
	return ha_time_add(c->membership.active_since, local_hb(c)->timeout_us);
}

/*
 * Returns the extra wait before this node claims the disk lock again. The wait grows with each lost
 * race for the lock, and differs between nodes so that their claims stop colliding. `first` says
 * that this node's half has priority, which shortens the wait.
 */
static uint64_t claim_backoff_us(const struct core *c, bool first)
{
	uint64_t rank =
		c->self - node_mask_first(c->membership.configured) + (first ? 0U : c->cfg.n_nodes);
	uint64_t us = c->qdisk.yields * rank * 2 * c->qdisk.took_us,
		 max_us = c->cfg.disk_timeout_us;

	return us < max_us ? us : max_us;
}

ha_time split_lock_claim_time(const struct core *c)
{
	const struct quorum_disk *d = &c->qdisk;
	bool first = split_half_has_priority(c, d->half);
	uint64_t wait_us = first || !votes_is_decidable_half(c, local_hb(c)->proposed)
				   ? 0
				   : 2 * c->cfg.interval_us;

	if (!d->can_serve)
		wait_us = local_hb(c)->timeout_us / 2;
	return ha_time_add(ha_time_max(split_listening_done_at(c), d->half_since),
			   wait_us + claim_backoff_us(c, first));
}

ha_time split_next_deadline(const struct core *c)
{
	ha_time at = HA_TIME_NEVER;
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->proposed & ~node_bit(c->self)) {
		uint64_t us = time_without_echo_us(c, n);

		for (int first = 0; first < 2; first++)
			if (us < late_threshold_us(c, n, first))
				at = ha_time_min(
					at,
					ha_time_add(c->now, late_threshold_us(c, n, first) - us));
	}
	return at;
}
