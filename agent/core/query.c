/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Read-only queries for status displays and tests. */
#include "agent/core/state.h"
#include "lib/util/hash.h"

#include <string.h>

/*
 * Returns the time until which this node may run its groups, which is normally the end of the
 * node's lease. If a local group needs the site lease, the result is capped at the end of the site
 * lease.
 */
static ha_time groups_may_run_until(const struct core *c)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (c->cfg.groups[g].site && c->groups.entries[g].state != GROUP_OFFLINE)
			return ha_time_min(c->lease.until, site_lease_end(c));
	return c->lease.until;
}

void core_get_self_info(const struct core *c, ha_time now, struct core_self_info *ret)
{
	ha_time startup_end = ha_time_add(c->node.started_at, core_startup_wait_us(c));
	const uint8_t *shared_mac = arbiter_find_shared_mac(c);

	*ret = (struct core_self_info){
		.incarnation = local_hb(c)->incarnation,
		.mode = local_hb(c)->mode,
		.view = local_hb(c)->installed,
		.lease_until = c->lease.until,
		.may_run_until = c->lease.valid ? groups_may_run_until(c) : HA_TIME_ZERO,
		.lease_valid = c->lease.valid &&
			       (core_is_offload_idle(c) || ha_time_before(now, c->lease.until)),
		.quorate = local_hb(c)->installed.epoch != 0,
		.startup_done = local_hb(c)->startup_done,
		.store_failed = local_hb(c)->store_failed,
		.service_stopped = (local_hb(c)->mode == NODE_MODE_STOPPING ||
				    local_hb(c)->mode == NODE_MODE_STOPPED) &&
				   !c->node.leave_requested && c->node.power_action == FINAL_NONE,
		.proposed = local_hb(c)->proposed,
		.votes_total = c->quorum.votes_total,
		.votes_view = votes_sum(c, local_hb(c)->installed.members),
		.voters = c->desired.cluster.voters ?: c->desired.cluster.next_voters,
		.may_lack_records = forced_quorum_may_lack_records(c),
		.awaits_all_nodes = votes_await_all_nodes(c),
		.lease_by_even_split = c->lease.by_even_split,
		.holds_nothing = node_local_groups_offline(c),
		.offline_or_contained = parking_all_offline_or_contained(c),
		.awaits_reservation = parking_awaits_reservation(c),
		.invariant_violated = c->invariant_violated,
		.even_split = local_hb(c)->installed.epoch &&
			      votes_is_fencing_split(c, local_hb(c)->proposed) &&
			      !votes_is_quorate(c, local_hb(c)->proposed),
		.lost_state = state_loss_affected_nodes(c),
		.arbiter_quorum = arbiter_in_single_node_view(c),
		.awaits_peer = arbiter_must_await_peer(c),
		.has_shared_mac = shared_mac != NULL,
		.arbiter_reached_at = c->arbiter.last_ping_at,
		.startup_left_us = local_hb(c)->startup_done ? 0 : ha_time_since(startup_end, now),
	};
	if (shared_mac)
		memcpy(ret->shared_mac, shared_mac, sizeof ret->shared_mac);
}

void core_get_cluster_info(const struct core *c, ha_time now, struct core_cluster_info *ret)
{
	const struct cluster_desired *newest = member_change_newest_record(c);

	*ret = (struct core_cluster_info){
		.desired = c->desired.cluster,
		.config_replaced = cluster_is_config_replaced(c),
		.ratio_left_us = timeout_ratio_remaining_us(c, now),
		.timeout_us = local_hb(c)->timeout_us,
		.lease_us = local_hb(c)->lease_us,
	};
	ret->desired.config_generation = newest->config_generation;
	ret->desired.config_hash = newest->config_hash;
}

void core_get_disk_info(const struct core *c, ha_time now, struct core_disk_info *ret)
{
	const struct quorum_disk *d = &c->qdisk;

	*ret = (struct core_disk_info){
		.state = c->cfg.disk_timeout_us && d->state == QDISK_STATE_NONE
				 ? QDISK_STATE_STARTING
				 : d->state,
		.locked = ha_time_before(now, d->lock_until),
		.against = d->against,
		.lock_left_us = ha_time_since(d->lock_until, now),
		.since_success_us =
			d->succeeded_at.us ? ha_time_since(now, d->succeeded_at) : UINT64_MAX,
		.round_us = d->took_us,
		.writers = d->writers,
		.cut_off = d->disk_only,
	};
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		ret->slots[n] = is_self(c, n) ? d->slot : d->seen[n].slot;
		if (!is_self(c, n) && ha_time_before(now, qdisk_peer_lock_expiry(c, n)))
			ret->holders |= node_bit(n);
	}
}

static enum peer_state classify_peer(const struct core *c, uint8_t node)
{
	const struct peer *p = &c->peers[node];

	if (is_self(c, node))
		return local_hb(c)->mode == NODE_MODE_STOPPED ? PEER_LEFT
		       : local_hb(c)->installed.epoch	      ? PEER_MEMBER
							      : PEER_REACHABLE;
	if (!p->verified)
		return PEER_UNKNOWN;
	if (p->left_incarnation == p->header.incarnation)
		return PEER_LEFT;
	if (!p->reachable)
		return node_mask_has(quarantine_cluster_set(c), node) ? PEER_QUARANTINED
								      : PEER_UNREACHABLE;
	if (p->mismatch)
		return PEER_MISMATCH;
	if (node_mask_has(local_hb(c)->installed.members, node))
		return p->unresponsive ? PEER_UNRESPONSIVE : PEER_MEMBER;
	if (node_mask_has(quarantine_cluster_set(c), node))
		return PEER_QUARANTINED;
	return p->isolated ? PEER_ISOLATED : PEER_REACHABLE;
}

/*
 * Returns whether a start or stop request for `node` has been recorded but has not reached that
 * node yet. Afterwards, the mode that the node reports shows whether it complies.
 */
static bool has_unseen_node_request(const struct core *c, uint8_t node, uint8_t target_state)
{
	const struct node_desired *record = &c->desired.nodes[node];
	const struct peer *p = &c->peers[node];

	return !is_self(c, node) && p->reachable &&
	       p->header.desired_digest != local_hb(c)->desired_digest && record->version.epoch &&
	       record->incarnation == p->header.incarnation && record->target_state == target_state;
}

/*
 * Returns whether the node has appeared recently and is still waiting to join a view (V3). A wait
 * beyond the request timeout indicates a problem, and is not shown as joining.
 */
static bool is_node_joining(const struct core *c, uint8_t node, uint8_t state, ha_time now)
{
	ha_time since =
		is_self(c, node) ? c->membership.proposed_since : c->peers[node].incarnation_since;

	return (state == PEER_REACHABLE || state == PEER_ISOLATED) &&
	       votes_is_quorate(c, local_hb(c)->proposed) &&
	       ha_time_since(now, since) < c->cfg.request_timeout_us;
}

static uint8_t displayed_node_mode(const struct core *c, uint8_t node,
				   const struct core_peer_info *info, ha_time now)
{
	if (info->mode == NODE_MODE_STOPPED)
		return has_unseen_node_request(c, node, TARGET_ONLINE) ? NODE_MODE_STARTING
								       : info->mode;
	if (has_unseen_node_request(c, node, TARGET_OFFLINE))
		return NODE_MODE_STOPPING;
	return is_node_joining(c, node, info->state, now) ? NODE_MODE_STARTING : info->mode;
}

static ha_time quarantine_end(const struct core *c, uint8_t node)
{
	ha_time end = c->peers[node].quarantine_until;

	return is_keyless(c, node) ? ha_time_max(end, c->witness.penalty_until) : end;
}

void core_get_peer_info(const struct core *c, uint8_t node, ha_time now, struct core_peer_info *ret)
{
	const struct peer *p = &c->peers[node];
	const struct heartbeat_header *h = &p->header;
	node_mask reaches = 0;
	ha_time at;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		reaches |= (is_self(c, node) ? c->peers[n].reachable : h->peer[n].reachable)
				   ? node_bit(n)
				   : 0;
	*ret = (struct core_peer_info){
		.state = (uint8_t)classify_peer(c, node),
		.mode = h->mode,
		.paths = p->paths,
		.kernel_paths = p->responder.paths,
		.kernel_known = p->verified && p->responder.incarnation == h->incarnation,
		.daemon_gone = p->responder.paths && p->responder.daemon_gone,
		.unresponsive_us = p->unresponsive ? responder_stall_age_us(c, node) +
							     ha_time_since(now, c->now)
						   : 0,
		.kernel_rtt_us = p->responder.rtt_us,
		.kernel_alive_at = p->responder.stamp,
		.reaches_us = p->verified && h->peer[c->self].reachable,
		.incarnation = h->incarnation,
		.alive_at = p->verified ? h->peer[c->self].stamp : HA_TIME_ZERO,
		.silence_us = is_self(c, node) ? 0 : p->silence_us + ha_time_since(now, c->now),
		.quarantine_us = ha_time_since(quarantine_end(c, node), now),
		.quarantines_us = p->reachable && node_mask_has(h->quarantined, c->self),
		.config_differs = p->verified && p->config_differs,
		/*
		 * A peer that sleeps under heartbeat offload is shown as granting our lease,
		 * because the peer's kernel answers any probe with a grant.
		 */
		.grants_us = ha_time_before(now, p->lease_until) ||
			     (core_is_offload_idle(c) && offload_peer_may_be_idle(c, node)),
		.we_grant = lease_is_granted_to(c, node),
		.has_reboot_lock = node_has_reboot_lock(c, node),
		.standby = c->desired.nodes[node].standby,
		.maintenance = c->desired.nodes[node].maintenance,
		.installed = h->installed,
		.last_request = c->desired.nodes[node].request,
		.reachable_peers = reaches,
		.connectivity = connectivity_get_report(c, node),
		.store_failed = c->peers[node].header.store_failed,
		.system_disk = h->system_disk,
		.hardware = h->hardware,
		.lacks_lease = connectivity_lacks_lease(c, node),
		.delay_us = connectivity_excess_rtt_us(c, node, LEASE_RENEW),
	};
	ret->phase = displayed_node_mode(c, node, ret, now);
	if (local_hb(c)->installed.epoch && !node_mask_has(local_hb(c)->installed.members, node))
		ret->down_confirmation = (uint8_t)down_get_confirmation(c, node, &at);
}

static bool is_due_to_stop(const struct core *c, uint16_t resource)
{
	const struct resource *r = &c->groups.resources[resource];

	if (r->state == RESOURCE_OFFLINE)
		return false;
	return !c->groups.entries[c->cfg.resources[resource].group].run || r->stop || r->restart ||
	       r->state == RESOURCE_STOPPING || r->state == RESOURCE_STOP_FAILED ||
	       (r->state == RESOURCE_START_FAILED && !r->failure_ignored);
}

bool core_resource_must_stop(const struct core *c, uint16_t resource)
{
	const struct group *g = &c->groups.entries[c->cfg.resources[resource].group];
	bool below[RESOURCES_MAX] = {false};

	if (c->groups.resources[resource].state != RESOURCE_OFFLINE)
		return is_due_to_stop(c, resource);
	below[resource] = true;
	for (uint16_t i = (uint16_t)(g->first + g->n); i-- > g->first;) {
		/* In a running group, a failed start waits for a retry and not for a stop. */
		bool waits = c->groups.resources[i].state == RESOURCE_START_FAILED;

		if ((!g->run || (below[i] && !waits)) && is_due_to_stop(c, i))
			return true;
		for (uint8_t d = 0; below[i] && d < c->cfg.resources[i].n_deps; d++)
			below[c->cfg.resources[i].deps[d]] = true;
	}
	return false;
}

node_mask core_nodes_not_confirmed_stopped(const struct core *c, uint16_t resource)
{
	const struct core_group_config *group = &c->cfg.groups[c->cfg.resources[resource].group];
	node_mask unconfirmed = 0;

	for (uint8_t i = 0; i < group->n_nodes; i++) {
		uint8_t n = group->nodes[i];
		enum down_confirmation confirmation = DOWN_UNCONFIRMED;
		bool stopped;
		ha_time at;

		if (is_self(c, n))
			continue;
		if (local_hb(c)->installed.epoch &&
		    node_mask_has(local_hb(c)->installed.members, n)) {
			stopped = c->peers[n].resources[resource].state == RESOURCE_OFFLINE;
		} else {
			if (local_hb(c)->installed.epoch)
				confirmation = down_get_confirmation(c, n, &at);
			/*
			 * A node that was fenced only from its storage does not count as stopped,
			 * because only the disk reservation keeps it out (X13).
			 */
			stopped = down_implies_stopped(confirmation) &&
				  confirmation != DOWN_STORAGE_FENCED;
		}
		unconfirmed |= stopped ? 0 : node_bit(n);
	}
	return unconfirmed;
}

uint8_t core_get_working_links(const struct core *c, uint8_t from, uint8_t to)
{
	if (from == to)
		return 0;
	return is_self(c, from) ? c->peers[to].paths : c->peers[from].header.peer[to].paths;
}

/*
 * Tells a parked group from one that stops, which a peer reports alike (L36). A parked group that
 * cleans up after a failed start counts as stopping until that resource has stopped.
 */
static bool seems_parked_on(const struct core *c, uint16_t group, uint8_t node)
{
	const struct group *g = &c->groups.entries[group];
	bool runs = false;

	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		uint8_t state = c->peers[node].resources[i].state;

		if (state == RESOURCE_STOPPING)
			return false;
		runs |= state == RESOURCE_STARTING || state == RESOURCE_ONLINE;
	}
	return runs && c->cfg.groups[group].park_timeout_us;
}

/*
 * Returns the member on which the group is closest to ONLINE. Without a view, only this node is
 * considered.
 */
static uint8_t find_most_active_node(const struct core *c, uint16_t group)
{
	static const uint8_t rank[GROUP_STATE_COUNT_] = {
		[GROUP_ONLINE] = 5,	 [GROUP_STARTING] = 4, [GROUP_STOPPING] = 3,
		[GROUP_STOP_FAILED] = 2, [GROUP_UNKNOWN] = 1,  [GROUP_PARKED] = 3,
	};
	node_mask members =
		local_hb(c)->installed.epoch ? local_hb(c)->installed.members : node_bit(c->self);
	uint8_t best = NODE_NONE, best_rank = 0;
	unsigned int n;

	node_mask_for_each (n, members) {
		uint8_t r = rank[c->peers[n].groups[group].state];

		if (r > best_rank) {
			best = (uint8_t)n;
			best_rank = r;
		}
	}
	return best;
}

/* Fills in why the group is not placed, and which group it waits for. */
static void fill_block_reason(const struct core *c, uint16_t group, struct core_group_info *ret)
{
	const struct group_desired *record = &c->desired.groups[group];
	bool halted = record->failovers == FAILOVERS_HALTED;

	if (record->target_state == TARGET_OFFLINE || colocation_move_is_pending(record) ||
	    (record->paused && record->owner != NODE_NONE) ||
	    (record->owner != NODE_NONE && node_is_draining(c, record->owner)))
		ret->waits_for = ordering_group_to_stop_first(c, group);
	else if (local_hb(c)->installed.epoch && (record->owner == NODE_NONE || halted))
		ret->blocked = (uint8_t)placement_blocking_reason(c, group, &ret->waits_for);
	else if (local_hb(c)->installed.epoch && ret->current == NODE_NONE &&
		 owner_wait_applies(c, group))
		ret->blocked = GROUP_BLOCK_OWNER_ABSENT;
}

/*
 * Reports the group as blocked if its start or stop is waiting for a member with an unresponsive
 * daemon. The wait ends when that daemon resumes or is declared failed (K11).
 */
static void report_wait_for_unresponsive_node(const struct core *c,
					      const struct group_desired *record,
					      struct core_group_info *ret)
{
	bool pending = record->target_state == TARGET_ONLINE ? record->owner == NODE_NONE
							     : ret->current != NODE_NONE;
	unsigned int n;

	if (!pending ||
	    (ret->blocked != GROUP_BLOCK_NONE && ret->blocked != GROUP_BLOCK_UNRESPONSIVE) ||
	    ret->waits_for != UINT16_MAX)
		return;
	node_mask_for_each (n, local_hb(c)->installed.members) {
		if (!c->peers[n].unresponsive)
			continue;
		ret->blocked = GROUP_BLOCK_UNRESPONSIVE;
		ret->waits_node = (uint8_t)n;
		return;
	}
}

void core_get_group_info(const struct core *c, uint16_t group, ha_time now,
			 struct core_group_info *ret)
{
	const struct group_desired *record = &c->desired.groups[group];
	uint8_t holder = find_most_active_node(c, group);
	unsigned int n;

	*ret = (struct core_group_info){
		.desired = *record,
		.state = GROUP_OFFLINE,
		.current = holder,
		.in_maintenance = group_in_maintenance_mode(c, group),
		.may_run_on = NODE_NONE,
		.waits_for = UINT16_MAX,
		.waits_node = NODE_NONE,
		.address_holder = "",
		.local_unmet_prereq = c->groups.entries[group].unmet_prereq,
		.unfiltered = c->groups.entries[group].unfiltered,
		.client_links = c->groups.entries[group].client_links,
		.storage_access = c->groups.entries[group].storage.access,
	};
	if (is_coordinator(c) && record->target_state == TARGET_ONLINE && holder == NODE_NONE)
		ret->may_run_on = c->groups.entries[group].may_run_on;
	memcpy(ret->holds, c->groups.entries[group].holds, sizeof ret->holds);
	ret->banned_on = c->groups.entries[group].banned_on;
	if (is_coordinator(c) && c->groups.entries[group].retry_at.us)
		ret->retry_us = ha_time_since(c->groups.entries[group].retry_at, now) + 1;
	ret->switchover = (uint8_t)switchover_check(c, group, votes_all_nodes(c));
	if (switchover_group_has_replicas(c, group) && ret->switchover == SWITCHOVER_SAFE)
		ret->standbys_in_sync = switchover_in_sync_standbys(c, group);
	ret->successors = switchover_successors_with_space(c, group);
	ret->without_slots = database_standbys_without_slots(c, group);
	ret->needed_for_commits = switchover_needed_for_commits(c, group);
	ret->last_replica = switchover_last_replica(c, group);
	if (switchover_group_has_replicas(c, group))
		ret->stale_on = placement_nodes_blocked_by(c, group, GROUP_BLOCK_DATA);
	ret->failed_on = node_set_where_group_failed(c, group);
	node_mask_for_each (n, local_hb(c)->installed.members | node_bit(c->self) |
				       placement_disk_in_use_nodes(c, group))
		ret->unmet_prereq[n] = c->peers[n].groups[group].unmet_prereq;
	fill_block_reason(c, group, ret);
	report_wait_for_unresponsive_node(c, record, ret);
	if (record->target_state == TARGET_ONLINE && holder == NODE_NONE &&
	    c->groups.entries[group].address_probe.replied) {
		ret->blocked = GROUP_BLOCK_ADDRESS_IN_USE;
		ret->address_holder = c->groups.entries[group].address_probe.replier;
		if (c->groups.entries[group].address_probe.replier_is_peer)
			ret->waits_node = core_pair_peer(c);
	}
	ret->failed = record->target_state == TARGET_ONLINE && holder == NODE_NONE &&
		      ret->failed_on && placement_select_node(c, group) == NODE_NONE;
	if (holder == NODE_NONE)
		return;
	const struct group_observed *a = &c->peers[holder].groups[group];
	bool parks = is_self(c, holder) ? core_group_is_parked(c, group)
					: seems_parked_on(c, group, holder);

	/* A stop that only the end of a lease has caused is reported as PARKED too (L36). */
	ret->state = a->state == GROUP_PARKED && !parks ? (uint8_t)GROUP_STOPPING : a->state;
	ret->partly_failed = node_serves_group_partly(c, group, holder);
	if (ret->partly_failed)
		ret->failed_part = node_find_failed_resource(c, group, holder);
	if (node_gave_up_group_start(c, group, holder)) {
		ret->failed = record->target_state == TARGET_ONLINE;
		ret->failed_on |= node_bit(holder);
	}
	if (a->state != GROUP_ONLINE)
		return;
	const struct group *g = &c->groups.entries[group];
	for (uint16_t k = 0; k < g->n; k++) {
		uint8_t state = c->peers[holder].resources[g->first + k].state;

		if (record_stops_resource(record, k))
			continue;
		ret->upgrading |= state == RESOURCE_STARTING;
		ret->stop_requested |= state == RESOURCE_STOPPING;
	}
	ret->online_us = is_self(c, holder)
				 ? ha_time_since(now, a->since)
				 : ha_time_since(c->peers[holder].header.stamp, a->since) +
					   ha_time_since(now, c->peers[holder].header_received);
}
