/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Predicts where the groups of each node would run if that node failed (G95). This file has no
 * placement rules. It runs the scheduler on a copy of the core, and plays the part of members on
 * which every start and stop succeeds.
 */
#include "agent/core/state.h"

/* A pass starts at least one group or ends a wait, and a colocated group may move again. */
#define PASSES_MAX (8 * GROUPS_MAX)

struct forecast {
	const struct core *real;
	/* The groups that the failure can move. The scheduler changes no others in `copy`. */
	uint16_t groups[GROUPS_MAX], n_groups;
	struct core copy;
	struct core_actions discarded;
};

/* Removes the waits for a tie-breaker and probes, which delay a failover but do not steer it. */
static void skip_takeover_waits(struct core *c)
{
	c->cfg.disk_timeout_us = 0;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		if (!placement_is_recorded_off(c, n))
			c->peers[n].fenced_incarnation = 0;
	c->cfg.arbiter = false;
}

/* Returns false if the node owns no group. */
static bool select_affected_groups(struct forecast *f, unsigned int lost)
{
	const struct core *c = f->real;
	bool sets[GROUPS_MAX] = {false}, owns = false;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		uint8_t owner = c->desired.groups[g].owner;

		owns |= owner == lost;
		sets[c->groups.entries[g].colocation_set] |=
			owner == lost || c->cfg.groups[g].standby_of ||
			(owner == NODE_NONE && c->desired.groups[g].target_state == TARGET_ONLINE);
	}
	f->n_groups = 0;
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (sets[c->groups.entries[g].colocation_set])
			f->groups[f->n_groups++] = g;
	return owns;
}

static void remove_node(struct forecast *f, unsigned int lost)
{
	struct core *c = &f->copy;

	local_hb(c)->installed.members &= ~node_bit(lost);
	c->peers[lost].left_incarnation = 0;
	for (uint16_t i = 0; i < f->n_groups; i++) {
		uint16_t g = f->groups[i];
		bool stays_unknown = placement_has_failed_probe(c, g);

		c->groups.entries[g].colocation_damping = (struct flap_damping){0};
		for (uint8_t n = 0; n < c->cfg.n_nodes && !stays_unknown; n++)
			c->peers[n].groups[g].unmanaged = UNMANAGED_NONE;
	}
}

/* Undoes the changes of one prediction. Copying the whole core for each node would be slow. */
static void restore_copy(struct forecast *f)
{
	struct core *c = &f->copy;

	local_hb(c)->installed = local_hb(f->real)->installed;
	memcpy(c->desired.volumes, f->real->desired.volumes,
	       c->cfg.n_volumes * sizeof *c->desired.volumes);
	for (uint16_t i = 0; i < f->n_groups; i++) {
		uint16_t g = f->groups[i];

		c->desired.groups[g] = f->real->desired.groups[g];
		c->groups.entries[g] = f->real->groups.entries[g];
		for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
			c->peers[n].groups[g] = f->real->peers[n].groups[g];
	}
}

/* Runs the scheduler once, and completes its starts and stops. Returns true if anything changed. */
static bool run_pass(struct forecast *f)
{
	struct core *c = &f->copy;
	uint8_t before[GROUPS_MAX] = {0};
	bool changed = false;

	for (uint16_t i = 0; i < f->n_groups; i++) {
		before[i] = c->desired.groups[f->groups[i]].owner;
		f->discarded.n = 0;
		changed |= scheduler_update_owner(c, f->groups[i]);
	}
	for (uint16_t i = 0; i < f->n_groups; i++) {
		uint16_t g = f->groups[i];
		uint8_t owner = c->desired.groups[g].owner;

		if (owner != before[i] && before[i] != NODE_NONE)
			c->peers[before[i]].groups[g].state = GROUP_OFFLINE;
		if (owner != before[i] && owner != NODE_NONE)
			c->peers[owner].groups[g].state = GROUP_ONLINE;
	}
	return changed;
}

/*
 * Lets the shortest wait for another group time out (G13). Returns false if no group waits that
 * would start after its timeout.
 */
static bool expire_next_wait(struct forecast *f)
{
	struct group *first = NULL;
	uint64_t shortest_us = UINT64_MAX;
	bool can_start = false;

	for (uint16_t i = 0; i < f->n_groups; i++) {
		const struct core_group_config *cfg = &f->copy.cfg.groups[f->groups[i]];
		struct group *g = &f->copy.groups.entries[f->groups[i]];

		if (!g->waiting || g->wait_over)
			continue;
		can_start |= cfg->start_wait_continue;
		if (!first || cfg->start_wait_us < shortest_us) {
			first = g;
			shortest_us = cfg->start_wait_us;
		}
	}
	if (!first || !can_start)
		return false;
	first->wait_over = true;
	return true;
}

static void predict_node_failure(struct forecast *f, unsigned int lost, struct core_failover *ret)
{
	remove_node(f, lost);
	for (unsigned int pass = 0; pass < PASSES_MAX; pass++)
		if (!run_pass(f) && !expire_next_wait(f))
			break;
	for (uint16_t i = 0; i < f->n_groups; i++) {
		uint16_t g = f->groups[i];
		uint8_t owner = f->copy.desired.groups[g].owner;

		if (f->real->desired.groups[g].owner != lost)
			continue;
		if (owner != NODE_NONE && owner != lost)
			ret[g].node = owner;
		else
			ret[g].blocked =
				(uint8_t)placement_blocking_reason(&f->copy, g, &ret[g].waits_for);
	}
	restore_copy(f);
}

size_t core_forecast_size(void)
{
	return sizeof(struct forecast);
}

void core_predict_failovers(const struct core *core, void *scratch,
			    struct core_failover ret[static GROUPS_MAX])
{
	struct forecast *f = scratch;
	unsigned int n;

	for (uint16_t g = 0; g < GROUPS_MAX; g++)
		ret[g] = (struct core_failover){.node = NODE_NONE, .waits_for = UINT16_MAX};
	f->real = core;
	f->copy = *core;
	f->copy.actions = &f->discarded;
	skip_takeover_waits(&f->copy);
	node_mask_for_each (n, local_hb(core)->installed.members)
		if (select_affected_groups(f, n))
			predict_node_failure(f, n, ret);
}
