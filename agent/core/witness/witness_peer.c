/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What a data node believes a witness without the cluster key (docs/design/witness.md, WT10 to
 * WT13). The rest of the core trusts every heartbeat, so the witness's heartbeats are rebuilt here
 * from the fields that a voter needs. A new field of the header is thus ignored until it is listed.
 */
#include "agent/core/state.h"
#include "lib/util/backoff.h"

/* How far a witness may raise epochs and incarnations. Each second adds one (WT11). */
#define ALLOWANCE (8 * LOST_EPOCHS_BOUND)

/* How long the data nodes wait for a witness, and how long it is then left out (WT13). */
#define GRACE_TIMEOUTS	  5
#define GRACE_MIN_US	  (3 * USEC_PER_SEC)
#define LEFT_OUT_FIRST_US (10 * USEC_PER_SEC)
#define LEFT_OUT_MAX_US	  (600 * USEC_PER_SEC)

/* ---- the allowance (WT11) ---- */

/* Returns false, and spends nothing, if less than `amount` is left. */
static bool spend_allowance(struct core *c, uint64_t amount)
{
	struct core_witness_state *w = &c->witness;
	uint64_t regained = ha_time_since(c->now, w->spent_at) / USEC_PER_SEC;
	uint64_t spent = w->spent > regained ? w->spent - regained : 0;

	if (amount > ALLOWANCE - spent)
		return false;
	if (amount) {
		w->spent = spent + amount;
		w->spent_at = c->now;
	}
	return true;
}

static uint64_t excess_over(uint64_t value, uint64_t known)
{
	return value > known ? value - known : 0;
}

static bool accept_incarnation(struct core *c, const struct heartbeat_header *claimed)
{
	uint64_t known = c->peers[claimed->node].last_seen;

	return !known || spend_allowance(c, excess_over(claimed->incarnation, known));
}

static bool accept_epochs(struct core *c, const struct heartbeat_header *claimed)
{
	uint64_t epoch = claimed->promised;

	if (claimed->accepted.epoch > epoch || claimed->installed.epoch > epoch ||
	    !spend_allowance(c, excess_over(epoch, c->membership.highest_epoch)))
		return false;
	records_observe_epoch(c, epoch);
	return true;
}

/*
 * A report of state loss makes a node doubt its replicas, or exit. The witness's word is therefore
 * enough only for a node that has nothing more to lose (WT12).
 */
static bool accept_echo(struct core *c, const struct heartbeat_header *h)
{
	uint64_t leap = excess_over(h->peer[c->self].incarnation, local_hb(c)->incarnation);

	if (!state_loss_is_reported(c, h))
		return true;
	if (state_loss_would_cost_nothing(c) && spend_allowance(c, LOST_EPOCHS_BOUND + leap))
		return true;
	c->witness.needs_evidence = true;
	return false;
}

/* ---- the header (WT10) ---- */

static uint64_t smaller_of(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

static void copy_reports(const struct core *c, const struct heartbeat_header *claimed,
			 struct heartbeat_header *ret)
{
	const struct view no_view = {.coordinator = NODE_NONE};
	const struct connectivity connectivity = {
		.vouches = heartbeat_connectivity(claimed).vouches,
		.checks_paths = true,
		.knows_standby = true,
		.knows_restart = true,
		.knows_leaks = true,
	};

	*ret = (struct heartbeat_header){
		.node = claimed->node,
		.incarnation = claimed->incarnation,
		.sequence = claimed->sequence,
		.stamp = claimed->stamp,
		.mode = claimed->mode,
		.config_hash = claimed->config_hash,
		.safety_hash = claimed->safety_hash,
		.objects_hash = claimed->objects_hash,
		.accepted = no_view,
		.installed = no_view,
		.proposed = claimed->proposed,
		.agreed = claimed->agreed,
		.lease_us = smaller_of(claimed->lease_us, local_hb(c)->lease_us),
		.timeout_us = local_hb(c)->timeout_us,
		.snapshot = claimed->snapshot,
		.desired_digest = claimed->desired_digest,
		.durable_digest = claimed->durable_digest,
		.startup_done = claimed->startup_done,
		.store_failed = claimed->store_failed,
		.lost_state = claimed->lost_state,
		.never_joined = claimed->never_joined,
		.knows_continuity = true,
		.cluster.request.node = NODE_NONE,
		.request.id.node = NODE_NONE,
		.n_peers = claimed->n_peers,
	};
	memcpy(ret->peer, claimed->peer, claimed->n_peers * sizeof *ret->peer);
	ret->peer[ret->node] = (struct peer_entry){.incarnation = claimed->incarnation,
						   .stamp = claimed->stamp,
						   .age_us = connectivity_pack(connectivity)};
}

static void copy_votes(const struct heartbeat_header *claimed, struct heartbeat_header *ret)
{
	ret->promised = claimed->promised;
	ret->accepted = claimed->accepted;
	ret->installed = claimed->installed;
	ret->lease_epoch = claimed->lease_epoch;
	ret->released = claimed->released;
	ret->left_out_epochs = claimed->left_out_epochs;
}

static void supply_cluster_record(const struct core *c, struct heartbeat_header *h)
{
	const struct read_snapshot *read = &c->witness.read;

	if (h->safety_hash == c->cfg.safety_hash &&
	    h->desired_digest == local_hb(c)->desired_digest) {
		h->cluster = c->desired.cluster;
		h->ratio_left_us = timeout_ratio_remaining_us(c, c->now);
	} else if (h->safety_hash == read->safety_hash) {
		h->cluster = read->cluster;
		h->ratio_left_us = read->ratio_left_us;
	}
}

static bool is_coordinated_by(const struct view *view, uint8_t node)
{
	return view->epoch && view->coordinator == node;
}

bool witness_filter_header(struct core *c, const struct heartbeat_header *claimed,
			   struct heartbeat_header *ret)
{
	bool plausible;

	if (claimed->node >= claimed->n_peers ||
	    is_coordinated_by(&claimed->accepted, claimed->node) ||
	    is_coordinated_by(&claimed->installed, claimed->node) ||
	    !accept_incarnation(c, claimed))
		return false;
	/* The rest of the header is still needed, to fetch a snapshot that explains the epochs. */
	plausible = accept_epochs(c, claimed);
	copy_reports(c, claimed, ret);
	if (plausible)
		copy_votes(claimed, ret);
	c->witness.implausible = !plausible;
	supply_cluster_record(c, ret);
	if (!site_role_is_active(ret->cluster.site))
		ret->site_lease_left = claimed->site_lease_left;
	return accept_echo(c, ret);
}

/* ---- the observed state ---- */

void witness_fill_observed(struct core *c, uint8_t node)
{
	struct peer *p = &c->peers[node];

	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		p->groups[g] = (struct group_observed){.state = GROUP_OFFLINE};
	for (uint16_t i = 0; i < c->cfg.n_resources; i++)
		p->resources[i] = (struct resource_observed){.state = RESOURCE_OFFLINE};
	for (uint16_t m = 0; m < c->cfg.n_monitors; m++)
		p->monitors[m] = (struct monitor_observed){.status = MONITOR_UNUSED};
	/* Only the snapshot can show that the witness has the newest records (WT7). */
	for (uint16_t v = 0; v < c->cfg.n_volumes; v++)
		p->volumes[v] = (struct volume_observed){.replica_state = REPLICA_NONE,
							 .maybe_stale = MAYBE_STALE_LOCAL};
}

void witness_on_new_incarnation(struct core *c, uint8_t node)
{
	witness_fill_observed(c, node);
	snapshot_forget(c);
}

void witness_on_heartbeat(struct core *c, uint8_t node)
{
	if (snapshot_is_merged(c))
		stamp_on_witness_snapshot(c, node);
}

void witness_after_reconfigure(struct core *c)
{
	if (!core_has_witness_peer(c)) {
		c->witness.left_out = false;
		return;
	}
	witness_on_new_incarnation(c, core_witness_node(c));
	c->witness.spent = 0;
	c->witness.waiting_since = HA_TIME_ZERO;
	c->witness.waited_us = 0;
}

/* ---- leaving the witness out (WT13) ---- */

static node_mask proposed_data_nodes(const struct core *c)
{
	return local_hb(c)->proposed & ~c->membership.keyless;
}

static bool can_do_without_witness(const struct core *c)
{
	return votes_is_quorate(c, proposed_data_nodes(c)) &&
	       state_loss_allows_view(c, proposed_data_nodes(c));
}

/* Whether the data nodes have no reason to wait for each other. */
static bool do_data_nodes_agree(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, proposed_data_nodes(c)) {
		const struct peer *p = &c->peers[n];

		if (p->unresponsive ||
		    (p->header.proposed & ~c->membership.keyless) != proposed_data_nodes(c) ||
		    p->header.desired_digest != local_hb(c)->desired_digest)
			return false;
	}
	return !member_change_view_frozen_until(c).us;
}

/*
 * Whether no view is being formed, and the witness is outside the view or has all its records. The
 * newest snapshot need not be merged: while stamps advance, a new one appears all the time.
 */
static bool is_settled(const struct core *c)
{
	const struct heartbeat_header *local = local_hb(c);
	uint8_t node = core_witness_node(c);
	const struct heartbeat_header *h = &c->peers[node].header;

	if (local->installed.members != local->proposed ||
	    !view_equal(&local->accepted, &local->installed))
		return false;
	if (!node_mask_has(local->installed.members, node))
		return true;
	return node_has_accepted_view(c, node) && node_has_same_objects(c, node) &&
	       stamp_has_heard_node(c, node) && h->desired_digest == local->desired_digest &&
	       h->durable_digest == local->desired_digest && !h->store_failed;
}

static ha_time grace_period_end(const struct core *c)
{
	uint64_t us = GRACE_TIMEOUTS * local_hb(c)->timeout_us;

	if (!c->witness.waiting_since.us || !c->peers[core_witness_node(c)].reachable)
		return HA_TIME_NEVER;
	us = us > GRACE_MIN_US ? us : GRACE_MIN_US;
	return ha_time_add(c->witness.waiting_since, excess_over(us, c->witness.waited_us));
}

static void begin_penalty(struct core *c)
{
	struct core_witness_state *w = &c->witness;

	if (ha_time_since(c->now, w->penalized_at) > 2 * LEFT_OUT_MAX_US)
		w->penalty_us = 0;
	w->penalty_us = backoff_next_us(w->penalty_us, LEFT_OUT_FIRST_US, LEFT_OUT_MAX_US);
	w->penalized_at = c->now;
	w->penalty_until = ha_time_add(c->now, w->penalty_us);
	w->waiting_since = HA_TIME_ZERO;
	w->waited_us = 0;
}

/*
 * The waits add up, and only time in which all is settled is deducted. A witness could otherwise
 * void each view just after its recommit, and no single wait would be long enough.
 */
static void account_for_wait(struct core *c)
{
	struct core_witness_state *w = &c->witness;

	if (w->waiting_since.us)
		w->waited_us += ha_time_since(c->now, w->waiting_since);
	if (w->settled_since.us)
		w->waited_us = excess_over(w->waited_us, ha_time_since(c->now, w->settled_since));
	w->waiting_since = w->settled_since = HA_TIME_ZERO;
	if (w->penalty_until.us || !can_do_without_witness(c))
		w->waited_us = 0;
	else if (is_settled(c))
		w->settled_since = c->now;
	else if (do_data_nodes_agree(c))
		w->waiting_since = c->now;
}

static void update_penalty(struct core *c)
{
	struct core_witness_state *w = &c->witness;

	if (!can_do_without_witness(c) || ha_time_reached(w->penalty_until, c->now))
		w->penalty_until = HA_TIME_ZERO;
	account_for_wait(c);
	if (ha_time_reached(grace_period_end(c), c->now))
		begin_penalty(c);
}

/* Returns why the witness is left out, as the text of an event, or NULL if it is not. */
static const char *find_reason_to_leave_out(const struct core *c)
{
	uint8_t node = core_witness_node(c);

	if (c->witness.penalty_until.us)
		return c->peers[node].header.store_failed
			       ? "it cannot write to its disk"
			       : "it does not accept the membership or store the records in time";
	if (c->witness.implausible)
		return "it reports an epoch that this cluster cannot have reached";
	if (snapshot_is_unreadable(c) && !node_mask_has(local_hb(c)->installed.members, node))
		return "its records are not sealed with a cluster key of this node";
	return NULL;
}

void witness_update_exclusion(struct core *c)
{
	const char *reason;

	if (!core_has_witness_peer(c))
		return;
	update_penalty(c);
	reason = find_reason_to_leave_out(c);
	if (c->witness.left_out == (reason != NULL))
		return;
	c->witness.left_out = reason != NULL;
	core_set_pending(c, TODO_SEND | TODO_AGAIN);
	/* A witness could otherwise fill the event log by changing its claims. */
	if (!reason || !ha_time_reached(c->witness.quiet_until, c->now))
		return;
	core_set_event_text(core_log(c, EVENT_WITNESS_LEFT_OUT, core_witness_node(c)), reason);
	c->witness.quiet_until = ha_time_add(c->now, LEFT_OUT_FIRST_US);
}

ha_time witness_next_deadline(const struct core *c)
{
	if (!core_has_witness_peer(c))
		return HA_TIME_NEVER;
	return c->witness.penalty_until.us ? c->witness.penalty_until : grace_period_end(c);
}
