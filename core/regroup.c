/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Other nodes, votes or takeover while the cluster runs (J1 to J9): for a moment some nodes go
 * by the former configuration and some by the next one. What keeps them from deciding against each
 * other is that every majority of the one has a voter in common with every majority of the other.
 */
#include "core/internal.h"

#include <errno.h>

/* Rule J2. `most`: the votes of both together, by node the more of the two. */
static bool majorities_meet(const struct core_config *a, const struct core_config *b)
{
	uint64_t votes_a = 0, votes_b = 0, most = 0;

	for (uint8_t n = 0; n < NODES_MAX; n++) {
		uint64_t in_a = n < a->n_nodes ? a->nodes[n].votes : 0;
		uint64_t in_b = n < b->n_nodes ? b->nodes[n].votes : 0;

		votes_a += in_a;
		votes_b += in_b;
		most += in_a > in_b ? in_a : in_b;
	}
	return votes_a / 2 + 1 + votes_b / 2 + 1 > most;
}

/* Who alone is a majority has a lease without an end, and nobody else knows of any (rule J2). */
static bool has_endless(const struct core_config *a, const struct core_config *b)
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
static bool numbers_stay(const struct core_config *a, const struct core_config *b)
{
	if (b->n_nodes < a->n_nodes || b->self != a->self)
		return false;
	for (uint8_t n = 0; n < a->n_nodes; n++) {
		bool there = !a->nodes[n].removed && !b->nodes[n].removed;

		if (!name_is(a->nodes[n].name, b->nodes[n].name) ||
		    (there && a->nodes[n].hosts != b->nodes[n].hosts))
			return false;
	}
	return true;
}

/* ---- nodes that go (rule J8) ---- */

static node_mask removed_by(const struct core_config *a, const struct core_config *b)
{
	node_mask mask = 0;

	for (uint8_t n = 0; n < a->n_nodes && n < b->n_nodes; n++)
		mask |= !a->nodes[n].removed && b->nodes[n].removed ? node_bit(n) : 0;
	return mask;
}

/* One that is left alone could not be told from one that is cut off, by who comes back. */
static bool enough_stay(const struct core_config *a, const struct core_config *b)
{
	unsigned int voters = 0;

	for (uint8_t n = 0; n < b->n_nodes; n++)
		voters += b->nodes[n].votes > 0;
	return !removed_by(a, b) || voters > 1;
}

/* ---- another takeover (rule J9) ---- */

/*
 * Whoever is lost while some go by leases and some by fencing has to be switched off by those who
 * are left: by the devices of the configuration that says "fence", which the next one has, too.
 */
static bool takeover_fits(const struct core_config *a, const struct core_config *b)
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
static bool has_begun(const struct core *c, const struct core_config *next)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		if (!is_self(c, n) && c->peers[n].heard &&
		    c->peers[n].head.config_hash == next->config_hash)
			return true;
	return false;
}

/* Who was away may have missed several steps: it has no view that would have to go on. */
static bool fits(const struct core *c, const struct core_config *next)
{
	bool agreed = c->desired.cluster.config_hash == next->config_hash || has_begun(c, next);
	bool meet = majorities_meet(&c->cfg, next) && !has_endless(&c->cfg, next) &&
		    takeover_fits(&c->cfg, next);

	return numbers_stay(&c->cfg, next) && enough_stay(&c->cfg, next) &&
	       (meet || (agreed && !own(c)->installed.epoch)) &&
	       !c->cfg.disk_timeout_us == !next->disk_timeout_us;
}

/* The view can go on by the next votes. */
static bool view_lasts(const struct core *c, const struct core_config *next)
{
	uint32_t votes = 0, total = 0;

	if (c->cfg.disk_timeout_us && c->cfg.takeover != next->takeover)
		return true; /* rule J9: also one of a half, as votes and disk stay */
	for (uint8_t n = 0; n < next->n_nodes; n++) {
		total += next->nodes[n].votes;
		votes += node_mask_has(own(c)->installed.members, n) ? next->nodes[n].votes : 0;
	}
	return !own(c)->installed.epoch || votes * 2 > total;
}

/* A view is being made by the present votes, and all of its members can still accept it. */
static bool is_view_made(const struct core *c)
{
	const struct view *v = &own(c)->accepted;
	unsigned int n;

	node_mask_for_each (n, v->members & ~node_bit(c->self)) {
		if (!c->peers[n].heard || c->peers[n].mismatch)
			return false;
	}
	return v->members && !view_equal(v, &own(c)->installed);
}

static bool may_begin(const struct core *c, const struct core_config *next)
{
	if (is_view_made(c))
		return false;
	return view_lasts(c, next) || has_begun(c, next);
}

/* The nodes that `next` removes and that need a proof; none if others have begun or gone on. */
node_mask regroup_removes(const struct core *c, const struct core_config *next)
{
	return own(c)->installed.epoch && !has_begun(c, next) ? removed_by(&c->cfg, next) : 0;
}

int regroup_judge(const struct core *c, const struct core_config *next)
{
	if (!fits(c, next))
		return -EINVAL;
	return may_begin(c, next) ? 1 : -EBUSY;
}

/* As in a core that begins: any life of it may have been granted something up to now (L5, L8). */
static void begin_peer(struct core *c, uint8_t node)
{
	struct peer *p = &c->peers[node];

	p->excluded = p->included = own(c)->promised;
	p->granted_clear = ha_time_add(c->now, lease_clear_us(c, c->lease.longest_us));
	if (!c->desired.nodes[node].version.epoch) /* else it had a row before it was removed */
		c->desired.nodes[node] =
			(struct node_intent){.wanted = WANTED_ONLINE, .request.node = NODE_NONE};
	own(c)->answers[node] = (struct answer){.id.node = NODE_NONE};
}

/* `node` was removed: nothing is heard of it from now on, and nothing that it has said counts. */
static void end_peer(struct core *c, uint8_t node)
{
	struct peer *p = &c->peers[node];

	p->heard = p->verified = p->isolated = p->late = p->stalled = false;
	p->paths = 0;
	p->lease_until = p->quarantine_until = HA_TIME_ZERO;
	c->qdisk.fresh &= ~node_bit(node);
	c->qdisk.shown &= ~node_bit(node);
	c->qdisk.apart &= ~node_bit(node);
	own(c)->answers[node] = (struct answer){.id.node = NODE_NONE};
}

/* Rule J6: the lease runs out, and the view with it; without one there is just the view. */
static void give_up_view(struct core *c)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		c->peers[n].lease_until = HA_TIME_ZERO;
	if (c->lease.valid)
		return;
	own(c)->installed = (struct view){.coordinator = NODE_NONE};
	own(c)->accepted.members = 0;
	c->desired.recommitted = false;
}

/*
 * Rule J4: each half that is left then has a voter in common with each former majority, since who
 * was removed can be in none any more.
 */
static bool only_removes(const struct core_config *a, const struct core_config *b)
{
	for (uint8_t n = 0; n < b->n_nodes; n++)
		if (n >= a->n_nodes ||
		    (!b->nodes[n].removed && b->nodes[n].votes != a->nodes[n].votes))
			return false;
	return removed_by(a, b) != 0;
}

void regroup_carry(const struct core *old, struct core *c)
{
	c->reconfig.only_removed = only_removes(&old->cfg, &c->cfg);
	if (!view_lasts(old, &c->cfg))
		give_up_view(c);
	core_count_votes(c);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		struct peer *p = &c->peers[n];

		for (uint8_t t = old->cfg.n_nodes; t < c->cfg.n_nodes; t++)
			p->fences[t].by = NODE_NONE;
		if (!node_mask_has(c->membership.configured, n))
			end_peer(c, n);
		else if (!node_mask_has(old->membership.configured, n))
			begin_peer(c, n);
		else if (!is_self(c, n) && p->verified)
			p->mismatch = p->head.safety_hash != c->cfg.safety_hash;
		/* rule J9: what was granted before may need the wait that watchdogs ask for now */
		if (old->cfg.takeover != c->cfg.takeover)
			p->granted_clear = ha_time_max(
				p->granted_clear,
				ha_time_add(c->now, lease_clear_us(c, c->lease.longest_us)));
	}
}

/* Rule J6: of the two configurations of a change `node` has the one, and this node the other. */
static bool knows(const struct core *c, unsigned int node)
{
	uint64_t next = c->desired.cluster.config_hash;

	return c->desired.cluster.regroups && c->peers[node].mismatch &&
	       node_mask_has(own(c)->accepted.members, node) &&
	       (c->cfg.config_hash == next) != (c->peers[node].head.config_hash == next);
}

/* `node` goes by our nodes and votes, or by those of the next step or the last (rule J6). */
bool regroup_counts(const struct core *c, unsigned int node)
{
	return !c->peers[node].mismatch || knows(c, node);
}

static uint64_t limit_us(const struct core *c)
{
	return c->cfg.request_timeout_us * c->cfg.n_nodes;
}

/* The configuration of the sender was agreed on after ours, of the same numbers (rule J1). */
bool regroup_has_newer(const struct core *c, const struct vector_head *h)
{
	return h->config_hash == h->cluster.config_hash &&
	       version_compare(&h->cluster.version, &c->desired.cluster.version) > 0;
}

static bool is_ahead(const struct core *c, unsigned int node)
{
	const struct peer *p = &c->peers[node];

	return !is_self(c, node) && p->heard && p->mismatch && regroup_has_newer(c, &p->head);
}

/* The node is about to follow, or to be followed: one after the other. */
static bool is_changing_over(const struct core *c, unsigned int node)
{
	const struct peer *p = &c->peers[node];

	return p->heard && knows(c, node) && ha_time_since(c->now, p->config_since) < limit_us(c);
}

/* The node had the next configuration ready, and was not heard since. Under load the next process
 * takes longer than a stall may last; who has failed delays the others, not the groups. */
static bool is_taking_over(const struct core *c, unsigned int node)
{
	const struct peer *p = &c->peers[node];

	return !p->heard && p->head.pending_hash == c->desired.cluster.config_hash &&
	       p->silence_us < limit_us(c);
}

/*
 * Rule J7: an agent that changes over is away for a moment. So that leases go on, and failures are
 * found, no two are away at once: the lower numbers go first, but for those who are gone.
 */
bool regroup_is_our_turn(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, c->membership.configured & (node_bit(c->self) - 1)) {
		const struct peer *p = &c->peers[n];

		if (p->head.config_hash == c->desired.cluster.config_hash)
			continue;
		if (p->heard ? node_mask_has(own(c)->installed.members, n) : is_taking_over(c, n))
			return false;
	}
	return true;
}

ha_time regroup_until(const struct core *c)
{
	ha_time until = HA_TIME_ZERO;
	unsigned int n;

	node_mask_for_each (n, c->desired.cluster.regroups ? own(c)->installed.members : 0) {
		if (!is_self(c, n) && is_changing_over(c, n))
			until = ha_time_max(until,
					    ha_time_add(c->peers[n].config_since, limit_us(c)));
	}
	return until;
}

/* Rule J8: what was ordered for a node that was removed is not for a later one of its number. */
static void forget_removed(struct core *c)
{
	for (uint16_t m = 0; m < c->cfg.n_monitors; m++) {
		struct monitor_intent *row = &c->desired.monitors[m];

		if (!((row->suspended | row->failing) & ~c->membership.configured))
			continue;
		row->suspended &= c->membership.configured;
		row->failing &= c->membership.configured;
		row->version = intent_next_version(c);
	}
}

/*
 * All voters go by the new configuration, so nobody could decide by the former one (J4). For
 * another takeover all members do, so none runs anything by the former one (J9).
 */
static bool is_settled(const struct core *c)
{
	node_mask members = own(c)->installed.members;
	node_mask whose = c->desired.cluster.fences ? members : core_voters(c);
	unsigned int n;

	node_mask_for_each (n, whose) {
		const struct vector_head *h = &c->peers[n].head;

		if (!node_mask_has(members, n) || h->safety_hash != c->cfg.safety_hash ||
		    (!is_self(c, n) &&
		     version_compare(&h->cluster.version, &c->desired.cluster.version) != 0))
			return false;
	}
	return core_majority(c, members); /* a half would lose what it has by fencing */
}

void regroup_settle(struct core *c, bool others_off)
{
	if (!c->desired.cluster.regroups || !core_decides(c) ||
	    c->desired.cluster.config_hash != c->cfg.config_hash || !is_settled(c) ||
	    (c->desired.cluster.fences && !others_off))
		return;
	forget_removed(c);
	c->desired.cluster.version = intent_next_version(c);
	/* rule J9: an arbiter decides only when fencing does so for nobody any more */
	c->desired.cluster.regroups = c->desired.cluster.fences && c->cfg.arbiter;
	c->desired.cluster.fences = false;
	intent_changed(c);
}

/* Rule J3: of who goes by other nodes than we nothing else counts; but this was agreed on. */
const struct cluster_intent *regroup_agreed(const struct core *c)
{
	const struct cluster_intent *newest = &c->desired.cluster;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		const struct cluster_intent *row = &c->peers[n].head.cluster;

		if (is_ahead(c, n) && version_compare(&row->version, &newest->version) > 0)
			newest = row;
	}
	return newest;
}
