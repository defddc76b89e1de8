/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Builds and receives heartbeats. A heartbeat has a header that describes the sender, including its
 * request or its replies (agent/core/request.c), followed by records. A desired record says what
 * the coordinator wants of an object, and an observed record gives that object's state on the
 * sender. A heartbeat is a state and not a message, so each one replaces the one before.
 *
 * core_build_heartbeat() builds this node's heartbeat when agent/core/membership/heartbeat_tx.c has
 * requested one. heartbeat_receive(), at the end of the file, applies as much of a peer's heartbeat
 * as can be trusted (D1, D2, D4).
 */
#include "agent/core/state.h"

/* ---- building this node's heartbeat ---- */

static uint32_t saturate_u32(uint64_t v)
{
	return v > UINT32_MAX ? UINT32_MAX : (uint32_t)v;
}

static uint16_t epoch_distance_u16(uint64_t earlier, uint64_t epoch)
{
	uint64_t n = epoch > earlier ? epoch - earlier : 0;

	return n > UINT16_MAX ? UINT16_MAX : (uint16_t)n;
}

/*
 * Builds the heartbeat's entry for node `n`. If the entry carries a lease grant, the grant's expiry
 * is recorded at the same time (L1, L4).
 */
static struct peer_entry build_peer_entry(struct core *c, uint8_t n, ha_time now)
{
	struct peer *p = &c->peers[n];
	struct peer_entry e = {
		.incarnation = p->echo_incarnation,
		.stamp = p->echo_stamp,
		.reachable = p->reachable && !is_left_out(c, n),
		.paths = p->paths,
		.age_us = saturate_u32(ha_time_since(now, p->echo_received)),
	};

	if (is_self(c, n))
		return (struct peer_entry){.incarnation = local_hb(c)->incarnation,
					   .stamp = now,
					   .age_us = connectivity_pack(c->connectivity.local),
					   .paths = (uint8_t)c->offload.probers};
	/*
	 * No heartbeat has arrived from this peer yet. Echo the incarnation from the state file, so
	 * that the peer can detect a loss of its state (P6).
	 */
	if (!p->echo_incarnation) {
		e.incarnation = p->never_joined ? 0 : p->last_seen;
		e.stamp = p->last_seen_stamp;
		e.age_us = UINT32_MAX;
	} else if (e.age_us == UINT32_MAX) {
		e.age_us--;
	}
	if (lease_is_granted_to(c, n)) {
		e.grant = true;
		p->grant_expiry =
			ha_time_max(p->grant_expiry,
				    ha_time_add(p->echo_received,
						lease_expiry_wait_us(c, local_hb(c)->lease_us)));
	}
	e.grant_expiry_us = saturate_u32(ha_time_since(p->grant_expiry, now));
	/*
	 * The local kernel may still be granting leases to this peer, so report the expiry of the
	 * grants as unknown (K9).
	 */
	if (node_mask_has(c->bpf.delegated, n)) {
		e.grant_expiry_us = UINT32_MAX;
		c->bpf.sent_while_revoking |= c->bpf.delegation.incarnation[n] ? 0 : node_bit(n);
	}
	return e;
}

void heartbeat_attach_records(const struct core *c, uint8_t node, struct heartbeat *v)
{
	const struct peer *p = &c->peers[node];

	v->n_groups = c->cfg.n_groups;
	v->n_resources = c->cfg.n_resources;
	v->n_monitors = c->cfg.n_monitors;
	v->n_nodes = v->n_fences = c->cfg.n_nodes;
	v->n_volumes = c->cfg.n_volumes;
	v->desired_groups = c->desired.groups;
	v->desired_nodes = c->desired.nodes;
	v->desired_monitors = c->desired.monitors;
	v->observed_groups = p->groups;
	v->observed_resources = p->resources;
	v->observed_monitors = p->monitors;
	v->fences = p->fences;
	v->desired_volumes = c->desired.volumes;
	v->observed_volumes = p->volumes;
}

const struct heartbeat *core_build_heartbeat(struct core *c, ha_time now)
{
	struct heartbeat_header *h = &c->heartbeat.out.header;

	now = ha_time_max(now, c->now);
	*h = *local_hb(c);
	h->sequence = ++c->heartbeat.sequence;
	h->stamp = c->heartbeat.last_stamp = now;
	if (h->mode == NODE_MODE_STOPPED && !arbiter_may_announce_stop(c))
		/* Announce STOPPED only once the mark of a clean stop is on disk (A12). */
		h->mode = NODE_MODE_STOPPING;
	state_loss_record_sent_stamp(c, now);
	h->cluster = c->desired.cluster;
	h->ratio_left_us = timeout_ratio_remaining_us(c, now);
	h->site_lease_left = site_lease_encode_remaining(c, now);
	h->etcd_ok = site_record_is_valid(c, now);
	h->quarantined = quarantine_local_set(c);
	h->left_out_epochs = epoch_distance_u16(c->membership.left_out_epoch, h->accepted.epoch);
	h->holds_nothing = parking_reports_holding_nothing(c);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		h->peer[n] = build_peer_entry(c, n, now);
	request_fill_heartbeat(c, h);
	heartbeat_attach_records(c, c->self, &c->heartbeat.out);
	return &c->heartbeat.out;
}

/* ---- a peer's header ---- */

static void update_peer_echo(struct core *c, uint8_t node, const struct heartbeat_header *h)
{
	struct peer *p = &c->peers[node];

	if (h->incarnation > p->last_seen) {
		p->last_seen = h->incarnation;
		p->last_seen_stamp = h->stamp;
		core_set_pending(c, TODO_PERSIST);
	}
	if (h->incarnation < p->echo_incarnation ||
	    (h->incarnation == p->echo_incarnation && h->sequence <= p->echo_sequence))
		return;
	if (h->incarnation != p->echo_incarnation)
		core_set_pending(c, TODO_PLACE); /* A down confirmation may have ended (Q2, Q3). */
	p->echo_incarnation = h->incarnation;
	p->echo_sequence = h->sequence;
	p->echo_stamp = h->stamp;
	p->echo_received = c->now;
	/*
	 * The peer is running, so revoke the administrator's confirmation that it is off. A
	 * leftover confirmation would make the peer count as off the next time that it becomes
	 * unreachable (A13).
	 */
	if (c->cfg.arbiter && node_mask_has(c->quorum.admin_confirmed, node))
		down_end_confirmation(c, node, DOWN_RECORD_OFF);
}

static void reset_peer_for_incarnation(struct core *c, uint8_t node, uint64_t incarnation)
{
	struct peer *p = &c->peers[node];

	/* A restart after a clean stop is expected, and the node logs it itself. */
	if (p->verified && p->left_incarnation != p->header.incarnation)
		core_log(c, EVENT_NODE_RESTARTED, node, incarnation, p->header.incarnation);
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		p->groups[g] = (struct group_observed){0}; /* GROUP_UNKNOWN blocks takeovers */
	for (uint16_t r = 0; r < c->cfg.n_resources; r++)
		p->resources[r] = (struct resource_observed){0};
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++)
		p->monitors[i] = (struct monitor_observed){0};
	for (uint16_t v = 0; v < c->cfg.n_volumes; v++)
		/*
		 * The peer's volume reports may arrive after its header. Until then, assume that
		 * the peer may have lost its volume records (U11).
		 */
		p->volumes[v] = (struct volume_observed){.maybe_stale = MAYBE_STALE_LOCAL};
	core_set_pending(c, TODO_MONITORS);
	p->observed_digest_stale = true;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		p->fences[n] = (struct fence_target_record){.executor = NODE_NONE};
	p->incarnation_since = c->now;
	p->responder.fips_blocked_epoch = 0;
	down_end_confirmation(c, node, DOWN_RECORD_ALL);
	p->lease_until = HA_TIME_ZERO;
	if (is_keyless(c, node))
		witness_on_new_incarnation(c, node);
}

static void compare_config_hashes(struct core *c, uint8_t node, const struct heartbeat_header *h)
{
	struct peer *p = &c->peers[node];
	bool differs = h->config_hash != c->cfg.config_hash;
	bool objects = h->objects_hash != c->cfg.objects_hash;

	if (p->mismatch != (h->safety_hash != c->cfg.safety_hash))
		core_set_pending(c, TODO_PLACE | TODO_AGAIN);
	p->mismatch = h->safety_hash != c->cfg.safety_hash;
	if (objects != p->objects_differ) {
		p->objects_differ_since = c->now;
		core_set_pending(c, TODO_PLACE | TODO_AGAIN);
	}
	p->objects_differ = objects;
	if (differs != p->config_differs)
		p->config_since = c->now;
	p->config_differs = differs;
}

static void apply_peer_mode(struct core *c, uint8_t node, const struct heartbeat_header *h)
{
	struct peer *p = &c->peers[node];

	if (h->mode != p->header.mode && h->mode == NODE_MODE_STOPPING)
		core_log(c, EVENT_NODE_LEAVING, node, h->incarnation);
	if (h->mode != NODE_MODE_STOPPED) {
		/* The node is not stopped, so it no longer counts as having left (Q3). */
		down_end_confirmation(c, node, DOWN_RECORD_LEFT);
	} else if (p->left_incarnation != h->incarnation) {
		down_record_left(c, node, h->incarnation);
		core_log(c, EVENT_NODE_LEFT, node, h->incarnation);
	}
}

/*
 * Returns whether the new header `h` of peer `p` has news for the down confirmation of an absent
 * node: another incarnation, or another expiry of the peer's grants to it (Q1 to Q3, K9).
 */
static bool has_news_of_absent_node(const struct core *c, const struct peer *p,
				    const struct heartbeat_header *h)
{
	unsigned int a;

	if (!is_coordinator(c) || !node_mask_has(local_hb(c)->installed.members, h->node))
		return false;
	node_mask_for_each (a, votes_all_nodes(c) & ~local_hb(c)->installed.members) {
		const struct peer_entry *entry = &h->peer[a], *previous = &p->header.peer[a];

		if (a >= h->n_peers || entry->incarnation != previous->incarnation ||
		    entry->grant_expiry_us != previous->grant_expiry_us ||
		    (entry->age_us == UINT32_MAX) != (previous->age_us == UINT32_MAX))
			return true;
	}
	return false;
}

/*
 * Returns whether the two heartbeat headers differ in an input of scheduler_place_groups(), and not
 * only in timestamps.
 */
static bool header_affects_placement(const struct heartbeat_header *a,
				     const struct heartbeat_header *b)
{
	return a->incarnation != b->incarnation || a->mode != b->mode ||
	       a->startup_done != b->startup_done || !view_equal(&a->accepted, &b->accepted) ||
	       !view_equal(&a->installed, &b->installed) ||
	       a->desired_digest != b->desired_digest || a->observed_digest != b->observed_digest ||
	       a->durable_digest != b->durable_digest || a->pending_hash != b->pending_hash ||
	       a->config_hash != b->config_hash || a->promised != b->promised ||
	       a->released != b->released || a->lease_epoch != b->lease_epoch ||
	       a->holds_nothing != b->holds_nothing || a->system_disk != b->system_disk ||
	       a->store_failed != b->store_failed || a->hardware != b->hardware ||
	       !snapshot_id_equal(&a->snapshot, &b->snapshot) ||
	       connectivity_placement_bits(a, heartbeat_connectivity(a)) !=
		       connectivity_placement_bits(b, heartbeat_connectivity(b));
}

/*
 * Handles a heartbeat header from a peer that is configured with different nodes or votes (J6). The
 * peer's grants are accepted if the difference is only the membership change in progress. If the
 * peer's configuration is newer than ours, the peer is also believed when it reports a view that
 * excludes this node.
 */
static void apply_mismatched_header(struct core *c, uint8_t node, const struct heartbeat_header *h)
{
	if (member_change_grants_count(c, node))
		lease_apply_heartbeat_grant(c, node, h);
	if (!member_change_sender_is_newer(c, h) && !member_change_peer_has_other_voters(c, node))
		return;
	(void)lease_check_newer_record(c, node, &h->cluster.version, &c->desired.cluster.version);
	lease_check_for_exclusion(c, node, h);
}

static void apply_peer_header(struct core *c, uint8_t node, const struct heartbeat_header *h)
{
	struct peer *p = &c->peers[node];
	bool restarted = !p->verified || h->incarnation != p->header.incarnation;

	if (restarted)
		reset_peer_for_incarnation(c, node, h->incarnation);
	compare_config_hashes(c, node, h);
	apply_peer_mode(c, node, h);
	if (!p->verified || !p->news_received.us || header_affects_placement(h, &p->header) ||
	    has_news_of_absent_node(c, p, h)) {
		c->heartbeat.changed_at = p->news_received = c->now;
		p->news_stamp = h->stamp;
		core_set_pending(c, TODO_PLACE);
	}
	p->header = *h;
	/* The other entries are undefined, but are read as soon as a node is added (J1). */
	for (unsigned int n = h->n_peers; n < NODES_MAX; n++)
		p->header.peer[n] =
			(struct peer_entry){.age_us = UINT32_MAX, .grant_expiry_us = UINT32_MAX};
	view_update_reachability(c, node, restarted);
	connectivity_measure_round_trip(c, node);
	p->header_received = c->now;
	p->verified = true;
	records_observe_epoch(c, h->promised);
	records_observe_epoch(c, h->accepted.epoch);
	records_observe_epoch(c, h->installed.epoch);
	/* The peer has another node list, so its node numbers may differ from ours (D4). */
	if (p->mismatch) {
		apply_mismatched_header(c, node, h);
		return;
	}
	/* Once the start-up wait has ended on one node, it has ended on all (S2). */
	local_hb(c)->startup_done |= h->startup_done;
	cluster_merge_record(c, node, &h->cluster, h->ratio_left_us);
	lease_apply_heartbeat_grant(c, node, h);
	site_lease_on_heartbeat(c, h);
	lease_check_for_exclusion(c, node, h);
}

/* ---- a peer's records ---- */

static void store_node_record(struct core *c, uint8_t node, const struct node_desired *record)
{
	bool new_command = !request_id_equal(&c->desired.nodes[node].request, &record->request);

	c->desired.nodes[node] = *record;
	if (new_command && record->target_state == TARGET_ONLINE)
		quarantine_release_node(c, node);
}

/*
 * A node that has started with another name for a resource has dropped that resource's stop mark,
 * but kept the record's version (P5). Copies such marks back, and returns true if there was one.
 */
static bool restore_stop_marks(struct group_desired *local, const struct group_desired *peer)
{
	bool changed = false;

	if (record_version_compare(&local->version, &peer->version) != 0)
		return false;
	for (size_t i = 0; i < sizeof local->stopped; i++) {
		changed |= (peer->stopped[i] & ~local->stopped[i]) != 0;
		local->stopped[i] |= peer->stopped[i];
	}
	local->restarting |= peer->restarting;
	return changed;
}

/*
 * Merges the desired-state records from a peer's heartbeat. For each record, the higher version
 * wins (N1).
 */
static void merge_desired_records(struct core *c, const struct heartbeat *v)
{
	bool changed = monitor_merge_peer_records(c, v);

	for (uint16_t i = 0; i < v->n_groups; i++) {
		const struct group_desired *record = &v->desired_groups[i];
		unsigned int g = v->first_group + i;

		if (g < c->cfg.n_groups)
			changed |= restore_stop_marks(&c->desired.groups[g], record);
		if (g >= c->cfg.n_groups ||
		    !lease_check_newer_record(c, v->header.node, &record->version,
					      &c->desired.groups[g].version))
			continue;
		c->desired.groups[g] = *record;
		changed = true;
	}
	for (uint16_t i = 0; i < v->n_nodes; i++) {
		const struct node_desired *record = &v->desired_nodes[i];
		unsigned int n = v->first_node + i;

		if (n >= c->cfg.n_nodes ||
		    !lease_check_newer_record(c, v->header.node, &record->version,
					      &c->desired.nodes[n].version))
			continue;
		store_node_record(c, (uint8_t)n, record);
		changed = true;
	}
	for (uint16_t i = 0; i < v->n_volumes; i++) {
		const struct volume_desired *record = &v->desired_volumes[i];
		unsigned int at = v->first_volume + i;
		bool newer;

		if (at >= c->cfg.n_volumes)
			continue;
		newer = lease_check_newer_record(c, v->header.node, &record->version,
						 &c->desired.volumes[at].version);
		database_merge_record(c, at, record, newer);
		stamp_on_peer_record(c, at, v->header.node, record);
		changed |= newer;
	}
	if (changed)
		records_on_desired_change(c);
}

/*
 * Stores the state that a peer reports for a group. Also records when a peer that was serving the
 * group released it (G29).
 */
static void store_observed_group(struct core *c, struct peer *p, uint16_t group,
				 const struct group_observed *current)
{
	const struct group_observed *previous = &p->groups[group];
	ha_time *released_at = &c->groups.entries[group].released_at;

	if (current->state != previous->state) {
		bool served = previous->state == GROUP_ONLINE &&
			      previous->unmet_prereq < PREREQ_ADDRESS_CONFLICT;

		served |= previous->state == GROUP_STOPPING && released_at->us;
		if (served && c->desired.groups[group].target_state == TARGET_ONLINE)
			*released_at = c->now;
		else
			*released_at = HA_TIME_ZERO;
	}
	if (previous->unmet_prereq == PREREQ_MISSING && current->unmet_prereq != PREREQ_MISSING)
		p->prereq_restored_at = c->now;
	p->groups[group] = *current;
}

static void apply_peer_records(struct core *c, uint8_t node, const struct heartbeat *v)
{
	struct peer *p = &c->peers[node];

	for (uint16_t i = 0; i < v->n_groups && v->first_group + i < c->cfg.n_groups; i++)
		store_observed_group(c, p, (uint16_t)(v->first_group + i), &v->observed_groups[i]);
	for (uint16_t i = 0; i < v->n_resources && v->first_resource + i < c->cfg.n_resources; i++)
		p->resources[v->first_resource + i] = v->observed_resources[i];
	for (uint16_t i = 0; i < v->n_monitors && v->first_monitor + i < c->cfg.n_monitors; i++)
		p->monitors[v->first_monitor + i] = v->observed_monitors[i];
	for (uint16_t i = 0; i < v->n_volumes && v->first_volume + i < c->cfg.n_volumes; i++)
		p->volumes[v->first_volume + i] = v->observed_volumes[i];
	if (v->n_monitors)
		core_set_pending(c, TODO_MONITORS);
	if (v->n_groups || v->n_resources || v->n_monitors || v->n_volumes) {
		p->observed_digest_stale = true;
		/*
		 * The header came in an earlier datagram, and scheduler_place_groups() may be
		 * waiting for these records.
		 */
		if (p->observed_digest != p->header.observed_digest)
			core_set_pending(c, TODO_PLACE);
	}
	if (!p->mismatch)
		fence_merge_peer_records(c, node, v);
	merge_desired_records(c, v);
}

/* ---- deciding whether to accept a peer's heartbeat ---- */

void heartbeat_receive(struct core *c, const struct heartbeat *v, uint8_t link)
{
	const struct heartbeat_header *h = &v->header;
	struct heartbeat_header filtered;
	struct peer *p;

	if (!node_mask_has(votes_all_nodes(c), h->node) || is_self(c, h->node) ||
	    h->n_peers <= c->self ||
	    (h->n_peers != c->cfg.n_nodes && h->safety_hash == c->cfg.safety_hash))
		return;
	p = &c->peers[h->node];
	if (is_keyless(c, h->node)) {
		if (!witness_filter_header(c, h, &filtered))
			return;
		h = &filtered;
	}
	if (state_loss_peer_is_unaware(c, h->node, h) || h->incarnation < p->last_seen)
		/*
		 * Ignore a heartbeat from an earlier incarnation, or from a node that does not yet
		 * know that it has lost its state (D2, P6).
		 */
		return;
	update_peer_echo(c, h->node, h);
	state_loss_check_heartbeat(c, h);
	if (h->peer[c->self].incarnation != local_hb(c)->incarnation || !c->node.incarnation_stored)
		/* The heartbeat does not echo our incarnation, so it may be a replay (D1). */
		return;
	if (p->verified) {
		bool older = h->incarnation != p->header.incarnation
				     ? h->incarnation < p->header.incarnation
				     : h->sequence < p->header.sequence;
		if (older)
			/* The heartbeat was overtaken by a newer one on a faster link (D2). */
			return;
	}
	if (!p->verified || h->incarnation != p->header.incarnation ||
	    h->sequence != p->header.sequence)
		apply_peer_header(c, h->node, h);
	/*
	 * Use the records only if their indexes refer to the same groups and resources as ours (D4,
	 * C3). Records from a witness come only in its snapshot (WT3).
	 */
	if (is_keyless(c, h->node))
		witness_on_heartbeat(c, h->node);
	else if (node_has_same_objects(c, h->node))
		apply_peer_records(c, h->node, v);
	p->silence_us = 0;
	p->late = false;
	timeout_reset_on_heartbeat(c, h->node, link);
	if (link < LINKS_MAX) {
		p->links_known |= (uint8_t)(1U << link);
		p->link_silence_us[link] = 0;
		p->link_received[link] = c->now;
	}
}
