/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Versions, digests and durability of replicated records (N1, N2). */
#include "agent/core/state.h"
#include "lib/util/hash.h"

int record_version_compare(const struct record_version *a, const struct record_version *b)
{
	if (a->epoch != b->epoch)
		return a->epoch < b->epoch ? -1 : 1;
	if (a->counter != b->counter)
		return a->counter < b->counter ? -1 : 1;
	return 0;
}

static uint64_t hash_version(uint64_t h, const struct record_version *v)
{
	return hash64_u64(hash64_u64(h, v->epoch), v->counter);
}

static uint64_t hash_cluster_record(uint64_t h, const struct cluster_desired *record)
{
	if (!record->version.epoch)
		return h;
	h = hash64_u64(hash64_u64(h, record->version.epoch), record->version.counter);
	h = hash64_u64(h, (uint64_t)record->changes_takeover << 33 |
				  (uint64_t)record->changes_members << 32 |
				  (uint64_t)record->site << 24 | (uint64_t)record->mode << 16 |
				  record->ratio);
	/* Nodes of different versions compare the digest, so new fields are left out while 0. */
	if (record->site_term)
		h = hash64_u64(h, record->site_term);
	if (cluster_has_reduced_voters(record) || record->may_lack_records)
		h = hash64_u64(hash64_u64(h, (uint64_t)record->voters << 32 | record->next_voters),
			       (uint64_t)record->start_needs_all << 1 | record->may_lack_records);
	return hash64_u64(hash64_u64(h, record->config_generation), record->config_hash);
}

void records_observe_epoch(struct core *c, uint64_t epoch)
{
	if (epoch > c->membership.highest_epoch)
		c->membership.highest_epoch = epoch;
}

/*
 * Returns a hash of the desired-state records. Records that no coordinator has written are left
 * out, because they only hold configuration defaults.
 */
uint64_t records_desired_digest(const struct core *c)
{
	uint64_t h = HASH64_INIT;

	if (is_keyless(c, c->self))
		return c->witness.label.id.number ? c->witness.label.digest : h;
	for (uint16_t i = 0; i < c->cfg.n_groups; i++) {
		const struct group_desired *g = &c->desired.groups[i];

		if (!g->version.epoch)
			continue;
		h = hash_version(hash64_u64(h, i), &g->version);
		h = hash64_u64(h, (uint64_t)g->target_state << 32 | (uint64_t)g->owner << 24 |
					  (uint64_t)g->target << 16 | (uint64_t)g->cause << 8 |
					  g->attempt);
		h = hash64_u64(h, (uint64_t)g->maintenance << 9 | (uint64_t)g->paused << 8 |
					  g->failovers);
		h = hash64(h, g->stopped, (c->groups.entries[i].n + 7U) / 8);
	}
	for (uint8_t i = 0; i < c->cfg.n_nodes; i++) {
		const struct node_desired *n = &c->desired.nodes[i];

		if (!n->version.epoch)
			continue;
		h = hash_version(hash64_u64(h, 1000U + i), &n->version);
		h = hash64_u64(hash64_u64(h, n->incarnation),
			       (uint64_t)n->maintenance << 17 | (uint64_t)n->standby << 16 |
				       (uint64_t)n->power << 8 | n->target_state);
	}
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++) {
		const struct monitor_desired *m = &c->desired.monitors[i];

		if (!m->version.epoch)
			continue;
		h = hash_version(hash64_u64(h, 2000U + i), &m->version);
		h = hash64_u64(h, (uint64_t)m->suspended << 32 | m->failing);
	}
	for (uint16_t i = 0; i < c->cfg.n_volumes; i++) {
		const struct volume_desired *v = &c->desired.volumes[i];

		if (!v->version.epoch)
			continue;
		h = hash_version(hash64_u64(h, 3000U + i), &v->version);
		h = hash64_u64(hash64_u64(h, v->report_seq), v->lost_s);
		h = hash64_u64(h, (uint64_t)v->up_to_date << 16 | (uint64_t)v->last_owner << 8 |
					  v->force);
	}
	return hash_cluster_record(h, &c->desired.cluster);
}

/*
 * Adds the state of a database replica to the hash `h`. An all-zero state, as that of a DRBD
 * volume, must add nothing, because nodes of different versions compare the digest.
 */
static uint64_t hash_database_replica(uint64_t h, const struct database_observed *d)
{
	uint64_t state = (uint64_t)d->position.timeline << 8 | database_observed_flags(d);

	return state ? hash64_u64(hash64_u64(h, state), d->position.lsn) : h;
}

uint64_t records_observed_digest(const struct core *c, const struct peer *p)
{
	uint64_t h = HASH64_INIT;

	for (uint16_t i = 0; i < c->cfg.n_groups; i++) {
		h = hash64_u64(h, p->groups[i].since.us);
		h = hash64_u64(h, (uint64_t)p->groups[i].leak << 48 |
					  (uint64_t)p->groups[i].unmanaged << 40 |
					  (uint64_t)p->groups[i].unmet_prereq << 32 |
					  (uint64_t)p->groups[i].by_monitor << 24 |
					  (uint64_t)p->groups[i].halted << 16 |
					  (uint64_t)p->groups[i].state << 8 |
					  p->groups[i].failed_attempt);
	}
	for (uint16_t i = 0; i < c->cfg.n_resources; i++)
		h = hash64_u64(h, (uint64_t)p->resources[i].state << 8 | p->resources[i].failures);
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++)
		h = hash64_u64(h, (uint64_t)p->monitors[i].final << 24 |
					  (uint64_t)p->monitors[i].status << 16 |
					  (uint64_t)p->monitors[i].restarts << 8 |
					  p->monitors[i].failovers);
	/* Resync progress is left out, because it may be reported late. */
	for (uint16_t i = 0; i < c->cfg.n_volumes; i++) {
		h = hash64_u64(hash64_u64(h, p->volumes[i].report_seq), p->volumes[i].lost_s);
		h = hash64_u64(h, (uint64_t)p->volumes[i].in_sync << 16 |
					  (uint64_t)p->volumes[i].replica_state << 8 |
					  p->volumes[i].maybe_stale);
		h = hash_database_replica(h, &p->volumes[i].database);
	}
	return h;
}

/* Whether our copy of the observed records of `node` matches the digest in its newest heartbeat. */
bool records_peer_is_complete(struct core *c, unsigned int node)
{
	struct peer *p = &c->peers[node];

	if (is_keyless(c, node))
		return p->verified; /* This node supplies the witness's observed state (WT10). */
	if (p->observed_digest_stale) {
		p->observed_digest = records_observed_digest(c, p);
		p->observed_digest_stale = false;
	}
	return p->verified && p->observed_digest == p->header.observed_digest;
}

uint64_t records_newest_epoch(const struct core *c)
{
	uint64_t epoch = c->desired.cluster.version.epoch;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (c->desired.groups[g].version.epoch > epoch)
			epoch = c->desired.groups[g].version.epoch;
	return epoch > c->witness.label.newest_epoch ? epoch : c->witness.label.newest_epoch;
}

void records_set_label(struct core *c, const struct snapshot_label *label)
{
	c->witness.label = *label;
	local_hb(c)->snapshot = label->id;
	local_hb(c)->desired_digest = records_desired_digest(c);
}

void records_on_desired_change(struct core *c)
{
	local_hb(c)->desired_digest = records_desired_digest(c);
	core_set_pending(c, TODO_PERSIST);
	core_set_pending(c, TODO_PLACE | TODO_GROUPS | TODO_AGAIN);
}

struct record_version records_next_version(struct core *c)
{
	return (struct record_version){.epoch = local_hb(c)->installed.epoch,
				       .counter = ++c->desired.version_counter};
}

bool records_survive_on(const struct core *c, node_mask nodes)
{
	node_mask members = local_hb(c)->installed.members;

	return nodes == members || votes_is_majority(c, nodes) ||
	       (votes_is_fencing_split(c, nodes) && !(votes_voting_nodes(c) & ~members));
}

bool records_survive_view_change(const struct core *c)
{
	node_mask members = local_hb(c)->installed.members, kept = 0;
	unsigned int n;

	node_mask_for_each (n, members) {
		const struct heartbeat_header *h = &c->peers[n].header;

		if (!node_has_accepted_view(c, n) ||
		    h->desired_digest != local_hb(c)->desired_digest)
			return false;
		kept |= h->durable_digest == local_hb(c)->desired_digest ? node_bit(n) : 0;
	}
	return records_survive_on(c, kept);
}

enum durability records_durability(const struct core *c)
{
	enum durability d = DURABLE_EVERYWHERE;
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members) {
		const struct heartbeat_header *h = &c->peers[n].header;

		if (h->store_failed)
			return DURABLE_FAILED;
		if (h->durable_digest != local_hb(c)->desired_digest ||
		    !node_has_accepted_view(c, n))
			d = DURABLE_NOT_YET;
	}
	return d;
}
