/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Decides whether a group stays assigned to an owner that has lost its lease, so that the owner can
 * resume the parked group (docs/design/parking.md, L31 to L35 and L39).
 */
#include "agent/core/state.h"

/* After an outage, each node retries ARP once a second, so nodes do not return together. */
#define STRAGGLER_US (2 * USEC_PER_SEC)
/* A node that is reachable again needs up to two timeouts to join a view (V2, V3). */
#define REJOIN_TIMEOUTS 3

/* Whether this node has missed no takeover since a record of `epoch` named `owner` (L31). */
static bool can_vouch_for_record(const struct core *c, uint8_t owner, uint64_t epoch)
{
	const struct peer *p = &c->peers[owner];
	bool included = node_mask_has(local_hb(c)->accepted.members, owner);

	return epoch >= (included ? p->excluded : p->excluded_before) &&
	       epoch > c->membership.forgotten_epoch;
}

static bool can_vouch(const struct core *c)
{
	const uint64_t *owned_since = c->witness.label.owned_since;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		const struct group_desired *record = &c->desired.groups[g];

		if (record->owner != NODE_NONE &&
		    !can_vouch_for_record(c, record->owner, record->version.epoch))
			return false;
	}
	/* A witness knows only the oldest record of each owner, which decides the result (WT5). */
	for (uint8_t n = 0; is_keyless(c, c->self) && n < c->cfg.n_nodes; n++)
		if (owned_since[n] && !can_vouch_for_record(c, n, owned_since[n]))
			return false;
	return true;
}

/* With an arbiter, each node writes records alone, so epochs do not show a takeover (L39). */
static bool can_vouch_for_peer(struct core *c)
{
	bool shared = local_hb(c)->installed.epoch && !arbiter_in_single_node_view(c) &&
		      node_has_accepted_view(c, c->self);

	for (uint16_t g = 0; shared && g < c->cfg.n_groups; g++)
		shared = c->desired.groups[g].version.epoch == local_hb(c)->installed.epoch;
	c->membership.vouches_for_peer |= shared;
	return c->membership.vouches_for_peer;
}

void owner_wait_update_report(struct core *c)
{
	c->connectivity.local.vouches = c->cfg.arbiter ? can_vouch_for_peer(c) : can_vouch(c);
	local_hb(c)->knows_continuity = true;
	if (local_hb(c)->hardware == HARDWARE_ABSENT)
		local_hb(c)->hardware = HARDWARE_UNKNOWN;
	local_hb(c)->may_continue = false;
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		local_hb(c)->may_continue |= parking_may_outlast_lease(c, g);
}

/*
 * Whether the quorum disk shows that the other half has had no view since the group's record was
 * written. A half stores the epochs of its views before it uses them (B12, L39).
 */
static bool does_disk_vouch(const struct core *c, uint16_t group)
{
	unsigned int n;

	node_mask_for_each (n, votes_all_nodes(c) & ~local_hb(c)->installed.members)
		if (c->qdisk.seen[n].slot.epoch >= c->desired.groups[group].version.epoch)
			return false;
	return c->cfg.disk_timeout_us &&
	       votes_is_half_with_disk_lock(c, local_hb(c)->installed.members);
}

/*
 * Only a view without the owner can assign the group behind the owner's back. Each such view has a
 * voucher if the vouchers and the owner are a majority (L31).
 */
bool owner_wait_is_vouched(const struct core *c, uint16_t group)
{
	uint8_t owner = c->desired.groups[group].owner;
	node_mask vouching = 0;
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members)
		if (connectivity_get_report(c, n).vouches &&
		    (c->peers[n].header.knows_continuity || c->cfg.groups[group].parking_hashed))
			vouching |= node_bit(n);
	/* A forced quorum need not intersect the views that came before it (V17). */
	if (owner == NODE_NONE || c->desired.cluster.may_lack_records)
		return false;
	vouching |= node_bit(owner);
	return votes_is_majority(c, vouching) ||
	       (vouching == local_hb(c)->installed.members && does_disk_vouch(c, group));
}

bool owner_wait_delays_recommit(const struct core *c)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		uint8_t owner = c->desired.groups[g].owner;

		if (!node_mask_has(local_hb(c)->installed.members, owner))
			continue;
		const struct heartbeat_header *h = &c->peers[owner].header;

		if ((h->may_continue || c->cfg.groups[g].parking_hashed) && h->lease_epoch &&
		    h->lease_epoch != local_hb(c)->installed.epoch && !owner_wait_is_vouched(c, g))
			return true;
	}
	return false;
}

bool owner_wait_applies(const struct core *c, uint16_t group)
{
	uint8_t owner = c->desired.groups[group].owner;

	return parking_may_outlast_lease(c, group) && owner != NODE_NONE &&
	       !arbiter_in_single_node_view(c) &&
	       (!node_mask_has(local_hb(c)->installed.members, owner) ||
		c->peers[owner].groups[group].state == GROUP_PARKED);
}

static bool could_fail_over(const struct core *c, uint16_t group)
{
	const struct core_group_config *cfg = &c->cfg.groups[group];

	if (group_in_maintenance_mode(c, group) || cfg->failover_manual)
		return false;
	for (uint8_t i = 0; i < cfg->n_nodes; i++)
		if (placement_is_eligible(c, group, cfg->nodes[i]))
			return true;
	/* Only a group without an owner is retried on the nodes where it has failed (G20). */
	return node_set_where_group_failed(c, group);
}

/*
 * Whether a wait could spare the group a restart or a move. An owner that has stopped the group is
 * awaited only for its `failover_delay`, and can then start the group again in place.
 */
static bool is_worth_waiting_for(const struct core *c, uint16_t group, uint8_t owner)
{
	uint8_t state = c->peers[owner].groups[group].state;
	ha_time at;
	enum down_confirmation confirmation = down_get_confirmation(c, owner, &at);

	if (down_implies_stopped(confirmation) && confirmation != DOWN_RELEASED)
		return false;
	if (confirmation == DOWN_RELEASED || state == GROUP_STOPPING || state == GROUP_OFFLINE)
		return c->cfg.groups[group].failover_delay_us != 0;
	return state == GROUP_STARTING || state == GROUP_ONLINE || state == GROUP_PARKED;
}

static ha_time absent_owner_deadline(const struct core *c, uint16_t group, uint64_t limit_us)
{
	uint8_t owner = c->desired.groups[group].owner;
	const struct peer *p = &c->peers[owner];
	ha_time until = limit_us ? ha_time_add(p->outside_since, limit_us) : HA_TIME_ZERO;

	if (!is_worth_waiting_for(c, group, owner))
		return HA_TIME_ZERO;
	/* A half has waited before it formed its view, if it had a reason to (L39). */
	if (ha_time_reached(p->outside_since, c->membership.quorate_since) &&
	    votes_is_majority(c, local_hb(c)->installed.members))
		until = ha_time_max(until, ha_time_add(c->membership.quorate_since, STRAGGLER_US));
	return until.us && p->reachable ? ha_time_add(until, REJOIN_TIMEOUTS * c->cfg.timeout_us)
					: until;
}

/* While the takeover waits for watchdogs (W3), a longer wait for the owner costs nothing. */
static uint64_t extend_to_margin(const struct core *c, uint16_t group, uint64_t limit_us)
{
	node_mask owner = node_bit(c->desired.groups[group].owner);

	if ((!limit_us && !c->cfg.groups[group].needs_watchdog) ||
	    limit_us >= c->cfg.lease_margin_us || down_all_confirmed(c, owner) ||
	    placement_find_blocking_absentee(c, group, owner) == NODE_NONE)
		return limit_us;
	return c->cfg.lease_margin_us;
}

/* A member that reports PARKED although it has a lease has no instance left to resume (L36). */
static bool has_returned_assignment(struct core *c, uint16_t group, uint8_t owner)
{
	if (is_self(c, owner))
		return parking_awaits_new_assignment(c, group);
	return c->peers[owner].header.lease_epoch && records_peer_is_complete(c, owner);
}

ha_time owner_wait_deadline(struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];
	uint8_t owner = record->owner;
	uint64_t limit_us = c->cfg.groups[group].failover_delay_us;

	if (c->cfg.groups[group].park_timeout_us && !could_fail_over(c, group))
		limit_us = c->cfg.groups[group].park_timeout_us;
	if (record_stops_group(record) || colocation_move_is_pending(record) ||
	    node_is_draining(c, owner) || connectivity_lacks_lease(c, owner) ||
	    c->desired.cluster.changes_members || c->desired.cluster.changes_takeover)
		return HA_TIME_ZERO;
	if (!node_mask_has(local_hb(c)->installed.members, owner))
		return absent_owner_deadline(c, group, extend_to_margin(c, group, limit_us));
	if (!node_has_accepted_view(c, owner))
		return HA_TIME_NEVER; /* The next view decides. */
	if (has_returned_assignment(c, group, owner))
		return HA_TIME_ZERO;
	/* The owner gets no lease until the groups that it has lost have stopped (L8). */
	return ha_time_add(c->membership.installed_at, c->cfg.stall_timeout_us + limit_us);
}

node_mask owner_wait_spared_nodes(struct core *c)
{
	node_mask spared = 0;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		uint8_t owner = c->desired.groups[g].owner;

		if (!owner_wait_applies(c, g) ||
		    node_mask_has(local_hb(c)->installed.members, owner))
			continue;
		ha_time until = absent_owner_deadline(c, g, c->cfg.groups[g].failover_delay_us);

		if (ha_time_reached(until, c->now))
			continue;
		c->placement.deadline = ha_time_min(c->placement.deadline, until);
		spared |= node_bit(owner);
	}
	return spared;
}

/* Whether a node is missing that was heard until shortly before the lease ended, and may be on. */
static bool is_straggler_missing(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, votes_all_nodes(c) & ~local_hb(c)->proposed &
				       ~c->quorum.admin_confirmed) {
		const struct peer *p = &c->peers[n];

		if (p->verified && !p->left_incarnation &&
		    ha_time_since(c->lease.grants_after, p->header_received) <
			    local_hb(c)->lease_us + STRAGGLER_US)
			return true;
	}
	return false;
}

static bool is_any_group_parked_on(const struct core *c, node_mask nodes)
{
	unsigned int n;

	node_mask_for_each (n, nodes)
		for (uint16_t g = 0; g < c->cfg.n_groups; g++)
			if (c->peers[n].groups[g].state == GROUP_PARKED)
				return true;
	return false;
}

void owner_wait_track_stragglers(struct core *c)
{
	struct core_membership_state *m = &c->membership;
	ha_time lost_at = c->cfg.arbiter ? c->connectivity.lost_at : c->qdisk.unresponsive_at;
	node_mask half = local_hb(c)->proposed;

	if (!c->cfg.arbiter && !c->cfg.disk_timeout_us)
		return;
	if (local_hb(c)->installed.epoch || c->lease.number <= 1 || !is_straggler_missing(c)) {
		m->stragglers_until = HA_TIME_ZERO;
		return;
	}
	/* The wait begins only once, so that a flapping tie-breaker cannot prevent a takeover. */
	if (!m->stragglers_until.us && !votes_is_majority(c, half) && votes_is_quorate(c, half) &&
	    (ha_time_reached(c->lease.grants_after, lost_at) || is_any_group_parked_on(c, half)))
		m->stragglers_until = ha_time_add(c->now, STRAGGLER_US);
}
