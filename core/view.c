/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Views (rules V1 to V6). No message is ever awaited: each step looks at the newest vectors.
 *
 *   clique changes -> wanted = clique -> all of it want the same -> (one of them) propose
 *        -> accept -> all accepted -> install          lease ended -> void, from the start
 */
#include "core/internal.h"

#include <string.h>

/* Rule C3: until then a member may have other objects than we: one of us is about to follow. */
static ha_time objects_until(const struct core *c, unsigned int n)
{
	return ha_time_add(c->peers[n].objects_differ_since, c->cfg.request_timeout_us);
}

static bool applying(const struct core *c, unsigned int n)
{
	return node_mask_has(own(c)->installed.members, n) &&
	       !ha_time_reached(objects_until(c, n), c->now);
}

/*
 * Rule C3: who comes from outside has the objects that a quorum has; else those of all members, so
 * that all of them want him.
 */
static bool fits_in(const struct core *c, unsigned int n)
{
	node_mask same = node_bit(c->self), others = 0;
	unsigned int m;

	node_mask_for_each (m, core_all(c) & ~node_bit(c->self)) {
		const struct peer *p = &c->peers[m];

		if (p->heard && !p->mismatch && !p->objects_differ)
			same |= node_bit(m);
		else if (p->heard)
			others |= node_bit(m);
	}
	return node_mask_has(same, n) &&
	       (core_quorate(c, same) || !(others & own(c)->installed.members));
}

/* Rule J8: a node that is being removed joins no view, so that it goes on holding nothing. */
static bool is_being_removed(const struct core *c, unsigned int n)
{
	return c->desired.cluster.regroups &&
	       c->desired.cluster.config_hash == c->reconfig.ready_hash &&
	       node_mask_has(c->reconfig.removes, n);
}

static bool candidate(const struct core *c, unsigned int n)
{
	const struct peer *p = &c->peers[n];

	return p->heard && !p->mismatch && p->head.mode != NODE_MODE_STOPPED &&
	       (node_mask_has(own(c)->installed.members, n) ||
		(fits_in(c, n) && !is_being_removed(c, n)));
}

/*
 * Leaves out the candidates that still have other objects after objects_until(); but to keep one is
 * better than to have no quorum.
 */
static node_mask without_others(const struct core *c, node_mask candidates)
{
	node_mask others = 0;
	unsigned int n;

	node_mask_for_each (n, candidates & ~node_bit(c->self)) {
		if (c->peers[n].objects_differ && !applying(c, n))
			others |= node_bit(n);
	}
	return core_quorate(c, candidates & ~others) ? candidates & ~others : candidates;
}

/* The nodes that `n` hears and that hear it. */
static node_mask mutual(const node_mask heard[NODES_MAX], unsigned int n)
{
	node_mask mask = 0;
	unsigned int m;

	node_mask_for_each (m, heard[n])
		mask |= node_mask_has(heard[m], n) ? node_bit(m) : 0;
	return mask;
}

static void fill_input(const struct core *c, const struct clique_question *q,
		       const node_mask heard[NODES_MAX], struct clique_input *ret)
{
	unsigned int n;

	*ret = (struct clique_input){.preferred = q->members};
	node_mask_for_each (n, q->candidates)
		ret->edges[n] = mutual(heard, n);
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		const struct group_intent *row = &c->desired.groups[g];

		if (row->wanted == WANTED_ONLINE && row->owner < c->cfg.n_nodes)
			ret->groups[row->owner]++;
	}
}

/*
 * Rule V1. A view that has quorum and whose members hear each other is only added to: whoever is
 * outside cannot end it, however many he hears.
 */
static node_mask best_of(const struct core *c, const struct clique_input *in,
			 const struct clique_question *q)
{
	node_mask self = node_bit(c->self), standing = q->members;

	if (!(standing & ~q->candidates) && core_quorate(c, standing) &&
	    clique_is(in, standing | self))
		return clique_best(c, in, standing | self, q->candidates);
	return clique_best(c, in, self, q->candidates);
}

/*
 * Rule D5: a node counts as not hearing those whom it keeps out, but for members of the view;
 * unless there is no quorum then, since a node that flaps is better than none.
 */
static node_mask search(const struct core *c, const struct clique_question *q)
{
	node_mask heard[NODES_MAX] = {0}, kept_out = 0, best;
	struct clique_input in;
	unsigned int n;

	node_mask_for_each (n, q->candidates) {
		node_mask out = q->keeps_out[n];

		out &= node_mask_has(q->members, n) ? ~q->members : ~(node_mask)0;
		heard[n] = q->hears[n] & ~out;
		kept_out |= q->hears[n] & out;
	}
	fill_input(c, q, heard, &in);
	best = best_of(c, &in, q);
	if (!kept_out || core_quorate(c, best))
		return best;
	fill_input(c, q, q->hears, &in);
	return best_of(c, &in, q);
}

static node_mask clique(struct core *c)
{
	node_mask candidates = node_bit(c->self);
	struct clique_question question = {
		.members = view_newest_members(c),
		.waived = c->quorum.discounted,
		.held_out = hold_is_steady(c, c->qdisk.against) ? c->qdisk.against : 0,
		.intent_digest = own(c)->intent_digest};
	unsigned int n;

	node_mask_for_each (n, core_all(c) & ~node_bit(c->self)) {
		if (candidate(c, n))
			candidates |= node_bit(n);
	}
	candidates = without_others(c, candidates);
	question.candidates = candidates;
	question.hears[c->self] = candidates & ~node_bit(c->self);
	question.keeps_out[c->self] = detect_quarantined_here(c);
	node_mask_for_each (n, candidates & ~node_bit(c->self)) {
		question.hears[n] = c->membership.reachable_from[n] & candidates;
		question.keeps_out[n] = c->peers[n].head.quarantined;
	}
	/* a search can take long for 32 nodes: only when something changed */
	if (memcmp(&question, &c->membership.clique_key, sizeof question) != 0) {
		c->membership.clique_key = question;
		c->membership.clique = search(c, &question);
	}
	return c->membership.clique;
}

static void update_wanted(struct core *c)
{
	bool out = own(c)->mode == NODE_MODE_STOPPED || !c->node.incarnation_stored ||
		   forget_waits_until(c).us;
	node_mask wanted = out ? 0 : regroup_until(c).us ? own(c)->installed.members : clique(c);

	if (wanted == own(c)->wanted)
		return;
	if (!own(c)->wanted)
		c->membership.active_since = c->now;
	own(c)->wanted = wanted;
	c->membership.proposed_since = c->now;
	todo(c, TODO_AGAIN);
}

static void say_view(struct core *c, enum event_id id, const struct view *v, node_mask former)
{
	struct event *e = core_say(c, id, v->coordinator);

	e->epoch = v->epoch;
	e->arg[0] = v->members;
	e->arg[1] = former;
}

/* Rule V4, second half: never beyond what is on disk. */
static bool epoch_is_reserved(struct core *c, uint64_t epoch)
{
	if (epoch <= c->persist.epoch_reserve)
		return true;
	if (c->persist.reserve_in_flight < epoch)
		todo(c, TODO_PERSIST);
	return false;
}

/* Rule V7. A view that ended with a lease still names its coordinator: it may have stood. */
static bool is_withdrawn(const struct view *accepted)
{
	return accepted->epoch && !accepted->members && accepted->coordinator == NODE_NONE;
}

/*
 * Rule L8: only its coordinator can make it the view of anybody (V5), and he has gone on to another
 * one without doing so, or withdrawn it (V7).
 */
static bool never_installed(const struct core *c, const struct view *v)
{
	const struct vector_head *h = &c->peers[v->coordinator].head;

	if (is_self(c, v->coordinator))
		return !view_equal(&own(c)->installed, v);
	if (h->accepted.epoch == v->epoch && is_withdrawn(&h->accepted))
		return true;
	return h->promised > v->epoch && h->installed.epoch && h->installed.epoch < v->epoch;
}

/*
 * Whom an accepted view left out has lost nothing by it if it came to nothing. Its coordinator may
 * say so only after a newer view of somebody else has arrived, so this is looked at again.
 */
static void undo_exclusions(struct core *c, const struct view *v)
{
	unsigned int n;

	if (!v->members || !never_installed(c, v))
		return;
	node_mask_for_each (n, core_all(c) & ~v->members) {
		if (c->peers[n].excluded != v->epoch)
			continue;
		c->peers[n].excluded = c->peers[n].excluded_before;
		todo(c, TODO_SEND);
	}
}

static void accept(struct core *c, const struct view *v)
{
	unsigned int n;

	if (own(c)->accepted.members)
		c->membership.unconfirmed_view = own(c)->accepted;
	undo_exclusions(c, &c->membership.unconfirmed_view);
	if (is_self(c, c->membership.unconfirmed_view.coordinator))
		c->membership.unconfirmed_view.members =
			0; /* our own, and not undone above: it was installed */
	own(c)->promised = v->epoch;
	own(c)->accepted = *v;
	epoch_heard(c, v->epoch);
	c->membership.left_out_epoch = 0;
	node_mask_for_each (n, core_all(c) & ~v->members) {
		c->peers[n].excluded_before = c->peers[n].excluded;
		c->peers[n].excluded = v->epoch; /* no grant to an older lease of it (L8) */
		if (c->peers[n].included > c->membership.left_out_epoch)
			c->membership.left_out_epoch = c->peers[n].included;
	}
	waive_end(c, v->members);
	node_mask_for_each (n, v->members) {
		c->peers[n].member_incarnation = c->peers[n].head.incarnation;
		c->peers[n].included =
			v->epoch; /* an older word that it holds nothing is void (Q5) */
	}
	todo(c, TODO_PLACE | TODO_GROUPS | TODO_AGAIN);
}

static bool all_want(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, own(c)->wanted) {
		if (c->peers[n].head.wanted != own(c)->wanted)
			return false;
	}
	return true;
}

/* Rule V3: nobody else can come, and nobody is put out: there is nothing to wait for. Few nodes,
 * with short timeouts, wait all the same. */
static bool all_begin(const struct core *c)
{
	unsigned int n;

	if (c->cfg.n_nodes <= CROWD)
		return false;
	node_mask_for_each (n, own(c)->wanted) {
		if (c->peers[n].head.installed.epoch)
			return false;
	}
	return own(c)->wanted == core_all(c);
}

/*
 * Rule V2: when all members have been heard for one timeout. Links that come back do so one after
 * the other, and what could be a view for a moment must not put anybody out.
 */
static ha_time agreed_at(const struct core *c)
{
	ha_time at = HA_TIME_ZERO;
	unsigned int n;

	if (!own(c)->wanted || !all_want(c))
		return HA_TIME_NEVER;
	if (all_begin(c))
		return HA_TIME_ZERO;
	node_mask_for_each (n, own(c)->wanted & ~node_bit(c->self))
		at = ha_time_max(at, ha_time_add(c->peers[n].heard_since, c->cfg.timeout_us));
	return at;
}

/*
 * Rule V2: all of the wanted view want it, and each has told that all others told it so. A node
 * that has just gone deaf still says whom it heard, but it never answers to what is wanted since.
 */
bool view_agreed(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, own(c)->wanted) {
		if (!c->peers[n].head.agreed)
			return false;
	}
	return all_want(c);
}

/* The view `v` of ours has been accepted by all of its members, in the incarnations we meant. */
static bool all_accepted(const struct core *c, const struct view *v)
{
	unsigned int n;

	node_mask_for_each (n, v->members) {
		const struct peer *p = &c->peers[n];

		if (!view_equal(&p->head.accepted, v) ||
		    p->head.incarnation != p->member_incarnation)
			return false;
	}
	return true;
}

/* A proposal of ours that can still succeed. */
static bool proposal_open(const struct core *c)
{
	unsigned int n;

	if (!own(c)->accepted.members || own(c)->accepted.coordinator != c->self ||
	    own(c)->accepted.members != own(c)->wanted ||
	    alone_is_overtaken(c, &own(c)->accepted) || own(c)->accepted.epoch != own(c)->promised)
		return false;
	node_mask_for_each (n, own(c)->accepted.members) {
		const struct peer *p = &c->peers[n];

		if (p->head.incarnation != p->member_incarnation)
			return false;
		if (p->head.promised >= own(c)->accepted.epoch &&
		    !view_equal(&p->head.accepted, &own(c)->accepted))
			return false; /* it promised something else, or its lease has lapsed */
	}
	return true;
}

/* Rule V3: adds nobody, so it need not wait. */
static bool only_removes(const struct core *c, node_mask m)
{
	unsigned int n;

	if (!own(c)->installed.epoch || (m & ~own(c)->installed.members))
		return false;
	node_mask_for_each (n, m) {
		const struct peer *p = &c->peers[n];

		if (p->head.incarnation != p->member_incarnation || !p->head.installed.epoch)
			return false;
	}
	return true;
}

static bool may_propose(const struct core *c)
{
	node_mask m = own(c)->wanted;

	return m && half_proposer(c, m) == c->self && core_quorate(c, m) &&
	       forget_knows_all(c, m) && view_agreed(c) && !proposal_open(c);
}

static ha_time stable_at(const struct core *c)
{
	/* rule A3: another node that comes and goes must not keep this one from serving */
	bool alone = c->cfg.arbiter && own(c)->wanted == node_bit(c->self);

	if (only_removes(c, own(c)->wanted) || all_begin(c))
		return HA_TIME_ZERO;
	return ha_time_add(alone ? c->membership.active_since : c->membership.proposed_since,
			   c->cfg.timeout_us);
}

/* Rule B12: a half's epoch is on the quorum disk first, so that the other half goes on above it. */
static bool epoch_is_told(const struct core *c, const struct view *v)
{
	return !c->cfg.disk_timeout_us || core_majority(c, v->members) ||
	       v->epoch <= c->qdisk.epoch;
}

/* The newest view that one of them comes from, without a break (docs/volumes.md, rule U11). */
static uint64_t newest_left(const struct core *c, node_mask members)
{
	uint64_t epoch = 0;
	unsigned int n;

	node_mask_for_each (n, members) {
		if (c->peers[n].head.installed.epoch > epoch)
			epoch = c->peers[n].head.installed.epoch;
	}
	return epoch;
}

static void propose(struct core *c)
{
	struct view v = {.epoch = alone_epoch(c, c->membership.highest_epoch + 1),
			 .members = own(c)->wanted,
			 .coordinator = c->self};

	if (!may_propose(c) || !ha_time_reached(stable_at(c), c->now) ||
	    !epoch_is_reserved(c, v.epoch) || !epoch_is_told(c, &v))
		return;
	say_view(c, EVENT_VIEW_PROPOSED, &v, own(c)->installed.members);
	c->replicas.source_epoch = newest_left(c, v.members);
	accept(c, &v);
}

/* Accepts what one of our clique proposes, if it is just what we want ourselves (V4). */
static void follow(struct core *c)
{
	unsigned int by = own(c)->wanted ? half_proposer(c, own(c)->wanted) : c->self;
	const struct view *v = &c->peers[by].head.accepted;

	if (by == c->self || !c->peers[by].heard || v->coordinator != by ||
	    v->members != own(c)->wanted || v->epoch <= own(c)->promised ||
	    !epoch_is_reserved(c, v->epoch))
		return;
	accept(c, v);
	say_view(c, EVENT_VIEW_ACCEPTED, v, own(c)->installed.members);
}

/* Rule V7: a node without a view withdraws its acceptance of one that it no longer wants. */
static void withdraw(struct core *c)
{
	if (own(c)->installed.epoch || !own(c)->accepted.members ||
	    own(c)->accepted.members == own(c)->wanted)
		return;
	c->membership.unconfirmed_view = own(c)->accepted;
	own(c)->accepted.members = 0;
	own(c)->accepted.coordinator = NODE_NONE;
	todo(c, TODO_AGAIN);
}

/*
 * Rule V7: whoever has no view promises not to accept any that is older than one which went on
 * without him. So his word that he holds nothing counts (Q5).
 */
static void promise_installed(struct core *c)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		const struct peer *p = &c->peers[n];
		const struct view *v = &p->head.installed;

		if (!c->node.incarnation_stored || own(c)->accepted.members || !p->heard ||
		    p->mismatch || v->epoch <= own(c)->promised ||
		    node_mask_has(v->members, c->self) || !epoch_is_reserved(c, v->epoch))
			continue;
		own(c)->promised = v->epoch;
		todo(c, TODO_AGAIN);
	}
}

static void install(struct core *c)
{
	struct view former = own(c)->installed;
	unsigned int k = own(c)->accepted.coordinator;

	if (!own(c)->accepted.members || view_equal(&own(c)->accepted, &own(c)->installed))
		return;
	if (is_self(c, k) ? !all_accepted(c, &own(c)->accepted)
			  : !view_equal(&c->peers[k].head.installed, &own(c)->accepted))
		return; /* some member may still refuse it, and then it is nobody's view (V5) */
	own(c)->installed = own(c)->accepted;
	c->membership.installed_at = c->now;
	c->fencing.needed = 0;
	c->desired.version_counter = 0;
	c->desired.recommitted = false;
	c->placement.down_logged = c->placement.fips_blocked_logged = c->placement.wait_logged = 0;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		struct peer *p = &c->peers[n];

		own(c)->answers[n] = (struct answer){.id.node = NODE_NONE};
		if (node_mask_has(own(c)->installed.members, n))
			p->outside_since = HA_TIME_ZERO;
		else if (!p->outside_since.us)
			p->outside_since = c->now;
	}
	todo(c, TODO_PLACE | TODO_GROUPS | TODO_AGAIN);
	say_view(c, EVENT_VIEW_INSTALLED, &own(c)->installed, former.members);
	detect_admitted(c, own(c)->installed.members);
	detect_departed(c, former.members & ~own(c)->installed.members);
}

void view_step(struct core *c)
{
	undo_exclusions(c, &c->membership.unconfirmed_view);
	if (!is_self(c, own(c)->accepted.coordinator))
		undo_exclusions(c, &own(c)->accepted);
	update_wanted(c);
	own(c)->agreed = ha_time_reached(agreed_at(c), c->now);
	waive_step(c);
	if (own(c)->wanted) {
		propose(c);
		follow(c);
		withdraw(c);
	}
	promise_installed(c);
	install(c);
}

ha_time view_deadline(const struct core *c)
{
	ha_time t = HA_TIME_NEVER, at;

	unsigned int n;

	node_mask_for_each (n, own(c)->installed.members & ~node_bit(c->self)) {
		if (c->peers[n].objects_differ && applying(c, n))
			t = ha_time_min(t, objects_until(c, n));
	}
	if (regroup_until(c).us)
		t = ha_time_min(t, regroup_until(c));
	if (!own(c)->agreed)
		t = ha_time_min(t, agreed_at(c));
	if (!c->node.incarnation_stored || !may_propose(c))
		return t;
	at = stable_at(c);
	return ha_time_reached(at, c->now) ? t : ha_time_min(t, at); /* past: waits for the disk */
}
