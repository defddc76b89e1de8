/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Rows: their versions, and digests of them (rules N1, N2). */
#include "core/internal.h"
#include "util/hash.h"

int version_compare(const struct version *a, const struct version *b)
{
	if (a->epoch != b->epoch)
		return a->epoch < b->epoch ? -1 : 1;
	if (a->counter != b->counter)
		return a->counter < b->counter ? -1 : 1;
	return 0;
}

static uint64_t hash_version(uint64_t h, const struct version *v)
{
	return hash64_u64(hash64_u64(h, v->epoch), v->counter);
}

static uint64_t hash_cluster(uint64_t h, const struct cluster_intent *row)
{
	if (!row->version.epoch)
		return h;
	h = hash64_u64(hash64_u64(h, row->version.epoch), row->version.counter);
	h = hash64_u64(h, (uint64_t)row->fences << 33 | (uint64_t)row->regroups << 32 |
				  (uint64_t)row->site << 24 | (uint64_t)row->mode << 16 |
				  row->ratio);
	if (row->site_term) /* without sites the digest is that of older versions */
		h = hash64_u64(h, row->site_term);
	return hash64_u64(hash64_u64(h, row->config_generation), row->config_hash);
}

void epoch_heard(struct core *c, uint64_t epoch)
{
	if (epoch > c->membership.highest_epoch)
		c->membership.highest_epoch = epoch;
}

/* Rows that nobody has written yet come from the configuration and do not count. */
uint64_t intent_digest(const struct core *c)
{
	uint64_t h = HASH64_INIT;

	for (uint16_t i = 0; i < c->cfg.n_groups; i++) {
		const struct group_intent *g = &c->desired.groups[i];

		if (!g->version.epoch)
			continue;
		h = hash_version(hash64_u64(h, i), &g->version);
		h = hash64_u64(h, (uint64_t)g->wanted << 32 | (uint64_t)g->owner << 24 |
					  (uint64_t)g->target << 16 | (uint64_t)g->cause << 8 |
					  g->attempt);
		h = hash64_u64(h, (uint64_t)g->paused << 8 | g->failovers);
		h = hash64(h, g->stopped, (c->groups.entries[i].n + 7U) / 8);
	}
	for (uint8_t i = 0; i < c->cfg.n_nodes; i++) {
		const struct node_intent *n = &c->desired.nodes[i];

		if (!n->version.epoch)
			continue;
		h = hash_version(hash64_u64(h, 1000U + i), &n->version);
		h = hash64_u64(hash64_u64(h, n->incarnation), (uint64_t)n->power << 8 | n->wanted);
	}
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++) {
		const struct monitor_intent *m = &c->desired.monitors[i];

		if (!m->version.epoch)
			continue;
		h = hash_version(hash64_u64(h, 2000U + i), &m->version);
		h = hash64_u64(h, (uint64_t)m->suspended << 32 | m->failing);
	}
	for (uint16_t i = 0; i < c->cfg.n_volumes; i++) {
		const struct volume_intent *v = &c->desired.volumes[i];

		if (!v->version.epoch)
			continue;
		h = hash_version(hash64_u64(h, 3000U + i), &v->version);
		h = hash64_u64(hash64_u64(h, v->word), v->lost_s);
		h = hash64_u64(h, (uint64_t)v->current << 16 | (uint64_t)v->by << 8 | v->force);
	}
	return hash_cluster(h, &c->desired.cluster);
}

uint64_t actual_digest(const struct core *c, const struct peer *p)
{
	uint64_t h = HASH64_INIT;

	for (uint16_t i = 0; i < c->cfg.n_groups; i++) {
		h = hash64_u64(h, p->groups[i].since.us);
		h = hash64_u64(h, (uint64_t)p->groups[i].found << 40 |
					  (uint64_t)p->groups[i].obstacle << 32 |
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
	/* how far a resync is may be told late */
	for (uint16_t i = 0; i < c->cfg.n_volumes; i++) {
		h = hash64_u64(hash64_u64(h, p->volumes[i].word), p->volumes[i].lost_s);
		h = hash64_u64(h, (uint64_t)p->volumes[i].with << 16 |
					  (uint64_t)p->volumes[i].copy << 8 | p->volumes[i].doubt);
	}
	return h;
}

/* Our copy of the actual rows of `node` is what it said last. */
bool peer_actual_complete(struct core *c, unsigned int node)
{
	struct peer *p = &c->peers[node];

	if (p->actual_stale) {
		p->actual_digest = actual_digest(c, p);
		p->actual_stale = false;
	}
	return p->verified && p->actual_digest == p->head.actual_digest;
}

uint64_t rows_newest(const struct core *c)
{
	uint64_t epoch = c->desired.cluster.version.epoch;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (c->desired.groups[g].version.epoch > epoch)
			epoch = c->desired.groups[g].version.epoch;
	return epoch;
}

void intent_changed(struct core *c)
{
	own(c)->intent_digest = intent_digest(c);
	todo(c, TODO_PERSIST);
	todo(c, TODO_PLACE | TODO_GROUPS | TODO_AGAIN);
}

struct version intent_next_version(struct core *c)
{
	return (struct version){.epoch = own(c)->installed.epoch,
				.counter = ++c->desired.version_counter};
}

bool rows_are_kept(const struct core *c)
{
	node_mask members = own(c)->installed.members, kept = 0;
	unsigned int n;

	node_mask_for_each (n, members) {
		const struct vector_head *h = &c->peers[n].head;

		if (!core_settled(c, n) || h->intent_digest != own(c)->intent_digest)
			return false;
		kept |= h->durable_digest == own(c)->intent_digest ? node_bit(n) : 0;
	}
	return kept == members || core_majority(c, kept) ||
	       (core_tie(c, kept) && !(core_voters(c) & ~members));
}

enum durability rows_durability(const struct core *c)
{
	enum durability d = DURABLE_EVERYWHERE;
	unsigned int n;

	node_mask_for_each (n, own(c)->installed.members) {
		const struct vector_head *h = &c->peers[n].head;

		if (h->store_failed)
			return DURABLE_FAILED;
		if (h->durable_digest != own(c)->intent_digest || !core_settled(c, n))
			d = DURABLE_NOT_YET;
	}
	return d;
}
