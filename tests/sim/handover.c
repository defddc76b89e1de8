/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Simulates the removal of a running resource from the configuration (C4a). An administrator puts
 * the last group into maintenance mode, applies a configuration without its last resource, and ends
 * the maintenance, each at a random time. The released instance keeps running without a lease, so
 * no node may start that resource again.
 */
#include "agent/core/state.h"
#include "tests/sim/world.h"

#define HANDOVER_STREAM 164

static uint16_t removed_resource(const struct world *w)
{
	return (uint16_t)(w->s->config.n_resources - 1);
}

/* Appends a resource to the last group. No monitor and no other resource refers to it. */
static void add_resource(struct core_config *c)
{
	struct core_resource_config *r = &c->resources[c->n_resources];

	*r = c->resources[c->n_resources++ - 1];
	(void)snprintf(r->name, NAME_SIZE, "g%u.out", r->group);
}

void schedule_add_handovers(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, HANDOVER_STREAM);
	uint64_t timeout_us = s->config.timeout_us;

	s->handover = s->operations = true;
	add_resource(&s->config);
	for (uint64_t n = rng_range(&rng, 1, 3); n > 0; n--) {
		struct fault f = {.type = FAULT_REQUEST,
				  .kind = REQUEST_GROUP_SUSPEND,
				  .at_us = 3 * timeout_us + rng_below(&rng, s->faults_end_us),
				  .node = (uint8_t)rng_below(&rng, s->config.n_nodes),
				  .group = (uint16_t)(s->config.n_groups - 1),
				  .target = NODE_NONE,
				  .link = LINKS_MAX,
				  .retries = 3};

		schedule_insert_fault(s, &f);
		f.type = FAULT_CONFIG;
		f.at_us += rng_range_log(&rng, timeout_us / 16, 2 * timeout_us);
		schedule_insert_fault(s, &f);
		f.type = FAULT_REQUEST;
		f.kind = REQUEST_GROUP_RESUME;
		f.at_us += rng_range_log(&rng, 10, 8 * timeout_us);
		schedule_insert_fault(s, &f);
		if (s->faults_end_us <= f.at_us)
			s->faults_end_us = f.at_us + 1;
	}
}

bool sim_handover_may_commit(const struct world *w, const struct node *n)
{
	return n->core && !sim_is_witness(w, n->id) &&
	       (removed_resource(w) >= n->config.n_resources ||
		core_can_hand_over(n->core, (uint16_t)(n->config.n_groups - 1)));
}

void sim_handover_mark_affected(const struct world *w, const struct node *n,
				struct core_event *event)
{
	unsigned int group = n->config.n_groups - 1U;

	if (w->s->handover && removed_resource(w) < n->config.n_resources)
		event->config_ready.affected_groups[group / 64] = 1ULL << group % 64;
}

void sim_handover_on_reload(struct world *w, struct node *n)
{
	uint16_t resource = removed_resource(w);

	if (!w->s->handover || resource < n->config.n_resources)
		return;
	if (n->resource[resource].online) {
		sim_trace(w, n->id, "hands over %s", w->s->config.resources[resource].name);
		w->handed_over |= node_bit(n->id);
		if (w->inv.running[resource] & ~node_bit(n->id))
			world_report_violation(w, "C4a", "n%u hands over a second instance", n->id);
	}
	sim_resource_set_running(w, n, resource, false);
	n->resource[resource] = (struct sim_resource){0};
}

void sim_handover_check_start(struct world *w, const struct node *n, unsigned int resource)
{
	if (resource == removed_resource(w) && (w->handed_over & ~node_bit(n->id)))
		world_report_violation(w, "C4a", "n%u starts %s, which nodes %#x have handed over",
				       n->id, n->config.resources[resource].name, w->handed_over);
}

struct group_desired sim_handover_common_record(const struct world *w, unsigned int group,
						const struct group_desired *record)
{
	const struct core_config *c = &w->s->config;
	struct group_desired common = *record;
	unsigned int others = 0;

	if (!w->s->handover || group != c->resources[removed_resource(w)].group)
		return common;
	for (uint16_t r = 0; r < removed_resource(w); r++)
		others += c->resources[r].group == group;
	record_set_stop_mark(&common, others, STOP_MARK_NONE);
	return common;
}
