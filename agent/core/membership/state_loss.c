/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Detects and recovers from the loss of a node's durable state, which includes the node's epoch
 * promises (P6, P7). This happens when a disk is replaced or an old copy of the state directory is
 * restored.
 */
#include "agent/core/state.h"
#include "lib/util/hash.h"

/*
 * A new machine raises the node's incarnation by this much, and `holdfast restore` by more. Half of
 * it is taken for such a leap, because the old machine may have restarted meanwhile (P11).
 */
#define NEW_MACHINE_LEAP 100000
/* An upper bound on a node's restarts since a copy of its state was made (V17). */
#define LOST_RESTARTS_BOUND 1000

static uint64_t *locate_stamp_filter_bit(struct core *c, ha_time stamp, uint64_t *ret_bit)
{
	uint64_t hash = hash64_u64(HASH64_INIT, stamp.us);

	*ret_bit = 1ULL << (hash & 63);
	return &c->heartbeat.sent_stamps[(hash >> 6) % STAMP_WORDS];
}

/*
 * Remembers the timestamp of a heartbeat that is sent before this node's first view. A peer that
 * echoes a timestamp which is not remembered here must have received it before this node lost its
 * state.
 */
void state_loss_record_sent_stamp(struct core *c, ha_time stamp)
{
	uint64_t bit, *word = locate_stamp_filter_bit(c, stamp, &bit);

	if (!c->node.has_joined)
		*word |= bit;
}

/*
 * Returns whether this node may have sent a heartbeat with this timestamp. The answer can be a
 * false positive, but never a false negative.
 */
static bool stamp_may_have_been_sent(struct core *c, ha_time stamp)
{
	uint64_t bit, *word = locate_stamp_filter_bit(c, stamp, &bit);

	return *word & bit;
}

static bool echoes_local_stamp(struct core *c, const struct peer_entry *our_entry)
{
	return ha_time_reached(c->node.started_at, our_entry->stamp) &&
	       ha_time_reached(our_entry->stamp, c->now) &&
	       stamp_may_have_been_sent(c, our_entry->stamp);
}

/*
 * Returns whether a peer remembers a run (incarnation) of this node that this node has no record
 * of, which shows that the local state was lost. A loss is detected if the echoed incarnation is
 * higher than ours, or equal but with a timestamp that this process never sent. A loss is also
 * detected if this node believes that it has never joined, although the peer knew this node before
 * this process started.
 */
static bool echoes_unknown_incarnation(struct core *c, const struct peer_entry *our_entry)
{
	bool ours = our_entry->incarnation >= c->node.first_incarnation &&
		    our_entry->incarnation <= local_hb(c)->incarnation &&
		    echoes_local_stamp(c, our_entry);

	if (!our_entry->incarnation || ours)
		return our_entry->incarnation && local_hb(c)->never_joined &&
		       our_entry->age_us == UINT32_MAX;
	return local_hb(c)->never_joined || our_entry->incarnation >= local_hb(c)->incarnation;
}

static void assume_outstanding_grants(struct core *c, uint64_t lease_us)
{
	if (lease_us > c->lease.longest_us)
		c->lease.longest_us = lease_us;
	c->lease.shortened_at = c->now;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		struct peer *p = &c->peers[n];

		p->grant_expiry = ha_time_max(
			p->grant_expiry,
			ha_time_add(c->now, lease_expiry_wait_us(c, c->lease.longest_us)));
	}
	core_set_pending(c, TODO_PERSIST);
}

/*
 * After a loss of state, assumes that this node has promised the highest possible epoch and has
 * granted the longest possible lease.
 */
static void assume_worst_case_promises(struct core *c, uint64_t lease_us)
{
	c->membership.highest_epoch += LOST_EPOCHS_BOUND;
	local_hb(c)->promised = c->membership.highest_epoch;
	local_hb(c)->accepted.members = 0;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		c->peers[n].excluded = c->peers[n].included = local_hb(c)->promised;
	assume_outstanding_grants(c, lease_us);
}

/*
 * Returns whether the sender has lost its state and has not noticed yet: it claims never to have
 * joined a view, although this node remembers it as a member. The sender's heartbeats are then
 * ignored, so that our heartbeats keep echoing the old incarnation until the sender notices the
 * loss. Incarnation numbers cannot reveal the loss, because a reinstalled node may have restarted
 * many times.
 */
bool state_loss_peer_is_unaware(struct core *c, uint8_t node, const struct heartbeat_header *h)
{
	struct peer *p = &c->peers[node];

	if (h->never_joined && p->last_seen && !p->never_joined &&
	    (records_newest_epoch(c) || h->desired_digest != local_hb(c)->desired_digest))
		return true;
	/* A delayed heartbeat must not make us ignore the incarnation that we already echo. */
	if (!h->never_joined && h->incarnation < p->last_seen)
		return false;
	if (p->never_joined != h->never_joined)
		core_set_pending(c, TODO_PERSIST);
	p->never_joined = h->never_joined;
	return false;
}

/*
 * Returns whether this node may still discover that it has lost state. A loss can be discovered
 * only until the node has joined its first view after starting.
 */
static bool may_have_lost_state(const struct core *c)
{
	return (local_hb(c)->mode == NODE_MODE_STARTING || local_hb(c)->mode == NODE_MODE_ONLINE) &&
	       !c->node.has_joined && !c->node.leave_requested;
}

/* `never_joined` does not survive a restart once a peer has been heard, but the records tell. */
static bool has_blank_state(const struct core *c)
{
	return local_hb(c)->never_joined || !records_newest_epoch(c);
}

/* Returns whether the local state is that of a machine whose successor has had `incarnation`. */
static bool is_superseded(const struct core *c, uint64_t incarnation)
{
	return !has_blank_state(c) && !local_hb(c)->lost_state &&
	       incarnation > local_hb(c)->incarnation + NEW_MACHINE_LEAP / 2;
}

static void restart_above_incarnation(struct core *c, uint64_t incarnation, uint64_t lease_us)
{
	if (is_superseded(c, incarnation)) {
		/* The peers would take a new incarnation for the end of the successor. */
		core_log(c, EVENT_NODE_SUPERSEDED, c->self, incarnation, local_hb(c)->incarnation);
		c->node.leave_requested = true;
		core_set_pending(c, TODO_AGAIN);
		return;
	}
	core_log(c, EVENT_STATE_LOST, c->self, incarnation, local_hb(c)->incarnation);
	if (has_blank_state(c))
		incarnation += NEW_MACHINE_LEAP;
	local_hb(c)->lost_state = true;
	local_hb(c)->never_joined = false;
	replicas_mark_records_stale(c);
	/* A witness cannot mark its snapshot as possibly stale, so it discards it (WT7). */
	if (is_keyless(c, c->self))
		records_set_label(c, &(struct snapshot_label){0});
	if (incarnation > local_hb(c)->incarnation)
		local_hb(c)->incarnation = incarnation;
	if (c->lease.valid)
		/*
		 * This node has not joined any peer yet, but may hold a lease on its own. End that
		 * lease.
		 */
		lease_terminate(c);
	assume_worst_case_promises(c, lease_us);
	node_mode_start_incarnation(c);
	c->node.first_incarnation = local_hb(c)->incarnation;
}

/*
 * The peers ignore an incarnation below the newest that they know, and would form a quorum beside
 * this node. A blank state says nothing about earlier leaps, so the time must outweigh them (V17).
 */
void state_loss_skip_unknown_incarnations(struct core *c, uint64_t elapsed_s)
{
	if (c->node.has_joined)
		return;
	local_hb(c)->incarnation +=
		has_blank_state(c) ? NEW_MACHINE_LEAP * (elapsed_s + 1) : LOST_RESTARTS_BOUND;
	local_hb(c)->never_joined = false;
	node_mode_start_incarnation(c);
	c->node.first_incarnation = local_hb(c)->incarnation;
}

/*
 * In manual mode, only the peer knows whether it has replaced this node while this node was off. A
 * peer that has lost its state may still have the newer replica (V19).
 */
void state_loss_on_view_accepted(struct core *c, node_mask members)
{
	if (votes_await_all_nodes(c) && (members & state_loss_affected_nodes(c)))
		replicas_mark_records_stale(c);
}

/* If the sender has other nodes configured, its entry at our index may describe another (D4). */
static bool may_reveal_state_loss(const struct core *c, const struct heartbeat_header *h)
{
	return (h->safety_hash == c->cfg.safety_hash || member_change_sender_is_newer(c, h)) &&
	       may_have_lost_state(c);
}

bool state_loss_is_reported(struct core *c, const struct heartbeat_header *h)
{
	return may_reveal_state_loss(c, h) && echoes_unknown_incarnation(c, &h->peer[c->self]);
}

bool state_loss_would_cost_nothing(const struct core *c)
{
	return has_blank_state(c) || local_hb(c)->lost_state;
}

void state_loss_check_heartbeat(struct core *c, const struct heartbeat_header *h)
{
	if (!may_reveal_state_loss(c, h))
		return;
	if (local_hb(c)->lost_state && h->lease_us > c->lease.longest_us)
		/*
		 * The duration of this node's earlier lease grants was lost with its state, so
		 * assume the lease duration that the peer reports.
		 */
		assume_outstanding_grants(c, h->lease_us);
	if (!state_loss_is_reported(c, h))
		return;
	records_observe_epoch(c, h->promised);
	records_observe_epoch(c, h->installed.epoch);
	restart_above_incarnation(c, h->peer[c->self].incarnation, h->lease_us);
}

void state_loss_on_sealed_incarnation(struct core *c, const struct known_incarnation *own,
				      uint64_t lease_us)
{
	const struct peer_entry echo = {
		.incarnation = own->incarnation, .stamp = own->stamp, .age_us = UINT32_MAX};

	if (may_have_lost_state(c) && echoes_unknown_incarnation(c, &echo))
		restart_above_incarnation(c, own->incarnation, lease_us);
}

void state_loss_on_unknown_slot(struct core *c, const struct qdisk_heartbeat *slot)
{
	if (!may_have_lost_state(c))
		return;
	records_observe_epoch(c, slot->epoch);
	records_observe_epoch(c, slot->installed);
	restart_above_incarnation(c, slot->incarnation, 0);
}

ha_time state_loss_qdisk_wait_until(const struct core *c)
{
	ha_time until = ha_time_add(c->node.started_at, qdisk_lock_duration_us(c));

	return c->cfg.disk_timeout_us && local_hb(c)->never_joined && !c->qdisk.succeeded_at.us &&
			       !ha_time_reached(until, c->now)
		       ? until
		       : HA_TIME_ZERO;
}

bool state_loss_has_caught_up(const struct core *c)
{
	unsigned int n;

	if (!local_hb(c)->installed.epoch ||
	    local_hb(c)->durable_digest != local_hb(c)->desired_digest)
		return false;
	node_mask_for_each (n, local_hb(c)->installed.members) {
		if (!node_has_accepted_view(c, n) ||
		    c->peers[n].header.desired_digest != local_hb(c)->desired_digest)
			return false;
	}
	return true;
}

void state_loss_update_recovery(struct core *c)
{
	/*
	 * A single-node view does not count as joining, because no peer can tell this node what it
	 * has lost (A4).
	 */
	c->node.has_joined |= local_hb(c)->installed.epoch != 0 && !arbiter_in_single_node_view(c);
	replicas_update_staleness(c);
	local_hb(c)->never_joined = local_hb(c)->never_joined && !c->node.has_joined;
	if (!local_hb(c)->lost_state || !state_loss_has_caught_up(c))
		return;
	local_hb(c)->lost_state = false;
	core_set_pending(c, TODO_PERSIST | TODO_AGAIN);
}

node_mask state_loss_affected_nodes(const struct core *c)
{
	node_mask mask = local_hb(c)->lost_state ? node_bit(c->self) : 0;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		mask |= c->peers[n].reachable && c->peers[n].header.lost_state ? node_bit(n) : 0;
	return mask;
}

/*
 * Returns whether `nodes` include all members of a view that one of `nodes` has installed. Those
 * members together know every request that was accepted before that view. A view that is older
 * than the cluster record may have had other voters, and does not count (V15).
 */
static bool contains_installed_view(const struct core *c, node_mask nodes)
{
	unsigned int n;

	node_mask_for_each (n, nodes) {
		const struct view *v = &c->peers[n].header.installed;

		if (v->members && !(v->members & ~nodes) &&
		    v->epoch >= c->desired.cluster.version.epoch)
			return true;
	}
	return false;
}

bool state_loss_allows_view(const struct core *c, node_mask members)
{
	node_mask intact = members & ~state_loss_affected_nodes(c);

	return intact == members || c->cfg.arbiter || votes_is_quorate(c, intact) ||
	       contains_installed_view(c, intact) || !(votes_voting_nodes(c) & ~members);
}
