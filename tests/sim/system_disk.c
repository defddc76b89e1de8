/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Simulates the verdicts about system disks (P12, G100). The core learns of every fault at once, so
 * groups move much more often than in production, and in the middle of other faults.
 */
#include "tests/sim/world.h"

#define SYSTEM_DISK_STREAM 124

void sim_system_disk_report(struct world *w, struct node *n)
{
	struct core_event event = {.type = CORE_EVENT_SYSTEM_DISK};

	if (!w->s->system_disks || !n->core)
		return;
	event.system_disk.state = n->disk_fail	 ? SYSTEM_DISK_FAILED
				  : n->disk_slow ? SYSTEM_DISK_SUSPECT
						 : SYSTEM_DISK_SOUND;
	event.system_disk.text = "simulated";
	node_post_event(w, n, &event);
	/* A slow disk also stands for hardware that is about to stop (G110). */
	node_post_event(w, n,
			&(struct core_event){.type = CORE_EVENT_HARDWARE,
					     .hardware.state = n->disk_slow ? HARDWARE_FAILING
									    : HARDWARE_SOUND});
}

static void add_fault(struct schedule *s, struct fault fault)
{
	if (s->n_faults < FAULTS_MAX)
		s->faults[s->n_faults++] = fault;
}

/* The later faults are postponed, so that they coincide with the handover (G100a). */
static void add_lasting_failure(struct schedule *s, struct rng *rng)
{
	const uint64_t lead_us = SIM_HANDOVER_US;
	struct fault f = {.at_us = rng_below(rng, s->faults_end_us),
			  .duration_us = lead_us + rng_below(rng, 20 * s->config.timeout_us),
			  .type = FAULT_STOP_FAIL,
			  .node = s->config.groups[0].nodes[0],
			  .link = LINKS_MAX};

	for (unsigned int i = 0; i < s->n_faults; i++)
		s->faults[i].at_us += s->faults[i].at_us >= f.at_us ? lead_us : 0;
	s->faults_end_us += lead_us;
	add_fault(s, f);
	f.type = FAULT_DISK_FAIL;
	add_fault(s, f);
}

void schedule_add_system_disk_faults(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, SYSTEM_DISK_STREAM);
	uint64_t t = s->config.timeout_us;

	s->system_disks = true;
	for (uint64_t left = rng_range(&rng, 1, 4); left > 0; left--) {
		struct fault f = {.at_us = rng_below(&rng, s->faults_end_us),
				  .duration_us = rng_range_log(&rng, t / 10, 20 * t),
				  .type = FAULT_DISK_FAIL,
				  .node = (uint8_t)rng_below(&rng, s->config.n_nodes),
				  .link = LINKS_MAX};

		if (rng_chance(&rng, 200)) {
			for (f.node = 0; f.node < s->config.n_nodes; f.node++)
				add_fault(s, f);
			continue;
		}
		add_fault(s, f);
		f.type = FAULT_STOP_FAIL;
		if (rng_chance(&rng, 300))
			add_fault(s, f);
	}
	if (s->config.groups[0].lease_suffices)
		add_lasting_failure(s, &rng);
}
