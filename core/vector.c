/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The vector: what the cores of two nodes tell each other in a heartbeat. It has a head about the
 * sender, with its request or its answers (request.c), and rows. A row says what the coordinator
 * wants of an object (intent), or how that object is on the sender (actual). A vector is a state,
 * not a message: the next one takes its place.
 *
 * core_vector() makes this node's vector, when send.c has asked for a heartbeat. vector_heard(), at
 * the end, takes in that of a peer, as far as it counts (rules D1, D2, D4).
 */
#include "core/internal.h"

/* ---- what this node tells ---- */

static uint32_t saturate_u32(uint64_t v)
{
	return v > UINT32_MAX ? UINT32_MAX : (uint32_t)v;
}

static uint16_t epoch_distance_u16(uint64_t earlier, uint64_t epoch)
{
	uint64_t n = epoch > earlier ? epoch - earlier : 0;

	return n > UINT16_MAX ? UINT16_MAX : (uint16_t)n;
}

/* Says "granted" and notes it in the same breath (rules L1, L4). */
static struct peer_entry build_peer_entry(struct core *c, uint8_t n, ha_time now)
{
	struct peer *p = &c->peers[n];
	struct peer_entry e = {
		.incarnation = p->echo_incarnation,
		.stamp = p->echo_stamp,
		.reachable = p->reachable,
		.paths = p->paths,
		.age_us = saturate_u32(ha_time_since(now, p->echo_received)),
	};

	if (is_self(c, n))
		return (struct peer_entry){.incarnation = local_hb(c)->incarnation,
					   .stamp = now,
					   .age_us = connectivity_pack(c->connectivity.local),
					   .paths = (uint8_t)c->offload.probers};
	if (!p->echo_incarnation) { /* by our disk only (rule P6) */
		e.incarnation = p->never_joined ? 0 : p->last_seen;
		e.stamp = p->last_seen_stamp;
		e.age_us = UINT32_MAX;
	} else if (e.age_us == UINT32_MAX) {
		e.age_us--;
	}
	if (lease_is_granted_to(c, n)) {
		e.grant = true;
		p->grant_expiry = ha_time_max(
			p->grant_expiry,
			ha_time_add(p->echo_received, lease_expiry_wait_us(c, local_hb(c)->lease_us)));
	}
	e.grant_expiry_us = saturate_u32(ha_time_since(p->grant_expiry, now));
	if (node_mask_has(c->bpf.delegated,
			  n)) { /* rule K9: our kernel may be granting right now */
		e.grant_expiry_us = UINT32_MAX;
		c->bpf.sent_while_revoking |= c->bpf.delegation.incarnation[n] ? 0 : node_bit(n);
	}
	return e;
}

static void attach_local_records(struct core *c, struct heartbeat *v)
{
	const struct peer *local = &c->peers[c->self];

	v->n_groups = c->cfg.n_groups;
	v->n_resources = c->cfg.n_resources;
	v->n_monitors = c->cfg.n_monitors;
	v->n_nodes = v->n_fences = c->cfg.n_nodes;
	v->n_volumes = c->cfg.n_volumes;
	v->desired_groups = c->desired.groups;
	v->desired_nodes = c->desired.nodes;
	v->desired_monitors = c->desired.monitors;
	v->observed_groups = local->groups;
	v->observed_resources = local->resources;
	v->observed_monitors = local->monitors;
	v->fences = local->fences;
	v->desired_volumes = c->desired.volumes;
	v->observed_volumes = local->volumes;
}

const struct heartbeat *core_build_heartbeat(struct core *c, ha_time now)
{
	struct heartbeat_header *h = &c->heartbeat.out.header;

	now = ha_time_max(now, c->now);
	*h = *local_hb(c);
	h->sequence = ++c->heartbeat.sequence;
	h->stamp = now;
	if (h->mode == NODE_MODE_STOPPED && !arbiter_may_announce_stop(c))
		h->mode = NODE_MODE_STOPPING; /* rule A12 */
	state_loss_record_sent_stamp(c, now);
	h->cluster = c->desired.cluster;
	h->ratio_left_us = timeout_ratio_remaining_us(c, now);
	h->site_lease_left = site_lease_encode_remaining(c, now);
	h->etcd_ok = site_record_is_valid(c, now);
	h->quarantined = quarantine_local_set(c);
	h->left_out_epochs = epoch_distance_u16(c->membership.left_out_epoch, h->accepted.epoch);
	h->holds_nothing = node_local_holds_nothing(c);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		h->peer[n] = build_peer_entry(c, n, now);
	request_fill_heartbeat(c, h);
	attach_local_records(c, &c->heartbeat.out);
	return &c->heartbeat.out;
}

/* ---- a peer's head ---- */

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
	p->echo_incarnation = h->incarnation;
	p->echo_sequence = h->sequence;
	p->echo_stamp = h->stamp;
	p->echo_received = c->now;
	/* Rule A13: the peer runs. Otherwise its next silence would count as confirmed too. */
	if (c->cfg.arbiter && node_mask_has(c->quorum.admin_confirmed, node)) {
		c->quorum.admin_confirmed &= ~node_bit(node);
		p->fenced_incarnation = 0;
		p->fenced_at = HA_TIME_ZERO;
		core_set_pending(c, TODO_PLACE);
	}
}

static void reset_peer_for_incarnation(struct core *c, uint8_t node, uint64_t incarnation)
{
	struct peer *p = &c->peers[node];

	/* who has stopped cleanly comes back, and says so itself */
	if (p->verified && p->left_incarnation != p->header.incarnation)
		core_log(c, EVENT_NODE_RESTARTED, node, incarnation, p->header.incarnation);
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		p->groups[g] = (struct group_observed){0}; /* GROUP_UNKNOWN blocks takeovers */
	for (uint16_t r = 0; r < c->cfg.n_resources; r++)
		p->resources[r] = (struct resource_observed){0};
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++)
		p->monitors[i] = (struct monitor_observed){0};
	for (uint16_t v = 0; v < c->cfg.n_volumes; v++)
		/* its rows may come later than it: until then it may have forgotten (U11) */
		p->volumes[v] = (struct volume_observed){.maybe_stale = MAYBE_STALE_LOCAL};
	core_set_pending(c, TODO_MONITORS);
	p->observed_digest_stale = true;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		p->fences[n] = (struct fence_target_record){.executor = NODE_NONE};
	p->incarnation_since = c->now;
	p->responder.fips_blocked_epoch = 0;
	p->left_incarnation = 0;
	p->fenced_incarnation = 0;
	p->fenced_at = HA_TIME_ZERO;
	c->quorum.admin_confirmed &= ~node_bit(node);
	p->lease_until = HA_TIME_ZERO;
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
		p->left_incarnation = 0; /* rule Q3: any newer word ends the proof */
	} else if (p->left_incarnation != h->incarnation) {
		p->left_incarnation = h->incarnation;
		core_log(c, EVENT_NODE_LEFT, node, h->incarnation);
	}
}

/* Head `a` tells when the peer's grants to some node end, and `b` did not (rules L4, K9). */
static bool newly_reports_grant_expiry(const struct heartbeat_header *a, const struct heartbeat_header *b)
{
	for (uint8_t n = 0; n < a->n_peers; n++)
		if (a->peer[n].grant_expiry_us != UINT32_MAX && b->peer[n].grant_expiry_us == UINT32_MAX)
			return true;
	return false;
}

/* Part of place_step()'s input changed, rather than just times. */
static bool header_affects_placement(const struct heartbeat_header *a, const struct heartbeat_header *b)
{
	return a->incarnation != b->incarnation || a->mode != b->mode || a->startup_done != b->startup_done ||
	       !view_equal(&a->accepted, &b->accepted) ||
	       !view_equal(&a->installed, &b->installed) || a->desired_digest != b->desired_digest ||
	       a->observed_digest != b->observed_digest || a->durable_digest != b->durable_digest ||
	       a->pending_hash != b->pending_hash || a->config_hash != b->config_hash ||
	       connectivity_placement_bits(a, heartbeat_connectivity(a)) !=
		       connectivity_placement_bits(b, heartbeat_connectivity(b));
}

/*
 * Rule J6. From a member that has yet to change over, or has when this node has not, grants count;
 * from one that goes by nodes or votes that were agreed on since, that there is a view without us.
 */
static void apply_mismatched_header(struct core *c, uint8_t node, const struct heartbeat_header *h)
{
	if (member_change_grants_count(c, node))
		lease_apply_heartbeat_grant(c, node, h);
	if (!member_change_sender_is_newer(c, h))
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
	if (!p->verified || header_affects_placement(h, &p->header) || newly_reports_grant_expiry(h, &p->header)) {
		c->heartbeat.changed_at = c->now;
		core_set_pending(c, TODO_PLACE);
	}
	p->header = *h;
	view_update_reachability(c, node, restarted);
	connectivity_measure_round_trip(c, node);
	p->header_received = c->now;
	p->verified = true;
	records_observe_epoch(c, h->promised);
	records_observe_epoch(c, h->accepted.epoch);
	records_observe_epoch(c, h->installed.epoch);
	if (p->mismatch) { /* its numbers may mean other nodes (D4) */
		apply_mismatched_header(c, node, h);
		return;
	}
	local_hb(c)->startup_done |= h->startup_done; /* the start of the cluster is over for all (S2) */
	cluster_merge_peer_record(c, node, h);
	lease_apply_heartbeat_grant(c, node, h);
	site_lease_on_heartbeat(c, h);
	lease_check_for_exclusion(c, node, h);
}

/* ---- a peer's rows ---- */

static void store_node_record(struct core *c, uint8_t node, const struct node_desired *record)
{
	bool new_command = !request_id_equal(&c->desired.nodes[node].request, &record->request);

	c->desired.nodes[node] = *record;
	if (new_command && record->target_state == TARGET_ONLINE)
		quarantine_release_node(c, node);
}

/* Rule N1: of each row that a coordinator has written, the newer version counts. */
static void merge_desired_records(struct core *c, const struct heartbeat *v)
{
	bool changed = monitor_merge_peer_records(c, v);

	for (uint16_t i = 0; i < v->n_groups; i++) {
		const struct group_desired *record = &v->desired_groups[i];
		unsigned int g = v->first_group + i;

		if (g >= c->cfg.n_groups || !lease_check_newer_record(c, v->header.node, &record->version,
								&c->desired.groups[g].version))
			continue;
		c->desired.groups[g] = *record;
		changed = true;
	}
	for (uint16_t i = 0; i < v->n_nodes; i++) {
		const struct node_desired *record = &v->desired_nodes[i];
		unsigned int n = v->first_node + i;

		if (n >= c->cfg.n_nodes || !lease_check_newer_record(c, v->header.node, &record->version,
							       &c->desired.nodes[n].version))
			continue;
		store_node_record(c, (uint8_t)n, record);
		changed = true;
	}
	for (uint16_t i = 0; i < v->n_volumes; i++) {
		const struct volume_desired *record = &v->desired_volumes[i];
		unsigned int at = v->first_volume + i;

		if (at >= c->cfg.n_volumes || !lease_check_newer_record(c, v->header.node, &record->version,
								  &c->desired.volumes[at].version))
			continue;
		c->desired.volumes[at] = *record;
		changed = true;
	}
	if (changed)
		records_on_desired_change(c);
}

/* Rule G29: notes when the peer that last served the group has let go of it. */
static void store_observed_group(struct core *c, struct peer *p, uint16_t group,
		       const struct group_observed *current)
{
	const struct group_observed *previous = &p->groups[group];
	ha_time *released_at = &c->groups.entries[group].released_at;

	if (current->state != previous->state) {
		bool served = previous->state == GROUP_ONLINE && previous->unmet_prereq < PREREQ_ADDRESS_CONFLICT;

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
		/* the head came with an earlier part: place_step() may wait for these rows */
		if (p->observed_digest != p->header.observed_digest)
			core_set_pending(c, TODO_PLACE);
	}
	if (!p->mismatch)
		fence_merge_peer_records(c, node, v);
	merge_desired_records(c, v);
}

/* ---- whether a peer's vector counts ---- */

void heartbeat_receive(struct core *c, const struct heartbeat *v, uint8_t link)
{
	const struct heartbeat_header *h = &v->header;
	struct peer *p;

	if (!node_mask_has(votes_all_nodes(c), h->node) || is_self(c, h->node) || h->n_peers <= c->self ||
	    (h->n_peers != c->cfg.n_nodes && h->safety_hash == c->cfg.safety_hash))
		return;
	p = &c->peers[h->node];
	if (state_loss_peer_is_unaware(c, h->node, h) || h->incarnation < p->last_seen)
		return; /* a former life, or one that does not remember it yet (D2, P6) */
	update_peer_echo(c, h->node, h);
	state_loss_check_heartbeat(c, h);
	if (h->peer[c->self].incarnation != local_hb(c)->incarnation || !c->node.incarnation_stored)
		return; /* it has not heard this life of ours: it may be a recording (D1) */
	if (p->verified) {
		bool older = h->incarnation != p->header.incarnation
				     ? h->incarnation < p->header.incarnation
				     : h->sequence < p->header.sequence;
		if (older)
			return; /* it came late, by a slower link (D2) */
	}
	if (!p->verified || h->incarnation != p->header.incarnation ||
	    h->sequence != p->header.sequence)
		apply_peer_header(c, h->node, h);
	if (node_has_same_objects(c, h->node)) /* else its indexes mean other groups (D4, C3) */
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
