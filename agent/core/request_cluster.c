/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The cluster record, and the requests that concern nodes or the whole cluster (O1 to O5, R1 to R6,
 * C1, C2).
 */
#include "agent/core/state.h"
#include "lib/util/hash.h"

#include <string.h>

/* ---- the cluster record ---- */

static void log_cluster_record_change(struct core *c, const struct cluster_desired *previous)
{
	const struct cluster_desired *record = &c->desired.cluster;

	if (record->mode != previous->mode)
		core_log(c,
			 record->mode == CLUSTER_SUSPENDED ? EVENT_MAINTENANCE_STARTED
							   : EVENT_MAINTENANCE_ENDED,
			 record->request.node, record->request.number);
	if (record->config_generation > previous->config_generation) {
		core_log(c, EVENT_CONFIG_AGREED, NODE_NONE, record->config_generation,
			 record->config_hash);
		c->reconfig.agreed_at = c->now;
	}
}

void cluster_merge_record(struct core *c, uint8_t node, const struct cluster_desired *record,
			  uint64_t ratio_left_us)
{
	const struct cluster_desired previous = c->desired.cluster;

	if (record->version.epoch &&
	    record_version_compare(&record->version, &previous.version) == 0)
		timeout_ratio_sync_countdown(c, ratio_left_us);
	if (!lease_check_newer_record(c, node, &record->version, &previous.version))
		return;
	c->desired.cluster = *record;
	if (record->ratio == previous.ratio &&
	    request_id_equal(&record->request, &previous.request))
		/*
		 * A new coordinator has merely rewritten the same timeout multiplier, so its
		 * countdown continues.
		 */
		timeout_ratio_sync_countdown(c, ratio_left_us);
	else
		timeout_ratio_start_countdown(c, ratio_left_us);
	log_cluster_record_change(c, &previous);
	site_on_cluster_record_change(c, &previous);
	records_on_desired_change(c);
}

void cluster_recommit_record(struct core *c)
{
	if (c->desired.cluster.version.epoch)
		c->desired.cluster.version = records_next_version(c);
}

static void new_cluster_record_version(struct core *c, const struct request *r)
{
	c->desired.cluster.version = records_next_version(c);
	c->desired.cluster.request = r->id;
}

uint8_t cluster_set_maintenance_mode(struct core *c, const struct request *r)
{
	uint8_t mode = r->kind == REQUEST_CLUSTER_SUSPEND ? CLUSTER_SUSPENDED : CLUSTER_RUN;
	const struct cluster_desired previous = c->desired.cluster;

	if (c->desired.cluster.mode == mode)
		return REPLY_NOTHING_TO_DO;
	new_cluster_record_version(c, r);
	c->desired.cluster.mode = mode;
	log_cluster_record_change(c, &previous);
	records_on_desired_change(c);
	return REPLY_NONE;
}

uint8_t cluster_reset_timeout_ratio(struct core *c, const struct request *r)
{
	if (c->desired.cluster.ratio <= 1)
		return REPLY_NOTHING_TO_DO;
	new_cluster_record_version(c, r);
	c->desired.cluster.ratio = 1;
	records_on_desired_change(c);
	return REPLY_NONE;
}

uint8_t cluster_set_timeout_ratio(struct core *c, const struct request *r)
{
	if (r->ratio == 1 && r->value <= RATIO_TIME_MAX_US)
		return cluster_reset_timeout_ratio(c, r);
	if (r->ratio < 2 || r->ratio > RATIO_MAX || r->value == 0 || r->value > RATIO_TIME_MAX_US)
		return REPLY_BAD_VALUE;
	new_cluster_record_version(c, r);
	c->desired.cluster.ratio = r->ratio;
	timeout_ratio_start_countdown(c, r->value);
	records_on_desired_change(c);
	return REPLY_NONE;
}

/* ---- the configuration ---- */

/*
 * Returns the members that run this configuration. If `ready` is set, the result also includes the
 * members that have only staged it.
 */
static node_mask members_with_config(const struct core *c, uint64_t hash, bool ready)
{
	node_mask mask = 0;
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members) {
		const struct heartbeat_header *h = &c->peers[n].header;
		uint64_t pending = h->pending_hash;
		uint64_t running = h->config_hash;

		if (running == hash || (ready && pending == hash))
			mask |= node_bit(n);
	}
	return mask;
}

/*
 * Returns whether the current view allows the staged membership change. If a tie-breaker lets half
 * of the votes form a quorum, all voters must be members. An absent voter could form a quorum
 * without knowing of the change (J3).
 */
static bool may_change_membership(const struct core *c)
{
	bool halves = votes_has_tie_breaker(c) || c->cfg.manual_mode;
	/* In manual mode, all nodes vote again before the first one switches (V18). */
	bool stays_reduced = cluster_has_reduced_voters(&c->desired.cluster) && !c->cfg.manual_mode;
	node_mask members = local_hb(c)->installed.members;

	return votes_is_majority(c, members) && !stays_reduced &&
	       !(halves && (votes_voting_nodes(c) & ~members & ~c->reconfig.removes)) &&
	       down_allows_removal(c, c->reconfig.removes) &&
	       (!c->reconfig.changes_takeover ||
		down_all_confirmed_stopped(c, votes_all_nodes(c) & ~members));
}

/* A witness without the cluster key stages nothing, and follows the coordinator (WT8). */
static bool do_all_members_have_config(const struct core *c, uint64_t hash, bool ready)
{
	return !(local_hb(c)->installed.members & ~c->membership.keyless &
		 ~members_with_config(c, hash, ready));
}

uint8_t cluster_commit_config(struct core *c, const struct request *r)
{
	const struct cluster_desired previous = c->desired.cluster;

	if (r->value == 0)
		return REPLY_BAD_VALUE;
	if (r->value == previous.config_hash && do_all_members_have_config(c, r->value, false))
		return REPLY_NOTHING_TO_DO;
	/*
	 * A configuration is applied on all members or on none, so every member must have validated
	 * it (C1). Only one membership change may be in progress, so that no node can skip a
	 * configuration that other nodes use (J4).
	 */
	if (c->desired.cluster.changes_members ||
	    (c->reconfig.changes_members && !may_change_membership(c)) ||
	    !do_all_members_have_config(c, r->value, true))
		return REPLY_NOT_READY;
	new_cluster_record_version(c, r);
	if (c->desired.cluster.config_generation < c->cfg.config_generation)
		c->desired.cluster.config_generation = c->cfg.config_generation;
	c->desired.cluster.config_generation++;
	c->desired.cluster.config_hash = r->value;
	c->desired.cluster.changes_members = c->reconfig.changes_members;
	c->desired.cluster.changes_takeover =
		c->reconfig.changes_members && c->reconfig.changes_takeover;
	log_cluster_record_change(c, &previous);
	records_on_desired_change(c);
	return REPLY_NONE;
}

/*
 * A file that is installed in a stopped cluster or offline leaves the previous hash in the record.
 * A node that has lost its state directory no longer knows that it has applied that generation, and
 * would apply the text again as soon as a client prepares it (C6).
 */
void cluster_forget_replaced_config(struct core *c)
{
	struct cluster_desired *record = &c->desired.cluster;

	if (!record->config_hash || record->config_generation > c->cfg.config_generation ||
	    record->changes_members || !core_may_write_records(c) ||
	    local_hb(c)->installed.members != votes_all_nodes(c) ||
	    members_with_config(c, record->config_hash, true))
		return;
	record->config_hash = 0;
	record->version = records_next_version(c);
	records_on_desired_change(c);
}

static bool is_request_unanswered(const struct core *c, const struct request_id *id)
{
	uint8_t coordinator = local_hb(c)->installed.coordinator;
	const struct heartbeat_header *h = &c->peers[coordinator].header;

	if (!local_hb(c)->installed.epoch)
		/*
		 * Without a view, the request counts as pending, because the other nodes may never
		 * learn of it.
		 */
		return true;
	if (!is_self(c, coordinator) && !c->peers[coordinator].reachable)
		return false;
	for (uint8_t i = 0; i < h->n_replies; i++)
		if (request_id_equal(&h->replies[i].id, id) && h->replies[i].code == REPLY_NONE)
			return true;
	return false;
}

/* Whether a peer already runs this configuration, which shows that it was agreed. */
static bool peer_runs_config(const struct core *c, uint64_t hash)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		if (c->peers[n].reachable && c->peers[n].header.config_hash == hash)
			return true;
	return false;
}

/*
 * Returns whether all voters outside the view are confirmed down, or true if there is no quorum
 * disk. With a quorum disk, an absent voter that does not know of a membership change may have run
 * groups in an even split (J3).
 */
static bool are_absent_voters_down(const struct core *c)
{
	return !c->cfg.disk_timeout_us ||
	       down_all_confirmed(c, votes_voting_nodes(c) & ~local_hb(c)->installed.members);
}

/*
 * Returns whether all members have written the record of the membership change to disk (J3). For a
 * change of `takeover`, or with a quorum disk, the result then stays true even if members are lost
 * afterwards (J9).
 */
static bool is_change_durable_everywhere(const struct core *c)
{
	return (local_hb(c)->installed.epoch && records_durability(c) == DURABLE_EVERYWHERE &&
		!cluster_has_reduced_voters(&c->desired.cluster) && are_absent_voters_down(c)) ||
	       ((c->desired.cluster.changes_takeover || c->cfg.disk_timeout_us) &&
		c->reconfig.durable_generation == c->desired.cluster.config_generation);
}

/*
 * Returns whether this node may apply the agreed configuration now. A configuration must be applied
 * on all nodes or on none (C1), so its record must be on this node's disk. In addition, either the
 * request must no longer be waiting for other members to store the record, or a peer must have
 * applied the configuration already. If the coordinator fails, its successor inherits the record.
 */
static bool may_apply_config(const struct core *c)
{
	/* For a membership change, all members must know of it first (J3). */
	if (c->desired.cluster.changes_members)
		return (is_change_durable_everywhere(c) ||
			peer_runs_config(c, c->desired.cluster.config_hash)) &&
		       member_change_is_local_turn(c);
	return local_hb(c)->durable_digest == local_hb(c)->desired_digest &&
	       (!is_request_unanswered(c, &c->desired.cluster.request) ||
		peer_runs_config(c, c->desired.cluster.config_hash));
}

static void advertise_staged_config(struct core *c, uint64_t hash)
{
	if (local_hb(c)->pending_hash == hash)
		return;
	local_hb(c)->pending_hash = hash;
	core_set_pending(c, TODO_SEND | TODO_PLACE);
}

/*
 * Returns whether this node has applied the record's generation and no peer uses the record's text.
 * That text was replaced without a record, and needs a new commit like any other (C6).
 */
bool cluster_is_config_replaced(const struct core *c)
{
	const struct cluster_desired *newest = member_change_newest_record(c);

	return newest->config_generation <= c->cfg.config_generation && !newest->changes_members &&
	       !peer_runs_config(c, newest->config_hash);
}

void cluster_apply_agreed_config(struct core *c)
{
	const struct cluster_desired *newest = member_change_newest_record(c);

	if (c->desired.cluster.changes_members && is_change_durable_everywhere(c))
		c->reconfig.durable_generation = c->desired.cluster.config_generation;
	if (!newest->config_hash || newest->config_hash == c->cfg.config_hash ||
	    newest->config_hash != c->reconfig.ready_hash)
		return;
	if (cluster_is_config_replaced(c))
		return;
	/*
	 * Advertise the staged configuration in heartbeats, regardless of which client staged it.
	 */
	advertise_staged_config(c, c->reconfig.ready_hash);
	if (newest->config_generation == c->reconfig.reported_generation ||
	    (newest->config_hash == c->desired.cluster.config_hash && !may_apply_config(c)))
		return;
	c->reconfig.reported_generation = newest->config_generation;
	struct core_action *a = core_emit_action(c, CORE_ACTION_CONFIG);
	a->config.generation = newest->config_generation;
	a->config.hash = newest->config_hash;
}

void cluster_on_config_staged(struct core *c, const struct core_event *event)
{
	uint64_t hash = event->config_ready.hash;

	if (hash && hash != c->reconfig.ready_hash)
		core_log(c, EVENT_CONFIG_READY, c->self, c->cfg.config_generation, hash);
	c->reconfig.ready_hash = hash;
	advertise_staged_config(c, event->config_ready.abandoned ? 0 : hash);
	c->reconfig.changes_members = event->config_ready.changes_members;
	c->reconfig.changes_takeover = event->config_ready.changes_takeover;
	c->reconfig.removes = event->config_ready.removes;
	memcpy(c->reconfig.affected_groups, event->config_ready.affected_groups,
	       sizeof c->reconfig.affected_groups);
	c->reconfig.reported_generation = 0;
	core_set_pending(c, c->reconfig.blocked ? TODO_SEND | TODO_GROUPS : TODO_SEND);
	c->reconfig.blocked = false;
}

/* ---- nodes ---- */

static node_mask nodes_in_service(const struct core *c)
{
	node_mask nodes = 0;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		nodes |= node_is_out_of_service(c, n) ? 0 : node_bit(n);
	return nodes;
}

static bool is_node_reachable(const struct core *c, uint8_t node)
{
	return is_self(c, node) || (c->peers[node].reachable && !c->peers[node].mismatch);
}

static void write_node_record(struct core *c, const struct request *r, uint8_t node,
			      uint8_t target_state, uint8_t power)
{
	const struct peer *p = &c->peers[node];

	c->desired.nodes[node] = (struct node_desired){
		.version = records_next_version(c),
		.request = r->id,
		.incarnation = p->header.incarnation,
		.target_state = target_state,
		.power = power,
		.standby = c->desired.nodes[node].standby,
		.maintenance = c->desired.nodes[node].maintenance,
	};
	if (target_state == TARGET_ONLINE)
		quarantine_release_node(c, node);
	records_on_desired_change(c);
}

/*
 * Returns the enum power_action, such as a reboot, that the nodes perform after leaving the cluster
 * for this kind of request.
 */
static uint8_t power_action_for_request(uint8_t kind)
{
	if (kind == REQUEST_NODE_SHUTDOWN || kind == REQUEST_CLUSTER_SHUTDOWN)
		return POWER_SHUTDOWN;
	return kind == REQUEST_NODE_REBOOT || kind == REQUEST_CLUSTER_REBOOT ? POWER_REBOOT
									     : POWER_NONE;
}

/*
 * Returns whether a request to stop `node` would change nothing, because the node is already
 * stopping or stopped and no reboot or shutdown is requested. The request is still needed if the
 * earlier stop has been cancelled and the node has not learned of that yet.
 */
static bool is_leave_redundant(const struct core *c, uint8_t node, uint8_t power)
{
	const struct node_desired *record = &c->desired.nodes[node];
	const struct heartbeat_header *h = &c->peers[node].header;
	bool stays = record->version.epoch && record->incarnation == h->incarnation &&
		     record->target_state == TARGET_ONLINE && h->mode == NODE_MODE_STOPPING;

	return power == POWER_NONE &&
	       (h->mode == NODE_MODE_STOPPED || h->mode == NODE_MODE_STOPPING) && !stays;
}

/*
 * Returns the members on which the group is starting, online or stopping, or 0 if it should be
 * offline.
 */
static node_mask members_running_group(const struct core *c, uint16_t group)
{
	node_mask on = 0;
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members) {
		uint8_t state = c->peers[n].groups[group].state;

		if (state == GROUP_STARTING || state == GROUP_ONLINE || state == GROUP_STOPPING ||
		    state == GROUP_PARKED)
			on |= node_bit(n);
	}
	return c->desired.groups[group].target_state == TARGET_ONLINE ? on : 0;
}

/*
 * Returns the enum reply_code that explains why stopping `node` would stop a group that could
 * otherwise continue, or REPLY_NONE (O5).
 */
static uint8_t check_leave_is_safe(const struct core *c, uint8_t node)
{
	node_mask staying = node_set_staying_without(c, node);

	if (!node_mask_has(local_hb(c)->installed.members, node) || node_is_leaving(c, node))
		return REPLY_NONE;
	bool needed = c->cfg.nodes[node].votes && !votes_keep_quorum_after_leave(c, staying);

	/* The node gives up its vote, but only when the absent nodes are confirmed down (V12). */
	if (needed && voters_may_reduce_to(c, staying)) {
		if (down_nodes_needing_fencing(c))
			return REPLY_NOT_CONFIRMED_DOWN;
		needed = false;
	}
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		node_mask on = members_running_group(c, g);
		bool stays = on & staying,
		     moves = on && !stays && placement_any_eligible(c, g, staying);

		if (needed && (stays || moves))
			return REPLY_NEEDED_FOR_QUORUM;
		if (moves && fence_has_unfenceable_node(c, down_nodes_to_fence_for_group(c, g)))
			return REPLY_NOT_CONFIRMED_DOWN;
	}
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (node_mask_has(members_running_group(c, g), node) &&
		    switchover_check(c, g, staying & nodes_in_service(c)) != SWITCHOVER_SAFE)
			return REPLY_STALE_REPLICA;
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (node_mask_has(switchover_needed_for_commits(c, g) |
					  switchover_last_replica(c, g),
				  node))
			return REPLY_STALE_REPLICA;
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (node_mask_has(members_running_group(c, g), node) &&
		    !placement_any_eligible(c, g, staying) &&
		    (placement_nodes_blocked_by(c, g, GROUP_BLOCK_STANDBY) & staying))
			return REPLY_NO_TARGET;
	return REPLY_NONE;
}

/*
 * Returns whether a node other than `node` holds the reboot lock, which only one node may hold at a
 * time (O6).
 */
static bool other_node_has_reboot_lock(const struct core *c, uint8_t node)
{
	unsigned int n;

	node_mask_for_each (n, votes_all_nodes(c) & ~node_bit(node))
		if (node_has_reboot_lock(c, n))
			return true;
	return false;
}

uint8_t cluster_handle_node_stop(struct core *c, const struct request *r)
{
	uint8_t power = power_action_for_request(r->kind), code;
	bool wants_reboot_lock = r->value == VALUE_REBOOT_LOCK;

	if (!is_node_reachable(c, r->target) &&
	    !node_mask_has(quarantine_cluster_set(c), r->target))
		return REPLY_TARGET_DOWN;
	if (is_leave_redundant(c, r->target, power) &&
	    (!wants_reboot_lock || node_has_reboot_lock(c, r->target)))
		return REPLY_NOTHING_TO_DO;
	if (wants_reboot_lock && other_node_has_reboot_lock(c, r->target))
		return REPLY_BUSY;
	code = r->force ? (uint8_t)REPLY_NONE : check_leave_is_safe(c, r->target);
	if (code != REPLY_NONE)
		return code;
	write_node_record(c, r, r->target, TARGET_OFFLINE, power);
	return REPLY_NONE;
}

static void release_reboot_lock(struct core *c, struct node_desired *record)
{
	record->version = records_next_version(c);
	record->target_state = TARGET_ONLINE;
	records_on_desired_change(c);
}

/* Records that a node has returned. Otherwise its next crash would give it the lock again (O6). */
void cluster_release_reboot_locks(struct core *c)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		struct node_desired *record = &c->desired.nodes[n];

		if (record->version.epoch && record->target_state == TARGET_OFFLINE &&
		    record->incarnation < c->peers[n].header.incarnation &&
		    !node_has_reboot_lock(c, n))
			release_reboot_lock(c, record);
	}
}

uint8_t cluster_handle_node_start(struct core *c, const struct request *r)
{
	bool quarantined = node_mask_has(quarantine_cluster_set(c), r->target);
	struct node_desired *record = &c->desired.nodes[r->target];

	/* Revoke the reboot lock of a node that does not return (O6). */
	if (!is_node_reachable(c, r->target) && !quarantined && r->value == VALUE_REBOOT_LOCK &&
	    record->target_state == TARGET_OFFLINE) {
		record->request = r->id;
		release_reboot_lock(c, record);
		return REPLY_NONE;
	}
	if (!is_node_reachable(c, r->target) && !quarantined)
		return REPLY_TARGET_DOWN;
	if (!node_is_leaving(c, r->target) && !quarantined)
		return REPLY_NOTHING_TO_DO;
	write_node_record(c, r, r->target, TARGET_ONLINE, POWER_NONE);
	return REPLY_NONE;
}

/*
 * Stops all nodes. Their records are written in one step, so that no node remains eligible and the
 * groups stop instead of moving (O3).
 */
uint8_t cluster_handle_stop_all(struct core *c, const struct request *r)
{
	uint8_t power = power_action_for_request(r->kind);
	bool any = false;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		if (is_keyless(c, n) || !is_node_reachable(c, n) || is_leave_redundant(c, n, power))
			continue;
		write_node_record(c, r, n, TARGET_OFFLINE, power);
		any = true;
	}
	return any ? REPLY_NONE : REPLY_NOTHING_TO_DO;
}

uint8_t cluster_handle_start_all(struct core *c, const struct request *r)
{
	bool any = false;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		if (is_keyless(c, n) || !is_node_reachable(c, n) || !node_is_leaving(c, n))
			continue;
		write_node_record(c, r, n, TARGET_ONLINE, POWER_NONE);
		any = true;
	}
	return any ? REPLY_NONE : REPLY_NOTHING_TO_DO;
}

/* Whether an earlier coordinator has already written a record for this request. */
bool cluster_request_is_applied(const struct core *c, const struct request *r)
{
	if (request_id_equal(&c->desired.cluster.request, &r->id))
		return true;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		if (request_id_equal(&c->desired.nodes[n].request, &r->id))
			return true;
	return false;
}

/* ---- standby and maintenance mode of one node or group (O7, O8) ---- */

/*
 * Sets or clears a standby or maintenance flag, and gives its record a new version. The record's
 * request ID is left unchanged, because a new ID would be taken for a start command and restart a
 * stopped node. If the flag already has the value, the reply still waits until the record is on
 * every member's disk (I5).
 */
static uint8_t set_record_flag(struct core *c, struct record_version *version, bool *flag, bool on)
{
	if (*flag == on)
		return records_durability(c) == DURABLE_EVERYWHERE ? REPLY_NOTHING_TO_DO
								   : REPLY_NONE;
	*flag = on;
	*version = records_next_version(c);
	records_on_desired_change(c);
	return REPLY_NONE;
}

/* Returns whether the group is being moved and could be assigned to `node` next. */
static bool may_arrive_on(const struct core *c, uint16_t group, uint8_t node)
{
	uint8_t owner = c->desired.groups[group].owner;

	return (owner == NODE_NONE ? c->groups.entries[group].in_transit
				   : node_is_draining(c, owner)) &&
	       placement_group_lists_node(c, group, node);
}

/*
 * Returns the enum reply_code that explains why a group would stop or lose data if `node` were in
 * standby, or REPLY_NONE.
 */
static uint8_t check_standby_is_safe(const struct core *c, uint8_t node)
{
	node_mask others = nodes_in_service(c) & ~node_bit(node);

	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		bool owns = c->desired.groups[g].owner == node;

		if (node_mask_has(switchover_last_replica(c, g), node))
			return REPLY_STALE_REPLICA;
		if (c->desired.groups[g].target_state != TARGET_ONLINE ||
		    (!owns && !may_arrive_on(c, g, node)))
			continue;
		if (owns && switchover_check(c, g, others) != SWITCHOVER_SAFE)
			return REPLY_STALE_REPLICA;
		if (placement_select_among(c, g, others) == NODE_NONE)
			return REPLY_NO_TARGET;
		if (fence_has_unfenceable_node(c, down_nodes_to_fence_for_group(c, g)))
			return REPLY_NOT_CONFIRMED_DOWN;
	}
	return REPLY_NONE;
}

uint8_t cluster_handle_standby(struct core *c, const struct request *r)
{
	struct node_desired *record = &c->desired.nodes[r->target];
	bool on = r->kind == REQUEST_NODE_STANDBY;
	uint8_t code = on && !record->standby && !r->force ? check_standby_is_safe(c, r->target)
							   : (uint8_t)REPLY_NONE;

	return code != REPLY_NONE ? code
				  : set_record_flag(c, &record->version, &record->standby, on);
}

uint8_t cluster_handle_node_maintenance(struct core *c, const struct request *r)
{
	struct node_desired *record = &c->desired.nodes[r->target];
	node_mask others = ~node_bit(r->target);
	bool on = r->kind == REQUEST_NODE_SUSPEND;

	for (uint16_t g = 0; on && !record->maintenance && g < c->cfg.n_groups; g++)
		if (c->desired.groups[g].target_state == TARGET_ONLINE &&
		    may_arrive_on(c, g, r->target) && !placement_any_eligible(c, g, others))
			return REPLY_NO_TARGET;
	return set_record_flag(c, &record->version, &record->maintenance, on);
}

uint8_t cluster_handle_group_maintenance(struct core *c, const struct request *r)
{
	struct group_desired *record = &c->desired.groups[r->group];

	return set_record_flag(c, &record->version, &record->maintenance,
			       r->kind == REQUEST_GROUP_SUSPEND);
}
