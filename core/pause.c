/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Groups that have stopped for another configuration (rule C7). Whoever applies it may die at any
 * moment, so the cluster itself sees when it is over: by what each member tells to have ready.
 */
#include "core/internal.h"

#define REPORT_HEARTBEATS	       3
#define APPLY_LIMIT_US 60000000ULL /* some member cannot take it: no group waits for that */

bool config_pause_may_begin(const struct core *c)
{
	uint64_t hash = local_hb(c)->pending_hash;
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members) {
		if (c->peers[n].header.pending_hash != hash)
			return false;
	}
	return hash;
}

static ha_time config_apply_deadline(const struct core *c)
{
	return ha_time_add(c->reconfig.agreed_at, APPLY_LIMIT_US);
}

/*
 * A configuration was agreed on, and not all go by it yet; or have just begun to, and could not say
 * yet that something of the group runs there already (rule G22).
 */
static bool is_config_being_applied(const struct core *c)
{
	uint64_t hash = member_change_newest_record(c)->config_hash;
	unsigned int n;

	if (!hash || ha_time_reached(config_apply_deadline(c), c->now))
		return false;
	node_mask_for_each (n, local_hb(c)->installed.members) {
		if (c->peers[n].header.pending_hash == hash ||
		    (!is_self(c, n) &&
		     ha_time_since(c->now, c->peers[n].config_since) < REPORT_HEARTBEATS * c->cfg.interval_us))
			return true;
	}
	return false;
}

/* The agent that the order was given to runs, and is heard. */
static bool is_requesting_daemon_member(const struct core *c, const struct request_id *id)
{
	return id->node < c->cfg.n_nodes && node_mask_has(local_hb(c)->installed.members, id->node) &&
	       c->peers[id->node].header.incarnation == id->incarnation;
}

bool config_pause_is_active(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];

	if (!record->paused)
		return false;
	if (member_change_newest_record(c)->config_hash == local_hb(c)->pending_hash)
		return is_config_being_applied(c);
	return is_config_being_applied(c) || (config_pause_may_begin(c) && is_requesting_daemon_member(c, &record->request));
}
