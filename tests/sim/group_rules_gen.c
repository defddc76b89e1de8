/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Adds group rules (G8 to G15) to a third of the schedules, using a separate random stream:
 * failover policies, exclusions, ordering, final actions, and commands for single resources.
 */
#include "tests/sim/schedule.h"

#define RULES_STREAM	  4
#define COLOCATION_STREAM 9

static void gen_ordering_rules(struct schedule *s, unsigned int group, struct rng *rng)
{
	struct core_config *c = &s->config;
	struct core_group_config *g = &c->groups[group];
	uint64_t t = c->timeout_us;

	/*
	 * To avoid cycles, a group starts after lower-numbered groups and stops after
	 * higher-numbered ones.
	 */
	if (group > 0 && rng_chance(rng, 250)) {
		g->n_start_after = 1;
		g->start_after[0] = (uint16_t)rng_below(rng, group);
		g->start_same_node = rng_chance(rng, 300);
		g->start_wait_continue = rng_chance(rng, 500);
		g->start_wait_us = t * rng_range(rng, 3, 30);
	}
	if (group + 1U < c->n_groups && rng_chance(rng, 250)) {
		g->n_stop_after = 1;
		g->stop_after[0] = (uint16_t)rng_range(rng, group + 1U, c->n_groups - 1U);
		g->stop_wait_when = (uint8_t)rng_range(rng, 1, 7);
		g->stop_wait_us = t * rng_range(rng, 1, 10);
	}
}

static void gen_group_policy(struct schedule *s, unsigned int group, struct rng *rng)
{
	struct core_group_config *g = &s->config.groups[group];

	g->failover_manual = rng_chance(rng, 150);
	g->failback = rng_chance(rng, 300);
	g->failover_limit = (uint8_t)(rng_chance(rng, 500) ? 0 : rng_range(rng, 1, 5));
	g->failover_window_us = s->config.timeout_us * rng_range(rng, 5, 60);
	gen_ordering_rules(s, group, rng);
}

static void gen_resource_policy(struct core_resource_config *r, struct rng *rng)
{
	static const uint8_t starts[] = {FINAL_NONE, FINAL_NONE, FINAL_CONTINUE, FINAL_STOP_GROUP,
					 FINAL_STOP_SERVICE};
	static const uint8_t stops[] = {FINAL_NONE, FINAL_NONE, FINAL_CONTINUE, FINAL_STOP_SERVICE};

	if (rng_chance(rng, 500))
		r->failovers = (uint8_t)rng_below(rng, 3);
	r->start_final = starts[rng_below(rng, sizeof(starts))];
	r->stop_final = stops[rng_below(rng, sizeof(stops))];
	r->stop_retries = (uint8_t)rng_below(rng, 3);
	r->final_alone = rng_chance(rng, 300);
}

static void gen_exclusion_rules(struct schedule *s, struct rng *rng)
{
	struct core_config *c = &s->config;

	c->n_exclusions = (uint8_t)rng_below(rng, 3);
	for (unsigned int i = 0; i < c->n_exclusions; i++) {
		c->exclusions[i].absolute = rng_chance(rng, 500);
		for (unsigned int g = 0; g < c->n_groups; g++)
			if (rng_chance(rng, 600))
				c->exclusions[i].groups[g / 8] |= (uint8_t)(1U << g % 8);
	}
}

/*
 * Colocates some groups (G21). A separate random stream leaves the rest of the schedule unchanged.
 */
static void gen_colocation_rules(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, COLOCATION_STREAM);
	struct core_config *c = &s->config;

	for (unsigned int i = 1; rng_chance(&rng, 300) && i < c->n_groups; i++) {
		struct core_group_config *g = &c->groups[i];

		g->n_start_after = 1;
		g->start_after[0] = (uint16_t)rng_below(&rng, i);
		g->start_same_node = true;
		g->start_wait_continue = rng_chance(&rng, 200);
		g->start_wait_us = c->timeout_us * rng_range(&rng, 10, 30);
		c->groups[g->start_after[0]].stop_wait_us = c->timeout_us * rng_range(&rng, 2, 10);
	}
}

void schedule_add_group_rules(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, RULES_STREAM);
	struct core_config *c = &s->config;

	s->group_rules = rng_chance(&rng, 350);
	if (!s->group_rules)
		return;
	for (unsigned int g = 0; g < c->n_groups; g++)
		gen_group_policy(s, g, &rng);
	gen_colocation_rules(s);
	for (unsigned int r = 0; r < c->n_resources; r++)
		gen_resource_policy(&c->resources[r], &rng);
	gen_exclusion_rules(s, &rng);
	for (size_t i = 0; i < s->n_faults; i++) {
		struct fault *f = &s->faults[i];
		uint16_t object = (uint16_t)rng_below(&rng, c->n_resources);

		if (f->type != FAULT_REQUEST || f->kind > REQUEST_GROUP_MOVE ||
		    !rng_chance(&rng, 400))
			continue;
		f->kind = rng_chance(&rng, 500) ? REQUEST_RESOURCE_STOP : REQUEST_RESOURCE_START;
		f->object = object;
		f->group = c->resources[object].group;
	}
}
