/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The instance of a service that runs on all nodes of its group (include/instance.h). It needs no
 * lease and is in no proof: only its promotion is, which the core orders.
 *
 *            START                PROMOTE, by order
 *   nothing -------> up: standby -------------------> promoted
 *      ^               |    ^                            |
 *      +---- STOP -----+    +---------- DEMOTE ----------+
 *      +---- STOP ------------- if that has failed ------+
 */
#include "include/instance.h"

#include "core/internal.h"
#include "util/backoff.h"

#define AGAIN_US      (10 * USEC_PER_SEC)
#define AGAIN_MOST_US (300 * USEC_PER_SEC)
#define DOUBLINGS     5

enum { MARK_UP = 1, MARK_DIRTY = 2, MARK_PROMOTED = 4 };

/* ---- what the core knows ---- */

/* The rows are those of the view that is installed here. That of a group which has come with a
 * configuration is not written before the group is given to somebody. */
static bool is_settled(const struct core *c, uint16_t group)
{
	uint64_t epoch = c->desired.groups[group].version.epoch;

	return own(c)->installed.epoch && c->lease.valid && own(c)->mode == NODE_MODE_ONLINE &&
	       !core_suspended(c) &&
	       (epoch ? epoch == own(c)->installed.epoch : forget_has_caught_up(c));
}

/* The row stays paused until the group is given to a node, which may wait for its instances. */
static bool is_paused(const struct core *c, uint16_t group)
{
	const struct group_intent *row = &c->desired.groups[group];

	return row->paused &&
	       (row->owner != NODE_NONE || own(c)->pending_hash || pause_lasts(c, group));
}

static bool depends(const struct core_resource_config *cfg, uint16_t on)
{
	for (uint8_t d = 0; d < cfg->n_deps; d++)
		if (cfg->deps[d] == on)
			return true;
	return false;
}

void core_instance_facts(const struct core *c, uint16_t resource, struct instance_facts *ret)
{
	uint16_t group = c->cfg.resources[resource].group;
	const struct group *g = &c->groups.entries[group];
	const struct group_intent *row = &c->desired.groups[group];

	*ret = (struct instance_facts){
		.settled = is_settled(c, group),
		.wanted = row->wanted == WANTED_ONLINE && !is_paused(c, group) &&
			  !row_stops(row, (unsigned int)resource - g->first) &&
			  place_listed(c, group, c->self) && site_may_run(c, group),
		.leaves = own(c)->mode == NODE_MODE_STOPPING || own(c)->mode == NODE_MODE_STOPPED,
		.needed = row->wanted == WANTED_ONLINE &&
			  (row->owner == NODE_NONE || copies_is_volume(c, resource)),
	};
	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		ret->alone |=
			depends(&c->cfg.resources[resource], i) && !c->groups.resources[i].standby;
		ret->used |=
			depends(&c->cfg.resources[i], resource) && c->groups.resources[i].standby;
	}
}

/* ---- what comes next ---- */

static enum instance_step begin(struct instance *i, enum instance_step step)
{
	i->doing = (uint8_t)step;
	i->promoted |= step == INSTANCE_PROMOTE;
	return step;
}

static enum instance_step answer(struct instance *i, bool ok)
{
	i->order = INSTANCE_NOTHING;
	return ok ? INSTANCE_SUCCEEDED : INSTANCE_FAILED;
}

/* Its start may go on without the core, which has given up on the promotion. */
static bool is_over(const struct instance *i)
{
	return i->failed ||
	       (i->given_up &&
		(!i->doing || (i->order == INSTANCE_PROMOTE && i->doing != INSTANCE_PROMOTE)));
}

/* The shell may be faster than the core, which has not seen yet that the lease is over (T3). */
static enum instance_step next_to_promote(struct instance *i, const struct instance_facts *facts)
{
	if (is_over(i))
		return answer(i, false);
	if (i->doing)
		return INSTANCE_NOTHING;
	if (i->ended)
		return answer(i, true);
	if (!facts->leased)
		return answer(i, false);
	return begin(i, i->dirty ? INSTANCE_STOP : !i->up ? INSTANCE_START : INSTANCE_PROMOTE);
}

static enum instance_step next_to_demote(struct instance *i)
{
	if (!i->promoted)
		return answer(i, true);
	if (is_over(i))
		return answer(i, false);
	if (i->doing)
		return INSTANCE_NOTHING;
	return begin(i, i->up && !i->dirty ? INSTANCE_DEMOTE : INSTANCE_STOP);
}

/* A group that nobody serves does not wait for long. */
static bool may_try(const struct instance *i, const struct instance_facts *facts, ha_time now)
{
	return ha_time_reached(i->again, now) ||
	       (facts->needed && ha_time_since(now, i->since) >= USEC_PER_SEC);
}

enum instance_step instance_next(struct instance *i, const struct instance_facts *facts,
				 ha_time now)
{
	bool run = facts->wanted && !facts->leaves;

	if (i->order == INSTANCE_PROMOTE)
		return next_to_promote(i, facts);
	if (i->order == INSTANCE_DEMOTE)
		return next_to_demote(i);
	if (i->doing || i->promoted || !(facts->settled || facts->leaves))
		return INSTANCE_NOTHING;
	if ((i->dirty || (i->up && !run && !facts->used)) && (!i->stuck || may_try(i, facts, now)))
		return begin(i, INSTANCE_STOP);
	if (!i->up && !i->dirty && run && !facts->alone && may_try(i, facts, now))
		return begin(i, INSTANCE_START);
	return INSTANCE_NOTHING;
}

/* ---- what has happened ---- */

void instance_order(struct instance *i, enum instance_step order)
{
	i->order = (uint8_t)order;
	i->ended = i->failed = i->given_up = false;
}

bool instance_give_up(struct instance *i)
{
	i->given_up = i->order != INSTANCE_NOTHING;
	return i->given_up && !is_over(i);
}

static uint64_t wait_us(unsigned int failed_times)
{
	if (!failed_times)
		return 0;
	return backoff_delay_us(failed_times - 1, AGAIN_US, AGAIN_MOST_US);
}

/* Tried again at once, then ever more slowly, until it was up for as long as the last wait. */
static void note_failure(struct instance *i, ha_time now)
{
	if (i->up && ha_time_since(now, i->since) >= wait_us(i->failed_times))
		i->failed_times = 0;
	i->again = ha_time_add(now, wait_us(i->failed_times));
	i->since = now;
	if (i->failed_times <= DOUBLINGS)
		i->failed_times++;
}

void instance_done(struct instance *i, bool ok, ha_time now)
{
	enum instance_step step = i->doing;

	i->doing = INSTANCE_NOTHING;
	if (!ok && (step == INSTANCE_START || step == INSTANCE_STOP))
		note_failure(i, now);
	switch (step) {
	case INSTANCE_START:
		i->up = ok;
		i->dirty = !ok;
		i->since = now;
		break;
	case INSTANCE_STOP:
		i->stuck = !ok;
		i->dirty = !ok;
		i->up = false;
		i->promoted &= !ok;
		break;
	case INSTANCE_DEMOTE: /* what cannot be demoted is stopped */
		i->promoted = !ok;
		i->dirty |= !ok;
		break;
	case INSTANCE_PROMOTE:
		i->ended = ok;
		break;
	case INSTANCE_NOTHING:
	case INSTANCE_SUCCEEDED:
	case INSTANCE_FAILED:
	default:
		break;
	}
	/* a promotion that the core has given up on may end while it waits to be undone */
	i->failed |= !ok && (i->order == INSTANCE_PROMOTE || step == INSTANCE_STOP);
}

bool instance_lost(struct instance *i, ha_time now)
{
	if (!i->up)
		return false;
	note_failure(i, now);
	i->up = false;
	i->dirty = true;
	i->failed |= i->order == INSTANCE_PROMOTE;
	return i->promoted && !i->order;
}

bool instance_is_down(const struct instance *i)
{
	return !i->up && i->failed_times > 1;
}

/* ---- from one agent to the next ---- */

uint8_t instance_mark(const struct instance *i)
{
	bool half = i->doing == INSTANCE_START || i->doing == INSTANCE_STOP;

	return (uint8_t)((i->up && !half ? MARK_UP : 0) | (i->dirty || half ? MARK_DIRTY : 0) |
			 (i->promoted ? MARK_PROMOTED : 0));
}

void instance_restore(struct instance *i, uint8_t mark)
{
	*i = (struct instance){
		.up = mark & MARK_UP, .dirty = mark & MARK_DIRTY, .promoted = mark & MARK_PROMOTED};
}
