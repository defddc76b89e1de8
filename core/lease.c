/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Leases: what we grant, and what is granted to us (rules L1 to L8, V6, K7). */
#include "core/internal.h"

/* Rule V6. The promise stays. */
static void void_view(struct core *c)
{
	if (own(c)->installed.epoch)
		core_say(c, EVENT_VIEW_LOST, NODE_NONE, own(c)->installed.members);
	own(c)->installed = (struct view){.coordinator = NODE_NONE};
	own(c)->accepted.members = 0;
	c->desired.recommitted = false;
	todo(c, TODO_PLACE);
}

/* Rule L8: `node` has no lease, or one that is not older than the last view without it. */
static bool never_excluded(const struct core *c, unsigned int node)
{
	uint64_t epoch = c->peers[node].head.lease_epoch;

	return epoch == 0 || epoch >= lease_excluded(c, node);
}

bool lease_may_grant(const struct core *c, unsigned int node)
{
	const struct peer *p = &c->peers[node];

	return c->node.incarnation_stored && !is_self(c, node) && p->heard && p->verified &&
	       regroup_counts(c, node) && node_mask_has(own(c)->accepted.members, node) &&
	       p->head.incarnation == p->member_incarnation &&
	       p->head.incarnation == p->echo_incarnation;
}

/* Rule L1. The stamp that is granted is that of `head`. */
bool lease_grants(const struct core *c, unsigned int node)
{
	const struct peer *p = &c->peers[node];

	return lease_may_grant(c, node) && p->head.sequence == p->echo_sequence &&
	       never_excluded(c, node);
}

/* Until when `node` granted, knowing the view that is installed here (rule L8). */
static ha_time settled_until(const struct core *c, unsigned int node)
{
	const struct vector_head *h = &c->peers[node].head;
	const struct peer_entry *mine = &h->peer[c->self];

	if (!core_settled(c, node) || !mine->grant || mine->incarnation != own(c)->incarnation ||
	    !ha_time_before(c->lease.grants_after, mine->stamp) ||
	    !ha_time_reached(mine->stamp, c->now))
		return HA_TIME_ZERO;
	return ha_time_add(mine->stamp, h->lease_us);
}

/*
 * The instant until which those who granted, with ourselves, are enough; HA_TIME_ZERO if they
 * are not. `until` is by node; that of self is not looked at.
 */
static ha_time granted_until(const struct core *c, const ha_time until_by[NODES_MAX],
			     bool (*enough)(const struct core *c, node_mask granting),
			     node_mask *ret_granting)
{
	node_mask granting = node_bit(c->self), left = core_all(c) & ~granting;
	ha_time until = HA_TIME_NEVER;

	while (!enough(c, granting)) {
		unsigned int n, best = NODES_MAX;

		node_mask_for_each (n, left) {
			if (best == NODES_MAX || until_by[n].us > until_by[best].us)
				best = n;
		}
		if (best == NODES_MAX || ha_time_reached(until_by[best], c->now))
			return HA_TIME_ZERO;
		until = ha_time_min(until, until_by[best]);
		granting |= node_bit(best);
		left &= ~node_bit(best);
	}
	*ret_granting = granting;
	return until;
}

static ha_time quorum_until(const struct core *c, const ha_time until_by[NODES_MAX],
			    node_mask *ret_granting)
{
	return granted_until(c, until_by, core_majority, ret_granting);
}

/* Rule B10: by the grants of those with whom this node has the hold, and no longer than that. */
static ha_time held_until(const struct core *c, const ha_time until_by[NODES_MAX],
			  node_mask *ret_granting)
{
	ha_time half_by[NODES_MAX];

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		half_by[n] = node_mask_has(c->qdisk.against, n) ? HA_TIME_ZERO : until_by[n];
	return ha_time_min(granted_until(c, half_by, core_half_held, ret_granting),
			   c->qdisk.hold_until);
}

/* Rules L9, A3, B10: by our own word, for as long as a stalled agent does not count as failed. */
static ha_time half_until(const struct core *c, const ha_time until_by[NODES_MAX],
			  node_mask *ret_granting)
{
	uint64_t word_us = own(c)->lease_us;
	ha_time until;

	if (!core_fences_halves(c) && !c->cfg.disk_timeout_us) {
		*ret_granting = node_bit(c->self);
		return alone_until(c);
	}
	if (word_us < c->cfg.stall_timeout_us)
		word_us = c->cfg.stall_timeout_us;
	until = c->cfg.disk_timeout_us ? held_until(c, until_by, ret_granting)
				       : granted_until(c, until_by, waive_half_holds, ret_granting);
	return ha_time_min(until, ha_time_add(c->now, word_us));
}

/* Rule B10b: what others grant does not go on by the hold, which can then be let go, or lost. */
static bool needs_half(const struct core *c)
{
	if (!c->cfg.disk_timeout_us)
		return true;
	return (c->qdisk.half || !core_majority(c, own(c)->installed.members)) &&
	       ha_time_since(c->lease.quorum_until, c->now) < own(c)->lease_us / 2;
}

static node_mask still_granting(const struct core *c)
{
	node_mask mask = 0;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		mask |= ha_time_before(c->now, c->peers[n].lease_until) ? node_bit(n) : 0;
	return mask;
}

/* Rules L3, L7, V6: nothing is held from here on, and only a new view brings it back. */
void lease_end(struct core *c)
{
	final_quorum_lost(c);
	c->lease.number += c->lease.valid;
	c->lease.valid = c->lease.by_even_split = false;
	c->lease.until = c->lease.quorum_until = HA_TIME_ZERO;
	own(c)->lease_epoch = 0;
	c->lease.grants_after = c->now;
	/* rule G6: whatever failed here before the node fell out gets another chance */
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		c->groups.entries[g].failed_attempt = 0;
		c->groups.entries[g].halted = false;
	}
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		c->peers[n].lease_until = HA_TIME_ZERO;
	void_view(c);
	todo(c, TODO_GROUPS | TODO_AGAIN);
}

/* Rule L6. A machine that was paused may also take the hold on the quorum disk for its own: whoever
 * has a newer view without this node has it, or needs none. */
void lease_refused(struct core *c, uint8_t node, uint64_t epoch)
{
	core_say(c, EVENT_LEASE_REFUSED, node, epoch);
	if (c->qdisk.hold_until.us)
		core_say(c, EVENT_DISK_HOLD_LOST, c->self, 1);
	c->qdisk.hold_until = HA_TIME_ZERO; /* until a round shows that it is */
	lease_end(c);
}

void lease_check(struct core *c)
{
	if (!c->lease.valid || ha_time_before(c->now, c->lease.until))
		return;
	core_say(c, EVENT_LEASE_EXPIRED, NODE_NONE, ha_time_since(c->now, c->lease.until),
		 still_granting(c));
	lease_end(c);
}

void lease_granted(struct core *c, uint8_t node, ha_time stamp, uint64_t lease_us)
{
	struct peer *p = &c->peers[node];

	/* rules L2, L7; a stamp from the future is not one of ours */
	if (ha_time_reached(stamp, c->now) && ha_time_before(c->lease.grants_after, stamp))
		p->lease_until = ha_time_max(p->lease_until, ha_time_add(stamp, lease_us));
}

void lease_grant_heard(struct core *c, uint8_t node, const struct vector_head *head)
{
	const struct peer_entry *mine = &head->peer[c->self];

	if (mine->grant && node_mask_has(head->accepted.members, c->self))
		lease_granted(c, node, mine->stamp, head->lease_us);
}

/* A row of an epoch that we never promised is of a view that was installed without us (L6). */
bool lease_row_is_newer(struct core *c, uint8_t node, const struct version *theirs,
			const struct version *ours)
{
	if (version_compare(theirs, ours) <= 0)
		return false;
	/* with an arbiter it may be a view of the other alone, and no quorum (rule A4) */
	if (own(c)->installed.epoch && theirs->epoch > own(c)->promised && !c->cfg.arbiter)
		lease_refused(c, node, theirs->epoch);
	epoch_heard(c, theirs->epoch);
	return true;
}

/*
 * Rule L6. A view that is merely accepted does not count: it may be a proposal that nobody else
 * will ever follow, of a node that has long been outside.
 */
void lease_refusal_heard(struct core *c, uint8_t node, const struct vector_head *head)
{
	if (c->cfg.arbiter || !own(c)->installed.epoch ||
	    node_mask_has(head->installed.members, c->self) ||
	    head->installed.epoch <= own(c)->installed.epoch)
		return;
	lease_refused(c, node, head->installed.epoch);
}

/* Rule L8: a lease begins, and dates from a newer view, only by grants that know that view. */
static void begin_lease(struct core *c)
{
	ha_time until_by[NODES_MAX] = {{0}}, until;
	node_mask granting = 0;

	if (!core_settled(c, c->self) || own(c)->installed.epoch != own(c)->promised ||
	    own(c)->lease_epoch == own(c)->installed.epoch ||
	    (!c->lease.valid && !mode_holds_nothing(c)))
		return;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		until_by[n] = is_self(c, n) ? HA_TIME_ZERO : settled_until(c, n);
	until = quorum_until(c, until_by, &granting);
	c->lease.quorum_until = ha_time_max(c->lease.quorum_until, until);
	if (!until.us)
		until = half_until(c, until_by, &granting);
	if (!until.us)
		return;
	own(c)->lease_epoch = own(c)->installed.epoch;
	c->lease.until = ha_time_max(c->lease.until, until);
	if (c->lease.valid)
		return;
	c->lease.valid = true;
	c->lease.number++;
	/* rule L7: what was granted before, to a node that held nothing, must not prolong it */
	c->lease.grants_after = c->now;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		c->peers[n].lease_until = HA_TIME_ZERO;
	todo(c, TODO_GROUPS | TODO_AGAIN);
	core_say(c, EVENT_LEASE_VALID, NODE_NONE,
		 until.us == UINT64_MAX ? 0 : ha_time_since(until, c->now), granting);
}

static void extend_by_half(struct core *c, const ha_time until_by[NODES_MAX])
{
	node_mask granting = 0;
	ha_time until = half_until(c, until_by, &granting);

	/* in large steps, since the kernel is told of each */
	if (ha_time_since(until, c->now) / 2 > ha_time_since(c->lease.until, c->now))
		c->lease.until = until;
	/* Rule A20: a lease that is about to end uses all that the arbiter's last reply allows. */
	if (c->cfg.arbiter && ha_time_since(c->lease.until, c->now) < 2 * c->cfg.interval_us)
		c->lease.until = ha_time_max(c->lease.until, until);
}

/* Notes, and logs, whether the lease goes on by half of the votes only. */
static void judge_half(struct core *c)
{
	bool by_half = ha_time_reached(c->lease.quorum_until, c->now);

	if (by_half == c->lease.by_even_split || ha_time_reached(c->lease.until, c->now))
		return;
	core_say(c, EVENT_LEASE_BY_HALF, NODE_NONE, by_half && c->cfg.arbiter ? 2 : by_half);
	c->lease.by_even_split = by_half;
	todo(c, TODO_GROUPS);
}

/* Rule L3: a valid lease goes on by any grant. It never becomes shorter but by lease_end(), and
 * when the peer of a pair returns (K16a). */
static void extend_lease(struct core *c)
{
	ha_time until_by[NODES_MAX] = {{0}}, until;
	node_mask granting = 0;

	if (!c->lease.valid)
		return;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		until_by[n] = c->peers[n].lease_until;
	until = quorum_until(c, until_by, &granting);
	c->lease.until = ha_time_max(c->lease.until, until);
	c->lease.quorum_until = ha_time_max(c->lease.quorum_until, until);
	if (needs_half(c))
		extend_by_half(c, until_by);
	c->lease.until = ha_time_min(c->lease.until, alone_lease_limit(c));
	judge_half(c);
}

/*
 * Rule K7, before the end of the lease is looked at: what the kernel was granted while this agent
 * did not run. It took grants only while the lease was valid, so there is no gap before them.
 */
void lease_kernel_heard(struct core *c, const struct core_event *event, uint64_t elapsed_us)
{
	bool over = ha_time_reached(c->lease.until, c->now);
	uint64_t over_us = ha_time_since(c->now, c->lease.until);

	if (!c->lease.valid || event->kernel.lease != c->lease.number)
		return;
	if (event->kernel.refused_epoch) { /* a newer view has gone on without us (K5) */
		lease_refused(c, event->kernel.refused_by, event->kernel.refused_epoch);
		return;
	}
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		struct peer *p = &c->peers[n];

		if (!is_self(c, n))
			p->lease_until = ha_time_max(p->lease_until, event->kernel.until[n]);
	}
	extend_lease(c);
	if (!over || core_sleeps(c) || ha_time_reached(c->lease.until, c->now))
		return;
	core_say(c, EVENT_LEASE_KEPT, NODE_NONE, elapsed_us, over_us, still_granting(c));
}

/*
 * The end of the lease as told to the kernel, which goes by it where no agent runs: no later than
 * this site is surely active (docs/sites.md, Z3). After that the agent stops what is concerned.
 */
static ha_time word(const struct core *c)
{
	ha_time site = c->cfg.site_lease_us ? site_until(c) : HA_TIME_ZERO;

	return ha_time_before(c->now, site) ? ha_time_min(site, c->lease.until) : c->lease.until;
}

/* The drivers, and the kernel (rule K2), follow each change. */
static void tell_lease(struct core *c)
{
	uint64_t installed = own(c)->installed.epoch;

	if (c->lease.reported.until.us == word(c).us &&
	    c->lease.reported.number == c->lease.number &&
	    c->lease.reported.epoch == own(c)->lease_epoch &&
	    c->lease.reported.installed == installed)
		return;
	c->lease.reported.until = word(c);
	c->lease.reported.number = c->lease.number;
	c->lease.reported.epoch = own(c)->lease_epoch;
	c->lease.reported.installed = installed;
	struct core_action *a = core_act(c, CORE_ACTION_LEASE);
	a->lease.until = c->lease.reported.until;
	a->lease.number = c->lease.number;
	a->lease.epoch = own(c)->lease_epoch;
	a->lease.installed = installed;
}

void lease_step(struct core *c)
{
	begin_lease(c);
	extend_lease(c);
	tell_lease(c);
}
