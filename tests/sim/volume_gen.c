/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Adds volumes to the schedule of a small cluster. Each of the first groups gets a volume with
 * replicas on two nodes. In addition to all other faults, the replication network is cut
 * repeatedly, with or without the heartbeat network.
 */
#include "tests/sim/world.h"

#include <stdio.h>
#include <string.h>

#define VOLUME_STREAM	     13
#define INITIAL_STATE_STREAM 14
#define ROLLBACK_STREAM	     52
#define HANG_STREAM	     93

static void append_fault(struct schedule *s, struct fault f)
{
	if (s->n_faults < FAULTS_MAX) {
		f.link = LINKS_MAX;
		s->faults[s->n_faults++] = f;
	}
}

/* Picks up to `count` nodes that can host groups, in random order of preference. */
static void pick_replica_nodes(struct schedule *s, unsigned int group, unsigned int count,
			       struct rng *rng)
{
	struct core_config *c = &s->config;
	struct core_group_config *g = &c->groups[group];
	unsigned int first = (unsigned int)rng_below(rng, c->n_nodes);

	g->n_nodes = 0;
	for (unsigned int i = 0; i < c->n_nodes && g->n_nodes < count; i++)
		if (c->nodes[(first + i) % c->n_nodes].hosts)
			g->nodes[g->n_nodes++] = (uint8_t)((first + i) % c->n_nodes);
}

static void add_group_volume(struct schedule *s, unsigned int group)
{
	struct core_config *c = &s->config;
	struct core_volume_config *v = &c->volumes[group];
	const struct core_group_config *g = &c->groups[group];
	uint16_t first = 0;

	while (c->resources[first].group != group)
		first++;
	(void)snprintf(v->name, NAME_SIZE, "v%u", group);
	v->resource = first;
	for (uint8_t i = 0; i < g->n_nodes; i++)
		v->replica_nodes |= node_bit(g->nodes[i]);
	c->resources[first].address = false;
	for (uint16_t r = (uint16_t)(first + 1);
	     r < c->n_resources && c->resources[r].group == group; r++) {
		c->resources[r].n_deps = 1; /* the other resources use the volume */
		c->resources[r].deps[0] = (uint16_t)(r - 1);
	}
	c->n_volumes = (uint8_t)(group + 1);
	/* A valid configuration has no replica on a node that is yet to be added, or is removed. */
	s->has_spare &= !node_mask_has(v->replica_nodes, c->n_nodes - 1U);
	s->removes_node &= !node_mask_has(v->replica_nodes, s->leaving_node);
}

/*
 * Adds outages that alternate between the two replica nodes. First one node runs without its peer.
 * Then the peer returns, and may in turn be left to run alone.
 */
static void gen_alternating_outages(struct schedule *s, struct rng *rng)
{
	uint64_t t = s->config.timeout_us, at = s->faults_end_us;
	uint8_t node = (uint8_t)rng_below(rng, s->config.n_nodes);

	for (uint64_t n = rng_range(rng, 1, 4); n > 0; n--) {
		uint64_t for_us = rng_range_log(rng, t / 4, 12 * t);

		append_fault(s, (struct fault){.at_us = at,
					       .duration_us = for_us,
					       .type = rng_chance(rng, 700)   ? FAULT_CRASH_NODE
						       : rng_chance(rng, 500) ? FAULT_LEAVE
									      : FAULT_CRASH_DAEMON,
					       .node = rng_chance(rng, 500) ? ROLE_OWNER : node});
		at += rng_chance(rng, 500) ? for_us + rng_range_log(rng, t / 50, 4 * t)
					   : rng_below(rng, for_us);
		node = (uint8_t)((node + 1) % s->config.n_nodes);
	}
	s->faults_end_us = at + rng_range_log(rng, t / 10, 4 * t);
}

/*
 * Lets disks be rolled back while their nodes are off. No node loses its state file in such a
 * schedule, because a rollback that no node remembers cannot be detected (U18).
 */
static void gen_disk_rollbacks(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, ROLLBACK_STREAM);

	s->disk_rollbacks = rng_chance(&rng, 400);
	for (unsigned int i = 0; i < s->n_faults; i++)
		s->disk_rollbacks &= s->faults[i].type != FAULT_REPLACE_DISK;
	if (!s->disk_rollbacks)
		return;
	if (s->fragment_bytes)
		s->fragment_bytes += 16;
	/* Stamps reach the state files once a second. */
	s->faults_end_us += 2 * USEC_PER_SEC;
	gen_alternating_outages(s, &rng);
}

/* Lets a disk hang for long enough that its node gives up its lease amid other faults (U15c). */
static void gen_hung_disk(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, HANG_STREAM);
	struct core_config *c = &s->config;
	const uint64_t lead_us = 10 * USEC_PER_SEC;
	uint64_t at_us = rng_below(&rng, s->faults_end_us);

	for (unsigned int g = 0; g < c->n_volumes; g++)
		c->groups[g].lease_suffices = c->takeover == TAKEOVER_LEASE;
	for (unsigned int i = 0; i < s->n_faults; i++)
		s->faults[i].at_us += s->faults[i].at_us >= at_us ? lead_us : 0;
	s->faults_end_us += lead_us;
	append_fault(s, (struct fault){.at_us = at_us,
				       .duration_us = lead_us + rng_below(&rng, 20 * c->timeout_us),
				       .type = FAULT_REPLICA_HANG,
				       .node = c->groups[0].nodes[rng_chance(&rng, 200)]});
}

void schedule_add_volumes(struct schedule *s, bool database)
{
	struct rng rng = rng_make(s->seed, VOLUME_STREAM);
	struct core_config *c = &s->config;
	uint64_t t = c->timeout_us;
	unsigned int hosts = 0;

	for (unsigned int i = 0; i < c->n_nodes; i++)
		hosts += c->nodes[i].hosts;
	for (unsigned int i = 0; hosts < 2 && i < c->n_nodes; i++)
		c->nodes[i].hosts = true;
	for (unsigned int g = 0; g < c->n_groups && g < (database ? 1 : SIM_VOLUMES_MAX); g++) {
		pick_replica_nodes(
			s, g,
			database ? (unsigned int)rng_range(&rng, 2, DATABASE_REPLICAS_MAX) : 2,
			&rng);
		add_group_volume(s, g);
	}
	/* Enlarge small fragments, because a volume record is larger than the other records. */
	if (s->fragment_bytes && s->fragment_bytes < 80)
		s->fragment_bytes = 80;
	if (database && s->fragment_bytes)
		s->fragment_bytes += 33;
	c->volumes[0].database = database;
	c->volumes[0].strict = database && rng_chance(&rng, 300);
	if (!c->lease_margin_us) /* a volume, unlike an address, needs a lease margin to stop */
		c->lease_margin_us = t / 10;
	s->replicas_share_link = rng_chance(&rng, 500);
	s->state_lost = !database && rng_chance(&rng, 300);
	if (!database && !s->state_lost)
		gen_disk_rollbacks(s);
	if (rng_chance(&rng, 600))
		gen_alternating_outages(s, &rng);
	for (uint64_t n = rng_below(&rng, 5); n > 0; n--)
		append_fault(s, (struct fault){.at_us = rng_below(&rng, s->faults_end_us),
					       .duration_us = rng_range_log(&rng, t / 50, 12 * t),
					       .type = rng_chance(&rng, 800) ? FAULT_REPLICA_CUT
									     : FAULT_REPLICA_SLOW,
					       .value = (uint32_t)rng_range_log(&rng, 100, 2 * t)});
	if (s->isolated && !database)
		gen_hung_disk(s);
}

/* ---- before the first boot ---- */

/*
 * Enters the volumes into the node's initial state file, as if the node had created them earlier.
 */
static void init_state_file_volumes(struct world *w, struct node *n)
{
	const struct core_config *c = &w->s->config;

	n->disk = (struct durable_state){.generation = 1, .n_volumes = c->n_volumes};
	for (unsigned int i = 0; i < c->n_volumes; i++) {
		memcpy(n->disk.volumes[i].name, c->volumes[i].name, NAME_SIZE);
		n->disk.volumes[i].id = c->volumes[i].id;
	}
	n->has_state_file = true;
}

/*
 * Generates a random earlier history for the replicas. The cluster has no record of the last
 * shutdown, so one replica may have run standalone.
 */
static void gen_unknown_replica_history(struct sim_volume *v, struct rng *rng)
{
	struct sim_replica *x = &v->replica[rng_below(rng, 2)],
			   *other = &v->replica[x == v->replica];

	x->reattached = other->reattached = true;
	x->last_primary = rng_chance(rng, 700);
	x->ahead = x->last_primary && rng_chance(rng, 700);
	other->has_all_writes = !x->ahead;
}

void sim_volume_init(struct world *w)
{
	struct rng rng = rng_make(w->s->seed, INITIAL_STATE_STREAM);

	memset(&w->volumes, 0, sizeof(w->volumes));
	for (unsigned int i = 0; i < w->s->config.n_volumes; i++) {
		node_mask copies = w->s->config.volumes[i].replica_nodes;
		unsigned int n, k = 0;

		w->volumes.volume[i].forced_node = NODE_NONE;
		if (sim_has_database(w)) {
			sim_database_init(w);
			continue;
		}
		node_mask_for_each (n, copies)
			w->volumes.volume[i].replica[k++] = (struct sim_replica){
				.node = (uint8_t)n, .consistent = true, .has_all_writes = true};
		if (w->s->state_lost)
			gen_unknown_replica_history(&w->volumes.volume[i], &rng);
	}
	for (unsigned int i = 0; w->s->config.n_volumes && !w->s->state_lost && i < w->n_nodes; i++)
		if (!sim_is_witness(w, i))
			init_state_file_volumes(w, &w->node[i]);
}
