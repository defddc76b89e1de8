/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A data node's side of the snapshot in which a witness keeps the records (docs/design/witness.md,
 * WT3 to WT9). The witness cannot merge records, so a data node does that for it: it fetches the
 * snapshot, merges it into its own records, and offers the result in exchange.
 */
#include "agent/core/state.h"
#include "include/witness.h"
#include "lib/util/hash.h"

/* The least time between two offers that differ only in stamps and WAL positions (WT4). */
#define POSITIONS_INTERVAL_US (250 * USEC_PER_MSEC)

static const struct peer *get_witness(const struct core *c)
{
	return &c->peers[core_witness_node(c)];
}

/* ---- what this node knows about the witness's snapshot ---- */

void snapshot_forget(struct core *c)
{
	c->witness.read.state = SNAPSHOT_NOT_READ;
	c->witness.offers_before_read = c->witness.offer.id.number;
	c->witness.offer.content = 0;
}

void snapshot_on_keys_changed(struct core *c)
{
	c->witness.offer.content = 0;
	if (c->witness.read.state == SNAPSHOT_UNREADABLE)
		snapshot_forget(c);
}

/* ---- a witness with other nodes or objects (WT8) ---- */

static const struct cluster_desired *get_newest_cluster_record(const struct core *c)
{
	const struct cluster_desired *known = member_change_newest_record(c);
	const struct cluster_desired *sealed = &c->witness.read.cluster;

	return record_version_compare(&sealed->version, &known->version) > 0 ? sealed : known;
}

/*
 * Whether this node has applied every configuration that the snapshot's writer knew of, and is
 * waiting to apply a later one. That needs a view, and the view may need the witness.
 */
static bool is_config_ahead_of_snapshot(const struct core *c)
{
	const struct cluster_desired *sealed = &c->witness.read.cluster;

	return snapshot_was_read(c) && !snapshot_is_unreadable(c) &&
	       get_newest_cluster_record(c)->config_generation > c->cfg.config_generation &&
	       (sealed->config_hash == c->cfg.config_hash ||
		sealed->config_generation < c->cfg.config_generation);
}

/* Whether this node's configuration may replace a different one on the witness. */
static bool may_impose_config(const struct core *c)
{
	const struct cluster_desired *newest = get_newest_cluster_record(c);
	const struct view *view = &get_witness(c)->header.installed;
	bool agreed = newest->config_hash == c->cfg.config_hash;

	if ((agreed || is_config_ahead_of_snapshot(c)) &&
	    (!view->epoch || node_mask_has(view->members, c->self)))
		return true;
	/* A file that was edited by hand has the current generation, but needs a quorum (C6). */
	return core_may_write_records(c) &&
	       (agreed || newest->config_generation <= c->cfg.config_generation);
}

static bool may_merge_read_snapshot(const struct core *c)
{
	return (c->witness.read.safety_hash == c->cfg.safety_hash &&
		c->witness.read.objects_hash == c->cfg.objects_hash) ||
	       may_impose_config(c);
}

/* ---- reading (WT3) ---- */

static struct known_incarnation get_sealed_incarnation(const struct durable_state *state,
						       const char name[NAME_SIZE])
{
	for (uint8_t i = 0; i < state->n_nodes; i++)
		if (object_name_equal(state->node_names[i], name))
			return (struct known_incarnation){state->last_seen[i],
							  state->last_seen_stamp[i],
							  state->last_seen_never_joined[i]};
	return (struct known_incarnation){0};
}

/* The snapshot takes the place of the witness's echo as evidence of a state loss (WT12). */
static void check_for_state_loss(struct core *c, const struct witness_snapshot *s)
{
	struct known_incarnation own =
		get_sealed_incarnation(&s->state, c->cfg.nodes[c->self].name);

	if (!own.never_joined && !snapshot_is_of_this_run(c, &s->id))
		state_loss_on_sealed_incarnation(c, &own, s->state.lease_max_us);
}

static void copy_volume_marks(struct core *c, const struct witness_snapshot *s)
{
	struct volume_observed *volumes = c->peers[core_witness_node(c)].volumes;

	for (uint16_t v = 0; v < c->cfg.n_volumes; v++)
		volumes[v].maybe_stale = MAYBE_STALE_LOCAL;
	for (uint16_t i = 0; s && i < s->state.n_volumes; i++) {
		const struct stored_volume_record *record = &s->state.volumes[i];
		uint16_t v = restore_find_volume(&c->cfg, record->name, record->id);

		if (v != UINT16_MAX && s->current_volumes >> i & 1)
			volumes[v].maybe_stale = MAYBE_STALE_NO;
	}
}

static void merge_snapshot(struct core *c, const struct witness_snapshot *s)
{
	const struct durable_state *state = &s->state;
	uint8_t witness = core_witness_node(c);

	/* A record of an epoch that this node has not promised ends its lease (L6). */
	for (uint16_t g = 0; g < state->n_groups; g++)
		(void)lease_check_newer_record(c, witness, &state->desired_groups[g].version,
					       &(struct record_version){0});
	if (s->safety_hash == c->cfg.safety_hash)
		cluster_merge_record(c, witness, &state->cluster, state->ratio_left_us);
	restore_merge_records(c, state);
	if (records_desired_digest(c) != local_hb(c)->desired_digest) {
		records_on_desired_change(c);
		core_set_pending(c, TODO_MONITORS);
	}
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		c->witness.sealed_incarnations[n] =
			get_sealed_incarnation(state, c->cfg.nodes[n].name);
	copy_volume_marks(c, s);
	c->witness.read.state = SNAPSHOT_MERGED;
	stamp_on_witness_snapshot(c, witness);
}

void snapshot_on_fetched(struct core *c, const struct core_event *event)
{
	const struct witness_snapshot *s = event->snapshot.snapshot;
	const struct snapshot_id *id = &event->snapshot.id;

	if (!core_has_witness_peer(c) || event->snapshot.node != core_witness_node(c))
		return;
	if (s) {
		records_observe_epoch(c, s->state.epoch_reserve);
		check_for_state_loss(c, s);
	}
	/* A reply that was delayed or replayed says nothing about the present snapshot. */
	if (!get_witness(c)->verified || !snapshot_id_equal(id, &get_witness(c)->header.snapshot) ||
	    snapshot_is_merged(c))
		return;
	core_set_pending(c, TODO_PLACE);
	c->witness.offers_before_read = c->witness.offer.id.number;
	if (!s || !snapshot_id_equal(id, &s->id)) {
		c->witness.read = (struct read_snapshot){.id = *id, .state = SNAPSHOT_UNREADABLE};
		copy_volume_marks(c, NULL);
		return;
	}
	c->witness.read = (struct read_snapshot){.id = *id,
						 .state = SNAPSHOT_OTHER_CONFIG,
						 .safety_hash = s->safety_hash,
						 .objects_hash = s->objects_hash,
						 .cluster = s->state.cluster,
						 .ratio_left_us = s->state.ratio_left_us};
	if (may_merge_read_snapshot(c))
		merge_snapshot(c, s);
}

static ha_time next_fetch_at(const struct core *c)
{
	const struct snapshot_id *held = &get_witness(c)->header.snapshot;
	uint64_t gap_us = c->cfg.interval_us;

	if (c->witness.needs_evidence)
		return ha_time_add(c->witness.fetched_at, gap_us);
	if (!get_witness(c)->reachable || snapshot_is_merged(c) || snapshot_is_unreadable(c) ||
	    (snapshot_was_read(c) && !may_merge_read_snapshot(c)))
		return HA_TIME_NEVER;
	/* A view may be waiting for a snapshot that has just appeared. */
	if (!snapshot_id_equal(held, &c->witness.fetched))
		gap_us /= 8;
	return ha_time_add(c->witness.fetched_at, gap_us);
}

static void emit_fetch(struct core *c)
{
	core_emit_action(c, CORE_ACTION_FETCH_SNAPSHOT)->snapshot.node = core_witness_node(c);
	c->witness.fetched = get_witness(c)->header.snapshot;
	c->witness.fetched_at = c->now;
	c->witness.needs_evidence = false;
}

/* ---- offering (WT4) ---- */

static bool may_offer(const struct core *c)
{
	const struct peer *witness = get_witness(c);

	if (!witness->reachable || !local_hb(c)->proposed)
		return false;
	/* A view that is still in force has every record that was ever accepted (WT9). */
	if (snapshot_is_unreadable(c))
		return core_may_write_records(c) && c->lease.valid &&
		       witness->header.accepted.epoch <= local_hb(c)->installed.epoch;
	if (!snapshot_is_merged(c))
		return false;
	if (node_has_same_objects(c, core_witness_node(c)))
		return is_coordinator(c);
	return may_impose_config(c) &&
	       (is_coordinator(c) || split_choose_proposer(c, local_hb(c)->proposed) == c->self);
}

/* Returns a hash, never 0, of everything in an offer for which the cluster may be waiting. */
static uint64_t hash_offer_content(const struct core *c)
{
	uint64_t h = hash64_mix(HASH64_INIT, local_hb(c)->desired_digest);

	h = hash64_mix(hash64_mix(h, c->cfg.config_hash), c->cfg.config_generation);
	h = hash64_mix(hash64_mix(h, local_hb(c)->incarnation), get_witness(c)->header.incarnation);
	return h | 1;
}

static uint64_t hash_positions(const struct core *c)
{
	uint64_t h = HASH64_INIT;

	for (uint16_t v = 0; v < c->cfg.n_volumes; v++) {
		const struct volume_desired *record = &c->desired.volumes[v];

		h = hash64_mix(hash64_mix(h, record->stamps[0]), record->stamps[1]);
		h = hash64_mix(hash64_mix(h, record->acknowledged.lsn),
			       record->acknowledged.timeline);
	}
	return h;
}

static bool is_last_offer_taken(const struct core *c)
{
	return c->witness.offer.id.number &&
	       snapshot_id_equal(&get_witness(c)->header.snapshot, &c->witness.offer.id);
}

/* Whether the witness can still take the last offer, and that offer has the present records. */
static bool is_last_offer_open(const struct core *c)
{
	return !is_last_offer_taken(c) && c->witness.offer.content == hash_offer_content(c) &&
	       (snapshot_is_local_offer(c) ||
		snapshot_id_equal(&get_witness(c)->header.snapshot, &c->witness.offer.base));
}

/* One offer is in flight at a time, so that a burst of changes causes no burst of snapshots. */
static ha_time next_offer_at(const struct core *c)
{
	const struct offered_snapshot *offer = &c->witness.offer;

	if (!may_offer(c))
		return HA_TIME_NEVER;
	if (!is_last_offer_taken(c))
		return ha_time_add(offer->at,
				   c->witness.left_out ? c->cfg.timeout_us : c->cfg.interval_us);
	if (offer->content != hash_offer_content(c))
		return offer->at;
	if (offer->positions != hash_positions(c))
		return ha_time_add(offer->at, POSITIONS_INTERVAL_US);
	return HA_TIME_NEVER;
}

/* No record can be newer than one that was written in a view with the witness (WT7). */
static void mark_current_volumes(struct core *c)
{
	uint8_t node = core_witness_node(c);
	struct peer *witness = &c->peers[node];

	if (!node_mask_has(local_hb(c)->installed.members, node) ||
	    !node_has_accepted_view(c, node) ||
	    witness->header.incarnation != witness->member_incarnation)
		return;
	for (uint16_t v = 0; v < c->cfg.n_volumes; v++)
		if (c->desired.volumes[v].version.epoch == local_hb(c)->installed.epoch)
			witness->volumes[v].maybe_stale = MAYBE_STALE_NO;
}

static void begin_offer(struct core *c)
{
	struct offered_snapshot *offer = &c->witness.offer;

	if (!get_witness(c)->header.snapshot.number)
		copy_volume_marks(c, NULL);
	mark_current_volumes(c);
	*offer = (struct offered_snapshot){
		.id = {local_hb(c)->incarnation, offer->id.number + 1, c->self},
		.base = get_witness(c)->header.snapshot,
		.content = hash_offer_content(c),
		.positions = hash_positions(c),
	};
}

static void emit_offer(struct core *c)
{
	struct core_action *action = core_emit_action(c, CORE_ACTION_OFFER_SNAPSHOT);

	action->snapshot.node = core_witness_node(c);
	action->snapshot.repeat = is_last_offer_open(c);
	if (!action->snapshot.repeat)
		begin_offer(c);
	c->witness.offer.at = c->now;
}

void snapshot_exchange_if_due(struct core *c)
{
	if (!core_has_witness_peer(c) || !c->node.incarnation_stored)
		return;
	if (ha_time_reached(next_fetch_at(c), c->now))
		emit_fetch(c);
	if (ha_time_reached(next_offer_at(c), c->now))
		emit_offer(c);
}

ha_time snapshot_next_deadline(const struct core *c)
{
	if (!core_has_witness_peer(c) || !c->node.incarnation_stored)
		return HA_TIME_NEVER;
	return ha_time_min(next_fetch_at(c), next_offer_at(c));
}

/* ---- the contents of an offer ---- */

void witness_settings_from_config(const struct core_config *config, uint8_t witness,
				  struct witness_settings *ret)
{
	memset(ret, 0, sizeof *ret);
	memcpy(&ret->timing, config, sizeof ret->timing);
	ret->site_lease_us = config->site_lease_us;
	ret->site_margin_us = config->site_margin_us;
	ret->config_hash = config->config_hash;
	ret->safety_hash = config->safety_hash;
	ret->objects_hash = config->objects_hash;
	ret->config_generation = config->config_generation;
	ret->n_nodes = config->n_nodes;
	ret->self = witness;
	ret->n_links = config->n_links;
	ret->takeover = config->takeover;
	for (uint8_t n = 0; n < config->n_nodes; n++) {
		memcpy(ret->nodes[n].name, config->nodes[n].name, NAME_SIZE);
		ret->nodes[n].votes = config->nodes[n].votes;
		ret->nodes[n].hosts = config->nodes[n].hosts;
		ret->nodes[n].keyless = config->nodes[n].keyless;
		ret->nodes[n].removed = config->nodes[n].removed;
	}
}

static void fill_label(const struct core *c, struct snapshot_label *ret)
{
	memset(ret, 0, sizeof *ret);
	ret->id = c->witness.offer.id;
	ret->digest = local_hb(c)->desired_digest;
	ret->newest_epoch = records_newest_epoch(c);
	ret->cluster = c->desired.cluster;
	ret->ratio_left_us = timeout_ratio_remaining_us(c, c->now);
	ret->removes = member_change_nodes_being_removed(c);
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		const struct group_desired *record = &c->desired.groups[g];

		if (record->owner >= c->cfg.n_nodes)
			continue;
		uint64_t *since = &ret->owned_since[record->owner];

		if (record->target_state == TARGET_ONLINE)
			ret->groups[record->owner]++;
		if (!*since || record->version.epoch < *since)
			*since = record->version.epoch;
	}
}

/* Keeps the incarnations that only an earlier writer has seen, as evidence for WT12. */
static void fill_incarnations(const struct core *c, struct durable_state *state)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		struct known_incarnation known = c->witness.sealed_incarnations[n];

		if (is_self(c, n))
			known = (struct known_incarnation){local_hb(c)->incarnation,
							   c->heartbeat.last_stamp,
							   local_hb(c)->never_joined};
		else if (known.incarnation <= state->last_seen[n])
			continue;
		state->last_seen[n] = known.incarnation;
		state->last_seen_stamp[n] = known.stamp;
		state->last_seen_never_joined[n] = known.never_joined;
	}
}

/*
 * Unlike the state file, a snapshot has the volume records that may be stale, because the digest
 * covers them. The marks say which records the witness can vouch for (WT7).
 */
static void fill_volumes(const struct core *c, struct witness_snapshot *ret)
{
	memset(ret->state.volumes, 0, sizeof ret->state.volumes);
	ret->state.n_volumes = c->cfg.n_volumes;
	ret->current_volumes = 0;
	for (uint16_t v = 0; v < c->cfg.n_volumes; v++) {
		struct stored_volume_record *record = &ret->state.volumes[v];

		memcpy(record->name, c->cfg.volumes[v].name, NAME_SIZE);
		record->id = c->cfg.volumes[v].id;
		record->desired = c->desired.volumes[v];
		if (get_witness(c)->volumes[v].maybe_stale == MAYBE_STALE_NO)
			ret->current_volumes |= 1ULL << v;
	}
}

void core_get_snapshot_offer(const struct core *c, uint8_t witness,
			     struct snapshot_offer *ret_offer,
			     struct witness_snapshot *ret_snapshot)
{
	struct durable_state *state = &ret_snapshot->state;

	ret_offer->base = c->witness.offer.base;
	ret_offer->witness_incarnation = c->peers[witness].header.incarnation;
	fill_label(c, &ret_offer->label);
	witness_settings_from_config(&c->cfg, witness, &ret_offer->settings);

	ret_snapshot->id = c->witness.offer.id;
	ret_snapshot->safety_hash = c->cfg.safety_hash;
	ret_snapshot->objects_hash = c->cfg.objects_hash;
	core_get_durable_state(c, state);
	state->generation = 1;
	state->incarnation = local_hb(c)->incarnation;
	state->epoch_reserve = c->membership.highest_epoch;
	state->lease_max_us = c->lease.longest_us;
	state->lost_state = false;
	fill_incarnations(c, state);
	fill_volumes(c, ret_snapshot);
}
