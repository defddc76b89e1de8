/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Other nodes, votes or takeover while the cluster runs (J1 to J9): for a moment some nodes go
 * by the former configuration and some by the next one. What keeps them from deciding against each
 * other is that every majority of the one has a voter in common with every majority of the other.
 */
#include "core/internal.h"

#include <errno.h>

/* Rule J2. `most`: the votes of both together, by node the more of the two. */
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

/* Who alone is a majority has a lease without an end, and nobody else knows of any (rule J2). */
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

/* Rule J1: numbers in heartbeats and rows go on to mean the same nodes. */
static bool node_numbers_are_preserved(const struct core_config *a, const struct core_config *b)
{
	if (b->n_nodes < a->n_nodes || b->self != a->self)
		return false;
	for (uint8_t n = 0; n < a->n_nodes; n++) {
		bool in_both = !a->nodes[n].removed && !b->nodes[n].removed;

		if (!object_name_equal(a->nodes[n].name, b->nodes[n].name) ||
		    (in_both && a->nodes[n].hosts != b->nodes[n].hosts))
			return false;
	}
	return true;
}

/* ---- nodes that go (rule J8) ---- */

static node_mask nodes_removed_by(const struct core_config *a, const struct core_config *b)
{
	node_mask mask = 0;

	for (uint8_t n = 0; n < a->n_nodes && n < b->n_nodes; n++)
		mask |= !a->nodes[n].removed && b->nodes[n].removed ? node_bit(n) : 0;
	return mask;
}

/* One that is left alone could not be told from one that is cut off, by who comes back. */
static bool enough_voters_remain(const struct core_config *a, const struct core_config *b)
{
	unsigned int voters = 0;

	for (uint8_t n = 0; n < b->n_nodes; n++)
		voters += b->nodes[n].votes > 0;
	return !nodes_removed_by(a, b) || voters > 1;
}

/* ---- another takeover (rule J9) ---- */

/*
 * Whoever is lost while some go by leases and some by fencing has to be switched off by those who
 * are left: by the devices of the configuration that says "fence", which the next one has, too.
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

/* ---- whether, and when ---- */

/* Some node goes by `next` already, and can never join a view of those who do not. */
static bool peer_runs_next_config(const struct core *c, const struct core_config *next)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		if (!is_self(c, n) && c->peers[n].reachable &&
		    c->peers[n].header.config_hash == next->config_hash)
			return true;
	return false;
}

/* Who was away may have missed several steps: it has no view that would have to go on. */
static bool is_online_change_possible(const struct core *c, const struct core_config *next)
{
	bool agreed = c->desired.cluster.config_hash == next->config_hash || peer_runs_next_config(c, next);
	bool meet = majorities_intersect(&c->cfg, next) && !node_loses_sole_majority(&c->cfg, next) &&
		    is_takeover_change_safe(&c->cfg, next);

	return node_numbers_are_preserved(&c->cfg, next) && enough_voters_remain(&c->cfg, next) &&
	       (meet || (agreed && !local_hb(c)->installed.epoch)) &&
	       !c->cfg.disk_timeout_us == !next->disk_timeout_us;
}

/* The view can go on by the next votes. */
static bool view_survives_change(const struct core *c, const struct core_config *next)
{
	uint32_t votes = 0, total = 0;

	if (c->cfg.disk_timeout_us && c->cfg.takeover != next->takeover)
		return true; /* rule J9: also one of a half, as votes and disk stay */
	for (uint8_t n = 0; n < next->n_nodes; n++) {
		total += next->nodes[n].votes;
		votes += node_mask_has(local_hb(c)->installed.members, n) ? next->nodes[n].votes : 0;
	}
	return !local_hb(c)->installed.epoch || votes * 2 > total;
}

/* A view is being made by the present votes, and all of its members can still accept it. */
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

/* The nodes that `next` removes and that need a proof; none if others have begun or gone on. */
node_mask member_change_removed_nodes(const struct core *c, const struct core_config *next)
{
	return local_hb(c)->installed.epoch && !peer_runs_next_config(c, next) ? nodes_removed_by(&c->cfg, next) : 0;
}

int member_change_validate(const struct core *c, const struct core_config *next)
{
	if (!is_online_change_possible(c, next))
		return -EINVAL;
	return may_switch_config_now(c, next) ? 1 : -EBUSY;
}

/* As in a core that begins: any life of it may have been granted something up to now (L5, L8). */
static void init_added_peer(struct core *c, uint8_t node)
{
	struct peer *p = &c->peers[node];

	p->excluded = p->included = local_hb(c)->promised;
	p->grant_expiry = ha_time_add(c->now, lease_expiry_wait_us(c, c->lease.longest_us));
	if (!c->desired.nodes[node].version.epoch) /* else it had a row before it was removed */
		c->desired.nodes[node] =
			(struct node_desired){.target_state = TARGET_ONLINE, .request.node = NODE_NONE};
	local_hb(c)->replies[node] = (struct request_reply){.id.node = NODE_NONE};
}

/* `node` was removed: nothing is heard of it from now on, and nothing that it has said counts. */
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

/* Rule J6: the lease runs out, and the view with it; without one there is just the view. */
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
 * Rule J4: each half that is left then has a voter in common with each former majority, since who
 * was removed can be in none any more.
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
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		struct peer *p = &c->peers[n];

		for (uint8_t t = old->cfg.n_nodes; t < c->cfg.n_nodes; t++)
			p->fences[t].executor = NODE_NONE;
		if (!node_mask_has(c->membership.configured, n))
			clear_removed_peer(c, n);
		else if (!node_mask_has(old->membership.configured, n))
			init_added_peer(c, n);
		else if (!is_self(c, n) && p->verified)
			p->mismatch = p->header.safety_hash != c->cfg.safety_hash;
		/* rule J9: what was granted before may need the wait that watchdogs ask for now */
		if (old->cfg.takeover != c->cfg.takeover)
			p->grant_expiry = ha_time_max(
				p->grant_expiry,
				ha_time_add(c->now, lease_expiry_wait_us(c, c->lease.longest_us)));
	}
}

/* Rule J6: of the two configurations of a change `node` has the one, and this node the other. */
static bool is_on_other_side_of_change(const struct core *c, unsigned int node)
{
	uint64_t next = c->desired.cluster.config_hash;

	return c->desired.cluster.changes_members && c->peers[node].mismatch &&
	       node_mask_has(local_hb(c)->accepted.members, node) &&
	       (c->cfg.config_hash == next) != (c->peers[node].header.config_hash == next);
}

/* `node` goes by our nodes and votes, or by those of the next step or the last (rule J6). */
bool member_change_grants_count(const struct core *c, unsigned int node)
{
	return !c->peers[node].mismatch || is_on_other_side_of_change(c, node);
}

static uint64_t switchover_time_limit_us(const struct core *c)
{
	return c->cfg.request_timeout_us * c->cfg.n_nodes;
}

/* The configuration of the sender was agreed on after ours, of the same numbers (rule J1). */
bool member_change_sender_is_newer(const struct core *c, const struct heartbeat_header *h)
{
	return h->config_hash == h->cluster.config_hash &&
	       record_version_compare(&h->cluster.version, &c->desired.cluster.version) > 0;
}

static bool peer_has_newer_config(const struct core *c, unsigned int node)
{
	const struct peer *p = &c->peers[node];

	return !is_self(c, node) && p->reachable && p->mismatch && member_change_sender_is_newer(c, &p->header);
}

/* The node is about to follow, or to be followed: one after the other. */
static bool is_switchover_pending(const struct core *c, unsigned int node)
{
	const struct peer *p = &c->peers[node];

	return p->reachable && is_on_other_side_of_change(c, node) && ha_time_since(c->now, p->config_since) < switchover_time_limit_us(c);
}

/* The node had the next configuration ready, and was not heard since. Under load the next process
 * takes longer than a stall may last; who has failed delays the others, not the groups. */
static bool is_restarting_for_change(const struct core *c, unsigned int node)
{
	const struct peer *p = &c->peers[node];

	return !p->reachable && p->header.pending_hash == c->desired.cluster.config_hash &&
	       p->silence_us < switchover_time_limit_us(c);
}

/*
 * Rule J7: an agent that changes over is away for a moment. So that leases go on, and failures are
 * found, no two are away at once: the lower numbers go first, but for those who are gone.
 */
bool member_change_is_local_turn(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, c->membership.configured & (node_bit(c->self) - 1)) {
		const struct peer *p = &c->peers[n];

		if (p->header.config_hash == c->desired.cluster.config_hash)
			continue;
		if (p->reachable ? node_mask_has(local_hb(c)->installed.members, n) : is_restarting_for_change(c, n))
			return false;
	}
	return true;
}

ha_time member_change_view_frozen_until(const struct core *c)
{
	ha_time until = HA_TIME_ZERO;
	unsigned int n;

	node_mask_for_each (n, c->desired.cluster.changes_members ? local_hb(c)->installed.members : 0) {
		if (!is_self(c, n) && is_switchover_pending(c, n))
			until = ha_time_max(until,
					    ha_time_add(c->peers[n].config_since, switchover_time_limit_us(c)));
	}
	return until;
}

/* Rule J8: what was ordered for a node that was removed is not for a later one of its number. */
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
 * All voters go by the new configuration, so nobody could decide by the former one (J4). For
 * another takeover all members do, so none runs anything by the former one (J9).
 */
static bool all_use_new_config(const struct core *c)
{
	node_mask members = local_hb(c)->installed.members;
	node_mask required = c->desired.cluster.changes_takeover ? members : votes_voting_nodes(c);
	unsigned int n;

	node_mask_for_each (n, required) {
		const struct heartbeat_header *h = &c->peers[n].header;

		if (!node_mask_has(members, n) || h->safety_hash != c->cfg.safety_hash ||
		    (!is_self(c, n) &&
		     record_version_compare(&h->cluster.version, &c->desired.cluster.version) != 0))
			return false;
	}
	return votes_is_majority(c, members); /* a half would lose what it has by fencing */
}

void member_change_try_complete(struct core *c, bool others_off)
{
	if (!c->desired.cluster.changes_members || !core_may_write_records(c) ||
	    c->desired.cluster.config_hash != c->cfg.config_hash || !all_use_new_config(c) ||
	    (c->desired.cluster.changes_takeover && !others_off))
		return;
	purge_removed_from_monitors(c);
	c->desired.cluster.version = records_next_version(c);
	/* rule J9: an arbiter decides only when fencing does so for nobody any more */
	c->desired.cluster.changes_members = c->desired.cluster.changes_takeover && c->cfg.arbiter;
	c->desired.cluster.changes_takeover = false;
	records_on_desired_change(c);
}

/* Rule J3: of who goes by other nodes than we nothing else counts; but this was agreed on. */
const struct cluster_desired *member_change_newest_record(const struct core *c)
{
	const struct cluster_desired *newest = &c->desired.cluster;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		const struct cluster_desired *record = &c->peers[n].header.cluster;

		if (peer_has_newer_config(c, n) && record_version_compare(&record->version, &newest->version) > 0)
			newest = record;
	}
	return newest;
}
