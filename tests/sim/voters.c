/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Nodes that leave one after the other and return in any order, and the administrator who forces a
 * quorum for the last one (docs/design/voters.md).
 */
#include "tests/sim/world.h"

#include <stdlib.h>

#define DEPARTURE_STREAM   122
#define REPLACEMENT_STREAM 123
#define ROUNDS_MAX	   3
#define DEPARTURES_MAX	   6 /* in one round */

/* ---- the schedule ---- */

static int compare_fault_times(const void *a, const void *b)
{
	const struct fault *x = a, *y = b;

	return x->at_us < y->at_us ? -1 : x->at_us > y->at_us;
}

/* All nodes but one go away, the first one possibly by a crash. Returns the end of the round. */
static uint64_t add_round(struct schedule *s, uint64_t at, struct rng *rng)
{
	uint64_t t = s->config.timeout_us, gap = 12 * t + s->config.lease_margin_us;
	unsigned int count = s->config.n_nodes - 1U, node = (unsigned int)rng_below(rng, count + 1);
	uint64_t all_away;

	count = count < DEPARTURES_MAX ? count : DEPARTURES_MAX;
	all_away = at + (count + 1) * gap;
	for (unsigned int i = 0; i < count; i++) {
		s->faults[s->n_faults++] = (struct fault){
			.at_us = at,
			.duration_us = all_away - at + rng_below(rng, 2 * gap),
			.type = i == 0 && rng_chance(rng, 500) ? FAULT_CRASH_NODE : FAULT_LEAVE,
			.node = (uint8_t)((node + i) % s->config.n_nodes),
			.link = LINKS_MAX,
		};
		at += rng_chance(rng, 800) ? gap : rng_range_log(rng, t / 50, gap);
	}
	return all_away + rng_range(rng, gap, 4 * gap);
}

static void leave_only_one_host(struct schedule *s, struct rng *rng)
{
	unsigned int last = (unsigned int)rng_below(rng, s->config.n_nodes);

	if (!s->config.nodes[last].hosts || !s->config.nodes[last].votes || s->member_changes)
		return;
	s->absent = (node_mask)((1ULL << s->config.n_nodes) - 1) & ~node_bit(last);
	s->absence = ABSENCE_OFF;
	s->last_node = true;
}

void schedule_add_departures(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, DEPARTURE_STREAM);
	size_t others = rng_chance(&rng, 300) ? 0 : FAULTS_MAX - ROUNDS_MAX * DEPARTURES_MAX;
	uint64_t start = 20 * s->config.timeout_us + s->config.startup_wait_us, end = start;

	s->n_faults = others = s->n_faults < others ? s->n_faults : others;
	s->only_departures = others == 0;
	for (uint64_t rounds = rng_range(&rng, 1, ROUNDS_MAX); rounds > 0; rounds--)
		end = add_round(s, end, &rng);
	/* Half of the other faults strike while a change of the voters is likely. */
	for (size_t i = 0; i < others; i++) {
		const struct fault *near = &s->faults[rng_range(&rng, others, s->n_faults - 1)];
		uint64_t at = near->at_us + (rng_chance(&rng, 500) ? near->duration_us : 0);

		s->faults[i].at_us = rng_chance(&rng, 500)
					     ? rng_range(&rng, start, end)
					     : at + rng_below(&rng, 3 * s->config.timeout_us);
	}
	qsort(s->faults, s->n_faults, sizeof *s->faults, compare_fault_times);
	s->faults_end_us = end - rng_below(&rng, (end - start) / 4);
	while (s->n_faults && s->faults[s->n_faults - 1].at_us >= s->faults_end_us)
		s->n_faults--;
	if (rng_chance(&rng, 250))
		leave_only_one_host(s, &rng);
}

static void add_fault(struct schedule *s, uint8_t type, uint8_t node, uint64_t from, uint64_t to)
{
	s->faults[s->n_faults++] = (struct fault){.at_us = from,
						  .duration_us = to - from,
						  .type = type,
						  .node = node,
						  .link = LINKS_MAX};
}

void schedule_add_replacement(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, REPLACEMENT_STREAM);
	uint64_t gap = 12 * s->config.timeout_us + s->config.startup_wait_us;
	uint64_t at = s->faults_end_us + gap;
	uint8_t node = (uint8_t)rng_below(&rng, 2);

	if (s->n_faults + 3 > FAULTS_MAX || rng_chance(&rng, 500))
		return;
	if (rng_chance(&rng, 500)) /* The peer has missed the last writes. */
		add_fault(s, FAULT_CRASH_NODE, 1 - node, at, at + 2 * gap);
	add_fault(s, FAULT_CRASH_NODE, node, at + rng_range(&rng, 1, gap), at + 4 * gap);
	add_fault(s, FAULT_CUT_INBOUND, node, at + 3 * gap, at + 6 * gap);
	s->faults_end_us = at + 6 * gap;
}

/* ---- what the checks need to know ---- */

static bool is_present(const struct world *w, unsigned int node)
{
	return w->node[node].core && !world_is_node_gone(w, node);
}

static struct cluster_desired get_record(const struct world *w, const struct node *n)
{
	struct core_cluster_info info;

	core_get_cluster_info(n->core, (ha_time){node_local_time(n, w->now)}, &info);
	return info.desired;
}

bool sim_voters_are_reduced_on(const struct world *w, const struct node *n)
{
	const struct cluster_desired record = get_record(w, n);

	return cluster_has_reduced_voters(&record);
}

bool sim_voters_are_reduced(const struct world *w)
{
	for (unsigned int i = 0; i < w->n_nodes; i++)
		if (is_present(w, i) && sim_voters_are_reduced_on(w, &w->node[i]))
			return true;
	return false;
}

static bool is_majority_of(const struct world *w, node_mask nodes, node_mask voters)
{
	uint32_t total = 0, votes = 0;

	for (unsigned int i = 0; i < w->n_nodes; i++) {
		uint32_t own = !voters || node_mask_has(voters, i) ? world_node_votes(w, i) : 0;

		total += own;
		votes += node_mask_has(nodes, i) ? own : 0;
	}
	return votes * 2 > total;
}

bool sim_voters_must_outlast_departure(const struct world *w, const struct node *n,
				       node_mask staying)
{
	const struct schedule *s = w->s;
	bool owns = false, votes = false;
	unsigned int i;

	if (!n->leave_requested || !s->only_departures || s->fencing || s->operations ||
	    s->config.disk_timeout_us || s->config.n_nodes == NODES_MAX)
		return false;
	for (uint16_t g = 0; g < s->config.n_groups; g++)
		owns |= node_mask_has(staying, world_find_group_owner(w, g));
	node_mask_for_each (i, staying)
		votes |= world_node_votes(w, i) != 0;
	return owns && votes;
}

/* Such a record needs a promotion if a replica was rolled back, and V12 waits for that. */
static bool is_volume_record_in_doubt(const struct world *w)
{
	uint8_t id = world_find_coordinator(w);
	struct core_volume_info info;

	for (uint8_t v = 0; id < w->n_nodes && w->node[id].core && v < w->s->config.n_volumes;
	     v++) {
		core_get_volume_info(w->node[id].core, v, &info);
		for (unsigned int i = 0; info.maybe_stale && i < w->n_nodes; i++)
			if (info.on[i].replica_state == REPLICA_ROLLED_BACK)
				return true;
	}
	return false;
}

bool sim_voters_await_restoration(const struct world *w)
{
	if (w->s->config.manual_mode || is_volume_record_in_doubt(w))
		return false;
	for (unsigned int i = 0; i < w->n_nodes; i++)
		if (!is_present(w, i))
			return false;
	return sim_voters_are_reduced(w);
}

/* ---- the administrator ---- */

/* Whether the present nodes lack a node that they know as a voter, and that will not return. */
static bool is_voter_missing(const struct world *w)
{
	struct cluster_desired newest = {0};
	node_mask present = 0;

	for (unsigned int i = 0; i < w->n_nodes; i++) {
		if (!is_present(w, i))
			continue;
		const struct cluster_desired record = get_record(w, &w->node[i]);

		present |= node_bit(i);
		if (record.version.epoch > newest.version.epoch ||
		    (record.version.epoch == newest.version.epoch &&
		     record.version.counter > newest.version.counter))
			newest = record;
	}
	if (!(w->s->absent & ~present) ||
	    (!w->s->last_node && !cluster_has_reduced_voters(&newest)))
		return false;
	return newest.start_needs_all || !is_majority_of(w, present, newest.voters) ||
	       !is_majority_of(w, present, newest.next_voters);
}

static void power_off_lost_nodes(struct world *w)
{
	unsigned int i;

	node_mask_for_each (i, w->lost) {
		w->lost &= ~node_bit(i);
		invariant_on_departure(w, &w->node[i]);
		node_crash(w, &w->node[i], false);
	}
}

static bool has_lease(const struct world *w, const struct node *n)
{
	struct core_self_info self;

	core_get_self_info(n->core, (ha_time){node_local_time(n, w->now)}, &self);
	return self.lease_valid;
}

static void force_quorum(struct world *w, uint8_t node)
{
	const struct sim_command force = {
		.node = node,
		.kind = REQUEST_FORCE_QUORUM,
		.target = node,
		.ratio = 1, /* accepts a loss of data */
		.value = world_calendar_time(w),
	};

	command_issue(w, &force);
}

/* Such a node would have to be kept off until it reaches its peer, and nothing does that (V20). */
static bool could_start_alone(const struct world *w, const struct node *n)
{
	return node_mask_has(w->ever_left, 1U - n->id) && !n->disk.cluster.start_needs_all;
}

void sim_voters_replace_owner(struct world *w)
{
	if (!w->s->config.manual_mode || w->s->unattended || w->faults_over ||
	    w->now < w->next_replacement)
		return;
	for (uint8_t i = 0; i < 2; i++) {
		const struct node *n = &w->node[i], *peer = &w->node[1 - i];

		if (!n->core || node_is_stalled(n) || has_lease(w, n) || peer->up ||
		    could_start_alone(w, peer))
			continue;
		force_quorum(w, i);
		w->next_replacement = w->now + 3 * w->s->config.timeout_us;
	}
}

/* Whether `n` stays outside because the record of `forced` names no configuration for it. */
static bool needs_config_of(const struct world *w, const struct node *n, const struct node *forced)
{
	const struct cluster_desired record = get_record(w, forced);

	return record.voters == node_bit(forced->id) && has_lease(w, forced) && !has_lease(w, n) &&
	       n->config.objects_hash != forced->config.objects_hash &&
	       record.config_hash != forced->config.config_hash;
}

/* Follows docs/troubleshooting.md, "Run on the last node". */
static bool copy_config_of_forced_node(struct world *w)
{
	for (unsigned int i = 0; w->was_forced && i < w->n_nodes; i++)
		for (unsigned int f = 0; is_present(w, i) && f < w->n_nodes; f++) {
			struct node *n = &w->node[i];

			if (!is_present(w, f) || !needs_config_of(w, n, &w->node[f]))
				continue;
			sim_trace(w, n->id, "gets the configuration of n%u", f);
			invariant_on_departure(w, n);
			node_crash(w, n, false);
			ops_copy_config(w, n, &w->node[f]);
			node_boot(w, n);
			return true;
		}
	return false;
}

bool sim_voters_admin_repair(struct world *w)
{
	if (copy_config_of_forced_node(w))
		return true;
	if (!is_voter_missing(w) || w->now < w->repair_at + 4 * w->s->config.timeout_us)
		return false;
	for (uint8_t i = 0; i < w->n_nodes; i++) {
		if (!is_present(w, i) || !w->s->config.nodes[i].hosts || !world_node_votes(w, i))
			continue;
		if (has_lease(w, &w->node[i]))
			return false;
		power_off_lost_nodes(w);
		force_quorum(w, i);
		return true;
	}
	return false;
}

void sim_voters_on_logged_event(struct world *w, const struct event *e)
{
	unsigned int i;

	w->stats.voters_reduced += e->id == EVENT_VOTERS_REDUCED;
	if (e->id == EVENT_AGENT_STOPPED)
		w->ever_left |= node_bit(e->node);
	if (e->id != EVENT_QUORUM_FORCED)
		return;
	w->stats.quorums_forced++;
	w->was_forced = true;
	node_mask_for_each (i, (node_mask)e->arg[0])
		sim_fence_record_down(w, i, w->inv.history[i].incarnation);
	/* If the node claims to know all records, no command may be lost (I5). */
	if (e->arg[1])
		invariant_forget_accepted_commands(w);
}

bool sim_voters_bring_nodes_back(struct world *w)
{
	unsigned int i;

	if (!w->s->last_node || w->absent_nodes_returned)
		return false;
	w->absent_nodes_returned = true;
	node_mask_for_each (i, w->s->absent)
		node_boot(w, &w->node[i]);
	return true;
}
