/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Groups that have stopped for another configuration (rule C7). Whoever applies it may die at any
 * moment, so the cluster itself sees when it is over: by what each member tells to have ready.
 */
#include "core/internal.h"

#define BEATS	       3
#define APPLY_LIMIT_US 60000000ULL /* some member cannot take it: no group waits for that */

bool pause_may_begin(const struct core *c)
{
	uint64_t hash = own(c)->pending_hash;
	unsigned int n;

	node_mask_for_each (n, own(c)->installed.members) {
		if (c->peers[n].head.pending_hash != hash)
			return false;
	}
	return hash;
}

static ha_time pause_limit(const struct core *c)
{
	return ha_time_add(c->reconfig.agreed_at, APPLY_LIMIT_US);
}

/*
 * A configuration was agreed on, and not all go by it yet; or have just begun to, and could not say
 * yet that something of the group runs there already (rule G22).
 */
static bool is_applied(const struct core *c)
{
	uint64_t hash = regroup_agreed(c)->config_hash;
	unsigned int n;

	if (!hash || ha_time_reached(pause_limit(c), c->now))
		return false;
	node_mask_for_each (n, own(c)->installed.members) {
		if (c->peers[n].head.pending_hash == hash ||
		    (!is_self(c, n) &&
		     ha_time_since(c->now, c->peers[n].config_since) < BEATS * c->cfg.interval_us))
			return true;
	}
	return false;
}

/* The agent that the order was given to runs, and is heard. */
static bool is_there(const struct core *c, const struct request_id *by)
{
	return by->node < c->cfg.n_nodes && node_mask_has(own(c)->installed.members, by->node) &&
	       c->peers[by->node].head.incarnation == by->incarnation;
}

bool pause_lasts(const struct core *c, uint16_t group)
{
	const struct group_intent *row = &c->desired.groups[group];

	if (!row->paused)
		return false;
	if (regroup_agreed(c)->config_hash == own(c)->pending_hash)
		return is_applied(c);
	return is_applied(c) || (pause_may_begin(c) && is_there(c, &row->request));
}
