/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Two nodes with an arbiter (rules A1 to A9): whether this one may do without the other, and for
 * how long. Views of one node do not intersect, so what keeps the two apart is not the view but the
 * network: ask.c asks who answers for floating IPs.
 */
#include "core/internal.h"

static const struct peer *other_node(const struct core *c)
{
	return &c->peers[core_other(c)];
}

/* A person has confirmed that the other node is off, and it was not heard since (X11). */
static bool is_confirmed_off(const struct core *c)
{
	const struct peer *other = other_node(c);

	return node_mask_has(c->by_person, core_other(c)) && !other->heard &&
	       other->echo_incarnation <= other->fenced_incarnation;
}

/* The other node has said that it stops, and nothing of a later life was heard. */
static bool has_left(const struct peer *other)
{
	return other->verified && other->left_incarnation &&
	       other->left_incarnation == other->head.incarnation &&
	       other->echo_incarnation <= other->left_incarnation;
}

/* The other node is heard, and says itself that it holds nothing and has no view: it hears nobody,
 * or waits. */
static bool is_idle(const struct peer *other)
{
	const struct vector_head *h = &other->head;

	return other->heard && other->verified && !other->mismatch && h->empty && !h->lease_epoch &&
	       !h->installed.epoch;
}

/* An arbiter has answered a question of the last timeout. */
static bool is_reached(const struct core *c)
{
	return c->arbiter_asked.us && ha_time_since(c->now, c->arbiter_asked) < own(c)->timeout_us;
}

/* Rule A3. */
bool alone_is_enough(const struct core *c)
{
	const struct peer *other;

	if (!c->cfg.arbiter || c->cluster.regroups) /* rule J4 */
		return false;
	other = other_node(c);
	return has_left(other) || is_confirmed_off(c) ||
	       (is_reached(c) && (!other->heard || is_idle(other)));
}

/* The peer is known to be stopped or off. */
static bool needs_no_arbiter(const struct core *c)
{
	return has_left(other_node(c)) || is_confirmed_off(c);
}

/* A lease that needs no arbiter has nobody to renew it during a restart of holdfastd, and nobody
 * waits for it to expire. So it lasts as long as a stalled daemon keeps its groups (K16a). */
static uint64_t unattended_lease_us(const struct core *c)
{
	bool longer = c->cfg.kernel && c->cfg.stall_timeout_us > own(c)->lease_us;

	return longer ? c->cfg.stall_timeout_us : own(c)->lease_us;
}

/* A peer that has returned waits only one ordinary lease before a takeover (A5). The long lease is
 * therefore cut back in the step that first hears the peer, before a heartbeat says so (K16a). */
ha_time alone_lease_limit(const struct core *c)
{
	if (!c->cfg.arbiter || (needs_no_arbiter(c) && !c->cluster.regroups))
		return HA_TIME_NEVER;
	return ha_time_max(c->quorum_until, ha_time_add(c->now, own(c)->lease_us));
}

bool core_lease_needs_daemon(const struct core *c)
{
	return alone_in_view(c) && c->lease_valid && !mode_is_empty(c) &&
	       ha_time_since(c->lease_until, c->now) <= own(c)->lease_us;
}

/* Rule A3: the lease, by this agent's word. HA_TIME_ZERO: none. */
ha_time alone_until(const struct core *c)
{
	ha_time from = c->arbiter_asked;

	if (!c->cfg.arbiter || c->cluster.regroups)
		return HA_TIME_ZERO;
	if (needs_no_arbiter(c))
		return ha_time_add(c->now, unattended_lease_us(c));
	if (!from.us || ha_time_reached(ha_time_add(from, own(c)->lease_us), c->now))
		return HA_TIME_ZERO;
	return ha_time_add(from, own(c)->lease_us);
}

/* The installed view is this node alone, and the other node may have such a view, too. Not while
 * nodes, votes or takeover change (rules J4, J9). */
bool alone_in_view(const struct core *c)
{
	return c->cfg.arbiter && !c->cluster.regroups && own(c)->installed.epoch &&
	       own(c)->installed.members == node_bit(c->self);
}

/* Rule A4: the other has gone on since; no row may be written before there is a newer view. */
bool alone_is_overtaken(const struct core *c, const struct view *v)
{
	return c->cfg.arbiter && c->epoch_seen > v->epoch;
}

/* Rule A4: one node takes even epochs and the other odd ones, so no two views have the same. */
uint64_t alone_epoch(const struct core *c, uint64_t epoch)
{
	return c->cfg.arbiter && epoch % 2 != core_is_second(c) ? epoch + 1 : epoch;
}

/*
 * The other node is heard and does not hear this one: for longer than it takes to say so when a
 * link comes back.
 */
static bool is_unheard(const struct core *c)
{
	const struct peer *other = other_node(c);

	return other->heard && !other->head.peer[c->self].heard &&
	       ha_time_since(c->now, other->heard_since) >= 2 * c->cfg.interval_us;
}

bool alone_has_address(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups[group];

	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->cfg.resources[i].address)
			return true;
	return false;
}

/* Rule A5: until a heartbeat of the other is overdue. */
static uint64_t overdue_left(const struct core *c)
{
	uint64_t limit = c->cfg.interval_us + c->cfg.interval_us / 4;
	uint64_t silence = other_node(c)->silence_us;

	return silence < limit ? limit - silence : 0;
}

/*
 * The wait of rule A5 begins with the first overdue heartbeat, before the timeout. But a lost
 * heartbeat says little by itself: so only if every group has an address to ask for.
 */
static bool counts_already(const struct core *c)
{
	if (!c->cfg.arbiter || c->cluster.regroups || !is_reached(c) || overdue_left(c))
		return false;
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (!alone_has_address(c, g))
			return false;
	return true;
}

/* Since when nothing has broken the time that rule A5 asks for. */
void alone_step(struct core *c)
{
	bool alone = alone_is_enough(c) || counts_already(c);

	if (c->cfg.arbiter && is_unheard(c))
		todo(c, TODO_GROUPS); /* alone_may_hold() */
	if (alone && c->alone_since.us && !ha_time_before(c->alone_since, c->gap_end))
		return;
	if (!alone && !c->alone_since.us)
		return;
	c->alone_since = alone ? c->now : HA_TIME_ZERO;
	todo(c, TODO_PLACE | TODO_GROUPS);
}

ha_time alone_deadline(const struct core *c)
{
	if (!c->cfg.arbiter || c->alone_since.us || !overdue_left(c))
		return HA_TIME_NEVER;
	return ha_time_add(c->now, overdue_left(c));
}

/* ---- groups that both may have (rule A8) ---- */

static bool runs_elsewhere(const struct core *c, uint16_t group)
{
	const struct peer *other = other_node(c);
	uint8_t state = other->groups[group].state;

	return other->heard && !other->mismatch && !other->objects_differ &&
	       (state == GROUP_STARTING || state == GROUP_ONLINE);
}

/* Both run the group, and this node lets go: it is the second, or the other does not hear it. */
static bool gives_way(const struct core *c, uint16_t group)
{
	return (alone_in_view(c) && c->groups[group].ask.answered && core_is_second(c)) ||
	       (runs_elsewhere(c, group) && is_unheard(c));
}

bool alone_may_hold(const struct core *c, uint16_t group)
{
	const struct group_intent *row = &c->intents[group];

	if (gives_way(c, group))
		return false;
	/* a row that the other wrote alone takes nothing away that it does not run */
	return row->owner == c->self ||
	       (row->version.epoch != own(c)->installed.epoch && !runs_elsewhere(c, group));
}
