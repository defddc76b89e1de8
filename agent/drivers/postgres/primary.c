/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/postgres/primary.h"

/* How long a new primary waits for the standbys that are recorded as in sync to begin streaming. */
#define FOLLOW_US USEC_PER_SEC
/*
 * Grace period before a disconnected standby is reported as stale. A crashing primary loses its
 * standbys just before it exits, and reporting them as stale would prevent the failover.
 */
#define GAP_US	     (250 * USEC_PER_MSEC)
#define WAL_PAGE_MIN 1024 /* the smallest page size with which PostgreSQL can be built */

static const struct commit_rule block_commits = {.acks = 1};

bool wal_is_record_end(uint64_t lsn)
{
	return lsn % WAL_PAGE_MIN != 0;
}

/* ---- commit rules ---- */

static unsigned int count_standbys(unsigned int set)
{
	return (unsigned int)__builtin_popcount(set);
}

struct commit_rule commit_rule_for_all(unsigned int n_peers)
{
	return (struct commit_rule){.standbys = (1U << n_peers) - 1, .acks = n_peers};
}

bool commit_rule_equal(struct commit_rule a, struct commit_rule b)
{
	return a.standbys == b.standbys && a.acks == b.acks;
}

/*
 * Returns the commit rule that requires a majority of the replicas, counting the primary and the
 * standbys in `set`.
 */
static struct commit_rule get_majority_rule(unsigned int set)
{
	return (struct commit_rule){.standbys = set,
				    .acks = database_write_quorum(count_standbys(set) + 1) - 1};
}

/* Returns whether every commit that satisfies `a` also satisfies `b`. */
static bool rule_implies(struct commit_rule a, struct commit_rule b)
{
	return !b.acks || a.acks > count_standbys(a.standbys) ||
	       a.acks >= b.acks + count_standbys(a.standbys & ~b.standbys);
}

/* Returns a rule that implies both `a` and `b`. */
static struct commit_rule combine_rules(struct commit_rule a, struct commit_rule b)
{
	if (rule_implies(a, b))
		return a;
	if (rule_implies(b, a))
		return b;
	return (struct commit_rule){.standbys = a.standbys & b.standbys,
				    .acks = a.acks > b.acks ? a.acks : b.acks};
}

/* ---- the state machine ---- */

void primary_init(struct primary_state *p, unsigned int n_peers, unsigned int in_record,
		  ha_time now)
{
	*p = (struct primary_state){.rule = commit_rule_for_all(n_peers),
				    .record_rule = commit_rule_for_all(n_peers),
				    .in_sync = in_record,
				    .wanted = in_record,
				    .alive = in_record,
				    .confirmed_at = now};
	primary_await_standbys(p, now);
}

void primary_await_standbys(struct primary_state *p, ha_time now)
{
	for (unsigned int i = 0; i < STANDBYS_MAX; i++)
		if (p->alive & 1U << i)
			p->standby[i].grace_until = ha_time_add(now, FOLLOW_US);
}

void primary_await_reconnection(struct primary_state *p, unsigned int standby, ha_time deadline)
{
	if (p->alive & 1U << standby)
		p->standby[standby].reconnects_until = deadline;
}

void primary_reset_standbys(struct primary_state *p, unsigned int n_peers, unsigned int in_record,
			    ha_time now)
{
	bool was_asynchronous = p->was_asynchronous;

	primary_init(p, n_peers, in_record, now);
	p->was_asynchronous = was_asynchronous;
	p->confirmed_at = HA_TIME_NEVER;
}

/*
 * Updates which standbys are alive. A standby whose position has gone back counts as not streaming
 * until it has regained that position. Returns the standbys that have nearly caught up, which means
 * that they have reached the primary's position at the previous probe.
 */
static unsigned int observe_standbys(struct primary_state *p, const struct primary_input *in)
{
	unsigned int near = 0;

	/* The silence of a standby says nothing about it while the primary is blocked (L41). */
	if (in->blocked)
		primary_await_standbys(p, in->probed_at);
	p->alive = 0;
	for (unsigned int i = 0; i < STANDBYS_MAX; i++) {
		struct standby_progress *s = &p->standby[i];
		uint64_t lsn = in->standby_lsn[i];

		if (lsn && lsn >= s->lsn) {
			if (lsn > s->lsn || lsn >= in->local_lsn)
				s->progress_at = in->probed_at;
			if (ha_time_since(in->probed_at, s->progress_at) < in->timeout_us &&
			    !in->blocked)
				s->grace_until = ha_time_add(in->probed_at, GAP_US);
			if (p->local_lsn && lsn >= p->local_lsn)
				near |= 1U << i;
			s->lsn = lsn;
		}
		if (ha_time_before(in->probed_at, ha_time_max(s->grace_until, s->reconnects_until)))
			p->alive |= 1U << i;
	}
	p->alive &= in->overridden ? 0 : in->members & ~in->unusable;
	p->local_lsn = in->local_lsn;
	if (!p->first_lsn)
		p->first_lsn = in->local_lsn;
	return near & p->alive;
}

/*
 * Chooses the next set of in-sync standbys. All lost standbys are removed in one step. Standbys are
 * added one at a time, because adding several would block commits.
 *
 * A standby that is out of service counts only while no other one does (U38). It replaces the last
 * other standby directly, so that commits do not become asynchronous in between.
 */
static void choose_next_set(struct primary_state *p, const struct primary_input *in,
			    unsigned int near)
{
	unsigned int wanted = p->wanted & p->alive, candidates = near & ~wanted;

	if (wanted & p->in_sync & ~in->out_of_service)
		wanted &= ~in->out_of_service;
	if ((wanted | candidates) & ~in->out_of_service)
		candidates &= ~in->out_of_service;
	if (candidates && ((p->recorded && wanted == p->in_sync) ||
			   (!wanted && (in->strict || (near & in->out_of_service)))))
		wanted |= 1U << __builtin_ctz(candidates);
	if (wanted != p->wanted)
		p->barrier_lsn = 0;
	p->wanted = wanted;
}

static void update_commit_rule(struct primary_state *p, const struct primary_input *in)
{
	struct commit_rule rule =
		combine_rules(in->strict && !p->record_rule.acks ? block_commits : p->record_rule,
			      get_majority_rule(p->wanted));

	if (in->overridden || !rule_implies(p->rule, rule)) {
		p->confirmed_at = HA_TIME_NEVER;
		p->barrier_lsn = 0;
	}
	p->was_asynchronous |= in->overridden || !rule.acks;
	p->rule = rule;
}

static unsigned int get_standbys_at(const struct primary_input *in, uint64_t lsn)
{
	unsigned int set = 0;

	for (unsigned int i = 0; i < STANDBYS_MAX; i++)
		set |= in->standby_lsn[i] >= lsn ? 1U << i : 0;
	return set;
}

static bool is_change_pending(const struct primary_state *p)
{
	return !p->has_report || p->wanted != p->in_sync;
}

static bool may_report_next_set(struct primary_state *p, const struct primary_input *in)
{
	/*
	 * No standby is left. In strict mode, commits now block, so the last in-sync standbys miss
	 * nothing and stay recorded as in sync. Report the empty set anyway if an administrator has
	 * overridden the commit rule, or a resync must overwrite one of them (U25, U33).
	 */
	if (!p->wanted)
		return !in->strict || in->overridden || !p->in_sync || (p->in_sync & in->unusable);
	/*
	 * Take the position that the standbys must reach from a probe sent after the new commit
	 * rule was confirmed. That position includes every commit acknowledged under the previous,
	 * weaker rule.
	 */
	if (!p->barrier_lsn && ha_time_reached(p->confirmed_at, in->probed_at))
		p->barrier_lsn = in->local_lsn;
	return p->barrier_lsn && !(p->wanted & ~get_standbys_at(in, p->barrier_lsn));
}

static void raise_acknowledged_lsn(struct primary_state *p, const struct primary_input *in,
				   uint64_t lsn)
{
	if (p->has_report && lsn > p->acknowledged_lsn && lsn >= p->first_lsn &&
	    wal_is_record_end(lsn) &&
	    count_standbys(get_standbys_at(in, lsn) & p->rule.standbys) >= p->rule.acks)
		p->acknowledged_lsn = lsn;
}

void primary_update_sync_state(struct primary_state *p, const struct primary_input *input)
{
	choose_next_set(p, input, observe_standbys(p, input));
	update_commit_rule(p, input);
	if (is_change_pending(p) && may_report_next_set(p, input)) {
		p->in_sync = p->wanted;
		p->has_report = true;
		p->recorded = false;
		p->record_rule = p->rule;
	}
	raise_acknowledged_lsn(p, input, input->local_lsn);
	for (unsigned int i = 0; i < STANDBYS_MAX; i++)
		if (input->standby_lsn[i] < input->local_lsn)
			raise_acknowledged_lsn(p, input, input->standby_lsn[i]);
}

void primary_set_recorded(struct primary_state *p)
{
	p->recorded = true;
	p->record_rule = get_majority_rule(p->in_sync);
}

bool primary_needs_sync_confirmation(const struct primary_state *p)
{
	return p->wanted && is_change_pending(p) && p->confirmed_at.us == HA_TIME_NEVER.us;
}

void primary_set_sync_confirmed(struct primary_state *p, ha_time now)
{
	p->confirmed_at = now;
	p->was_asynchronous = false;
}

bool primary_is_frozen(const struct primary_state *p)
{
	return count_standbys(p->rule.standbys & p->alive) < p->rule.acks;
}
