/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Changes nodes, votes or `takeover` while the cluster runs (J1 to J9). For a moment, some nodes
 * use the old configuration and some the new one. The two sets of nodes cannot make conflicting
 * decisions, because every majority of one configuration shares a voter with every majority of the
 * other.
 */
#include "agent/core/state.h"

#include <errno.h>

/*
 * Whether every majority of `a` shares a voter with every majority of `b` (J2). `combined` is the
 * sum of each node's larger vote count.
 */
static bool majorities_intersect(const struct core_config *a, const struct core_config *b)
{
	uint64_t votes_a = 0, votes_b = 0, combined = 0;

	for (uint8_t n = 0; n < NODES_MAX; n++) {
		uint64_t in_a = n < a->n_nodes ? a->nodes[n].votes : 0;
		uint64_t in_b = n < b->n_nodes ? b->nodes[n].votes : 0;

		votes_a += in_a;
		votes_b += in_b;
		combined += in_a > in_b ? in_a : in_b;
	}
	return votes_a / 2 + 1 + votes_b / 2 + 1 > combined;
}

/*
 * Returns whether a node is a majority by itself in `a` but not in `b`. Such a change is not
 * allowed, because the node has a lease that never expires and that no other node knows of (J2).
 */
static bool node_loses_sole_majority(const struct core_config *a, const struct core_config *b)
{
	uint64_t votes_a = 0, votes_b = 0;

	for (uint8_t n = 0; n < b->n_nodes; n++) {
		votes_a += n < a->n_nodes ? a->nodes[n].votes : 0;
		votes_b += b->nodes[n].votes;
	}
	for (uint8_t n = 0; n < a->n_nodes; n++)
		if (a->nodes[n].votes * 2ULL > votes_a && b->nodes[n].votes * 2ULL <= votes_b)
			return true;
	return false;
}

/*
 * Returns whether every node keeps its number in `b`, so that heartbeats and records continue to
 * refer to the same nodes (J1). A replacement inherits the number (J10).
 */
static bool node_numbers_are_preserved(const struct core_config *a, const struct core_config *b)
{
	if (b->n_nodes < a->n_nodes || b->self != a->self)
		return false;
	for (uint8_t n = 0; n < a->n_nodes; n++) {
		bool in_both = !a->nodes[n].removed && !b->nodes[n].removed;
		bool replaceable =
			in_both && n != a->self && a->nodes[n].votes == b->nodes[n].votes;

		if ((!replaceable && !object_name_equal(a->nodes[n].name, b->nodes[n].name)) ||
		    (in_both && a->nodes[n].hosts != b->nodes[n].hosts))
			return false;
	}
	return true;
}

/* ---- removing nodes (J8) ---- */

static node_mask nodes_removed_by(const struct core_config *a, const struct core_config *b)
{
	node_mask mask = 0;

	for (uint8_t n = 0; n < a->n_nodes && n < b->n_nodes; n++)
		mask |= !a->nodes[n].removed && b->nodes[n].removed ? node_bit(n) : 0;
	return mask;
}

/*
 * Returns whether at least two voters remain if configuration `b` removes nodes. If a single voter
 * remained, a returning node could not tell whether that voter now forms the whole cluster or is
 * merely cut off from the others.
 */
static bool enough_voters_remain(const struct core_config *a, const struct core_config *b)
{
	unsigned int voters = 0;

	for (uint8_t n = 0; n < b->n_nodes; n++)
		voters += b->nodes[n].votes > 0;
	return !nodes_removed_by(a, b) || voters > 1;
}

node_mask member_change_nodes_being_removed(const struct core *c)
{
	const struct cluster_desired *record = &c->desired.cluster;

	if (!record->changes_members)
		return 0;
	if (is_keyless(c, c->self))
		return c->witness.label.removes;
	return record->config_hash == c->reconfig.ready_hash ? c->reconfig.removes : 0;
}

/* ---- changing `takeover` (J9) ---- */

/*
 * Returns whether the `takeover` setting may change from `a` to `b`. If a node fails while some
 * nodes rely on leases and others on fencing, the survivors must fence the failed node. The
 * survivors use the devices of the configuration that says "fence", so the new configuration must
 * keep those devices.
 */
static bool is_takeover_change_safe(const struct core_config *a, const struct core_config *b)
{
	if (a->takeover == b->takeover)
		return true;
	for (uint8_t n = 0; n < b->n_nodes; n++) {
		const struct core_node_config *from = &a->nodes[n], *to = &b->nodes[n];

		if (n >= a->n_nodes || from->votes != to->votes || from->removed != to->removed ||
		    from->storage_levels != to->storage_levels)
			return false;
		if (a->takeover == TAKEOVER_FENCE && from->n_fence_levels && !to->n_fence_levels)
			return false;
	}
	return true;
}

/* ---- whether and when the change may proceed ---- */

/*
 * Returns whether a reachable peer already uses the configuration `next`. Such a peer cannot join a
 * view with nodes that still use the old configuration.
 */
static bool peer_runs_next_config(const struct core *c, const struct core_config *next)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		if (!is_self(c, n) && c->peers[n].reachable &&
		    c->peers[n].header.config_hash == next->config_hash)
			return true;
	return false;
}

/*
 * Returns whether this node can switch to the configuration `next` while the cluster runs. Normally
 * the old and new majorities must overlap. A node without a view is exempt if the cluster has
 * already agreed on `next`, so that it can catch up after missing several changes.
 */
static bool is_online_change_possible(const struct core *c, const struct core_config *next)
{
	bool agreed = c->desired.cluster.config_hash == next->config_hash ||
		      peer_runs_next_config(c, next);
	bool meet = majorities_intersect(&c->cfg, next) &&
		    !node_loses_sole_majority(&c->cfg, next) &&
		    is_takeover_change_safe(&c->cfg, next);

	return node_numbers_are_preserved(&c->cfg, next) && enough_voters_remain(&c->cfg, next) &&
	       (meet || (agreed && !local_hb(c)->installed.epoch)) &&
	       !c->cfg.disk_timeout_us == !next->disk_timeout_us;
}

/* Whether the installed view is still quorate with the new votes. */
static bool view_survives_change(const struct core *c, const struct core_config *next)
{
	uint32_t votes = 0, total = 0;

	if (c->cfg.disk_timeout_us && c->cfg.takeover != next->takeover)
		/*
		 * The votes and the quorum disk are unchanged, so even a view with half of the
		 * votes continues (J9).
		 */
		return true;
	for (uint8_t n = 0; n < next->n_nodes; n++) {
		total += next->nodes[n].votes;
		votes +=
			node_mask_has(local_hb(c)->installed.members, n) ? next->nodes[n].votes : 0;
	}
	return !local_hb(c)->installed.epoch || votes * 2 > total;
}

/*
 * Whether a view is being formed with the current votes, and all its members can still accept it.
 */
static bool is_view_change_in_progress(const struct core *c)
{
	const struct view *v = &local_hb(c)->accepted;
	unsigned int n;

	node_mask_for_each (n, v->members & ~node_bit(c->self)) {
		if (!c->peers[n].reachable || c->peers[n].mismatch)
			return false;
	}
	return v->members && !view_equal(v, &local_hb(c)->installed);
}

static bool may_switch_config_now(const struct core *c, const struct core_config *next)
{
	if (is_view_change_in_progress(c))
		return false;
	return view_survives_change(c, next) || peer_runs_next_config(c, next);
}

/*
 * Returns the nodes that `next` removes and that must be confirmed down. There are none if this
 * node has no view, or if a peer already uses `next`.
 */
node_mask member_change_removed_nodes(const struct core *c, const struct core_config *next)
{
	return local_hb(c)->installed.epoch && !peer_runs_next_config(c, next)
		       ? nodes_removed_by(&c->cfg, next)
		       : 0;
}

int member_change_validate(const struct core *c, const struct core_config *next)
{
	if (!is_online_change_possible(c, next))
		return -EINVAL;
	return may_switch_config_now(c, next) ? 1 : -EBUSY;
}

/*
 * Initializes the state for a node that the new configuration adds. As after a restart, assume that
 * any incarnation of that node may have been granted a lease until now (L5, L8).
 */
static void init_added_peer(struct core *c, uint8_t node)
{
	struct peer *p = &c->peers[node];

	p->excluded = p->included = local_hb(c)->promised;
	p->grant_expiry = ha_time_add(c->now, lease_expiry_wait_us(c, c->lease.longest_us));
	/* Create a default record, unless the node still has one from before it was removed. */
	if (!c->desired.nodes[node].version.epoch)
		c->desired.nodes[node] = (struct node_desired){.target_state = TARGET_ONLINE,
							       .request.node = NODE_NONE};
	local_hb(c)->replies[node] = (struct request_reply){.id.node = NODE_NONE};
}

/*
 * Clears the state of a node that the new configuration removes. Nothing more is received from that
 * node, and its earlier reports no longer count.
 */
static void clear_removed_peer(struct core *c, uint8_t node)
{
	struct peer *p = &c->peers[node];

	p->reachable = p->verified = p->isolated = p->late = p->unresponsive = false;
	p->paths = 0;
	p->lease_until = p->quarantine_until = HA_TIME_ZERO;
	c->qdisk.writers &= ~node_bit(node);
	c->qdisk.disk_only &= ~node_bit(node);
	c->qdisk.on_other_disk &= ~node_bit(node);
	local_hb(c)->replies[node] = (struct request_reply){.id.node = NODE_NONE};
}

/*
 * Drops all grants, so that this node's lease expires and its view ends. If the node has no lease,
 * discards the view immediately (J6).
 */
static void let_view_expire(struct core *c)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		c->peers[n].lease_until = HA_TIME_ZERO;
	if (c->lease.valid)
		return;
	local_hb(c)->installed = (struct view){.coordinator = NODE_NONE};
	local_hb(c)->accepted.members = 0;
	c->desired.recommitted = false;
}

/*
 * Returns whether `b` only removes nodes and leaves all other votes unchanged. In that case, any
 * set with half of the remaining votes overlaps every majority of the old configuration, because
 * the removed nodes no longer vote (J4).
 */
static bool change_only_removes_nodes(const struct core_config *a, const struct core_config *b)
{
	for (uint8_t n = 0; n < b->n_nodes; n++)
		if (n >= a->n_nodes ||
		    (!b->nodes[n].removed && b->nodes[n].votes != a->nodes[n].votes))
			return false;
	return nodes_removed_by(a, b) != 0;
}

void member_change_migrate_state(const struct core *old, struct core *c)
{
	c->reconfig.only_removed = change_only_removes_nodes(&old->cfg, &c->cfg);
	if (!view_survives_change(old, &c->cfg))
		let_view_expire(c);
	votes_load_from_config(c);
	lease_keep_former_votes(c, &old->cfg);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		struct peer *p = &c->peers[n];

		for (uint8_t t = old->cfg.n_nodes; t < c->cfg.n_nodes; t++)
			p->fences[t].executor = NODE_NONE;
		if (!node_mask_has(c->membership.configured, n))
			clear_removed_peer(c, n);
		else if (!node_mask_has(old->membership.configured, n))
			init_added_peer(c, n);
	}
}

/*
 * Returns whether, in the current membership change, this node and `node` are on different sides:
 * one uses the new configuration and the other still uses the old configuration (J6).
 */
static bool uses_other_config_of_change(const struct core *c, unsigned int node)
{
	uint64_t next = c->desired.cluster.config_hash;

	return c->desired.cluster.changes_members && c->peers[node].mismatch &&
	       node_mask_has(local_hb(c)->accepted.members, node) &&
	       (c->cfg.config_hash == next) != (c->peers[node].header.config_hash == next);
}

/*
 * Returns whether lease grants from `node` are accepted. Either both nodes must be configured with
 * the same nodes and votes, or the only difference must be the current membership change, which one
 * of the two nodes has not applied yet (J6).
 */
bool member_change_grants_count(const struct core *c, unsigned int node)
{
	return !c->peers[node].mismatch || uses_other_config_of_change(c, node);
}

static uint64_t config_switch_time_limit_us(const struct core *c)
{
	return c->cfg.request_timeout_us * c->cfg.n_nodes;
}

/*
 * Whether the cluster agreed on the sender's configuration later than on this node's configuration.
 * If so, a node number refers to the same node in both configurations (J1).
 */
bool member_change_sender_is_newer(const struct core *c, const struct heartbeat_header *h)
{
	return h->config_hash == h->cluster.config_hash &&
	       record_version_compare(&h->cluster.version, &c->desired.cluster.version) > 0;
}

/*
 * Returns whether `node` has other nodes configured, and a newer record with reduced voters. It may
 * have been given a quorum by force, and this node cannot adopt that record (V17).
 */
bool member_change_peer_has_other_voters(const struct core *c, unsigned int node)
{
	const struct peer *p = &c->peers[node];

	return p->mismatch && cluster_has_reduced_voters(&p->header.cluster) &&
	       record_version_compare(&p->header.cluster.version, &c->desired.cluster.version) > 0;
}

static bool peer_has_newer_config(const struct core *c, unsigned int node)
{
	const struct peer *p = &c->peers[node];

	return !is_self(c, node) && p->reachable && p->mismatch &&
	       member_change_sender_is_newer(c, &p->header);
}

/*
 * Returns whether exactly one of the two nodes, this node or `node`, has applied the new
 * configuration, while the other is still waiting for its turn.
 */
static bool is_config_switch_pending(const struct core *c, unsigned int node)
{
	const struct peer *p = &c->peers[node];

	return p->reachable && uses_other_config_of_change(c, node) &&
	       ha_time_since(c->now, p->config_since) < config_switch_time_limit_us(c);
}

/*
 * Returns whether `node` is presumably restarting its daemon to apply the next configuration: it
 * has staged that configuration and became unreachable recently. If the node has failed instead,
 * the mistake only delays the configuration change on the other nodes.
 */
static bool is_restarting_for_change(const struct core *c, unsigned int node)
{
	const struct peer *p = &c->peers[node];

	return !p->reachable && p->header.pending_hash == c->desired.cluster.config_hash &&
	       p->silence_us < config_switch_time_limit_us(c);
}

/*
 * Returns whether it is this node's turn to apply the new configuration. A daemon is briefly
 * unavailable while it applies a configuration. The nodes therefore take turns in ascending order,
 * skipping absent nodes, which keeps lease renewal and failure detection working (J7).
 */
bool member_change_is_local_turn(const struct core *c)
{
	unsigned int n;

	/* A node without a view keeps no lease alive, and the others may need it for a quorum. */
	if (!local_hb(c)->installed.epoch)
		return true;
	node_mask_for_each (n, c->membership.configured & ~c->membership.keyless &
				       (node_bit(c->self) - 1)) {
		const struct peer *p = &c->peers[n];

		if (p->header.config_hash == c->desired.cluster.config_hash)
			continue;
		if (p->reachable ? node_mask_has(local_hb(c)->installed.members, n)
				 : is_restarting_for_change(c, n))
			return false;
	}
	return true;
}

ha_time member_change_view_frozen_until(const struct core *c)
{
	ha_time until = HA_TIME_ZERO;
	unsigned int n;

	node_mask_for_each (n, c->desired.cluster.changes_members ? local_hb(c)->installed.members
								  : 0) {
		if (!is_self(c, n) && is_config_switch_pending(c, n))
			until = ha_time_max(until, ha_time_add(c->peers[n].config_since,
							       config_switch_time_limit_us(c)));
	}
	return until;
}

/*
 * Deletes the nodes that are no longer configured from the monitor records, so that their settings
 * do not apply to a later node with the same number (J8).
 */
static void purge_removed_from_monitors(struct core *c)
{
	for (uint16_t m = 0; m < c->cfg.n_monitors; m++) {
		struct monitor_desired *record = &c->desired.monitors[m];

		if (!((record->suspended | record->failing) & ~c->membership.configured))
			continue;
		record->suspended &= c->membership.configured;
		record->failing &= c->membership.configured;
		record->version = records_next_version(c);
	}
}

/*
 * Returns whether all voters use the new configuration, so that no quorum can form under the old
 * one (J4). A change of `takeover` checks all members instead of all voters, so that no member
 * still runs a group under the old setting (J9).
 */
static bool all_use_new_config(const struct core *c)
{
	node_mask members = local_hb(c)->installed.members;
	node_mask required = c->desired.cluster.changes_takeover ? members : votes_voting_nodes(c);
	unsigned int n;

	node_mask_for_each (n, required) {
		const struct heartbeat_header *h = &c->peers[n].header;

		/* New link addresses do not change the safety hash. */
		if (!node_mask_has(members, n) || h->safety_hash != c->cfg.safety_hash ||
		    (h->pending_hash == c->cfg.config_hash &&
		     h->config_hash != c->cfg.config_hash) ||
		    (!is_self(c, n) &&
		     record_version_compare(&h->cluster.version, &c->desired.cluster.version) != 0))
			return false;
	}
	/*
	 * Do not complete the change in a view with only half of the votes. Its quorum rests on
	 * fencing, which may no longer count afterwards.
	 */
	return votes_is_majority(c, members);
}

void member_change_try_complete(struct core *c, bool others_off)
{
	if (!c->desired.cluster.changes_members || !core_may_write_records(c) ||
	    c->desired.cluster.config_hash != c->cfg.config_hash || !all_use_new_config(c) ||
	    (c->desired.cluster.changes_takeover && !others_off))
		return;
	purge_removed_from_monitors(c);
	c->desired.cluster.version = records_next_version(c);
	/*
	 * A switch to an arbiter takes a second round: the change stays open, so that the arbiter
	 * is not used until all nodes have stopped relying on fencing (J9).
	 */
	c->desired.cluster.changes_members = c->desired.cluster.changes_takeover && c->cfg.arbiter;
	c->desired.cluster.changes_takeover = false;
	records_on_desired_change(c);
}

/*
 * Returns the newest cluster record. The record may come from a peer with a different node list.
 * Although the other records of such a peer are ignored, its cluster record is valid, because a
 * quorum has agreed on it (J3).
 */
const struct cluster_desired *member_change_newest_record(const struct core *c)
{
	const struct cluster_desired *newest = &c->desired.cluster;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		const struct cluster_desired *record = &c->peers[n].header.cluster;

		if (peer_has_newer_config(c, n) &&
		    record_version_compare(&record->version, &newest->version) > 0)
			newest = record;
	}
	return newest;
}
